/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The devices that external tables name. If config->disks_dir is set, device MAJOR:MINOR is the file of that name
 * in the directory, and no device of the host is touched. Any thread.
 */
#ifndef DAEMON_PORT_DEVICE_H
#define DAEMON_PORT_DEVICE_H

#include "daemon/port/port.h"
#include "protocol/kernel/mirror_target.h"

/* Open with the flags of open(2). May block. Returns a descriptor or a negative errno. */
int device_open(const struct port_config *config, struct device_id device, int flags);

/* Returns 0, -ENOTBLK if the path is not a block device, or another negative errno. */
int device_resolve(const char *path, struct device_id *ret_device);

/* Read the legs' letters of a live mirror target without causing a log request. Returns 0 or a negative errno: -EOPNOTSUPP before
 * Linux 5.18, and -ESTALE if the live table has no mirror with these legs there. */
int device_read_letters(const struct port_config *config, const struct target_layout *target,
			struct leg_letters *ret_letters);

/* As preloaded_legs() of struct external_host. Causes no log request and no I/O on a disk. */
leg_mask_t device_preloaded_legs(const struct port_config *config, const struct target_layout *target);

/* These read sysfs, which does not wait for the device. An unknown device gives false. */

/* True if this is a suspended device-mapper device. */
bool device_is_suspended(const struct port_config *config, struct device_id device);
/* True if this device, or any device below it, is suspended: a read may then block until the resume. */
bool device_stack_is_suspended(const struct port_config *config, struct device_id device);
bool device_has_reads_in_flight(const struct port_config *config, struct device_id device);
/* The kernel does not count a write that waits in a suspended device, or inside dm-crypt, dm-delay or dm-thin. */
bool device_has_writes_in_flight(const struct port_config *config, struct device_id device);

/* Replace `name` with the present name of a device-mapper device, if it has one. */
void device_update_name(const struct port_config *config, struct device_id device,
			char name[TARGET_NAME_BYTES]);

#endif
