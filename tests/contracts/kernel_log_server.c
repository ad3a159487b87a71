/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A log server that does what the story says, and records the requests. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "tests/contracts/kernel.h"

bool log_server_take(struct side *side, struct step step)
{
	side->action = step.action;
	if (step.action < UNSYNC)
		return false;
	switch (step.action) {
	case UNSYNC: side->unsynced |= 1U << step.argument; break;
	case OFFER_RESYNC: side->offered |= 1U << step.argument; break;
	case REMOTE_BEGINS: side->remote |= 1U << step.argument; break;
	case REMOTE_ENDS:
		side->remote &= ~(1U << step.argument);
		side->unsynced &= ~(1U << step.argument);
		break;
	default: side->faults[step.argument] = step.action; break;
	}
	return true;
}

/* The number of these requests depends on timing, or on the version of dmsetup. Only their effects are compared. */
static bool is_poll(enum ulog_type type)
{
	return type == ULOG_GET_RESYNC_WORK || type == ULOG_GET_SYNC_COUNT ||
	       type == ULOG_IS_REMOTE_RECOVERING || type == ULOG_STATUS_INFO;
}

/* Until a suspend blocks I/O, the kernel submits a requeued write again and again, like a new one. The model lets it wait. */
static bool is_from_requeued_write(const struct side *side, enum ulog_type type)
{
	return side->action == SUSPEND_NOFLUSH && type == ULOG_SET_REGION_SYNC;
}

static void append(char trace[TRACE_BYTES], size_t table, const struct ulog_request *request)
{
	size_t used = strlen(trace);
	char regions[REGIONS + 1] = "";

	for (size_t i = 0; i < ulog_region_count(request) && i < REGIONS; i++)
		regions[i] = (char)('0' + ulog_region(request, i));
	(void)snprintf(trace + used, TRACE_BYTES - used, " %zu:%s(%s)", table, ulog_type_name(request->type),
		       regions);
}

static void record(struct side *side, const struct ulog_request *request)
{
	size_t table = 0;

	while (side->tables[table] != 0 && side->tables[table] != request->luid)
		table++;
	/* A later table may get the same ID. */
	side->tables[table] = request->type == ULOG_DTR ? UINT64_MAX : request->luid;
	if (request->type != ULOG_PRESUSPEND)
		append(side->requests, table, request);
	if (request->type <= ULOG_RESUME)
		append(side->life_cycle, table, request);
}

static struct answer serve(struct side *side, const struct ulog_request *request)
{
	unsigned region = ulog_region_count(request) > 0 ? 1U << ulog_region(request, 0) : 0;
	struct answer answer = {.data_bytes = ulog_reply_room(request->type)};
	uint64_t in_sync;

	switch (request->type) {
	case ULOG_GET_REGION_SIZE:
		return (struct answer){.data = {REGION_SECTORS}, .data_bytes = sizeof(uint64_t)};
	case ULOG_IN_SYNC: answer.data[0] = (side->unsynced & region) == 0; break;
	case ULOG_GET_SYNC_COUNT:
		answer.data[0] = REGIONS - (unsigned)__builtin_popcount(side->unsynced);
		break;
	case ULOG_IS_REMOTE_RECOVERING:
		answer.data[0] = (side->remote & region) != 0;
		answer.data[1] = (unsigned)__builtin_ctz(side->unsynced | 1U << REGIONS);
		break;
	case ULOG_GET_RESYNC_WORK:
		answer.data[0] = side->offered != 0;
		answer.data[1] = (unsigned)__builtin_ctz(side->offered | 1U << REGIONS);
		side->offered &= side->offered - 1;
		break;
	case ULOG_SET_REGION_SYNC:
		memcpy(&in_sync, request->data + sizeof(uint64_t), sizeof(in_sync));
		side->unsynced = in_sync != 0 ? side->unsynced & ~region : side->unsynced | region;
		break;
	default: answer.data_bytes = 0; break;
	}
	return answer;
}

struct answer log_server_answer(struct side *side, const struct ulog_request *request)
{
	enum action fault = side->faults[request->type];

	if (strcmp(request->uuid, side->name) != 0) /* the device of a story that has failed */
		return (struct answer){.error = -EIO};
	if (!is_poll(request->type) && !is_from_requeued_write(side, request->type))
		record(side, request);
	side->faults[request->type] = END;
	switch (fault) {
	case DROP: return (struct answer){.is_dropped = true};
	case REPLY_EIO: return (struct answer){.error = -EIO};
	case REPLY_EAGAIN:
		return (struct answer){.error = -EAGAIN, .data_bytes = ulog_reply_room(request->type)};
	case REPLY_ESRCH:
		return (struct answer){.error = -ESRCH, .data_bytes = ulog_reply_room(request->type)};
	case REPLY_SHORT_ESRCH: return (struct answer){.error = -ESRCH};
	default: return serve(side, request);
	}
}
