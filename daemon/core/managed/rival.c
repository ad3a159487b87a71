/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/rival.h"

#include <string.h>

const char *rival_has_disks(const struct mirror *mirror, const struct found_disk *disks, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		const struct mirror *rival;
		struct label label;

		if (label_decode(disks[i].label, &label) != LABEL_GOOD)
			continue;
		rival = mirror_by_id(mirror->list, &label.mirror);
		if (rival != NULL)
			return effect_text(
			    &mirror->context.host->effects,
			    "another command has activated this mirror as %s. Next: mirrorlogctl "
			    "status %s",
			    rival->context.name, rival->context.name);
	}
	return NULL;
}

const char *rival_has_name(const struct mirror *mirror)
{
	const struct context *context = &mirror->context;
	const struct mirror *rival;

	MIRROR_FOREACH (rival, mirror->list)
		if (rival != mirror && context_is_identified(&rival->context) &&
		    strcmp(rival->context.name, context->label.name) == 0)
			return effect_text(
			    &context->host->effects,
			    "its name %s belongs to the mirror %s on this node. Next: mirrorlogctl "
			    "rename %s NEWNAME",
			    context->label.name, rival->context.id_text, context->id_text);
	return NULL;
}
