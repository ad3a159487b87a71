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

static void add_sign(struct json_object *signs, const char *kind, const char *value)
{
	char key[TEXT_BYTES];

	(void)snprintf(key, sizeof(key), "%s %s", kind, value);
	json_object_object_add(signs, key, NULL);
}

/* Returns the subject's signs, to which the caller adds those of a problem. */
static struct json_object *add_subject(struct json_object *survey, const char *key, enum health health,
				       const char *text, int delay_s)
{
	struct json_object *subject = json_object_new_object(), *signs = json_object_new_object();

	json_object_object_add(subject, "health", json_object_new_int((int)health));
	json_object_object_add(subject, "text", json_object_new_string(text));
	json_object_object_add(subject, "signs", signs);
	json_object_object_add(subject, "delay_s", json_object_new_int(delay_s));
	json_object_object_add(survey, key, subject);
	if (health == HEALTH_OK)
		add_sign(signs, "is", "well");
	return signs;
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

static void add_mirror(struct json_object *survey, struct json_object *status, struct json_object *mirror)
{
	static const char *const COUNTS[] = {"lost_writes_s", "mismatched_regions", "unreadable_regions",
					     "unusable_spares", NULL};
	enum health health = check_mirror_health(mirror);
	char key[TEXT_BYTES], text[TEXT_BYTES], buffer[LOG_KEY_BYTES];
	struct json_object *signs;

	(void)snprintf(key, sizeof(key), "the mirror %s", log_key(mirror, buffer));
	if (health == HEALTH_OK) {
		(void)snprintf(text, sizeof(text), "%s is well again", log_title(mirror));
		if (check_is_usable(mirror))
			(void)add_subject(survey, key, health, text, SURVEY_DELAY_S);
		return;
	}
	signs = add_subject(survey, key, health, survey_line(check_mirror_print, mirror, text),
			    delay_of(mirror));
	for (const char *const *count = COUNTS; *count != NULL; count++)
		if (member_number(mirror, *count) != 0)
			add_sign(signs, "has", *count);
	if (incidents_explain(status, mirror))
		return;
	if (health == HEALTH_CRITICAL)
		add_sign(signs, "is", "critical");
	if (*member_text(mirror, "help") != '\0' || json_object_object_length(signs) == 0)
		add_sign(signs, "reason", member_text(mirror, "reason"));
}

static void add_node(struct json_object *survey, struct json_object *status)
{
	struct json_object *silent = member(status, "silent_nodes"), *signs;
	enum health health = check_node_health(status);
	char text[TEXT_BYTES];

	if (health == HEALTH_OK) {
		(void)add_subject(survey, "the node", health, "this node is well again", SURVEY_DELAY_S);
		return;
	}
	signs = add_subject(survey, "the node", health, survey_line(check_node_print, status, text),
			    delay_of(status));
	add_sign(signs, "reason", member_text(status, "reason"));
	for (size_t i = 0; i < array_count(silent); i++)
		add_sign(signs, "silent", json_object_get_string(json_object_array_get_idx(silent, i)));
}

struct json_object *survey_health(const struct answer *answer)
{
	struct json_object *survey = json_object_new_object(), *status = answer->object;
	struct json_object *mirrors = member(status, "mirrors"), *logs = member(status, "logs");
	bool has_daemon = answer->status == STATUS_GOOD;
	const char *trouble = has_daemon ? NULL : daemon_trouble(answer);
	const char *well = has_daemon ? "mirrorlogd runs again" : "nothing waits for mirrorlogd now";

	if (trouble != NULL)
		add_sign(add_subject(survey, "the daemon", HEALTH_CRITICAL, trouble, DAEMON_DELAY_S), "is",
			 "missing");
	else
		(void)add_subject(survey, "the daemon", HEALTH_OK, well, DAEMON_DELAY_S);
	if (has_daemon)
		add_node(survey, status);
	else if (trouble == NULL && node_lacks_quorum())
		add_sign(add_subject(survey, "the node", HEALTH_WARNING, NO_QUORUM_TEXT, QUORUM_DELAY_S),
			 "reason", "quorum");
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
	struct json_object *signs;

	/* A loss of redundancy is an incident, and a node's absence may be planned. */
	if (member_flag(finding, "passing"))
		return;
	(void)snprintf(key, sizeof(key), "%s %s", member_text(finding, "code"),
		       member_text(finding, "subject"));
	(void)snprintf(text, sizeof(text), "%s. Consequence: %s. Next: %s", member_text(finding, "text"),
		       member_text(finding, "consequence"), member_text(finding, "help"));
	signs = add_subject(survey, key, is_critical ? HEALTH_CRITICAL : HEALTH_WARNING, text,
			    SURVEY_DELAY_S);
	add_sign(signs, "is", "found");
	if (is_critical)
		add_sign(signs, "is", "critical");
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
		add_sign(add_subject(survey, "the check", HEALTH_WARNING,
				     "the setup could not be checked. Next: mirrorlogctl check-setup",
				     SURVEY_DELAY_S),
			 "is", "found");
	else
		(void)add_subject(survey, SURVEY_OTHERS, HEALTH_OK,
				  array_count(member(result, "unchecked")) > 0
				      ? "no longer found, but not everything was checked"
				      : "",
				  SURVEY_DELAY_S);
	return survey;
}
