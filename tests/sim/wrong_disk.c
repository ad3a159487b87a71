/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The faults `rollback`, `clone` and `overwrite`. They hit the first mirror, one incident at a time. A rollback happens only
 * outside the detection window of protocol/HEARTBEAT, so wrong_disk_check.c can require that each incident is detected.
 */
#include <stdlib.h>
#include <string.h>

#include "tests/sim/model.h"
#include "tests/sim/sim.h"

static bool is_enabled(const struct sim *sim, enum fault_kind kind)
{
	return (sim->options.faults >> kind & 1) != 0;
}

void wrong_disk_copy(struct sim_disk *to, const struct sim_disk *from)
{
	memcpy(to->metadata, from->metadata, from->metadata_bytes);
	memcpy(to->blocks, from->blocks, sizeof(to->blocks));
	to->label_known = false;
	to->headers_known = 0;
}

static void take_snapshot(struct sim *sim, struct sim_disk *disk)
{
	struct sim_disk *snapshot = &sim->disks[SIM_SNAPSHOT];

	free(snapshot->metadata);
	*snapshot = *disk;
	snapshot->number = SIM_SNAPSHOT;
	snapshot->metadata = sim_alloc(disk->metadata_bytes);
	wrong_disk_copy(snapshot, disk);
	sim_trace(sim, 0, "snapshot of disk %u", disk->number);
}

static node_mask_t nodes_in_use(const struct sim *sim)
{
	node_mask_t nodes = 0;

	for (unsigned node = 1; node <= sim->node_count; node++)
		if (sim->nodes[node].up && sim->nodes[node].devices[0].remembered)
			nodes |= mask_of(node);
	return nodes;
}

/* All legs are in sync, and no disk has ever failed. */
static bool is_steady(struct sim *sim)
{
	const struct superblock *label = truth_label(sim, 0);

	for (unsigned leg = 0; leg < LEGS; leg++)
		if (leg_set_has(label->listed, leg) &&
		    (label->legs[leg].state != LEG_GOOD || truth_disk(sim, 0, leg)->troubled))
			return false;
	return !label->proposal.wanted;
}

static bool is_complete_other_leg(struct sim *sim, unsigned leg)
{
	const struct superblock *label = truth_label(sim, 0);

	return leg != sim->incident.leg && leg_set_has(superblock_kept(label, &label->proposal), leg) &&
	       truth_disk(sim, 0, leg)->broken == 0 && !superblocks_hide_epoch(truth_disk(sim, 0, leg));
}

static bool other_leg_is_complete(struct sim *sim)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (is_complete_other_leg(sim, leg))
			return true;
	return false;
}

static void end_incident(struct sim *sim)
{
	sim->incident = (struct incident){.due_ns = sim->now_ns + sim_between(sim, 0, 8 * SECOND)};
}

static void begin_incident(struct sim *sim)
{
	struct incident *incident = &sim->incident;
	enum fault_kind kind = (enum fault_kind)sim_between(sim, FAULT_ROLLBACK, FAULT_OVERWRITE);

	if (!is_enabled(sim, kind))
		return;
	*incident = (struct incident){.stage = INCIDENT_PLANNED,
				      .kind = kind,
				      .leg = truth_random_leg(sim, 0),
				      .moment = (enum incident_moment)sim_below(sim, MOMENTS_END),
				      .snapshot_inactive = sim_chance(sim, 30)};
}

/* Users leave the mirror on all nodes. Returns true once it is inactive everywhere. */
static bool deactivate_everywhere(struct sim *sim)
{
	for (unsigned node = 1; node <= sim->node_count; node++) {
		struct sim_device *device = &sim->nodes[node].devices[0];

		device->closed |= sim_has_devices(device);
		device->rest_until_ns = sim->now_ns + SECOND;
	}
	return nodes_in_use(sim) == 0;
}

static void prepare(struct sim *sim)
{
	struct incident *incident = &sim->incident;

	incident->disk = truth_disk(sim, 0, incident->leg);
	if (incident->disk == NULL || (incident->snapshot_inactive && !deactivate_everywhere(sim)))
		return;
	take_snapshot(sim, incident->disk);
	incident->stage = INCIDENT_READY;
	incident->steady = true;
	incident->old_nodes = nodes_in_use(sim);
	incident->due_ns = sim->now_ns + (sim_chance(sim, 50) ? 0 : sim_below(sim, 10 * SECOND));
}

void wrong_disk_plan(struct sim *sim, enum fault_kind kind, unsigned leg, uint64_t delay_ns)
{
	sim->options.faults |= 1u << kind;
	sim->incident = (struct incident){.stage = INCIDENT_PLANNED, .kind = kind, .leg = leg};
	/* A removal may just have renumbered the leg, and the nodes may not know yet. */
	for (unsigned i = 1; i <= sim_disk_count(sim); i++) {
		const struct superblock *label = disk_label(&sim->disks[i]);

		if (label != NULL && leg_set_has(label->listed, leg) &&
		    generation_epoch(label->generation) + 1 ==
			generation_epoch(truth_label(sim, 0)->generation))
			sim->incident.numbers |= leg_bit(superblock_number_of(label, leg));
	}
	if (kind != FAULT_CLONE)
		prepare(sim);
	sim->incident.due_ns = sim->now_ns + delay_ns;
}

/* The other leg has a receipt for a heartbeat that the disk lacks. That disk may hide one further heartbeat of `hidden`. */
static bool has_receipt(struct sim *sim, const struct sim_disk *disk, unsigned witness, node_id_t hidden)
{
	const struct sim_disk *disks[] = {disk, truth_disk(sim, 0, witness)};
	unsigned subject = sim->incident.leg;
	struct heartbeats found[2];
	struct superblock label;

	for (unsigned i = 0; i < 2; i++) {
		if (superblock_decode(disks[i]->metadata, &label) != SUPERBLOCK_GOOD)
			return false;
		heartbeats_init(&found[i], &label, disks[i]->metadata);
	}
	for (unsigned i = 0; i < sim->node_count; i++) {
		const struct heartbeat_receipt
		    *receipt = &found[1].nodes[i].newest.pairs[heartbeat_pair_index(witness, subject)].other;
		uint64_t shared =
		    found[0].nodes[i].newest.pairs[heartbeat_pair_index(subject, witness)].shared;

		if (i + 1 == hidden && found[0].nodes[i].stored > 0)
			shared = (shared == 0 ? heartbeats_base(&found[0]) : shared) + 1;
		if (uuid_equal(&receipt->disk, &found[0].disk) && receipt->number > shared)
			return true;
	}
	return false;
}

bool wrong_disk_is_hidden(struct sim *sim)
{
	const struct sim_disk *disk = sim->incident.disk;
	node_id_t hidden = sim->incident.rewriter;

	if (disk->has_bad_block && disk->bad_bytes < disk->owned_bytes)
		hidden = (node_id_t)(disk->bad_bytes / HEARTBEAT_NODE_BYTES) + 1;
	if (hidden == NODE_NONE)
		return false;
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (is_complete_other_leg(sim, leg) && has_receipt(sim, disk, leg, hidden))
			return false;
	return true;
}

/* A lost write is also outside the window if its node activated the mirror after the snapshot, or has deactivated it since. */
static void track_window(struct sim *sim)
{
	struct incident *incident = &sim->incident;
	node_mask_t in_use = nodes_in_use(sim);

	incident->steady &= is_steady(sim);
	for (unsigned node = 1; node <= sim->node_count; node++)
		if (!sim->nodes[node].up)
			incident->writers &= ~mask_of(node);
	if (incident->steady && (incident->writers & ~(incident->old_nodes & in_use)) != 0)
		incident->outside_window = true;
	incident->old_nodes &= in_use;
}

static bool heartbeat_is_in_flight(const struct sim *sim)
{
	const struct disk_io *io;

	TAILQ_FOREACH (io, &sim->ios, link)
		if (io->type == EFFECT_WRITE && io->disks[0] == sim->incident.disk &&
		    io->extents[0].offset_bytes < (uint64_t)SUPERBLOCK_AREA_BYTES)
			return true;
	return false;
}

static bool moment_has_come(struct sim *sim)
{
	struct incident *incident = &sim->incident;

	if (sim->now_ns < incident->due_ns || !other_leg_is_complete(sim))
		return false;
	if (incident->moment == MOMENT_HEARTBEAT && !heartbeat_is_in_flight(sim))
		return false;
	if (incident->moment == MOMENT_INACTIVE && (!incident->written || !deactivate_everywhere(sim)))
		return false;
	if (incident->kind == FAULT_OVERWRITE || incident->outside_window)
		return true;
	incident->due_ns = sim->now_ns + 50 * MS;
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (is_complete_other_leg(sim, leg) &&
		    has_receipt(sim, &sim->disks[SIM_SNAPSHOT], leg, NODE_NONE))
			return true;
	return false;
}

static bool is_admitted(struct sim *sim)
{
	struct incident *incident = &sim->incident;

	if (incident->moment == MOMENT_POWER_CUT && model_is_restricted(sim))
		incident->moment = MOMENT_ANY;
	if (incident->moment == MOMENT_POWER_CUT)
		(void)model_admits_stop(sim, "power", 0, NULL);
	if (model_awaits_lie(sim, incident->kind, 0, incident->disk))
		return true;
	incident->due_ns = sim->now_ns + 50 * MS;
	return false;
}

static void strike(struct sim *sim)
{
	struct incident *incident = &sim->incident;
	struct sim_disk *disk = incident->disk;

	if (incident->moment == MOMENT_POWER_CUT)
		fault_power_cut(sim);
	sim_trace(sim, 0, "%s of disk %u, leg %u, which is %s", fault_name(incident->kind), disk->number,
		  incident->leg, leg_state_name(truth_label(sim, 0)->legs[incident->leg].state));
	if (incident->kind == FAULT_ROLLBACK) {
		wrong_disk_copy(disk, &sim->disks[SIM_SNAPSHOT]);
	} else {
		/* Zeroes everywhere, or another program's superblock in the blocks of node 1. */
		if (sim->options.script != NULL || sim_chance(sim, 50))
			disk_clear_metadata(disk);
		else
			memset(disk->metadata, 0xa5, HEARTBEAT_NODE_BYTES);
		memset(disk->blocks, 0, sizeof(disk->blocks));
		disk->label_known = false;
	}
	disk->wrong = true;
	sim->mirrors[0].wronged_ns = sim->now_ns;
	incident->stage = INCIDENT_STRUCK;
	incident->counted_ns = sim->now_ns;
	incident->old_nodes = nodes_in_use(sim);
	/* The disk may have had the only record that the other leg was rebuilt. */
	if (!other_leg_is_complete(sim)) {
		excuse_rest_of_run(sim, EXCUSE_END_NO_LEG);
		sim->mirrors[0].touched = false;
	}
}

void wrong_disk_erase_now(struct sim *sim, unsigned leg)
{
	sim->options.faults |= 1u << FAULT_OVERWRITE;
	sim->incident = (struct incident){.kind = FAULT_OVERWRITE,
					  .leg = leg,
					  .disk = truth_disk(sim, 0, leg)};
	wrong_disk_track_numbers(sim);
	strike(sim);
	/* The run goes on without the data, which the fault has destroyed. */
	sim->options.faults &= ~WRONG_DISK_FAULTS;
	sim->finished = false;
	for (unsigned i = 0; i < SIM_WATCHED * SIM_BLOCKS; i++)
		sim->mirrors[0].expected[i / SIM_BLOCKS][i % SIM_BLOCKS].discarded = true;
}

/* --- clones --- */

static bool can_answer(const struct sim *sim, unsigned peer, unsigned joiner)
{
	const struct sim_node *node = &sim->nodes[peer];

	return peer != joiner && node->core != NULL && node->corosync->connected &&
	       sim_has_devices(&node->devices[0]) && node->devices[0].built_by == node->daemon &&
	       !node->devices[0].closed && node->corosync->view == sim->nodes[joiner].corosync->view;
}

static void show_clone(struct sim *sim, unsigned joiner)
{
	struct incident *incident = &sim->incident;

	for (unsigned peer = 1; peer <= sim->node_count; peer++)
		if (can_answer(sim, peer, joiner))
			incident->peer = peer;
	if (incident->peer == 0 ||
	    !model_admits_lie(sim, FAULT_CLONE, joiner, truth_disk(sim, 0, incident->leg))) {
		incident->peer = 0;
		return;
	}
	incident->disk = truth_disk(sim, 0, incident->leg);
	take_snapshot(sim, incident->disk);
	sim->disks[SIM_SNAPSHOT].wrong = true;
	sim_trace(sim, joiner, "sees a clone in place of disk %u", incident->disk->number);
	incident->stage = INCIDENT_CLONE_SHOWN;
	incident->joiner = joiner;
	incident->view = sim->nodes[joiner].corosync->view;
	incident->due_ns = sim->now_ns + sim_between(sim, SECOND, 5 * SECOND);
}

/* A node that has stopped without the disk waits until an administrator corrects the mapping. */
static bool is_mapping_corrected(const struct sim *sim)
{
	return sim->settling && sim->now_ns > sim->incident.due_ns + 60 * SECOND;
}

static bool has_clone_open(const struct sim *sim, const struct sim_node *node)
{
	for (const struct open_disk *open = node->open; open < node->open + (size_t)SIM_HANDLES; open++)
		if (open->handle != 0 && open->disk == &sim->disks[SIM_SNAPSHOT])
			return true;
	return false;
}

struct sim_disk *wrong_disk_seen(struct sim *sim, unsigned node, struct sim_disk *disk, bool activates)
{
	const struct incident *incident = &sim->incident;

	if (incident->stage == INCIDENT_PLANNED && incident->kind == FAULT_CLONE && activates &&
	    !sim->nodes[node].devices[0].remembered && disk == truth_disk(sim, 0, incident->leg) &&
	    is_steady(sim))
		show_clone(sim, node);
	return incident->stage == INCIDENT_CLONE_SHOWN && node == incident->joiner &&
		       disk == incident->disk && !is_mapping_corrected(sim)
		   ? &sim->disks[SIM_SNAPSHOT]
		   : disk;
}

void wrong_disk_correct_mapping(struct sim *sim)
{
	if (sim->incident.stage == INCIDENT_CLONE_SHOWN &&
	    !has_clone_open(sim, &sim->nodes[sim->incident.joiner])) {
		sim_trace(sim, sim->incident.joiner, "no longer sees the clone");
		end_incident(sim);
	}
}

static void follow_clone(struct sim *sim)
{
	struct incident *incident = &sim->incident;
	const struct sim_node *joiner = &sim->nodes[incident->joiner];

	incident->unanswered |= !can_answer(sim, incident->peer, incident->joiner) ||
				joiner->corosync->view != incident->view || !is_steady(sim);
	if (has_clone_open(sim, joiner))
		return;
	if (is_mapping_corrected(sim)) {
		end_incident(sim);
		return;
	}
	/* Once the leg has failed, the node can activate the mirror without it. */
	if (sim->now_ns < incident->due_ns || (joiner->up && joiner->devices[0].remembered &&
					       truth_label(sim, 0)->legs[incident->leg].state != LEG_OUT))
		return;
	for (unsigned i = 0; i < SIM_COMMANDS; i++)
		if (joiner->commands[i].token != 0)
			return;
	end_incident(sim);
}

/* The incident may have destroyed the only copy of the decision that brings the disk in. */
static bool is_joining(struct sim *sim, const struct sim_disk *disk)
{
	const struct leg_change *proposal = &truth_label(sim, 0)->proposal;

	return proposal->wanted && uuid_equal(&proposal->disk, &disk->uuid);
}

static void follow_wrong_leg(struct sim *sim)
{
	struct incident *incident = &sim->incident;

	incident->old_nodes &= nodes_in_use(sim);
	wrong_disk_count_time(sim);
	if (truth_disk(sim, 0, incident->leg) != incident->disk && !is_joining(sim, incident->disk)) {
		if (!wrong_disk_is_in_window(sim))
			end_incident(sim);
	} else if (!other_leg_is_complete(sim)) {
		excuse_rest_of_run(sim, EXCUSE_END_NO_LEG);
	} else if (truth_label(sim, 0)->legs[incident->leg].state != LEG_OUT) {
		sim->mirrors[0].fault_ns = sim->now_ns;
	}
}

void wrong_disk_step(struct sim *sim)
{
	struct incident *incident = &sim->incident;

	if ((sim->options.faults & WRONG_DISK_FAULTS) == 0)
		return;
	wrong_disk_track_numbers(sim);
	if (sim->settling && incident->stage < INCIDENT_STRUCK) {
		incident->stage = INCIDENT_NONE;
		return;
	}
	switch (incident->stage) {
	case INCIDENT_NONE:
		if (sim->now_ns >= incident->due_ns)
			begin_incident(sim);
		break;
	case INCIDENT_PLANNED:
		if (incident->kind != FAULT_CLONE)
			prepare(sim);
		break;
	case INCIDENT_READY:
		track_window(sim);
		if (truth_disk(sim, 0, incident->leg) != incident->disk)
			end_incident(sim);
		else if (moment_has_come(sim) && is_admitted(sim))
			strike(sim);
		break;
	case INCIDENT_STRUCK: follow_wrong_leg(sim); break;
	case INCIDENT_CLONE_SHOWN: follow_clone(sim); break;
	}
}
