/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/intent/active.h"

#include "common/invariant.h"

void active_init(struct active *active)
{
	TAILQ_INIT(&active->writes);
}

void active_add_holder(struct active *active, struct holder *holder)
{
	LIST_INSERT_HEAD(&active->holders, holder, entry);
}

void active_remove_holder(struct holder *holder)
{
	LIST_REMOVE(holder, entry);
	region_set_fini(&holder->regions);
}

void active_add_write(struct active *active, struct pending_write *write)
{
	TAILQ_INSERT_TAIL(&active->writes, write, entry);
}

void active_remove_write(struct active *active, struct pending_write *write)
{
	TAILQ_REMOVE(&active->writes, write, entry);
}

struct pending_writes *active_writes(struct active *active)
{
	return &active->writes;
}

static bool write_has_marked(const struct pending_write *write, region_t region)
{
	if (write->stage.now == WRITE_ARRIVED)
		return false;
	for (size_t i = 0; i < ulog_region_count(write->request); i++)
		if (ulog_region(write->request, i) == region)
			return true;
	return window_contains(write->ahead, region) || region_set_contains(&write->widened, region);
}

bool active_contains(const struct active *active, region_t region)
{
	const struct pending_write *write;
	const struct holder *holder;

	LIST_FOREACH (holder, &active->holders, entry)
		if (region_set_contains(&holder->regions, region))
			return true;
	TAILQ_FOREACH (write, &active->writes, entry)
		if (write_has_marked(write, region))
			return true;
	return false;
}

bool active_has_waiting_write(const struct active *active)
{
	const struct pending_write *write;

	TAILQ_FOREACH (write, &active->writes, entry)
		if (write->request->type == ULOG_FLUSH || write->request->type == ULOG_MARK_REGION)
			return true;
	return false;
}

void active_add_logged(const struct active *active, struct region_set *regions)
{
	const struct holder *holder;

	LIST_FOREACH (holder, &active->holders, entry)
		if (!holder->is_route)
			region_set_union_with(regions, &holder->regions);
}

bool active_logged_meets(const struct active *active, const struct region_set *regions)
{
	const struct holder *holder;

	LIST_FOREACH (holder, &active->holders, entry)
		if (!holder->is_route && region_set_meets(&holder->regions, regions))
			return true;
	return false;
}

bool active_has_marking_write(const struct active *active)
{
	const struct pending_write *write;

	TAILQ_FOREACH (write, &active->writes, entry)
		if (write->stage.now != WRITE_ARRIVED)
			return true;
	return false;
}

void active_among(const struct active *active, const struct region_set *regions,
		  struct region_set *ret_active)
{
	const struct pending_write *write;
	const struct holder *holder;

	region_set_clear(ret_active);
	LIST_FOREACH (holder, &active->holders, entry)
		region_set_union_with(ret_active, &holder->regions);
	TAILQ_FOREACH (write, &active->writes, entry) {
		if (write->stage.now == WRITE_ARRIVED)
			continue;
		for (size_t i = 0; i < ulog_region_count(write->request); i++)
			region_set_add(ret_active, (region_t)ulog_region(write->request, i));
		region_set_add_range(ret_active, write->ahead.first, window_limit(write->ahead));
		region_set_union_with(ret_active, &write->widened);
	}
	region_set_intersect(ret_active, regions);
}

/*
 * Check that each region that the kernel may write to, or that a waiting write has marked, still has its
 * mark, and that none of these marks is being cleared.
 */
void active_check_invariants(const struct active *active, const struct region_set *marks,
			     const struct region_set *clearing)
{
	const struct pending_write *write;
	const struct holder *holder;

	LIST_FOREACH (holder, &active->holders, entry)
		INVARIANT(region_set_is_subset(&holder->regions, marks) &&
			  !region_set_meets(&holder->regions, clearing));
	TAILQ_FOREACH (write, &active->writes, entry) {
		if (write->stage.now == WRITE_ARRIVED)
			continue;
		for (size_t i = 0; i < ulog_region_count(write->request); i++) {
			region_t region = (region_t)ulog_region(write->request, i);

			INVARIANT(region_set_contains(marks, region) &&
				  !region_set_contains(clearing, region));
		}
		INVARIANT(region_set_is_subset(&write->widened, marks) &&
			  !region_set_meets(&write->widened, clearing));
		INVARIANT(!window_meets(write->ahead, clearing));
	}
}
