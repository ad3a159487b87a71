/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/node/inquiry.h"

#include <errno.h>
#include <stdlib.h>

#include "common/memory.h"
#include "daemon/core/managed/discovery/fitting.h"
#include "daemon/core/managed/legs/visibility.h"
#include "daemon/core/managed/metadata/evidence.h"
#include "daemon/core/timers.h"

struct inquiry_command {
	TAILQ_ENTRY(inquiry_command) entry;
	uint64_t token;
	struct uuid fingerprint, mirror;
};

void inquiry_init(struct inquiry *inquiry)
{
	TAILQ_INIT(&inquiry->commands);
}

void inquiry_fini(struct inquiry *inquiry)
{
	for (struct inquiry_command *command = TAILQ_FIRST(&inquiry->commands), *next; command != NULL;
	     command = next) {
		next = TAILQ_NEXT(command, entry);
		free(command);
	}
}

/* --- replying --- */

/* The requests are served one at a time, in the order of the node IDs. */
static void serve(struct inquiry *inquiry, struct host *host)
{
	if (inquiry->is_surveying)
		return;
	NODE_FOREACH (node, host->replica.members & ~node_bit(host->config.node)) {
		const struct record_inquiry *asked = &replica_node(&host->replica, node)->inquiry;

		if (asked->request == 0)
			continue;
		if (asked->request != inquiry->served.request) {
			inquiry->served = *asked;
			inquiry->is_surveying = true;
			effect_add(&host->effects, EFFECT_SURVEY, 1)->survey = asked->fingerprint;
		}
		return;
	}
}

void inquiry_surveyed(struct inquiry *inquiry, const struct mirror_list *mirrors, const struct event *event)
{
	const struct mirror *mirror = mirror_by_id(mirrors, &inquiry->served.mirror);
	struct record_inquiry *record = &inquiry->record;

	inquiry->is_surveying = false;
	record->reply = inquiry->served.request;
	record->is_in_use = event->surveyed.is_in_use;
	if (mirror == NULL || !context_participates(mirror_context(mirror)))
		record->result = MISFIT_NONE;
	else if (event->surveyed.misfit != MISFIT_NONE || event->surveyed.traits->size_bytes == 0)
		record->result = event->surveyed.misfit;
	else
		record->result = fitting_check(mirror_context(mirror), &inquiry->served.fingerprint,
					       event->surveyed.traits)
				     .misfit;
}

/* --- asking --- */

void inquiry_begin(struct inquiry *inquiry, const struct event *event)
{
	struct inquiry_command *command = memory_new(sizeof(*command));

	command->token = event->token;
	command->fingerprint = event->command.change.disk;
	if (!uuid_from_text(event->command.uuid, &command->mirror))
		command->mirror = (struct uuid){};
	TAILQ_INSERT_TAIL(&inquiry->commands, command, entry);
}

struct replies {
	node_set_t awaited, unable, in_use, misfitting;
};

static struct replies collect(const struct inquiry *inquiry, struct host *host)
{
	struct replies replies = {};

	NODE_FOREACH (node, host->replica.members & ~node_bit(host->config.node)) {
		const struct node_report *report = replica_node(&host->replica, node);

		if (report->boot != 0 && (report->features.compatible & FEATURE_INQUIRY) == 0)
			replies.unable |= node_bit(node);
		else if (report->inquiry.reply != inquiry->record.request)
			replies.awaited |= node_bit(node);
		else if (report->inquiry.is_in_use)
			replies.in_use |= node_bit(node);
		else if (report->inquiry.result != MISFIT_NONE)
			replies.misfitting |= node_bit(node);
	}
	return replies;
}

/* NULL if no node objects. */
static const char *refusal(struct host *host, struct replies replies)
{
	node_id_t node = node_set_first(replies.misfitting);
	enum misfit misfit;

	if (replies.in_use != 0)
		return effect_text(&host->effects,
				   "it is in use on %s, so it may be the wrong disk. Next, there: lsblk -o "
				   "+WWN,FSTYPE,LABEL",
				   evidence_nodes_text(replies.in_use).text);
	if (replies.awaited != 0)
		return effect_text(&host->effects,
				   "node %u has not replied in time. Next, there: journalctl -u mirrorlogd",
				   node_set_first(replies.awaited));
	if (node == NODE_NONE)
		return NULL;
	misfit = replica_node(&host->replica, node)->inquiry.result;
	return effect_text(&host->effects, "node %u %s. Next, on node %u: %s", node,
			   visibility_problem(misfit), node, misfit_remedy(misfit));
}

static const char *warning(struct host *host, struct replies replies)
{
	if (!replica_is_member(&host->replica, host->config.node))
		return "the other nodes, because this one is not in the cluster";
	return replies.unable == 0 ? ""
				   : effect_text(&host->effects, "%s, because of an older release",
						 evidence_nodes_text(replies.unable).text);
}

/* Returns true if the command has been answered. */
static bool ask(struct inquiry *inquiry, struct host *host, struct inquiry_command *command)
{
	struct replies replies;
	const char *why;

	if (inquiry->record.request == 0) {
		inquiry->record.request = host_random(host);
		inquiry->record.fingerprint = command->fingerprint;
		inquiry->record.mirror = command->mirror;
		/* A node may first have to end its survey for another request. */
		inquiry->deadline_ns = host->now_ns + 2 * COMMAND_NS;
	}
	replies = collect(inquiry, host);
	if (replies.awaited != 0 && replies.in_use == 0 && host->now_ns < inquiry->deadline_ns)
		return false;
	why = refusal(host, replies);
	effect_answer(&host->effects, &command->token, why == NULL ? 0 : -EBUSY,
		      why == NULL ? warning(host, replies) : why);
	inquiry->record.request = 0;
	return true;
}

uint64_t inquiry_advance(struct inquiry *inquiry, struct host *host)
{
	serve(inquiry, host);
	for (struct inquiry_command *command = TAILQ_FIRST(&inquiry->commands), *next; command != NULL;
	     command = next) {
		if (!ask(inquiry, host, command))
			return inquiry->deadline_ns;
		next = TAILQ_NEXT(command, entry);
		TAILQ_REMOVE(&inquiry->commands, command, entry);
		free(command);
	}
	return NEVER_NS;
}
