/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The parts of a mirror. Only the files directly in this folder include this header.
 *
 * The state of each module is embedded here and begins as zeroes. mirror.c connects the modules. After that,
 * only a module's own file uses its fields; tests/lint/layers checks that.
 */
#ifndef DAEMON_CORE_MANAGED_MIRROR_PRIVATE_H
#define DAEMON_CORE_MANAGED_MIRROR_PRIVATE_H

#include "daemon/core/managed/discovery/admission.h"
#include "daemon/core/managed/discovery/degraded.h"
#include "daemon/core/managed/discovery/recording.h"
#include "daemon/core/managed/discovery/safe_start.h"
#include "daemon/core/managed/discovery/screening.h"
#include "daemon/core/managed/discovery/search.h"
#include "daemon/core/managed/discovery/unreadable.h"
#include "daemon/core/managed/faults/blocker.h"
#include "daemon/core/managed/faults/error_reload.h"
#include "daemon/core/managed/faults/failed_disk.h"
#include "daemon/core/managed/faults/failure.h"
#include "daemon/core/managed/faults/hang.h"
#include "daemon/core/managed/faults/lost_writes.h"
#include "daemon/core/managed/legs/follow.h"
#include "daemon/core/managed/legs/leader.h"
#include "daemon/core/managed/legs/local_reads.h"
#include "daemon/core/managed/legs/participant.h"
#include "daemon/core/managed/legs/reservation.h"
#include "daemon/core/managed/legs/sites.h"
#include "daemon/core/managed/legs/source_change.h"
#include "daemon/core/managed/legs/survivor.h"
#include "daemon/core/managed/legs/visibility.h"
#include "daemon/core/managed/metadata/bitmaps.h"
#include "daemon/core/managed/metadata/change.h"
#include "daemon/core/managed/metadata/cleared.h"
#include "daemon/core/managed/metadata/departure.h"
#include "daemon/core/managed/metadata/disk_io.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/heartbeat.h"
#include "daemon/core/managed/metadata/liveness.h"
#include "daemon/core/managed/metadata/own_blocks.h"
#include "daemon/core/managed/metadata/voted_legs.h"
#include "daemon/core/managed/metadata/progress.h"
#include "daemon/core/managed/metadata/standing.h"
#include "daemon/core/managed/metadata/superblock.h"
#include "daemon/core/managed/mirror/mirror.h"
#include "daemon/core/managed/mirror/requests.h"
#include "daemon/core/managed/mirror/role.h"
#include "daemon/core/managed/upkeep/upkeep.h"

/* Shared by lifecycle.c and the files that handle the phases. */
struct lifecycle {
	uint64_t command; /* the token of the waiting `activate` or `deactivate`; 0: none */
	struct condition wait;
	uint64_t wait_ns; /* when the condition in `wait` began */
	/* Why the activation was refused, while it waits to try again (WAIT_REFUSED). */
	char refusal[STATUS_TEXT_BYTES];
	/* The text for the answer to `activate` that says what a start without a disk has given up. */
	char loss[STATUS_TEXT_BYTES];

	/*
	 * The waiting command is a plain `activate` that has superseded `activate --degraded`. If the start
	 * without a disk is then given up, this command normally keeps waiting instead of failing.
	 */
	bool is_plain;
	/* `command` is `deactivate --force`, which does not wait for the last leg in sync to return. */
	bool is_forced;
	enum phase abandoned; /* the phase that PHASE_ABANDONING has interrupted */
	/* The legs that were flushed after the removal of the devices, or are being flushed now. */
	leg_set_t flushed;
	/* The previous daemon has exited in order, and its marks need no resync; see core_hand_over(). */
	bool handed_over;
	/* Whether the disks must be checked again because the activation has waited; see refresh_disks(). */
	enum { DISKS_FRESH, DISKS_UNWATCHED, DISKS_RECHECKING } freshness;
	uint64_t partly_reserved_ns; /* since when searches find a SCSI reservation on only some legs */
	struct bitmaps own_bitmaps;
	uint64_t headers_ticket, superblock_ticket;
	/*
	 * The version of this node's slot that marks it as in use or as released. The activation or
	 * deactivation waits until that version is durable.
	 */
	uint64_t slot_version;
	/* The generation of the superblock under which the whole slot was last written. */
	uint64_t slot_generation;
	/*
	 * The nodes that have led a ballot of `activate --degraded`, as of the last time that this activation
	 * read the superblocks again to see whether such a ballot has written a new epoch.
	 */
	node_set_t rereads;
	uint64_t retry_ns, poll_ns, give_up_ns;
	/* The token of a `deactivate` that waits until this node has halted its I/O; 0: none. */
	uint64_t deferred_token;
	struct control_request deferred;
	/*
	 * Since when this node's I/O has been halted or hung while another node can serve the mirror; 0 if
	 * that is not the case.
	 */
	uint64_t stranded_ns;
	/*
	 * The number of nodes that used the mirror when serve.c last counted them; 0 if one of them was
	 * unreachable, or had not broadcast its whole state.
	 */
	unsigned members;
};

/* The state of halt.c, which decides when this node halts its I/O so that the others can continue. */
struct halt {
	/*
	 * Since when other nodes may have been waiting for this node, such as for its vote; 0: they are not.
	 */
	uint64_t awaited_ns;
	/*
	 * The time at which the timeout for halting this node's I/O, which runs from `awaited_ns`, was last
	 * found to be paused; 0 while it is not paused.
	 */
	uint64_t excused_ns;
	/* Since when this node has known that it cannot do its part in a leg change; 0: it can. */
	uint64_t isolated_ns;
	bool is_overdue;
	/*
	 * Identifies the check, made before a halt, that this node knows the current CPG membership
	 * (nodes_check_view()); 0: no check has begun.
	 */
	uint64_t view_ticket;
};

/* The state that this node broadcasts for the mirror, as own_standing.c has last computed it. */
struct own_standing {
	/* Never STANDING_ABSENT (unreachable) or STANDING_DEAD, which describe only other nodes. */
	enum standing standing;
	bool would_lead;
};

struct mirror {
	LIST_ENTRY(mirror) entry;
	const struct mirror_list *list;
	uint64_t wake_ns;
	struct context context;

	/*
	 * The modules of metadata/ and discovery/. They get only a const context, and change their own state
	 * through the context's pointers to these fields.
	 */
	struct slot slot;
	struct peers peers;
	struct standings standings;
	struct cleared cleared;
	struct disks disks;
	struct disk_io disk_io;
	struct change change;
	struct progress progress;
	struct latency latency;
	struct voted_legs voted_legs;
	struct service_note service;
	struct own_blocks own_blocks[LEGS];
	struct heartbeat_writer heartbeat;
	struct liveness liveness;
	struct sightings sightings;
	struct admission admission;
	struct screening screening;
	struct departure departures[SLOTS_MAX];
	struct degraded degraded;
	struct unreadable unreadable;
	struct superblock_reader reader;
	struct search search;
	struct recording recording;

	struct active active;
	struct yield yield;
	struct extents extents;
	struct pattern pattern;
	struct linger linger;
	struct writes writes;

	struct tables tables;
	struct reconnect reconnect;
	struct shortcut shortcut;
	struct devices devices;
	struct io_health io_health;

	struct copier copier;
	struct slot_recovery recovery;

	struct failure failure;
	struct error_reload error_reload;
	struct follow follow;
	struct participant participant;
	struct rebuild_work rebuild_work;
	struct rebuild_check rebuild_check;
	struct local_reads local_reads;
	struct grow grow;
	struct ballot ballot;
	struct leader leader;
	struct survivor survivor;
	struct sites sites;
	struct source_change source_change;
	struct blocker blocker;
	struct hang hang;
	struct visibility visibility;
	struct reservation reservation;
	struct role_change role;
	struct failed_disk failed_disk;
	struct lost_writes lost_writes;

	struct upkeep_parts upkeep;

	struct safe_start safe_start;
	struct requests requests;
	struct lifecycle lifecycle;
	struct halt halt;
	struct own_standing own_standing;
};

#endif
