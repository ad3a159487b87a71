/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "common/rate.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define DIGITS "0123456789"

/* The unit as a power of two. Returns false if `text` is not a unit. */
static bool parse_unit(const char *text, unsigned *ret_shift)
{
	static const char prefixes[] = "KkMmGgTt";
	const char *prefix = *text == '\0' ? NULL : strchr(prefixes, *text);

	*ret_shift = 0;
	if (prefix != NULL) {
		*ret_shift = 10 * (unsigned)((prefix - prefixes) / 2 + 1);
		text += text[1] == 'i' || text[1] == 'I' ? 2 : 1;
	}
	if (*text == 'B' || *text == 'b')
		text++;
	return *text == '\0';
}

/* 0.DIGITS of a unit, rounded down. */
static uint64_t fraction_bytes(const char *digits, size_t count, unsigned shift)
{
	uint64_t bytes = 0;

	while (count > 0)
		bytes = (bytes + ((uint64_t)(digits[--count] - '0') << shift)) / 10;
	return bytes;
}

bool rate_parse(const char *text, int64_t *ret_bytes_per_second)
{
	size_t decimals = 0;
	unsigned shift;
	uint64_t bytes;
	char *end;

	if (strspn(text, DIGITS) == 0)
		return false;
	errno = 0;
	bytes = strtoull(text, &end, 10);
	if (*end == '.') {
		decimals = strspn(++end, DIGITS);
		if (decimals == 0)
			return false;
	}
	if (errno != 0 || !parse_unit(end + decimals, &shift) || bytes > (uint64_t)RATE_MAX >> shift ||
	    (decimals > 0 && shift == 0))
		return false;
	bytes = (bytes << shift) + fraction_bytes(end, decimals, shift);
	/* A tiny rate must not become 0, which means no limit. */
	if (bytes > RATE_MAX || (bytes == 0 && strspn(end, "0") < decimals))
		return false;
	*ret_bytes_per_second = (int64_t)bytes;
	return true;
}
