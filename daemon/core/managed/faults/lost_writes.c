/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/faults/lost_writes.h"

#include <errno.h>
#include <syslog.h>

#include "daemon/core/managed/metadata/change.h"
#include "daemon/core/managed/metadata/cleared.h"
#include "daemon/core/managed/metadata/liveness.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/managed/node/records.h"
#include "daemon/core/timers.h"

/*
 * The limit for the wall clock time of an alarm. A later alarm needs a higher time to take precedence, so
 * even a very wrong clock must leave room for that.
 */
#define WALL_MAX_S (UINT32_MAX - (UINT32_C(1) << 24))

/* --- the alarm --- */

uint64_t lost_writes_since_s(const struct lost_writes *lost)
{
	return lost->alarm.is_cleared ? 0 : lost->alarm.raised_s;
}

static void learn(struct lost_writes *lost, struct loss_alarm alarm)
{
	struct host *host = lost->context->host;
	bool was_raised = lost_writes_since_s(lost) != 0;

	if (!loss_alarm_merge(&lost->alarm, alarm))
		return;
	(void)loss_alarm_merge(&records_change(host, records_open(host, &lost->context->id))->alarm, alarm);
	if (!was_raised && !alarm.is_cleared)
		log_mirror(lost->context, LOG_ERR,
			   "writes may have been lost with a disk's cache, or by failed fencing. Next: check "
			   "the data, then: "
			   "mirrorlogctl accept-loss %s",
			   lost->context->name);
	else if (was_raised && alarm.is_cleared)
		log_mirror(lost->context, LOG_NOTICE, "an administrator has accepted the loss of writes");
}

/*
 * Whenever the nodes in the CPG group have changed, look for an alarm about lost writes in their broadcasts.
 * Each node keeps such an alarm in a local record of the mirror, and broadcasts that record. The slot headers
 * are not enough: the only one with the alarm may be torn or unreadable, or may never have been written.
 */
static void recall(struct lost_writes *lost)
{
	const struct context *context = lost->context;
	node_set_t nodes = (nodes_members(context) & ~replica_incomplete(&context->host->replica)) |
			   node_bit(context->node);
	struct loss_alarm newest = peers_alarm(context->peers);

	if (nodes == lost->recalled)
		return;
	NODE_FOREACH (node, nodes) {
		const struct node_record *record = records_of(context->host, node, &context->id);

		if (record != NULL)
			(void)loss_alarm_merge(&newest, record->alarm);
	}
	learn(lost, newest);
	lost->recalled = nodes;
}

static void raise_alarm(struct lost_writes *lost)
{
	uint64_t wall_s = lost->context->host->wall_s;
	bool clock_fits = wall_s > lost->alarm.raised_s && wall_s < WALL_MAX_S;

	if (lost_writes_since_s(lost) == 0)
		learn(lost, (struct loss_alarm){.raised_s = clock_fits ? (uint32_t)wall_s
								       : lost->alarm.raised_s + 1});
	slot_record_alarm(lost->context->slot, lost->alarm);
	lost->slot_version = slot_hurry(lost->context->slot);
}

/* --- errors --- */

/*
 * True if this error of a write or flush may mean a lost write cache. A transport error and write protection
 * say nothing about the cache.
 */
static bool may_report_loss(int error)
{
	return error != 0 && error != -ENOLINK && error != -EROFS && error != -EPERM;
}

static bool others_have_used_mirror(const struct context *context)
{
	NODE_FOREACH (node, nodes_with_slot(context) & nodes_others(context))
		if (peers_header(context->peers, node)->life != 0)
			return true;
	return nodes_others_are_present(context);
}

/*
 * Handles a successful test read of a disk that has had a write error. The path to the disk works, so the
 * error may mean that the disk has lost its write cache. The test has read the slot headers, so examine them
 * too. Since this node last read them, another node may have used the mirror, or cleared the previous alarm
 * about lost writes.
 */
static void probe_succeeded(struct lost_writes *lost, const struct event *event)
{
	const struct context *context = lost->context;
	leg_set_t leg = leg_bit(TOKEN_LEG(event->token));
	bool is_shared = others_have_used_mirror(context);
	struct loss_alarm newest = {.raised_s = 0};
	struct slot_header header;

	for (size_t i = 0; i < event->io.size / BLOCK_BYTES; i++)
		if (slot_header_decode(event->io.bytes + i * BLOCK_BYTES, (node_id_t)i + 1, &header) == 0) {
			(void)loss_alarm_merge(&newest, header.alarm);
			is_shared |= i + 1 != context->node && header.life != 0;
		}
	learn(lost, newest);
	if (event->io.is_write_through)
		return;
	lost->doubted |= lost->probed & leg;
	/*
	 * If other nodes have used the mirror, this leg's cache may have lost their writes too, which takes a
	 * full resync. That is needless if all other legs have failed, because those get whatever was written
	 * to this leg when they return.
	 */
	if (is_shared && superblock_members(&context->superblock) != leg)
		lost->outdated |= leg;
}

void lost_writes_io_ended(struct lost_writes *lost, const struct disk_request *request,
			  const struct event *event)
{
	bool flushes = request->type == EFFECT_FLUSH || request->type == EFFECT_WRITE;

	if (TOKEN_PURPOSE(event->token) == FOR_LOSS_PROBE && event->io.errors[0] == 0)
		probe_succeeded(lost, event);
	for (unsigned leg = 0; leg < LEGS && flushes; leg++)
		if (may_report_loss(disk_io_error(request, event->io.errors, leg)))
			lost->failed |= leg_bit(leg);
}

/*
 * Looks for new write errors in the dm-mirror table's status. The status does not give an error's cause. So
 * after a new error, this node writes its slot header, which would reveal a SCSI reservation conflict.
 *
 * The disk also gets a test read, which tells a lost path from a lost write cache. It normally gets only one
 * for each error, because a table keeps reporting an error until it is replaced, perhaps after the path has
 * returned. It gets another if a reload is about to repeat the failed I/O (`is_repeated`). The error may then
 * hide a failed flush, whose repetition would succeed, so that the application would never learn of the loss.
 */
void lost_writes_health_arrived(struct lost_writes *lost, const struct mirror_health *letters,
				bool is_repeated)
{
	leg_set_t flagged = 0;

	for (unsigned leg = 0; leg < LEGS; leg++)
		flagged |= letters->legs[leg] == 'D' || letters->legs[leg] == 'F' ? leg_bit(leg) : 0;
	if ((flagged & ~lost->flagged) != 0) {
		lost->flagged_ns = lost->context->host->now_ns;
		if (context_is_in_use(lost->context))
			(void)slot_rewrite_header(lost->context->slot);
	}
	lost->failed |= is_repeated ? flagged : flagged & ~lost->flagged;
	lost->flagged = flagged;
}

/*
 * True if a disk's write cache may have held writes of any node. This node can have had cached writes only if
 * its slot has marks, or regions that await a resync. That is because a mark is cleared only after a flush,
 * and a disk error schedules the regions of recently cleared marks for resync.
 */
static bool may_have_cached_writes(const struct context *context)
{
	return !region_set_is_empty(slot_marks(context->slot)) ||
	       !region_set_is_empty(slot_resync_bits(context->slot)) || others_have_used_mirror(context);
}

/*
 * Read the slot headers from the leg, to see whether its disk is reachable. If the disk had no write cache
 * when it was found, also ask whether it has one now. A disk that had a cache then is not asked: even if the
 * cache has since been disabled, it may have lost writes before.
 */
static void probe(const struct lost_writes *lost, unsigned leg)
{
	const struct context *context = lost->context;
	const struct extent headers = peers_extent(context->superblock.slots);
	const struct leg_disk *disk = disks_get(context, leg);

	if (disk->handle != 0 && may_have_cached_writes(context))
		disk_io_read(context, FOR_LOSS_PROBE, leg, &headers, 1)
		    ->io.checks_cache = disk->traits.is_write_through;
}

/*
 * True if no leg change will make up for writes that a disk's cache may have lost: all legs in sync are under
 * that suspicion, or a suspected leg is back in use because it could not be failed.
 */
static bool loss_is_final(const struct lost_writes *lost)
{
	const struct context *context = lost->context;
	leg_set_t leaving = disks_suspects(context) | change_pending_failures(context);

	return lost->doubted == superblock_in_sync(&context->superblock) ||
	       (lost->doubted & disks_working(context) & ~leaving) != 0;
}

/*
 * Resync all regions, because a disk may have lost cached writes of other nodes. Only each of those nodes
 * knows where it has written recently (metadata/cleared.h), and it may be gone before it has scheduled those
 * regions for resync.
 */
static void schedule_full_resync(struct lost_writes *lost)
{
	const struct context *context = lost->context;
	struct region_set all = REGION_SET_EMPTY;

	if (region_set_count(slot_resync_bits(context->slot)) < context_regions(context))
		log_mirror(context, LOG_WARNING,
			   "a disk may have lost cached writes of other nodes, so it needs a full resync");
	region_set_add_range(&all, 0, context_regions(context));
	cleared_add(context, &all);
	region_set_fini(&all);
	cleared_invalidate(context, lost->outdated);
	lost->outdated = 0;
}

static void judge_errors(struct lost_writes *lost)
{
	leg_set_t in_sync = superblock_in_sync(&lost->context->superblock);
	leg_set_t members = superblock_members(&lost->context->superblock);
	/*
	 * A test read of a disk that began before a write error says nothing about the error's cause, so that
	 * error waits for a new read.
	 */
	leg_set_t reading = disk_io_legs(lost->context, FOR_LOSS_PROBE), conflicts = 0;
	bool knows_conflicts = slot_was_tried_since(lost->context->slot, lost->flagged_ns);

	lost->probed |= lost->failed & in_sync;
	for (leg_set_t legs = lost->failed & members & ~reading; legs != 0; legs &= legs - 1)
		probe(lost, leg_set_first(legs));
	lost->failed &= members & reading;
	for (unsigned leg = 0; leg < LEGS; leg++)
		conflicts |= disks_has_conflict(lost->context, leg) ? leg_bit(leg) : 0;
	lost->doubted &= in_sync & ~conflicts;
	lost->outdated &= ~conflicts;
	if (lost->outdated != 0 && (knows_conflicts || phase_has(lost->context, TRAIT_DEACTIVATING)))
		schedule_full_resync(lost);
	if (!knows_conflicts || !loss_is_final(lost))
		return;
	lost->doubted = 0;
	raise_alarm(lost);
}

bool lost_writes_awaits_conflict(const struct lost_writes *lost)
{
	return !slot_was_tried_since(lost->context->slot, lost->flagged_ns) &&
	       !context_is_due(lost->context, lost->flagged_ns + DISK_SLOW_NS);
}

bool lost_writes_is_busy(const struct lost_writes *lost)
{
	/*
	 * Also count as busy while disks are being flushed for a leg change or a write. Such a flush may yet
	 * reveal a lost write cache, and nothing else makes a deactivation wait for it.
	 */
	if (disk_io_is_pending(lost->context, FOR_SURVIVOR_FLUSH, ALL_LEGS) ||
	    disk_io_is_pending(lost->context, FOR_LEG_FLUSH, ALL_LEGS) ||
	    disk_io_is_pending(lost->context, FOR_REPEATED_FLUSH, ALL_LEGS))
		return true;
	return lost->doubted != 0 || disk_io_is_pending(lost->context, FOR_LOSS_PROBE, ALL_LEGS) ||
	       !slot_is_on_a_leg_in_sync(lost->context->slot, lost->slot_version);
}

void lost_writes_conclude(struct lost_writes *lost)
{
	if ((lost->doubted & superblock_in_sync(&lost->context->superblock)) != 0)
		raise_alarm(lost);
	lost->doubted = 0;
}

/* --- the command --- */

const char *lost_writes_accept(struct lost_writes *lost, uint64_t token)
{
	const struct context *context = lost->context;

	if (!context_is_active(context))
		return "the mirror is not active on this node. Next: mirrorlogctl status";
	if (lost->command != 0)
		return "the alarm is being cleared already";
	if (lost->alarm.raised_s == 0) {
		effect_answer_result(&context->host->effects, &token, 0, "this node knows of no lost writes",
				     RESULT(RESULT_UNCHANGED));
		return NULL;
	}
	learn(lost, (struct loss_alarm){.raised_s = lost->alarm.raised_s, .is_cleared = true});
	slot_record_alarm(context->slot, lost->alarm);
	lost->slot_version = slot_new_version(context->slot);
	lost->command = token;
	lost->command_ns = context->host->now_ns;
	return NULL;
}

static void answer(struct lost_writes *lost)
{
	const struct context *context = lost->context;

	if (lost_writes_since_s(lost) != 0)
		effect_answer(&context->host->effects, &lost->command, -EIO,
			      "a disk has failed a flush again. Next: mirrorlogctl status");
	else if (slot_is_durable(context->slot, lost->slot_version))
		effect_answer(&context->host->effects, &lost->command, 0, "");
	else if (!context_is_active(context) || context_is_due(context, lost->command_ns + COMMAND_NS))
		effect_answer(&context->host->effects, &lost->command, -EAGAIN,
			      "the disks have not recorded that in time. Next: mirrorlogctl status");
}

void lost_writes_advance(struct lost_writes *lost)
{
	const struct context *context = lost->context;

	if (context_is_in_use(context))
		recall(lost);
	if (peers_alarm(context->peers).raised_s != 0)
		learn(lost, peers_alarm(context->peers));
	if (lost->false_deaths != liveness_false_deaths(context) && context_is_active(context)) {
		lost->false_deaths = liveness_false_deaths(context);
		raise_alarm(lost);
	}
	/*
	 * Every active node stores the lost-writes alarm in its own slot, because a new disk gets only the
	 * slots of active nodes.
	 */
	if (lost->alarm.raised_s != 0 && context_is_active(context))
		slot_record_alarm(context->slot, lost->alarm);
	/*
	 * Forget the test reads of legs that are no longer in sync. Such a read can hang until its leg has
	 * been failed and rebuilt, and its late success must not be taken as a sign of lost writes.
	 */
	lost->probed &= superblock_in_sync(&context->superblock);
	if ((lost->failed | lost->doubted | lost->outdated) != 0 && context_is_in_use(context))
		judge_errors(lost);
	if (lost->command != 0)
		answer(lost);
}
