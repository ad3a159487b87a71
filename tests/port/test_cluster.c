/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Both groups of the cluster port over tests/fakes/corosync.c. The fencer and the port of DLM only note their calls. */
#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "common/duration.h"
#include "daemon/port/cluster/dlm.h"
#include "daemon/port/cluster/totem.h"
#include "tests/fakes/corosync.h"
#include "tests/port/pace.h"
#include "tests/unit/runner.h"

#define KEY(position, text) "nodelist.node." #position "." text "\n"
#define TIMEOUTS(token)	    TOTEM_PREFIX "consensus=3600\n" TOTEM_PREFIX "token=" #token "\n"
#define THREE_NODES                                                                                          \
	KEY(0, "name=a")                                                                                     \
	KEY(0, "nodeid=1")                                                                                   \
	KEY(0, "ring0_addr=x")                                                                               \
	KEY(1, "nodeid=2") KEY(1, "ring0_addr=b") KEY(2, "nodeid=3") KEY(x, "name=c") TIMEOUTS(3000)

static struct port_test *test;
static struct cluster *managed, *external;
static unsigned external_lists;
static struct fencer {
	int count, open_error;
	bool has_external_sink, is_quorate;
	node_set_t lost;
	size_t listed;
	const char *trouble;
} fencing;

struct fencer *fencer_new(const struct port_config *, const struct fencer_config *, node_id_t)
{
	assert_int_equal(fencing.count++, 0);
	return &fencing;
}

void fencer_free(struct fencer *fencer)
{
	fencing.count -= fencer != NULL;
}

void fencer_set_nodes(struct fencer *fencer, const struct listed_nodes *nodes)
{
	fencer->listed = nodes->count;
}

void fencer_set_lost(struct fencer *fencer, node_set_t lost)
{
	fencer->lost = lost;
}

void fencer_perform(struct fencer *fencer, const struct effect *)
{
	note("passed on by %d", fencer->count);
}

const char *fencer_trouble(struct fencer *fencer)
{
	return fencer->trouble;
}

int dlm_port_open(const struct port_config *config, node_id_t node, struct dlm_port **ret_dlm)
{
	if (fencing.open_error == 0)
		*ret_dlm = (void *)fencer_new(config, NULL, node);
	return fencing.open_error;
}

void dlm_port_set_sink(struct dlm_port *, enum fence_lock kind, const struct event_sink *)
{
	fencing.has_external_sink = kind == FENCE_LOCK_EXTERNAL;
}

void dlm_port_set_quorate(struct dlm_port *dlm, bool quorate)
{
	((struct fencer *)dlm)->is_quorate = quorate;
}

void dlm_port_perform(struct dlm_port *dlm, enum fence_lock, const struct effect *effect)
{
	fencer_perform((void *)dlm, effect);
}

const char *dlm_port_trouble(struct dlm_port *dlm)
{
	return fencer_trouble((void *)dlm);
}

void dlm_port_close(struct dlm_port *dlm)
{
	fencer_free((void *)dlm);
}

static void on_event(void *, const struct event *event)
{
	if (event->type == EVENT_NODE_DEAD)
		note("dead %u probe %d", event->node_dead.node, event->node_dead.probe);
	else if (event->type == EVENT_FENCE_HELD)
		note("held");
	else if (event->type == EVENT_NODE_LIST)
		note("%zu nodes%s", event->node_list.count,
		     event->node_list.has_short_timeouts ? ", short" : "");
}

static void on_external_event(void *, const struct event *event)
{
	external_lists += event->type == EVENT_NODE_LIST;
}

static void reset(void)
{
	corosync = (struct fake_corosync){.may_change_handles_fn = holds_mutex, .keys = THREE_NODES};
	fencing = (struct fencer){0};
	external_lists = 0;
}

static int open_group(enum fencing mode, struct cluster **ret_group)
{
	const struct cluster_config config = {.corosync = true,
					      .fencing = mode,
					      .node = NODE,
					      .managed = managed};

	test->config.sink.post = managed == NULL ? on_event : on_external_event;
	return cluster_open(&test->config, &config, ret_group);
}

static void open_next_group(enum fencing mode)
{
	(void)take_lines("debug: *");
	assert_int_equal(open_group(mode, managed == NULL ? &managed : &external), 0);
	expect_line(test, "debug: connected to corosync as node 1");
	expect_line(test, "debug: connected to corosync's quorum service");
}

static void close_groups(void)
{
	cluster_close(external);
	cluster_close(managed);
	managed = external = NULL;
	assert_int_equal(fencing.count, 0);
	reset();
}

/* The ring has the nodes 1 to `count`, and only this node runs a daemon. */
static void form_ring(cpg_handle_t handle, uint32_t count)
{
	const struct cpg_address self = {.nodeid = NODE, .pid = (uint32_t)getpid()};

	corosync.cpg.cpg_confchg_fn(handle, NULL, &self, 1, NULL, 0, NULL, 0);
	corosync.cpg.cpg_totem_confchg_fn(handle, (struct cpg_ring_id){NODE, count}, count,
					  (uint32_t[]){1, 2});
}

static void gain_quorum(uint32_t count)
{
	corosync.quorum.quorum_notify_fn(corosync.quorum_handle, 1, (struct quorum_ring_id){NODE, count}, 0,
					 NULL);
}

static void perform(struct effect effect)
{
	cluster_perform(managed, &effect);
	port_test_run_for(test, 1);
}

static int setup(void **state)
{
	pace_begin();
	reset();
	(void)port_test_setup(state);
	test = *state;
	return 0;
}

static int teardown(void **state)
{
	close_groups();
	pace_end(test->config.loop);
	return port_test_teardown(state);
}

TEST_SETUP(setup);
TEST_TEARDOWN(teardown);

/* Node 2 is in the ring, node 3 only in the list, and node 4 in neither. */
static void try_watch(enum fencing mode, node_id_t node, bool probe, bool lacks_proof)
{
	struct effect effect = {.type = EFFECT_FENCE_WATCH, .fence = {node, 7, probe, lacks_proof}};
	bool is_passed_on = mode == FENCING_DLM || mode == FENCING_PROGRAM;
	bool is_dead = (node == 4 && probe) || (node != 2 && mode == FENCING_ASSUME && !lacks_proof);
	char line[32];

	(void)sprintf(line, "dead %u probe %d", node, probe);
	perform(effect);
	if (is_dead)
		expect_line(test, line);
	assert_int_equal(take_lines("passed on by 1"), is_passed_on && !lacks_proof);
	effect.type = EFFECT_FENCE_UNWATCH;
	perform(effect);
	assert_int_equal(take_lines("passed on by 1"), is_passed_on);
	assert_int_equal(take_lines("dead *") + take_lines("held"), 0);
}

TEST(each_mode_answers_its_watches)
{
	for (enum fencing mode = 0; mode < FENCING_MODES; mode++) {
		open_next_group(mode);
		form_ring(corosync.cpg_handle, 2);
		assert_int_equal(fencing.lost, 0);
		gain_quorum(2);
		assert_int_equal(fencing.lost, mode == FENCING_PROGRAM ? ALL_NODES & ~(node_set_t)3 : 0);
		corosync.cpg.cpg_totem_confchg_fn(corosync.cpg_handle, (struct cpg_ring_id){NODE, 2}, 1,
						  (uint32_t[]){1});
		assert_int_equal(node_set_has(fencing.lost, 2), mode == FENCING_PROGRAM);
		form_ring(corosync.cpg_handle, 2);
		for (node_id_t node = 1; node <= 3; node++)
			assert_int_equal(cluster_lacks_daemon_of(managed, node), node == 2);
		open_next_group(mode);
		expect_line(test, "3 nodes");
		form_ring(corosync.other_cpg_handle, 2);
		assert_int_equal(fencing.is_quorate, mode == FENCING_DLM);
		assert_int_equal(fencing.has_external_sink, mode == FENCING_DLM);
		assert_int_equal(fencing.listed, mode == FENCING_PROGRAM ? 3 : 0);
		for (unsigned i = 0; i < 9; i++)
			try_watch(mode, 2 + i / 3, i % 3 > 0, i % 3 > 1);
		perform((struct effect){.type = EFFECT_FENCE_HOLD});
		expect_line(test, fencing.count > 0 ? "passed on by 1" : "held");
		close_groups();
	}
}

TEST(a_watch_waits_for_the_list_or_the_ring)
{
	open_next_group(FENCING_ASSUME);
	form_ring(corosync.cpg_handle, 2);
	perform((struct effect){.type = EFFECT_FENCE_WATCH, .fence = {4, 7, true, true}});
	perform((struct effect){.type = EFFECT_FENCE_WATCH, .fence = {2, 7}});
	perform((struct effect){.type = EFFECT_FENCE_UNWATCH, .fence = {2, 8}});
	perform((struct effect){.type = EFFECT_FENCE_UNWATCH, .fence = {3, 7}});
	assert_false(take_line("dead *"));
	open_next_group(FENCING_ASSUME);
	expect_line(test, "3 nodes");
	assert_true(take_line("dead 4 probe 1") && !take_line("dead *"));
	corosync.cpg.cpg_confchg_fn(corosync.cpg_handle, NULL, &(struct cpg_address){.nodeid = NODE}, 1,
				    &(struct cpg_address){.nodeid = 2}, 1, NULL, 0);
	assert_int_equal(cluster_departures(managed).ended, node_bit(2));
	form_ring(corosync.cpg_handle, 1);
	assert_true(take_line("dead 2 probe 0"));
	cluster_perform(managed, &(struct effect){.type = EFFECT_FENCE_WATCH, .fence = {2, 7}});
	cluster_perform(managed, &(struct effect){.type = EFFECT_FENCE_HOLD});
}

TEST(only_the_external_group_flushes_its_last_frame)
{
	const struct effect send = {.type = EFFECT_SEND, .send = {(const uint8_t *)"x", 1}};

	open_next_group(FENCING_NONE);
	open_next_group(FENCING_NONE);
	expect_line(test, "3 nodes");
	form_ring(corosync.cpg_handle, 1);
	form_ring(corosync.other_cpg_handle, 1);
	corosync_fail("cpg_mcast_joined", CS_ERR_TRY_AGAIN, 3);
	cluster_perform(managed, &send);
	cluster_perform(external, &send);
	cluster_close(external);
	assert_int_equal(corosync.frame_count, 1);
	cluster_close(managed);
	assert_int_equal(corosync.frame_count, 1);
	managed = external = NULL;
}

TEST(only_a_complete_node_list_is_reported)
{
	static const struct {
		const char *function;
		int successes;
	} failures[] = {{"cmap_initialize", 0}, {"cmap_fd_get", 0},	{"cmap_track_add", 0},
			{"cmap_track_add", 1},	{"cmap_iter_init", 0},	{"cmap_iter_next", 0},
			{"cmap_iter_next", 4},	{"cmap_get_string", 0}, {"cmap_get_string", 2},
			{"cmap_get_uint32", 1}, {"a reload", 0}};
	static char too_many[(NODE_LIST_MAX + 1) * 32];
	const char *const incomplete[] = {"", KEY(0, "name=a") KEY(1, "nodeid=2"), KEY(0, "nodeid=0"),
					  too_many};
	const struct listed_nodes *nodes;

	for (unsigned i = 0; i <= NODE_LIST_MAX; i++)
		(void)sprintf(strchr(too_many, '\0'), "nodelist.node.%u.nodeid=%u\n", i, i + 1);
	open_next_group(FENCING_NONE);
	open_next_group(FENCING_NONE);
	expect_line(test, "3 nodes");
	nodes = cluster_listed_nodes(managed);
	for (size_t i = 0; i < sizeof(failures) / sizeof(failures[0]); i++) {
		corosync.connections = external_lists = 0;
		corosync.successes = failures[i].successes;
		corosync.is_reloading = strcmp(failures[i].function, "a reload") == 0;
		corosync_fail(failures[i].function, CS_ERR_LIBRARY, 1);
		corosync_change_key(i % 2 == 0 ? KEY(0, "name") : TOTEM_PREFIX "token");
		expect_line(test, "3 nodes");
		assert_true(corosync.connections == 2 && external_lists == 1);
		assert_memory_equal(nodes->ids, ((node_id_t[]){1, 2, 3}), 3 * sizeof(node_id_t));
		assert_true(strcmp(nodes->names[0], "a") == 0 && strcmp(nodes->names[1], "b") == 0);
		assert_null(nodes->names[2]);
	}
	for (size_t i = 0; i < sizeof(incomplete) / sizeof(incomplete[0]); i++) {
		corosync.connections = 0;
		corosync.keys = incomplete[i];
		corosync_change_key(KEY(0, "name"));
		run_until(test, corosync.connections > 2);
		corosync.keys = KEY(5, "nodeid=9") TIMEOUTS(2999);
		expect_line(test, "1 nodes, short");
		assert_int_equal(take_lines("warning: corosync's node list does not identify all nodes*"), 1);
	}
}

TEST(settings_are_read_from_corosync)
{
	static const struct {
		const char *keys;
		unsigned delivery_ms;
		bool has_two_node;
	} cases[] = {{TIMEOUTS(3000) "runtime.votequorum.two_node=1\n", 30000, true},
		     {"quorum.device.model=net\n" TIMEOUTS(3000), 51600, false},
		     {"quorum.device.model=net\nquorum.device.sync_timeout=20000\n" TIMEOUTS(3000), 41600,
		      false},
		     {TIMEOUTS(20000), 38600, false}};

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		corosync.keys = cases[i].keys;
		assert_int_equal(totem_delivery_timeout_ns(), cases[i].delivery_ms * NS_PER_MS);
		assert_int_equal(cluster_has_two_node(), cases[i].has_two_node);
	}
	corosync_fail("cmap_initialize", CS_ERR_LIBRARY, 2);
	assert_int_equal(totem_delivery_timeout_ns(), 30 * NS_PER_S);
	assert_false(cluster_has_two_node());
}

static void assert_expulsion(const char *refusal)
{
	char line[128];

	(void)sprintf(line, "error: node 2 is not removed from the cluster: %s",
		      refusal != NULL ? refusal : "");
	perform((struct effect){.type = EFFECT_EXPEL, .fence.node = 2});
	expect_line(test, refusal != NULL ? line : "error: node 2 was removed from the cluster, so that*");
	assert_int_equal(atomic_exchange(&corosync.killed, 0), refusal != NULL ? 0 : 2);
}

TEST(a_node_is_expelled_only_if_it_will_be_fenced_and_quorum_stays)
{
	static const char *const functions[] = {"votequorum_initialize", "votequorum_getinfo",
						"corosync_cfg_initialize", "corosync_cfg_kill_node"};
	for (enum fencing mode = 0; mode < FENCING_MODES; mode++) {
		open_next_group(mode);
		corosync.votes[0] = (struct votequorum_info){.total_votes = 5, .quorum = 3};
		corosync.votes[1] = (struct votequorum_info){.node_state = VOTEQUORUM_NODESTATE_MEMBER,
							     .node_votes = 2};
		if (mode != FENCING_DLM && mode != FENCING_PROGRAM) {
			assert_expulsion("that needs --fencing=dlm or --fencing=program");
			close_groups();
			continue;
		}
		assert_expulsion(NULL);
		for (size_t i = 0; i < sizeof(functions) / sizeof(functions[0]); i++) {
			corosync_fail(functions[i], CS_ERR_ACCESS, 1);
			assert_expulsion("CS_ERR_ACCESS");
		}
		fail_resource(0);
		assert_expulsion("cannot start a thread");
		corosync.votes[1].node_votes++;
		assert_expulsion("the other nodes would lose quorum");
		corosync.votes[1].node_state = VOTEQUORUM_NODESTATE_DEAD;
		assert_expulsion("it has left the cluster already");
		assert_expulsion(fencing.trouble = "fencing waits");
		close_groups();
	}
	assert_int_equal(cluster_open(&test->config, &(struct cluster_config){.fencing = FENCING_DLM},
				      &managed),
			 0);
	assert_expulsion("that needs --fencing=dlm or --fencing=program");
	assert_false(cluster_lacks_daemon_of(managed, 2));
	assert_int_equal(cluster_departures(managed).down, 0);
}

TEST(one_thread_at_a_time_asks_for_the_node_id)
{
	node_id_t node = NODE_NONE;

	corosync_fail("cpg_model_initialize", CS_ERR_ACCESS, 1);
	assert_int_equal(cluster_node_id(true, &node), -EACCES);
	corosync_fail("cpg_model_initialize", CS_ERR_LIBRARY, 1);
	assert_int_equal(cluster_node_id(true, &node), -ENOTCONN);
	corosync.id_change = NODE_NONE - NODE;
	assert_int_equal(cluster_node_id(true, &node), -ENOTCONN);
	corosync.id_change = 0;
	corosync_fail("cpg_local_get", CS_ERR_LIBRARY, 1);
	corosync.hangs = true;
	fail_resource(0);
	for (int i = 0; i < 3; i++)
		assert_int_equal(cluster_node_id_poll(true, &node), -EINPROGRESS);
	corosync.hangs = false;
	run_until(test, cluster_node_id_poll(true, &node) == 0);
	assert_true(node == NODE && threads_started == 2);
}

TEST(a_changed_node_id_keeps_both_groups_out)
{
	corosync.id_change = 6;
	assert_int_equal(open_group(FENCING_NONE, &managed), 0);
	assert_int_equal(open_group(FENCING_NONE, &external), 0);
	run_until(test, cluster_new_node_id(managed) == 7 && cluster_new_node_id(external) == 7);
	run_until(test, corosync.finalizes > 5);
	assert_int_equal(corosync.joins, 0);
	corosync.id_change = 0;
	run_until(test, corosync.joins == 2);
	assert_int_equal(cluster_new_node_id(managed), NODE_NONE);
	assert_int_equal(take_lines("error: the node ID has changed from 1 to 7. Next: mirrorlogctl status"),
			 1);
	expect_line(test, "3 nodes");
}

/* The external group has three connections, and each needs an eventfd, a poll and a thread. */
TEST(a_failed_open_leaves_nothing)
{
	fencing.open_error = -EMFILE;
	assert_int_equal(open_group(FENCING_DLM, &managed), -EMFILE);
	assert_int_equal(threads_started, 0);
	open_next_group(FENCING_NONE);
	for (unsigned call = 1; call <= 9; call++) {
		fail_resource((int)call - 1);
		assert_int_equal(open_group(FENCING_NONE, &external), -ENOMEM);
	}
}
