/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which faults have touched a node or a disk lately. The checks excuse a wait or an expulsion only by these. */
#include "tests/sim/sim.h"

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
