/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Lines for syslog, without waiting. syslog(3) blocks while nobody empties /dev/log, and the reader of
 * /dev/log may wait for I/O that waits for this daemon. A line that does not fit is dropped and counted.
 */
#ifndef DAEMON_PORT_SYSLOG_SOCKET_H
#define DAEMON_PORT_SYSLOG_SOCKET_H

#include <stdint.h>
#include <time.h>

struct syslog_socket {
	int fd; /* -1: not connected */
	uint64_t dropped;
	time_t connect_at; /* monotonic clock; no attempt before */
};

#define SYSLOG_SOCKET_PATH "/dev/log"

void syslog_socket_init(struct syslog_socket *log);

/* `priority` is LOG_ERR .. LOG_DEBUG of syslog(3); the facility is LOG_DAEMON. `path` is SYSLOG_SOCKET_PATH,
 * except in tests. One thread at a time. */
void syslog_socket_write(struct syslog_socket *log, const char *path, int priority, const char *line);

void syslog_socket_close(struct syslog_socket *log);

/* How much of the send buffer holds lines that were not read yet. */
unsigned syslog_socket_backlog_percent(const struct syslog_socket *log);

#endif
