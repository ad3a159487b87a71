/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/metadata/evidence.h"

#include <stdio.h>
#include <string.h>

#include "common/duration.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/heartbeat.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/managed/metadata/superblock.h"
#include "daemon/core/managed/node/records.h"
#include "protocol/disk/ranking.h"

leg_set_t evidence_legs(const struct context *context)
{
	const struct superblock *superblock = &context->superblock;
	leg_set_t kept = superblock_kept(superblock, &superblock->proposal) & disks_working(context);

	return kept != 0 ? kept : superblock_in_sync(superblock) & disks_working(context);
}

/* --- records against a disk --- */

/*
 * Judge whether the leg's disk has all writes, by the record of the mirror that one node keeps on its local
 * disk. A record of an earlier epoch than the superblock's cannot show that the disk is outdated. Nor is the
 * disk outdated merely because the record has a later epoch: a disk in sync can have missed one epoch, but
 * then no node has written in that epoch.
 */
static enum evidence_kind judge_by(const struct context *context, node_id_t node,
				   const struct node_record *record, unsigned leg)
{
	const struct recorded_disk *disk = node_record_disk(record, &context->superblock.legs[leg].disk);
	const struct heartbeats *heartbeats = heartbeat_disk(context, leg);

	if (record->generation != 0 &&
	    record->generation >= generation_decided(context->superblock.generation)) {
		if (disk == NULL || !disk->is_in_sync)
			return EVIDENCE_OUTDATED;
		/*
		 * A heartbeat count on the disk below the one in the node's record shows a rollback. Compare
		 * them only while no node uses the mirror. Otherwise the record can be newer than this node's
		 * last read of the disk.
		 */
		if (heartbeats != NULL && nodes_using(context) == 0 && !context_is_in_use(context) &&
		    heartbeats_lack_count(heartbeats, node,
					  &(struct heartbeat_receipt){disk->id, disk->receipt}))
			return EVIDENCE_ROLLED_BACK;
	}
	return disk != NULL && disk->is_leaving && record->decision > context->superblock.generation
		   ? EVIDENCE_LEAVING
		   : EVIDENCE_CURRENT;
}

static void add_record(const struct context *context, node_id_t node, unsigned leg, struct evidence *evidence)
{
	const struct node_record *record = records_of(context->host, node, &context->id);
	enum evidence_kind kind = record != NULL ? judge_by(context, node, record, leg) : EVIDENCE_CURRENT;
	const struct recorded_disk *disk;

	if (kind == EVIDENCE_CURRENT)
		return;
	if (evidence->kind == EVIDENCE_CURRENT || kind < evidence->kind)
		*evidence = (struct evidence){.kind = kind, .number = context_number(context, leg)};
	if (kind != evidence->kind || context_number(context, leg) != evidence->number)
		return;
	evidence->nodes |= node_bit(node);
	disk = node_record_disk(record, &context->superblock.legs[leg].disk);
	if (disk != NULL && disk->since_s != 0 &&
	    (evidence->since_s == 0 || disk->since_s < evidence->since_s))
		evidence->since_s = disk->since_s;
}

static struct evidence records_against(const struct context *context, leg_set_t judged)
{
	struct evidence evidence = {.kind = EVIDENCE_CURRENT};

	if (judged != 0)
		evidence.number = context_number(context, leg_set_first(judged));
	for (leg_set_t legs = judged; legs != 0; legs &= legs - 1)
		NODE_FOREACH (node, nodes_members(context) | node_bit(context->node))
			add_record(context, node, leg_set_first(legs), &evidence);
	return evidence;
}

struct evidence evidence_against(const struct context *context)
{
	return records_against(context, evidence_legs(context));
}

static bool has_discarded(const struct context *context, const struct node_record *record)
{
	if (record == NULL || !generation_has_epoch(record->generation) ||
	    record->generation < generation_decided(context->superblock.generation))
		return false;
	for (leg_set_t legs = superblock_in_sync(&context->superblock); legs != 0; legs &= legs - 1) {
		const struct recorded_disk
		    *disk = node_record_disk(record, &context->superblock.legs[leg_set_first(legs)].disk);

		if (disk == NULL || disk->is_in_sync)
			return false;
	}
	return true;
}

bool evidence_is_discarded(const struct context *context)
{
	NODE_FOREACH (node, nodes_members(context))
		if (has_discarded(context, records_of(context->host, node, &context->id)))
			return true;
	return false;
}

bool evidence_shows_loss(const struct context *context)
{
	return evidence_is_outdated(evidence_against(context).kind) || heartbeat_knows_later_epoch(context);
}

static node_set_t witnesses_of_end(const struct context *context)
{
	node_set_t nodes = 0;

	NODE_FOREACH (node, nodes_members(context) | node_bit(context->node)) {
		const struct node_record *record = records_of(context->host, node, &context->id);

		node_set_put(&nodes, node, record != NULL && horizon_is_ended(&record->horizon));
	}
	return nodes;
}

bool evidence_is_leftover(const struct context *context)
{
	return superblock_failed(&context->superblock) != 0 && witnesses_of_end(context) != 0;
}

/* --- whether the records are complete --- */

/* What the heartbeats on the available disks show about the nodes that have used the mirror. */
struct traces {
	node_set_t users;
	/*
	 * The nodes whose last heartbeat on some disk is unreadable, or names no version (stamp) of the
	 * node's local record of the mirror.
	 */
	node_set_t unstamped;
	/*
	 * The nodes whose record of the mirror on their local disk is missing, or does not match their last
	 * heartbeat: it is older than the version that the heartbeat names, or does not know the heartbeat's
	 * boot.
	 */
	node_set_t forgetful;
	bool has_visitor; /* a node of another cluster may have been the last to use the disks */
};

/*
 * True if the record that some group member keeps of the mirror on its local disk shows that this cluster was
 * the last to use `disk`. A record does not count if, when it was made, the cluster had a node that used the
 * disk and has been removed since. That node may have failed this disk while no other member ran.
 */
static bool was_last_used_here(const struct context *context, const struct heartbeats *disk, node_set_t users)
{
	node_set_t removed = users & ~(context->host->configured | nodes_members(context));

	NODE_FOREACH (node, nodes_members(context)) {
		const struct node_record *record = records_of(context->host, node, &context->id);

		if (record != NULL && record->cluster != 0 && (record->cluster & removed) == 0 &&
		    record->outside_counts[disk->leg] == node_record_outside_count(record, disk))
			return true;
	}
	return false;
}

static void add_traces(const struct context *context, const struct heartbeats *disk, struct traces *traces)
{
	NODE_FOREACH (node, nodes_with_slot(context)) {
		const struct heartbeat_history *history = &disk->nodes[node - 1];
		const struct node_record *record = records_of(context->host, node, &context->id);

		if (history->newest.stamp == 0 || history->hidden)
			traces->unstamped |= node_bit(node);
		if (history->newest.count == 0)
			continue;
		traces->users |= node_bit(node);
		if (!node_record_covers(record, &history->newest))
			traces->forgetful |= node_bit(node);
	}
	traces->has_visitor |= !was_last_used_here(context, disk, traces->users);
}

/*
 * The nodes among `nodes` whose slot header has an unknown boot ID: the ID is neither in the record of the
 * mirror on that node's local disk, nor that of a group member. Another machine may then have used the node
 * ID. The header can be its only trace, because a node writes its slot header, but no heartbeat, to a disk
 * that has just had an error.
 */
static node_set_t unrecorded_boots(const struct context *context, node_set_t nodes)
{
	node_set_t unrecorded = 0;

	NODE_FOREACH (node, nodes) {
		const struct node_record *record = records_of(context->host, node, &context->id);
		uint64_t boot = peers_header(context->peers, node)->boot;

		node_set_put(&unrecorded, node,
			     record != NULL && record->boot != 0 && boot != record->boot &&
				 boot != record->earlier.boot && !host_has_member(context->host, node, boot));
	}
	return unrecorded;
}

/*
 * True if the mirror has the setting `start-after`, which makes nodes record a leg's failure on their local
 * disks before it is decided. The result is false if a ballot has chosen to turn the setting off, even if the
 * available disks do not show that change in force yet, because the missing disk may show it.
 */
static bool leg_changes_were_recorded(const struct context *context, leg_set_t judged)
{
	struct accept_record accepted = superblock_ballots(context, judged).accepted;

	return context_is_converted(context) &&
	       context->superblock.upkeep.settings.values[SETTING_START_AFTER] != 0 &&
	       (accepted.ballot == 0 || accepted.next.upkeep.settings.values[SETTING_START_AFTER] != 0);
}

/*
 * The nodes whose slot is in use, and which may therefore have led a ballot on the missing disks alone. A
 * node that is no longer in corosync's node list counts only until another node has taken over its slot.
 */
static node_set_t participants(const struct context *context)
{
	node_set_t nodes = peers_in_use(context->peers);

	NODE_FOREACH (node, context->host->configured & nodes_with_slot(context))
		if (peers_header(context->peers, node)->state == SLOT_IN_USE)
			nodes |= node_bit(node);
	return nodes;
}

/*
 * True if the metadata shows that a missing disk may have better data than the legs in `judged`. For example,
 * the source may be missing while a slot header records that a kernel is restoring its connection to the
 * daemon, and such a kernel may write to the source alone (hazard K2). An unreadable slot header has the same
 * effect, because it may hold such a record.
 */
static bool is_flawed(const struct context *context, leg_set_t judged)
{
	const struct superblock *superblock = &context->superblock;

	if (!leg_set_has(judged, superblock->source) && ranking_source_is_irreplaceable(superblock))
		return true;
	if (!leg_set_has(judged, superblock->source) &&
	    (peers_reconnect_open(context->peers) || peers_all_unreadable(context->peers) != 0))
		return true;
	for (leg_set_t legs = judged & superblock_kept(superblock, &superblock->proposal); legs != 0;
	     legs &= legs - 1)
		if (flaws_bytes(&superblock->flaws, leg_set_first(legs), FLAW_ODD) +
			flaws_bytes(&superblock->flaws, leg_set_first(legs), FLAW_UNREADABLE) ==
		    0)
			return false;
	return true;
}

static void doubt(struct evidence *evidence, enum evidence_kind kind, node_set_t nodes)
{
	if (evidence->kind != EVIDENCE_CURRENT || nodes == 0)
		return;
	evidence->kind = kind;
	evidence->nodes = nodes;
}

static void add_horizons(const struct context *context, unsigned leg, struct evidence *evidence)
{
	node_set_t against = 0, ended = witnesses_of_end(context);

	NODE_FOREACH (node, nodes_members(context) | node_bit(context->node)) {
		const struct node_record *record = records_of(context->host, node, &context->id);

		if (record != NULL && horizon_excludes(&record->horizon, &context->superblock, leg))
			against |= node_bit(node);
	}
	if (ended != 0 && !evidence_is_outdated(evidence->kind))
		*evidence = (struct evidence){EVIDENCE_ENDED, context_number(context, leg), ended, 0};
	else if (against != 0 && evidence->kind == EVIDENCE_CURRENT)
		*evidence = (struct evidence){EVIDENCE_LEAVING, context_number(context, leg), against, 0};
}

struct evidence evidence_judge(const struct context *context, leg_set_t judged, bool has_headers)
{
	const struct host *host = context->host;
	struct evidence evidence = records_against(context, judged);
	node_set_t voters = has_headers ? participants(context) : 0, needed;
	struct traces traces = {.unstamped = leg_changes_were_recorded(context, judged) ? 0 : ALL_NODES};

	for (unsigned leg = 0; leg < LEGS; leg++)
		if (leg_set_has(judged, leg) && heartbeat_disk(context, leg) != NULL)
			add_traces(context, heartbeat_disk(context, leg), &traces);
	needed = nodes_with_slot(context) & (host->configured | nodes_members(context) | voters |
					     (host->config.alone ? traces.users : 0));
	doubt(&evidence, EVIDENCE_NO_ANSWER,
	      needed & (~nodes_members(context) | replica_incomplete(&host->replica)));
	doubt(&evidence, EVIDENCE_NO_RECORD, needed & traces.forgetful);
	doubt(&evidence, EVIDENCE_NO_RECORD, (needed & traces.users) == 0 ? needed : 0);
	for (leg_set_t legs = judged; legs != 0; legs &= legs - 1)
		add_horizons(context, leg_set_first(legs), &evidence);
	doubt(&evidence, EVIDENCE_OUTSIDER, traces.has_visitor ? traces.users & ~needed : 0);
	doubt(&evidence, EVIDENCE_INCOMPLETE,
	      (voters & traces.unstamped) | unrecorded_boots(context, voters));
	if (evidence.kind == EVIDENCE_CURRENT && (!has_headers || is_flawed(context, judged)))
		evidence.kind = has_headers ? EVIDENCE_FLAWED : EVIDENCE_UNREAD;
	return evidence;
}

/* --- words --- */

#define UNKNOWN "It is unknown whether leg", "has all writes: "

struct evidence_text evidence_nodes_text(node_set_t nodes)
{
	struct evidence_text list = {"nodes"};

	if (node_set_count(nodes) == 1)
		list.text[strlen("node")] = '\0';
	NODE_FOREACH (node, nodes) {
		size_t used = strlen(list.text);

		(void)snprintf(list.text + used, sizeof(list.text) - used, "%s%u",
			       node == node_set_first(nodes) ? " " : ",", node);
	}
	return list;
}

struct evidence_text evidence_text(struct evidence evidence)
{
	/* The words before the leg's number, after that number, and before the list of nodes. */
	static const char *const WORDS[][3] = {
	    [EVIDENCE_CURRENT] = {"Nothing is lost: leg", "has all writes, by the records of all nodes", ""},
	    [EVIDENCE_OUTDATED] = {"Leg", "is OUTDATED: it lacks the writes since ", ", as recorded by "},
	    [EVIDENCE_ROLLED_BACK] = {"Leg", "is OUTDATED: it was rolled back or is a copy",
				      ", as recorded by "},
	    [EVIDENCE_LEAVING] = {"Leg", "was being failed, and may lack the writes since ",
				  ", as recorded by "},
	    [EVIDENCE_ENDED] = {"Leg", "is left over from a mirror that was destroyed or released",
				", as recorded by "},
	    [EVIDENCE_OUTSIDER] = {UNKNOWN, "the mirror may last have been used outside this cluster, by "},
	    [EVIDENCE_NO_ANSWER] = {UNKNOWN, "there is no answer from "},
	    [EVIDENCE_NO_RECORD] = {UNKNOWN, "there is no current record on "},
	    [EVIDENCE_UNREAD] = {UNKNOWN, "no node has recorded its failure, but its slots were not read"},
	    [EVIDENCE_INCOMPLETE] = {UNKNOWN,
				     "no node has recorded its failure, but the record may be behind on "},
	    [EVIDENCE_FLAWED] = {UNKNOWN, "its metadata shows that another disk may be better"},
	};
	const char *const *words = WORDS[evidence.kind];
	bool has_time = evidence.kind == EVIDENCE_OUTDATED || evidence.kind == EVIDENCE_LEAVING;
	char since[DATE_TEXT_BYTES] = "it was taken out";
	struct evidence_text sentence;

	if (evidence.since_s != 0)
		date_text(evidence.since_s, since);
	(void)snprintf(sentence.text, sizeof(sentence.text), "%s %u %s%s%s%.96s", words[0], evidence.number,
		       words[1], has_time ? since : "", words[2],
		       evidence.nodes != 0 ? evidence_nodes_text(evidence.nodes).text : "");
	return sentence;
}

struct evidence_text evidence_first_step(struct evidence evidence)
{
	struct evidence_text step = {""};

	if (evidence.kind == EVIDENCE_NO_ANSWER)
		(void)snprintf(step.text, sizeof(step.text),
			       "wait for %.96s, or start mirrorlogd there. Otherwise ",
			       evidence_nodes_text(evidence.nodes).text);
	return step;
}

struct evidence_text evidence_last_step(const struct context *context, struct evidence evidence)
{
	const char *warning = ", to accept the loss of any writes that the remaining legs lack";
	struct evidence_text step;

	if (evidence_shows_loss(context))
		warning = ", to accept the loss of the newer writes";
	else if (evidence.kind == EVIDENCE_CURRENT && !context_superblock_is_old(context))
		warning = "";
	(void)snprintf(step.text, sizeof(step.text), "%s: mirrorlogctl activate %s --degraded%s", warning,
		       context->name, evidence_shows_loss(context) ? " --force" : "");
	return step;
}

const char *evidence_keyword(struct evidence evidence)
{
	if (evidence.kind == EVIDENCE_CURRENT)
		return "current";
	return evidence_is_outdated(evidence.kind) ? "outdated" : "unknown";
}
