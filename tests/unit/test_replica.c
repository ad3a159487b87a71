/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A member that sends more than anybody could mean. */
#include "tests/unit/unit.h"

#include "common/bytes.h"
#include "daemon/core/managed/replica.h"

#define MEMBER 3
#define MANY   (3 * REPORTED_MIRRORS_MAX)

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

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(mirrors_have_a_limit, begin, end),
	    cmocka_unit_test_setup_teardown(what_nobody_has_takes_no_memory, begin, end),
	    cmocka_unit_test_setup_teardown(dead_boots_have_a_limit, begin, end),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
