/* SPDX-License-Identifier: GPL-2.0-or-later */
/* --cluster=none and the cluster without DLM, on a real loop: no event comes from inside a call. */
#include "tests/unit/unit.h"

#include "daemon/port/cluster/cluster.h"

#define EVENTS_MAX  16
#define NODE	    1 /* of a lone node */
#define TOKEN	    UINT64_C(77)
#define PATIENCE_NS UINT64_C(10000000000)

struct fixture {
	qb_loop_t *loop;
	struct cluster *cluster;
	bool inside; /* in a call of the port */
	unsigned count, stop_at;
	unsigned frames_left; /* to be sent, each when the one before is delivered */
	struct {
		enum event_type type;
		uint64_t token;
		uint8_t first_byte;
		size_t size;
	} events[EVENTS_MAX];
};

static void perform(struct fixture *fixture, const struct effect *effect)
{
	fixture->inside = true;
	cluster_perform(fixture->cluster, effect);
	fixture->inside = false;
}

static void frame_send(struct fixture *fixture, uint8_t byte, size_t size)
{
	uint8_t bytes[256];
	const struct effect effect = {.type = EFFECT_SEND, .send = {.bytes = bytes, .size = size}};

	memset(bytes, byte, sizeof(bytes));
	perform(fixture, &effect);
	memset(bytes, 0xee, sizeof(bytes)); /* the port has its own copy */
}

static void fence(struct fixture *fixture, enum effect_type type, uint64_t token)
{
	const struct effect effect = {.type = type, .token = token};

	perform(fixture, &effect);
}

static void on_event(void *context, const struct event *event)
{
	struct fixture *fixture = context;

	assert_false(fixture->inside);
	assert_in_range(fixture->count, 0, EVENTS_MAX - 1);
	fixture->events[fixture->count].type = event->type;
	fixture->events[fixture->count].token = event->token;
	if (event->type == EVENT_VIEW) {
		assert_int_equal(event->view.count, 1);
		assert_int_equal(event->view.members[0], NODE);
		assert_true(event->view.quorate);
	} else if (event->type == EVENT_NODE_DEAD) {
		assert_int_equal(event->node_dead.node, NODE + 1);
		assert_int_equal(event->node_dead.boot, TOKEN);
	} else if (event->type == EVENT_DELIVER) {
		assert_int_equal(event->deliver.node, NODE);
		fixture->events[fixture->count].first_byte = event->deliver.bytes[0];
		fixture->events[fixture->count].size = event->deliver.size;
		if (fixture->frames_left > 0)
			frame_send(fixture, (uint8_t)fixture->frames_left--, 100);
	}
	if (++fixture->count == fixture->stop_at)
		qb_loop_stop(fixture->loop);
}

static void on_patience_over(void *data)
{
	(void)data;
	fail_msg("an expected event did not come");
}

static void run_until(struct fixture *fixture, unsigned count)
{
	qb_loop_timer_handle timer;

	fixture->stop_at = count;
	assert_int_equal(qb_loop_timer_add(fixture->loop, QB_LOOP_HIGH, PATIENCE_NS, NULL, on_patience_over,
					   &timer),
			 0);
	qb_loop_run(fixture->loop);
	assert_int_equal(qb_loop_timer_del(fixture->loop, timer), 0);
	assert_int_equal(fixture->count, count);
}

static int set_up(void **state)
{
	static struct fixture fixture;
	const struct cluster_config alone = {.corosync = false, .fencing = FENCING_ASSUME, .node = NODE};
	struct port_config config;

	fixture = (struct fixture){.loop = qb_loop_create()};
	config = (struct port_config){.loop = fixture.loop, .sink = {.post = on_event, .context = &fixture}};
	fixture.inside = true;
	assert_int_equal(cluster_open(&config, &alone, &fixture.cluster), 0);
	fixture.inside = false;
	*state = &fixture;
	return 0;
}

static int tear_down(void **state)
{
	struct fixture *fixture = *state;

	cluster_close(fixture->cluster);
	qb_loop_destroy(fixture->loop);
	return 0;
}

static void a_lone_node_knows_its_id(void **state)
{
	node_id_t node = NODE_NONE;

	(void)state;
	assert_int_equal(cluster_node_id_poll(false, &node), 0);
	assert_int_equal(node, NODE);
}

static void joins_alone_with_quorum(void **state)
{
	struct fixture *fixture = *state;

	run_until(fixture, 1);
	assert_int_equal(fixture->events[0].type, EVENT_VIEW);
}

static void delivers_what_was_sent(void **state)
{
	struct fixture *fixture = *state;

	run_until(fixture, 1);
	frame_send(fixture, 9, 1);
	run_until(fixture, 2);
	assert_int_equal(fixture->events[1].type, EVENT_DELIVER);
	assert_int_equal(fixture->events[1].first_byte, 9);
	assert_int_equal(fixture->events[1].size, 1);
}

static void sends_the_next_frame_on_delivery(void **state)
{
	struct fixture *fixture = *state;

	run_until(fixture, 1);
	fixture->frames_left = 5;
	frame_send(fixture, 6, 1);
	run_until(fixture, 1 + 6);
	for (unsigned i = 0; i < 6; i++)
		assert_int_equal(fixture->events[1 + i].first_byte, 6 - i);
}

static void holds_its_lock_at_once_without_dlm(void **state)
{
	struct fixture *fixture = *state;

	run_until(fixture, 1);
	fence(fixture, EFFECT_FENCE_HOLD, TOKEN);
	run_until(fixture, 2);
	assert_int_equal(fixture->events[1].type, EVENT_FENCE_HELD);
	assert_int_equal(fixture->events[1].token, TOKEN);
}

static void release_takes_back_a_hold(void **state)
{
	struct fixture *fixture = *state;

	run_until(fixture, 1);
	fence(fixture, EFFECT_FENCE_HOLD, TOKEN);
	fence(fixture, EFFECT_FENCE_RELEASE, 0);
	fence(fixture, EFFECT_FENCE_HOLD, TOKEN + 1);
	frame_send(fixture, 1, 1);
	run_until(fixture, 3);
	for (unsigned i = 1; i < 3; i++)
		if (fixture->events[i].type != EVENT_DELIVER)
			assert_int_equal(fixture->events[i].token, TOKEN + 1);
}

static void assumes_that_a_silent_node_is_dead(void **state)
{
	const struct effect watch = {.type = EFFECT_FENCE_WATCH, .fence = {.node = NODE + 1, .boot = TOKEN}};
	struct fixture *fixture = *state;

	run_until(fixture, 1);
	perform(fixture, &watch);
	perform(fixture, &watch);
	run_until(fixture, 3);
	assert_int_equal(fixture->events[1].type, EVENT_NODE_DEAD);
	assert_int_equal(fixture->events[2].type, EVENT_NODE_DEAD);
	perform(fixture, &watch); /* tear_down() drops it */
}

/* The sanitizer sees what tear_down() leaves. */
static void closing_drops_what_is_not_delivered(void **state)
{
	struct fixture *fixture = *state;

	run_until(fixture, 1);
	frame_send(fixture, 1, 200);
	fence(fixture, EFFECT_FENCE_HOLD, TOKEN);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(a_lone_node_knows_its_id, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(joins_alone_with_quorum, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(delivers_what_was_sent, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(sends_the_next_frame_on_delivery, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(holds_its_lock_at_once_without_dlm, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(assumes_that_a_silent_node_is_dead, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(release_takes_back_a_hold, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(closing_drops_what_is_not_delivered, set_up, tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
