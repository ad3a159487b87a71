/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The node record, from its encoding to its file. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "common/duration.h"
#include "daemon/port/cluster/fencing_files.h"
#include "daemon/port/disk/crew.h"
#include "daemon/port/system/clock.h"
#include "daemon/port/system/state_file.h"
#include "daemon/state/state_files.h"
#include "tests/port/observed.h"
#include "tests/port/port_test.h"
#include "tests/unit/runner.h"

#define FILE_NAME "01000000-0000-0000-0000-000000000000"

static pthread_mutex_t directory_hangs = PTHREAD_MUTEX_INITIALIZER;

DIR *__real_opendir(const char *path);
DIR *__wrap_opendir(const char *path);

DIR *__wrap_opendir(const char *path)
{
	__real_pthread_mutex_lock(&directory_hangs);
	__real_pthread_mutex_unlock(&directory_hangs);
	return __real_opendir(path);
}

static unsigned timeout_factor = 1;

bool __real_crew_stop(struct crew *crew, unsigned timeout_s);
bool __wrap_crew_stop(struct crew *crew, unsigned timeout_s);

bool __wrap_crew_stop(struct crew *crew, unsigned timeout_s)
{
	return __real_crew_stop(crew, timeout_factor * timeout_s);
}

/*
 * state_files_close() waits a second for its threads. It then leaves its memory to them, because the daemon
 * is about to exit. On a busy machine LeakSanitizer would report that memory, so the tests wait longer.
 */
static void close_patiently(struct state_files *files)
{
	timeout_factor = PORT_TEST_TIMEOUT_NS / NS_PER_S;
	state_files_close(files);
	timeout_factor = 1;
}

static struct node_record full_record(void)
{
	const struct superblock superblock = {.listed = 1, .legs[0].disk = {{1}}};
	struct node_record record = {.mirror = {{1}}, .stamp = 5};

	for (unsigned i = 1; i <= RECORDED_DISKS + 1; i++)
		node_record_add_disk(&record, &(struct uuid){{(uint8_t)i}}, &superblock)
		    ->rejection = (struct rejection){DISK_STALE, SLOTS_MAX, i};
	return record;
}

static const struct last_names NAMES = {.legs[1].text = "/dev/sdb"};

static struct state_files *store_in(struct port_test *test, const char *dir)
{
	const struct node_record record = full_record();
	struct state_files *files = NULL;
	uint8_t sector[SECTOR_BYTES];

	node_record_encode(&record, 2, 77, sector);
	assert_int_equal(state_files_open(&test->config, dir, &files), 0);
	state_files_perform(files, &(struct effect){.type = EFFECT_STORE,
						    .token = 9,
						    .store = {record.mirror, sector, &NAMES}});
	return files;
}

TEST_WITH(the_next_boot_finds_what_was_stored, port_test_setup, port_test_teardown)
{
	struct port_test *test = *state;
	const char *dir = port_test_path(test, "state");
	struct state_files *files = store_in(test, dir);
	struct stored_state *stored;
	struct node_record record;

	state_files_perform(files, &(struct effect){.type = EFFECT_REMEMBER_FENCING,
						    .fence = {.node = 3, .modes = 2}});
	state_files_perform(files, &(struct effect){.type = EFFECT_STORE,
						    .token = 10,
						    .store = {{{2}}, (uint8_t[SECTOR_BYTES]){0}, &NAMES}});
	port_test_run(test, 2);
	assert_int_equal(test->events[0].event.token, 9);
	assert_int_equal(test->events[0].event.store_error, 0);
	stored = state_files_load(files, false);
	assert_int_equal(stored->record_count, 2);
	for (size_t i = 0; i < 2; i++) {
		assert_memory_equal(&stored->records[i].names, &NAMES, sizeof(NAMES));
		assert_false(node_record_decode(stored->records[i].sector, 1, 77, &record));
		assert_false(node_record_decode(stored->records[i].sector, 2, 78, &record));
		assert_int_equal(node_record_decode(stored->records[i].sector, 2, 77, &record),
				 strcmp(stored->records[i].name, FILE_NAME) == 0);
	}
	assert_int_equal(node_record_disk(&record, &(struct uuid){{1}})->rejection.node, SLOTS_MAX);
	assert_null(node_record_disk(&record, &(struct uuid){{2}}));
	assert_int_equal(stored->node_count, 1);
	assert_int_equal(stored->nodes[0].modes, 2);
	free(stored);
	close_patiently(files);
}

TEST_WITH(a_write_that_hangs_or_fails_leaves_the_loop_alone, port_test_setup, port_test_teardown)
{
	struct port_test *test = *state;
	struct state_files *files;
	int fd;

	assert_int_equal(mkfifo(port_test_path(test, FILE_NAME), 0600), 0);
	files = store_in(test, test->dir);
	port_test_run_for(test, 50);
	assert_int_equal(test->event_count, 0);
	fd = open(port_test_path(test, FILE_NAME), O_RDONLY | O_CLOEXEC);
	port_test_run(test, 1);
	assert_int_equal(test->events[0].event.store_error, -ESPIPE);
	close(fd);
	close_patiently(files);
}

TEST_WITH(closing_carries_out_the_queued_writes, port_test_setup, port_test_teardown)
{
	struct port_test *test = *state;
	struct state_files *files = store_in(test, test->dir);
	struct node_fencing nodes[EXTERNAL_NODES_MAX];

	state_files_perform(files, &(struct effect){.type = EFFECT_REMEMBER_FENCING,
						    .fence = {.node = 4000000000, .modes = 2}});
	close_patiently(files);
	assert_int_equal(fencing_recall_nodes(test->dir, nodes), 1);
	assert_int_equal(nodes[0].modes, 2);
	assert_int_equal(nodes[0].node, 4000000000);
}

TEST_WITH(a_directory_that_cannot_be_flushed_fails_the_write_with_the_cause, port_test_setup,
	  port_test_teardown)
{
	struct port_test *test = *state;
	int first = open(test->dir, O_PATH | O_CLOEXEC), second = open(test->dir, O_PATH | O_CLOEXEC), error;
	struct rlimit limit;
	struct stat status;

	assert_true(first >= 0 && second >= 0);
	close(first);
	close(second);
	/* Two descriptors are left, and the flush needs a third. */
	assert_int_equal(getrlimit(RLIMIT_NOFILE, &limit), 0);
	assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){(rlim_t)second + 1, limit.rlim_max}), 0);
	error = state_file_write(test->dir, FILE_NAME, "x", 1);
	assert_int_equal(setrlimit(RLIMIT_NOFILE, &limit), 0);
	assert_int_equal(error, -EMFILE);
	assert_int_equal(stat(port_test_path(test, FILE_NAME), &status), 0);
	assert_int_equal(status.st_size, 0);
}

TEST(dates_match_the_c_library)
{
	char text[DATE_TEXT_BYTES], expected[DATE_TEXT_BYTES];

	for (time_t at = 0; at < INT32_MAX - 86399; at += 86399) {
		date_text((uint64_t)at, text);
		(void)strftime(expected, sizeof(expected), "%F %T UTC", gmtime(&at));
		assert_string_equal(text, expected);
	}
	date_text(UINT64_MAX, text);
	assert_string_equal(text, expected);
}

TEST_WITH(closing_keeps_the_order_of_the_queued_writes, port_test_setup, port_test_teardown)
{
	struct port_test *test = *state;
	struct state_files *files = NULL;
	char path[PATH_MAX];

	assert_int_equal(state_files_open(&test->config, test->dir, &files), 0);
	for (uint64_t key = 1; key <= 9; key++) {
		state_files_perform(files, &(struct effect){.type = EFFECT_DEBT,
							    .token = key,
							    .debt = {"a", &(struct noted_legs){}}});
		state_files_perform(files, &(struct effect){.type = EFFECT_DEBT, .token = key, .debt = {}});
	}
	close_patiently(files);
	for (unsigned key = 1; key <= 9; key++) {
		(void)snprintf(path, sizeof(path), "%s/resync.%016u", test->dir, key);
		assert_int_equal(access(path, F_OK), -1);
	}
}

TEST_WITH(a_debt_is_found_until_it_is_erased, port_test_setup, port_test_teardown)
{
	const struct noted_legs noted = {.leg_count = 2, .legs = {5, 6}, .incomplete.failed = 2};
	struct port_test *test = *state;
	struct state_files *files = NULL;
	struct stored_state *stored;

	assert_int_equal(state_file_write(test->dir, "resync.0000000000000005~", "x", 1), 0);
	assert_int_equal(state_file_write(test->dir, "resync.000000000000000x", "x", 1), 0);
	assert_int_equal(state_file_write(test->dir, "resync_0000000000000005", "x", 1), 0);
	assert_int_equal(state_files_open(&test->config, test->dir, &files), 0);
	state_files_perform(files, &(struct effect){.type = EFFECT_DEBT,
						    .token = UINT64_MAX,
						    .debt = {"../a", &noted}});
	state_files_perform(files, &(struct effect){.type = EFFECT_DEBT,
						    .token = 3,
						    .debt = {"b", &(struct noted_legs){}}});
	state_files_perform(files, &(struct effect){.type = EFFECT_DEBT, .token = 3, .debt = {}});
	port_test_run(test, 3);
	assert_int_equal(test->events[2].event.type, EVENT_DEBT);
	assert_int_equal(test->events[2].event.token, 3);
	stored = state_files_load(files, false);
	assert_int_equal(stored->debt_count, 1);
	assert_int_equal(stored->debts[0].key, UINT64_MAX);
	assert_true(stored->debts[0].noted.legs[1] == 6 && stored->debts[0].noted.incomplete.failed == 2);
	free(stored->debts);
	free(stored);
	close_patiently(files);
}

TEST_WITH(the_last_record_of_incidents_replaces_all_others, port_test_setup, port_test_teardown)
{
	struct port_test *test = *state;
	struct state_files *files = NULL;
	struct stored_state *stored;

	assert_int_equal(state_file_write(test->dir, INCIDENTS_FILE ".new", "left by a crash", 15), 0);
	assert_int_equal(state_files_open(&test->config, test->dir, &files), 0);
	state_files_store_json(files, INCIDENTS_FILE, json_tokener_parse("[\"the first\"]"));
	state_files_store_json(files, INCIDENTS_FILE, json_tokener_parse("[\"the second\"]"));
	state_files_store_json(files, VERIFY_FILE, json_tokener_parse("[4]"));
	state_files_store_json(files, INCIDENTS_FILE, json_tokener_parse("[3]"));
	state_files_perform(files, &(struct effect){.type = EFFECT_DEBT, .token = 3, .debt = {}});
	port_test_run(test, 1);
	stored = state_files_load(files, false);
	assert_string_equal(json_object_to_json_string(stored->incidents), "[ 3 ]");
	assert_string_equal(json_object_to_json_string(stored->verify), "[ 4 ]");
	json_object_put(stored->incidents);
	json_object_put(stored->verify);
	free(stored);
	close_patiently(files);
}

TEST_WITH(a_failed_replacement_keeps_the_old_file_and_leaves_no_other, port_test_setup, port_test_teardown)
{
	struct port_test *test = *state;
	struct rlimit limit;
	char text[3];
	int error;

	assert_int_equal(state_file_replace(test->dir, INCIDENTS_FILE, "[1]", 3), 0);
	assert_int_equal(getrlimit(RLIMIT_FSIZE, &limit), 0);
	assert_int_equal(setrlimit(RLIMIT_FSIZE, &(struct rlimit){4, limit.rlim_max}), 0);
	error = state_file_replace(test->dir, INCIDENTS_FILE, "[2,3]", 5);
	assert_int_equal(setrlimit(RLIMIT_FSIZE, &limit), 0);
	assert_int_equal(error, -ENOSPC);
	assert_int_equal(access(port_test_path(test, INCIDENTS_FILE ".new"), F_OK), -1);
	port_test_read(test, INCIDENTS_FILE, text, sizeof(text));
	assert_memory_equal(text, "[1]", sizeof(text));
}

/* Only the erasure of the debt has an answer, which follows the write of the incidents. */
static void store_incidents_and_wait(struct port_test *test, struct state_files *files)
{
	state_files_store_json(files, INCIDENTS_FILE, json_object_new_array());
	assert_false(state_files_incidents_are_due(files, UINT64_MAX));
	state_files_perform(files, &(struct effect){.type = EFFECT_DEBT, .token = 3, .debt = {}});
	port_test_run(test, test->event_count + 1);
}

TEST_WITH(incidents_that_could_not_be_written_are_due_again, port_test_setup, port_test_teardown)
{
	struct port_test *test = *state;
	struct state_files *files = NULL;
	uint64_t before_ns = clock_ns(CLOCK_BOOTTIME);

	assert_int_equal(mkdir(port_test_path(test, INCIDENTS_FILE ".new"), 0700), 0);
	assert_int_equal(state_files_open(&test->config, test->dir, &files), 0);
	store_incidents_and_wait(test, files);
	state_files_store_json(files, VERIFY_FILE, json_object_new_array());
	assert_false(state_files_incidents_are_due(files, before_ns + 29 * NS_PER_S));
	assert_true(state_files_incidents_are_due(files, clock_ns(CLOCK_BOOTTIME) + 30 * NS_PER_S));
	assert_int_equal(rmdir(port_test_path(test, INCIDENTS_FILE ".new")), 0);
	store_incidents_and_wait(test, files);
	assert_false(state_files_incidents_are_due(files, UINT64_MAX));
	close_patiently(files);
}

TEST_WITH(failures_are_reported_once, port_test_setup, port_test_teardown)
{
	struct port_test *test = *state;
	struct state_files *files = NULL;

	for (int i = 0; i < 2; i++) {
		fail_call(i == 0 ? "eventfd" : "crew_start", 0, EMFILE);
		assert_int_equal(state_files_open(&test->config, test->dir, &files), -EMFILE);
	}
	state_files_close(files);
	assert_false(state_files_incidents_are_due(files, UINT64_MAX));
	(void)journal_take();
	files = store_in(test, "/dev/null");
	state_files_perform(files, &(struct effect){.type = EFFECT_DEBT,
						    .token = 3,
						    .debt = {"b", &(struct noted_legs){}}});
	fail_call("crew_start", 0, EMFILE);
	free(state_files_load(files, false));
	port_test_run(test, 2);
	close_patiently(files);
	assert_journal(
	    "warning: /dev/null could not be read in time, so this node starts without its records; "
	    "warning: cannot write /dev/null/" FILE_NAME ": Not a directory");
	files = store_in(test, test->dir);
	port_test_run(test, 3);
	close_patiently(files);
	assert_journal("");
}

TEST_WITH(a_short_record_or_a_link_is_not_live, port_test_setup, port_test_teardown)
{
	struct port_test *test = *state;
	struct state_files *files = store_in(test, test->dir);

	port_test_run(test, 1);
	for (int step = 0; step < 3; step++) {
		const char *path = port_test_path(test, FILE_NAME);
		struct stored_state *stored;

		assert_int_equal(step < 2
				     ? truncate(path, step == 0 ? SECTOR_BYTES + (off_t)sizeof(NAMES) - 1 : 9)
				     : unlink(path) + symlink("other", path),
				 0);
		stored = state_files_load(files, false);
		assert_int_equal(stored->record_count, 1);
		assert_int_equal(stored->records->is_live, step == 0);
		assert_int_equal(stored->records->written_s != 0, step == 0);
		assert_string_equal(stored->records->names.legs[1].text, "");
		free(stored);
	}
	close_patiently(files);
}

TEST_WITH(a_fifo_in_place_of_the_incidents_does_not_hide_the_records, port_test_setup, port_test_teardown)
{
	struct port_test *test = *state;
	struct state_files *files = store_in(test, test->dir);
	struct stored_state *stored;

	port_test_run(test, 1);
	assert_int_equal(mkfifo(port_test_path(test, INCIDENTS_FILE), 0600), 0);
	stored = state_files_load(files, false);
	assert_int_equal(stored->record_count, 1);
	assert_null(stored->incidents);
	free(stored);
	close_patiently(files);
}

TEST_WITH(a_slow_directory_reports_its_debts_before_any_write, port_test_setup, port_test_teardown)
{
	static char dir[PATH_MAX]; /* the first reader may outlive the test */
	struct port_test *test = *state;
	struct state_files *files = NULL;
	struct stored_state *stored;

	(void)snprintf(dir, sizeof(dir), "%s", test->dir);
	assert_int_equal(state_file_write(dir, "resync.0000000000000005", "x", 1), 0);
	assert_int_equal(state_file_write(dir, INCIDENTS_FILE, "[]", 2), 0);
	assert_int_equal(state_file_write(dir, VERIFY_FILE, "[]", 2), 0);
	assert_int_equal(state_files_open(&test->config, dir, &files), 0);
	__real_pthread_mutex_lock(&directory_hangs);
	stored = state_files_load(files, true);
	state_files_perform(files, &(struct effect){.type = EFFECT_DEBT,
						    .token = 3,
						    .debt = {"b", &(struct noted_legs){}}});
	__real_pthread_mutex_unlock(&directory_hangs);
	assert_int_equal(stored->debt_count, 0);
	free(stored);
	port_test_run(test, 2);
	assert_int_equal(test->events[0].event.type, EVENT_DEBT_FOUND);
	assert_int_equal(test->events[0].event.debt->key, 5);
	assert_int_equal(test->events[0].event.debt->noted.incomplete.failed, 0);
	assert_int_equal(test->events[1].event.type, EVENT_DEBT);
	close_patiently(files);
}

/* Writes the file of mirror `number`, which is the newer the higher its number is. */
static void write_record(const struct port_test *test, unsigned number, bool is_ended)
{
	const struct uuid mirror = {{1, (uint8_t)number, (uint8_t)(number >> 8)}};
	const struct timespec times[2] = {{.tv_sec = 1 + number}, {.tv_sec = 1 + number}};
	uint8_t sector[SECTOR_BYTES];
	char name[UUID_TEXT_BYTES];

	node_record_encode(&(struct node_record){.mirror = mirror, .stamp = 5}, 2, 77, sector);
	if (is_ended)
		node_record_end(sector, &mirror);
	uuid_format(&mirror, name);
	port_test_write(test, name, sector, sizeof(sector));
	assert_int_equal(utimensat(AT_FDCWD, port_test_path(test, name), times, 0), 0);
}

static void assert_loaded(struct port_test *test, time_t oldest_s, size_t omitted_count)
{
	struct state_files *files = NULL;
	struct stored_state *stored;
	time_t found_s = INT_MAX;

	assert_int_equal(state_files_open(&test->config, test->dir, &files), 0);
	stored = state_files_load(files, false);
	assert_int_equal(stored->record_count, NODE_RECORDS_MAX);
	for (size_t i = 0; i < stored->record_count; i++)
		found_s = stored->records[i].written_s < found_s ? stored->records[i].written_s : found_s;
	assert_int_equal(found_s, oldest_s);
	assert_int_equal(stored->omitted_count, omitted_count);
	free(stored);
	close_patiently(files);
}

TEST_WITH(records_of_destroyed_mirrors_do_not_displace_a_live_one, port_test_setup, port_test_teardown)
{
	for (unsigned number = 0; number < NODE_RECORDS_MAX + 9; number++)
		write_record(*state, number, number > 0);
	assert_loaded(*state, 1, 0);
	for (unsigned number = 1; number < NODE_RECORDS_MAX + 2; number++)
		write_record(*state, number, false);
	assert_loaded(*state, 3, 2);
}

TEST_WITH(the_oldest_record_is_omitted_even_if_it_is_read_last, port_test_setup, port_test_teardown)
{
	const struct timespec epoch[2] = {};
	struct port_test *test = *state;
	char last[NAME_MAX + 1] = "";
	DIR *dir;

	for (unsigned number = 0; number <= NODE_RECORDS_MAX; number++)
		write_record(test, number, false);
	dir = opendir(test->dir);
	assert_non_null(dir);
	for (const struct dirent *entry; (entry = readdir(dir)) != NULL;)
		if (entry->d_name[0] != '.' && strlen(entry->d_name) == UUID_TEXT_BYTES - 1) {
			const struct timespec times[2] = {{.tv_sec = 9}, {.tv_sec = 9}};

			assert_int_equal(utimensat(dirfd(dir), entry->d_name, times, 0), 0);
			(void)snprintf(last, sizeof(last), "%s", entry->d_name);
		}
	assert_int_equal(utimensat(dirfd(dir), last, epoch, 0), 0);
	closedir(dir);
	assert_loaded(test, 9, 1);
}
