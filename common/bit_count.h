/* SPDX-License-Identifier: GPL-2.0-or-later */
#ifndef COMMON_BIT_COUNT_H
#define COMMON_BIT_COUNT_H

#include <stdint.h>

/* __builtin_popcountll() can become a call into libgcc, which the core does not use. */
static inline unsigned bit_count(uint64_t bits)
{
	unsigned count = 0;

	for (; bits != 0; bits &= bits - 1)
		count++;
	return count;
}

#endif
