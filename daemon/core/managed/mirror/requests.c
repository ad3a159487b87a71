/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/mirror/requests.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <syslog.h>

#include "common/invariant.h"
#include "common/memory.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/managed/metadata/slot_io.h"
#include "daemon/core/managed/mirror/private.h"
#include "protocol/kernel/constructor.h"
#include "daemon/core/timers.h"

struct queued_request {
	TAILQ_ENTRY(queued_request) entry;
	struct ulog_request request;
	uint64_t arrived_ns, repeated_ns;
	struct pending_write write; /* for MARK_REGION and FLUSH */
	/*
	 * For a CTR with which the kernel reconnects an existing table: the version of this node's slot that
	 * records the reconnect.
	 */
	uint64_t reconnect_version;
	/* For RESUME and POSTSUSPEND: identifies the query of the table's status that the reply awaits. */
	uint64_t health_ticket;
	/* For RESUME: the excess of GET_SYNC_COUNT over status requests when the status query began. */
	unsigned count_excess;
	uint8_t data[];
};

/* --- replies --- */

static void reply_data(struct host *host, const struct ulog_request *request, int error, const void *data,
		       uint32_t data_bytes)
{
	struct effect *effect = effect_add(&host->effects, EFFECT_REPLY, 0);
	uint8_t *copy = effect_memory(&host->effects, data_bytes);

	if (data != NULL)
		memcpy(copy, data, data_bytes);
	effect->reply.seq = request->seq;
	effect->reply.luid = request->luid;
	effect->reply.error = error;
	effect->reply.data = copy;
	effect->reply.data_bytes = data_bytes;
}

static bool reply(struct mirror *mirror, const struct ulog_request *request, int error)
{
	reply_data(mirror->context.host, request, error, NULL, 0);
	return true;
}

static bool reply_text(struct mirror *mirror, const struct ulog_request *request, const char *text)
{
	reply_data(mirror->context.host, request, 0, text, (uint32_t)strlen(text) + 1);
	return true;
}

static bool reply_number(struct mirror *mirror, const struct ulog_request *request, uint64_t number)
{
	uint8_t data[8];

	ulog_data_u64(data, number);
	reply_data(mirror->context.host, request, 0, data, sizeof(data));
	return true;
}

static bool reply_numbers(struct mirror *mirror, const struct ulog_request *request, uint64_t first,
			  uint64_t second)
{
	uint8_t data[16];

	ulog_data_two_u64(data, first, second);
	reply_data(mirror->context.host, request, 0, data, sizeof(data));
	return true;
}

void requests_refuse(struct host *host, const struct ulog_request *request, int error)
{
	/*
	 * -ESRCH makes the kernel reconnect and repeat the request, with a reply buffer only as large as this
	 * reply. So this reply must be as long as a successful one (hazard A1).
	 */
	reply_data(host, request, error, NULL, error == -ESRCH ? ulog_reply_room(request->type) : 0);
}

/* --- the life of a table --- */

static uint32_t region_sectors(const struct context *context)
{
	return context->superblock.region_bytes / SECTOR_BYTES;
}

/* Answers the CTR of a new table. Only a table that this daemon has planned and is loading is accepted. */
static bool construct(struct mirror *mirror, const struct ulog_request *request,
		      const struct constructor *arguments)
{
	const struct context *context = &mirror->context;
	const struct leg_disk *source = disks_get(context, context->superblock.source);
	uint64_t size_bytes = arguments->length_sectors * SECTOR_BYTES;
	char device[32];

	if ((size_bytes != context->superblock.size_bytes &&
	     size_bytes != devices_last_plan(&mirror->devices)->size_bytes) ||
	    arguments->region_size_sectors != region_sectors(context)) {
		log_mirror(context, LOG_ERR,
			   "a table was refused, because it does not match the superblocks on its disks; use "
			   "`mirrorlogctl activate %s`",
			   context->name);
		return reply(mirror, request, -EINVAL);
	}
	/*
	 * Refuse a table that this daemon is not loading. The process that loaded tables for a previous
	 * daemon (its table helper) may still be running, and its table would be outdated.
	 */
	if (devices_applying(&mirror->devices) == NULL) {
		log_mirror(context, LOG_NOTICE,
			   "a table was refused, because this daemon did not load it; use `mirrorlogctl "
			   "activate %s`",
			   context->name);
		return reply(mirror, request, -ESTALE);
	}
	INVARIANT(devices_applying(&mirror->devices) != NULL);
	tables_construct(&mirror->tables, request->luid,
			 (size_bytes + context->superblock.region_bytes - 1) /
			     context->superblock.region_bytes);
	/*
	 * The old table is about to end. Retry failed slot I/O at once, so that the writes which wait for a
	 * mark get another attempt before they fail (hazard K8).
	 */
	mirror->requests.reload_ns = context->host->now_ns;
	slot_io_retry(context);
	error_reload_retry_flush(&mirror->error_reload);
	/*
	 * Tell the I/O monitor (dm/io_health.c) now that the reload will requeue the writes which dm-mirror
	 * holds. PRESUSPEND would be too late, because the kernel removes those writes from its I/O
	 * statistics before it sends that request.
	 */
	if (context_devices_exist(context))
		io_health_note_requeue(&mirror->io_health, true);
	/*
	 * The new table may have replaced one with the same LUID, which the kernel was reconnecting to this
	 * daemon. That reconnect is then over.
	 */
	reconnect_check(&mirror->reconnect);
	/* Reply with the source's device number. The kernel keeps that device open while the table exists. */
	(void)snprintf(device, sizeof(device), "%u:%u", source->major, source->minor);
	return reply_text(mirror, request, device);
}

static bool handle_ctr(struct mirror *mirror, struct queued_request *queued, struct table *table)
{
	const struct ulog_request *request = &queued->request;
	struct constructor arguments;
	bool reconnects;
	const char *why;
	int error = constructor_parse(request->data, request->data_bytes, &arguments, &reconnects, &why);

	if (error == 0 &&
	    (arguments.disk || arguments.sync_mode != SYNC_DEFAULT || arguments.block_on_error)) {
		error = -EINVAL;
		why = "its UUID is that of this managed mirror; an external table needs another one";
	}
	if (error != 0) {
		log_mirror(&mirror->context, LOG_ERR, "a table was refused: %s", why);
		return reply(mirror, request, -EINVAL);
	}
	if (!reconnects)
		return construct(mirror, request, &arguments);
	return reconnect_begin(&mirror->reconnect, table, devices_applying(&mirror->devices) != NULL,
			       &queued->reconnect_version) &&
	       reply(mirror, request, 0);
}

/* Asks for the table's status once for this request. Returns true when it has arrived. */
static bool read_status(struct devices *devices, struct queued_request *queued)
{
	if (queued->health_ticket == 0)
		queued->health_ticket = devices_request_health(devices);
	return devices_health_is_known(devices, queued->health_ticket);
}

/*
 * True once a new table's first RESUME may be answered, which has two conditions.
 *
 * First, a query of the table's status must have completed. The reply to that query says that all regions are
 * in sync, which keeps the kernel from sending IS_REMOTE_RECOVERING for each write after the resume (hazard
 * K22).
 *
 * Second, the kernel must have sent GET_SYNC_COUNT for its own use, or it would never retry a failed read on
 * another leg (hazard K3). A status query sends GET_SYNC_COUNT too, but follows it with a status request. So
 * the kernel's own request shows as an excess of GET_SYNC_COUNT over status requests. A query that is half
 * done also causes an excess, so an excess counts only if it outlasts a whole query.
 */
static bool is_ready_to_resume(struct devices *devices, struct queued_request *queued,
			       const struct table *table)
{
	unsigned excess = table_count_excess(table);

	if (queued->health_ticket == 0 || (devices_health_is_known(devices, queued->health_ticket) &&
					   excess != 0 && excess != queued->count_excess)) {
		queued->health_ticket = devices_request_health(devices);
		queued->count_excess = excess;
	}
	return devices_health_is_known(devices, queued->health_ticket) && excess != 0;
}

static bool handle_resume(struct mirror *mirror, struct queued_request *queued, struct table *table)
{
	const struct context *context = &mirror->context;

	/*
	 * The first RESUME waits until the kernel has asked for the count of regions in sync (hazard K3).
	 * Limit that wait, because repeated requests can keep table_count_excess() from showing that the
	 * kernel has asked.
	 */
	if (table_is_new(table) && !is_ready_to_resume(&mirror->devices, queued, table) &&
	    !context_is_due(context, queued->arrived_ns + KERNEL_REQUEST_NS))
		return false;
	/*
	 * A previous daemon has accepted this table, but its helper process, which still runs, resumes the
	 * table only now. Like any new devices, the resulting ones must not run while a leg change is
	 * undecided, so delay the reply until it is decided. Afterwards this daemon reloads the table.
	 */
	if (table == tables_inherited(&mirror->tables) && !context_devices_exist(context) &&
	    devices_applying(&mirror->devices) == NULL) {
		if (context->superblock.proposal.wanted)
			return false;
		devices_appeared(&mirror->devices);
	}
	if (table_reconnect_resume(table))
		reconnect_check(&mirror->reconnect);
	table_resume(table);
	devices_note_release(&mirror->devices);
	io_health_note_requeue(&mirror->io_health, table_is_ending(table));
	return reply(mirror, &queued->request, 0);
}

static bool handle_presuspend(struct mirror *mirror, const struct ulog_request *request, struct table *table)
{
	table_presuspend(table, devices_are_suspending(&mirror->devices) ||
				    context_phase(&mirror->context) == PHASE_ABANDONING);
	io_health_note_requeue(&mirror->io_health, table_is_ending(table));
	return reply(mirror, request, 0);
}

/*
 * Reads the table's status, and then answers POSTSUSPEND. All I/O of the table has ended by now. Whichever
 * program has suspended the table, this may be the last chance to learn of its errors.
 */
static bool handle_postsuspend(struct mirror *mirror, struct queued_request *queued, struct table *table)
{
	struct devices *devices = &mirror->devices;

	if (!read_status(devices, queued))
		return false;
	INVARIANT(queued->health_ticket != 0 && devices_health_is_known(devices, queued->health_ticket));
	if (table_is_ending(table))
		table_postsuspend(table, devices_have_no_errors(devices));
	/*
	 * Tell dm/io_health.c, which measures how long I/O waits, that a suspend may have requeued writes. It
	 * may have missed the other signs of that: PRESUSPEND may have gone to the previous daemon, and
	 * RESUME is lost if the kernel is not connected to the daemon.
	 */
	io_health_note_requeue(&mirror->io_health, table_is_ending(table));
	return reply(mirror, &queued->request, 0);
}

static bool handle_dtr(struct mirror *mirror, const struct ulog_request *request, struct table *table)
{
	if (table != tables_inherited(&mirror->tables)) {
		tables_destroy(&mirror->tables, table);
		reconnect_check(&mirror->reconnect);
	}
	return reply(mirror, request, 0);
}

static bool handle_status(struct mirror *mirror, const struct ulog_request *request, struct table *table)
{
	char text[ULOG_STATUS_BYTES];

	table_note_status_request(table);
	if (request->type == ULOG_STATUS_INFO)
		return reply_text(mirror, request, "1 clustered-core");
	(void)snprintf(text, sizeof(text), "clustered-core %u ", region_sectors(&mirror->context));
	return reply_text(mirror, request, text);
}

/* --- regions --- */

/*
 * True if an error reply to FLUSH would fail the application's write. The kernel queues such a write only if
 * some leg has had no error at all. One bad sector on the only leg in sync gives every leg an error, because
 * the devices of the other legs read from the same disk.
 */
static bool error_reaches_writer(const struct mirror *mirror)
{
	for (unsigned leg = 0; leg < LEGS; leg++) {
		char health = devices_health(&mirror->devices, leg);

		if (mirror->context.superblock.legs[leg].state == LEG_GOOD && (health == 0 || health == 'A'))
			return false;
	}
	return true;
}

/*
 * True if a write must be left to the next table, by answering its FLUSH with an error and setting no mark.
 * That prevents a deadlock: the suspend of the old table waits for the kernel's worker thread, which waits
 * for this reply (hazard K8).
 *
 * In some cases that error makes the kernel fail the write instead of queueing it. The write then waits for
 * its mark, provided that the disks can still store the mark. After a disk error, only a new attempt to write
 * the slot shows whether they can.
 */
static bool defers_write(const struct mirror *mirror, const struct table *table)
{
	const struct context *context = &mirror->context;
	const struct table_plan *plan = devices_applying(&mirror->devices);

	if (!table_is_ending(table) && context_phase(context) != PHASE_HOLDING)
		return false;
	if (!context_is_active(context))
		return true;
	if (!error_reaches_writer(mirror) && (plan == NULL || !plan->fail_held))
		return true;
	if (error_reaches_writer(mirror) && disks_all_work(context))
		return false;
	return slot_io_fails(context) || error_reload_flush_fails(&mirror->error_reload) ||
	       context_is_due(context, mirror->requests.reload_ns + DISK_SLOW_NS);
}

/*
 * True if this request, for a table that the previous daemon has loaded, may be causing a deadlock. This
 * daemon's table helper (the process that changes its devices) waits for the helper of the previous daemon,
 * which may be in a suspend that waits for the reply to this request (hazard S1).
 */
static bool may_block_previous_helper(struct mirror *mirror, const struct queued_request *queued,
				      const struct table *table)
{
	return table == tables_inherited(&mirror->tables) && !table_is_ending(table) &&
	       devices_applying(&mirror->devices) != NULL &&
	       context_is_due(&mirror->context, queued->arrived_ns + REACTION_NS);
}

static bool handle_write(struct mirror *mirror, struct queued_request *queued, struct table *table)
{
	if (may_block_previous_helper(mirror, queued, table))
		table_presuspend(table, true);
	/*
	 * To leave the write to the next table, answer FLUSH with an error, which makes the kernel queue the
	 * write. MARK_REGION must succeed, because an error to it would make the kernel drop the write.
	 */
	if (defers_write(mirror, table))
		return reply(mirror, &queued->request, queued->request.type == ULOG_FLUSH ? -EIO : 0);
	/*
	 * Admit no write under an outdated superblock, because other nodes may have continued on another
	 * disk.
	 */
	if (context_superblock_is_old(&mirror->context)) {
		write_recheck(&queued->write);
		return false;
	}
	/* The write may be a journal's commit record, which the kernel sends although its flush has failed (hazard K31). */
	if (devices_unflushed_legs(&mirror->devices) != 0)
		return false;
	if (!write_admit(&mirror->writes, &queued->write, table_holder(table)))
		return false;
	for (size_t i = 0; invariants_are_checked() && i < ulog_region_count(&queued->request); i++) {
		region_t region = (region_t)ulog_region(&queued->request, i);

		INVARIANT(region_set_contains(&table_holder(table)->regions, region) &&
			  linger_is_checked(&mirror->linger, region));
	}
	shortcut_note_write(&mirror->shortcut, &queued->write);
	return reply(mirror, &queued->request, 0);
}

/*
 * Handles CLEAR_REGION, after which the regions normally count as no longer being written. There are two
 * exceptions.
 *
 * A table that is being replaced or removed keeps its regions until its status shows whether all writes have
 * succeeded. After a failed FLUSH, the kernel also clears regions that it has not written.
 *
 * A table of the previous daemon keeps its regions until it is reloaded, because writes to those regions may
 * still bypass the daemon (dm/shortcut.h).
 */
static bool handle_clear(struct mirror *mirror, const struct ulog_request *request, struct table *table)
{
	bool releases = !table_is_ending(table) && table != tables_inherited(&mirror->tables);

	for (size_t i = 0; releases && i < ulog_region_count(request); i++)
		writes_release(&mirror->writes, table_holder(table), (region_t)ulog_region(request, i));
	return reply(mirror, request, 0);
}

static region_t first_region(const struct ulog_request *request)
{
	return (region_t)ulog_region(request, 0);
}

/*
 * Answers IN_SYNC, always with yes, because only the daemon resyncs. For a write, the kernel sends this
 * request twice, and then FLUSH. For a read, it sends the request only while a read error has diverted reads
 * through NAME:logged, so the region is noted for read repair.
 */
static bool handle_in_sync(struct mirror *mirror, const struct ulog_request *request)
{
	struct effect_list *effects = &mirror->context.host->effects;

	if (first_region(request) < context_regions(&mirror->context))
		read_repair_note_read(&mirror->copier.read_repair, first_region(request));
	(void)reply_number(mirror, request, 1);
	effects->items[effects->count - 1]
	    .reply.request_follows = !devices_reads_are_diverted(&mirror->devices);
	return true;
}

static bool is_clean(const struct context *context, region_t region)
{
	if (!replica_is_complete(&context->host->replica))
		return false;
	for (node_id_t node = 1; node <= SLOTS_MAX; node++) {
		const struct report *report = context_report(context, node);

		if (report == NULL ? peers_bar(context->peers, node)
				   : region_set_contains(&report->marks, region) ||
					 region_set_contains(&report->resync_bits, region))
			return false;
	}
	return true;
}

static bool is_remote_recovering(const struct context *context, region_t region)
{
	NODE_FOREACH (node, nodes_using(context) & nodes_others(context)) {
		const struct report *report = context_report(context, node);

		if (window_contains(report->record.lock, region))
			return true;
	}
	return false;
}

/* --- dispatch --- */

/*
 * True if the request may be answered in the current phase. Until the mirror is active, only the requests
 * that are needed to end a table or to query its status are answered.
 */
static bool may_reply(const struct context *context, const struct ulog_request *request,
		      const struct table *table)
{
	if (phase_has(context, TRAIT_JOINED))
		return true;
	switch (request->type) {
	case ULOG_DTR:
	case ULOG_PRESUSPEND:
	case ULOG_POSTSUSPEND:
	case ULOG_STATUS_INFO:
	case ULOG_GET_SYNC_COUNT: return context_has_superblock(context);
	/*
	 * Answer all requests of a table that is being replaced or removed, because its suspend waits for the
	 * kernel's worker thread, which waits for the reply.
	 */
	default: return context_has_superblock(context) && table_is_ending(table);
	}
}

static bool regions_exist(const struct context *context, const struct ulog_request *request)
{
	uint64_t regions = context_regions(context);

	for (size_t i = ulog_region_count(request); i > 0; i--)
		if (ulog_region(request, i - 1) >= regions)
			return false;
	return true;
}

static bool handle(struct mirror *mirror, struct queued_request *queued, struct table *table)
{
	const struct context *context = &mirror->context;
	const struct ulog_request *request = &queued->request;

	switch (request->type) {
	case ULOG_CTR: return handle_ctr(mirror, queued, table);
	case ULOG_DTR: return handle_dtr(mirror, request, table);
	case ULOG_PRESUSPEND: return handle_presuspend(mirror, request, table);
	case ULOG_POSTSUSPEND: return handle_postsuspend(mirror, queued, table);
	case ULOG_RESUME: return handle_resume(mirror, queued, table);
	case ULOG_GET_REGION_SIZE: return reply_number(mirror, request, region_sectors(context));
	case ULOG_IS_CLEAN: return reply_number(mirror, request, is_clean(context, first_region(request)));
	case ULOG_IN_SYNC: return handle_in_sync(mirror, request);
	case ULOG_FLUSH:
	case ULOG_MARK_REGION: return handle_write(mirror, queued, table);
	case ULOG_CLEAR_REGION: return handle_clear(mirror, request, table);
	case ULOG_GET_RESYNC_WORK: return reply_numbers(mirror, request, 0, 0);
	/*
	 * SET_REGION_SYNC reports a failed write, and needs no action. The region counts as being written,
	 * and so stays marked, until the table is reloaded. The table's status shows which leg has failed.
	 */
	case ULOG_SET_REGION_SYNC: return reply(mirror, request, 0);
	case ULOG_GET_SYNC_COUNT: return reply_number(mirror, request, table_sync_count(table));
	case ULOG_STATUS_INFO:
	case ULOG_STATUS_TABLE: return handle_status(mirror, request, table);
	case ULOG_IS_REMOTE_RECOVERING:
		return reply_numbers(mirror, request, is_remote_recovering(context, first_region(request)),
				     context_regions(context));
	case ULOG_TYPE_END: break;
	}
	return reply(mirror, request, -EINVAL);
}

/*
 * True if the table that the previous daemon has left appears to block this daemon's attempt to suspend the
 * leg devices. A daemon that cannot serve the mirror suspends them, but has to wait for any table reload that
 * the previous daemon has begun.
 */
static bool holds_up_stop(struct mirror *mirror, const struct table *table)
{
	uint64_t since_ns = devices_stopping_since_ns(&mirror->devices);

	return table == tables_inherited(&mirror->tables) && since_ns != NEVER_NS &&
	       context_is_due(&mirror->context, since_ns + REACTION_NS);
}

/*
 * Answers the requests that a table reload of the previous daemon needs in order to end. This needs no
 * superblock, and admits no write and no new table. A CTR with which the kernel reconnects an existing table
 * stays unanswered, because the reconnect would have to be recorded in this node's slot header first
 * (hazard K2).
 */
static bool end_previous_reload(struct mirror *mirror, struct queued_request *queued, struct table *table)
{
	const struct ulog_request *request = &queued->request;
	struct constructor arguments;
	bool reconnects = false;
	const char *why;

	switch (request->type) {
	case ULOG_CTR:
		(void)constructor_parse(request->data, request->data_bytes, &arguments, &reconnects, &why);
		return !reconnects && reply(mirror, request, -ESTALE);
	case ULOG_GET_REGION_SIZE: return reply(mirror, request, -ESTALE);
	case ULOG_FLUSH:
	case ULOG_MARK_REGION: table_presuspend(table, true); return handle_write(mirror, queued, table);
	case ULOG_CLEAR_REGION:
	case ULOG_SET_REGION_SYNC: return reply(mirror, request, 0);
	case ULOG_IN_SYNC: return reply_number(mirror, request, 1);
	case ULOG_GET_RESYNC_WORK:
	case ULOG_IS_REMOTE_RECOVERING: return reply_numbers(mirror, request, 0, 0);
	case ULOG_DTR:
	case ULOG_PRESUSPEND:
	case ULOG_POSTSUSPEND:
	case ULOG_RESUME:
	case ULOG_GET_SYNC_COUNT:
	case ULOG_STATUS_INFO: return handle(mirror, queued, table);
	default: return false;
	}
}

/* Returns true if the request was answered. */
static bool dispatch(struct mirror *mirror, struct queued_request *queued)
{
	const struct context *context = &mirror->context;
	const struct ulog_request *request = &queued->request;
	struct table *table = tables_find(&mirror->tables, request->luid);

	if (!may_reply(context, request, table))
		return holds_up_stop(mirror, table) && end_previous_reload(mirror, queued, table);
	/*
	 * Check the region numbers only once the mirror has become active. Until then, this node's superblock
	 * may predate a `grow`.
	 */
	if (phase_has(context, TRAIT_JOINED) && !regions_exist(context, request))
		return reply(mirror, request, -EINVAL);
	return handle(mirror, queued, table);
}

/* --- the queue --- */

static bool changes_table(const struct ulog_request *request)
{
	return request->type == ULOG_CTR || request->type == ULOG_RESUME || request->type == ULOG_POSTSUSPEND;
}

/*
 * True if the queue has room for the request. CTR, RESUME and POSTSUSPEND do not count towards the limit, and
 * have room beyond it, because queued requests may depend on them. A queued request may wait until the kernel
 * has reconnected its table with CTR and RESUME. And NAME:flush, a second dm-mirror that handles only
 * flushes, is suspended and resumed while a write of NAME:logged waits.
 */
static bool has_room(const struct mirror *mirror, const struct ulog_request *request)
{
	unsigned limit = mirror->context.host->config.waiting_max, counted = 0;
	const struct queued_request *queued;

	TAILQ_FOREACH (queued, &mirror->requests.queue, entry)
		counted += !changes_table(&queued->request);
	return mirror->requests.count < 2 * limit && (changes_table(request) || counted < limit);
}

/*
 * Queues a request that cannot be answered yet. If the queue is full, the request is dropped, and the kernel
 * repeats it later.
 */
static void enqueue(struct mirror *mirror, struct queued_request *tried)
{
	struct requests *requests = &mirror->requests;
	struct queued_request *queued;

	if (!has_room(mirror, &tried->request)) {
		write_fini(&tried->write);
		return;
	}
	queued = memory_new(sizeof(*queued) + tried->request.data_bytes);
	*queued = *tried;
	if (tried->request.data_bytes > 0)
		memcpy(queued->data, tried->request.data, tried->request.data_bytes);
	queued->request.data = queued->data;
	queued->write.request = &queued->request;
	TAILQ_INSERT_TAIL(&requests->queue, queued, entry);
	active_add_write(&mirror->active, &queued->write);
	requests->count++;
}

static void dequeue(struct mirror *mirror, struct queued_request *queued)
{
	active_remove_write(&mirror->active, &queued->write);
	TAILQ_REMOVE(&mirror->requests.queue, queued, entry);
	mirror->requests.count--;
	write_fini(&queued->write);
	free(queued);
}

void requests_fini(struct mirror *mirror)
{
	struct queued_request *queued = TAILQ_FIRST(&mirror->requests.queue), *next;

	for (; queued != NULL; queued = next) {
		next = TAILQ_NEXT(queued, entry);
		dequeue(mirror, queued);
	}
	INVARIANT(mirror->requests.count == 0 && TAILQ_EMPTY(active_writes(&mirror->active)));
}

/*
 * If the request repeats a queued one, gives the queued one the new sequence number and returns true. After
 * 15 s the kernel repeats an unanswered request with a new number, and forgets the old one (hazard B12). An
 * equal request that comes sooner is from another thread, and needs its own reply.
 */
static bool merge_repeated(struct mirror *mirror, const struct ulog_request *request)
{
	uint64_t now_ns = mirror->context.host->now_ns;
	struct queued_request *queued;

	TAILQ_FOREACH (queued, &mirror->requests.queue, entry)
		if (now_ns >= queued->repeated_ns + KERNEL_REPEAT_NS - REACTION_NS &&
		    queued->request.luid == request->luid && queued->request.type == request->type &&
		    queued->request.data_bytes == request->data_bytes &&
		    memcmp(queued->data, request->data, request->data_bytes) == 0) {
			queued->request.seq = request->seq;
			queued->repeated_ns = now_ns;
			return true;
		}
	return false;
}

bool requests_submit(struct mirror *mirror, const struct ulog_request *request)
{
	uint64_t now_ns = mirror->context.host->now_ns;
	struct queued_request first = {.request = *request, .arrived_ns = now_ns, .repeated_ns = now_ns};

	if (ulog_affects_data(request->type))
		mirror->requests.data_request_ns = now_ns;
	if (merge_repeated(mirror, request))
		return false;
	write_init(&first.write, &first.request);
	if (!dispatch(mirror, &first)) {
		enqueue(mirror, &first);
		return false;
	}
	write_fini(&first.write);
	if (!context_has_superblock(&mirror->context))
		return false;
	return request->type == ULOG_IN_SYNC ||
	       (request->type == ULOG_FLUSH && !shortcut_is_due(&mirror->shortcut)) ||
	       (request->type == ULOG_CLEAR_REGION && !linger_is_due(&mirror->linger));
}

static void log_if_slow(const struct context *context, const struct queued_request *queued)
{
	uint64_t waited_ns = context->host->now_ns - queued->arrived_ns;
	unsigned long long waited_ms = waited_ns / NS_PER_MS;

	if (waited_ns < MOMENT_NS)
		return;
	if (queued->write.blocked_by != NODE_NONE)
		log_mirror(context, LOG_DEBUG,
			   "a write to region %u waited %llu ms: node %u was resyncing that region",
			   first_region(&queued->request), waited_ms, queued->write.blocked_by);
	else
		log_mirror(context, LOG_DEBUG, "the kernel's %s waited %llu ms",
			   ulog_type_name(queued->request.type), waited_ms);
}

bool requests_advance(struct mirror *mirror)
{
	struct queued_request *queued = TAILQ_FIRST(&mirror->requests.queue), *next;
	bool answered = false;

	for (; queued != NULL; queued = next) {
		next = TAILQ_NEXT(queued, entry);
		if (dispatch(mirror, queued)) {
			log_if_slow(&mirror->context, queued);
			dequeue(mirror, queued);
			answered = true;
		}
	}
	return answered;
}

void requests_restart(struct mirror *mirror)
{
	struct queued_request *queued;

	writes_restart(&mirror->writes);
	TAILQ_FOREACH (queued, &mirror->requests.queue, entry)
		queued->reconnect_version = 0;
}

struct request_summary requests_summary(const struct requests *requests)
{
	const struct queued_request *oldest = TAILQ_FIRST(&requests->queue);

	if (oldest == NULL)
		return (struct request_summary){0};
	return (struct request_summary){.count = requests->count,
					.oldest_ns = oldest->arrived_ns,
					.blocked_by = oldest->write.blocked_by};
}

/* --- invariants --- */

static void check_wait(const struct mirror *mirror, const struct queued_request *queued)
{
	const struct context *context = &mirror->context;

	switch (queued->request.type) {
	case ULOG_FLUSH:
	case ULOG_MARK_REGION:
		/*
		 * No write may wait while the mirror is being suspended, or the suspend would hang
		 * (hazard K8).
		 */
		INVARIANT(context_phase(context) != PHASE_HOLDING);
		if (!context_superblock_is_old(context) && devices_unflushed_legs(&mirror->devices) == 0)
			write_check_waits(&mirror->writes, &queued->write);
		break;
	case ULOG_RESUME:
		INVARIANT(context_awaits(context, queued->arrived_ns + KERNEL_REQUEST_NS) ||
			  context->superblock.proposal.wanted);
		break;
	case ULOG_POSTSUSPEND:
		INVARIANT(!devices_health_is_known(&mirror->devices, queued->health_ticket));
		break;
	default: INVARIANT(queued->request.type == ULOG_CTR);
	}
}

void requests_check_waits(const struct mirror *mirror)
{
	const struct queued_request *queued;
	unsigned count = 0;

	TAILQ_FOREACH (queued, &mirror->requests.queue, entry) {
		count++;
		if (phase_has(&mirror->context, TRAIT_JOINED))
			check_wait(mirror, queued);
	}
	INVARIANT(count == mirror->requests.count && count <= 2 * mirror->context.host->config.waiting_max);
}
