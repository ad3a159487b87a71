/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The mirrors whose last activation on this node has failed, or waits for a disk. */
#ifndef DAEMON_CORE_MANAGED_NODE_REFUSALS_H
#define DAEMON_CORE_MANAGED_NODE_REFUSALS_H

#include "daemon/core/managed/node/host.h"
#include "daemon/core/managed/status.h"

void refusals_fini(struct host *host);

/*
 * Notes that an attempt lacks these legs, and returns since when they are known to be missing. A new attempt continues the last one
 * only if it follows soon, lacks no further leg, and no node has used the mirror in between.
 */
uint64_t refusals_note_missing(struct host *host, const struct uuid *mirror, leg_set_t missing,
			       bool is_new_attempt);

/* Replaces any refusal with that name. `current_in` is the generation of the visible disks if they have all writes, and otherwise 0. */
void refusals_note(struct host *host, const struct status_refusal *status, uint64_t current_in);

/* Any failure, without a judgement of the visible data. `mirror` is zero if no disk was found. */
void refusals_note_failure(struct host *host, const struct uuid *mirror, const char *name, const char *why);

/* Withdraws a refusal that calls the visible data current, if the record goes beyond the generation that was visible. */
void refusals_check(struct host *host, const struct node_record *record, bool is_renewal);

/* Also withdraws the refusal of another mirror with that name. */
void refusals_forget(struct host *host, const struct uuid *mirror, const char *name);

/* A name that this node has never used may be a typing error, and is shown only for a while. */
void refusals_describe(const struct host *host, uint64_t now_ns, struct core_status *status);

#endif
