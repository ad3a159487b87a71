/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The system calls of the ports, and what follows if one fails (call_trace.h). After an intended change, run
 * `test_port_calls 2>&1 >/dev/null | grep -v '^\[ ' >tests/port/calls`, and read the difference.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/dm-ioctl.h>
#include <linux/netlink.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/ioctl.h>
#include <sys/reboot.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <sys/un.h>
#include <unistd.h>

#include "config.h"
#include "daemon/port/dm/examiner.h"
#include "daemon/port/dm/health.h"
#include "daemon/port/dm/helper.h"
#include "daemon/port/dm/launcher.h"
#include "daemon/port/dm/queueing.h"
#include "daemon/port/dm/tables.h"
#include "daemon/port/dm/target_list.h"
#include "daemon/port/dm/wake.h"
#include "daemon/port/kernel/keeper.h"
#include "daemon/port/kernel/netlink.h"
#include "daemon/port/kernel/send_failures.h"
#include "daemon/port/kernel/subscribers.h"
#include "daemon/port/system/abort_file.h"
#include "daemon/port/system/block_device.h"
#include "daemon/port/system/defaults_file.h"
#include "daemon/port/system/deferred.h"
#include "daemon/port/system/device.h"
#include "daemon/port/system/disk_queue.h"
#include "daemon/port/system/dm_status.h"
#include "daemon/port/system/file.h"
#include "daemon/port/system/lock_file.h"
#include "daemon/port/system/log.h"
#include "daemon/port/system/open_mirrors.h"
#include "daemon/port/system/process.h"
#include "daemon/port/system/process_state.h"
#include "daemon/port/system/recorder.h"
#include "daemon/port/system/service_manager.h"
#include "daemon/port/system/state_file.h"
#include "daemon/port/system/supervisor.h"
#include "daemon/port/system/sysfs.h"
#include "daemon/port/system/syslog_socket.h"
#include "daemon/port/system/table_files.h"
#include "daemon/port/system/tool_lock.h"
#include "tests/port/call_trace.h"
#include "tests/port/port_test.h"
#include "tests/unit/runner.h"

/* NOLINTBEGIN(performance-no-int-to-ptr) */

#define TRACE_TEST(name)                                                                                     \
	static void run_##name(void);                                                                        \
	TEST(name)                                                                                           \
	{                                                                                                    \
		trace_run(#name, run_##name);                                                                \
	}                                                                                                    \
	static void run_##name(void)

#define BLOCK  "/sys/dev/block/"
#define NIL_ID "00000000-0000-0000-0000-000000000000"

typeof(log_write) __real_log_write;
typeof(open) __real_open64;
typeof(getpid) __real_getpid;

static char text[PATH_MAX], long_dir[PATH_MAX];
static int fd;
static size_t count;
static struct uuid id;

/* Creates the directories too. */
static void put(const char *path, const char *content)
{
	char dir[256];

	for (const char *slash = strchr(path + 1, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
		(void)snprintf(dir, sizeof(dir), "%.*s", (int)(slash - path), path);
		(void)mkdir(dir, 0700);
	}
	(void)file_write(path, O_CREAT | O_TRUNC, content, strlen(content));
}

static bool holds(const char *path, const char *content)
{
	return file_read_line(path, text, sizeof(text)) && strcmp(text, content) == 0;
}

static bool says(const char *expected)
{
	return strcmp(text, expected) == 0;
}

/* --- the loop, the table helper and the core --- */

static struct {
	qb_loop_poll_dispatch_fn poll_fn;
	void *poll_context;
	int poll_fd;
	struct timer {
		qb_loop_timer_dispatch_fn timer_fn;
		void *context;
	} timers[32];
	struct helper_request helpers[32];
	size_t timer_count, helper_count;
} fake;

static long add_timer(const long *arguments)
{
	fake.timers[++fake.timer_count] = (struct timer){(qb_loop_timer_dispatch_fn)arguments[4],
							 (void *)arguments[3]};
	*(qb_loop_timer_handle *)arguments[5] = fake.timer_count;
	return 0;
}

static long delete_timer(const long *arguments)
{
	fake.timers[arguments[1]].timer_fn = NULL;
	return 0;
}

static void timers_expire(void)
{
	for (size_t i = 1, last = fake.timer_count; i <= last; i++) {
		const struct timer timer = fake.timers[i];

		fake.timers[i].timer_fn = NULL;
		if (timer.timer_fn != NULL)
			timer.timer_fn(timer.context);
	}
}

static long add_poll(const long *arguments)
{
	fake.poll_fd = (int)arguments[2];
	fake.poll_context = (void *)arguments[4];
	fake.poll_fn = (qb_loop_poll_dispatch_fn)arguments[5];
	return 0;
}

static long delete_poll(const long *)
{
	fake.poll_fn = NULL;
	return 0;
}

static void readable(void)
{
	if (fake.poll_fn != NULL)
		(void)fake.poll_fn(fake.poll_fd, POLLIN, fake.poll_context);
}

static long start_helper(const long *arguments)
{
	const struct helper_request *request = (const void *)arguments[1];

	for (size_t i = 0; i < 3 && request->arguments[i] != NULL; i++)
		note("(%s)", request->arguments[i]);
	note("(%d%s)", request->lock_fd, request->input != NULL ? ", input" : "");
	fake.helpers[fake.helper_count] = *request;
	return (long)&fake.helpers[fake.helper_count++];
}

static long forget_helper(const long *arguments)
{
	((struct helper_request *)arguments[0])->answered_fn = NULL;
	return 0;
}

/* The oldest one does. */
static void helper_says(const char *output)
{
	for (size_t i = 0; i < fake.helper_count; i++) {
		const struct helper_request request = fake.helpers[i];

		fake.helpers[i].answered_fn = NULL;
		if (request.answered_fn != NULL) {
			request.answered_fn(request.context, output);
			return;
		}
	}
}

static struct netlink *announcer; /* replies that another request follows */

static void post(void *, const struct event *event)
{
	if (announcer != NULL)
		netlink_reply(announcer, &(struct effect){.reply.request_follows = true});
	if (event->type == EVENT_KERNEL)
		note(" REQUEST(%u)", event->kernel.seq);
	else if (event->type == EVENT_TABLES)
		note(" TABLES(%d, %s)", event->tables.error, event->tables.text);
	else if (event->type == EVENT_HEALTH)
		note(" HEALTH(%s, %.4s)", event->health.name, event->health.letters.legs);
	else if (event->type == EVENT_STANDING)
		note(" STANDING(%zu)", (size_t)event->standing.count);
	else
		note(" EVENT");
}

static const struct port_config HOST = {.loop = (qb_loop_t *)&fake,
					.sink = {.post = post},
					.run_dir = "/dev"};
static const struct port_config FILES = {.disks_dir = "/dev"};

static void fake_loop(bool with_helpers)
{
	always("qb_loop_timer_add", add_timer);
	always("qb_loop_timer_del", delete_timer);
	always("qb_loop_poll_add", add_poll);
	always("qb_loop_poll_del", delete_poll);
	if (with_helpers) {
		always("helper_run", start_helper);
		always("helper_forget", forget_helper);
	}
}

static long new_fd(const long *)
{
	return dup(STDIN_FILENO);
}

static long is_ready(const long *arguments)
{
	((struct pollfd *)arguments[0])->revents = POLLIN;
	return 1;
}

/* --- files --- */

TRACE_TEST(state_files)
{
	TRY(file_write("/file", O_CREAT, "ab\n", 3));
	TRY(file_read_line("/file", text, 8));
	answer("write", 1);
	no_calls();
	TRY(file_write("/file", 0, "ab", 2));
	TRY(state_file_write("/state", "a", "ab", 2));
	answer("pwrite", 1);
	no_failures();
	TRY(state_file_write("/state", "a", "ab", 2));
	TRY(state_file_replace("/state", "a", "c", 1));
	TRY(state_file_erase("/state", "a"));
	TRY(tool_lock_is_held("/", &id));
	TRY(tool_lock_take("/", &id));
	CHECK(tool_lock_is_held("/", &id) && tool_lock_take(long_dir, &id) == -ENAMETOOLONG);
	DO(tool_lock_drop(), tool_lock_drop());
	TRY(tool_lock_is_held("/", &id));
}

static long on_other_device(const long *arguments)
{
	(void)fstatat(AT_FDCWD, faccessat(AT_FDCWD, "/lock", F_OK, 0) == 0 ? "/lock" : "/dev/null",
		      (struct stat *)arguments[1], 0);
	((struct stat *)arguments[1])->st_dev++;
	return 0;
}

static long is_other_file(const long *arguments)
{
	return fstatat(AT_FDCWD, "/dev/null", (struct stat *)arguments[1], 0);
}

static long child_has_lock(const long *arguments)
{
	((struct flock *)arguments[2])->l_pid = FAKE_CHILD;
	return 0;
}

static int take_lock(void)
{
	pid_t holder;
	int error = lock_file_take("/lock", &fd, &holder);

	return error != 0 ? error : close(fd);
}

static enum process_state state_with(const char *status)
{
	put("/proc/77/status", status);
	return process_state_of(FAKE_CHILD);
}

TRACE_TEST(lock_file)
{
	put("/lock", "1234567\n");
	also_try(EACCES);
	TRY(take_lock());
	CHECK(holds("/lock", "42"));
	once("stat", on_other_device);
	once("stat", is_other_file);
	no_failures();
	TRY(take_lock());
	CHECK(state_with("State:\tS\nShdPnd:\t0200\nSigPnd:\t0100\n") == PROCESS_RUNS);
	CHECK(state_with("State:\tX\n") == PROCESS_ENDED && state_with("ShdPnd:\t0100\n") == PROCESS_KILLED);
	CHECK(state_with("State:\tZ\nShdPnd:\t0100\n") == PROCESS_ENDED);
	TRY(process_state_of(0));
	answer("fcntl", -EAGAIN);
	once("fcntl", child_has_lock);
	also_try(ESRCH);
	also_try(EINTR);
	TRY(take_lock());
}

#define ABORTED(rest) MIRRORLOGD_VERSION " " rest "\n"

TRACE_TEST(abort_file)
{
	static struct abort_file file;

	put("/aborts", ABORTED("400 old") ABORTED("401 a") ABORTED("1001 future") ABORTED("999-b")
			   ABORTED("999 ") "x" ABORTED("999 c"));
	TRY(abort_file_read("/", &file));
	CHECK(file.lines == 1 && strcmp(file.last_text, "a") == 0);
	DO(abort_file_prepare("/"));
	DO(abort_file_append("/", "d"));
	CHECK(holds("/aborts", ABORTED("401 a") MIRRORLOGD_VERSION " 1000 d"));
	no_failures();
	DO(abort_file_prepare("/"));
}

TRACE_TEST(open_mirrors)
{
	static struct open_mirror mirror = {.name = "m",
					    .receipts = {{.number = 3}},
					    .generation = 4,
					    .service.state = SERVICE_STATES_END},
				  *found;
	static struct bytes_writer handed;

	also_try(ELOOP);
	DO(open_mirror_note("", &mirror));
	answer("write", -ENOSPC);
	DO(open_mirror_note("", &mirror));
	no_calls();
	TRY(open_mirrors_exist("/"));
	no_calls();
	DO(open_mirror_note("", &mirror));
	TRY((long)open_mirrors_read("/", &found));
	CHECK(found != NULL && found->service.state == SERVICE_UNKNOWN && found->receipts[0].number == 3 &&
	      found->generation == 4);
	free(found);
	DO(open_mirror_forget("", &mirror));
	put("/a/open." NIL_ID "-m", "");
	put("/b/open." NIL_ID ".a b", "");
	put("/c/open.", "");
	put("/d/open." NIL_ID ".m", "");
	CHECK(open_mirrors_exist("/d"));
	no_calls();
	TRY(open_mirrors_exist("/a") || open_mirrors_exist("/b") || open_mirrors_exist("/c"));
	DO(open_mirror_hand_over("", &id, (struct handover_note){.bytes = (uint8_t *)text, .size = 3}));
	TRY(open_mirror_take_over("", &id, &handed) * 10 + (long)handed.size);
	bytes_writer_fini(&handed);
}

TRACE_TEST(recorder_and_table_files)
{
	static struct recorder recorder;
	static struct table_files *files;

	files = table_files_new("/dev");
	TRY(recorder_open(&recorder, "/recorder"));
	TRY((recorder_write(&recorder, "ab"), (long)recorder.end));
	recorder.end = RECORDER_BYTES - 3;
	TRY((recorder_write(&recorder, "ab"), (long)recorder.end));
	put("/dev/external.000000000000000g", "x");
	put("/dev/internal.0000000000000003", "x");
	TRY(table_files_exist("/dev"));
	also_try(EINTR);
	TRY(table_files_create(files, 1, 8) != NULL);
	CHECK(table_files_exist("/dev"));
	put("/dev/external.0000000000000002", "");
	TRY((free(table_files_load(files, &count)), (long)count));
	DO(table_files_remove(files, 2));
	DO(table_files_remove(files, 1));
	DO(table_files_free(files), table_files_free(NULL));
}

static void note_fault(void *, unsigned, const char *fault)
{
	note(" \"%.36s\"", fault);
}

TRACE_TEST(defaults)
{
	static char words[] = "\"a 'b\" c\\", *rest = words;

	ignore_heap();
	put("/d",
	    "A='a\\\\\nb'\nB=a b\\\nc\nexported=1\n1A=\nA_HOOK=\nA_MIRROR=\nC=$MIRRORLOGD_A\nexpert A=");
	no_calls();
	DO(defaults_file_check("/d", note_fault, NULL), defaults_file_export("/d"));
	CHECK(strcmp(getenv("A"), "a\\\\\nb") == 0 && strcmp(getenv("B"), "a bc") == 0);
	put("/d", "ONLY_IN_THIS_FILE=1\n\xff=1\n");
	defaults_file_export("/d");
	CHECK(getenv("ONLY_IN_THIS_FILE") == NULL);
	CHECK(strcmp(defaults_file_take_word(&rest), "a 'b") == 0);
	CHECK(strcmp(defaults_file_take_word(&rest), "c") == 0 && rest == words + sizeof(words) - 1);
	put("/d", "MIRRORLOGD_OPTIONS=--=/a");
	defaults_file_directory("/d", "--run-dir", "/b", text);
	CHECK(says("/b"));
}

/* --- devices --- */

static void note_device(void *, dev_t device)
{
	note(" %u:%u", major(device), minor(device));
}

static void note_queue(void *, const char *queue)
{
	note(" %s", queue);
}

static void count_device(void *, dev_t)
{
	count++;
}

static const char *wwid_of(unsigned major, unsigned minor)
{
	sysfs_wwid(makedev(major, minor), text);
	return text;
}

static bool model_is(unsigned major, unsigned minor, const char *model)
{
	sysfs_model(makedev(major, minor), text, sizeof(text));
	return says(model);
}

static bool user_is(unsigned major, unsigned minor, const char *user)
{
	return sysfs_user(makedev(major, minor), text, sizeof(text)) && says(user);
}

static void add_device(const char *number, const char *name, const char *attribute, const char *value)
{
	char path[128], link[64];

	(void)snprintf(link, sizeof(link), BLOCK "%s", number);
	(void)snprintf(path, sizeof(path), "/sys/block/%s", name);
	(void)!symlink(path, link);
	(void)snprintf(path, sizeof(path), "/sys/block/%s/dev", name);
	put(path, number);
	(void)snprintf(path, sizeof(path), "/sys/block/%s/%s", name, attribute);
	put(path, value);
}

/* dm-1 is a partition of the map dm-0 over sda. md5 lies on sda1, and on itself. */
static void add_devices(void)
{
	static const char *const FILES_OF_SYSFS[][4] = {
	    {"8:0", "sda", "device/wwid", " naa.a \n"},
	    {"8:0", "sda", "device/model", "Disk  \n"},
	    {"8:0", "sda", "device/vendor", "ACME \n"},
	    {"8:0", "sda", "mq/0", ""},
	    {"8:1", "sda/sda1", "partition", "1\n"},
	    {"8:1", "sda/sda1", "holders/md5/dev", "9:5\n"},
	    {"9:5", "md5", "slaves/md5/dev", "9:5\n"},
	    {"9:5", "md5", "device/vendor", "7x\n"},
	    {"253:0", "dm-0", "dm/uuid", "mpath-a\n"},
	    {"253:0", "dm-0", "slaves/sda/dev", "8:0\n"},
	    {"253:0", "dm-0", "dm/name", "map\n"},
	    {"253:0", "dm-0", "holders/dm-1/dev", "253:1\n"},
	    {"253:0", "dm-0", "dm/suspended", "1\n"},
	    {"253:0", "dm-0", "inflight", "0 2\n"},
	    {"253:1", "dm-1", "dm/name", "map\033\n"},
	    {"253:1", "dm-1", "dm/uuid", "part2-mpath-a\n"},
	    {"253:1", "dm-1", "slaves/dm-0/dev", "253:0"},
	    {"253:1", "dm-1", "dm/suspended", "0\n"},
	    {"253:1", "dm-1", "inflight", "3 0\n"},
	    {"253:2", "dm-2", "dm/uuid", "part3\n"},
	    {"253:2", "dm-2", "slaves/sda/dev", "8:0\n"},
	    {"253:2", "dm-2", "inflight", "x\n"},
	    {"253:2", "dm-2", "slaves/bad/dev", "8\n"},
	    {"7:0", "loop0", "loop/backing_file", "/f\n"},
	    {"7:0", "loop0", "partition", "1\n"},
	    {"259:0", "nvme0n1", "wwid", "eui.b\n"},
	    {"", "nvme0c3n1", "mq/0", ""},
	    {"259:1", "nvme1n1", "size", "7\n"},
	};

	put(BLOCK "none/none", "");
	for (size_t i = 0; i < sizeof(FILES_OF_SYSFS) / sizeof(FILES_OF_SYSFS[0]); i++)
		add_device(FILES_OF_SYSFS[i][0], FILES_OF_SYSFS[i][1], FILES_OF_SYSFS[i][2],
			   FILES_OF_SYSFS[i][3]);
}

TRACE_TEST(sysfs)
{
	static const struct device_id MAP = {253, 0}, PART = {253, 1}, OTHER = {253, 2}, NONE = {1, 1};
	static uint64_t number;

	add_devices();
	CHECK(sysfs_read_number(makedev(259, 1), "size", &number) && number == 7);
	CHECK(!sysfs_read_number(makedev(9, 5), "device/vendor", &number));
	CHECK(!sysfs_read_number(makedev(9, 5), "size", &number));
	CHECK(sysfs_whole_disk(makedev(8, 1)) == makedev(8, 0));
	CHECK(sysfs_whole_disk(makedev(7, 0)) == makedev(7, 0));
	CHECK(strcmp(sysfs_device_name(makedev(8, 1), text), "8:1") == 0);
	CHECK(model_is(8, 1, "ACME Disk") && model_is(253, 0, "map") && model_is(7, 0, "/f"));
	CHECK(model_is(9, 5, ""));
	no_calls();
	DO(note(" %s", wwid_of(8, 1)), note(" %s", wwid_of(253, 0)), note(" %s", wwid_of(253, 1)));
	CHECK(*wwid_of(253, 2) == '\0' && strcmp(wwid_of(259, 0), "eui.b") == 0);
	CHECK(sysfs_is_same_disk(makedev(8, 0), makedev(253, 0)) && sysfs_is_same_disk(1, 1));
	CHECK(!sysfs_is_same_disk(makedev(8, 0), makedev(8, 1)) && !sysfs_is_same_disk(1, 2));
	no_calls();
	DO(sysfs_visit_stack(makedev(253, 1), note_device, NULL));
	no_calls();
	DO(sysfs_visit_stack(makedev(253, 2), note_device, NULL));
	sysfs_visit_stack(makedev(9, 5), count_device, NULL);
	CHECK(count == STACK_DEPTH_MAX + 1);
	no_calls();
	DO(for (unsigned i = 0; i < 2; i++) disk_queues_visit(makedev(259, i), note_queue, NULL));
	no_calls();
	DO(disk_queues_visit(makedev(253, 1), note_queue, NULL),
	   disk_queues_visit(makedev(9, 5), NULL, NULL));
	no_failures();
	TRY(disk_queue_has_no_path("sda") || disk_queue_has_no_path("dm-7") ||
	    disk_queue_has_no_path("dm-0"));
	CHECK(sysfs_any_reads("/sys/block/*/dm/suspended", "0") && sysfs_any_reads("/sys/*/*/dm/susp*", "1"));
	CHECK(!sysfs_any_reads("/sys/block/*/dm/suspended", "2") && !sysfs_any_reads("/sys/*/*/mq/0", ""));
	CHECK(device_is_suspended(&HOST, MAP) && !device_is_suspended(&HOST, PART));
	CHECK(device_stack_is_suspended(&HOST, PART) && !device_stack_is_suspended(&HOST, OTHER));
	CHECK(device_has_reads_in_flight(&HOST, PART) && !device_has_reads_in_flight(&HOST, MAP));
	CHECK(device_has_writes_in_flight(&HOST, MAP) && !device_has_writes_in_flight(&HOST, OTHER));
	CHECK(!device_has_writes_in_flight(&HOST, PART) && !device_has_writes_in_flight(&HOST, NONE));
	CHECK(!device_is_suspended(&FILES, MAP) && !device_stack_is_suspended(&FILES, MAP));
	CHECK(!device_has_reads_in_flight(&FILES, PART) && !device_has_writes_in_flight(&FILES, MAP));
	device_update_name(&HOST, MAP, text);
	device_update_name(&HOST, NONE, text);
	device_update_name(&FILES, PART, text);
	CHECK(says("map"));

	CHECK(user_is(253, 0, "is part of /dev/mapper/map\\x1b"));
	CHECK(user_is(8, 0, "has a partition sda1 that is part of the device md5"));
	CHECK(!sysfs_user(makedev(1, 1), text, sizeof(text)));
	add_device("8:16", "sdb", "holders/none", "");
	add_device("8:17", "sdb/sdb1", "partition", "1");
	CHECK(sysfs_device_name(1, text) && !sysfs_user(makedev(8, 16), text, sizeof(text)) && says("0:1"));
	add_device("8:18", "sdb/sdb2", "size", "1");
	CHECK(sysfs_whole_disk(makedev(8, 18)) == makedev(8, 18) && !sysfs_any_reads("/none", ""));
	add_device("8:16", "sdb", "holders/dm-1/dev", "253:1");
	CHECK(!sysfs_user(makedev(8, 17), text, sizeof(text)));
	(void)mknod("/dev/swap", S_IFBLK | 0600, makedev(7, 0));
	(void)mknod("/dev/char", S_IFCHR | 0600, makedev(9, 5));
	put("/proc/swaps", "Filename\n/dev/char partition\n/dev/swap partition\n\n/other file\n");
	put("/proc/self/mountinfo", "1 2 9:5\n1 2 8:1 / /srv rw\n1 2 8:1 / /second rw\n");
	CHECK(user_is(7, 0, "is used as swap") && user_is(8, 1, "is mounted on /srv"));
	CHECK(!sysfs_user(makedev(9, 5), text, sizeof(text)) && !sysfs_disk_is_gone("/none", 0, 0, ""));
	CHECK(sysfs_disk_is_gone("/dev/char", 9, 5, "") && !sysfs_disk_is_gone("/dev/swap", 7, 0, ""));
}

/* The targets of each device, as "TYPE LINE". Each has one sector. */
static const char *targets[11][3];
static uint32_t mapper_version = DM_INTERFACE_OF_5_18, mapper_events;

static long ask_mapper(const long *arguments)
{
	struct dm_ioctl *request = (void *)arguments[2];
	const char *const *lines = targets[minor(request->dev)];

	request->version[1] = mapper_version;
	request->event_nr = mapper_events;
	if ((unsigned)arguments[1] != DM_TABLE_STATUS)
		return 0;
	note("(%#x)", request->flags);
	for (uint32_t i = 0; lines[i] != NULL; request->target_count = ++i) {
		struct dm_target_spec *target = (void *)((char *)request + request->data_start +
							 (size_t)i * 256);
		const size_t length = strcspn(lines[i], " ");

		*target = (struct dm_target_spec){.sector_start = i, .length = 1, .next = (i + 1) * 256};
		memcpy(target->target_type, lines[i], length);
		memcpy(target + 1, lines[i] + length + 1, strlen(lines[i] + length));
	}
	return 0;
}

static long needs_more_room(const long *arguments)
{
	((struct dm_ioctl *)arguments[2])->flags |= DM_BUFFER_FULL_FLAG;
	return 0;
}

static bool is_a(const char *line)
{
	return strcmp(line, "a") == 0;
}

static void fake_mapper(void)
{
	put("/dev/mapper/control", "");
	always("ioctl", ask_mapper);
}

TRACE_TEST(mapper)
{
	static const struct target_layout MIRROR = {.device = {0, 3}, .legs = {{{8, 1}, 0}}, .leg_count = 1};
	static const char *const BOTH[] = {"zero", "linear", NULL};
	static struct leg_letters letters;

	fake_mapper();
	targets[1][0] = targets[2][1] = "linear a";
	targets[2][0] = "zero b";
	targets[3][0] = "mirror 1 8:1 1/1 1 D";
	CHECK(dm_status_matches(1, "linear", DM_LINE_STATUS, is_a) && dm_table_contains(2, "linear", is_a));
	CHECK(!dm_status_matches(2, "linear", DM_LINE_STATUS, is_a) && !dm_table_contains(2, "zero", is_a));
	CHECK(!dm_status_matches(1, "zero", DM_LINE_STATUS, is_a));
	CHECK(dm_table_has_only(2, BOTH) && !dm_table_has_only(2, BOTH + 1) && !dm_table_has_only(0, BOTH));
	CHECK(!dm_read_sole_target(2, "zero", text, 8) && !dm_read_sole_target(1, "zero", text, 8));
	CHECK(dm_read_target(2, 1, "linear", DM_LINE_TABLE, text, 8) == 0 && says("a"));
	CHECK(dm_read_target(2, 0, "linear", DM_LINE_TABLE, text, 8) == -ESTALE);
	TRY(dm_read_sole_target(1, "linear", text, 8));
	TRY(dm_table_has_only(1, BOTH));
	TRY(dm_inactive_table_reads(1, 1));
	TRY(device_read_letters(&HOST, &MIRROR, &letters));
	once("ioctl", needs_more_room);
	TRY(examiner_serve("0:3:0"));
	TRY(examiner_serve("0:3"));
	answer("calloc", 0);
	TRY(dm_table_contains(1, "linear", is_a));
	for (int i = 0; i < 7; i++)
		once("ioctl", needs_more_room);
	CHECK(dm_read_target(1, 0, "linear", DM_LINE_TABLE, text, 8) == -EOVERFLOW);
	mapper_version--;
	CHECK(device_read_letters(&HOST, &MIRROR, &letters) == -EOPNOTSUPP);
}

/* The mirror 253:9 lies below 253:10. Its legs 253:1 to 253:3 lie on the disks 8:1 to 8:3. */
static leg_mask_t legs_after(const struct port_config *config, unsigned device, const char *target)
{
	memset((void *)targets, 0, sizeof(targets));
	targets[device][0] = target;
	targets[device][1] = "error ";
	return device_preloaded_legs(config, &(struct target_layout){.device = {253, 9},
								     .legs = {{{253, 1}, 0},
									      {{253, 2}, 0},
									      {{253, 3}, 0}},
								     .leg_count = 3});
}

/* The lines are those of LVM 2.02 and dmsetup. A new first leg may be the old one under another name, so further legs say nothing. */
TRACE_TEST(preloaded_legs)
{
	fake_mapper();
	put(BLOCK "253:9/holders/a/dev", "253:10");
	put(BLOCK "253:1/slaves/a/dev", "8:1");
	put(BLOCK "253:2/slaves/a/dev", "8:2");
	put(BLOCK "253:3/slaves/a/dev", "8:3");
	CHECK(legs_after(&HOST, 9, NULL) == 0 && legs_after(&HOST, 9, "error ") == 0);
	CHECK(legs_after(&HOST, 9, "linear 253:2 0") == 2 && legs_after(&FILES, 9, "linear 253:2 0") == 0);
	CHECK(legs_after(&HOST, 9, "linear 8:1 2048") == 1 && legs_after(&HOST, 9, "linear 8:11 2048") == 0);
	CHECK(legs_after(&HOST, 9, "striped 2 128 8:7 2048 8:3 2048") == 4);
	CHECK(legs_after(&HOST, 9, "mirror userspace 4 u clustered-disk 8:1 4096 2 253:2 0 253:3 0") == 2);
	CHECK(legs_after(&HOST, 9,
			 "mirror userspace 3 u clustered-core 8 2 253:3 0 253:1 0 1 handle_errors") == 4);
	CHECK(legs_after(&HOST, 9, "mirror disk 2 253:4 1024 2 8:32 0 253:2 0") == 0);
	CHECK(legs_after(&HOST, 10, "linear 8:1 2048") == 1);
	CHECK(legs_after(&HOST, 10, "striped 2 128 253:9 0 8:2 2048") == 0);
}

static long is_one(const long *arguments)
{
	*(int *)arguments[2] = 1;
	return 0;
}

static int open_device(const struct port_config *config)
{
	fd = device_open(config, (struct device_id){240, 0}, O_RDONLY);
	return fd < 0 ? fd : close(fd);
}

/* The file system allows no devices, and a file stands where /proc would lead to one. */
TRACE_TEST(block_devices)
{
	static uint64_t size_bytes;
	static uint32_t block_bytes;
	static bool is_salvaged;

	put("/proc/thread-self/fd/3", "");
	put("/dev/block/none", "");
	put("/dev/240:0", "");
	also_try(EINVAL);
	TRY(open_device(&FILES));
	also_try(ENXIO);
	TRY(open_device(&HOST));
	(void)mknod("/dev/block/240:0", S_IFCHR | 0600, makedev(240, 0));
	answer("mknod", -EROFS);
	no_failures();
	TRY(block_device_open(240, 0, O_RDONLY, long_dir, &fd));
	fd = open("/dev", O_RDONLY | O_CLOEXEC);
	always("ioctl", is_one);
	TRY(block_device_geometry(fd, &size_bytes, &block_bytes));
	TRY(block_device_is_read_only(fd));
	answer("ioctl", 0);
	CHECK(!block_device_is_read_only(fd));
	close(fd);
	(void)!ftruncate(STDIN_FILENO, BLOCK_BYTES);
	TRY(block_device_is_read_only(STDIN_FILENO));
	answer("preadv", -ENODATA);
	also_try(EINTR);
	TRY(block_device_read_metadata(STDIN_FILENO, text, BLOCK_BYTES, 0, &is_salvaged) + is_salvaged);
}

/* --- processes --- */

static siginfo_t child_end;

static long child_has_ended(const long *arguments)
{
	*(siginfo_t *)arguments[2] = child_end;
	return 0;
}

static long child_has_status(const long *arguments)
{
	if (arguments[1] != 0)
		*(int *)arguments[1] = child_end.si_status;
	return FAKE_CHILD;
}

static long open_process(const long *arguments)
{
	return arguments[0] == SYS_pidfd_open ? new_fd(arguments) : 0;
}

static void on_ended(void *, int status, int number, const char *output)
{
	note(" ENDED(%d, %d, %s)", status, status == CHILD_NOT_RUN ? 0 : number, output);
}

static void on_answered(void *, const char *output)
{
	note(" \"%s\"", output);
}

static void helper_ends(int code, int status)
{
	child_end.si_code = code;
	child_end.si_status = status;
	(void)helper_run(&HOST, &(struct helper_request){.lock_fd = -1, .answered_fn = on_answered});
	readable();
}

static struct child_request child_request = {.program = "/p", .extra_fd = -1, .ended_fn = on_ended};

static struct child *start_child(void)
{
	return child_run(HOST.loop, &child_request);
}

static void kill_child(void)
{
	child_kill(start_child());
	readable();
	timers_expire();
}

TRACE_TEST(children)
{
	static const char *cause;
	static struct deferred deferred;

	fake_loop(false);
	always("syscall", open_process);
	always("waitid", child_has_ended);
	no_calls();
	DO(helper_ends(CLD_KILLED, SIGKILL), helper_ends(CLD_EXITED, CHILD_EXEC_FAILED + ENOENT));
	CHECK(helper_error("error 0 a", &cause) == -EIO && helper_error("error 4096 a", &cause) == -EIO);
	no_calls();
	DO(helper_ends(CLD_EXITED, 1));
	once("poll", is_ready);
	DO(child_reap(start_child(), 5));
	no_failures();
	DO(kill_child());
	child_request.has_own_group = true;
	child_request.input = "in";
	child_request.input_bytes = 2;
	DO(kill_child());
	DO(deferred_schedule(&deferred, HOST.loop, QB_LOOP_LOW, NULL, NULL),
	   deferred_schedule(&deferred, HOST.loop, QB_LOOP_LOW, NULL, NULL));
}

TRACE_TEST(new_processes)
{
	child_request.has_own_group = true;
	answer("fork", 0);
	no_failures();
	DO(start_child());
	answer("fork", 0);
	answer("prctl", -EINVAL);
	no_calls();
	DO(start_child());
	answer("fork", 0);
	answer("getppid", 1);
	no_calls();
	DO(start_child());
	child_request = (struct child_request){.program = "/p", .extra_fd = 3, .is_independent = true};
	answer("fork", 0);
	no_failures();
	DO(start_child());
}

/* What recvmsg(2) delivers. Only a sound message has open descriptors. */
static struct message {
	const char *bytes;
	size_t size, fds;
	int type, flags;
	bool is_sound;
} message;

static long receive(const long *arguments)
{
	struct msghdr *header = (void *)arguments[1];
	struct cmsghdr *control = header->msg_control;

	memcpy(header->msg_iov->iov_base, message.bytes, message.size);
	*control = (struct cmsghdr){.cmsg_len = CMSG_LEN((message.fds == 0 ? 3 : message.fds) * sizeof(int)),
				    .cmsg_type = message.type};
	for (size_t i = 0; i < message.fds; i++)
		memcpy(CMSG_DATA(control) + i * sizeof(int), &(int){message.is_sound ? dup(0) : -1},
		       sizeof(int));
	header->msg_controllen = message.fds == 0 ? 0 : control->cmsg_len;
	header->msg_flags = message.flags;
	return (long)message.size;
}

static int run_helper(char *argv[])
{
	while (*argv != NULL)
		note(" \"%s\"", *argv++);
	return 9;
}

static int serve(size_t size, size_t fds, int flags, bool is_sound)
{
	message = (struct message){"a\0b\0c\0d\0e\0f\0g\0h\0i", size, fds, SCM_RIGHTS, flags, is_sound};
	once("poll", is_ready);
	(void)!dup(STDIN_FILENO);
	return launcher_serve(run_helper);
}

static struct launcher *launcher;

static int launch(size_t arguments)
{
	static const char *const WORDS[] = {"a", "b", "c", "d", "e", "f", "g", "h", "i", NULL};

	child_request.arguments = WORDS + 9 - arguments;
	fd = launcher_start(launcher, &child_request, 0, 1);
	return fd < 0 ? fd : close(fd);
}

TRACE_TEST(launcher_requests)
{
	fake_loop(false);
	always("syscall", open_process);
	always("recvmsg", receive);
	launcher = launcher_new(HOST.loop, "/p", "p");
	TRY(launch(9));
	answer("socketpair", -EMFILE);
	TRY(launch(8));
	answer("fork", -EAGAIN);
	no_calls();
	DO(launch(8), timers_expire());
	CHECK(launch(8) == 0);
	TRY(launch(8));
	DO(launcher_free(launcher));
	answer("wait", FAKE_CHILD);
	also_try(EINTR);
	TRY(serve(4, 3, 0, true));
	CHECK(serve(0, 3, 0, false) == -EBADMSG && serve(3, 3, 0, false) == -EBADMSG);
	CHECK(serve(4, 0, 0, false) == -EBADMSG && serve(4, 2, 0, false) == -EBADMSG);
	CHECK(serve(4, 3, MSG_CTRUNC, false) == -EBADMSG);
	answer("fork", 0);
	no_failures();
	DO(serve(18, 4, 0, true));
	answer("fork", 0);
	no_failures();
	DO(serve(2, 3, 0, true));
}

static long has_threads(const long *arguments)
{
	((struct stat *)arguments[1])->st_nlink = 4;
	return 0;
}

static long run_clone(const long *arguments)
{
	note(" CLONE(%d)", ((int (*)(void *))arguments[0])((void *)arguments[3]));
	return FAKE_CHILD;
}

TRACE_TEST(process)
{
	put("/proc/self/oom_score_adj", "");
	put("/proc/self/task/42/none", "");
	DO(process_protect());
	CHECK(holds("/proc/self/oom_score_adj", "-1000"));
	TRY(process_standard_fds_fill());
	TRY(process_run_dir_check("/run"));
	DO(process_ready(), process_failed(2));
	also_try(EINTR);
	TRY(process_daemonize());
	answer("read", 1);
	no_failures();
	TRY(process_daemonize());
	answer("fork", 0);
	TRY(process_daemonize());
	also_try(EINTR);
	DO(process_ready(), process_failed(2));
	DO(process_become("/p", NULL, "/pid"));
	answer("fork", 0);
	CHECK(process_daemonize() == 0);
	answer("write", 1);
	no_failures();
	DO(process_failed(2));
	once("stat", has_threads);
	answer("stat", -ENOENT);
	once("stat", has_threads);
	once("clone", run_clone);
	also_try(EINTR);
	DO(process_become("/p", NULL, "/pid"));
	CHECK(holds("/pid", "77"));
	always("stat", has_threads);
	no_calls();
	DO(process_become("/p", NULL, "/pid"));
}

static int run_daemon(const void *)
{
	note(" %s %s", getenv("LISTEN_PID"), getenv("WATCHDOG_PID"));
	return 9;
}

static long note_message(const long *arguments)
{
	const struct iovec *part = ((const struct msghdr *)arguments[1])->msg_iov;
	const struct sockaddr_un *to = ((const struct msghdr *)arguments[1])->msg_name;

	note("(%.1s)(%.*s)", to->sun_path, (int)strcspn(part->iov_base, "\n"), (const char *)part->iov_base);
	return 1;
}

static void fake_manager(void)
{
	ignore_heap();
	(void)setenv("NOTIFY_SOCKET", "/notify", 1);
	always("sendmsg", note_message);
}

TRACE_TEST(supervision)
{
	static struct supervised daemon = {.run_fn = run_daemon};

	fake_manager();
	put("/proc/77/status", "State:\tZ\n");
	(void)setenv("LISTEN_PID", "42", 1);
	answer("sigtimedwait", SIGTERM);
	TRY(supervisor_run(&daemon));
	CHECK(getenv("LISTEN_PID") == NULL);
	(void)setenv("LISTEN_PID", "0042", 1);
	(void)setenv("WATCHDOG_PID", "2", 1);
	answer("fork", 0);
	TRY(supervisor_run(&daemon));
	service_manager_speak_for(2);
	CHECK(strcmp(getenv("WATCHDOG_PID"), "42") == 0);
	no_failures();
	DO(service_manager_set_status("a\nb"), service_manager_set_status("a\nb"),
	   service_manager_stopping());
	(void)setenv("NOTIFY_SOCKET", "@abstract", 1);
	no_calls();
	DO(service_manager_ready());
	(void)setenv("NOTIFY_SOCKET", long_dir, 1);
	DO(service_manager_ready());
}

static long note_log(const long *arguments)
{
	note("(%s)", strstr((const char *)arguments[1], "]: ") + 3);
	return arguments[2];
}

static void *(*thread_fn)(void *argument), *thread_argument;

static long start_thread(const long *arguments)
{
	thread_fn = (void *(*)(void *))arguments[0];
	thread_argument = (void *)arguments[1];
	return 0;
}

TRACE_TEST(logs)
{
	static struct syslog_socket log = {.fd = -1};

	ignore_heap();
	always("port_thread_start", start_thread);
	always("send", note_log);
	TRY(log_backlog_percent());
	TRY(fd = log_start(false));
	if (fd != 0) {
		log_stop();
		if (thread_fn != NULL)
			(void)thread_fn(thread_argument);
		return;
	}
	answer("connect", 0);
	no_failures();
	DO(__real_log_write(LOG_WARNING, "a"), __real_log_write(LOG_INFO, "b"), log_trace("c"));
	no_failures();
	DO(log_set_tracing(true), log_trace("d"), log_set_tracing(false), log_trace("e"));
	TRY(log_backlog_percent());
	DO(log_started(), log_started());
	also_try(EAGAIN);
	also_try(EINTR);
	DO(thread_fn(thread_argument));
	CHECK(holds("/dev/null", "mirrorlogd: a"));
	no_failures();
	DO(log_record("/none/recorder"));
	log_record("/recorder");
	__real_log_write(LOG_INFO, "after the first line of this priority");
	CHECK(file_read_line("/recorder", text, sizeof(text)) && strstr(text, "after the first") != NULL);
	DO(log_stop(), log_set_tracing(true));
	answer("connect", 0);
	also_try(EAGAIN);
	also_try(ENOBUFS);
	TRY((syslog_socket_write(&log, "/log", LOG_ERR, "a"), (long)log.dropped));
	for (int i = 0; i < 2; i++) {
		answer("send", -ECONNREFUSED);
		answer("connect", 0);
	}
	no_failures();
	DO(syslog_socket_write(&log, "/log", LOG_ERR, "b"));
	no_failures();
	DO(for (int i = 0; i < 2; i++) syslog_socket_write(&log, "/log", LOG_ERR, "c"));
	DO(syslog_socket_close(&log));
	CHECK(log.dropped == 3);
}

TRACE_TEST(log_to_stderr)
{
	ignore_heap();
	always("port_thread_start", start_thread);
	CHECK(log_start(true) == 0);
	answer("write", -EAGAIN);
	answer("write", -EAGAIN);
	no_failures();
	DO(log_trace("a"), log_trace("b"), log_trace("c"), log_trace("d"), log_started());
	TRY(log_backlog_percent());
	log_stop();
	(void)thread_fn(thread_argument);
	CHECK(file_read_line("/dev/null", text, sizeof(text)) && strncmp(text, "2 lines were lost", 17) == 0);
}

/* --- the kernel's requests --- */

int reboot(int)
{
	note(" reboot");
	return 0;
}

static long is_called(const long *)
{
	note(" CALLED");
	return -1;
}

static long is_directory(const long *arguments)
{
	return fstatat(AT_FDCWD, "/", (struct stat *)arguments[1], 0);
}

static int take_kept(size_t fds, int type)
{
	message = (struct message){"", 1, fds, type, 0, fds == 1 && type == SCM_RIGHTS};
	answer("connect", 0);
	fd = keeper_take("");
	return fd < 0 ? fd : close(fd);
}

TRACE_TEST(keeper)
{
	always("recvmsg", receive);
	always("waitpid", child_has_status);
	CHECK(take_kept(0, SCM_RIGHTS) == -EBADMSG && take_kept(1, SCM_CREDENTIALS) == -EBADMSG);
	CHECK(take_kept(2, SCM_RIGHTS) == -EBADMSG && keeper_take(long_dir) == -ENAMETOOLONG);
	TRY(take_kept(1, SCM_RIGHTS));
	DO(keeper_keep("", 0));
	DO(keeper_leave(long_dir, 0));
	answer("connect", 0);
	no_failures();
	DO(keeper_keep("", 0));
	child_end.si_status = 1;
	answer("connect", 0);
	once("fstat", is_other_file);
	answer("fstat", -EBADF);
	no_failures();
	DO(keeper_keep("", 0));
	answer("fork", 0);
	no_calls();
	DO(keeper_keep("", 0));
	answer("fork", 0);
	answer("fork", 0);
	no_failures();
	DO(keeper_keep("", 0));
	for (count = 0; count < 3; count++) {
		answer("fork", 0);
		answer("fork", 0);
		for (size_t i = 0; i <= count; i++)
			answer("dup2", i < count ? 0 : -EBADF);
		once("execv", is_called);
		no_calls();
		DO(keeper_keep("", 0));
	}
	for (count = 0; count < 2; count++) {
		answer("connect", 0);
		once("fstat", is_other_file);
		once("fstat", count == 0 ? on_other_device : is_directory);
		once("send", is_called);
		no_calls();
		DO(keeper_keep("", 0));
	}
	put("/dev/kmsg", "");
	answer("accept4", -EINTR);
	answer("accept4", -ECONNABORTED);
	answer("accept4", -EAGAIN);
	answer("accept4", -EAGAIN);
	answer("shutdown_watch_poll", 1);
	once("accept4", new_fd);
	once("accept4", new_fd);
	answer("recv", 0);
	answer("recv", 1);
	no_failures();
	TRY(keeper_main());
	once("accept4", new_fd);
	answer("recv", 1);
	TRY(keeper_main());
	answer("connect", 0);
	no_failures();
	DO(keeper_end(""));
}

#ifdef HAVE_SYSTEMD
TRACE_TEST(service_manager)
{
	fake_loop(false);
	fake_manager();
	always("waitpid", child_has_status);
	no_calls();
	DO(keeper_keep("", 0), keeper_leave("", 0), keeper_end(""));
	(void)setenv("WATCHDOG_USEC", "3000", 1);
	(void)unsetenv("WATCHDOG_PID");
	answer("sendmsg", -EAGAIN);
	no_calls();
	DO(process_ready());
	DO(service_manager_start_watchdog(HOST.loop), service_manager_start_watchdog(HOST.loop));
	no_failures();
	DO(timers_expire(), service_manager_stop_watchdog(), service_manager_stop_watchdog());
	(void)snprintf(text, sizeof(text), "%d", (int)__real_getpid());
	(void)setenv("LISTEN_PID", text, 1);
	(void)setenv("LISTEN_FDS", "3", 1);
	(void)setenv("LISTEN_FDNAMES", "other:kernel:kernel", 1);
	for (int i = 3; i <= 5; i++)
		CHECK(dup(0) == i);
	TRY(keeper_take(""));
	TRY(service_manager_store_fd("kernel", 4));
	close(4);
}
#endif

static uint32_t next_seq;
static unsigned batch;

static size_t put_request(void *bytes, struct sockaddr_nl *from)
{
	struct bytes_writer writer;
	size_t size;

	bytes_writer_init(&writer);
	ulog_encode_request(&writer, &(struct ulog_request){.seq = ++next_seq,
							    .type = ULOG_FLUSH,
							    .version = 3,
							    .uuid = "u"});
	size = writer.size;
	memcpy(bytes, writer.bytes, size);
	bytes_writer_fini(&writer);
	from->nl_pid = 0;
	return size;
}

static long receive_batch(const long *arguments)
{
	struct mmsghdr *messages = (void *)arguments[1];

	for (unsigned i = 0; i < batch; i++)
		messages[i].msg_len = (unsigned)put_request(messages[i].msg_hdr.msg_iov->iov_base,
							    messages[i].msg_hdr.msg_name);
	return batch;
}

static long cannot_force_buffer(const long *arguments)
{
	return (int)arguments[2] == SO_RCVBUFFORCE ? -1 : 0;
}

TRACE_TEST(netlink_calls)
{
	static struct netlink *netlink;
	static const struct effect reply = {.type = EFFECT_REPLY, .reply.seq = 1};

	fake_loop(false);
	always("waitpid", child_has_status);
	always("setsockopt", cannot_force_buffer);
	TRY(netlink_open(&HOST, 0, &netlink));
	if (netlink == NULL)
		return;
	TRY(netlink_listen(netlink));
	batch = 2;
	once("recvmmsg", receive_batch);
	also_try(ENOBUFS);
	also_try(EINTR);
	TRY(netlink_catch_up(netlink));
	also_try(ENOENT); /* NLE_INTR */
	DO(netlink_reply(netlink, &reply));
	once("recvmmsg", receive_batch);
	DO(readable());
	batch = 16;
	once("recvmmsg", receive_batch);
	once("recvmmsg", receive_batch);
	CHECK(netlink_catch_up(netlink) && next_seq == 36);
	always("recvmmsg", receive_batch);
	CHECK(!netlink_catch_up(netlink));
	announcer = netlink;
	next_seq = 0;
	readable();
	CHECK(next_seq == (1 + 64) * batch);
	no_failures();
	DO(netlink_close(netlink, false), netlink_close(NULL, false));
}

static long read_record(const long *arguments)
{
	static unsigned number;

	return snprintf((char *)arguments[1], 32, number++ == 0 ? "6,1,0,-;a" : "6;b");
}

static void add_holder(const char *dir, const char *name, const char *target)
{
	char path[64];

	(void)snprintf(path, sizeof(path), "%s/comm", dir);
	put(path, name);
	(void)snprintf(path, sizeof(path), "%s/fd/%s", dir, target);
	put(path, "");
	(void)snprintf(path, sizeof(path), "%s/fd/3", dir);
	(void)!symlink(target, path);
}

#define SUBSCRIBER(inode) "0 11 1 40 0 0 0 2 1 " #inode "\n"
#define FOUR(line)	  line line line line

TRACE_TEST(other_listeners)
{
	static struct send_failures *failures;
	static struct subscribers found;

	DO(failures = send_failures_new(dup(0), "", 1));
	DO(send_failures_save_position(failures));
	once("read", read_record);
	once("read", read_record);
	also_try(EPIPE);
	also_try(EINTR);
	TRY(send_failures_read(failures).overrun);
	DO(send_failures_save_position(failures), send_failures_save_position(failures));
	DO(send_failures_free(failures), send_failures_free(NULL));
	no_calls();
	DO(failures = send_failures_new(dup(0), "/none", 1));
	once("read", read_record);
	DO(send_failures_read(failures), send_failures_save_position(failures), send_failures_free(failures));

	put("/proc/net/netlink", "");
	TRY((subscribers_update("/proc", 0, &found), found.count));
	put("/proc/net/netlink", SUBSCRIBER(6) SUBSCRIBER(7) FOUR(FOUR(SUBSCRIBER(8))) "0 11 1 40\n");
	add_holder("/proc/1", "init", "socket:[7]");
	add_holder("/proc/2", "two", "socket:[6]");
	TRY((subscribers_update("/proc", 0, &found), found.count * 100L + found.pid));
	no_failures();
	TRY((subscribers_update("/proc", 0, &found), (long)found.drops));
	put("/proc/net/netlink", "");
	no_failures();
	TRY((subscribers_update("/proc", 0, &found), found.count));
}

/* --- the users of the table helper --- */

static struct health *health;

static void ask_health(void)
{
	health_perform(health, &(struct effect){.type = EFFECT_HEALTH, .token = 1, .health = "m"});
}

TRACE_TEST(health_of_mirrors)
{
	fake_loop(true);
	fake_mapper();
	DO(health = health_new(&HOST));
	no_calls();
	DO(helper_says("error 5 no"), timers_expire(), helper_says("error 5 no"), timers_expire());
	no_calls();
	DO(helper_says("single a\n"), timers_expire(), helper_says("single a\n"), timers_expire());
	no_calls();
	DO(helper_says("nonsense m\n" NIL_ID "\n"));
	no_calls();
	DO(ask_health(), helper_says("AAAAA\n"), ask_health(), helper_says("AA A\n"));
	no_calls();
	DO(ask_health(), helper_says("A\n"), ask_health(), helper_says("AA\n"));
	no_failures();
	DO(readable(), timers_expire());
	mapper_events++;
	no_calls();
	DO(readable(), timers_expire(), mapper_events++, readable(), timers_expire());
	no_calls();
	DO(helper_says("AA\n"), helper_says("AD\n"));
	DO(readable());
	DO(timers_expire());
	no_calls();
	DO(readable(), ask_health());
	DO(health_free(health), health_free(NULL));
	health = health_new(&HOST);
	helper_says("");
	DO(ask_health());
	helper_says("AA\n");
	answer("ioctl", -ENOTTY);
	no_calls();
	DO(readable(), helper_says("AA\n"), timers_expire(), helper_says("AD\n"));
	health_plan_begins(health, &(struct effect){.tables = &(struct table_plan){.name = "other"}});
	ask_health();
	DO(health_free(health));
}

static struct tables *tables;

static void plan(enum effect_type type, const char *name, bool removes)
{
	static struct route_plan route;
	struct effect effect = {.type = type, .tables = &route.tables};

	(void)snprintf(route.tables.name, sizeof(route.tables.name), "%s", name);
	route.tables.remove = removes;
	if (type == EFFECT_ROUTE)
		effect.route = &route;
	(type == EFFECT_HOLD_READS ? tables_hold_reads : tables_perform)(tables, &effect);
}

TRACE_TEST(table_plans)
{
	fake_loop(true);
	tables = tables_new(&HOST);
	no_failures();
	DO(plan(EFFECT_TABLES, "a", true));
	DO(plan(EFFECT_TABLES, "a", true));
	DO(plan(EFFECT_ROUTE, "b", false));
	DO(plan(EFFECT_HOLD_READS, "b", false));
	DO(helper_says("ok\n"), helper_says("ok\n"), helper_says("ok\n"));
	plan(EFFECT_TABLES, "a", true);
	plan(EFFECT_TABLES, "b", true);
	plan(EFFECT_TABLES, "c", true);
	DO(helper_says("error 16 busy\nmore"), helper_says(""));
	DO(tables_free(tables), tables_free(NULL));
}

static struct queueing *queueing;

static void fail_queued(uint32_t disk, uint32_t other_major, uint32_t other)
{
	queueing_perform(queueing, &(struct effect){.queued = {"m", {253, disk}, {other_major, other}}});
}

TRACE_TEST(queueing_and_listing)
{
	static struct target_list *list;

	fake_loop(true);
	add_devices();
	add_device("253:3", "dm-3", "dm/uuid", "mpath-b");
	add_device("253:4", "dm-4", "dm/uuid", "mpath-c");
	add_device("253:4", "dm-4", "dm/name", "second");
	queueing = queueing_new(&HOST);
	no_calls();
	DO(fail_queued(1, 0, 0), fail_queued(3, 0, 0), fail_queued(9, 0, 0));
	no_calls();
	DO(fail_queued(0, 253, 4), fail_queued(0, 253, 4), fail_queued(4, 253, 1));
	DO(helper_says("error 5 no\nmore"), helper_says("failed\n"));
	no_failures();
	DO(fail_queued(0, 0, 0), helper_says(""));
	fail_queued(0, 0, 0);
	DO(queueing_free(queueing), queueing_free(NULL));
	list = target_list_new(&HOST);
	DO(target_list_request(list), helper_says("error 5 no\nmore"));
	no_failures();
	DO(timers_expire(), helper_says("error 5 no"), target_list_free(list));
	DO(list = target_list_new(&HOST), target_list_request(list), target_list_free(list));
	DO(list = target_list_new(&HOST), target_list_free(list), target_list_free(NULL));
}

/* tmpfs has no O_DIRECT before Linux 6.6. */
static long open_buffered(const long *arguments)
{
	return __real_open64((const char *)arguments[0], (int)arguments[1] & ~O_DIRECT);
}

TRACE_TEST(waking)
{
	static const struct target_layout SUSPENDED = {.device = {253, 0}}, RUNNING = {.device = {253, 1}};
	static struct wakes *wakes;

	fake_loop(true);
	put(BLOCK "253:0/dm/suspended", "1\n");
	wakes = wakes_new(&HOST);
	DO(wakes_request(wakes, &SUSPENDED), wakes_request(wakes, &SUSPENDED));
	no_failures();
	DO(wakes_request(wakes, &RUNNING), helper_says(""), wakes_request(wakes, &RUNNING), timers_expire());
	DO(wakes_free(wakes), wakes_free(NULL));
	answer("eventfd", -EMFILE);
	no_failures();
	DO(wakes = wakes_new(&HOST), wakes_request(wakes, &RUNNING), wakes_free(wakes));
	fd = eventfd(1, EFD_NONBLOCK);
	once("poll", is_ready);
	no_failures();
	TRY(wake_serve("253:0:0", fd));
	put("/dev/block/none", "");
	(void)mknod("/dev/block/240:0", S_IFBLK | 0600, makedev(240, 0));
	put("/proc/thread-self/fd/4", "");
	always("open", open_buffered);
	once("poll", is_ready);
	also_try(ENOMEM);
	also_try(ENFILE);
	TRY(wake_serve("240:0:2", fd));
	close(fd);
}

/* NOLINTEND(performance-no-int-to-ptr) */

int main(int argc, char *argv[])
{
	memset(long_dir, '/', sizeof(long_dir) - 1);
	return trace_start(argc > 1 ? argv[1] : NULL) ? run_registered_tests() : EXIT_SKIPPED;
}
