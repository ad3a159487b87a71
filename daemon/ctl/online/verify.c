/* SPDX-License-Identifier: GPL-2.0-or-later */
/* mirrorlogctl verify: compare the legs of one mirror or of all, or cancel that. */
#include <inttypes.h>
#include <stdio.h>

#include "daemon/ctl/client/leg_status.h"
#include "daemon/ctl/commands.h"
#include "daemon/ctl/client/connection.h"
#include "daemon/ctl/client/external.h"
#include "daemon/ctl/client/members.h"
#include "daemon/ctl/outcome.h"
#include "daemon/port/control/json_add.h"

static struct answer ask(const struct arguments *arguments, enum control_request_type type, const char *name)
{
	struct control_request request = {.type = type,
					  .repair = arguments->repair,
					  .age_s = arguments->age_s};
	struct answer answer;

	(void)snprintf(request.name, sizeof(request.name), "%s", name);
	answer = daemon_ask(arguments->run_dir, &request);
	answer_complain(&answer);
	return answer;
}

/* --- the report --- */

static enum exit_status add_ranges(const struct arguments *arguments, const char *name,
				   struct json_object *report)
{
	struct answer answer = ask(arguments, CONTROL_DIFFERENCES, name);
	struct json_object *ranges = member(answer.object, "ranges"),
			   *unreadable = member(answer.object, "unreadable_ranges");

	json_object_object_add(report, "ranges", json_object_get(ranges));
	json_object_object_add(report, "unreadable_ranges", json_object_get(unreadable));
	flag_add(report, "truncated", array_count(ranges) + array_count(unreadable) == CONTROL_RANGES_MAX);
	json_object_put(answer.object);
	return answer.status;
}

/* The daemon forgets the details when it restarts, and when another verify begins. */
static enum exit_status add_result(const struct arguments *arguments, const char *name,
				   struct json_object *report)
{
	struct json_object *mirror;
	enum exit_status status = daemon_mirror(arguments->run_dir, name, &mirror);

	if (status == STATUS_GOOD &&
	    (member_flag(mirror, "verifying") || member_number(mirror, "verified_regions") == 0))
		status = complain("the result of the comparison is no longer available");
	number_add(report, "regions", member_number(mirror, "verified_regions"));
	number_add(report, "different_regions", member_number(mirror, "different_regions"));
	number_add(report, "unreadable_regions", member_number(mirror, "unreadable_regions"));
	if (member(mirror, "odd_regions") != NULL)
		json_object_object_add(report, "odd_regions", json_object_get(member(mirror, "odd_regions")));
	json_object_put(mirror);
	return status == STATUS_GOOD && arguments->list ? add_ranges(arguments, name, report) : status;
}

static void print_list(struct json_object *ranges, const char *suffix)
{
	for (size_t i = 0; i < array_count(ranges); i++) {
		struct json_object *range = json_object_array_get_idx(ranges, i);

		printf("offset %" PRIu64 " length %" PRIu64 "%s\n", member_number(range, "offset_bytes"),
		       member_number(range, "length_bytes"), suffix);
	}
}

static void print_ranges(struct json_object *report)
{
	print_list(member(report, "unreadable_ranges"), " unreadable");
	print_list(member(report, "ranges"), "");
	if (member_flag(report, "truncated"))
		printf("only the first %d ranges are listed\n", CONTROL_RANGES_MAX);
}

static enum exit_status complain_of_unreadable(const struct arguments *arguments, const char *name)
{
	struct answer answer = daemon_status(arguments->run_dir);
	const char *no_leg = no_leg_text(status_mirror(answer.object, name));

	json_object_put(answer.object);
	return complain("%s has blocks that %s can read. Next: mirrorlogctl status", name, no_leg);
}

static enum exit_status report_on(const struct arguments *arguments, const char *name,
				  const struct answer *answer)
{
	const char *text = member_text(answer->object, "text");
	bool skipped = answer->result.code == RESULT_SKIPPED;
	bool has_changed = !skipped && answer->result.code != RESULT_UNCHANGED;
	struct json_object *report = json_object_new_object();
	enum exit_status status = STATUS_GOOD;

	if (!arguments->json && !has_changed)
		(void)unchanged("%s: %s", name, text);
	else if (!arguments->json && *text != '\0')
		printf("%s%s%s\n", arguments->all ? name : "", arguments->all ? ": " : "", text);
	text_add(report, "name", name);
	flag_add(report, "changed", has_changed);
	flag_add(report, "skipped", skipped);
	text_add(report, "text", text);
	if (!skipped && !arguments->cancel &&
	    (arguments->json || arguments->list || arguments->fail_on_mismatch))
		status = add_result(arguments, name, report);
	if (status == STATUS_GOOD && arguments->json)
		puts(json_object_to_json_string_ext(report, JSON_C_TO_STRING_NOSLASHESCAPE));
	else if (status == STATUS_GOOD)
		print_ranges(report);
	if (status == STATUS_GOOD && arguments->fail_on_mismatch &&
	    member_number(report, "different_regions") > 0)
		status = STATUS_MISMATCH;
	json_object_put(report);
	(void)fflush(stdout); /* the next mirror may take hours */
	if (answer->result.code == RESULT_UNREADABLE)
		status = complain_of_unreadable(arguments, name);
	return status;
}

/* --- the command --- */

static enum exit_status verify_one(const struct arguments *arguments, const char *name, bool *ret_cancelled)
{
	enum control_request_type type = arguments->age_s != 0 ? CONTROL_VERIFY_DUE : CONTROL_VERIFY;
	struct answer answer = ask(arguments, arguments->cancel ? CONTROL_VERIFY_CANCEL : type, name);

	*ret_cancelled = answer.result.code == RESULT_CANCELLED;
	if (answer.status == STATUS_GOOD)
		answer.status = report_on(arguments, name, &answer);
	json_object_put(answer.object);
	return answer.status;
}

/* One after the other, so that the disks of an array are not all read at once. An error takes precedence over a mismatch. */
static enum exit_status verify_all(const struct arguments *arguments, struct json_object *mirrors)
{
	enum exit_status worst = STATUS_GOOD;
	bool cancelled = false;

	for (size_t i = 0; i < array_count(mirrors) && !cancelled; i++) {
		const char *name = member_text(json_object_array_get_idx(mirrors, i), "name");
		enum exit_status status = verify_one(arguments, name, &cancelled);

		if (status != STATUS_GOOD && status != STATUS_MISMATCH)
			worst = complain("%s was not %s", name, arguments->cancel ? "changed" : "verified");
		else if (worst == STATUS_GOOD)
			worst = status;
	}
	return worst;
}

enum exit_status command_verify(const struct arguments *arguments)
{
	enum exit_status status = STATUS_GOOD;
	struct answer answer;

	if (arguments->cancel &&
	    (arguments->repair || arguments->list || arguments->fail_on_mismatch || arguments->age_s != 0))
		return complain_usage("--cancel takes no other option than --all and --json");
	if (!arguments->all) {
		status = verify_one(arguments, arguments->words[0], &(bool){false});
		if (status != STATUS_FAILED)
			return status;
	}
	answer = daemon_status(arguments->run_dir);
	if (!arguments->all) {
		(void)complain_if_external(answer.object, arguments->words[0]);
	} else if (answer.status != STATUS_GOOD) {
		(void)complain("%s", answer.error);
		status = answer.status;
	} else {
		status = verify_all(arguments, member(answer.object, "mirrors"));
	}
	json_object_put(answer.object);
	return status;
}
