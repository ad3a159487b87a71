/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/discovery/search.h"

#include <stdio.h>
#include <stdlib.h>
#include <syslog.h>

#include "common/invariant.h"
#include "common/memory.h"
#include "daemon/core/backoff.h"
#include "daemon/core/managed/discovery/degraded.h"
#include "daemon/core/managed/discovery/fitting.h"
#include "daemon/core/managed/discovery/naming.h"
#include "daemon/core/managed/discovery/selection.h"
#include "daemon/core/managed/metadata/change.h"
#include "daemon/core/managed/metadata/disk_io.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/heartbeat.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/managed/metadata/progress.h"
#include "daemon/core/managed/metadata/superblock.h"
#include "daemon/core/managed/node/records.h"
#include "daemon/core/timers.h"

/* --- opening and closing --- */

/* Gets the UUID of the disk that the leg should have open now. Returns false if the leg needs none. */
static bool needed_disk(const struct context *context, unsigned leg, struct uuid *ret_id)
{
	const struct leg_change *proposal = &context->superblock.proposal;

	if (proposal->wanted && proposal->leg == leg && proposal->state == LEG_BUILDING)
		*ret_id = proposal->disk;
	else if (context->superblock.legs[leg].state != LEG_OUT)
		*ret_id = context->superblock.legs[leg].disk;
	else
		return false;
	return true;
}

static bool is_needed(const struct context *context, unsigned leg, const struct uuid *disk)
{
	struct uuid id;

	return needed_disk(context, leg, &id) && uuid_equal(&id, disk);
}

bool search_disk_is_missing(const struct context *context, unsigned leg)
{
	const struct leg_disk *disk = disks_get(context, leg);
	struct uuid id;

	return needed_disk(context, leg, &id) && (disk->handle == 0 || !uuid_equal(&id, &disk->id));
}

static void close_leg(const struct context *context, unsigned leg)
{
	disks_close_leg(context, leg);
	heartbeat_disk_closed(context, leg);
	superblock_forget_read(context, leg);
	disk_io_disk_closed(context, leg);
}

static void open_leg(const struct context *context, const struct screened_disk *disk, struct fit fit,
		     bool forgives)
{
	unsigned leg = disk->superblock.self;

	INVARIANT(is_needed(context, leg, &disk->superblock.legs[leg].disk));
	close_leg(context, leg);
	disks_assign(context, leg, disk->disk, &disk->superblock.legs[leg].disk, disk->fault, fit, forgives);
	if (disks_get(context, leg)->handle == 0)
		return;
	disk_io_disk_opened(context, leg);
	heartbeat_disk_opened(context, leg, &disk->superblock, disk->disk->label);
	superblock_disk_opened(context, leg, disk->disk->label);
}

void search_close_unneeded(const struct context *context)
{
	for (unsigned leg = 0; leg < LEGS; leg++) {
		const struct uuid *id = &disks_get(context, leg)->id;

		if (!is_needed(context, leg, &context->search->sought[leg]))
			context->search->sought[leg] = (struct uuid){0};
		if (is_needed(context, leg, id))
			continue;
		close_leg(context, leg);
		/* A replaced disk, or a replacement that has not joined, must not be shown as the leg. */
		if (!uuid_equal(id, &context->superblock.legs[leg].disk))
			disks_forget_name(context, leg);
	}
}

void search_close_broken(const struct context *context)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (!disks_works(context, leg))
			close_leg(context, leg);
}

void search_close_rejected(const struct context *context)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (disks_rejection(context, leg) != DISK_INTACT && disks_get(context, leg)->handle != 0)
			close_leg(context, leg);
}

void search_close_all(const struct context *context)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		close_leg(context, leg);
}

static bool is_open(const struct context *context, uint32_t handle)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (disks_get(context, leg)->handle == handle)
			return true;
	return false;
}

static void close_unused(const struct context *context, const struct found_disk *found, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (found[i].disk != 0 && !is_open(context, found[i].disk))
			effect_add(&context->host->effects, EFFECT_CLOSE, 0)->disks[0] = found[i].disk;
}

/* --- when to search --- */

/*
 * Returns the UUID of a disk for which the search must wait even if the other disks look sufficient, or zero.
 * If a disk is proposed to join, it is that one. Otherwise, in an activation, it is a disk that the record on
 * this node's local disk lists as in sync and not about to fail. Disks that have left the mirror can look
 * like a complete set, so the search could otherwise end before it has read the current disks.
 */
static struct uuid awaited_disk(const struct context *context, const char *name)
{
	const struct leg_change *proposal = &context->superblock.proposal;
	struct uuid id = context->id;
	const struct node_record *record = name[0] == '\0' || uuid_from_text(name, &id)
					       ? records_of(context->host, context->node, &id)
					       : records_named(context->host, name);

	if (proposal->wanted && proposal->state == LEG_BUILDING)
		return proposal->disk;
	if (context_phase(context) == PHASE_FINDING && record != NULL)
		for (unsigned i = record->disk_count; i-- > 0;)
			if (record->disks[i].is_in_sync && !record->disks[i].is_leaving)
				return record->disks[i].id;
	return (struct uuid){0};
}

bool search_start(const struct context *context, const char *name)
{
	struct search *search = context->search;
	struct effect *effect;

	if (context_phase(context) == PHASE_FINDING && context_is_identified(context)) {
		bool is_confirmed = selection_is_confirmed(context);

		/*
		 * Search for the disks again as soon as another node confirms that this node's superblock has
		 * the newest epoch. A missing disk then cannot have a newer one, and so may no longer prevent
		 * the activation.
		 */
		if (is_confirmed && !search->was_confirmed)
			search_hurry(context);
		search->was_confirmed = is_confirmed;
	}
	if (search->running || !context_is_due(context, search->next_ns))
		return false;
	INVARIANT(!search->running && context->host->now_ns >= search->next_ns);
	search->running = true;
	effect = effect_add(&context->host->effects, EFFECT_FIND, disks_token(context, FOR_SEARCH));
	effect->find.mirror = context->id;
	effect->find.name = name;
	effect->find.awaited = awaited_disk(context, name);
	effect->find.checks_fencing = context_phase(context) == PHASE_FINDING && !context->inherited &&
				      !context_devices_exist(context);
	for (unsigned leg = 0; leg < LEGS; leg++) {
		effect->find.mapped[leg] = disks_get(context, leg)->inherited;
		(void)needed_disk(context, leg, &search->sought[leg]);
	}
	return true;
}

static void back_off(struct search *search)
{
	const struct context *context = search->context;
	bool is_urgent = (context_is_in_use(context) || context->inherited) &&
			 (!context_is_active(context) || disks_lack_usable_data(context));

	INVARIANT(search->running);
	search->running = search->rescan = false;
	search->pause_ns = backoff_double(search->pause_ns, RETRY_LATER_NS,
					  is_urgent ? SEARCH_URGENT_NS : POLL_IDLE_NS);
	search->next_ns = context->host->now_ns + search->pause_ns;
}

void search_discard(const struct context *context)
{
	back_off(context->search);
}

void search_hurry(const struct context *context)
{
	context->search->next_ns = context->search->pause_ns = 0;
}

void search_not_after(const struct context *context, uint64_t at_ns)
{
	if (at_ns < context->search->next_ns)
		context->search->next_ns = at_ns;
}

void search_rescan(const struct context *context)
{
	context->search->rescan = true;
	search_hurry(context);
}

bool search_rescan_is_pending(const struct context *context)
{
	return context->search->rescan;
}

bool search_is_first(const struct context *context, unsigned leg)
{
	return disks_get(context, leg)->handle == 0 && context->search->pause_ns == 0;
}

bool search_is_pending(const struct context *context, unsigned leg)
{
	return context->search->running || search_is_first(context, leg);
}

/* --- at activation --- */

static const char *open_legs(const struct context *context, const struct screened_disk *disks, unsigned count)
{
	const struct screened_disk *chosen[LEGS] = {NULL};
	leg_set_t found = 0;

	for (unsigned leg = 0; leg < LEGS; leg++) {
		disks_forget_misfit(context, leg);
		if (context->superblock.legs[leg].state != LEG_OUT)
			chosen[leg] = selection_leg_disk(context, leg, disks, count);
		found |= chosen[leg] != NULL ? leg_bit(leg) : 0;
	}
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (chosen[leg] != NULL)
			open_leg(context, chosen[leg], fitting_check_chosen(context, chosen, leg), true);
	context->search->found = found;
	return fitting_refusal(context);
}

static bool starts_by_itself(const struct context *context)
{
	return !context->inherited && !degraded_is_allowed(context) && !nodes_others_are_present(context);
}

bool search_is_refuted(const struct context *context)
{
	return starts_by_itself(context) && (evidence_is_leftover(context) || evidence_is_discarded(context));
}

const char *search_conclude(const struct context *context, struct evidence evidence)
{
	leg_set_t found = context->search->found;
	const char *refusal = NULL;

	for (unsigned leg = 0; leg < LEGS && refusal == NULL; leg++) {
		if (context->superblock.legs[leg].state == LEG_OUT || disks_get(context, leg)->handle != 0 ||
		    disks_get(context, leg)->fit.misfit != MISFIT_NONE)
			continue;
		if (leg_set_count(found) > 1 && found == superblock_members(&context->superblock) &&
		    disks_present(context) == 0)
			refusal = screening_refusal(context, context->superblock.source, false);
		else
			refusal = selection_check_missing(context, leg, leg_set_has(found, leg), evidence);
	}
	if (refusal == NULL)
		refusal = degraded_refusal(context, degraded_consent(context));
	if (refusal == NULL && starts_by_itself(context) && evidence_is_leftover(context))
		return effect_text(
		    &context->host->effects,
		    "%s was destroyed or released, and only some of its disks remain. Next, if "
		    "you need them anyway%s",
		    context->name, evidence_last_step(context, evidence).text);
	if (refusal == NULL && !degraded_is_allowed(context) &&
	    (heartbeat_knows_later_epoch(context) || search_is_refuted(context)))
		return effect_text(&context->host->effects,
				   "only former disks of %s were found%s%s. Next: mirrorlogctl scan. If its "
				   "present disks are lost%s",
				   context->name, evidence_is_outdated(evidence.kind) ? ". " : "",
				   evidence_is_outdated(evidence.kind) ? evidence_text(evidence).text : "",
				   evidence_last_step(context, evidence).text);
	/*
	 * Replace the name or UUID that the command gave by the name in the superblock, but only on success.
	 * A refusal must repeat the UUID, because the name may be ambiguous. If a previous daemon has left
	 * the mirror's devices, they keep their name.
	 */
	if (refusal == NULL && !context->inherited)
		(void)snprintf(context->search->context->name, sizeof(context->name), "%s",
			       context->superblock.name);
	return refusal;
}

/*
 * Refuses the activation if a disk has a SCSI reservation while corosync has two_node. A node that is fenced
 * by reservations then keeps quorum, so it could register again and fence the survivor.
 */
static const char *check_fencing(const struct context *context, const struct screened_disk *disks,
				 unsigned count)
{
	for (unsigned i = 0; i < count; i++)
		if (disks[i].disk->has_unsafe_reservation)
			return effect_text(&context->host->effects,
					   "%s has a SCSI reservation, and corosync has two_node, so a "
					   "fenced node could take the "
					   "disks back. Next: add a quorum device, or use other fencing and "
					   "clear the reservation; "
					   "see \"Fencing with SCSI reservations\" in mirrorlog-sites(7)",
					   disks[i].disk->path);
	return NULL;
}

static const char *choose(struct context *context, const struct found_disk *found, size_t found_count,
			  const struct event *event)
{
	struct screened_disk disks[FOUND_MAX];
	unsigned count = screening_decode(context, found, found_count, disks);
	const struct superblock *superblock;
	const char *refusal;

	if (!screening_judge(context, disks, count))
		return "reading its disks again";
	refusal = selection_check_format(context, found, found_count);
	if (refusal == NULL)
		refusal = naming_check(context, disks, count, event);
	if (refusal == NULL)
		refusal = check_fencing(context, disks, count);
	if (refusal != NULL)
		return refusal;
	refusal = selection_choose_superblock(context, disks, count, &superblock);
	if (refusal != NULL)
		return refusal;
	context_identify(context, &superblock->mirror);
	if (superblock->generation > context->superblock.generation)
		disks_end_suspicions(context, superblock);
	context->superblock = *superblock;
	change_note_proposal(context, false);
	(void)snprintf(context->superblock.name, sizeof(context->superblock.name), "%s",
		       naming_choose(context, superblock, disks, count));
	return open_legs(context, disks, count);
}

const char *search_choose(const struct context *context, const struct event *event)
{
	struct found_disk *found = memory_new((event->found.count + 1) * sizeof(*found));
	size_t count = naming_select(context, event->found.disks, event->found.count, found);
	const char *refusal;

	search_close_all(context); /* an earlier search may have used an outdated superblock */
	refusal = choose(context->search->context, found, count, event);
	free(found);
	back_off(context->search);
	if (screening_is_pending(context))
		search_hurry(context);
	close_unused(context, event->found.disks, event->found.count);
	return refusal;
}

/* --- while the mirror is in use --- */

/*
 * True if the search must look for a disk that has failed, which may be back as another device. Such a disk
 * is needed if no working leg has the data, or if this node is not active and so cannot do without it.
 */
static bool needs_failed_disk(const struct context *context)
{
	return disks_lack_usable_data(context) || (!context_is_active(context) && !disks_all_work(context));
}

/*
 * True if other nodes have a newer superblock that the open disks do not show, although they are readable.
 * This node may have found only disks that have left the mirror, which will never get that superblock.
 */
static bool needs_other_disks(const struct context *context)
{
	if (context_participates(context) || !context_superblock_is_old(context))
		return false;
	return !disk_io_is_pending(context, FOR_SUPERBLOCKS, ALL_LEGS) &&
	       superblock_members_are_readable(context);
}

bool search_advance(const struct context *context)
{
	bool is_due = context->search->rescan || disks_any_is_too_small(context) ||
		      needs_failed_disk(context) || needs_other_disks(context);

	for (unsigned leg = 0; leg < LEGS; leg++)
		is_due |= search_disk_is_missing(context, leg);
	return is_due && search_start(context, "");
}

/*
 * Opens the leg's disk again. A disk that has failed may have lost data, so it keeps its error, and its leg
 * will be failed. `forgives` clears that error, for the case that no other leg has the data.
 */
static void reopen_leg(const struct context *context, const struct screened_disk *disk, struct fit fit,
		       bool forgives)
{
	/* Do not replace an open disk by one that does not fit, because it may still serve reads. */
	if (fit.misfit == MISFIT_NONE || disks_get(context, disk->superblock.self)->handle == 0)
		open_leg(context, disk, fit, forgives);
}

/*
 * Repeats the search at once if a leg has come to need a disk since the search began. The search may have
 * read that device before mirrorlogctl wrote its superblock. Other changes do not repeat the search at once,
 * because a leg failure would have to wait for the new search.
 */
static void repeat_for_new_disks(const struct context *context)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (search_disk_is_missing(context, leg) &&
		    !is_needed(context, leg, &context->search->sought[leg]))
			search_hurry(context);
}

static bool lacks_joiner(const struct context *context)
{
	const struct leg_change *proposal = &context->superblock.proposal;

	return proposal->wanted && proposal->state == LEG_BUILDING &&
	       search_disk_is_missing(context, proposal->leg);
}

void search_ended(const struct context *context, const struct found_disk *found, size_t found_count)
{
	struct screened_disk disks[FOUND_MAX];
	unsigned count = screening_decode(context, found, found_count, disks);
	bool retries_failed = needs_failed_disk(context), forgives = disks_lack_usable_data(context);
	bool lacked_joiner = lacks_joiner(context);
	const char *conflict;

	if (selection_conflict(context, disks, count) != NULL)
		screening_judge_conflict(context, disks, count);
	/*
	 * Open no disk while there is a duplicate or a split brain. Nodes could open different copies of a
	 * disk, or mix two histories of the mirror.
	 */
	conflict = selection_conflict(context, disks, count);
	if (conflict != NULL)
		log_mirror(context, LOG_ERR, "%s", conflict);
	back_off(context->search);
	for (size_t i = 0; i < found_count; i++)
		(void)superblock_detect_newer_format(context, found[i].path, found[i].label,
						     (size_t)SUPERBLOCK_AREA_BYTES);
	for (unsigned i = 0; i < count; i++) {
		const struct superblock *superblock = &disks[i].superblock;
		unsigned leg = superblock->self;
		struct fit fit;

		if (disks[i].fault != DISK_INTACT)
			continue;
		fit = fitting_recheck(context, &disks[i]);
		if (conflict != NULL)
			continue;
		/* A disk that was missing may know of a leg change that this node has missed. */
		superblock_learn(context, superblock);
		if (((retries_failed && !disks_works(context, leg)) ||
		     search_disk_is_missing(context, leg)) &&
		    is_needed(context, leg, &superblock->legs[leg].disk)) {
			reopen_leg(context, &disks[i], fit, forgives);
			if (!retries_failed && fit.misfit == MISFIT_NONE)
				context->search->pause_ns = 0;
		}
	}
	repeat_for_new_disks(context);
	/*
	 * A leg change times out unless the nodes make progress. Count this search as progress if it has
	 * found the disk that is to join, or if it began before that disk was needed and is repeated at once
	 * (LEG-CHANGES 6.4).
	 */
	if (lacked_joiner && (!lacks_joiner(context) || context->search->next_ns == 0))
		progress_note_search(context);
	close_unused(context, found, found_count);
}

/* --- leg devices that a previous daemon has left --- */

static bool is_other_disk(const struct context *context, unsigned leg, const struct found_disk *found)
{
	struct device_number device = disks_get(context, leg)->inherited;
	struct superblock superblock;

	return found->major == device.major && found->minor == device.minor &&
	       superblock_decode(found->label, &superblock) == SUPERBLOCK_GOOD &&
	       !is_needed(context, leg, &superblock.legs[superblock.self].disk);
}

void search_check_inherited(const struct context *context, const struct event *event)
{
	/*
	 * Check the device-mapper devices that a previous daemon has left for the legs only until they are
	 * suspended. After that they serve no reads, and the other nodes may change the legs without this
	 * node's vote.
	 */
	if (!context_has_superblock(context) || context->devices.now != DEVICES_UNVERIFIED)
		return;
	for (unsigned leg = 0; leg < LEGS; leg++) {
		bool is_overwritten = leg_set_has(event->found.overwritten, leg);

		if (disks_get(context, leg)->inherited.major == 0 ||
		    context->superblock.legs[leg].state != LEG_GOOD)
			continue;
		for (size_t i = 0; i < event->found.count; i++)
			is_overwritten |= is_other_disk(context, leg, &event->found.disks[i]);
		if (is_overwritten)
			disks_reject_inherited(context, leg);
	}
}

/* --- invariants --- */

void search_check_waits(const struct context *context)
{
	const struct search *search = context->search;
	leg_set_t open = disks_present(context), members = superblock_members(&context->superblock);

	for (unsigned leg = 0; leg < LEGS; leg++)
		INVARIANT(IMPLIES(leg_set_has(open, leg),
				  is_needed(context, leg, &disks_get(context, leg)->id)));
	INVARIANT(IMPLIES(context_is_in_use(context) && (search->rescan || (members & ~open) != 0),
			  search->running || context_awaits(context, search->next_ns)));
}
