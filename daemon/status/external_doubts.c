/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/status/external_doubts.h"

#include "daemon/status/external_sentences.h"

void explain_names(struct diagnosis *diagnosis)
{
	const struct external_table_status *table = diagnosis->table;
	const char *separator = ". This node sees";

	if (!table->rival.is_by_name)
		return;
	add_text(diagnosis, ". That rests only on the names of the devices");
	for (unsigned i = 0; i <= table->leg_count; i++) {
		char device[16] = "the log device";

		if (table->device_names[i][0] == '\0')
			continue;
		if (i < table->leg_count)
			(void)snprintf(device, sizeof(device), "leg %u", i);
		add_text(diagnosis, "%s %s as %s", separator, device, table->device_names[i]);
		separator = ",";
	}
	/* A first leg that the log lists as removed is overruled with `sync`, which also gives the copy its direction. */
	if (advice_is_for_lvm(diagnosis) || table->refusal == REFUSAL_FIRST_LEG_OUTDATED)
		return;
	advise(diagnosis, NEXT_IGNORE_NAMES);
}

void explain_doubted_legs(struct diagnosis *diagnosis)
{
	const struct external_table_status *table = diagnosis->table;

	for (unsigned position = 1; position < table->leg_count; position++) {
		if (!table->legs[position].is_mislabelled)
			continue;
		diagnosis->reason = "labels";
		add_text(diagnosis,
			 "%s and %s count as in sync, but their contents have different types or UUIDs",
			 leg_title(diagnosis->namer, &table->legs[0], 0).text,
			 leg_title(diagnosis->namer, &table->legs[position], position).text);
		advise(diagnosis, advice_is_for_lvm(diagnosis) ? NEXT_CHOOSE_LVM_LEG : NEXT_CHOOSE_LEG);
		return;
	}
	if (!table->trusts_by_sample)
		return;
	diagnosis->reason = "sampled";
	add_text(diagnosis,
		 "the log did not know %s, and has accepted it only because a sample matches another leg. "
		 "mirrorlogctl verify compares all data",
		 leg_title(diagnosis->namer, &table->legs[0], 0).text);
}
