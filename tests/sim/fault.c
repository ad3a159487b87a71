/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What goes wrong, and comes back. */
#include <errno.h>
#include <string.h>

#include "tests/sim/script.h"
#include "tests/sim/sim.h"

static const char *const names[FAULT_KINDS] = {"kill",	    "pause", "node",	"partition", "corosync",
					       "power",	    "disk",  "sector",	"metadata",  "table",
					       "socket",    "life",  "mistake", "rollback",  "clone",
					       "overwrite", "hang"};

#define PATHS_LOST_NS (240 * SECOND)

/* fault_do() does not choose these. */
#define MODES                                                                                                \
	(1u << FAULT_TABLE | 1u << FAULT_SOCKET | 1u << FAULT_LIFE | 1u << FAULT_MISTAKE |                   \
	 WRONG_DISK_FAULTS | 1u << FAULT_HANG)

const char *fault_name(enum fault_kind kind)
{
	return names[kind];
}

/* "kill,node", "all" (but mistakes, wrong disks and hangs), "none". */
int fault_parse(const char *list, uint32_t *ret_mask)
{
	*ret_mask = 0;
	if (!strcmp(list, "none"))
		return 0;
	if (!strcmp(list, "all")) {
		*ret_mask = (1u << FAULT_MISTAKE) - 1;
		return 0;
	}
	while (*list) {
		size_t length = strcspn(list, ",");
		unsigned kind = 0;

		while (kind < FAULT_KINDS &&
		       (strlen(names[kind]) != length || strncmp(names[kind], list, length)))
			kind++;
		if (kind == FAULT_KINDS)
			return -EINVAL;
		*ret_mask |= 1u << kind;
		list += length + (list[length] == ',');
	}
	return 0;
}

static void next_fault(struct sim *sim)
{
	sim_plan(sim, SIM_FAULT, 0, sim_between(sim, 5 * MS, sim_chance(sim, 30) ? 200 * MS : 8 * SECOND));
}

void fault_start(struct sim *sim)
{
	if (sim->options.faults & ~MODES)
		sim_plan(sim, SIM_FAULT, 0, sim_between(sim, SECOND, 12 * SECOND));
	if (sim->options.faults >> FAULT_HANG & 1)
		sim_plan(sim, SIM_DISK_HANG, 0, sim_between(sim, 100 * MS, 4 * SECOND));
}

/* --- daemons, nodes, the network --- */

static void daemon_kill(struct sim *sim, unsigned node)
{
	if (!sim->nodes[node].core)
		return;
	if (sim_chance(sim, 25)) {
		sim->nodes[node].kill_at_io = true;
	} else if (sim_chance(sim, 50)) {
		sim->nodes[node].kill_after = (unsigned)sim_between(sim, 1, 12);
	} else {
		if (sim_chance(sim, 60))
			tables_hand_over(sim, node);
		host_daemon_kill(sim, node);
		sim_plan(sim, SIM_DAEMON_START, node,
			 sim_between(sim, 10 * MS, sim_chance(sim, 50) ? SECOND : 20 * SECOND));
	}
}

static void daemon_pause(struct sim *sim, unsigned node)
{
	uint64_t ns = sim_between(sim, MS, sim_chance(sim, 30) ? 40 * SECOND : SECOND);

	if (!sim->nodes[node].core)
		return;
	sim_trace(sim, node, "the daemon stands still for %.3f s", (double)ns / 1e9);
	/* What waits for the end of a longer pause must not be overtaken. */
	if (sim->nodes[node].paused_until_ns < sim->now_ns + ns)
		sim->nodes[node].paused_until_ns = sim->now_ns + ns;
}

static void node_kill(struct sim *sim, unsigned node)
{
	if (!sim->nodes[node].up)
		return;
	host_die(sim, node);
	if (!sim->options.script)
		sim_plan(sim, SIM_NODE_BOOT, node, sim_between(sim, 200 * MS, 30 * SECOND));
}

void fault_split(struct sim *sim, uint32_t nodes)
{
	for (unsigned node = 1; node <= sim->node_count; node++)
		sim->nodes[node].component = nodes >> node & 1;
	sim_trace(sim, 0, nodes ? "the network splits" : "the network is whole again");
	group_reform_soon(sim, sim->token_ns + sim_between(sim, 50 * MS, 2 * SECOND));
}

static void corosync_restart(struct sim *sim, unsigned node)
{
	if (!sim->nodes[node].up || !sim->nodes[node].corosync_up)
		return;
	sim_trace(sim, node, "corosync stops");
	group_stop(sim, node);
	sim_plan(sim, SIM_COROSYNC_START, node, sim_between(sim, 100 * MS, 10 * SECOND))->a = sim->nodes[node]
												  .life;
}

void fault_power_cut(struct sim *sim)
{
	sim_trace(sim, 0, "power fails");
	for (unsigned node = 1; node <= sim->node_count; node++)
		node_kill(sim, node);
	disk_power_cut(sim);
	users_power_cut(sim);
}

/* --- disks --- */

void fault_disk(struct sim *sim, unsigned number, uint32_t nodes)
{
	struct sim_disk *disk = &sim->disks[number];

	disk->broken = nodes;
	disk->troubled |= nodes != 0;
	disk_cache_left(disk, nodes);
	if (!nodes)
		disk->unflushable = disk->flush_fails_once = 0;
	sim->mirrors[disk->mirror].fault_ns = sim->now_ns;
	sim_trace(sim, 0, nodes ? "disk %u fails (nodes %x)" : "disk %u is well again", number, nodes >> 1);
}

void fault_hang(struct sim *sim, unsigned number, uint32_t nodes)
{
	sim->disks[number].hung = nodes;
	sim->disks[number].hung_until_ns = NEVER;
	sim_trace(sim, 0, "disk %u hangs (nodes %x)", number, nodes >> 1);
}

/* A disk has lost something, or is about to: a mirror does not bear that its other disk fails meanwhile. */
bool fault_must_stay(const struct sim *sim, const struct sim_disk *disk)
{
	for (unsigned i = 1; i <= sim->mirror_count * 3; i++) {
		const struct sim_disk *other = &sim->disks[i];

		if (other != disk && other->mirror == disk->mirror &&
		    ((other->wrong && other == sim->incident.disk) ||
		     (other->forgetful && other->unflushable) || disk_has_lost(other)))
			return true;
	}
	return false;
}

/* What an earlier fault of the other disk has left, the kernel may know alone. */
static bool is_first_trouble(const struct sim *sim, const struct sim_disk *disk)
{
	for (unsigned i = 1; i <= sim->mirror_count * 3; i++)
		if (&sim->disks[i] != disk && sim->disks[i].mirror == disk->mirror && sim->disks[i].troubled)
			return false;
	return true;
}

static void disk_break(struct sim *sim, unsigned node)
{
	unsigned number = (unsigned)sim_between(sim, 1, sim->mirror_count * 3);
	uint32_t nodes = sim_chance(sim, 40) ? UINT32_MAX : UINT32_C(1) << node;

	if (fault_must_stay(sim, &sim->disks[number]))
		return;
	if (sim_chance(sim, 30))
		nodes |= (uint32_t)sim_random(sim); /* a site */
	if (sim_chance(sim, 10)) {
		sim->disks[number].flush_fails_once = nodes;
		sim->disks[number].troubled = true;
		sim_trace(sim, 0, "the next flush of disk %u fails (nodes %x)", number, nodes >> 1);
	} else if (sim_chance(sim, 20)) {
		sim->disks[number].unflushable = nodes;
		sim->disks[number].troubled = true;
		sim->disks[number].forgetful = is_first_trouble(sim, &sim->disks[number]) &&
					       sim_chance(sim, 50);
		sim_trace(sim, 0, "disk %u cannot be flushed (nodes %x)", number, nodes >> 1);
	} else {
		fault_disk(sim, number, nodes);
	}
	sim_plan(sim, SIM_DISK_MEND, 0,
		 sim_chance(sim, 70) ? sim_between(sim, 10 * MS, 5 * SECOND)
				     : sim_between(sim, 5 * SECOND, 60 * SECOND))
	    ->a = number;
}

/* The hang ends without an error, as when the paths of a queueing multipath map return. */
static void disk_hang(struct sim *sim)
{
	struct sim_disk *disk = &sim->disks[sim_between(sim, 1, sim->mirror_count * 3)];
	uint64_t duration_ns = sim_between(sim, SECOND, 25 * SECOND);

	if (sim->settling)
		return;
	disk->hung = sim_chance(sim, 40) ? UINT32_MAX : UINT32_C(1) << sim_between(sim, 1, sim->node_count);
	disk->hung_until_ns = sim->now_ns + duration_ns;
	sim->mirrors[disk->mirror].fault_ns = sim->now_ns;
	sim_trace(sim, 0, "disk %u hangs for %.3f s (nodes %x)", disk->number, (double)duration_ns / 1e9,
		  disk->hung >> 1);
	sim_plan(sim, SIM_DISK_HANG, 0, duration_ns + sim_between(sim, 2 * SECOND, 6 * SECOND));
}

/* One of the legs only: what neither has is lost. */
static void sector_break(struct sim *sim)
{
	unsigned mirror = (unsigned)sim_below(sim, sim->mirror_count), leg = (unsigned)sim_below(sim, LEGS);
	unsigned watched = (unsigned)sim_below(sim, sim->mirrors[mirror].watched_count);
	struct sim_disk *disk = truth_disk(sim, mirror, leg), *other = truth_disk(sim, mirror, 1 - leg);
	const struct superblock *label = truth_label(sim, mirror);

	if (!disk || !other || label->legs[0].state != LEG_GOOD || label->legs[1].state != LEG_GOOD ||
	    other->blocks[watched][0].unreadable || fault_must_stay(sim, disk))
		return;
	disk->blocks[watched][0].unreadable = disk->troubled = true;
	/* A write of a dead node that was read there, and had reached no other leg, is lost with it. */
	sim->mirrors[mirror].expected[watched][0].seen_on = 0;
	sim_trace(sim, 0, "disk %u: region %u has a block that cannot be read", disk->number,
		  sim->mirrors[mirror].watched[watched]);
}

/* Any block but those of the superblocks: mirrorlogd(8) lists them as a limit. */
static void metadata_break(struct sim *sim)
{
	struct sim_disk *disk = &sim->disks[sim_between(sim, 1, (uint64_t)sim->mirror_count * 3)];

	if (fault_must_stay(sim, disk) || disk->bad_bytes)
		return;
	disk->bad_bytes = sim_chance(sim, 20)
			      ? sim_between(sim, (uint64_t)BLOCKS_PER_NODE * 24, SUPERBLOCKS_MAX - 1) *
				    BLOCK_BYTES
			      : sim_between(sim, HEADERS_BLOCK, disk->metadata_bytes / BLOCK_BYTES - 1) *
				    BLOCK_BYTES;
	disk->troubled = true;
	sim_trace(sim, 0, "disk %u: metadata block %llu cannot be read", disk->number,
		  (unsigned long long)disk->bad_bytes / BLOCK_BYTES);
}

/* --- events --- */

static void fault_do(struct sim *sim)
{
	unsigned node = (unsigned)sim_between(sim, 1, sim->node_count), kind;

	if (sim->settling)
		return;
	next_fault(sim);
	do
		kind = (unsigned)sim_below(sim, FAULT_ROLLBACK);
	while (!((sim->options.faults & ~MODES) >> kind & 1));
	switch ((enum fault_kind)kind) {
	case FAULT_KILL:
		for (uint64_t times = sim_chance(sim, 20) ? sim->node_count : 1; times; times--) {
			daemon_kill(sim, node);
			node = node % sim->node_count + 1;
		}
		break;
	case FAULT_PAUSE: daemon_pause(sim, node); break;
	case FAULT_NODE:
		if (sim_chance(sim, 50))
			sim->nodes[node].die_at_write = true;
		else
			node_kill(sim, node);
		break;
	case FAULT_PARTITION:
		fault_split(sim, (uint32_t)sim_random(sim));
		sim_plan(sim, SIM_HEAL, 0, sim_between(sim, 100 * MS, 40 * SECOND));
		break;
	case FAULT_COROSYNC: corosync_restart(sim, node); break;
	case FAULT_POWER:
		if (sim_chance(sim, 30))
			fault_power_cut(sim);
		break;
	case FAULT_DISK: disk_break(sim, node); break;
	case FAULT_SECTOR: sector_break(sim); break;
	case FAULT_METADATA: metadata_break(sim); break;
	default: break;
	}
}

void fault_event(struct sim *sim, const struct sim_event *event)
{
	struct sim_node *node = &sim->nodes[event->node];

	switch (event->type) {
	case SIM_FAULT: fault_do(sim); break;
	case SIM_NODE_DIE: node_kill(sim, event->node); break;
	case SIM_NODE_BOOT:
		if (!node->up)
			host_boot(sim, event->node);
		break;
	case SIM_HEAL: fault_split(sim, 0); break;
	case SIM_COROSYNC_START:
		if (node->up && node->life == event->a && !node->corosync_up)
			group_start(sim, event->node);
		break;
	case SIM_DISK_HANG: disk_hang(sim); break;
	case SIM_DISK_QUEUES: sim->disks[event->a].unqueued &= ~(UINT32_C(1) << event->node); break;
	case SIM_DISK_MEND: fault_disk(sim, (unsigned)event->a, 0); break;
	default: break;
	}
}

/* One node cannot reach one leg, and another node, if there is one, not the other leg. Nothing else is wrong: who can go on
 * must do so. */
static void paths_lose(struct sim *sim)
{
	unsigned mirror = (unsigned)sim_below(sim, sim->mirror_count);
	unsigned node = (unsigned)sim_between(sim, 1, sim->node_count);

	for (unsigned leg = 0; leg < LEGS && leg < sim->node_count; leg++) {
		struct sim_disk *disk = truth_disk(sim, mirror, leg);

		if (disk && !fault_must_stay(sim, disk)) {
			fault_disk(sim, disk->number, UINT32_C(1) << node);
			sim->users_until_ns = sim->now_ns + PATHS_LOST_NS;
			sim_plan(sim, SIM_DISK_MEND, 0, PATHS_LOST_NS)->a = disk->number;
		}
		node = node % sim->node_count + 1;
	}
}

void fault_break_legs(struct sim *sim)
{
	for (unsigned mirror = 0; mirror < sim->mirror_count; mirror++)
		for (unsigned leg = 0; leg < LEGS; leg++) {
			const struct sim_disk *disk = truth_disk(sim, mirror, leg);

			if (disk && !fault_must_stay(sim, disk) && sim_chance(sim, 60))
				fault_disk(sim, disk->number,
					   sim_chance(sim, 30) ? UINT32_MAX : (uint32_t)sim_random(sim));
		}
}

/* What is planned to come back still does, at its time. */
void fault_end(struct sim *sim)
{
	sim_trace(sim, 0, "no more faults");
	sim->settling = true;
	sim->settle_until_ns = sim->now_ns + SETTLE_NS;
	for (unsigned node = 1; node <= sim->node_count; node++) {
		sim->nodes[node].kill_after = 0;
		sim->nodes[node].kill_at_io = sim->nodes[node].die_at_write = false;
	}
	fault_split(sim, 0);
	/* What a leg alone has, and cannot read, nobody could ever copy. */
	for (unsigned i = 1; i <= sim->mirror_count * 3; i++) {
		fault_disk(sim, i, 0);
		sim->disks[i].bad_bytes = 0;
		for (unsigned k = 0; k < SIM_WATCHED * SIM_BLOCKS; k++)
			sim->disks[i].blocks[k / SIM_BLOCKS][k % SIM_BLOCKS].unreadable = false;
	}
	if (sim->options.faults >> FAULT_DISK & 1 && sim_chance(sim, 25))
		paths_lose(sim);
}
