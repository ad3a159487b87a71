/* SPDX-License-Identifier: GPL-2.0-or-later */
/* I/O for external tables. The devices are files named "9:N" in the test's directory. */
#include "tests/model/format1.h"
#include "tests/port/port_test.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include "common/bytes.h"
#include "daemon/port/disk/external_disks.h"
#include "daemon/port/disk/io_lock.h"
#include "tests/unit/runner.h"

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
	struct external_device devices[TARGET_LEGS_MAX + 1];
	unsigned device_count; /* that the next open reports */
	uint64_t hashes[3 * 1024];
	size_t hash_count; /* that the next completion has */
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
		if (last.result.kind == EXTERNAL_IO_HASH)
			memcpy(last.hashes, last.result.hashes, last.hash_count * sizeof(*last.hashes));
		if (last.result.kind == EXTERNAL_IO_OPEN)
			memcpy(last.devices, last.result.devices, last.device_count * sizeof(*last.devices));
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

TEST_SETUP(setup);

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
	last.device_count = target->leg_count + 1;
	START(TABLE, .kind = EXTERNAL_IO_OPEN, .target = target, .log_device = &log_device);
	expect(test, TABLE, EXTERNAL_IO_OPEN, 0);
	last.device_count = 0;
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

TEST_WITH(extents_are_written_and_nothing_else, setup, teardown)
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

TEST_WITH(copy_reaches_every_leg_at_its_offset, setup, teardown)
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

TEST_WITH(missing_devices_fail_only_their_operations, setup, teardown)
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
TEST_WITH(legs_are_opened_for_writing_only_to_copy, setup, teardown)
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

/* --- faults of the legs --- */

#define LEGS_WITH_FAULTS 3

/* A range of a leg's file fails, as long as `errors_left` is positive. A flush counts as a write to the byte after the file. */
static struct fault {
	ino_t inode;
	off_t start, end;
	off_t spared; /* a request at this offset succeeds */
	bool spares_reads;
	atomic_int errors_left;
	atomic_uint requests, flushes;
} faults[LEGS_WITH_FAULTS];

static struct fault *fault_of(int fd)
{
	struct stat status;

	for (unsigned leg = 0; leg < LEGS_WITH_FAULTS && fstat(fd, &status) == 0; leg++)
		if (faults[leg].inode == status.st_ino)
			return &faults[leg];
	return NULL;
}

static bool request_fails(int fd, off_t offset, size_t size)
{
	struct fault *fault = fault_of(fd);

	if (fault == NULL)
		return false;
	atomic_fetch_add(offset == DEVICE_BYTES ? &fault->flushes : &fault->requests, 1);
	errno = EIO;
	return offset != fault->spared && offset < fault->end && offset + (off_t)size > fault->start &&
	       atomic_fetch_sub(&fault->errors_left, 1) > 0;
}

/* These three take the place of the C library's. */
ssize_t preadv2(int fd, const struct iovec *vector, int count, off_t offset, int flags)
{
	(void)flags;
	if (fault_of(fd) != NULL && fault_of(fd)->spares_reads)
		return preadv(fd, vector, count, offset);
	return request_fails(fd, offset, vector->iov_len) ? -1 : preadv(fd, vector, count, offset);
}

ssize_t pwritev2(int fd, const struct iovec *vector, int count, off_t offset, int flags)
{
	(void)flags;
	return request_fails(fd, offset, vector->iov_len) ? -1 : pwritev(fd, vector, count, offset);
}

int fdatasync(int fd)
{
	return request_fails(fd, DEVICE_BYTES, 1) ? -1 : fsync(fd);
}

static int teardown_faults(void **state)
{
	memset(faults, 0, sizeof(faults));
	return teardown(state);
}

/* The sectors are relative to the target. */
static void set_fault(const struct port_test *test, unsigned leg, off_t sector, off_t sectors, int errors)
{
	const off_t start = (8 * (leg + 1) + sector) * 512;
	struct stat status;

	assert_int_equal(stat(device_path(test, leg), &status), 0);
	faults[leg] = (struct fault){.inode = status.st_ino,
				     .start = start,
				     .end = start + sectors * 512,
				     .spared = -1,
				     .errors_left = errors};
}

static void set_flush_fault(const struct port_test *test, unsigned leg)
{
	set_fault(test, leg, (off_t)(DEVICE_BYTES / 512) - 8 * (off_t)(leg + 1), 1, INT_MAX);
}

/* Three pieces, of which the last is short. */
#define FIRST_SECTOR 16
#define SECTORS	     5001

static void copy(struct port_test *test, unsigned source, leg_mask_t targets, bool is_durable, int error)
{
	START(TABLE, .kind = EXTERNAL_IO_COPY, .source = source, .targets = targets, .is_durable = is_durable,
	      .offset_bytes = (uint64_t)FIRST_SECTOR * 512, .size_bytes = (uint64_t)SECTORS * 512);
	expect(test, TABLE, EXTERNAL_IO_COPY, error);
}

static void expect_fault(leg_mask_t legs, uint64_t sector, bool is_dead)
{
	assert_int_equal(last.result.failed_legs, legs);
	assert_int_equal(last.result.failed_sector, sector);
	assert_int_equal(last.result.is_dead, is_dead);
}

/* No two sectors are equal, also with different seeds. */
static const uint8_t *fill_leg(const struct port_test *test, unsigned leg, uint32_t seed)
{
	static uint32_t words[3 * MIB / sizeof(uint32_t)];

	for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++)
		words[i] = (uint32_t)i + (seed << 24);
	device_put(test, leg, (size_t)4096 * (leg + 1), words, sizeof(words));
	return (const uint8_t *)words;
}

TEST_WITH(copy_writes_and_flushes_only_its_targets, setup, teardown_faults)
{
	const size_t start = (size_t)FIRST_SECTOR * 512;
	struct port_test *test = *state;
	struct target_layout target = make_target(test, 3);
	const uint8_t *source = fill_leg(test, 1, 1);

	open_table(test, &target);
	for (unsigned leg = 0; leg < 3; leg++)
		set_fault(test, leg, 0, 0, 0);
	copy(test, 1, 0, true, 0);
	assert_int_equal(faults[1].requests, 3);
	assert_int_equal(faults[0].requests, 0);
	copy(test, 1, FIRST_LEG, false, 0);
	assert_memory_equal(device_get(test, 0) + 4096 + start, source + start, (size_t)SECTORS * 512);
	assert_int_equal(faults[0].flushes, 0);
	copy(test, 1, FIRST_LEG, true, 0);
	assert_int_equal(faults[0].flushes, 1);
	assert_int_equal(faults[1].flushes + faults[2].flushes + faults[2].requests, 0);
	close_table(test);
}

TEST_WITH(bad_sector_is_found_with_few_requests, setup, teardown_faults)
{
	static const off_t sectors[] = {0, 1, 2, 1023, 2047, 2048, 2049, 3333, SECTORS - 2, SECTORS - 1};
	struct port_test *test = *state;
	struct target_layout target = make_target(test, 2);

	open_table(test, &target);
	for (unsigned leg = 0; leg < 2; leg++)
		for (size_t i = 0; i < sizeof(sectors) / sizeof(sectors[0]); i++) {
			set_fault(test, 1 - leg, 0, 0, 0);
			set_fault(test, leg, FIRST_SECTOR + sectors[i], 1, INT_MAX);
			copy(test, 0, leg_mask_of(1), false, -EIO);
			expect_fault(leg_mask_of(leg), FIRST_SECTOR + sectors[i], false);
			assert_in_range(faults[leg].requests, 1, 3 + 15);
		}
	close_table(test);
}

TEST_WITH(first_fault_of_the_lowest_leg_is_reported, setup, teardown_faults)
{
	const size_t start = (size_t)FIRST_SECTOR * 512;
	struct port_test *test = *state;
	struct target_layout target = make_target(test, 3);
	const uint8_t *source = fill_leg(test, 0, 1);

	open_table(test, &target);
	set_fault(test, 1, 1500, 3000, INT_MAX);
	set_fault(test, 2, 100, 1, INT_MAX);
	copy(test, 0, leg_mask_further(3), false, -EIO);
	expect_fault(leg_mask_further(3), 1500, false);
	/* The search has written up to the fault, and only the source's data. */
	assert_memory_equal(device_get(test, 1) + 8192 + start, source + start, (size_t)1500 * 512 - start);
	close_table(test);
}

TEST_WITH(dead_leg_gets_few_more_requests, setup, teardown_faults)
{
	struct port_test *test = *state;
	struct target_layout target = make_target(test, 2);

	open_table(test, &target);
	for (unsigned leg = 0; leg < 2; leg++) {
		set_fault(test, 1 - leg, 0, 0, 0);
		set_fault(test, leg, 0, FIRST_SECTOR + SECTORS, INT_MAX);
		copy(test, 1, FIRST_LEG, false, -EIO);
		expect_fault(leg_mask_of(leg), FIRST_SECTOR, true);
		assert_in_range(faults[leg].requests, 1 + 2, 3 + 3);
	}
	close_table(test);
}

TEST_WITH(readable_target_is_dead_only_if_it_takes_no_write, setup, teardown_faults)
{
	struct port_test *test = *state;
	struct target_layout target = make_target(test, 2);

	open_table(test, &target);
	for (off_t chunk = 0; chunk < 4; chunk++) {
		set_fault(test, 0, 0, FIRST_SECTOR + SECTORS, INT_MAX);
		faults[0].spares_reads = true;
		faults[0].spared = chunk == 0 ? -1 : faults[0].start + FIRST_SECTOR * 512 + chunk * 65536;
		copy(test, 1, FIRST_LEG, false, -EIO);
		expect_fault(FIRST_LEG, FIRST_SECTOR, chunk == 0);
	}
	close_table(test);
}

TEST_WITH(transient_error_fails_the_copy_at_its_request, setup, teardown_faults)
{
	struct port_test *test = *state;
	struct target_layout target = make_target(test, 2);

	open_table(test, &target);
	set_fault(test, 1, 3000, 1, 1);
	copy(test, 0, leg_mask_of(1), false, -EIO);
	expect_fault(leg_mask_of(1), FIRST_SECTOR + 2048, false);
	copy(test, 0, leg_mask_of(1), false, 0);
	assert_int_equal(last.result.failed_legs, 0);
	close_table(test);
}

TEST_WITH(failed_flush_names_its_legs, setup, teardown_faults)
{
	struct port_test *test = *state;
	struct target_layout target = make_target(test, 3);

	open_table(test, &target);
	set_flush_fault(test, 0);
	set_flush_fault(test, 2);
	for (enum external_io kind = EXTERNAL_IO_FLUSH_WRITES; kind <= EXTERNAL_IO_FLUSH_COPIES; kind++) {
		START(TABLE, .kind = kind);
		expect(test, TABLE, kind, -EIO);
		assert_int_equal(last.result.failed_legs, FIRST_LEG | leg_mask_of(2));
	}
	copy(test, 0, leg_mask_further(3), true, -EIO);
	expect_fault(leg_mask_of(2), FIRST_SECTOR, false);
	close_table(test);
}

/* --- hashes --- */

TEST_WITH(hashes_show_the_blocks_that_differ_or_are_unreadable, setup, teardown_faults)
{
	const size_t blocks = 2 * MIB / 4096 + 1;
	struct port_test *test = *state;
	struct target_layout target = make_target(test, 3);

	open_table(test, &target);
	for (unsigned leg = 0; leg < 3; leg++)
		fill_leg(test, leg, 1);
	/* Block 512 is the last one, and has one sector. */
	device_put(test, 1, 2 * 4096 + 8192 + 2 * MIB + 500, "other", 5);
	device_put(test, 2, 3 * 4096 + 8192 + 2 * MIB + 512, "beyond", 6);
	set_fault(test, 0, 16 + 8 * 300 + 7, 1, INT_MAX);
	set_fault(test, 2, 16 + 8 * 240, 8 * 8, INT_MAX); /* the rest of that piece is given up */
	last.hash_count = 3 * blocks;
	START(TABLE, .kind = EXTERNAL_IO_HASH, .offset_bytes = 8192, .size_bytes = 2 * MIB + 512,
	      .block_bytes = 4096);
	expect(test, TABLE, EXTERNAL_IO_HASH, 0);
	for (size_t block = 0; block < blocks; block++) {
		const uint64_t *hashes = &last.hashes[3 * block];
		const uint64_t right = hashes[block == 300 ? 1 : 0];

		assert_int_not_equal(right, EXTERNAL_HASH_UNREADABLE);
		assert_int_equal(hashes[0], block == 300 ? EXTERNAL_HASH_UNREADABLE : right);
		assert_int_equal(hashes[1] == right, block != 512);
		assert_int_equal(hashes[2], block >= 240 && block < 256 ? EXTERNAL_HASH_UNREADABLE : right);
	}
	close_table(test);
}

/* --- samples --- */

#define SAMPLE_REGION_BYTES 65536

/* Compares legs 0 and 2. The region `dirty` is due, unless it is negative. */
static bool differs(struct port_test *test, uint64_t equal_bytes, int dirty, int error)
{
	struct region_set due = REGION_SET_EMPTY;

	if (dirty >= 0)
		(void)region_set_add(&due, (region_t)dirty);
	START(TABLE, .kind = EXTERNAL_IO_SAMPLE, .targets = leg_mask_of(2), .size_bytes = 3 * MIB,
	      .due = &due, .region_bytes = SAMPLE_REGION_BYTES, .equal_bytes = equal_bytes);
	region_set_fini(&due);
	expect(test, TABLE, EXTERNAL_IO_SAMPLE, error);
	return last.result.differing_legs == leg_mask_of(2);
}

TEST_WITH(legs_differ_if_one_sampled_block_of_a_clean_region_does, setup, teardown_faults)
{
	const size_t last_head_block = (size_t)63 * 4096;
	struct port_test *test = *state;
	struct target_layout target = make_target(test, 3);
	const uint8_t *data;
	uint8_t ones[16384];

	memset(ones, 0xff, sizeof(ones));
	open_table(test, &target);
	device_put(test, 0, 4096, ones, sizeof(ones));
	assert_false(differs(test, UINT64_MAX, -1, 0));
	data = fill_leg(test, 2, 2);
	assert_false(differs(test, 0, -1, 0));
	assert_int_equal(last.result.unrelated_legs, leg_mask_of(2));

	device_put(test, 0, 4096, data, 3 * MIB);
	assert_false(differs(test, UINT64_MAX, -1, 0));
	device_put(test, 0, 4096 + last_head_block, ones, 4096);
	assert_true(differs(test, UINT64_MAX, -1, 0));
	assert_false(differs(test, last_head_block, -1, 0));
	assert_false(differs(test, UINT64_MAX, 3, 0));
	assert_int_equal(last.result.unrelated_legs, 0);
	device_put(test, 0, 4096 + 3 * MIB - sizeof(ones), ones, sizeof(ones));
	assert_true(differs(test, UINT64_MAX, 3, 0));

	set_fault(test, 0, 16, 1, INT_MAX);
	assert_false(differs(test, UINT64_MAX, -1, -EIO));
	assert_int_equal(last.result.failed_legs, FIRST_LEG);
	close_table(test);
}

static leg_mask_t mislabelled(struct port_test *test, int error)
{
	START(TABLE, .kind = EXTERNAL_IO_LABELS, .targets = leg_mask_further(3), .size_bytes = 3 * MIB);
	expect(test, TABLE, EXTERNAL_IO_LABELS, error);
	return last.result.differing_legs;
}

/* The label is that of swap space: a version, the last page, a UUID, and a signature. */
TEST_WITH(labels_differ_by_type_or_uuid_at_the_offset_of_each_leg, setup, teardown_faults)
{
	struct port_test *test = *state;
	struct target_layout target = make_target(test, 3);
	uint8_t page[4096] = {[1024] = 1, [1028] = 100, [1036] = 7, [4086] = 'S', 'W', 'A', 'P',
			      'S',	  'P',		'A',	    'C',	  'E', '2'};

	open_table(test, &target);
	assert_int_equal(mislabelled(test, 0), 0);
	for (unsigned leg = 0; leg < 2; leg++)
		device_put(test, leg, target.legs[leg].offset_sectors * 512, page, sizeof(page));
	assert_int_equal(mislabelled(test, 0), leg_mask_of(2));
	device_put(test, 2, target.legs[2].offset_sectors * 512, page, sizeof(page));
	page[1036]++;
	device_put(test, 1, target.legs[1].offset_sectors * 512, page, sizeof(page));
	assert_int_equal(mislabelled(test, 0), leg_mask_of(1));
	set_fault(test, 1, 0, 1, INT_MAX);
	assert_int_equal(mislabelled(test, -EIO), 0);
	assert_int_equal(last.result.failed_legs, leg_mask_of(1));
	close_table(test);
}

/* --- what an open reveals --- */

TEST_WITH(open_describes_the_legs_and_the_log_device, setup, teardown_faults)
{
	struct port_test *test = *state;
	struct target_layout target = make_target(test, 4);
	const struct external_device *devices = last.devices;

	target.legs[2].device = target.legs[0].device;
	assert_int_equal(unlink(device_path(test, 3)), 0);
	assert_int_equal(chmod(device_path(test, LOG_MINOR), 0400), 0);
	open_table(test, &target);
	assert_true(devices[0].disk != 0 && devices[0].disk == devices[2].disk);
	assert_true(devices[1].disk != devices[0].disk && devices[4].disk != devices[0].disk);
	assert_int_equal(devices[2].start_sector, 24);
	assert_int_equal(devices[2].size_sectors, DEVICE_BYTES / 512);
	assert_int_equal(devices[2].identity, 0);
	assert_int_equal(devices[3].disk, 0);
	assert_true(devices[4].is_read_only && !devices[0].is_read_only);
	close_table(test);
	start_inspect(TABLE, log_device, false);
	port_test_run_calls(test, test->calls + 1);
	assert_true(last.inspection.is_read_only);
}

/* --- other daemons and other tables --- */

TEST_WITH(open_waits_for_a_killed_daemons_io, setup, teardown)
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
TEST_WITH(hung_device_delays_no_other_table, setup, teardown)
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

TEST_WITH(inspection_reports_size_or_error, setup, teardown)
{
	struct port_test *test = *state;

	assert_string_equal(inspect(test, true), "");
	assert_int_equal(last.inspection.error, -ENOENT);
	device_put(test, LOG_MINOR, 0, "anything", 8);
	assert_string_equal(inspect(test, true), "");
	assert_int_equal(last.inspection.error, 0);
	assert_int_equal(last.inspection.size_bytes, DEVICE_BYTES);
	assert_int_equal(last.inspection.block_bytes, 512);
	assert_false(last.inspection.is_read_only);
	assert_int_equal(truncate(device_path(test, LOG_MINOR), 1024), 0);
	assert_string_equal(inspect(test, true), "");
	assert_int_equal(last.inspection.size_bytes, 1024);
}

TEST_WITH(log_header_takes_precedence_over_old_signatures, setup, teardown)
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

TEST_WITH(partition_table_is_recognised, setup, teardown)
{
	const uint8_t partition[16] = {[4] = 0x83, [8] = 64, [12] = 64};
	struct port_test *test = *state;

	device_put(test, LOG_MINOR, 446, partition, sizeof(partition));
	device_put(test, LOG_MINOR, 510, "\x55\xaa", 2);
	assert_string_equal(inspect(test, true), "a dos partition table");
}

TEST_WITH(label_in_the_last_block_is_recognised, setup, teardown)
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
