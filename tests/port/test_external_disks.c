/* SPDX-License-Identifier: GPL-2.0-or-later */
/* I/O for external tables. The devices are files named "9:N" in the test's directory. */
#include "tests/port/port_test.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/bytes.h"
#include "daemon/port/disk/external_disks.h"
#include "daemon/port/disk/io_lock.h"
#include "protocol/disk/superblock_v1.h"

#define MIB	     ((size_t)1024 * 1024)
#define DEVICE_BYTES (4 * MIB)
#define DAEMON	     1
#define TABLE	     7
#define LOG_MINOR    20

static const struct device_id log_device = {9, LOG_MINOR};

/* The last completion. */
static struct {
	uint64_t table;
	struct external_io_result result;
	uint8_t bytes[4096];
	struct external_inspection inspection;
	char content[128];
} last;

static struct external_disks *disks;

static void on_event(void *context, const struct event *event)
{
	last.table = event->token;
	if (event->type == EVENT_TABLE_IO) {
		last.result = *event->table_io;
		if (last.result.bytes != NULL)
			memcpy(last.bytes, last.result.bytes, sizeof(last.bytes));
	} else {
		assert_int_equal(event->type, EVENT_INSPECTED);
		last.inspection = *event->inspected;
		(void)snprintf(last.content, sizeof(last.content), "%s",
			       last.inspection.content ? last.inspection.content : "");
	}
	port_test_called(context);
}

#define START(table, ...)                                                                                    \
	external_disks_perform(disks,                                                                        \
			       &(struct effect){.type = EFFECT_TABLE_IO,                                     \
						.token = (table),                                            \
						.table_io = &(struct external_io_request){__VA_ARGS__}})

static void start_inspect(uint64_t table, struct device_id device, bool read_content)
{
	external_disks_perform(disks,
			       &(struct effect){.type = EFFECT_INSPECT,
						.token = table,
						.inspect = {device.major, device.minor, read_content}});
}

static int setup(void **state)
{
	struct port_test *test;

	(void)port_test_setup(state);
	test = *state;
	test->config.sink.post = on_event;
	test->config.disks_dir = test->dir;
	return external_disks_new(&test->config, DAEMON, &disks);
}

static int teardown(void **state)
{
	external_disks_free(disks);
	return port_test_teardown(state);
}

static const char *device_path(const struct port_test *test, unsigned minor)
{
	char name[16];

	(void)snprintf(name, sizeof(name), "9:%u", minor);
	return port_test_path(test, name);
}

/* Creates the device if necessary. */
static void device_put(const struct port_test *test, unsigned minor, size_t offset, const void *bytes,
		       size_t size)
{
	int fd = open(device_path(test, minor), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

	assert_int_equal(ftruncate(fd, DEVICE_BYTES), 0);
	assert_int_equal(pwrite(fd, bytes, size, (off_t)offset), size);
	close(fd);
}

static const uint8_t *device_get(const struct port_test *test, unsigned minor)
{
	static uint8_t bytes[DEVICE_BYTES];

	port_test_read(test, strrchr(device_path(test, minor), '/') + 1, bytes, sizeof(bytes));
	return bytes;
}

/* Leg N is device 9:N, and starts 4 KiB later than the one before. */
static struct target_layout make_target(const struct port_test *test, unsigned legs)
{
	struct target_layout target = {.leg_count = legs};

	for (unsigned leg = 0; leg < legs; leg++) {
		device_put(test, leg, 0, "", 0);
		target.legs[leg] = (struct target_leg){{9, leg}, 8 * (leg + 1)};
	}
	device_put(test, LOG_MINOR, 0, "", 0);
	return target;
}

static void expect(struct port_test *test, uint64_t table, enum external_io kind, int error)
{
	port_test_run_calls(test, test->calls + 1);
	assert_int_equal(last.table, table);
	assert_int_equal(last.result.kind, kind);
	assert_int_equal(last.result.error, error);
}

static void open_table(struct port_test *test, const struct target_layout *target)
{
	START(TABLE, .kind = EXTERNAL_IO_OPEN, .target = target, .log_device = &log_device);
	expect(test, TABLE, EXTERNAL_IO_OPEN, 0);
}

static void close_table(struct port_test *test)
{
	START(TABLE, .kind = EXTERNAL_IO_CLOSE);
	expect(test, TABLE, EXTERNAL_IO_CLOSE, 0);
}

static bool is_zero(const uint8_t *bytes, size_t size)
{
	return bytes[0] == 0 && memcmp(bytes, bytes + 1, size - 1) == 0;
}

/* --- the log device --- */

static void extents_are_written_and_nothing_else(void **state)
{
	static uint8_t data[MIB];
	const struct extent small[] = {{512, 512}, {2048, 1024}}, large = {MIB, MIB};
	struct port_test *test = *state;
	struct target_layout target = make_target(test, 2);
	const uint8_t *log;

	for (size_t i = 0; i < sizeof(data); i++)
		data[i] = (uint8_t)(i % 251 + 1);
	open_table(test, &target);
	assert_int_equal(last.result.block_bytes, 512);
	START(TABLE, .kind = EXTERNAL_IO_WRITE_LOG, .extents = &large, .extent_count = 1, .data = data);
	expect(test, TABLE, EXTERNAL_IO_WRITE_LOG, 0);
	START(TABLE, .kind = EXTERNAL_IO_WRITE_LOG, .extents = small, .extent_count = 2, .data = data);
	expect(test, TABLE, EXTERNAL_IO_WRITE_LOG, 0);
	log = device_get(test, LOG_MINOR);
	assert_memory_equal(log + 512, data, 512);
	assert_memory_equal(log + 2048, data + 512, 1024);
	assert_memory_equal(log + MIB, data, MIB);
	assert_true(is_zero(log, 512) && is_zero(log + 1024, 1024) && is_zero(log + 3072, MIB - 3072));
	START(TABLE, .kind = EXTERNAL_IO_READ_LOG, .size_bytes = sizeof(last.bytes));
	expect(test, TABLE, EXTERNAL_IO_READ_LOG, 0);
	assert_memory_equal(last.bytes, log, sizeof(last.bytes));
	START(TABLE, .kind = EXTERNAL_IO_READ_LOG, .size_bytes = 2 * DEVICE_BYTES);
	expect(test, TABLE, EXTERNAL_IO_READ_LOG, -EIO);
	assert_null(last.result.bytes);
	close_table(test);
}

/* --- the legs --- */

static void copy_reaches_every_leg_at_its_offset(void **state)
{
	enum { OFFSET = 8192, SIZE = 2 * MIB + 512 };
	static uint8_t source[DEVICE_BYTES];
	struct port_test *test = *state;
	struct target_layout target = make_target(test, TARGET_LEGS_MAX);

	for (size_t i = 0; i < sizeof(source); i++)
		source[i] = (uint8_t)(i % 251 + 1);
	device_put(test, 0, 0, source, sizeof(source));
	open_table(test, &target);
	START(TABLE, .kind = EXTERNAL_IO_COPY, .targets = leg_mask_further(target.leg_count),
	      .offset_bytes = OFFSET, .size_bytes = SIZE);
	expect(test, TABLE, EXTERNAL_IO_COPY, 0);
	START(TABLE, .kind = EXTERNAL_IO_FLUSH_COPIES);
	expect(test, TABLE, EXTERNAL_IO_FLUSH_COPIES, 0);
	for (unsigned leg = 1; leg < TARGET_LEGS_MAX; leg++) {
		const uint8_t *bytes = device_get(test, leg);
		size_t start = 4096 * (leg + 1) + OFFSET;

		assert_memory_equal(bytes + start, source + 4096 + OFFSET, SIZE);
		assert_true(is_zero(bytes, start) &&
			    is_zero(bytes + start + SIZE, DEVICE_BYTES - start - SIZE));
	}
	assert_memory_equal(device_get(test, 0), source, sizeof(source));
	START(TABLE, .kind = EXTERNAL_IO_COPY, .targets = leg_mask_further(target.leg_count),
	      .offset_bytes = 2 * MIB, .size_bytes = 3 * MIB);
	expect(test, TABLE, EXTERNAL_IO_COPY, -EIO);
	close_table(test);
}

static void missing_devices_fail_only_their_operations(void **state)
{
	const struct extent extent = {0, 512};
	struct port_test *test = *state;
	struct target_layout target = make_target(test, 3);

	assert_int_equal(unlink(device_path(test, 2)), 0);
	open_table(test, &target);
	START(TABLE, .kind = EXTERNAL_IO_COPY, .targets = leg_mask_further(target.leg_count),
	      .offset_bytes = 0, .size_bytes = 4096);
	expect(test, TABLE, EXTERNAL_IO_COPY, -ENOENT);
	START(TABLE, .kind = EXTERNAL_IO_FLUSH_WRITES);
	expect(test, TABLE, EXTERNAL_IO_FLUSH_WRITES, -ENOENT);
	START(TABLE, .kind = EXTERNAL_IO_WRITE_LOG, .extents = &extent, .extent_count = 1,
	      .data = last.bytes);
	expect(test, TABLE, EXTERNAL_IO_WRITE_LOG, 0);
	close_table(test);

	target.leg_count = 2;
	assert_int_equal(unlink(device_path(test, LOG_MINOR)), 0);
	open_table(test, &target);
	START(TABLE, .kind = EXTERNAL_IO_READ_LOG, .size_bytes = 4096);
	expect(test, TABLE, EXTERNAL_IO_READ_LOG, -ENOENT);
	START(TABLE, .kind = EXTERNAL_IO_WRITE_LOG, .extents = &extent, .extent_count = 1,
	      .data = last.bytes);
	expect(test, TABLE, EXTERNAL_IO_WRITE_LOG, -ENOENT);
	START(TABLE, .kind = EXTERNAL_IO_COPY, .targets = leg_mask_further(target.leg_count),
	      .offset_bytes = 0, .size_bytes = 4096);
	expect(test, TABLE, EXTERNAL_IO_COPY, 0);
	close_table(test);
}

/* udev watches for the same event. */
static void legs_are_opened_for_writing_only_to_copy(void **state)
{
	struct port_test *test = *state;
	struct target_layout target = make_target(test, 2);
	struct pollfd watch = {.fd = inotify_init1(IN_CLOEXEC), .events = POLLIN};

	assert_true(inotify_add_watch(watch.fd, device_path(test, 1), IN_CLOSE_WRITE) >= 0);
	for (int copies = 0; copies <= 1; copies++) {
		open_table(test, &target);
		START(TABLE, .kind = EXTERNAL_IO_FLUSH_WRITES);
		expect(test, TABLE, EXTERNAL_IO_FLUSH_WRITES, 0);
		if (copies) {
			START(TABLE, .kind = EXTERNAL_IO_COPY, .targets = leg_mask_further(target.leg_count),
			      .offset_bytes = 0, .size_bytes = 4096);
			expect(test, TABLE, EXTERNAL_IO_COPY, 0);
		}
		close_table(test);
		assert_int_equal(poll(&watch, 1, 0), copies);
	}
	close(watch.fd);
}

/* --- other daemons and other tables --- */

static void open_waits_for_a_killed_daemons_io(void **state)
{
	struct port_test *test = *state;
	struct target_layout target = make_target(test, 2);
	const unsigned minors[] = {0, 1, LOG_MINOR};

	for (size_t i = 0; i < sizeof(minors) / sizeof(minors[0]); i++) {
		const struct io_lock other = {.run_dir = test->dir,
					      .daemon = DAEMON + 1,
					      .major = 9,
					      .minor = minors[i]};
		int fd = io_lock_take(&other);
		unsigned calls = test->calls;

		assert_true(fd >= 0);
		START(TABLE, .kind = EXTERNAL_IO_OPEN, .target = &target, .log_device = &log_device);
		port_test_run_for(test, 40);
		assert_int_equal(test->calls, calls);
		close(fd);
		expect(test, TABLE, EXTERNAL_IO_OPEN, 0);
		assert_true(io_lock_is_foreign(&other));
		close_table(test);
		assert_false(io_lock_is_foreign(&other));
	}
}

/* Opening a FIFO blocks until it has a writer. */
static void hung_device_delays_no_other_table(void **state)
{
	struct port_test *test = *state;
	struct target_layout target = make_target(test, 2), hung = target;
	int writer;

	hung.legs[1].device.minor = 30;
	assert_int_equal(mkfifo(device_path(test, 30), 0600), 0);
	START(TABLE + 1, .kind = EXTERNAL_IO_OPEN, .target = &hung, .log_device = NULL);
	start_inspect(TABLE + 2, hung.legs[1].device, true);
	start_inspect(TABLE, log_device, true);
	port_test_run_calls(test, 1);
	assert_int_equal(last.table, TABLE);
	open_table(test, &target);
	START(TABLE, .kind = EXTERNAL_IO_COPY, .targets = leg_mask_further(target.leg_count),
	      .offset_bytes = 0, .size_bytes = 4096);
	expect(test, TABLE, EXTERNAL_IO_COPY, 0);
	close_table(test);
	writer = open(device_path(test, 30), O_RDWR | O_CLOEXEC);
	port_test_run_calls(test, test->calls + 2);
	close(writer);
}

/* --- inspection --- */

static const char *inspect(struct port_test *test, bool read_content)
{
	start_inspect(TABLE, log_device, read_content);
	port_test_run_calls(test, test->calls + 1);
	assert_int_equal(last.inspection.content == NULL, last.content[0] == '\0');
	return last.content;
}

static void put_log_header(const struct port_test *test, uint32_t version)
{
	uint8_t header[8];

	bytes_put_u32(header, 0x4D695272);
	bytes_put_u32(header + 4, version);
	device_put(test, LOG_MINOR, 0, header, sizeof(header));
}

static void inspection_reports_size_or_error(void **state)
{
	struct port_test *test = *state;

	assert_string_equal(inspect(test, true), "");
	assert_int_equal(last.inspection.error, -ENOENT);
	device_put(test, LOG_MINOR, 0, "anything", 8);
	assert_string_equal(inspect(test, true), "");
	assert_int_equal(last.inspection.error, 0);
	assert_int_equal(last.inspection.size_bytes, DEVICE_BYTES);
	assert_int_equal(last.inspection.block_bytes, 512);
	assert_int_equal(truncate(device_path(test, LOG_MINOR), 1024), 0);
	assert_string_equal(inspect(test, true), "");
	assert_int_equal(last.inspection.size_bytes, 1024);
}

static void log_header_takes_precedence_over_old_signatures(void **state)
{
	struct port_test *test = *state;
	uint8_t swap[8];

	bytes_put_u32(swap, 1);	       /* version */
	bytes_put_u32(swap + 4, 1000); /* last page */
	device_put(test, LOG_MINOR, 1024, swap, sizeof(swap));
	device_put(test, LOG_MINOR, 4096 - 10, "SWAPSPACE2", 10);
	assert_string_equal(inspect(test, true), "swap");
	assert_string_equal(inspect(test, false), "");
	for (uint32_t version = 1; version <= 2; version++) {
		put_log_header(test, version);
		assert_string_equal(inspect(test, true), "");
	}
	put_log_header(test, 3);
	assert_non_null(strstr(inspect(test, true), "unknown version"));
}

static void partition_table_is_recognised(void **state)
{
	const uint8_t partition[16] = {[4] = 0x83, [8] = 64, [12] = 64};
	struct port_test *test = *state;

	device_put(test, LOG_MINOR, 446, partition, sizeof(partition));
	device_put(test, LOG_MINOR, 510, "\x55\xaa", 2);
	assert_string_equal(inspect(test, true), "a dos partition table");
}

static void label_in_the_last_block_is_recognised(void **state)
{
	struct superblock label = {.mirror = {{1}},
				   .name = "data",
				   .legs = {{.disk = {{2}}}, {.disk = {{3}}}},
				   .slots = SLOTS_MAX,
				   .generation = superblock_generation_after(0, 1, SLOTS_MAX)};
	struct port_test *test = *state;
	uint8_t block[BLOCK_BYTES];

	superblock_list_legs(&label, 2);
	assert_int_equal(superblock_lay_out(&label, 1024 * MIB), 0);
	superblock_encode(&label, block);
	device_put(test, LOG_MINOR, SUPERBLOCK_AREA_BYTES - BLOCK_BYTES, block, sizeof(block));
	assert_string_equal(inspect(test, true), "a leg of the managed mirror data");
	device_put(test, LOG_MINOR, SUPERBLOCK_AREA_BYTES - BLOCK_BYTES + 100, "damage", 6);
	assert_string_equal(inspect(test, true), "a leg of a managed mirror");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(extents_are_written_and_nothing_else, setup, teardown),
	    cmocka_unit_test_setup_teardown(copy_reaches_every_leg_at_its_offset, setup, teardown),
	    cmocka_unit_test_setup_teardown(missing_devices_fail_only_their_operations, setup, teardown),
	    cmocka_unit_test_setup_teardown(legs_are_opened_for_writing_only_to_copy, setup, teardown),
	    cmocka_unit_test_setup_teardown(open_waits_for_a_killed_daemons_io, setup, teardown),
	    cmocka_unit_test_setup_teardown(hung_device_delays_no_other_table, setup, teardown),
	    cmocka_unit_test_setup_teardown(inspection_reports_size_or_error, setup, teardown),
	    cmocka_unit_test_setup_teardown(log_header_takes_precedence_over_old_signatures, setup, teardown),
	    cmocka_unit_test_setup_teardown(partition_table_is_recognised, setup, teardown),
	    cmocka_unit_test_setup_teardown(label_in_the_last_block_is_recognised, setup, teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
