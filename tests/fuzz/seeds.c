/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Inputs from which the fuzzers of binary formats begin, made by the encoders, so that they never grow old.
 *
 *   seeds NAME DIR    write those of fuzz_NAME into DIR; none for a name that is not known here
 */
#include "tests/fuzz/fuzz.h"

#include "protocol/cluster/external_frame.h"
#include "protocol/cluster/frame.h"
#include "protocol/disk/heartbeat.h"
#include "protocol/disk/log_legs.h"
#include "protocol/disk/transit.h"
#include "protocol/fields.h"
#include "protocol/local/route_plan.h"
#include "tests/unit/frame_samples.h"
#include "tests/unit/superblock_samples.h"

static const char *directory;

static void write_seed(const char *name, const void *bytes, size_t size)
{
	char path[4096];

	snprintf(path, sizeof(path), "%s/seed-%s", directory, name);
	FILE *file = fopen(path, "wb");

	if (!file || fwrite(bytes, 1, size, file) != size || fclose(file) != 0) {
		perror(path);
		exit(1);
	}
}

static struct superblock make_label(void)
{
	struct superblock label = {.name = "data", .generation = 2, .mirror = {{1}}, .slots = 3};

	superblock_list_legs(&label, LEGS_MIN);
	label.legs[0].disk.bytes[0] = 1;
	label.legs[1].disk.bytes[0] = 2;
	FUZZ_CHECK(superblock_lay_out(&label, UINT64_C(10) << 30) == 0);
	return label;
}

/* Two ballots, of which the lower one has an accept record. */
static void write_ballots(void)
{
	struct superblock current = sample_superblock(epoch(4));
	struct superblock low = sample_proposal(&current, 1, 1, 1), high = sample_proposal(&current, 2, 1, 0);
	struct accept_record accepted = {low.generation, sample_failed(epoch(5), 0, 1)};
	uint8_t bytes[1 + 2 * BLOCK_BYTES] = {15};

	superblock_encode(&current, bytes + 1);
	write_seed("decided", bytes, 1 + SECTOR_BYTES);
	superblock_encode(&low, bytes + 1);
	superblock_encode(&high, bytes + 1 + SECTOR_BYTES);
	accepted.next.proposal = low.proposal;
	accept_encode(&accepted, bytes + 1);
	write_seed("ballots", bytes, 1 + 4 * SECTOR_BYTES);
}

/* Four legs, of which one replaces another, and a ballot that removes a leg and fails a second one. */
static void write_more_legs(void)
{
	struct superblock current = sample_with_legs(epoch(4), LEGS), proposal;
	struct accept_record accepted;
	uint8_t bytes[1 + 2 * BLOCK_BYTES] = {15};

	current.legs[3].state = LEG_BUILDING;
	current.legs[3].replaces = leg_bit(0);
	superblock_encode(&current, bytes + 1);
	write_seed("four-legs", bytes, 1 + SECTOR_BYTES);
	proposal = sample_proposal(&current, 1, 1, 0);
	proposal.proposal.removes = true;
	proposal.proposal.others = leg_bit(2);
	proposal.generation = generation_of_ballot(current.generation, 1, leg_bit(1), 1);
	accepted = (struct accept_record){proposal.generation, proposal};
	accepted.next.generation = epoch(5);
	superblock_apply(&accepted.next, &proposal.proposal, 1, true);
	superblock_encode(&proposal, bytes + 1 + SECTOR_BYTES);
	accept_encode(&accepted, bytes + 1);
	write_seed("removal", bytes, 1 + 3 * SECTOR_BYTES);
}

static void write_source_move(void)
{
	struct superblock proposal = sample_superblock(generation_of_ballot(epoch(4), 1, FIRST_LEGS, 1));
	struct accept_record accepted;
	uint8_t bytes[1 + BLOCK_BYTES] = {15};

	proposal.proposal = (struct leg_change){.wanted = true,
						.leg = 1,
						.state = LEG_GOOD,
						.disk = proposal.legs[1].disk,
						.moves_source = true};
	accepted = (struct accept_record){proposal.generation, proposal};
	accepted.next.generation = epoch(5);
	superblock_apply(&accepted.next, &proposal.proposal, 1, false);
	superblock_encode(&proposal, bytes + 1);
	accept_encode(&accepted, bytes + 1);
	FUZZ_CHECK(accept_decode(bytes + 1, &accepted) && accepted.next.proposal.moves_source);
	write_seed("source-move", bytes, 1 + 3 * SECTOR_BYTES);
}

static void write_log_legs(void)
{
	const struct log_legs record = {0, 1000, 8, 3, 1, {9, 6, 13}, {4, 0, 0}, {5}, true};
	uint8_t sector[LOG_LEGS_SECTOR_BYTES] = {0};

	log_legs_encode(&record, sector);
	write_seed("record", sector, sizeof(sector));
}

static void write_transits(void)
{
	struct transit transit = {.name = "data",
				  .head_bytes = 1 << 20,
				  .copy_bytes = 1 << 30,
				  .next_bytes = 1 << 30,
				  .end_bytes = 1 << 30};
	uint8_t block[BLOCK_BYTES];

	transit_encode(&transit, block);
	write_seed("adopting", block, SECTOR_BYTES);
	transit.step = TRANSIT_SHIFTING;
	transit.parked_bytes = 1 << 20;
	transit.is_lacking = true;
	transit_encode(&transit, block);
	write_seed("shifting", block, SECTOR_BYTES);
}

static void write_labels(void)
{
	static const uint8_t lay_out[1 + 8 + 8 + 4 + 1] = {0, 0,   0, 0, 64, 0, 0, 0, 0,  0, 0,
							   0, 128, 0, 0, 0,  0, 0, 0, 16, 0, 3};
	uint8_t bytes[1 + 2 * BLOCK_BYTES] = {3};
	struct superblock label = make_label();

	superblock_encode(&label, bytes + 1);
	write_seed("one-copy", bytes, 1 + SECTOR_BYTES);
	label.generation++;
	label.legs[1].state = LEG_BUILDING;
	label.proposal = (struct leg_change){.wanted = true, .leg = 1, .state = LEG_OUT};
	superblock_encode(&label, bytes + 1 + SECTOR_BYTES);
	write_seed("two-copies", bytes, 1 + 2 * SECTOR_BYTES);
	bytes[1 + SECTOR_BYTES + 300] = 1;
	write_seed("unknown-field", bytes, 1 + 2 * SECTOR_BYTES);
	write_seed("lay-out", lay_out, sizeof(lay_out));
	write_ballots();
	write_more_legs();
	write_source_move();
}

static void write_areas(void)
{
	static const uint8_t bitmap[] = {2, 1, 0xff, 0x70, 0xff, 0xff, 0x0f, 0,	   0x81, 0,
					 0, 0, 0,    0,	   0,	 0,    0,    0xfe, 0xff};
	struct slot_header header = {.state = SLOT_IN_USE, .life = 1, .lock = {.first = 5, .count = 6}};
	uint8_t bytes[1 + BLOCK_BYTES] = {0};

	header.adopted[1] = 7;
	slot_header_encode(&header, 3, bytes + 1);
	write_seed("header", bytes, 1 + SECTOR_BYTES);
	write_seed("bitmap", bitmap, sizeof(bitmap));
}

static void write_node_records(void)
{
	struct node_record record = {.stamp = 3, .generation = 4, .boot = 5, .horizon = {4, {7, 5}}};
	uint8_t sector[SECTOR_BYTES];

	while (record.disk_count < RECORDED_DISKS)
		record.disks[record.disk_count++] = (struct recorded_disk){.is_in_sync = true,
									   .rejection = {DISK_STALE, 1, 6}};
	node_record_encode(&record, 1, 2, sector);
	write_seed("largest", sector, sizeof(sector));
}

static void write_frames(void)
{
	struct record records[] = {
	    {.type = RECORD_NODE, .node = {.machine = 1, .boot = 2}},
	    {.type = RECORD_MIRROR, .mirror = {.regions = 1000, .lock = {1, 2}, .request = {.wanted = true}}},
	    {.type = RECORD_GONE},
	    {.type = RECORD_MARKS},
	    {.type = RECORD_RESYNC},
	    {.type = RECORD_DEAD, .dead = {.node = 1, .boot = 2}},
	    {.type = RECORD_COPYING, .copying = {.paused = true}},
	    {.type = RECORD_COMPLETE, .complete = {.members = {1, 2, 3}, .count = 3}},
	    {.type = RECORD_OPTIONS, .options = {60, 30, 10000, "/sbin/fence", 7}},
	    {.type = RECORD_FEATURES},
	    {.type = RECORD_STANDING},
	    {.type = RECORD_VISIBILITY},
	    {.type = RECORD_INQUIRY},
	    {.type = RECORD_RESERVATION},
	    {.type = RECORD_DRAINED},
	    {.type = RECORD_PROGRESS},
	    {.type = RECORD_FROZEN},
	    {.type = RECORD_REFUSAL},
	    {.type = RECORD_ROLE, .role.role = ROLE_STANDBY},
	    {.type = RECORD_OUTAGE, .outage = {{{1}}, {"", "write error"}, "no disk", "too small", 2, 2, 1}},
	    {.type = RECORD_LATENCY,
	     .latency = {.behind = {2}, .loaded = 1, .successors = 2, .generation = 3}},
	    {.type = RECORD_REMEMBERED,
	     .remembered.record = {.disk_count = 2, .boot = 5, .horizon = {4, {7, 5}}}},
	};
	struct bytes_writer one, all;

	region_set_add_range(&records[3].regions.added, 10, 1000000);
	region_set_add(&records[4].regions.removed, 5);
	bytes_writer_init(&one);
	bytes_writer_init(&all);
	frame_begin(&all);
	for (size_t i = 0; i < sizeof(records) / sizeof(records[0]); i++) {
		frame_begin(&one);
		frame_put(&one, &records[i]);
		frame_put(&all, &records[i]);
		write_seed(record_name(records[i].type), one.bytes, one.size);
		record_fini(&records[i]);
	}
	write_seed("all", all.bytes, all.size);
	frame_begin(&all);
	for (size_t i = 0; i < sizeof(MORE_LEGS_RECORDS) / sizeof(MORE_LEGS_RECORDS[0]); i++)
		frame_put(&all, &MORE_LEGS_RECORDS[i]);
	write_seed("more-legs", all.bytes, all.size);
	bytes_writer_fini(&one);
	bytes_writer_fini(&all);
}

/* Both heartbeats of node 1, on the disk that fuzz_heartbeat.c expects. */
static void write_heartbeats(void)
{
	struct heartbeat heartbeat = {.disk = {{1}},
				      .pairs = {{7, {{{2}}, 6}}, {0}, {5, {{{4}}, 4}}},
				      .active = true};
	uint8_t bytes[1 + 2 * (1 + SECTOR_BYTES)] = {1}, block[BLOCK_BYTES];

	for (size_t i = 0; i < 2; i++) {
		uint8_t *record = bytes + 1 + i * (1 + SECTOR_BYTES);

		heartbeat.count = 8 + i;
		heartbeat_encode(&heartbeat, 1, block);
		record[0] = (uint8_t)(0x80 | (8 * i + 7));
		memcpy(record + 1, block + HEARTBEAT_OFFSET, SECTOR_BYTES);
	}
	write_seed("two-heartbeats", bytes, sizeof(bytes));
}

static void write_region_sets(void)
{
	struct region_set set = REGION_SET_EMPTY;
	struct bytes_writer writer;

	region_set_add(&set, 5);
	region_set_add_range(&set, 300, 1000000);
	bytes_writer_init(&writer);
	bytes_write_u8(&writer, 0);
	region_set_serialize(&set, &writer);
	write_seed("form", writer.bytes, writer.size);
	bytes_writer_fini(&writer);
	region_set_fini(&set);
}

static void write_route_results(void)
{
	const struct route_runs runs = {2, {{1, 2}, {7, 3}}};
	char text[ROUTE_TEXT_BYTES];

	route_result_format(&(struct route_result){true, runs, "dm-switch is missing"}, text);
	write_seed("unspread", text, strlen(text));
}

static void write_extensions(void)
{
	static const uint8_t records[] = {7, 0, 2, 0, 'h', 'i', 8, 0, 0, 0};
	struct extension extension = {.features.compatible = 3,
				      .records = records,
				      .records_bytes = sizeof(records)};
	struct bytes_writer writer;

	bytes_writer_init(&writer);
	extension_write(&writer, &extension);
	write_seed("records", writer.bytes, writer.size);
	bytes_writer_clear(&writer);
	extension.features.incompatible = 1;
	extension_write(&writer, &extension);
	write_seed("incompatible", writer.bytes, writer.size);
	bytes_writer_fini(&writer);
}

/* One record of each type, from a table that has joined. */
static void write_external_frames(void)
{
	struct external_record record = {.type = XR_JOIN, .uuid = "u", .table = 1, .value = 2};
	struct bytes_writer writer;

	record.geometry = (struct log_geometry){.length_sectors = 1024, .region_sectors = 8, .leg_count = 2};
	region_set_add_range(&record.regions, 3, 9);
	bytes_writer_init(&writer);
	external_frame_begin(&writer);
	for (unsigned type = XR_TYPES_END - 1; type > 0; type--) {
		record.type = XR_JOIN;
		external_frame_put(&writer, &record, NULL);
		record.type = (enum external_record_type)type;
		external_frame_put(&writer, &record, &record.regions);
	}
	write_seed("all", writer.bytes, writer.size);
	bytes_writer_fini(&writer);
	region_set_fini(&record.regions);
}

int main(int argc, char **argv)
{
	static const struct {
		const char *name;
		void (*write)(void);
	} formats[] = {
	    {"area", write_areas},
	    {"extension", write_extensions},
	    {"external_frame", write_external_frames},
	    {"frame", write_frames},
	    {"heartbeat", write_heartbeats},
	    {"node_record", write_node_records},
	    {"region_set", write_region_sets},
	    {"route_result", write_route_results},
	    {"superblock", write_labels},
	    {"log_legs", write_log_legs},
	    {"transit", write_transits},
	};

	if (argc != 3) {
		fprintf(stderr, "Usage: seeds NAME DIR\n");
		return 2;
	}
	directory = argv[2];
	for (size_t i = 0; i < sizeof(formats) / sizeof(formats[0]); i++) {
		if (strcmp(formats[i].name, argv[1]) == 0)
			formats[i].write();
	}
	return 0;
}
