/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the files of this port share. disks.c (I/O) calls search.c (EFFECT_FIND), and both call disk.c (open disks). The
 * thread of the loop calls all functions, except where said. */
#ifndef DAEMON_PORT_DISKS_PRIVATE_H
#define DAEMON_PORT_DISKS_PRIVATE_H

#include <pthread.h>
#include <stdatomic.h>
#include <sys/queue.h>

#include "daemon/port/disk/copy_buffer.h"
#include "daemon/port/disk/crew.h"
#include "daemon/port/disk/disks.h"
#include "daemon/port/disk/find.h"
#include "daemon/port/disk/io_lock.h"
#include "daemon/port/system/open_mirrors.h"

/* The labels of all disks are read once for all searches that wait. */
struct label_scan {
	struct job job;
	struct disks *disks;
	bool running;
	bool is_short; /* a disk has not answered, and did not get all of its time */
	struct find_request request;
	struct labelled_disk *labelled;
	size_t count;
	int error;
};

struct disks {
	struct port_config config;
	struct worker_hub *hub;
	LIST_HEAD(, disk_set) sets;
	LIST_HEAD(, disk) list;
	uint64_t daemon; /* for struct io_lock */
	uint32_t last_number;
	struct spare_buffer spare_buffer;
	unsigned copies; /* in flight, without merges */
	/* search.c */
	struct crew *searchers;
	struct crew *waiters; /* share the descriptors of the loop, for libudev */
	LIST_HEAD(, search) searches;
	struct label_scan scan;
	atomic_bool closing;
	uint64_t told_hash; /* of the troubles that were logged last */
	uint64_t udev_told_hash;
	bool large_sectors_told;
};

/* The disks of one mirror, and what they share. */
struct disk_set {
	LIST_ENTRY(disk_set) entry;
	struct uuid mirror;
	uint32_t slots;
	struct crew *crew;
	unsigned disk_count;
	STAILQ_HEAD(, job) idle; /* memory of requests (disks.c), freed with free(3) */
};

struct disk {
	struct job job; /* opens the disk, and closes it */
	LIST_ENTRY(disk) entry;
	struct disk_set *set;
	struct labelled_disk labelled;
	struct io_lock lock;	/* lock.number is the number that effects have */
	unsigned users;		/* the core until it closes the disk, and all requests under way */
	int writes, flushes;	/* among those requests. A copy counts as both */
	bool closed;		/* by the core */
	struct search *search;	/* that opens it */
	int error;		/* of opening */
	bool reads_reservation; /* while it is opened */
	enum scsi_reservation reservation;
	bool keeps_zeroes;
	struct idle_latency latency;
	struct copy_depth copy_depth; /* of the copies that have it as the target */
	/* Descriptors of the crew. */
	int lock_fd, read_fd;
	atomic_int write_fd;	 /* -1: nothing was written yet */
	pthread_mutex_t opening; /* guards the opening of write_fd */
};

/* --- disk.c --- */

/* The lock of a disk that is open under this number. */
struct io_lock disk_lock(const struct disks *disks, const struct labelled_disk *labelled, uint32_t number);

/*
 * Open a disk for a search. The loop then calls opened_fn with the disk as its job, and disk->error tells how it went.
 * Returns the disk, whose only user is the caller; NULL when no thread can be started for it.
 */
struct disk *disk_open(struct disks *disks, const struct labelled_disk *labelled, struct search *search,
		       bool reads_reservation, void (*opened_fn)(struct job *job));

/* The last user closes the disk. */
void disk_leave(struct disk *disk);

/* The core has no use for the disk any more. */
void disk_close(struct disk *disk);

/* The disk that an effect names; it must be open. */
struct disk *disk_find(const struct disks *disks, uint32_t number);

/* Open the disk for writing, once. Returns the descriptor or a negative errno. Threads of the crew only. */
int disk_write_fd(struct disk *disk);

/* Free all disks and sets. Their threads must have ended. */
void disk_free_all(struct disks *disks);

/* --- search.c --- */

void search_begin(struct disks *disks, const struct effect *effect);
void search_free_all(struct disks *disks);

#endif
