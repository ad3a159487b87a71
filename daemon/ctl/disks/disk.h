/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A disk that an administrator wants to give to a mirror: which one it is, what it holds, and how it is cleared. */
#ifndef DAEMON_CTL_DISK_H
#define DAEMON_CTL_DISK_H

#include <stdint.h>
#include <sys/types.h>

#include "common/disk_name.h"
#include "common/region_set.h"
#include "protocol/disk/fit.h"

#define DISK_TEXT_BYTES 512

/* The contents of a disk on which libblkid has found nothing, but could not read everything. */
#define DISK_UNREADABLE "unreadable sectors, which may hide a signature"

struct disk {
	const char *path; /* as the administrator wrote it; borrowed */
	dev_t number;	  /* 0 for a file */
	ino_t inode;	  /* of a file */
	int fd;		  /* for O_DIRECT; -1: not open */
	struct disk_traits traits;
	char model[DISK_TEXT_BYTES];
	char wwid[WWID_BYTES]; /* empty: none */
	bool has_signature;    /* it has the member signature (protocol/disk/signature.h), or is to get it */
	char content[DISK_TEXT_BYTES]; /* what is on it, for people; empty: it is blank */
	bool reused; /* it has the label of a mirror, and something newer where only labels belong */
	struct region_set wiped; /* each 1 MiB in which disk_wipe() has changed something */
};

struct disk_range {
	uint64_t offset_bytes, size_bytes;
};

/* All functions complain about what goes wrong, and return false then. */

/* See which disk this is. `files`: a regular file is a disk, too (for tests). The caller ends it with disk_close(). */
bool disk_look(struct disk *disk, const char *path, bool files);

/* True when both are one disk, or lie on one. */
bool disks_are_one(const struct disk *a, const struct disk *b);

enum claim {
	CLAIM_NOTHING, /* for reading, whoever uses the disk */
	CLAIM_READING, /* this and the next are exclusive */
	CLAIM_WRITING, /* when such a disk is closed, udev activates its md array or volume group */
};

/* Replaces any earlier claim. It reads nothing, so no bad sector can prevent it. */
bool disk_reopen(struct disk *disk, enum claim claim);

/* Open the disk for nobody else, and see what it holds. Refuses a disk that is in use or write-protected. */
bool disk_claim(struct disk *disk);

/* The check of protocol/disk/fit.h. */
bool disk_fits(const char *path, const struct disk_traits *traits, const struct superblock *mirror,
	       enum fit_role role, uint32_t partner_sector_bytes);

/* False, with a complaint, when the disk holds something and nobody has said `wipe`. */
bool disk_may_go(const struct disk *disk, bool wipe);

/* Open the disk to read it, whoever uses it, and see what it holds. */
bool disk_open(struct disk *disk);

/* Remove whatever makes programs believe that something is on the disk. */
bool disk_wipe(struct disk *disk);

/* The same for a part of the disk, as if that were a device. */
bool disk_wipe_range(struct disk *disk, struct disk_range range);

/* Describe what a device on that part of the disk would hold; empty: nothing that libblkid knows. */
bool disk_describe_range(const struct disk *disk, struct disk_range range, char ret_content[DISK_TEXT_BYTES]);

enum content_kind {
	CONTENT_ANY,
	CONTENT_LOCAL_FILE_SYSTEM, /* one that a second mount would destroy */
};

/* The same for the mirror's device, as the leg at `path` has it. It does not complain, but returns 0 or a negative errno. */
int disk_describe_mirror(const char *path, const struct superblock *label, enum content_kind kind,
			 char ret_content[DISK_TEXT_BYTES]);

/* Zeroes, aligned as disk_read() and disk_write() need it. Freed with free(3). Memory that is short ends the program. */
void *disk_buffer(size_t size);

bool disk_read(const struct disk *disk, void *bytes, size_t size, uint64_t offset);

/* As block_device_read_metadata(): on a disk of a mirror it replaces unreadable blocks. */
bool disk_read_metadata(const struct disk *disk, void *bytes, size_t size, uint64_t offset);

bool disk_write(const struct disk *disk, const void *bytes, size_t size, uint64_t offset);
bool disk_write_zeroes(const struct disk *disk, uint64_t offset, uint64_t size);
bool disk_flush(const struct disk *disk);

void disk_close(struct disk *disk);

/* Warn if the disk can queue I/O for ever, and --hang-timeout cannot end that. */
void disk_warn_of_queueing(const struct disk *disk);

/* `size` must not be 0. */
bool disk_bytes_are_zero(const uint8_t *bytes, size_t size);

#endif
