/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The socket of mirrorlogctl in the run directory (protocol/local/control.h has its requests). Its mode admits root only.
 *
 * No client can hold up the daemon: sockets do not block, a client is not read while its answer waits, and a client
 * that does not take its answer in time, or is idle when others want in, is dropped.
 */
#ifndef DAEMON_PORT_CONTROL_H
#define DAEMON_PORT_CONTROL_H

#include "daemon/core/managed/status.h"
#include "daemon/port/port.h"
#include "protocol/local/control.h"

/* Clients that wait for the core's answer are never dropped, and count only towards the second limit. */
#define CONTROL_CLIENTS_MAX  128
#define CONTROL_COMMANDS_MAX 1024

#define CONTROL_ANSWER_MAX	  ((size_t)16 * 1024 * 1024)
#define CONTROL_TEXT_BYTES	  768
#define CONTROL_CLIENT_PATIENCE_S 10

struct json_object;

/* Where answers come from. Called from the loop; `context` is that of config->sink. NULL: memory is short. */
struct control_source {
	struct core_status *(*status_new)(void *context);
	/* The whole status as a new JSON object. `status` is a result of status_new(). */
	struct json_object *(*status_json)(void *context, const struct core_status *status,
					   uint64_t clients_dropped);
	/* Carry out confirm-dead, fail-kept or a repair command for external tables, at once. Returns 0, -EALREADY
	 * if the result holds already, or another negative errno; and a text for the user, which may be empty. */
	int (*external_command)(void *context, const struct control_request *request,
				char ret_text[CONTROL_TEXT_BYTES]);
	bool (*lacks_daemon)(void *context, node_id_t node); /* as cluster_lacks_daemon_of() */
	bool (*set_trace)(void *context, bool is_on);	     /* returns true if that is a change */
};

struct control;

/*
 * Bind DIR/control.sock, DIR being config->run_dir, in place of a socket that a former daemon left: the caller has
 * locked the directory. Returns 0 or a negative errno; -ENAMETOOLONG: the path does not fit a socket address.
 *
 * The socket answers while the daemon is starting; commands are refused then, with what it waits for. Later each command
 * for managed mirrors is posted as EVENT_COMMAND, from a callback of the loop. EVENT_COMMAND_ENDED follows if its
 * client closes the connection before the answer.
 */
int control_open(const struct port_config *config, const struct control_source *source,
		 struct control **ret_control);

/* Carry out EFFECT_ANSWER, also while the command is being posted. */
void control_answer(struct control *control, const struct effect *effect);

/* Drop all clients and remove the socket. NULL is allowed. */
void control_close(struct control *control);

#endif
