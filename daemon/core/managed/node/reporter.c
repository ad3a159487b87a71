/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/node/reporter.h"

#include <string.h>

#include "common/invariant.h"
#include "daemon/core/managed/discovery/admission.h"
#include "daemon/core/managed/legs/reservation.h"
#include "daemon/core/managed/legs/survivor.h"
#include "daemon/core/managed/metadata/change.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/managed/metadata/progress.h"
#include "daemon/core/managed/mirror/own_standing.h"
#include "daemon/core/managed/mirror/role.h"
#include "daemon/core/managed/node/records.h"
#include "daemon/core/managed/upkeep/outage.h"
#include "daemon/core/managed/upkeep/upkeep.h"
#include "daemon/core/timers.h"

#define RUN_BYTES_MAX 10 /* of a run of regions in a frame */

struct frame {
	struct host *host;
	struct bytes_writer *writer;
	bool urgent;	     /* more than marks and resync bits */
	bool full;	     /* the rest goes into the next frame */
	uint64_t sent_ns;    /* of the previous frame */
	uint64_t regions_ns; /* when the marks that were left out are due; NEVER_NS: there are none */
	unsigned records;
};

void reporter_fini(struct reporter *reporter)
{
	bytes_writer_fini(&reporter->frame);
}

static void put(struct frame *frame, const struct record *record)
{
	frame_put(frame->writer, record);
	frame->records++;
	if (bytes_writer_size(frame->writer) >= frame->host->config.frame_bytes)
		frame->full = true;
}

static void put_urgent(struct frame *frame, const struct record *record)
{
	put(frame, record);
	frame->urgent = true;
}

/* --- mirrors --- */

static bool is_in_use(const struct mirror_list *mirrors, const struct uuid *id)
{
	const struct mirror *mirror;

	MIRROR_FOREACH (mirror, mirrors)
		if (context_is_in_use(mirror_context(mirror)) && uuid_equal(&mirror_context(mirror)->id, id))
			return true;
	return false;
}

static const struct report *own_report(const struct mirror *mirror)
{
	const struct context *context = mirror_context(mirror);

	return context_report(context, context->node);
}

static bool windows_are_equal(struct window a, struct window b)
{
	return a.count == b.count && (a.count == 0 || a.first == b.first);
}

static bool requests_are_equal(const struct leg_change *a, const struct leg_change *b)
{
	return a->wanted == b->wanted &&
	       (!a->wanted ||
		(a->leg == b->leg && a->state == b->state && uuid_equal(&a->disk, &b->disk) &&
		 a->others == b->others && a->removes == b->removes && a->replaces == b->replaces));
}

static void build_upkeep(const struct mirror *mirror, struct record *record)
{
	record->upkeep = upkeep_record(mirror_upkeep(mirror));
}

static bool upkeep_matches(const struct record *record, const struct report *report)
{
	const struct record_upkeep *a = &record->upkeep, *b = &report->upkeep;

	return a->claims[TASK_HEAL] == b->claims[TASK_HEAL] &&
	       a->claims[TASK_VERIFY] == b->claims[TASK_VERIFY] && a->cancels_verify == b->cancels_verify &&
	       memcmp(a->causes, b->causes, sizeof(a->causes)) == 0 && a->generation == b->generation &&
	       upkeep_settings_are_equal(&a->settings, &b->settings) &&
	       verify_results_are_equal(&a->verify, &b->verify) && a->has_flaws == b->has_flaws &&
	       (!a->has_flaws || flaws_are_equal(&a->flaws, &b->flaws));
}

static void build_outage(const struct mirror *mirror, struct record *record)
{
	outage_record(mirror_upkeep(mirror)->outage, mirror_context(mirror), mirror_upkeep(mirror)->heal,
		      &record->outage);
}

static bool outage_matches(const struct record *record, const struct report *report)
{
	const struct record_outage *a = &record->outage, *b = &report->outage;

	for (unsigned leg = 0; leg < LEGS; leg++)
		if (strcmp(a->causes[leg], b->causes[leg]) != 0)
			return false;
	return strcmp(a->re_add_failure, b->re_add_failure) == 0 &&
	       strcmp(a->spare_failure, b->spare_failure) == 0 && a->rejected == b->rejected &&
	       a->relayed == b->relayed && a->mailed == b->mailed;
}

static void build_ended(const struct mirror *mirror, struct record *record)
{
	record->ended = own_standing_ended_record(mirror);
}

static bool ended_matches(const struct record *record, const struct report *report)
{
	return memcmp(record->ended.lives, report->ended.lives, sizeof(report->ended.lives)) == 0;
}

static void build_mirror(const struct mirror *mirror, struct record *record)
{
	record->mirror = own_standing_mirror_record(mirror);
	record->mirror.stamp = own_report(mirror) == NULL ? 0 : own_report(mirror)->record.stamp;
}

/* The range lock is sent with the bitmaps. */
static bool mirror_matches(const struct record *record, const struct report *report)
{
	const struct record_mirror *a = &record->mirror, *b = &report->record;

	return a->life == b->life && a->regions == b->regions && a->generation == b->generation &&
	       a->role == b->role && windows_are_equal(a->wanted, b->wanted) &&
	       requests_are_equal(&a->request, &b->request);
}

static void build_visibility(const struct mirror *mirror, struct record *record)
{
	record->visibility = mirror_visibility_record(mirror);
}

static bool visibility_matches(const struct record *record, const struct report *report)
{
	const struct record_visibility *a = &record->visibility, *b = &report->visibility;

	return a->request == b->request && a->reply == b->reply;
}

static void build_reservation(const struct mirror *mirror, struct record *record)
{
	record->reservation = reservation_record(mirror_reservation(mirror));
}

static bool reservation_matches(const struct record *record, const struct report *report)
{
	return record->reservation.request == report->reservation.request &&
	       record->reservation.drain == report->reservation.drain;
}

static void build_survivor(const struct mirror *mirror, struct record *record)
{
	record->survivor = survivor_record(mirror_survivor(mirror));
}

/* A check of another generation counts as none, so it need not be withdrawn. */
static bool survivor_matches(const struct record *record, const struct report *report)
{
	const struct record_survivor *a = &record->survivor, *b = &report->survivor;

	for (unsigned leg = 0; leg < LEGS; leg++)
		if (a->works[leg] != (a->generation == b->generation && b->works[leg]))
			return false;
	return true;
}

static void build_role(const struct mirror *mirror, struct record *record)
{
	record->role = role_record(mirror_context(mirror));
}

static bool role_matches(const struct record *record, const struct report *report)
{
	return record->role.role == report->role;
}

static void build_progress(const struct mirror *mirror, struct record *record)
{
	record->draining = progress_record(mirror_context(mirror));
}

static bool progress_matches(const struct record *record, const struct report *report)
{
	const struct record_progress *a = &record->draining, *b = &report->draining;

	return a->count == b->count && a->hanging == b->hanging && a->is_stuck == b->is_stuck &&
	       a->is_well == b->is_well;
}

static void build_latency(const struct mirror *mirror, struct record *record)
{
	record->latency = mirror_latency_record(mirror);
}

static bool latency_matches(const struct record *record, const struct report *report)
{
	const struct record_latency *a = &record->latency, *b = &report->latency;

	return memcmp(a->behind, b->behind, sizeof(a->behind)) == 0 && a->loaded == b->loaded &&
	       a->successors == b->successors && a->generation == b->generation && a->chosen == b->chosen;
}

enum section {
	BEFORE_BITMAPS, /* these records of a mirror are never split between frames */
	AFTER_BITMAPS,
};

/* In the order on the wire. UPKEEP precedes MIRROR, so that the leader knows why a leg is to fail when it gets the request. */
static const struct record_kind {
	enum record_type type;
	enum section section;
	void (*build)(const struct mirror *mirror, struct record *record);
	bool (*matches)(const struct record *record, const struct report *report);
	bool delays_complete;
} RECORDS[] = {
    {RECORD_UPKEEP, BEFORE_BITMAPS, build_upkeep, upkeep_matches, true},
    {RECORD_ROLE, BEFORE_BITMAPS, build_role, role_matches, true},
    {RECORD_OUTAGE, BEFORE_BITMAPS, build_outage, outage_matches, false},
    {RECORD_ENDED, BEFORE_BITMAPS, build_ended, ended_matches, false},
    {RECORD_MIRROR, BEFORE_BITMAPS, build_mirror, mirror_matches, false},
    {RECORD_VISIBILITY, AFTER_BITMAPS, build_visibility, visibility_matches, false},
    {RECORD_RESERVATION, AFTER_BITMAPS, build_reservation, reservation_matches, true},
    {RECORD_SURVIVOR, AFTER_BITMAPS, build_survivor, survivor_matches, false},
    {RECORD_PROGRESS, AFTER_BITMAPS, build_progress, progress_matches, false},
    {RECORD_LATENCY, AFTER_BITMAPS, build_latency, latency_matches, false},
};
#define RECORDS_END (RECORDS + sizeof(RECORDS) / sizeof(RECORDS[0]))

/* For a mirror that is in use. The group ignores its other records until it has the MIRROR record. */
static bool is_due(const struct record_kind *kind, const struct mirror *mirror, struct record *ret_record)
{
	const struct report *report = own_report(mirror);

	if (report == NULL && kind->type != RECORD_MIRROR)
		return false;
	ret_record->type = kind->type;
	kind->build(mirror, ret_record);
	return report == NULL || !kind->matches(ret_record, report);
}

static bool any_is_due(const struct mirror *mirror)
{
	struct record record;

	for (const struct record_kind *kind = RECORDS; kind < RECORDS_END; kind++)
		if (is_due(kind, mirror, &record))
			return true;
	return false;
}

static bool delays_complete(const struct mirror *mirror)
{
	const struct report *report = own_report(mirror);
	struct record record;

	for (const struct record_kind *kind = RECORDS; kind < RECORDS_END; kind++)
		if (kind->delays_complete && is_due(kind, mirror, &record))
			return true;
	return report == NULL || (report->record.stamp == 0 && !mirror_is_recording_recovery(mirror));
}

static void put_section(struct frame *frame, const struct mirror_list *mirrors, enum section section)
{
	const struct mirror *mirror;
	struct record record;

	MIRROR_FOREACH (mirror, mirrors) {
		if (!context_is_in_use(mirror_context(mirror)) || frame->full)
			continue;
		for (const struct record_kind *kind = RECORDS; kind < RECORDS_END; kind++)
			if (kind->section == section && (section == BEFORE_BITMAPS || !frame->full) &&
			    is_due(kind, mirror, &record))
				put_urgent(frame, &record);
	}
}

/* --- bitmaps --- */

/* Send how `truth` differs from `report`. True: all of it. */
static bool put_regions(struct frame *frame, enum record_type type, const struct mirror *mirror,
			const struct region_set *truth, const struct region_set *report)
{
	const struct context *context = mirror_context(mirror);
	struct record record = {.type = type, .regions = {.mirror = context->id}};
	size_t used = bytes_writer_size(frame->writer), room = frame->host->config.frame_bytes;
	size_t runs = room > used + 4 * RUN_BYTES_MAX ? (room - used) / (2 * RUN_BYTES_MAX) : 1;
	bool all;

	all = region_set_difference(&record.regions.added, truth, report, runs);
	all = region_set_difference(&record.regions.removed, report, truth, runs) && all;
	if (!region_set_is_empty(&record.regions.added) || !region_set_is_empty(&record.regions.removed))
		put(frame, &record);
	region_set_fini(&record.regions.added);
	region_set_fini(&record.regions.removed);
	return all;
}

/* `stamp` is reported last, when nothing else is left: as long as it is the slot's version there is nothing to compare. */
static bool regions_are_reported(const struct mirror *mirror, const struct report *report)
{
	return report->record.stamp == slot_version(mirror_context(mirror)->slot);
}

/* Resync bits are sent at once: an administrator must not take out the only leg that has everything. */
static bool resync_is_reported(const struct mirror *mirror, const struct report *report)
{
	return report->record.stamp >= slot_resync_version(mirror_context(mirror)->slot);
}

/* ... but for a copier that has asked others to leave a window. */
static bool has_left_wanted(const struct mirror *mirror, const struct report *own)
{
	const struct context *context = mirror_context(mirror);
	struct region_set left = REGION_SET_EMPTY;
	bool has_left = false;

	NODE_FOREACH (node, nodes_using(context)) {
		const struct report *report = context_report(context, node);

		if (has_left || !window_meets(report->record.wanted, &own->marks))
			continue;
		region_set_copy_range(&left, &own->marks, report->record.wanted.first,
				      (uint64_t)report->record.wanted.first + report->record.wanted.count);
		has_left = !region_set_is_subset(&left, slot_marks(context->slot));
	}
	region_set_fini(&left);
	return has_left;
}

/*
 * Every member receives every frame, so many users share one rate. That is only for reports that nobody needs soon: nodes_check_view()
 * waits for the stamp, and a node that copies chooses its windows by the marks.
 */
static uint64_t marks_pause_ns(const struct context *context, const struct report *own)
{
	uint64_t shared_ns = node_set_count(nodes_using(context)) * MOMENT_NS / 5;

	if (shared_ns <= MOMENT_NS || own->record.stamp < slot_awaited_version(context->slot))
		return MOMENT_NS;
	NODE_FOREACH (node, nodes_using(context)) {
		const struct record_mirror *record = &context_report(context, node)->record;

		if (record->lock.count > 0 || record->wanted.count > 0)
			return MOMENT_NS;
	}
	return shared_ns;
}

static void put_bitmaps(struct frame *frame, const struct mirror *mirror)
{
	const struct context *context = mirror_context(mirror);
	const struct report *report = context_report(context, frame->host->config.node);
	struct record record = {.type = RECORD_MIRROR, .mirror = own_standing_mirror_record(mirror)};
	uint64_t due_ns;

	if (report == NULL || regions_are_reported(mirror, report))
		return;
	due_ns = frame->sent_ns + marks_pause_ns(context, report);
	if (!frame->urgent && frame->host->now_ns < due_ns && resync_is_reported(mirror, report) &&
	    !has_left_wanted(mirror, report)) {
		if (due_ns < frame->regions_ns)
			frame->regions_ns = due_ns;
		return;
	}
	if (put_regions(frame, RECORD_MARKS, mirror, slot_marks(context->slot), &report->marks) &&
	    put_regions(frame, RECORD_RESYNC, mirror, slot_resync_bits(context->slot),
			&report->resync_bits) &&
	    !frame->full && !(report->record.stamp == 0 && mirror_is_recording_recovery(mirror))) {
		record.mirror.stamp = slot_version(context->slot);
		put(frame, &record);
	}
}

/* --- challenges and their answers --- */

static bool heartbeat_is_reported(const struct mirror *mirror)
{
	const struct context *context = mirror_context(mirror);
	struct record_heartbeat truth = admission_record(context);
	const struct record_heartbeat *report;

	if (truth.role == HEARTBEAT_INACTIVE)
		return true;
	report = &context->reports->heartbeats[context->node - 1].record;
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (truth.receipts[leg].number != 0 &&
		    truth.receipts[leg].number != report->receipts[leg].number &&
		    disks_rejection(context, leg) == DISK_STALE)
			return false;
	return truth.role == report->role && truth.challenge == report->challenge;
}

static bool has_heartbeat(const struct mirror_list *mirrors, const struct mirror_reports *all)
{
	const struct mirror *mirror;

	MIRROR_FOREACH (mirror, mirrors)
		if (mirror_context(mirror)->reports == all &&
		    admission_record(mirror_context(mirror)).role != HEARTBEAT_INACTIVE)
			return true;
	return false;
}

static void put_heartbeats(struct frame *frame, const struct node_report *own,
			   const struct mirror_list *mirrors)
{
	node_id_t node = frame->host->config.node;
	const struct mirror_reports *all;
	const struct mirror *mirror;
	unsigned current = 0;

	MIRROR_FOREACH (mirror, mirrors) {
		struct record record = {.type = RECORD_HEARTBEAT,
					.heartbeat = admission_record(mirror_context(mirror))};

		current += record.heartbeat.role != HEARTBEAT_INACTIVE &&
			   mirror_context(mirror)->reports->heartbeats[node - 1].record.role !=
			       HEARTBEAT_INACTIVE;
		if (!heartbeat_is_reported(mirror) && !frame->full)
			put_urgent(frame, &record);
	}
	if (current == own->heartbeat_count)
		return;
	LIST_FOREACH (all, &frame->host->replica.mirrors, entry)
		if (all->heartbeats[node - 1].record.role != HEARTBEAT_INACTIVE && !frame->full &&
		    !has_heartbeat(mirrors, all))
			put_urgent(frame, &(struct record){.type = RECORD_HEARTBEAT,
							   .heartbeat.mirror = all->mirror});
}

static bool drains_are_reported(const struct host *host, const struct drains *drains)
{
	const struct drain *drain;

	LIST_FOREACH (drain, &drains->list, entry)
		if (!drain_is_reported(drain, host))
			return false;
	return true;
}

static void put_drains(struct frame *frame, const struct drains *drains)
{
	const struct drain *drain;

	LIST_FOREACH (drain, &drains->list, entry)
		if (!frame->full && !drain_is_reported(drain, frame->host))
			put_urgent(frame, &(struct record){.type = RECORD_DRAINED, .drained = drain->reply});
}

static bool inquiry_is_reported(const struct host *host, const struct record_inquiry *inquiry)
{
	const struct record_inquiry *reported = &host->replica.nodes[host->config.node - 1].inquiry;

	return inquiry->request == reported->request && inquiry->reply == reported->reply;
}

static bool all_is_reported(const struct mirror_list *mirrors)
{
	const struct mirror *mirror;

	MIRROR_FOREACH (mirror, mirrors)
		if (!heartbeat_is_reported(mirror) ||
		    (context_is_in_use(mirror_context(mirror)) && delays_complete(mirror)))
			return false;
	return true;
}

/* --- the frame --- */

static void put_dead(struct frame *frame, const struct node_report *own)
{
	for (unsigned i = 0; i < frame->host->watch_count && !frame->full; i++) {
		const struct fence_watch *watch = &frame->host->watches[i];
		struct record record = {.type = RECORD_DEAD,
					.dead = {.node = watch->node, .boot = watch->boot}};
		const struct dead_boot *report;
		bool known = watch->state != WATCH_DEAD;

		LIST_FOREACH (report, &own->dead, entry)
			known |= report->node == watch->node && report->boot == watch->boot;
		if (!known)
			put_urgent(frame, &record);
	}
}

/* An incarnation never continues after this, so the record is not withdrawn. */
static void put_frozen(struct frame *frame, const struct node_report *own, const struct mirror *mirror)
{
	const struct context *context = mirror_context(mirror);

	if (own_standing(mirror) != STANDING_FROZEN || own->frozen_count == REPORTED_FROZEN_MAX)
		return;
	for (unsigned i = 0; i < SERVICE_INCARNATIONS && !frame->full; i++) {
		struct record record = {.type = RECORD_FROZEN,
					.frozen = own_standing_frozen_record(mirror, i)};

		if (record.frozen.incarnation != 0 &&
		    !replica_is_frozen(&frame->host->replica, context->node, record.frozen.incarnation))
			put_urgent(frame, &record);
	}
}

/* Report devices that may be writing although no MIRROR record covers them (hazard A11, a user of the missing disk). */
static void put_standing(struct frame *frame, const struct node_report *own,
			 const struct mirror_list *mirrors)
{
	const struct record_standing *report = &own->standing;
	struct record record = {.type = RECORD_STANDING,
				.standing = {.loading = !frame->host->knows_standing}};
	struct record_standing *truth = &record.standing;
	const struct mirror *mirror;

	/* The MIRROR records that replace the previous report may not have fitted into this frame. */
	if (frame->full && (report->loading || report->blocked_count > 0))
		return;
	MIRROR_FOREACH (mirror, mirrors) {
		/* A write of the previous daemon may be in flight until the first search has ended. */
		truth->loading |= mirror_context(mirror)->inherited &&
				  !context_has_superblock(mirror_context(mirror)) &&
				  !mirror_is_blocked(mirror);
		if (!context_devices_exist(mirror_context(mirror)) ||
		    context_is_in_use(mirror_context(mirror)))
			continue;
		if (!mirror_is_blocked(mirror) && own_standing(mirror) != STANDING_FROZEN)
			truth->loading = true;
		else if (truth->blocked_count < STANDING_BLOCKED_MAX)
			truth->blocked[truth->blocked_count++] = mirror_context(mirror)->id;
		else
			truth->blocked_count = STANDING_BLOCKED_MAX + 1;
	}
	if (truth->loading != report->loading || truth->blocked_count != report->blocked_count ||
	    memcmp(truth->blocked, report->blocked, sizeof(truth->blocked)) != 0)
		put_urgent(frame, &record);
}

static void put_all(struct frame *frame, const struct node_report *own, struct mirror_list *mirrors)
{
	struct record record = {.type = RECORD_NODE};
	const struct report *report;
	struct mirror *mirror;

	if (own->boot == 0) {
		record.node.machine = frame->host->config.machine;
		record.node.boot = frame->host->config.boot;
		put_urgent(frame, &record);
		record = (struct record){.type = RECORD_FEATURES, .features = FEATURES_SUPPORTED};
		record.features.compatible |= FEATURE_INQUIRY;
		record.features.compatible |= (uint64_t)fencing_bit(frame->host->config.fencing)
					      << FEATURE_FENCING_SHIFT;
		put_urgent(frame, &record);
		records_send_again(frame->host);
	}
	/* An older daemon would otherwise lead, or expel this node for not leading. */
	if (!own->has_refused && replica_too_old(&frame->host->replica) != 0)
		put_urgent(frame, &(struct record){.type = RECORD_REFUSAL});
	if (own->boot == 0 || (own->has_options && own->options.listed != frame->host->configured)) {
		record = (struct record){.type = RECORD_OPTIONS, .options = host_options(frame->host)};
		put_urgent(frame, &record);
	}
	/* They precede GONE and COMPLETE, after which other nodes rely on them. */
	while (!records_are_sent(frame->host)) {
		if (frame->full)
			return;
		record = (struct record){.type = RECORD_REMEMBERED,
					 .remembered = records_take_unsent(frame->host)};
		put_urgent(frame, &record);
	}
	put_dead(frame, own);
	if (own->copying.stamp != frame->host->copying.stamp) {
		record = (struct record){.type = RECORD_COPYING, .copying = frame->host->copying};
		put_urgent(frame, &record);
	}
	LIST_FOREACH (report, &own->mirrors, entry)
		if (!is_in_use(mirrors, &report->record.mirror)) {
			record = (struct record){.type = RECORD_GONE, .gone = report->record.mirror};
			put_urgent(frame, &record);
		}
	put_section(frame, mirrors, BEFORE_BITMAPS);
	put_standing(frame, own, mirrors);
	MIRROR_FOREACH (mirror, mirrors)
		put_frozen(frame, own, mirror);
	MIRROR_FOREACH (mirror, mirrors)
		if (context_is_in_use(mirror_context(mirror)) && !frame->full)
			put_bitmaps(frame, mirror);
	put_heartbeats(frame, own, mirrors);
	put_section(frame, mirrors, AFTER_BITMAPS);
	if (!own->complete && own->boot != 0 && all_is_reported(mirrors)) {
		record = (struct record){.type = RECORD_COMPLETE};
		replica_members(&frame->host->replica, &record.complete);
		put_urgent(frame, &record);
	}
}

void reporter_restart(struct reporter *reporter)
{
	reporter->due_ns = 0;
}

void reporter_check(struct reporter *reporter, const struct mirror *mirror)
{
	const struct context *context = mirror_context(mirror);
	const struct host *host = context->host;
	uint64_t side_effects = mirror_side_effects(mirror), regions_ns;
	/* The id of a node that cannot use the mirror may be any number. */
	const struct report *report = context_is_in_use(context) ? context_report(context, host->config.node)
								 : NULL;

	if (report == NULL || !host->replica.nodes[host->config.node - 1].complete) {
		reporter->due_ns = 0;
		return;
	}
	regions_ns = reporter->sent_ns + marks_pause_ns(context, report);
	if (any_is_due(mirror) || !resync_is_reported(mirror, report) || has_left_wanted(mirror, report) ||
	    !heartbeat_is_reported(mirror))
		reporter->due_ns = 0;
	else if (!regions_are_reported(mirror, report) && regions_ns < reporter->due_ns)
		reporter->due_ns = regions_ns;
	INVARIANT(mirror_side_effects(mirror) == side_effects);
}

static void check_reported_mirror(const struct frame *frame, const struct mirror *mirror)
{
	const struct context *context = mirror_context(mirror);
	const struct report *report = own_report(mirror);
	const struct leg_change *request = change_request(context);

	INVARIANT(report != NULL && report->record.generation == context->superblock.generation);
	INVARIANT(report->record.life ==
		  (own_standing(mirror) == STANDING_FROZEN ? 0 : slot_header(context->slot)->life));
	INVARIANT(leg_change_legs(&report->record.request) == leg_change_legs(request));
	INVARIANT(IMPLIES(context_participates(context),
			  node_set_has(nodes_running(context), context->node)));
	if (report->record.stamp == slot_version(context->slot))
		INVARIANT(region_set_equal(&report->marks, slot_marks(context->slot)));
	else if (report->record.stamp != 0)
		INVARIANT(frame->regions_ns != NEVER_NS &&
			  report->record.stamp >= slot_resync_version(context->slot));
}

/* Nothing is left to send, so the group knows this node as it is. Only marks may lag behind, until a timer expires. */
static void check_reported(const struct frame *frame, const struct mirror_list *mirrors)
{
	const struct host *host = frame->host;
	const struct node_report *own = &host->replica.nodes[host->config.node - 1];
	const struct mirror *mirror;
	unsigned in_use = 0;

	MIRROR_FOREACH (mirror, mirrors) {
		if (context_is_in_use(mirror_context(mirror))) {
			check_reported_mirror(frame, mirror);
			in_use++;
		} else if (context_devices_exist(mirror_context(mirror))) {
			INVARIANT(own->standing.loading || own->standing.blocked_count > 0);
		}
	}
	INVARIANT(own->mirror_count == in_use && own->boot != 0);
	for (unsigned i = 0; i < host->watch_count; i++)
		INVARIANT(IMPLIES(host->watches[i].state == WATCH_DEAD,
				  replica_says_dead(&host->replica, host->watches[i].node,
						    host->watches[i].boot)));
}

uint64_t reporter_advance(struct reporter *reporter, struct host *host, struct mirror_list *mirrors,
			  const struct drains *drains, const struct record_inquiry *inquiry)
{
	struct frame frame = {.host = host,
			      .writer = &reporter->frame,
			      .sent_ns = reporter->sent_ns,
			      .regions_ns = NEVER_NS};
	uint64_t side_effects;
	struct effect *effect;
	uint8_t *bytes;
	size_t size;

	if (reporter->under_way || !replica_is_member(&host->replica, host->config.node))
		return NEVER_NS;
	if (host->now_ns < reporter->due_ns && !host->has_new_death && records_are_sent(host) &&
	    drains_are_reported(host, drains) && inquiry_is_reported(host, inquiry))
		return reporter->due_ns;
	host->has_new_death = false;
	side_effects = mirror_list_side_effects(mirrors);
	frame_begin(&reporter->frame);
	put_all(&frame, replica_node(&host->replica, host->config.node), mirrors);
	put_drains(&frame, drains);
	if (!frame.full && !inquiry_is_reported(host, inquiry))
		put_urgent(&frame, &(struct record){.type = RECORD_INQUIRY, .inquiry = *inquiry});
	INVARIANT(mirror_list_side_effects(mirrors) == side_effects);
	reporter->due_ns = frame.regions_ns;
	if (frame.records == 0 && invariants_are_checked())
		check_reported(&frame, mirrors);
	if (frame.records == 0)
		return reporter->due_ns;
	size = bytes_writer_size(&reporter->frame);
	bytes = effect_memory(&host->effects, size);
	memcpy(bytes, reporter->frame.bytes, size);
	effect = effect_add(&host->effects, EFFECT_SEND, 0);
	effect->send.bytes = bytes;
	effect->send.size = size;
	reporter->under_way = true;
	reporter->sent_ns = host->now_ns;
	host->frames_sent++;
	return NEVER_NS;
}
