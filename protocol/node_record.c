/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "protocol/node_record.h"

#include <assert.h>
#include <string.h>
#include <xxhash.h>

#define TITLE "mirrorlogd node "

uint32_t node_record_hash_name(const char *name)
{
	return (uint32_t)XXH3_64bits(name, strlen(name)) | 2;
}

struct recorded_name node_record_given_name(const char *name)
{
	return (struct recorded_name){.hash = node_record_hash_name(name), .is_given = true};
}

const struct recorded_disk *node_record_disk(const struct node_record *record, const struct uuid *id)
{
	for (unsigned i = 0; i < record->disk_count; i++)
		if (uuid_equal(&record->disks[i].id, id))
			return &record->disks[i];
	return NULL;
}

struct recorded_disk *node_record_add_disk(struct node_record *record, const struct uuid *id,
					   const struct superblock *superblock)
{
	const struct recorded_disk *known = node_record_disk(record, id);
	struct recorded_disk *disks = record->disks;

	if (known != NULL)
		return &disks[known - disks];
	if (record->disk_count == RECORDED_DISKS) {
		unsigned oldest = 0;

		record->disk_count--;
		while (oldest < record->disk_count && superblock_has_disk(superblock, &disks[oldest].id))
			oldest++;
		memmove(&disks[oldest], &disks[oldest + 1], (record->disk_count - oldest) * sizeof(*disks));
	}
	disks[record->disk_count] = (struct recorded_disk){.id = *id};
	return &disks[record->disk_count++];
}

/*
 * True if the node's local record, as of the boot `known`, is at least as recent as the heartbeat. Stamps,
 * the record's revision numbers, can be compared only within one boot. Release 0.5 recorded no boot, so with
 * such a record the heartbeat must have the very same stamp, or be no later than the heartbeat that was under
 * way when the record was stored.
 */
static bool boot_covers(const struct node_record *record, struct recorded_boot known,
			const struct heartbeat *heartbeat)
{
	const struct recorded_disk *disk = node_record_disk(record, &heartbeat->disk);

	if (known.stamp == 0 || known.stamp < heartbeat->stamp)
		return false;
	if (known.boot != 0)
		return known.boot == heartbeat->boot;
	return known.stamp == heartbeat->stamp || (disk != NULL && heartbeat->count <= disk->receipt + 1);
}

bool node_record_covers(const struct node_record *record, const struct heartbeat *heartbeat)
{
	return record != NULL &&
	       (boot_covers(record, (struct recorded_boot){record->boot, record->stamp}, heartbeat) ||
		boot_covers(record, record->earlier, heartbeat));
}

uint32_t node_record_outside_count(const struct node_record *record, const struct heartbeats *disk)
{
	uint64_t sum = 0;

	NODE_FOREACH (node, ALL_NODES & ~record->cluster)
		sum += disk->nodes[node - 1].newest.count;
	return (uint32_t)(sum ^ sum >> 32);
}

struct horizon node_record_own_horizon(const struct node_record *record)
{
	struct horizon horizon = {.generation = record->generation};

	for (unsigned i = 0; i < record->disk_count; i++)
		if (record->disks[i].is_in_sync)
			horizon_add(&horizon, &record->disks[i].id);
	return horizon;
}

/* --- the encoding --- */

static void write_appendix(struct bytes_writer *writer, const struct node_record *record)
{
	bytes_write_u64(writer, record->boot);
	bytes_write_u64(writer, record->earlier.boot);
	bytes_write_u64(writer, record->earlier.stamp);
	bytes_write_u32(writer, record->cluster);
	for (unsigned leg = 0; leg < LEGS; leg++)
		bytes_write_u32(writer, record->outside_counts[leg]);
	bytes_write_u64(writer, record->horizon.generation);
	for (unsigned i = 0; i < LEGS; i++)
		bytes_write_u32(writer, record->horizon.disks[i]);
	bytes_write_u32(writer, record->name.hash);
	write_bool(writer, record->name.is_given);
	bytes_write_u32(writer, record->name.disks);
}

static void read_appendix(struct bytes_reader *reader, struct node_record *record)
{
	record->boot = bytes_read_u64(reader);
	record->earlier.boot = bytes_read_u64(reader);
	record->earlier.stamp = bytes_read_u64(reader);
	record->cluster = bytes_read_u32(reader);
	for (unsigned leg = 0; leg < LEGS; leg++)
		record->outside_counts[leg] = bytes_read_u32(reader);
	record->horizon.generation = bytes_read_u64(reader);
	for (unsigned i = 0; i < LEGS; i++)
		record->horizon.disks[i] = bytes_read_u32(reader);
	if (bytes_reader_left(reader) == 0)
		return;
	record->name.hash = bytes_read_u32(reader);
	record->name.is_given = read_bool(reader);
	record->name.disks = bytes_read_u32(reader);
}

void write_node_record(struct bytes_writer *writer, const struct node_record *record)
{
	write_uuid(writer, &record->mirror);
	bytes_write_u64(writer, record->stamp);
	bytes_write_u64(writer, record->generation);
	bytes_write_u64(writer, record->decision);
	bytes_write_u8(writer, (uint8_t)record->disk_count);
	for (unsigned i = 0; i < record->disk_count; i++) {
		const struct recorded_disk *disk = &record->disks[i];

		write_uuid(writer, &disk->id);
		write_bool(writer, disk->is_in_sync);
		write_bool(writer, disk->is_leaving);
		bytes_write_u64(writer, disk->since_s);
		bytes_write_u64(writer, disk->receipt);
		bytes_write_u8(writer, (uint8_t)disk->rejection.kind);
		if (disk->rejection.kind == DISK_INTACT)
			continue;
		bytes_write_u8(writer, (uint8_t)(disk->rejection.node - 1));
		bytes_write_u64(writer, disk->rejection.count);
	}
	bytes_write_u32(writer, record->alarm.raised_s);
	write_bool(writer, record->alarm.is_cleared);
	write_appendix(writer, record);
}

void read_node_record(struct bytes_reader *reader, struct node_record *ret_record)
{
	memset(ret_record, 0, sizeof(*ret_record));
	read_uuid(reader, &ret_record->mirror);
	ret_record->stamp = bytes_read_u64(reader);
	ret_record->generation = bytes_read_u64(reader);
	ret_record->decision = bytes_read_u64(reader);
	ret_record->disk_count = read_below(reader, RECORDED_DISKS + 1);
	for (unsigned i = 0; i < ret_record->disk_count; i++) {
		struct recorded_disk *disk = &ret_record->disks[i];

		read_uuid(reader, &disk->id);
		disk->is_in_sync = read_bool(reader);
		disk->is_leaving = read_bool(reader);
		disk->since_s = bytes_read_u64(reader);
		disk->receipt = bytes_read_u64(reader);
		disk->rejection.kind = (enum disk_fault_kind)read_below(reader, DISK_STALE + 1);
		if (disk->rejection.kind == DISK_INTACT)
			continue;
		disk->rejection.node = read_below(reader, SLOTS_MAX) + 1;
		disk->rejection.count = bytes_read_u64(reader);
	}
	ret_record->alarm.raised_s = bytes_read_u32(reader);
	ret_record->alarm.is_cleared = read_bool(reader);
	if (bytes_reader_left(reader) != 0)
		read_appendix(reader, ret_record);
}

void node_record_encode(const struct node_record *record, node_id_t node, uint64_t machine,
			uint8_t ret_sector[SECTOR_BYTES])
{
	uint8_t block[BLOCK_BYTES];
	struct bytes_writer writer;

	sector_begin(&writer, block, TITLE);
	bytes_write_u32(&writer, node);
	bytes_write_u64(&writer, machine);
	write_node_record(&writer, record);
	assert(!writer.failed);
	sector_seal(block);
	memcpy(ret_sector, block, SECTOR_BYTES);
}

struct owned_record {
	node_id_t node;
	uint64_t machine;
	struct node_record record;
};

static bool read_file(const uint8_t sector[SECTOR_BYTES], struct owned_record *ret_file)
{
	struct bytes_reader reader;

	if (!sector_open(&reader, sector, TITLE))
		return false;
	ret_file->node = bytes_read_u32(&reader);
	ret_file->machine = bytes_read_u64(&reader);
	read_node_record(&reader, &ret_file->record);
	return !reader.failed;
}

bool node_record_decode(const uint8_t sector[SECTOR_BYTES], node_id_t node, uint64_t machine,
			struct node_record *ret_record)
{
	struct owned_record file;

	if (!read_file(sector, &file))
		return false;
	if (file.node == NODE_NONE || (file.node == node && file.machine == machine))
		*ret_record = file.record;
	else if (horizon_is_ended(&file.record.horizon))
		*ret_record = (struct node_record){.mirror = file.record.mirror, .horizon = HORIZON_ENDED};
	else
		return false;
	return true;
}

bool node_record_decode_any(const uint8_t sector[SECTOR_BYTES], struct node_record *ret_record)
{
	struct owned_record file;

	if (!read_file(sector, &file))
		return false;
	*ret_record = file.record;
	return true;
}

static struct owned_record file_of(const uint8_t sector[SECTOR_BYTES], const struct uuid *mirror)
{
	struct owned_record file;

	if (!read_file(sector, &file) || !uuid_equal(&file.record.mirror, mirror))
		file = (struct owned_record){.node = NODE_NONE, .record.mirror = *mirror};
	return file;
}

void node_record_end(uint8_t sector[SECTOR_BYTES], const struct uuid *mirror)
{
	struct owned_record file = file_of(sector, mirror);

	file.record.horizon = HORIZON_ENDED;
	node_record_encode(&file.record, file.node, file.machine, sector);
}

void node_record_name(uint8_t sector[SECTOR_BYTES], const struct uuid *mirror, const char *name)
{
	struct owned_record file = file_of(sector, mirror);

	file.record.name = node_record_given_name(name);
	node_record_encode(&file.record, file.node, file.machine, sector);
}
