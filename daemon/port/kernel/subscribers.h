/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Finds the sockets of other programs that subscribe to the kernel's log requests (hazard K21). */
#ifndef DAEMON_PORT_KERNEL_SUBSCRIBERS_H
#define DAEMON_PORT_KERNEL_SUBSCRIBERS_H

#include <stdint.h>
#include <sys/types.h>

#define SERVICE_MANAGER_PID 1

struct subscribers {
	unsigned count;
	uint64_t drops;	 /* requests that did not fit into their buffers */
	uint64_t inodes; /* the sum over all subscribed sockets, which changes when one comes or goes */
	unsigned stale;	 /* sockets that a previous daemon has left; not part of `count` */
	/* A process that holds one of them; `pid` is 0 if none was found. `name` may contain any byte. */
	pid_t pid;
	int fd;
	uint64_t held_inode;
	uid_t uid; /* of the socket's creator */
	char name[16];
};

/*
 * Update `subscribers`, which begins zeroed, from the proc file system at `proc`. `own_inode` is the daemon's socket, which the
 * keeper or the service manager holds too. May read the descriptors of all processes, so it is not for the loop's thread.
 */
void subscribers_update(const char *proc, uint64_t own_inode, struct subscribers *subscribers);

#endif
