/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides this node's standing, which is its state in the mirror: joining, running, stopped (its I/O has
 * ended) or frozen (its I/O waits in suspended leg devices). It also builds the records that report it to the
 * CPG group. metadata/standing.c interprets those records.
 */
#ifndef DAEMON_CORE_MANAGED_MIRROR_OWN_STANDING_H
#define DAEMON_CORE_MANAGED_MIRROR_OWN_STANDING_H

#include "daemon/core/managed/metadata/standing.h"

struct mirror;

/*
 * Computes and stores the state that this node reports for the mirror. Call it when the mirror has no step
 * left. The other functions here use the stored result, so they must not be called within a step.
 */
void own_standing_update(struct mirror *mirror);

enum standing own_standing(const struct mirror *mirror);

/*
 * Builds the record in which this node broadcasts its state in the mirror, except for the field `stamp`,
 * which node/reporter.c sets.
 */
struct record_mirror own_standing_mirror_record(const struct mirror *mirror);
struct record_ended own_standing_ended_record(const struct mirror *mirror);

/*
 * Builds the broadcast record FROZEN, which says that this node has suspended all its leg devices. There is
 * one record for each of the node's last incarnations (activation IDs). `index` must be below
 * SERVICE_INCARNATIONS. A record with incarnation 0 is not sent.
 */
struct record_frozen own_standing_frozen_record(const struct mirror *mirror, unsigned index);

#endif
