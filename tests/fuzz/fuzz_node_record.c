/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The file of node 1 on machine 2. It gets a valid checksum, which a fuzzer would never find. */
#include "tests/fuzz/fuzz.h"

#include "protocol/node_record.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	uint8_t file[BLOCK_BYTES] = {0}, first[SECTOR_BYTES], second[SECTOR_BYTES];
	struct node_record record = {.stamp = 0}, again;

	if (size == 0)
		return 0;
	memcpy(file, data, size < SECTOR_BYTES ? size : SECTOR_BYTES);
	sector_seal(file);
	if (node_record_decode(file, 1, 2, &record)) {
		const struct horizon own = node_record_own_horizon(&record);
		const struct horizon here = horizon_merge(&own, &record.horizon);
		const struct horizon there = horizon_merge(&record.horizon, &own);

		/* Otherwise two nodes could correct each other for ever. */
		FUZZ_CHECK(horizon_equal(&here, &there));
		node_record_encode(&record, 1, 2, first);
		FUZZ_CHECK(node_record_decode(first, 1, 2, &again));
		node_record_encode(&again, 1, 2, second);
		FUZZ_CHECK(memcmp(first, second, SECTOR_BYTES) == 0);
	}
	node_record_end(file, &record.mirror);
	FUZZ_CHECK(node_record_decode(file, 1, 2, &again) && horizon_is_ended(&again.horizon));
	FUZZ_CHECK(again.stamp == record.stamp && again.disk_count == record.disk_count);
	return 0;
}
