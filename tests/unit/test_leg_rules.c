/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a node concludes about its legs from their speed and errors, what its devices then do, and what its status says. */
#include <errno.h>

#include "daemon/core/managed/metadata/voted_legs.h"
#include "daemon/core/managed/mirror/halt.h"
#include "daemon/core/managed/node/internal.h"
#include "daemon/core/managed/status.h"
#include "daemon/core/managed/upkeep/outage.h"
#include "daemon/core/timers.h"
#include "tests/unit/situation.h"

GROUP_TEARDOWN(situation_end);

/* --- latency --- */

static void heartbeat_ends(struct disk_request request, unsigned leg, int error)
{
	request.legs = leg_bit(leg);
	request.token = disks_leg_token(here, FOR_HEARTBEATS, leg);
	latency_io_ended(here, &request, 0);
	request.token = disks_leg_token(here, FOR_HEARTBEAT, leg);
	latency_io_ended(here, &request, error);
}

static void heartbeats_take(unsigned ms, int error)
{
	struct disk_request request = {0};

	pass_s(HEARTBEAT_INTERVAL_S);
	request.begun_ns = here->host->now_ns;
	here->host->now_ns += ms * NS_PER_MS;
	for (unsigned leg = 0; leg < LEGS_MIN; leg++)
		heartbeat_ends(request, leg, error);
}

TEST(lasting_latency_is_the_median_in_any_order)
{
	static const unsigned MS[RECENT_ROUNDS] = {30, 900, 10, 40, 20};

	given(PHASE_ACTIVE, 0);
	for (unsigned first = 0; first < RECENT_ROUNDS; first++) {
		for (unsigned i = 0; i < RECENT_ROUNDS; i++)
			heartbeats_take(MS[(first + i) % RECENT_ROUNDS], 0);
		assert_int_equal(latency_lasting_ns(here, 0), 30 * NS_PER_MS);
	}
}

TEST(failed_heartbeat_is_not_timed)
{
	given(PHASE_ACTIVE, 0);
	heartbeats_take(10, 0);
	heartbeats_take(900, -EIO);
	assert_int_equal(latency_longest_ns(here), 10 * NS_PER_MS);
}

static void second_leg_lags_for_a_round(void)
{
	struct disk_request request = {0};

	pass_s(HEARTBEAT_INTERVAL_S);
	request.begun_ns = here->host->now_ns;
	for (unsigned leg = 0; leg < LEGS_MIN; leg++) {
		here->host->now_ns += (leg == 0 ? 1 : 500) * NS_PER_MS;
		heartbeat_ends(request, leg, 0);
	}
}

TEST(lagging_leg_is_called_slow_only_after_other_mirrors_could_report_a_queue)
{
	given(PHASE_ACTIVE, 0);
	for (unsigned round = 0; round < LAG_ROUNDS - LAG_ROUNDS / 8; round++)
		second_leg_lags_for_a_round();
	assert_int_equal(latency_faster_legs(here, 1), leg_bit(0));
	for (unsigned round = 0; round < LAG_ROUNDS / 8; round++) {
		assert_int_equal(latency_slow_legs(here), 0);
		second_leg_lags_for_a_round();
	}
	assert_int_equal(latency_slow_legs(here), leg_bit(1));
}

/* --- errors --- */

static leg_set_t requested_after_errors_on_both_legs(unsigned facts)
{
	struct mirror *mirror = mirror_of(given(PHASE_ACTIVE, facts));

	mirror->devices.health = (struct mirror_health){.legs = {'A', 'D'}};
	disks_fail(here, 0, "error");
	failure_request_change(&mirror->failure);
	return leg_change_failing(change_request(here));
}

/* The errors of the table may be over, and a reload will show that. But a proposal that needs the other disk prevents the reload. */
TEST(leg_with_errors_in_the_table_is_kept_only_to_end_a_stuck_proposal)
{
	assert_int_equal(requested_after_errors_on_both_legs(0), 0);
	assert_int_equal(requested_after_errors_on_both_legs(FAILING_1), leg_bit(0));
}

/* --- devices --- */

TEST(failed_plan_stops_the_legs_again_only_while_the_mirror_is_active)
{
	for (unsigned is_active = 0; is_active <= 1; is_active++) {
		struct devices *own = &mirror_of(given(is_active ? PHASE_ACTIVE : PHASE_LOADING,
						       INHERITED | HAS_DEVICES | LACKS_1))
					   ->devices;

		disks_reject_inherited(here, 0);
		here->devices.now = DEVICES_UNVERIFIED;
		own->stop = STOP_DONE;
		own->error = -EIO;
		(void)devices_advance(own);
		assert_int_equal(devices_are_stopped(own), is_active);
	}
}

TEST(restarted_daemon_freezes_its_devices_when_others_wait_to_fail_a_leg)
{
	for (unsigned facts = 0; facts <= PEER_FAILS_1; facts += PEER_FAILS_1) {
		struct mirror *mirror = mirror_of(given(PHASE_LOADING,
							INHERITED | HAS_DEVICES | PEER_LEADS | facts));

		assert_false(halt_advance(mirror));
		assert_int_not_equal(mirror->devices.stop, STOP_FREEZING);
		here->host->now_ns += HALT_NS;
		assert_false(halt_advance(mirror));
		assert_int_equal(mirror->devices.stop == STOP_FREEZING, facts == PEER_FAILS_1);
	}
}

TEST(restarted_daemon_freezes_its_devices_when_it_lacks_every_leg_in_sync)
{
	struct mirror *mirror = mirror_of(given(PHASE_FINDING, INHERITED | HAS_DEVICES | PEER_LEADS |
								   LACKS_0 | REBUILDING_1));

	assert_false(halt_advance(mirror));
	assert_int_not_equal(mirror->devices.stop, STOP_FREEZING);
	here->host->now_ns += HALT_NS;
	assert_false(halt_advance(mirror));
	assert_int_equal(mirror->devices.stop, STOP_FREEZING);
}

/* The choice changes while the helper runs. It is made only once, so it must not be forgotten. */
TEST(failure_to_spread_reads_leaves_a_later_choice_of_one_leg)
{
	static const struct route_result RESULT = {.spread_failure = "no dm-switch"};

	for (leg_set_t later = leg_bit(1); later <= FIRST_LEGS; later++) {
		struct devices *own = &mirror_of(given(PHASE_ACTIVE, 0))->devices;

		devices_prefer(own, FIRST_LEGS);
		assert_true(devices_advance(own));
		assert_int_equal(table_plan_spread_legs(devices_applying(own)), FIRST_LEGS);
		devices_prefer(own, later);
		devices_applied(own, &(struct event){.tables = {.text = "", .shortcut = &RESULT}});
		assert_int_equal(count_logged("reads are not spread: no dm-switch"), 1);
		assert_int_equal(devices_preferred(own), 0);
		assert_int_equal(own->preferred, later == FIRST_LEGS ? 0 : later);
	}
}

/* --- the status --- */

static struct status_mirror status_now(void)
{
	const struct core *core = (void *)((char *)here->host - offsetof(struct core, host));
	struct core_status *status = core_status_new(core, here->host->now_ns);
	struct status_mirror mirror = status->mirrors[0];

	core_status_free(status);
	return mirror;
}

TEST(disk_that_was_rejected_before_any_table_had_it_is_not_called_missing)
{
	given(PHASE_LOADING, LACKS_1);
	assert_int_equal(status_now().legs[1].fault, LEG_FAULT_MISSING);
	given(PHASE_LOADING, 0);
	disks_reject(here, 1, DISK_STALE);
	search_close_broken(here);
	assert_int_equal(status_now().legs[1].fault, LEG_FAULT_REJECTED);
}

TEST(rejected_disk_is_called_so_while_it_is_still_open)
{
	disks_reject(given(PHASE_ACTIVE, 0), 1, DISK_STALE);
	assert_int_not_equal(disks_get(here, 1)->handle, 0);
	assert_int_equal(status_now().legs[1].fault, LEG_FAULT_REJECTED);
}

TEST(deactivation_blames_the_group_only_during_a_ballot)
{
	for (unsigned facts = 0; facts <= FAILING_1; facts += FAILING_1) {
		given(PHASE_DROPPING, NO_QUORUM | PEER_ABSENT | PEER_IN_USE | facts);
		assert_int_equal(says(status_now().trouble.text, "quorum"), facts == FAILING_1);
	}
}

TEST(node_without_corosync_blames_no_other)
{
	given(PHASE_ACTIVE, NO_QUORUM | PEER_ABSENT | PEER_IN_USE);
	assert_int_equal(status_now().trouble.reason, REASON_QUORUM);
	(void)replica_view(&here->host->replica, NULL, 0);
	assert_int_equal(status_now().trouble.reason, REASON_COROSYNC);
}

TEST(failed_leg_names_the_node_that_took_it_out_and_is_not_failing_any_more)
{
	given(PHASE_ACTIVE, OUT_1);
	here->disks->legs[1].failed_by = PEER;
	assert_true(says(status_now().legs[1].out_text, "is out: node 3 took it out"));
	assert_int_equal(status_now().legs[1].fault, LEG_FAULT_NONE);
	given(PHASE_ACTIVE, 0)->superblock.upkeep.failed_by_error = leg_bit(1);
	assert_false(status_now().legs[1].failed_by_error);
}

TEST(cause_of_a_failure_comes_from_the_node_that_requested_it)
{
	for (node_id_t requester = 1; requester <= PEER; requester += PEER - 1) {
		struct outage_memory *memory = outage_new();
		struct record outage =
		    {.type = RECORD_OUTAGE,
		     .outage = {.mirror = given(PHASE_ACTIVE, FAILING_1 | PEER_FOLLOWS)->id,
				.causes[1] = "error"}};

		node_uses(1, MEMBER_CAN_LEAD, here->superblock.generation, 0);
		node_reports(1, outage);
		node_reports(PEER, outage);
		disks_note_requester(here, 1, requester);
		outage_advance(memory, here);
		assert_string_equal(outage_hearsay(memory, 1)->text,
				    requester == 1 ? "node 1 reports: error" : "node 3 reports: error");
		outage_free(memory);
	}
}

TEST(only_the_first_cause_is_kept_and_only_for_a_leg_that_is_lost)
{
	for (unsigned facts = 0; facts <= OUT_1; facts += OUT_1) {
		struct outage_memory *memory = outage_new();
		struct record outage = {.type = RECORD_OUTAGE,
					.outage = {.mirror = given(PHASE_ACTIVE, PEER_FOLLOWS | facts)->id,
						   .causes[1] = "error"}};

		node_reports(PEER, outage);
		outage_advance(memory, here);
		(void)strcpy(outage.outage.causes[1], "missing");
		node_reports(PEER, outage);
		outage_advance(memory, here);
		assert_string_equal(outage_hearsay(memory, 1)->text,
				    facts == OUT_1 ? "node 3 reports: error" : "");
		outage_free(memory);
	}
}

/* --- ballots and growth --- */

static bool objects_to(unsigned facts, uint64_t rival)
{
	given(PHASE_ACTIVE, facts);
	here->voted_legs->proven = ALL_LEGS;
	here->disks->legs[1].health.cache = CACHE_LOST;
	node_uses(PEER, MEMBER_CAN_LEAD, rival, 0);
	return participant_objection(here, &mirror_of(here)->ballot).wanted;
}

TEST(node_objects_only_to_a_ballot_that_keeps_nothing_but_its_lost_cache)
{
	assert_true(objects_to(0, generation_of_ballot(EPOCH, 1, leg_bit(1), PEER)));
	assert_false(objects_to(0, generation_of_ballot(EPOCH, 1, FIRST_LEGS, PEER)));
	assert_false(objects_to(0, EPOCH));
	assert_false(objects_to(VERSION_1, GENERATION_FIRST_EPOCH));
}

TEST(cancelled_grow_is_undecided_once_it_was_requested)
{
	for (unsigned is_requested = 0; is_requested <= 1; is_requested++) {
		struct grow *grow = &mirror_of(given(PHASE_ACTIVE, 0))->grow;
		const struct effect *effect = NULL;

		assert_null(grow_start(grow, &(struct control_request){.type = CONTROL_GROW}, 1));
		if (is_requested)
			(void)grow_schedule(grow, context_regions(here) + 1);
		grow_cancel(grow, "why");
		assert_int_equal(count_effects(EFFECT_ANSWER), 1);
		for (effect = here->host->effects.items; effect->type != EFFECT_ANSWER;)
			effect++;
		assert_int_equal(effect->answer.error, -ECANCELED);
		assert_int_equal(effect->answer.result.code, is_requested ? RESULT_UNDECIDED : RESULT_NONE);
	}
}
