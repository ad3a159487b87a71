/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * I/O on the legs and log devices of external tables.
 *
 * Each open table has its own threads and descriptors (crew.h), so a hung device delays no other table. That
 * also lets a leg or log device be another external mirror.
 */
#ifndef DAEMON_PORT_EXTERNAL_DISKS_H
#define DAEMON_PORT_EXTERNAL_DISKS_H

#include "daemon/core/external/external.h"
#include "daemon/port/port.h"

struct external_disks;

/* `daemon` identifies this daemon's I/O locks (io_lock.h). Returns 0 or a negative errno. */
int external_disks_new(const struct port_config *config, uint64_t daemon, struct external_disks **ret_disks);

/* Waits a few seconds for I/O in progress, which does not complete. NULL is allowed. */
void external_disks_free(struct external_disks *disks);

/* EFFECT_INSPECT, EFFECT_TABLE_IO. */
void external_disks_perform(struct external_disks *disks, const struct effect *effect);

#endif
