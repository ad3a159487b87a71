/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "common/region_set.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include <roaring/roaring.h>

#ifndef HAVE_ROARING_ITERATOR_INIT /* the names before CRoaring 3.0 */
#define roaring_iterator_init			   roaring_init_iterator
#define roaring_uint32_iterator_advance		   roaring_advance_uint32_iterator
#define roaring_uint32_iterator_move_equalorlarger roaring_move_uint32_iterator_equalorlarger
#define roaring_uint32_iterator_read		   roaring_read_uint32_iterator
#endif

#define REGION_LIMIT	  (UINT64_C(1) << 32)
#define CONTAINER_REGIONS 65536u

static struct roaring_bitmap_s *set_bits(struct region_set *set)
{
	if (!set->bits) {
		set->bits = roaring_bitmap_create();
		if (!set->bits)
			abort();
	}
	return set->bits;
}

void region_set_init(struct region_set *set)
{
	*set = REGION_SET_EMPTY;
}

void region_set_fini(struct region_set *set)
{
	if (set->bits)
		roaring_bitmap_free(set->bits);
	set->bits = NULL;
}

void region_set_clear(struct region_set *set)
{
	region_set_fini(set);
}

bool region_set_add(struct region_set *set, region_t region)
{
	return roaring_bitmap_add_checked(set_bits(set), region);
}

bool region_set_remove(struct region_set *set, region_t region)
{
	return set->bits && roaring_bitmap_remove_checked(set->bits, region);
}

bool region_set_contains(const struct region_set *set, region_t region)
{
	return set->bits && roaring_bitmap_contains(set->bits, region);
}

void region_set_add_range(struct region_set *set, uint64_t first, uint64_t end)
{
	if (end > REGION_LIMIT)
		end = REGION_LIMIT;
	if (first < end)
		roaring_bitmap_add_range_closed(set_bits(set), (uint32_t)first, (uint32_t)(end - 1));
}

void region_set_remove_range(struct region_set *set, uint64_t first, uint64_t end)
{
	if (end > REGION_LIMIT)
		end = REGION_LIMIT;
	if (first < end && set->bits)
		roaring_bitmap_remove_range_closed(set->bits, (uint32_t)first, (uint32_t)(end - 1));
}

uint64_t region_set_count_range(const struct region_set *set, uint64_t first, uint64_t end)
{
	if (end > REGION_LIMIT)
		end = REGION_LIMIT;
	if (first >= end || !set->bits)
		return 0;
	uint64_t below = first > 0 ? roaring_bitmap_rank(set->bits, (uint32_t)(first - 1)) : 0;
	return roaring_bitmap_rank(set->bits, (uint32_t)(end - 1)) - below;
}

void region_set_truncate(struct region_set *set, uint64_t from)
{
	region_set_remove_range(set, from, REGION_LIMIT);
}

uint64_t region_set_count(const struct region_set *set)
{
	return set->bits ? roaring_bitmap_get_cardinality(set->bits) : 0;
}

bool region_set_is_empty(const struct region_set *set)
{
	return !set->bits || roaring_bitmap_is_empty(set->bits);
}

bool region_set_first(const struct region_set *set, region_t *ret_region)
{
	return region_set_next(set, 0, ret_region);
}

/* --- runs --- */

/* CRoaring's iterators go value by value, which is too slow for a run of 2^26 regions. So only this many regions of a run
 * are visited, and the end of a longer run is found by range queries. */
#define VISITED_MAX 16
#define LONG_RUN    1024

/* Visits the runs of a set in ascending order. The set must not change meanwhile. */
struct cursor {
	const roaring_bitmap_t *bits;
	roaring_uint32_iterator_t iterator;
};

static void cursor_seek(struct cursor *cursor, uint64_t region)
{
	if (region >= REGION_LIMIT)
		cursor->iterator.has_value = false;
	else if (cursor->iterator.has_value && cursor->iterator.current_value < region)
		(void)roaring_uint32_iterator_move_equalorlarger(&cursor->iterator, (uint32_t)region);
}

static void cursor_init(struct cursor *cursor, const struct region_set *set, uint64_t from)
{
	cursor->bits = set->bits;
	cursor->iterator.has_value = false;
	if (set->bits)
		roaring_iterator_init(set->bits, &cursor->iterator);
	cursor_seek(cursor, from);
}

static bool has_range(const roaring_bitmap_t *bits, uint64_t first, uint64_t end)
{
	/* The first test is cheap, and the range query of CRoaring 0.2 relies on a container for the last region. */
	return roaring_bitmap_contains(bits, (uint32_t)(end - 1)) &&
	       roaring_bitmap_contains_range(bits, first, end);
}

/* The first region from `end` on that is not in the set, `limit` at most. Exponential search, then binary search. */
static uint64_t find_run_end(const roaring_bitmap_t *bits, uint64_t end, uint64_t limit)
{
	/* A long run is often the last. But the maximum costs as much as the search in a short one. */
	if (end + LONG_RUN <= limit && has_range(bits, end, end + LONG_RUN)) {
		uint64_t set_end = (uint64_t)roaring_bitmap_maximum(bits) + 1;

		limit = limit < set_end ? limit : set_end;
		if (has_range(bits, end, limit))
			return limit;
	}
	/* A loop, because the range query may deny a range of adjacent runs that CRoaring has not joined. */
	while (end < limit && roaring_bitmap_contains(bits, (uint32_t)end)) {
		uint64_t step = VISITED_MAX;

		for (; step <= limit - end && has_range(bits, end, end + step); step *= 2)
			end += step;
		while ((step /= 2) > 0)
			if (step <= limit - end && has_range(bits, end, end + step))
				end += step;
	}
	return end;
}

/* Moves past the run at the cursor, but not beyond `limit`, which lies above the cursor. Returns the end of what was passed. */
static uint64_t cursor_pass_run(struct cursor *cursor, uint64_t limit)
{
	uint64_t first = cursor->iterator.current_value, end = first + 1;

	while (roaring_uint32_iterator_advance(&cursor->iterator) && cursor->iterator.current_value == end &&
	       end < limit) {
		if (++end - first == VISITED_MAX) {
			end = find_run_end(cursor->bits, end, limit);
			cursor_seek(cursor, end);
			break;
		}
	}
	return end;
}

static bool cursor_next_run(struct cursor *cursor, uint64_t limit, uint64_t *ret_first, uint64_t *ret_end)
{
	if (!cursor->iterator.has_value || cursor->iterator.current_value >= limit)
		return false;
	*ret_first = cursor->iterator.current_value;
	*ret_end = cursor_pass_run(cursor, limit);
	return true;
}

bool region_set_next(const struct region_set *set, region_t from, region_t *ret_region)
{
	struct cursor cursor;

	cursor_init(&cursor, set, from);
	if (cursor.iterator.has_value)
		*ret_region = cursor.iterator.current_value;
	return cursor.iterator.has_value;
}

bool region_set_next_run_below(const struct region_set *set, uint64_t from, uint64_t limit,
			       uint64_t *ret_first, uint64_t *ret_end)
{
	struct cursor cursor;

	cursor_init(&cursor, set, from);
	return cursor_next_run(&cursor, limit, ret_first, ret_end);
}

bool region_set_next_run(const struct region_set *set, uint64_t from, uint64_t *ret_first, uint64_t *ret_end)
{
	return region_set_next_run_below(set, from, REGION_LIMIT, ret_first, ret_end);
}

/* --- bitmaps --- */

/* Set the bits first .. end - 1, whole bytes at once. */
static void fill_bits(uint8_t *bits, uint32_t first, uint32_t end)
{
	for (; first < end && first % 8 != 0; first++)
		bits[first / 8] |= (uint8_t)(1 << first % 8);
	memset(bits + first / 8, 0xff, (end - first) / 8);
	for (first += (end - first) / 8 * 8; first < end; first++)
		bits[first / 8] |= (uint8_t)(1 << first % 8);
}

/* In the portable format of Roaring bitmaps, a container of more than this many values that is not run-length encoded is a
 * plain little-endian bitmap. If it is the only container, it follows a header of 16 bytes. */
#define PORTABLE_ARRAY_MAX    4096
#define PORTABLE_HEADER_BYTES 16

/* region_set_to_bits() for a dense container, in constant time. Returns false if the container is sparse. */
static bool dense_to_bits(const roaring_bitmap_t *bits, uint64_t first, uint32_t count, uint8_t *ret_bits)
{
	char portable[PORTABLE_HEADER_BYTES + CONTAINER_REGIONS / 8];
	uint64_t inside = first % CONTAINER_REGIONS;
	struct region_set range = REGION_SET_EMPTY, part;
	bool dense;

	/* On a big-endian machine the byte order of the format depends on the version of CRoaring. */
	if (__BYTE_ORDER__ != __ORDER_LITTLE_ENDIAN__)
		return false;
	region_set_add_range(&range, first - inside, first - inside + CONTAINER_REGIONS);
	part.bits = roaring_bitmap_and(bits, range.bits);
	if (!part.bits)
		abort();
	dense = region_set_count(&part) > PORTABLE_ARRAY_MAX;
	if (dense) {
		(void)roaring_bitmap_remove_run_compression(part.bits);
		dense = roaring_bitmap_portable_size_in_bytes(part.bits) == sizeof(portable);
	}
	if (dense) {
		(void)roaring_bitmap_portable_serialize(part.bits, portable);
		memcpy(ret_bits, portable + PORTABLE_HEADER_BYTES + inside / 8, count / 8);
	}
	region_set_fini(&part);
	region_set_fini(&range);
	return dense;
}

/* Regions are read in batches of this size. A batch without a gap is taken for the start of a long run. */
#define BATCH_REGIONS 64
#define DENSE_BATCHES 2 /* after which it pays to try dense_to_bits() */

void region_set_to_bits(const struct region_set *set, uint64_t first, uint32_t count, uint8_t *ret_bits)
{
	uint64_t limit = first + count;
	unsigned batches = 0;
	struct cursor cursor;

	assert(first % 64 == 0 && count % 64 == 0 && first % CONTAINER_REGIONS + count <= CONTAINER_REGIONS);
	memset(ret_bits, 0, count / 8);
	cursor_init(&cursor, set, first);
	while (cursor.iterator.has_value && cursor.iterator.current_value < limit) {
		uint32_t batch[BATCH_REGIONS];
		uint32_t length = roaring_uint32_iterator_read(&cursor.iterator, batch, BATCH_REGIONS);

		if (++batches == DENSE_BATCHES && dense_to_bits(cursor.bits, first, count, ret_bits))
			return;
		if (length == BATCH_REGIONS && batch[length - 1] - batch[0] == length - 1) {
			uint64_t end = find_run_end(cursor.bits, batch[0], limit);

			fill_bits(ret_bits, (uint32_t)(batch[0] - first), (uint32_t)(end - first));
			cursor_seek(&cursor, end);
			continue;
		}
		while (batch[length - 1] >= limit)
			length--;
		for (uint32_t i = 0; i < length; i++) {
			uint32_t bit = batch[i] - (uint32_t)first;

			ret_bits[bit / 8] |= (uint8_t)(1 << bit % 8);
		}
	}
}

/* --- two sets --- */

void region_set_union_with(struct region_set *set, const struct region_set *other)
{
	if (set != other && !region_set_is_empty(other))
		roaring_bitmap_or_inplace(set_bits(set), other->bits);
}

void region_set_subtract(struct region_set *set, const struct region_set *other)
{
	if (set == other)
		region_set_clear(set);
	else if (set->bits && other->bits)
		roaring_bitmap_andnot_inplace(set->bits, other->bits);
}

void region_set_intersect(struct region_set *set, const struct region_set *other)
{
	if (set == other || !set->bits)
		return;
	if (!other->bits)
		region_set_clear(set);
	else
		roaring_bitmap_and_inplace(set->bits, other->bits);
}

/* roaring_bitmap_is_subset() assumes that a bitmap container is larger than any array, but in CRoaring 0.2 both can have 4096 values. */
bool region_set_is_subset(const struct region_set *part, const struct region_set *whole)
{
	if (region_set_is_empty(part))
		return true;
	return whole->bits &&
	       roaring_bitmap_and_cardinality(part->bits, whole->bits) == region_set_count(part);
}

bool region_set_meets(const struct region_set *a, const struct region_set *b)
{
	return a->bits && b->bits && roaring_bitmap_intersect(a->bits, b->bits);
}

bool region_set_equal(const struct region_set *a, const struct region_set *b)
{
	if (region_set_is_empty(a) || region_set_is_empty(b))
		return region_set_is_empty(a) && region_set_is_empty(b);
	return roaring_bitmap_equals(a->bits, b->bits);
}

void region_set_copy(struct region_set *dst, const struct region_set *src)
{
	if (dst == src)
		return;
	region_set_clear(dst);
	if (region_set_is_empty(src))
		return;
	dst->bits = roaring_bitmap_copy(src->bits);
	if (!dst->bits)
		abort();
}

void region_set_move(struct region_set *dst, struct region_set *src)
{
	if (dst == src)
		return;
	region_set_clear(dst);
	region_set_swap(dst, src);
}

void region_set_swap(struct region_set *a, struct region_set *b)
{
	struct roaring_bitmap_s *bits = a->bits;

	a->bits = b->bits;
	b->bits = bits;
}

/* --- building --- */

/* Shorter runs are added value by value, in bulk: a range costs a copy of the array container it goes
 * into. */
#define SHORT_RUN 8

void region_set_build_begin(struct region_set_builder *builder, struct region_set *set)
{
	builder->set = set;
	builder->count = 0;
}

void region_set_build_end(struct region_set_builder *builder)
{
	if (builder->count > 0)
		roaring_bitmap_add_many(set_bits(builder->set), builder->count, builder->regions);
	builder->count = 0;
}

void region_set_build_run(struct region_set_builder *builder, uint64_t first, uint64_t end)
{
	if (first >= end)
		return;
	if (end - first >= SHORT_RUN) {
		region_set_build_end(builder); /* in order: a range is cheapest at the end of a container */
		region_set_add_range(builder->set, first, end);
		return;
	}
	if (builder->count + SHORT_RUN > REGION_SET_BULK)
		region_set_build_end(builder);
	for (uint64_t region = first; region < end; region++)
		builder->regions[builder->count++] = (uint32_t)region;
}

void region_set_copy_range(struct region_set *dst, const struct region_set *src, uint64_t first, uint64_t end)
{
	struct region_set part = REGION_SET_EMPTY;
	struct region_set_builder builder;
	struct cursor cursor;
	uint64_t run_first, run_end;

	cursor_init(&cursor, src, first);
	region_set_build_begin(&builder, &part);
	while (cursor_next_run(&cursor, end, &run_first, &run_end))
		region_set_build_run(&builder, run_first, run_end);
	region_set_build_end(&builder);
	region_set_move(dst, &part); /* not into dst itself: it may be src */
}

/* Keep the first `runs_max` runs. Returns true when there were no more. A run also ends at each multiple of
 * CONTAINER_REGIONS, so that `runs_max` bounds the size of the canonical form. */
static bool keep_first_runs(struct region_set *set, size_t runs_max)
{
	struct cursor cursor;

	if (region_set_count(set) <= runs_max)
		return true;
	for (cursor_init(&cursor, set, 0); cursor.iterator.has_value; runs_max--) {
		uint64_t first = cursor.iterator.current_value;

		if (runs_max == 0) {
			region_set_truncate(set, first);
			return false;
		}
		(void)cursor_pass_run(&cursor, first - first % CONTAINER_REGIONS + CONTAINER_REGIONS);
	}
	return true;
}

/* A set is scattered if it has at most this many regions for each container that it spans. */
#define SCATTERED_MAX 16

static bool is_scattered(const roaring_bitmap_t *bits, uint64_t count)
{
	uint64_t span = roaring_bitmap_maximum(bits) - roaring_bitmap_minimum(bits);

	return count <= span / CONTAINER_REGIONS * SCATTERED_MAX;
}

/* roaring_bitmap_andnot() allocates for each container, so scattered sets are cheaper to compare as sorted arrays. Returns
 * false, and does nothing, unless both are scattered. Neither is empty. */
static bool scattered_difference(struct region_set *dst, const struct region_set *set,
				 const struct region_set *other)
{
	uint64_t count = region_set_count(set), other_count = region_set_count(other);
	uint32_t *regions, *others;
	size_t kept = 0;

	if (!is_scattered(set->bits, count) || !is_scattered(other->bits, other_count))
		return false;
	regions = malloc((size_t)(count + other_count) * sizeof(*regions));
	if (!regions)
		abort();
	others = regions + count;
	roaring_bitmap_to_uint32_array(set->bits, regions);
	roaring_bitmap_to_uint32_array(other->bits, others);
	for (size_t i = 0, j = 0; i < count; i++) {
		while (j < other_count && others[j] < regions[i])
			j++;
		if (j == other_count || others[j] != regions[i])
			regions[kept++] = regions[i];
	}
	if (kept > 0)
		roaring_bitmap_add_many(set_bits(dst), kept, regions);
	free(regions);
	return true;
}

bool region_set_difference(struct region_set *dst, const struct region_set *set,
			   const struct region_set *other, size_t runs_max)
{
	region_set_clear(dst);
	if (region_set_is_empty(set) || region_set_equal(set, other))
		return true;
	if (region_set_is_empty(other)) {
		region_set_copy(dst, set);
	} else if (!scattered_difference(dst, set, other)) {
		dst->bits = roaring_bitmap_andnot(set->bits, other->bits);
		if (!dst->bits)
			abort();
		if (region_set_is_empty(dst))
			region_set_clear(dst);
	}
	return keep_first_runs(dst, runs_max);
}

/* --- the canonical form --- */

void region_set_serialize(const struct region_set *set, struct bytes_writer *writer)
{
	uint64_t before = 0; /* end of the run before */
	struct cursor cursor;

	for (cursor_init(&cursor, set, 0); cursor.iterator.has_value;) {
		uint64_t first = cursor.iterator.current_value;
		uint64_t end = cursor_pass_run(&cursor, first + REGION_SET_RUN_MAX);

		bytes_write_varint(writer, end - first);
		bytes_write_varint(writer, first - before);
		before = end;
	}
	bytes_write_varint(writer, 0);
}

int region_set_deserialize(struct region_set *set, struct bytes_reader *reader, uint64_t region_limit)
{
	struct region_set_builder builder;
	uint64_t end = 0;
	bool may_touch = true; /* the run before, which is as long as a run can be */

	region_set_clear(set);
	region_set_build_begin(&builder, set);
	if (region_limit > REGION_LIMIT)
		region_limit = REGION_LIMIT;
	for (uint64_t length; (length = bytes_read_varint(reader)) > 0;) {
		uint64_t distance = bytes_read_varint(reader);

		if (reader->failed || length > REGION_SET_RUN_MAX || distance > region_limit - end ||
		    length > region_limit - end - distance || (distance == 0 && !may_touch))
			goto malformed;
		region_set_build_run(&builder, end + distance, end + distance + length);
		end += distance + length;
		may_touch = length == REGION_SET_RUN_MAX;
	}
	if (reader->failed)
		goto malformed;
	region_set_build_end(&builder);
	return 0;

malformed:
	region_set_clear(set);
	reader->failed = true;
	return -EBADMSG;
}
