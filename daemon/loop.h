/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The shell around the core: callbacks become events, effects become calls of ports, in the order of the
 * core. */
#ifndef DAEMON_LOOP_H
#define DAEMON_LOOP_H

#include "daemon/core/managed/core.h"
#include "daemon/options.h"

struct loop;

/*
 * Open the control socket and the socket of the kernel. The loop finds out the node id by itself, makes the
 * core, and opens the other ports. `config` is for the core; its node is not read. Once a process, because
 * signals belong to the loop. Returns 0 or a negative errno; the log says why.
 */
int loop_open(const struct options *options, const struct core_config *config, struct loop **ret_loop);

enum loop_end {
	LOOP_STOPPED, /* SIGTERM or SIGINT */
	LOOP_RELOADS, /* SIGHUP: the program that is installed now shall go on */
	LOOP_GAVE_UP, /* the log says why */
};
enum loop_end loop_run(struct loop *loop);

/* Close all ports, then the core. NULL is allowed. */
void loop_close(struct loop *loop);

#endif
