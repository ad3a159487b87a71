/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The state directory of each node. With the fault `record`, administrators set --start-after, stores are slow or fail, nodes are
 * reinstalled, and a leg stays dead after a power cut. Guarantee 3 has no exception for a start that nobody has commanded.
 */
#include <errno.h>
#include <string.h>

#include "tests/sim/machines.h"
#include "protocol/node_record.h"
#include "tests/sim/model.h"
#include "tests/sim/sim.h"

static bool is_enabled(const struct sim *sim)
{
	return (sim->options.faults >> FAULT_RECORD & 1) != 0;
}

static bool strikes(struct sim *sim, unsigned percent)
{
	return is_enabled(sim) && !sim->settling && !sim_is_holding(sim) && sim_chance(sim, percent);
}

void node_records_load(struct sim *sim, struct sim_node *node)
{
	struct input *list = machines_node_list(sim, node->id);

	for (unsigned mirror = 0; mirror < sim->mirror_count; mirror++)
		(void)core_recall_record(node->core, node->records[mirror].cached, &(struct last_names){0});
	host_step(sim, node->id, &list->event);
	host_input_free(list);
}

void node_records_store(struct sim *sim, struct sim_node *node, const struct effect *effect)
{
	struct input *input = host_input(EVENT_STORED, effect->token, 0);
	struct sim_record *record = node->records;

	while (!uuid_equal(&sim->mirrors[record - node->records].label.mirror, &effect->store.mirror))
		record++;
	record->token = effect->token;
	if (node->setup.cannot_record ||
	    (strikes(sim, 10) && model_admits_stop(sim, "record", mask_of(node->id), NULL)))
		input->event.store_error = -EIO;
	else
		memcpy(record->cached, effect->store.sector, SECTOR_BYTES);
	if (input->event.store_error != 0 && record == node->records)
		wrong_disk_record_is_lost(sim, node->id);
	bool is_slow = strikes(sim, 20) && model_admits_stop(sim, "slow record", mask_of(node->id), NULL);

	host_post(sim, node->id, input, NULL, is_slow ? sim_below(sim, 8 * SECOND) : 2 * MS);
}

void node_records_stored(struct sim_node *node, const struct event *event)
{
	for (struct sim_record *record = node->records; record < node->records + SIM_MIRRORS; record++)
		if (record->token == event->token && event->store_error == 0)
			memcpy(record->durable, record->cached, SECTOR_BYTES);
}

void node_records_boot(struct sim *sim, struct sim_node *node)
{
	if (memcmp(node->records[0].cached, node->records[0].durable, SECTOR_BYTES) != 0)
		wrong_disk_record_is_lost(sim, node->id);
	if (node->life > 1 && strikes(sim, 10) && model_admits_lie(sim, FAULT_RECORD, node->id, NULL)) {
		sim_trace(sim, node->id, "has lost its records");
		wrong_disk_record_is_lost(sim, node->id);
		memset(node->records, 0, sizeof(node->records));
	}
	for (struct sim_record *record = node->records; record < node->records + SIM_MIRRORS; record++)
		memcpy(record->cached, record->durable, SECTOR_BYTES);
}

bool node_records_configure(struct sim *sim, unsigned node, unsigned mirror,
			    const struct status_mirror *known)
{
	struct control_request set = {.type = CONTROL_SET};
	bool is_on = known->upkeep.settings.values[SETTING_START_AFTER] != 0;

	if (!strikes(sim, is_on ? 1 : 90) && (is_on || sim->settling || !sim->changes.sets_start_after))
		return false;
	settings_change_set(&set.settings, SETTING_START_AFTER, is_on ? 0 : (uint32_t)sim_between(sim, 1, 4));
	return admin_command(sim, node, mirror, set) != 0;
}

bool node_records_wants_outage(struct sim *sim)
{
	return is_enabled(sim) && truth_label(sim, 0)->upkeep.settings.values[SETTING_START_AFTER] != 0 &&
	       sim_chance(sim, 70);
}
