/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "tests/unit/unit.h"

#include <errno.h>

#include "protocol/kernel/constructor.h"

static int parse(const char *text, size_t bytes, struct constructor *ret_constructor, bool *ret_reconnects,
		 const char **ret_why)
{
	char *copy = test_malloc(bytes > 0 ? bytes : 1); /* exact, for sanitizers */

	memcpy(copy, text, bytes);
	int result = constructor_parse(copy, bytes, ret_constructor, ret_reconnects, ret_why);
	test_free(copy);
	assert_non_null(*ret_why);
	assert_int_equal(**ret_why == 0, result == 0);
	return result;
}

/* The kernel leaves the NUL out for a new table, and sends it when it reconnects. */
static void test_new_table_and_reconnect(void **state)
{
	(void)state;
	static const char text[] = "204800 clustered-core 1024";
	struct constructor constructor = {0};
	bool reconnects = true;
	const char *why;

	assert_int_equal(parse(text, strlen(text), &constructor, &reconnects, &why), 0);
	assert_false(reconnects);
	assert_true(constructor.length_sectors == 204800);
	assert_true(constructor.region_size_sectors == 1024);
	assert_int_equal(parse(text, sizeof(text), &constructor, &reconnects, &why), 0);
	assert_true(reconnects);
}

static void assert_refused(const char *text, size_t bytes, const char *why_part)
{
	struct constructor constructor = {.length_sectors = 4711};
	bool reconnects = true;
	const char *why;

	assert_int_equal(parse(text, bytes, &constructor, &reconnects, &why), -EINVAL);
	assert_non_null(strstr(why, why_part));
	assert_true(constructor.length_sectors == 4711); /* unchanged */
	assert_true(reconnects);
}

static struct constructor accepted(const char *text)
{
	struct constructor constructor;
	bool reconnects;
	const char *why;

	assert_int_equal(parse(text, strlen(text), &constructor, &reconnects, &why), 0);
	assert_string_equal(constructor.text, text);
	return constructor;
}

static void test_all_words_are_parsed(void **state)
{
	(void)state;
	struct constructor constructor = accepted("204801 clustered-disk 253:4 1024 nosync block_on_error");

	assert_true(constructor.disk && constructor.block_on_error);
	assert_int_equal(constructor.device.major, 253);
	assert_int_equal(constructor.device.minor, 4);
	assert_int_equal(constructor.regions, 201);
	assert_int_equal(constructor.sync_mode, SYNC_NOSYNC);
	assert_string_equal(constructor.device_path, "");

	constructor = accepted("8 clustered-disk /dev/disk/by-path/pci-0:1 2 block_on_error sync");
	assert_string_equal(constructor.device_path, "/dev/disk/by-path/pci-0:1");
	assert_int_equal(constructor.sync_mode, SYNC_FORCE);

	assert_true(accepted("8 clustered-core 2 ignore_identities sync").ignores_identities);

	constructor = accepted("8589934590 clustered-core 2");
	assert_false(constructor.disk || constructor.ignores_identities || constructor.block_on_error);
	assert_true(constructor.regions == LOG_REGIONS_MAX);
	assert_int_equal(constructor.sync_mode, SYNC_DEFAULT);
}

static void test_refusal_names_the_cause(void **state)
{
	(void)state;
	static const char *const cases[][2] = {
	    {"1024 clustered-core 1000", "region size"},
	    {"1024 clustered-core 0", "region size"},
	    {"1024 clustered-core 1", "region size"},
	    {"1024 clustered-core 4294967296", "region size"},
	    {"8589934591 clustered-core 2", "region size is too small"},
	    {"1024 clustered-disk 32", "log device"},
	    {"1024 clustered-disk", "log device"},
	    {"1024 clustered-disk 4096:0 32", "log device"},
	    {"1024 clustered-disk 8: 32", "log device"},
	    {"1024 clustered-core 32 quickly", "unknown word"},
	    {"1024 clustered-core 32 sync nosync", "twice"},
	    {"1024 clustered-core 32 block_on_error block_on_error", "twice"},
	    {"1024 clustered-core 32 ignore_identities ignore_identities", "twice"},
	    {"1024 clustered-tape 32", "log type"},
	    {"0 clustered-core 32", "length"},
	};

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
		assert_refused(cases[i][0], strlen(cases[i][0]), cases[i][1]);
}

static void test_other_strings_are_refused(void **state)
{
	(void)state;
	static const char *const bad[] = {
	    "",
	    " ",
	    "204800",
	    "x clustered-core 1024",
	    " clustered-core 1024",
	    "-1 clustered-core 1024",
	    "0x10 clustered-core 1024",
	    "18446744073709551616 clustered-core 1024",
	    "204800 clustered-cores 1024",
	    "204800 CLUSTERED-CORE 1024",
	    "204800 clustered-core",
	    "204800 clustered-core ",
	    "204800 clustered-core +1024",
	    "204800 clustered-core 1024k",
	    "204800 clustered-core\t1024",
	};
	char text[400];

	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
		assert_refused(bad[i], strlen(bad[i]), "");
		assert_refused(bad[i], strlen(bad[i]) + 1, "");
	}
	assert_refused("8 clustered-core 8\0", 20, "NUL");
	assert_refused("8 clustered\0core 8", 18, "NUL");
	memset(text, '1', sizeof(text));
	for (size_t bytes = 100; bytes <= sizeof(text); bytes++)
		assert_refused(text, bytes, "");
	assert_refused(text, sizeof(text), "too long");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_new_table_and_reconnect),
	    cmocka_unit_test(test_all_words_are_parsed),
	    cmocka_unit_test(test_refusal_names_the_cause),
	    cmocka_unit_test(test_other_strings_are_refused),
	};

	return cmocka_run_group_tests_name("constructor", tests, NULL, NULL);
}
