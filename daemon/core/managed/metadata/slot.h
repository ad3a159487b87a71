/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * This node's own area in the metadata of a mirror: what is true, and what of it is on the disks.
 *
 * Changes are made in memory and get a version. One round of writes is under way at a time, for all that has changed by
 * then; so a sector has one write at a time (hazard R8), and whoever came meanwhile shares the next round. Who needs
 * something to be durable keeps the version, and waits until area_is_durable().
 */
#ifndef DAEMON_CORE_MIRROR_METADATA_AREA_H
#define DAEMON_CORE_MIRROR_METADATA_AREA_H

#include "daemon/core/managed/host.h"

/* Blocks of an area, by their number in each bitmap. */
struct area_blocks {
	bool header;
	struct region_set marks, dirt;
};

struct area {
	struct area_header header;
	struct region_set marks, dirt;
	/* Loaded, but beyond the size that this node knows. It may have missed a grow, so they stay in the resync bitmap. */
	struct region_set beyond;
	struct region_set
	    retained; /* in the resync bitmap only for a leg that is out; the members need no copy */
	struct region_set rebuild_only; /* dirty regions that the legs in sync do not need */
	struct region_set copied; /* dirty regions that were copied since the last flush of all members */

	uint64_t version;	 /* grows with each change */
	uint64_t durable;	 /* all changes up to this version are on every leg that is not out */
	uint64_t reached;	 /* ... and up to this one on a leg in sync */
	uint64_t dirt_version;	 /* of the last addition to the dirt */
	uint64_t growth_version; /* of the last addition of regions that a grow brings in */
	leg_set_t lagging;	 /* they have missed a round, and have not got its blocks since */
	bool dirty_again;	 /* dirt was added in the locked window */
	bool wants_headers;	 /* a write waits for the next round, and then for the headers of all nodes */
	bool urgent;		 /* somebody waits for a change; others go along with the next round */
	struct area_blocks changed; /* on no good leg yet */
	struct area_blocks
	    missed; /* on a good leg, but not on all: written again when nothing else is left */
	struct area_blocks writing;
	bool in_round;
	uint32_t round_disks[LEGS];
	uint64_t round_version;		     /* becomes durable with the round */
	uint64_t round_reaches;		     /* likewise for `reached` */
	unsigned after_leg;		     /* from which the headers are read after it */
	uint64_t round_ns;		     /* when it began */
	uint64_t tried_ns;		     /* when the last round that has ended began */
	uint64_t header_version;	     /* when the header was last taken for a round */
	uint64_t header_life;		     /* the incarnation in that header */
	uint64_t header_stored[LEGS];	     /* the header on that leg is from this version */
	uint64_t life_stored[LEGS];	     /* ... and has this incarnation */
	uint64_t retry_ns, failing_since_ns; /* after a failed round */
};

void area_fini(struct area *area);

/*
 * Take over what was read from one disk, and write all of it again, `regions` being the size of the mirror. The other disk
 * may show something else: a daemon was killed between two writes, or that leg was out while this node was away. The caller
 * adds the resync bits.
 */
void area_load(struct area *area, uint64_t regions, const struct area_header *header,
	       struct region_set *marks);

/* The legs may differ in the regions that a grow adds. */
void area_add_growth(struct area *area, uint64_t old_regions, uint64_t new_regions);

/* The legs that have those bits. Another one that showed the new size would count as in sync there. */
leg_set_t area_legs_with_growth(const struct area *area);

/* The node has read the superblocks of all legs, so its size is current. */
void area_drop_beyond(struct area *area, uint64_t regions);

/* Each returns at once; the change is durable when its version is. */
void area_mark(struct area *area, region_t region);
void area_mark_all(struct area *area, struct window window);
void area_unmark(struct area *area, const struct region_set *regions);
void area_add_dirt(struct area *area, const struct region_set *regions);
void area_add_all_dirt(struct area *area, uint64_t regions); /* of a mirror with so many regions */
void area_add_rebuild(struct area *area, const struct region_set *regions); /* dirt for the rebuilding legs */
void area_retain(struct area *area, const struct region_set *regions);
void area_header_changed(struct area *area);
uint64_t area_new_version(struct area *area); /* without a change, so nothing is written for it */

/* Lock a window to copy it; count 0: none. */
void area_lock(struct area *area, struct window window);

/* The locked window was copied. If dirt was added there after the lock, it will be copied again. */
void area_note_copied(struct area *area);

/* Copy again what was copied since the last flush: a disk may have lost it. */
void area_forget_copied(struct area *area);

/* The members were flushed: what was copied before, and has not become dirt again, is clean. `retains` while a leg is out. */
void area_clean_copied(struct area *area, bool retains);

/* No leg is rebuilding, so the same holds for what only such a leg needed. */
void area_clean_rebuild(struct area *area, bool retains);

/* A leg joins, which may lack the retained regions; or no leg is out any more. */
void area_resume_retained(struct area *area);
void area_drop_retained(struct area *area);

/* Drop the dirt among `regions`: another node has it as dirt, durably. */
void area_leave_dirt(struct area *area, const struct region_set *regions);

/* Write everything again, `regions` being the size of the mirror: for a leg whose area is old (hazard M11). */
void area_rewrite(struct area *area, uint64_t regions);

/* Store all changes now. Returns the version to wait for. */
uint64_t area_hurry(struct area *area);

bool area_is_durable(const struct area *area, uint64_t version);

/* Begin a round if one is needed and none is under way. True: all is durable without one. The headers of all nodes are read
 * after it, from `read_disk`, if a write wants them; the next round waits for that, too. */
bool area_write(struct area *area, struct host *host, const struct superblock *label,
		const uint32_t disks[LEGS], uint32_t read_disk, uint64_t token);

/* This leg has accepted the round. Call it before area_written(). */
void area_leg_written(struct area *area, unsigned leg);
void area_leg_missed(struct area *area, unsigned leg);

/* The round has ended on that many legs: `reached` a good one, `durable` every one that is not out. Unless it is durable
 * the same blocks are written again in a while. */
void area_written(struct area *area, const struct host *host, bool reached, bool durable);

/* The legs may have changed, so end the back-off. */
void area_retry_soon(struct area *area, const struct host *host);

/* The legs to which a write is in flight. */
leg_set_t area_writing_legs(const struct area *area);

#endif
