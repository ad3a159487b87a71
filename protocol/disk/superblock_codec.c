/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Encodes and decodes one superblock, or the copy of one that stores a ballot's result (an accept record).
 * Format version 2 appends its fields to those of version 1, within the same sector.
 */
#include "protocol/disk/superblock.h"

#include <assert.h>
#include <string.h>

#include "protocol/disk/transit.h"
#include "protocol/extension.h"
#include "protocol/fields.h"

#define ACCEPT_TITLE "mirrorlogd acpt "

/*
 * The offsets of the last fields in the superblock's sector. The encoding of struct upkeep precedes them, and
 * can grow up to MORE_LEGS_OFFSET.
 */
#define MORE_LEGS_OFFSET 456
#define ADOPTED_OFFSET	 (SECTOR_CHECKSUM_OFFSET - sizeof(uint64_t))

/* --- validity --- */

/* A leg that has not failed receives writes, and so must have a disk. */
static bool leg_is_valid(enum leg_state state, const struct uuid *disk)
{
	return state == LEG_OUT || (state < LEG_STATES_END && !uuid_is_zero(disk));
}

static bool is_unlisted(const struct superblock *superblock, unsigned leg)
{
	return superblock->legs[leg].state == LEG_OUT && uuid_is_zero(&superblock->legs[leg].disk) &&
	       superblock->legs[leg].replaces == 0 && !superblock->legs[leg].is_given_up;
}

/*
 * Checks that the legs' numbers, as users see them, are 0 to count - 1, and that no leg has more than one
 * replacement.
 */
static bool list_is_valid(const struct superblock *superblock)
{
	unsigned count = leg_set_count(superblock->listed);
	leg_set_t numbers = 0, replaced = 0;

	for (unsigned leg = 0; leg < LEGS; leg++) {
		leg_set_t replaces = superblock->legs[leg].replaces;

		if (!leg_set_has(superblock->listed, leg)) {
			if (!is_unlisted(superblock, leg))
				return false;
			continue;
		}
		if (superblock->legs[leg].number >= count || leg_set_count(replaces) > 1 ||
		    (replaces & (replaced | leg_bit(leg) | ~superblock->listed)) != 0)
			return false;
		numbers |= leg_bit(superblock->legs[leg].number);
		replaced |= replaces;
	}
	return count >= LEGS_MIN && leg_set_count(numbers) == count;
}

static bool have_one_disk(const struct uuid *a, const struct uuid *b)
{
	return !uuid_is_zero(a) && uuid_equal(a, b);
}

static bool legs_are_valid(const struct superblock *superblock)
{
	const struct leg_change *proposal = &superblock->proposal;

	for (unsigned leg = 0; leg < LEGS; leg++) {
		if (!leg_is_valid(superblock->legs[leg].state, &superblock->legs[leg].disk))
			return false;
		if (proposal->wanted && proposal->leg != leg &&
		    have_one_disk(&proposal->disk, &superblock->legs[leg].disk))
			return false;
		for (unsigned earlier = 0; earlier < leg; earlier++)
			if (have_one_disk(&superblock->legs[earlier].disk, &superblock->legs[leg].disk))
				return false;
	}
	return list_is_valid(superblock) && superblock->self < LEGS && superblock->source < LEGS &&
	       superblock->legs[superblock->source].state == LEG_GOOD &&
	       (superblock->self < LEGS_MIN || !superblock_is_plain(superblock)) &&
	       (!proposal->wanted ||
		(proposal->leg < LEGS && leg_is_valid(proposal->state, &proposal->disk)));
}

static bool names_node(uint64_t generation)
{
	return generation_node(generation) >= 1 && generation_node(generation) <= SLOTS_MAX;
}

static bool is_ballot(uint64_t generation)
{
	return generation_round(generation) > 0 && names_node(generation) && generation_kept(generation) != 0;
}

/*
 * Checks that the generation fits the format version and the legs. `ballot` is 0 for a regular superblock,
 * and identifies the ballot if the sector stores a ballot's result.
 */
static bool generation_is_valid(const struct superblock *superblock, unsigned version, uint64_t ballot)
{
	uint64_t generation = superblock->generation;
	bool is_decided = generation == generation_decided(generation);

	if (version == 1)
		return ballot == 0 && names_node(generation) && superblock_is_plain(superblock);
	if (version != 2 || !generation_has_epoch(generation) || generation >= GENERATION_END)
		return false;
	if (ballot != 0)
		return is_decided && is_ballot(ballot) && ballot < generation;
	return is_decided ? !superblock->proposal.wanted
			  : is_ballot(generation) && (generation_kept(generation) & ~superblock->listed) == 0;
}

static bool is_valid(const struct superblock *superblock, unsigned version, uint64_t ballot)
{
	return mirror_name_is_valid(superblock->name) && !uuid_is_zero(&superblock->mirror) &&
	       generation_is_valid(superblock, version, ballot) && legs_are_valid(superblock) &&
	       superblock_sizes_are_valid(superblock);
}

bool superblock_is_valid(const struct superblock *superblock)
{
	return is_valid(superblock, generation_version(superblock->generation), 0);
}

static uint32_t valid_sector_bytes(uint32_t bytes)
{
	return bytes >= SECTOR_BYTES && bytes <= BLOCK_BYTES && (bytes & (bytes - 1)) == 0 ? bytes : 0;
}

/* --- writing --- */

static void write_legs(struct bytes_writer *writer, const struct superblock *superblock, unsigned first,
		       unsigned end)
{
	for (unsigned leg = first; leg < end; leg++) {
		bool is_listed = leg_set_has(superblock->listed, leg);

		write_uuid(writer, &superblock->legs[leg].disk);
		bytes_write_u8(writer,
			       is_listed || leg < LEGS_MIN ? (uint8_t)superblock->legs[leg].state : 0);
		bytes_write_u64(writer, is_listed ? superblock->legs[leg].since_s : 0);
	}
}

static void write_more_legs(struct bytes_writer *writer, const struct superblock *superblock)
{
	bytes_write_u8(writer, (uint8_t)superblock->listed);
	bytes_write_u8(writer, (uint8_t)superblock->upkeep.failed_by_error);
	for (unsigned leg = 0; leg < LEGS; leg++) {
		bytes_write_u8(writer, leg_set_has(superblock->listed, leg)
					   ? (uint8_t)superblock->legs[leg].number
					   : 0);
		bytes_write_u8(writer, (uint8_t)superblock->legs[leg].replaces);
		write_bool(writer, superblock->legs[leg].is_given_up);
	}
	write_wide_change(writer, &superblock->proposal);
}

static void write_common_fields(struct bytes_writer *writer, const struct superblock *superblock)
{
	size_t name_bytes = strlen(superblock->name);

	write_uuid(writer, &superblock->mirror);
	bytes_write_span(writer, superblock->name, name_bytes);
	bytes_write_zeroes(writer, MIRROR_NAME_BYTES - name_bytes);
	bytes_write_u64(writer, superblock->generation);
	bytes_write_u64(writer, superblock->size_bytes);
	bytes_write_u64(writer, superblock->data_offset_bytes);
	bytes_write_u32(writer, superblock->region_bytes);
	bytes_write_u32(writer, superblock->slots);
	bytes_write_u32(writer, superblock->bitmap_blocks);
	bytes_write_u8(writer, (uint8_t)superblock->self);
	bytes_write_u8(writer, (uint8_t)superblock->source);
	write_legs(writer, superblock, 0, LEGS_MIN);
	write_leg_change(writer, &superblock->proposal);
}

static void write_v2_fields(struct bytes_writer *writer, const struct superblock *superblock, uint64_t ballot)
{
	bool is_plain = superblock_is_plain(superblock);

	bytes_write_u64(writer, (superblock->adopted_bytes != 0 ? FEATURE_DISPLACED_HEAD : 0) |
				    (is_plain ? 0 : FEATURE_MORE_LEGS) |
				    (superblock_has_one_writer(superblock) ? FEATURE_ONE_WRITER : 0));
	bytes_write_u8(writer, (uint8_t)leg_set_count(superblock->listed));
	write_legs(writer, superblock, LEGS_MIN, LEGS);
	for (unsigned leg = 0; leg < LEGS; leg++)
		bytes_write_u64(writer,
				leg_set_has(superblock->listed, leg) ? superblock->legs[leg].since_epoch : 0);
	bytes_write_u64(writer, ballot);
	bytes_write_u64(writer, superblock->heartbeat_era);
	bytes_write_u64(writer, superblock->reservation);
	bytes_write_u32(writer, superblock->sector_bytes);
	write_upkeep(writer, &superblock->upkeep);
	bytes_write_zeroes(writer, MORE_LEGS_OFFSET - writer->size);
	if (!is_plain)
		write_more_legs(writer, superblock);
	bytes_write_zeroes(writer, ADOPTED_OFFSET - writer->size);
	bytes_write_u64(writer, superblock->adopted_bytes);
}

static void encode_sector(const struct superblock *superblock, unsigned version, uint64_t ballot,
			  uint8_t ret_block[BLOCK_BYTES])
{
	struct bytes_writer writer;

	/* No program could read an invalid superblock again. */
	assert(is_valid(superblock, version, ballot));
	sector_begin(&writer, ret_block, ballot != 0 ? ACCEPT_TITLE : SUPERBLOCK_TITLE);
	bytes_write_u32(&writer, version);
	write_common_fields(&writer, superblock);
	if (version == 2)
		write_v2_fields(&writer, superblock, ballot);
	assert(!writer.failed);
	sector_seal(ret_block);
}

static void write_v1_records(struct bytes_writer *records, const struct superblock *superblock)
{
	uint8_t payload[SECTOR_BYTES];
	struct bytes_writer upkeep;

	bytes_writer_init_borrowed(&upkeep, payload, sizeof(payload));
	write_upkeep(&upkeep, &superblock->upkeep);
	extension_write_record(records, EXTENSION_UPKEEP, &upkeep);
	if (superblock->sector_bytes != 0) {
		bytes_write_u16(records, EXTENSION_SECTOR_SIZE);
		bytes_write_u16(records, sizeof(superblock->sector_bytes));
		bytes_write_u32(records, superblock->sector_bytes);
	}
}

static void write_flaws_record(struct bytes_writer *records, const struct flaws *flaws)
{
	uint8_t bytes[SECTOR_BYTES];
	struct bytes_writer payload;

	bytes_writer_init_borrowed(&payload, bytes, sizeof(bytes));
	write_flaws(&payload, flaws);
	extension_write_record(records, EXTENSION_FLAWS, &payload);
}

void superblock_encode(const struct superblock *superblock, uint8_t ret_block[BLOCK_BYTES])
{
	unsigned version = generation_version(superblock->generation);
	struct extension extension = EXTENSION_OWN;
	uint8_t records[SECTOR_BYTES];
	struct bytes_writer writer;

	bytes_writer_init_borrowed(&writer, records, sizeof(records));
	if (version == 1)
		write_v1_records(&writer, superblock);
	else if (!flaws_are_empty(&superblock->flaws))
		write_flaws_record(&writer, &superblock->flaws);
	extension.records = records;
	extension.records_bytes = (uint16_t)writer.size;
	encode_sector(superblock, version, 0, ret_block);
	extension_sector_encode(&extension, ret_block);
}

void accept_encode(const struct accept_record *accepted, uint8_t block[BLOCK_BYTES])
{
	uint8_t sector[BLOCK_BYTES];

	encode_sector(&accepted->next, 2, accepted->ballot, sector);
	memcpy(block + ACCEPT_OFFSET, sector, SECTOR_BYTES);
}

/* --- reading --- */

static void read_legs(struct bytes_reader *reader, struct superblock *superblock, unsigned first,
		      unsigned end)
{
	for (unsigned leg = first; leg < end; leg++) {
		read_uuid(reader, &superblock->legs[leg].disk);
		superblock->legs[leg].state = (enum leg_state)bytes_read_u8(reader);
		superblock->legs[leg].since_s = bytes_read_u64(reader);
	}
}

static bool read_more_legs(const uint8_t *sector, struct superblock *superblock)
{
	struct bytes_reader reader;

	bytes_reader_init(&reader, sector + MORE_LEGS_OFFSET, ADOPTED_OFFSET - MORE_LEGS_OFFSET);
	superblock->listed = read_below(&reader, ALL_LEGS + 1);
	superblock->upkeep.failed_by_error = read_below(&reader, ALL_LEGS + 1);
	for (unsigned leg = 0; leg < LEGS; leg++) {
		superblock->legs[leg].number = bytes_read_u8(&reader);
		superblock->legs[leg].replaces = bytes_read_u8(&reader);
		superblock->legs[leg].is_given_up = read_bool(&reader);
	}
	read_wide_change(&reader, &superblock->proposal);
	return !reader.failed;
}

/*
 * The two-leg format stores `failed_by_error` as a single bit. This narrows it to the leg that has failed, or
 * whose failure is proposed.
 */
static void resolve_failed_by_error(struct superblock *superblock)
{
	leg_set_t legs = superblock_failed(superblock) | leg_change_failing(&superblock->proposal);

	superblock->upkeep.failed_by_error &= legs != 0 ? legs : FIRST_LEGS;
}

static void read_common_fields(struct bytes_reader *reader, struct superblock *superblock)
{
	const uint8_t *name;

	read_uuid(reader, &superblock->mirror);
	name = bytes_read_span(reader, MIRROR_NAME_BYTES);
	if (name != NULL)
		memcpy(superblock->name, name, MIRROR_NAME_BYTES);
	superblock->generation = bytes_read_u64(reader);
	superblock->size_bytes = bytes_read_u64(reader);
	superblock->data_offset_bytes = bytes_read_u64(reader);
	superblock->region_bytes = bytes_read_u32(reader);
	superblock->slots = bytes_read_u32(reader);
	superblock->bitmap_blocks = bytes_read_u32(reader);
	superblock->self = bytes_read_u8(reader);
	superblock->source = bytes_read_u8(reader);
	read_legs(reader, superblock, 0, LEGS_MIN);
	superblock_list_legs(superblock, LEGS_MIN);
	read_leg_change(reader, &superblock->proposal);
}

/*
 * True if the proposed change makes a leg the source. Only such a ballot names a leg that is in sync and
 * stays so. The change therefore needs no field of its own on disk, which older releases would refuse.
 */
static bool moves_source(const struct accept_record *record)
{
	const struct leg_change *proposal = &record->next.proposal;
	uint64_t ballot = record->ballot != 0 ? record->ballot : record->next.generation;

	return proposal->wanted && proposal->state == LEG_GOOD &&
	       leg_set_has(generation_kept(ballot) & superblock_in_sync(&record->next), proposal->leg);
}

/*
 * Reads the fields that format version 2 adds. It skips those that are constant or follow from others, which
 * decode_sector() checks by encoding the result again.
 */
static void read_v2_fields(struct bytes_reader *reader, const uint8_t *sector, struct accept_record *record)
{
	struct bytes_reader last;
	struct superblock *superblock = &record->next;
	bool has_more_legs = (bytes_read_u64(reader) & FEATURE_MORE_LEGS) != 0;

	(void)bytes_read_u8(reader);
	read_legs(reader, superblock, LEGS_MIN, LEGS);
	for (unsigned leg = 0; leg < LEGS; leg++)
		superblock->legs[leg].since_epoch = bytes_read_u64(reader);
	record->ballot = bytes_read_u64(reader);
	superblock->heartbeat_era = bytes_read_u64(reader);
	superblock->reservation = bytes_read_u64(reader);
	superblock->sector_bytes = valid_sector_bytes(bytes_read_u32(reader));
	read_upkeep(reader, &superblock->upkeep);
	if (has_more_legs)
		reader->failed |= !read_more_legs(sector, superblock);
	for (unsigned leg = LEGS_MIN; leg < LEGS; leg++)
		if (!leg_set_has(superblock->listed, leg))
			superblock->legs[leg].state = LEG_OUT;
	if (!has_more_legs)
		resolve_failed_by_error(superblock);
	bytes_reader_init(&last, sector + ADOPTED_OFFSET, sizeof(uint64_t));
	superblock->adopted_bytes = bytes_read_u64(&last);
	superblock->proposal.moves_source = moves_source(record);
}

/*
 * Decodes a superblock's sector, and returns its format version. Returns 0 unless this release would have
 * written exactly the same sector, including the unused bytes.
 */
static unsigned decode_sector(struct bytes_reader *reader, const uint8_t *sector,
			      struct accept_record *ret_record)
{
	unsigned version = bytes_read_u32(reader);
	uint8_t again[BLOCK_BYTES];

	*ret_record = (struct accept_record){.ballot = 0};
	read_common_fields(reader, &ret_record->next);
	if (version == 2)
		read_v2_fields(reader, sector, ret_record);
	if (reader->failed || !is_valid(&ret_record->next, version, ret_record->ballot))
		return 0;
	encode_sector(&ret_record->next, version, ret_record->ballot, again);
	return memcmp(again, sector, SECTOR_BYTES) == 0 ? version : 0;
}

bool superblock_decode_v1_records(const uint8_t block[BLOCK_BYTES], struct superblock *superblock)
{
	struct upkeep upkeep = {.is_spare = false};
	struct bytes_reader payload;

	if (extension_sector_find(block, EXTENSION_SECTOR_SIZE, &payload))
		superblock->sector_bytes = valid_sector_bytes(bytes_read_u32(&payload));
	if (!extension_sector_find(block, EXTENSION_UPKEEP, &payload))
		return false;
	read_upkeep(&payload, &upkeep);
	if (payload.failed)
		return false;
	superblock->upkeep = upkeep;
	resolve_failed_by_error(superblock);
	return true;
}

/*
 * Maps the generation of a version 1 superblock into the range below all generations of version 2. With
 * --degraded, an older daemon writes a higher generation than any that it has heard of, even one of version
 * 2, but its superblock must not take precedence over those.
 */
static uint64_t below_epochs(uint64_t generation)
{
	return generation_has_epoch(generation)
		   ? GENERATION_FIRST_EPOCH / 2 + generation % (GENERATION_FIRST_EPOCH / 2)
		   : generation;
}

enum superblock_verdict superblock_decode_block(const uint8_t block[BLOCK_BYTES],
						struct superblock *ret_superblock)
{
	struct accept_record record;
	struct bytes_reader reader;
	struct transit transit;
	unsigned version;

	if (!sector_has_title(block, SUPERBLOCK_TITLE))
		return SUPERBLOCK_NONE;
	if (!sector_open(&reader, block, SUPERBLOCK_TITLE))
		return SUPERBLOCK_BROKEN;
	version = decode_sector(&reader, block, &record);
	/*
	 * The checksum is correct, so contents that this release does not understand are no damage: a program
	 * has written them on purpose.
	 */
	if (version == 0 || !extension_sector_accept(block)) {
		*ret_superblock = (struct superblock){.mirror = record.next.mirror,
						      .in_transit = transit_decode(block, &transit)};
		if (mirror_name_is_valid(record.next.name))
			memcpy(ret_superblock->name, record.next.name, sizeof(record.next.name));
		return SUPERBLOCK_NEWER;
	}
	*ret_superblock = record.next;
	if (version == 1) {
		ret_superblock->generation = below_epochs(ret_superblock->generation);
		(void)superblock_decode_v1_records(block, ret_superblock);
		return SUPERBLOCK_GOOD;
	}
	ret_superblock->lacks_flaws = (extension_sector_features(block).compatible & FEATURE_FLAWS) == 0;
	if (extension_sector_find(block, EXTENSION_FLAWS, &reader))
		read_flaws(&reader, &ret_superblock->flaws);
	return SUPERBLOCK_GOOD;
}

bool accept_decode(const uint8_t block[BLOCK_BYTES], struct accept_record *ret_accepted)
{
	struct bytes_reader reader;

	return sector_open(&reader, block + ACCEPT_OFFSET, ACCEPT_TITLE) &&
	       decode_sector(&reader, block + ACCEPT_OFFSET, ret_accepted) != 0;
}
