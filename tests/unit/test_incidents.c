/* SPDX-License-Identifier: GPL-2.0-or-later */
/* When the daemon records an incident, when it ends one, and what a restarted daemon makes of the record. */
#include "tests/unit/runner.h"

#include "daemon/status/incident_rules.h"
#include "tests/unit/monitored_node.h"

#define START_S 1000000

static struct status_mirror mirror;
static struct status_refusal refusal = {.name = "data", .text = "a disk is missing"};

static void ignore_line(int priority, const char *line)
{
	(void)priority, (void)line;
}

static int set_up(void **state)
{
	struct monitored_node *node;

	(void)node_set_up(state);
	node = *state;
	mirror = (struct status_mirror){.name = "data",
					.state = MIRROR_GOOD,
					.active = true,
					.leg_count = 2,
					.writers = {1},
					.writer_count = 1};
	for (unsigned leg = 0; leg < LEGS; leg++)
		mirror.legs[leg] = (struct status_leg){.index = leg, .disk = {{1}}, .out_text = "it is out"};
	node->managed.mirrors = &mirror;
	node->managed.mirror_count = 1;
	return 0;
}

TEST_SETUP(set_up);
TEST_TEARDOWN(node_tear_down);

static struct json_object *record_of(const struct monitored_node *node)
{
	return incidents_json(history_incidents(node->history));
}

/* Lets a second pass. `expected` has the kind of each incident, followed by a full stop if it has ended. */
static void assert_record(struct monitored_node *node, const char *expected)
{
	struct json_object *record;
	char text[512] = "";

	history_update_managed(node->history, &node->managed, (100 + node->seconds) * CORE_NS_PER_S,
			       START_S + node->seconds);
	(void)node_look(node);
	record = record_of(node);
	for (size_t i = 0; i < json_object_array_length(record); i++) {
		struct json_object *incident = json_object_array_get_idx(record, i);

		(void)snprintf(text + strlen(text), sizeof(text) - strlen(text), "%s%s%s", i == 0 ? "" : " ",
			       json_object_get_string(json_object_object_get(incident, "kind")),
			       json_object_get_uint64(json_object_object_get(incident, "ended_s")) != 0 ? "."
													: "");
	}
	json_object_put(record);
	assert_string_equal(text, expected);
}

static void restart_daemon(struct monitored_node *node)
{
	struct json_object *stored = record_of(node), *restored;

	history_free(node->history);
	node->history = history_new(ignore_line);
	incidents_restore(history_incidents(node->history), stored);
	restored = record_of(node);
	assert_true(json_object_equal(stored, restored));
	assert_false(incidents_take_change(history_incidents(node->history)));
	json_object_put(stored);
	json_object_put(restored);
}

static void set_leg(unsigned number, enum leg_state state, uint64_t since_s)
{
	mirror.legs[number].state = state;
	mirror.legs[number].since_s = since_s;
}

static void let_io_wait(uint64_t seconds)
{
	mirror.oldest_wait_ns = seconds * CORE_NS_PER_S;
	mirror.state = seconds >= 10 ? MIRROR_FAILED : MIRROR_GOOD;
}

/* --- managed mirrors --- */

TEST(an_outage_outlasts_its_reason_a_reactivation_and_a_reboot)
{
	struct monitored_node *node = *state;

	status_explain(&mirror.trouble, REASON_DISK, "leg 1 hangs");
	let_io_wait(9);
	assert_record(node, "");
	let_io_wait(10);
	assert_record(node, "outage");
	status_explain(&mirror.trouble, REASON_JOINING, "suspending I/O");
	mirror.active = false;
	mirror.oldest_wait_ns = 0;
	mirror.state = MIRROR_JOINING;
	assert_record(node, "outage");
	mirror.state = MIRROR_FAILED;
	assert_record(node, "outage");
	restart_daemon(node);
	node->managed.mirror_count = 0;
	assert_record(node, "outage");
	node->managed.mirror_count = 1;
	mirror.active = true;
	let_io_wait(0);
	assert_record(node, "outage.");
	let_io_wait(10);
	assert_record(node, "outage. outage");
}

TEST(errors_and_a_stuck_reactivation_are_outages)
{
	struct monitored_node *node = *state;

	mirror.io_errors = true;
	mirror.state = MIRROR_FAILED;
	assert_record(node, "outage");
	mirror.io_errors = false;
	mirror.state = MIRROR_GOOD;
	assert_record(node, "outage.");
	mirror.active = false;
	mirror.state = MIRROR_FAILED;
	status_explain(&mirror.trouble, REASON_QUORUM, "waiting");
	for (unsigned second = 0; second < 10; second++)
		assert_record(node, "outage.");
	assert_record(node, "outage. outage");
}

TEST(an_outage_does_not_end_on_a_standby_without_a_writer)
{
	struct monitored_node *node = *state;

	let_io_wait(10);
	assert_record(node, "outage");
	let_io_wait(0);
	mirror.writer_count = 0;
	assert_record(node, "outage");
	mirror.writers[mirror.writer_count++] = 2;
	assert_record(node, "outage.");
}

TEST(a_node_without_the_device_has_no_outage)
{
	struct monitored_node *node = *state;

	mirror.writers[0] = 2;
	let_io_wait(60);
	assert_record(node, "");
	mirror.active = false;
	assert_record(node, "");
}

TEST(a_loss_outlasts_a_deactivation_and_a_reboot_and_ends_with_the_rebuild)
{
	struct monitored_node *node = *state;

	set_leg(1, LEG_OUT, START_S - 5);
	assert_record(node, "loss");
	node->managed.mirror_count = 0;
	assert_record(node, "loss");
	assert_record(node, "loss");
	node->managed.mirror_count = 1;
	assert_record(node, "loss");
	restart_daemon(node);
	assert_record(node, "loss");
	set_leg(1, LEG_BUILDING, START_S + 5);
	restart_daemon(node);
	assert_record(node, "loss");
	set_leg(1, LEG_GOOD, START_S + 6);
	assert_record(node, "loss.");
}

TEST(each_leg_and_each_relapse_is_a_loss_of_its_own)
{
	struct monitored_node *node = *state;

	mirror.leg_count = 3;
	set_leg(1, LEG_OUT, START_S);
	set_leg(2, LEG_OUT, START_S);
	assert_record(node, "loss loss");
	set_leg(1, LEG_BUILDING, START_S + 1);
	assert_record(node, "loss loss");
	set_leg(1, LEG_OUT, START_S + 2);
	assert_record(node, "loss loss loss");
	set_leg(1, LEG_GOOD, START_S + 3);
	assert_record(node, "loss loss loss");
	mirror.leg_count = 2;
	assert_record(node, "loss. loss. loss.");
}

TEST(a_planned_move_and_a_mirror_with_one_disk_have_lost_nothing)
{
	struct monitored_node *node = *state;

	mirror.legs[1] = (struct status_leg){.index = 1, .state = LEG_OUT};
	assert_record(node, "");
	mirror.legs[1] = (struct status_leg){.index = 1, .disk = {{1}}, .state = LEG_GOOD};
	mirror.leg_count = 3;
	set_leg(2, LEG_BUILDING, START_S);
	assert_record(node, "");
}

TEST(repeated_refusals_are_one_incident_until_the_mirror_is_active)
{
	struct monitored_node *node = *state;

	node->managed.mirror_count = 0;
	node->managed.refusals = &refusal;
	node->managed.refusal_count = 1;
	assert_record(node, "refusal");
	restart_daemon(node);
	node->managed.refusal_count = 0;
	assert_record(node, "refusal");
	node->managed.refusal_count = 1;
	node->managed.mirror_count = 1; /* a namesake */
	assert_record(node, "refusal");
	node->managed.refusal_count = 0;
	assert_record(node, "refusal.");
}

TEST(a_refusal_by_uuid_ends_when_that_mirror_is_active)
{
	struct monitored_node *node = *state;
	struct status_refusal by_uuid = {.text = "no disk was found"};

	mirror.mirror = (struct uuid){{7}};
	uuid_format(&mirror.mirror, by_uuid.name);
	node->managed.refusals = &by_uuid;
	node->managed.refusal_count = 1;
	assert_record(node, "refusal");
	node->managed.refusal_count = 0;
	assert_record(node, "refusal.");
}

TEST(the_refusal_of_an_unknown_name_ends_an_hour_after_the_last_attempt)
{
	struct monitored_node *node = *state;
	struct status_refusal typo = {.name = "dtaa", .is_unknown = true, .text = "no disk was found"};

	node->managed.refusals = &typo;
	for (unsigned attempt = 0; attempt < 3; attempt++) {
		node->managed.refusal_count = 1;
		assert_record(node, "refusal");
		node->managed.refusal_count = 0;
		node->seconds += 3500;
		assert_record(node, "refusal");
	}
	restart_daemon(node);
	node->seconds += 100;
	assert_record(node, "refusal.");
}

TEST(a_refusal_stays_once_a_disk_of_its_mirror_was_found)
{
	struct monitored_node *node = *state;
	struct status_refusal attempt = {.name = "new", .is_unknown = true, .text = "refused"};

	node->managed.refusals = &attempt;
	node->managed.refusal_count = 1;
	for (unsigned i = 0; i < 3; i++) {
		attempt.is_unknown = i != 1;
		assert_record(node, "refusal");
	}
	node->managed.refusal_count = 0;
	node->seconds += 86400;
	assert_record(node, "refusal");
}

/* --- external tables --- */

static void fail_external_leg(struct monitored_node *node, unsigned errors)
{
	struct external_leg_event *event = &node->external.leg_events[0];

	node->tables[0].legs[1].errors = errors;
	node->tables[0].failures = errors == LEG_ERROR_READ ? 0 : EXTERNAL_FAILED_LEG;
	node->external.leg_event_count = 1;
	*event = (struct external_leg_event){.serial = event->serial + 1,
					     .at_ns = (100 + node->seconds) * CORE_NS_PER_S,
					     .uuid = "m-log",
					     .name = "m",
					     .position = 1,
					     .leg = node->tables[0].legs[1]};
}

static void reload_table(struct monitored_node *node)
{
	node->tables[0].legs[1].errors = 0;
	node->tables[0].failures = 0;
	node->external.leg_event_count = 0;
}

TEST(a_lost_external_leg_outlasts_its_table_and_a_second_failure)
{
	struct monitored_node *node = *state;

	fail_external_leg(node, LEG_ERROR_READ);
	assert_record(node, "read-error");
	fail_external_leg(node, LEG_ERROR_READ | LEG_ERROR_WRITE);
	assert_record(node, "read-error loss");
	reload_table(node);
	node->external.log_count = 0;
	restart_daemon(node);
	assert_record(node, "read-error loss");
	node->external.log_count = 1;
	node->log.synced_regions--;
	node->log.unsynced_regions++;
	assert_record(node, "read-error loss");
	fail_external_leg(node, LEG_ERROR_COPY);
	assert_record(node, "read-error loss");
	reload_table(node);
	for (unsigned second = 0; second < 30; second++)
		assert_record(node, "read-error loss");
	fail_external_leg(node, LEG_ERROR_COPY);
	assert_record(node, "read-error loss loss");
	reload_table(node);
	node->log.synced_regions++;
	node->log.unsynced_regions--;
	assert_record(node, "read-error. loss. loss.");
}

TEST(a_failed_log_device_is_a_loss_but_the_failure_of_another_node_is_not)
{
	struct monitored_node *node = *state;

	node->members[1].failed = true;
	assert_record(node, "");
	node->log.device_failed = true;
	assert_record(node, "loss");
	assert_record(node, "loss");
}

TEST(an_external_outage_lasts_until_a_table_serves_again)
{
	struct monitored_node *node = *state;

	node->tables[0].io_wait_ns = 10 * CORE_NS_PER_S;
	assert_record(node, "outage");
	node->tables[0].io_wait_ns = 0;
	node->tables[0].membership = "idle";
	assert_record(node, "outage");
	node->tables[0].membership = "member";
	assert_record(node, "outage.");
}

TEST(a_refused_table_beside_a_running_one_is_one_incident)
{
	struct monitored_node *node = *state;

	node->log.table_count = 2;
	node->tables[1].failures = EXTERNAL_FAILED_REFUSED;
	node->tables[1].wait_ns = 60 * CORE_NS_PER_S;
	assert_record(node, "refusal");
	assert_record(node, "refusal");
	node->log.table_count = 1;
	assert_record(node, "refusal.");
}

TEST(a_refused_constructor_is_an_incident_until_its_log_runs)
{
	struct monitored_node *node = *state;

	node->external.log_count = 0;
	for (unsigned attempt = 0; attempt < 2; attempt++)
		incidents_note_refused_table(history_incidents(node->history), "m-log", "too small", START_S);
	assert_record(node, "refusal");
	node->external.log_count = 1;
	assert_record(node, "refusal.");
}

/* --- the record --- */

TEST(a_mirror_that_flaps_displaces_only_its_own_ended_incidents)
{
	struct monitored_node *node = *state;
	struct incidents *incidents = history_incidents(node->history);
	const struct incident_report outage = {.subject = {"data", ""}, .text = ""};

	node->tables[0].io_wait_ns = 10 * CORE_NS_PER_S;
	set_leg(1, LEG_OUT, START_S);
	assert_record(node, "loss outage");
	for (unsigned i = 0; i < INCIDENTS_MAX; i++) {
		incidents_begin(incidents, &outage, START_S);
		incidents_end(incidents, INCIDENT_OUTAGE, outage.subject, START_S);
	}
	assert_record(node, "loss outage outage. outage. outage. outage. outage. outage. outage.");
}

TEST(the_record_is_bounded_and_its_texts_are_printable)
{
	struct monitored_node *node = *state;
	struct json_object *record;

	for (unsigned i = 0; i < 2 * INCIDENTS_MAX; i++) {
		char uuid[32];

		(void)snprintf(uuid, sizeof(uuid), "\xfe%u", i);
		incidents_note_refused_table(history_incidents(node->history), uuid, "a\nb", START_S);
	}
	restart_daemon(node);
	incidents_note_refused_table(history_incidents(node->history),
				     "\xfe"
				     "1024",
				     "again", START_S);
	record = record_of(node);
	assert_int_equal(json_object_array_length(record), INCIDENTS_MAX);
	assert_string_equal(
	    json_object_to_json_string(json_object_array_get_idx(record, 0)),
	    "{ \"id\": 1000001024, \"kind\": \"refusal\", \"name\": \"\", \"uuid\": \"\\\\xfe1024\", "
	    "\"leg\": 0, \"began_s\": 1000000, \"ended_s\": 0, \"text\": \"a\\\\x0ab\" }");
	json_object_put(record);
}

TEST(damaged_elements_of_a_stored_record_are_skipped)
{
	struct monitored_node *node = *state;
	struct json_object *stored = json_tokener_parse(
	    "[1, null, {\"id\": 5, \"kind\": \"unknown\"}, {\"id\": 6, \"kind\": \"outage\", \"name\": 7},"
	    "{\"id\": 6, \"kind\": \"loss\"}, {\"id\": 18446744073709551615, \"kind\": \"loss\"}]");

	incidents_restore(history_incidents(node->history), stored);
	incidents_restore(history_incidents(node->history), json_object_array_get_idx(stored, 2));
	json_object_put(stored);
	assert_record(node, "outage");
}
