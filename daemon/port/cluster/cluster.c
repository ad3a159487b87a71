/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/cluster/cluster.h"

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>

#include "config.h"
#include "daemon/port/cluster/cluster_none.h"
#include "daemon/port/cluster/node_list.h"
#include "daemon/port/system/deferred.h"
#include "daemon/port/system/log.h"

#ifdef HAVE_COROSYNC
#include "daemon/port/cluster/cpg.h"
#include "daemon/port/cluster/expel.h"
#include "daemon/port/cluster/two_node.h"
#endif
#ifdef HAVE_DLM
#include "daemon/port/cluster/dlm.h"
#endif

/* A watch that corosync can answer: any with FENCING_ASSUME, and otherwise the probe of a node ID that is not in use. */
struct assumption {
	LIST_ENTRY(assumption) entry;
	node_id_t node;
	uint64_t boot;
	bool probe, needs_list;
};

struct cluster {
	struct port_config config;
	struct cluster *managed; /* as in struct cluster_config */
	enum fence_lock lock;
	enum fencing fencing;
	bool quorate;
	struct fencer *fencer;
	LIST_HEAD(, assumption) assumptions;
	struct listed_nodes listed; /* corosync's node list; empty: not known */
	struct cluster_none *none;
	uint64_t hold_token; /* of the EFFECT_FENCE_HOLD that on_hold() answers */
	struct deferred hold_call, ring_call, node_list_call;
#ifdef HAVE_COROSYNC
	struct cpg_port *cpg;
	struct node_list *node_list;
#endif
#ifdef HAVE_DLM
	struct dlm_port *dlm;
#endif
};

/* --- own node id --- */

int cluster_node_id(bool corosync, node_id_t *ret_node)
{
	if (!corosync) {
		*ret_node = CLUSTER_NONE_NODE;
		return 0;
	}
#ifdef HAVE_COROSYNC
	return cpg_port_node_id(ret_node);
#else
	return -EOPNOTSUPP;
#endif
}

#ifdef HAVE_COROSYNC
/* A process has one node id, so there is one question. */
static struct {
	pthread_mutex_t mutex;
	bool asked; /* a thread waits for the answer */
	int error;
	node_id_t node;
} question = {.mutex = PTHREAD_MUTEX_INITIALIZER, .error = -EINPROGRESS};

static void *question_run(void *argument)
{
	node_id_t node = NODE_NONE;
	int error = cpg_port_node_id(&node);

	(void)argument;
	pthread_mutex_lock(&question.mutex);
	question.asked = false;
	question.error = error;
	question.node = node;
	pthread_mutex_unlock(&question.mutex);
	return NULL;
}

/* Returns the last answer, and asks again when it was none. */
static int question_poll(node_id_t *ret_node)
{
	pthread_t thread;
	int error;

	pthread_mutex_lock(&question.mutex);
	error = question.error;
	*ret_node = question.node;
	if (error != 0 && !question.asked && port_thread_start(question_run, NULL, &thread) == 0) {
		(void)pthread_detach(thread);
		question.asked = true;
	}
	pthread_mutex_unlock(&question.mutex);
	return error;
}
#endif

int cluster_node_id_poll(bool corosync, node_id_t *ret_node)
{
#ifdef HAVE_COROSYNC
	if (corosync)
		return question_poll(ret_node);
#endif
	return cluster_node_id(corosync, ret_node);
}

bool cluster_has_two_node(void)
{
#ifdef HAVE_COROSYNC
	return two_node_is_in_effect();
#else
	return false;
#endif
}

/* --- effects --- */

static void on_hold(void *data)
{
	struct cluster *cluster = data;
	const struct event event = {.type = EVENT_FENCE_HELD, .token = cluster->hold_token};

	event_sink_post(&cluster->config.sink, &event);
}

static bool has_left(const struct cluster *cluster, node_id_t node)
{
#ifdef HAVE_COROSYNC
	return cluster->cpg == NULL || cpg_port_is_without(cluster->cpg, node);
#else
	(void)cluster, (void)node;
	return true;
#endif
}

static bool is_unlisted(const struct cluster *cluster, node_id_t node)
{
	for (size_t i = 0; i < cluster->listed.count; i++)
		if (cluster->listed.ids[i] == node)
			return false;
	return cluster->listed.count > 0;
}

/* A daemon that restarts leaves the group, and its node stays in the ring: it is not dead. */
static struct assumption *assumption_find(const struct cluster *cluster)
{
	struct assumption *assumption;

	LIST_FOREACH (assumption, &cluster->assumptions, entry)
		if (has_left(cluster, assumption->node) &&
		    (!assumption->needs_list || is_unlisted(cluster, assumption->node)))
			break;
	return assumption;
}

static void tell_fencer(const struct cluster *cluster)
{
	node_set_t lost = 0;

	if (cluster->fencer == NULL)
		return;
	NODE_FOREACH (node, cluster->quorate ? ALL_NODES : 0)
		node_set_put(&lost, node, has_left(cluster, node));
	fencer_set_lost(cluster->fencer, lost);
}

static void on_ring(void *data)
{
	struct cluster *cluster = data;
	struct assumption *assumption;

	tell_fencer(cluster);
	while ((assumption = assumption_find(cluster)) != NULL) {
		const struct event event = {.type = EVENT_NODE_DEAD,
					    .node_dead = {.node = assumption->node,
							  .boot = assumption->boot,
							  .probe = assumption->probe}};

		LIST_REMOVE(assumption, entry);
		free(assumption);
		event_sink_post(&cluster->config.sink, &event);
	}
}

static void watch(struct cluster *cluster, const struct effect *effect)
{
	struct assumption *assumption = port_alloc(sizeof(*assumption));

	assumption->node = effect->fence.node;
	assumption->boot = effect->fence.boot;
	assumption->probe = effect->fence.probe;
	assumption->needs_list = cluster->fencing != FENCING_ASSUME || effect->fence.lacks_proof;
	LIST_INSERT_HEAD(&cluster->assumptions, assumption, entry);
	deferred_schedule(&cluster->ring_call, cluster->config.loop, QB_LOOP_MED, on_ring, cluster);
}

static void unwatch(struct cluster *cluster, const struct effect *effect)
{
	struct assumption *assumption;

	LIST_FOREACH (assumption, &cluster->assumptions, entry)
		if (assumption->node == effect->fence.node && assumption->boot == effect->fence.boot)
			break;
	if (assumption == NULL)
		return;
	LIST_REMOVE(assumption, entry);
	free(assumption);
}

/* There is no lock to take, so this node holds it. */
static void fence_without_dlm(struct cluster *cluster, const struct effect *effect)
{
	if (effect->type != EFFECT_FENCE_HOLD && effect->type != EFFECT_FENCE_RELEASE)
		return;
	deferred_cancel(&cluster->hold_call);
	if (effect->type == EFFECT_FENCE_RELEASE)
		return;
	cluster->hold_token = effect->token;
	deferred_schedule(&cluster->hold_call, cluster->config.loop, QB_LOOP_MED, on_hold, cluster);
}

static void frame_send(struct cluster *cluster, const struct effect *effect)
{
	if (cluster->none != NULL)
		cluster_none_send(cluster->none, effect);
#ifdef HAVE_COROSYNC
	else
		cpg_port_send(cluster->cpg, effect);
#endif
}

/* Without fencing the node would only lose its corosync, and go on writing. */
static void expel(const struct cluster *cluster, const struct effect *effect)
{
	const char *trouble = cluster_fencing_trouble(cluster);

	if (cluster->none != NULL || (cluster->fencing != FENCING_DLM && cluster->fencing != FENCING_PROGRAM))
		trouble = "that needs --fencing=dlm or --fencing=program";
	if (trouble != NULL)
		log_write(LOG_ERR, "node %u is not removed from the cluster: %s", effect->fence.node,
			  trouble);
#ifdef HAVE_COROSYNC
	else
		expel_node(effect->fence.node);
#endif
}

void cluster_perform(struct cluster *cluster, const struct effect *effect)
{
	if (effect->type == EFFECT_SEND) {
		frame_send(cluster, effect);
		return;
	}
	if (effect->type == EFFECT_EXPEL) {
		expel(cluster, effect);
		return;
	}
	if (effect->type == EFFECT_FENCE_WATCH && (cluster->fencing == FENCING_ASSUME || effect->fence.probe))
		watch(cluster, effect);
	if (effect->type == EFFECT_FENCE_UNWATCH)
		unwatch(cluster, effect);
	if (effect->type == EFFECT_FENCE_WATCH && effect->fence.lacks_proof)
		return;
	if (cluster->fencer != NULL) {
		fencer_perform(cluster->fencer, effect);
		return;
	}
#ifdef HAVE_DLM
	if (cluster->dlm != NULL) {
		dlm_port_perform(cluster->dlm, cluster->lock, effect);
		return;
	}
#endif
	fence_without_dlm(cluster, effect);
}

const struct listed_nodes *cluster_listed_nodes(const struct cluster *cluster)
{
	return &cluster->listed;
}

bool cluster_lacks_daemon_of(const struct cluster *cluster, node_id_t node)
{
#ifdef HAVE_COROSYNC
	return cluster->cpg != NULL && cpg_port_lacks_daemon_of(cluster->cpg, node);
#else
	(void)cluster, (void)node;
	return false;
#endif
}

struct departures cluster_departures(const struct cluster *cluster)
{
#ifdef HAVE_COROSYNC
	if (cluster->cpg != NULL)
		return cpg_port_departures(cluster->cpg);
#endif
	(void)cluster;
	return (struct departures){0};
}

node_id_t cluster_new_node_id(const struct cluster *cluster)
{
#ifdef HAVE_COROSYNC
	return cluster->cpg != NULL ? cpg_port_new_id(cluster->cpg) : NODE_NONE;
#else
	(void)cluster;
	return NODE_NONE;
#endif
}

const char *cluster_fencing_trouble(const struct cluster *cluster)
{
#ifdef HAVE_DLM
	if (cluster->dlm != NULL)
		return dlm_port_trouble(cluster->dlm);
#endif
	return cluster->fencer != NULL ? fencer_trouble(cluster->fencer) : NULL;
}

/* --- opening and closing --- */

static void post_node_list(const struct cluster *cluster, const struct listed_nodes *nodes)
{
	event_sink_post(&cluster->config.sink,
			&(struct event){.type = EVENT_NODE_LIST,
					.node_list = {nodes->ids, nodes->count, nodes->has_short_timeouts}});
}

static void post_single_node(void *data)
{
	post_node_list(data, &(struct listed_nodes){.ids = {CLUSTER_NONE_NODE}, .count = 1});
}

#ifdef HAVE_COROSYNC
/* The group of managed mirrors needs the list for its probes, its fence program and a safe start. */
static void on_node_list(void *data, const struct listed_nodes *nodes)
{
	const struct cluster *cluster = data;

	listed_nodes_copy(&cluster->managed->listed, nodes);
	if (cluster->managed->fencer != NULL)
		fencer_set_nodes(cluster->managed->fencer, nodes);
	on_ring(cluster->managed);
	post_node_list(cluster->managed, nodes);
	post_node_list(cluster, nodes);
}

static void on_quorum(void *data, bool quorate)
{
	struct cluster *cluster = data;

	cluster->quorate = quorate;
	tell_fencer(cluster);
#ifdef HAVE_DLM
	if (cluster->dlm != NULL && cluster->lock == FENCE_LOCK_MANAGED)
		dlm_port_set_quorate(cluster->dlm, quorate);
#endif
}

static int corosync_open(struct cluster *cluster, const struct cluster_config *cluster_config)
{
	const struct cpg_port_config cpg_config = {.node = cluster_config->node,
						   .group = cluster_config->managed != NULL
								? CPG_PORT_EXTERNAL_GROUP
								: NULL,
						   .refused_fn = cluster_config->refused_fn,
						   .ring_fn = on_ring,
						   .quorum_fn = on_quorum,
						   .ring_context = cluster};
	int error = 0;

	if (cluster_config->fencing == FENCING_PROGRAM && cluster->managed == NULL)
		cluster->fencer = fencer_new(&cluster->config, &cluster_config->fencer, cluster_config->node);
	if (cluster_config->fencing == FENCING_DLM) {
#ifdef HAVE_DLM
		if (cluster_config->managed == NULL) {
			error = dlm_port_open(&cluster->config, cluster_config->node, &cluster->dlm);
		} else {
			cluster->dlm = cluster_config->managed->dlm;
			dlm_port_set_sink(cluster->dlm, cluster->lock, &cluster->config.sink);
		}
#else
		log_write(LOG_ERR,
			  "--fencing=dlm is not built in; choose --fencing=program or --fencing=none");
		error = -EOPNOTSUPP;
#endif
	}
	if (error == 0)
		error = cpg_port_open(&cluster->config, &cpg_config, &cluster->cpg);
	if (error == 0 && cluster->managed != NULL)
		error = node_list_open(cluster->config.loop, on_node_list, cluster, &cluster->node_list);
	return error;
}
#endif

int cluster_open(const struct port_config *config, const struct cluster_config *cluster_config,
		 struct cluster **ret_cluster)
{
	struct cluster *cluster = port_alloc(sizeof(*cluster));
	int error = -EOPNOTSUPP;

	cluster->config = *config;
	cluster->managed = cluster_config->managed;
	cluster->lock = cluster_config->managed != NULL ? FENCE_LOCK_EXTERNAL : FENCE_LOCK_MANAGED;
	cluster->fencing = cluster_config->fencing;
	LIST_INIT(&cluster->assumptions);
	if (!cluster_config->corosync)
		error = cluster_none_open(config, &cluster->none);
#ifdef HAVE_COROSYNC
	else
		error = corosync_open(cluster, cluster_config);
#else
	else
		log_write(LOG_ERR, "--cluster=corosync is not built in; choose --cluster=none");
#endif
	if (error != 0) {
		cluster_close(cluster);
		return error;
	}
	if (cluster->none != NULL && cluster->managed != NULL)
		deferred_schedule(&cluster->node_list_call, config->loop, QB_LOOP_HIGH, post_single_node,
				  cluster);
	*ret_cluster = cluster;
	return 0;
}

void cluster_close(struct cluster *cluster)
{
	struct assumption *assumption;

	if (cluster == NULL)
		return;
	deferred_cancel(&cluster->hold_call);
	deferred_cancel(&cluster->ring_call);
	deferred_cancel(&cluster->node_list_call);
	while ((assumption = LIST_FIRST(&cluster->assumptions)) != NULL) {
		LIST_REMOVE(assumption, entry);
		free(assumption);
	}
	cluster_none_close(cluster->none);
#ifdef HAVE_COROSYNC
	if (cluster->cpg != NULL && cluster->managed != NULL)
		cpg_port_flush(cluster->cpg);
	cpg_port_close(cluster->cpg);
	node_list_close(cluster->node_list);
	listed_nodes_clear(&cluster->listed);
#endif
#ifdef HAVE_DLM
	if (cluster->lock == FENCE_LOCK_MANAGED)
		dlm_port_close(cluster->dlm);
#endif
	fencer_free(cluster->fencer);
	free(cluster);
}
