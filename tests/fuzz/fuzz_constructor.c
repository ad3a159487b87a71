/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A constructor string. */
#include "tests/fuzz/fuzz.h"

#include "protocol/kernel/constructor.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct constructor constructor;
	bool reconnects;
	const char *why = NULL;

	if (constructor_parse(data, size, &constructor, &reconnects, &why) != 0) {
		FUZZ_CHECK(why != NULL && *why != 0);
		return 0;
	}
	uint64_t region_sectors = constructor.region_size_sectors;

	FUZZ_CHECK(size == strlen(constructor.text) + reconnects);
	FUZZ_CHECK(memcmp(constructor.text, data, size) == 0);
	FUZZ_CHECK(region_sectors >= 2 && (region_sectors & (region_sectors - 1)) == 0);
	FUZZ_CHECK(constructor.regions > 0 && constructor.regions <= LOG_REGIONS_MAX);
	FUZZ_CHECK((constructor.regions - 1) * region_sectors < constructor.length_sectors);
	FUZZ_CHECK(constructor.regions * region_sectors >= constructor.length_sectors);
	return 0;
}
