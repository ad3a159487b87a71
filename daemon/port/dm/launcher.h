/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A fork server for table helpers. Forking the daemon and executing the helper costs many times as much as a table change, and
 * after a fault all mirrors need several helpers at once. So the daemon executes one helper, the launcher, which forks the others.
 *
 * Each request still has a new process, so one that hangs delays no other. The launcher itself never calls device-mapper. It
 * ends after the daemon and the last of its processes, which rely on the pages that it has locked (hazard K15).
 */
#ifndef DAEMON_PORT_LAUNCHER_H
#define DAEMON_PORT_LAUNCHER_H

#include "daemon/port/system/child.h"

/* argv[1] of the launcher. */
#define LAUNCHER_ARGUMENT "launcher"

/* --- in the daemon --- */

struct launcher;

/* `program` is executed at the first request, and again after it has died. `name` is argv[0]. Both are borrowed. */
struct launcher *launcher_new(qb_loop_t *loop, const char *program, const char *name);

/* NULL is allowed. */
void launcher_free(struct launcher *launcher);

/* The delegate_fn of an independent child that runs the launcher's program. It never waits, and fails if the queue is full. */
int launcher_start(void *launcher, const struct child_request *request, int input, int output);

/* --- in the launcher --- */

/* Call main_fn in a new process for each request, until the daemon has ended, and wait for them. Returns 0 or a negative errno. */
int launcher_serve(int (*main_fn)(char *argv[]));

#endif
