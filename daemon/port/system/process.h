/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The daemon's process: memory locking, OOM score, daemonizing, run directory and re-execution. */
#ifndef DAEMON_PORT_SYSTEM_PROCESS_H
#define DAEMON_PORT_SYSTEM_PROCESS_H

#include <sys/types.h>

/*
 * Protect the daemon, because the I/O of the host waits for it: all code and data stay in memory (about 5 MiB
 * more than without), memory that is mapped later stays from its first use, no allocation waits for I/O
 * (PR_SET_IO_FLUSHER, inherited by threads that start later), the OOM killer spares the process, and the
 * calling thread has real-time priority. Call it after process_daemonize(). A step that fails is logged and skipped.
 */
void process_protect(void);

/* Open /dev/null in place of each of stdin, stdout and stderr that the caller has closed. Otherwise a file that is
 * opened later would get that number and receive log output. Returns 0 or a negative errno. */
int process_standard_fds_fill(void);

/*
 * Go to the background. Returns in the child only: it leads a session, has the parent's stdin, stdout and
 * stderr, and no other descriptor. Call it before threads and file locks exist, because fork(2) keeps
 * neither. Returns 0 or a negative errno.
 *
 * The parent waits. It exits when the child calls process_ready() (status 0) or process_failed() (that
 * status), or dies (status 1).
 */
int process_daemonize(void);

/* Report that startup is complete. If a parent waits in process_daemonize(), it exits, and stdin, stdout and
 * stderr are redirected to /dev/null. Also notifies the service manager. Call it once. */
void process_ready(void);

/* End the parent of process_daemonize() with `status`. The caller exits too. */
void process_failed(int status);

/*
 * Check the run directory, and create it if needed (mode 0700). Its permissions protect the sockets and
 * locks in it. Returns 0; -EPERM: it belongs to another user, or others may write to it; or another
 * negative errno.
 */
int process_run_dir_check(const char *path);

/*
 * Execute another program in place of the daemon. Returns only on failure, with errno set.
 *
 * execv(2) waits for all threads, and a thread that is blocked on a hung disk never exits. In that case the
 * program starts in a new process, whose ID is written to `pid_file`, and this process exits.
 */
void process_become(const char *path, char *argv[], const char *pid_file);

/* Before this process exits for a reload: the file names the one that continues, until that has locked it. */
void process_name_successor(const char *pid_file, pid_t pid);

#endif
