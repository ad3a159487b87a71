/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The bytes of the per-mirror settings on disk, on the wire and on the control socket. No new row may change them. */
#include "tests/unit/runner.h"

#include <stdlib.h>

#include "protocol/local/control.h"

#define ZEROES "\0\0\0\0\0\0\0"
/* Bytes 0 to 40 of the record in protocol/FORMATS. */
#define FIXED_PART "\x58\x02\0\0\x1e\0\0\0\x02\x05" ZEROES "\x06" ZEROES "\x07" ZEROES "\x08" ZEROES
#define DISK_ONLY  "\x01\x03\0"

#define ASSERT_ENCODING(upkeep, additions)                                                                   \
	assert_encoding(upkeep, FIXED_PART DISK_ONLY additions, FIXED_PART additions,                        \
			sizeof(FIXED_PART additions) - 1)

static const struct upkeep SAMPLE = {.settings.values = {[SETTING_SPARE_AFTER] = 600,
							 [SETTING_RE_ADD_AFTER] = 30},
				     .verify = {VERIFY_REPAIRED, 5, 6, 7, 8, 0},
				     .failed_by_error = ALL_LEGS,
				     .recent_failures = 3};

static void assert_read_back(const struct bytes_reader *reader, const struct upkeep *found,
			     const struct upkeep *expected)
{
	assert_false(reader->failed);
	assert_memory_equal(found->settings.values, expected->settings.values,
			    sizeof(found->settings.values));
	assert_int_equal(found->settings.spares, expected->settings.spares);
	assert_true(verify_results_are_equal(&found->verify, &expected->verify));
}

static void assert_encoding(const struct upkeep *upkeep, const char *disk, const char *wire,
			    size_t wire_bytes)
{
	struct bytes_writer writer;
	struct bytes_reader reader;
	struct upkeep found;

	bytes_writer_init(&writer);
	write_upkeep(&writer, upkeep);
	assert_int_equal(writer.size, wire_bytes + sizeof(DISK_ONLY) - 1);
	assert_memory_equal(writer.bytes, disk, writer.size);
	memset(&found, 0xff, sizeof(found));
	bytes_reader_init(&reader, disk, writer.size);
	read_upkeep(&reader, &found);
	assert_read_back(&reader, &found, upkeep);

	bytes_writer_clear(&writer);
	write_upkeep_request(&writer, &upkeep->settings, &upkeep->verify);
	assert_int_equal(writer.size, wire_bytes);
	assert_memory_equal(writer.bytes, wire, wire_bytes);
	memset(&found, 0xff, sizeof(found));
	bytes_reader_init(&reader, wire, wire_bytes);
	read_upkeep_request(&reader, &found.settings, &found.verify);
	assert_read_back(&reader, &found, upkeep);
	bytes_writer_fini(&writer);
}

TEST(records_without_further_settings_keep_their_bytes)
{
	struct upkeep upkeep = SAMPLE;

	ASSERT_ENCODING(&upkeep, "");
	upkeep.verify.unreadable_regions = 9;
	ASSERT_ENCODING(&upkeep, "\x09" ZEROES);
	upkeep.settings.spares = 2;
	ASSERT_ENCODING(&upkeep, "\x09" ZEROES "\x02");
}

TEST(further_settings_follow_the_existing_bytes)
{
	struct upkeep upkeep = SAMPLE;

	upkeep.settings.values[3] = 0x04030201;
	assert_false(upkeep_settings_are_equal(&upkeep.settings, &SAMPLE.settings));
	ASSERT_ENCODING(&upkeep, "\0" ZEROES "\0\x02\0\0\0\0\x01\x02\x03\x04");
	upkeep.verify.unreadable_regions = 9;
	upkeep.settings.spares = 1;
	upkeep.settings.values[2] = 7;
	ASSERT_ENCODING(&upkeep, "\x09" ZEROES "\x01\x02\x07\0\0\0\x01\x02\x03\x04");
}

TEST(excess_settings_are_ignored_and_missing_ones_are_malformed)
{
	uint8_t bytes[256] = FIXED_PART "\0" ZEROES "\0\x20";
	const size_t first = sizeof(FIXED_PART) - 1 + 10;
	struct bytes_reader reader;
	struct upkeep found;

	memset(bytes + first, 1, sizeof(bytes) - first);
	bytes_reader_init(&reader, bytes, sizeof(bytes));
	read_upkeep_request(&reader, &found.settings, &found.verify);
	assert_false(reader.failed);
	assert_int_equal(found.settings.values[SETTINGS_MAX - 1], 0x01010101);
	assert_int_equal(found.settings.spares, 0);

	bytes_reader_init(&reader, bytes, first + 6);
	read_upkeep_request(&reader, &found.settings, &found.verify);
	assert_true(reader.failed);
}

TEST(request_keeps_its_bytes)
{
	struct control_request request = {.type = CONTROL_SET, .name = "data"};
	char *line;

	settings_change_set(&request.settings, SETTING_RE_ADD_AFTER, 0);
	line = control_encode(&request);
	assert_string_equal(line,
			    "{\"command\":\"set\",\"name\":\"data\",\"spare_after\":-1,\"re_add_after\":0}");
	free(line);
}

static int round_trip(unsigned number, uint32_t value, struct control_request *ret_request,
		      const char **ret_why)
{
	struct control_request request = {.type = CONTROL_SET, .name = "data"};
	char *line;
	int error;

	settings_change_set(&request.settings, number, value);
	line = control_encode(&request);
	error = control_decode(line, strlen(line), ret_request, ret_why);
	free(line);
	return error;
}

TEST(each_row_is_requested_alone_and_within_its_range)
{
	for (unsigned number = 0; number < SETTINGS_KNOWN; number++) {
		const struct setting *setting = &setting_table[number];
		struct control_request back;
		const char *why;

		assert_int_equal(round_trip(number, setting->max, &back, &why), 0);
		assert_int_equal(back.settings.values[number], setting->max);
		for (unsigned other = 0; other < SETTINGS_MAX; other++)
			assert_int_equal(back.settings.given[other], other == number);
		if (setting->max == UINT32_MAX)
			continue;
		assert_int_not_equal(round_trip(number, setting->max + 1, &back, &why), 0);
		assert_non_null(strstr(why, setting->member));
	}
}
