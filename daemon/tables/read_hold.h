/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The daemon's request to a running helper to keep reads suspended, because it has rejected a disk (hazard S5). */
#ifndef DAEMON_TABLES_READ_HOLD_H
#define DAEMON_TABLES_READ_HOLD_H

/* The daemon makes the request by giving the helper's lock file a size. */
bool read_hold_is_requested(void);

#endif
