/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a node concludes about another: whether it copies, owes a resync, has left, or is dead. */
#include "daemon/core/managed/metadata/nodes.h"
#include "tests/unit/situation.h"

GROUP_TEARDOWN(situation_end);

static void peer_freezes(void)
{
	node_reports(PEER, (struct record){.type = RECORD_FROZEN,
					   .frozen = {.mirror = here->id, .incarnation = PEER}});
}

TEST(range_lock_counts_unless_its_node_cannot_copy)
{
	assert_true(nodes_may_be_copying(given(PHASE_ACTIVE, PEER_IN_USE), PEER));
	peer_freezes();
	assert_false(nodes_may_be_copying(here, PEER));
	assert_false(nodes_may_be_copying(given(PHASE_ACTIVE, 0), PEER));
	assert_false(nodes_may_be_copying(given(PHASE_ACTIVE, PEER_IN_USE | PEER_STOPPED), PEER));

	/* With one member, only a leg that has joined unnoticed can be a target. */
	assert_true(nodes_may_be_copying(given(PHASE_SURVEYING, PEER_IN_USE | OUT_1), PEER));
	assert_false(nodes_may_be_copying(given(PHASE_ACTIVE, PEER_IN_USE | OUT_1), PEER));
	here->superblock.proposal = (struct leg_change){.wanted = true, .leg = 1, .state = LEG_BUILDING};
	assert_true(nodes_may_be_copying(here, PEER));
	given(PHASE_ACTIVE, PEER_IN_USE | OUT_1)->peers->headers[PEER - 1].is_older = true;
	assert_true(nodes_may_be_copying(here, PEER));
}

TEST(legs_in_sync_may_differ_wherever_a_resync_is_owed)
{
	enum { NOTHING, ONLY_REBUILD, OWN_BIT, IN_SCOPE, STOPPED, RECONNECT, END };
	const struct window window = {5, 1};
	struct region_set regions = window_regions(window);

	for (unsigned cause = NOTHING; cause < END; cause++) {
		given(PHASE_ACTIVE, THREE_LEGS | (cause == STOPPED ? PEER_STOPPED : PEER_FOLLOWS));
		header_is(PEER, (struct slot_header){.state = SLOT_IN_USE,
						     .boot = PEER,
						     .life = PEER,
						     .reconnect_open = cause == RECONNECT,
						     .scope = {true, cause == IN_SCOPE, {window}}});
		if (cause == ONLY_REBUILD)
			slot_add_rebuild(here->slot, &regions);
		if (cause == OWN_BIT)
			slot_add_resync(here->slot, &regions);
		assert_int_equal(nodes_may_owe_resync(here, window), cause >= OWN_BIT);
	}
	region_set_fini(&regions);
}

/* The stored standing is that from before the last change, and must not be used. */
static void peer_has_become(enum standing expected)
{
	for (unsigned round = 0; round < 2; round++) {
		for (unsigned standing = 1; standing < 1u << STANDINGS; standing *= 2)
			assert_int_equal(standing_is(here, PEER, standing), standing == expected);
		standing_update(here);
	}
}

TEST(standing_follows_each_input_without_a_step)
{
	static const node_id_t OTHERS[] = {1, SELF};

	given(PHASE_ACTIVE, 0);
	peer_has_become(STANDING_NONE);
	header_is(PEER, (struct slot_header){.state = SLOT_IN_USE, .boot = PEER, .life = PEER});
	peer_has_become(STANDING_JOINING);
	node_uses(PEER, MEMBER_FOLLOWS, EPOCH, 0);
	peer_has_become(STANDING_VOTING);
	peer_freezes();
	peer_has_become(STANDING_FROZEN);
	node_uses(PEER, MEMBER_STOPPED, EPOCH, 0);
	peer_has_become(STANDING_DRAINED);
	header_is(PEER, (struct slot_header){.state = SLOT_IN_USE, .boot = PEER, .life = PEER + 1});
	peer_has_become(STANDING_JOINING);
	node_reports(PEER, (struct record){.type = RECORD_ENDED,
					   .ended = {.mirror = here->id, .lives = {0, PEER + 1}}});
	peer_has_become(STANDING_DRAINED);
	(void)replica_view(&here->host->replica, OTHERS, 2);
	peer_has_become(STANDING_ABSENT);
	host_set_dead(here->host, PEER, PEER);
	peer_has_become(STANDING_DEAD);
	for (uint64_t boot = 1; boot <= FENCE_WATCHES_MAX; boot++)
		(void)host_suspect(here->host, 1, 1, boot);
	peer_has_become(STANDING_ABSENT);

	given(PHASE_ACTIVE, PEER_DAMAGED);
	peer_has_become(STANDING_ABSENT);
	departure_advance(here);
	peer_has_become(STANDING_JOINING);
	standing_note_ended(here, PEER);
	peer_has_become(STANDING_JOINING);
	standing_note_death_checked(here, PEER, true);
	peer_has_become(STANDING_DEAD);
}

TEST(proof_about_a_damaged_header_ends_when_its_node_uses_the_mirror)
{
	static const node_id_t OTHERS[] = {1, SELF};

	standing_note_ended(given(PHASE_ACTIVE, PEER_DAMAGED), PEER);
	assert_true(standing_has_proof(here, PEER));
	node_uses(PEER, MEMBER_FOLLOWS, EPOCH, 0);
	standing_update(here);
	(void)replica_view(&here->host->replica, OTHERS, 2);
	assert_false(standing_has_proof(here, PEER));
}

TEST(stop_behind_an_unreadable_header_spares_no_vote)
{
	given(PHASE_ACTIVE, FAILING_1 | PEER_DAMAGED | PEER_STOPPED);
	node_uses(SELF, MEMBER_CAN_LEAD, here->superblock.generation, 0);
	assert_int_equal(standing_voters(here, LEG_OUT), node_bit(PEER));
}

/* The fencing of that ID would hit the other machine, although that has left the group. */
TEST(absent_node_is_not_blamed_for_its_lock_once_another_machine_has_had_its_id)
{
	for (int is_replaced = 0; is_replaced <= 1; is_replaced++) {
		struct blocker blocker = {.context = given(PHASE_ACTIVE, PEER_ABSENT)};

		here->host->config.fence_timeout_ns = 60 * CORE_NS_PER_S;
		heartbeats_are(0, PEER, 2);
		heartbeats_are(1, PEER, 2);
		(void)search_finds(FIRST_LEGS);
		pass_s(HEARTBEAT_INTERVAL_S);
		io_completes();
		header_is(PEER, (struct slot_header){.state = SLOT_IN_USE,
						     .machine = PEER,
						     .boot = PEER,
						     .life = PEER,
						     .lock = {5, 1}});
		if (is_replaced)
			here->host->owners[PEER - 1] = (struct id_owner){.machine = 9, .boot = 9};
		blocker_advance(&blocker, PEER);
		assert_int_equal(blocker.node, is_replaced ? NODE_NONE : PEER);
	}
}

TEST(only_an_active_node_leaves_the_headers_to_the_proposal)
{
	nodes_poll_headers(given(PHASE_ACTIVE, FAILING_1));
	assert_false(peers_are_awaited(here->peers));
	nodes_poll_headers(given(PHASE_SURVEYING, FAILING_1));
	assert_true(peers_are_awaited(here->peers));
}

static struct node_report *report_with(unsigned facts)
{
	return replica_node(&given(PHASE_ACTIVE, PEER_IN_USE | facts)->host->replica, PEER);
}

static bool peer_has_left(void)
{
	departure_advance(here);
	return standing_departed(here) == node_bit(PEER);
}

TEST(member_has_left_only_if_its_report_omits_nothing)
{
	report_with(0);
	assert_true(peer_has_left());
	for (unsigned fact = PEER_ABSENT; fact <= PEER_STOPPED; fact *= 2) {
		report_with(fact);
		assert_false(peer_has_left());
	}
	report_with(0)->mirror_count = REPORTED_MIRRORS_MAX;
	assert_false(peer_has_left());
	report_with(0)->heartbeat_count = REPORTED_MIRRORS_MAX;
	assert_false(peer_has_left());
	report_with(0)->standing = (struct record_standing){.blocked_count = STANDING_BLOCKED_MAX + 1};
	assert_false(peer_has_left());
}

TEST(incarnation_of_a_member_that_has_left_ends_after_a_check_of_the_view)
{
	struct record_mirror own = {.mirror = given(PHASE_ACTIVE, PEER_IN_USE)->id};

	for (unsigned step = 0; step < 4; step++, pass_s(1)) {
		own.stamp = step == 3 ? slot_version(here->slot) : 0;
		if (step >= 2)
			node_reports(SELF, (struct record){.type = RECORD_MIRROR, .mirror = own});
		departure_advance(here);
		assert_int_equal(standing_has_proof(here, PEER), step == 3);
	}
	header_is(PEER, (struct slot_header){.state = SLOT_IN_USE, .boot = PEER, .life = PEER + 1});
	departure_advance(here);
	assert_false(standing_has_proof(here, PEER));
}

/* --- death --- */

static enum watch_state watch_for_s(unsigned seconds)
{
	for (unsigned i = 0; i < seconds; i++) {
		pass_s(1);
		liveness_advance(here);
		io_completes();
		liveness_advance(here);
	}
	return host_watch_state(here->host, PEER, PEER);
}

static void peer_is_fenced(unsigned facts)
{
	given(PHASE_ACTIVE, PEER_ABSENT | PEER_IN_USE | facts);
	assert_int_equal(watch_for_s(1), WATCH_ASKED);
	host_take_verdict(here->host, PEER, PEER);
}

TEST(silence_proves_nothing_while_others_serve_from_newer_disks)
{
	peer_is_fenced(0);
	node_uses(1, MEMBER_CAN_LEAD, epoch(6), 0);
	assert_int_equal(watch_for_s(10), WATCH_ANSWERED);
	node_uses(1, MEMBER_FOLLOWS, epoch(6), 0);
	assert_int_equal(watch_for_s(1), WATCH_DEAD);
}

TEST(refuted_verdict_is_logged_and_ends_the_polling)
{
	unsigned reads;

	peer_is_fenced(0);
	for (unsigned number = 2; number < 6; number++) {
		heartbeats_are(0, PEER, number);
		(void)watch_for_s(HEARTBEAT_INTERVAL_S);
	}
	reads = count_effects(EFFECT_READ);
	assert_int_equal(watch_for_s(10), WATCH_REFUTED);
	assert_int_equal(count_effects(EFFECT_READ), reads);
	assert_int_equal(count_logged("fencing has not worked: node 3"), 1);
}

TEST(disk_that_has_not_joined_is_not_polled_for_heartbeats)
{
	uint64_t readings;

	peer_is_fenced(OUT_1);
	here->superblock = sample_proposal(&here->superblock, 1, 1, 1);
	here->superblock.proposal.state = LEG_BUILDING;
	search_finds(FIRST_LEGS);
	io_completes();
	assert_true(heartbeat_is_verified(here, 1));
	readings = heartbeat_last_reading(here, 1).number;
	assert_int_equal(watch_for_s(10), WATCH_DEAD);
	assert_int_equal(heartbeat_last_reading(here, 1).number, readings);
}

TEST(only_the_boot_in_the_header_is_awaited)
{
	given(PHASE_ACTIVE, PEER_ABSENT | PEER_IN_USE);
	assert_true(liveness_awaits(here, &(struct fence_watch){.node = PEER, .boot = PEER}));
	assert_false(liveness_awaits(here, &(struct fence_watch){.node = PEER, .boot = PEER + 1}));
}

/* It may have shut down cleanly since the last read. */
TEST(node_with_an_unreadable_header_is_fenced_only_by_fresh_heartbeats)
{
	given(PHASE_FINDING, PEER_ABSENT | PEER_DAMAGED)->host->config.fencing = FENCING_PROGRAM;
	heartbeats_are(0, PEER, 2);
	search_finds(FIRST_LEGS);
	liveness_advance(here);
	headers_are_read();
	liveness_advance(here);
	assert_int_equal(count_effects(EFFECT_FENCE_WATCH), 0);
	(void)watch_for_s(1);
	assert_int_equal(count_effects(EFFECT_FENCE_WATCH), 1);
}

TEST(lone_host_ends_an_unreadable_slot_unless_its_heartbeats_are_active)
{
	uint8_t headers[PEER * BLOCK_BYTES] = "mirrorlogd lost ";

	for (unsigned is_active = 0; is_active <= 1; is_active++) {
		given(PHASE_SURVEYING, ALONE);
		if (is_active)
			heartbeats_are(0, 1, 2);
		io_completes();
		peers_update(here->peers, here->host, 0, headers, sizeof(headers));
		unreadable_advance(here);
		assert_false(standing_is(here, 1, STANDING_DEAD));
		(void)watch_for_s(2);
		assert_int_equal(standing_is(here, 1, STANDING_DEAD), !is_active);
	}
}

TEST(only_a_leg_in_sync_proves_silence)
{
	peer_is_fenced(LACKS_0 | REBUILDING_1);
	assert_int_equal(watch_for_s(10), WATCH_ANSWERED);
	assert_false(peers_are_awaited(here->peers)); /* as they would be for a fence program */
}

TEST(heartbeats_of_another_boot_refute_no_verdict)
{
	given(PHASE_ACTIVE, PEER_ABSENT);
	header_is(PEER, (struct slot_header){.state = SLOT_IN_USE, .boot = PEER + 1, .life = PEER});
	(void)watch_for_s(1);
	host_take_verdict(here->host, PEER, PEER + 1);
	for (unsigned number = 2; number < 6; number++) {
		heartbeats_are(0, PEER, number);
		(void)watch_for_s(HEARTBEAT_INTERVAL_S);
	}
	assert_int_equal(host_watch_state(here->host, PEER, PEER + 1), WATCH_ANSWERED);
}
