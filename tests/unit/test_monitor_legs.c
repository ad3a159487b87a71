/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What status, check, events and metrics say about the legs of external tables, about refused tables and about a pvmove. */
#include "tests/unit/runner.h"

#include "tests/unit/monitored_node.h"

TEST_SETUP(node_set_up);
TEST_TEARDOWN(node_tear_down);

static struct external_table_status *begin_resync(struct monitored_node *node)
{
	node->log.unsynced_regions = 48;
	node->log.synced_regions = 2000;
	node->tables[0].legs[1].is_incomplete = true;
	return &node->tables[0];
}

static struct external_table_status *begin_pvmove(struct monitored_node *node)
{
	node->tables[0].is_pvmove = true;
	node->tables[0].handle_errors = false;
	return begin_resync(node);
}

static void fail_leg(struct external_table_status *table, unsigned position, unsigned errors)
{
	table->failures |= EXTERNAL_FAILED_LEG;
	table->legs[position].errors |= errors;
	table->legs[position].sector = 4104;
	table->legs[position].is_sector_exact = true;
}

/* --- errors --- */

TEST(read_error_is_a_warning_that_names_the_leg)
{
	struct monitored_node *node = *state;

	node->tables[0].legs[0].errors = LEG_ERROR_READ;
	assert_contains(node_check(node, NULL), "WARNING: m good: a read from leg 0 (/dev/sda) failed");
	assert_contains(node_text(node), "  legs: 0 /dev/sda (READ FAILED), 1 /dev/sdb\n");
	assert_contains(node_metrics(node),
			"_log_leg_read_failed{uuid=\"m-log\",leg=\"0\",device=\"/dev/sda\"} 1\n");
	assert_contains(node->printed,
			"_log_leg_read_failed{uuid=\"m-log\",leg=\"1\",device=\"/dev/sdb\"} 0\n");
	assert_contains(node->printed, "_log_failed{uuid=\"m-log\"} 0\n");
	assert_contains(node->printed, "_log_health{uuid=\"m-log\"} 1\n");
	assert_contains(node->printed,
			"_log_leg_info{uuid=\"m-log\",leg=\"1\",device=\"/dev/sdb\",wwid=\"naa.b\"} 1\n");
	(void)begin_resync(node);
	assert_contains(node_check(node, NULL), "Do NOT drop it");
}

TEST(failed_destination_is_to_be_replaced)
{
	struct monitored_node *node = *state;

	fail_leg(begin_resync(node), 1, LEG_ERROR_COPY);
	node->tables[0].legs[1].is_sector_exact = false;
	assert_contains(node_text(node),
			"a copy to leg 1 (/dev/sdb) failed in the region that begins at sector 4104");
	assert_contains(node->printed, "dmsetup load m --table '0 2097152 linear /dev/sda 0'");
	assert_contains(node->printed, "1 /dev/sdb (incomplete, COPY FAILED)\n");
	assert_contains(node_metrics(node),
			"_leg_copy_failed{uuid=\"m-log\",leg=\"1\",device=\"/dev/sdb\"} 1\n");
	assert_contains(node->printed, "_leg_incomplete{uuid=\"m-log\",leg=\"1\",device=\"/dev/sdb\"} 1\n");
	assert_contains(node->printed, "_leg_write_failed{uuid=\"m-log\",leg=\"1\",device=\"/dev/sdb\"} 0\n");
}

TEST(uncopied_table_refers_to_the_leader)
{
	struct monitored_node *node = *state;

	begin_resync(node)->failures = EXTERNAL_FAILED_UNCOPIED;
	node->members[0].failed = node->members[1].failed = true;
	assert_contains(node_check(node, NULL), "The volume keeps running on its first leg");
	assert_contains(node->printed, "On node 2, mirrorlogctl status names the disk");
}

TEST(wait_for_a_leg_is_critical_at_once)
{
	struct monitored_node *node = *state;
	struct external_table_status *table = &node->tables[0];

	table->handle_errors = false;
	table->wait = EXTERNAL_WAIT_LEG;
	fail_leg(table, 0, LEG_ERROR_WRITE);
	assert_contains(node_check(node, NULL),
			"CRITICAL: m failed: I/O is stopped, because leg 0 (/dev/sda) has missed a write. It "
			"continues by itself");
	assert_contains(node->printed, "detach that disk from all nodes. Then, on each node");
	assert_lacks(node->printed, "fail-kept");
	assert_contains(node->logged, "m: leg: I/O is stopped");
	table->io_wait_ns = table->legs[0].wait_ns = 20 * CORE_NS_PER_S;
	assert_string_equal(node_member(node, "/logs/0/reason"), "\"leg\"");
	(void)begin_resync(node);
	assert_contains(
	    node_check(node, NULL),
	    "that no other leg has: detach that disk from all nodes, and run mirrorlogctl fail-kept m");
	assert_lacks(node->printed, "linear");
}

TEST(read_waits_for_its_only_complete_leg)
{
	struct monitored_node *node = *state;
	struct external_table_status *table = begin_resync(node);

	fail_leg(table, 1, LEG_ERROR_COPY);
	table->wait = EXTERNAL_WAIT_LEG;
	assert_contains(node_check(node, NULL),
			"a copy to leg 1 (/dev/sdb) failed at sector 4104. I/O is stopped");
	assert_contains(node->printed, "do NOT drop leg 0");
	assert_lacks(node->printed, "fail-kept");
}

TEST(outdated_first_leg_is_never_reloaded)
{
	struct monitored_node *node = *state;

	node->tables[0].legs[0].is_incomplete = true;
	node->tables[0].wait = EXTERNAL_WAIT_LEG;
	assert_contains(node_check(node, NULL), "CRITICAL: m failed: I/O is stopped, because leg 0");
	assert_lacks(node->printed, "by itself");
	node->tables[0].wait = EXTERNAL_WAIT_NONE;
	node->tables[0].failures = EXTERNAL_FAILED_BY_COMMAND;
	assert_contains(node_check(node, NULL), "linear /dev/sdb 0");
}

/* --- pvmove --- */

TEST(running_pvmove_is_no_alarm)
{
	struct monitored_node *node = *state;

	(void)begin_pvmove(node);
	assert_contains(node_check(node, NULL), "OK");
	assert_contains(node_text(node), "48 of 2048 regions remain to be moved");
	assert_contains(node_metrics(node), "_log_pvmove{uuid=\"m-log\"} 1\n");
}

static void assert_advises_abort(struct monitored_node *node)
{
	assert_contains(node_check(node, NULL), "pvmove --abort");
	assert_lacks(node->printed, "load ");
}

TEST(failed_pvmove_is_aborted_and_never_reloaded)
{
	struct monitored_node *node = *state;
	struct external_table_status *table = begin_pvmove(node);
	const struct external_table_status sound = *table;

	for (unsigned failure = 1; failure <= EXTERNAL_FAILED_REFUSED; failure <<= 1) {
		table->failures = failure;
		if (failure != EXTERNAL_FAILED_LOG_DEVICE) /* it has none */
			assert_advises_abort(node);
	}
	for (unsigned position = 0; position < 2; position++)
		for (unsigned errors = 1; errors <= LEG_ERROR_ANY; errors++) {
			*table = sound;
			fail_leg(table, position, errors);
			assert_advises_abort(node);
		}
	*table = sound;
	table->io_wait_ns = 20 * CORE_NS_PER_S;
	assert_advises_abort(node);
	table->wait = EXTERNAL_WAIT_ACTIVATION;
	assert_advises_abort(node);
}

TEST(suspend_of_a_pvmove_waits_for_its_destination)
{
	struct monitored_node *node = *state;
	struct external_table_status *table = begin_pvmove(node);

	table->wait = EXTERNAL_WAIT_LEG;
	fail_leg(table, 0, LEG_ERROR_WRITE);
	fail_leg(table, 1, LEG_ERROR_WRITE);
	assert_contains(node_check(node, NULL), "I/O is stopped, because leg 0 (/dev/sda)");
	table->state = "suspending";
	assert_contains(node_check(node, NULL), "the suspend of this pvmove waits, because leg 1 (/dev/sdb)");
}

TEST(suspend_of_a_pvmove_without_a_leg_error_advises_to_suspend_the_other_nodes)
{
	struct monitored_node *node = *state;
	struct external_table_status *table = begin_pvmove(node);

	table->wait = EXTERNAL_WAIT_LEG;
	table->state = "suspended";
	table->failures = EXTERNAL_FAILED_STATE_LOST;
	assert_contains(node_check(node, NULL), "A failed table on another node can block the copy");
	assert_contains(node_check(node, NULL), "where the table still runs: dmsetup suspend --noflush");
	assert_contains(node_check(node, NULL), "should LVM switch to it: mirrorlogctl fail-kept");
}

/* --- refused tables --- */

static struct external_table_status *add_clone(struct monitored_node *node, enum table_refusal refusal)
{
	node->log.table_count = 2;
	node->tables[1] = (struct external_table_status){.name = "clone",
							 .state = "resumed",
							 .membership = "idle",
							 .leg_count = 2,
							 .handle_errors = true,
							 .legs = {{.device = {7, 0}}, {.device = {7, 1}}},
							 .failures = EXTERNAL_FAILED_REFUSED,
							 .refusal = refusal,
							 .rival = {.node = 1, .name = "m"},
							 .io_wait_ns = 20 * CORE_NS_PER_S};
	return &node->tables[1];
}

TEST(refused_table_is_reported_beside_the_running_mirror)
{
	struct monitored_node *node = *state;

	(void)add_clone(node, REFUSAL_UUID_IN_USE);
	assert_contains(node_text(node), "\nm         good    1 GiB  100 % ");
	assert_contains(node->printed, "\nclone     FAILED  -      -  ");
	assert_contains(node->printed, "  legs: 0 7:0, 1 7:1\n");
	assert_contains(node_check(node, NULL), "CRITICAL: clone failed");
	assert_contains(node->printed, "other legs has its UUID (m, on this node). Its writes wait. Next: ");
	assert_contains(node->printed, "dmsetup remove --force --retry clone");
	assert_lacks(node->printed, "m failed");
	assert_contains(node_metrics(node), "_log_failed{uuid=\"m-log\"} 0\n");
	assert_contains(node->printed, "_log_failed{uuid=\"m-log\",refused=\"clone\"} 1\n");
	assert_contains(node->logged, "clone: refused: ");
	assert_null(strstr(strstr(node->logged, "refused: ") + 1, "refused: "));
	assert_lacks(node->logged, "solved");
}

TEST(removal_of_a_refused_table_is_not_that_of_the_log)
{
	struct monitored_node *node = *state;

	(void)add_clone(node, REFUSAL_UUID_IN_USE);
	assert_contains(node_events(node), "\"refused\":true");
	assert_string_equal(node_events(node), "");
	node->log.table_count = 1;
	assert_contains(node_events(node), "\"event\":\"refused-gone\",\"name\":\"clone\"}\n");
	assert_lacks(node->printed, "m-log");
}

TEST(refused_targets_of_one_device_share_an_entry)
{
	struct monitored_node *node = *state;
	struct external_table_status *clone = add_clone(node, REFUSAL_UUID_IN_USE);

	memcpy(clone->rival.name, clone->name, sizeof(clone->name));
	node->tables[0] = *clone;
	assert_contains(node_metrics(node), "\nmirrorlogd_logs 1\n");
	assert_contains(node_check(node, NULL), "(another target of the same device)");
}

TEST(each_refusal_has_its_cause_and_way_out)
{
	struct monitored_node *node = *state;

	for (enum table_refusal refusal = REFUSAL_NONE; refusal < REFUSALS_END; refusal++) {
		bool has_override = refusal == REFUSAL_FIRST_LEG_OUTDATED ||
				    refusal == REFUSAL_FIRST_LEG_FOREIGN ||
				    refusal == REFUSAL_FIRST_LEG_FAILED;

		add_clone(node, refusal)->rival = (struct external_rival){.node = 2};
		assert_contains(node_check(node, NULL), table_refusal_text(refusal));
		assert_contains(node->printed, " (on node 2). ");
		assert_contains(node->printed, "dmsetup remove --force --retry clone");
		assert_int_equal(strstr(node->printed, "dmsetup load") == NULL,
				 table_refusal_holds_reads(refusal));
		assert_int_equal(strstr(node->printed, "`sync`") != NULL, has_override);
		assert_int_equal(strstr(node->printed, "a new log device") != NULL,
				 refusal == REFUSAL_LOG_UNREADABLE);
	}
}

TEST(mismatch_names_the_local_rival)
{
	struct monitored_node *node = *state;
	struct external_table_status *clone = add_clone(node, REFUSAL_NONE);

	clone->failures = 0;
	clone->membership = "joining";
	clone->wait = EXTERNAL_WAIT_ACTIVATION;
	assert_contains(node_check(node, NULL), "differ from those of m on this node");
	assert_contains(node->printed, "mirrorlogctl fail-kept clone.");
	assert_contains(node->printed,
			"here and on every other node: dmsetup suspend --noflush --nolockfs m.");
}

TEST(longest_names_do_not_cut_a_refusal)
{
	struct monitored_node *node = *state;
	struct external_table_status *clone = add_clone(node, REFUSAL_UUID_IN_USE);

	memset(clone->name, '\'', sizeof(clone->name) - 1);
	memset(clone->rival.name, 0xfe, sizeof(clone->rival.name) - 1);
	assert_contains(node_check(node, NULL), "Its writes wait. Next: ");
	assert_contains(node->printed, "--force --retry '");
	assert_contains(node->printed, "''\n");
}

/* --- events --- */

static void add_event(struct monitored_node *node, uint64_t serial)
{
	node->external.leg_event_count = 1;
	node->external.leg_events[0] = (struct external_leg_event){.serial = serial,
								   .at_ns = (97 + node->seconds) *
									    CORE_NS_PER_S,
								   .uuid = "m-log",
								   .name = "m",
								   .position = 1,
								   .leg = {.device = {8, 16},
									   .errors = LEG_ERROR_WRITE}};
}

TEST(lost_leg_is_one_event_although_its_table_has_gone)
{
	struct monitored_node *node = *state;

	node->external.log_count = 0;
	(void)node_events(node);
	add_event(node, 1);
	assert_contains(node_events(node), "\"event\":\"leg-error\",\"leg\":{\"at_s\":1766059198,");
	assert_string_equal(node_events(node), "");
	assert_contains(node_member(node, "/leg_events/0/text"), "a write or flush to leg 1 (");
	assert_string_equal(node_member(node, "/leg_events/0/write_failed"), "true");
	assert_contains(node_check(node, NULL), "OK");
}

TEST(only_the_latest_events_are_kept)
{
	struct monitored_node *node = *state;

	for (uint64_t serial = 1; serial <= EXTERNAL_LEG_EVENTS + 2; serial++) {
		add_event(node, serial);
		(void)node_look(node);
	}
	assert_int_equal(json_object_array_length(json_object_object_get(node->status, "leg_events")),
			 EXTERNAL_LEG_EVENTS);
	assert_string_equal(node_member(node, "/leg_events/0/at_s"), "1766059199");
}
