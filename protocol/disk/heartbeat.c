/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "protocol/disk/heartbeat.h"

#include <assert.h>
#include <string.h>

#include <xxhash.h>

#include "protocol/disk/salvage.h"
#include "protocol/disk/signature.h"
#include "protocol/disk/superblock_v1.h"

#define HEARTBEAT_TITLE "mirrorlogd beat "

/*
 * A node's first heartbeat count on a disk is derived from the disk's superblock. The starting counts for
 * different superblocks lie at least half of this step apart, which lasts for 8 years of heartbeats.
 */
#define BASE_STEP (UINT64_C(1) << 28)

static const char PLACEHOLDER[SECTOR_BYTES] = "mirrorlogd hold ";

void write_receipt(struct bytes_writer *writer, const struct heartbeat_receipt *receipt)
{
	write_uuid(writer, &receipt->disk);
	bytes_write_u64(writer, receipt->number);
}

void read_receipt(struct bytes_reader *reader, struct heartbeat_receipt *ret_receipt)
{
	read_uuid(reader, &ret_receipt->disk);
	ret_receipt->number = bytes_read_u64(reader);
}

static void write_pair(struct bytes_writer *writer, const struct heartbeat_pair *pair)
{
	bytes_write_u64(writer, pair->shared);
	write_receipt(writer, &pair->other);
}

static void read_pair(struct bytes_reader *reader, struct heartbeat_pair *ret_pair)
{
	ret_pair->shared = bytes_read_u64(reader);
	read_receipt(reader, &ret_pair->other);
}

uint64_t heartbeat_block_offset(node_id_t node, uint64_t count)
{
	return (node - 1) * HEARTBEAT_NODE_BYTES + count % BLOCKS_PER_NODE * BLOCK_BYTES;
}

void heartbeat_encode(const struct heartbeat *heartbeat, node_id_t node, uint8_t block[BLOCK_BYTES])
{
	uint8_t sector[BLOCK_BYTES];
	struct bytes_writer writer;

	sector_begin(&writer, sector, HEARTBEAT_TITLE);
	bytes_write_u32(&writer, node);
	write_uuid(&writer, &heartbeat->disk);
	bytes_write_u64(&writer, heartbeat->count);
	write_pair(&writer, &heartbeat->pairs[0]);
	bytes_write_u64(&writer, heartbeat->boot);
	write_bool(&writer, heartbeat->active);
	bytes_write_u64(&writer, heartbeat->superblock);
	for (unsigned i = 1; i < LEGS - 1; i++)
		write_pair(&writer, &heartbeat->pairs[i]);
	bytes_write_u8(&writer, heartbeat->fencing);
	bytes_write_u64(&writer, heartbeat->stamp);
	bytes_write_u8(&writer, heartbeat->pace_s);
	assert(!writer.failed);
	sector_seal(sector);
	/*
	 * If the block was unreadable and gets no superblock, put a placeholder into its first sector. The
	 * block may have had a superblock and no heartbeat, and a torn write must not leave it looking
	 * zeroed.
	 */
	if (salvage_is_marker(block + HEARTBEAT_OFFSET) && !sector_is_own(block))
		memcpy(block, PLACEHOLDER, SECTOR_BYTES);
	memcpy(block + HEARTBEAT_OFFSET, sector, SECTOR_BYTES);
}

/*
 * Decodes the node's heartbeat in the block. Bytes after the known fields are ignored, so that a later
 * release can append fields.
 */
static bool heartbeat_decode(const uint8_t *block, node_id_t node, struct heartbeat *ret_heartbeat)
{
	struct bytes_reader reader;

	if (!sector_open(&reader, block + HEARTBEAT_OFFSET, HEARTBEAT_TITLE) ||
	    bytes_read_u32(&reader) != node)
		return false;
	read_uuid(&reader, &ret_heartbeat->disk);
	ret_heartbeat->count = bytes_read_u64(&reader);
	read_pair(&reader, &ret_heartbeat->pairs[0]);
	ret_heartbeat->boot = bytes_read_u64(&reader);
	ret_heartbeat->active = read_bool(&reader);
	ret_heartbeat->superblock = bytes_read_u64(&reader);
	for (unsigned i = 1; i < LEGS - 1; i++)
		read_pair(&reader, &ret_heartbeat->pairs[i]);
	ret_heartbeat->fencing = bytes_read_u8(&reader);
	ret_heartbeat->stamp = bytes_read_u64(&reader);
	ret_heartbeat->pace_s = bytes_read_u8(&reader);
	return !reader.failed;
}

bool heartbeat_follows(const struct heartbeat *heartbeat, node_id_t node, const uint8_t block[BLOCK_BYTES])
{
	struct heartbeat other;

	return heartbeat_decode(block, node, &other) && other.count + 1 == heartbeat->count;
}

static bool has_foreign_sector(const uint8_t *block)
{
	static const uint8_t zeroes[SECTOR_BYTES];

	for (const uint8_t *sector = block; sector < block + BLOCK_BYTES; sector += SECTOR_BYTES)
		if (!sector_is_own(sector) && memcmp(sector, zeroes, SECTOR_BYTES) != 0 &&
		    !signature_is_sector(sector))
			return true;
	return false;
}

/*
 * Adds a superblock from one of a node's blocks to `history`. Returns its generation, or 0 if it is the
 * superblock of another disk.
 */
static uint64_t note_superblock(struct heartbeat_history *history, const struct uuid *disk,
				const struct superblock *superblock)
{
	if (!uuid_equal(&superblock->legs[superblock->self].disk, disk))
		return 0;
	if (superblock->legs[superblock->self].state == LEG_BUILDING &&
	    superblock->generation > history->last_rebuilding)
		history->last_rebuilding = superblock->generation;
	if (superblock->generation > history->generation) {
		history->generation = superblock->generation;
		history->era = superblock_era(superblock);
		history->proposes = superblock->proposal.wanted;
	}
	return superblock->generation;
}

static bool is_first(uint64_t count)
{
	return count % (BASE_STEP / 2) == 1;
}

static bool is_blank(const uint8_t *block)
{
	return !sector_is_own(block) && !sector_is_own(block + HEARTBEAT_OFFSET);
}

/* Returns the checksum of the superblock in the block, or 0 if the block has none. */
static uint64_t superblock_checksum(const uint8_t *block)
{
	return sector_is_own(block) ? bytes_get_u64(block + SECTOR_CHECKSUM_OFFSET) : 0;
}

bool heartbeat_needs_placeholder(const uint8_t *bytes, node_id_t node)
{
	const uint8_t *other = bytes + heartbeat_block_offset(node, 0);

	return salvage_is_marker(other + HEARTBEAT_OFFSET) ||
	       (sector_is_own(bytes + heartbeat_block_offset(node, 1)) && is_blank(other));
}

void heartbeat_encode_placeholder(uint8_t block[BLOCK_BYTES])
{
	memcpy(block + HEARTBEAT_OFFSET, PLACEHOLDER, SECTOR_BYTES);
}

/*
 * Returns 0 if the node's other block is blank or unreadable, because a nonzero result asserts that it is not
 * blank, and an unreadable block may turn out to be.
 */
uint64_t heartbeat_name_superblock(const uint8_t *bytes, node_id_t node, const uint8_t block[BLOCK_BYTES])
{
	const uint8_t *other = bytes + heartbeat_block_offset(node, 0);

	return is_blank(other) || salvage_is_marker(other + HEARTBEAT_OFFSET) ? 0
									      : superblock_checksum(block);
}

/*
 * True if the disk was zeroed just before a node wrote its first heartbeat there. That write has brought back
 * the superblock in the same block, but the node's other block is blank.
 */
static bool has_lone_superblock(const struct heartbeat *first, node_id_t node, const uint8_t *bytes)
{
	return first->superblock != 0 && is_blank(bytes + heartbeat_block_offset(node, 0)) &&
	       first->superblock == superblock_checksum(bytes + heartbeat_block_offset(node, 1));
}

/*
 * True if the disk has only one of the node's last two heartbeats, without an innocent explanation. A node's
 * first heartbeat has no predecessor, and release 0.2 erased heartbeats when it wrote a superblock. But a
 * superblock in the remaining heartbeat's own block is no excuse: release 0.2 would have erased that
 * heartbeat too, so both were written after a rollback.
 */
static bool lacks_predecessor(const struct heartbeats *heartbeats, node_id_t node, const uint8_t *bytes)
{
	uint64_t count = heartbeats->nodes[node - 1].newest.count;
	struct superblock superblock;

	if (heartbeats->nodes[node - 1].stored != 1 || heartbeats->nodes[node - 1].hidden)
		return false;
	if (is_first(count))
		return has_lone_superblock(&heartbeats->nodes[node - 1].newest, node, bytes);
	return !heartbeats_were_erased(heartbeats, node, count) ||
	       (superblock_decode_block(bytes + heartbeat_block_offset(node, count), &superblock) ==
		    SUPERBLOCK_GOOD &&
		superblock.generation == heartbeats->generation);
}

/*
 * True if `replace` or `create` has reused the device: it has no superblock of the expected disk, but the
 * initial superblock of another one.
 */
static bool is_reassigned(const struct heartbeats *heartbeats, const uint8_t *bytes)
{
	struct superblock superblock;

	return heartbeats->generation == 0 &&
	       superblock_decode_block(bytes + (size_t)superblock_block(1) * BLOCK_BYTES, &superblock) ==
		   SUPERBLOCK_GOOD &&
	       !uuid_equal(&superblock.legs[superblock.self].disk, &heartbeats->disk);
}

static enum disk_fault_kind decode_node(struct heartbeats *heartbeats, node_id_t node, const uint8_t *bytes)
{
	struct heartbeat_history *history = &heartbeats->nodes[node - 1];
	enum disk_fault_kind kind = DISK_INTACT;
	uint64_t lowest = UINT64_MAX;
	unsigned foreign = 0;

	*history = (struct heartbeat_history){.signature = XXH3_64bits(bytes, HEARTBEAT_NODE_BYTES)};
	for (const uint8_t *block = bytes; block < bytes + HEARTBEAT_NODE_BYTES; block += BLOCK_BYTES) {
		struct heartbeat heartbeat;
		struct superblock superblock;
		uint64_t generation = 0;

		/*
		 * Go on to decode the node's other block. A node that rejects this disk records the heartbeat
		 * count there, which is all that is left if the overwritten block becomes unreadable.
		 */
		if (has_foreign_sector(block)) {
			kind = DISK_OVERWRITTEN;
			lowest = 0;
			continue;
		}
		superblock.mirror = heartbeats->mirror;
		if (superblock_decode_block(block, &superblock) == SUPERBLOCK_GOOD)
			generation = note_superblock(history, &heartbeats->disk, &superblock);
		if (generation < lowest)
			lowest = generation;
		history->has_marker |= salvage_is_marker(block + HEARTBEAT_OFFSET);
		if (!heartbeat_decode(block, node, &heartbeat))
			continue;
		/*
		 * Tolerate a single heartbeat for another disk UUID. It may have been in flight since before
		 * `replace` gave this device a new UUID in the same mirror.
		 */
		if (!uuid_equal(&heartbeat.disk, &heartbeats->disk)) {
			if (++foreign == BLOCKS_PER_NODE ||
			    !uuid_equal(&superblock.mirror, &heartbeats->mirror))
				return DISK_OVERWRITTEN;
			continue;
		}
		/*
		 * A node's two heartbeats must have consecutive counts. A gap shows that the disk was rolled
		 * back just before the newer one was written.
		 */
		if (history->stored > 0 && heartbeat.count != history->newest.count + 1 &&
		    heartbeat.count + 1 != history->newest.count)
			kind = DISK_STALE;
		if (history->stored++ == 0 || heartbeat.count > history->newest.count)
			history->newest = heartbeat;
	}
	history->hidden = salvage_is_marker(bytes + heartbeat_block_offset(1, history->newest.count + 1) +
					    HEARTBEAT_OFFSET);
	history->lasting_generation = lowest;
	return kind;
}

void heartbeats_update(struct heartbeats *heartbeats, const uint8_t *bytes, node_id_t nodes)
{
	heartbeats->fault = (struct disk_fault){.kind = DISK_INTACT};
	for (node_id_t node = 1; node <= nodes; node++) {
		enum disk_fault_kind kind = decode_node(heartbeats, node,
							bytes + (node - 1) * HEARTBEAT_NODE_BYTES);

		if (kind != DISK_INTACT && heartbeats->fault.kind == DISK_INTACT)
			heartbeats->fault = heartbeats_fault(heartbeats, kind, node);
	}
	heartbeats->generation = heartbeats->era = 0;
	heartbeats->rebuilding = false;
	for (unsigned i = 0; i < SLOTS_MAX; i++)
		if (heartbeats->nodes[i].generation > heartbeats->generation) {
			heartbeats->generation = heartbeats->nodes[i].generation;
			heartbeats->era = heartbeats->nodes[i].era;
			heartbeats->rebuilding = heartbeats->nodes[i].last_rebuilding ==
						 heartbeats->generation;
		}
	/*
	 * This fault gets no hash of the blocks for a second read to confirm. The users of the new disk keep
	 * changing those blocks, and no torn read looks like this.
	 */
	if (is_reassigned(heartbeats, bytes))
		heartbeats->fault = (struct disk_fault){.kind = DISK_REASSIGNED, .node = 1};
	for (node_id_t node = 1; node <= nodes && heartbeats->fault.kind == DISK_INTACT; node++)
		if (lacks_predecessor(heartbeats, node, bytes))
			heartbeats->fault = heartbeats_fault(heartbeats, DISK_STALE, node);
}

void heartbeats_init(struct heartbeats *heartbeats, const struct superblock *superblock,
		     const uint8_t bytes[SUPERBLOCK_AREA_BYTES])
{
	*heartbeats = (struct heartbeats){.mirror = superblock->mirror,
					  .disk = superblock->legs[superblock->self].disk,
					  .leg = superblock->self};
	heartbeats_update(heartbeats, bytes, superblock->slots);
}

uint64_t heartbeat_era_base(uint64_t era)
{
	return era * BASE_STEP;
}

/*
 * The `re-add` of release 0.2 marks the disk as rebuilding without raising the superblock's generation. So a
 * rebuilding superblock of format version 1 counts as half a step newer than its generation.
 */
uint64_t heartbeats_base(const struct heartbeats *heartbeats)
{
	return heartbeat_era_base(heartbeats->era) +
	       (heartbeats->rebuilding && !generation_has_epoch(heartbeats->generation) ? BASE_STEP / 2 : 0);
}

uint64_t heartbeats_origin(const struct heartbeats *heartbeats, uint64_t era)
{
	uint64_t base = heartbeats_base(heartbeats);

	return base < heartbeat_era_base(era) ? heartbeat_era_base(era) : base;
}

struct disk_fault heartbeats_fault(const struct heartbeats *heartbeats, enum disk_fault_kind kind,
				   node_id_t node)
{
	return (struct disk_fault){.kind = kind,
				   .node = node,
				   .signature = heartbeats->nodes[node - 1].signature};
}

/*
 * True if a node has no heartbeat on the disk, but a superblock of format version 2 in just one of its two
 * blocks. A daemon writes such a superblock only after its first heartbeat, and mirrorlogctl writes both
 * blocks. So this superblock is part of a torn write after a rollback.
 */
static bool has_stray_epoch(const struct heartbeat_history *history)
{
	return history->stored == 0 && generation_has_epoch(history->generation) &&
	       !generation_has_epoch(history->lasting_generation);
}

/*
 * Release 0.2 erases heartbeats when it writes a superblock, and when it prepares a disk for re-add. The
 * superblock that it leaves is newer than all heartbeat counts up to heartbeats_base(), so their absence is
 * no sign of a rollback.
 */
bool heartbeats_were_erased(const struct heartbeats *heartbeats, node_id_t node, uint64_t count)
{
	const struct heartbeat_history *history = &heartbeats->nodes[node - 1];

	return history->stored + history->has_marker < BLOCKS_PER_NODE && !has_stray_epoch(history) &&
	       !is_first(history->newest.count) && count <= heartbeats_base(heartbeats);
}

/*
 * True if the disk would still be used after the block with its newest superblock became unreadable. That is
 * always so in format version 2. In version 1, salvage_read() tolerates the loss only if that superblock
 * proposes a leg change, or if the newest superblock in the other blocks shows the disk as rebuilding.
 */
static bool can_lose_newest(const struct heartbeats *heartbeats)
{
	const struct heartbeat_history *end = heartbeats->nodes + SLOTS_MAX;
	uint64_t last_rebuilding = 0;
	unsigned newer = 0;

	for (const struct heartbeat_history *node = heartbeats->nodes; node < end; node++) {
		if (node->proposes && node->generation == heartbeats->generation)
			return true;
		if (node->last_rebuilding > last_rebuilding)
			last_rebuilding = node->last_rebuilding;
	}
	for (const struct heartbeat_history *node = heartbeats->nodes; node < end; node++)
		newer += (node->generation > last_rebuilding) + (node->lasting_generation > last_rebuilding);
	return generation_has_epoch(heartbeats->generation) || (last_rebuilding != 0 && newer <= 1);
}

uint64_t heartbeats_lasting_generation(const struct heartbeats *heartbeats)
{
	/*
	 * Start from 1 for a disk of format version 1. Such a disk is not used if its only superblock is
	 * unreadable, so it always shows at least the lowest generation.
	 */
	uint64_t generation = heartbeats->generation != 0 && !generation_has_epoch(heartbeats->generation);

	for (unsigned i = 0; i < SLOTS_MAX; i++)
		if (heartbeats->nodes[i].lasting_generation > generation)
			generation = heartbeats->nodes[i].lasting_generation;
	return can_lose_newest(heartbeats) ? generation : heartbeats->generation;
}

bool heartbeats_may_hide(const struct heartbeat_history *history, uint64_t count)
{
	return history->hidden &&
	       (history->stored == 0 ? is_first(count) : count == history->newest.count + 1);
}

bool heartbeats_may_hide_superblock(const struct heartbeats *heartbeats, uint64_t generation)
{
	return !generation_has_epoch(generation) &&
	       heartbeats->nodes[superblock_block(generation) / BLOCKS_PER_NODE].has_marker;
}

/*
 * True if an unreadable block may have had a heartbeat whose counter `shared` had this value. `newest` is the
 * value in the newest readable heartbeat. The counter starts where the heartbeat counts start, and each
 * heartbeat advances it by at most one.
 */
static bool may_hide_shared(const struct heartbeat_history *history, uint64_t newest, uint64_t shared)
{
	return history->hidden && history->stored > 0 &&
	       (newest == 0 ? is_first(shared) || is_first(shared + 1) : shared == newest + 1);
}

static bool exceeds(const struct heartbeat_receipt *receipt, const struct heartbeats *heartbeats,
		    uint64_t number)
{
	return uuid_equal(&receipt->disk, &heartbeats->disk) && receipt->number > number;
}

/*
 * Returns the node's note on the disk `witness` that the disk `subject` has acknowledged a heartbeat, if
 * `subject` lacks that heartbeat. Otherwise returns NULL.
 */
static const struct heartbeat_receipt *unmet_receipt(const struct heartbeats *subject,
						     const struct heartbeats *witness, node_id_t node)
{
	const struct heartbeat_history *history = &subject->nodes[node - 1];
	const struct heartbeat_receipt *receipt;
	uint64_t shared;

	if (subject->leg == witness->leg)
		return NULL;
	receipt =
	    &witness->nodes[node - 1].newest.pairs[heartbeat_pair_index(witness->leg, subject->leg)].other;
	shared = history->newest.pairs[heartbeat_pair_index(subject->leg, witness->leg)].shared;
	return exceeds(receipt, subject, shared) && !may_hide_shared(history, shared, receipt->number)
		   ? receipt
		   : NULL;
}

bool heartbeats_lack_count(const struct heartbeats *heartbeats, node_id_t node,
			   const struct heartbeat_receipt *receipt)
{
	return exceeds(receipt, heartbeats, heartbeats->nodes[node - 1].newest.count) &&
	       !heartbeats_may_hide(&heartbeats->nodes[node - 1], receipt->number) &&
	       !heartbeats_were_erased(heartbeats, node, receipt->number);
}

bool heartbeats_lack_receipt(const struct heartbeats *subject, const struct heartbeats *witness,
			     node_id_t node)
{
	const struct heartbeat_receipt *receipt = unmet_receipt(subject, witness, node);

	return receipt != NULL && !heartbeats_were_erased(subject, node, receipt->number);
}

struct disk_fault heartbeats_judge(const struct heartbeats *subject, const struct heartbeats *witness)
{
	if (subject->fault.kind != DISK_INTACT || witness == NULL)
		return subject->fault;
	for (node_id_t node = 1; node <= SLOTS_MAX; node++)
		if (heartbeats_lack_receipt(subject, witness, node))
			return heartbeats_fault(subject, DISK_STALE, node);
	return subject->fault;
}

struct disk_fault heartbeats_judge_returning(const struct heartbeats *returning,
					     const struct heartbeats *source)
{
	if (generation_is_ahead(returning->generation, source->generation))
		return heartbeats_fault(returning, DISK_STALE, 1);
	/*
	 * Check whether the returning disk knows of heartbeats that the source lacks. A newer superblock on
	 * the source does not excuse their absence here, because the source has had new superblocks anyway
	 * since the disk failed.
	 */
	for (node_id_t node = 1; node <= SLOTS_MAX; node++)
		if (unmet_receipt(source, returning, node) != NULL)
			return heartbeats_fault(returning, DISK_STALE, node);
	return heartbeats_judge(returning, source);
}

bool heartbeats_are_remnants(const struct heartbeats *heartbeats)
{
	for (unsigned i = 0; i < SLOTS_MAX; i++)
		if (heartbeats->nodes[i].stored == BLOCKS_PER_NODE)
			return false;
	return heartbeats->fault.kind == DISK_STALE;
}

bool disk_faults_are_equal(const struct disk_fault *a, const struct disk_fault *b)
{
	return a->kind == b->kind && a->node == b->node && a->signature == b->signature;
}

const char *disk_fault_text(enum disk_fault_kind kind)
{
	switch (kind) {
	case DISK_OVERWRITTEN: return "the disk was overwritten by another program";
	case DISK_STALE: return "the disk lacks acknowledged writes (rolled back, erased or a clone)";
	case DISK_CONTENDED: return "another host writes to the disk with this node's id";
	case DISK_REASSIGNED: return "the device now has the superblock of another disk";
	case DISK_INTACT: break;
	}
	return "the disk is intact";
}
