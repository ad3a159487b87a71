/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A change is a list of steps. Each step is repeated until it returns true. The random faults continue meanwhile. */
#include "tests/sim/changes.h"

#include "tests/sim/machines.h"
#include "tests/sim/model.h"

#define POLL_NS	    (500 * MS)
#define PATIENCE_NS (30 * SECOND)
#define DAY_S	    INT64_C(86400)
#define STEPS_MAX   14

static struct sim_node *subject(struct sim *sim)
{
	return &sim->nodes[sim->changes.subject];
}

static unsigned draw(struct sim *sim, node_mask_t set)
{
	for (uint64_t skipped = sim_below(sim, mask_count(set)); skipped > 0; skipped--)
		set &= set - 1;
	return (unsigned)__builtin_ctzll(set);
}

static node_id_t draw_free_id(struct sim *sim, enum sim_cluster cluster)
{
	return 1 + draw(sim, node_set_up_to(sim->node_count) & ~sim->node_lists[cluster]);
}

static bool is_overdue(const struct sim *sim)
{
	return sim->now_ns > sim->changes.step_ns + PATIENCE_NS;
}

/* --- machines --- */

static void switch_on(struct sim *sim, node_mask_t machines)
{
	MASK_FOREACH (number, machines) {
		sim->nodes[number].stays_off = sim->nodes[number].stays_inactive = false;
		if (!sim->nodes[number].up)
			host_boot(sim, number);
	}
}

static void switch_off(struct sim *sim, node_mask_t machines)
{
	MASK_FOREACH (number, machines) {
		sim->nodes[number].stays_off = true;
		host_die(sim, number);
	}
}

static bool has_mirrors(const struct sim *sim, const struct sim_node *node)
{
	for (unsigned mirror = 0; mirror < sim->mirror_count && node->up; mirror++)
		if (node->devices[mirror].writer.begun_ns != 0 || node->devices[mirror].remembered ||
		    node->devices[mirror].tool.serial != 0)
			return true;
	for (unsigned i = 0; i < SIM_COMMANDS; i++)
		if (node->commands[i].token != 0)
			return true;
	return false;
}

/* A machine that takes too long is powered off. */
static bool deactivate(struct sim *sim, node_mask_t machines)
{
	node_mask_t busy = 0;

	MASK_FOREACH (number, machines) {
		sim->nodes[number].stays_inactive = true;
		if (has_mirrors(sim, &sim->nodes[number]))
			busy |= mask_of(number);
	}
	if (is_overdue(sim))
		switch_off(sim, busy);
	return busy == 0;
}

static bool shut_down(struct sim *sim, node_mask_t machines)
{
	if (sim->changes.is_orderly && !deactivate(sim, machines))
		return false;
	switch_off(sim, machines);
	return true;
}

static void bring_spare(struct sim *sim, enum sim_cluster cluster, node_id_t id, bool is_clone)
{
	unsigned number = draw(sim, machines_of(sim, CLUSTER_SPARE));

	if (is_clone)
		machines_clone(sim, number, sim->changes.subject);
	else
		machines_install(sim, number);
	machines_enlist(sim, number, cluster, id);
	switch_on(sim, mask_of(number));
}

/* --- steps: waiting --- */

static bool await_write(struct sim *sim)
{
	for (unsigned number = 1; number <= sim->node_count; number++)
		if (sim->nodes[number].devices[0].served_ns > sim->changes.step_ns)
			return true;
	return is_overdue(sim);
}

static bool wait_briefly(struct sim *sim)
{
	return sim_chance(sim, 20);
}

/* A daemon that restarts meanwhile forgets what it has seen. */
static bool wait_long(struct sim *sim)
{
	unsigned number = (unsigned)sim_between(sim, 1, sim->node_count);

	if (sim->nodes[number].core != NULL && !sim->settling && sim_chance(sim, 10) &&
	    model_admits_stop(sim, "kill", mask_of(number), NULL)) {
		host_daemon_kill(sim, number);
		sim_plan(sim, SIM_DAEMON_START, number, sim_between(sim, 10 * MS, SECOND));
	}
	return sim->now_ns > sim->changes.step_ns + 8 * SECOND && sim_chance(sim, 5);
}

/* --- steps: one node --- */

static bool stop(struct sim *sim)
{
	return shut_down(sim, mask_of(sim->changes.subject)) &&
	       machines_is_forgotten(sim, sim->changes.subject);
}

static bool add(struct sim *sim)
{
	bring_spare(sim, CLUSTER_HOME, draw_free_id(sim, CLUSTER_HOME), sim_chance(sim, 30));
	return true;
}

static bool retire(struct sim *sim)
{
	switch_off(sim, mask_of(sim->changes.subject));
	machines_retire(sim, sim->changes.subject);
	return true;
}

static bool replace(struct sim *sim)
{
	bring_spare(sim, CLUSTER_HOME, subject(sim)->node_id, false);
	return true;
}

static bool start_clone(struct sim *sim)
{
	bring_spare(sim, CLUSTER_HOME, subject(sim)->node_id, true);
	return true;
}

static bool reinstall(struct sim *sim)
{
	machines_install(sim, sim->changes.subject);
	return true;
}

static bool renumber(struct sim *sim)
{
	node_id_t id = draw_free_id(sim, CLUSTER_HOME);

	machines_retire(sim, sim->changes.subject);
	machines_enlist(sim, sim->changes.subject, CLUSTER_HOME, id);
	return true;
}

static bool cut_off(struct sim *sim)
{
	subject(sim)->stays_off = true;
	sim->changes.exposed |= mask_of(sim->changes.subject);
	machines_cut_off(sim, sim->changes.subject);
	return true;
}

static bool reconnect(struct sim *sim)
{
	if (!sim->changes.is_orderly) {
		subject(sim)->misjudged_boot = subject(sim)->boot;
		host_die(sim, sim->changes.subject);
	}
	machines_reconnect(sim, sim->changes.subject);
	return true;
}

static bool activate_one(struct sim *sim)
{
	MASK_FOREACH (number, machines_of(sim, CLUSTER_HOME)) {
		switch_on(sim, mask_of(number));
		sim->nodes[number].stays_inactive = number != sim->changes.subject;
	}
	return true;
}

/* --- steps: clusters --- */

static bool deactivate_all(struct sim *sim)
{
	return deactivate(sim, machines_of(sim, CLUSTER_HOME));
}

static bool leave_disks(struct sim *sim)
{
	return sim->changes.is_orderly ? deactivate_all(sim) : shut_down(sim, machines_of(sim, CLUSTER_HOME));
}

static bool activate_all(struct sim *sim)
{
	switch_on(sim, machines_of(sim, CLUSTER_HOME));
	return true;
}

static bool start_guests(struct sim *sim)
{
	do
		bring_spare(sim, CLUSTER_OTHER, draw_free_id(sim, CLUSTER_OTHER), false);
	while (machines_of(sim, CLUSTER_SPARE) != 0 && sim_chance(sim, 30));
	return true;
}

static bool remove_guests(struct sim *sim)
{
	if (!shut_down(sim, machines_of(sim, CLUSTER_OTHER)))
		return false;
	MASK_FOREACH (number, machines_of(sim, CLUSTER_OTHER))
		machines_retire(sim, number);
	return true;
}

/* The other cluster finds the mirrors in use, or both will start at the same moment. */
static bool share_disks(struct sim *sim)
{
	if (sim->changes.is_orderly && !deactivate_all(sim))
		return false;
	sim->changes.exposed = EVERY_NODE;
	(void)start_guests(sim);
	MASK_FOREACH (number, machines_of(sim, CLUSTER_OTHER))
		sim->nodes[number].stays_inactive = true;
	return true;
}

static bool activate_both(struct sim *sim)
{
	if (sim->now_ns < sim->changes.step_ns + 4 * SECOND)
		return false;
	MASK_FOREACH (number, machines_of(sim, CLUSTER_HOME) | machines_of(sim, CLUSTER_OTHER)) {
		if (sim->nodes[number].stays_inactive) {
			sim->nodes[number].devices[0].closed = false;
			(void)admin_command(sim, number, 0,
					    (struct control_request){.type = CONTROL_ACTIVATE});
		}
		switch_on(sim, mask_of(number));
	}
	return true;
}

/* --- steps: disks --- */

static bool lose_leg(struct sim *sim)
{
	const struct sim_disk *disk = truth_disk(sim, 0, truth_random_leg(sim, 0));

	if (disk != NULL && model_admits_stop(sim, "disk", EVERY_NODE, disk)) {
		sim->changes.lost_disks = 1U << disk->number;
		fault_disk(sim, disk->number, EVERY_NODE);
	}
	return true;
}

static bool maybe_lose_leg(struct sim *sim)
{
	return sim_chance(sim, 40) || lose_leg(sim);
}

/* The command needs the vote of every writer, and leaves the heartbeats alone. */
static bool maybe_fail_leg(struct sim *sim)
{
	node_mask_t machines = machines_of(sim, CLUSTER_HOME);

	if (machines != 0 && sim_chance(sim, 40) && model_admits_stop(sim, "fail", 0, NULL))
		admin_change(sim, draw(sim, machines), 0, (unsigned)sim_below(sim, truth_leg_count(sim, 0)),
			     LEG_OUT);
	return true;
}

/* Only the lost disk returns, which may be outdated by now. */
static bool swap_disks(struct sim *sim)
{
	if (sim->changes.lost_disks == 0)
		return true;
	for (unsigned disk = 1; disk <= sim->mirror_disks; disk++) {
		sim->changes.lost_disks ^= 1U << disk;
		fault_disk(sim, disk, (sim->changes.lost_disks >> disk & 1) != 0 ? EVERY_NODE : 0);
	}
	return true;
}

/* --- the course --- */

const char *const CHANGE_NAMES[CHANGE_KINDS] = {"add",	    "remove", "replace",  "reinstall",
						"renumber", "usurp",  "clone",	  "verdict",
						"move",	    "share",  "lose-site"};

/* In the order of the names. */
static const struct {
	unsigned nodes, spares; /* that it needs */
	bool (*steps[STEPS_MAX])(struct sim *sim);
} KINDS[CHANGE_KINDS] = {
    {1, 1, {add}},
    {2, 0, {stop, wait_briefly, retire}},
    {1, 1, {stop, wait_briefly, replace}},
    {1, 0, {stop, wait_briefly, reinstall}},
    {1, 1, {stop, wait_briefly, renumber}},
    {1, 1, {cut_off, wait_briefly, replace, wait_briefly, maybe_fail_leg, wait_long, retire}},
    {1, 1, {cut_off, wait_briefly, start_clone, wait_briefly, maybe_fail_leg, wait_long, retire}},
    {2, 0, {cut_off, wait_briefly, maybe_fail_leg, wait_long, reconnect}},
    {1,
     1,
     {leave_disks, start_guests, await_write, maybe_lose_leg, wait_briefly, await_write, remove_guests,
      swap_disks, activate_all, await_write}},
    {1, 1, {share_disks, activate_both, wait_briefly, maybe_fail_leg, wait_long, remove_guests}},
    {2,
     0,
     {deactivate_all, lose_leg, activate_one, await_write, wait_briefly, retire, swap_disks, activate_all,
      await_write}},
};

/* A change that is still refused when the other faults have ended is dropped. */
static bool is_admitted(struct sim *sim)
{
	struct changes *changes = &sim->changes;
	bool (*first)(struct sim *) = KINDS[changes->kind].steps[0];

	if (first == cut_off || first == share_disks
		? model_awaits_lie(sim, FAULT_MISTAKE, changes->subject, NULL)
		: model_admits_stop(sim, CHANGE_NAMES[changes->kind], mask_of(changes->subject), NULL))
		return true;
	changes->remaining -= sim->settling && sim_chance(sim, 10);
	return false;
}

/* Two machines then run with one node ID, which only the promise about data covers. */
static bool duplicates_node(unsigned kind)
{
	bool (*const *steps)(struct sim *) = KINDS[kind].steps;

	return steps[0] == share_disks ||
	       (steps[0] == cut_off && (steps[2] == replace || steps[2] == start_clone));
}

static bool begin(struct sim *sim)
{
	struct changes *changes = &sim->changes;
	node_mask_t nodes = machines_of(sim, CLUSTER_HOME), spares = machines_of(sim, CLUSTER_SPARE),
		    kinds = 0;

	MASK_FOREACH (number, spares)
		if (!machines_is_forgotten(sim, number))
			return false;
	if (!await_write(sim) || !wait_briefly(sim))
		return false;
	MASK_FOREACH (kind, sim->options.changes)
		if (mask_count(nodes) >= KINDS[kind].nodes && mask_count(spares) >= KINDS[kind].spares &&
		    !(sim->options.scope == SCOPE_TWO_FAULTS && duplicates_node(kind)))
			kinds |= mask_of(kind);
	if (kinds == 0) {
		changes->remaining = 0;
		return false;
	}
	changes->kind = draw(sim, kinds);
	changes->subject = draw(sim, nodes);
	if (!is_admitted(sim))
		return false;
	sim_trace(sim, changes->subject, "machine: the change `%s` begins", CHANGE_NAMES[changes->kind]);
	return true;
}

static void end(struct sim *sim)
{
	sim_trace(sim, 0, "machine: the change ends");
	MASK_FOREACH (disk, sim->changes.lost_disks)
		fault_disk(sim, disk, 0);
	(void)activate_all(sim);
	/* A false verdict may still be on its way to a daemon, but only for a machine that was cut off. */
	sim->changes.exposed = 0;
	MASK_FOREACH (number, machines_of(sim, CLUSTER_HOME))
		if (sim->nodes[number].cut_off_ns != 0)
			sim->changes.exposed |= mask_of(number);
	sim->changes.lost_disks = sim->changes.step = 0;
	sim->changes.remaining--;
	if (sim->settle_until_ns < sim->now_ns + SETTLE_NS)
		sim->settle_until_ns = sim->now_ns + SETTLE_NS;
}

static void step_clocks(struct sim *sim)
{
	for (unsigned number = 1; number <= sim->node_count; number++)
		if (sim_chance(sim, 20))
			sim->nodes[number].clock_skew_s = ((int64_t)sim_below(sim, 3) - 1) * DAY_S;
}

void changes_start(struct sim *sim)
{
	sim->changes.remaining = sim_chance(sim, 60) ? 1 : (unsigned)sim_between(sim, 2, 3);
	sim->changes.sets_start_after = sim_chance(sim, 70);
	if (sim_chance(sim, 30))
		group_use_program(sim);
	step_clocks(sim);
	sim_plan(sim, SIM_CHANGE, 0, SECOND);
}

void changes_event(struct sim *sim)
{
	struct changes *changes = &sim->changes;

	while (changes->remaining > 0 &&
	       (changes->step == 0 ? begin(sim) : KINDS[changes->kind].steps[changes->step - 1](sim))) {
		changes->step_ns = sim->now_ns;
		changes->is_orderly = sim_chance(sim, 50);
		request_rate_note_change(sim, 0);
		step_clocks(sim);
		if (KINDS[changes->kind].steps[changes->step++] == NULL)
			end(sim);
	}
	if (changes->remaining > 0)
		sim_plan(sim, SIM_CHANGE, 0, sim_between(sim, POLL_NS / 2, 3 * POLL_NS / 2));
}
