/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A command that concerns all nodes names those that are not ready, or that it could not ask. */
#include <errno.h>

#include "daemon/core/managed/node/internal.h"
#include "tests/scenarios/small_cluster.h"
#include "tests/unit/runner.h"

#define OLD_BYTES (CLUSTER_REGIONS * REGION_BYTES)
#define UNCHECKED "the new size was not checked on "
#define BEHIND                                                                                               \
	"cannot see the new size. Next, there: "                                                             \
	"echo 1 >/sys/block/DISK/device/rescan, or: multipathd resize map MAP"

static const struct control_request GROW = {.type = CONTROL_GROW, .name = MIRROR};
static const struct disk_change OLD_SIZE = {.lost_bytes = OLD_BYTES + FIT_TAIL_BYTES};

static int set_up(void **state)
{
	*state = cluster_new(true);
	activate(*state, 1);
	activate(*state, 2);
	disks_grow(*state);
	return 0;
}

TEST_SETUP(set_up);

static const char *succeeds(struct small_cluster *cluster, node_id_t node,
			    const struct control_request *request)
{
	const char *text = "";

	assert_int_equal(command(cluster, node, request, &text), 0);
	return text;
}

static void grows_only_by_force(struct small_cluster *cluster, node_id_t node, const char *obstacle)
{
	const struct control_request forced = {.type = CONTROL_GROW, .name = MIRROR, .force = true};
	const uint64_t generation = label_on_disk(cluster, 0).generation;
	const char *text = "";

	assert_int_equal(command(cluster, node, &GROW, &text), -ENOSPC);
	assert_non_null(strstr(text, obstacle));
	pass_ms(cluster, 3000);
	assert_int_equal(label_on_disk(cluster, 0).generation, generation);
	text = succeeds(cluster, node, &forced);
	assert_non_null(strstr(text, "do not use the new space yet"));
	assert_non_null(strstr(text, obstacle));
	assert_int_equal(label_on_disk(cluster, 0).size_bytes, 2 * OLD_BYTES);
}

TEST(grow_is_silent_if_all_nodes_see_the_size)
{
	activate(*state, 3);
	assert_string_equal(succeeds(*state, 2, &GROW), "");
}

TEST(grow_names_the_nodes_that_have_not_rescanned)
{
	disk_changes(*state, 0, 1, OLD_SIZE);
	disk_changes(*state, 1, 3, OLD_SIZE);
	activate(*state, 3);
	grows_only_by_force(*state, 2, "nodes 1,3 " BEHIND);
	assert_int_equal(last_plan_of(*state, 3).size_bytes, OLD_BYTES);
	disk_changes(*state, 1, 3, (struct disk_change){.lost_bytes = 0});
	pass_ms(*state, 40000);
	assert_int_equal(last_plan_of(*state, 3).size_bytes, 2 * OLD_BYTES);
}

TEST(grow_does_not_trust_the_reply_of_release_0_8)
{
	node_sends(*state, 2, &(struct record){.type = RECORD_FEATURES, .features = FEATURES_SUPPORTED});
	grows_only_by_force(*state, 1, "node 2 (release 0.8)");
}

TEST(grow_names_the_nodes_without_the_mirror)
{
	assert_string_equal(succeeds(*state, 1, &GROW), "warning: " UNCHECKED "node 3 (mirror not active)");
}

TEST(disk_that_just_fits_is_large_enough)
{
	activate(*state, 3);
	disk_changes(*state, 1, 2, (struct disk_change){.lost_bytes = FIT_TAIL_BYTES});
	assert_string_equal(succeeds(*state, 1, &GROW), "");
}

TEST(grow_names_the_nodes_that_cannot_be_asked)
{
	activate(*state, 3);
	node_kill_daemon(*state, 3);
	grows_only_by_force(*state, 1, UNCHECKED "node 3 (unreachable)");
}

TEST(grow_needs_a_reply)
{
	activate(*state, 3);
	node_hangs(*state, 3);
	grows_only_by_force(*state, 1, UNCHECKED "node 3 (no reply)");
}

TEST(check_of_a_disk_names_the_nodes_that_cannot_be_asked)
{
	const struct control_request check = {.type = CONTROL_CHECK_DISK,
					      .name = MIRROR,
					      .change = {.disk = label_on_disk(*state, 0).legs[1].disk}};

	node_kill_daemon(*state, 2);
	assert_string_equal(succeeds(*state, 1, &check),
			    "the disk was not checked on node 2 (unreachable), node 3 (mirror not active)");
}

TEST(copy_pause_warns_without_quorum)
{
	const struct control_request pause = {.type = CONTROL_COPY_PAUSE};

	assert_string_equal(succeeds(*state, 1, &pause), "");
	members_are(*state, 1);
	assert_non_null(strstr(succeeds(*state, 1, &pause), "no quorum"));
}
