/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides when a node marks whole groups of regions instead of single regions. Such a group is called an
 * extent; it is aligned, and normally has 64 MiB. The decision depends on the rate of misses, which are
 * written regions that need a new mark. A busy writer with a large working set would otherwise miss on nearly
 * every write.
 */
#ifndef DAEMON_CORE_WIDENING_H
#define DAEMON_CORE_WIDENING_H

#include <stdint.h>

#define WIDENING_MISSES_DEFAULT 32

/*
 * The rate at which a node needs new marks. The caller sets `busy_misses`, and initializes all other fields
 * with zeroes.
 */
struct widening {
	uint32_t busy_misses; /* a writer that needs this many new marks in one second is busy */
	uint64_t second_ns;   /* the start of the second in which new marks are being counted */
	uint64_t misses;
	/*
	 * The number of new marks in this second and in the previous one. A mark that was slow to store
	 * counts several times.
	 */
	uint64_t load, previous_load;
	uint64_t written_ns;
	bool busy;
};

/* Returns the default number of regions that are marked together as one extent; at least 1. */
uint32_t widening_extent_regions(uint64_t region_bytes, uint64_t regions);

/* Notes a write whose region was already marked. A writer stops counting as busy if its writes pause. */
void widening_note_write(struct widening *widening, uint64_t now_ns);

void widening_note_misses(struct widening *widening, uint64_t now_ns, uint64_t count);

/*
 * Notes that a new mark took `waited_ns` to store. A slow mark counts as several in the rate of new marks,
 * which decides whether whole groups of regions are marked at once.
 */
void widening_note_wait(struct widening *widening, uint64_t now_ns, uint64_t waited_ns);

/*
 * Returns how many groups of regions (extents) to mark at once for the latest write that needs a new mark.
 * The result is a power of two, or 0 if new marks are so rare that single regions should be marked.
 */
uint32_t widening_extents(const struct widening *widening);

#endif
