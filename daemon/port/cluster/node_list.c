/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/cluster/node_list.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <corosync/cmap.h>

#include "daemon/port/cluster/connector.h"
#include "daemon/port/cluster/corosync_handles.h"
#include "daemon/port/cluster/totem.h"
#include "daemon/port/system/log.h"

#define NODE_PREFIX "nodelist.node."

struct node_list {
	qb_loop_t *loop;
	node_list_fn *read_fn;
	void *context;
	struct connector *connector;
	bool polled; /* `fd` is in the loop */
	/* Written by the connector's thread while it connects. */
	cmap_handle_t handle;
	cmap_track_handle_t track;
	int fd;
	bool warned;
	struct listed_nodes nodes;
};

void listed_nodes_clear(struct listed_nodes *nodes)
{
	for (size_t i = 0; i < nodes->count; i++)
		free(nodes->names[i]);
	*nodes = (struct listed_nodes){.count = 0};
}

void listed_nodes_copy(struct listed_nodes *copy, const struct listed_nodes *nodes)
{
	listed_nodes_clear(copy);
	*copy = *nodes;
	for (size_t i = 0; i < nodes->count; i++)
		copy->names[i] = nodes->names[i] != NULL ? strdup(nodes->names[i]) : NULL;
}

/* --- the connector's thread --- */

static bool read_name(const struct node_list *list, unsigned position, char **ret_name)
{
	static const char *const attributes[] = {"name", "ring0_addr"};
	char key[CMAP_KEYNAME_MAXLEN];
	cs_error_t error = CS_ERR_NOT_EXIST;

	for (size_t i = 0; i < sizeof(attributes) / sizeof(attributes[0]) && error == CS_ERR_NOT_EXIST; i++) {
		(void)snprintf(key, sizeof(key), NODE_PREFIX "%u.%s", position, attributes[i]);
		error = cmap_get_string(list->handle, key, ret_name);
	}
	return error == CS_OK || error == CS_ERR_NOT_EXIST;
}

/* Corosync also stores the IDs that it derives from addresses under this key. */
static int read_node(struct node_list *list, unsigned position)
{
	char key[CMAP_KEYNAME_MAXLEN];
	node_id_t *node;
	cs_error_t error;

	if (list->nodes.count == NODE_LIST_MAX)
		return -ENODATA;
	if (!read_name(list, position, &list->nodes.names[list->nodes.count]))
		return -ENOTCONN;
	node = &list->nodes.ids[list->nodes.count++];
	(void)snprintf(key, sizeof(key), NODE_PREFIX "%u.nodeid", position);
	error = cmap_get_uint32(list->handle, key, node);
	if (error == CS_ERR_NOT_EXIST || (error == CS_OK && *node == NODE_NONE))
		return -ENODATA;
	return error == CS_OK ? 0 : -ENOTCONN;
}

/* The keys are "nodelist.node.POSITION.ATTRIBUTE" in sorted order, so those of one node are adjacent. Returns 0,
 * -ENOTCONN, or -ENODATA if the configuration does not identify all nodes. */
static int read_nodes(struct node_list *list)
{
	char key[CMAP_KEYNAME_MAXLEN + 1];
	cmap_iter_handle_t iterator;
	unsigned position, last = 0;
	cs_error_t next = CS_OK;
	int error = 0;

	listed_nodes_clear(&list->nodes);
	if (cmap_iter_init(list->handle, NODE_PREFIX, &iterator) != CS_OK)
		return -ENOTCONN;
	while (error == 0 && (next = cmap_iter_next(list->handle, iterator, key, NULL, NULL)) == CS_OK) {
		if (sscanf(key, NODE_PREFIX "%u.", &position) != 1 ||
		    (list->nodes.count > 0 && position == last))
			continue;
		last = position;
		error = read_node(list, position);
	}
	(void)cmap_iter_finalize(list->handle, iterator);
	if (error == 0 && next != CS_ERR_NO_SECTIONS)
		return -ENOTCONN;
	return error == 0 && list->nodes.count == 0 ? -ENODATA : error;
}

/* Notifications are not dispatched: any of them makes the descriptor readable, and the list is read again. */
static void ignore_change(cmap_handle_t handle, cmap_track_handle_t track, int32_t event, const char *key,
			  struct cmap_notify_value new_value, struct cmap_notify_value old_value,
			  void *context)
{
	(void)handle, (void)track, (void)event, (void)key, (void)new_value, (void)old_value, (void)context;
}

static void on_disconnect(void *context)
{
	struct node_list *list = context;

	corosync_handles_lock();
	(void)cmap_finalize(list->handle);
	corosync_handles_unlock();
}

static int track_and_read(struct node_list *list)
{
	const int32_t events = CMAP_TRACK_ADD | CMAP_TRACK_DELETE | CMAP_TRACK_MODIFY | CMAP_TRACK_PREFIX;
	struct pollfd changed = {.events = POLLIN};
	int error;

	if (cmap_fd_get(list->handle, &list->fd) != CS_OK ||
	    cmap_track_add(list->handle, NODE_PREFIX, events, ignore_change, NULL, &list->track) != CS_OK ||
	    cmap_track_add(list->handle, TOTEM_PREFIX, events, ignore_change, NULL, &list->track) != CS_OK)
		return -ENOTCONN;
	error = read_nodes(list);
	list->nodes.has_short_timeouts = totem_timeouts_are_short(list->handle);
	/* A list that was read during a reload of the configuration may lack nodes. */
	changed.fd = list->fd;
	return poll(&changed, 1, 0) != 0 ? -EAGAIN : error;
}

static int connect_and_read(struct node_list *list)
{
	int error;

	if (cmap_initialize(&list->handle) != CS_OK)
		return -ENOTCONN;
	error = track_and_read(list);
	if (error != 0)
		(void)cmap_finalize(list->handle);
	return error;
}

static int on_connect(void *context)
{
	struct node_list *list = context;
	int error;

	corosync_handles_lock();
	error = connect_and_read(list);
	corosync_handles_unlock();
	if (error == -ENODATA && !list->warned)
		log_write(LOG_WARNING,
			  "corosync's node list does not identify all nodes, so external tables cannot be "
			  "resumed. Next: give each node a nodeid in the nodelist of corosync.conf");
	list->warned = error == -ENODATA;
	return error;
}

/* --- the loop --- */

static int32_t on_changed(int32_t fd, int32_t revents, void *context)
{
	struct node_list *list = context;

	(void)revents;
	(void)qb_loop_poll_del(list->loop, fd);
	list->polled = false;
	connector_restart(list->connector);
	return 0;
}

static void on_connected(void *context)
{
	struct node_list *list = context;

	if (qb_loop_poll_add(list->loop, QB_LOOP_MED, list->fd, POLLIN, list, on_changed) != 0)
		abort(); /* out of memory, as in port_alloc() */
	list->polled = true;
	list->read_fn(list->context, &list->nodes);
}

int node_list_open(qb_loop_t *loop, node_list_fn *read_fn, void *context, struct node_list **ret_list)
{
	struct node_list *list = port_alloc(sizeof(*list));
	const struct connector_calls calls = {.connect = on_connect,
					      .connected = on_connected,
					      .disconnect = on_disconnect,
					      .context = list};

	list->loop = loop;
	list->read_fn = read_fn;
	list->context = context;
	list->connector = connector_new(loop, &calls);
	if (list->connector == NULL) {
		free(list);
		return -ENOMEM;
	}
	*ret_list = list;
	return 0;
}

void node_list_close(struct node_list *list)
{
	if (list == NULL)
		return;
	if (list->polled)
		(void)qb_loop_poll_del(list->loop, list->fd);
	if (!connector_free(list->connector))
		return;
	listed_nodes_clear(&list->nodes);
	free(list);
}
