/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/faults/failed_disk.h"

#include <stdio.h>
#include <string.h>

#include "common/invariant.h"
#include "daemon/core/managed/metadata/disks.h"
#include "protocol/disk/selection.h"
#include "daemon/core/timers.h"

/* Only a disk that this daemon saw leave cannot have been used alone. */
static bool is_unknown(const struct failed_disk *failed, const struct context *context)
{
	for (unsigned leg = 0; leg < LEGS && !failed->has_seen_all_legs; leg++)
		if (context->superblock.legs[leg].state == LEG_OUT &&
		    !uuid_is_zero(&context->superblock.legs[leg].disk))
			return true;
	return false;
}

void failed_disk_advance(struct failed_disk *failed, const struct context *context)
{
	struct effect *effect;

	if (!context_is_active(context)) {
		failed->has_seen_all_legs = false;
		return;
	}
	failed->has_seen_all_legs |= superblock_failed(&context->superblock) == 0;
	if (!is_unknown(failed, context)) {
		memset(failed->diverged, 0, sizeof(failed->diverged));
		return;
	}
	/* A search cannot open a disk that the table helper is just claiming. */
	if (!context_devices_exist(context) || !context_is_due(context, failed->next_ns))
		return;
	INVARIANT(context_is_active(context) && superblock_failed(&context->superblock) != 0);
	INVARIANT(!failed->has_seen_all_legs && failed->next_ns <= context->host->now_ns);
	failed->next_ns = NEVER_NS;
	effect = effect_add(&context->host->effects, EFFECT_FIND, disks_token(context, FOR_FAILED_DISK));
	effect->find.mirror = context->id;
	effect->find.name = "";
}

void failed_disk_found(struct failed_disk *failed, const struct context *context,
		       const struct found_disk *disks, size_t count)
{
	struct superblock own = context->superblock, superblock;

	own.self = own.source;
	failed->next_ns = context->host->now_ns + POLL_IDLE_NS;
	memset(failed->diverged, 0, sizeof(failed->diverged));
	for (size_t i = 0; i < count; i++)
		if (superblock_decode(disks[i].label, &superblock) == SUPERBLOCK_GOOD &&
		    superblock.self != own.source &&
		    uuid_equal(&superblock.legs[superblock.self].disk, &own.legs[superblock.self].disk) &&
		    superblocks_diverge(&superblock, &own))
			(void)snprintf(failed->diverged[superblock.self], sizeof(*failed->diverged), "%s",
				       disks[i].path);
}

const char *failed_disk_diverged(const struct failed_disk *failed, unsigned leg)
{
	return failed->diverged[leg];
}
