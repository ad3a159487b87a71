/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the kernel says about a block device: what it is part of, what it is called, who uses it. */
#ifndef DAEMON_PORT_SYSFS_H
#define DAEMON_PORT_SYSFS_H

#include <limits.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "common/disk_name.h"

/* Device-mapper does not prevent cycles between tables, so walks through a stack of devices are limited. */
#define STACK_DEPTH_MAX 16

/* The first line of a file in /sys/dev/block/MAJOR:MINOR, without blanks around it. False and empty when there is none. */
bool sysfs_read(dev_t device, const char *name, char *ret_text, size_t size);

/* A file there with one decimal number, or one line. Writing returns 0 or a negative errno. */
bool sysfs_read_number(dev_t device, const char *name, uint64_t *ret_number);
int sysfs_write_number(dev_t device, const char *name, uint64_t number);
int sysfs_write(dev_t device, const char *name, const char *text);

/* Like sysfs_read(), for any file of sysfs. */
bool sysfs_read_path(const char *path, char *ret_text, size_t size);
bool sysfs_read_device(const char *path, dev_t *ret_device); /* a file "dev" */

/* Visits the devices in a device's directory "holders" or "slaves", or all block devices. */
typedef void sysfs_visit_fn(void *context, dev_t device);
void sysfs_visit(dev_t device, const char *directory, sysfs_visit_fn *visit, void *context);
void sysfs_visit_all(sysfs_visit_fn *visit, void *context);

/* The beginning of a binary file there. False when it is missing or shorter. */
bool sysfs_read_bytes(dev_t device, const char *name, void *ret_bytes, size_t size);

/* One of the files that match the glob(7) pattern has `text` as its first line. */
bool sysfs_any_reads(const char *pattern, const char *text);

/* The disk that this is a partition of, or the device itself. */
dev_t sysfs_whole_disk(dev_t device);

/* The logical sector size of a disk or partition; 0 if it is unknown. */
unsigned long sysfs_sector_bytes(dev_t device);

/* For messages: the name in /dev/mapper with control characters escaped, or else MAJOR:MINOR. Returns `ret_name`. */
#define SYSFS_NAME_BYTES 128
const char *sysfs_device_name(dev_t device, char ret_name[SYSFS_NAME_BYTES]);

/* Vendor and model; for a loop device its file, for device-mapper its name. May be empty. */
void sysfs_model(dev_t device, char *ret_text, size_t size);

/*
 * The WWID as the kernel reports it, printable; empty if there is none. A multipath map has that of its paths, and a
 * partition that of its disk with "-partN". Causes no I/O.
 */
void sysfs_wwid(dev_t device, char ret_wwid[WWID_BYTES]);

/* Two paths to one disk have one WWID, also where no multipath device joins them. */
bool sysfs_is_same_disk(dev_t a, dev_t b);

/* Visits the device and then all below it, with the whole disk in place of a partition. */
void sysfs_visit_stack(dev_t device, sysfs_visit_fn *visit, void *context);

/* True if `match_fn` accepts one of those. */
bool sysfs_stack_matches(dev_t device, bool (*match_fn)(dev_t disk));

/* True if the device is an NVMe namespace with the kernel's native multipathing, or lies on one. */
bool sysfs_is_nvme_multipath(dev_t device);

/* True if `path` no longer leads to the disk that had this device number and WWID. Major 0 is a file. Causes no I/O on the disk. */
bool sysfs_disk_is_gone(const char *path, uint32_t major, uint32_t minor, const char *wwid);

/* The device on top of it, as of multipath or LVM; 0 when there is none. */
dev_t sysfs_holder(dev_t device);

/* What to say of a device below `holder`: "is part of the device md5". */
void sysfs_describe_holder(dev_t holder, char *ret_text, size_t size);

/* The first mount point of the device in a file /proc/PID/mountinfo. Returns false if there is none. */
bool sysfs_find_mount(const char *mountinfo, dev_t device, char ret_where[PATH_MAX]);

/* Who uses the device or one of its partitions: "is mounted on /srv". Returns false when nobody is found. */
bool sysfs_user(dev_t device, char *ret_text, size_t size);

#endif
