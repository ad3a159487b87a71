/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/legs/visibility.h"

#include <errno.h>
#include <sys/param.h>

#include "common/invariant.h"
#include "daemon/core/managed/discovery/fitting.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/evidence.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/timers.h"

/*
 * How often a node searches its block devices for a disk before it reports a problem. One search can miss a
 * disk that responds slowly, or that another program has opened for a moment.
 */
#define SEARCHES_MAX 3

static bool is_asking(const struct visibility *visibility)
{
	return visibility->command != 0 || visibility->probe == PROBE_PENDING || visibility->regions != 0;
}

static bool is_about_size(const struct context *context, const struct uuid *disk)
{
	return uuid_equal(disk, &context->id);
}

/* --- replying --- */

/*
 * Returns the broadcast state of the node whose request to look for a disk is to be served; NULL if there is
 * no request. Concurrent requests are served one at a time, in the order of the node IDs.
 */
static const struct report *requester(const struct context *context)
{
	node_id_t node = node_set_first(context->reports->visibility_requests);

	return node == NODE_NONE ? NULL : context_report(context, node);
}

static const struct record_visibility *current_request(const struct context *context)
{
	const struct report *report = requester(context);

	return report == NULL ? NULL : &report->visibility;
}

static bool result_is_final(const struct visibility *visibility)
{
	return visibility->searches == SEARCHES_MAX ||
	       (visibility->searches > 0 && visibility->result == MISFIT_NONE);
}

/*
 * Begin a search of this node's disks if a node has asked whether all nodes see a disk or a new size, and a
 * search is due. Returns true if it has begun. The search is separate from the mirror's search for missing
 * legs, so its result cannot affect the mirror.
 */
static bool search_begin(struct visibility *visibility)
{
	const struct context *context = visibility->context;
	const struct report *report = requester(context);
	struct effect *effect;

	if (report == NULL || visibility->searching)
		return false;
	if (visibility->served != report->visibility.request) {
		visibility->served = report->visibility.request;
		visibility->served_disk = report->visibility.disk;
		/* Release 0.8 asks after the mirror has grown. */
		visibility->served_regions = MAX(report->visibility.regions, report->record.regions);
		visibility->searches = 0;
		visibility->retry_ns = 0;
	}
	if (result_is_final(visibility))
		return false;
	if (context->host->now_ns < visibility->retry_ns) {
		context_wake(context, visibility->retry_ns);
		return false;
	}
	INVARIANT(context_is_in_use(context) && !visibility->searching &&
		  visibility->searches < SEARCHES_MAX);
	INVARIANT(IMPLIES(visibility->searches > 0, visibility->result != MISFIT_NONE &&
							context->host->now_ns >= visibility->retry_ns));
	visibility->searching = true;
	effect = effect_add(&context->host->effects, EFFECT_FIND, disks_token(context, FOR_VISIBILITY));
	effect->find.mirror = context->id;
	effect->find.name = "";
	if (!is_about_size(context, &visibility->served_disk))
		effect->find.awaited = visibility->served_disk;
	return true;
}

static bool has_uuid(const struct found_disk *disk, const struct uuid *id)
{
	struct superblock superblock;

	return superblock_decode(disk->label, &superblock) == SUPERBLOCK_GOOD &&
	       uuid_equal(&superblock.legs[superblock.self].disk, id);
}

static enum misfit judge_disk(const struct context *context, const struct uuid *id,
			      const struct found_disk *disks, size_t count)
{
	enum misfit result = MISFIT_MISSING;

	for (size_t i = 0; i < count; i++)
		if (has_uuid(&disks[i], id))
			result = result != MISFIT_MISSING
				     ? MISFIT_DUPLICATE
				     : fitting_check(context, id, &disks[i].traits).misfit;
	return result;
}

/*
 * Check that the search has found the disk of each leg that has not failed, with room for `regions`. Only the
 * devices that are in use count, because a snapshot of a disk has the same UUID but keeps the old size.
 */
static enum misfit judge_size(const struct context *context, uint64_t regions, const struct found_disk *disks,
			      size_t count)
{
	const struct superblock *superblock = &context->superblock;
	uint64_t needed_bytes = superblock->data_offset_bytes + regions * superblock->region_bytes;
	leg_set_t missing = superblock_members(superblock);

	for (leg_set_t legs = missing; legs != 0; legs &= legs - 1) {
		const struct leg_disk *open = disks_get(context, leg_set_first(legs));

		for (size_t i = 0; i < count; i++) {
			if (disks[i].major != open->major || disks[i].minor != open->minor ||
			    !has_uuid(&disks[i], &open->id))
				continue;
			if (disks[i].traits.size_bytes < needed_bytes)
				return MISFIT_TOO_SMALL;
			missing &= ~leg_bit(leg_set_first(legs));
		}
	}
	return missing != 0 ? MISFIT_MISSING : MISFIT_NONE;
}

void visibility_found(struct visibility *visibility, const struct found_disk *disks, size_t count)
{
	const struct context *context = visibility->context;

	INVARIANT(visibility->searching);
	visibility->searching = false;
	visibility->searches++;
	visibility->retry_ns = context->host->now_ns + RETRY_LATER_NS;
	visibility->result = is_about_size(context, &visibility->served_disk)
				 ? judge_size(context, visibility->served_regions, disks, count)
				 : judge_disk(context, &visibility->served_disk, disks, count);
}

struct record_visibility visibility_record(const struct visibility *visibility)
{
	const struct context *context = visibility->context;
	const struct record_visibility *request = current_request(context);
	struct record_visibility record = {.mirror = context->id};

	if (is_asking(visibility)) {
		record.request = visibility->request;
		record.disk = visibility->disk;
		record.regions = visibility->regions;
	}
	if (request != NULL && request->request == visibility->served && result_is_final(visibility)) {
		record.reply = visibility->served;
		record.result = visibility->result;
	}
	return record;
}

/* --- asking --- */

static void check_begin(struct visibility *visibility, const struct uuid *disk)
{
	visibility->request = host_random(visibility->context->host);
	visibility->disk = *disk;
	/*
	 * Give the nodes time to search their block devices twice, because a node may first have to end its
	 * search for an earlier request.
	 */
	visibility->deadline_ns = visibility->context->host->now_ns + 2 * COMMAND_NS;
}

static bool command_begin(struct visibility *visibility, const struct uuid *disk, uint64_t command)
{
	if (visibility->command != 0 || visibility->regions != 0)
		return false;
	visibility->command = command;
	visibility->probe = PROBE_NONE;
	check_begin(visibility, disk);
	return true;
}

const char *visibility_ask(struct visibility *visibility, const struct uuid *disk, uint64_t command)
{
	const struct context *context = visibility->context;

	if (!context_is_active(context))
		return "the mirror is not active on this node. Next: mirrorlogctl status";
	if (!context->host->quorate)
		return "without quorum no leg can be changed";
	return command_begin(visibility, disk, command) ? NULL
							: "another disk is being checked. Repeat the command";
}

bool visibility_ask_size(struct visibility *visibility, uint64_t regions)
{
	if (!command_begin(visibility, &visibility->context->id, 0))
		return false;
	visibility->regions = regions;
	return true;
}

void visibility_end_size(struct visibility *visibility)
{
	visibility->regions = 0;
}

bool visibility_probe(struct visibility *visibility, const struct uuid *disk)
{
	if (is_asking(visibility) || current_request(visibility->context) != NULL)
		return false;
	visibility->probe = PROBE_PENDING;
	check_begin(visibility, disk);
	return true;
}

enum visibility_probe visibility_take_probe(struct visibility *visibility)
{
	enum visibility_probe probe = visibility->probe;

	if (probe != PROBE_PENDING)
		visibility->probe = PROBE_NONE;
	return probe;
}

void visibility_end(struct visibility *visibility)
{
	effect_answer(&visibility->context->host->effects, &visibility->command, -ECANCELED,
		      "the mirror was deactivated");
}

/*
 * True if `node` must see a disk before that disk may join the mirror. A node that has stopped its I/O to the
 * mirror need not see the disk, because it does not have to vote on a leg change.
 */
static bool needs_disk(const struct context *context, node_id_t node)
{
	return !node_set_has(standing_void_marks(context), node);
}

static bool has_replied(const struct visibility *visibility, node_id_t node)
{
	return context_report(visibility->context, node)->visibility.reply == visibility->request;
}

static bool all_have_replied(const struct visibility *visibility)
{
	const struct context *context = visibility->context;

	NODE_FOREACH (node, nodes_using(context))
		if (needs_disk(context, node) && !has_replied(visibility, node))
			return false;
	return replica_is_complete(&context->host->replica);
}

/* Why a node cannot use a disk that is to join, and the command that helps on that node. */
struct obstacle {
	const char *problem, *remedy;
};

const char *visibility_problem(enum misfit misfit)
{
	static const char *const problems[MISFITS_END] = {
	    [MISFIT_MISSING] = "does not see the disk, or cannot open it",
	    [MISFIT_TOO_SMALL] = "sees the disk with too small a size",
	    [MISFIT_DUPLICATE] = "sees the disk twice",
	    [MISFIT_READ_ONLY] = "sees the disk write-protected",
	    [MISFIT_SECTOR_SIZE] = "sees the disk with too large sectors",
	    [MISFIT_HELD] = "has the disk in an md array",
	    [MISFIT_OVERWRITTEN] = "sees data of another program on the disk",
	    [MISFIT_ZONED] = "sees the disk as zoned",
	};

	return problems[misfit];
}

static struct obstacle obstacle_on(const struct visibility *visibility, node_id_t node)
{
	const struct context *context = visibility->context;
	enum misfit result;

	if (!needs_disk(context, node))
		return (struct obstacle){NULL, NULL};
	if (!has_replied(visibility, node))
		return (struct obstacle){"has not replied in time", "journalctl -u mirrorlogd"};
	result = context_report(context, node)->visibility.result;
	return (struct obstacle){visibility_problem(result), misfit_remedy(result)};
}

/*
 * Returns why the disk cannot join, naming every node with an obstacle and the remedy for the first one; NULL
 * if the disk can join.
 */
static const char *refusal(const struct visibility *visibility)
{
	const struct context *context = visibility->context;
	struct effect_list *effects = &context->host->effects;
	const char *problems = NULL, *next = NULL;

	NODE_FOREACH (node, nodes_using(context)) {
		struct obstacle obstacle = obstacle_on(visibility, node);

		if (obstacle.problem == NULL)
			continue;
		if (problems == NULL) {
			problems = effect_text(effects, "node %u %s", node, obstacle.problem);
			next = effect_text(effects, "Next, on node %u: %s", node, obstacle.remedy);
		} else {
			problems = effect_text(effects, "%s; node %u %s", problems, node, obstacle.problem);
		}
	}
	if (problems != NULL)
		return effect_text(effects, "%s. %s", problems, next);
	if (!replica_is_complete(&context->host->replica))
		return "the nodes have not replied in time. Next: mirrorlogctl status";
	return NULL;
}

/* --- what a command warns of --- */

enum outcome {
	OUTCOME_FITS,
	OUTCOME_TOO_SMALL,
	OUTCOME_LATE,
	OUTCOME_OLD,
	OUTCOME_NOT_FOUND,
	OUTCOME_UNREACHABLE,
	OUTCOME_INACTIVE,
	OUTCOMES_END
};

static enum outcome outcome_on(const struct visibility *visibility, node_id_t node)
{
	const struct context *context = visibility->context;

	if (!node_set_has(nodes_members(context), node))
		return OUTCOME_UNREACHABLE;
	if (!node_set_has(nodes_using(context), node) || !needs_disk(context, node))
		return OUTCOME_INACTIVE;
	if (!has_replied(visibility, node))
		return OUTCOME_LATE;
	/* Release 0.8 checks a disk only against the mirror's present size. */
	if (visibility->regions != 0 && node != context->node &&
	    (context->host->replica.nodes[node - 1].features.compatible & FEATURE_INQUIRY) == 0)
		return OUTCOME_OLD;
	switch (context_report(context, node)->visibility.result) {
	case MISFIT_NONE: return OUTCOME_FITS;
	case MISFIT_TOO_SMALL: return OUTCOME_TOO_SMALL;
	default: return OUTCOME_NOT_FOUND;
	}
}

/*
 * Returns the nodes on which the check of a disk or of the new size has that outcome, among those that use
 * the mirror or could activate it now.
 */
static node_set_t nodes_with_outcome(const struct visibility *visibility, enum outcome outcome)
{
	const struct context *context = visibility->context;
	node_set_t nodes = (nodes_members(context) & node_set_up_to(context->superblock.slots)) |
			   standing_nodes(context, STANDING_ABSENT);

	NODE_FOREACH (node, nodes)
		node_set_put(&nodes, node, outcome_on(visibility, node) == outcome);
	return nodes;
}

/* Names the nodes that could not check the subject, of those whose outcome is from `first` to `last`. */
static const char *unchecked_note(const struct visibility *visibility, const char *subject,
				  enum outcome first, enum outcome last)
{
	static const char *const reasons[OUTCOMES_END] = {
	    [OUTCOME_UNREACHABLE] = "unreachable",
	    [OUTCOME_INACTIVE] = "mirror not active",
	    [OUTCOME_LATE] = "no reply",
	    [OUTCOME_OLD] = "release 0.8",
	    [OUTCOME_NOT_FOUND] = "disk not found",
	};
	struct effect_list *effects = &visibility->context->host->effects;
	const char *list = "";

	for (enum outcome outcome = first; outcome <= last; outcome++) {
		node_set_t nodes = nodes_with_outcome(visibility, outcome);

		if (nodes != 0)
			list = effect_text(effects, "%s%s%s (%s)", list, *list != '\0' ? ", " : "",
					   evidence_nodes_text(nodes).text, reasons[outcome]);
	}
	return *list == '\0' ? "" : effect_text(effects, "%s was not checked on %s", subject, list);
}

struct size_verdict visibility_judge_size(const struct visibility *visibility)
{
	struct effect_list *effects = &visibility->context->host->effects;
	node_set_t behind = nodes_with_outcome(visibility, OUTCOME_TOO_SMALL);
	struct size_verdict verdict = {
	    .obstacle = unchecked_note(visibility, "the new size", OUTCOME_LATE, OUTCOME_UNREACHABLE),
	    .unchecked = unchecked_note(visibility, "the new size", OUTCOME_INACTIVE, OUTCOME_INACTIVE),
	};

	if (behind != 0)
		verdict
		    .obstacle = effect_text(effects,
					    "%s cannot see the new size. Next, there: echo 1 "
					    ">/sys/block/DISK/device/rescan, or: multipathd resize map MAP",
					    evidence_nodes_text(behind).text);
	else if (*verdict.obstacle != '\0')
		verdict.obstacle = effect_text(effects, "%s. Next: mirrorlogctl status", verdict.obstacle);
	return verdict;
}

/* --- the end of a check --- */

uint64_t visibility_asked_regions(const struct visibility *visibility)
{
	return visibility->regions;
}

bool visibility_is_known(const struct visibility *visibility)
{
	return all_have_replied(visibility) || context_is_due(visibility->context, visibility->deadline_ns);
}

static bool check_finish(struct visibility *visibility)
{
	const struct context *context = visibility->context;
	const char *why;

	if (!is_asking(visibility) || visibility->regions != 0 || !visibility_is_known(visibility))
		return false;
	why = refusal(visibility);
	if (visibility->probe == PROBE_PENDING)
		visibility->probe = why == NULL ? PROBE_SEEN : PROBE_NOT_SEEN;
	effect_answer(&context->host->effects, &visibility->command, why != NULL ? -ENODEV : 0,
		      why != NULL ? why
				  : unchecked_note(visibility, "the disk", OUTCOME_LATE, OUTCOME_INACTIVE));
	return true;
}

bool visibility_advance(struct visibility *visibility)
{
	return check_finish(visibility) ||
	       (context_is_in_use(visibility->context) && search_begin(visibility));
}

/* --- invariants --- */

void visibility_check_waits(const struct visibility *visibility)
{
	const struct context *context = visibility->context;

	INVARIANT(visibility->command == 0 || visibility->probe == PROBE_NONE);
	INVARIANT(IMPLIES(is_asking(visibility),
			  visibility->request != 0 && context_awaits(context, visibility->deadline_ns)));
	INVARIANT(IMPLIES(context_is_in_use(context) && context->reports->visibility_requests != 0,
			  visibility->searching || result_is_final(visibility) ||
			      context_awaits(context, visibility->retry_ns)));
}
