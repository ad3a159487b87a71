/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/cluster/dlm.h"

#include <errno.h>
#include <stdlib.h>

#include "daemon/port/cluster/dlm_controld.h"
#include "daemon/port/cluster/dlm_lockspace.h"
#include "daemon/port/system/log.h"

/* The core that uses one kind of lock. */
struct client {
	struct event_sink sink;
	uint64_t sequence; /* number of the last hold or release; 0: none yet */
	uint64_t token;	   /* of its effect */
	bool released;	   /* it was a release */
};

struct dlm_port {
	struct dlm_lockspace *lockspace;
	struct dlm_controld *controld;
	struct client clients[FENCE_LOCKS];
};

static void on_controld_connected(void *context)
{
	struct dlm_port *dlm = context;

	dlm_lockspace_allow_join(dlm->lockspace);
}

/* A grant proves that the node was fenced only if the dlm_controld that was checked is still running. Otherwise
 * the watch stays, and the lock is requested again. */
static void on_granted(void *context, const struct dlm_peer_lock *lock)
{
	struct dlm_port *dlm = context;
	const struct event event = {.type = EVENT_NODE_DEAD,
				    .node_dead = {.node = lock->node,
						  .boot = lock->boot,
						  .probe = lock->probe}};

	if (!dlm_controld_is_running(dlm->controld))
		return;
	if (!lock->probe)
		log_write(LOG_NOTICE, "dlm: node %u is dead: its lock is free", lock->node);
	else
		log_write(LOG_DEBUG, "dlm: node %u uses no %s: its lock is free", lock->node,
			  lock->kind == FENCE_LOCK_MANAGED ? "managed mirror" : "external table");
	dlm_lockspace_set_watch(dlm->lockspace, lock, false);
	event_sink_post(&dlm->clients[lock->kind].sink, &event);
}

/* Ignore the reply to an earlier request: the lock may have been released since. */
static void on_held(void *context, enum fence_lock kind, uint64_t sequence)
{
	struct dlm_port *dlm = context;
	const struct client *client = &dlm->clients[kind];
	const struct event event = {.type = EVENT_FENCE_HELD, .token = client->token};

	if (sequence == client->sequence)
		event_sink_post(&client->sink, &event);
}

void dlm_port_set_sink(struct dlm_port *dlm, enum fence_lock kind, const struct event_sink *sink)
{
	dlm->clients[kind].sink = *sink;
}

void dlm_port_set_quorate(struct dlm_port *dlm, bool quorate)
{
	dlm_lockspace_set_quorate(dlm->lockspace, quorate);
}

static void request_own_lock(struct dlm_port *dlm, enum fence_lock kind, const struct effect *effect)
{
	struct client *client = &dlm->clients[kind];

	client->sequence++;
	client->token = effect->token;
	client->released = effect->type == EFFECT_FENCE_RELEASE;
	if (client->released)
		dlm_lockspace_release(dlm->lockspace, kind);
	else
		dlm_lockspace_hold(dlm->lockspace, kind, client->sequence);
}

void dlm_port_perform(struct dlm_port *dlm, enum fence_lock kind, const struct effect *effect)
{
	const struct dlm_peer_lock lock = {.kind = kind,
					   .node = effect->fence.node,
					   .boot = effect->fence.boot,
					   .probe = effect->fence.probe};

	switch (effect->type) {
	case EFFECT_FENCE_HOLD:
	case EFFECT_FENCE_RELEASE: request_own_lock(dlm, kind, effect); break;
	case EFFECT_FENCE_WATCH: dlm_lockspace_set_watch(dlm->lockspace, &lock, true); break;
	case EFFECT_FENCE_UNWATCH: dlm_lockspace_set_watch(dlm->lockspace, &lock, false); break;
	default: break;
	}
}

const char *dlm_port_trouble(struct dlm_port *dlm)
{
	const char *text = dlm_controld_problem(dlm->controld);

	return text != NULL ? text : dlm_lockspace_problem(dlm->lockspace);
}

int dlm_port_open(const struct port_config *config, node_id_t node, struct dlm_port **ret_dlm)
{
	struct dlm_port *dlm = port_alloc(sizeof(*dlm));
	const struct dlm_lockspace_calls calls = {.held = on_held, .granted = on_granted, .context = dlm};
	int error;

	for (enum fence_lock kind = 0; kind < FENCE_LOCKS; kind++)
		dlm->clients[kind].sink = config->sink;
	error = dlm_lockspace_open(config, node, &calls, &dlm->lockspace);
	if (error != 0) {
		free(dlm);
		return error;
	}
	dlm->controld = dlm_controld_open(config->loop, on_controld_connected, dlm);
	if (dlm->controld == NULL) {
		dlm_port_close(dlm);
		return -ENOMEM;
	}
	*ret_dlm = dlm;
	return 0;
}

/* True if a lock was released and none is requested: the thread will leave the lockspace, which takes longer. */
static bool is_leaving(const struct dlm_port *dlm)
{
	bool released = false;

	for (const struct client *client = dlm->clients; client < dlm->clients + FENCE_LOCKS; client++) {
		if (client->sequence != 0 && !client->released)
			return false;
		released |= client->released;
	}
	return released;
}

void dlm_port_close(struct dlm_port *dlm)
{
	if (dlm == NULL)
		return;
	dlm_lockspace_close(dlm->lockspace, is_leaving(dlm));
	dlm_controld_close(dlm->controld);
	free(dlm);
}
