/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Has the table helper make the devices of mirrors, of several at once, each with one helper at a time. */
#ifndef DAEMON_PORT_TABLES_H
#define DAEMON_PORT_TABLES_H

#include "daemon/port/port.h"

struct tables;

struct tables *tables_new(const struct port_config *config);

/* EFFECT_TABLES and EFFECT_ROUTE. A helper first waits for the one that a former daemon may have left. */
void tables_perform(struct tables *tables, const struct effect *effect);

/* EFFECT_HOLD_READS. It gives the helper's lock file a size, which needs no space; see daemon/tables/read_hold.h. */
void tables_hold_reads(struct tables *tables, const struct effect *effect);

/* Helpers at work go on. NULL is allowed. */
void tables_free(struct tables *tables);

#endif
