/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tells a daemon that was stopped on purpose, as on a Pacemaker node in standby, from one that is missing. */
#ifndef DAEMON_CTL_ABSENCE_H
#define DAEMON_CTL_ABSENCE_H

#include "daemon/ctl/client/connection.h"

/*
 * `answer` is that of a request that has failed. Returns NULL if no daemon runs and nothing needs one: no mirror of
 * either kind has a device here, the service has not failed, and the daemon has not given up after its aborts.
 * Otherwise returns the problem with its advice, which may point into `answer`.
 *
 * It may run systemctl, and then changes PATH and LC_ALL of this process, as queries_begin() does.
 */
const char *daemon_trouble(const struct answer *answer);

#define NO_QUORUM_TEXT                                                                                       \
	"this node has no quorum, so no mirror can start on it. Next: start the other nodes. If they stay "  \
	"down, see the runbook in mirrorlog(7)"

/*
 * Returns true if corosync runs without quorum. Pacemaker starts no daemon then, so only corosync can tell such a
 * node from one in standby. This function changes the environment too.
 */
bool node_lacks_quorum(void);

#endif
