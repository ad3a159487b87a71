/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Superblocks with more than two legs: their bytes, and what adding, replacing and removing a leg does to them. */
#include "tests/unit/runner.h"

#include "protocol/disk/selection.h"
#include "tests/unit/superblock_samples.h"

#define WALL_S 1800000000

static const struct uuid NEW_DISK = {{0x77}};

static struct superblock round_trip(const struct superblock *superblock)
{
	uint8_t block[BLOCK_BYTES];
	struct superblock found;

	superblock_encode(superblock, block);
	assert_int_equal(superblock_decode_block(block, &found), SUPERBLOCK_GOOD);
	assert_int_equal(found.listed, superblock->listed);
	assert_int_equal(found.upkeep.failed_by_error, superblock->upkeep.failed_by_error);
	for (unsigned leg = 0; leg < LEGS; leg++) {
		assert_true(uuid_equal(&found.legs[leg].disk, &superblock->legs[leg].disk));
		assert_int_equal(found.legs[leg].state, superblock->legs[leg].state);
		assert_int_equal(found.legs[leg].since_s, superblock->legs[leg].since_s);
		assert_int_equal(found.legs[leg].since_epoch, superblock->legs[leg].since_epoch);
		assert_int_equal(found.legs[leg].number, superblock->legs[leg].number);
		assert_int_equal(found.legs[leg].replaces, superblock->legs[leg].replaces);
		assert_int_equal(found.legs[leg].is_given_up, superblock->legs[leg].is_given_up);
	}
	return found;
}

static void apply(struct superblock *superblock, struct leg_change change, bool is_forced)
{
	change.wanted = true;
	if (uuid_is_zero(&change.disk))
		change.disk = superblock->legs[change.leg].disk;
	superblock->generation += GENERATION_EPOCH;
	superblock_apply(superblock, &change, WALL_S, is_forced);
	superblock->self = superblock->source;
	*superblock = round_trip(superblock);
}

static void remove_leg(struct superblock *superblock, unsigned leg)
{
	apply(superblock, (struct leg_change){.leg = leg, .state = LEG_OUT, .removes = true}, false);
}

static void add_leg(struct superblock *superblock, leg_set_t replaces)
{
	unsigned leg = superblock_leg_of(superblock, leg_set_count(superblock->listed));

	apply(superblock,
	      (struct leg_change){.leg = leg, .state = LEG_BUILDING, .disk = NEW_DISK, .replaces = replaces},
	      false);
	apply(superblock, (struct leg_change){.leg = leg, .state = LEG_GOOD}, false);
}

/* `expected` has the indexes of the legs in the order of their numbers. */
static void assert_order(const struct superblock *superblock, const char *expected)
{
	assert_int_equal(leg_set_count(superblock->listed), strlen(expected));
	for (unsigned number = 0; expected[number] != '\0'; number++) {
		assert_int_equal(superblock_leg_of(superblock, number), expected[number] - '0');
		assert_int_equal(superblock_number_of(superblock, (unsigned)(expected[number] - '0')),
				 number);
	}
}

/* The site of leg N is node N + 1. */
static struct superblock with_sites(unsigned count, unsigned tie_leg)
{
	struct superblock superblock = sample_with_legs(epoch(2), count);

	for (unsigned leg = 0; leg < count; leg++)
		superblock.upkeep.settings.values[SETTING_LEG0_NODES + leg] = 1u << leg;
	superblock.upkeep.settings.values[SETTING_TIE_LEG] = tie_leg + 1;
	return superblock;
}

static void assert_sites(const struct superblock *superblock, const uint32_t nodes[LEGS], uint32_t tie)
{
	assert_memory_equal(&superblock->upkeep.settings.values[SETTING_LEG0_NODES], nodes,
			    LEGS * sizeof(*nodes));
	assert_int_equal(superblock->upkeep.settings.values[SETTING_TIE_LEG], tie);
}

/* --- the bytes --- */

/* Leg 1 has been removed, leg 0 is given up, and leg 3 replaces leg 2. */
static struct superblock with_a_hole(void)
{
	struct superblock superblock = sample_with_legs(epoch(2), LEGS);

	remove_leg(&superblock, 1);
	apply(&superblock, (struct leg_change){.leg = 0, .state = LEG_OUT}, true);
	apply(&superblock, (struct leg_change){.leg = 3, .state = LEG_BUILDING}, false);
	superblock.legs[3].replaces = leg_bit(2);
	superblock.upkeep.failed_by_error = leg_bit(0);
	for (unsigned i = 0; i < SETTINGS_MAX; i++)
		superblock.upkeep.settings.values[i] = 100 + i;
	return superblock;
}

/* The offsets are those of protocol/FORMATS. */
TEST(test_layout)
{
	const struct superblock decided = with_a_hole(), superblock = sample_proposal(&decided, 1, 1, 3);
	const uint8_t more[40] = {0xd, 1, 0, 0, 1, 0, 0, 0, 1, 0, 0, 2, 4, 0, 1, 3, LEG_OUT, 5};
	const uint8_t unlisted[25] = {[16] = LEG_OUT}, none[19] = {0};
	const struct superblock found = round_trip(&superblock);
	uint8_t block[BLOCK_BYTES];

	superblock_encode(&superblock, block);
	assert_memory_equal(block + 163, unlisted, sizeof(unlisted));
	assert_memory_equal(block + 188, none, sizeof(none));
	assert_int_equal(bytes_get_u64(block + 207), 2 | 8); /* more legs, and one writer */
	assert_int_equal(block[215], 3);
	assert_true(block[216] == 4 && block[232] == LEG_GOOD);
	assert_true(block[241] == 5 && block[257] == LEG_BUILDING && bytes_get_u64(block + 258) == WALL_S);
	assert_int_equal(bytes_get_u64(block + 290), 5);
	assert_memory_equal(block + 456, more, sizeof(more));
	assert_true(found.proposal.wanted && found.proposal.leg == 3 && found.proposal.state == LEG_OUT);
	assert_true(upkeep_settings_are_equal(&found.upkeep.settings, &superblock.upkeep.settings));
}

TEST(test_any_two_legs_or_more_survive_a_round_trip)
{
	for (leg_set_t listed = 0; listed <= ALL_LEGS; listed++) {
		struct superblock superblock = sample_with_legs(epoch(2), LEGS);

		if (leg_set_count(listed) < LEGS_MIN)
			continue;
		for (unsigned leg = 0; leg < LEGS; leg++)
			if (!leg_set_has(listed, leg))
				remove_leg(&superblock, leg);
		assert_int_equal(superblock_in_sync(&superblock), listed);
		assert_int_equal(round_trip(&superblock).listed, listed);
		assert_int_equal(superblock_is_plain(&superblock), listed == FIRST_LEGS);
	}
}

TEST(test_invalid_lists_need_a_newer_release)
{
	const struct {
		size_t offset;
		uint8_t value;
	} invalid[] = {
	    {136, 4},	     /* this leg */
	    {137, 4},	     /* a fifth leg as the source */
	    {137, 1},	     /* a source that is not listed */
	    {163, 9},	     /* a disk for that leg */
	    {179, LEG_GOOD}, /* a state for it */
	    {207, 0},	     /* no flag */
	    {215, 4},	     /* the number of legs */
	    {241, 4},	     /* one disk for two legs */
	    {456, 0x1d},     /* a fifth leg */
	    {456, 0x5},	     /* a leg that is in use is not listed */
	    {457, 0x10},     /* an error of a fifth leg */
	    {460, 2},	     /* no boolean */
	    {461, 1},	     /* a number for a leg that is not listed */
	    {463, 1},	     /* which is given up */
	    {462, 1},	     /* or replaces another */
	    {464, 0},	     /* one number for two legs */
	    {467, 3},	     /* a gap in the numbers */
	    {459, 4},	     /* two replacements for one leg */
	    {468, 8},	     /* a leg replaces itself */
	    {468, 2},	     /* or one that is not listed */
	    {468, 5},	     /* or two */
	    {471, 2},	     /* a part of a proposal */
	    {495, 1},
	};
	const struct superblock superblock = with_a_hole();

	for (size_t i = 0; i < sizeof(invalid) / sizeof(invalid[0]); i++) {
		uint8_t block[BLOCK_BYTES];
		struct superblock found;

		superblock_encode(&superblock, block);
		block[invalid[i].offset] = invalid[i].value;
		sector_seal(block);
		assert_int_equal(superblock_decode_block(block, &found), SUPERBLOCK_NEWER);
	}
}

TEST(test_a_mirror_has_at_least_two_legs_and_in_version_1_no_more)
{
	for (unsigned count = 1; count <= LEGS; count++) {
		struct superblock old = sample_with_legs(V1_GENERATION, count),
				  current = sample_with_legs(epoch(2), count);

		assert_int_equal(superblock_is_valid(&old), count == 2);
		assert_int_equal(superblock_is_valid(&current), count >= 2);
	}
}

/* --- changes --- */

TEST(test_adding_and_removing_a_leg_restores_a_plain_superblock)
{
	struct superblock superblock = sample_superblock(epoch(4)), plain = sample_superblock(epoch(7));
	uint8_t block[BLOCK_BYTES], expected[BLOCK_BYTES];

	assert_int_equal(superblock_leg_of(&superblock, 3), LEGS);
	add_leg(&superblock, 0);
	assert_order(&superblock, "012");
	assert_int_equal(superblock_leg_of(&superblock, 4), LEGS);
	remove_leg(&superblock, 2);
	superblock_encode(&superblock, block);
	superblock_encode(&plain, expected);
	assert_memory_equal(block, expected, BLOCK_BYTES);
}

TEST(test_removal_moves_higher_numbers_and_their_settings_down)
{
	struct superblock superblock = with_sites(LEGS, 2);

	remove_leg(&superblock, 0);
	assert_order(&superblock, "123");
	assert_int_equal(superblock.source, 1);
	assert_sites(&superblock, (uint32_t[]){2, 4, 8, 0}, 2);
	add_leg(&superblock, 0);
	assert_order(&superblock, "1230");
	assert_int_equal(superblock_leg_of(&superblock, 4), LEGS);
	remove_leg(&superblock, 2);
	assert_order(&superblock, "130");
	assert_sites(&superblock, (uint32_t[]){2, 8, 0, 0}, 0);
}

TEST(test_replacement_takes_the_number_and_the_site)
{
	struct superblock superblock = with_sites(3, 0);

	add_leg(&superblock, leg_bit(0));
	assert_int_equal(superblock.legs[3].replaces, leg_bit(0));
	remove_leg(&superblock, 0);
	assert_order(&superblock, "312");
	assert_int_equal(superblock.legs[3].replaces, 0);
	assert_sites(&superblock, (uint32_t[]){1, 2, 4, 0}, 1);
}

TEST(test_replacement_keeps_a_site_of_its_own)
{
	struct superblock superblock = with_sites(3, 2);

	superblock.legs[2].replaces = leg_bit(0);
	remove_leg(&superblock, 0);
	assert_order(&superblock, "21");
	assert_sites(&superblock, (uint32_t[]){4, 2, 0, 0}, 1);
}

TEST(test_replacement_does_not_move_the_tie)
{
	for (uint32_t tie = 0; tie <= 3; tie++) {
		struct superblock superblock = with_sites(3, 0);

		superblock.upkeep.settings.values[SETTING_TIE_LEG] = tie;
		add_leg(&superblock, leg_bit(1));
		remove_leg(&superblock, 1);
		assert_sites(&superblock, (uint32_t[]){1, 2, 4, 0}, tie);
	}
}

TEST(test_replacement_keeps_its_number_if_no_third_leg_is_left)
{
	struct superblock superblock = with_sites(LEGS_MIN, 1);

	superblock.legs[1].replaces = leg_bit(0);
	superblock = round_trip(&superblock);
	remove_leg(&superblock, 0);
	assert_order(&superblock, "01");
	assert_sites(&superblock, (uint32_t[]){1, 2, 0, 0}, 2);
}

TEST(test_one_of_two_legs_stays_listed_without_a_disk)
{
	struct superblock superblock = with_sites(LEGS_MIN, 1);

	superblock.upkeep.failed_by_error = leg_bit(0);
	remove_leg(&superblock, 0);
	assert_order(&superblock, "01");
	assert_int_equal(superblock_failed(&superblock), leg_bit(0));
	assert_true(uuid_is_zero(&superblock.legs[0].disk) && superblock_is_plain(&superblock));
	assert_int_equal(superblock.upkeep.failed_by_error, 0);
	assert_sites(&superblock, (uint32_t[]){1, 2, 0, 0}, 2);
}

TEST(test_several_legs_fail_together)
{
	struct superblock superblock = sample_with_legs(epoch(2), LEGS);

	apply(&superblock, (struct leg_change){.leg = 3, .state = LEG_OUT, .others = FIRST_LEGS}, true);
	assert_int_equal(superblock_members(&superblock), leg_bit(2));
	assert_int_equal(superblock.source, 2);
	for (unsigned leg = 0; leg < LEGS; leg++) {
		assert_int_equal(superblock.legs[leg].since_epoch, leg == 2 ? 0 : 3);
		assert_int_equal(superblock.legs[leg].is_given_up, leg != 2);
	}
	apply(&superblock, (struct leg_change){.leg = 3, .state = LEG_BUILDING}, false);
	assert_false(superblock.legs[3].is_given_up);
}

TEST(test_failure_of_another_leg_keeps_a_source_that_is_not_the_best)
{
	struct superblock superblock = sample_with_legs(epoch(2), 3);

	superblock.source = 0;
	superblock.flaws.read_errors = leg_bit(0);
	apply(&superblock, (struct leg_change){.leg = 2, .state = LEG_OUT}, false);
	assert_int_equal(superblock.source, 0);
}

TEST(test_forced_failure_leaves_two_legs_plain)
{
	struct superblock superblock = sample_superblock(epoch(2));

	apply(&superblock, (struct leg_change){.leg = 1, .state = LEG_OUT}, true);
	assert_true(superblock_is_plain(&superblock));
}

/* --- new disks --- */

TEST(test_new_disk_ranks_below_the_mirror)
{
	for (unsigned i = 0; i < LEGS * LEGS; i++) {
		struct superblock source = sample_with_legs(epoch(2), LEGS), label;
		unsigned leg = i / LEGS;

		source.self = i % LEGS;
		if (leg == source.self)
			continue;
		label = superblock_for_new_disk(&source, leg, &NEW_DISK, WALL_S);
		label = round_trip(&label);
		assert_int_equal(label.self, leg);
		assert_int_equal(label.listed, leg_bit(leg) | leg_bit(source.self));
		assert_int_equal(superblock_in_sync(&label), leg_bit(source.self));
		assert_int_equal(label.generation, label.listed == FIRST_LEGS ? 1 : epoch(1));
		assert_true(superblock_is_of_new_disk(&label) && !superblock_is_of_new_disk(&source));
		assert_true(superblock_counts_more(&source, &label) && !superblocks_diverge(&source, &label));
	}
}

TEST(test_converted_disk_that_is_rebuilding_is_not_new)
{
	struct superblock superblock = sample_superblock(epoch(1));

	superblock.self = 1;
	superblock.legs[1].state = LEG_BUILDING;
	assert_false(superblock_is_of_new_disk(&superblock));
}

TEST(returning_disk_keeps_its_own_list_only_if_version_1_cannot_hold_the_present_one)
{
	for (unsigned version = 1; version <= 2; version++)
		for (unsigned legs = 2; legs <= 3; legs++) {
			struct superblock source = sample_with_legs(epoch(5), legs), result;
			struct superblock old = sample_superblock(version == 1 ? V1_GENERATION : epoch(2));
			const struct superblock *listing = version == 1 && legs == 3 ? &old : &source;

			old.self = 1;
			source.legs[0].disk.bytes[1] = 9; /* it was replaced meanwhile */
			source.legs[1].state = LEG_OUT;
			result = superblock_for_returning_disk(&source, &old, 1);
			assert_int_equal(result.listed, listing->listed);
			assert_true(uuid_equal(&result.legs[0].disk, &listing->legs[0].disk));
		}
}
