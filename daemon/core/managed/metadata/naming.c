/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/metadata/naming.h"

#include <string.h>

/* How incomplete the mirror is by this superblock: 2 for each disk that is needed and absent, 1 for a leg that is out. */
static unsigned deficit(const struct labelled *disk, const struct labelled *disks, unsigned count)
{
	unsigned sum = 0;

	for (unsigned leg = 0; leg < LEGS; leg++) {
		bool is_present = false;

		for (unsigned i = 0; i < count; i++)
			is_present |= uuid_equal(&disks[i].label.legs[disks[i].label.self].disk,
						 &disk->label.legs[leg].disk);
		sum += disk->label.legs[leg].state == LEG_OUT ? 1 : is_present ? 0 : 2;
	}
	return sum;
}

/* The advice names the most complete mirror, because a stray disk cannot be activated by itself. */
const char *naming_ambiguity(const struct context *context, const struct labelled *disks, unsigned count)
{
	const struct labelled *best = disks, *other = NULL;
	char best_id[UUID_TEXT_BYTES], other_id[UUID_TEXT_BYTES];

	for (unsigned i = 1; i < count; i++)
		if (deficit(&disks[i], disks, count) < deficit(best, disks, count))
			best = &disks[i];
	for (unsigned i = 0; i < count && other == NULL; i++)
		if (!uuid_equal(&disks[i].label.mirror, &best->label.mirror))
			other = &disks[i];
	if (other == NULL)
		return NULL;
	uuid_format(&best->label.mirror, best_id);
	uuid_format(&other->label.mirror, other_id);
	return effect_text(
	    &context->host->effects,
	    "two mirrors have the name %s: %s is on %s, and %s on %s. To change one name, see "
	    "`rename` in mirrorlogctl(8). Next, if you mean the first: mirrorlogctl activate %s",
	    context->name, best_id, best->disk->path, other_id, other->disk->path, best_id);
}

const char *naming_choose(const struct context *context, const struct superblock *chosen,
			  const struct labelled *disks, unsigned count)
{
	const char *name = chosen->name;

	for (unsigned i = 0; i < count; i++) {
		const struct superblock *label = &disks[i].label;

		if (generation_decided(label->generation) != generation_decided(chosen->generation))
			continue;
		if (strcmp(label->name, context->name) == 0)
			return label->name;
		if (label->self == chosen->source)
			name = label->name;
	}
	return name;
}
