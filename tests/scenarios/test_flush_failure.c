/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Cache flushes that fail or are slow: whatever the disk may have lost is resynced. */
#include "tests/scenarios/more_legs.h"
#include "tests/scenarios/shared_steps.h"

/* The kernel tells nobody; fsync waits. */
TEST(a_leg_whose_cache_cannot_be_flushed_goes_out)
{
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 1);
	health_is(cluster, 1, "AF");
	pass_ms(cluster, 1000);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_OUT);
}

/* Leg 1 fails a flush on node 1, and what both nodes had written is gone from its cache. Too few nodes are there to take it
 * out before that daemon is killed, and its next flush succeeds. */
TEST(what_a_disk_has_lost_with_a_failed_flush_is_copied)
{
	const struct cluster_shape shape = {.nodes = 5,
					    .mirrors = 1,
					    .regions = CLUSTER_REGIONS,
					    .clean = true};
	struct small_cluster *cluster = cluster_new_of(&shape);

	for (node_id_t node = 1; node <= 2; node++) {
		activate(cluster, node);
		writes(cluster, node, 4 + node);
		assert_true(ask(cluster, node, ULOG_CLEAR_REGION, 4 + node).given);
		memset(data_on_disk(cluster, 0, 4 + node), 0xcd, 50);
	}
	members_are(cluster, 1 | 2);
	health_is(cluster, 1, "AF");
	health_is(cluster, 1, "AA");
	pass_ms(cluster, 1000);
	deactivate(cluster, 2);
	node_kill_daemon(cluster, 1);
	node_start(cluster, 1, false);
	members_are(cluster, 31);
	pass_ms(cluster, 5000);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_GOOD);
	assert_int_equal(data_on_disk(cluster, 1, 5)[0], 0xcd);
	assert_int_equal(data_on_disk(cluster, 1, 6)[0], 0xcd);
}

/* As when both are behind one controller: nobody knows which leg has more, and yet they must be equal. */
TEST(disks_that_both_fail_a_flush_are_made_equal)
{
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 1);
	writes(cluster, 1, 5);
	clears(cluster, 1, 5);
	memset(data_on_disk(cluster, 0, 5), 0xcd, 50);
	health_is(cluster, 1, "FF");
	health_is(cluster, 1, "AA");
	deactivate(cluster, 1);
	activate(cluster, 1);
	pass_ms(cluster, 5000);
	assert_memory_equal(data_on_disk(cluster, 0, 5), data_on_disk(cluster, 1, 5), REGION_BYTES);
}

TEST(each_node_flushes_what_it_has_written_before_a_leg_joins_and_becomes_good)
{
	struct small_cluster *cluster = cluster_new(true);
	struct superblock label = label_on_disk(cluster, 0);
	uint64_t flushes;

	activate(cluster, 1);
	activate(cluster, 2);
	leg_changes(cluster, 1, LEG_OUT, &label.legs[1].disk);
	flushes = work_of(cluster).effects[EFFECT_FLUSH];
	leg_changes(cluster, 1, LEG_BUILDING, &label.legs[1].disk);
	pass_ms(cluster, 3000);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_GOOD);
	assert_int_equal(work_of(cluster).effects[EFFECT_FLUSH] - flushes, 2 * 2);
}

/* Region 9 was written, and later writes have displaced its mark. */
static struct small_cluster *cluster_with_cleared_mark(void)
{
	const struct cluster_shape shape = {.nodes = 1,
					    .mirrors = 1,
					    .regions = CLUSTER_REGIONS,
					    .clean = true,
					    .linger_regions = 1};
	struct small_cluster *cluster = cluster_new_of(&shape);

	activate(cluster, 1);
	for (region_t region = 9; region < 60; region += 10) {
		writes(cluster, 1, region);
		(void)ask(cluster, 1, ULOG_CLEAR_REGION, region);
	}
	assert_false(marked_on_disk(cluster, 0, 1, 9));
	return cluster;
}

/* The kernel reports a failed flush when that of the other leg has ended, too. Meanwhile a later one may have been good. */
TEST(what_a_disk_has_lost_is_copied_though_its_mark_has_left)
{
	struct small_cluster *cluster = cluster_with_cleared_mark();

	health_is(cluster, 1, "AF");
	pass_ms(cluster, 1000);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_OUT);
	assert_true(dirty_on_disk(cluster, 0, 1, 9));
}

/* It may have lost what was just copied to it, and the next flush says nothing of that. */
TEST(what_was_copied_to_a_disk_that_fails_stays_dirty)
{
	struct small_cluster *cluster = cluster_new(false);
	region_t first;

	copies_wait(cluster, true);
	activate(cluster, 1);
	pass_ms(cluster, 100);
	first = header_on_disk(cluster, 0, 1).lock.first;
	assert_true(header_on_disk(cluster, 0, 1).lock.count > 0);
	health_is(cluster, 1, "AF");
	copies_end(cluster);
	pass_ms(cluster, 1000);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_OUT);
	assert_true(dirty_on_disk(cluster, 0, 1, first));
}

static void leg_returns(struct small_cluster *cluster)
{
	const struct superblock label = label_on_disk(cluster, 0);
	const struct control_request back = leg_command(1, LEG_BUILDING, &label.legs[1].disk);

	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_OUT);
	assert_int_equal(command(cluster, 2, &back, NULL), 0);
}

static void leg_has_everything(struct small_cluster *cluster, region_t region)
{
	pass_ms(cluster, 15000);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_GOOD);
	assert_int_equal(data_on_disk(cluster, 1, region)[0], 0xee);
}

/* Both disks report a failed flush while a window is copied, and neither may go out. */
TEST(a_copy_does_not_outlive_a_failed_flush)
{
	const region_t region = 9;
	struct small_cluster *cluster = cluster_that_copies(&region, 1);

	memset(data_on_disk(cluster, 1, region), 0, 10); /* it was in its cache */
	health_is(cluster, 1, "FF");
	health_is(cluster, 1, "AA");
	pass_ms(cluster, 11000);
	copies_wait(cluster, false);
	copies_end(cluster);
	leg_has_everything(cluster, region);
}

/* A disk loses its cache when node 2 flushes it, and the news comes after node 1 has flushed, too. */
TEST(what_a_slow_copy_has_lost_is_copied_again)
{
	const region_t regions[] = {2, 8, 14, 20, 26, 32, 38, 44, 50, 56, 62};
	struct small_cluster *cluster = cluster_that_copies(regions, sizeof(regions) / sizeof(*regions));
	region_t first = header_on_disk(cluster, 0, 1).lock.first;

	for (unsigned windows = 1; windows <= 8; windows++) {
		pass_ms(cluster, 17000);
		assert_true(dirty_on_disk(cluster, 0, 1, first));
		if (windows == 8)
			memset(data_on_disk(cluster, 1, first), 0, 10);
		copies_end(cluster);
	}
	pass_ms(cluster, 100);
	assert_false(dirty_on_disk(cluster, 0, 1, first));
	copies_wait(cluster, false);
	/* Node 2 cannot read the disk either, so it schedules no full resync. */
	leg_fails(cluster, 1, 2, true);
	health_is(cluster, 2, "AF");
	pass_ms(cluster, 1000);
	health_is(cluster, 2, "AA");
	leg_fails(cluster, 1, 2, false);
	leg_returns(cluster);
	leg_has_everything(cluster, first);
}

/* Marks leave while a window is copied. Their flush began first, and may have lost something without an error of the next one. */
TEST(dirt_stays_until_each_flush_has_ended)
{
	const region_t region = 9;
	struct small_cluster *cluster = cluster_that_copies(&region, 1);

	flushes_wait(cluster, true);
	for (region_t other = 30; other < 40; other += 2) {
		writes(cluster, 1, other);
		(void)ask(cluster, 1, ULOG_CLEAR_REGION, other);
	}
	flushes_wait(cluster, false);
	copies_wait(cluster, false);
	copies_end(cluster);
	pass_ms(cluster, 500);
	assert_true(dirty_on_disk(cluster, 0, 1, region));
	flushes_end(cluster);
	pass_ms(cluster, 500);
	assert_false(dirty_on_disk(cluster, 0, 1, region));
}

/* A flush has failed, and its marks have left after a later one. The daemon that learns of it is a new one. */
TEST(what_a_disk_has_lost_is_copied_though_the_daemon_was_replaced)
{
	struct small_cluster *cluster = cluster_with_cleared_mark();

	node_kill_daemon(cluster, 1);
	health_is(cluster, 1, "AF");
	node_start(cluster, 1, false);
	pass_ms(cluster, 1000);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_OUT);
	assert_true(dirty_on_disk(cluster, 0, 1, 9));
}

/* Node 2 gives up the mirror, and a disk fails when it writes that there. What that disk has lost was marked until just now. */
TEST(what_a_disk_has_lost_is_copied_though_its_writer_leaves)
{
	struct small_cluster *cluster = cluster_new(true);
	const struct superblock label = label_on_disk(cluster, 0);
	const struct control_request back = leg_command(1, LEG_BUILDING, &label.legs[1].disk);

	activate(cluster, 1);
	activate(cluster, 2);
	writes(cluster, 2, 9);
	memset(data_on_disk(cluster, 0, 9), 0xcd, 50); /* the other disk had it in its cache only */
	(void)ask(cluster, 2, ULOG_CLEAR_REGION, 9);
	block_is_bad(cluster, 1, superblock_header_offset(2));
	deactivate(cluster, 2);
	pass_ms(cluster, 1000);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_OUT);
	block_is_bad(cluster, 1, 0);
	assert_int_equal(command(cluster, 1, &back, NULL), 0);
	pass_ms(cluster, 20000);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_GOOD);
	assert_int_equal(data_on_disk(cluster, 1, 9)[0], 0xcd);
}

/* Node 2 gives up the mirror while it has something to copy, and a disk fails when it writes that there. Node 1 takes over what node 2
 * has left, before node 2 has added what that disk may have lost. */
TEST(what_a_disk_has_lost_is_copied_though_its_writer_has_left_dirt)
{
	const struct control_request pause = {.type = CONTROL_COPY_PAUSE},
				     resume = {.type = CONTROL_COPY_RESUME};
	struct small_cluster *cluster = cluster_new(true);
	const struct superblock label = label_on_disk(cluster, 0);
	const struct control_request back = {
	    .type = CONTROL_CHANGE_LEG,
	    .name = MIRROR,
	    .change = {.wanted = true, .leg = 1, .state = LEG_BUILDING, .disk = label.legs[1].disk},
	};

	assert_int_equal(command(cluster, 2, &pause, NULL), 0);
	activate(cluster, 2);
	activate(cluster, 3);
	writes(cluster, 3, 20);
	node_kill_daemon(cluster, 3);
	node_is_dead(cluster, 3);
	pass_ms(cluster, 2000);
	assert_true(dirty_on_disk(cluster, 0, 2, 20));
	activate(cluster, 1);
	writes(cluster, 2, 9);
	memset(data_on_disk(cluster, 0, 9), 0xcd, 50); /* the other disk had it in its cache only */
	(void)ask(cluster, 2, ULOG_CLEAR_REGION, 9);
	block_is_bad(cluster, 1, superblock_header_offset(2));
	deactivate(cluster, 2);
	pass_ms(cluster, 1000);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_OUT);
	block_is_bad(cluster, 1, 0);
	assert_int_equal(command(cluster, 1, &resume, NULL), 0);
	assert_int_equal(command(cluster, 1, &back, NULL), 0);
	pass_ms(cluster, 20000);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_GOOD);
	assert_int_equal(data_on_disk(cluster, 1, 9)[0], 0xcd);
}

/* The disk has lost what was in its cache. The leader once forgot that, after it had searched for disks. */
TEST(a_disk_that_cannot_be_flushed_when_the_leader_leaves_goes_out)
{
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 1);
	activate(cluster, 2);
	pass_ms(cluster, 1000);
	writes(cluster, 1, 5);
	(void)ask(cluster, 1, ULOG_CLEAR_REGION, 5);
	flush_fails(cluster, 1, 0);
	deactivate(cluster, 1);
	pass_ms(cluster, 1000);
	assert_int_equal(label_on_disk(cluster, 1).legs[0].state, LEG_OUT);
	writes(cluster, 2, 5);
}

/* The failure is put off while a read of the other disk is in flight, and the search ends first. */
static void deactivates_with_failing_flush(unsigned leg, bool is_rebuilding)
{
	const struct control_request end = {.type = CONTROL_DEACTIVATE, .name = MIRROR};
	const struct control_request pause = {.type = CONTROL_COPY_PAUSE, .name = MIRROR};
	struct small_cluster *cluster = cluster_new(!is_rebuilding);

	if (is_rebuilding)
		assert_int_equal(command(cluster, 1, &pause, NULL), 0);
	activate(cluster, 1);
	pass_ms(cluster, 1000);
	assert_int_equal(label_on_disk(cluster, 0).legs[leg].state, is_rebuilding ? LEG_BUILDING : LEG_GOOD);
	labels_wait(cluster, 1);
	activate(cluster, 2);
	writes(cluster, 1, 5);
	clears(cluster, 1, 5);
	flush_fails(cluster, 1, leg);
	command_begins(cluster, 1, &end);
	pass_ms(cluster, 100);
	labels_wait(cluster, NODE_NONE);
	labels_come(cluster);
	assert_int_equal(command_ends(cluster, 1, NULL), 0);
	pass_ms(cluster, 1000);
	assert_int_equal(label_on_disk(cluster, 1 - leg).legs[leg].state, LEG_OUT);
	cluster_free(cluster);
}

TEST(a_disk_that_cannot_be_flushed_goes_out_though_it_is_opened_anew)
{
	for (unsigned leg = 0; leg < LEGS_MIN; leg++)
		deactivates_with_failing_flush(leg, false);
	deactivates_with_failing_flush(1, true);
}

TEST(a_deactivating_node_keeps_its_slot_until_a_leg_without_its_cache_is_out)
{
	for (unsigned leg = 0; leg < LEGS_MIN; leg++) {
		struct small_cluster *cluster = cluster_new(true);

		activate(cluster, 1);
		writes(cluster, 1, 5);
		clears(cluster, 1, 5);
		members_are(cluster, 1);
		flush_fails(cluster, 1, leg);
		deactivate(cluster, 1);
		pass_ms(cluster, 30000);
		members_are(cluster, 7);
		pass_ms(cluster, 15000);
		assert_int_equal(label_on_disk(cluster, 1 - leg).legs[leg].state, LEG_OUT);
		assert_int_not_equal(header_on_disk(cluster, 1 - leg, 1).state, SLOT_IN_USE);
		cluster_free(cluster);
	}
}

/* The first ballot must adopt an earlier value. The next request then waits for a read of the other leg. */
TEST(nothing_is_copied_from_a_source_without_its_cache_between_two_ballots)
{
	struct small_cluster *cluster = cluster_new(true);
	struct accept_record accepted;

	activate(cluster, 1);
	writes(cluster, 1, 5);
	clears(cluster, 1, 5);
	memset(data_on_disk(cluster, 1, 5), 0xcd, 50);
	members_are(cluster, 1);
	accepted.next = label_on_disk(cluster, 1);
	accepted.ballot = generation_of_ballot(accepted.next.generation, 1, FIRST_LEGS, 2);
	accepted.next.generation += GENERATION_EPOCH;
	accept_encode(&accepted, metadata_on_disk(cluster, 1) + (size_t)BLOCKS_PER_NODE * BLOCK_BYTES);
	health_is(cluster, 1, "FA");
	health_is(cluster, 1, "AA");
	pass_ms(cluster, 15000);
	writes_wait_from_decision(cluster, 1);
	members_are(cluster, 7);
	pass_ms(cluster, 100);
	reads_wait(cluster, 1, true);
	writes_wait(cluster, false);
	pass_ms(cluster, 1000);
	reads_wait(cluster, 1, false);
	pass_ms(cluster, 5000);
	assert_int_equal(label_on_disk(cluster, 1).legs[0].state, LEG_OUT);
	assert_int_equal(data_on_disk(cluster, 1, 5)[0], 0xcd);
}

/* The source cannot be failed during the log reconnect of node 2. */
TEST(nothing_is_copied_from_a_source_without_its_cache_that_must_stay)
{
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 1);
	activate(cluster, 2);
	table_begins_to_reconnect(cluster, 2);
	pass_ms(cluster, 3000);
	writes(cluster, 1, 5);
	clears(cluster, 1, 5);
	memset(data_on_disk(cluster, 1, 5), 0xcd, 50);
	health_is(cluster, 1, "FA");
	health_is(cluster, 1, "AA");
	pass_ms(cluster, 15000);
	assert_true(header_on_disk(cluster, 1, 2).reconnect_open);
	assert_int_equal(label_on_disk(cluster, 1).legs[0].state, LEG_GOOD);
	assert_int_equal(data_on_disk(cluster, 1, 5)[0], 0xcd);
}

/* Node 2 cannot tell node 1 of the failed flush before that one has cleared its mark and left. */
TEST(what_a_disk_has_lost_is_copied_though_its_writer_leaves_unaware)
{
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 1);
	activate(cluster, 2);
	writes(cluster, 1, 5);
	clears(cluster, 1, 5);
	memset(data_on_disk(cluster, 0, 5), 0xee, 50);
	members_are(cluster, 1 | 4);
	health_is(cluster, 2, "AF");
	health_is(cluster, 2, "AA");
	deactivate(cluster, 1);
	members_are(cluster, 1 | 2 | 4);
	pass_ms(cluster, 15000);
	leg_returns(cluster);
	leg_has_everything(cluster, 5);
}

/* Node 1 has cleared the mark of a write that leg 1 has lost. */
static struct small_cluster *cluster_with_lost_write(bool is_write_through)
{
	struct small_cluster *cluster = cluster_with_one_lingering_mark();

	disk_changes(cluster, 1, 2, (struct disk_change){.is_write_through = is_write_through});
	activate(cluster, 1);
	activate(cluster, 2);
	for (region_t region = 9; region < 60; region += 10) {
		writes(cluster, 1, region);
		clears(cluster, 1, region);
	}
	assert_false(marked_on_disk(cluster, 0, 1, 9));
	memset(data_on_disk(cluster, 0, 9), 0xee, 50);
	return cluster;
}

static void flush_fails_on_node_2(struct small_cluster *cluster)
{
	health_is(cluster, 2, "AF");
	health_is(cluster, 2, "AA");
	pass_ms(cluster, 15000);
}

TEST(what_a_disk_has_lost_is_copied_though_its_writer_has_left_before_the_report)
{
	for (unsigned returns = 0; returns <= 1; returns++) {
		struct small_cluster *cluster = cluster_with_lost_write(false);

		deactivate(cluster, 1);
		if (returns)
			activate(cluster, 1);
		flush_fails_on_node_2(cluster);
		leg_returns(cluster);
		leg_has_everything(cluster, 9);
		cluster_free(cluster);
	}
}

TEST(a_dead_writer_costs_a_full_copy_only_if_the_disk_has_a_cache_and_answers)
{
	enum { LOST_CACHE, NO_CACHE, LOST_SITE };

	for (unsigned fault = LOST_CACHE; fault <= LOST_SITE; fault++) {
		struct small_cluster *cluster = cluster_with_lost_write(fault == NO_CACHE);

		node_kill_daemon(cluster, 1);
		members_are(cluster, 2 | 4);
		leg_fails(cluster, 1, NODE_NONE, fault == LOST_SITE);
		flush_fails_on_node_2(cluster);
		node_is_dead(cluster, 1);
		pass_ms(cluster, 15000);
		assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_OUT);
		assert_int_equal(dirty_on_disk(cluster, 0, 2, 9), fault == LOST_CACHE);
		cluster_free(cluster);
	}
}

TEST(a_lost_cache_costs_a_full_copy_once_another_node_has_used_the_mirror)
{
	for (unsigned votes = 0; votes <= 1; votes++) {
		struct small_cluster *cluster = cluster_with_lost_write(false);

		if (votes)
			flush_fails_on_node_2(cluster);
		deactivate(cluster, 1);
		pass_ms(cluster, 90000);
		if (!votes)
			flush_fails_on_node_2(cluster);
		assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_OUT);
		assert_true(dirty_on_disk(cluster, 0, 2, 0));
		cluster_free(cluster);
	}
}

TEST(a_reservation_conflict_costs_no_full_copy)
{
	for (unsigned is_late = 0; is_late <= 1; is_late++) {
		struct small_cluster *cluster = cluster_with_lost_write(false);

		deactivate(cluster, 1);
		pass_ms(cluster, 5000);
		key_is_revoked(cluster, 1, 2);
		writes_wait(cluster, is_late);
		health_is(cluster, 2, "AD");
		health_is(cluster, 2, "AA");
		pass_ms(cluster, 100);
		writes_wait(cluster, false);
		pass_ms(cluster, 15000);
		assert_non_null(strstr(warnings_of(cluster, 2), "reservation conflict"));
		assert_false(dirty_on_disk(cluster, 0, 2, 0));
		cluster_free(cluster);
	}
}

/*
 * A restarted daemon follows no superblock before it has loaded its slot. So that of node 2 learns only from
 * its second search that leg 0, whose cache it suspects, has become the only leg in sync.
 */
TEST(a_suspect_disk_is_trusted_once_a_search_shows_it_as_the_only_leg)
{
	struct small_cluster *cluster = cluster_active_on(3);
	const struct control_request failure = change_of(cluster, 1, LEG_OUT);

	tables_of_node_wait(cluster, 3);
	command_begins(cluster, 1, &failure);
	pass_ms(cluster, 100);
	assert_failure_proposed(cluster, leg_bit(1));
	assert_int_equal(header_on_disk(cluster, 0, 2).vote, newest_label(cluster).generation);
	node_kill_daemon(cluster, 2);
	headers_wait(cluster, 2);
	node_start(cluster, 2, false);
	tables_wait(cluster, false);
	await_legs(cluster, "go");
	health_is(cluster, 2, "FA");
	health_is(cluster, 2, "AA");
	assert_contains(warnings_of(cluster, 2), "a cache flush failed");
	assert_int_not_equal(status_on(cluster, 2).generation, newest_label(cluster).generation);
	pass_ms(cluster, 6000);
	assert_int_equal(status_on(cluster, 2).generation, newest_label(cluster).generation);
	headers_wait(cluster, NODE_NONE);
	headers_come(cluster);
	pass_ms(cluster, 15000);
	deactivate(cluster, 1);
	deactivate(cluster, 3);
	writes_byte(cluster, 2, 5, 0xcd);
	clears(cluster, 2, 5);
	succeeds(cluster, 2, change_of(cluster, 1, LEG_BUILDING));
	await_legs(cluster, "gg");
	assert_byte_on(cluster, FIRST_LEGS, 5, 0xcd);
}

/* --- the write that follows a failed flush (hazard K31) --- */

/* Region 5 is marked, so a write there would need no disk I/O. */
static struct small_cluster *after_failed_flush(void)
{
	struct small_cluster *cluster = cluster_active_on(1);

	fail_leg(cluster, 1);
	writes(cluster, 1, 5);
	clears(cluster, 1, 5);
	health_is(cluster, 1, "DA");
	pass_ms(cluster, 200);
	assert_true(last_plan_of(cluster, 1).fail_held);
	return cluster;
}

TEST(a_write_after_a_failed_flush_waits_until_the_legs_are_flushed)
{
	struct small_cluster *cluster = after_failed_flush();

	flushes_wait(cluster, true);
	assert_false(ask(cluster, 1, ULOG_FLUSH, 5).given);
	pass_ms(cluster, 500);
	assert_false(answer_of(cluster, 1).given);
	flushes_end(cluster);
	assert_true(answer_of(cluster, 1).given);
	assert_int_equal(answer_of(cluster, 1).error, 0);
	flushes_wait(cluster, true);
	writes(cluster, 1, 6);
}

TEST(a_repeated_flush_that_fails_admits_no_write)
{
	struct small_cluster *cluster = after_failed_flush();

	flush_fails(cluster, 1, 0);
	assert_false(ask(cluster, 1, ULOG_FLUSH, 5).given);
	pass_ms(cluster, 500);
	assert_true(answer_of(cluster, 1).given);
	assert_int_equal(answer_of(cluster, 1).error, 0);
}

static uint64_t flushes_that_fail_in_ms(struct small_cluster *cluster, unsigned ms)
{
	uint64_t before = work_of(cluster).effects[EFFECT_FLUSH];

	for (unsigned passed = 0; passed < ms; passed += 10) {
		flush_fails(cluster, 1, 0);
		pass_ms(cluster, 10);
	}
	return work_of(cluster).effects[EFFECT_FLUSH] - before;
}

TEST(a_repeated_flush_that_keeps_failing_slows_down)
{
	struct small_cluster *cluster = after_failed_flush();

	helper_gets_stuck(cluster);
	flush_fails(cluster, 1, 0);
	assert_false(ask(cluster, 1, ULOG_FLUSH, 5).given);
	assert_in_range(flushes_that_fail_in_ms(cluster, 3000), 4, 12);
}
