/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Keeps a command that names a mirror from changing another owner's mirror of that name (protocol/RECORDS). */
#ifndef DAEMON_CTL_EXPECTED_H
#define DAEMON_CTL_EXPECTED_H

#include "daemon/ctl/disks/inventory.h"

/* Complains if the command's first word is a name by which this node knows another mirror, which it does not see. */
bool mirror_is_expected(const struct arguments *arguments, const struct found_disks *found,
			const struct found_mirror *mirror);

#endif
