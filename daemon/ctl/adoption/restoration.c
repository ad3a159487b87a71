/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Between the data that has moved and the data that has not is a gap as large as the head. Each step writes only into the gap, and
 * not over the copy of the start, and then records its result. So it overwrites nothing that it would need if it were repeated.
 */
#include "daemon/ctl/adoption/restoration.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#include "daemon/ctl/adoption/mover.h"
#include "daemon/ctl/adoption/relocation.h"
#include "daemon/ctl/adoption/sectors.h"
#include "daemon/port/disk/provisioning.h"

/* A rehearsal, or the real move. */
struct pass {
	const struct disk *disk;
	struct transit transit;
	struct donors donors;
	struct mover mover;
	uint8_t *start; /* the first TRANSIT_START_BYTES of the data */
};

static void pass_init(struct pass *pass, const struct restoration *restoration, bool is_rehearsal)
{
	const struct disk *disk = restoration->disk;

	*pass = (struct pass){.disk = disk,
			      .transit = restoration->transit,
			      .start = disk_buffer(TRANSIT_START_BYTES)};
	pass->mover = (struct mover){.disk = disk,
				     .donors = &pass->donors,
				     .skips_bad_sectors = restoration->arguments->skip_bad_sectors,
				     .writes_zeroes = !provisioning_keeps_zeroes(disk->number),
				     .is_rehearsal = is_rehearsal,
				     .head_bytes = pass->transit.head_bytes};
	donors_init(&pass->donors, restoration->found, &restoration->transit);
}

static void pass_fini(struct pass *pass)
{
	if (pass->mover.has_used_donor)
		printf("Unreadable sectors of %s were read from another leg\n",
		       shown_path(pass->disk->path).text);
	donors_fini(&pass->donors);
	mover_fini(&pass->mover);
	free(pass->start);
}

/* --- the steps --- */

/* Nothing may recognize contents whose head is incomplete. */
static bool abandon_adoption(struct pass *pass)
{
	size_t first = pass->disk->traits.sector_bytes;

	pass->transit.step = TRANSIT_RESTORING;
	return mover_erase(&pass->mover, first, TRANSIT_START_BYTES - first);
}

static bool restore_head(struct pass *pass)
{
	struct transit *transit = &pass->transit;

	transit->step = TRANSIT_SHIFTING;
	return mover_move(&pass->mover, transit->copy_bytes + TRANSIT_START_BYTES, TRANSIT_START_BYTES,
			  MIN(transit->head_bytes, transit->end_bytes) - TRANSIT_START_BYTES);
}

static bool shift_up_to(struct pass *pass, uint64_t limit)
{
	struct transit *transit = &pass->transit;
	uint64_t next = transit->next_bytes;

	transit->next_bytes = MIN(limit, transit->end_bytes);
	return mover_move(&pass->mover, next + transit->head_bytes, next, transit->next_bytes - next);
}

/* To the last place in the gap that has no bad sector. */
static bool copy_start(struct pass *pass)
{
	struct transit *transit = &pass->transit;
	uint64_t lowest = MAX(transit->next_bytes, transit->copy_bytes + TRANSIT_START_BYTES);
	uint64_t gap_end = transit->next_bytes + transit->head_bytes;

	for (uint64_t at = gap_end - TRANSIT_START_BYTES; at >= lowest; at -= TRANSIT_START_BYTES) {
		bool is_stored;

		if (!mover_try_store(&pass->mover, pass->start, TRANSIT_START_BYTES, at, &is_stored))
			return false;
		if (is_stored) {
			transit->copy_bytes = at;
			return true;
		}
	}
	(void)complain("%s has too many bad sectors between bytes %" PRIu64 " and %" PRIu64, pass->disk->path,
		       lowest, gap_end);
	return false;
}

/* A copy that travelled across unused space would allocate it. So it is parked at the first place that is to hold only zeroes. */
static bool get_past_start(struct pass *pass)
{
	struct transit *transit = &pass->transit;
	const struct disk_range source = {transit->next_bytes + transit->head_bytes, TRANSIT_START_BYTES};
	bool can_park = false;

	if (transit->next_bytes + TRANSIT_START_BYTES <= transit->end_bytes &&
	    !sectors_are_zero(pass->disk, source, &can_park))
		return false;
	if (!can_park)
		return copy_start(pass);
	transit->parked_bytes = transit->copy_bytes;
	transit->next_bytes += TRANSIT_START_BYTES;
	return true;
}

static bool take_step(struct pass *pass)
{
	const struct transit *transit = &pass->transit;

	if (transit->step == TRANSIT_ADOPTING)
		return abandon_adoption(pass);
	if (transit->step == TRANSIT_RESTORING)
		return restore_head(pass);
	if (transit->next_bytes == transit->end_bytes)
		return copy_start(pass);
	if (transit->parked_bytes != 0)
		return shift_up_to(pass, transit->next_bytes + transit->head_bytes);
	return transit->next_bytes < transit->copy_bytes ? shift_up_to(pass, transit->copy_bytes)
							 : get_past_start(pass);
}

static bool record_step(struct pass *pass)
{
	pass->transit.is_lacking |= pass->mover.has_loss;
	return pass->mover.is_rehearsal || relocation_record(pass->disk, &pass->transit);
}

static bool clear_parking_place(struct pass *pass)
{
	uint8_t *zeroes = disk_buffer(TRANSIT_START_BYTES);
	bool good = mover_store(&pass->mover, zeroes, TRANSIT_START_BYTES, pass->transit.parked_bytes) &&
		    disk_flush(pass->disk);

	free(zeroes);
	return good;
}

static bool move_all_but_first_sector(struct pass *pass)
{
	const struct transit *transit = &pass->transit;
	size_t first = pass->disk->traits.sector_bytes;
	bool good = mover_fetch(&pass->mover, pass->start, TRANSIT_START_BYTES, transit->copy_bytes, 0);

	while (good && (transit->step != TRANSIT_SHIFTING || transit->next_bytes < transit->end_bytes ||
			transit->copy_bytes == transit->parked_bytes))
		good = take_step(pass) && record_step(pass);
	return good && (transit->parked_bytes == 0 || clear_parking_place(pass)) &&
	       mover_store(&pass->mover, pass->start + first, TRANSIT_START_BYTES - first, first) &&
	       disk_flush(pass->disk);
}

/* --- the passes --- */

static void announce(const struct pass *pass)
{
	char size[SIZE_TEXT_BYTES];

	if (pass->transit.next_bytes == pass->transit.end_bytes)
		return;
	printf("%s %s %s %s. If this is interrupted, repeat the command\n",
	       pass->mover.is_rehearsal ? "Checking" : "Moving",
	       size_text(pass->transit.end_bytes - pass->transit.next_bytes, size),
	       pass->mover.is_rehearsal ? "on" : "to the beginning of", shown_path(pass->disk->path).text);
	(void)fflush(stdout);
}

static const char *remedy(const struct pass *pass)
{
	return pass->mover.has_loss && !pass->mover.skips_bad_sectors
		   ? "To give up all such bytes, repeat the command with --skip-bad-sectors"
		   : "Repeat the command when the cause is removed";
}

bool restoration_rehearse(const struct restoration *restoration)
{
	struct pass pass;
	bool good;

	pass_init(&pass, restoration, true);
	announce(&pass);
	good = move_all_but_first_sector(&pass) && !pass.mover.has_loss;
	if (!good)
		(void)complain(
		    "no data has moved. %s. You can also release another leg, or activate %s and "
		    "replace the disk. If it is thin, the space that was allocated for the move stays so",
		    remedy(&pass), restoration->arguments->words[0]);
	pass_fini(&pass);
	return good;
}

bool restoration_finish(const struct restoration *restoration, bool *ret_is_lacking)
{
	const struct disk *disk = restoration->disk;
	struct pass pass;
	bool good;

	pass_init(&pass, restoration, false);
	announce(&pass);
	good = move_all_but_first_sector(&pass) && relocation_end(disk, pass.start);
	*ret_is_lacking = pass.transit.is_lacking || pass.mover.has_loss;
	pass.mover.writes_zeroes = false;
	if (!good)
		(void)complain("the release is unfinished. %s. If %s is failing, copy it to a sound disk, as "
			       "with ddrescue, and repeat "
			       "the command on that. Or hide it from all nodes; another leg can then be "
			       "released with --force, "
			       "or activated with --degraded",
			       remedy(&pass), disk->path);
	else if (!mover_erase(&pass.mover, pass.transit.end_bytes, pass.transit.head_bytes) ||
		 !disk_flush(disk))
		(void)
		    complain("warning: the data is complete, but parts of it also remain after byte %" PRIu64,
			     pass.transit.end_bytes);
	pass_fini(&pass);
	return good;
}
