/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "common/bitmap.h"

#include <string.h>

static void put(uint8_t *bits, uint64_t at, bool value)
{
	uint8_t bit = (uint8_t)(1u << at % 8);

	bits[at / 8] = (uint8_t)(value ? bits[at / 8] | bit : bits[at / 8] & ~bit);
}

void bitmap_fill(uint8_t *bits, uint64_t first, uint64_t end, bool value)
{
	for (; first < end && first % 8 != 0; first++)
		put(bits, first, value);
	for (; first < end && end % 8 != 0; end--)
		put(bits, end - 1, value);
	if (first < end)
		memset(bits + first / 8, value ? 0xff : 0, (end - first) / 8);
}

/* The first bit at or after `at` that equals `value`; `count` if there is none. */
static uint64_t find(const uint8_t *bits, uint64_t at, uint64_t count, bool value)
{
	for (; at < count; at = (at / 8 + 1) * 8) {
		unsigned rest = (uint8_t)(value ? bits[at / 8] : ~bits[at / 8]) >> at % 8;

		if (rest != 0) {
			at += (unsigned)__builtin_ctz(rest);
			break;
		}
	}
	return at < count ? at : count;
}

void bitmap_collect(const uint8_t *bits, uint64_t count, bool value, struct region_set *set)
{
	struct region_set_builder builder;

	region_set_clear(set);
	region_set_build_begin(&builder, set);
	for (uint64_t end = 0; end < count;) {
		uint64_t first = find(bits, end, count, value);

		end = find(bits, first, count, !value);
		region_set_build_run(&builder, first, end);
	}
	region_set_build_end(&builder);
}
