/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The state that all modules of one mirror share.
 *
 * Modules receive a const pointer. Only the file that a field's comment names as its owner may change that
 * field; tests/lint/layers checks this. The modules of this folder and of discovery/ take the context as
 * their handle, and reach their private state through it.
 */
#ifndef DAEMON_CORE_MANAGED_METADATA_CONTEXT_H
#define DAEMON_CORE_MANAGED_METADATA_CONTEXT_H

#include "daemon/core/machine.h"
#include "daemon/core/managed/metadata/peers.h"
#include "daemon/core/managed/metadata/phase.h"
#include "daemon/core/managed/metadata/slot.h"

/* The mirror's device-mapper devices on this node. */
enum devices_state {
	DEVICES_NONE,	 /* not created yet */
	DEVICES_PARTIAL, /* creating the devices has failed, and may have left some */
	/*
	 * The tables are unknown, because a previous daemon has loaded them or a change of them has failed.
	 */
	DEVICES_UNVERIFIED,
	DEVICES_LIVE,
	DEVICES_SUSPENDED,
	/*
	 * The device-mapper devices of all legs are suspended. Their tables are unknown, and they may hold
	 * queued I/O.
	 */
	DEVICES_FROZEN,
	DEVICES_REMOVED,
};

struct context {
	/* Set once. Owner: mirror.c. */
	struct host *host;
	node_id_t node; /* this node */
	/*
	 * The mirror's number in this daemon, by which a completed I/O is matched to its mirror. It is never
	 * reused.
	 */
	uint32_t number;
	bool inherited; /* this daemon has taken the mirror over from a previous daemon */
	/*
	 * The legs that the kernel was using as legs in sync when this daemon took over from the previous one
	 * (struct standing_mirror).
	 */
	leg_set_t legs_ran;
	/*
	 * The mirror was suspended when this daemon took it over, and the previous daemon may have begun to
	 * halt it, that is, to end all writes until the mirror is activated anew.
	 */
	bool was_suspended;
	/*
	 * The mirror was suspended when this daemon took it over, but only to reload a table or to make
	 * another leg the source.
	 */
	bool was_paused;
	/*
	 * Points to the time at which the timer runs the mirror's state machines again; see context_wake().
	 */
	uint64_t *wake_ns;

	/* Owner: search.c. */
	char name[MIRROR_NAME_BYTES];
	struct uuid id;
	char id_text[UUID_TEXT_BYTES];	      /* the UUID in the kernel's table */
	const struct mirror_reports *reports; /* what all nodes have broadcast about this mirror */

	/* The superblock that this node uses. Owners: search.c, then legs/follow.c. */
	struct superblock superblock;
	/* The path of a disk whose superblock needs a newer release, or empty. Owner: superblock.c. */
	char newer_disk[128];

	/*
	 * An activation without one of the disks disregards the epochs up to this superblock generation
	 * (sequence number), because only the missing disk may have them. Owner: degraded.c.
	 */
	uint64_t discarded;

	/* Owner: lifecycle.c. */
	enum phase phase;
	enum incarnation incarnation;

	/* Only a node in the writer role has the device /dev/mapper/NAME. Owner: mirror/role.c. */
	enum role role;
	/*
	 * Another node has declared this node dead, and may have been the mirror's only writer meanwhile. So
	 * this node must not resume as the writer.
	 */
	bool role_is_lost;

	/* Owner: dm/devices.c. */
	struct machine devices;

	/* The modules of metadata/ and discovery/. Owner: mirror.c. */
	struct slot *slot;   /* this node's slot */
	struct peers *peers; /* the slot headers of all nodes */
	struct standings *standings;
	struct cleared *cleared;
	struct disks *disks;
	struct disk_io *disk_io;
	struct change *change;
	struct progress *progress;
	struct latency *latency;
	struct voted_legs *voted_legs;
	struct service_note *service;
	struct own_blocks *own_blocks; /* an array, indexed by leg */
	struct heartbeat_writer *heartbeat;
	struct liveness *liveness;
	struct sightings *sightings;
	struct admission *admission;
	struct screening *screening;
	struct departure *departures; /* an array, indexed by node ID - 1 */
	struct degraded *degraded;
	struct unreadable *unreadable;
	struct superblock_reader *reader;
	struct search *search;
	struct recording *recording;
};

/* Set the mirror's UUID, and point `reports` to what the nodes have broadcast about that UUID. */
void context_identify(struct context *context, const struct uuid *id);

/* Arm the timer to run the mirror's state machines again at `at_ns`, if that time is in the future. */
static inline void context_wake(const struct context *context, uint64_t at_ns)
{
	if (at_ns > context->host->now_ns && at_ns < *context->wake_ns)
		*context->wake_ns = at_ns;
}

/* True once `at_ns` has come. Until then, each call arms the timer for that time. */
static inline bool context_is_due(const struct context *context, uint64_t at_ns)
{
	context_wake(context, at_ns);
	return context->host->now_ns >= at_ns;
}

/* Keep in `*since_ns` the time at which a condition began to hold, or 0 while it does not hold. */
static inline void context_track_since(const struct context *context, uint64_t *since_ns, bool holds)
{
	if (!holds)
		*since_ns = 0;
	else if (*since_ns == 0)
		*since_ns = context->host->now_ns;
}

/* Track a condition as context_track_since() does. Returns true once it has held for `timeout_ns`. */
static inline bool context_has_lasted(const struct context *context, uint64_t *since_ns, bool holds,
				      uint64_t timeout_ns)
{
	context_track_since(context, since_ns, holds);
	return holds && context_is_due(context, *since_ns + timeout_ns);
}

/* True if `at_ns` is in the future, and the timer is armed for that time or an earlier one. */
static inline bool context_awaits(const struct context *context, uint64_t at_ns)
{
	return context->host->now_ns < at_ns && *context->wake_ns <= at_ns;
}

/* Log with the mirror's name in front. */
void log_mirror(const struct context *context, int priority, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/*
 * Move a state machine to `next`, and log the transition for debugging. Does nothing if the machine is
 * already in that state.
 */
void context_move(const struct context *context, struct machine *machine, const char *title, unsigned next);

/* A node's broadcast state for this mirror; NULL if it does not use the mirror. */
static inline const struct report *context_report(const struct context *context, node_id_t node)
{
	return context->reports->nodes[node - 1];
}

static inline enum phase context_phase(const struct context *context)
{
	return context->phase;
}

static inline bool phase_has(const struct context *context, enum phase_trait trait)
{
	return (PHASES[context->phase].traits & trait) != 0;
}

/*
 * True if no leg can change without this node's vote: the node has activated the mirror, and has neither
 * ended this activation's writes (halted) nor released its slot.
 */
static inline bool context_participates(const struct context *context)
{
	return context->incarnation == INCARNATION_VOTING;
}

/* False until a search for the disks has chosen a superblock. */
static inline bool context_has_superblock(const struct context *context)
{
	return context->superblock.generation != 0;
}

/*
 * True if the superblock has the on-disk format version 2, which has epochs and ballots, either since the
 * mirror's creation or since the first ballot converted it (legs/conversion.h).
 */
static inline bool context_is_converted(const struct context *context)
{
	return generation_has_epoch(context->superblock.generation);
}

/*
 * True if the mirror's UUID is known, which needs the first search for its disks to have ended. Until then,
 * `name` is the argument of the command, which may be a UUID.
 */
static inline bool context_is_identified(const struct context *context)
{
	return !uuid_is_zero(&context->id);
}

/*
 * True if the mirror is fully activated on this node, and has not begun to stop its writes or to deactivate.
 */
static inline bool context_is_active(const struct context *context)
{
	return context_phase(context) == PHASE_ACTIVE;
}

/*
 * True if other nodes must take this node into account, because its slot is in use, or because it has stopped
 * writing and waits to activate the mirror again.
 */
static inline bool context_is_in_use(const struct context *context)
{
	return phase_has(context, TRAIT_IN_USE);
}

static inline bool context_devices_exist(const struct context *context)
{
	return context->devices.now != DEVICES_NONE && context->devices.now != DEVICES_REMOVED;
}

/*
 * True if the mirror is suspended, or the device-mapper devices of all its legs are, so that no I/O reaches
 * the disks until the tables are replaced.
 */
bool context_devices_are_halted(const struct context *context);

/* True if this daemon has set up or removed the mirror's devices, and so knows their tables. */
bool context_devices_are_known(const struct context *context);

static inline bool context_needs_upgrade(const struct context *context)
{
	return context->newer_disk[0] != '\0';
}

/*
 * The latest epoch that any node has reported, as the generation (sequence number) of that epoch's first
 * superblock. An activation that lacks a disk may disregard the epochs that only the missing disk can have
 * (see `discarded`). If the latest epoch is one of those, the result is the latest among this node and the
 * nodes that still run the mirror.
 */
uint64_t context_newest_epoch(const struct context *context);

/*
 * True if this node's superblock is outdated: another member uses a later epoch, or a disk has a superblock
 * that needs a newer release. A later epoch whose reporter has left the group counts only while legs can
 * change without this node's vote (see context_participates()).
 */
bool context_superblock_is_old(const struct context *context);

/*
 * True if the superblock with the sequence number `generation` belongs to this node's epoch. The on-disk
 * format version 1 has no epochs, so there the number must equal that of this node's superblock.
 */
static inline bool context_shares_epoch(const struct context *context, uint64_t generation)
{
	return generation_decided(generation) == generation_decided(context->superblock.generation);
}

/* True if every leg of the mirror is in sync. */
bool context_legs_are_in_sync(const struct context *context);

/* True if at least two legs are in sync. */
static inline bool context_is_redundant(const struct context *context)
{
	return leg_set_count(superblock_in_sync(&context->superblock)) > 1;
}

/*
 * True if a leg has failed, and at least two other legs remain in use. Those legs are still resynced with
 * each other, but the resync bits then stay on the disks, because the failed leg needs them if it returns
 * (slot.h).
 */
static inline bool context_retains_bits(const struct context *context)
{
	return superblock_failed(&context->superblock) != 0 &&
	       leg_set_count(superblock_members(&context->superblock)) > 1;
}

/* The number by which messages and the status name the leg with this index. */
static inline unsigned context_number(const struct context *context, unsigned leg)
{
	return superblock_number_of(&context->superblock, leg);
}

uint64_t context_regions(const struct context *context);

/* The basic number of consecutive regions that are resynced together, as one window. */
uint32_t context_window_regions(const struct context *context);

/* --- windows --- */

/* The first region after the window, which is a run of regions that are resynced together. */
static inline uint64_t window_limit(struct window window)
{
	return (uint64_t)window.first + window.count;
}

/* The bytes that the consecutive regions of a resync window occupy on each disk. */
struct byte_range window_on_disk(const struct context *context, struct window window);

/* The consecutive regions of a resync window, as a set. The caller frees it with region_set_fini(). */
struct region_set window_regions(struct window window);

/* True if `set` contains any of the window's consecutive regions. */
bool window_meets(struct window window, const struct region_set *set);

#endif
