/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The limit on a block device's dirty page cache: max_ratio_fine, min_ratio_fine and strict_limit of its backing device info (BDI),
 * from Linux 6.2 on.
 *
 * A note in the run directory records what the daemon has set. Any other value is the administrator's, and is never changed.
 * Without a note, only the kernel's defaults are changed. No disk I/O. Any thread.
 */
#ifndef DAEMON_PORT_DISK_BDI_LIMIT_H
#define DAEMON_PORT_DISK_BDI_LIMIT_H

#include <stdint.h>
#include <sys/types.h>

/*
 * `device_count` is how many devices have a limit, including this one.
 * Returns 0, -EEXIST if the administrator has set a limit, -EOPNOTSUPP on an older kernel, or another negative errno.
 */
int bdi_limit_set(const char *run_dir, dev_t device, uint64_t bytes, unsigned device_count);

/* Restores the kernel's defaults if the limit is the daemon's. The device need not exist any more. */
void bdi_limit_clear(const char *run_dir, dev_t device);

#endif
