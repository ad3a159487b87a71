/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Prints the answers of libdlm and libdlmcontrol. The argument says how dlm_controld was started; "locks" is for libdlm. */
#include "tests/fakes/dlm.h"

#include <err.h>
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include <libdlmcontrol.h>

#include "tests/contracts/contract.h"

#define LOCKSPACE "contract"
#define ANSWER_MS 30000
#define QUIET_MS  300

int dump_config(char *options, int *ret_status) __asm__("dlmc_dump_config");

static dlm_lshandle_t space;

static bool is_readable(int fd, int timeout_ms)
{
	return poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, timeout_ms) > 0;
}

static void ask_controld(void)
{
	static char options[DLMC_DUMP_SIZE + 1];
	struct ucred owner = {.uid = (uid_t)-1};
	int fd = dlmc_fs_connect(), status = 0;

	printf("connected %d, dumped %d\n", fd >= 0, dump_config(options, &status) == 0);
	for (const char *line = strtok(options, "\n"); line != NULL; line = strtok(NULL, "\n"))
		if (strstr(line, "enable_fencing") != NULL || strstr(line, "enable_startup_fencing") != NULL)
			puts(line);
	if (fd < 0)
		return;
	(void)getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &owner, &(socklen_t){sizeof(owner)});
	printf("owner %u, readable %d\n", owner.uid, is_readable(fd, QUIET_MS));
	dlmc_fs_disconnect(fd);
}

static void on_ast(void *argument)
{
	printf("  AST with status %d\n", ((struct dlm_lksb *)argument)->sb_status);
}

static void report(const char *what, int result, int ast_timeout_ms)
{
	printf("%s: %s\n", what, result == 0 ? "accepted" : strerror(errno));
	if (result == 0 && is_readable(dlm_ls_get_fd(space), ast_timeout_ms))
		(void)dlm_dispatch(dlm_ls_get_fd(space));
}

static int lock(struct dlm_lksb *lksb, const char *name, uint32_t mode, uint32_t flags)
{
	return dlm_ls_lock(space, mode, lksb, flags, name, (unsigned)strlen(name), 0, on_ast, lksb, NULL,
			   NULL);
}

static int hold(struct dlm_lksb *lksb, uint32_t flags)
{
	return lock(lksb, "node.1", LKM_EXMODE, LKF_PERSISTENT | flags);
}

static void unlock(struct dlm_lksb *lksb)
{
	report("unlock", dlm_ls_unlock(space, lksb->sb_lkid, 0, lksb, lksb), ANSWER_MS);
}

static void open_lockspace(void)
{
	space = dlm_open_lockspace(LOCKSPACE);
	printf("open: %s\n", space != NULL ? "done" : strerror(errno));
}

static void use_locks(void)
{
	static struct dlm_lksb own, other, adopted, probes[2];

	open_lockspace();
	space = dlm_new_lockspace(LOCKSPACE, 0600, 0);
	if (space == NULL)
		err(1, "dlm_new_lockspace");
	report("adopt without an orphan", hold(&own, LKF_ORPHAN), QUIET_MS);
	report("hold", hold(&own, LKF_NOQUEUE), ANSWER_MS);
	TELL_FAKE(dlm.collisions = 1);
	report("hold a held lock", hold(&other, LKF_NOQUEUE), ANSWER_MS);
	for (size_t i = 0; i < 2; i++)
		report("probe", lock(&probes[i], "external.2", LKM_PRMODE, 0), ANSWER_MS);
	unlock(&probes[0]);
	unlock(&probes[1]);
	printf("close: %d\n", dlm_close_lockspace(space));

	TELL_FAKE(dlm.orphan = true);
	open_lockspace();
	report("adopt", hold(&adopted, LKF_ORPHAN), QUIET_MS);
	report("adopt again", hold(&other, LKF_ORPHAN), QUIET_MS);
	unlock(&adopted);
	report("watch", lock(&other, "node.1", LKM_EXMODE, 0), ANSWER_MS);
	unlock(&other);
	printf("release: %d\n", dlm_release_lockspace(LOCKSPACE, space, 1));
	open_lockspace();
}

int main(int argc, char **argv)
{
	static const char *const setups[][2] = {{"default", FENCING},
						{"no-fencing", NO_FENCING},
						{"no-startup-fencing", NO_STARTUP_FENCING},
						{"pacemaker", STARTUP_FENCING_BY_PACEMAKER}};

	if (argc != 2)
		errx(2, "needs one argument");
	for (size_t i = 0; i < sizeof(setups) / sizeof(setups[0]); i++)
		if (strcmp(argv[1], setups[i][0]) == 0)
			TELL_FAKE(controld_start(setups[i][1]));
	if (strcmp(argv[1], "locks") == 0)
		use_locks();
	else
		ask_controld();
	return 0;
}
