/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The request queues that schedule and throttle a device's I/O. A queue has the kernel's name of its disk, such as "sda", because
 * the paths of an NVMe namespace have no device number. No disk I/O. Any thread.
 */
#ifndef DAEMON_PORT_SYSTEM_DISK_QUEUE_H
#define DAEMON_PORT_SYSTEM_DISK_QUEUE_H

#include <stddef.h>
#include <sys/types.h>

#define QUEUE_NAME_BYTES 32

#define QUEUE_BFQ_CONSEQUENCE "beside a reader, the mirror's writes almost stop"
#define QUEUE_BFQ_HELP "echo mq-deadline >/sys/block/%s/queue/scheduler, and keep that with a udev rule"

/* Visits the first queue on each way down from the device. Those below it, such as the paths of a multipath map, have no say. */
typedef void queue_visit_fn(void *context, const char *queue);
void disk_queues_visit(dev_t device, queue_visit_fn *visit, void *context);

/* The first line of a file in /sys/block/QUEUE. Writing returns 0 or a negative errno, and may wait for all requests of the disk. */
bool disk_queue_read(const char *queue, const char *name, char *ret_text, size_t size);
int disk_queue_write(const char *queue, const char *name, const char *text);

bool disk_queue_has_bfq(const char *queue);
bool disk_queue_has_no_path(const char *queue); /* only a multipath map can */

#endif
