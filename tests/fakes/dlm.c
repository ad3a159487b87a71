/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "tests/fakes/dlm.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include <libdlmcontrol.h>

#include "tests/unit/unit.h"

struct fake_dlm dlm;

/* --- libdlmcontrol --- */

/* As in dlm 4.3, whichever header is installed: it writes through a second argument. */
int fake_dump_config(char *buf, int *data) __asm__("dlmc_dump_config");

int fake_dump_config(char *buf, int *data)
{
	const char *options = dlm.options;

	*data = 0;
	if (options == NULL)
		return -1;
	(void)snprintf(buf, DLMC_DUMP_SIZE, "post_join_delay=30\n%s", options);
	return 0;
}

int dlmc_fs_connect(void)
{
	while (dlm.controld_hangs)
		(void)usleep(1000);
	return dlm.options == NULL ? -1 : dup(dlm.controld_fd);
}

void dlmc_fs_disconnect(int fd)
{
	close(fd);
}

/* --- libdlm --- */

static dlm_lshandle_t lockspace_opened(void)
{
	dlm.ast_fd = eventfd(0, EFD_CLOEXEC);
	return &dlm;
}

dlm_lshandle_t dlm_open_lockspace(const char *name)
{
	unsigned count = 0;

	(void)name;
	for (int fd = STDERR_FILENO + 1; fd < 64; fd++)
		count += fcntl(fd, F_GETFD) >= 0;
	dlm.descriptors = count;
	errno = ENOENT;
	return dlm.lockspace_exists ? lockspace_opened() : NULL;
}

dlm_lshandle_t dlm_new_lockspace(const char *name, mode_t mode, uint32_t flags)
{
	(void)name, (void)mode, (void)flags;
	dlm.joins_started++;
	while (dlm.join_hangs)
		(void)usleep(1000);
	errno = ENOTCONN;
	if (dlm.joins_refused > 0) {
		dlm.joins_refused--;
		return NULL;
	}
	dlm.lockspace_exists = true;
	dlm.created++;
	return lockspace_opened();
}

int dlm_release_lockspace(const char *name, dlm_lshandle_t lockspace, int force)
{
	(void)name, (void)lockspace, (void)force;
	dlm.lockspace_exists = false;
	dlm.released++;
	return close(dlm.ast_fd);
}

int dlm_close_lockspace(dlm_lshandle_t lockspace)
{
	(void)lockspace;
	dlm.closed++;
	return close(dlm.ast_fd);
}

static int ast_announce(void)
{
	uint64_t one = 1;

	return write(dlm.ast_fd, &one, sizeof(one)) == (ssize_t)sizeof(one) ? 0 : -1;
}

static bool has_ast(const struct lock *lock)
{
	return lock->ast_due && !lock->waits && !dlm.is_stopped;
}

/* The port's thread has its own descriptors, so only that thread can announce what a stop has held back. */
int dlm_ls_get_fd(dlm_lshandle_t)
{
	for (unsigned i = 0; i < dlm.lock_count; i++)
		if (has_ast(&dlm.locks[i]))
			(void)ast_announce();
	dlm.polls++;
	return dlm.ast_fd;
}

int dlm_ls_lock(dlm_lshandle_t lockspace, uint32_t mode, struct dlm_lksb *lksb, uint32_t flags,
		const void *name, unsigned namelen, uint32_t parent, void (*ast_fn)(void *), void *argument,
		void (*bast_fn)(void *), void *range)
{
	bool external = strncmp(name, "external.", 9) == 0;
	bool *orphan = external ? &dlm.external_orphan : &dlm.orphan;
	struct lock lock = {.ast_fn = ast_fn,
			    .argument = argument,
			    .lksb = lksb,
			    .ast_due = (flags & LKF_ORPHAN) == 0,
			    .waits = (flags & LKF_PERSISTENT) == 0 && dlm.peers_live,
			    .mode = mode,
			    .flags = flags};

	(void)lockspace, (void)parent, (void)bast_fn, (void)range;
	assert(mode == LKM_EXMODE || (flags & LKF_PERSISTENT) == 0);
	for (unsigned i = 0; i < dlm.lock_count; i++)
		assert(dlm.locks[i].lksb != lksb || (!dlm.locks[i].ast_due && dlm.locks[i].status != 0) ||
		       dlm.closed > 0);
	errno = EIO;
	if ((flags & LKF_ORPHAN) == 0 && dlm.lock_failures-- > 0)
		return -1;
	if ((flags & LKF_NOQUEUE) != 0 && dlm.collisions-- > 0)
		lock.status = dlm.refusal != 0 ? dlm.refusal : EAGAIN;
	memcpy(lock.name, name, namelen);
	errno = ENOENT;
	if ((flags & LKF_ORPHAN) != 0 && !*orphan)
		return -1;
	assert_true(dlm.lock_count < LOCKS_MAX);
	dlm.locks[dlm.lock_count] = lock;
	lksb->sb_lkid = ++dlm.lock_count;
	if ((flags & LKF_ORPHAN) == 0)
		return ast_announce();
	*orphan = false;
	dlm.adopted++;
	return 0;
}

int dlm_ls_unlock(dlm_lshandle_t lockspace, uint32_t lkid, uint32_t flags, struct dlm_lksb *lksb,
		  void *argument)
{
	struct lock *lock = &dlm.locks[lkid - 1];

	(void)lockspace;
	assert(lock->lksb == lksb && lock->status == 0 && lock->ast_due == (flags == LKF_CANCEL));
	errno = flags == LKF_CANCEL ? EBUSY : EIO;
	if (flags == LKF_CANCEL ? !lock->waits : dlm.unlock_failures-- > 0)
		return -1;
	lock->argument = argument;
	lock->status = flags == LKF_CANCEL ? ECANCEL : EUNLOCK;
	lock->waits = false;
	lock->unlocks = lock->ast_due = true;
	return ast_announce();
}

int dlm_dispatch(int fd)
{
	uint64_t times;

	assert_int_equal(read(fd, &times, sizeof(times)), sizeof(times));
	for (unsigned i = 0; i < dlm.lock_count; i++) {
		struct lock *lock = &dlm.locks[i];

		if (!has_ast(lock))
			continue;
		lock->ast_due = false;
		lock->lksb->sb_status = lock->status;
		lock->ast_fn(lock->argument);
	}
	return 0;
}

/* --- dlm_controld --- */

void controld_start_as(uid_t uid, const char *options)
{
	int fds[2];

	assert_int_equal(seteuid(uid), 0);
	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, fds), 0);
	assert_int_equal(seteuid(0), 0);
	dlm.controld_fd = fds[0];
	dlm.controld_end = fds[1];
	dlm.options = options;
}

void controld_start(const char *options)
{
	controld_start_as(0, options);
}

void controld_end(void)
{
	if (dlm.options == NULL)
		return;
	dlm.options = NULL;
	close(dlm.controld_end);
	close(dlm.controld_fd);
}
