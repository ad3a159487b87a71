/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/dm/avoidance.h"

#define AVOID_NS (2 * CORE_NS_PER_S) /* a zone stays out of the route for this long after a yield request */

static uint64_t zone_regions(const struct avoidance *avoidance)
{
	return (context_regions(avoidance->context) + AVOIDANCE_ZONES - 1) / AVOIDANCE_ZONES;
}

static bool is_avoided(const struct avoidance *avoidance, uint64_t zone)
{
	return zone < AVOIDANCE_ZONES && avoidance->context->host->now_ns < avoidance->until_ns[zone];
}

/* The next zone is avoided too, so that the resync need not wait for the helper there. */
void avoidance_update(struct avoidance *avoidance)
{
	for (node_id_t node = 1; node <= SLOTS_MAX && yield_is_requested(avoidance->yield); node++) {
		struct window window = yield_window(avoidance->yield, node);
		uint64_t last = (window_limit(window) - 1) / zone_regions(avoidance) + 1;

		for (uint64_t zone = window.first / zone_regions(avoidance);
		     window.count > 0 && zone <= last && zone < AVOIDANCE_ZONES; zone++)
			avoidance->until_ns[zone] = avoidance->context->host->now_ns + AVOID_NS;
	}
}

static struct window zone_window(const struct avoidance *avoidance, uint64_t zone)
{
	return (struct window){.first = (region_t)(zone * zone_regions(avoidance)),
			       .count = (uint32_t)zone_regions(avoidance)};
}

bool avoidance_meets(const struct avoidance *avoidance, const struct region_set *route)
{
	for (uint64_t zone = 0; zone < AVOIDANCE_ZONES; zone++)
		if (is_avoided(avoidance, zone) && window_meets(zone_window(avoidance, zone), route))
			return true;
	return false;
}

bool avoidance_contains(const struct avoidance *avoidance, region_t region)
{
	return is_avoided(avoidance, region / zone_regions(avoidance));
}

void avoidance_remove_from(const struct avoidance *avoidance, struct region_set *route)
{
	for (uint64_t zone = 0; zone < AVOIDANCE_ZONES; zone++)
		if (is_avoided(avoidance, zone))
			region_set_remove_range(route, zone * zone_regions(avoidance),
						(zone + 1) * zone_regions(avoidance));
}
