/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Steps of the scenarios in which a mirror starts with a disk missing. */
#ifndef TESTS_SCENARIOS_SAFE_START_H
#define TESTS_SCENARIOS_SAFE_START_H

#include "tests/scenarios/more_legs.h"

#define DELAY_S 30

static inline struct small_cluster *with_setting(struct small_cluster *cluster)
{
	struct control_request set = command_for(CONTROL_SET, MIRROR);

	settings_change_set(&set.settings, SETTING_START_AFTER, DELAY_S);
	assert_int_equal(command(cluster, 1, &set, NULL), 0);
	pass_ms(cluster, 2 * INTERVAL_MS);
	return cluster;
}

static inline void power_fails(struct small_cluster *cluster, leg_set_t surviving)
{
	for (node_id_t node = 1; node <= CLUSTER_NODES; node++)
		node_kill_daemon(cluster, node);
	only_these_disks_work(cluster, surviving);
	for (node_id_t node = 1; node <= CLUSTER_NODES; node++)
		node_start(cluster, node, true);
	pass_ms(cluster, 100);
}

static inline void first_disk_dies(struct small_cluster *cluster)
{
	leg_fails(cluster, 0, NODE_NONE, true);
	write_fails(cluster, 1, 0);
	pass_ms(cluster, 1000);
}

static inline void assert_starts(struct small_cluster *cluster, node_id_t node)
{
	luid_t before = table_of(cluster, node);

	command_begins(cluster, node, &ACTIVATION);
	pass_ms(cluster, 1000 * DELAY_S - 100);
	assert_int_equal(table_of(cluster, node), before);
	assert_int_equal(command_ends(cluster, node, NULL), 0);
	assert_contains(last_answer_of(cluster, node), "Nothing is lost");
	writes(cluster, node, 3);
}

static inline void assert_waits_for_person(struct small_cluster *cluster, node_id_t node, const char *words)
{
	uint64_t writes_before = work_of(cluster).effects[EFFECT_WRITE];
	struct core_status *status;

	command_begins(cluster, node, &ACTIVATION);
	pass_ms(cluster, UINT64_C(2000) * DELAY_S);
	assert_contains(last_answer_of(cluster, node), words);
	assert_int_equal(work_of(cluster).effects[EFFECT_WRITE], writes_before);
	status = status_of(cluster, node);
	assert_int_equal(status->mirror_count, 0);
	assert_int_equal(status->refusal_count, 1);
	assert_contains(status->refusals[0].text, words);
	core_status_free(status);
}

static inline void assert_status_says(struct small_cluster *cluster, node_id_t node, const char *words)
{
	struct core_status *status = status_of(cluster, node);

	assert_int_equal(status->mirror_count, 1);
	assert_contains(status->mirrors[0].trouble.text, words);
	core_status_free(status);
}

#endif
