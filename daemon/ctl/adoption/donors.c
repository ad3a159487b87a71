/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/adoption/donors.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "daemon/ctl/disks/disk_faults.h"
#include "daemon/ctl/disks/slots.h"
#include "daemon/port/system/block_device.h"
#include "protocol/disk/ranking.h"
#include "protocol/disk/segments.h"

/* A mirror fails its missing legs before it accepts writes. So a record that names no disk stands for any missing leg. */
static bool is_released_leg(const struct found_mirror *mirror, const struct transit *transit, unsigned leg)
{
	return uuid_is_zero(&transit->disk)
		   ? leg_set_has(mirror->missing, leg)
		   : uuid_equal(&transit->disk, &mirror->current->label.legs[leg].disk);
}

static leg_set_t legs_in_sync_with(const struct found_mirror *mirror, const struct transit *transit)
{
	const struct superblock *current = &mirror->current->label;
	leg_set_t in_sync = superblock_kept(current, &current->proposal), legs = 0;
	unsigned self = 0;

	while (self < LEGS && !(leg_set_has(in_sync, self) && is_released_leg(mirror, transit, self)))
		self++;
	for (unsigned leg = 0; leg < LEGS && self < LEGS; leg++)
		if (leg != self && leg_set_has(in_sync, leg) && mirror->legs[leg] != NULL &&
		    mirror->legs[leg]->label.legs[self].state != LEG_OUT)
			legs |= leg_bit(leg);
	return legs;
}

void donors_init(struct donors *donors, const struct found_disks *found, const struct transit *transit)
{
	*donors = (struct donors){.mirror = NULL};
	FOR_FOUND_MIRRORS (mirror, found)
		if (uuid_equal(&mirror->current->label.mirror, &transit->mirror))
			*donors = (struct donors){.mirror = mirror,
						  .legs = legs_in_sync_with(mirror, transit)};
}

void donors_fini(struct donors *donors)
{
	for (unsigned leg = 0; leg < LEGS; leg++) {
		if (leg_set_has(donors->opened, leg))
			close(donors->fds[leg]);
		region_set_fini(&donors->unsynced[leg]);
	}
}

static bool add_bitmap(struct donors *donors, unsigned leg, uint64_t offset)
{
	uint64_t regions = superblock_regions(&donors->mirror->current->label);
	uint8_t *block = disk_buffer(BLOCK_BYTES);
	int error = 0;

	for (uint64_t index = 0; index * REGIONS_IN_BLOCK < regions && error == 0; index++) {
		error = block_device_read_metadata(donors->fds[leg], block, BLOCK_BYTES,
						   offset + index * BLOCK_BYTES, NULL);
		slot_bits_decode(block, index, regions, &donors->unsynced[leg]);
	}
	free(block);
	return error == 0;
}

/* False if the leg may differ from the source anywhere. */
static bool read_unsynced(struct donors *donors, unsigned leg)
{
	const struct superblock *current = &donors->mirror->current->label;
	struct slots slots;
	bool good = slots_read(donors->mirror->legs[leg], &slots);

	for (node_id_t node = 1; node <= current->slots && good; node++)
		if (slots.nodes[node - 1].state != SLOT_EMPTY && !slot_is_recovered(slots.nodes, node))
			good = !slots.is_damaged[node - 1] && !slots.nodes[node - 1].reconnect_open &&
			       add_bitmap(donors, leg, superblock_marks_offset(current, node)) &&
			       add_bitmap(donors, leg, superblock_resync_offset(current, node));
	return good;
}

static bool open_leg(struct donors *donors, unsigned leg)
{
	const struct labelled_disk *disk = donors->mirror->legs[leg];
	struct disk_verdict verdict;

	if (leg_set_has(donors->opened, leg))
		return true;
	if (find_open(disk, O_RDONLY, NULL, &donors->fds[leg]) != 0)
		return false;
	donors->opened |= leg_bit(leg);
	return disk_faults_judge(donors->mirror, disk, &verdict) && verdict.fault.kind == DISK_INTACT &&
	       (leg == donors->mirror->current->label.source || read_unsynced(donors, leg));
}

/* A move can take hours, in which the leg may be activated alone or put to another use. */
static bool is_unchanged(const struct donors *donors, unsigned leg)
{
	const struct labelled_disk *disk = donors->mirror->legs[leg];
	uint8_t *bytes = disk_buffer(SUPERBLOCK_AREA_BYTES);
	struct superblock now;
	bool is_same = block_device_read_metadata(donors->fds[leg], bytes, SUPERBLOCK_AREA_BYTES, 0, NULL) ==
			   0 &&
		       superblock_decode(bytes, &now) == SUPERBLOCK_GOOD &&
		       leg_has_uuid(disk, &now.legs[now.self].disk) &&
		       now.generation == disk->label.generation;

	free(bytes);
	return is_same;
}

static bool read_sector(const struct donors *donors, unsigned leg, uint8_t *ret_bytes, size_t size,
			uint64_t offset)
{
	size_t unit = MAX(size, donors->mirror->legs[leg]->traits.sector_bytes);
	uint8_t *sector = disk_buffer(unit);
	bool good = block_device_read(donors->fds[leg], sector, unit, offset - offset % unit) == 0 &&
		    is_unchanged(donors, leg);

	if (good)
		memcpy(ret_bytes, sector + offset % unit, size);
	free(sector);
	return good;
}

bool donors_read(struct donors *donors, uint8_t *ret_bytes, size_t size, uint64_t offset)
{
	for (leg_set_t left = donors->legs; left != 0;) {
		const struct superblock *current = &donors->mirror->current->label;
		uint64_t inner = segments_inner(segments_of(current->data_offset_bytes,
							    current->adopted_bytes, current->size_bytes),
						offset);
		uint64_t on_disk = current->data_offset_bytes + inner;
		unsigned leg = ranking_best(current, left, RANKING_ANY_SITE);

		left &= leg_set_except(leg);
		if (!open_leg(donors, leg))
			donors->legs &= leg_set_except(leg);
		else if (flaws_at(&current->flaws, leg, FLAW_ODD, on_disk) == FLAW_ABSENT &&
			 !region_set_contains(&donors->unsynced[leg],
					      (region_t)(inner / current->region_bytes)) &&
			 read_sector(donors, leg, ret_bytes, size, on_disk))
			return true;
	}
	return false;
}
