/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/mirror/serve.h"

#include <errno.h>
#include <syslog.h>

#include "common/invariant.h"
#include "daemon/core/managed/mirror/lifecycle.h"
#include "daemon/core/managed/metadata/change.h"
#include "daemon/core/managed/metadata/disk_io.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/managed/metadata/superblock.h"
#include "daemon/core/timers.h"

/*
 * Returns how many nodes use the mirror; 0 if one of them is unreachable, or a daemon has not broadcast its
 * whole state yet.
 */
static unsigned count_members(const struct context *context)
{
	if (standing_nodes(context, STANDING_ABSENT) != 0 || !lifecycle_group_is_complete(context))
		return 0;
	return node_set_count(nodes_using(context));
}

/*
 * True if a slot write has been in flight for too long. Such a write goes to the disks of all legs at once,
 * so the caller must read each disk to learn which one hangs.
 */
static bool slot_write_hangs(const struct context *context)
{
	uint64_t begun_ns = disk_io_begun_ns(context, FOR_SLOT_WRITE, ALL_LEGS);

	return begun_ns != NEVER_NS && context_is_due(context, begun_ns + DISK_SLOW_NS);
}

/*
 * Reads the slot headers and superblocks periodically, and more often while a node is unreachable or a slot
 * write hangs. The headers show whether a slot, even this node's, was taken over by another node during a
 * partition, and whether a node has left regions to resync. They are read once more when all nodes are back
 * in the CPG group, because all writes of those nodes have landed by then.
 */
static void poll_metadata(struct mirror *mirror)
{
	const struct context *context = &mirror->context;
	struct lifecycle *lifecycle = &mirror->lifecycle;
	unsigned members = count_members(context);
	bool often = members == 0 || slot_write_hangs(context);
	uint64_t now_ns = context->host->now_ns;

	if (members != lifecycle->members || now_ns >= lifecycle->poll_ns ||
	    (often && now_ns + RETRY_LATER_NS < lifecycle->poll_ns)) {
		lifecycle->poll_ns = now_ns + (often ? RETRY_LATER_NS : POLL_IDLE_NS);
		nodes_poll_headers(context);
		(void)superblock_read(context);
	}
	lifecycle->members = members;
	context_wake(context, lifecycle->poll_ns);
	INVARIANT(context_awaits(context, lifecycle->poll_ns));
	INVARIANT(lifecycle->poll_ns <= now_ns + (often ? RETRY_LATER_NS : POLL_IDLE_NS));
}

/*
 * Rebuilds all legs but the source if a daemon died while the kernel was reconnecting a table to it, because
 * the kernel may then have written to the source alone (hazard K2). The flag that records the reconnect in
 * the slot header is cleared once the affected table is gone and only the source is still in sync.
 */
static bool repair_interrupted_reconnect(struct mirror *mirror)
{
	const struct context *context = &mirror->context;

	if (!reconnect_is_interrupted(&mirror->reconnect))
		return false;
	slot_resync_all(context->slot, context_regions(context));
	if (!slot_resync_is_durable(context->slot))
		return false;
	/*
	 * Postpone the request to rebuild the other legs until the table that may write to the source alone
	 * has been replaced. Also wait for the end of any ballot that would declare a rebuilt leg in sync.
	 * This node may have voted in that ballot before the kernel wrote to the source alone, so the leg
	 * could come to count as in sync without those writes, and must then be rebuilt again.
	 */
	if (reconnect_needs_reload(&mirror->reconnect) ||
	    (context->superblock.proposal.wanted && context->superblock.proposal.state == LEG_GOOD))
		return false;
	if (!devices_are_current(&mirror->devices) || !change_request_rebuild(context))
		return false;
	INVARIANT(!devices_reload_is_pending(&mirror->devices) && devices_applying(&mirror->devices) == NULL);
	INVARIANT(!context_is_redundant(context) &&
		  !(context->superblock.proposal.wanted && context->superblock.proposal.state == LEG_GOOD));
	reconnect_repaired(&mirror->reconnect);
	return true;
}

/*
 * Answers `activate` once the state of the devices is known. It succeeds only if they exist and are intact.
 */
static void answer_activation(struct mirror *mirror)
{
	const struct devices *devices = &mirror->devices;
	const struct device_damage *damage = devices_damage(devices);

	if (damage == NULL && devices_are_current(devices))
		lifecycle_answer(mirror, 0, mirror->lifecycle.loss);
	else if (damage != NULL && devices_error(devices) != 0)
		lifecycle_answer(mirror, devices_error(devices), devices_error_text(devices));
	else if (damage != NULL && devices_are_current(devices))
		lifecycle_answer(mirror, -EEXIST,
				 effect_text(&mirror->context.host->effects,
					     "%s %s. Next: mirrorlogctl status", damage->device,
					     devices_damage_text(devices)));
}

static bool serve(struct mirror *mirror)
{
	const struct context *context = &mirror->context;
	struct devices *devices = &mirror->devices;

	poll_metadata(mirror);
	if (standing_self_is_declared_dead(context)) {
		log_mirror(context, LOG_ERR,
			   "other nodes declared this node dead, and are resyncing the regions that it was "
			   "writing. I/O is suspended%s",
			   context->role_is_lost ? "" : " until the mirror reactivates automatically");
		liveness_note_own_revival(context);
		return lifecycle_move(mirror, PHASE_HOLDING);
	}
	if (mirror->lifecycle.command != 0)
		answer_activation(mirror);
	if (mirror->lifecycle.command != 0 && devices_creation_has_failed(devices)) {
		lifecycle_fail(mirror, devices_error(devices), devices_error_text(devices));
		lifecycle_begin_removal(mirror);
		return true;
	}
	return repair_interrupted_reconnect(mirror);
}

static bool hold(struct mirror *mirror)
{
	if (!devices_are_quiesced(&mirror->devices) || !copier_is_idle(&mirror->copier) ||
	    !slot_recovery_is_idle(&mirror->recovery))
		return false;
	/*
	 * Resync all marked regions, because the last writes may have missed a leg that has joined meanwhile.
	 * Do it now, because a deactivation may follow and clear the marks.
	 */
	slot_add_resync(mirror->context.slot, slot_marks(mirror->context.slot));
	/* In PHASE_STOPPED other nodes continue without this one, so all its writes must have ended. */
	assert(devices_applying(&mirror->devices) == NULL && mirror->context.devices.now != DEVICES_LIVE &&
	       !copier_is_writing(&mirror->copier));
	INVARIANT(region_set_is_subset(slot_marks(mirror->context.slot),
				       slot_resync_bits(mirror->context.slot)));
	return lifecycle_move(mirror, PHASE_STOPPED);
}

bool serve_advance(struct mirror *mirror)
{
	return context_is_active(&mirror->context) ? serve(mirror) : hold(mirror);
}
