/* SPDX-License-Identifier: GPL-2.0-or-later */
/* How the trace shows copies, samples and status queries of external tables. */
#include "tests/unit/runner.h"

#include <errno.h>
#include <stdio.h>

#include "daemon/core/external/external.h"
#include "daemon/port/system/log.h"
#include "daemon/trace/trace.h"

static char last_line[512];

/* These two stand in for log.c. */
void log_trace(const char *line)
{
	(void)snprintf(last_line, sizeof(last_line), "%s", line);
}

unsigned log_backlog_percent(void)
{
	return 0;
}

static void expect_line(const char *part)
{
	if (strstr(last_line, part) == NULL)
		fail_msg("\"%s\" lacks \"%s\"", last_line, part);
}

static void trace_io(struct external_io_request request, struct external_io_result result)
{
	struct trace *trace = trace_new(NULL, 1);

	request.uuid = "id";
	result.kind = request.kind;
	trace_effect(trace, TRACE_EXTERNAL, &(struct effect){.type = EFFECT_TABLE_IO, .table_io = &request});
	trace_event(trace, TRACE_EXTERNAL, &(struct event){.type = EVENT_TABLE_IO, .table_io = &result});
	trace_free(trace);
}

TEST(copy_shows_its_legs_and_its_fault)
{
	struct external_io_request copy = {.kind = EXTERNAL_IO_COPY, .size_bytes = 4096, .source = 1};

	trace_io(copy, (struct external_io_result){.error = 0});
	expect_line("copy 4096 bytes at 0 from leg 1, read only: done");
	copy.targets = 5;
	copy.is_durable = true;
	trace_io(copy, (struct external_io_result){.error = -EIO,
						   .failed_legs = 4,
						   .failed_sector = 7,
						   .is_dead = true});
	expect_line("from leg 1 to legs 0 2, with flush: Input/output error on leg 2, sector 7, dead");
}

TEST(sample_shows_its_result)
{
	trace_io((struct external_io_request){.kind = EXTERNAL_IO_SAMPLE, .targets = 4},
		 (struct external_io_result){.differing_legs = 4});
	expect_line("compare a sample of legs 0 2: different");
}

TEST(status_query_shows_the_letters)
{
	const struct target_layout target = {.device = {253, 7}, .start_sector = 64};
	const struct external_examination result = {.letters = {"AD"}};
	struct trace *trace = trace_new(NULL, 1);

	trace_effect(trace, TRACE_EXTERNAL, &(struct effect){.type = EFFECT_EXAMINE, .examine = &target});
	trace_event(trace, TRACE_EXTERNAL, &(struct event){.type = EVENT_EXAMINED, .examined = &result});
	expect_line("device 253:7: query status at sector 64: AD (");
	trace_free(trace);
}
