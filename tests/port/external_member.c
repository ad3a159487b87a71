/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The cluster port for external tables without a core, for tests/port/external_group. It prints one line for each
 * event. In each view it probes the listed nodes as with --fencing=assume, and like the core it sends
 * a last frame when it is terminated.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "daemon/port/cluster/cluster.h"
#include "daemon/port/cluster/node_list.h"
#include "daemon/port/system/log.h"

static FILE *output; /* the log takes standard output for itself */
static qb_loop_t *loop;
static struct cluster *cluster;
static node_id_t listed[NODE_LIST_MAX];
static size_t listed_count;

static void print_nodes(const char *title, const node_id_t *nodes, size_t count)
{
	fputs(title, output);
	for (size_t i = 0; i < count; i++)
		fprintf(output, " %u", nodes[i]);
	fputc('\n', output);
}

static void on_nodes(const node_id_t *nodes, size_t count)
{
	print_nodes("nodes", nodes, count);
	for (listed_count = 0; listed_count < count; listed_count++)
		listed[listed_count] = nodes[listed_count];
}

static void probe_listed(enum effect_type type, uint64_t serial)
{
	for (size_t i = 0; i < listed_count; i++)
		cluster_perform(cluster,
				&(struct effect){.type = type, .fence = {.node = listed[i], .boot = serial}});
}

static void on_event(void *context, const struct event *event)
{
	static uint64_t views;

	(void)context;
	if (event->type == EVENT_NODE_LIST) {
		on_nodes(event->node_list.nodes, event->node_list.count);
	} else if (event->type == EVENT_DELIVER) {
		fprintf(output, "frame %u %.*s\n", event->deliver.node, (int)event->deliver.size,
			event->deliver.bytes);
	} else if (event->type == EVENT_NODE_DEAD) {
		fprintf(output, "idle %u\n", event->node_dead.node);
	} else if (event->type == EVENT_VIEW) {
		print_nodes("view", event->view.members, event->view.count);
		probe_listed(EFFECT_FENCE_UNWATCH, views);
		/* A probe of a member never completes, since that node is in the ring. */
		probe_listed(EFFECT_FENCE_WATCH, ++views);
	}
}

/* Only the group for external tables is of interest, but it needs the other one. */
static void ignore_event(void *context, const struct event *event)
{
	(void)context, (void)event;
}

static void on_refused(void *context)
{
	(void)context;
	exit(EXIT_FAILURE);
}

static int32_t on_signal(int32_t number, void *context)
{
	(void)number, (void)context;
	qb_loop_stop(loop);
	return 0;
}

int main(void)
{
	struct cluster_config config = {.corosync = true,
					.fencing = FENCING_ASSUME,
					.refused_fn = on_refused};
	struct port_config ports = {.sink.post = ignore_event};
	struct cluster *managed;
	qb_loop_signal_handle handle;

	int copy = dup(STDOUT_FILENO);

	output = copy < 0 ? NULL : fdopen(copy, "w");
	ports.loop = loop = qb_loop_create();
	if (output == NULL || setvbuf(output, NULL, _IOLBF, 0) != 0 || log_start(true) != 0 ||
	    qb_loop_signal_add(loop, QB_LOOP_HIGH, SIGTERM, NULL, on_signal, &handle) != 0)
		return EXIT_FAILURE;
	for (int polls = 0; cluster_node_id(true, &config.node) == -ENOTCONN; polls++) {
		if (polls == 3000)
			return EXIT_FAILURE;
		(void)usleep(20000);
	}
	print_nodes("self", &config.node, 1);
	if (cluster_open(&ports, &config, &managed) != 0)
		return EXIT_FAILURE;
	config.managed = managed;
	ports.sink.post = on_event;
	if (cluster_open(&ports, &config, &cluster) != 0)
		return EXIT_FAILURE;
	qb_loop_run(loop);
	cluster_perform(cluster, &(struct effect){.type = EFFECT_SEND, .send = {(const uint8_t *)"exit", 4}});
	cluster_close(cluster);
	cluster_close(managed);
	qb_loop_destroy(loop);
	log_stop();
	return EXIT_SUCCESS;
}
