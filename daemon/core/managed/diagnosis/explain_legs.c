/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/diagnosis/explain_legs.h"

#include <stdio.h>

#include "common/shell_word.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/managed/upkeep/upkeep.h"
#include "protocol/disk/ranking.h"
#include "protocol/disk/selection.h"

/*
 * Writes why the leg has failed, as a suffix for "leg N is out"; empty if that is not known. Once all daemons
 * that knew the cause have exited, only the superblock's `failed_by_error` remains, which says whether the
 * cause was an error.
 */
static void why_out(const struct mirror *mirror, unsigned leg, char ret_why[160])
{
	const struct context *context = mirror_context(mirror);
	const struct leg_disk *disk = disks_get(context, leg);
	const char *heard = outage_hearsay(mirror_upkeep(mirror)->outage, leg)->text;

	ret_why[0] = '\0';
	if (uuid_is_zero(&context->superblock.legs[leg].disk))
		(void)snprintf(ret_why, 160, ": it has no disk yet");
	else if (*mirror_diverged_disk(mirror, leg) != '\0')
		(void)snprintf(ret_why, 160, ": split brain, its disk was modified independently");
	else if (disk->failure != NULL)
		(void)snprintf(ret_why, 160, ": %s", disk->failure);
	else if (*heard != '\0')
		(void)snprintf(ret_why, 160, ": %s", heard);
	else if (leg_set_has(context->superblock.upkeep.failed_by_error, leg))
		(void)snprintf(ret_why, 160, ": its disk had an error, or was missing");
	else if (disk->failed_by != NODE_NONE)
		(void)snprintf(ret_why, 160, ": node %u took it out", disk->failed_by);
}

/*
 * Returns another node that would have to vote on adding a disk to the mirror, but cannot vote now; NODE_NONE
 * if there is none.
 */
static node_id_t unready_node(const struct context *context)
{
	node_set_t ready = nodes_able_to_lead(context) & ~standing_nodes(context, STANDING_FROZEN);

	return node_set_first(standing_voters(context, LEG_BUILDING) & nodes_others(context) & ~ready);
}

static bool may_be_re_added(const struct superblock *superblock, unsigned leg)
{
	struct superblock of_source = *superblock;

	of_source.self = superblock->source;
	return superblock_source_saw_failure(&of_source, leg);
}

/*
 * True if this or another node has rejected the leg's disk, because the heartbeats show that it was, for
 * example, rolled back or overwritten.
 */
static bool was_rejected(const struct mirror *mirror, unsigned leg)
{
	const struct hearsay *heard = outage_hearsay(mirror_upkeep(mirror)->outage, leg);

	return disk_health_rejection(&disks_get(mirror_context(mirror), leg)->health) != DISK_INTACT ||
	       (*heard->text != '\0' && heard->is_rejected);
}

static enum advice advice_for_failed_leg(const struct mirror *mirror, unsigned leg)
{
	const struct context *context = mirror_context(mirror);

	if (!context->host->quorate)
		return ADVICE_REBUILD_NEEDS_QUORUM;
	if (unready_node(context) != NODE_NONE)
		return ADVICE_REBUILD_NEEDS_NODE;
	if (uuid_is_zero(&context->superblock.legs[leg].disk))
		return ADVICE_ADD;
	if (leg_set_has(ranking_due_for_removal(&context->superblock), leg))
		return ADVICE_AWAIT_REMOVAL;
	if (*mirror_diverged_disk(mirror, leg) != '\0')
		return ADVICE_RESCUE;
	if (was_rejected(mirror, leg))
		return ADVICE_REBUILD_REJECTED;
	if (!may_be_re_added(&context->superblock, leg))
		return ADVICE_REPLACE;
	if (ranking_disk_is_needed(&context->superblock, leg))
		return ADVICE_RE_ADD_LAST_COPY;
	if (context->superblock.legs[leg].replaces != 0)
		return ADVICE_RE_ADD_OR_REMOVE;
	return ADVICE_DEFAULT;
}

static void explain_failed_leg(const struct mirror *mirror, unsigned leg, struct status_mirror *status)
{
	const struct context *context = mirror_context(mirror);
	const struct shell_word diverged = shell_word(mirror_diverged_disk(mirror, leg), "DISK");
	char why[160];

	why_out(mirror, leg, why);
	(void)explain(mirror, status,
		      CONDITION(CONDITION_LEG_OUT, .leg = leg, .detail = why,
				.advice = advice_for_failed_leg(mirror, leg), .count = unready_node(context),
				.remedy = diverged.text));
}

void explain_each_leg_out(const struct mirror *mirror, struct status_mirror *status)
{
	for (struct status_leg *leg = status->legs; leg < status->legs + status->leg_count; leg++) {
		char name[LEG_NAME_BYTES], why[160];

		if (leg->state != LEG_OUT)
			continue;
		why_out(mirror, leg->index, why);
		explain_append(leg->out_text, "%s is out%s",
			       condition_leg_name(mirror_context(mirror), leg->index, name), why);
		if (!was_rejected(mirror, leg->index) &&
		    may_be_re_added(&mirror_context(mirror)->superblock, leg->index))
			(void)snprintf(leg->returned_path, sizeof(leg->returned_path), "%s",
				       mirror_returned_disk(mirror, leg->index));
	}
}

bool explain_out(const struct mirror *mirror, struct status_mirror *status)
{
	const struct status_leg *end = status->legs + status->leg_count, *out = status->legs;
	const char *separator = ". I/O continues on ";

	while (out < end && out->state != LEG_OUT)
		out++;
	if (out == end)
		return false;
	explain_failed_leg(mirror, out->index, status);
	status->trouble.since_s = out->since_s;
	if (out->replaces != 0)
		explain_append(status->trouble.text, ". It was to replace leg %u",
			       leg_set_first(out->replaces));
	for (const struct status_leg *leg = out + 1; leg < end; leg++)
		if (leg->state == LEG_OUT)
			explain_append(status->trouble.text, ". Leg %u is out, too",
				       (unsigned)(leg - status->legs));
	for (const struct status_leg *leg = status->legs; leg < end; leg++) {
		if (leg->state != LEG_GOOD)
			continue;
		explain_append(status->trouble.text, "%s%s", separator, leg->path);
		separator = " and ";
	}
	for (const struct status_leg *leg = out; leg < end; leg++)
		if (*leg->returned_path != '\0')
			explain_append(status->trouble.text, ". The disk of leg %u is %s on this node, as %s",
				       (unsigned)(leg - status->legs),
				       leg->failed_by_error ? "readable again" : "readable",
				       leg->returned_path);
	return true;
}

bool explain_copying(const struct mirror *mirror, struct status_mirror *status)
{
	const struct context *context = mirror_context(mirror);
	const struct copier *copier = mirror_copier(mirror);
	struct window wanted = schedule_yield_request(&copier->schedule);
	node_id_t unreported = node_set_first(nodes_unreported(context));

	if (status->dirty_regions == 0)
		return unreported != NODE_NONE &&
		       explain(mirror, status, CONDITION(CONDITION_UNREPORTED_SLOT, .node = unreported));
	if (!replica_is_complete(&context->host->replica))
		return explain(mirror, status, CONDITION(CONDITION_RESYNC_AWAITS_DAEMONS));
	if (range_lock_is_incoherent(&copier->lock))
		return explain(mirror, status, CONDITION(CONDITION_INCOHERENT));
	if (context->host->copying.paused)
		return explain(mirror, status, CONDITION(CONDITION_PAUSED));
	if (copier_is_idle(copier) && wanted.count > 0)
		return explain(mirror, status, CONDITION(CONDITION_WRITERS, .count = wanted.first));
	return explain(mirror, status, CONDITION(CONDITION_RESYNC, .count = status->dirty_regions));
}

/*
 * Reports a leg that still counts as rebuilding although nothing is left to resync. Such a leg counts as in
 * sync only after the nodes have confirmed in a ballot that the rebuild is complete.
 */
bool explain_building(const struct mirror *mirror, struct status_mirror *status)
{
	const struct context *context = mirror_context(mirror);

	for (unsigned leg = 0; leg < LEGS; leg++) {
		if (context->superblock.legs[leg].state != LEG_BUILDING)
			continue;
		return explain(mirror, status, CONDITION(CONDITION_REBUILT, .leg = leg));
	}
	return false;
}

/*
 * Reports each leg that replaces another one. If the status already has a problem, such as the rebuild, this
 * only adds a sentence to it.
 */
void explain_replacement(const struct mirror *mirror, struct status_mirror *status)
{
	leg_set_t due = ranking_due_for_removal(&mirror_context(mirror)->superblock);

	for (unsigned number = 0; number < status->leg_count; number++) {
		leg_set_t old = status->legs[number].replaces;
		enum condition_code code;

		if (old == 0)
			continue;
		if (status->trouble.reason != REASON_NONE) {
			explain_append(status->trouble.text,
				       ". Leg %u replaces leg %u, which is removed afterwards", number,
				       leg_set_first(old));
			continue;
		}
		code = leg_set_has(due, status->legs[leg_set_first(old)].index)
			   ? CONDITION_REPLACED
			   : CONDITION_REPLACED_BUT_NEEDED;
		(void)explain(mirror, status,
			      CONDITION(code, .leg = status->legs[number].index,
					.count = leg_set_first(old)));
	}
}
