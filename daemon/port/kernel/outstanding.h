/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The numbers of requests that the daemon has read and not answered, in a small file of the run directory.
 * The file is mapped shared, so it outlives a daemon that is killed.
 *
 * The kernel waits 15 s for each answer before it asks again (DM_ULOG_RETRY_TIMEOUT). The next daemon tells
 * it to ask again at once: a bare acknowledgement with EAGAIN makes dm_consult_userspace() send the same
 * request with a new number. The kernel drops an acknowledgement that nobody waits for (fill_pkg()). So the
 * file may hold too many numbers or too few, and only time depends on it.
 */
#ifndef DAEMON_PORT_OUTSTANDING_H
#define DAEMON_PORT_OUTSTANDING_H

#include <stdint.h>

/* How many requests the file has room for; more than a host's mirrors have threads. */
#define OUTSTANDING_MAX 4096u

/* How many requests a daemon may read before it notes them. */
#define OUTSTANDING_READ_MAX 16u

struct outstanding;

/* Open the file in the directory `run_dir`, or make it. Returns 0 or a negative errno. */
int outstanding_open(const char *run_dir, struct outstanding **ret_requests);

/* A request was read; it was answered. No system call. NULL is allowed and does nothing. */
void outstanding_taken(struct outstanding *requests, uint32_t seq);
void outstanding_answered(struct outstanding *requests, uint32_t seq);

/*
 * Call each_fn for each number that a former daemon left unanswered, and forget them. NULL is allowed.
 *
 * A daemon that was killed may have read requests without noting them, OUTSTANDING_READ_MAX at most. The kernel
 * counts its requests, so these are the numbers after the newest one that was noted and before `*next`, the
 * first request that nobody has read (NULL: there is none).
 */
void outstanding_former(struct outstanding *requests, const uint32_t *next,
			void (*each_fn)(void *context, uint32_t seq), void *context);

/* The numbers stay in the file. NULL is allowed. */
void outstanding_close(struct outstanding *requests);

#endif
