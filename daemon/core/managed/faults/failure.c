/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/faults/failure.h"

#include "common/invariant.h"
#include "daemon/core/managed/discovery/degraded.h"
#include "daemon/core/managed/discovery/search.h"
#include "daemon/core/managed/discovery/unreadable.h"
#include "daemon/core/managed/legs/rules.h"
#include "daemon/core/managed/metadata/change.h"
#include "daemon/core/managed/metadata/disk_io.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/heartbeat.h"
#include "daemon/core/managed/metadata/voted_legs.h"
#include "daemon/core/managed/metadata/superblock.h"
#include "daemon/core/timers.h"

/*
 * True if the write errors in the table's status must be ignored, because they would block every ballot for
 * ever. That is so if a ballot to fail a leg is stuck, because a disk that it would keep has failed too, and
 * the status shows write errors on all legs that a new ballot could keep. Only a table reload would clear
 * those errors, and the table is not reloaded while a leg change is proposed.
 */
static bool status_blocks_proposal(const struct failure *failure)
{
	const struct context *context = failure->context;
	const struct superblock *superblock = &context->superblock;
	leg_set_t usable = superblock_in_sync(superblock) & voted_legs_known(context) &
			   disks_working(context);

	for (; usable != 0; usable &= usable - 1)
		if (!devices_leg_fails_writes(failure->devices, leg_set_first(usable)))
			return false;
	return leg_change_is_failure(&superblock->proposal) &&
	       (superblock_kept(superblock, &superblock->proposal) & ~disks_working(context)) != 0;
}

/*
 * True if a write error in the table's status is a reason to fail this leg. The error may be long over,
 * because a table reports it until the next reload. So the error is ignored while the disk of another leg in
 * use is unusable, because the reload may have to wait until that leg has been failed. It is also ignored
 * while this node has halted the mirror's I/O, or is suspending it.
 */
static bool status_is_current(const struct failure *failure, unsigned leg)
{
	const struct context *context = failure->context;
	leg_set_t others = superblock_members(&context->superblock) & leg_set_except(leg);
	const struct leg_change *proposal = &context->superblock.proposal;
	/*
	 * A table reload, which clears old errors, waits in two cases: until the current epoch is known to be
	 * on every leg in sync, and while a ballot proposes anything but a leg's failure. Neither wait can
	 * end without I/O to the other legs. So in these cases their disks count as usable only if they work,
	 * and not if they are merely open.
	 */
	bool can_reload = superblock_is_spread(context) &&
			  (!proposal->wanted || leg_change_is_failure(proposal));
	leg_set_t usable = can_reload ? disks_present(context) : disks_working(context);

	return !context_devices_are_halted(context) && (others & ~usable) == 0 &&
	       !devices_are_suspending(failure->devices) && !status_blocks_proposal(failure);
}

/*
 * True if the superblock still has the leg in use, but its disk does not work on this node or the kernel
 * cannot write to it. A disk that a new superblock names does not count as failed until this node's first
 * search for it has ended, unless the heartbeat check has already rejected the disk.
 */
static bool leg_has_failed(const struct failure *failure, unsigned leg)
{
	const struct context *context = failure->context;
	return context->superblock.legs[leg].state != LEG_OUT &&
	       (!search_is_first(context, leg) || disks_is_rejected(context, leg)) &&
	       (!disks_works(context, leg) ||
		(status_is_current(failure, leg) && devices_leg_fails_writes(failure->devices, leg)));
}

static leg_set_t failed_legs(const struct failure *failure)
{
	leg_set_t legs = 0;

	for (unsigned leg = 0; leg < LEGS; leg++)
		legs |= leg_has_failed(failure, leg) ? leg_bit(leg) : 0;
	return legs;
}

/*
 * True if each of these legs has an I/O in flight that is about to show whether its disk works. A request to
 * fail another leg waits for that, because this node may have lost all its disks while the others have lost
 * none.
 */
static bool all_are_being_probed(const struct context *context, leg_set_t legs)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (leg_set_has(legs, leg) && !disk_io_is_probing(context, leg))
			return false;
	return true;
}

/*
 * True if the leg's error may mean that this node is being fenced, so that the leg must not be failed yet. A
 * fence agent revokes the node's SCSI reservations one disk after the other, so the first conflict looks like
 * the fault of a single disk.
 */
static bool may_be_fenced(const struct failure *failure, unsigned leg)
{
	const struct context *context = failure->context;

	if (disks_has_conflict(context, leg))
		return !context_is_due(context, disks_conflict_since_ns(context, leg) + FENCED_NS);
	return devices_leg_fails_writes(failure->devices, leg) && disks_get(context, leg)->handle != 0 &&
	       lost_writes_awaits_conflict(failure->lost_writes);
}

/*
 * Read each disk at once after a new write error. Only a read tells a lost write cache from a lost path, and
 * a later read could be too late, because the path may be lost next.
 */
static void read_after_write_error(struct failure *failure)
{
	for (unsigned leg = 0; leg < LEGS; leg++) {
		uint64_t error_ns = disks_suspect_since_ns(failure->context, leg);

		if (error_ns != 0 && error_ns != failure->write_error_ns[leg])
			heartbeat_verify(failure->context, leg);
		failure->write_error_ns[leg] = error_ns;
	}
}

/*
 * Returns the legs that have failed on this node, and also those whose disk has lost the contents of its
 * write cache, if another leg in sync remains. A leg that counts as failed only because of an unreadable
 * metadata block is used again if no other leg in sync is left.
 */
static leg_set_t legs_to_fail(const struct failure *failure)
{
	const struct context *context = failure->context;
	leg_set_t in_sync = superblock_in_sync(&context->superblock), failed = failed_legs(failure);
	leg_set_t without_cache = disks_without_cache(context);

	for (unsigned leg = 0; leg < LEGS && failed != 0; leg++)
		if (leg_set_has(in_sync, leg) && superblock_members(&context->superblock) != leg_bit(leg) &&
		    (in_sync & ~failed & ~leg_bit(leg)) == 0) {
			disks_take_back(context, leg);
			failed = failed_legs(failure);
		}
	/*
	 * If a leg that this node has voted to keep has failed, only another leg that it has voted to keep
	 * can take over, because its votes bind it for the rest of the epoch.
	 */
	if ((in_sync & failed & voted_legs_known(context)) != 0)
		in_sync &= voted_legs_known(context);
	return (in_sync & ~failed & ~without_cache) != 0 ? failed | without_cache : failed;
}

/*
 * Returns the legs whose failure this node should request now: those of `failed` that may be failed, and
 * those that its present request names. The latter stay in the request until the epoch ends, even if their
 * disk errors have expired. They are dropped only if no leg would remain that this node's votes and the open
 * ballot allow it to keep.
 */
static leg_set_t legs_to_request(const struct failure *failure, leg_set_t failed, leg_set_t kept)
{
	const struct context *context = failure->context;
	leg_set_t legs = 0,
		  requested = change_has_command(context) ? 0 : leg_change_failing(change_request(context));

	for (unsigned leg = 0; leg < LEGS; leg++)
		if (leg_set_has(failed & rules_failable_legs(context), leg) && !may_be_fenced(failure, leg))
			legs |= leg_bit(leg);
	kept &= voted_legs_known(context) &
		superblock_kept(&context->superblock, &context->superblock.proposal);
	return legs != 0 && (kept & ~requested) != 0 ? legs | requested : legs;
}

/*
 * True if this node already asks the leader to fail exactly these legs. While other legs are failing too, a
 * request made by the `fail` command does not count, because the leader never merges a command's request with
 * other failures. This node must then request the failure again, with a disk error as the cause, or the
 * leader might keep a leg that this node has lost.
 */
static bool is_requested(const struct context *context, leg_set_t legs)
{
	leg_set_t failing = rules_failing_legs(context) | leg_change_failing(&context->superblock.proposal);

	return legs == leg_change_failing(change_request(context)) &&
	       !(change_has_command(context) && (failing & ~legs) != 0);
}

void failure_request_change(struct failure *failure)
{
	const struct context *context = failure->context;
	const struct leg_change *request = change_request(context);
	leg_set_t failed, kept, legs;
	uint64_t waiting_ns = failure->waiting_ns != 0 ? failure->waiting_ns : context->host->now_ns;
	struct leg_change out;

	failure->waiting_ns = 0;
	read_after_write_error(failure);
	/*
	 * Withdraw this node's request for a leg change while a node with a lower ID runs `activate
	 * --degraded`. That node could mistake the request for a competing command, and each would wait for
	 * the other.
	 */
	if (degraded_rival(context) != NODE_NONE && degraded_rival(context) < context->node) {
		change_abandon(context, "another node is giving up a disk");
		return;
	}
	failed = legs_to_fail(failure);
	unreadable_note_failed(context, failed);
	kept = superblock_in_sync(&context->superblock) & ~failed;
	if (failed == 0 || kept == 0)
		return;
	legs = legs_to_request(failure, failed, kept);
	if (legs == 0)
		return;
	/*
	 * The request to fail `legs` first waits for I/O that shows whether the remaining legs work. Restart
	 * that wait only when a further leg fails, and not with each new epoch. Every decided ballot ends the
	 * epoch and discards the request, so a series of unrelated ballots could otherwise postpone the
	 * request for ever.
	 */
	if ((legs & ~failure->waiting_legs) != 0)
		waiting_ns = context->host->now_ns;
	failure->waiting_ns = waiting_ns;
	failure->waiting_legs = legs;
	/*
	 * Wait at most TURN_NS for the I/O that shows whether the remaining legs work. On a slow disk, some
	 * such I/O can be in flight all the time.
	 */
	if (is_requested(context, legs) ||
	    (all_are_being_probed(context, kept) && !context_is_due(context, waiting_ns + TURN_NS)))
		return;
	out = rules_failure_of(context, legs);
	if (!rules_allow(context, &out))
		return;
	if (request->wanted)
		change_abandon(context, "a disk has failed during the command. Next: mirrorlogctl status");
	INVARIANT((legs & ~superblock_members(&context->superblock)) == 0);
	INVARIANT(IMPLIES(leg_set_has(legs, context->superblock.source) &&
			      peers_reconnect_open(context->peers),
			  degraded_is_allowed(context)));
	change_set(context, &out);
}
