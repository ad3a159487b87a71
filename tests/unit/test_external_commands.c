/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The daemon's answers to the commands for external tables, and the results of a verify that it keeps. The core is a fake. */
#include <errno.h>
#include <json-c/json.h>
#include <time.h>

#include "daemon/external_commands.h"
#include "daemon/external_verify.h"
#include "daemon/port/system/log.h"
#include "daemon/port/system/state_file.h"
#include "tests/unit/call_list.h"

#define NEXT ". Next: mirrorlogctl status"

static int core_error;
static unsigned failed_tables;
static const char *refusal;
static const struct verify_report *progress;
static struct json_object *stored;
static size_t range_count;
static struct verifier *verifier;

/* The name "twin" is ambiguous, "b" is also the UUID of a log, and "remote" has no table on this node. */
static struct external_table_status tables[] = {{.name = "lv"},
						{.name = "twin"},
						{.name = "b"},
						{.name = "twin"}};
static struct external_log_status logs[] = {{.uuid = "remote"},
					    {"a", .tables = tables, .table_count = 3},
					    {"b", .tables = tables + 3, .table_count = 1}};
static struct external_status status = {.logs = logs, .log_count = 3};

/* clang-format off */
int external_confirm_dead(struct external *, uint64_t, node_id_t node) { note("dead %u: ", node); return core_error; }
int external_fail_kept(struct external *, uint64_t, const char *uuid, unsigned *ret_tables)
{ note("%s: ", uuid != NULL ? uuid : "all"); *ret_tables = failed_tables; return core_error; }
void external_repair_pause(struct external *, uint64_t, bool paused) { note("paused=%d", paused); }
int external_repair_throttle(struct external *, uint64_t, const char *uuid, uint64_t rate_bytes)
{ note("%s=%d", uuid != NULL ? uuid : "all", (int)rate_bytes); return core_error; }
const char *external_verify_start(struct external *, uint64_t, const char *uuid) { note("start %s|", uuid); return refusal; }
bool external_verify_cancel(struct external *, uint64_t, const char *uuid) { return note("cancel %s|", uuid) && progress != NULL; }
const struct verify_report *external_verify_progress(const struct external *, const char *uuid)
{ return strcmp(uuid, "a") == 0 ? progress : NULL; }
void state_files_store_json(struct state_files *, const char *name, struct json_object *json)
{ assert_string_equal(name, VERIFY_FILE); json_object_put(stored); stored = json; }
/* clang-format on */

void log_write(int priority, const char *format, ...)
{
	va_list arguments;

	note("%s ", priority == LOG_WARNING ? "warning" : "notice");
	va_start(arguments, format);
	(void)vsnprintf(calls + strlen(calls), 24, format, arguments);
	va_end(arguments);
	note("|");
}

void control_answer(struct control *, const struct effect *effect)
{
	static const char *const CODES[RESULTS_END] = {"none", [RESULT_SKIPPED] = "skipped",
						       [RESULT_CANCELLED] = "cancelled",
						       [RESULT_DIFFERENCES] = "differences",
						       [RESULT_UNCHANGED] = "unchanged"};
	const struct control_result *result = &effect->answer.result;

	note("#%d %s %s: %s", (int)effect->token, strerrorname_np(-effect->answer.error), CODES[result->code],
	     effect->answer.text);
	range_count = result->range_count;
	for (size_t i = 0; i < range_count && i < 3; i++)
		note(" [%d+%d%s]", (int)result->ranges[i].offset_bytes, (int)result->ranges[i].length_bytes,
		     result->ranges[i].is_unreadable ? " lost" : "");
}

static int command(struct control_request request)
{
	char text[CONTROL_TEXT_BYTES] = "stale";
	int error = admin_command(NULL, &status, 0, &request, text);

	note("%s", text);
	return error;
}

#define ANSWERS(error, expected, ...)                                                                        \
	(assert_int_equal(command((struct control_request){.type = __VA_ARGS__}), error),                    \
	 assert_calls(expected))

TEST(a_log_is_found_by_its_uuid_or_its_only_name)
{
	ANSWERS(0, "a=1", CONTROL_REPAIR_THROTTLE, .uuid = "lv", .rate_bytes = 1);
	ANSWERS(0, "b=1", CONTROL_REPAIR_THROTTLE, .uuid = "b", .rate_bytes = 1);
	ANSWERS(-ENOTUNIQ, "twin has several logs; give the UUID of one" NEXT, CONTROL_FAIL_KEPT,
		.uuid = "twin");
	ANSWERS(-ENOENT, "no external table on this node has the UUID or name remote" NEXT, CONTROL_FAIL_KEPT,
		.uuid = "remote");
}

TEST(a_command_that_changes_nothing_says_so)
{
	ANSWERS(0, "paused=1", CONTROL_REPAIR_PAUSE);
	ANSWERS(-EALREADY, "paused=0", CONTROL_REPAIR_RESUME);
	ANSWERS(-EALREADY, "all=0", CONTROL_REPAIR_THROTTLE);
	status.repair_rate_bytes = 5;
	ANSWERS(0, "all=0", CONTROL_REPAIR_THROTTLE);
	ANSWERS(0, "all=5", CONTROL_REPAIR_THROTTLE, .rate_bytes = 5);
	logs[2].repair_rate_bytes = 5;
	ANSWERS(-EALREADY, "a=0", CONTROL_REPAIR_THROTTLE, .uuid = "a");
	ANSWERS(0, "dead 3: ", CONTROL_CONFIRM_DEAD, .node = 3);
	ANSWERS(-EALREADY, "all: no table with handle_errors has a waiting write", CONTROL_FAIL_KEPT);
	core_error = -ENOENT;
	ANSWERS(-ENOENT, "a=0", CONTROL_REPAIR_THROTTLE, .uuid = "a");
	ANSWERS(-ENOENT, "all: ", CONTROL_FAIL_KEPT);
	core_error = -EBUSY;
	ANSWERS(-EBUSY, "dead 3: node 3 is alive, and a member of the group: power it off first",
		CONTROL_CONFIRM_DEAD, .node = 3);
	ANSWERS(-EBUSY,
		"all: fail-kept is refused while this node has quorum, unless it names a table whose I/O "
		"waits with the reason "
		"mismatch, leg or refused" NEXT,
		CONTROL_FAIL_KEPT);
	core_error = 0;
}

TEST(fail_kept_says_what_becomes_of_the_named_table)
{
	failed_tables = 1;
	tables[1].wait = EXTERNAL_WAIT_ACTIVATION;
	ANSWERS(0, "a: failed 1 table. The waiting table is refused, and its resume returns" NEXT,
		CONTROL_FAIL_KEPT, .uuid = "a");
	ANSWERS(0, "b: failed 1 table" NEXT, CONTROL_FAIL_KEPT, .uuid = "b");
	ANSWERS(0, "all: failed 1 table" NEXT, CONTROL_FAIL_KEPT);
	tables[3].wait = EXTERNAL_WAIT_LEG;
	ANSWERS(0,
		"b: failed 1 table. The leg is declared lost, and the table must be replaced without it" NEXT,
		CONTROL_FAIL_KEPT, .uuid = "b");
	tables[3].refusal = REFUSAL_MISMATCH;
	ANSWERS(0,
		"b: failed 1 table. The I/O of the refused table is released: reads may return old data, and "
		"without handle_errors "
		"writes reach its legs" NEXT,
		CONTROL_FAIL_KEPT, .uuid = "b");
}

/* --- verify --- */

WRAP(int, clock_gettime, clockid_t, struct timespec *ret_time)
{
	*ret_time = (struct timespec){.tv_sec = 9000};
	return 0;
}

static int stop([[maybe_unused]] void **state)
{
	verifier_free(verifier);
	json_object_put(stored);
	verifier = NULL;
	stored = NULL;
	return 0;
}

TEST_TEARDOWN(stop);

static void restart(const char *file)
{
	(void)stop(NULL);
	stored = json_tokener_parse(file);
	verifier = verifier_new(&(struct verifier_config){.node = 1}, stored);
}

static void assert_json(struct json_object *found, const char *text)
{
	struct json_object *expected = json_tokener_parse(text);

	if (!json_object_equal(found, expected))
		fail_msg("found %s", json_object_to_json_string(found));
	json_object_put(expected);
}

static void assert_status(const char *members)
{
	struct json_object *json = json_tokener_parse("{'logs': [{'uuid': 'a'}, {'refused': true}]}");
	char expected[512];

	verifier_add_json(verifier, json);
	(void)snprintf(expected, sizeof(expected), "{'logs': [{'uuid': 'a', %s}, {'refused': true}]}",
		       members);
	assert_json(json, expected);
	json_object_put(json);
}

#define VERIFY(token, ...)                                                                                   \
	verifier_command(verifier, &status, &(struct control_request){.type = __VA_ARGS__}, token)

/* The target begins at byte 1024, and has 9.5 regions of 100 bytes. */
static struct verify_report report_of(enum verify_outcome outcome, unsigned legs)
{
	return (struct verify_report){"a",
				      {.start_sector = 2,
				       .legs = {{{8, 1}, 0}, {{8, 2}, 0}, {{8, 3}, 0}},
				       .leg_count = legs},
				      950,
				      100,
				      10,
				      .outcome = outcome,
				      .cause = "it must"};
}

static struct verify_finding found(uint64_t first, uint64_t end)
{
	struct verify_finding finding = {.first_bytes = first * 100};

	region_set_add_range(&finding.regions, first, end);
	return finding;
}

static void end_run(struct verify_report *report)
{
	verifier_run_ended(verifier, report);
	region_set_fini(&report->different.regions);
	region_set_fini(&report->lost.regions);
	region_set_fini(&report->outvoted[2].regions);
	region_set_fini(&report->unreadable[1].regions);
}

#define WARNING	  "warning external log a: verify:|"
#define NOTICE	  "notice external log a: verify:|"
#define DIFFERENT "2 of 10 regions are different, first at offset 1824"
#define OUTVOTED  DIFFERENT "; leg 2 (8:3) is outvoted in 2 regions, first at offset 1824"
#define EARLY	  "the verify has ended early, because it must. Until then, 0 of 10 regions are different"

TEST(a_run_is_answered_once_and_only_a_complete_one_ends_a_warning)
{
	struct verify_report report = report_of(VERIFY_COMPLETE, 3);

	restart("[]");
	VERIFY(4, CONTROL_VERIFY_LOG, .uuid = "twin");
	assert_calls("#4 ENOTUNIQ none: twin has several logs; give the UUID of one" NEXT);
	refusal = "no";
	VERIFY(4, CONTROL_VERIFY_LOG, .uuid = "a");
	refusal = NULL;
	VERIFY(5, CONTROL_VERIFY_LOG, .uuid = "lv");
	refusal = "no";
	VERIFY(6, CONTROL_VERIFY_LOG, .uuid = "a", .age_s = 1);
	refusal = NULL;
	assert_calls("start a|#4 EBUSY none: no" NEXT "start a|start a|#6 0 skipped: skipped: no");
	report.different = found(8, 10);
	report.outvoted[2] = found(8, 10);
	report.lost = found(1, 2);
	progress = &report;
	assert_status("'verifying': true, 'verified_regions': 10, 'different_regions': 2, "
		      "'mismatched_regions': 0, 'unreadable_regions': 0");
	end_run(&report);
	assert_calls(WARNING "#5 0 differences: " OUTVOTED " [1124+100 lost] [1824+150]");
	assert_json(stored, "{'a': {'result': 'complete', 'ended_s': 9000, 'complete_s': 9000, 'regions': "
			    "10, 'different_regions': 2, "
			    "'unreadable_regions': 1, 'odd_regions': [0, 0, 2], 'text': '" OUTVOTED "'}}");

	VERIFY(7, CONTROL_VERIFY_LOG, .uuid = "a");
	VERIFY(8, CONTROL_VERIFY_LOG_CANCEL, .uuid = "a");
	assert_calls("start a|cancel a|#8 0 none: ");
	progress = NULL;
	report = report_of(VERIFY_CANCELLED, 2);
	end_run(&report);
	VERIFY(9, CONTROL_VERIFY_LOG_CANCEL, .uuid = "a");
	assert_calls(NOTICE "#7 ECANCELED cancelled: the verify was cancelledcancel a|#9 0 unchanged: no "
			    "verify is running on this node");
	assert_status("'verifying': false, 'verified_regions': 10, 'different_regions': 2, "
		      "'mismatched_regions': 2, 'unreadable_regions': 1, "
		      "'last_verify': {'result': 'cancelled', 'ended_s': 9000, 'complete_s': 9000, "
		      "'regions': 10, 'different_regions': 2, "
		      "'unreadable_regions': 1, 'text': '" EARLY "'}");
	report.outcome = VERIFY_INTERRUPTED;
	end_run(&report);
	assert_calls(NOTICE "#0 ECANCELED none: " EARLY);

	report.outcome = VERIFY_COMPLETE;
	report.different = found(8, 10);
	end_run(&report);
	assert_calls(WARNING
		     "#0 0 differences: " DIFFERENT
		     "; no majority shows whether leg 0 (8:1), which applications read, is right [1824+150]");
	report.different = found(8, 10);
	report.unreadable[1] = found(9, 10);
	end_run(&report);
	assert_calls(WARNING "#0 0 differences: " DIFFERENT
			     "; leg 1 (8:2) is unreadable in 1 region, first at offset 1924 [1824+150]");
}

TEST(ranges_and_results_are_limited)
{
	struct verify_report report = report_of(VERIFY_COMPLETE, 2);

	restart("{'a': {}, 'oldest': {}}");
	for (unsigned i = 2; i < 1024; i++, calls[0] = '\0')
		json_object_object_add(stored, (note("%u", i), calls), NULL);
	for (region_t region = 0; region <= 2 * CONTROL_RANGES_MAX; region += 2)
		(void)region_set_add(&report.different.regions, region);
	end_run(&report);
	assert_int_equal(range_count, CONTROL_RANGES_MAX);
	report.uuid[0] = 'b';
	end_run(&report);
	calls[0] = '\0';
	assert_int_equal(json_object_object_length(stored), 1024);
	assert_true(json_object_object_get(stored, "a") != NULL &&
		    json_object_object_get(stored, "oldest") == NULL);
}

TEST(a_scheduled_run_is_left_to_the_leader_and_not_repeated_soon)
{
	static const struct {
		node_id_t leader;
		const char *file, *expected;
	} CASES[] = {
	    {2, "{}", "#1 0 skipped: skipped: the node that leads the log compares the legs"},
	    {2, "{'a': {'different_regions': 1}}", "start a|"},
	    {2, "{'a': {'unreadable_regions': 1}}", "start a|"},
	    {NODE_NONE, "{'a': {'complete_s': 8900}}", "start a|"},
	    {1, "{'a': {'complete_s': 8901}}", "#1 0 skipped: skipped: the legs were compared recently"},
	    {1, "{'a': {'complete_s': 99999, 'result': 'interrupted', 'ended_s': 9000}}", "start a|"},
	    {1, "{'a': {'result': 'cancelled', 'ended_s': 8900}}", "start a|"},
	    {1, "{'a': {'result': 'cancelled', 'ended_s': 8901}}",
	     "#1 0 skipped: skipped: the last verify was cancelled recently"},
	};

	for (size_t i = 0; i < sizeof(CASES) / sizeof(CASES[0]); i++) {
		restart(CASES[i].file);
		logs[1].leader = CASES[i].leader;
		VERIFY(1, CONTROL_VERIFY_LOG, .uuid = "a", .age_s = 100);
		assert_calls(CASES[i].expected);
	}
}
