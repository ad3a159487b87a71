/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The decisions of a mirror form a tree, which tells what is a split brain, whichever disks the superblocks name by now. An accept
 * record shows a decision together with the epoch in which it was taken.
 */
#include <xxhash.h>

#include "tests/sim/sim.h"

static uint64_t identify(const struct superblock *superblock)
{
	uint64_t id = generation_epoch(superblock->generation);

	for (unsigned leg = 0; leg < LEGS; leg++)
		id = XXH3_64bits_withSeed(&superblock->legs[leg].disk, sizeof(struct uuid),
					  id + superblock->legs[leg].state);
	return id;
}

static struct decision *find(struct sim_mirror *mirror, const struct superblock *superblock)
{
	uint64_t id = identify(superblock);

	for (unsigned i = mirror->decision_count; i-- > 0;)
		if (mirror->decisions[i].id == id)
			return &mirror->decisions[i];
	return NULL;
}

static struct decision *find_or_add(struct sim *sim, struct sim_mirror *mirror,
				    const struct superblock *superblock, const struct decision *parent)
{
	struct decision *decision = find(mirror, superblock);

	if (decision != NULL)
		return decision;
	if (mirror->decision_count == SIM_DECISIONS)
		sim_fail(sim, 0, "%s has more than %u decisions", mirror->name, SIM_DECISIONS);
	decision = &mirror->decisions[mirror->decision_count++];
	*decision = (struct decision){.id = identify(superblock),
				      .parent = parent,
				      .lacking = superblock_in_sync(superblock)};
	return decision;
}

void history_write_begins(struct sim *sim, unsigned number, const uint8_t block[BLOCK_BYTES])
{
	struct sim_mirror *mirror = &sim->mirrors[number];
	struct accept_record accepted;
	struct superblock written;

	if (accept_decode(block, &accepted) && superblock_decode_block(block, &written) == SUPERBLOCK_GOOD &&
	    generation_decided(accepted.ballot) == generation_decided(written.generation))
		(void)find_or_add(sim, mirror, &accepted.next, find_or_add(sim, mirror, &written, NULL));
}

void history_write_lands(struct sim *sim, unsigned mirror, const struct superblock *written)
{
	struct decision *decision = find(&sim->mirrors[mirror], written);

	if (decision != NULL)
		decision->lacking &= ~leg_bit(written->self);
}

static bool descends(const struct decision *decision, const struct decision *ancestor)
{
	while (decision != NULL && decision != ancestor)
		decision = decision->parent;
	return decision != NULL;
}

/* Applications can write under a decision once each leg in sync has it. */
static bool may_have_own_writes(const struct decision *own, const struct decision *other)
{
	for (; own != NULL && !descends(other, own); own = own->parent)
		if (own->lacking == 0)
			return true;
	return false;
}

/*
 * By check 3, the disk of `b` has every write that was acknowledged under `a` if that lists it, or a leg that has stayed in sync
 * beside it. That helps only if `b` is selected.
 */
static bool lists_in_sync(const struct superblock *a, const struct superblock *b)
{
	for (unsigned leg = 0; leg < LEGS && a->generation < b->generation; leg++)
		if (a->legs[leg].state == LEG_GOOD && b->legs[leg].state == LEG_GOOD &&
		    uuid_equal(&a->legs[leg].disk, &b->legs[leg].disk) &&
		    (leg == b->self || a->legs[leg].since_epoch == b->legs[leg].since_epoch))
			return true;
	return false;
}

enum kinship history_compare(struct sim *sim, unsigned mirror, const struct superblock *a,
			     const struct superblock *b)
{
	const struct decision *first = find(&sim->mirrors[mirror], a),
			      *second = find(&sim->mirrors[mirror], b);

	if (first == NULL || second == NULL || a->legs[a->self].state != LEG_GOOD ||
	    b->legs[b->self].state != LEG_GOOD)
		return KIN_OPEN;
	if (descends(first, second) || descends(second, first))
		return KIN_ONE_LINE;
	if (lists_in_sync(a, b) || lists_in_sync(b, a))
		return KIN_OPEN;
	return may_have_own_writes(first, second) && may_have_own_writes(second, first) ? KIN_SPLIT
											: KIN_OPEN;
}
