/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The cluster port for external tables on a single node. tests/port/external_group uses real corosync. */
#include "tests/port/port_test.h"

#include "daemon/port/cluster/cluster_none.h"
#include "daemon/port/cluster/external_cluster.h"

#define SOON_MS 20

static struct cluster *managed;
static struct external_cluster *cluster;

static void on_nodes(void *context, const node_id_t *nodes, size_t count)
{
	assert_int_equal(count, 1);
	assert_int_equal(nodes[0], CLUSTER_NONE_NODE);
	port_test_called(context);
}

static void on_managed_event(void *context, const struct event *event)
{
	(void)context;
	assert_int_equal(event->type, EVENT_VIEW);
}

/* The first event is the view. */
static int setup(void **state)
{
	struct cluster_config config = {.fencing = FENCING_ASSUME, .node = CLUSTER_NONE_NODE};
	struct port_config managed_ports;
	struct port_test *test;

	(void)port_test_setup(state);
	test = *state;
	managed_ports = test->config;
	managed_ports.sink.post = on_managed_event;
	assert_int_equal(cluster_open(&managed_ports, &config, &managed), 0);
	config.managed = managed;
	assert_int_equal(external_cluster_open(&test->config, &config, on_nodes, &cluster), 0);
	port_test_run(test, 1);
	port_test_run_calls(test, 1);
	return 0;
}

static int teardown(void **state)
{
	external_cluster_close(cluster);
	cluster_close(managed);
	return port_test_teardown(state);
}

static const struct event *only_event(struct port_test *test, enum event_type type)
{
	port_test_run(test, 2);
	port_test_run_for(test, SOON_MS);
	assert_int_equal(test->event_count, 2);
	assert_int_equal(test->events[1].event.type, type);
	return &test->events[1].event;
}

static void frame_reaches_only_its_own_group(void **state)
{
	external_cluster_send(cluster, (const uint8_t *)"frame", 5);
	assert_memory_equal(only_event(*state, EVENT_DELIVER)->deliver.bytes, "frame", 5);
}

static void release_cancels_a_hold(void **state)
{
	external_cluster_hold(cluster);
	external_cluster_release(cluster);
	port_test_run_for(*state, SOON_MS);
	external_cluster_hold(cluster);
	(void)only_event(*state, EVENT_FENCE_HELD);
}

static void cancelled_and_replaced_probes_do_not_complete(void **state)
{
	external_cluster_probe(cluster, 2);
	external_cluster_probe(cluster, 3);
	external_cluster_cancel_probes(cluster);
	external_cluster_probe(cluster, 3);
	external_cluster_probe(cluster, 3);
	assert_int_equal(only_event(*state, EVENT_NODE_DEAD)->node_dead.node, 3);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(frame_reaches_only_its_own_group, setup, teardown),
	    cmocka_unit_test_setup_teardown(release_cancels_a_hold, setup, teardown),
	    cmocka_unit_test_setup_teardown(cancelled_and_replaced_probes_do_not_complete, setup, teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
