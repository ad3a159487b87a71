/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "common/number.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define DIGITS "0123456789"

const char *decimal_read(const char *text, struct decimal *ret_number)
{
	char *end;

	if (strspn(text, DIGITS) == 0)
		return NULL;
	errno = 0;
	*ret_number = (struct decimal){.whole = strtoull(text, &end, 10), .fraction = ""};
	if (errno != 0)
		return NULL;
	if (*end != '.')
		return end;
	ret_number->fraction = ++end;
	ret_number->fraction_digits = strspn(end, DIGITS);
	return ret_number->fraction_digits == 0 ? NULL : end + ret_number->fraction_digits;
}

bool decimal_scale(struct decimal number, uint64_t unit, uint64_t *ret_value)
{
	unsigned __int128 value = 0;

	for (size_t i = number.fraction_digits; i > 0; i--)
		value = (value + (unsigned __int128)unit * (unsigned)(number.fraction[i - 1] - '0')) / 10;
	value += (unsigned __int128)number.whole * unit;
	if (value > UINT64_MAX || (value == 0 && strspn(number.fraction, "0") < number.fraction_digits))
		return false;
	*ret_value = (uint64_t)value;
	return true;
}

bool number_parse(const char *text, uint64_t max, uint64_t *ret_number)
{
	struct decimal number;
	const char *end = decimal_read(text, &number);

	if (end == NULL || *end != '\0' || number.fraction_digits > 0 || number.whole > max)
		return false;
	*ret_number = number.whole;
	return true;
}
