/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/intent/pattern.h"

#include "daemon/core/timers.h"

#define BULK_REGIONS 8

static void forget_writes(struct pattern *pattern)
{
	for (unsigned i = 0; i < PATTERN_LOG_WRITES; i++)
		region_set_fini(&pattern->written[i]);
}

void pattern_fini(struct pattern *pattern)
{
	forget_writes(pattern);
	region_set_fini(&pattern->bulk);
}

/*
 * Look for a run of BULK_REGIONS consecutive regions, rising or falling. The kernel lists the regions in the
 * order of their writes, or in the reverse order.
 */
bool pattern_is_bulk(const struct ulog_request *request)
{
	unsigned rising = 1, falling = 1;

	for (size_t i = 1; i < ulog_region_count(request); i++) {
		uint64_t previous = ulog_region(request, i - 1), region = ulog_region(request, i);

		rising = region == previous + 1 ? rising + 1 : 1;
		falling = region + 1 == previous ? falling + 1 : 1;
		if (rising == BULK_REGIONS || falling == BULK_REGIONS)
			return true;
	}
	return false;
}

static bool period_has_ended(const struct pattern *pattern)
{
	return pattern->context->host->now_ns >= pattern->period_begun_ns + LOG_PERIOD_NS;
}

void pattern_count_write(struct pattern *pattern, region_t region)
{
	if (period_has_ended(pattern)) {
		forget_writes(pattern);
		pattern->period_begun_ns = pattern->context->host->now_ns;
	}
	for (unsigned i = 0; i < PATTERN_LOG_WRITES; i++)
		if (region_set_add(&pattern->written[i], region))
			break;
}

bool pattern_is_log(const struct pattern *pattern, region_t region)
{
	return !period_has_ended(pattern) &&
	       region_set_contains(&pattern->written[PATTERN_LOG_WRITES - 1], region);
}

void pattern_note_use(struct pattern *pattern, struct window extents, bool is_bulk)
{
	if (is_bulk)
		region_set_add_range(&pattern->bulk, extents.first, window_limit(extents));
	else
		region_set_remove_range(&pattern->bulk, extents.first, window_limit(extents));
}

const struct region_set *pattern_bulk_regions(const struct pattern *pattern)
{
	return &pattern->bulk;
}
