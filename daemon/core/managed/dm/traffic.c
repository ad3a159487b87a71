/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/dm/traffic.h"

#include "common/invariant.h"
#include "daemon/core/backoff.h"
#include "daemon/core/timers.h"

/*
 * Sets the pause after a decision that letting more regions bypass the daemon is not worth a table change.
 * The pause is the time since the first of these negative decisions, divided by this number.
 */
#define RETRY_DIVISOR 4

void traffic_fini(struct traffic *traffic)
{
	region_set_fini(&traffic->regions);
}

static uint64_t now_ns(const struct traffic *traffic)
{
	return traffic->context->host->now_ns;
}

static void begin_sample(struct traffic *traffic)
{
	if (now_ns(traffic) >= traffic->begun_ns + DISRUPTION_NS)
		traffic->declined_ns = 0;
	region_set_clear(&traffic->regions);
	traffic->writes = traffic->misses = 0;
	traffic->has_log = false;
	traffic->begun_ns = now_ns(traffic);
}

void traffic_note_write(struct traffic *traffic, region_t region, bool is_miss)
{
	if (now_ns(traffic) >= traffic->begun_ns + ACTIVITY_NS)
		begin_sample(traffic);
	region_set_add(&traffic->regions, region);
	traffic->writes++;
	traffic->misses += is_miss;
}

void traffic_note_log(struct traffic *traffic)
{
	traffic->has_log = true;
}

bool traffic_is_heavy(const struct traffic *traffic)
{
	return traffic->has_log || traffic->writes >= traffic->context->host->config.widening_misses;
}

bool traffic_is_due(const struct traffic *traffic)
{
	return traffic_is_heavy(traffic) && now_ns(traffic) >= traffic->begun_ns + MOMENT_NS &&
	       now_ns(traffic) >= traffic->next_ns;
}

static bool would_be_halved(struct traffic *traffic, const struct region_set *added)
{
	uint64_t regions = region_set_count(&traffic->regions);

	region_set_intersect(&traffic->regions, added);
	return 2 * (traffic->writes - traffic->misses) * region_set_count(&traffic->regions) >=
	       traffic->writes * regions;
}

static void begin_pause(struct traffic *traffic)
{
	if (now_ns(traffic) >= traffic->next_ns + 4 * ACTIVITY_NS)
		traffic->pause_ns = 0;
	traffic->pause_ns = backoff_double(traffic->pause_ns, MOMENT_NS, 4 * ACTIVITY_NS);
	traffic->next_ns = now_ns(traffic) + traffic->pause_ns;
}

/*
 * True if more regions should bypass the daemon, however small the gain. That holds at once for the writes to
 * a journal or database log. For other steady writers, it holds once the table change has been judged not
 * worthwhile for DISRUPTION_NS, so that their writes too can continue while the daemon is not running.
 */
static bool is_overdue(const struct traffic *traffic)
{
	return traffic->has_log ||
	       (traffic->declined_ns != 0 && now_ns(traffic) >= traffic->declined_ns + DISRUPTION_NS);
}

static bool decline(struct traffic *traffic)
{
	begin_sample(traffic);
	if (traffic->declined_ns == 0)
		traffic->declined_ns = now_ns(traffic);
	return false;
}

bool traffic_is_promising(struct traffic *traffic)
{
	return 2 * traffic->misses <= traffic->writes || is_overdue(traffic) || decline(traffic);
}

bool traffic_justifies(struct traffic *traffic, const struct region_set *added)
{
	INVARIANT(traffic->misses <= traffic->writes &&
		  region_set_count(&traffic->regions) <= traffic->writes);
	if (!would_be_halved(traffic, added) && !is_overdue(traffic)) {
		(void)decline(traffic);
		traffic->next_ns = now_ns(traffic) + (now_ns(traffic) - traffic->declined_ns) / RETRY_DIVISOR;
		return false;
	}
	begin_sample(traffic);
	traffic->declined_ns = 0;
	begin_pause(traffic);
	return true;
}

void traffic_restart(struct traffic *traffic)
{
	begin_sample(traffic);
	traffic->next_ns = traffic->pause_ns = 0;
}
