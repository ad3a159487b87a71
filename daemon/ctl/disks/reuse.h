/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Whether a disk may be taken from the mirror whose superblock it has. The checks complain if they fail, and --wipe overrides none. */
#ifndef DAEMON_CTL_REUSE_H
#define DAEMON_CTL_REUSE_H

#include "daemon/ctl/disks/inventory.h"

/* The disk is no member of a mirror that a node uses. No lock of this host tells that. */
bool reuse_is_free(const struct found_disks *found, const char *path);

/* The disk is no leg of any mirror, whether that is active or not, other than `except`, which may be NULL. */
bool reuse_is_no_leg(const struct found_disks *found, const char *path, const struct found_mirror *except);

/* A daemon may take a spare at any moment. */
bool reuse_is_no_spare(const struct found_disks *found, const char *path);

#endif
