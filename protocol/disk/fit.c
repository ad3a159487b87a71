/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "protocol/disk/fit.h"

#include <stdio.h>

#include "common/size_text.h"

static bool can_be_fixed(const struct superblock *mirror, uint32_t sector_bytes)
{
	return sector_bytes > SECTOR_BYTES && BLOCK_BYTES % sector_bytes == 0 &&
	       mirror->size_bytes % sector_bytes == 0;
}

uint32_t fit_fixed_sector_bytes(const struct superblock *mirror)
{
	uint32_t sector_bytes = mirror->upkeep.settings.values[SETTING_SECTOR_BYTES];

	return can_be_fixed(mirror, sector_bytes) ? sector_bytes : 0;
}

bool fit_fix_sector_bytes(struct superblock *mirror, uint32_t sector_bytes)
{
	if (fit_fixed_sector_bytes(mirror) != 0 || !can_be_fixed(mirror, sector_bytes))
		return false;
	mirror->upkeep.settings.values[SETTING_SECTOR_BYTES] = sector_bytes;
	return true;
}

/*
 * Returns the largest sector size that a disk of this mirror may have. Applications depend on the mirror's
 * sector size, so a disk must not raise it. Unless the superblock fixes that size, it is the largest among
 * the legs.
 */
static uint32_t sector_limit(const struct superblock *mirror, enum fit_role role, uint32_t partner_bytes)
{
	uint32_t limit = role == FIT_MEMBER && mirror->sector_bytes > partner_bytes ? mirror->sector_bytes
										    : partner_bytes;

	if (fit_fixed_sector_bytes(mirror) != 0)
		return fit_fixed_sector_bytes(mirror);
	if (partner_bytes == 0 || limit > BLOCK_BYTES || (role == FIT_MEMBER && mirror->sector_bytes == 0))
		limit = BLOCK_BYTES;
	while (mirror->size_bytes % limit != 0)
		limit /= 2;
	return limit;
}

struct fit fit_check(const struct superblock *mirror, const struct disk_traits *disk, enum fit_role role,
		     uint32_t partner_sector_bytes)
{
	bool is_mapped = disk->mapped_bytes != 0;
	uint64_t data_bytes = is_mapped && disk->mapped_bytes < mirror->size_bytes ? disk->mapped_bytes
										   : mirror->size_bytes;
	uint32_t sector_bytes = sector_limit(mirror, role, is_mapped ? 0 : partner_sector_bytes);

	if (disk->is_zoned)
		return (struct fit){.misfit = MISFIT_ZONED};
	if (disk->holder[0] != '\0')
		return (struct fit){.misfit = MISFIT_HELD};
	if (disk->size_bytes < mirror->data_offset_bytes + data_bytes)
		return (struct fit){MISFIT_TOO_SMALL, disk->size_bytes,
				    mirror->data_offset_bytes + mirror->size_bytes};
	if (disk->sector_bytes > sector_bytes)
		return (struct fit){MISFIT_SECTOR_SIZE, disk->sector_bytes, sector_bytes};
	return (struct fit){.misfit = disk->read_only ? MISFIT_READ_ONLY : MISFIT_NONE};
}

static uint64_t bytes_after(uint64_t disk_bytes, uint64_t offset_bytes)
{
	return disk_bytes > offset_bytes ? (disk_bytes - offset_bytes) / BLOCK_BYTES * BLOCK_BYTES : 0;
}

uint64_t fit_room_bytes(const struct superblock *mirror, const struct disk_traits *disk)
{
	return disk->size_bytes >= mirror->data_offset_bytes + mirror->size_bytes
		   ? mirror->size_bytes
		   : bytes_after(disk->size_bytes, mirror->data_offset_bytes);
}

uint64_t fit_default_bytes(const struct superblock *mirror, uint64_t disk_bytes)
{
	return bytes_after(disk_bytes, mirror->data_offset_bytes + FIT_TAIL_BYTES);
}

bool fit_tail_is_clear(const struct superblock *mirror, uint64_t disk_bytes)
{
	return disk_bytes >= mirror->data_offset_bytes + mirror->size_bytes + FIT_TAIL_BYTES;
}

/* --- words --- */

#define SUBJECT "the disk "

static const struct {
	const char *name, *cause, *remedy;
} WORDS[MISFITS_END] = {
    [MISFIT_NONE] = {"ready", SUBJECT "fits", ""},
    [MISFIT_MISSING] = {"missing", SUBJECT "is missing, or cannot be opened",
			"attach or rescan it, and look for it with lsblk -o NAME,WWN,MOUNTPOINT"},
    [MISFIT_TOO_SMALL] = {"too-small", SUBJECT "is too small", "rescan it"},
    [MISFIT_DUPLICATE] = {"duplicate", SUBJECT "is visible twice",
			  "join its paths with multipath, or hide its snapshot"},
    [MISFIT_READ_ONLY] = {"read-only", SUBJECT "is write-protected",
			  "make it writable, on the array or with blockdev --setrw"},
    [MISFIT_SECTOR_SIZE] = {"sector-size", SUBJECT "has too large sectors",
			    "present it with the sector size of the other leg"},
    [MISFIT_HELD] = {"held", SUBJECT "is held by an md array",
		     "stop that array with mdadm --stop, and exclude the disk in mdadm.conf"},
    [MISFIT_OVERWRITTEN] = {"overwritten", SUBJECT "was overwritten by another program",
			    "find out what wrote to it"},
    [MISFIT_ZONED] = {"zoned", SUBJECT "is zoned, and takes only sequential writes",
		      "present it as a conventional disk"},
};

const char *misfit_name(enum misfit misfit)
{
	return WORDS[misfit].name;
}

const char *misfit_cause(enum misfit misfit)
{
	return WORDS[misfit].cause;
}

const char *misfit_remedy(enum misfit misfit)
{
	return WORDS[misfit].remedy;
}

const char *fit_text(struct fit fit, const struct superblock *mirror, const struct disk_traits *disk,
		     char ret_text[FIT_TEXT_BYTES])
{
	unsigned long long has = fit.has_bytes, limit = fit.limit_bytes;
	char has_text[SIZE_TEXT_BYTES], limit_text[SIZE_TEXT_BYTES];

	if (fit.misfit == MISFIT_TOO_SMALL)
		(void)snprintf(ret_text, FIT_TEXT_BYTES,
			       "is too small: it has %s (%llu bytes), and %s needs %s (%llu bytes)",
			       size_text(has, has_text), has, mirror->name, size_text(limit, limit_text),
			       limit);
	else if (fit.misfit == MISFIT_SECTOR_SIZE)
		(void)
		    snprintf(ret_text, FIT_TEXT_BYTES,
			     "has sectors of %llu bytes, but users of %s may depend on sectors of %llu bytes",
			     has, mirror->name, limit);
	else if (fit.misfit == MISFIT_HELD)
		(void)snprintf(ret_text, FIT_TEXT_BYTES,
			       "is held by %s, which was assembled from an md superblock inside %s",
			       disk->holder, mirror->name);
	else
		(void)snprintf(ret_text, FIT_TEXT_BYTES, "%s", WORDS[fit.misfit].cause + sizeof(SUBJECT) - 1);
	return ret_text;
}
