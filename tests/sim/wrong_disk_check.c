/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Guarantee 7: a disk that was rolled back, cloned or overwritten is no longer used, and no other disk is ever rejected. */
#include <string.h>

#include "tests/sim/sim.h"
#include "tests/sim/writers.h"

/* The window of protocol/HEARTBEAT: until the next check. That takes a few I/Os, and then the leg is suspended. */
#define CHECK_NS     (200 * MS)
#define DETECTION_NS (HEARTBEAT_INTERVAL_S * SECOND + CHECK_NS)

static leg_set_t numbers_of(struct sim *sim, const struct open_disk *open)
{
	const struct superblock *label = truth_label(sim, open->disk->mirror);

	if (!uuid_equal(&label->legs[open->leg].disk, &open->uuid))
		return open->numbers;
	return open->numbers | leg_bit(superblock_number_of(label, open->leg));
}

/* Messages name a leg by its number, and the node that writes one may not know of the latest removal. */
void wrong_disk_track_numbers(struct sim *sim)
{
	const struct superblock *label = truth_label(sim, 0);

	if (leg_set_has(label->listed, sim->incident.leg))
		sim->incident.numbers |= leg_bit(superblock_number_of(label, sim->incident.leg));
	for (struct sim_node *node = &sim->nodes[1]; node <= &sim->nodes[sim->node_count]; node++)
		for (struct open_disk *open = node->open; open < node->open + SIM_HANDLES; open++)
			if (open->handle != 0 && open->disk->mirror == 0)
				open->numbers = numbers_of(sim, open);
}

/* `words` begin with "leg ". */
static bool names_one_of(const char *words, leg_set_t numbers)
{
	unsigned number = (unsigned)(words[strlen("leg ")] - '0');

	return number < LEGS && leg_set_has(numbers, number);
}

static bool names_disk(struct sim *sim, const char *text, const struct open_disk *open)
{
	const char *leg = strstr(text, "leg ");

	return leg != NULL && open->handle != 0 && open->disk != &sim->disks[SIM_SNAPSHOT] &&
	       strstr(text, sim->mirrors[open->disk->mirror].name) != NULL &&
	       names_one_of(leg, numbers_of(sim, open));
}

/* A node that missed a leg's failure may still have the former disk open, which is wrong, or which `replace` has wiped since. */
static bool is_about_former_disk(struct sim *sim, unsigned number, const char *text)
{
	const struct sim_node *node = &sim->nodes[number];

	for (const struct open_disk *open = node->open; open < node->open + SIM_HANDLES; open++)
		if (names_disk(sim, text, open) &&
		    (!uuid_equal(&open->uuid, &open->disk->uuid) ||
		     (open->disk->wrong && open->disk != truth_disk(sim, 0, open->leg))))
			return true;
	return false;
}

static bool has_lost_witness(const struct sim_disk *disk, node_id_t node)
{
	return disk->has_bad_block && disk->bad_bytes / HEARTBEAT_NODE_BYTES == node - 1 &&
	       (disk->witnesses >> (disk->bad_bytes / BLOCK_BYTES) & 1) != 0;
}

/* The node's blocks would read the same if its last heartbeat had landed after a rollback, and another leg is in sync. */
static bool is_about_unproven_disk(struct sim *sim, unsigned number, const char *text)
{
	const struct sim_node *node = &sim->nodes[number];

	for (const struct open_disk *open = node->open; open < node->open + SIM_HANDLES; open++)
		if (names_disk(sim, text, open) && has_lost_witness(open->disk, node->node_id) &&
		    (superblock_in_sync(truth_label(sim, open->disk->mirror)) & ~leg_bit(open->leg)) != 0)
			return strstr(text, disk_fault_text(DISK_STALE)) != NULL;
	return false;
}

static bool is_member(struct sim *sim, const struct sim_disk *disk)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (truth_label(sim, 0)->legs[leg].state != LEG_OUT && truth_disk(sim, 0, leg) == disk)
			return true;
	return false;
}

/* A wrong disk that has left the mirror stays visible. A node that sees no disk in sync goes by that one. */
static bool sees_only_former_disks(struct sim *sim, unsigned node)
{
	bool has_wrong = false;

	for (unsigned leg = 0; leg < LEGS; leg++)
		if (truth_label(sim, 0)->legs[leg].state == LEG_GOOD &&
		    !disk_is_broken(truth_disk(sim, 0, leg), node))
			return false;
	for (unsigned i = 1; i <= sim_disk_count(sim); i++)
		has_wrong |= sim->disks[i].wrong && !is_member(sim, &sim->disks[i]) &&
			     !disk_is_broken(&sim->disks[i], node);
	return has_wrong;
}

void wrong_disk_message(struct sim *sim, unsigned node, const char *text)
{
	struct incident *incident = &sim->incident;
	const char *leg = strstr(text, "leg ");

	if (strstr(text, disk_fault_text(DISK_STALE)) == NULL &&
	    strstr(text, disk_fault_text(DISK_REASSIGNED)) == NULL &&
	    strstr(text, disk_fault_text(DISK_OVERWRITTEN)) == NULL &&
	    (strstr(text, disk_fault_text(DISK_CONTENDED)) == NULL || writers_has_twin(sim, node)))
		return;
	if (excuse_if(sim, EXCUSE_FORMER_DISK,
		      is_about_former_disk(sim, node, text) ||
			  (strstr(text, "is refused") != NULL && strstr(text, sim->mirrors[0].name) != NULL &&
			   sees_only_former_disks(sim, node))))
		return;
	/* A slow search can end after the disk has been repaired. */
	if (incident->stage < INCIDENT_STRUCK && sim->nodes[node].reads_wrong_disk &&
	    strstr(text, "is refused") != NULL)
		return;
	if (incident->stage < INCIDENT_STRUCK || strstr(text, sim->mirrors[0].name) == NULL ||
	    (leg != NULL && names_one_of(leg, ALL_LEGS & ~incident->numbers)) ||
	    (incident->stage == INCIDENT_CLONE_SHOWN && node != incident->joiner)) {
		if (!is_about_unproven_disk(sim, node, text))
			sim_fail_as(sim, FAILURE_OTHER, 7, "node %u rejects a healthy disk: %s", node, text);
		excuse_rest_of_run(sim, EXCUSE_END_UNPROVEN);
		return;
	}
	incident->informed |= mask_of(node);
	if (strstr(text, "is no longer used") != NULL)
		incident->rejected_by[node] = sim->nodes[node].daemon;
}

void wrong_disk_record_is_lost(struct sim *sim, unsigned node)
{
	sim->incident.informed &= ~mask_of(node);
}

void wrong_disk_io_delayed(struct sim *sim, unsigned number, uint64_t delay_ns)
{
	struct sim_node *node = &sim->nodes[number];

	if (delay_ns > SLOW_NS && sim->now_ns + delay_ns > node->slow_until_ns)
		node->slow_until_ns = sim->now_ns + delay_ns;
}

/* No leg can be suspended before that helper has ended. */
static bool awaits_previous_helper(const struct sim_node *node)
{
	return node->devices[0].helpers != NULL && node->devices[0].helpers->daemon != node->daemon;
}

/* The node has made its hanging requests fail, and the disk queues again. No read can succeed, even if none is waiting. */
static bool is_still_without_path(const struct sim *sim, unsigned node)
{
	const struct sim_disk *disk = sim->incident.disk;

	return disk_hangs(sim, disk, node) && disk->failed_hang_ns[node] == disk->hung_until_ns;
}

/* A node's clock for the detection window stops while its daemon is stopped or waits, and while it cannot read the disk. */
void wrong_disk_count_time(struct sim *sim)
{
	struct incident *incident = &sim->incident;

	for (unsigned number = 1; number <= sim->node_count; number++) {
		const struct sim_node *node = &sim->nodes[number];
		const uint64_t stops_ns[] = {node->started_ns, node->paused_until_ns, node->slow_until_ns,
					     incident->disk->hang_ns[number]};
		uint64_t from_ns = incident->counted_ns;

		for (size_t i = 0; i < sizeof(stops_ns) / sizeof(*stops_ns); i++)
			if (stops_ns[i] > from_ns)
				from_ns = stops_ns[i];
		if (node->core != NULL && from_ns < sim->now_ns && !disk_is_broken(incident->disk, number) &&
		    !is_still_without_path(sim, number) && !awaits_previous_helper(node))
			incident->elapsed_ns[number] += sim->now_ns - from_ns;
	}
	incident->counted_ns = sim->now_ns;
}

static bool is_overdue(const struct sim *sim, unsigned node)
{
	return sim->incident.elapsed_ns[node] > DETECTION_NS;
}

/* Some node has the disk open, and need not have checked it yet. */
bool wrong_disk_is_in_window(const struct sim *sim)
{
	for (const struct sim_node *node = &sim->nodes[1]; node <= &sim->nodes[sim->node_count]; node++)
		for (const struct open_disk *open = node->open; open < node->open + SIM_HANDLES; open++)
			if (open->handle != 0 && open->disk == sim->incident.disk && open->disk->wrong &&
			    !is_overdue(sim, node->id))
				return true;
	return false;
}

/* The node has no record of a rejection, and the disks show nothing. */
static bool cannot_know(struct sim *sim, unsigned node, const struct sim_disk *disk)
{
	const struct incident *incident = &sim->incident;

	return incident->stage == INCIDENT_STRUCK && disk == incident->disk &&
	       (incident->informed >> node & 1) == 0 &&
	       ((incident->old_nodes >> node & 1) == 0 || is_overdue(sim, node)) && wrong_disk_is_hidden(sim);
}

/* Only a node that had the mirror in use when the fault struck may use the disk, until its next check. */
void wrong_disk_used(struct sim *sim, unsigned node, const struct sim_disk *disk, const char *how)
{
	const struct incident *incident = &sim->incident;

	if (!disk->wrong)
		return;
	if (incident->stage == INCIDENT_CLONE_SHOWN && incident->unanswered) {
		excuse_rest_of_run(sim, EXCUSE_END_CLONE);
	} else if (sim->nodes[node].devices[0].generation == 0 && !is_member(sim, disk) &&
		   sees_only_former_disks(sim, node)) {
		excuse_rest_of_run(sim, EXCUSE_END_FORMER_DISKS);
	} else if (cannot_know(sim, node, disk)) {
		excuse_rest_of_run(sim, EXCUSE_END_HIDDEN);
	} else if (incident->stage != INCIDENT_STRUCK || disk != incident->disk ||
		   (incident->old_nodes >> node & 1) == 0 || is_overdue(sim, node)) {
		sim_fail(sim, 7, "node %u %s disk %u, which is a wrong disk", node, how, disk->number);
	} else if (sim->now_ns > sim->mirrors[0].wronged_ns + DETECTION_NS) {
		excuse_count(sim, EXCUSE_LATE_DETECTION);
	}
}

void wrong_disk_write_begins(struct sim *sim, const struct disk_io *io, const struct sim_disk *disk)
{
	struct incident *incident = &sim->incident;

	wrong_disk_used(sim, io->node, disk, "writes metadata to");
	if (incident->stage == INCIDENT_STRUCK && incident->kind == FAULT_ROLLBACK &&
	    disk == incident->disk && io->extents[0].offset_bytes == disk->bad_bytes &&
	    disk->bad_bytes < disk->owned_bytes && wrong_disk_is_hidden(sim))
		incident->rewriter = sim->nodes[io->node].node_id;
}

void wrong_disk_copy_begins(struct sim *sim, unsigned node, const struct sim_disk *source)
{
	wrong_disk_used(sim, node, source, "copies from");
	if (source->wrong && sim->incident.rejected_by[node] == sim->nodes[node].daemon)
		sim_fail(sim, 7, "node %u copies from disk %u, which it has rejected", node, source->number);
}

void wrong_disk_reads_resume(struct sim *sim, unsigned node, const struct sim_disk *disk)
{
	if (disk->wrong && disk == sim->incident.disk &&
	    sim->incident.rejected_by[node] == sim->nodes[node].daemon)
		sim_fail(sim, 7, "node %u resumes reads of disk %u, which it has rejected", node,
			 disk->number);
}

void wrong_disk_data_written(struct sim *sim, unsigned node, const struct sim_disk *disk)
{
	if (sim->incident.stage != INCIDENT_READY || disk != sim->incident.disk)
		return;
	sim->incident.writers |= mask_of(node);
	sim->incident.written = true;
}
