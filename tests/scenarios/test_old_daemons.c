/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A member whose daemon is older than the previous release is refused, and nothing is harmed. */
#include <errno.h>

#include "daemon/core/managed/node/internal.h"
#include "tests/scenarios/more_legs.h"
#include "tests/scenarios/old_releases.h"
#include "tests/unit/runner.h"

#define CAUSE "the daemon of node 3 is older than 0.8"
#define WAY   "upgrade that node to 0.8 first, or upgrade it with its mirrors stopped"

static struct small_cluster *beside_old_daemon(void)
{
	struct small_cluster *cluster = cluster_active_on(1);

	node_is_too_old(cluster, 3);
	return cluster;
}

static void node_is_upgraded(struct small_cluster *cluster)
{
	node_kill_daemon(cluster, 3);
	node_start(cluster, 3, false);
	pass_ms(cluster, 5000);
}

TEST(the_log_and_the_status_name_the_node_and_the_way_out)
{
	struct small_cluster *cluster = beside_old_daemon();
	struct core_status *status = status_of(cluster, 1);

	assert_contains(last_error_of(cluster, 1), CAUSE);
	assert_contains(last_error_of(cluster, 1), WAY);
	assert_contains(status->trouble.text, CAUSE);
	assert_string_equal(status->trouble.help, WAY);
	assert_int_equal(status->older_count, 1);
	assert_int_equal(status->older[0], 3);
	core_status_free(status);
}

/* Without that record the old daemon would lead, or expel the node that does not. */
TEST(each_node_sends_a_refusal_until_the_old_daemon_has_left)
{
	struct small_cluster *cluster = beside_old_daemon();
	const struct replica *replica = &core_of(cluster, 1)->host.replica;

	assert_true(replica->nodes[0].has_refused && replica->nodes[1].has_refused);
	node_is_upgraded(cluster);
	assert_false(replica->nodes[0].has_refused || replica->nodes[1].has_refused);
	assert_true(replica_is_complete(replica));
}

TEST(an_activation_waits_for_the_upgrade)
{
	const struct control_request activation = command_for(CONTROL_ACTIVATE, MIRROR);
	struct small_cluster *cluster = beside_old_daemon();

	command_begins(cluster, 2, &activation);
	pass_ms(cluster, 1000);
	assert_contains(status_on(cluster, 2).trouble.text, CAUSE);
	assert_string_equal(status_on(cluster, 2).trouble.help, WAY);
	assert_int_equal(header_on_disk(cluster, 0, 2).state, SLOT_EMPTY);
	node_is_upgraded(cluster);
	writes(cluster, 2, 5);
}

TEST(commands_that_need_a_ballot_are_refused)
{
	struct small_cluster *cluster = beside_old_daemon();
	struct control_request commands[] = {command_for(CONTROL_SET, MIRROR),
					     command_for(CONTROL_RESERVE, MIRROR),
					     command_for(CONTROL_VERIFY, MIRROR)};
	const char *text;

	settings_change_set(&commands[0].settings, SETTING_SPARE_AFTER, 5);
	commands[2].age_s = 1;
	for (size_t i = 0; i < 3; i++) {
		assert_int_equal(command(cluster, 1, &commands[i], &text), -EBUSY);
		assert_contains(text, CAUSE);
	}
}

TEST(writes_continue_and_a_leg_failure_waits_without_expelling_anybody)
{
	struct small_cluster *cluster = beside_old_daemon();

	writes(cluster, 1, 5);
	leg_fails(cluster, 1, NODE_NONE, true);
	pass_ms(cluster, 200000);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_GOOD);
	assert_int_equal(work_of(cluster).effects[EFFECT_EXPEL], 0);
	node_is_upgraded(cluster);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_OUT);
	writes(cluster, 1, 6);
}
