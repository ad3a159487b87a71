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

#define REMARK_BYTES	  100
#define REAP_MS		  100
#define WARNINGS_MAX	  100
#define TIME_LIMIT_DIGITS 6

/* The beginnings of the lines with which a program addresses the daemon. */
#define TIME_LIMIT_PREFIX "time-limit="
#define ARBITER_PREFIX	  "arbiter="
#define WARNING_PREFIX	  "warning: "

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

/* Returns what follows the prefix in the first line that begins with it, or NULL. */
static const char *find_line(const char *text, const char *prefix)
{
	while (strncmp(text, prefix, strlen(prefix)) != 0) {
		text = strchr(text, '\n');
		if (text == NULL)
			return NULL;
		text++;
	}
	return text + strlen(prefix);
}

static void log_warnings(const char *output)
{
	const char *text = find_line(output, WARNING_PREFIX);

	for (unsigned count = 0; text != NULL && count < WARNINGS_MAX; count++) {
		size_t length = strcspn(text, "\n");

		log_write(LOG_WARNING, "the fence program warns: %.*s", (int)length, text);
		text = find_line(text + length, WARNING_PREFIX);
	}
}

static void retry_later(struct fence_call *call, const char *outcome, const char *output)
{
	if (strcmp(call->outcome, outcome) != 0) {
		log_warnings(output);
		log_write(LOG_ERR, "%s", describe(call, outcome));
	}
	(void)snprintf(call->outcome, sizeof(call->outcome), "%s", outcome);
	set_timer(call, call->program.retry_ns);
	if (call->request.failed_fn != NULL)
		call->request.failed_fn(call->request.context);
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
	retry_later(call, outcome, output);
}

static void on_ended(void *context, int status, int number, const char *output)
{
	struct fence_call *call = context;

	call->attempt = NULL;
	stop_timer(call);
	if (status != 0) {
		note_failure(call, status, number, output);
		return;
	}
	log_warnings(output);
	call->request.succeeded_fn(call->request.context, output);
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

/* 0 unless the program has stated a valid one. */
static uint64_t requested_limit_ns(const char *output)
{
	const char *text = find_line(output, TIME_LIMIT_PREFIX);
	size_t digits = text != NULL ? strspn(text, "0123456789") : 0;

	if (digits == 0 || digits > TIME_LIMIT_DIGITS || text[digits] != '\n')
		return 0;
	return strtoull(text, NULL, 10) * NS_PER_S;
}

static void enforce_time_limit(struct fence_call *call)
{
	char *output = child_output(call->attempt);
	uint64_t end_ns = call->begun_ns + requested_limit_ns(output), now_ns = clock_ns(CLOCK_MONOTONIC);

	if (now_ns < end_ns) {
		set_timer(call, end_ns - now_ns);
	} else {
		abandon_attempt(call);
		retry_later(call, "did not finish in time, and was killed", output);
	}
	free(output);
}

static void on_timer(void *context)
{
	struct fence_call *call = context;

	call->timer = 0;
	if (call->attempt == NULL)
		begin_attempt(call);
	else
		enforce_time_limit(call);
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

bool fence_call_is_running(const struct fence_call *call)
{
	return call != NULL && call->attempt != NULL;
}

bool fence_output_names_arbiter(const char *output)
{
	return find_line(output, ARBITER_PREFIX) != NULL;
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
