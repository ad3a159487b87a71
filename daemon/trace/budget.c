/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/trace/budget.h"

#include <inttypes.h>
#include <string.h>

#include "daemon/port/system/log.h"
#include "daemon/trace/line.h"

/* How much of the queue to a slow reader the trace may fill, in percent. The rest is for the other messages. */
#define BUSY_BACKLOG 25
#define RARE_BACKLOG 50

static const struct {
	const char *name;
	unsigned steps, backlog;
} TOPICS[TOPICS_END] = {
    [TOPIC_WRITES] = {"writes", 40, BUSY_BACKLOG},
    [TOPIC_REMOTE_WRITES] = {"remote writes", 20, BUSY_BACKLOG},
    [TOPIC_QUERIES] = {"reads and status", 10, BUSY_BACKLOG},
    [TOPIC_RECOVERING] = {"is_remote_recovering", 10, BUSY_BACKLOG},
    [TOPIC_RESYNC] = {"resync", 20, BUSY_BACKLOG},
    [TOPIC_ERRORS] = {"errors", 20, BUSY_BACKLOG},
    [TOPIC_STATE] = {"state changes", 200, BUSY_BACKLOG},
    [TOPIC_AGREEMENT] = {"views and votes", 1000, RARE_BACKLOG},
};

bool budget_take(struct budget *budget, enum topic topic)
{
	if (budget->spent[topic] < TOPICS[topic].steps) {
		budget->spent[topic]++;
		if (log_backlog_percent() < TOPICS[topic].backlog)
			return true;
	}
	budget->omitted[topic]++;
	return false;
}

void budget_renew(struct budget *budget)
{
	struct line line = {0};

	memset(budget->spent, 0, sizeof(budget->spent));
	for (unsigned topic = 0; topic < TOPICS_END; topic++)
		if (budget->omitted[topic] > 0)
			line_add(&line, "%s %" PRIu64 " of %s", *line.text == '\0' ? "steps omitted:" : ",",
				 budget->omitted[topic], TOPICS[topic].name);
	if (*line.text == '\0' || log_backlog_percent() >= BUSY_BACKLOG)
		return;
	log_trace(line.text);
	memset(budget->omitted, 0, sizeof(budget->omitted));
}
