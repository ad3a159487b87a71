/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/metadata/heartbeat.h"

#include <errno.h>
#include <string.h>
#include <sys/param.h>
#include <syslog.h>

#include "common/invariant.h"
#include "daemon/core/managed/metadata/disk_io.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/own_blocks.h"
#include "daemon/core/managed/metadata/rejections.h"
#include "daemon/core/managed/node/records.h"
#include "daemon/core/timers.h"
#include "protocol/disk/superblock_v1.h"

/* --- receipts: the heartbeat counts that the disks have acknowledged --- */

void heartbeat_inherit(const struct context *context, const struct standing_mirror *standing)
{
	context->heartbeat->spread_generation = standing->generation;
	for (unsigned leg = 0; leg < LEGS; leg++)
		context->heartbeat->legs[leg].inherited = standing->receipts[leg];
}

void heartbeat_receipts(const struct context *context, struct heartbeat_receipt ret_receipts[LEGS])
{
	for (unsigned leg = 0; leg < LEGS; leg++) {
		const struct leg_cycle *cycle = &context->heartbeat->legs[leg];

		ret_receipts[leg] = cycle->inherited;
		if (cycle->own.acknowledged > 0)
			ret_receipts[leg] = (struct heartbeat_receipt){.disk = cycle->own.last.disk,
								       .number = cycle->own.last.count};
	}
}

void heartbeat_remember(const struct context *context, bool in_use)
{
	struct effect *effect = effect_add(&context->host->effects, EFFECT_REMEMBER, 0);

	effect->remember.mirror = context->id;
	effect->remember.name = effect_text(&context->host->effects, "%s", context->name);
	effect->remember.in_use = in_use;
	effect->remember.service = *context->service;
	effect->remember.generation = context->heartbeat->spread_generation;
	heartbeat_receipts(context, effect->remember.receipts);
}

void heartbeat_note_spread(const struct context *context)
{
	if (context_is_converted(context))
		context->heartbeat->spread_generation = generation_decided(context->superblock.generation);
}

bool heartbeat_knows_later_epoch(const struct context *context)
{
	return context->heartbeat->spread_generation > context->superblock.generation;
}

void heartbeat_set_stamp(const struct context *context, uint64_t stamp)
{
	context->heartbeat->has_stamp = true;
	context->heartbeat->stamp = stamp;
}

leg_set_t heartbeat_unstamped_legs(const struct context *context)
{
	leg_set_t legs = 0;

	for (unsigned leg = 0; leg < LEGS && context->heartbeat->stamp == 0; leg++) {
		const struct own_history *own = &context->heartbeat->legs[leg].own;

		if (own->is_unstamped && uuid_equal(&own->last.disk, &context->superblock.legs[leg].disk))
			legs |= leg_bit(leg);
	}
	return legs;
}

/* --- disks --- */

void heartbeat_disk_opened(const struct context *context, unsigned leg, const struct superblock *superblock,
			   const uint8_t bytes[SUPERBLOCK_AREA_BYTES])
{
	struct leg_cycle *cycle = &context->heartbeat->legs[leg];

	if (!uuid_equal(&cycle->disk.disk, &superblock->legs[superblock->self].disk)) {
		cycle->own = (struct own_history){0};
		cycle->is_preparing = false;
	}
	heartbeats_init(&cycle->disk, superblock, bytes);
	cycle->open = true;
	cycle->reading = (struct heartbeat_reading){.number = cycle->reading.number + 1};
	cycle->generation_seen = generation_decided(heartbeats_lasting_generation(&cycle->disk));
	cycle->suspected.kind = DISK_INTACT;
	heartbeat_verify(context, leg);
}

void heartbeat_disk_closed(const struct context *context, unsigned leg)
{
	struct leg_cycle *cycle = &context->heartbeat->legs[leg];

	cycle->open = false;
	own_blocks_write_ended(context, leg, -EIO);
}

const struct heartbeats *heartbeat_disk(const struct context *context, unsigned leg)
{
	const struct leg_cycle *cycle = &context->heartbeat->legs[leg];

	return cycle->open ? &cycle->disk : NULL;
}

bool heartbeat_shows_active(const struct context *context, node_id_t node)
{
	for (unsigned leg = 0; leg < LEGS; leg++) {
		const struct heartbeats *disk = heartbeat_disk(context, leg);

		if (disk != NULL && disk->nodes[node - 1].newest.active)
			return true;
	}
	return false;
}

void heartbeat_verify(const struct context *context, unsigned leg)
{
	struct leg_cycle *cycle = &context->heartbeat->legs[leg];

	cycle->read_required = cycle->reads_begun + 1;
}

bool heartbeat_is_verified(const struct context *context, unsigned leg)
{
	const struct leg_cycle *cycle = &context->heartbeat->legs[leg];

	return cycle->open && cycle->read_passed >= cycle->read_required;
}

void heartbeat_poll(const struct context *context, unsigned leg)
{
	context->heartbeat->legs[leg].is_polled = true;
}

/* --- rounds: one heartbeat on every leg --- */

static bool is_out_or_leaving(const struct superblock *superblock, unsigned leg)
{
	return superblock->legs[leg].state == LEG_OUT ||
	       leg_set_has(leg_change_failing(&superblock->proposal), leg);
}

/*
 * True if the leg may have left the mirror without this node's knowledge: another disk shows a newer epoch
 * than both this leg's disk and this node's superblock. While the mirror is not fully activated on this node,
 * legs can change without its vote. If this node is also outside the group, only the remaining disks show
 * such a change.
 */
static bool may_have_left(const struct context *context, unsigned leg)
{
	const struct leg_cycle *cycles = context->heartbeat->legs;

	for (unsigned other = 0; other < LEGS && !context_participates(context); other++) {
		uint64_t seen = cycles[other].generation_seen;

		if (cycles[other].open && generation_has_epoch(seen) &&
		    seen > context->superblock.generation && seen > cycles[leg].generation_seen)
			return true;
	}
	return false;
}

/*
 * True if heartbeats may be written to the leg's disk. They must not reach a disk that has left the mirror,
 * because it may be being prepared for another use. That holds even if this node has yet to read the
 * superblock that removes the disk.
 */
static bool takes_heartbeats(const struct context *context, unsigned leg)
{
	return context->heartbeat->legs[leg].open && disks_works(context, leg) &&
	       !is_out_or_leaving(&context->superblock, leg) && !context_superblock_is_old(context) &&
	       !may_have_left(context, leg);
}

static bool awaits_round(const struct context *context, unsigned leg, uint64_t round)
{
	return context->heartbeat->legs[leg].round_ended < round && takes_heartbeats(context, leg);
}

/* The open disks to which no heartbeats may be written. Only the periodic round checks them. */
static leg_set_t unwritten_legs(const struct context *context)
{
	leg_set_t legs = 0;

	for (unsigned leg = 0; leg < LEGS; leg++)
		if (context->heartbeat->legs[leg].open && !takes_heartbeats(context, leg))
			legs |= leg_bit(leg);
	return legs;
}

uint64_t heartbeat_hurry(const struct context *context)
{
	/* This round replaces the next periodic one only if it checks all open disks. */
	if (unwritten_legs(context) == 0)
		context->heartbeat->round_ns = context->host->now_ns;
	return ++context->heartbeat->round;
}

bool heartbeat_round_is_over(const struct context *context, uint64_t round)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (awaits_round(context, leg, round))
			return false;
	return true;
}

bool heartbeat_round_is_written(const struct context *context, uint64_t round)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (context->heartbeat->legs[leg].round_written < round &&
		    !is_out_or_leaving(&context->superblock, leg))
			return false;
	return true;
}

static bool has_unknown_leg(const struct context *context)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (takes_heartbeats(context, leg) && !context->heartbeat->legs[leg].own.known)
			return true;
	return false;
}

/*
 * Schedule the two consecutive heartbeats that each leg gets at an activation or deactivation. The second
 * records on each leg that the other legs have acknowledged the first. Schedule three if this node does not
 * know its last heartbeat on some leg yet, because the counters by which the other legs are compared with
 * that leg (`shared`) stand still until it does.
 */
static void owe_two_rounds(const struct context *context)
{
	context->heartbeat->rounds_owed = has_unknown_leg(context) ? 3 : 2;
	context->heartbeat->owed_round = heartbeat_hurry(context);
}

void heartbeat_start(const struct context *context)
{
	INVARIANT(context->heartbeat->state != WRITER_STOPPED && context_phase(context) == PHASE_LOADING);
	context->heartbeat->state = WRITER_RUNNING;
	owe_two_rounds(context);
}

void heartbeat_stop(const struct context *context)
{
	if (context->heartbeat->state != WRITER_RUNNING)
		return;
	context->heartbeat->state = WRITER_STOPPED;
	owe_two_rounds(context);
}

bool heartbeat_is_settled(const struct context *context)
{
	return !disk_io_is_pending(context, FOR_HEARTBEAT, ALL_LEGS) && context->heartbeat->rounds_owed == 0;
}

/*
 * True if a heartbeat read is in flight on a very slow disk. The periodic round must not request a new check
 * of such a disk. Only a read that begins after the latest request counts (heartbeat_verify()), so a disk
 * whose reads take longer than a round would never pass.
 */
static bool is_read_at_its_pace(const struct context *context, unsigned leg)
{
	return disk_io_is_pending(context, FOR_HEARTBEATS, leg_bit(leg)) &&
	       disk_io_pace_ns(context, leg_bit(leg)) != 0;
}

/*
 * Begin the next round, which writes one heartbeat to every leg. An open disk to which no heartbeats may be
 * written is still read and checked, because data or this node's slot can be written to it at any moment.
 */
static void begin_periodic_round(const struct context *context)
{
	context->heartbeat->round++;
	context->heartbeat->round_ns = context->host->now_ns;
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (!context_needs_upgrade(context) && leg_set_has(unwritten_legs(context), leg) &&
		    !is_read_at_its_pace(context, leg))
			heartbeat_verify(context, leg);
}

static bool rounds_advance(const struct context *context)
{
	struct heartbeat_writer *writer = context->heartbeat;

	if (writer->rounds_owed > 0 && heartbeat_round_is_over(context, writer->owed_round)) {
		if (--writer->rounds_owed > 0)
			writer->owed_round = heartbeat_hurry(context);
		return true;
	}
	if (writer->state != WRITER_RUNNING)
		return false;
	if (context->host->now_ns >= writer->round_ns + HEARTBEAT_NS)
		begin_periodic_round(context);
	context_wake(context, writer->round_ns + HEARTBEAT_NS);
	return false;
}

/* --- step 1: read --- */

static bool node_has_blocks(const struct context *context, node_id_t node)
{
	for (unsigned leg = 0; leg < LEGS; leg++) {
		const struct heartbeat_history *history = &context->heartbeat->legs[leg].disk.nodes[node - 1];

		if (history->stored > 0 || history->generation > 0)
			return true;
	}
	/*
	 * Read the heartbeat blocks of all nodes until this node has written its first heartbeats. Until
	 * then, only the heartbeats of other nodes can expose a rollback, and any node may have used the
	 * mirror and left again without this node noticing.
	 */
	if (context->heartbeat->state == WRITER_NEW ||
	    (context->heartbeat->state == WRITER_RUNNING && context->heartbeat->rounds_owed > 0))
		return true;
	return node == context->node || peers_bar(context->peers, node) ||
	       context->reports->heartbeats[node - 1].record.role != HEARTBEAT_INACTIVE;
}

static bool has_record(const struct context *context, unsigned leg)
{
	return leg_set_has(own_blocks_legs(context, STORE_PENDING), leg);
}

static bool read_is_due(const struct context *context, unsigned leg)
{
	const struct leg_cycle *cycle = &context->heartbeat->legs[leg];

	/*
	 * Begin no read while a heartbeat read or write is in flight on the disk. A hanging write can still
	 * land, even if its disk was reopened (hazard R8), so it must end before the next write begins.
	 */
	if (!cycle->open || disk_io_silence_ns(context, leg) != 0)
		return false;
	if (has_record(context, leg) || cycle->read_required > cycle->reads_begun ||
	    awaits_round(context, leg, context->heartbeat->round))
		return true;
	if (cycle->is_polled)
		return true;
	if (cycle->read_passed >= cycle->read_required || !disks_works(context, leg))
		return false;
	context_wake(context, cycle->retry_ns);
	return context->host->now_ns >= cycle->retry_ns;
}

/*
 * Each leg stores the heartbeat counts that the other legs have acknowledged. Save what the other legs store
 * about `leg`, as a second read of `leg` begins in order to confirm a rollback. That read is compared only
 * with the saved counts. Otherwise a slow disk could never pass, because the other legs would have newer
 * counts by the time that it answers.
 */
static void note_receipts(const struct context *context, unsigned leg)
{
	for (unsigned other = 0; other < LEGS; other++) {
		const struct heartbeats *witness = other != leg ? heartbeat_disk(context, other) : NULL;

		for (unsigned i = 0; i < SLOTS_MAX; i++)
			context->heartbeat->legs[leg]
			    .owed[other][i] = witness != NULL
						  ? witness->nodes[i]
							.newest.pairs[heartbeat_pair_index(other, leg)]
							.other.number
						  : UINT64_MAX;
	}
}

static void read_begin(const struct context *context, unsigned leg)
{
	struct leg_cycle *cycle = &context->heartbeat->legs[leg];
	node_id_t nodes = context->superblock.slots;

	/*
	 * Each node has its own heartbeat blocks. Shorten the read by omitting those of the highest node IDs
	 * while they are unused. But a second read that must confirm a fault of the disk covers all blocks,
	 * because they also hold superblocks, and a node that is unknown here may have written the newest
	 * one.
	 */
	while (cycle->suspected.kind == DISK_INTACT && !node_has_blocks(context, nodes))
		nodes--;
	disk_io_read(context, FOR_HEARTBEATS, leg,
		     &(struct extent){.size_bytes = (uint32_t)(nodes * HEARTBEAT_NODE_BYTES)}, 1);
	if (cycle->suspected.kind == DISK_STALE)
		note_receipts(context, leg);
	cycle->reads_begun++;
	cycle->is_polled = false;
}

bool heartbeat_advance(const struct context *context)
{
	if (rounds_advance(context))
		return true;
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (read_is_due(context, leg))
			read_begin(context, leg);
	return false;
}

/* --- step 2: check --- */

static enum disk_fault_kind judge_inherited(const struct context *context, const struct leg_cycle *cycle,
					    const struct heartbeats *disk)
{
	node_id_t node = context->node;
	const struct heartbeat_history *found = &disk->nodes[node - 1];

	if (heartbeats_lack_count(disk, node, &cycle->inherited))
		return DISK_STALE;
	return uuid_equal(&cycle->inherited.disk, &disk->disk) &&
		       found->newest.count >= cycle->inherited.number &&
		       found->newest.boot != context->host->config.boot
		   ? DISK_CONTENDED
		   : DISK_INTACT;
}

static enum disk_fault_kind judge_own(const struct context *context, const struct leg_cycle *cycle)
{
	const struct heartbeat_history *found = &cycle->disk.nodes[context->node - 1];
	const struct own_history *own = &cycle->own;
	const struct heartbeat *expected = found->newest.count == own->tried.count ? &own->tried : &own->last;

	if (heartbeats_may_hide(found, own->last.count))
		return DISK_INTACT;
	if (found->newest.count < own->last.count || found->stored + found->hidden < own->acknowledged)
		return DISK_STALE;
	if (found->stored > 0 &&
	    (found->newest.count != expected->count || found->newest.boot != expected->boot))
		return DISK_CONTENDED;
	return DISK_INTACT;
}

/*
 * True if `mirrorlogctl re-add` of release 0.2 may have erased the disk's heartbeats, and the superblock that
 * makes the disk a leg again is not on it yet. heartbeats_were_erased() recognises an erasure by a newer
 * superblock. But that command keeps the superblock's sequence number and only flags the disk as rebuilding,
 * which changes nothing if the disk had failed during a rebuild.
 */
static bool awaits_superblock(const struct context *context, unsigned leg)
{
	const struct heartbeats *disk = &context->heartbeat->legs[leg].disk;

	for (unsigned i = 0; i < SLOTS_MAX; i++)
		if (disk->nodes[i].stored == BLOCKS_PER_NODE)
			return false;
	return context->superblock.legs[leg].state != LEG_GOOD && disk->rebuilding &&
	       disk->generation < context->superblock.generation;
}

static struct disk_fault judge_by_witness(const struct leg_cycle *cycle, const struct heartbeats *disk,
					  const struct heartbeats *witness)
{
	for (node_id_t node = 1; node <= SLOTS_MAX && witness != NULL; node++)
		if (heartbeats_lack_receipt(disk, witness, node) &&
		    (cycle->suspected.kind != DISK_STALE ||
		     disk->nodes[node - 1]
			     .newest.pairs[heartbeat_pair_index(disk->leg, witness->leg)]
			     .shared < cycle->owed[witness->leg][node - 1]))
			return heartbeats_fault(disk, DISK_STALE, node);
	return disk->fault;
}

/*
 * Check that the disk still has the heartbeat counts that it is known to have acknowledged. Those counts
 * (receipts) are kept on the other legs, in the run directory and in other nodes' broadcasts.
 */
static struct disk_fault judge_by_receipts(const struct context *context, unsigned leg,
					   const struct heartbeats *disk)
{
	const struct leg_cycle *cycle = &context->heartbeat->legs[leg];
	struct disk_fault fault = disk->fault;
	enum disk_fault_kind inherited = cycle->own.known ? DISK_INTACT
							  : judge_inherited(context, cycle, disk);

	for (unsigned other = 0; other < LEGS && fault.kind == DISK_INTACT; other++)
		if (context->superblock.legs[other].state != LEG_OUT)
			fault = judge_by_witness(cycle, disk, heartbeat_disk(context, other));
	if (fault.kind == DISK_INTACT && inherited != DISK_INTACT)
		return heartbeats_fault(disk, inherited, context->node);
	for (node_id_t node = 1; node <= context->superblock.slots && fault.kind == DISK_INTACT; node++)
		if (heartbeats_lack_count(disk, node,
					  &context->reports->heartbeats[node - 1].record.receipts[leg]))
			fault = heartbeats_fault(disk, DISK_STALE, node);
	return fault;
}

/*
 * Check the heartbeats of a re-added disk as if it already had the superblock that makes it a leg again
 * (awaits_superblock()). Release 0.2 erased the heartbeats when it wrote a superblock, so missing heartbeats
 * prove no rollback if they are older than the disk's superblock. To make the ages comparable, each
 * superblock has a number, its era (superblock_era()), from which a node derives its first heartbeat count.
 *
 * The era assumed here is that of this node's superblock, or that of the last superblock of format version 1
 * if this node's already has version 2. Heartbeats that began in that era or later must be present, even if
 * other nodes have converted the mirror to version 2 since this node found the disks.
 */
static struct disk_fault judge_as_admitted(const struct context *context, unsigned leg)
{
	struct heartbeats disk = context->heartbeat->legs[leg].disk;

	if (!generation_has_epoch(disk.generation))
		disk.era = superblock_era(&context->superblock) - context_is_converted(context);
	return judge_by_receipts(context, leg, &disk);
}

/*
 * True if the disk must count as rolled back because a rollback cannot be ruled out. Each heartbeat write is
 * followed by a read of the previous heartbeat, to see that the disk was not rolled back just before the
 * write. If the block of that heartbeat is unreadable, the disk is rejected, provided that another leg can
 * replace it.
 */
static bool is_unproven(const struct context *context, unsigned leg)
{
	const struct leg_cycle *cycle = &context->heartbeat->legs[leg];

	return cycle->own.may_be_late &&
	       heartbeats_may_hide(&cycle->disk.nodes[context->node - 1], cycle->own.tried.count + 1) &&
	       disks_is_dispensable(context, leg);
}

static struct disk_fault judge(const struct context *context, unsigned leg)
{
	const struct leg_cycle *cycle = &context->heartbeat->legs[leg];
	enum disk_fault_kind own = cycle->own.known ? judge_own(context, cycle) : DISK_INTACT;

	if (cycle->disk.generation < cycle->generation_seen &&
	    !heartbeats_may_hide_superblock(&cycle->disk, cycle->generation_seen))
		own = DISK_STALE;
	if (own == DISK_INTACT && is_unproven(context, leg))
		own = DISK_STALE;
	if (cycle->disk.fault.kind == DISK_INTACT && own != DISK_INTACT)
		return heartbeats_fault(&cycle->disk, own, context->node);
	return awaits_superblock(context, leg) ? judge_as_admitted(context, leg)
					       : judge_by_receipts(context, leg, &cycle->disk);
}

/*
 * Forget this node's heartbeats on the disk if release 0.2 may have erased them, so that their absence does
 * not count as a rollback. That release erased the heartbeats whenever it wrote a superblock. The disk's
 * superblock must therefore be newer than the missing heartbeats, and must have appeared since this node last
 * checked the disk.
 */
static void forget_erased(const struct context *context, struct leg_cycle *cycle, unsigned leg)
{
	bool renewed = heartbeats_base(&cycle->disk) > cycle->own.base &&
		       heartbeats_were_erased(&cycle->disk, context->node, cycle->own.last.count);

	/*
	 * If the disk shows a fault, keep this node's last heartbeat counts: raise_receipts() derives from
	 * them the evidence that the other legs store against the disk. Such a disk may only seem to have
	 * been erased by release 0.2, because a heartbeat write that lands after a rollback also brings a
	 * newer superblock.
	 */
	if (cycle->disk.fault.kind != DISK_INTACT)
		return;
	if (renewed || (is_out_or_leaving(&context->superblock, leg) && awaits_superblock(context, leg)))
		cycle->own = (struct own_history){0};
}

static void reject_leg(const struct context *context, unsigned leg, enum disk_fault_kind kind)
{
	if (disks_get(context, leg)->handle == 0)
		return;
	disks_reject(context, leg, kind);
	heartbeat_disk_closed(context, leg);
}

/*
 * Raise the heartbeat counts that this node expects of a rejected disk to at least two more than the disk
 * shows. The other legs store these counts, and so keep proving that the disk is stale. One more would not
 * suffice, because an unreadable block on the disk is assumed to hide the next heartbeat.
 */
static void raise_receipts(struct own_history *own, const struct heartbeat *found)
{
	for (unsigned i = 0; i < LEGS - 1; i++)
		if (found->pairs[i].shared != 0 &&
		    own->last.pairs[i].shared < found->pairs[i].shared + BLOCKS_PER_NODE)
			own->last.pairs[i].shared = found->pairs[i].shared + BLOCKS_PER_NODE;
}

static void reject(const struct context *context, unsigned leg, enum disk_fault_kind kind)
{
	if (is_unproven(context, leg))
		log_mirror(context, LOG_ERR,
			   "leg %u (%s): a heartbeat is unreadable, so the disk counts as rolled back",
			   context_number(context, leg), disks_get(context, leg)->path);
	reject_leg(context, leg, kind);
	/*
	 * If another host writes under this node's ID, reject all legs. Otherwise the two hosts could each
	 * continue on a different leg.
	 */
	for (unsigned other = 0; other < LEGS && kind == DISK_CONTENDED; other++)
		if (other != leg)
			reject_leg(context, other, kind);
	/*
	 * Write a heartbeat at once, so that the other legs store the last count that the rejected disk
	 * should have, as evidence against it.
	 */
	if (context->heartbeat->state == WRITER_RUNNING)
		(void)heartbeat_hurry(context);
}

static bool check(const struct context *context, unsigned leg)
{
	struct leg_cycle *cycle = &context->heartbeat->legs[leg];
	const struct heartbeat_history *found = &cycle->disk.nodes[context->node - 1];
	struct disk_fault fault;

	forget_erased(context, cycle, leg);
	fault = judge(context, leg);
	/*
	 * Until the mirror's devices exist, also refuse a disk that some node has recorded as rejected. An
	 * activation can wait long after it has found the disks, and another node may reject the disk
	 * meanwhile.
	 */
	if (fault.kind == DISK_INTACT && !context_devices_exist(context) &&
	    !phase_has(context, TRAIT_DEACTIVATING))
		fault = rejections_judge(context, &cycle->disk, false);
	if (fault.kind != DISK_INTACT && disk_faults_are_equal(&fault, &cycle->suspected)) {
		/*
		 * Record the rejection with this node's own heartbeat count if possible. A device that later
		 * shows a higher count than the recorded one is accepted again, on the assumption that only a
		 * copy of it was rejected. Another node's count could still rise on this very disk, through a
		 * write in flight.
		 */
		rejections_note(context, &cycle->disk, fault.kind,
				cycle->own.acknowledged > 0 ? context->node : fault.node);
		raise_receipts(&cycle->own, &found->newest);
		reject(context, leg, fault.kind);
	}
	cycle->suspected = fault;
	if (fault.kind != DISK_INTACT) {
		heartbeat_verify(context, leg);
		return false;
	}
	/*
	 * If this node does not know its last heartbeat on the disk yet, continue from the newest one that
	 * was read. `known` stays false if an unreadable block may hide a later heartbeat, because that block
	 * could become readable again before this node overwrites it.
	 */
	if (!cycle->own.known)
		cycle->own = (struct own_history){.known = !found->hidden, .last = found->newest};
	cycle->own.may_be_late = false;
	cycle->own.base = heartbeats_base(&cycle->disk);
	cycle->generation_seen = generation_decided(heartbeats_lasting_generation(&cycle->disk));
	cycle->read_passed = cycle->reads_begun;
	if (heartbeat_is_verified(context, leg))
		disks_admit(context, leg);
	return true;
}

/* --- step 3: write --- */

/*
 * Begin the write of this node's block at `offset_bytes`. Returns its buffer, to which the caller adds the
 * heartbeat. `bytes` is the superblock area as it was just read.
 */
static uint8_t *write_begin(const struct context *context, unsigned leg, const uint8_t *bytes,
			    uint64_t offset_bytes)
{
	struct leg_cycle *cycle = &context->heartbeat->legs[leg];
	uint8_t *data = effect_memory(&context->host->effects, BLOCK_BYTES);
	struct extent *extent = effect_memory(&context->host->effects, sizeof(*extent));
	struct effect *effect;

	/* A node writes only its own blocks, and only straight after a read that has passed the check. */
	assert(offset_bytes / HEARTBEAT_NODE_BYTES == context->node - 1);
	assert(cycle->read_passed == cycle->reads_begun && cycle->suspected.kind == DISK_INTACT);
	INVARIANT(cycle->open && context->heartbeat->state != WRITER_NEW);
	INVARIANT(has_record(context, leg) ||
		  (cycle->round_ended < context->heartbeat->round && disks_works(context, leg) &&
		   !context_superblock_is_old(context) &&
		   leg_set_has(superblock_members(&context->superblock) &
				   ~leg_change_failing(&context->superblock.proposal),
			       leg)));
	context->host->heartbeat_writes++;
	cycle->is_preparing = false;
	cycle->round_writing = context->heartbeat->round;
	*extent = (struct extent){.offset_bytes = offset_bytes, .size_bytes = BLOCK_BYTES};
	effect = disk_io_write_heartbeat(context, leg);
	effect->io.extents = extent;
	effect->io.count = 1;
	effect->io.data = data;
	cycle->own.may_be_late = cycle->disk.nodes[context->node - 1].stored > 0;
	if (cycle->own.may_be_late)
		effect->io.after = (struct extent){.offset_bytes = offset_bytes ^ BLOCK_BYTES,
						   .size_bytes = BLOCK_BYTES};
	own_blocks_write_begins(context, leg, bytes, offset_bytes, cycle->own.last.count == 0, data);
	return data;
}

/*
 * True if this node's first heartbeat on a new or re-added disk must wait until the disk has the superblock
 * that makes it a leg. This applies only to the old on-disk format, version 1, in which the first heartbeat
 * count is derived from that superblock.
 */
static bool awaits_first_count(const struct context *context, unsigned leg)
{
	const struct leg_cycle *cycle = &context->heartbeat->legs[leg];

	return !context_is_converted(context) && !has_record(context, leg) && cycle->own.last.count == 0 &&
	       context->superblock.legs[leg].state != LEG_GOOD && cycle->disk.rebuilding &&
	       cycle->disk.generation < context->superblock.generation;
}

static void advance_pair(const struct context *context, unsigned leg, unsigned partner, bool is_first,
			 struct heartbeat_pair *pair)
{
	const struct leg_cycle *cycle = &context->heartbeat->legs[leg];
	const struct own_history *other = &context->heartbeat->legs[partner].own;

	if (pair->shared == 0 && !leg_set_has(context->superblock.listed, partner))
		return;
	if (is_first || (pair->shared == 0 && !superblock_is_plain(&context->superblock)))
		pair->shared = heartbeats_origin(&cycle->disk, context->superblock.heartbeat_era);
	/*
	 * Each pair of legs has a heartbeat counter, `shared`. The partner leg stores the last value that
	 * this disk has acknowledged, so a lower value on this disk exposes a rollback. The counter advances
	 * in three cases:
	 *
	 *   - The partner gets heartbeats too, which is the normal case.
	 *   - This is the node's first heartbeat on the disk, because the starting value would prove nothing.
	 *   - This heartbeat may replace an unreadable one, whose value the partner may have stored.
	 */
	pair->shared += is_first || !cycle->own.known || (other->known && takes_heartbeats(context, partner));
	if (other->acknowledged > 0 && !other->is_lone)
		pair->other = (struct heartbeat_receipt){
		    .disk = other->last.disk,
		    .number = other->last.pairs[heartbeat_pair_index(partner, leg)].shared};
}

/*
 * True if the next heartbeat may repeat the stamp of `last`. Each node keeps a record of the mirror on its
 * local disk (protocol/RECORDS), and the stamp in its heartbeats is the version of that record. A stamp from
 * another machine, or from a record that was lost, must not be repeated: the new heartbeat has this boot's
 * ID, so the stamp would seem to describe this node's present record.
 */
static bool may_repeat_stamp(const struct context *context, const struct heartbeat *last)
{
	return (last->stamp == 0 && last->boot == context->host->config.boot) ||
	       node_record_covers(records_of(context->host, context->node, &context->id), last);
}

static void write_heartbeat(const struct context *context, unsigned leg, const uint8_t *bytes)
{
	struct heartbeat_writer *writer = context->heartbeat;
	struct leg_cycle *cycle = &writer->legs[leg];
	struct heartbeat next = cycle->own.last;
	bool is_first = next.count == 0;
	uint8_t *block;

	if (awaits_first_count(context, leg)) {
		cycle->round_ended = writer->round;
		return;
	}
	if (is_first && !cycle->is_preparing && heartbeat_needs_placeholder(bytes, context->node)) {
		uint64_t offset_bytes = heartbeat_block_offset(context->node, 0);

		/*
		 * Before its first heartbeat, a node writes a placeholder to its other heartbeat block, so
		 * that the block is not blank. Keep the rest of the block as it was read. This drops the
		 * superblock and ballot result that write_begin() has copied in, which must not reach a disk
		 * that was just zeroed.
		 */
		block = memcpy(write_begin(context, leg, bytes, offset_bytes), bytes + offset_bytes,
			       BLOCK_BYTES);
		heartbeat_encode_placeholder(block);
		cycle->is_preparing = true;
		return;
	}
	/*
	 * A node writes its heartbeats to two blocks in turn. If the block with this node's last heartbeat is
	 * unreadable, repair it first by writing that heartbeat again. The next heartbeat would otherwise
	 * overwrite the only readable one, which is in the other block.
	 */
	if (!cycle->is_preparing && heartbeats_may_hide(&cycle->disk.nodes[context->node - 1], next.count)) {
		heartbeat_encode(&next, context->node,
				 write_begin(context, leg, bytes,
					     heartbeat_block_offset(context->node, next.count)));
		cycle->own.tried = next;
		cycle->is_preparing = true;
		return;
	}
	if (is_first)
		next.count = heartbeats_origin(&cycle->disk, context->superblock.heartbeat_era);
	else if (!writer->has_stamp && !may_repeat_stamp(context, &next))
		next.stamp = STAMP_FOREIGN;
	next.disk = cycle->disk.disk;
	next.count++;
	for (unsigned other = 0; other < LEGS; other++)
		if (other != leg)
			advance_pair(context, leg, other, is_first,
				     &next.pairs[heartbeat_pair_index(leg, other)]);
	next.boot = context->host->config.boot;
	next.fencing = fencing_bit(context->host->config.fencing);
	if (writer->has_stamp)
		next.stamp = writer->stamp;
	cycle->own.is_unstamped &= next.stamp == 0;
	next.active = writer->state == WRITER_RUNNING;
	next.pace_s = next.active
			  ? (uint8_t)(MIN(disk_io_pace_ns(context, leg_bit(leg)), DISK_HUNG_NS) / NS_PER_S)
			  : 0;
	block = write_begin(context, leg, bytes, heartbeat_block_offset(context->node, next.count));
	next.superblock = is_first ? heartbeat_name_superblock(bytes, context->node, block) : 0;
	heartbeat_encode(&next, context->node, block);
	cycle->own.tried = next;
}

void heartbeat_read_ended(const struct context *context, const struct disk_request *request,
			  const uint8_t *bytes, size_t size)
{
	unsigned leg = leg_set_first(request->legs);
	struct leg_cycle *cycle = &context->heartbeat->legs[leg];

	if (bytes == NULL) {
		cycle->retry_ns = context->host->now_ns + HEARTBEAT_NS;
		cycle->round_ended = context->heartbeat->round;
		own_blocks_write_ended(context, leg, -EIO);
		return;
	}
	disks_note_read(context, leg, request->begun_ns);
	heartbeats_update(&cycle->disk, bytes, (node_id_t)(size / HEARTBEAT_NODE_BYTES));
	if (!check(context, leg))
		return;
	cycle->reading = (struct heartbeat_reading){cycle->reading.number + 1, request->begun_ns};
	/*
	 * During an activation, write a heartbeat only after a read that began once discovery/admission.c had
	 * allowed this node to join. Another host with this node's ID may have written its only heartbeat
	 * since an earlier read, and the write would erase that evidence.
	 */
	if (context_phase(context) == PHASE_LOADING && !heartbeat_is_verified(context, leg) &&
	    !has_record(context, leg))
		return;
	if (has_record(context, leg) || awaits_round(context, leg, context->heartbeat->round))
		write_heartbeat(context, leg, bytes);
}

void heartbeat_write_ended(const struct context *context, const struct disk_request *request, int error,
			   const uint8_t *other_block)
{
	unsigned leg = leg_set_first(request->legs);
	struct leg_cycle *cycle = &context->heartbeat->legs[leg];

	own_blocks_write_ended(context, leg, error);
	if (other_block != NULL && heartbeat_follows(&cycle->own.tried, context->node, other_block))
		cycle->own.may_be_late = false;
	cycle->is_polled |= cycle->own.may_be_late && error == 0;
	cycle->is_preparing &= error == 0;
	if (cycle->is_preparing)
		return;
	if (error != 0) {
		cycle->round_ended = cycle->round_writing;
		if (!leg_set_has(request->closed, leg))
			disks_fail_write(context, leg, "its metadata could not be written");
		return;
	}
	cycle->own.is_lone = cycle->own.last.count == 0;
	if (!cycle->own.is_lone)
		cycle->round_ended = cycle->round_written = cycle->round_writing;
	cycle->own.known = true;
	cycle->own.last = cycle->own.tried;
	cycle->own.is_unstamped = cycle->own.last.stamp == 0;
	cycle->own.acknowledged += cycle->own.acknowledged < BLOCKS_PER_NODE;
	heartbeat_remember(context, true);
}

/* --- invariants --- */

static void check_cycle(const struct context *context, unsigned leg)
{
	const struct leg_cycle *cycle = &context->heartbeat->legs[leg];
	const struct leg_disk *disk = disks_get(context, leg);

	INVARIANT(cycle->open == (disk->handle != 0));
	if (!cycle->open)
		return;
	INVARIANT(cycle->disk.leg == leg && uuid_equal(&cycle->disk.disk, &disk->id));
	INVARIANT(cycle->read_passed <= cycle->reads_begun &&
		  cycle->round_ended <= context->heartbeat->round);
	INVARIANT(IMPLIES(cycle->own.acknowledged > 0,
			  cycle->own.known && uuid_equal(&cycle->own.last.disk, &disk->id)));
	INVARIANT(IMPLIES(cycle->own.is_unstamped,
			  cycle->own.last.stamp == 0 && cycle->own.tried.stamp == 0));
	INVARIANT(IMPLIES(cycle->suspected.kind != DISK_INTACT, cycle->read_passed < cycle->read_required));
	INVARIANT(IMPLIES(cycle->is_polled || cycle->read_required > cycle->reads_begun ||
			      awaits_round(context, leg, context->heartbeat->round) ||
			      has_record(context, leg),
			  disk_io_silence_ns(context, leg) != 0));
	INVARIANT(IMPLIES(cycle->read_passed < cycle->read_required && disks_works(context, leg),
			  disk_io_silence_ns(context, leg) != 0 || context_awaits(context, cycle->retry_ns)));
}

void heartbeat_check_waits(const struct context *context)
{
	const struct heartbeat_writer *writer = context->heartbeat;

	INVARIANT(IMPLIES(context->incarnation != INCARNATION_NONE,
			  writer->state ==
			      (context_phase(context) == PHASE_FINISHING ? WRITER_STOPPED : WRITER_RUNNING)));
	INVARIANT(IMPLIES(writer->state == WRITER_NEW, writer->round == 0));
	INVARIANT(IMPLIES(writer->state == WRITER_RUNNING,
			  context_awaits(context, writer->round_ns + HEARTBEAT_NS)));
	for (unsigned leg = 0; leg < LEGS; leg++)
		check_cycle(context, leg);
}
