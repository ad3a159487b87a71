/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/metadata/superblock_write.h"

#include <errno.h>
#include <string.h>

#define WITHDRAW_NS (HEARTBEAT_INTERVAL_S * CORE_NS_PER_S)

void superblock_write_queue(const struct context *context, unsigned leg, uint64_t offset_bytes,
			    const uint8_t block[BLOCK_BYTES])
{
	struct superblock_write *write = &context->superblock_writes[leg];

	assert(write->stage == WRITE_NONE);
	write->stage = WRITE_QUEUED;
	write->offset_bytes = offset_bytes;
	memcpy(write->block, block, BLOCK_BYTES);
}

void superblock_write_withdraw(const struct context *context, unsigned leg, uint64_t pending_ns)
{
	if (!superblock_write_is_queued(context, leg))
		return;
	if (pending_ns < WITHDRAW_NS)
		context_wake(context, context->host->now_ns + WITHDRAW_NS - pending_ns);
	else
		superblock_write_fail_queued(context, leg);
}

bool superblock_write_cancel(const struct context *context, unsigned leg)
{
	if (!superblock_write_is_queued(context, leg))
		return false;
	context->superblock_writes[leg].stage = WRITE_NONE;
	return true;
}

bool superblock_write_take_result(const struct context *context, unsigned leg, int *ret_error)
{
	struct superblock_write *write = &context->superblock_writes[leg];

	if (write->stage != WRITE_ENDED)
		return false;
	write->stage = WRITE_NONE;
	*ret_error = write->error;
	return true;
}

bool superblock_write_is_queued(const struct context *context, unsigned leg)
{
	return context->superblock_writes[leg].stage == WRITE_QUEUED;
}

uint64_t superblock_write_offset(const struct context *context, unsigned leg)
{
	return context->superblock_writes[leg].offset_bytes;
}

void superblock_write_fail_queued(const struct context *context, unsigned leg)
{
	struct superblock_write *write = &context->superblock_writes[leg];

	if (write->stage != WRITE_QUEUED)
		return;
	write->stage = WRITE_ENDED;
	write->error = -EIO;
}

const uint8_t *superblock_write_begin(const struct context *context, unsigned leg, const uint8_t *bytes)
{
	struct superblock_write *write = &context->superblock_writes[leg];

	memcpy(write->block + HEARTBEAT_OFFSET, bytes + write->offset_bytes + HEARTBEAT_OFFSET, SECTOR_BYTES);
	write->stage = WRITE_IN_FLIGHT;
	return write->block;
}

bool superblock_write_ended(const struct context *context, unsigned leg, int error)
{
	struct superblock_write *write = &context->superblock_writes[leg];

	if (write->stage != WRITE_IN_FLIGHT)
		return false;
	write->stage = WRITE_ENDED;
	write->error = error;
	return true;
}
