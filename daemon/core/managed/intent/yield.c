/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/intent/yield.h"

#define YIELD_NS  (250 * NS_PER_MS) /* resync goes first for this long after the bits were cleared */
#define ACTIVE_NS (500 * NS_PER_MS) /* a region may stay active for this long before the table is reloaded */
#define RELOAD_NS (2 * CORE_NS_PER_S) /* new writes wait for this long for that reload */

void yield_update(struct yield *yield)
{
	yield->request_count = 0;
	for (node_id_t node = 1; node <= AREAS_MAX; node++) {
		const struct said_mirror *said = context_said(yield->context, node);
		struct window window = said == NULL ? (struct window){0} : said->said.wanted;
		struct yield_request *request = &yield->requests[node - 1];

		if (window.first != request->window.first || window.count != request->window.count)
			*request = (struct yield_request){.window = window};
		yield->request_count += window.count > 0;
	}
}

bool yield_is_requested(const struct yield *yield)
{
	return yield->request_count > 0;
}

void yield_add_marks(const struct yield *yield, struct region_set *regions)
{
	const struct region_set *marks = &yield->context->area->marks;

	for (unsigned i = 0; i < AREAS_MAX && yield_is_requested(yield); i++)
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

	for (unsigned i = 0; i < AREAS_MAX; i++) {
		struct yield_request *request = &yield->requests[i];

		if (window_meets(request->window, regions) &&
		    !window_meets(request->window, &context->area->marks))
			request->until_ns = context->host->now_ns + YIELD_NS;
	}
}

static bool is_urgent(const struct yield *yield, const struct yield_request *request)
{
	return request->window.count > 0 && request->window.count <= context_window_regions(yield->context);
}

bool yield_blocks(const struct yield *yield, region_t region)
{
	for (unsigned i = 0; i < AREAS_MAX && yield_is_requested(yield); i++) {
		const struct yield_request *request = &yield->requests[i];

		if (window_contains(request->window, region) && is_urgent(yield, request) &&
		    !context_is_due(yield->context, request->until_ns))
			return true;
	}
	return false;
}

bool yield_needs_reload(struct yield *yield)
{
	const struct context *context = yield->context;
	struct region_set active = REGION_SET_EMPTY;
	bool needed = false;

	for (unsigned i = 0; i < AREAS_MAX && yield_is_requested(yield); i++) {
		struct yield_request *request = &yield->requests[i];

		if (is_urgent(yield, request) && window_meets(request->window, &context->area->marks))
			active_among(yield->active, &context->area->marks, &active);
		if (!is_urgent(yield, request) || !window_meets(request->window, &active)) {
			request->active_ns = 0;
			continue;
		}
		if (request->active_ns == 0)
			request->active_ns = context->host->now_ns;
		needed |= context_is_due(context, request->active_ns + ACTIVE_NS);
	}
	region_set_fini(&active);
	/* A write that waits for a lock would return after each reload, and mark all its regions again. */
	return needed && !active_has_blocked_write(yield->active);
}

void yield_reload_begins(struct yield *yield)
{
	for (unsigned i = 0; i < AREAS_MAX; i++)
		yield->requests[i].until_ns = yield->context->host->now_ns + RELOAD_NS;
}
