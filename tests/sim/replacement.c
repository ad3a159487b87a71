/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Check 14: `replace` of a leg in sync. A healthy old disk stays in sync until the new one is, and then leaves, whatever has become
 * of the command. The record of what replaces what is that of mirrorlogctl (tool.c), not that of the superblock.
 */
#include "tests/sim/causes.h"
#include "tests/sim/sim.h"

static struct sim_disk *disk_with(struct sim *sim, unsigned mirror, const struct uuid *uuid)
{
	for (unsigned i = sim_first_disk(sim, mirror); i < sim_first_disk(sim, mirror + 1); i++)
		if (uuid_equal(&sim->disks[i].uuid, uuid))
			return &sim->disks[i];
	return NULL;
}

/* A disk that takes the place of a failed replacement takes over its task. */
struct uuid replacement_task(struct sim *sim, unsigned mirror, const struct uuid *previous)
{
	const struct sim_disk *disk = disk_with(sim, mirror, previous);

	for (unsigned leg = 0; leg < LEGS && disk == NULL; leg++)
		if (uuid_equal(&sim->mirrors[mirror].tasks[leg].disk, previous))
			return sim->mirrors[mirror].tasks[leg].replaces;
	return disk != NULL ? disk->replaces : (struct uuid){0};
}

static void remember_tasks(struct sim *sim, unsigned mirror)
{
	const struct superblock *label = truth_label(sim, mirror);

	for (unsigned leg = 0; leg < LEGS; leg++) {
		const struct sim_disk *disk = disk_with(sim, mirror, &label->legs[leg].disk);

		if (uuid_is_zero(&label->legs[leg].disk))
			sim->mirrors[mirror].tasks[leg].disk = sim->mirrors[mirror].tasks[leg].replaces =
			    (struct uuid){0};
		if (disk == NULL)
			continue;
		sim->mirrors[mirror].tasks[leg].disk = disk->uuid;
		sim->mirrors[mirror].tasks[leg].replaces = disk->replaces;
	}
}

/* It is the leg that is replaced, also if a spare has taken the place of its failed disk meanwhile. */
static void follow_legs(struct sim *sim, unsigned mirror, struct uuid *replaces)
{
	const struct superblock *label = truth_label(sim, mirror);

	if (uuid_is_zero(replaces) || superblock_has_disk(label, replaces))
		return;
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (uuid_equal(&sim->mirrors[mirror].tasks[leg].disk, replaces) &&
		    !uuid_is_zero(&label->legs[leg].disk))
			*replaces = label->legs[leg].disk;
}

void replacement_judge(struct sim *sim, unsigned mirror)
{
	const struct superblock *label = truth_label(sim, mirror);
	struct sim_disk *first = &sim->disks[sim_first_disk(sim, mirror)], *end = first + sim->mirror_disks;

	/* An earlier superblock that a fault has brought back cancels no task. */
	if (label->generation < sim->mirrors[mirror].causes.generation)
		return;
	for (unsigned leg = 0; leg < LEGS; leg++)
		follow_legs(sim, mirror, &sim->mirrors[mirror].tasks[leg].replaces);
	for (struct sim_disk *disk = first; disk < end; disk++)
		follow_legs(sim, mirror, &disk->replaces);
	for (const struct sim_disk *disk = first; disk < end; disk++) {
		struct sim_disk *old = disk_with(sim, mirror, &disk->replaces);

		if (old == NULL)
			continue;
		old->may_leave |= truth_state_of(label, disk) == LEG_GOOD;
		if (old->was_in_sync && truth_state_of(label, old) == LEG_OUT && !old->may_leave &&
		    !excuse_if(sim, EXCUSE_REPLACED_FAULTY, causes_may_fail_leg(old)) && !excuse_mistake(sim))
			sim_fail(sim, 14, "%s: disk %u leaves before disk %u, which replaces it, is in sync",
				 label->name, old->number, disk->number);
	}
	for (struct sim_disk *disk = first; disk < end; disk++) {
		/* A replacement that is removed has lost its task, even if it is added again. So has a disk that was to succeed it. */
		if ((disk->was_listed && !superblock_has_disk(label, &disk->uuid)) ||
		    (disk->succeeds != 0 && uuid_is_zero(&label->legs[leg_set_first(disk->succeeds)].disk)))
			disk->replaces = (struct uuid){0};
		disk->was_listed = superblock_has_disk(label, &disk->uuid);
		disk->was_in_sync = truth_state_of(label, disk) == LEG_GOOD;
	}
	remember_tasks(sim, mirror);
}

bool replacement_is_open(struct sim *sim, unsigned mirror)
{
	const struct superblock *label = truth_label(sim, mirror);

	for (unsigned i = sim_first_disk(sim, mirror); i < sim_first_disk(sim, mirror + 1); i++)
		if (truth_state_of(label, &sim->disks[i]) != LEG_OUT &&
		    !uuid_is_zero(&sim->disks[i].replaces) &&
		    superblock_has_disk(label, &sim->disks[i].replaces))
			return true;
	return false;
}
