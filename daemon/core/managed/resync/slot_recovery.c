/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/resync/slot_recovery.h"

#include <syslog.h>

#include "common/invariant.h"
#include "daemon/core/managed/metadata/change.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/managed/metadata/superblock.h"
#include "daemon/core/timers.h"

enum recovery_state {
	RECOVERY_IDLE,
	RECOVERY_CHECKING,
	RECOVERY_SIZING,
	RECOVERY_READING,
	RECOVERY_STORING,
	RECOVERY_RECORDING
};

static const struct machine_state STATES[] = {
    [RECOVERY_IDLE] = {"idle", TO(RECOVERY_CHECKING)},
    [RECOVERY_CHECKING] = {"reading the slot header", TO(RECOVERY_IDLE) | TO(RECOVERY_SIZING)},
    [RECOVERY_SIZING] = {"reading the superblocks", TO(RECOVERY_IDLE) | TO(RECOVERY_READING)},
    [RECOVERY_READING] = {"reading the bitmaps", TO(RECOVERY_IDLE) | TO(RECOVERY_STORING)},
    [RECOVERY_STORING] = {"storing the regions", TO(RECOVERY_IDLE) | TO(RECOVERY_RECORDING)},
    [RECOVERY_RECORDING] = {"recording the incarnation", TO(RECOVERY_IDLE)},
};

void slot_recovery_init(struct slot_recovery *recovery, const struct context *context)
{
	recovery->context = context;
	recovery->state.states = STATES;
}

void slot_recovery_fini(struct slot_recovery *recovery)
{
	bitmaps_fini(&recovery->bitmaps);
}

bool slot_recovery_is_idle(const struct slot_recovery *recovery)
{
	return recovery->state.now == RECOVERY_IDLE;
}

bool slot_recovery_is_recording(const struct slot_recovery *recovery)
{
	return recovery->state.now == RECOVERY_RECORDING;
}

static bool move(struct slot_recovery *recovery, enum recovery_state next)
{
	context_move(recovery->context, &recovery->state, "slot recovery", next);
	return true;
}

/* --- choosing a slot --- */

static bool is_abandoned(const struct context *context, node_id_t node)
{
	const struct slot_header *header = peers_header(context->peers, node);

	if (node == context->node || header->state == SLOT_EMPTY || nodes_is_recovered(context, node))
		return false;
	return header->state == SLOT_LEFT || standing_is(context, node, STANDING_DEAD);
}

static unsigned running_nodes_below(const struct context *context)
{
	return node_set_count(nodes_running(context) & nodes_lower(context));
}

static node_id_t choose_node(struct slot_recovery *recovery)
{
	const struct context *context = recovery->context;

	for (node_id_t node = 1; node <= context->superblock.slots; node++) {
		uint64_t *abandoned_ns = &recovery->abandoned_ns[node - 1], due_ns;

		if (!is_abandoned(context, node)) {
			*abandoned_ns = 0;
			continue;
		}
		if (*abandoned_ns == 0)
			*abandoned_ns = context->host->now_ns;
		due_ns = *abandoned_ns + running_nodes_below(context) * TURN_NS;
		/*
		 * If the slot's node has deactivated the mirror, stagger the takeover by node ID, or nodes
		 * that activate together would all resync its regions. A dead node's slot gets no such delay,
		 * because writes may be waiting for its resync lock.
		 */
		if (peers_header(context->peers, node)->state == SLOT_LEFT)
			due_ns += (context->node - 1) * MOMENT_NS;
		if (context_is_due(context, due_ns))
			return node;
	}
	return NODE_NONE;
}

/*
 * True if this node may take over another node's bitmaps now. It may not while a ballot proposes to count a
 * leg as in sync, because the voters have already checked that the leg lacks nothing. Nor may it if it sees
 * only a part of a disk, because it could not resync the rest.
 */
static bool may_recover(const struct context *context)
{
	const struct leg_change *proposal = &context->superblock.proposal;

	return context_is_active(context) && context->host->quorate && !disks_any_is_too_small(context) &&
	       !(proposal->wanted && proposal->state == LEG_GOOD) &&
	       replica_is_complete(&context->host->replica);
}

static bool begin(struct slot_recovery *recovery)
{
	if (!may_recover(recovery->context))
		return false;
	recovery->node = choose_node(recovery);
	if (recovery->node == NODE_NONE)
		return false;
	recovery->ticket = peers_ask(recovery->context->peers);
	return move(recovery, RECOVERY_CHECKING);
}

/* --- recovering it --- */

/*
 * Wait for a new read of the slot headers, because only a header that was read after the node's death is its
 * last one. Give up if the slot no longer needs recovery, for example because another node has recovered it.
 */
static bool check_header(struct slot_recovery *recovery)
{
	const struct context *context = recovery->context;

	if (!peers_answered(context->peers, recovery->ticket))
		return false;
	if (!is_abandoned(context, recovery->node))
		return move(recovery, RECOVERY_IDLE);
	INVARIANT(peers_answered(context->peers, recovery->ticket));
	recovery->incarnation = peers_header(context->peers, recovery->node)->life;
	recovery->ticket = superblock_read(context);
	return move(recovery, RECOVERY_SIZING);
}

/*
 * Before another node's bitmaps are taken over, wait for a new read of the superblocks. That node may have
 * known of a `grow` that this one has missed, and its bits beyond the old size would be lost. Any leg that
 * has not failed may be the only one that records the larger size, so each must answer or be failed.
 */
static bool check_size(struct slot_recovery *recovery)
{
	const struct context *context = recovery->context;
	enum superblock_result result = superblock_read_result(context, recovery->ticket,
							       superblock_members(&context->superblock));

	if (result == SUPERBLOCK_FAILED) {
		recovery->abandoned_ns[recovery->node - 1] = context->host->now_ns + TURN_NS;
		return move(recovery, RECOVERY_IDLE);
	}
	if (result != SUPERBLOCK_KNOWN || superblock_has_grown(context))
		return false;
	INVARIANT(!superblock_has_grown(context));
	bitmaps_begin(&recovery->bitmaps, recovery->node);
	return move(recovery, RECOVERY_READING);
}

/*
 * True if the slot's node died while its kernel was reconnecting the log to the daemon. The kernel may then
 * have written to one leg without a mark (hazard K2).
 */
static bool died_in_reconnect(const struct slot_recovery *recovery)
{
	const struct slot_header *header = peers_header(recovery->context->peers, recovery->node);

	return header->reconnect_open && header->life == recovery->incarnation;
}

void slot_recovery_bitmaps_read(struct slot_recovery *recovery, const uint8_t *bytes, size_t size)
{
	bitmaps_take(&recovery->bitmaps, recovery->context->host, &recovery->context->superblock, bytes,
		     size);
}

static bool read_bitmaps(struct slot_recovery *recovery)
{
	const struct context *context = recovery->context;
	struct bitmaps *bitmaps = &recovery->bitmaps;

	if (!bitmaps_advance(bitmaps, context, FOR_RECOVERY) || !bitmaps_are_trusted(bitmaps, context)) {
		context_wake(context, bitmaps->retry_ns);
		return false;
	}
	/*
	 * Resync all regions if the node died while its kernel was reconnecting to the daemon, and also if
	 * its slot header is unreadable. Damage to the header may extend to the bitmaps, and may hide such a
	 * reconnect.
	 */
	if (died_in_reconnect(recovery) || peers_unreadable(context->peers, recovery->node))
		region_set_add_range(&bitmaps->marks, 0, context_regions(context));
	region_set_union_with(&bitmaps->resync_bits, &bitmaps->marks);
	bitmaps_take_over_resync(bitmaps, context->slot);
	slot_add_resync(context->slot, &bitmaps->marks);
	INVARIANT(!bitmaps->reading && bitmaps->node == recovery->node);
	INVARIANT(region_set_is_subset(&bitmaps->marks, slot_resync_bits(context->slot)) &&
		  !region_set_meets(&bitmaps->marks, slot_rebuild_only(context->slot)));
	INVARIANT(region_set_is_subset(&bitmaps->resync_bits, slot_resync_bits(context->slot)));
	recovery->version = slot_hurry(context->slot);
	return move(recovery, RECOVERY_STORING);
}

/*
 * Log the recovery. A slot that was released cleanly gets a milder message, because no node has failed:
 * `create` or a deactivation has left its regions to resync.
 */
static void log_recovery(const struct slot_recovery *recovery)
{
	const struct context *context = recovery->context;
	unsigned long long regions = region_set_count(&recovery->bitmaps.resync_bits);

	if (peers_header(context->peers, recovery->node)->state != SLOT_LEFT)
		log_mirror(context, LOG_NOTICE, "recovered the slot of node %u; regions to resync: %llu",
			   recovery->node, regions);
	else if (regions > 0)
		log_mirror(context, LOG_INFO, "taking on a pending resync; regions: %llu", regions);
}

/*
 * Check the conditions for recording that a slot's bitmaps were taken over. After that record, all nodes
 * ignore the slot's marks and resync lock.
 */
static void check_record(const struct slot_recovery *recovery)
{
	const struct context *context = recovery->context;
	const struct slot_header *header = peers_header(context->peers, recovery->node);
	const struct leg_change *proposal = &context->superblock.proposal;

	assert(recovery->node != context->node && slot_is_durable(context->slot, recovery->version));
	INVARIANT(header->state == SLOT_LEFT ||
		  (header->state == SLOT_IN_USE && standing_is(context, recovery->node, STANDING_DEAD)));
	INVARIANT(!nodes_is_recovered(context, recovery->node));
	INVARIANT(context_is_active(context) && context->host->quorate &&
		  replica_is_complete(&context->host->replica));
	INVARIANT(!(proposal->wanted && proposal->state == LEG_GOOD) && !disks_any_is_too_small(context));
}

/*
 * Record in this node's slot header that it has taken over another node's bitmaps, once their regions are
 * durable in its own resync bitmap. Give up if the other node has come back meanwhile: it has already read
 * the slot headers, and would not notice that its slot was taken over.
 */
static bool record(struct slot_recovery *recovery)
{
	const struct context *context = recovery->context;

	if (!may_recover(context) || !is_abandoned(context, recovery->node))
		return move(recovery, RECOVERY_IDLE);
	if (!slot_is_durable(context->slot, recovery->version) ||
	    (died_in_reconnect(recovery) && !change_request_rebuild(context)))
		return false;
	check_record(recovery);
	log_recovery(recovery);
	recovery->version = slot_record_recovery(context->slot, recovery->node, recovery->incarnation);
	return move(recovery, RECOVERY_RECORDING);
}

static bool finish(struct slot_recovery *recovery)
{
	if (!slot_is_durable(recovery->context->slot, recovery->version))
		return false;
	/*
	 * Read the slot headers again. Like the other nodes, this one ignores the marks and lock of the slot
	 * that it has taken over only once it has read the record of that takeover from the disks.
	 */
	(void)peers_ask(recovery->context->peers);
	INVARIANT(slot_is_durable(recovery->context->slot, recovery->version) &&
		  peers_are_awaited(recovery->context->peers));
	bitmaps_fini(&recovery->bitmaps);
	return move(recovery, RECOVERY_IDLE);
}

bool slot_recovery_advance(struct slot_recovery *recovery)
{
	/*
	 * Stop taking over another node's bitmaps if the mirror is no longer active here. A deactivation must
	 * be able to finish even if the disks do not answer.
	 */
	if (!context_is_active(recovery->context) && !recovery->bitmaps.reading &&
	    !slot_recovery_is_idle(recovery))
		return move(recovery, RECOVERY_IDLE);
	switch (recovery->state.now) {
	case RECOVERY_IDLE: return begin(recovery);
	case RECOVERY_CHECKING: return check_header(recovery);
	case RECOVERY_SIZING: return check_size(recovery);
	case RECOVERY_READING: return read_bitmaps(recovery);
	case RECOVERY_STORING: return record(recovery);
	default: return finish(recovery);
	}
}

/* --- invariants --- */

void slot_recovery_check_waits(const struct slot_recovery *recovery)
{
	const struct context *context = recovery->context;
	unsigned state = recovery->state.now;

	INVARIANT(recovery->bitmaps.reading ? state == RECOVERY_READING
					    : state == RECOVERY_IDLE || context_is_active(context));
	INVARIANT(IMPLIES(state == RECOVERY_CHECKING, peers_are_awaited(context->peers)));
	INVARIANT(IMPLIES(state == RECOVERY_READING && context->host->now_ns < recovery->bitmaps.retry_ns,
			  context_awaits(context, recovery->bitmaps.retry_ns)));
	INVARIANT(IMPLIES(state == RECOVERY_RECORDING,
			  !slot_is_durable(context->slot, recovery->version) &&
			      slot_header(context->slot)->adopted[recovery->node - 1] ==
				  recovery->incarnation));
}
