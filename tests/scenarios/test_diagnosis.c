/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The status names the cause that an administrator has to deal with first, and a command that fits it. */
#include <errno.h>

#include "daemon/core/managed/diagnosis/explain.h"
#include "daemon/core/managed/node/internal.h"
#include "daemon/core/managed/node/refusals.h"
#include "daemon/core/timers.h"
#include "tests/scenarios/more_legs.h"
#include "tests/unit/runner.h"

static struct status_mirror assert_says(struct small_cluster *cluster, node_id_t node, const char *text,
					const char *help)
{
	struct status_mirror mirror = status_on(cluster, node);

	assert_contains(mirror.trouble.text, text);
	assert_contains(mirror.trouble.help, help);
	return mirror;
}

/* --- legs --- */

TEST(a_leg_is_failed_and_removed)
{
	struct small_cluster *cluster = cluster_active_on(2);
	const struct control_request failure = change_of(cluster, 1, LEG_OUT),
				     removal = removal_of(cluster, 1);

	assert_string_equal(status_on(cluster, 1).safe_start.help, "mirrorlogctl set data --start-after 30s");
	tables_of_node_wait(cluster, 2);
	command_begins(cluster, 1, &failure);
	pass_ms(cluster, 1000);
	assert_int_equal(assert_says(cluster, 1, "a leg change", "").legs[1].fault, LEG_FAULT_FAILING);
	tables_wait(cluster, false);
	assert_int_equal(command_ends(cluster, 1, NULL), 0);
	pass_ms(cluster, 1000);
	assert_false(assert_says(cluster, 1, "leg 1 (/dev/sdb) is out", "mirrorlogctl re-add data 1")
			 .legs[1]
			 .failed_by_error);
	deactivate(cluster, 1);
	assert_says(cluster, 2, "is out: node 1 reports: an administrator took it out",
		    "mirrorlogctl re-add data 1");
	succeeds(cluster, 2, removal);
	assert_says(cluster, 2, "is out: it has no disk yet", "mirrorlogctl add data NEWDISK");
}

TEST(a_failure_by_error_shows_from_its_proposal_until_after_its_witness)
{
	struct small_cluster *cluster = cluster_with_legs(2);

	failure_awaits_votes(cluster, leg_bit(1));
	assert_true(status_on(cluster, 2).legs[1].failed_by_error);
	votes_resume(cluster);
	await_legs(cluster, "go");
	deactivate(cluster, 1);
	assert_true(assert_says(cluster, 2, "is out: node 1 reports: its metadata could not be read", "")
			.legs[1]
			.failed_by_error);
}

static struct small_cluster *cluster_that_replaces_leg_1(void)
{
	struct small_cluster *cluster = cluster_with_legs(2);

	succeeds(cluster, 1, (struct control_request){.type = CONTROL_COPY_PAUSE});
	succeeds(cluster, 1, replacement_of(cluster, 1, 2));
	assert_says(cluster, 1, "has paused resync. Leg 2 replaces leg 1", "mirrorlogctl copy resume");
	return cluster;
}

TEST(a_replacement_fails)
{
	struct small_cluster *cluster = cluster_that_replaces_leg_1();

	succeeds(cluster, 1, change_of(cluster, 2, LEG_OUT));
	assert_says(cluster, 1, "It was to replace leg 1. I/O continues on /dev/sda and /dev/sdb",
		    "mirrorlogctl remove data");
	leg_fails(cluster, 0, NODE_NONE, true);
	await_legs(cluster, "ogo");
	assert_says(cluster, 1, "Leg 2 is out, too", "mirrorlogctl replace data");
}

TEST(a_replacement_is_explained_until_the_old_leg_has_left)
{
	for (unsigned fails = 0; fails <= 1; fails++) {
		struct small_cluster *cluster = cluster_that_replaces_leg_1();
		const struct control_request step = fails ? change_of(cluster, 1, LEG_OUT)
							  : (struct control_request){
								.type = CONTROL_COPY_RESUME};

		flushes_wait(cluster, true);
		command_begins(cluster, 1, &step);
		for (unsigned steps = 0; steps < 1000 && leg_set_has(newest_label(cluster).listed, 1);
		     steps++) {
			for (node_id_t node = 1; node <= CLUSTER_NODES; node++) {
				const struct status_mirror status = status_on(cluster, node);

				assert_int_equal(status.state, status.legs[1].state == LEG_OUT
								   ? MIRROR_DEGRADED
								   : MIRROR_COPYING);
				assert_int_not_equal(status.trouble.reason, REASON_NONE);
				assert_true(status.legs[1].state != LEG_OUT ||
					    status.legs[1].fault == LEG_FAULT_NONE);
			}
			if (steps % 2 == 0)
				flushes_end(cluster);
			else
				pass_ms(cluster, 20);
		}
		assert_int_equal(command_ends(cluster, 1, NULL), 0);
		assert_false(leg_set_has(newest_label(cluster).listed, 1));
		cluster_free(cluster);
	}
}

TEST(a_rebuilt_leg_is_not_good_before_the_check)
{
	struct small_cluster *cluster = cluster_new(false);

	copies_wait(cluster, true);
	activate(cluster, 1);
	pass_ms(cluster, 1000);
	assert_says(cluster, 1, "of 64 regions remain", "");
	labels_wait(cluster, 1);
	copies_wait(cluster, false);
	pass_ms(cluster, 500);
	assert_int_equal(assert_says(cluster, 1, "leg 1 is rebuilt", "").state, MIRROR_COPYING);
	assert_string_equal(status_on(cluster, 1).trouble.help, ""); /* advice would count as a warning */
}

TEST(a_resync_says_what_it_waits_for)
{
	struct small_cluster *cluster = cluster_new(false);

	copies_wait(cluster, true);
	activate(cluster, 1);
	activate(cluster, 2);
	writes(cluster, 2, 40);
	pass_ms(cluster, 100);
	assert_says(cluster, 2, "regions remain", "");
	node_hangs(cluster, 2);
	copies_wait(cluster, false);
	pass_ms(cluster, 1000);
	assert_says(cluster, 1, "waits for a pause in the writes", "");
	group_stalls(cluster);
	members_are(cluster, 3);
	assert_says(cluster, 1, "until all daemons have joined", "");
}

TEST(a_failed_disk_with_the_last_sound_copy_is_to_be_re_added)
{
	struct small_cluster *cluster = cluster_with_legs(3);

	*data_on_disk(cluster, 0, 20) = 0xee;
	succeeds(cluster, 1, command_for(CONTROL_VERIFY, MIRROR));
	only_these_disks_work(cluster, leg_bit(0));
	await_legs(cluster, "goo");
	assert_says(cluster, 1, "is out", "may have blocks that are bad on the other legs");
}

/* --- disks --- */

TEST(a_lost_block_that_holds_up_a_rebuild_precedes_a_failed_leg)
{
	struct small_cluster *cluster = cluster_with_legs(2);

	succeeds(cluster, 1, change_of(cluster, 1, LEG_OUT));
	block_is_bad(cluster, 0, newest_label(cluster).data_offset_bytes + REGION_BYTES);
	succeeds(cluster, 1, addition_of(cluster, 2));
	pass_ms(cluster, 5000);
	assert_says(cluster, 1, "mirrorlogctl accept-block data 16", "seek=16 ");
	health_is(cluster, 1, "RAA");
	assert_true(assert_says(cluster, 1, "cannot read block 16", "seek=16 ").io_errors);
}

TEST(a_disk_is_rejected_without_quorum)
{
	struct small_cluster *cluster = cluster_active_on(1);

	members_are(cluster, 1);
	memset(metadata_on_disk(cluster, 1), 0xff, SECTOR_BYTES);
	pass_ms(cluster, 2 * INTERVAL_MS);
	assert_says(cluster, 1, "leg 1 (/dev/sdb) is rejected: the disk was overwritten", "needs quorum");
}

TEST(a_reservation_conflict_is_no_fault_of_the_leg)
{
	struct small_cluster *cluster = cluster_active_on(2);

	key_is_revoked(cluster, 0, 2);
	(void)ask(cluster, 2, ULOG_FLUSH, 5);
	assert_int_equal(assert_says(cluster, 2, "is fenced", "reboot").legs[0].fault, LEG_FAULT_NONE);
}

TEST(a_failure_is_reversed_only_with_quorum)
{
	struct small_cluster *cluster = cluster_active_on(2);
	const struct control_request failure = change_of(cluster, 1, LEG_OUT);

	tables_of_node_wait(cluster, 1);
	command_begins(cluster, 1, &failure);
	pass_ms(cluster, 200);
	node_kill_daemon(cluster, 1);
	tables_wait(cluster, false);
	leg_fails(cluster, 0, 2, true);
	pass_ms(cluster, 3000);
	node_is_dead(cluster, 1);
	pass_ms(cluster, 20000);
	assert_says(cluster, 2, "which no node can reach", "--degraded");
	members_are(cluster, 2);
	assert_null(strstr(status_on(cluster, 2).trouble.help, "--degraded"));
}

TEST(keep_is_advised_only_if_no_node_has_the_source)
{
	struct small_cluster *cluster = cluster_active_on(1);

	succeeds(cluster, 1, (struct control_request){.type = CONTROL_COPY_PAUSE});
	requests_fail(cluster, 1);
	await_legs(cluster, "gb");
	activate(cluster, 2);
	leg_fails(cluster, 0, 2, true);
	(void)ask(cluster, 2, ULOG_FLUSH, 5);
	assert_says(cluster, 2, "cannot reach leg 0", "mirrorlogctl scan");
	leg_fails(cluster, 0, 1, true);
	pass_ms(cluster, 20000);
	assert_says(cluster, 1, "cannot reach leg 0", "mirrorlogctl keep data /dev/sdb");
}

/* --- devices --- */

static struct device_damage removed(const struct table_plan *plan)
{
	(void)plan;
	return (struct device_damage){.kind = DAMAGE_REMOVED, .device = "data:leg1"};
}

static struct device_damage displaced(const struct table_plan *plan)
{
	(void)plan;
	return (struct device_damage){.kind = DAMAGE_DISPLACED, .device = "data:leg1"};
}

TEST(what_keeps_activate_from_repairing_a_device_is_named_first)
{
	enum { HELPER, NAME, DISK, CHANGE };
	static const char *const words[] = {[HELPER] = "could not be changed",
					    [NAME] = "data:leg1 ",
					    [DISK] = "leg 1 (/dev/sdb)",
					    [CHANGE] = "a leg change"};

	for (unsigned cause = HELPER; cause <= CHANGE; cause++) {
		struct small_cluster *cluster = cluster_active_on(cause == CHANGE ? 2 : 1);
		const struct control_request failure = change_of(cluster, 1, LEG_OUT);

		core_inspect_devices(core_of(cluster, 1), NULL, cause == NAME ? displaced : removed);
		assert_says(cluster, 1, "data:leg1 ", "mirrorlogctl activate data");
		if (cause == DISK) {
			members_are(cluster, 1);
			leg_fails(cluster, 1, 1, true);
			(void)ask(cluster, 1, ULOG_FLUSH, 5);
		} else if (cause == CHANGE) {
			tables_of_node_wait(cluster, 2);
			command_begins(cluster, 1, &failure);
			pass_ms(cluster, 200);
		} else {
			helper_gets_stuck(cluster);
			command_begins(cluster, 1, &ACTIVATION);
			stuck_helper_ends(cluster, 1, -EBUSY);
		}
		assert_int_equal(assert_says(cluster, 1, words[cause], "").state, MIRROR_FAILED);
		cluster_free(cluster);
	}
}

TEST(a_mirror_without_its_devices_is_still_joining)
{
	struct small_cluster *cluster = cluster_new(true);

	helper_gets_stuck(cluster);
	command_begins(cluster, 1, &ACTIVATION);
	pass_ms(cluster, 1000);
	assert_int_equal(assert_says(cluster, 1, "creating the devices", "").state, MIRROR_JOINING);
}

TEST(a_stall_names_a_suspend)
{
	for (unsigned suspends = 0; suspends <= 1; suspends++) {
		struct small_cluster *cluster = cluster_active_on(1);
		const struct superblock label = newest_label(cluster);
		const struct io_sample held = {
		    .mirror = {.open = true, .suspended = suspends, .queues[IO_WRITES].in_flight = 1}};

		for (unsigned samples = 0; samples < 24; samples++) {
			pass_ms(cluster, 500);
			core_take_sample(core_of(cluster, 1), cluster_now_ns(cluster), &label.mirror, &held);
		}
		assert_says(cluster, 1, suspends ? "is suspended" : "does not complete", "dmsetup info");
		cluster_free(cluster);
	}
}

/* --- nodes --- */

TEST(the_marks_of_all_active_nodes_count_once)
{
	struct small_cluster *cluster = cluster_active_on(3);
	struct status_mirror status;

	for (node_id_t node = 1; node <= 3; node++) {
		writes(cluster, node, 5);
		writes(cluster, node, 15 * node);
	}
	pass_ms(cluster, 1000);
	status = status_on(cluster, 1);
	assert_int_equal(status.own_marked_regions, 2);
	assert_int_equal(status.marked_regions, 4);
	assert_int_equal(status.active_count, 3);
	assert_int_equal(status.stranded_ns + status.oldest_wait_ns, 0);
	group_stalls(cluster);
	writes(cluster, 1, 60);
	assert_int_equal(status_on(cluster, 1).marked_regions, 5);
}

TEST(a_write_waits_for_the_resync_of_another_node)
{
	struct small_cluster *cluster = cluster_new(false);

	copies_wait(cluster, true);
	activate(cluster, 1);
	activate(cluster, 2);
	pass_ms(cluster, 1000);
	assert_false(ask(cluster, 2, ULOG_FLUSH, header_on_disk(cluster, 0, 1).lock.first).given);
	pass_ms(cluster, 11000);
	assert_says(cluster, 2, "a region that node 1 is resyncing", "on node 1");
}

TEST(a_dead_node_is_named_until_its_slot_is_read)
{
	struct small_cluster *cluster = cluster_active_on(2);

	node_kill_daemon(cluster, 2);
	assert_says(cluster, 1, "node 2 is unreachable", "confirm-dead 2");
	headers_wait(cluster, 1);
	node_is_dead(cluster, 2);
	assert_says(cluster, 1, "whether node 2 has left regions", "");
}

TEST(a_frozen_node_is_named)
{
	struct small_cluster *cluster = cluster_with_legs(3);

	writes(cluster, 3, 5);
	node_kill_daemon(cluster, 3);
	for (unsigned leg = 0; leg < 3; leg++)
		leg_fails(cluster, leg, 3, true);
	node_start(cluster, 3, false);
	pass_ms(cluster, 20000);
	assert_says(cluster, 1, "node 3 cannot reach a disk", "on node 3");
	succeeds(cluster, 1, change_of(cluster, 2, LEG_OUT));
	assert_says(cluster, 1, "is out", "a rebuild needs node 3");
}

TEST(a_stopped_node_is_to_rewrite_its_own_header)
{
	struct small_cluster *cluster = cluster_active_on(2);

	leg_fails(cluster, 1, 1, true);
	leg_fails(cluster, 0, 2, true);
	(void)ask(cluster, 1, ULOG_FLUSH, 9);
	pass_ms(cluster, 20000);
	assert_int_equal(role_of(cluster, 2), MEMBER_STOPPED);
	memset(metadata_on_disk(cluster, 0) + superblock_header_offset(2), 0xff, SECTOR_BYTES);
	(void)ask(cluster, 1, ULOG_FLUSH, 50);
	assert_says(cluster, 1, "slot header of node 2", "node 2 has stopped");
}

TEST(a_damaged_header_waits_for_quorum)
{
	struct small_cluster *cluster = cluster_active_on(1);

	memset(metadata_on_disk(cluster, 0) + superblock_header_offset(3), 0xff, SECTOR_BYTES);
	assert_false(ask(cluster, 1, ULOG_FLUSH, 5).given);
	assert_says(cluster, 1, "slot header of node 3", "until an active node has recovered the slot");
	members_are(cluster, 1);
	pass_ms(cluster, 11000);
	assert_string_equal(assert_says(cluster, 1, "for quorum", "").trouble.help, "");
}

TEST(a_node_says_what_it_lacks_of_the_cluster)
{
	struct small_cluster *cluster = cluster_active_on(2);
	struct core *started = core_new(&core_of(cluster, 3)->host.config);
	struct core_status *status = core_status_new(started, 0);

	assert_int_equal(status->trouble.reason, REASON_COROSYNC);
	assert_string_equal(status->trouble.help, "systemctl status corosync");
	core_status_free(status);
	core_free(started);
	members_are(cluster, 1);
	assert_says(cluster, 1, "resync waits for quorum", "");
	status = status_of(cluster, 1);
	assert_int_equal(status->trouble.reason, REASON_QUORUM);
	assert_string_equal(status->trouble.help, "corosync-quorumtool -s");
	core_status_free(status);
}

TEST(only_a_later_record_of_the_same_mirror_withdraws_a_verdict)
{
	static const struct {
		uint64_t current_in;
		struct node_record record;
		size_t refusals;
	} rows[] = {
	    {5, {.generation = 6}, 0},
	    {5, {.generation = 5, .decision = 6}, 0},
	    {5, {.generation = 5, .decision = 5}, 1},
	    {5, {.generation = 6, .mirror = {{1}}}, 1},
	    {0, {.generation = 6}, 1},
	};
	struct small_cluster *cluster = cluster_new(true);
	struct host *host = &core_of(cluster, 1)->host;

	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		struct core_status *status;

		refusals_note(host, &(struct status_refusal){.text = "refused"}, rows[i].current_in);
		refusals_check(host, &rows[i].record, false);
		status = status_of(cluster, 1);
		assert_int_equal(status->refusal_count, rows[i].refusals);
		core_status_free(status);
	}
}

/* --- all texts --- */

TEST(each_text_is_expanded_and_bounded_and_says_what_degraded_would_lose)
{
	struct small_cluster *cluster = cluster_active_on(1);
	const struct context *context = mirror_context(mirror_by_name(&core_of(cluster, 1)->mirrors, MIRROR));
	char value[2 * STATUS_TEXT_BYTES] = "";
	struct status_trouble trouble;

	memset(value, 'x', sizeof(value) - 1);
	for (enum condition_code code = CONDITION_NONE + 1; code < CONDITIONS_END; code++) {
		condition_describe(context, CONDITION(code, .detail = value, .remedy = value), &trouble);
		assert_int_not_equal(trouble.reason, REASON_NONE);
		assert_non_null(memchr(trouble.text, '\0', STATUS_TEXT_BYTES));
		assert_null(strpbrk(trouble.text, "{}"));
		assert_null(strpbrk(trouble.help, "{}"));
	}
	for (enum advice advice = ADVICE_DEFAULT + 1; advice < ADVICE_END; advice++) {
		condition_describe(context, CONDITION(CONDITION_NONE, .advice = advice, .remedy = ""),
				   &trouble);
		assert_null(strpbrk(trouble.help, "{}"));
		assert_int_equal(strstr(trouble.text, "all writes") != NULL,
				 strstr(trouble.help, "--degraded") != NULL);
	}
}

TEST(the_wording_does_not_decide_whether_a_long_wait_gets_general_advice)
{
	struct small_cluster *cluster = cluster_active_on(1);
	const struct mirror *mirror = mirror_by_name(&core_of(cluster, 1)->mirrors, MIRROR);
	struct status_mirror status = {.oldest_wait_ns = IO_OUTAGE_NS};

	(void)explain(mirror, &status,
		      CONDITION(WAIT_REFUSED, .detail = "Next, on each node: mirrorlogctl scan"));
	assert_string_equal(status.trouble.help, "");
	(void)explain(mirror, &status, CONDITION(CONDITION_PHASE, .detail = "Next: "));
	assert_non_null(strstr(status.trouble.help, "slow disk"));
}
