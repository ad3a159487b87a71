/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Operations on one device-mapper device (libdevmapper). Functions that return int return 0 or a negative errno,
 * and leave a message in failure.h. After an error, device_read(), device_identify() and device_read_status() leave an empty result.
 */
#ifndef DAEMON_TABLES_DEVICE_H
#define DAEMON_TABLES_DEVICE_H

#include "daemon/port/system/kernel_modules.h"
#include "daemon/tables/table_lines.h"

/* A device as device-mapper reports it. */
struct device {
	bool exists, suspended;
	bool live;   /* it has an active table */
	bool loaded; /* it has an inactive table */
	struct device_number number;
	struct table_line line; /* the first of the active table */
	bool has_tail;		/* that table has further lines */
};

struct device_identity {
	bool exists;
	char name[DEVICE_NAME_BYTES], uuid[DEVICE_UUID_BYTES];
	struct device_number number;
};

enum device_action { DEVICE_SUSPEND, DEVICE_RESUME };

/* Direct the error messages of libdevmapper to failure.h. Call it first. */
void device_library_init(void);

/* Call it before changing a device: udev may itself be waiting for the blocked I/O of the mirror. */
void device_disable_udev_sync(void);

/* It is no error if the device does not exist. Fails with -EEXIST if it has another uuid; NULL accepts any. */
int device_read(const char *name, const char *uuid, struct device *ret_device);

/* Look up a device by its name or, if that is NULL, by its uuid. It is no error if there is none. */
int device_identify(const char *name, const char *uuid, struct device_identity *ret_identity);

/* Read the status line of the active table. Its type is empty if there is no table. */
int device_read_status(const char *name, struct table_line *ret_status);

int device_create(const char *name, const char *uuid, struct device *ret_device);

/* For a module that the kernel has just tried to load. Returns -ENOPKG if that is known to have failed, and otherwise 0. */
int device_blame_module(enum kernel_module module);

/* Load an inactive table of these targets, one after the other. */
int device_load(const char *name, const struct table_line *lines, size_t count);

/* udev does not probe an `internal` device. */
int device_rename(const char *name, const char *new_name, bool internal);

/* Send a message to the first target. `ret_response` may be NULL; the caller frees what is stored there. */
int device_message(const char *name, const char *message, char **ret_response);

/* Discard the inactive table. */
int device_clear(const char *name);

/* Suspend or resume. A resume activates the inactive table. udev does not probe an `internal` device. */
int device_switch(enum device_action action, const char *name, bool flush, bool internal);

/*
 * Wait until the inactive table of a mirror has received its sync count. The count must be "all regions", which the
 * daemon reports only before the table is resumed. Otherwise the kernel never reads from the other leg when the first
 * one fails (hazard K3, full sync count). The kernel requests the count as soon as the table is loaded. A status query
 * makes the same request later, and the daemon replies in order.
 */
void device_wait_for_sync_count(const char *name);

/* With `deferred`, an open device is removed when it is closed. Otherwise retry for 5 s, because udev may have it open. */
int device_remove(const char *name, bool deferred);

/* As `blockdev --setro`. Before Linux 5.12, a new table clears the flag. */
int device_set_read_only(struct device_number number, bool is_read_only);

bool device_has_node(const char *name, struct device_number number);

/* Make sure that /dev/mapper/NAME exists. libdevmapper creates it if udev is not running or takes too long. */
int device_make_node(const char *name, struct device_number number);

/* Carry out the changes in /dev/mapper that libdevmapper has queued. */
void device_update_nodes(void);

/* Have the kernel load the module of a target in advance. When a leg fails, the disk with the modules may fail too. */
void device_load_target_module(const char *target);

#endif
