/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/resync/copier.h"

#include "common/invariant.h"
#include "daemon/core/managed/metadata/change.h"
#include "daemon/core/managed/metadata/disk_io.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/liveness.h"
#include "daemon/core/managed/metadata/nodes.h"

enum copier_state { COPIER_IDLE, COPIER_LOCKING, COPIER_COPYING, COPIER_FLUSHING, COPIER_CONFIRMING };

static const struct machine_state STATES[] = {
    [COPIER_IDLE] = {"idle", TO(COPIER_LOCKING) | TO(COPIER_FLUSHING)},
    [COPIER_LOCKING] = {"locking", TO(COPIER_COPYING) | TO(COPIER_IDLE)},
    [COPIER_COPYING] = {"copying", TO(COPIER_FLUSHING) | TO(COPIER_CONFIRMING) | TO(COPIER_IDLE)},
    [COPIER_FLUSHING] = {"flushing", TO(COPIER_CONFIRMING) | TO(COPIER_IDLE)},
    [COPIER_CONFIRMING] = {"checking that this node was not declared dead", TO(COPIER_IDLE)},
};

void copier_init(struct copier *copier, const struct context *context, struct linger *linger,
		 struct devices *devices)
{
	copier->context = context;
	copier->state.states = STATES;
	copier->schedule = (struct schedule){.context = context, .linger = linger};
	range_lock_init(&copier->lock, context, &copier->schedule);
	copier->bad = (struct bad_blocks){.context = context};
	copier->flaws = (struct known_flaws){.context = context};
	copier->merger = (struct merger){.context = context, .flaws = &copier->flaws};
	copier->devices = devices;
	copier->jobs[JOB_READ_REPAIR] = read_repair_init(&copier->read_repair, context, linger, devices,
							 &copier->schedule);
	copier->jobs[JOB_RESYNC] = resync_job_init(&copier->resync, context, &copier->schedule, &copier->bad,
						   &copier->flaws);
	copier->jobs[JOB_VERIFY] = verify_init(&copier->verify, context, &copier->schedule, &copier->flaws);
}

void copier_fini(struct copier *copier)
{
	verify_fini(&copier->verify);
	read_repair_fini(&copier->read_repair);
	known_flaws_fini(&copier->flaws);
	bad_blocks_fini(&copier->bad);
}

void copier_inhibit(struct copier *copier, bool inhibited)
{
	copier->inhibited = inhibited;
}

bool copier_is_idle(const struct copier *copier)
{
	return copier->state.now == COPIER_IDLE;
}

bool copier_is_writing(const struct copier *copier)
{
	return copier->state.now == COPIER_COPYING || copier->state.now == COPIER_FLUSHING;
}

static bool members_are_usable(const struct context *context)
{
	return leg_set_count(superblock_members(&context->superblock)) > 1 && disks_all_work(context) &&
	       !disks_any_is_too_small(context);
}

static bool may_copy(const struct copier *copier)
{
	const struct context *context = copier->context;

	return context_is_active(context) && !context->superblock.proposal.wanted && !copier->inhibited &&
	       members_are_usable(context) && !change_failure_is_pending(context) &&
	       !leg_set_has(disks_suspects(context), context->superblock.source) &&
	       replica_is_complete(&context->host->replica) && !standing_self_is_declared_dead(context) &&
	       !devices_may_write_unmarked(copier->devices) && liveness_allows_copying(context);
}

static bool job_may_continue(const struct copier *copier)
{
	return may_copy(copier) && context_shares_epoch(copier->context, copier->lock_generation);
}

static bool unlock(struct copier *copier)
{
	merger_drop_findings(&copier->merger);
	range_lock_release(&copier->lock);
	machine_move(&copier->state, COPIER_IDLE);
	return true;
}

/*
 * Flush all member legs, including the source. The copied data may have been only in the source's write
 * cache, and a power cut would then leave it on the other legs alone (hazard B7, write caches).
 */
static void flush(struct copier *copier)
{
	disk_io_flush(copier->context, FOR_COPY_FLUSH, superblock_members(&copier->context->superblock));
	machine_move(&copier->state, COPIER_FLUSHING);
}

static void confirm(struct copier *copier)
{
	/* Regions leave the resync bitmap only after a flush (third safety rule of protocol/DATA-PATH). */
	assert(IMPLIES(copier->job->clears_bits, copier->state.now == COPIER_FLUSHING));
	copier->ticket = peers_ask(copier->context->peers);
	machine_move(&copier->state, COPIER_CONFIRMING);
}

/* --- choosing a window --- */

static struct job *first_job_with_work(const struct copier *copier)
{
	for (unsigned i = 0; i < COPIER_JOBS; i++)
		if (copier->jobs[i]->has_work(copier->jobs[i]))
			return copier->jobs[i];
	return NULL;
}

static struct window choose_window(struct copier *copier)
{
	read_repair_check_legs(&copier->read_repair);
	copier->job = first_job_with_work(copier);
	return copier->job == NULL ? (struct window){0} : copier->job->choose(copier->job);
}

/* Check the conditions that must hold whenever a window is locked, is copied, or is counted as done. */
static void check_conditions(const struct copier *copier)
{
	const struct context *context = copier->context;
	leg_set_t members = superblock_members(&context->superblock);

	INVARIANT(context_is_active(context) && !copier->inhibited);
	INVARIANT(!context->superblock.proposal.wanted && !change_failure_is_pending(context));
	INVARIANT(leg_set_count(members) > 1 && (members & ~disks_working(context)) == 0);
	INVARIANT(!disks_any_is_too_small(context) &&
		  !leg_set_has(disks_suspects(context), context->superblock.source));
	INVARIANT(replica_is_complete(&context->host->replica) && !standing_self_is_declared_dead(context));
	INVARIANT(!slot_header(context->slot)->reconnect_open &&
		  !devices_may_write_unmarked(copier->devices));
}

static bool begin(struct copier *copier)
{
	uint64_t start_ns = schedule_start_ns(&copier->schedule, range_lock_is_incoherent(&copier->lock));
	bool due = copier->context->host->now_ns >= start_ns, allowed = may_copy(copier);

	if (allowed)
		resync_drop_needless(&copier->resync);
	else
		bad_blocks_reset(&copier->bad);
	if (!allowed || first_job_with_work(copier) == NULL) {
		schedule_stop(&copier->schedule);
		return false;
	}
	copier->window = due ? choose_window(copier) : (struct window){0};
	if (resync_needs_flush(&copier->resync, copier->window.count > 0 && copier->job->clears_bits)) {
		copier->job = copier->jobs[JOB_RESYNC];
		resync_flush_begins(&copier->resync);
		flush(copier);
		return true;
	}
	if (!due) {
		schedule_wait(&copier->schedule, start_ns);
		return false;
	}
	if (copier->window.count == 0) {
		schedule_wait_for_writers(&copier->schedule);
		return false;
	}
	check_conditions(copier);
	INVARIANT(copier->context->host->now_ns >= start_ns);
	schedule_start_clock(&copier->schedule);
	copier->lock_generation = copier->context->superblock.generation;
	range_lock_acquire(&copier->lock, copier->window, copier->job->merges);
	machine_move(&copier->state, COPIER_LOCKING);
	return true;
}

/* --- copying it --- */

/*
 * Check the second safety rule of protocol/DATA-PATH: regions are copied only after this node's lock on them
 * is durable, and a later read of the other nodes' bitmaps has shown no mark in them. range_lock.c grants a
 * lock only after that read.
 */
static void check_copy(const struct copier *copier)
{
	const struct context *context = copier->context;
	const struct superblock *superblock = &context->superblock;
	struct window lock = slot_header(context->slot)->lock;

	assert(range_lock_is_granted(&copier->lock) && range_lock_is_durable(&copier->lock));
	assert(lock.first == copier->window.first && lock.count == copier->window.count);
	assert(!window_meets(lock, slot_marks(context->slot)));
	check_conditions(copier);
	INVARIANT(context_shares_epoch(context, copier->lock_generation));
	INVARIANT(superblock->legs[superblock->source].state == LEG_GOOD);
	if (copier->job->merges)
		return;
	INVARIANT(copier->targets != 0 && !leg_set_has(copier->targets, superblock->source));
	INVARIANT((copier->targets & ~superblock_members(superblock)) == 0);
}

static void copy(struct copier *copier)
{
	const struct context *context = copier->context;
	struct effect *effect = effect_add(&context->host->effects, EFFECT_COPY,
					   disks_token(context, FOR_COPY));
	struct byte_range bytes = window_on_disk(context, copier->window);

	check_copy(copier);
	if (copier->job->merges) {
		merger_begin(&copier->merger, copier->job, copier->window, effect);
	} else {
		effect->disks[0] = disks_get(context, context->superblock.source)->handle;
		effect->disks[1] = disks_get(context, leg_set_first(copier->targets))->handle;
		effect->copy.kind = copier->job->kind;
	}
	effect->copy.offset_bytes = bytes.first;
	effect->copy.size_bytes = bytes.end - bytes.first;
	if (windows_overlap(copier->window, schedule_yield_request(&copier->schedule)))
		schedule_renew_yield(&copier->schedule);
}

static void follow_lock(struct copier *copier)
{
	if (range_lock_is_granted(&copier->lock)) {
		schedule_note_locked(&copier->schedule);
		if (!copier->job->merges)
			copier->targets = copier->job->targets(copier->job, copier->window) &
					  ~leg_bit(copier->context->superblock.source);
		copy(copier);
		machine_move(&copier->state, COPIER_COPYING);
	} else if (range_lock_is_free(&copier->lock)) {
		machine_move(&copier->state, COPIER_IDLE);
	}
}

void copier_slots_read(struct copier *copier, const uint8_t *bytes, size_t size)
{
	range_lock_slots_read(&copier->lock, job_may_continue(copier), bytes, size);
	follow_lock(copier);
}

static void give_up_window(struct copier *copier)
{
	schedule_skip(&copier->schedule, copier->window);
	(void)unlock(copier);
}

static void merge_ended(struct copier *copier, const struct merge_result *result)
{
	if (!merger_ended(&copier->merger, result)) {
		give_up_window(copier);
		return;
	}
	schedule_note_skipped(&copier->schedule, 0);
	if (result->lost_bytes == 0)
		bad_blocks_were_read(&copier->bad, copier->window);
	else
		bad_blocks_add_lost(&copier->bad, copier->window, result->lost_bytes);
	if (copier->job->merged != NULL)
		copier->job->merged(copier->job, copier->window, result);
	/*
	 * If a leg is known to have unreadable or wrong blocks in these regions, flush even if nothing was
	 * written now. The blocks may have looked sound only because an earlier repair is still in a disk's
	 * write cache, and they must not leave the list of bad blocks before that repair is durable.
	 */
	if (result->written != 0 || copier->job->clears_bits ||
	    known_flaws_meet(&copier->flaws, copier->window))
		flush(copier);
	else
		confirm(copier);
}

static void copy_ended(struct copier *copier, const struct event *event)
{
	unsigned target = leg_set_first(copier->targets);
	struct job *job = copier->job;

	copier->targets &= ~leg_bit(target);
	if (event->io.errors[1] != 0) {
		disks_fail(copier->context, target, "a write failed during resync");
		give_up_window(copier);
	} else if (event->io.errors[0] != 0 || event->io.different_bytes > 0) {
		job->needs_merge(job, copier->window, event->io.unreadable_bytes);
		give_up_window(copier);
	} else if (copier->targets != 0) {
		if (job_may_continue(copier))
			copy(copier);
		else
			(void)unlock(copier);
	} else {
		schedule_note_skipped(&copier->schedule, event->io.skipped_bytes);
		bad_blocks_were_read(&copier->bad, copier->window);
		if (job->copied(job, copier->window))
			confirm(copier);
		else
			(void)unlock(copier);
	}
}

void copier_copied(struct copier *copier, const struct event *event)
{
	INVARIANT(copier->state.now == COPIER_COPYING);
	if (copier->job->merges)
		merge_ended(copier, event->io.merge);
	else
		copy_ended(copier, event);
}

void copier_flushed(struct copier *copier, bool success)
{
	INVARIANT(copier->state.now == COPIER_FLUSHING);
	if (copier->job->clears_bits)
		schedule_count_flush(&copier->schedule);
	if (success) {
		confirm(copier);
		return;
	}
	/*
	 * Copy everything again that was copied since the last successful flush. A disk may have lost that
	 * data, and the next flush could succeed all the same.
	 */
	slot_forget_copied(copier->context->slot);
	(void)unlock(copier);
	INVARIANT(region_set_is_empty(slot_copied(copier->context->slot)));
}

static bool finish(struct copier *copier)
{
	/*
	 * If copying is no longer allowed, for example because a disk has failed, unlock at once and leave
	 * the resync bits set, since that disk may have lost the copy. Do not wait for the pending read of
	 * the slot headers, because this node may have to deactivate the mirror although the disks do not
	 * answer.
	 */
	if (!may_copy(copier))
		return unlock(copier);
	if (!peers_answered(copier->context->peers, copier->ticket))
		return false;
	/*
	 * Before the copy counts as durable, wait for all other flushes in flight. A disk reports the loss of
	 * its write cache only once, and may report it to one of those instead of the copy's own flush.
	 */
	if ((copier->job->merges || copier->job->clears_bits) && disk_io_is_flushing(copier->context))
		return false;
	check_conditions(copier);
	INVARIANT(peers_answered(copier->context->peers, copier->ticket));
	INVARIANT(IMPLIES(copier->job->merges, !disk_io_is_flushing(copier->context)));
	merger_keep_findings(&copier->merger, copier->window);
	copier->job->finish(copier->job, copier->window);
	return unlock(copier);
}

bool copier_advance(struct copier *copier)
{
	struct slot *slot = copier->context->slot;

	known_flaws_follow(&copier->flaws);
	bad_blocks_watch_writers(&copier->bad);
	/*
	 * If copying is no longer allowed, the unflushed copies must be repeated. A disk that has failed may
	 * come back without the contents of its write cache.
	 */
	if ((!copier_is_idle(copier) || !region_set_is_empty(slot_copied(slot))) && !may_copy(copier))
		slot_forget_copied(slot);
	if (copier->state.now == COPIER_LOCKING || copier->state.now == COPIER_COPYING)
		schedule_look_ahead(&copier->schedule);
	switch (copier->state.now) {
	case COPIER_IDLE: return begin(copier);
	case COPIER_LOCKING:
		if (!range_lock_advance(&copier->lock, job_may_continue(copier)))
			return false;
		follow_lock(copier);
		return true;
	case COPIER_CONFIRMING: return finish(copier);
	default: return false; /* I/O is in flight */
	}
}

/* --- invariants --- */

void copier_check_invariants(const struct copier *copier)
{
	const struct context *context = copier->context;
	unsigned state = copier->state.now;

	INVARIANT((state == COPIER_FLUSHING) == disk_io_is_pending(context, FOR_COPY_FLUSH, ALL_LEGS));
	INVARIANT(IMPLIES(state == COPIER_IDLE, range_lock_is_free(&copier->lock)));
	INVARIANT(IMPLIES(state == COPIER_LOCKING,
			  !range_lock_is_free(&copier->lock) && !range_lock_is_granted(&copier->lock)));
	INVARIANT(IMPLIES(state == COPIER_COPYING, range_lock_is_granted(&copier->lock)));
	range_lock_check_invariants(&copier->lock);
	schedule_check_invariants(&copier->schedule);
	verify_check_invariants(&copier->verify);
}

void copier_check_waits(const struct copier *copier)
{
	const struct context *context = copier->context;
	unsigned state = copier->state.now;

	INVARIANT(IMPLIES(state == COPIER_CONFIRMING,
			  peers_are_awaited(context->peers) || disk_io_is_flushing(context)));
	/*
	 * Assert that copied but unflushed regions exist only while the copier is busy and no leg change is
	 * proposed.
	 */
	if (!region_set_is_empty(slot_copied(context->slot))) {
		INVARIANT(state != COPIER_IDLE && context_is_active(context) &&
			  !context->superblock.proposal.wanted);
		INVARIANT(region_set_is_subset(slot_copied(context->slot), slot_resync_bits(context->slot)));
	}
	/*
	 * This node asks the writers to clear their marks in a range only while it has something to copy or
	 * compare and may do so. Otherwise they would clear them in vain.
	 */
	if (state == COPIER_IDLE && schedule_yield_request(&copier->schedule).count > 0)
		INVARIANT(context_is_active(context) && !context->superblock.proposal.wanted &&
			  first_job_with_work(copier) != NULL);
	range_lock_check_waits(&copier->lock);
}
