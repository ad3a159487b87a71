/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The fault `lag`: disks that are slow for a long time. And the checks of each epoch in which the source moves. */
#include "tests/sim/damage.h"
#include "tests/sim/model.h"
#include "tests/sim/sim.h"

/* In sequence: for the marks and writes that are queued before a write, and for its own. */
#define WAIT_REQUESTS 16
/* In sequence, before those: a new daemon's search (1), its reactivation (8), and the reconnect flag for two threads (3). */
#define RECONNECT_REQUESTS 12
/* In sequence: for the rest of one leg change, another one, and the write that waits. */
#define RESUME_REQUESTS 78
/* These read the disks of all mirrors: one for a restarted daemon, and one before a leg is failed. */
#define RESUME_SEARCHES 2

static bool is_enabled(const struct sim *sim)
{
	return (sim->options.faults >> FAULT_LAG & 1) != 0;
}

/* --- the fault --- */

void slow_legs_set(struct sim *sim, struct sim_disk *disk, node_mask_t nodes, uint64_t lag_ns)
{
	struct sim_mirror *mirror = &sim->mirrors[disk->mirror];

	disk->slow_for = nodes;
	disk->slow_ns = lag_ns;
	disk->was_slow = true;
	if (mirror->lag_ns > mirror->former_lag_ns)
		mirror->former_lag_ns = mirror->lag_ns;
	mirror->lag_ns = lag_ns;
	mirror->lag_changed_ns = sim->now_ns;
	sim_trace(sim, 0, "only disk %u is slow, by %.3f s (nodes %x)", disk->number, (double)lag_ns / 1e9,
		  (unsigned)(nodes >> 1));
}

/* The source moves by itself only at the shorter ones. */
static uint64_t draw_lag_ns(struct sim *sim)
{
	static const uint64_t longest_ms[] = {20, 20, 20, 20, 100, 200, 1000, 3000, 10000, 10000};
	uint64_t longest_ns = longest_ms[sim_below(sim, sizeof(longest_ms) / sizeof(*longest_ms))] * MS;

	return sim_between(sim, longest_ns / 10, longest_ns);
}

/* Most often the source, and for all nodes. */
static void slow_down(struct sim *sim, unsigned mirror)
{
	unsigned leg = sim_chance(sim, 85) ? truth_label(sim, mirror)->source : truth_random_leg(sim, mirror);
	struct sim_disk *disk = truth_disk(sim, mirror, leg);
	node_mask_t nodes = sim_chance(sim, 90) ? EVERY_NODE : sim_random(sim);

	if (disk == NULL || !model_admits_stop(sim, "lag", nodes, disk))
		return;
	for (unsigned i = sim_first_disk(sim, mirror); i < sim_first_disk(sim, mirror + 1); i++)
		sim->disks[i].slow_for = 0;
	slow_legs_set(sim, disk, nodes, draw_lag_ns(sim));
}

/* By default, most runs would be past their other faults before the daemons act. */
void slow_legs_start(struct sim *sim)
{
	if (!is_enabled(sim))
		return;
	sim->limits.lag_rounds = sim_chance(sim, 90) ? (uint32_t)sim_between(sim, 1, 3) : 0;
	for (unsigned mirror = 0; mirror < sim->mirror_count; mirror++)
		slow_down(sim, mirror);
}

/* The last slow disk stays so, because the mirror must come to rest with it. */
void slow_legs_look(struct sim *sim)
{
	if (is_enabled(sim) && !sim->settling && !sim->is_trial && !sim_is_holding(sim) && sim_chance(sim, 5))
		slow_down(sim, (unsigned)sim_below(sim, sim->mirror_count));
}

uint64_t slow_legs_delay_ns(const struct sim_disk *disk, unsigned node)
{
	return (disk->slow_for & mask_of(node)) != 0 ? disk->slow_ns : 0;
}

uint64_t slow_legs_lag_ns(const struct sim *sim, unsigned number, uint64_t since_ns)
{
	const struct sim_mirror *mirror = &sim->mirrors[number];

	return mirror->former_lag_ns > mirror->lag_ns &&
		       mirror->lag_changed_ns + mirror->former_lag_ns >= since_ns
		   ? mirror->former_lag_ns
		   : mirror->lag_ns;
}

uint64_t slow_legs_wait_ns(const struct sim *sim, const struct user_bio *bio)
{
	return WAIT_REQUESTS * slow_legs_lag_ns(sim, bio->mirror, bio->begun_ns);
}

uint64_t slow_legs_reconnect_ns(const struct sim *sim, const struct user_bio *bio)
{
	return bio->has_met_reconnect ? RECONNECT_REQUESTS * slow_legs_lag_ns(sim, bio->mirror, bio->begun_ns)
				      : 0;
}

uint64_t slow_legs_resume_ns(const struct sim *sim, const struct user_bio *bio)
{
	return RESUME_REQUESTS * slow_legs_lag_ns(sim, bio->mirror, bio->begun_ns) +
	       slow_legs_time_ns(sim, RESUME_SEARCHES);
}

uint64_t slow_legs_time_ns(const struct sim *sim, unsigned requests)
{
	uint64_t ns = 0;

	for (unsigned mirror = 0; mirror < sim->mirror_count; mirror++)
		ns += requests * slow_legs_lag_ns(sim, mirror, sim->now_ns);
	return ns;
}

/* --- a move --- */

/* Daemons that judge by so few heartbeats take the random delay of a request for a lag. */
static bool has_lagged_by_chance(const struct sim *sim, const struct sim_disk *disk)
{
	return sim->limits.lag_rounds != 0 &&
	       disk->delayed_ns + 5 * SECOND >= sim->mirrors[disk->mirror].move_proposed_ns;
}

static void check_choice(struct sim *sim, const struct superblock *before, const struct sim_disk *from,
			 unsigned to)
{
	uint32_t tie = before->upkeep.settings.values[SETTING_TIE_LEG];

	if (!from->was_slow && !excuse_if(sim, EXCUSE_CHANCE_LAG, has_lagged_by_chance(sim, from)))
		sim_fail(sim, 0, "%s: the source leaves disk %u, which was never slow", before->name,
			 from->number);
	if (leg_set_has(flaws_legs(&before->flaws, ALL_BYTES), to))
		sim_fail(sim, 0, "%s: the source moves to leg %u, which has a flaw", before->name, to);
	if (tie == before->legs[before->source].number + 1 &&
	    superblock_site(before, to) != superblock_site(before, before->source))
		sim_fail(sim, 0, "%s: the source leaves the site that wins a tie", before->name);
}

/* Nodes switch at different times, so none may still read the former source. */
static void check_readers(struct sim *sim, unsigned mirror)
{
	for (const struct sim_node *node = &sim->nodes[1]; node <= &sim->nodes[sim->node_count]; node++) {
		int reader = node->devices[mirror].reader;
		struct kernel_device info;

		if (node->up && reader >= 0 &&
		    kernel_device_info(node->kernel, (unsigned)reader, &info) == 0 && info.live &&
		    !info.suspended && node->devices[mirror].number >= 0 && !excuse_mistake(sim))
			sim_fail(sim, 4, "%s: the source moves while node %u can read",
				 sim->mirrors[mirror].name, node->id);
	}
}

/* Unlike a failure of the source, a move excuses nothing: what was read from one disk is expected from the other. */
static void hand_over_reads(struct sim *sim, const struct sim_disk *from, const struct sim_disk *to)
{
	struct sim_mirror *mirror = &sim->mirrors[from->mirror];

	for (unsigned i = 0; i < mirror->watched_count * SIM_BLOCKS; i++) {
		struct expected *expected = &mirror->expected[i / SIM_BLOCKS][i % SIM_BLOCKS];
		const struct block *old = &from->blocks[i / SIM_BLOCKS][i % SIM_BLOCKS];
		const struct block *new = &to->blocks[i / SIM_BLOCKS][i % SIM_BLOCKS];

		if (expected->seen_on == from->number)
			expected->seen_on = to->number;
		if (new->value < old->value && !expected->discarded && !new->lost && !from->wrong &&
		    !to->wrong && mirror->watched[i / SIM_BLOCKS] < superblock_regions(&mirror->last_epoch) &&
		    !excuse_mistake(sim))
			sim_fail(sim, 4, "%s: the source moves to a leg with older data in region %u",
				 mirror->name, mirror->watched[i / SIM_BLOCKS]);
	}
}

/* A write that was never acknowledged may be lost with its disk, even if that is rebuilt and becomes the source again. */
static void forget_reads(struct sim *sim, unsigned mirror, const struct superblock *epoch)
{
	for (unsigned i = 0; i < sim->mirrors[mirror].watched_count * SIM_BLOCKS; i++) {
		struct expected *expected = &sim->mirrors[mirror].expected[i / SIM_BLOCKS][i % SIM_BLOCKS];
		bool is_in_sync = false;

		for (unsigned leg = 0; leg < LEGS; leg++)
			is_in_sync |= leg_set_has(superblock_in_sync(epoch), leg) &&
				      uuid_equal(&epoch->legs[leg].disk, &sim->disks[expected->seen_on].uuid);
		if (!is_in_sync)
			expected->seen_on = 0;
	}
}

void slow_legs_write_lands(struct sim *sim, unsigned mirror, const struct superblock *written)
{
	struct superblock *before = &sim->mirrors[mirror].last_epoch;
	uint64_t *proposed_ns = &sim->mirrors[mirror].move_proposed_ns;

	sim->move_proposals += written->proposal.moves_source;
	if (written->proposal.moves_source && *proposed_ns == 0)
		*proposed_ns = sim->now_ns;
	if (generation_epoch(written->generation) <= generation_epoch(before->generation))
		return;
	if (before->generation != 0 && written->source != before->source &&
	    superblock_in_sync(written) == superblock_in_sync(before)) {
		const struct sim_disk *from = truth_disk(sim, mirror, before->source);
		const struct sim_disk *to = truth_disk(sim, mirror, written->source);

		sim_trace(sim, 0, "the source of %s moves to leg %u", written->name, written->source);
		sim->moves++;
		check_readers(sim, mirror);
		if (from != NULL && to != NULL) {
			if (!differences_is_chosen(sim, to) && !differences_is_outvoted(sim, from, before))
				check_choice(sim, before, from, written->source);
			hand_over_reads(sim, from, to);
		}
	}
	differences_epoch_lands(sim, mirror, before, written);
	forget_reads(sim, mirror, written);
	*before = *written;
	*proposed_ns = 0;
}
