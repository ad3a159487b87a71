/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/mirror/finding.h"

#include <string.h>

#include "common/invariant.h"
#include "daemon/core/managed/discovery/degraded.h"
#include "daemon/core/managed/discovery/recording.h"
#include "daemon/core/managed/discovery/screening.h"
#include "daemon/core/managed/discovery/search.h"
#include "daemon/core/managed/mirror/lifecycle.h"
#include "daemon/core/managed/metadata/heartbeat.h"
#include "daemon/core/managed/node/refusals.h"
#include "daemon/core/timers.h"

/*
 * Returns a refusal if the disks that were found belong to a mirror that this node already has; otherwise
 * NULL. Call it before `mirror` gets its UUID. The UUIDs and names of a node's mirrors must be unique, but a
 * command gives only one of the two, so a clash shows only when the disks have been found.
 */
static const char *rival_has_disks(const struct mirror *mirror, const struct found_disk *disks, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		const struct mirror *rival;
		struct superblock superblock;

		if (superblock_decode(disks[i].label, &superblock) != SUPERBLOCK_GOOD)
			continue;
		rival = mirror_by_id(mirror->list, &superblock.mirror);
		if (rival != NULL)
			return effect_text(
			    &mirror->context.host->effects,
			    "another command has activated this mirror as %s. Next: mirrorlogctl "
			    "status %s",
			    rival->context.name, rival->context.name);
	}
	return NULL;
}

/*
 * Returns a refusal if another mirror on this node has the name in this mirror's superblock; otherwise NULL.
 * Call it after the superblock has been chosen.
 */
static const char *rival_has_name(const struct mirror *mirror)
{
	const struct context *context = &mirror->context;
	const struct mirror *rival;

	MIRROR_FOREACH (rival, mirror->list)
		if (rival != mirror && context_is_identified(&rival->context) &&
		    strcmp(rival->context.name, context->superblock.name) == 0)
			return effect_text(
			    &context->host->effects,
			    "its name %s belongs to the mirror %s on this node. Next: mirrorlogctl "
			    "rename %s NEWNAME",
			    context->superblock.name, rival->context.id_text, context->id_text);
	return NULL;
}

static bool begin_loading(struct mirror *mirror)
{
	const struct context *context = &mirror->context;

	INVARIANT(context_is_identified(context) && context->node <= context->superblock.slots);
	INVARIANT(context->inherited || degraded_is_allowed(context) ||
		  (superblock_members(&context->superblock) & ~disks_present(context)) == 0);
	INVARIANT((superblock_in_sync(&context->superblock) & disks_present(context)) != 0);
	refusals_forget(context->host, &context->id, context->superblock.name);
	search_hurry(context);
	degraded_note_disks(context);
	heartbeat_remember(context, true);
	mirror->lifecycle.headers_ticket = peers_ask(context->peers);
	bitmaps_begin(&mirror->lifecycle.own_bitmaps, context->node);
	return lifecycle_move(mirror, PHASE_LOADING);
}

/* The path of a leg's disk that the search has found in that state, or NULL. Spares and failed legs get no writes. */
static const char *find_leg_with(const struct context *context, const struct event *event,
				 enum scsi_reservation reservation)
{
	for (const struct found_disk *disk = event->found.disks;
	     disk < event->found.disks + event->found.count; disk++)
		for (unsigned leg = 0; leg < LEGS; leg++)
			if (disks_get(context, leg)->handle == disk->disk && disk->reservation == reservation)
				return disk->path;
	return NULL;
}

/*
 * Returns true if only some legs have a SCSI reservation, so that a fenced node could write to the others. A
 * fence agent reserves one disk after the other, so the activation is refused only if further searches agree.
 */
static bool stop_if_partly_reserved(struct mirror *mirror, const struct event *event)
{
	const struct context *context = &mirror->context;
	const char *reserved = find_leg_with(context, event, SCSI_RESERVED),
		   *open = find_leg_with(context, event, SCSI_UNRESERVED);
	bool is_partial = reserved != NULL && open != NULL;

	if (context_has_lasted(context, &mirror->lifecycle.partly_reserved_ns, is_partial, UNFENCING_NS))
		lifecycle_refuse(
		    mirror, effect_text(&context->host->effects,
					"%s has no SCSI reservation, unlike %s, so a fenced node could write "
					"to it. Next: list all disks of the mirror in the fence device; see "
					"\"Fencing with SCSI reservations\" in mirrorlog-sites(7)",
					open, reserved));
	return is_partial;
}

bool finding_search_ended(struct mirror *mirror, const struct event *event)
{
	const struct context *context = &mirror->context;
	const struct found_disk *disks = event->found.disks;
	size_t count = event->found.count;
	bool is_first = !context_is_identified(context);
	const char *refusal, *clash = is_first ? rival_has_disks(mirror, disks, count) : NULL;

	if (clash != NULL) {
		lifecycle_refuse(mirror, clash);
		return false;
	}
	refusal = search_choose(context, event);
	if (screening_is_pending(context))
		return true;
	recording_note_found(context);
	if (!context->inherited && context_is_identified(context))
		clash = rival_has_name(mirror);
	if (clash != NULL || refusal != NULL) {
		lifecycle_refuse(mirror, clash != NULL ? clash : refusal);
		return true;
	}
	if (stop_if_partly_reserved(mirror, event))
		return true;
	failed_disk_found(&mirror->failed_disk, context, disks, count);
	refusal = search_conclude(context, evidence_judge(context, evidence_legs(context), false));
	if (refusal == NULL)
		(void)begin_loading(mirror);
	else if (context_devices_exist(context))
		lifecycle_refuse(mirror, refusal);
	else
		safe_start_begin(&mirror->safe_start, context);
	return true;
}

static bool judge_missing_disk(struct mirror *mirror)
{
	const struct context *context = &mirror->context;
	struct safe_start *start = &mirror->safe_start;
	const char *refusal;

	switch (safe_start_judge(start, context)) {
	case START_PENDING: return false;
	case START_DELAYED: (void)lifecycle_wait(mirror, safe_start_wait(start, context)); return true;
	case START_DECIDED: break;
	}
	refusal = context->inherited ? NULL : rival_has_name(mirror);
	if (refusal == NULL)
		refusal = search_conclude(context, safe_start_evidence(start));
	if (refusal == NULL)
		return begin_loading(mirror);
	lifecycle_refuse(mirror, refusal);
	if (!context->inherited)
		safe_start_note_refusal(start, context, refusal);
	return true;
}

/* Returns true if it has refused the activation (rule 1 of protocol/FENCING). */
static bool refuse_other_mode(struct mirror *mirror)
{
	struct host *host = mirror->context.host;

	NODE_FOREACH (node, host_with_other_mode(host, host->replica.members))
		if (replica_has_reported(&host->replica, node)) {
			lifecycle_refuse(mirror,
					 effect_text(&host->effects,
						     "node %u has --fencing=%s, but this node has "
						     "--fencing=%s. Next: " FENCING_MODE_HELP,
						     node, fencing_set_name(host->other_modes[node - 1]),
						     FENCING_NAMES[host->config.fencing]));
			return true;
		}
	return false;
}

/*
 * A new activation searches for its disks only once the cluster is ready. A disk that was read earlier could
 * change, or be given to another use, while the activation waits.
 */
bool finding_advance(struct mirror *mirror)
{
	const struct context *context = &mirror->context;

	if (safe_start_is_judging(&mirror->safe_start))
		return judge_missing_disk(mirror);
	if (!context->inherited) {
		if (refuse_other_mode(mirror))
			return true;
		if (!lifecycle_require_cluster(mirror))
			return false;
		/*
		 * Wait for the checkpoint. In it, each node broadcasts the record of the mirror that it keeps
		 * on its local disk, and such a record may show that a disk must not be used.
		 */
		if (!replica_is_complete(&context->host->replica))
			return lifecycle_wait(mirror, CONDITION(WAIT_DAEMONS));
		if (mirror->lifecycle.wait.code != WAIT_START_DELAY)
			(void)lifecycle_wait(mirror, CONDITION(CONDITION_NONE));
	}
	return search_start(context, context_is_identified(context) ? "" : context->name);
}
