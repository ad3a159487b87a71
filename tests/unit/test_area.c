/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "tests/unit/unit.h"

#include <errno.h>
#include <xxhash.h>

#include "common/bytes.h"
#include "protocol/disk/slot.h"
#include "protocol/extension.h"

#define NODE 3

/* --- the header --- */

static struct slot_header header_in_use(void)
{
	struct slot_header header = {
	    .state = SLOT_IN_USE,
	    .machine = 0x1111,
	    .boot = 0x2222,
	    .life = 0x3333,
	    .lock = {.first = 100, .count = 20},
	    .reconnect_open = true,
	    .vote = 9,
	};

	header.adopted[0] = 0x4444;
	header.adopted[SLOTS_MAX - 1] = UINT64_MAX;
	return header;
}

static void assert_headers_equal(const struct slot_header *a, const struct slot_header *b)
{
	assert_int_equal(a->state, b->state);
	assert_true(a->machine == b->machine);
	assert_true(a->boot == b->boot);
	assert_true(a->life == b->life);
	assert_int_equal(a->lock.first, b->lock.first);
	assert_int_equal(a->lock.count, b->lock.count);
	assert_int_equal(a->reconnect_open, b->reconnect_open);
	assert_true(a->vote == b->vote);
	assert_memory_equal(a->adopted, b->adopted, sizeof(a->adopted));
}

static void assert_header_kept(const struct slot_header *header)
{
	struct slot_header back;
	uint8_t block[BLOCK_BYTES];

	slot_header_encode(header, NODE, block);
	assert_int_equal(slot_header_decode(block, NODE, &back), 0);
	assert_headers_equal(&back, header);
}

/* What cannot be read is in use by nobody known, and locks everything. */
static void assert_header_refused(const uint8_t block[BLOCK_BYTES])
{
	struct slot_header header = header_in_use(), unknown = {.state = SLOT_IN_USE};

	assert_int_equal(slot_header_decode(block, NODE, &header), -EBADMSG);
	assert_int_not_equal(header.life, 0);
	unknown.life = unknown.boot = header.life;
	unknown.lock.count = LOG_REGIONS_MAX;
	assert_headers_equal(&header, &unknown);
}

static void fix_checksum(uint8_t *block)
{
	bytes_put_u64(block + 504, XXH3_64bits(block, 504));
}

static void test_disk_keeps_header(void **state)
{
	(void)state;
	struct slot_header header = header_in_use();

	assert_header_kept(&header);
	header.state = SLOT_LEFT;
	header.lock = (struct window){.count = 0};
	assert_header_kept(&header);
	header.lock = (struct window){.first = 0, .count = UINT32_MAX};
	assert_header_kept(&header);
	header.lock = (struct window){.first = UINT32_MAX - 1, .count = 1};
	assert_header_kept(&header);
	header = (struct slot_header){.state = SLOT_EMPTY};
	assert_header_kept(&header);
}

static void test_header_format(void **state)
{
	(void)state;
	static const char expected[] = "mirrorlogd area \3\0\0\0\1"
				       "\x11\x11\0\0\0\0\0\0"
				       "\x22\x22\0\0\0\0\0\0"
				       "\x33\x33\0\0\0\0\0\0"
				       "\x64\0\0\0\x14\0\0\0\1"
				       "\x09\0\0\0\0\0\0\0"
				       "\x44\x44\0\0\0\0\0\0";
	struct slot_header header = header_in_use();
	uint8_t block[BLOCK_BYTES], zeroes[BLOCK_BYTES] = {0};
	size_t size = sizeof(expected) - 1, last = size + (SLOTS_MAX - 2) * 8;

	slot_header_encode(&header, NODE, block);
	assert_memory_equal(block, expected, size);
	assert_memory_equal(block + size, zeroes, last - size);
	assert_true(bytes_get_u64(block + last) == UINT64_MAX);
	assert_memory_equal(block + last + 8, zeroes, 504 - last - 8);
	assert_true(bytes_get_u64(block + 504) == XXH3_64bits(block, 504));
	assert_memory_equal(block + 1024, zeroes, BLOCK_BYTES - 1024);
}

static void test_zeroes_are_an_empty_area(void **state)
{
	(void)state;
	static const struct slot_header empty = {.state = SLOT_EMPTY};
	uint8_t block[BLOCK_BYTES] = {0};
	struct slot_header header = header_in_use();

	assert_int_equal(slot_header_decode(block, NODE, &header), 0);
	assert_headers_equal(&header, &empty);
	block[100] = 1;
	assert_header_refused(block);
}

static void test_torn_header(void **state)
{
	(void)state;
	struct slot_header header = header_in_use();
	uint8_t block[BLOCK_BYTES], torn[BLOCK_BYTES];

	slot_header_encode(&header, NODE, block);
	for (size_t at = 0; at < 512; at++) {
		memcpy(torn, block, BLOCK_BYTES);
		torn[at] ^= 0x10;
		assert_header_refused(torn);
	}
	memset(block + 512, 0xff, BLOCK_BYTES - 512); /* this part does not matter */
	assert_int_equal(slot_header_decode(block, NODE, &header), 0);
}

static void test_header_of_another_node(void **state)
{
	(void)state;
	struct slot_header header = header_in_use();
	uint8_t block[BLOCK_BYTES];

	slot_header_encode(&header, NODE + 1, block);
	assert_header_refused(block);
}

static void test_header_fields_out_of_range(void **state)
{
	(void)state;
	static const struct {
		size_t offset, size;
		uint64_t value;
	} bad[] = {
	    {20, 1, SLOT_STATES_END}, /* state */
	    {37, 8, 0},		      /* in use, but no life */
	    {45, 4, UINT32_MAX - 19}, /* the end of the lock is beyond LOG_REGIONS_MAX */
	    {49, 4, 0},		      /* a lock on nothing that begins somewhere */
	    {53, 1, 2},		      /* reconnect open */
	    {318, 1, 1},	      /* after the last field */
	};
	struct slot_header header = header_in_use();

	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
		uint8_t block[BLOCK_BYTES], bytes[8];
		slot_header_encode(&header, NODE, block);
		bytes_put_u64(bytes, bad[i].value);
		memcpy(block + bad[i].offset, bytes, bad[i].size);
		fix_checksum(block);
		assert_header_refused(block);
	}
}

static void test_malformed_records_are_ignored(void **state)
{
	static const uint8_t records[][9] = {
	    {EXTENSION_LOSS, 0, 5, 0, 7, 0, 0, 0, 2}, /* no boolean */
	    {EXTENSION_LOSS, 0, 5, 0, 0, 0, 0, 0, 1}, /* cleared, but never raised */
	    {EXTENSION_SCOPE, 0, 5, 0, 1},	      /* half a window */
	    {EXTENSION_SCOPE, 0, 5, 0, SCOPE_WINDOWS + 1},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(records) / sizeof(records[0]); i++) {
		const struct extension extension = {.records = records[i],
						    .records_bytes = sizeof(records[i])};
		struct slot_header header = header_in_use();
		uint8_t block[BLOCK_BYTES];

		slot_header_encode(&header, NODE, block);
		extension_sector_encode(&extension, block);
		assert_int_equal(slot_header_decode(block, NODE, &header), 0);
		assert_false(header.alarm.raised_s != 0 || header.alarm.is_cleared ||
			     header.scope.is_recorded);
	}
}

/* --- the bitmaps --- */

static void test_first_bits(void **state)
{
	(void)state;
	struct region_set set = REGION_SET_EMPTY;
	uint8_t block[BLOCK_BYTES], zeroes[BLOCK_BYTES] = {0};

	region_set_add(&set, 0);
	region_set_add(&set, 9);
	region_set_add_range(&set, 20, 36);
	slot_bits_encode(&set, 0, block);
	static const uint8_t expected[] = {0x01, 0x02, 0xf0, 0xff, 0x0f};
	assert_memory_equal(block, expected, sizeof(expected));
	assert_memory_equal(block + sizeof(expected), zeroes, BLOCK_BYTES - sizeof(expected));
	slot_bits_encode(&set, 1, block);
	assert_memory_equal(block, zeroes, BLOCK_BYTES);
	region_set_fini(&set);
}

/* Write `set` as a bitmap of `blocks` blocks and read it again. */
static void through_bitmap(const struct region_set *set, uint64_t blocks, uint64_t region_limit,
			   struct region_set *ret_back)
{
	uint8_t block[BLOCK_BYTES];

	for (uint64_t index = 0; index < blocks; index++) {
		slot_bits_encode(set, index, block);
		slot_bits_decode(block, index, region_limit, ret_back);
	}
}

/* A run over three blocks is cut at their borders, and comes back whole. */
static void test_run_over_borders(void **state)
{
	(void)state;
	struct region_set set = REGION_SET_EMPTY, back = REGION_SET_EMPTY;
	uint8_t block[BLOCK_BYTES];
	uint64_t first, end;

	region_set_add_range(&set, REGIONS_IN_BLOCK - 1, 2 * REGIONS_IN_BLOCK + 1);
	slot_bits_encode(&set, 0, block);
	assert_int_equal(block[BLOCK_BYTES - 1], 0x80);
	assert_int_equal(block[BLOCK_BYTES - 2], 0);
	slot_bits_encode(&set, 1, block);
	for (size_t i = 0; i < BLOCK_BYTES; i++)
		assert_int_equal(block[i], 0xff);
	slot_bits_encode(&set, 2, block);
	assert_int_equal(block[0], 0x01);
	assert_int_equal(block[1], 0);

	through_bitmap(&set, 4, LOG_REGIONS_MAX, &back);
	assert_true(region_set_next_run(&back, 0, &first, &end));
	assert_true(first == REGIONS_IN_BLOCK - 1 && end == 2 * REGIONS_IN_BLOCK + 1);
	assert_true(region_set_equal(&set, &back));
	region_set_fini(&set);
	region_set_fini(&back);
}

static void test_random_sets(void **state)
{
	(void)state;
	for (uint64_t seed_number = 1; seed_number <= 20; seed_number++) {
		struct region_set set = REGION_SET_EMPTY, back = REGION_SET_EMPTY;
		uint64_t seed = seed_number;
		for (int i = 0; i < 500; i++) {
			uint64_t first = unit_random(&seed) % (4 * REGIONS_IN_BLOCK);
			uint64_t length = UINT64_C(1) << unit_random(&seed) % (seed_number % 12 + 1);
			region_set_add_range(&set, first, first + length);
		}
		region_set_truncate(&set, 4 * REGIONS_IN_BLOCK);
		through_bitmap(&set, 4, LOG_REGIONS_MAX, &back);
		assert_true(region_set_equal(&set, &back));
		region_set_fini(&set);
		region_set_fini(&back);
	}
}

/* Regions that the mirror has not are ignored; what was in the set stays. */
static void test_region_limit(void **state)
{
	(void)state;
	struct region_set set = REGION_SET_EMPTY;
	uint8_t block[BLOCK_BYTES];

	memset(block, 0xff, sizeof(block));
	region_set_add(&set, 5);
	slot_bits_decode(block, 1, REGIONS_IN_BLOCK, &set);
	assert_true(region_set_count(&set) == 1);
	slot_bits_decode(block, 1, REGIONS_IN_BLOCK + 70, &set);
	assert_true(region_set_count(&set) == 1 + 70);
	assert_true(region_set_contains(&set, 5));
	assert_true(region_set_count_range(&set, REGIONS_IN_BLOCK, REGIONS_IN_BLOCK + 70) == 70);
	slot_bits_decode(block, 0, UINT64_MAX, &set);
	assert_true(region_set_count(&set) == REGIONS_IN_BLOCK + 70);
	region_set_fini(&set);
}

/* The largest mirror, all dirty: a block takes no longer than one of a small mirror. */
static void test_last_block_of_largest_mirror(void **state)
{
	(void)state;
	uint64_t last = LOG_REGIONS_MAX / REGIONS_IN_BLOCK;
	struct region_set set = REGION_SET_EMPTY, back = REGION_SET_EMPTY;
	uint8_t block[BLOCK_BYTES];

	region_set_add_range(&set, 0, LOG_REGIONS_MAX);
	for (uint64_t index = 0; index <= last; index++) {
		slot_bits_encode(&set, index, block);
		assert_int_equal(block[0], 0xff);
		assert_int_equal(block[BLOCK_BYTES - 1], index < last ? 0xff : 0x7f);
	}
	slot_bits_decode(block, last, LOG_REGIONS_MAX, &back);
	assert_true(region_set_count(&back) == REGIONS_IN_BLOCK - 1);
	region_set_fini(&set);
	region_set_fini(&back);
}

/* --- windows --- */

static void test_windows(void **state)
{
	(void)state;
	const struct window window = {.first = 10, .count = 5}, none = {.first = 12, .count = 0};
	const struct window last = {.first = UINT32_MAX, .count = UINT32_MAX};

	assert_true(windows_overlap(window, (struct window){14, 1}));
	assert_true(windows_overlap((struct window){14, 1}, window));
	assert_true(windows_overlap(window, (struct window){0, 100}));
	assert_false(windows_overlap(window, (struct window){15, 1}));
	assert_false(windows_overlap(window, (struct window){0, 10}));
	assert_false(windows_overlap(window, none));
	assert_false(windows_overlap(none, window));
	assert_false(windows_overlap(none, none));
	assert_true(windows_overlap(last, last));
	assert_false(windows_overlap(last, window));

	assert_true(window_contains(window, 10) && window_contains(window, 14));
	assert_false(window_contains(window, 9) || window_contains(window, 15));
	assert_false(window_contains(none, 12));
	assert_true(window_contains(last, UINT32_MAX));
	assert_false(window_contains(last, 0));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_disk_keeps_header),
	    cmocka_unit_test(test_header_format),
	    cmocka_unit_test(test_zeroes_are_an_empty_area),
	    cmocka_unit_test(test_torn_header),
	    cmocka_unit_test(test_header_of_another_node),
	    cmocka_unit_test(test_header_fields_out_of_range),
	    cmocka_unit_test(test_first_bits),
	    cmocka_unit_test(test_run_over_borders),
	    cmocka_unit_test(test_random_sets),
	    cmocka_unit_test(test_region_limit),
	    cmocka_unit_test(test_last_block_of_largest_mirror),
	    cmocka_unit_test(test_windows),
	    cmocka_unit_test(test_malformed_records_are_ignored),
	};

	return cmocka_run_group_tests_name("area", tests, NULL, NULL);
}
