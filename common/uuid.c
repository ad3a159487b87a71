/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "common/uuid.h"

#include <string.h>

#include <uuid/uuid.h>

bool uuid_equal(const struct uuid *a, const struct uuid *b)
{
	return memcmp(a->bytes, b->bytes, sizeof(a->bytes)) == 0;
}

bool uuid_is_zero(const struct uuid *uuid)
{
	static const struct uuid zero;

	return uuid_equal(uuid, &zero);
}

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
