/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/dm/reconnect.h"

#include <syslog.h>

#include "common/invariant.h"
#include "daemon/core/managed/discovery/degraded.h"
#include "daemon/core/managed/metadata/change.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/timers.h"

enum reconnect_state { RECONNECT_CLOSED, RECONNECT_PERSISTING, RECONNECT_OPEN, RECONNECT_INTERRUPTED };

static const struct machine_state STATES[] = {
    [RECONNECT_CLOSED] = {"closed", TO(RECONNECT_PERSISTING) | TO(RECONNECT_INTERRUPTED)},
    [RECONNECT_PERSISTING] = {"persisting",
			      TO(RECONNECT_OPEN) | TO(RECONNECT_CLOSED) | TO(RECONNECT_INTERRUPTED)},
    [RECONNECT_OPEN] = {"open", TO(RECONNECT_PERSISTING) | TO(RECONNECT_CLOSED) | TO(RECONNECT_INTERRUPTED)},
    [RECONNECT_INTERRUPTED] = {"interrupted", TO(RECONNECT_CLOSED)},
};

void reconnect_init(struct reconnect *reconnect, const struct context *context, const struct tables *tables)
{
	*reconnect = (struct reconnect){.context = context, .tables = tables, .state.states = STATES};
}

static void move(struct reconnect *reconnect, enum reconnect_state next)
{
	context_move(reconnect->context, &reconnect->state, "reconnect", next);
}

/*
 * Notes that the table's log requests have failed, or may have, so that it awaits a reload. Returns true if
 * `doubt` did not record such a failure before.
 */
static bool raise_doubt(struct doubt *doubt)
{
	bool is_new = doubt->state == DOUBT_NONE;

	doubt->state = DOUBT_AWAITS_RELOAD;
	return is_new;
}

static void note_reload(struct doubt *doubt)
{
	if (doubt->state == DOUBT_AWAITS_RELOAD)
		doubt->state = DOUBT_RELOADING;
}

static bool owes_reload(const struct reconnect *reconnect)
{
	return reconnect->distrust.state == DOUBT_AWAITS_RELOAD ||
	       reconnect->suspicion.state == DOUBT_AWAITS_RELOAD;
}

static uint64_t store_flag(const struct reconnect *reconnect)
{
	return slot_record_reconnect(reconnect->context->slot, reconnect->state.now != RECONNECT_CLOSED);
}

static void store_distrust(struct reconnect *reconnect)
{
	move(reconnect, RECONNECT_INTERRUPTED);
	reconnect->distrust.version = store_flag(reconnect);
}

static void schedule_resync(struct reconnect *reconnect)
{
	const struct context *context = reconnect->context;

	slot_resync_all(context->slot, context_regions(context));
	reconnect->suspicion.version = slot_hurry(context->slot);
}

void reconnect_load(struct reconnect *reconnect)
{
	move(reconnect, slot_header(reconnect->context->slot)->reconnect_open ? RECONNECT_INTERRUPTED
									      : RECONNECT_CLOSED);
	if (reconnect->distrust.state != DOUBT_NONE)
		store_distrust(reconnect);
	if (reconnect->suspicion.state != DOUBT_NONE)
		schedule_resync(reconnect);
}

void reconnect_distrust(struct reconnect *reconnect)
{
	const struct context *context = reconnect->context;

	if (!raise_doubt(&reconnect->distrust))
		return;
	log_mirror(context, LOG_ERR,
		   "writes may have reached only the source leg, because log requests of the kernel may have "
		   "failed. The table is reloaded, and all legs but the source are rebuilt");
	if (phase_has(context, TRAIT_LOADED))
		store_distrust(reconnect);
}

void reconnect_suspect(struct reconnect *reconnect)
{
	const struct context *context = reconnect->context;

	if (raise_doubt(&reconnect->suspicion))
		log_mirror(context, LOG_WARNING,
			   "the table is reloaded and all regions are resynced as a precaution, because "
			   "kernel messages were lost. No leg changes its state");
	if (phase_has(context, TRAIT_LOADED))
		schedule_resync(reconnect);
}

bool reconnect_is_suspected(const struct reconnect *reconnect)
{
	return reconnect->suspicion.state != DOUBT_NONE;
}

bool reconnect_distrust_is_stored(const struct reconnect *reconnect)
{
	/*
	 * While this returns false, the daemon does not note the failed log requests as handled, so a
	 * restarted daemon handles them again. If such failures are only suspected, the cure is a reload of
	 * the table and then a resync of all regions. The disks record that resync, but not that the reload
	 * must precede it. So return false until the reload is complete, or a restarted daemon would skip it.
	 */
	if (reconnect->suspicion.state != DOUBT_NONE ||
	    !slot_is_durable(reconnect->context->slot, reconnect->suspicion.version))
		return false;
	return reconnect->distrust.state == DOUBT_NONE ||
	       (reconnect->distrust.version != 0 &&
		slot_is_durable(reconnect->context->slot, reconnect->distrust.version));
}

/*
 * If a ballot proposes to fail a leg, or an activation is starting without a disk, returns the legs that will
 * remain. Otherwise returns the empty set.
 */
static leg_set_t staying_legs(const struct context *context)
{
	const struct leg_change *proposal = &context->superblock.proposal;

	if (leg_change_is_failure(proposal) && disks_can_serve(context))
		return superblock_kept(&context->superblock, proposal);
	return degraded_requests(context) ? evidence_legs(context) : 0;
}

/*
 * True if the flag in this node's slot header, which says that the kernel may write to the source alone, is
 * durable. While a leg is being failed, the legs that remain suffice: all nodes read the slot headers from
 * those by now, and the leader does not fail the source while the flag is set there.
 */
static bool flag_is_stored(const struct context *context, uint64_t version)
{
	leg_set_t staying = staying_legs(context);

	return slot_is_durable(context->slot, version) ||
	       (staying != 0 && (staying & ~slot_legs_with_header(context->slot, version)) == 0);
}

/*
 * True if the kernel is reconnecting to the daemon: its repeated CTR was answered after the slot header had
 * recorded that, and the RESUME has not arrived.
 */
static bool awaits_resume(const struct reconnect *reconnect)
{
	return reconnect->state.now != RECONNECT_CLOSED &&
	       tables_reconnected_ns(reconnect->tables) != NEVER_NS;
}

bool reconnect_begin(struct reconnect *reconnect, struct table *table, bool helper_runs, uint64_t *version)
{
	const struct context *context = reconnect->context;

	/*
	 * The kernel repeats the CTR of a reconnect if the first reply came too late. Answer this repetition
	 * at once, although a disk does not work, because waiting for that leg to be failed would never end.
	 * The slot header has recorded the reconnect since the first reply. That record keeps the source from
	 * being failed, and stays until the running table change is done.
	 */
	if (!disks_all_work(context) && helper_runs && awaits_resume(reconnect)) {
		table_reconnect_begin(table);
		return true;
	}
	/*
	 * The slot header must record the reconnect before CTR is answered. That is impossible on a disk that
	 * does not work, so defer the reply until that leg has been failed. But failing the leg may need a
	 * table change, which may in turn wait for this reply. To break that deadlock, continue with the
	 * remaining legs if a table change is running KERNEL_CALL_NS after the failure was proposed.
	 */
	if (!disks_all_work(context) &&
	    !(helper_runs && staying_legs(context) != 0 &&
	      context_is_due(context, change_proposal_ns(context) + KERNEL_CALL_NS))) {
		*version = 0;
		reconnect_check(reconnect);
		return false;
	}
	/* Wait until this node has read its slot header, which recording the reconnect would overwrite. */
	if (!phase_has(context, TRAIT_LOADED))
		return false;
	/*
	 * Set the reconnect flag in the slot header, and do so again if it was cleared while this CTR request
	 * waited. The end of another table can clear it, because no RESUME is expected for this request until
	 * it is answered.
	 */
	if (*version == 0 || reconnect->state.now == RECONNECT_CLOSED) {
		if (!reconnect_is_interrupted(reconnect))
			move(reconnect, RECONNECT_PERSISTING);
		*version = store_flag(reconnect);
	}
	if (!flag_is_stored(context, *version))
		return false;
	if (reconnect->state.now == RECONNECT_PERSISTING)
		move(reconnect, RECONNECT_OPEN);
	table_reconnect_begin(table);
	return true;
}

void reconnect_check(struct reconnect *reconnect)
{
	if (reconnect->state.now == RECONNECT_CLOSED || reconnect_is_interrupted(reconnect) ||
	    tables_reconnected_ns(reconnect->tables) != NEVER_NS)
		return;
	move(reconnect, RECONNECT_CLOSED);
	(void)store_flag(reconnect);
}

bool reconnect_needs_reload(const struct reconnect *reconnect)
{
	uint64_t reconnected_ns = tables_reconnected_ns(reconnect->tables);

	if (owes_reload(reconnect))
		return true;
	return reconnected_ns != NEVER_NS &&
	       context_is_due(reconnect->context, reconnected_ns + RECONNECT_NS);
}

void reconnect_reload_begins(struct reconnect *reconnect)
{
	note_reload(&reconnect->distrust);
	note_reload(&reconnect->suspicion);
}

void reconnect_table_ended(struct reconnect *reconnect, bool is_removed)
{
	reconnect_check(reconnect);
	if (reconnect->suspicion.state == DOUBT_NONE || (owes_reload(reconnect) && !is_removed))
		return;
	reconnect->suspicion.state = DOUBT_NONE;
	/*
	 * The table that may have written without marks is gone now, so schedule the resync of all regions a
	 * second time. The first time may not suffice: if a leg has joined meanwhile, the leader of that
	 * change has taken over the resync, and may have copied regions while that table still wrote.
	 */
	if (phase_has(reconnect->context, TRAIT_LOADED))
		schedule_resync(reconnect);
}

bool reconnect_is_interrupted(const struct reconnect *reconnect)
{
	return reconnect->state.now == RECONNECT_INTERRUPTED;
}

void reconnect_repaired(struct reconnect *reconnect)
{
	INVARIANT(reconnect->state.now == RECONNECT_INTERRUPTED &&
		  reconnect->distrust.state != DOUBT_AWAITS_RELOAD);
	INVARIANT(slot_resync_is_durable(reconnect->context->slot));
	INVARIANT(region_set_count(slot_resync_bits(reconnect->context->slot)) >=
		  context_regions(reconnect->context));
	reconnect->distrust.state = DOUBT_NONE;
	move(reconnect, RECONNECT_CLOSED);
	(void)store_flag(reconnect);
}

void reconnect_check_invariants(const struct reconnect *reconnect)
{
	const struct context *context = reconnect->context;
	unsigned state = reconnect->state.now;

	if (context->incarnation == INCARNATION_NONE)
		return;
	/*
	 * The slot header has `reconnect_open` set whenever a table may write without a mark (hazards K2 and
	 * K21).
	 */
	INVARIANT(slot_header(context->slot)->reconnect_open == (state != RECONNECT_CLOSED));
	INVARIANT(IMPLIES(state == RECONNECT_CLOSED, tables_reconnected_ns(reconnect->tables) == NEVER_NS));
	INVARIANT(IMPLIES(state == RECONNECT_OPEN, tables_reconnected_ns(reconnect->tables) != NEVER_NS));
	INVARIANT(IMPLIES(reconnect->distrust.state != DOUBT_NONE,
			  state == RECONNECT_INTERRUPTED && reconnect->distrust.version != 0));
	INVARIANT(IMPLIES(reconnect->suspicion.state != DOUBT_NONE, reconnect->suspicion.version != 0));
}
