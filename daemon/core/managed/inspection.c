/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/inspection.h"

#include "daemon/core/managed/internal.h"

void core_inspect_devices(struct core *core, const struct event *next, inspect_fn *inspect)
{
	struct mirror *mirror;

	if (next == NULL || (next->type == EVENT_COMMAND && next->command.type == COMMAND_ACTIVATE)) {
		MIRROR_FOREACH (mirror, &core->mirrors)
			mirror_inspect_devices(mirror, NULL, inspect);
	} else if (next->type == EVENT_TABLES) {
		mirror = mirror_by_token(&core->mirrors, next->token);
		if (mirror != NULL)
			mirror_inspect_devices(mirror, next, inspect);
	}
}
