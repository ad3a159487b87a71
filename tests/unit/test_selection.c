/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which superblock counts: among the ballots on one disk, and among the disks of a mirror. */
#include "tests/unit/runner.h"

#include "protocol/disk/lineage.h"
#include "protocol/disk/selection.h"
#include "protocol/disk/superblock_v1.h"
#include "protocol/extension.h"
#include "tests/unit/superblock_samples.h"

static uint8_t area[SUPERBLOCK_AREA_BYTES];

static int clear_area(void **state)
{
	(void)state;
	memset(area, 0, sizeof(area));
	return 0;
}

static uint8_t *block_of(node_id_t node, unsigned copy)
{
	return area + ((node - 1) * BLOCKS_PER_NODE + copy) * BLOCK_BYTES;
}

static struct superblock decode(struct ballots *ret_ballots)
{
	struct superblock found;

	assert_int_equal(superblock_decode_ballots(area, &found, ret_ballots), SUPERBLOCK_GOOD);
	return found;
}

/* --- one disk --- */

TEST_WITH(test_decided_epoch_has_no_ballots, clear_area, NULL)
{
	struct superblock before = sample_superblock(epoch(4)), after = sample_failed(epoch(5), 0, 1);
	struct superblock proposal = sample_proposal(&before, 9, 1, 1);
	struct ballots ballots;

	superblock_encode(&proposal, block_of(1, 0));
	accept_encode(&(struct accept_record){proposal.generation, after}, block_of(1, 0));
	superblock_encode(&after, block_of(2, 1));
	assert_int_equal(decode(&ballots).generation, epoch(5));
	assert_false(decode(&ballots).proposal.wanted);
	assert_int_equal(ballots.highest, epoch(5));
	assert_int_equal(ballots.kept, ALL_LEGS);
	assert_int_equal(ballots.accepted.ballot, 0);
}

TEST_WITH(test_accept_record_is_followed_as_a_proposal, clear_area, NULL)
{
	struct superblock before = sample_superblock(epoch(4)), after = sample_failed(epoch(5), 0, 1), found;
	struct superblock proposal = sample_proposal(&before, 1, 2, 1);
	struct ballots ballots;

	after.proposal = proposal.proposal;
	superblock_encode(&proposal, block_of(2, 0));
	accept_encode(&(struct accept_record){proposal.generation, after}, block_of(2, 0));
	found = decode(&ballots);
	assert_int_equal(found.generation, proposal.generation);
	assert_int_equal(found.legs[1].state, LEG_GOOD);
	assert_true(found.proposal.wanted && found.proposal.leg == 1);
	assert_int_equal(ballots.kept, leg_bit(0));
	assert_int_equal(ballots.accepted.ballot, proposal.generation);
	assert_int_equal(ballots.accepted.next.legs[1].state, LEG_OUT);
}

TEST_WITH(test_highest_ballot_is_followed_and_all_narrow_the_kept_legs, clear_area, NULL)
{
	struct superblock before = sample_superblock(epoch(4));
	struct superblock low = sample_proposal(&before, 1, 3, 1), high = sample_proposal(&before, 2, 1, 0);
	struct ballots ballots;

	superblock_encode(&low, block_of(3, 0));
	superblock_encode(&high, block_of(1, 0));
	assert_int_equal(decode(&ballots).generation, high.generation);
	assert_int_equal(decode(&ballots).proposal.leg, 0);
	assert_int_equal(ballots.kept, 0);
	assert_int_equal(ballots.forcers, 1); /* only node 1 has an even round */
}

TEST_WITH(test_ballot_without_a_leg_change_hides_no_proposal, clear_area, NULL)
{
	struct superblock before = sample_superblock(epoch(4)), plain = before;
	struct superblock proposal = sample_proposal(&before, 1, 3, 1);
	struct ballots ballots;

	plain.generation = generation_of_ballot(before.generation, 2, FIRST_LEGS, 1);
	superblock_encode(&plain, block_of(1, 0));
	assert_int_equal(decode(&ballots).generation, epoch(4));
	assert_int_equal(ballots.highest, plain.generation);
	superblock_encode(&proposal, block_of(3, 0));
	assert_int_equal(decode(&ballots).generation, proposal.generation);
	assert_int_equal(ballots.highest, plain.generation);
	assert_int_equal(ballots.kept, leg_bit(0));
}

TEST_WITH(test_proposal_precedes_the_change_that_its_ballot_has_adopted, clear_area, NULL)
{
	struct superblock before = sample_superblock(epoch(4)), plain = before, proposal;
	struct accept_record accepted = {.next = sample_superblock(epoch(5))};
	struct ballots ballots;

	before.legs[1].state = plain.legs[1].state = LEG_BUILDING;
	proposal = sample_proposal(&before, 3, 1, 1);
	plain.generation = generation_of_ballot(before.generation, 5, leg_bit(0), 1);
	accepted.ballot = proposal.generation;
	accepted.next.proposal = proposal.proposal;
	accepted.next.proposal.state = LEG_GOOD;
	for (unsigned newer = 0; newer < BLOCKS_PER_NODE; newer++) {
		for (unsigned copy = 0; copy < BLOCKS_PER_NODE; copy++) {
			superblock_encode(copy == newer ? &plain : &proposal, block_of(1, copy));
			accept_encode(&accepted, block_of(1, copy));
		}
		assert_int_equal(decode(&ballots).generation, proposal.generation);
		assert_int_equal(decode(&ballots).proposal.state, LEG_OUT);
		assert_int_equal(ballots.accepted.next.proposal.state, LEG_GOOD);
	}
}

TEST_WITH(test_highest_accept_record_of_the_epoch_counts, clear_area, NULL)
{
	struct superblock before = sample_superblock(epoch(4)), plain = before;
	struct accept_record accepted = {.next = sample_superblock(epoch(5))};
	struct ballots ballots;

	for (node_id_t node = 1; node <= 3; node++) {
		accepted.ballot = plain.generation = generation_of_ballot(before.generation,
									  node == 2 ? 7 : 1, FIRST_LEGS,
									  node);
		accepted.next.reservation = node;
		if (node == 3)
			accepted.ballot = generation_of_ballot(epoch(3), 50, FIRST_LEGS, node);
		superblock_encode(&plain, block_of(node, 0));
		accept_encode(&accepted, block_of(node, 0));
	}
	assert_int_equal(decode(&ballots).reservation, 0);
	assert_int_equal(ballots.accepted.next.reservation, 2);
}

TEST_WITH(test_ballot_that_does_not_fit_the_legs_is_damage, clear_area, NULL)
{
	struct superblock before = sample_superblock(epoch(4)), found = {.generation = 0};
	struct superblock proposal = sample_proposal(&before, 1, 2, 1);
	struct accept_record accepted = {.next = sample_failed(epoch(5), 0, 1)};

	superblock_encode(&proposal, block_of(2, 0));

	/* It keeps legs that are not listed. */
	accepted.next.proposal = proposal.proposal;
	accepted.ballot = generation_of_ballot(before.generation, 3, ALL_LEGS, 2);
	accept_encode(&accepted, block_of(2, 0));
	assert_int_equal(superblock_decode(area, &found), SUPERBLOCK_BROKEN);

	/* It names the disk of another leg. */
	accepted.ballot = generation_of_ballot(before.generation, 3, leg_bit(0), 2);
	accepted.next.legs[0].disk = before.legs[1].disk;
	accepted.next.legs[1].disk = accepted.next.proposal.disk = before.legs[0].disk;
	accept_encode(&accepted, block_of(2, 0));
	assert_int_equal(superblock_decode(area, &found), SUPERBLOCK_BROKEN);

	/* Without it, the disk would be the third of two legs. */
	proposal.self = proposal.proposal.leg = 2;
	proposal.proposal.disk = (struct uuid){{0x77}};
	superblock_encode(&proposal, block_of(2, 0));
	assert_int_equal(superblock_decode(area, &found), SUPERBLOCK_BROKEN);
	assert_int_equal(found.generation, 0);
}

TEST_WITH(test_version_1_proposal_counts_as_a_ballot, clear_area, NULL)
{
	struct superblock old = sample_superblock(V1_GENERATION);
	struct ballots ballots;

	old.proposal = (struct leg_change){.wanted = true, .leg = 0, .state = LEG_OUT};
	superblock_encode(&old, block_of(1, 0));
	assert_true(decode(&ballots).proposal.wanted);
	assert_int_equal(ballots.kept, leg_bit(1));
}

TEST_WITH(test_conversion_outranks_version_1_on_the_same_disk, clear_area, NULL)
{
	struct superblock old = sample_superblock(V1_GENERATION), first = superblock_converted(&old);
	struct ballots ballots;

	superblock_encode(&old, block_of(2, 0));
	/* An older daemon has outbid a generation that it heard of. */
	bytes_put_u64(block_of(2, 0) + 100, epoch(9) + 2);
	sector_seal(block_of(2, 0));
	assert_false(generation_has_epoch(decode(&ballots).generation));
	superblock_encode(&first, block_of(1, 0));
	assert_int_equal(decode(&ballots).generation, epoch(1));
}

/* Such a write may have been in flight since the device had another use. */
TEST_WITH(test_records_of_another_mirror_count_for_nothing, clear_area, NULL)
{
	struct superblock own = sample_superblock(epoch(4)), former = own;
	struct accept_record accepted;
	struct ballots ballots;

	former.mirror.bytes[0] = former.legs[0].disk.bytes[0] = 0x77;
	former = sample_proposal(&former, 1, 2, 0);
	accepted = (struct accept_record){former.generation, former};
	accepted.next.generation = epoch(5);
	superblock_encode(&former, block_of(2, 0));
	accept_encode(&accepted, block_of(2, 0));
	assert_true(superblock_was_in_sync(area, &former.legs[0].disk));
	assert_false(superblock_was_in_sync(area, &own.legs[0].disk));
	own = sample_proposal(&own, 3, 1, 1);
	superblock_encode(&own, block_of(1, 0));
	assert_int_equal(decode(&ballots).generation, own.generation);
	assert_int_equal(ballots.kept, leg_bit(0));
	assert_int_equal(ballots.accepted.ballot, 0);
}

TEST_WITH(test_version_1_keeps_its_settings_if_the_newest_record_is_absent_or_short, clear_area, NULL)
{
	static const uint8_t record[] = {EXTENSION_UPKEEP, 0, 4, 0, 9, 0, 0, 0};
	struct superblock old = sample_superblock(V1_GENERATION),
			  newest = sample_superblock(V1_GENERATION + 64);
	struct ballots ballots;

	old.upkeep.settings.values[0] = 60;
	superblock_encode(&old, block_of(1, 0));
	for (size_t size = 0; size <= sizeof(record); size += sizeof(record)) {
		superblock_encode(&newest, block_of(1, 1));
		extension_sector_encode(&(struct extension){.records = record,
							    .records_bytes = (uint16_t)size},
					block_of(1, 1));
		assert_int_equal(decode(&ballots).generation, newest.generation);
		assert_int_equal(decode(&ballots).upkeep.settings.values[0], 60);
	}
}

TEST_WITH(test_generation_is_stored_once_both_blocks_of_one_node_have_it, clear_area, NULL)
{
	static const uint64_t epochs[] = {3, 4, 2, 7, 6, 1};
	struct ballots ballots;

	for (unsigned block = 0; block < 6; block++) {
		const struct superblock superblock = sample_superblock(epoch(epochs[block]));

		superblock_encode(&superblock, block_of(1 + block / 2, block % 2));
	}
	assert_int_equal(decode(&ballots).generation, epoch(7));
	assert_int_equal(ballots.stored, epoch(3));
}

/* --- several disks --- */

static struct superblock on_leg(struct superblock superblock, unsigned leg)
{
	superblock.self = leg;
	return superblock;
}

static void assert_precedes(struct superblock winner, struct superblock loser)
{
	struct superblock_candidate one[] = {{&winner, false}, {&loser, false}}, other[] = {one[1], one[0]};

	assert_true(superblock_counts_more(&winner, &loser));
	assert_false(superblock_counts_more(&loser, &winner));
	assert_int_equal(superblock_select(one, 2), 0);
	assert_int_equal(superblock_select(other, 2), 1);
	assert_false(superblocks_diverge(&winner, &loser) || superblocks_diverge(&loser, &winner));
}

TEST(test_higher_generation_takes_precedence)
{
	struct superblock before = sample_superblock(epoch(4));

	assert_precedes(before, on_leg(sample_superblock(V1_GENERATION), 1));
	assert_precedes(sample_proposal(&before, 1, 1, 1), on_leg(before, 1));
	assert_precedes(sample_failed(epoch(5), 0, 1),
			on_leg(sample_proposal(&before, GENERATION_ROUNDS - 1, 32, 0), 1));
	/* Leg 0 is a snapshot from a time when leg 1 was out. */
	assert_precedes(on_leg(sample_superblock(epoch(7)), 1), sample_failed(epoch(5), 0, 1));
	assert_int_equal(superblock_select(NULL, 0), 0);
}

TEST(test_version_1_overrules_the_disk_that_it_has_failed)
{
	const struct superblock outdated = sample_superblock(epoch(1));

	assert_precedes(sample_failed(V1_GENERATION, 0, 1), on_leg(sample_superblock(V1_GENERATION + 64), 1));
	/* The conversion had reached only the failed disk. */
	assert_precedes(sample_failed(V1_GENERATION, 0, 1), on_leg(outdated, 1));
	/* Each disk was converted by itself, the failed one by `activate --degraded`. */
	assert_precedes(sample_failed(epoch(1), 0, 1), on_leg(sample_proposal(&outdated, 2, 1, 0), 1));
}

TEST(test_disk_with_a_fault_overrules_nothing)
{
	struct superblock snapshot = sample_failed(V1_GENERATION, 0, 1),
			  current = on_leg(sample_superblock(epoch(2)), 1);

	assert_int_equal(superblock_select((struct superblock_candidate[]){{&snapshot, true},
									   {&current, false}},
					   2),
			 1);
	assert_int_equal(superblock_select((struct superblock_candidate[]){{&snapshot, true},
									   {&current, true}},
					   2),
			 1);
}

TEST(test_split_brain_in_any_versions)
{
	const uint64_t generations[] = {V1_GENERATION, epoch(2), epoch(2 + DEGRADED_EPOCHS)};

	for (size_t i = 0; i < 3; i++)
		for (size_t j = 0; j < 3; j++) {
			struct superblock a = sample_failed(generations[i], 0, 1),
					  b = sample_failed(generations[j], 1, 0);

			assert_true(superblocks_diverge(&a, &b));
			assert_int_equal(superblock_counts_more(&a, &b), i > j);
		}
}

/* Leg 0 was activated alone, and its disk was then replaced in the history of leg 1. */
TEST(test_split_brain_outlasts_a_replacement)
{
	struct superblock alone = sample_failed(epoch(3), 0, 1),
			  other = on_leg(sample_superblock(epoch(6)), 1);

	other.legs[0].disk.bytes[0] = 0x77;
	other.legs[1].since_epoch = 2;
	assert_true(superblocks_diverge(&alone, &other) && superblocks_diverge(&other, &alone));
	/* If leg 1 has rejoined since, the first superblock is only a snapshot from its own history. */
	other.legs[1].since_epoch = 4;
	assert_precedes(other, alone);
}

TEST(test_split_brain_outlasts_a_replacement_in_the_abandoned_branch)
{
	struct superblock forced = sample_failed(epoch(2 + DEGRADED_EPOCHS), 1, 0);

	forced.legs[0].since_epoch = 2 + DEGRADED_EPOCHS;
	for (uint64_t number = 5; number < 2 * DEGRADED_EPOCHS; number++) {
		struct superblock abandoned = sample_superblock(epoch(number));

		abandoned.legs[1].disk.bytes[0] = 0x77;
		abandoned.legs[1].since_epoch = 5;
		assert_true(superblocks_diverge(&forced, &abandoned));
	}
}

TEST(test_failed_disk_is_no_split_brain_after_its_companions_have_left)
{
	struct superblock failed = on_leg(sample_with_legs(epoch(3), 3), 2),
			  current = on_leg(sample_with_legs(epoch(7), 3), 1);

	failed.legs[1].state = LEG_OUT;
	failed.legs[1].since_epoch = 3;
	current.source = 1;
	current.legs[0].state = current.legs[2].state = LEG_OUT;
	current.legs[2].since_epoch = 4;
	current.legs[1].since_epoch = 6;
	current.legs[0].since_epoch = 7;
	assert_precedes(current, failed);
}

TEST(test_returning_disk_stays_below_the_source)
{
	struct superblock before = sample_superblock(epoch(4)), old = sample_superblock(V1_GENERATION);
	struct superblock source = sample_failed(epoch(5), 0, 1),
			  proposal = sample_proposal(&before, 3, 2, 1);
	struct superblock first = superblock_converted(&old),
			  old_source = sample_failed(V1_GENERATION + 64, 0, 1);

	assert_int_equal(superblock_for_returning_disk(&source, &proposal, 0).generation, epoch(4));
	assert_int_equal(superblock_for_returning_disk(&source, &old, 0).generation, V1_GENERATION);
	assert_true(superblock_for_returning_disk(&old_source, &first, 0).generation < old_source.generation);
	source = superblock_converted(&old_source);
	assert_true(superblock_for_returning_disk(&source, &first, 0).generation < old_source.generation);
}

/* Leg 0 has failed leg 1 at the time 1000. The other superblock is that of leg 1, beside a new disk for leg 0. */
TEST(test_only_version_1_takes_the_clock_as_proof_of_a_rejoin)
{
	const struct {
		uint64_t alone, other, since_epoch, since_s;
		bool diverge;
	} rows[] = {
	    {V1_GENERATION, V1_GENERATION + 64, 0, 1100, false},
	    {V1_GENERATION, V1_GENERATION + 64, 0, 900, true},
	    {V1_GENERATION, V1_GENERATION - 64, 0, 1100, true},
	    {V1_GENERATION, epoch(6), 0, 1100, false},
	    {V1_GENERATION, epoch(6), 3, 900, false},
	    {epoch(1), epoch(6), 3, 900, false},
	    {epoch(1), epoch(6), 0, 1100, true},
	};

	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		struct superblock alone = sample_failed(rows[i].alone, 0, 1),
				  other = on_leg(sample_superblock(rows[i].other), 1);

		alone.legs[1].since_s = 1000;
		other.legs[0].disk.bytes[0] = 0x77;
		other.legs[1].since_epoch = rows[i].since_epoch;
		other.legs[1].since_s = rows[i].since_s;
		assert_int_equal(superblocks_diverge(&alone, &other), rows[i].diverge);
		assert_int_equal(superblocks_diverge(&other, &alone), rows[i].diverge);
	}
}

TEST(test_keep_discards_only_what_was_written_before_it)
{
	const struct superblock old = sample_superblock(epoch(3)),
				kept = sample_superblock(epoch(3 + KEEP_EPOCHS));

	assert_true(lineages_are_discarded(&old, &old, &kept));
	assert_false(lineages_are_discarded(&old, &kept, &kept));
	assert_false(lineages_are_discarded(&kept, &old, &kept));
}

TEST(test_forced_ballot_that_is_repeated_or_too_late_to_record_displaces_no_other)
{
	struct superblock next = sample_failed(epoch(2 + DEGRADED_EPOCHS), 0, 1);
	struct upkeep_settings recorded;

	lineage_record_forced(&next, 2);
	recorded = next.upkeep.settings;
	lineage_record_forced(&next, 2);
	lineage_record_forced(&next, UINT64_C(1) << 29);
	assert_true(upkeep_settings_are_equal(&next.upkeep.settings, &recorded));
}

TEST(test_version_1_completes_a_torn_read_from_the_same_superblock_only)
{
	const uint64_t generations[] = {V1_GENERATION, V1_GENERATION + 64, epoch(2)};

	for (size_t i = 0; i < 9; i++) {
		struct superblock torn = sample_failed(generations[i / 3], 0, 1),
				  whole = sample_failed(generations[i % 3], 0, 1);
		bool is_amended = torn.generation == whole.generation && torn.generation != epoch(2);

		assert_false(superblock_v1_amend(&torn, &whole));
		whole.upkeep.failed_by_error = leg_bit(1);
		assert_int_equal(superblock_v1_amend(&torn, &whole), is_amended);
		assert_int_equal(torn.upkeep.failed_by_error != 0, is_amended);
		assert_false(superblock_v1_amend(&torn, &whole));
	}
}
