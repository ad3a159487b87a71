/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/dm/helper.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "daemon/port/system/deferred.h"

struct helper {
	qb_loop_t *loop;
	void (*answered_fn)(void *context, const char *answer);
	void *context;
	int process_fd;	   /* readable when the process has ended; -1: it could not be run */
	int output_fd;	   /* a file in memory: the process never waits for a reader, and none is needed */
	char trouble[160]; /* why it could not be run */
	struct deferred error_call;
};

/* --- the process --- */

/* A file in memory. Returns a descriptor or a negative errno. */
static int memory_file(const char *text)
{
	int fd = memfd_create("table-helper", MFD_CLOEXEC);

	if (fd < 0)
		return -errno;
	if (text == NULL || pwrite(fd, text, strlen(text), 0) == (ssize_t)strlen(text))
		return fd;
	close(fd);
	return -EIO;
}

/* Give a descriptor this number, and let the next program have it. */
static void descriptor_give(int fd, int number)
{
	if (fd == number)
		(void)fcntl(fd, F_SETFD, 0);
	else
		(void)dup2(fd, number);
}

/* The handlers belong to the loop. */
static void signals_reset(void)
{
	sigset_t none;

	for (int number = 1; number < NSIG; number++)
		(void)signal(number, SIG_DFL);
	(void)sigemptyset(&none);
	(void)sigprocmask(SIG_SETMASK, &none, NULL);
}

/* In the new process: a session of its own, and nothing else of the daemon open, above all not the
 * kernel's socket (hazard K13). */
static void child_run(const char *program, char *const arguments[], int input, int output, int lock)
    __attribute__((noreturn));
static void child_run(const char *program, char *const arguments[], int input, int output, int lock)
{
	descriptor_give(input, STDIN_FILENO);
	descriptor_give(output, STDOUT_FILENO);
	descriptor_give(open("/dev/null", O_WRONLY | O_CLOEXEC), STDERR_FILENO);
	if (lock >= 0)
		descriptor_give(lock, HELPER_LOCK_FD);
	(void)close_range(lock >= 0 ? HELPER_LOCK_FD + 1 : HELPER_LOCK_FD, ~0u, 0);
	(void)setsid();
	/* The writes of all nodes may wait for it: it comes first on a machine that has too much to do. */
	(void)sched_setscheduler(0, SCHED_RR, &(struct sched_param){.sched_priority = 1});
	signals_reset();
	(void)execv(program, arguments);
	dprintf(STDOUT_FILENO, "error %d cannot run the table helper: %s\n", errno, strerror(errno));
	_exit(EXIT_FAILURE);
}

/* Not posix_spawn(3), which waits until the program has been read: its disk may hang. Returns the process
 * or a negative errno. */
static pid_t process_start(const struct port_config *config, const struct helper_request *request, int input,
			   int output)
{
	const char *program = config->table_helper != NULL ? config->table_helper : "/proc/self/exe";
	char *arguments[] = {(char *)HELPER_NAME, (char *)request->arguments[0],
			     (char *)request->arguments[1], NULL};
	sigset_t all, before;
	pid_t process;

	(void)sigfillset(&all);
	(void)pthread_sigmask(SIG_SETMASK, &all, &before);
	process = fork();
	if (process == 0)
		child_run(program, arguments, input, output, request->lock_fd);
	if (process < 0)
		process = -errno;
	(void)pthread_sigmask(SIG_SETMASK, &before, NULL);
	return process;
}

/* --- its answer --- */

static void helper_free(struct helper *helper)
{
	if (helper->process_fd >= 0)
		close(helper->process_fd);
	if (helper->output_fd >= 0)
		close(helper->output_fd);
	free(helper);
}

/* The caller frees it. */
static char *output_read(int fd)
{
	struct stat status = {0};
	char *text;

	(void)fstat(fd, &status);
	text = port_alloc((size_t)status.st_size + 1);
	if (pread(fd, text, (size_t)status.st_size, 0) != status.st_size)
		*text = 0;
	return text;
}

static void answer(struct helper *helper, const char *text)
{
	helper->answered_fn(helper->context, text);
	helper_free(helper);
}

static int32_t process_ended(int32_t fd, int32_t revents, void *context)
{
	struct helper *helper = context;
	siginfo_t info = {0};
	char killed[160], *text;

	(void)revents;
	qb_loop_poll_del(helper->loop, fd);
	(void)waitid(P_PIDFD, (id_t)fd, &info, WEXITED);
	if (info.si_code == CLD_EXITED) {
		text = output_read(helper->output_fd);
		answer(helper, text);
		free(text);
		return 0;
	}
	snprintf(killed, sizeof(killed),
		 "error %d signal %d has ended the table helper. If a mirror hangs now, reboot this node",
		 EIO, info.si_status);
	answer(helper, killed);
	return 0;
}

static void trouble_tell(void *context)
{
	struct helper *helper = context;
	char text[sizeof(helper->trouble)];

	memcpy(text, helper->trouble, sizeof(text));
	answer(helper, text);
}

/* Returns 0 or a negative errno. */
static int helper_start(struct helper *helper, const struct port_config *config,
			const struct helper_request *request)
{
	int input = memory_file(request->input);
	pid_t process;

	if (input < 0)
		return input;
	helper->output_fd = memory_file(NULL);
	process = helper->output_fd < 0 ? helper->output_fd
					: process_start(config, request, input, helper->output_fd);
	close(input);
	if (process < 0)
		return process;
	helper->process_fd = (int)syscall(SYS_pidfd_open, process, 0); /* glibc has no wrapper before 2.36 */
	if (helper->process_fd < 0)
		return -errno;
	return qb_loop_poll_add(helper->loop, QB_LOOP_MED, helper->process_fd, POLLIN, helper, process_ended);
}

struct helper *helper_run(const struct port_config *config, const struct helper_request *request)
{
	struct helper *helper = port_alloc(sizeof(*helper));
	int error;

	*helper = (struct helper){
	    .loop = config->loop,
	    .answered_fn = request->answered_fn,
	    .context = request->context,
	    .process_fd = -1,
	    .output_fd = -1,
	};
	error = helper_start(helper, config, request);
	if (error == 0)
		return helper;
	snprintf(helper->trouble, sizeof(helper->trouble), "error %d cannot run the table helper: %s", -error,
		 strerror(-error));
	deferred_schedule(&helper->error_call, helper->loop, QB_LOOP_MED, trouble_tell, helper);
	return helper;
}

void helper_forget(struct helper *helper)
{
	if (*helper->trouble != 0)
		deferred_cancel(&helper->error_call);
	else
		(void)qb_loop_poll_del(helper->loop, helper->process_fd);
	helper_free(helper);
}

int helper_error(const char *answer, const char **ret_text)
{
	char *end;
	long error;

	if (strncmp(answer, "error ", 6) != 0)
		return 0;
	error = strtol(answer + 6, &end, 10);
	*ret_text = *end == ' ' ? end + 1 : end;
	return error > 0 && error < 4096 ? -(int)error : -EIO;
}
