/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/discovery/safe_start.h"

#include <stdio.h>

#include "common/invariant.h"
#include "daemon/core/managed/discovery/degraded.h"
#include "daemon/core/managed/discovery/search.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/heartbeat.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/managed/node/records.h"
#include "daemon/core/managed/node/refusals.h"
#include "daemon/core/timers.h"

static uint64_t delay_s(const struct context *context)
{
	return context->superblock.upkeep.settings.values[SETTING_START_AFTER];
}

static leg_set_t missing_legs(const struct context *context)
{
	return superblock_members(&context->superblock) & ~disks_working(context);
}

static void set_evidence(struct safe_start *start, struct evidence evidence)
{
	start->evidence = evidence;
	start->sentence = evidence_text(evidence);
}

void safe_start_begin(struct safe_start *start, const struct context *context)
{
	INVARIANT(context_phase(context) == PHASE_FINDING && !context_devices_exist(context));
	start->found_ns = context->host->now_ns;
	start->headers_ticket = 0;
}

bool safe_start_is_judging(const struct safe_start *start)
{
	return start->found_ns != 0;
}

/*
 * Judges whether the visible legs have the latest data, from the records of the mirror that the nodes keep on
 * their local disks. Returns false while it waits for a read of the slot headers, which is for at most
 * DISK_SLOW_NS.
 *
 * The slot headers are read only if the records leave the question open. The headers on an outdated disk can
 * show nodes as active that are not, and reading them could get those nodes fenced.
 */
static bool gather_evidence(struct safe_start *start, const struct context *context)
{
	bool has_headers = start->headers_ticket != 0 &&
			   peers_answered(context->peers, start->headers_ticket);

	set_evidence(start, evidence_judge(context, evidence_legs(context), has_headers));
	if (start->evidence.kind != EVIDENCE_UNREAD || evidence_legs(context) == 0 ||
	    nodes_others_are_running(context))
		return true;
	if (start->headers_ticket == 0)
		start->headers_ticket = peers_ask(context->peers);
	return context_is_due(context, start->found_ns + DISK_SLOW_NS);
}

/*
 * True if this node has written heartbeats to each missing disk that is in sync. Only then may it start
 * without those disks automatically (--start-after). The node notes such a start in a file on its local disk.
 * If it loses that file and the disks return, its heartbeats on them show that a file is missing, so they do
 * not pass as current.
 */
static bool is_known_on_missing_disks(const struct context *context)
{
	const struct node_record *record = records_of(context->host, context->node, &context->id);

	for (leg_set_t legs = missing_legs(context) & superblock_in_sync(&context->superblock); legs != 0;
	     legs &= legs - 1) {
		const struct recorded_disk *disk =
		    record != NULL
			? node_record_disk(record, &context->superblock.legs[leg_set_first(legs)].disk)
			: NULL;

		if (disk == NULL || disk->receipt == 0)
			return false;
	}
	return true;
}

/*
 * True if the activation should wait, and then start without the missing disk if that loses nothing
 * (--start-after). It never does if a disk was rejected, for example as rolled back, because that disk may be
 * the first of several that an administrator restores.
 */
static bool is_wanted(const struct safe_start *start, const struct context *context)
{
	enum evidence_kind kind = start->evidence.kind;

	return delay_s(context) != 0 && !degraded_is_allowed(context) && missing_legs(context) != 0 &&
	       evidence_legs(context) != 0 && !disks_any_has_rejection(context) &&
	       !heartbeat_knows_later_epoch(context) &&
	       (kind == EVIDENCE_CURRENT || kind == EVIDENCE_NO_ANSWER || kind == EVIDENCE_UNREAD);
}

enum start_decision safe_start_judge(struct safe_start *start, const struct context *context)
{
	uint64_t now_ns = context->host->now_ns, due_ns;
	bool is_left_to_others;

	if (!gather_evidence(start, context))
		return START_PENDING;
	start->found_ns = 0;
	if (!is_wanted(start, context))
		return START_DECIDED;
	is_left_to_others = nodes_others_are_running(context) || context_superblock_is_old(context) ||
			    !is_known_on_missing_disks(context);
	due_ns = refusals_note_missing(context->host, &context->id, missing_legs(context),
				       !start->has_waited) +
		 delay_s(context) * CORE_NS_PER_S + (is_left_to_others ? COMMAND_NS : 0);
	start->has_waited = true;
	if (now_ns < due_ns) {
		search_not_after(context, due_ns < now_ns + SEARCH_URGENT_NS / 2
					      ? due_ns
					      : now_ns + SEARCH_URGENT_NS / 2);
		return START_DELAYED;
	}
	if (start->evidence.kind == EVIDENCE_CURRENT && !is_left_to_others && degraded_is_possible(context))
		degraded_allow(context, CONSENT_PROOF);
	return START_DECIDED;
}

struct evidence safe_start_evidence(const struct safe_start *start)
{
	return start->evidence;
}

struct condition safe_start_wait(const struct safe_start *start, const struct context *context)
{
	INVARIANT(missing_legs(context) != 0 && delay_s(context) != 0 && !degraded_is_allowed(context));
	return CONDITION(WAIT_START_DELAY, .leg = leg_set_first(missing_legs(context)),
			 .count = delay_s(context),
			 .detail = nodes_others_are_running(context) ? "Another node uses the mirror"
								     : start->sentence.text);
}

void safe_start_note_refusal(const struct safe_start *start, const struct context *context, const char *why)
{
	struct status_refusal refusal = {.mirror = context->id,
					 .at_s = context->host->wall_s,
					 .visible_data = evidence_keyword(start->evidence)};

	(void)snprintf(refusal.name, sizeof(refusal.name), "%s", context->superblock.name);
	(void)snprintf(refusal.text, sizeof(refusal.text), "%s", why);
	refusals_note(context->host, &refusal,
		      start->evidence.kind == EVIDENCE_CURRENT ? context->superblock.generation : 0);
}

void safe_start_check_waits(const struct safe_start *start, const struct context *context)
{
	if (start->found_ns == 0 || context_phase(context) != PHASE_FINDING || context_needs_upgrade(context))
		return;
	INVARIANT(start->evidence.kind == EVIDENCE_UNREAD && !nodes_others_are_running(context));
	INVARIANT(peers_are_awaited(context->peers) &&
		  context_awaits(context, start->found_ns + DISK_SLOW_NS));
}
