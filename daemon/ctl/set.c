/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/set.h"

#include <inttypes.h>
#include <stdio.h>

#include "common/duration.h"
#include "daemon/ctl/connection.h"
#include "daemon/ctl/members.h"
#include "daemon/port/control/json_add.h"

enum exit_status set_request(const struct arguments *arguments, const struct settings_change *change)
{
	struct control_request request = {.type = CONTROL_SET, .settings = *change};
	enum exit_status status;

	(void)snprintf(request.name, sizeof(request.name), "%s", arguments->words[0]);
	json_object_put(daemon_ask_or_complain(arguments->run_dir, &request, &status));
	return status;
}

void set_count_spare(const struct arguments *arguments, const char *name, bool added)
{
	struct control_request request = {.type = added ? CONTROL_SPARE_ADDED : CONTROL_SPARE_REMOVED};
	struct answer answer = daemon_status(arguments->run_dir);
	bool counts = member(status_mirror(answer.object, name), "expected_spares") != NULL;

	json_object_put(answer.object);
	if (!counts)
		return; /* the mirror is not active here, or the daemon is older than this program */
	(void)snprintf(request.name, sizeof(request.name), "%s", name);
	answer = daemon_ask(arguments->run_dir, &request);
	if (answer.status != STATUS_GOOD)
		(void)complain("warning: the number of spares was not updated: %s", answer.error);
	json_object_put(answer.object);
}

static void print_as_text(struct json_object *mirror)
{
	for (const struct setting *setting = setting_table; setting < setting_table + SETTINGS_KNOWN;
	     setting++) {
		uint64_t value = member_number(mirror, setting->key);
		char text[DURATION_TEXT_BYTES];

		if (value == 0 || setting->is_time)
			printf("%s: %s\n", setting->option, value == 0 ? "off" : duration_text(value, text));
		else
			printf("%s: %" PRIu64 "\n", setting->option, value);
	}
}

static void print_as_json(struct json_object *mirror)
{
	struct json_object *object = json_object_new_object();

	text_add(object, "name", member_text(mirror, "name"));
	for (const struct setting *setting = setting_table; setting < setting_table + SETTINGS_KNOWN;
	     setting++)
		number_add(object, setting->key, member_number(mirror, setting->key));
	puts(json_object_to_json_string_ext(object, JSON_C_TO_STRING_PLAIN));
	json_object_put(object);
}

enum exit_status command_set(const struct arguments *arguments)
{
	struct json_object *mirror;
	enum exit_status status = daemon_mirror(arguments->run_dir, arguments->words[0], &mirror);
	bool changes = false;

	for (unsigned number = 0; number < SETTINGS_KNOWN; number++)
		changes |= arguments->settings.given[number];
	if (status == STATUS_GOOD && changes) {
		json_object_put(mirror);
		mirror = NULL;
		status = set_request(arguments, &arguments->settings);
		if (status == STATUS_GOOD)
			status = daemon_mirror(arguments->run_dir, arguments->words[0], &mirror);
	}
	if (status == STATUS_GOOD && arguments->json)
		print_as_json(mirror);
	else if (status == STATUS_GOOD)
		print_as_text(mirror);
	json_object_put(mirror);
	return status;
}
