/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/status.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/invariant.h"
#include "common/memory.h"
#include "daemon/core/managed/diagnosis/diagnosis.h"
#include "daemon/core/managed/diagnosis/start_forecast.h"
#include "daemon/core/managed/discovery/degraded.h"
#include "daemon/core/managed/metadata/latency.h"
#include "daemon/core/managed/metadata/liveness_check.h"
#include "daemon/core/managed/node/internal.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/managed/node/records.h"
#include "daemon/core/managed/node/refusals.h"
#include "daemon/core/managed/upkeep/claim.h"
#include "daemon/core/managed/upkeep/outage.h"
#include "daemon/core/managed/upkeep/upkeep.h"
#include "daemon/core/timers.h"

/* --- one mirror --- */

/* How many regions several sets have together. Most often one of them has all, and nothing is copied. */
struct together {
	const struct region_set *only;
	struct region_set all;
};

static void together_add(struct together *together, const struct region_set *set)
{
	if (region_set_is_empty(set))
		return;
	if (together->only == NULL) {
		together->only = set;
		return;
	}
	if (together->only != &together->all)
		region_set_copy(&together->all, together->only);
	together->only = &together->all;
	region_set_union_with(&together->all, set);
}

static uint64_t together_end(struct together *together)
{
	uint64_t count = together->only == NULL ? 0 : region_set_count(together->only);

	region_set_fini(&together->all);
	return count;
}

static void count_regions(const struct mirror *mirror, struct status_mirror *status)
{
	const struct context *context = mirror_context(mirror);
	struct together resync_bits = {.only = NULL}, marks = {.only = NULL};

	status->own_dirty_regions = region_set_count(slot_resync_bits(context->slot));
	status->own_routed_regions = mirror_routed_regions(mirror);
	status->own_marked_regions = region_set_count(slot_marks(context->slot));
	together_add(&resync_bits, slot_resync_bits(context->slot));
	together_add(&marks, slot_marks(context->slot));
	for (node_id_t node = 1; node <= SLOTS_MAX; node++) {
		const struct report *report = context_report(context, node);

		if (report != NULL || (node == context->node && context_is_active(context)))
			status->active_nodes[status->active_count++] = node;
		if (report == NULL || node == context->node)
			continue;
		together_add(&resync_bits, &report->resync_bits);
		together_add(&marks, &report->marks);
	}
	status->dirty_regions = together_end(&resync_bits);
	status->marked_regions = together_end(&marks);
}

static enum leg_fault leg_fault_of(const struct mirror *mirror, unsigned leg, uint64_t wait_ns)
{
	const struct context *context = mirror_context(mirror);
	const struct leg_disk *disk = disks_get(context, leg);
	const struct leg_change *proposal = &context->superblock.proposal;
	/* The removal of a leg, as at the end of a move, is no fault of its disk. */
	leg_set_t failing = leg_change_failing(proposal) & ~(proposal->removes ? leg_bit(proposal->leg) : 0);
	bool is_closed = context_has_superblock(context) && context->superblock.legs[leg].state != LEG_OUT &&
			 disk->handle == 0;

	if (disks_is_rejected(context, leg) || (is_closed && disks_rejection(context, leg) != DISK_INTACT))
		return LEG_FAULT_REJECTED;
	if (wait_ns >= IO_OUTAGE_NS)
		return LEG_FAULT_HUNG;
	if (io_health_leg_has_errors(mirror_io_health(mirror), leg) && !disks_has_conflict(context, leg))
		return LEG_FAULT_ERRORS;
	if (is_closed && disk->fit.misfit == MISFIT_NONE)
		return LEG_FAULT_MISSING;
	return leg_set_has(failing, leg) && context->superblock.legs[leg].state != LEG_OUT ? LEG_FAULT_FAILING
											   : LEG_FAULT_NONE;
}

static void fill_io(const struct mirror *mirror, uint64_t now_ns, struct status_mirror *status)
{
	struct request_summary requests = mirror_requests(mirror);
	uint64_t request_wait_ns = io_health_own_wait_ns(mirror_io_health(mirror), requests.oldest_ns,
							 now_ns);

	status->waiting_requests = requests.count;
	status->blocked_by = requests.blocked_by;
	status->oldest_wait_ns = io_health_wait_ns(mirror_io_health(mirror), now_ns);
	if (requests.count > 0 && request_wait_ns > status->oldest_wait_ns)
		status->oldest_wait_ns = request_wait_ns;
	status->backlog_ns = io_health_backlog_ns(mirror_io_health(mirror));
	if (mirror_stranded_since_ns(mirror) != 0)
		status->stranded_ns = now_ns - mirror_stranded_since_ns(mirror);
	status->io_errors = io_health_is_failing(mirror_io_health(mirror), now_ns);
	for (struct status_leg *leg = status->legs; leg < status->legs + status->leg_count; leg++) {
		leg->wait_ns = io_health_leg_wait_ns(mirror_io_health(mirror), leg->index, now_ns);
		leg->fault = leg_fault_of(mirror, leg->index, leg->wait_ns);
	}
}

static void fill_legs(const struct mirror *mirror, struct status_mirror *status)
{
	const struct context *context = mirror_context(mirror);
	const struct superblock *superblock = &context->superblock;

	status->leg_count = leg_set_count(superblock->listed);
	for (unsigned number = 0; number < status->leg_count; number++) {
		unsigned leg = superblock_leg_of(superblock, number);
		const struct leg_disk *disk = disks_get(context, leg);
		struct status_leg *ret = &status->legs[number];

		ret->index = leg;
		/* A leg that is out keeps its path until core_forget_stale_paths() finds the device gone. */
		(void)snprintf(ret->path, sizeof(ret->path), "%s", disk->path);
		memcpy(ret->wwid, disk->wwid, sizeof(ret->wwid));
		if (*disk->path == '\0')
			(void)snprintf(ret->last_name, sizeof(ret->last_name), "%s",
				       disks_last_name(context, leg));
		if (disk->handle != 0) {
			ret->major = disk->major;
			ret->minor = disk->minor;
		}
		ret->disk = superblock->legs[leg].disk;
		ret->state = superblock->legs[leg].state;
		ret->since_s = superblock->legs[leg].since_s;
		ret->source = superblock->source == leg;
		ret->is_slow = leg_set_has(latency_slow_legs(context), leg);
		ret->lags = ret->state == LEG_GOOD && latency_faster_legs(context, leg) != 0;
		ret->heartbeat_ns = ret->state == LEG_OUT ? 0 : latency_lasting_ns(context, leg);
		ret->failed_by_error = leg_set_has(superblock->upkeep.failed_by_error, leg) &&
				       (ret->state == LEG_OUT ||
					leg_set_has(leg_change_failing(&superblock->proposal), leg));
		ret->odd_regions = verify_progress(&mirror_copier(mirror)->verify)->odd_regions[leg];
		if (superblock->legs[leg].replaces != 0)
			ret->replaces =
			    leg_bit(context_number(context, leg_set_first(superblock->legs[leg].replaces)));
	}
}

static void fill_healing(const struct context *context, struct status_mirror *status)
{
	for (enum heal_method method = HEAL_RE_ADD; method < HEAL_METHODS_END; method++)
		(void)snprintf(status->healing_failures[method], STATUS_TEXT_BYTES, "%s",
			       outage_healing_failure(context, method));
}

static void fill_flaws(const struct known_flaws *known, struct status_mirror *status)
{
	const struct flaws *flaws = known_flaws_get(known);

	for (struct status_leg *leg = status->legs; leg < status->legs + status->leg_count; leg++) {
		leg->odd_bytes = flaws_bytes(flaws, leg->index, FLAW_ODD);
		leg->unreadable_bytes = flaws_bytes(flaws, leg->index, FLAW_UNREADABLE);
		leg->has_had_read_errors = leg_set_has(flaws->read_errors, leg->index);
	}
	status->is_damaged = known_flaws_find_damage(known, &status->damaged_offset_bytes);
}

static void fill_site(const struct mirror *mirror, struct status_mirror *status)
{
	leg_set_t hung = 0;

	for (const struct status_leg *leg = status->legs; leg < status->legs + status->leg_count; leg++)
		hung |= leg->fault == LEG_FAULT_HUNG ? leg_bit(leg->index) : 0;
	status->site = mirror_site_state(mirror, hung);
}

static void fill_reads(const struct mirror *mirror, struct status_mirror *status)
{
	const struct context *context = mirror_context(mirror);
	leg_set_t preferred = devices_preferred(mirror_devices(mirror));
	leg_set_t legs = preferred != 0 ? preferred : leg_bit(context->superblock.source);

	for (; legs != 0; legs &= legs - 1)
		status->read_legs |= leg_bit(context_number(context, leg_set_first(legs)));
	status->read_leg = leg_set_first(status->read_legs);
	status->read_reason = preferred != 0 ? read_reason_of(preferred) : mirror_read_reason(mirror);
	(void)snprintf(status->spread_failure, STATUS_TEXT_BYTES, "%s",
		       devices_spread_failure(mirror_devices(mirror)));
}

/* A routine wait that lasts as long as an outage is not routine any more. */
static enum mirror_state state_of_inactive(const struct mirror *mirror, uint64_t now_ns)
{
	enum condition_code wait = mirror_wait(mirror).code;
	uint64_t routine_ns = IO_OUTAGE_NS + liveness_longest_pace_ns(mirror_context(mirror));

	if (devices_are_stopped(mirror_devices(mirror)))
		return MIRROR_FAILED;
	if (wait == CONDITION_NONE)
		return MIRROR_JOINING;
	return now_ns >= mirror_wait_since_ns(mirror) + routine_ns ? MIRROR_FAILED : condition_state(wait);
}

/* The diagnosis has set the state of its condition, but that one may hide a worse one. */
static enum mirror_state state_of(const struct mirror *mirror, uint64_t now_ns,
				  const struct status_mirror *status)
{
	const struct context *context = mirror_context(mirror);

	if (status->oldest_wait_ns >= IO_OUTAGE_NS || status->io_errors || status->state == MIRROR_FAILED)
		return MIRROR_FAILED;
	if (!context_is_active(context))
		return state_of_inactive(mirror, now_ns);
	if (devices_error(mirror_devices(mirror)) != 0 || devices_damage(mirror_devices(mirror)) != NULL)
		return MIRROR_FAILED;
	if (diagnosis_awaits_device(mirror))
		return MIRROR_JOINING;
	if (superblock_failed(&context->superblock) != 0)
		return MIRROR_DEGRADED;
	for (unsigned number = 0; number < status->leg_count; number++)
		if (status->legs[number].replaces != 0)
			return MIRROR_COPYING;
	if (nodes_unreported(context) != 0)
		return MIRROR_COPYING;
	return status->dirty_regions == 0 && context_legs_are_in_sync(context) ? status->state
									       : MIRROR_COPYING;
}

static void fill_roles(const struct mirror *mirror, struct status_mirror *status)
{
	const struct context *context = mirror_context(mirror);
	node_set_t writers = nodes_writing(context);

	status->is_standby = mirror_is_standby(mirror);
	node_set_put(&writers, context->node, !status->is_standby && context_devices_exist(context));
	NODE_FOREACH (node, writers)
		status->writers[status->writer_count++] = node;
}

static void fill_mirror(const struct mirror *mirror, uint64_t now_ns, struct status_mirror *status)
{
	const struct context *context = mirror_context(mirror);
	const struct copier *copier = mirror_copier(mirror);
	const struct verify_progress *progress = verify_progress(&copier->verify);

	(void)snprintf(status->name, sizeof(status->name), "%s", context->name);
	status->mirror = context->id;
	status->active = context_is_active(context);
	status->reloading = status->active && !devices_are_current(mirror_devices(mirror));
	/* Until a superblock has been read, the mirror is shown with two legs that have no disk. */
	for (; status->leg_count < LEGS_MIN; status->leg_count++)
		status->legs[status->leg_count].index = status->leg_count;
	if (context_has_superblock(context)) {
		status->size_bytes = context->superblock.size_bytes;
		status->regions = context_regions(context);
		status->region_bytes = context->superblock.region_bytes;
		status->generation = context->superblock.generation;
		fill_legs(mirror, status);
		fill_healing(context, status);
	}
	status->copied_bytes = schedule_copied_bytes(&copier->schedule);
	status->verifying = progress->running;
	status->verified_regions = progress->verified_regions;
	status->different_regions = progress->different_regions;
	status->mismatched_regions = verify_mismatched_regions(&copier->verify, UINT64_MAX);
	status->unreadable_regions = verify_unreadable_regions(&copier->verify);
	status->verifying_node = progress->running ? context->node : claim_other_node(context, TASK_VERIFY);
	status->lost_writes_s = mirror_lost_writes_s(mirror);
	status->mailed = outage_mail_mark(mirror_upkeep(mirror)->outage);
	status->upkeep = context->superblock.upkeep;
	status->upkeep.verify = scrub_result(mirror_upkeep(mirror)->scrub);
	status->upkeep.verify.mismatched_regions =
	    verify_mismatched_regions(&copier->verify, status->upkeep.verify.mismatched_regions);
	fill_flaws(&copier->flaws, status);
	spares_describe(mirror_upkeep(mirror)->spares, &status->spares);
	count_regions(mirror, status);
	fill_io(mirror, now_ns, status);
	fill_roles(mirror, status);
	fill_site(mirror, status);
	fill_reads(mirror, status);
	if (status->active)
		start_forecast(context, &status->safe_start);
	diagnose_mirror(mirror, now_ns, status);
	status->state = state_of(mirror, now_ns, status);
}

/* --- the node --- */

static bool is_awaited(const struct context *context, node_id_t node)
{
	return (context_is_active(context) && standing_is(context, node, STANDING_ABSENT)) ||
	       degraded_awaits(context, node);
}

static void fill_nodes(const struct core *core, struct core_status *status)
{
	const struct mirror *mirror;

	NODE_FOREACH (node, core->host.replica.members)
		status->members[status->member_count++] = node;
	NODE_FOREACH (node, replica_too_old(&core->host.replica))
		status->older[status->older_count++] = node;
	for (node_id_t node = 1; node <= SLOTS_MAX; node++) {
		bool silent = false;

		MIRROR_FOREACH (mirror, &core->mirrors)
			silent |= is_awaited(mirror_context(mirror), node);
		status->other_fencing[node - 1] = core->host.other_modes[node - 1];
		if (silent)
			status->silent[status->silent_count++] = node;
	}
}

struct status_options core_options(const struct core *core)
{
	const struct host *host = &core->host;

	return (struct status_options){host->config.node, fencing_bit(host->config.fencing),
				       host_options(host), false};
}

static void fill_options(const struct core *core, struct core_status *status)
{
	const struct host *host = &core->host;

	status->options[status->options_count++] = core_options(core);
	NODE_FOREACH (node, host->replica.members) {
		const struct node_report *report = &host->replica.nodes[node - 1];

		if (node != host->config.node && report->has_options)
			status->options[status->options_count++] = (struct status_options){
			    node, (fencing_set_t)(report->features.compatible >> FEATURE_FENCING_SHIFT),
			    report->options, report->machine == host->config.machine};
	}
}

static void fill_suspects(const struct host *host, struct core_status *status)
{
	if (host->watch_count == 0)
		return;
	status->suspects = memory_new(host->watch_count * sizeof(*status->suspects));
	for (const struct fence_watch *watch = host->watches; watch < host->watches + host->watch_count;
	     watch++)
		if (watch->state != WATCH_DEAD && !host_has_member(host, watch->node, watch->boot))
			status->suspects[status->suspect_count++] = (struct status_boot){watch->node,
											 watch->boot};
}

struct core_status *core_status_new(const struct core *core, uint64_t now_ns)
{
	struct core_status *status = calloc(1, sizeof(*status));
	uint64_t side_effects = mirror_list_side_effects(&core->mirrors);
	const struct mirror *mirror;
	size_t count = 0;

	if (status == NULL)
		return NULL;
	MIRROR_FOREACH (mirror, &core->mirrors)
		count++;
	status->mirrors = calloc(count + 1, sizeof(*status->mirrors));
	if (status->mirrors == NULL) {
		free(status);
		return NULL;
	}
	status->node = core->host.config.node;
	status->connected = replica_is_member(&core->host.replica, core->host.config.node);
	status->quorate = core->host.quorate;
	status->alone = core->host.config.alone;
	status->fencing = core->host.config.fencing;
	status->copy_paused = core->host.copying.paused;
	status->copy_rate_bytes = core->host.copying.rate_bytes;
	status->requests = core->host.requests;
	status->frames_sent = core->host.frames_sent;
	status->frames_delivered = core->host.frames_delivered;
	status->slot_writes = core->host.slot_writes;
	status->header_reads = core->host.header_reads;
	status->records_are_unwritable = records_any_is_unwritable(&core->host, now_ns);
	refusals_describe(&core->host, now_ns, status);
	fill_nodes(core, status);
	fill_suspects(&core->host, status);
	fill_options(core, status);
	diagnose_node(&core->host, status);
	MIRROR_FOREACH (mirror, &core->mirrors)
		fill_mirror(mirror, now_ns, &status->mirrors[status->mirror_count++]);
	INVARIANT(mirror_list_side_effects(&core->mirrors) == side_effects);
	return status;
}

void core_status_free(struct core_status *status)
{
	if (status == NULL)
		return;
	free(status->suspects);
	free(status->refusals);
	free(status->mirrors);
	free(status);
}

/* --- words --- */

const char *mirror_state_name(enum mirror_state state)
{
	static const char *const NAMES[] = {
	    [MIRROR_JOINING] = "joining",   [MIRROR_GOOD] = "good",	[MIRROR_COPYING] = "copying",
	    [MIRROR_DEGRADED] = "degraded", [MIRROR_FAILED] = "failed",
	};

	return NAMES[state];
}

const char *status_reason_name(enum status_reason reason)
{
	static const char *const NAMES[] = {
	    [REASON_NONE] = "none",
	    [REASON_COROSYNC] = "corosync",
	    [REASON_QUORUM] = "quorum",
	    [REASON_JOINING] = "joining",
	    [REASON_FENCING] = "fencing",
	    [REASON_DISK] = "disk",
	    [REASON_LEG_CHANGE] = "leg-change",
	    [REASON_TABLES] = "tables",
	    [REASON_WRITERS] = "writers",
	    [REASON_PAUSED] = "paused",
	    [REASON_INCOHERENT] = "incoherent",
	    [REASON_LEG_OUT] = "leg-out",
	    [REASON_COPYING] = "copying",
	    [REASON_STALLED] = "stalled",
	    [REASON_LISTENER] = "listener",
	    [REASON_DEVICES] = "devices",
	};

	return NAMES[reason];
}

const char *leg_fault_name(enum leg_fault fault)
{
	static const char *const NAMES[] = {
	    [LEG_FAULT_NONE] = "none",	       [LEG_FAULT_HUNG] = "hung",
	    [LEG_FAULT_ERRORS] = "errors",     [LEG_FAULT_FAILING] = "failing",
	    [LEG_FAULT_REJECTED] = "rejected", [LEG_FAULT_MISSING] = "missing",
	};

	return NAMES[fault];
}

const char *site_state_name(enum site_state state)
{
	static const char *const NAMES[] = {
	    [SITE_NONE] = "none",	    [SITE_LACKS_DATA] = "lacks-data", [SITE_ONLY_COPY] = "only-copy",
	    [SITE_LOSES_TIE] = "loses-tie", [SITE_IN_SYNC] = "in-sync",
	};

	return NAMES[state];
}
