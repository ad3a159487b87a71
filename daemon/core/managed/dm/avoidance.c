/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/dm/avoidance.h"

#include "common/invariant.h"
#include "daemon/core/timers.h"

/*
 * In a zone ahead of a resync, no write may bypass the daemon. A new zone reaches ahead by FIRST_REQUESTS
 * times the range in which the resync has asked the nodes to clear their marks, but by at most 1/FIRST_SHARE
 * of the mirror.
 */
#define FIRST_REQUESTS 256
#define FIRST_SHARE    32

/*
 * The zone ahead of a resync doubles its reach if it must move again soon, up to 1/MAX_SHARE of the mirror.
 */
#define MAX_SHARE 8

static uint32_t at_most(uint64_t regions, uint64_t limit)
{
	return (uint32_t)(regions < limit ? regions : limit);
}

static struct window extended(const struct context *context, struct window request, uint64_t reach)
{
	if (window_limit(request) < context_regions(context))
		request.count += at_most(reach, context_regions(context) - window_limit(request));
	return request;
}

/*
 * Moves the zone in which no write may bypass the daemon, so that it covers `request`: the range in which a
 * node's resync asks for marks to be cleared. The zone moves before the requests reach its end, so that the
 * resync need not wait for a table change that ends the bypass.
 */
static void follow_request(const struct context *context, struct avoided_zone *zone, struct window request)
{
	uint64_t now_ns = context->host->now_ns, regions = context_regions(context);

	if (now_ns >= zone->until_ns)
		zone->reach = at_most((uint64_t)FIRST_REQUESTS * request.count, regions / FIRST_SHARE);
	else if (request.first >= zone->window.first &&
		 window_limit(extended(context, request, zone->reach / 4)) <= window_limit(zone->window))
		return;
	else if (now_ns < zone->moved_ns + ACTIVITY_NS)
		zone->reach = at_most(2 * (uint64_t)zone->reach, regions / MAX_SHARE);
	zone->window = extended(context, request, zone->reach);
	zone->moved_ns = now_ns;
}

void avoidance_update(struct avoidance *avoidance)
{
	for (node_id_t node = 1; node <= SLOTS_MAX && yield_is_requested(avoidance->yield); node++) {
		struct window request = yield_window(avoidance->yield, node);

		if (request.count == 0)
			continue;
		follow_request(avoidance->context, &avoidance->zones[node - 1], request);
		avoidance->zones[node - 1].until_ns = avoidance->context->host->now_ns + 2 * ACTIVITY_NS;
		INVARIANT(window_contains(avoidance->zones[node - 1].window, request.first));
		avoidance->nodes |= node_bit(node);
	}
}

static struct window zone_of(const struct avoidance *avoidance, node_id_t node)
{
	const struct avoided_zone *zone = &avoidance->zones[node - 1];

	return avoidance->context->host->now_ns < zone->until_ns ? zone->window : (struct window){0};
}

bool avoidance_meets(const struct avoidance *avoidance, const struct region_set *route)
{
	NODE_FOREACH (node, avoidance->nodes)
		if (window_meets(zone_of(avoidance, node), route))
			return true;
	return false;
}

bool avoidance_contains(const struct avoidance *avoidance, region_t region)
{
	NODE_FOREACH (node, avoidance->nodes)
		if (window_contains(zone_of(avoidance, node), region))
			return true;
	return false;
}

void avoidance_remove_from(const struct avoidance *avoidance, struct region_set *route)
{
	NODE_FOREACH (node, avoidance->nodes) {
		struct window zone = zone_of(avoidance, node);

		region_set_remove_range(route, zone.first, window_limit(zone));
	}
}
