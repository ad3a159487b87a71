/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/status/external_monitor.h"

#include <stdio.h>

#include "daemon/status/external_entries.h"
#include "daemon/status/external_json.h"
#include "daemon/status/incident_rules.h"

static void summarize(const struct diagnosis *diagnosis, char ret_summary[MONITOR_SUMMARY_BYTES])
{
	char line[DIAGNOSIS_NAME_BYTES + DIAGNOSIS_TEXT_BYTES + 2];

	(void)snprintf(line, sizeof(line), "%s: %s",
		       diagnosis->name[0] == '\0' ? "new table" : diagnosis->name, diagnosis->text);
	(void)printable(line, ret_summary, MONITOR_SUMMARY_BYTES); /* cuts between characters */
}

struct update {
	struct history *history;
	const struct monitor_input *input;
	struct diagnosis_node node;
	struct json_object *status;
	char *summary;
};

static void update_entry(void *context, const struct external_log_status *entry)
{
	const struct update *update = context;
	struct diagnosis diagnosis;

	diagnose(&update->node, entry, &diagnosis);
	history_update_external(update->history, entry, &diagnosis, update->input->now_ns,
				update->input->wall_s);
	incidents_follow_external(history_incidents(update->history), update->node.external, entry,
				  &diagnosis, update->input->wall_s);
	if (diagnosis.help[0] != '\0')
		summarize(&diagnosis, update->summary);
	if (update->status != NULL)
		external_json_add_log(update->status, entry, &diagnosis, &update->input->namer);
}

void monitor_update(struct history *history, const struct monitor_input *input, struct json_object *status,
		    char ret_summary[MONITOR_SUMMARY_BYTES])
{
	static const struct external_status starting;
	const struct external_status *external = input->external == NULL ? &starting : input->external;
	struct update update = {.history = history,
				.input = input,
				.node = {.node = input->node,
					 .fencing = input->fencing,
					 .external = external,
					 .namer = input->namer,
					 .connected = external->connected,
					 .repair_paused = external->repair_paused},
				.status = status,
				.summary = ret_summary};

	ret_summary[0] = '\0';
	history_update_leg_events(history, external, &input->namer, input->now_ns, input->wall_s);
	if (status != NULL) {
		external_json_add_node(status, external, &input->netlink, input->boot);
		external_json_add_leg_events(status, history_leg_events(history));
	}
	for (size_t i = 0; i < external->log_count; i++)
		external_entries_visit(&external->logs[i], update_entry, &update);
	history_prune_external(history);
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
	if (status->node > SLOTS_MAX && external->connected) {
		status->connected = true;
		status->quorate = external->quorate;
		*trouble = (struct status_trouble){.reason = REASON_NONE};
		if (!external->quorate) {
			status_explain(trouble, REASON_QUORUM, "too few nodes see each other");
			advise_node(trouble, NEXT_CHECK_QUORUM, 0);
		}
	}
	if (has_tables(external) && (trouble->reason == REASON_QUORUM || trouble->reason == REASON_COROSYNC))
		status_explain(trouble, trouble->reason,
			       "%s. Writes to managed mirrors continue, but those to external tables wait",
			       trouble->reason == REASON_QUORUM ? "too few nodes see each other"
								: "not connected to the other daemons");
}
