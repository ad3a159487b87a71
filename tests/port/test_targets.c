/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Listing, examining and waking the targets of external tables. A script replaces the table helper. */
#include "tests/port/port_test.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "daemon/core/external/external.h"
#include "daemon/port/dm/examiner.h"
#include "daemon/port/dm/helper.h"
#include "daemon/port/dm/target_list.h"
#include "daemon/port/dm/wake.h"
#include "daemon/port/system/device.h"
#include "daemon/port/system/leg_letters.h"
#include "tests/unit/runner.h"

TEST_SETUP(port_test_setup);
TEST_TEARDOWN(port_test_teardown);
GROUP_TEARDOWN(port_test_reap);

#define POLLS_MAX 10000

#define LISTING                                                                                              \
	"00112233-4455-6677-8899-aabbccddeeff data\n"                                                        \
	"target 253:7 0 8 active running m "                                                                 \
	"userspace\\x203\\x20id\\x20clustered-core\\x208\\x202\\x208:1\\x200\\x208:2\\x200\n"

static void set_helper(struct port_test *test, const char *commands)
{
	static char path[128];
	char script[512];
	int size = snprintf(script, sizeof(script), "#!/bin/sh\ncd %s\n%s\n", test->dir, commands);

	port_test_write(test, "helper", script, (size_t)size);
	(void)snprintf(path, sizeof(path), "%s/helper", test->dir);
	assert_int_equal(chmod(path, 0700), 0);
	test->config.table_helper = path;
	test->config.disks_dir = test->dir;
}

/* --- listing --- */

TEST(listing_is_retried_until_it_succeeds)
{
	struct port_test *test = *state;
	struct target_list *list;

	port_test_write(test, "listing", LISTING, strlen(LISTING));
	set_helper(test, "if mkdir failed; then echo error 5 no luck; else cat listing; fi");
	list = target_list_new(&test->config);
	for (size_t i = 0; i < 2; i++) {
		const struct event *event = &test->events[i].event;

		target_list_request(list);
		assert_int_equal(test->event_count, i);
		port_test_run(test, i + 1);
		assert_int_equal(event->type, EVENT_TARGETS);
		assert_int_equal(event->targets.count, 1);
		assert_string_equal(event->targets.items->uuid, "id");
		assert_string_equal(event->targets.items->constructor, "8 clustered-core 8");
	}
	target_list_free(list);
}

/* --- the legs' letters --- */

#define MEASURED(position, device, letter)                                                                   \
	",mirror_device_" #position "=" device ",mirror_device_" #position "_status=" letter

static const struct target_layout MIRROR = {.device = {253, 7},
					    .legs = {{.device = {8, 1}}, {.device = {8, 2}}},
					    .leg_count = 2};

TEST(letters_are_taken_only_from_a_line_with_the_same_legs)
{
	static const struct {
		const char *line, *letters;
	} lines[] = {
	    {"2 8:1 8:2 63/64 1 AD 3 clustered-disk 8:3 A", "AD"},
	    {"2 8:1 8:2 0/64 1 RS userspace 1 COM_FAILURE", "RS"},
	    {"target_name=mirror,nr_mirrors=2" MEASURED(0, "8:1", "D") MEASURED(1, "8:2", "A") ",keep_log=n;",
	     "DA"},
	    {"target_name=mirror,nr_mirrors=2" MEASURED(0, "8:1", "D") MEASURED(1, "8:21", "A"), ""},
	    {"target_name=mirror,nr_mirrors=2" MEASURED(0, "8:1", "D") MEASURED(1, "8:2", ""), ""},
	    {"2 8:2 8:1 64/64 1 AD", ""},
	    {"3 8:1 8:2 8:3 64/64 1 AAA", ""},
	    {"2 8:1 8:2 64/64 1 A", ""},
	    {"", ""},
	};
	struct leg_letters letters;

	for (size_t i = 0; i < sizeof(lines) / sizeof(lines[0]); i++) {
		assert_int_equal(leg_letters_parse(lines[i].line, &MIRROR, &letters),
				 lines[i].letters[0] != '\0' ? 0 : -ESTALE);
		assert_string_equal(letters.text, lines[i].letters);
	}
}

TEST(fake_devices_have_no_errors_and_measurement_can_be_disabled)
{
	struct port_test *test = *state;
	struct leg_letters letters;

	test->config.disks_dir = test->dir;
	assert_int_equal(device_read_letters(&test->config, &MIRROR, &letters), 0);
	assert_string_equal(letters.text, "AA");
	test->config.no_measurement = true;
	assert_int_equal(device_read_letters(&test->config, &MIRROR, &letters), -EOPNOTSUPP);
}

/* The token is the minor number. */
static void examine(struct examiner *examiner, uint32_t minor)
{
	struct target_layout target = MIRROR;

	target.device.minor = minor;
	target.start_sector = 64;
	examiner_perform(examiner,
			 &(struct effect){.type = EFFECT_EXAMINE, .token = minor, .examine = &target});
}

static void expect_examined(struct port_test *test, uint64_t token, int error, const char *letters)
{
	const struct event *event = &test->events[test->event_count].event;

	port_test_run(test, test->event_count + 1);
	assert_int_equal(event->type, EVENT_EXAMINED);
	assert_int_equal(event->token, token);
	assert_int_equal(event->examined->error, error);
	assert_string_equal(event->examined->letters.text, letters);
}

TEST(blocked_status_query_delays_no_other)
{
	struct port_test *test = *state;
	struct examiner *examiner;

	port_test_write(test, "blocked", "", 0);
	set_helper(
	    test,
	    "case $* in\n"
	    "'examine 253:1:64') n=6000; while [ -e blocked ] && [ $((n -= 1)) -gt 0 ]; do sleep 0.01; done\n"
	    "echo 2 8:1 8:2 1/1 1 DA;;\n"
	    "'examine 253:2:64') echo 2 8:1 8:2 1/1 1 AR;;\n"
	    "'examine 253:3:64') echo error 6 gone;;\n"
	    "esac");
	examiner = examiner_new(&test->config);
	examine(examiner, 1);
	examine(examiner, 2);
	expect_examined(test, 2, 0, "AR");
	examine(examiner, 3);
	expect_examined(test, 3, -ENXIO, "");
	examine(examiner, 4);
	expect_examined(test, 4, -EIO, "");
	assert_int_equal(unlink(port_test_path(test, "blocked")), 0);
	expect_examined(test, 1, 0, "DA");
	examine(examiner, 2);
	examiner_free(examiner);
	port_test_run_for(test, 50);
	assert_int_equal(test->event_count, 4);
}

/* --- waking --- */

#define TAKE_REQUESTS "dd bs=8 count=1 <&3"

/* The helper takes the requests, records its arguments, and then blocks for as long as the file "blocked" exists. */
static struct wakes *blocked_wakes(struct port_test *test)
{
	port_test_write(test, "blocked", "", 0);
	port_test_write(test, "reads", "", 0);
	set_helper(
	    test, TAKE_REQUESTS
	    "; echo $* >>reads; n=6000; while [ -e blocked ] && [ $((n -= 1)) -gt 0 ]; do sleep 0.01; done");
	return wakes_new(&test->config);
}

static void expect_reads(struct port_test *test, const char *expected)
{
	char reads[256] = "";
	struct stat status = {0};

	for (int i = 0; i < POLLS_MAX && (size_t)status.st_size < strlen(expected); i++) {
		port_test_run_for(test, 1);
		assert_int_equal(stat(port_test_path(test, "reads"), &status), 0);
	}
	port_test_run_for(test, 50);
	assert_int_equal(stat(port_test_path(test, "reads"), &status), 0);
	assert_in_range(status.st_size, 0, sizeof(reads) - 1);
	port_test_read(test, "reads", reads, (size_t)status.st_size);
	assert_string_equal(reads, expected);
}

TEST(requests_during_a_read_cause_one_more)
{
	const struct target_layout first = {.device = {253, 7}},
				   second = {.device = {253, 7}, .start_sector = 64};
	struct port_test *test = *state;
	struct wakes *wakes = blocked_wakes(test);

	wakes_request(wakes, &first);
	expect_reads(test, "wake 253:7:0\n");
	for (int i = 0; i < 3; i++)
		wakes_request(wakes, &first);
	wakes_request(wakes, &second);
	expect_reads(test, "wake 253:7:0\nwake 253:7:64\n");
	assert_int_equal(unlink(port_test_path(test, "blocked")), 0);
	expect_reads(test, "wake 253:7:0\nwake 253:7:64\nwake 253:7:0\n");
	wakes_free(wakes);
}

TEST(request_that_a_helper_left_is_retried)
{
	const struct target_layout target = {.device = {253, 7}};
	struct port_test *test = *state;
	struct wakes *wakes;

	port_test_write(test, "reads", "", 0);
	set_helper(test, "echo $* >>reads; mkdir failed || " TAKE_REQUESTS);
	wakes = wakes_new(&test->config);
	wakes_request(wakes, &target);
	expect_reads(test, "wake 253:7:0\nwake 253:7:0\n");
	wakes_free(wakes);
}

TEST(blocked_read_holds_no_descriptor_and_no_exit)
{
	const struct target_layout target = {.device = {253, 7}};
	struct port_test *test = *state;
	struct wakes *wakes = blocked_wakes(test);
	int ends[2];
	char byte;

	assert_int_equal(pipe2(ends, O_NONBLOCK), 0);
	wakes_request(wakes, &target);
	expect_reads(test, "wake 253:7:0\n");
	wakes_free(wakes);
	close(ends[1]);
	assert_int_equal(read(ends[0], &byte, 1), 0);
	close(ends[0]);
}

/* --- a real block device --- */

static unsigned long completed_reads(struct device_id device)
{
	char path[64], text[32] = "";
	FILE *file;

	(void)snprintf(path, sizeof(path), "/sys/dev/block/%u:%u/stat", device.major, device.minor);
	file = fopen(path, "re");
	assert_non_null(file);
	assert_non_null(fgets(text, sizeof(text), file));
	(void)fclose(file);
	return strtoul(text, NULL, 10);
}

/* This program is the helper, and works only once in a directory: one process must serve all requests. */
TEST(block_device_is_resolved_and_read)
{
	struct port_test *test = *state;
	struct loop_device loop;
	struct device_id device;
	struct target_layout target = {.start_sector = 15};
	struct wakes *wakes;

	assert_int_equal(device_resolve(test->dir, &device), -ENOTBLK);
	assert_int_equal(device_resolve(port_test_path(test, "missing"), &device), -ENOENT);
	assert_int_equal(wake_serve("253:7", -1), -EINVAL);
	if (loop_device_make(test, "disk", 8192, &loop) != 0)
		skip();
	assert_int_equal(device_resolve(loop.path, &device), 0);
	assert_true(device_id_equal(device, (struct device_id){loop.major, loop.minor}));
	assert_false(device_stack_is_suspended(&test->config, device));
	assert_int_equal(chdir(test->dir), 0);
	target.device = device;
	wakes = wakes_new(&test->config);
	for (int request = 0; request < 3; request++) {
		unsigned long reads = completed_reads(device);

		wakes_request(wakes, &target);
		for (int i = 0; i < POLLS_MAX && completed_reads(device) == reads; i++)
			port_test_run_for(test, 1);
		assert_true(completed_reads(device) > reads);
	}
	wakes_free(wakes);
	assert_int_equal(chdir("/"), 0);
	loop_device_free(&loop);
}

int main(int argc, char *argv[])
{
	if (argc == 3 && strcmp(argv[0], HELPER_NAME) == 0)
		return mkdir("started", 0700) == 0 && wake_serve(argv[2], HELPER_LOCK_FD) == 0 ? 0 : 1;
	return run_registered_tests();
}
