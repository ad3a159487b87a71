/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Resolves a mirror's name at activation. Two mirrors can share a name, and the disks of one mirror can
 * disagree about it after a rename ("Names" in protocol/RECORDS).
 */
#ifndef DAEMON_CORE_MANAGED_DISCOVERY_NAMING_H
#define DAEMON_CORE_MANAGED_DISCOVERY_NAMING_H

#include "daemon/core/managed/discovery/screening.h"

/*
 * Narrows the result of a search by name. If the nodes' local records give that name to exactly one of the
 * mirrors found, only that mirror's disks are copied to `ret_disks`, and otherwise all disks. `ret_disks`
 * must have room for `count`. Returns the number of disks copied.
 */
size_t naming_select(const struct context *context, const struct found_disk *disks, size_t count,
		     struct found_disk *ret_disks);

/*
 * Returns NULL if `disks`, from the search in `event`, belong to one mirror, and this node knows no other
 * mirror by that name. Otherwise returns why the activation is refused. That text is freed with the core's
 * current list of effects.
 */
const char *naming_check(const struct context *context, const struct screened_disk *disks, unsigned count,
			 const struct event *event);

/*
 * Returns the mirror's name from the superblocks in the epoch of `chosen`: the name that the command gave if
 * one of them has it, or else the name on the source. A rename does not make a superblock newer, so these
 * superblocks differ if the rename has not reached all disks.
 */
const char *naming_choose(const struct context *context, const struct superblock *chosen,
			  const struct screened_disk *disks, unsigned count);

#endif
