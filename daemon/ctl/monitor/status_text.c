/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/monitor/status_text.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/duration.h"
#include "common/shell_word.h"
#include "common/size_text.h"
#include "daemon/ctl/client/external.h"
#include "daemon/ctl/client/leg_status.h"
#include "daemon/ctl/client/members.h"
#include "daemon/ctl/client/nodes.h"
#include "daemon/ctl/client/progress.h"
#include "daemon/ctl/client/setting_text.h"
#include "daemon/ctl/fold.h"
#include "daemon/ctl/say.h"
#include "daemon/ctl/table.h"
#include "protocol/disk/superblock.h"
#include "protocol/fencing.h"
#include "protocol/fields.h"

#define CELL_BYTES   NODES_TEXT_BYTES
#define WAIT_LONG_MS 5000 /* a wait that is worth a line */

static const struct node_names NO_NAMES;

static struct node_word member_node(const struct node_names *names, struct json_object *object,
				    const char *key)
{
	return node_word(names, (node_id_t)member_number(object, key));
}

static void text_append(char text[CELL_BYTES], const char *more)
{
	size_t size = strlen(text);

	(void)snprintf(text + size, CELL_BYTES - size, "%s", more);
}

/* "1 2 3": names would make a table too wide. */
static const char *nodes_text(struct json_object *nodes, char ret_text[NODES_TEXT_BYTES])
{
	return nodes_named(&NO_NAMES, nodes, " ", ret_text);
}

/* " since 02:14", or with the date when that was another day; empty for 0. */
static const char *since_text(time_t since, time_t now, char ret_text[32])
{
	struct tm then, today;
	bool is_today;

	ret_text[0] = '\0';
	if (since == 0 || localtime_r(&since, &then) == NULL || localtime_r(&now, &today) == NULL)
		return ret_text;
	is_today = then.tm_year == today.tm_year && then.tm_yday == today.tm_yday;
	(void)strftime(ret_text, 32, is_today ? " since %H:%M" : " since %F %H:%M", &then);
	return ret_text;
}

/* "fencing since 02:14: node 3 does not answer", of a mirror or of the node; empty when all is well. */
static const char *trouble_text(struct json_object *object, time_t now, char ret_text[CELL_BYTES])
{
	const char *text = member_text(object, "text");
	char since[32];

	ret_text[0] = '\0';
	if (*text != '\0')
		(void)snprintf(ret_text, CELL_BYTES, "%s%s: %s", member_text(object, "reason"),
			       since_text((time_t)member_number(object, "since_s"), now, since), text);
	return ret_text;
}

static int compare_names(const void *a, const void *b)
{
	struct json_object *const *first = a, *const *second = b;
	int order = strcmp(member_text(*first, "name"), member_text(*second, "name"));

	return order != 0 ? order : strcmp(member_text(*first, "uuid"), member_text(*second, "uuid"));
}

/* Sorts the array in place. */
static struct json_object *by_name(struct json_object *array)
{
	json_object_array_sort(array, compare_names);
	return array;
}

/* --- the node --- */

static void next_print(FILE *out, const char *help)
{
	char text[CELL_BYTES];

	if (*help == '\0')
		return;
	(void)snprintf(text, sizeof(text), "Next: %s", help);
	fold_print(out, fold_width(out), 0, text);
}

/* External tables work with any node ID, so this is no trouble that `check` reports, and their users are not told. */
static void node_id_print(FILE *out, struct json_object *status)
{
	if (member_number(status, "node") <= SLOTS_MAX || array_count(member(status, "logs")) > 0)
		return;
	fprintf(out,
		"this node cannot use managed mirrors: its ID is above %d, as are the IDs that corosync "
		"derives from IP addresses\n",
		SLOTS_MAX);
	next_print(out, "give each node a nodeid from 1 to 16 in corosync.conf, then restart corosync and "
			"mirrorlogd");
}

static void fencing_print(FILE *out, struct json_object *status, const struct node_names *names)
{
	struct json_object *others = member(status, "other_fencing");

	if (member(status, "pending_fencing") != NULL) {
		fprintf(
		    out,
		    "--fencing=%s is not in effect: mirrors were active with %s when the daemon started\n",
		    member_text(status, "pending_fencing"), member_text(status, "fencing"));
	}
	for (size_t i = 0; i < array_count(others); i++) {
		struct json_object *other = json_object_array_get_idx(others, i);

		fprintf(out, "fencing modes differ: %s here, %s on node %s\n", member_text(status, "fencing"),
			member_text(other, "fencing"), member_node(names, other, "node").text);
	}
	if (member(status, "pending_fencing") != NULL || array_count(others) > 0)
		next_print(out, FENCING_MODE_HELP);
}

void status_refusals_print(FILE *out, struct json_object *status, const char *name, time_t now)
{
	struct json_object *refused = member(status, "refused");
	char text[2 * CELL_BYTES], age[DURATION_TEXT_BYTES];

	for (size_t i = 0; i < array_count(refused); i++) {
		struct json_object *refusal = json_object_array_get_idx(refused, i);
		uint64_t at_s = member_number(refusal, "at_s");

		if (name != NULL && strcmp(name, member_text(refusal, "name")) != 0)
			continue;
		(void)snprintf(text, sizeof(text), "activation of %s was refused %s ago: %s",
			       member_text(refusal, "name"),
			       duration_text((uint64_t)now > at_s ? (uint64_t)now - at_s : 0, age),
			       member_text(refusal, "text"));
		fold_print(out, fold_width(out), 0, text);
	}
}

static void add_nodes(char *text, size_t size, const char *label, const char *nodes)
{
	if (*nodes != '\0')
		(void)snprintf(text + strlen(text), size - strlen(text), "; %s %s", label, nodes);
}

/* This line names every node, because the tables and the advice have only IDs. */
static void members_print(FILE *out, struct json_object *status, const struct node_names *names)
{
	static const char *const GROUPS[][2] = {{"members", "daemons run on nodes"},
						{"stopped_nodes", "stopped on"},
						{"lost_nodes", "LOST:"}};
	char text[5 * NODES_TEXT_BYTES], nodes[NODES_TEXT_BYTES];
	struct json_object *known = json_object_new_array();

	(void)snprintf(text, sizeof(text), "node %s, %s", member_node(names, status, "node").text,
		       member_flag(status, "quorate") ? "quorate" : "NO QUORUM");
	for (size_t i = 0; i < sizeof(GROUPS) / sizeof(GROUPS[0]); i++) {
		struct json_object *group = member(status, GROUPS[i][0]);

		add_nodes(text, sizeof(text), GROUPS[i][1], nodes_named(names, group, " ", nodes));
		for (size_t k = 0; k < array_count(group); k++)
			json_object_array_add(known, json_object_get(json_object_array_get_idx(group, k)));
	}
	add_nodes(text, sizeof(text), "no contact with", nodes_except(names, known, nodes));
	json_object_put(known);
	fold_print(out, names->count > 0 ? fold_width(out) : 0, 0, text);
}

static void node_print(FILE *out, struct json_object *status, time_t now)
{
	const struct node_names names = nodes_decode(status);
	char text[CELL_BYTES], size[SIZE_TEXT_BYTES];

	if (member_flag(status, "starting"))
		fprintf(out, "mirrorlogd is starting\n");
	else if (member_flag(status, "alone"))
		fprintf(out, "no cluster: this host alone uses its mirrors\n");
	else if (!member_flag(status, "connected"))
		fprintf(out, "node %s, NOT CONNECTED\n", member_node(&names, status, "node").text);
	else
		members_print(out, status, &names);
	if (*trouble_text(status, now, text) != '\0')
		fold_print(out, fold_width(out), 0, text);
	next_print(out, member_text(status, "help"));
	node_id_print(out, status);
	fencing_print(out, status, &names);
	if (member_flag(status, "records_unwritable")) {
		fprintf(out, RECORDS_TEXT "\n");
		next_print(out, RECORDS_ADVICE);
	}
	status_refusals_print(out, status, NULL, now);
	if (member_flag(status, "tracing"))
		fprintf(out, "the trace is on\n");
	if (member_flag(status, "copy_paused")) {
		fprintf(out, "resync is paused on all nodes\n");
		next_print(out, "mirrorlogctl copy resume");
	}
	if (member_flag(status, "repair_paused")) {
		fprintf(out, "repair of external tables is paused on this node\n");
		next_print(out, "mirrorlogctl repair resume");
	}
	if (member_number(status, "copy_rate_bytes") > 0)
		fprintf(out, "resync is limited to %s a second for each mirror on each node\n",
			size_text(member_number(status, "copy_rate_bytes"), size));
}

/* --- mirrors --- */

/* The state; trouble in capitals. */
static const char *state_text(struct json_object *mirror)
{
	const char *state = member_text(mirror, "state");

	return strcmp(state, "degraded") == 0 ? "DEGRADED" : strcmp(state, "failed") == 0 ? "FAILED" : state;
}

static const char *sync_text(struct json_object *status, struct json_object *mirror,
			     char ret_text[CELL_BYTES])
{
	uint64_t regions = member_number(mirror, "regions"), dirty = member_number(mirror, "dirty_regions");
	const struct legs legs = legs_decode(mirror);

	/* Nobody has read yet what a vanished node was writing, or what a missing disk has. */
	if (regions == 0 || (dirty == 0 && strcmp(member_text(mirror, "reason"), "fencing") == 0) ||
	    legs_missing(&legs) != 0)
		return "unknown";
	/* A percentage would look like a rebuild. */
	if (legs_in_state(&legs, LEG_OUT) != 0 && legs_in_state(&legs, LEG_BUILDING) == 0) {
		(void)snprintf(ret_text, CELL_BYTES, "%u of %u legs",
			       leg_set_count(legs_in_state(&legs, LEG_GOOD)), legs.count);
		return ret_text;
	}
	return progress_text(regions - dirty, regions,
			     (unsigned __int128)dirty * member_number(mirror, "region_bytes"),
			     progress_expected_rate(status, false, member_number(mirror, "copy_bytes_per_s")),
			     ret_text);
}

/* "/dev/sda good, /dev/sdb OUT", or without the disks "good, OUT" */
static const char *legs_text(struct json_object *mirror, bool with_disks, char ret_text[CELL_BYTES])
{
	const struct legs legs = legs_decode(mirror);
	char name[32];

	if (member(mirror, "regions") != NULL && member_number(mirror, "regions") == 0)
		return "unknown"; /* no superblock was selected */
	ret_text[0] = '\0';
	for (const struct leg *leg = legs.items; leg < legs.items + legs.count; leg++) {
		if (leg->number > 0)
			text_append(ret_text, ", ");
		(void)snprintf(name, sizeof(name), "leg %u", leg->number);
		if (with_disks) {
			text_append(ret_text, *leg->device == '\0' ? name : leg->device);
			text_append(ret_text, " ");
		}
		if (leg_set_has(legs_missing(&legs), leg->number)) {
			text_append(ret_text, "MISSING");
			continue;
		}
		text_append(ret_text, leg->state == LEG_OUT ? "OUT" : leg_state_name(leg->state));
		if (*leg->fault != '\0') {
			(void)snprintf(name, sizeof(name), " (%s)", leg->fault);
			text_append(ret_text, name);
		} else if (leg->is_slow) {
			text_append(ret_text, " (slow)");
		}
	}
	return ret_text;
}

static void last_verify_note(struct table *table, struct json_object *mirror)
{
	struct json_object *last = member(mirror, "last_verify");
	const char *result = member_text(last, "result");
	const time_t ended = (time_t)member_number(last, "ended_s");
	char when[32] = "?";
	struct tm local;

	if (localtime_r(&ended, &local) != NULL)
		(void)strftime(when, sizeof(when), "%F %H:%M", &local);
	if (member_number(last, "different_regions") == 0 && member_number(last, "repaired_regions") > 0)
		table_note(table, "last verify: its differences were repaired (%s %s)", result, when);
	else if (is_external_log(mirror))
		table_note(table, "last verify on this node: %s (%s)", member_text(last, "text"), when);
	else
		table_note(table, "last verify: %" PRIu64 " of %" PRIu64 " regions differed (%s %s)",
			   member_number(last, "different_regions"), member_number(mirror, "regions"), result,
			   when);
}

/* The leg in sync with the most blocks that a repair cannot help; NULL if there is none, or if a repair is more urgent. */
static const struct leg *worn_leg(const struct legs *legs)
{
	const struct leg *worn = NULL;

	for (const struct leg *leg = legs->items; leg < legs->items + legs->count; leg++) {
		if (leg->state != LEG_GOOD)
			continue;
		if (leg->odd_bytes > 0)
			return NULL;
		if (leg->unreadable_bytes > (worn != NULL ? worn->unreadable_bytes : 0))
			worn = leg;
	}
	return worn;
}

const char *repair_advice(struct json_object *mirror, char ret_text[REPAIR_ADVICE_BYTES])
{
	const char *name = member_text(mirror, "name");
	const struct legs legs = legs_decode(mirror);
	const struct leg *worn = worn_leg(&legs), *source = legs_source(&legs);

	if (is_external_log(mirror))
		(void)snprintf(
		    ret_text, REPAIR_ADVICE_BYTES,
		    "mirrorlogctl verify %.400s --list. Before any resync, see \"The legs differ\" in "
		    "mirrorlog-external(7)",
		    shell_word(log_title(mirror), "NAME").text);
	else if (member(mirror, "damaged_offset_bytes") != NULL)
		(void)snprintf(ret_text, REPAIR_ADVICE_BYTES,
			       "restore the file at offset %" PRIu64
			       ", and then: mirrorlogctl verify %s --repair",
			       member_number(mirror, "damaged_offset_bytes"), name);
	else if (strcmp(member_text(mirror, "state"), "copying") == 0)
		(void)snprintf(ret_text, REPAIR_ADVICE_BYTES, "mirrorlogctl wait %s", name);
	else if (member(mirror, "verifying_node") != NULL)
		(void)snprintf(ret_text, REPAIR_ADVICE_BYTES,
			       "when the verify has ended: mirrorlogctl status %s", name);
	else if (worn != NULL)
		(void)snprintf(ret_text, REPAIR_ADVICE_BYTES, "mirrorlogctl replace %s %s NEWDISK", name,
			       worn->word.text);
	else if (source != NULL && source->odd_bytes == 0 &&
		 leg_set_count(legs_in_state(&legs, LEG_GOOD)) == LEGS_MIN)
		(void)
		    snprintf(ret_text, REPAIR_ADVICE_BYTES,
			     "see \"Two legs differ\" in mirrorlog(7). To accept the loss of the other copy: "
			     "mirrorlogctl verify %s --repair, which keeps leg %u, the source",
			     name, source->number);
	else
		(void)snprintf(ret_text, REPAIR_ADVICE_BYTES, "mirrorlogctl verify %s --repair", name);
	return ret_text;
}

static void flaw_notes(struct table *table, struct json_object *mirror)
{
	const struct legs legs = legs_decode(mirror);
	char size[SIZE_TEXT_BYTES];

	for (const struct leg *leg = legs.items; leg < legs.items + legs.count; leg++) {
		if (leg->odd_bytes > 0)
			table_note(table, "leg %u has %s of outvoted data%s", leg->number,
				   size_text(leg->odd_bytes, size),
				   leg->is_source ? ", and applications read this leg" : "");
		else if (leg->odd_regions > 0 && member_number(mirror, "mismatched_regions") > 0)
			table_note(table, "leg %u was outvoted in %" PRIu64 " region%s", leg->number,
				   leg->odd_regions, leg->odd_regions == 1 ? "" : "s");
		if (leg->state == LEG_OUT && leg->failed_by_error &&
		    member_number(mirror, "mismatched_regions") > 0)
			table_note(table,
				   "if leg %u was the source, it may have the only good copy, and is "
				   "overwritten only with --force; see \"Two legs differ\" in mirrorlog(7)",
				   leg->number);
		if (leg->unreadable_bytes > 0)
			table_note(table, "leg %u has %s of bad blocks that could not be repaired",
				   leg->number, size_text(leg->unreadable_bytes, size));
	}
	if (member(mirror, "damaged_offset_bytes") != NULL)
		table_note(table, "no leg in sync is known to be sound at offset %" PRIu64,
			   member_number(mirror, "damaged_offset_bytes"));
}

static void verify_note(struct table *table, struct json_object *mirror, const struct node_names *names)
{
	uint64_t verified = member_number(mirror, "verified_regions"), regions = mirror_regions(mirror);
	uint64_t different = member_number(mirror, "different_regions");
	uint64_t unreadable = member_number(mirror, "unreadable_regions");
	char advice[REPAIR_ADVICE_BYTES];

	if (member_flag(mirror, "verifying"))
		table_note(table, "verify: %" PRIu64 " of %" PRIu64 " regions, %" PRIu64 " differ", verified,
			   regions, different);
	else if (member(mirror, "verifying_node") != NULL)
		table_note(table, "verify: running on node %s",
			   member_node(names, mirror, "verifying_node").text);
	else if (member_number(member(mirror, "last_verify"), "ended_s") > 0)
		last_verify_note(table, mirror);
	flaw_notes(table, mirror);
	/* Any other problem has advice of its own, and comes first. */
	if (!member_flag(mirror, "verifying") &&
	    (member_number(mirror, "mismatched_regions") > 0 ||
	     (unreadable > 0 && is_external_log(mirror))) &&
	    *member_text(mirror, "help") == '\0')
		table_advice(table, repair_advice(mirror, advice));
	if (unreadable > 0)
		table_note(table, "verify could read %s in %" PRIu64 " region%s", no_leg_text(mirror),
			   unreadable, unreadable == 1 ? "" : "s");
	if (unreadable > 0 && !member_flag(mirror, "verifying") && can_be_verified(mirror)) {
		(void)snprintf(advice, sizeof(advice), "mirrorlogctl verify %s --list",
			       member_text(mirror, "name"));
		table_advice(table, advice);
	}
}

static void trouble_notes(struct table *table, struct json_object *mirror, time_t now)
{
	char text[CELL_BYTES];

	if (*trouble_text(mirror, now, text) != '\0')
		table_note(table, "%s", text);
	if (*member_text(mirror, "help") != '\0')
		table_advice(table, member_text(mirror, "help"));
}

static void healing_notes(struct table *table, struct json_object *mirror, struct json_object *older,
			  const struct node_names *names)
{
	uint64_t re_add_s = member_number(mirror, "re_add_delay_s"),
		 spare_s = member_number(mirror, "spare_after_s");
	char text[CELL_BYTES];

	if (!has_leg_out(mirror) || (re_add_s == 0 && spare_s == 0))
		return;
	if (!member_flag(mirror, "failed_by_error")) {
		table_note(table, "no error is recorded for that leg, so it is left to an administrator");
		return;
	}
	if (array_count(older) > 0) {
		table_note(table, "nothing is done automatically until these nodes are upgraded: %s",
			   nodes_named(names, older, " ", text));
		return;
	}
	if (*member_text(mirror, "re_add_failure") != '\0')
		table_note(table, "warning: %s", member_text(mirror, "re_add_failure"));
	else if (re_add_s > 0)
		table_note(table, "its disk is re-added when all nodes have reached it for %s",
			   duration_text(re_add_s, text));
	if (*member_text(mirror, "spare_failure") != '\0')
		table_note(table, "warning: %s", member_text(mirror, "spare_failure"));
	else if (spare_s > 0)
		table_note(table, "a spare, if there is one, replaces it when it has been out for %s",
			   duration_text(spare_s, text));
}

static void lost_writes_notes(struct table *table, struct json_object *mirror)
{
	uint64_t raised_s = member_number(mirror, "lost_writes_s");
	char when[DATE_TEXT_BYTES], advice[CELL_BYTES];

	if (raised_s == 0)
		return;
	date_text(raised_s, when);
	table_note(table, "warning: " LOST_WRITES_TEXT " (%s)", when);
	(void)snprintf(advice, sizeof(advice), LOST_WRITES_ADVICE, member_text(mirror, "name"));
	table_advice(table, advice);
}

static void spare_notes(struct table *table, struct json_object *mirror)
{
	if (member_number(mirror, "unusable_spares") == 0)
		return;
	table_note(table, "warning: %s", member_text(mirror, "spare_text"));
	table_advice(table, member_text(mirror, "spare_help"));
}

/* A standby is healthy, so this is no advice. It is omitted where the device is simply there: on a single host, or if shared. */
static void role_note(struct table *table, struct json_object *mirror, struct json_object *status,
		      const struct node_names *names)
{
	struct json_object *writers = member(mirror, "writers");
	const char *name = member_text(mirror, "name");
	bool is_shared = member(mirror, "shared") == NULL || member_flag(mirror, "shared");
	char nodes[NODES_TEXT_BYTES];

	if (!member_flag(mirror, "active"))
		return;
	if (!is_standby(mirror)) {
		if (!is_shared && !member_flag(status, "alone"))
			table_note(table, "this node is the writer");
	} else if (!is_shared && array_count(writers) > 0) {
		table_note(table, "this node is a standby; node %s is the writer",
			   nodes_named(names, writers, " ", nodes));
	} else {
		table_note(
		    table,
		    "this node is a standby%s. To write here, without Pacemaker: mirrorlogctl promote %s",
		    is_shared ? "" : "; no node is the writer", name);
	}
}

/* This note and the next ones come last, because the resource agent takes the first one for the reason of a state. */
static void format_note(struct table *table, struct json_object *mirror)
{
	if (member_number(mirror, "format_version") == 1)
		table_note(table, "format 1");
}

static void site_notes(struct table *table, struct json_object *mirror, const struct node_names *names)
{
	char text[CELL_BYTES] = "", nodes[SETTING_TEXT_BYTES], site[32];

	for (unsigned leg = 0; leg < LEGS; leg++) {
		size_t count = array_count(member(mirror, setting_table[SETTING_LEG0_NODES + leg].key));
		bool wins = member(mirror, "tie_leg") != NULL && member_number(mirror, "tie_leg") == leg;

		if (count == 0)
			continue;
		(void)snprintf(site, sizeof(site), "%sleg %u with node%s ", *text == '\0' ? "" : "; ", leg,
			       count == 1 ? "" : "s");
		text_append(text, site);
		text_append(text, setting_text(SETTING_LEG0_NODES + leg, mirror, names, nodes));
		text_append(text, wins ? " (wins a tie)" : "");
	}
	if (*text != '\0')
		table_note(table, "sites: %s", text);
}

/* Load may be the cause of a lag, so this is no warning and no advice. */
static void source_notes(struct table *table, struct json_object *mirror)
{
	const struct legs legs = legs_decode(mirror);
	const struct leg *source = legs_source(&legs), *fastest = source;

	if (source == NULL)
		return;
	table_note(table, "the source is leg %u%s%s", source->number, *source->device != '\0' ? " on " : "",
		   source->device);
	for (const struct leg *leg = legs.items; leg < legs.items + legs.count; leg++)
		if (leg->state == LEG_GOOD && leg->heartbeat_ms < fastest->heartbeat_ms)
			fastest = leg;
	for (const struct leg *leg = legs.items; leg < legs.items + legs.count; leg++)
		if (leg->lags && leg != fastest)
			table_note(table,
				   "leg %u lags%s: its heartbeats take %" PRIu64
				   " ms, and those of leg %u %" PRIu64 " ms",
				   leg->number, leg->is_slow ? "" : ", perhaps because of its load",
				   leg->heartbeat_ms, fastest->number, fastest->heartbeat_ms);
	if (source->lags && source != fastest && member_number(mirror, "mismatched_regions") == 0)
		table_note(table, "to read from leg %u instead: mirrorlogctl set-source %s %s",
			   fastest->number, member_text(mirror, "name"), fastest->word.text);
}

static void read_notes(struct table *table, struct json_object *mirror)
{
	struct json_object *legs = member(mirror, "read_legs");
	char list[CELL_BYTES] = "";

	if (!member_flag(mirror, "local_reads") && !member_flag(mirror, "spread_reads"))
		return;
	for (size_t i = 0; i < array_count(legs); i++) {
		text_append(list, i == 0 ? "" : ",");
		text_append(list, json_object_to_json_string(json_object_array_get_idx(legs, i)));
	}
	table_note(table, "this node reads leg%s %s (%s)", array_count(legs) == 1 ? "" : "s", list,
		   member_text(mirror, "read_reason"));
	if (strcmp(member_text(mirror, "read_reason"), "timeouts") == 0)
		table_note(table, "warning: reads stay on the source while token and consensus in "
				  "corosync.conf are below their defaults");
	if (*member_text(mirror, "spread_failure") != '\0')
		table_note(table, "warning: reads are not spread: %s", member_text(mirror, "spread_failure"));
}

static void wwid_note(struct table *table, struct json_object *mirror)
{
	const struct legs legs = legs_decode(mirror);
	char text[CELL_BYTES] = "", name[48];

	for (size_t i = 0; i < legs.count; i++) {
		const char *wwid = legs.items[i].wwid, *last = legs.items[i].last_name;

		if (*wwid == '\0' && *last == '\0')
			continue;
		(void)snprintf(name, sizeof(name), "%sleg %zu: %s ", *text == '\0' ? "" : ", ", i,
			       *wwid != '\0' ? "WWID" : "last seen as");
		text_append(text, name);
		text_append(text, *wwid != '\0' ? wwid : last);
	}
	if (*text != '\0')
		table_note(table, "%s", text);
}

static void mirror_add(struct table *table, struct json_object *mirror, struct json_object *status,
		       const struct node_names *names, time_t now, bool is_narrow)
{
	char text[CELL_BYTES], size[SIZE_TEXT_BYTES], wait[DURATION_TEXT_BYTES];

	table_row(table);
	table_cell(table, "%s", member_text(mirror, "name"));
	table_cell(table, "%s", state_text(mirror));
	table_cell(table, "%s", size_text(member_number(mirror, "size_bytes"), size));
	table_cell(table, "%s", sync_text(status, mirror, text));
	table_cell(table, "%s", legs_text(mirror, !is_narrow, text));
	table_cell(table, "%s", nodes_text(member(mirror, "active_nodes"), text));
	trouble_notes(table, mirror, now);
	if (member_number(mirror, "oldest_wait_ms") >= WAIT_LONG_MS)
		table_note(table, "I/O of this node has waited for %s",
			   duration_text(member_number(mirror, "oldest_wait_ms") / 1000, wait));
	if (member_number(mirror, "write_backlog_ms") >= WAIT_LONG_MS)
		table_note(
		    table,
		    "busy: writes of this node queue for %s; see \"Buffered writers\" in mirrorlogd(8)",
		    duration_text(member_number(mirror, "write_backlog_ms") / 1000, wait));
	if (member_flag(mirror, "io_errors"))
		table_note(table, "I/O of this node fails");
	healing_notes(table, mirror, member(status, "older_nodes"), names);
	lost_writes_notes(table, mirror);
	spare_notes(table, mirror);
	verify_note(table, mirror, names);
	format_note(table, mirror);
	role_note(table, mirror, status, names);
	site_notes(table, mirror, names);
	source_notes(table, mirror);
	read_notes(table, mirror);
	if (is_narrow)
		table_note(table, "legs: %s", legs_text(mirror, true, text));
	wwid_note(table, mirror);
}

static struct table mirrors_table(struct json_object *status, time_t now, size_t width, bool is_narrow)
{
	struct json_object *mirrors = by_name(member(status, "mirrors"));
	const struct node_names names = nodes_decode(status);
	struct table table = {.note_width = width};

	table_row(&table);
	table_cells(&table, "MIRROR", "STATE", "SIZE", "IN SYNC", "LEGS", "ACTIVE ON", NULL);
	for (size_t i = 0; i < array_count(mirrors); i++)
		mirror_add(&table, json_object_array_get_idx(mirrors, i), status, &names, now, is_narrow);
	return table;
}

/* Where the rows would be too wide, the disks get a line of their own. */
static void mirrors_print(FILE *out, struct json_object *status, time_t now)
{
	size_t width = fold_width(out);
	struct table table = mirrors_table(status, now, width, false);

	if (width != 0 && table_width(&table) > width) {
		table_free(&table);
		table = mirrors_table(status, now, width, true);
	}
	table_print(&table, out);
}

/* --- external logs --- */

static const char *log_sync_text(struct json_object *log, char ret_text[CELL_BYTES])
{
	uint64_t regions = member_number(log, "region_count"), synced = member_number(log, "synced_regions");

	if (regions == 0 || !member_flag(log, "known") || strcmp(member_text(log, "reason"), "fencing") == 0)
		return "unknown";
	return progress_text(synced, regions,
			     (unsigned __int128)(regions - synced) *
				 member_number(log, "region_size_sectors") * SECTOR_BYTES,
			     member_number(log, "copy_bytes_per_s"), ret_text);
}

/* A log has several tables on a node while its device is being reloaded. */
static void tables_note(struct table *table, struct json_object *tables)
{
	for (size_t i = 0; array_count(tables) > 1 && i < array_count(tables); i++) {
		struct json_object *one = json_object_array_get_idx(tables, i);
		const char *name = member_text(one, "name");

		table_note(table, "table %zu%s%s: %s, %s%s", i + 1, *name == '\0' ? "" : " of ", name,
			   member_text(one, "state"), member_text(one, "membership"),
			   array_count(member(one, "failures")) > 0 ? ", FAILED" : "");
	}
}

static void external_leg_print(FILE *out, struct json_object *leg)
{
	static const char *const FACTS[][2] = {{"incomplete", "incomplete"},
					       {"read_failed", "READ FAILED"},
					       {"write_failed", "WRITE FAILED"},
					       {"copy_failed", "COPY FAILED"}};
	bool has_facts = false;

	fputs(member_text(leg, "path"), out);
	for (size_t i = 0; i < sizeof(FACTS) / sizeof(FACTS[0]); i++) {
		if (!member_flag(leg, FACTS[i][0]))
			continue;
		fprintf(out, "%s%s", has_facts ? ", " : " (", FACTS[i][1]);
		has_facts = true;
	}
	if (has_facts)
		fputc(')', out);
}

/* "legs: 0 /dev/sdb, 1 /dev/sdc (incomplete, COPY FAILED)" */
static void external_legs_note(struct table *table, struct json_object *legs)
{
	char *text = NULL;
	size_t size;
	FILE *out = array_count(legs) > 0 ? open_memstream(&text, &size) : NULL;

	if (out == NULL)
		return;
	for (size_t i = 0; i < array_count(legs); i++) {
		fprintf(out, "%s%zu ", i == 0 ? "" : ", ", i);
		external_leg_print(out, json_object_array_get_idx(legs, i));
	}
	if (fclose(out) == 0)
		table_note(table, "legs: %s", text);
	free(text);
}

/* The columns from SIZE to LOG. The status has them only for the tables that belong to the log. */
static void log_cells(struct table *table, struct json_object *log)
{
	char text[CELL_BYTES], size[SIZE_TEXT_BYTES];

	if (member_flag(log, "refused")) {
		table_cells(table, "-", "-", "-", NULL);
		return;
	}
	table_cell(table, "%s", size_text(member_number(log, "size_bytes"), size));
	table_cell(table, "%s", log_sync_text(log, text));
	table_cell(table, "%s%s", member_flag(log, "disk") ? member_text(log, "device") : "core",
		   strcmp(member_text(log, "health"), "D") == 0 ? " FAILED" : "");
}

static void log_add(struct table *table, struct json_object *log, time_t now)
{
	char text[CELL_BYTES], size[SIZE_TEXT_BYTES], wait[DURATION_TEXT_BYTES];

	table_row(table);
	table_cell(table, "%s", *member_text(log, "name") == '\0' ? "-" : member_text(log, "name"));
	table_cell(table, "%s", state_text(log));
	log_cells(table, log);
	table_cell(table, "%s", member(log, "leader") == NULL ? "-" : member_text(log, "leader"));
	table_cell(table, "%s", *nodes_text(member(log, "active_nodes"), text) == '\0' ? "-" : text);
	table_cell(table, "%s", member_text(log, "uuid"));
	trouble_notes(table, log, now);
	if (member_number(log, "oldest_wait_ms") >= WAIT_LONG_MS)
		table_note(table, "I/O of this node has waited for %s",
			   duration_text(member_number(log, "oldest_wait_ms") / 1000, wait));
	if (member_number(log, "repair_rate") > 0)
		table_note(table, "repair by this node is limited to %s/s",
			   size_text(member_number(log, "repair_rate"), size));
	verify_note(table, log, &NO_NAMES);
	external_legs_note(table, member(log, "leg_states"));
	tables_note(table, member(log, "tables"));
}

/* Programs that read the list of managed mirrors stop at the empty line. */
static void logs_print(FILE *out, struct json_object *status, time_t now)
{
	struct json_object *logs = by_name(member(status, "logs"));
	struct table table = {.note_width = fold_width(out)};

	fputc('\n', out);
	table_row(&table);
	table_cells(&table, "EXTERNAL", "STATE", "SIZE", "IN SYNC", "LOG", "LEADER", "ACTIVE ON", "UUID",
		    NULL);
	for (size_t i = 0; i < array_count(logs); i++)
		log_add(&table, json_object_array_get_idx(logs, i), now);
	table_print(&table, out);
}

void status_text_print(FILE *out, struct json_object *status, time_t now)
{
	bool has_logs = array_count(member(status, "logs")) > 0;

	node_print(out, status, now);
	if (array_count(member(status, "mirrors")) > 0)
		mirrors_print(out, status, now);
	else if (!has_logs && !member_flag(status, "starting"))
		fprintf(out, "no mirror is active on this node. Next: mirrorlogctl scan\n");
	if (has_logs)
		logs_print(out, status, now);
}

/* --- for scripts --- */

/* The first note that is followed by advice; NULL if there is none. */
static const char *advised_note(const struct table *table)
{
	for (size_t i = 1; i < table->count; i++)
		if (table->rows[i].is_advice)
			return table->rows[i - 1].note != NULL ? table->rows[i - 1].note
							       : table->rows[i].note;
	return NULL;
}

static void terse_line_print(FILE *out, struct json_object *mirror, struct json_object *status, time_t now)
{
	const char *state = member_text(mirror, "state"), *advised;
	bool is_serving_well = strcmp(state, "good") == 0 || strcmp(state, "copying") == 0;
	struct table table = TABLE_EMPTY;
	char text[CELL_BYTES];

	mirror_add(&table, mirror, status, &NO_NAMES, now, false);
	advised = advised_note(&table);
	fprintf(out, "%s %s %s %" PRIu64 " %s %s %s\n", member_text(mirror, "name"), state,
		member_text(mirror, "reason"), member_number(mirror, "stranded_s"),
		advised != NULL ? "yes" : "no", is_standby(mirror) ? "standby" : "writer",
		is_serving_well && advised != NULL ? advised : trouble_text(mirror, now, text));
	table_free(&table);
}

void status_terse_print(FILE *out, struct json_object *status, time_t now)
{
	struct json_object *mirrors = by_name(member(status, "mirrors"));

	for (size_t i = 0; i < array_count(mirrors); i++)
		terse_line_print(out, json_object_array_get_idx(mirrors, i), status, now);
}
