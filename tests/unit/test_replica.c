/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Records that are too many, repeated, or out of place. */
#include "tests/unit/unit.h"

#include "common/bytes.h"
#include "daemon/core/managed/node/replica.h"

#define MEMBER 3
#define MANY   (REPORTED_MIRRORS_MAX + 100)

static struct replica replica;

static struct uuid mirror_number(unsigned number)
{
	struct uuid uuid = {0};

	bytes_put_u32(uuid.bytes, number);
	return uuid;
}

static int begin(void **state)
{
	const node_id_t members[] = {MEMBER};

	(void)state;
	memset(&replica, 0, sizeof(replica));
	(void)replica_view(&replica, members, 1);
	return 0;
}

static int end(void **state)
{
	(void)state;
	replica_fini(&replica);
	return 0;
}

static unsigned mirrors_known(void)
{
	struct mirror_reports *all;
	unsigned count = 0;

	LIST_FOREACH (all, &replica.mirrors, entry)
		count++;
	return count;
}

static void mirrors_have_a_limit(void **state)
{
	struct record record = {.type = RECORD_MIRROR};

	(void)state;
	for (unsigned i = 0; i < MANY; i++) {
		record.mirror.mirror = mirror_number(i);
		replica_apply(&replica, MEMBER, &record);
	}
	assert_int_equal(mirrors_known(), REPORTED_MIRRORS_MAX);
	record.type = RECORD_NODE; /* which makes void all that it has said */
	replica_apply(&replica, MEMBER, &record);
	assert_int_equal(mirrors_known(), 0);
}

static void what_nobody_has_takes_no_memory(void **state)
{
	struct record gone = {.type = RECORD_GONE}, marks = {.type = RECORD_MARKS};

	(void)state;
	for (unsigned i = 0; i < MANY; i++) {
		gone.gone = marks.regions.mirror = mirror_number(i);
		replica_apply(&replica, MEMBER, &gone);
		replica_apply(&replica, MEMBER, &marks);
	}
	assert_int_equal(mirrors_known(), 0);
}

static void dead_boots_have_a_limit(void **state)
{
	struct record record = {.type = RECORD_DEAD, .dead = {.node = 1}};

	(void)state;
	for (record.dead.boot = 1; record.dead.boot <= 2 * REPORTED_DEAD_MAX; record.dead.boot++)
		replica_apply(&replica, MEMBER, &record);
	assert_true(replica_says_dead(&replica, 1, REPORTED_DEAD_MAX));
	assert_false(replica_says_dead(&replica, 1, REPORTED_DEAD_MAX + 1));
}

static void other_lists_have_limits(void **state)
{
	const struct node_report *node = replica_node(&replica, MEMBER);
	struct record heartbeat = {.type = RECORD_HEARTBEAT, .heartbeat.role = HEARTBEAT_ADMITTED};
	struct record remembered = {.type = RECORD_REMEMBERED}, frozen = {.type = RECORD_FROZEN};

	(void)state;
	for (unsigned i = 0; i <= REPORTED_MIRRORS_MAX; i++) {
		heartbeat.heartbeat.mirror = mirror_number(i);
		replica_apply(&replica, MEMBER, &heartbeat);
	}
	for (unsigned i = 0; i <= REPORTED_MIRRORS_MAX; i++) {
		remembered.remembered.record.mirror = mirror_number(i);
		replica_apply(&replica, MEMBER, &remembered);
	}
	while (frozen.frozen.incarnation++ <= REPORTED_FROZEN_MAX)
		replica_apply(&replica, MEMBER, &frozen);
	assert_int_equal(mirrors_known(), REPORTED_MIRRORS_MAX);
	assert_int_equal(node->remembered_count, REPORTED_MIRRORS_MAX);
	assert_int_equal(node->frozen_count, REPORTED_FROZEN_MAX);
}

static void repetitions_do_not_count_against_a_limit(void **state)
{
	(void)state;
	for (unsigned i = 0; i <= MANY; i++) {
		uint64_t number = i < MANY ? 1 : 2;

		replica_apply(&replica, MEMBER, &(struct record){.type = RECORD_DEAD, .dead = {1, number}});
		replica_apply(&replica, MEMBER,
			      &(struct record){.type = RECORD_FROZEN, .frozen.incarnation = number});
	}
	assert_true(replica_says_dead(&replica, 1, 2));
	assert_true(replica_is_frozen(&replica, MEMBER, 2));
}

static void records_about_an_unannounced_mirror_are_ignored(void **state)
{
	static struct record record;

	(void)state;
	for (record.type = RECORD_MIRROR + 1; record.type < RECORD_END; record.type++)
		replica_apply(&replica, MEMBER, &record);
	assert_int_equal(mirrors_known(), 0);
	assert_false(replica_is_frozen(&replica, MEMBER, 0));
}

static void only_members_are_heard(void **state)
{
	(void)state;
	for (node_id_t node = NODE_NONE; node <= SLOTS_MAX + 1; node++)
		if (node != MEMBER)
			replica_apply(&replica, node, &(struct record){.type = RECORD_MIRROR});
	assert_int_equal(mirrors_known(), 0);
	assert_null(replica_node(&replica, NODE_NONE));
	assert_null(replica_node(&replica, SLOTS_MAX + 1));
}

static void a_frame_of_another_view_completes_nothing(void **state)
{
	const struct record_complete views[] = {{{MEMBER, MEMBER + 1}, 2}, {{MEMBER + 1}, 1}, {{MEMBER}, 1}};

	(void)state;
	for (size_t i = 0; i < sizeof(views) / sizeof(views[0]); i++) {
		assert_false(replica_is_complete(&replica));
		replica_apply(&replica, MEMBER,
			      &(struct record){.type = RECORD_COMPLETE, .complete = views[i]});
	}
	assert_true(replica_is_complete(&replica));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(mirrors_have_a_limit, begin, end),
	    cmocka_unit_test_setup_teardown(what_nobody_has_takes_no_memory, begin, end),
	    cmocka_unit_test_setup_teardown(dead_boots_have_a_limit, begin, end),
	    cmocka_unit_test_setup_teardown(other_lists_have_limits, begin, end),
	    cmocka_unit_test_setup_teardown(repetitions_do_not_count_against_a_limit, begin, end),
	    cmocka_unit_test_setup_teardown(records_about_an_unannounced_mirror_are_ignored, begin, end),
	    cmocka_unit_test_setup_teardown(only_members_are_heard, begin, end),
	    cmocka_unit_test_setup_teardown(a_frame_of_another_view_completes_nothing, begin, end),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
