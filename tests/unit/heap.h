/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checks that the heap in use stays level while a test repeats something. */
#ifndef TESTS_UNIT_HEAP_H
#define TESTS_UNIT_HEAP_H

#include <malloc.h>

#include "tests/unit/unit.h"

/* The freed blocks in glibc's cache of the thread count as used. */
#define HEAP_SLACK_BYTES 8192

static inline size_t heap_in_use(void)
{
	const struct mallinfo2 heap = mallinfo2();

	return heap.uordblks + heap.hblkhd;
}

/*
 * Compares the heap after `count` cycles and after three times as many. A sanitizer has an allocator of its own, and
 * then only the first third runs.
 */
static inline void assert_heap_is_level(void (*cycle_fn)(void *context, unsigned number), void *context,
					unsigned count)
{
	size_t heap[3] = {};

	for (unsigned third = 0; third < 3 && (third == 0 || heap[0] != 0); third++) {
		for (unsigned i = 0; i < count; i++)
			cycle_fn(context, third * count + i);
		heap[third] = heap_in_use();
		print_message("%u cycles: %zu bytes in use\n", (third + 1) * count, heap[third]);
	}
	assert_in_range(heap[2], 0, heap[0] + HEAP_SLACK_BYTES);
}

#endif
