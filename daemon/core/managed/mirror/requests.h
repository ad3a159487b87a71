/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Answers the 17 requests of dm-log-userspace. Most are answered at once, and the others are queued and
 * retried.
 */
#ifndef DAEMON_CORE_MANAGED_MIRROR_REQUESTS_H
#define DAEMON_CORE_MANAGED_MIRROR_REQUESTS_H

#include "daemon/core/managed/mirror/mirror.h"

struct requests {
	TAILQ_HEAD(, queued_request) queue;
	unsigned count;
	/* When the last log request arrived whose failure could affect data (ulog_affects_data()). */
	uint64_t data_request_ns;
	uint64_t reload_ns; /* when the CTR of a new table was last accepted */
};

void requests_fini(struct mirror *mirror);

/*
 * Answers or queues a new request. Returns true if the request was answered and nothing else can have
 * changed, so that the mirror need not be stepped.
 */
bool requests_submit(struct mirror *mirror, const struct ulog_request *request);

/* Retry the queued requests. Returns true if any was answered. */
bool requests_advance(struct mirror *mirror);

/*
 * Call this when the mirror is activated anew, also after a halt. It makes the queued log requests repeat
 * their changes to this node's slot, such as their marks.
 */
void requests_restart(struct mirror *mirror);

struct request_summary requests_summary(const struct requests *requests);

/* Answer a request for a mirror that this node does not have. */
void requests_refuse(struct host *host, const struct ulog_request *request, int error);

void requests_check_waits(const struct mirror *mirror);

#endif
