/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/tables/stack.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/sysmacros.h>

#include "daemon/port/system/sysfs.h"
#include "daemon/tables/cache_anchor.h"
#include "daemon/tables/failure.h"
#include "daemon/tables/read_hold.h"
#include "daemon/tables/shortcut.h"
#include "daemon/tables/spread.h"
#include "daemon/tables/standby.h"

struct stack {
	struct layer top, reader, logged, flush;
	bool is_displaced; /* NAME was removed, and another device has that name */
};

/* A mirror that has lost NAME must still take part in leg changes, or it would block the other nodes. */
static int read_stack(const struct table_plan *plan, struct stack *ret_stack)
{
	int top_error = layer_read(plan, DEVICE_MIRROR, &ret_stack->top);
	int error = layer_read(plan, DEVICE_READER, &ret_stack->reader);

	if (error == 0)
		error = layer_read(plan, DEVICE_LOGGED, &ret_stack->logged);
	if (error == 0)
		error = layer_read(plan, DEVICE_FLUSH, &ret_stack->flush);
	ret_stack->is_displaced = error == 0 && top_error == -EEXIST && ret_stack->logged.device.live;
	return error != 0 || ret_stack->is_displaced ? error : top_error;
}

static bool is_running(const struct layer *layer)
{
	return layer->device.live && !layer->device.suspended;
}

static int suspend(struct layer *layer)
{
	int error = 0;

	if (is_running(layer)) {
		error = device_switch(DEVICE_SUSPEND, layer->spec.name, layer->spec.flush,
				      layer->spec.internal);
		layer->device.suspended = error == 0;
	}
	return error;
}

static bool reads_from_source(const struct table_plan *plan, const struct layer *reader)
{
	struct mirror_status status;
	struct table_line line;
	struct layer source;

	if (layer_read(plan, plan->source, &source) != 0)
		return false;
	if (!table_line_is_mirror(&reader->device.line)) {
		table_line_linear(source.device.number, 0, reader->device.line.sectors, &line);
		return table_line_equal(&line, &reader->device.line);
	}
	return device_read_status(reader->spec.name, &line) == 0 &&
	       mirror_status_parse(line.parameters, &status) &&
	       status.devices[0].major == source.device.number.major &&
	       status.devices[0].minor == source.device.number.minor;
}

/*
 * No I/O passes through both NAME:direct and NAME:read, so their suspends can overlap. But routed writes can take long to drain
 * (hazard K24). Reads of the source continue meanwhile, until a disk is rejected. Those of other legs stop at once, because their data may be stale.
 */
static int suspend_direct_and_reader(const struct table_plan *plan, struct layer *reader)
{
	bool reads_continue = reads_from_source(plan, reader);
	struct shortcut_suspend shortcut;
	int reader_error, error = shortcut_suspend_begin(plan, &shortcut);

	if (error != 0)
		return error;
	if (reads_continue)
		suspend_thread_await_drain(&shortcut.thread, shortcut.direct.device.number);
	reader_error = suspend(reader);
	error = shortcut_suspend_end(&shortcut);
	return error != 0 ? error : reader_error;
}

/* Flushes fail last, so that the write which may follow one can only reach the new tables (hazard K31). */
static int suspend_with_errors(const struct table_plan *plan, struct stack *stack)
{
	int error = suspend_direct_and_reader(plan, &stack->reader);

	if (error == 0 && stack->logged.device.loaded)
		error = suspend(&stack->logged);
	return error != 0 ? error : suspend(&stack->flush);
}

/*
 * These devices are suspended before NAME:logged, so that the daemon reads their final status together with that of its table (hazard
 * K6, failed flushes). No I/O passes through both NAME:flush and one of the others, so its suspend overlaps theirs.
 */
static int suspend_beside_logged(const struct table_plan *plan, struct stack *stack)
{
	struct suspend_thread thread = {.spec = NULL};
	struct layer *flush = &stack->flush;
	int flush_error, error = is_running(flush) ? suspend_thread_start(&thread, &flush->spec) : 0;

	if (error != 0)
		return error;
	error = suspend_direct_and_reader(plan, &stack->reader);
	flush_error = suspend_thread_join(&thread);
	flush->device.suspended = flush->device.live && flush_error == 0;
	return flush_error != 0 ? flush_error : error;
}

static enum stack_state state_of(const struct stack *stack)
{
	if ((stack->top.device.live || stack->reader.device.live) && is_running(&stack->logged))
		return STACK_RUNNING;
	return stack->top.device.live || stack->logged.device.live ? STACK_STOPPED : STACK_ABSENT;
}

int stack_read_state(const struct table_plan *plan, enum stack_state *ret_state)
{
	struct stack stack;
	int error = read_stack(plan, &stack);

	*ret_state = error == 0 ? state_of(&stack) : STACK_ABSENT;
	return error;
}

/*
 * A helper that was killed, or a plan to stop, has suspended the leg, and it is suspended again afterwards. Reads that wait in it
 * must not reach a disk that is no longer in sync.
 */
static bool may_run_briefly(const struct table_plan *plan, unsigned leg, const struct layer *layer)
{
	if (!plan->legs[leg].suspended)
		return false;
	return plan->replace || (plan->suspended && (plan->legs[leg].state == LEG_GOOD ||
						     strcmp(layer->device.line.type, "linear") != 0));
}

/* A suspend waits for I/O, which a suspended leg would never complete. */
static int check_legs_running(const struct table_plan *plan, leg_set_t legs)
{
	for (unsigned leg = 0; leg < LEGS; leg++) {
		struct layer layer;
		int error;

		if (!leg_set_has(legs, leg))
			continue;
		error = layer_read(plan, leg, &layer);
		if (error != 0)
			return error;
		if (layer.device.suspended && may_run_briefly(plan, leg, &layer))
			error = device_switch(DEVICE_RESUME, layer.spec.name, false, layer.spec.internal);
		else if (layer.device.suspended)
			error = failure_set(-EBUSY, "%s cannot be suspended while %s is", plan->name,
					    layer.spec.name);
		if (error != 0)
			return error;
	}
	return 0;
}

int stack_suspend(const struct table_plan *plan, leg_set_t legs)
{
	struct stack stack;
	int error = read_stack(plan, &stack);

	if (error == 0 && is_running(&stack.logged))
		error = check_legs_running(plan, legs);
	if (error != 0)
		return error;
	error = suspend_beside_logged(plan, &stack);
	return error != 0 ? error : suspend(&stack.logged);
}

/*
 * Both are loaded before either is resumed, because the daemon takes each new table for the end of the live ones. NAME:flush gets no
 * anchor, which would only cost time in each flush: it inherits the write cache flag from the anchors of the legs.
 */
static int load_logged_and_flush(const struct table_plan *plan, const struct device_number legs[LEGS],
				 struct stack *stack)
{
	struct device_spec *logged = &stack->logged.spec, *flush = &stack->flush.spec;
	int error;

	table_line_logged(plan, legs, &logged->line);
	flush->line = logged->line;
	logged->replace = flush->replace = true;
	logged->flush = flush->flush = plan->fail_held;
	error = spec_load(logged, &stack->logged.device);
	return error != 0 ? error : spec_load(flush, &stack->flush.device);
}

static void resume_old_table(const struct layer *layer)
{
	if (device_clear(layer->spec.name) == 0 && layer->device.live)
		(void)device_switch(DEVICE_RESUME, layer->spec.name, false, layer->spec.internal);
}

/* After an error, reads, routed writes and flushes continue as far as they can until the next attempt. */
static void resume_after_error(const struct table_plan *plan, struct stack *stack)
{
	(void)shortcut_withdraw(plan);
	if (!read_hold_is_requested())
		resume_old_table(&stack->reader);
	/* The old table of NAME:flush can lack a leg that the new table of NAME:logged writes to. */
	if (spec_resume(&stack->flush.spec, &stack->flush.device) != 0 && stack->logged.device.loaded)
		resume_old_table(&stack->flush);
}

/* The daemon may have rejected a disk while the reload waited. Its next plan suspends that leg, and only then resumes reads. */
static int resume_reader(struct layer *reader)
{
	if (reader->device.suspended && read_hold_is_requested())
		return failure_set(-ECANCELED, "reads stay suspended, because a disk was rejected");
	return spec_resume(&reader->spec, &reader->device);
}

/*
 * All tables are loaded before anything is suspended (hazard K15). NAME:read is suspended first, because its retried reads need
 * NAME:logged, and stays so until the new logged table is live (hazard S1). So do NAME:direct and NAME:flush. The latter continues
 * last, so that the swap of its table does not delay reads and writes.
 */
static int reload_mirrors(const struct table_plan *plan, const struct device_number legs[LEGS],
			  struct stack *stack)
{
	struct layer *logged = &stack->logged, *reader = &stack->reader;
	struct device_number read_legs[LEGS];
	int error;

	spread_prepare(plan, legs, read_legs);
	error = load_logged_and_flush(plan, legs, stack);
	if (error == 0 && !is_running(logged))
		error = spec_resume(&logged->spec, &logged->device);
	if (error != 0)
		return error;
	table_line_reader(plan, read_legs, logged->device.number, &reader->spec.line);
	table_line_reservation_stop(logged->device.number, &reader->spec.tail[0]);
	reader->spec.tail_count = 1;
	reader->spec.replace = true;
	error = spec_load(&reader->spec, &reader->device);
	if (error == 0)
		error = plan->fail_held ? suspend_with_errors(plan, stack)
					: suspend_beside_logged(plan, stack);
	if (error != 0)
		return error;
	error = spec_resume(&logged->spec, &logged->device);
	if (error == 0)
		error = resume_reader(reader);
	if (error == 0)
		error = shortcut_withdraw(plan);
	if (error == 0)
		return spec_resume(&stack->flush.spec, &stack->flush.device);
	resume_after_error(plan, stack);
	return error;
}

/* False if the flag cannot be read. */
static bool stable_writes_is(struct device_number number, bool value)
{
	uint64_t flag;

	return sysfs_read_number(makedev(number.major, number.minor), "queue/stable_writes", &flag) &&
	       flag == value;
}

/*
 * Tables that are loaded on top of the device inherit the flag (hazard K27, stable pages). Writing it pauses the device's I/O, so
 * it is read first.
 */
static void stable_writes_set(struct device_number number, bool value)
{
	if (stable_writes_is(number, !value))
		(void)sysfs_write_number(makedev(number.major, number.minor), "queue/stable_writes", value);
}

/* A discard is not marked, so a rebuild would not repeat it on its leg (hazard B15). */
static bool allows_discards(const struct table_plan *plan)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (leg_set_has(plan->listed, leg) && plan->legs[leg].state != LEG_GOOD)
			return false;
	return true;
}

/*
 * A table refuses discards if one of its targets does. Before Linux 5.19 the anchor cannot be made to refuse them, but an error
 * target does. In recent kernels only the anchor can.
 *
 * A mirror that release 0.7 has activated on a host without loop devices continues without an anchor.
 */
static int reload_with_anchor(const struct table_plan *plan, const struct device_number legs[LEGS],
			      struct stack *stack)
{
	static const struct table_line refusal = {.sectors = BLOCK_BYTES / SECTOR_BYTES, .type = "error"};
	struct device_spec *logged = &stack->logged.spec;
	struct cache_anchor anchor;
	struct layer source;
	int error;

	if (!allows_discards(plan))
		logged->tail[logged->tail_count++] = refusal;
	if (!cache_anchor_get(plan, allows_discards(plan), &anchor))
		return reload_mirrors(plan, legs, stack);
	stable_writes_set(anchor.number, true);
	logged->tail[logged->tail_count++] = anchor.line;
	/* The source's device passes on the write cache flag of its own anchor. One that release 0.7 has loaded can lack that. */
	if (layer_read(plan, plan->source, &source) == 0 && source.device.has_tail)
		return reload_mirrors(plan, legs, stack);
	cache_anchor_expose(&anchor);
	error = reload_mirrors(plan, legs, stack);
	cache_anchor_hide(&anchor);
	return error;
}

/* An unused NAME:spread does no harm, and the next reload removes it. */
static int reload(const struct table_plan *plan, const struct device_number legs[LEGS], struct stack *stack)
{
	char message[FAILURE_BYTES];
	int error = reload_with_anchor(plan, legs, stack);

	(void)snprintf(message, sizeof(message), "%s", failure_text());
	(void)spread_release(plan);
	return failure_set(error, "%s", message);
}

/*
 * NAME takes its size and limits from the devices below when its table becomes live (hazard S6). Its suspend
 * may never end, so it is reloaded only on request (hazard S4).
 */
static int update_top(const struct table_plan *plan, struct stack *stack)
{
	struct layer *top = &stack->top;
	bool is_new = !top->device.live;
	bool is_kept = !is_new && plan->restack_s == 0;
	bool was_cleared = !is_new && !is_kept && stable_writes_is(top->device.number, false);
	struct device_number writer = stack->logged.device.number;
	int error = plan->shortcut && !is_kept ? shortcut_reset_route(plan, &writer) : 0;
	/* NAME:flush is missing until the next reload if a helper was killed, or if release 0.7 has activated the mirror. */
	const struct layer *flush = stack->flush.device.live ? &stack->flush : &stack->logged;
	struct table_line lines[SEGMENTS_MAX] = {{0}};

	top->spec.tail_count = table_lines_top(plan, stack->reader.device.number, writer,
					       flush->device.number, lines) -
			       1;
	top->spec.line = lines[0];
	memcpy(top->spec.tail, lines + 1, sizeof(top->spec.tail));
	if (is_kept) {
		top->spec.line = top->device.line;
	} else if (!is_new) {
		top->spec.replace = true;
		top->spec.patience_ms = plan->restack_s * 1000;
		top->spec.awaits_drain = true;
	}
	/* Without an anchor, the devices below lose the flag with each reload. */
	if (!is_kept)
		stable_writes_set(flush->device.number, true);
	if (error == 0)
		error = spec_apply(&top->spec, &top->device);
	/* The new table has inherited the flag that the administrator had cleared. */
	if (was_cleared)
		stable_writes_set(top->device.number, false);
	if (error == 0 && !is_kept && !plan->shortcut)
		error = shortcut_remove(plan);
	if (error != 0)
		return error;
	if (is_new)
		device_load_target_module("zero");
	else if (strcmp(top->spec.name, "control") == 0 ||
		 device_has_node(top->spec.name, top->device.number))
		return 0;
	return device_make_node(top->spec.name, top->device.number);
}

int stack_update(const struct table_plan *plan, leg_set_t legs, const struct device_number numbers[LEGS])
{
	struct stack stack;
	bool runs;
	int error = read_stack(plan, &stack);

	if (error != 0)
		return error;
	runs = state_of(&stack) == STACK_RUNNING;
	if (runs && !plan->replace) {
		/* A helper that was killed may have left it suspended. */
		if (stack.reader.device.suspended)
			error = spec_resume(&stack.reader.spec, &stack.reader.device);
	} else {
		error = runs ? check_legs_running(plan, legs) : 0;
		if (error == 0)
			error = reload(plan, numbers, &stack);
	}
	if (error != 0 || stack.is_displaced)
		return error;
	if (plan->standby)
		return plan->restack_s > 0 ? spec_remove(plan, DEVICE_MIRROR, false) : 0;
	if (!stack.top.device.live)
		error = standby_release(plan);
	if (!stack.top.device.live && error == 0)
		error = standby_allow_writes(plan);
	return error != 0 ? error : update_top(plan, &stack);
}

/* The removal of NAME:flush and NAME:logged is not deferred, because their tables need the daemon until the end. */
int stack_remove(const struct table_plan *plan)
{
	int error = spec_remove(plan, DEVICE_MIRROR, false);

	if (error != 0)
		return error;
	/* The kernel would remove it in the background, and the disks might still be busy on return. */
	(void)spread_hold(plan);
	error = standby_release(plan);
	if (error == 0)
		error = shortcut_remove(plan);
	if (error == 0)
		error = spec_remove(plan, DEVICE_READER, false);
	if (error == 0)
		error = spread_release(plan);
	if (error == 0)
		error = spec_remove(plan, DEVICE_FLUSH, false);
	if (error == 0)
		error = spec_remove(plan, DEVICE_LOGGED, false);
	return error == -EBUSY ? -ETXTBSY : error;
}
