/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A node blames a disk from the delivery of an error until nothing there holds that error any more. A disk is accused from such
 * a blame, or from a command, until its mirror is at rest. A fault that no request has met is no cause.
 */
#include "tests/sim/causes.h"

#include <string.h>

#include "protocol/cluster/frame.h"

#define ERROR_NS (10 * SECOND) /* for which a daemon avoids a disk after it has learned of an error */
#define RETRY_NS (1100 * MS)   /* within which it runs a failed table helper again */

/* --- what reaches the nodes --- */

static bool is_avoided(const struct sim *sim, const struct sim_disk *disk, unsigned node)
{
	return disk->causes.delivered_ns[node] >= sim_before(sim->now_ns, ERROR_NS);
}

/* An error of a member renews those that still count, because the daemon has not tried their disks again. */
void causes_note_error(struct sim *sim, struct sim_disk *disk, unsigned node)
{
	for (unsigned i = sim_first_disk(sim, disk->mirror); i < sim_first_disk(sim, disk->mirror + 1); i++)
		if (disk->causes.was_member && is_avoided(sim, &sim->disks[i], node))
			sim->disks[i].causes.delivered_ns[node] = sim->now_ns;
	disk->causes.blamed_by |= mask_of(node);
	disk->causes.delivered_ns[node] = sim->now_ns;
	disk->causes.is_accused = true;
}

static void note_letters(struct sim *sim, unsigned node, const struct event *event)
{
	for (unsigned leg = 0; leg < LEGS; leg++) {
		char letter = event->health.letters.legs[leg];
		struct sim_disk *disk;

		if (letter != 'D' && letter != 'F')
			continue;
		disk = truth_disk(sim, sim_mirror_named(sim, event->health.name), leg);
		if (disk != NULL)
			causes_note_error(sim, disk, node);
	}
}

static void note_command(struct sim *sim, const struct leg_change *change)
{
	for (unsigned i = 1; i <= sim_disk_count(sim) && leg_change_is_failure(change); i++)
		sim->disks[i].causes.is_accused |= uuid_equal(&sim->disks[i].uuid, &change->disk);
}

void causes_note_input(struct sim *sim, unsigned node, const struct input *input)
{
	for (uint32_t disks = input->bad_disks; disks != 0; disks &= disks - 1)
		causes_note_error(sim, &sim->disks[__builtin_ctz(disks)], node);
	if (input->event.type == EVENT_HEALTH)
		note_letters(sim, node, &input->event);
	if (input->event.type == EVENT_COMMAND)
		note_command(sim, &input->event.command.change);
}

void causes_note_record(struct sim *sim, unsigned node, const struct record *record)
{
	bool is_gone = record->type == RECORD_GONE;

	if (!is_gone && record->type != RECORD_MIRROR)
		return;
	for (struct sim_mirror *mirror = sim->mirrors; mirror < sim->mirrors + sim->mirror_count; mirror++) {
		if (!uuid_equal(&mirror->label.mirror, record_mirror(record)))
			continue;
		mirror->causes.requesters &= ~mask_of(node);
		if (!is_gone && record->mirror.request.wanted)
			mirror->causes.requesters |= mask_of(node);
	}
}

/* --- queries --- */

bool causes_has_fresh_flush_error(const struct sim *sim, const struct sim_disk *disk, unsigned node)
{
	uint64_t since_ns = sim_before(sim->now_ns, ERROR_NS);

	return (disk->failed_writers & mask_of(node)) != 0 && disk->error_ns[node] >= since_ns &&
	       disk->flush_error_ns >= since_ns;
}

bool causes_has_failed_for(const struct sim_disk *disk, unsigned node, uint64_t since_ns)
{
	return disk->wrong || (disk->causes.blamed_by & mask_of(node)) != 0 ||
	       disk->causes.settled_ns[node] >= since_ns;
}

bool causes_may_fail_leg(const struct sim_disk *disk)
{
	return disk->wrong || disk->causes.is_accused;
}

/* --- settling --- */

static bool is_unsettled(const struct sim_node *node, int device)
{
	struct kernel_device info;

	return device >= 0 && kernel_device_info(node->kernel, (unsigned)device, &info) == 0 &&
	       (info.suspended || strpbrk(info.leg_status, "RDF") != NULL);
}

/* A table keeps its errors until it is replaced, and a device stays suspended after a vote or a stop. */
static bool tables_are_settled(const struct sim_node *node, unsigned mirror)
{
	const struct sim_device *device = &node->devices[mirror];

	for (unsigned leg = 0; leg < LEGS; leg++)
		if (is_unsettled(node, device->legs[leg]))
			return false;
	return device->helpers == NULL && !is_unsettled(node, device->number) &&
	       !is_unsettled(node, device->reader) && !is_unsettled(node, device->logged) &&
	       !is_unsettled(node, device->flush) && !is_unsettled(node, device->direct);
}

/* The daemon has only other disks of the mirror open, so this member stays missing until its next search. */
static bool is_missed(struct sim *sim, const struct sim_node *node, const struct sim_disk *disk)
{
	bool has_others = false;

	for (const struct open_disk *open = node->open; open < node->open + (size_t)SIM_HANDLES; open++) {
		if (open->disk == disk)
			return false;
		has_others |= open->disk != NULL && open->disk->mirror == disk->mirror;
	}
	return has_others && truth_state_of(truth_label(sim, disk->mirror), disk) != LEG_OUT;
}

/* A table shows the error of a write or flush only when all legs have answered it. */
static bool awaits_other_leg(const struct sim *sim, const struct sim_node *node, const struct sim_disk *disk)
{
	bool hangs = false;

	for (unsigned i = sim_first_disk(sim, disk->mirror); i < sim_first_disk(sim, disk->mirror + 1); i++)
		hangs |= i != disk->number && sim->disks[i].hang_ns[node->id] >= sim->now_ns;
	for (const struct user_bio *bio = node->bios; hangs && bio < node->bios + SIM_BIOS; bio++)
		if (bio->id != 0 && bio->mirror == disk->mirror && bio->type != KERNEL_READ &&
		    bio->begun_ns <= disk->causes.delivered_ns[node->id])
			return true;
	return false;
}

static bool holds_error(struct sim *sim, const struct sim_node *node, const struct sim_disk *disk)
{
	return node->up && (is_avoided(sim, disk, node->id) || is_missed(sim, node, disk) ||
			    !tables_are_settled(node, disk->mirror) || awaits_other_leg(sim, node, disk));
}

static void settle_blame(struct sim *sim, struct sim_disk *disk)
{
	for (unsigned node = 1; node <= sim->node_count; node++)
		if ((disk->causes.blamed_by & mask_of(node)) != 0 &&
		    !holds_error(sim, &sim->nodes[node], disk)) {
			sim_trace(sim, node, "no longer blames disk %u", disk->number);
			disk->causes.blamed_by &= ~mask_of(node);
			disk->causes.settled_ns[node] = sim->now_ns;
		}
}

bool causes_any_blame(struct sim *sim)
{
	for (const struct sim_disk *disk = &sim->disks[1]; disk <= &sim->disks[sim_disk_count(sim)]; disk++)
		if (disk->causes.blamed_by != 0 &&
		    truth_state_of(truth_label(sim, disk->mirror), disk) != LEG_OUT)
			return true;
	return false;
}

/* A daemon that cannot report may have a request that nobody has seen. */
static bool may_request_change(const struct sim *sim, const struct sim_node *node, unsigned mirror)
{
	for (unsigned i = 0; i < SIM_COMMANDS; i++)
		if (node->commands[i].token != 0 && node->commands[i].mirror == mirror)
			return true;
	return (sim->mirrors[mirror].causes.requesters & mask_of(node->id)) != 0 || node->sending ||
	       !node->corosync->connected || (node->corosync->group & mask_of(node->id)) == 0 ||
	       node->core_view != node->corosync->view || node->corosync->ring == NULL ||
	       node->corosync->ring->broken || node->paused_until_ns >= sim->now_ns;
}

/* The tables may still be those from before the last leg change. */
static bool awaits_table_retry(const struct sim *sim, const struct sim_node *node)
{
	return node->table_error_ns >= sim_before(sim->now_ns, RETRY_NS);
}

static bool is_at_rest(struct sim *sim, unsigned mirror)
{
	const struct superblock *label = truth_label(sim, mirror);
	const struct disk_io *io;

	if (label->proposal.wanted || truth_kept(sim, mirror) != superblock_in_sync(label))
		return false;
	/* It may be a proposal, or the read that tells a lost cache from a lost path. */
	TAILQ_FOREACH (io, &sim->ios, link)
		if (io->mirror == mirror && io->type != EFFECT_COPY)
			return false;
	for (const struct sim_node *node = &sim->nodes[1]; node <= &sim->nodes[sim->node_count]; node++)
		if (node->up && ((node->core != NULL && may_request_change(sim, node, mirror)) ||
				 node->hung_until_ns >= sim->now_ns || !tables_are_settled(node, mirror) ||
				 awaits_table_retry(sim, node)))
			return false;
	return !check_reconnect_is_open(sim, mirror);
}

void causes_look(struct sim *sim, unsigned mirror)
{
	struct sim_disk *first = &sim->disks[sim_first_disk(sim, mirror)], *end = first + sim->mirror_disks;

	for (struct sim_disk *disk = first; disk < end; disk++)
		settle_blame(sim, disk);
	if (!is_at_rest(sim, mirror))
		return;
	sim->mirrors[mirror].causes.rest_ns = sim->now_ns;
	for (struct sim_disk *disk = first; disk < end; disk++)
		if (disk->causes.is_accused && disk->causes.blamed_by == 0) {
			sim_trace(sim, 0, "no cause is left to fail disk %u", disk->number);
			disk->causes.is_accused = false;
		}
}

/* --- check 15 --- */

/* An older release may have left a proposal. */
static void inherit_proposal(struct sim *sim, unsigned mirror)
{
	leg_set_t failing = leg_change_failing(&truth_label(sim, mirror)->proposal);

	for (unsigned leg = 0; leg < LEGS; leg++)
		if (leg_set_has(failing, leg))
			truth_disk(sim, mirror, leg)->causes.is_accused = true;
}

/* An earlier superblock that a fault has brought back decides nothing. */
void causes_judge(struct sim *sim, unsigned mirror)
{
	const struct superblock *label = truth_label(sim, mirror);
	struct mirror_causes *causes = &sim->mirrors[mirror].causes;
	uint64_t epoch = generation_epoch(label->generation);
	bool is_forced = epoch > generation_epoch(causes->generation) + DEGRADED_EPOCHS / 2;

	if (label->generation <= causes->generation)
		return;
	if (causes->generation == 0)
		inherit_proposal(sim, mirror);
	causes->generation = label->generation;
	for (unsigned i = sim_first_disk(sim, mirror); i < sim_first_disk(sim, mirror + 1); i++) {
		struct sim_disk *disk = &sim->disks[i];
		bool is_member = truth_state_of(label, disk) != LEG_OUT;

		if (is_member && !disk->causes.was_member)
			disk->causes.joined_epoch = epoch;
		/* A forced ballot has not failed a disk whose joining only the disks that it gives up have recorded. */
		disk->causes.was_member &= !is_forced || epoch - DEGRADED_EPOCHS >= disk->causes.joined_epoch;
		if (disk->causes.was_member && !is_member && !causes_may_fail_leg(disk) && !disk->may_leave &&
		    !excuse_mistake(sim))
			sim_fail(sim, 15, "%s: disk %u is failed without an error or a command", label->name,
				 i);
		disk->causes.was_member = is_member;
	}
}
