/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What another program has done to a device-mapper device of a mirror, or what keeps that device from changing. */
#ifndef DAEMON_CORE_MANAGED_DEVICE_DAMAGE_H
#define DAEMON_CORE_MANAGED_DEVICE_DAMAGE_H

#include "protocol/local/table_plan.h"

enum damage_kind {
	DAMAGE_NONE,
	DAMAGE_REMOVED,
	DAMAGE_RENAMED,
	DAMAGE_DISPLACED, /* the device was removed or renamed, and another one has its name */
	DAMAGE_TABLE,
	DAMAGE_NODE, /* the device's file in /dev/mapper is missing, or leads to another device */
	DAMAGE_FILE, /* that file is no block device */

	/* The mirror works with these, but a promotion, demotion or deactivation may not. */
	OBSTACLE_FILE,	      /* as DAMAGE_FILE, on a standby */
	OBSTACLE_HELD,	      /* an internal device of a standby is in use */
	OBSTACLE_UNPROTECTED, /* nothing would prevent that */
	OBSTACLE_OPEN,	      /* a device that is being removed is in use */
};

struct device_damage {
	enum damage_kind kind;
	char device[MIRROR_NAME_BYTES + 16]; /* the name that the damaged device should have */
	char text[256]; /* for DAMAGE_NODE and a device that is in use, as in "is mounted on /srv" */
};

/*
 * Compares the mirror's device-mapper devices with `plan`, which describes how they should be, and returns
 * any change that another program has made. It must not block. If the size in `plan` is 0, it only checks
 * that the device NAME exists. With `remove`, it only looks for the user of NAME or, unless `standby` says that
 * the other devices stay, of those.
 */
typedef struct device_damage inspect_fn(const struct table_plan *plan);

#endif
