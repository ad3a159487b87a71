/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Distinguishes a busy writer from a sparse one by its misses, which are the written regions that need a new
 * mark. A busy writer with a large working set misses on nearly every write, so its marks are widened to
 * extents: aligned groups of regions, normally of 64 MiB.
 */
#ifndef DAEMON_CORE_WIDENING_H
#define DAEMON_CORE_WIDENING_H

#include <stdint.h>

#define WIDENING_MISSES_DEFAULT 32

/* The caller sets `busy_misses`, and initializes all other fields with zeroes. */
struct widening {
	uint32_t busy_misses; /* a writer that needs this many new marks in one second is busy */
	uint64_t second_ns;   /* start of the second that is being counted */
	uint64_t misses;
	/* The new marks in this second and in the previous one. A slow mark counts several times. */
	uint64_t load, previous_load;
	uint64_t written_ns;
	bool busy;
};

/* Returns the default number of regions that are marked together as one extent; at least 1. */
uint32_t widening_extent_regions(uint64_t region_bytes, uint64_t regions);

/* Call for a write that needed no new mark. */
void widening_note_write(struct widening *widening, uint64_t now_ns);

void widening_note_misses(struct widening *widening, uint64_t now_ns, uint64_t count);

/* Call with the time that a mark took to store. A slow mark counts as several in the rate of new marks. */
void widening_note_wait(struct widening *widening, uint64_t now_ns, uint64_t waited_ns);

/*
 * Returns how many extents (groups of regions) to mark for the latest write that needs a new mark: a power of
 * two, or 0 if the writer is not busy.
 */
uint32_t widening_extents(const struct widening *widening);

#endif
