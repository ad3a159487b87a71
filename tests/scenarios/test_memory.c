/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What has come and gone leaves only a bounded amount of memory in the cores, and the bound costs nothing that is needed. */
#include <errno.h>

#include "daemon/core/managed/node/internal.h"
#include "daemon/core/managed/node/records.h"
#include "tests/scenarios/disk_incidents.h"
#include "tests/scenarios/shared_steps.h"
#include "tests/unit/heap.h"

#define MIRRORS (NODE_RECORDS_MAX + 10)

static struct uuid mirror_number(unsigned number)
{
	return (struct uuid){{0xee, (uint8_t)(number >> 8), (uint8_t)number}};
}

static void destroy(struct small_cluster *cluster, node_id_t node, struct uuid mirror)
{
	struct control_request ended = command_for(CONTROL_ENDED, MIRROR);

	uuid_format(&mirror, ended.name);
	assert_int_equal(command(cluster, node, &ended, NULL), -EAGAIN);
	pass_ms(cluster, 1);
	assert_int_equal(command(cluster, node, &ended, NULL), 0);
}

static void mirror_is_destroyed(void *cluster, unsigned number)
{
	destroy(cluster, 1, mirror_number(number));
}

/* As `node` knows it. */
static bool has_record(struct small_cluster *cluster, node_id_t node, node_id_t owner, struct uuid mirror)
{
	return records_of(&core_of(cluster, node)->host, owner, &mirror) != NULL;
}

TEST(destroyed_mirrors_make_room_for_each_other)
{
	struct small_cluster *cluster = cluster_active_on(2);
	const struct uuid live = label_on_disk(cluster, 0).mirror;

	deactivate(cluster, 1);
	deactivate(cluster, 2);
	assert_heap_is_level(mirror_is_destroyed, cluster, MIRRORS);
	for (node_id_t node = 1; node <= CLUSTER_NODES; node++) {
		assert_true(has_record(cluster, node, node, live));
		assert_true(has_record(cluster, node, 1, live));
	}
	mirror_is_destroyed(cluster, 3 * MIRRORS);
	mirror_is_destroyed(cluster, 3 * MIRRORS + 1);
	assert_false(has_record(cluster, 1, 1, mirror_number(0)));
	assert_true(has_record(cluster, 1, 1, mirror_number(3 * MIRRORS)));
}

TEST(mirror_that_was_used_is_forgotten_last)
{
	struct small_cluster *cluster = cluster_active_on(1);
	const struct uuid used = label_on_disk(cluster, 0).mirror;

	deactivate(cluster, 1);
	destroy(cluster, 1, used);
	for (unsigned i = 0; i < MIRRORS; i++)
		mirror_is_destroyed(cluster, i);
	assert_true(has_record(cluster, 1, 1, used));
	assert_true(has_record(cluster, 2, 1, used));
}

TEST(record_stays_while_its_ended_mirror_is_held)
{
	struct small_cluster *cluster = cluster_new(true);
	const struct uuid held = mirror_number(0);
	struct mirror_reports *reports;

	destroy(cluster, 1, held);
	reports = replica_mirror(&core_of(cluster, 1)->host.replica, &held);
	for (unsigned i = 1; i < MIRRORS; i++)
		mirror_is_destroyed(cluster, i);
	assert_true(has_record(cluster, 1, 1, held));
	replica_mirror_end(reports);
	mirror_is_destroyed(cluster, MIRRORS);
	assert_false(has_record(cluster, 1, 1, held));
}

TEST(full_node_learns_only_the_end_of_mirrors_that_it_knows)
{
	struct small_cluster *cluster = cluster_active_on(2);
	const struct uuid known = label_on_disk(cluster, 0).mirror;

	deactivate(cluster, 1);
	deactivate(cluster, 2);
	for (unsigned i = 0; i < MIRRORS; i++)
		mirror_is_destroyed(cluster, i);
	assert_false(has_record(cluster, 2, 2, mirror_number(MIRRORS - 1)));
	destroy(cluster, 1, known);
	assert_true(horizon_is_ended(&records_of(&core_of(cluster, 2)->host, 2, &known)->horizon));
}

TEST(nodes_that_have_forgotten_different_mirrors_come_to_rest)
{
	struct small_cluster *cluster = cluster_new(true);
	uint64_t stores;

	for (unsigned i = 0; i < MIRRORS; i++)
		destroy(cluster, 1 + i % 2, mirror_number(i));
	stores = work_of(cluster).effects[EFFECT_STORE];
	node_kill_daemon(cluster, 3);
	pass_ms(cluster, 1000);
	assert_int_equal(work_of(cluster).effects[EFFECT_STORE], stores);
}

static size_t refusals_on(struct small_cluster *cluster, node_id_t node)
{
	struct core_status *status = status_of(cluster, node);
	size_t count = status->refusal_count;

	core_status_free(status);
	return count;
}

TEST(refusal_ends_when_another_node_destroys_the_mirror)
{
	struct small_cluster *cluster = cluster_active_on(1);

	deactivate(cluster, 1);
	leg_fails(cluster, 1, 1, true);
	assert_int_not_equal(command(cluster, 1,
				     &(struct control_request){.type = CONTROL_ACTIVATE, .name = MIRROR},
				     NULL),
			     0);
	assert_int_equal(refusals_on(cluster, 1), 1);
	destroy(cluster, 2, label_on_disk(cluster, 0).mirror);
	assert_int_equal(refusals_on(cluster, 1), 0);
}

static void leg_fails_and_mirror_is_reactivated(void *cluster, unsigned number)
{
	writes(cluster, 2, number % CLUSTER_REGIONS);
	clears(cluster, 2, number % CLUSTER_REGIONS);
	fail_leg(cluster, 1);
	re_add_leg(cluster, 1);
	deactivate(cluster, 1);
	activate(cluster, 1);
	core_status_free(status_of(cluster, 1));
}

TEST(activations_and_failed_legs_leave_nothing)
{
	assert_heap_is_level(leg_fails_and_mirror_is_reactivated, cluster_active_on(2), CLUSTER_REGIONS);
}

static void node_crashes_and_returns(void *cluster, unsigned)
{
	node_crashes(cluster, 2);
	activate(cluster, 2);
}

TEST(dead_boots_make_room_for_each_other)
{
	assert_heap_is_level(node_crashes_and_returns, cluster_active_on(2), FENCE_WATCHES_MAX);
}
