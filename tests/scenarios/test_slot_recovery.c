/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A node dies, leaves, or is wrongly declared dead, and another node recovers its slot. */
#include "tests/scenarios/small_cluster.h"

#include <errno.h>

#include "tests/unit/runner.h"

TEST(what_a_dead_node_was_writing_is_copied_by_another)
{
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 1);
	activate(cluster, 2);
	writes(cluster, 2, 7);
	memset(data_on_disk(cluster, 0, 7), 0xcd, 50); /* the write had reached one leg */
	node_kill_daemon(cluster, 2);
	pass_ms(cluster, 3000);
	assert_int_equal(data_on_disk(cluster, 1, 7)[0], 0); /* silent is not dead */
	node_is_dead(cluster, 2);
	pass_ms(cluster, 3000);
	assert_int_equal(data_on_disk(cluster, 1, 7)[0], 0xcd);
	assert_int_equal(header_on_disk(cluster, 1, 1).adopted[1], header_on_disk(cluster, 1, 2).life);
}

TEST(a_node_that_was_taken_for_dead_begins_a_new_life)
{
	struct small_cluster *cluster = cluster_new(true);
	uint64_t life;

	activate(cluster, 1);
	activate(cluster, 2);
	writes(cluster, 2, 9);
	life = header_on_disk(cluster, 0, 2).life;
	members_are(cluster, 1 | 4); /* node 2 lives on, cut off */
	node_is_dead(cluster, 2);
	pass_ms(cluster, 1500);
	members_are(cluster, 7);
	pass_ms(cluster, 3000);
	assert_int_not_equal(header_on_disk(cluster, 0, 2).life, life);
	writes(cluster, 2, 9);
}

TEST(a_node_that_was_taken_for_dead_is_alive_again)
{
	struct small_cluster *cluster = cluster_new(true);
	uint64_t life;

	activate(cluster, 1);
	activate(cluster, 2);
	members_are(cluster, 1 | 4); /* node 2 lives on, cut off */
	node_is_dead(cluster, 2);
	pass_ms(cluster, 1500);
	members_are(cluster, 7);
	pass_ms(cluster, 3000);
	life = header_on_disk(cluster, 0, 2).life;
	writes(cluster, 1, 5); /* looks at the headers */
	pass_ms(cluster, 3000);
	assert_int_equal(header_on_disk(cluster, 0, 2).life, life);
	members_are(cluster, 1 | 4); /* again, and nobody says that it is dead */
	pass_ms(cluster, 3000);
	assert_int_not_equal(header_on_disk(cluster, 0, 1).adopted[1], life);
}

/* Otherwise it goes on under marks that bar nobody. */
TEST(a_node_that_was_adopted_notices_it_when_it_returns)
{
	struct small_cluster *cluster = cluster_new(true);
	uint64_t life;

	activate(cluster, 1);
	activate(cluster, 2);
	life = header_on_disk(cluster, 0, 2).life;
	members_are(cluster, 1 | 4);
	node_is_dead(cluster, 2);
	assert_int_equal(header_on_disk(cluster, 0, 1).adopted[1], life);
	members_are(cluster, 7);
	pass_ms(cluster, 2000);
	assert_int_not_equal(header_on_disk(cluster, 0, 2).life, life);
}

/* Node 2 has not noticed yet that its life was taken over: what it leaves must not count as taken over, too. */
TEST(what_a_node_leaves_after_it_was_adopted_is_copied)
{
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 1);
	activate(cluster, 2);
	writes(cluster, 2, 9);
	members_are(cluster, 1 | 4);
	node_is_dead(cluster, 2);
	memset(data_on_disk(cluster, 0, 9), 0xcd, 50); /* the next write there has reached one leg */
	deactivate(cluster, 2);
	members_are(cluster, 7);
	writes(cluster, 1, 5); /* looks at the headers */
	pass_ms(cluster, 2000);
	assert_int_equal(data_on_disk(cluster, 1, 9)[0], 0xcd);
}

/* Node 2 has died for good, and another computer gets its number. */
TEST(a_new_machine_takes_the_place_of_an_old_one)
{
	const struct control_request confirm = {.type = CONTROL_CONFIRM_DEAD, .node = 2},
				     begin = {.type = CONTROL_ACTIVATE, .name = MIRROR};
	struct small_cluster *cluster = cluster_new(true);
	const char *text;

	activate(cluster, 1);
	activate(cluster, 2);
	writes(cluster, 2, 9);
	node_kill_daemon(cluster, 2);
	memset(data_on_disk(cluster, 0, 9), 0xcd, 50); /* the write has reached one leg */
	node_is_replaced(cluster, 2);
	assert_int_not_equal(command(cluster, 2, &begin, &text), 0);
	assert_non_null(strstr(text, "confirm-dead 2"));
	assert_int_equal(command(cluster, 2, &confirm, NULL), 0);
	activate(cluster, 2);
	pass_ms(cluster, 3000);
	assert_int_equal(data_on_disk(cluster, 1, 9)[0], 0xcd);
}

/* Node 2 has booted again. Now it dies once more, and corosync does not know that yet: "done" would mean the boot before. */
TEST(a_member_is_not_confirmed_dead_for_what_it_was)
{
	const struct control_request confirm = {.type = CONTROL_CONFIRM_DEAD, .node = 2};
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 1);
	activate(cluster, 2);
	node_kill_daemon(cluster, 2);
	pass_ms(cluster, 1000);
	node_start(cluster, 2, true);
	activate(cluster, 2);
	assert_int_equal(command(cluster, 1, &confirm, NULL), -EBUSY);
	node_kill_daemon(cluster, 2);
	assert_int_equal(command(cluster, 1, &confirm, NULL), 0);
}

/* Who says that a node is dead is not told "done" as long as it counts as alive, though it has died once before. */
TEST(a_node_can_die_twice)
{
	const struct control_request confirm = {.type = CONTROL_CONFIRM_DEAD, .node = 2};
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 1);
	for (unsigned death = 0; death < 2; death++) {
		if (death > 0)
			node_start(cluster, 2, true);
		activate(cluster, 2);
		node_hangs(cluster, 2);
		pass_ms(cluster, 1000);
		assert_int_equal(command(cluster, 1, &confirm, NULL), -EBUSY);
		node_kill_daemon(cluster, 2);
		pass_ms(cluster, 1000);
		assert_int_equal(command(cluster, 1, &confirm, NULL), 0);
		assert_int_equal(last_result_of(cluster, 1), RESULT_NONE);
		assert_int_equal(command(cluster, 1, &confirm, NULL), 0);
		assert_int_equal(last_result_of(cluster, 1), RESULT_UNCHANGED);
	}
}

TEST(a_repeated_confirmation_changes_nothing_while_another_node_is_unreachable)
{
	const struct control_request confirm = {.type = CONTROL_CONFIRM_DEAD, .node = 2};
	struct small_cluster *cluster = cluster_new_of(&(struct cluster_shape){.nodes = 5,
									       .mirrors = 1,
									       .regions = CLUSTER_REGIONS,
									       .clean = true});

	for (node_id_t node = 1; node <= 3; node++)
		activate(cluster, node);
	node_kill_daemon(cluster, 2);
	node_kill_daemon(cluster, 3);
	pass_ms(cluster, 1000);
	assert_int_equal(command(cluster, 1, &confirm, NULL), 0);
	assert_int_equal(last_result_of(cluster, 1), RESULT_NONE);
	assert_int_equal(command(cluster, 1, &confirm, NULL), 0);
	assert_int_equal(last_result_of(cluster, 1), RESULT_UNCHANGED);
}

/* Nobody knows whose it was, or what it said. */
TEST(what_a_dead_node_has_left_is_copied_though_its_header_is_damaged)
{
	const struct control_request confirm = {.type = CONTROL_CONFIRM_DEAD, .node = 2};
	struct small_cluster *cluster = cluster_new(true);
	struct superblock label = label_on_disk(cluster, 0);

	activate(cluster, 1);
	activate(cluster, 2);
	writes(cluster, 2, 9);
	memset(data_on_disk(cluster, 0, 9), 0xcd, 50); /* the write has reached one leg */
	for (unsigned leg = 0; leg < LEGS_MIN; leg++)
		data_on_disk(cluster, leg, 0)[superblock_header_offset(2) - label.data_offset_bytes]++;
	node_kill_daemon(cluster, 2);
	pass_ms(cluster, 2000);
	assert_int_equal(command(cluster, 1, &confirm, NULL), 0);
	pass_ms(cluster, 2000);
	assert_int_equal(data_on_disk(cluster, 1, 9)[0], 0xcd);
}

/* Node 1 records on both disks that it has adopted node 3. One of them fails, and goes out as soon as node 2 is back. */
TEST(an_adopter_that_loses_a_disk_holds_up_nobody)
{
	const struct cluster_shape shape = {.nodes = 5,
					    .mirrors = 1,
					    .regions = CLUSTER_REGIONS,
					    .clean = true};
	struct small_cluster *cluster = cluster_new_of(&shape);

	activate(cluster, 1);
	activate(cluster, 2);
	activate(cluster, 3);
	node_kill_daemon(cluster, 2);
	node_kill_daemon(cluster, 3);
	block_is_bad(cluster, 1, superblock_header_offset(1));
	node_is_dead(cluster, 3);
	node_start(cluster, 2, false);
	pass_ms(cluster, 3000);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_OUT);
	writes(cluster, 1, 5);
}

/* Others have taken over what node 2 had marked by then, and not what it marks until it finds out. */
TEST(what_a_node_writes_that_is_taken_for_dead_becomes_dirt)
{
	struct small_cluster *cluster = cluster_new(true);

	for (node_id_t node = 1; node <= CLUSTER_NODES; node++)
		activate(cluster, node);
	copies_wait(cluster, true);
	members_are(cluster, 5);
	node_is_dead(cluster, 2);
	pass_ms(cluster, 300);
	assert_int_equal(header_on_disk(cluster, 0, 1).adopted[1], header_on_disk(cluster, 0, 2).life);
	assert_true(ask(cluster, 2, ULOG_FLUSH, 6).given);
	assert_false(dirty_on_disk(cluster, 0, 1, 6));
	members_are(cluster, 7);
	pass_ms(cluster, 5000);
	assert_int_not_equal(header_on_disk(cluster, 0, 1).adopted[1], header_on_disk(cluster, 0, 2).life);
	assert_true(dirty_on_disk(cluster, 0, 2, 6));
}

/* Others took node 2 for dead, and node 1 copies what it had marked. These marks stay until node 2 has flushed. */
TEST(a_new_life_waits_for_a_copy_where_the_former_one_has_written)
{
	struct small_cluster *cluster = cluster_new(true);
	uint64_t life;

	activate(cluster, 1);
	activate(cluster, 2);
	writes(cluster, 2, 9);
	life = header_on_disk(cluster, 0, 2).life;
	copies_wait(cluster, true);
	flushes_wait(cluster, true);
	members_are(cluster, 1 | 4); /* node 2 lives on, cut off */
	node_is_dead(cluster, 2);
	pass_ms(cluster, 1000);
	members_are(cluster, 7);
	pass_ms(cluster, 1000);
	/* Otherwise node 2 holds the write back for its own resync of that region. */
	assert_int_equal(command(cluster, 2, &(struct control_request){.type = CONTROL_COPY_PAUSE}, NULL), 0);
	pass_ms(cluster, 5000);
	assert_int_not_equal(header_on_disk(cluster, 0, 2).life, life);
	assert_int_equal(header_on_disk(cluster, 0, 1).lock.first, 9);
	assert_false(ask(cluster, 2, ULOG_FLUSH, 9).given);
	copies_wait(cluster, false);
	pass_ms(cluster, 1000);
	assert_true(answer_of(cluster, 2).given);
}

/* Each damaged header has the same unknown life, and the first one was taken over. */
TEST(a_header_can_be_damaged_twice)
{
	const struct control_request confirm = {.type = CONTROL_CONFIRM_DEAD, .node = 2};
	struct small_cluster *cluster = cluster_new(true);
	struct superblock label = label_on_disk(cluster, 0);

	activate(cluster, 1);
	for (region_t region = 9; region <= 10; region++) {
		activate(cluster, 2);
		writes(cluster, 2, region);
		memset(data_on_disk(cluster, 0, region), 0xcd, 50); /* the write has reached one leg */
		for (unsigned leg = 0; leg < LEGS_MIN; leg++)
			data_on_disk(cluster, leg,
				     0)[superblock_header_offset(2) - label.data_offset_bytes]++;
		node_kill_daemon(cluster, 2);
		pass_ms(cluster, 2000);
		(void)command(cluster, 1, &confirm, NULL);
		pass_ms(cluster, 2000);
		assert_int_equal(data_on_disk(cluster, 1, region)[0], 0xcd);
		node_start(cluster, 2, true);
	}
}

/* Node 1 uses the mirror, and writes nothing. */
TEST(what_a_node_has_left_is_copied_though_nobody_writes)
{
	const struct control_request pause = {.type = CONTROL_COPY_PAUSE},
				     go_on = {.type = CONTROL_COPY_RESUME};
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 1);
	activate(cluster, 2);
	writes(cluster, 2, 9);
	assert_int_equal(command(cluster, 1, &pause, NULL), 0);
	node_kill_daemon(cluster, 2);
	*data_on_disk(cluster, 0, 9) = 0xcd; /* the write has reached one leg */
	node_start(cluster, 2, false);
	pass_ms(cluster, 1000);
	deactivate(cluster, 2);
	assert_int_equal(command(cluster, 1, &go_on, NULL), 0);
	pass_ms(cluster, 60000);
	assert_int_equal(*data_on_disk(cluster, 1, 9), 0xcd);
}

/* --- the status until then --- */

static enum mirror_state state_on(struct small_cluster *cluster, node_id_t node)
{
	return status_on(cluster, node).state;
}

static struct small_cluster *cluster_with_torn_write(void)
{
	struct small_cluster *cluster = cluster_new(true);

	for (node_id_t node = 1; node <= 3; node++)
		activate(cluster, node);
	writes(cluster, 3, 7);
	pass_ms(cluster, 3000);
	memset(data_on_disk(cluster, 0, 7), 0xcd, 50);
	node_kill_daemon(cluster, 3);
	return cluster;
}

static void is_good_only_after_resync(struct small_cluster *cluster, node_id_t node)
{
	assert_int_equal(state_on(cluster, node), MIRROR_COPYING);
	for (unsigned polls = 0; polls < 2000 && state_on(cluster, node) != MIRROR_GOOD; polls++)
		pass_ms(cluster, 10);
	assert_int_equal(state_on(cluster, node), MIRROR_GOOD);
	assert_int_equal(data_on_disk(cluster, 1, 7)[0], 0xcd);
}

TEST(mirror_is_not_good_before_a_dead_node_is_recovered)
{
	struct small_cluster *cluster = cluster_with_torn_write();

	headers_wait(cluster, 1);
	node_is_dead(cluster, 3);
	assert_int_equal(state_on(cluster, 1), MIRROR_COPYING);
	is_good_only_after_resync(cluster, 2);
}

TEST(mirror_is_not_good_while_a_new_daemon_loads_its_slot)
{
	struct small_cluster *cluster = cluster_with_torn_write();
	struct core_status *status;

	searches_wait(cluster, true);
	node_start(cluster, 3, false);
	pass_ms(cluster, 1000);
	status = status_of(cluster, 1);
	assert_int_equal(status->mirrors[0].state, MIRROR_COPYING);
	assert_int_equal(status->mirrors[0].trouble.node, 3);
	assert_string_equal(status->mirrors[0].trouble.help, ""); /* advice would make `check` warn */
	core_status_free(status);
}

TEST(mirror_is_not_good_when_the_resyncing_node_leaves)
{
	struct small_cluster *cluster = cluster_with_torn_write();
	struct control_request pause = command_for(CONTROL_COPY_PAUSE, "");

	assert_int_equal(command(cluster, 1, &pause, NULL), 0);
	node_is_dead(cluster, 3);
	deactivate(cluster, 1);
	for (unsigned polls = 0; polls < 200; polls++) {
		assert_int_equal(state_on(cluster, 2), MIRROR_COPYING);
		pass_ms(cluster, 10);
	}
}

TEST(mirror_is_good_after_a_node_has_come_or_gone)
{
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 1);
	activate(cluster, 2);
	assert_int_equal(state_on(cluster, 1), MIRROR_GOOD);
	pass_ms(cluster, 3000);
	deactivate(cluster, 2);
	assert_int_equal(state_on(cluster, 1), MIRROR_GOOD);
}
