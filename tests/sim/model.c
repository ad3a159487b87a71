/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "tests/sim/model.h"

#include "tests/sim/damage.h"

#define LONE_NS	    (10 * SECOND) /* without a fault, before a lie */
#define PATIENCE_NS (40 * SECOND) /* for which a lie is awaited */
#define RESPITE_NS  (15 * SECOND) /* after that or the lie, so that the stops get their turn */
#define REPEATED_NS (20 * SECOND) /* the kernel has repeated the requests that were lost with a socket */

bool model_is_restricted(const struct sim *sim)
{
	return sim->options.scope != SCOPE_UNRESTRICTED;
}

bool model_has_open_lie(const struct sim *sim)
{
	return sim->model.lie.begun_ns != 0;
}

/* --- the state of nodes and disks --- */

static bool is_active(const struct sim *sim, const struct sim_node *node)
{
	for (unsigned mirror = 0; mirror < sim->mirror_count && node->up; mirror++)
		if (node->devices[mirror].remembered || sim_has_devices(&node->devices[mirror]))
			return true;
	return false;
}

static bool reaches(const struct sim *sim, const struct sim_disk *disk, unsigned node)
{
	return !disk_is_broken(disk, node) &&
	       ((disk->hung & mask_of(node)) == 0 || disk->hung_until_ns <= sim->now_ns) &&
	       (disk->forgetful || (disk->unflushable & mask_of(node)) == 0) &&
	       (disk->flush_fails_once & mask_of(node)) == 0;
}

static bool has_daemon_and_disks(struct sim *sim, const struct sim_node *node)
{
	if (node->core == NULL || node->paused_until_ns > sim->now_ns || node->hung_until_ns > sim->now_ns)
		return false;
	for (unsigned i = 1; i <= sim_disk_count(sim); i++)
		if (truth_state_of(truth_label(sim, sim->disks[i].mirror), &sim->disks[i]) != LEG_OUT &&
		    !reaches(sim, &sim->disks[i], node->id))
			return false;
	return true;
}

/* A fault has been admitted, and is yet to begin. A node outside the main partition is about to be fenced. */
static bool has_fault_ahead(const struct sim_node *node)
{
	return node->kill_at_io || node->kill_after != 0 || node->die_at_write || node->doomed_helpers != 0 ||
	       node->failing_load != 0 || node->slow_superblock_ns != 0 || node->slow_metadata_ns != 0 ||
	       !corosync_is_quorate(node->corosync);
}

static bool is_sound(struct sim *sim, const struct sim_node *node)
{
	return has_daemon_and_disks(sim, node) && !has_fault_ahead(node);
}

static bool is_network_whole(const struct sim *sim)
{
	unsigned sides = 0;

	for (const struct sim_node *node = &sim->nodes[1]; node <= &sim->nodes[sim->node_count]; node++)
		sides |= node->up ? 1U << node->component : 0;
	return sides != 3 && !sim->corosync.reforming;
}

static bool are_active_nodes_sound(struct sim *sim)
{
	for (const struct sim_node *node = &sim->nodes[1]; node <= &sim->nodes[sim->node_count]; node++)
		if (is_active(sim, node) && !is_sound(sim, node))
			return false;
	return is_network_whole(sim);
}

static bool is_intact(const struct sim_disk *disk)
{
	for (unsigned i = 0; i < SIM_WATCHED * SIM_BLOCKS; i++) {
		const struct block *block = &disk->blocks[i / SIM_BLOCKS][i % SIM_BLOCKS];

		if (block->unreadable || block->lost || block->damage != 0)
			return false;
	}
	return !disk->wrong && !disk->has_bad_block;
}

static leg_set_t intact_legs(struct sim *sim, unsigned mirror, const struct sim_disk *except)
{
	leg_set_t legs = 0;

	for (unsigned leg = 0; leg < LEGS; leg++) {
		const struct sim_disk *disk = truth_disk(sim, mirror, leg);

		if (disk != except && truth_is_in_sync(truth_label(sim, mirror), leg, disk) &&
		    is_intact(disk) && disk->broken == 0)
			legs |= leg_bit(leg);
	}
	return legs;
}

static bool has_leg_command(struct sim *sim, unsigned mirror)
{
	for (const struct sim_node *node = &sim->nodes[1]; node <= &sim->nodes[sim->node_count]; node++)
		for (const struct sim_command *command = node->commands;
		     command < node->commands + SIM_COMMANDS; command++)
			if (command->token != 0 && command->mirror == mirror &&
			    (command->type == CONTROL_CHANGE_LEG || command->type == CONTROL_HEAL_LEG ||
			     command->type == CONTROL_SET_SOURCE || command->degraded))
				return true;
	return tool_runs_anywhere(sim, mirror) || replacement_is_open(sim, mirror);
}

/* It lasts until each member has the decision. */
static bool has_open_ballot(struct sim *sim, unsigned mirror)
{
	const struct superblock *label = truth_label(sim, mirror);

	for (unsigned leg = 0; leg < LEGS; leg++) {
		struct sim_disk *disk = truth_disk(sim, mirror, leg);

		if (truth_is_in_sync(label, leg, disk) && disk_label(disk) != NULL &&
		    disk_label(disk)->generation < generation_decided(label->generation))
			return true;
	}
	return label->proposal.wanted;
}

bool model_is_at_rest(struct sim *sim, unsigned mirror)
{
	return !has_open_ballot(sim, mirror) && !has_leg_command(sim, mirror) &&
	       !check_needs_resync(sim, mirror);
}

static bool has_other_leg_at_rest(struct sim *sim, const struct sim_disk *disk)
{
	for (unsigned mirror = 0; mirror < sim->mirror_count; mirror++)
		if ((disk == NULL || disk->mirror == mirror) &&
		    (intact_legs(sim, mirror, disk) == 0 || !model_is_at_rest(sim, mirror)))
			return false;
	return true;
}

static uint64_t lone_from_ns(const struct sim *sim)
{
	return sim->model.troubled_ns == 0 ? 0 : sim->model.troubled_ns + LONE_NS;
}

bool model_is_lone(struct sim *sim, const struct sim_disk *disk)
{
	return !model_has_open_lie(sim) && sim->now_ns >= lone_from_ns(sim) && sim->changes.step == 0 &&
	       are_active_nodes_sound(sim) && has_other_leg_at_rest(sim, disk);
}

static bool is_whole(struct sim *sim)
{
	if (model_has_open_lie(sim) || sim->changes.step != 0 || sim->lasting.stage == LASTING_NOW ||
	    sim_has_faults_in_force(sim) || !is_network_whole(sim))
		return false;
	for (const struct sim_node *node = &sim->nodes[1]; node <= &sim->nodes[sim->node_count]; node++)
		if (node->cluster != CLUSTER_SPARE && !is_sound(sim, node))
			return false;
	for (unsigned mirror = 0; mirror < sim->mirror_count; mirror++)
		if (intact_legs(sim, mirror, NULL) != truth_label(sim, mirror)->listed ||
		    !model_is_at_rest(sim, mirror))
			return false;
	return true;
}

static unsigned slow_disk_count(const struct sim *sim)
{
	unsigned count = 0;

	for (unsigned i = 1; i <= sim_disk_count(sim); i++)
		count += sim->disks[i].slow_for != 0;
	return count;
}

/* --- the end of a lie --- */

static bool has_left(struct sim *sim, const struct sim_disk *disk)
{
	return truth_state_of(truth_label(sim, disk->mirror), disk) == LEG_OUT;
}

static bool has_rejoined(struct sim *sim, const struct sim_node *node, uint64_t since_ns)
{
	for (unsigned mirror = 0; mirror < sim->mirror_count; mirror++)
		if (node->devices[mirror].reconnects != 0 || !sim_has_devices(&node->devices[mirror]) ||
		    !model_is_at_rest(sim, mirror))
			return false;
	return node->core != NULL && node->started_ns + since_ns <= sim->now_ns;
}

/* The lie has been detected: its leg has failed, or what it has damaged is repaired. */
static bool is_over(struct sim *sim, const struct lie *lie)
{
	if (lie->was_member && has_left(sim, lie->disk))
		return true;
	switch (lie->kind) {
	case FAULT_CACHE: return !lie->has_struck && lie->disk->unflushable == 0;
	case FAULT_METADATA: return !lie->disk->has_bad_block;
	case FAULT_DAMAGE: return damage_count_blocks(sim, lie->disk->mirror) == 0;
	case FAULT_SOCKET: return has_rejoined(sim, &sim->nodes[lie->node], REPEATED_NS);
	case FAULT_RECORD: return has_rejoined(sim, &sim->nodes[lie->node], 0);
	case FAULT_MISTAKE: return sim->changes.step == 0 && sim->changes.exposed == 0;
	default: return sim->incident.stage < INCIDENT_STRUCK;
	}
}

void model_look(struct sim *sim)
{
	struct model *model = &sim->model;

	if (!are_active_nodes_sound(sim))
		model->troubled_ns = sim->now_ns;
	if (model_has_open_lie(sim) && is_over(sim, &model->lie)) {
		sim_trace(sim, 0, "model: the lie is over");
		model->lie.begun_ns = 0;
	}
	if (model->log.open > slow_disk_count(sim) && is_whole(sim)) {
		sim_trace(sim, 0, "model: the mirrors are whole");
		model->log.open = slow_disk_count(sim);
	}
}

/* --- admission --- */

enum fault_kind model_awaited_lie(const struct sim *sim)
{
	return sim->now_ns < sim->model.awaited_until_ns && !sim->settling ? sim->model.awaited : FAULT_KINDS;
}

bool model_is_marking_time(const struct sim *sim)
{
	return model_awaited_lie(sim) != FAULT_KINDS && sim->now_ns + SECOND < lone_from_ns(sim);
}

bool model_admits_leg_command(const struct sim *sim)
{
	return !model_is_restricted(sim) ||
	       (!model_has_open_lie(sim) && model_awaited_lie(sim) == FAULT_KINDS);
}

bool model_admits_stray_delay(const struct sim *sim)
{
	return !model_is_restricted(sim) || !model_has_open_lie(sim);
}

static void record(struct sim *sim, const char *kind, bool is_lie, node_mask_t nodes,
		   const struct sim_disk *disk)
{
	sim->model.troubled_ns = sim->now_ns;
	fault_log_add(&sim->model.log,
		      (struct logged_fault){.kind = kind,
					    .is_lie = is_lie,
					    .nodes = nodes & (mask_of(sim->node_count + 1) - 2),
					    .disk = disk == NULL ? 0 : disk->number,
					    .at_ns = sim->now_ns});
}

bool model_admits_stop(struct sim *sim, const char *kind, node_mask_t nodes, const struct sim_disk *disk)
{
	if (!model_admits_leg_command(sim) || !fault_log_has_room(&sim->model.log, sim->options.scope))
		return false;
	record(sim, kind, false, nodes, disk);
	return true;
}

bool model_admits_lie(struct sim *sim, enum fault_kind kind, unsigned node, const struct sim_disk *disk)
{
	if (model_is_restricted(sim) &&
	    (!fault_log_has_room(&sim->model.log, sim->options.scope) || !model_is_lone(sim, disk)))
		return false;
	record(sim, kind == FAULT_MISTAKE ? "identity" : fault_name(kind), true, mask_of(node), disk);
	sim->model.awaited_until_ns = sim->now_ns;
	sim->model.lie = (struct lie){.kind = kind,
				      .node = node,
				      .disk = disk,
				      .was_member = disk != NULL && !has_left(sim, disk),
				      .begun_ns = sim->now_ns};
	return true;
}

bool model_awaits_lie(struct sim *sim, enum fault_kind kind, unsigned node, const struct sim_disk *disk)
{
	struct model *model = &sim->model;

	if (model_admits_lie(sim, kind, node, disk))
		return true;
	if (!model_has_open_lie(sim) && sim->steps < sim->options.steps &&
	    (model->awaited_until_ns == 0 || sim->now_ns >= model->awaited_until_ns + RESPITE_NS)) {
		sim_trace(sim, 0, "model: other faults wait for a lie");
		model->awaited = kind;
		model->awaited_until_ns = sim->now_ns + PATIENCE_NS;
	}
	return false;
}

bool model_admits_cache_loss(struct sim *sim, const struct sim_disk *disk)
{
	struct lie *lie = &sim->model.lie;
	bool is_open = model_has_open_lie(sim) && lie->kind == FAULT_CACHE && lie->disk == disk;

	if (model_is_restricted(sim) && !(is_open && (lie->has_struck || has_other_leg_at_rest(sim, disk))))
		return false;
	lie->has_struck |= is_open;
	return true;
}
