/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "protocol/disk/superblock_v1.h"
#include "tests/scenarios/disk_incidents.h"

#include <string.h>

#define TWIN_BOOT 0x7717

const struct control_request ACTIVATION = {.type = CONTROL_ACTIVATE, .name = MIRROR};
const struct control_request DEGRADED_ACTIVATION = {.type = CONTROL_ACTIVATE,
						    .name = MIRROR,
						    .degraded = true};
const struct control_request FORCED_ACTIVATION = {.type = CONTROL_ACTIVATE,
						  .name = MIRROR,
						  .degraded = true,
						  .force = true};

struct small_cluster *cluster_active_on(node_id_t nodes)
{
	struct small_cluster *cluster = cluster_new(true);

	for (node_id_t node = 1; node <= nodes; node++)
		activate(cluster, node);
	pass_ms(cluster, 2 * INTERVAL_MS + INTERVAL_MS / 2);
	return cluster;
}

void node_crashes(struct small_cluster *cluster, node_id_t node)
{
	node_kill_daemon(cluster, node);
	node_is_dead(cluster, node);
	node_start(cluster, node, true);
}

void fail_leg(struct small_cluster *cluster, unsigned leg)
{
	struct superblock label = label_on_disk(cluster, 1 - leg);

	leg_changes(cluster, leg, LEG_OUT, &label.legs[leg].disk);
}

static void await_rebuild(struct small_cluster *cluster)
{
	pass_ms(cluster, 2 * INTERVAL_MS);
	assert_both_legs_in_sync(cluster);
}

void re_add_leg(struct small_cluster *cluster, unsigned leg)
{
	struct superblock label = label_on_disk(cluster, 1 - leg);

	leg_changes(cluster, leg, LEG_BUILDING, &label.legs[leg].disk);
	await_rebuild(cluster);
}

void begin_replacement(struct small_cluster *cluster, unsigned leg)
{
	struct superblock label = label_on_disk(cluster, 1 - leg);
	uint8_t *metadata = metadata_on_disk(cluster, leg);

	memset(metadata, 0, label.data_offset_bytes);
	label.legs[leg].disk.bytes[0]++;
	label.legs[leg].state = LEG_BUILDING;
	label.self = leg;
	label.generation = 1;
	superblock_encode(&label, metadata + (size_t)superblock_block(1) * BLOCK_BYTES);
	leg_changes(cluster, leg, LEG_BUILDING, &label.legs[leg].disk);
}

void replace_leg(struct small_cluster *cluster, unsigned leg)
{
	begin_replacement(cluster, leg);
	await_rebuild(cluster);
}

struct heartbeats heartbeats_on_disk(struct small_cluster *cluster, unsigned leg)
{
	struct superblock label = label_on_disk(cluster, leg);
	struct heartbeats heartbeats;

	heartbeats_init(&heartbeats, &label, metadata_on_disk(cluster, leg));
	return heartbeats;
}

void twin_writes_heartbeat(struct small_cluster *cluster, unsigned leg, node_id_t node)
{
	struct heartbeats found = heartbeats_on_disk(cluster, leg);
	struct heartbeat next = found.nodes[node - 1].newest;

	if (next.count == 0)
		next.count = heartbeats_base(&found);
	next.disk = found.disk;
	next.count++;
	next.boot = TWIN_BOOT;
	next.active = true;
	heartbeat_encode(&next, node,
			 metadata_on_disk(cluster, leg) + heartbeat_block_offset(node, next.count));
}

void assert_contains(const char *text, const char *words)
{
	if (strstr(text, words) == NULL)
		fail_msg("\"%s\" lacks \"%s\"", text, words);
}

void assert_activation_refused(struct small_cluster *cluster, node_id_t node, const char *words)
{
	luid_t table = table_of(cluster, node);
	const char *text;

	assert_int_not_equal(command(cluster, node, &ACTIVATION, &text), 0);
	assert_contains(text, words);
	assert_int_equal(table_of(cluster, node), table);
}

void assert_leg_rejected(struct small_cluster *cluster, node_id_t node, unsigned leg,
			 enum disk_fault_kind kind)
{
	assert_contains(last_error_of(cluster, node), disk_fault_text(kind));
	assert_int_equal(label_on_disk(cluster, 1 - leg).legs[leg].state, LEG_OUT);
}

void assert_both_legs_in_sync(struct small_cluster *cluster)
{
	for (unsigned leg = 0; leg < LEGS_MIN; leg++)
		assert_int_equal(label_on_disk(cluster, 1 - leg).legs[leg].state, LEG_GOOD);
}
