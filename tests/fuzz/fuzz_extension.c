/* SPDX-License-Identifier: GPL-2.0-or-later */
/* An extension has one encoding, and in sector 1 it counts only beside the sector 0 that it was written for. */
#include "tests/fuzz/fuzz.h"

#include "protocol/extension.h"
#include "protocol/fields.h"

#define SECTOR_ROOM (SECTOR_CHECKSUM_OFFSET - SECTOR_TITLE_BYTES - sizeof(uint64_t))

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	uint8_t block[2 * SECTOR_BYTES] = {0};
	struct extension extension;
	struct bytes_reader reader;
	struct bytes_writer again;

	bytes_reader_init(&reader, data, size);
	extension_read(&reader, &extension);
	if (reader.failed)
		return 0;
	bytes_writer_init(&again);
	extension_write(&again, &extension);
	FUZZ_CHECK(again.size == size - bytes_reader_left(&reader) &&
		   memcmp(again.bytes, data, again.size) == 0);
	if (again.size <= SECTOR_ROOM) {
		sector_seal(block);
		extension_sector_encode(&extension, block);
		FUZZ_CHECK(extension_sector_accept(block) == (extension.features.incompatible == 0));
		block[0] = 1;
		sector_seal(block);
		FUZZ_CHECK(extension_sector_accept(block));
	}
	bytes_writer_fini(&again);
	return 0;
}
