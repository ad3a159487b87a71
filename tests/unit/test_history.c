/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the log says of troubles as time passes. */
#include "tests/unit/unit.h"

#include <stdio.h>
#include <stdlib.h>
#include <syslog.h>

#include "daemon/status/history.h"

#define START_S 1000000

static struct history *history;
static struct status_mirror mirror;
static struct core_status status;
static unsigned now_s;
static char said[1024];

static void on_line(int priority, const char *line)
{
	size_t size = strlen(said);

	(void)snprintf(said + size, sizeof(said) - size, "%s%s\n",
		       priority == LOG_NOTICE	 ? "notice "
		       : priority == LOG_INFO	 ? "info "
		       : priority == LOG_WARNING ? "warning "
						 : "error ",
		       line);
}

static int set_up(void **state)
{
	(void)state;
	history = history_new(on_line);
	mirror = (struct status_mirror){.name = "data", .region_bytes = 1000, .leg_count = 2, .active = true};
	for (unsigned leg = 0; leg < LEGS; leg++)
		mirror.legs[leg] = (struct status_leg){.index = leg,
						       .disk = {{1}},
						       .path = "/dev/a",
						       .out_text = "it is out"};
	status = (struct core_status){.mirrors = &mirror, .mirror_count = 1};
	now_s = 0;
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	history_free(history);
	return 0;
}

/* Look once a second, as the loop does, and say what the log got. */
static void assert_said(unsigned seconds, const char *expected)
{
	said[0] = '\0';
	while (seconds-- > 0) {
		now_s++;
		mirror.trouble.since_s = mirror.trouble.reason == REASON_LEG_OUT ? START_S - 100 : 0;
		mirror.copy_bytes_per_s = 0;
		history_update_managed(history, &status, (100 + now_s) * CORE_NS_PER_S, START_S + now_s);
	}
	assert_string_equal(said, expected);
}

static void trouble(enum status_reason reason, const char *text, const char *help)
{
	mirror.trouble = (struct status_trouble){.reason = REASON_NONE};
	if (reason == REASON_NONE)
		return;
	status_explain(&mirror.trouble, reason, "%s", text);
	status_help(&mirror.trouble, "%s", help);
}

static void begin_and_end_of_a_trouble(void **state)
{
	(void)state;
	assert_said(10, "");
	trouble(REASON_FENCING, "node 3 does not answer", "power it off");
	assert_said(5, "");
	assert_said(10, "warning data: fencing: node 3 does not answer. Next: power it off\n");
	assert_int_equal(mirror.trouble.since_s, START_S + 11);
	trouble(REASON_NONE, "", "");
	assert_said(10, "notice data: fencing: solved after 15 s\n");
}

static void short_troubles_are_everyday_business(void **state)
{
	(void)state;
	for (unsigned i = 0; i < 10; i++) {
		trouble(REASON_LEG_CHANGE, "leg 1 becomes good", "");
		assert_said(3, "");
		trouble(REASON_NONE, "", "");
		assert_said(3, "");
	}
}

static void damaged_device_is_told_at_once(void **state)
{
	(void)state;
	trouble(REASON_DEVICES, "data is missing", "activate it");
	mirror.state = MIRROR_FAILED;
	assert_said(1, "warning data: devices: data is missing. Next: activate it\n");
}

/* The label knows since when, also for a daemon that was started later. */
static void leg_that_is_out_is_told_at_once(void **state)
{
	(void)state;
	mirror.legs[1].state = LEG_OUT;
	trouble(REASON_LEG_OUT, "leg 1 is out", "");
	assert_said(1, "error data: leg-out: leg 1 is out\n");
	assert_int_equal(mirror.trouble.since_s, START_S - 100);
	trouble(REASON_FENCING, "node 3 does not answer", "");
	assert_said(3, "");
	trouble(REASON_LEG_OUT, "leg 1 is out", "");
	assert_said(1, "");
	mirror.legs[1].state = LEG_BUILDING;
	trouble(REASON_COPYING, "7 regions are still to be copied", "");
	assert_said(20, "");
	mirror.legs[1].state = LEG_GOOD;
	assert_said(1, "notice data: leg-out: solved after 2 min\n");
}

static void rebuild_has_a_rate_while_a_third_leg_is_out(void **state)
{
	(void)state;
	mirror.leg_count = 3;
	mirror.legs[1].state = LEG_BUILDING;
	mirror.legs[2].state = LEG_OUT;
	mirror.state = MIRROR_DEGRADED;
	mirror.dirty_regions = 9;
	trouble(REASON_LEG_OUT, "leg 2 is out", "");
	assert_said(1, "error data: leg-out: leg 2 is out\n");
	mirror.dirty_regions = 7;
	assert_said(1, "");
	assert_int_equal(mirror.copy_bytes_per_s, 2000);
	mirror.leg_count = 2;
	trouble(REASON_NONE, "", "");
	assert_said(1, "");
	mirror.legs[1].state = LEG_GOOD;
	assert_said(1, "notice data: leg-out: a leg was removed, and the other 2 are in sync\n");
}

static void trouble_of_the_node(void **state)
{
	(void)state;
	status_explain(&status.trouble, REASON_COROSYNC, "waiting for corosync");
	assert_said(7, "warning corosync: waiting for corosync\n");
	status.trouble = (struct status_trouble){.reason = REASON_NONE};
	assert_said(1, "notice corosync: solved after 7 s\n");
}

static void writes_that_wait(void **state)
{
	(void)state;
	trouble(REASON_COPYING, "7 regions are still to be copied", "");
	mirror.active = true;
	mirror.oldest_wait_ns = 9 * CORE_NS_PER_S;
	assert_said(3, "");
	mirror.oldest_wait_ns = 10 * CORE_NS_PER_S;
	assert_said(1,
		    "error data: I/O of this node has waited for 10 s: 7 regions are still to be copied\n");
	mirror.oldest_wait_ns = 300 * CORE_NS_PER_S;
	assert_said(3, "");
	mirror.oldest_wait_ns = 0;
	mirror.active = false;
	assert_said(3, ""); /* its device is suspended */
	mirror.active = true;
	assert_said(3, "notice data: I/O continues after 5 min\n");
}

/* Other nodes copy as well: what counts is how much is left. */
static void copying_has_a_rate(void **state)
{
	(void)state;
	mirror.state = MIRROR_COPYING;
	mirror.dirty_regions = 1000;
	trouble(REASON_COPYING, "1000 of 2000 regions are still to be copied", "");
	assert_said(1, "");
	for (unsigned i = 0; i < 30; i++) {
		mirror.dirty_regions -= 20;
		assert_said(1, i == 4 ? "notice data: copying: 1000 of 2000 regions are still to be copied\n"
				      : "");
		assert_int_equal(mirror.copy_bytes_per_s, 20 * 1000);
	}
	/* The rate is an average over 10 to 20 s. */
	assert_said(2, "");
	assert_in_range(mirror.copy_bytes_per_s, 16 * 1000, 18 * 1000);
	assert_said(18, "");
	assert_int_equal(mirror.copy_bytes_per_s, 0);
	mirror.dirty_regions++;
	assert_said(1, "");
	assert_int_equal(mirror.copy_bytes_per_s, 0);
	mirror.dirty_regions = 0;
	trouble(REASON_LEG_CHANGE, "leg 1 is about to become good", "");
	assert_said(5, "");
	mirror.state = MIRROR_GOOD;
	trouble(REASON_NONE, "", "");
	assert_said(1, "notice data: both legs are identical, after 57 s\n");
	assert_int_equal(mirror.copy_bytes_per_s, 0);
}

/* A mirror that is deactivated takes its troubles along. */
static void mirror_that_goes(void **state)
{
	(void)state;
	mirror.legs[1].state = LEG_OUT;
	trouble(REASON_LEG_OUT, "leg 1 is out", "");
	assert_said(2, "error data: leg-out: leg 1 is out\n");
	status.mirror_count = 0;
	assert_said(2, "");
	status.mirror_count = 1;
	assert_said(2, "error data: leg-out: leg 1 is out\n");
}

/* The two kinds are updated at different times, and a log's UUID may equal the name of a mirror. */
static void managed_mirror_and_external_log_have_separate_records(void **state)
{
	const struct external_log_status log = {.uuid = "data"};
	const struct diagnosis quorum = {.reason = "quorum", .text = "no quorum", .help = "wait"};
	struct diagnosis diagnosis = quorum;

	(void)state;
	trouble(REASON_FENCING, "node 3 does not answer", "");
	history_update_external(history, &log, &diagnosis, 100 * CORE_NS_PER_S, START_S);
	history_prune_external(history);
	assert_said(6, "warning data: fencing: node 3 does not answer\n");
	said[0] = '\0';
	diagnosis = quorum;
	history_update_external(history, &log, &diagnosis, 106 * CORE_NS_PER_S, START_S + 6);
	assert_string_equal(said, "warning data: quorum: no quorum. Next: wait\n");
	assert_int_equal(diagnosis.since_s, START_S);
	history_prune_external(history);
	history_prune_external(history);
	assert_said(6, "");
	assert_int_equal(mirror.trouble.since_s, START_S + 1);
}

static void each_lost_leg_is_an_error_even_behind_another_trouble(void **state)
{
	(void)state;
	mirror.leg_count = 4;
	trouble(REASON_FENCING, "node 3 does not answer", "");
	for (unsigned leg = 1; leg <= 2; leg++) {
		mirror.legs[leg].state = LEG_OUT;
		assert_said(2, "error data: leg-out: it is out. Next: mirrorlogctl status\n");
	}
	mirror.legs[3].state = LEG_BUILDING;
	assert_said(1, "error data: leg-out: leg 3 (/dev/a) may have missed writes, and is being rebuilt. "
		       "Next: mirrorlogctl status\n");
}

static void disk_that_goes_out_is_not_solved(void **state)
{
	(void)state;
	trouble(REASON_DISK, "leg 1 hangs", "");
	assert_said(6, "warning data: disk: leg 1 hangs\n");
	mirror.legs[1].state = LEG_OUT;
	trouble(REASON_LEG_OUT, "leg 1 is out", "");
	assert_said(1, "notice data: disk: the reason is now leg-out\nerror data: leg-out: leg 1 is out\n");
}

static void mirror_that_begins_with_one_disk_has_lost_nothing(void **state)
{
	(void)state;
	mirror.legs[1] = (struct status_leg){.index = 1, .state = LEG_OUT};
	trouble(REASON_LEG_OUT, "leg 1 has no disk yet", "");
	assert_said(9, "notice data: leg-out: leg 1 has no disk yet\n");
}

static void first_node_to_boot_warns_only_if_it_stays_alone(void **state)
{
	(void)state;
	mirror.active = false;
	status_explain(&status.trouble, REASON_QUORUM, "too few nodes");
	trouble(REASON_QUORUM, "waiting", "");
	assert_said(300, "info quorum: too few nodes\ninfo data: quorum: waiting\n");
	assert_said(300, "warning quorum: too few nodes\nwarning data: quorum: waiting\n");
}

#define STORY(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    STORY(begin_and_end_of_a_trouble),
	    STORY(short_troubles_are_everyday_business),
	    STORY(damaged_device_is_told_at_once),
	    STORY(leg_that_is_out_is_told_at_once),
	    STORY(trouble_of_the_node),
	    STORY(writes_that_wait),
	    STORY(copying_has_a_rate),
	    STORY(rebuild_has_a_rate_while_a_third_leg_is_out),
	    STORY(mirror_that_goes),
	    STORY(managed_mirror_and_external_log_have_separate_records),
	    STORY(each_lost_leg_is_an_error_even_behind_another_trouble),
	    STORY(disk_that_goes_out_is_not_solved),
	    STORY(mirror_that_begins_with_one_disk_has_lost_nothing),
	    STORY(first_node_to_boot_warns_only_if_it_stays_alone),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
