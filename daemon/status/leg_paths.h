/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Finds the paths and WWIDs of the legs of external tables in sysfs. It remembers them, because a disk that is lost vanishes from there. */
#ifndef DAEMON_STATUS_LEG_PATHS_H
#define DAEMON_STATUS_LEG_PATHS_H

#include "daemon/status/external_legs.h"

struct leg_paths;

struct leg_paths *leg_paths_new(void);
void leg_paths_free(struct leg_paths *paths);

/* Look up the legs that are new in this status, and forget those that it lacks. */
void leg_paths_follow(struct leg_paths *paths, const struct external_status *status);

/* Gives the present path of a device, or else the last one. It borrows `paths`. */
struct leg_namer leg_paths_namer(struct leg_paths *paths);

#endif
