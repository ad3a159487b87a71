/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/cluster/cluster_none.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/port/system/deferred.h"

struct cluster_none {
	struct port_config config;
	uint8_t *frame; /* sent and not delivered yet; NULL: none */
	size_t frame_bytes;
	struct deferred join_call, frame_call;
};

static void on_join(void *data)
{
	static const node_id_t self = CLUSTER_NONE_NODE;
	const struct cluster_none *cluster = data;
	const struct event event = {.type = EVENT_VIEW,
				    .view = {.members = &self, .count = 1, .quorate = true}};

	event_sink_post(&cluster->config.sink, &event);
}

static void on_frame(void *data)
{
	struct cluster_none *cluster = data;
	uint8_t *frame = cluster->frame;
	const struct event event = {.type = EVENT_DELIVER,
				    .deliver = {.node = CLUSTER_NONE_NODE,
						.bytes = frame,
						.size = cluster->frame_bytes}};

	/* The core sends the next frame inside this event. */
	cluster->frame = NULL;
	event_sink_post(&cluster->config.sink, &event);
	free(frame);
}

int cluster_none_open(const struct port_config *config, struct cluster_none **ret_cluster)
{
	struct cluster_none *cluster = port_alloc(sizeof(*cluster));

	cluster->config = *config;
	deferred_schedule(&cluster->join_call, config->loop, QB_LOOP_HIGH, on_join, cluster);
	*ret_cluster = cluster;
	return 0;
}

void cluster_none_send(struct cluster_none *cluster, const struct effect *effect)
{
	assert(effect->type == EFFECT_SEND && cluster->frame == NULL);
	cluster->frame = port_alloc(effect->send.size + 1); /* malloc(3) may return NULL for no bytes */
	cluster->frame_bytes = effect->send.size;
	memcpy(cluster->frame, effect->send.bytes, effect->send.size);
	deferred_schedule(&cluster->frame_call, cluster->config.loop, QB_LOOP_HIGH, on_frame, cluster);
}

void cluster_none_close(struct cluster_none *cluster)
{
	if (cluster == NULL)
		return;
	deferred_cancel(&cluster->join_call);
	deferred_cancel(&cluster->frame_call);
	free(cluster->frame);
	free(cluster);
}
