/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Check 20: from the moment at which a verify has found a damaged block different, one of its copies is the one to keep: that of
 * the majority, or else the source's. Until the legs are equal, no node reads another copy beside the source, the source does not
 * move away from that copy by itself, and no daemon overwrites it.
 *
 * A finding counts once its daemon has gone on, because a run that ends in the middle of a region may drop it.
 */
#include <errno.h>

#include "protocol/disk/selection.h"
#include "tests/sim/causes.h"
#include "tests/sim/damage.h"
#include "tests/sim/machines.h"

#define RETURN_NS    (3 * SECOND) /* to the source, as in sites.c */
#define VERY_SLOW_NS (100 * MS)	  /* for a request, so that a source change would hold I/O for too long */
#define RECORDING_S  15		  /* without any fault, in which a finding must reach the superblock */

static_assert(CROSSINGS <= SEEDS_CROSSINGS_MAX, "a seed's result has no room for all crossings");

const char *const CROSSING_NAMES[CROSSINGS] = {
    [CROSSING_KNOWN] = "a damaged block is known to differ",
    [CROSSING_VERIFY_RUNS] = "... for 3 s, and the verify still runs",
    [CROSSING_CANCEL] = "... and the verify is cancelled or interrupted",
    [CROSSING_OTHER_LEG_READ] = "... and local or spread reads have served the other copy",
    [CROSSING_SLOW_SOURCE] = "... and the source is slow",
    [CROSSING_SOURCE_CHOSEN] = "... and a command changes the source",
    [CROSSING_SOURCE_OUTVOTED] = "... and an outvoted source loses its role",
    [CROSSING_SOURCE_REPLACED] = "... and a replaced source leaves",
    [CROSSING_SOURCE_FAILED] = "... and the source fails",
    [CROSSING_REBUILD] = "... and a leg is added, replaced or re-added",
    [CROSSING_HEALING] = "... and a daemon heals a leg",
    [CROSSING_RE_ADD_REFUSED] = "... and `re-add` refuses the former source",
    [CROSSING_GROW] = "... and the mirror grows",
    [CROSSING_RESTART] = "... and the daemon that has found it ends",
    [CROSSING_ALL_INACTIVE] = "... and no node has the mirror active",
    [CROSSING_START_WITHOUT_SOURCE] = "... and then lacks the source, with --start-after",
    [CROSSING_REPAIR] = "... and a repair restores the intact copy",
    [CROSSING_REPAIR_AFTER_CHOICE] = "... from the source that a command has chosen",
};

void differences_count(struct sim *sim, enum crossing crossing)
{
	sim->crossings |= UINT32_C(1) << crossing;
}

/* --- the copies of a block --- */

/* One block of one mirror, under one superblock. */
struct place {
	struct sim *sim;
	unsigned mirror, at;
	const struct superblock *label;
	struct difference *difference;
};

static struct place place_of(struct sim *sim, unsigned mirror, unsigned at)
{
	return (struct place){sim, mirror, at, truth_label(sim, mirror),
			      &sim->mirrors[mirror].differences[at]};
}

static unsigned block_count(const struct sim *sim, unsigned mirror)
{
	return sim->mirrors[mirror].watched_count * SIM_BLOCKS;
}

static region_t region_of(const struct place *place)
{
	return place->sim->mirrors[place->mirror].watched[place->at / SIM_BLOCKS];
}

static const struct block *copy_on(const struct sim_disk *disk, unsigned at)
{
	return &disk->blocks[at / SIM_BLOCKS][at % SIM_BLOCKS];
}

/* NULL unless the leg is in sync. */
static struct sim_disk *disk_in_sync(const struct place *place, unsigned leg)
{
	struct sim *sim = place->sim;

	for (unsigned i = sim_first_disk(sim, place->mirror); i < sim_first_disk(sim, place->mirror + 1); i++)
		if (place->label->legs[leg].state == LEG_GOOD &&
		    uuid_equal(&sim->disks[i].uuid, &place->label->legs[leg].disk))
			return &sim->disks[i];
	return NULL;
}

static leg_set_t holders_of(const struct place *place, uint64_t damage)
{
	leg_set_t legs = 0;

	for (unsigned leg = 0; leg < LEGS; leg++)
		if (disk_in_sync(place, leg) != NULL &&
		    copy_on(disk_in_sync(place, leg), place->at)->damage == damage)
			legs |= leg_bit(leg);
	return legs;
}

static bool legs_differ(const struct place *place)
{
	const struct sim_disk *source = disk_in_sync(place, place->label->source);

	return source != NULL &&
	       holders_of(place, copy_on(source, place->at)->damage) != superblock_in_sync(place->label);
}

static leg_set_t recorded_as_outvoted(const struct place *place)
{
	uint64_t offset_bytes = disk_block_offset(&place->sim->mirrors[place->mirror], place->at / SIM_BLOCKS,
						  place->at % SIM_BLOCKS);

	return flaws_legs_with(&place->label->flaws, FLAW_ODD,
			       (struct byte_range){offset_bytes, offset_bytes + 1});
}

static unsigned votes_for(const struct place *place, leg_set_t voters, unsigned leg)
{
	const struct block *own = copy_on(disk_in_sync(place, leg), place->at);
	unsigned votes = 0;

	for (unsigned other = 0; other < LEGS; other++)
		votes += leg_set_has(voters, other) &&
			 copy_on(disk_in_sync(place, other), place->at)->value == own->value &&
			 copy_on(disk_in_sync(place, other), place->at)->damage == own->damage;
	return votes;
}

/* The copy that most legs have, not counting those that are recorded as outvoted. In a tie, the source's. */
static void choose_copy(const struct place *place)
{
	leg_set_t voters = superblock_in_sync(place->label) & ~recorded_as_outvoted(place);
	unsigned best = place->label->source;

	for (unsigned leg = 0; leg < LEGS; leg++)
		if (leg_set_has(voters, leg) &&
		    votes_for(place, voters, leg) > votes_for(place, voters, best))
			best = leg;
	place->difference->kept = copy_on(disk_in_sync(place, best), place->at)->damage;
	sim_trace(place->sim, 0, "region %u block %u differs, and the %s copy of leg %u is to be kept",
		  region_of(place), place->at % SIM_BLOCKS,
		  place->difference->kept == 0 ? "intact" : "damaged", best);
}

static void forget(const struct place *place, const char *why)
{
	if (place->difference->stage == DIFFERENCE_KNOWN)
		sim_trace(place->sim, 0, "region %u block %u is no longer known to differ: %s",
			  region_of(place), place->at % SIM_BLOCKS, why);
	place->difference->stage = DIFFERENCE_NONE;
}

static bool has_unreadable_copy(const struct place *place)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (disk_in_sync(place, leg) != NULL &&
		    copy_on(disk_in_sync(place, leg), place->at)->unreadable)
			return true;
	return false;
}

/* Nothing then returns its wrong data. */
static bool damage_is_unreadable(const struct place *place)
{
	unsigned unreadable = 0, readable = 0;

	for (unsigned leg = 0; leg < LEGS; leg++) {
		const struct block *copy = disk_in_sync(place, leg) != NULL
					       ? copy_on(disk_in_sync(place, leg), place->at)
					       : NULL;

		if (copy != NULL && copy->damage != 0)
			*(copy->unreadable ? &unreadable : &readable) += 1;
	}
	return unreadable > 0 && readable == 0;
}

static bool lacks_a_disk(const struct place *place)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (place->label->legs[leg].state == LEG_GOOD &&
		    (disk_in_sync(place, leg) == NULL || disk_in_sync(place, leg)->wrong))
			return true;
	return false;
}

static bool finder_is_gone(const struct place *place)
{
	const struct sim_node *finder = &place->sim->nodes[place->difference->finder];

	return finder->core == NULL || finder->daemon != place->difference->daemon ||
	       !sim_has_devices(&finder->devices[place->mirror]);
}

/* Ends the record of a difference that has gone, or of which nothing is promised any more. */
static void review(const struct place *place)
{
	struct sim *sim = place->sim;

	if (place->difference->stage == DIFFERENCE_NONE)
		return;
	if (damage_is_unreadable(place) ||
	    excuse_if(sim, EXCUSE_DIFFERENCE_BAD_DISK, lacks_a_disk(place) || has_unreadable_copy(place)) ||
	    excuse_mistake(sim))
		forget(place, "a disk is wrong, or cannot read it");
	else if (!legs_differ(place))
		forget(place, "the legs in sync are equal");
	else if (!place->difference->is_lasting && finder_is_gone(place) &&
		 (place->difference->stage == DIFFERENCE_SHOWN ||
		  excuse_if(sim, EXCUSE_DIFFERENCE_UNRECORDED, true)))
		forget(place, "its finder is gone");
}

static bool is_known(const struct place *place)
{
	review(place);
	return place->difference->stage == DIFFERENCE_KNOWN;
}

/* --- findings --- */

static bool is_vote_of_verify(const struct disk_io *io)
{
	return io->plan != NULL && io->plan->votes && io->plan->targets == 0;
}

static bool is_repair(const struct disk_io *io)
{
	return io->plan != NULL && io->plan->accepts_equal && io->plan->targets != 0;
}

static unsigned holders_among_inputs(const struct disk_io *io, unsigned leg)
{
	const struct block *own = copy_on(io->disks[leg], io->at);
	unsigned count = 0;

	for (unsigned other = 0; other < LEGS; other++)
		count += leg_set_has(io->plan->inputs, other) &&
			 copy_on(io->disks[other], io->at)->value == own->value &&
			 copy_on(io->disks[other], io->at)->damage == own->damage;
	return count;
}

void differences_block_differs(struct sim *sim, const struct disk_io *io)
{
	const struct place place = place_of(sim, io->mirror, io->at);

	if (is_known(&place))
		return;
	place.difference->stage = DIFFERENCE_SHOWN;
	place.difference->may_be_dropped = sim->nodes[io->node].devices[io->mirror].has_ended_verify;
	place.difference->finder = io->node;
	place.difference->daemon = io->daemon;
	place.difference->calm_s = 0;
	place.difference->is_lasting = place.difference->is_chosen = false;
}

void differences_block_merged(struct sim *sim, const struct disk_io *io)
{
	const struct block *source = copy_on(io->disks[io->plan->order[0]], io->at);
	bool shows_damage = false;
	unsigned most = 0;

	for (unsigned leg = 0; leg < LEGS && io->plan->votes; leg++) {
		if (!leg_set_has(io->plan->inputs, leg))
			continue;
		unsigned holders = holders_among_inputs(io, leg);

		most = holders > most ? holders : most;
		shows_damage |= copy_on(io->disks[leg], io->at)->damage != source->damage;
	}
	for (unsigned leg = 0; leg < LEGS && most > 0; leg++)
		if (leg_set_has(io->plan->inputs, leg) && holders_among_inputs(io, leg) < most)
			io->disks[leg]->was_outvoted = sim->mirrors[io->mirror].has_voted = true;
	if (shows_damage && is_vote_of_verify(io))
		differences_block_differs(sim, io);
}

static bool was_shown_to(const struct place *place, unsigned node)
{
	review(place);
	return place->difference->stage == DIFFERENCE_SHOWN && place->difference->finder == node;
}

static void become_known(const struct place *place)
{
	place->difference->stage = DIFFERENCE_KNOWN;
	place->difference->known_ns = place->sim->now_ns;
	choose_copy(place);
	differences_count(place->sim, CROSSING_KNOWN);
	if (place->difference->was_read_elsewhere)
		differences_count(place->sim, CROSSING_OTHER_LEG_READ);
}

void differences_copy_begins(struct sim *sim, const struct disk_io *io)
{
	if (io->kind != COPY_COMPARE && !is_vote_of_verify(io) && !is_repair(io))
		return;
	for (unsigned at = 0; at < block_count(sim, io->mirror); at++) {
		const struct place place = place_of(sim, io->mirror, at);

		if (was_shown_to(&place, io->node) &&
		    disk_block_offset(&sim->mirrors[io->mirror], at / SIM_BLOCKS, at % SIM_BLOCKS) <
			(is_repair(io) ? io->end_byte : io->first_byte))
			become_known(&place);
	}
}

/* --- commands --- */

void differences_note_command(struct sim *sim, unsigned node, unsigned mirror,
			      const struct control_request *command)
{
	if (command->type == CONTROL_VERIFY)
		sim->nodes[node].devices[mirror].has_ended_verify = false;
	if (command->degraded)
		sim->mirrors[mirror].degraded_ns = sim->now_ns;
	for (unsigned i = sim_first_disk(sim, mirror); i < sim_first_disk(sim, mirror + 1); i++)
		if (command->type == CONTROL_SET_SOURCE &&
		    uuid_equal(&sim->disks[i].uuid, &command->change.disk))
			sim->disks[i].chosen_ns = sim->now_ns;
}

void differences_note_answer(struct sim *sim, unsigned node, const struct sim_command *command,
			     const struct effect *answer)
{
	if (command->degraded)
		sim->mirrors[command->mirror].degraded_ns = sim->now_ns;
	if (command->type != CONTROL_VERIFY || answer->answer.result.code == RESULT_SKIPPED)
		return;
	sim->nodes[node].devices[command->mirror].has_ended_verify = answer->answer.error != 0;
	for (unsigned at = 0; at < block_count(sim, command->mirror); at++) {
		const struct place place = place_of(sim, command->mirror, at);

		if (answer->answer.error == -ECANCELED && is_known(&place))
			differences_count(sim, CROSSING_CANCEL);
		if (!was_shown_to(&place, node))
			continue;
		if (answer->answer.error == 0)
			become_known(&place);
		else
			forget(&place, "the run has ended");
	}
}

/* A command may take effect until the mirror is at rest, whatever its answer. */
bool differences_is_chosen(const struct sim *sim, const struct sim_disk *disk)
{
	return disk->chosen_ns != 0 && disk->chosen_ns >= sim->mirrors[disk->mirror].causes.rest_ns;
}

/* A node acts on its vote before the superblock has it. A copy of an outvoted block inherits that only there. */
bool differences_is_outvoted(const struct sim *sim, const struct sim_disk *source,
			     const struct superblock *label)
{
	return source->was_outvoted ||
	       (sim->mirrors[source->mirror].has_voted &&
		leg_set_has(flaws_legs_with(&label->flaws, FLAW_ODD, ALL_BYTES), label->source));
}

/* --- reads --- */

/* Until the superblock has it, only the finder's broadcasts tell the others. */
static bool cannot_have_heard(const struct place *place, unsigned node)
{
	const struct sim *sim = place->sim;
	const struct sim_node *finder = &sim->nodes[place->difference->finder];

	return !place->difference->is_lasting &&
	       ((sim->nodes[node].corosync->group & mask_of(finder->id)) == 0 ||
		disturbance_of_daemon(finder, sim_before(sim->now_ns, RETURN_NS)));
}

void differences_judge_read(struct sim *sim, unsigned node, const struct sim_disk *disk, unsigned at,
			    bool is_held_up)
{
	const struct place place = place_of(sim, disk->mirror, at);
	uint64_t damage = copy_on(disk, at)->damage;

	place.difference->was_read_elsewhere = true;
	if (!is_known(&place) || damage == place.difference->kept ||
	    excuse_if(sim, EXCUSE_DIFFERENCE_READ,
		      sim->now_ns < place.difference->known_ns + RETURN_NS || is_held_up) ||
	    excuse_if(sim, EXCUSE_DIFFERENCE_UNRECORDED, cannot_have_heard(&place, node)))
		return;
	sim_fail(sim, 20, "node %u reads %s region %u from disk %u, which is known to differ from the source",
		 node, place.label->name, region_of(&place), disk->number);
}

/* --- writes --- */

void differences_block_written(struct sim *sim, unsigned mirror, unsigned at)
{
	const struct place place = place_of(sim, mirror, at);

	forget(&place, "it is written");
	place.difference->was_read_elsewhere = false;
}

/* A resync has no reason to doubt a source that is not recorded as outvoted. */
static bool may_overrule_majority(const struct place *place, const struct disk_io *io)
{
	return !is_repair(io) && !leg_set_has(recorded_as_outvoted(place), place->label->source) &&
	       !leg_set_has(holders_of(place, place->difference->kept), place->label->source);
}

void differences_block_copied(struct sim *sim, const struct disk_io *io, const struct sim_disk *target,
			      uint64_t damage)
{
	const struct place place = place_of(sim, io->mirror, io->at);
	uint64_t previous = copy_on(target, io->at)->damage;

	if (damage == previous || truth_state_of(place.label, target) != LEG_GOOD || !is_known(&place))
		return;
	/* A node acts on its vote before the superblock has it, even after one of the voters has left. */
	if (damage == 0 && target->was_outvoted)
		place.difference->kept = 0;
	if (damage == place.difference->kept) {
		if (damage == 0 && is_repair(io))
			differences_count(sim, CROSSING_REPAIR);
		if (damage == 0 && is_repair(io) && place.difference->is_chosen)
			differences_count(sim, CROSSING_REPAIR_AFTER_CHOICE);
		(void)excuse_if(sim, EXCUSE_DIFFERENCE_RESYNCED, previous == 0 && !is_repair(io));
	} else if (excuse_if(sim, EXCUSE_DIFFERENCE_VOTE, may_overrule_majority(&place, io))) {
		forget(&place, "a resync has overruled the majority");
	} else if (previous == place.difference->kept) {
		sim_fail(
		    sim, 20,
		    "a %s of node %u overwrites the %s copy of %s region %u on disk %u, which was to be kept",
		    is_repair(io) ? "repair" : "resync", io->node, previous == 0 ? "intact" : "damaged",
		    place.label->name, region_of(&place), target->number);
	}
}

void differences_disk_returns(struct sim *sim, const struct sim_disk *disk)
{
	for (unsigned at = 0; at < block_count(sim, disk->mirror); at++) {
		const struct place place = place_of(sim, disk->mirror, at);
		const struct sim_disk *source = disk_in_sync(&place, place.label->source);

		if (uuid_equal(&place.difference->lost_source, &disk->uuid) && !disk->wrong &&
		    source != NULL && copy_on(disk, at)->damage == 0 && copy_on(source, at)->damage != 0 &&
		    copy_on(disk, at)->value == copy_on(source, at)->value &&
		    place.label->legs[disk->label.self].since_epoch == place.difference->lost_in_epoch)
			sim_fail(sim, 20,
				 "`re-add` takes disk %u, which has the only intact copy of %s region %u",
				 disk->number, place.label->name, region_of(&place));
	}
}

/* --- leg changes --- */

static bool shows_difference(const struct superblock *label)
{
	return label != NULL && (label->upkeep.verify.mismatched_regions > 0 ||
				 flaws_legs_with(&label->flaws, FLAW_ODD, ALL_BYTES) != 0);
}

/* It is removed because the disk that replaces it is in sync. */
static bool is_replaced(const struct place *after, const struct sim_disk *disk)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (disk_in_sync(after, leg) != NULL && !superblock_has_disk(after->label, &disk->uuid) &&
		    uuid_equal(&disk_in_sync(after, leg)->replaces, &disk->uuid))
			return true;
	return false;
}

/* The legs in sync that leave for an error or by a command. */
static leg_set_t lost_legs(const struct place *before, const struct place *after)
{
	leg_set_t legs = 0;

	for (unsigned leg = 0; leg < LEGS; leg++)
		if (disk_in_sync(before, leg) != NULL &&
		    disk_in_sync(after, leg) != disk_in_sync(before, leg) &&
		    !is_replaced(after, disk_in_sync(before, leg)))
			legs |= leg_bit(leg);
	return legs;
}

static bool is_forced(const struct place *before, const struct place *after)
{
	return generation_epoch(after->label->generation) ==
	       generation_epoch(before->label->generation) + DEGRADED_EPOCHS;
}

static bool is_safe_start(const struct place *before, const struct place *after)
{
	const struct sim_mirror *mirror = &before->sim->mirrors[before->mirror];

	for (unsigned node = 1; node <= before->sim->node_count; node++)
		for (unsigned i = 0; i < SIM_COMMANDS; i++)
			if (before->sim->nodes[node].commands[i].token != 0 &&
			    before->sim->nodes[node].commands[i].degraded)
				return false;
	return is_forced(before, after) && mirror->degraded_ns < mirror->causes.rest_ns;
}

/* `re-add` can only know what the disk's own superblock shows. */
static void note_lost_source(const struct place *before, const struct place *after)
{
	struct sim_disk *source = disk_in_sync(before, before->label->source);

	if (leg_set_count(superblock_in_sync(before->label)) != LEGS_MIN || before->difference->kept != 0 ||
	    !leg_set_has(after->label->upkeep.failed_by_error, before->label->source) ||
	    excuse_if(before->sim, EXCUSE_DIFFERENCE_UNRECORDED,
		      disk_label(source) == NULL ||
			  generation_epoch(source->label.generation) <
			      generation_epoch(before->label->generation) ||
			  !before->difference->is_lasting))
		return;
	before->difference->lost_source = source->uuid;
	before->difference->lost_in_epoch = generation_epoch(after->label->generation);
}

static void judge_loss(const struct place *before, const struct place *after, leg_set_t lost)
{
	struct sim *sim = before->sim;
	uint64_t kept = before->difference->kept;

	if (holders_of(after, kept) == 0 && is_safe_start(before, after))
		sim_fail(sim, 20, "%s starts by itself without the copy of region %u that was to be kept",
			 before->label->name, region_of(before));
	if (leg_set_has(lost, before->label->source)) {
		differences_count(sim, CROSSING_SOURCE_FAILED);
		note_lost_source(before, after);
	}
	choose_copy(after);
	/* `activate --degraded` is an administrator's choice of the copy. */
	(void)excuse_if(sim, EXCUSE_DIFFERENCE_LEG_LOST,
			before->difference->kept != kept &&
			    (!is_forced(before, after) || is_safe_start(before, after)));
}

/* This holds from the finding on, because the verify still runs until that counts. */
static void check_no_move_for_slowness(const struct place *before, const struct place *after)
{
	struct sim *sim = before->sim;

	if (after->label->source != before->label->source &&
	    superblock_in_sync(after->label) == superblock_in_sync(before->label) &&
	    !differences_is_chosen(sim, disk_in_sync(after, after->label->source)) &&
	    !differences_is_outvoted(sim, disk_in_sync(before, before->label->source), before->label))
		sim_fail(sim, 20,
			 "the source of %s moves by itself, although a verify has found region %u different",
			 before->label->name, region_of(before));
}

/* The superblock counts regions. So a block without a majority does not show if another one of its region has one. */
static bool is_hidden_tie(const struct place *place)
{
	struct place other = *place;

	static_assert(SIM_BLOCKS == 2, "a block has one neighbour");
	other.at ^= 1;
	return recorded_as_outvoted(place) == 0 &&
	       (recorded_as_outvoted(&other) & superblock_in_sync(place->label)) != 0;
}

static void judge_move(const struct place *before, const struct place *after)
{
	struct sim *sim = before->sim;
	const struct sim_disk *from = disk_in_sync(before, before->label->source);
	const struct sim_disk *to = disk_in_sync(after, after->label->source);
	bool stays = truth_state_of(after->label, from) == LEG_GOOD;

	if (stays && differences_is_chosen(sim, to)) {
		differences_count(sim, CROSSING_SOURCE_CHOSEN);
		before->difference->is_chosen = true;
		choose_copy(after);
		return;
	}
	differences_count(sim, stays ? CROSSING_SOURCE_OUTVOTED : CROSSING_SOURCE_REPLACED);
	if (copy_on(from, before->at)->damage == before->difference->kept &&
	    copy_on(to, before->at)->damage != before->difference->kept) {
		if (!excuse_if(sim, EXCUSE_DIFFERENCE_HIDDEN_TIE, stays && is_hidden_tie(before)) &&
		    !excuse_if(sim, EXCUSE_DIFFERENCE_REPLACEMENT,
			       !stays && uuid_equal(&to->replaces, &from->uuid) && to->was_damaged))
			sim_fail(sim, 20,
				 "the %s source of %s gives way to a leg without the copy of region %u that "
				 "was to be kept",
				 stays ? "outvoted" : "replaced", before->label->name, region_of(before));
		choose_copy(after);
	}
}

/* The vote of a leg that has left or joined since the finding is recorded late. It may save the intact copy, but never cost it. */
static void follow_vote(const struct place *place)
{
	leg_set_t holders = holders_of(place, place->difference->kept);

	if (place->difference->kept != 0 && holders != 0 && (holders & ~recorded_as_outvoted(place)) == 0)
		choose_copy(place);
}

void differences_epoch_lands(struct sim *sim, unsigned mirror, const struct superblock *previous,
			     const struct superblock *written)
{
	if (written->upkeep.verify.mismatched_regions != previous->upkeep.verify.mismatched_regions)
		sim_trace(sim, 0, "the superblock of %s says that %llu regions differ", written->name,
			  (unsigned long long)written->upkeep.verify.mismatched_regions);
	for (unsigned at = 0; at < block_count(sim, mirror); at++) {
		struct place before = place_of(sim, mirror, at), after = before;

		before.label = previous;
		after.label = written;
		if (previous->generation == 0 || lacks_a_disk(&after))
			continue;
		review(&before);
		if (before.difference->stage == DIFFERENCE_KNOWN ||
		    (before.difference->stage == DIFFERENCE_SHOWN && !before.difference->may_be_dropped))
			check_no_move_for_slowness(&before, &after);
		if (before.difference->stage != DIFFERENCE_KNOWN)
			continue;
		if (superblock_rebuilding(written) != 0)
			differences_count(sim, CROSSING_REBUILD);
		if (superblock_regions(written) > superblock_regions(previous))
			differences_count(sim, CROSSING_GROW);
		if (lost_legs(&before, &after) != 0)
			judge_loss(&before, &after, lost_legs(&before, &after));
		else if (written->source != previous->source)
			judge_move(&before, &after);
		follow_vote(&after);
	}
}

/* --- once a second --- */

/* With a majority, the superblock must also name the legs that are outvoted. */
static bool is_recorded(const struct place *place)
{
	leg_set_t holders = holders_of(place, place->difference->kept);

	if (leg_set_count(holders) > leg_set_count(superblock_in_sync(place->label) & ~holders) &&
	    recorded_as_outvoted(place) == 0)
		return false;
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (disk_in_sync(place, leg) != NULL &&
		    !shows_difference(disk_label(disk_in_sync(place, leg))))
			return false;
	return true;
}

/* Nothing keeps a leader from changing the superblock. */
static bool is_calm(const struct place *place)
{
	struct sim *sim = place->sim;
	const struct sim_node *finder = &sim->nodes[place->difference->finder];

	for (unsigned node = 1; node <= sim->node_count; node++)
		if (sim->nodes[node].cluster != CLUSTER_SPARE &&
		    ((finder->corosync->group & mask_of(node)) == 0 ||
		     sim->nodes[node].component != finder->component ||
		     disturbance_of_node(sim, node, sim_before(sim->now_ns, 13 * SECOND))))
			return false;
	return !place->label->proposal.wanted &&
	       mask_count(finder->corosync->group) == machines_listed_count(sim, finder->id);
}

static void count_crossings(const struct place *place)
{
	struct sim *sim = place->sim;
	const struct sim_disk *source = disk_in_sync(place, place->label->source);
	bool is_active = false, is_awaited = false;

	for (unsigned node = 1; node <= sim->node_count; node++) {
		is_active |= sim->nodes[node].up && sim_has_devices(&sim->nodes[node].devices[place->mirror]);
		is_awaited |= sim->nodes[node].core != NULL && disk_is_broken(source, node);
		if (sim->nodes[node].devices[place->mirror].healer.token != 0)
			differences_count(sim, CROSSING_HEALING);
	}
	if (sim->now_ns >= place->difference->known_ns + RETURN_NS &&
	    damage_is_verifying(sim, place->difference->finder, place->mirror))
		differences_count(sim, CROSSING_VERIFY_RUNS);
	if (source->slow_for != 0)
		differences_count(sim, CROSSING_SLOW_SOURCE);
	if (sim->nodes[place->difference->finder].daemon != place->difference->daemon)
		differences_count(sim, CROSSING_RESTART);
	if (!is_active)
		differences_count(sim, CROSSING_ALL_INACTIVE);
	if (!is_active && is_awaited && place->label->upkeep.settings.values[SETTING_START_AFTER] != 0)
		differences_count(sim, CROSSING_START_WITHOUT_SOURCE);
}

void differences_look(struct sim *sim, unsigned mirror)
{
	const struct superblock *label = truth_label(sim, mirror);

	for (unsigned leg = 0; leg < LEGS; leg++)
		if (truth_disk(sim, mirror, leg) != NULL &&
		    sim->mirrors[mirror].causes.rest_ns == sim->now_ns &&
		    leg_set_has(flaws_legs_with(&label->flaws, FLAW_ODD, ALL_BYTES), leg))
			truth_disk(sim, mirror, leg)->was_outvoted = false;
	for (unsigned at = 0; at < block_count(sim, mirror); at++) {
		const struct place place = place_of(sim, mirror, at);

		if (!is_known(&place))
			continue;
		place.difference->calm_s = is_calm(&place) ? place.difference->calm_s + 1 : 0;
		place.difference->is_lasting |= is_recorded(&place) ||
						place.difference->calm_s >= RECORDING_S;
		count_crossings(&place);
	}
}

/* --- the end of a run --- */

static bool has_very_slow_disk(const struct place *place)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (disk_in_sync(place, leg) != NULL && disk_in_sync(place, leg)->slow_for != 0 &&
		    disk_in_sync(place, leg)->slow_ns > VERY_SLOW_NS)
			return true;
	return false;
}

/* The superblock counts more regions than it has outvoted legs for. */
static bool may_lack_majority(struct sim *sim, unsigned mirror)
{
	uint64_t regions = 0;

	for (unsigned at = 0; at < block_count(sim, mirror); at += SIM_BLOCKS) {
		leg_set_t outvoted = 0;

		for (unsigned block = 0; block < SIM_BLOCKS; block++) {
			const struct place place = place_of(sim, mirror, at + block);

			outvoted |= recorded_as_outvoted(&place);
		}
		regions += (outvoted & superblock_in_sync(truth_label(sim, mirror))) != 0;
	}
	return truth_label(sim, mirror)->upkeep.verify.mismatched_regions > regions;
}

static bool has_sound_leg(const struct superblock *label)
{
	return (superblock_in_sync(label) & ~flaws_legs_with(&label->flaws, FLAW_ODD, ALL_BYTES)) != 0;
}

bool differences_source_must_move(struct sim *sim, unsigned mirror)
{
	for (unsigned at = 0; at < block_count(sim, mirror); at++) {
		const struct place place = place_of(sim, mirror, at);

		if (is_known(&place) &&
		    !leg_set_has(holders_of(&place, place.difference->kept), place.label->source) &&
		    !excuse_if(sim, EXCUSE_DIFFERENCE_OUTVOTED,
			       !has_sound_leg(place.label) || may_lack_majority(sim, mirror) ||
				   has_very_slow_disk(&place)))
			return true;
	}
	return false;
}
