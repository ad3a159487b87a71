/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/external_commands.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "common/printable.h"
#include "daemon/core/external/status.h"

static bool is_shown_as(const char *text, const char *word)
{
	char shown[PRINTABLE_BYTES(LOG_UUID_BYTES)];

	return strcmp(printable(text, shown, sizeof(shown)), word) == 0;
}

/* Find a local log by its UUID or, failing that, by the name of its device, both as the status shows them. */
static int find_log(const struct external_status *status, const char *word, char ret_uuid[LOG_UUID_BYTES])
{
	unsigned matches = 0;

	for (size_t i = 0; i < status->log_count; i++) {
		const struct external_log_status *log = &status->logs[i];
		bool by_uuid = log->table_count > 0 && is_shown_as(log->uuid, word), by_name = false;

		for (size_t j = 0; j < log->table_count; j++)
			by_name = by_name || is_shown_as(log->tables[j].name, word);
		if (by_uuid || by_name) {
			memcpy(ret_uuid, log->uuid, LOG_UUID_BYTES);
			matches++;
		}
		if (by_uuid)
			return 0;
	}
	return matches == 1 ? 0 : matches == 0 ? -ENOENT : -ENOTUNIQ;
}

int admin_resolve_log(const struct external_status *status, const char *word, char ret_uuid[LOG_UUID_BYTES],
		      char ret_text[CONTROL_TEXT_BYTES])
{
	int error = find_log(status, word, ret_uuid);

	if (error == -ENOENT)
		(void)snprintf(
		    ret_text, CONTROL_TEXT_BYTES,
		    "no external table on this node has the UUID or name %s. Next: mirrorlogctl status",
		    word);
	else if (error == -ENOTUNIQ)
		(void)snprintf(ret_text, CONTROL_TEXT_BYTES,
			       "%s has several logs; give the UUID of one. Next: mirrorlogctl status", word);
	return error;
}

static const char *describe_effect(const struct external_table_status *table)
{
	if (table->refusal != REFUSAL_NONE)
		return "The I/O of the refused table is released: reads may return old data, and without "
		       "handle_errors writes reach its legs. Next: mirrorlogctl status";
	if (table->wait == EXTERNAL_WAIT_LEG)
		return "The leg is declared lost, and the table must be replaced without it. Next: "
		       "mirrorlogctl status";
	if (table->wait == EXTERNAL_WAIT_ACTIVATION)
		return "The waiting table is refused, and its resume returns. Next: mirrorlogctl status";
	return NULL;
}

/* `status` was taken before the command. */
static const char *after_fail_kept(const struct external_status *status, const char *uuid)
{
	for (size_t i = 0; uuid != NULL && i < status->log_count; i++) {
		const struct external_log_status *log = &status->logs[i];

		for (size_t j = 0; j < log->table_count && strcmp(log->uuid, uuid) == 0; j++)
			if (describe_effect(&log->tables[j]) != NULL)
				return describe_effect(&log->tables[j]);
	}
	return "Next: mirrorlogctl status";
}

static int fail_kept(struct external *external, const struct external_status *status, uint64_t now_ns,
		     const char *uuid, char ret_text[CONTROL_TEXT_BYTES])
{
	unsigned tables = 0;
	int error = external_fail_kept(external, now_ns, uuid, &tables);

	if (error == -EBUSY)
		(void)
		    snprintf(ret_text, CONTROL_TEXT_BYTES,
			     "fail-kept is refused while this node has quorum, unless it names a table whose "
			     "I/O waits with the reason mismatch, leg or refused. Next: mirrorlogctl status");
	if (error != 0)
		return error;
	if (tables == 0) {
		(void)snprintf(ret_text, CONTROL_TEXT_BYTES,
			       "no table with handle_errors has a waiting write");
		return -EALREADY;
	}
	(void)snprintf(ret_text, CONTROL_TEXT_BYTES, "failed %u %s. %s", tables,
		       tables == 1 ? "table" : "tables", after_fail_kept(status, uuid));
	return 0;
}

/* `uuid` is NULL for all present and future logs. */
static bool has_rate(const struct external_status *status, const char *uuid, uint64_t rate_bytes)
{
	for (const struct external_log_status *log = status->logs; log < status->logs + status->log_count;
	     log++)
		if ((uuid == NULL || strcmp(log->uuid, uuid) == 0) && log->repair_rate_bytes != rate_bytes)
			return false;
	return uuid != NULL || status->repair_rate_bytes == rate_bytes;
}

int admin_command(struct external *external, const struct external_status *status, uint64_t now_ns,
		  const struct control_request *request, char ret_text[CONTROL_TEXT_BYTES])
{
	bool all = request->uuid[0] == '\0';
	char uuid[LOG_UUID_BYTES];
	int error;

	ret_text[0] = '\0';
	error = all ? 0 : admin_resolve_log(status, request->uuid, uuid, ret_text);
	if (error != 0)
		return error;
	switch (request->type) {
	case CONTROL_CONFIRM_DEAD:
		error = external_confirm_dead(external, now_ns, request->node);
		if (error == -EBUSY)
			(void)snprintf(ret_text, CONTROL_TEXT_BYTES,
				       "node %u is alive, and a member of the group: power it off first",
				       request->node);
		return error;
	case CONTROL_FAIL_KEPT: return fail_kept(external, status, now_ns, all ? NULL : uuid, ret_text);
	case CONTROL_REPAIR_PAUSE:
	case CONTROL_REPAIR_RESUME:
		external_repair_pause(external, now_ns, request->type == CONTROL_REPAIR_PAUSE);
		return status->repair_paused == (request->type == CONTROL_REPAIR_PAUSE) ? -EALREADY : 0;
	case CONTROL_REPAIR_THROTTLE:
		error = external_repair_throttle(external, now_ns, all ? NULL : uuid, request->rate_bytes);
		return error == 0 && has_rate(status, all ? NULL : uuid, request->rate_bytes) ? -EALREADY
											      : error;
	default: return -EINVAL;
	}
}
