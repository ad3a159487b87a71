/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What goes wrong, and comes back. */
#include <errno.h>
#include <string.h>

#include "tests/sim/model.h"
#include "tests/sim/script.h"
#include "tests/sim/sim.h"

static const char *const names[FAULT_KINDS] = {"kill",	 "pause",   "node",	"partition", "corosync",
					       "power",	 "disk",    "sector",	"metadata",  "hang",
					       "slow",	 "clock",   "cache",	"ballot",    "table",
					       "helper", "socket",  "life",	"record",    "lag",
					       "damage", "mistake", "rollback", "clone",     "overwrite"};

#define PATHS_LOST_NS (240 * SECOND)
#define HOUR_S	      3600
#define YEAR_S	      (INT64_C(365) * 24 * HOUR_S)

/* The kinds that strike at one moment. The others are modes of a run. */
#define EVENTS ((1u << FAULT_BALLOT) - 1)

static bool is_enabled(const struct sim *sim, enum fault_kind kind)
{
	return (sim->options.faults >> kind & 1) != 0;
}

const char *fault_name(enum fault_kind kind)
{
	return names[kind];
}

/* "kill,node", "all" (but mistakes and wrong disks), "none". */
int fault_parse(const char *list, uint32_t *ret_mask)
{
	*ret_mask = 0;
	if (!strcmp(list, "none"))
		return 0;
	if (!strcmp(list, "all")) {
		*ret_mask = (1u << FAULT_MISTAKE) - 1;
		return 0;
	}
	return fault_parse_names(list, names, FAULT_KINDS, ret_mask);
}

int fault_parse_names(const char *list, const char *const *kinds, unsigned count, uint32_t *ret_mask)
{
	*ret_mask = 0;
	while (*list) {
		size_t length = strcspn(list, ",");
		unsigned kind = 0;

		while (kind < count && (strlen(kinds[kind]) != length || strncmp(kinds[kind], list, length)))
			kind++;
		if (kind == count)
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

static void clock_step(struct sim *sim, unsigned node)
{
	int64_t range_s = sim_chance(sim, 50) ? 10 : sim_chance(sim, 70) ? HOUR_S : 50 * YEAR_S;

	sim->nodes[node].clock_skew_s = (int64_t)sim_below(sim, 2 * (uint64_t)range_s) - range_s;
	sim_trace(sim, node, "the clock is off by %lld s", (long long)sim->nodes[node].clock_skew_s);
}

void fault_start(struct sim *sim)
{
	static const unsigned aim_percents[] = {0, 3, 10, 30};

	if (sim->options.faults & EVENTS)
		sim_plan(sim, SIM_FAULT, 0, sim_between(sim, SECOND, 12 * SECOND));
	if (is_enabled(sim, FAULT_BALLOT))
		sim->aim_percent = aim_percents[sim_below(sim, sizeof(aim_percents) / sizeof(*aim_percents))];
	for (unsigned node = 1; node <= sim->node_count && is_enabled(sim, FAULT_CLOCK); node++)
		if (sim_chance(sim, 60))
			clock_step(sim, node);
}

/* --- daemons, nodes, the network --- */

static bool admits(struct sim *sim, enum fault_kind kind, node_mask_t nodes, const struct sim_disk *disk)
{
	return model_admits_stop(sim, names[kind], nodes, disk);
}

void fault_lose_socket(struct sim *sim, unsigned node)
{
	sim->socket_kept = false;
	host_daemon_kill(sim, node);
	sim->socket_kept = true;
}

static void restart_later(struct sim *sim, unsigned node)
{
	sim_plan(sim, SIM_DAEMON_START, node,
		 sim_between(sim, 10 * MS, sim_chance(sim, 50) ? SECOND : 20 * SECOND));
}

/* Within the model, only these kills lose the socket. In an unrestricted run, all or none do. */
static void socket_lose(struct sim *sim, unsigned node)
{
	if (!sim->nodes[node].core || !model_awaits_lie(sim, FAULT_SOCKET, node, NULL))
		return;
	fault_lose_socket(sim, node);
	restart_later(sim, node);
}

static void daemon_kill(struct sim *sim, unsigned node)
{
	if (model_is_restricted(sim) && is_enabled(sim, FAULT_SOCKET) && sim_chance(sim, 30)) {
		socket_lose(sim, node);
		return;
	}
	if (!sim->nodes[node].core || !(sim->socket_kept ? admits(sim, FAULT_KILL, mask_of(node), NULL)
							 : model_admits_lie(sim, FAULT_SOCKET, node, NULL)))
		return;
	if (sim_chance(sim, 25)) {
		sim->nodes[node].kill_at_io = true;
	} else if (sim_chance(sim, 50)) {
		sim->nodes[node].kill_after = (unsigned)sim_between(sim, 1, 12);
	} else {
		if (sim_chance(sim, 60))
			tables_hand_over(sim, node);
		host_daemon_kill(sim, node);
		restart_later(sim, node);
	}
}

static void daemon_pause(struct sim *sim, unsigned node)
{
	uint64_t ns = sim_between(sim, MS, sim_chance(sim, 30) ? 40 * SECOND : SECOND);

	if (!sim->nodes[node].core || !admits(sim, FAULT_PAUSE, mask_of(node), NULL))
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

void fault_split(struct sim *sim, node_mask_t nodes)
{
	for (unsigned node = 1; node <= sim->node_count; node++)
		sim->nodes[node].component = nodes >> node & 1;
	sim_trace(sim, 0, nodes ? "the network splits" : "the network is whole again");
	group_reform_soon(sim, sim->token_ns + sim_between(sim, 50 * MS, 2 * SECOND));
}

static void corosync_restart(struct sim *sim, unsigned node)
{
	if (!sim->nodes[node].up || !sim->nodes[node].corosync->up ||
	    !admits(sim, FAULT_COROSYNC, mask_of(node), NULL))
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

void fault_disk(struct sim *sim, unsigned number, node_mask_t nodes)
{
	struct sim_disk *disk = &sim->disks[number];

	disk->broken = nodes;
	disk->troubled |= nodes != 0;
	disk_cache_left(disk, nodes);
	if (!nodes)
		disk->unflushable = disk->flush_fails_once = 0;
	sim_trace(sim, 0, nodes ? "disk %u fails (nodes %x)" : "disk %u is well again", number,
		  (unsigned)(nodes >> 1));
}

void fault_hang(struct sim *sim, unsigned number, node_mask_t nodes)
{
	sim->disks[number].hung = nodes;
	sim->disks[number].hung_until_ns = NEVER;
	sim->disks[number].no_multipath = false;
	sim_trace(sim, 0, "disk %u hangs (nodes %x)", number, (unsigned)(nodes >> 1));
}

/* Nothing is promised once a wrong disk is the only one left. */
bool fault_must_stay(const struct sim *sim, const struct sim_disk *disk)
{
	const struct sim_disk *other = sim->incident.disk;

	return other != NULL && other != disk && other->mirror == disk->mirror && other->wrong;
}

static node_mask_t choose_nodes(struct sim *sim, unsigned node)
{
	node_mask_t nodes = sim_chance(sim, 40) ? EVERY_NODE : mask_of(node);

	return sim_chance(sim, 30) ? nodes | sim_random(sim) : nodes; /* a site */
}

static void mend_later(struct sim *sim, const struct sim_disk *disk)
{
	sim_plan(sim, SIM_DISK_MEND, 0,
		 sim_chance(sim, 70) ? sim_between(sim, 10 * MS, 5 * SECOND)
				     : sim_between(sim, 5 * SECOND, 60 * SECOND))
	    ->a = disk->number;
}

static void flushes_break(struct sim *sim, struct sim_disk *disk, node_mask_t nodes, bool loses_cache)
{
	disk->unflushable = nodes;
	disk->troubled = true;
	disk->forgetful = loses_cache;
	sim_trace(sim, 0, "disk %u %s (nodes %x)", disk->number,
		  loses_cache ? "will lose its cache" : "cannot be flushed", (unsigned)(nodes >> 1));
}

static void disk_break(struct sim *sim, unsigned node, struct sim_disk *disk, bool loses_cache)
{
	node_mask_t nodes = choose_nodes(sim, node);

	if (fault_must_stay(sim, disk) || !(loses_cache ? model_awaits_lie(sim, FAULT_CACHE, 0, disk)
							: admits(sim, FAULT_DISK, nodes, disk)))
		return;
	if (loses_cache || sim_chance(sim, 10)) {
		flushes_break(sim, disk, nodes, loses_cache);
	} else if (sim_chance(sim, 10)) {
		disk->flush_fails_once = nodes;
		disk->troubled = true;
		sim_trace(sim, 0, "the next flush of disk %u fails (nodes %x)", disk->number,
			  (unsigned)(nodes >> 1));
	} else {
		fault_disk(sim, disk->number, nodes);
	}
	mend_later(sim, disk);
}

/* The hang ends without an error, as when the paths of a queueing multipath map return. */
static void disk_hang(struct sim *sim, unsigned node, struct sim_disk *disk)
{
	uint64_t duration_ns = sim_between(sim, SECOND, 25 * SECOND);
	node_mask_t nodes;

	if (disk->hung_until_ns > sim->now_ns || fault_must_stay(sim, disk))
		return;
	nodes = choose_nodes(sim, node);
	if (!admits(sim, FAULT_HANG, nodes, disk))
		return;
	disk->hung = nodes;
	disk->hung_until_ns = sim->now_ns + duration_ns;
	disk->no_multipath = sim_chance(sim, 40);
	sim_trace(sim, 0, "disk %u hangs for %.3f s (nodes %x)%s", disk->number, (double)duration_ns / 1e9,
		  (unsigned)(disk->hung >> 1), disk->no_multipath ? ", without multipath" : "");
}

static uint64_t slow_ns(struct sim *sim)
{
	return sim_between(sim, 100 * MS, sim_chance(sim, 50) ? 3 * SECOND : 30 * SECOND);
}

static void writes_slow_down(struct sim *sim, unsigned node)
{
	node_mask_t nodes = choose_nodes(sim, node);

	if (!admits(sim, FAULT_SLOW, nodes, NULL))
		return;
	for (struct sim_node *slow = &sim->nodes[1]; slow <= &sim->nodes[sim->node_count]; slow++)
		if (nodes >> slow->id & 1)
			*(sim_chance(sim, 70) ? &slow->slow_superblock_ns
					      : &slow->slow_metadata_ns) = slow_ns(sim);
}

static bool is_readable_elsewhere(struct sim *sim, const struct sim_disk *disk, unsigned watched)
{
	for (unsigned leg = 0; leg < LEGS; leg++) {
		const struct sim_disk *other = truth_disk(sim, disk->mirror, leg);

		if (other != NULL && other != disk &&
		    truth_label(sim, disk->mirror)->legs[leg].state == LEG_GOOD &&
		    !other->blocks[watched][0].unreadable)
			return true;
	}
	return false;
}

/* Never on all legs in sync: what none has is lost. */
bool fault_can_break_sector(struct sim *sim, const struct sim_disk *disk, unsigned watched)
{
	return truth_state_of(truth_label(sim, disk->mirror), disk) == LEG_GOOD &&
	       is_readable_elsewhere(sim, disk, watched) && !fault_must_stay(sim, disk);
}

void fault_break_sector(struct sim *sim, struct sim_disk *disk, unsigned watched)
{
	disk->blocks[watched][0].unreadable = disk->troubled = true;
	/* A write of a dead node that was read there, and had reached no other leg, is lost with it. */
	sim->mirrors[disk->mirror].expected[watched][0].seen_on = 0;
	sim_trace(sim, 0, "disk %u: region %u has a block that cannot be read", disk->number,
		  sim->mirrors[disk->mirror].watched[watched]);
}

static void sector_break(struct sim *sim)
{
	unsigned mirror = (unsigned)sim_below(sim, sim->mirror_count), leg = truth_random_leg(sim, mirror);
	unsigned watched = (unsigned)sim_below(sim, sim->mirrors[mirror].watched_count);
	struct sim_disk *disk = truth_disk(sim, mirror, leg);

	if (disk && fault_can_break_sector(sim, disk, watched) && admits(sim, FAULT_SECTOR, 0, disk))
		fault_break_sector(sim, disk, watched);
}

/* Most blocks are never read, so those that the nodes use are chosen more often. */
static uint64_t metadata_block(struct sim *sim, const struct sim_disk *disk)
{
	if (sim_chance(sim, 35))
		return sim_below(sim, (uint64_t)BLOCKS_PER_NODE * sim->node_count);
	if (sim_chance(sim, 40))
		return HEADERS_BLOCK + sim_below(sim, sim->node_count);
	if (sim_chance(sim, 20))
		return sim_below(sim, SUPERBLOCKS_MAX);
	return sim_between(sim, HEADERS_BLOCK, disk->metadata_bytes / BLOCK_BYTES - 1);
}

static void metadata_break(struct sim *sim)
{
	struct sim_disk *disk = &sim->disks[sim_between(sim, 1, sim_disk_count(sim))];

	if (fault_must_stay(sim, disk) || disk->has_bad_block ||
	    !model_awaits_lie(sim, FAULT_METADATA, 0, disk))
		return;
	disk_break_block(disk, metadata_block(sim, disk));
	sim_trace(sim, 0, "disk %u: metadata block %llu cannot be read", disk->number,
		  (unsigned long long)disk->bad_bytes / BLOCK_BYTES);
}

/* --- events --- */

static enum fault_kind choose_kind(struct sim *sim, uint32_t kinds)
{
	unsigned kind;

	do
		kind = (unsigned)sim_below(sim, FAULT_KINDS);
	while (!(kinds >> kind & 1));
	return (enum fault_kind)kind;
}

static void partition(struct sim *sim, node_mask_t nodes)
{
	if (!admits(sim, FAULT_PARTITION, nodes, NULL))
		return;
	fault_split(sim, nodes);
	sim_plan(sim, SIM_HEAL, 0, sim_between(sim, 100 * MS, 40 * SECOND));
}

/* These nodes lose every second leg, and all others the rest. */
static void storage_split(struct sim *sim, node_mask_t nodes, unsigned mirror)
{
	const struct superblock *label = truth_label(sim, mirror);
	unsigned count = leg_set_count(label->listed);

	if (!model_admits_stop(sim, "storage link", nodes, NULL))
		return;
	for (unsigned i = 0, first = (unsigned)sim_below(sim, count); i < count; i++, nodes = ~nodes) {
		const struct sim_disk *disk = truth_disk(sim, mirror,
							 superblock_leg_of(label, (first + i) % count));

		if (disk == NULL || fault_must_stay(sim, disk))
			continue;
		fault_disk(sim, disk->number, nodes);
		mend_later(sim, disk);
	}
}

/* With --legs, the storage link between two sites may be cut together with the network. */
static void sites_split(struct sim *sim, node_mask_t nodes, unsigned mirror)
{
	partition(sim, nodes);
	if (sim->options.legs && is_enabled(sim, FAULT_DISK) && sim_chance(sim, 25))
		storage_split(sim, nodes, mirror);
}

/* With --legs, further legs may be hit in the same moment, on the same node or on another. */
static void strike_disks(struct sim *sim, enum fault_kind kind, unsigned node, struct sim_disk *disk)
{
	while (disk != NULL) {
		if (kind == FAULT_HANG)
			disk_hang(sim, node, disk);
		else
			disk_break(sim, node, disk, kind == FAULT_CACHE);
		if (!sim->options.legs || !sim_chance(sim, 30))
			return;
		disk = truth_disk(sim, disk->mirror, truth_random_leg(sim, disk->mirror));
		if (sim_chance(sim, 40))
			node = (unsigned)sim_between(sim, 1, sim->node_count);
	}
}

static void strike(struct sim *sim, enum fault_kind kind, unsigned node, struct sim_disk *disk)
{
	switch (kind) {
	case FAULT_KILL:
		for (uint64_t times = sim_chance(sim, 20) ? sim->node_count : 1; times; times--) {
			daemon_kill(sim, node);
			node = node % sim->node_count + 1;
		}
		break;
	case FAULT_PAUSE: daemon_pause(sim, node); break;
	case FAULT_SOCKET: socket_lose(sim, node); break;
	case FAULT_NODE:
		if (!admits(sim, kind, mask_of(node), NULL))
			break;
		if (sim_chance(sim, 50))
			sim->nodes[node].die_at_write = true;
		else
			node_kill(sim, node);
		break;
	case FAULT_PARTITION: sites_split(sim, sim_random(sim), disk->mirror); break;
	case FAULT_COROSYNC: corosync_restart(sim, node); break;
	case FAULT_POWER:
		if (sim_chance(sim, 30) && admits(sim, kind, 0, NULL))
			fault_power_cut(sim);
		break;
	case FAULT_DISK:
	case FAULT_HANG:
	case FAULT_CACHE: strike_disks(sim, kind, node, disk); break;
	case FAULT_SECTOR: sector_break(sim); break;
	case FAULT_METADATA: metadata_break(sim); break;
	case FAULT_SLOW: writes_slow_down(sim, node); break;
	case FAULT_CLOCK:
		if (admits(sim, kind, mask_of(node), NULL))
			clock_step(sim, node);
		break;
	default: break;
	}
}

/* --- faults that are aimed at a leg change --- */

/* Those of the run, or all if it has no others. `life` stands for a command. */
static uint32_t aimed_kinds(const struct sim *sim)
{
	const uint32_t kinds = EVENTS & ~(1u << FAULT_SECTOR | 1u << FAULT_METADATA | 1u << FAULT_CLOCK);

	return (sim->options.faults & kinds ? sim->options.faults & kinds : kinds) |
	       (sim->options.faults & 1u << FAULT_LIFE);
}

static void aim(struct sim *sim, enum fault_kind kind, unsigned node, const struct sim_disk *disk,
		uint64_t delay_ns)
{
	struct sim_event *event = sim_plan(sim, SIM_AIMED_FAULT, node, delay_ns);

	event->a = kind;
	event->b = disk->number;
}

/* A further fault follows closely, on this node or another. */
static void aim_again(struct sim *sim, unsigned node, const struct sim_disk *disk)
{
	if (sim->aim_percent != 0 && sim_chance(sim, 60))
		aim(sim, choose_kind(sim, aimed_kinds(sim)),
		    sim_chance(sim, 60) ? node : (unsigned)sim_between(sim, 1, sim->node_count), disk,
		    sim_below(sim, sim_chance(sim, 60) ? 5 * MS : 2 * SECOND));
}

static void give_command(struct sim *sim, unsigned node, unsigned mirror)
{
	unsigned leg = truth_random_leg(sim, mirror);
	unsigned number = superblock_number_of(truth_label(sim, mirror), leg);
	const struct sim_disk *disk = truth_disk(sim, mirror, leg);
	struct sim_device *device = &sim->nodes[node].devices[mirror];

	if (!sim->nodes[node].core || !sim_has_devices(device))
		return;
	if (sim_chance(sim, 50)) {
		device->closed = true;
		if (device->bios == 0)
			admin_command(sim, node, mirror,
				      (struct control_request){.type = CONTROL_DEACTIVATE});
	} else if (disk != NULL && !fault_must_stay(sim, disk) &&
		   model_admits_stop(sim, "fail", mask_of(node), disk)) {
		if (sim->options.legs && sim_chance(sim, 40))
			admin_remove(sim, node, mirror, number);
		else
			admin_change(sim, node, mirror, number, LEG_OUT);
	}
}

/* The node loses its role at once. A fault of a disk hits the one that it writes to, or any leg. */
static void strike_aimed(struct sim *sim, enum fault_kind kind, unsigned node, struct sim_disk *disk)
{
	struct sim_disk *leg = truth_disk(sim, disk->mirror, truth_random_leg(sim, disk->mirror));

	if (sim->settling ||
	    ((kind == FAULT_NODE || kind == FAULT_POWER) && !admits(sim, kind, mask_of(node), NULL)))
		return;
	sim_trace(sim, node, "aimed fault: %s", fault_name(kind));
	if (kind == FAULT_NODE)
		node_kill(sim, node);
	else if (kind == FAULT_POWER)
		fault_power_cut(sim);
	else if (kind == FAULT_PARTITION)
		partition(sim, mask_of(node));
	else if (kind == FAULT_LIFE)
		give_command(sim, node, disk->mirror);
	else if (kind == FAULT_DISK && sim_chance(sim, 30))
		storage_split(sim, mask_of(node) | (sim_chance(sim, 50) ? sim_random(sim) : 0), disk->mirror);
	else
		strike(sim, kind, node, leg != NULL && sim_chance(sim, 50) ? leg : disk);
	aim_again(sim, node, disk);
}

static uint64_t take_ns(uint64_t *pending_ns)
{
	uint64_t ns = *pending_ns;

	*pending_ns = 0;
	return ns;
}

/* Superblocks and accept records are the steps of a ballot, and the other writes during a proposal are mostly votes. */
static bool is_target(struct sim *sim, const struct sim_disk *disk, bool is_superblock)
{
	/* A move of the source needs a calm mirror, so it is rare in the runs that aim often. */
	if (is_enabled(sim, FAULT_BALLOT) && is_enabled(sim, FAULT_LAG) &&
	    truth_label(sim, disk->mirror)->proposal.moves_source)
		return sim_chance(sim, is_superblock ? 15 : 4);
	return sim->aim_percent != 0 && !sim_is_in_lull(sim) && sim_chance(sim, sim->aim_percent) &&
	       (is_superblock || (truth_label(sim, disk->mirror)->proposal.wanted && sim_chance(sim, 20)));
}

uint64_t fault_aim(struct sim *sim, unsigned number, const struct sim_disk *disk, bool is_superblock,
		   uint64_t delay_ns)
{
	struct sim_node *node = &sim->nodes[number];
	enum fault_kind kind;

	if (sim->settling || sim->is_trial || sim_is_holding(sim))
		return delay_ns;
	if (model_admits_stray_delay(sim))
		delay_ns += take_ns(&node->slow_metadata_ns) +
			    (is_superblock ? take_ns(&node->slow_superblock_ns) : 0);
	if (!is_target(sim, disk, is_superblock))
		return delay_ns;
	kind = choose_kind(sim, aimed_kinds(sim));
	/* A write that is late matters most if its node is replaced meanwhile. */
	if ((kind == FAULT_SLOW || (aimed_kinds(sim) >> FAULT_SLOW & 1 && sim_chance(sim, 30))) &&
	    admits(sim, FAULT_SLOW, mask_of(number), disk))
		delay_ns += slow_ns(sim);
	if (kind == FAULT_SLOW)
		return delay_ns;
	aim(sim, kind, number, disk, sim_below(sim, 2 * (delay_ns < SECOND ? delay_ns : SECOND)));
	return delay_ns;
}

void fault_aim_at_route(struct sim *sim, unsigned node, unsigned mirror)
{
	const struct sim_disk *disk = truth_disk(sim, mirror, truth_random_leg(sim, mirror));

	if (!sim->settling && !sim->is_trial && !sim_is_holding(sim) && !sim_is_in_lull(sim) &&
	    sim->aim_percent != 0 && disk != NULL && sim_chance(sim, 25))
		aim(sim, choose_kind(sim, aimed_kinds(sim)), node, disk, sim_below(sim, 3 * MS));
}

static void fault_do(struct sim *sim)
{
	unsigned node = (unsigned)sim_between(sim, 1, sim->node_count);
	struct sim_disk *disk = &sim->disks[sim_between(sim, 1, sim_disk_count(sim))];
	enum fault_kind awaited = model_awaited_lie(sim);

	if (sim->settling)
		return;
	next_fault(sim);
	strike(sim, awaited != FAULT_KINDS ? awaited : choose_kind(sim, sim->options.faults & EVENTS), node,
	       disk);
	aim_again(sim, node, disk);
}

void fault_event(struct sim *sim, const struct sim_event *event)
{
	struct sim_node *node = &sim->nodes[event->node];

	switch (event->type) {
	case SIM_FAULT:
		if (sim_is_in_lull(sim) && model_awaited_lie(sim) == FAULT_KINDS)
			next_fault(sim);
		else
			fault_do(sim);
		break;
	case SIM_NODE_DIE: node_kill(sim, event->node); break;
	case SIM_NODE_BOOT:
		if (!node->up && !node->stays_off)
			host_boot(sim, event->node);
		break;
	case SIM_HEAL: fault_split(sim, 0); break;
	case SIM_COROSYNC_START:
		if (node->up && node->life == event->a && !node->corosync->up)
			group_start(sim, event->node);
		break;
	case SIM_AIMED_FAULT:
		strike_aimed(sim, (enum fault_kind)event->a, event->node, &sim->disks[event->b]);
		break;
	case SIM_DISK_QUEUES: sim->disks[event->a].unqueued &= ~mask_of(event->node); break;
	case SIM_DISK_MEND: fault_disk(sim, (unsigned)event->a, 0); break;
	default: break;
	}
}

static void disk_lose(struct sim *sim, const struct sim_disk *disk, node_mask_t nodes)
{
	if (disk == NULL || fault_must_stay(sim, disk) || !admits(sim, FAULT_DISK, nodes, disk))
		return;
	fault_disk(sim, disk->number, nodes);
	sim->users_until_ns = sim->now_ns + PATHS_LOST_NS;
	sim_plan(sim, SIM_DISK_MEND, 0, PATHS_LOST_NS)->a = disk->number;
}

static void array_dies_with_power(struct sim *sim)
{
	const struct sim_disk *disk = truth_disk(sim, 0, truth_random_leg(sim, 0));

	if (!admits(sim, FAULT_POWER, 0, NULL))
		return;
	fault_power_cut(sim);
	if (disk == NULL || fault_must_stay(sim, disk) || !admits(sim, FAULT_DISK, EVERY_NODE, disk))
		return;
	fault_disk(sim, disk->number, EVERY_NODE);
	sim_plan(sim, SIM_DISK_MEND, 0, sim_between(sim, 30 * SECOND, 70 * SECOND))->a = disk->number;
}

static void all_but_one_lose(struct sim *sim)
{
	unsigned mirror = (unsigned)sim_below(sim, sim->mirror_count), kept = truth_random_leg(sim, mirror);

	for (unsigned leg = 0; leg < LEGS; leg++)
		if (leg != kept)
			disk_lose(sim, truth_disk(sim, mirror, leg), EVERY_NODE);
}

/* One node cannot reach one leg, and another node, if there is one, not the other leg. Nothing else is wrong: who can go on
 * must do so. */
static void paths_lose(struct sim *sim)
{
	unsigned mirror = (unsigned)sim_below(sim, sim->mirror_count);
	unsigned node = (unsigned)sim_between(sim, 1, sim->node_count);

	for (unsigned number = 0; number < truth_leg_count(sim, mirror) && number < sim->node_count;
	     number++) {
		disk_lose(sim, truth_disk(sim, mirror, superblock_leg_of(truth_label(sim, mirror), number)),
			  mask_of(node));
		node = node % sim->node_count + 1;
	}
}

void fault_begin_hold(struct sim *sim)
{
	unsigned node = (unsigned)sim_between(sim, 1, sim->node_count);

	if (is_enabled(sim, FAULT_KILL) && sim->nodes[node].core != NULL && sim_chance(sim, 25) &&
	    admits(sim, FAULT_KILL, mask_of(node), NULL)) {
		host_daemon_kill(sim, node);
		sim_plan(sim, SIM_DAEMON_START, node, sim->hold_until_ns - sim->now_ns - SECOND);
	}
	for (unsigned mirror = 0; mirror < sim->mirror_count; mirror++)
		for (unsigned leg = 0; leg < LEGS; leg++) {
			const struct sim_disk *disk = truth_disk(sim, mirror, leg);
			node_mask_t nodes;

			if (!disk || fault_must_stay(sim, disk) || !sim_chance(sim, 60))
				continue;
			nodes = sim_chance(sim, 30) ? EVERY_NODE : sim_random(sim);
			if (admits(sim, FAULT_DISK, nodes, disk))
				fault_disk(sim, disk->number, nodes);
		}
}

/* Version 1 stores a superblock only once, so the block may really have the newest one; see protocol/HEARTBEAT. */
static bool may_hide_version_1(const struct sim_disk *disk)
{
	static const uint8_t zeroes[BLOCK_BYTES];
	uint64_t bad = disk->bad_bytes / BLOCK_BYTES;
	node_id_t owner = (node_id_t)(bad / BLOCKS_PER_NODE + 1);
	struct superblock superblock, newest = {.generation = 0};

	if (bad >= SUPERBLOCKS_MAX)
		return false;
	for (uint64_t block = 0; block < SUPERBLOCKS_MAX; block++)
		if (block != bad &&
		    superblock_decode_block(disk->metadata + block * BLOCK_BYTES, &superblock) ==
			SUPERBLOCK_GOOD &&
		    superblock.generation > newest.generation)
			newest = superblock;
	if (newest.generation != 0 && newest.legs[newest.self].state == LEG_BUILDING)
		return false;
	return !generation_has_epoch(newest.generation) &&
	       (newest.generation == 0 || owner <= newest.slots) &&
	       (owner == 1 || newest.generation == 0 || newest.proposal.wanted ||
		(superblock_header_offset(owner) < disk->metadata_bytes &&
		 memcmp(disk->metadata + superblock_header_offset(owner), zeroes, BLOCK_BYTES) != 0));
}

/* The node's last search has met such a block, so the disk counts as missing. */
bool fault_hides_disk(const struct sim_disk *disk, unsigned node)
{
	return disk->has_bad_block && disk->sightings[node] == SEEN_IN_PART && may_hide_version_1(disk);
}

void fault_disarm(struct sim *sim)
{
	for (unsigned node = 1; node <= sim->node_count; node++) {
		sim->nodes[node].kill_after = 0;
		sim->nodes[node].kill_at_io = sim->nodes[node].die_at_write = false;
	}
}

/* What is planned to come back still does, at its time. */
void fault_end(struct sim *sim)
{
	sim_trace(sim, 0, "no more faults");
	sim->settling = true;
	if (sim->settle_until_ns < sim->now_ns + SETTLE_NS)
		sim->settle_until_ns = sim->now_ns + SETTLE_NS;
	fault_disarm(sim);
	fault_split(sim, 0);
	/* What a leg alone has, and cannot read, nobody could ever copy. */
	for (unsigned i = 1; i <= sim_disk_count(sim); i++) {
		if ((sim->changes.lost_disks >> i & 1) == 0)
			fault_disk(sim, i, 0);
		sim->disks[i].has_bad_block &= !may_hide_version_1(&sim->disks[i]);
		for (unsigned k = 0; k < SIM_WATCHED * SIM_BLOCKS; k++)
			sim->disks[i].blocks[k / SIM_BLOCKS][k % SIM_BLOCKS].unreadable = false;
	}
	if (node_records_wants_outage(sim))
		array_dies_with_power(sim);
	else if (sim->options.faults >> FAULT_DISK & 1 && sim_chance(sim, 25))
		paths_lose(sim);
	else if (sim->options.legs && is_enabled(sim, FAULT_DISK) && sim_chance(sim, 30))
		all_but_one_lose(sim);
}
