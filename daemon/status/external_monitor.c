/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/status/external_monitor.h"

#include <stdio.h>
#include <stdlib.h>

#include "common/memory.h"
#include "daemon/status/log_history.h"
#include "daemon/status/external_json.h"
#include "daemon/status/external_deprecated.h"

struct monitor {
	struct log_history *history;
	char summary[MONITOR_SUMMARY_BYTES];
};

struct monitor *monitor_new(history_say_fn *say_fn)
{
	struct monitor *monitor = memory_new(sizeof(*monitor));

	monitor->history = log_history_new(say_fn);
	return monitor;
}

void monitor_free(struct monitor *monitor)
{
	if (monitor == NULL)
		return;
	log_history_free(monitor->history);
	free(monitor);
}

static void set_summary(struct monitor *monitor, const struct diagnosis *diagnosis)
{
	char line[DIAGNOSIS_NAME_BYTES + DIAGNOSIS_TEXT_BYTES + 2];

	(void)snprintf(line, sizeof(line), "%s: %s",
		       diagnosis->name[0] == '\0' ? "new table" : diagnosis->name, diagnosis->text);
	(void)printable(line, monitor->summary, sizeof(monitor->summary)); /* cuts between characters */
}

void monitor_update(struct monitor *monitor, const struct monitor_input *input, struct json_object *status)
{
	static const struct external_status starting;
	const struct external_status *external = input->external == NULL ? &starting : input->external;
	const struct diagnosis_node node = {.node = input->node,
					    .fencing = input->fencing,
					    .connected = external->connected,
					    .repair_paused = external->repair_paused};

	monitor->summary[0] = '\0';
	if (status != NULL)
		status_json_add_node(status, external, &input->netlink, input->boot);
	for (size_t i = 0; i < external->log_count; i++) {
		const struct external_log_status *log = &external->logs[i];
		struct diagnosis diagnosis;

		/* Like managed mirrors, a log is reported only on the nodes that use it. */
		if (log->table_count == 0)
			continue;
		diagnose(&node, log, &diagnosis);
		log_history_update(monitor->history, log, &diagnosis, input->now_ns, input->wall_s);
		if (diagnosis.help[0] != '\0')
			set_summary(monitor, &diagnosis);
		if (status != NULL)
			status_json_add_log(status, log, &diagnosis);
	}
	log_history_prune(monitor->history);
	if (status != NULL)
		deprecated_keys_add(status);
}

const char *monitor_summary(const struct monitor *monitor)
{
	return monitor->summary;
}

static bool has_tables(const struct external_status *external)
{
	for (size_t i = 0; i < external->log_count; i++)
		if (external->logs[i].table_count > 0)
			return true;
	return false;
}

void monitor_correct_node(struct core_status *status, const struct external_status *external)
{
	struct status_trouble *trouble = &status->trouble;

	if (external == NULL)
		return;
	if (status->node > AREAS_MAX && external->connected) {
		status->connected = true;
		status->quorate = external->quorate;
		*trouble = (struct status_trouble){.reason = REASON_NONE};
		if (!external->quorate) {
			status_explain(trouble, REASON_QUORUM, "too few nodes see each other");
			status_help(trouble, "corosync-quorumtool -s");
		}
	}
	if (has_tables(external) && (trouble->reason == REASON_QUORUM || trouble->reason == REASON_COROSYNC))
		status_explain(trouble, trouble->reason,
			       "%s. Writes to managed mirrors continue, but those to external tables wait",
			       trouble->reason == REASON_QUORUM ? "too few nodes see each other"
								: "not connected to the other daemons");
}
