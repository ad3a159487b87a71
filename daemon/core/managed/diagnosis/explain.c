/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/diagnosis/explain.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include "daemon/core/timers.h"

void status_explain(struct status_trouble *trouble, enum status_reason reason, const char *format, ...)
{
	va_list arguments;

	trouble->reason = reason;
	va_start(arguments, format);
	(void)vsnprintf(trouble->text, sizeof(trouble->text), format, arguments);
	va_end(arguments);
}

void status_help(struct status_trouble *trouble, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(trouble->help, sizeof(trouble->help), format, arguments);
	va_end(arguments);
}

void explain_append(char text[STATUS_TEXT_BYTES], const char *format, ...)
{
	size_t used = strlen(text);
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(text + used, STATUS_TEXT_BYTES - used, format, arguments);
	va_end(arguments);
}

/*
 * True if the status needs general advice, because I/O is stopped, has waited long or fails, and the reported
 * problem (`condition`) names no remedy of its own. None is needed without corosync or quorum, because the
 * node's status has the advice for those.
 */
static bool lacks_advice(const struct mirror *mirror, const struct status_mirror *status,
			 struct condition condition)
{
	const struct host *host = mirror_context(mirror)->host;

	return (devices_are_stopped(mirror_devices(mirror)) || status->oldest_wait_ns >= IO_OUTAGE_NS ||
		status->io_errors) &&
	       !condition_has_advice(condition) && host->quorate &&
	       replica_is_member(&host->replica, host->config.node);
}

bool explain(const struct mirror *mirror, struct status_mirror *status, struct condition condition)
{
	condition_describe(mirror_context(mirror), condition, &status->trouble);
	if (lacks_advice(mirror, status, condition))
		status_help(&status->trouble,
			    "look for a slow disk or daemon. On each node: dmesg; journalctl -u mirrorlogd");
	status->state = condition_state(condition.code);
	return true;
}
