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
	uint64_t data_request_ns; /* when the last request that affects data arrived */
	uint64_t reload_ns;	  /* when the last new table was constructed */
};

void requests_fini(struct mirror *mirror);

/*
 * Answers or queues a new request. Returns true if the request was answered and nothing else can have
 * changed, so that the mirror need not be stepped.
 */
bool requests_submit(struct mirror *mirror, const struct ulog_request *request);

/* Retry the queued requests. Returns true if any was answered. */
bool requests_advance(struct mirror *mirror);

/* Call this when a new incarnation begins. It makes the queued requests repeat their changes to the slot. */
void requests_restart(struct mirror *mirror);

struct request_summary requests_summary(const struct requests *requests);

/* Answer a request for a mirror that this node does not have. */
void requests_refuse(struct host *host, const struct ulog_request *request, int error);

void requests_check_waits(const struct mirror *mirror);

#endif
