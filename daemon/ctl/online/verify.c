/* SPDX-License-Identifier: GPL-2.0-or-later */
/* mirrorlogctl verify: compare the legs of one mirror or external table, or of all, or cancel that. */
#include <inttypes.h>
#include <stdio.h>

#include "daemon/ctl/client/leg_status.h"
#include "daemon/ctl/commands.h"
#include "daemon/ctl/client/connection.h"
#include "daemon/ctl/client/external.h"
#include "daemon/ctl/client/members.h"
#include "daemon/ctl/client/name.h"
#include "daemon/ctl/outcome.h"
#include "daemon/port/control/json_add.h"

/* A managed mirror, or one log of an external table. */
struct subject {
	const char *name;
	const char *uuid; /* of the log; NULL for a managed mirror */
	bool is_one_of_several;
};

static struct answer ask(const struct arguments *arguments, enum control_request_type type,
			 struct subject subject)
{
	struct control_request request = {.type = type,
					  .repair = arguments->repair,
					  .age_s = arguments->age_s};
	struct answer answer;

	if (subject.uuid != NULL)
		(void)snprintf(request.uuid, sizeof(request.uuid), "%s", subject.uuid);
	else
		(void)snprintf(request.name, sizeof(request.name), "%s", subject.name);
	answer = daemon_ask(arguments->run_dir, &request);
	answer_complain(&answer);
	return answer;
}

/* --- the report --- */

static void add_ranges(struct json_object *answer, struct json_object *report)
{
	struct json_object *ranges = member(answer, "ranges"),
			   *unreadable = member(answer, "unreadable_ranges");

	json_object_object_add(report, "ranges", json_object_get(ranges));
	json_object_object_add(report, "unreadable_ranges", json_object_get(unreadable));
	flag_add(report, "truncated", array_count(ranges) + array_count(unreadable) == CONTROL_RANGES_MAX);
}

static enum exit_status ask_for_ranges(const struct arguments *arguments, struct subject subject,
				       struct json_object *report)
{
	struct answer answer = ask(arguments, CONTROL_DIFFERENCES, subject);

	add_ranges(answer.object, report);
	json_object_put(answer.object);
	return answer.status;
}

static struct json_object *find_subject(struct json_object *status, struct subject subject)
{
	return subject.uuid != NULL ? status_log(status, subject.uuid) : status_mirror(status, subject.name);
}

/* The daemon forgets the details when it restarts, and when another verify begins. */
static enum exit_status add_result(const struct arguments *arguments, struct subject subject,
				   const struct answer *outcome, struct json_object *report)
{
	struct answer answer = daemon_status(arguments->run_dir);
	struct json_object *mirror = find_subject(answer.object, subject);
	struct json_object *odd = member(subject.uuid != NULL ? member(mirror, "last_verify") : mirror,
					 "odd_regions");
	enum exit_status status = answer.status;

	answer_complain(&answer);
	if (status == STATUS_GOOD &&
	    (member_flag(mirror, "verifying") || member_number(mirror, "verified_regions") == 0))
		status = complain("the result of the comparison is no longer available");
	number_add(report, "regions", member_number(mirror, "verified_regions"));
	number_add(report, "different_regions", member_number(mirror, "different_regions"));
	number_add(report, "unreadable_regions", member_number(mirror, "unreadable_regions"));
	if (odd != NULL)
		json_object_object_add(report, "odd_regions", json_object_get(odd));
	json_object_put(answer.object);
	if (status != STATUS_GOOD || !arguments->list)
		return status;
	if (subject.uuid == NULL)
		return ask_for_ranges(arguments, subject, report);
	add_ranges(outcome->object, report);
	return status;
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

static enum exit_status complain_of_unreadable(const struct arguments *arguments, struct subject subject)
{
	struct answer answer = daemon_status(arguments->run_dir);
	const char *no_leg = no_leg_text(find_subject(answer.object, subject));

	json_object_put(answer.object);
	return complain("%s has blocks that %s can read. Next: mirrorlogctl status", subject.name, no_leg);
}

static enum exit_status report_on(const struct arguments *arguments, struct subject subject,
				  const struct answer *answer)
{
	const char *name = subject.name, *text = member_text(answer->object, "text");
	bool skipped = answer->result.code == RESULT_SKIPPED;
	bool has_changed = !skipped && answer->result.code != RESULT_UNCHANGED;
	struct json_object *report = json_object_new_object();
	enum exit_status status = STATUS_GOOD;

	if (!arguments->json && !has_changed)
		(void)unchanged("%s: %s", name, text);
	else if (!arguments->json && *text != '\0')
		printf("%s%s%s\n", subject.is_one_of_several ? name : "",
		       subject.is_one_of_several ? ": " : "", text);
	text_add(report, "name", name);
	if (subject.uuid != NULL)
		text_add(report, "uuid", subject.uuid);
	flag_add(report, "changed", has_changed);
	flag_add(report, "skipped", skipped);
	text_add(report, "text", text);
	if (!skipped && !arguments->cancel &&
	    (arguments->json || arguments->list || arguments->fail_on_mismatch))
		status = add_result(arguments, subject, answer, report);
	if (status == STATUS_GOOD && arguments->json)
		puts(json_object_to_json_string_ext(report, JSON_C_TO_STRING_NOSLASHESCAPE));
	else if (status == STATUS_GOOD)
		print_ranges(report);
	if (status == STATUS_GOOD && arguments->fail_on_mismatch &&
	    member_number(report, "different_regions") > 0)
		status = STATUS_MISMATCH;
	json_object_put(report);
	(void)fflush(stdout); /* the next mirror may take hours */
	if (answer->result.code == RESULT_UNREADABLE ||
	    array_count(member(answer->object, "unreadable_ranges")) > 0)
		status = complain_of_unreadable(arguments, subject);
	return status;
}

/* --- the command --- */

static enum control_request_type request_type(const struct arguments *arguments, bool is_log)
{
	if (arguments->cancel)
		return is_log ? CONTROL_VERIFY_LOG_CANCEL : CONTROL_VERIFY_CANCEL;
	if (arguments->age_s != 0)
		return is_log ? CONTROL_VERIFY_LOG_DUE : CONTROL_VERIFY_DUE;
	return is_log ? CONTROL_VERIFY_LOG : CONTROL_VERIFY;
}

struct series {
	enum exit_status worst; /* an error takes precedence over a mismatch */
	bool is_cancelled;
};

static void verify_one(const struct arguments *arguments, struct subject subject, struct series *series)
{
	struct answer answer;

	if (series->is_cancelled)
		return;
	answer = ask(arguments, request_type(arguments, subject.uuid != NULL), subject);
	series->is_cancelled = answer.result.code == RESULT_CANCELLED;
	if (answer.status == STATUS_GOOD)
		answer.status = report_on(arguments, subject, &answer);
	json_object_put(answer.object);
	if (subject.is_one_of_several && answer.status != STATUS_GOOD && answer.status != STATUS_MISMATCH)
		series->worst = complain("%s was not %s", subject.name,
					 arguments->cancel ? "changed" : "verified");
	else if (series->worst == STATUS_GOOD)
		series->worst = answer.status;
}

/* --all takes only what can be compared or cancelled, and leaves out the short-lived mirror of a pvmove. */
static bool is_chosen(const struct arguments *arguments, struct json_object *log)
{
	if (member_flag(log, "refused"))
		return false;
	if (!arguments->all)
		return log_is_called(log, arguments->words[0]);
	if (arguments->cancel)
		return member_flag(log, "verifying");
	return !arguments->repair && *member_text(log, "name") != '\0' && !member_flag(log, "pvmove");
}

/* A device has a log for each of its mirror targets. */
static void verify_logs(const struct arguments *arguments, struct json_object *logs, struct series *series)
{
	size_t chosen = 0;

	for (size_t i = 0; i < array_count(logs); i++)
		chosen += is_chosen(arguments, json_object_array_get_idx(logs, i));
	for (size_t i = 0; i < array_count(logs); i++) {
		struct json_object *log = json_object_array_get_idx(logs, i);

		if (is_chosen(arguments, log))
			verify_one(arguments,
				   (struct subject){log_title(log), member_text(log, "uuid"),
						    arguments->all || chosen > 1},
				   series);
	}
}

/* One after the other, so that the disks of an array are not all read at once. */
static enum exit_status verify_chosen(const struct arguments *arguments, struct json_object *status)
{
	const char *name = arguments->words[0];
	struct json_object *mirrors = member(status, "mirrors");
	struct json_object *log = arguments->all || status_mirror(status, name) != NULL
				      ? NULL
				      : status_log(status, name);
	struct series series = {};

	if (log != NULL && arguments->repair)
		return complain(
		    "%s is an external table, which verify does not repair. Next: see \"The legs differ\" in "
		    "mirrorlog-external(7)",
		    name);
	if (member_flag(log, "refused"))
		return complain("the table of %s is refused. Next: mirrorlogctl status", name);
	if (!arguments->all && log == NULL && !mirror_name_is_valid(name))
		return name_complain_invalid(name);
	if (!arguments->all && log == NULL)
		verify_one(arguments, (struct subject){.name = name}, &series);
	for (size_t i = 0; arguments->all && i < array_count(mirrors); i++)
		verify_one(arguments,
			   (struct subject){member_text(json_object_array_get_idx(mirrors, i), "name"), NULL,
					    true},
			   &series);
	if (arguments->all || log != NULL)
		verify_logs(arguments, member(status, "logs"), &series);
	return series.worst;
}

enum exit_status command_verify(const struct arguments *arguments)
{
	struct answer answer;

	if (arguments->cancel &&
	    (arguments->repair || arguments->list || arguments->fail_on_mismatch || arguments->age_s != 0))
		return complain_usage("--cancel takes no other option than --all and --json");
	answer = daemon_status(arguments->run_dir);
	answer_complain(&answer);
	if (answer.status == STATUS_GOOD)
		answer.status = verify_chosen(arguments, answer.object);
	json_object_put(answer.object);
	return answer.status;
}
