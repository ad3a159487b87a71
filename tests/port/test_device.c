/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the table helper asks of libdevmapper, and how it reads the answers. The library is a fake that lists its calls. */
#include "tests/port/port_test.h"

#include <errno.h>
#include <libdevmapper.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "daemon/tables/device.h"
#include "daemon/tables/failure.h"
#include "tests/unit/call_list.h"

static char directory[128];
static int task_type, task_errno, has_udev, pauses;
static int read_only; /* negative: sysfs lacks it */
static enum module_state module_state;
static struct dm_info info;
static dm_log_with_errno_fn log_fn;

/* clang-format off */
struct dm_task *dm_task_create(int type) { task_type = type; return malloc(1); }
void dm_task_destroy(struct dm_task *dmt) { free(dmt); }
int dm_task_set_name(struct dm_task *, const char *name) { return note("%s ", name); }
int dm_task_set_uuid(struct dm_task *, const char *uuid) { return note("uuid=%s ", uuid); }
int dm_task_set_newname(struct dm_task *, const char *newname) { return note("to=%s ", newname); }
int dm_task_set_message(struct dm_task *, const char *message) { return note("'%s' ", message); }
int dm_task_set_sector(struct dm_task *, uint64_t sector) { return note("sector=%d ", (int)sector); }
int dm_task_set_add_node(struct dm_task *, dm_add_node_t add_node) { return note("late=%d ", add_node == DM_ADD_NODE_ON_RESUME); }
int dm_task_set_cookie(struct dm_task *, uint32_t *, uint16_t flags) { return note("udev=%x ", flags); }
int dm_task_add_target(struct dm_task *, uint64_t start, uint64_t size, const char *ttype, const char *params)
{ return note("[%d %d %s %s] ", (int)start, (int)size, ttype, params); }
int dm_task_skip_lockfs(struct dm_task *) { return note("nolockfs "); }
int dm_task_no_flush(struct dm_task *) { return note("noflush "); }
int dm_task_query_inactive_table(struct dm_task *) { return note("inactive "); }
int dm_task_deferred_remove(struct dm_task *) { return note("deferred "); }
int dm_task_retry_remove(struct dm_task *) { return note("retry "); }
int dm_task_run(struct dm_task *) { return note("run") && task_errno == 0; }
int dm_task_get_errno(struct dm_task *) { return task_errno; }
int dm_task_get_info(struct dm_task *, struct dm_info *dmi) { *dmi = info; return info.major != 0; }
const char *dm_task_get_name(const struct dm_task *) { return "m"; }
const char *dm_task_get_uuid(const struct dm_task *) { return "U"; }
const char *dm_task_get_message_response(struct dm_task *) { return info.exists ? "answer" : NULL; }
void dm_task_update_nodes(void) { note(" nodes"); }
int dm_udev_get_sync_support(void) { return has_udev; }
void dm_udev_set_sync_support(int sync_with_udev) { has_udev = sync_with_udev; }
void dm_log_with_errno_init(dm_log_with_errno_fn fn) { log_fn = fn; }
const char *dm_dir(void) { return directory; }
WRAP(int, nanosleep, const struct timespec *, struct timespec *) { pauses++; return 0; }
WRAP(enum module_state, kernel_module_state, const char *, enum kernel_module) { return module_state; }
WRAP(bool, sysfs_read_number, dev_t, const char *, uint64_t *ret_number) { *ret_number = read_only != 0; return read_only >= 0; }
WRAP(int, open64, const char *path, int flags, mode_t mode)
{ return __real_open64(strncmp(path, "/dev/dm-", 8) != 0 ? path : path[8] == '7' ? "/dev/null" : "", flags, mode); }
WRAP(int, ioctl, int, unsigned long, const int *flag) { errno = task_errno; return note("ro=%d ", *flag) && errno != 0 ? -1 : 0; }
/* clang-format on */

void *dm_get_next_target(struct dm_task *, void *, uint64_t *start, uint64_t *length, char **target_type,
			 char **params)
{
	static char type[] = "linear", parameters[] = "8:1 0";

	*start = 0;
	*length = 64;
	*target_type = info.target_count > 0 ? type : NULL;
	*params = parameters;
	return NULL;
}

static void assert_task(int result, int error, int type, const char *expected)
{
	assert_int_equal(result, error);
	assert_int_equal(task_type, type);
	assert_calls(expected);
}

static int setup(void **state)
{
	task_errno = has_udev = 0;
	info = (struct dm_info){.exists = 1, .live_table = 1, .major = 253, .minor = 7, .target_count = 2};
	device_disable_udev_sync();
	calls[0] = '\0';
	return port_test_setup(state);
}

TEST_SETUP(setup);
TEST_TEARDOWN(port_test_teardown);

/* In udev's flags, 0xe disables the rules that probe, and 0x20 keeps the library from making nodes. */
TEST(changes_freeze_no_file_system_and_hide_internal_devices_from_udev)
{
	const struct table_line lines[] = {{.sectors = 8, .type = "linear", .parameters = "8:1 0"},
					   {.sectors = 4, .type = "error"}};

	assert_task(device_load("m", lines, 2), 0, DM_DEVICE_RELOAD, "m [0 8 linear 8:1 0] [8 4 error ] run");
	assert_task(device_clear("m"), 0, DM_DEVICE_CLEAR, "m run");
	assert_task(device_switch(DEVICE_SUSPEND, "m", false, true), 0, DM_DEVICE_SUSPEND,
		    "m nolockfs noflush run");
	assert_task(device_switch(DEVICE_RESUME, "m", true, true), 0, DM_DEVICE_RESUME,
		    "m nolockfs udev=e run");
	assert_task(device_remove("m", true), 0, DM_DEVICE_REMOVE, "m deferred udev=0 run");
	assert_task(device_remove("control", false), 0, DM_DEVICE_REMOVE, "control retry udev=20 run");
	device_wait_for_sync_count("m");
	assert_task(0, 0, DM_DEVICE_STATUS, "m inactive run");
	device_load_target_module("zero");
	device_update_nodes();
	assert_task(0, 0, DM_DEVICE_GET_TARGET_VERSION, "zero run nodes");
	has_udev = 1;
	device_disable_udev_sync();
	assert_false(has_udev);
	assert_task(device_rename("m", "n", false), 0, DM_DEVICE_RENAME, "m to=n udev=20 run");
}

TEST(answers_are_passed_on)
{
	struct device device;
	struct device_identity identity;
	struct table_line line;
	char *response = NULL;

	assert_task(device_create("m", "U", &device), 0, DM_DEVICE_CREATE, "m uuid=U late=1 run");
	assert_true(device.exists && !device.live && device.number.minor == 7);
	assert_task(device_read("m", "U", &device), 0, DM_DEVICE_TABLE, "m run");
	assert_true(device.live && device.has_tail && device.line.sectors == 64);
	assert_string_equal(device.line.type, "linear");
	assert_task(device_read_status("m", &line), 0, DM_DEVICE_STATUS, "m run");
	assert_string_equal(line.parameters, "8:1 0");
	assert_task(device_identify("m", NULL, &identity), 0, DM_DEVICE_INFO, "m run");
	assert_task(device_identify(NULL, "U", &identity), 0, DM_DEVICE_INFO, "uuid=U run");
	assert_true(identity.exists && strcmp(identity.name, "m") == 0 && strcmp(identity.uuid, "U") == 0);
	assert_task(device_message("m", "ask", &response), 0, DM_DEVICE_TARGET_MSG, "m sector=0 'ask' run");
	assert_string_equal(response, "answer");
	free(response);
	assert_int_equal(device_message("m", "ask", NULL), 0);
	assert_int_equal(device_read("m", "other", &device), -EEXIST);
	info.live_table = info.exists = 0;
	assert_true(device_read("m", NULL, &device) == 0 && device.line.type[0] == '\0');
	assert_true(device_identify("m", NULL, &identity) == 0 && !identity.exists);
	response = NULL;
	assert_true(device_message("m", "ask", &response) == 0 && response == NULL);
	info.target_count = 0;
	assert_true(device_read_status("m", &line) == 0 && line.sectors == 0);
	info = (struct dm_info){.exists = 1}; /* dm_task_get_info() fails */
	assert_true(device_read("m", NULL, &device) == -EIO && device_create("m", "U", &device) == -EIO);
	assert_true(device_identify("m", NULL, &identity) == 0 && !identity.exists);
}

TEST(failures_have_their_errno_and_advice)
{
	struct device device;
	struct device_identity identity;
	struct table_line line = {.type = "unknown"};
	char *response = NULL;

	task_errno = ENXIO;
	assert_true(device_read("m", NULL, &device) == 0 && !device.exists && device_remove("m", false) == 0);
	assert_true(device_create("m", "U", &device) == -ENXIO && !device.exists);
	assert_true(device_identify("m", NULL, &identity) == -ENXIO && !identity.exists);
	assert_true(device_message("m", "ask", &response) == -ENXIO && response == NULL);
	task_errno = EINVAL;
	assert_int_equal(device_load("m", &line, 1), -EINVAL);
	assert_true(device_read_status("m", &line) == -EINVAL && line.type[0] == '\0');
	task_errno = EBUSY;
	assert_true(device_remove("m", false) == -EBUSY && strstr(failure_text(), "m is in use") != NULL);
	assert_true(device_switch(DEVICE_SUSPEND, "m", true, false) == -EBUSY &&
		    strstr(failure_text(), "reboot") == NULL);
	task_errno = EINVAL;
	assert_true(device_remove("n", false) == -EINVAL && strstr(failure_text(), "n is in use") == NULL);
	module_state = MODULE_MISSING;
	line = (struct table_line){.type = "unknown"};
	assert_int_equal(device_load("m", &line, 1), -EINVAL);
	line = (struct table_line){.type = "delay"};
	assert_true(device_load("m", &line, 1) == -ENOPKG &&
		    strstr(failure_text(), "delay is missing") != NULL);
	module_state = MODULE_INSTALLED;
	assert_true(device_load("m", &line, 1) == -ENOPKG && strstr(failure_text(), "modprobe -v") != NULL);
	module_state = MODULE_PRESENT;
	assert_int_equal(device_load("m", &line, 1), -EINVAL);
	task_errno = EINTR;
	assert_true(device_switch(DEVICE_SUSPEND, "m", true, false) == -EINTR &&
		    strstr(failure_text(), "reboot") != NULL);
	device_library_init();
	log_fn(3, "", 0, 0, "an %s", "error");
	log_fn(4, "", 0, 0, "a warning");
	assert_string_equal(failure_text(), "an error");
}

TEST(read_only_flag_is_set_unless_it_is_known_to_be_right)
{
	const struct device_number number = {253, 7};

	for (read_only = 1; read_only >= -1; read_only--)
		assert_int_equal(device_set_read_only(number, true), 0);
	task_errno = EACCES;
	assert_int_equal(device_set_read_only(number, false), -EACCES);
	assert_int_equal(device_set_read_only((struct device_number){253, 8}, true), -ENOENT);
	assert_calls("ro=1 ro=1 ro=0 ");
}

/* A link to /dev/null, which is device 1:3, stands for the kernel's node. */
TEST(node_that_udev_has_not_made_becomes_a_link)
{
	const struct device_number number = {1, 3};

	(void)snprintf(directory, sizeof(directory), "%s", port_test_path(*state, "mapper"));
	assert_int_equal(mkdir(directory, 0700) | symlink("/dev/null", port_test_path(*state, "dm-3")), 0);
	assert_task(device_make_node("m", number), 0, DM_DEVICE_MKNODES, "m run nodes");
	assert_false(device_has_node("m", number));
	has_udev = 1;
	device_disable_udev_sync();
	assert_int_equal(pauses, 0);
	assert_int_equal(device_make_node("m", number), 0);
	assert_true(pauses > 0 && device_has_node("m", number));
	pauses = 0;
	assert_true(device_make_node("m", number) == 0 && pauses == 0);
	assert_false(device_has_node("m", (struct device_number){1, 5}));
}
