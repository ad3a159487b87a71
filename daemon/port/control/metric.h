/* SPDX-License-Identifier: GPL-2.0-or-later */
#ifndef DAEMON_PORT_METRIC_H
#define DAEMON_PORT_METRIC_H

/* A metric whose value is a member of the status: a number, a flag, or the length of an array. A list of them ends
 * with a NULL name. */
struct metric {
	const char *name; /* without "mirrorlogd_" */
	const char *type;
	const char *pointer; /* JSON pointer (RFC 6901) into the status, or into one of its logs */
	const char *help;
};

#endif
