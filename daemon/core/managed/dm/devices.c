/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/dm/devices.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <syslog.h>

#include "common/invariant.h"
#include "daemon/core/backoff.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/timers.h"

/*
 * The node suspends all legs with their present tables once this many table changes (plans) have failed in a
 * row. A second attempt is useful because it avoids the tables that the kernel may have refused in the first.
 */
#define ATTEMPTS 2

/* The states in which a successful table change can leave the devices. They can be reached from any state. */
#define TO_KNOWN (TO(DEVICES_LIVE) | TO(DEVICES_SUSPENDED) | TO(DEVICES_FROZEN) | TO(DEVICES_REMOVED))

static const struct machine_state DEVICE_STATES[] = {
    [DEVICES_NONE] = {"absent", TO(DEVICES_PARTIAL) | TO(DEVICES_UNVERIFIED) | TO_KNOWN},
    [DEVICES_PARTIAL] = {"partial", TO_KNOWN},
    [DEVICES_UNVERIFIED] = {"unverified", TO_KNOWN},
    [DEVICES_LIVE] = {"live", TO(DEVICES_UNVERIFIED) | TO_KNOWN},
    [DEVICES_SUSPENDED] = {"suspended", TO(DEVICES_UNVERIFIED) | TO_KNOWN},
    [DEVICES_FROZEN] = {"frozen", TO(DEVICES_UNVERIFIED) | TO_KNOWN},
    [DEVICES_REMOVED] = {"removed", TO(DEVICES_UNVERIFIED) | TO_KNOWN},
};

enum process_state { PROCESS_IDLE, PROCESS_APPLYING, PROCESS_BACKING_OFF };

static const struct machine_state PROCESS_STATES[] = {
    [PROCESS_IDLE] = {"idle", TO(PROCESS_APPLYING)},
    [PROCESS_APPLYING] = {"applying", TO(PROCESS_IDLE) | TO(PROCESS_BACKING_OFF)},
    [PROCESS_BACKING_OFF] = {"backing off", TO(PROCESS_APPLYING) | TO(PROCESS_IDLE)},
};

void dm_devices_init(struct devices *devices, struct context *context, struct yield *yield,
		     struct tables *tables, struct reconnect *reconnect, struct shortcut *shortcut,
		     bool exist)
{
	devices->context = context;
	devices->yield = yield;
	devices->tables = tables;
	devices->reconnect = reconnect;
	devices->shortcut = shortcut;
	devices->process.states = PROCESS_STATES;
	top_init(&devices->top, context, &devices->applied, exist);
	context->devices = (struct machine){.states = DEVICE_STATES,
					    .now = exist ? DEVICES_UNVERIFIED : DEVICES_NONE};
}

static void move_devices(struct devices *devices, enum devices_state next)
{
	context_move(devices->context, &devices->context->devices, "devices", next);
}

static void move_process(struct devices *devices, enum process_state next)
{
	if (devices->process.now != next)
		machine_move(&devices->process, next);
}

/* --- state --- */

static bool is_applying(const struct devices *devices)
{
	return devices->process.now == PROCESS_APPLYING;
}

/*
 * This node may have to reload /dev/mapper/NAME before it votes on the proposed leg change, and NAME cannot
 * be reloaded over a suspended leg. Returns the legs whose suspend for the vote must therefore wait. A leg in
 * use is left out unless its disk is open and has passed the heartbeat check, because it must not run
 * otherwise.
 */
static leg_set_t legs_to_run_for_restack(const struct context *context)
{
	return plan_legs_to_suspend(context) &
	       (disks_for_slot(context) | ~superblock_members(&context->superblock));
}

static bool make_plan(const struct devices *devices, struct table_plan *ret_plan)
{
	const struct context *context = devices->context;

	if (!plan_make(context, &devices->applied, devices->error != 0, ret_plan))
		return false;
	for (unsigned leg = 0; leg < LEGS && top_delays_proposal(&devices->top); leg++)
		if (!disks_is_rejected(context, leg) && leg_set_has(legs_to_run_for_restack(context), leg) &&
		    (leg == context->superblock.proposal.leg || !plan_has_voted(context)))
			ret_plan->legs[leg].suspended = false;
	return !ret_plan->remove || devices_health_is_known(devices, devices->removal_ticket);
}

bool devices_are_current(const struct devices *devices)
{
	struct table_plan plan;

	return !is_applying(devices) && !devices->reload && !top_is_stale(&devices->top) &&
	       context_devices_are_known(devices->context) && make_plan(devices, &plan) &&
	       plans_are_equal(&plan, &devices->applied);
}

bool devices_are_quiesced(const struct devices *devices)
{
	return !is_applying(devices) &&
	       (!context_devices_exist(devices->context) || context_devices_are_halted(devices->context));
}

/*
 * True if the mirror is suspended and its last status shows no error, so that each write has reached all legs
 * or none.
 */
static bool have_drained_cleanly(const struct devices *devices)
{
	return devices->context->devices.now == DEVICES_SUSPENDED && !is_applying(devices) &&
	       devices_health_is_known(devices, devices->health_requests) &&
	       devices_have_no_errors(devices) && !devices_may_write_unmarked(devices);
}

bool devices_allow_vote(const struct devices *devices)
{
	if (devices->context->superblock.proposal.moves_source && context_devices_exist(devices->context))
		return have_drained_cleanly(devices);
	if (devices_are_quiesced(devices))
		return true;
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (leg_set_has(plan_legs_to_suspend(devices->context), leg) &&
		    !(plan_matches_leg(devices->context, &devices->applied, leg) &&
		      devices->applied.legs[leg].suspended))
			return false;
	return !is_applying(devices) && !top_delays_proposal(&devices->top);
}

static bool maps_only_members(const struct context *context, const struct table_plan *plan)
{
	for (unsigned leg = 0; leg < LEGS && !plan->remove; leg++)
		if (plan->legs[leg].state != LEG_OUT &&
		    (context->superblock.legs[leg].state == LEG_OUT ||
		     plan->legs[leg].major != disks_get(context, leg)->major ||
		     plan->legs[leg].minor != disks_get(context, leg)->minor ||
		     !uuid_equal(&disks_get(context, leg)->id, &context->superblock.legs[leg].disk)))
			return false;
	return true;
}

bool devices_map_only_members(const struct devices *devices)
{
	const struct context *context = devices->context;

	if (is_applying(devices) && !maps_only_members(context, &devices->plan))
		return false;
	return !context_devices_exist(context) ||
	       (context_devices_are_known(context) && maps_only_members(context, &devices->applied));
}

const struct table_plan *devices_applying(const struct devices *devices)
{
	return is_applying(devices) ? &devices->plan : NULL;
}

uint64_t devices_stopping_since_ns(const struct devices *devices)
{
	return is_applying(devices) && devices->plan.stop ? devices->begun_ns : NEVER_NS;
}

const struct table_plan *devices_last_plan(const struct devices *devices)
{
	return &devices->plan;
}

bool devices_are_suspending(const struct devices *devices)
{
	return is_applying(devices) && (devices->plan.replace || devices->plan.suspended);
}

bool devices_repeat_failed_io(const struct devices *devices)
{
	return is_applying(devices) && devices->plan.replace && !devices->plan.fail_held &&
	       !context_devices_are_halted(devices->context);
}

int devices_error(const struct devices *devices)
{
	return devices->error;
}

const char *devices_error_text(const struct devices *devices)
{
	return devices->error_text;
}

bool devices_creation_has_failed(const struct devices *devices)
{
	return devices->error != 0 && devices->context->devices.now == DEVICES_PARTIAL;
}

/* --- changes --- */

void devices_reload(struct devices *devices, bool fail_queued)
{
	devices->reload = true;
	devices->fail_queued |= fail_queued;
}

void devices_note_release(struct devices *devices)
{
	if (!is_applying(devices) || !devices->plan.fail_held)
		return;
	devices->released_ns = devices->context->host->now_ns;
	devices->unflushed = superblock_in_sync(&devices->context->superblock);
}

leg_set_t devices_unflushed_legs(const struct devices *devices)
{
	return devices->unflushed == 0
		   ? 0
		   : devices->unflushed & superblock_in_sync(&devices->context->superblock);
}

void devices_note_flush(struct devices *devices, leg_set_t legs, uint64_t begun_ns)
{
	if (begun_ns >= devices->released_ns)
		devices->unflushed &= ~legs;
}

bool devices_reload_is_pending(const struct devices *devices)
{
	return devices->reload;
}

uint64_t devices_reloaded_ns(const struct devices *devices)
{
	return devices->reloaded_ns;
}

void devices_prefer(struct devices *devices, leg_set_t legs)
{
	devices->preferred = legs;
}

leg_set_t devices_preferred(const struct devices *devices)
{
	return devices->applied.preferred;
}

const char *devices_spread_failure(const struct devices *devices)
{
	return devices->spread_failure;
}

uint64_t devices_spread_failed_ns(const struct devices *devices)
{
	return devices->spread_failed_ns;
}

void devices_forget_spread_failure(struct devices *devices)
{
	devices->spread_failure[0] = '\0';
}

void devices_stop_inherited(struct devices *devices)
{
	if (devices->stop == STOP_NOT_NEEDED && context_devices_exist(devices->context))
		devices->stop = STOP_PENDING;
}

bool devices_reconnect_is_interrupted(const struct devices *devices)
{
	return reconnect_is_interrupted(devices->reconnect);
}

bool devices_may_write_unmarked(const struct devices *devices)
{
	return slot_header(devices->context->slot)->reconnect_open ||
	       reconnect_is_suspected(devices->reconnect);
}

bool devices_are_stopped(const struct devices *devices)
{
	return devices->plan.stop && context_devices_exist(devices->context);
}

void devices_freeze(struct devices *devices)
{
	if (devices->context->devices.now != DEVICES_FROZEN)
		devices->stop = STOP_FREEZING;
}

void devices_appeared(struct devices *devices)
{
	move_devices(devices,
		     context_devices_are_known(devices->context) ? DEVICES_LIVE : DEVICES_UNVERIFIED);
}

void devices_prepare_removal(struct devices *devices)
{
	devices->removal_ticket = devices_request_health(devices);
}

void devices_cancel_removal(struct devices *devices)
{
	/*
	 * EBUSY means that NAME is open and nothing has changed. After any other error, some of the devices
	 * may be gone, so reload them.
	 */
	if (devices->error == -EBUSY)
		top_removal_refused(&devices->top);
	else
		devices->reload = true;
	devices->error = 0;
	devices->failures = 0;
	devices->error_text[0] = '\0';
	move_process(devices, PROCESS_IDLE);
}

/*
 * True if the mirror's table can be reloaded in the table change `plan`. A reload waits for all writes, and
 * those in a leg that stays suspended never end. While the tables are unknown, any leg may be suspended
 * already.
 */
static bool may_reload(const struct devices *devices, const struct table_plan *plan)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (plan->legs[leg].suspended &&
		    (devices->applied.legs[leg].suspended || !context_devices_are_known(devices->context)))
			return false;
	return !plan->suspended;
}

/*
 * True if the table change `plan` must also reload the mirror's table. In particular, it must when a leg has
 * changed, because a mirror table keeps the errors that it has seen on its legs (hazard K5).
 */
static bool needs_reload(const struct devices *devices, const struct table_plan *plan)
{
	unsigned state = devices->context->devices.now;

	if (!may_reload(devices, plan))
		return false;
	return devices->reload || state == DEVICES_SUSPENDED ||
	       (state == DEVICES_LIVE && !plans_have_same_legs(plan, &devices->applied)) ||
	       (state == DEVICES_LIVE && !plans_have_same_fallbacks(plan, &devices->applied)) ||
	       (!plan->remove && devices->preferred != devices->applied.preferred);
}

/*
 * Adjusts a table change that does not reload the mirror, so that it lists the legs as the live table does,
 * and in the same order. If the legs have changed, it also requests a reload for later. A leg that is about
 * to be added is not listed before that reload, so this node cannot vote for it until then.
 */
static void postpone_reload(struct devices *devices, struct table_plan *plan)
{
	const struct context *context = devices->context;

	plan->listed &= context->superblock.listed | devices->applied.listed;
	for (unsigned leg = 0; leg < LEGS; leg++)
		plan->legs[leg].rank = devices->applied.legs[leg].rank;
	devices->reload |= !plan->suspended && !plans_have_same_legs(plan, &devices->applied);
}

static bool is_backing_off(const struct devices *devices)
{
	return devices->process.now == PROCESS_BACKING_OFF &&
	       !context_is_due(devices->context, devices->retry_ns);
}

static void check_plan(const struct devices *devices, const struct table_plan *plan)
{
	const struct context *context = devices->context;

	INVARIANT(uuid_equal(&plan->mirror, &context->id) && strcmp(plan->name, context->name) == 0);
	INVARIANT(IMPLIES(plan->fail_held, plan->replace && devices->fail_queued));
	INVARIANT(IMPLIES(devices->process.now == PROCESS_BACKING_OFF && !plan->remove,
			  context->host->now_ns >= devices->retry_ns));
	if (plan->stop) {
		INVARIANT(context_devices_exist(context) && !context_devices_are_halted(context));
		INVARIANT(devices->stop == STOP_FREEZING
			      ? !phase_has(context, TRAIT_DEACTIVATING)
			      : devices->stop == STOP_PENDING && context->devices.now == DEVICES_UNVERIFIED);
	} else if (plan->remove) {
		INVARIANT(context_phase(context) == PHASE_REMOVING
			      ? devices->health_replies >= devices->removal_ticket
			      : !phase_has(context, TRAIT_LOADED) && devices->stop == STOP_DONE);
	} else if (plan->restack_s > 0) {
		for (unsigned leg = 0; leg < LEGS; leg++)
			INVARIANT(!plan->legs[leg].suspended && !disks_is_rejected(context, leg) &&
				  !devices_leg_fails_writes(devices, leg));
	} else {
		INVARIANT(plan->replace || !context_devices_are_known(context) ||
			  !plans_are_equal(plan, &devices->applied));
		INVARIANT(IMPLIES(context_devices_are_halted(context), plan->suspended || plan->replace));
		plan_check(context, &devices->applied, plan);
	}
}

static bool apply(struct devices *devices, const struct table_plan *plan)
{
	const struct context *context = devices->context;
	struct table_plan *copy = effect_memory(&context->host->effects, sizeof(*copy));

	/* Two helpers would undo each other's changes. */
	assert(!is_applying(devices) && !shortcut_is_busy(devices->shortcut));
	if (invariants_are_checked())
		check_plan(devices, plan);
	top_plan_begins(&devices->top, plan);
	devices->plan = *copy = *plan;
	devices->begun_ns = context->host->now_ns;
	devices->holds_reads = false;
	move_process(devices, PROCESS_APPLYING);
	effect_add(&context->host->effects, EFFECT_TABLES, disks_token(context, FOR_TABLES))->tables = copy;
	return true;
}

static bool stop_legs(struct devices *devices)
{
	struct table_plan plan = {.mirror = devices->context->id, .stop = true};

	memcpy(plan.name, devices->context->name, sizeof(plan.name));
	return !is_backing_off(devices) && apply(devices, &plan);
}

static bool suspends_a_leg(const struct table_plan *plan)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (plan->legs[leg].suspended)
			return true;
	return false;
}

/*
 * True if suspending the table that a previous daemon has left could hang. Before its writes can end, the
 * kernel may have to reconnect to the daemon by repeating CTR. The reply to that waits for a write to the
 * disks, one of which does not work (hazard K2).
 */
static bool drain_may_hang(const struct devices *devices)
{
	const struct context *context = devices->context;

	return context->inherited && !context->was_suspended && devices->reloaded_ns == 0 &&
	       !disks_all_work(context);
}

/*
 * True if the previous daemon may have suspended the mirror and voted to make another leg the source. A later
 * ballot can still adopt that change, so the mirror must stay suspended, and any normal table change would
 * resume it.
 */
static bool inherits_vote_to_move(const struct devices *devices)
{
	const struct context *context = devices->context;

	return context->was_paused && devices->reloaded_ns == 0 && context->superblock.proposal.wanted &&
	       plan_has_voted(context);
}

/*
 * True if this node must suspend all legs with their present tables (LEG-CHANGES 6.2). That is needed when
 * other nodes wait for it to stop its writes or to vote, and the normal table change for that is impossible
 * or keeps failing. `plan` is that change, or NULL if it is impossible.
 */
static bool must_freeze(const struct devices *devices, const struct table_plan *plan)
{
	const struct context *context = devices->context;
	bool keeps_failing = devices->failures >= ATTEMPTS;

	if (devices_are_quiesced(devices) || phase_has(context, TRAIT_DEACTIVATING))
		return false;
	if (devices->stop == STOP_FREEZING)
		return true;
	if (context_phase(context) == PHASE_HOLDING)
		return plan == NULL || !plan->suspended || drain_may_hang(devices) ||
		       (keeps_failing && devices->plan.suspended);
	if (plan != NULL && inherits_vote_to_move(devices))
		return true;
	return leg_change_is_failure(&context->superblock.proposal) && keeps_failing &&
	       suspends_a_leg(&devices->plan);
}

bool devices_remove_inherited(struct devices *devices)
{
	struct table_plan plan = {.mirror = devices->context->id, .remove = true};

	if (devices->stop != STOP_DONE || is_applying(devices))
		return false;
	memcpy(plan.name, devices->context->name, sizeof(plan.name));
	/*
	 * Mark the table as ending, so that its queued log requests are answered. The kernel's worker may be
	 * waiting for a reply, and the removal waits for that worker.
	 */
	table_presuspend(tables_inherited(devices->tables), true);
	return apply(devices, &plan);
}

/*
 * True if the mirror's table holds writes that have failed on a leg. Only a reload releases those writes, so
 * NAME cannot drain until then.
 */
static bool holds_failed_writes(const struct devices *devices)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (devices_leg_fails_writes(devices, leg))
			return true;
	return false;
}

/*
 * True if no failed write can block a suspend of NAME. A reload repeats the failed writes, so only a status
 * from after the last table change shows whether they have failed again (hazard S4).
 */
static bool top_can_drain(const struct devices *devices)
{
	return devices_health_is_known(devices, devices->plan_ticket) && !holds_failed_writes(devices);
}

static bool may_route(const struct devices *devices)
{
	return !suspends_a_leg(&devices->applied) && devices->context->devices.now == DEVICES_LIVE &&
	       !devices->reload && !top_is_stale(&devices->top) && !holds_failed_writes(devices) &&
	       devices->context->role == ROLE_WRITER;
}

static leg_set_t rejected_legs(const struct context *context)
{
	leg_set_t rejected = 0;

	for (unsigned leg = 0; leg < LEGS; leg++)
		rejected |= disks_is_rejected(context, leg) ? leg_bit(leg) : 0;
	return rejected;
}

/*
 * No leg can be suspended until the running table change has ended. If that is a reload, it would resume the
 * reads of a rejected disk, so it is told to fail instead.
 */
static void hold_reads(struct devices *devices)
{
	const struct context *context = devices->context;

	if (!is_applying(devices) || devices->holds_reads || rejected_legs(context) == 0)
		return;
	devices->holds_reads = true;
	effect_add(&context->host->effects, EFFECT_HOLD_READS, 0)->tables = &devices->plan;
}

/*
 * Hurries the suspend of a leg whose disk the heartbeat check has rejected, because nothing else keeps reads
 * away from that disk (hazard S5). A new rejection ends the pause that follows a failed table change. If a
 * table change has failed and no other is possible, all legs are suspended with their present tables.
 */
static void track_rejections(struct devices *devices)
{
	leg_set_t rejected = rejected_legs(devices->context);

	if ((rejected & ~devices->rejected) != 0)
		devices->retry_ns = devices->pause_ns = 0;
	devices->rejected = rejected;
	if (rejected != 0 && devices->error != 0 && devices->stop == STOP_DONE &&
	    context_is_active(devices->context))
		devices->stop = STOP_PENDING;
}

bool devices_advance(struct devices *devices)
{
	const struct context *context = devices->context;
	struct table_plan plan;
	bool has_plan;

	discards_advance(&devices->discards, context);
	hold_reads(devices);
	if (is_applying(devices) || shortcut_is_busy(devices->shortcut))
		return false;
	/*
	 * Ask for the first status now. The errors of a table that a previous daemon has left must be noticed
	 * even if its reload has to wait, or takes long.
	 */
	if (context_devices_exist(context) && devices->health_requests == 0 &&
	    phase_has(context, TRAIT_JOINED))
		(void)devices_request_health(devices);
	track_rejections(devices);
	has_plan = make_plan(devices, &plan);
	if (must_freeze(devices, has_plan ? &plan : NULL)) {
		devices_freeze(devices);
		return stop_legs(devices);
	}
	if (devices->stop == STOP_FREEZING)
		devices->stop = STOP_PENDING;
	if (!has_plan)
		return devices->stop == STOP_PENDING && context->devices.now == DEVICES_UNVERIFIED &&
		       stop_legs(devices);
	if (context_devices_exist(context) && context_is_active(context) &&
	    (yield_track_reload(devices->yield) || reconnect_needs_reload(devices->reconnect) ||
	     shortcut_needs_reload(devices->shortcut)))
		devices_reload(devices, false);
	plan.replace = needs_reload(devices, &plan);
	if (!plan.replace && !plan.remove && context_devices_exist(context))
		postpone_reload(devices, &plan);
	if (!plan.remove)
		plan.preferred = plan.replace ? devices->preferred : devices->applied.preferred;
	if (top_is_stale(&devices->top) && top_can_drain(devices) && top_may_restack(&devices->top, &plan)) {
		plan = top_restack_begin(&devices->top);
		return apply(devices, &plan);
	}
	if (context_devices_are_known(context) && !plan.replace &&
	    plans_are_equal(&plan, &devices->applied)) {
		/*
		 * Reset the retry pause only now that the devices are current. One successful table change is
		 * not enough, because the next one may keep failing.
		 */
		devices->pause_ns = 0;
		return may_route(devices) && shortcut_advance(devices->shortcut, &devices->applied);
	}
	if (is_backing_off(devices))
		return false;
	plan.fail_held = plan.replace && devices->fail_queued;
	if (plan.replace) {
		yield_reload_begins(devices->yield);
		reconnect_reload_begins(devices->reconnect);
	}
	devices->stop = STOP_DONE; /* this table change supersedes any request to suspend all legs */
	return apply(devices, &plan);
}

/*
 * Treats all tables as unknown, so that the next table change replaces them, like those of a previous daemon.
 */
static void forget_tables(struct devices *devices, enum devices_state next)
{
	devices->applied = (struct table_plan){.remove = false};
	top_adopt_legs(&devices->top);
	move_devices(devices, next);
	devices->reload = true;
}

static void plan_failed(struct devices *devices, const char *text)
{
	const struct context *context = devices->context;
	bool are_new = context->devices.now == DEVICES_NONE || context->devices.now == DEVICES_PARTIAL;

	if (strcmp(text, devices->error_text) != 0)
		log_mirror(context, LOG_ERR, "%s", text);
	(void)snprintf(devices->error_text, sizeof(devices->error_text), "%s", text);
	/* The first pause is short, because I/O may wait or fail until the next attempt (hazard K7). */
	devices->pause_ns = backoff_double(devices->pause_ns, POLL_DISK_NS, RETRY_LATER_NS);
	devices->retry_ns = context->host->now_ns + devices->pause_ns;
	move_process(devices, PROCESS_BACKING_OFF);
	if (devices->plan.remove)
		return;
	/*
	 * The process that changes the tables may have changed some of the devices. If it was killed, it may
	 * also have left new ones, and these may be open (hazard K26).
	 */
	forget_tables(devices, are_new ? DEVICES_PARTIAL : DEVICES_UNVERIFIED);
}

static void note_spread_result(struct devices *devices, const struct route_result *result)
{
	memcpy(devices->spread_failure, result->spread_failure, sizeof(devices->spread_failure));
	if (result->spread_failure[0] == '\0')
		return;
	log_mirror(devices->context, LOG_WARNING, "reads are not spread: %s", result->spread_failure);
	devices->spread_failed_ns = devices->context->host->now_ns;
	devices->applied.preferred = 0;
	if (leg_set_count(devices->preferred) > 1)
		devices->preferred = 0;
}

static void plan_succeeded(struct devices *devices, const struct route_result *result)
{
	const struct table_plan *plan = &devices->plan;

	devices->error_text[0] = '\0';
	move_process(devices, PROCESS_IDLE);
	if (plan->stop) {
		if (devices->stop == STOP_FREEZING)
			forget_tables(devices, DEVICES_FROZEN);
		devices->stop = STOP_DONE;
		return;
	}
	devices->applied = *plan;
	top_plan_succeeded(&devices->top, plan);
	if (plan->replace && table_plan_spread_legs(plan) != 0)
		note_spread_result(devices, result);
	if (!context_devices_exist(devices->context))
		top_adopt_legs(&devices->top);
	if (plan->remove)
		move_devices(devices, DEVICES_REMOVED);
	else
		move_devices(devices, plan->suspended ? DEVICES_SUSPENDED : DEVICES_LIVE);
	if (plan->replace) {
		devices->reload = devices->fail_queued = false;
		devices->reloaded_ns = devices->context->host->now_ns;
		devices->health = (struct mirror_health){0};
	}
	if (plan->replace || plan->remove) {
		shortcut_withdrawn(devices->shortcut, result);
		tables_destroy(devices->tables, tables_inherited(devices->tables));
		reconnect_table_ended(devices->reconnect, plan->remove);
	}
	if (!plan->remove)
		devices->plan_ticket = devices_request_health(devices);
	INVARIANT(IMPLIES(plan->replace || plan->remove,
			  shortcut_regions(devices->shortcut) == 0 &&
			      region_set_is_empty(&table_holder(tables_inherited(devices->tables))
						       ->regions)));
}

void devices_applied(struct devices *devices, const struct event *event)
{
	const char *text = event->tables.text;
	int error = event->tables.error;

	INVARIANT(is_applying(devices));
	if (devices->plan.restack_s > 0) {
		move_process(devices, PROCESS_IDLE);
		top_restack_ended(&devices->top, &devices->plan, error, text);
		/*
		 * When NAME is removed because this node is no longer the writer, reload the mirror, so that
		 * no region's writes bypass the daemon any more. The next NAME must not inherit that bypass.
		 */
		devices->reload |= devices->plan.standby && !top_is_open(&devices->top) &&
				   shortcut_regions(devices->shortcut) != 0;
		return;
	}
	devices->error = error;
	devices->failures = error != 0 ? devices->failures + 1 : 0;
	/*
	 * A request to fail the queued writes applies to one table change only, even if that change did not
	 * succeed. The disk may work again by the time that the change is repeated.
	 */
	if (devices->plan.fail_held) {
		devices->errors_ns = devices->context->host->now_ns;
		devices_note_release(devices);
		devices->fail_queued = false;
	}
	if (error != 0)
		plan_failed(devices, text);
	else
		plan_succeeded(devices, event->tables.shortcut);
}

/* --- changes by other programs --- */

static bool removes_top(const struct devices *devices)
{
	const struct table_plan *plan = &devices->plan;

	return is_applying(devices) && (plan->remove || (plan->standby && plan->restack_s > 0));
}

/*
 * The kernel's tables can be compared with the expected ones only between two table changes, and only if the
 * last one has succeeded. At other times the inspection checks just the device NAME, which exists throughout
 * on a node that may write.
 */
void devices_inspect(struct devices *devices, const struct event *result, inspect_fn *inspect)
{
	const struct context *context = devices->context;
	struct table_plan plan = {.mirror = context->id};

	memcpy(plan.name, context->name, sizeof(plan.name));
	if (result == NULL && removes_top(devices)) {
		plan.remove = true;
		plan.standby = !devices->plan.remove;
		devices->damage = inspect(&plan);
		return;
	}
	if (!context_is_active(context) || !context_devices_exist(context)) {
		devices->damage.kind = DAMAGE_NONE;
		return;
	}
	if (result != NULL && result->tables.error == 0)
		plan = devices->plan;
	else if (!is_applying(devices) && context_devices_are_known(context))
		plan = devices->applied;
	else if (devices_damage(devices) != NULL)
		return;
	/*
	 * If this table change has just reloaded NAME, `plan` itself says whether NAME should exist, because
	 * top.c does not have the result yet. After any other change, ask top.c.
	 */
	if (plan.restack_s == 0)
		plan.standby = !top_is_expected(&devices->top);
	devices->damage = inspect(&plan);
}

const struct device_damage *devices_damage(const struct devices *devices)
{
	return devices->damage.kind == DAMAGE_NONE || devices_obstacle(devices) != NULL ? NULL
											: &devices->damage;
}

const struct device_damage *devices_obstacle(const struct devices *devices)
{
	return devices->damage.kind >= OBSTACLE_FILE ? &devices->damage : NULL;
}

bool devices_need_restoring(const struct devices *devices)
{
	return devices_damage(devices) != NULL || devices->damage.kind == OBSTACLE_UNPROTECTED;
}

const char *devices_damage_text(const struct devices *devices)
{
	static const char *const TEXTS[] = {
	    [DAMAGE_NONE] = "is intact",
	    [DAMAGE_REMOVED] = "was removed by another program",
	    [DAMAGE_RENAMED] = "was renamed by another program",
	    [DAMAGE_DISPLACED] = "is now the name of a device that does not belong to this mirror",
	    [DAMAGE_TABLE] = "has a table that another program has loaded",
	    [DAMAGE_FILE] = "has a regular file or a directory in the place of its device in /dev/mapper",
	    [OBSTACLE_UNPROTECTED] = "is not protected against other programs",
	};
	enum damage_kind kind = devices->damage.kind;

	if (kind == DAMAGE_NODE || kind == OBSTACLE_HELD || kind == OBSTACLE_OPEN)
		return devices->damage.text;
	return TEXTS[kind == OBSTACLE_FILE ? DAMAGE_FILE : kind];
}

void devices_restore(struct devices *devices)
{
	devices->reload = true;
	top_invalidate(&devices->top);
}

/* --- the status of the legs --- */

uint64_t devices_request_health(struct devices *devices)
{
	const struct context *context = devices->context;

	effect_add(&context->host->effects, EFFECT_HEALTH, disks_token(context, FOR_HEALTH))
	    ->health = context->name;
	return ++devices->health_requests;
}

bool devices_health_is_known(const struct devices *devices, uint64_t ticket)
{
	return devices->health_replies >= ticket;
}

static leg_set_t legs_with_letter(const struct devices *devices, char letter)
{
	leg_set_t legs = 0;

	for (unsigned leg = 0; leg < LEGS; leg++)
		legs |= devices->health.legs[leg] == letter ? leg_bit(leg) : 0;
	return legs;
}

static leg_set_t legs_in_status(const struct devices *devices)
{
	return ALL_LEGS & ~legs_with_letter(devices, 0);
}

bool devices_have_no_errors(const struct devices *devices)
{
	return legs_in_status(devices) != 0 && legs_with_letter(devices, 'A') == legs_in_status(devices);
}

bool devices_have_read_error(const struct devices *devices)
{
	return legs_with_letter(devices, 'R') != 0;
}

/*
 * True if the status shows a leg that can complete a read. The kernel retries a read on any leg without
 * errors, but only a leg in sync can complete it.
 */
static bool has_usable_leg(const struct devices *devices)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (devices->health.legs[leg] == 'A' &&
		    (!context_has_superblock(devices->context) ||
		     devices->context->superblock.legs[leg].state == LEG_GOOD))
			return true;
	return false;
}

static bool status_shows_failed_io(const struct devices *devices)
{
	return (legs_in_status(devices) != 0 && !has_usable_leg(devices)) || devices_reads_fail(devices);
}

/*
 * Takes a new status of the dm-mirror table. If it shows failed I/O, the present time is recorded in
 * `errors_ns`, even if the table is being replaced. The exception is a suspended mirror, whose status only
 * repeats its earlier errors. A mirror of which only the leg devices are suspended (DEVICES_FROZEN) is no
 * exception.
 */
void devices_health_arrived(struct devices *devices, const struct mirror_health *letters, bool requested)
{
	bool repeats = devices->context->devices.now == DEVICES_SUSPENDED && status_shows_failed_io(devices);

	devices->health = *letters;
	devices->health_replies += requested;
	if (status_shows_failed_io(devices) && !repeats)
		devices->errors_ns = devices->context->host->now_ns;
	/*
	 * Blame no disk during the reload of a suspended mirror. Until the reload has replaced the table of
	 * NAME:direct, the second dm-mirror whose writes bypass the daemon, that device shows old errors of
	 * legs that may have been rebuilt since.
	 */
	if (devices->context->devices.now == DEVICES_SUSPENDED && is_applying(devices) &&
	    devices->plan.replace)
		return;
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (devices_leg_fails_writes(devices, leg))
			disks_fail_data_write(devices->context, leg,
					      letters->legs[leg] == 'D' ? "a write failed"
									: "a cache flush failed");
}

char devices_health(const struct devices *devices, unsigned leg)
{
	return devices->health.legs[leg];
}

bool devices_reads_are_diverted(const struct devices *devices)
{
	return devices->health.reader[0] == 'R';
}

bool devices_reads_follow_writes(const struct devices *devices)
{
	return devices_reads_are_diverted(devices) && !suspends_a_leg(&devices->applied);
}

bool devices_reads_fail(const struct devices *devices)
{
	return devices->health.reader[1] == 'R';
}

bool devices_leg_fails_writes(const struct devices *devices, unsigned leg)
{
	char letter = devices->health.legs[leg];

	return devices->context->superblock.legs[leg].state != LEG_OUT && (letter == 'D' || letter == 'F');
}

uint64_t devices_errors_ns(const struct devices *devices, uint64_t now_ns)
{
	leg_set_t failed = legs_with_letter(devices, 'R') | legs_with_letter(devices, 'D') |
			   legs_with_letter(devices, 'F');

	/*
	 * If every leg has an error, I/O is still failing. The kernel reports only the first error of each
	 * leg, and fails reads until the table is reloaded.
	 */
	return failed != 0 && failed == legs_in_status(devices) ? now_ns : devices->errors_ns;
}

/* --- invariants --- */

void devices_check_invariants(const struct devices *devices)
{
	const struct table_plan *applied = &devices->applied;
	unsigned state = devices->context->devices.now;

	INVARIANT(!(is_applying(devices) && shortcut_is_busy(devices->shortcut)));
	INVARIANT((devices->error != 0) == (devices->failures > 0));
	INVARIANT(IMPLIES(devices->process.now == PROCESS_BACKING_OFF, devices->error != 0));
	INVARIANT(IMPLIES(devices->process.now == PROCESS_IDLE,
			  devices->error == 0 && devices->error_text[0] == '\0'));
	INVARIANT(devices->health_replies <= devices->health_requests);
	INVARIANT(IMPLIES(devices->fail_queued, devices->reload));
	INVARIANT(IMPLIES(state == DEVICES_LIVE, !applied->suspended));
	INVARIANT(IMPLIES(state == DEVICES_SUSPENDED, applied->suspended));
	INVARIANT(IMPLIES(state == DEVICES_REMOVED, applied->remove));
	/*
	 * While the kernel's tables are unknown, none is recorded as applied, and a reload is pending to
	 * replace them.
	 */
	INVARIANT(IMPLIES(state == DEVICES_PARTIAL || state == DEVICES_UNVERIFIED || state == DEVICES_FROZEN,
			  applied->listed == 0 && devices->reload));
}

void devices_check_waits(const struct devices *devices)
{
	const struct context *context = devices->context;

	INVARIANT(IMPLIES(context_devices_exist(context) && phase_has(context, TRAIT_JOINED),
			  devices->health_requests > 0 || is_applying(devices)));
	/*
	 * Other nodes wait for this one to suspend its I/O, so that suspend is in progress or about to be
	 * retried.
	 */
	if (devices->stop == STOP_FREEZING ||
	    (context_phase(context) == PHASE_HOLDING && context_devices_exist(context) &&
	     !context_devices_are_halted(context)))
		INVARIANT(is_applying(devices) || shortcut_is_busy(devices->shortcut) ||
			  context_awaits(context, devices->retry_ns));
}
