/* SPDX-License-Identifier: GPL-2.0-or-later */
/* When `activate --degraded` is advised, what it waits for, and which of two commands wins (discovery/degraded.h). */
#include "daemon/core/managed/legs/rules.h"
#include "daemon/core/managed/mirror/activate.h"
#include "daemon/core/managed/node/probes.h"
#include "daemon/core/managed/mirror/own_standing.h"
#include "daemon/core/managed/mirror/lifecycle.h"
#include "tests/unit/situation.h"

GROUP_TEARDOWN(situation_end);

TEST(only_an_active_node_that_nobody_can_lead_needs_the_command)
{
	assert_true(degraded_is_needed(given(PHASE_ACTIVE, INHERITED | LACKS_1)));
	voted_legs_inherit(here, leg_bit(0));
	assert_false(degraded_is_needed(here));
	assert_false(degraded_is_needed(given(PHASE_ACTIVE, INHERITED)));
	assert_false(degraded_is_needed(given(PHASE_HOLDING, INHERITED | HAS_DEVICES | LACKS_1)));
	assert_false(degraded_is_needed(given(PHASE_ACTIVE, INHERITED | LACKS_1 | PEER_LEADS)));
	assert_false(degraded_is_needed(given(PHASE_ACTIVE, INHERITED | LACKS_1 | PEER_FOLLOWS | BEHIND)));
	assert_false(degraded_is_needed(given(PHASE_ACTIVE, INHERITED | LACKS_1 | REBUILDING_1)));
	assert_false(degraded_is_needed(given(PHASE_ACTIVE, INHERITED | LACKS_0 | REBUILDING_1)));
	assert_false(degraded_is_needed(given(PHASE_ACTIVE, INHERITED | FAILING_1)));
}

TEST(command_is_advised_only_if_no_other_node_can_continue)
{
	assert_true(degraded_is_possible(given(PHASE_FINDING, LACKS_1)));
	degraded_advance(given(PHASE_STOPPED, LACKS_1 | PEER_FOLLOWS | PEER_FAILS_0));
	assert_false(degraded_is_possible(here));
	pass_s(timer_s());
	degraded_advance(here);
	assert_true(degraded_is_possible(here));
	assert_false(degraded_is_possible(given(PHASE_FINDING, LACKS_1 | NO_QUORUM)));
	assert_false(degraded_is_possible(given(PHASE_FINDING, LACKS_1 | COMMANDED)));
	degraded_advance(given(PHASE_STOPPED, LACKS_1 | PEER_LEADS | PEER_FAILS_1));
	pass_s(60);
	degraded_advance(here);
	assert_false(degraded_is_possible(here));
}

TEST(command_discards_what_was_known_when_its_disks_were_first_found)
{
	given(PHASE_FINDING, INHERITED | LACKS_0 | LACKS_1 | BEHIND | COMMANDED);
	node_uses(PEER, MEMBER_STOPPED, epoch(7), 0);
	assert_null(search_finds(leg_bit(0)));
	degraded_note_disks(here);
	degraded_advance(here);
	assert_false(context_superblock_is_old(here));
	assert_int_equal(here->reports->generation, epoch(7));
	node_uses(PEER, MEMBER_STOPPED, epoch(8), 0);
	degraded_note_disks(here);
	degraded_advance(here);
	assert_true(says(degraded_lapse(here), "newer data") && context_superblock_is_old(here));
}

static unsigned obstacle_with(unsigned facts)
{
	degraded_advance(given(PHASE_SETTLING, LACKS_1 | COMMANDED | facts));
	pass_s(2);
	return degraded_obstacle(here).code;
}

TEST(command_waits_for_each_possible_user_of_the_missing_disk)
{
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

TEST(command_outlasts_only_a_short_loss_of_quorum)
{
	degraded_advance(given(PHASE_SETTLING, LACKS_1 | COMMANDED | NO_QUORUM));
	degraded_advance(here);
	assert_null(degraded_lapse(here));
	pass_s(1);
	degraded_advance(here);
	assert_non_null(degraded_lapse(here));
}

static node_id_t rival_with(unsigned facts)
{
	given(PHASE_SURVEYING, facts);
	device_becomes(0, 0, sample_proposal(&here->superblock, 2, PEER, 1));
	superblock_disk_opened(here, 0, areas[0]);
	degraded_advance(here);
	return degraded_rival(here);
}

TEST(forced_ballot_is_awaited_while_its_node_may_publish_it)
{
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

TEST(first_request_wins_once_no_node_runs)
{
	assert_false(degraded_is_next(given(PHASE_STOPPED, LACKS_1 | COMMANDED)));
	node_uses(PEER, MEMBER_STOPPED_CAN_LEAD, EPOCH, 0);
	node_uses(SELF, MEMBER_STOPPED_CAN_LEAD, EPOCH, 0);
	node_uses(1, MEMBER_STOPPED_CAN_LEAD, EPOCH, 0);
	node_uses(PEER, MEMBER_STOPPED_CAN_LEAD, EPOCH, leg_bit(0));
	assert_false(degraded_is_next(here));
	node_uses(PEER, MEMBER_FOLLOWS, EPOCH, 0);
	assert_false(degraded_is_next(here));
	node_uses(PEER, MEMBER_STOPPED_CAN_LEAD, EPOCH, 0);
	assert_true(degraded_is_next(here));
}

static struct context *granted_with(unsigned facts)
{
	given(PHASE_SURVEYING, COMMANDED | facts)->incarnation = INCARNATION_NEW;
	here->slot->header.life = SELF;
	node_uses(SELF, MEMBER_STOPPED_CAN_LEAD, EPOCH, 0);
	degraded_enter(here);
	return here;
}

TEST(grant_lets_a_node_lead_only_while_it_runs_alone)
{
	assert_true(degraded_must_halt(given(PHASE_SURVEYING, LACKS_1 | COMMANDED)));
	assert_false(degraded_must_halt(given(PHASE_SURVEYING, LACKS_1 | COMMANDED | PEER_LEADS)));
	assert_false(degraded_must_halt(given(PHASE_SURVEYING, LACKS_1 | COMMANDED | PEER_SILENT)));
	assert_false(degraded_must_halt(granted_with(LACKS_1)));
	node_uses(SELF, MEMBER_STOPPED_CAN_LEAD, EPOCH, leg_bit(1));
	assert_false(degraded_may_lead(here, false));
	node_uses(SELF, MEMBER_FOLLOWS, EPOCH, 0);
	assert_false(degraded_may_lead(here, false));
	node_uses(SELF, MEMBER_FOLLOWS, EPOCH, leg_bit(1));
	assert_true(degraded_may_lead(here, false));
	node_uses(PEER, MEMBER_FOLLOWS, EPOCH, leg_bit(1));
	assert_true(degraded_must_halt(here) && !degraded_may_lead(here, false));
}

TEST(waits_of_the_command_arm_the_timer)
{
	degraded_advance(given(PHASE_SETTLING, LACKS_1 | COMMANDED | PEER_ABSENT));
	assert_int_equal(timer_s(), 2);
	probes_invalidate(given(PHASE_SETTLING, LACKS_1 | COMMANDED)->host);
	degraded_advance(here);
	assert_int_equal(timer_s(), 0);
}

TEST(command_forces_nothing_while_all_disks_work)
{
	assert_false(degraded_forces(given(PHASE_SETTLING, COMMANDED | PEER_ABSENT)));
	assert_int_equal(degraded_obstacle(here).code, CONDITION_NONE);
	degraded_advance(here);
	assert_true(degraded_is_allowed(here));
}

TEST(only_the_command_gives_up_a_reconnecting_source)
{
	voted_legs_inherit(given(PHASE_ACTIVE, INHERITED | LACKS_0 | PEER_RECONNECTS), FIRST_LEGS);
	assert_true(degraded_is_needed(here) && !leg_set_has(rules_failable_legs(here), 0));
	assert_int_equal(rules_failable_legs(granted_with(LACKS_0 | PEER_RECONNECTS)), ALL_LEGS);
}

/* The ballot may have decided already, and then the command has succeeded. */
TEST(lapsed_command_is_refused_only_after_its_ballot)
{
	struct mirror *mirror = mirror_of(granted_with(LACKS_1));
	struct superblock wanted = sample_proposal(&here->superblock, 1, SELF, 1);

	assert_true(ballot_begin(&mirror->ballot, &wanted));
	degraded_withdraw(here);
	assert_false(activate_refuse_if_lapsed(mirror));
	assert_true(degraded_is_allowed(here));
	ballot_abandon(&mirror->ballot);
	assert_true(activate_refuse_if_lapsed(mirror));
	assert_false(degraded_is_allowed(here));
}

static enum member_role stopped_role_with(unsigned facts)
{
	struct mirror *mirror = mirror_of(given(PHASE_STOPPED, HAS_DEVICES | LACKS_1 | facts));

	own_standing_update(mirror);
	return own_standing_mirror_record(mirror).role;
}

TEST(stopped_node_requests_the_grant_only_if_it_could_use_it)
{
	assert_int_equal(stopped_role_with(COMMANDED | PEER_FOLLOWS), MEMBER_STOPPED_CAN_LEAD);
	assert_int_equal(stopped_role_with(COMMANDED | PEER_LEADS), MEMBER_STOPPED);
	assert_int_equal(stopped_role_with(COMMANDED | PEER_ABSENT), MEMBER_STOPPED);
	assert_false(degraded_requests(given(PHASE_STOPPED, COMMANDED | LACKS_0 | REBUILDING_1)));
	assert_int_equal(stopped_role_with(PEER_FOLLOWS), MEMBER_STOPPED);
}

/* After a restart, open ballots on disjoint legs leave no leg that all possible votes have kept. */
TEST(node_without_voted_legs_follows_only_what_keeps_all_legs)
{
	voted_legs_learn(given(PHASE_ACTIVE, INHERITED), 0);
	assert_true(voted_legs_admits(here, &here->superblock));
	for (unsigned leg = 0; leg < LEGS_MIN; leg++) {
		struct superblock failure = sample_proposal(&here->superblock, 1, PEER, leg);

		assert_false(voted_legs_admits(here, &failure));
	}
}

TEST(grant_forces_nothing_once_the_disk_has_returned)
{
	assert_true(degraded_forces(granted_with(LACKS_1)));
	search_finds(FIRST_LEGS);
	assert_false(degraded_forces(here));
}

TEST(command_lapses_beside_a_user_unless_the_next_superblock_drops_the_disk)
{
	for (unsigned is_dropped = 0; is_dropped <= 1; is_dropped++) {
		struct superblock next = is_dropped ? sample_failed(epoch(6), 0, 1)
						    : sample_superblock(epoch(6));

		superblock_learn(given(PHASE_SURVEYING, LACKS_1 | COMMANDED | PEER_LEADS), &next);
		degraded_advance(here);
		pass_s(60);
		degraded_advance(here);
		assert_int_equal(says(degraded_lapse(here), "other nodes use the disk"), !is_dropped);
	}
}

TEST(grant_outlasts_a_further_command_but_not_the_consent)
{
	degraded_allow(granted_with(LACKS_1), CONSENT_COMMAND);
	assert_true(degraded_forces(here));
	degraded_allow(here, CONSENT_NONE);
	assert_false(degraded_forces(here));
}

TEST(command_reports_a_loss_if_this_node_has_seen_a_later_epoch_than_all_disks)
{
	for (unsigned is_later = 0; is_later <= 1; is_later++) {
		heartbeat_inherit(given(PHASE_FINDING, INHERITED | COMMANDED),
				  &(struct standing_mirror){.generation = is_later ? epoch(6) : EPOCH});
		degraded_note_disks(here);
		assert_int_equal(says(degraded_loss_text(here), "is active"), is_later);
	}
}

TEST(only_a_forced_ballot_voids_the_earlier_votes_of_its_node)
{
	for (uint64_t round = 1; round <= 2; round++) {
		struct mirror *mirror = mirror_of(granted_with(LACKS_1));
		struct superblock next = sample_proposal(&here->superblock, round, SELF, 1);

		voted_legs_vote(here, leg_bit(1));
		superblock_learn(here, &next);
		assert_true(follow_advance(&mirror->follow));
		assert_int_equal(voted_legs_known(here),
				 generation_round_is_forced(round) ? ALL_LEGS : leg_bit(1));
	}
}

/* A safe start is part of the plain command, so nothing remains to be waited for. */
TEST(plain_command_outlasts_a_superseded_command_but_not_a_safe_start)
{
	for (unsigned is_safe_start = 0; is_safe_start <= 1; is_safe_start++) {
		struct mirror *mirror = mirror_of(granted_with(LACKS_1));

		here->degraded->consent = is_safe_start ? CONSENT_PROOF : CONSENT_COMMAND;
		assert_true(activate_again(mirror, false, 7));
		here->host->quorate = false;
		degraded_advance(here);
		pass_s(1);
		degraded_advance(here);
		assert_true(activate_refuse_if_lapsed(mirror));
		assert_int_equal(count_effects(EFFECT_ANSWER), is_safe_start);
	}
}

TEST(node_has_no_standing_while_its_slot_is_not_in_use)
{
	static const enum phase UNUSED[] = {PHASE_FINDING, PHASE_LOADING, PHASE_SETTLING, PHASE_FINISHING};

	for (size_t i = 0; i < sizeof(UNUSED) / sizeof(*UNUSED); i++) {
		struct mirror *mirror = mirror_of(given(UNUSED[i], LACKS_1));

		own_standing_update(mirror);
		assert_int_equal(own_standing(mirror), STANDING_NONE);
	}
}

TEST(consent_of_a_command_ends_with_its_answer)
{
	for (int error = 0; error >= -1; error--) {
		given(PHASE_STOPPED, LACKS_1);
		degraded_allow(here, CONSENT_COMMAND);
		assert_null(degraded_lapse(here));
		lifecycle_answer(mirror_of(here), error, "");
		assert_true(says(degraded_lapse(here), "the command has ended"));
	}
}
