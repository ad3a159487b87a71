/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/cluster/cpg.h"

#include <assert.h>
#include <errno.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include <corosync/cpg.h>
#include <xxhash.h>

#include "common/bytes.h"
#include "daemon/port/cluster/connector.h"
#include "daemon/port/cluster/corosync_handles.h"
#include "daemon/port/cluster/quorum.h"
#include "daemon/port/cluster/totem.h"
#include "daemon/port/system/deferred.h"
#include "daemon/port/system/file.h"
#include "daemon/port/system/log.h"
#include "protocol/cluster/frame.h"

/* Time until corosync is offered a frame again that it could not take. */
#define RETRY_NS    (UINT64_C(5) * 1000000)
#define FLUSH_TRIES 200
/* Messages taken in one turn of the loop: requests of the kernel wait meanwhile. */
#define DISPATCH_MAX 32
/* corosync refuses a join for a moment while the ring forms again. */
#define JOIN_TRIES    20
#define JOIN_PAUSE_NS 50000000
/* PF_EXITING of include/linux/sched.h, as in the ninth field of proc(5) stat. */
#define PROCESS_EXITING 0x4u

/* Before each frame: the name of the sender's view, and the sender's number of the frame. */
#define HEAD_BYTES ((size_t)16)

struct nodes {
	node_id_t ids[CPG_MEMBERS_MAX]; /* ascending */
	size_t count;
};

enum connection_state {
	CONNECTION_NONE, /* the connector's thread is at work, or this daemon was refused before it joined */
	CONNECTION_OPEN, /* `fd` is in the loop */
	CONNECTION_BROKEN, /* until connection_lose() */
};

/* The delivery timer runs in all states but the first. */
enum frame_state {
	FRAME_NONE, /* it was delivered, or lost with its view or the connection */
	FRAME_OFFERED,
	FRAME_RETRYING, /* corosync could not take it, and the retry timer runs */
};

struct cpg_port {
	struct port_config config;
	struct cpg_port_config cpg_config;
	struct cpg_name group;
	struct connector *connector;
	struct quorum_port *quorum;
	cpg_handle_t handle;
	int fd;
	enum connection_state connection;
	bool in_dispatch;
	bool refused;		  /* another daemon of this node is in the group; final */
	bool waiting_said;	  /* the connector's thread has logged what it waits for */
	_Atomic node_id_t new_id; /* set by that thread */
	uint64_t delivery_ns;	  /* set by the connector's thread for each connection */

	struct cpg_address listed[CPG_MEMBERS_MAX]; /* the group's processes, as CPG told last */
	size_t listed_count;
	struct ring ring; /* all 0: not known yet */
	struct nodes ring_members;
	bool ring_changes; /* the next on_ring() completes a view */
	uint64_t view;	   /* the same on all nodes, different after each change; 0: nothing can be sent */
	struct nodes told; /* as the core knows it */
	struct nodes came_again; /* members of `told` that have lost what was said since */
	struct nodes newcomers;	 /* nodes outside `told` that CPG has announced since */
	bool told_quorate;
	struct departures departures;

	/* The frame that the core sent last, with its head. */
	uint8_t *frame;
	size_t frame_bytes;
	uint64_t frame_number;
	enum frame_state frame_state;
	qb_loop_timer_handle retry_timer, delivery_timer;
	struct deferred break_call;
};

/* --- sets of nodes --- */

static bool nodes_has(const struct nodes *nodes, node_id_t node)
{
	for (size_t i = 0; i < nodes->count; i++)
		if (nodes->ids[i] == node)
			return true;
	return false;
}

static void nodes_add(struct nodes *nodes, node_id_t node)
{
	size_t at = nodes->count;

	if (nodes_has(nodes, node))
		return;
	assert(nodes->count < CPG_MEMBERS_MAX);
	for (; at > 0 && nodes->ids[at - 1] > node; at--)
		nodes->ids[at] = nodes->ids[at - 1];
	nodes->ids[at] = node;
	nodes->count++;
}

static bool nodes_equal(const struct nodes *a, const struct nodes *b)
{
	return a->count == b->count && memcmp(a->ids, b->ids, a->count * sizeof(a->ids[0])) == 0;
}

/* --- the connection breaks --- */

static void retry_cancel(struct cpg_port *cpg)
{
	if (cpg->frame_state != FRAME_RETRYING)
		return;
	(void)qb_loop_timer_del(cpg->config.loop, cpg->retry_timer);
	cpg->frame_state = FRAME_OFFERED;
}

static void frame_forget(struct cpg_port *cpg)
{
	retry_cancel(cpg);
	if (cpg->frame_state == FRAME_OFFERED)
		(void)qb_loop_timer_del(cpg->config.loop, cpg->delivery_timer);
	cpg->frame_state = FRAME_NONE;
}

static bool is_broken(const struct cpg_port *cpg)
{
	return cpg->connection == CONNECTION_BROKEN;
}

static void view_post(struct cpg_port *cpg, const struct nodes *nodes, bool quorate)
{
	const struct event event = {.type = EVENT_VIEW,
				    .view = {.members = nodes->ids,
					     .count = nodes->count,
					     .quorate = quorate}};

	cpg->told_quorate = quorate;
	if (cpg->cpg_config.quorum_fn != NULL)
		cpg->cpg_config.quorum_fn(cpg->cpg_config.ring_context, quorate);
	event_sink_post(&cpg->config.sink, &event);
}

static void group_forget(struct cpg_port *cpg)
{
	static const struct nodes nobody;
	bool told = cpg->told.count > 0;

	frame_forget(cpg);
	cpg->listed_count = cpg->told.count = cpg->came_again.count = cpg->newcomers.count = 0;
	cpg->ring = (struct ring){0};
	cpg->ring_changes = false;
	cpg->view = 0;
	if (told)
		view_post(cpg, &nobody, false);
}

static void connection_lose(struct cpg_port *cpg)
{
	/* Fails without harm if on_connected() could not add it. */
	(void)qb_loop_poll_del(cpg->config.loop, cpg->fd);
	cpg->connection = CONNECTION_NONE;
	connector_restart(cpg->connector);
	group_forget(cpg);
}

static void on_connection_broken(void *data)
{
	struct cpg_port *cpg = data;

	if (is_broken(cpg))
		connection_lose(cpg);
}

/* Give the connection up, soon: neither inside a callback of libcpg nor inside an effect of the core. */
static void connection_break(struct cpg_port *cpg, const char *why)
{
	if (is_broken(cpg))
		return;
	cpg->connection = CONNECTION_BROKEN;
	log_write(LOG_WARNING, "the connection to corosync has ended (%s): connecting again", why);
	if (!cpg->in_dispatch)
		deferred_schedule(&cpg->break_call, cpg->config.loop, QB_LOOP_HIGH, on_connection_broken,
				  cpg);
}

/* --- sending --- */

static void on_retry(void *data);

static void on_not_delivered(void *data)
{
	struct cpg_port *cpg = data;

	retry_cancel(cpg);
	cpg->frame_state = FRAME_NONE;
	connection_break(cpg, "a message was not delivered");
}

static void timer_arm(struct cpg_port *cpg, uint64_t after_ns, qb_loop_timer_dispatch_fn expired_fn,
		      qb_loop_timer_handle *timer)
{
	if (qb_loop_timer_add(cpg->config.loop, QB_LOOP_HIGH, after_ns, cpg, expired_fn, timer) != 0)
		abort(); /* out of memory, as in port_alloc() */
}

static void frame_offer(struct cpg_port *cpg)
{
	const struct iovec vector = {.iov_base = cpg->frame, .iov_len = cpg->frame_bytes};
	cs_error_t error;

	bytes_put_u64(cpg->frame, cpg->view);
	error = cpg_mcast_joined(cpg->handle, CPG_TYPE_AGREED, &vector, 1);
	if (error == CS_ERR_TRY_AGAIN || error == CS_ERR_INTERRUPT) {
		cpg->frame_state = FRAME_RETRYING;
		timer_arm(cpg, RETRY_NS, on_retry, &cpg->retry_timer);
	} else if (error != CS_OK) {
		connection_break(cpg, cs_strerror(error));
	}
}

static void on_retry(void *data)
{
	struct cpg_port *cpg = data;

	cpg->frame_state = FRAME_OFFERED;
	if (!is_broken(cpg))
		frame_offer(cpg);
}

void cpg_port_send(struct cpg_port *cpg, const struct effect *effect)
{
	assert(effect->type == EFFECT_SEND && effect->send.size <= FRAME_BYTES_MAX);
	if (cpg->view == 0 || is_broken(cpg))
		return;
	frame_forget(cpg);
	bytes_put_u64(cpg->frame + sizeof(uint64_t), ++cpg->frame_number);
	memcpy(cpg->frame + HEAD_BYTES, effect->send.bytes, effect->send.size);
	cpg->frame_bytes = HEAD_BYTES + effect->send.size;
	cpg->frame_state = FRAME_OFFERED;
	timer_arm(cpg, cpg->delivery_ns, on_not_delivered, &cpg->delivery_timer);
	frame_offer(cpg);
}

void cpg_port_flush(struct cpg_port *cpg)
{
	const struct timespec pause = {.tv_nsec = RETRY_NS};

	for (int i = 0; i < FLUSH_TRIES && cpg->frame_state == FRAME_RETRYING; i++) {
		(void)nanosleep(&pause, NULL);
		(void)qb_loop_timer_del(cpg->config.loop, cpg->retry_timer);
		on_retry(cpg);
	}
}

/* --- delivery --- */

static struct cpg_port *port_of(cpg_handle_t handle)
{
	void *context = NULL;

	(void)cpg_context_get(handle, &context);
	return context;
}

static void on_deliver(cpg_handle_t handle, const struct cpg_name *group, uint32_t node, uint32_t pid,
		       void *message, size_t size)
{
	struct cpg_port *cpg = port_of(handle);
	const uint8_t *bytes = message;
	struct event event = {.type = EVENT_DELIVER};

	(void)group, (void)pid;
	if (is_broken(cpg) || cpg->refused || size < HEAD_BYTES)
		return;
	/* All members ignore a message of a former view (hazard R1, it acts in the next one). */
	if (bytes_get_u64(bytes) != cpg->view)
		return;
	if (node == cpg->cpg_config.node && bytes_get_u64(bytes + sizeof(uint64_t)) == cpg->frame_number)
		frame_forget(cpg);
	event.deliver.node = node;
	event.deliver.bytes = bytes + HEAD_BYTES;
	event.deliver.size = size - HEAD_BYTES;
	event_sink_post(&cpg->config.sink, &event);
}

/* --- views --- */

/* CPG can list a process of a node that the ring lacks (hazard B16, false members). */
static struct nodes members_of(const struct cpg_port *cpg)
{
	struct nodes members = {0};

	for (size_t i = 0; i < cpg->listed_count; i++)
		if (!cpg_port_is_without(cpg, cpg->listed[i].nodeid))
			nodes_add(&members, cpg->listed[i].nodeid);
	return members;
}

/* The order of the processes does not matter. False members are left out, because not every node need list them. */
static uint64_t processes_digest(const struct cpg_port *cpg)
{
	uint64_t digest = 0;
	uint8_t bytes[8];

	for (size_t i = 0; i < cpg->listed_count; i++) {
		if (cpg_port_is_without(cpg, cpg->listed[i].nodeid))
			continue;
		bytes_put_u32(bytes, cpg->listed[i].nodeid);
		bytes_put_u32(bytes + 4, cpg->listed[i].pid);
		digest += XXH64(bytes, sizeof(bytes), 0);
	}
	return digest;
}

static uint64_t view_name(const struct cpg_port *cpg)
{
	uint8_t bytes[20];
	uint64_t name;

	bytes_put_u64(bytes, cpg->ring.seq);
	bytes_put_u32(bytes + 8, cpg->ring.representative);
	bytes_put_u64(bytes + 12, processes_digest(cpg));
	name = XXH64(bytes, sizeof(bytes), 0);
	return name == 0 ? 1 : name;
}

/* Tell the core of a view without those that came again, in which it can send nothing. */
static void came_again_post(struct cpg_port *cpg, const struct nodes *members)
{
	struct nodes others = {0};

	for (size_t i = 0; i < members->count; i++)
		if (!nodes_has(&cpg->came_again, members->ids[i]))
			nodes_add(&others, members->ids[i]);
	cpg->came_again.count = 0;
	if (others.count < members->count)
		view_post(cpg, &others, false);
}

/* The members, and the newcomers that have already left the ring again. */
static struct nodes with_false_newcomers(const struct cpg_port *cpg, struct nodes members)
{
	for (size_t i = 0; i < cpg->newcomers.count; i++)
		if (cpg_port_is_without(cpg, cpg->newcomers.ids[i]))
			nodes_add(&members, cpg->newcomers.ids[i]);
	return members;
}

static void on_quorum_changed(void *context)
{
	struct cpg_port *cpg = context;
	bool quorate = quorum_port_is_quorate(cpg->quorum, &cpg->ring);

	if (cpg->told.count > 0 && quorate != cpg->told_quorate)
		view_post(cpg, &cpg->told, quorate);
}

/* The core does not see this change, so its frame is not lost: offer it again. All members ignore the
 * first one, if corosync delivers it at all. */
static void view_rename(struct cpg_port *cpg)
{
	uint64_t name = view_name(cpg);

	if (name == cpg->view)
		return;
	cpg->view = name;
	if (cpg->frame_state == FRAME_OFFERED)
		frame_offer(cpg);
}

/*
 * The core sees a false newcomer come and go, so that it begins a new view. A daemon of release 0.7 takes that node for a member,
 * and its view has another name. Without a new view, the core would rely on reports that no longer arrive from that daemon.
 */
static void view_complete(struct cpg_port *cpg)
{
	const struct nodes members = members_of(cpg), announced = with_false_newcomers(cpg, members);
	bool has_false_newcomer = announced.count > members.count;

	cpg->newcomers.count = 0;
	if (nodes_equal(&members, &cpg->told) && cpg->came_again.count == 0 && !has_false_newcomer) {
		view_rename(cpg);
		on_quorum_changed(cpg);
		return;
	}
	frame_forget(cpg);
	cpg->view = 0;
	if (has_false_newcomer)
		view_post(cpg, &announced, false);
	came_again_post(cpg, &members);
	cpg->view = view_name(cpg);
	cpg->told = members;
	view_post(cpg, &cpg->told, quorum_port_is_quorate(cpg->quorum, &cpg->ring));
}

static bool is_about_ring(const struct cpg_address *list, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (list[i].reason == CPG_REASON_NODEDOWN || list[i].reason == CPG_REASON_NODEUP)
			return true;
	return false;
}

static void group_change(struct cpg_port *cpg, const struct cpg_address *members, size_t member_count,
			 const struct cpg_address *left, size_t left_count, const struct cpg_address *joined,
			 size_t joined_count)
{
	for (size_t i = 0; i < joined_count; i++)
		nodes_add(nodes_has(&cpg->told, joined[i].nodeid) ? &cpg->came_again : &cpg->newcomers,
			  joined[i].nodeid);
	for (size_t i = 0; i < left_count; i++) {
		/* CPG removes a false member as if only its process had ended. */
		bool is_down = left[i].reason == CPG_REASON_NODEDOWN ||
			       cpg_port_is_without(cpg, left[i].nodeid);

		node_set_put(&cpg->departures.down, left[i].nodeid, is_down);
		node_set_put(&cpg->departures.ended, left[i].nodeid, !is_down);
	}
	assert(member_count <= CPG_MEMBERS_MAX);
	memcpy(cpg->listed, members, member_count * sizeof(*members));
	cpg->listed_count = member_count;
	if (is_about_ring(left, left_count) || is_about_ring(joined, joined_count))
		cpg->ring_changes = true;
	if (!cpg->ring_changes && cpg->ring.seq != 0)
		view_complete(cpg);
}

static void on_ring(cpg_handle_t handle, struct cpg_ring_id ring, uint32_t member_count,
		    const uint32_t *members)
{
	struct cpg_port *cpg = port_of(handle);

	if (is_broken(cpg) || cpg->refused)
		return;
	cpg->ring = (struct ring){.seq = ring.seq, .representative = ring.nodeid};
	cpg->ring_members.count = 0;
	for (uint32_t i = 0; i < member_count; i++)
		nodes_add(&cpg->ring_members, members[i]);
	cpg->ring_changes = false;
	if (cpg->listed_count > 0)
		view_complete(cpg);
	if (cpg->cpg_config.ring_fn != NULL)
		cpg->cpg_config.ring_fn(cpg->cpg_config.ring_context);
}

bool cpg_port_is_without(const struct cpg_port *cpg, node_id_t node)
{
	return cpg->ring.seq != 0 && !nodes_has(&cpg->ring_members, node);
}

bool cpg_port_lacks_daemon_of(const struct cpg_port *cpg, node_id_t node)
{
	return nodes_has(&cpg->ring_members, node) && !nodes_has(&cpg->told, node);
}

struct departures cpg_port_departures(const struct cpg_port *cpg)
{
	return cpg->departures;
}

node_id_t cpg_port_new_id(const struct cpg_port *cpg)
{
	return atomic_load(&cpg->new_id);
}

/* --- one daemon a node --- */

/* A process that has ended, or that can do nothing but end. */
static bool process_is_gone(uint32_t pid)
{
	char path[32], text[512] = "";
	unsigned flags = 0;
	const char *end;

	(void)snprintf(path, sizeof(path), "/proc/%u/stat", pid);
	(void)file_read(path, text, sizeof(text) - 1);
	end = strrchr(text, ')'); /* the name may hold anything */
	if (end == NULL || sscanf(end + 1, " %*c %*d %*d %*d %*d %*d %u", &flags) != 1)
		return true;
	return (flags & PROCESS_EXITING) != 0; /* a zombie keeps the flag */
}

/* Another process of this node; 0: none. */
static uint32_t rival_find(const struct cpg_port *cpg, const struct cpg_address *list, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (list[i].nodeid == cpg->cpg_config.node && list[i].pid != (uint32_t)getpid())
			return list[i].pid;
	return 0;
}

static void refuse(struct cpg_port *cpg, uint32_t rival)
{
	cpg->refused = true;
	log_write(LOG_ERR, "another mirrorlogd of node %u is in the cluster (process %u): this one stops",
		  cpg->cpg_config.node, rival);
}

static void on_confchg(cpg_handle_t handle, const struct cpg_name *group, const struct cpg_address *members,
		       size_t member_count, const struct cpg_address *left, size_t left_count,
		       const struct cpg_address *joined, size_t joined_count)
{
	struct cpg_port *cpg = port_of(handle);
	bool first;
	uint32_t rival;

	(void)group;
	if (is_broken(cpg) || cpg->refused)
		return;
	first = cpg->listed_count == 0;
	rival = rival_find(cpg, first ? members : joined, first ? member_count : joined_count);
	if (rival != 0 && !first) {
		/* The other one stops when it sees this one, but all nodes have forgotten what this one
		 * said. */
		connection_break(cpg, "a second daemon of this node joined the group");
		return;
	}
	if (rival != 0 && !process_is_gone(rival)) {
		refuse(cpg, rival);
		cpg->cpg_config.refused_fn(cpg->config.sink.context);
		return;
	}
	group_change(cpg, members, member_count, left, left_count, joined, joined_count);
}

/* --- the connector's thread --- */

static cpg_model_v1_data_t model = {
    .model = CPG_MODEL_V1,
    .cpg_deliver_fn = on_deliver,
    .cpg_confchg_fn = on_confchg,
    .cpg_totem_confchg_fn = on_ring,
    /* Without this flag the ring would stay unknown until it changes. */
    .flags = CPG_MODEL_V1_DELIVER_INITIAL_TOTEM_CONF,
};

static cs_error_t handle_create(cpg_model_v1_data_t *callbacks, void *context, cpg_handle_t *ret_handle)
{
	cs_error_t error;

	corosync_handles_lock();
	error = cpg_model_initialize(ret_handle, CPG_MODEL_V1, (cpg_model_data_t *)callbacks, context);
	corosync_handles_unlock();
	return error;
}

static void handle_destroy(cpg_handle_t handle)
{
	corosync_handles_lock();
	(void)cpg_finalize(handle);
	corosync_handles_unlock();
}

static uint32_t rival_ask(const struct cpg_port *cpg)
{
	struct cpg_iteration_description_t member;
	cpg_iteration_handle_t iteration;
	uint32_t rival = 0;

	corosync_handles_lock();
	if (cpg_iteration_initialize(cpg->handle, CPG_ITERATION_ONE_GROUP, &cpg->group, &iteration) ==
	    CS_OK) {
		while (rival == 0 && cpg_iteration_next(iteration, &member) == CS_OK)
			if (member.nodeid == cpg->cpg_config.node && member.pid != (uint32_t)getpid())
				rival = member.pid;
		(void)cpg_iteration_finalize(iteration);
	}
	corosync_handles_unlock();
	return rival;
}

/* Returns false when there is another living daemon of this node. One that was killed gets a moment to
 * leave. */
static bool join_allowed(struct cpg_port *cpg)
{
	const struct timespec pause = {.tv_nsec = JOIN_PAUSE_NS};
	uint32_t rival;

	for (int i = 0; i < JOIN_TRIES && (rival = rival_ask(cpg)) != 0; i++) {
		if (!process_is_gone(rival)) {
			refuse(cpg, rival);
			return false;
		}
		(void)nanosleep(&pause, NULL);
	}
	return true;
}

static cs_error_t group_join(const struct cpg_port *cpg)
{
	const struct timespec pause = {.tv_nsec = JOIN_PAUSE_NS};
	cs_error_t error = CS_ERR_TRY_AGAIN;

	for (int i = 0; i < JOIN_TRIES && error == CS_ERR_TRY_AGAIN; i++) {
		if (i > 0)
			(void)nanosleep(&pause, NULL);
		error = cpg_join(cpg->handle, &cpg->group);
	}
	return error;
}

/* The core cannot change its node id, so corosync has to come back with the same one. */
static int join(struct cpg_port *cpg)
{
	unsigned node = NODE_NONE;
	cs_error_t error = cpg_local_get(cpg->handle, &node);

	if (error == CS_OK && node != cpg->cpg_config.node) {
		if (atomic_exchange(&cpg->new_id, node) != node && cpg->cpg_config.group == NULL)
			log_write(LOG_ERR, "the node ID has changed from %u to %u. Next: mirrorlogctl status",
				  cpg->cpg_config.node, node);
		return -EXDEV;
	}
	atomic_store(&cpg->new_id, NODE_NONE);
	if (error == CS_OK)
		error = cpg_fd_get(cpg->handle, &cpg->fd);
	if (error == CS_OK && join_allowed(cpg))
		error = group_join(cpg);
	return error == CS_OK ? 0 : -EAGAIN;
}

static int on_connect(void *context)
{
	struct cpg_port *cpg = context;
	int error;

	if (handle_create(&model, cpg, &cpg->handle) != CS_OK) {
		if (!cpg->waiting_said)
			log_write(LOG_DEBUG, "waiting for corosync");
		cpg->waiting_said = true;
		return -ENOTCONN;
	}
	cpg->delivery_ns = cpg->cpg_config.delivery_ns != 0 ? cpg->cpg_config.delivery_ns
							    : totem_delivery_timeout_ns();
	error = join(cpg);
	if (error != 0)
		handle_destroy(cpg->handle);
	else
		cpg->waiting_said = false;
	return error;
}

static void on_disconnect(void *context)
{
	struct cpg_port *cpg = context;

	/* corosync takes this process out of the group. */
	handle_destroy(cpg->handle);
}

/* --- the loop --- */

static int32_t on_readable(int32_t fd, int32_t revents, void *data)
{
	struct cpg_port *cpg = data;
	cs_error_t error = CS_OK;

	(void)fd;
	cpg->in_dispatch = true;
	for (int i = 0; i < DISPATCH_MAX && error == CS_OK && !is_broken(cpg) && !cpg->refused; i++)
		error = cpg_dispatch(cpg->handle, CS_DISPATCH_ONE_NONBLOCKING);
	if (error != CS_OK && error != CS_ERR_TRY_AGAIN && error != CS_ERR_INTERRUPT)
		connection_break(cpg, cs_strerror(error));
	if ((revents & (POLLHUP | POLLERR | POLLNVAL)) != 0)
		connection_break(cpg, "the connection was closed");
	cpg->in_dispatch = false;
	if (is_broken(cpg))
		connection_lose(cpg);
	return 0;
}

static void on_connected(void *context)
{
	struct cpg_port *cpg = context;

	if (cpg->refused) {
		cpg->cpg_config.refused_fn(cpg->config.sink.context);
		return;
	}
	log_write(LOG_DEBUG, "connected to corosync as node %u", cpg->cpg_config.node);
	cpg->connection = CONNECTION_OPEN;
	if (qb_loop_poll_add(cpg->config.loop, QB_LOOP_HIGH, cpg->fd, POLLIN, cpg, on_readable) != 0)
		connection_break(cpg, "no memory for the connection");
}

int cpg_port_node_id(node_id_t *ret_node)
{
	cpg_model_v1_data_t silent = {.model = CPG_MODEL_V1};
	cpg_handle_t handle;
	unsigned node = NODE_NONE;
	cs_error_t error = handle_create(&silent, NULL, &handle);

	if (error != CS_OK)
		return error == CS_ERR_ACCESS ? -EACCES : -ENOTCONN;
	error = cpg_local_get(handle, &node);
	handle_destroy(handle);
	if (error != CS_OK || node == NODE_NONE)
		return -ENOTCONN;
	*ret_node = node;
	return 0;
}

int cpg_port_open(const struct port_config *config, const struct cpg_port_config *cpg_config,
		  struct cpg_port **ret_cpg)
{
	struct cpg_port *cpg = port_alloc(sizeof(*cpg));
	const struct connector_calls calls = {.connect = on_connect,
					      .connected = on_connected,
					      .disconnect = on_disconnect,
					      .context = cpg};
	int error;

	cpg->config = *config;
	cpg->cpg_config = *cpg_config;
	cpg->group.length = (uint32_t)snprintf(cpg->group.value, sizeof(cpg->group.value), "%s",
					       cpg_config->group != NULL ? cpg_config->group
									 : CPG_PORT_GROUP);
	cpg->frame = port_alloc(HEAD_BYTES + FRAME_BYTES_MAX);
	error = quorum_port_open(config->loop, on_quorum_changed, cpg, &cpg->quorum);
	if (error == 0)
		cpg->connector = connector_new(config->loop, &calls);
	if (error == 0 && cpg->connector == NULL)
		error = -ENOMEM;
	if (error != 0) {
		cpg_port_close(cpg);
		return error;
	}
	*ret_cpg = cpg;
	return 0;
}

void cpg_port_close(struct cpg_port *cpg)
{
	if (cpg == NULL)
		return;
	if (cpg->connection != CONNECTION_NONE)
		(void)qb_loop_poll_del(cpg->config.loop, cpg->fd);
	frame_forget(cpg);
	deferred_cancel(&cpg->break_call);
	quorum_port_close(cpg->quorum);
	if (!connector_free(cpg->connector))
		return;
	free(cpg->frame);
	free(cpg);
}
