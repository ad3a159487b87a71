/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "tests/sim/areas.h"

#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "common/memory.h"

#ifdef __SANITIZE_ADDRESS__
#include <sanitizer/asan_interface.h>
#else
#define ASAN_POISON_MEMORY_REGION(bytes, size)	 ((void)0)
#define ASAN_UNPOISON_MEMORY_REGION(bytes, size) ((void)0)
#endif

static struct area *unused;

/* The blank pages of a mapping all share one page of memory. An access past the end faults. */
static struct area *area_new(void)
{
	struct area *area = memory_new(sizeof(*area));

	area->bytes = mmap(NULL, 2 * SUPERBLOCK_AREA_BYTES, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	if (area->bytes == MAP_FAILED ||
	    mprotect(area->bytes, SUPERBLOCK_AREA_BYTES, PROT_READ | PROT_WRITE) != 0)
		abort();
	return area;
}

uint8_t *areas_add(struct area **list, size_t used_bytes)
{
	struct area *area = unused != NULL ? unused : area_new();

	unused = area->next;
	area->next = *list;
	area->used_bytes = used_bytes;
	*list = area;
	ASAN_UNPOISON_MEMORY_REGION(area->bytes, SUPERBLOCK_AREA_BYTES);
	return area->bytes;
}

void areas_release(struct area *list)
{
	while (list != NULL) {
		struct area *area = list;

		list = area->next;
		memset(area->bytes, 0, area->used_bytes);
		ASAN_POISON_MEMORY_REGION(area->bytes, SUPERBLOCK_AREA_BYTES);
		area->next = unused;
		unused = area;
	}
}
