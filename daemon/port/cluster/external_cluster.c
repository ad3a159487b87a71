/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/cluster/external_cluster.h"

#include <stdlib.h>
#include <sys/queue.h>

#include "config.h"

#include "daemon/port/system/deferred.h"

/* A probe is a watch on the node's lock. Its serial number takes the place of the boot ID, so the result of a
 * cancelled probe cannot be taken for that of a later one. */
struct probe {
	LIST_ENTRY(probe) entry;
	node_id_t node;
	uint64_t serial;
};

struct external_cluster {
	struct port_config config;
	struct cluster_config cluster_config;
	node_list_fn *nodes_fn;
	struct cluster *group;
	struct node_list *node_list;
	LIST_HEAD(, probe) probes;
	uint64_t last_serial;
	struct deferred nodes_call;
};

static void perform_watch(struct external_cluster *cluster, enum effect_type type, const struct probe *probe)
{
	const struct effect effect = {.type = type, .fence = {.node = probe->node, .boot = probe->serial}};

	cluster_perform(cluster->group, &effect);
}

static struct probe *probe_find(const struct external_cluster *cluster, node_id_t node)
{
	struct probe *probe;

	LIST_FOREACH (probe, &cluster->probes, entry)
		if (probe->node == node)
			break;
	return probe;
}

static void probe_free(struct probe *probe)
{
	LIST_REMOVE(probe, entry);
	free(probe);
}

static void probe_cancel(struct external_cluster *cluster, struct probe *probe)
{
	perform_watch(cluster, EFFECT_FENCE_UNWATCH, probe);
	probe_free(probe);
}

void external_cluster_probe(struct external_cluster *cluster, node_id_t node)
{
	struct probe *probe = probe_find(cluster, node);

	if (probe != NULL)
		probe_cancel(cluster, probe);
	probe = port_alloc(sizeof(*probe));
	probe->node = node;
	probe->serial = ++cluster->last_serial;
	LIST_INSERT_HEAD(&cluster->probes, probe, entry);
	perform_watch(cluster, EFFECT_FENCE_WATCH, probe);
}

void external_cluster_cancel_probes(struct external_cluster *cluster)
{
	while (!LIST_EMPTY(&cluster->probes))
		probe_cancel(cluster, LIST_FIRST(&cluster->probes));
}

void external_cluster_send(struct external_cluster *cluster, const uint8_t *bytes, size_t size_bytes)
{
	const struct effect effect = {.type = EFFECT_SEND, .send = {.bytes = bytes, .size = size_bytes}};

	cluster_perform(cluster->group, &effect);
}

void external_cluster_hold(struct external_cluster *cluster)
{
	cluster_perform(cluster->group, &(struct effect){.type = EFFECT_FENCE_HOLD});
}

void external_cluster_release(struct external_cluster *cluster)
{
	cluster_perform(cluster->group, &(struct effect){.type = EFFECT_FENCE_RELEASE});
}

static void on_event(void *context, const struct event *event)
{
	struct external_cluster *cluster = context;

	if (event->type == EVENT_NODE_DEAD) {
		struct probe *probe = probe_find(cluster, event->node_dead.node);

		if (probe == NULL || probe->serial != event->node_dead.boot)
			return;
		probe_free(probe);
	}
	event_sink_post(&cluster->config.sink, event);
}

static void on_refused(void *context)
{
	const struct external_cluster *cluster = context;

	cluster->cluster_config.refused_fn(cluster->config.sink.context);
}

static void report_single_node(void *context)
{
	const struct external_cluster *cluster = context;

	cluster->nodes_fn(cluster->config.sink.context, &cluster->cluster_config.node, 1);
}

#ifdef HAVE_COROSYNC
static void on_node_list(void *context, const node_id_t *nodes, size_t count)
{
	const struct external_cluster *cluster = context;

	cluster_set_node_list(cluster->cluster_config.managed, nodes, count);
	cluster->nodes_fn(cluster->config.sink.context, nodes, count);
}
#endif

static int nodes_open(struct external_cluster *cluster)
{
#ifdef HAVE_COROSYNC
	if (cluster->cluster_config.corosync)
		return node_list_open(cluster->config.loop, on_node_list, cluster, &cluster->node_list);
#endif
	deferred_schedule(&cluster->nodes_call, cluster->config.loop, QB_LOOP_HIGH, report_single_node,
			  cluster);
	return 0;
}

int external_cluster_open(const struct port_config *config, const struct cluster_config *cluster_config,
			  node_list_fn *nodes_fn, struct external_cluster **ret_cluster)
{
	struct external_cluster *cluster = port_alloc(sizeof(*cluster));
	struct cluster_config group = *cluster_config;
	struct port_config group_ports = *config;
	int error;

	cluster->config = *config;
	cluster->cluster_config = *cluster_config;
	cluster->nodes_fn = nodes_fn;
	LIST_INIT(&cluster->probes);
	group.refused_fn = on_refused;
	group_ports.sink = (struct event_sink){.post = on_event, .context = cluster};
	error = cluster_open(&group_ports, &group, &cluster->group);
	if (error == 0)
		error = nodes_open(cluster);
	if (error != 0) {
		external_cluster_close(cluster);
		return error;
	}
	*ret_cluster = cluster;
	return 0;
}

void external_cluster_close(struct external_cluster *cluster)
{
	if (cluster == NULL)
		return;
	deferred_cancel(&cluster->nodes_call);
	external_cluster_cancel_probes(cluster);
	if (cluster->group != NULL)
		cluster_flush(cluster->group);
	cluster_close(cluster->group);
#ifdef HAVE_COROSYNC
	node_list_close(cluster->node_list);
#endif
	free(cluster);
}
