/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "protocol/disk/device_identity.h"

#include <string.h>
#include <xxhash.h>

device_identity_t device_identity(enum identity_kind kind, const char *name, uint64_t offset_sectors)
{
	return kind == IDENTITY_NONE ? 0
				     : XXH3_64bits_withSeed(name, strlen(name), offset_sectors) << 2 | kind;
}

void table_identities_write(struct bytes_writer *writer, const struct table_identities *identities)
{
	for (unsigned leg = 0; leg < TARGET_LEGS_MAX; leg++)
		bytes_write_u64(writer, identities->legs[leg]);
	bytes_write_u64(writer, identities->log);
}

void table_identities_read(struct bytes_reader *reader, struct table_identities *ret_identities)
{
	for (unsigned leg = 0; leg < TARGET_LEGS_MAX; leg++)
		ret_identities->legs[leg] = bytes_read_u64(reader);
	ret_identities->log = bytes_read_u64(reader);
}
