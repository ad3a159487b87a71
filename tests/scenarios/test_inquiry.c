/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The question whether another node uses a disk that mirrorlogctl is about to overwrite. */
#include <errno.h>

#include "tests/scenarios/small_cluster.h"
#include "tests/unit/runner.h"

static const struct control_request CHECK = {.type = CONTROL_CHECK_FREE, .change.disk = {{7}}};

/* The mirror is not active on node 3. */
static int set_up(void **state)
{
	*state = cluster_new(true);
	activate(*state, 1);
	activate(*state, 2);
	return 0;
}

TEST_SETUP(set_up);

static void expect_answer(struct small_cluster *cluster, bool is_for_mirror, int error, const char *expected)
{
	const struct superblock label = label_on_disk(cluster, 0);
	struct control_request check = CHECK;
	const char *text = "";

	if (is_for_mirror)
		uuid_format(&label.mirror, check.uuid);
	assert_int_equal(command(cluster, 1, &check, &text), error);
	if (*expected == '\0' ? *text != '\0' : strstr(text, expected) == NULL)
		fail_msg("\"%s\" lacks \"%s\"", text, expected);
}

TEST(each_other_member_can_object_to_a_disk_that_it_uses)
{
	survey_finds(*state, 1, (struct surveyed){.is_in_use = true});
	expect_answer(*state, true, 0, "");
	for (node_id_t node = 2; node <= 3; node++) {
		survey_finds(*state, node, (struct surveyed){.is_in_use = true});
		expect_answer(*state, true, -EBUSY, node == 2 ? "in use on node 2" : "in use on node 3");
		expect_answer(*state, false, -EBUSY, "in use on node");
		survey_finds(*state, node, (struct surveyed){});
	}
	expect_answer(*state, true, 0, "");
}

TEST(the_disk_must_fit_only_where_its_mirror_is_active)
{
	survey_finds(*state, 3, (struct surveyed){.misfit = MISFIT_MISSING});
	expect_answer(*state, true, 0, "");
	survey_finds(*state, 2, (struct surveyed){.misfit = MISFIT_MISSING});
	expect_answer(*state, true, -EBUSY, "node 2 does not see the disk");
	expect_answer(*state, false, 0, "");
	survey_finds(*state, 2, (struct surveyed){.traits.size_bytes = BLOCK_BYTES});
	expect_answer(*state, true, -EBUSY, "node 2 sees the disk with too small a size");
	survey_finds(*state, 2, (struct surveyed){.traits.size_bytes = UINT64_C(1) << 40});
	expect_answer(*state, true, 0, "");
}

TEST(a_member_that_does_not_reply_keeps_the_disk)
{
	node_hangs(*state, 3);
	expect_answer(*state, true, -EBUSY, "node 3 has not replied in time");
}

TEST(a_member_that_leaves_is_not_awaited)
{
	node_hangs(*state, 3);
	command_begins(*state, 1, &CHECK);
	pass_ms(*state, 1000);
	node_kill_daemon(*state, 3);
	assert_int_equal(command_ends(*state, 1, NULL), 0);
}

TEST(a_member_of_release_0_8_is_named_and_not_awaited)
{
	node_sends(*state, 3, &(struct record){.type = RECORD_FEATURES, .features = FEATURES_SUPPORTED});
	node_hangs(*state, 3);
	expect_answer(*state, true, 0, "node 3, because of an older release");
}

TEST(a_node_outside_the_cluster_says_that_it_has_asked_nobody)
{
	struct core *core = core_new(&(struct core_config){.node = 1, .boot = 1});
	const char *answer = "";
	struct effects effects;

	core_step(core, &(struct event){.type = EVENT_COMMAND, .now_ns = 1, .token = 1, .command = CHECK},
		  &effects);
	for (size_t i = 0; i < effects.count; i++)
		if (effects.items[i].type == EFFECT_ANSWER)
			answer = effects.items[i].answer.text;
	assert_non_null(strstr(answer, "this one is not in the cluster"));
	core_free(core);
}

TEST(simultaneous_questions_are_all_answered)
{
	uint64_t answers = work_of(*state).effects[EFFECT_ANSWER];

	node_hangs(*state, 3);
	command_begins(*state, 2, &CHECK);
	command_begins(*state, 1, &CHECK);
	command_begins(*state, 1, &CHECK);
	node_kill_daemon(*state, 3);
	pass_ms(*state, 1000);
	assert_int_equal(work_of(*state).effects[EFFECT_ANSWER], answers + 3);
}
