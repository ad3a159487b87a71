/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/online/set.h"

#include <stdio.h>
#include <string.h>

#include "daemon/ctl/client/connection.h"
#include "daemon/ctl/client/leg_status.h"
#include "daemon/ctl/client/members.h"
#include "daemon/ctl/client/setting_text.h"
#include "daemon/ctl/disks/probe.h"
#include "daemon/ctl/online/legs.h"
#include "daemon/ctl/outcome.h"
#include "daemon/port/control/json_add.h"

static enum exit_status send_settings(const struct arguments *arguments, const struct settings_change *change,
				      bool *ret_has_changed)
{
	struct control_request request = {.type = CONTROL_SET, .settings = *change};
	struct answer answer;

	(void)snprintf(request.name, sizeof(request.name), "%s", arguments->words[0]);
	answer = daemon_ask(arguments->run_dir, &request);
	answer_complain(&answer);
	if (*member_text(answer.object, "text") != '\0')
		(void)complain("warning: %s", member_text(answer.object, "text"));
	*ret_has_changed = answer.result.code != RESULT_UNCHANGED;
	json_object_put(answer.object);
	return answer.status;
}

enum exit_status set_request(const struct arguments *arguments, const struct settings_change *change)
{
	return send_settings(arguments, change, &(bool){false});
}

void set_count_spare(const struct arguments *arguments, const char *name, bool added)
{
	struct control_request request = {.type = added ? CONTROL_SPARE_ADDED : CONTROL_SPARE_REMOVED};
	struct answer answer = daemon_status(arguments->run_dir);
	bool counts = member(status_mirror(answer.object, name), "expected_spares") != NULL;

	json_object_put(answer.object);
	if (!counts)
		return; /* the mirror is not active here */
	(void)snprintf(request.name, sizeof(request.name), "%s", name);
	answer = daemon_ask(arguments->run_dir, &request);
	if (answer.status != STATUS_GOOD)
		(void)complain("warning: the number of spares was not updated: %s", answer.error);
	json_object_put(answer.object);
}

static bool has_site(struct json_object *mirror, const struct settings_change *change, unsigned leg)
{
	unsigned number = SETTING_LEG0_NODES + leg;

	return change->given[number] ? change->values[number] != 0
				     : array_count(member(mirror, setting_table[number].key)) > 0;
}

static enum exit_status check_legs(struct json_object *mirror, const struct settings_change *change)
{
	const char *name = member_text(mirror, "name");
	uint32_t tie = change->values[SETTING_TIE_LEG];

	if (tie > count_legs(mirror))
		return complain("--tie-leg %u: %s has no leg %u", tie - 1, name, tie - 1);
	for (unsigned number = 0; number < SETTINGS_KNOWN; number++)
		if (change->given[number] && !control_setting_applies(number, count_legs(mirror)))
			return complain("--%s: %s has no leg %u", setting_table[number].option, name,
					number - SETTING_LEG0_NODES);
	return STATUS_GOOD;
}

/* Without sites these settings would be accepted, and do nothing. */
static enum exit_status check_sites(struct json_object *mirror, const struct settings_change *change)
{
	uint32_t tie = change->values[SETTING_TIE_LEG];
	bool has_any = false;

	for (unsigned leg = 0; leg < LEGS; leg++)
		has_any |= has_site(mirror, change, leg);
	if (tie != 0 && !has_site(mirror, change, tie - 1))
		return complain(
		    "--tie-leg %u: no node is at the site of that leg. Next: add --leg%u-nodes NODES",
		    tie - 1, tie - 1);
	if (change->values[SETTING_LOCAL_READS] != 0 && !has_any)
		return complain(
		    "--local-reads on: no leg has a site. Next: add --leg0-nodes NODES --leg1-nodes NODES");
	return STATUS_GOOD;
}

/* Legs in sync can differ until a resync has ended, so all are examined. */
static enum exit_status check_contents(const struct arguments *arguments, const struct found_disks *found)
{
	const char *name = arguments->words[0];
	char content[DISK_TEXT_BYTES];
	struct json_object *mirror;
	bool is_known = false;
	struct legs legs;
	enum exit_status status = legs_ask(arguments, found, &legs, &mirror);

	json_object_put(mirror);
	if (status != STATUS_GOOD)
		return status;
	for (const struct leg *leg = legs.items; leg < legs.items + legs.count; leg++) {
		if (leg->state != LEG_GOOD || leg->in_use == NULL ||
		    probe_contents(leg->in_use, CONTENT_LOCAL_FILE_SYSTEM, content) != 0)
			continue;
		if (content[0] != '\0')
			return complain(
			    "%s holds %s, which a second mount would destroy, so it keeps one "
			    "writer. Only if you are about to replace that file system, add --force",
			    name, content);
		is_known = true;
	}
	return is_known
		   ? STATUS_GOOD
		   : complain("this node cannot read what %s holds, so it keeps one writer. A second mount "
			      "would destroy XFS or ext4. Only if it has no such file system, add --force",
			      name);
}

static bool begins_sharing(struct json_object *mirror, const struct settings_change *change)
{
	return change->given[SETTING_ONE_WRITER] && change->values[SETTING_ONE_WRITER] == 0 &&
	       !member_flag(mirror, "shared");
}

/* The start needs the records of all nodes. That the mirror is degraded now is no obstacle to the setting. */
static void warn_of_start(struct json_object *mirror)
{
	struct json_object *forecast = member(mirror, "safe_start");

	if (forecast != NULL && !member_flag(forecast, "possible") &&
	    strcmp(member_text(forecast, "cause"), "legs") != 0)
		(void)complain("warning: --start-after could not start %s now: %s. Next: %s",
			       member_text(mirror, "name"), member_text(forecast, "text"),
			       member_text(forecast, "help"));
}

static void print_as_text(struct json_object *mirror, const struct node_names *names)
{
	char text[SETTING_TEXT_BYTES];

	for (unsigned number = 0; number < SETTINGS_KNOWN; number++)
		if (control_setting_applies(number, count_legs(mirror)))
			printf("%s: %s\n", setting_table[number].option,
			       setting_text(number, mirror, names, text));
}

static void add_settings(struct json_object *object, struct json_object *mirror)
{
	text_add(object, "name", member_text(mirror, "name"));
	for (const struct setting *setting = setting_table; setting < setting_table + SETTINGS_KNOWN;
	     setting++)
		if (setting->kind == SETTING_IS_TIME)
			number_add(object, setting->key, member_number(mirror, setting->key));
		else if (control_setting_applies((unsigned)(setting - setting_table), count_legs(mirror)))
			json_object_object_add(object, setting->key,
					       json_object_get(member(mirror, setting->key)));
}

static enum exit_status change_and_print(const struct arguments *arguments, const struct node_names *names)
{
	struct json_object *mirror;
	enum exit_status status = daemon_mirror(arguments->run_dir, arguments->words[0], &mirror);
	bool changes = false, has_changed = true;

	for (unsigned number = 0; number < SETTINGS_KNOWN; number++)
		changes |= arguments->settings.given[number];
	if (status == STATUS_GOOD)
		status = check_legs(mirror, &arguments->settings);
	if (status == STATUS_GOOD)
		status = check_sites(mirror, &arguments->settings);
	if (status == STATUS_GOOD && !arguments->force && begins_sharing(mirror, &arguments->settings))
		status = legs_with_disks(arguments, check_contents);
	if (status == STATUS_GOOD && changes) {
		json_object_put(mirror);
		mirror = NULL;
		status = send_settings(arguments, &arguments->settings, &has_changed);
		if (status == STATUS_GOOD)
			status = daemon_mirror(arguments->run_dir, arguments->words[0], &mirror);
	}
	if (status == STATUS_GOOD && arguments->settings.values[SETTING_START_AFTER] != 0)
		warn_of_start(mirror);
	if (status == STATUS_GOOD && !has_changed)
		(void)unchanged("%s has these settings", arguments->words[0]);
	if (status == STATUS_GOOD && arguments->json)
		add_settings(outcome_members(), mirror);
	else if (status == STATUS_GOOD)
		print_as_text(mirror, names);
	json_object_put(mirror);
	return status;
}

enum exit_status command_set(const struct arguments *arguments)
{
	struct answer answer = daemon_status(arguments->run_dir);
	const struct node_names names = nodes_decode(answer.object);
	struct arguments resolved = *arguments;
	enum exit_status status = STATUS_GOOD;

	for (unsigned number = 0; number < SETTINGS_KNOWN && status == STATUS_GOOD; number++)
		if (arguments->node_words[number] != NULL)
			status = setting_take_nodes(number, arguments->node_words[number], &names,
						    &resolved.settings);
	if (status == STATUS_GOOD) {
		answer_complain(&answer);
		status = answer.status == STATUS_GOOD ? change_and_print(&resolved, &names) : answer.status;
	}
	json_object_put(answer.object);
	return status;
}
