/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Faults that last. When a run has come to rest, its users begin again, and one such fault strikes. A minority of the nodes, or
 * one of two, and some legs are "far".
 *
 * The near nodes have quorum and a good leg, so they must be served in time, without errors and without an
 * administrator. After five minutes, or later with a very slow disk, everything returns, and the run ends as usual. README describes
 * the kinds.
 */
#include <string.h>

#include "tests/sim/sim.h"

#define LASTS_NS       (300 * SECOND)
#define LASTS_REQUESTS 160 /* to a slow disk: for the failure of a leg, and the administrator's replacement */

enum step { BEGINS, FAILS, HANGS, RETURNS, SPLITS, STICKS, RESTARTS, DIES, ENDS };

/* The legs that a step concerns. EACH_FAR + N is only the far leg with index N. */
enum side { NEAR, FAR, EACH_FAR };

struct lasting_kind {
	const char *name;
	void (*begin)(struct sim *sim);
	uint64_t pause_s;   /* the longest wait on a near node */
	uint64_t blocker_s; /* more for each far node */
	bool gives_errors, needs_admin;
	/* What must hold if the far leg wins, which it can while the network outlives the storage link. NULL: it must not. */
	void (*expect_far_leg)(struct sim *sim, unsigned mirror);
};

static void plan(struct sim *sim, uint64_t delay_ns, enum step step, unsigned side, node_mask_t nodes)
{
	struct sim_event *event = sim_plan(sim, SIM_LASTING, 0, delay_ns);

	event->a = step;
	event->b = side;
	event->c = nodes;
}

static uint64_t lasts_ns(const struct sim *sim)
{
	uint64_t slow_ns = slow_legs_time_ns(sim, LASTS_REQUESTS);

	return slow_ns > LASTS_NS ? slow_ns : LASTS_NS;
}

static leg_set_t legs_of(struct sim *sim, unsigned mirror, unsigned side)
{
	leg_set_t far = truth_label(sim, mirror)->listed & ~sim->lasting.near_legs[mirror];

	if (side == NEAR)
		return sim->lasting.near_legs[mirror];
	return side == FAR ? far : far & leg_bit(side - EACH_FAR);
}

/* --- the kinds --- */

static void cut_storage(struct sim *sim, enum step how)
{
	plan(sim, 0, how, FAR, sim->lasting.near);
	plan(sim, 0, how, NEAR, sim->lasting.far);
}

static void site_queue(struct sim *sim)
{
	plan(sim, 0, SPLITS, 0, sim->lasting.far);
	cut_storage(sim, HANGS);
}

static void site(struct sim *sim)
{
	site_queue(sim);
	for (unsigned node = 1; node <= sim->node_count; node++)
		plan(sim, sim_below(sim, 25 * SECOND), FAILS, sim->lasting.near >> node & 1 ? FAR : NEAR,
		     mask_of(node));
}

static void site_skew(struct sim *sim)
{
	cut_storage(sim, FAILS);
	plan(sim, sim_below(sim, sim_chance(sim, 50) ? 100 * MS : 4 * SECOND), SPLITS, 0, sim->lasting.far);
}

static void site_late(struct sim *sim)
{
	cut_storage(sim, FAILS);
	plan(sim, sim_between(sim, 4 * SECOND, 12 * SECOND), SPLITS, 0, sim->lasting.far);
}

static void site_restart(struct sim *sim)
{
	cut_storage(sim, FAILS);
	plan(sim, 0, SPLITS, 0, sim->lasting.far);
	plan(sim, sim_below(sim, 20 * SECOND), RESTARTS, 0, sim->lasting.near);
}

static void storage(struct sim *sim)
{
	cut_storage(sim, FAILS);
}

static void array_queue(struct sim *sim)
{
	plan(sim, 0, HANGS, FAR, EVERY_NODE);
}

static void queue_restart(struct sim *sim)
{
	array_queue(sim);
	plan(sim, sim_below(sim, 20 * SECOND), RESTARTS, 0,
	     sim_chance(sim, 50) ? sim->lasting.near : sim->lasting.near | sim->lasting.far);
}

static void blink(struct sim *sim)
{
	plan(sim, 0, FAILS, FAR, EVERY_NODE);
	plan(sim, sim_below(sim, 100 * MS), FAILS, NEAR, EVERY_NODE);
	plan(sim, sim_between(sim, 6 * SECOND, 30 * SECOND), RETURNS, NEAR, 0);
}

static void stuck(struct sim *sim)
{
	plan(sim, 0, STICKS, NEAR, sim->lasting.far);
	plan(sim, 0, FAILS, FAR, EVERY_NODE);
}

static void survivor_lost(struct sim *sim)
{
	uint64_t delay_ns = sim_below(sim, 20 * MS);

	for (unsigned mirror = 0; mirror < sim->mirror_count; mirror++)
		admin_change(sim, 1, mirror,
			     superblock_number_of(truth_label(sim, mirror),
						  leg_set_first(legs_of(sim, mirror, NEAR))),
			     LEG_OUT);
	plan(sim, delay_ns, FAILS, FAR, EVERY_NODE);
	plan(sim, delay_ns, DIES, 0, sim->lasting.far);
}

/* The far legs fail at once, during each other's ballots, or far apart. */
static void legs_lost(struct sim *sim)
{
	static const uint64_t spreads_ns[] = {0, 5 * MS, 100 * MS, 3 * SECOND};
	uint64_t spread_ns = spreads_ns[sim_below(sim, sizeof(spreads_ns) / sizeof(*spreads_ns))];

	for (unsigned leg = 0; leg < LEGS; leg++)
		plan(sim, sim_below(sim, spread_ns), FAILS, EACH_FAR + leg, EVERY_NODE);
}

static void near_nodes_have_stopped(struct sim *sim, unsigned mirror)
{
	availability_expect_stopped(sim, sim->lasting.near, mirror);
}

static void far_nodes_are_served(struct sim *sim, unsigned mirror)
{
	availability_expect(sim, sim->lasting.far, mirror);
}

static const struct lasting_kind KINDS[] = {
    {.name = "site", .begin = site, .pause_s = 60},
    {.name = "site-skew", .begin = site_skew, .pause_s = 60},
    {.name = "site-late", .begin = site_late, .pause_s = 60, .expect_far_leg = near_nodes_have_stopped},
    {.name = "site-queue", .begin = site_queue, .pause_s = 70},
    {.name = "site-restart", .begin = site_restart, .pause_s = 70},
    {.name = "storage",
     .begin = storage,
     .pause_s = 40,
     .blocker_s = 100,
     .expect_far_leg = far_nodes_are_served},
    {.name = "legs-lost", .begin = legs_lost, .pause_s = 60},
    {.name = "array-queue", .begin = array_queue, .pause_s = 60},
    {.name = "queue-restart", .begin = queue_restart, .pause_s = 20 + 60},
    {.name = "blink", .begin = blink, .pause_s = 90, .gives_errors = true},
    {.name = "stuck", .begin = stuck, .pause_s = 20, .blocker_s = 100},
    {.name = "survivor-lost",
     .begin = survivor_lost,
     .pause_s = 120,
     .gives_errors = true,
     .needs_admin = true},
};

const struct lasting_kind *lasting_find(const char *name)
{
	for (size_t i = 0; i < sizeof(KINDS) / sizeof(KINDS[0]); i++)
		if (!strcmp(KINDS[i].name, name))
			return &KINDS[i];
	return NULL;
}

const struct lasting_kind *lasting_draw(struct random *random)
{
	return &KINDS[random_below(random, sizeof(KINDS) / sizeof(KINDS[0]))];
}

const char *lasting_name(const struct lasting_kind *kind)
{
	return kind->name;
}

/* Both of two nodes keep quorum when they are cut off. The near one is that which a fencing delay favours. */
bool lasting_loses_fence_race(const struct sim *sim, unsigned node)
{
	return sim->lasting.stage == LASTING_NOW && sim->two_node && sim->nodes[node].component != 0;
}

/* --- judging --- */

/* The other leg may have won before the fault struck. It then has writes that the near one lacks. */
static bool near_leg_is_complete(struct sim *sim)
{
	for (unsigned mirror = 0; mirror < sim->mirror_count; mirror++)
		if ((superblock_in_sync(truth_label(sim, mirror)) & legs_of(sim, mirror, NEAR)) == 0)
			return false;
	return true;
}

bool lasting_needs_admin(const struct sim *sim)
{
	return sim->lasting.stage == LASTING_NOW && sim->options.lasting->needs_admin &&
	       sim->lasting.accepts_leg;
}

void lasting_bio_done(struct sim *sim, unsigned node, const struct user_bio *bio, int error)
{
	const struct lasting_kind *kind = sim->options.lasting;
	uint64_t waited_ns = sim->now_ns - bio->begun_ns;

	if (sim->lasting.stage != LASTING_NOW || !(sim->lasting.near >> node & 1))
		return;
	if (waited_ns >
	    (kind->pause_s + kind->blocker_s * (unsigned)__builtin_popcountll(sim->lasting.far)) * SECOND +
		slow_legs_resume_ns(sim, bio))
		sim_fail(sim, 9, "node %u: request %llu has waited for %llu s", node,
			 (unsigned long long)bio->id, (unsigned long long)(waited_ns / SECOND));
	if (error && bio->type != KERNEL_DISCARD && !kind->gives_errors)
		sim_fail(sim, 9, "node %u: request %llu fails", node, (unsigned long long)bio->id);
}

/* --- the course --- */

/* One leg, or with --legs any but not all. */
static void choose_near_legs(struct sim *sim)
{
	leg_set_t *near_legs = sim->lasting.near_legs;

	for (unsigned mirror = 0; mirror < sim->mirror_count; mirror++) {
		if (mirror > 0 && !sim->options.legs) {
			near_legs[mirror] = near_legs[0];
			continue;
		}
		near_legs[mirror] = leg_bit(truth_random_leg(sim, mirror));
		for (unsigned count = LEGS_MIN; count < truth_leg_count(sim, mirror); count++)
			if (sim_chance(sim, 50))
				near_legs[mirror] |= leg_bit(truth_random_leg(sim, mirror));
	}
}

/* A `replace` that was under way may have exchanged the near legs since they were chosen, or be about to. */
static void follow_near_legs(struct sim *sim)
{
	for (unsigned mirror = 0; mirror < sim->mirror_count; mirror++) {
		const struct superblock *label = truth_label(sim, mirror);
		leg_set_t *near = &sim->lasting.near_legs[mirror];

		*near = (*near & label->listed) != 0 ? *near & label->listed : leg_bit(label->source);
		for (unsigned leg = 0; leg < LEGS; leg++)
			*near |= (label->legs[leg].replaces & *near) != 0 ? leg_bit(leg) : 0;
	}
}

void lasting_begin(struct sim *sim)
{
	struct lasting *lasting = &sim->lasting;
	uint64_t delay_ns = sim_between(sim, SECOND, 2 * SECOND);

	/* A disk fails, and a daemon may restart without the other one: three faults. */
	if (sim->options.scope == SCOPE_TWO_FAULTS &&
	    strcmp(lasting_name(sim->options.lasting), "stuck") == 0)
		sim->options.scope = SCOPE_MODEL;
	lasting->stage = LASTING_NOW;
	lasting->begun_ns = sim->now_ns + delay_ns;
	choose_near_legs(sim);
	while (lasting->far == 0 || (unsigned)__builtin_popcountll(lasting->far) < (sim->node_count - 1) / 2)
		lasting->far |= mask_of((unsigned)sim_between(sim, 1, sim->node_count));
	lasting->near = (mask_of(sim->node_count + 1) - 2) & ~lasting->far;
	sim->token_ns = sim_between(sim, SECOND, 8 * SECOND);
	sim->users_until_ns = lasting->begun_ns + lasts_ns(sim);
	for (unsigned node = 1; node <= sim->node_count; node++) {
		sim->nodes[node].pace_ns = sim_between(sim, 20 * MS, 200 * MS);
		sim_plan(sim, SIM_USER, node, 0);
	}
	plan(sim, delay_ns, BEGINS, 0, 0);
	plan(sim, delay_ns + lasts_ns(sim), ENDS, 0, 0);
}

static void change_disks(struct sim *sim, enum step step, unsigned side, node_mask_t nodes)
{
	for (unsigned i = 0; i < sim->mirror_count * LEGS; i++) {
		unsigned mirror = i / LEGS, leg = i % LEGS;
		struct sim_disk *disk = truth_disk(sim, mirror, leg);

		if (disk == NULL || !leg_set_has(legs_of(sim, mirror, side), leg))
			continue;
		if (step == HANGS) {
			fault_hang(sim, disk->number, nodes);
			continue;
		}
		disk->hung &= ~nodes;
		fault_disk(sim, disk->number, step == FAILS ? disk->broken | nodes : 0);
	}
}

static void restart_daemon(struct sim *sim, unsigned node)
{
	host_daemon_kill(sim, node);
	sim_plan(sim, SIM_DAEMON_START, node, sim_between(sim, 100 * MS, 3 * SECOND));
}

static void strike_node(struct sim *sim, enum step step, unsigned node)
{
	if (step == DIES) {
		host_die(sim, node);
		sim_plan(sim, SIM_NODE_BOOT, node, lasts_ns(sim));
	} else if (step == RESTARTS) {
		restart_daemon(sim, node);
	} else if (sim_chance(sim, 40)) {
		sim->nodes[node].paused_until_ns = sim->now_ns + lasts_ns(sim);
	} else if (sim_chance(sim, 30)) {
		host_daemon_kill(sim, node);
		sim_plan(sim, SIM_DAEMON_START, node, lasts_ns(sim));
	} else {
		change_disks(sim, FAILS, NEAR, mask_of(node));
		restart_daemon(sim, node);
	}
}

/* The near legs that a proposal does not fail, and that have the newest epoch. */
static leg_set_t promising_near_legs(struct sim *sim, unsigned mirror)
{
	const struct superblock *label = truth_label(sim, mirror);
	leg_set_t legs = legs_of(sim, mirror, NEAR) & ~leg_change_failing(&label->proposal);

	for (unsigned leg = 0; leg < LEGS; leg++) {
		struct sim_disk *disk = truth_disk(sim, mirror, leg);

		if (disk != NULL && disk_label(disk) != NULL &&
		    disk_label(disk)->generation < generation_decided(label->generation))
			legs &= ~leg_bit(leg);
	}
	return legs;
}

/*
 * The near nodes have halted for a ballot or an epoch that leaves their legs behind, so the far ones need nothing more from them.
 * After the split, nothing can tell them what was decided.
 */
static void note_concessions(struct sim *sim)
{
	for (unsigned mirror = 0; mirror < sim->mirror_count; mirror++)
		sim->lasting.has_conceded[mirror] = promising_near_legs(sim, mirror) == 0 &&
						    availability_have_halted(sim, sim->lasting.near, mirror);
}

static bool far_leg_may_have_won(struct sim *sim, unsigned mirror)
{
	return (superblock_members(truth_label(sim, mirror)) & legs_of(sim, mirror, NEAR)) == 0 ||
	       (sim->lasting.has_conceded[mirror] &&
		availability_have_halted(sim, sim->lasting.near, mirror));
}

/* On a very slow disk, the ballot that ends a rebuild takes minutes. The fault then lasts a little longer, and is judged after it. */
static bool is_promoting_slowly(struct sim *sim)
{
	for (unsigned mirror = 0; mirror < sim->mirror_count; mirror++)
		if (truth_label(sim, mirror)->proposal.wanted &&
		    truth_label(sim, mirror)->proposal.state == LEG_GOOD)
			return slow_legs_time_ns(sim, 1) != 0;
	return false;
}

static void end(struct sim *sim)
{
	const struct lasting_kind *kind = sim->options.lasting;

	for (unsigned mirror = 0; mirror < sim->mirror_count; mirror++)
		if (kind->expect_far_leg && far_leg_may_have_won(sim, mirror))
			kind->expect_far_leg(sim, mirror);
		else if (!kind->needs_admin || sim->lasting.accepts_leg)
			availability_expect(sim, sim->lasting.near, mirror);
	sim->lasting.stage = LASTING_OVER;
	for (unsigned i = 1; i <= SIM_DISKS; i++)
		if (sim->disks[i].hung_until_ns == NEVER)
			sim->disks[i].hung_until_ns = sim->now_ns;
	fault_end(sim);
}

void lasting_event(struct sim *sim, const struct sim_event *event)
{
	enum step step = (enum step)event->a;

	switch (step) {
	case BEGINS:
		follow_near_legs(sim);
		sim->options.lasting->begin(sim);
		break;
	case FAILS:
	case HANGS:
	case RETURNS: change_disks(sim, step, (unsigned)event->b, event->c); break;
	case SPLITS:
		note_concessions(sim);
		fault_split(sim, event->c);
		break;
	case STICKS:
	case RESTARTS:
	case DIES:
		for (unsigned node = 1; node <= sim->node_count; node++)
			if (event->c >> node & 1)
				strike_node(sim, step, node);
		sim->lasting.accepts_leg = step == DIES && near_leg_is_complete(sim);
		break;
	case ENDS:
		if (event->b == 0 && is_promoting_slowly(sim))
			plan(sim, slow_legs_time_ns(sim, LASTS_REQUESTS / 4), ENDS, 1, 0);
		else
			end(sim);
		break;
	}
}
