/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads the legs' letters of external tables with a status query. The query waits for this daemon's replies, so the table helper
 * makes it: a thread that waits in the kernel would keep a killed daemon from ending.
 */
#ifndef DAEMON_PORT_DM_EXAMINER_H
#define DAEMON_PORT_DM_EXAMINER_H

#include "daemon/port/port.h"

struct examiner;

struct examiner *examiner_new(const struct port_config *config);

/* EFFECT_EXAMINE. Each one has its own process. The error is -ESTALE if the live table has no mirror with these legs there. */
void examiner_perform(struct examiner *examiner, const struct effect *effect);

/* Queries in progress continue, and get no event. NULL is allowed. */
void examiner_free(struct examiner *examiner);

/* In the table helper: print the status of the mirror target at "MAJOR:MINOR:SECTOR". Returns 0 or a negative errno. */
int examiner_serve(const char *place);

#endif
