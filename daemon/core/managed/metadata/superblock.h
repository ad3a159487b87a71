/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads and writes the superblocks of the mirror.
 *
 * The newest superblock may be on one disk alone, because its writer died or could not reach the other. So the superblocks of
 * all disks are read whenever the newest must be known, and just before each write.
 */
#ifndef DAEMON_CORE_MIRROR_METADATA_SUPERBLOCK_H
#define DAEMON_CORE_MIRROR_METADATA_SUPERBLOCK_H

#include "daemon/core/managed/metadata/context.h"

/* Each disk is read by itself, because one may hang. */
struct leg_read {
	uint64_t begun, ended; /* tickets */
	uint64_t begun_ns;
	bool failed;
};

struct superblock_reader {
	struct context *context;
	struct superblock newest;    /* that was read or written */
	uint64_t highest_generation; /* on any disk, also of superblocks that do not take precedence */
	uint64_t last_ticket;
	struct leg_read reads[LEGS];

	struct machine state;
	struct superblock next;
	unsigned survivor; /* the leg on which `next` must be durable */
	uint64_t ticket;
	uint64_t own_generation, blocked_until_ns;
};

void superblock_init(struct superblock_reader *superblock, struct context *context);

/* --- reading --- */

/* Read the superblocks of all open disks. Returns the ticket for superblock_read_result(). */
uint64_t superblock_read(const struct context *context);

enum superblock_result {
	SUPERBLOCK_PENDING,
	SUPERBLOCK_KNOWN,
	SUPERBLOCK_UNKNOWN, /* the disk of a leg that is not out has failed or hangs */
};

/* Ticket 0 is always known. */
enum superblock_result superblock_read_result(const struct context *context, uint64_t ticket);

/* True if a read from the leg's disk is in flight; it began at `ret_begun_ns`. */
bool superblock_read_is_pending(const struct context *context, unsigned leg, uint64_t *ret_begun_ns);

/* `bytes` is NULL after an error. */
void superblock_read_ended(const struct context *context, unsigned leg, const uint8_t *bytes, size_t size);

/* The leg's disk was closed, so its read is no longer awaited. */
void superblock_forget_read(const struct context *context, unsigned leg);

/* A disk has this superblock. Keep it if it takes precedence over the current one. */
void superblock_learn(const struct context *context, const struct superblock *label);

/* A disk has this superblock area. Whether or not that counts, the next superblock gets a higher generation. */
void superblock_outrank(const struct context *context, const uint8_t *bytes);

/* A superblock that is newer than the one in the context; NULL if there is none. */
const struct superblock *superblock_newer(const struct context *context);

/* A superblock that was read has a larger size than the one in the context. */
bool superblock_has_grown(const struct context *context);

/*
 * `bytes` were read from the superblock area of that disk. Returns true if a superblock of this mirror among them needs a newer
 * release, which stops the mirror. That of another mirror does not: the disk was overwritten.
 */
bool superblock_detect_newer_format(const struct context *context, const char *path, const uint8_t *bytes,
				    size_t size);

/* --- writing --- */

/* Write the successor of the current superblock, unless a newer one is found first. */
void superblock_write(const struct context *context, const struct superblock *next);

/* Until the write has ended, this node does not know which superblock is current. */
bool superblock_is_writing(const struct context *context);

/* The new superblock is not on the surviving leg yet, so other nodes can decide without it. */
bool superblock_may_appear(const struct context *context);

/* Give up a write that has not been sent to a disk. Returns true if there was one. */
bool superblock_cancel(const struct context *context);

/* The newest superblock of the cluster is one that this node has put on the surviving leg, and is still writing to the other. */
bool superblock_newest_is_half_written(const struct context *context);

/* This daemon has written the current superblock. */
bool superblock_is_own(const struct context *context);

/* After a failed write, other nodes lead until then. */
uint64_t superblock_blocked_until_ns(const struct context *context);

/* A newer superblock was on a disk that is lost. The next one gets a higher generation, whatever the clocks say. */
void superblock_supersede_lost(const struct context *context);

bool superblock_advance(const struct context *context);

#endif
