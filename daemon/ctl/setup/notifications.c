/* SPDX-License-Identifier: GPL-2.0-or-later */
/* check-setup: whether a problem would reach a person. */
#include <string.h>

#include "config.h"
#include "daemon/ctl/setup/query.h"
#include "daemon/ctl/setup/setup.h"

#define NOTIFIER "mirrorlog-notify"

/* With status 1 the notifier prints two lines, the cause and the fix. */
void check_notifications(struct setup *setup)
{
	struct query check = QUERY(program_is_installed(NOTIFIER) ? NOTIFIER : SBIN_DIR "/" NOTIFIER,
				   "--check");
	char *fix = check.output;
	const char *cause = strsep(&fix, "\n");

	(void)setup;
	if (check.status == 1 && fix != NULL)
		report_add("notifications", HEALTH_WARNING, NOTIFIER, cause,
			   "nobody is told when a disk fails", fix);
	else
		report_unchecked("notifications", "%s",
				 check.status != 0 ? check.why
						   : "only `" NOTIFIER
						     " --test` shows that the mailer runs and delivers");
	query_free(&check);
}
