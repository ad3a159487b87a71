/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The queue of events, virtual time, random numbers, the trace. */
#include "tests/sim/sim.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/sim/changes.h"
#include "tests/sim/machines.h"
#include "tests/sim/model.h"
#include "tests/sim/script.h"
#include "tests/sim/writers.h"

#define HOLD_NS (90 * SECOND) /* at least */

#define LULL_STEPS_MAX 5000

unsigned sim_mirror_named(struct sim *sim, const char *name)
{
	for (unsigned mirror = 0; mirror < sim->mirror_count; mirror++)
		if (strcmp(sim->mirrors[mirror].name, name) == 0)
			return mirror;
	sim_fail(sim, 0, "there is no mirror %s", name);
}

/* calloc() bypasses the cache of small blocks in glibc, and gcc would turn memset() into it. */
void *sim_alloc(size_t size_bytes)
{
	void *memory = malloc(size_bytes);

	if (!memory)
		abort();
	explicit_bzero(memory, size_bytes);
	return memory;
}

/* --- random numbers --- */

uint64_t sim_random(struct sim *sim)
{
	return random_next(&sim->random);
}

uint64_t sim_below(struct sim *sim, uint64_t end)
{
	return end && !sim->options.script ? sim_random(sim) % end : 0;
}

uint64_t sim_between(struct sim *sim, uint64_t low, uint64_t high)
{
	return low + sim_below(sim, high - low + 1);
}

bool sim_chance(struct sim *sim, unsigned percent)
{
	return !sim->options.script && sim_below(sim, 100) < percent;
}

/* Mostly near the typical value, sometimes much longer. */
uint64_t sim_latency(struct sim *sim, uint64_t typical_ns)
{
	uint64_t ns = typical_ns / 2 + sim_below(sim, typical_ns);

	if (sim->options.script)
		return sim->options.script->has_jitter ? ns + sim_random(sim) % typical_ns : typical_ns;
	return sim_below(sim, 50) ? ns : ns * (2 + sim_below(sim, 30));
}

uint64_t sim_number(struct sim *sim)
{
	return sim->next_number++;
}

/* --- the queue of events: a binary heap --- */

static bool is_before(const struct sim_event *a, const struct sim_event *b)
{
	if (a->at_ns != b->at_ns)
		return a->at_ns < b->at_ns;
	return a->due_ns != b->due_ns ? a->due_ns < b->due_ns : a->order < b->order;
}

static void heap_push(struct sim *sim, struct sim_event *event)
{
	size_t i = sim->heap_count++;

	if (sim->heap_count > sim->heap_room) {
		sim->heap_room = sim->heap_room ? 2 * sim->heap_room : 256;
		sim->heap = realloc(sim->heap, sim->heap_room * sizeof(*sim->heap));
		if (!sim->heap)
			abort();
	}
	for (; i && is_before(event, sim->heap[(i - 1) / 2]); i = (i - 1) / 2)
		sim->heap[i] = sim->heap[(i - 1) / 2];
	sim->heap[i] = event;
}

static struct sim_event *heap_pop(struct sim *sim)
{
	struct sim_event **heap = sim->heap, *top = heap[0], *last = heap[--sim->heap_count];
	size_t i = 0;

	for (size_t child = 1; child < sim->heap_count; child = 2 * i + 1) {
		child += child + 1 < sim->heap_count && is_before(heap[child + 1], heap[child]);
		if (!is_before(heap[child], last))
			break;
		heap[i] = heap[child];
		i = child;
	}
	heap[i] = last;
	return top;
}

/* Who has to be alive for an event to happen. */
static uint64_t event_life(const struct sim *sim, enum sim_event_type type, unsigned node)
{
	switch (type) {
	case SIM_INPUT:
	case SIM_TIMER:
	case SIM_FIND: return sim->nodes[node].daemon;
	case SIM_DAEMON_START:
	case SIM_KERNEL:
	case SIM_REPLY:
	case SIM_LEG:
	case SIM_IO:
	case SIM_HELPER:
	case SIM_CYCLE:
	case SIM_TOOL:
	case SIM_ADMIN:
	case SIM_USER:
	case SIM_NODE_DIE: return sim->nodes[node].life;
	default: return 0;
	}
}

void sim_plan_again(struct sim *sim, struct sim_event *event, uint64_t at_ns)
{
	event->at_ns = at_ns;
	heap_push(sim, event);
}

struct sim_event *sim_plan(struct sim *sim, enum sim_event_type type, unsigned node, uint64_t delay_ns)
{
	struct sim_event *event = malloc(sizeof(*event));

	if (!event)
		abort();
	*event = (struct sim_event){.type = type,
				    .node = node,
				    .life = event_life(sim, type, node),
				    .due_ns = sim->now_ns + delay_ns,
				    .order = sim->order++};
	sim_plan_again(sim, event, event->due_ns);
	return event;
}

void sim_event_free(struct sim_event *event)
{
	if (event->type == SIM_INPUT)
		host_input_free(event->data);
	else
		free(event->data);
	free(event);
}

/* --- trace and failure --- */

void sim_trace(struct sim *sim, unsigned node, const char *format, ...)
{
	va_list arguments;

	if (!sim->options.trace)
		return;
	printf("%12.6f ", (double)sim->now_ns / 1e9);
	if (node)
		printf("%2u ", node);
	else
		printf(" - ");
	va_start(arguments, format);
	vprintf(format, arguments);
	va_end(arguments);
	putchar('\n');
}

const char *sim_legs_text(const struct superblock *label, char ret_text[64])
{
	size_t used = 0;

	ret_text[0] = '\0';
	for (unsigned leg = 0; label->listed >> leg != 0; leg++)
		used += (size_t)snprintf(ret_text + used, 64 - used, "%s%s", leg > 0 ? " " : "",
					 leg_set_has(label->listed, leg)
					     ? leg_state_name(label->legs[leg].state)
					     : "-");
	return ret_text;
}

static enum failure_class class_of(int guarantee)
{
	switch (guarantee) {
	case 1:
	case 2:
	case 3:
	case 4:
	case 7:
	case 13:
	case 16:
	case 17:
	case 18:
	case 20:
	case 21: return FAILURE_DATA;
	case 5:
	case 6:
	case 9: return FAILURE_HANG;
	case 8:
	case 12: return FAILURE_STATUS;
	default: return FAILURE_OTHER;
	}
}

[[noreturn]] static void end_run(struct sim *sim, enum failure_class kind, int guarantee)
{
	size_t used = strlen(sim->failure_text);

	if (sim->changes.subject != 0)
		(void)snprintf(sim->failure_text + used, sizeof(sim->failure_text) - used,
			       " (last change: %s)", CHANGE_NAMES[sim->changes.kind]);
	sim->failure_class = kind;
	sim->failure_guarantee = guarantee;
	if (sim->options.trace)
		check_dump(sim);
	sim_trace(sim, 0, "GUARANTEE %d BROKEN: %s", guarantee, sim->failure_text);
	longjmp(*sim->failure, 1);
}

[[noreturn]] void sim_fail(struct sim *sim, int guarantee, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(sim->failure_text, sizeof(sim->failure_text), format, arguments);
	va_end(arguments);
	end_run(sim, class_of(guarantee), guarantee);
}

[[noreturn]] void sim_fail_as(struct sim *sim, enum failure_class kind, int guarantee, const char *format,
			      ...)
{
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(sim->failure_text, sizeof(sim->failure_text), format, arguments);
	va_end(arguments);
	end_run(sim, kind, guarantee);
}

/* --- one run --- */

static void dispatch(struct sim *sim, struct sim_event *event)
{
	switch (event->type) {
	case SIM_INPUT: host_input_event(sim, event); break;
	case SIM_TIMER: host_timer(sim, event); break;
	case SIM_DAEMON_START: host_daemon_start(sim, event->node); break;
	case SIM_KERNEL: host_kernel_run(sim, event); break;
	case SIM_REPLY: host_reply(sim, event); break;
	case SIM_LEG: disk_kernel_land(sim, event); break;
	case SIM_IO: disk_io_event(sim, event); break;
	case SIM_FIND: disk_find_event(sim, event); break;
	case SIM_HELPER: tables_event(sim, event); break;
	case SIM_ORDER:
	case SIM_ITEM:
	case SIM_REFORM: group_event(sim, event); break;
	case SIM_FENCE: group_fence(sim, event); break;
	case SIM_USER: users_event(sim, event->node); break;
	case SIM_ADMIN: admin_event(sim, event->node); break;
	case SIM_FAULT:
	case SIM_NODE_DIE:
	case SIM_NODE_BOOT:
	case SIM_SPLIT:
	case SIM_HEAL:
	case SIM_COROSYNC_START:
	case SIM_AIMED_FAULT:
	case SIM_DISK_QUEUES:
	case SIM_DISK_MEND: fault_event(sim, event); break;
	case SIM_SCRIPT: script_event(sim, event); break;
	case SIM_LASTING: lasting_event(sim, event); break;
	case SIM_HEALER: healer_event(sim, event); break;
	case SIM_TOOL: tool_event(sim, event); break;
	case SIM_CYCLE: foreign_suspend(sim, event); break;
	case SIM_LOOK: check_look(sim); break;
	case SIM_CHANGE: changes_event(sim); break;
	case SIM_TICK: break;
	case SIM_EVENT_TYPES: abort();
	}
}

static bool is_fault_or_repair(enum sim_event_type type)
{
	return type == SIM_FAULT || type == SIM_AIMED_FAULT || type == SIM_DISK_MEND || type == SIM_LASTING;
}

/* A process that is paused gets its events later, in their order. */
static uint64_t paused_until_ns(const struct sim *sim, const struct sim_event *event)
{
	const struct sim_node *node = &sim->nodes[event->node];

	if (event->type == SIM_HELPER)
		return node->helpers_paused_until_ns;
	if (event->type == SIM_FIND && node->searches_paused_until_ns > node->paused_until_ns)
		return node->searches_paused_until_ns;
	return event->type == SIM_INPUT || event->type == SIM_TIMER || event->type == SIM_FIND
		   ? node->paused_until_ns
		   : 0;
}

uint64_t sim_before(uint64_t at_ns, uint64_t ns)
{
	return at_ns > ns ? at_ns - ns : 1;
}

bool sim_is_holding(const struct sim *sim)
{
	return sim->now_ns >= sim->hold_from_ns && sim->now_ns < sim->hold_until_ns;
}

void sim_prolong_hold(struct sim *sim, const struct user_bio *bio)
{
	if (sim_is_holding(sim) && bio->begun_ns < sim->hold_from_ns + HOLD_NS &&
	    sim->hold_until_ns < sim->now_ns + 2 * SECOND)
		sim->hold_until_ns = sim->now_ns + 2 * SECOND;
}

/* Or a repair is still planned, which would end the next fault too. */
bool sim_has_faults_in_force(const struct sim *sim)
{
	for (size_t i = 0; i < sim->heap_count; i++)
		if (sim->heap[i]->type == SIM_DISK_MEND || sim->heap[i]->type == SIM_HEAL ||
		    sim->heap[i]->type == SIM_COROSYNC_START || sim->heap[i]->type == SIM_NODE_BOOT ||
		    sim->heap[i]->type == SIM_FENCE || sim->heap[i]->type == SIM_REFORM)
			return true;
	for (unsigned i = 1; i <= sim_disk_count(sim); i++)
		if (sim->disks[i].hung_until_ns > sim->now_ns)
			return true;
	for (unsigned i = 1; i <= sim->node_count; i++)
		if (sim->nodes[i].paused_until_ns > sim->now_ns || sim->nodes[i].hung_until_ns > sim->now_ns)
			return true;
	return false;
}

/* Faults or the first resync can use up all events before a write is routed. The run then continues, at first without new faults. */
bool sim_is_in_lull(const struct sim *sim)
{
	return sim->seeks_route && sim->routed_writes == 0 && sim->steps >= sim->options.steps &&
	       sim->steps - sim->options.steps < LULL_STEPS_MAX;
}

static bool is_held(const struct sim *sim, const struct sim_event *event)
{
	enum sim_event_type type = event->type;

	if (!sim_is_holding(sim))
		return false;
	/* A node's own writes would hide its other requests from request_rate.c, so the users pause in half of the runs. */
	return is_fault_or_repair(type) || type == SIM_ADMIN || type == SIM_CHANGE || type == SIM_NODE_BOOT ||
	       type == SIM_DAEMON_START || type == SIM_COROSYNC_START || type == SIM_HEAL ||
	       (type == SIM_USER && sim->options.seed % 2 == 0);
}

static bool has_outside_effect(const struct sim_event *event)
{
	switch (event->type) {
	case SIM_IO:
	case SIM_LEG: return !disk_event_reads(event);
	case SIM_INPUT: return ((const struct input *)event->data)->event.type == EVENT_STORED;
	case SIM_REPLY:
	case SIM_HELPER:
	case SIM_ORDER:
	case SIM_TOOL:
	case SIM_FENCE: return true;
	default: return false;
	}
}

void sim_step(struct sim *sim)
{
	struct sim_event *event;
	uint64_t hang_ns;

	monitoring_advance(sim, sim->heap[0]->at_ns);
	event = heap_pop(sim);
	sim->now_ns = event->at_ns;
	if (event->life != event_life(sim, event->type, event->node)) {
		sim_event_free(event);
		return;
	}
	if (is_held(sim, event)) {
		sim_plan_again(sim, event, sim->hold_until_ns);
		return;
	}
	if (paused_until_ns(sim, event) > sim->now_ns) {
		sim_plan_again(sim, event, paused_until_ns(sim, event));
		return;
	}
	hang_ns = disk_hangs_until_ns(sim, event);
	if (hang_ns > sim->now_ns) {
		sim_plan_again(sim, event, hang_ns);
		return;
	}
	sim->steps++;
	sim->effects += has_outside_effect(event);
	sim->trace_hash = (sim->trace_hash ^ (sim->now_ns + (uint64_t)event->type)) * UINT64_C(0x100000001b3);
	if (is_fault_or_repair(event->type))
		request_rate_note_change(sim, 0);
	dispatch(sim, event);
	if (sim->has_spares)
		writers_step(sim);
	wrong_disk_step(sim);
	check_step(sim);
	sim_event_free(event);
}

/* Some seeds run with limits that others never reach. */
static void choose_limits(struct sim *sim)
{
	sim->limits.linger_regions = sim_chance(sim, 40) ? (uint32_t)sim_between(sim, 1, 4) : 0;
	sim->limits.extent_regions = sim_chance(sim, 60) ? (uint32_t)sim_between(sim, 2, 5) : 0;
	sim->limits.widening_misses = sim_chance(sim, sim->seeks_route ? 90 : 30)
					  ? (uint32_t)sim_between(sim, 1, 4)
					  : 0;
	sim->limits.route_runs = sim_chance(sim, 20) ? (uint32_t)sim_between(sim, 1, 2) : KERNEL_RUNS_MAX;
	sim->limits.sliding_windows = (uint32_t)(sim->options.seed % 3);
	sim->limits.window_bytes = sim_chance(sim, 50) ? sim_between(sim, 1, 4) * 4096 : 0;
	sim->limits.frame_bytes = sim_chance(sim, 30) ? (uint32_t)sim_between(sim, 256, 1024) : 0;
	sim->limits.round_blocks = sim_chance(sim, 30) ? 1 : 0;
	sim->limits.waiting_max = sim_chance(sim, 20) ? (uint32_t)sim_between(sim, 1, 4) : 0;
	if ((sim->options.sites || sim->options.spread) && sim_chance(sim, 85))
		sim->limits.calm_ns = sim_between(sim, 1, sim_chance(sim, 50) ? 10 * MS : SECOND);
}

static void setup(struct sim *sim)
{
	random_seed(&sim->random, sim->options.seed);
	sim->now_ns = SECOND;
	sim->next_number = 1000;
	TAILQ_INIT(&sim->ios);
	sim->node_count = (unsigned)sim_between(sim, sim->options.nodes_min, sim->options.nodes_max);
	sim->two_node = sim->node_count == 2 && (sim_chance(sim, 50) || sim->options.lasting);
	sim->alone = sim->node_count == 1 && sim_chance(sim, 50) && sim->options.changes == 0;
	sim->fencing = !sim_chance(sim, 25) || sim->options.lasting;
	sim->mixes_fencing = !sim->options.lasting && !sim->options.script && sim->node_count > 1 &&
			     sim_chance(sim, 25);
	sim->fencing &= !sim->mixes_fencing;
	sim->mode = sim->fencing ? FENCING_DLM : sim->mixes_fencing ? host_any_fencing(sim) : FENCING_NONE;
	sim->token_ns = sim_chance(sim, 30) ? sim_below(sim, 8 * SECOND) : 0;
	sim->opens_fail = sim_chance(sim, 30);
	sim->restless = sim_chance(sim, 20);
	sim->fence_delay_ns = sim_between(sim, 100 * MS, 20 * SECOND);
	sim->socket_kept = !(sim->options.faults & (1u << FAULT_SOCKET)) || sim_chance(sim, 30) ||
			   model_is_restricted(sim);
	sim->seeks_route = sim_chance(sim, 90);
	choose_limits(sim);
	if (sim->options.script)
		script_setup(sim);
	else
		machines_setup(sim, sim->options.changes != 0 ? CHANGE_SPARES : 0);
	group_setup(sim);
	disk_setup(sim);
	fault_start(sim);
	slow_legs_start(sim);
	if (sim->options.changes != 0)
		changes_start(sim);
	for (unsigned node = 1; node <= sim->node_count; node++) {
		TAILQ_INIT(&sim->nodes[node].requests);
		if (!sim->options.script && !sim->nodes[node].stays_off)
			host_boot(sim, node);
	}
	sim_plan(sim, SIM_LOOK, 0, SECOND);
}

static void teardown(struct sim *sim)
{
	while (sim->heap_count)
		sim_event_free(heap_pop(sim));
	for (unsigned node = 1; node <= sim->node_count; node++)
		host_free(sim, node);
	corosync_fini(&sim->corosync);
	disk_free(sim);
	free(sim->heap);
}

static void end_faults(struct sim *sim)
{
	if (sim->options.hold && sim->hold_until_ns == 0) {
		sim->hold_from_ns = sim->now_ns + sim_below(sim, 8 * SECOND);
		sim->hold_until_ns = sim->hold_from_ns + HOLD_NS;
		fault_begin_hold(sim);
	}
	if (sim->now_ns >= sim->hold_until_ns)
		fault_end(sim);
	/* A power cut lands writes, which must be judged before the next event. */
	if (sim->settling && !sim->finished) {
		wrong_disk_step(sim);
		check_step(sim);
	}
}

static bool has_used_its_steps(const struct sim *sim)
{
	if (sim->steps < sim->options.steps || model_awaited_lie(sim) != FAULT_KINDS)
		return false;
	return sim->hold_until_ns != 0 || (!sim_is_in_lull(sim) && sim->steps >= sim->least_steps);
}

bool sim_run(const struct sim_options *options, struct sim *sim)
{
	jmp_buf failure;
	volatile bool good = true;

	memset(sim, 0, sizeof(*sim));
	sim->options = *options;
	if (options->mixed)
		mix_draw(&sim->options);
	sim->failure = &failure;
	if (setjmp(failure) == 0) {
		setup(sim);
		if (options->script != NULL && options->script->drive != NULL)
			options->script->drive(sim);
		while (!sim->finished && !(options->limit && sim->steps > options->limit)) {
			sim_step(sim);
			if (!sim->settling && has_used_its_steps(sim))
				end_faults(sim);
		}
	} else {
		good = false;
	}
	teardown(sim);
	return good;
}

void sim_fill_result(const struct sim *sim, struct seed_result *ret_result)
{
	*ret_result = (struct seed_result){.scope = sim->options.scope,
					   .failure = sim->failure_class,
					   .faults = sim->model.log.count,
					   .steps = sim->steps,
					   .crossings = sim->crossings,
					   .reached = {sim->routed_writes > 0,
						       sim->degraded_routed_writes > 0, sim->ends_with_alarm,
						       sim->ends_with_needless_alarm, sim->move_proposals > 0,
						       sim->moves > 0}};
	memcpy(ret_result->excuses, sim->excuses, sizeof(sim->excuses));
}
