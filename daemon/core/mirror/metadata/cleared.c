/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/mirror/metadata/cleared.h"

#include <stdlib.h>

#include "common/memory.h"
#include "daemon/core/mirror/metadata/regions.h"

/* Every node knows of a disk failure within this time. */
#define PERIOD_NS (60 * CORE_NS_PER_S)

struct cleared {
	struct aging_set regions;
};

struct cleared *cleared_new(void)
{
	return memory_new(sizeof(struct cleared));
}

void cleared_free(struct cleared *cleared)
{
	aging_set_fini(&cleared->regions);
	free(cleared);
}

/* A previous daemon's table can still report a failed flush, so nothing ages until that table is replaced. */
static bool may_age(const struct context *context)
{
	return context_devices_are_known(context);
}

void cleared_add(const struct context *context, const struct region_set *regions)
{
	struct aging_set *set = &context->cleared->regions;

	if (may_age(context)) {
		aging_set_expire(set, context->host->now_ns, PERIOD_NS);
		aging_set_rotate(set, context->host->now_ns, PERIOD_NS);
	}
	region_set_union_with(&set->current, regions);
}

void cleared_add_all(const struct context *context)
{
	struct aging_set *set = &context->cleared->regions;

	region_set_add_range(&set->previous, 0, context_regions(context));
	set->begun_ns = context->host->now_ns;
}

void cleared_invalidate(const struct context *context)
{
	struct aging_set *set = &context->cleared->regions;

	if (may_age(context))
		aging_set_expire(set, context->host->now_ns, PERIOD_NS);
	area_add_dirt(context->area, &context->area->marks);
	area_add_dirt(context->area, &set->current);
	area_add_dirt(context->area, &set->previous);
}
