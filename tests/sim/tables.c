/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The table helper (daemon/tables/apply.c and stack.c): the same steps, each of which takes time. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/sim/helper.h"
#include "tests/sim/model.h"
#include "tests/sim/roles.h"
#include "tests/sim/script.h"

#define ID_STATUS 1 /* of `dmsetup status`; the helper's commands have higher ones */

struct kernel_device info_of(const struct work *work, int device)
{
	struct kernel_device info = {0};

	if (device >= 0)
		(void)kernel_device_info(work->node->kernel, (unsigned)device, &info);
	return info;
}

/* As when memory is short, or another program has the device open. */
static bool draw_fault(const struct work *work, enum kernel_command_type type)
{
	if (type == KERNEL_LOAD && work->node->failing_load > 0)
		return --work->node->failing_load == 0;
	return work->sim->options.faults >> FAULT_TABLE & 1 && !work->sim->settling &&
	       (type == KERNEL_LOAD || type == KERNEL_REMOVE) && sim_chance(work->sim, 2) &&
	       model_admits_stop(work->sim, "table", mask_of(work->node->id), NULL);
}

enum result command(const struct work *work, int device, enum kernel_command_type type,
		    const struct kernel_table *table)
{
	uint64_t id = sim_number(work->sim);
	int error;

	if (draw_fault(work, type)) {
		work->node->table_error_ns = work->sim->now_ns;
		return STEP_FAILED;
	}
	error = kernel_command(work->node->kernel, (unsigned)device, type, table, id);
	if (error)
		return error == -EBUSY ? STEP_AGAIN : STEP_FAILED;
	work->device->command = id;
	host_kernel_soon(work->sim, work->node->id);
	return STEP_STARTED;
}

enum result swap_in_time(const struct work *work, int device, uint64_t patience_ns)
{
	enum result result = command(work, device, KERNEL_RESUME_NOFLUSH, NULL);

	if (result == STEP_STARTED && patience_ns != 0) {
		struct sim_event *alarm = sim_plan(work->sim, SIM_HELPER, work->node->id, patience_ns);

		alarm->a = work->mirror;
		alarm->b = work->device->command;
		alarm->c = (uint64_t)device;
	}
	return result;
}

/* --- legs --- */

static struct kernel_linear leg_table(const struct work *work, unsigned leg)
{
	const struct table_plan *plan = work->plan;
	uint32_t source = plan->legs[plan->source].minor;
	struct kernel_linear table = {.reads = source, .writes = plan->legs[leg].minor};

	if (table_plan_fails_io(plan, leg))
		return (struct kernel_linear){.fails = true};
	if (plan->legs[leg].state == LEG_GOOD)
		table.reads = table.writes;
	if (plan->legs[leg].state == LEG_OUT)
		table.writes = 0;
	table.cache = !work->sim->options.no_loop || work->sim->disks[table.reads].cache ||
		      work->sim->disks[table.writes].cache;
	return table;
}

/* Some of the disks that fail cannot even be opened: those with odd numbers, or in some runs all. The live table may have it open. */
static bool can_open(const struct work *work, const struct kernel_device *device, uint32_t disk)
{
	return disk == 0 || (disk % 2 == 0 && !work->sim->opens_fail) ||
	       !(work->sim->disks[disk].broken >> work->node->id & 1) ||
	       (device->live && (device->linear.reads == disk || device->linear.writes == disk));
}

static bool will_reload(const struct work *work);

static bool is_listed(const struct work *work, unsigned leg)
{
	return leg_set_has(work->plan->listed, leg);
}

/* A device that a failed load has left without a table counts as absent. */
static bool is_needless(const struct work *work, unsigned leg)
{
	return !info_of(work, work->device->legs[leg]).live &&
	       (!is_listed(work, leg) || (work->plan->legs[leg].suspended && !will_reload(work)));
}

static enum result leg_load(const struct work *work, unsigned leg)
{
	int *device = &work->device->legs[leg];
	struct kernel_device info = info_of(work, *device);
	struct kernel_linear linear = leg_table(work, leg);
	const struct kernel_table table = {.linear = &linear};

	if (is_needless(work, leg))
		return STEP_SKIPPED;
	if (*device < 0)
		*device = kernel_device_create(work->node->kernel);
	if (info.live && work->plan->legs[leg].suspended)
		return STEP_SKIPPED;
	if (info.live && info.linear.reads == linear.reads && info.linear.writes == linear.writes)
		return info.has_inactive ? command(work, *device, KERNEL_CLEAR, NULL) : STEP_SKIPPED;
	if (!linear.fails && (!linear.reads || (!linear.writes && work->plan->legs[leg].state != LEG_OUT)))
		return STEP_FAILED; /* there is no such disk */
	if (!can_open(work, &info, linear.writes) ||
	    (work->sim->opens_fail && !can_open(work, &info, linear.reads)))
		return STEP_FAILED;
	return command(work, *device, KERNEL_LOAD, &table);
}

static enum result leg_resume(const struct work *work, unsigned leg)
{
	struct kernel_device info = info_of(work, work->device->legs[leg]);

	if (work->device->legs[leg] < 0 || is_needless(work, leg) ||
	    (info.live && (work->plan->legs[leg].suspended || (!info.has_inactive && !info.suspended))))
		return STEP_SKIPPED;
	return command(work, work->device->legs[leg], KERNEL_RESUME, NULL);
}

static enum result leg_suspend(const struct work *work, unsigned leg)
{
	struct kernel_device info = info_of(work, work->device->legs[leg]);

	if (!info.live || info.suspended || !(work->plan->stop || work->plan->legs[leg].suspended))
		return STEP_SKIPPED;
	return command(work, work->device->legs[leg], KERNEL_SUSPEND, NULL);
}

static enum result leg_remove(const struct work *work, unsigned leg)
{
	if (work->device->legs[leg] < 0)
		return STEP_SKIPPED;
	if (leg == 1 && work->node->removal_fails) {
		work->node->removal_fails = false;
		return STEP_FAILED;
	}
	return command(work, work->device->legs[leg], KERNEL_REMOVE, NULL);
}

static enum result leg_remove_unlisted(const struct work *work, unsigned leg)
{
	return work->helper->reloads && !is_listed(work, leg) ? leg_remove(work, leg) : STEP_SKIPPED;
}

unsigned list_leg_devices(const struct work *work, unsigned ret_devices[LEGS])
{
	struct leg_order order = table_plan_fallbacks(work->plan, work->plan->source);

	for (unsigned i = 0; i <= order.count; i++) {
		int device = work->device->legs[i == 0 ? work->plan->source : order.legs[i - 1]];

		if (device < 0)
			return 0;
		ret_devices[i] = (unsigned)device;
	}
	return 1 + order.count;
}

unsigned tables_leg_of(const struct sim_device *device, unsigned leg_device)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (device->legs[leg] == (int)leg_device)
			return leg;
	return LEGS;
}

/* --- the devices above the legs --- */

enum layer { TOP, READER, LOGGED, FLUSH };

static int *layer_of(const struct work *work, unsigned layer)
{
	if (layer == READER)
		return &work->device->reader;
	if (layer == FLUSH)
		return &work->device->flush;
	return layer == LOGGED ? &work->device->logged : &work->device->number;
}

static struct kernel_device layer_info(const struct work *work, unsigned layer)
{
	return info_of(work, *layer_of(work, layer));
}

static bool is_running(struct kernel_device info)
{
	return info.live && !info.suspended;
}

/* A suspend waits for I/O, and would never end while a leg keeps some of it. */
bool legs_run(const struct work *work)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (info_of(work, work->device->legs[leg]).suspended)
			return false;
	return true;
}

static bool mirror_runs(const struct work *work)
{
	return (layer_info(work, TOP).live || work->device->stands_by) &&
	       is_running(info_of(work, work->device->logged));
}

static bool will_reload(const struct work *work)
{
	return !work->plan->suspended && (work->plan->replace || !mirror_runs(work));
}

/* A leg that resumes releases the writes that it holds, and these must not complete on a leg that is to be suspended. */
static enum result leg_suspend_first(const struct work *work, unsigned leg)
{
	bool drains = will_reload(work) || work->plan->suspended || work->plan->restack_s > 0;

	return drains ? STEP_SKIPPED : leg_suspend(work, leg);
}

/* A leg that is to stay suspended runs until its mirror is suspended. */
static enum result leg_drain(const struct work *work, unsigned leg)
{
	struct kernel_device info = info_of(work, work->device->legs[leg]);

	if (!work->plan->suspended || !work->plan->legs[leg].suspended || !info.suspended ||
	    (work->plan->legs[leg].state != LEG_GOOD && info.linear.reads == info.linear.writes) ||
	    !is_running(info_of(work, work->device->logged)))
		return STEP_SKIPPED;
	return command(work, work->device->legs[leg], KERNEL_RESUME, NULL);
}

static enum result hold(const struct work *work, unsigned layer)
{
	int device = *layer_of(work, layer);

	if (!work->plan->suspended || !is_running(info_of(work, device)))
		return STEP_SKIPPED;
	return legs_run(work) ? command(work, device, KERNEL_SUSPEND_NOFLUSH, NULL) : STEP_BUSY;
}

static enum result decide(const struct work *work, unsigned unused)
{
	(void)unused;
	work->helper->reloads = will_reload(work);
	return work->helper->reloads && mirror_runs(work) && !legs_run(work) ? STEP_BUSY : STEP_SKIPPED;
}

bool changes_top(const struct work *work)
{
	if (work->plan->standby)
		return false;
	if (layer_info(work, TOP).is_route)
		return work->plan->restack_s > 0;
	return work->helper->reloads || (work->device->stands_by && !work->plan->suspended);
}

static bool changes(const struct work *work, unsigned layer)
{
	return layer == TOP ? changes_top(work) : work->helper->reloads;
}

/* A table that a previous helper has loaded is thrown away. */
static enum result clear(const struct work *work, unsigned layer)
{
	return changes(work, layer) && layer_info(work, layer).has_inactive
		   ? command(work, *layer_of(work, layer), KERNEL_CLEAR, NULL)
		   : STEP_SKIPPED;
}

static enum result load(const struct work *work, unsigned layer, const struct kernel_table *table)
{
	int *device = layer_of(work, layer);

	if (!changes(work, layer))
		return STEP_SKIPPED;
	if (*device < 0)
		*device = kernel_device_create(work->node->kernel);
	return command(work, *device, KERNEL_LOAD, table);
}

/* NAME:logged and NAME:flush get the same table. */
static enum result load_mirror(const struct work *work, unsigned layer)
{
	const struct table_plan *plan = work->plan;
	unsigned legs[LEGS];
	char uuid[UUID_TEXT_BYTES], arguments[64];
	const struct kernel_table table = {.uuid = uuid,
					   .length_sectors = plan->size_bytes / 512,
					   .log_args = arguments,
					   .integrated_flush = true,
					   .leg_count = list_leg_devices(work, legs),
					   .leg_devices = legs,
					   .handle_errors = true,
					   .anchored = !work->sim->options.no_loop};

	if (changes(work, layer) && table.leg_count == 0)
		return STEP_FAILED;
	uuid_format(&plan->mirror, uuid);
	snprintf(arguments, sizeof(arguments), "clustered-core %u", plan->region_bytes / 512);
	return load(work, layer, &table);
}

/* NAME:spread is part of the table of NAME:read here. One node in eight lacks its module. */
static void spread_reads(const struct work *work, struct kernel_route *route)
{
	leg_set_t legs = changes(work, READER) ? table_plan_spread_legs(work->plan) : 0;

	if (legs != 0 && (work->sim->options.seed + work->node->id) % 8 == 0) {
		strcpy(work->helper->result.spread_failure, "the module is missing");
		return;
	}
	for (; legs != 0; legs &= legs - 1)
		route->spread[route->spread_count++] = (unsigned)work->device->legs[leg_set_first(legs)];
}

static enum result load_reader(const struct work *work, unsigned layer)
{
	const struct table_plan *plan = work->plan;
	unsigned source = (unsigned)work->device->legs[plan->source], first = table_plan_read_leg(plan);
	struct kernel_route route = {.reads = source, .writes = source, .flushes = source};
	struct leg_order order = table_plan_fallbacks(plan, first);

	for (unsigned leg = 0; leg < LEGS; leg++)
		route.retries |= leg != plan->source && plan->legs[leg].state == LEG_GOOD;
	for (unsigned i = 0; i < order.count; i++)
		if (plan->legs[order.legs[i]].state == LEG_GOOD)
			route.fallbacks[route.fallback_count++] = (unsigned)work->device->legs[order.legs[i]];
	if (leg_set_count(plan->listed) == LEGS_MIN)
		route.fallback_count = 0;
	if (route.retries) {
		route.reads = (unsigned)work->device->legs[first];
		route.writes = (unsigned)work->device->logged;
		spread_reads(work, &route);
	}
	if (changes(work, layer) && plan->preferred != 0)
		work->device->local_by = work->helper->daemon;
	return load(work, layer, &(struct kernel_table){.route = &route});
}

static enum result load_top(const struct work *work, unsigned layer)
{
	const struct kernel_route route = {.reads = (unsigned)work->device->reader,
					   .writes = (unsigned)(work->plan->shortcut ? work->device->route
										     : work->device->logged),
					   .flushes = (unsigned)work->device->flush};

	return load(work, layer, &(struct kernel_table){.route = &route});
}

/* The new table hears of the sync count before it is resumed (hazard K3). */
static enum result await_count(const struct work *work, unsigned layer)
{
	return changes(work, layer) ? command(work, *layer_of(work, layer), KERNEL_STATUS_INACTIVE, NULL)
				    : STEP_SKIPPED;
}

static enum result suspend(const struct work *work, unsigned layer)
{
	if (work->plan->suspended)
		return hold(work, layer);
	return changes(work, layer) && is_running(layer_info(work, layer))
		   ? command(work, *layer_of(work, layer), KERNEL_SUSPEND_NOFLUSH, NULL)
		   : STEP_SKIPPED;
}

static enum result suspend_in_thread(const struct work *work, enum helper_thread thread)
{
	if (thread == THREAD_DIRECT)
		return shortcut_suspend(work);
	if (work->plan->suspended)
		return hold(work, FLUSH);
	return work->plan->fail_held ? STEP_SKIPPED : suspend(work, FLUSH);
}

static enum result suspend_with_errors(const struct work *work, unsigned layer)
{
	return work->plan->fail_held && work->helper->reloads && is_running(layer_info(work, layer)) &&
		       layer_info(work, layer).has_inactive
		   ? command(work, *layer_of(work, layer), KERNEL_SUSPEND, NULL)
		   : STEP_SKIPPED;
}

/* Threads suspend NAME:direct and NAME:flush while NAME:read is being suspended. In some runs a thread runs alone, first or last. */
static enum result start_thread(const struct work *work, unsigned thread)
{
	enum { FIRST, BESIDE, LAST, TURNS };
	uint64_t seed = work->sim->options.seed;
	uint64_t turn = (thread == THREAD_DIRECT ? seed : seed + seed / TURNS) % TURNS;
	enum result result = turn == LAST ? STEP_SKIPPED : suspend_in_thread(work, thread);

	if (result != STEP_STARTED || turn == FIRST)
		return result;
	work->helper->thread_commands[thread] = work->device->command;
	work->device->command = 0;
	return STEP_SKIPPED;
}

static enum result join_thread(const struct work *work, unsigned thread)
{
	work->device->command = work->helper->thread_commands[thread];
	return work->device->command != 0 ? STEP_STARTED : suspend_in_thread(work, thread);
}

static enum result resume(const struct work *work, unsigned layer)
{
	struct kernel_device info = layer_info(work, layer);

	if (!changes(work, layer) || (!info.has_inactive && !info.suspended))
		return STEP_SKIPPED;
	if (layer == TOP && info.is_route)
		return swap_in_time(work, work->device->number, work->plan->restack_s * SECOND);
	return command(work, *layer_of(work, layer),
		       work->plan->fail_held ? KERNEL_RESUME : KERNEL_RESUME_NOFLUSH, NULL);
}

static enum result resume_if_stopped(const struct work *work, unsigned layer)
{
	return is_running(layer_info(work, layer)) ? STEP_SKIPPED : resume(work, layer);
}

/* A plan without a reload resumes NAME:read too, if an earlier helper has left it suspended. */
static enum result resume_reader(const struct work *work, unsigned layer)
{
	if (work->plan->suspended || !layer_info(work, layer).suspended)
		return resume(work, layer);
	if (work->helper->reloads && work->helper->holds_reads)
		return STEP_SKIPPED;
	for (unsigned leg = 0; leg < LEGS && work->helper->daemon == work->node->daemon; leg++) {
		struct kernel_device info = info_of(work, work->device->legs[leg]);

		if (is_running(info) && !info.linear.fails)
			wrong_disk_reads_resume(work->sim, work->node->id,
						&work->sim->disks[info.linear.reads]);
	}
	return command(work, work->device->reader,
		       work->plan->fail_held ? KERNEL_RESUME : KERNEL_RESUME_NOFLUSH, NULL);
}

static enum result fail_if_held(const struct work *work, unsigned layer)
{
	return changes(work, layer) && layer_info(work, layer).suspended ? STEP_FAILED : STEP_SKIPPED;
}

static enum result remove_layer(const struct work *work, unsigned layer)
{
	int device = *layer_of(work, layer);

	if (layer != TOP)
		work->device->stands_by = false;
	if (device < 0)
		return STEP_SKIPPED;
	return layer != TOP || !layer_info(work, TOP).live ||
		       (!sim_is_mounted(work->device) && !work->device->bios)
		   ? command(work, device, KERNEL_REMOVE, NULL)
		   : STEP_BUSY;
}

static enum result stand_by(const struct work *work, unsigned layer)
{
	if (!work->plan->standby || work->plan->suspended)
		return STEP_SKIPPED;
	work->device->stands_by = true;
	return work->plan->restack_s > 0 ? remove_layer(work, layer) : STEP_SKIPPED;
}

/* --- helpers --- */

/* clang-format off */
#define EACH_LEG(run) {run, 0}, {run, 1}, {run, 2}, {run, 3}
/* clang-format on */

/* Legs change before their mirror, and are suspended after it: its suspend waits for writes that a leg may keep. */
static const struct step make_steps[] = {
    EACH_LEG(leg_suspend_first),
    {leg_load, 0},
    {leg_resume, 0},
    {leg_load, 1},
    {leg_resume, 1},
    {leg_load, 2},
    {leg_resume, 2},
    {leg_load, 3},
    {leg_resume, 3},
    EACH_LEG(leg_drain),
    {decide, 0},
    {clear, LOGGED},
    {load_mirror, LOGGED},
    {await_count, LOGGED},
    {clear, FLUSH},
    {load_mirror, FLUSH},
    {await_count, FLUSH},
    {resume_if_stopped, LOGGED},
    {clear, READER},
    {load_reader, READER},
    {shortcut_load_fallback, 0},
    {start_thread, THREAD_FLUSH},
    {start_thread, THREAD_DIRECT},
    {suspend, READER},
    {join_thread, THREAD_DIRECT},
    {join_thread, THREAD_FLUSH},
    {hold, LOGGED},
    {suspend_with_errors, LOGGED},
    {suspend_with_errors, FLUSH},
    {shortcut_read_status, 0},
    {resume, LOGGED},
    {resume_reader, READER},
    {shortcut_withdraw, 0},
    {resume, FLUSH},
    {fail_if_held, READER},
    {stand_by, TOP},
    {shortcut_load_empty, 0},
    {shortcut_swap_empty, 0},
    {clear, TOP},
    {load_top, TOP},
    {resume, TOP},
    {shortcut_remove, false},
    {shortcut_remove, true},
    EACH_LEG(leg_suspend),
    EACH_LEG(leg_remove_unlisted),
    {NULL, 0},
};
static const struct step stop_steps[] = {EACH_LEG(leg_suspend), {NULL, 0}};
static const struct step remove_steps[] = {
    {remove_layer, TOP},     {shortcut_read_status, 0}, {shortcut_remove, false},
    {shortcut_remove, true}, {remove_layer, READER},	{remove_layer, FLUSH},
    {remove_layer, LOGGED},  EACH_LEG(leg_remove),	{NULL, 0},
};

static const struct step *steps_of(const struct helper *helper)
{
	const struct table_plan *plan = &helper->plan;

	if (helper->route != NULL)
		return ROUTE_STEPS;
	if (plan->remove)
		return remove_steps;
	return plan->stop ? stop_steps : make_steps;
}

static void helper_later(struct sim *sim, unsigned node, unsigned mirror)
{
	sim_plan(sim, SIM_HELPER, node, sim_latency(sim, 300 * US))->a = mirror;
}

/* A helper that was killed gives no answer, so its route may or may not be in place. */
static int reported_error(const struct helper *helper, int error)
{
	if (error == -EOWNERDEAD)
		return -EIO;
	return helper->route != NULL && error != 0 && error != -ESTALE ? -EAGAIN : error;
}

static void health_catch_up(struct sim *sim, struct sim_node *node, unsigned mirror);

static void note_unread_legs(struct sim_device *device, const struct helper *helper)
{
	if (helper->reloads || helper->plan.remove)
		device->unread_legs = 0;
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (leg_set_has(helper->plan.listed, leg) && helper->plan.legs[leg].state == LEG_BUILDING)
			device->unread_legs |= leg_bit(leg);
}

static void helper_end(const struct work *work, int error)
{
	struct sim_device *device = work->device;
	struct helper *helper = device->helpers;

	if (work->node->table_error_ns == work->sim->now_ns)
		request_rate_note_change(work->sim, 0);
	device->helpers = helper->next;
	if (error == 0)
		note_unread_legs(device, helper);
	else if (helper->plan.restack_s > 0)
		device->suspend_ns = work->sim->now_ns;
	if (error == 0)
		roles_plan_succeeded(work->sim, work->node->id, work->mirror, helper);
	device->is_held = helper->plan.suspended && error == 0;
	if (!helper->plan.suspended && helper->route == NULL && error == 0)
		move_pause_resumed(work->sim, work->node->id, work->mirror);
	if (helper->daemon == work->node->daemon) {
		struct input *input = host_input(EVENT_TABLES, helper->token, sizeof(helper->result));

		device->built_by = helper->daemon;
		input->event.tables.error = reported_error(helper, error);
		if (error == 0)
			input->event.tables.shortcut = memcpy(input->more, &helper->result,
							      sizeof(helper->result));
		input->event.tables.text = error ? "the helper says no" : "";
		host_post(work->sim, work->node->id, input, NULL, sim_latency(work->sim, 100 * US));
		health_catch_up(work->sim, work->node, work->mirror);
	}
	free(helper);
	if (device->helpers)
		helper_later(work->sim, work->node->id, work->mirror);
}

/* Most often just after it has resumed NAME, which an application can open from then on. */
static bool is_killed(const struct work *work)
{
	const struct step *next = &steps_of(work->helper)[work->helper->step];
	bool has_resumed_top = work->helper->step > 0 && next[-1].run == resume && next[-1].which == TOP;
	struct sim *sim = work->sim;

	if (work->node->doomed_helpers > 0) {
		work->node->doomed_helpers--;
		return true;
	}
	return sim->options.faults >> FAULT_HELPER & 1 && !sim->settling && !sim->is_trial &&
	       sim_chance(sim, has_resumed_top ? 20 : 1) &&
	       model_admits_stop(sim, "helper", mask_of(work->node->id), NULL);
}

static void helper_run(struct sim *sim, struct sim_node *node, unsigned mirror)
{
	struct sim_device *device = &node->devices[mirror];
	struct helper *helper = device->helpers;
	struct work work = {.sim = sim, .node = node, .mirror = mirror, .device = device};

	if (!helper || device->command)
		return;
	work.plan = &helper->plan;
	work.helper = helper;
	device->is_held = false;
	move_pause_helper_runs(sim, device, mirror);
	if (helper->reloads || helper->plan.suspended)
		device->suspend_ns = sim->now_ns;
	if (helper->thread_commands[THREAD_DIRECT] == 0 && helper->thread_commands[THREAD_FLUSH] == 0 &&
	    is_killed(&work)) {
		sim_trace(sim, node->id, "the table helper is killed");
		node->table_error_ns = sim->now_ns;
		helper_end(&work, -EOWNERDEAD);
		return;
	}
	if (node->setup.lacks_module && !helper->plan.remove) {
		node->table_error_ns = sim->now_ns;
		helper_end(&work, -ENOPKG);
		return;
	}
	for (const struct step *steps = steps_of(helper); steps[helper->step].run; helper->step++)
		switch (steps[helper->step].run(&work, steps[helper->step].which)) {
		case STEP_SKIPPED: break;
		case STEP_STARTED: return;
		case STEP_AGAIN: helper_later(sim, node->id, work.mirror); return;
		case STEP_BUSY: helper_end(&work, -EBUSY); return;
		case STEP_STALE: helper_end(&work, -ESTALE); return;
		case STEP_FAILED: helper_end(&work, -EIO); return;
		}
	helper_end(&work, 0);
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
		helper_later(sim, node->id, mirror);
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
	return number >= 0 && !(device->command && device->helpers->plan.remove &&
				info_of(&(struct work){.node = node}, number).busy);
}

static int asked_device(const struct sim_device *device)
{
	return device->asks_flush ? device->flush : device->logged;
}

void add_errors(const struct sim_node *node, const struct sim_device *device, int number, char letters[LEGS])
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
			add_errors(node, device, device->flush, device->letters.legs);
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
		add_errors(node, device, device->direct, device->letters.legs);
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

/* The kernel gives the number of a removed device to the next one at once. */
static void removed_forget(const struct sim_node *node, struct sim_device *device, unsigned number)
{
	struct kernel_device info;

	if (kernel_device_info(node->kernel, number, &info) == 0)
		return;
	if (device->number == (int)number) {
		device->number = -1;
		/* A status describes one activation: the next one begins without errors. */
		device->error_ns = 0;
	}
	if (device->reader == (int)number)
		device->reader = -1;
	if (device->route == (int)number)
		device->route = -1;
	if (device->direct == (int)number)
		device->direct = -1;
	if (device->logged == (int)number)
		device->logged = -1;
	if (device->flush == (int)number)
		device->flush = -1;
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (device->legs[leg] == (int)number)
			device->legs[leg] = -1;
}

static void note_suspended_legs(const struct sim *sim, struct sim_node *node, struct sim_device *device)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (!info_of(&(struct work){.node = node}, device->legs[leg]).suspended)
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
	removed_forget(node, device, out->device);
	note_suspended_legs(sim, node, device);
	roles_note_top(sim, number, (unsigned)mirror,
		       info_of(&(struct work){.node = node}, device->number).live);
	device->helpers->step++;
	if (out->command.error) {
		struct work work = {.sim = sim, .node = node, .mirror = (unsigned)mirror, .device = device};

		helper_end(&work, out->command.error);
		return;
	}
	helper_later(sim, number, (unsigned)mirror);
}

void tables_event(struct sim *sim, const struct sim_event *event)
{
	const struct sim_device *device = &sim->nodes[event->node].devices[event->a];

	/* The helper's alarm (hazard S4). */
	if (event->b != 0 && event->b == device->command) {
		kernel_interrupt(sim->nodes[event->node].kernel, (unsigned)event->c);
		host_kernel_soon(sim, event->node);
	}
	if (sim->now_ns >= device->deferring_until_ns)
		health_catch_up(sim, &sim->nodes[event->node], (unsigned)event->a);
	helper_run(sim, &sim->nodes[event->node], (unsigned)event->a);
	health_ask(sim, &sim->nodes[event->node], (unsigned)event->a);
}

/* --- daemons come and go --- */

static bool leg_runs(struct sim_node *node, const struct sim_device *device, unsigned leg)
{
	const struct work work = {.node = node};
	struct kernel_device info = info_of(&work, device->legs[leg]);

	return info_of(&work, device->logged).live && is_running(info) && !info.linear.fails &&
	       info.linear.reads == info.linear.writes;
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
		    .lacks_top = stands &&
				 !info_of(&(struct work){.node = node}, node->devices[i].number).live,
		    .is_suspended = stands && info.suspended};
		for (unsigned leg = 0; leg < LEGS; leg++) {
			uint32_t disk = info_of(&(struct work){.node = node}, node->devices[i].legs[leg])
					    .linear.writes;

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
			free(helper);
		}
	}
}
