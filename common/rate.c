/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "common/rate.h"

#include <string.h>

#include "common/ascii.h"
#include "common/number.h"

/* The unit as a power of two. Returns what follows it. */
static const char *read_unit(const char *text, unsigned *ret_shift)
{
	static const char prefixes[] = "KkMmGgTtPpEe";
	const char *prefix = *text == '\0' ? NULL : strchr(prefixes, *text);

	*ret_shift = 0;
	if (prefix != NULL) {
		*ret_shift = 10 * (unsigned)((prefix - prefixes) / 2 + 1);
		text += text[1] == 'i' || text[1] == 'I' ? 2 : 1;
	}
	if (ascii_begins_with(text, "bytes"))
		return text + strlen("bytes");
	return *text == 'B' || *text == 'b' ? text + 1 : text;
}

static bool parse_bytes(const char *text, const char *suffix, int64_t *ret_bytes)
{
	struct decimal number;
	unsigned shift;
	uint64_t bytes;

	text = decimal_read(text, &number);
	if (text == NULL)
		return false;
	text = read_unit(text + strspn(text, " "), &shift);
	if (strcmp(text, suffix) != 0 || (number.fraction_digits > 0 && shift == 0) ||
	    !decimal_scale(number, UINT64_C(1) << shift, &bytes) || bytes > RATE_MAX)
		return false;
	*ret_bytes = (int64_t)bytes;
	return true;
}

bool size_parse(const char *text, int64_t *ret_bytes)
{
	return parse_bytes(text, "", ret_bytes);
}

bool rate_parse(const char *text, int64_t *ret_bytes_per_second)
{
	return size_parse(text, ret_bytes_per_second) || parse_bytes(text, "/s", ret_bytes_per_second);
}
