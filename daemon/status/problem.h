/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What is wrong with the node, a managed mirror or an external log, in the form that the history and the JSON use. */
#ifndef DAEMON_STATUS_PROBLEM_H
#define DAEMON_STATUS_PROBLEM_H

#include "daemon/core/managed/status.h"
#include "daemon/port/control/json_add.h"
#include "daemon/status/external_diagnosis.h"

struct problem {
	const char *reason;	 /* a static keyword; "none" if nothing is wrong */
	node_id_t node;		 /* that is waited for, or NODE_NONE */
	uint64_t since_s;	 /* 0: unknown */
	const char *text, *help; /* borrowed */
};

/* Also for the node. */
static inline struct problem managed_problem(const struct status_trouble *trouble)
{
	return (struct problem){status_reason_name(trouble->reason), trouble->node, trouble->since_s,
				trouble->text, trouble->help};
}

static inline struct problem external_problem(const struct diagnosis *diagnosis)
{
	return (struct problem){diagnosis->reason, diagnosis->node, diagnosis->since_s, diagnosis->text,
				diagnosis->help};
}

/* `object` describes whatever has the problem. */
static inline void problem_add(struct json_object *object, struct problem problem)
{
	text_add(object, "reason", problem.reason);
	node_add(object, "waits_for_node", problem.node);
	number_add(object, "since_s", problem.since_s);
	text_add(object, "text", problem.text);
	text_add(object, "help", problem.help);
}

#endif
