/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/resync/range_lock.h"

#include <syslog.h>

#include "common/invariant.h"
#include "daemon/core/managed/metadata/disk_io.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/heartbeat.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/managed/metadata/progress.h"
#include "daemon/core/timers.h"

/* How often this node waits for another node's overlapping lock before it tries another window. */
#define RIVAL_WAITS 5

enum lock_state { LOCK_FREE, LOCK_PERSISTING, LOCK_CHECKING, LOCK_WAITING, LOCK_VERIFYING, LOCK_GRANTED };

static const struct machine_state STATES[] = {
    [LOCK_FREE] = {"free", TO(LOCK_FREE) | TO(LOCK_PERSISTING)},
    [LOCK_PERSISTING] = {"persisting", TO(LOCK_FREE) | TO(LOCK_CHECKING)},
    [LOCK_CHECKING] = {"reading the other slots",
		       TO(LOCK_FREE) | TO(LOCK_CHECKING) | TO(LOCK_WAITING) | TO(LOCK_VERIFYING)},
    [LOCK_WAITING] = {"waiting for another lock", TO(LOCK_FREE) | TO(LOCK_CHECKING)},
    [LOCK_VERIFYING] = {"checking the heartbeats", TO(LOCK_FREE) | TO(LOCK_GRANTED)},
    [LOCK_GRANTED] = {"granted", TO(LOCK_FREE)},
};

void range_lock_init(struct range_lock *lock, const struct context *context, struct schedule *schedule)
{
	*lock = (struct range_lock){.context = context, .schedule = schedule, .state.states = STATES};
}

bool range_lock_is_granted(const struct range_lock *lock)
{
	return lock->state.now == LOCK_GRANTED;
}

bool range_lock_is_free(const struct range_lock *lock)
{
	return lock->state.now == LOCK_FREE;
}

bool range_lock_is_durable(const struct range_lock *lock)
{
	return slot_is_durable(lock->context->slot, lock->version);
}

bool range_lock_is_incoherent(const struct range_lock *lock)
{
	return lock->incoherent;
}

static void store(struct range_lock *lock, struct window window)
{
	lock->version = slot_lock(lock->context->slot, window);
}

void range_lock_acquire(struct range_lock *lock, struct window window, bool reads_all_legs)
{
	INVARIANT(window.count > 0 && window.count <= REGIONS_IN_BLOCK &&
		  window_limit(window) <= context_regions(lock->context));
	lock->window = window;
	lock->reads_all_legs = reads_all_legs;
	/*
	 * An attempt to lock a window waits up to RIVAL_WAITS times for another node's overlapping lock. If
	 * the previous attempt has used up all those waits, the other node is probably stuck, so this attempt
	 * waits only once.
	 */
	lock->rival_waits = lock->rival_waits > RIVAL_WAITS ? RIVAL_WAITS - 1 : 0;
	store(lock, window);
	machine_move(&lock->state, LOCK_PERSISTING);
}

void range_lock_release(struct range_lock *lock)
{
	store(lock, (struct window){0});
	machine_move(&lock->state, LOCK_FREE);
}

static leg_set_t legs_to_read(const struct range_lock *lock)
{
	const struct superblock *superblock = &lock->context->superblock;

	return lock->reads_all_legs ? superblock_in_sync(superblock) : leg_bit(superblock->source);
}

/* --- reading the other slots --- */

/* Returns the other nodes whose slot is in use, according to the slot headers that were read last. */
static node_set_t other_nodes_in_use(const struct context *context)
{
	return peers_in_use(context->peers) & nodes_others(context);
}

/* Returns the location on disk of those blocks of a node's write-intent bitmap that cover the window. */
static struct extent marks_extent(const struct range_lock *lock, node_id_t node)
{
	uint32_t block = lock->window.first / REGIONS_IN_BLOCK;
	uint32_t blocks = (lock->window.first + lock->window.count - 1) / REGIONS_IN_BLOCK - block + 1;

	return (struct extent){.offset_bytes = superblock_marks_offset(&lock->context->superblock, node) +
					       (uint64_t)block * BLOCK_BYTES,
			       .size_bytes = blocks * BLOCK_BYTES};
}

/*
 * Read all slot headers, and after them the other nodes' marks for the window. Also begin the heartbeat check
 * of the legs that the copy will read.
 */
static void read_slots(struct range_lock *lock)
{
	const struct context *context = lock->context;
	struct extent extents[1 + SLOTS_MAX] = {peers_extent(context->superblock.slots)};
	size_t count = 1;

	assert(slot_is_durable(context->slot, lock->version));
	lock->read_leg = disks_read_leg(context);
	lock->nodes_read = other_nodes_in_use(context);
	NODE_FOREACH (node, lock->nodes_read)
		extents[count++] = marks_extent(lock, node);
	disk_io_read(context, FOR_RANGE_LOCK, lock->read_leg, extents, count);
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (leg_set_has(legs_to_read(lock), leg))
			heartbeat_verify(context, leg);
	INVARIANT(!heartbeat_is_verified(context, context->superblock.source));
	machine_move(&lock->state, LOCK_CHECKING);
}

/*
 * Returns a node whose bitmap on disk, as read into `bytes`, has a mark in the window; NODE_NONE if there is
 * none. A node that broadcasts nothing about the mirror is preferred, because it cannot be asked to clear its
 * marks.
 */
static node_id_t writer_on_disk(const struct range_lock *lock, const uint8_t *bytes)
{
	const struct context *context = lock->context;
	uint32_t block = lock->window.first / REGIONS_IN_BLOCK;
	node_id_t found = NODE_NONE;

	NODE_FOREACH (node, lock->nodes_read) {
		struct region_set marks = REGION_SET_EMPTY;
		bool marked;

		for (size_t i = 0; i < marks_extent(lock, node).size_bytes / BLOCK_BYTES;
		     i++, bytes += BLOCK_BYTES)
			slot_bits_decode(bytes, block + i, context_regions(context), &marks);
		marked = node_set_has(peers_in_use(context->peers) & ~standing_void_marks(context), node) &&
			 window_meets(lock->window, &marks);
		region_set_fini(&marks);
		if (marked && (found == NODE_NONE || context_report(context, node) == NULL))
			found = node;
	}
	return found;
}

/* --- conflicts --- */

/*
 * Check whether this node and a writing node see the same storage. If that node has been broadcasting a mark
 * for MEMBERSHIP_NS that its bitmap on the disk does not show here, they do not. The time starts again
 * whenever that node broadcasts a change of its slot, because its write of the mark may just have been slow.
 */
static void check_coherence(struct range_lock *lock, node_id_t on_disk, node_id_t broadcast)
{
	const struct context *context = lock->context;
	bool missing = on_disk == NODE_NONE && broadcast != context->node;
	uint64_t stamp = missing ? context_report(context, broadcast)->record.stamp : 0;
	bool incoherent;

	if (stamp != lock->suspect_stamp)
		lock->suspect_ns = context->host->now_ns;
	incoherent = stamp != 0 && context->host->now_ns >= lock->suspect_ns + MEMBERSHIP_NS;
	if (incoherent && !lock->incoherent)
		log_mirror(context, LOG_ERR,
			   "node %u has written metadata to the disks that this node does not see there. "
			   "Resync has stopped",
			   broadcast);
	lock->incoherent = incoherent;
	lock->suspect_stamp = stamp;
	schedule_renew_yield(lock->schedule);
}

static void give_way_to_writer(struct range_lock *lock, node_id_t on_disk, node_id_t broadcast)
{
	bool overdue = schedule_yield_is_overdue(lock->schedule);

	/*
	 * Ask the writers to clear their marks, unless a node outside the CPG group has marks in the window.
	 * That node cannot be asked, so the others would clear theirs in vain.
	 */
	if (on_disk == NODE_NONE || context_report(lock->context, on_disk) != NULL)
		schedule_request_yield(lock->schedule, lock->window.first);
	else if (windows_overlap(lock->window, schedule_yield_request(lock->schedule)))
		schedule_withdraw_yield(lock->schedule);
	if (overdue)
		check_coherence(lock, on_disk, broadcast);
	schedule_window_was_busy(lock->schedule, lock->window);
	range_lock_release(lock);
}

/*
 * Handle another node's overlapping lock. Of the two nodes, the one with the higher ID tries another window
 * at once, and the other does so after a few attempts.
 */
static void give_way_to_rival(struct range_lock *lock, node_id_t rival)
{
	if (lock->context->node > rival || ++lock->rival_waits > RIVAL_WAITS ||
	    schedule_is_blocked(lock->schedule)) {
		schedule_window_was_busy(lock->schedule, lock->window);
		/*
		 * On a very slow disk, wait longer before locking another window. After the usual pause, the
		 * node with the overlapping lock would not yet have seen that this node has released its own.
		 */
		if (lock->context->node > rival && progress_pace_ns(lock->context) != 0)
			schedule_delay(lock->schedule, RETRY_REGION_NS + 2 * progress_pace_ns(lock->context));
		range_lock_release(lock);
		return;
	}
	schedule_delay(lock->schedule, POLL_DISK_NS);
	machine_move(&lock->state, LOCK_WAITING);
}

void range_lock_slots_read(struct range_lock *lock, bool allowed, const uint8_t *bytes, size_t size)
{
	const struct context *context = lock->context;
	size_t headers = peers_extent(context->superblock.slots).size_bytes;
	node_id_t on_disk, broadcast, rival;

	INVARIANT(lock->state.now == LOCK_CHECKING);
	if (bytes == NULL || size < headers || !allowed) {
		schedule_delay(lock->schedule, RETRY_SOON_NS);
		range_lock_release(lock);
		return;
	}
	peers_update(context->peers, context->host, lock->read_leg, bytes, headers);
	if ((other_nodes_in_use(context) & ~lock->nodes_read) != 0) {
		read_slots(lock); /* a node has joined, and its bitmap was not read */
		return;
	}
	on_disk = writer_on_disk(lock, bytes + headers);
	broadcast = nodes_marking(context, lock->window);
	rival = nodes_locking(context, lock->window);
	if (on_disk != NODE_NONE || broadcast != NODE_NONE) {
		give_way_to_writer(lock, on_disk, broadcast);
	} else if (rival != NODE_NONE) {
		give_way_to_rival(lock, rival);
	} else if (standing_self_is_declared_dead(context)) {
		range_lock_release(lock);
	} else {
		INVARIANT(allowed && on_disk == NODE_NONE && broadcast == NODE_NONE && rival == NODE_NONE);
		INVARIANT((peers_in_use(context->peers) & ~lock->nodes_read & ~node_bit(context->node)) == 0);
		lock->incoherent = false;
		schedule_window_was_free(lock->schedule);
		machine_move(&lock->state, LOCK_VERIFYING);
	}
}

bool range_lock_advance(struct range_lock *lock, bool allowed)
{
	if (!allowed && (lock->state.now == LOCK_PERSISTING || lock->state.now == LOCK_WAITING ||
			 lock->state.now == LOCK_VERIFYING)) {
		range_lock_release(lock);
		return true;
	}
	switch (lock->state.now) {
	case LOCK_PERSISTING:
		if (!range_lock_is_durable(lock))
			return false;
		read_slots(lock);
		return true;
	case LOCK_WAITING:
		if (!context_is_due(lock->context, schedule_retry_ns(lock->schedule)))
			return false;
		read_slots(lock);
		return true;
	case LOCK_VERIFYING:
		for (unsigned leg = 0; leg < LEGS; leg++)
			if (leg_set_has(legs_to_read(lock), leg) &&
			    !heartbeat_is_verified(lock->context, leg))
				return false;
		INVARIANT(allowed && heartbeat_is_verified(lock->context, lock->context->superblock.source));
		machine_move(&lock->state, LOCK_GRANTED);
		return true;
	default: return false;
	}
}

/* --- invariants --- */

void range_lock_check_invariants(const struct range_lock *lock)
{
	const struct context *context = lock->context;
	struct window stored = slot_header(context->slot)->lock;

	if (lock->state.now == LOCK_FREE) {
		INVARIANT(stored.count == 0);
		return;
	}
	INVARIANT(stored.first == lock->window.first && stored.count == lock->window.count);
	INVARIANT(!window_meets(stored, slot_marks(context->slot)));
	INVARIANT(lock->state.now == LOCK_PERSISTING || slot_is_durable(context->slot, lock->version));
	INVARIANT(lock->state.now == LOCK_CHECKING || !disk_io_is_pending(context, FOR_RANGE_LOCK, ALL_LEGS));
}

/*
 * Writes wait while regions are locked for a resync. So assert that this node does not keep a lock, or its
 * request for one, when no copy can follow.
 */
void range_lock_check_waits(const struct range_lock *lock)
{
	const struct context *context = lock->context;
	unsigned state = lock->state.now;

	INVARIANT(IMPLIES(state == LOCK_PERSISTING || state == LOCK_WAITING || state == LOCK_VERIFYING,
			  context_is_active(context) && !context->superblock.proposal.wanted));
	INVARIANT(IMPLIES(state == LOCK_PERSISTING, !slot_is_durable(context->slot, lock->version)));
	INVARIANT(IMPLIES(state == LOCK_WAITING,
			  lock->rival_waits <= RIVAL_WAITS &&
			      context_awaits(context, schedule_retry_ns(lock->schedule))));
}
