/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Only the metadata tells where a mirror's contents are, so `destroy` must not erase it before a release. */
#ifndef DAEMON_CTL_STRANDING_H
#define DAEMON_CTL_STRANDING_H

#include "daemon/ctl/disks/inventory.h"

/* The mirror began as an adopted LUN or md member, and a disk other than `except`, which may be NULL, has a whole copy. */
bool stranding_threatens(const struct found_mirror *mirror, const struct labelled_disk *except);

/*
 * A release does not change the other disks, so they cannot tell it from the loss of a leg. A note in the run directory lets a
 * `destroy` that follows on this node proceed.
 */
void stranding_note_release(const struct arguments *arguments, const struct found_mirror *mirror,
			    const struct labelled_disk *released);

/* False, with a complaint, if the mirror was adopted or has contents that libblkid knows, and no disk has just been released. */
bool stranding_is_excluded(const struct arguments *arguments, const struct found_mirror *mirror);

#endif
