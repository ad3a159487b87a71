/* SPDX-License-Identifier: GPL-2.0-or-later */
/* When `activate --degraded` is advised, what it waits for, and which of two commands wins (discovery/degraded.h). */
#include "daemon/core/managed/mirror/activate.h"
#include "daemon/core/managed/node/probes.h"
#include "tests/unit/situation.h"

static void only_an_active_node_that_nobody_can_lead_needs_the_command(void **state)
{
	(void)state;
	assert_true(degraded_is_needed(given(PHASE_ACTIVE, INHERITED | LACKS_1)));
	pledge_inherit(here, leg_bit(0));
	assert_false(degraded_is_needed(here));
	assert_false(degraded_is_needed(given(PHASE_ACTIVE, INHERITED)));
	assert_false(degraded_is_needed(given(PHASE_HOLDING, INHERITED | HAS_DEVICES | LACKS_1)));
	assert_false(degraded_is_needed(given(PHASE_ACTIVE, INHERITED | LACKS_1 | PEER_LEADS)));
	assert_false(degraded_is_needed(given(PHASE_ACTIVE, INHERITED | LACKS_1 | PEER_FOLLOWS | BEHIND)));
	assert_false(degraded_is_needed(given(PHASE_ACTIVE, INHERITED | LACKS_1 | REBUILDING_1)));
	assert_false(degraded_is_needed(given(PHASE_ACTIVE, INHERITED | LACKS_0 | REBUILDING_1)));
	assert_false(degraded_is_needed(given(PHASE_ACTIVE, INHERITED | FAILING_1)));
}

static void command_is_advised_only_if_no_other_node_can_continue(void **state)
{
	static const struct {
		enum phase phase;
		unsigned facts;
		bool is_possible;
	} CASES[] = {
	    {PHASE_FINDING, 0, true},
	    {PHASE_FINDING, NO_QUORUM, false},
	    {PHASE_FINDING, COMMANDED, false},
	    {PHASE_FINDING, PEER_FOLLOWS | PEER_FAILS_1, false},
	    {PHASE_SURVEYING, PEER_FOLLOWS | PEER_FAILS_1, true},
	    {PHASE_SURVEYING, PEER_FOLLOWS | PEER_FAILS_1 | BEHIND, false},
	    {PHASE_SURVEYING, PEER_LEADS | PEER_FAILS_1, false},
	    {PHASE_SURVEYING, PEER_FOLLOWS, false},
	    {PHASE_SURVEYING, PEER_FOLLOWS | PEER_FAILS_0 | HAS_DEVICES, false},
	    {PHASE_STOPPED, PEER_FOLLOWS | PEER_FAILS_0 | HAS_DEVICES, true},
	    {PHASE_STOPPED, PEER_FOLLOWS | PEER_FAILS_0, false},
	    {PHASE_FINDING, PEER_FOLLOWS | FAILING_1, false},
	    {PHASE_FINDING, PEER_FOLLOWS | FAILING_1 | HAS_DEVICES, true},
	    {PHASE_SURVEYING, PEER_FOLLOWS | FAILING_1, true},
	    {PHASE_SURVEYING, PEER_FOLLOWS | FAILING_1 | PEER_FAILS_0, false},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(CASES) / sizeof(*CASES); i++)
		if (degraded_is_possible(given(CASES[i].phase, LACKS_1 | CASES[i].facts)) !=
		    CASES[i].is_possible)
			fail_msg("case %zu", i);
	given(PHASE_SURVEYING, LACKS_1 | PEER_FOLLOWS | FAILING_1)->superblock.proposal.state = LEG_BUILDING;
	assert_false(degraded_is_possible(here));
}

static void command_discards_what_was_known_when_its_disks_were_first_found(void **state)
{
	(void)state;
	given(PHASE_FINDING, INHERITED | LACKS_0 | LACKS_1 | BEHIND | COMMANDED);
	node_uses(PEER, MEMBER_STOPPED, epoch(7), 0);
	assert_null(search_finds(leg_bit(0)));
	degraded_note_generation(here);
	assert_false(degraded_is_overtaken(here));
	node_uses(PEER, MEMBER_STOPPED, epoch(8), 0);
	degraded_note_generation(here);
	assert_true(degraded_is_overtaken(here));
}

static unsigned obstacle_with(unsigned facts)
{
	degraded_advance(given(PHASE_SETTLING, LACKS_1 | COMMANDED | facts));
	pass_s(2);
	return degraded_obstacle(here).code;
}

static void command_waits_for_each_possible_user_of_the_missing_disk(void **state)
{
	(void)state;
	assert_int_equal(obstacle_with(0), CONDITION_NONE);
	assert_int_equal(obstacle_with(ALONE), CONDITION_NONE);
	assert_int_equal(obstacle_with(PEER_ABSENT), WAIT_POSSIBLE_USER);
	assert_int_equal(obstacle_with(PEER_ABSENT | NO_QUORUM), WAIT_QUORUM);
	assert_int_equal(obstacle_with(PEER_SILENT), WAIT_DISK_USERS);
	assert_int_equal(obstacle_with(PEER_LOADING), WAIT_TAKEOVER);
	assert_int_equal(obstacle_with(PEER_BLOCKED), WAIT_TAKEOVER);

	/* The leg change itself waits for a slot that the present boot has in use. */
	assert_int_equal(obstacle_with(PEER_BLOCKED | PEER_IN_USE), CONDITION_NONE);
	header_is(PEER, (struct slot_header){.state = SLOT_IN_USE, .boot = PEER + 1, .life = 1});
	assert_int_equal(degraded_obstacle(here).code, WAIT_TAKEOVER);
	header_is(PEER, (struct slot_header){.state = SLOT_EMPTY, .boot = PEER, .life = 1});
	assert_int_equal(degraded_obstacle(here).code, WAIT_TAKEOVER);
}

static void command_outlasts_only_a_short_loss_of_quorum(void **state)
{
	(void)state;
	degraded_advance(given(PHASE_SETTLING, LACKS_1 | COMMANDED | NO_QUORUM));
	degraded_advance(here);
	assert_false(degraded_has_lapsed(here));
	pass_s(1);
	degraded_advance(here);
	assert_true(degraded_has_lapsed(here));
}

static node_id_t rival_with(unsigned facts)
{
	return degraded_rival(given(PHASE_SURVEYING, facts), node_bit(PEER));
}

static void forced_ballot_is_awaited_while_its_node_may_publish_it(void **state)
{
	(void)state;
	assert_int_equal(rival_with(0), NODE_NONE);
	assert_int_equal(rival_with(PEER_SILENT), PEER);
	assert_int_equal(rival_with(PEER_LOADING), PEER);
	assert_int_equal(rival_with(PEER_FOLLOWS | PEER_FAILS_0), PEER);
	assert_int_equal(rival_with(PEER_ABSENT), PEER);
	assert_false(degraded_awaits(here, PEER));
	pass_s(2);
	assert_true(degraded_awaits(here, PEER));
	here->incarnation = INCARNATION_VOTING;
	assert_false(degraded_awaits(here, PEER));
}

static void higher_generation_wins_and_then_the_lower_node(void **state)
{
	static const struct {
		node_id_t rival;
		unsigned epoch;
		bool wins;
	} CASES[] = {{1, 4, false}, {1, 5, true}, {PEER, 5, false}, {PEER, 6, true}};

	(void)state;
	for (size_t i = 0; i < sizeof(CASES) / sizeof(*CASES); i++) {
		assert_false(degraded_may_lead(given(PHASE_SURVEYING, LACKS_1 | COMMANDED)));
		node_uses(SELF, MEMBER_FOLLOWS, EPOCH, 0);
		assert_false(degraded_may_lead(here));
		node_uses(SELF, MEMBER_FOLLOWS, EPOCH, leg_bit(1));
		assert_true(degraded_may_lead(here));
		node_uses(CASES[i].rival, MEMBER_FOLLOWS, epoch(CASES[i].epoch), leg_bit(0));
		assert_int_equal(degraded_winner(here), CASES[i].wins ? CASES[i].rival : NODE_NONE);
		assert_int_equal(degraded_is_outranked(here, false), CASES[i].wins);
		assert_false(degraded_may_lead(here));
	}
}

static void newer_superblock_outranks_the_command_only_while_its_node_runs(void **state)
{
	(void)state;
	assert_true(degraded_is_outranked(given(PHASE_SURVEYING, LACKS_1 | COMMANDED | BEHIND | PEER_FOLLOWS),
					  false));
	assert_false(degraded_is_outranked(given(PHASE_SURVEYING,
						 LACKS_1 | COMMANDED | BEHIND | PEER_STOPPED),
					   false));
	assert_false(degraded_is_outranked(given(PHASE_SURVEYING, LACKS_1 | BEHIND | PEER_FOLLOWS), false));
}

static void waits_of_the_command_arm_the_timer(void **state)
{
	(void)state;
	degraded_advance(given(PHASE_SETTLING, LACKS_1 | COMMANDED | PEER_ABSENT));
	assert_int_equal(timer_s(), 2);
	probes_invalidate(given(PHASE_SETTLING, LACKS_1 | COMMANDED)->host);
	degraded_advance(here);
	assert_int_equal(timer_s(), 0);

	/* Release 0.2 does not tell when it has taken over its devices. */
	node_reports(PEER, (struct record){.type = RECORD_FEATURES});
	degraded_advance(here);
	assert_int_equal(degraded_obstacle(here).code, WAIT_TAKEOVER);
	pass_s(timer_s());
	assert_int_equal(degraded_obstacle(here).code, CONDITION_NONE);
}

static void command_forces_nothing_while_all_disks_work(void **state)
{
	(void)state;
	assert_false(degraded_forces(given(PHASE_SETTLING, COMMANDED | PEER_ABSENT)));
	assert_int_equal(degraded_obstacle(here).code, CONDITION_NONE);
	degraded_advance(here);
	assert_true(degraded_is_allowed(here));
}

static void only_the_command_gives_up_a_reconnecting_source(void **state)
{
	(void)state;
	pledge_inherit(given(PHASE_ACTIVE, INHERITED | LACKS_0 | PEER_RECONNECTS), FIRST_LEGS);
	assert_true(degraded_is_needed(here) && degraded_keeps_source(here));
	degraded_allow(here, true);
	assert_false(degraded_keeps_source(here));
}

static void command_is_not_advised_beside_a_lower_node_or_a_later_ballot(void **state)
{
	(void)state;
	given(PHASE_SURVEYING, LACKS_1);
	node_uses(1, MEMBER_FOLLOWS, EPOCH, leg_bit(1));
	assert_false(degraded_is_possible(here));
	given(PHASE_STOPPED, HAS_DEVICES | LACKS_1 | FAILING_1);
	node_uses(PEER, MEMBER_FOLLOWS, here->superblock.generation + 2 * GENERATION_ROUND, 0);
	assert_false(degraded_is_possible(here));
	assert_false(degraded_is_possible(given(PHASE_STOPPED,
						HAS_DEVICES | LACKS_0 | FAILING_1 | PEER_FOLLOWS)));
}

/* The ballot may have decided already, and then the command has succeeded. */
static void lapsed_command_is_refused_only_after_its_ballot(void **state)
{
	struct mirror *mirror = mirror_of(given(PHASE_ACTIVE, LACKS_1 | COMMANDED));
	struct superblock wanted = sample_proposal(&here->superblock, 1, SELF, 1);

	(void)state;
	assert_true(ballot_begin(&mirror->ballot, &wanted));
	here->degraded->state = DEGRADED_LAPSED;
	assert_false(activate_refuse_if_lapsed(mirror));
	assert_true(degraded_is_allowed(here));
	ballot_abandon(&mirror->ballot);
	assert_true(activate_refuse_if_lapsed(mirror));
	assert_false(degraded_is_allowed(here));
}

static enum member_role stopped_role_with(unsigned facts)
{
	return mirror_record(mirror_of(given(PHASE_STOPPED, HAS_DEVICES | LACKS_1 | facts))).role;
}

static void stopped_node_offers_to_lead_only_running_nodes_that_cannot(void **state)
{
	(void)state;
	assert_int_equal(stopped_role_with(COMMANDED | PEER_FOLLOWS), MEMBER_STOPPED_CAN_LEAD);
	assert_int_equal(stopped_role_with(COMMANDED | PEER_LEADS), MEMBER_STOPPED);
	assert_int_equal(stopped_role_with(COMMANDED | PEER_STOPPED), MEMBER_STOPPED);
	assert_int_equal(stopped_role_with(PEER_FOLLOWS), MEMBER_STOPPED);
}

/* After a restart, open ballots on disjoint legs leave no leg that all possible votes have kept. */
static void node_with_an_empty_pledge_follows_only_what_keeps_all_legs(void **state)
{
	(void)state;
	pledge_learn(given(PHASE_ACTIVE, INHERITED), 0);
	assert_true(pledge_admits(here, &here->superblock));
	for (unsigned leg = 0; leg < LEGS_MIN; leg++) {
		struct superblock failure = sample_proposal(&here->superblock, 1, PEER, leg);

		assert_false(pledge_admits(here, &failure));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(only_an_active_node_that_nobody_can_lead_needs_the_command),
	    cmocka_unit_test(command_is_advised_only_if_no_other_node_can_continue),
	    cmocka_unit_test(command_discards_what_was_known_when_its_disks_were_first_found),
	    cmocka_unit_test(command_waits_for_each_possible_user_of_the_missing_disk),
	    cmocka_unit_test(command_outlasts_only_a_short_loss_of_quorum),
	    cmocka_unit_test(forced_ballot_is_awaited_while_its_node_may_publish_it),
	    cmocka_unit_test(higher_generation_wins_and_then_the_lower_node),
	    cmocka_unit_test(newer_superblock_outranks_the_command_only_while_its_node_runs),
	    cmocka_unit_test(waits_of_the_command_arm_the_timer),
	    cmocka_unit_test(command_forces_nothing_while_all_disks_work),
	    cmocka_unit_test(only_the_command_gives_up_a_reconnecting_source),
	    cmocka_unit_test(command_is_not_advised_beside_a_lower_node_or_a_later_ballot),
	    cmocka_unit_test(lapsed_command_is_refused_only_after_its_ballot),
	    cmocka_unit_test(stopped_node_offers_to_lead_only_running_nodes_that_cannot),
	    cmocka_unit_test(node_with_an_empty_pledge_follows_only_what_keeps_all_legs),
	};

	return cmocka_run_group_tests(tests, NULL, situation_end);
}
