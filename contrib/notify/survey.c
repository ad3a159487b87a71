/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "contrib/notify/survey.h"

#include <string.h>

#include "contrib/notify/incidents.h"
#include "daemon/ctl/client/external.h"
#include "daemon/ctl/client/members.h"
#include "daemon/ctl/monitor/absence.h"

/* Writes wait for a missing daemon, so that is reported as soon as a restart or an upgrade cannot explain it. */
#define DAEMON_DELAY_S 15

/* Nodes do not boot at the same moment, and I/O that waits for quorum is an incident in any case. */
#define QUORUM_DELAY_S 300

static void add_subject(struct json_object *survey, const char *key, enum health health, const char *reason,
			const char *text, int delay_s)
{
	struct json_object *subject = json_object_new_object();

	json_object_object_add(subject, "health", json_object_new_int((int)health));
	json_object_object_add(subject, "reason",
			       json_object_new_string(health == HEALTH_OK ? "well" : reason));
	json_object_object_add(subject, "text", json_object_new_string(text));
	json_object_object_add(subject, "delay_s", json_object_new_int(delay_s));
	json_object_object_add(survey, key, subject);
}

const char *survey_line(void (*print_fn)(FILE *out, struct json_object *object), struct json_object *object,
			char ret_text[TEXT_BYTES])
{
	FILE *out = fmemopen(memset(ret_text, 0, TEXT_BYTES), TEXT_BYTES - 1, "w");

	if (out != NULL) {
		print_fn(out, object);
		(void)fclose(out);
	}
	return ret_text;
}

/* --- health --- */

/* `object` is the status of the node or of a mirror. */
static int delay_of(struct json_object *object)
{
	const char *reason = member_text(object, "reason");

	return strcmp(reason, "quorum") == 0 || strcmp(reason, "corosync") == 0 ? QUORUM_DELAY_S
										: SURVEY_DELAY_S;
}

/* Each count is a subject beside the mirror's reason, so that neither hides the other. All end together. */
static void add_mirror(struct json_object *survey, struct json_object *status, struct json_object *mirror)
{
	static const char *const COUNTS[] = {"lost_writes_s", "mismatched_regions", "unreadable_regions",
					     "unusable_spares", NULL};
	enum health health = check_mirror_health(mirror);
	bool is_well = health == HEALTH_OK && check_is_usable(mirror), has_count = false;
	char key[TEXT_BYTES], text[TEXT_BYTES], id[LOG_KEY_BYTES];

	if (is_well)
		(void)snprintf(text, sizeof(text), "%s is well again", log_title(mirror));
	else
		(void)survey_line(check_mirror_print, mirror, text);
	for (const char *const *count = COUNTS; *count != NULL; count++) {
		(void)snprintf(key, sizeof(key), "%s of %s", *count, log_key(mirror, id));
		has_count |= member_number(mirror, *count) != 0;
		if (is_well || member_number(mirror, *count) != 0)
			add_subject(survey, key, health, "", text, SURVEY_DELAY_S);
	}
	(void)snprintf(key, sizeof(key), "reason of %s", id);
	if (is_well || (health != HEALTH_OK && !incidents_explain(status, mirror) &&
			(*member_text(mirror, "help") != '\0' || !has_count)))
		add_subject(survey, key, health, member_text(mirror, "reason"), text, delay_of(mirror));
}

static void add_node(struct json_object *survey, struct json_object *status)
{
	enum health health = check_node_health(status);
	char text[TEXT_BYTES] = "this node is well again";

	if (health != HEALTH_OK)
		(void)survey_line(check_node_print, status, text);
	add_subject(survey, "the node", health, member_text(status, "reason"), text, delay_of(status));
}

struct json_object *survey_health(const struct answer *answer)
{
	struct json_object *survey = json_object_new_object(), *status = answer->object;
	struct json_object *mirrors = member(status, "mirrors"), *logs = member(status, "logs");
	bool has_daemon = answer->status == STATUS_GOOD;
	const char *trouble = has_daemon ? NULL : daemon_trouble(answer);
	const char *well = has_daemon ? "mirrorlogd runs again" : "nothing waits for mirrorlogd now";

	add_subject(survey, "the daemon", trouble != NULL ? HEALTH_CRITICAL : HEALTH_OK, "",
		    trouble != NULL ? trouble : well, DAEMON_DELAY_S);
	if (has_daemon)
		add_node(survey, status);
	if (!has_daemon && trouble == NULL && node_lacks_quorum())
		add_subject(survey, "the quorum", HEALTH_WARNING, "", NO_QUORUM_TEXT, QUORUM_DELAY_S);
	else if (has_daemon ? member_flag(status, "quorate") : trouble == NULL)
		add_subject(survey, "the quorum", HEALTH_OK, "", "this node no longer waits for quorum",
			    SURVEY_DELAY_S);
	for (size_t i = 0; i < array_count(mirrors); i++)
		add_mirror(survey, status, json_object_array_get_idx(mirrors, i));
	for (size_t i = 0; i < array_count(logs); i++)
		add_mirror(survey, status, json_object_array_get_idx(logs, i));
	return survey;
}

/* --- setup --- */

static void add_finding(struct json_object *survey, struct json_object *finding)
{
	bool is_critical = strcmp(member_text(finding, "severity"), "critical") == 0;
	char key[TEXT_BYTES], text[TEXT_BYTES];

	/* A loss of redundancy is an incident, and a node's absence may be planned. */
	if (member_flag(finding, "passing"))
		return;
	(void)snprintf(key, sizeof(key), "%s %s", member_text(finding, "code"),
		       member_text(finding, "subject"));
	(void)snprintf(text, sizeof(text), "%s. Consequence: %s. Next: %s", member_text(finding, "text"),
		       member_text(finding, "consequence"), member_text(finding, "help"));
	add_subject(survey, key, is_critical ? HEALTH_CRITICAL : HEALTH_WARNING, "", text, SURVEY_DELAY_S);
}

struct json_object *survey_setup(struct json_object *result)
{
	struct json_object *survey = json_object_new_object(), *findings = member(result, "findings");
	const char *gap = member_text(result, "incomplete");

	/* While the cluster stops, findings come and go. */
	if (strcmp(gap, "stopped") == 0)
		return survey;
	for (size_t i = 0; i < array_count(findings); i++)
		add_finding(survey, json_object_array_get_idx(findings, i));
	if (findings == NULL || *gap != '\0')
		add_subject(survey, "the check", HEALTH_WARNING, "",
			    "the setup could not be checked. Next: mirrorlogctl check-setup", SURVEY_DELAY_S);
	else
		add_subject(survey, SURVEY_OTHERS, HEALTH_OK, "",
			    array_count(member(result, "unchecked")) > 0
				? "no longer found, but not everything was checked"
				: "",
			    SURVEY_DELAY_S);
	return survey;
}
