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
	uint32_t busy_misses; /* this many misses in one second make the writer busy */
	uint64_t second_ns;   /* start of the second that is being counted */
	uint64_t misses;
	uint64_t load, previous_load; /* misses in this second and the last, weighted by duration */
	uint64_t written_ns;
	bool busy;
};

/* Returns the default size of an extent in regions, which is at least 1. */
uint32_t widening_extent_regions(uint64_t region_bytes, uint64_t regions);

/* Call for a write that needed no new mark. */
void widening_note_write(struct widening *widening, uint64_t now_ns);

void widening_note_misses(struct widening *widening, uint64_t now_ns, uint64_t count);

/* Call with the time that a mark took to store. A slow mark counts as further misses. */
void widening_note_wait(struct widening *widening, uint64_t now_ns, uint64_t waited_ns);

/* Returns how many extents to mark for the latest miss: a power of two, or 0 if the writer is not busy. */
uint32_t widening_extents(const struct widening *widening);

#endif
