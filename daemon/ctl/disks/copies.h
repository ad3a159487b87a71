/* SPDX-License-Identifier: GPL-2.0-or-later */
/* How good the copy of a mirror's data on each of its disks is, as far as the metadata shows. */
#ifndef DAEMON_CTL_COPIES_H
#define DAEMON_CTL_COPIES_H

#include "daemon/ctl/disks/inventory.h"

/* The superblock that describes the data on the disk: the current one for a member, and otherwise its own. */
const struct superblock *copy_superblock(const struct found_mirror *mirror, const struct labelled_disk *disk);

/* The disk has all data as of some time: it is in sync, or was until it left or was demoted. */
bool copy_is_whole(const struct found_mirror *mirror, const struct labelled_disk *disk);

/* It is in sync, and was neither rolled back nor overwritten. */
bool copy_is_current(const struct found_mirror *mirror, const struct labelled_disk *disk);

/* A disk that was modified independently of this one; NULL if there is no split brain. */
const struct labelled_disk *copy_rival(const struct found_mirror *mirror, const struct labelled_disk *disk);

/* The best of the current copies (protocol/disk/ranking.h); NULL if none is visible. */
const struct labelled_disk *copies_best(const struct found_mirror *mirror);

struct copy_review {
	bool is_lacking;		    /* another disk has data that this one lacks, or may have */
	const struct labelled_disk *better; /* the best visible disk, if it is known to be better; or NULL */
};

/* Prints what the disk lacks, and which one is better. False, with a complaint, if it cannot be read. */
bool copy_review(const struct found_mirror *mirror, const struct labelled_disk *disk,
		 struct copy_review *ret_review);

#endif
