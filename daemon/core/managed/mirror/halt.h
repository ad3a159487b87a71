/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides when this node halts. A node that cannot vote for a leg failure holds up the writes of all others
 * (LEG-CHANGES 6.1).
 *
 * So such a node halts, in any phase: it ends its I/O, and the others continue without its vote. But a halted
 * node no longer knows that its legs are current, because they can now change without it. A node whose
 * devices are running therefore halts only if that lets another member continue.
 *
 * Example: node 2 loses leg 0, and the others propose to keep only that leg. After 5 s node 2 suspends its
 * I/O and reports that. If it were alone in the group, it would wait for the disk instead.
 */
#ifndef DAEMON_CORE_MANAGED_MIRROR_HALT_H
#define DAEMON_CORE_MANAGED_MIRROR_HALT_H

#include "daemon/core/managed/mirror/mirror.h"

bool halt_advance(struct mirror *mirror);

/*
 * Halts this node's I/O to the mirror, whether or not that lets another node continue. Returns true if the
 * mirror has entered another phase.
 */
bool halt_now(struct mirror *mirror);

#endif
