/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "common/disk_name.h"
#include "tests/unit/unit.h"

static bool may_match(const char *a, const char *b)
{
	struct uuid key_a = disk_key(a), key_b = disk_key(b);

	return disk_keys_may_match(&key_a, &key_b);
}

static void only_known_wwids_tell_disks_apart(void **state)
{
	(void)state;
	assert_false(may_match("naa.6001", "naa.6002"));
	assert_true(may_match("naa.6001", "naa.6001"));
	assert_true(may_match("naa.6001", ""));
	assert_true(may_match("", "naa.6001"));
}

static void partitions_count_as_their_disk(void **state)
{
	(void)state;
	assert_true(may_match("naa.6001-part1", "naa.6001"));
	assert_true(may_match("naa.6001-part1", "naa.6001-part2"));
	assert_false(may_match("naa.6001-part1", "naa.6002-part1"));
}

/* Nodes exchange keys, so all releases must compute the same one. */
static void key_is_a_version_5_uuid(void **state)
{
	struct uuid key = disk_key("naa.6001");
	char text[UUID_TEXT_BYTES];

	(void)state;
	uuid_format(&key, text);
	assert_string_equal(text, "9ee32a8f-a1d6-5260-bf8c-f92b12a1db63");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(only_known_wwids_tell_disks_apart),
	    cmocka_unit_test(partitions_count_as_their_disk),
	    cmocka_unit_test(key_is_a_version_5_uuid),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
