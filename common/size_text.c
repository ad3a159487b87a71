/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "common/size_text.h"

#include <stdio.h>

const char *size_text(unsigned long long bytes, char ret_text[SIZE_TEXT_BYTES])
{
	static const char *const units[] = {"bytes", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"};
	unsigned unit = 0, tenths;

	while (bytes >> (10 * unit) >= 1024)
		unit++;
	tenths = (unsigned)(((unsigned __int128)bytes * 10 >> (10 * unit)) % 10);
	if (tenths == 0)
		(void)snprintf(ret_text, SIZE_TEXT_BYTES, "%llu %s", bytes >> (10 * unit), units[unit]);
	else
		(void)snprintf(ret_text, SIZE_TEXT_BYTES, "%llu.%u %s", bytes >> (10 * unit), tenths,
			       units[unit]);
	return ret_text;
}
