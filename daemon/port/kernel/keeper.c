/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/kernel/keeper.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/reboot.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "daemon/port/port.h"
#include "daemon/port/system/file.h"
#include "daemon/port/system/log.h"
#include "daemon/port/system/service_manager.h"
#include "daemon/port/system/shutdown_watch.h"

/* The name of the descriptor in the store of the service manager. */
#define STORED_NAME "kernel"

/* A client that is killed or stopped must not hold up the next one. A busy keeper is worth waiting for: without it a mirror may
 * have to be copied. */
#define CLIENT_PATIENCE_S 1
#define KEEPER_PATIENCE_S 5

/* --- the keeper --- */

static bool kept_send(int client, int kept)
{
	char byte = 0;
	struct iovec part = {.iov_base = &byte, .iov_len = 1};
	struct msghdr message = {.msg_iov = &part, .msg_iovlen = 1};

	return port_send_fd(client, &message, kept, 0) == 1;
}

static void patience_set(int fd, time_t seconds)
{
	const struct timeval patience = {.tv_sec = seconds};

	(void)setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience));
	(void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof(patience));
}

/* Nothing is synced, because that would hang too. The kernel still flushes the caches of the disks. */
static void end_stuck_shutdown(struct shutdown_watch *watch)
{
	static const char message[] =
	    "<3>mirrorlogd: the shutdown is stuck on a device, and continues without it\n";
	int command;

	if (!shutdown_watch_poll(watch, &command))
		return;
	(void)file_write("/dev/kmsg", 0, message, sizeof(message) - 1);
	(void)reboot(command);
}

int keeper_main(void)
{
	struct shutdown_watch watch = {.process = "/proc/1", .meminfo = "/proc/meminfo"};
	const int kept = STDIN_FILENO, listener = STDOUT_FILENO;
	bool asked_to_end = false;
	sigset_t none;

	(void)sigemptyset(&none);
	(void)sigprocmask(SIG_SETMASK, &none, NULL);
	if (chdir("/") != 0)
		return EXIT_FAILURE;
	(void)prctl(PR_SET_NAME, &KEEPER_NAME[1]);
	(void)mlockall(MCL_CURRENT);
	patience_set(listener, SHUTDOWN_POLL_S);
	while (!asked_to_end) {
		int client = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
		char byte;

		if (client < 0) {
			if (errno == EAGAIN)
				end_stuck_shutdown(&watch);
			else if (errno != EINTR && errno != ECONNABORTED)
				return EXIT_FAILURE;
			continue;
		}
		patience_set(client, CLIENT_PATIENCE_S);
		asked_to_end = kept_send(client, kept) && recv(client, &byte, 1, 0) == 1;
		close(client);
	}
	return EXIT_SUCCESS;
}

/* --- the daemon --- */

static int address_make(const char *run_dir, struct sockaddr_un *ret_address)
{
	*ret_address = (struct sockaddr_un){.sun_family = AF_UNIX};
	return snprintf(ret_address->sun_path, sizeof(ret_address->sun_path), "%s/keeper.sock", run_dir) <
		       (int)sizeof(ret_address->sun_path)
		   ? 0
		   : -ENAMETOOLONG;
}

/* Returns the descriptor or a negative errno. */
static int kept_receive(int from)
{
	union {
		struct cmsghdr header;
		char bytes[CMSG_SPACE(sizeof(int))];
	} room;
	char byte;
	struct iovec part = {.iov_base = &byte, .iov_len = 1};
	struct msghdr message = {.msg_iov = &part,
				 .msg_iovlen = 1,
				 .msg_control = room.bytes,
				 .msg_controllen = sizeof(room.bytes)};
	const struct cmsghdr *header;
	int fd;

	if (recvmsg(from, &message, MSG_CMSG_CLOEXEC) < 0)
		return -errno;
	header = CMSG_FIRSTHDR(&message);
	if (header == NULL || header->cmsg_type != SCM_RIGHTS || header->cmsg_len != CMSG_LEN(sizeof(fd)))
		return -EBADMSG;
	memcpy(&fd, CMSG_DATA(header), sizeof(fd));
	return fd;
}

/* Connect and receive the socket. Returns the connection or a negative errno. */
static int keeper_ask(const char *run_dir, int *ret_kept)
{
	struct sockaddr_un address;
	int fd, error = address_make(run_dir, &address);

	if (error != 0)
		return error;
	fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
	if (fd < 0)
		return -errno;
	patience_set(fd, KEEPER_PATIENCE_S);
	if (connect(fd, (const struct sockaddr *)&address, sizeof(address)) != 0)
		error = -errno;
	else
		*ret_kept = kept_receive(fd);
	if (error == 0 && *ret_kept < 0)
		error = *ret_kept;
	if (error == 0)
		return fd;
	close(fd);
	return error;
}

static bool are_equal(int a, int b)
{
	struct stat status_a, status_b;

	return fstat(a, &status_a) == 0 && fstat(b, &status_b) == 0 && status_a.st_dev == status_b.st_dev &&
	       status_a.st_ino == status_b.st_ino;
}

/* Does a keeper have this socket? One that was too slow to hand its own over ends: what waits there since then was answered
 * long ago, and the next daemon must not take it for new. */
static bool keeper_has(const char *run_dir, int fd)
{
	int kept, connection = keeper_ask(run_dir, &kept);
	bool same;

	if (connection < 0)
		return false;
	same = are_equal(kept, fd);
	if (!same)
		(void)send(connection, "", 1, MSG_NOSIGNAL);
	close(kept);
	close(connection);
	return same;
}

static int listener_open(const char *run_dir)
{
	struct sockaddr_un address;
	int fd, error = address_make(run_dir, &address);

	if (error != 0)
		return error;
	fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
	if (fd < 0)
		return -errno;
	(void)unlink(address.sun_path);
	if (bind(fd, (const struct sockaddr *)&address, sizeof(address)) == 0 && listen(fd, 8) == 0)
		return fd;
	error = -errno;
	close(fd);
	return error;
}

/* In the new process, where no signal may run the daemon's handlers. keeper_main() unblocks them. */
[[noreturn]] static void keeper_run(int kept, int listener)
{
	char name[] = KEEPER_NAME, *arguments[] = {name, NULL};
	int null = open("/dev/null", O_WRONLY | O_CLOEXEC);

	if (dup2(kept, STDIN_FILENO) >= 0 && dup2(listener, STDOUT_FILENO) >= 0 &&
	    dup2(null, STDERR_FILENO) >= 0) {
		(void)close_range(STDERR_FILENO + 1, ~0u, 0);
		(void)setsid();
		(void)execv("/proc/self/exe", arguments);
	}
	_exit(EXIT_FAILURE);
}

/* Not posix_spawn(3), which waits until the program has been read: its disk may hang. */
static int keeper_fork(int kept, int listener)
{
	sigset_t all, before;
	pid_t child;
	int error, status;

	(void)sigfillset(&all);
	(void)pthread_sigmask(SIG_SETMASK, &all, &before);
	child = fork();
	error = child < 0 ? -errno : 0;
	if (child == 0) {
		/* Not our child, because the program that runs here after a reload would not wait for its end. */
		child = fork();
		if (child == 0)
			keeper_run(kept, listener);
		_exit(child < 0 ? EXIT_FAILURE : EXIT_SUCCESS);
	}
	if (error == 0 && (waitpid(child, &status, 0) < 0 || status != 0))
		error = -EAGAIN;
	(void)pthread_sigmask(SIG_SETMASK, &before, NULL);
	return error;
}

static void keeper_start(const char *run_dir, int fd)
{
	int listener, error;

	if (keeper_has(run_dir, fd))
		return;
	listener = listener_open(run_dir);
	error = listener < 0 ? listener : keeper_fork(fd, listener);
	if (listener >= 0)
		close(listener);
	if (error != 0)
		log_write(LOG_ERR,
			  "cannot keep the netlink socket open while no daemon runs, so mirrors may need a "
			  "resync after a daemon crash: %s",
			  strerror(-error));
}

static void keeper_stop(const char *run_dir)
{
	struct sockaddr_un address;
	int kept, connection = keeper_ask(run_dir, &kept);

	if (connection < 0)
		return;
	(void)send(connection, "", 1, MSG_NOSIGNAL);
	close(kept);
	close(connection);
	(void)address_make(run_dir, &address);
	(void)unlink(address.sun_path);
}

int keeper_take(const char *run_dir)
{
	int kept = service_manager_take_fd(STORED_NAME), connection;

	if (kept >= 0)
		return kept;
	connection = keeper_ask(run_dir, &kept);
	if (connection < 0)
		return connection;
	close(connection);
	return kept;
}

void keeper_keep(const char *run_dir, int fd)
{
	(void)service_manager_store_fd(STORED_NAME, fd);
	keeper_start(run_dir, fd);
}

void keeper_leave(const char *run_dir, int fd)
{
	keeper_start(run_dir, fd);
	service_manager_remove_fd(STORED_NAME);
}

void keeper_end(const char *run_dir)
{
	service_manager_remove_fd(STORED_NAME);
	keeper_stop(run_dir);
}
