/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/external_verify.h"

#include <errno.h>
#include <sys/param.h>

#include "daemon/external_commands.h"
#include "daemon/port/control/json_add.h"
#include "daemon/port/system/clock.h"
#include "daemon/port/system/log.h"
#include "daemon/port/system/state_file.h"
#include "protocol/fields.h"

/* The results of logs that no longer exist are dropped only to keep this limit. */
#define RESULTS_MAX 1024

/* Both objects have a member for each log, named by its UUID as the status shows it. */
struct verifier {
	struct verifier_config config;
	struct json_object *results; /* `last_verify` of the status, oldest first */
	struct json_object *runs;    /* the raw `uuid`, and the `token` of the command that awaits the run */
};

struct key {
	char text[PRINTABLE_BYTES(LOG_UUID_BYTES)];
};

static struct key key_of(const char *uuid)
{
	struct key key;

	(void)printable(uuid, key.text, sizeof(key.text));
	return key;
}

static uint64_t number_of(struct json_object *object, const char *key)
{
	return json_object_get_uint64(json_object_object_get(object, key));
}

static const char *text_of(struct json_object *object, const char *key)
{
	const char *text = json_object_get_string(json_object_object_get(object, key));

	return text != NULL ? text : "";
}

struct verifier *verifier_new(const struct verifier_config *config, struct json_object *stored)
{
	struct verifier *verifier = memory_new(sizeof(*verifier));

	*verifier = (struct verifier){.config = *config,
				      .results = json_object_is_type(stored, json_type_object)
						     ? json_object_get(stored)
						     : json_object_new_object(),
				      .runs = json_object_new_object()};
	return verifier;
}

void verifier_free(struct verifier *verifier)
{
	if (verifier == NULL)
		return;
	json_object_put(verifier->results);
	json_object_put(verifier->runs);
	free(verifier);
}

static void answer(const struct verifier *verifier, uint64_t token, int error, const char *text,
		   struct control_result result)
{
	control_answer(verifier->config.control, &(struct effect){.type = EFFECT_ANSWER,
								  .token = token,
								  .answer = {error, text, result}});
}

/* --- the end of a run --- */

/* Offsets count from the start of the mirror's device, which may have several targets. */
static uint64_t device_offset(const struct verify_report *report, uint64_t offset_bytes)
{
	return report->layout.start_sector * SECTOR_BYTES + offset_bytes;
}

static void print_leg_finding(FILE *out, const struct verify_report *report, const char *leg,
			      const char *fault, const struct verify_finding *finding)
{
	uint64_t count = region_set_count(&finding->regions);

	if (count > 0)
		fprintf(out, "; %s is %s in %" PRIu64 " region%s, first at offset %" PRIu64, leg, fault,
			count, count == 1 ? "" : "s", device_offset(report, finding->first_bytes));
}

/* The caller frees the text. */
static char *summarize(const struct verifier *verifier, const struct verify_report *report)
{
	const struct target_layout *layout = &report->layout;
	uint64_t different = region_set_count(&report->different.regions);
	bool blames_leg = false;
	char *text = NULL;
	size_t size;
	FILE *out = open_memstream(&text, &size);

	if (out == NULL)
		abort(); /* out of memory; see port_alloc() */
	if (report->outcome != VERIFY_COMPLETE)
		fprintf(out, "the verify has ended early, because %s. Until then, ", report->cause);
	fprintf(out, "%" PRIu64 " of %" PRIu64 " regions are different", different, report->verified_regions);
	if (different > 0)
		fprintf(out, ", first at offset %" PRIu64,
			device_offset(report, report->different.first_bytes));
	for (unsigned leg = 0; leg < layout->leg_count; leg++) {
		const struct leg_text title = leg_title(&verifier->config.namer,
							&(struct external_leg_status){
							    .device = layout->legs[leg].device},
							leg);

		print_leg_finding(out, report, title.text, "outvoted", &report->outvoted[leg]);
		print_leg_finding(out, report, title.text, "unreadable", &report->unreadable[leg]);
		blames_leg |= !region_set_is_empty(&report->outvoted[leg].regions) ||
			      !region_set_is_empty(&report->unreadable[leg].regions);
	}
	if (different > 0 && !blames_leg)
		fprintf(out, "; no majority shows whether leg 0 (%s), which applications read, is right",
			leg_path(&verifier->config.namer, layout->legs[0].device).text);
	(void)fclose(out);
	return text;
}

/* Only a complete run can lower the counts, and so end a warning. */
static void record(struct verifier *verifier, const struct verify_report *report, const char *text)
{
	const struct key key = key_of(report->uuid);
	const bool is_complete = report->outcome == VERIFY_COMPLETE;
	const uint64_t wall_s = (uint64_t)clock_s(CLOCK_REALTIME);
	struct json_object *last = is_complete ? NULL : json_object_object_get(verifier->results, key.text);
	struct json_object *result = json_object_new_object(), *copy = NULL;

	text_add(result, "result", verify_outcome_name(report->outcome));
	number_add(result, "ended_s", wall_s);
	number_add(result, "complete_s", is_complete ? wall_s : number_of(last, "complete_s"));
	number_add(result, "regions", report->verified_regions);
	number_add(result, "different_regions",
		   MAX(region_set_count(&report->different.regions), number_of(last, "different_regions")));
	number_add(result, "unreadable_regions",
		   MAX(region_set_count(&report->lost.regions), number_of(last, "unreadable_regions")));
	text_add(result, "text", text);
	if (report->layout.leg_count > 2) {
		struct json_object *odd = array_add(result, "odd_regions");

		for (unsigned leg = 0; leg < report->layout.leg_count; leg++)
			json_object_array_add(
			    odd, json_object_new_uint64(region_set_count(&report->outvoted[leg].regions)));
	}
	json_object_object_del(verifier->results, key.text);
	json_object_object_add(verifier->results, key.text, result);
	if (json_object_object_length(verifier->results) > RESULTS_MAX) {
		const struct json_object_iterator oldest = json_object_iter_begin(verifier->results);

		json_object_object_del(verifier->results, json_object_iter_peek_name(&oldest));
	}
	/* Another thread writes the file, so it needs a copy. */
	if (json_object_deep_copy(verifier->results, &copy, NULL) == 0)
		state_files_store_json(verifier->config.state_files, VERIFY_FILE, copy);
}

static size_t list_ranges(const struct verify_report *report, const struct verify_finding *finding,
			  struct result_range *ranges, size_t count)
{
	for (uint64_t first, end = 0;
	     count < CONTROL_RANGES_MAX && region_set_next_run(&finding->regions, end, &first, &end); count++)
		ranges[count] = (struct result_range){.offset_bytes = device_offset(report,
										    first *
											report->region_bytes),
						      .length_bytes = MIN(end * report->region_bytes,
									  report->size_bytes) -
								      first * report->region_bytes,
						      .is_unreadable = finding == &report->lost};
	return count;
}

void verifier_run_ended(struct verifier *verifier, const struct verify_report *report)
{
	const struct key key = key_of(report->uuid);
	const uint64_t token = number_of(json_object_object_get(verifier->runs, key.text), "token");
	struct result_range *ranges = memory_new(CONTROL_RANGES_MAX * sizeof(*ranges));
	size_t count = list_ranges(report, &report->different, ranges,
				   list_ranges(report, &report->lost, ranges, 0));
	char *text = summarize(verifier, report);

	log_write(count > 0 ? LOG_WARNING : LOG_NOTICE, "external log %s: verify: %s", key.text, text);
	record(verifier, report, text);
	json_object_object_del(verifier->runs, key.text);
	if (report->outcome == VERIFY_COMPLETE)
		answer(verifier, token, 0, text,
		       RESULT(RESULT_DIFFERENCES, .ranges = ranges, .range_count = count));
	else if (report->outcome == VERIFY_CANCELLED)
		answer(verifier, token, -ECANCELED, "the verify was cancelled", RESULT(RESULT_CANCELLED));
	else
		answer(verifier, token, -ECANCELED, text, RESULT(RESULT_NONE));
	free(text);
	free(ranges);
}

/* --- commands --- */

/* A time far in the future is not recent, so that a clock that was once wrong does not put off all runs. */
static bool is_recent(struct json_object *last, const char *key, int32_t age_s)
{
	return imaxabs(clock_s(CLOCK_REALTIME) - (int64_t)number_of(last, key)) < age_s;
}

/*
 * Returns why a scheduled run is skipped; NULL if it is due. It is left to the log's leader, so that only one
 * node reads the legs. But a node that warns of a difference always runs it, because that can end the warning.
 */
static const char *reason_to_skip(const struct verifier *verifier, const struct external_log_status *log,
				  int32_t age_s)
{
	struct json_object *last = json_object_object_get(verifier->results, key_of(log->uuid).text);
	bool warns = number_of(last, "different_regions") > 0 || number_of(last, "unreadable_regions") > 0;

	if (!warns && log->leader != verifier->config.node && log->leader != NODE_NONE)
		return "the node that leads the log compares the legs";
	if (is_recent(last, "complete_s", age_s))
		return "the legs were compared recently";
	if (strcmp(text_of(last, "result"), verify_outcome_name(VERIFY_CANCELLED)) == 0 &&
	    is_recent(last, "ended_s", age_s))
		return "the last verify was cancelled recently";
	return NULL;
}

static void start(struct verifier *verifier, const struct external_log_status *log, int32_t age_s,
		  uint64_t token)
{
	const char *why = age_s != 0 ? reason_to_skip(verifier, log, age_s) : NULL;
	const bool is_first = json_object_object_get(verifier->runs, key_of(log->uuid).text) == NULL;
	char text[CONTROL_TEXT_BYTES];

	/* Record the run first, because it can end within the call that starts it. */
	if (is_first) {
		struct json_object *run = json_object_new_object();

		json_object_object_add(run, "uuid", json_object_new_string(log->uuid));
		number_add(run, "token", token);
		json_object_object_add(verifier->runs, key_of(log->uuid).text, run);
	}
	if (why == NULL)
		why = external_verify_start(verifier->config.core, clock_ns(CLOCK_BOOTTIME), log->uuid);
	if (why == NULL)
		return;
	if (is_first)
		json_object_object_del(verifier->runs, key_of(log->uuid).text);
	if (age_s != 0) {
		(void)snprintf(text, sizeof(text), "skipped: %s", why);
		answer(verifier, token, 0, text, RESULT(RESULT_SKIPPED));
	} else {
		(void)snprintf(text, sizeof(text), "%s. Next: mirrorlogctl status", why);
		answer(verifier, token, -EBUSY, text, RESULT(RESULT_NONE));
	}
}

void verifier_command(struct verifier *verifier, const struct external_status *status,
		      const struct control_request *request, uint64_t token)
{
	const struct external_log_status *log = status->logs;
	char uuid[LOG_UUID_BYTES], text[CONTROL_TEXT_BYTES];
	int error = admin_resolve_log(status, request->uuid, uuid, text);

	if (error != 0) {
		answer(verifier, token, error, text, RESULT(RESULT_NONE));
		return;
	}
	while (strcmp(log->uuid, uuid) != 0)
		log++;
	if (request->type != CONTROL_VERIFY_LOG_CANCEL)
		start(verifier, log, request->age_s, token);
	else if (external_verify_cancel(verifier->config.core, clock_ns(CLOCK_BOOTTIME), uuid))
		answer(verifier, token, 0, "", RESULT(RESULT_NONE));
	else
		answer(verifier, token, 0, "no verify is running on this node", RESULT(RESULT_UNCHANGED));
}

/* --- the status --- */

static void add_log_json(const struct verifier *verifier, struct json_object *log)
{
	const char *key = text_of(log, "uuid");
	const struct verify_report *run = external_verify_progress(
	    verifier->config.core, text_of(json_object_object_get(verifier->runs, key), "uuid"));
	struct json_object *last = json_object_object_get(verifier->results, key);

	flag_add(log, "verifying", run != NULL);
	number_add(log, "verified_regions", run != NULL ? run->verified_regions : number_of(last, "regions"));
	number_add(log, "different_regions",
		   run != NULL ? region_set_count(&run->different.regions)
			       : number_of(last, "different_regions"));
	number_add(log, "mismatched_regions", number_of(last, "different_regions"));
	number_add(log, "unreadable_regions", number_of(last, "unreadable_regions"));
	if (last != NULL)
		json_object_object_add(log, "last_verify", json_object_get(last));
}

void verifier_add_json(const struct verifier *verifier, struct json_object *status)
{
	struct json_object *logs = json_object_object_get(status, "logs");

	for (size_t i = 0; i < json_object_array_length(logs); i++)
		if (!json_object_get_boolean(json_object_object_get(json_object_array_get_idx(logs, i),
								    "refused")))
			add_log_json(verifier, json_object_array_get_idx(logs, i));
}
