/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "tests/sim/strikes.h"

#include <stdio.h>
#include <string.h>

#include "tests/sim/damage.h"
#include "tests/sim/machines.h"
#include "tests/sim/model.h"

#define STRIKE_DISKS 3 /* the two legs, and the one that may join */
#define STRIKES_MAX  128
#define STOP	     FAULT_KINDS

struct target {
	struct sim *sim;
	struct sim_node *node; /* NULL if the kind has none, as for `disk` */
	struct sim_disk *disk;
};

struct kind {
	const char *name;
	enum { ONCE = 0, EACH_NODE = 1, EACH_DISK = 2, EACH_PATH = EACH_NODE | EACH_DISK } targets;
	enum fault_kind lie; /* or STOP */
	bool can_stand;
	unsigned hold_s;
	void (*inject)(struct target *target);
	bool (*applies)(struct target *target); /* NULL: on each node that is up, and each disk in use */
};

static struct strike {
	const struct kind *kind;
	unsigned node, disk;
	char name[32];
} strikes[STRIKES_MAX];

/* The search runs one simulation in each process. A time of 0 means never. */
static struct {
	uint64_t restart_ns[STRIKE_NODES + 1], mend_ns[STRIKE_DISKS + 1];
	struct sim_disk snapshots[STRIKE_DISKS + 1];
} plans;

static uint64_t after(struct sim *sim, uint64_t ns)
{
	return sim_plan(sim, SIM_TICK, 0, ns)->at_ns;
}

/* --- nodes --- */

static bool has_daemon(struct target *target)
{
	return target->node->core != NULL;
}

static bool has_helper(struct target *target)
{
	return target->node->devices[0].helpers != NULL;
}

static bool has_tool(struct target *target)
{
	return target->node->devices[0].tool.serial != 0;
}

static bool has_corosync(struct target *target)
{
	return target->node->corosync->up;
}

static void kill_daemon(struct target *target)
{
	host_daemon_kill(target->sim, target->node->id);
}

static void crash_daemon(struct target *target)
{
	kill_daemon(target);
	plans.restart_ns[target->node->id] = after(target->sim, 100 * MS);
}

static void restart_daemon(struct target *target)
{
	tables_hand_over(target->sim, target->node->id);
	crash_daemon(target);
}

static void lose_socket(struct target *target)
{
	fault_lose_socket(target->sim, target->node->id);
	plans.restart_ns[target->node->id] = after(target->sim, 100 * MS);
}

static void pause_daemon(struct target *target)
{
	target->node->paused_until_ns = after(target->sim, 30 * SECOND);
}

static void kill_helper(struct target *target)
{
	target->node->doomed_helpers = 1;
}

static void fail_load(struct target *target)
{
	target->node->failing_load = 1;
}

static void kill_tool(struct target *target)
{
	tool_kill(target->sim, target->node->id, 0);
}

static void delay_write(struct target *target)
{
	target->node->slow_metadata_ns = 12 * SECOND;
}

static void step_clock(struct target *target)
{
	target->node->clock_skew_s = target->node->id % 2 == 0 ? 86400 : -86400;
}

static void kill_node(struct target *target)
{
	host_die(target->sim, target->node->id);
}

static void lose_records(struct target *target)
{
	kill_node(target);
	memset(target->node->records, 0, sizeof(target->node->records));
	wrong_disk_record_is_lost(target->sim, target->node->id);
}

static void cut_off(struct target *target)
{
	fault_split(target->sim, mask_of(target->node->id));
}

static void stop_corosync(struct target *target)
{
	group_stop(target->sim, target->node->id);
}

static void feign_death(struct target *target)
{
	target->sim->changes.exposed |= mask_of(target->node->id);
	machines_cut_off(target->sim, target->node->id);
}

static void cut_power(struct target *target)
{
	fault_power_cut(target->sim);
}

/* --- disks --- */

static node_mask_t nodes_of(const struct target *target)
{
	return target->node == NULL ? EVERY_NODE : mask_of(target->node->id);
}

static void fail_disk(struct target *target)
{
	fault_disk(target->sim, target->disk->number, target->disk->broken | nodes_of(target));
}

static void blink_disk(struct target *target)
{
	if (target->disk->broken == 0)
		plans.mend_ns[target->disk->number] = after(target->sim, SECOND);
	fail_disk(target);
}

static void hang_disk(struct target *target)
{
	fault_hang(target->sim, target->disk->number, target->disk->hung | nodes_of(target));
}

static void slow_disk(struct target *target)
{
	for (unsigned disk = 1; disk <= STRIKE_DISKS; disk++)
		target->sim->disks[disk].slow_for = 0;
	slow_legs_set(target->sim, target->disk, EVERY_NODE, 300 * MS);
}

static void fail_flush(struct target *target)
{
	target->disk->flush_fails_once = EVERY_NODE;
	target->disk->troubled = true;
}

static bool has_second_copy(struct target *target)
{
	return fault_can_break_sector(target->sim, target->disk, 1);
}

static void break_sector(struct target *target)
{
	fault_break_sector(target->sim, target->disk, 1);
}

static void lose_cache(struct target *target)
{
	target->disk->forgetful = target->disk->troubled = true;
	target->disk->unflushable = EVERY_NODE;
}

static void break_header(struct target *target)
{
	disk_break_block(target->disk, HEADERS_BLOCK + target->node->node_id - 1);
}

static void break_superblock(struct target *target)
{
	disk_break_block(target->disk, (uint64_t)BLOCKS_PER_NODE * (target->node->node_id - 1));
}

/* LEGS if the disk is none. */
static unsigned leg_of(struct target *target)
{
	unsigned leg = 0;

	while (leg < LEGS && truth_disk(target->sim, 0, leg) != target->disk)
		leg++;
	return leg;
}

static bool is_leg(struct target *target)
{
	return leg_of(target) < LEGS;
}

static bool has_snapshot(struct target *target)
{
	return is_leg(target) && uuid_equal(&plans.snapshots[target->disk->number].uuid, &target->disk->uuid);
}

static bool can_be_joined(struct target *target)
{
	node_mask_t active = 0;

	for (unsigned node = 1; node <= STRIKE_NODES; node++)
		active |= target->sim->nodes[node].devices[0].remembered ? mask_of(node) : 0;
	return is_leg(target) && active != 0 && mask_count(active) < STRIKE_NODES;
}

static void erase(struct target *target)
{
	wrong_disk_plan(target->sim, FAULT_OVERWRITE, leg_of(target), 0);
}

static void roll_back(struct target *target)
{
	wrong_disk_plan(target->sim, FAULT_ROLLBACK, leg_of(target), 0);
	wrong_disk_copy(&target->sim->disks[SIM_SNAPSHOT], &plans.snapshots[target->disk->number]);
}

static void show_clone(struct target *target)
{
	wrong_disk_plan(target->sim, FAULT_CLONE, leg_of(target), 0);
}

/* A hold lasts until corosync, fencing or the timeout in question has acted, and then while I/O waits. */
static const struct kind KINDS[] = {
    {"crash", EACH_NODE, STOP, false, 3, crash_daemon, has_daemon},
    {"restart", EACH_NODE, STOP, false, 3, restart_daemon, has_daemon},
    {"no-daemon", EACH_NODE, STOP, true, 5, kill_daemon, has_daemon},
    {"pause", EACH_NODE, STOP, false, 33, pause_daemon, has_daemon},
    {"helper", EACH_NODE, STOP, false, 3, kill_helper, has_helper},
    {"table", EACH_NODE, STOP, false, 3, fail_load, has_helper},
    {"command", EACH_NODE, STOP, false, 3, kill_tool, has_tool},
    {"slow-write", EACH_NODE, STOP, false, 15, delay_write, has_daemon},
    {"clock", EACH_NODE, STOP, false, 3, step_clock, has_daemon},
    {"death", EACH_NODE, STOP, true, 18, kill_node, NULL},
    {"reinstall", EACH_NODE, STOP, false, 18, lose_records, NULL},
    {"partition", EACH_NODE, STOP, false, 18, cut_off, NULL},
    {"corosync", EACH_NODE, STOP, false, 18, stop_corosync, has_corosync},
    {"power", ONCE, STOP, false, 0, cut_power, NULL},
    {"disk", EACH_DISK, STOP, true, 4, fail_disk, NULL},
    {"blink", EACH_DISK, STOP, false, 4, blink_disk, NULL},
    {"hang", EACH_DISK, STOP, true, 4, hang_disk, NULL},
    {"lag", EACH_DISK, STOP, true, 4, slow_disk, NULL},
    {"flush", EACH_DISK, STOP, false, 4, fail_flush, NULL},
    {"sector", EACH_DISK, STOP, true, 4, break_sector, has_second_copy},
    {"path", EACH_PATH, STOP, true, 4, fail_disk, NULL},
    {"path-hang", EACH_PATH, STOP, false, 4, hang_disk, NULL},
    {"socket", EACH_NODE, FAULT_SOCKET, false, 18, lose_socket, has_daemon},
    {"false-death", EACH_NODE, FAULT_MISTAKE, false, 18, feign_death, NULL},
    {"cache", EACH_DISK, FAULT_CACHE, false, 4, lose_cache, NULL},
    {"overwrite", EACH_DISK, FAULT_OVERWRITE, false, 5, erase, is_leg},
    {"rollback", EACH_DISK, FAULT_ROLLBACK, false, 5, roll_back, has_snapshot},
    {"clone", EACH_DISK, FAULT_CLONE, false, 5, show_clone, can_be_joined},
    {"bad-header", EACH_PATH, FAULT_METADATA, false, 4, break_header, NULL},
    {"bad-superblock", EACH_PATH, FAULT_METADATA, false, 4, break_superblock, NULL},
};

/* --- the list --- */

static void describe(struct strike *strike)
{
	char node[8] = "", disk[8] = "";

	if (strike->node != 0)
		(void)snprintf(node, sizeof(node), "-n%c", (char)('0' + strike->node));
	if (strike->disk != 0)
		(void)snprintf(disk, sizeof(disk), "-d%c", (char)('0' + strike->disk));
	(void)snprintf(strike->name, sizeof(strike->name), "%s%s%s", strike->kind->name, node, disk);
}

void strikes_list(struct search_space *space)
{
	static const char *names[STRIKES_MAX];
	static unsigned standing[STRIKES_MAX];

	for (const struct kind *kind = KINDS; kind < KINDS + sizeof(KINDS) / sizeof(*KINDS); kind++) {
		unsigned nodes = (kind->targets & EACH_NODE) != 0 ? STRIKE_NODES : 0;
		unsigned disks = (kind->targets & EACH_DISK) != 0 ? STRIKE_DISKS : 0;

		for (unsigned node = nodes > 0; node <= nodes; node++)
			for (unsigned disk = disks > 0; disk <= disks; disk++) {
				unsigned index = space->strike_count++;

				strikes[index] = (struct strike){.kind = kind, .node = node, .disk = disk};
				describe(&strikes[index]);
				names[index] = strikes[index].name;
				if (kind->can_stand && disk <= LEGS_MIN)
					standing[space->standing_count++] = index;
			}
	}
	space->strikes = names;
	space->standing = standing;
}

/* --- injection --- */

static struct target target_of(struct sim *sim, const struct strike *strike)
{
	return (struct target){.sim = sim,
			       .node = strike->node == 0 ? NULL : &sim->nodes[strike->node],
			       .disk = strike->disk == 0 ? NULL : &sim->disks[strike->disk]};
}

void strikes_take_snapshots(struct sim *sim)
{
	for (unsigned disk = 1; disk <= LEGS_MIN; disk++) {
		plans.snapshots[disk] = sim->disks[disk];
		plans.snapshots[disk].metadata = sim_alloc(sim->disks[disk].metadata_bytes);
		wrong_disk_copy(&plans.snapshots[disk], &sim->disks[disk]);
	}
}

bool strikes_can_inject(struct sim *sim, unsigned index)
{
	const struct kind *kind = strikes[index].kind;
	struct target target = target_of(sim, &strikes[index]);

	if (target.node != NULL && !target.node->up)
		return false;
	if (target.disk != NULL && (target.disk->broken == EVERY_NODE ||
				    (disk_label(target.disk) == NULL && !tool_runs_anywhere(sim, 0))))
		return false;
	return kind->applies == NULL || kind->applies(&target);
}

uint64_t strikes_inject(struct sim *sim, unsigned index)
{
	const struct strike *strike = &strikes[index];
	struct target target = target_of(sim, strike);
	enum fault_kind lie = strike->kind->lie;

	if (lie == STOP ? model_has_open_lie(sim) : !model_is_lone(sim, target.disk))
		sim->options.scope = SCOPE_UNRESTRICTED;
	else if (!fault_log_has_room(&sim->model.log, sim->options.scope))
		sim->options.scope = SCOPE_MODEL;
	sim_trace(sim, 0, "---- %s (%s)", strike->name, scope_name(sim->options.scope));
	/* wrong_disk.c asks for admission itself, when its moment has come. */
	if (lie == STOP)
		(void)model_admits_stop(sim, strike->kind->name, mask_of(strike->node), target.disk);
	else if ((WRONG_DISK_FAULTS >> lie & 1) == 0)
		(void)model_admits_lie(sim, lie, strike->node, target.disk);
	request_rate_note_change(sim, 0);
	strike->kind->inject(&target);
	wrong_disk_step(sim);
	check_step(sim);
	return strike->kind->hold_s * SECOND;
}

void strikes_step(struct sim *sim)
{
	for (unsigned node = 1; node <= STRIKE_NODES; node++)
		if (plans.restart_ns[node] != 0 && sim->now_ns >= plans.restart_ns[node]) {
			plans.restart_ns[node] = 0;
			request_rate_note_change(sim, 0);
			if (sim->nodes[node].up)
				host_daemon_start(sim, node);
		}
	for (unsigned disk = 1; disk <= STRIKE_DISKS; disk++)
		if (plans.mend_ns[disk] != 0 && sim->now_ns >= plans.mend_ns[disk]) {
			plans.mend_ns[disk] = 0;
			request_rate_note_change(sim, 0);
			fault_disk(sim, disk, 0);
		}
}

void strikes_end(struct sim *sim)
{
	request_rate_note_change(sim, 0);
	for (unsigned disk = 1; disk <= STRIKE_DISKS; disk++) {
		sim->disks[disk].hung = 0;
		if (sim->disks[disk].hung_until_ns > sim->now_ns)
			sim->disks[disk].hung_until_ns = sim->now_ns;
	}
	for (struct sim_node *node = &sim->nodes[1]; node <= &sim->nodes[STRIKE_NODES]; node++) {
		node->doomed_helpers = node->failing_load = 0;
		if (node->cluster == CLUSTER_CUT_OFF)
			machines_reconnect(sim, node->id);
		if (!node->up) {
			host_boot(sim, node->id);
			continue;
		}
		if (!node->corosync->up)
			group_start(sim, node->id);
		(void)sim_plan(sim, SIM_DAEMON_START, node->id, MS);
		(void)sim_plan(sim, SIM_ADMIN, node->id, node->id * MS);
	}
	fault_end(sim);
}
