/* SPDX-License-Identifier: GPL-2.0-or-later */
/* superblocks_diverge() in random histories of two to four legs. The decisions form a tree, which tells what is a split brain. */
#include "protocol/disk/superblock_v1.h"
#include "tests/unit/runner.h"

#include "protocol/disk/lineage.h"
#include "protocol/disk/selection.h"
#include "tests/unit/superblock_samples.h"

#define HISTORIES 8000
#define STEPS	  14
#define DISKS	  (LEGS + STEPS)

struct disk {
	struct superblock superblock;
	unsigned decision; /* the last one that has reached it */
	bool is_returning; /* it has only the superblock of that decision, and none of the data */
};

static struct history {
	uint64_t random;
	struct disk disks[DISKS];
	unsigned parents[1 + 2 * STEPS]; /* of each decision; the first one is 0 */
	unsigned disk_count, decision_count, uuid_count;
} history;

static unsigned below(unsigned end)
{
	return (unsigned)(unit_random(&history.random) % end);
}

static leg_set_t some_of(leg_set_t legs)
{
	return legs & below(ALL_LEGS + 1);
}

static unsigned one_of(leg_set_t legs)
{
	for (unsigned skipped = below(leg_set_count(legs)); skipped > 0; skipped--)
		legs &= legs - 1;
	return leg_set_first(legs);
}

static struct uuid new_uuid(void)
{
	return (struct uuid){{0, (uint8_t)++history.uuid_count}};
}

/* NULL after `keep` has renamed it. */
static struct disk *disk_of(const struct superblock *superblock, unsigned leg)
{
	for (struct disk *disk = history.disks; disk < history.disks + history.disk_count; disk++)
		if (disk->superblock.self == leg &&
		    uuid_equal(&disk->superblock.legs[leg].disk, &superblock->legs[leg].disk))
			return disk;
	return NULL;
}

static bool precedes(const struct disk *a, const struct disk *b)
{
	unsigned decision = b->decision;

	while (decision > a->decision)
		decision = history.parents[decision];
	return decision == a->decision;
}

/* --- the steps of a history. `mirror` is what the active nodes follow --- */

static void publish(struct disk *mirror, leg_set_t legs)
{
	uint8_t block[BLOCK_BYTES];

	history.parents[history.decision_count] = mirror->decision;
	mirror->decision = history.decision_count++;
	mirror->superblock.self = mirror->superblock.source;
	superblock_encode(&mirror->superblock, block);
	assert_int_equal(superblock_decode_block(block, &mirror->superblock), SUPERBLOCK_GOOD);
	for (; legs != 0; legs &= legs - 1) {
		struct disk *disk = disk_of(&mirror->superblock, leg_set_first(legs));

		*disk = *mirror;
		disk->superblock.self = leg_set_first(legs);
	}
}

static struct leg_change change_of(const struct disk *mirror, leg_set_t legs, enum leg_state state)
{
	unsigned leg = leg_set_first(legs);

	return (struct leg_change){.wanted = true,
				   .leg = leg,
				   .state = state,
				   .disk = mirror->superblock.legs[leg].disk,
				   .others = legs & ~leg_bit(leg)};
}

static void apply(struct disk *mirror, struct leg_change change, uint64_t epochs)
{
	mirror->superblock.generation += epochs * GENERATION_EPOCH;
	superblock_apply(&mirror->superblock, &change, 1, epochs > 1);
	if (epochs == DEGRADED_EPOCHS)
		lineage_record_forced(&mirror->superblock,
				      generation_epoch(mirror->superblock.generation) - epochs);
}

/* Sometimes a member misses the decision, and fails in the next ballot. */
static void decide(struct disk *mirror, struct leg_change change, uint64_t epochs)
{
	leg_set_t members, missing;

	apply(mirror, change, epochs);
	members = superblock_members(&mirror->superblock);
	missing = epochs == 1 && below(6) == 0 ? leg_bit(one_of(members)) : 0;
	missing &= ~leg_bit(mirror->superblock.source);
	publish(mirror, members & ~missing);
	if (missing == 0)
		return;
	apply(mirror, change_of(mirror, missing, LEG_OUT), 1);
	publish(mirror, members & ~missing);
}

static void add_disk(struct disk *mirror, unsigned leg)
{
	struct leg_change change = {.wanted = true, .leg = leg, .state = LEG_BUILDING, .disk = new_uuid()};

	history.disks[history.disk_count++] = (struct disk){superblock_for_new_disk(&mirror->superblock, leg,
										    &change.disk, 1),
							    0, true};
	decide(mirror, change, 1);
}

static void re_add(struct disk *mirror, unsigned leg)
{
	struct disk *disk = disk_of(&mirror->superblock, leg);
	struct superblock label = mirror->superblock;

	if (disk == NULL || superblocks_diverge(&disk->superblock, &label) ||
	    generation_is_ahead(disk->superblock.generation, label.generation))
		return;
	label = superblock_for_returning_disk(&label, &disk->superblock, label.legs[leg].since_s);
	*disk = (struct disk){label, mirror->decision, true};
	if (below(6) != 0)
		decide(mirror, change_of(mirror, leg_bit(leg), LEG_BUILDING), 1);
}

static void change_leg(struct disk *mirror)
{
	const struct superblock *superblock = &mirror->superblock;
	unsigned leg = below(LEGS);
	leg_set_t others = superblock_in_sync(superblock) & ~leg_bit(leg);
	struct leg_change failure = change_of(mirror, leg_bit(leg), LEG_OUT);

	failure.removes = below(4) == 0;
	if (others == 0)
		return;
	if (uuid_is_zero(&superblock->legs[leg].disk) ||
	    (superblock->legs[leg].state == LEG_OUT && below(4) == 0))
		add_disk(mirror, leg);
	else if (superblock->legs[leg].state == LEG_OUT && !failure.removes)
		re_add(mirror, leg);
	else if (superblock->legs[leg].state == LEG_BUILDING && below(4) != 0)
		decide(mirror, change_of(mirror, leg_bit(leg), LEG_GOOD), 1);
	else {
		failure.others = some_of(some_of(others & ~leg_bit(one_of(others))));
		decide(mirror, failure, 1);
	}
}

static void keep(struct disk *disk)
{
	struct disk mirror = *disk;
	struct superblock *superblock = &mirror.superblock;

	apply(&mirror, change_of(&mirror, superblock->listed & ~leg_bit(superblock->self), LEG_OUT),
	      KEEP_EPOCHS);
	for (leg_set_t legs = superblock->listed; legs != 0; legs &= legs - 1) {
		superblock->legs[leg_set_first(legs)].disk = new_uuid();
		superblock->legs[leg_set_first(legs)].since_epoch = generation_epoch(superblock->generation);
	}
	disk->superblock = *superblock;
	publish(&mirror, leg_bit(superblock->self));
	/* The command would have outranked another `keep` if it had seen that disk, so those two are true branches. */
	for (const struct disk *other = history.disks; other < history.disks + history.disk_count; other++)
		if (generation_epoch(other->superblock.generation) / KEEP_EPOCHS !=
		    generation_epoch(superblock->generation) / KEEP_EPOCHS)
			assert_false(superblocks_diverge(&disk->superblock, &other->superblock));
}

/* The members that can be activated together with this disk. */
static leg_set_t companions(const struct disk *disk)
{
	leg_set_t legs = 0;

	for (leg_set_t rest = superblock_members(&disk->superblock); rest != 0; rest &= rest - 1) {
		const struct disk *other = disk_of(&disk->superblock, leg_set_first(rest));

		if (other != NULL && other->decision == disk->decision && !other->is_returning)
			legs |= leg_bit(leg_set_first(rest));
	}
	return legs;
}

/* Returns false if the chosen disk is not used. */
static bool step(void)
{
	struct disk *disk = &history.disks[below(history.disk_count)], mirror = *disk;
	leg_set_t members = superblock_members(&disk->superblock), present = companions(disk);

	if (disk->superblock.legs[disk->superblock.self].state != LEG_GOOD ||
	    (present != members && below(8) != 0))
		return false;
	if (below(12) == 0)
		present = some_of(present) | leg_bit(disk->superblock.self);
	if (below(100) == 0)
		keep(disk);
	else if (present != members)
		decide(&mirror, change_of(&mirror, members & ~present, LEG_OUT), DEGRADED_EPOCHS);
	else
		change_leg(&mirror);
	return true;
}

static void create(uint64_t seed)
{
	history = (struct history){.random = seed, .decision_count = 1};
	history.disk_count = LEGS_MIN + below(LEGS - 1);
	for (unsigned leg = 0; leg < history.disk_count; leg++) {
		history.disks[leg].superblock = sample_with_legs(epoch(2), history.disk_count);
		history.disks[leg].superblock.self = leg;
	}
}

/* --- the verdicts --- */

static void print_disk(const struct disk *disk)
{
	const struct superblock *superblock = &disk->superblock;

	print_error("leg %u, epoch %llu:", superblock->self,
		    (unsigned long long)generation_epoch(superblock->generation));
	for (leg_set_t legs = superblock->listed; legs != 0; legs &= legs - 1) {
		unsigned leg = leg_set_first(legs);

		print_error(" [%u: disk %u.%u %s since %llu]", leg, superblock->legs[leg].disk.bytes[0],
			    superblock->legs[leg].disk.bytes[1],
			    superblock->legs[leg].is_given_up ? "given up"
							      : leg_state_name(superblock->legs[leg].state),
			    (unsigned long long)superblock->legs[leg].since_epoch);
	}
	print_error("\n");
}

static void expect(bool diverge, const struct disk *a, const struct disk *b)
{
	if (superblocks_diverge(&a->superblock, &b->superblock) == diverge &&
	    superblocks_diverge(&b->superblock, &a->superblock) == diverge)
		return;
	print_disk(a);
	print_disk(b);
	fail_msg("%s split brain", diverge ? "missed" : "false");
}

/* Returns the number of pairs that `check` has judged. */
static unsigned check_histories(bool (*check)(const struct disk *, const struct disk *))
{
	unsigned judged = 0;

	for (uint64_t seed = 0; seed < HISTORIES; seed++) {
		create(seed);
		for (unsigned steps = 0, tries = 0; steps < STEPS && tries < 100 * STEPS; tries++) {
			if (!step())
				continue;
			steps++;
			for (unsigned i = 0; i < history.disk_count * history.disk_count; i++)
				judged += check(&history.disks[i / history.disk_count],
						&history.disks[i % history.disk_count]);
		}
	}
	return judged;
}

static bool check_ancestor(const struct disk *a, const struct disk *b)
{
	if (a->decision == b->decision || !precedes(a, b))
		return false;
	expect(false, a, b);
	return true;
}

TEST(test_disk_that_was_only_left_behind_is_no_split_brain)
{
	assert_true(check_histories(check_ancestor) > HISTORIES);
}

/*
 * `b` can be activated, and would take the disk of `a` back without a full rebuild. If the branch of `a` has replaced the disk
 * of `b`, that can look like a part of its history. `re-add` then refuses `a` for its epoch.
 */
static bool check_fork(const struct disk *a, const struct disk *b)
{
	unsigned leg = a->superblock.self;

	if (a->is_returning || precedes(a, b) || precedes(b, a) ||
	    companions(b) != superblock_members(&b->superblock) || b->superblock.legs[leg].state != LEG_OUT ||
	    disk_of(&b->superblock, leg) != a ||
	    (!superblock_has_disk(&a->superblock, &b->superblock.legs[b->superblock.self].disk) &&
	     generation_is_ahead(a->superblock.generation, b->superblock.generation)))
		return false;
	expect(true, a, b);
	return true;
}

TEST(test_failed_disk_that_was_used_elsewhere_is_a_split_brain)
{
	assert_true(check_histories(check_fork) > HISTORIES);
}

static bool can_be_activated(const struct disk *disk)
{
	return disk->superblock.legs[disk->superblock.self].state == LEG_GOOD &&
	       companions(disk) == superblock_members(&disk->superblock);
}

/* No `keep`, and no more forced decisions than a superblock records. */
static bool has_whole_record(const struct disk *disk)
{
	return generation_epoch(disk->superblock.generation) < 3 * DEGRADED_EPOCHS;
}

static bool check_branches(const struct disk *a, const struct disk *b)
{
	if (precedes(a, b) || precedes(b, a) || !can_be_activated(a) || !can_be_activated(b) ||
	    !has_whole_record(a) || !has_whole_record(b))
		return false;
	expect(true, a, b);
	return (superblock_common_disks(&a->superblock, &b->superblock) & a->superblock.listed) == 0;
}

TEST(test_branches_without_a_common_disk_are_a_split_brain)
{
	assert_true(check_histories(check_branches) > HISTORIES / 10);
}

/* The power fails when a decision has reached only leg 0. Leg 1 continues alone, and then all disks are exchanged. */
TEST(test_decision_that_was_never_used_is_no_split_brain)
{
	for (unsigned is_forced = 0; is_forced <= 1; is_forced++) {
		struct disk old = {.superblock = sample_with_legs(epoch(2), 3)}, mirror = old;

		old.superblock.self = 0;
		mirror.superblock.self = 1;
		apply(&old, change_of(&old, leg_bit(2), LEG_OUT), is_forced ? DEGRADED_EPOCHS : 1);
		apply(&mirror, change_of(&mirror, leg_bit(0) | leg_bit(2), LEG_OUT), DEGRADED_EPOCHS);
		for (unsigned leg = 0; leg < 3; leg++)
			apply(&mirror,
			      (struct leg_change){.wanted = true,
						  .leg = leg,
						  .state = LEG_GOOD,
						  .disk = new_uuid()},
			      1);
		expect(false, &old, &mirror);
	}
}

/* The survivor was converted, and then exchanged for a third disk. */
TEST(test_disk_that_failed_in_version_1_is_judged_by_the_clock)
{
	struct superblock failed = sample_superblock(1), mirror = sample_with_legs(epoch(6), 3);

	failed.self = 1;
	mirror.self = mirror.source = 2;
	mirror.listed = leg_bit(1) | leg_bit(2);
	mirror.legs[0].state = mirror.legs[1].state = LEG_OUT;
	mirror.legs[0].disk = (struct uuid){0};
	mirror.legs[0].since_epoch = 6;
	mirror.legs[2].since_epoch = 5;
	mirror.legs[1].since_s = 1000;
	failed.legs[0].since_s = failed.legs[1].since_s = 900;
	assert_false(superblocks_diverge(&failed, &mirror));
	/* It has gone on, with a new partner. */
	failed.legs[0].disk.bytes[1] ^= 1;
	failed.legs[0].since_s = 1100;
	assert_true(superblocks_diverge(&failed, &mirror));
	/* `re-add` has given it that partner, which is a disk of a later epoch. */
	failed.generation += GENERATION_NODES;
	failed.legs[1].state = LEG_BUILDING;
	failed.source = 0;
	assert_false(superblock_is_of_new_disk(&failed));
	assert_false(superblocks_diverge(&failed, &mirror));
}
