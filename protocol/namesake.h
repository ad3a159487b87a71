/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Two mirrors can have the same name. These functions tell whether the mirror that a search of the disks has
 * found under a name is the one that a node knows by that name (protocol/RECORDS). The daemon and
 * mirrorlogctl share them.
 */
#ifndef PROTOCOL_NAMESAKE_H
#define PROTOCOL_NAMESAKE_H

#include "protocol/node_record.h"

#define NAMESAKE_TEXT_BYTES 400

/* A disk that a search for a mirror's name has read, and that belongs to a mirror with another name. */
struct other_disk {
	struct uuid mirror;
	uint64_t generation;
};

struct namesake {
	/* The name that was searched for, as the command has given it; it may be a UUID. */
	const char *name;
	const struct superblock *superblock; /* the superblock of one disk of the mirror that was found */
	/* What this node has recorded locally about that mirror, or NULL. */
	const struct node_record *record;
	uint32_t disks; /* namesake_hash_disks() of that mirror's disks */
	const struct other_disk *others;
	size_t other_count;
};

/* Returns a hash of the disks' WWIDs that is independent of their order, or 0 if a disk has no WWID. */
uint32_t namesake_hash_disks(const char *const *wwids, unsigned count);

/*
 * True if the node expects `name` to mean the mirror of `record`. That mirror must still exist, and have had
 * the name when the node last used or named it. A used mirror whose name was not recorded matches any name.
 */
bool namesake_is_expected(const struct node_record *record, const char *name);

/*
 * True if the mirror that was found may be the wrong one, because the node has used another mirror to which
 * the name may still belong. `other` is the node's local record of that mirror.
 */
bool namesake_conflicts(const struct namesake *found, const struct node_record *other);

/*
 * Writes the message for a name that may belong to another mirror than the one that was found. It ends with a
 * command to run. `path` is a disk of the mirror that was found. Returns `ret_text`.
 */
const char *namesake_describe(const struct namesake *found, const char *path, const struct node_record *other,
			      char ret_text[NAMESAKE_TEXT_BYTES]);

#endif
