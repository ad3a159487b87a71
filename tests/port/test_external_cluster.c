/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Both groups of --cluster=none. tests/port/external_group uses real corosync. */
#include "tests/port/pace.h"

#include "daemon/port/cluster/cluster.h"
#include "daemon/port/cluster/cluster_none.h"
#include "tests/unit/runner.h"

#define SOON_MS 20

static struct cluster *managed, *cluster;

static void fence(enum effect_type type, node_id_t node, uint64_t serial)
{
	cluster_perform(cluster, &(struct effect){.type = type,
						  .token = serial,
						  .fence = {.node = node, .boot = serial}});
}

static void on_managed_event(void *context, const struct event *event)
{
	(void)context;
	assert_int_equal(event->type, EVENT_VIEW);
	assert_true(event->view.count == 1 && event->view.members[0] == CLUSTER_NONE_NODE &&
		    event->view.quorate);
}

/* The first two events are the view and the node list. */
static int setup(void **state)
{
	struct cluster_config config = {.fencing = FENCING_ASSUME, .node = CLUSTER_NONE_NODE};
	struct port_config managed_ports;
	struct port_test *test;
	const struct event *list;

	pace_begin();
	(void)port_test_setup(state);
	test = *state;
	managed_ports = test->config;
	managed_ports.sink.post = on_managed_event;
	assert_int_equal(cluster_open(&managed_ports, &config, &managed), 0);
	config.managed = managed;
	assert_int_equal(cluster_open(&test->config, &config, &cluster), 0);
	assert_int_equal(test->event_count, 0);
	port_test_run(test, 2);
	list = &test->events[test->events[0].event.type == EVENT_VIEW].event;
	assert_int_equal(list->type, EVENT_NODE_LIST);
	assert_int_equal(list->node_list.count, 1);
	assert_int_equal(list->node_list.nodes[0], CLUSTER_NONE_NODE);
	return 0;
}

static int teardown(void **state)
{
	cluster_close(cluster);
	cluster_close(managed);
	pace_end(((struct port_test *)*state)->config.loop);
	return port_test_teardown(state);
}

TEST_SETUP(setup);
TEST_TEARDOWN(teardown);

static const struct event *only_event(struct port_test *test, enum event_type type)
{
	assert_int_equal(test->event_count, 2);
	port_test_run(test, 3);
	port_test_run_for(test, SOON_MS);
	assert_int_equal(test->event_count, 3);
	assert_int_equal(test->events[2].event.type, type);
	return &test->events[2].event;
}

TEST(frame_reaches_only_its_own_group)
{
	uint8_t bytes[] = "frame";
	const struct effect send = {.type = EFFECT_SEND, .send = {bytes, 5}};
	const struct event *event;
	node_id_t node = NODE_NONE;

	cluster_perform(cluster, &send);
	bytes[0] = 'x';
	event = only_event(*state, EVENT_DELIVER);
	assert_int_equal(cluster_node_id_poll(false, &node), 0);
	assert_true(event->deliver.size == 5 && event->deliver.node == node && node == CLUSTER_NONE_NODE);
	assert_memory_equal(event->deliver.bytes, "frame", 5);
	cluster_perform(cluster, &send); /* the teardown drops it */
}

static void send_again(void *context, const struct event *event)
{
	if (event->type == EVENT_DELIVER)
		port_test_called(context);
	cluster_perform(cluster, &(struct effect){.type = EFFECT_SEND, .send = {(const uint8_t *)"x", 1}});
}

TEST(next_frame_is_sent_during_a_delivery)
{
	struct port_test *test = *state;

	cluster_close(cluster);
	assert_int_equal(cluster_open(&test->config, &(struct cluster_config){.managed = managed}, &cluster),
			 0);
	cluster_close(cluster); /* before its first events */
	test->config.sink.post = send_again;
	assert_int_equal(cluster_open(&test->config, &(struct cluster_config){0}, &cluster), 0);
	port_test_run_calls(test, 3);
	assert_int_equal(test->event_count, 2);
}

TEST(release_cancels_a_hold)
{
	fence(EFFECT_FENCE_HOLD, 0, 0);
	fence(EFFECT_FENCE_RELEASE, 0, 0);
	port_test_run_for(*state, SOON_MS);
	fence(EFFECT_FENCE_HOLD, 0, 7);
	fence(EFFECT_FENCE_UNWATCH, 2, 8);
	assert_int_equal(only_event(*state, EVENT_FENCE_HELD)->token, 7);
}

TEST(cancelled_and_replaced_probes_do_not_complete)
{
	const struct event *event;

	fence(EFFECT_FENCE_WATCH, 2, 1);
	fence(EFFECT_FENCE_WATCH, 3, 2);
	fence(EFFECT_FENCE_UNWATCH, 2, 1);
	fence(EFFECT_FENCE_UNWATCH, 3, 2);
	fence(EFFECT_FENCE_WATCH, 3, 3);
	event = only_event(*state, EVENT_NODE_DEAD);
	assert_int_equal(event->node_dead.node, 3);
	assert_int_equal(event->node_dead.boot, 3);
}
