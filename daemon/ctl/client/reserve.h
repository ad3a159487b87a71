/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The reservation that a command needs to write to a disk that is not a member of its mirror (protocol/LEG-CHANGES 4). It
 * lasts until the process exits. What the command has read before it may be outdated. All failures are complained about.
 */
#ifndef DAEMON_CTL_RESERVE_H
#define DAEMON_CTL_RESERVE_H

#include "daemon/ctl/commands.h"

/* Each function takes the path of the disk that the command will write to, so that it need not wait for others; or one of: */
#define RESERVE_ANY_DISK NULL
#define RESERVE_NO_DISK	 "" /* the command calls reserve_again() once it has chosen one */

/* For the mirror that is active on this node under the command's NAME. Sets arguments->undrained. */
enum exit_status reserve(struct arguments *arguments, const char *path);

/* For another disk, or after the command has failed a leg. It fails if the `leg_count` legs have been renumbered by a removal. */
enum exit_status reserve_again(const struct arguments *arguments, const char *path, unsigned leg_count);

/* For a mirror that need not be active, on a node that need not run a daemon. */
enum exit_status reserve_if_possible(const struct arguments *arguments, const struct uuid *mirror,
				     const char *path);

#endif
