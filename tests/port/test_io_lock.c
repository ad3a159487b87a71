/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which lock files show that another daemon may still have I/O in flight to the disks of a mirror. */
#include "tests/port/port_test.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sys/file.h>
#include <unistd.h>

#include "daemon/port/disk/io_lock.h"
#include "tests/unit/runner.h"

TEST_SETUP(port_test_setup);
TEST_TEARDOWN(port_test_teardown);

static struct io_lock lock_of(const struct port_test *test, uint64_t daemon, uint8_t mirror)
{
	return (struct io_lock){.run_dir = test->dir,
				.daemon = daemon,
				.major = 8,
				.minor = 16,
				.mirror = {{mirror}}};
}

TEST(only_another_daemon_with_the_same_mirror_counts)
{
	const struct io_lock own = lock_of(*state, 1, 1);
	const struct io_lock others[] = {lock_of(*state, 1, 1), lock_of(*state, 2, 2), lock_of(*state, 2, 1)};

	for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++) {
		int fd = io_lock_take(&others[i]);

		assert_true(fd >= 0);
		assert_int_equal(io_lock_mirror_is_foreign(&own), i == 2);
		io_lock_give(&others[i], fd);
	}
}

TEST(what_cannot_be_examined_counts_unless_it_is_missing)
{
	struct io_lock lock = lock_of(*state, 1, 1);
	char long_path[PATH_MAX] = {};

	assert_int_equal(symlink("none", port_test_path(*state, "io.8:16.link")), 0);
	assert_true(io_lock_is_foreign(&lock));
	lock.run_dir = "/dev/null";
	assert_true(io_lock_is_foreign(&lock));
	lock.run_dir = port_test_path(*state, "missing");
	assert_false(io_lock_is_foreign(&lock));
	assert_int_equal(io_lock_take(&lock), -ENOENT);
	lock.run_dir = memset(long_path, '/', PATH_MAX - 1);
	assert_int_equal(io_lock_take(&lock), -ENAMETOOLONG);
}

TEST(a_file_counts_while_it_is_held_and_is_then_removed)
{
	const struct io_lock own = lock_of(*state, 1, 1);
	const char *path = port_test_path(*state,
					  "io.8:32.00000000000000ab.3.01000000-0000-0000-0000-000000000000");
	int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);

	assert_true(fd >= 0);
	assert_int_equal(flock(fd, LOCK_EX | LOCK_NB), 0);
	assert_true(io_lock_mirror_is_foreign(&own));
	close(fd);
	assert_false(io_lock_mirror_is_foreign(&own));
	assert_int_equal(access(path, F_OK), -1);
}
