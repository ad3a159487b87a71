/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/faults/failed_disk.h"

#include <stdio.h>
#include <string.h>

#include "common/invariant.h"
#include "daemon/core/managed/discovery/fitting.h"
#include "daemon/core/managed/metadata/disks.h"
#include "protocol/disk/heartbeat.h"
#include "protocol/disk/selection.h"
#include "daemon/core/timers.h"

static leg_set_t sought_legs(const struct context *context)
{
	leg_set_t legs = superblock_failed(&context->superblock);

	for (unsigned leg = 0; leg < LEGS; leg++)
		if (leg_set_has(legs, leg) && uuid_is_zero(&context->superblock.legs[leg].disk))
			legs &= ~leg_bit(leg);
	return legs;
}

void failed_disk_advance(struct failed_disk *failed, const struct context *context)
{
	leg_set_t sought;
	struct effect *effect;

	if (!context_is_active(context))
		return;
	sought = sought_legs(context);
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (!leg_set_has(sought, leg))
			failed->diverged[leg][0] = failed->returned[leg][0] = '\0';
	if (sought == 0) {
		/*
		 * Keep postponing the search, so that a disk that has just failed is not searched for at
		 * once.
		 */
		if (failed->next_ns != NEVER_NS)
			failed->next_ns = context->host->now_ns + POLL_IDLE_NS;
		return;
	}
	/*
	 * Wait until the mirror's device-mapper devices exist, because a search cannot open a disk while the
	 * process that creates them is claiming it.
	 */
	if (!context_devices_exist(context) || !context_is_due(context, failed->next_ns))
		return;
	INVARIANT(context_is_active(context) && superblock_failed(&context->superblock) != 0);
	INVARIANT(failed->next_ns <= context->host->now_ns);
	failed->next_ns = NEVER_NS;
	effect = effect_add(&context->host->effects, EFFECT_FIND, disks_token(context, FOR_FAILED_DISK));
	effect->find.mirror = context->id;
	effect->find.name = "";
}

void failed_disk_found(struct failed_disk *failed, const struct context *context,
		       const struct found_disk *disks, size_t count)
{
	struct superblock own = context->superblock, superblock;
	leg_set_t unseen = sought_legs(context);

	own.self = own.source;
	failed->next_ns = context->host->now_ns + POLL_IDLE_NS;
	memset(failed->diverged, 0, sizeof(failed->diverged));
	memset(failed->returned, 0, sizeof(failed->returned));
	for (size_t i = 0; i < count; i++) {
		const struct found_disk *disk = &disks[i];
		struct heartbeats heartbeats;
		unsigned leg;

		if (superblock_decode(disk->label, &superblock) != SUPERBLOCK_GOOD)
			continue;
		leg = superblock.self;
		heartbeats_init(&heartbeats, &superblock, disk->label);
		if (leg == own.source || !uuid_equal(&superblock.legs[leg].disk, &own.legs[leg].disk) ||
		    heartbeats_are_remnants(&heartbeats))
			continue;
		failed->returned[leg][0] = '\0'; /* `re-add` refuses a disk that is visible twice */
		if (superblocks_diverge(&superblock, &own))
			(void)snprintf(failed->diverged[leg], sizeof(*failed->diverged), "%s", disk->path);
		else if (leg_set_has(unseen, leg) &&
			 fitting_check(context, &own.legs[leg].disk, &disk->traits).misfit == MISFIT_NONE)
			(void)snprintf(failed->returned[leg], sizeof(*failed->returned), "%s", disk->path);
		unseen &= ~leg_bit(leg);
	}
}

const char *failed_disk_diverged(const struct failed_disk *failed, unsigned leg)
{
	return failed->diverged[leg];
}

const char *failed_disk_returned(const struct failed_disk *failed, unsigned leg)
{
	return failed->returned[leg];
}
