/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a fence program prints. It first runs into the timeout, then fails twice, and then succeeds. No program is run. */
#include "common/duration.h"
#include "daemon/port/cluster/fence_call.h"
#include "daemon/port/system/child.h"
#include "tests/fuzz/output.h"

#define TIME_LIMIT_MAX_S 999999

static struct child {
	struct child_request request;
	char *output;
} program;
static qb_loop_timer_dispatch_fn timer_fn;

int32_t qb_loop_timer_add(qb_loop_t *loop, enum qb_loop_priority priority, uint64_t delay_ns, void *context,
			  qb_loop_timer_dispatch_fn dispatch_fn, qb_loop_timer_handle *ret_timer)
{
	(void)loop, (void)priority, (void)context;
	FUZZ_CHECK(delay_ns <= TIME_LIMIT_MAX_S * NS_PER_S);
	timer_fn = dispatch_fn;
	*ret_timer = 0; /* so that it is never deleted */
	return 0;
}

struct child *child_run(qb_loop_t *loop, const struct child_request *request)
{
	(void)loop;
	program.request = *request;
	return &program;
}

char *child_output(const struct child *child)
{
	return strdup(child->output);
}

void child_kill(const struct child *child)
{
	(void)child;
}

void child_reap(struct child *child, int timeout_ms)
{
	(void)child, (void)timeout_ms;
}

static void on_success(void *has_succeeded, const char *output)
{
	*(bool *)has_succeeded = true;
	FUZZ_CHECK(fence_output_names_arbiter(output) ==
		   (strstr(output, "arbiter=") == output || strstr(output, "\narbiter=") != NULL));
}

/* Returns the number of lines that the end has logged. */
static unsigned end_attempt(struct fence_call *call, int status)
{
	if (!fence_call_is_running(call))
		timer_fn(call);
	output_log_lines = 0;
	program.request.ended_fn(program.request.context, status, 0, program.output);
	return output_log_lines;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	bool has_succeeded = false;
	const struct fence_request request = {"fence", "node2", 2, .succeeded_fn = on_success,
					      .context = &has_succeeded};
	struct fence_call *call = fence_call_start(NULL, &(struct fence_program){.path = "program"},
						   &request);

	program.output = strndup((const char *)data, size);
	timer_fn(call);
	timer_fn(call);
	FUZZ_CHECK(!fence_call_is_running(call) || strstr(program.output, "time-limit=") != NULL);
	FUZZ_CHECK(end_attempt(call, 1) > 0);
	FUZZ_CHECK(end_attempt(call, 1) == 0);
	FUZZ_CHECK(!has_succeeded && output_is_printable(fence_call_trouble(call)));
	FUZZ_CHECK(end_attempt(call, 0) <= 100 && has_succeeded);
	fence_call_free(call);
	free(program.output);
	return 0;
}
