/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/metadata/latency.h"

#include "common/bit_count.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/timers.h"

#define LAG_FACTOR	   4
#define LOADED_SAMPLES_MIN (64 / LAG_FACTOR)

static bool is_much_longer(uint64_t time_ns, uint64_t other_ns)
{
	return time_ns >= LAG_FACTOR * other_ns && time_ns >= other_ns + LAG_MIN_NS;
}

static leg_set_t compared_legs(const struct context *context)
{
	return context_is_active(context) ? superblock_in_sync(&context->superblock) : 0;
}

/* --- what all nodes report --- */

leg_set_t latency_faster_legs(const struct context *context, unsigned leg)
{
	const struct superblock *superblock = &context->superblock;
	leg_set_t faster = context->latency->legs[leg].behind & compared_legs(context);
	node_set_t site = superblock_site(superblock, leg);

	if (faster == 0 || !replica_is_complete(&context->host->replica) ||
	    standing_nodes(context, STANDING_ABSENT) != 0)
		return 0;
	NODE_FOREACH (node, nodes_running(context))
		faster &= context_report(context, node)->latency.behind[leg];
	/*
	 * Unless a running node is at the leg's site, compare the leg only with legs of the same site. From
	 * elsewhere, a distant leg cannot be told from a slow one.
	 */
	for (unsigned other = 0; other < LEGS && (site & nodes_running(context)) == 0; other++)
		if (superblock_site(superblock, other) != site)
			faster &= ~leg_bit(other);
	return faster;
}

/* The legs that are so busy on some node that queueing may explain their slow heartbeats. */
static leg_set_t loaded_legs(const struct context *context)
{
	leg_set_t legs = context->latency->loaded;

	NODE_FOREACH (node, nodes_running(context))
		legs |= context_report(context, node)->latency.loaded;
	return legs;
}

static bool lags_under_load(const struct mirror_reports *mirror, unsigned leg)
{
	bool is_loaded = false;

	NODE_FOREACH (node, replica_running(mirror)) {
		const struct record_latency *report = &mirror->nodes[node - 1]->latency;

		if (report->behind[leg] == 0)
			return false;
		is_loaded |= leg_set_has(report->loaded, leg);
	}
	return is_loaded;
}

/*
 * True if a leg of another mirror is busy and has much slower heartbeats than another leg. That load may also
 * explain slow heartbeats of this mirror, because nothing shows which disks share an array or a path.
 */
static bool another_mirror_has_queue(const struct context *context)
{
	const struct mirror_reports *mirror;

	LIST_FOREACH (mirror, &context->host->replica.mirrors, entry)
		for (unsigned leg = 0; leg < LEGS && mirror != context->reports; leg++)
			if (lags_under_load(mirror, leg))
				return true;
	return false;
}

struct record_latency latency_record(const struct context *context)
{
	struct record_latency record = {.mirror = context->id};

	for (unsigned leg = 0; leg < LEGS; leg++) {
		record.behind[leg] = context->latency->legs[leg].behind;
		if (record.behind[leg] != 0)
			record.loaded = context->latency->loaded;
	}
	return record;
}

/* --- load --- */

/*
 * Record which legs are under load in this sample of the kernel's I/O statistics. Load excuses a leg's slow
 * heartbeats. Writes queue on the slowest leg, however small the difference, but real write load keeps the
 * other legs busy, too. So writes normally count as load only if all legs in sync have some in flight. On the
 * source, any write in flight counts, because a source that is wrongly found slow would be replaced, and all
 * I/O waits during that change.
 */
void latency_sample(const struct context *context, const struct io_sample *sample)
{
	leg_set_t written = 0;
	bool all_are_loaded;

	for (unsigned leg = 0; leg < LEGS; leg++)
		written |= sample->legs[leg].queues[IO_WRITES].in_flight > 0 ? leg_bit(leg) : 0;
	all_are_loaded = context_is_active(context) && ((compared_legs(context) & ~written) == 0 ||
							slot_header(context->slot)->lock.count > 0);
	for (unsigned leg = 0; leg < LEGS; leg++) {
		uint64_t *history = &context->latency->legs[leg].load_history;
		bool is_busy = sample->legs[leg].queues[IO_READS].in_flight > 0 ||
			       (leg == context->superblock.source && leg_set_has(written, leg));

		*history = *history << 1 | (is_busy || all_are_loaded);
	}
}

/* --- rounds: one timed heartbeat on every leg in sync --- */

/*
 * True if the last heartbeat of `leg` took much longer than that of `other`. Once a leg is found slow, reads
 * move to the other leg and slow that one down, which must not make the slow leg look healthy. So while
 * `other` is loaded, a slow leg is also compared with `normal_ns`, the time that a faster leg took before.
 */
static bool lags_now(const struct context *context, unsigned leg, unsigned other)
{
	const struct leg_latency *own = &context->latency->legs[leg];

	return is_much_longer(own->last_ns, context->latency->legs[other].last_ns) ||
	       (leg_set_has(context->latency->slow, leg) &&
		leg_set_has(own->behind & loaded_legs(context), other) &&
		is_much_longer(own->last_ns, own->normal_ns));
}

/*
 * Update whether `leg` lags behind `other`. A lag begins when seven eighths of the recent heartbeats took
 * much longer on `leg`, and ends when at most half of them did.
 */
static void compare(const struct context *context, unsigned leg, unsigned other)
{
	struct leg_latency *own = &context->latency->legs[leg];
	uint32_t *history = &own->lag_history[other];
	unsigned rounds = context->host->config.lag_rounds, lagged;
	bool lags = lags_now(context, leg, other);

	*history = (*history << 1 | lags) & ((UINT32_C(1) << rounds) - 1);
	if (((leg_bit(leg) | leg_bit(other)) & ~compared_legs(context)) != 0)
		*history = 0;
	lagged = bit_count(*history);
	if (lagged <= rounds / 2)
		own->behind &= ~leg_bit(other);
	if (!lags || lagged < rounds - rounds / 8)
		return;
	if (own->behind == 0)
		own->behind_round = context->latency->rounds;
	own->behind |= leg_bit(other);
	/*
	 * Wait a few more heartbeats before calling the leg slow. Another mirror may meanwhile report a busy
	 * leg with slow heartbeats, whose load could explain this leg's delay too.
	 */
	if (context->latency->rounds >= own->behind_round + rounds / 8 &&
	    leg_set_has(latency_faster_legs(context, leg), other) &&
	    !leg_set_has(context->latency->slow | loaded_legs(context), leg) &&
	    !another_mirror_has_queue(context)) {
		context->latency->slow |= leg_bit(leg);
		own->normal_ns = context->latency->legs[other].last_ns;
	}
}

static void end_round(const struct context *context)
{
	struct latency *latency = context->latency;

	latency->round_ns = context->host->now_ns;
	latency->rounds++;
	latency->loaded = 0;
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (bit_count(latency->legs[leg].load_history) >= LOADED_SAMPLES_MIN)
			latency->loaded |= leg_bit(leg);
	for (unsigned leg = 0; leg < LEGS; leg++) {
		latency->legs[leg].recent_ns[latency->rounds % RECENT_ROUNDS] = latency->legs[leg].last_ns;
		for (unsigned other = 0; other < LEGS; other++)
			compare(context, leg, other);
		if (latency->legs[leg].behind == 0)
			latency->slow &= ~leg_bit(leg);
	}
}

/*
 * Each heartbeat is a read followed by a write, and is timed from the start of the read to the end of the
 * write. The write begins as soon as the read ends, so its start also gives the duration of the read.
 */
void latency_io_ended(const struct context *context, const struct disk_request *request, int error)
{
	struct latency *latency = context->latency;
	struct leg_latency *own = &latency->legs[TOKEN_LEG(request->token)];
	uint64_t now_ns = context->host->now_ns;

	if (request->legs != 0 && TOKEN_PURPOSE(request->token) == FOR_HEARTBEATS)
		own->read_begun_ns = request->begun_ns;
	if (request->legs == 0 || TOKEN_PURPOSE(request->token) != FOR_HEARTBEAT || error != 0)
		return;
	own->read_ns = request->begun_ns - own->read_begun_ns;
	own->last_ns = now_ns - own->read_begun_ns;
	latency->timed |= request->legs;
	if ((compared_legs(context) & ~latency->timed) != 0)
		return;
	latency->timed = 0;
	/*
	 * Compare the legs at most about once per heartbeat interval. Otherwise a burst of extra heartbeats
	 * would make a brief delay look lasting.
	 */
	if (now_ns >= latency->round_ns + HEARTBEAT_NS * 3 / 4)
		end_round(context);
}

/* --- results --- */

leg_set_t latency_slow_legs(const struct context *context)
{
	return context->latency->slow & compared_legs(context);
}

bool latency_reads_faster(const struct context *context, unsigned leg, unsigned other)
{
	return context->latency->legs[leg].read_ns < context->latency->legs[other].read_ns;
}

uint64_t latency_longest_ns(const struct context *context)
{
	uint64_t longest_ns = 0;

	for (leg_set_t legs = compared_legs(context); legs != 0; legs &= legs - 1) {
		const struct leg_latency *own = &context->latency->legs[leg_set_first(legs)];

		for (unsigned i = 0; i <= RECENT_ROUNDS; i++) {
			uint64_t time_ns = i < RECENT_ROUNDS ? own->recent_ns[i] : own->last_ns;

			longest_ns = time_ns > longest_ns ? time_ns : longest_ns;
		}
	}
	return longest_ns;
}

uint64_t latency_lasting_ns(const struct context *context, unsigned leg)
{
	const uint64_t *times = context->latency->legs[leg].recent_ns;
	uint64_t median_ns = 0;

	for (unsigned i = 0; i < RECENT_ROUNDS; i++) {
		unsigned reached = 0;

		for (unsigned other = 0; other < RECENT_ROUNDS; other++)
			reached += times[other] >= times[i];
		if (reached > RECENT_ROUNDS / 2 && times[i] > median_ns)
			median_ns = times[i];
	}
	return median_ns;
}
