/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/node/drain.h"

#include <stdlib.h>

#include "common/invariant.h"
#include "common/memory.h"
#include "daemon/core/backoff.h"
#include "daemon/core/managed/legs/reservation.h"
#include "daemon/core/timers.h"

static void drain_free(struct drain *drain)
{
	LIST_REMOVE(drain, entry);
	free(drain);
}

void drains_fini(struct drains *drains)
{
	for (struct drain *drain = LIST_FIRST(&drains->list), *next; drain != NULL; drain = next) {
		next = LIST_NEXT(drain, entry);
		drain_free(drain);
	}
}

static void add_if_new(struct drains *drains, const struct record_reservation *request)
{
	struct drain *drain;

	LIST_FOREACH (drain, &drains->list, entry)
		if (drain->reply.drain == request->drain &&
		    uuid_equal(&drain->reply.mirror, &request->mirror))
			return;
	drain = memory_new(sizeof(*drain));
	drain->reply = (struct record_drained){.mirror = request->mirror, .drain = request->drain};
	drain->generation = request->generation;
	drain->target = request->target;
	LIST_INSERT_HEAD(&drains->list, drain, entry);
}

/*
 * Makes a multipath map fail its queued I/O, if the last check has found I/O in flight on that map. No disk
 * can be prepared for the mirror until that I/O has ended. The daemon stops failing the I/O of a map without
 * paths once its leg is out (hazard K11), so a request that arrives later would otherwise stay queued, and
 * block every command that prepares a disk.
 */
static void fail_queued(struct drain *drain, struct host *host, const struct mirror *mirror)
{
	char id[UUID_TEXT_BYTES];

	if (drain->disk.major == 0 || host->config.hang_timeout_ns == NEVER_NS ||
	    host->now_ns < drain->fail_queued_ns)
		return;
	INVARIANT(drain->disk.major != 0 && host->config.hang_timeout_ns != NEVER_NS &&
		  host->now_ns >= drain->fail_queued_ns);
	uuid_format(&drain->reply.mirror, id);
	effect_fail_queued(&host->effects, mirror == NULL ? id : mirror_context(mirror)->name, drain->disk,
			   (struct device_number){0});
	drain->fail_queued_ns = host->now_ns + DISK_SLOW_NS;
}

/*
 * Advances this node's wait for its own writes to a disk on which mirrorlogctl wants to write new metadata.
 * Returns the time of the next poll, or NEVER_NS. The function first waits until the mirror can start no new
 * I/O to the disk, and only then checks for I/O in flight.
 */
static uint64_t advance(struct drains *drains, struct drain *drain, struct host *host,
			const struct mirror_list *mirrors)
{
	const struct mirror *mirror = mirror_by_id(mirrors, &drain->reply.mirror);
	enum drain_state state = host->knows_standing ? DRAIN_DONE : DRAIN_TABLES;
	struct effect *effect;

	if (drain->reply.state == DRAIN_DONE || drain->token != 0)
		return NEVER_NS;
	if (mirror != NULL)
		state = reservation_drain_state(mirror_reservation(mirror), drain->generation);
	if (state != DRAIN_DONE) {
		drain->reply.state = state;
		return NEVER_NS;
	}
	if (host->now_ns < drain->poll_ns)
		return drain->poll_ns;
	INVARIANT(drain->token == 0 && drain->reply.state != DRAIN_DONE);
	INVARIANT(state == DRAIN_DONE && host->now_ns >= drain->poll_ns);
	fail_queued(drain, host, mirror);
	drain->token = drains->last_token = drains->last_token % UINT32_MAX + 1;
	effect = effect_add(&host->effects, EFFECT_CHECK_IDLE, drain->token);
	effect->idle.mirror = drain->reply.mirror;
	effect->idle.target = drain->target;
	return NEVER_NS;
}

uint64_t drains_advance(struct drains *drains, struct host *host, const struct mirror_list *mirrors)
{
	uint64_t wake_ns = NEVER_NS;
	const struct report *report;

	LIST_FOREACH (report, &host->replica.draining, draining_entry)
		add_if_new(drains, &report->reservation);
	for (struct drain *drain = LIST_FIRST(&drains->list), *next; drain != NULL; drain = next) {
		uint64_t due_ns = NEVER_NS;

		next = LIST_NEXT(drain, entry);
		if (replica_drain_holder(&host->replica, &drain->reply) == NULL)
			drain_free(drain);
		else
			due_ns = advance(drains, drain, host, mirrors);
		if (due_ns < wake_ns)
			wake_ns = due_ns;
	}
	INVARIANT(wake_ns > host->now_ns);
	return wake_ns;
}

void drains_checked(struct drains *drains, const struct host *host, const struct mirror_list *mirrors,
		    const struct event *event)
{
	const struct mirror *mirror;
	struct drain *drain;

	LIST_FOREACH (drain, &drains->list, entry)
		if (drain->token == event->token)
			break;
	if (drain == NULL)
		return;
	mirror = mirror_by_id(mirrors, &drain->reply.mirror);
	drain->token = 0;
	drain->disk = event->idle.disk;
	drain->poll_ns = backoff_next_ns(&drain->polling_since_ns, host->now_ns, POLL_DISK_NS);
	if (event->idle.has_io)
		drain->reply.state = DRAIN_IO;
	else if (event->idle.tool_runs &&
		 (mirror == NULL || !reservation_is_awaited(mirror_reservation(mirror))))
		drain->reply.state = DRAIN_TOOL;
	else
		drain->reply.state = DRAIN_DONE;
}

bool drain_is_reported(const struct drain *drain, const struct host *host)
{
	const struct report *holder = replica_drain_holder(&host->replica, &drain->reply);

	return holder == NULL || !replica_is_member(&host->replica, host->config.node) ||
	       holder->drained[host->config.node - 1] == drain->reply.state;
}
