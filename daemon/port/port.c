/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/port.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Enough for the daemon's functions and those of its libraries. */
#define THREAD_STACK_BYTES ((size_t)256 * 1024)

void *port_alloc(size_t size_bytes)
{
	void *memory = calloc(1, size_bytes);

	if (memory == NULL) {
		fputs("out of memory\n", stderr);
		abort();
	}
	return memory;
}

int port_thread_start(void *(*run_fn)(void *argument), void *argument, pthread_t *ret_thread)
{
	sigset_t all, before;
	pthread_attr_t attributes;
	int error;

	pthread_attr_init(&attributes);
	pthread_attr_setstacksize(&attributes, THREAD_STACK_BYTES);
	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	error = pthread_create(ret_thread, &attributes, run_fn, argument);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	pthread_attr_destroy(&attributes);
	return -error;
}

static void add_control(struct msghdr *message, int type, const void *data, size_t size)
{
	struct cmsghdr *header = (void *)((char *)message->msg_control + message->msg_controllen);

	*header = (struct cmsghdr){.cmsg_len = CMSG_LEN(size), .cmsg_level = SOL_SOCKET, .cmsg_type = type};
	memcpy(CMSG_DATA(header), data, size);
	message->msg_controllen += CMSG_SPACE(size);
}

ssize_t port_send_fd(int socket, const struct msghdr *message, int fd, pid_t sender)
{
	const struct ucred credentials = {.pid = sender, .uid = getuid(), .gid = getgid()};
	union {
		char bytes[CMSG_SPACE(sizeof(fd)) + CMSG_SPACE(sizeof(credentials))];
		struct cmsghdr header;
	} room = {0};
	struct msghdr whole = *message;

	whole.msg_control = room.bytes;
	if (fd >= 0)
		add_control(&whole, SCM_RIGHTS, &fd, sizeof(fd));
	if (sender != 0)
		add_control(&whole, SCM_CREDENTIALS, &credentials, sizeof(credentials));
	return sendmsg(socket, &whole, MSG_NOSIGNAL);
}
