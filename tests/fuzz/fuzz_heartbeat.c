/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The first byte selects the state of the disk's superblock. Records follow: one byte that selects a sector in the blocks of four
 * nodes, then that sector. Bit 7 of the byte gives the sector a valid checksum, which a fuzzer would never find.
 */
#include "tests/fuzz/fuzz.h"

#include "protocol/disk/heartbeat.h"

#define NODES	4
#define SECTORS (NODES * HEARTBEAT_NODE_BYTES / SECTOR_BYTES)

static void fill_disk(const uint8_t *data, size_t size, uint8_t *bytes)
{
	while (size > 1) {
		uint8_t *sector = bytes + data[0] % SECTORS * SECTOR_BYTES;
		size_t part = size - 1 < SECTOR_BYTES ? size - 1 : SECTOR_BYTES;

		memcpy(sector, data + 1, part);
		if ((data[0] & 0x80) != 0)
			sector_seal(sector);
		data += 1 + part;
		size -= 1 + part;
	}
}

/* A decoded heartbeat survives encoding, and satisfies its own receipt. */
static void check_round_trip(const struct superblock *label, node_id_t node,
			     const struct heartbeat *heartbeat)
{
	static uint8_t bytes[SUPERBLOCK_AREA_BYTES];
	const struct heartbeat_receipt receipt = {.disk = heartbeat->disk, .number = heartbeat->count};
	struct heartbeat previous = *heartbeat;
	struct heartbeats heartbeats;
	const struct heartbeat *again = &heartbeats.nodes[node - 1].newest;

	memset(bytes, 0, NODES * HEARTBEAT_NODE_BYTES);
	previous.count--; /* without its predecessor a heartbeat shows a rollback */
	heartbeat_encode(&previous, node, bytes + heartbeat_block_offset(node, previous.count));
	heartbeat_encode(heartbeat, node, bytes + heartbeat_block_offset(node, heartbeat->count));
	heartbeats_init(&heartbeats, label, bytes);
	FUZZ_CHECK(heartbeats.fault.kind == DISK_INTACT && heartbeats.nodes[node - 1].stored == 2);
	FUZZ_CHECK(again->count == heartbeat->count);
	FUZZ_CHECK(again->boot == heartbeat->boot && again->active == heartbeat->active);
	FUZZ_CHECK(memcmp(again->pairs, heartbeat->pairs, sizeof(again->pairs)) == 0);
	FUZZ_CHECK(!heartbeats_lack_count(&heartbeats, node, &receipt));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static uint8_t bytes[SUPERBLOCK_AREA_BYTES];
	struct superblock label = {.name = "data",
				   .mirror = {{9}},
				   .generation = 129,
				   .source = 1,
				   .slots = NODES};
	struct heartbeats first, second;

	if (size == 0)
		return 0;
	label.legs[0].state = data[0] % 2 == 0 ? LEG_BUILDING : LEG_GOOD;
	superblock_list_legs(&label, LEGS_MIN);
	label.legs[0].disk.bytes[0] = 1;
	label.legs[1].disk.bytes[0] = 2;
	FUZZ_CHECK(superblock_lay_out(&label, UINT64_C(1) << 30) == 0);
	memset(bytes, 0, NODES * HEARTBEAT_NODE_BYTES);
	superblock_encode(&label, bytes);
	fill_disk(data + 1, size - 1, bytes);
	heartbeats_init(&first, &label, bytes);
	/* A second read of an unchanged disk confirms the first. */
	second = first;
	heartbeats_update(&second, bytes, NODES);
	FUZZ_CHECK(disk_faults_are_equal(&first.fault, &second.fault));
	FUZZ_CHECK(first.generation == second.generation);
	if (first.fault.kind != DISK_INTACT) {
		FUZZ_CHECK(first.fault.node >= 1 && first.fault.node <= NODES);
		FUZZ_CHECK(heartbeats_judge(&first, &second).kind == first.fault.kind);
		FUZZ_CHECK(heartbeats_judge_returning(&first, &second).kind != DISK_INTACT);
	}
	for (node_id_t node = 1; node <= NODES; node++) {
		FUZZ_CHECK(first.nodes[node - 1].stored <= BLOCKS_PER_NODE);
		if (first.nodes[node - 1].newest.count > 0)
			check_round_trip(&label, node, &first.nodes[node - 1].newest);
	}
	return 0;
}
