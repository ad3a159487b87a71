/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The table helper's only change to a device that it does not own. */
#ifndef DAEMON_TABLES_MULTIPATH_H
#define DAEMON_TABLES_MULTIPATH_H

/*
 * If the map queues I/O and has no working path, let it fail that I/O for a second, and print "failed". The map then queues again,
 * so no setting is left to restore. Does nothing if the map `other`, which may be NULL, has no path either. Returns 0 or a negative errno.
 */
int multipath_fail_queued(const char *name, const char *other);

#endif
