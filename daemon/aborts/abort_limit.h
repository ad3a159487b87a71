/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * After five failed assertions within ten minutes, the daemon refuses to start until the administrator removes its abort files or
 * installs another version. The rule is here because systemd and the resource agent restart it without a limit, which is right
 * after a kill or a lack of memory.
 *
 * Aborts are counted in the run directory, so a restart waits for no disk. The refusal is also stored in the state directory:
 * Pacemaker fences a node whose daemon does not start, and would otherwise do so again after each reboot.
 */
#ifndef DAEMON_ABORTS_ABORT_LIMIT_H
#define DAEMON_ABORTS_ABORT_LIMIT_H

#include "daemon/options.h"

/* Call it with the daemon's locks held. On false, the refusal is logged and recorded, and the keeper has the kernel's socket. */
bool abort_limit_admit(const struct options *options);

#endif
