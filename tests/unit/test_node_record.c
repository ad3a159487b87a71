/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Node records, their horizons, and mirrors with the same name (protocol/RECORDS). */
#include "protocol/namesake.h"
#include "tests/unit/runner.h"
#include "tests/unit/superblock_samples.h"

#define DISK(number)  (&(struct uuid){{(uint8_t)(number)}})
#define END_OF(array) ((array) + sizeof(array) / sizeof(*(array)))

/* `disks` has their numbers as digits. */
static struct horizon horizon_of(uint64_t generation, const char *disks)
{
	struct horizon horizon = {.generation = generation};

	while (*disks != '\0')
		horizon_add(&horizon, DISK(*disks++ - '0'));
	return horizon;
}

static bool is_horizon(struct horizon found, uint64_t generation, const char *disks)
{
	struct horizon expected = horizon_of(generation, disks);

	return horizon_equal(&found, &expected);
}

TEST(horizon_is_a_set_and_the_later_one_wins)
{
	const struct horizon first = horizon_of(epoch(2), "234"), second = horizon_of(epoch(2), "543");
	const struct horizon later = horizon_of(epoch(3), "3"), unknown = {0};
	struct superblock superblock = sample_superblock(epoch(3) + GENERATION_ROUND);

	assert_true(is_horizon(horizon_of(1, "2345"), 1, "554232"));
	assert_true(is_horizon(horizon_merge(&first, &second), epoch(2), "34"));
	assert_true(is_horizon(horizon_merge(&first, &later), epoch(3), "3"));
	assert_true(is_horizon(horizon_merge(&later, &first), epoch(3), "3"));
	assert_true(horizon_excludes(&later, &superblock, 0));
	assert_false(horizon_excludes(&later, &superblock, 1));
	assert_false(horizon_excludes(&second, &superblock, 0));
	superblock.generation = 0;
	assert_false(horizon_excludes(&unknown, &superblock, 0));
}

TEST(full_record_drops_the_oldest_disk_that_has_left)
{
	const struct superblock superblock = sample_superblock(epoch(2));
	struct node_record record = {.generation = epoch(2)};

	for (unsigned disk = 2; disk <= RECORDED_DISKS + 2; disk++)
		node_record_add_disk(&record, DISK(disk), &superblock)->is_in_sync = disk == 3;
	assert_int_equal(record.disk_count, RECORDED_DISKS);
	for (unsigned disk = 2; disk <= RECORDED_DISKS + 2; disk++)
		assert_int_equal(node_record_disk(&record, DISK(disk)) == NULL, disk == 4);
	assert_true(is_horizon(node_record_own_horizon(&record), epoch(2), "3"));
}

TEST(record_covers_the_heartbeats_that_are_not_newer)
{
	static const struct coverage {
		struct recorded_boot last, earlier;
		uint64_t receipt;
		bool covers;
	} CASES[] = {
	    {{7, 5}, {0, 0}, 0, true},	{{7, 4}, {0, 0}, 9, false}, {{8, 6}, {0, 0}, 9, false},
	    {{8, 6}, {7, 5}, 0, true},	{{0, 5}, {0, 0}, 0, true},  {{0, 6}, {0, 0}, 9, true},
	    {{0, 6}, {0, 0}, 8, false}, {{0, 6}, {0, 0}, 0, false},
	};
	const struct heartbeat heartbeat = {.disk = *DISK(2), .count = 10, .boot = 7, .stamp = 5};

	assert_false(node_record_covers(NULL, &heartbeat));
	for (const struct coverage *row = CASES; row < END_OF(CASES); row++) {
		const struct node_record record = {.boot = row->last.boot,
						   .stamp = row->last.stamp,
						   .earlier = row->earlier,
						   .disk_count = row->receipt != 0,
						   .disks = {{.id = *DISK(2), .receipt = row->receipt}}};

		assert_int_equal(node_record_covers(&record, &heartbeat), row->covers);
	}
}

/* Static, so that its padding is zero like that of a decoded record. */
static const struct node_record FULL = {.mirror = {{1}},
					.stamp = 2,
					.generation = 3,
					.decision = 4,
					.disk_count = 2,
					.disks = {{{{5}}, true, false, 6, 7, {DISK_STALE, SLOTS_MAX, 8}},
						  {.id = {{9}}, .is_leaving = true}},
					.alarm = {.raised_s = 10, .is_cleared = true},
					.boot = 11,
					.earlier = {12, 13},
					.cluster = 14,
					.outside_counts = {15, 16, 17, 18},
					.horizon = {19, {23, 22, 21, 20}},
					.name = {24, true, 25}};

TEST(file_is_valid_only_for_its_machine_but_an_end_is_valid_for_all)
{
	uint8_t sector[SECTOR_BYTES];
	struct node_record record;

	node_record_encode(&FULL, 1, 100, sector);
	assert_true(node_record_decode(sector, 1, 100, &record));
	assert_memory_equal(&record, &FULL, sizeof(record));
	assert_false(node_record_decode(sector, 2, 100, &record));
	assert_false(node_record_decode(sector, 1, 101, &record));
	node_record_name(sector, &FULL.mirror, "data");
	node_record_end(sector, &FULL.mirror);
	assert_true(node_record_decode_any(sector, &record));
	assert_true(record.stamp == FULL.stamp && record.name.hash == node_record_hash_name("data"));
	assert_true(node_record_decode(sector, 2, 100, &record));
	assert_true(record.stamp == 0 && horizon_is_ended(&record.horizon));

	/* A record of another mirror or a damaged one is replaced, by one for any node. */
	for (unsigned is_damaged = 0; is_damaged <= 1; is_damaged++) {
		node_record_encode(&FULL, 1, 100, sector);
		sector[SECTOR_BYTES / 2] ^= (uint8_t)is_damaged;
		assert_int_equal(node_record_decode(sector, 1, 100, &record), !is_damaged);
		assert_int_equal(node_record_decode_any(sector, &record), !is_damaged);
		node_record_name(sector, DISK(2 - is_damaged), "data");
		assert_true(node_record_decode(sector, 2, 200, &record));
		assert_true(record.stamp == 0 && record.name.is_given);
	}
}

/* --- namesakes --- */

static struct superblock superblock;
static struct node_record own, other;
static struct other_disk seen;
static struct namesake found;

/* The search has found mirror 1, but the node has used mirror 2 under that name. */
static void begin_conflict(uint32_t other_hash)
{
	superblock = sample_superblock(epoch(3));
	own = (struct node_record){.mirror = superblock.mirror};
	other = (struct node_record){.mirror = {{2}}, .stamp = 1, .generation = epoch(2)};
	other.name = (struct recorded_name){.hash = other_hash, .disks = 7};
	seen = (struct other_disk){.mirror = {{3}}, .generation = epoch(2)};
	found = (struct namesake){"data", &superblock, &own, 8, &seen, 1};
}

#define CONFLICTS(hash, ...) (begin_conflict(hash), __VA_ARGS__, namesake_conflicts(&found, &other))

TEST(recorded_name_conflicts_unless_something_explains_it)
{
	const uint32_t hash = node_record_hash_name("data");
	const char *const id = "01000000-0000-0000-0000-000000000000";

	assert_true(CONFLICTS(hash, found.record = NULL));
	assert_true(CONFLICTS(hash, found.disks = other.name.disks = 0));
	assert_false(CONFLICTS(hash, found.disks = 7));
	assert_false(CONFLICTS(hash, own.name.hash = hash));
	assert_false(CONFLICTS(hash, other.stamp = 0));
	assert_false(CONFLICTS(hash, other.horizon = HORIZON_ENDED));
	assert_false(CONFLICTS(hash, other.name.hash = NAME_LOST));
	assert_false(CONFLICTS(hash, seen.mirror = other.mirror));
	assert_true(CONFLICTS(hash, seen = (struct other_disk){other.mirror, epoch(1)}));
	assert_false(CONFLICTS(NAME_UNRECORDED, found.name = id));
	assert_true(CONFLICTS(NAME_UNRECORDED, found.name = id, superblock.mirror.bytes[1]++));
	assert_false(namesake_is_expected(NULL, "data"));
}

TEST(unrecorded_name_conflicts_only_with_a_mirror_that_another_cluster_has_used)
{
	assert_true(CONFLICTS(NAME_UNRECORDED, found.disks = 7));
	assert_true(CONFLICTS(NAME_UNRECORDED, found.record = NULL));
	assert_false(CONFLICTS(NAME_UNRECORDED, own.stamp = 1));
	assert_false(CONFLICTS(NAME_UNRECORDED, own.horizon.generation = epoch(3)));
	assert_false(CONFLICTS(NAME_UNRECORDED, superblock.generation = V1_GENERATION));
	assert_true(CONFLICTS(NAME_UNRECORDED, superblock.legs[0].since_epoch = 2));
	assert_true(CONFLICTS(NAME_UNRECORDED, superblock.generation = GENERATION_CREATED));
	assert_false(CONFLICTS(NAME_UNRECORDED, superblock.generation = GENERATION_CREATED,
			       superblock.legs[0].since_epoch = 2));
}

TEST(disks_have_a_hash_only_if_each_has_a_wwid)
{
	static const char *const WWIDS[] = {NULL, "naa.1", "naa.2", "naa.1", ""};

	assert_int_not_equal(namesake_hash_disks(WWIDS + 1, 2), 0);
	assert_int_equal(namesake_hash_disks(WWIDS + 1, 2), namesake_hash_disks(WWIDS + 2, 2));
	assert_int_equal(namesake_hash_disks(WWIDS, 2), 0);
	assert_int_equal(namesake_hash_disks(WWIDS + 3, 2), 0);
}
