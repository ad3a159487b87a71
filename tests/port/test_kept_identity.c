/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the file `identity` passes on to the next daemon. */
#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#include "daemon/identity/kept_identity.h"
#include "daemon/port/system/open_mirrors.h"
#include "tests/port/pace.h"
#include "tests/unit/runner.h"

static int teardown(void **state)
{
	assert_int_equal(take_lines("*"), 0);
	return port_test_teardown(state);
}

TEST_SETUP(port_test_setup);
TEST_TEARDOWN(teardown);

static const struct open_mirror MIRROR = {.id = {{1}}, .name = "data"};

static struct core_config daemon_starts(const struct port_test *test)
{
	struct core_config config = {.boot = 1, .machine = 2, .node = 3};

	assert_int_equal(kept_identity_apply(test->dir, &config), 0);
	return config;
}

TEST(owners_are_inherited_only_with_a_mirror)
{
	const struct port_test *test = *state;

	(void)daemon_starts(test);
	kept_identity_note_owner(test->dir, SLOTS_MAX, (struct id_owner){.machine = 7, .boot = 8});
	open_mirror_note(test->dir, &MIRROR);
	assert_int_equal(daemon_starts(test).owners[SLOTS_MAX - 1].machine, 7);
	assert_int_equal(daemon_starts(test).owners[SLOTS_MAX - 1].boot, 8);
	open_mirror_forget(test->dir, &MIRROR);
	assert_int_equal(daemon_starts(test).owners[SLOTS_MAX - 1].boot, 0);
	open_mirror_note(test->dir, &MIRROR);
	assert_int_equal(daemon_starts(test).owners[SLOTS_MAX - 1].boot, 0);
}

TEST(active_mirrors_keep_the_ids_of_this_boot)
{
	static const struct {
		struct core_config config;
		int error;
		node_id_t node;
		const char *line;
	} cases[] = {
	    {{.boot = 1, .machine = 2, .node = 3, .alone = true}, 0, 3, NULL},
	    {{.boot = 1, .machine = 2, .node = 1, .alone = true},
	     -EBUSY,
	     1,
	     "error: *the node ID from 3 to 1, but*"},
	    {{.boot = 1, .machine = 5, .node = 4}, 0, 3, "warning: the machine ID has changed, but*"},
	    {{.boot = 9, .machine = 2, .node = 4}, 0, 4, NULL},
	};
	const struct port_test *test = *state;

	open_mirror_note(test->dir, &MIRROR);
	port_test_write(test, "identity", &(uint64_t){1}, sizeof(uint64_t));
	assert_int_equal(daemon_starts(test).node, 3);
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct core_config config = cases[i].config;

		assert_int_equal(kept_identity_apply(test->dir, &config), cases[i].error);
		assert_true(config.node == cases[i].node && config.machine == 2);
		assert_true(cases[i].line == NULL || take_line(cases[i].line));
	}
}

TEST(a_file_without_owners_is_extended)
{
	const struct port_test *test = *state;
	const uint64_t ids[] = {1, 2, 4};

	port_test_write(test, "identity", ids, sizeof(ids));
	open_mirror_note(test->dir, &MIRROR);
	assert_int_equal(daemon_starts(test).node, 4);
	kept_identity_note_owner(test->dir, 2, (struct id_owner){.machine = 7, .boot = 8});
	assert_int_equal(daemon_starts(test).node, 4);
	assert_int_equal(daemon_starts(test).owners[1].boot, 8);
	assert_int_equal(daemon_starts(test).owners[2].boot, 0);
}

TEST(the_file_is_private_and_is_not_written_through_a_link)
{
	struct port_test *test = *state;
	struct stat status;

	port_test_write(test, "other", "", 0);
	assert_int_equal(symlink("other", port_test_path(test, "identity")), 0);
	(void)daemon_starts(test);
	kept_identity_note_owner(test->dir, 1, (struct id_owner){.boot = 8});
	assert_int_equal(take_lines("warning: /tmp/*/identity: Too many levels of symbolic links"), 2);
	assert_int_equal(stat(port_test_path(test, "other"), &status), 0);
	assert_int_equal(status.st_size, 0);
	assert_int_equal(unlink(port_test_path(test, "identity")), 0);
	(void)daemon_starts(test);
	assert_int_equal(stat(port_test_path(test, "identity"), &status), 0);
	assert_int_equal(status.st_mode & 0777, 0600);
}
