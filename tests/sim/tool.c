/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The mirrorlogctl that prepares a disk: `re-add`, `add`, `replace` and `spare use`. It acts on what its node can read, and writes in
 * steps. A write can be slow or hang, and lands also when the process has been killed meanwhile.
 *
 * Guarantee 13: it never writes to a member, nor to a disk to which a node has a write or flush in flight.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "common/disk_name.h"
#include "protocol/disk/ranking.h"
#include "protocol/disk/selection.h"
#include "tests/sim/damage.h"
#include "tests/sim/machines.h"
#include "tests/sim/model.h"

#define AWAITS_TOOL UINT64_MAX /* in place of the token of a command */

static struct tool *tool_of(struct sim *sim, unsigned node, unsigned mirror)
{
	return &sim->nodes[node].devices[mirror].tool;
}

/* It exits when the daemon ends before it has answered. */
static bool is_running(struct sim *sim, unsigned node, unsigned mirror)
{
	const struct tool *tool = tool_of(sim, node, mirror);

	return tool->serial != 0 && (tool->command == 0 || tool->daemon == sim->nodes[node].daemon);
}

static bool is_calm(const struct sim *sim)
{
	return sim->settling || sim->is_trial;
}

static void end(struct sim *sim, struct tool *tool, int error)
{
	sim_trace(sim, tool->node, "mirrorlogctl exits: %d", error);
	if (sim->nodes[tool->node].reply.awaited == AWAITS_TOOL)
		sim->nodes[tool->node].reply = (struct admin_reply){0};
	if (tool->healer != 0)
		healer_tool_ended(sim, tool->node, tool->mirror, tool->healer, error);
	tool->serial = 0;
}

/* As disk_key(). */
static struct uuid key_of(const struct sim_disk *disk)
{
	return (struct uuid){{disk == NULL ? 0 : (uint8_t)disk->number}};
}

static void ask(struct sim *sim, struct tool *tool, enum control_request_type type)
{
	struct control_request command = {
	    .type = type == CONTROL_CHANGE_LEG && tool->healer != 0 ? CONTROL_HEAL_LEG : type};

	command.change.disk = key_of(tool->target);
	if (type != CONTROL_RESERVE)
		command.change = (struct leg_change){.wanted = true,
						     .leg = tool->number,
						     .state = tool->fails_first ? LEG_OUT : LEG_BUILDING,
						     .disk = tool->fails_first
								 ? tool->old_disk
								 : tool->label.legs[tool->label.self].disk,
						     .replaces = tool->replaces};
	tool->asked = type;
	tool->daemon = sim->nodes[tool->node].daemon;
	tool->command = admin_command(sim, tool->node, tool->mirror, command);
	if (tool->command == 0)
		end(sim, tool, -EIO);
}

static void plan(struct sim *sim, struct tool *tool, uint64_t delay_ns)
{
	struct sim_event *event = sim_plan(sim, SIM_TOOL, tool->node,
					   delay_ns + sim->nodes[tool->node].slow_tool_ns);

	event->a = tool->mirror;
	event->b = tool->serial;
}

static void plan_step(struct sim *sim, struct tool *tool, enum tool_step step)
{
	const uint32_t kills = 1u << FAULT_KILL | 1u << FAULT_LIFE;

	tool->step = step;
	tool->killed = !is_calm(sim) && (sim->options.faults & kills) != 0 && sim_chance(sim, 5) &&
		       model_admits_stop(sim, "killed command", mask_of(tool->node), NULL);
	plan(sim, tool,
	     !is_calm(sim) && sim_chance(sim, 15) ? sim_between(sim, MS, 5 * SECOND) : sim_latency(sim, MS));
}

/* --- reading --- */

static bool is_reachable(const struct sim *sim, const struct tool *tool, const struct sim_disk *disk)
{
	return !disk_is_broken(disk, tool->node) && !disk_hangs(sim, disk, tool->node);
}

static struct sim_disk *find_disk(struct sim *sim, const struct tool *tool, const struct uuid *id,
				  struct superblock *ret_label)
{
	for (unsigned i = sim_first_disk(sim, tool->mirror); i < sim_first_disk(sim, tool->mirror + 1); i++)
		if (is_reachable(sim, tool, &sim->disks[i]) &&
		    superblock_decode(sim->disks[i].metadata, ret_label) == SUPERBLOCK_GOOD &&
		    uuid_equal(&ret_label->legs[ret_label->self].disk, id))
			return &sim->disks[i];
	return NULL;
}

static bool read_status(struct sim *sim, const struct tool *tool, struct status_mirror *ret_status)
{
	struct core *core = sim->nodes[tool->node].core;
	struct core_status *status = core == NULL ? NULL : core_status_new(core, sim->now_ns);
	bool found = false;

	for (size_t i = 0; status != NULL && i < status->mirror_count && !found; i++) {
		*ret_status = status->mirrors[i];
		found = strcmp(ret_status->name, sim->mirrors[tool->mirror].name) == 0 &&
			ret_status->regions > 0;
	}
	core_status_free(status);
	return found;
}

static bool agrees_with(struct sim *sim, const struct sim_disk *returning, const struct sim_disk *source)
{
	const struct sim_disk *disks[] = {returning, source};
	struct heartbeats found[2];
	struct superblock label;

	for (unsigned i = 0; i < 2; i++) {
		(void)superblock_decode(disks[i]->metadata, &label);
		heartbeats_init(&found[i], &label, disks[i]->metadata);
	}
	if (heartbeats_judge_returning(&found[0], &found[1]).kind == DISK_INTACT)
		return true;
	if (!returning->wrong && !source->wrong)
		sim_fail_as(sim, FAILURE_OTHER, 7, "re-add refuses disk %u, which is healthy",
			    returning->number);
	return false;
}

static bool may_return(struct sim *sim, const struct tool *tool, const struct status_mirror *status,
		       const struct sim_disk *returning)
{
	struct superblock label;

	if (!superblock_source_saw_failure(&tool->label, status->legs[tool->number].index)) {
		if (!sim->options.legs)
			sim_fail_as(sim, FAILURE_OTHER, 7,
				    "re-add refuses disk %u, which is the only other leg", returning->number);
		return false;
	}
	for (const struct status_leg *leg = status->legs; leg < status->legs + status->leg_count; leg++) {
		const struct sim_disk *witness = leg->state == LEG_GOOD
						     ? find_disk(sim, tool, &leg->disk, &label)
						     : NULL;

		if (witness != NULL && superblocks_diverge(&returning->label, &label))
			return false;
		if (witness != NULL && !superblock_is_of_new_disk(&label) &&
		    !agrees_with(sim, returning, witness))
			return false;
	}
	return true;
}

/* As in daemon/ctl/online/re_add.c, without --force. */
static bool may_be_overwritten(struct sim *sim, const struct status_leg *leg, const struct superblock *own)
{
	if (!leg->failed_by_error || own->source != own->self || !ranking_source_is_irreplaceable(own))
		return true;
	differences_count(sim, CROSSING_RE_ADD_REFUSED);
	return false;
}

static bool is_another_leg(const struct tool *tool, const struct status_mirror *status,
			   const struct sim_disk *disk)
{
	for (unsigned number = 0; number < status->leg_count; number++)
		if (number != tool->number && uuid_equal(&status->legs[number].disk, &disk->uuid))
			return true;
	return false;
}

/* A spare is a disk that belongs to no leg. An administrator also wipes the failed one. */
static struct sim_disk *choose_new_disk(struct sim *sim, const struct tool *tool,
					const struct status_mirror *status, struct sim_disk *failed)
{
	if (tool->target != NULL)
		return !is_another_leg(tool, status, tool->target) && is_reachable(sim, tool, tool->target)
			   ? tool->target
			   : NULL;
	if (failed != NULL && tool->healer == 0 && !is_calm(sim) && sim_chance(sim, 40))
		return failed;
	for (unsigned i = sim_first_disk(sim, tool->mirror); i < sim_first_disk(sim, tool->mirror + 1); i++)
		if (!is_another_leg(tool, status, &sim->disks[i]) && &sim->disks[i] != failed &&
		    is_reachable(sim, tool, &sim->disks[i]))
			return &sim->disks[i];
	return NULL;
}

/* A member that has failed or left since the drain may still have I/O in flight. */
static bool is_drained(const struct tool *tool, const struct status_mirror *status)
{
	for (unsigned number = 0; number < LEGS; number++)
		if (leg_set_has(tool->undrained, number) &&
		    (number >= status->leg_count || status->legs[number].state == LEG_OUT))
			return false;
	return true;
}

/* Decides which number the disk gets. Returns false if the command is refused. */
static bool choose_leg(struct sim *sim, struct tool *tool, const struct status_mirror *status)
{
	if (tool->job == TOOL_ADD) {
		for (tool->number = 0; tool->number < status->leg_count; tool->number++)
			if (uuid_is_zero(&status->legs[tool->number].disk))
				break;
		return tool->number < LEGS;
	}
	if (tool->number >= status->leg_count)
		return false;
	for (unsigned other = 0; other < status->leg_count && tool->job == TOOL_REPLACE && tool->healer == 0;
	     other++) {
		if (!leg_set_has(status->legs[other].replaces, tool->number))
			continue;
		if (status->legs[other].state != LEG_OUT)
			return false;
		tool->number = other;
	}
	const struct status_leg *leg = &status->legs[tool->number];

	tool->task = replacement_task(sim, tool->mirror, &leg->disk);
	if (leg->state == LEG_OUT)
		return tool->healer == 0 || leg->failed_by_error;
	if (!sim->options.legs || tool->job != TOOL_REPLACE || tool->healer != 0 ||
	    !uuid_is_zero(&tool->old_disk))
		return false;
	tool->old_disk = leg->disk;
	tool->fails_first = leg->state != LEG_GOOD || status->leg_count == LEGS ||
			    !generation_has_epoch(status->generation);
	if (tool->fails_first)
		return true;
	tool->task = leg->disk;
	tool->replaces = leg_bit(tool->number);
	tool->number = status->leg_count;
	return true;
}

static struct sim_disk *find_source(struct sim *sim, struct tool *tool, const struct status_mirror *status)
{
	for (unsigned number = 0; number < status->leg_count; number++)
		if (status->legs[number].source)
			return find_disk(sim, tool, &status->legs[number].disk, &tool->label);
	return NULL;
}

/* Returns false if the command is refused. */
static bool choose_disk(struct sim *sim, struct tool *tool)
{
	struct status_mirror status;
	struct superblock old;
	struct sim_disk *source, *failed;

	if (!read_status(sim, tool, &status) || !is_drained(tool, &status) || !choose_leg(sim, tool, &status))
		return false;
	if (tool->fails_first)
		return true;
	bool is_listed = tool->number < status.leg_count;

	source = find_source(sim, tool, &status);
	failed = is_listed ? find_disk(sim, tool, &status.legs[tool->number].disk, &old) : NULL;
	if (source == NULL)
		return false;
	unsigned leg = is_listed ? status.legs[tool->number].index
				 : superblock_leg_of(&tool->label, tool->number);

	if (leg == LEGS || leg_set_has(tool->label.listed, leg) != is_listed)
		return false;
	if (tool->job == TOOL_RE_ADD && failed != NULL && may_return(sim, tool, &status, failed) &&
	    may_be_overwritten(sim, &status.legs[tool->number], &old)) {
		differences_disk_returns(sim, failed);
		tool->disk = failed;
		tool->label = superblock_for_returning_disk(&tool->label, &old, host_wall_s(sim, tool->node));
		return true;
	}
	/* The refusal of `re-add` advises `replace`. */
	if (tool->job == TOOL_RE_ADD) {
		tool->job = TOOL_REPLACE;
		return tool->healer == 0 && choose_disk(sim, tool);
	}
	tool->job = TOOL_REPLACE;
	tool->disk = choose_new_disk(sim, tool, &status, failed);
	tool->label = superblock_for_new_disk(&tool->label, leg, &(struct uuid){0}, 0);
	tool->label.upkeep.is_spare = tool->healer != 0;
	return tool->disk != NULL;
}

/* --- writing --- */

/* A node that has deactivated the mirror shows its late write only by its DLM lock, which its next daemon releases. */
static bool must_be_awaited(const struct sim *sim, const struct tool *tool, const struct disk_io *io)
{
	const struct sim_node *node = &sim->nodes[io->node];

	return !(tool->unseen >> io->node & 1) &&
	       (node->devices[tool->mirror].remembered || (sim->fencing && io->daemon == node->daemon));
}

static void check_write_is_safe(struct sim *sim, const struct tool *tool)
{
	const struct superblock *label = truth_label(sim, tool->mirror);
	const struct disk_io *io;

	if (excuse_mistake(sim))
		return;
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (label->legs[leg].state != LEG_OUT &&
		    uuid_equal(&label->legs[leg].disk, &tool->disk->uuid))
			sim_fail(sim, 13, "mirrorlogctl on node %u writes to disk %u, which is leg %u",
				 tool->node, tool->disk->number, leg);
	TAILQ_FOREACH (io, &sim->ios, link)
		for (unsigned i = 0; i < LEGS; i++)
			if (io->type != EFFECT_READ && io->disks[i] == tool->disk && !io->answered[i] &&
			    !excuse_if(sim, EXCUSE_LATE_WRITE, !must_be_awaited(sim, tool, io)))
				sim_fail(sim, 13,
					 "mirrorlogctl on node %u writes to disk %u under I/O of node %u",
					 tool->node, tool->disk->number, io->node);
}

static void wipe(struct sim *sim, struct tool *tool)
{
	disk_blank(sim, tool->disk);
	tool->label.legs[tool->label.self].disk = tool->disk->uuid;
	tool->disk->replaces = tool->task;
	tool->disk->succeeds = tool->replaces == 0 ? leg_bit(tool->label.self) : 0;
}

static void clear_slots(struct sim_disk *disk)
{
	uint8_t *before = memcpy(sim_alloc(SUPERBLOCK_AREA_BYTES), disk->metadata, SUPERBLOCK_AREA_BYTES);

	disk_clear_metadata(disk);
	memcpy(disk->metadata, before, SUPERBLOCK_AREA_BYTES);
	free(before);
}

static void write_label(struct tool *tool)
{
	struct sim_disk *disk = tool->disk;
	size_t kept_bytes = tool->job == TOOL_RE_ADD ? SUPERBLOCK_AREA_BYTES : 0;
	uint8_t *before = kept_bytes == 0 ? NULL : memcpy(sim_alloc(kept_bytes), disk->metadata, kept_bytes);

	disk->uuid = tool->label.legs[tool->label.self].disk;
	disk_write_label(disk, &tool->label);
	for (size_t at = HEARTBEAT_OFFSET; at < kept_bytes; at += BLOCK_BYTES)
		memcpy(disk->metadata + at, before + at, BLOCK_BYTES - HEARTBEAT_OFFSET);
	free(before);
}

/* Returns the next step. A returning disk gets its superblock first, and a new one last. */
static enum tool_step land(struct sim *sim, struct tool *tool)
{
	check_write_is_safe(sim, tool);
	sim_trace(sim, tool->node, "mirrorlogctl: step %d on disk %u for leg %u", tool->step,
		  tool->disk->number, tool->label.self);
	sim->mirrors[tool->mirror].touched = true;
	switch (tool->step) {
	case TOOL_WIPES: wipe(sim, tool); return TOOL_CLEARS_SLOTS;
	case TOOL_CLEARS_SLOTS:
		clear_slots(tool->disk);
		return tool->job == TOOL_RE_ADD ? TOOL_REQUESTS : TOOL_WRITES_LABEL;
	default: write_label(tool); return tool->job == TOOL_RE_ADD ? TOOL_CLEARS_SLOTS : TOOL_REQUESTS;
	}
}

/* Most runs omit the check that all nodes see the disk, because safety must not depend on it. */
static void request_change(struct sim *sim, struct tool *tool)
{
	/* Others see a new disk later. */
	if (tool->job != TOOL_RE_ADD && sim->options.faults >> FAULT_DISK & 1 && !is_calm(sim) &&
	    sim_chance(sim, 40) && model_admits_stop(sim, "disk", 0, tool->disk)) {
		fault_disk(sim, tool->disk->number, sim_random(sim) & ~mask_of(tool->node));
		sim_plan(sim, SIM_DISK_MEND, 0, sim_between(sim, 10 * MS, 15 * SECOND))->a = tool->disk
												 ->number;
	}
	ask(sim, tool,
	    !sim->options.script && sim->options.seed % 8 == 3 ? CONTROL_CHECK_DISK : CONTROL_CHANGE_LEG);
}

void tool_event(struct sim *sim, const struct sim_event *event)
{
	struct tool *tool = tool_of(sim, event->node, (unsigned)event->a);
	bool writes = tool->step != TOOL_READS && tool->step != TOOL_REQUESTS;

	if (tool->serial != event->b)
		return;
	if (writes && disk_hangs(sim, tool->disk, tool->node)) {
		plan(sim, tool, 250 * MS);
	} else if (writes && !disk_is_broken(tool->disk, tool->node)) {
		enum tool_step next = land(sim, tool);

		if (tool->killed)
			end(sim, tool, -EINTR);
		else
			plan_step(sim, tool, next);
	} else if (!tool->killed && tool->step == TOOL_REQUESTS) {
		request_change(sim, tool);
	} else if (!tool->killed && !writes && choose_disk(sim, tool)) {
		if (tool->fails_first)
			ask(sim, tool, CONTROL_CHANGE_LEG);
		else
			plan_step(sim, tool, tool->job == TOOL_RE_ADD ? TOOL_WRITES_LABEL : TOOL_WIPES);
	} else {
		end(sim, tool, -EIO);
	}
}

/* --- the process --- */

bool tool_start(struct sim *sim, unsigned node, unsigned mirror, unsigned number, enum tool_job job,
		uint64_t healer)
{
	struct tool *tool = tool_of(sim, node, mirror);

	/* Another one has the lock. */
	if (is_running(sim, node, mirror))
		return false;
	*tool = (struct tool){.serial = sim_number(sim),
			      .node = node,
			      .mirror = mirror,
			      .number = number,
			      .job = job,
			      .healer = healer};
	/* An administrator names any disk. It may have no WWID. */
	if (job != TOOL_RE_ADD && healer == 0 && !is_calm(sim) && sim_chance(sim, 50))
		tool->target = &sim->disks[sim_first_disk(sim, mirror) + sim_below(sim, sim->mirror_disks)];
	ask(sim, tool, CONTROL_RESERVE);
	return true;
}

bool tool_runs_anywhere(struct sim *sim, unsigned mirror)
{
	for (unsigned node = 1; node <= sim->node_count; node++)
		if (sim->nodes[node].core != NULL && is_running(sim, node, mirror))
			return true;
	return false;
}

/* The daemon continues with a command whose sender has exited. */
void tool_kill(struct sim *sim, unsigned node, unsigned mirror)
{
	struct tool *tool = tool_of(sim, node, mirror);

	tool->killed = true;
	if (tool->command != 0)
		end(sim, tool, -EINTR);
}

/* Without a lock in this cluster's DLM, a node outside the group seems off until every leg in sync has its slot header. */
static node_mask_t unseen_nodes(struct sim *sim, const struct tool *tool)
{
	const struct superblock *label = truth_label(sim, tool->mirror);
	node_mask_t nodes = 0;

	for (unsigned leg = 0; leg < LEGS; leg++) {
		struct sim_disk *disk = truth_disk(sim, tool->mirror, leg);

		for (unsigned node = 1;
		     node <= sim->node_count && disk != NULL && label->legs[leg].state == LEG_GOOD; node++)
			if (disk_header(disk, sim->nodes[node].node_id)->state != SLOT_IN_USE ||
			    disk_header(disk, sim->nodes[node].node_id)->boot != sim->nodes[node].boot)
				nodes |= mask_of(node);
	}
	if (sim->fencing)
		nodes &= machines_of(sim, CLUSTER_CUT_OFF);
	return nodes & ~sim->nodes[tool->node].corosync->group;
}

void tool_answer(struct sim *sim, unsigned node, unsigned mirror, const struct effect *effect)
{
	struct tool *tool = tool_of(sim, node, mirror);

	if (tool->serial == 0 || tool->command != effect->token)
		return;
	tool->command = 0;
	if (effect->answer.error == 0 && tool->fails_first) {
		tool->fails_first = false;
		ask(sim, tool, CONTROL_RESERVE);
	} else if (effect->answer.error != 0 || tool->asked == CONTROL_CHANGE_LEG) {
		end(sim, tool, effect->answer.error);
	} else if (tool->asked == CONTROL_CHECK_DISK) {
		ask(sim, tool, CONTROL_CHANGE_LEG);
	} else {
		tool->undrained = effect->answer.result.member_legs;
		tool->unseen = unseen_nodes(sim, tool);
		if (sim->nodes[node].reply.awaited == 0)
			sim->nodes[node].reply.awaited = AWAITS_TOOL;
		plan_step(sim, tool, TOOL_READS);
	}
}

/* --- EFFECT_CHECK_IDLE, as in daemon/port/disk/disks.c --- */

static bool is_closed(const struct sim_node *node, uint32_t handle)
{
	for (unsigned i = 0; i < SIM_HANDLES; i++)
		if (node->open[i].handle == handle)
			return false;
	return handle != 0;
}

static bool can_do_harm(const struct sim_node *node, const struct disk_io *io, unsigned leg,
			const struct uuid *target)
{
	struct uuid key = key_of(io->disks[leg]);

	if (io->daemon != node->daemon)
		return true;
	return io->type == EFFECT_WRITE ? disk_keys_may_match(&key, target) : io->type != EFFECT_READ;
}

void tool_check_idle(struct sim *sim, unsigned number, const struct effect *effect)
{
	const struct sim_node *node = &sim->nodes[number];
	struct input *input = host_input(EVENT_IDLE_CHECKED, effect->token, 0);
	const struct disk_io *io;
	unsigned mirror = 0;

	while (mirror + 1 < sim->mirror_count &&
	       !uuid_equal(&sim->mirrors[mirror].label.mirror, &effect->idle.mirror))
		mirror++;
	input->event.idle.has_io = false;
	input->event.idle.tool_runs = is_running(sim, number, mirror);
	TAILQ_FOREACH (io, &sim->ios, link)
		for (unsigned leg = 0; leg < LEGS && io->node == number && io->mirror == mirror; leg++)
			input->event.idle.has_io |= is_closed(node, io->handles[leg]) &&
						    can_do_harm(node, io, leg, &effect->idle.target);
	host_post(sim, number, input, NULL, sim_latency(sim, 100 * US));
}
