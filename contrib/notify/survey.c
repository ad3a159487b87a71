/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "contrib/notify/survey.h"

#include <limits.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "common/duration.h"
#include "common/printable.h"
#include "contrib/notify/program.h"
#include "daemon/ctl/client/connection.h"
#include "daemon/ctl/client/external.h"
#include "daemon/ctl/client/leg_status.h"
#include "daemon/ctl/client/members.h"
#include "daemon/ctl/client/name.h"
#include "daemon/ctl/client/nodes.h"
#include "daemon/port/system/dm_status.h"
#include "daemon/port/system/sysfs.h"

#define TEXT_BYTES 8192

static void add_sign(struct json_object *signs, const char *kind, const char *value)
{
	char key[TEXT_BYTES];

	(void)snprintf(key, sizeof(key), "%s %s", kind, value);
	json_object_object_add(signs, key, NULL);
}

/* Returns the subject's signs. */
static struct json_object *add_subject(struct json_object *survey, const char *key, enum health health,
				       const char *text)
{
	struct json_object *subject = json_object_new_object(), *signs = json_object_new_object();
	char shown[TEXT_BYTES];

	json_object_object_add(subject, "health", json_object_new_int((int)health));
	json_object_object_add(subject, "text",
			       json_object_new_string(printable(text, shown, sizeof(shown))));
	json_object_object_add(subject, "signs", signs);
	json_object_object_add(survey, key, subject);
	if (health != HEALTH_OK)
		add_sign(signs, "health", "impaired");
	if (health == HEALTH_CRITICAL)
		add_sign(signs, "health", "critical");
	return signs;
}

__attribute__((format(printf, 4, 5))) static void set_text(struct json_object *survey, const char *key,
							   const char *member_key, const char *format, ...)
{
	char text[TEXT_BYTES], shown[TEXT_BYTES];
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(text, sizeof(text), format, arguments);
	va_end(arguments);
	json_object_object_add(member(survey, key), member_key,
			       json_object_new_string(printable(text, shown, sizeof(shown))));
}

/* --- health --- */

static void add_loss(struct json_object *survey, const char *name, struct json_object *mirror, bool is_common)
{
	struct json_object *subject = member(survey, name), *loss = member(mirror, "last_loss");
	char when[DATE_TEXT_BYTES];

	if (loss == NULL)
		return;
	date_text(member_number(loss, "at_s"), when);
	set_text(survey, name, "event_text", "%s lost a leg at %s: %s", name, when,
		 member_text(loss, "text"));
	json_object_object_add(subject, "event_s", json_object_get(member(loss, "at_s")));
	json_object_object_add(subject, "is_lasting", json_object_new_boolean(has_leg_out(mirror)));
	json_object_object_add(subject, "is_common", json_object_new_boolean(is_common));
}

static void add_leg_errors(struct json_object *signs, struct json_object *legs)
{
	static const char *const ERRORS[] = {"read_failed", "write_failed", "copy_failed", NULL};

	for (size_t i = 0; i < array_count(legs); i++)
		for (const char *const *error = ERRORS; *error != NULL; error++)
			if (member_flag(json_object_array_get_idx(legs, i), *error))
				add_sign(signs, *error,
					 member_text(json_object_array_get_idx(legs, i), "path"));
}

/* Returns true if there is no sign but of legs that are out. */
static bool add_signs(struct json_object *signs, struct json_object *mirror)
{
	static const char *const COUNTS[] = {"lost_writes_s", "mismatched_regions", "unreadable_regions",
					     "unusable_spares", NULL};
	const char *reason = member_text(mirror, "reason");
	const struct legs legs = legs_decode(mirror);

	for (const struct leg *leg = legs.items; leg < legs.items + legs.count; leg++) {
		char name[32];

		(void)snprintf(name, sizeof(name), "leg %u", leg->index);
		if (leg->state == LEG_OUT)
			add_sign(signs, name, "out");
		else if (*leg->fault != '\0')
			add_sign(signs, name, leg->fault);
	}
	add_leg_errors(signs, member(mirror, "leg_states"));
	/* A reason without advice, such as a rebuild, ends by itself. */
	if (*member_text(mirror, "help") != '\0' && strcmp(reason, "leg-out") != 0)
		add_sign(signs, "reason", reason);
	for (const char *const *count = COUNTS; *count != NULL; count++)
		if (member_number(mirror, *count) != 0)
			add_sign(signs, "has", *count);
	return json_object_object_length(signs) == 1 + (int)leg_set_count(legs_in_state(&legs, LEG_OUT));
}

/* `refusal` is the last one; NULL if there was none. */
static void add_activation(struct json_object *survey, const char *name, struct json_object *refusal,
			   enum health health)
{
	char key[TEXT_BYTES], text[TEXT_BYTES];
	struct json_object *subject;

	(void)snprintf(key, sizeof(key), "the activation of %s", name);
	(void)snprintf(text, sizeof(text), "%s could not be activated: %s", name,
		       member_text(refusal, "text"));
	(void)add_subject(survey, key, health, health == HEALTH_OK ? "" : text);
	set_text(survey, key, "well", "%s is active", name);
	if (refusal == NULL)
		return;
	subject = member(survey, key);
	set_text(survey, key, "event_text", "%s", text);
	json_object_object_add(subject, "event_s", json_object_get(member(refusal, "at_s")));
	json_object_object_add(subject, "is_lasting", json_object_new_boolean(health != HEALTH_OK));
	json_object_object_add(subject, "is_retried", json_object_new_boolean(true));
}

/* The name of a managed mirror has no spaces, so it cannot collide with this key. */
static const char *external_key(struct json_object *log, char ret_key[TEXT_BYTES])
{
	char key[LOG_KEY_BYTES];

	(void)snprintf(ret_key, TEXT_BYTES, "the log %s", log_key(log, key));
	return ret_key;
}

static void add_mirror(struct json_object *survey, struct json_object *mirror)
{
	char buffer[TEXT_BYTES];
	const char *key = member(mirror, "legs") != NULL ? member_text(mirror, "name")
							 : external_key(mirror, buffer);
	enum health health = check_mirror_health(mirror);
	char text[TEXT_BYTES] = "";
	FILE *out = fmemopen(text, sizeof(text) - 1, "w");
	struct json_object *signs;

	if (out != NULL) {
		check_mirror_print(out, mirror);
		(void)fclose(out);
	}
	/* The legs of a mirror that is being activated are not known yet. */
	if (health == HEALTH_OK && member(mirror, "legs") != NULL && !member_flag(mirror, "active"))
		return;
	signs = add_subject(survey, key, health, text);
	set_text(survey, key, "well", "%s is %s again", log_title(mirror),
		 member(mirror, "last_loss") != NULL ? "redundant" : "well");
	set_text(survey, key, "reason", "%s", member_text(mirror, "reason"));
	add_loss(survey, key, mirror, health == HEALTH_OK || add_signs(signs, mirror));
	json_object_object_add(member(survey, key), "mailed", json_object_get(member(mirror, "mailed")));
	if (member(mirror, "legs") != NULL && member_flag(mirror, "active"))
		add_activation(survey, key, member(mirror, "last_refusal"), HEALTH_OK);
}

/* The last event of each log counts, except that a failed read does not hide a lost leg. */
static void add_leg_event(struct json_object *survey, struct json_object *event)
{
	bool is_loss = member_flag(event, "write_failed") || member_flag(event, "copy_failed");
	char key[TEXT_BYTES], when[DATE_TEXT_BYTES];
	struct json_object *subject;

	if (member(survey, external_key(event, key)) == NULL)
		(void)add_subject(survey, key, HEALTH_UNKNOWN, "");
	subject = member(survey, key);
	if (!is_loss && member_flag(subject, "is_loss"))
		return;
	date_text(member_number(event, "at_s"), when);
	set_text(
	    survey, key, "event_text", "%s had a leg failure at %s: %s%s", log_title(event), when,
	    member_text(event, "text"),
	    member_number(subject, "health") == HEALTH_UNKNOWN
		? ". Its table has been replaced or removed since, so the volume may have only one copy. "
		  "Next: dmsetup table"
		: "");
	json_object_object_add(subject, "event_s", json_object_get(member(event, "at_s")));
	json_object_object_add(subject, "is_loss", json_object_new_boolean(is_loss));
	json_object_object_add(subject, "is_lasting",
			       json_object_new_boolean(strstr(member_text(subject, "text"),
							      member_text(event, "text")) != NULL));
}

static void add_node(struct json_object *survey, struct json_object *status)
{
	struct json_object *silent = member(status, "silent_nodes"), *signs;
	const char *trouble = member_text(status, "text"), *help = member_text(status, "help");
	char text[TEXT_BYTES];

	if (*trouble == '\0') {
		(void)add_subject(survey, "the node", HEALTH_OK, "");
		set_text(survey, "the node", "well", "this node is well again");
		return;
	}
	(void)snprintf(text, sizeof(text), "%s%s%s", trouble, *help == '\0' ? "" : ". Next: ", help);
	signs = add_subject(survey, "the node", HEALTH_WARNING, text);
	add_sign(signs, "reason", member_text(status, "reason"));
	set_text(survey, "the node", "reason", "%s", member_text(status, "reason"));
	for (size_t i = 0; i < array_count(silent); i++)
		add_sign(signs, "silent", json_object_get_string(json_object_array_get_idx(silent, i)));
}

static void add_refusal(struct json_object *survey, struct json_object *refusal)
{
	add_activation(survey, member_text(refusal, "name"), refusal, HEALTH_CRITICAL);
}

static void add_each(struct json_object *survey, struct json_object *items,
		     void (*add_fn)(struct json_object *survey, struct json_object *item))
{
	for (size_t i = 0; i < array_count(items); i++)
		add_fn(survey, json_object_array_get_idx(items, i));
}

static bool has_userspace_log(const char *table)
{
	return strstr(table, "userspace ") == table;
}

static void find_mirror(void *context, dev_t device)
{
	char uuid[256], name[256];

	if (sysfs_read(device, "dm/uuid", uuid, sizeof(uuid)) && strstr(uuid, DEVICE_UUID_PREFIX) == uuid)
		*(bool *)context = true;
	if (sysfs_read(device, "dm/name", name, sizeof(name)) &&
	    dm_table_contains(device, "mirror", has_userspace_log))
		*(bool *)context = true;
}

/* Returns NULL if it is right that no daemon runs. */
static const char *daemon_trouble(const struct answer *answer)
{
	bool has_mirror = false;

	if (!answer->is_absent || answer->has_given_up)
		return answer->error;
	sysfs_visit_all(find_mirror, &has_mirror);
	if (has_mirror)
		return "mirrorlogd does not run, but a mirror is active, and its writes wait. Next: "
		       "journalctl -t mirrorlogd";
	if (systemd_answers("is-failed", "mirrorlogd.service", true))
		return "mirrorlogd.service has failed, so no mirror can be activated. Next: journalctl -u "
		       "mirrorlogd";
	return NULL;
}

struct json_object *survey_health(const char *run_dir, bool *ret_has_daemon)
{
	struct json_object *survey = json_object_new_object();
	struct answer answer = daemon_status(run_dir);
	const char *trouble = answer.status == STATUS_GOOD ? NULL : daemon_trouble(&answer);

	*ret_has_daemon = answer.status == STATUS_GOOD;
	(void)add_subject(survey, "the daemon", trouble == NULL ? HEALTH_OK : HEALTH_CRITICAL,
			  trouble == NULL ? "" : trouble);
	set_text(survey, "the daemon", "well",
		 *ret_has_daemon ? "mirrorlogd runs again" : "nothing waits for mirrorlogd now");
	nodes_name_in_texts(answer.object);
	if (answer.status == STATUS_GOOD)
		add_node(survey, answer.object);
	add_each(survey, member(answer.object, "mirrors"), add_mirror);
	add_each(survey, member(answer.object, "logs"), add_mirror);
	add_each(survey, member(answer.object, "leg_events"), add_leg_event);
	add_each(survey, member(answer.object, "refused"), add_refusal);
	if (trouble == NULL && !member_flag(answer.object, "starting"))
		(void)add_subject(survey, SURVEY_OTHERS, HEALTH_UNKNOWN, "");
	json_object_put(answer.object);
	return survey;
}

/* --- setup --- */

static void add_finding(struct json_object *survey, struct json_object *finding)
{
	bool is_critical = strcmp(member_text(finding, "severity"), "critical") == 0;
	char key[TEXT_BYTES], text[TEXT_BYTES];

	/* A loss of redundancy is a subject of the health, and a node's absence may be planned. */
	if (member_flag(finding, "passing"))
		return;
	(void)snprintf(key, sizeof(key), "%s %s", member_text(finding, "code"),
		       member_text(finding, "subject"));
	(void)snprintf(text, sizeof(text), "%s. Consequence: %s. Next: %s", member_text(finding, "text"),
		       member_text(finding, "consequence"), member_text(finding, "help"));
	(void)add_subject(survey, key, is_critical ? HEALTH_CRITICAL : HEALTH_WARNING, text);
}

/* Runs the mirrorlogctl beside this program, because the PATH of cron lacks that directory. Returns NULL if it fails. */
static struct json_object *run_check_setup(const char *run_dir)
{
	char *self = realpath("/proc/self/exe", NULL), tool[PATH_MAX] = "mirrorlogctl";
	const char *const argv[] = {tool, "check-setup", "--json", "--run-dir", run_dir, NULL};
	int output = memfd_create("check-setup", MFD_CLOEXEC);
	struct json_object *result = NULL;

	if (self != NULL)
		(void)snprintf(tool, sizeof(tool), "%.*smirrorlogctl", (int)(basename(self) - self), self);
	free(self);
	if (output < 0)
		return NULL;
	if (program_run(argv, -1, output) >= 0 && lseek(output, 0, SEEK_SET) == 0)
		result = json_object_from_fd(output);
	close(output);
	return result;
}

struct json_object *survey_setup(const char *run_dir)
{
	struct json_object *survey = json_object_new_object(), *result = run_check_setup(run_dir);
	const char *gap = member_text(result, "incomplete");

	/* While the cluster stops, findings come and go. */
	if (strcmp(gap, "stopped") == 0) {
		json_object_put(result);
		return survey;
	}
	add_each(survey, member(result, "findings"), add_finding);
	if (member(result, "findings") == NULL || *gap != '\0')
		(void)add_subject(survey, "the check", HEALTH_WARNING,
				  "the setup could not be checked. Next: mirrorlogctl check-setup");
	else
		(void)add_subject(survey, SURVEY_OTHERS, HEALTH_OK,
				  array_count(member(result, "unchecked")) > 0
				      ? "no longer found, but not everything was checked"
				      : "");
	json_object_put(result);
	return survey;
}
