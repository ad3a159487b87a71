/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Copies to a disk that this test plays: it cannot read anything, and takes its time for each block. */
#include "tests/unit/unit.h"

#include <errno.h>
#include <time.h>

#include "daemon/port/disk/copy.h"
#include "daemon/port/system/block_device.h"

static time_t seconds, seconds_each;
static unsigned reads;

int clock_gettime(clockid_t clock, struct timespec *ret_now)
{
	(void)clock;
	*ret_now = (struct timespec){.tv_sec = seconds};
	return 0;
}

int block_device_read(int fd, void *bytes, size_t size_bytes, uint64_t offset_bytes)
{
	(void)offset_bytes;
	memset(bytes, 0, size_bytes);
	if (fd == COPY_SOURCE)
		return 0;
	seconds += seconds_each;
	reads++;
	return -EIO;
}

int block_device_write(int fd, const void *bytes, size_t size_bytes, uint64_t offset_bytes)
{
	(void)bytes;
	(void)size_bytes;
	(void)offset_bytes;
	assert_int_equal(fd, COPY_TARGET);
	return 0;
}

static struct copy repair_one_piece(time_t each)
{
	static uint8_t buffer[2 * COPY_PIECE_BYTES];
	struct copy copy = {.fds = {COPY_SOURCE, COPY_TARGET},
			    .kind = COPY_UNREADABLE,
			    .size_bytes = COPY_PIECE_BYTES};

	seconds_each = each;
	reads = 0;
	copy_pieces(&copy, buffer);
	return copy;
}

static void unreadable_blocks_are_written_anew(void **state)
{
	struct copy copy = repair_one_piece(0);

	(void)state;
	assert_int_equal(copy.errors[COPY_TARGET], 0);
	assert_int_equal(copy.different_bytes, COPY_PIECE_BYTES);
}

static void a_disk_that_needs_seconds_for_each_has_failed(void **state)
{
	struct copy copy = repair_one_piece(2);

	(void)state;
	assert_int_equal(copy.errors[COPY_TARGET], -EIO);
	assert_in_range(reads, 2, 5);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(unreadable_blocks_are_written_anew),
	    cmocka_unit_test(a_disk_that_needs_seconds_for_each_has_failed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
