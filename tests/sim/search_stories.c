/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Three nodes use a mirror of two legs with default settings. A story is a list of acts: each does something, and lasts until the
 * mirror is quiet and has the act's result. A struck copy holds its faults until I/O has resumed, and then ends like a seed.
 * In a story about the writer's role, all standbys keep asking for it meanwhile.
 */
#include "tests/sim/search_stories.h"

#include <stdio.h>
#include <stdlib.h>

#include "tests/sim/changes.h"
#include "tests/sim/damage.h"
#include "tests/sim/model.h"
#include "tests/sim/roles.h"
#include "tests/sim/script.h"
#include "tests/sim/strikes.h"

#define LOAD_NS	    (2 * SECOND)
#define BUSY_NS	    (10 * MS)
#define ACT_MAX_NS  (40 * SECOND)  /* a standing fault may prevent its result */
#define HOLD_MAX_NS (170 * SECOND) /* more than guarantee 9 allows for an expulsion */
#define ACTS_MAX    3
#define REGIONS	    4
#define STORY_NODES (mask_of(1) | mask_of(2) | mask_of(3))

struct act {
	void (*begin)(struct sim *sim);
	bool (*has_result)(struct sim *sim); /* NULL: quiet is enough */
	bool is_prelude;		     /* it has no points, because another story covers them */
};

struct story {
	const char *name;
	enum { SHARED, ONE_WRITER } mode; /* at first. The one writer is node 1 */
	struct act acts[ACTS_MAX];
};

/* The search runs one simulation in each process. */
static struct {
	const struct search_story *job;
	uint64_t load_ns, busy_ns; /* when users next act; 0: they do not */
	node_mask_t contenders;	   /* these nodes run `promote` whenever they lack the device */
} run;

/* --- time and load --- */

static uint64_t after(struct sim *sim, uint64_t ns)
{
	return sim_plan(sim, SIM_TICK, 0, ns)->at_ns;
}

static void load(struct sim *sim)
{
	unsigned turn = (unsigned)(sim->now_ns / LOAD_NS);

	run.load_ns = after(sim, LOAD_NS);
	for (unsigned node = 1; node <= STRIKE_NODES; node++) {
		const struct sim_device *device = &sim->nodes[node].devices[0];

		if ((run.contenders & mask_of(node)) != 0)
			promotion_contend(sim, node, 0);
		if (!sim->nodes[node].up || !sim_is_mounted(device) || device->bios > 3)
			continue;
		if ((turn + node) % 2 == 0)
			(void)users_io(sim, node, 0, 0, KERNEL_FLUSH);
		(void)users_io(sim, node, 0, (node + turn) % REGIONS, KERNEL_WRITE);
		(void)users_io(sim, node, 0, turn % REGIONS, KERNEL_READ);
	}
}

static void write_busily(struct sim *sim)
{
	run.busy_ns = after(sim, BUSY_NS);
	if (sim->nodes[1].up && sim->nodes[1].devices[0].bios == 0)
		(void)users_io(sim, 1, 0, (unsigned)(sim->now_ns / BUSY_NS % REGIONS), KERNEL_WRITE);
}

static void step(struct sim *sim)
{
	sim_step(sim);
	strikes_step(sim);
	if (run.load_ns != 0 && sim->now_ns >= run.load_ns)
		load(sim);
	if (run.busy_ns != 0 && sim->now_ns >= run.busy_ns)
		write_busily(sim);
}

static void pass(struct sim *sim, uint64_t ns)
{
	for (uint64_t end_ns = after(sim, ns); sim->now_ns < end_ns && !sim->finished;)
		step(sim);
}

/* --- acts --- */

static void command(struct sim *sim, unsigned node, struct control_request request)
{
	request_rate_note_change(sim, 0);
	(void)admin_command(sim, node, 0, request);
}

/* Node 2, or the next one that a standing fault has left its daemon. */
static unsigned commander(const struct sim *sim)
{
	return sim->nodes[2].core != NULL ? 2 : 3;
}

static void activate(struct sim *sim)
{
	for (unsigned node = 1; node <= STRIKE_NODES; node++) {
		sim->nodes[node].devices[0].closed = false;
		command(sim, node, (struct control_request){.type = CONTROL_ACTIVATE});
	}
}

static void deactivate(struct sim *sim)
{
	for (unsigned node = 1; node <= STRIKE_NODES; node++)
		sim->nodes[node].devices[0].closed = true;
	pass(sim, 100 * MS);
	for (unsigned node = 1; node <= STRIKE_NODES; node++)
		command(sim, node, (struct control_request){.type = CONTROL_DEACTIVATE});
}

static void fail_source(struct sim *sim)
{
	(void)model_admits_stop(sim, "disk", EVERY_NODE, &sim->disks[1]);
	fault_disk(sim, 1, EVERY_NODE);
}

/* Each node has an acknowledged write in the disks' caches when its flush begins. */
static void flush_writes(struct sim *sim)
{
	for (unsigned node = 1; node <= STRIKE_NODES; node++)
		if (sim->nodes[node].up)
			(void)users_io(sim, node, 0, node, KERNEL_WRITE);
	pass(sim, 20 * MS);
	for (unsigned node = 1; node <= STRIKE_NODES; node++)
		if (sim->nodes[node].up)
			(void)users_io(sim, node, 0, 0, KERNEL_FLUSH);
}

static void fail_flush_of_source(struct sim *sim)
{
	struct sim_disk *source = truth_disk(sim, 0, truth_label(sim, 0)->source);

	flush_writes(sim);
	(void)model_admits_stop(sim, "flush", mask_of(1), source);
	source->flush_fails_once = mask_of(1);
	source->troubled = true;
}

static void give_fail(struct sim *sim)
{
	admin_change(sim, commander(sim), 0, 0, LEG_OUT);
}

static void re_add(struct sim *sim)
{
	admin_change(sim, commander(sim), 0, 0, LEG_BUILDING);
}

static void replace(struct sim *sim)
{
	admin_replace(sim, commander(sim), 0, 0);
}

static void lose_leg_with_spare(struct sim *sim)
{
	sim->options.heal = true;
	(void)machine_verbs_run(sim, "spare-after", commander(sim), 3);
	pass(sim, SECOND);
	fail_source(sim);
}

static void die_in_write(struct sim *sim)
{
	load(sim);
	pass(sim, MS / 4);
	(void)model_admits_stop(sim, "death", mask_of(1), NULL);
	host_die(sim, 1);
}

static void grow(struct sim *sim)
{
	command(sim, commander(sim),
		(struct control_request){.type = CONTROL_GROW,
					 .force = true,
					 .size_bytes = sim->mirrors[0].regions *
						       sim->mirrors[0].label.region_bytes});
}

static void verify_damage(struct sim *sim)
{
	if (!model_admits_lie(sim, FAULT_DAMAGE, 0, &sim->disks[2]))
		sim->options.scope = SCOPE_UNRESTRICTED;
	(void)damage_verbs_run(sim, "damage", 2, REGIONS - 1);
	sim->mirrors[0].differences[(size_t)(REGIONS - 1) * SIM_BLOCKS].unwritten_until_ns = NEVER;
	(void)damage_verbs_run(sim, "verify", commander(sim), 0);
}

static void repair(struct sim *sim)
{
	(void)damage_verbs_run(sim, "repair", commander(sim), 0);
}

static void set_source(struct sim *sim)
{
	(void)damage_verbs_run(sim, "set-source", commander(sim), 1);
}

static void cut_power_and_source(struct sim *sim)
{
	(void)machine_verbs_run(sim, "start-after", commander(sim), 2);
	pass(sim, 3 * SECOND);
	(void)model_admits_stop(sim, "power", 0, NULL);
	fault_power_cut(sim);
	if (!fault_log_has_room(&sim->model.log, sim->options.scope))
		sim->options.scope = SCOPE_MODEL;
	fail_source(sim);
	for (unsigned node = 1; node <= STRIKE_NODES; node++)
		host_boot(sim, node);
	pass(sim, 8 * SECOND);
}

static void nothing(struct sim *sim)
{
	(void)sim;
}

/* --- acts about the writer's role --- */

static void give_up_role(struct sim *sim, node_mask_t nodes)
{
	MASK_FOREACH (node, nodes)
		sim->nodes[node].devices[0].is_unmounted = true;
	pass(sim, 100 * MS);
	MASK_FOREACH (node, nodes)
		command(sim, node, (struct control_request){.type = CONTROL_DEMOTE});
}

static void demote(struct sim *sim)
{
	give_up_role(sim, mask_of(1));
}

static void demote_while_open(struct sim *sim)
{
	command(sim, 1, (struct control_request){.type = CONTROL_DEMOTE});
	run.contenders = mask_of(commander(sim));
}

static void promote(struct sim *sim)
{
	run.contenders = mask_of(commander(sim));
}

static void promote_all(struct sim *sim)
{
	(void)sim;
	run.contenders = STORY_NODES;
}

static void deactivate_one(struct sim *sim, unsigned node)
{
	sim->nodes[node].devices[0].closed = true;
	pass(sim, 100 * MS);
	command(sim, node, (struct control_request){.type = CONTROL_DEACTIVATE});
}

static void deactivate_writer(struct sim *sim)
{
	deactivate_one(sim, 1);
	promote(sim);
}

static void lose_writer(struct sim *sim)
{
	die_in_write(sim);
	promote_all(sim);
}

static void lose_writer_and_source(struct sim *sim)
{
	lose_writer(sim);
	if (!fault_log_has_room(&sim->model.log, sim->options.scope))
		sim->options.scope = SCOPE_MODEL;
	fail_source(sim);
}

static void restart_writers_daemon(struct sim *sim)
{
	promote(sim);
	if (sim->nodes[1].core == NULL || !model_admits_stop(sim, "kill", mask_of(1), NULL))
		return;
	host_daemon_kill(sim, 1);
	load(sim);
	pass(sim, SECOND);
	host_daemon_start(sim, 1);
}

static void share(struct sim *sim)
{
	(void)promotion_verbs_run(sim, "one-writer", commander(sim), false);
}

static void leave_one_device(struct sim *sim)
{
	give_up_role(sim, mask_of(2));
	deactivate_one(sim, 3);
}

static void end_sharing_in_activation(struct sim *sim)
{
	(void)promotion_verbs_run(sim, "one-writer", commander(sim), true);
	sim->nodes[3].devices[0].closed = false;
	command(sim, 3, (struct control_request){.type = CONTROL_ACTIVATE});
}

/* --- results --- */

static bool is_degraded(struct sim *sim)
{
	return leg_set_count(superblock_in_sync(truth_label(sim, 0))) == 1;
}

static bool is_redundant(struct sim *sim)
{
	return !is_degraded(sim);
}

static bool has_routed_write(struct sim *sim)
{
	return sim->routed_writes > 0;
}

static bool has_failed_request(struct sim *sim)
{
	return sim->nodes[1].devices[0].error_ns != 0;
}

static bool is_active(struct sim *sim)
{
	for (unsigned node = 1; node <= STRIKE_NODES; node++)
		if (sim->nodes[node].core != NULL && !sim_has_devices(&sim->nodes[node].devices[0]))
			return false;
	return true;
}

static bool has_moved_source(struct sim *sim)
{
	return sim->moves > 0;
}

static bool has_replaced(struct sim *sim)
{
	return !leg_set_has(truth_label(sim, 0)->listed, 0) && is_redundant(sim);
}

static bool has_grown(struct sim *sim)
{
	return superblock_regions(truth_label(sim, 0)) == sim->mirrors[0].regions;
}

static bool is_repaired(struct sim *sim)
{
	return damage_count_blocks(sim, 0) == 0;
}

static bool has_no_writer(struct sim *sim)
{
	return roles_writers(sim, 0) == 0;
}

static bool has_writer(struct sim *sim)
{
	return !has_no_writer(sim);
}

static bool has_first_writer(struct sim *sim)
{
	return roles_has_one_writer(sim, 0) && roles_writers(sim, 0) == mask_of(1) && is_active(sim);
}

static bool has_new_writer(struct sim *sim)
{
	return (roles_writers(sim, 0) & ~mask_of(1)) != 0;
}

static bool has_only_writers(struct sim *sim)
{
	return roles_writers(sim, 0) == STORY_NODES;
}

static const struct story STORIES[] = {
    {"write", SHARED, {{write_busily, has_routed_write, false}}},
    {"flush", SHARED, {{flush_writes, NULL, false}}},
    {"flush-error", SHARED, {{fail_flush_of_source, is_degraded, false}}},
    {"last-leg-flush",
     SHARED,
     {{give_fail, is_degraded, true}, {fail_flush_of_source, has_failed_request, false}}},
    {"activate", SHARED, {{deactivate, NULL, true}, {activate, is_active, false}}},
    {"deactivate", SHARED, {{deactivate, NULL, false}}},
    {"leg-failure", SHARED, {{fail_source, is_degraded, false}}},
    {"replace", SHARED, {{replace, has_replaced, false}}},
    {"re-add", SHARED, {{give_fail, is_degraded, true}, {re_add, is_redundant, false}}},
    {"spare", SHARED, {{lose_leg_with_spare, is_degraded, true}, {nothing, is_redundant, false}}},
    {"node-death", SHARED, {{die_in_write, NULL, false}}},
    {"grow", SHARED, {{grow, has_grown, false}}},
    {"repair", SHARED, {{verify_damage, NULL, false}, {repair, is_repaired, false}}},
    {"source-change", SHARED, {{set_source, has_moved_source, false}}},
    {"safe-start", SHARED, {{cut_power_and_source, NULL, true}, {activate, is_active, false}}},
    {"handover",
     ONE_WRITER,
     {{demote_while_open, has_first_writer, false},
      {demote, has_no_writer, false},
      {promote, has_new_writer, false}}},
    {"writer-leaves", ONE_WRITER, {{deactivate_writer, has_new_writer, false}}},
    {"rival-claims", ONE_WRITER, {{demote, has_no_writer, true}, {promote_all, has_writer, false}}},
    {"writer-death", ONE_WRITER, {{lose_writer, has_new_writer, false}}},
    {"writer-site-loss", ONE_WRITER, {{lose_writer_and_source, has_new_writer, false}}},
    {"writer-restart", ONE_WRITER, {{restart_writers_daemon, has_first_writer, false}}},
    {"mode",
     ONE_WRITER,
     {{share, has_only_writers, false},
      {leave_one_device, NULL, true},
      {end_sharing_in_activation, has_first_writer, false}}},
};

#define STORY_COUNT (sizeof(STORIES) / sizeof(*STORIES))

/* --- one run --- */

static bool is_busy(const struct sim_node *node)
{
	for (unsigned i = 0; i < SIM_COMMANDS && node->core != NULL; i++)
		if (node->commands[i].token != 0)
			return true;
	return node->up && (node->devices[0].bios != 0 || node->devices[0].helpers != NULL ||
			    (node->core != NULL && node->sending));
}

static bool has_ended(struct sim *sim, const struct act *act)
{
	for (unsigned node = 1; node <= STRIKE_NODES; node++)
		if (is_busy(&sim->nodes[node]))
			return false;
	return TAILQ_EMPTY(&sim->ios) && (act->has_result == NULL || act->has_result(sim)) &&
	       (act->is_prelude ? !truth_label(sim, 0)->proposal.wanted : model_is_at_rest(sim, 0));
}

static bool has_waiting_io(const struct sim *sim)
{
	for (const struct sim_node *node = &sim->nodes[1]; node <= &sim->nodes[STRIKE_NODES]; node++)
		for (const struct user_bio *bio = node->bios; bio < node->bios + SIM_BIOS; bio++)
			if (node->core != NULL && bio->id != 0 && bio->begun_ns + SECOND / 2 <= sim->now_ns)
				return true;
	return false;
}

/* Nothing is repaired meanwhile, so check 9 applies. */
static void strike_and_hold(struct sim *sim, unsigned strike)
{
	uint64_t end_ns = sim->now_ns + HOLD_MAX_NS, least_ns = sim->now_ns + strikes_inject(sim, strike);

	sim->hold_from_ns = sim->now_ns;
	sim->hold_until_ns = NEVER;
	run.load_ns = after(sim, MS);
	do
		pass(sim, SECOND);
	while (!sim->finished && sim->now_ns < end_ns && (sim->now_ns < least_ns || has_waiting_io(sim)));
	sim->hold_until_ns = sim->now_ns;
}

/* From here on the run is random, and has its administrators. */
static void settle(struct sim *sim)
{
	sim->options.script = NULL;
	for (unsigned node = 1; node <= STRIKE_NODES; node++)
		sim->nodes[node].devices[0].closed &= !sim_has_devices(&sim->nodes[node].devices[0]);
	strikes_end(sim);
}

static bool applies(void *sim, unsigned strike)
{
	return strike != run.job->standing && strikes_can_inject(sim, strike);
}

/* Returns the strike in a copy, and SEARCH_NONE in the story. */
static unsigned play(struct sim *sim, const struct act *act)
{
	uint64_t end_ns = sim->now_ns + ACT_MAX_NS;
	unsigned strike = SEARCH_NONE;

	request_rate_note_change(sim, 0);
	run.contenders = 0;
	act->begin(sim);
	load(sim);
	do {
		uint64_t effects = sim->effects;

		step(sim);
		if (sim->effects != effects && !act->is_prelude)
			strike = search_branch(applies, sim);
		if (sim->now_ns > end_ns && run.job->standing == SEARCH_NONE)
			sim_fail(sim, 6, "the story does not reach its result");
	} while (strike == SEARCH_NONE && !sim->finished && sim->now_ns <= end_ns && !has_ended(sim, act));
	return strike;
}

/* The snapshots then show only standbys, so that a rollback hides the writer's claim. */
static void end_sharing(struct sim *sim)
{
	give_up_role(sim, STORY_NODES);
	pass(sim, SECOND);
	(void)promotion_verbs_run(sim, "one-writer", 1, true);
	pass(sim, 4 * SECOND);
}

static void start_cluster(struct sim *sim)
{
	sim->token_ns = sim->fence_delay_ns = 5 * SECOND;
	for (unsigned disk = 1; disk <= sim_disk_count(sim); disk++)
		sim->disks[disk].cache = true;
	for (unsigned node = 1; node <= STRIKE_NODES; node++)
		host_boot(sim, node);
	pass(sim, 8 * SECOND);
	activate(sim);
	load(sim);
	pass(sim, 4 * SECOND);
	if (sim->options.one_writer)
		end_sharing(sim);
	strikes_take_snapshots(sim);
	if (sim->options.one_writer)
		promotion_contend(sim, 1, 0);
	pass(sim, 7500 * MS);
	if (sim->options.one_writer)
		(void)promotion_verbs_run(sim, "expect-writer", 1, 0);
}

static void drive(struct sim *sim)
{
	const struct act *acts = STORIES[run.job->story].acts;
	unsigned strike = SEARCH_NONE;

	start_cluster(sim);
	if (run.job->standing != SEARCH_NONE && strikes_can_inject(sim, run.job->standing))
		strike_and_hold(sim, run.job->standing);
	for (unsigned i = 0; i < ACTS_MAX && acts[i].begin != NULL && strike == SEARCH_NONE && !sim->finished;
	     i++)
		strike = play(sim, &acts[i]);
	run.busy_ns = 0;
	run.contenders = sim->options.one_writer ? STORY_NODES : 0;
	if (strike != SEARCH_NONE)
		strike_and_hold(sim, strike);
	if (!sim->finished)
		settle(sim);
}

static bool tell(const struct search_story *job, struct search_outcome *ret_outcome)
{
	bool grows = STORIES[job->story].acts[0].begin == grow;
	const struct script script = {.nodes = STRIKE_NODES,
				      .spares = 1,
				      .legs = LEGS_MIN,
				      .from_ns = NEVER,
				      .drive = drive,
				      .regions = grows ? 2 * REGIONS : REGIONS,
				      .has_jitter = true};
	const struct sim_options options = {.seed = 1,
					    .scope = SCOPE_TWO_FAULTS,
					    .steps = UINT64_MAX,
					    .trace = job->trace,
					    .legs = true,
					    .reserve = grows,
					    .one_writer = STORIES[job->story].mode == ONE_WRITER,
					    .script = &script};
	static struct sim sim;
	bool is_good;

	run.job = job;
	is_good = sim_run(&options, &sim);
	sim_fill_result(&sim, &ret_outcome->result);
	(void)snprintf(ret_outcome->text, sizeof(ret_outcome->text), "check %d: %.900s",
		       sim.failure_guarantee, sim.failure_text);
	return is_good;
}

int search_stories_main(int argc, char **argv)
{
	static const char *names[STORY_COUNT];
	struct search_space space = {.stories = names,
				     .story_count = STORY_COUNT,
				     .tell = tell,
				     .excuses = EXCUSE_TABLE,
				     .excuse_count = EXCUSES};

	for (size_t i = 0; i < STORY_COUNT; i++)
		names[i] = STORIES[i].name;
	strikes_list(&space);
	return search_main(&space, argc, argv);
}
