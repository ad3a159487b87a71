/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * I/O on the legs and log devices of external tables. The operations are those of struct external_ports.
 *
 * Each open table has its own threads and descriptors (crew.h), so a hung device delays no other table. That
 * also lets a leg or log device be another external mirror.
 */
#ifndef DAEMON_PORT_EXTERNAL_DISKS_H
#define DAEMON_PORT_EXTERNAL_DISKS_H

#include "daemon/core/external/external.h"
#include "daemon/port/port.h"

/* Completions. They are called from the loop and may start further operations. */
struct external_disks_calls {
	void (*inspected)(void *context, uint64_t table, const struct external_inspection *inspection);
	void (*io_done)(void *context, uint64_t table, const struct external_io_result *result);
	void *context;
};

struct external_disks;

/* `daemon` identifies this daemon's I/O locks (io_lock.h). Returns 0 or a negative errno. */
int external_disks_new(const struct port_config *config, uint64_t daemon,
		       const struct external_disks_calls *calls, struct external_disks **ret_disks);

/* Waits a few seconds for I/O in progress, which does not complete. NULL is allowed. */
void external_disks_free(struct external_disks *disks);

void external_disks_inspect(struct external_disks *disks, uint64_t table, struct device_id device,
			    bool read_content);
void external_disks_open(struct external_disks *disks, uint64_t table, const struct target_layout *target,
			 const struct device_id *log_device);
void external_disks_close(struct external_disks *disks, uint64_t table);
void external_disks_read_log(struct external_disks *disks, uint64_t table, size_t size_bytes);
void external_disks_write_log(struct external_disks *disks, uint64_t table, const struct extent *extents,
			      size_t count, const uint8_t *data);
void external_disks_copy(struct external_disks *disks, uint64_t table, uint64_t offset_bytes,
			 uint64_t size_bytes);
void external_disks_flush(struct external_disks *disks, uint64_t table, enum external_io kind);

#endif
