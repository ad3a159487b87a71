/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/disk/leg_probe.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "daemon/port/system/block_device.h"

#define THIN_CHUNK_BYTES   (UINT64_C(64) << 10) /* the smallest chunk of dm-thin */
#define SAMPLE_BYTES	   ((size_t)4096)
#define SAMPLE_HEAD_BLOCKS 64 /* superblocks and labels are here, even on a volume that is otherwise empty */
#define SAMPLE_SPREAD_BLOCKS (SAMPLE_BLOCKS - SAMPLE_HEAD_BLOCKS)

int open_leg_read(struct open_leg leg, void *bytes, uint64_t size_bytes, uint64_t offset_bytes)
{
	return leg.fd < 0
		   ? leg.fd
		   : block_device_read(leg.fd, bytes, (size_t)size_bytes, leg.offset_bytes + offset_bytes);
}

int open_leg_write(struct open_leg leg, const void *bytes, uint64_t size_bytes, uint64_t offset_bytes)
{
	return leg.fd < 0
		   ? leg.fd
		   : block_device_write(leg.fd, bytes, (size_t)size_bytes, leg.offset_bytes + offset_bytes);
}

/* --- the fault of a copy --- */

static uint32_t logical_block_bytes(const struct open_leg *leg)
{
	uint32_t block_bytes = 512;
	uint64_t size_bytes;

	if (leg != NULL && leg->fd >= 0)
		(void)block_device_geometry(leg->fd, &size_bytes, &block_bytes);
	return block_bytes;
}

/* True if this part of the copy fails on the leg that has failed before. A target is not blamed for an error of the source. */
static bool fails_again(const struct failed_copy *copy, uint64_t offset_bytes, uint64_t size_bytes)
{
	int error = open_leg_read(copy->source, copy->buffer, size_bytes, offset_bytes);

	if (copy->target == NULL)
		return error != 0;
	return error == 0 && open_leg_write(*copy->target, copy->buffer, size_bytes, offset_bytes) != 0;
}

/* Search the request after its first block. Returns the offset of the first block that fails, or that of the request. */
static uint64_t bisect(const struct failed_copy *copy, uint64_t block_bytes)
{
	uint64_t at = copy->request_bytes + block_bytes;
	uint64_t blocks = (copy->request_end_bytes - at) / block_bytes;

	while (blocks > 1) {
		uint64_t half = blocks / 2;

		if (fails_again(copy, at, half * block_bytes)) {
			blocks = half;
		} else {
			at += half * block_bytes;
			blocks -= half;
		}
	}
	return blocks == 1 && fails_again(copy, at, block_bytes) ? at : copy->request_bytes;
}

/* A full thin disk takes writes where it has space already. An unreadable target is spared these requests. */
static bool takes_some_writes(const struct failed_copy *copy, uint64_t block_bytes)
{
	if (copy->target == NULL ||
	    open_leg_read(*copy->target, copy->buffer, block_bytes, copy->start_bytes) != 0)
		return false;
	for (uint64_t at = copy->start_bytes + THIN_CHUNK_BYTES; at < copy->end_bytes; at += THIN_CHUNK_BYTES)
		if (!fails_again(copy, at, block_bytes))
			return true;
	return false;
}

struct copy_fault leg_probe_fault(const struct failed_copy *copy)
{
	const uint32_t source_block = logical_block_bytes(&copy->source),
		       target_block = logical_block_bytes(copy->target);
	const uint64_t block_bytes = MAX(source_block, target_block);
	struct copy_fault fault = {.sector = copy->request_bytes / 512};
	bool first_fails;

	if (copy->request_end_bytes - copy->request_bytes < block_bytes)
		return fault;
	/* Each request to a dead disk may take a timeout, so the first block is tried before the bisection. */
	first_fails = fails_again(copy, copy->request_bytes, block_bytes);
	if (!first_fails)
		fault.sector = bisect(copy, block_bytes) / 512;
	if (copy->request_bytes != copy->start_bytes)
		first_fails = fails_again(copy, copy->start_bytes, block_bytes);
	fault.is_dead = first_fails && fails_again(copy, copy->end_bytes - block_bytes, block_bytes) &&
			!takes_some_writes(copy, block_bytes);
	return fault;
}

/* --- a sample --- */

int leg_probe_start(struct open_leg leg)
{
	const uint32_t block_bytes = logical_block_bytes(&leg);
	void *block = block_device_buffer(block_bytes);
	int error = block == NULL ? -ENOMEM : open_leg_read(leg, block, block_bytes, 0);

	free(block);
	return error;
}

/* After the head, each sampled block is in the middle of an equal share of the rest. */
static uint64_t sampled_block(uint64_t index, uint64_t blocks)
{
	if (index < SAMPLE_HEAD_BLOCKS || blocks <= SAMPLE_BLOCKS)
		return index;
	return SAMPLE_HEAD_BLOCKS + (2 * (index - SAMPLE_HEAD_BLOCKS) + 1) * (blocks - SAMPLE_HEAD_BLOCKS) /
					SAMPLE_SPREAD_BLOCKS / 2;
}

void leg_probe_plan(const struct external_io_request *request, struct sample_plan *ret_plan)
{
	const uint64_t blocks = request->size_bytes / SAMPLE_BYTES;

	ret_plan->count = (unsigned)MIN(blocks, SAMPLE_BLOCKS);
	for (unsigned i = 0; i < ret_plan->count; i++) {
		const uint64_t offset_bytes = sampled_block(i, blocks) * SAMPLE_BYTES;

		ret_plan->blocks[i].offset_bytes = offset_bytes;
		ret_plan->blocks[i].must_match = offset_bytes < request->equal_bytes &&
						 region_set_count_range(request->due,
									offset_bytes / request->region_bytes,
									howmany(offset_bytes + SAMPLE_BYTES,
										request->region_bytes)) == 0;
	}
}

static bool is_uniform(const uint8_t *block)
{
	return memcmp(block, block + 1, SAMPLE_BYTES - 1) == 0;
}

struct sample leg_probe_sample(struct open_leg first, struct open_leg other, const struct sample_plan *plan)
{
	uint8_t *own = block_device_buffer(2 * SAMPLE_BYTES);
	struct sample sample = {.first_error = own == NULL ? -ENOMEM : 0};
	bool has_data = false, has_match = false;

	for (unsigned i = 0; own != NULL && i < plan->count && !sample.differs; i++) {
		uint8_t *theirs = own + SAMPLE_BYTES;

		sample.first_error = open_leg_read(first, own, SAMPLE_BYTES, plan->blocks[i].offset_bytes);
		sample.other_error = open_leg_read(other, theirs, SAMPLE_BYTES, plan->blocks[i].offset_bytes);
		if (sample.first_error != 0 || sample.other_error != 0)
			break;
		if (is_uniform(own) && is_uniform(theirs))
			continue;
		has_data |= !is_uniform(theirs);
		if (memcmp(own, theirs, SAMPLE_BYTES) == 0)
			has_match = true;
		else
			sample.differs = plan->blocks[i].must_match;
	}
	free(own);
	sample.is_unrelated = sample.first_error == 0 && sample.other_error == 0 && has_data && !has_match;
	return sample;
}
