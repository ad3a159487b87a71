/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Guarantee 9: once no new fault arrives, the I/O of a quorate node that reaches a complete leg resumes in a bounded time. The
 * exceptions here are those of protocol/GUARANTEES.
 *
 * The injected faults and the decided states of the legs determine who must be served. A proposal, a suspend or a status never
 * creates an exception. They can only rule one out.
 */
#include <string.h>

#include "protocol/disk/ranking.h"
#include "tests/sim/causes.h"
#include "tests/sim/machines.h"
#include "tests/sim/sim.h"
#include "tests/sim/writers.h"

#define RESUME_NS    (60 * SECOND) /* corosync, fencing, --hang-timeout and the leg change */
#define BLOCKER_NS   (90 * SECOND) /* --fence-timeout, corosync and fencing, for each node that is stuck */
#define QUIET_NS     (20 * SECOND)
#define EXCEPTION_NS (10 * SECOND) /* how often to look for an exception; it may end before the bound does */

static bool reaches(const struct sim *sim, const struct sim_disk *disk, unsigned node)
{
	return disk && !disk->wrong && !disk_is_broken(disk, node) && !(disk->unflushable >> node & 1) &&
	       !fault_hides_disk(disk, node) &&
	       !(disk->hung >> node & 1 && disk->hung_until_ns > sim->now_ns);
}

static leg_set_t reached_legs(struct sim *sim, unsigned node, unsigned mirror)
{
	leg_set_t legs = 0;

	for (unsigned leg = 0; leg < LEGS; leg++)
		legs |= reaches(sim, truth_disk(sim, mirror, leg), node) ? leg_bit(leg) : 0;
	return legs;
}

static bool reaches_all_members(struct sim *sim, unsigned node, unsigned mirror)
{
	return (superblock_members(truth_label(sim, mirror)) & ~reached_legs(sim, node, mirror)) == 0;
}

/* Check 3 shows that these have every acknowledged write. */
static leg_set_t reached_complete_legs(struct sim *sim, unsigned node, unsigned mirror)
{
	return superblock_in_sync(truth_label(sim, mirror)) & reached_legs(sim, node, mirror);
}

static bool runs(const struct sim *sim, const struct sim_node *node)
{
	return node->core && node->paused_until_ns <= sim->now_ns;
}

/* That node can neither vote nor freeze: the kernel repeats the CTR until it succeeds, and that must be recorded first (hazard K2). */
static bool reload_awaits_reconnect(struct sim *sim, unsigned node, unsigned mirror)
{
	const struct sim_device *device = &sim->nodes[node].devices[mirror];
	const struct superblock *label = truth_label(sim, mirror);
	leg_set_t kept = superblock_kept(label, &label->proposal);

	/* Any other kept leg that the node lacks can be failed too. */
	if (leg_set_has(kept, label->source) && check_reconnect_is_open(sim, mirror))
		kept = leg_bit(label->source);
	return device->reconnects > 0 && device->helpers != NULL &&
	       (kept & reached_legs(sim, node, mirror)) == 0;
}

static bool owes_vote_for_failure(struct sim *sim, unsigned node, unsigned mirror)
{
	const struct superblock *label = truth_label(sim, mirror);

	for (unsigned leg = 0; leg < LEGS; leg++) {
		struct sim_disk *disk = truth_disk(sim, mirror, leg);

		if (disk != NULL && disk_header(disk, sim->nodes[node].node_id)->vote == label->generation)
			return false;
	}
	return leg_change_is_failure(&label->proposal);
}

/* A node halts only when its I/O has ended, and its daemon makes that fail only if another leg can serve (LEG-CHANGES 6.5). */
static bool halt_awaits_hanging_io(struct sim *sim, unsigned node, unsigned mirror)
{
	return reached_complete_legs(sim, node, mirror) == 0 && owes_vote_for_failure(sim, node, mirror) &&
	       disk_holds_data_io(sim, node, mirror);
}

/* The same holds for its resync, which keeps its range lock meanwhile (LEG-CHANGES 6.3). */
static bool lock_awaits_hanging_leg(struct sim *sim, unsigned node, unsigned mirror)
{
	bool has_lock = false, hangs = false;

	for (unsigned leg = 0; leg < LEGS; leg++) {
		struct sim_disk *disk = truth_disk(sim, mirror, leg);

		if (disk == NULL || !leg_set_has(superblock_members(truth_label(sim, mirror)), leg))
			continue;
		has_lock |= disk_header(disk, sim->nodes[node].node_id)->lock.count > 0;
		hangs |= (disk->hung & mask_of(node)) != 0 && disk->hung_until_ns > sim->now_ns;
	}
	return has_lock && hangs && reached_complete_legs(sim, node, mirror) == 0;
}

static struct status_mirror status_of(const struct sim *sim, unsigned node, unsigned mirror)
{
	struct core_status *status = core_status_new(sim->nodes[node].core, sim->now_ns);
	struct status_mirror found = {.state = MIRROR_JOINING};

	for (size_t i = 0; i < status->mirror_count; i++)
		if (!strcmp(status->mirrors[i].name, sim->mirrors[mirror].name))
			found = status->mirrors[i];
	core_status_free(status);
	return found;
}

/* Votes are binding, so an accused leg that is being failed cannot stand in for another. */
static leg_set_t departing_legs(struct sim *sim, unsigned mirror)
{
	const struct leg_change *proposal = &truth_label(sim, mirror)->proposal;
	leg_set_t accused = 0;

	for (unsigned leg = 0; leg < LEGS; leg++) {
		const struct sim_disk *disk = truth_disk(sim, mirror, leg);

		accused |= disk != NULL && causes_may_fail_leg(disk) ? leg_bit(leg) : 0;
	}
	return proposal->wanted && proposal->state == LEG_OUT ? accused & leg_change_legs(proposal) : 0;
}

static bool is_needed(struct sim *sim, unsigned node, unsigned mirror, unsigned leg)
{
	const struct superblock *label = truth_label(sim, mirror);
	leg_set_t legs = reached_complete_legs(sim, node, mirror);

	return legs == leg_bit(leg) || (legs & ~departing_legs(sim, mirror)) == leg_bit(leg) ||
	       ranking_are_needed(label, leg_bit(leg)) ||
	       (leg == label->source && check_reconnect_is_open(sim, mirror));
}

/*
 * A disk that cannot be failed, and on which the slot header of `id` is unreadable; NULL if there is none. That header may hide a
 * range lock, unless there is no leg to copy to ("Slot header" in protocol/FORMATS).
 */
static struct sim_disk *disk_with_locking_header(struct sim *sim, unsigned waiter, node_id_t id,
						 unsigned mirror)
{
	const struct superblock *label = truth_label(sim, mirror);

	for (leg_set_t legs = reached_complete_legs(sim, waiter, mirror); legs != 0; legs &= legs - 1) {
		unsigned leg = leg_set_first(legs);
		struct sim_disk *disk = truth_disk(sim, mirror, leg);

		if (disk->has_bad_block && id <= label->slots &&
		    disk->bad_bytes == superblock_header_offset(id) && is_needed(sim, waiter, mirror, leg) &&
		    superblock_members(label) != leg_bit(leg))
			return disk;
	}
	return NULL;
}

static bool header_stays_locked(struct sim *sim, unsigned waiter, unsigned owner, unsigned mirror)
{
	const struct sim_disk *disk = disk_with_locking_header(sim, waiter, sim->nodes[owner].node_id,
							       mirror);

	if (disk == NULL || reaches(sim, disk, owner))
		return false;
	return status_of(sim, owner, mirror).name[0] != '\0';
}

/* Nodes that cannot vote, report or rewrite their slot header, although the others need that. */
static unsigned count_blockers(struct sim *sim, unsigned waiter, unsigned mirror)
{
	unsigned count = 0;

	for (const struct sim_node *node = &sim->nodes[1]; node <= &sim->nodes[sim->node_count]; node++)
		count += node->up &&
			 (!runs(sim, node) || (sim->nodes[waiter].corosync->group >> node->id & 1 &&
					       (reload_awaits_reconnect(sim, node->id, mirror) ||
						halt_awaits_hanging_io(sim, node->id, mirror) ||
						lock_awaits_hanging_leg(sim, node->id, mirror) ||
						header_stays_locked(sim, waiter, node->id, mirror))));
	return count;
}

/* The commit that ends the rebuild has reached only the source, which this node has lost since. */
static bool has_only_rebuilding_disk(struct sim *sim, unsigned node, unsigned mirror)
{
	leg_set_t legs = reached_legs(sim, node, mirror) & superblock_members(truth_label(sim, mirror));

	for (unsigned leg = 0; leg < LEGS; leg++) {
		const struct superblock *label = leg_set_has(legs, leg)
						     ? disk_label(truth_disk(sim, mirror, leg))
						     : NULL;

		if (leg_set_has(legs, leg) && (label == NULL || label->legs[leg].state != LEG_BUILDING))
			return false;
	}
	return legs != 0;
}

static bool reaches_epoch(struct sim *sim, unsigned node, unsigned mirror, uint64_t decided)
{
	for (leg_set_t legs = reached_legs(sim, node, mirror); legs != 0; legs &= legs - 1) {
		const struct superblock *label = disk_label(truth_disk(sim, mirror, leg_set_first(legs)));

		if (label != NULL && label->generation >= decided)
			return true;
	}
	return false;
}

/* The nodes that know the newest epoch cannot copy it to a leg in sync, and the others may not lead without it. */
static bool epoch_is_out_of_reach(struct sim *sim, unsigned node, unsigned mirror)
{
	uint64_t decided = generation_decided(truth_label(sim, mirror)->generation);
	bool is_announced = false;

	MASK_FOREACH (member, sim->nodes[node].corosync->group) {
		bool follows = sim->nodes[member].core != NULL &&
			       status_of(sim, member, mirror).generation >= decided;

		if (reached_complete_legs(sim, member, mirror) != 0 &&
		    (follows || reaches_epoch(sim, member, mirror, decided)))
			return false;
		is_announced |= follows;
	}
	return is_announced;
}

/* Or it waits for its first resume. */
static bool has_stopped(const struct sim_node *node, unsigned mirror)
{
	const struct sim_device *device = &node->devices[mirror];
	int writer = device->logged;
	struct kernel_device info;

	return writer >= 0 && kernel_device_info(node->kernel, (unsigned)writer, &info) == 0 &&
	       (info.resuming ? device->helpers != NULL && !device->helpers->plan.replace
			      : info.suspended && (device->helpers == NULL || !device->helpers->reloads));
}

/* A node suspends a leg before it votes against it, and the mirror or all legs when it stops. So a leg that runs has every write. */
static bool runs_leg(const struct sim *sim, unsigned node, unsigned mirror, unsigned leg)
{
	const struct sim_device *device = &sim->nodes[node].devices[mirror];
	struct kernel_device info;

	return sim_has_devices(device) && device->legs[leg] >= 0 && !has_stopped(&sim->nodes[node], mirror) &&
	       !kernel_device_info(sim->nodes[node].kernel, (unsigned)device->legs[leg], &info) &&
	       info.live && !info.suspended && !info.linear.fails && info.linear.reads == info.linear.writes;
}

/* A fault or a command may have made the node vote against the leg, stop, or forget that it has done neither. */
static bool has_cause_for_doubt(struct sim *sim, unsigned number, const struct sim_disk *disk)
{
	const struct sim_node *node = &sim->nodes[number];
	const struct sim_device *device = &node->devices[disk->mirror];
	uint64_t since_ns = sim_before(sim->mirrors[disk->mirror].causes.rest_ns, 0);

	return causes_may_fail_leg(disk) || disk->may_leave || disk->behind_ns >= since_ns ||
	       !sim_has_devices(device) || device->closed || node->started_ns >= device->served_ns ||
	       node->table_error_ns >= since_ns;
}

/* This node lacks a disk, and none of its group can know that the remaining legs have all data. */
static bool lacks_proof(struct sim *sim, unsigned node, unsigned mirror)
{
	for (unsigned other = 1; other <= sim->node_count; other++) {
		leg_set_t legs = reached_complete_legs(sim, node, mirror) & reached_legs(sim, other, mirror);

		if (!(sim->nodes[node].corosync->group >> other & 1) || !runs(sim, &sim->nodes[other]))
			continue;
		for (unsigned leg = 0; leg < LEGS; leg++)
			if (leg_set_has(legs, leg) &&
			    (!has_cause_for_doubt(sim, other, truth_disk(sim, mirror, leg)) ||
			     runs_leg(sim, other, mirror, leg)))
				return false;
	}
	return !reaches_all_members(sim, node, mirror);
}

/* Nothing on the other leg shows whether a kernel has written to the source alone (hazard K2). */
static bool lacks_reconnecting_source(struct sim *sim, unsigned node, unsigned mirror)
{
	return check_reconnect_is_open(sim, mirror) &&
	       !leg_set_has(reached_legs(sim, node, mirror), truth_label(sim, mirror)->source);
}

/* Only its daemon, DLM or `confirm-dead` shows that a slot with an unreadable header is unused (protocol/FORMATS). */
static bool has_unclaimed_header(struct sim *sim, unsigned node, unsigned mirror)
{
	node_set_t absent = ALL_NODES;

	MASK_FOREACH (member, sim->nodes[node].corosync->group)
		absent &= ~node_bit(sim->nodes[member].node_id);
	NODE_FOREACH (id, absent)
		if (disk_with_locking_header(sim, node, id, mirror) != NULL)
			return sim->nodes[node].fencing != FENCING_DLM;
	return false;
}

/* That boot has refuted a verdict, so no further one counts (protocol/FENCING, rule 7). A later boot is a proof only in the group. */
static bool has_misjudged_boot(struct sim *sim, unsigned node, unsigned mirror)
{
	for (leg_set_t legs = reached_complete_legs(sim, node, mirror); legs != 0; legs &= legs - 1)
		for (const struct sim_node *other = &sim->nodes[1]; other <= &sim->nodes[sim->node_count];
		     other++)
			if (other->misjudged_boot != 0 &&
			    (sim->nodes[node].corosync->group & mask_of(other->id)) == 0 &&
			    disk_header(truth_disk(sim, mirror, leg_set_first(legs)), other->node_id)->boot ==
				other->misjudged_boot)
				return true;
	return false;
}

static bool waits_for_fencing_by_hand(struct sim *sim, unsigned node, unsigned mirror)
{
	return (!sim->fencing &&
		mask_count(sim->nodes[node].corosync->group) < machines_listed_count(sim, node)) ||
	       writers_has_orphan(sim, node, mirror) || has_unclaimed_header(sim, node, mirror) ||
	       has_misjudged_boot(sim, node, mirror);
}

static bool names_command(const struct status_mirror *status)
{
	return strstr(status->trouble.text, "mirrorlogctl") || strstr(status->trouble.help, "mirrorlogctl");
}

/* Why the guarantee does not cover the node; EXCUSES if it does. */
static enum excuse find_unmet_condition(struct sim *sim, unsigned number, unsigned mirror)
{
	const struct sim_node *node = &sim->nodes[number];

	if (!runs(sim, node))
		return EXCUSE_STALL_NO_DAEMON;
	if (node->devices[mirror].role.deposed_life != 0)
		return EXCUSE_STALL_DEPOSED;
	if (!corosync_is_quorate(node->corosync))
		return EXCUSE_STALL_NO_QUORUM;
	return reached_complete_legs(sim, number, mirror) == 0 ? EXCUSE_STALL_NO_LEG : EXCUSES;
}

static enum excuse find_need_for_command(struct sim *sim, unsigned node, unsigned mirror)
{
	if (waits_for_fencing_by_hand(sim, node, mirror))
		return EXCUSE_STALL_UNFENCED;
	if (has_only_rebuilding_disk(sim, node, mirror))
		return EXCUSE_STALL_REBUILD;
	if (lacks_reconnecting_source(sim, node, mirror))
		return EXCUSE_STALL_RECONNECT;
	if (lacks_proof(sim, node, mirror))
		return EXCUSE_STALL_NO_PROOF;
	return epoch_is_out_of_reach(sim, node, mirror) ? EXCUSE_STALL_EPOCH : EXCUSES;
}

/* EXCUSES if there is none. Where a command is needed, the status must name one. */
static enum excuse find_exception(struct sim *sim, unsigned node, unsigned mirror)
{
	const struct status_mirror status = status_of(sim, node, mirror);
	enum excuse need = find_need_for_command(sim, node, mirror);
	unsigned blockers = count_blockers(sim, node, mirror);

	if (blockers > 0 && !group_can_expel(sim, node, blockers))
		return EXCUSE_STALL_BLOCKER;
	return names_command(&status) ? need : EXCUSES;
}

/* The bound counts from the last fault. A slow write is one until it lands, and so is a hang that nothing can end. */
static bool faults_have_ended(const struct sim *sim, unsigned mirror)
{
	for (unsigned i = 1; i <= sim->node_count; i++)
		if (sim->nodes[i].hung_until_ns > sim->now_ns)
			return false;
	for (unsigned i = sim_first_disk(sim, mirror); i < sim_first_disk(sim, mirror + 1); i++)
		if (sim->disks[i].no_multipath && sim->disks[i].hung_until_ns > sim->now_ns)
			return false;
	return sim->settling || sim_is_holding(sim);
}

static void count_second(struct sim *sim, unsigned node, struct user_bio *bio)
{
	enum excuse excuse = find_unmet_condition(sim, node, bio->mirror);

	bio->owed_ns += SECOND;
	if (excuse == EXCUSES) {
		unsigned blockers = count_blockers(sim, node, bio->mirror);

		bio->stalled_ns += SECOND;
		if (blockers > bio->blockers)
			bio->blockers = blockers;
		if (bio->stalled_ns % EXCEPTION_NS == 0)
			excuse = find_exception(sim, node, bio->mirror);
		if (excuse != EXCUSES)
			bio->stalled_ns = 0;
		if (bio->stalled_ns >= EXCEPTION_NS)
			sim_prolong_hold(sim, bio);
	}
	if (excuse != EXCUSES)
		bio->excuse = excuse;
}

static void judge_stall(struct sim *sim, unsigned node, struct user_bio *bio)
{
	count_second(sim, node, bio);
	if (bio->stalled_ns > RESUME_NS + bio->blockers * BLOCKER_NS + slow_legs_resume_ns(sim, bio))
		sim_fail(sim, 9, "node %u: I/O on %s does not resume: %s", node,
			 sim->mirrors[bio->mirror].name, status_of(sim, node, bio->mirror).trouble.text);
	if (bio->owed_ns > RESUME_NS && bio->stalled_ns < bio->owed_ns)
		excuse_count(sim, bio->excuse);
}

void availability_look(struct sim *sim, unsigned mirror)
{
	if (!faults_have_ended(sim, mirror))
		return;
	for (struct sim_node *node = &sim->nodes[1]; node <= &sim->nodes[sim->node_count]; node++)
		for (struct user_bio *bio = node->bios; bio < node->bios + SIM_BIOS; bio++)
			if (bio->id != 0 && bio->mirror == mirror)
				judge_stall(sim, node->id, bio);
}

static const char *obstacle(struct sim *sim, unsigned number, unsigned mirror)
{
	const struct sim_node *node = &sim->nodes[number];

	for (const struct user_bio *bio = node->bios; bio < node->bios + SIM_BIOS; bio++)
		if (bio->id && bio->mirror == mirror &&
		    bio->begun_ns + QUIET_NS + slow_legs_wait_ns(sim, bio) < sim->now_ns)
			return "has I/O that waits";
	if (node->devices[mirror].error_ns && node->devices[mirror].error_ns + QUIET_NS > sim->now_ns)
		return "gets errors";
	/* The daemons may be bringing in a spare. */
	if (healer_is_enabled(sim) && node->devices[mirror].served_ns + QUIET_NS > sim->now_ns)
		return NULL;
	return status_of(sim, number, mirror).active && !truth_label(sim, mirror)->proposal.wanted
		   ? NULL
		   : "does not serve";
}

bool availability_have_halted(const struct sim *sim, node_mask_t nodes, unsigned mirror)
{
	MASK_FOREACH (node, nodes)
		if (sim->nodes[node].core == NULL || status_of(sim, node, mirror).active ||
		    !has_stopped(&sim->nodes[node], mirror))
			return false;
	return true;
}

/* A node whose activation has failed keeps its devices for a moment. */
bool availability_is_full(struct sim *sim)
{
	for (unsigned node = 1; node <= sim->node_count; node++)
		for (unsigned mirror = 0; mirror < sim->mirror_count; mirror++)
			if (sim->nodes[node].core != NULL && !status_of(sim, node, mirror).active)
				return false;
	return true;
}

void availability_expect(struct sim *sim, node_mask_t nodes, unsigned mirror)
{
	for (unsigned node = 1; node <= sim->node_count; node++) {
		if (!(nodes >> node & 1))
			continue;
		if (!sim->nodes[node].core)
			sim_fail(sim, 9, "node %u is down", node);
		if (obstacle(sim, node, mirror))
			sim_fail(sim, 9, "node %u %s: %s", node, obstacle(sim, node, mirror),
				 status_of(sim, node, mirror).trouble.text);
	}
}

void availability_expect_active(struct sim *sim, node_mask_t nodes, unsigned mirror)
{
	for (unsigned node = 1; node <= sim->node_count; node++)
		if (nodes >> node & 1 && !status_of(sim, node, mirror).active)
			sim_fail(sim, 9, "node %u has stopped: %s", node,
				 status_of(sim, node, mirror).trouble.text);
}

void availability_expect_stopped(struct sim *sim, node_mask_t nodes, unsigned mirror)
{
	for (unsigned node = 1; node <= sim->node_count; node++) {
		struct status_mirror status;

		if (!(nodes >> node & 1))
			continue;
		status = status_of(sim, node, mirror);
		if (status.active || !names_command(&status))
			sim_fail_as(sim, FAILURE_STATUS, 9, "node %u has not stopped with advice: %s", node,
				    status.trouble.text);
	}
}
