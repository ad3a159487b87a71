/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "tests/scenarios/shared_steps.h"

#include <errno.h>

void clears(struct small_cluster *cluster, node_id_t node, region_t region)
{
	assert_true(ask(cluster, node, ULOG_CLEAR_REGION, region).given);
}

struct small_cluster *killed_while_it_activates(void)
{
	const struct control_request begin = {.type = CONTROL_ACTIVATE, .name = MIRROR};
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 1);
	writes_of_node_wait(cluster, 2);
	command_begins(cluster, 2, &begin);
	node_kill_daemon(cluster, 2);
	writes_wait(cluster, false);
	assert_int_equal(header_on_disk(cluster, 0, 2).state, SLOT_IN_USE);
	return cluster;
}

void epoch_ends(struct small_cluster *cluster, node_id_t node)
{
	struct control_request set = {.type = CONTROL_SET, .name = MIRROR};

	settings_change_set(&set.settings, SETTING_RE_ADD_AFTER, 4242);
	assert_int_equal(command(cluster, node, &set, NULL), 0);
}

const char *refusal(struct small_cluster *cluster, node_id_t node)
{
	const struct control_request begin = {.type = CONTROL_ACTIVATE, .name = MIRROR};
	const char *text;

	assert_int_equal(command(cluster, node, &begin, &text), -EINVAL);
	return text;
}

struct small_cluster *cluster_with_one_lingering_mark(void)
{
	const struct cluster_shape shape = {.nodes = 3,
					    .mirrors = 1,
					    .regions = CLUSTER_REGIONS,
					    .clean = true,
					    .linger_regions = 1};

	return cluster_new_of(&shape);
}

struct small_cluster *cluster_that_copies(const region_t *regions, size_t count)
{
	struct small_cluster *cluster = cluster_with_one_lingering_mark();

	for (node_id_t node = 1; node <= 3; node++)
		activate(cluster, node);
	for (size_t i = 0; i < count; i++) {
		writes(cluster, 3, regions[i]);
		memset(data_on_disk(cluster, 0, regions[i]), 0xee, 10);
	}
	copies_wait(cluster, true);
	node_kill_daemon(cluster, 3);
	node_is_dead(cluster, 3);
	pass_ms(cluster, 500);
	assert_int_equal(header_on_disk(cluster, 0, 1).lock.count, 1);
	return cluster;
}

uint8_t *disk_start(struct small_cluster *cluster, unsigned leg, const struct superblock *label)
{
	return data_on_disk(cluster, leg, 0) - label->data_offset_bytes;
}

void disk_gets_another_use(struct small_cluster *cluster, unsigned leg, const struct superblock *label)
{
	memset(disk_start(cluster, leg, label), 0xee, label->data_offset_bytes);
}

void disk_was_left_alone(struct small_cluster *cluster, unsigned leg, const struct superblock *label)
{
	for (size_t i = 0; i < label->data_offset_bytes; i++)
		assert_int_equal(disk_start(cluster, leg, label)[i], 0xee);
}
