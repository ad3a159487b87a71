/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/system/service_manager.h"

#include <errno.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "config.h"
#include "daemon/port/port.h"
#include "common/printable.h"
#include "daemon/port/system/log.h"

#ifdef HAVE_SYSTEMD
#include <systemd/sd-daemon.h>
#endif

static struct {
	qb_loop_t *loop; /* runs the watchdog timer; NULL: no watchdog */
	qb_loop_timer_handle watchdog_timer;
	uint64_t watchdog_interval_ns;
	bool ready_missed; /* READY=1 was not delivered; the watchdog timer repeats it */
	bool fd_is_stored; /* the descriptor came from the service manager, which still has it */
	pid_t main_pid;	   /* 0: this process */
} manager;

/*
 * Send a datagram as sd_notify(3) does, with the descriptor `fd` unless it is -1. sd_notify(3) blocks if the
 * service manager does not read, and the service manager may be waiting for I/O that depends on this daemon.
 * Returns false if the datagram was not delivered.
 */
static bool notify(const char *state, int fd)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	struct iovec part = {.iov_base = (void *)(uintptr_t)state, .iov_len = strlen(state)};
	struct msghdr message = {.msg_name = &address, .msg_iov = &part, .msg_iovlen = 1};
	const char *path = getenv("NOTIFY_SOCKET");
	size_t length = path == NULL ? 0 : strlen(path);
	ssize_t sent;
	int socket_fd;

	if (length == 0 || length >= sizeof(address.sun_path))
		return false;
	memcpy(address.sun_path, path, length);
	if (path[0] == '@')
		address.sun_path[0] = '\0';
	message.msg_namelen = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + length);
	socket_fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (socket_fd < 0)
		return false;
	sent = port_send_fd(socket_fd, &message, fd, manager.main_pid);
	close(socket_fd);
	return sent >= 0;
}

void service_manager_ready(void)
{
	manager.ready_missed = !notify("READY=1", -1);
}

void service_manager_set_status(const char *text)
{
	static char last_sent[256];
	char state[sizeof(last_sent)] = "STATUS=";

	/* A newline would begin another assignment. */
	(void)printable(text, state + strlen(state), sizeof(state) - strlen(state));
	if (strcmp(state, last_sent) == 0)
		return;
	memcpy(last_sent, state, sizeof(last_sent));
	(void)notify(state, -1);
}

void service_manager_stopping(void)
{
	(void)notify("STOPPING=1", -1);
}

static void take_over_variable(const char *name)
{
	const char *value = getenv(name);
	char own[16];

	(void)snprintf(own, sizeof(own), "%d", (int)getpid());
	if (value != NULL && strtol(value, NULL, 10) == manager.main_pid)
		(void)setenv(name, own, 1);
}

void service_manager_speak_for(pid_t main_pid)
{
	manager.main_pid = main_pid;
	take_over_variable("LISTEN_PID");
	/* From systemd 259 on this identifies the main process too. Without it, sd_listen_fds(3) checks only the PID. */
	(void)unsetenv("LISTEN_PIDFDID");
	take_over_variable("WATCHDOG_PID");
}

void service_manager_drop_fds(void)
{
	(void)close_range(STDERR_FILENO + 1, ~0u, 0);
	(void)unsetenv("LISTEN_PID");
}

#ifdef HAVE_SYSTEMD
static uint64_t watchdog_timeout_us(void)
{
	uint64_t timeout_us = 0;

	return sd_watchdog_enabled(0, &timeout_us) > 0 ? timeout_us : 0;
}

bool service_manager_store_fd(const char *name, int fd)
{
	char state[128];

	if (manager.fd_is_stored)
		return true;
	/* FDPOLL=0, or the service manager would drop a socket that has an error to report. */
	(void)snprintf(state, sizeof(state), "FDSTORE=1\nFDNAME=%s\nFDPOLL=0", name);
	return notify(state, fd);
}

void service_manager_remove_fd(const char *name)
{
	char state[128];

	(void)snprintf(state, sizeof(state), "FDSTOREREMOVE=1\nFDNAME=%s", name);
	(void)notify(state, -1);
}

int service_manager_take_fd(const char *name)
{
	char **names = NULL;
	int count = sd_listen_fds_with_names(1, &names), found = -ENOENT;

	for (int i = 0; i < count; i++) {
		if (found < 0 && strcmp(names[i], name) == 0)
			found = SD_LISTEN_FDS_START + i;
		else
			close(SD_LISTEN_FDS_START + i);
		free(names[i]);
	}
	free(names);
	manager.fd_is_stored = found >= 0;
	return found;
}
#else
static uint64_t watchdog_timeout_us(void)
{
	return 0;
}

bool service_manager_store_fd(const char *name, int fd)
{
	(void)name;
	(void)fd;
	return false;
}

void service_manager_remove_fd(const char *name)
{
	(void)name;
}

int service_manager_take_fd(const char *name)
{
	(void)name;
	return -ENOENT;
}
#endif

static void ping_watchdog(void *data)
{
	int error;

	(void)data;
	if (manager.ready_missed)
		manager.ready_missed = !notify("READY=1", -1);
	(void)notify("WATCHDOG=1", -1);
	/* High priority, so that a busy loop is not mistaken for a hung one. */
	error = qb_loop_timer_add(manager.loop, QB_LOOP_HIGH, manager.watchdog_interval_ns, NULL,
				  ping_watchdog, &manager.watchdog_timer);
	if (error != 0)
		log_write(LOG_ERR, "no timer for the watchdog, which will end this daemon: %s",
			  strerror(-error));
}

void service_manager_start_watchdog(qb_loop_t *loop)
{
	uint64_t timeout_us = watchdog_timeout_us();

	if (timeout_us == 0 || manager.loop != NULL)
		return;
	manager.loop = loop;
	/* A third, so that one late ping does no harm. */
	manager.watchdog_interval_ns = timeout_us * 1000 / 3;
	ping_watchdog(NULL);
}

void service_manager_stop_watchdog(void)
{
	if (manager.loop == NULL)
		return;
	(void)qb_loop_timer_del(manager.loop, manager.watchdog_timer);
	manager.loop = NULL;
}
