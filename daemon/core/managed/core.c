/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/core.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <syslog.h>

#include "common/invariant.h"
#include "daemon/core/managed/discovery/admission.h"
#include "daemon/core/managed/metadata/latency.h"
#include "daemon/core/managed/node/commands.h"
#include "daemon/core/managed/node/confirmation.h"
#include "daemon/core/managed/node/internal.h"
#include "daemon/core/managed/legs/reservation.h"
#include "daemon/core/managed/metadata/cleared.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/liveness.h"
#include "daemon/core/managed/node/records.h"
#include "daemon/core/managed/node/refusals.h"
#include "daemon/core/managed/mirror/requests.h"
#include "daemon/core/managed/status.h"
#include "daemon/core/managed/upkeep/upkeep.h"
#include "daemon/core/managed/node/probes.h"
#include "daemon/core/widening.h"
#include "protocol/timeouts.h"
#include "daemon/core/timers.h"

#define DEFAULT(value, otherwise) ((value) == 0 ? (otherwise) : (value))

struct core *core_new(const struct core_config *config)
{
	struct core *core = calloc(1, sizeof(*core));
	struct core_config *own;

	if (core == NULL)
		return NULL;
	own = &core->host.config;
	*own = *config;
	if (config->alone && config->fencing != FENCING_ASSUME)
		own->fencing = FENCING_NONE;
	own->window_bytes = DEFAULT(config->window_bytes, UINT64_C(8) << 20);
	/* More than a small mirror has. Its basic window is reduced, and too small to be copied one at a time. */
	own->sliding_windows = DEFAULT(config->sliding_windows, 512);
	own->widening_misses = DEFAULT(config->widening_misses, WIDENING_MISSES_DEFAULT);
	own->route_runs = DEFAULT(config->route_runs, ROUTE_RUNS_MAX);
	own->frame_bytes = DEFAULT(config->frame_bytes, 64 * 1024);
	own->round_blocks = DEFAULT(config->round_blocks, 64);
	own->waiting_max = DEFAULT(config->waiting_max, 4096);
	own->calm_ns = DEFAULT(config->calm_ns, DISRUPTION_NS);
	own->lag_rounds = DEFAULT(config->lag_rounds, LAG_ROUNDS);
	own->hang_timeout_ns = DEFAULT(config->hang_timeout_ns, HANG_TIMEOUT_DEFAULT_S * CORE_NS_PER_S);
	own->fence_timeout_ns = DEFAULT(config->fence_timeout_ns, FENCE_TIMEOUT_DEFAULT_S * CORE_NS_PER_S);
	core->host.configured = config->alone ? node_bit(config->node) : ALL_NODES;
	memcpy(core->host.owners, config->owners, sizeof(config->owners));
	core->host.random = config->seed;
	core->wake_ns = NEVER_NS;
	bytes_writer_init(&core->reporter.frame);
	LIST_INIT(&core->mirrors);
	inquiry_init(&core->inquiry);
	return core;
}

void core_free(struct core *core)
{
	if (core == NULL)
		return;
	while (!LIST_EMPTY(&core->mirrors))
		mirror_free(LIST_FIRST(&core->mirrors));
	reporter_fini(&core->reporter);
	drains_fini(&core->drains);
	inquiry_fini(&core->inquiry);
	records_fini(&core->host);
	refusals_fini(&core->host);
	replica_fini(&core->host.replica);
	INVARIANT(LIST_EMPTY(&core->host.replica.mirrors) && LIST_EMPTY(&core->host.replica.draining));
	effects_fini(&core->host.effects);
	free(core);
}

void core_recall_modes(struct core *core, node_id_t node, fencing_set_t modes)
{
	host_set_mode(&core->host, node, modes);
}

bool core_recall_record(struct core *core, const uint8_t sector[SECTOR_BYTES], const struct last_names *names)
{
	return records_load(&core->host, sector, names);
}

bool core_serves(struct core *core, const char *uuid)
{
	return mirror_by_log(&core->mirrors, uuid) != NULL;
}

/* --- taking steps --- */

/* Frees the mirror if it has ended. */
static void advance(struct core *core, struct mirror *mirror)
{
	mirror_advance(mirror);
	reporter_check(&core->reporter, mirror);
	if (mirror_wake_ns(mirror) < core->wake_ns)
		core->wake_ns = mirror_wake_ns(mirror);
	if (context_phase(mirror_context(mirror)) == PHASE_ENDED)
		mirror_free(mirror);
}

/* Those that have something to do by now. */
static void due_advance(struct core *core)
{
	struct mirror *mirror = LIST_FIRST(&core->mirrors), *next;

	core->wake_ns = NEVER_NS;
	for (; mirror != NULL; mirror = next) {
		next = mirror_next(mirror);
		if (mirror_wake_ns(mirror) <= core->host.now_ns)
			advance(core, mirror);
		else if (mirror_wake_ns(mirror) < core->wake_ns)
			core->wake_ns = mirror_wake_ns(mirror);
	}
}

static void all_advance(struct core *core)
{
	struct mirror *mirror;

	MIRROR_FOREACH (mirror, &core->mirrors)
		mirror_wake_now(mirror);
	due_advance(core);
	reporter_restart(&core->reporter);
}

/* Others must be able to learn of this node's death before a mirror is used. Without the lock it counts as idle. */
static void fence_hold(struct core *core)
{
	if (core->fencing == (!LIST_EMPTY(&core->mirrors) || core->host.heartbeat_writes > 0))
		return;
	core->fencing = !core->fencing;
	(void)effect_add(&core->host.effects, core->fencing ? EFFECT_FENCE_HOLD : EFFECT_FENCE_RELEASE, 0);
	if (!core->fencing)
		core->host.fence_held = false;
}

static bool is_awaited(const struct core *core, const struct fence_watch *watch)
{
	const struct mirror *mirror;

	MIRROR_FOREACH (mirror, &core->mirrors)
		if (liveness_awaits(mirror_context(mirror), watch))
			return true;
	return false;
}

/* The program would fence a node that has released its slots, or that is known to be dead and may be booting. */
static void cancel_needless_fencing(struct core *core)
{
	struct host *host = &core->host;

	for (unsigned i = 0; host->config.fencing == FENCING_PROGRAM && i < host->watch_count; i++)
		if (host->watches[i].state == WATCH_ASKED && !is_awaited(core, &host->watches[i]))
			host_unwatch(host, &host->watches[i]);
}

/* --- events of the kernel and of device-mapper --- */

static void on_standing(struct core *core, const struct event *event)
{
	for (size_t i = 0; i < event->standing.count; i++)
		mirror_inherit(&core->mirrors, &core->host, ++core->mirror_number,
			       &event->standing.mirrors[i]);
	core->host.knows_standing = true;
	/* Without mirrors the lock of a killed daemon is released. */
	core->fencing = event->standing.count == 0;
}

static void refuse_unknown(struct core *core, const struct ulog_request *request)
{
	switch (request->type) {
	case ULOG_CTR:
		effect_log(&core->host.effects, LOG_ERR,
			   "a table for mirror %s was refused: no such mirror is active on this node. Use "
			   "`mirrorlogctl create` to create a mirror, and `mirrorlogctl activate` to load "
			   "its tables",
			   request->uuid);
		requests_refuse(&core->host, request, -ENODEV);
		break;
	case ULOG_DTR:
	case ULOG_PRESUSPEND:
	case ULOG_POSTSUSPEND: requests_refuse(&core->host, request, 0); break;
	default: requests_refuse(&core->host, request, -ESRCH); break;
	}
}

/* Returns true when nothing else can have changed. */
static bool on_kernel(struct core *core, const struct event *event)
{
	struct mirror *mirror = mirror_by_log(&core->mirrors, event->kernel.uuid);

	core->host.requests++;
	if (mirror == NULL) {
		refuse_unknown(core, &event->kernel);
		return true;
	}
	if (mirror_handle_request(mirror, &event->kernel))
		return true;
	advance(core, mirror);
	return false;
}

static void on_health(struct core *core, const struct event *event)
{
	struct mirror *mirror = mirror_by_name(&core->mirrors, event->health.name);

	if (mirror == NULL)
		return;
	mirror_handle_health(mirror, event);
	advance(core, mirror);
}

static void on_distrust(struct core *core, struct distrust distrust)
{
	struct mirror *mirror;

	MIRROR_FOREACH (mirror, &core->mirrors)
		mirror_distrust_tables(mirror, distrust);
}

/* --- disks --- */

static void on_io(struct core *core, const struct event *event)
{
	struct mirror *mirror = mirror_by_token(&core->mirrors, event->token);

	INVARIANT(IMPLIES(TOKEN_PURPOSE(event->token) == FOR_HEARTBEAT, core->host.heartbeat_writes > 0));
	core->host.heartbeat_writes -= TOKEN_PURPOSE(event->token) == FOR_HEARTBEAT;
	if (mirror == NULL)
		return;
	mirror_handle_io(mirror, event);
	advance(core, mirror);
}

static void close_found(struct core *core, const struct event *event)
{
	for (size_t i = 0; i < event->found.count; i++)
		effect_add(&core->host.effects, EFFECT_CLOSE, 0)->disks[0] = event->found.disks[i].disk;
}

static void on_found(struct core *core, const struct event *event)
{
	struct mirror *mirror = mirror_by_token(&core->mirrors, event->token);

	if (mirror == NULL || !mirror_handle_found(mirror, event))
		close_found(core, event);
	if (mirror != NULL)
		advance(core, mirror);
}

static void on_tables(struct core *core, const struct event *event)
{
	struct mirror *mirror = mirror_by_token(&core->mirrors, event->token);

	if (mirror == NULL)
		return;
	mirror_handle_tables(mirror, event);
	advance(core, mirror);
}

static void on_healed(struct core *core, const struct event *event)
{
	struct mirror *mirror = mirror_by_token(&core->mirrors, event->token);

	if (mirror == NULL)
		return;
	mirror_handle_healed(mirror, event);
	advance(core, mirror);
}

static void on_idle_checked(struct core *core, const struct event *event)
{
	struct mirror *mirror = mirror_by_token(&core->mirrors, event->token);

	if (mirror == NULL) {
		drains_checked(&core->drains, &core->host, &core->mirrors, event);
		return;
	}
	mirror_handle_idle(mirror, event);
	advance(core, mirror);
}

static void on_stored(struct core *core, const struct event *event)
{
	struct mirror *mirror = mirror_by_id(&core->mirrors, records_stored(&core->host, event));

	if (mirror != NULL)
		advance(core, mirror);
}

/* --- the group --- */

static void on_node_list(struct core *core, const struct event *event)
{
	core->host.configured = event->node_list.count == 0 ? ALL_NODES : 0;
	for (size_t i = 0; i < event->node_list.count; i++)
		core->host.configured |= node_bit(event->node_list.nodes[i]);
	core->host.has_short_timeouts = event->node_list.has_short_timeouts;
}

static void on_view(struct core *core, const struct event *event)
{
	effect_log(&core->host.effects, LOG_DEBUG, "nodes in the group: %zu%s", event->view.count,
		   event->view.quorate ? ", and quorum" : ", and no quorum");
	core->host.quorate = event->view.quorate;
	/* Quorum may come or go while the members stay: what they have reported holds. */
	if (replica_view(&core->host.replica, event->view.members, event->view.count))
		core->reporter.under_way = false;
	probes_invalidate(&core->host);
}

static void on_node_dead(struct core *core, const struct event *event)
{
	if (event->node_dead.probe)
		probes_answer(&core->host, event->node_dead.node, event->node_dead.boot);
	else
		host_take_verdict(&core->host, event->node_dead.node, event->node_dead.boot);
}

/* Most records are about one mirror, and the others have nothing to do. Returns false when a record concerns all. */
static bool record_take(struct core *core, node_id_t node, const struct record *record)
{
	const struct uuid *id = record_mirror(record);
	struct mirror *mirror = id == NULL ? NULL : mirror_by_id(&core->mirrors, id);
	const struct node_report *sender = replica_node(&core->host.replica, node);

	if (record->type == RECORD_UNSUPPORTED && replica_is_member(&core->host.replica, node) &&
	    !sender->unsupported)
		effect_log(&core->host.effects, LOG_ERR,
			   "node %u requires a newer release (record type %u): activation, resync and leg "
			   "changes wait. Next: upgrade mirrorlogd on this node",
			   node, record->unsupported);
	if (record->type == RECORD_FEATURES)
		host_set_mode(&core->host, node,
			      (fencing_set_t)(record->features.compatible >> FEATURE_FENCING_SHIFT));
	if (record->type == RECORD_REMEMBERED) {
		bool is_renewal = records_is_renewal(&core->host, node, &record->remembered.record);

		refusals_check(&core->host, &record->remembered.record, is_renewal);
		if (node != core->host.config.node)
			records_learn(&core->host, &record->remembered.record, is_renewal);
	}
	if (record->type == RECORD_HEARTBEAT && mirror != NULL &&
	    replica_is_member(&core->host.replica, node))
		admission_record_arrives(mirror_context(mirror), node, &record->heartbeat);
	replica_apply(&core->host.replica, node, record);
	if (mirror != NULL)
		mirror_wake_now(mirror);
	return id != NULL;
}

/* Returns true when all mirrors are concerned. */
static bool on_deliver(struct core *core, const struct event *event)
{
	node_id_t node = event->deliver.node;
	const struct node_report *report = replica_node(&core->host.replica, node);
	node_set_t too_old = replica_too_old(&core->host.replica);
	struct frame_reader reader;
	struct record record;
	bool all = false;
	int result = frame_open(&reader, event->deliver.bytes, event->deliver.size);

	core->host.frames_delivered++;
	if (node == core->host.config.node) {
		core->reporter.under_way = false;
		reporter_restart(&core->reporter);
	}
	while (result >= 0 && (result = frame_next(&reader, &record)) == 1) {
		all |= !record_take(core, node, &record);
		record_fini(&record);
	}
	if (result < 0)
		effect_log(&core->host.effects, LOG_ERR, "node %u: a message was refused: %s", node,
			   result == -EPROTONOSUPPORT ? "its daemon runs an incompatible version"
						      : "malformed");
	if (replica_too_old(&core->host.replica) & ~too_old)
		effect_log(&core->host.effects, LOG_ERR, "%s", host_old_member_text(&core->host));
	all |= host_node_reports(&core->host, node);
	/* The newest limits for copying count, whoever knows them. */
	if (report != NULL && report->copying.stamp > core->host.copying.stamp)
		core->host.copying = report->copying;
	return all;
}

/* --- one event --- */

/* Returns true when only a request of the kernel was answered. */
static bool handle(struct core *core, const struct event *event)
{
	switch (event->type) {
	case EVENT_KERNEL: return on_kernel(core, event);
	case EVENT_IO: on_io(core, event); return false;
	case EVENT_FOUND: on_found(core, event); return false;
	case EVENT_TABLES: on_tables(core, event); return false;
	case EVENT_HEALTH: on_health(core, event); return false;
	case EVENT_HEALED: on_healed(core, event); return false;
	case EVENT_IDLE_CHECKED: on_idle_checked(core, event); return false;
	case EVENT_SURVEYED: inquiry_surveyed(&core->inquiry, &core->mirrors, event); return false;
	case EVENT_STORED: on_stored(core, event); return false;
	case EVENT_NODE_LIST: on_node_list(core, event); break;
	case EVENT_TIMER: due_advance(core); return false;
	case EVENT_STANDING: on_standing(core, event); break;
	case EVENT_DISTRUST: on_distrust(core, event->distrust); break;
	case EVENT_STOPPING: core->host.is_stopping = true; break;
	case EVENT_VIEW: on_view(core, event); break;
	case EVENT_DELIVER:
		if (on_deliver(core, event))
			break;
		due_advance(core);
		return false;
	case EVENT_NODE_DEAD: on_node_dead(core, event); break;
	case EVENT_FENCE_HELD: core->host.fence_held = true; break;
	case EVENT_COMMAND: commands_handle(core, event); break;
	case EVENT_COMMAND_ENDED: commands_handle_end(core, event->token); break;
	default: abort(); /* an event for external tables */
	}
	all_advance(core);
	return false;
}

static void check_invariants(const struct core *core, const struct event *event)
{
	const struct host *host = &core->host;
	const struct mirror *mirror;

	INVARIANT(core->fencing == (!LIST_EMPTY(&core->mirrors) || host->heartbeat_writes > 0));
	INVARIANT(core_deadline_ns(core) <= host->records.due_ns);
	records_check_invariants(host);
	/* The rest costs more, and a violation lasts, so it is checked only after events of the group. */
	if (event->type != EVENT_DELIVER && event->type != EVENT_VIEW)
		return;
	MIRROR_FOREACH (mirror, &core->mirrors)
		INVARIANT(context_phase(mirror_context(mirror)) != PHASE_ENDED &&
			  core->wake_ns <= mirror_wake_ns(mirror));
	replica_check_invariants(&host->replica);
	host_check_invariants(host);
	probes_check_invariants(host);
}

void core_step(struct core *core, const struct event *event, struct effects *ret_effects)
{
	effects_clear(&core->host.effects);
	core->host.now_ns = event->now_ns;
	core->host.wall_s = event->wall_s;
	if (!handle(core, event)) {
		uint64_t drain_ns, inquiry_ns, store_ns;

		if (confirmation_advance(core))
			all_advance(core);
		drain_ns = drains_advance(&core->drains, &core->host, &core->mirrors);
		inquiry_ns = inquiry_advance(&core->inquiry, &core->host);
		store_ns = records_advance(&core->host);
		fence_hold(core);
		cancel_needless_fencing(core);
		core->report_ns = reporter_advance(&core->reporter, &core->host, &core->mirrors,
						   &core->drains, &core->inquiry.record);
		if (drain_ns < core->report_ns)
			core->report_ns = drain_ns;
		if (inquiry_ns < core->report_ns)
			core->report_ns = inquiry_ns;
		if (store_ns < core->report_ns)
			core->report_ns = store_ns;
		if (invariants_are_checked())
			check_invariants(core, event);
	}
	ret_effects->items = core->host.effects.items;
	ret_effects->count = core->host.effects.count;
}

void core_forget_stale_paths(struct core *core, disk_is_gone_fn *is_gone)
{
	struct mirror *mirror;

	MIRROR_FOREACH (mirror, &core->mirrors)
		disks_forget_stale_paths(mirror_context(mirror), is_gone);
}

void core_refresh_spares(struct core *core, disk_is_gone_fn *is_gone, traits_refresh_fn *refresh)
{
	struct mirror *mirror;

	MIRROR_FOREACH (mirror, &core->mirrors)
		spares_refresh(mirror_upkeep(mirror)->spares, is_gone, refresh);
}

void core_hand_over(const struct core *core, hand_over_fn *each, void *context)
{
	const struct mirror *mirror;
	struct bytes_writer note;

	MIRROR_FOREACH (mirror, &core->mirrors) {
		if (!mirror_can_hand_over(mirror))
			continue;
		bytes_writer_init(&note);
		cleared_write_note(mirror_context(mirror), &note);
		each(context, &mirror_context(mirror)->id,
		     (struct handover_note){.bytes = note.bytes, .size = note.size});
		bytes_writer_fini(&note);
	}
}

bool core_hand_over_is_pending(const struct core *core)
{
	const struct mirror *mirror;

	MIRROR_FOREACH (mirror, &core->mirrors) {
		const struct context *context = mirror_context(mirror);

		if (context_is_active(context) && disks_all_work(context) && !mirror_can_hand_over(mirror))
			return true;
		if (devices_preferred(mirror_devices(mirror)) != 0)
			return true;
	}
	return false;
}

bool core_distrust_is_stored(const struct core *core)
{
	const struct mirror *mirror;

	MIRROR_FOREACH (mirror, &core->mirrors)
		if (!mirror_distrust_is_stored(mirror))
			return false;
	return true;
}

uint64_t core_deadline_ns(const struct core *core)
{
	return core->wake_ns < core->report_ns ? core->wake_ns : core->report_ns;
}

/* --- observations, which have no effects --- */

size_t core_list_sampled(const struct core *core, struct uuid *ret_mirrors, size_t room)
{
	const struct mirror *mirror;
	size_t count = 0;

	MIRROR_FOREACH (mirror, &core->mirrors) {
		if (count < room)
			ret_mirrors[count] = mirror_context(mirror)->id;
		count++;
	}
	return count;
}

leg_set_t core_sampled_legs(const struct core *core, const struct uuid *id)
{
	const struct mirror *mirror = mirror_by_id(&core->mirrors, id);
	leg_set_t listed = mirror != NULL ? mirror_context(mirror)->superblock.listed : 0;

	return listed != 0 ? listed : ALL_LEGS;
}

void core_take_sample(struct core *core, uint64_t now_ns, const struct uuid *id,
		      const struct io_sample *sample)
{
	struct mirror *mirror;

	MIRROR_FOREACH (mirror, &core->mirrors)
		if (uuid_equal(&mirror_context(mirror)->id, id))
			mirror_handle_sample(mirror, now_ns, sample);
}

void core_inspect_devices(struct core *core, const struct event *next, inspect_fn *inspect)
{
	struct mirror *mirror;

	if (next == NULL || (next->type == EVENT_COMMAND && next->command.type == CONTROL_ACTIVATE)) {
		MIRROR_FOREACH (mirror, &core->mirrors)
			mirror_inspect_devices(mirror, NULL, inspect);
	} else if (next->type == EVENT_TABLES) {
		mirror = mirror_by_token(&core->mirrors, next->token);
		if (mirror != NULL)
			mirror_inspect_devices(mirror, next, inspect);
	}
}

void core_count_discards(struct core *core, const struct event *next, discards_fn *count)
{
	struct mirror *mirror;

	if (next == NULL) {
		MIRROR_FOREACH (mirror, &core->mirrors)
			mirror_count_discards(mirror, count(&mirror_context(mirror)->id));
	} else if (next->type == EVENT_HEALTH) {
		mirror = mirror_by_name(&core->mirrors, next->health.name);
		if (mirror != NULL)
			mirror_count_discards(mirror, count(&mirror_context(mirror)->id));
	}
}
