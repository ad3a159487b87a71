/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/mirror/resync/bad_blocks.h"

#include <stdlib.h>
#include <syslog.h>

#include "common/memory.h"
#include "daemon/core/mirror/metadata/disks.h"
#include "daemon/core/mirror/metadata/nodes.h"
#include "daemon/core/mirror/metadata/regions.h"

#define RETRY_NS (30 * CORE_NS_PER_S) /* once only unreadable windows are left */

struct bad_blocks {
	const struct context *context;
	struct schedule *schedule;
	struct region_set regions;
	uint64_t lost_bytes; /* offset on the disk; 0: nothing is lost */
};

struct bad_blocks *bad_blocks_new(const struct context *context, struct schedule *schedule)
{
	struct bad_blocks *bad = memory_new(sizeof(*bad));

	bad->context = context;
	bad->schedule = schedule;
	return bad;
}

void bad_blocks_free(struct bad_blocks *bad)
{
	region_set_fini(&bad->regions);
	free(bad);
}

bool bad_blocks_exist(const struct bad_blocks *bad)
{
	return !region_set_is_empty(&bad->regions);
}

bool bad_blocks_meet(const struct bad_blocks *bad, struct window window)
{
	return window_meets(window, &bad->regions);
}

void bad_blocks_add(struct bad_blocks *bad, struct window window)
{
	region_set_add_range(&bad->regions, window.first, window_limit(window));
}

void bad_blocks_remove(struct bad_blocks *bad, struct window window)
{
	region_set_remove_range(&bad->regions, window.first, window_limit(window));
}

void bad_blocks_reset(struct bad_blocks *bad)
{
	bad->lost_bytes = 0;
	region_set_clear(&bad->regions);
}

bool bad_blocks_lost(const struct bad_blocks *bad, uint64_t *ret_offset_bytes)
{
	*ret_offset_bytes = bad->lost_bytes - bad->context->label.data_offset_bytes;
	return bad->lost_bytes != 0;
}

static struct window lost_region(const struct bad_blocks *bad)
{
	uint64_t offset_bytes;

	if (!bad_blocks_lost(bad, &offset_bytes))
		return (struct window){0};
	return (struct window){.first = (region_t)(offset_bytes / bad->context->label.region_bytes),
			       .count = 1};
}

void bad_blocks_add_lost(struct bad_blocks *bad, struct window window, unsigned leg,
			 uint64_t disk_offset_bytes)
{
	if (bad_blocks_meet(bad, window)) {
		schedule_delay(bad->schedule, RETRY_NS);
		region_set_clear(&bad->regions);
	}
	bad_blocks_add(bad, window);
	if (bad->lost_bytes != 0)
		return;
	bad->lost_bytes = disk_offset_bytes;
	if (disk_offset_bytes != 0)
		window = lost_region(bad);
	log_mirror(
	    bad->context, LOG_ERR,
	    "regions %u to %u cannot be read from %s, and no other leg has them. Next: mirrorlogctl status",
	    window.first, window.first + window.count - 1, disks_get(bad->context, leg)->path);
}

void bad_blocks_were_read(struct bad_blocks *bad, struct window window)
{
	if (windows_overlap(window, lost_region(bad)))
		bad->lost_bytes = 0;
}

void bad_blocks_watch_writers(struct bad_blocks *bad)
{
	if (bad->lost_bytes != 0 && nodes_marking(bad->context, lost_region(bad)) != NODE_NONE)
		bad->lost_bytes = 0;
}
