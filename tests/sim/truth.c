/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What the superblocks on the disks say, by the simulator's own rules. Any subset of the disks may be all that the next
 * activation finds, so each subset is judged: check.c compares every disk that one of them calls in sync with the record of
 * acknowledged writes. A set of disks has one bit for each disk number.
 */
#include <string.h>

#include "protocol/disk/selection.h"
#include "tests/sim/sim.h"

static uint32_t disk_bit(const struct sim_disk *disk)
{
	return UINT32_C(1) << disk->number;
}

/* --- one disk --- */

static struct sim_disk *disk_of_leg(struct sim *sim, unsigned mirror, const struct superblock *superblock,
				    unsigned leg)
{
	for (unsigned i = sim_first_disk(sim, mirror); i < sim_first_disk(sim, mirror + 1); i++)
		if (uuid_equal(&sim->disks[i].uuid, &superblock->legs[leg].disk))
			return &sim->disks[i];
	return NULL;
}

static bool has_member(const struct superblock *superblock, const struct uuid *disk)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (superblock->legs[leg].state != LEG_OUT && uuid_equal(&superblock->legs[leg].disk, disk))
			return true;
	return false;
}

/* --- selection --- */

static bool records_as_failed(const struct superblock *a, const struct superblock *b)
{
	return a->self != b->self && a->legs[b->self].state == LEG_OUT &&
	       uuid_equal(&a->legs[b->self].disk, &b->legs[b->self].disk);
}

/* Generations of version 1 follow the clock, so there a failed disk can have the highest. */
static bool is_overruled(struct sim *sim, uint32_t disks, const struct superblock *superblock)
{
	for (unsigned i = 1; i <= sim_disk_count(sim); i++) {
		const struct superblock *other = disks >> i & 1 ? disk_label(&sim->disks[i]) : NULL;

		if (other != NULL && !generation_has_epoch(other->generation) && !sim->disks[i].wrong &&
		    !sim->disks[i].given_up_under && records_as_failed(other, superblock) &&
		    !records_as_failed(superblock, other))
			return true;
	}
	return false;
}

static const struct superblock *select_among(struct sim *sim, uint32_t disks)
{
	const struct superblock *best = NULL;

	for (unsigned i = 1; i <= sim_disk_count(sim); i++) {
		const struct superblock *superblock = disks >> i & 1 ? disk_label(&sim->disks[i]) : NULL;

		if (superblock != NULL && (best == NULL || superblock->generation > best->generation) &&
		    !is_overruled(sim, disks, superblock))
			best = superblock;
	}
	return best;
}

/* Nothing has changed that select_among() and disk_of_leg() read. */
static bool is_ranked(const struct sim_disk *disk)
{
	return disk->label_known && disk->label_ranked && disk->wrong == disk->ranked.wrong &&
	       disk->given_up_under == disk->ranked.given_up_under &&
	       uuid_equal(&disk->uuid, &disk->ranked.uuid);
}

static const struct superblock *rank_disks(struct sim *sim, unsigned mirror)
{
	const struct superblock *best = select_among(sim, ((1u << sim->mirror_disks) - 1)
							      << sim_first_disk(sim, mirror));

	if (best == NULL)
		sim_fail(sim, 3, "%s has no superblock any more", sim->mirrors[mirror].name);
	for (unsigned i = sim_first_disk(sim, mirror); i < sim_first_disk(sim, mirror + 1); i++) {
		struct sim_disk *disk = &sim->disks[i];

		disk->label_ranked = true;
		disk->ranked.uuid = disk->uuid;
		disk->ranked.wrong = disk->wrong;
		disk->ranked.given_up_under = disk->given_up_under;
	}
	for (unsigned leg = 0; leg < LEGS; leg++)
		sim->mirrors[mirror].truth_disks[leg] = disk_of_leg(sim, mirror, best, leg);
	sim->mirrors[mirror].truth = best;
	return best;
}

const struct superblock *truth_label(struct sim *sim, unsigned mirror)
{
	const struct sim_disk *first = &sim->disks[sim_first_disk(sim, mirror)];

	for (const struct sim_disk *disk = first; disk < first + sim->mirror_disks; disk++)
		if (!is_ranked(disk))
			return rank_disks(sim, mirror);
	return sim->mirrors[mirror].truth;
}

struct sim_disk *truth_disk(struct sim *sim, unsigned mirror, unsigned leg)
{
	(void)truth_label(sim, mirror);
	return leg < LEGS ? sim->mirrors[mirror].truth_disks[leg] : NULL;
}

unsigned truth_leg_count(struct sim *sim, unsigned mirror)
{
	return leg_set_count(truth_label(sim, mirror)->listed);
}

unsigned truth_random_leg(struct sim *sim, unsigned mirror)
{
	return superblock_leg_of(truth_label(sim, mirror),
				 (unsigned)sim_below(sim, truth_leg_count(sim, mirror)));
}

leg_set_t truth_kept(struct sim *sim, unsigned mirror)
{
	const struct superblock *truth = truth_label(sim, mirror);
	leg_set_t kept = superblock_in_sync(truth);

	for (unsigned i = sim_first_disk(sim, mirror); i < sim_first_disk(sim, mirror + 1); i++)
		if (disk_label(&sim->disks[i]) != NULL &&
		    generation_decided(sim->disks[i].label.generation) ==
			generation_decided(truth->generation))
			kept &= sim->disks[i].kept;
	return kept;
}

enum leg_state truth_state_of(const struct superblock *label, const struct sim_disk *disk)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (uuid_equal(&label->legs[leg].disk, &disk->uuid))
			return label->legs[leg].state;
	return LEG_OUT;
}

/* --- every subset --- */

/* An activation without --degraded needs the disks of all members. Returns those, or 0 if the subset lacks one. */
static uint32_t disks_to_activate(struct sim *sim, unsigned mirror, uint32_t disks,
				  const struct superblock *selected)
{
	uint32_t members = 0;

	for (unsigned leg = 0; leg < LEGS; leg++) {
		const struct sim_disk *disk = disk_of_leg(sim, mirror, selected, leg);

		if (selected->legs[leg].state == LEG_OUT)
			continue;
		if (disk == NULL || (disks & disk_bit(disk)) == 0)
			return 0;
		members |= disk_bit(disk);
	}
	return members;
}

static void compare_selection(struct sim *sim, uint32_t disks, const struct superblock *selected)
{
	struct superblock_candidate candidates[SIM_MIRROR_DISKS];
	const struct superblock *chosen;
	size_t count = 0;

	for (unsigned i = 1; i <= sim_disk_count(sim); i++)
		if (disks >> i & 1)
			candidates[count++] = (struct superblock_candidate){
			    .superblock = &sim->disks[i].label};
	chosen = candidates[superblock_select(candidates, count)].superblock;
	if (chosen->generation != selected->generation)
		sim_fail(sim, 3, "%s: among disks %#x, superblock_select() takes generation %llu, not %llu",
			 selected->name, disks, (unsigned long long)chosen->generation,
			 (unsigned long long)selected->generation);
}

/* The only copy of a decision can become unreadable. Any later ballot must adopt it, or truth_write_lands() fails. */
bool truth_is_in_sync(const struct superblock *selected, unsigned leg, const struct sim_disk *disk)
{
	uint64_t epoch = generation_epoch(selected->generation);

	return selected->legs[leg].state == LEG_GOOD && disk != NULL &&
	       !(leg_set_has(leg_change_failing(&selected->proposal), leg) &&
		 (disk->failed_in == epoch + 1 || disk->failed_in == epoch + DEGRADED_EPOCHS));
}

static void rely_on_selection(struct sim *sim, unsigned mirror, const struct superblock *selected)
{
	for (unsigned leg = 0; leg < LEGS; leg++) {
		struct sim_disk *disk = disk_of_leg(sim, mirror, selected, leg);

		if (!truth_is_in_sync(selected, leg, disk))
			continue;
		if (disk->relied_regions < superblock_regions(selected))
			disk->relied_regions = superblock_regions(selected);
	}
}

/* Each disk could be activated without any member of the other, and records the other as failed. */
static bool exclude_each_other(const struct superblock *a, const struct superblock *b)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (a->legs[leg].state != LEG_OUT && has_member(b, &a->legs[leg].disk))
			return false;
	return a->legs[a->self].state != LEG_OUT && b->legs[b->self].state != LEG_OUT &&
	       records_as_failed(a, b) && records_as_failed(b, a);
}

/* The disk has gone on to a later epoch than that in which it was given up, and the other one descends from that command. */
static bool has_forked_from(const struct sim_disk *disk, const struct sim_disk *other)
{
	uint64_t epoch = generation_epoch(disk->given_up_under);

	return disk->given_up_under != 0 && generation_epoch(disk->label.generation) > epoch &&
	       generation_epoch(other->label.generation) >= epoch + DEGRADED_EPOCHS;
}

/*
 * With a third leg, one history can leave two superblocks that exclude each other. That history may even begin with a ballot that
 * has overridden the one which was to give up a disk.
 */
static bool are_split(const struct sim *sim, const struct sim_disk *a, const struct sim_disk *b,
		      enum kinship kinship)
{
	return exclude_each_other(&a->label, &b->label) &&
	       (!sim->options.legs ||
		(kinship != KIN_ONE_LINE && (has_forked_from(a, b) || has_forked_from(b, a))));
}

static void compare_divergence(struct sim *sim, struct sim_disk *a, struct sim_disk *b)
{
	bool diverge = superblocks_diverge(&a->label, &b->label);
	enum kinship kinship = history_compare(sim, a->mirror, &a->label, &b->label);
	bool may = kinship == KIN_SPLIT || (kinship == KIN_OPEN && (a->given_up_under || b->given_up_under));

	if (diverge ? !may : kinship == KIN_SPLIT || are_split(sim, a, b, kinship))
		sim_fail(sim, 3, "%s: superblocks_diverge() %s a split brain of disks %u and %u",
			 a->label.name, diverge ? "imagines" : "misses", a->number, b->number);
}

static void judge_subsets(struct sim *sim, unsigned mirror, uint32_t intact, uint32_t given_up)
{
	uint32_t activations[1u << SIM_MIRROR_DISKS];
	unsigned count = 0;

	for (uint32_t disks = intact & ~given_up; disks != 0; disks = (disks - 1) & intact & ~given_up) {
		const struct superblock *selected = select_among(sim, disks);
		uint32_t members = selected == NULL ? 0 : disks_to_activate(sim, mirror, disks, selected);

		if (members == 0)
			continue;
		for (unsigned i = 0; i < count; i++)
			if ((activations[i] & members) == 0)
				sim_fail(
				    sim, 3,
				    "%s: split brain without --degraded: disks %#x and disks %#x can each be "
				    "activated",
				    selected->name, activations[i], members);
		activations[count++] = members;
		compare_selection(sim, disks, selected);
		rely_on_selection(sim, mirror, selected);
	}
	for (unsigned a = sim_first_disk(sim, mirror); a < sim_first_disk(sim, mirror + 1); a++)
		for (unsigned b = a + 1; b < sim_first_disk(sim, mirror + 1); b++)
			if (intact >> a & 1 && intact >> b & 1)
				compare_divergence(sim, &sim->disks[a], &sim->disks[b]);
}

/* The disk has been prepared again, or the ballot that was to give it up has ended otherwise. */
static bool has_rejoined(struct sim *sim, const struct sim_disk *disk)
{
	if (history_compare(sim, disk->mirror, &disk->label, truth_label(sim, disk->mirror)) == KIN_SPLIT)
		return false;
	return disk->label.legs[disk->label.self].state == LEG_BUILDING ||
	       (disk->label.generation > disk->given_up_under && !disk->label.proposal.wanted &&
		has_member(&disk->label, &disk->uuid) &&
		(superblock_failed(&disk->label) == 0 || has_member(&disk->label, &disk->given_up_for)));
}

void truth_judge(struct sim *sim, unsigned mirror)
{
	uint32_t intact = 0, given_up = 0;
	bool changed = false;

	for (unsigned i = sim_first_disk(sim, mirror); i < sim_first_disk(sim, mirror + 1); i++) {
		struct sim_disk *disk = &sim->disks[i];

		if (disk_label(disk) != NULL && !disk->wrong)
			intact |= disk_bit(disk);
		if (!disk->label_judged && (disk_label(disk) == NULL || has_rejoined(sim, disk)))
			disk->given_up_under = 0;
		given_up |= disk->given_up_under ? disk_bit(disk) : 0;
		if (!disk->label_judged)
			superblocks_compare_selection(sim, disk);
		changed |= !disk->label_judged;
		disk->label_judged = true;
	}
	if (!changed)
		return;
	for (unsigned i = sim_first_disk(sim, mirror); i < sim_first_disk(sim, mirror + 1); i++)
		sim->disks[i].relied_regions = 0;
	if (!excuse_mistake(sim))
		judge_subsets(sim, mirror, intact, given_up);
}

/* --- what daemons write --- */

uint32_t truth_lost_disks(struct sim *sim, unsigned node, unsigned mirror)
{
	uint32_t disks = 0;

	for (unsigned leg = 0; leg < LEGS; leg++) {
		const struct sim_disk *disk = truth_disk(sim, mirror, leg);

		if (disk != NULL && truth_label(sim, mirror)->legs[leg].state == LEG_OUT &&
		    disk_is_broken(disk, node))
			disks |= disk_bit(disk);
	}
	return disks;
}

static bool runs_degraded(const struct sim_node *node, unsigned mirror, uint32_t *ret_lost_disks)
{
	for (unsigned i = 0; i < SIM_COMMANDS; i++)
		if (node->commands[i].token != 0 && node->commands[i].mirror == mirror &&
		    node->commands[i].degraded) {
			*ret_lost_disks = node->commands[i].lost_disks;
			return true;
		}
	return false;
}

/* `activate --degraded` gives up a disk that the node's superblock fails, or proposes to fail. */
void truth_write_begins(struct sim *sim, unsigned node, unsigned mirror, const uint8_t block[BLOCK_BYTES])
{
	struct superblock written;
	struct sim_disk *disk;
	uint32_t lost_disks = 0;

	history_write_begins(sim, mirror, block);
	if (superblock_decode_block(block, &written) != SUPERBLOCK_GOOD || !written.proposal.wanted ||
	    written.proposal.state != LEG_OUT ||
	    generation_node(written.generation) != sim->nodes[node].node_id)
		return;
	/* A safe start gives up a disk, too, but has no excuse for a lost write. */
	if (!runs_degraded(&sim->nodes[node], mirror, &lost_disks) &&
	    (written.upkeep.settings.values[SETTING_START_AFTER] == 0 ||
	     !generation_round_is_forced(generation_round(written.generation))))
		return;
	for (unsigned leg = 0; leg < LEGS; leg++) {
		disk = disk_of_leg(sim, mirror, &written, leg);
		if (disk == NULL || !leg_set_has(leg_change_failing(&written.proposal), leg) ||
		    disk->given_up_under >= written.generation)
			continue;
		disk->given_up_under = written.generation;
		disk->given_up_for = written.legs[leg_set_first(superblock_kept(&written, &written.proposal))]
					 .disk;
	}
	/* While the command waited, the failed disk came back and the good one left. Guarantee 3 excludes what is discarded then. */
	disk = disk_of_leg(sim, mirror, &written, written.self);
	if (disk != NULL && (lost_disks & disk_bit(disk)) != 0 &&
	    leg_set_has(superblock_kept(&written, &written.proposal), written.self))
		excuse_rest_of_run(sim, EXCUSE_END_DEGRADED);
}

/* An epoch has one superblock, whoever publishes it or proposes in it. The first epoch is not decided by a ballot. */
void truth_write_lands(struct sim *sim, unsigned node, unsigned mirror, const uint8_t block[BLOCK_BYTES])
{
	uint8_t canonical[BLOCK_BYTES];
	struct superblock written;

	if (superblock_decode_block(block, &written) != SUPERBLOCK_GOOD ||
	    !generation_has_epoch(written.generation))
		return;
	slow_legs_write_lands(sim, mirror, &written);
	if (written.proposal.wanted && written.generation > sim->mirrors[mirror].proposed)
		sim->mirrors[mirror].proposed = written.generation;
	if (generation_epoch(written.generation) <= 1)
		return;
	uint64_t epoch = generation_epoch(written.generation);
	struct published *first = &sim->mirrors[mirror].published[epoch % SIM_EPOCHS];

	history_write_lands(sim, mirror, &written);
	written = superblock_decided(&written);
	written.self = leg_set_first(written.listed);
	written.upkeep.failed_by_error = 0; /* a proposal has its own */
	superblock_encode(&written, canonical);
	if (first->epoch == epoch && memcmp(first->sector, canonical, sizeof(first->sector)) != 0 &&
	    !excuse_mistake(sim) &&
	    !excuse_if(sim, EXCUSE_EPOCH_REUSED, sim->mirrors[mirror].wronged_ns != 0))
		sim_fail(sim, 3, "%s: nodes %u and %u publish different superblocks for epoch %llu",
			 written.name, first->node, node, (unsigned long long)epoch);
	if (first->epoch >= epoch)
		return;
	*first = (struct published){.epoch = epoch, .node = node};
	for (unsigned i = sim_first_disk(sim, mirror); i < sim_first_disk(sim, mirror + 1); i++)
		if (!has_member(&written, &sim->disks[i].uuid))
			sim->disks[i].failed_in = epoch;
	memcpy(first->sector, canonical, sizeof(first->sector));
}
