/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Check 11: a daemon does not keep its disks busy while nothing changes. A change is a fault, a repair, a command, a new view, a
 * new superblock, a write that begins or ends, a copy, the incarnation that follows a change, or a lock outside the earlier ones.
 * Failed I/O is none, except the first errors of a disk that has hung.
 */
#include "tests/sim/machines.h"
#include "tests/sim/sim.h"

#define CALM_NS	     (10 * SECOND) /* polls and retries have slowed down by then */
#define WINDOW_S     10
#define REQUESTS_MAX (5 * WINDOW_S) /* for each leg; the heartbeats of two take about three a second */

void request_rate_note_change(struct sim *sim, unsigned node)
{
	if (node == 0)
		sim->changed_ns = sim->now_ns;
	for (unsigned i = 1; i <= sim->node_count; i++)
		if ((node == 0 || node == i) && sim->nodes[i].changed_ns < sim->now_ns)
			sim->nodes[i].changed_ns = sim->now_ns;
}

/* Its node may learn of a change only when this I/O ends, and the others may be waiting for that node. */
void request_rate_note_slow_io(struct sim *sim, unsigned node, uint64_t delay_ns)
{
	for (unsigned i = 1; i <= sim->node_count; i++)
		if ((i == node || delay_ns > CALM_NS) && sim->nodes[i].changed_ns < sim->now_ns + delay_ns)
			sim->nodes[i].changed_ns = sim->now_ns + delay_ns;
}

/* Searches back off, so a node may learn of a repair much later. */
void request_rate_note_search(struct sim *sim, unsigned node, struct sim_disk *disk)
{
	enum sighting sighting = disk->has_bad_block ? SEEN_IN_PART : SEEN_WHOLE;

	if (disk_is_broken(disk, node) || disk_hangs(sim, disk, node))
		sighting = NOT_SEEN;
	if (sighting < disk->sightings[node])
		request_rate_note_change(sim, node);
	disk->sightings[node] = sighting;
}

/* A writer that stands still does not announce its superblock, so a node may find it much later. */
void request_rate_note_read(struct sim *sim, unsigned node, struct sim_disk *disk)
{
	node_mask_t bit = mask_of(node);

	if (disk->unread_by & bit)
		request_rate_note_change(sim, node);
	disk->unread_by &= ~bit;
}

/* One that is about to join is read too. */
static unsigned count_legs(const struct superblock *label)
{
	return leg_set_count(label->listed | leg_change_legs(&label->proposal));
}

/* A leg that the node has not found can have the header of an earlier boot. */
static const struct slot_header *own_header(struct sim *sim, const struct sim_node *node, unsigned mirror)
{
	for (unsigned leg = 0; leg < LEGS; leg++) {
		struct sim_disk *disk = truth_disk(sim, mirror, leg);

		if (truth_is_in_sync(truth_label(sim, mirror), leg, disk) &&
		    !disk_is_broken(disk, node->id) &&
		    machines_running(sim, disk_header(disk, node->node_id)->boot) != 0)
			return disk_header(disk, node->node_id);
	}
	return NULL;
}

/* An incarnation, or the next window of a paced verify, can come long after its command. Repeated attempts are no change. */
static void note_slot(struct sim *sim, struct sim_node *node, unsigned mirror)
{
	const struct slot_header *header = own_header(sim, node, mirror);
	struct slot_progress *seen = &node->devices[mirror].slot_progress;

	if (header == NULL)
		return;
	if (header->life != seen->life && seen->entered_ns <= sim->changed_ns) {
		seen->entered_ns = sim->now_ns;
		request_rate_note_change(sim, node->id);
	}
	seen->life = header->life;
	if (header->lock.count == 0)
		return;
	if (seen->locked_ns <= sim->changed_ns)
		seen->locked_first = seen->locked_end = header->lock.first;
	if (header->lock.first < seen->locked_first)
		seen->locked_first = header->lock.first;
	else if (header->lock.first >= seen->locked_end)
		seen->locked_end = header->lock.first + header->lock.count;
	else
		return;
	seen->locked_ns = sim->now_ns;
	request_rate_note_change(sim, node->id);
}

static uint64_t count_marks(struct sim *sim, const struct sim_node *node, unsigned mirror)
{
	const struct superblock *label = truth_label(sim, mirror);
	const struct sim_disk *disk = truth_disk(sim, mirror, label->source);
	struct region_set marks = REGION_SET_EMPTY;
	uint64_t count;

	if (disk == NULL || node->node_id > label->slots)
		return 0;
	disk_add_bits(disk, superblock_marks_offset(label, node->node_id), superblock_regions(label), &marks);
	count = region_set_count(&marks);
	region_set_fini(&marks);
	return count;
}

void request_rate_count(struct sim *sim, unsigned number, unsigned mirror)
{
	struct sim_node *node = &sim->nodes[number];
	struct sim_device *device = &node->devices[mirror];

	note_slot(sim, node, mirror);
	/* A daemon that stood still learns of changes only afterwards. */
	if (sim->now_ns < node->changed_ns + CALM_NS || sim->now_ns < node->paused_until_ns + CALM_NS)
		return;
	if (sim->now_ns >= device->window_ns + WINDOW_S * SECOND) {
		device->window_ns = sim->now_ns;
		device->window_requests = 0;
		device->window_marks = count_marks(sim, node, mirror);
	}
	if (++device->window_requests <= REQUESTS_MAX * count_legs(truth_label(sim, mirror)))
		return;
	/* It has been yielding its marks to another node's copies. */
	if (sim->mirrors[mirror].copied_ns > device->window_ns &&
	    count_marks(sim, node, mirror) < device->window_marks)
		request_rate_note_change(sim, number);
	else
		sim_fail(sim, 11,
			 "node %u sends %u disk requests for %s in %llu ms, although nothing changes", number,
			 device->window_requests, sim->mirrors[mirror].name,
			 (unsigned long long)((sim->now_ns - device->window_ns) / MS));
}
