/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/system/shutdown_watch.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/reboot.h>

#include "daemon/port/system/file.h"

#define TEXT_BYTES 8192
#define BLOCKED	   "\nState:\tD"
#define SLEEPS	   "\nvoluntary_ctxt_switches:"

/* The text ends with at least two null bytes, and is empty after an error. */
static void read_entry(const struct shutdown_watch *watch, const char *name, char ret_text[TEXT_BYTES])
{
	char path[PATH_MAX];

	memset(ret_text, 0, TEXT_BYTES);
	(void)snprintf(path, sizeof(path), "%s/%s", watch->process, name);
	(void)file_read(path, ret_text, TEXT_BYTES - 2);
}

/* Returns false unless the process is systemd-shutdown. Its kexec becomes an ordinary reboot, and on a host it exits by powering off. */
static bool read_command(const struct shutdown_watch *watch, int *ret_command)
{
	char arguments[TEXT_BYTES];
	const char *verb;

	read_entry(watch, "cmdline", arguments);
	verb = arguments + strlen(arguments) + 1;
	*ret_command = strcmp(verb, "poweroff") == 0 || strcmp(verb, "exit") == 0 ? RB_POWER_OFF
		       : strcmp(verb, "halt") == 0				  ? (int)RB_HALT_SYSTEM
										  : RB_AUTOBOOT;
	return strcmp(basename(arguments), "systemd-shutdown") == 0;
}

/*
 * Waits with a timeout are interruptible, and work on many devices has many sleeps. One new sleep is no progress, because the block
 * layer wakes a waiting task now and then, to keep it from being reported as hung.
 */
static bool is_blocked(struct shutdown_watch *watch)
{
	const unsigned long long before = watch->sleeps;
	char status[TEXT_BYTES];
	const char *sleeps;

	read_entry(watch, "status", status);
	sleeps = strstr(status, SLEEPS);
	if (sleeps == NULL)
		return false;
	watch->sleeps = strtoull(sleeps + strlen(SLEEPS), NULL, 10);
	return strstr(status, BLOCKED) != NULL && watch->sleeps - before <= 1;
}

static unsigned long long kib_of(const char *meminfo, const char *key)
{
	const char *line = strstr(meminfo, key);

	return line == NULL ? 0 : strtoull(line + strlen(key), NULL, 10);
}

/* One long wait for slow disks is no hang while the cache is being written. systemd judges its own sync in the same way. */
static bool has_written(struct shutdown_watch *watch)
{
	const unsigned long long before = watch->unwritten_kib;
	char text[TEXT_BYTES] = "";

	(void)file_read(watch->meminfo, text, TEXT_BYTES - 1);
	watch->unwritten_kib = kib_of(text, "\nDirty:") + kib_of(text, "\nWriteback:");
	return watch->unwritten_kib < before;
}

bool shutdown_watch_poll(struct shutdown_watch *watch, int *ret_command)
{
	if (read_command(watch, ret_command) && is_blocked(watch) && !has_written(watch))
		watch->blocked_polls++;
	else
		watch->blocked_polls = 0;
	return watch->blocked_polls >= SHUTDOWN_STUCK_POLLS;
}
