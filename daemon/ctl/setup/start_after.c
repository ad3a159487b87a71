/* SPDX-License-Identifier: GPL-2.0-or-later */
/* check-setup: whether --start-after could start each mirror today. The daemon makes the forecast. */
#include <string.h>

#include "daemon/ctl/client/members.h"
#include "daemon/ctl/setup/setup.h"

#define CODE "start-after"

static void check_forecast(const char *name, struct json_object *forecast)
{
	const char *cause = member_text(forecast, "cause");

	/* A missing leg has a finding of its own. */
	if (forecast == NULL || member_flag(forecast, "possible") || strcmp(cause, "legs") == 0)
		return;
	if (strcmp(cause, "off") == 0) {
		report_unchecked(CODE,
				 "whether %s lacks --start-after on purpose. With a disk missing, it starts "
				 "only by command",
				 name);
		return;
	}
	report_add(CODE, HEALTH_WARNING, name, report_format("%s: %s", name, member_text(forecast, "text")),
		   "if a disk does not return from a power cut, the mirror waits for an administrator",
		   member_text(forecast, "help"));
	if (strcmp(cause, "no-answer") == 0 || strcmp(cause, "no-record") == 0)
		report_mark_passing();
}

void check_start_after(struct setup *setup)
{
	struct json_object *mirrors = member(setup->status, "mirrors");

	for (size_t i = 0; i < array_count(mirrors); i++) {
		struct json_object *mirror = json_object_array_get_idx(mirrors, i);

		check_forecast(member_text(mirror, "name"), member(mirror, "safe_start"));
	}
	FOR_FOUND_MIRRORS (mirror, &setup->found)
		if (mirror->current->label.upkeep.settings.values[SETTING_START_AFTER] != 0 &&
		    member(status_mirror(setup->status, mirror->uuid), "safe_start") == NULL)
			report_unchecked(CODE, "%s: only a daemon that has it active can tell", mirror->word);
}
