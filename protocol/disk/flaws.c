/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "protocol/disk/flaws.h"

#include <string.h>

#include "protocol/fields.h"

static_assert(FLAWS_MAX >= LEGS * FLAW_KINDS_END, "a list that is too long has two ranges to join");

static unsigned class_of(const struct flaw *flaw)
{
	return (unsigned)flaw->leg * FLAW_KINDS_END + flaw->kind;
}

static bool precedes(const struct flaw *a, const struct flaw *b)
{
	return class_of(a) != class_of(b) ? class_of(a) < class_of(b) : a->bytes.end <= b->bytes.first;
}

static struct byte_range intersection(struct byte_range a, struct byte_range b)
{
	return (struct byte_range){a.first > b.first ? a.first : b.first, a.end < b.end ? a.end : b.end};
}

static bool is_empty(struct byte_range bytes)
{
	return bytes.first >= bytes.end;
}

/* --- changes --- */

/*
 * A list of bad ranges while it is being changed. It has room for both ends of each old range, which a change
 * may split, and for all new ranges.
 */
struct draft {
	unsigned count;
	struct flaw items[3 * FLAWS_MAX];
};

static void put_within(struct draft *draft, struct flaw flaw, struct byte_range bytes)
{
	unsigned at = draft->count;

	flaw.bytes = intersection(flaw.bytes, bytes);
	if (is_empty(flaw.bytes))
		return;
	for (; at > 0 && precedes(&flaw, &draft->items[at - 1]); at--)
		draft->items[at] = draft->items[at - 1];
	draft->items[at] = flaw;
	draft->count++;
}

static void put_outside(struct draft *draft, struct flaw flaw, struct byte_range bytes)
{
	put_within(draft, flaw, (struct byte_range){0, bytes.first});
	put_within(draft, flaw, (struct byte_range){bytes.end, UINT64_MAX});
}

/*
 * Returns the cost of joining a bad range with the next one in the list: roughly the size of the gap between
 * them. It is 0 if joining loses no information, and UINT64_MAX if they differ in leg or kind.
 */
static uint64_t join_cost(const struct flaw *flaw)
{
	if (class_of(&flaw[0]) != class_of(&flaw[1]))
		return UINT64_MAX;
	return flaw[1].bytes.first - flaw[0].bytes.end + (flaw[0].certainty != flaw[1].certainty);
}

static void store(struct draft *draft, struct flaws *flaws)
{
	while (draft->count > 1) {
		struct flaw *last = draft->items + draft->count - 1, *cheapest = draft->items;

		for (struct flaw *flaw = draft->items; flaw < last; flaw++)
			if (join_cost(flaw) < join_cost(cheapest))
				cheapest = flaw;
		if (join_cost(cheapest) > 0 && draft->count <= FLAWS_MAX)
			break;
		if (join_cost(cheapest) > 0)
			cheapest->certainty = FLAW_POSSIBLE;
		cheapest->bytes.end = cheapest[1].bytes.end;
		memmove(cheapest + 1, cheapest + 2, (size_t)(last - cheapest - 1) * sizeof(*cheapest));
		draft->count--;
	}
	flaws->count = draft->count;
	memcpy(flaws->items, draft->items, draft->count * sizeof(*draft->items));
}

void flaws_add(struct flaws *flaws, struct flaw flaw)
{
	struct draft draft = {.count = 0};

	for (const struct flaw *old = flaws->items; old < flaws->items + flaws->count; old++)
		put_outside(&draft, *old,
			    class_of(old) == class_of(&flaw) ? flaw.bytes : (struct byte_range){0});
	put_within(&draft, flaw, ALL_BYTES);
	store(&draft, flaws);
}

void flaws_replace(struct flaws *flaws, leg_set_t legs, struct byte_range bytes, const struct flaws *from)
{
	struct draft draft = {.count = 0};

	for (const struct flaw *old = flaws->items; old < flaws->items + flaws->count; old++)
		put_outside(&draft, *old, leg_set_has(legs, old->leg) ? bytes : (struct byte_range){0});
	for (const struct flaw *flaw = from->items; flaw < from->items + from->count; flaw++)
		if (leg_set_has(legs, flaw->leg))
			put_within(&draft, *flaw, bytes);
	store(&draft, flaws);
	flaws->read_errors |= from->read_errors & legs;
}

void flaws_forget(struct flaws *flaws, leg_set_t legs)
{
	unsigned count = 0;

	for (unsigned i = 0; i < flaws->count; i++)
		if (!leg_set_has(legs, flaws->items[i].leg))
			flaws->items[count++] = flaws->items[i];
	flaws->count = count;
	flaws->read_errors &= ~legs;
}

/* --- questions --- */

enum flaw_certainty flaws_at(const struct flaws *flaws, unsigned leg, enum flaw_kind kind,
			     uint64_t offset_bytes)
{
	for (const struct flaw *flaw = flaws->items; flaw < flaws->items + flaws->count; flaw++)
		if (flaw->leg == leg && flaw->kind == kind && flaw->bytes.first <= offset_bytes &&
		    offset_bytes < flaw->bytes.end)
			return (enum flaw_certainty)flaw->certainty;
	return FLAW_ABSENT;
}

leg_set_t flaws_legs_with(const struct flaws *flaws, enum flaw_kind kind, struct byte_range bytes)
{
	leg_set_t legs = 0;

	for (const struct flaw *flaw = flaws->items; flaw < flaws->items + flaws->count; flaw++)
		if (flaw->kind == kind && !is_empty(intersection(flaw->bytes, bytes)))
			legs |= leg_bit(flaw->leg);
	return legs;
}

leg_set_t flaws_legs(const struct flaws *flaws, struct byte_range bytes)
{
	return flaws_legs_with(flaws, FLAW_UNREADABLE, bytes) | flaws_legs_with(flaws, FLAW_ODD, bytes);
}

uint64_t flaws_bytes(const struct flaws *flaws, unsigned leg, enum flaw_kind kind)
{
	uint64_t bytes = 0;

	for (const struct flaw *flaw = flaws->items; flaw < flaws->items + flaws->count; flaw++)
		if (flaw->leg == leg && flaw->kind == kind)
			bytes += flaw->bytes.end - flaw->bytes.first;
	return bytes;
}

static bool all_are_flawed(const struct flaws *flaws, leg_set_t legs, uint64_t offset_bytes,
			   enum flaw_certainty least)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (leg_set_has(legs, leg) && flaws_at(flaws, leg, FLAW_UNREADABLE, offset_bytes) < least &&
		    flaws_at(flaws, leg, FLAW_ODD, offset_bytes) < least)
			return false;
	return true;
}

/*
 * Tests only the offsets at which a listed range begins or ends, because the answer cannot change elsewhere.
 */
bool flaws_find_common(const struct flaws *flaws, leg_set_t legs, leg_set_t others,
		       uint64_t *ret_offset_bytes)
{
	*ret_offset_bytes = UINT64_MAX;
	for (unsigned edge = 0; edge < 2 * flaws->count; edge++) {
		struct byte_range bytes = flaws->items[edge / 2].bytes;
		uint64_t at = edge % 2 == 0 ? bytes.first : bytes.end;

		if (at < *ret_offset_bytes && all_are_flawed(flaws, legs, at, FLAW_POSSIBLE) &&
		    (others == 0 || !all_are_flawed(flaws, others, at, FLAW_CERTAIN)))
			*ret_offset_bytes = at;
	}
	return *ret_offset_bytes != UINT64_MAX;
}

bool flaws_are_equal(const struct flaws *a, const struct flaws *b)
{
	if (a->count != b->count || a->read_errors != b->read_errors)
		return false;
	for (const struct flaw *x = a->items, *y = b->items; x < a->items + a->count; x++, y++)
		if (class_of(x) != class_of(y) || x->certainty != y->certainty ||
		    x->bytes.first != y->bytes.first || x->bytes.end != y->bytes.end)
			return false;
	return true;
}

/* --- encoding --- */

void write_flaws(struct bytes_writer *writer, const struct flaws *flaws)
{
	bytes_write_u8(writer, (uint8_t)flaws->read_errors);
	bytes_write_u8(writer, (uint8_t)flaws->count);
	for (const struct flaw *flaw = flaws->items; flaw < flaws->items + flaws->count; flaw++) {
		bytes_write_u8(writer, flaw->leg);
		bytes_write_u8(writer, flaw->kind);
		write_bool(writer, flaw->certainty == FLAW_CERTAIN);
		bytes_write_u64(writer, flaw->bytes.first);
		bytes_write_u64(writer, flaw->bytes.end);
	}
}

void read_flaws(struct bytes_reader *reader, struct flaws *ret_flaws)
{
	ret_flaws->read_errors = read_below(reader, ALL_LEGS + 1);
	ret_flaws->count = read_below(reader, FLAWS_MAX + 1);
	for (unsigned i = 0; i < ret_flaws->count && !reader->failed; i++) {
		struct flaw *flaw = &ret_flaws->items[i];

		flaw->leg = (uint8_t)read_below(reader, LEGS);
		flaw->kind = (uint8_t)read_below(reader, FLAW_KINDS_END);
		flaw->certainty = read_bool(reader) ? FLAW_CERTAIN : FLAW_POSSIBLE;
		flaw->bytes.first = bytes_read_u64(reader);
		flaw->bytes.end = bytes_read_u64(reader);
		reader->failed |= is_empty(flaw->bytes) || (i > 0 && !precedes(flaw - 1, flaw));
	}
	if (reader->failed)
		*ret_flaws = (struct flaws){.count = 0};
}
