/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Names the disk or node for which I/O waits, also if it bypasses the daemon. */
#include <inttypes.h>

#include "daemon/trace/internal.h"

#define NAMED_NS CORE_NS_PER_S

static bool begin(struct trace *trace, struct line *line, uint64_t wait_ns)
{
	if (wait_ns < NAMED_NS || !budget_take(&trace->budget, TOPIC_STATE))
		return false;
	line_add(line, "I/O has waited %.1f s", (double)wait_ns / CORE_NS_PER_S);
	return true;
}

void trace_managed_wait(struct trace *trace, const struct status_mirror *mirror)
{
	struct line line = {0};

	line_add(&line, "%s: ", mirror->name);
	if (!begin(trace, &line, mirror->oldest_wait_ns))
		return;
	for (unsigned number = 0; number < mirror->leg_count; number++)
		if (mirror->legs[number].wait_ns >= NAMED_NS / 2)
			line_add(&line, ", for leg %u (%s)", number, mirror->legs[number].path);
	if (mirror->blocked_by != NODE_NONE)
		line_add(&line, ", for the resync of node %u", mirror->blocked_by);
	for (const struct tally *tally = trace->tallies; tally < trace->tallies + trace->tally_count; tally++)
		if (uuid_equal(&tally->mirror, &mirror->mirror) && tally->awaited != 0)
			line_add_nodes(&line, ", for the vote of node", tally->awaited);
	if (mirror->trouble.text[0] != '\0')
		line_add(&line, "; status: %s", mirror->trouble.text);
	log_trace(line.text);
}

static void trace_table_wait(struct trace *trace, const struct external_log_status *log,
			     const struct external_table_status *table)
{
	struct line line = {0};

	line_add_external(&line, log->uuid);
	if (!begin(trace, &line, table->wait_ns > table->io_wait_ns ? table->wait_ns : table->io_wait_ns))
		return;
	for (unsigned leg = 0; leg < table->leg_count; leg++)
		if (table->legs[leg].wait_ns >= NAMED_NS / 2)
			line_add(&line, ", for leg %u (%u:%u)", leg, table->legs[leg].device.major,
				 table->legs[leg].device.minor);
	if (table->wait == EXTERNAL_WAIT_LEADER && table->wait_node == trace->node && log->disk)
		line_add(&line, ", for the log device (%u:%u)", log->device.major, log->device.minor);
	else if (table->wait_node != NODE_NONE)
		line_add(&line, ", for node %u", table->wait_node);
	log_trace(line.text);
}

void trace_external_waits(struct trace *trace, const struct external_log_status *log)
{
	for (size_t i = 0; i < log->table_count; i++)
		trace_table_wait(trace, log, &log->tables[i]);
}
