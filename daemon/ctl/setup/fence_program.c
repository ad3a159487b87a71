/* SPDX-License-Identifier: GPL-2.0-or-later */
/* check-setup: the fence program's own check. MIRRORLOGD_PEERS asks it about the other nodes too (protocol/FENCING). */
#include <stdlib.h>
#include <string.h>

#include "daemon/ctl/setup/query.h"
#include "daemon/ctl/setup/setup.h"
#include "daemon/port/system/defaults_file.h"

static void export_peers(struct setup *setup)
{
	char names[NODE_LIST_MAX * NODE_NAME_BYTES + 1] = "";

	FOR_PEERS (peer, setup)
		(void)snprintf(names + strlen(names), sizeof(names) - strlen(names), "%s\n", peer->name);
	(void)setenv("MIRRORLOGD_PEERS", names, 1);
}

static void take_line(struct setup *setup, const char *line)
{
	const char *warning = after_prefix(line, "warning: "), *unchecked = after_prefix(line, "unchecked: ");

	if (unchecked != NULL)
		report_unchecked("fence-program", "%s", unchecked);
	if (warning != NULL)
		report_add("fence-warning", HEALTH_WARNING, warning,
			   report_format("the fence program warns: %s", warning),
			   "fencing may fail when it is needed", "correct that, and test the fencing");
	FOR_PEERS (peer, setup)
		if (after_prefix(line, report_format("cannot fence %s: ", peer->name)) != NULL)
			report_add("unfenced-node", HEALTH_CRITICAL, peer->name,
				   report_format("this node %s", line), UNFENCED_CONSEQUENCE,
				   "configure the fencing of every node on every node; see WITHOUT PACEMAKER "
				   "in mirrorlog(7)");
}

static void report_failure(struct setup *setup, const char *why)
{
	report_add("fence-program", HEALTH_CRITICAL, setup->fence_program,
		   report_format("the fence program %s", why),
		   "this node cannot activate its first mirror, and may be unable to fence",
		   "correct that, or --fence-program; see \"Fencing with a program\" in mirrorlogd(8)");
}

static void run_check(struct setup *setup)
{
	struct query check;

	export_peers(setup);
	/* Under systemd, the program inherits these variables from the daemon. */
	check = QUERY_WITH(DEFAULTS_FILE, setup->fence_program, "check", setup->own->name,
			   report_format("%u", setup->own->id));
	if (check.status == QUERY_NO_ANSWER)
		report_unchecked("fence-program", "%s", check.why);
	else if (check.status != 0)
		report_failure(setup, check.why);
	FOR_LINES (line, check.output)
		take_line(setup, line);
	FOR_LINES (line, check.errors)
		take_line(setup, line);
	query_free(&check);
}

void check_fence_program(struct setup *setup)
{
	if (setup->fencing != FENCING_PROGRAM)
		return;
	if (!program_is_installed(setup->fence_program))
		report_failure(setup, report_format("%s is missing or not executable", setup->fence_program));
	else if (setup->own != NULL)
		run_check(setup);
}
