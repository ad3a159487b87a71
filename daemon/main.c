/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Start and end of mirrorlogd. What happens between is in loop.c. */
#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>
#include <xxhash.h>

#include "common/invariant.h"
#include "daemon/aborts/abort_handler.h"
#include "daemon/aborts/abort_limit.h"
#include "daemon/loop.h"
#include "daemon/options.h"
#include "daemon/port/cluster/fencing_files.h"
#include "daemon/port/dm/helper.h"
#include "daemon/port/kernel/keeper.h"
#include "daemon/port/system/defaults_file.h"
#include "daemon/port/system/lock_file.h"
#include "daemon/port/system/log.h"
#include "daemon/port/system/process.h"
#include "daemon/port/system/recorder.h"
#include "daemon/port/system/supervisor.h"
#include "daemon/tables/table_helper.h"

/* STATUS_HOPELESS: starting again does not help (RestartPreventExitStatus= of the unit). */
enum { STATUS_GOOD = 0, STATUS_FAILED = 1, STATUS_HOPELESS = 2, STATUS_RELOAD = 3 };

/* --- one daemon --- */

/* What only one daemon may have. The locks end with the process. */
enum { LOCK_PID_FILE, LOCK_RUN_DIR, LOCK_KERNEL, LOCKS };

struct lock {
	char path[PATH_MAX];
	int fd;
};

/* LVM finds out by a lock on the pid file that a log daemon runs. The kernel's requests reach every daemon of
 * a network namespace, whatever files they use. */
static void locks_name(const struct options *options, struct lock locks[LOCKS])
{
	struct stat namespace = {0};

	(void)stat("/proc/self/ns/net", &namespace);
	(void)snprintf(locks[LOCK_PID_FILE].path, PATH_MAX, "%s", options->pid_file);
	(void)snprintf(locks[LOCK_RUN_DIR].path, PATH_MAX, "%s/lock", options->run_dir);
	(void)snprintf(locks[LOCK_KERNEL].path, PATH_MAX, "/run/mirrorlogd-net-%lu.lock", namespace.st_ino);
}

static int lock_take(struct lock *lock)
{
	pid_t holder;
	int error = lock_file_take(lock->path, &lock->fd, &holder);

	if (error == 0)
		return STATUS_GOOD;
	if (error == -EBADFD) {
		log_write(LOG_ERR, "cannot lock %s: it is not a regular file", lock->path);
		return STATUS_HOPELESS;
	}
	if (error != -EEXIST) {
		log_write(LOG_ERR, "cannot lock %s: %s", lock->path, strerror(-error));
		return STATUS_FAILED;
	}
	log_write(LOG_ERR, "already running: process %d has locked %s", (int)holder, lock->path);
	return STATUS_HOPELESS;
}

/* --- who this is --- */

/* The first line of a file, which must be hexadecimal digits and dashes, as a number that is not 0. */
static int id_read(const char *path, uint64_t *ret_id)
{
	char text[64] = "";
	FILE *file = fopen(path, "re");
	size_t length;

	if (file == NULL)
		return -errno;
	if (fgets(text, sizeof(text), file) == NULL)
		text[0] = '\0';
	(void)fclose(file);
	length = strspn(text, "0123456789abcdef-");
	if (length < 32 || (text[length] != '\n' && text[length] != '\0'))
		return -EBADMSG;
	*ret_id = XXH3_64bits(text, length);
	if (*ret_id == 0)
		*ret_id = 1;
	return 0;
}

static int identity_read(struct core_config *config)
{
	int error = id_read("/etc/machine-id", &config->machine);

	if (error != 0) {
		log_write(LOG_ERR, "/etc/machine-id: %s. Run systemd-machine-id-setup",
			  error == -EBADMSG ? "there is no machine id in it" : strerror(-error));
		return error;
	}
	error = id_read("/proc/sys/kernel/random/boot_id", &config->boot);
	if (error == 0 && getrandom(&config->seed, sizeof(config->seed), 0) != sizeof(config->seed))
		error = -EIO;
	if (error != 0)
		log_write(LOG_ERR, "the kernel gives no boot id and no random number: %s", strerror(-error));
	return error;
}

/* --- the daemon --- */

static enum fencing choose_fencing(const struct options *options)
{
	enum fencing mode = options->fencing;

	for (enum fence_lock lock = 0; lock < FENCE_LOCKS && options->cluster == CLUSTER_COROSYNC; lock++)
		(void)fencing_is_pinned(options->run_dir, lock, &mode);
	if (mode != options->fencing)
		log_write(LOG_WARNING,
			  "--fencing=%s stays in effect, because mirrors were active at this start",
			  FENCING_NAMES[mode]);
	return mode;
}

static void log_defaults_fault(void *context, unsigned line, const char *text)
{
	(void)context;
	(void)line;
	log_write(LOG_WARNING, "%s", text);
}

/* systemd does not restart the daemon after STATUS_HOPELESS, but a lack of memory may end. */
static int status_after(int error)
{
	return error == -ENOMEM ? STATUS_FAILED : STATUS_HOPELESS;
}

static int serve(const struct options *options)
{
	struct core_config config = {
	    .alone = options->cluster == CLUSTER_NONE,
	    .fencing = choose_fencing(options),
	    .no_shortcut = options->no_shortcut,
	    .linger_regions = options->linger_regions,
	    .window_bytes = options->window_bytes,
	    .hang_timeout_ns = options->hang_timeout_ns,
	    .fence_timeout_ns = options->fence_timeout_ns,
	    .fence_program = options->fence_program,
	    .fence_delay_ns = options->fence_delay_ns,
	};
	static const int statuses[] = {[LOOP_STOPPED] = STATUS_GOOD,
				       [LOOP_RELOADS] = STATUS_RELOAD,
				       [LOOP_GAVE_UP] = STATUS_FAILED};
	struct loop *loop = NULL;
	enum loop_end end;
	int error;

	error = identity_read(&config);
	if (error != 0)
		return status_after(error);
	if (loop_open(options, &config, &loop) != 0)
		return STATUS_FAILED;
	log_write(LOG_DEBUG, "mirrorlogd " MIRRORLOGD_VERSION " started as process %d%s", (int)getpid(),
		  invariants_are_checked() ? ", and checks all invariants" : "");
	if (config.fencing == FENCING_ASSUME && !config.alone)
		log_write(LOG_WARNING, "--fencing=assume: every node that leaves corosync is assumed to be "
				       "dead. Data is lost if it is still running");
	log_started();
	process_ready();
	end = loop_run(loop);
	loop_close(loop);
	return statuses[end];
}

static int run(const struct options *options)
{
	static struct lock locks[LOCKS];
	char record[PATH_MAX];
	int error = process_run_dir_check(options->run_dir), status = STATUS_GOOD, taken = 0;

	if (error != 0) {
		log_write(LOG_ERR, "run directory %s: %s", options->run_dir,
			  error == -EPERM ? "only root may own it and write to it" : strerror(-error));
		return status_after(error);
	}
	locks_name(options, locks);
	while (taken < LOCKS && (status = lock_take(&locks[taken])) == STATUS_GOOD)
		taken++;
	if (status == STATUS_GOOD) {
		(void)snprintf(record, sizeof(record), "%s/" RECORDER_FILE, options->run_dir);
		log_record(record);
		defaults_file_check(DEFAULTS_FILE, log_defaults_fault, NULL);
		process_protect();
		abort_handler_install(options);
		status = abort_limit_admit(options) ? serve(options) : STATUS_HOPELESS;
	}
	/* Until the next program takes the files over, they name this process, which lives. */
	while (taken > 0 && status != STATUS_RELOAD)
		(void)unlink(locks[--taken].path);
	return status;
}

static int background_if_asked(const struct options *options)
{
	int error;

	if (options->foreground)
		return 0;
	error = process_daemonize();
	if (error != 0)
		fprintf(stderr, "mirrorlogd: cannot go to the background: %s\n", strerror(-error));
	return error;
}

/* The path of this program: after an upgrade the new one is there. */
static void program_find(char ret_path[PATH_MAX])
{
	ssize_t size = readlink("/proc/self/exe", ret_path, PATH_MAX - 1);

	ret_path[size < 0 ? 0 : size] = '\0';
}

/* The next program finds the state on the disks, and the kernel's socket with the keeper. */
static int program_run(const char *path, char *argv[], const struct options *options)
{
	int error;

	log_stop();
	(void)signal(SIGHUP, SIG_IGN);
	process_become(path, argv, options->pid_file);
	error = errno;
	if (log_start(options->foreground) == 0)
		log_write(LOG_ERR, "cannot run %s: %s", path, strerror(error));
	return STATUS_FAILED;
}

static int run_as_child(const void *context)
{
	const struct options *options = context;
	int status;

	if (log_start(options->foreground) != 0)
		return STATUS_FAILED;
	status = run(options);
	log_stop();
	if (status == STATUS_RELOAD)
		process_name_successor(options->pid_file, getppid());
	return status;
}

/* A reload replaces the supervisor too, which keeps its process ID. */
static int run_as_service(const char *program, char *argv[], const struct options *options)
{
	struct supervised daemon = {.run_fn = run_as_child, .context = options};
	int status = supervisor_run(&daemon);

	if (status != STATUS_RELOAD)
		return status;
	if (daemon.was_stopped)
		return STATUS_GOOD;
	(void)execv(program, argv);
	fprintf(stderr, "mirrorlogd: cannot run %s: %s\n", program, strerror(errno));
	return STATUS_FAILED;
}

static void print_defaults_fault(void *context, unsigned line, const char *text)
{
	(void)context;
	(void)line;
	fprintf(stderr, "mirrorlogd: %s\n", text);
}

/* The resource agent evaluates these words, so each one is quoted, and nothing in it is expanded. */
static int echo_options(void)
{
	char *options = defaults_file_get(DEFAULTS_FILE, "MIRRORLOGD_OPTIONS"), *rest = options;

	for (const char *word; (word = defaults_file_take_word(&rest)) != NULL;) {
		putchar('\'');
		for (; *word != '\0'; word++)
			printf(*word == '\'' ? "'\\%c'" : "%c", *word);
		fputs("' ", stdout);
	}
	free(options);
	return putchar('\n') != EOF && fflush(stdout) == 0 ? STATUS_GOOD : STATUS_FAILED;
}

int main(int argc, char *argv[])
{
	struct options options;
	char program[PATH_MAX];
	int status;

	if (argc > 0 && strcmp(argv[0], HELPER_NAME) == 0)
		return table_helper_main(argv);
	if (argc > 0 && strcmp(argv[0], KEEPER_NAME) == 0)
		return keeper_main();
	(void)signal(SIGHUP, SIG_IGN);	/* until the loop knows what it means */
	(void)signal(SIGUSR1, SIG_IGN); /* asks for the flight recorder, which is always in its file */
	program_find(program);
	if (process_standard_fds_fill() != 0)
		return STATUS_FAILED;
	switch (options_parse(argc, argv, &options)) {
	case OPTIONS_RUN: break;
	case OPTIONS_ECHO: return echo_options();
	case OPTIONS_HELP: fputs(options_help(), stdout); return STATUS_GOOD;
	case OPTIONS_VERSION: puts("mirrorlogd " MIRRORLOGD_VERSION); return STATUS_GOOD;
	case OPTIONS_ERROR:
		fprintf(stderr, "mirrorlogd: %s\nTry `mirrorlogd --help'.\n", options.error);
		defaults_file_check(DEFAULTS_FILE, print_defaults_fault, NULL);
		return STATUS_HOPELESS;
	}
	if (geteuid() != 0) {
		fprintf(stderr, "mirrorlogd: only root can answer the kernel\n");
		return STATUS_HOPELESS;
	}
	(void)umask(022);
	if (getenv("NOTIFY_SOCKET") != NULL)
		return run_as_service(program, argv, &options);
	if (background_if_asked(&options) != 0 || log_start(options.foreground) != 0)
		return STATUS_FAILED;
	status = run(&options);
	if (status == STATUS_RELOAD)
		status = program_run(program, argv, &options);
	if (status != STATUS_GOOD)
		process_failed(status);
	log_stop();
	return status;
}
