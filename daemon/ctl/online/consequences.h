/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What a leg change does to the redundancy, the leg numbers, the site of the source and the tie. It is found by applying the change
 * to a copy of the superblock as the daemons do, and comparing.
 */
#ifndef DAEMON_CTL_CONSEQUENCES_H
#define DAEMON_CTL_CONSEQUENCES_H

#include "daemon/ctl/client/leg_status.h"

/* Print one line for each, also for the end of a rebuild. `legs` is from before the change, which has their numbers. */
void consequences_print(const char *name, const struct legs *legs, struct leg_change change);

#endif
