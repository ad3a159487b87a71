/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/cluster/dlm_controld.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include <libdlm.h>
#include <libdlmcontrol.h>

#include "daemon/port/cluster/connector.h"
#include "daemon/port/port.h"
#include "daemon/port/system/log.h"

enum controld_state {
	CONTROLD_UNKNOWN, /* not checked yet */
	CONTROLD_MISSING,
	CONTROLD_FOREIGN,    /* another user has its socket */
	CONTROLD_NO_FENCING, /* it would release the locks of nodes that are still running */
	CONTROLD_GOOD,
};

struct dlm_controld {
	qb_loop_t *loop;
	void (*connected_fn)(void *context);
	void *context;
	struct connector *connector;
	_Atomic enum controld_state state;
	int fd; /* becomes readable when dlm_controld exits */
	bool polled;
};

/* --- the connector's thread --- */

static bool belongs_to_root(int socket)
{
	struct ucred owner = {.uid = (uid_t)-1};
	socklen_t size = sizeof(owner);

	return getsockopt(socket, SOL_SOCKET, SO_PEERCRED, &owner, &size) == 0 && owner.uid == 0;
}

/*
 * dlmc_dump_config() gained an output parameter in dlm 4.3 without a change of the soname, so the header at build time says
 * nothing about the library at run time. Always pass both arguments: an older library ignores the second one.
 */
int controld_dump_config(char *options, int *ret_status) __asm__("dlmc_dump_config");

/*
 * dlm_controld prints one option per line, such as "enable_fencing=1", followed by its origin. Without startup fencing, booting
 * nodes are granted the lock of a node that they have not seen yet, which may be partitioned and still writing. Pacemaker
 * disables startup fencing on the command line. That is safe, because it fences such a node before it starts dlm_controld.
 */
static enum controld_state check_fencing(void)
{
	char *options = port_alloc(DLMC_DUMP_SIZE + 1);
	enum controld_state state = CONTROLD_MISSING;
	int status = 0;

	if (controld_dump_config(options, &status) == 0 && strstr(options, "enable_fencing=") != NULL)
		state = strstr(options, "enable_fencing=0") != NULL ||
				strstr(options, "enable_startup_fencing=0 (dlm.conf)") != NULL
			    ? CONTROLD_NO_FENCING
			    : CONTROLD_GOOD;
	free(options);
	return state;
}

/* dlm_controld never writes to this connection, so any event means that it has exited. */
static bool has_exited(int socket)
{
	struct pollfd fd = {.fd = socket, .events = POLLIN};

	return poll(&fd, 1, 0) != 0;
}

/* While dlm_controld is not running, any user can bind its abstract socket names. If a root process has one of
 * the two sockets before and after the query, the reply came from that process too. */
static enum controld_state check_connection(int socket)
{
	enum controld_state state;

	if (!belongs_to_root(socket))
		return CONTROLD_FOREIGN;
	state = check_fencing();
	return has_exited(socket) ? CONTROLD_MISSING : state;
}

static const char *state_problem(enum controld_state state)
{
	switch (state) {
	case CONTROLD_GOOD: break;
	case CONTROLD_UNKNOWN:
	case CONTROLD_MISSING:
		return "dlm_controld does not run, so this node cannot learn that another was fenced. Start "
		       "it (systemctl start dlm), or choose another --fencing";
	case CONTROLD_FOREIGN:
		return "the socket of dlm_controld belongs to a process that does not run as root";
	case CONTROLD_NO_FENCING:
		return "dlm_controld would report running nodes as dead. Set enable_fencing=1 and "
		       "enable_startup_fencing=1 in dlm.conf";
	}
	return NULL;
}

static int on_connect(void *context)
{
	struct dlm_controld *controld = context;
	enum controld_state state = CONTROLD_MISSING;

	controld->fd = dlmc_fs_connect();
	if (controld->fd >= 0) {
		(void)fcntl(controld->fd, F_SETFD, FD_CLOEXEC);
		state = check_connection(controld->fd);
	}
	if (state != atomic_exchange(&controld->state, state) && state != CONTROLD_GOOD)
		log_write(LOG_DEBUG, "dlm: %s", state_problem(state));
	if (state == CONTROLD_GOOD)
		return 0;
	if (controld->fd >= 0)
		dlmc_fs_disconnect(controld->fd);
	return -ENOTCONN;
}

static void on_disconnect(void *context)
{
	struct dlm_controld *controld = context;

	dlmc_fs_disconnect(controld->fd);
}

/* --- the loop --- */

static void reconnect(struct dlm_controld *controld)
{
	if (controld->polled)
		(void)qb_loop_poll_del(controld->loop, controld->fd);
	controld->polled = false;
	controld->state = CONTROLD_MISSING;
	log_write(
	    LOG_ERR,
	    "dlm: dlm_controld has ended. Until it is back no node is known to be dead, and the other nodes "
	    "will fence this one");
	connector_restart(controld->connector);
}

static int32_t on_exit_event(int32_t fd, int32_t revents, void *data)
{
	(void)fd, (void)revents;
	reconnect(data);
	return 0;
}

static void on_connected(void *context)
{
	struct dlm_controld *controld = context;

	log_write(LOG_DEBUG, "dlm: connected to dlm_controld");
	controld->polled = qb_loop_poll_add(controld->loop, QB_LOOP_LOW, controld->fd, POLLIN, controld,
					    on_exit_event) == 0;
	if (!controld->polled) {
		reconnect(controld);
		return;
	}
	controld->connected_fn(controld->context);
}

struct dlm_controld *dlm_controld_open(qb_loop_t *loop, void (*connected_fn)(void *context), void *context)
{
	struct dlm_controld *controld = port_alloc(sizeof(*controld));
	const struct connector_calls calls = {.connect = on_connect,
					      .connected = on_connected,
					      .disconnect = on_disconnect,
					      .context = controld};

	controld->loop = loop;
	controld->connected_fn = connected_fn;
	controld->context = context;
	controld->connector = connector_new(loop, &calls);
	if (controld->connector != NULL)
		return controld;
	free(controld);
	return NULL;
}

bool dlm_controld_is_running(const struct dlm_controld *controld)
{
	return controld->polled && !has_exited(controld->fd);
}

const char *dlm_controld_problem(struct dlm_controld *controld)
{
	return state_problem(controld->state);
}

void dlm_controld_close(struct dlm_controld *controld)
{
	if (controld == NULL)
		return;
	if (controld->polled)
		(void)qb_loop_poll_del(controld->loop, controld->fd);
	/* A connector thread that hangs still uses the structure. */
	if (connector_free(controld->connector))
		free(controld);
}
