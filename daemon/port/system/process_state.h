/* SPDX-License-Identifier: GPL-2.0-or-later */
/* How far another process has come in exiting. */
#ifndef DAEMON_PORT_SYSTEM_PROCESS_STATE_H
#define DAEMON_PORT_SYSTEM_PROCESS_STATE_H

#include <sys/types.h>

enum process_state {
	PROCESS_RUNS,	/* or its state cannot be read */
	PROCESS_KILLED, /* it has a pending SIGKILL, or has just vanished */
	PROCESS_ENDED, /* its first thread has exited. The process remains while another one waits for a disk */
};

enum process_state process_state_of(pid_t pid);

#endif
