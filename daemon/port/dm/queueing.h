/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Has the table helper fail the I/O that a multipath map has queued (daemon/tables/multipath.h). */
#ifndef DAEMON_PORT_DM_QUEUEING_H
#define DAEMON_PORT_DM_QUEUEING_H

#include "daemon/port/port.h"

struct queueing;

struct queueing *queueing_new(const struct port_config *config);

/* EFFECT_FAIL_QUEUED. Ignored for other kinds of disk, and while a helper is at work on that map. */
void queueing_perform(struct queueing *queueing, const struct effect *effect);

/* Helpers at work go on. NULL is allowed. */
void queueing_free(struct queueing *queueing);

#endif
