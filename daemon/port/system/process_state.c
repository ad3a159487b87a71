/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/system/process_state.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define STATE	"State:\t"
#define PENDING "ShdPnd:\t"

enum process_state process_state_of(pid_t pid)
{
	enum process_state state = PROCESS_RUNS;
	char path[64], line[256];
	FILE *file;

	if (pid <= 0)
		return PROCESS_RUNS;
	(void)snprintf(path, sizeof(path), "/proc/%d/status", (int)pid);
	file = fopen(path, "re");
	while (file != NULL && state == PROCESS_RUNS && fgets(line, sizeof(line), file) != NULL) {
		if (strncmp(line, STATE "Z", strlen(STATE) + 1) == 0 ||
		    strncmp(line, STATE "X", strlen(STATE) + 1) == 0)
			state = PROCESS_ENDED;
		else if (strncmp(line, PENDING, strlen(PENDING)) == 0 &&
			 (strtoull(line + strlen(PENDING), NULL, 16) >> (SIGKILL - 1) & 1) != 0)
			state = PROCESS_KILLED;
	}
	if (file != NULL)
		(void)fclose(file);
	return kill(pid, 0) != 0 && errno == ESRCH ? PROCESS_KILLED : state;
}
