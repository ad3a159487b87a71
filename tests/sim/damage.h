/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The fault `damage`, and the administrators who deal with it (damage.c). Check 20: a known difference fixes what is read, and what
 * a repair keeps (differences.c).
 *
 * Damage is recorded beside the value of a block. Comparisons and merges see both, and the other checks only the value.
 */
#ifndef TESTS_SIM_DAMAGE_H
#define TESTS_SIM_DAMAGE_H

#include "tests/sim/sim.h"

/* What has happened in a run while a difference was known. */
enum crossing {
	CROSSING_KNOWN,
	CROSSING_VERIFY_RUNS,
	CROSSING_CANCEL,
	CROSSING_OTHER_LEG_READ,
	CROSSING_SLOW_SOURCE,
	CROSSING_SOURCE_CHOSEN,
	CROSSING_SOURCE_OUTVOTED,
	CROSSING_SOURCE_REPLACED,
	CROSSING_SOURCE_FAILED,
	CROSSING_REBUILD,
	CROSSING_HEALING,
	CROSSING_RE_ADD_REFUSED,
	CROSSING_GROW,
	CROSSING_RESTART,
	CROSSING_ALL_INACTIVE,
	CROSSING_START_WITHOUT_SOURCE,
	CROSSING_REPAIR,
	CROSSING_REPAIR_AFTER_CHOICE,
	CROSSINGS
};

extern const char *const CROSSING_NAMES[CROSSINGS];

/* damage.c */
void damage_look(struct sim *sim);
bool damage_is_left_alone(const struct sim *sim, unsigned mirror, unsigned watched,
			  unsigned block);			/* by writers */
unsigned damage_count_blocks(struct sim *sim, unsigned mirror); /* of legs in sync */
bool damage_is_verifying(const struct sim *sim, unsigned node, unsigned mirror);
bool damage_verbs_run(struct sim *sim, const char *verb, unsigned first, unsigned second);

/* differences.c; `at` is the watched region * SIM_BLOCKS + the block */
void differences_note_command(struct sim *sim, unsigned node, unsigned mirror,
			      const struct control_request *command);
void differences_note_answer(struct sim *sim, unsigned node, const struct sim_command *command,
			     const struct effect *answer);
void differences_copy_begins(struct sim *sim, const struct disk_io *io);
void differences_block_differs(struct sim *sim, const struct disk_io *io); /* in a comparison */
void differences_block_merged(struct sim *sim, const struct disk_io *io);
void differences_block_copied(struct sim *sim, const struct disk_io *io, const struct sim_disk *target,
			      uint64_t damage);				       /* before it lands */
void differences_block_written(struct sim *sim, unsigned mirror, unsigned at); /* by a user */
/* The node reads the block from this disk, whose copy is not the source's. `is_held_up`: see guarantee 4. */
void differences_judge_read(struct sim *sim, unsigned node, const struct sim_disk *disk, unsigned at,
			    bool is_held_up);
void differences_epoch_lands(struct sim *sim, unsigned mirror, const struct superblock *before,
			     const struct superblock *written);
void differences_disk_returns(struct sim *sim, const struct sim_disk *disk); /* by `re-add` */
void differences_look(struct sim *sim, unsigned mirror);
bool differences_source_must_move(struct sim *sim,
				  unsigned mirror); /* it lacks the copy that a repair keeps */
void differences_count(struct sim *sim, enum crossing crossing);

/* Why the source may move, if not for slowness. */
bool differences_is_chosen(const struct sim *sim, const struct sim_disk *disk);
bool differences_is_outvoted(const struct sim *sim, const struct sim_disk *source,
			     const struct superblock *label);

#endif
