/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/discovery/screening.h"

#include <stdlib.h>
#include <syslog.h>

#include "common/memory.h"
#include "common/shell_word.h"
#include "daemon/core/managed/discovery/degraded.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/evidence.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/managed/metadata/rejections.h"

static const struct uuid *disk_id(const struct screened_disk *disk)
{
	return &disk->superblock.legs[disk->superblock.self].disk;
}

static bool is_device_of(const struct screened_disk *disk, const struct leg_disk *leg)
{
	return disk->disk->major == leg->major && disk->disk->minor == leg->minor;
}

/* --- spares --- */

static bool names(const struct superblock *superblock, const struct uuid *disk)
{
	return !superblock->upkeep.is_spare &&
	       (superblock_has_disk(superblock, disk) ||
		(superblock->proposal.wanted && uuid_equal(&superblock->proposal.disk, disk)));
}

/*
 * True for a spare that no superblock names as a leg or in a proposal. Such a disk is ignored, so that it
 * cannot prevent the activation, for example as a duplicate.
 */
static bool is_unused_spare(const struct context *context, const struct screened_disk *disk,
			    const struct found_disk *found, size_t found_count)
{
	struct superblock superblock;

	if (!disk->superblock.upkeep.is_spare || names(&context->superblock, disk_id(disk)))
		return false;
	for (size_t i = 0; i < found_count; i++)
		if (superblock_decode(found[i].label, &superblock) == SUPERBLOCK_GOOD &&
		    names(&superblock, disk_id(disk)))
			return false;
	return true;
}

/* --- copies --- */

static bool is_in_use(const struct context *context, const struct screened_disk *disk)
{
	const struct leg_disk *leg = disks_get(context, disk->superblock.self);

	return disk->disk->in_mirror ||
	       (leg->handle != 0 && is_device_of(disk, leg) && context_is_in_use(context));
}

static const struct screened_disk *original_in_use(const struct context *context,
						   const struct screened_disk *disk,
						   const struct screened_disk *disks, unsigned count)
{
	for (unsigned i = 0; i < count && !is_in_use(context, disk); i++)
		if (uuid_equal(disk_id(&disks[i]), disk_id(disk)) && is_in_use(context, &disks[i]))
			return &disks[i];
	return NULL;
}

/*
 * Returns the fault for which this daemon has rejected the disk before, or DISK_INTACT. If the kernel may
 * have used the disk, the rejection covers every device with its UUID. Otherwise it covers only the same
 * device, because another one may still be the right disk.
 */
static enum disk_fault_kind earlier_fault(const struct context *context, const struct screened_disk *disk)
{
	const struct leg_disk *leg = disks_get(context, disk->superblock.self);

	return uuid_equal(&leg->id, disk_id(disk)) &&
		       (leg->mapped || (is_device_of(disk, leg) &&
					context->superblock.legs[disk->superblock.self].state != LEG_OUT))
		   ? disk_health_rejection(&leg->health)
		   : DISK_INTACT;
}

static enum disk_fault_kind recorded_fault(const struct context *context, const struct screened_disk *disk)
{
	struct heartbeats heartbeats;

	heartbeats_init(&heartbeats, &disk->superblock, disk->disk->label);
	return rejections_judge(context, &heartbeats, disk->disk->in_mirror).kind;
}

/* --- disks that the mirror does not need --- */

/*
 * A search ignores old disks that the mirror does not need, such as former legs. Returns the highest
 * superblock generation (sequence number) that counts as old. An active node takes part in every leg change,
 * so for it all such disks are old. For any other node that has selected a superblock, or has devices from a
 * previous daemon, a disk is old unless its superblock is newer than the node's own.
 */
static uint64_t ignored_generations(const struct context *context, const struct screened_disk *disks,
				    unsigned count)
{
	bool is_starting = context_phase(context) == PHASE_FINDING;
	uint64_t generation = is_starting ? 0 : context->superblock.generation;
	bool serves = context_is_active(context);

	for (unsigned i = 0; i < count && is_starting; i++) {
		if (!disks[i].disk->in_mirror || !context_devices_exist(context))
			continue;
		serves |= leg_set_has(context->legs_ran, disks[i].superblock.self);
		if (disks[i].superblock.generation > generation)
			generation = disks[i].superblock.generation;
	}
	return serves && context_newest_epoch(context) <= generation ? UINT64_MAX : generation;
}

static bool needs(const struct superblock *superblock, const struct screened_disk *disk)
{
	unsigned leg = disk->superblock.self;

	return (superblock->legs[leg].state != LEG_OUT &&
		uuid_equal(&superblock->legs[leg].disk, disk_id(disk))) ||
	       (superblock->proposal.wanted && uuid_equal(&superblock->proposal.disk, disk_id(disk)));
}

static bool is_needed(const struct context *context, const struct screened_disk *disk,
		      const struct screened_disk *disks, unsigned count)
{
	if (context_phase(context) != PHASE_FINDING)
		return needs(&context->superblock, disk);
	for (unsigned i = 0; i < count; i++)
		if (disks[i].disk->in_mirror && needs(&disks[i].superblock, disk))
			return true;
	return disk->disk->in_mirror;
}

unsigned screening_decode(const struct context *context, const struct found_disk *found, size_t found_count,
			  struct screened_disk ret_disks[FOUND_MAX])
{
	struct screened_disk *all = memory_new((found_count + 1) * sizeof(*all));
	unsigned count = 0, kept = 0, copies = 0;
	uint64_t ignored;

	for (size_t i = 0; i < found_count; i++) {
		all[count].disk = &found[i];
		count += superblock_decode(found[i].label, &all[count].superblock) == SUPERBLOCK_GOOD &&
			 !is_unused_spare(context, &all[count], found, found_count);
	}
	ignored = ignored_generations(context, all, count);
	for (unsigned i = 0; i < count; i++) {
		const struct screened_disk *original = original_in_use(context, &all[i], all, count);

		all[i].fault = earlier_fault(context, &all[i]);
		if (all[i].fault == DISK_INTACT)
			all[i].fault = recorded_fault(context, &all[i]);
		if (original == NULL && kept < FOUND_MAX &&
		    (all[i].superblock.generation > ignored || is_needed(context, &all[i], all, count)))
			ret_disks[kept++] = all[i];
		else if (original != NULL && copies++ >= context->screening->copies)
			effect_log(
			    &context->host->effects, LOG_WARNING,
			    "%s: %s has the same superblock as %s, which stays in use. If it is a snapshot, "
			    "hide it from the cluster nodes",
			    context->name, all[i].disk->path, original->disk->path);
	}
	context->screening->copies = copies;
	free(all);
	return kept;
}

/* --- heartbeats --- */

/*
 * Each disk records the heartbeat counts of the other disks, which exposes their rollback. True if the counts
 * on this disk may be used for that: the newest superblock must list it as a leg that has not failed. An
 * administrator may have given up a disk in favour of an older one, and the counts on the discarded disk must
 * not reject the chosen one.
 */
static bool is_witness(const struct screened_disk *disk, const struct superblock *newest)
{
	unsigned leg = disk->superblock.self;

	return newest->legs[leg].state != LEG_OUT && uuid_equal(&newest->legs[leg].disk, disk_id(disk));
}

static bool was_suspected(const struct screening *screening, const struct suspect_disk *suspect)
{
	for (unsigned i = 0; i < screening->suspect_count; i++)
		if (screening->suspects[i].major == suspect->major &&
		    screening->suspects[i].minor == suspect->minor &&
		    disk_faults_are_equal(&screening->suspects[i].fault, &suspect->fault))
			return true;
	return false;
}

/*
 * Finds the faults, such as a rollback, that the heartbeats from this one search for disks show. They are
 * only suspected until another search confirms them, because a read may have overlapped a write.
 */
static void screening_suspect(const struct screened_disk *disks, unsigned count,
			      struct heartbeats *heartbeats, struct disk_fault ret_faults[FOUND_MAX])
{
	const struct superblock *newest = NULL;

	for (unsigned i = 0; i < count; i++) {
		heartbeats_init(&heartbeats[i], &disks[i].superblock, disks[i].disk->label);
		if (newest == NULL || disks[i].superblock.generation > newest->generation)
			newest = &disks[i].superblock;
	}
	for (unsigned i = 0; i < count; i++) {
		ret_faults[i] = heartbeats[i].fault;
		for (unsigned j = 0; j < count && ret_faults[i].kind == DISK_INTACT; j++)
			if (is_witness(&disks[j], newest))
				ret_faults[i] = heartbeats_judge(&heartbeats[i], &heartbeats[j]);
	}
}

/*
 * True if two devices have the same disk UUID. No rejection is recorded then, because the heartbeat counts on
 * a copy that was used elsewhere can make a sound disk look rolled back.
 */
static bool has_duplicates(const struct screened_disk *disks, unsigned count)
{
	for (unsigned i = 0; i < count; i++)
		for (unsigned j = 0; j < i; j++)
			if (uuid_equal(disk_id(&disks[i]), disk_id(&disks[j])))
				return true;
	return false;
}

bool screening_judge(const struct context *context, struct screened_disk *disks, unsigned count)
{
	struct screening *screening = context->screening, next = {.copies = screening->copies};
	struct heartbeats *heartbeats = memory_new((count + 1) * sizeof(*heartbeats));
	struct disk_fault faults[FOUND_MAX];

	screening_suspect(disks, count, heartbeats, faults);
	for (unsigned i = 0; i < count; i++) {
		struct suspect_disk suspect = {.major = disks[i].disk->major,
					       .minor = disks[i].disk->minor,
					       .fault = faults[i]};

		if (suspect.fault.kind == DISK_INTACT)
			continue;
		next.suspects[next.suspect_count++] = suspect;
		if (was_suspected(screening, &suspect)) {
			disks[i].fault = suspect.fault.kind;
			if (!has_duplicates(disks, count))
				rejections_note(context, &heartbeats[i], suspect.fault.kind,
						suspect.fault.node);
		} else if (!screening->pending) {
			/*
			 * The heartbeats suggest a fault of this disk. Repeat the search to confirm it, but
			 * only once. If the second search shows something else again, the disk is being
			 * written to. It is then checked again before this node writes to it (admission.c).
			 */
			next.pending = true;
		}
	}
	for (unsigned i = 0; i < count && !next.pending; i++)
		if (disks[i].fault != DISK_INTACT)
			rejections_adopt(context, &heartbeats[i]);
	free(heartbeats);
	*screening = next;
	return !screening->pending;
}

void screening_judge_conflict(const struct context *context, struct screened_disk *disks, unsigned count)
{
	if (!has_duplicates(disks, count))
		(void)screening_judge(context, disks, count);
}

bool screening_is_pending(const struct context *context)
{
	return context->screening->pending;
}

const char *screening_refusal(const struct context *context, unsigned leg, bool other_leg_suffices)
{
	const struct leg_disk *disk = disks_get(context, leg);
	struct effect_list *effects = &context->host->effects;
	const char *next;

	if (disk_health_rejection(&disk->health) == DISK_CONTENDED)
		next = "Next: reboot this node, and keep the other host off these disks";
	else if (nodes_others_are_present(context))
		next = "Next, here and on an active node, compare: lsblk -o NAME,WWN";
	else if (other_leg_suffices)
		next = degraded_is_possible(context)
			   ? effect_text(effects, "Next, if you continue without it%s",
					 evidence_last_step(context,
							    evidence_judge(context, evidence_legs(context),
									   false))
					     .text)
			   : "The mirror can run without it once there is quorum. Next: "
			     "corosync-quorumtool -s";
	else if (context->inherited && !disks_data_is_rejected(context))
		next = "No other disk is complete. Next: bring back the right disk, or reboot this node";
	else
		next = effect_text(
		    effects,
		    "No other disk is complete. Next, to accept the loss of the writes that this one "
		    "lacks%s: mirrorlogctl keep %s %s",
		    context_is_in_use(context) || context->inherited
			? effect_text(effects, ": mirrorlogctl deactivate %s, and then", context->name)
			: "",
		    context->name, shell_word(disk->path, "DISK").text);
	return effect_text(effects, "leg %u of %s (%s) is refused: %s. %s", context_number(context, leg),
			   context->name, disk->path, disk_fault_text(disk_health_rejection(&disk->health)),
			   next);
}
