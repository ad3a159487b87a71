/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Administrators: they look at each node once a second or so, and do what `status` asks for. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/sim/script.h"
#include "tests/sim/sim.h"

static bool is_asked(const struct sim_node *node, unsigned mirror)
{
	for (unsigned i = 0; i < SIM_COMMANDS; i++)
		if (node->commands[i].token && node->commands[i].mirror == mirror)
			return true;
	return false;
}

uint64_t admin_command(struct sim *sim, unsigned number, unsigned mirror, struct command command)
{
	static const char *const names[] = {"activate",	    "deactivate", "change leg",	   "verify",
					    "grow",	    "pause",	  "resume",	   "rate",
					    "confirm dead", "check disk", "cancel verify", "differences",
					    "set"};
	struct sim_node *node = &sim->nodes[number];
	struct input *input;
	unsigned i = 0;

	while (i < SIM_COMMANDS && node->commands[i].token)
		i++;
	if (i == SIM_COMMANDS || !node->core)
		return 0;
	node->commands[i].token = sim_number(sim);
	node->reply = (struct admin_reply){.awaited = node->commands[i].token};
	node->commands[i].type = command.type;
	node->commands[i].mirror = mirror;
	node->commands[i].change = command.change;
	node->commands[i].degraded = command.degraded;
	command.name = sim->mirrors[mirror].name;
	sim_trace(sim, number, "command: %s %s", names[command.type], command.name);
	input = host_input(EVENT_COMMAND, node->commands[i].token, 0);
	input->event.command = command;
	host_post(sim, number, input, NULL, sim_latency(sim, 50 * US));
	return node->commands[i].token;
}

void admin_answer(struct sim *sim, unsigned number, const struct effect *effect)
{
	struct sim_node *node = &sim->nodes[number];
	unsigned i = 0;

	while (i < SIM_COMMANDS && node->commands[i].token != effect->token)
		i++;
	if (i == SIM_COMMANDS || !effect->token)
		sim_fail(sim, 0, "node %u answers a command that nobody gave: %s", number,
			 effect->answer.text);
	sim_trace(sim, number, "answer to the command: %d %s", effect->answer.error, effect->answer.text);
	story(sim, number, "answer: %s%s%s", effect->answer.error ? "error" : "done",
	      effect->answer.text[0] ? ": " : "", effect->answer.text);
	if (node->commands[i].type == COMMAND_ACTIVATE)
		wrong_disk_message(sim, number, effect->answer.text);
	struct sim_device *device = &node->devices[node->commands[i].mirror];
	if (node->commands[i].type == COMMAND_ACTIVATE)
		device->refusals = effect->answer.error ? device->refusals + 1 : 0;
	if (node->commands[i].type == COMMAND_DEACTIVATE && !effect->answer.error)
		device->rest_until_ns = sim->now_ns + sim_between(sim, MS, 20 * SECOND);
	if (node->reply.awaited == effect->token) {
		node->reply = (struct admin_reply){.error = effect->answer.error};
		snprintf(node->reply.text, sizeof(node->reply.text), "%s", effect->answer.text);
	}
	node->commands[i].token = 0;
	healer_answer(sim, number, effect);
	if (node->commands[i].type == COMMAND_CHECK_DISK && !effect->answer.error)
		admin_command(sim, number, node->commands[i].mirror,
			      (struct command){.type = COMMAND_CHANGE_LEG,
					       .change = node->commands[i].change});
}

/* mirrorlogctl checks that all nodes see a disk before it joins. Most runs omit that, because safety must not depend on it. */
static enum command_type first_command(const struct sim *sim, enum leg_state state)
{
	bool checks = state == LEG_BUILDING && !sim->options.script && sim->options.seed % 8 == 3;

	return checks ? COMMAND_CHECK_DISK : COMMAND_CHANGE_LEG;
}

/* The tool clears the areas, and writes a label that says: not complete, before the daemons hear of the disk. */
static void label_renew(struct sim_disk *disk, const struct superblock *mirror, uint64_t generation,
			unsigned leg)
{
	struct superblock label = *mirror;

	label.generation = generation_decided(generation);
	label.self = leg;
	label.source = 1 - leg;
	label.proposal.wanted = false;
	label.legs[leg].disk = disk->uuid;
	label.legs[leg].state = LEG_BUILDING;
	disk_clear_metadata(disk);
	disk_write_label(disk, &label);
}

/* `re-add` keeps the heartbeats. That of release 0.2 erases them, which some runs without wrong disks imitate. */
static void label_return(const struct sim *sim, struct sim_disk *disk, const struct superblock *mirror,
			 uint64_t generation, unsigned leg)
{
	bool erases = sim->options.seed % 4 == 3 && !(sim->options.faults & WRONG_DISK_FAULTS);
	uint8_t *before = memcpy(sim_alloc(SUPERBLOCK_AREA_BYTES), disk->metadata, SUPERBLOCK_AREA_BYTES);

	label_renew(disk, mirror, generation, leg);
	disk->old_re_add = erases;
	for (size_t at = HEARTBEAT_OFFSET; at < SUPERBLOCK_AREA_BYTES && !erases; at += BLOCK_BYTES)
		memcpy(disk->metadata + at, before + at, BLOCK_BYTES - HEARTBEAT_OFFSET);
	free(before);
}

/* The check of `re-add`. If it refuses the disk, its advice is `replace`. */
static bool may_return(struct sim *sim, unsigned mirror, unsigned leg)
{
	const struct sim_disk *disks[] = {truth_disk(sim, mirror, leg), truth_disk(sim, mirror, 1 - leg)};
	struct heartbeats found[2];
	struct superblock label;

	for (unsigned i = 0; i < 2; i++) {
		if (!disks[i] || superblock_decode(disks[i]->metadata, &label) != SUPERBLOCK_GOOD)
			return false;
		heartbeats_init(&found[i], &label, disks[i]->metadata);
	}
	if (heartbeats_judge_returning(&found[0], &found[1]).kind == DISK_INTACT)
		return true;
	if (!disks[0]->wrong && sim->options.seed % 4 != 3)
		sim_fail(sim, 7, "re-add refuses disk %u, which is healthy", disks[0]->number);
	return false;
}

static bool prepare_returning(struct sim *sim, unsigned mirror, unsigned leg)
{
	const struct superblock *label = truth_label(sim, mirror);
	struct sim_disk *disk = truth_disk(sim, mirror, leg);
	struct superblock old;

	if (!disk || disk->broken || label->legs[leg].state != LEG_OUT || label->proposal.wanted ||
	    superblock_decode(disk->metadata, &old) != SUPERBLOCK_GOOD)
		return false;
	label_return(sim, disk, label, old.generation, leg);
	return true;
}

void admin_change(struct sim *sim, unsigned node, unsigned mirror, unsigned leg, enum leg_state state)
{
	const struct superblock *label = truth_label(sim, mirror);

	if (state == LEG_BUILDING)
		(void)prepare_returning(sim, mirror, leg);
	admin_command(sim, node, mirror,
		      (struct command){.type = first_command(sim, state),
				       .change = {.wanted = true,
						  .leg = leg,
						  .state = state,
						  .disk = label->legs[leg].disk}});
}

/* mirrorlogd(8) warns against reusing such a disk. */
static bool has_pending_write(const struct sim *sim, const struct sim_disk *disk)
{
	const struct disk_io *io;

	TAILQ_FOREACH (io, &sim->ios, link)
		if (io->type == EFFECT_WRITE && (io->disks[0] == disk || io->disks[1] == disk))
			return true;
	return false;
}

/* `mirrorlogctl replace`: the disk gets a label of this leg before the daemons hear of it. */
static const struct sim_disk *prepare_replacement(struct sim *sim, unsigned node, unsigned mirror,
						  unsigned leg, bool is_spare)
{
	struct sim_disk *disks = &sim->disks[1 + mirror * 3], *spare = NULL;
	struct superblock label = *truth_label(sim, mirror);

	for (unsigned i = 0; i < 3; i++)
		if (&disks[i] != truth_disk(sim, mirror, 0) && &disks[i] != truth_disk(sim, mirror, 1) &&
		    !disks[i].broken && !has_pending_write(sim, &disks[i]))
			spare = &disks[i];
	if (!spare || label.legs[leg].state != LEG_OUT || label.proposal.wanted)
		return NULL;
	sim->mirrors[mirror].reused |= superblock_decode(spare->metadata, &(struct superblock){0}) ==
				       SUPERBLOCK_GOOD;
	disk_blank(sim, spare);
	label.upkeep = (struct upkeep){.is_spare = is_spare};
	label_renew(spare, &label, 1, leg);
	sim_trace(sim, 0, "disk %u is to replace leg %u of %s", spare->number, leg,
		  sim->mirrors[mirror].name);
	/* Others see it later. */
	if (sim->options.faults >> FAULT_DISK & 1 && !sim->settling && sim_chance(sim, 40)) {
		fault_disk(sim, spare->number, (uint32_t)sim_random(sim) & ~(UINT32_C(1) << node));
		sim_plan(sim, SIM_DISK_MEND, 0, sim_between(sim, 10 * MS, 15 * SECOND))->a = spare->number;
	}
	return spare;
}

uint64_t admin_heal(struct sim *sim, unsigned node, unsigned mirror, unsigned leg, enum heal_method method)
{
	const struct sim_disk *disk = NULL;

	if (!truth_label(sim, mirror)->upkeep.failed_by_error)
		return 0;
	if (method == HEAL_SPARE)
		disk = prepare_replacement(sim, node, mirror, leg, true);
	else if (may_return(sim, mirror, leg) && prepare_returning(sim, mirror, leg))
		disk = truth_disk(sim, mirror, leg);
	if (!disk)
		return 0;
	return admin_command(sim, node, mirror,
			     (struct command){.type = COMMAND_CHANGE_LEG,
					      .automatic = true,
					      .change = {.wanted = true,
							 .leg = leg,
							 .state = LEG_BUILDING,
							 .disk = disk->uuid}});
}

void admin_replace(struct sim *sim, unsigned node, unsigned mirror, unsigned leg)
{
	const struct sim_disk *spare = prepare_replacement(sim, node, mirror, leg, false);

	if (!spare)
		return;
	admin_command(sim, node, mirror,
		      (struct command){.type = first_command(sim, LEG_BUILDING),
				       .change = {.wanted = true,
						  .leg = leg,
						  .state = LEG_BUILDING,
						  .disk = spare->uuid}});
}

/* --- what an administrator does --- */

/* `--degraded` is for a disk that this node cannot reach, whoever else uses it. The command discards what only that disk has,
 * so the other one must have everything. */
static bool is_degraded(struct sim *sim, unsigned number, unsigned mirror)
{
	const struct superblock *label = truth_label(sim, mirror);
	unsigned lost = 0, good = 0;

	for (unsigned leg = 0; leg < LEGS; leg++) {
		const struct sim_disk *disk = truth_disk(sim, mirror, leg);
		bool usable = disk && !(disk->broken >> number & 1) && !disk->wrong;

		lost += !usable;
		good += usable && label->legs[leg].state == LEG_GOOD;
	}
	return lost && good;
}

static void activate(struct sim *sim, unsigned number, unsigned mirror)
{
	struct sim_device *device = &sim->nodes[number].devices[mirror];

	if (sim->now_ns < device->rest_until_ns)
		return;
	device->closed = false;
	admin_command(sim, number, mirror,
		      (struct command){.type = COMMAND_ACTIVATE,
				       .degraded = is_degraded(sim, number, mirror) && sim_chance(sim, 30)});
}

static bool disks_are_well(struct sim *sim, unsigned mirror)
{
	for (unsigned i = 1 + mirror * 3; i <= 3 + mirror * 3; i++)
		if (sim->disks[i].broken || sim->disks[i].unflushable)
			return false;
	return true;
}

static void mend_leg(struct sim *sim, unsigned number, unsigned mirror)
{
	const struct superblock *label = truth_label(sim, mirror);

	/* The daemons must then complete the mirror by themselves (guarantee 6). */
	if (label->upkeep.failed_by_error && label->upkeep.settings.values[SETTING_SPARE_AFTER] != 0)
		return;
	for (unsigned leg = 0; leg < LEGS; leg++) {
		if (label->legs[leg].state != LEG_OUT || label->proposal.wanted ||
		    !disks_are_well(sim, mirror) ||
		    (!sim->settling && !sim_chance(sim, sim->restless ? 80 : 20)))
			continue;
		if (sim_chance(sim, sim->restless ? 70 : 30) || !may_return(sim, mirror, leg))
			admin_replace(sim, number, mirror, leg);
		else
			admin_change(sim, number, mirror, leg, LEG_BUILDING);
	}
}

static struct command verify_command(struct sim *sim)
{
	struct command command = {.type = COMMAND_VERIFY, .repair = sim_chance(sim, 50)};

	if (healer_is_enabled(sim) && sim_chance(sim, 25))
		command.type = COMMAND_VERIFY_CANCEL;
	else if (healer_is_enabled(sim))
		command.age_s = (int32_t)sim_below(sim, 10);
	return command;
}

static void enable_healing(struct sim *sim, unsigned number, unsigned mirror)
{
	struct command set = {.type = COMMAND_SET};

	settings_change_set(&set.settings, SETTING_SPARE_AFTER, (uint32_t)sim_between(sim, 1, 20));
	settings_change_set(&set.settings, SETTING_RE_ADD_AFTER, (uint32_t)sim_below(sim, 4));
	admin_command(sim, number, mirror, set);
}

static void grow(struct sim *sim, unsigned number, unsigned mirror, const struct status_mirror *known)
{
	uint64_t room = sim->mirrors[mirror].regions;

	if (known->regions < room && (sim->settling || sim_chance(sim, 20)))
		admin_command(sim, number, mirror,
			      (struct command){.type = COMMAND_GROW,
					       .size_bytes = sim_between(sim, known->regions + 1, room) *
							     known->region_bytes});
}

/* What happens in the life of a mirror without anything being wrong. */
static void live(struct sim *sim, unsigned number, unsigned mirror)
{
	struct sim_device *device = &sim->nodes[number].devices[mirror];

	if (device->closed && !device->bios) {
		admin_command(sim, number, mirror, (struct command){.type = COMMAND_DEACTIVATE});
		return;
	}
	if (sim->settling || !(sim->options.faults & 1u << FAULT_LIFE) ||
	    !sim_chance(sim, sim->restless ? 25 : 5))
		return;
	switch (sim_below(sim, 5)) {
	case 0:
	case 1: device->closed = true; break;
	case 2: {
		unsigned leg = (unsigned)sim_below(sim, LEGS);
		const struct sim_disk *disk = truth_disk(sim, mirror, leg);

		if (!disk || !fault_must_stay(sim, disk))
			admin_change(sim, number, mirror, leg, LEG_OUT);
		break;
	}
	case 3: admin_command(sim, number, mirror, verify_command(sim)); break;
	case 4:
		admin_command(sim, number, mirror,
			      (struct command){.type = (enum command_type)sim_between(sim, COMMAND_COPY_PAUSE,
										      COMMAND_COPY_RATE),
					       .rate_bytes = sim_below(sim, 3) * 65536});
		break;
	}
}

/* Without fencing somebody has to say who is dead; by mistake also of a node that lives. */
static void confirm_dead(struct sim *sim, unsigned number, const struct core_status *status)
{
	bool mistakes = sim->options.faults & 1u << FAULT_MISTAKE;

	for (unsigned i = 0; i < status->silent_count; i++) {
		unsigned silent = status->silent[i];

		if (silent > sim->node_count || (sim->nodes[silent].up && !(mistakes && sim_chance(sim, 30))))
			continue;
		admin_command(sim, number, 0, (struct command){.type = COMMAND_CONFIRM_DEAD, .node = silent});
	}
}

static bool advises_degraded(const struct status_mirror *status)
{
	return strstr(status->trouble.text, "--degraded") || strstr(status->trouble.help, "--degraded");
}

void admin_event(struct sim *sim, unsigned number)
{
	struct sim_node *node = &sim->nodes[number];
	struct core_status *status;

	if (sim->options.script)
		return;
	sim_plan(sim, SIM_ADMIN, number, sim_latency(sim, SECOND));
	if (!node->core || node->paused_until_ns > sim->now_ns ||
	    (sim->lasting.stage == LASTING_NOW && !lasting_needs_admin(sim)))
		return;
	status = core_status_new(node->core, sim->now_ns);
	if (!status)
		abort();
	if (!sim->fencing && sim_chance(sim, 30))
		confirm_dead(sim, number, status);
	if (status->copy_paused && sim->settling)
		admin_command(sim, number, 0, (struct command){.type = COMMAND_COPY_RESUME});
	if (status->copy_rate_bytes && sim->settling)
		admin_command(sim, number, 0, (struct command){.type = COMMAND_COPY_RATE});
	for (unsigned mirror = 0; mirror < sim->mirror_count; mirror++) {
		const struct status_mirror *known = NULL;

		for (size_t i = 0; i < status->mirror_count; i++)
			if (!strcmp(status->mirrors[i].name, sim->mirrors[mirror].name))
				known = &status->mirrors[i];
		if (is_asked(node, mirror))
			continue;
		if (!known) {
			activate(sim, number, mirror);
		} else if (advises_degraded(known) &&
			   (lasting_needs_admin(sim) || is_degraded(sim, number, mirror))) {
			if (sim_chance(sim, 30))
				admin_command(sim, number, mirror,
					      (struct command){.type = COMMAND_ACTIVATE, .degraded = true});
		} else if (known->active && healer_is_enabled(sim) && !sim->settling &&
			   known->upkeep.settings.values[SETTING_SPARE_AFTER] == 0) {
			enable_healing(sim, number, mirror);
		} else if (known->active) {
			mend_leg(sim, number, mirror);
			grow(sim, number, mirror, known);
			live(sim, number, mirror);
		}
	}
	core_status_free(status);
}
