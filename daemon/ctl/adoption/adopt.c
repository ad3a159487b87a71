/* SPDX-License-Identifier: GPL-2.0-or-later */
/* mirrorlogctl create --adopt: a disk becomes the only leg of a mirror, and keeps its data. */
#include "daemon/ctl/adoption/adopt.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "common/shell_word.h"
#include "daemon/ctl/adoption/lockspace.h"
#include "daemon/ctl/adoption/md_array.h"
#include "daemon/ctl/adoption/plain_disk.h"
#include "daemon/ctl/adoption/relocation.h"
#include "daemon/ctl/adoption/sectors.h"
#include "daemon/ctl/client/name.h"
#include "daemon/ctl/disks/other_nodes.h"
#include "daemon/ctl/offline/create.h"
#include "daemon/ctl/offline/existing.h"
#include "protocol/disk/heartbeat.h"

#define MIB (UINT64_C(1) << 20)

/* mdadm makes each bitmap far smaller than 1 MiB, unless it is given a small chunk size. */
#define MD_BITMAPS_BYTES_MAX (32 * MIB)

struct adoption {
	const struct arguments *arguments;
	struct new_disks disks;
	struct disk *disk; /* the only one */
	bool is_md;
	struct md_member md;
	struct superblock superblock;
	struct transit transit;
	uint64_t head_offset; /* where the original beginning of the disk is */
	struct doubts doubts;
};

static uint64_t round_up(uint64_t value, uint64_t unit)
{
	return (value + unit - 1) / unit * unit;
}

/* --- the layout --- */

/* An md member has room for the metadata before its data. The copy of what md had there serves only to undo the adoption. */
static struct transit transit_of(const struct superblock *superblock)
{
	bool is_md = superblock->adopted_bytes == 0;
	uint64_t head_bytes = is_md ? superblock_metadata_bytes(superblock) : superblock->data_offset_bytes;
	uint64_t copy_bytes = is_md ? superblock->data_offset_bytes - head_bytes : superblock->adopted_bytes;
	struct transit transit = {.mirror = superblock->mirror,
				  .step = TRANSIT_ADOPTING,
				  .head_bytes = head_bytes,
				  .copy_bytes = copy_bytes,
				  .next_bytes = copy_bytes,
				  .end_bytes = copy_bytes};

	memcpy(transit.name, superblock->name, sizeof(transit.name));
	return transit;
}

/* Larger regions need smaller bitmaps, so they are enlarged unless the superblock has a size for them. */
static bool fit_into_gap(const struct md_member *md, struct superblock *superblock)
{
	uint64_t gap_bytes = md->data_offset_bytes;
	bool has_region_size = superblock->region_bytes != 0;

	while (gap_bytes >= MIB && gap_bytes % BLOCK_BYTES == 0 &&
	       superblock_lay_out(superblock, gap_bytes + md->size_bytes) == 0) {
		if (2 * superblock_metadata_bytes(superblock) <= gap_bytes) {
			superblock->data_offset_bytes = gap_bytes;
			superblock->size_bytes = md->size_bytes;
			return true;
		}
		if (has_region_size || superblock->bitmap_blocks == 1)
			break;
		superblock->region_bytes *= 2;
	}
	return false;
}

static bool lay_out_in_gap(struct adoption *adoption)
{
	char gap[SIZE_TEXT_BYTES], advice[DISK_TEXT_BYTES] = MD_COPY_ADVICE;
	unsigned nodes = adoption->superblock.slots;

	if (fit_into_gap(&adoption->md, &adoption->superblock))
		return true;
	while (nodes > 0 && !fit_into_gap(&adoption->md, &(struct superblock){.slots = nodes}))
		nodes--;
	if (nodes > 0)
		(void)snprintf(advice, sizeof(advice), "It fits with --nodes %u and without --region-size",
			       nodes);
	(void)complain("the metadata does not fit into the %s that md has left before the data of %s. %s",
		       size_text(adoption->md.data_offset_bytes, gap), adoption->disk->path, advice);
	return false;
}

static bool lay_out_displacing(struct adoption *adoption, uint64_t size_bytes)
{
	struct superblock *superblock = &adoption->superblock;
	char size[SIZE_TEXT_BYTES];

	if (superblock_lay_out(superblock, round_up(size_bytes, BLOCK_BYTES)) != 0) {
		(void)complain("contents of %s cannot be adopted with these --nodes and this --region-size, "
			       "or are smaller than the metadata",
			       size_text(size_bytes, size));
		return false;
	}
	superblock->size_bytes = superblock->adopted_bytes = round_up(size_bytes, BLOCK_BYTES);
	return true;
}

static bool read_md_member(const struct disk *disk, uint64_t offset, struct md_member *ret_member,
			   bool *ret_found)
{
	uint8_t *start = disk_buffer(MD_START_BYTES);
	bool good = disk->traits.size_bytes < offset + MD_START_BYTES ||
		    disk_read(disk, start, MD_START_BYTES, offset);

	*ret_found = good && md_member_decode(start, ret_member);
	free(start);
	return good;
}

/* Neither mdadm nor the programs that format a disk erase all of the other's signatures, so either can be the leftover. */
static bool check_for_leftover(struct adoption *adoption)
{
	const struct disk *disk = adoption->disk;
	const struct md_member *md = &adoption->md;
	char rival[CONTENTS_TYPE_BYTES], inside[DISK_TEXT_BYTES] = "";
	bool is_blank;

	if (!contents_find_before(disk, md->data_offset_bytes, rival) ||
	    !sectors_are_zero(disk, (struct disk_range){0, md->superblock_offset_bytes}, &is_blank) ||
	    (md->objection == NULL && md->data_offset_bytes + md->size_bytes <= disk->traits.size_bytes &&
	     !disk_describe_range(disk, (struct disk_range){md->data_offset_bytes, md->size_bytes}, inside)))
		return false;
	if (strcmp(inside, DISK_UNREADABLE) == 0)
		inside[0] = '\0';
	if (inside[0] != '\0')
		printf("Its md array holds %s\n", inside);
	if (rival[0] != '\0' || (!is_blank && inside[0] == '\0'))
		doubt(&adoption->doubts,
		      "%s has both an md superblock and %s outside the array, and one of them is a leftover. "
		      "If its users had the md array, add --force",
		      disk->path, rival[0] != '\0' ? rival : "unknown data");
	else if (!is_blank)
		(void)complain("warning: %s has unknown data before its md superblock, so this command "
			       "cannot tell whether that superblock is a leftover",
			       disk->path);
	else if (inside[0] == '\0' && md->objection == NULL)
		(void)complain(
		    "warning: the md array of %s holds nothing that is known, so this command cannot tell "
		    "whether its superblock is a leftover",
		    disk->path);
	if (adoption->doubts.refuse || adoption->arguments->size_bytes != 0)
		(void)complain("if its users had %s itself, and no md array, first erase the md signature: "
			       "wipefs --offset %" PRIu64 " %s",
			       disk->path, md->superblock_offset_bytes, shell_word(disk->path, "DISK").text);
	return true;
}

static bool plan(struct adoption *adoption)
{
	const struct arguments *arguments = adoption->arguments;
	const char *path = adoption->disk->path;
	struct superblock *superblock = &adoption->superblock;
	bool good = false;

	create_label_init(arguments, &adoption->disks, superblock);
	if (!read_md_member(adoption->disk, adoption->head_offset, &adoption->md, &adoption->is_md) ||
	    (adoption->is_md && adoption->head_offset == 0 && !check_for_leftover(adoption)))
		return false;
	if (adoption->is_md && adoption->md.objection != NULL)
		(void)complain("%s %s", path, adoption->md.objection);
	else if (adoption->is_md && arguments->size_bytes != 0)
		(void)complain(
		    "%s has an md superblock, which has the size. Omit --size if its users had the md array",
		    path);
	else if (adoption->is_md)
		good = lay_out_in_gap(adoption);
	else if (arguments->size_bytes == 0 && !arguments->dry_run)
		(void)complain("--size is missing: the size of %s before it was enlarged. If it has not been "
			       "enlarged yet, add --dry-run",
			       path);
	else
		good = lay_out_displacing(adoption, arguments->size_bytes != 0
							? arguments->size_bytes
							: adoption->disk->traits.size_bytes);
	if (good)
		adoption->transit = transit_of(superblock);
	return good;
}

/* --- checks --- */

/* In whole MiB, and with the unused end that `create` leaves too. */
static uint64_t missing_bytes(const struct adoption *adoption)
{
	uint64_t needed = adoption->superblock.data_offset_bytes + adoption->superblock.size_bytes +
			  FIT_TAIL_BYTES;
	uint64_t has = adoption->disk->traits.size_bytes;

	return adoption->is_md || has >= needed ? 0 : round_up(needed - has, MIB);
}

static void print_enlargement(const struct adoption *adoption)
{
	const struct arguments *arguments = adoption->arguments;

	printf("Enlarge it by at least %" PRIu64
	       " MiB, rescan it on all nodes, and stop its users there. Next:\n"
	       "mirrorlogctl create %s%s --adopt %s --size %" PRIu64,
	       missing_bytes(adoption) / MIB, arguments->words[0], arguments->shared ? " --shared" : "",
	       shell_word(adoption->disk->path, "DISK").text, adoption->disk->traits.size_bytes);
	if (arguments->nodes != 0)
		printf(" --nodes %u", arguments->nodes);
	if (arguments->region_bytes != 0)
		printf(" --region-size %u", arguments->region_bytes);
	printf("%s%s\n", arguments->wipe ? " --wipe" : "", arguments->force ? " --force" : "");
}

/* After an interruption, the part of the bitmaps that was in the head is in its copy. */
static bool md_bitmaps_show_sync(const struct adoption *adoption)
{
	const struct md_member *md = &adoption->md;
	size_t size = MIN(md->data_offset_bytes, MD_BITMAPS_BYTES_MAX);
	size_t moved = MIN(size, adoption->transit.head_bytes);
	uint8_t *gap = disk_buffer(size);
	bool are_clear = md->bitmap_offset_bytes < size &&
			 disk_read(adoption->disk, gap, moved, adoption->head_offset) &&
			 disk_read(adoption->disk, gap + moved, size - moved, moved) &&
			 md_bitmaps_are_clear(md, gap + md->bitmap_offset_bytes,
					      size - md->bitmap_offset_bytes);

	free(gap);
	return are_clear;
}

static bool md_is_adoptable(struct adoption *adoption)
{
	const struct md_candidate candidate = {.disk = adoption->disk,
					       .member = &adoption->md,
					       .needs_resync = adoption->md.is_clustered &&
							       !md_bitmaps_show_sync(adoption)};

	return md_array_check(adoption->arguments, &candidate, &adoption->doubts) && !adoption->doubts.refuse;
}

static bool read_plain_contents(struct adoption *adoption, uint64_t size_bytes, struct contents *ret_contents)
{
	return contents_read(adoption->disk, ret_contents) &&
	       plain_disk_check_raid(adoption->disk, ret_contents, size_bytes, &adoption->doubts) &&
	       !adoption->doubts.refuse;
}

static bool contents_are_adoptable(struct adoption *adoption)
{
	const struct disk *disk = adoption->disk;
	struct contents contents;

	if (!read_plain_contents(adoption, adoption->arguments->size_bytes, &contents) ||
	    !plain_disk_check_size(adoption->arguments, disk, &contents,
				   adoption->transit.copy_bytes + adoption->transit.head_bytes))
		return false;
	if (missing_bytes(adoption) == 0)
		return lockspace_is_unused(contents.lockspace, disk->path);
	(void)complain("%s is too small. Enlarge it by at least %" PRIu64 " MiB, and rescan it on all nodes",
		       disk->path, missing_bytes(adoption) / MIB);
	return false;
}

/* So a size that is too small destroys nothing. */
static bool place_is_vacant(const struct adoption *adoption)
{
	const struct transit *transit = &adoption->transit;
	bool is_vacant;

	if (!relocation_check_place(adoption->disk, transit, &is_vacant))
		return false;
	is_vacant = is_vacant || adoption->arguments->wipe;
	if (!is_vacant)
		(void)complain("%s has data between bytes %" PRIu64 " and %" PRIu64
			       ", %s. If that data is not needed, add --wipe",
			       adoption->disk->path, transit->copy_bytes,
			       transit->copy_bytes + transit->head_bytes,
			       adoption->is_md ? "in the gap before md's data"
					       : "so --size may be too small");
	return is_vacant;
}

static bool is_free(const struct adoption *adoption)
{
	return other_nodes_agree(adoption->disk, other_nodes_ask(adoption->arguments, adoption->disk, NULL));
}

static bool is_adoptable(struct adoption *adoption)
{
	const struct disk *disk = adoption->disk;

	return (adoption->is_md ? md_is_adoptable(adoption) : contents_are_adoptable(adoption)) &&
	       disk_fits(disk->path, &disk->traits, &adoption->superblock, FIT_MEMBER, 0) &&
	       create_is_allowed(adoption->arguments, &adoption->disks, NULL) && place_is_vacant(adoption) &&
	       is_free(adoption);
}

/* --- a disk that has metadata already --- */

bool adopt_is_untouched(const struct disk *disk, const struct superblock *superblock,
			struct transit *ret_transit)
{
	size_t size = (size_t)superblock_header_offset(superblock->slots) + BLOCK_BYTES;
	uint8_t *bytes = disk_buffer(size);
	bool is_untouched = superblock->generation == GENERATION_CREATED && disk_read(disk, bytes, size, 0);
	struct md_member md;

	/* A node leaves heartbeats and a slot header. */
	for (size_t at = 0; at < size && is_untouched; at += BLOCK_BYTES)
		is_untouched = bytes[at + HEARTBEAT_OFFSET] == 0 &&
			       (at < SUPERBLOCK_AREA_BYTES || bytes[at] == 0);
	free(bytes);
	*ret_transit = transit_of(superblock);
	if (!is_untouched || superblock->adopted_bytes != 0)
		return is_untouched;
	return ret_transit->copy_bytes >= ret_transit->head_bytes &&
	       read_md_member(disk, ret_transit->copy_bytes, &md, &is_untouched) && is_untouched &&
	       md.objection == NULL && md.data_offset_bytes == superblock->data_offset_bytes;
}

static bool resume(struct adoption *adoption, const struct transit *recorded)
{
	const char *path = adoption->disk->path;
	bool is_same = recorded->step == TRANSIT_ADOPTING &&
		       strcmp(recorded->name, adoption->arguments->words[0]) == 0 && plan(adoption) &&
		       adoption->transit.head_bytes == recorded->head_bytes &&
		       adoption->transit.copy_bytes == recorded->copy_bytes;

	if (!is_same) {
		(void)complain(
		    "%s %s. Next: mirrorlogctl release %s %s", path,
		    recorded->step == TRANSIT_ADOPTING
			? "has an unfinished adoption with other arguments. Repeat that command, or undo it"
			: "is being released",
		    recorded->name, shell_word(path, "DISK").text);
		return false;
	}
	adoption->superblock.mirror = recorded->mirror;
	/* md may have continued on another member since. */
	return (!adoption->is_md || md_is_adoptable(adoption)) &&
	       relocation_is_undisturbed(adoption->disk, recorded) && is_free(adoption) &&
	       (adoption->arguments->dry_run ||
		(disk_reopen(adoption->disk, CLAIM_WRITING) &&
		 relocation_finish_adoption(adoption->disk, recorded, &adoption->superblock)));
}

/* --- the command --- */

static bool read_superblock(struct adoption *adoption, enum superblock_verdict *ret_verdict)
{
	uint8_t *bytes = disk_buffer(SUPERBLOCK_AREA_BYTES);
	struct sector_set bad; /* they are refused later, with the rest of the head */
	bool good = adoption->disk->traits.size_bytes < SUPERBLOCK_AREA_BYTES ||
		    sectors_read(adoption->disk, bytes, SUPERBLOCK_AREA_BYTES, 0, &bad);

	*ret_verdict = superblock_decode(bytes, &adoption->superblock);
	free(bytes);
	return good;
}

static bool describe(const struct disk *disk)
{
	char size[SIZE_TEXT_BYTES], content[DISK_TEXT_BYTES];

	if (!disk_describe_range(disk, (struct disk_range){0, 0}, content))
		return false;
	printf("%s has %s and holds %s\n", shown_path(disk->path).text,
	       size_text(disk->traits.size_bytes, size),
	       content[0] == '\0' ? "nothing that is known" : content);
	return true;
}

static bool dry_run(struct adoption *adoption)
{
	struct contents contents;

	if (!adoption->is_md && adoption->arguments->size_bytes == 0) {
		if (!read_plain_contents(adoption, adoption->disk->traits.size_bytes, &contents))
			return false;
		print_enlargement(adoption);
		return true;
	}
	if (!disk_reopen(adoption->disk, CLAIM_READING) || !is_adoptable(adoption))
		return false;
	puts("It can be adopted, as far as this node can tell. Repeat this on each node, and then on "
	     "one without --dry-run");
	return true;
}

static bool adopt(struct adoption *adoption)
{
	struct disk *disk = adoption->disk;
	enum superblock_verdict verdict;
	struct transit recorded;
	bool is_recorded;

	if (!relocation_read(disk, &recorded, &is_recorded))
		return false;
	if (is_recorded) {
		printf("%s has an unfinished adoption or release of %s\n", shown_path(disk->path).text,
		       recorded.name);
		adoption->head_offset = recorded.copy_bytes;
		return resume(adoption, &recorded);
	}
	if (!read_superblock(adoption, &verdict))
		return false;
	if (verdict != SUPERBLOCK_NONE) {
		(void)
		    complain("%s cannot be adopted, because it belongs to a mirror. Next: mirrorlogctl scan",
			     disk->path);
		return false;
	}
	if (!describe(disk) || !plan(adoption) || !relocation_check_head(disk, &adoption->transit))
		return false;
	if (adoption->arguments->dry_run)
		return dry_run(adoption);
	return is_adoptable(adoption) && disk_reopen(disk, CLAIM_WRITING) &&
	       relocation_begin(disk, &adoption->transit) &&
	       relocation_finish_adoption(disk, &adoption->transit, &adoption->superblock);
}

enum exit_status command_adopt(const struct arguments *arguments)
{
	struct adoption adoption = {.arguments = arguments,
				    .disks = {.items = {{.fd = -1}}, .count = 1},
				    .doubts = {.are_overridden = arguments->force}};
	struct disk *disk = adoption.disk = &adoption.disks.items[0];
	enum exit_status status;
	bool good;

	if (existing_mirror_decides(arguments, NULL, &status))
		return status;
	/* A dry run names the enlargement while the disk is still in use. */
	good = name_is_usable(arguments->words[0]) &&
	       disk_look(disk, arguments->adopted, arguments->disks_dir != NULL) &&
	       disk_reopen(disk, arguments->dry_run ? CLAIM_NOTHING : CLAIM_READING) && adopt(&adoption);

	if (!arguments->dry_run)
		return create_end(arguments, &adoption.disks, good ? &adoption.superblock : NULL);
	disk_close(disk);
	return good ? STATUS_GOOD : STATUS_FAILED;
}
