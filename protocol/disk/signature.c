/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "protocol/disk/signature.h"

#include <string.h>

#include "protocol/fields.h"

#define TITLE "mirrorlogd member, not an XFS log. Do not use"

enum { MAGIC_AT = 0, VERSION_AT = 8, LENGTH_AT = 12, TITLE_AT = 48, FORMAT_AT = 300, UUID_AT = 304 };

static void put_big_endian(uint8_t *bytes, uint32_t value)
{
	for (unsigned i = 0; i < sizeof(value); i++)
		bytes[i] = (uint8_t)(value >> (24 - 8 * i));
}

void signature_encode(const struct uuid *mirror, uint8_t *ret_sector)
{
	memset(ret_sector, 0, SECTOR_BYTES);
	put_big_endian(ret_sector + MAGIC_AT, 0xfeedbabe);
	put_big_endian(ret_sector + VERSION_AT, 2);
	put_big_endian(ret_sector + LENGTH_AT, SECTOR_BYTES);
	memcpy(ret_sector + TITLE_AT, TITLE, sizeof(TITLE));
	put_big_endian(ret_sector + FORMAT_AT, 1);
	memcpy(ret_sector + UUID_AT, mirror->bytes, sizeof(mirror->bytes));
}

bool signature_is_sector(const uint8_t *sector)
{
	return memcmp(sector + TITLE_AT, TITLE, sizeof(TITLE)) == 0;
}
