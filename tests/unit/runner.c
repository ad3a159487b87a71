/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The main() of the programs that use runner.h. A program's own definitions replace the weak ones.
 */
#include <stdio.h>
#include <stdlib.h>

#include "tests/unit/runner.h"

__attribute__((weak)) CMFixtureFunction each_test_setup, each_test_teardown, all_tests_setup,
    all_tests_teardown;

static struct test_entry *entries;
static size_t entry_count;

/* Only the tests that match $TEST_FILTER run. cmocka 1.1.5 has no such variable. */
__attribute__((constructor)) static void set_test_filter(void)
{
	cmocka_set_test_filter(getenv("TEST_FILTER"));
}

/* Sorts by line, because the order of constructors depends on the compiler and its options. */
void test_register(struct test_entry *entry)
{
	struct test_entry **link = &entries;

	while (*link && (*link)->line <= entry->line)
		link = &(*link)->next;
	entry->next = *link;
	*link = entry;
	entry_count++;
}

int run_registered_tests(void)
{
	struct CMUnitTest *tests = entry_count > 0 ? calloc(entry_count, sizeof(*tests)) : NULL;
	size_t count = 0;
	int failures;

	if (!tests) {
		(void)fputs(entry_count > 0 ? "Out of memory\n" : "No test is registered\n", stderr);
		return EXIT_FAILURE;
	}
	for (const struct test_entry *entry = entries; entry; entry = entry->next) {
		struct CMUnitTest *test = &tests[count++];

		*test = entry->test;
		if (!test->setup_func)
			test->setup_func = each_test_setup;
		if (!test->teardown_func)
			test->teardown_func = each_test_teardown;
	}
	/* cmocka's macro accepts only an array of constant size. */
	failures = _cmocka_run_group_tests("tests", tests, count, all_tests_setup, all_tests_teardown);
	free(tests);
	return failures == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}

__attribute__((weak)) int main(void)
{
	return run_registered_tests();
}
