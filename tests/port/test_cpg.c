/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Views and frames over a stand-in for corosync: tests/fakes/corosync.c takes the place of libcpg and
 * libquorum. The real corosync is met by tests/port/group, but it does not do on demand what these tests
 * are about.
 */
#include "tests/port/port_test.h"

#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include <corosync/cpg.h>
#include <corosync/quorum.h>
#include <xxhash.h>

#include "common/bytes.h"
#include "daemon/port/cluster/cpg.h"
#include "tests/fakes/corosync.h"
#include "tests/port/pace.h"
#include "tests/unit/runner.h"

#define POLL_MS	     1
#define DELIVERY_NS  (2 * PORT_TEST_TIMEOUT_NS)
#define NO_PROCESS   0x7fffffff
#define CONNECTED    "debug: connected to corosync as node 1"
#define TRACKING     "debug: connected to corosync's quorum service"
#define ENDED(why)   "warning: the connection to corosync has ended (" why "): connecting again"
#define QUORUM_ENDED "warning: connecting to corosync's quorum service again"
#define REFUSED	     "error: another mirrorlogd of node 1 is in the cluster (process 1): this one stops"

static struct port_test *test;
static struct cpg_port *port;

static void port_close(void)
{
	cpg_port_close(port);
	port = NULL;
}

/* --- what corosync tells --- */

#define NOBODY	   ((const struct cpg_address[]){{0}})
#define LIST(...)  ((const struct cpg_address[]){__VA_ARGS__, {0}})
#define SELF	   {.nodeid = NODE, .pid = (uint32_t)getpid(), .reason = CPG_REASON_JOIN}
#define PROCESS(n) {.nodeid = (n), .pid = 100 + (n)}
#define NEXT(n)                                                                                              \
	{.nodeid = (n), .pid = 200 + (n), .reason = CPG_REASON_JOIN} /* another process of that node */
#define JOINED(n)    {.nodeid = (n), .pid = 100 + (n), .reason = CPG_REASON_JOIN}
#define DIED(n)	     {.nodeid = (n), .pid = 100 + (n), .reason = CPG_REASON_PROCDOWN}
#define NODE_DOWN(n) {.nodeid = (n), .pid = 100 + (n), .reason = CPG_REASON_NODEDOWN}
#define NODE_UP(n)   {.nodeid = (n), .pid = 100 + (n), .reason = CPG_REASON_NODEUP}

static size_t length(const struct cpg_address *list)
{
	size_t count = 0;

	while (list[count].nodeid != 0)
		count++;
	return count;
}

static void group_changes(const struct cpg_address *members, const struct cpg_address *left,
			  const struct cpg_address *joined)
{
	corosync.cpg.cpg_confchg_fn(corosync.cpg_handle, NULL, members, length(members), left, length(left),
				    joined, length(joined));
}

/* The ring has the nodes 1 to `count`. */
static void ring_of(uint64_t seq, uint32_t count)
{
	corosync.cpg.cpg_totem_confchg_fn(corosync.cpg_handle,
					  (struct cpg_ring_id){.nodeid = NODE, .seq = seq}, count,
					  (const uint32_t[]){1, 2, 3, 4});
}

static void ring_is(uint64_t seq)
{
	ring_of(seq, 4);
}

static void quorum_is(bool quorate, uint64_t seq)
{
	corosync.quorum.quorum_notify_fn(corosync.quorum_handle, quorate,
					 (struct quorum_ring_id){.nodeid = NODE, .seq = seq}, 0, NULL);
}

/* A frame of this node comes back through the order. */
static void deliver(unsigned frame)
{
	struct sent_frame *sent = &corosync.frames[frame];

	corosync.cpg.cpg_deliver_fn(corosync.cpg_handle, NULL, NODE, (uint32_t)getpid(), sent->bytes,
				    sent->size);
}

/* --- the port --- */

static void port_open(void)
{
	const struct cpg_port_config config = {.node = NODE,
					       .refused_fn = port_test_called,
					       .delivery_ns = DELIVERY_NS};
	assert_int_equal(cpg_port_open(&test->config, &config, &port), 0);
}

static void port_connected(void)
{
	port_open();
	expect_line(test, CONNECTED);
	expect_line(test, TRACKING);
}

/* The port is in the group with node 2, in ring 4, with quorum: two events. */
static void port_with_node_2(void)
{
	port_connected();
	group_changes(LIST(SELF, PROCESS(2)), NOBODY, LIST(SELF));
	ring_is(4);
	quorum_is(true, 4);
	assert_int_equal(test->event_count, 2);
}

static void frame_send(const char *text)
{
	const struct effect effect = {.type = EFFECT_SEND,
				      .send = {.bytes = (const uint8_t *)text, .size = strlen(text)}};

	cpg_port_send(port, &effect);
}

/* `members` is a text like "123". */
static void assert_view(size_t number, const char *members, bool quorate)
{
	const struct event *event = &test->events[number].event;

	assert_true(number < test->event_count);
	assert_int_equal(event->type, EVENT_VIEW);
	assert_int_equal(event->view.count, strlen(members));
	for (size_t i = 0; i < event->view.count; i++)
		assert_int_equal(event->view.members[i], members[i] - '0');
	assert_int_equal(event->view.quorate, quorate);
}

static void assert_delivered(size_t number, const char *text)
{
	const struct event *event = &test->events[number].event;

	assert_true(number < test->event_count);
	assert_int_equal(event->type, EVENT_DELIVER);
	assert_int_equal(event->deliver.node, NODE);
	assert_int_equal(event->deliver.size, strlen(text));
	assert_memory_equal(event->deliver.bytes, text, strlen(text));
}

static int setup(void **state)
{
	pace_begin();
	corosync = (struct fake_corosync){.may_change_handles_fn = holds_mutex};
	(void)port_test_setup(state);
	test = *state;
	return 0;
}

static int teardown(void **state)
{
	port_close();
	pace_end(test->config.loop);
	return port_test_teardown(state);
}

TEST_SETUP(setup);
TEST_TEARDOWN(teardown);

/* --- views --- */

TEST(quorum_counts_for_its_ring_only)
{
	port_with_node_2();
	assert_view(0, "12", false);
	assert_view(1, "12", true);
	/* Quorum tells of a new ring before CPG does. */
	quorum_is(true, 5);
	assert_view(2, "12", false);
	ring_is(5);
	assert_view(3, "12", true);
	quorum_is(false, 5);
	assert_view(4, "12", false);
	corosync.quorum.quorum_notify_fn(corosync.quorum_handle, 1, (struct quorum_ring_id){2, 5}, 0, NULL);
	assert_int_equal(test->event_count, 5);
}

TEST(one_ring_change_is_one_view)
{
	port_with_node_2();
	group_changes(LIST(SELF), LIST(NODE_DOWN(2)), NOBODY);
	group_changes(LIST(SELF, PROCESS(3), PROCESS(4)), NOBODY, LIST(NODE_UP(3), NODE_UP(4)));
	group_changes(LIST(SELF, PROCESS(3)), LIST(DIED(4)), NOBODY);
	assert_int_equal(test->event_count, 2);
	ring_is(5);
	assert_int_equal(test->event_count, 3);
	assert_view(2, "13", false);
	assert_int_equal(cpg_port_departures(port).down, node_bit(2));
}

TEST(joins_and_leaves_within_a_ring_are_told_at_once)
{
	port_with_node_2();
	group_changes(LIST(SELF, PROCESS(2), PROCESS(3)), NOBODY, LIST(JOINED(3)));
	assert_view(2, "123", true);
	group_changes(LIST(SELF, PROCESS(3)), LIST(DIED(2)), NOBODY);
	assert_view(3, "13", true);
}

/* It has missed messages, although the members are the same as before. */
TEST(node_that_left_and_came_back_in_one_change_is_seen_to_leave)
{
	port_with_node_2();
	group_changes(LIST(SELF), LIST(NODE_DOWN(2)), NOBODY);
	group_changes(LIST(SELF, PROCESS(2)), NOBODY, LIST(NODE_UP(2)));
	ring_is(5);
	assert_view(2, "1", false);
	assert_view(3, "12", false);
	assert_int_equal(test->event_count, 4);
}

/* The former daemon was killed and cannot finish exiting: CPG counts both for a while. */
TEST(next_daemon_of_a_node_is_another_member)
{
	port_with_node_2();
	group_changes(LIST(SELF, PROCESS(2), NEXT(2)), NOBODY, LIST(NEXT(2)));
	assert_view(2, "1", false);
	assert_view(3, "12", true);
	group_changes(LIST(SELF, NEXT(2)), LIST(DIED(2)), NOBODY);
	assert_int_equal(test->event_count, 4);
}

/* Node 3 has died while a ring with it was synchronized, and CPG announces it for the next ring, which lacks it. */
static void port_with_false_member(void)
{
	port_with_node_2();
	group_changes(LIST(SELF, PROCESS(2), PROCESS(3)), NOBODY, LIST(NODE_UP(3)));
	ring_of(5, 2);
	quorum_is(true, 5);
	assert_view(2, "123", false);
	assert_view(3, "12", false);
	assert_view(4, "12", true);
	assert_int_equal(test->event_count, 5);
}

TEST(node_outside_the_ring_is_no_member)
{
	port_with_false_member();
	group_changes(LIST(SELF, PROCESS(3)), LIST(DIED(2)), NOBODY);
	assert_view(5, "1", true);
	group_changes(LIST(SELF), LIST(DIED(3)), NOBODY);
	assert_int_equal(test->event_count, 6);
	assert_int_equal(cpg_port_departures(port).down, node_bit(3));
	assert_int_equal(cpg_port_departures(port).ended, node_bit(2));
}

/* CPG lists its process already, and so announces nothing. */
TEST(false_member_that_returns_to_the_ring_is_a_new_member)
{
	port_with_false_member();
	ring_of(6, 3);
	assert_view(5, "123", false);
}

/* The name that release 0.7 gives to a view of this node and node 2. */
static uint64_t released_name(uint64_t seq)
{
	const struct cpg_address processes[] = {SELF, PROCESS(2)};
	uint64_t digest = 0;
	uint8_t bytes[20];

	for (size_t i = 0; i < 2; i++) {
		bytes_put_u32(bytes, processes[i].nodeid);
		bytes_put_u32(bytes + 4, processes[i].pid);
		digest += XXH64(bytes, 8, 0);
	}
	bytes_put_u64(bytes, seq);
	bytes_put_u32(bytes + 8, NODE);
	bytes_put_u64(bytes + 12, digest);
	return XXH64(bytes, sizeof(bytes), 0);
}

TEST(view_has_the_name_that_release_0_7_gives_it)
{
	port_with_node_2();
	frame_send("one");
	assert_int_equal(bytes_get_u64(corosync.frames[0].bytes), released_name(4));
}

/* A node that has joined the ring later does not list it. */
TEST(false_member_does_not_count_for_the_name_of_a_view)
{
	port_with_false_member();
	frame_send("one");
	assert_int_equal(bytes_get_u64(corosync.frames[0].bytes), released_name(5));
}

/* --- frames --- */

TEST(frame_waits_while_corosync_is_busy)
{
	port_with_node_2();
	corosync_fail("cpg_mcast_joined", CS_ERR_INTERRUPT, 3);
	frame_send("replaced");
	frame_send("one");
	ring_is(5);
	assert_int_equal(corosync.frame_count, 0);
	assert_int_equal(pace_timers(test->config.loop), 2);
	run_until(test, corosync.frame_count == 1);
	corosync.frames[1] = (struct sent_frame){.size = 15};
	memcpy(corosync.frames[1].bytes, corosync.frames[0].bytes, 15);
	deliver(1);
	deliver(0);
	assert_delivered(3, "one");
	assert_int_equal(pace_timers(test->config.loop), 0);
	/* Neither an earlier frame nor that of another node counts as its delivery. */
	frame_send("two");
	deliver(0);
	corosync.cpg.cpg_deliver_fn(corosync.cpg_handle, NULL, 2, 102, corosync.frames[1].bytes, 19);
	assert_int_equal(pace_timers(test->config.loop), 1);
}

TEST(frame_is_lost_with_its_view)
{
	port_with_node_2();
	frame_send("one");
	group_changes(LIST(SELF, PROCESS(2), PROCESS(3)), NOBODY, LIST(JOINED(3)));
	deliver(0);
	assert_int_equal(test->event_count, 3);
	assert_true(corosync.frame_count == 1 && pace_timers(test->config.loop) == 0);
	frame_send("one again");
	deliver(1);
	assert_delivered(3, "one again");
}

/* The core sees no new view and does not send the frame again. corosync may have dropped it while the
 * ring formed. */
TEST(frame_survives_a_ring_change_without_new_members)
{
	port_with_node_2();
	frame_send("one");
	quorum_is(true, 5);
	ring_is(5);
	assert_int_equal(test->event_count, 4);
	assert_int_equal(corosync.frame_count, 2);
	deliver(0);
	assert_int_equal(test->event_count, 4);
	deliver(1);
	assert_delivered(4, "one");
	/* The same ring is told twice when a port joins. */
	frame_send("two");
	ring_is(5);
	assert_int_equal(corosync.frame_count, 3);
}

/* corosync drops a message without an error when it may not send. */
TEST(undelivered_frame_ends_in_joining_again)
{
	port_with_node_2();
	pace.short_timer_ns = DELIVERY_NS;
	corosync_fail("cpg_mcast_joined", CS_ERR_TRY_AGAIN, 1000);
	frame_send("one");
	expect_line(test, ENDED("a message was not delivered"));
	expect_line(test, CONNECTED);
	assert_view(2, "", false);
	frame_send("in no view");
	assert_int_equal(pace_timers(test->config.loop), 0);
	assert_int_equal(corosync.finalizes, 1);
	group_changes(LIST(SELF, PROCESS(2)), NOBODY, LIST(SELF));
	ring_is(4);
	assert_view(3, "12", true);
}

/* --- the connection --- */

/* The port then leaves its memory to the threads, so the test needs a process of its own. */
TEST(loop_runs_and_ends_while_corosync_stands_still)
{
	int status = -1;

	if (fork() != 0) {
		assert_true(wait(&status) > 0 && status == 0);
		return;
	}
	(void)setenv("CMOCKA_TEST_ABORT", "1", 1);
	port_with_node_2();
	corosync.hangs = pace.is_impatient = true;
	pace.short_timer_ns = DELIVERY_NS;
	frame_send("one");
	run_until(test, corosync.finalizes == 1);
	assert_view(2, "", false);
	port_close();
	assert_int_equal(take_lines("warning: not waiting for a service that does not answer"), 2);
	corosync.hangs = false;
	run_until(test, port_test_thread_count() == 1);
	_exit(0);
}

TEST(each_step_of_a_connection_may_fail)
{
	static const struct {
		const char *function;
		cs_error_t error;
		unsigned failures, retries, sleeps;
	} cases[] = {{"cpg_model_initialize", CS_ERR_LIBRARY, 3, 3, 0},
		     {"cpg_local_get", CS_ERR_LIBRARY, 1, 1, 0},
		     {"cpg_fd_get", CS_ERR_LIBRARY, 1, 1, 0},
		     {"cpg_iteration_initialize", CS_ERR_LIBRARY, 1, 0, 0},
		     {"cpg_join", CS_ERR_LIBRARY, 1, 1, 0},
		     {"cpg_join", CS_ERR_TRY_AGAIN, 22, 1, 21},
		     {"quorum_model_initialize", CS_ERR_LIBRARY, 1, 1, 0},
		     {"quorum_fd_get", CS_ERR_LIBRARY, 1, 1, 0},
		     {"quorum_trackstart", CS_ERR_LIBRARY, 1, 1, 0}};
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		corosync.connections = corosync.joins = pace.sleeps = 0;
		corosync_fail(cases[i].function, cases[i].error, (int)cases[i].failures);
		port_connected();
		port_close();
		assert_int_equal(corosync.connections, 2 + cases[i].retries);
		assert_true(corosync.joins == 1 && pace.sleeps == cases[i].sleeps);
		assert_int_equal(take_lines("debug: waiting for corosync"), i == 0);
	}
	corosync.connections = 0;
	corosync.lacks_provider = true;
	port_open();
	run_until(test, corosync.connections > 4);
	corosync.lacks_provider = false;
	expect_line(test, TRACKING);
	assert_int_equal(
	    take_lines("error: corosync has no quorum provider, so this node never has quorum: *"), 1);
}

static void rival_joins(void *)
{
	group_changes(LIST(SELF, NEXT(NODE), PROCESS(2)), NOBODY, LIST(NEXT(NODE)));
}

/* One turn of the loop takes 32 messages. `ended` are the lines for an error, for a hang-up, and for a failed poll. */
static void try_reading(const char *function, const _Atomic uint64_t *handle, const char *connected,
			const char *const ended[3])
{
	corosync.dispatch_fn = port_test_called;
	corosync.dispatch_context = test;
	corosync.pending = 40;
	corosync_fail(function, CS_ERR_INTERRUPT, 1);
	corosync_make_readable(*handle);
	port_test_run_calls(test, test->calls + 1);
	assert_int_equal(corosync.pending, 8);
	run_until(test, corosync.failures == 0);
	corosync_fail(function, CS_ERR_LIBRARY, 1);
	assert_false(take_line("warning: *"));
	corosync_make_readable(*handle);
	expect_line(test, connected);
	assert_int_equal(take_lines(ended[0]), 1);
	fail_resource(0);
	corosync_hang_up(*handle);
	expect_line(test, ended[1]);
	expect_line(test, ended[2]);
	run_until(test, take_line(connected));
	expect_line(test, connected);
}

TEST(a_lost_connection_is_made_again)
{
	port_with_node_2();
	try_reading("quorum_dispatch", &corosync.quorum_handle, TRACKING,
		    (const char *[]){QUORUM_ENDED, QUORUM_ENDED, QUORUM_ENDED});
	assert_view(2, "12", false);
	frame_send("one");
	try_reading("cpg_dispatch", &corosync.cpg_handle, CONNECTED,
		    (const char *[]){ENDED("CS_ERR_LIBRARY"), ENDED("the connection was closed"),
				     ENDED("no memory for the connection")});
	assert_view(3, "", false);
	assert_true(test->event_count == 4 && pace_timers(test->config.loop) == 0);
}

TEST(a_broken_connection_reports_and_sends_nothing)
{
	port_with_node_2();
	frame_send("one");
	corosync_fail("cpg_mcast_joined", CS_ERR_LIBRARY, 1);
	frame_send("two");
	assert_true(take_line(ENDED("CS_ERR_LIBRARY")));
	frame_send("three");
	deliver(0);
	group_changes(LIST(SELF), LIST(DIED(2)), NOBODY);
	ring_of(5, 1);
	assert_true(test->event_count == 2 && corosync.frame_count == 1);
}

TEST(second_daemon_of_this_node_has_to_stop)
{
	corosync.member = (struct cpg_address){.nodeid = NODE, .pid = 1}; /* a process that lives */
	port_open();
	port_test_run_calls(test, 1);
	assert_true(take_line(REFUSED) && corosync.joins == 0 && !take_line(CONNECTED));
	port_close();

	/* It has joined after this one asked. */
	corosync.member.nodeid = 2;
	port_connected();
	group_changes(LIST(SELF, {.nodeid = NODE, .pid = 1}), NOBODY, LIST(SELF));
	group_changes(LIST(SELF, {.nodeid = NODE, .pid = 1}), NOBODY, NOBODY);
	ring_of(4, 1);
	corosync.frames[0].size = FRAME_ROOM;
	deliver(0);
	assert_true(take_line(REFUSED) && test->calls == 2 && !cpg_port_is_without(port, 2));
	assert_int_equal(test->event_count, 0);
}

TEST(a_daemon_that_has_ended_is_no_rival)
{
	const pid_t zombie = fork(), pids[] = {zombie, NO_PROCESS, getpid()};

	if (zombie == 0)
		_exit(0);
	assert_int_equal(waitid(P_PID, (id_t)zombie, &(siginfo_t){0}, WEXITED | WNOWAIT), 0);
	for (size_t i = 0; i < 3; i++) {
		pace.sleeps = 0;
		corosync.member = (struct cpg_address){.nodeid = NODE, .pid = (uint32_t)pids[i]};
		port_connected();
		assert_int_equal(pace.sleeps, i < 2 ? 20 : 0);
		ring_is(4);
		group_changes(LIST(SELF, corosync.member), NOBODY, LIST(SELF));
		assert_view(i, "1", false);
		port_close();
	}
	assert_int_equal(wait(NULL), zombie);
}

/* The other nodes have forgotten what this daemon said. */
TEST(first_daemon_joins_again_after_a_second_one)
{
	port_with_node_2();
	corosync.dispatch_fn = rival_joins;
	corosync.pending = 2;
	corosync_hang_up(corosync.cpg_handle);
	expect_line(test, CONNECTED);
	assert_true(take_line(ENDED("a second daemon of this node joined the group")));
	assert_view(2, "", false);
	assert_true(test->calls == 0 && corosync.pending == 1);
}

TEST(flush_offers_the_last_frame_for_a_while)
{
	port_with_node_2();
	corosync_fail("cpg_mcast_joined", CS_ERR_TRY_AGAIN, 203);
	frame_send("exit");
	cpg_port_flush(port);
	assert_true(corosync.frame_count == 0 && pace.sleeps == 200);
	cpg_port_flush(port);
	assert_true(corosync.frame_count == 1 && pace.sleeps == 203);
}
