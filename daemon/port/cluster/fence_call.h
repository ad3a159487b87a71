/* SPDX-License-Identifier: GPL-2.0-or-later */
/* One request to the fence program, which is repeated until it succeeds. */
#ifndef DAEMON_PORT_CLUSTER_FENCE_CALL_H
#define DAEMON_PORT_CLUSTER_FENCE_CALL_H

#include "daemon/port/port.h"

struct fence_program {
	const char *path;    /* borrowed */
	uint64_t timeout_ns; /* unless the program asks for more */
	uint64_t retry_ns;
};

struct fence_request {
	const char *action; /* static: "check" or "fence" */
	const char *name;   /* of the node; copied */
	node_id_t node;
	uint64_t delay_ns; /* before the first attempt */
	/* The program has exited with status 0. The callee may free the call. */
	void (*succeeded_fn)(void *context, const char *output);
	/* An attempt has failed. The callee may free the call. Optional. */
	void (*failed_fn)(void *context);
	void *context;
};

struct fence_call;

struct fence_call *fence_call_start(qb_loop_t *loop, const struct fence_program *program,
				    const struct fence_request *request);

/* Kills the program with its descendants, and ignores its result. NULL is allowed. */
void fence_call_free(struct fence_call *call);

bool fence_call_is_running(const struct fence_call *call);

/* The program has said that it only passes requests to an arbiter (protocol/FENCING, rule 12). */
bool fence_output_names_arbiter(const char *output);

/* A sentence about the last failure or about an attempt that takes long, valid until the next event. NULL if there is neither. */
const char *fence_call_trouble(struct fence_call *call);

#endif
