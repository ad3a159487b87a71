/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Fencing by DLM (libdlm; hazard A9, what DLM tells). Each node holds an exclusive lock of its own in the
 * lockspace "mirrorlogd". dlm_controld stops the lockspace until a failed node is fenced. So the node is
 * dead when another one is granted its lock.
 *
 * A node has two such locks: "node.N" while it has managed mirrors, and "external.N" while it uses external
 * tables. They are held, released and watched independently.
 *
 * dlm_controld and the lockspace may come and go: the port waits for them, and dlm_port_trouble() says so.
 */
#ifndef DAEMON_PORT_DLM_H
#define DAEMON_PORT_DLM_H

#include "daemon/port/cluster/cluster.h"

struct dlm_port;

/* Connect to dlm_controld, then join the lockspace. Neither blocks the caller. Returns 0 or a negative
 * errno. */
int dlm_port_open(const struct port_config *config, node_id_t node, struct dlm_port **ret_dlm);

/* Post the events of one kind of lock to this sink instead of config->sink. */
void dlm_port_set_sink(struct dlm_port *dlm, enum fence_lock kind, const struct event_sink *sink);

/* A join cannot be interrupted, so the port starts one only with quorum. Initially there is none. */
void dlm_port_set_quorate(struct dlm_port *dlm, bool quorate);

/*
 * EFFECT_FENCE_HOLD: EVENT_FENCE_HELD follows when this node holds its lock; the lock of a former daemon of
 * this boot is taken over. EFFECT_FENCE_RELEASE takes back a hold that is not answered. EFFECT_FENCE_WATCH:
 * EVENT_NODE_DEAD follows when the node is dead, unless EFFECT_FENCE_UNWATCH comes first. Never blocks.
 */
void dlm_port_perform(struct dlm_port *dlm, enum fence_lock kind, const struct effect *effect);

/* What the port waits for, a static sentence for the status; NULL: nothing. */
const char *dlm_port_trouble(struct dlm_port *dlm);

/* Leave the lockspace, unless this node still holds a lock. Waits two seconds at most. NULL is allowed. */
void dlm_port_close(struct dlm_port *dlm);

#endif
