/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The wait with which a leg change ends. */
#ifndef DAEMON_CTL_ONLINE_WAIT_H
#define DAEMON_CTL_ONLINE_WAIT_H

#include "daemon/ctl/commands.h"

/* Returns when this node's devices have followed the change, and so refuse or accept discards. After 30 s it only warns. */
void wait_for_reload(const struct arguments *arguments);

#endif
