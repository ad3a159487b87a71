/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The rules of daemon/core/managed/dm, in situations that take several overlapping faults to reach. Each case activates a mirror with
 * three legs, sets the facts that the rule depends on, and calls the module itself. The cluster does not run after that.
 */
#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <syslog.h>

#include "daemon/core/managed/discovery/degraded.h"
#include "daemon/core/managed/node/internal.h"
#include "daemon/core/managed/metadata/change.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/voted_legs.h"
#include "tests/scenarios/small_cluster.h"
#include "daemon/core/timers.h"
#include "tests/unit/runner.h"

#define LISTED	     3
#define TEXT_BYTES   64
#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

enum { L0 = 1, L1 = 2, L2 = 4 };

/* Legs are written as letters: good, building, out, or e for an error table. A capital means that the leg is suspended. */
struct situation {
	const char *expect;
	const char *legs;   /* in the superblock; NULL: all are good */
	const char *tables; /* in the kernel; NULL: the same */
	unsigned source;    /* in the superblock; the tables have leg 0 */
	enum { LIVE, ABSENT, UNVERIFIED, SUSPENDED, REMOVED } devices;
	leg_set_t dead, closed, unchecked, rejected; /* disks */
	leg_set_t failing, demoting, promoting;	     /* the proposal */
	leg_set_t given_up, unproven;		     /* the voted legs */
	enum { NO_VOTE, EARLIER_VOTE, ACKNOWLEDGED } vote;
	enum { NOBODY, LEADS, LEADS_DEGRADED, WAITS_TO_LEAD } peer;
	leg_set_t peer_keeps; /* in a later ballot */
	unsigned failures;    /* of earlier plans */
	unsigned refusals;    /* of the plans for this situation */
	bool stops, degraded, reconnects, unspread, stale_top, routed;
	bool inherited, was_suspended, reloaded;
};

struct bench {
	struct small_cluster *cluster;
	struct context *context;
	struct devices devices;
	struct mirror_reports reports;
	const struct mirror_reports *real_reports;
	struct report peer;
};

static enum leg_state state_of(char letter)
{
	if (tolower(letter) == 'g')
		return LEG_GOOD;
	return tolower(letter) == 'b' ? LEG_BUILDING : LEG_OUT;
}

static void set_leg(struct bench *bench, const struct situation *given, unsigned leg)
{
	const char *legs = given->legs != NULL ? given->legs : "ggg";
	const char *tables = given->tables != NULL ? given->tables : legs;
	struct table_plan *applied = &bench->devices.applied;
	struct context *context = bench->context;

	context->superblock.legs[leg].state = state_of(legs[leg]);
	applied->legs[leg].state = state_of(tables[leg]);
	applied->legs[leg].suspended = isupper(tables[leg]);
	if (applied->legs[leg].state == LEG_OUT)
		applied->legs[leg].major = applied->legs[leg].minor = 0;
	if (leg_set_has(given->dead, leg))
		disks_fail(context, leg, "a read failed");
	if (leg_set_has(given->closed, leg))
		disks_close_leg(context, leg);
	if (leg_set_has(given->unchecked, leg))
		disks_require_check(context, leg);
	if (leg_set_has(given->rejected, leg))
		disks_reject(context, leg, DISK_STALE);
}

static void propose(struct superblock *superblock, leg_set_t legs, enum leg_state state)
{
	if (legs == 0)
		return;
	superblock->proposal = (struct leg_change){.wanted = true,
						   .leg = leg_set_first(legs),
						   .others = legs & (legs - 1),
						   .state = state};
	superblock->generation = generation_of_ballot(superblock->generation, 3,
						      superblock_kept(superblock, &superblock->proposal), 2);
}

static void set_ballots(struct bench *bench, const struct situation *given)
{
	struct context *context = bench->context;
	struct superblock *superblock = &context->superblock;

	superblock->generation += given->unspread ? GENERATION_EPOCH : 0;
	propose(superblock, given->failing, LEG_OUT);
	propose(superblock, given->demoting, LEG_BUILDING);
	propose(superblock, given->promoting, LEG_GOOD);
	context->change->proposal_ns = context->host->now_ns;
	if (given->vote != NO_VOTE)
		context->slot->header.vote = superblock->generation -
					     (given->vote == EARLIER_VOTE ? 2 * GENERATION_ROUND : 0);
	voted_legs_vote(context, ALL_LEGS & ~given->given_up);
	voted_legs_inherit(context, ALL_LEGS & ~given->unproven);

	bench->real_reports = context->reports;
	context->reports = &bench->reports;
	bench->reports.nodes[1] = &bench->peer;
	if (given->peer != NOBODY)
		bench->reports.by_role[given->peer == WAITS_TO_LEAD ? MEMBER_STOPPED_CAN_LEAD
								    : MEMBER_CAN_LEAD] = node_bit(2);
	bench->peer.record.generation = superblock->generation;
	if (given->peer_keeps != 0)
		bench->peer.record.generation = generation_of_ballot(superblock->generation,
								     given->peer == LEADS_DEGRADED ? 4 : 5,
								     given->peer_keeps, 2);
}

static void set_devices(struct bench *bench, const struct situation *given)
{
	static const enum devices_state STATES[] = {DEVICES_LIVE, DEVICES_NONE, DEVICES_UNVERIFIED,
						    DEVICES_SUSPENDED, DEVICES_REMOVED};
	struct devices *devices = &bench->devices;

	bench->context->devices.now = STATES[given->devices];
	devices->applied.suspended = given->devices == SUSPENDED;
	if (given->devices != LIVE && given->devices != SUSPENDED)
		devices->applied = (struct table_plan){.remove = given->devices == REMOVED};
	devices->reload = given->devices == UNVERIFIED;
	devices->reloaded_ns = given->reloaded ? bench->context->host->now_ns : 0;
	devices->failures = given->failures;
	devices->error = given->failures > 0 ? -ENXIO : 0;
	top_init(&devices->top, bench->context, &devices->applied, false);
	top_plan_succeeded(&devices->top, &(struct table_plan){.standby = false});
	top_adopt_legs(&devices->top);
	if (given->stale_top)
		top_invalidate(&devices->top);
	if (given->routed)
		region_set_add(&devices->shortcut->routed.regions, 5);
}

static void plan_ends(struct bench *bench, int error)
{
	devices_applied(&bench->devices, &(struct event){.tables = {.error = error, .text = "refused"}});
	bench->context->host->now_ns += CORE_NS_PER_S;
}

static void bench_init(struct bench *bench, const struct situation *given)
{
	const struct cluster_shape shape = {.nodes = 1,
					    .mirrors = 1,
					    .legs = LISTED,
					    .regions = CLUSTER_REGIONS,
					    .clean = true,
					    .has_shortcut = true};
	struct context *context;

	*bench = (struct bench){.cluster = cluster_new_of(&shape)};
	activate(bench->cluster, 1);
	bench->devices = *mirror_devices(LIST_FIRST(&core_of(bench->cluster, 1)->mirrors));
	context = bench->context = bench->devices.context;
	for (unsigned leg = 0; leg < LISTED; leg++)
		set_leg(bench, given, leg);
	context->superblock.source = given->source;
	context->phase = given->stops ? PHASE_HOLDING : PHASE_ACTIVE;
	context->inherited = given->inherited;
	context->was_suspended = given->was_suspended;
	context->degraded->consent = given->degraded ? CONSENT_COMMAND : CONSENT_NONE;
	context->slot->header.reconnect_open = given->reconnects;
	context->peers->reconnecting = given->reconnects ? node_bit(1) : 0;
	set_ballots(bench, given);
	set_devices(bench, given);
	effects_clear(&context->host->effects);
	for (unsigned i = 0; i < given->refusals; i++) {
		assert_true(devices_advance(&bench->devices));
		plan_ends(bench, -ENXIO);
	}
}

static void bench_fini(struct bench *bench)
{
	bench->context->reports = bench->real_reports;
	cluster_free(bench->cluster);
}

/* --- the next task of the table helper --- */

static char letter_of(const struct table_plan *plan, unsigned leg)
{
	const char *name = table_plan_fails_io(plan, leg) ? "error" : leg_state_name(plan->legs[leg].state);

	if (plan->legs[leg].state == LEG_OUT)
		assert_true(plan->legs[leg].major == 0 && plan->legs[leg].minor == 0);
	return (char)(plan->legs[leg].suspended ? toupper(*name) : *name);
}

/* A plan is described by what it does to the mirror ("postpone": it keeps the table, but owes a reload), its legs and its source. */
static const char *next_task(struct devices *devices, char buffer[TEXT_BYTES])
{
	bool has_begun = devices_advance(devices);
	const struct table_plan *plan = devices_applying(devices);
	const char *verb;

	assert_int_equal(has_begun, plan != NULL || shortcut_is_busy(devices->shortcut));
	assert_int_equal(devices_stopping_since_ns(devices) != NEVER_NS, plan != NULL && plan->stop);
	if (plan == NULL)
		return has_begun ? "route" : "wait";
	if (plan->stop || plan->restack_s > 0)
		return plan->stop ? "freeze" : "restack";
	if (plan->suspended || plan->replace)
		verb = plan->suspended ? "suspend" : "reload";
	else
		verb = devices_reload_is_pending(devices) ? "postpone" : "keep";
	(void)snprintf(buffer, TEXT_BYTES, "%s %c%c%c %u", verb, letter_of(plan, 0), letter_of(plan, 1),
		       letter_of(plan, 2), plan->source);
	return buffer;
}

static void assert_tasks(const struct situation *cases, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		char buffer[TEXT_BYTES];
		struct bench bench;
		const char *task;

		bench_init(&bench, &cases[i]);
		task = next_task(&bench.devices, buffer);
		bench_fini(&bench);
		if (strcmp(task, cases[i].expect) != 0)
			fail_msg("case %zu: \"%s\" instead of \"%s\"", i, task, cases[i].expect);
	}
}

/* LEG-CHANGES 6.1 */
TEST(stopping_node_reads_no_leg_that_others_may_have_left)
{
	static const struct situation CASES[] = {
	    {"suspend ggg 0", .stops = true},
	    {"wait", .stops = true, .devices = ABSENT},
	    /* No leg can have changed without its vote. */
	    {"suspend ggg 0", .stops = true, .failing = L0},
	    {"suspend ggg 0", .stops = true, .failing = L0, .dead = L1 | L2},
	    /* It has voted, or may have. */
	    {"freeze", .stops = true, .failing = L0, .vote = ACKNOWLEDGED, .given_up = L0},
	    {"freeze", .stops = true, .failing = L0, .vote = ACKNOWLEDGED, .given_up = L0, .dead = L1 | L2},
	    {"freeze", .stops = true, .failing = L2, .vote = EARLIER_VOTE, .given_up = L0},
	    {"freeze", .stops = true, .failing = L0, .unproven = L0},
	    {"freeze", .stops = true, .failing = L0, .given_up = L0, .peer = LEADS, .degraded = true},
	    {"freeze", .stops = true, .failing = L0, .given_up = L0, .peer = LEADS, .peer_keeps = L1},
	    {"freeze", .stops = true, .failing = L0, .given_up = L0, .peer = LEADS_DEGRADED,
	     .peer_keeps = L0},
	    /* Nobody writes without the leg. */
	    {"suspend ggg 0", .stops = true, .failing = L0, .given_up = L0, .peer = LEADS, .peer_keeps = L0},
	    {"suspend ggg 0", .stops = true, .failing = L0, .given_up = L0, .peer = WAITS_TO_LEAD},
	    {"suspend ggg 0", .stops = true, .failing = L0, .given_up = L0, .degraded = true},
	    {"suspend ggg 0", .stops = true, .demoting = L1, .vote = ACKNOWLEDGED},
	};

	assert_tasks(CASES, COUNT(CASES));
}

/* LEG-CHANGES 6.1 */
TEST(dead_disk_keeps_its_table_unless_the_node_may_have_voted)
{
	static const struct situation CASES[] = {
	    {"suspend Ggg 1", .stops = true, .dead = L0, .failures = 1},
	    {"suspend ggG 1", .stops = true, .dead = L2, .failures = 1, .source = 1},
	    {"suspend ggo 0", .stops = true, .dead = L2, .failures = 1, .legs = "ggb"},
	    {"freeze", .stops = true, .dead = L0, .failures = 1, .failing = L0, .vote = EARLIER_VOTE},
	    {"freeze", .stops = true, .dead = L0, .failures = 1, .failing = L0, .unproven = L0},
	};

	assert_tasks(CASES, COUNT(CASES));
}

/* LEG-CHANGES 6.2 */
TEST(node_freezes_only_if_it_cannot_drain)
{
	static const struct situation CASES[] = {
	    {"freeze", .stops = true, .closed = L1},
	    {"freeze", .stops = true, .unchecked = L1},
	    {"freeze", .stops = true, .refusals = 2},
	    {"suspend ggg 0", .stops = true, .refusals = 1},
	    {"suspend ggg 0", .stops = true, .failures = 2},
	    {"freeze", .stops = true, .inherited = true, .dead = L1},
	    {"suspend ggg 0", .stops = true, .inherited = true},
	    {"suspend ggg 0", .stops = true, .inherited = true, .dead = L1, .reloaded = true},
	    {"suspend ggg 0", .stops = true, .inherited = true, .dead = L1, .was_suspended = true},
	    {"freeze", .failing = L1, .refusals = 2},
	    {"postpone gGg 0", .failing = L1, .failures = 2, .devices = UNVERIFIED},
	};

	assert_tasks(CASES, COUNT(CASES));
}

/* HEARTBEAT, and LEG-CHANGES 6.1 */
TEST(no_io_reaches_a_rejected_disk)
{
	static const struct situation CASES[] = {
	    {"keep gGg 0", .rejected = L1},
	    {"keep GgB 0", .rejected = L0, .legs = "ggb"},
	    {"keep Gbo 0", .rejected = L0, .legs = "gbo"},
	    {"keep gGb 0", .rejected = L1, .legs = "ggb"},
	    {"wait", .rejected = L1, .devices = ABSENT},
	    {"wait", .rejected = L1, .devices = SUSPENDED},
	    {"suspend geg 0", .rejected = L1, .stops = true},
	    {"suspend egg 1", .rejected = L0, .stops = true},
	    {"suspend geg 0", .rejected = L1, .stops = true, .reconnects = true},
	    {"freeze", .rejected = L0, .stops = true, .reconnects = true},
	    {"freeze", .rejected = L0 | L1 | L2, .stops = true},
	    /* The tables must not change before the disks show the epoch. */
	    {"keep gGG 0", .unspread = true, .rejected = L1, .tables = "ggG"},
	    {"keep GGO 0", .unspread = true, .rejected = L0, .tables = "gGo", .legs = "ggo"},
	    {"wait", .unspread = true, .rejected = L2, .tables = "gGo", .legs = "ggb"},
	    {"wait", .unspread = true, .rejected = L1, .devices = SUSPENDED},
	    {"wait", .unspread = true, .rejected = L1, .devices = REMOVED},
	};

	assert_tasks(CASES, COUNT(CASES));
}

/* Hazards K2, K5 and K9 */
TEST(leg_change_suspends_the_legs_that_it_does_not_keep)
{
	static const struct situation CASES[] = {
	    {"keep GgB 0", .legs = "ggb", .failing = L0},
	    {"keep gBO 0", .legs = "gbo", .promoting = L1, .unproven = L0},
	    {"wait", .failing = L1, .vote = ACKNOWLEDGED, .devices = UNVERIFIED},
	    /* The source stays during a log reconnect. */
	    {"wait", .legs = "ggb", .failing = L0, .reconnects = true},
	    {"keep ggB 0", .legs = "ggb", .failing = L0, .reconnects = true, .vote = EARLIER_VOTE},
	};

	assert_tasks(CASES, COUNT(CASES));
}

/* Hazards K5 and K9 */
TEST(mirror_is_reloaded_for_other_legs_once_none_stays_suspended)
{
	static const struct situation CASES[] = {
	    {"wait", .legs = "ggo"},
	    {"reload ggo 0", .tables = "ggG", .legs = "ggo"},
	    {"reload ggg 1", .source = 1},
	    {"postpone gGg 0", .tables = "gGb", .failing = L1},
	    {"postpone gGg 2", .tables = "gGg", .failing = L1, .source = 2},
	};

	assert_tasks(CASES, COUNT(CASES));
}

/* Hazard S6 */
TEST(promotion_resumes_only_usable_legs_for_a_restack)
{
	static const struct situation CASES[] = {
	    {"restack", .stale_top = true, .promoting = L2, .legs = "gob"},
	    {"keep gob 0", .stale_top = true, .promoting = L2, .legs = "gOB"},
	    {"keep gOb 0", .stale_top = true, .promoting = L2, .legs = "gOB", .vote = EARLIER_VOTE},
	    {"wait", .stale_top = true, .promoting = L2, .legs = "ggB", .closed = L2},
	    {"wait", .stale_top = true, .promoting = L2, .legs = "ggB", .unchecked = L2},
	    {"wait", .stale_top = true, .promoting = L2, .legs = "ggB", .rejected = L2},
	    {"keep gGg 0", .stale_top = true, .failing = L1},
	};

	assert_tasks(CASES, COUNT(CASES));
}

/* Hazard S4 */
TEST(route_is_left_alone_while_writes_may_wait)
{
	static const struct situation CASES[] = {
	    {"route", .routed = true},
	    {"wait", .routed = true, .reconnects = true},
	    {"wait", .routed = true, .dead = L1},
	    {"wait", .routed = true, .failing = L1, .tables = "gGg"},
	    {"wait", .routed = true, .stops = true, .devices = SUSPENDED},
	};

	assert_tasks(CASES, COUNT(CASES));
}

TEST(inherited_devices_are_removed_only_after_their_stop)
{
	struct bench bench;

	bench_init(&bench, &(struct situation){.devices = UNVERIFIED});
	bench.context->phase = PHASE_LOADING;
	bench.devices.stop = STOP_NOT_NEEDED;
	devices_stop_inherited(&bench.devices);
	assert_false(devices_are_stopped(&bench.devices));
	assert_false(devices_remove_inherited(&bench.devices));
	assert_true(devices_advance(&bench.devices));
	plan_ends(&bench, 0);
	assert_true(devices_are_stopped(&bench.devices));
	assert_true(devices_remove_inherited(&bench.devices));
	assert_false(devices_remove_inherited(&bench.devices));
	bench_fini(&bench);
}

TEST(refused_removal_causes_no_reload)
{
	struct bench bench;

	bench_init(&bench, &(struct situation){0});
	bench.context->phase = PHASE_REMOVING;
	assert_true(devices_advance(&bench.devices));
	plan_ends(&bench, -EBUSY);
	devices_cancel_removal(&bench.devices);
	bench.context->phase = PHASE_ACTIVE;
	assert_true(devices_are_current(&bench.devices));
	bench_fini(&bench);
}

TEST(devices_of_a_late_helper_exist_with_unknown_tables)
{
	struct bench bench;

	bench_init(&bench, &(struct situation){.devices = ABSENT});
	devices_appeared(&bench.devices);
	assert_false(devices_are_quiesced(&bench.devices));
	assert_false(devices_map_only_members(&bench.devices));
	bench_fini(&bench);
}

/* --- what the devices use --- */

/* A daemon that stops waits for the end of local reads, and a new use of a disk for the end of its tables. */
TEST(removed_devices_use_no_disk)
{
	struct bench bench;

	bench_init(&bench, &(struct situation){0});
	devices_prefer(&bench.devices, L1);
	assert_true(devices_advance(&bench.devices));
	plan_ends(&bench, 0);
	assert_int_equal(devices_preferred(&bench.devices), L1);
	bench.context->phase = PHASE_REMOVING;
	assert_true(devices_advance(&bench.devices));
	assert_true(devices_map_only_members(&bench.devices));
	plan_ends(&bench, 0);
	assert_int_equal(devices_preferred(&bench.devices), 0);
	bench_fini(&bench);
}

TEST(former_disk_counts_as_mapped_in_a_live_table_and_in_the_next)
{
	enum { MAJOR, MINOR, IDENTITY, STATE, CHANGES };

	for (unsigned i = 0; i < 2 * CHANGES; i++) {
		bool is_loading = i >= CHANGES;
		struct bench bench;

		bench_init(&bench, &(struct situation){.devices = is_loading ? ABSENT : LIVE});
		assert_int_equal(devices_advance(&bench.devices), is_loading);
		assert_true(devices_map_only_members(&bench.devices));
		switch (i % CHANGES) {
		case MAJOR: bench.context->disks->legs[1].major++; break;
		case MINOR: bench.context->disks->legs[1].minor++; break;
		case IDENTITY: bench.context->superblock.legs[1].disk.bytes[0]++; break;
		default: bench.context->superblock.legs[1].state = LEG_OUT; break;
		}
		assert_false(devices_map_only_members(&bench.devices));
		bench_fini(&bench);
	}
}

/* The kind of damage tells what it was asked to compare. */
static struct device_damage find_damage(const struct table_plan *plan)
{
	assert_string_equal(plan->name, MIRROR);
	return (struct device_damage){.kind = plan->size_bytes != 0 ? DAMAGE_TABLE : DAMAGE_REMOVED};
}

TEST(tables_are_inspected_only_while_they_are_known)
{
	static const struct event SUCCESS = {.type = EVENT_TABLES},
				  FAILURE = {.type = EVENT_TABLES, .tables.error = -EIO};
	static const struct {
		enum damage_kind before, after;
		const struct event *result;
		struct situation given;
		bool reloads;
	} CASES[] = {
	    {DAMAGE_NONE, DAMAGE_TABLE, .given.devices = LIVE},
	    {DAMAGE_NODE, DAMAGE_NONE, .given.devices = ABSENT},
	    {DAMAGE_NODE, DAMAGE_NONE, .given.stops = true},
	    {DAMAGE_NONE, DAMAGE_REMOVED, .given.devices = UNVERIFIED},
	    {DAMAGE_NONE, DAMAGE_REMOVED, .reloads = true},
	    {DAMAGE_NODE, DAMAGE_NODE, &FAILURE, .reloads = true},
	    {DAMAGE_NODE, DAMAGE_TABLE, &SUCCESS, .reloads = true},
	};

	for (size_t i = 0; i < COUNT(CASES); i++) {
		struct bench bench;

		bench_init(&bench, &CASES[i].given);
		bench.devices.damage.kind = CASES[i].before;
		if (CASES[i].reloads) {
			devices_restore(&bench.devices);
			assert_true(devices_advance(&bench.devices));
		}
		devices_inspect(&bench.devices, CASES[i].result, find_damage);
		assert_int_equal(bench.devices.damage.kind, CASES[i].after);
		bench_fini(&bench);
	}
}

/* --- log reconnects (hazard K2) --- */

TEST(reconnect_overtakes_a_leg_failure_only_if_it_blocks_the_helper)
{
	static const struct {
		bool begins, helper_runs;
		unsigned waited_s;
		struct situation given;
	} CASES[] = {
	    {true, true, 2, {.closed = L1, .failing = L1}},
	    {false, false, 2, {.closed = L1, .failing = L1}},
	    {false, true, 1, {.closed = L1, .failing = L1}},
	    {false, true, 2, {.closed = L1}},
	    {false, true, 2, {.closed = L1, .demoting = L1}},
	    {false, true, 2, {.closed = L0 | L2, .failing = L1}},
	};

	for (size_t i = 0; i < COUNT(CASES); i++) {
		uint64_t version = 0;
		struct bench bench;

		bench_init(&bench, &CASES[i].given);
		bench.context->host->now_ns += CASES[i].waited_s * CORE_NS_PER_S;
		/* No disk gets the flag, so the kernel gets no reply, however often the request is examined. */
		for (unsigned step = 0; step < 2; step++)
			assert_false(reconnect_begin(bench.devices.reconnect,
						     tables_inherited(bench.devices.tables),
						     CASES[i].helper_runs, &version));
		assert_int_equal(slot_header(bench.context->slot)->reconnect_open, CASES[i].begins);
		bench_fini(&bench);
	}
}

TEST(repeated_reconnect_needs_no_disk_while_a_helper_runs)
{
	struct table *table;
	uint64_t version = 0;
	struct bench bench;

	bench_init(&bench, &(struct situation){.reconnects = true, .dead = L0});
	table = tables_inherited(bench.devices.tables);
	reconnect_load(bench.devices.reconnect);
	table_reconnect_begin(table);
	assert_false(reconnect_begin(bench.devices.reconnect, table, false, &version));
	assert_true(reconnect_begin(bench.devices.reconnect, table, true, &version));
	/* One RESUME follows each reply. */
	assert_false(table_reconnect_resume(table));
	assert_true(table_reconnect_resume(table));
	bench_fini(&bench);
}

TEST(doubts_leave_a_slot_alone_that_has_not_been_read)
{
	struct bench bench;
	uint64_t version;

	bench_init(&bench, &(struct situation){.devices = UNVERIFIED});
	bench.context->phase = PHASE_ABANDONING;
	version = bench.context->slot->version;
	reconnect_distrust(bench.devices.reconnect);
	reconnect_suspect(bench.devices.reconnect);
	reconnect_table_ended(bench.devices.reconnect, true);
	assert_int_equal(bench.context->slot->version, version);
	bench_fini(&bench);
}

TEST(oldest_reconnect_counts_until_its_luid_is_reused)
{
	struct tables *tables;
	struct bench bench;
	uint64_t begun_ns;

	bench_init(&bench, &(struct situation){.reconnects = true});
	tables = bench.devices.tables;
	begun_ns = bench.context->host->now_ns;
	tables_construct(tables, 1, CLUSTER_REGIONS);
	table_reconnect_begin(tables_find(tables, 1));
	bench.context->host->now_ns++;
	table_reconnect_begin(tables_find(tables, table_of(bench.cluster, 1)));
	assert_int_equal(tables_reconnected_ns(tables), begun_ns);
	tables_construct(tables, 1, CLUSTER_REGIONS);
	assert_int_equal(tables_reconnected_ns(tables), begun_ns + 1);
	bench_fini(&bench);
}

TEST(suspicion_ends_with_a_later_reload_or_a_removal)
{
	for (int is_removed = 0; is_removed <= 1; is_removed++) {
		struct reconnect *reconnect;
		struct bench bench;

		bench_init(&bench, &(struct situation){0});
		reconnect = bench.devices.reconnect;
		reconnect_reload_begins(reconnect);
		reconnect_suspect(reconnect);
		reconnect_table_ended(reconnect, false);
		assert_true(reconnect_is_suspected(reconnect));
		/* The leader of a rebuild takes the regions over. */
		region_set_clear(&bench.context->slot->resync_bits);
		if (!is_removed)
			reconnect_reload_begins(reconnect);
		reconnect_table_ended(reconnect, is_removed);
		assert_false(reconnect_is_suspected(reconnect));
		assert_int_equal(region_set_count(slot_resync_bits(bench.context->slot)), CLUSTER_REGIONS);
		assert_false(reconnect_distrust_is_stored(reconnect));
		bench_fini(&bench);
	}
}

/* --- the write shortcut --- */

static void route_helper_ends(struct bench *bench, int error)
{
	assert_true(devices_advance(&bench->devices));
	shortcut_helper_ended(bench->devices.shortcut,
			      &(struct event){.tables = {.error = error, .text = "refused"}});
	bench->context->host->now_ns += 10 * CORE_NS_PER_S;
}

/* Hazard W3 */
TEST(route_is_withdrawn_if_its_helper_reports_no_status)
{
	char buffer[TEXT_BYTES];
	struct bench bench;

	bench_init(&bench, &(struct situation){.routed = true});
	route_helper_ends(&bench, 0);
	assert_string_equal(next_task(&bench.devices, buffer), "reload ggg 0");
	bench_fini(&bench);
}

/* --- status --- */

TEST(mirror_is_not_taken_for_suspended_without_a_helper)
{
	struct io_health health;
	struct bench bench;

	bench_init(&bench, &(struct situation){0});
	health = (struct io_health){.context = bench.context, .devices = &bench.devices};
	io_health_note_requeue(&health, true);
	(void)io_health_sample(&health, bench.context->host->now_ns, &(struct io_sample){.mirror.open = true},
			       false);
	assert_false(io_health_is_suspended(&health));
	bench_fini(&bench);
}

static void reload_under(struct bench *bench, struct io_health *health, int error)
{
	devices_reload(&bench->devices, false);
	assert_true(devices_advance(&bench->devices));
	io_health_note_requeue(health, true);
	io_health_plan_ends(health, error);
	devices_applied(&bench->devices, &(struct event){.tables = {.error = error, .text = "refused"}});
}

/* Returns the reported wait of a device that has a write in flight for 6 s before a reload, and for 6 s after it. */
static uint64_t wait_across_reload_ns(const struct situation *given, bool requests_wait, int error)
{
	struct io_sample busy = {.mirror.queues[IO_WRITES].in_flight = 1};
	struct io_health health;
	struct bench bench;
	uint64_t wait_ns;

	bench_init(&bench, given);
	health = (struct io_health){.context = bench.context, .devices = &bench.devices};
	for (unsigned sample = 1; sample <= 24; sample++) {
		bench.context->host->now_ns += CORE_NS_PER_S / 2;
		(void)io_health_sample(&health, bench.context->host->now_ns, &busy, requests_wait);
		if (sample != 12)
			continue;
		reload_under(&bench, &health, error);
		busy.mirror.queues[IO_WRITES].requests++;
	}
	wait_ns = io_wait_ns(&health.mirror);
	bench_fini(&bench);
	return wait_ns;
}

TEST(reload_ends_only_the_waits_of_requests_that_had_reached_the_legs)
{
	assert_true(wait_across_reload_ns(&(struct situation){0}, false, 0) < IO_OUTAGE_NS);
	assert_true(wait_across_reload_ns(&(struct situation){0}, true, 0) >= IO_OUTAGE_NS);
	assert_true(wait_across_reload_ns(&(struct situation){0}, false, -ENXIO) >= IO_OUTAGE_NS);
	assert_true(wait_across_reload_ns(&(struct situation){.dead = L1}, false, 0) >= IO_OUTAGE_NS);
}

/* The write waits for the log, but has not repeated its request yet when the sample after each reload is taken. */
TEST(reloads_do_not_end_the_wait_of_a_write_that_they_keep_deferring)
{
	const struct io_sample busy = {.mirror.queues[IO_WRITES].in_flight = 1};
	struct io_health health;
	struct bench bench;

	bench_init(&bench, &(struct situation){0});
	health = (struct io_health){.context = bench.context, .devices = &bench.devices};
	for (unsigned reload = 0; reload < 24; reload++) {
		bench.context->host->now_ns += CORE_NS_PER_S / 2;
		reload_under(&bench, &health, 0);
		(void)io_health_sample(&health, bench.context->host->now_ns, &busy, false);
	}
	assert_true(io_wait_ns(&health.mirror) >= IO_OUTAGE_NS);
	bench_fini(&bench);
}

TEST(writes_count_as_failing_until_the_reload_that_fails_them_has_ended)
{
	struct io_health health;
	struct bench bench;

	bench_init(&bench, &(struct situation){.legs = "goo"});
	health = (struct io_health){.context = bench.context, .devices = &bench.devices};
	devices_health_arrived(&bench.devices, &(struct mirror_health){.legs = "DAA"}, false);
	bench.context->host->now_ns += 10 * IO_OUTAGE_NS;
	assert_true(io_health_is_failing(&health, bench.context->host->now_ns));
	devices_reload(&bench.devices, true);
	assert_true(devices_advance(&bench.devices));
	devices_health_arrived(&bench.devices, &(struct mirror_health){.legs = "AAA"}, false);
	assert_true(io_health_is_failing(&health, bench.context->host->now_ns));
	plan_ends(&bench, 0);
	assert_false(io_health_is_failing(&health, bench.context->host->now_ns + IO_OUTAGE_NS));
	bench_fini(&bench);
}

/* --- messages --- */

static unsigned lines_with(const struct bench *bench, int priority, const char *words)
{
	const struct effect_list *effects = &bench->context->host->effects;
	unsigned count = 0;

	for (const struct effect *each = effects->items; each < effects->items + effects->count; each++)
		count += each->type == EFFECT_LOG && each->log.priority == priority &&
			 strstr(each->log.text, words) != NULL;
	return count;
}

TEST(repeated_trouble_is_logged_once)
{
	struct bench bench;

	bench_init(&bench, &(struct situation){.devices = ABSENT, .refusals = 3});
	assert_true(devices_creation_has_failed(&bench.devices));
	assert_int_equal(lines_with(&bench, LOG_ERR, "refused"), 1);
	for (unsigned i = 0; i < 2; i++) {
		reconnect_suspect(bench.devices.reconnect);
		reconnect_distrust(bench.devices.reconnect);
		assert_int_equal(lines_with(&bench, LOG_WARNING, "kernel messages were lost"), 1);
		assert_int_equal(lines_with(&bench, LOG_ERR, "only the source leg"), 1);
	}
	bench_fini(&bench);
}

TEST(failed_restack_is_logged)
{
	struct bench bench;

	bench_init(&bench, &(struct situation){.stale_top = true, .refusals = 1});
	assert_int_equal(lines_with(&bench, LOG_NOTICE, "refused"), 1);
	bench_fini(&bench);
}

TEST(route_timeouts_are_logged_only_if_they_persist)
{
	struct bench bench;

	bench_init(&bench, &(struct situation){.routed = true});
	route_helper_ends(&bench, -EAGAIN);
	assert_int_equal(lines_with(&bench, LOG_NOTICE, "refused"), 0);
	for (unsigned i = 0; i < 10; i++)
		route_helper_ends(&bench, -EAGAIN);
	assert_int_equal(lines_with(&bench, LOG_NOTICE, "refused"), 1);
	route_helper_ends(&bench, -EIO);
	assert_int_equal(lines_with(&bench, LOG_NOTICE, "refused"), 2);
	bench_fini(&bench);
}
