/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The labels of mirrors on the disks of this host. Reads all disks, writes none. Any thread. mirrorlogctl uses this too,
 * so there is no loop and no log here.
 *
 * Where several devices show one label only the topmost counts: a multipath device, not its paths. The exception is an
 * md array that was assembled from a mirror's content. Disks that lie on a mirror are left out: to read them may take the
 * daemon that asks.
 */
#ifndef DAEMON_PORT_FIND_H
#define DAEMON_PORT_FIND_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "common/disk_name.h"
#include "protocol/disk/fit.h"

/* Instead of FIND_WAIT_S when all legs of a mirror that is looked for were found. */
#define FIND_REST_S 1

/* Reads that may be pending on one disk: a disk that hangs collects no more. */
#define FIND_READERS_MAX 4

#define FIND_PATH_BYTES 256

/* A mirror that is looked for. */
struct find_wanted {
	const char *name; /* or a UUID; empty: `mirror` tells */
	struct uuid mirror;
	struct uuid awaited; /* the search waits for this disk as for a leg; zero: none */
};

struct labelled_disk;

struct find_request {
	const char *disks_dir;	 /* its files are the disks; NULL: the block devices of the host */
	const char *scratch_dir; /* for a device that has no name in /dev (block_device.h); or NULL */
	const struct find_wanted *wanted;
	size_t wanted_count;
	bool with_md_members; /* also return the disks that begin with md metadata 1.1 or 1.2 */
	bool with_blank_legs; /* likewise those with `is_blank_leg` */
	bool
	    with_all; /* return all disks, with `start_hash`, even those of which another device has a part */
	/* If set, the thread that reads a disk calls this first. It may block, even beyond the end of the search. */
	void (*before_read_fn)(const void *context, const struct labelled_disk *disk);
	const void *context;
};

struct labelled_disk {
	uint32_t major, minor; /* of a file 0:N; N counts the names of the directory in their order, from 1 */
	char path[FIND_PATH_BYTES];
	char wwid[WWID_BYTES]; /* empty: none, or the disk does not answer */
	bool has_md_magic;
	bool in_mirror;	   /* devices of an active mirror stand on it */
	bool is_blank_leg; /* they do, and it was read, but has no superblock */
	int error; /* 0, -ETIMEDOUT (it does not answer), or another negative errno: there is no label then */
	struct disk_traits traits;
	enum superblock_verdict verdict;
	struct superblock label; /* as superblock_decode() sets it */
	uint64_t start_hash;	 /* only with `with_all` */
	uint8_t *bytes;		 /* the first SUPERBLOCK_AREA_BYTES, if any mirror is looked for */
};

/*
 * Read all disks. The result has each one that has a label, good or not, of whatever mirror, or cannot be read. The
 * caller ends it with find_free(). Returns 0 or a negative errno.
 */
int find_labels(const struct find_request *request, struct labelled_disk **ret_disks, size_t *ret_count);

void find_free(struct labelled_disk *disks, size_t count);

/* A hash of the start of a disk; 0 if that is blank. */
uint64_t find_hash_start(const uint8_t bytes[SUPERBLOCK_AREA_BYTES]);

/* Is this the label of that mirror? One that needs a newer release counts, too. */
bool find_matches(const struct find_wanted *wanted, const struct labelled_disk *disk);

/* Are all legs of that mirror among these disks? */
bool find_is_complete(const struct find_wanted *wanted, const struct labelled_disk *disks, size_t count);

/* The path by which a search would name this device. Returns false if it does not exist. */
bool find_path(dev_t device, char ret_path[FIND_PATH_BYTES]);

/* Open such a disk with the flags of open(2) and O_DIRECT. Returns 0 or a negative errno. */
int find_open(const struct labelled_disk *disk, int flags, const char *scratch_dir, int *ret_fd);

#endif
