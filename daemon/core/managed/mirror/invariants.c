/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/mirror/invariants.h"

#include "common/invariant.h"
#include "daemon/core/managed/metadata/service.h"
#include "daemon/core/managed/metadata/slot_io.h"
#include "daemon/core/managed/mirror/lifecycle.h"
#include "daemon/core/managed/mirror/private.h"

static void check_no_data_io(const struct mirror *mirror)
{
	INVARIANT(copier_is_idle(&mirror->copier) && slot_recovery_is_idle(&mirror->recovery));
	INVARIANT(!shortcut_is_busy(&mirror->shortcut) && mirror->context.devices.now != DEVICES_LIVE);
}

static void check_data_path(const struct mirror *mirror)
{
	const struct context *context = &mirror->context;

	slot_check_invariants(&mirror->slot, disk_io_is_pending(context, FOR_SLOT_WRITE, ALL_LEGS));
	disk_io_check_invariants(context);
	linger_check_invariants(&mirror->linger);
	reconnect_check_invariants(&mirror->reconnect);
	shortcut_check_invariants(&mirror->shortcut);
	devices_check_invariants(&mirror->devices);
	copier_check_invariants(&mirror->copier);
	if (phase_has(context, TRAIT_ACTIVATING) || context->incarnation == INCARNATION_RELEASED)
		check_no_data_io(mirror);
	/*
	 * A released slot that still has marks must have the state SLOT_LEFT, or other nodes would not take
	 * over and resync the marked regions.
	 */
	INVARIANT(IMPLIES(context->incarnation == INCARNATION_RELEASED,
			  region_set_is_empty(slot_marks(&mirror->slot)) ||
			      slot_header(&mirror->slot)->state == SLOT_LEFT));
}

static void check_data_path_waits(const struct mirror *mirror)
{
	service_check_waits(&mirror->context);
	slot_io_check_waits(&mirror->context);
	yield_check_waits(&mirror->yield);
	linger_check_waits(&mirror->linger);
	devices_check_waits(&mirror->devices);
	copier_check_waits(&mirror->copier);
	slot_recovery_check_waits(&mirror->recovery);
	heal_check_waits(mirror->upkeep.heal);
	scrub_check_waits(mirror->upkeep.scrub);
	requests_check_waits(mirror);
}

/* --- the life cycle, the disks and the legs --- */

static void check_control(const struct mirror *mirror)
{
	lifecycle_check_invariants(mirror);
	change_check_invariants(&mirror->context);
	own_blocks_check_invariants(&mirror->context);
	ballot_check_invariants(&mirror->ballot);
	participant_check_invariants(&mirror->participant);
	grow_check_invariants(&mirror->grow);
}

static void check_control_waits(const struct mirror *mirror)
{
	const struct context *context = &mirror->context;

	lifecycle_check_waits(mirror);
	standing_check_invariants(context);
	disks_check_waits(context);
	heartbeat_check_waits(context);
	superblock_check_waits(context);
	liveness_check_waits(context);
	search_check_waits(context);
	admission_check_waits(context);
	degraded_check_waits(context);
	recording_check_waits(context);
	safe_start_check_waits(&mirror->safe_start, context);
	follow_check_waits(&mirror->follow);
	ballot_check_waits(&mirror->ballot);
	participant_check_waits(&mirror->participant);
	survivor_check_waits(&mirror->survivor);
	visibility_check_waits(&mirror->visibility);
	reservation_check_waits(&mirror->reservation);
	local_reads_check_waits(&mirror->local_reads);
	blocker_check_waits(&mirror->blocker);
	hang_check_waits(&mirror->hang);
}

/* --- the whole mirror --- */

void mirror_check_invariants(const struct mirror *mirror)
{
	if (context_phase(&mirror->context) == PHASE_ENDED)
		return;
	check_data_path(mirror);
	check_control(mirror);
}

void mirror_check_waits(const struct mirror *mirror)
{
	check_data_path_waits(mirror);
	check_control_waits(mirror);
}
