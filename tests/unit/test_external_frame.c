/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The wire format for external tables. Daemons of different releases share it, so its bytes are pinned here. */
#include "tests/unit/runner.h"

#include <errno.h>

#include "protocol/cluster/external_frame.h"

/* clang-format off */
static const uint8_t frame[] = {
	1,
	11, 2, 'a', 'b', 9, 0, 0, 0, 0, 0, 0, 0, 0x80, 0x08, 32, 1, 3, 7, 6, 5, /* JOIN */
	14, 2, 'a', 'b', 9, 0, 0, 0, 0, 0, 0, 0, 2, 4, 0,                       /* MARK */
	5, 0xac, 0x02,                                                          /* CONFIRM */
	1,                                                                      /* COMPLETE */
};
/* clang-format on */

/* Returns the result of the first call that yields no record. */
static int read_all(const uint8_t *bytes, size_t size_bytes, struct bytes_writer *again)
{
	struct external_record record;
	struct bytes_reader reader;
	int result = external_frame_open(&reader, bytes, size_bytes);

	bytes_writer_clear(again);
	external_frame_begin(again);
	while (result >= 0 && (result = external_frame_next(&reader, &record)) == 1) {
		external_frame_put(again, &record, &record.regions);
		region_set_fini(&record.regions);
	}
	return result;
}

TEST(test_records_have_fixed_bytes)
{
	struct external_record record =
	    {.type = XR_JOIN, .uuid = "ab", .table = 9, .value = 7, .previous = 6, .excluded = 5};
	struct region_set regions = REGION_SET_EMPTY;
	struct bytes_writer writer;

	record.geometry = (struct log_geometry){.length_sectors = 1024,
						.region_sectors = 32,
						.disk = true,
						.leg_count = 3};
	region_set_add_range(&regions, 4, 6);
	bytes_writer_init(&writer);
	external_frame_begin(&writer);
	external_frame_put(&writer, &record, NULL);
	record.type = XR_MARK;
	external_frame_put(&writer, &record, &regions);
	external_frame_put(&writer, &(struct external_record){.type = XR_CONFIRM, .value = 300}, NULL);
	external_frame_put(&writer, &(struct external_record){.type = XR_COMPLETE}, NULL);
	assert_int_equal(writer.size, sizeof(frame));
	assert_memory_equal(writer.bytes, frame, sizeof(frame));

	assert_int_equal(read_all(frame, sizeof(frame), &writer), 0);
	assert_int_equal(writer.size, sizeof(frame));
	assert_memory_equal(writer.bytes, frame, sizeof(frame));
	bytes_writer_fini(&writer);
	region_set_fini(&regions);
}

TEST(test_damaged_frames_are_refused)
{
	static const struct {
		size_t at;
		uint8_t value;
	} damage[] = {
	    {1, 0}, /* no such type */
	    {1, XR_TYPES_END},
	    {2, 0},  /* empty UUID */
	    {3, 0},  /* NUL in the UUID */
	    {15, 0}, /* region size */
	    {16, 2}, /* log type */
	    {17, 0}, /* number of legs */
	    {17, 10},
	};
	uint8_t bytes[sizeof(frame)];
	struct bytes_writer again;

	bytes_writer_init(&again);
	for (size_t i = 0; i < sizeof(damage) / sizeof(damage[0]); i++) {
		memcpy(bytes, frame, sizeof(frame));
		bytes[damage[i].at] = damage[i].value;
		assert_int_equal(read_all(bytes, sizeof(bytes), &again), -EBADMSG);
	}
	for (size_t size = 1; size < sizeof(frame); size++) {
		bool between_records = size == 1 || size == 21 || size == 36 || size == 39;

		assert_int_equal(read_all(frame, size, &again), between_records ? 0 : -EBADMSG);
	}
	bytes[0] = EXTERNAL_FRAME_VERSION + 1;
	assert_int_equal(read_all(bytes, sizeof(bytes), &again), -EPROTONOSUPPORT);
	bytes_writer_fini(&again);
}

TEST(test_extension_is_skipped_unless_incompatible)
{
	/* clang-format off */
	uint8_t bytes[] = {
		1,
		24, 0, 0, 0, 0, 0, 0, 0, 0x80, 0, 0, 0, 0, 0, 0, 0, 0, 6, 0, 99, 0, 2, 0, 'h', 'i', /* EXTENSION */
		1,                                                                                  /* COMPLETE */
	};
	/* clang-format on */
	struct bytes_writer again;

	bytes_writer_init(&again);
	assert_int_equal(read_all(bytes, sizeof(bytes), &again), 0);
	assert_int_equal(again.size, sizeof(bytes));
	assert_memory_equal(again.bytes, bytes, sizeof(bytes));
	bytes[10] = 1;
	assert_int_equal(read_all(bytes, sizeof(bytes), &again), -EPROTONOSUPPORT);
	assert_int_equal(read_all(bytes, sizeof(bytes) - 2, &again), -EBADMSG);
	bytes_writer_fini(&again);
}

/* Each is the only record of an EXTENSION, so that release 0.7 skips it. */
TEST(test_records_about_pending_resyncs_have_fixed_bytes)
{
	for (uint8_t number = 35; number <= 36; number++) {
		const enum external_record_type type = number == 35 ? XR_OWED : XR_PAID;
		const uint8_t expected[] = {number, 0, 9, 0, 7, 0, 0, 0, 0, 0, 0, 0x80, 3};
		struct external_record record = {.type = type, .debt_key = 0x8000000000000007, .value = 3};
		struct bytes_writer writer;
		struct bytes_reader reader;

		bytes_writer_init(&writer);
		external_frame_begin(&writer);
		external_frame_put(&writer, &record, NULL);
		assert_int_equal(writer.size, 2 + EXTENSION_MIN_BYTES + sizeof(expected));
		assert_memory_equal(writer.bytes + 2 + EXTENSION_MIN_BYTES, expected, sizeof(expected));
		assert_int_equal(external_frame_open(&reader, writer.bytes, writer.size), 0);
		assert_int_equal(external_frame_next(&reader, &record), 1);
		assert_int_equal(record.type, XR_EXTENSION);
		assert_int_equal(external_record_unwrap(&record), 0);
		assert_true(record.type == type && record.debt_key == 0x8000000000000007 &&
			    record.value == 3);
		bytes_writer_fini(&writer);
	}
}

TEST(test_incomplete_of_release_0_8_has_no_failed_legs)
{
	const uint8_t wrapped[] = {30, 0, 14, 0, 1, 'a', 0, 0, 0, 0, 0, 0, 0, 0, 2, 0, 0, 1};
	struct external_record record = {.type = XR_EXTENSION,
					 .extension = {.records = wrapped, .records_bytes = sizeof(wrapped)}};

	assert_int_equal(external_record_unwrap(&record), 0);
	assert_true(incomplete_legs_equal(record.incomplete, (struct incomplete_legs){2, 256, 0}));
}

TEST(test_records_about_legs_have_fixed_bytes)
{
	static const struct {
		enum external_record_type type;
		uint8_t number, size_bytes, payload[81];
	} rows[] = {
	    {XR_LEGS, 29, 81, {[0] = 5, [8] = 6, [72] = 7, [80] = 4}},
	    {XR_INCOMPLETE, 30, 6, {2, 0, 0, 1, 3, 0}},
	    {XR_RESTORE, 31, 5, {3, 2, 0, 1, 0}},
	    {XR_RESTORED, 32, 5, {3, 2, 0, 1, 0}},
	    {XR_RESIGN, 33, 0, {0}},
	    {XR_UNREADABLE, 34, 1, {3}},
	};
	const size_t start = 2 + EXTENSION_MIN_BYTES, table_bytes = 11;

	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		struct external_record record = {.type = rows[i].type,
						 .uuid = "ab",
						 .value = 3,
						 .report = {{{5, 6}, 7}, MEMBER_WRITES_FIRST_ONLY},
						 .incomplete = {2, 256, 3},
						 .restore = {2, 1}};
		struct bytes_writer writer;
		struct bytes_reader reader;

		bytes_writer_init(&writer);
		for (int round = 0; round < 2; round++) {
			bytes_writer_clear(&writer);
			external_frame_begin(&writer);
			external_frame_put(&writer, &record, NULL);
			assert_int_equal(writer.size, start + 4 + table_bytes + rows[i].size_bytes);
			assert_int_equal(writer.bytes[1], XR_EXTENSION);
			assert_int_equal(writer.bytes[start], rows[i].number);
			assert_memory_equal(writer.bytes + start + 4 + table_bytes, rows[i].payload,
					    rows[i].size_bytes);
			assert_int_equal(external_frame_open(&reader, writer.bytes, writer.size), 0);
			assert_int_equal(external_frame_next(&reader, &record), 1);
			assert_int_equal(external_record_unwrap(&record), 0);
		}
		bytes_writer_fini(&writer);
	}
}
