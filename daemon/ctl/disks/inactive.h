/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Evidence that no node uses the mirror to which the disk `kept` belongs. The checks complain if they fail. */
#ifndef DAEMON_CTL_INACTIVE_H
#define DAEMON_CTL_INACTIVE_H

#include "daemon/ctl/disks/metadata.h"

bool is_same_mirror(const struct labelled_disk *disk, const struct labelled_disk *kept);

bool is_inactive_here(const struct arguments *arguments, const struct found_disks *found,
		      const struct labelled_disk *kept);

/* As far as the daemon on this node knows, if there is one, no node of the cluster has a write to the disks in flight. */
bool is_unused_in_cluster(const struct arguments *arguments, const struct found_disks *found,
			  const struct labelled_disk *kept);

/* Watches the disks for HEARTBEAT_WATCH_S. */
bool nobody_writes(const struct found_disks *found, const struct labelled_disk *kept);

/* No slot is in use. --assume-inactive overrides this check. */
bool slots_are_free(const struct found_disks *found, const struct labelled_disk *kept);

#endif
