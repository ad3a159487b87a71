/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/discovery/selection.h"

#include "common/disk_name.h"
#include "common/shell_word.h"
#include "daemon/core/managed/discovery/degraded.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/managed/node/records.h"
#include "protocol/disk/lineage.h"
#include "protocol/disk/selection.h"

static const struct uuid *own_id(const struct screened_disk *disk)
{
	return &disk->superblock.legs[disk->superblock.self].disk;
}

static bool are_intact(const struct screened_disk *a, const struct screened_disk *b)
{
	return a->fault == DISK_INTACT && b->fault == DISK_INTACT;
}

static struct disk_name name_of(const struct screened_disk *disk)
{
	return (struct disk_name){.path = disk->disk->path, .wwid = disk->disk->wwid};
}

static const char *find_duplicate(const struct context *context, const struct screened_disk *disks,
				  unsigned count)
{
	for (unsigned i = 0; i < count; i++)
		for (unsigned j = i + 1; j < count; j++)
			if (are_intact(&disks[i], &disks[j]) &&
			    uuid_equal(own_id(&disks[i]), own_id(&disks[j])))
				return disk_duplicate_advice(name_of(&disks[i]), name_of(&disks[j]),
							     effect_memory(&context->host->effects,
									   DISK_ADVICE_BYTES));
	return NULL;
}

/*
 * Returns the next step after a split brain. Advises `keep` only if no node has the mirror, because that
 * command is refused otherwise.
 */
static const char *split_brain_advice(const struct context *context, const struct superblock *superblock)
{
	struct effect_list *effects = &context->host->effects;
	node_id_t user = replica_running_node(&context->host->replica, &superblock->mirror,
					      nodes_others(context));

	if (user != NODE_NONE)
		return effect_text(
		    effects,
		    "Node %u uses one of them, and the other must be rebuilt with `replace --wipe`, or "
		    "erased if it is no longer a leg (\"Split brain\" in mirrorlog-rescue(7)). "
		    "Next, on node %u: mirrorlogctl status",
		    user, user);
	if (context->inherited || context_is_in_use(context))
		return "Next: hide the disk whose data is not needed from this node";
	return effect_text(effects,
			   "Next, to continue with DISK, and to accept the loss of the writes that only the "
			   "other has: mirrorlogctl keep %s DISK",
			   context->name);
}

static const struct superblock *best_superblock(const struct screened_disk *disks, unsigned count)
{
	struct superblock_candidate candidates[FOUND_MAX];

	if (count == 0)
		return NULL;
	for (unsigned i = 0; i < count; i++)
		candidates[i] = (struct superblock_candidate){&disks[i].superblock,
							      disks[i].fault != DISK_INTACT};
	return &disks[superblock_select(candidates, count)].superblock;
}

/*
 * Returns a refusal if two intact disks were modified independently, or else NULL. Only an administrator can
 * tell which of them has the data to keep (hazard R6, split brain).
 */
static const char *find_split_brain(const struct context *context, const struct screened_disk *disks,
				    unsigned count)
{
	for (unsigned i = 0; i < count; i++)
		for (unsigned j = i + 1; j < count; j++)
			if (are_intact(&disks[i], &disks[j]) &&
			    superblocks_diverge(&disks[i].superblock, &disks[j].superblock) &&
			    !lineages_are_discarded(&disks[i].superblock, &disks[j].superblock,
						    best_superblock(disks, count)))
				return effect_text(&context->host->effects,
						   "split brain: %s and %s were modified independently, and "
						   "each lacks the other's writes. %s",
						   disks[i].disk->path, disks[j].disk->path,
						   split_brain_advice(context, &disks[i].superblock));
	return NULL;
}

const char *selection_conflict(const struct context *context, const struct screened_disk *disks,
			       unsigned count)
{
	const char *duplicate = find_duplicate(context, disks, count);

	return duplicate != NULL ? duplicate : find_split_brain(context, disks, count);
}

const char *selection_check_format(const struct context *context, const struct found_disk *found,
				   size_t count)
{
	struct superblock superblock;

	for (size_t i = 0; i < count; i++)
		if (superblock_decode(found[i].label, &superblock) == SUPERBLOCK_NEWER)
			return effect_text(&context->host->effects,
					   superblock.in_transit ? SUPERBLOCK_TRANSIT_TEXT
								 : SUPERBLOCK_NEWER_TEXT,
					   found[i].path);
	return NULL;
}

static const char *nothing_found(const struct context *context)
{
	const struct node_record *known = records_named(context->host, context->name);
	struct effect_list *effects = &context->host->effects;
	const char *names = "";

	for (unsigned i = 0; known != NULL && i < known->disk_count; i++) {
		const char *name = records_disk_name(context->host, &known->mirror, &known->disks[i].id);

		if (*name != '\0')
			names = effect_text(effects, "%s%s%s", names,
					    *names == '\0' ? ". It was last seen on " : " and ", name);
	}
	return effect_text(effects, "no disk of this node belongs to a mirror %s%s. Next: mirrorlogctl scan",
			   context->name, names);
}

const char *selection_choose_superblock(const struct context *context, const struct screened_disk *disks,
					unsigned count, const struct superblock **ret_superblock)
{
	const struct superblock *best = best_superblock(disks, count);
	struct effect_list *effects = &context->host->effects;
	const char *conflict;

	*ret_superblock = best;
	if (best == NULL)
		return nothing_found(context);
	conflict = selection_conflict(context, disks, count);
	if (conflict != NULL)
		return conflict;
	if (context->node > best->slots)
		return effect_text(
		    effects,
		    "%s was created for nodes 1 to %u, and this is node %u. Give this node a nodeid in that "
		    "range in corosync.conf. For more nodes, create a new mirror and copy the data to it",
		    context->name, best->slots, context->node);
	return NULL;
}

const struct screened_disk *selection_leg_disk(const struct context *context, unsigned leg,
					       const struct screened_disk *disks, unsigned count)
{
	const struct screened_disk *found = NULL;

	for (unsigned i = 0; i < count; i++)
		if (disks[i].superblock.self == leg &&
		    uuid_equal(own_id(&disks[i]), &context->superblock.legs[leg].disk) &&
		    (found == NULL || found->fault != DISK_INTACT))
			found = &disks[i];
	return found;
}

bool selection_is_confirmed(const struct context *context)
{
	return nodes_in_epoch(context, nodes_able_to_lead(context) | nodes_waiting_to_lead(context)) != 0;
}

/*
 * True if the device-mapper devices that the previous daemon has left were still using one of `legs` as in
 * sync. That leg then has all data, whatever the missing disk records. No leg is failed without the vote of
 * each active node, and a node suspends the leg or the whole mirror before it votes.
 */
static bool devices_confirm_a_leg(const struct context *context, leg_set_t legs)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (leg_set_has(legs & context->legs_ran, leg) && disks_get(context, leg)->mapped)
			return true;
	return false;
}

bool selection_can_do_without(const struct context *context, unsigned leg, bool rejected)
{
	const struct superblock *superblock = &context->superblock;
	leg_set_t others = superblock_kept(superblock, &superblock->proposal) & ~leg_bit(leg);
	bool other_suffices = (others & disks_present(context)) != 0;

	return other_suffices &&
	       (degraded_is_allowed(context) || (context->inherited && selection_is_confirmed(context)) ||
		(!rejected && devices_confirm_a_leg(context, others)));
}

static const char *missing_text(const struct context *context, unsigned leg)
{
	const char *name = disks_last_name(context, leg);
	char id[UUID_TEXT_BYTES];

	uuid_format(&context->superblock.legs[leg].disk, id);
	return effect_text(&context->host->effects, "leg %u of %s is missing (%s %s)",
			   context_number(context, leg), context->name,
			   *name != '\0' ? "last seen as" : "disk", *name != '\0' ? name : id);
}

const char *selection_check_missing(const struct context *context, unsigned leg, bool rejected,
				    struct evidence evidence)
{
	const struct superblock *superblock = &context->superblock;
	leg_set_t others = superblock_kept(superblock, &superblock->proposal) & ~leg_bit(leg);
	bool other_suffices = (others & disks_present(context)) != 0;
	const struct leg_disk *demoted = disks_last_resort(context);
	const char *missing;

	if (selection_can_do_without(context, leg, rejected))
		return NULL;
	if (rejected)
		return screening_refusal(context, leg, other_suffices);
	missing = missing_text(context, leg);
	if (demoted != NULL && !context->inherited && !nodes_others_are_running(context))
		return effect_text(
		    &context->host->effects,
		    "%s. Another disk was in sync until its rebuild began. Next, on each node: mirrorlogctl "
		    "scan. If it is lost, to accept the loss of the writes that the other lacks: "
		    "mirrorlogctl "
		    "keep %s %s",
		    missing, context->name, shell_word(demoted->path, "DISK").text);
	if (!other_suffices)
		return effect_text(&context->host->effects,
				   "%s, and %s%s%s. Next, on each node: mirrorlogctl scan", missing,
				   others == 0 ? "has the only complete data"
					       : "no other leg with all data is usable",
				   evidence.kind == EVIDENCE_OUTDATED ? ". " : "",
				   evidence.kind == EVIDENCE_OUTDATED ? evidence_text(evidence).text : "");
	if (!degraded_is_possible(context))
		return effect_text(&context->host->effects, "%s%s. Next, on each node: mirrorlogctl scan",
				   missing,
				   nodes_others_are_running(context) ? ", and other nodes use it" : "");
	if (evidence.kind == EVIDENCE_NO_ANSWER)
		return effect_text(&context->host->effects,
				   "%s. %s. Next: %srestore the disk. As a last resort%s", missing,
				   evidence_text(evidence).text, evidence_first_step(evidence).text,
				   evidence_last_step(context, evidence).text);
	return effect_text(&context->host->effects,
			   "%s. %s. Next, on each node: mirrorlogctl scan. If it is lost%s", missing,
			   evidence_text(evidence).text, evidence_last_step(context, evidence).text);
}
