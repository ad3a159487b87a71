/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What node records prove, and what waits for them (protocol/RECORDS). */
#include "daemon/core/managed/metadata/rejections.h"
#include "daemon/core/managed/node/records.h"
#include "tests/unit/situation.h"

GROUP_TEARDOWN(situation_end);

static struct node_record *own_record(void)
{
	return records_change(here->host, records_open(here->host, &here->id));
}

/* The node has used all legs in this epoch. */
static struct node_record current_record(void)
{
	struct node_record record = {.mirror = here->id, .stamp = 1, .generation = EPOCH};

	for (unsigned leg = 0; leg_set_has(here->superblock.listed, leg); leg++)
		record.disks[record.disk_count++] = (struct recorded_disk){
		    .id = here->superblock.legs[leg].disk, .is_in_sync = true, .receipt = count_of(2)};
	return record;
}

static void node_remembers(node_id_t node, struct node_record record)
{
	node_reports(node, (struct record){.type = RECORD_REMEMBERED, .remembered = {true, record}});
}

/* This node was the only user. Returns its record. */
static struct node_record *after_power_cut(unsigned facts)
{
	given(PHASE_FINDING, START_AFTER | facts);
	for (unsigned leg = 0; leg < LEGS; leg++)
		heartbeats_are(leg, SELF, 2);
	assert_null(search_finds(disks_present(here)));
	header_is(SELF, (struct slot_header){.state = SLOT_IN_USE, .life = SELF});
	*own_record() = current_record();
	return own_record();
}

static struct evidence evidence(void)
{
	return evidence_judge(here, evidence_legs(here), true);
}

TEST(each_doubt_prevents_the_verdict_current)
{
	struct accept_record accepted = {generation_of_ballot(EPOCH, 1, FIRST_LEGS, 1),
					 sample_superblock(epoch(6))};

	after_power_cut(LACKS_1)->disk_count = 0;
	assert_int_equal(evidence().kind, EVIDENCE_OUTDATED);
	after_power_cut(LACKS_1)->disks[0].is_leaving = true;
	own_record()->decision = EPOCH;
	assert_int_equal(evidence().kind, EVIDENCE_CURRENT);
	own_record()->decision = epoch(6);
	assert_int_equal(evidence().kind, EVIDENCE_LEAVING);

	/* An unreadable header may record a reconnect, even if its slot was recovered. */
	for (unsigned missing = LACKS_0; missing <= LACKS_1; missing += LACKS_0) {
		after_power_cut(missing | PEER_DAMAGED);
		here->host->configured &= ~node_bit(PEER);
		header_is(1,
			  (struct slot_header){.adopted[PEER - 1] = peers_header(here->peers, PEER)->life});
		assert_int_equal(evidence().kind, missing == LACKS_0 ? EVIDENCE_FLAWED : EVIDENCE_CURRENT);
	}

	/* The missing disk may have the decision that turns the setting off. */
	for (unsigned delay_s = 0; delay_s <= START_AFTER_S; delay_s += START_AFTER_S) {
		after_power_cut(LACKS_1);
		accepted.next.upkeep.settings.values[SETTING_START_AFTER] = delay_s;
		here->superblock.generation = accepted.ballot;
		superblock_encode(&here->superblock, areas[0]);
		accept_encode(&accepted, areas[0]);
		assert_null(search_finds(leg_bit(0)));
		assert_int_equal(evidence().kind, delay_s == 0 ? EVIDENCE_INCOMPLETE : EVIDENCE_CURRENT);
	}
}

TEST(record_that_was_never_active_does_not_cover_a_heartbeat)
{
	after_power_cut(LACKS_1);
	heartbeat_encode(&(struct heartbeat){.disk = here->superblock.legs[0].disk, .count = count_of(1)},
			 PEER, areas[0] + heartbeat_block_offset(PEER, 1));
	assert_null(search_finds(leg_bit(0)));
	node_remembers(PEER, (struct node_record){.mirror = here->id});
	assert_int_equal(evidence().kind, EVIDENCE_NO_RECORD);
}

TEST(verdict_names_the_strongest_records_and_their_earliest_time)
{
	static const struct {
		node_id_t node;
		bool is_only_leaving;
		uint64_t since_s, earliest_s;
	} CASES[] = {{1, true, 10, 20},
		     {PEER, true, 10, 20},
		     {PEER, false, 10, 10},
		     {PEER, false, 30, 20},
		     {PEER, false, 0, 20}};

	for (size_t i = 0; i < sizeof(CASES) / sizeof(*CASES); i++) {
		struct node_record *own = after_power_cut(LACKS_1), other = *own;

		own->disks[0].is_in_sync = false;
		own->disks[0].since_s = 20;
		other.disks[0].is_in_sync = other.disks[0].is_leaving = CASES[i].is_only_leaving;
		other.disks[0].since_s = CASES[i].since_s;
		other.decision = epoch(6);
		node_remembers(CASES[i].node, other);
		assert_int_equal(evidence().kind, EVIDENCE_OUTDATED);
		assert_int_equal(evidence().nodes,
				 node_bit(SELF) | (CASES[i].is_only_leaving ? 0 : node_bit(CASES[i].node)));
		assert_int_equal(evidence().since_s, CASES[i].earliest_s);
	}
}

TEST(disks_are_discarded_only_by_a_current_record_that_knows_them)
{
	struct node_record record = *after_power_cut(OUT_1);

	record.disks[0].is_in_sync = false;
	*own_record() = record;
	assert_true(evidence_is_discarded(here));
	own_record()->disk_count = 0;
	assert_false(evidence_is_discarded(here));
	*own_record() = record;
	own_record()->generation = epoch(4);
	assert_false(evidence_is_discarded(here));
	record.generation = given(PHASE_FINDING, VERSION_1 | OUT_1)->superblock.generation;
	*own_record() = record;
	assert_false(evidence_is_discarded(here));
}

TEST(full_node_learns_of_any_mirror_but_an_unknown_one_that_has_ended)
{
	struct host *host = given(PHASE_FINDING, 0)->host;
	const struct horizon live = {.generation = EPOCH};
	struct node_record other = {.horizon = HORIZON_ENDED};

	for (uint32_t number = 1000; host->records.count < NODE_RECORDS_MAX; number++) {
		bytes_put_u32(other.mirror.bytes, number);
		records_learn(host, &other, false);
		assert_non_null(records_of(host, SELF, &other.mirror));
	}
	other.mirror = (struct uuid){{99}};
	records_learn(host, &other, false);
	assert_null(records_of(host, SELF, &other.mirror));
	records_learn(host, &(struct node_record){.mirror = other.mirror, .horizon = live}, false);
	assert_non_null(records_of(host, SELF, &other.mirror));
	records_learn(host, &other, false);
	assert_true(horizon_is_ended(&records_of(host, SELF, &other.mirror)->horizon));
}

/* --- the safe start --- */

/* Searches once a second until the start is decided. */
static unsigned seconds_to_decide(void)
{
	struct safe_start start = {0};
	unsigned seconds = 0;

	for (; seconds < 100; seconds++, pass_s(1)) {
		enum start_decision decision;

		safe_start_begin(&start, here);
		decision = safe_start_judge(&start, here);
		if (decision == START_PENDING) {
			headers_are_read();
			decision = safe_start_judge(&start, here);
		}
		if (decision == START_DECIDED)
			break;
	}
	return seconds;
}

static void assert_no_start_after(unsigned seconds)
{
	assert_int_equal(seconds_to_decide(), seconds);
	assert_int_equal(degraded_is_allowed(here), degraded_is_commanded(here));
}

TEST(start_is_refused_at_once_if_waiting_cannot_help)
{
	after_power_cut(LACKS_1 | COMMANDED);
	assert_no_start_after(0);
	after_power_cut(0);
	assert_no_start_after(0);
	after_power_cut(LACKS_0 | REBUILDING_1 | PEER_ABSENT);
	assert_no_start_after(0);
	after_power_cut(0);
	disks_reject(here, 1, DISK_STALE);
	assert_no_start_after(0);
	after_power_cut(LACKS_1 | INHERITED);
	heartbeat_inherit(here, &(struct standing_mirror){.generation = epoch(6)});
	assert_no_start_after(0);
}

TEST(start_needs_all_nodes_and_is_left_to_a_better_one)
{
	const unsigned grace_s = 15;

	after_power_cut(LACKS_1 | PEER_ABSENT);
	assert_no_start_after(START_AFTER_S);
	after_power_cut(LACKS_1 | NO_QUORUM);
	assert_no_start_after(START_AFTER_S);
	after_power_cut(LACKS_1 | PEER_FOLLOWS);
	assert_no_start_after(START_AFTER_S + grace_s);
	after_power_cut(LACKS_1 | BEHIND);
	assert_no_start_after(START_AFTER_S + grace_s);
	after_power_cut(LACKS_1)->disks[1].receipt = 0;
	assert_no_start_after(START_AFTER_S + grace_s);
}

TEST(start_lapses_if_a_proven_leg_fails)
{
	after_power_cut(THREE_LEGS | LACKS_1);
	assert_int_equal(seconds_to_decide(), START_AFTER_S);
	degraded_advance(here);
	assert_true(degraded_is_allowed(here) && degraded_lapse(here) == NULL);
	here->phase = PHASE_LOADING;
	disks_fail(here, 2, "error");
	degraded_advance(here);
	assert_non_null(degraded_lapse(here));
}

/* --- what a leg change waits for --- */

TEST(only_a_complete_record_of_the_proposal_replaces_that_of_the_leader)
{
	enum {
		COMPLETE,
		NO_RECORD,
		NOT_STORED,
		OLD_DECISION,
		OTHER_BALLOT,
		NO_DISK,
		NOT_LEAVING,
		NO_RECEIPT,
		END
	};

	for (unsigned flaw = COMPLETE; flaw < END; flaw++) {
		struct node_record record;

		recording_advance(given(PHASE_ACTIVE, START_AFTER | FAILING_1 | PEER_FOLLOWS));
		record = current_record();
		record.decision = flaw == OLD_DECISION ? EPOCH : epoch(6);
		record.disk_count -= flaw == NO_DISK;
		record.disks[1].is_leaving = flaw != NOT_LEAVING;
		record.disks[1].receipt *= flaw != NO_RECEIPT;
		if (flaw == OTHER_BALLOT)
			node_uses(PEER, MEMBER_FOLLOWS, EPOCH, 0);
		if (flaw != NO_RECORD)
			node_reports(PEER, (struct record){.type = RECORD_REMEMBERED,
							   .remembered = {flaw != NOT_STORED, record}});
		assert_int_equal(recording_is_awaited(here), flaw != COMPLETE);
	}
}

TEST(command_waits_for_the_record_until_that_is_unwritable)
{
	recording_advance(given(PHASE_SURVEYING, START_AFTER | FAILING_1 | LACKS_1 | COMMANDED));
	assert_true(recording_is_awaited(here));
	pass_s(5);
	assert_false(recording_is_awaited(here));
}

/* --- rejected disks --- */

static bool rejection_is_kept(enum disk_fault_kind kind)
{
	struct heartbeats disk = *heartbeat_disk(here, 0);

	rejections_note(here, &disk, kind, SELF);
	disk.nodes[SELF - 1].has_marker = true;
	return rejections_judge(here, &disk, false).kind == kind;
}

TEST(disk_that_is_being_prepared_is_not_recorded_as_overwritten)
{
	given(PHASE_FINDING, 0);
	assert_false(rejection_is_kept(DISK_OVERWRITTEN));
	node_remembers(PEER, (struct node_record){.mirror = here->id});
	assert_false(rejection_is_kept(DISK_OVERWRITTEN));
	node_remembers(PEER, current_record());
	assert_false(rejection_is_kept(DISK_CONTENDED));
	assert_true(rejection_is_kept(DISK_OVERWRITTEN));
	/* Readable blocks without the foreign data are those of the original. */
	assert_int_equal(rejections_judge(here, heartbeat_disk(here, 0), false).kind, DISK_INTACT);
}

TEST(first_rejection_lasts_until_a_later_heartbeat)
{
	after_power_cut(0);
	assert_true(rejection_is_kept(DISK_OVERWRITTEN));
	assert_false(rejection_is_kept(DISK_STALE));
	assert_null(search_finds(FIRST_LEGS));
	assert_int_equal(disks_rejection(here, 0), DISK_OVERWRITTEN);
	heartbeats_are(0, SELF, 3);
	devices[0].minor++;
	assert_null(search_finds(FIRST_LEGS));
	assert_true(disks_works(here, 0));
}

/* --- what is recorded and told --- */

TEST(record_keeps_the_time_at_which_a_disk_began_to_leave)
{
	uint64_t began_s = given(PHASE_ACTIVE, 0)->host->wall_s;

	recording_advance(here);
	assert_int_equal(own_record()->disk_count, LEGS_MIN);
	assert_int_equal(own_record()->decision, 0);
	/* The second round is forced, and its decision may still be published during the third. */
	for (unsigned round = 1; round <= 3; round++, pass_s(1)) {
		here->superblock = sample_proposal(&here->superblock, round, 1, 1);
		heartbeat_inherit(here, &(struct standing_mirror){
					    .receipts[1] = {here->superblock.legs[1].disk, round}});
		recording_advance(here);
		assert_int_equal(own_record()->decision, epoch(round == 1 ? 6 : 5 + DEGRADED_EPOCHS));
		assert_int_equal(own_record()->disks[1].receipt, round);
	}
	here->superblock = sample_failed(epoch(6), 0, 1);
	recording_advance(here);
	assert_int_equal(own_record()->disks[1].since_s, began_s);
	heartbeat_inherit(here, &(struct standing_mirror){.receipts[0] = {here->superblock.legs[0].disk, 9}});
	recording_end(here);
	assert_int_equal(own_record()->disks[0].receipt, 9);
}

TEST(loss_is_logged_once_and_only_for_a_leg_that_is_given_up)
{
	degraded_advance(given(PHASE_STOPPED, LACKS_1 | COMMANDED));
	degraded_enter(here);
	assert_int_equal(count_effects(EFFECT_LOG), 0);
	node_uses(SELF, MEMBER_STOPPED_CAN_LEAD, EPOCH, 0);
	degraded_enter(here);
	degraded_enter(here);
	assert_int_equal(count_logged("activating without leg 1. It is unknown"), 1);
	assert_string_equal(degraded_loss_text(here), "");
}

TEST(sentence_has_the_time_if_it_is_known)
{
	assert_true(says(evidence_text((struct evidence){.kind = EVIDENCE_OUTDATED}).text,
			 "since it was taken out"));
	assert_true(says(evidence_text((struct evidence){.kind = EVIDENCE_LEAVING, .since_s = 1700000000})
			     .text,
			 "since 2023-11-14"));
}
