/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The metadata of mirrors on disks, as mirrorlogctl finds, reads and writes them. Complaints are written to stderr. */
#ifndef DAEMON_CTL_METADATA_H
#define DAEMON_CTL_METADATA_H

#include <stdbool.h>
#include <stddef.h>

#include "daemon/ctl/commands.h"
#include "daemon/ctl/disks/disk.h"
#include "daemon/port/disk/find.h"
#include "protocol/area.h"
#include "protocol/superblock.h"

/* --- finding --- */

struct found_disks {
	struct labelled_disk *items;
	size_t count;
};

/* All disks with labels, good or not. The caller ends `items` with find_free(). */
bool metadata_find(const struct arguments *arguments, struct found_disks *ret_found);

/* The same without a warning for each disk that does not answer. */
bool metadata_find_quietly(const struct arguments *arguments, struct found_disks *ret_found);
#define METADATA_NO_ANSWER "does not answer: it is left out of the search for mirrors"

/* It has a good label. */
bool is_leg(const struct labelled_disk *disk);

/* It is such a disk, and a spare of that mirror. NULL is allowed. */
bool is_spare(const struct labelled_disk *disk);

/* The identity of such a disk. */
const struct uuid *leg_uuid(const struct labelled_disk *disk);

/* Its number, as its own superblock has it. */
unsigned leg_number(const struct labelled_disk *disk);

/* How messages name it. */
struct disk_name name_of_disk(const struct labelled_disk *disk);

/* The disk to which this path leads, also by way of a path of a multipath device; NULL: it has no label. */
const struct labelled_disk *metadata_disk(const struct found_disks *found, const char *path);

/* Returns false, with a message, if a disk of the mirror with that name or UUID needs a newer release. */
bool metadata_is_supported(const struct found_disks *found, const char *name);

/* True if `name` is the name or the UUID of the disk's mirror; see called_selects(). */
bool metadata_selects(const struct found_disks *found, const struct labelled_disk *disk, const char *name);

/* How advice refers to the disk's mirror: by name, or by UUID if the name could mean another mirror. */
struct mirror_word {
	char text[MIRROR_NAME_BYTES];
};
struct mirror_word metadata_word(const struct found_disks *found, const struct labelled_disk *disk);

/* A disk of this mirror with the highest generation; NULL if it has no disk. */
const struct labelled_disk *metadata_newest(const struct found_disks *found, const struct uuid *mirror);

/* The disk whose superblock takes precedence, as in the daemon (superblock_select()); NULL if the mirror has no disk. */
const struct labelled_disk *metadata_current(const struct found_disks *found, const struct uuid *mirror);

/* The current superblock of the disk's mirror names it, as a leg or in a proposal. */
bool metadata_has_joined(const struct found_disks *found, const struct labelled_disk *disk);

/* The labels of one mirror. */
struct mirror_disks {
	const struct labelled_disk *current;	/* metadata_current(): it tells the state of all legs */
	const struct labelled_disk *legs[LEGS]; /* by index, the disks that `current` names; NULL: missing */
};

/* False, with a complaint, when there is no mirror of that name, more than one, or a disk and its copy. */
bool metadata_mirror(const struct found_disks *found, const char *name, struct mirror_disks *ret_mirror);

/* --- reading --- */

/* Read the headers of all areas: ret_headers[NODE - 1]. */
bool metadata_read_headers(int fd, const char *path, const struct superblock *label,
			   struct area_header ret_headers[AREAS_MAX]);

/* The mirror is active on that node, or the node died and nobody has taken over what it left. */
bool metadata_in_use(const struct area_header headers[AREAS_MAX], node_id_t node);

/* Another node has taken over the bitmaps of that slot. */
bool metadata_is_recovered(const struct area_header headers[AREAS_MAX], node_id_t node);

/* False, with a complaint, when a node uses the mirror. */
bool metadata_is_unused(const struct found_disks *found, int fd, const struct labelled_disk *disk);

/* False, with a complaint, when the disk is a leg of a mirror that a node uses. No lock of this host tells that. */
bool metadata_disk_is_free(const struct found_disks *found, const char *path);

/* False, with a complaint, when the disk is a spare: a daemon may take it at any moment. */
bool metadata_disk_is_no_spare(const struct found_disks *found, const char *path);

/* False, with a complaint, when the open disk no longer has the superblock that the search has found. That can be 10 s old. */
bool metadata_is_unchanged(const struct disk *disk, const struct labelled_disk *found);

/* --- writing --- */

/* Also writes the member signature, if disk->has_signature is set. */
bool metadata_write_label(const struct disk *disk, const struct superblock *label);

/* Make this the only superblock; one of version 2 goes into both blocks of node 1. The heartbeat sectors come from `heartbeats`, a
 * copy of the superblock area; NULL clears them. */
bool metadata_reset_label(const struct disk *disk, const struct superblock *label, const uint8_t *heartbeats);

/* Clear everything but the label. */
bool metadata_clear_areas(const struct disk *disk, const struct superblock *label);

bool metadata_clear_label(const struct disk *disk);

/* Fill with random bytes. */
void random_bytes(void *bytes, size_t size);
struct uuid random_uuid(void);

#endif
