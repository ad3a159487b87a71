/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/aborts/abort_limit.h"

#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/shell_word.h"
#include "daemon/port/kernel/keeper.h"
#include "daemon/port/system/abort_file.h"
#include "daemon/port/system/clock.h"
#include "daemon/port/system/log.h"
#include "daemon/port/system/state_file.h"

#define ABORTS_MAX     5
#define LOAD_TIMEOUT_S 2

static void *load(void *state_dir)
{
	static struct abort_file stored;

	(void)abort_file_read(state_dir, &stored);
	return &stored;
}

/* A state directory that hangs must not prevent the start. */
static void restore_refusal(const struct options *options, struct abort_file *aborts)
{
	const struct timespec end = clock_deadline(CLOCK_REALTIME, LOAD_TIMEOUT_S * NS_PER_S);
	pthread_t thread;
	void *stored;

	if (port_thread_start(load, (char *)options->state_dir, &thread) != 0)
		return;
	if (pthread_timedjoin_np(thread, &stored, &end) != 0) {
		(void)pthread_detach(thread);
	} else if (abort_file_has_refusal(stored)) {
		*aborts = *(struct abort_file *)stored;
		abort_file_append(options->run_dir, aborts->last_text);
	}
}

/* systemd closes the socket of a service that has failed, and the kernel would then fail its requests (hazard K2). */
static void refuse(const char *run_dir, const char *refusal)
{
	int fd = keeper_take(run_dir);

	if (fd >= 0) {
		keeper_leave(run_dir, fd);
		close(fd);
	}
	log_write(LOG_CRIT, "%s", refusal);
}

/* The command removes the stored file first, because a start in between would restore the other from it. */
static void give_up(const struct options *options, const struct abort_file *aborts)
{
	char refusal[ABORT_TEXT_BYTES], line[ABORT_LINE_BYTES];
	int error;

	(void)snprintf(refusal, sizeof(refusal),
		       ABORT_REFUSAL
		       " after %u aborts, so writes to its mirrors wait. Last cause: %.200s. "
		       "Next: rm -f %.300s/" ABORT_FILE " %.200s/" ABORT_FILE
		       "; then pcs resource cleanup, or without Pacemaker: systemctl start mirrorlogd",
		       aborts->lines, aborts->last_text, shell_word(options->state_dir, "STATE-DIR").text,
		       shell_word(options->run_dir, "RUN-DIR").text);
	refuse(options->run_dir, refusal);
	abort_file_append(options->run_dir, refusal);
	abort_file_format(refusal, line);
	error = state_file_write(options->state_dir, ABORT_FILE, line, strlen(line));
	if (error != 0)
		log_write(LOG_WARNING,
			  "cannot write %s/" ABORT_FILE ", so the daemon may start after a reboot: %s",
			  options->state_dir, strerror(-error));
}

bool abort_limit_admit(const struct options *options)
{
	struct abort_file aborts;

	if (!abort_file_read(options->run_dir, &aborts))
		restore_refusal(options, &aborts);
	if (abort_file_has_refusal(&aborts)) {
		refuse(options->run_dir, aborts.last_text);
		return false;
	}
	if (aborts.lines >= ABORTS_MAX) {
		give_up(options, &aborts);
		return false;
	}
	abort_file_prepare(options->run_dir);
	if (aborts.lines > 0)
		log_write(
		    LOG_WARNING,
		    "aborts in the last %d minutes: %u. After %d the daemon refuses to start. Last cause: %s",
		    ABORT_WINDOW_MIN, aborts.lines, ABORTS_MAX, aborts.last_text);
	return true;
}
