/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Plain bitmaps, as disks and table files store them: region r is bit r % 8 of byte r / 8. */
#ifndef COMMON_BITMAP_H
#define COMMON_BITMAP_H

#include "common/region_set.h"

/* Set bits first .. end - 1 to `value`. */
void bitmap_fill(uint8_t *bits, uint64_t first, uint64_t end, bool value);

/* Replace `set` with the regions below `count` whose bit equals `value`. */
void bitmap_collect(const uint8_t *bits, uint64_t count, bool value, struct region_set *set);

#endif
