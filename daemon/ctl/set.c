/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/set.h"

#include <stdio.h>

#include "common/duration.h"
#include "daemon/ctl/connection.h"
#include "daemon/ctl/members.h"
#include "daemon/port/control/json_add.h"

enum exit_status set_request(const struct arguments *arguments, int32_t spare_after_s, int32_t re_add_after_s)
{
	struct control_request request = {.type = CONTROL_SET,
					  .spare_after_s = spare_after_s,
					  .re_add_after_s = re_add_after_s};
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

static void print_setting(const char *name, uint64_t seconds)
{
	char text[DURATION_TEXT_BYTES];

	printf("%s: %s\n", name, seconds == 0 ? "off" : duration_text(seconds, text));
}

static void print_settings(struct json_object *mirror, bool json)
{
	uint64_t spare_after_s = member_number(mirror, "spare_after_s");
	uint64_t re_add_after_s = member_number(mirror, "re_add_after_s");
	struct json_object *object;

	if (!json) {
		print_setting("spare-after", spare_after_s);
		print_setting("re-add-after", re_add_after_s);
		return;
	}
	object = json_object_new_object();
	text_add(object, "name", member_text(mirror, "name"));
	number_add(object, "spare_after_s", spare_after_s);
	number_add(object, "re_add_after_s", re_add_after_s);
	puts(json_object_to_json_string_ext(object, JSON_C_TO_STRING_PLAIN));
	json_object_put(object);
}

enum exit_status command_set(const struct arguments *arguments)
{
	struct json_object *mirror;
	enum exit_status status = daemon_mirror(arguments->run_dir, arguments->words[0], &mirror);

	if (status == STATUS_GOOD && (arguments->spare_after_s != SETTING_UNCHANGED ||
				      arguments->re_add_after_s != SETTING_UNCHANGED)) {
		json_object_put(mirror);
		mirror = NULL;
		status = set_request(arguments, arguments->spare_after_s, arguments->re_add_after_s);
		if (status == STATUS_GOOD)
			status = daemon_mirror(arguments->run_dir, arguments->words[0], &mirror);
	}
	if (status == STATUS_GOOD)
		print_settings(mirror, arguments->json);
	json_object_put(mirror);
	return status;
}
