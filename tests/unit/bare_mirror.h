/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The context of an active mirror on node 1 of two, without a core. A test sets the facts that its modules read. */
#ifndef TESTS_UNIT_BARE_MIRROR_H
#define TESTS_UNIT_BARE_MIRROR_H

#include "daemon/core/managed/metadata/disk_io.h"
#include "daemon/core/managed/metadata/standing.h"
#include "tests/unit/unit.h"

#define REGIONS	     (1u << 20)
#define REGION_BYTES UINT64_C(65536)
#define BASIC	     8 /* regions in the basic window */

#define WINDOW(first, count) ((struct window){(first), (count)})

struct bare_mirror {
	struct context context;
	struct host host;
	struct disks disks;
	struct disk_io disk_io;
	struct slot slot;
	struct peers peers;
	struct standings standings;
	struct mirror_reports reports;
	struct report own, other;
	uint64_t wake_ns;
};

/* The mirror is blank, or has been reset before. */
static inline void bare_mirror_reset(struct bare_mirror *mirror)
{
	slot_fini(&mirror->slot);
	region_set_fini(&mirror->other.marks);
	region_set_fini(&mirror->other.resync_bits);
	effects_fini(&mirror->host.effects);
	memset(mirror, 0, sizeof(*mirror));
	mirror->context = (struct context){.host = &mirror->host,
					   .node = 1,
					   .wake_ns = &mirror->wake_ns,
					   .reports = &mirror->reports,
					   .superblock = {.generation = 1,
							  .slots = 3,
							  .region_bytes = REGION_BYTES,
							  .size_bytes = REGIONS * REGION_BYTES},
					   .phase = PHASE_ACTIVE,
					   .disks = &mirror->disks,
					   .disk_io = &mirror->disk_io,
					   .slot = &mirror->slot,
					   .peers = &mirror->peers,
					   .standings = &mirror->standings};
	superblock_list_legs(&mirror->context.superblock, 2);
	mirror->context.superblock.legs[0].state = mirror->context.superblock.legs[1].state = LEG_GOOD;
	mirror->host.config = (struct core_config){.node = 1,
						   .window_bytes = BASIC * REGION_BYTES,
						   .sliding_windows = 512};
	mirror->host.now_ns = 100 * CORE_NS_PER_S;
	mirror->host.replica.members = mirror->reports.users = mirror->peers.in_use = node_set_up_to(2);
	mirror->reports.by_role[MEMBER_CAN_LEAD] = mirror->reports.users;
	mirror->reports.nodes[0] = &mirror->own;
	mirror->reports.nodes[1] = &mirror->other;
	mirror->peers.reports = &mirror->reports;
	mirror->wake_ns = NEVER_NS;
}

/* The next step begins, with no timer armed. */
static inline void bare_mirror_pass(struct bare_mirror *mirror, uint64_t ms)
{
	mirror->host.now_ns += ms * NS_PER_MS;
	mirror->wake_ns = NEVER_NS;
}

/* 0 if no timer is armed. */
static inline uint64_t bare_mirror_sleep_ms(const struct bare_mirror *mirror)
{
	return mirror->wake_ns == NEVER_NS ? 0 : (mirror->wake_ns - mirror->host.now_ns) / NS_PER_MS;
}

static inline void add_window(struct region_set *regions, struct window window)
{
	region_set_add_range(regions, window.first, window_limit(window));
}

static inline void remove_window(struct region_set *regions, struct window window)
{
	region_set_remove_range(regions, window.first, window_limit(window));
}

/* Prints as 0xFIRST0000COUNT. All empty windows are equal. */
static inline uint64_t window_number(struct window window)
{
	return window.count == 0 ? 0 : (uint64_t)window.first << 32 | window.count;
}

#define assert_window(actual, expected) assert_int_equal(window_number(actual), window_number(expected))

#define CASES(table) (sizeof(table) / sizeof((table)[0]))

#endif
