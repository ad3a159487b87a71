/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/discovery/fitting.h"

#include "common/shell_word.h"
#include "daemon/core/managed/discovery/degraded.h"
#include "daemon/core/managed/discovery/selection.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/evidence.h"

struct fit fitting_check(const struct context *context, const struct uuid *id,
			 const struct disk_traits *traits)
{
	const struct superblock *superblock = &context->superblock;
	leg_set_t others = disks_present(context) & ~leg_bit(superblock->source);
	bool is_source = uuid_equal(id, &superblock->legs[superblock->source].disk);
	leg_set_t partners = is_source ? others : disks_present(context) & ~others;

	return fit_check(superblock, traits, superblock_has_disk(superblock, id) ? FIT_MEMBER : FIT_NEW,
			 partners != 0 ? disks_get(context, leg_set_first(partners))->traits.sector_bytes
				       : 0);
}

struct fit fitting_check_chosen(const struct context *context, const struct screened_disk *const chosen[LEGS],
				unsigned leg)
{
	uint32_t sector_bytes = 0;

	for (unsigned other = 0; other < LEGS; other++)
		if (other != leg && chosen[other] != NULL)
			sector_bytes = chosen[other]->disk->traits.sector_bytes;
	return fit_check(&context->superblock, &chosen[leg]->disk->traits, FIT_MEMBER, sector_bytes);
}

struct fit fitting_recheck(const struct context *context, const struct screened_disk *disk)
{
	unsigned leg = disk->superblock.self;
	const struct leg_disk *open = disks_get(context, leg);
	const struct uuid *id = &disk->superblock.legs[leg].disk;
	struct disk_traits traits = disk->disk->traits;
	struct fit fit;

	if (open->handle == 0 || !uuid_equal(id, &open->id) || open->major != disk->disk->major ||
	    open->minor != disk->disk->minor)
		return fitting_check(context, id, &traits);
	/*
	 * The mirror may have grown while this node was activating it. This node then maps only as much as
	 * this disk held when it was opened, so do not reject the disk as too small while it holds that much.
	 */
	if (traits.mapped_bytes == 0 && open->fit.misfit == MISFIT_NONE)
		traits.mapped_bytes = fit_room_bytes(&context->superblock, &open->traits);
	fit = fitting_check(context, id, &traits);
	disks_update(context, leg, &disk->disk->traits, fit);
	return fit;
}

/*
 * Choose the sector size that the mirror will present from now on:
 * - If a leg in sync still has the size that was recorded at the mirror's creation, use that size.
 * - If none has, fix no size, because applications have seen a smaller one since those disks left.
 * - If no size was recorded, use the smallest among the legs in sync, because a single disk with larger
 *   sectors may be presented wrongly.
 */
bool fitting_fix_sector_size(const struct context *context, struct superblock *next)
{
	uint32_t smallest = UINT32_MAX;

	/*
	 * Storing the sector size needs a ballot, which would also convert a superblock of the old format
	 * version 1. The change is not worth that.
	 */
	if (!context_is_converted(context))
		return false;
	for (leg_set_t legs = superblock_in_sync(next); legs != 0; legs &= legs - 1) {
		uint32_t sector_bytes = disks_get(context, leg_set_first(legs))->traits.sector_bytes;

		if (sector_bytes == next->sector_bytes)
			return fit_fix_sector_bytes(next, sector_bytes);
		if (sector_bytes < smallest)
			smallest = sector_bytes;
	}
	return next->sector_bytes == 0 && fit_fix_sector_bytes(next, smallest);
}

/* --- at activation --- */

static bool is_refused(const struct context *context, unsigned leg)
{
	const struct leg_disk *disk = disks_get(context, leg);

	return context->superblock.legs[leg].state != LEG_OUT && disk->handle == 0 &&
	       disk->fit.misfit != MISFIT_NONE;
}

static const char *describe(const struct context *context, unsigned leg)
{
	const struct leg_disk *disk = disks_get(context, leg);
	char name[DISK_NAME_BYTES], text[FIT_TEXT_BYTES];

	return effect_text(&context->host->effects, "leg %u of %s, %s, %s", context_number(context, leg),
			   context->name, disk_name_text((struct disk_name){disk->path, disk->wwid}, name),
			   fit_text(disk->fit, &context->superblock, &disk->traits, text));
}

static const char *next_step(const struct context *context, unsigned leg)
{
	const struct leg_disk *disk = disks_get(context, leg);
	struct effect_list *effects = &context->host->effects;
	leg_set_t others = superblock_in_sync(&context->superblock) & leg_set_except(leg);
	bool has_other = (others & disks_working(context)) != 0 && !context->superblock.proposal.wanted;
	const char *remedy = misfit_remedy(disk->fit.misfit);

	/* An md array holds the disk and may have written to this leg alone, so advise a verify. */
	if (disk->fit.misfit == MISFIT_HELD)
		return effect_text(effects,
				   "Next: mdadm --stop %s, exclude the disk in mdadm.conf, and repeat the "
				   "command. Then: mirrorlogctl verify %s",
				   shell_word(disk->traits.holder, "ARRAY").text, context->name);
	if (disk->fit.misfit == MISFIT_TOO_SMALL && others != 0)
		remedy =
		    "rescan it (if it was shrunk, its end is lost: enlarge it only after its leg is out)";
	/*
	 * Advise `activate --degraded` only if it would be accepted. For example, that command is refused
	 * while other nodes use the disk.
	 */
	if (!has_other || !degraded_is_possible(context))
		return effect_text(effects, "Next: %s, and repeat the command", remedy);
	return effect_text(effects, "To keep it, %s. Next, if you continue without it%s", remedy,
			   evidence_last_step(context, evidence_judge(context, evidence_legs(context), false))
			       .text);
}

const char *fitting_refusal(const struct context *context)
{
	struct effect_list *effects = &context->host->effects;
	leg_set_t refused = 0;

	for (unsigned leg = 0; leg < LEGS; leg++)
		refused |= is_refused(context, leg) ? leg_bit(leg) : 0;
	if (leg_set_count(refused) > 1 && refused == superblock_members(&context->superblock))
		return effect_text(effects, "%s; %s. %s", describe(context, leg_set_first(refused)),
				   describe(context, leg_set_first(refused & (refused - 1))),
				   next_step(context, context->superblock.source));
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (is_refused(context, leg) && ((disks_working(context) & leg_set_except(leg)) == 0 ||
						 !selection_can_do_without(context, leg, false)))
			return effect_text(effects, "%s. %s", describe(context, leg),
					   next_step(context, leg));
	return NULL;
}

/* --- a disk that has shrunk --- */

static bool note_lost_end(const struct context *context, unsigned leg)
{
	const struct superblock *superblock = &context->superblock;
	const struct leg_disk *disk = disks_get(context, leg);
	struct region_set lost = REGION_SET_EMPTY;

	if (disk->fit.misfit != MISFIT_TOO_SMALL || superblock->legs[leg].state != LEG_OUT ||
	    !context_is_active(context))
		return false;
	region_set_add_range(&lost, fit_room_bytes(superblock, &disk->traits) / superblock->region_bytes,
			     superblock_regions(superblock));
	slot_add_resync(context->slot, &lost);
	(void)slot_hurry(context->slot);
	region_set_fini(&lost);
	disks_forget_misfit(context, leg);
	return true;
}

bool fitting_advance(const struct context *context)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (note_lost_end(context, leg))
			return true;
	return false;
}
