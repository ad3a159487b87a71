/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The core for managed mirrors: their protocol logic, which does no I/O itself. core_step() takes one event,
 * such as a log request, and returns a list of effects, which are actions such as a disk write or a reply.
 * The caller (daemon/loop.c, or the simulator) carries the effects out in the order of that list.
 */
#ifndef DAEMON_CORE_MANAGED_CORE_H
#define DAEMON_CORE_MANAGED_CORE_H

#include "daemon/core/core.h"

/*
 * The daemon's configuration for managed mirrors, as passed to core_new(). A limit of 0 selects the default.
 */
struct core_config {
	node_id_t node;	  /* this node's ID; never NODE_NONE */
	uint64_t machine; /* the machine ID, which differs between machines and survives a reboot */
	uint64_t boot;	  /* the boot ID, which differs for each boot of the machine; never 0 */
	/* The seed for random IDs, such as that of an activation. It differs for each start of a daemon. */
	uint64_t seed;
	bool alone; /* --cluster=none: no other machine may use a mirror that this one uses */
	enum fencing fencing;
	/* Disables the write shortcut, by which writes to busy regions bypass the daemon. */
	bool no_shortcut;

	/*
	 * For each node ID, the machine ID and boot ID of the node that last had it. The previous daemon has
	 * stored them (EFFECT_REMEMBER_OWNER). The index is the node ID - 1.
	 */
	struct id_owner owners[SLOTS_MAX];

	/*
	 * Limits how many marks of a mirror stay set after their writes have ended. intent/linger.c keeps
	 * such marks in a newer and an older set, each of which may have this many. The default is the number
	 * of regions that can be resynced in 15 s.
	 */
	uint32_t linger_regions;
	/* The number of consecutive regions that a node marks at once if it often needs new marks. */
	uint32_t extent_regions;
	/* The number of new marks per second from which a node marks `extent_regions` regions at once. */
	uint32_t widening_misses;
	/*
	 * Writes to busy regions can bypass the daemon. Those regions may form at most this many contiguous
	 * ranges. The value must not exceed ROUTE_RUNS_MAX.
	 */
	uint32_t route_runs;
	/*
	 * The basic size of the range of regions (the window) that a resync locks and copies as a unit. A
	 * small mirror uses a smaller size.
	 */
	uint64_t window_bytes;
	/*
	 * A resync asks the writing nodes to clear their marks in the range that it will copy next. That
	 * range moves continuously ahead of the copy only if some node's marked regions add up to at least
	 * this many times `window_bytes`. Otherwise the resync asks for one range at a time, with pauses
	 * between (resync/schedule.c).
	 */
	uint32_t sliding_windows;
	uint32_t frame_bytes;  /* the size at which a message to the CPG group counts as full */
	uint32_t round_blocks; /* the most blocks of its slot that a node writes in one batch */
	/* The time after which the queued I/O of a hanging disk is made to fail; UINT64_MAX: never. */
	uint64_t hang_timeout_ns;
	/* The time after which a node that blocks the others is expelled and fenced; UINT64_MAX: never. */
	uint64_t fence_timeout_ns;
	/* The time that must pass without a problem before a node reads from other legs than the source. */
	uint64_t calm_ns;
	uint32_t lag_rounds;  /* the number of heartbeats over which the legs' latencies are compared */
	uint32_t waiting_max; /* the most log requests that may wait for a reply, for each mirror */

	/*
	 * The options for a fence program. Only the code in daemon/port acts on them; here they serve the
	 * status.
	 */
	const char *fence_program; /* borrowed; may be NULL */
	uint64_t fence_delay_ns;
};

/*
 * The actions (effects), such as disk writes and replies, that core_step() asks its caller to carry out, in
 * order. Their memory belongs to the core, and is valid until the next call of core_step().
 */
struct effects {
	const struct effect *items;
	size_t count;
};

struct core;

/* Returns NULL when memory is short. The caller owns the core and frees it with core_free(). */
struct core *core_new(const struct core_config *config);
void core_free(struct core *core);

/*
 * Call these functions before the first event, to restore what earlier daemons have stored on this node.
 * core_recall_modes() restores how another node is fenced, such as by DLM or by a fence program.
 * core_recall_record() restores this node's record of a mirror's last epoch and disks. It returns false if
 * the record is damaged, or belongs to another node or machine.
 */
void core_recall_modes(struct core *core, node_id_t node, fencing_set_t modes);
bool core_recall_record(struct core *core, const uint8_t sector[SECTOR_BYTES],
			const struct last_names *names);

/*
 * Handles one event, and returns the actions (effects) that the caller must carry out. It never fails or
 * blocks. The memory that `event` points to is borrowed for the call.
 */
void core_step(struct core *core, const struct event *event, struct effects *ret_effects);

/* True if the log with this UUID belongs to a managed mirror. */
bool core_serves(struct core *core, const char *uuid);

/* True if `path` no longer leads to the disk that had this device number and WWID. */
typedef bool disk_is_gone_fn(const char *path, uint32_t major, uint32_t minor, const char *wwid);

/*
 * Forgets the device path of each disk that the daemon has closed and that has since disappeared, because
 * another disk may get that path. This affects only messages and the status.
 */
void core_forget_stale_paths(struct core *core, disk_is_gone_fn *is_gone);

/* Updates those properties in `traits` that can be read without I/O to the device. */
typedef void traits_refresh_fn(uint32_t major, uint32_t minor, struct disk_traits *traits);

/*
 * Updates what is known about the spare disks that the last search for disks has found, such as whether they
 * still exist. This affects only the status, and the time of the next search.
 */
void core_refresh_spares(struct core *core, disk_is_gone_fn *is_gone, traits_refresh_fn *refresh);

typedef void hand_over_fn(void *context, const struct uuid *mirror, struct handover_note note);

/*
 * Call this after the last event, when the daemon exits. It calls `each` with a note for the next daemon,
 * which spares that daemon the resync of a mirror's marked regions (hazard C2). The note is valid only for
 * the very next daemon, and must not reach a later one.
 *
 * An active mirror gets a note only if no write error can be hidden: every known difference between its legs
 * is recorded on the disks, its device-mapper tables are current, all its disks work, and no flush is in
 * flight.
 */
void core_hand_over(const struct core *core, hand_over_fn *each, void *context);

/*
 * True while the daemon should delay its exit. There are two reasons for that:
 *   - A healthy mirror has a flush, a metadata write or a table change in progress. After an exit now, the
 *     next daemon would have to resync the mirror's marked regions (see core_hand_over()).
 *   - A mirror still reads from other legs than the source, which is unsafe without a daemon.
 */
bool core_hand_over_is_pending(const struct core *core);

/*
 * EVENT_DISTRUST reports that log requests may have failed in the kernel, so that the legs may differ. This
 * function returns true once all mirrors have recorded the last such event on their disks. If the daemon
 * exits before then, the next daemon must get the event too.
 */
bool core_distrust_is_stored(const struct core *core);

/* Returns the time by which the caller must post EVENT_TIMER; UINT64_MAX: never. */
uint64_t core_deadline_ns(const struct core *core);

#endif
