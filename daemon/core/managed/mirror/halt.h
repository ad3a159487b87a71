/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A node that holds up the others halts, in any phase (LEG-CHANGES 6.1).
 *
 * No leg changes without the vote of an active node, so that node knows that its legs are current. To halt is to consent to every
 * change, and gives up that knowledge. So a node with running devices halts only for a member that can continue.
 */
#ifndef DAEMON_CORE_MANAGED_MIRROR_HALT_H
#define DAEMON_CORE_MANAGED_MIRROR_HALT_H

#include "daemon/core/managed/mirror/mirror.h"

bool halt_advance(struct mirror *mirror);

/* Ends the incarnation, whether or not another node gains by that. Returns false if the phase leaves nothing to do now. */
bool halt_now(struct mirror *mirror);

#endif
