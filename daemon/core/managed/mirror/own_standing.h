/* SPDX-License-Identifier: GPL-2.0-or-later */
/* This node's own standing, and the records that tell it to the group. metadata/standing.c decodes them. */
#ifndef DAEMON_CORE_MANAGED_MIRROR_OWN_STANDING_H
#define DAEMON_CORE_MANAGED_MIRROR_OWN_STANDING_H

#include "daemon/core/managed/metadata/standing.h"

struct mirror;

/* Call when no step is left. The other functions give this result, so they are not for use within a step. */
void own_standing_update(struct mirror *mirror);

enum standing own_standing(const struct mirror *mirror);

/* Without its stamp. */
struct record_mirror own_standing_mirror_record(const struct mirror *mirror);
struct record_ended own_standing_ended_record(const struct mirror *mirror);

/* A frozen node has SERVICE_INCARNATIONS of them. Those with incarnation 0 are not sent. */
struct record_frozen own_standing_frozen_record(const struct mirror *mirror, unsigned index);

#endif
