/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "tests/sim/writers.h"

#include <string.h>

#include "tests/sim/machines.h"

#define SILENCE_NS (4 * SECOND)	 /* two heartbeat intervals */
#define RIVALRY_NS (15 * SECOND) /* for which two clusters that have started together may both serve */

/* --- the record --- */

/* Since when some leg in sync has had no heartbeat of the machine; 0: one never has. */
static uint64_t silent_since_ns(struct sim *sim, const struct sim_node *node, unsigned mirror)
{
	uint64_t since_ns = sim->now_ns;

	for (leg_set_t legs = superblock_in_sync(truth_label(sim, mirror)); legs != 0; legs &= legs - 1) {
		const struct sim_disk *disk = truth_disk(sim, mirror, leg_set_first(legs));

		if (disk != NULL && node->devices[mirror].writer.heartbeat_ns[disk->number] < since_ns)
			since_ns = node->devices[mirror].writer.heartbeat_ns[disk->number];
	}
	return since_ns;
}

static bool has_devices(const struct sim_node *node, unsigned mirror)
{
	return node->up && sim_has_devices(&node->devices[mirror]);
}

static bool is_visible_outsider(struct sim *sim, const struct sim_node *observer, const struct sim_node *node,
				unsigned mirror)
{
	return node != observer && has_devices(node, mirror) && node->core != NULL &&
	       (observer->corosync->group & mask_of(node->id)) == 0 &&
	       observer->core_view == observer->corosync->view &&
	       silent_since_ns(sim, node, mirror) >= sim_before(sim->now_ns, SILENCE_NS);
}

static node_mask_t visible_outsiders(struct sim *sim, const struct sim_node *observer, unsigned mirror)
{
	node_mask_t machines = 0;

	for (unsigned number = 1; number <= sim->node_count; number++)
		if (is_visible_outsider(sim, observer, &sim->nodes[number], mirror))
			machines |= mask_of(number);
	return machines;
}

bool writers_has_stranger(const struct sim *sim, unsigned asker, node_id_t id)
{
	for (const struct sim_node *node = &sim->nodes[1]; node <= &sim->nodes[sim->node_count]; node++)
		for (unsigned mirror = 0; mirror < sim->mirror_count; mirror++)
			if (node->up && node->cluster != sim->nodes[asker].cluster &&
			    (id == NODE_NONE || id == node->node_id) &&
			    node->devices[mirror].writer.begun_ns != 0)
				return true;
	return false;
}

bool writers_has_twin(const struct sim *sim, unsigned asker)
{
	for (unsigned mirror = 0; mirror < sim->mirror_count; mirror++)
		if (sim->nodes[asker].devices[mirror].writer.has_twin)
			return true;
	return false;
}

static bool is_recovered(const struct sim *sim, struct sim_disk *disk, node_id_t id)
{
	for (node_id_t other = 1; other <= sim->node_count; other++)
		if (disk_header(disk, other)->adopted[id - 1] == disk_header(disk, id)->life)
			return true;
	return false;
}

bool writers_has_orphan(struct sim *sim, unsigned asker, unsigned mirror)
{
	for (unsigned leg = 0; leg < LEGS && sim->has_spares; leg++) {
		struct sim_disk *disk = truth_disk(sim, mirror, leg);

		if (disk == NULL || truth_label(sim, mirror)->legs[leg].state != LEG_GOOD)
			continue;
		for (node_id_t id = 1; id <= sim->node_count; id++)
			if (disk_header(disk, id)->state == SLOT_IN_USE && !is_recovered(sim, disk, id) &&
			    machines_is_foreign_boot(sim, machines_owner(sim, asker, id),
						     disk_header(disk, id)->boot))
				return true;
	}
	return false;
}

/* --- check 17: a writer is not taken for dead --- */

static void check_recovery(struct sim *sim, const struct sim_node *judge, struct sim_disk *disk,
			   const uint8_t *block)
{
	struct slot_header written;

	(void)slot_header_decode(block, judge->node_id, &written);
	for (node_id_t id = 1; id <= sim->node_count; id++) {
		const struct slot_header *header = disk_header(disk, id);
		const struct sim_node *user = &sim->nodes[machines_running(sim, header->boot)];

		if (header->state == SLOT_IN_USE && written.adopted[id - 1] == header->life &&
		    is_visible_outsider(sim, judge, user, disk->mirror))
			sim_fail(sim, 17,
				 "machine %u recovers slot %u, although machine %u writes heartbeats",
				 judge->id, id, user->id);
	}
}

static bool has_voted(struct sim *sim, const struct sim_node *node, unsigned mirror)
{
	for (unsigned i = sim_first_disk(sim, mirror); i < sim_first_disk(sim, mirror + 1); i++)
		if (disk_header(&sim->disks[i], node->node_id)->vote >=
		    generation_decided(truth_label(sim, mirror)->generation))
			return true;
	return false;
}

/* A machine that has written since it was cut off cannot have reported a stop in place of its vote. */
static void check_decision(struct sim *sim, const struct sim_node *leader, unsigned mirror,
			   const uint8_t *block)
{
	const struct superblock *truth = truth_label(sim, mirror);
	struct superblock written;

	if (!truth->proposal.wanted || superblock_decode_block(block, &written) != SUPERBLOCK_GOOD ||
	    written.generation <= truth->generation ||
	    superblock_members(&written) == superblock_members(truth))
		return;
	for (const struct sim_node *node = &sim->nodes[1]; node <= &sim->nodes[sim->node_count]; node++)
		if (node->cluster != leader->cluster && node->devices[mirror].served_ns > node->cut_off_ns &&
		    is_visible_outsider(sim, leader, node, mirror) && !has_voted(sim, node, mirror))
			sim_fail(sim, 17,
				 "machine %u changes a leg without the vote of machine %u, which writes "
				 "heartbeats",
				 leader->id, node->id);
}

/*
 * A machine without devices outlives its silence, in which another cluster may have taken that boot for dead, for all mirrors. Its
 * return then raises the alarm (rule 7 of protocol/FENCING).
 */
static void note_return(struct sim *sim, const struct sim_node *node, unsigned mirror)
{
	struct sim_disk *source = truth_disk(sim, mirror, truth_label(sim, mirror)->source);
	const struct slot_header *header = source == NULL ? NULL : disk_header(source, node->node_id);

	if (header == NULL || header->state != SLOT_IN_USE || header->boot != node->boot ||
	    silent_since_ns(sim, node, mirror) + SILENCE_NS > sim->now_ns ||
	    !writers_has_stranger(sim, node->id, NODE_NONE))
		return;
	for (unsigned i = 0; i < sim->mirror_count; i++)
		sim->mirrors[i].alarm.has_cause = sim->mirrors[i].alarm.is_allowed = true;
}

/* The machine resumed writing in time, but its first heartbeat on this disk lands too late. */
static bool returns_slowly(const struct sim *sim, const struct writer *writer, const struct sim_disk *disk)
{
	uint64_t last_ns = writer->heartbeat_ns[disk->number], due_ns = last_ns + SILENCE_NS;

	return last_ns != 0 && last_ns < writer->begun_ns && writer->begun_ns < due_ns &&
	       due_ns <= sim->now_ns;
}

/* Each write to the superblock area carries a new heartbeat. */
void writers_block_landed(struct sim *sim, unsigned number, const struct sim_disk *disk, const uint8_t *block,
			  uint64_t offset_bytes)
{
	struct sim_node *self = &sim->nodes[number];

	if (!sim->has_spares || offset_bytes >= SUPERBLOCK_AREA_BYTES ||
	    memcmp(block + HEARTBEAT_OFFSET, disk->metadata + offset_bytes + HEARTBEAT_OFFSET,
		   SECTOR_BYTES) != 0)
		return;
	if (returns_slowly(sim, &self->devices[disk->mirror].writer, disk))
		note_return(sim, self, disk->mirror);
	self->devices[disk->mirror].writer.heartbeat_ns[disk->number] = sim->now_ns;
	for (struct sim_node *node = &sim->nodes[1]; node <= &sim->nodes[sim->node_count]; node++)
		if (node != self && node->node_id == self->node_id)
			node->devices[disk->mirror].writer.has_twin = true;
}

void writers_write_begins(struct sim *sim, const struct disk_io *io, struct sim_disk *disk)
{
	struct sim_node *node = &sim->nodes[io->node];
	const uint8_t *bytes = io->bytes;

	if (!sim->has_spares)
		return;
	if (node->devices[io->mirror].writer.begun_ns == 0) {
		node->devices[io->mirror].writer.begun_ns = sim->now_ns;
		note_return(sim, node, io->mirror);
	}
	if (truth_state_of(truth_label(sim, io->mirror), disk) != LEG_GOOD)
		return;
	for (size_t i = 0; i < io->extent_count; bytes += io->extents[i++].size_bytes)
		if (io->extents[i].offset_bytes < SUPERBLOCK_AREA_BYTES)
			check_decision(sim, node, io->mirror, bytes);
		else if (io->extents[i].offset_bytes == superblock_header_offset(node->node_id))
			check_recovery(sim, node, disk, bytes);
}

/* --- check 18: one group at a time --- */

static bool holds_disks(const struct sim *sim, const struct sim_node *node, unsigned mirror)
{
	const struct disk_io *io;

	if (has_devices(node, mirror) || node->devices[mirror].helpers != NULL)
		return true;
	for (const struct open_disk *open = node->open; open < node->open + (size_t)SIM_HANDLES; open++)
		if (open->disk != NULL && open->disk->mirror == mirror)
			return true;
	TAILQ_FOREACH (io, &sim->ios, link)
		if (io->node == node->id && io->mirror == mirror)
			return true;
	return false;
}

void writers_note_activation(struct sim *sim, unsigned number, unsigned mirror)
{
	struct sim_node *node = &sim->nodes[number];

	if (sim->has_spares && !holds_disks(sim, node, mirror))
		node->devices[mirror].writer.outsiders = visible_outsiders(sim, node, mirror);
}

static void check_activation(struct sim *sim, struct sim_node *node, unsigned mirror)
{
	struct writer *writer = &node->devices[mirror].writer;

	if (writer->outsiders != 0)
		writer->outsiders &= visible_outsiders(sim, node, mirror);
	if (!has_devices(node, mirror))
		writer->active_ns = 0;
	else if (writer->outsiders != 0)
		sim_fail(sim, 18, "machine %u activates %s beside machine %d, which writes outside its group",
			 node->id, sim->mirrors[mirror].name, __builtin_ctzll(writer->outsiders));
	else if (writer->active_ns == 0)
		writer->active_ns = sim->now_ns;
}

static bool has_served_beside(const struct sim_device *device, const struct sim_device *other)
{
	return other->writer.active_ns != 0 && device->served_ns > other->writer.active_ns + RIVALRY_NS;
}

static void check_rivals(struct sim *sim, const struct sim_node *guest, unsigned mirror)
{
	for (const struct sim_node *node = &sim->nodes[1]; node <= &sim->nodes[sim->node_count]; node++)
		if (node->up && node->cluster == CLUSTER_HOME &&
		    has_served_beside(&node->devices[mirror], &guest->devices[mirror]) &&
		    has_served_beside(&guest->devices[mirror], &node->devices[mirror]))
			sim_fail(sim, 18, "machines %u and %u of two clusters both keep serving %s", node->id,
				 guest->id, sim->mirrors[mirror].name);
}

/* --- check 19: fencing hits the right machine --- */

void writers_check_fencing(struct sim *sim, unsigned judge, unsigned target, uint64_t boot)
{
	const struct sim_node *owner = &sim->nodes[target];

	if (!owner->up || sim->nodes[judge].met[owner->node_id] != owner->machine_id)
		return;
	for (unsigned i = 1; i <= sim_disk_count(sim); i++) {
		const struct slot_header *header = disk_header(&sim->disks[i], owner->node_id);

		if (header->boot == boot && header->machine != owner->machine_id)
			sim_fail(sim, 19, "machine %u fences machine %u for a former owner of node ID %u",
				 judge, target, owner->node_id);
	}
}

/* --- the assumption --- */

/* Nothing can tell a silent machine from a dead one. So a machine that only its heartbeats protect dies when they stop. */
static void end_if_silent(struct sim *sim, struct sim_node *node, unsigned mirror)
{
	uint64_t begun_ns = node->devices[mirror].writer.begun_ns;

	if (begun_ns == 0 || begun_ns + SILENCE_NS > sim->now_ns ||
	    silent_since_ns(sim, node, mirror) + SILENCE_NS > sim->now_ns)
		return;
	sim_trace(sim, node->id, "machine: has no visible heartbeats");
	/* A verdict that is still on its way concerns only this boot. */
	if (sim->changes.step == 0 && node->cluster == CLUSTER_HOME)
		sim->changes.exposed &= ~mask_of(node->id);
	host_die(sim, node->id);
	sim_plan(sim, SIM_NODE_BOOT, node->id, sim_between(sim, SECOND, 10 * SECOND));
}

void writers_step(struct sim *sim)
{
	for (struct sim_node *node = &sim->nodes[1]; node <= &sim->nodes[sim->node_count]; node++)
		for (unsigned mirror = 0; mirror < sim->mirror_count && node->up; mirror++) {
			if (node->devices[mirror].writer.begun_ns != 0 && !holds_disks(sim, node, mirror))
				node->devices[mirror].writer.begun_ns = 0;
			check_activation(sim, node, mirror);
			if (node->cluster == CLUSTER_OTHER)
				check_rivals(sim, node, mirror);
			if ((sim->changes.exposed & mask_of(node->id)) != 0)
				end_if_silent(sim, node, mirror);
		}
}
