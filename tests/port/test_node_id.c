/* SPDX-License-Identifier: GPL-2.0-or-later */
/* When a starting daemon takes the node ID of its predecessor instead of corosync's. */
#include <errno.h>
#include <limits.h>

#include "daemon/identity/node_id.h"
#include "daemon/port/system/open_mirrors.h"
#include "daemon/port/system/table_files.h"
#include "tests/port/pace.h"
#include "tests/unit/runner.h"

TEST_SETUP(port_test_setup);
TEST_TEARDOWN(port_test_teardown);

#define FORMER_ID  1
#define NEW_ID	   2
#define SLOW_POLLS 7 /* 0.6 s */

static unsigned silent_polls;
static int silence;
static node_id_t found;

int __wrap_cluster_node_id_poll(bool corosync, node_id_t *ret_node);

int __wrap_cluster_node_id_poll(bool corosync, node_id_t *ret_node)
{
	assert_true(corosync);
	if (silent_polls-- > 0)
		return silence;
	*ret_node = NEW_ID;
	return 0;
}

static void on_done(void *context, int error, node_id_t node)
{
	found = error == 0 ? node : (node_id_t)error;
	port_test_called(context);
}

static node_id_t id_after(struct port_test *test, unsigned polls, int error)
{
	const struct options options = {.run_dir = test->config.run_dir, .cluster = CLUSTER_COROSYNC};
	struct node_id_search search = {.loop = test->config.loop,
					.options = &options,
					.done_fn = on_done,
					.context = test};

	silent_polls = polls;
	silence = error;
	port_test_write(test, "node", &(char){'0' + FORMER_ID}, 1);
	test->calls = 0;
	node_id_find(&search);
	port_test_run_calls(test, 1);
	return found;
}

TEST(an_answer_is_remembered_and_an_error_is_final)
{
	struct port_test *test = *state;
	char text[2];

	assert_int_equal(id_after(test, 1, -ENOTCONN), NEW_ID);
	port_test_read(test, "node", text, sizeof(text));
	assert_memory_equal(text, "2\n", sizeof(text));
	assert_int_equal(id_after(test, UINT_MAX, -EACCES), (node_id_t)-EACCES);
	assert_int_equal(take_lines("*"), 0);
	assert_int_equal(id_after(test, 1, -EOPNOTSUPP), (node_id_t)-EOPNOTSUPP);
	assert_true(take_line("error: --cluster=corosync is not built in, only --cluster=none"));
	test->config.run_dir = "/dev/null";
	assert_int_equal(id_after(test, SLOW_POLLS, -ENOTCONN), NEW_ID);
	assert_true(take_line("warning: /dev/null/node: Not a directory"));
}

TEST(only_an_idle_node_waits_for_a_slow_corosync)
{
	struct port_test *test = *state;

	assert_int_equal(id_after(test, SLOW_POLLS, -EINPROGRESS), NEW_ID);
	open_mirror_note(test->dir, &(struct open_mirror){.id = {{1}}, .name = "data"});
	assert_int_equal(id_after(test, SLOW_POLLS, -EINPROGRESS), FORMER_ID);
}

TEST(external_tables_do_not_wait_for_a_slow_corosync)
{
	struct port_test *test = *state;
	struct table_files *files = table_files_new(test->dir);

	assert_non_null(table_files_create(files, 1, BLOCK_BYTES));
	assert_int_equal(id_after(test, SLOW_POLLS, -EINPROGRESS), FORMER_ID);
	table_files_remove(files, 1);
	assert_int_equal(id_after(test, SLOW_POLLS, -EINPROGRESS), NEW_ID);
	table_files_free(files);
}

TEST(a_stopped_or_hung_corosync_does_not_prevent_the_start)
{
	assert_int_equal(id_after(*state, SLOW_POLLS, -ENOTCONN), FORMER_ID);
	assert_int_equal(id_after(*state, UINT_MAX, -EINPROGRESS), FORMER_ID);
}
