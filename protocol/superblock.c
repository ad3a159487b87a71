/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "protocol/superblock.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

#include "protocol/extension.h"

#define SUPERBLOCK_TITLE "mirrorlogd label"
#define SUPERBLOCK_VERSION                                                                                   \
	1 /* title, version, mirror, name and checksum have the same place in each version */

#define MIB	   (UINT64_C(1) << 20)
#define DATA_ALIGN MIB

#define REGION_BYTES_MIN     4096u
#define REGION_BYTES_MAX     (1u << 30)
#define REGION_BYTES_DEFAULT (512u << 10) /* the smallest that is chosen */
#define REGIONS_DEFAULT	     (1u << 22)	  /* the most that are chosen: 128 MiB of metadata for 16 nodes */
#define GROWTH		     8		  /* the bitmaps have room for a mirror so many times as large */
#define BITMAP_BLOCKS_MAX    (LOG_REGIONS_MAX / REGIONS_IN_BLOCK + 1)

static uint64_t divide_up(uint64_t value, uint64_t by)
{
	return value / by + (value % by != 0);
}

bool mirror_name_is_valid(const char *name)
{
	size_t length = strnlen(name, MIRROR_NAME_BYTES);

	return length > 0 && length < MIRROR_NAME_BYTES && name[0] != '-' && name[0] != '.' &&
	       strspn(name, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+-._") == length;
}

/* --- where everything lies --- */

/*
 * The disk of `b` has rejoined since `a` recorded it as failed, and the disk of `a` was replaced. Only a rollback leaves such
 * a superblock behind. In a split brain, the disk of `b` was in sync before the failure that `a` records, and has stayed so.
 */
static bool is_superseded(const struct superblock *a, const struct superblock *b)
{
	return !uuid_equal(&b->legs[a->self].disk, &a->legs[a->self].disk) && b->generation > a->generation &&
	       b->legs[b->self].since_s >= a->legs[b->self].since_s;
}

/* `a` calls the disk of `b` out. */
static bool calls_out(const struct superblock *a, const struct superblock *b)
{
	return a->self != b->self && a->legs[b->self].state == LEG_OUT &&
	       uuid_equal(&a->legs[b->self].disk, &b->legs[b->self].disk) && !is_superseded(a, b);
}

/* `a` calls the disk of `b` out, which does not use that of `a` either. */
static bool went_apart(const struct superblock *a, const struct superblock *b)
{
	return calls_out(a, b) && (b->legs[a->self].state == LEG_OUT ||
				   !uuid_equal(&b->legs[a->self].disk, &a->legs[a->self].disk));
}

bool superblocks_diverge(const struct superblock *a, const struct superblock *b)
{
	return went_apart(a, b) || went_apart(b, a);
}

bool superblock_counts_more(const struct superblock *a, const struct superblock *b)
{
	return calls_out(a, b) != calls_out(b, a) ? calls_out(a, b) : a->generation > b->generation;
}

/* A disk with a fault may date from a time when the other leg was out. Its superblock counts only if none is newer. */
size_t superblock_select(const struct superblock_candidate *candidates, size_t count)
{
	uint64_t newest = 0;
	size_t best = count;

	for (size_t i = 0; i < count; i++)
		if (candidates[i].label->generation > newest)
			newest = candidates[i].label->generation;
	for (size_t i = 0; i < count; i++)
		if ((!candidates[i].has_fault || candidates[i].label->generation == newest) &&
		    (best == count || superblock_counts_more(candidates[i].label, candidates[best].label)))
			best = i;
	return best;
}

uint64_t superblock_regions(const struct superblock *label)
{
	return divide_up(label->size_bytes, label->region_bytes);
}

uint64_t superblock_header_offset(node_id_t node)
{
	assert(node >= 1 && node <= AREAS_MAX);
	return (HEADERS_BLOCK + (uint64_t)node - 1) * BLOCK_BYTES;
}

uint64_t superblock_marks_offset(const struct superblock *label, node_id_t node)
{
	assert(node >= 1 && node <= label->areas);
	uint64_t bitmaps_before = 2 * ((uint64_t)node - 1);

	return (HEADERS_BLOCK + label->areas + bitmaps_before * label->bitmap_blocks) * BLOCK_BYTES;
}

uint64_t superblock_dirt_offset(const struct superblock *label, node_id_t node)
{
	return superblock_marks_offset(label, node) + (uint64_t)label->bitmap_blocks * BLOCK_BYTES;
}

static uint64_t metadata_bytes(const struct superblock *label)
{
	return superblock_dirt_offset(label, label->areas) + (uint64_t)label->bitmap_blocks * BLOCK_BYTES;
}

static bool region_bytes_are_valid(uint32_t bytes)
{
	return bytes >= REGION_BYTES_MIN && bytes <= REGION_BYTES_MAX && (bytes & (bytes - 1)) == 0;
}

static uint32_t choose_region_bytes(uint64_t disk_bytes)
{
	uint32_t region_bytes = REGION_BYTES_DEFAULT;

	while (region_bytes < REGION_BYTES_MAX && divide_up(disk_bytes, region_bytes) > REGIONS_DEFAULT)
		region_bytes *= 2;
	return region_bytes;
}

/* Most regions that the bitmaps have room for. */
static uint64_t regions_room(const struct superblock *label)
{
	uint64_t bits = (uint64_t)label->bitmap_blocks * REGIONS_IN_BLOCK;

	return bits < LOG_REGIONS_MAX ? bits : LOG_REGIONS_MAX;
}

int superblock_resize(struct superblock *label, uint64_t disk_bytes)
{
	if (disk_bytes < label->data_offset_bytes + BLOCK_BYTES)
		return -ENOSPC;
	uint64_t size_bytes = (disk_bytes - label->data_offset_bytes) / 512 * 512;

	if (divide_up(size_bytes, label->region_bytes) > regions_room(label))
		return -EFBIG;
	label->size_bytes = size_bytes;
	return 0;
}

int superblock_lay_out(struct superblock *label, uint64_t disk_bytes)
{
	if (label->region_bytes == 0)
		label->region_bytes = choose_region_bytes(disk_bytes);
	if (!region_bytes_are_valid(label->region_bytes) || label->areas < 1 || label->areas > AREAS_MAX)
		return -EINVAL;
	uint64_t regions = divide_up(disk_bytes, label->region_bytes);

	if (regions > LOG_REGIONS_MAX)
		return -EINVAL;
	if (regions > LOG_REGIONS_MAX / GROWTH)
		regions = LOG_REGIONS_MAX / GROWTH;
	label->bitmap_blocks = (uint32_t)divide_up(regions * GROWTH, REGIONS_IN_BLOCK);
	label->data_offset_bytes = divide_up(metadata_bytes(label), DATA_ALIGN) * DATA_ALIGN;
	return superblock_resize(label, disk_bytes);
}

/* --- the label itself --- */

/* A generation is a count, and the node that wrote it. */
#define WRITERS 64

uint64_t superblock_generation_after(uint64_t generation, uint64_t wall_s, node_id_t node)
{
	uint64_t count = generation / WRITERS + 1;

	/* An even number further, or this label would overwrite the one before. */
	if (count < wall_s)
		count += (wall_s - count) / BLOCKS_PER_NODE * BLOCKS_PER_NODE;
	return count * WRITERS + node;
}

node_id_t superblock_writer(uint64_t generation)
{
	return (node_id_t)(generation % WRITERS);
}

uint64_t superblock_written_s(uint64_t generation)
{
	return generation / WRITERS;
}

unsigned superblock_block(uint64_t generation)
{
	return BLOCKS_PER_NODE * (superblock_writer(generation) - 1) + generation / WRITERS % BLOCKS_PER_NODE;
}

/* A leg that gets writes has a disk. */
static bool leg_is_valid(enum leg_state state, const struct uuid *disk)
{
	return state == LEG_OUT || (state < LEG_STATES_END && !uuid_is_zero(disk));
}

static bool legs_are_valid(const struct superblock *label)
{
	const struct leg_change *note = &label->proposal;

	for (unsigned leg = 0; leg < LEGS; leg++) {
		if (!leg_is_valid(label->legs[leg].state, &label->legs[leg].disk))
			return false;
	}
	return label->self < LEGS && label->source < LEGS && label->legs[label->source].state == LEG_GOOD &&
	       !uuid_equal(&label->legs[0].disk, &label->legs[1].disk) &&
	       (!note->wanted || (note->leg < LEGS && leg_is_valid(note->state, &note->disk)));
}

static bool sizes_are_valid(const struct superblock *label)
{
	if (!region_bytes_are_valid(label->region_bytes) || label->areas < 1 || label->areas > AREAS_MAX ||
	    label->bitmap_blocks > BITMAP_BLOCKS_MAX || label->size_bytes == 0 ||
	    label->size_bytes % 512 != 0 || label->data_offset_bytes % BLOCK_BYTES != 0)
		return false;
	return superblock_regions(label) <= regions_room(label) &&
	       metadata_bytes(label) <= label->data_offset_bytes && label->size_bytes <= INT64_MAX &&
	       label->data_offset_bytes <= INT64_MAX - label->size_bytes;
}

static bool label_is_valid(const struct superblock *label)
{
	node_id_t writer = superblock_writer(label->generation);

	return mirror_name_is_valid(label->name) && !uuid_is_zero(&label->mirror) && writer >= 1 &&
	       writer <= AREAS_MAX && legs_are_valid(label) && sizes_are_valid(label);
}

static void encode_sector(const struct superblock *label, uint8_t ret_block[BLOCK_BYTES])
{
	size_t name_bytes = strlen(label->name);
	struct bytes_writer writer;

	assert(label_is_valid(label)); /* or no program could read it again */
	sector_begin(&writer, ret_block, SUPERBLOCK_TITLE);
	bytes_write_u32(&writer, SUPERBLOCK_VERSION);
	write_uuid(&writer, &label->mirror);
	bytes_write_span(&writer, label->name, name_bytes);
	bytes_write_zeroes(&writer, MIRROR_NAME_BYTES - name_bytes);
	bytes_write_u64(&writer, label->generation);
	bytes_write_u64(&writer, label->size_bytes);
	bytes_write_u64(&writer, label->data_offset_bytes);
	bytes_write_u32(&writer, label->region_bytes);
	bytes_write_u32(&writer, label->areas);
	bytes_write_u32(&writer, label->bitmap_blocks);
	bytes_write_u8(&writer, (uint8_t)label->self);
	bytes_write_u8(&writer, (uint8_t)label->source);
	for (unsigned leg = 0; leg < LEGS; leg++) {
		write_uuid(&writer, &label->legs[leg].disk);
		bytes_write_u8(&writer, (uint8_t)label->legs[leg].state);
		bytes_write_u64(&writer, label->legs[leg].since_s);
	}
	write_leg_change(&writer, &label->proposal);
	assert(!writer.failed);
	sector_seal(ret_block);
}

void superblock_encode(const struct superblock *label, uint8_t ret_block[BLOCK_BYTES])
{
	struct extension extension = EXTENSION_OWN;
	uint8_t record[SECTOR_BYTES], payload[SECTOR_BYTES];
	struct bytes_writer writer;
	uint16_t size;

	bytes_writer_init_borrowed(&writer, payload, sizeof(payload));
	write_upkeep(&writer, &label->upkeep);
	size = (uint16_t)writer.size;
	bytes_writer_init_borrowed(&writer, record, sizeof(record));
	bytes_write_u16(&writer, EXTENSION_UPKEEP);
	bytes_write_u16(&writer, size);
	bytes_write_span(&writer, payload, size);
	if (label->sector_bytes != 0) {
		bytes_write_u16(&writer, EXTENSION_SECTOR_SIZE);
		bytes_write_u16(&writer, sizeof(label->sector_bytes));
		bytes_write_u32(&writer, label->sector_bytes);
	}
	extension.records = record;
	extension.records_bytes = (uint16_t)writer.size;
	encode_sector(label, ret_block);
	extension_sector_encode(&extension, ret_block);
}

/* A record that is missing or malformed leaves `ret_upkeep` unchanged. */
static bool decode_upkeep(const uint8_t *block, struct upkeep *ret_upkeep)
{
	struct bytes_reader payload;
	struct upkeep upkeep = {.is_spare = false};

	if (!extension_sector_find(block, EXTENSION_UPKEEP, &payload))
		return false;
	read_upkeep(&payload, &upkeep);
	if (!payload.failed)
		*ret_upkeep = upkeep;
	return !payload.failed;
}

/* 0 if the record is missing or malformed. */
static uint32_t decode_sector_bytes(const uint8_t *block)
{
	struct bytes_reader payload;
	uint32_t bytes;

	if (!extension_sector_find(block, EXTENSION_SECTOR_SIZE, &payload))
		return 0;
	bytes = bytes_read_u32(&payload);
	return bytes >= SECTOR_BYTES && bytes <= BLOCK_BYTES && (bytes & (bytes - 1)) == 0 ? bytes : 0;
}

static void read_fields(struct bytes_reader *reader, struct superblock *label)
{
	read_uuid(reader, &label->mirror);
	const uint8_t *name = bytes_read_span(reader, MIRROR_NAME_BYTES);

	if (name)
		memcpy(label->name, name, MIRROR_NAME_BYTES);
	label->generation = bytes_read_u64(reader);
	label->size_bytes = bytes_read_u64(reader);
	label->data_offset_bytes = bytes_read_u64(reader);
	label->region_bytes = bytes_read_u32(reader);
	label->areas = bytes_read_u32(reader);
	label->bitmap_blocks = bytes_read_u32(reader);
	label->self = bytes_read_u8(reader);
	label->source = bytes_read_u8(reader);
	for (unsigned leg = 0; leg < LEGS; leg++) {
		read_uuid(reader, &label->legs[leg].disk);
		label->legs[leg].state = (enum leg_state)bytes_read_u8(reader);
		label->legs[leg].since_s = bytes_read_u64(reader);
	}
	read_leg_change(reader, &label->proposal);
}

/* True if this release would have written the same sector 0, including the version and the unused bytes. */
static bool is_own_encoding(const struct superblock *label, const uint8_t *block)
{
	uint8_t again[BLOCK_BYTES];

	encode_sector(label, again);
	return memcmp(again, block, SECTOR_BYTES) == 0;
}

enum superblock_verdict superblock_decode_block(const uint8_t block[BLOCK_BYTES],
						struct superblock *ret_label)
{
	struct bytes_reader reader;

	if (!sector_has_title(block, SUPERBLOCK_TITLE))
		return SUPERBLOCK_NONE;
	if (!sector_open(&reader, block, SUPERBLOCK_TITLE))
		return SUPERBLOCK_BROKEN;
	struct superblock label = {.generation = 0};

	(void)bytes_read_u32(&reader); /* the version */
	read_fields(&reader, &label);
	if (!reader.failed && label_is_valid(&label) && is_own_encoding(&label, block) &&
	    extension_sector_accept(block)) {
		(void)decode_upkeep(block, &label.upkeep);
		label.sector_bytes = decode_sector_bytes(block);
		*ret_label = label;
		return SUPERBLOCK_GOOD;
	}
	/* The checksum is correct, so this is no damage: a program has written it on purpose. */
	*ret_label = (struct superblock){.mirror = label.mirror};
	if (mirror_name_is_valid(label.name))
		memcpy(ret_label->name, label.name, sizeof(label.name));
	return SUPERBLOCK_NEWER;
}

void superblock_keep_size(struct superblock *label, const struct superblock *other)
{
	struct superblock grown = *label;

	grown.size_bytes = other->size_bytes;
	if (other->size_bytes > label->size_bytes && uuid_equal(&other->mirror, &label->mirror) &&
	    sizes_are_valid(&grown))
		*label = grown;
}

enum superblock_verdict superblock_decode(const uint8_t bytes[SUPERBLOCK_AREA_BYTES],
					  struct superblock *ret_label)
{
	enum superblock_verdict verdict = SUPERBLOCK_NONE;
	struct superblock label, newest = {.generation = 0}, recorded = {.generation = 0};
	struct superblock largest = {.size_bytes = 0};

	for (const uint8_t *block = bytes; block < bytes + (size_t)SUPERBLOCK_AREA_BYTES;
	     block += BLOCK_BYTES) {
		enum superblock_verdict found = superblock_decode_block(block, &label);

		/* A newer program was here: the labels that this one can read may be older than what counts. */
		if (found == SUPERBLOCK_NEWER) {
			*ret_label = label;
			return SUPERBLOCK_NEWER;
		}
		if (found == SUPERBLOCK_GOOD && label.generation > newest.generation)
			newest = label;
		if (found == SUPERBLOCK_GOOD && label.size_bytes > largest.size_bytes)
			largest = label;
		if (found == SUPERBLOCK_GOOD && label.generation > recorded.generation &&
		    decode_upkeep(block, &label.upkeep))
			recorded = label;
		if (found == SUPERBLOCK_BROKEN)
			verdict = SUPERBLOCK_BROKEN;
	}
	if (newest.generation == 0)
		return verdict;
	/* Release 0.2 and a torn write drop the record. Its other fields describe only their own superblock. */
	if (uuid_equal(&recorded.mirror, &newest.mirror)) {
		newest.upkeep.settings = recorded.upkeep.settings;
		newest.upkeep.verify = recorded.upkeep.verify;
		newest.sector_bytes = recorded.sector_bytes;
	}
	superblock_keep_size(&newest, &largest);
	*ret_label = newest;
	return SUPERBLOCK_GOOD;
}
