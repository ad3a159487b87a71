/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/discovery/recording.h"

#include "common/invariant.h"
#include "daemon/core/managed/discovery/degraded.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/heartbeat.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/managed/metadata/superblock.h"
#include "daemon/core/managed/node/records.h"
#include "daemon/core/timers.h"

static bool is_relied_on(const struct context *context)
{
	return context->superblock.upkeep.settings.values[SETTING_START_AFTER] != 0;
}

static leg_set_t legs_left_behind(const struct superblock *superblock)
{
	return superblock_in_sync(superblock) & ~superblock_kept(superblock, &superblock->proposal);
}

static uint64_t decision_of(const struct context *context)
{
	return superblock_next_generation(context, context->superblock.generation);
}

/* --- who has used the disks --- */

/*
 * Enters the present boot ID in the record of the mirror that this node keeps on its local disk. The record
 * also has room for one earlier boot ID, so that heartbeats from that boot are recognised as this node's. The
 * replaced ID is moved there only if a disk has a heartbeat with it. Otherwise it would displace the ID that
 * the disks still show.
 */
static void record_boot(const struct context *context)
{
	struct node_record *record = records_change(context->host, context->recording->own);
	bool is_shown = record->boot == 0;

	for (unsigned leg = 0; leg < LEGS; leg++) {
		const struct heartbeats *disk = heartbeat_disk(context, leg);

		is_shown |= disk != NULL && disk->nodes[context->node - 1].newest.boot == record->boot;
	}
	if (is_shown)
		record->earlier = (struct recorded_boot){record->boot, record->stamp};
	record->boot = context->host->config.boot;
}

static node_set_t cluster_nodes(const struct context *context)
{
	return context->host->configured | nodes_members(context) | node_bit(context->node);
}

/*
 * This node's local record of the mirror counts the heartbeats of nodes that are no longer in the cluster. If
 * a new read of this leg shows a different count, note that the record needs an update. A node's last
 * heartbeats may be read only after its removal from the cluster.
 */
static void compare_heartbeats(const struct context *context, unsigned leg)
{
	struct recording *recording = context->recording;
	const struct node_record *record = records_read(recording->own);
	uint64_t reading = heartbeat_last_reading(context, leg).number;

	if (recording->readings[leg] == reading || heartbeat_disk(context, leg) == NULL)
		return;
	recording->readings[leg] = reading;
	if (record->outside_counts[leg] != node_record_outside_count(record, heartbeat_disk(context, leg)))
		recording->lacks_heartbeats = true;
}

static bool cluster_has_changed(const struct context *context)
{
	return context->recording->lacks_heartbeats ||
	       cluster_nodes(context) != records_read(context->recording->own)->cluster;
}

static void record_cluster(const struct context *context, struct node_record *record)
{
	record->cluster = cluster_nodes(context);
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (heartbeat_disk(context, leg) != NULL)
			record->outside_counts[leg] = node_record_outside_count(record,
										heartbeat_disk(context, leg));
}

/* --- the epoch --- */

static void record_receipts(const struct context *context, struct node_record *record)
{
	struct heartbeat_receipt receipts[LEGS];

	heartbeat_receipts(context, receipts);
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (node_record_disk(record, &receipts[leg].disk) != NULL)
			node_record_add_disk(record, &receipts[leg].disk, &context->superblock)
			    ->receipt = receipts[leg].number;
}

static void record_leg(const struct superblock *superblock, unsigned leg, struct node_record *record)
{
	struct recorded_disk *disk = node_record_add_disk(record, &superblock->legs[leg].disk, superblock);

	disk->is_in_sync = superblock->legs[leg].state == LEG_GOOD;
	if (disk->is_in_sync)
		disk->since_s = 0;
	else if (disk->since_s == 0)
		disk->since_s = superblock->legs[leg].since_s;
}

static void take_name(const struct context *context)
{
	const char *wwids[LEGS];
	unsigned count = 0;

	for (leg_set_t legs = superblock_members(&context->superblock); legs != 0; legs &= legs - 1)
		wwids[count++] = disks_get(context, leg_set_first(legs))->wwid;
	records_take_name(context->host, context->recording->own, context->superblock.name,
			  namesake_hash_disks(wwids, count));
}

static void name_disks(const struct context *context)
{
	for (leg_set_t legs = disks_present(context); legs != 0; legs &= legs - 1) {
		const struct leg_disk *disk = disks_get(context, leg_set_first(legs));

		records_name_disk(context->recording->own, leg_set_first(legs),
				  last_name_of(&disk->id, (struct disk_name){disk->path, disk->wwid}));
	}
}

static void check_epoch(const struct superblock *superblock, const struct node_record *record)
{
	unsigned in_sync = 0;

	for (unsigned i = 0; i < record->disk_count; i++) {
		INVARIANT(!record->disks[i].is_leaving);
		in_sync += record->disks[i].is_in_sync;
	}
	INVARIANT(in_sync == leg_set_count(superblock_in_sync(superblock)));
}

static void record_epoch(const struct context *context)
{
	const struct superblock *superblock = &context->superblock;
	struct recording *recording = context->recording;
	struct node_record *record = records_change(context->host, recording->own);

	/* No leg change is decided without this node's vote, so the node knows that no later epoch exists. */
	assert(context_participates(context) && !superblock->proposal.wanted);
	INVARIANT((superblock_in_sync(superblock) & ~disks_present(context)) == 0);
	INVARIANT(IMPLIES(recording->generation == superblock->generation && !cluster_has_changed(context),
			  is_relied_on(context) &&
			      context->host->now_ns >= recording->renewed_ns + REFRESH_NS));
	/*
	 * The stamp is the record's version number. It follows the clock so that it differs from the stamps
	 * of other machines. Only records of release 0.5, which have no boot ID, depend on that.
	 */
	record->stamp = context->host->wall_s > record->stamp ? context->host->wall_s : record->stamp + 1;
	record->generation = superblock->generation;
	record->decision = 0;
	for (unsigned i = 0; i < record->disk_count; i++)
		record->disks[i].is_in_sync = record->disks[i].is_leaving = false;
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (!uuid_is_zero(&superblock->legs[leg].disk))
			record_leg(superblock, leg, record);
	record_receipts(context, record);
	record_cluster(context, record);
	take_name(context);
	name_disks(context);
	record->horizon = node_record_own_horizon(record);
	*recording = (struct recording){.own = recording->own,
					.generation = superblock->generation,
					.renewed_ns = context->host->now_ns};
	check_epoch(superblock, record);
}

/*
 * True if this node's local record of the mirror should be updated from the superblock now. All disks in sync
 * must be open for that, because a restarted daemon that lacks one may know less than its record does.
 */
static bool epoch_is_due(const struct context *context)
{
	const struct superblock *superblock = &context->superblock;
	const struct recording *recording = context->recording;

	if (!context_participates(context) || superblock->proposal.wanted)
		return false;
	/*
	 * With --start-after, give the record of the mirror on this node's local disk a new version number
	 * periodically, even if nothing has changed. The heartbeats carry that number. If the record and a
	 * disk later disagree about it, that shows that the node or the disk was restored from an older
	 * snapshot, or that the record could not be written.
	 */
	if (recording->generation == superblock->generation && !cluster_has_changed(context) &&
	    !(is_relied_on(context) && context_is_due(context, recording->renewed_ns + REFRESH_NS)))
		return false;
	return (superblock_in_sync(superblock) & ~disks_present(context)) == 0;
}

static struct horizon horizon_of(const struct superblock *superblock, leg_set_t legs)
{
	struct horizon horizon = {.generation = generation_decided(superblock->generation)};

	for (; legs != 0; legs &= legs - 1)
		horizon_add(&horizon, &superblock->legs[leg_set_first(legs)].disk);
	return horizon;
}

void recording_note_found(const struct context *context)
{
	const struct superblock *superblock = &context->superblock;
	const struct node_record *record = records_of(context->host, context->node, &context->id);
	struct horizon found = horizon_of(superblock, superblock_in_sync(superblock));

	if (record == NULL || !context_is_converted(context) ||
	    found.generation <= record->horizon.generation || found.generation <= record->generation)
		return;
	records_change(context->host, records_open(context->host, &context->id))->horizon = found;
}

/* --- leaving disks: those that are about to fall out of sync --- */

/*
 * This node's local record of the mirror flags a disk with `is_leaving` when it is about to fall out of sync.
 * Clear old flags for the working legs that the proposed leg change keeps in sync, unless the change that set
 * them is still undecided. A record that has missed some epochs may have the flag on a disk that is in sync
 * again, and the flag would wrongly be attributed to the present change.
 */
static void forget_past_leaving(const struct context *context, struct node_record *record)
{
	const struct superblock *superblock = &context->superblock;
	leg_set_t legs = superblock_kept(superblock, &superblock->proposal) & disks_working(context);

	if (record->decision > superblock->generation)
		return;
	for (; legs != 0; legs &= legs - 1) {
		const struct uuid *disk = &superblock->legs[leg_set_first(legs)].disk;

		if (node_record_disk(record, disk) != NULL)
			node_record_add_disk(record, disk, superblock)->is_leaving = false;
	}
}

/*
 * Each node's local record has a "horizon": the latest epoch that the node has heard of, and the disks in
 * sync then. The nodes pass it on to each other (protocol/RECORDS). This function removes `legs` from the
 * horizon before their failure is decided. The epoch stays the same, because the failure may be aborted.
 *
 * A node that is not active needs this. It may have left no trace on those disks, and may be removed from the
 * cluster before it records the decision. Only its horizon then tells the other nodes that the disks may be
 * outdated.
 */
static void drop_from_horizon(const struct context *context, leg_set_t legs, struct node_record *record)
{
	const struct superblock *superblock = &context->superblock;
	struct horizon known = records_horizon(record);
	struct horizon kept = horizon_of(superblock, superblock_in_sync(superblock) & ~legs);

	/*
	 * With `activate --degraded`, this node may have heard of later epochs than its disks have, and the
	 * ballot overrides those. So record the legs that stay in sync under the latest of those epochs, or
	 * the overridden epoch would take precedence in the record.
	 */
	if (known.generation > kept.generation && known.generation < decision_of(context))
		kept.generation = known.generation;
	record->horizon = horizon_merge(&known, &kept);
}

static void record_leaving(const struct context *context)
{
	const struct superblock *superblock = &context->superblock;
	struct recording *recording = context->recording;
	leg_set_t legs = (superblock->proposal.wanted ? legs_left_behind(superblock) : 0) |
			 disks_without_cache(context);
	struct node_record *record;

	if (legs == 0 || (recording->decision == decision_of(context) && (legs & ~recording->leaving) == 0))
		return;
	recording->decision = decision_of(context);
	recording->leaving = legs;
	record = records_change(context->host, recording->own);
	forget_past_leaving(context, record);
	if (!context_participates(context) && context_is_converted(context))
		drop_from_horizon(context, legs, record);
	if (recording->decision > record->decision)
		record->decision = recording->decision;
	for (; legs != 0; legs &= legs - 1) {
		struct recorded_disk *disk = node_record_add_disk(record,
								  &superblock->legs[leg_set_first(legs)].disk,
								  superblock);

		if (!disk->is_leaving)
			disk->since_s = context->host->wall_s;
		disk->is_leaving = true;
	}
	record_receipts(context, record);
}

void recording_advance(const struct context *context)
{
	struct recording *recording = context->recording;

	if (!context_has_superblock(context))
		return;
	if (recording->own == NULL)
		recording->own = records_open(context->host, &context->id);
	if (records_read(recording->own)->boot != context->host->config.boot)
		record_boot(context);
	for (unsigned leg = 0; leg < LEGS && is_relied_on(context); leg++)
		compare_heartbeats(context, leg);
	if (epoch_is_due(context))
		record_epoch(context);
	record_leaving(context);
	if (!records_is_stored(recording->own))
		context_wake(context, records_unwritable_ns(recording->own));
	if (recording->generation == 0)
		return;
	if (records_is_stored(recording->own))
		heartbeat_set_stamp(context, records_read(recording->own)->stamp);
	else if (context_is_due(context, records_unwritable_ns(recording->own)))
		heartbeat_set_stamp(context, 0);
}

void recording_end(const struct context *context)
{
	if (context->recording->generation != 0)
		record_receipts(context, records_change(context->host, context->recording->own));
}

/* --- what a leg change waits for --- */

/*
 * True if `node` has recorded on its local disk that all of `legs` are about to fall out of sync, and has
 * written heartbeats to their disks. The heartbeats matter if the node later loses that record: they show
 * that it has used the disks, so the missing record is noticed.
 */
static bool is_witness(const struct context *context, node_id_t node, leg_set_t legs)
{
	const struct record_remembered *report = replica_remembered(&context->host->replica, node,
								    &context->id);

	if (report == NULL || !report->is_stored || report->record.decision < decision_of(context) ||
	    context_report(context, node)->record.generation != context->superblock.generation)
		return false;
	for (; legs != 0; legs &= legs - 1) {
		const struct recorded_disk *disk =
		    node_record_disk(&report->record, &context->superblock.legs[leg_set_first(legs)].disk);

		if (disk == NULL || !disk->is_leaving || disk->receipt == 0)
			return false;
	}
	return true;
}

bool recording_is_awaited(const struct context *context)
{
	const struct own_record *own = context->recording->own;
	leg_set_t legs = legs_left_behind(&context->superblock);

	if (context_participates(context))
		legs &= ~heartbeat_unstamped_legs(context);
	if (!is_relied_on(context) || legs == 0 || own == NULL || records_is_stored(own))
		return false;
	if (degraded_is_commanded(context) && context->host->now_ns >= records_unwritable_ns(own))
		return false;
	NODE_FOREACH (node, nodes_running(context))
		if (is_witness(context, node, legs))
			return false;
	return true;
}

/* --- invariants --- */

void recording_check_waits(const struct context *context)
{
	const struct superblock *superblock = &context->superblock;
	const struct recording *recording = context->recording;
	leg_set_t in_sync = superblock_in_sync(superblock);
	const struct node_record *record;

	if (!context_is_in_use(context) || !context_has_superblock(context))
		return;
	record = records_read(recording->own);
	INVARIANT(IMPLIES(recording->generation != 0,
			  record->generation == recording->generation && record->stamp != 0));
	if (context_participates(context) && !superblock->proposal.wanted &&
	    (in_sync & ~disks_present(context)) == 0) {
		INVARIANT(record->generation == superblock->generation);
		INVARIANT(IMPLIES(is_relied_on(context),
				  context_awaits(context, recording->renewed_ns + REFRESH_NS)));
	}
	/*
	 * Assert that the record on this node's local disk flags each disk that may miss writes as about to
	 * fall out of sync. Otherwise that disk could pass as current after a power cut.
	 */
	for (leg_set_t legs =
		 (in_sync & leg_change_legs(&superblock->proposal)) | disks_without_cache(context);
	     legs != 0; legs &= legs - 1) {
		const struct recorded_disk
		    *disk = node_record_disk(record, &superblock->legs[leg_set_first(legs)].disk);

		INVARIANT(disk != NULL && disk->is_leaving && record->decision > superblock->generation);
	}
}
