/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/legs/failed_disk.h"

#include <stdio.h>

#include "daemon/core/managed/metadata/disks.h"
#include "protocol/selection.h"

#define PAUSE_NS (30 * CORE_NS_PER_S) /* a search reads all disks of the host */

static unsigned other_leg(const struct context *context)
{
	return 1 - context->superblock.source;
}

/* Only a disk that this daemon saw leave cannot have been used alone. */
static bool is_unknown(const struct failed_disk *failed, const struct context *context)
{
	const struct uuid *disk = &context->superblock.legs[other_leg(context)].disk;

	return context->superblock.legs[other_leg(context)].state == LEG_OUT && !uuid_is_zero(disk) &&
	       !failed->has_seen_both_legs;
}

void failed_disk_advance(struct failed_disk *failed, const struct context *context)
{
	struct effect *effect;

	if (!context_is_active(context)) {
		failed->has_seen_both_legs = false;
		return;
	}
	failed->has_seen_both_legs |= context->superblock.legs[other_leg(context)].state != LEG_OUT;
	if (!is_unknown(failed, context)) {
		failed->diverged[0] = '\0';
		return;
	}
	if (!context_is_due(context, failed->next_ns))
		return;
	failed->next_ns = NEVER_NS;
	effect = effect_add(&context->host->effects, EFFECT_FIND, disks_token(context, FOR_FAILED_DISK));
	effect->find.mirror = context->id;
	effect->find.name = "";
}

void failed_disk_found(struct failed_disk *failed, const struct context *context,
		       const struct found_disk *disks, size_t count)
{
	struct superblock own = context->superblock, label;

	own.self = own.source;
	failed->next_ns = context->host->now_ns + PAUSE_NS;
	failed->diverged[0] = '\0';
	for (size_t i = 0; i < count; i++)
		if (superblock_decode(disks[i].label, &label) == SUPERBLOCK_GOOD &&
		    label.self == other_leg(context) &&
		    uuid_equal(&label.legs[label.self].disk, &own.legs[label.self].disk) &&
		    superblocks_diverge(&label, &own))
			(void)snprintf(failed->diverged, sizeof(failed->diverged), "%s", disks[i].path);
}
