/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Writes this node's slot (slot.h), and reads the slot headers of all nodes (peers.h). */
#ifndef DAEMON_CORE_MANAGED_METADATA_SLOT_IO_H
#define DAEMON_CORE_MANAGED_METADATA_SLOT_IO_H

#include "daemon/core/managed/metadata/disk_io.h"

/*
 * True if a change of the slot must be written now, and no slot write is in flight. During the back-off after
 * an error, this returns false and arms the timer.
 */
bool slot_io_write_is_due(const struct context *context);

/* Begin writing the slot's changes to `legs`. Returns true if all changes are durable without a write. */
bool slot_io_write(const struct context *context, leg_set_t legs);

/* Handle the end of a slot write. Returns true if the slot headers were read right after that write. */
bool slot_io_write_ended(const struct context *context, const struct disk_request *write,
			 const struct event *event);

/* Begin a read of the slot headers if one was requested with peers_ask(). */
void slot_io_read_headers(const struct context *context);

/*
 * True if the last slot write or the last read of the slot headers has failed, and the back-off before its
 * retry has not ended.
 */
bool slot_io_fails(const struct context *context);

/* End the back-off, so that a failed slot write or read of the headers is retried at once. */
void slot_io_retry(const struct context *context);

void slot_io_check_waits(const struct context *context);

#endif
