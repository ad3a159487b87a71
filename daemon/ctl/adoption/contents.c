/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/adoption/contents.h"

#include <blkid/blkid.h>
#include <ctype.h>
#include <endian.h>
#include <fcntl.h>
#include <linux/gfs2_ondisk.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/shell_word.h"
#include "daemon/ctl/say.h"
#include "protocol/fields.h"

/* mkfs.gfs2 aligns the first resource group to the stripes of the disk. */
#define GFS2_SEARCH_BYTES (UINT64_C(16) << 20)

/* A physical volume has its label in one of its first sectors. Offsets are within the label, its header and a metadata area. */
#define LVM_LABEL_SECTORS    4
#define LVM_HEADER_POSITION  20
#define LVM_SIZE_POSITION    32
#define LVM_AREA_BYTES	     16
#define LVM_TEXT_POSITION    40
#define LVM_GROUP_NAME_BYTES 128

/* In the header of a GPT, which is in the second sector. */
#define GPT_MAGIC	    "EFI PART"
#define GPT_BACKUP_POSITION 32

/* Zeroes stand for whatever lies beyond the disk, because the offsets come from it. */
static bool read_bytes(const struct disk *disk, uint64_t offset, void *ret_bytes, size_t size)
{
	uint64_t first = offset / BLOCK_BYTES * BLOCK_BYTES;
	uint8_t *blocks = disk_buffer((size_t)2 * BLOCK_BYTES);
	bool good = true;

	for (uint64_t at = 0; at < offset - first + size && good &&
			      first / BLOCK_BYTES + at / BLOCK_BYTES < disk->traits.size_bytes / BLOCK_BYTES;
	     at += BLOCK_BYTES)
		good = disk_read(disk, blocks + at, BLOCK_BYTES, first + at);
	memcpy(ret_bytes, blocks + (offset - first), size);
	free(blocks);
	return good;
}

/* --- GFS2 --- */

static bool is_resource_group(const struct gfs2_rgrp *group)
{
	return be32toh(group->rg_header.mh_magic) == GFS2_MAGIC &&
	       be32toh(group->rg_header.mh_type) == GFS2_METATYPE_RG;
}

/* Each resource group has the distance to the next. In an old file system that is 0, and the size stays unknown. */
static bool read_gfs2(const struct disk *disk, struct contents *contents)
{
	uint64_t at = (uint64_t)GFS2_SB_ADDR * GFS2_BASIC_BLOCK, block_bytes;
	struct gfs2_rgrp group = {0};
	struct gfs2_sb superblock;
	const char *colon;
	bool good = read_bytes(disk, at, &superblock, sizeof(superblock));

	superblock.sb_locktable[sizeof(superblock.sb_locktable) - 1] = '\0';
	colon = strchr(superblock.sb_locktable, ':');
	(void)snprintf(contents->lockspace, sizeof(contents->lockspace), "%s",
		       colon == NULL ? "" : colon + 1);
	block_bytes = be32toh(superblock.sb_bsize);
	if (block_bytes < SECTOR_BYTES || block_bytes > GFS2_SEARCH_BYTES)
		return good;
	while (good && !is_resource_group(&group) && at < GFS2_SEARCH_BYTES) {
		at += block_bytes;
		good = read_bytes(disk, at, &group, sizeof(group));
	}
	while (good && is_resource_group(&group)) {
		contents->end_bytes = (be64toh(group.rg_data0) + be32toh(group.rg_data)) * block_bytes;
		if (group.rg_skip == 0)
			break;
		at += be32toh(group.rg_skip) * block_bytes;
		good = read_bytes(disk, at, &group, sizeof(group));
		contents->is_end_known = is_resource_group(&group);
	}
	return good;
}

/* --- LVM --- */

/* The current metadata of the volume group begins with its name. */
static bool read_volume_group(const struct disk *disk, uint64_t area, struct contents *contents)
{
	char text[LVM_GROUP_NAME_BYTES + 1] = "";
	uint64_t offset;
	bool good = read_bytes(disk, area + LVM_TEXT_POSITION, &offset, sizeof(offset)) &&
		    (offset == 0 || read_bytes(disk, area + le64toh(offset), text, LVM_GROUP_NAME_BYTES));

	if (text[0] != '\0')
		(void)snprintf(contents->lockspace, sizeof(contents->lockspace), "lvm_%.*s",
			       (int)strcspn(text, " "), text);
	return good;
}

/* The size is followed by two lists, of data areas and of metadata areas. Each ends with an offset of 0. */
static bool read_physical_volume(const struct disk *disk, struct contents *contents)
{
	uint8_t sectors[LVM_LABEL_SECTORS][SECTOR_BYTES];
	struct bytes_reader reader;
	unsigned label = 0;
	uint64_t area;

	if (!read_bytes(disk, 0, sectors, sizeof(sectors)))
		return false;
	while (label < LVM_LABEL_SECTORS - 1 && memcmp(sectors[label], "LABELONE", strlen("LABELONE")) != 0)
		label++;
	bytes_reader_init(&reader, sectors[label] + LVM_HEADER_POSITION, sizeof(uint32_t));
	area = bytes_read_u32(&reader);
	bytes_reader_init(&reader, sectors[label], SECTOR_BYTES);
	(void)bytes_read_span(&reader, (size_t)area + LVM_SIZE_POSITION);
	contents->end_bytes = bytes_read_u64(&reader);
	contents->is_end_known = contents->end_bytes != 0;
	do {
		area = bytes_read_u64(&reader);
		(void)bytes_read_span(&reader, LVM_AREA_BYTES - sizeof(area));
	} while (area != 0);
	area = bytes_read_u64(&reader);
	return area == 0 || read_volume_group(disk, area, contents);
}

/* --- file systems that record their size --- */

static uint64_t little_endian(const uint8_t *bytes)
{
	struct bytes_reader reader;

	bytes_reader_init(&reader, bytes, sizeof(uint32_t));
	return bytes_read_u32(&reader);
}

static uint64_t big_endian(const uint8_t *bytes)
{
	return __builtin_bswap32((uint32_t)little_endian(bytes));
}

/* s_blocks_count, whose high word counts with the feature `64bit`, and s_log_block_size. */
static uint64_t ext_bytes(const uint8_t *superblock)
{
	uint64_t high = (little_endian(superblock + 96) & 0x80) != 0 ? little_endian(superblock + 336) : 0;

	return (high << 32 | little_endian(superblock + 4)) << (10 + little_endian(superblock + 24) % 32);
}

/* sb_dblocks and sb_blocksize. */
static uint64_t xfs_bytes(const uint8_t *superblock)
{
	return (big_endian(superblock + 8) << 32 | big_endian(superblock + 12)) * big_endian(superblock + 4);
}

/* i_clusters and s_clustersize_bits. */
static uint64_t ocfs2_bytes(const uint8_t *superblock)
{
	return little_endian(superblock + 20) << little_endian(superblock + 252) % 32;
}

/* dev_item.total_bytes, the share of this device. */
static uint64_t btrfs_bytes(const uint8_t *superblock)
{
	return little_endian(superblock + 213) << 32 | little_endian(superblock + 209);
}

static bool read_size(const struct disk *disk, const char *type, uint64_t magic_offset,
		      struct contents *contents)
{
	static const struct {
		const char *type;
		uint64_t magic_position; /* within the superblock */
		uint64_t (*bytes_fn)(const uint8_t *superblock);
	} kinds[] = {{"ext2", 56, ext_bytes}, {"ext3", 56, ext_bytes},	  {"ext4", 56, ext_bytes},
		     {"xfs", 0, xfs_bytes},   {"btrfs", 64, btrfs_bytes}, {"ocfs2", 0, ocfs2_bytes}};
	uint8_t superblock[SECTOR_BYTES];

	for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
		if (strcmp(type, kinds[i].type) != 0)
			continue;
		if (!read_bytes(disk, magic_offset - kinds[i].magic_position, superblock, sizeof(superblock)))
			return false;
		contents->end_bytes = kinds[i].bytes_fn(superblock);
		contents->is_end_known = true;
	}
	return true;
}

/* --- what libblkid knows --- */

static void take_ocfs2_uuid(const char *uuid, struct contents *contents)
{
	for (size_t length = 0; *uuid != '\0' && length < sizeof(contents->lockspace) - 1; uuid++)
		if (*uuid != '-')
			contents->lockspace[length++] = (char)toupper((unsigned char)*uuid);
}

static void extend_to(struct contents *contents, uint64_t end_bytes)
{
	if (end_bytes > contents->end_bytes)
		contents->end_bytes = end_bytes;
}

/* The kernel ignores a GPT that describes a larger disk, even if all partitions fit. */
static bool read_gpt(const struct disk *disk, struct contents *contents)
{
	uint64_t header[GPT_BACKUP_POSITION / sizeof(uint64_t) + 1];

	if (!read_bytes(disk, disk->traits.sector_bytes, header, sizeof(header)))
		return false;
	contents->is_end_known = memcmp(header, GPT_MAGIC, strlen(GPT_MAGIC)) == 0;
	if (contents->is_end_known)
		extend_to(contents, (le64toh(header[GPT_BACKUP_POSITION / sizeof(uint64_t)]) + 1) *
					disk->traits.sector_bytes);
	return true;
}

/* A table beside other contents may be a leftover, and does not tell where those end. */
static bool read_partitions(const struct disk *disk, blkid_probe probe, bool is_alone,
			    struct contents *contents)
{
	blkid_partlist list = blkid_probe_get_partitions(probe);
	blkid_parttable table = list == NULL ? NULL : blkid_partlist_get_table(list);
	struct contents partitions = {.end_bytes = 0};

	if (table == NULL)
		return true;
	for (int i = 0; i < blkid_partlist_numof_partitions(list); i++) {
		blkid_partition partition = blkid_partlist_get_partition(list, i);

		extend_to(&partitions, (uint64_t)(blkid_partition_get_start(partition) +
						  blkid_partition_get_size(partition)) *
					   SECTOR_BYTES);
		partitions.is_end_known = true;
	}
	if (strcmp(blkid_parttable_get_type(table), "gpt") == 0 && !read_gpt(disk, &partitions))
		return false;
	extend_to(contents, partitions.end_bytes);
	if (is_alone)
		contents->is_end_known = partitions.is_end_known;
	return true;
}

/* An md superblock would hide all other signatures. */
static blkid_probe probe_without_md(const struct disk *disk)
{
	blkid_probe probe = blkid_new_probe_from_filename(disk->path);
	char md[] = "linux_raid_member";

	if (probe != NULL &&
	    blkid_probe_set_superblocks_flags(probe, BLKID_SUBLKS_TYPE | BLKID_SUBLKS_UUID |
							 BLKID_SUBLKS_MAGIC) == 0 &&
	    blkid_probe_filter_superblocks_type(probe, BLKID_FLTR_NOTIN, (char *[]){md, NULL}) == 0)
		return probe;
	(void)complain("%s: cannot probe its contents", disk->path);
	blkid_free_probe(probe);
	return NULL;
}

bool contents_find_before(const struct disk *disk, uint64_t end_bytes, char ret_type[CONTENTS_TYPE_BYTES])
{
	blkid_probe probe = probe_without_md(disk);
	int result = 0;

	ret_type[0] = '\0';
	if (probe == NULL)
		return false;
	(void)blkid_probe_enable_partitions(probe, 1);
	while (ret_type[0] == '\0' && (result = blkid_do_probe(probe)) == 0) {
		const char *type = "a partition table", *offset = "0";

		(void)blkid_probe_lookup_value(probe, "TYPE", &type, NULL);
		(void)blkid_probe_lookup_value(probe, "SBMAGIC_OFFSET", &offset, NULL);
		if (strtoull(offset, NULL, 10) < end_bytes)
			(void)snprintf(ret_type, CONTENTS_TYPE_BYTES, "%s", type);
	}
	if (result < 0)
		(void)complain("warning: %s is partly unreadable, so it may have further signatures",
			       disk->path);
	blkid_free_probe(probe);
	return true;
}

bool contents_find_replica(const struct disk *disk, uint64_t size_bytes, char ret_type[CONTENTS_TYPE_BYTES])
{
	blkid_probe probe = probe_without_md(disk);
	int fd = open(disk->path, O_RDONLY | O_CLOEXEC);
	bool good = probe != NULL && fd >= 0 &&
		    blkid_probe_set_device(probe, fd, 0, (blkid_loff_t)size_bytes) == 0;

	ret_type[0] = '\0';
	if (probe != NULL && !good)
		(void)complain("%s: cannot probe its contents", disk->path);
	while (good && blkid_do_probe(probe) == 0) {
		const char *type = "";

		(void)blkid_probe_lookup_value(probe, "TYPE", &type, NULL);
		if (strstr(type, "_raid_member") != NULL || strcmp(type, "drbd") == 0)
			(void)snprintf(ret_type, CONTENTS_TYPE_BYTES, "%s", type);
	}
	blkid_free_probe(probe);
	if (fd >= 0)
		close(fd);
	return good;
}

/* blkid_do_safeprobe() of util-linux 2.41 returns the same error for that as for an unreadable disk. */
static bool has_several_signatures(blkid_probe probe)
{
	unsigned count = 0;

	blkid_reset_probe(probe);
	while (blkid_do_probe(probe) == 0)
		count++;
	return count > 1;
}

bool contents_read(const struct disk *disk, struct contents *ret_contents)
{
	blkid_probe probe = probe_without_md(disk);
	const char *type = "", *uuid = "", *magic_offset = "";
	int result;
	bool good;

	*ret_contents = (struct contents){.end_bytes = 0};
	if (probe == NULL)
		return false;
	result = blkid_do_safeprobe(probe);
	if (result < 0 && has_several_signatures(probe))
		(void)
		    complain("%s has several signatures, so its contents are unknown. Erase the outdated one "
			     "with wipefs --offset. Next, to list them: wipefs %s",
			     disk->path, shell_word(disk->path, "DISK").text);
	else if (result < 0)
		(void)complain("%s is unreadable where a signature may be, so its contents are unknown. "
			       "Adopt a copy on a sound disk",
			       disk->path);
	if (result < 0) {
		blkid_free_probe(probe);
		return false;
	}
	(void)blkid_probe_lookup_value(probe, "TYPE", &type, NULL);
	(void)blkid_probe_lookup_value(probe, "UUID", &uuid, NULL);
	(void)blkid_probe_lookup_value(probe, "SBMAGIC_OFFSET", &magic_offset, NULL);
	if (strcmp(type, "ocfs2") == 0)
		take_ocfs2_uuid(uuid, ret_contents);
	if (strcmp(type, "gfs2") == 0)
		good = read_gfs2(disk, ret_contents);
	else if (strcmp(type, "LVM2_member") == 0)
		good = read_physical_volume(disk, ret_contents);
	else
		good = read_size(disk, type, strtoull(magic_offset, NULL, 10), ret_contents);
	good = good && read_partitions(disk, probe, *type == '\0', ret_contents);
	blkid_free_probe(probe);
	return good;
}
