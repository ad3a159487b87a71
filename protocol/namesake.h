/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Whether the mirror that a search has found under a name is the one that a node knows by it
 * (protocol/RECORDS). The daemon and mirrorlogctl share this rule.
 */
#ifndef PROTOCOL_NAMESAKE_H
#define PROTOCOL_NAMESAKE_H

#include "protocol/node_record.h"

#define NAMESAKE_TEXT_BYTES 400

/* A disk that the search has read, and that belongs to a mirror with another name. */
struct other_disk {
	struct uuid mirror;
	uint64_t generation;
};

struct namesake {
	const char *name;		     /* as the command has given it, so perhaps the UUID */
	const struct superblock *superblock; /* of one of its disks */
	const struct node_record *record;    /* the node's record of this mirror, or NULL */
	uint32_t disks;			     /* namesake_hash_disks() */
	const struct other_disk *others;
	size_t other_count;
};

/* Independent of the order. 0 if a disk has no WWID. */
uint32_t namesake_hash_disks(const char *const *wwids, unsigned count);

/*
 * The mirror of that record had the name when the node last used or named it, or may have had, and has not
 * ended.
 */
bool namesake_is_expected(const struct node_record *record, const char *name);

/*
 * The node has used the mirror of `other`, another of its records, and the name may still belong to that one.
 */
bool namesake_conflicts(const struct namesake *found, const struct node_record *other);

/*
 * The sentences for such a conflict, which end with a command. `path` is a disk of the mirror that was found.
 * Returns `ret_text`.
 */
const char *namesake_describe(const struct namesake *found, const char *path, const struct node_record *other,
			      char ret_text[NAMESAKE_TEXT_BYTES]);

#endif
