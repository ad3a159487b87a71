/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/dm/launcher.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/wait.h>
#include <unistd.h>

#include "daemon/port/system/log.h"

/* A request is one packet: the arguments, each with its terminating zero, and these descriptors. The last is optional. */
enum { FD_INPUT, FD_OUTPUT, FD_RESULT, FD_EXTRA, FDS_MAX };

#define TEXT_BYTES    512
#define ARGUMENTS_MAX 8

#define EXIT_TIMEOUT_MS 200

struct packet {
	char text[TEXT_BYTES];
	size_t text_bytes;
	int fds[FDS_MAX];
	size_t fd_count;
};

union control {
	struct cmsghdr header;
	char bytes[CMSG_SPACE(FDS_MAX * sizeof(int))];
};

/* --- in the daemon --- */

struct launcher {
	qb_loop_t *loop;
	const char *program, *name;
	struct child *process; /* NULL: not running */
	int socket;	       /* valid while it runs */
};

struct launcher *launcher_new(qb_loop_t *loop, const char *program, const char *name)
{
	struct launcher *launcher = port_alloc(sizeof(*launcher));

	*launcher = (struct launcher){.loop = loop, .program = program, .name = name};
	return launcher;
}

void launcher_free(struct launcher *launcher)
{
	/* After a reload the next program would not reap it. */
	if (launcher != NULL && launcher->process != NULL) {
		close(launcher->socket);
		child_reap(launcher->process, EXIT_TIMEOUT_MS);
	}
	free(launcher);
}

/* The kernel discards the requests that were still queued. That closes their pipes, so they count as killed. */
static void on_ended(void *context, int status, int number, const char *output)
{
	struct launcher *launcher = context;

	(void)output;
	if (status == CHILD_NOT_RUN)
		log_write(LOG_ERR, "cannot start the table helper: %s", strerror(number));
	close(launcher->socket);
	launcher->process = NULL;
}

static int ensure_running(struct launcher *launcher)
{
	const char *const arguments[] = {launcher->name, LAUNCHER_ARGUMENT, NULL};
	int ends[2];

	if (launcher->process != NULL)
		return 0;
	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0)
		return -errno;
	launcher->socket = ends[0];
	launcher->process = child_run(launcher->loop, &(struct child_request){.program = launcher->program,
									      .arguments = arguments,
									      .extra_fd = ends[1],
									      .is_independent = true,
									      .ended_fn = on_ended,
									      .context = launcher});
	close(ends[1]);
	return 0;
}

static int pack_arguments(const char *const *arguments, struct packet *packet)
{
	for (size_t i = 0; arguments[i] != NULL; i++) {
		size_t size = strlen(arguments[i]) + 1;

		if (i == ARGUMENTS_MAX || size > sizeof(packet->text) - packet->text_bytes)
			return -E2BIG;
		memcpy(packet->text + packet->text_bytes, arguments[i], size);
		packet->text_bytes += size;
	}
	return 0;
}

static int send_packet(int socket, struct packet *packet)
{
	size_t size = packet->fd_count * sizeof(int);
	union control control = {.bytes = {0}};
	struct iovec text = {.iov_base = packet->text, .iov_len = packet->text_bytes};
	const struct msghdr message = {.msg_iov = &text,
				       .msg_iovlen = 1,
				       .msg_control = control.bytes,
				       .msg_controllen = CMSG_SPACE(size)};

	control.header.cmsg_level = SOL_SOCKET;
	control.header.cmsg_type = SCM_RIGHTS;
	control.header.cmsg_len = CMSG_LEN(size);
	memcpy(CMSG_DATA(&control.header), packet->fds, size);
	return sendmsg(socket, &message, MSG_DONTWAIT | MSG_NOSIGNAL) < 0 ? -errno : 0;
}

int launcher_start(void *context, const struct child_request *request, int input, int output)
{
	struct launcher *launcher = context;
	struct packet packet = {.fds = {[FD_INPUT] = input,
					[FD_OUTPUT] = output,
					[FD_EXTRA] = request->extra_fd},
				.fd_count = request->extra_fd >= 0 ? FDS_MAX : FD_EXTRA};
	int result[2], error = pack_arguments(request->arguments, &packet);

	if (error == 0)
		error = ensure_running(launcher);
	if (error != 0)
		return error;
	if (pipe2(result, O_CLOEXEC) != 0)
		return -errno;
	packet.fds[FD_RESULT] = result[1];
	error = send_packet(launcher->socket, &packet);
	close(result[1]);
	if (error == 0)
		return result[0];
	close(result[0]);
	return error;
}

/* --- in the launcher --- */

/* Returns false if the daemon has ended. What it has queued is then dropped, because its successor may have other plans. */
static bool await_packet(int socket)
{
	struct pollfd daemon = {.fd = socket, .events = POLLIN};

	while (poll(&daemon, 1, -1) < 0 && errno == EINTR)
		;
	return daemon.revents == POLLIN;
}

static int receive_packet(int socket, struct packet *ret_packet)
{
	union control control;
	struct iovec text = {.iov_base = ret_packet->text, .iov_len = sizeof(ret_packet->text)};
	struct msghdr message = {.msg_iov = &text,
				 .msg_iovlen = 1,
				 .msg_control = control.bytes,
				 .msg_controllen = sizeof(control.bytes)};
	ssize_t size = recvmsg(socket, &message, MSG_CMSG_CLOEXEC);

	if (size < 0)
		return -errno;
	if (size == 0 || ret_packet->text[size - 1] != '\0' ||
	    (message.msg_flags & (MSG_TRUNC | MSG_CTRUNC)) != 0 || CMSG_FIRSTHDR(&message) == NULL ||
	    control.header.cmsg_len < CMSG_LEN(FD_EXTRA * sizeof(int)))
		return -EBADMSG;
	ret_packet->text_bytes = (size_t)size;
	ret_packet->fd_count = (control.header.cmsg_len - CMSG_LEN(0)) / sizeof(int);
	memcpy(ret_packet->fds, CMSG_DATA(&control.header), ret_packet->fd_count * sizeof(int));
	return 0;
}

/* Nobody reads it if the daemon has ended. SIGPIPE is ignored. */
static void report(const struct packet *packet, int result)
{
	(void)!write(packet->fds[FD_RESULT], &result, sizeof(result));
}

/* The socket is closed in any case, so that requests cannot be queued for a launcher that has died. */
[[noreturn]] static void run_request(struct packet *packet, int (*main_fn)(char *argv[]))
{
	char *argv[ARGUMENTS_MAX + 1] = {NULL};
	int status;

	for (size_t i = 0, at = 0; i < ARGUMENTS_MAX && at < packet->text_bytes; at += strlen(argv[i++]) + 1)
		argv[i] = packet->text + at;
	(void)dup2(packet->fds[FD_INPUT], STDIN_FILENO);
	(void)dup2(packet->fds[FD_OUTPUT], STDOUT_FILENO);
	close(CHILD_EXTRA_FD);
	if (packet->fd_count > FD_EXTRA)
		(void)dup2(packet->fds[FD_EXTRA], CHILD_EXTRA_FD);
	status = main_fn(argv);
	(void)fflush(stdout);
	/* The daemon may want the lock for the next helper before this one has exited. */
	if (packet->fd_count > FD_EXTRA)
		(void)flock(packet->fds[FD_EXTRA], LOCK_UN);
	report(packet, status);
	exit(status);
}

static int serve_request(int (*main_fn)(char *argv[]))
{
	struct packet packet = {.fd_count = 0};
	int error = receive_packet(CHILD_EXTRA_FD, &packet);
	pid_t process;

	if (error != 0)
		return error;
	process = fork();
	if (process == 0)
		run_request(&packet, main_fn);
	if (process < 0)
		report(&packet, -errno);
	for (size_t i = 0; i < packet.fd_count; i++)
		close(packet.fds[i]);
	return 0;
}

int launcher_serve(int (*main_fn)(char *argv[]))
{
	int error = 0;

	/* The kernel then reaps the processes, and wait(2) returns when none is left. */
	(void)signal(SIGCHLD, SIG_IGN);
	(void)signal(SIGPIPE, SIG_IGN);
	while (error == 0 && await_packet(CHILD_EXTRA_FD))
		error = serve_request(main_fn);
	close(CHILD_EXTRA_FD);
	while (wait(NULL) >= 0 || errno == EINTR)
		;
	return error;
}
