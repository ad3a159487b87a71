/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/tables/table_helper.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "daemon/port/dm/examiner.h"
#include "daemon/port/dm/helper.h"
#include "daemon/port/dm/launcher.h"
#include "daemon/port/dm/wake.h"
#include "daemon/port/system/file.h"
#include "daemon/tables/apply.h"
#include "daemon/tables/device.h"
#include "daemon/tables/failure.h"
#include "daemon/tables/multipath.h"
#include "daemon/tables/query.h"
#include "daemon/tables/shortcut.h"
#include "daemon/tables/spread.h"
#include "daemon/tables/table_listing.h"

/* When the service manager stops the daemon, it may kill the whole control group. */
static void leave_cgroup(void)
{
	static const char *const roots[] = {"/sys/fs/cgroup", "/sys/fs/cgroup/unified",
					    "/sys/fs/cgroup/systemd"};
	char path[64];

	for (size_t i = 0; i < sizeof(roots) / sizeof(roots[0]); i++) {
		(void)snprintf(path, sizeof(path), "%s/cgroup.procs", roots[i]);
		(void)file_print(path, 0, "0");
	}
}

/* No signal may interrupt this process (hazard K4, interrupted suspend), and it must not wait for I/O that it has
 * blocked itself (hazard K15, memory for a table). A step that fails is skipped: the helper also works without it. */
static void protect_process(void)
{
	static bool is_inherited;
	sigset_t all;

	(void)setsid();
	/* Of the launcher's protection, fork(2) drops only the memory lock. The launcher keeps all pages resident for as long as
	 * this process lives, so they need not be mapped and copied in advance, which costs more than a table change. */
	if (is_inherited) {
		(void)mlockall(MCL_CURRENT | MCL_FUTURE | MCL_ONFAULT);
		return;
	}
	is_inherited = true;
	(void)sigfillset(&all);
	(void)sigprocmask(SIG_SETMASK, &all, NULL);
	(void)close_range(HELPER_LOCK_FD + 1, ~0u, 0);
	(void)prctl(PR_SET_IO_FLUSHER, 1, 0, 0, 0);
	(void)file_print("/proc/self/oom_score_adj", 0, "-1000");
	leave_cgroup();
	(void)mlockall(MCL_CURRENT | MCL_FUTURE);
}

/* A route plan begins with a table plan. */
static bool read_plan(bool is_route, struct route_plan *ret_plan)
{
	ssize_t size = read(STDIN_FILENO, ret_plan, sizeof(*ret_plan));

	return is_route ? size == sizeof(*ret_plan) && route_plan_is_valid(ret_plan)
			: size == sizeof(ret_plan->tables) && table_plan_is_valid(&ret_plan->tables);
}

static int apply_plan_from_stdin(bool is_route)
{
	static char text[ROUTE_TEXT_BYTES];
	static struct route_plan plan;
	static struct route_result result;
	int error;

	protect_process();
	if (!read_plan(is_route, &plan))
		return failure_set(-EINVAL, "this is no plan of tables");
	/* Wait for a helper of a previous daemon. */
	if (flock(HELPER_LOCK_FD, LOCK_EX) != 0)
		return failure_set(-errno, "cannot lock out other helpers: %s", strerror(errno));
	error = is_route ? shortcut_apply(&plan) : apply_plan(&plan.tables);
	if (error != 0)
		return error;
	result = *shortcut_result();
	(void)snprintf(result.spread_failure, sizeof(result.spread_failure), "%s", spread_failure());
	route_result_format(&result, text);
	(void)fputs(text, stdout);
	return 0;
}

/* The map must not be left failing. */
static int fail_queued(const char *map, const char *other)
{
	protect_process();
	return multipath_fail_queued(map, other);
}

static int examine(const char *place)
{
	int error = examiner_serve(place);

	return error == 0 ? 0
			  : failure_set(error, "cannot read the status at %s: %s", place, strerror(-error));
}

static int launch_helpers(void)
{
	(void)prctl(PR_SET_NAME, "mirror-launcher");
	protect_process();
	return launcher_serve(table_helper_main);
}

int table_helper_main(char *argv[])
{
	int error;

	(void)prctl(PR_SET_NAME, "mirror-tables"); /* else it is "exe" */
	device_library_init();
	if (argv[1] == NULL)
		error = apply_plan_from_stdin(false);
	else if (strcmp(argv[1], "route") == 0)
		error = apply_plan_from_stdin(true);
	else if (strcmp(argv[1], "standing") == 0)
		error = table_listing_print();
	else if (strcmp(argv[1], "health") == 0 && argv[2] != NULL)
		error = query_health(argv[2]);
	else if (strcmp(argv[1], "fail-queued") == 0 && argv[2] != NULL)
		error = fail_queued(argv[2], argv[3]);
	else if (strcmp(argv[1], "wake") == 0 && argv[2] != NULL)
		error = wake_serve(argv[2], HELPER_LOCK_FD);
	else if (strcmp(argv[1], "examine") == 0 && argv[2] != NULL)
		error = examine(argv[2]);
	else if (strcmp(argv[1], LAUNCHER_ARGUMENT) == 0)
		error = launch_helpers();
	else
		error = failure_set(-EINVAL, "unknown request");
	if (error != 0)
		printf("error %d %s\n", -error, *failure_text() != '\0' ? failure_text() : strerror(-error));
	return error == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
