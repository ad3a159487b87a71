/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/cluster/fence_call.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/duration.h"
#include "common/printable.h"
#include "daemon/port/cluster/node_list.h"
#include "daemon/port/system/child.h"
#include "daemon/port/system/clock.h"
#include "daemon/port/system/log.h"

#define REMARK_BYTES 100
#define REAP_MS	     100

struct fence_call {
	qb_loop_t *loop;
	struct fence_program program;
	struct fence_request request;
	char name[NODE_NAME_BYTES];
	struct child *attempt;
	uint64_t begun_ns;
	qb_loop_timer_handle timer; /* of the next attempt, or of this one's timeout; 0: none */
	char outcome[PRINTABLE_BYTES(REMARK_BYTES) + 64]; /* of the last failure */
	char trouble[1024];
};

static void on_timer(void *context);

static void stop_timer(struct fence_call *call)
{
	if (call->timer != 0)
		(void)qb_loop_timer_del(call->loop, call->timer);
	call->timer = 0;
}

static void set_timer(struct fence_call *call, uint64_t delay_ns)
{
	stop_timer(call);
	if (qb_loop_timer_add(call->loop, QB_LOOP_MED, delay_ns, call, on_timer, &call->timer) != 0)
		abort(); /* out of memory, as in port_alloc() */
}

static const char *describe(struct fence_call *call, const char *outcome)
{
	(void)snprintf(call->trouble, sizeof(call->trouble), "the fence program %s (%s, node %u) %s",
		       call->program.path, call->request.action, call->request.node, outcome);
	return call->trouble;
}

static void retry_later(struct fence_call *call, const char *outcome)
{
	if (strcmp(call->outcome, outcome) != 0)
		log_write(LOG_ERR, "%s", describe(call, outcome));
	(void)snprintf(call->outcome, sizeof(call->outcome), "%s", outcome);
	set_timer(call, call->program.retry_ns);
}

static void last_line(const char *output, char ret_line[PRINTABLE_BYTES(REMARK_BYTES)])
{
	const char *end = output + strlen(output), *start;
	char line[REMARK_BYTES];

	while (end > output && end[-1] == '\n')
		end--;
	start = end;
	while (start > output && start[-1] != '\n')
		start--;
	(void)snprintf(line, sizeof(line), "%.*s", (int)(end - start), start);
	(void)printable(line, ret_line, PRINTABLE_BYTES(REMARK_BYTES));
}

static void note_failure(struct fence_call *call, int status, int number, const char *output)
{
	char remark[PRINTABLE_BYTES(REMARK_BYTES)], outcome[sizeof(call->outcome)];

	last_line(output, remark);
	if (status == CHILD_NOT_RUN && *output == '\0')
		(void)snprintf(outcome, sizeof(outcome), "cannot be run: %s", strerror(number));
	else if (status == CHILD_KILLED)
		(void)snprintf(outcome, sizeof(outcome), "was killed by signal %d", number);
	else
		(void)snprintf(outcome, sizeof(outcome), "has failed with status %d%s%s",
			       status == CHILD_NOT_RUN ? CHILD_EXEC_FAILED + number : status,
			       *remark != '\0' ? ": " : "", remark);
	retry_later(call, outcome);
}

static void on_ended(void *context, int status, int number, const char *output)
{
	struct fence_call *call = context;

	call->attempt = NULL;
	stop_timer(call);
	if (status == 0)
		call->request.succeeded_fn(call->request.context);
	else
		note_failure(call, status, number, output);
}

static void begin_attempt(struct fence_call *call)
{
	char id[16];
	const char *const arguments[] = {call->program.path, call->request.action, call->name, id, NULL};
	const struct child_request request = {.program = call->program.path,
					      .arguments = arguments,
					      .extra_fd = -1,
					      .has_own_group = true,
					      .ended_fn = on_ended,
					      .context = call};

	(void)snprintf(id, sizeof(id), "%u", call->request.node);
	log_write(*call->outcome == '\0' ? LOG_NOTICE : LOG_DEBUG, "%s", describe(call, "starts"));
	call->attempt = child_run(call->loop, &request);
	call->begun_ns = clock_ns(CLOCK_MONOTONIC);
	set_timer(call, call->program.timeout_ns);
}

static void abandon_attempt(struct fence_call *call)
{
	child_kill(call->attempt);
	child_reap(call->attempt, REAP_MS);
	call->attempt = NULL;
}

static void on_timer(void *context)
{
	struct fence_call *call = context;

	call->timer = 0;
	if (call->attempt == NULL) {
		begin_attempt(call);
		return;
	}
	abandon_attempt(call);
	retry_later(call, "did not finish in time, and was killed");
}

struct fence_call *fence_call_start(qb_loop_t *loop, const struct fence_program *program,
				    const struct fence_request *request)
{
	struct fence_call *call = port_alloc(sizeof(*call));

	*call = (struct fence_call){.loop = loop, .program = *program, .request = *request};
	(void)snprintf(call->name, sizeof(call->name), "%s", request->name);
	set_timer(call, request->delay_ns);
	return call;
}

void fence_call_free(struct fence_call *call)
{
	if (call == NULL)
		return;
	if (call->attempt != NULL)
		abandon_attempt(call);
	stop_timer(call);
	free(call);
}

const char *fence_call_trouble(struct fence_call *call)
{
	if (call == NULL)
		return NULL;
	if (*call->outcome != '\0')
		return describe(call, call->outcome);
	if (call->attempt != NULL && clock_ns(CLOCK_MONOTONIC) >= call->begun_ns + call->program.retry_ns)
		return describe(call, "is still running");
	return NULL;
}
