/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/adoption/md_member.h"

#include <endian.h>
#include <inttypes.h>
#include <linux/raid/md_p.h>
#include <stdio.h>
#include <string.h>

#include "daemon/ctl/disks/probe.h"
#include "daemon/port/system/sysfs.h"

#define ROLES_MAX ((BLOCK_BYTES - sizeof(struct mdp_superblock_1)) / sizeof(uint16_t))

/* The others mean that the data is incomplete or on the move, or are unknown. */
#define HARMLESS_FEATURES ((uint32_t)(MD_FEATURE_BITMAP_OFFSET | MD_FEATURE_CLUSTERED))

static unsigned role_of(const uint8_t *block, size_t device)
{
	uint16_t role;

	memcpy(&role, block + sizeof(struct mdp_superblock_1) + device * sizeof(role), sizeof(role));
	return le16toh(role);
}

/* The sum of all 32-bit words but the checksum, with the carry added once. */
static bool has_checksum(const uint8_t *block, const struct mdp_superblock_1 *superblock)
{
	size_t size = sizeof(*superblock) + le32toh(superblock->max_dev) * sizeof(uint16_t);
	uint64_t sum = 0;

	for (size_t at = 0; at < size; at += sizeof(uint32_t)) {
		uint32_t word = 0;

		memcpy(&word, block + at, size - at < sizeof(word) ? size - at : sizeof(word));
		sum += le32toh(word);
	}
	sum -= le32toh(superblock->sb_csum);
	return (uint32_t)(sum + (sum >> 32)) == le32toh(superblock->sb_csum);
}

static const char *objection_to(const uint8_t *block, const struct mdp_superblock_1 *superblock)
{
	uint32_t features = le32toh(superblock->feature_map), device = le32toh(superblock->dev_number);

	if (le32toh(superblock->max_dev) > ROLES_MAX || device >= le32toh(superblock->max_dev) ||
	    !has_checksum(block, superblock) ||
	    le64toh(superblock->super_offset) != BLOCK_BYTES / SECTOR_BYTES ||
	    le64toh(superblock->size) == 0 ||
	    (le64toh(superblock->size) | le64toh(superblock->data_offset)) >= INT64_MAX / 4 / SECTOR_BYTES)
		return "has a damaged md superblock";
	if (le32toh(superblock->level) != 1)
		return "belongs to an md array that is not a RAID 1, so it has only a part of the data";
	if (role_of(block, device) >= MD_DISK_ROLE_MAX)
		return "is a spare or a failed member of its md array. Adopt a member that is in sync";
	if ((features & ~HARMLESS_FEATURES) != 0)
		return "is being recovered or reshaped by md, has bad blocks, or uses an unknown md feature. "
		       "Adopt a member that is in sync";
	/* A clustered array does not record that it was stopped. */
	if ((features & MD_FEATURE_CLUSTERED) == 0 && le64toh(superblock->resync_offset) != UINT64_MAX)
		return "belongs to an md array that is running or has not finished its resync. Let it "
		       "finish, and stop the array";
	return NULL;
}

bool md_member_decode(const uint8_t start[MD_START_BYTES], struct md_member *ret_member)
{
	const uint8_t *block = start + BLOCK_BYTES;
	struct mdp_superblock_1 superblock;

	memcpy(&superblock, block, sizeof(superblock));
	if (le32toh(superblock.magic) != MD_SB_MAGIC || le32toh(superblock.major_version) != 1)
		return false;
	*ret_member = (struct md_member){.data_offset_bytes = le64toh(superblock.data_offset) * SECTOR_BYTES,
					 .size_bytes = le64toh(superblock.size) * SECTOR_BYTES,
					 .events = le64toh(superblock.events),
					 .is_clustered = (le32toh(superblock.feature_map) &
							  MD_FEATURE_CLUSTERED) != 0,
					 .objection = objection_to(block, &superblock)};
	memcpy(ret_member->array.bytes, superblock.set_uuid, sizeof(ret_member->array.bytes));
	for (size_t device = 0; device < le32toh(superblock.max_dev) && device < ROLES_MAX; device++)
		ret_member->in_sync_count += role_of(block, device) < MD_DISK_ROLE_MAX;
	return true;
}

/* The members of a running array are hidden from the search. */
static bool array_runs_here(const struct uuid *array)
{
	char text[UUID_TEXT_BYTES];

	uuid_format(array, text);
	return sysfs_any_reads("/sys/block/md*/md/uuid", text);
}

bool md_member_is_current(const struct arguments *arguments, const char *path, const struct md_member *member)
{
	uint8_t start[MD_START_BYTES];
	struct found_disks found;
	unsigned visible = 1;
	bool is_current = true;

	if (array_runs_here(&member->array)) {
		(void)complain("the md array of %s runs on this node. Next: cat /proc/mdstat", path);
		return false;
	}
	if (!inventory_take_quietly(arguments, &found))
		return false;
	FOR_DISKS (disk, found.md_members) {
		struct md_member other;

		if (!is_current || disk == inventory_disk(&found, path) ||
		    probe_read(disk, start, sizeof(start)) != 0 || !md_member_decode(start, &other) ||
		    !uuid_equal(&other.array, &member->array))
			continue;
		visible++;
		is_current = other.events <= member->events;
		if (!is_current)
			(void)complain("%s may lack writes: its md event count is %" PRIu64
				       ", and that of %s is %" PRIu64 ". Adopt that member",
				       path, member->events, disk->path, other.events);
	}
	inventory_free(&found);
	if (is_current && visible < member->in_sync_count)
		(void)complain("warning: a member of the md array is missing. If the array has continued on "
			       "it, %s lacks those writes",
			       path);
	return is_current;
}
