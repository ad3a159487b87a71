/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "protocol/disk/segments.h"

struct segments segments_of(uint64_t data_offset_bytes, uint64_t adopted_bytes, uint64_t size_bytes)
{
	uint64_t head_bytes = data_offset_bytes;

	if (adopted_bytes == 0)
		return (struct segments){1, {{0, 0, size_bytes}}};
	return (struct segments){size_bytes > adopted_bytes ? 3 : 2,
				 {{0, adopted_bytes - head_bytes, head_bytes},
				  {head_bytes, 0, adopted_bytes - head_bytes},
				  {adopted_bytes, adopted_bytes, size_bytes - adopted_bytes}}};
}

uint64_t segments_outer(struct segments segments, uint64_t inner_bytes)
{
	for (const struct segment *segment = segments.items; segment < segments.items + segments.count;
	     segment++)
		if (inner_bytes >= segment->inner_bytes &&
		    inner_bytes - segment->inner_bytes < segment->size_bytes)
			return segment->outer_bytes + inner_bytes - segment->inner_bytes;
	return inner_bytes;
}

uint64_t segments_inner(struct segments segments, uint64_t outer_bytes)
{
	const struct segment *segment = &segments.items[segments.count - 1];

	while (segment->outer_bytes > outer_bytes)
		segment--;
	return segment->inner_bytes + outer_bytes - segment->outer_bytes;
}
