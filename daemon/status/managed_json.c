/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/status/managed_json.h"

#include <stdio.h>

#include "common/duration.h"
#include "daemon/port/control/json_add.h"
#include "daemon/status/node_options.h"
#include "daemon/status/problem.h"
#include "protocol/disk/generation.h"
#include "protocol/local/control.h"

static void uuid_add(struct json_object *object, const char *key, const struct uuid *uuid)
{
	char text[UUID_TEXT_BYTES];

	uuid_format(uuid, text);
	text_add(object, key, text);
}

/* --- mirrors --- */

static struct json_object *leg_json(const struct status_mirror *mirror, unsigned leg_number)
{
	const struct status_leg *leg = &mirror->legs[leg_number];
	struct json_object *object = json_object_new_object();
	char number[32];

	(void)snprintf(number, sizeof(number), "%u:%u", leg->major, leg->minor);
	text_add(object, "device", leg->path);
	text_add(object, "wwid", leg->wwid);
	if (*leg->last_name != '\0')
		text_add(object, "last_seen_as", leg->last_name);
	if (*leg->returned_path != '\0')
		text_add(object, "returned_as", leg->returned_path);
	text_add(object, "number", leg->major == 0 && leg->minor == 0 ? "" : number);
	uuid_add(object, "disk", &leg->disk);
	text_add(object, "state", leg_state_name(leg->state));
	number_add(object, "since_s", leg->since_s);
	flag_add(object, "source", leg->source);
	text_add(object, "fault", leg_fault_name(leg->fault));
	if (leg->is_slow)
		flag_add(object, "slow", true);
	if (leg->lags)
		flag_add(object, "lags", true);
	if (leg->odd_bytes != 0)
		number_add(object, "odd_bytes", leg->odd_bytes);
	if (leg->unreadable_bytes != 0)
		number_add(object, "unreadable_bytes", leg->unreadable_bytes);
	if (leg->has_had_read_errors)
		flag_add(object, "had_read_errors", true);
	if (leg->index != leg_number)
		number_add(object, "index", leg->index);
	if (leg->replaces != 0)
		number_add(object, "replaces", leg_set_first(leg->replaces));
	if (mirror->leg_count > LEGS_MIN)
		flag_add(object, "failed_by_error", leg->failed_by_error);
	return object;
}

/* Not among the legs, where each change is an event for `mirrorlogctl events`. */
static void leg_counters_add(struct json_object *object, const struct status_mirror *mirror)
{
	struct json_object *waits = array_add(object, "leg_wait_ms"), *odd;
	struct json_object *heartbeats = array_add(object, "leg_heartbeat_ms");

	for (unsigned i = 0; i < mirror->leg_count; i++) {
		json_object_array_add(waits, json_object_new_uint64(mirror->legs[i].wait_ns / NS_PER_MS));
		json_object_array_add(heartbeats,
				      json_object_new_uint64(mirror->legs[i].heartbeat_ns / NS_PER_MS));
	}
	if (mirror->leg_count <= LEGS_MIN)
		return;
	odd = array_add(object, "odd_regions");
	for (unsigned i = 0; i < mirror->leg_count; i++)
		json_object_array_add(odd, json_object_new_uint64(mirror->legs[i].odd_regions));
}

static struct json_object *setting_json(enum setting_kind kind, uint32_t value)
{
	struct json_object *nodes;

	switch (kind) {
	case SETTING_IS_TIME: return json_object_new_uint64(value);
	case SETTING_IS_LEG: return value == 0 ? NULL : json_object_new_uint64(value - 1);
	case SETTING_IS_SWITCH: return json_object_new_boolean(value != 0);
	case SETTING_IS_OFF_SWITCH: return json_object_new_boolean(value == 0);
	case SETTING_IS_NODES: break;
	}
	nodes = json_object_new_array();
	for (node_id_t node = 1; node <= SLOTS_MAX; node++)
		if ((value >> (node - 1) & 1) != 0)
			json_object_array_add(nodes, json_object_new_uint64(node));
	return nodes;
}

static void reads_add(struct json_object *object, const struct status_mirror *mirror)
{
	struct json_object *legs = json_object_new_array();

	for (leg_set_t left = mirror->read_legs; left != 0; left &= left - 1)
		json_object_array_add(legs, json_object_new_int64(leg_set_first(left)));
	number_add(object, "read_leg", mirror->read_leg);
	json_object_object_add(object, "read_legs", legs);
	text_add(object, "read_reason", read_reason_name(mirror->read_reason));
	text_add(object, "spread_failure", mirror->spread_failure);
}

static void upkeep_add(struct json_object *object, const struct upkeep *upkeep, unsigned leg_count)
{
	struct json_object *verify = json_object_new_object();
	uint64_t found = upkeep->verify.different_regions;
	uint64_t remaining = found < upkeep->verify.mismatched_regions ? found
								       : upkeep->verify.mismatched_regions;

	text_add(verify, "result", verify_outcome_name(upkeep->verify.outcome));
	number_add(verify, "ended_s", upkeep->verify.ended_s);
	number_add(verify, "different_regions", remaining);
	number_add(verify, "repaired_regions", found - remaining);
	number_add(verify, "complete_s", upkeep->verify.complete_s);
	json_object_object_add(object, "last_verify", verify);
	for (unsigned number = 0; number < SETTINGS_KNOWN; number++)
		if (control_setting_applies(number, leg_count))
			json_object_object_add(object, setting_table[number].key,
					       setting_json(setting_table[number].kind,
							    upkeep->settings.values[number]));
	number_add(object, "expected_spares", upkeep->settings.spares);
	number_add(object, "re_add_delay_s", upkeep_re_add_delay_s(upkeep));
	flag_add(object, "failed_by_error", upkeep->failed_by_error != 0);
}

static struct json_object *forecast_json(const struct status_forecast *forecast)
{
	struct json_object *object = json_object_new_object();

	flag_add(object, "possible", forecast->obstacle == OBSTACLE_NONE);
	text_add(object, "cause", start_obstacle_name(forecast->obstacle));
	nodes_add(object, "nodes", forecast->nodes, forecast->node_count);
	text_add(object, "text", forecast->text);
	text_add(object, "help", forecast->help);
	return object;
}

static struct json_object *mirror_json(const struct status_mirror *mirror)
{
	struct json_object *object = json_object_new_object(), *legs = json_object_new_array();

	text_add(object, "name", mirror->name);
	uuid_add(object, "uuid", &mirror->mirror);
	text_add(object, "state", mirror_state_name(mirror->state));
	flag_add(object, "active", mirror->active);
	problem_add(object, managed_problem(&mirror->trouble));
	number_add(object, "size_bytes", mirror->size_bytes);
	number_add(object, "region_bytes", mirror->region_bytes);
	number_add(object, "regions", mirror->regions);
	number_add(object, "dirty_regions", mirror->dirty_regions);
	number_add(object, "marked_regions", mirror->marked_regions);
	number_add(object, "own_dirty_regions", mirror->own_dirty_regions);
	number_add(object, "own_marked_regions", mirror->own_marked_regions);
	number_add(object, "own_routed_regions", mirror->own_routed_regions);
	number_add(object, "copied_bytes", mirror->copied_bytes);
	number_add(object, "copy_bytes_per_s", mirror->copy_bytes_per_s);
	flag_add(object, "verifying", mirror->verifying);
	number_add(object, "verified_regions", mirror->verified_regions);
	number_add(object, "different_regions", mirror->different_regions);
	number_add(object, "mismatched_regions", mirror->mismatched_regions);
	if (mirror->is_damaged)
		number_add(object, "damaged_offset_bytes", mirror->damaged_offset_bytes);
	number_add(object, "unreadable_regions", mirror->unreadable_regions);
	node_add(object, "verifying_node", mirror->verifying_node);
	upkeep_add(object, &mirror->upkeep, mirror->leg_count);
	if (mirror->active)
		json_object_object_add(object, "safe_start", forecast_json(&mirror->safe_start));
	number_add(object, "usable_spares", mirror->spares.usable);
	number_add(object, "unusable_spares", mirror->spares.unusable);
	text_add(object, "spare_text", mirror->spares.text);
	text_add(object, "spare_help", mirror->spares.help);
	text_add(object, "re_add_failure", mirror->healing_failures[HEAL_RE_ADD]);
	text_add(object, "spare_failure", mirror->healing_failures[HEAL_SPARE]);
	number_add(object, "waiting_requests", mirror->waiting_requests);
	number_add(object, "oldest_wait_ms", mirror->oldest_wait_ns / NS_PER_MS);
	number_add(object, "write_backlog_ms", mirror->backlog_ns / NS_PER_MS);
	flag_add(object, "io_errors", mirror->io_errors);
	number_add(object, "lost_writes_s", mirror->lost_writes_s);
	number_add(object, "mailed", mirror->mailed);
	number_add(object, "stranded_s", mirror->stranded_ns / CORE_NS_PER_S);
	leg_counters_add(object, mirror);
	text_add(object, "site", site_state_name(mirror->site));
	reads_add(object, mirror);
	number_add(object, "generation", mirror->generation);
	number_add(object, "format_version",
		   mirror->generation == 0 ? 0 : generation_version(mirror->generation));
	number_add(object, "epoch", generation_epoch(mirror->generation));
	for (unsigned i = 0; i < mirror->leg_count; i++)
		json_object_array_add(legs, leg_json(mirror, i));
	json_object_object_add(object, "legs", legs);
	flag_add(object, "reloading", mirror->reloading);
	text_add(object, "role", mirror->is_standby ? "standby" : "writer");
	nodes_add(object, "writers", mirror->writers, mirror->writer_count);
	nodes_add(object, "active_nodes", mirror->active_nodes, mirror->active_count);
	return object;
}

/* --- the node --- */

static struct json_object *counters_json(const struct core_status *status)
{
	struct json_object *object = json_object_new_object();

	number_add(object, "requests", status->requests);
	number_add(object, "frames_sent", status->frames_sent);
	number_add(object, "frames_delivered", status->frames_delivered);
	number_add(object, "area_writes", status->slot_writes);
	number_add(object, "header_reads", status->header_reads);
	return object;
}

static void add_fencing(struct json_object *object, const struct core_status *status)
{
	struct json_object *others = json_object_new_array();

	text_add(object, "fencing", FENCING_NAMES[status->fencing]);
	for (node_id_t node = 1; node <= SLOTS_MAX && !status->alone; node++) {
		struct json_object *other;

		if (status->other_fencing[node - 1] == 0)
			continue;
		other = json_object_new_object();
		node_add(other, "node", node);
		text_add(other, "fencing", fencing_set_name(status->other_fencing[node - 1]));
		json_object_array_add(others, other);
	}
	json_object_object_add(object, "other_fencing", others);
}

static void add_refusals(struct json_object *object, const struct core_status *status)
{
	struct json_object *list = array_add(object, "refused");

	for (size_t i = 0; i < status->refusal_count; i++) {
		const struct status_refusal *refusal = &status->refusals[i];
		struct json_object *item = json_object_new_object();

		text_add(item, "name", refusal->name);
		uuid_add(item, "uuid", &refusal->mirror);
		number_add(item, "at_s", refusal->at_s);
		text_add(item, "visible_data", refusal->visible_data);
		text_add(item, "text", refusal->text);
		json_object_array_add(list, item);
	}
}

static void add_suspects(struct json_object *object, const struct core_status *status)
{
	struct json_object *array = array_add(object, "suspected_boots");

	for (size_t i = 0; i < status->suspect_count; i++) {
		struct json_object *suspect = json_object_new_object();

		node_add(suspect, "node", status->suspects[i].node);
		hex_add(suspect, "boot", status->suspects[i].boot);
		json_object_array_add(array, suspect);
	}
}

struct json_object *managed_status_json(const struct core_status *status)
{
	struct json_object *object = json_object_new_object(), *mirrors = json_object_new_array();

	number_add(object, "schema", STATUS_SCHEMA);
	text_add(object, "version", MIRRORLOGD_VERSION);
	node_add(object, "node", status->node);
	flag_add(object, "starting", status->starting);
	flag_add(object, "alone", status->alone);
	flag_add(object, "connected", status->connected);
	flag_add(object, "quorate", status->quorate);
	problem_add(object, managed_problem(&status->trouble));
	nodes_add(object, "members", status->members, status->member_count);
	nodes_add(object, "silent_nodes", status->silent, status->silent_count);
	nodes_add(object, "older_nodes", status->older, status->older_count);
	add_suspects(object, status);
	add_fencing(object, status);
	node_options_add_json(object, status);
	add_refusals(object, status);
	flag_add(object, "records_unwritable", status->records_are_unwritable);
	flag_add(object, "copy_paused", status->copy_paused);
	number_add(object, "copy_rate_bytes", status->copy_rate_bytes);
	json_object_object_add(object, "counters", counters_json(status));
	for (size_t i = 0; i < status->mirror_count; i++)
		json_object_array_add(mirrors, mirror_json(&status->mirrors[i]));
	json_object_object_add(object, "mirrors", mirrors);
	return object;
}
