/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Requests to a running mirrorlogd, and its answers. */
#ifndef DAEMON_CTL_CONNECTION_H
#define DAEMON_CTL_CONNECTION_H

#include <json-c/json.h>

#include "daemon/ctl/say.h"
#include "protocol/local/control.h"

struct answer {
	enum exit_status status;
	struct control_result result;
	struct json_object *object; /* with STATUS_GOOD; the caller frees it with json_object_put() */
	char error[1024];	    /* with any other status: what went wrong, for people */
	bool is_absent;		    /* no daemon runs, as opposed to one that does not answer */
	bool has_given_up;	    /* none will start, because it has aborted too often */
};

/*
 * Ask the daemon whose run directory this is. It has ten seconds for the answer to "status". For a command
 * it may take any time; what it waits for is then written to stderr.
 */
struct answer daemon_ask(const char *run_dir, const struct control_request *request);

/* Complains unless the status is STATUS_GOOD. */
void answer_complain(const struct answer *answer);

/* As daemon_ask(), and complain about what goes wrong. Returns the object, or NULL with `*ret_status` set. */
struct json_object *daemon_ask_or_complain(const char *run_dir, const struct control_request *request,
					   enum exit_status *ret_status);

/* The status of the daemon, as `mirrorlogctl status --json` prints it. */
struct answer daemon_status(const char *run_dir);

/* The status of a managed mirror that is active here, to be freed with json_object_put(). Complains if there is none. */
enum exit_status daemon_mirror(const char *run_dir, const char *name, struct json_object **ret_mirror);

/* With the cause and the advice from the mirror's status. */
enum exit_status complain_not_active(const char *name, struct json_object *mirror);

#endif
