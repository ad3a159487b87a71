/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/intent/yield.h"

#include "common/invariant.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/timers.h"

static bool is_narrow(const struct yield *yield, struct window window)
{
	return window.count > 0 && window.count <= context_window_regions(yield->context);
}

bool yield_update(struct yield *yield)
{
	bool has_changed = false;

	yield->request_count = 0;
	NODE_FOREACH (node, yield->users | yield->context->reports->users) {
		const struct report *report = context_report(yield->context, node);
		struct window window = report == NULL ? (struct window){0} : report->record.wanted;
		struct yield_request *request = &yield->requests[node - 1];

		if (window.first != request->window.first || window.count != request->window.count) {
			*request = (struct yield_request){.window = window};
			has_changed = true;
		}
		if (window.count > 0 && context_has_superblock(yield->context))
			request->is_urgent |= is_narrow(yield, window) ||
					      region_set_contains(&report->resync_bits, window.first);
		yield->request_count += window.count > 0;
	}
	yield->users = yield->context->reports->users;
	return has_changed;
}

bool yield_is_requested(const struct yield *yield)
{
	return yield->request_count > 0;
}

struct window yield_window(const struct yield *yield, node_id_t node)
{
	return yield->requests[node - 1].window;
}

bool yield_is_owed(const struct yield *yield)
{
	for (unsigned i = 0; i < SLOTS_MAX && yield_is_requested(yield); i++)
		if (window_meets(yield->requests[i].window, slot_marks(yield->context->slot)))
			return true;
	return false;
}

void yield_add_marks(const struct yield *yield, struct region_set *regions)
{
	const struct region_set *marks = slot_marks(yield->context->slot);

	for (unsigned i = 0; i < SLOTS_MAX && yield_is_requested(yield); i++)
		if (window_meets(yield->requests[i].window, marks)) {
			struct region_set requested = window_regions(yield->requests[i].window);

			region_set_intersect(&requested, marks);
			region_set_union_with(regions, &requested);
			region_set_fini(&requested);
		}
}

void yield_cleared(struct yield *yield, const struct region_set *regions)
{
	const struct context *context = yield->context;

	for (unsigned i = 0; i < SLOTS_MAX; i++) {
		struct yield_request *request = &yield->requests[i];

		if (window_meets(request->window, regions) &&
		    !window_meets(request->window, slot_marks(context->slot)))
			request->until_ns = context->host->now_ns + RESYNC_SLICE_NS;
	}
}

static bool has_active_region(const struct yield *yield, struct window window)
{
	struct region_set regions = window_regions(window), active = REGION_SET_EMPTY;
	bool has_any;

	active_among(yield->active, &regions, &active);
	has_any = !region_set_is_empty(&active);
	region_set_fini(&active);
	region_set_fini(&regions);
	return has_any;
}

/*
 * Begin to defer writes to a range for which a resync waits, but only if the kernel has no region in it open
 * for writes. While a write waits, the kernel releases no region (hazard R10), so the range could not become
 * free.
 */
void yield_note_write(struct yield *yield, region_t region)
{
	for (unsigned i = 0; i < SLOTS_MAX && yield_is_requested(yield); i++) {
		struct yield_request *request = &yield->requests[i];

		if (request->is_urgent && request->until_ns == 0 &&
		    window_contains(request->window, region) && !has_active_region(yield, request->window))
			request->until_ns = yield->context->host->now_ns + RESYNC_SLICE_NS;
	}
}

bool yield_blocks(const struct yield *yield, region_t region)
{
	for (unsigned i = 0; i < SLOTS_MAX && yield_is_requested(yield); i++) {
		const struct yield_request *request = &yield->requests[i];

		if (window_contains(request->window, region) && request->is_urgent &&
		    !context_is_due(yield->context, request->until_ns))
			return true;
	}
	return false;
}

bool yield_track_reload(struct yield *yield)
{
	const struct context *context = yield->context;
	bool needed = false;

	for (unsigned i = 0; i < SLOTS_MAX && yield_is_requested(yield); i++) {
		struct yield_request *request = &yield->requests[i];

		if (!is_narrow(yield, request->window) || !has_active_region(yield, request->window)) {
			request->active_ns = 0;
			continue;
		}
		if (request->active_ns == 0)
			request->active_ns = context->host->now_ns;
		needed |= context_is_due(context, request->active_ns + 2 * RESYNC_SLICE_NS);
	}
	/*
	 * Do not reload the table while a write waits for a resync lock or a slow disk. The kernel would
	 * repeat that write after each reload, and it would mark all its regions again.
	 */
	return needed && !active_has_marking_write(yield->active);
}

void yield_reload_begins(struct yield *yield)
{
	for (unsigned i = 0; i < SLOTS_MAX; i++)
		yield->requests[i].until_ns = yield->context->host->now_ns + KERNEL_CALL_NS;
}

void yield_check_waits(const struct yield *yield)
{
	unsigned count = 0;

	NODE_FOREACH (node, nodes_using(yield->context)) {
		const struct yield_request *request = &yield->requests[node - 1];
		struct window wanted = context_report(yield->context, node)->record.wanted;

		INVARIANT(request->window.first == wanted.first && request->window.count == wanted.count);
		INVARIANT(IMPLIES(request->is_urgent || request->active_ns != 0, wanted.count > 0));
		count += wanted.count > 0;
	}
	INVARIANT(yield->request_count == count);
}
