/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/status/external_doubts.h"

#include <string.h>

#include "daemon/status/external_advice.h"
#include "daemon/status/external_sentences.h"

__attribute__((format(printf, 3, 4))) static void append(char *text, size_t size, const char *format, ...)
{
	const size_t length = strlen(text);
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(text + length, size - length, format, arguments);
	va_end(arguments);
}

void explain_names(struct diagnosis *diagnosis, const struct external_table_status *table)
{
	const char *separator = ". This node sees";

	if (!table->rival.is_by_name)
		return;
	append(diagnosis->text, sizeof(diagnosis->text), ". That rests only on the names of the devices");
	for (unsigned i = 0; i <= table->leg_count; i++) {
		char device[16] = "the log device";

		if (table->device_names[i][0] == '\0')
			continue;
		if (i < table->leg_count)
			(void)snprintf(device, sizeof(device), "leg %u", i);
		append(diagnosis->text, sizeof(diagnosis->text), "%s %s as %s", separator, device,
		       table->device_names[i]);
		separator = ",";
	}
	/* A first leg that the log lists as removed is overruled with `sync`, which also gives the copy its direction. */
	if (advice_is_for_lvm(diagnosis) || table->refusal == REFUSAL_FIRST_LEG_OUTDATED)
		return;
	append(diagnosis->help, sizeof(diagnosis->help),
	       ". If the table is right and only the names mislead, %sload it with `ignore_identities` after "
	       "the region size",
	       table->refusal == REFUSAL_NONE ? "run fail-kept, and " : "");
}

void explain_doubted_legs(struct diagnosis *diagnosis, const struct diagnosis_node *node)
{
	const struct external_table_status *table = diagnosis->table;

	for (unsigned position = 1; position < table->leg_count; position++) {
		if (!table->legs[position].is_mislabelled)
			continue;
		diagnosis->reason = "labels";
		set_text(diagnosis,
			 "%s and %s count as in sync, but their contents have different types or UUIDs",
			 leg_title(&node->namer, &table->legs[0], 0).text,
			 leg_title(&node->namer, &table->legs[position], position).text);
		set_help(diagnosis,
			 "find the leg with your data: blkid -p on each. Then %s; see mirrorlog-external(7)",
			 advice_is_for_lvm(diagnosis)
			     ? "remove the other one with lvconvert --mirrors -1, and add it again"
			     : "suspend all nodes, and load a table that has that leg first, with `sync`");
		return;
	}
	if (!table->trusts_by_sample)
		return;
	diagnosis->reason = "sampled";
	set_text(diagnosis,
		 "the log did not know %s, and has accepted it only because a sample matches another leg. "
		 "mirrorlogctl verify compares all data",
		 leg_title(&node->namer, &table->legs[0], 0).text);
}
