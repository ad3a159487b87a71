/* SPDX-License-Identifier: GPL-2.0-or-later */
/* All that the two disk ports open, log and answer, also if a call fails or the daemon exits. The search for labels is replaced. */
#include "tests/port/observed.h"
#include "tests/port/port_test.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <unistd.h>

#include "daemon/port/disk/crew.h"
#include "daemon/port/disk/disks.h"
#include "daemon/port/disk/external_disks.h"
#include "daemon/port/disk/find.h"
#include "daemon/port/disk/io_lock.h"
#include "daemon/port/disk/scsi_reservation.h"
#include "daemon/port/disk/udev_state.h"
#include "daemon/port/system/kernel_defects.h"
#include "daemon/port/system/sysfs.h"
#include "tests/unit/runner.h"

/* A search for the mirror "data", and what it meets. A disk that has timed out is gone in the next scan. */
struct search_case {
	const char *expected, *again; /* the journals of the first and of a second search */
	struct labelled_disk disks[2];
	enum udev_state udev[2]; /* at first, and after the first pause */
	bool checks_fencing, has_two_node, is_unreserved, has_former, has_large_sectors;
	const char *defect, *failing_call;
	int spared_calls;
};

static struct search_case now;
static struct port_test *test;
static struct disks *disks;
static struct external_disks *external;
static atomic_uint pauses;
static int former_lock = -1, stops_until_hang = -1;

WRAP(int, find_labels, const struct find_request *, struct labelled_disk **ret_disks, size_t *ret_count)
{
	note("scan");
	if (call_fails("find_labels"))
		return -errno;
	*ret_disks = memcpy(port_alloc(sizeof(now.disks)), now.disks, sizeof(now.disks));
	for (*ret_count = 0; *ret_count < 2 && now.disks[*ret_count].path[0] != '\0'; ++*ret_count)
		(*ret_disks)[*ret_count].bytes = port_alloc(SUPERBLOCK_AREA_BYTES);
	if (now.disks[1].error == -ETIMEDOUT)
		now.disks[1].path[0] = '\0';
	return 0;
}

WRAP(int, find_open, const struct labelled_disk *, int flags, const char *, int *ret_fd)
{
	note(flags == O_RDONLY ? "open" : flags == O_RDWR ? "open to write" : "claim");
	*ret_fd = call_fails("find_open") ? -1 : open("/dev/zero", (flags & ~O_EXCL) | O_CLOEXEC);
	return *ret_fd < 0 ? -errno : 0;
}

/* The crew has the descriptors of its hub, of the lock and of the disk. */
WRAP(enum scsi_reservation, scsi_reservation_read, int)
{
	char name[16];
	unsigned count = 0;

	for (int fd = STDERR_FILENO + 1; fd < 100; fd++)
		count += fcntl(fd, F_GETFD) >= 0;
	pthread_getname_np(pthread_self(), name, sizeof(name));
	note("%s asks with %u descriptors", name, count);
	return now.is_unreserved ? SCSI_UNRESERVED : SCSI_RESERVED;
}

/* The former daemon's I/O ends in the second pause. */
WRAP(int, nanosleep, const struct timespec *, struct timespec *)
{
	if (++pauses == 2 && now.has_former)
		close(former_lock);
	return __real_nanosleep(&(struct timespec){.tv_nsec = 100000}, NULL);
}

/* While a hang is pretended, no crew stops, so that the port can be closed again. */
WRAP(bool, crew_stop, struct crew *crew, unsigned timeout_s)
{
	static int stops;

	if (stops_until_hang < 0) {
		stops = 0;
		return __real_crew_stop(crew, 10 * timeout_s);
	}
	note("wait %u", timeout_s);
	return stops++ != stops_until_hang;
}

/* clang-format off */
WRAP(enum udev_state, udev_state_read, dev_t) { return now.udev[pauses > 0]; }
WRAP(unsigned long, sysfs_sector_bytes, dev_t) { return now.has_large_sectors ? 4096 : 512; }
WRAP(const char *, kernel_defect_warning, enum kernel_defect) { return now.defect; }
static bool has_two_node(void) { return now.has_two_node; }
/* clang-format on */

static size_t count_locks(void)
{
	glob_t locks = {};
	size_t count = glob(port_test_path(test, "io.*"), 0, NULL, &locks) == 0 ? locks.gl_pathc : 0;

	globfree(&locks);
	return count;
}

static void on_event(void *, const struct event *event)
{
	if (event->type == EVENT_FOUND) {
		if (pauses > 0)
			note("paused %u", pauses);
		if (event->found.count > 0 && event->found.disks->has_unsafe_reservation)
			note("unsafe");
		if (event->found.overwritten != 0 || event->found.other_count != 0)
			note("overwritten %u, others %zu", (unsigned)event->found.overwritten,
			     event->found.other_count);
		note("found %zu, locks %zu", event->found.count, count_locks());
	} else if (event->type == EVENT_SURVEYED) {
		note("in use %d", event->surveyed.is_in_use);
	} else {
		note("%s",
		     strerrorname_np(event->type == EVENT_IO ? -event->io.errors[0] - event->io.errors[1]
				     : event->type == EVENT_TABLE_IO ? -event->table_io->error
								     : -event->inspected->error));
	}
	port_test_called(test);
}

static int setup(void **state)
{
	(void)port_test_setup(state);
	test = *state;
	test->config.sink.post = on_event;
	test->config.has_two_node_fn = has_two_node;
	test->config.disks_dir = test->dir;
	port_test_write(test, "9:0", (char[8192]){}, 8192);
	port_test_write(test, "9:1", (char[8192]){}, 8192);
	pauses = 0;
	return disks_open(&test->config, &disks) + external_disks_new(&test->config, 1, &external);
}

static int teardown(void **state)
{
	disks_close(disks);
	external_disks_free(external);
	assert_null(strstr(journal_take(), "hangs"));
	return port_test_teardown(state);
}

static const char *answered(void)
{
	port_test_run_calls(test, test->calls + 1);
	return journal_take();
}

#define MANAGED(...)  disks_perform(disks, &(struct effect){__VA_ARGS__})
#define EXTERNAL(...) external_disks_perform(external, &(struct effect){__VA_ARGS__})
#define TABLE(id, ...)                                                                                       \
	EXTERNAL(.type = EFFECT_TABLE_IO, .token = (id),                                                     \
		 .table_io = &(struct external_io_request){__VA_ARGS__})
#define INSPECT() EXTERNAL(.type = EFFECT_INSPECT, .inspect = {9, 0, true})
#define FIND()                                                                                               \
	MANAGED(.type = EFFECT_FIND,                                                                         \
		.find = {.name = "data", .mapped[1] = {8, 16}, .checks_fencing = now.checks_fencing})
#define EXPECT(action, journal) assert_string_equal((action, answered()), journal)

#define LABEL(legs)                                                                                          \
	.verdict = SUPERBLOCK_GOOD, .label = {.name = "data", .mirror = {{1}}, .slots = 1, .listed = (legs)}
#define SDA	  .major = 8, .path = "sda", LABEL(1)
#define SDB	  .major = 8, .minor = 16, .path = "sdb"
#define OTHER	  .verdict = SUPERBLOCK_GOOD, .label = {.name = "other", .mirror = {{2}}}
#define OPENED	  "claim; open; "
#define ASKED	  "scan; " OPENED "data asks with 3 descriptors; "
#define ONE	  "found 1, locks 1"
#define TWICE	  "scan; " OPENED "found 1, locks 2"
#define NONE	  "found 0, locks 0"
#define UNOPENED  "error: sda has the superblock of data, but cannot be opened: something else uses it; "
#define TIMED_OUT "scan; warning: sdb does not answer: it is left out of the search for mirrors; "

static const struct search_case SEARCHES[] = {
    {"scan; " OPENED ONE, TWICE, {{SDA}}, .has_two_node = true, .defect = "flaw"},
    {"scan; open; " ONE,
     .disks = {{.path = "file", LABEL(1)}},
     {UDEV_MULTIPATH},
     .has_large_sectors = true,
     .defect = "flaw"},
    {"scan; open; " ONE, .disks = {{SDA, .in_mirror = true}}, {UDEV_MULTIPATH}, .has_large_sectors = true},
    {"scan; open; " ONE, .disks = {{SDA, .traits.holder = "/dev/md0"}}},
    {"scan; " OPENED "info: data: flaw; " ONE, TWICE, {{SDA}}, .has_large_sectors = true, .defect = "flaw"},
    {ASKED "unsafe; " ONE, .disks = {{SDA}}, .checks_fencing = true, .has_two_node = true},
    {ASKED ONE, .disks = {{SDA}}, .checks_fencing = true, .has_two_node = true, .is_unreserved = true},
    {ASKED ONE, .disks = {{SDA}}, .checks_fencing = true},
    {"scan; claim; " UNOPENED NONE, .disks = {{SDA}}, .checks_fencing = true, .failing_call = "find_open"},
    {"scan; " OPENED UNOPENED NONE, .disks = {{SDA}}, .failing_call = "find_open", 1},
    {"scan; claim; " UNOPENED "found 0, locks 1", .disks = {{SDA}}, .failing_call = "flock"},
    {"scan; error: cannot start a thread for sda; " NONE, .disks = {{SDA}}, .failing_call = "crew_start"},
    {"scan; error: cannot look for disks: Device or resource busy; " NONE, .failing_call = "find_labels"},
    {"scan; warning: waiting until the previous daemon's I/O to sda has completed; scan; " OPENED
     "paused 2; " ONE,
     .disks = {{SDA}}, .has_former = true},
    {"scan; scan; " OPENED "paused 1; " ONE, .disks = {{SDA}}, {UDEV_PENDING}},
    {"scan; scan; " OPENED "paused 1; " ONE, .disks = {{SDA}}, {UDEV_UNKNOWN}},
    {"scan; " OPENED "paused 40; " ONE, .disks = {{SDA}}, {UDEV_UNSEEN, UDEV_UNSEEN}},
    {"scan; warning: data: sda is not used until udev has processed it. Next: udevadm settle; paused "
     "40; " NONE,
     "scan; paused 80; " NONE,
     .disks = {{SDA}},
     {UDEV_PENDING, UDEV_PENDING}},
    {TIMED_OUT OPENED ONE, .disks = {{SDA}, {SDB, .error = -ETIMEDOUT, .verdict = SUPERBLOCK_NONE}}},
    {TIMED_OUT "scan; " OPENED ONE, .disks = {{.major = 8, .path = "sda", LABEL(3)},
					      {SDB, .error = -ETIMEDOUT, .verdict = SUPERBLOCK_NONE}}},
    {"scan; warning: sdb cannot be read: Input/output error; " NONE, "scan; " NONE,
     .disks = {{SDB, .error = -EIO, .verdict = SUPERBLOCK_NONE, .in_mirror = true}}},
    {"scan; warning: sdb has a damaged superblock of a mirror; " NONE,
     .disks = {{SDB, .verdict = SUPERBLOCK_BROKEN}}},
    {"scan; warning: sdb has a superblock that was written by a newer version of mirrorlogd; " NONE,
     .disks = {{SDB, .verdict = SUPERBLOCK_NEWER}}},
    {"scan; " NONE, .disks = {{SDB, .verdict = SUPERBLOCK_NEWER, .label.in_transit = true}}},
    {"scan; overwritten 2, others 0; " NONE,
     .disks = {{SDB, .verdict = SUPERBLOCK_NONE, .in_mirror = true, .is_blank_leg = true}}},
    {"scan; overwritten 2, others 1; " NONE, .disks = {{SDB, OTHER, .in_mirror = true}}},
    {"scan; overwritten 0, others 2; " NONE,
     .disks = {{SDB, OTHER}, {.major = 8, .path = "sda", OTHER, .in_mirror = true}}},
    {"scan; open; overwritten 0, others 1; " ONE,
     .disks = {{SDB, LABEL(1), .in_mirror = true},
	       {.major = 9, .minor = 16, .path = "md", OTHER, .in_mirror = true}}},
};

static int former_daemon_locks(uint32_t major)
{
	return io_lock_take(&(struct io_lock){.run_dir = test->dir, .daemon = 2, .major = major});
}

TEST(searches_open_log_and_answer)
{
	for (size_t i = 0; i < sizeof(SEARCHES) / sizeof(SEARCHES[0]); i++) {
		assert_int_equal(setup(state), 0);
		now = SEARCHES[i];
		former_lock = now.has_former ? former_daemon_locks(8) : -1;
		fail_call(now.failing_call, now.spared_calls, EBUSY);
		EXPECT(FIND(), now.expected);
		if (now.again != NULL)
			EXPECT(FIND(), now.again);
		(void)teardown(state);
	}
}

TEST_WITH(a_port_that_cannot_start_leaves_nothing, setup, teardown)
{
	static const char *const calls[] = {"eventfd", "qb_loop_poll_add", "getrandom", "pthread_create",
					    "pthread_create"};

	for (int i = 0; i < 5; i++) {
		fail_call(calls[i], i == 4, EMFILE);
		assert_int_equal(disks_open(&test->config, &disks), -EMFILE);
		fail_call(i < 2 ? calls[i] : NULL, 0, EMFILE);
		assert_true(i >= 2 || external_disks_new(&test->config, 1, &external) == -EMFILE);
	}
	disks_close(NULL);
	external_disks_free(NULL);
}

static const struct extent BLOCK = {0, BLOCK_BYTES}, LARGE = {0, 1 << 17};
static const uint8_t DATA[1 << 17];

#define COPY() MANAGED(.type = EFFECT_COPY, .disks = {1, 2}, .copy = {COPY_ALL, 0, BLOCK_BYTES})
#define WRITE()                                                                                              \
	MANAGED(.type = EFFECT_WRITE, .disks = {2}, .io = {.extents = &BLOCK, .count = 1, .data = DATA})

/* The exit discards the answers of the last effects. */
TEST_WITH(a_disk_is_opened_for_writing_until_that_succeeds, setup, teardown)
{
	now = SEARCHES[0];
	EXPECT(FIND(), now.expected);
	EXPECT(FIND(), now.again);
	EXPECT(FIND(), "scan; " OPENED "found 1, locks 3");
	MANAGED(.type = EFFECT_CLOSE, .disks = {3});
	for (int polls = 0; polls < 10000 && count_locks() > 2; polls++)
		port_test_run_for(test, 1);
	assert_int_equal(count_locks(), 2);
	fail_call("find_open", 0, EROFS);
	EXPECT(WRITE(), "open to write; EROFS");
	fail_call("find_open", 0, EROFS);
	EXPECT(COPY(), "open to write; EROFS");
	EXPECT(COPY(), "open to write; 0");
	EXPECT(COPY(), "0");
	fail_call("find_labels", 0, ENOMEM);
	EXPECT(MANAGED(.type = EFFECT_SURVEY), "scan; in use 1");
	COPY();
	COPY();
	WRITE();
	MANAGED(.type = EFFECT_SURVEY);
	MANAGED(.type = EFFECT_CHECK_IDLE);
	FIND();
}

static const struct target_layout TARGET = {.device = {253, 1},
					    .leg_count = 2,
					    .legs = {{{9, 0}, 0}, {{9, 1}, 0}}};

#define OPEN(id) TABLE(id, .kind = EXTERNAL_IO_OPEN, .target = &TARGET, .log_device = &TARGET.legs[1].device)
#define NO_THREAD                                                                                            \
	"error: cannot start a thread for an external table, which will fail: Too many open files; 0"

TEST_WITH(an_external_table_fails_without_a_thread_or_a_lock, setup, teardown)
{
	for (unsigned id = 1; id <= 2; id++) {
		fail_call("crew_start", 0, EMFILE);
		EXPECT(OPEN(id), NO_THREAD);
	}
	EXPECT(TABLE(1, .kind = EXTERNAL_IO_FLUSH_WRITES), "ENOMEM");
	EXPECT(TABLE(1, .kind = EXTERNAL_IO_CLOSE), "0");
	fail_call("crew_start", 0, EMFILE);
	EXPECT(INSPECT(), "EMFILE");
	EXPECT(INSPECT(), "0");
	fail_call("flock", 1, ENOLCK);
	EXPECT(OPEN(3), "0");
	EXPECT(TABLE(3, .kind = EXTERNAL_IO_FLUSH_WRITES),
	       "error: leg 9:1 of the external table on device 253:1: No locks available; ENOLCK");
	EXPECT(TABLE(3, .kind = EXTERNAL_IO_READ_LOG, .size_bytes = 16384),
	       "error: log device 9:1 of the external table on device 253:1: Input/output error; EIO");
	EXPECT(TABLE(3, .kind = EXTERNAL_IO_CLOSE), "0");
}

TEST_WITH(the_exit_discards_the_operations_of_external_tables, setup, teardown)
{
	EXPECT(OPEN(1), "0");
	EXPECT(TABLE(1, .kind = EXTERNAL_IO_HASH, .size_bytes = 512, .block_bytes = 512), "0");
	TABLE(1, .kind = EXTERNAL_IO_WRITE_LOG, .extents = &LARGE, .extent_count = 1, .data = DATA);
	for (enum external_io kind = 0; kind < EXTERNAL_IO_KINDS; kind++)
		if (kind != EXTERNAL_IO_OPEN && kind != EXTERNAL_IO_CLOSE && kind != EXTERNAL_IO_WRITE_LOG)
			TABLE(1, .kind = kind, .size_bytes = 512, .block_bytes = 512);
	INSPECT();
}

TEST(the_exit_does_not_wait_for_a_former_daemon)
{
	for (uint32_t major = 8; major <= 9; major++) {
		assert_int_equal(setup(state), 0);
		now = SEARCHES[0];
		former_lock = former_daemon_locks(major);
		major == 8 ? FIND() : OPEN(1);
		for (int polls = 0; polls < 10000 && pauses == 0; polls++)
			port_test_run_for(test, 1);
		(void)teardown(state);
		close(former_lock);
	}
}

#define HANGS(device) "warning: I/O to " device " hangs. The next daemon will wait for it"

TEST(the_exit_waits_only_for_the_first_crew_that_hangs)
{
	static const char *const journals[] = {"wait 3; wait 0; wait 0; " HANGS("a disk"),
					       "wait 3; wait 3; wait 0; " HANGS("a disk"),
					       "wait 3; wait 3; wait 3; " HANGS("a disk"),
					       "wait 3; wait 0; " HANGS("a device of an external table"),
					       "wait 3; wait 3; " HANGS("a device of an external table")};

	for (int i = 0; i < 5; i++) {
		assert_int_equal(setup(state), 0);
		now = SEARCHES[0];
		EXPECT(FIND(), now.expected);
		EXPECT(OPEN(1), "0");
		EXPECT(INSPECT(), "0");
		stops_until_hang = i % 3;
		i < 3 ? disks_close(disks) : external_disks_free(external);
		stops_until_hang = -1;
		assert_journal(journals[i]);
		(void)teardown(state);
	}
}
