/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/mirror/mirror.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <syslog.h>

#include "common/invariant.h"
#include "common/memory.h"
#include "daemon/core/managed/mirror/activate.h"
#include "daemon/core/managed/mirror/deactivate.h"
#include "daemon/core/managed/discovery/fitting.h"
#include "daemon/core/managed/mirror/finding.h"
#include "daemon/core/managed/mirror/invariants.h"
#include "daemon/core/managed/legs/request.h"
#include "daemon/core/managed/legs/sites.h"
#include "daemon/core/managed/mirror/halt.h"
#include "daemon/core/managed/mirror/lifecycle.h"
#include "daemon/core/managed/metadata/disk_io.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/managed/metadata/service.h"
#include "daemon/core/managed/metadata/slot_io.h"
#include "daemon/core/managed/mirror/own_standing.h"
#include "daemon/core/managed/mirror/requests.h"
#include "daemon/core/managed/mirror/serve.h"

/*
 * The limit on the steps in one mirror_advance(). To reach it means that the modules are in an endless loop.
 */
#define STEPS_MAX 10000

/* --- creating and finding mirrors --- */

static void create_metadata(struct mirror *mirror)
{
	struct context *context = &mirror->context;

	context->slot = &mirror->slot;
	context->peers = &mirror->peers;
	context->standings = &mirror->standings;
	context->cleared = &mirror->cleared;
	context->disks = &mirror->disks;
	context->disk_io = &mirror->disk_io;
	context->change = &mirror->change;
	context->progress = &mirror->progress;
	context->latency = &mirror->latency;
	context->voted_legs = &mirror->voted_legs;
	voted_legs_reset(context);
	context->service = &mirror->service;
	context->own_blocks = mirror->own_blocks;
	context->heartbeat = &mirror->heartbeat;
	context->liveness = &mirror->liveness;
	context->sightings = &mirror->sightings;
	context->admission = &mirror->admission;
	admission_init(&mirror->admission);
	context->screening = &mirror->screening;
	context->departures = mirror->departures;
	context->degraded = &mirror->degraded;
	context->unreadable = &mirror->unreadable;
	context->reader = &mirror->reader;
	superblock_init(&mirror->reader, context);
	context->recording = &mirror->recording;
	context->search = &mirror->search;
	mirror->search = (struct search){.context = context};
}

static void create_modules(struct mirror *mirror, bool devices_exist)
{
	struct context *context = &mirror->context;

	active_init(&mirror->active);
	mirror->yield = (struct yield){.context = context, .active = &mirror->active};
	mirror->extents = (struct extents){.context = context,
					   .yield = &mirror->yield,
					   .widening.busy_misses = context->host->config.widening_misses};
	linger_init(&mirror->linger, context, &mirror->active, &mirror->yield, &mirror->extents);
	mirror->pattern = (struct pattern){.context = context};
	mirror->writes = (struct writes){.context = context,
					 .active = &mirror->active,
					 .yield = &mirror->yield,
					 .linger = &mirror->linger,
					 .extents = &mirror->extents,
					 .pattern = &mirror->pattern};

	kernel_tables_init(&mirror->tables, context, &mirror->active, &mirror->writes);
	reconnect_init(&mirror->reconnect, context, &mirror->tables);
	shortcut_init(&mirror->shortcut, context, &mirror->active, &mirror->yield, &mirror->linger,
		      &mirror->extents, &mirror->pattern);
	dm_devices_init(&mirror->devices, context, &mirror->yield, &mirror->tables, &mirror->reconnect,
			&mirror->shortcut, devices_exist);
	mirror->io_health = (struct io_health){.context = context, .devices = &mirror->devices};

	copier_init(&mirror->copier, context, &mirror->linger, &mirror->devices);
	slot_recovery_init(&mirror->recovery, context);

	mirror->failure = (struct failure){.context = context,
					   .devices = &mirror->devices,
					   .lost_writes = &mirror->lost_writes};
	mirror->error_reload = (struct error_reload){.context = context,
						     .devices = &mirror->devices,
						     .read_repair = &mirror->copier.read_repair};
	mirror->lost_writes = (struct lost_writes){.context = context};
	mirror->follow = (struct follow){.context = context};
	participant_init(&mirror->participant, context, &mirror->devices, &mirror->copier, &mirror->recovery,
			 &mirror->ballot, &mirror->rebuild_work);
	rebuild_check_init(&mirror->rebuild_check, context);
	mirror->local_reads = (struct local_reads){.context = context,
						   .devices = &mirror->devices,
						   .check = &mirror->rebuild_check,
						   .read_repair = &mirror->copier.read_repair,
						   .verify = &mirror->copier.verify};
	mirror->source_change = (struct source_change){.context = context, .verify = &mirror->copier.verify};
	grow_init(&mirror->grow, context, &mirror->devices, &mirror->copier, &mirror->visibility);
	survivor_init(&mirror->survivor, context);
	ballot_init(&mirror->ballot, context);
	mirror->leader = (struct leader){.context = context,
					 .ballot = &mirror->ballot,
					 .grow = &mirror->grow,
					 .check = &mirror->rebuild_check,
					 .survivor = &mirror->survivor};
	mirror->blocker = (struct blocker){.context = context};
	mirror->hang = (struct hang){.context = context,
				     .io_health = &mirror->io_health,
				     .copier = &mirror->copier};
	mirror->visibility = (struct visibility){.context = context};
	mirror->role = (struct role_change){.context = context, .devices = &mirror->devices};
	mirror->reservation = (struct reservation){.context = context, .devices = &mirror->devices};

	upkeep_init(&mirror->upkeep, context, &mirror->copier.verify, &mirror->visibility, &mirror->ballot);

	TAILQ_INIT(&mirror->requests.queue);
}

static struct mirror *create(struct host *host, uint32_t number, const char *name, bool devices_exist)
{
	struct mirror *mirror = memory_new(sizeof(*mirror));
	struct context *context = &mirror->context;

	context->host = host;
	context->node = host->config.node;
	context->number = number;
	context->wake_ns = &mirror->wake_ns;
	(void)snprintf(context->name, sizeof(context->name), "%s", name);
	create_metadata(mirror);
	create_modules(mirror, devices_exist);
	return mirror;
}

void mirror_activate(struct mirror_list *list, struct host *host, uint32_t number,
		     const struct control_request *command, uint64_t token)
{
	struct mirror *mirror = create(host, number, command->name, false);

	mirror->list = list;
	context_identify(&mirror->context, &(struct uuid){0}); /* no UUID until the disks are found */
	degraded_allow(&mirror->context, degraded_consent_of(command));
	mirror->lifecycle.command = token;
	(void)activate_advance(mirror);
	LIST_INSERT_HEAD(list, mirror, entry);
}

void mirror_inherit(struct mirror_list *list, struct host *host, uint32_t number,
		    const struct standing_mirror *standing)
{
	struct mirror *mirror = create(host, number, standing->name, standing->stands);

	mirror->list = list;
	context_identify(&mirror->context, &standing->mirror);
	mirror->context.inherited = true;
	mirror->role.inherits_device = standing->stands && !standing->lacks_top;
	mirror->service = standing->service;
	mirror->context.was_suspended = standing->is_suspended && standing->service.state != SERVICE_RUNNING;
	mirror->context.was_paused = standing->is_suspended && !mirror->context.was_suspended;
	for (unsigned leg = 0; leg < LEGS && !mirror->context.was_suspended; leg++)
		mirror->context.legs_ran |= standing->leg_runs[leg] ? leg_bit(leg) : 0;
	mirror->lifecycle.handed_over = standing->handed_over;
	cleared_read_note(&mirror->context, standing->note);
	heartbeat_inherit(&mirror->context, standing);
	disks_inherit(&mirror->context, standing->leg_disks);
	hang_inherit(&mirror->hang, standing->leg_disks);
	reservation_inherit(&mirror->reservation);
	/*
	 * If the previous daemon has left the mirror without devices, activate it again. This node's slot may
	 * still be recorded as in use, and every leg change would then wait for this node's vote.
	 */
	if (!standing->stands)
		log_mirror(&mirror->context, LOG_NOTICE,
			   "the previous daemon exited while activating or deactivating this mirror. "
			   "Activating it again");
	/* Reload the inherited table, because it may predate a leg change (hazards K5 and K9). */
	devices_reload(&mirror->devices, false);
	(void)activate_advance(mirror);
	LIST_INSERT_HEAD(list, mirror, entry);
}

static void free_modules(struct mirror *mirror)
{
	requests_fini(mirror);
	upkeep_fini(&mirror->upkeep);
	rebuild_work_fini(&mirror->rebuild_work);
	rebuild_check_fini(&mirror->rebuild_check);
	slot_recovery_fini(&mirror->recovery);
	copier_fini(&mirror->copier);
	shortcut_fini(&mirror->shortcut);
	kernel_tables_fini(&mirror->tables);
	linger_fini(&mirror->linger);
	extents_fini(&mirror->extents);
	pattern_fini(&mirror->pattern);
}

void mirror_free(struct mirror *mirror)
{
	LIST_REMOVE(mirror, entry);
	search_close_all(&mirror->context);
	bitmaps_fini(&mirror->lifecycle.own_bitmaps);
	free_modules(mirror);
	unreadable_fini(&mirror->unreadable);
	cleared_fini(&mirror->cleared);
	slot_fini(&mirror->slot);
	replica_mirror_end(mirror->context.reports);
	free(mirror);
}

struct mirror *mirror_next(const struct mirror *mirror)
{
	return LIST_NEXT(mirror, entry);
}

struct mirror *mirror_by_name(const struct mirror_list *list, const char *name)
{
	struct mirror *mirror, *searching = NULL;
	struct uuid id;

	LIST_FOREACH (mirror, list, entry) {
		if (strcmp(mirror->context.name, name) != 0)
			continue;
		if (context_is_identified(&mirror->context))
			return mirror;
		searching = mirror;
	}
	if (uuid_from_text(name, &id) && !uuid_is_zero(&id))
		mirror = mirror_by_id(list, &id);
	return mirror != NULL ? mirror : searching;
}

struct mirror *mirror_by_id(const struct mirror_list *list, const struct uuid *id)
{
	struct mirror *mirror;

	LIST_FOREACH (mirror, list, entry)
		if (uuid_equal(&mirror->context.id, id))
			break;
	return mirror;
}

struct mirror *mirror_by_token(const struct mirror_list *list, uint64_t token)
{
	struct mirror *mirror;

	LIST_FOREACH (mirror, list, entry)
		if (mirror->context.number == TOKEN_MIRROR(token))
			break;
	return mirror;
}

struct mirror *mirror_by_log(struct mirror_list *list, const char *id_text)
{
	struct mirror *mirror;

	LIST_FOREACH (mirror, list, entry)
		if (strcmp(mirror->context.id_text, id_text) == 0)
			break;
	if (mirror != NULL && mirror != LIST_FIRST(list)) {
		LIST_REMOVE(mirror, entry);
		LIST_INSERT_HEAD(list, mirror, entry);
	}
	return mirror;
}

/* --- stepping --- */

static bool resume_deferred_command(struct mirror *mirror)
{
	uint64_t token = mirror->lifecycle.deferred_token;
	const char *refusal;

	if (token == 0 || context_phase(&mirror->context) == PHASE_HOLDING)
		return false;
	mirror->lifecycle.deferred_token = 0;
	refusal = mirror_handle_command(mirror, &mirror->lifecycle.deferred, token);
	if (refusal != NULL)
		effect_answer(&mirror->context.host->effects, &token, -EBUSY, refusal);
	return true;
}

static void note_if_stranded(struct mirror *mirror)
{
	const struct context *context = &mirror->context;
	bool has_halted = context_phase(context) == PHASE_STOPPED || own_standing(mirror) == STANDING_FROZEN;
	uint64_t hung_ns = hang_alone_since_ns(&mirror->hang);

	if (!context_devices_exist(context) || !nodes_others_can_serve(context))
		mirror->lifecycle.stranded_ns = 0;
	else if (!has_halted || (mirror->lifecycle.stranded_ns == 0 && hung_ns != 0))
		mirror->lifecycle.stranded_ns = hung_ns;
	else if (mirror->lifecycle.stranded_ns == 0)
		mirror->lifecycle.stranded_ns = context->host->now_ns;
}

static bool step_lifecycle(struct mirror *mirror)
{
	const struct context *context = &mirror->context;
	bool wants_to_serve = phase_has(context, TRAIT_ACTIVATING) || context_is_active(context);

	if (resume_deferred_command(mirror))
		return true;
	if (context_phase(&mirror->context) == PHASE_ABANDONING)
		return deactivate_advance(mirror);
	if (context_needs_upgrade(context) && wants_to_serve)
		return (!phase_has(context, TRAIT_LOADED) && halt_advance(mirror)) || activate_halt(mirror);
	unreadable_advance(context);
	departure_advance(context);
	liveness_advance(context);
	degraded_advance(&mirror->context);
	if (activate_refuse_if_lapsed(mirror) || halt_advance(mirror))
		return true;
	if (wants_to_serve && disks_any_has_rejection(context))
		devices_stop_inherited(&mirror->devices);
	if (phase_has(context, TRAIT_ACTIVATING))
		return activate_advance(mirror);
	if (phase_has(context, TRAIT_DEACTIVATING))
		return deactivate_advance(mirror);
	return serve_advance(mirror);
}

/*
 * While a leg failure is pending, returns the nodes at sites where another mirror keeps no leg in sync. This
 * set influences which leg of this mirror stays in sync, because all mirrors should keep their legs at the
 * same site.
 */
static node_set_t nodes_without_other_data(const struct mirror *mirror)
{
	const struct mirror *other;
	node_set_t nodes = 0;

	if (!change_failure_is_pending(&mirror->context))
		return 0;
	MIRROR_FOREACH (other, mirror->list)
		nodes |= other == mirror ? 0 : sites_nodes_without_data(&other->context);
	return nodes;
}

/*
 * Steps the modules that handle leg changes. Their order ensures that this node switches to the newest
 * superblock, and opens its disks, before it votes or leads under that superblock.
 */
static bool step_legs(struct mirror *mirror)
{
	const struct context *context = &mirror->context;

	if (context_is_in_use(context) || context_phase(context) == PHASE_SETTLING) {
		follow_earlier_growth(&mirror->follow);
		follow_poll(&mirror->follow);
		superblock_advance(context);
	}
	source_change_advance(&mirror->source_change);
	if (!context_is_in_use(context))
		return false;
	recording_advance(context);
	context_wake(context, ballot_blocked_until_ns(&mirror->ballot));
	context_wake(context, rebuild_check_retry_ns(&mirror->rebuild_check));
	if (change_pending_failures(context) != 0)
		cleared_invalidate(context, change_pending_failures(context));
	leg_request_check(context);
	failed_disk_advance(&mirror->failed_disk, context);
	failure_request_change(&mirror->failure);
	blocker_advance(&mirror->blocker, mirror_requests(mirror).blocked_by);
	return follow_advance(&mirror->follow) || search_advance(context) ||
	       error_reload_advance(&mirror->error_reload, mirror_requests(mirror).count > 0) ||
	       participant_advance(&mirror->participant) ||
	       survivor_advance(&mirror->survivor, nodes_without_other_data(mirror)) ||
	       leg_leader_advance(&mirror->leader);
}

/*
 * True if this node must read a newer superblock before it writes its slot. Leg changes do not wait for a
 * node that is activating or has halted its I/O, so a disk that it has open may have left the mirror, and
 * hold other data by now. A node that is still suspending or removing its devices does write, because it must
 * first release its resync lock.
 */
static bool defers_slot(const struct context *context)
{
	return !context_participates(context) && context_superblock_is_old(context) &&
	       !context_needs_upgrade(context) && !phase_has(context, TRAIT_ENDING_WRITES);
}

static bool step_slot_io(struct mirror *mirror)
{
	const struct context *context = &mirror->context;

	if (slot_io_write_is_due(context) && !defers_slot(context) &&
	    slot_io_write(context, disks_for_slot(context) & ~unreadable_withholds_slot(context)))
		return true;
	slot_io_read_headers(context);
	disks_wake_after_errors(context);
	return false;
}

/*
 * Lets the first module that can take a step take it, and returns false if none can. The next call begins at
 * the top again. So the kernel's requests come first, and every module sees the effects of those before it.
 * The slot is written last, so that one write carries all changes.
 */
static bool step(struct mirror *mirror)
{
	const struct context *context = &mirror->context;

	standing_update(context);
	service_update(context);
	role_watch(&mirror->role);
	lost_writes_advance(&mirror->lost_writes);
	if (requests_advance(mirror) || upkeep_advance(&mirror->upkeep) ||
	    reservation_advance(&mirror->reservation) || step_lifecycle(mirror) || step_legs(mirror) ||
	    role_advance(&mirror->role) || grow_advance(&mirror->grow) ||
	    local_reads_advance(&mirror->local_reads) || devices_advance(&mirror->devices) ||
	    linger_advance(&mirror->linger) || copier_advance(&mirror->copier) ||
	    slot_recovery_advance(&mirror->recovery))
		return true;
	if (!context_has_superblock(context))
		return false;
	if (fitting_advance(context) || admission_advance(context) || heartbeat_advance(context) ||
	    visibility_advance(&mirror->visibility))
		return true;
	return context_phase(context) != PHASE_FINISHING && step_slot_io(mirror);
}

void mirror_advance(struct mirror *mirror)
{
	unsigned steps = 0;

	mirror->wake_ns = NEVER_NS;
	sites_note_reports(&mirror->sites, &mirror->context);
	while (context_phase(&mirror->context) != PHASE_ENDED && step(mirror)) {
		steps++;
		assert(steps < STEPS_MAX);
		if (invariants_are_checked())
			mirror_check_invariants(mirror);
	}
	/* The modules below watch I/O in flight, so they run after the steps, which start that I/O. */
	if (context_phase(&mirror->context) == PHASE_ENDED)
		return;
	hang_advance(&mirror->hang);
	progress_advance(&mirror->context, devices_applying(&mirror->devices) != NULL);
	progress_note_ballot(&mirror->context,
			     !ballot_is_idle(&mirror->ballot) || participant_is_awaited(&mirror->context),
			     ballot_last_generation(&mirror->ballot));
	own_standing_update(mirror);
	if (context_phase(&mirror->context) != PHASE_ABANDONING)
		note_if_stranded(mirror);
	if (invariants_are_checked()) {
		mirror_check_invariants(mirror);
		mirror_check_waits(mirror);
	}
}

uint64_t mirror_wake_ns(const struct mirror *mirror)
{
	return mirror->wake_ns;
}

void mirror_wake_now(struct mirror *mirror)
{
	mirror->wake_ns = 0;
}

/*
 * The result grows with each action that the core asks the rest of the daemon to perform (an effect), and
 * also when the mirror's timer is set to an earlier time.
 */
uint64_t mirror_side_effects(const struct mirror *mirror)
{
	return mirror->context.host->effects.count - mirror->wake_ns;
}

uint64_t mirror_list_side_effects(const struct mirror_list *list)
{
	const struct mirror *mirror;
	uint64_t sum = 0;

	MIRROR_FOREACH (mirror, list)
		sum += mirror_side_effects(mirror);
	return sum;
}

/* --- I/O completions --- */

/*
 * Returns the bytes that a completed read of a disk's superblock area has delivered. Returns NULL if the read
 * has failed, or if the disk has a newer format, because nothing on such a disk may be interpreted.
 */
static const uint8_t *superblocks_read(const struct context *context, const struct event *event)
{
	const char *path = disks_get(context, TOKEN_LEG(event->token))->path;
	const uint8_t *bytes = unreadable_filter(context, event);

	return bytes != NULL && superblock_detect_newer_format(context, path, bytes, event->io.size) ? NULL
												     : bytes;
}

void mirror_handle_io(struct mirror *mirror, const struct event *event)
{
	const struct context *context = &mirror->context;
	enum purpose purpose = TOKEN_PURPOSE(event->token);
	unsigned leg = TOKEN_LEG(event->token);
	const int *errors = event->io.errors;
	size_t size = event->io.size;
	const struct disk_request request = disk_io_ended(context, event);
	bool is_awaited = request.legs != 0;
	bool is_flushed = false;

	lost_writes_io_ended(&mirror->lost_writes, &request, event);
	latency_io_ended(context, &request, errors[0]);
	if (request.type == EFFECT_FLUSH)
		is_flushed = disk_io_flush_ended(context, &request, errors);
	switch (purpose) {
	case FOR_SLOT_WRITE:
		if (slot_io_write_ended(context, &request, event))
			writes_headers_read(&mirror->writes);
		break;
	case FOR_HEADERS:
		if (is_awaited)
			peers_take(context->peers, context->host, leg, unreadable_filter(context, event),
				   size);
		break;
	case FOR_OWN_BITMAPS:
		bitmaps_take(&mirror->lifecycle.own_bitmaps, context->host, &context->superblock,
			     unreadable_filter(context, event), size);
		break;
	case FOR_RECOVERY:
		slot_recovery_bitmaps_read(&mirror->recovery, unreadable_filter(context, event), size);
		break;
	case FOR_REBUILD_CHECK:
		rebuild_check_bitmaps_read(&mirror->rebuild_check, unreadable_filter(context, event), size);
		break;
	case FOR_REBUILD_WORK: rebuild_work_bitmaps_read(&mirror->rebuild_work, context, event); break;
	case FOR_BITMAP_CHECK: unreadable_bitmaps_read(context, event); break;
	case FOR_HEARTBEAT:
		if (is_awaited)
			heartbeat_write_ended(context, &request, errors[0], event->io.bytes);
		break;
	case FOR_HEARTBEATS:
		if (is_awaited) {
			const uint8_t *bytes = superblocks_read(context, event);

			heartbeat_read_ended(context, &request, bytes, size);
			if (bytes != NULL && heartbeat_is_verified(context, leg))
				superblock_overtake_read(context, leg, bytes, size);
		}
		search_close_rejected(context);
		break;
	case FOR_SUPERBLOCKS:
		if (is_awaited)
			superblock_read_ended(context, &request, superblocks_read(context, event), size);
		break;
	case FOR_CLEARING_FLUSH: linger_flushed(&mirror->linger, is_flushed); break;
	case FOR_RELEASE_FLUSH: deactivate_flushed(mirror, errors); break;
	case FOR_LEG_FLUSH: participant_flushed(&mirror->participant, is_flushed); break;
	case FOR_COPY_FLUSH: copier_flushed(&mirror->copier, is_flushed); break;
	case FOR_REPEATED_FLUSH: error_reload_flushed(&mirror->error_reload, &request, is_flushed); break;
	case FOR_RANGE_LOCK:
		copier_slots_read(&mirror->copier, unreadable_filter(context, event), size);
		break;
	case FOR_COPY: copier_copied(&mirror->copier, event); break;
	case FOR_SURVIVOR_FLUSH: survivor_flushed(&mirror->survivor, leg, is_flushed); break;
	default: break;
	}
}

/* --- other events --- */

bool mirror_handle_request(struct mirror *mirror, const struct ulog_request *request)
{
	standing_update(&mirror->context);
	return requests_submit(mirror, request);
}

void mirror_handle_tables(struct mirror *mirror, const struct event *event)
{
	if (TOKEN_PURPOSE(event->token) == FOR_ROUTE) {
		shortcut_helper_ended(&mirror->shortcut, event);
		return;
	}
	io_health_plan_ends(&mirror->io_health, event->tables.error);
	devices_applied(&mirror->devices, event);
}

void mirror_distrust_tables(struct mirror *mirror, struct distrust distrust)
{
	if (!context_devices_exist(&mirror->context) && devices_applying(&mirror->devices) == NULL)
		return;
	if (mirror->requests.data_request_ns < distrust.since_ns)
		return;
	if (distrust.is_suspicion)
		reconnect_suspect(&mirror->reconnect);
	else
		reconnect_distrust(&mirror->reconnect);
}

bool mirror_distrust_is_stored(const struct mirror *mirror)
{
	return reconnect_distrust_is_stored(&mirror->reconnect);
}

void mirror_handle_health(struct mirror *mirror, const struct event *event)
{
	devices_health_arrived(&mirror->devices, &event->health.letters, event->token != 0);
	lost_writes_health_arrived(&mirror->lost_writes, &event->health.letters,
				   devices_repeat_failed_io(&mirror->devices));
}

void mirror_handle_healed(struct mirror *mirror, const struct event *event)
{
	heal_ended(mirror->upkeep.heal, event->healed.error, event->healed.text);
}

void mirror_handle_idle(struct mirror *mirror, const struct event *event)
{
	reservation_polled(&mirror->reservation, event->idle.tool_runs);
}

bool mirror_handle_found(struct mirror *mirror, const struct event *event)
{
	spares_found(mirror->upkeep.spares, event);
	if (TOKEN_PURPOSE(event->token) == FOR_SPARES)
		return false;
	if (TOKEN_PURPOSE(event->token) == FOR_VISIBILITY) {
		visibility_found(&mirror->visibility, event->found.disks, event->found.count);
		return false;
	}
	if (TOKEN_PURPOSE(event->token) == FOR_FAILED_DISK) {
		failed_disk_found(&mirror->failed_disk, &mirror->context, event->found.disks,
				  event->found.count);
		return false;
	}
	if (context_phase(&mirror->context) == PHASE_ABANDONING) {
		search_discard(&mirror->context);
		return false;
	}
	if (context_phase(&mirror->context) != PHASE_FINDING)
		search_ended(&mirror->context, event->found.disks, event->found.count);
	else if (!finding_search_ended(mirror, event))
		return false;
	search_check_inherited(&mirror->context, event);
	return true;
}

static const char *accept_block(struct mirror *mirror, uint64_t block, uint64_t token)
{
	bool was_accepted = bad_blocks_is_accepted(&mirror->copier.bad, block);
	const char *refusal = bad_blocks_accept(&mirror->copier.bad, block);

	if (refusal != NULL && !was_accepted)
		return refusal;
	effect_answer_result(&mirror->context.host->effects, &token, 0, "", result_of_success(!was_accepted));
	return NULL;
}

const char *mirror_handle_command(struct mirror *mirror, const struct control_request *command,
				  uint64_t token)
{
	bool deactivates = command->type == CONTROL_DEACTIVATE || command->type == CONTROL_DEACTIVATE_FORCED;

	if (mirror_is_isolated(mirror) && deactivates) {
		mirror->lifecycle.deferred = *command;
		mirror->lifecycle.deferred_token = token;
		(void)halt_now(mirror);
		return NULL;
	}
	switch (command->type) {
	case CONTROL_ACTIVATE:
		if (!activate_again(mirror, degraded_consent_of(command), token))
			effect_answer_result(&mirror->context.host->effects, &token, -EBUSY,
					     "it is being deactivated", RESULT(RESULT_DEACTIVATING));
		return NULL;
	case CONTROL_DEACTIVATE: return deactivate_start(mirror, false, token);
	case CONTROL_DEACTIVATE_FORCED: return deactivate_start(mirror, true, token);
	case CONTROL_PROMOTE: return role_start(&mirror->role, ROLE_WRITER, token);
	case CONTROL_DEMOTE: return role_start(&mirror->role, ROLE_STANDBY, token);
	case CONTROL_VERIFY:
	case CONTROL_VERIFY_DUE: return scrub_start(mirror->upkeep.scrub, command, token);
	case CONTROL_ACCEPT_BLOCK: return accept_block(mirror, command->block, token);
	case CONTROL_ACCEPT_LOSS: return lost_writes_accept(&mirror->lost_writes, token);
	case CONTROL_VERIFY_CANCEL: return scrub_cancel(mirror->upkeep.scrub, token);
	case CONTROL_DIFFERENCES: return scrub_list_differences(mirror->upkeep.scrub, token);
	case CONTROL_SET: return settings_start(mirror->upkeep.settings, command, token);
	case CONTROL_SPARE_ADDED:
	case CONTROL_SPARE_REMOVED:
		spares_hurry(mirror->upkeep.spares);
		return settings_start(mirror->upkeep.settings, command, token);
	case CONTROL_CHANGE_LEG:
	case CONTROL_HEAL_LEG:
		if (!context_is_active(&mirror->context))
			return "it is not active here";
		return leg_request_start(&mirror->context, command, token);
	case CONTROL_SET_SOURCE: return source_change_start(&mirror->source_change, &command->change, token);
	case CONTROL_GROW:
	case CONTROL_GROW_TO: return grow_start(&mirror->grow, command, token);
	case CONTROL_RESERVE:
	case CONTROL_RESERVE_IF_POSSIBLE:
		return reservation_start(&mirror->reservation, &command->change.disk, token);
	case CONTROL_MAILED:
		outage_note_mail(mirror->upkeep.outage, command->mark);
		effect_answer(&mirror->context.host->effects, &token, 0, "");
		return NULL;
	case CONTROL_CHECK_DISK: return visibility_ask(&mirror->visibility, &command->change.disk, token);
	default: return "no such command";
	}
}

void mirror_handle_command_end(struct mirror *mirror, uint64_t token)
{
	if (token == mirror->lifecycle.command)
		degraded_withdraw(&mirror->context);
	role_command_ended(&mirror->role, token);
}

void mirror_inspect_devices(struct mirror *mirror, const struct event *result, inspect_fn *inspect)
{
	devices_inspect(&mirror->devices, result, inspect);
}

void mirror_count_discards(struct mirror *mirror, uint32_t counter)
{
	discards_take_counter(&mirror->devices.discards, counter);
}

void mirror_handle_sample(struct mirror *mirror, uint64_t now_ns, const struct io_sample *sample)
{
	bool is_flowing = io_health_sample(&mirror->io_health, now_ns, sample,
					   mirror_requests(mirror).count > 0);

	progress_sample(&mirror->context, now_ns, &sample->mirror.queues[IO_WRITES], is_flowing);
	latency_sample(&mirror->context, sample);
}

/* --- for the status and the broadcasts --- */

const struct context *mirror_context(const struct mirror *mirror)
{
	return &mirror->context;
}

const struct devices *mirror_devices(const struct mirror *mirror)
{
	return &mirror->devices;
}

uint64_t mirror_routed_regions(const struct mirror *mirror)
{
	return shortcut_regions(&mirror->shortcut);
}

uint64_t mirror_lost_writes_s(const struct mirror *mirror)
{
	return lost_writes_since_s(&mirror->lost_writes);
}

enum site_state mirror_site_state(const struct mirror *mirror, leg_set_t hung)
{
	return sites_state(&mirror->sites, &mirror->context, hung);
}

enum read_reason mirror_read_reason(const struct mirror *mirror)
{
	return local_reads_reason(&mirror->local_reads);
}

const struct io_health *mirror_io_health(const struct mirror *mirror)
{
	return &mirror->io_health;
}

const struct copier *mirror_copier(const struct mirror *mirror)
{
	return &mirror->copier;
}

const struct survivor *mirror_survivor(const struct mirror *mirror)
{
	return &mirror->survivor;
}

const struct reservation *mirror_reservation(const struct mirror *mirror)
{
	return &mirror->reservation;
}

const struct upkeep_parts *mirror_upkeep(const struct mirror *mirror)
{
	return &mirror->upkeep;
}

const char *mirror_diverged_disk(const struct mirror *mirror, unsigned leg)
{
	return failed_disk_diverged(&mirror->failed_disk, leg);
}

const char *mirror_returned_disk(const struct mirror *mirror, unsigned leg)
{
	return failed_disk_returned(&mirror->failed_disk, leg);
}

bool mirror_is_standby(const struct mirror *mirror)
{
	return role_is_standby(&mirror->role);
}

bool mirror_is_isolated(const struct mirror *mirror)
{
	return context_is_active(&mirror->context) && mirror->halt.is_overdue;
}

uint64_t mirror_stranded_since_ns(const struct mirror *mirror)
{
	return mirror->lifecycle.stranded_ns;
}

struct condition mirror_wait(const struct mirror *mirror)
{
	return mirror->lifecycle.wait;
}

uint64_t mirror_wait_since_ns(const struct mirror *mirror)
{
	return mirror->lifecycle.wait_ns;
}

bool mirror_is_blocked(const struct mirror *mirror)
{
	return lifecycle_is_blocked(mirror);
}

/*
 * A disk error that this daemon has not seen yet does not keep it from handing the mirror over to the next
 * daemon, which finds the error in the dm-mirror table's status. But a table reload would erase that error,
 * so no reload may be pending.
 */
bool mirror_can_hand_over(const struct mirror *mirror)
{
	const struct context *context = &mirror->context;

	return context_is_active(context) && devices_are_current(&mirror->devices) &&
	       disks_all_work(context) && !disk_io_is_flushing(context) &&
	       slot_resync_is_durable(context->slot);
}

struct request_summary mirror_requests(const struct mirror *mirror)
{
	return requests_summary(&mirror->requests);
}

bool mirror_is_recording_recovery(const struct mirror *mirror)
{
	return slot_recovery_is_recording(&mirror->recovery) && disks_all_work(&mirror->context);
}

struct record_visibility mirror_visibility_record(const struct mirror *mirror)
{
	return visibility_record(&mirror->visibility);
}

struct record_latency mirror_latency_record(const struct mirror *mirror)
{
	return source_change_record(&mirror->source_change);
}
