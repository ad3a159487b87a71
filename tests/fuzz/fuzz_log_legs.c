/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The record of legs on a log device. It gets a valid checksum, which a fuzzer would never find. */
#include "tests/fuzz/fuzz.h"

#include <xxhash.h>

#include "protocol/disk/log_legs.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	uint8_t sector[LOG_LEGS_SECTOR_BYTES] = {0};
	struct log_legs record,
	    table = {.length_sectors = 8, .region_sectors = 8, .leg_count = 3, .legs = {5, 0, 6}};
	struct log_legs_verdict verdict;

	memcpy(sector, data, size < sizeof(sector) ? size : sizeof(sector));
	bytes_put_u64(sector + sizeof(sector) - 8, XXH3_64bits(sector, sizeof(sector) - 8));
	if (!log_legs_decode(sector, 1, &record))
		return 0;
	FUZZ_CHECK(log_legs_suspect(&record, &table, size % 2).failed >> 3 == 0);
	verdict = log_legs_judge(&record, false, &table);
	FUZZ_CHECK(verdict.first == FIRST_LEG_ACCEPTED || (verdict.complete & leg_mask_further(3)) != 0);
	FUZZ_CHECK(((table.incomplete.uncopied | table.incomplete.outdated) & ~leg_mask_further(3)) == 0);
	log_legs_encode(&table, sector);
	FUZZ_CHECK(log_legs_decode(sector, 1, &record) && record.removed_count == table.removed_count);
	return 0;
}
