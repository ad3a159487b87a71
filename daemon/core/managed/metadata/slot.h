/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * This node's own slot in the metadata of a mirror: what is true, and what of it is on the disks.
 *
 * Changes are made in memory and get a version. One round of writes is under way at a time, for all that has changed by
 * then; so a sector has one write at a time (hazard R8), and whoever came meanwhile shares the next round. Who needs
 * something to be durable keeps the version, and waits until slot_is_durable().
 */
#ifndef DAEMON_CORE_MIRROR_METADATA_SLOT_H
#define DAEMON_CORE_MIRROR_METADATA_SLOT_H

#include "daemon/core/managed/host.h"

/* Blocks of a slot, by their number in each bitmap. */
struct slot_blocks {
	bool header;
	struct region_set marks, resync_bits;
};

struct slot {
	struct slot_header header;
	struct region_set marks, resync_bits;
	/* Loaded, but beyond the size that this node knows. It may have missed a grow, so they stay in the resync bitmap. */
	struct region_set beyond;
	struct region_set
	    retained; /* in the resync bitmap only for a leg that is out; the members need no copy */
	struct region_set rebuild_only; /* dirty regions that the legs in sync do not need */
	struct region_set copied; /* dirty regions that were copied since the last flush of all members */

	uint64_t version;	 /* grows with each change */
	uint64_t durable;	 /* all changes up to this version are on every leg that is not out */
	uint64_t reached;	 /* ... and up to this one on a leg in sync */
	uint64_t resync_version; /* of the last addition to the resync bits */
	uint64_t growth_version; /* of the last addition of regions that a grow brings in */
	leg_set_t lagging;	 /* they have missed a round, and have not got its blocks since */
	bool dirty_again;	 /* resync bits were added in the locked window */
	bool wants_headers;	 /* a write waits for the next round, and then for the headers of all nodes */
	bool urgent;		 /* somebody waits for a change; others go along with the next round */
	struct slot_blocks changed; /* on no good leg yet */
	struct slot_blocks
	    missed; /* on a good leg, but not on all: written again when nothing else is left */
	struct slot_blocks writing;
	uint64_t round_version;		     /* becomes durable with the round */
	uint64_t round_reaches;		     /* likewise for `reached` */
	uint64_t tried_ns;		     /* when the last round that has ended began */
	uint64_t header_version;	     /* when the header was last taken for a round */
	uint64_t header_life;		     /* the incarnation in that header */
	uint64_t header_stored[LEGS];	     /* the header on that leg is from this version */
	uint64_t life_stored[LEGS];	     /* ... and has this incarnation */
	uint64_t retry_ns, failing_since_ns; /* after a failed round */
};

void slot_fini(struct slot *slot);

/*
 * Take over what was read from one disk, and write all of it again, `regions` being the size of the mirror. The other disk
 * may show something else: a daemon was killed between two writes, or that leg was out while this node was away. The caller
 * adds the resync bits.
 */
void slot_load(struct slot *slot, uint64_t regions, const struct slot_header *header,
	       struct region_set *marks);

/* The legs may differ in the regions that a grow adds. */
void slot_add_growth(struct slot *slot, uint64_t old_regions, uint64_t new_regions);

/* The legs that have those bits. Another one that showed the new size would count as in sync there. */
leg_set_t slot_legs_with_growth(const struct slot *slot);

/* The node has read the superblocks of all legs, so its size is current. */
void slot_drop_beyond(struct slot *slot, uint64_t regions);

/* Each returns at once; the change is durable when its version is. */
void slot_mark(struct slot *slot, region_t region);
void slot_mark_all(struct slot *slot, struct window window);
void slot_unmark(struct slot *slot, const struct region_set *regions);
void slot_add_resync(struct slot *slot, const struct region_set *regions);
void slot_resync_all(struct slot *slot, uint64_t regions); /* of a mirror with so many regions */
void slot_add_rebuild(struct slot *slot,
		      const struct region_set *regions); /* resync bits for the rebuilding legs */
void slot_retain(struct slot *slot, const struct region_set *regions);
void slot_header_changed(struct slot *slot);
uint64_t slot_new_version(struct slot *slot); /* without a change, so nothing is written for it */

/* Lock a window to copy it; count 0: none. */
void slot_lock(struct slot *slot, struct window window);

/* The locked window was copied. If resync bits were added there after the lock, it will be copied again. */
void slot_note_copied(struct slot *slot);

/* Copy again what was copied since the last flush: a disk may have lost it. */
void slot_forget_copied(struct slot *slot);

/* The members were flushed: what was copied before, and has not become dirty again, is clean. `retains` while a leg is out. */
void slot_clean_copied(struct slot *slot, bool retains);

/* No leg is rebuilding, so the same holds for what only such a leg needed. */
void slot_clean_rebuild(struct slot *slot, bool retains);

/* A leg joins, which may lack the retained regions; or no leg is out any more. */
void slot_resume_retained(struct slot *slot);
void slot_drop_retained(struct slot *slot);

/* Drop the resync bits among `regions`: another node has them, durably. */
void slot_drop_resync(struct slot *slot, const struct region_set *regions);

/* Write everything again, `regions` being the size of the mirror: for a leg whose slot is old (hazard M11). */
void slot_rewrite(struct slot *slot, uint64_t regions);

/* Store all changes now. Returns the version to wait for. */
uint64_t slot_hurry(struct slot *slot);

bool slot_is_durable(const struct slot *slot, uint64_t version);

/* --- rounds, for slot_io.c --- */

static inline bool slot_is_awaited(const struct slot *slot)
{
	return slot->urgent;
}

/* No round begins before then, because the last one has failed. */
static inline uint64_t slot_retry_ns(const struct slot *slot)
{
	return slot->retry_ns;
}

/* The blocks to write. They live as long as the effects of this step. */
struct slot_round {
	struct extent *extents;
	uint8_t *data;
	size_t count;	    /* 0: everything is durable, and no round has begun */
	bool wants_headers; /* of all nodes, right after it */
};

struct slot_round slot_begin_round(struct slot *slot, struct host *host, const struct superblock *superblock);

/* These legs have taken it. Unless all members have, the same blocks are written again in a while. */
void slot_end_round(struct slot *slot, const struct host *host, const struct superblock *superblock,
		    leg_set_t written, uint64_t begun_ns);

/* The legs may have changed, so end the back-off. */
void slot_retry_soon(struct slot *slot, const struct host *host);

#endif
