/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reports why the daemon aborts. The C library would write a failed assertion to stderr, which is often /dev/null. */
#ifndef DAEMON_ABORTS_ABORT_HANDLER_H
#define DAEMON_ABORTS_ABORT_HANDLER_H

#include "daemon/options.h"

/* From now on each abort of this process is logged, and a failed assertion is added to the abort file. Without this call, as in a
 * table helper, failed assertions go to syslog. `options` must outlive the daemon's work. */
void abort_handler_install(const struct options *options);

#endif
