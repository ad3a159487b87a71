/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which faults have touched a node or a disk lately. The checks excuse a wait, an error or an expulsion only by these. */
#include "tests/sim/sim.h"

#define REMEMBERED_NS (30 * SECOND) /* for which a daemon may act on an error */

static bool is_member(struct sim *sim, const struct sim_disk *disk)
{
	const struct superblock *truth = truth_label(sim, disk->mirror);

	for (unsigned leg = 0; leg < LEGS; leg++)
		if (truth->legs[leg].state != LEG_OUT && truth_disk(sim, disk->mirror, leg) == disk)
			return true;
	return false;
}

/* The node has had an error from the disk, or has had to wait for it, at or after that time. */
bool disturbance_of_disk(const struct sim *sim, const struct sim_disk *disk, unsigned node, uint64_t since_ns)
{
	return (disk->error_ns[node] != 0 && disk->error_ns[node] >= since_ns) ||
	       (disk->hang_ns[node] != 0 && disk->hang_ns[node] >= since_ns) || disk_is_broken(disk, node) ||
	       disk_hangs(sim, disk, node) || disk->wrong;
}

/* A disk that has left can still hold a request of the node, but its errors no longer matter. */
bool disturbance_of_mirror(struct sim *sim, unsigned mirror, unsigned node, uint64_t since_ns)
{
	for (const struct sim_disk *disk = &sim->disks[sim_first_disk(sim, mirror)];
	     disk < &sim->disks[sim_first_disk(sim, mirror + 1)]; disk++)
		if (disturbance_of_disk(sim, disk, node, since_ns) &&
		    (is_member(sim, disk) || disk->hang_ns[node] >= since_ns))
			return true;
	return sim->nodes[node].hung_until_ns >= since_ns;
}

/* Earlier faults have been dealt with, because each node that writes has completed a write well after them. */
uint64_t disturbance_horizon_ns(const struct sim *sim, unsigned mirror)
{
	uint64_t oldest_ns = NEVER;

	for (unsigned node = 1; node <= sim->node_count; node++) {
		uint64_t served_ns = sim->nodes[node].devices[mirror].served_ns;

		if (served_ns != 0 && served_ns < oldest_ns)
			oldest_ns = served_ns;
	}
	return sim_before(oldest_ns == NEVER ? 0 : oldest_ns, REMEMBERED_NS);
}

/* Some node has a reason to request the failure of this disk. */
bool disturbance_may_fail_leg(const struct sim *sim, const struct sim_disk *disk)
{
	uint64_t since_ns = disturbance_horizon_ns(sim, disk->mirror);

	for (unsigned node = 1; node <= sim->node_count; node++)
		if (disturbance_of_disk(sim, disk, node, since_ns) || disk->shown_ns[node] >= since_ns)
			return true;
	return disk->broken_ns >= since_ns || disk->salvaged_ns >= since_ns || disk->dismissed_ns >= since_ns;
}

bool disturbance_of_daemon(const struct sim_node *node, uint64_t since_ns)
{
	return node->core == NULL || node->started_ns >= since_ns || node->paused_until_ns >= since_ns;
}

bool disturbance_of_node(struct sim *sim, unsigned node, uint64_t since_ns)
{
	for (unsigned i = 1; i <= sim_disk_count(sim); i++)
		if (disturbance_of_disk(sim, &sim->disks[i], node, since_ns))
			return true;
	return disturbance_of_daemon(&sim->nodes[node], since_ns) ||
	       sim->nodes[node].hung_until_ns >= since_ns || sim->nodes[node].table_error_ns >= since_ns;
}
