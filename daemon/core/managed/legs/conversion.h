/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The conversion of a mirror from superblock version 1 to version 2, which has ballots.
 *
 * The first ballot converts the mirror, and the leader begins it as soon as it can. Until then this daemon
 * serves the mirror, but neither writes a superblock nor votes. So a daemon of an older release without
 * ballots, which can lead only under version 1, cannot change any leg while this node uses the mirror.
 */
#ifndef DAEMON_CORE_MANAGED_LEGS_CONVERSION_H
#define DAEMON_CORE_MANAGED_LEGS_CONVERSION_H

#include "daemon/core/managed/metadata/context.h"

/*
 * Returns a node outside the CPG group that may be running the mirror with an old daemon without ballots,
 * while the superblock still has version 1; NODE_NONE if there is none. The first ballot converts the
 * superblock to version 2. The old daemon would not notice that, so no ballot may begin while there is such a
 * node.
 */
node_id_t conversion_obstacle(const struct context *context);

#endif
