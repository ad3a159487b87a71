/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Remembers the disks whose heartbeats have shown that they were rolled back or overwritten, because a bad
 * sector or a lost leg can later hide that evidence. They are listed in the record that this node keeps of
 * the mirror on its local disk (protocol/RECORDS).
 */
#ifndef DAEMON_CORE_MANAGED_METADATA_REJECTIONS_H
#define DAEMON_CORE_MANAGED_METADATA_REJECTIONS_H

#include "daemon/core/managed/metadata/context.h"

/*
 * Record on this node's local disk that the heartbeat check has rejected `disk`, together with the heartbeat
 * count of `node` that was just read from it. A device with the same UUID and a higher count is then known
 * not to be the rejected one.
 */
void rejections_note(const struct context *context, const struct heartbeats *disk, enum disk_fault_kind kind,
		     node_id_t node);

/*
 * If another node has recorded `disk` as rolled back or overwritten, record that on this node too, because
 * the other node may be absent at the next attempt to activate.
 */
void rejections_adopt(const struct context *context, const struct heartbeats *disk);

/*
 * The fault for which some node has rejected `disk` earlier, and has recorded that on its local disk;
 * DISK_INTACT if there is none. `is_mapped` is true if this node's kernel already uses the disk as a leg.
 */
struct disk_fault rejections_judge(const struct context *context, const struct heartbeats *disk,
				   bool is_mapped);

#endif
