/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "tests/scenarios/old_releases.h"

#include <string.h>

#include "daemon/core/managed/node/internal.h"
#include "tests/model/format1.h"

#define LEADER	    1
#define INCARNATION 77

struct small_cluster *cluster_of_format_1(bool clean)
{
	return cluster_new_of(&(struct cluster_shape){.nodes = CLUSTER_NODES,
						      .mirrors = 1,
						      .regions = CLUSTER_REGIONS,
						      .clean = clean,
						      .is_format_1 = true});
}

void node_is_too_old(struct small_cluster *cluster, node_id_t node)
{
	struct record complete = {.type = RECORD_COMPLETE};

	node_hangs(cluster, node);
	node_sends(cluster, node,
		   &(struct record){.type = RECORD_FEATURES,
				    .features.compatible = FEATURES_REQUIRED &
							   ~FEATURE_SETTING(SETTING_ONE_WRITER)});
	replica_members(&core_of(cluster, node)->host.replica, &complete.complete);
	node_sends(cluster, node, &complete);
}

static void write_header(struct small_cluster *cluster, node_id_t node, enum slot_state state)
{
	const struct core_config *config = &core_of(cluster, node)->host.config;
	const struct slot_header header = {.state = state,
					   .machine = config->machine,
					   .boot = config->boot,
					   .life = INCARNATION};

	for (unsigned leg = 0; leg < LEGS_MIN; leg++)
		slot_header_encode(&header, node,
				   metadata_on_disk(cluster, leg) + superblock_header_offset(node));
}

void leader_keeps_format_1(struct small_cluster *cluster)
{
	const struct superblock label = label_on_disk(cluster, 0);

	node_hangs(cluster, LEADER);
	write_header(cluster, LEADER, SLOT_IN_USE);
	node_sends(cluster, LEADER,
		   &(struct record){.type = RECORD_MIRROR,
				    .mirror = {.mirror = label.mirror,
					       .life = INCARNATION,
					       .regions = superblock_regions(&label),
					       .generation = label.generation,
					       .role = MEMBER_CAN_LEAD,
					       .stamp = 1}});
}

void that_leader_leaves(struct small_cluster *cluster)
{
	write_header(cluster, LEADER, SLOT_EMPTY);
	node_kill_daemon(cluster, LEADER);
}

void old_daemon_writes_header(struct small_cluster *cluster, node_id_t node, enum slot_state state)
{
	write_header(cluster, node, state);
	for (unsigned leg = 0; leg < LEGS_MIN; leg++)
		memset(metadata_on_disk(cluster, leg) + superblock_header_offset(node) + SECTOR_BYTES, 0,
		       SECTOR_BYTES);
}

void old_leader_writes(struct small_cluster *cluster, struct superblock *label, leg_set_t legs)
{
	label->generation = superblock_generation_after(label->generation, 0, LEADER);
	for (label->self = 0; label->self < LEGS_MIN; label->self++)
		if (leg_set_has(legs, label->self))
			superblock_encode(label,
					  metadata_on_disk(cluster, label->self) +
					      (size_t)superblock_block(label->generation) * BLOCK_BYTES);
}
