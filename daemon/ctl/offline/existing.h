/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What `create` does if a mirror with its NAME exists: it compares that mirror with the command, and writes nothing. */
#ifndef DAEMON_CTL_OFFLINE_EXISTING_H
#define DAEMON_CTL_OFFLINE_EXISTING_H

#include "daemon/ctl/disks/turn.h"

/* Returns true, with the command's exit status, unless the name is free or an interrupted adoption is to be continued. If `turn`
 * is lost, that status is a failure without a complaint. */
bool existing_mirror_decides(const struct arguments *arguments, struct turn *turn,
			     enum exit_status *ret_status);

#endif
