/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What udev knows about a block device (libudev; hazard K18, bare paths). Any thread that shares the descriptor table of
 * the main thread: libudev reopens descriptors through /proc/self/fd.
 */
#ifndef DAEMON_PORT_UDEV_STATE_H
#define DAEMON_PORT_UDEV_STATE_H

#include <sys/types.h>

enum udev_state {
	UDEV_READY,	/* udev has processed the device, or does not run */
	UDEV_PENDING,	/* not processed yet, and udev has events in its queue */
	UDEV_UNSEEN,	/* not processed, and udev is idle: its event is on the way, or there is none */
	UDEV_MULTIPATH, /* claimed as a path, whether or not the map exists yet */
	UDEV_UNKNOWN,	/* the lookup failed */
};

enum udev_state udev_state_read(dev_t device);

/* Why the daemon does not use a disk in this state, to follow the disk's name; NULL if it does. */
const char *udev_state_objection(enum udev_state state);

#endif
