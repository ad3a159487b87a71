/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The reservation that a command needs before it writes to a disk that is not a member of its mirror (protocol/README, 7.2). It
 * lasts until the process exits. What the command has read before it may be outdated. All failures are complained about.
 */
#ifndef DAEMON_CTL_RESERVE_H
#define DAEMON_CTL_RESERVE_H

#include "daemon/ctl/commands.h"

/* For the mirror that is active on this node under the command's NAME. Sets arguments->undrained. */
enum exit_status reserve(struct arguments *arguments);

/* Wait until no node has I/O in flight to the disk of a leg that the command has failed since. */
enum exit_status reserve_again(const struct arguments *arguments);

/* For a mirror that need not be active, on a node that need not run a daemon. */
enum exit_status reserve_if_possible(const struct arguments *arguments, const struct uuid *mirror);

#endif
