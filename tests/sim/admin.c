/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Administrators: they look at each node once a second or so, and do what `status` asks for. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/sim/damage.h"
#include "tests/sim/machines.h"
#include "tests/sim/model.h"
#include "tests/sim/roles.h"
#include "tests/sim/script.h"
#include "tests/sim/sim.h"
#include "tests/sim/writers.h"

static bool is_asked(const struct sim_node *node, unsigned mirror)
{
	for (unsigned i = 0; i < SIM_COMMANDS; i++)
		if (node->commands[i].token && node->commands[i].mirror == mirror &&
		    !node->commands[i].has_ended)
			return true;
	return false;
}

uint64_t admin_command(struct sim *sim, unsigned number, unsigned mirror, struct control_request command)
{
	static const char *const names[CONTROL_REQUEST_END] = {
	    [CONTROL_ACTIVATE] = "activate",
	    [CONTROL_DEACTIVATE] = "deactivate",
	    [CONTROL_CHANGE_LEG] = "change leg",
	    [CONTROL_HEAL_LEG] = "change leg",
	    [CONTROL_VERIFY] = "verify",
	    [CONTROL_GROW] = "grow",
	    [CONTROL_COPY_PAUSE] = "pause",
	    [CONTROL_COPY_RESUME] = "resume",
	    [CONTROL_COPY_RATE] = "rate",
	    [CONTROL_CONFIRM_DEAD] = "confirm dead",
	    [CONTROL_CHECK_DISK] = "check disk",
	    [CONTROL_VERIFY_CANCEL] = "cancel verify",
	    [CONTROL_DIFFERENCES] = "differences",
	    [CONTROL_SET] = "set",
	    [CONTROL_SPARE_ADDED] = "spare added",
	    [CONTROL_SPARE_REMOVED] = "spare removed",
	    [CONTROL_RESERVE] = "reserve",
	    [CONTROL_ACCEPT_BLOCK] = "accept block",
	    [CONTROL_CONFIRM_DEAD_FORCED] = "confirm dead by force",
	    [CONTROL_SET_SOURCE] = "set source",
	    [CONTROL_PROMOTE] = "promote",
	    [CONTROL_DEMOTE] = "demote",
	};
	struct sim_node *node = &sim->nodes[number];
	struct input *input;
	unsigned i = 0;

	while (i < SIM_COMMANDS && node->commands[i].token)
		i++;
	if (i == SIM_COMMANDS || !node->core)
		return 0;
	node->commands[i] = (struct sim_command){.token = sim_number(sim)};
	node->reply = (struct admin_reply){.awaited = node->commands[i].token};
	node->commands[i].type = command.type;
	node->commands[i].mirror = mirror;
	node->commands[i].degraded = command.degraded;
	node->commands[i].lost_disks = truth_lost_disks(sim, number, mirror);
	(void)snprintf(command.name, sizeof(command.name), "%s", sim->mirrors[mirror].name);
	sim_trace(sim, number, "command: %s %s", names[command.type], command.name);
	if (command.change.wanted && sim->options.legs)
		sim_trace(sim, number, "leg number %u %s%s, replaces %#x", command.change.leg,
			  leg_change_name(command.change.state), command.change.removes ? " for good" : "",
			  command.change.replaces);
	differences_note_command(sim, number, mirror, &command);
	if (command.type == CONTROL_ACTIVATE)
		writers_note_activation(sim, number, mirror);
	input = host_input(EVENT_COMMAND, node->commands[i].token, 0);
	input->event.command = command;
	host_post(sim, number, input, NULL, sim_latency(sim, 50 * US));
	return node->commands[i].token;
}

static struct sim_command *pending_command(struct sim_node *node, uint64_t token)
{
	for (unsigned i = 0; i < SIM_COMMANDS; i++)
		if (token != 0 && node->commands[i].token == token)
			return &node->commands[i];
	return NULL;
}

void admin_interrupt(struct sim *sim, unsigned node)
{
	for (unsigned i = 0; i < SIM_COMMANDS; i++)
		host_post(sim, node, host_input(EVENT_COMMAND_ENDED, sim->nodes[node].commands[i].token, 0),
			  NULL, MS);
}

void admin_interrupt_after(struct sim *sim, unsigned node, uint64_t token, uint64_t patience_ns)
{
	struct sim_command *command = pending_command(&sim->nodes[node], token);

	if (command != NULL)
		command->patience_ns = patience_ns;
}

bool admin_note_input(struct sim *sim, unsigned node, const struct event *event)
{
	struct sim_command *command;

	if (event->type != EVENT_COMMAND && event->type != EVENT_COMMAND_ENDED)
		return true;
	command = pending_command(&sim->nodes[node], event->token);
	if (command == NULL || command->has_ended)
		return false;
	if (event->type == EVENT_COMMAND_ENDED)
		command->has_ended = true;
	else if (command->patience_ns != 0)
		host_post(sim, node, host_input(EVENT_COMMAND_ENDED, event->token, 0), NULL,
			  command->patience_ns);
	return true;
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
	if (node->commands[i].type == CONTROL_ACTIVATE)
		wrong_disk_message(sim, number, effect->answer.text);
	struct sim_device *device = &node->devices[node->commands[i].mirror];
	if (node->commands[i].type == CONTROL_ACTIVATE) {
		device->refusals = effect->answer.error ? device->refusals + 1 : 0;
		(void)snprintf(device->refusal, sizeof(device->refusal), "%s", effect->answer.text);
	}
	if (node->commands[i].type == CONTROL_DEACTIVATE && !effect->answer.error)
		device->rest_until_ns = sim->now_ns + sim_between(sim, MS, 20 * SECOND);
	if (node->reply.awaited == effect->token) {
		node->reply = (struct admin_reply){.error = effect->answer.error};
		snprintf(node->reply.text, sizeof(node->reply.text), "%s", effect->answer.text);
	}
	roles_note_answer(sim, number, &node->commands[i], effect->answer.error);
	differences_note_answer(sim, number, &node->commands[i], effect);
	node->commands[i].token = 0;
	tool_answer(sim, number, node->commands[i].mirror, effect);
}

static void take_out(struct sim *sim, unsigned node, unsigned mirror, unsigned number, bool removes)
{
	const struct superblock *label = truth_label(sim, mirror);

	if (number >= leg_set_count(label->listed))
		return;
	admin_command(
	    sim, node, mirror,
	    (struct control_request){.type = CONTROL_CHANGE_LEG,
				     .force = true,
				     .change = {.wanted = true,
						.leg = number,
						.state = LEG_OUT,
						.disk = label->legs[superblock_leg_of(label, number)].disk,
						.removes = removes}});
}

void admin_change(struct sim *sim, unsigned node, unsigned mirror, unsigned number, enum leg_state state)
{
	if (state == LEG_BUILDING)
		(void)tool_start(sim, node, mirror, number, TOOL_RE_ADD, 0);
	else
		take_out(sim, node, mirror, number, false);
}

void admin_replace(struct sim *sim, unsigned node, unsigned mirror, unsigned number)
{
	(void)tool_start(sim, node, mirror, number, TOOL_REPLACE, 0);
}

void admin_remove(struct sim *sim, unsigned node, unsigned mirror, unsigned number)
{
	take_out(sim, node, mirror, number, true);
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

		lost += !usable && leg_set_has(label->listed, leg);
		good += usable && label->legs[leg].state == LEG_GOOD;
	}
	return lost && good && sim->nodes[number].cluster == CLUSTER_HOME;
}

/* --degraded may be interrupted after 1 ms to 16 s. That has its own random numbers, so it changes no other run. */
static void command_activation(struct sim *sim, unsigned node, unsigned mirror, bool degraded)
{
	uint64_t token = admin_command(sim, node, mirror,
				       (struct control_request){.type = CONTROL_ACTIVATE,
								.degraded = degraded});
	struct random random;
	uint64_t least_ns;

	if (!degraded || sim->settling || sim->lasting.stage == LASTING_NOW)
		return;
	random_seed(&random, sim->options.seed ^ sim->now_ns);
	least_ns = MS << random_below(&random, 14);
	if (random_chance(&random, 40))
		admin_interrupt_after(sim, node, token, least_ns + random_below(&random, least_ns));
}

static void activate(struct sim *sim, unsigned number, unsigned mirror)
{
	struct sim_device *device = &sim->nodes[number].devices[mirror];

	if (sim->now_ns < device->rest_until_ns || sim->nodes[number].stays_inactive)
		return;
	device->closed = false;
	command_activation(sim, number, mirror, is_degraded(sim, number, mirror) && sim_chance(sim, 30));
}

static bool disks_are_well(struct sim *sim, unsigned mirror)
{
	for (unsigned i = sim_first_disk(sim, mirror); i < sim_first_disk(sim, mirror + 1); i++)
		if (sim->disks[i].broken || sim->disks[i].unflushable)
			return false;
	return true;
}

static void mend_leg(struct sim *sim, unsigned number, unsigned mirror, const struct status_mirror *known)
{
	/* The daemons must then complete the mirror by themselves (guarantee 6), but an administrator may race them. */
	if (known->upkeep.failed_by_error && known->upkeep.settings.values[SETTING_SPARE_AFTER] != 0 &&
	    (sim->settling || !sim_chance(sim, 30)))
		return;
	/* Two administrators could keep replacing the disk that the other has just brought in. */
	if (sim->settling && tool_runs_anywhere(sim, mirror))
		return;
	for (unsigned leg = 0; leg < known->leg_count; leg++) {
		if (known->legs[leg].state != LEG_OUT ||
		    (!disks_are_well(sim, mirror) && !sim_chance(sim, 20)) ||
		    (!sim->settling && !sim_chance(sim, sim->restless ? 80 : 20)))
			continue;
		if (sim->options.legs && sim_chance(sim, 15))
			admin_remove(sim, number, mirror, leg);
		else if (sim_chance(sim, sim->restless ? 70 : 30))
			admin_replace(sim, number, mirror, leg);
		else
			admin_change(sim, number, mirror, leg, LEG_BUILDING);
	}
}

static struct control_request verify_command(struct sim *sim)
{
	struct control_request command = {.type = CONTROL_VERIFY, .repair = sim_chance(sim, 50)};

	if (healer_is_enabled(sim) && sim_chance(sim, 25))
		command.type = CONTROL_VERIFY_CANCEL;
	else if (healer_is_enabled(sim))
		command.age_s = (int32_t)sim_below(sim, 10);
	return command;
}

static void enable_healing(struct sim *sim, unsigned number, unsigned mirror)
{
	struct control_request set = {.type = CONTROL_SET};

	settings_change_set(&set.settings, SETTING_SPARE_AFTER, (uint32_t)sim_between(sim, 1, 20));
	settings_change_set(&set.settings, SETTING_RE_ADD_AFTER, (uint32_t)sim_below(sim, 4));
	admin_command(sim, number, mirror, set);
}

static void grow(struct sim *sim, unsigned number, unsigned mirror, const struct status_mirror *known)
{
	uint64_t room = sim->mirrors[mirror].regions;

	if (known->regions < room && (sim->settling || sim_chance(sim, 20)))
		admin_command(sim, number, mirror,
			      (struct control_request){.type = CONTROL_GROW,
						       .force = sim->options.seed % 4 != 0,
						       .size_bytes = sim_between(sim, known->regions + 1,
										 room) *
								     known->region_bytes});
}

/* What happens in the life of a mirror without anything being wrong. */
static void live(struct sim *sim, unsigned number, unsigned mirror)
{
	struct sim_device *device = &sim->nodes[number].devices[mirror];

	device->closed |= sim->nodes[number].stays_inactive;
	if (device->closed && !device->bios) {
		admin_command(sim, number, mirror, (struct control_request){.type = CONTROL_DEACTIVATE});
		return;
	}
	if (sim->settling || !(sim->options.faults & 1u << FAULT_LIFE) ||
	    !sim_chance(sim, sim->restless ? 25 : 5))
		return;
	switch (sim_below(sim, 5)) {
	case 0:
	case 1: device->closed = true; break;
	case 2: {
		unsigned leg = truth_random_leg(sim, mirror);
		const struct sim_disk *disk = truth_disk(sim, mirror, leg);

		if ((!disk || !fault_must_stay(sim, disk)) &&
		    model_admits_stop(sim, "fail", mask_of(number), disk))
			admin_change(sim, number, mirror, superblock_number_of(truth_label(sim, mirror), leg),
				     LEG_OUT);
		break;
	}
	case 3: admin_command(sim, number, mirror, verify_command(sim)); break;
	case 4:
		admin_command(sim, number, mirror,
			      (struct control_request){.type = (enum control_request_type)
							   sim_between(sim, CONTROL_COPY_PAUSE,
								       CONTROL_COPY_RATE),
						       .rate_bytes = sim_below(sim, 3) * 65536});
		break;
	}
}

/* With --legs: `add`, `remove` and `replace`, whatever the state of the leg. A colleague may do the same on another node. */
static void reshape(struct sim *sim, unsigned node, unsigned mirror)
{
	if (!sim->options.legs || sim->settling || !(sim->options.faults & 1u << FAULT_LIFE) ||
	    !sim_chance(sim, sim->restless ? 40 : 20) || !model_admits_leg_command(sim))
		return;
	do {
		unsigned leg = truth_random_leg(sim, mirror), choice = (unsigned)sim_below(sim, 10);
		unsigned number = superblock_number_of(truth_label(sim, mirror), leg);
		const struct sim_disk *disk = truth_disk(sim, mirror, leg);

		if (disk != NULL && fault_must_stay(sim, disk))
			return;
		if (choice < 2)
			(void)tool_start(sim, node, mirror, 0, TOOL_ADD, 0);
		else if (choice < (truth_leg_count(sim, mirror) == LEGS ? 8 : 4))
			admin_remove(sim, node, mirror, number);
		else
			admin_replace(sim, node, mirror, number);
		node = (unsigned)sim_between(sim, 1, sim->node_count);
	} while (sim_chance(sim, 30) && sim->nodes[node].core != NULL);
}

/* Without fencing somebody has to say who is dead; by mistake also of a node that lives. */
static void confirm_dead(struct sim *sim, unsigned number, const struct core_status *status)
{
	bool mistakes = sim->options.faults & 1u << FAULT_MISTAKE;

	for (unsigned i = 0; i < status->silent_count; i++) {
		unsigned silent = status->silent[i];

		if (silent > sim->node_count || (sim->nodes[machines_owner(sim, number, silent)].up &&
						 !(mistakes && sim_chance(sim, 30))))
			continue;
		admin_command(sim, number, 0,
			      (struct control_request){.type = CONTROL_CONFIRM_DEAD, .node = silent});
	}
}

node_id_t admin_advised_death(const char *text)
{
	static const char COMMAND[] = "mirrorlogctl confirm-dead ";
	const char *command = strstr(text, COMMAND);

	return command == NULL ? NODE_NONE : (node_id_t)strtoul(command + strlen(COMMAND), NULL, 10);
}

/* The administrator looks only at the present owner of the ID, and so overlooks a machine that is cut off or in another cluster. */
static void confirm_as_advised(struct sim *sim, unsigned number, const char *text)
{
	node_id_t id = admin_advised_death(text);
	const struct sim_node *node = &sim->nodes[number],
			      *owner = &sim->nodes[machines_owner(sim, number, id)];

	if (id == NODE_NONE)
		return;
	if (!owner->up ||
	    ((node->corosync->group & mask_of(owner->id)) != 0 && node->core_view == node->corosync->view &&
	     !disturbance_of_daemon(owner, sim_before(sim->now_ns, 2 * SECOND))))
		admin_command(sim, number, 0,
			      (struct control_request){.type = CONTROL_CONFIRM_DEAD, .node = id});
}

/* Fencing may be unable to judge the former owner of an ID. */
static void confirm_former_owners(struct sim *sim, unsigned number, const struct core_status *status)
{
	if (!sim->has_spares || !sim_chance(sim, 30))
		return;
	for (unsigned mirror = 0; mirror < sim->mirror_count; mirror++)
		if (sim->nodes[number].devices[mirror].refusals > 0)
			confirm_as_advised(sim, number, sim->nodes[number].devices[mirror].refusal);
	for (size_t i = 0; i < status->mirror_count; i++) {
		confirm_as_advised(sim, number, status->mirrors[i].trouble.text);
		confirm_as_advised(sim, number, status->mirrors[i].trouble.help);
	}
}

static void check_one_mode(struct sim *sim, const struct sim_node *node)
{
	for (const struct sim_node *other = &sim->nodes[1]; other < node; other++)
		for (unsigned mirror = 0; mirror < sim->mirror_count; mirror++)
			if (other->up && other->fencing != node->fencing && other->cluster == node->cluster &&
			    sim_has_devices(&node->devices[mirror]) &&
			    sim_has_devices(&other->devices[mirror]) && !excuse_mistake(sim))
				sim_fail(sim, 19, "nodes %u and %u use a mirror with different fencing modes",
					 other->id, node->id);
}

/* A daemon keeps its mode while it has mirrors, so such a node is rebooted. */
static bool corrects_mode(struct sim *sim, struct sim_node *node)
{
	check_one_mode(sim, node);
	if (node->fencing == sim->mode || !sim_chance(sim, 50))
		return false;
	if (node->lock_boot != node->boot) {
		host_daemon_kill(sim, node->id);
		host_daemon_start(sim, node->id);
	} else {
		host_die(sim, node->id);
		sim_plan(sim, SIM_NODE_BOOT, node->id, sim_between(sim, SECOND, 10 * SECOND));
	}
	return true;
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
	if (!node->core || node->paused_until_ns > sim->now_ns || node->cluster == CLUSTER_CUT_OFF ||
	    (sim->lasting.stage == LASTING_NOW && !lasting_needs_admin(sim)))
		return;
	if (sim->mixes_fencing && corrects_mode(sim, node))
		return;
	status = core_status_new(node->core, sim->now_ns);
	if (!status)
		abort();
	if (promotion_reboots(sim, number, status)) {
		core_status_free(status);
		return;
	}
	confirm_former_owners(sim, number, status);
	if (!sim->fencing && sim_chance(sim, 30))
		confirm_dead(sim, number, status);
	if (status->copy_paused && sim->settling)
		admin_command(sim, number, 0, (struct control_request){.type = CONTROL_COPY_RESUME});
	if (status->copy_rate_bytes && sim->settling)
		admin_command(sim, number, 0, (struct control_request){.type = CONTROL_COPY_RATE});
	for (unsigned mirror = 0; mirror < sim->mirror_count; mirror++) {
		const struct status_mirror *known = NULL;

		for (size_t i = 0; i < status->mirror_count; i++)
			if (!strcmp(status->mirrors[i].name, sim->mirrors[mirror].name))
				known = &status->mirrors[i];
		bool was_asked = is_asked(node, mirror);

		promotion_administer(sim, number, mirror, known);
		/* In the end the administrator also looks at the status while a command waits. */
		if (was_asked &&
		    !(sim->settling && known && advises_degraded(known) && is_degraded(sim, number, mirror)))
			continue;
		if (!known) {
			activate(sim, number, mirror);
		} else if (advises_degraded(known) &&
			   (lasting_needs_admin(sim) || is_degraded(sim, number, mirror))) {
			if (sim_chance(sim, 30))
				command_activation(sim, number, mirror, true);
		} else if (known->active && healer_is_enabled(sim) && !sim->settling &&
			   known->upkeep.settings.values[SETTING_SPARE_AFTER] == 0) {
			enable_healing(sim, number, mirror);
		} else if (known->active && !node_records_configure(sim, number, mirror, known) &&
			   !sites_configure(sim, number, mirror, known)) {
			mend_leg(sim, number, mirror, known);
			grow(sim, number, mirror, known);
			live(sim, number, mirror);
			reshape(sim, number, mirror);
		}
	}
	core_status_free(status);
}
