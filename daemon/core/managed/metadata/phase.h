/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The life cycle of a mirror on this node: its phases, what each phase permits, and the state of the present
 * activation (incarnation).
 */
#ifndef DAEMON_CORE_MANAGED_METADATA_PHASE_H
#define DAEMON_CORE_MANAGED_METADATA_PHASE_H

#include <stdint.h>

enum phase {
	PHASE_FINDING,	/* searching for the disks */
	PHASE_LOADING,	/* reading this node's slot */
	PHASE_SETTLING, /* waiting until this node may write its slot header and use the mirror */
	/*
	 * Waiting until this node may activate the mirror again. Meanwhile it tells the other nodes that its
	 * previous activation will write no more.
	 */
	PHASE_STOPPED,
	PHASE_ENTERING, /* writing this node's slot header, with a new activation ID (incarnation) */
	/* Reading the other slot headers and the superblocks, after this node's header was written. */
	PHASE_SURVEYING,
	PHASE_ACTIVE,
	PHASE_HOLDING, /* suspending the mirror, in order to activate it anew */
	/*
	 * Removing the devices of a previous daemon without releasing this node's slot, which is unreadable.
	 */
	PHASE_ABANDONING,
	PHASE_REMOVING,	 /* removing the devices */
	PHASE_DROPPING,	 /* clearing the write-intent bits */
	PHASE_LEAVING,	 /* writing the slot header that releases the slot */
	PHASE_FINISHING, /* writing the two heartbeats that record the deactivation */
	PHASE_ENDED,
};

/* The state of this node's incarnation, which is one activation of the mirror. */
enum incarnation {
	INCARNATION_NONE,
	/* This daemon continues the activation of the previous daemon, whose devices may be writing. */
	INCARNATION_CONTINUED,
	INCARNATION_NEW,    /* this activation has written no data yet, and so can end at any time */
	INCARNATION_VOTING, /* fully activated: no leg can change without this node's vote */
	/*
	 * This node is ending the writes of this activation, or has done so. Unlike with
	 * INCARNATION_RELEASED, it does not wait for a slot write that marks its slot as unused.
	 */
	INCARNATION_ENDED,
	INCARNATION_RELEASED,
};

enum phase_trait {
	TRAIT_ACTIVATING = 1 << 0,
	TRAIT_DEACTIVATING = 1 << 1,
	/* This node broadcasts that it uses the mirror, and takes part in leg changes. */
	TRAIT_IN_USE = 1 << 2,
	/* This node's slot will not be read from disk again, so changes to it in memory are not lost. */
	TRAIT_LOADED = 1 << 3,
	/*
	 * This node answers the kernel's requests, and refuses any proposed leg change that conflicts with
	 * its earlier votes.
	 */
	TRAIT_JOINED = 1 << 4,
	TRAIT_ENDING_WRITES = 1 << 5, /* the devices are being suspended or removed */
	TRAIT_CLEARING_MARKS = 1 << 6,
	TRAIT_PAST_REMOVAL = 1 << 7, /* the devices are gone, so the deactivation can no longer fail */
};

struct phase_rules {
	const char *name; /* the description of the phase in `mirrorlogctl status` */
	unsigned traits;
	/*
	 * Bit masks of the values of enum incarnation that this phase permits, and of the phases that may
	 * follow it.
	 */
	uint32_t incarnations, next;
};

extern const struct phase_rules PHASES[];

#endif
