/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The record of legs on a log device, and the verdicts on a table that it leads to (rule 20 of protocol/EXTERNAL). */
#include "tests/unit/runner.h"

#include "protocol/disk/log_device.h"
#include "protocol/disk/log_legs.h"

#define REGIONS 20

/* Each capital letter is a disk with a WWID, each small one an LVM volume, and `?` a device without an identity. */
static device_identity_t identity_of(char letter)
{
	const char name[] = {letter, 0};

	return device_identity(letter == '?'  ? IDENTITY_NONE
			       : letter < 'a' ? IDENTITY_WWID
					      : IDENTITY_VOLUME,
			       name, 0);
}

static struct log_legs legs_of(const char *listed, const char *removed)
{
	struct log_legs legs = {.mirror = log_legs_mirror("log"),
				.length_sectors = REGIONS * 8 - 3,
				.region_sectors = 8};

	for (; *listed != 0; listed++)
		legs.legs[legs.leg_count++] = identity_of(*listed);
	for (; *removed != 0; removed++)
		legs.removed[legs.removed_count++] = identity_of(*removed);
	return legs;
}

static void seal(const struct log_legs *record, uint8_t sector[LOG_LEGS_SECTOR_BYTES])
{
	log_device_encode(0, LOG_LEGS_SECTOR_BYTES, REGIONS, &REGION_SET_EMPTY, sector);
	log_legs_encode(record, sector);
}

TEST(the_record_has_fixed_bytes)
{
	/* clang-format off */
	static const uint8_t start[] = {
		0x72, 0x52, 0x69, 0x4d, 2, 0, 0, 0, REGIONS + 1, 0, 0, 0, 0, 0, 0, 0,
		'M', 'L', 'D', 'L', 'E', 'G', 'S', '1', 7, 0, 0, 0, 0, 0, 0, 0,
		157, 0, 0, 0, 0, 0, 0, 0, 8, 0, 0, 0, 0, 0, 0, 0,
		2, 0, 1, 0, 2, 1, 1, 0, 5, 0, 0, 0, 0, 0, 0, 0,
		6, 0, 0, 0, 0, 0, 0, 0, 9, 0, 0, 0, 0, 0, 0, 0, 0,
	};
	/* clang-format on */
	const struct log_legs record = {7, 157, 8, 2, 1, {5, 6}, {2, 1, 0}, {9}, true};
	uint8_t sector[LOG_LEGS_SECTOR_BYTES], again[LOG_LEGS_SECTOR_BYTES];
	struct log_legs read;

	seal(&record, sector);
	assert_memory_equal(sector, start, sizeof(start));
	assert_int_equal(bytes_get_u64(sector + 504), UINT64_C(0x227c0bdc92149226));
	assert_int_equal(device_identity(IDENTITY_WWID, "naa.6001405a", 2048), UINT64_C(0xcc0667dee7520051));
	assert_true(log_legs_decode(sector, REGIONS, &read));
	seal(&read, again);
	assert_memory_equal(again, sector, sizeof(sector));
}

TEST(the_largest_record_fits)
{
	struct log_legs record = legs_of("ABCDEFGHI", "JKLMNOPQRSTUVWXYZabcdefghijklmno");
	uint8_t sector[LOG_LEGS_SECTOR_BYTES];
	struct log_legs read, next = legs_of("AB", "");

	record.incomplete.failed = 0x102;
	seal(&record, sector);
	assert_int_equal(bytes_get_u16(sector + 502), 0x102);
	assert_true(log_legs_decode(sector, REGIONS, &read));
	assert_int_equal(read.incomplete.failed, 0x102);
	assert_int_equal(read.removed[LOG_LEGS_REMOVED_MAX - 1], identity_of('o'));
	(void)log_legs_judge(&read, false, &next);
	assert_int_equal(next.removed_count, LOG_LEGS_REMOVED_MAX);
	assert_int_equal(next.removed[0], identity_of('C'));
}

TEST(another_writer_voids_the_record)
{
	const struct log_legs record = legs_of("AB", "");
	uint8_t sector[LOG_LEGS_SECTOR_BYTES];
	struct log_legs read;

	seal(&record, sector);
	assert_true(log_legs_decode(sector, REGIONS + 2, &read));
	/* It may have grown the mirror by one region, and so have stored the count that was there. */
	assert_false(log_legs_decode(sector, REGIONS + 1, &read));
	bytes_put_u64(sector + LOG_DEVICE_COUNT_OFFSET, REGIONS);
	assert_false(log_legs_decode(sector, REGIONS, &read));
	for (size_t at = 0; at < sizeof(sector); at++) {
		seal(&record, sector);
		sector[at] ^= 1;
		assert_false(log_legs_decode(sector, REGIONS, &read));
	}
}

TEST(tables_are_judged_by_the_record)
{
	enum {
		ACCEPTED = FIRST_LEG_ACCEPTED,
		OUTDATED = FIRST_LEG_OUTDATED,
		REMOVED = FIRST_LEG_REMOVED,
		UNKNOWN = FIRST_LEG_UNKNOWN
	};
	static const struct row {
		const char *listed, *removed;
		leg_mask_t incomplete;
		const char *table;
		bool is_trusted;
		unsigned first;
		bool needs_full_copy;
		leg_mask_t uncopied;
		const char *removed_next;
	} rows[] = {
	    {"AB", "", 0, "AB", false, ACCEPTED, false, 0, ""},
	    {"AB", "", 0, "BA", false, ACCEPTED, false, 0, ""},
	    {"AB", "", 2, "AB", false, ACCEPTED, false, 2, ""},
	    /* A new leg, also where only the number of legs shows it. */
	    {"AB", "", 0, "AC", false, ACCEPTED, true, 2, "B"},
	    {"AB", "", 0, "ABC", false, ACCEPTED, true, 4, ""},
	    {"??", "", 0, "???", false, ACCEPTED, true, 4, ""},
	    {"AC", "B", 0, "AB", true, ACCEPTED, true, 2, "C"},
	    /* LVM adds a complete leg, and drops any. */
	    {"ab", "", 0, "abc", true, ACCEPTED, false, 0, ""},
	    {"abc", "", 0, "bc", true, ACCEPTED, false, 0, "a"},
	    /* A first leg that lacks data. */
	    {"AB", "", 2, "BA", false, OUTDATED, false, 0, ""},
	    {"AB", "", 1, "AB", true, OUTDATED, false, 0, ""},
	    {"BC", "A", 0, "AB", false, REMOVED, false, 0, "C"},
	    {"AB", "", 1, "BA", false, ACCEPTED, false, 2, ""},
	    {"ABC", "", 6, "BC", false, ACCEPTED, true, 2, "A"},
	    /* A first leg that may have migrated. Its former identity does not count as removed. */
	    {"AB", "", 0, "CB", false, UNKNOWN, false, 0, ""},
	    {"ABD", "", 0, "CB", false, UNKNOWN, false, 0, "D"},
	    {"AB", "", 1, "CB", false, UNKNOWN, false, 0, "A"},
	    {"AB", "", 2, "CB", false, ACCEPTED, true, 2, ""},
	    {"AB", "", 0, "CD", false, ACCEPTED, true, 2, "B"},
	    /* Without an identity of the same kind there is no verdict, and no removal. */
	    {"AB", "", 0, "??", false, ACCEPTED, false, 0, ""},
	    {"??", "", 1, "??", false, ACCEPTED, false, 0, ""},
	    {"A?", "", 0, "AC", false, ACCEPTED, false, 0, ""},
	    {"AB", "", 0, "Ac", false, ACCEPTED, false, 0, ""},
	    {"ABC", "", 0, "?B", false, ACCEPTED, false, 0, ""},
	    /* A leg that the record names is never taken for a recorded one without an identity. */
	    {"AB?", "", 4, "AB", false, ACCEPTED, false, 0, ""},
	    {"A?", "B", 0, "AB", false, ACCEPTED, true, 2, ""},
	};

	for (const struct row *row = rows; row < rows + sizeof(rows) / sizeof(*rows); row++) {
		struct log_legs record = legs_of(row->listed, row->removed), table = legs_of(row->table, "");
		const struct log_legs expected = legs_of("", row->removed_next);
		struct log_legs_verdict verdict;

		record.incomplete.uncopied = row->incomplete;
		verdict = log_legs_judge(&record, row->is_trusted, &table);
		if (verdict.first != row->first || verdict.needs_full_copy != row->needs_full_copy ||
		    table.incomplete.uncopied != row->uncopied ||
		    memcmp(table.removed, expected.removed, sizeof(table.removed)) != 0)
			fail_msg("%s after %s: first leg %d, full copy %d, uncopied %#x, %u removed",
				 row->table, row->listed, verdict.first, verdict.needs_full_copy,
				 table.incomplete.uncopied, table.removed_count);
		assert_true(verdict.first == FIRST_LEG_ACCEPTED || verdict.complete == 2);
	}
}

TEST(a_leg_is_suspected_if_it_may_be_one_that_has_failed)
{
	static const struct row {
		const char *listed;
		leg_mask_t failed, uncopied;
		const char *table;
		bool has_same_order;
		leg_mask_t suspected;
		leg_mask_t complete;
	} rows[] = {
	    {"AB", 2, 0, "AB", false, 2, 2},
	    {"AB", 2, 0, "BA", false, 1, 2},
	    {"AB", 1, 0, "BA", false, 2, 2},
	    {"AB", 3, 0, "AB", false, 3, 2},
	    {"ABC", 4, 0, "AB", false, 0, 2},
	    {"AB", 1, 2, "AB", false, 1, 0},
	    {"AB", 1, 0, "AC", false, 1, 0},
	    /* The failed leg may have returned under another WWID. */
	    {"AB", 1, 0, "CB", false, 1, 2},
	    {"AB", 2, 0, "AC", false, 2, 0},
	    {"AB", 2, 0, "CB", false, 2, 2},
	    /* Legs without identities can be told apart only by their order. */
	    {"??", 2, 0, "??", false, 3, 2},
	    {"??", 2, 0, "??", true, 2, 2},
	    {"A?", 2, 0, "A?", false, 2, 2},
	    {"AB", 2, 0, "??", false, 3, 2},
	};

	for (const struct row *row = rows; row < rows + sizeof(rows) / sizeof(*rows); row++) {
		struct log_legs record = legs_of(row->listed, "");
		const struct log_legs table = legs_of(row->table, "");
		struct leg_suspicion found;

		record.incomplete = (struct incomplete_legs){.uncopied = row->uncopied,
							     .failed = row->failed};
		found = log_legs_suspect(&record, &table, row->has_same_order);
		if (found.failed != row->suspected || found.complete != row->complete)
			fail_msg("%s after %s with %#x failed: %#x suspected, %#x complete", row->table,
				 row->listed, row->failed, found.failed, found.complete);
	}
}

TEST(noted_legs_have_fixed_bytes_and_may_be_missing)
{
	static const uint8_t start[] = {1, 0, 2, 0, 3, 0, 2, 5, 0, 0, 0, 0, 0, 0, 0, 6};
	const struct noted_legs noted = {2, {5, 6}, {1, 2, 3}};
	uint8_t bytes[NOTED_LEGS_BYTES];
	struct bytes_writer writer;
	struct bytes_reader reader;

	bytes_writer_init_borrowed(&writer, bytes, sizeof(bytes));
	noted_legs_write(&writer, &noted);
	assert_true(!writer.failed && writer.size == sizeof(bytes));
	assert_memory_equal(bytes, start, sizeof(start));
	for (size_t size = 0; size <= sizeof(bytes); size++) {
		bytes_reader_init(&reader, bytes, size);
		assert_int_equal(noted_legs_read(reader).incomplete.failed, size == sizeof(bytes) ? 3 : 0);
	}
	assert_int_equal(noted_legs_read(reader).legs[1], 6);
	bytes[6] = TARGET_LEGS_MAX + 1;
	assert_int_equal(noted_legs_read(reader).leg_count, 0);
}

TEST(noted_legs_differ_by_a_mask_or_an_identity)
{
	const struct noted_legs noted = {.leg_count = 2, .legs = {5, 6}, .incomplete.failed = 2};
	struct noted_legs other = noted;

	assert_true(noted_legs_equal(&noted, &other));
	other.legs[1] = 7;
	assert_false(noted_legs_equal(&noted, &other));
	other = noted;
	other.incomplete.failed = 3;
	assert_false(noted_legs_equal(&noted, &other));
}

TEST(the_record_of_another_mirror_vouches_for_no_leg)
{
	struct log_legs record = legs_of("??", "C"), table = legs_of("??", "");

	record.mirror++;
	record.incomplete.failed = 1;
	assert_int_equal(log_legs_suspect(&record, &table, false).failed, 0);
	assert_true(log_legs_judge(&record, false, &table).needs_full_copy);
	assert_int_equal(table.removed_count, 0);
	/* With a known leg, only the UUID has changed. */
	record.legs[0] = table.legs[0] = identity_of('A');
	assert_false(log_legs_judge(&record, false, &table).needs_full_copy);
}

TEST(a_leader_that_sees_no_identity_keeps_the_recorded_one)
{
	const struct log_legs record = legs_of("AB", "");
	struct log_legs table = legs_of("A?", "");

	(void)log_legs_judge(&record, false, &table);
	assert_int_equal(table.legs[1], identity_of('B'));
}
