/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which legs are local to which nodes, and which site should continue when the sites lose each other. Safety depends on neither. */
#ifndef DAEMON_CORE_MANAGED_LEGS_SITES_H
#define DAEMON_CORE_MANAGED_LEGS_SITES_H

#include "daemon/core/managed/metadata/context.h"
#include "daemon/core/managed/status.h"

struct sites {
	/* Unable to serve the mirror, by their last complete report. The replica forgets that in a partition. */
	node_set_t inactive;
};

void sites_note_reports(struct sites *sites, const struct context *context);

leg_set_t sites_local_legs(const struct context *context, node_id_t node);

/* The nodes whose site has a leg of this mirror, but none with all data. */
node_set_t sites_nodes_without_data(const struct context *context);

/*
 * The leg in sync whose site would win the quorum now; LEGS if no member is at the site of one. `without_data` is the result of the
 * previous function for the other mirrors.
 */
unsigned sites_favoured_leg(const struct context *context, node_set_t without_data);

/* The source does not leave the site that wins a tie, nor one with active nodes for one without. */
leg_set_t sites_possible_sources(const struct context *context);

/* What this node's site could do alone. The disks of the `hung` legs do not answer. */
enum site_state sites_state(const struct sites *sites, const struct context *context, leg_set_t hung);

#endif
