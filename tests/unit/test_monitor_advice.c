/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The commands that the status advises for a failed external table, for dmsetup and for LVM. */
#include "tests/unit/runner.h"

#include <stdio.h>
#include <string.h>

#include "daemon/ctl/client/members.h"
#include "daemon/ctl/client/nodes.h"
#include "tests/unit/monitored_node.h"

TEST_SETUP(node_set_up);
TEST_TEARDOWN(node_tear_down);

static const char *advice(struct monitored_node *node)
{
	struct json_object *help = NULL;

	assert_int_equal(json_pointer_get(node_look(node), "/logs/0/help", &help), 0);
	return json_object_get_string(help);
}

static struct external_table_status *give_to_lvm(struct monitored_node *node, const char *name)
{
	(void)snprintf(node->log.uuid, sizeof(node->log.uuid), "LVM-%064d", 1);
	(void)snprintf(node->tables[0].name, sizeof(node->tables[0].name), "%s", name);
	return &node->tables[0];
}

static void fail_leg(struct external_table_status *table, unsigned position, unsigned errors)
{
	table->failures = EXTERNAL_FAILED_LEG;
	table->legs[position].errors = errors;
}

/* --- dmsetup --- */

TEST(mirror_of_two_legs_becomes_linear_and_comes_back_with_sync)
{
	struct monitored_node *node = *state;

	node->tables[0].legs[1].offset_sectors = 2048;
	fail_leg(&node->tables[0], 0, LEG_ERROR_WRITE);
	assert_contains(advice(node), "only if leg 1 is readable");
	assert_contains(
	    advice(node),
	    "dmsetup load m --table '0 2097152 linear /dev/sdb 2048'. Then, on each node: dmsetup "
	    "suspend --noflush --nolockfs m. When that has returned everywhere, on each node: "
	    "dmsetup resume m.");
	assert_contains(advice(node), "with /dev/sdb as its first leg and with `sync`");
	node->tables[0].start_sector = 4096;
	assert_contains(advice(node), "with any other lines that dmsetup table shows for the device: dmsetup "
				      "load m --table '4096 2097152 linear");
}

TEST(longest_name_does_not_cut_the_way_back)
{
	struct monitored_node *node = *state;

	memset(node->tables[0].name, '\'', sizeof(node->tables[0].name) - 1);
	fail_leg(&node->tables[0], 0, LEG_ERROR_WRITE);
	node->tables[0].wait = EXTERNAL_WAIT_LEG;
	assert_contains(advice(node), "with `sync`; see mirrorlog-external(7)");
}

TEST(mirror_of_three_legs_keeps_a_complete_leg_first)
{
	struct monitored_node *node = *state;

	node->tables[0].leg_count = 3;
	node->tables[0].legs[1].is_incomplete = true;
	fail_leg(&node->tables[0], 0, LEG_ERROR_WRITE);
	assert_contains(advice(node), "has leg 2 first and lacks leg 0, without nosync: dmsetup load m");
	assert_lacks(advice(node), "linear");
}

TEST(no_leg_counts_as_complete_if_the_table_cannot_tell_which_lacks_data)
{
	struct monitored_node *node = *state;

	fail_leg(&node->tables[0], 0, LEG_ERROR_WRITE);
	node->tables[0].failures |= EXTERNAL_FAILED_STATE_LOST;
	node->log.unsynced_regions = 1;
	assert_contains(advice(node), "do NOT drop leg 0");
}

TEST(leg_that_fails_with_the_log_device_is_dropped)
{
	struct monitored_node *node = *state;
	struct external_table_status *table = &node->tables[0];

	table->failures = EXTERNAL_FAILED_LOG_DEVICE;
	assert_contains(advice(node), "if each leg can be read");
	table->legs[0].errors = LEG_ERROR_READ;
	assert_contains(node_text(node), "the log device failed, and a read from leg 0 (/dev/sda) failed");
	assert_contains(advice(node), "linear /dev/sdb 0'");
	table->leg_count = 3;
	assert_contains(advice(node), "has leg 1 first and lacks leg 0, with an erased log device");
	node->log.unsynced_regions = 1;
	assert_contains(advice(node), "do NOT drop leg 0");
	assert_contains(advice(node), "with an erased log device and without nosync: dmsetup load m");
}

TEST(device_that_lvm_has_not_named_is_not_a_volume)
{
	struct monitored_node *node = *state;

	fail_leg(give_to_lvm(node, "my--mirror"), 1, LEG_ERROR_WRITE);
	assert_contains(advice(node), "dmsetup load my--mirror");
	(void)give_to_lvm(node, "my-mirror");
	(void)snprintf(node->log.uuid, sizeof(node->log.uuid), "m-log");
	assert_contains(advice(node), "dmsetup load my-mirror");
}

/* --- LVM --- */

TEST(volume_has_the_name_that_lvm_knows)
{
	struct monitored_node *node = *state;

	fail_leg(give_to_lvm(node, "my--vg-a--b"), 1, LEG_ERROR_COPY);
	assert_contains(advice(node),
			"lvconvert --repair my-vg/a-b. If that finds nothing to repair: lvconvert "
			"--mirrors -1 my-vg/a-b PV");
	(void)give_to_lvm(node, "vg-lv_mimagetmp_2");
	assert_contains(advice(node), "lvconvert --repair vg/lv. ");
}

TEST(no_failure_of_a_volume_needs_a_table_line)
{
	struct monitored_node *node = *state;
	struct external_table_status *table = give_to_lvm(node, "vg-lv");

	for (unsigned failure = 1; failure <= EXTERNAL_FAILED_REFUSED; failure <<= 1)
		for (table->refusal = REFUSAL_NONE; table->refusal < REFUSALS_END; table->refusal++) {
			table->failures = failure;
			assert_contains(advice(node), " vg/lv");
			assert_lacks(advice(node), "dmsetup load");
			assert_lacks(advice(node), "dmsetup remove");
		}
}

TEST(dead_first_leg_of_a_volume_is_repaired_and_never_resynced)
{
	struct monitored_node *node = *state;
	struct external_table_status *table = give_to_lvm(node, "vg-lv");

	fail_leg(table, 0, LEG_ERROR_WRITE);
	assert_contains(advice(node), "lvconvert --repair vg/lv. Do NOT run lvchange --resync");
	table->handle_errors = false;
	table->wait = EXTERNAL_WAIT_LEG;
	assert_contains(advice(node), "lvconvert --repair vg/lv. Do NOT run lvchange --resync");
	assert_lacks(advice(node), "fail-kept");
}

TEST(only_complete_leg_of_a_volume_is_not_repaired_away)
{
	struct monitored_node *node = *state;
	struct external_table_status *table = give_to_lvm(node, "vg-lv");

	table->legs[1].is_incomplete = true;
	fail_leg(table, 0, LEG_ERROR_WRITE);
	assert_contains(advice(node), "do NOT drop leg 0, as lvconvert --repair would");
	assert_contains(advice(node), "lvconvert --mirrors 0 vg/lv");
}

TEST(failed_read_of_the_only_complete_leg_rules_out_the_repair_of_lvm)
{
	struct monitored_node *node = *state;
	struct external_table_status *table = give_to_lvm(node, "vg-lv");

	table->legs[1].is_incomplete = true;
	table->legs[0].errors = LEG_ERROR_READ;
	table->failures = EXTERNAL_FAILED_LOG_DEVICE;
	assert_contains(advice(node), "run lvconvert --mirrorlog core vg/lv");
	assert_lacks(advice(node), "--repair vg/lv");
	table->failures = 0;
	fail_leg(table, 1, LEG_ERROR_COPY);
	assert_contains(advice(node), "run lvconvert --mirrors -1 vg/lv PV");
	assert_lacks(advice(node), "--repair vg/lv");
}

TEST(refused_first_leg_of_a_volume_is_detached_and_never_resynced)
{
	static const enum table_refusal refusals[] = {REFUSAL_FIRST_LEG_OUTDATED, REFUSAL_FIRST_LEG_FOREIGN,
						      REFUSAL_FIRST_LEG_FAILED};
	struct monitored_node *node = *state;
	struct external_table_status *table = give_to_lvm(node, "vg-lv");

	table->failures = EXTERNAL_FAILED_REFUSED;
	for (size_t i = 0; i < sizeof(refusals) / sizeof(refusals[0]); i++) {
		table->refusal = refusals[i];
		assert_contains(advice(node), "do NOT run lvchange --resync");
		assert_contains(advice(node), "from all nodes. Then: lvconvert --repair vg/lv");
	}
	table->refusal = REFUSAL_LOG_UNREADABLE;
	assert_lacks(advice(node), "Detach");
}

TEST(failed_log_of_a_volume_has_a_way_out_if_lvm_still_sees_its_disk)
{
	struct monitored_node *node = *state;

	give_to_lvm(node, "vg-lv")->failures = EXTERNAL_FAILED_LOG_DEVICE;
	assert_contains(advice(node), "nothing to repair: lvconvert --mirrorlog core vg/lv");
}

TEST(pvmove_to_a_missing_disk_is_aborted_by_lvpoll)
{
	struct monitored_node *node = *state;
	struct external_table_status *table = give_to_lvm(node, "vg-pvmove0");

	table->is_pvmove = true;
	fail_leg(table, 1, LEG_ERROR_COPY);
	assert_contains(advice(node), "--abort --handlemissingpvs vg/pvmove0");
}

TEST(a_list_of_nodes_stays_as_it_is_while_no_names_are_known)
{
	struct json_object *status = json_tokener_parse("{'text': 'nodes 1,3 wait'}");

	nodes_name_in_texts(status);
	assert_string_equal(member_text(status, "text"), "nodes 1,3 wait");
	json_object_put(status);
}
