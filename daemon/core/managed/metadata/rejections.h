/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Keeps rejected disks in the node record, because a bad sector or a lost leg can later hide the evidence against them. */
#ifndef DAEMON_CORE_MANAGED_METADATA_REJECTIONS_H
#define DAEMON_CORE_MANAGED_METADATA_REJECTIONS_H

#include "daemon/core/managed/metadata/context.h"

/* `disk` is as it was just read. A later heartbeat of `node` would show that a device is not this one. */
void rejections_note(const struct context *context, const struct heartbeats *disk, enum disk_fault_kind kind,
		     node_id_t node);

/* Copies another node's rejection of a refused disk, because that node may be absent at the next attempt. */
void rejections_adopt(const struct context *context, const struct heartbeats *disk);

/* The recorded rejection that counts against the disk; DISK_INTACT if there is none. `is_mapped`: this node's devices use it. */
struct disk_fault rejections_judge(const struct context *context, const struct heartbeats *disk,
				   bool is_mapped);

#endif
