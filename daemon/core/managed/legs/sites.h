/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Which legs are local to which nodes, and which site should continue when the sites lose contact with each
 * other. The safety of the data depends on neither answer.
 */
#ifndef DAEMON_CORE_MANAGED_LEGS_SITES_H
#define DAEMON_CORE_MANAGED_LEGS_SITES_H

#include "daemon/core/managed/metadata/context.h"
#include "daemon/core/managed/status.h"

struct sites {
	/*
	 * The nodes that could not serve the mirror, according to what each has last broadcast. They are
	 * remembered here because the daemons discard what a node has broadcast when a partition cuts that
	 * node off.
	 */
	node_set_t inactive;
};

void sites_note_reports(struct sites *sites, const struct context *context);

leg_set_t sites_local_legs(const struct context *context, node_id_t node);

/* The nodes whose site has a leg of this mirror, but none with all data. */
node_set_t sites_nodes_without_data(const struct context *context);

/*
 * Returns the leg in sync whose site would win the quorum if the sites lost contact now; LEGS if no node of
 * the CPG group is at the site of a leg in sync. `without_data` has the nodes whose site has a leg of another
 * mirror, but none with all of that mirror's data.
 */
unsigned sites_favoured_leg(const struct context *context, node_set_t without_data);

/*
 * Returns the legs that, as far as the sites are concerned, may become the source in place of a slow one. If
 * the source is at the site that the setting `tie-leg` favours, it stays at that site. And it does not move
 * from a site with active nodes to a site without any.
 */
leg_set_t sites_possible_sources(const struct context *context);

/*
 * Returns whether this node's site could continue without the other sites. `hung` has the legs whose disks do
 * not answer.
 */
enum site_state sites_state(const struct sites *sites, const struct context *context, leg_set_t hung);

#endif
