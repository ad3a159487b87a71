/* SPDX-License-Identifier: GPL-2.0-or-later */
/* How a managed mirror with more than two legs, or with a hole in its indexes, appears in the status. */
#include "tests/unit/runner.h"

#include "protocol/disk/proposal_text.h"
#include "tests/unit/monitored_node.h"

static struct status_mirror mirror;

static struct monitored_node *with_legs(void **state, unsigned count)
{
	struct monitored_node *node = *state;

	mirror = (struct status_mirror){
	    .name = "data",
	    .state = MIRROR_GOOD,
	    .regions = 100,
	    .region_bytes = 1024,
	    .leg_count = count,
	    .legs = {{.path = "/dev/a", .source = true},
		     {.index = 1, .path = "/dev/b"},
		     {.index = 2, .path = "/dev/c"}},
	};
	node->managed.mirrors = &mirror;
	node->managed.mirror_count = 1;
	node->external.log_count = 0;
	return node;
}

TEST_WITH(metrics_tell_a_rebuild_and_a_leg_without_a_disk_from_a_failure, node_set_up, node_tear_down)
{
	struct monitored_node *node = with_legs(state, 3);

	mirror.legs[2].state = LEG_BUILDING;
	assert_contains(node_metrics(node), "mirrorlogd_legs_in_sync{mirror=\"data\"} 2\n");
	assert_contains(node->printed, "mirrorlogd_leg_failed{mirror=\"data\",leg=\"2\"} 0\n");
	assert_contains(node->printed, "mirrorlogd_health{mirror=\"data\"} 0\n");
	mirror.legs[2].fault = LEG_FAULT_ERRORS;
	assert_contains(node_metrics(node), "mirrorlogd_leg_failed{mirror=\"data\",leg=\"2\"} 1\n");
	assert_contains(node->printed, "mirrorlogd_health{mirror=\"data\"} 1\n");
	mirror.leg_count = 2;
	mirror.legs[1].state = LEG_OUT;
	assert_contains(node_metrics(node), "mirrorlogd_legs_in_sync{mirror=\"data\"} 1\n");
	assert_contains(node->printed, "mirrorlogd_leg_failed{mirror=\"data\",leg=\"1\"} 0\n");
	mirror.legs[1].disk.bytes[0] = 1;
	assert_contains(node_metrics(node), "mirrorlogd_leg_failed{mirror=\"data\",leg=\"1\"} 1\n");
}

TEST_WITH(metrics_agree_with_check, node_set_up, node_tear_down)
{
	struct monitored_node *node = with_legs(state, 2);

	assert_contains(node_metrics(node), "mirrorlogd_usable{mirror=\"data\"} 1\n");
	assert_contains(node->printed, "\nmirrorlogd_node_health 0\n");
	mirror.state = MIRROR_JOINING;
	node->managed.records_are_unwritable = true;
	assert_contains(node_metrics(node), "mirrorlogd_usable{mirror=\"data\"} 0\n");
	assert_contains(node->printed, "\nmirrorlogd_node_health 1\n");
}

TEST_WITH(metrics_name_a_disk_also_when_it_is_gone, node_set_up, node_tear_down)
{
	struct monitored_node *node = with_legs(state, 4);

	mirror.legs[0] = (struct status_leg){.path = "/dev/a", .wwid = "naa.a"};
	mirror.legs[1] = (struct status_leg){.index = 1, .last_name = "/dev/b, WWID naa.b"};
	mirror.legs[2] = (struct status_leg){.index = 2, .last_name = "/dev/c"};
	mirror.legs[3] = (struct status_leg){.index = 3, .last_name = "WWID naa.d"};
	assert_contains(node_metrics(node),
			"mirrorlogd_leg_info{mirror=\"data\",leg=\"0\",device=\"/dev/a\",wwid=\"naa.a\"} 1\n"
			"mirrorlogd_leg_info{mirror=\"data\",leg=\"1\",device=\"/dev/b\",wwid=\"naa.b\"} 1\n"
			"mirrorlogd_leg_info{mirror=\"data\",leg=\"2\",device=\"/dev/c\",wwid=\"\"} 1\n"
			"mirrorlogd_leg_info{mirror=\"data\",leg=\"3\",device=\"\",wwid=\"naa.d\"} 1\n");
	mirror.spares = (struct status_spares){.unusable = 1, .text = "/dev/e is too small"};
	assert_contains(node_metrics(node),
			"_spare_info{mirror=\"data\",spare_text=\"/dev/e is too small\"} 1\n");
}

TEST_WITH(slow_leg_is_named_and_stays_up, node_set_up, node_tear_down)
{
	struct monitored_node *node = with_legs(state, 2);

	mirror.legs[1].is_slow = true;
	mirror.legs[1].heartbeat_ns = 31000000;
	assert_contains(node_text(node), "/dev/a good, /dev/b good (slow)");
	assert_contains(node_metrics(node), "mirrorlogd_leg_slow{mirror=\"data\",leg=\"0\"} 0\n");
	assert_contains(node->printed, "mirrorlogd_leg_slow{mirror=\"data\",leg=\"1\"} 1\n");
	assert_contains(node->printed, "mirrorlogd_leg_up{mirror=\"data\",leg=\"1\"} 1\n");
	assert_contains(node->printed, "leg_heartbeat_seconds{mirror=\"data\",leg=\"1\"} 0.031\n");
	(void)node_events(node);
	mirror.legs[1].heartbeat_ns *= 2;
	assert_string_equal(node_events(node), "");
	mirror.upkeep.settings.values[SETTING_KEEP_SOURCE] = 1;
	assert_contains(node_events(node), "\"change\"");
}

TEST_WITH(replacement_and_index_are_told, node_set_up, node_tear_down)
{
	struct monitored_node *node = with_legs(state, 3);

	mirror.legs[2].replaces = leg_bit(0);
	assert_string_equal(node_member(node, "/mirrors/0/legs/2/replaces"), "0");
	(void)node_events(node);
	mirror.legs[0] = (struct status_leg){.index = 2, .path = "/dev/c"};
	mirror.leg_count = 2;
	assert_contains(node_events(node), "\"change\"");
	assert_string_equal(node_member(node, "/mirrors/0/legs/0/index"), "2");
	assert_contains(node_text(node), "/dev/c good, /dev/b good ");
}

TEST(proposal_names_numbers)
{
	struct superblock superblock = {.listed = 0xe,
					.legs = {[1] = {.number = 1},
						 [2] = {.number = 2},
						 [3] = {.number = 0}}};
	char text[PROPOSAL_TEXT_BYTES];

	superblock.proposal = (struct leg_change){.wanted = true,
						  .leg = 3,
						  .state = LEG_OUT,
						  .others = leg_bit(2),
						  .removes = true};
	assert_string_equal(proposal_text(&superblock, text), "leg 0 is removed, leg 2 goes out");
	superblock.proposal = (struct leg_change){.wanted = true, .leg = 0, .state = LEG_BUILDING};
	assert_string_equal(proposal_text(&superblock, text), "leg 3 joins");
}
