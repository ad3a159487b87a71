/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "common/printable.h"

#include <stdint.h>
#include <stdio.h>
#include <string.h>

#define ESCAPE_CHARS 4 /* \xNN */

/* The length of the UTF-8 character at `bytes` (RFC 3629), or 0 if it is invalid or a control character. */
static size_t printable_length(const uint8_t *bytes)
{
	/* Lower values are overlong encodings or, below 0xa0, C1 controls. */
	static const uint32_t minimum[] = {[2] = 0xa0, [3] = 0x800, [4] = 0x10000};
	size_t length = bytes[0] >= 0xf0 ? 4 : bytes[0] >= 0xe0 ? 3 : 2;
	uint32_t code = bytes[0] & (0x7fU >> length);

	if (bytes[0] < 0x80)
		return bytes[0] >= 0x20 && bytes[0] != 0x7f ? 1 : 0;
	if (bytes[0] < 0xc0 || bytes[0] > 0xf4)
		return 0;
	for (size_t i = 1; i < length; i++) {
		if ((bytes[i] & 0xc0) != 0x80)
			return 0;
		code = code << 6 | (bytes[i] & 0x3fU);
	}
	if (code < minimum[length] || code > 0x10ffff || (code >= 0xd800 && code <= 0xdfff))
		return 0;
	return length;
}

const char *printable(const char *text, char *ret_text, size_t size_bytes)
{
	const uint8_t *bytes = (const uint8_t *)text;
	size_t used = 0;

	while (*bytes != 0) {
		size_t length = printable_length(bytes);

		if (used + (length == 0 ? ESCAPE_CHARS : length) >= size_bytes)
			break;
		if (length == 0) {
			(void)snprintf(ret_text + used, size_bytes - used, "\\x%02x", *bytes++);
			used += ESCAPE_CHARS;
		} else {
			memcpy(ret_text + used, bytes, length);
			bytes += length;
			used += length;
		}
	}
	ret_text[used] = '\0';
	return ret_text;
}
