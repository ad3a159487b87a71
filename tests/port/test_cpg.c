/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Views and frames over a stand-in for corosync: tests/fakes/corosync.c takes the place of libcpg and
 * libquorum. The real corosync is met by tests/port/group, but it does not do on demand what these tests
 * are about.
 */
#include "tests/port/port_test.h"

#include <stdatomic.h>
#include <time.h>
#include <unistd.h>

#include <corosync/cpg.h>
#include <corosync/quorum.h>
#include <xxhash.h>

#include "common/bytes.h"
#include "daemon/port/cluster/cpg.h"
#include "tests/fakes/corosync.h"

#define SOON_MS	  50
#define POLL_MS	  1
#define POLLS_MAX 10000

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
	corosync.cpg.cpg_confchg_fn(1, NULL, members, length(members), left, length(left), joined,
				    length(joined));
}

/* The ring has the nodes 1 to `count`. */
static void ring_of(uint64_t seq, uint32_t count)
{
	corosync.cpg.cpg_totem_confchg_fn(1, (struct cpg_ring_id){.nodeid = NODE, .seq = seq}, count,
					  (const uint32_t[]){1, 2, 3, 4});
}

static void ring_is(uint64_t seq)
{
	ring_of(seq, 4);
}

static void quorum_is(bool quorate, uint64_t seq)
{
	corosync.quorum.quorum_notify_fn(1, quorate, (struct quorum_ring_id){.nodeid = NODE, .seq = seq}, 0,
					 NULL);
}

/* A frame of this node comes back through the order. */
static void deliver(unsigned frame)
{
	struct sent_frame *sent = &corosync.frames[frame];

	corosync.cpg.cpg_deliver_fn(1, NULL, NODE, (uint32_t)getpid(), sent->bytes, sent->size);
}

/* --- the port --- */

static void wait_for(struct port_test *test, atomic_uint *counter, unsigned value)
{
	for (int i = 0; i < POLLS_MAX && *counter < value; i++)
		port_test_run_for(test, POLL_MS);
	assert_int_equal(*counter, value);
}

static struct cpg_port *port_open(struct port_test *test)
{
	const struct cpg_port_config config = {.node = NODE,
					       .refused_fn = port_test_called,
					       .delivery_ns = corosync.delivery_ns != 0
								  ? corosync.delivery_ns
								  : PORT_TEST_TIMEOUT_NS * 2};
	struct cpg_port *port = NULL;

	assert_int_equal(cpg_port_open(&test->config, &config, &port), 0);
	return port;
}

/* The port is in the group with node 2, in ring 4, with quorum: two events. */
static struct cpg_port *port_with_node_2(struct port_test *test)
{
	struct cpg_port *port = port_open(test);

	wait_for(test, &corosync.joins, 1);
	wait_for(test, &corosync.tracks, 1);
	group_changes(LIST(SELF, PROCESS(2)), NOBODY, LIST(SELF));
	ring_is(4);
	quorum_is(true, 4);
	assert_int_equal(test->event_count, 2);
	return port;
}

static void frame_send(struct cpg_port *port, const char *text)
{
	const struct effect effect = {.type = EFFECT_SEND,
				      .send = {.bytes = (const uint8_t *)text, .size = strlen(text)}};

	cpg_port_send(port, &effect);
}

/* `members` is a text like "123". */
static void assert_view(const struct port_test *test, size_t number, const char *members, bool quorate)
{
	const struct event *event = &test->events[number].event;

	assert_true(number < test->event_count);
	assert_int_equal(event->type, EVENT_VIEW);
	assert_int_equal(event->view.count, strlen(members));
	for (size_t i = 0; i < event->view.count; i++)
		assert_int_equal(event->view.members[i], members[i] - '0');
	assert_int_equal(event->view.quorate, quorate);
}

static void assert_delivered(const struct port_test *test, size_t number, const char *text)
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
	memset(&corosync, 0, sizeof(corosync));
	return port_test_setup(state);
}

/* Frames have to be delivered soon. */
static int setup_hasty(void **state)
{
	int error = setup(state);

	corosync.delivery_ns = SOON_MS * UINT64_C(1000000);
	return error;
}

/* --- views --- */

static void quorum_counts_for_its_ring_only(void **state)
{
	struct port_test *test = *state;
	struct cpg_port *port = port_with_node_2(test);

	assert_view(test, 0, "12", false);
	assert_view(test, 1, "12", true);
	/* Quorum tells of a new ring before CPG does. */
	quorum_is(true, 5);
	assert_view(test, 2, "12", false);
	ring_is(5);
	assert_view(test, 3, "12", true);
	quorum_is(false, 5);
	assert_view(test, 4, "12", false);
	assert_int_equal(test->event_count, 5);
	cpg_port_close(port);
}

static void one_ring_change_is_one_view(void **state)
{
	struct port_test *test = *state;
	struct cpg_port *port = port_with_node_2(test);

	group_changes(LIST(SELF), LIST(NODE_DOWN(2)), NOBODY);
	group_changes(LIST(SELF, PROCESS(3), PROCESS(4)), NOBODY, LIST(NODE_UP(3), NODE_UP(4)));
	group_changes(LIST(SELF, PROCESS(3)), LIST(DIED(4)), NOBODY);
	assert_int_equal(test->event_count, 2);
	ring_is(5);
	assert_int_equal(test->event_count, 3);
	assert_view(test, 2, "13", false);
	cpg_port_close(port);
}

static void joins_and_leaves_within_a_ring_are_told_at_once(void **state)
{
	struct port_test *test = *state;
	struct cpg_port *port = port_with_node_2(test);

	group_changes(LIST(SELF, PROCESS(2), PROCESS(3)), NOBODY, LIST(JOINED(3)));
	assert_view(test, 2, "123", true);
	group_changes(LIST(SELF, PROCESS(3)), LIST(DIED(2)), NOBODY);
	assert_view(test, 3, "13", true);
	cpg_port_close(port);
}

/* It has missed messages, although the members are the same as before. */
static void node_that_left_and_came_back_in_one_change_is_seen_to_leave(void **state)
{
	struct port_test *test = *state;
	struct cpg_port *port = port_with_node_2(test);

	group_changes(LIST(SELF), LIST(NODE_DOWN(2)), NOBODY);
	group_changes(LIST(SELF, PROCESS(2)), NOBODY, LIST(NODE_UP(2)));
	ring_is(5);
	assert_view(test, 2, "1", false);
	assert_view(test, 3, "12", false);
	assert_int_equal(test->event_count, 4);
	cpg_port_close(port);
}

/* The former daemon was killed and cannot finish exiting: CPG counts both for a while. */
static void next_daemon_of_a_node_is_another_member(void **state)
{
	struct port_test *test = *state;
	struct cpg_port *port = port_with_node_2(test);

	group_changes(LIST(SELF, PROCESS(2), NEXT(2)), NOBODY, LIST(NEXT(2)));
	assert_view(test, 2, "1", false);
	assert_view(test, 3, "12", true);
	group_changes(LIST(SELF, NEXT(2)), LIST(DIED(2)), NOBODY);
	assert_int_equal(test->event_count, 4);
	cpg_port_close(port);
}

/* Node 3 has died while a ring with it was synchronized, and CPG announces it for the next ring, which lacks it. */
static struct cpg_port *port_with_false_member(struct port_test *test)
{
	struct cpg_port *port = port_with_node_2(test);

	group_changes(LIST(SELF, PROCESS(2), PROCESS(3)), NOBODY, LIST(NODE_UP(3)));
	ring_of(5, 2);
	quorum_is(true, 5);
	assert_view(test, 2, "123", false);
	assert_view(test, 3, "12", false);
	assert_view(test, 4, "12", true);
	assert_int_equal(test->event_count, 5);
	return port;
}

static void node_outside_the_ring_is_no_member(void **state)
{
	struct port_test *test = *state;
	struct cpg_port *port = port_with_false_member(test);

	group_changes(LIST(SELF, PROCESS(3)), LIST(DIED(2)), NOBODY);
	assert_view(test, 5, "1", true);
	group_changes(LIST(SELF), LIST(DIED(3)), NOBODY);
	assert_int_equal(test->event_count, 6);
	assert_int_equal(cpg_port_departures(port).down, node_bit(3));
	assert_int_equal(cpg_port_departures(port).ended, node_bit(2));
	cpg_port_close(port);
}

/* CPG lists its process already, and so announces nothing. */
static void false_member_that_returns_to_the_ring_is_a_new_member(void **state)
{
	struct port_test *test = *state;
	struct cpg_port *port = port_with_false_member(test);

	ring_of(6, 3);
	assert_view(test, 5, "123", false);
	cpg_port_close(port);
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

static void view_has_the_name_that_release_0_7_gives_it(void **state)
{
	struct cpg_port *port = port_with_node_2(*state);

	frame_send(port, "one");
	assert_int_equal(bytes_get_u64(corosync.frames[0].bytes), released_name(4));
	cpg_port_close(port);
}

/* A node that has joined the ring later does not list it. */
static void false_member_does_not_count_for_the_name_of_a_view(void **state)
{
	struct cpg_port *port = port_with_false_member(*state);

	frame_send(port, "one");
	assert_int_equal(bytes_get_u64(corosync.frames[0].bytes), released_name(5));
	cpg_port_close(port);
}

/* --- frames --- */

static void frame_waits_while_corosync_is_busy(void **state)
{
	struct port_test *test = *state;
	struct cpg_port *port = port_with_node_2(test);

	corosync.busy_left = 3;
	frame_send(port, "one");
	assert_int_equal(corosync.frame_count, 0);
	while (corosync.frame_count == 0)
		port_test_run_for(test, POLL_MS);
	deliver(0);
	assert_delivered(test, 2, "one");
	cpg_port_close(port);
}

static void frame_is_lost_with_its_view(void **state)
{
	struct port_test *test = *state;
	struct cpg_port *port = port_with_node_2(test);

	frame_send(port, "one");
	group_changes(LIST(SELF, PROCESS(2), PROCESS(3)), NOBODY, LIST(JOINED(3)));
	deliver(0);
	assert_int_equal(test->event_count, 3);
	assert_int_equal(corosync.frame_count, 1);
	frame_send(port, "one again");
	deliver(1);
	assert_delivered(test, 3, "one again");
	cpg_port_close(port);
}

/* The core sees no new view and does not send the frame again. corosync may have dropped it while the
 * ring formed. */
static void frame_survives_a_ring_change_without_new_members(void **state)
{
	struct port_test *test = *state;
	struct cpg_port *port = port_with_node_2(test);

	frame_send(port, "one");
	quorum_is(true, 5);
	ring_is(5);
	assert_int_equal(test->event_count, 4);
	assert_int_equal(corosync.frame_count, 2);
	deliver(0);
	assert_int_equal(test->event_count, 4);
	deliver(1);
	assert_delivered(test, 4, "one");
	/* The same ring is told twice when a port joins. */
	frame_send(port, "two");
	ring_is(5);
	assert_int_equal(corosync.frame_count, 3);
	cpg_port_close(port);
}

/* corosync drops a message without an error when it may not send. */
static void undelivered_frame_ends_in_joining_again(void **state)
{
	struct port_test *test = *state;
	struct cpg_port *port = port_with_node_2(test);

	frame_send(port, "one");
	port_test_run(test, 3);
	assert_view(test, 2, "", false);
	wait_for(test, &corosync.joins, 2);
	assert_int_equal(corosync.finalizes, 1);
	group_changes(LIST(SELF, PROCESS(2)), NOBODY, LIST(SELF));
	ring_is(4);
	assert_view(test, 3, "12", true);
	cpg_port_close(port);
}

static void delivered_frame_does_not_end_the_connection(void **state)
{
	struct port_test *test = *state;
	struct cpg_port *port = port_with_node_2(test);

	frame_send(port, "one");
	deliver(0);
	port_test_run_for(test, 3 * SOON_MS);
	assert_int_equal(test->event_count, 3);
	cpg_port_close(port);
}

/* --- the connection --- */

static void loop_runs_while_corosync_stands_still(void **state)
{
	struct port_test *test = *state;
	struct cpg_port *port = port_with_node_2(test);
	uint64_t begin_ns = port_test_now_ns();

	corosync.hangs = true;
	frame_send(port, "one");
	port_test_run(test, 3);
	wait_for(test, &corosync.finalizes, 1);
	port_test_run_for(test, POLL_MS);
	assert_int_equal(corosync.joins, 1);
	assert_true(port_test_now_ns() - begin_ns < PORT_TEST_TIMEOUT_NS / 2);
	corosync.hangs = false;
	wait_for(test, &corosync.joins, 2);
	cpg_port_close(port);
}

static void second_daemon_of_this_node_has_to_stop(void **state)
{
	struct port_test *test = *state;
	struct cpg_port *port;

	corosync.member_pid = 1; /* a process that lives */
	port = port_open(test);
	port_test_run_calls(test, 1);
	assert_int_equal(corosync.joins, 0);
	assert_int_equal(test->event_count, 0);
	cpg_port_close(port);
}

/* The other nodes have forgotten what this daemon said. */
static void first_daemon_joins_again_after_a_second_one(void **state)
{
	struct port_test *test = *state;
	struct cpg_port *port = port_with_node_2(test);

	group_changes(LIST(SELF, NEXT(NODE), PROCESS(2)), NOBODY, LIST(NEXT(NODE)));
	wait_for(test, &corosync.joins, 2);
	assert_view(test, 2, "", false);
	assert_int_equal(test->calls, 0);
	cpg_port_close(port);
}

static void flush_offers_the_last_frame_until_it_is_taken(void **state)
{
	struct cpg_port *port = port_with_node_2(*state);

	corosync.busy_left = 3;
	frame_send(port, "exit");
	assert_int_equal(corosync.frame_count, 0);
	cpg_port_flush(port);
	assert_int_equal(corosync.frame_count, 1);
	cpg_port_close(port);
}

/* Otherwise both connections can get the same handle, and one of them stays in its group unusable. */
static void two_groups_never_create_handles_at_once(void **state)
{
	struct port_test *test = *state;
	struct cpg_port *first, *second;

	corosync.slow_handles = true;
	first = port_open(test);
	second = port_open(test);
	wait_for(test, &corosync.joins, 2);
	wait_for(test, &corosync.tracks, 2);
	cpg_port_close(first);
	cpg_port_close(second);
	assert_int_equal(corosync.overlaps, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(quorum_counts_for_its_ring_only, setup, port_test_teardown),
	    cmocka_unit_test_setup_teardown(one_ring_change_is_one_view, setup, port_test_teardown),
	    cmocka_unit_test_setup_teardown(joins_and_leaves_within_a_ring_are_told_at_once, setup,
					    port_test_teardown),
	    cmocka_unit_test_setup_teardown(node_that_left_and_came_back_in_one_change_is_seen_to_leave,
					    setup, port_test_teardown),
	    cmocka_unit_test_setup_teardown(next_daemon_of_a_node_is_another_member, setup,
					    port_test_teardown),
	    cmocka_unit_test_setup_teardown(node_outside_the_ring_is_no_member, setup, port_test_teardown),
	    cmocka_unit_test_setup_teardown(false_member_that_returns_to_the_ring_is_a_new_member, setup,
					    port_test_teardown),
	    cmocka_unit_test_setup_teardown(view_has_the_name_that_release_0_7_gives_it, setup,
					    port_test_teardown),
	    cmocka_unit_test_setup_teardown(false_member_does_not_count_for_the_name_of_a_view, setup,
					    port_test_teardown),
	    cmocka_unit_test_setup_teardown(two_groups_never_create_handles_at_once, setup,
					    port_test_teardown),
	    cmocka_unit_test_setup_teardown(flush_offers_the_last_frame_until_it_is_taken, setup,
					    port_test_teardown),
	    cmocka_unit_test_setup_teardown(frame_waits_while_corosync_is_busy, setup, port_test_teardown),
	    cmocka_unit_test_setup_teardown(frame_is_lost_with_its_view, setup, port_test_teardown),
	    cmocka_unit_test_setup_teardown(frame_survives_a_ring_change_without_new_members, setup,
					    port_test_teardown),
	    cmocka_unit_test_setup_teardown(undelivered_frame_ends_in_joining_again, setup_hasty,
					    port_test_teardown),
	    cmocka_unit_test_setup_teardown(delivered_frame_does_not_end_the_connection, setup_hasty,
					    port_test_teardown),
	    cmocka_unit_test_setup_teardown(loop_runs_while_corosync_stands_still, setup_hasty,
					    port_test_teardown),
	    cmocka_unit_test_setup_teardown(second_daemon_of_this_node_has_to_stop, setup,
					    port_test_teardown),
	    cmocka_unit_test_setup_teardown(first_daemon_joins_again_after_a_second_one, setup,
					    port_test_teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
