/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The table helper's query for the state of a managed mirror. It changes no device. */
#ifndef DAEMON_TABLES_QUERY_H
#define DAEMON_TABLES_QUERY_H

/*
 * Print the kernel's health letter of each leg, from NAME:logged and NAME:direct, by index: two to four characters, with "-" for an
 * index that the table lacks. If NAME:read is a mirror, a space and two letters follow: that of its first device, and one for all
 * the others, which is "R" once each has failed a read. Prints nothing if there is no such mirror. Returns 0 or a negative errno.
 */
int query_health(const char *name);

#endif
