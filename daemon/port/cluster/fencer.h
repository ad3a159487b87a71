/* SPDX-License-Identifier: GPL-2.0-or-later */
/* --fencing=program: decides when the fence program runs, and what its success proves (protocol/FENCING). */
#ifndef DAEMON_PORT_CLUSTER_FENCER_H
#define DAEMON_PORT_CLUSTER_FENCER_H

#include "daemon/port/cluster/fence_call.h"
#include "daemon/port/cluster/node_list.h"
#include "protocol/node_set.h"

#define FENCER_TIMEOUT_NS (300 * CORE_NS_PER_S)
#define FENCER_RETRY_NS	  (10 * CORE_NS_PER_S)
#define FENCER_RANK_NS	  (20 * CORE_NS_PER_S)

struct fencer_config {
	struct fence_program program;
	uint64_t delay_ns; /* for a lost node to return */
	uint64_t rank_ns;  /* further delay for each node that tries first */
	bool is_checked;   /* a previous daemon has passed the check, and its mirrors are still active */
};

struct fencer;

struct fencer *fencer_new(const struct port_config *port, const struct fencer_config *config, node_id_t node);
void fencer_free(struct fencer *fencer); /* NULL is allowed */

void fencer_set_nodes(struct fencer *fencer, const struct listed_nodes *nodes);

/* The nodes outside corosync's ring. None counts as lost without quorum. */
void fencer_set_lost(struct fencer *fencer, node_set_t lost);

/* EFFECT_FENCE_*. A probe is ignored. */
void fencer_perform(struct fencer *fencer, const struct effect *effect);

/* As fence_call_trouble(). */
const char *fencer_trouble(struct fencer *fencer);

#endif
