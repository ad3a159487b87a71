/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/discovery/naming.h"

#include <string.h>

/* How incomplete the mirror is by this superblock: 2 for each disk that is needed and absent, 1 for a leg that is out. */
static unsigned deficit(const struct screened_disk *disk, const struct screened_disk *disks, unsigned count)
{
	unsigned sum = 0;

	for (unsigned leg = 0; leg < LEGS; leg++) {
		bool is_present = false;

		for (unsigned i = 0; i < count; i++)
			is_present |= uuid_equal(&disks[i].superblock.legs[disks[i].superblock.self].disk,
						 &disk->superblock.legs[leg].disk);
		if (leg_set_has(disk->superblock.listed, leg))
			sum += disk->superblock.legs[leg].state == LEG_OUT ? 1 : is_present ? 0 : 2;
	}
	return sum;
}

/* The advice names the most complete mirror, because a stray disk cannot be activated by itself. */
const char *naming_ambiguity(const struct context *context, const struct screened_disk *disks, unsigned count)
{
	const struct screened_disk *best = disks, *other = NULL;
	char best_id[UUID_TEXT_BYTES], other_id[UUID_TEXT_BYTES];

	for (unsigned i = 1; i < count; i++)
		if (deficit(&disks[i], disks, count) < deficit(best, disks, count))
			best = &disks[i];
	for (unsigned i = 0; i < count && other == NULL; i++)
		if (!uuid_equal(&disks[i].superblock.mirror, &best->superblock.mirror))
			other = &disks[i];
	if (other == NULL)
		return NULL;
	uuid_format(&best->superblock.mirror, best_id);
	uuid_format(&other->superblock.mirror, other_id);
	return effect_text(
	    &context->host->effects,
	    "two mirrors have the name %s: %s is on %s, and %s on %s. To change one name, see "
	    "`rename` in mirrorlogctl(8). Next, if you mean the first: mirrorlogctl activate %s",
	    context->name, best_id, best->disk->path, other_id, other->disk->path, best_id);
}

const char *naming_choose(const struct context *context, const struct superblock *chosen,
			  const struct screened_disk *disks, unsigned count)
{
	const char *name = chosen->name;

	for (unsigned i = 0; i < count; i++) {
		const struct superblock *superblock = &disks[i].superblock;

		if (generation_decided(superblock->generation) != generation_decided(chosen->generation))
			continue;
		if (strcmp(superblock->name, context->name) == 0)
			return superblock->name;
		if (superblock->self == chosen->source)
			name = superblock->name;
	}
	return name;
}
