/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The commands that start and cancel a comparison of the legs (a verify), and list its differences;
 * resync/verify.c does the comparing. A run is announced to the group, so that a scheduled run takes place on
 * only one node, and any node can cancel it. Its result goes into the superblock.
 */
#ifndef DAEMON_CORE_MANAGED_UPKEEP_SCRUB_H
#define DAEMON_CORE_MANAGED_UPKEEP_SCRUB_H

#include "daemon/core/managed/resync/verify.h"

struct scrub *scrub_new(const struct context *context, struct verify *verify);
void scrub_free(struct scrub *scrub);

/* These return NULL if the command is or will be answered, or why it is refused. */
const char *scrub_start(struct scrub *scrub, const struct control_request *command, uint64_t token);
const char *scrub_cancel(struct scrub *scrub, uint64_t token);
const char *scrub_list_differences(const struct scrub *scrub, uint64_t token);

bool scrub_claims(const struct scrub *scrub);
bool scrub_cancels(const struct scrub *scrub);

/* Returns the result of the last comparison of the legs, which the superblock may not have yet. */
struct verify_result scrub_result(const struct scrub *scrub);

/*
 * Returns the flaws (blocks of a leg that are unreadable or differ from the majority) that this node asks the
 * leader to record in the superblock. Returns NULL if the superblock has them already. While this node
 * compares the legs, it also returns NULL soon after a ballot, which limits the rate of ballots.
 */
const struct flaws *scrub_flaws_to_record(const struct scrub *scrub);

bool scrub_advance(struct scrub *scrub);

void scrub_check_waits(const struct scrub *scrub);

#endif
