/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The tables of a mirror's devices, and the process that is asked to make them. */
#include "tests/port/port_test.h"

#include <errno.h>
#include <stdio.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "daemon/port/dm/tables.h"
#include "daemon/port/system/kernel_defects.h"
#include "daemon/tables/table_lines.h"

#define WAIT_FOR_GO "n=6000; until [ -e go ]; do [ $((n -= 1)) -gt 0 ] || exit 1; sleep 0.01; done"

#define MIB (UINT64_C(1) << 20)

/* Legs 0 and 1 on the disks 8:0 and 8:16; both are good, and leg 0 is the source. */
static struct table_plan plan_of(const char *name)
{
	struct table_plan plan = {
	    .listed = FIRST_LEGS,
	    .size_bytes = 64 * MIB,
	    .region_bytes = 512 << 10,
	    .data_offset_bytes = MIB,
	    .legs = {{.major = 8, .minor = 0},
		     {.major = 8, .minor = 16},
		     {.state = LEG_OUT},
		     {.state = LEG_OUT}},
	};

	assert_true(uuid_from_text("00112233-4455-6677-8899-aabbccddeeff", &plan.mirror));
	snprintf(plan.name, sizeof(plan.name), "%s", name);
	return plan;
}

/* --- tables --- */

static const struct device_number zero = {254, 9},
				  leg_devices[LEGS] = {{254, 1}, {254, 2}, {254, 12}, {254, 13}};

static void assert_line(const struct table_line *line, const char *type, const char *parameters)
{
	assert_int_equal(line->sectors, 64 * MIB / 512);
	assert_string_equal(line->type, type);
	assert_string_equal(line->parameters, parameters);
}

static void assert_leg(const struct table_plan *plan, unsigned leg, const char *type, const char *parameters)
{
	struct table_line line;

	table_line_leg(plan, leg, zero, &line);
	assert_line(&line, type, parameters);
}

static void test_good_leg_is_its_disk(void **state)
{
	struct table_plan plan = plan_of("data");

	(void)state;
	assert_leg(&plan, 0, "linear", "8:0 2048");
	assert_leg(&plan, 1, "linear", "8:16 2048");
}

static void test_building_leg_is_read_from_the_source(void **state)
{
	struct table_plan plan = plan_of("data");

	(void)state;
	plan.legs[1].state = LEG_BUILDING;
	assert_leg(&plan, 1, "delay", "8:0 2048 0 8:16 2048 0");
}

static void test_member_without_a_disk_fails_during_a_stop(void **state)
{
	struct table_plan plan = plan_of("data");

	(void)state;
	plan.suspended = true;
	plan.legs[1] = (typeof(plan.legs[1])){.state = LEG_GOOD};
	assert_leg(&plan, 0, "linear", "8:0 2048");
	assert_leg(&plan, 1, "error", "");
}

static void test_writes_to_a_leg_that_is_out_vanish(void **state)
{
	struct table_plan plan = plan_of("data");
	struct table_line line;

	(void)state;
	plan.source = 1;
	plan.legs[0] = (typeof(plan.legs[0])){.state = LEG_OUT}; /* the disk is missing */
	assert_leg(&plan, 0, "delay", "8:16 2048 0 254:9 0 0");
	table_line_zero(&plan, &line);
	assert_line(&line, "zero", "");
}

static void test_mirror_lists_the_source_first(void **state)
{
	struct table_plan plan = plan_of("data");
	struct table_line line;

	(void)state;
	table_line_logged(&plan, leg_devices, &line);
	assert_line(&line, "mirror",
		    "userspace 4 00112233-4455-6677-8899-aabbccddeeff integrated_flush clustered-core 1024 "
		    "2 254:1 0 254:2 0 1 handle_errors");
	plan.source = 1;
	table_line_logged(&plan, leg_devices, &line);
	assert_line(&line, "mirror",
		    "userspace 4 00112233-4455-6677-8899-aabbccddeeff integrated_flush clustered-core 1024 "
		    "2 254:2 0 254:1 0 1 handle_errors");
}

static void test_reads_are_retried_only_with_two_good_legs(void **state)
{
	const struct device_number reader = {254, 4}, logged = {254, 3};
	struct table_plan plan = plan_of("data");
	struct table_line line, top[SEGMENTS_MAX];

	(void)state;
	assert_int_equal(table_lines_top(&plan, reader, (struct device_number){254, 5}, logged, top), 1);
	assert_line(&top[0], "delay", "254:4 0 0 254:5 0 0 254:3 0 0");
	plan.source = 1;
	plan.legs[0].state = LEG_BUILDING;
	table_line_reader(&plan, leg_devices, logged, &line);
	assert_line(&line, "linear", "254:2 0");
	/* The kernel refuses a region that is larger than the device. */
	plan.legs[0].state = LEG_GOOD;
	plan.size_bytes = 3 << 20;
	table_line_reader(&plan, leg_devices, logged, &line);
	assert_string_equal(line.type, "mirror");
	assert_string_equal(line.parameters, "core 2 4096 nosync 2 254:2 0 254:3 0 1 handle_errors");
}

static void test_mirrors_have_the_listed_legs(void **state)
{
	struct table_plan plan = plan_of("data");
	struct table_line line;

	(void)state;
	plan.listed = leg_set_except(1);
	plan.source = 2;
	plan.legs[1].state = LEG_OUT;
	plan.legs[2].state = LEG_GOOD;
	plan.legs[3].state = LEG_BUILDING;
	table_line_logged(&plan, leg_devices, &line);
	assert_line(&line, "mirror",
		    "userspace 4 00112233-4455-6677-8899-aabbccddeeff integrated_flush clustered-core 1024 "
		    "3 254:12 0 254:1 0 254:13 0 1 handle_errors");
	table_line_direct(&plan, leg_devices, &line);
	assert_line(&line, "mirror", "core 2 131072 nosync 3 254:12 0 254:1 0 254:13 0 1 handle_errors");
}

static void test_direct_has_only_members(void **state)
{
	struct table_plan plan = plan_of("data");
	struct table_line line;

	(void)state;
	plan.listed |= leg_bit(2);
	plan.legs[2].state = LEG_OUT;
	table_line_direct(&plan, leg_devices, &line);
	assert_line(&line, "mirror", "core 2 131072 nosync 2 254:1 0 254:2 0 1 handle_errors");
	plan.source = 1;
	plan.legs[0].state = LEG_OUT;
	table_line_direct(&plan, leg_devices, &line);
	assert_line(&line, "striped", "1 1024 254:2 0");
	plan.size_bytes += 4096; /* a partial chunk does not lengthen the table */
	plan.region_bytes = 16 << 20;
	table_line_direct(&plan, leg_devices, &line);
	assert_line(&line, "striped", "1 2048 254:2 0");
}

static void test_status_of_a_stripe(void **state)
{
	struct mirror_status status;

	(void)state;
	assert_true(legs_status_parse(&(struct table_line){.type = "striped", .parameters = "1 254:2 1 D"},
				      &status));
	assert_int_equal(mirror_status_letter(&status, leg_devices[1]), 'D');
	assert_int_equal(mirror_status_letter(&status, leg_devices[0]), 0);
	assert_false(legs_status_parse(&(struct table_line){.type = "striped",
							    .parameters = "2 254:2 254:1 1 AA"},
				       &status));
	assert_false(legs_status_parse(&(struct table_line){.type = "linear"}, &status));
}

static void test_reader_of_three_legs_lists_those_in_sync(void **state)
{
	const struct device_number logged = {254, 3};
	struct table_plan plan = plan_of("data");
	struct table_line line;

	(void)state;
	plan.listed = leg_set_except(2);
	plan.legs[1].state = LEG_BUILDING;
	table_line_reader(&plan, leg_devices, logged, &line);
	assert_line(&line, "linear", "254:1 0");
	plan.legs[3].state = LEG_GOOD;
	plan.preferred = leg_bit(3);
	table_line_reader(&plan, leg_devices, logged, &line);
	assert_line(&line, "mirror", "core 2 131072 nosync 3 254:13 0 254:3 0 254:1 0 1 handle_errors");
	plan.preferred = leg_bit(2);
	table_line_reader(&plan, leg_devices, logged, &line);
	assert_line(&line, "mirror", "core 2 131072 nosync 3 254:1 0 254:3 0 254:13 0 1 handle_errors");
	plan.legs[1].state = LEG_GOOD;
	plan.preferred = leg_bit(3);
	table_line_reader(&plan, leg_devices, logged, &line);
	assert_line(&line, "mirror",
		    "core 2 131072 nosync 4 254:13 0 254:3 0 254:1 0 254:2 0 1 handle_errors");
}

static void test_spread_has_the_listed_legs_and_a_bounded_table(void **state)
{
	struct table_plan plan = plan_of("data");
	struct table_line line;

	(void)state;
	plan.listed = leg_set_except(2);
	plan.preferred = leg_set_except(0);
	assert_int_equal(table_plan_read_leg(&plan), plan.source);
	table_line_spread(&plan, leg_devices, &line);
	assert_line(&line, "switch", "2 2048 0 254:2 0 254:13 0");
	plan.listed = plan.preferred = ALL_LEGS;
	plan.size_bytes = UINT64_C(100) << 40;
	table_line_spread(&plan, leg_devices, &line);
	assert_string_equal(line.parameters, "4 16384 0 254:1 0 254:2 0 254:12 0 254:13 0");
}

static void test_both_mirrors_fall_back_by_rank(void **state)
{
	struct table_plan plan = plan_of("data");
	struct table_line line;

	(void)state;
	plan.listed = ALL_LEGS;
	plan.legs[2].state = plan.legs[3].state = LEG_GOOD;
	plan.legs[0].rank = 2;
	plan.legs[1].rank = 3;
	plan.legs[2].rank = 1;
	plan.preferred = leg_bit(3);
	table_line_logged(&plan, leg_devices, &line);
	assert_non_null(strstr(line.parameters, " 4 254:1 0 254:13 0 254:12 0 254:2 0 1 handle_errors"));
	table_line_reader(&plan, leg_devices, (struct device_number){254, 3}, &line);
	assert_line(&line, "mirror",
		    "core 2 131072 nosync 5 254:13 0 254:3 0 254:12 0 254:1 0 254:2 0 1 handle_errors");
}

static void test_longest_table_is_complete(void **state)
{
	const struct device_number last = {0xfff, 0xfffff}, legs[LEGS] = {last, last, last, last};
	struct table_plan plan = plan_of("data");
	struct table_line line;

	(void)state;
	plan.listed = ALL_LEGS;
	plan.region_bytes = UINT32_MAX - 511;
	table_line_logged(&plan, legs, &line);
	assert_non_null(strstr(line.parameters, " 4095:1048575 0 1 handle_errors"));
}

static void test_tables_differ_in_anything_but_a_last_space(void **state)
{
	const struct table_line line = {.sectors = 8, .type = "linear", .parameters = "8:0 2048"};
	struct table_line other = line;

	(void)state;
	strcat(other.parameters, " ");
	assert_true(table_line_equal(&line, &other));
	strcat(other.parameters, "0");
	assert_false(table_line_equal(&line, &other));
	other = line;
	other.sectors = 9;
	assert_false(table_line_equal(&line, &other));
	other = line;
	strcpy(other.type, "delay");
	assert_false(table_line_equal(&line, &other));
}

/* LVM takes "LVM-", 64 characters and more for a device that is none of its users' business (hazard K10). */
static void test_uuids_hide_all_but_the_mirror(void **state)
{
	struct table_plan plan = plan_of("data");
	char uuids[DEVICES][DEVICE_UUID_BYTES];
	struct uuid found;

	(void)state;
	for (unsigned device = 0; device < DEVICES; device++)
		device_uuid(&plan.mirror, device, uuids[device]);
	assert_string_equal(uuids[0],
			    "LVM-00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff-leg0");
	assert_string_equal(uuids[1],
			    "LVM-00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff-leg1");
	assert_string_equal(uuids[3],
			    "LVM-00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff-leg3");
	assert_string_equal(uuids[DEVICE_ZERO],
			    "LVM-00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff-zero");
	assert_false(device_uuid_parse(uuids[0], &found));
	assert_false(device_uuid_parse("mirrorlogd-", &found));
	assert_true(device_uuid_parse(uuids[DEVICE_MIRROR], &found));
	assert_true(uuid_equal(&found, &plan.mirror));
	assert_string_equal(uuids[DEVICE_READER],
			    "LVM-00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff-read");
	for (unsigned device = 0; device < DEVICES; device++)
		assert_int_equal(device_logged_uuid_parse(uuids[device], &found), device == DEVICE_LOGGED);
	assert_false(device_logged_uuid_parse("LVM-", &found));
	assert_true(device_logged_uuid_parse(uuids[DEVICE_LOGGED], &found));
	assert_true(uuid_equal(&found, &plan.mirror));
}

static void test_letters_belong_to_devices(void **state)
{
	struct mirror_status status;

	(void)state;
	assert_true(mirror_status_parse("2 254:2 254:1 127/128 1 AD 1 clustered-core", &status));
	assert_int_equal(mirror_status_letter(&status, leg_devices[0]), 'D');
	assert_int_equal(mirror_status_letter(&status, leg_devices[1]), 'A');
	assert_int_equal(mirror_status_letter(&status, leg_devices[2]), 0);
	assert_true(mirror_status_parse("4 254:13 254:1 254:2 254:12 1/1 1 RADF 1 core", &status));
	assert_string_equal(status.letters, "RADF");
	assert_int_equal(mirror_status_letter(&status, leg_devices[2]), 'F');
	assert_int_equal(mirror_status_letter(&status, leg_devices[3]), 'R');
}

static void test_other_texts_are_no_status(void **state)
{
	static const char *const texts[] = {
	    "",
	    "2",
	    "1 254:1 1/1 1 A 1 core",
	    "2 254:2 254:1 127/128 1 A",
	    "2 254:2 254:1 127/128 1 AAA 1 core",
	    "2 254:2 254:1 254:3 1/1 1 AA 1 core",
	    "3 254:2 254:1 1/1 1 AAA 1 core",
	    "6 254:1 254:2 254:3 254:4 254:5 254:6 1/1 1 AAAAAA 1 core",
	};
	struct mirror_status status;

	(void)state;
	for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++)
		assert_false(mirror_status_parse(texts[i], &status));
}

/* --- the process --- */

/* A program in the directory of the test that does this in place of the table helper. */
static void helper_is(struct port_test *test, const char *script)
{
	static char path[128];
	char text[1024];

	snprintf(text, sizeof(text), "#!/bin/sh\ncd %s\n%s\n", test->dir, script);
	port_test_write(test, "helper", text, strlen(text));
	snprintf(path, sizeof(path), "%s/helper", test->dir);
	assert_int_equal(chmod(path, 0700), 0);
	test->config.table_helper = path;
}

static void make(struct tables *tables, const char *name, uint64_t token)
{
	const struct table_plan plan = plan_of(name);
	const struct effect effect = {.type = EFFECT_TABLES, .token = token, .tables = &plan};

	tables_perform(tables, &effect);
}

static void assert_answer(const struct port_test *test, size_t index, uint64_t token, int error,
			  const char *text)
{
	const struct event *event = &test->events[index].event;

	assert_int_equal(event->type, EVENT_TABLES);
	assert_int_equal(event->token, token);
	assert_int_equal(event->tables.error, error);
	assert_string_equal(event->tables.text, text);
}

/* Make the tables of one mirror with this helper, and check the answer. */
static void assert_made(struct port_test *test, const char *script, int error, const char *text)
{
	struct tables *tables;
	size_t before = test->event_count;

	helper_is(test, script);
	tables = tables_new(&test->config);
	make(tables, "data", 7);
	assert_int_equal(test->event_count, before); /* never from inside the call */
	port_test_run(test, before + 1);
	assert_answer(test, before, 7, error, text);
	tables_free(tables);
}

static void test_answers_of_the_helper(void **state)
{
	struct port_test *test = *state;

	assert_made(test, "echo ok", 0, "");
	assert_made(test, "echo error 16 data is in use", -EBUSY, "data is in use");
	assert_made(test, "echo error", -EIO, "the table helper gave no answer");
	assert_made(test, "true", -EIO, "the table helper gave no answer");
	assert_made(test, "kill -9 $$", -EIO,
		    "signal 9 has ended the table helper. If a mirror hangs now, reboot this node");
}

static void test_program_that_does_not_exist(void **state)
{
	struct port_test *test = *state;
	struct tables *tables;

	test->config.table_helper = "/nonexistent/helper";
	tables = tables_new(&test->config);
	make(tables, "data", 7);
	port_test_run(test, 1);
	assert_answer(test, 0, 7, -ENOENT, "cannot run the table helper: No such file or directory");
	tables_free(tables);
}

/* The answer comes later, as always. */
static void test_no_descriptor_is_left(void **state)
{
	struct port_test *test = *state;
	struct tables *tables = tables_new(&test->config);
	int next = dup(STDIN_FILENO);
	struct rlimit before, full;

	close(next);
	assert_int_equal(getrlimit(RLIMIT_NOFILE, &before), 0);
	full = before;
	full.rlim_cur = (rlim_t)next;
	assert_int_equal(setrlimit(RLIMIT_NOFILE, &full), 0);
	make(tables, "data", 7);
	make(tables, "other", 8);
	assert_int_equal(setrlimit(RLIMIT_NOFILE, &before), 0);
	assert_int_equal(test->event_count, 0);
	port_test_run(test, 2);
	assert_answer(test, 0, 7, -EMFILE, "cannot run the table helper: Too many open files");

	assert_int_equal(setrlimit(RLIMIT_NOFILE, &full), 0);
	make(tables, "data", 9);
	assert_int_equal(setrlimit(RLIMIT_NOFILE, &before), 0);
	tables_free(tables);
	port_test_run_for(test, 100);
	assert_int_equal(test->event_count, 2);
}

static void test_only_the_running_helper_is_told_to_hold_reads(void **state)
{
	const struct table_plan plan = plan_of("data");
	struct port_test *test = *state;
	struct tables *tables;

	helper_is(test, "for i in $(seq 100); do [ -s /dev/fd/3 ] && echo ok && break; sleep 0.05; done");
	tables = tables_new(&test->config);
	make(tables, "data", 7);
	tables_hold_reads(tables, &(struct effect){.type = EFFECT_HOLD_READS, .tables = &plan});
	port_test_run(test, 1);
	assert_answer(test, 0, 7, 0, "");
	tables_free(tables);
	assert_made(test, "[ -s /dev/fd/3 ] || echo ok", 0, "");
}

static void test_helper_reads_the_plan(void **state)
{
	struct table_plan plan = plan_of("data");
	struct port_test *test = *state;
	struct table_plan read;

	plan.no_retries = kernel_defect_warning(DEFECT_MISALIGNED_IO) != NULL;
	assert_made(test, "cat >plan; echo ok", 0, "");
	port_test_read(test, "plan", &read, sizeof(read));
	assert_memory_equal(&read, &plan, sizeof(plan));
}

/* Whatever else of the daemon it had open would outlive the daemon, such as the kernel's socket (hazard
 * K13). */
static void test_helper_has_four_descriptors(void **state)
{
	struct port_test *test = *state;
	int inherited = dup(STDERR_FILENO); /* not close-on-exec */

	assert_made(
	    test,
	    "[ \"$(readlink /proc/$$/fd/3)\" = $PWD/tables-data ] || exit\n"
	    "for fd in /proc/$$/fd/*; do case ${fd##*/} in [0-3]) ;; *) readlink $fd ;; esac; done >more\n"
	    "grep -v helper more || echo ok", /* the shell has its script open */
	    0, "");
	close(inherited);
}

static void test_lock_file_goes_with_the_devices(void **state)
{
	struct port_test *test = *state;
	struct table_plan plan = plan_of("data");
	struct tables *tables;

	helper_is(test, "[ -e go ] && echo ok || echo error 16 data is in use");
	tables = tables_new(&test->config);
	for (unsigned step = 0; step < 3; step++) {
		plan.remove = step != 1; /* refused, no removal, removed */
		tables_perform(tables, &(struct effect){.type = EFFECT_TABLES, .token = 1, .tables = &plan});
		port_test_run(test, step + 1);
		assert_int_equal(access(port_test_path(test, "tables-data"), F_OK), step < 2 ? 0 : -1);
		port_test_write(test, "go", "", 0);
	}
	tables_free(tables);
}

static void test_slow_mirror_delays_no_other(void **state)
{
	struct port_test *test = *state;
	struct tables *tables;

	helper_is(test, "if grep -q slow; then " WAIT_FOR_GO "; fi; echo ok");
	tables = tables_new(&test->config);
	make(tables, "slow", 1);
	make(tables, "quick", 2);
	port_test_run(test, 1);
	assert_answer(test, 0, 2, 0, "");
	port_test_write(test, "go", "", 0);
	port_test_run(test, 2);
	assert_answer(test, 1, 1, 0, "");
	tables_free(tables);
}

/* A helper that has not taken the lock yet must keep the next daemon's waiting. And no route is sent without it (hazard W4). */
static void test_route_is_locked_before_its_helper_starts(void **state)
{
	struct route_plan plan = {.tables = plan_of("data"), .patience_ms = 1};
	struct port_test *test = *state;
	struct tables *first, *next;

	helper_is(test, "if grep -q .; then " WAIT_FOR_GO "; echo ok clean; echo 4 2; fi");
	first = tables_new(&test->config);
	next = tables_new(&test->config);
	tables_perform(first, &(struct effect){.type = EFFECT_ROUTE, .token = 1, .route = &plan});
	tables_perform(next, &(struct effect){.type = EFFECT_ROUTE, .token = 2, .route = &plan});
	port_test_run(test, 1);
	assert_answer(test, 0, 2, -EIO, "the table helper gave no answer");
	port_test_write(test, "go", "", 0);
	port_test_run(test, 2);
	assert_answer(test, 1, 1, 0, "");
	tables_free(first);
	tables_free(next);
}

/* A helper that the former daemon has left behind finishes first. */
static void test_helper_survives_the_daemon(void **state)
{
	struct port_test *test = *state;
	struct tables *tables;

	helper_is(test, "flock 3; if mkdir first; then " WAIT_FOR_GO "; touch done; echo ok\n"
			"elif [ -e done ]; then echo ok; fi");
	tables = tables_new(&test->config);
	make(tables, "data", 1);
	for (int polls = 0; access(port_test_path(test, "first"), F_OK) != 0; polls++) {
		assert_true(polls < 20000);
		usleep(1000);
	}
	tables_free(tables);

	tables = tables_new(&test->config);
	make(tables, "data", 2);
	port_test_run_for(test, 100);
	assert_int_equal(test->event_count, 0);
	port_test_write(test, "go", "", 0);
	port_test_run(test, 1);
	assert_answer(test, 0, 2, 0, "");
	tables_free(tables);
}

#define PORT_TEST(function) cmocka_unit_test_setup_teardown(function, port_test_setup, port_test_teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_good_leg_is_its_disk),
	    cmocka_unit_test(test_building_leg_is_read_from_the_source),
	    cmocka_unit_test(test_member_without_a_disk_fails_during_a_stop),
	    cmocka_unit_test(test_writes_to_a_leg_that_is_out_vanish),
	    cmocka_unit_test(test_mirror_lists_the_source_first),
	    cmocka_unit_test(test_reads_are_retried_only_with_two_good_legs),
	    cmocka_unit_test(test_tables_differ_in_anything_but_a_last_space),
	    cmocka_unit_test(test_uuids_hide_all_but_the_mirror),
	    cmocka_unit_test(test_mirrors_have_the_listed_legs),
	    cmocka_unit_test(test_reader_of_three_legs_lists_those_in_sync),
	    cmocka_unit_test(test_both_mirrors_fall_back_by_rank),
	    cmocka_unit_test(test_spread_has_the_listed_legs_and_a_bounded_table),
	    cmocka_unit_test(test_longest_table_is_complete),
	    cmocka_unit_test(test_letters_belong_to_devices),
	    cmocka_unit_test(test_other_texts_are_no_status),
	    cmocka_unit_test(test_direct_has_only_members),
	    cmocka_unit_test(test_status_of_a_stripe),
	    PORT_TEST(test_answers_of_the_helper),
	    PORT_TEST(test_program_that_does_not_exist),
	    PORT_TEST(test_no_descriptor_is_left),
	    PORT_TEST(test_only_the_running_helper_is_told_to_hold_reads),
	    PORT_TEST(test_helper_reads_the_plan),
	    PORT_TEST(test_helper_has_four_descriptors),
	    PORT_TEST(test_lock_file_goes_with_the_devices),
	    PORT_TEST(test_slow_mirror_delays_no_other),
	    PORT_TEST(test_helper_survives_the_daemon),
	    PORT_TEST(test_route_is_locked_before_its_helper_starts),
	};

	return cmocka_run_group_tests(tests, NULL, port_test_reap);
}
