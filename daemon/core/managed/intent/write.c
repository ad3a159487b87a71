/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/intent/write.h"

#include <sys/param.h>

#include "common/invariant.h"
#include "daemon/core/backoff.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/timers.h"

/* A sequential writer gets up to this many regions marked ahead. */
#define AHEAD_MAX 16

static const struct machine_state STAGES[] = {
    [WRITE_ARRIVED] = {"arrived", TO(WRITE_ARRIVED) | TO(WRITE_MARKED)},
    [WRITE_MARKED] = {"setting its bits", TO(WRITE_ARRIVED) | TO(WRITE_CHECKING)},
    [WRITE_CHECKING] = {"reading the range locks", TO(WRITE_ARRIVED) | TO(WRITE_MARKED) | TO(WRITE_BLOCKED)},
    [WRITE_BLOCKED] = {"blocked", TO(WRITE_ARRIVED) | TO(WRITE_CHECKING)},
};

void write_init(struct pending_write *write, const struct ulog_request *request)
{
	*write = (struct pending_write){.request = request, .stage.states = STAGES};
}

void write_fini(struct pending_write *write)
{
	region_set_fini(&write->widened);
}

static size_t region_count(const struct pending_write *write)
{
	return ulog_region_count(write->request);
}

static region_t region_of(const struct pending_write *write, size_t index)
{
	return (region_t)ulog_region(write->request, index);
}

/* --- setting the marks --- */

/*
 * True if a new write to the region must wait before it sets its mark, because this node has locked the
 * region for a copy, or is keeping it free of marks at a resync's request.
 */
static bool is_closed(const struct writes *writes, region_t region)
{
	return window_contains(slot_header(writes->context->slot)->lock, region) ||
	       yield_blocks(writes->yield, region);
}

static bool any_is_closed(const struct writes *writes, const struct pending_write *write)
{
	for (size_t i = 0; i < region_count(write); i++)
		if (is_closed(writes, region_of(write, i)))
			return true;
	return false;
}

static size_t count_unchecked(const struct writes *writes, const struct pending_write *write)
{
	size_t count = 0;

	for (size_t i = 0; i < region_count(write); i++)
		count += !linger_is_checked(writes->linger, region_of(write, i));
	return count;
}

static void mark(struct writes *writes, region_t region)
{
	slot_mark(writes->context->slot, region);
	linger_end(writes->linger, region);
}

/*
 * If the write continues where the last marks ended, also mark some of the following regions. Their number
 * roughly doubles with each sequential write, up to AHEAD_MAX.
 */
static void mark_ahead(struct writes *writes, struct pending_write *write)
{
	region_t first = region_of(write, 0), last = first;
	struct window *ahead = &write->ahead;

	for (size_t i = 1; i < region_count(write); i++) {
		first = region_of(write, i) < first ? region_of(write, i) : first;
		last = region_of(write, i) > last ? region_of(write, i) : last;
	}
	writes->ahead = first == writes->sequential ? 2 * writes->ahead + 1 : 0;
	if (writes->ahead > AHEAD_MAX)
		writes->ahead = AHEAD_MAX;
	writes->sequential = (uint64_t)last + 1;
	*ahead = (struct window){.first = last + 1};
	for (; ahead->count < writes->ahead && writes->sequential < context_regions(writes->context) &&
	       !is_closed(writes, (region_t)writes->sequential);
	     ahead->count++)
		mark(writes, (region_t)writes->sequential++);
	INVARIANT(ahead->count <= AHEAD_MAX && window_limit(*ahead) <= context_regions(writes->context));
}

static void mark_extents(struct writes *writes, struct pending_write *write)
{
	for (size_t i = 0; i < region_count(write); i++) {
		region_t region = region_of(write, i);
		struct window span;

		if (linger_is_checked(writes->linger, region) || region_set_contains(&write->widened, region))
			continue;
		span = extents_span(writes->extents, region);
		if (span.count > 0)
			linger_widen(writes->linger, span, &write->widened);
	}
}

/*
 * Classify the write as part of a long consecutive run (bulk), as that of a journal or database log, or as
 * neither (pattern.h). Returns the extents that still have to be marked ahead of such a log, or an empty
 * window if there are none.
 */
static struct window recognise_pattern(struct writes *writes, struct pending_write *write)
{
	struct window span = {0};

	write->is_bulk = pattern_is_bulk(write->request);
	write->is_log = false;
	if (write->is_bulk || writes->context->host->config.no_shortcut)
		return span;
	for (size_t i = 0; i < region_count(write) && span.count == 0; i++) {
		if (!pattern_is_log(writes->pattern, region_of(write, i)))
			continue;
		write->is_log = true;
		extents_enable(writes->extents);
		span = extents_log_span(writes->extents, region_of(write, i));
	}
	return span;
}

/*
 * Mark the regions of the write, and begin to store the marks. So that later writes need not wait for marks,
 * this may also mark the surrounding extents (aligned groups of regions), or the regions that follow.
 * `log_span` has the extents to mark for a journal or database log. They reach well ahead of the log's
 * position, because its writes will soon bypass the daemon, which then cannot see it advance.
 */
static void mark_all(struct writes *writes, struct pending_write *write, struct window log_span)
{
	struct slot *slot = writes->context->slot;

	INVARIANT(write->misses > 0 || log_span.count > 0);
	for (size_t i = 0; i < region_count(write); i++)
		mark(writes, region_of(write, i));
	extents_note_misses(writes->extents, write->misses);
	if (log_span.count > 0)
		linger_widen(writes->linger, log_span, &write->widened);
	mark_extents(writes, write);
	if (region_set_is_empty(&write->widened))
		mark_ahead(writes, write);
	write->marked_ns = writes->context->host->now_ns;
	write->version = slot_hurry_with_headers(slot);
	machine_move(&write->stage, WRITE_MARKED);
}

/* --- checking the range locks --- */

static void read_locks(struct writes *writes, struct pending_write *write)
{
	assert(slot_is_durable(writes->context->slot, write->version));
	write->ticket = peers_ask(writes->context->peers);
	machine_move(&write->stage, WRITE_CHECKING);
}

void writes_headers_read(struct writes *writes)
{
	struct pending_write *write;

	TAILQ_FOREACH (write, active_writes(writes->active), entry)
		if (write->stage.now == WRITE_MARKED &&
		    slot_is_durable(writes->context->slot, write->version)) {
			write->ticket = 0;
			machine_move(&write->stage, WRITE_CHECKING);
		}
}

void write_recheck(struct pending_write *write)
{
	if (write->stage.now == WRITE_CHECKING)
		machine_move(&write->stage, WRITE_MARKED);
}

static node_id_t locked_by(const struct writes *writes, region_t region)
{
	return nodes_locking(writes->context, (struct window){.first = region, .count = 1});
}

/*
 * True if a write that waits for another node's resync lock should read the slot headers again: its back-off
 * has ended, or that node has broadcast a new version of its slot. If the broadcast shows a different lock,
 * the back-off also starts again, because the change usually reaches the disks soon afterwards.
 */
static bool take_poll_turn(const struct writes *writes, struct pending_write *write)
{
	const struct report *report = context_report(writes->context, write->blocked_by);

	if (report == NULL || report->record.stamp == write->blocker_version)
		return context_is_due(writes->context, write->retry_ns);
	write->blocker_version = report->record.stamp;
	if (report->record.lock.first != write->blocker_lock.first ||
	    report->record.lock.count != write->blocker_lock.count)
		write->blocked_since_ns = 0;
	write->blocker_lock = report->record.lock;
	return true;
}

static node_id_t blocker_among(const struct writes *writes, const struct pending_write *write,
			       node_set_t nodes)
{
	node_id_t node = NODE_NONE;

	for (size_t i = 0; i < region_count(write) && node == NODE_NONE; i++)
		node = nodes_locking_among(writes->context, nodes, (struct window){region_of(write, i), 1});
	return node;
}

static bool defer_if_locked(struct writes *writes, struct pending_write *write)
{
	node_id_t node = blocker_among(writes, write, ALL_NODES);
	uint64_t now_ns = writes->context->host->now_ns;

	if (node == NODE_NONE)
		return false;
	/*
	 * Keep naming the same node for as long as its lock blocks the write. Otherwise another node's brief
	 * lock would restart the timeout for expelling a node that is stuck (faults/blocker.h).
	 */
	if (write->blocked_by != NODE_NONE &&
	    blocker_among(writes, write, node_bit(write->blocked_by)) != NODE_NONE)
		node = write->blocked_by;
	/*
	 * Count the back-off from when the locking node's slot header last changed, because a lock that is
	 * already old is unlikely to be released soon.
	 */
	if (write->blocked_by != node)
		write->blocked_since_ns = peers_changed_ns(writes->context->peers, node);
	write->blocked_by = node;
	write->retry_ns = backoff_next_ns(&write->blocked_since_ns, now_ns, POLL_LOCK_NS);
	context_wake(writes->context, write->retry_ns);
	machine_move(&write->stage, WRITE_BLOCKED);
	return true;
}

/* --- admitting and releasing --- */

/*
 * Record that the extents (aligned groups of regions) that this write has marked are in use, so that their
 * marks stay. Where no resync has locked them, also let later writes pass without metadata I/O. The marks are
 * still set even if the extents have timed out meanwhile, because a waiting write keeps its marks from being
 * cleared.
 */
static void hold_extents(struct writes *writes, const struct pending_write *write)
{
	for (uint64_t first = 0, end = 0; region_set_next_run(&write->widened, end, &first, &end);) {
		struct window run = {.first = (region_t)first, .count = (uint32_t)(end - first)};

		extents_add(writes->extents, run);
		if (nodes_locking(writes->context, run) == NODE_NONE)
			linger_set_all_checked(writes->linger, run);
	}
}

static void hold_all(struct writes *writes, const struct pending_write *write, struct holder *holder)
{
	for (size_t i = 0; i < region_count(write); i++) {
		region_t region = region_of(write, i);

		linger_set_checked(writes->linger, region);
		region_set_add(&holder->regions, region);
		linger_end(writes->linger, region);
	}
	for (uint32_t i = 0; i < write->ahead.count; i++) {
		region_t region = write->ahead.first + i;

		if (locked_by(writes, region) == NODE_NONE)
			linger_set_checked(writes->linger, region);
		linger_begin(writes->linger, region);
	}
}

static void note_pattern(struct writes *writes, const struct pending_write *write)
{
	for (size_t i = 0; i < region_count(write); i++) {
		region_t region = region_of(write, i);

		pattern_note_use(writes->pattern, extents_window(writes->extents, region), write->is_bulk);
		if (!write->is_bulk)
			pattern_count_write(writes->pattern, region);
	}
	for (uint64_t first = 0, end = 0; region_set_next_run(&write->widened, end, &first, &end);)
		pattern_note_use(writes->pattern, (struct window){(region_t)first, (uint32_t)(end - first)},
				 write->is_bulk);
}

/*
 * Check the first safety rule of protocol/DATA-PATH: the write's marks are durable, and a later read has
 * shown no resync lock on them. A write that has needed no I/O relies on that read by an earlier write.
 */
static void check_admission(const struct writes *writes, const struct pending_write *write)
{
	const struct context *context = writes->context;
	bool has_read_locks = write->stage.now == WRITE_CHECKING;

	assert(has_read_locks || write->stage.now == WRITE_ARRIVED);
	assert(IMPLIES(has_read_locks, slot_is_durable(context->slot, write->version) &&
					   peers_answered(context->peers, write->ticket)));
	if (!invariants_are_checked())
		return;
	INVARIANT(phase_has(context, TRAIT_JOINED) && context_phase(context) != PHASE_HOLDING);
	INVARIANT(!context_superblock_is_old(context));
	for (size_t i = 0; i < region_count(write); i++) {
		region_t region = region_of(write, i);

		INVARIANT(region < context_regions(context) &&
			  region_set_contains(slot_marks(context->slot), region));
		INVARIANT(has_read_locks ? locked_by(writes, region) == NODE_NONE
					 : linger_is_checked(writes->linger, region));
	}
}

bool write_admit(struct writes *writes, struct pending_write *write, struct holder *holder)
{
	const struct context *context = writes->context;

	if (write->stage.now == WRITE_ARRIVED) {
		struct window log_span;

		write->misses = count_unchecked(writes, write);
		write->ahead.count = 0;
		region_set_clear(&write->widened);
		for (size_t i = 0; i < region_count(write); i++)
			yield_note_write(writes->yield, region_of(write, i));
		if (any_is_closed(writes, write))
			return false;
		log_span = recognise_pattern(writes, write);
		if (write->misses > 0 || log_span.count > 0)
			mark_all(writes, write, log_span);
	}
	if (write->stage.now == WRITE_MARKED) {
		if (!slot_is_durable(context->slot, write->version))
			return false;
		read_locks(writes, write);
	}
	if (write->stage.now == WRITE_BLOCKED) {
		if (!take_poll_turn(writes, write))
			return false;
		read_locks(writes, write);
	}
	if (write->stage.now == WRITE_CHECKING) {
		if (!peers_answered(context->peers, write->ticket))
			return false;
		if (defer_if_locked(writes, write))
			return false;
		if (write->blocked_by == NODE_NONE)
			extents_note_wait(writes->extents, context->host->now_ns - write->marked_ns);
	}
	check_admission(writes, write);
	hold_all(writes, write, holder);
	hold_extents(writes, write);
	note_pattern(writes, write);
	return true;
}

void writes_restart(struct writes *writes)
{
	struct pending_write *write;

	TAILQ_FOREACH (write, active_writes(writes->active), entry)
		machine_move(&write->stage, WRITE_ARRIVED);
}

void writes_release(struct writes *writes, struct holder *holder, region_t region)
{
	if (region_set_remove(&holder->regions, region) && !active_contains(writes->active, region))
		linger_begin(writes->linger, region);
}

void writes_release_all(struct writes *writes, struct holder *holder)
{
	struct region_set released = REGION_SET_EMPTY;

	region_set_move(&released, &holder->regions);
	for (uint64_t first = 0, end = 0; region_set_next_run(&released, end, &first, &end);)
		for (uint64_t region = first; region < end; region++)
			if (!active_contains(writes->active, (region_t)region))
				linger_begin(writes->linger, (region_t)region);
	region_set_fini(&released);
}

/* --- invariants --- */

void write_check_waits(const struct writes *writes, const struct pending_write *write)
{
	const struct context *context = writes->context;

	switch (write->stage.now) {
	case WRITE_MARKED: INVARIANT(!slot_is_durable(context->slot, write->version)); break;
	case WRITE_CHECKING:
		INVARIANT(slot_is_durable(context->slot, write->version) &&
			  peers_are_awaited(context->peers));
		break;
	case WRITE_BLOCKED:
		INVARIANT(write->blocked_by != NODE_NONE && write->blocked_by != context->node);
		INVARIANT(context_awaits(context, write->retry_ns));
		break;
	default: INVARIANT(slot_header(context->slot)->lock.count > 0 || yield_is_requested(writes->yield));
	}
}
