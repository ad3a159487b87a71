/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Check 5, for a source change that no administrator has asked for: it suspends a node's mirror for at most 5 s. */
#include "tests/sim/causes.h"
#include "tests/sim/sim.h"

#define PAUSE_MAX_NS (5 * SECOND)
#define NOTICE_NS    (3 * SECOND) /* until a heartbeat has met a fault */

/* Before the leader suspends, it reads the superblocks, and stores its proposal with up to two heartbeats after the current one. */
#define PROPOSAL_REQUESTS 10

static void note_commands(struct sim *sim, unsigned mirror)
{
	for (const struct sim_node *node = &sim->nodes[1]; node <= &sim->nodes[sim->node_count]; node++)
		for (const struct sim_command *each = node->commands; each < node->commands + SIM_COMMANDS;
		     each++)
			if (each->token != 0 && each->type == CONTROL_SET_SOURCE && each->mirror == mirror)
				sim->mirrors[mirror].source_command_ns = sim->now_ns;
}

/* From then on, something may have affected a ballot for which a node has suspended at `pause_ns`. */
static uint64_t ballot_begin_ns(const struct sim *sim, unsigned mirror, uint64_t pause_ns)
{
	return sim_before(pause_ns,
			  NOTICE_NS + PROPOSAL_REQUESTS *
					  slow_legs_lag_ns(sim, mirror, sim_before(pause_ns, NOTICE_NS)));
}

void move_pause_helper_runs(struct sim *sim, struct sim_device *device, unsigned mirror)
{
	if (device->move_pause_ns != 0 || !device->helpers->plan.suspended ||
	    !truth_label(sim, mirror)->proposal.moves_source)
		return;
	note_commands(sim, mirror);
	if (sim->mirrors[mirror].source_command_ns < ballot_begin_ns(sim, mirror, sim->now_ns))
		device->move_pause_ns = sim->now_ns;
}

static bool has_other_fault(struct sim *sim, uint64_t since_ns)
{
	for (unsigned node = 1; node <= sim->node_count; node++)
		if (sim->nodes[node].cluster != CLUSTER_SPARE && disturbance_of_node(sim, node, since_ns))
			return true;
	return sim->group_fault_ns >= since_ns;
}

/* The failure of a leg replaces the ballot, and has no such limit. */
static bool has_leg_failure(struct sim *sim, unsigned mirror)
{
	for (unsigned leg = 0; leg < LEGS; leg++) {
		const struct sim_disk *disk = truth_disk(sim, mirror, leg);

		if (disk != NULL && causes_may_fail_leg(disk))
			return true;
	}
	return false;
}

static void judge(struct sim *sim, unsigned node, unsigned mirror)
{
	struct sim_device *device = &sim->nodes[node].devices[mirror];
	uint64_t since_ns;

	if (device->move_pause_ns == 0 || device->move_pause_ns >= sim_before(sim->now_ns, PAUSE_MAX_NS))
		return;
	since_ns = ballot_begin_ns(sim, mirror, device->move_pause_ns);
	if (!excuse_if(sim, EXCUSE_PAUSE_FAULT, has_other_fault(sim, since_ns)) &&
	    !excuse_if(sim, EXCUSE_PAUSE_NEW_LAG, sim->mirrors[mirror].lag_changed_ns >= since_ns) &&
	    !excuse_if(sim, EXCUSE_PAUSE_LEG_FAILURE, has_leg_failure(sim, mirror)))
		sim_fail(sim, 5, "node %u: an automatic source change has suspended %s for over 5 s", node,
			 sim->mirrors[mirror].name);
	device->move_pause_ns = NEVER;
}

void move_pause_resumed(struct sim *sim, unsigned node, unsigned mirror)
{
	judge(sim, node, mirror);
	sim->nodes[node].devices[mirror].move_pause_ns = 0;
}

void move_pause_look(struct sim *sim, unsigned mirror)
{
	note_commands(sim, mirror);
	for (unsigned node = 1; node <= sim->node_count; node++)
		judge(sim, node, mirror);
}
