/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "tests/sim/machines.h"

#include <string.h>

void machines_setup(struct sim *sim, unsigned spares)
{
	sim->node_lists[CLUSTER_HOME] = node_set_up_to(sim->node_count);
	sim->node_count += spares;
	sim->has_spares = spares > 0;
	for (unsigned number = 1; number <= sim->node_count; number++) {
		struct sim_node *node = &sim->nodes[number];

		node->id = node->node_id = number;
		node->machine_id = 1000 + number;
		node->first_boot = (uint64_t)number * BOOTS_MAX;
		node->stays_off = number > sim->node_count - spares;
		node->cluster = node->stays_off ? CLUSTER_SPARE : CLUSTER_HOME;
	}
}

/* --- queries --- */

unsigned machines_owner(const struct sim *sim, unsigned asker, node_id_t id)
{
	for (unsigned number = 1; number <= sim->node_count; number++)
		if (sim->nodes[number].node_id == id &&
		    sim->nodes[number].cluster == sim->nodes[asker].cluster)
			return number;
	return 0;
}

unsigned machines_running(const struct sim *sim, uint64_t boot)
{
	uint64_t number = boot / BOOTS_MAX;

	return number <= sim->node_count && sim->nodes[number].up && sim->nodes[number].boot == boot
		   ? (unsigned)number
		   : 0;
}

node_mask_t machines_of(const struct sim *sim, enum sim_cluster cluster)
{
	node_mask_t machines = 0;

	for (unsigned number = 1; number <= sim->node_count; number++)
		if (sim->nodes[number].cluster == cluster)
			machines |= mask_of(number);
	return machines;
}

bool machines_is_listed(const struct sim *sim, unsigned asker, node_id_t id)
{
	return node_set_has(sim->node_lists[sim->nodes[asker].cluster], id);
}

unsigned machines_listed_count(const struct sim *sim, unsigned asker)
{
	return node_set_count(sim->node_lists[sim->nodes[asker].cluster]);
}

bool machines_is_foreign_boot(const struct sim *sim, unsigned owner, uint64_t boot)
{
	return boot / BOOTS_MAX <= sim->node_count &&
	       (boot / BOOTS_MAX != owner || boot < sim->nodes[owner].first_boot);
}

bool machines_is_forgotten(const struct sim *sim, unsigned number)
{
	for (const struct sim_node *node = &sim->nodes[1]; node <= &sim->nodes[sim->node_count]; node++)
		if (corosync_ring_has(node->corosync, number))
			return false;
	return !sim->nodes[number].up;
}

struct input *machines_node_list(const struct sim *sim, unsigned asker)
{
	struct input *input = host_input(EVENT_NODE_LIST, 0, SIM_NODES * sizeof(node_id_t));
	node_id_t *ids = (node_id_t *)input->more;

	input->event.node_list.nodes = ids;
	NODE_FOREACH (id, sim->node_lists[sim->nodes[asker].cluster])
		ids[input->event.node_list.count++] = id;
	return input;
}

/* --- changes --- */

/* All nodes reload corosync.conf at once. */
static void put_in_list(struct sim *sim, const struct sim_node *changed, bool is_listed)
{
	if (machines_is_listed(sim, changed->id, changed->node_id) == is_listed)
		return;
	node_set_put(&sim->node_lists[changed->cluster], changed->node_id, is_listed);
	for (struct sim_node *node = &sim->nodes[1]; node <= &sim->nodes[sim->node_count]; node++)
		if (node->cluster == changed->cluster && node->core != NULL)
			host_post(sim, node->id, machines_node_list(sim, node->id), &node->cpg_channel_ns,
				  MS);
	group_reform_soon(sim, 10 * MS);
}

static void begin_identity(struct sim_node *node)
{
	node->first_boot = (uint64_t)node->id * BOOTS_MAX + node->life + 1;
}

void machines_install(struct sim *sim, unsigned number)
{
	struct sim_node *node = &sim->nodes[number];

	sim_trace(sim, number, "machine: is installed");
	node->machine_id = 1000 + sim_number(sim);
	memset(node->records, 0, sizeof(node->records));
	begin_identity(node);
}

void machines_clone(struct sim *sim, unsigned number, unsigned original)
{
	struct sim_node *node = &sim->nodes[number];

	sim_trace(sim, number, "machine: is cloned from machine %u", original);
	node->machine_id = sim->nodes[original].machine_id;
	memcpy(node->records, sim->nodes[original].records, sizeof(node->records));
	begin_identity(node);
}

void machines_enlist(struct sim *sim, unsigned number, enum sim_cluster cluster, node_id_t id)
{
	struct sim_node *node = &sim->nodes[number];
	unsigned former;

	sim_trace(sim, number, "machine: becomes node %u%s", id,
		  cluster == CLUSTER_HOME ? "" : " of the other cluster");
	node->cluster = cluster;
	node->node_id = NODE_NONE;
	former = machines_owner(sim, number, id);
	if (former != 0)
		sim->nodes[former].cluster = CLUSTER_SPARE;
	node->node_id = id;
	node->fenced_boot = node->boot;
	begin_identity(node);
	put_in_list(sim, node, true);
}

void machines_retire(struct sim *sim, unsigned number)
{
	sim_trace(sim, number, "machine: is retired");
	put_in_list(sim, &sim->nodes[number], false);
	sim->nodes[number].cluster = CLUSTER_SPARE;
}

void machines_cut_off(struct sim *sim, unsigned number)
{
	struct sim_node *node = &sim->nodes[number];

	sim_trace(sim, number, "machine: is cut off, and cannot be fenced");
	sim->node_lists[CLUSTER_CUT_OFF] = sim->node_lists[node->cluster];
	node->cluster = CLUSTER_CUT_OFF;
	node->cut_off_ns = sim->now_ns;
	group_reform_soon(sim, sim->token_ns + sim_between(sim, 50 * MS, 2 * SECOND));
}

void machines_reconnect(struct sim *sim, unsigned number)
{
	sim_trace(sim, number, "machine: is connected again");
	sim->nodes[number].cluster = CLUSTER_HOME;
	group_reform_soon(sim, sim_between(sim, 50 * MS, 2 * SECOND));
}
