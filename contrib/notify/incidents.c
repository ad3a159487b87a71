/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "contrib/notify/incidents.h"

#include <string.h>

#include "common/duration.h"
#include "contrib/notify/survey.h"
#include "daemon/ctl/client/connection.h"
#include "daemon/ctl/client/external.h"
#include "daemon/ctl/client/members.h"
#include "daemon/port/system/clock.h"
#include "protocol/node_record.h"

/* A mark has the time of the loss, then this bit, and then a hash of the address. So later marks are greater. */
#define MARK_ENDED (UINT64_C(1) << 16)

/* A loss that is older than this may have been mailed before a reboot, which has erased its mark. */
#define FRESH_S 60

/* For this long after the boot, a mirror that is not active is expected to start. */
#define BOOT_S 300

/* How much of an incident the receiver knows. The member "incidents" of the message's `told` has it by ID. */
enum progress { TOLD_NOTHING, TOLD_BEGINNING, TOLD_END };

static bool has_kind(struct json_object *incident, const char *kind)
{
	return strcmp(member_text(incident, "kind"), kind) == 0;
}

static bool is_external(struct json_object *incident)
{
	return *member_text(incident, "uuid") != '\0';
}

/* The refused activation of a mirror that this node has never used, perhaps because of a typing error. */
static bool may_expire(struct json_object *incident)
{
	return member_number(incident, "expires_s") != 0;
}

static enum progress progress_of(struct json_object *incident)
{
	return member_number(incident, "ended_s") != 0 ? TOLD_END : TOLD_BEGINNING;
}

/* The entry of the status that shows the incident's subject now; NULL if there is none. */
static struct json_object *find_subject(struct json_object *status, struct json_object *incident)
{
	bool is_refusal = has_kind(incident, "refusal");
	const char *key = is_external(incident) ? "uuid" : "name";
	struct json_object *list = member(status, is_external(incident) ? "logs"
						  : is_refusal		? "refused"
									: "mirrors");

	for (size_t i = 0; i < array_count(list); i++) {
		struct json_object *entry = json_object_array_get_idx(list, i);

		if (strcmp(member_text(entry, key), member_text(incident, key)) == 0 &&
		    (!is_external(incident) || member_flag(entry, "refused") == is_refusal))
			return entry;
	}
	return NULL;
}

/* An outage accounts for any reason. The other incidents leave out reasons that need advice of their own. */
bool incidents_explain(struct json_object *status, struct json_object *mirror)
{
	struct json_object *incidents = member(status, "incidents");
	const char *reason = member_text(mirror, "reason");
	bool is_failed_table = member(mirror, "legs") == NULL &&
			       strcmp(member_text(mirror, "state"), "failed") == 0;
	bool is_consequence = *member_text(mirror, "help") == '\0' || strcmp(reason, "leg-out") == 0 ||
			      strcmp(reason, "leg-error") == 0 || is_failed_table;

	for (size_t i = 0; i < array_count(incidents); i++) {
		struct json_object *incident = json_object_array_get_idx(incidents, i);

		if (progress_of(incident) != TOLD_END && find_subject(status, incident) == mirror &&
		    (is_consequence || has_kind(incident, "outage")))
			return true;
	}
	return false;
}

/* --- losses that another node may mail --- */

/* Returns 0 unless this is the loss of a managed leg, and the receiver is neither a hook nor a local mailbox. */
static uint64_t mark_of(struct json_object *incident, const struct channel *channel)
{
	if (!has_kind(incident, "loss") || is_external(incident) || *channel->hook != '\0' ||
	    strchr(channel->address, '@') == NULL || strstr(channel->address, "@localhost") != NULL)
		return 0;
	return member_number(incident, "began_s") * 2 * MARK_ENDED +
	       (node_record_hash_name(channel->address) >> 16);
}

/* A mirror has only the mark of its latest loss. That mark also stands for the losses before it in the record. */
static enum progress progress_elsewhere(struct json_object *status, size_t index,
					const struct channel *channel)
{
	struct json_object *incidents = member(status, "incidents");
	struct json_object *incident = json_object_array_get_idx(incidents, index);
	struct json_object *mirror = find_subject(status, incident);
	uint64_t mailed = member_number(mirror, "mailed"), ended_s = member_number(incident, "ended_s");

	for (size_t i = index; mailed != 0 && i < array_count(incidents); i++) {
		struct json_object *marked = json_object_array_get_idx(incidents, i);

		if (mark_of(marked, channel) == (mailed & ~MARK_ENDED) &&
		    find_subject(status, marked) == mirror)
			return (mailed & MARK_ENDED) != 0 || ended_s != member_number(marked, "ended_s")
				   ? TOLD_END
				   : TOLD_BEGINNING;
	}
	return TOLD_NOTHING;
}

/*
 * Returns true if this run leaves the incident to the other nodes, and counts such runs in `next_held`. The first
 * active node has precedence, or two nodes could mail at the same moment. Marks are seen only where the mirror
 * is active, so elsewhere only the beginning of a loss is mailed.
 */
static bool is_held(const struct message *message, struct json_object *status, struct json_object *incident,
		    uint64_t told, struct json_object *next_held)
{
	struct json_object *mirror = find_subject(status, incident);
	uint64_t held = member_number(member(message->told, "held"), member_text(incident, "id"));
	uint64_t changed_s = member_number(incident,
					   progress_of(incident) == TOLD_END ? "ended_s" : "began_s");
	uint64_t runs = 2;

	if (!member_flag(mirror, "active") || array_count(member(mirror, "active_nodes")) == 0)
		return told != TOLD_NOTHING || clock_s(CLOCK_BOOTTIME) < BOOT_S;
	if (json_object_equal(json_object_array_get_idx(member(mirror, "active_nodes"), 0),
			      member(status, "node")))
		runs = (uint64_t)time(NULL) - changed_s < FRESH_S ? 0 : 1;
	if (held < runs)
		json_object_object_add(next_held, member_text(incident, "id"),
				       json_object_new_uint64(held + 1));
	return held < runs;
}

void incidents_mark_sent(struct json_object *all_told, struct json_object *status,
			 const struct channel *channel, const char *run_dir)
{
	struct json_object *incidents = member(status, "incidents");

	for (size_t i = 0; i < array_count(incidents); i++) {
		struct json_object *incident = json_object_array_get_idx(incidents, i);
		struct json_object *mirror = find_subject(status, incident);
		uint64_t told = member_number(member(all_told, "incidents"), member_text(incident, "id"));
		struct control_request request = {.type = CONTROL_MAILED, .mark = mark_of(incident, channel)};

		if (request.mark == 0 || told == TOLD_NOTHING || mirror == NULL)
			continue;
		request.mark |= told == TOLD_END ? MARK_ENDED : 0;
		(void)snprintf(request.name, sizeof(request.name), "%s", member_text(incident, "name"));
		if (request.mark > member_number(mirror, "mailed"))
			json_object_put(daemon_ask(run_dir, &request).object);
	}
}

/* --- the paragraphs --- */

/* An incident whose subject is absent or well gets no reminder, because this node has nothing to repair. */
static void add_open(struct message *message, struct json_object *incident, struct json_object *subject,
		     enum stage stage, const char *text)
{
	enum health least = has_kind(incident, "outage") || has_kind(incident, "refusal") ? HEALTH_CRITICAL
											  : HEALTH_WARNING;
	enum health health = subject != NULL ? HEALTH_CRITICAL : HEALTH_OK;
	char line[TEXT_BYTES];
	const char *now = "";

	if (may_expire(incident))
		least = health = HEALTH_WARNING;
	if (member(subject, "state") != NULL) {
		health = check_mirror_health(subject);
		now = survey_line(check_mirror_print, subject, line);
	} else if (!has_kind(incident, "refusal")) {
		now = is_external(incident)
			  ? "its table has been replaced or removed, so the volume may have "
			    "only one copy. Next: dmsetup table"
			  : "the mirror is not active on this node";
	}
	if (stage == STAGE_NEW || health != HEALTH_OK)
		message_add(message, stage, health > least ? health : least, text, now);
}

static void add_incident(struct message *message, struct json_object *status, struct json_object *incident,
			 enum progress told)
{
	char when[DATE_TEXT_BYTES] = "", text[TEXT_BYTES], now[TEXT_BYTES];
	const char *began = "had a read error", *ended = "is well again";

	if (has_kind(incident, "outage"))
		began = "had an outage", ended = "serves I/O again";
	else if (may_expire(incident) &&
		 member_number(incident, "ended_s") >= member_number(incident, "expires_s"))
		began = "could not be activated", ended = "is no longer being activated";
	else if (has_kind(incident, "refusal"))
		began = "could not be activated", ended = "is active";
	else if (has_kind(incident, "loss"))
		began = "became degraded", ended = "is redundant again";
	date_text(member_number(incident, "began_s"), when);
	(void)snprintf(text, sizeof(text), "%s %s at %s: %s", log_title(incident), began, when,
		       member_text(incident, "text"));
	/* The table that is active under a log's UUID need not be the one that was refused. */
	(void)snprintf(now, sizeof(now), "%s %s",
		       has_kind(incident, "refusal") && is_external(incident) ? member_text(incident, "uuid")
									      : log_title(incident),
		       ended);
	if (progress_of(incident) == TOLD_BEGINNING)
		add_open(message, incident, find_subject(status, incident),
			 told == TOLD_NOTHING ? STAGE_NEW : STAGE_LASTING, text);
	else if (told != TOLD_END)
		message_add(message, told == TOLD_NOTHING ? STAGE_PASSED : STAGE_ENDED,
			    told == TOLD_NOTHING ? HEALTH_WARNING : HEALTH_OK, text, now);
}

void incidents_report(struct message *message, struct json_object *status, const struct channel *channel)
{
	struct json_object *incidents = member(status, "incidents"), *next_told = NULL;
	struct json_object *next_held = json_object_new_object();

	/* The stored record can lag, so only the daemon's answer shows which IDs may be forgotten. */
	if (member(status, "mirrors") == NULL || member_flag(status, "starting"))
		(void)json_object_deep_copy(member(message->told, "incidents"), &next_told, NULL);
	if (!json_object_is_type(next_told, json_type_object)) {
		json_object_put(next_told);
		next_told = json_object_new_object();
	}
	json_object_object_add(message->next_told, "incidents", next_told);
	json_object_object_add(message->next_told, "held", next_held);
	for (size_t i = 0; i < array_count(incidents); i++) {
		struct json_object *incident = json_object_array_get_idx(incidents, i);
		const char *id = member_text(incident, "id");
		uint64_t told = member_number(member(message->told, "incidents"), id);
		bool is_shared = mark_of(incident, channel) != 0;

		if (is_shared && progress_elsewhere(status, i, channel) > told) {
			told = progress_elsewhere(status, i, channel);
			message->was_sent_elsewhere = true;
		}
		if (!is_shared || !message->is_patient || told >= progress_of(incident) ||
		    !is_held(message, status, incident, told, next_held)) {
			add_incident(message, status, incident, (enum progress)told);
			told = told > progress_of(incident) ? told : progress_of(incident);
		}
		json_object_object_add(next_told, id, json_object_new_uint64(told));
	}
}
