/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The disks that this node sees, grouped by mirror and by their role in it. Complaints are written to stderr. */
#ifndef DAEMON_CTL_INVENTORY_H
#define DAEMON_CTL_INVENTORY_H

#include "daemon/ctl/commands.h"
#include "daemon/port/disk/find.h"

/* In the order of the search. */
struct disk_list {
	const struct labelled_disk **items; /* followed by NULL */
	size_t count;
};

#define FOR_DISKS(disk, list)                                                                                \
	for (const struct labelled_disk *const *disk##_at = (list).items, *(disk);                           \
	     ((disk) = *disk##_at) != NULL; disk##_at++)

/* What the current superblock of its mirror makes of a disk. */
enum disk_role {
	ROLE_MEMBER,  /* a leg that is in sync or rebuilding */
	ROLE_FAILED,  /* a leg that is out */
	ROLE_JOINING, /* only a proposal names it */
	ROLE_SPARE,
	ROLE_FORMER, /* it was replaced or removed, or was prepared and has never joined */
};

struct found_mirror {
	char uuid[UUID_TEXT_BYTES];
	char word
	    [MIRROR_NAME_BYTES]; /* for advice: the name, or the UUID if the name could mean another mirror */
	const struct labelled_disk *current; /* its superblock takes precedence, as in the daemon */
	const struct labelled_disk *newest;  /* has the highest generation */
	const struct labelled_disk
	    *legs[LEGS];	/* by index, the disks that `current` names; NULL: none is visible */
	leg_set_t missing;	/* the legs that have a disk, which is not visible */
	bool is_mapped;		/* this node has devices on it */
	struct disk_list disks; /* in any role */
	struct disk_list spares;
};

struct found_disks {
	struct found_mirror *mirrors;
	size_t mirror_count;
	struct disk_list others;     /* unreadable, damaged, of a newer release, or in transit */
	struct disk_list md_members; /* only for --adopt */

	/* The result of the search, which only inventory.c reads. */
	struct labelled_disk *searched;
	size_t searched_count;
};

#define FOR_FOUND_MIRRORS(mirror, found)                                                                     \
	for (const struct found_mirror *(mirror) = (found)->mirrors;                                         \
	     (mirror) < (found)->mirrors + (found)->mirror_count; (mirror)++)

/* Search all disks. After success the caller calls inventory_free(). */
bool inventory_take(const struct arguments *arguments, struct found_disks *ret_found);

/* The same without a warning for each disk that does not answer. */
bool inventory_take_quietly(const struct arguments *arguments, struct found_disks *ret_found);
#define INVENTORY_NO_ANSWER "does not answer: it is left out of the search for mirrors"

void inventory_free(struct found_disks *found);

/* --- what a disk records about itself --- */

/* It has a valid superblock. NULL is allowed, also in the next three. */
bool is_leg(const struct labelled_disk *disk);
bool is_spare(const struct labelled_disk *disk);
bool is_in_transit(const struct labelled_disk *disk);
bool leg_has_uuid(const struct labelled_disk *disk, const struct uuid *uuid);

const struct uuid *leg_uuid(const struct labelled_disk *disk);
unsigned leg_number(const struct labelled_disk *disk);
struct disk_name name_of_disk(const struct labelled_disk *disk);

/* --- disks --- */

/* The disk to which this path leads, also by way of a path of a multipath device; NULL: it has no superblock. */
const struct labelled_disk *inventory_disk(const struct found_disks *found, const char *path);

/* The first disk with this identity other than `except`, which may be NULL. A second one is a copy or another path. */
const struct labelled_disk *inventory_disk_by_uuid(const struct found_disks *found, const struct uuid *uuid,
						   const struct labelled_disk *except);

/* Complains if another disk has the same identity. */
bool inventory_is_unique(const struct found_disks *found, const struct labelled_disk *disk);

enum disk_role inventory_role(const struct found_mirror *mirror, const struct labelled_disk *disk);

/* It has failed, or is a former disk. */
bool inventory_has_left(const struct found_mirror *mirror, const struct labelled_disk *disk);

/* The word is the number of a leg rather than a path. */
bool is_leg_number(const char *word);

/* The disk of the mirror `name` with this path, leg number or disk UUID. NULL, with a complaint, if there is none. */
const struct labelled_disk *inventory_named_disk(const struct found_disks *found, const char *name,
						 const char *word);

/* --- mirrors --- */

/* NULL unless is_leg(). */
const struct found_mirror *inventory_mirror_of(const struct found_disks *found,
					       const struct labelled_disk *disk);

/* True if `name` is the name or the UUID of the disk's mirror; see called_selects(). */
bool inventory_selects(const struct found_disks *found, const struct labelled_disk *disk, const char *name);

/* The first mirror with this name or UUID other than `except`, which may be NULL. */
const struct found_mirror *inventory_called(const struct found_disks *found, const char *name,
					    const struct found_mirror *except);

/* Complains if a disk of the mirror with this name or UUID needs a newer release, or is in transit. */
bool inventory_is_supported(const struct found_disks *found, const char *name);

/* NULL, with a complaint, unless there is exactly one such mirror, which is supported and has no leg twice. */
const struct found_mirror *inventory_mirror(const struct found_disks *found, const char *name);

#endif
