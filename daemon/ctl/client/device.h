/* SPDX-License-Identifier: GPL-2.0-or-later */
/* /dev/mapper/NAME on this node, as the kernel reports it. */
#ifndef DAEMON_CTL_CLIENT_DEVICE_H
#define DAEMON_CTL_CLIENT_DEVICE_H

#include <stdint.h>
#include <sys/types.h>

#include <json-c/json.h>

/* The device of a mirror in the daemon's status; 0 if it does not exist here. */
dev_t mirror_device(struct json_object *mirror);

uint64_t device_size_bytes(dev_t device);

/* Something has mounted, opened or mapped the device, or the kernel cannot be asked. */
bool device_may_be_open(dev_t device);

/* This node has a device-mapper device of the mirror with this name or UUID, whether or not the daemon knows it. */
bool mirror_has_devices(const char *name);

constexpr size_t DEVICE_USER_BYTES = 1024;

/* For an open device, says who uses it, as in "is mounted on /srv". It also looks into other mount namespaces. */
const char *device_describe_user(dev_t device, char ret_text[DEVICE_USER_BYTES]);

#endif
