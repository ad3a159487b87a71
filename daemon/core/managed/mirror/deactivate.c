/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/mirror/deactivate.h"

#include <errno.h>
#include <syslog.h>

#include "common/invariant.h"
#include "daemon/core/managed/discovery/degraded.h"
#include "daemon/core/managed/discovery/search.h"
#include "daemon/core/managed/mirror/lifecycle.h"
#include "daemon/core/managed/metadata/change.h"
#include "daemon/core/managed/metadata/disk_io.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/heartbeat.h"
#include "daemon/core/managed/legs/rules.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "protocol/local/control.h"
#include "daemon/core/timers.h"

#define DEACTIVATED "the mirror was deactivated"

/*
 * True if `deactivate` may cancel an activation that has no devices yet. A mirror inherited from the previous
 * daemon must first load its slot, in order to release it. If a problem blocks that, the slot stays in use,
 * and the other nodes take it over (metadata/departure.h).
 */
static bool activation_can_be_cancelled(const struct mirror *mirror)
{
	const struct context *context = &mirror->context;

	return (phase_has(context, TRAIT_ACTIVATING) || context_is_active(context)) &&
	       !context_devices_exist(context) &&
	       (!context->inherited || context_is_in_use(context) || lifecycle_is_blocked(mirror));
}

static bool io_has_stopped(const struct context *context)
{
	return context_devices_exist(context) &&
	       (context_phase(context) == PHASE_STOPPED ||
		(context_is_in_use(context) && !phase_has(context, TRAIT_DEACTIVATING) &&
		 disks_data_is_rejected(context)));
}

const char *deactivate_start(struct mirror *mirror, bool force, uint64_t command)
{
	const struct context *context = &mirror->context;
	struct lifecycle *lifecycle = &mirror->lifecycle;
	bool abandons;

	if (context_phase(context) == PHASE_ABANDONING)
		return "the mirror is already being deactivated";
	/*
	 * An earlier `deactivate` has removed the devices, and may be waiting for a missing disk. The new
	 * command takes its place, and can add --force.
	 */
	if (phase_has(context, TRAIT_PAST_REMOVAL)) {
		lifecycle_answer(mirror, -ECANCELED, "this command was superseded by another `deactivate`");
		lifecycle->command = command;
		lifecycle->is_forced = force;
		return NULL;
	}
	/*
	 * If the heartbeat check has rejected all legs in sync, a restarted daemon cannot load its slot. It
	 * then only removes the devices, and the slot stays in use as after a crash.
	 */
	abandons = !phase_has(context, TRAIT_LOADED) && disks_data_is_rejected(context) &&
		   context_has_superblock(context) && devices_remove_inherited(&mirror->devices);
	if (!abandons && !activation_can_be_cancelled(mirror) && !io_has_stopped(context)) {
		if (!context_is_active(context))
			return lifecycle->wait.code != CONDITION_NONE
				   ? condition_text(context, lifecycle->wait)
				   : "the mirror is already being activated or deactivated";
		if (context->superblock.proposal.wanted) {
			effect_answer_result(&context->host->effects, &command, -EBUSY,
					     "a leg change is in progress; try again when it has finished",
					     RESULT(RESULT_LEG_CHANGE));
			return NULL;
		}
	}
	lifecycle_answer(mirror, -ECANCELED, DEACTIVATED);
	lifecycle->command = command;
	lifecycle->is_forced = force;
	lifecycle->abandoned = context_phase(context);
	/* A slot that is not in use yet needs no release. */
	if (context_is_in_use(context))
		lifecycle_begin_removal(mirror);
	else
		(void)lifecycle_move(mirror, abandons ? PHASE_ABANDONING : PHASE_LEAVING);
	return NULL;
}

static bool abandon_devices(struct mirror *mirror)
{
	struct devices *devices = &mirror->devices;

	if (devices_applying(devices) != NULL)
		return false;
	if (devices_error(devices) == 0)
		return lifecycle_move(mirror, PHASE_LEAVING);
	lifecycle_answer(mirror, devices_error(devices), devices_error_text(devices));
	devices_cancel_removal(devices);
	table_presuspend(tables_inherited(&mirror->tables), false);
	search_hurry(&mirror->context);
	return lifecycle_move(mirror, mirror->lifecycle.abandoned);
}

static bool remove_devices(struct mirror *mirror)
{
	const struct context *context = &mirror->context;
	struct devices *devices = &mirror->devices;

	if (devices_applying(devices) != NULL)
		return false;
	if (devices_error(devices) != 0 && devices_last_plan(devices)->remove &&
	    context_devices_exist(context)) {
		lifecycle_answer(mirror, devices_error(devices), devices_error_text(devices));
		devices_cancel_removal(devices);
		return lifecycle_move(mirror, context_participates(context) &&
						      context->devices.now != DEVICES_SUSPENDED
						  ? PHASE_ACTIVE
						  : PHASE_HOLDING);
	}
	if (context->devices.now != DEVICES_REMOVED)
		return false;
	mirror->lifecycle.headers_ticket = peers_ask(context->peers);
	mirror->lifecycle.retry_ns = context->host->now_ns + DISK_SILENT_NS;
	return lifecycle_move(mirror, PHASE_DROPPING);
}

/*
 * True if a node that has halted its I/O, or was still activating, may deactivate although it lacks a disk,
 * because no other node runs the mirror and could fail that leg. The slot is then released on the working
 * legs, and stays in use on the missing disk (metadata/departure.h).
 */
static bool leaves_disk_behind(const struct mirror *mirror)
{
	const struct context *context = &mirror->context;

	return !context_participates(context) && !disks_all_work(context) && !disks_lack_data(context) &&
	       !nodes_others_are_running(context) && context_is_due(context, mirror->lifecycle.retry_ns);
}

/*
 * True if a node that has halted its I/O, or was still activating, may deactivate although a proposed leg
 * change is undecided, because no node can lead a ballot to decide it. No mark is cleared while a change is
 * undecided, so the marks then stay in the released slot.
 */
static bool leaves_proposal_behind(const struct mirror *mirror)
{
	const struct context *context = &mirror->context;

	return !context_participates(context) && context->superblock.proposal.wanted &&
	       disks_all_work(context) && nodes_leader(context) == NODE_NONE &&
	       context_is_due(context, mirror->lifecycle.retry_ns);
}

static bool slot_is_stored(const struct mirror *mirror, uint64_t version)
{
	return slot_is_durable(&mirror->slot, version) ||
	       (leaves_disk_behind(mirror) && (slot_is_on_a_leg_in_sync(&mirror->slot, version) ||
					       context_superblock_is_old(&mirror->context)));
}

/*
 * True while the deactivation must wait for the failure of a leg that may have lost its write cache. Such a
 * leg must not become the only copy of the data, and only this node knows of the loss.
 */
static bool awaits_failure(const struct context *context)
{
	return context_participates(context) && (disks_suspects(context) & rules_failable_legs(context)) != 0;
}

/*
 * True while a heartbeat is being written to the disk of a failed or removed leg. The slot must stay in use
 * until that write has ended. A heartbeat carries a superblock, and could overwrite the one that mirrorlogctl
 * writes when it prepares that disk to rejoin. If this node leaves the CPG group, only its slot makes
 * mirrorlogctl wait for it (LEG-CHANGES 4).
 */
static bool writes_to_former_disk(const struct context *context)
{
	return disk_io_is_pending(context, FOR_HEARTBEAT, ~superblock_members(&context->superblock));
}

void deactivate_flushed(struct mirror *mirror, const int errors[LEGS])
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (errors[leg] != 0)
			mirror->lifecycle.flushed &= ~leg_bit(leg);
}

/*
 * Flushes the disks of all legs that have not failed before a slot that still has marks is released, and
 * returns true when that is done. The node that will resync those regions cannot flush this node's writes
 * (hazard B7).
 */
static bool flush_marked_writes(struct mirror *mirror)
{
	const struct context *context = &mirror->context;
	leg_set_t open = superblock_members(&context->superblock) & disks_present(context);

	if (disk_io_is_pending(context, FOR_RELEASE_FLUSH, ALL_LEGS))
		return false;
	if (region_set_is_empty(slot_marks(context->slot)) ||
	    (open & disks_working(context) & ~mirror->lifecycle.flushed) == 0)
		return true;
	/* Also flush the disks that have had a recent error, because the slot write may succeed on them. */
	mirror->lifecycle.flushed = open;
	disk_io_flush(context, FOR_RELEASE_FLUSH, open);
	return false;
}

/*
 * True if no leg in sync works, and this node has stopped using one of them because another host has written
 * to its disk under this node's ID. Unlike disks_data_is_rejected(), this can also hold on a node that has
 * never had the mirror's devices.
 */
static bool data_is_contended(const struct context *context)
{
	for (leg_set_t legs = superblock_in_sync(&context->superblock); legs != 0; legs &= legs - 1)
		if (disks_rejection(context, leg_set_first(legs)) == DISK_CONTENDED)
			return disks_lack_data(context);
	return false;
}

bool deactivate_if_contended(struct mirror *mirror)
{
	const struct context *context = &mirror->context;
	const char *why;

	/*
	 * Another host may be writing to the disks under this node's ID. A new activation that has not yet
	 * recorded its slot as in use needs no action here, because discovery/admission.c refuses it. But a
	 * mirror inherited from the previous daemon must be ended here, because it could never read its slot.
	 */
	if (!(context_is_in_use(context) || context->inherited) || context_devices_exist(context) ||
	    !data_is_contended(context))
		return false;
	why = effect_text(&context->host->effects,
			  "%s. Next: deactivate %s there, and keep that host off these disks",
			  disk_fault_text(DISK_CONTENDED), context->name);
	log_mirror(context, LOG_WARNING, "not activated: %s", why);
	lifecycle_answer(mirror, -EIO, why);
	if (!context_is_in_use(context))
		return lifecycle_move(mirror, PHASE_LEAVING);
	lifecycle_begin_removal(mirror);
	return true;
}

/*
 * True if the deactivation gives up releasing the slot, because no disk is left that could record the
 * release. The slot then stays in use, as after a crash.
 */
static bool leaves_slot_in_use(const struct mirror *mirror)
{
	return disks_data_is_rejected(&mirror->context) || data_is_contended(&mirror->context) ||
	       (mirror->lifecycle.is_forced && disks_lack_data(&mirror->context) &&
		ballot_is_idle(&mirror->ballot) && !writes_to_former_disk(&mirror->context));
}

static bool release_slot(struct mirror *mirror)
{
	const struct context *context = &mirror->context;

	/*
	 * Other nodes no longer wait for a node that has released its slot, so this node must have stopped
	 * writing.
	 */
	assert(copier_is_idle(&mirror->copier) && ballot_is_idle(&mirror->ballot));
	INVARIANT(!context_devices_exist(context) && slot_recovery_is_idle(&mirror->recovery));
	INVARIANT(!reservation_has_tool(&mirror->reservation) &&
		  (disk_io_legs(context, FOR_HEARTBEAT) & ~superblock_members(&context->superblock)) == 0);
	INVARIANT(region_set_is_subset(slot_marks(context->slot), slot_resync_bits(context->slot)));
	INVARIANT(IMPLIES(context_participates(context),
			  region_set_is_empty(slot_marks(context->slot)) && disks_all_work(context) &&
			      slot_resync_is_durable(context->slot) && linger_is_idle(&mirror->linger) &&
			      peers_answered(context->peers, mirror->lifecycle.headers_ticket)));
	lost_writes_conclude(&mirror->lost_writes);
	mirror->lifecycle.slot_version = slot_release(context->slot, context->host,
						      standing_self_is_declared_dead(context));
	return lifecycle_move_with(mirror, PHASE_LEAVING, INCARNATION_RELEASED);
}

/*
 * Waits until this node's marks are cleared and its other work has ended, and then releases the slot. A mark
 * is cleared only after a flush, even if its region is also in the resync bitmap, because the node that will
 * resync the region cannot flush this node's writes (hazard B7).
 */
static bool drop_marks(struct mirror *mirror)
{
	const struct context *context = &mirror->context;
	struct slot *slot = context->slot;

	if (lost_writes_is_busy(&mirror->lost_writes) && !context_is_due(context, mirror->lifecycle.retry_ns))
		return false;
	if (leaves_slot_in_use(mirror) && copier_is_idle(&mirror->copier))
		return lifecycle_move(mirror, PHASE_LEAVING);
	if (disks_lack_data(context))
		search_close_broken(context);
	if (linger_needs_resync(&mirror->linger))
		slot_add_resync(slot, slot_marks(slot));
	if (!copier_is_idle(&mirror->copier) || !slot_recovery_is_idle(&mirror->recovery) ||
	    !ballot_is_idle(&mirror->ballot) || awaits_failure(context) ||
	    reservation_has_tool(&mirror->reservation))
		return false;
	if (writes_to_former_disk(context))
		return false;
	if (leaves_disk_behind(mirror) || leaves_proposal_behind(mirror)) {
		slot_add_resync(slot, slot_marks(slot));
		return flush_marked_writes(mirror) && release_slot(mirror);
	}
	return region_set_is_empty(slot_marks(slot)) && slot_resync_is_durable(slot) &&
	       disks_all_work(context) && linger_is_idle(&mirror->linger) &&
	       peers_answered(context->peers, mirror->lifecycle.headers_ticket) && release_slot(mirror);
}

static bool leave(struct mirror *mirror)
{
	const struct context *context = &mirror->context;
	struct lifecycle *lifecycle = &mirror->lifecycle;
	const struct slot *slot = context->slot;

	if (leaves_slot_in_use(mirror))
		lifecycle_end_incarnation(mirror);
	/* Wait for all slot writes, because none may land after the next activation has read the slot. */
	if (disk_io_is_pending(context, FOR_SLOT_WRITE, ALL_LEGS) ||
	    (context->incarnation == INCARNATION_RELEASED &&
	     (!slot_is_stored(mirror, lifecycle->slot_version) ||
	      !slot_is_stored(mirror, slot_resync_version(slot)))))
		return false;
	/*
	 * A disk error has scheduled further regions for resync since this node released its slot. Another
	 * node may already have taken over the slot's resync work without those regions, so the slot must be
	 * released again.
	 */
	if (context->incarnation == INCARNATION_RELEASED &&
	    slot_resync_version(slot) > lifecycle->slot_version)
		return lifecycle_move(mirror, PHASE_DROPPING);
	INVARIANT(IMPLIES(context->incarnation == INCARNATION_RELEASED,
			  slot_is_on_a_leg_in_sync(slot, lifecycle->slot_version) ||
			      context_superblock_is_old(context)));
	heartbeat_stop(context);
	return lifecycle_move(mirror, PHASE_FINISHING);
}

static bool finish(struct mirror *mirror)
{
	if (!heartbeat_is_settled(&mirror->context) || reservation_has_tool(&mirror->reservation))
		return false;
	grow_cancel(&mirror->grow, DEACTIVATED);
	change_abandon(&mirror->context, DEACTIVATED);
	lifecycle_answer(mirror, 0, "");
	INVARIANT(!reservation_has_tool(&mirror->reservation));
	lifecycle_end(mirror);
	return true;
}

static bool has_conflict(const struct context *context)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (disks_has_conflict(context, leg))
			return true;
	return false;
}

/*
 * Lets `deactivate` succeed after a timeout if the devices are gone, but the release of the slot still waits
 * for a disk or for mirrorlogctl. The release continues in the background. The command must not wait for it,
 * because a fenced node may never be able to write again.
 */
static void answer_without_disks(struct mirror *mirror)
{
	const struct context *context = &mirror->context;
	bool awaits_disk = context->devices.now == DEVICES_REMOVED &&
			   (disks_lack_data(context) || awaits_failure(context) || has_conflict(context));

	if ((awaits_disk || reservation_has_tool(&mirror->reservation)) &&
	    context_is_due(context, mirror->lifecycle.retry_ns))
		lifecycle_answer(mirror, 0, "");
}

/*
 * Cancels a mirrorlogctl command's request to add or re-add a disk, unless a ballot on a leg change is
 * already under way. The deactivation waits until that mirrorlogctl has exited, so the two would deadlock if
 * mirrorlogctl kept waiting for its leg change.
 */
static void cancel_request_of_tool(const struct context *context)
{
	if (change_has_command(context) && change_request(context)->state == LEG_BUILDING &&
	    !context->superblock.proposal.wanted)
		change_abandon(context, DEACTIVATED);
}

bool deactivate_advance(struct mirror *mirror)
{
	if (phase_has(&mirror->context, TRAIT_PAST_REMOVAL)) {
		cancel_request_of_tool(&mirror->context);
		answer_without_disks(mirror);
	}
	switch (context_phase(&mirror->context)) {
	case PHASE_ABANDONING: return abandon_devices(mirror);
	case PHASE_REMOVING: return remove_devices(mirror);
	case PHASE_DROPPING: return drop_marks(mirror);
	case PHASE_LEAVING: return leave(mirror);
	case PHASE_FINISHING: return finish(mirror);
	default: return false;
	}
}
