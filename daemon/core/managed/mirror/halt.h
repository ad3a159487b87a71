/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A node that cannot vote holds up the writes of all others (LEG-CHANGES 6.1).
 *
 * So it halts, in any phase, and thereby consents to every change. But no leg changes without the vote of an active node, so
 * only that node knows that its legs are current. A node with running devices therefore halts only for a member that can
 * continue.
 *
 * Example: node 2 loses leg 0, and the others propose to keep only that leg. After 5 s node 2 suspends its I/O and reports
 * that. Alone in the group, it would wait for the disk.
 */
#ifndef DAEMON_CORE_MANAGED_MIRROR_HALT_H
#define DAEMON_CORE_MANAGED_MIRROR_HALT_H

#include "daemon/core/managed/mirror/mirror.h"

bool halt_advance(struct mirror *mirror);

/* Ends the incarnation, whether or not another node gains by that. Returns false if the phase leaves nothing to do now. */
bool halt_now(struct mirror *mirror);

#endif
