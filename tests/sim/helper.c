/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A helper process: its turns, its death, and what it has instead of threads, an alarm and a lock file. */
#include "tests/sim/helper.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <ucontext.h>

#include "daemon/tables/apply.h"
#include "daemon/tables/failure.h"
#include "daemon/tables/read_hold.h"
#include "daemon/tables/shortcut.h"
#include "daemon/tables/spread.h"
#include "daemon/tables/suspend_timeout.h"
#include "tests/sim/model.h"

constexpr size_t STACK_BYTES = 96 << 10;
constexpr uint64_t DRAIN_POLL_MAX_NS = 32 * MS;

struct process {
	ucontext_t context;
	bool has_ended;
	int error;
	uint64_t patience_ns; /* 0: no alarm is set */
	bool awaits_drain;
	unsigned fewest_in_flight;
	bool is_postponed[HELPER_THREADS]; /* that thread has not run yet */
	char stack[];
};

struct work work;
static ucontext_t scheduler;

/* --- turns --- */

static void yield(void)
{
	(void)swapcontext(&work.helper->process->context, &scheduler);
}

[[noreturn]] static void leave(int error)
{
	struct process *process = work.helper->process;

	process->has_ended = true;
	process->error = work.helper->is_doomed ? -EIO : error;
	(void)setcontext(&scheduler);
	abort();
}

static void run(void)
{
	leave(work.helper->route != NULL ? shortcut_apply(work.helper->route) : apply_plan(work.plan));
}

static void spawn(struct helper *helper)
{
	struct process *process = helper->process = malloc(sizeof(*process) + STACK_BYTES);

	if (process == NULL)
		abort();
	*process = (struct process){};
	(void)getcontext(&process->context);
	process->context.uc_stack = (stack_t){.ss_sp = process->stack, .ss_size = STACK_BYTES};
	makecontext(&process->context, run, 0);
}

void helper_free(struct helper *helper)
{
	free(helper->process);
	free(helper);
}

/* The product keeps its answer in static variables, of which each process has its own copy. */
static void take_turn(struct helper *helper)
{
	struct route_result *result = (struct route_result *)shortcut_result();
	char *spread = (char *)spread_failure();

	*result = helper->result;
	(void)snprintf(spread, FAILURE_BYTES, "%s", helper->result.spread_failure);
	(void)swapcontext(&scheduler, &helper->process->context);
	helper->result = *result;
	(void)snprintf(helper->result.spread_failure, sizeof(helper->result.spread_failure), "%s", spread);
}

/* Most often just after it has resumed NAME, which an application can open from then on. */
static bool is_killed(void)
{
	struct sim *sim = work.sim;

	if (work.helper->thread_commands[THREAD_DIRECT] != 0 ||
	    work.helper->thread_commands[THREAD_FLUSH] != 0)
		return false;
	if (work.node->doomed_helpers > 0) {
		work.node->doomed_helpers--;
		return true;
	}
	return sim->options.faults >> FAULT_HELPER & 1 && !sim->settling && !sim->is_trial &&
	       sim_chance(sim, work.helper->has_resumed_top ? 20 : 1) &&
	       model_admits_stop(sim, "helper", mask_of(work.node->id), NULL);
}

static void note_fault(void)
{
	work.node->table_error_ns = work.sim->now_ns;
	work.helper->has_met_fault = true;
}

void helper_continue(struct sim *sim, struct sim_node *node, unsigned mirror)
{
	struct sim_device *device = &node->devices[mirror];
	struct helper *helper = device->helpers;

	if (helper == NULL || device->command != 0)
		return;
	work = (struct work){sim, node, mirror, device, &helper->plan, helper};
	/* One node in eight lacks dm-switch. */
	mapper = (struct mapper){.kernel = node->kernel,
				 .devices = &device->mapper,
				 .plan = &helper->plan,
				 .refused = (sim->options.seed + node->id) % 8 == 0 ? 1U << DEVICE_SPREAD : 0,
				 .lacks_loop = sim->options.no_loop};
	device->is_held = false;
	move_pause_helper_runs(sim, device, mirror);
	if (helper->reloads || helper->plan.suspended)
		device->suspend_ns = sim->now_ns;
	const bool is_new = helper->process == NULL;

	if (is_new)
		spawn(helper);
	if (!helper->is_doomed && is_killed()) {
		sim_trace(sim, node->id, "the table helper is killed");
		helper->is_doomed = true;
		note_fault();
	} else if (is_new && node->setup.lacks_module && !helper->plan.remove) {
		note_fault();
		tables_helper_ends(-ENOPKG);
		return;
	}
	take_turn(helper);
	if (helper->process->has_ended)
		tables_helper_ends(helper->process->error);
}

void helper_continue_soon(struct sim *sim, unsigned node, unsigned mirror)
{
	sim_plan(sim, SIM_HELPER, node, sim_latency(sim, 300 * US))->a = mirror;
}

/* --- commands --- */

static void die_if_doomed(void)
{
	if (work.helper->is_doomed)
		leave(0);
}

/* As when memory is short, or another program has the device open. */
static bool draw_fault(enum kernel_command_type type)
{
	if (type == KERNEL_LOAD && work.node->failing_load > 0)
		return --work.node->failing_load == 0;
	return work.sim->options.faults >> FAULT_TABLE & 1 && !work.sim->settling &&
	       (type == KERNEL_LOAD || type == KERNEL_REMOVE) && sim_chance(work.sim, 2) &&
	       model_admits_stop(work.sim, "table", mask_of(work.node->id), NULL);
}

static int start_command(unsigned index, enum kernel_command_type type, const struct kernel_table *table)
{
	for (;; yield()) {
		uint64_t id;
		int error;

		die_if_doomed();
		id = sim_number(work.sim);
		if (draw_fault(type)) {
			note_fault();
			return -EIO;
		}
		error = mapper_start(index, type, table, id);
		if (error == 0) {
			work.device->command = id;
			work.helper->has_resumed_top = index == DEVICE_MIRROR &&
						       type == KERNEL_RESUME_NOFLUSH;
			work.helper->is_removing = type == KERNEL_REMOVE;
			host_kernel_soon(work.sim, work.node->id);
		}
		if (error != -EBUSY)
			return error;
		helper_continue_soon(work.sim, work.node->id, work.mirror);
	}
}

static unsigned in_flight(const struct sim_node *node, int number)
{
	struct kernel_device info = mapper_info(node->kernel, number);

	return info.reads_in_flight + info.writes_in_flight;
}

static void set_alarm(struct sim *sim, const struct sim_node *node, unsigned mirror, int number)
{
	struct process *process = node->devices[mirror].helpers->process;
	struct sim_event *alarm = sim_plan(sim, SIM_HELPER, node->id, process->patience_ns);

	process->fewest_in_flight = in_flight(node, number);
	alarm->a = mirror;
	alarm->b = node->devices[mirror].command;
	alarm->c = (uint64_t)number;
}

int helper_command(unsigned index, enum kernel_command_type type, const struct kernel_table *table)
{
	int error = start_command(index, type, table);

	if (error != 0)
		return error;
	if (work.helper->process->patience_ns != 0)
		set_alarm(work.sim, work.node, work.mirror, work.device->mapper.numbers[index]);
	yield();
	return work.helper->command_error;
}

/* --- suspend_timeout.h --- */

void suspend_timeout_start(struct suspend_timeout *, unsigned ms, const struct device_number *draining)
{
	work.helper->process->patience_ns = ms * MS;
	work.helper->process->awaits_drain = draining != NULL;
}

void suspend_timeout_stop(struct suspend_timeout *)
{
	work.helper->process->patience_ns = 0;
}

void helper_alarm(struct sim *sim, const struct sim_event *event)
{
	const struct sim_node *node = &sim->nodes[event->node];
	const struct process *process = node->devices[event->a].helpers->process;

	if (process->awaits_drain && in_flight(node, (int)event->c) < process->fewest_in_flight) {
		set_alarm(sim, node, (unsigned)event->a, (int)event->c);
		return;
	}
	kernel_interrupt(node->kernel, (unsigned)event->c);
	host_kernel_soon(sim, event->node);
}

/* --- suspend_thread.h --- */

static enum helper_thread thread_of(const struct suspend_thread *suspend)
{
	return mapper_index(suspend->spec->name) == DEVICE_DIRECT ? THREAD_DIRECT : THREAD_FLUSH;
}

static int suspend_now(const struct suspend_thread *suspend)
{
	return device_switch(DEVICE_SUSPEND, suspend->spec->name, suspend->spec->flush, true);
}

static void suspend_beside(struct suspend_thread *suspend)
{
	suspend->error = start_command(mapper_index(suspend->spec->name),
				       suspend->spec->flush ? KERNEL_SUSPEND : KERNEL_SUSPEND_NOFLUSH, NULL);
	work.helper->process->is_postponed[thread_of(suspend)] = false;
	work.helper->thread_commands[thread_of(suspend)] = work.device->command;
	work.device->command = 0;
}

/* In some runs a thread runs alone, first or last. */
int suspend_thread_start(struct suspend_thread *suspend, const struct device_spec *spec)
{
	enum { FIRST, BESIDE, LAST, TURNS };
	uint64_t seed = work.sim->options.seed;

	*suspend = (struct suspend_thread){.spec = spec};
	switch ((thread_of(suspend) == THREAD_DIRECT ? seed : seed + seed / TURNS) % TURNS) {
	case FIRST: suspend->error = suspend_now(suspend); break;
	case BESIDE: suspend_beside(suspend); break;
	default: work.helper->process->is_postponed[thread_of(suspend)] = true;
	}
	return 0;
}

void suspend_thread_await_drain(struct suspend_thread *suspend, struct device_number)
{
	uint64_t pause_ns = MS, until_ns = 0;

	while (suspend->spec != NULL && !read_hold_is_requested() &&
	       in_flight(work.node, work.device->mapper.numbers[mapper_index(suspend->spec->name)]) > 0) {
		if (work.helper->process->is_postponed[thread_of(suspend)])
			suspend_beside(suspend);
		if (work.helper->thread_commands[thread_of(suspend)] == 0)
			return;
		if (work.sim->now_ns >= until_ns) {
			sim_plan(work.sim, SIM_HELPER, work.node->id, pause_ns)->a = work.mirror;
			until_ns = work.sim->now_ns + pause_ns;
			pause_ns *= pause_ns < DRAIN_POLL_MAX_NS ? 2 : 1;
		}
		yield();
	}
}

int suspend_thread_join(struct suspend_thread *suspend)
{
	if (suspend->spec == NULL)
		return 0;
	if (work.helper->process->is_postponed[thread_of(suspend)]) {
		work.helper->process->is_postponed[thread_of(suspend)] = false;
		return suspend_now(suspend);
	}
	work.device->command = work.helper->thread_commands[thread_of(suspend)];
	if (work.device->command != 0)
		yield();
	return suspend->error;
}

/* --- read_hold.h --- */

bool read_hold_is_requested(void)
{
	return work.helper->holds_reads;
}
