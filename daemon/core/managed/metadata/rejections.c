/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/metadata/rejections.h"

#include "daemon/core/managed/node/records.h"

/*
 * True if the disk has heartbeats, or some node's local record of the mirror lists it. A disk that was never
 * used must not be recorded as overwritten, because it looks so while `keep` or `replace` is still preparing
 * it.
 */
static bool was_used(const struct host *host, const struct heartbeats *disk)
{
	for (unsigned i = 0; i < SLOTS_MAX; i++)
		if (disk->nodes[i].stored > 0)
			return true;
	NODE_FOREACH (node, host->replica.members | node_bit(host->config.node)) {
		const struct node_record *record = records_of(host, node, &disk->mirror);

		if (record != NULL && node_record_disk(record, &disk->disk) != NULL)
			return true;
	}
	return false;
}

/*
 * True if the recorded rejection applies to this device. The rejected device may have been a copy with the
 * same UUID, and a higher heartbeat count than the recorded one shows that this is the original. An
 * overwritten disk may have been recorded without a count. Its rejection then applies only while a heartbeat
 * block is unreadable, because the foreign data would otherwise be visible on this device.
 */
static bool applies(const struct rejection *rejection, const struct heartbeats *disk)
{
	const struct heartbeat_history *history = &disk->nodes[rejection->node - 1];

	return history->newest.count <= rejection->count &&
	       (rejection->kind == DISK_STALE || rejection->count > 0 || history->has_marker);
}

static struct rejection find(const struct context *context, const struct heartbeats *disk, node_set_t nodes)
{
	NODE_FOREACH (node, nodes) {
		const struct node_record *record = records_of(context->host, node, &disk->mirror);
		const struct recorded_disk *known = record != NULL ? node_record_disk(record, &disk->disk)
								   : NULL;

		if (known != NULL && known->rejection.kind != DISK_INTACT && applies(&known->rejection, disk))
			return known->rejection;
	}
	return (struct rejection){.kind = DISK_INTACT};
}

static void store(const struct context *context, const struct heartbeats *disk, struct rejection rejection)
{
	struct node_record *record = records_change(context->host,
						    records_open(context->host, &disk->mirror));

	node_record_add_disk(record, &disk->disk, &context->superblock)->rejection = rejection;
}

/*
 * Only disks that were rolled back (DISK_STALE) or overwritten are recorded as rejected. The other faults,
 * such as a second host with the same node ID, concern a host or a device number, and not the data on the
 * disk.
 */
void rejections_note(const struct context *context, const struct heartbeats *disk, enum disk_fault_kind kind,
		     node_id_t node)
{
	const struct heartbeat_history *history = &disk->nodes[node - 1];

	if ((kind != DISK_STALE && (kind != DISK_OVERWRITTEN || !was_used(context->host, disk))) ||
	    find(context, disk, node_bit(context->node)).kind != DISK_INTACT)
		return;
	store(context, disk,
	      (struct rejection){.kind = kind,
				 .node = node,
				 .count = history->newest.count + history->hidden});
}

void rejections_adopt(const struct context *context, const struct heartbeats *disk)
{
	struct rejection rejection = find(context, disk, ALL_NODES);

	if (rejection.kind != DISK_INTACT && find(context, disk, node_bit(context->node)).kind == DISK_INTACT)
		store(context, disk, rejection);
}

/*
 * Normally a rejection that any node has recorded counts. But if the mirror is in use and all heartbeats on
 * the disk are readable, only this node's own record does. The heartbeats are then better evidence than the
 * record of another node, which may have rejected a copy of the disk.
 */
struct disk_fault rejections_judge(const struct context *context, const struct heartbeats *disk,
				   bool is_mapped)
{
	bool is_used = is_mapped || replica_running_node(&context->host->replica, &disk->mirror,
							 ~node_bit(context->node)) != NODE_NONE;
	struct rejection rejection;

	for (unsigned i = 0; i < SLOTS_MAX; i++)
		is_used &= !disk->nodes[i].has_marker;
	rejection = find(context, disk, is_used ? node_bit(context->node) : ALL_NODES);
	return rejection.kind != DISK_INTACT ? heartbeats_fault(disk, rejection.kind, rejection.node)
					     : (struct disk_fault){.kind = DISK_INTACT};
}
