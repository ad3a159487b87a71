/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Files stand in for /proc/1. The test forced_reboot in cluster-tests/uml has the real systemd-shutdown. */
#include "tests/port/port_test.h"
#include "tests/unit/runner.h"

#include <stdio.h>
#include <sys/reboot.h>

#include "daemon/port/system/shutdown_watch.h"

#define SHUTDOWN "/usr/lib/systemd/systemd-shutdown"

TEST_SETUP(port_test_setup);
TEST_TEARDOWN(port_test_teardown);

struct process {
	const char *program, *verb;
	const char *states; /* one letter for each poll, repeated */
	unsigned sleeps_per_poll, written_kib_per_poll;
};

/* Returns the command for reboot(2), or 0 if the process is not found stuck within 100 polls. */
static int verdict(const struct port_test *test, struct process process)
{
	char text[256], meminfo[128];
	struct shutdown_watch watch = {.process = test->dir, .meminfo = meminfo};
	int size = snprintf(text, sizeof(text), "%s%c%s%c--timeout", process.program, 0, process.verb, 0);

	(void)snprintf(meminfo, sizeof(meminfo), "%s/meminfo", test->dir);
	port_test_write(test, "cmdline", text, (size_t)size + 1);
	for (unsigned poll = 0; poll < 100; poll++) {
		int command;

		size = snprintf(text, sizeof(text),
				"Name:\tsystemd-shutdow\nState:\t%c (x)\nvoluntary_ctxt_switches:\t%u\n"
				"nonvoluntary_ctxt_switches:\t7\n",
				process.states[poll % strlen(process.states)],
				1000 + poll * process.sleeps_per_poll);
		port_test_write(test, "status", text, (size_t)size);
		size = snprintf(text, sizeof(text), "MemTotal: 9 kB\nDirty: 7 kB\nWriteback: %u kB\n",
				1000 - poll * process.written_kib_per_poll);
		port_test_write(test, "meminfo", text, (size_t)size);
		if (shutdown_watch_poll(&watch, &command)) {
			assert_int_equal(poll * SHUTDOWN_POLL_S, 30);
			return command;
		}
	}
	return 0;
}

TEST(a_blocked_shutdown_ends_with_its_own_command_after_30_s)
{
	assert_int_equal(verdict(*state, (struct process){SHUTDOWN, "reboot", "D", 0, 0}), RB_AUTOBOOT);
	assert_int_equal(verdict(*state, (struct process){SHUTDOWN, "kexec", "D", 0, 0}), RB_AUTOBOOT);
	assert_int_equal(verdict(*state, (struct process){SHUTDOWN, "poweroff", "D", 0, 0}), RB_POWER_OFF);
	assert_int_equal(verdict(*state, (struct process){SHUTDOWN, "exit", "D", 0, 0}), RB_POWER_OFF);
	assert_int_equal(verdict(*state, (struct process){SHUTDOWN, "halt", "D", 0, 0}), (int)RB_HALT_SYSTEM);
}

TEST(wakeups_for_the_hung_task_check_are_no_progress)
{
	assert_int_equal(verdict(*state, (struct process){SHUTDOWN, "reboot", "D", 1, 0}), RB_AUTOBOOT);
}

TEST(a_shutdown_that_advances_or_has_a_timeout_is_left_alone)
{
	assert_int_equal(verdict(*state, (struct process){SHUTDOWN, "reboot", "D", 2, 0}), 0);
	assert_int_equal(verdict(*state, (struct process){SHUTDOWN, "reboot", "D", 0, 4}), 0);
	assert_int_equal(verdict(*state, (struct process){SHUTDOWN, "reboot", "S", 0, 0}), 0);
	assert_int_equal(verdict(*state, (struct process){SHUTDOWN, "reboot", "DDDDDS", 0, 0}), 0);
}

TEST(a_host_that_is_not_shutting_down_is_left_alone)
{
	assert_int_equal(verdict(*state, (struct process){"/usr/lib/systemd/systemd", "reboot", "D", 0, 0}),
			 0);
	assert_int_equal(verdict(*state, (struct process){"/sbin/init", SHUTDOWN, "D", 0, 0}), 0);
	assert_int_equal(verdict(*state, (struct process){"", "", "D", 0, 0}), 0);
}
