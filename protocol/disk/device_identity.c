/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "protocol/disk/device_identity.h"

#include <string.h>
#include <xxhash.h>

device_identity_t device_identity(enum identity_kind kind, const char *name, uint64_t offset_sectors)
{
	return kind == IDENTITY_NONE ? 0 : XXH3_64bits_withSeed(name, strlen(name), offset_sectors) << 2 | kind;
}
