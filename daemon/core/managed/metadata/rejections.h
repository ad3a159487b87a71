/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Keeps the disks that the heartbeat check has rejected in the node record (protocol/RECORDS), because a bad
 * sector or a lost leg can later hide the evidence against them.
 */
#ifndef DAEMON_CORE_MANAGED_METADATA_REJECTIONS_H
#define DAEMON_CORE_MANAGED_METADATA_REJECTIONS_H

#include "daemon/core/managed/metadata/context.h"

/*
 * Record the rejection of `disk`, as it was just read, with the heartbeat count of `node`. A device with the
 * same UUID and a higher count is then known not to be the rejected one.
 */
void rejections_note(const struct context *context, const struct heartbeats *disk, enum disk_fault_kind kind,
		     node_id_t node);

/*
 * Copy another node's rejection of `disk` into this node's record, because that node may be absent at the
 * next attempt to activate.
 */
void rejections_adopt(const struct context *context, const struct heartbeats *disk);

/*
 * The recorded rejection that applies to `disk`; DISK_INTACT if there is none. `is_mapped` is true if this
 * node's leg devices use the disk.
 */
struct disk_fault rejections_judge(const struct context *context, const struct heartbeats *disk,
				   bool is_mapped);

#endif
