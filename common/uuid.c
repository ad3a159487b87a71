/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "common/uuid.h"

#include <string.h>

#include <uuid/uuid.h>

void uuid_format(const struct uuid *uuid, char ret_text[UUID_TEXT_BYTES])
{
	uuid_unparse_lower(uuid->bytes, ret_text);
}

bool uuid_from_text(const char *text, struct uuid *ret_uuid)
{
	char canonical[UUID_TEXT_BYTES];
	struct uuid uuid;

	if (uuid_parse(text, uuid.bytes) != 0)
		return false;
	/* libuuid also accepts upper case. */
	uuid_format(&uuid, canonical);
	if (strcmp(text, canonical) != 0)
		return false;
	*ret_uuid = uuid;
	return true;
}
