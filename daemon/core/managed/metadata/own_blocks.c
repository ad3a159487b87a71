/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/metadata/own_blocks.h"

#include <string.h>

#include "common/invariant.h"
#include "daemon/core/managed/metadata/disks.h"

static uint8_t *replace(const struct context *context, unsigned leg, uint64_t generation)
{
	struct own_blocks *own = &context->own_blocks[leg];

	INVARIANT(generation_has_epoch(generation) && context_is_in_use(context));
	INVARIANT(disks_get(context, leg)->handle != 0);
	*own = (struct own_blocks){.state = STORE_PENDING, .generation = generation, .stored = own->stored};
	return own->block;
}

void own_blocks_store(const struct context *context, unsigned leg, const struct superblock *superblock)
{
	struct superblock copy = *superblock;

	/* Written to any other disk, the superblock would give that disk the identity of this leg. */
	assert(uuid_equal(&disks_get(context, leg)->id, &superblock->legs[leg].disk));
	copy.self = leg;
	INVARIANT(copy.legs[leg].state != LEG_OUT);
	superblock_encode(&copy, replace(context, leg, copy.generation));
}

void own_blocks_attach_accept(const struct context *context, unsigned leg,
			      const struct accept_record *accepted)
{
	struct accept_record copy = *accepted;

	INVARIANT(context->own_blocks[leg].state == STORE_PENDING && context->own_blocks[leg].copies == 0);
	copy.next.self = leg;
	accept_encode(&copy, context->own_blocks[leg].block);
}

void own_blocks_store_accept(const struct context *context, unsigned leg,
			     const struct accept_record *accepted)
{
	(void)replace(context, leg, accepted->ballot);
	own_blocks_attach_accept(context, leg, accepted);
}

void own_blocks_cancel(const struct context *context, leg_set_t legs)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (leg_set_has(legs, leg)) {
			context->own_blocks[leg].state = STORE_NONE;
			context->own_blocks[leg].in_flight = false;
		}
}

leg_set_t own_blocks_legs(const struct context *context, enum store_state state)
{
	leg_set_t legs = 0;

	for (unsigned leg = 0; leg < LEGS; leg++)
		legs |= context->own_blocks[leg].state == state ? leg_bit(leg) : 0;
	return legs;
}

uint64_t own_blocks_pending(const struct context *context)
{
	uint64_t generation = 0;

	for (unsigned leg = 0; leg < LEGS; leg++)
		if (context->own_blocks[leg].state == STORE_PENDING &&
		    context->own_blocks[leg].generation > generation)
			generation = context->own_blocks[leg].generation;
	return generation;
}

uint64_t own_blocks_stored(const struct context *context, unsigned leg)
{
	return context->own_blocks[leg].stored;
}

/*
 * The generation (sequence number) of the superblock in `block`; 0 if there is none. The caller copies the
 * newer superblock between this node's two blocks. A superblock of format version 1 counts as none, so that
 * it is never copied, because that format assigns each generation to a fixed block.
 */
static uint64_t generation_in(const uint8_t *block)
{
	struct superblock superblock;

	return superblock_decode_block(block, &superblock) == SUPERBLOCK_GOOD &&
		       generation_has_epoch(superblock.generation)
		   ? superblock.generation
		   : 0;
}

static uint64_t ballot_in(const uint8_t *block)
{
	struct accept_record accepted;

	return accept_decode(block, &accepted) ? accepted.ballot : 0;
}

static void take_newer_records(uint8_t *block, const uint8_t *from)
{
	if (memcmp(block, from, ACCEPT_OFFSET) != 0 && generation_in(from) > generation_in(block))
		memcpy(block, from, ACCEPT_OFFSET);
	if (memcmp(block + ACCEPT_OFFSET, from + ACCEPT_OFFSET, SECTOR_BYTES) != 0 &&
	    ballot_in(from) > ballot_in(block))
		memcpy(block + ACCEPT_OFFSET, from + ACCEPT_OFFSET, SECTOR_BYTES);
}

void own_blocks_write_begins(const struct context *context, unsigned leg, const uint8_t *bytes,
			     uint64_t offset_bytes, bool is_first, uint8_t ret_block[BLOCK_BYTES])
{
	struct own_blocks *own = &context->own_blocks[leg];

	memcpy(ret_block, bytes + offset_bytes, BLOCK_BYTES);
	take_newer_records(ret_block, bytes + (offset_bytes ^ BLOCK_BYTES));
	if (own->state == STORE_PENDING && offset_bytes == own->offset_bytes)
		own->copies = 0;
	own->offset_bytes = offset_bytes;
	own->in_flight = own->state == STORE_PENDING && !is_first;
	if (own->in_flight)
		take_newer_records(ret_block, own->block);
}

void own_blocks_write_ended(const struct context *context, unsigned leg, int error)
{
	struct own_blocks *own = &context->own_blocks[leg];

	if (own->state == STORE_PENDING && error != 0)
		own->state = STORE_FAILED;
	else if (own->in_flight && ++own->copies == BLOCKS_PER_NODE)
		own->state = STORE_DONE;
	own->in_flight = false;
	if (error != 0 || own->state == STORE_DONE)
		own->stored = error != 0 ? 0 : own->generation;
}

void own_blocks_check_invariants(const struct context *context)
{
	for (unsigned leg = 0; leg < LEGS; leg++) {
		const struct own_blocks *own = &context->own_blocks[leg];

		INVARIANT(IMPLIES(own->in_flight, own->state == STORE_PENDING));
		INVARIANT(IMPLIES(own->state == STORE_PENDING,
				  own->copies < BLOCKS_PER_NODE && disks_get(context, leg)->handle != 0));
		INVARIANT(IMPLIES(own->state == STORE_DONE, own->copies == BLOCKS_PER_NODE));
		INVARIANT(IMPLIES(own->state == STORE_FAILED, own->stored == 0));
	}
}
