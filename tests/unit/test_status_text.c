/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What mirrorlogctl makes of the daemon's status: text for people, a line for monitoring, metrics, events. */
#include "tests/unit/unit.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include <json-c/json.h>

#include "daemon/ctl/monitor/site.h"
#include "daemon/ctl/monitor/status_text.h"
#include "daemon/ctl/monitor/watch.h"

#define NOON 1766059200 /* 2025-12-18 12:00 UTC */

/* json-c takes single quotes too. */
#define NODE                                                                                                 \
	"'schema': 1, 'version': '2.0', 'node': 1, 'connected': true, 'quorate': true, 'members': [1, 2, 3]"
#define LEGS_GOOD                                                                                            \
	"'legs': [{'device': '/dev/sda', 'state': 'good', 'since_s': 1}, {'device': '/dev/sdb', 'state': "   \
	"'good'}]"
#define GOOD                                                                                                 \
	"{'name': 'data', 'state': 'good', 'reason': 'none', 'size_bytes': 10737418240, 'regions': 2048, "   \
	"'region_bytes': 5242880, 'dirty_regions': 0, 'active_nodes': [1, 3], " LEGS_GOOD "}"
#define DEGRADED                                                                                             \
	"{'name': 'mail', 'state': 'degraded', 'reason': 'leg-out', 'since_s': 1766023447, "                 \
	"'text': 'leg 1 is out', 'help': 'do this', "                                                        \
	"'size_bytes': 1610612736, 'regions': 1000, 'region_bytes': 1610613, 'dirty_regions': 1, "           \
	"'active_nodes': [1], 'legs': [{'device': '/dev/sdc', 'state': 'good'}, "                            \
	"{'device': '/dev/sdd', 'state': 'out', 'since_s': 1766023447}]}"

static char *printed;
static size_t printed_bytes;

static FILE *print_begin(void)
{
	FILE *out = open_memstream(&printed, &printed_bytes);

	assert_non_null(out);
	return out;
}

/* Returns what was printed; it lives until the next print_begin(). */
static const char *print_end(FILE *out)
{
	static char text[16384];

	assert_int_equal(fclose(out), 0);
	assert_in_range(printed_bytes, 0, sizeof(text) - 1);
	memcpy(text, printed, printed_bytes + 1);
	free(printed);
	return text;
}

static struct json_object *parse(const char *json)
{
	struct json_object *object = json_tokener_parse(json);

	if (object == NULL)
		fail_msg("not JSON: %s", json);
	return object;
}

/* --- text for people --- */

static void assert_status(const char *json, const char *expected)
{
	struct json_object *status = parse(json);
	FILE *out = print_begin();

	status_text_print(out, status, NOON);
	assert_string_equal(print_end(out), expected);
	json_object_put(status);
}

static void mirrors_in_one_look(void **state)
{
	(void)state;
	assert_status("{" NODE ", 'mirrors': [" GOOD ", " DEGRADED "]}",
		      "node 1, quorate; daemons run on nodes 1 2 3\n"
		      "MIRROR  STATE     SIZE     IN SYNC      LEGS                          ACTIVE ON\n"
		      "data    good      10 GiB   100 %        /dev/sda good, /dev/sdb good  1 3\n"
		      "mail    DEGRADED  1.5 GiB  1 of 2 legs  /dev/sdc good, /dev/sdd OUT   1\n"
		      "  leg-out since 02:04: leg 1 is out\n"
		      "  Next: do this\n");
}

static void mirrors_are_listed_by_name(void **state)
{
	struct json_object *status = parse("{" NODE ", 'mirrors': [" DEGRADED ", " GOOD "]}");
	FILE *out = print_begin();
	const char *text;

	(void)state;
	status_text_print(out, status, NOON);
	text = print_end(out);
	assert_non_null(strstr(text, "\ndata "));
	assert_non_null(strstr(strstr(text, "\ndata "), "\nmail "));
	json_object_put(status);
}

static void explanations_are_folded_but_no_command(void **state)
{
	static const char json[] =
	    "{" NODE ", 'reason': 'disk', 'text': 'a write to the second disk has failed', "
	    "'help': 'mirrorlogctl replace data 1 NEWDISK, or else: mirrorlogctl re-add data 1'}";

	(void)state;
	assert_int_equal(setenv("COLUMNS", "30", 1), 0);
	assert_status(json, "node 1, quorate; daemons run on nodes 1 2 3\n"
			    "disk: a write to the second\n"
			    "  disk has failed\n"
			    "Next: mirrorlogctl replace data 1 NEWDISK,\n"
			    "  or else:\n"
			    "  mirrorlogctl re-add data 1\n"
			    "no mirror is active on this node. Next: mirrorlogctl scan\n");
	assert_int_equal(unsetenv("COLUMNS"), 0);
	assert_status(json, "node 1, quorate; daemons run on nodes 1 2 3\n"
			    "disk: a write to the second disk has failed\n"
			    "Next: mirrorlogctl replace data 1 NEWDISK, or else: mirrorlogctl re-add data 1\n"
			    "no mirror is active on this node. Next: mirrorlogctl scan\n");
}

static void disks_leave_a_row_that_is_too_wide(void **state)
{
	(void)state;
	assert_int_equal(setenv("COLUMNS", "71", 1), 0);
	assert_status("{" NODE ", 'mirrors': [" GOOD "]}",
		      "node 1, quorate; daemons run on nodes 1 2 3\n"
		      "MIRROR  STATE  SIZE    IN SYNC  LEGS                          ACTIVE ON\n"
		      "data    good   10 GiB  100 %    /dev/sda good, /dev/sdb good  1 3\n");
	assert_int_equal(setenv("COLUMNS", "70", 1), 0);
	assert_status("{" NODE ", 'mirrors': [" GOOD "]}",
		      "node 1, quorate; daemons run on nodes 1 2 3\n"
		      "MIRROR  STATE  SIZE    IN SYNC  LEGS        ACTIVE ON\n"
		      "data    good   10 GiB  100 %    good, good  1 3\n"
		      "  legs: /dev/sda good, /dev/sdb good\n");
	assert_int_equal(unsetenv("COLUMNS"), 0);
}

static void missing_disks_and_departed_nodes(void **state)
{
	(void)state;
	assert_status(
	    "{'node': 1, 'connected': true, 'quorate': true, 'members': [1], 'stopped_nodes': [2], "
	    "'lost_nodes': [3], 'mirrors': [{'name': 'data', 'state': 'failed', 'size_bytes': 1024, "
	    "'regions': 1, 'active_nodes': [1], 'format_version': 2, 'own_marked_regions': 1, "
	    "'legs': [{'device': '/dev/sda', 'state': 'good'}, "
	    "{'last_seen_as': '/dev/sdb', 'state': 'good', 'fault': 'missing'}]}]}",
	    "node 1, quorate; daemons run on nodes 1; stopped on 2; LOST: 3\n"
	    "MIRROR  STATE   SIZE   IN SYNC  LEGS                          ACTIVE ON\n"
	    "data    FAILED  1 KiB  unknown  /dev/sda good, leg 1 MISSING  1\n"
	    "  leg 1: last seen as /dev/sdb\n");
	assert_status(
	    "{'node': 1, 'connected': true, 'quorate': true, 'members': [1], 'mirrors': [{'name': 'data', "
	    "'state': 'failed', 'size_bytes': 1024, 'regions': 1, 'active_nodes': [1], 'format_version': 2, "
	    "'legs': [{'device': '/dev/sda', 'state': 'good', 'fault': 'errors'}, "
	    "{'state': 'good', 'fault': 'errors'}]}]}",
	    "node 1, quorate; daemons run on nodes 1\n"
	    "MIRROR  STATE   SIZE   IN SYNC  LEGS                                   ACTIVE ON\n"
	    "data    FAILED  1 KiB  unknown  /dev/sda good (errors), leg 1 MISSING  1\n");
}

static void assert_in_sync(const char *members, const char *expected)
{
	char json[512], line[512];

	(void)snprintf(json, sizeof(json), "{" NODE ", 'mirrors': [{'name': 'm', %s}]}", members);
	(void)snprintf(line, sizeof(line), "  %s  ", expected);
	struct json_object *status = parse(json);
	FILE *out = print_begin();

	status_text_print(out, status, NOON);
	const char *text = print_end(out);

	if (strstr(text, line) == NULL)
		fail_msg("'%s' is not in:\n%s", line, text);
	json_object_put(status);
}

static void what_is_left_to_copy(void **state)
{
	(void)state;
	/* 100 % is said when nothing is left, not before. */
	assert_in_sync("'regions': 1000000, 'dirty_regions': 1, 'region_bytes': 1048576", "99 %");
	assert_in_sync("'regions': 3, 'dirty_regions': 3", "0 %");
	assert_in_sync("'regions': 100, 'dirty_regions': 60, 'region_bytes': 10, 'copy_bytes_per_s': 10",
		       "40 %, 10 bytes/s, 61 s left");
	assert_in_sync(
	    "'regions': 1000, 'dirty_regions': 600, 'region_bytes': 10240, 'copy_bytes_per_s': 10240",
	    "40 %, 10 KiB/s, 10 min left");
	assert_in_sync("'regions': 4294967295, 'dirty_regions': 4294967295, 'region_bytes': 1073741824, "
		       "'copy_bytes_per_s': 1073741824",
		       "0 %, 1 GiB/s, 49710 days 6 h left");
	assert_in_sync("'legs': [{'state': 'good'}, {'state': 'out'}], 'regions': 100, 'dirty_regions': 7",
		       "1 of 2 legs");
	/* Nobody knows yet what a node that vanished was writing. */
	assert_in_sync("'regions': 100, 'dirty_regions': 0, 'reason': 'fencing'", "unknown");
}

/* --- monitoring --- */

static void assert_check_of(const char *name, const char *json, enum health health, const char *expected)
{
	struct json_object *status = parse(json);
	FILE *out = print_begin();

	assert_int_equal(check_print(out, status, name, true), health);
	assert_string_equal(print_end(out), expected);
	json_object_put(status);
}

static void assert_check(const char *json, enum health health, const char *expected)
{
	assert_check_of(NULL, json, health, expected);
}

static void check_is_one_line(void **state)
{
	(void)state;
	assert_check("{" NODE ", 'mirrors': [" GOOD "]}", HEALTH_OK, "OK: active mirrors: 1\n");
	assert_check("{" NODE ", 'mirrors': []}", HEALTH_OK, "OK: active mirrors: 0\n");
	/* What a dead node left is copied without anybody's help. */
	assert_check("{" NODE ", 'mirrors': [{'name': 'm', 'state': 'copying', " LEGS_GOOD "}]}", HEALTH_OK,
		     "OK: active mirrors: 1\n");
	assert_check("{" NODE ", 'mirrors': [" GOOD ", " DEGRADED "]}", HEALTH_WARNING,
		     "WARNING: mail degraded, no redundancy: leg 1 is out. Next: do this\n");
	assert_check(
	    "{" NODE ", 'mirrors': [" DEGRADED ", {'name': 'm', 'state': 'failed', 'text': 'no disk'}]}",
	    HEALTH_CRITICAL,
	    "CRITICAL: mail degraded, no redundancy: leg 1 is out. Next: do this; m failed: no disk\n");
	assert_check("{" NODE
		     ", 'mirrors': [{'name': 'm', 'state': 'failed', 'oldest_wait_ms': 10000, " LEGS_GOOD
		     "}]}",
		     HEALTH_CRITICAL, "CRITICAL: m failed, I/O has waited for 10 s\n");
}

static void metrics_are_prometheus_text(void **state)
{
	struct json_object *status =
	    parse("{" NODE
		  ", 'mirrors': [{'name': 'data', 'reason': 'fencing', 'size_bytes': 18446744073709551615, "
		  "'dirty_regions': 3, 'region_bytes': 524288, 'copied_bytes': 7, 'waiting_requests': 2, "
		  "'oldest_wait_ms': 1005, 'legs': [{'state': 'good'}, {'state': 'building'}]}]}");
	FILE *out = print_begin();
	const char *text;

	(void)state;
	metrics_print(out, status);
	text = print_end(out);
	assert_non_null(strstr(text, "\nmirrorlogd_up 1\n"));
	assert_non_null(strstr(text, "# TYPE mirrorlogd_info gauge\nmirrorlogd_info{version=\"2.0\"} 1\n"));
	assert_non_null(strstr(text, "\nmirrorlogd_ready 1\n"));
	assert_non_null(strstr(text, "\nmirrorlogd_quorate 1\n"));
	assert_non_null(strstr(text, "\nmirrorlogd_size_bytes{mirror=\"data\"} 18446744073709551615\n"));
	assert_non_null(strstr(text, "\nmirrorlogd_out_of_sync_bytes{mirror=\"data\"} 1572864\n"));
	assert_non_null(strstr(text, "\nmirrorlogd_leg_up{mirror=\"data\",leg=\"0\"} 1\n"));
	assert_non_null(strstr(text, "\nmirrorlogd_leg_up{mirror=\"data\",leg=\"1\"} 0\n"));
	assert_non_null(strstr(text, "\nmirrorlogd_oldest_wait_seconds{mirror=\"data\"} 1.005\n"));
	assert_non_null(strstr(text, "\nmirrorlogd_waiting{mirror=\"data\",reason=\"fencing\"} 2\n"));
	assert_non_null(strstr(text, "# TYPE mirrorlogd_resynced_bytes_total counter\n"
				     "mirrorlogd_resynced_bytes_total{mirror=\"data\"} 7\n"));
	json_object_put(status);
}

static void outage_names_the_leg_in_status_and_metrics(void **state)
{
	struct json_object *status = parse(
	    "{" NODE ", 'mirrors': [{'name': 'm', 'state': 'failed', 'leg_wait_ms': [0, 12500], 'legs': "
	    "[{'state': 'good', 'fault': 'none'}, {'state': 'good', 'fault': 'hung'}]}]}");
	FILE *out = print_begin();
	const char *text;

	(void)state;
	metrics_print(out, status);
	status_text_print(out, status, NOON);
	text = print_end(out);
	assert_non_null(strstr(text, "\nmirrorlogd_failed{mirror=\"m\"} 1\n"));
	assert_non_null(strstr(text, "\nmirrorlogd_leg_up{mirror=\"m\",leg=\"0\"} 1\n"));
	assert_non_null(strstr(text, "\nmirrorlogd_leg_up{mirror=\"m\",leg=\"1\"} 0\n"));
	assert_non_null(strstr(text, "\nmirrorlogd_leg_wait_seconds{mirror=\"m\",leg=\"1\"} 12.500\n"));
	assert_non_null(strstr(text, " good (hung)"));
	json_object_put(status);
}

static void metrics_without_a_daemon(void **state)
{
	FILE *out = print_begin();

	(void)state;
	metrics_absence_print(out, true);
	assert_string_equal(
	    print_end(out),
	    "# HELP mirrorlogd_up The daemon answers.\n"
	    "# TYPE mirrorlogd_up gauge\nmirrorlogd_up 0\n"
	    "# HELP mirrorlogd_stopped The daemon was stopped on purpose, and no mirror needs it.\n"
	    "# TYPE mirrorlogd_stopped gauge\nmirrorlogd_stopped 1\n");
}

/* --- events --- */

/* The words of the lines that a status adds: "state node, change mirror". NULL: there is no daemon. */
static void assert_events(struct events *events, const char *json, const char *expected)
{
	struct json_object *status = json == NULL ? NULL : parse(json);
	char seen[256] = "", *rest;
	FILE *out = print_begin();

	events_print(events, out, status);
	json_object_put(status);
	rest = strdup(print_end(out));
	for (char *next = rest, *line; (line = strsep(&next, "\n")) != NULL && *line != '\0';) {
		struct json_object *event = parse(line), *value;
		const char *about = json_object_object_get_ex(event, "node", NULL)     ? " node"
				    : json_object_object_get_ex(event, "mirror", NULL) ? " mirror"
				    : json_object_object_get_ex(event, "name", NULL)   ? " name"
										       : "";

		assert_true(json_object_object_get_ex(event, "time", NULL));
		assert_true(json_object_object_get_ex(event, "event", &value));
		(void)snprintf(seen + strlen(seen), sizeof(seen) - strlen(seen), "%s%s%s",
			       seen[0] == '\0' ? "" : ", ", json_object_get_string(value), about);
		json_object_put(event);
	}
	free(rest);
	assert_string_equal(seen, expected);
}

static void events_begin_with_the_state(void **state)
{
	struct events events = {.seen = NULL};

	(void)state;
	assert_events(&events, "{" NODE ", 'mirrors': [" GOOD "]}", "state node, state mirror");
	assert_events(&events, "{" NODE ", 'mirrors': [" GOOD "]}", "");
	/* Counters are no events. */
	assert_events(&events, "{" NODE ", 'counters': {'requests': 1}, 'mirrors': [" GOOD "]}", "");
	assert_events(&events, "{" NODE ", 'mirrors': [" GOOD ", " DEGRADED "]}", "state mirror");
	assert_events(&events, "{" NODE ", 'copy_paused': true, 'mirrors': [" DEGRADED "]}",
		      "change node, gone name");
	assert_events(&events,
		      "{" NODE ", 'copy_paused': true, 'mirrors': [{'name': 'mail', 'state': 'good'}]}",
		      "change mirror");
	json_object_put(events.seen);
}

static void events_go_on_with_the_next_daemon(void **state)
{
	struct events events = {.seen = NULL};

	(void)state;
	assert_events(&events, NULL, "no-daemon");
	assert_events(&events, NULL, "");
	assert_events(&events, "{" NODE ", 'mirrors': [" GOOD "]}", "state node, state mirror");
	assert_events(&events, NULL, "no-daemon");
	assert_events(&events, "{" NODE ", 'mirrors': [" GOOD "]}", "state node, state mirror");
	json_object_put(events.seen);
}

/* --- sites --- */

static void assert_site(const char *first, const char *second, const char *expected)
{
	struct json_object *status;
	FILE *out = print_begin();
	char json[256];

	(void)snprintf(json, sizeof(json),
		       "{'mirrors': [{'name': 'a', 'site': '%s'}, {'name': 'b', 'site': '%s'}]}", first,
		       second);
	status = parse(json);
	assert_int_equal(site_print(out, status), expected[0] == 'P');
	assert_string_equal(print_end(out), expected);
	json_object_put(status);
}

static void data_outweighs_the_tie_in_check_site(void **state)
{
	(void)state;
	assert_site("only-copy", "lacks-data", "FAIL: this site has no working leg in sync of b\n");
	assert_site("loses-tie", "only-copy", "PASS: only this site has all data of b\n");
	assert_site("in-sync", "loses-tie", "FAIL: another site wins a tie for b\n");
	assert_site("none", "in-sync", "PASS: this site has all data of b\n");
	assert_site("none", "none", "FAIL: no active mirror has a leg at the site of this node\n");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(mirrors_in_one_look),
	    cmocka_unit_test(mirrors_are_listed_by_name),
	    cmocka_unit_test(explanations_are_folded_but_no_command),
	    cmocka_unit_test(disks_leave_a_row_that_is_too_wide),
	    cmocka_unit_test(missing_disks_and_departed_nodes),
	    cmocka_unit_test(what_is_left_to_copy),
	    cmocka_unit_test(check_is_one_line),
	    cmocka_unit_test(metrics_are_prometheus_text),
	    cmocka_unit_test(outage_names_the_leg_in_status_and_metrics),
	    cmocka_unit_test(metrics_without_a_daemon),
	    cmocka_unit_test(events_begin_with_the_state),
	    cmocka_unit_test(events_go_on_with_the_next_daemon),
	    cmocka_unit_test(data_outweighs_the_tie_in_check_site),
	};

	(void)setenv("TZ", "UTC", 1);
	(void)unsetenv("COLUMNS");
	return cmocka_run_group_tests(tests, NULL, NULL);
}
