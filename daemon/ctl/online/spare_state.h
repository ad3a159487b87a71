/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Whether `spare use` would accept a spare now. */
#ifndef DAEMON_CTL_SPARE_STATE_H
#define DAEMON_CTL_SPARE_STATE_H

#include "daemon/ctl/disks/inventory.h"

/* Returns "ready" or another keyword of mirrorlogctl(8). Where the keyword does not tell enough, the cause is written to stderr. */
const char *spare_state(const struct arguments *arguments, const struct found_disks *found,
			const struct labelled_disk *spare);

#endif
