/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the daemon says of a device's file in /dev/mapper. */
#include "tests/port/port_test.h"
#include "tests/unit/runner.h"

#include <stdio.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "daemon/sampling/device_node.h"

TEST_SETUP(port_test_setup);
TEST_TEARDOWN(port_test_teardown);

#define MISSING "is missing in /dev/mapper"
#define WRONG	"has a file in /dev/mapper that leads to another device"

static struct device_damage inspect(const struct port_test *test, const char *name)
{
	struct device_damage damage = {};

	device_node_inspect(test->dir, name, makedev(253, 4), &damage);
	return damage;
}

static void assert_finding(const struct port_test *test, const char *name, const char *problem,
			   const char *found)
{
	const struct device_damage damage = inspect(test, name);
	char expected[512];

	(void)snprintf(expected, sizeof(expected), "%s (%s%s; expected block device 253:4)", problem,
		       port_test_path(test, name), found);
	assert_int_equal(damage.kind, DAMAGE_NODE);
	assert_string_equal(damage.text, expected);
}

TEST(a_missing_file_differs_from_a_dangling_link)
{
	assert_int_equal(inspect(*state, "control").kind, DAMAGE_NONE);
	assert_finding(*state, "data", MISSING, ": ENOENT");
	assert_int_equal(symlink("dm-4", port_test_path(*state, "data")), 0);
	assert_finding(*state, "data", MISSING, " -> dm-4: ENOENT");
}

TEST(another_error_is_no_finding)
{
	assert_int_equal(symlink("data", port_test_path(*state, "data")), 0);
	assert_int_equal(inspect(*state, "data").kind, DAMAGE_NONE);
}

TEST(other_files_are_named_by_their_type)
{
	assert_int_equal(symlink("/dev/null", port_test_path(*state, "data")), 0);
	assert_finding(*state, "data", WRONG, " -> /dev/null: character device 1:3");
	port_test_write(*state, "file", "", 0);
	assert_int_equal(inspect(*state, "file").kind, DAMAGE_FILE);
}

TEST(block_devices_are_judged_by_their_number)
{
	if (mknod(port_test_path(*state, "data"), S_IFBLK, makedev(253, 4)) != 0)
		skip();
	assert_int_equal(inspect(*state, "data").kind, DAMAGE_NONE);
	assert_int_equal(mknod(port_test_path(*state, "other"), S_IFBLK, makedev(253, 5)), 0);
	assert_finding(*state, "other", WRONG, ": block device 253:5");
}
