/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What another program has done to a device-mapper device of a mirror. */
#ifndef DAEMON_CORE_MANAGED_DEVICE_DAMAGE_H
#define DAEMON_CORE_MANAGED_DEVICE_DAMAGE_H

#include "protocol/local/table_plan.h"

enum damage_kind {
	DAMAGE_NONE,
	DAMAGE_REMOVED,
	DAMAGE_RENAMED,
	DAMAGE_DISPLACED, /* removed or renamed, and another device has its name */
	DAMAGE_TABLE,
	DAMAGE_NODE, /* the file in /dev/mapper */
};

struct device_damage {
	enum damage_kind kind;
	char device[MIRROR_NAME_BYTES + 16]; /* the name that it should have */
};

/* Compares the devices with the plan, and must not block. If the plan has no size, it only looks for NAME. */
typedef struct device_damage inspect_fn(const struct table_plan *plan);

#endif
