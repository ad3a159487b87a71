/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/cluster/quorum.h"

#include <errno.h>
#include <stdlib.h>

#include <corosync/quorum.h>

#include "daemon/port/cluster/connector.h"
#include "daemon/port/cluster/corosync_handles.h"
#include "daemon/port/system/log.h"

#define DISPATCH_MAX 32

struct quorum_port {
	qb_loop_t *loop;
	void (*changed_fn)(void *context);
	void *context;
	struct connector *connector;
	quorum_handle_t handle;
	int fd;
	bool polled;	      /* `fd` is in the loop */
	bool provider_missed; /* the connector's thread has logged that there is no quorum provider */
	bool quorate;
	struct ring ring; /* that `quorate` is about */
};

static void on_quorum(quorum_handle_t handle, uint32_t quorate, struct quorum_ring_id ring,
		      uint32_t node_count, const uint32_t *nodes)
{
	const void *context = NULL;
	struct quorum_port *quorum;

	(void)node_count, (void)nodes;
	(void)quorum_context_get(handle, &context);
	quorum = (struct quorum_port *)(uintptr_t)context;
	quorum->ring = (struct ring){.seq = ring.seq, .representative = ring.nodeid};
	quorum->quorate = quorate != 0;
	quorum->changed_fn(quorum->context);
}

/* libquorum insists on this function. CPG tells which nodes count. */
static void on_nodes(quorum_handle_t handle, struct quorum_ring_id ring, uint32_t member_count,
		     const uint32_t *members, uint32_t joined_count, const uint32_t *joined,
		     uint32_t left_count, const uint32_t *left)
{
	(void)handle, (void)ring, (void)member_count, (void)members;
	(void)joined_count, (void)joined, (void)left_count, (void)left;
}

static void connection_lose(struct quorum_port *quorum)
{
	(void)qb_loop_poll_del(quorum->loop, quorum->fd);
	quorum->polled = quorum->quorate = false;
	log_write(LOG_WARNING, "connecting to corosync's quorum service again");
	connector_restart(quorum->connector);
	quorum->changed_fn(quorum->context);
}

static int32_t on_readable(int32_t fd, int32_t revents, void *data)
{
	struct quorum_port *quorum = data;
	cs_error_t error = CS_OK;
	bool lost;

	(void)fd;
	for (int i = 0; i < DISPATCH_MAX && error == CS_OK; i++)
		error = quorum_dispatch(quorum->handle, CS_DISPATCH_ONE_NONBLOCKING);
	lost = error != CS_OK && error != CS_ERR_TRY_AGAIN && error != CS_ERR_INTERRUPT;
	if (lost || (revents & (POLLHUP | POLLERR | POLLNVAL)) != 0)
		connection_lose(quorum);
	return 0;
}

/* --- the connector's thread --- */

static quorum_model_v1_data_t model = {
    .model = QUORUM_MODEL_V1,
    .quorum_notify_fn = on_quorum,
    .nodelist_notify_fn = on_nodes,
};

static int track(struct quorum_port *quorum, uint32_t type)
{
	if (type != QUORUM_SET) {
		if (!quorum->provider_missed)
			log_write(LOG_ERR,
				  "corosync has no quorum provider, so this node never has quorum: add "
				  "\"provider: corosync_votequorum\" to section quorum of corosync.conf");
		quorum->provider_missed = true;
		return -EPROTONOSUPPORT;
	}
	if (quorum_fd_get(quorum->handle, &quorum->fd) != CS_OK ||
	    quorum_trackstart(quorum->handle, CS_TRACK_CURRENT | CS_TRACK_CHANGES) != CS_OK)
		return -EAGAIN;
	quorum->provider_missed = false;
	return 0;
}

static void on_disconnect(void *context)
{
	struct quorum_port *quorum = context;

	corosync_handles_lock();
	(void)quorum_finalize(quorum->handle);
	corosync_handles_unlock();
}

/* Silent where corosync does not run: the port of CPG says so. */
static int on_connect(void *context)
{
	struct quorum_port *quorum = context;
	uint32_t type = QUORUM_FREE;
	cs_error_t result;
	int error;

	corosync_handles_lock();
	result = quorum_model_initialize(&quorum->handle, QUORUM_MODEL_V1, (quorum_model_data_t *)&model,
					 &type, quorum);
	corosync_handles_unlock();
	if (result != CS_OK)
		return -ENOTCONN;
	error = track(quorum, type);
	if (error != 0)
		on_disconnect(quorum);
	return error;
}

/* --- the loop --- */

static void on_connected(void *context)
{
	struct quorum_port *quorum = context;

	log_write(LOG_DEBUG, "connected to corosync's quorum service");
	quorum->polled = qb_loop_poll_add(quorum->loop, QB_LOOP_HIGH, quorum->fd, POLLIN, quorum,
					  on_readable) == 0;
	if (!quorum->polled)
		connection_lose(quorum);
}

int quorum_port_open(qb_loop_t *loop, void (*changed_fn)(void *context), void *context,
		     struct quorum_port **ret_quorum)
{
	struct quorum_port *quorum = port_alloc(sizeof(*quorum));
	const struct connector_calls calls = {.connect = on_connect,
					      .connected = on_connected,
					      .disconnect = on_disconnect,
					      .context = quorum};

	quorum->loop = loop;
	quorum->changed_fn = changed_fn;
	quorum->context = context;
	quorum->connector = connector_new(loop, &calls);
	if (quorum->connector == NULL) {
		free(quorum);
		return -ENOMEM;
	}
	*ret_quorum = quorum;
	return 0;
}

bool quorum_port_is_quorate(const struct quorum_port *quorum, const struct ring *ring)
{
	return quorum->quorate && quorum->ring.seq == ring->seq &&
	       quorum->ring.representative == ring->representative;
}

void quorum_port_close(struct quorum_port *quorum)
{
	if (quorum == NULL)
		return;
	if (quorum->polled)
		(void)qb_loop_poll_del(quorum->loop, quorum->fd);
	if (connector_free(quorum->connector))
		free(quorum);
}
