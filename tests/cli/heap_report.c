/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A library for LD_PRELOAD. Whenever the program accepts a connection, it writes the bytes of its heap in use to /run/heap. */
#include <fcntl.h>
#include <malloc.h>
#include <stdio.h>
#include <sys/syscall.h>
#include <unistd.h>

int accept4(int socket, void *address, void *size, int flags);

int accept4(int socket, void *address, void *size, int flags)
{
	const struct mallinfo2 heap = mallinfo2();
	int fd = open("/run/heap", O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

	if (fd >= 0) {
		dprintf(fd, "%20zu\n", heap.uordblks + heap.hblkhd);
		close(fd);
	}
	return (int)syscall(SYS_accept4, socket, address, size, flags);
}
