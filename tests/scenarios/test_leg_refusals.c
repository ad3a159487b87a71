/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which leg changes are possible, and the reason that a command gets if it cannot be carried out. */
#include <errno.h>

#include "daemon/core/managed/node/internal.h"
#include "daemon/core/managed/legs/rules.h"
#include "tests/scenarios/more_legs.h"
#include "tests/unit/runner.h"

#define NODE 2 /* gets the commands; node 1 leads */

static const struct uuid NEW_DISK = {{0x99}};
static const struct control_request GROW = {.type = CONTROL_GROW, .name = MIRROR};
static const struct control_request CHECK = {.type = CONTROL_CHECK_DISK, .name = MIRROR};
static const struct control_request PAUSE = {.type = CONTROL_COPY_PAUSE};

static void assert_fails(struct small_cluster *cluster, struct control_request request, int error,
			 const char *reason)
{
	uint64_t generation = newest_label(cluster).generation;
	int result = command(cluster, NODE, &request, NULL);

	assert_contains(last_answer_of(cluster, NODE), reason);
	assert_int_equal(result, error);
	assert_int_equal(newest_label(cluster).generation, generation);
}

static void assert_refused(struct small_cluster *cluster, struct control_request request, const char *reason)
{
	assert_fails(cluster, request, -EBUSY, reason);
}

static struct control_request replacing(struct control_request request, unsigned number)
{
	request.change.replaces = leg_bit(number);
	return request;
}

/* LEG-CHANGES 1. The leader applies these rules to whatever a node requests. */
TEST(only_the_transitions_of_the_design_are_allowed)
{
	enum { GOOD = 1, BUILDING, OUT };
	static const struct {
		unsigned leg;
		enum leg_state next;
		leg_set_t others;
		bool with_own_disk, with_new_disk;
	} CASES[] = {
	    {GOOD, LEG_GOOD, 0, false, false},	     {GOOD, LEG_BUILDING, 0, true, false},
	    {GOOD, LEG_OUT, 0, true, false},	     {GOOD, LEG_OUT, 1 << BUILDING, true, false},
	    {GOOD, LEG_OUT, 1 << OUT, false, false}, {GOOD, LEG_OUT, 1 << 0, false, false},
	    {BUILDING, LEG_GOOD, 0, true, false},    {BUILDING, LEG_BUILDING, 0, false, false},
	    {BUILDING, LEG_OUT, 0, true, false},     {OUT, LEG_GOOD, 0, false, false},
	    {OUT, LEG_BUILDING, 0, true, true},	     {OUT, LEG_OUT, 0, false, false},
	};
	struct small_cluster *cluster = cluster_with_legs(4);
	struct context context = *mirror_context(mirror_by_name(&core_of(cluster, 1)->mirrors, MIRROR));

	context.superblock.legs[BUILDING].state = LEG_BUILDING;
	context.superblock.legs[OUT].state = LEG_OUT;
	for (size_t i = 0; i < sizeof(CASES) / sizeof(CASES[0]); i++) {
		struct leg_change change = {.wanted = true,
					    .leg = CASES[i].leg,
					    .state = CASES[i].next,
					    .others = CASES[i].others};

		assert_false(rules_allow(&context, &change));
		change.disk = context.superblock.legs[0].disk;
		assert_false(rules_allow(&context, &change));
		change.disk = context.superblock.legs[change.leg].disk;
		assert_int_equal(rules_allow(&context, &change), CASES[i].with_own_disk);
		change.disk = NEW_DISK;
		assert_int_equal(rules_allow(&context, &change), CASES[i].with_new_disk);
	}
}

TEST(command_must_match_the_legs)
{
	struct small_cluster *cluster = cluster_with_legs(2);
	const struct superblock label = newest_label(cluster);
	struct control_request addition = leg_command(2, LEG_BUILDING, &NEW_DISK);

	assert_refused(cluster, leg_command(2, LEG_OUT, &NEW_DISK), "no such leg");
	assert_refused(cluster, leg_command(3, LEG_BUILDING, &NEW_DISK), "no such leg");
	assert_refused(cluster, replacing(addition, 3), "no such leg");
	assert_refused(cluster, replacing(change_of(cluster, 1, LEG_OUT), 0), "no such leg");
	addition.change.removes = true;
	assert_refused(cluster, addition, "no such leg");
	assert_refused(cluster, leg_command(0, LEG_OUT, &NEW_DISK), "changed meanwhile");
	assert_refused(cluster, leg_command(2, LEG_BUILDING, &label.legs[1].disk), "changed meanwhile");
	assert_refused(cluster, change_of(cluster, 1, LEG_BUILDING), "`mirrorlogctl fail` takes it out");
	succeeds(cluster, 1, change_of(cluster, 1, LEG_OUT));
	assert_refused(cluster, replacing(change_of(cluster, 1, LEG_BUILDING), 0), "changed meanwhile");
	assert_refused(cluster, change_of(cluster, 0, LEG_OUT), "leg 0 is the only good one");
}

/* The removal of a leg gives its number to the next one, or to none. */
TEST(command_for_a_leg_that_has_gone_is_refused)
{
	for (unsigned leg = 1; leg < LEGS; leg++) {
		struct small_cluster *cluster = cluster_with_legs(LEGS);
		struct control_request late[] = {change_of(cluster, leg, LEG_OUT), removal_of(cluster, leg),
						 choice_of(cluster, leg)};

		succeeds(cluster, 1, removal_of(cluster, leg));
		succeeds(cluster, 1, removal_of(cluster, leg == 1 ? 2 : 1));
		for (size_t i = 0; i < sizeof(late) / sizeof(*late); i++)
			assert_refused(cluster, late[i],
				       leg == 1 || late[i].type == CONTROL_SET_SOURCE ? "changed meanwhile"
										      : "no such leg");
		cluster_free(cluster);
	}
}

TEST(leg_takes_part_in_one_replacement_at_a_time)
{
	struct small_cluster *cluster = cluster_with_legs(2);

	succeeds(cluster, 1, PAUSE);
	succeeds(cluster, 1, replacement_of(cluster, 0, 2));
	assert_refused(cluster, replacement_of(cluster, 0, 3), "part of a replacement");
	assert_refused(cluster, replacement_of(cluster, 2, 3), "part of a replacement");
	succeeds(cluster, NODE, replacement_of(cluster, 1, 3));
	assert_legs(cluster, "ggbb");
}

/* `replace` has prepared its disk slowly. Of two legs, a removed one stays listed. */
TEST(removed_disk_is_not_replaced)
{
	struct small_cluster *cluster = cluster_with_legs(2);
	struct control_request replacement = replacement_of(cluster, 1, 2);

	succeeds(cluster, 1, removal_of(cluster, 1));
	assert_refused(cluster, replacement, "removed meanwhile. Next: mirrorlogctl add");
	succeeds(cluster, 1, addition_of(cluster, 1));
	await_legs(cluster, "gg");
}

TEST(failing_a_failed_leg_tells_whether_it_will_be_healed)
{
	struct small_cluster *cluster = cluster_with_legs(3);
	struct control_request set = {.type = CONTROL_SET, .name = MIRROR};

	settings_change_set(&set.settings, SETTING_RE_ADD_AFTER, 3600);
	succeeds(cluster, 1, set);
	succeeds(cluster, 1, change_of(cluster, 1, LEG_OUT));
	leg_fails(cluster, 2, NODE_NONE, true);
	await_legs(cluster, "goo");
	assert_refused(cluster, change_of(cluster, 1, LEG_OUT), "leg of data is out already");
	assert_refused(cluster, change_of(cluster, 2, LEG_OUT), "will be healed");
	settings_change_set(&set.settings, SETTING_RE_ADD_AFTER, 0);
	settings_change_set(&set.settings, SETTING_SPARE_AFTER, 0);
	succeeds(cluster, 1, set);
	assert_refused(cluster, change_of(cluster, 2, LEG_OUT), "leg of data is out already");
}

TEST(working_leg_stays_while_another_one_is_failing)
{
	struct small_cluster *cluster = cluster_with_legs(3);

	node_hangs(cluster, 1);
	leg_fails(cluster, 2, 3, true);
	pass_ms(cluster, INTERVAL_MS);
	assert_refused(cluster, change_of(cluster, 0, LEG_OUT), "may be incomplete");
	assert_fails(cluster, change_of(cluster, 1, LEG_OUT), -EAGAIN, "another one has just failed");
}

/* Hazard K2. */
TEST(source_stays_during_a_reconnect)
{
	struct small_cluster *cluster = cluster_with_legs(2);

	node_kill_daemon(cluster, 3);
	helper_gets_stuck(cluster);
	node_start(cluster, 3, false);
	table_begins_to_reconnect(cluster, 3);
	writes(cluster, NODE, 5);
	assert_true(header_on_disk(cluster, 0, 3).reconnect_open);
	assert_refused(cluster, change_of(cluster, 0, LEG_OUT), "leg 1 of data may be incomplete");
}

TEST(source_stays_if_a_node_is_lost_during_the_command)
{
	struct small_cluster *cluster = cluster_with_legs(2);
	const struct control_request failure = change_of(cluster, 0, LEG_OUT);

	node_hangs(cluster, 1);
	command_begins(cluster, NODE, &failure);
	node_kill_daemon(cluster, 1);
	assert_int_equal(command_ends(cluster, NODE, NULL), -EAGAIN);
	assert_contains(last_answer_of(cluster, NODE), "leg 1 of data may be incomplete");
	assert_legs(cluster, "gg");
}

/* Node 1 would recover that slot. */
TEST(source_stays_while_a_released_slot_has_regions_to_resync)
{
	struct small_cluster *cluster = cluster_with_legs(2);

	succeeds(cluster, 1, PAUSE);
	writes(cluster, 3, 7);
	(void)ask(cluster, 3, ULOG_DTR, 0);
	node_hangs(cluster, 1);
	deactivate(cluster, 3);
	writes(cluster, NODE, 40);
	assert_int_equal(header_on_disk(cluster, 0, 3).state, SLOT_LEFT);
	assert_refused(cluster, change_of(cluster, 0, LEG_OUT), "leg 1 of data may be incomplete");
}

TEST(second_command_of_a_kind_is_refused)
{
	struct small_cluster *cluster = cluster_with_legs(2);
	const struct control_request requests[] = {GROW, CHECK, change_of(cluster, 1, LEG_OUT)};
	static const char *const REASONS[] = {"growing already", "being checked", "in progress"};

	node_hangs(cluster, 1);
	searches_wait(cluster, true);
	for (size_t i = 0; i < sizeof(requests) / sizeof(requests[0]); i++) {
		command_begins(cluster, NODE, &requests[i]);
		assert_refused(cluster, requests[i], REASONS[i]);
	}
}

TEST(commands_need_an_active_mirror)
{
	struct small_cluster *cluster = cluster_active_on(1);

	writes_of_node_wait(cluster, NODE);
	command_begins(cluster, NODE, &ACTIVATION);
	assert_refused(cluster, CHECK, "not active");
	assert_refused(cluster, command_for(CONTROL_RESERVE, MIRROR), "not active");
	assert_refused(cluster, command_for(CONTROL_ACCEPT_LOSS, MIRROR), "not active");
	assert_refused(cluster, GROW, "can grow only while");
}

TEST(commands_need_quorum)
{
	struct small_cluster *cluster = cluster_with_legs(2);

	members_are(cluster, 5);
	assert_refused(cluster, CHECK, "without quorum");
	assert_refused(cluster, command_for(CONTROL_RESERVE, MIRROR), "without quorum");
	assert_refused(cluster, change_of(cluster, 1, LEG_OUT), "without quorum");
}

TEST(grow_needs_room_in_the_bitmaps_and_disks_that_fit)
{
	struct small_cluster *cluster = cluster_with_legs(2);
	const struct disk_change gains_a_petabyte = {.lost_bytes = -(UINT64_C(1) << 50)};

	node_hangs(cluster, 1);
	disk_changes(cluster, 0, NODE, gains_a_petabyte);
	disk_changes(cluster, 1, NODE, gains_a_petabyte);
	assert_fails(cluster, GROW, -EFBIG, "bitmaps on the disks are too small");
	disk_changes(cluster, 1, NODE, (struct disk_change){.lost_bytes = FIT_TAIL_BYTES + REGION_BYTES});
	assert_fails(cluster, GROW, -EINVAL, "no longer fits");
}
