/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/setup/units.h"

#include <string.h>

#include "common/shell_word.h"
#include "daemon/ctl/setup/advice.h"
#include "daemon/ctl/setup/query.h"

/* The exit status does not tell: in a chroot, it is 0 for is-active. */
bool unit_is(const char *question, const char *unit, const char *beginning, bool if_unknown)
{
	struct query answer = QUERY("systemctl", question, unit);
	bool matches = after_prefix(answer.output, beginning) != NULL;

	if (answer.status == QUERY_NO_ANSWER) {
		report_unchecked("systemd", "%s: %s", unit, answer.why);
		matches = if_unknown;
	}
	query_free(&answer);
	return matches;
}

static void check_unit(const char *name, const char *instance)
{
	const char *unit = report_format("mirrorlog@%s.service", instance), *help;

	if (unit_is("is-enabled", unit, "enabled", false))
		help = report_format("systemctl disable %s", shell_word(unit, "UNIT").text);
	else if (unit_is("is-active", unit, "activ", false)) /* also "activating" */
		help = report_format("%s && systemctl stop %s && %s",
				     advise("pcs node standby --wait", "crm --wait node standby"),
				     shell_word(unit, "UNIT").text,
				     advise("pcs node unstandby", "crm node online"));
	else
		return;
	report_add("managed-twice", HEALTH_CRITICAL, name,
		   report_format("both Pacemaker and systemd manage the mirror %s", name),
		   "systemd activates and deactivates it without Pacemaker, which can get the node fenced",
		   help);
}

/* A unit works with the plain word and with the escaped one. systemctl escapes all but hyphens itself. */
void check_mirror_units(const char *name, const char *word)
{
	struct query escaped;

	check_unit(name, word);
	if (strchr(word, '-') == NULL)
		return;
	escaped = QUERY("systemd-escape", "--", word);
	if (escaped.status == 0)
		check_unit(name, escaped.output);
	query_free(&escaped);
}

void check_service_unit(const char *unit)
{
	if (unit_is("is-enabled", unit, "enabled", false))
		report_add("managed-twice", HEALTH_WARNING, unit,
			   report_format("both Pacemaker and systemd start %s", unit),
			   "each node starts it at boot, without the mirror",
			   report_format("systemctl disable %s", shell_word(unit, "UNIT").text));
}
