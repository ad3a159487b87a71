/* SPDX-License-Identifier: GPL-2.0-or-later */
/* check-setup: how Pacemaker's scheduler would treat a primitive when something fails. */
#ifndef DAEMON_CTL_SETUP_REACTIONS_H
#define DAEMON_CTL_SETUP_REACTIONS_H

#include "daemon/ctl/setup/setup.h"

/* It must run only where and while `needed` does. */
void check_follows(struct setup *setup, xmlNode *follower, xmlNode *needed);

/* It must move when its node fails, but only after the fencing. */
void check_failover(struct setup *setup, xmlNode *resource);

bool starts_after(struct setup *setup, xmlNode *follower, xmlNode *needed);

#endif
