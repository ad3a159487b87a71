/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a daemon asks of device-mapper: table helpers (helper.h), the status of its devices, and what it finds at its start. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/sim/helper.h"
#include "tests/sim/model.h"
#include "tests/sim/roles.h"
#include "tests/sim/script.h"

#define ID_STATUS 1 /* of `dmsetup status`; the helper's commands have higher ones */

unsigned tables_leg_of(const struct sim_device *device, unsigned leg_device)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (device->legs[leg] == (int)leg_device)
			return leg;
	return LEGS;
}

/* --- helpers --- */

static void health_catch_up(struct sim *sim, struct sim_node *node, unsigned mirror);

static void note_unread_legs(struct sim_device *device, const struct helper *helper)
{
	if (helper->reloads || helper->plan.remove)
		device->unread_legs = 0;
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (leg_set_has(helper->plan.listed, leg) && helper->plan.legs[leg].state == LEG_BUILDING)
			device->unread_legs |= leg_bit(leg);
}

void tables_helper_ends(int error)
{
	struct sim_device *device = work.device;
	struct helper *helper = device->helpers;

	if (helper->has_met_fault)
		request_rate_note_change(work.sim, 0);
	if (error == 0 && helper->route == NULL && !helper->plan.suspended && !helper->plan.stop)
		device->stands_by = !helper->plan.remove && (device->stands_by || helper->plan.standby);
	device->helpers = helper->next;
	if (error == 0)
		note_unread_legs(device, helper);
	else if (helper->plan.restack_s > 0)
		device->suspend_ns = work.sim->now_ns;
	if (error == 0)
		roles_plan_succeeded(work.sim, work.node->id, work.mirror, helper);
	device->is_held = helper->plan.suspended && error == 0;
	if (!helper->plan.suspended && helper->route == NULL && error == 0)
		move_pause_resumed(work.sim, work.node->id, work.mirror);
	if (helper->daemon == work.node->daemon) {
		struct input *input = host_input(EVENT_TABLES, helper->token, sizeof(helper->result));

		device->built_by = helper->daemon;
		input->event.tables.error = error;
		if (error == 0)
			input->event.tables.shortcut = memcpy(input->more, &helper->result,
							      sizeof(helper->result));
		input->event.tables.text = error ? "the helper says no" : "";
		host_post(work.sim, work.node->id, input, NULL, sim_latency(work.sim, 100 * US));
		health_catch_up(work.sim, work.node, work.mirror);
	}
	helper_free(helper);
	if (device->helpers)
		helper_continue_soon(work.sim, work.node->id, work.mirror);
}

static int mirror_by_uuid(const struct sim *sim, const struct uuid *uuid)
{
	for (unsigned i = 0; i < sim->mirror_count; i++)
		if (uuid_equal(&sim->mirrors[i].label.mirror, uuid))
			return (int)i;
	return -1;
}

static void helper_add(struct sim *sim, struct sim_node *node, unsigned mirror, struct helper *helper)
{
	struct helper **end;

	for (end = &node->devices[mirror].helpers; *end; end = &(*end)->next)
		if ((*end)->daemon == node->daemon)
			sim_fail(sim, 0, "node %u runs two table helpers at once", node->id);
	*end = helper;
	if (node->devices[mirror].helpers == helper)
		helper_continue_soon(sim, node->id, mirror);
}

void tables_route(struct sim *sim, unsigned number, const struct effect *effect)
{
	struct sim_node *node = &sim->nodes[number];
	const struct route_plan *plan = effect->route;
	int mirror = mirror_by_uuid(sim, &plan->tables.mirror);
	struct helper *helper = sim_alloc(sizeof(*helper) + sizeof(*plan));
	struct region_set regions = REGION_SET_EMPTY;
	char text[ROUTE_TEXT_BYTES];

	*helper = (struct helper){.daemon = node->daemon,
				  .token = effect->token,
				  .plan = plan->tables,
				  .route = (struct route_plan *)(helper + 1)};
	*helper->route = *plan;
	if (mirror < 0 || !route_plan_is_valid(plan) || plan->runs.count > KERNEL_RUNS_MAX)
		sim_fail(sim, 0, "node %u: no plan of a route", number);
	for (size_t i = 0; i < plan->runs.count; i++)
		region_set_add_range(&regions, plan->runs.items[i].first,
				     (uint64_t)plan->runs.items[i].first + plan->runs.items[i].count);
	script_set_text(&regions, text);
	region_set_fini(&regions);
	sim_trace(sim, number, "route of %s: %s", plan->tables.name, plan->patience_ms == 0 ? "poll" : text);
	story(sim, number, "route: %s", plan->patience_ms == 0 ? "poll" : text);
	helper_add(sim, node, (unsigned)mirror, helper);
	fault_aim_at_route(sim, number, (unsigned)mirror);
}

static void trace_plan(struct sim *sim, unsigned node, const struct table_plan *plan)
{
	char legs[128] = "";
	size_t used = 0;

	for (unsigned leg = 0; plan->listed >> leg != 0 && sim->options.trace; leg++)
		used += (size_t)snprintf(legs + used, sizeof(legs) - used, " %s%s",
					 leg_set_has(plan->listed, leg)
					     ? leg_state_name(plan->legs[leg].state)
					     : "-",
					 plan->legs[leg].suspended ? " suspended" : "");
	sim_trace(sim, node, "tables of %s:%s%s%s%s%s%s%s source %u, legs%s", plan->name,
		  plan->remove ? " remove" : "", plan->stop ? " stop" : "", plan->replace ? " replace" : "",
		  plan->restack_s ? " restack" : "", plan->fail_held ? " fail-held" : "",
		  plan->suspended ? " suspended" : "", plan->standby ? " standby" : "", plan->source, legs);
}

void tables_plan(struct sim *sim, unsigned number, const struct effect *effect)
{
	struct sim_node *node = &sim->nodes[number];
	const struct table_plan *plan = effect->tables;
	int mirror = mirror_by_uuid(sim, &plan->mirror);
	struct helper *helper = sim_alloc(sizeof(*helper));

	if (mirror < 0 || !table_plan_is_valid(plan))
		sim_fail(sim, 0, "node %u: no plan of tables", number);
	trace_plan(sim, number, plan);
	if (plan->preferred != 0)
		sim_trace(sim, number, "%s reads legs %#x", plan->name, plan->preferred);
	story_tables(sim, number, plan);
	*helper = (struct helper){.daemon = node->daemon, .token = effect->token, .plan = *plan};
	roles_note_plan(sim, number, (unsigned)mirror, helper);
	helper_add(sim, node, (unsigned)mirror, helper);
}

void tables_hold_reads(struct sim *sim, unsigned number, const struct effect *effect)
{
	struct sim_device *device = &sim->nodes[number].devices[mirror_by_uuid(sim, &effect->tables->mirror)];

	sim_trace(sim, number, "the helper of %s is to hold reads", effect->tables->name);
	for (struct helper *helper = device->helpers; helper != NULL; helper = helper->next)
		helper->holds_reads = true;
}

/* --- dmsetup status --- */

static void health_done(struct sim *sim, struct sim_node *node, unsigned mirror);

/* Device-mapper forgets the name of a device before it suspends it for its removal. */
static bool has_name(struct sim_node *node, const struct sim_device *device, int number)
{
	return number >= 0 &&
	       !(device->command && device->helpers->is_removing && mapper_info(node->kernel, number).busy);
}

static int asked_device(const struct sim_device *device)
{
	return device->asks_flush ? device->flush : device->logged;
}

void tables_add_errors(const struct sim_node *node, const struct sim_device *device, int number,
		       char letters[LEGS])
{
	struct kernel_device info;

	if (number < 0 || kernel_device_info(node->kernel, (unsigned)number, &info) != 0)
		return;
	for (unsigned i = 0; info.leg_status[i] != '\0'; i++) {
		unsigned leg = tables_leg_of(device, info.legs[i]);

		if (info.leg_status[i] != 'A' && letters[leg] != 0)
			letters[leg] = info.leg_status[i];
	}
}

static void read_leg_letters(const struct sim_node *node, struct sim_device *device)
{
	struct kernel_device info;

	device->letters = (struct mirror_health){0};
	if (kernel_device_info(node->kernel, (unsigned)device->logged, &info) != 0)
		return;
	for (unsigned i = 0; info.leg_status[i] != '\0'; i++)
		device->letters.legs[tables_leg_of(device, info.legs[i])] = info.leg_status[i];
}

/*
 * The kernel takes the letters before it sends its log requests, so they can be outdated when the command ends. A status that cannot
 * be asked for now is tried again after the next command.
 */
static void health_ask(struct sim *sim, struct sim_node *node, unsigned mirror)
{
	struct sim_device *device = &node->devices[mirror];
	int number = asked_device(device);

	if (device->asking || !device->health_count)
		return;
	if (!has_name(node, device, number)) {
		if (!device->asks_flush)
			device->letters = (struct mirror_health){0};
		health_done(sim, node, mirror);
	} else if (!kernel_command(node->kernel, (unsigned)number, KERNEL_STATUS, NULL, ID_STATUS)) {
		device->asking = true;
		if (device->asks_flush)
			tables_add_errors(node, device, device->flush, device->letters.legs);
		else
			read_leg_letters(node, device);
		host_kernel_soon(sim, node->id);
	}
}

static void health_answer(struct sim *sim, struct sim_node *node, unsigned mirror, uint64_t token,
			  struct mirror_health letters)
{
	struct input *input = host_input(EVENT_HEALTH, token, 0);

	input->event.health.name = sim->mirrors[mirror].name;
	input->event.health.letters = letters;
	host_post(sim, node->id, input, &node->devices[mirror].health_channel_ns, sim_latency(sim, 100 * US));
}

static void health_add(struct sim *sim, struct sim_node *node, unsigned mirror, uint64_t token)
{
	struct sim_device *device = &node->devices[mirror];

	if (device->health_count == SIM_QUESTIONS)
		sim_fail(sim, 0, "node %u asks for the status again and again", node->id);
	device->health[device->health_count++] = token;
	if (!device->asking)
		sim_plan(sim, SIM_HELPER, node->id, sim_latency(sim, 200 * US))->a = mirror;
}

void tables_health(struct sim *sim, unsigned number, const char *name, uint64_t token)
{
	struct sim_node *node = &sim->nodes[number];
	unsigned mirror = sim_mirror_named(sim, name);

	node->devices[mirror].watched = true;
	if (!has_name(node, &node->devices[mirror], node->devices[mirror].logged))
		health_answer(sim, node, mirror, token, (struct mirror_health){0});
	else
		health_add(sim, node, mirror, token);
}

static void health_event(struct sim *sim, struct sim_node *node, unsigned mirror)
{
	struct sim_device *device = &node->devices[mirror];

	device->has_deferred_event = device->deferring_until_ns != 0;
	if (device->has_deferred_event)
		return;
	for (unsigned i = device->asking || device->asks_flush; i < device->health_count; i++)
		if (!device->health[i])
			return;
	health_add(sim, node, mirror, 0);
}

/* An event has brought no news. */
static void health_defer(struct sim *sim, struct sim_node *node, unsigned mirror)
{
	struct sim_device *device = &node->devices[mirror];
	uint64_t until_tick_ns = SECOND - sim->now_ns % SECOND;

	for (const struct helper *helper = device->helpers; helper != NULL; helper = helper->next)
		if (helper->daemon == node->daemon && helper->route == NULL) {
			device->deferring_until_ns = sim->now_ns + until_tick_ns;
			sim_plan(sim, SIM_HELPER, node->id, until_tick_ns)->a = mirror;
		}
}

static void health_catch_up(struct sim *sim, struct sim_node *node, unsigned mirror)
{
	node->devices[mirror].deferring_until_ns = 0;
	if (node->devices[mirror].has_deferred_event)
		health_event(sim, node, mirror);
}

void tables_table_event(struct sim *sim, unsigned number, unsigned kernel_device)
{
	struct sim_node *node = &sim->nodes[number];
	int mirror = tables_mirror(sim, number, kernel_device);

	if (mirror >= 0 && node->devices[mirror].direct == (int)kernel_device && !sim->settling &&
	    sim->options.faults >> FAULT_TABLE & 1 && sim_chance(sim, 10) &&
	    model_admits_stop(sim, "suspend", mask_of(number), NULL))
		sim_plan(sim, SIM_CYCLE, number, sim_below(sim, MS))->a = (unsigned)mirror;
	if (node->core && mirror >= 0 && node->devices[mirror].watched)
		health_event(sim, node, (unsigned)mirror);
}

/* A query reads NAME:logged, NAME:direct, NAME:flush and NAME:read in turn (daemon/tables/query.c). */
static void health_done(struct sim *sim, struct sim_node *node, unsigned mirror)
{
	struct sim_device *device = &node->devices[mirror];
	struct kernel_device info;
	struct mirror_health letters = {0};
	bool has_legs = has_name(node, device, device->logged) &&
			memcmp(device->letters.legs, letters.legs, LEGS) != 0;

	device->asking = false;
	device->asks_flush = !device->asks_flush && has_legs && device->health_count > 0;
	if (!device->health_count)
		return; /* of a daemon that has died */
	if (device->asks_flush) {
		tables_add_errors(node, device, device->direct, device->letters.legs);
		health_ask(sim, node, mirror);
		return;
	}
	if (has_legs) {
		letters = device->letters;
		if (device->reader >= 0 && !kernel_device_info(node->kernel, (unsigned)device->reader, &info))
			memcpy(letters.reader, info.leg_status, sizeof(letters.reader));
	}
	if (device->health[0] == 0 && memcmp(&letters, &device->answered, sizeof(letters)) == 0)
		health_defer(sim, node, mirror);
	device->answered = letters;
	health_answer(sim, node, mirror, device->health[0], letters);
	memmove(device->health, device->health + 1, --device->health_count * sizeof(device->health[0]));
	health_ask(sim, node, mirror);
}

/* --- what the kernel says --- */

bool tables_have_region(const struct sim *sim, unsigned number, unsigned mirror, region_t region)
{
	const struct sim_node *node = &sim->nodes[number];
	struct kernel_device info;
	int writer;

	if (region < superblock_regions(&sim->mirrors[mirror].label))
		return true;
	writer = node->devices[mirror].logged;
	return writer >= 0 && kernel_device_info(node->kernel, (unsigned)writer, &info) == 0 && info.live &&
	       region < info.region_count;
}

int tables_mirror(const struct sim *sim, unsigned node, unsigned device)
{
	for (unsigned i = 0; i < sim->mirror_count; i++)
		if (sim->nodes[node].devices[i].number == (int)device ||
		    sim->nodes[node].devices[i].reader == (int)device ||
		    sim->nodes[node].devices[i].route == (int)device ||
		    sim->nodes[node].devices[i].direct == (int)device ||
		    sim->nodes[node].devices[i].logged == (int)device ||
		    sim->nodes[node].devices[i].flush == (int)device ||
		    tables_leg_of(&sim->nodes[node].devices[i], device) < LEGS)
			return (int)i;
	return -1;
}

static void note_suspended_legs(const struct sim *sim, struct sim_node *node, struct sim_device *device)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (!mapper_info(node->kernel, device->legs[leg]).suspended)
			device->leg_suspended_ns[leg] = 0;
		else if (device->leg_suspended_ns[leg] == 0)
			device->leg_suspended_ns[leg] = sim->now_ns;
}

void tables_command_done(struct sim *sim, unsigned number, const struct kernel_output *out)
{
	struct sim_node *node = &sim->nodes[number];
	int mirror = tables_mirror(sim, number, out->device);
	struct sim_device *device;

	if (mirror < 0)
		return;
	device = &node->devices[mirror];
	if (out->command.id == ID_STATUS) {
		health_done(sim, node, (unsigned)mirror);
		return;
	}
	for (unsigned thread = 0; device->helpers != NULL && thread < HELPER_THREADS; thread++)
		if (out->command.id == device->helpers->thread_commands[thread])
			device->helpers->thread_commands[thread] = 0;
	if (out->command.id != device->command)
		return;
	device->command = 0;
	const bool was_top = device->number == (int)out->device;

	mapper_forget_removed(node->kernel, &device->mapper, out->device);
	/* A status describes one activation: the next one begins without errors. */
	if (was_top && device->number < 0)
		device->error_ns = 0;
	note_suspended_legs(sim, node, device);
	roles_note_top(sim, number, (unsigned)mirror, mapper_info(node->kernel, device->number).live);
	device->helpers->command_error = out->command.error;
	helper_continue_soon(sim, number, (unsigned)mirror);
}

void tables_event(struct sim *sim, const struct sim_event *event)
{
	const struct sim_device *device = &sim->nodes[event->node].devices[event->a];

	if (event->b != 0 && event->b == device->command)
		helper_alarm(sim, event);
	if (sim->now_ns >= device->deferring_until_ns)
		health_catch_up(sim, &sim->nodes[event->node], (unsigned)event->a);
	helper_continue(sim, &sim->nodes[event->node], (unsigned)event->a);
	health_ask(sim, &sim->nodes[event->node], (unsigned)event->a);
}

/* --- daemons come and go --- */

static bool leg_runs(struct sim_node *node, const struct sim_device *device, unsigned leg)
{
	struct kernel_device info = mapper_info(node->kernel, device->legs[leg]);

	return mapper_info(node->kernel, device->logged).live && info.live && !info.suspended &&
	       !info.linear.fails && info.linear.reads == info.linear.writes;
}

void tables_standing(struct sim *sim, unsigned number)
{
	struct sim_node *node = &sim->nodes[number];
	struct standing_mirror mirrors[SIM_MIRRORS];
	struct event event = {.type = EVENT_STANDING, .standing.mirrors = mirrors};

	for (unsigned i = 0; i < sim->mirror_count; i++) {
		struct kernel_device info;
		int writer = node->devices[i].logged;
		bool stands = writer >= 0 && !kernel_device_info(node->kernel, (unsigned)writer, &info) &&
			      info.live;

		if (!stands && !node->devices[i].remembered)
			continue;
		mirrors[event.standing.count] = (struct standing_mirror){
		    .mirror = sim->mirrors[i].label.mirror,
		    .name = sim->mirrors[i].name,
		    .stands = stands,
		    .lacks_top = stands && !mapper_info(node->kernel, node->devices[i].number).live,
		    .is_suspended = stands && info.suspended};
		for (unsigned leg = 0; leg < LEGS; leg++) {
			uint32_t disk = mapper_info(node->kernel, node->devices[i].legs[leg]).linear.writes;

			mirrors[event.standing.count].leg_runs[leg] = leg_runs(node, &node->devices[i], leg);
			if (stands && disk != 0)
				mirrors[event.standing.count].leg_disks[leg] = (struct device_number){8,
												      disk};
		}
		if (node->devices[i].remembered) {
			memcpy(mirrors[event.standing.count].receipts, node->devices[i].receipts,
			       sizeof(node->devices[i].receipts));
			mirrors[event.standing.count].generation = node->devices[i].generation;
			mirrors[event.standing.count].service = node->devices[i].service;
		}
		if (node->devices[i].handed_over)
			mirrors[event.standing.count]
			    .note = (struct handover_note){.bytes = node->devices[i].note,
							   .size = node->devices[i].note_bytes};
		mirrors[event.standing.count++].handed_over = node->devices[i].handed_over;
		node->devices[i].handed_over = false;
	}
	host_step(sim, number, &event);
}

void tables_remember(struct sim *sim, unsigned number, const struct effect *effect)
{
	for (unsigned i = 0; i < sim->mirror_count; i++)
		if (uuid_equal(&sim->mirrors[i].label.mirror, &effect->remember.mirror)) {
			struct sim_device *device = &sim->nodes[number].devices[i];

			device->remembered = effect->remember.in_use;
			device->service = effect->remember.service;
			device->generation = effect->remember.in_use ? effect->remember.generation : 0;
			memcpy(device->receipts, effect->remember.receipts, sizeof(device->receipts));
		}
}

struct handover {
	struct sim *sim;
	unsigned node;
};

static void hand_over(void *context, const struct uuid *mirror, struct handover_note note)
{
	const struct handover *handover = context;
	struct sim *sim = handover->sim;
	int number = mirror_by_uuid(sim, mirror);
	struct sim_device *device = &sim->nodes[handover->node].devices[number];

	sim_trace(sim, handover->node, "hands %s over", sim->mirrors[number].name);
	device->handed_over = true;
	device->note_bytes = note.size < sizeof(device->note) ? note.size : sizeof(device->note);
	memcpy(device->note, note.bytes, device->note_bytes);
}

void tables_hand_over(struct sim *sim, unsigned number)
{
	core_hand_over(sim->nodes[number].core, hand_over, &(struct handover){sim, number});
}

void tables_daemon_dies(struct sim *sim, unsigned number)
{
	struct sim_node *node = &sim->nodes[number];

	for (struct sim_device *device = node->devices; device < node->devices + sim->mirror_count;
	     device++) {
		device->health_count = 0;
		device->watched = device->has_deferred_event = false;
		device->deferring_until_ns = 0;
		/* The next daemon has helpers of its own, which do not wait for a question of this one. */
		if (device->asking && asked_device(device) >= 0)
			device->asking = !kernel_abandon_status(node->kernel, (unsigned)asked_device(device),
								ID_STATUS);
		device->asks_flush &= device->asking;
	}
}

void tables_node_dies(struct sim *sim, unsigned number)
{
	for (unsigned i = 0; i < sim->mirror_count; i++) {
		struct helper *helper;

		while ((helper = sim->nodes[number].devices[i].helpers)) {
			sim->nodes[number].devices[i].helpers = helper->next;
			helper_free(helper);
		}
	}
}
