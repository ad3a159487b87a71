/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the table helper does and prints for each request. The devices, the steps of a plan and the process's settings are fakes. */
#include <errno.h>
#include <libdevmapper.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "daemon/port/dm/examiner.h"
#include "daemon/port/dm/launcher.h"
#include "daemon/port/dm/wake.h"
#include "daemon/port/system/kernel_defects.h"
#include "daemon/tables/apply.h"
#include "daemon/tables/failure.h"
#include "daemon/tables/shortcut.h"
#include "daemon/tables/spread.h"
#include "daemon/tables/table_helper.h"
#include "daemon/tables/write_counters.h"
#include "tests/unit/call_list.h"

/* Each has the number 253:INDEX. Its first line is both its table and its status. */
static struct fake {
	struct device_identity id;
	struct table_line lines[2], inactive;
	bool suspended, has_no_path, is_stable, vanishes; /* the last: between its lookup and its use */
} dm[DEVICES + 1];					  /* the last never exists */
static unsigned steps, failing_step, refused_messages;
static const char *misc, *defect, *response;

/* Fails one step. */
static int step(void)
{
	return ++steps == failing_step ? -EIO : 0;
}

static struct fake *find(const char *key)
{
	struct fake *device = dm;

	assert_string_not_equal(key, "");
	while (device < dm + DEVICES && strcmp(device->id.name, key) != 0 &&
	       strcmp(device->id.uuid, key) != 0)
		device++;
	return device;
}

struct dm_task {
	struct fake *device; /* NULL: the task lists the devices */
	bool inactive, is_secure;
	int error;
	struct dm_names names[DEVICES];
};

struct dm_names *dm_task_get_names(struct dm_task *dmt)
{
	unsigned count = 0;

	assert_int_equal(dmt->error, 0);
	for (unsigned i = 0; i < DEVICES; i++)
		if (dm[i].id.exists)
			dmt->names[count++] = (struct dm_names){makedev(253, i), sizeof(struct dm_names)};
	dmt->names[count > 0 ? count - 1 : 0].next = 0;
	return dmt->names;
}

void *dm_get_next_target(struct dm_task *dmt, void *next, uint64_t *start, uint64_t *length,
			 char **target_type, char **params)
{
	struct table_line *line = next != NULL	  ? next
				  : dmt->inactive ? &dmt->device->inactive
						  : dmt->device->lines;

	*start = next != NULL ? 64 : 0;
	*length = 64;
	*target_type = line->type[0] != '\0' ? line->type : NULL;
	*params = line->parameters;
	return line == dmt->device->lines && line[1].type[0] != '\0' ? line + 1 : NULL;
}

int dm_task_run(struct dm_task *dmt)
{
	assert_true(dmt->is_secure == (dmt->device != NULL));
	dmt->error = dmt->is_secure && dmt->device->vanishes ? ENXIO : -step();
	return dmt->error == 0;
}

int dm_task_get_info(struct dm_task *dmt, struct dm_info *dmi)
{
	*dmi = (struct dm_info){.exists = 1,
				.suspended = dmt->device->suspended,
				.live_table = dmt->device->lines[0].type[0] != '\0',
				.major = 253,
				.minor = dmt->device->id.number.minor};
	return 1;
}

int device_read(const char *name, const char *, struct device *ret_device)
{
	int error = step();
	const struct fake *it = find(error != 0 ? "?" : name);
	*ret_device = (struct device){.suspended = it->suspended,
				      .number = it->id.number,
				      .line = it->lines[0]};
	return error;
}

int device_read_status(const char *name, struct table_line *ret_status)
{
	int error = !find(name)->id.exists || find(name)->vanishes ? -ENXIO : step();
	*ret_status = find(error != 0 ? "?" : name)->lines[0];
	return error;
}

int device_message(const char *name, const char *message, char **ret_response)
{
	note("%s %s|", name, message);
	if (ret_response != NULL && response != NULL)
		*ret_response = strdup(response);
	return message[0] == 'q' && refused_messages-- > 0 ? -EINVAL : step();
}

WRAP(FILE *, fopen64, const char *path, const char *mode)
{
	return strcmp(path, "/proc/misc") != 0 ? __real_fopen64(path, mode)
	       : misc == NULL		       ? NULL
					       : fmemopen((void *)(uintptr_t)misc, strlen(misc), "r");
}

WRAP(int, sigprocmask, int how, const sigset_t *set, sigset_t *)
{
	return !note("blocks=%d|", how == SIG_SETMASK && sigismember(set, SIGTERM) &&
				       sigismember(set, SIGINT) && sigismember(set, SIGHUP));
}

/* clang-format off */
struct dm_task *dm_task_create(int) { return calloc(1, sizeof(struct dm_task)); }
void dm_task_destroy(struct dm_task *dmt) { free(dmt); }
int dm_set_name_mangling_mode(dm_string_mangling_t name_mangling) { return note("mangling=%d|", name_mangling); }
int dm_task_set_major_minor(struct dm_task *dmt, int major, int minor, int) { dmt->device = &dm[minor]; return major == 253; }
int dm_task_secure_data(struct dm_task *dmt) { return dmt->is_secure = true; }
int dm_task_query_inactive_table(struct dm_task *dmt) { return dmt->inactive = true; }
int dm_task_get_errno(struct dm_task *dmt) { return dmt->error; }
const char *dm_task_get_name(const struct dm_task *dmt) { return dmt->device->id.name; }
const char *dm_task_get_uuid(const struct dm_task *dmt) { return dmt->device->id.uuid; }
void device_library_init(void) { note("init|"); }
int device_identify(const char *name, const char *uuid, struct device_identity *ret_identity)
{ int error = step(); *ret_identity = find(error != 0 ? "?" : name != NULL ? name : uuid)->id; return error; }
int apply_plan(const struct table_plan *plan) { note("apply %s|", plan->name); return step(); }
int shortcut_apply(const struct route_plan *plan) { note("route %s|", plan->tables.name); return step(); }
const struct route_result *shortcut_result(void) { static const struct route_result NONE; return &NONE; }
const char *spread_failure(void) { return "why"; }
int wake_serve(const char *place, int requests_fd) { return !note("wake %s %d|", place, requests_fd); }
int examiner_serve(const char *place) { note("examine %s|", place); return step(); }
int launcher_serve(int (*main_fn)(char *argv[])) { return !note("launch=%d|", main_fn == table_helper_main); }
const char *kernel_defect_warning(enum kernel_defect) { return defect; }
WRAP(bool, sysfs_read_number, dev_t device, const char *, uint64_t *ret_number)
{ *ret_number = dm[minor(device)].is_stable; return true; }
WRAP(int, sysfs_write_number, dev_t device, const char *name, uint64_t number)
{ return !note("%u/%s=%d|", minor(device), name, (int)number); }
WRAP(bool, multipath_map_has_no_path, dev_t device) { return dm[minor(device)].has_no_path; }
WRAP(unsigned, sleep, unsigned) { return !note("."); }
WRAP(int, flock, int fd, int) { note("lock %d|", fd); errno = EIO; return step() != 0 ? -1 : 0; }
WRAP(int, setsid, void) { return note("setsid|"); }
WRAP(int, mlockall, int flags) { return !note("mlock %s|", flags == (MCL_CURRENT | MCL_FUTURE) ? "now" : "on fault"); }
WRAP(int, close_range, unsigned first, unsigned, int) { return !note("close %u|", first); }
WRAP(int, prctl, int option, const char *name, ...) { return !note("%s|", option == PR_SET_IO_FLUSHER ? "flusher" : name); }
WRAP(int, file_print, const char *path, int, const char *format, ...) { return !note("%s=%s|", path, format); }
/* clang-format on */

#define START	  "mirror-tables|init|"
#define PROTECTED "setsid|mlock on fault|"
#define UNKNOWN	  "error 22 unknown request\n"

/* Lists the calls, and then the output. */
static int run(const char *const words[])
{
	char printed[2048] = "";
	FILE *usual = stdout;
	int status;

	calls[0] = '\0';
	steps = failure_set(0, "%s", "");
	(void)lseek(STDIN_FILENO, 0, SEEK_SET);
	stdout = fmemopen(printed, sizeof(printed), "w");
	status = table_helper_main((char **)(uintptr_t)words);
	(void)fclose(stdout);
	stdout = usual;
	assert_int_equal(status, strncmp(printed, "error", 5) == 0);
	note("%s", printed);
	return status;
}

/* Requires that the helper reports the failure of each step, and prints nothing else then. The last run has no failure. */
static void fail_each_step(const char *const words[])
{
	for (failing_step = 1; run(words) != 0 || steps >= failing_step; failing_step++)
		assert_true(steps >= failing_step && strstr(calls, "|error 5 ") != NULL);
	failing_step = 0;
}

#define WORDS(...)		       ((const char *[5]){"helper", __VA_ARGS__})
#define PRINTS(expected, ...)	       (run(WORDS(__VA_ARGS__)), assert_calls(START expected))
#define PRINTS_OR_FAILS(expected, ...) (fail_each_step(WORDS(__VA_ARGS__)), assert_calls(START expected))

static struct fake *add(unsigned index, const char *type, const char *parameters)
{
	dm[index] = (struct fake){.id = {.exists = true, .number = {253, index}}};
	device_name("m", index, dm[index].id.name);
	device_uuid(&(struct uuid){{1, [6] = 0x40}}, index, dm[index].id.uuid);
	(void)snprintf(dm[index].lines[0].type, sizeof(dm[index].lines[0].type), "%s", type);
	(void)snprintf(dm[index].lines[0].parameters, sizeof(dm[index].lines[0].parameters), "%s",
		       parameters);
	return &dm[index];
}

/* Only the first request of a process takes all precautions. Its children inherit them. */
static int launch([[maybe_unused]] void **state)
{
	PRINTS(
	    "mirror-launcher|setsid|blocks=1|close "
	    "4|flusher|/proc/self/oom_score_adj=-1000|/sys/fs/cgroup/cgroup.procs=0|"
	    "/sys/fs/cgroup/unified/cgroup.procs=0|/sys/fs/cgroup/systemd/cgroup.procs=0|mlock now|launch=1|",
	    "launcher");
	return 0;
}

static int reset([[maybe_unused]] void **state)
{
	memset(dm, 0, sizeof(dm));
	return 0;
}

GROUP_SETUP(launch);
TEST_SETUP(reset);

static void provide(const struct route_plan *plan, size_t size)
{
	int fd = memfd_create("plan", MFD_CLOEXEC);

	assert_true(write(fd, plan, size) == (ssize_t)size && dup2(fd, STDIN_FILENO) == STDIN_FILENO &&
		    close(fd) == 0);
}

TEST(only_whole_and_valid_requests_are_carried_out)
{
	struct route_plan plan = {
	    .tables = {.name = "m", .listed = ALL_LEGS, .size_bytes = 512, .region_bytes = 512}};

	for (const char *const *word = (const char *[]){"health", "fail-queued", "wake", "examine", NULL};
	     *word != NULL; word++)
		PRINTS(UNKNOWN, *word);
	PRINTS(UNKNOWN, "other", "x");
	PRINTS("wake x 3|", "wake", "x");
	PRINTS_OR_FAILS("examine x|", "examine", "x");
	provide(&plan, sizeof(plan.tables));
	PRINTS_OR_FAILS(PROTECTED "lock 3|apply m|ok\nunspread why\n", NULL);
	PRINTS(PROTECTED "error 22 this is no plan of tables\n", "route");
	provide(&plan, sizeof(plan));
	PRINTS_OR_FAILS(PROTECTED "lock 3|route m|ok\nunspread why\n", "route");
	PRINTS(PROTECTED "error 22 this is no plan of tables\n", NULL);
	plan.tables.listed = 0;
	provide(&plan, sizeof(plan));
	PRINTS(PROTECTED "error 22 this is no plan of tables\n", "route");
	provide(&plan, sizeof(plan.tables));
	PRINTS(PROTECTED "error 22 this is no plan of tables\n", NULL);
}

TEST(health_has_the_errors_of_all_mirror_targets)
{
	PRINTS_OR_FAILS("", "health", "m");
	for (unsigned leg = 0; leg < LEGS; leg++)
		add(leg, "linear", "");
	add(DEVICE_LOGGED, "linear", "2 253:0 253:1 64/64 1 AD 1 core");
	PRINTS_OR_FAILS("", "health", "m");
	add(DEVICE_LOGGED, "mirror", "2 253:0 253:1 64/64 1 AD 1 core");
	PRINTS_OR_FAILS("AD\n", "health", "m");
	assert_int_equal(steps, 6); /* the last two legs are not looked up */
	add(DEVICE_LOGGED, "mirror", "3 253:2 253:0 253:9 64/64 1 RAA 1 core");
	add(DEVICE_DIRECT, "linear", "");
	add(DEVICE_FLUSH, "mirror", "3 253:0 253:1 253:2 64/64 1 FDA 1 core");
	add(DEVICE_READER, "mirror", "3 253:0 253:2 253:6 64/64 1 RRA 1 core");
	PRINTS_OR_FAILS("F-R RA\n", "health", "m");
	add(DEVICE_DIRECT, "striped", "1 253:0 1 D");
	add(DEVICE_READER, "mirror", "2 253:0 253:6 64/64 1 AR 1 core");
	dm[DEVICE_FLUSH].vanishes = true;
	PRINTS_OR_FAILS("D-R AR\n", "health", "m");
	dm[DEVICE_DIRECT].id = (struct device_identity){};
	add(DEVICE_LOGGED, "mirror", "2 253:8 253:9 64/64 1 AA 1 core");
	PRINTS("-- AR\n", "health", "m");
	dm[DEVICE_LOGGED].id.uuid[0] = 'x';
	PRINTS("", "health", "m");
}

#define FAILS PROTECTED "m-leg0 fail_if_no_path|.m-leg0 queue_if_no_path|"
#define AGAIN ".m-leg0 queue_if_no_path|"

TEST(only_a_map_that_queues_without_a_path_is_failed_for_a_moment)
{
	add(0, "linear", "1 queue_if_no_path")->has_no_path = true;
	PRINTS(PROTECTED, "fail-queued", "m-leg0");
	add(0, "multipath", "0")->has_no_path = true;
	PRINTS(PROTECTED, "fail-queued", "m-leg0");
	add(0, "multipath", "1 queue_if_no_path");
	PRINTS(PROTECTED, "fail-queued", "m-leg0");
	dm[0].has_no_path = add(1, "multipath", "0")->has_no_path = true;
	PRINTS_OR_FAILS(PROTECTED, "fail-queued", "m-leg0", "m-leg1");
	dm[1].has_no_path = false;
	refused_messages = 1;
	PRINTS(FAILS AGAIN "failed\n", "fail-queued", "m-leg0", "m-leg1");
	refused_messages = 10;
	PRINTS(FAILS AGAIN AGAIN AGAIN AGAIN AGAIN AGAIN AGAIN AGAIN AGAIN "error 22 Invalid argument\n",
	       "fail-queued", "m-leg0");
	failing_step = 2;
	PRINTS(PROTECTED "m-leg0 fail_if_no_path|error 5 Input/output error\n", "fail-queued", "m-leg0");
	failing_step = 0;
}

#define LISTED	 "mangling=0|"
#define MANAGED	 "01000000-0000-4000-0000-000000000000 m"
#define EXTERNAL "userspace 3 id clustered-core 8 2 8:1 0 8:2 0"
#define ESCAPED	 " m-zero userspace\\x203\\x20id\\x20clustered-core\\x208\\x202\\x208:1\\x200\\x208:2\\x200\n"

TEST(the_listing_has_managed_mirrors_and_external_targets)
{
	struct fake *other = &dm[DEVICE_ZERO];

	PRINTS("", "standing");
	misc = "1 a\n";
	PRINTS("", "standing");
	misc = "1 a\n236 device-mapper\n2 b\n";
	PRINTS_OR_FAILS(LISTED, "standing");
	add(DEVICE_ZERO, "mirror", "core 1 8 2 8:1 0 8:2 0")->lines[1] = (struct table_line){64, "mirror",
											     EXTERNAL};
	other->inactive = other->lines[1];
	add(DEVICE_ROUTE, "linear", EXTERNAL);
	add(DEVICE_FLUSH, "mirror", EXTERNAL);
	add(DEVICE_READER, "mirror", EXTERNAL)->vanishes = true;
	add(DEVICE_MIRROR, "", "");
	PRINTS_OR_FAILS(LISTED "target 253:4 0 64 inactive running" ESCAPED
			       "target 253:4 64 64 active running" ESCAPED,
			"standing");
	other->suspended = true;
	PRINTS(LISTED "4/queue/stable_writes=1|target 253:4 0 64 inactive suspended" ESCAPED
		      "target 253:4 64 64 active suspended" ESCAPED,
	       "standing");
	other->is_stable = true;
	other->inactive.type[0] = '\0';
	PRINTS(LISTED "target 253:4 64 64 active suspended" ESCAPED, "standing");
	*other = (struct fake){};
	add(0, "linear", "8:1 0");
	add(1, "linear", "8:2 0")->suspended = true;
	add(2, "delay", "8:1 0 0 8:3 0 0");
	add(3, "error", "");
	add(DEVICE_LOGGED, "mirror", EXTERNAL)->suspended = true;
	add(DEVICE_MIRROR, "delay", "")->suspended = true;
	PRINTS(LISTED MANAGED " 0 d0=8:1 d1=8:2 d2=8:3 s\n" MANAGED " 0 d0=8:1 d1=8:2 d2=8:3 t\n",
	       "standing");
	failing_step = 13; /* the table of leg 0 */
	PRINTS(LISTED MANAGED " d1=8:2 d2=8:3 s\n" MANAGED " 0 d0=8:1 d1=8:2 d2=8:3 t\n", "standing");
	failing_step = 0;
	reset(NULL);
	add(DEVICE_MIRROR, "mirror", EXTERNAL);
	PRINTS(LISTED "single m\n" MANAGED " t\n", "standing");
}

TEST(write_counters_are_used_unless_the_kernel_miscounts)
{
	const struct table_plan plan = {.size_bytes = UINT64_C(4096) * (ROUTE_AREAS_MAX + 1),
					.region_bytes = 4096};
	struct route_runs written = {};

	for (unsigned miscounts = 0; miscounts < 2; miscounts++) {
		defect = miscounts ? "miscounts" : NULL;
		response = miscounts
			       ? NULL
			       : "0+16 9 0 0 0 0 0\n16+16 0 0 0 0 1 0\n32+16 0 0 0 0 0 0\n48+3 0 0 0 0 2 0\n";
		write_counters_create("d", &plan);
		write_counters_take("d", &plan, &written);
		write_counters_delete("d");
	}
	assert_calls("d @stats_create - 16 mirrorlogd|d @stats_print_clear 0|d @stats_delete 0|d "
		     "@stats_print_clear 0|");
	assert_int_equal(written.count, 2);
	assert_memory_equal(written.items, ((struct window[]){{2, 2}, {6, 1}}), 2 * sizeof(struct window));
}
