/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/metadata/disk_io.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

#include "common/invariant.h"
#include "daemon/core/timers.h"

#define REQUEST_FOREACH(each, io)                                                                            \
	for (struct disk_request * (each) = (io)->requests; (each) < (io)->requests + (io)->count; (each)++)

/* --- requests --- */

static struct effect *begin(const struct context *context, enum effect_type type, uint64_t token,
			    leg_set_t legs)
{
	struct disk_io *io = context->disk_io;

	INVARIANT(legs != 0 && !disk_io_is_pending(context, TOKEN_PURPOSE(token), legs));
	assert(io->count < sizeof(io->requests) / sizeof(io->requests[0]));
	io->requests[io->count++] = (struct disk_request){.token = token,
							  .begun_ns = context->host->now_ns,
							  .type = type,
							  .legs = legs};
	return effect_add(&context->host->effects, type, token);
}

static struct effect *begin_on_leg(const struct context *context, enum effect_type type, enum purpose purpose,
				   unsigned leg)
{
	struct effect *effect = begin(context, type, disks_leg_token(context, purpose, leg), leg_bit(leg));

	effect->disks[0] = disks_get(context, leg)->handle;
	INVARIANT(effect->disks[0] != 0);
	return effect;
}

static struct effect *begin_on_legs(const struct context *context, enum effect_type type, uint64_t token,
				    leg_set_t legs)
{
	struct effect *effect = begin(context, type, token, legs);

	for (unsigned leg = 0; leg < LEGS; leg++)
		effect->disks[leg] = leg_set_has(legs, leg) ? disks_get(context, leg)->handle : 0;
	return effect;
}

struct effect *disk_io_read(const struct context *context, enum purpose purpose, unsigned leg,
			    const struct extent *extents, size_t count)
{
	struct effect *effect = begin_on_leg(context, EFFECT_READ, purpose, leg);
	size_t size = count * sizeof(*extents);

	effect->io.extents = memcpy(effect_memory(&context->host->effects, size), extents, size);
	effect->io.count = count;
	return effect;
}

struct effect *disk_io_write_heartbeat(const struct context *context, unsigned leg)
{
	return begin_on_leg(context, EFFECT_WRITE, FOR_HEARTBEAT, leg);
}

struct effect *disk_io_write_slot(const struct context *context, leg_set_t legs, unsigned read_leg)
{
	return begin_on_legs(context, EFFECT_WRITE, disks_leg_token(context, FOR_SLOT_WRITE, read_leg), legs);
}

void disk_io_flush(const struct context *context, enum purpose purpose, leg_set_t legs)
{
	assert(legs != 0 && !disk_io_is_pending(context, purpose, legs));
	(void)begin_on_legs(context, EFFECT_FLUSH, disks_leg_token(context, purpose, leg_set_first(legs)),
			    legs);
}

static struct disk_request take(struct disk_io *io, struct disk_request *request)
{
	struct disk_request taken = *request;

	*request = io->requests[--io->count];
	return taken;
}

static bool has_errors_by_leg(const struct disk_request *request)
{
	return request->type == EFFECT_FLUSH || TOKEN_PURPOSE(request->token) == FOR_SLOT_WRITE;
}

int disk_io_error(const struct disk_request *request, const int errors[LEGS], unsigned leg)
{
	return leg_set_has(request->legs & ~request->replaced, leg)
		   ? errors[has_errors_by_leg(request) ? leg : 0]
		   : 0;
}

/*
 * Record the SCSI reservation conflicts (EBADE) among a request's errors. The errors of a resync copy name no
 * leg, and so are not recorded. Such a conflict is still noticed, because it also hits the slot write that
 * releases the resync lock after the copy.
 */
static void note_conflicts(const struct context *context, const struct disk_request *request,
			   const int errors[LEGS])
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (disk_io_error(request, errors, leg) == -EBADE)
			disks_note_conflict(context, leg);
}

static void note_pace(const struct context *context, const struct disk_request *request, int error)
{
	struct pace *pace = &context->disk_io->paces[leg_set_first(request->legs)];
	uint64_t taken_ns = error == 0 ? context->host->now_ns - request->begun_ns : 0;

	if (TOKEN_PURPOSE(request->token) == FOR_HEARTBEAT)
		*pace = (struct pace){.read_ns = pace->read_ns, .write_ns = taken_ns, .has_written = true};
	if (TOKEN_PURPOSE(request->token) != FOR_HEARTBEATS)
		return;
	/*
	 * If no heartbeat was written since the previous read, estimate the duration of a write from this
	 * read. A disk may get no heartbeats for a long time, and one slow write must not count for ever.
	 */
	*pace = (struct pace){.read_ns = taken_ns,
			      .write_ns = pace->has_written ? pace->write_ns : 2 * taken_ns};
}

struct disk_request disk_io_ended(const struct context *context, const struct event *event)
{
	REQUEST_FOREACH (request, context->disk_io)
		if (request->token == event->token) {
			note_conflicts(context, request, event->io.errors);
			note_pace(context, request, event->io.errors[0]);
			return take(context->disk_io, request);
		}
	return (struct disk_request){.token = event->token};
}

/*
 * A failed flush counts against the disk even if it was reopened meanwhile, because it has still lost its
 * cache. The failure does not count against another disk that has replaced it.
 */
bool disk_io_flush_ended(const struct context *context, const struct disk_request *flush,
			 const int errors[LEGS])
{
	bool success = true;

	INVARIANT(flush->type == EFFECT_FLUSH);
	for (unsigned leg = 0; leg < LEGS; leg++) {
		if (errors[leg] != 0 && leg_set_has(flush->legs & ~flush->replaced, leg))
			disks_fail_write(context, leg, "its write cache could not be flushed");
		success &= errors[leg] == 0;
	}
	return success;
}

void disk_io_disk_closed(const struct context *context, unsigned leg)
{
	struct disk_io *io = context->disk_io;

	for (unsigned i = io->count; i-- > 0;) {
		io->requests[i].closed |= leg_bit(leg);
		if (io->requests[i].type == EFFECT_READ && io->requests[i].legs == leg_bit(leg))
			(void)take(io, &io->requests[i]);
	}
}

/*
 * If the leg has a different disk now, forget any heartbeat write to the former disk. It may hang, and the
 * heartbeats of the new disk must not wait for it.
 */
void disk_io_disk_opened(const struct context *context, unsigned leg)
{
	struct disk_io *io = context->disk_io;

	if (uuid_equal(&io->opened[leg], &disks_get(context, leg)->id))
		return;
	io->opened[leg] = disks_get(context, leg)->id;
	io->paces[leg] = (struct pace){0};
	for (unsigned i = io->count; i-- > 0;) {
		io->requests[i].replaced |= leg_bit(leg);
		if (TOKEN_PURPOSE(io->requests[i].token) == FOR_HEARTBEAT &&
		    io->requests[i].legs == leg_bit(leg))
			(void)take(io, &io->requests[i]);
	}
}

/* --- what is in flight --- */

uint64_t disk_io_begun_ns(const struct context *context, enum purpose purpose, leg_set_t legs)
{
	uint64_t begun_ns = NEVER_NS;

	REQUEST_FOREACH (request, context->disk_io)
		if (TOKEN_PURPOSE(request->token) == purpose && (request->legs & legs) != 0 &&
		    request->begun_ns < begun_ns)
			begun_ns = request->begun_ns;
	return begun_ns;
}

leg_set_t disk_io_legs(const struct context *context, enum purpose purpose)
{
	leg_set_t legs = 0;

	REQUEST_FOREACH (request, context->disk_io)
		if (TOKEN_PURPOSE(request->token) == purpose)
			legs |= request->legs;
	return legs;
}

bool disk_io_is_flushing(const struct context *context)
{
	REQUEST_FOREACH (request, context->disk_io)
		if (request->type == EFFECT_FLUSH)
			return true;
	return false;
}

/* --- does the disk hang? --- */

/*
 * True if the request waits for this leg's open disk alone. A request to several disks has one completion, so
 * it does not show which of them hangs.
 */
static bool waits_for_disk(const struct context *context, const struct disk_request *request, unsigned leg)
{
	return request->legs == leg_bit(leg) && !leg_set_has(request->replaced, leg) &&
	       disks_get(context, leg)->handle != 0;
}

static bool is_of_heartbeat_cycle(const struct disk_request *request)
{
	return TOKEN_PURPOSE(request->token) == FOR_HEARTBEAT ||
	       TOKEN_PURPOSE(request->token) == FOR_HEARTBEATS;
}

static bool is_probe(const struct disk_request *request)
{
	return is_of_heartbeat_cycle(request) || TOKEN_PURPOSE(request->token) == FOR_SUPERBLOCKS;
}

static bool holds_up_ballots(const struct disk_request *request)
{
	return is_probe(request) || TOKEN_PURPOSE(request->token) == FOR_SLOT_WRITE ||
	       TOKEN_PURPOSE(request->token) == FOR_HEADERS;
}

uint64_t disk_io_pace_ns(const struct context *context, leg_set_t legs)
{
	uint64_t slowest_ns = 0;

	for (unsigned leg = 0; leg < LEGS; leg++) {
		uint64_t pace_ns = context->disk_io->paces[leg].read_ns +
				   context->disk_io->paces[leg].write_ns;

		if (leg_set_has(legs, leg) && pace_ns >= PACE_MIN_NS && pace_ns > slowest_ns &&
		    disk_io_silence_ns(context, leg) <= 2 * pace_ns)
			slowest_ns = pace_ns;
	}
	return slowest_ns;
}

uint64_t disk_io_silence_ns(const struct context *context, unsigned leg)
{
	REQUEST_FOREACH (request, context->disk_io)
		if (is_of_heartbeat_cycle(request) && waits_for_disk(context, request, leg))
			return context->host->now_ns - request->begun_ns + 1;
	return 0;
}

bool disk_io_is_silent(const struct context *context, unsigned leg, uint64_t for_ns)
{
	uint64_t silence_ns = disk_io_silence_ns(context, leg);

	return silence_ns >= for_ns && silence_ns > disk_io_pace_ns(context, leg_bit(leg));
}

uint64_t disk_io_stuck_since_ns(const struct context *context, unsigned leg)
{
	uint64_t since_ns = NEVER_NS;

	REQUEST_FOREACH (request, context->disk_io)
		if (holds_up_ballots(request) && waits_for_disk(context, request, leg) &&
		    request->begun_ns < since_ns)
			since_ns = request->begun_ns;
	return since_ns;
}

leg_set_t disk_io_stuck_legs(const struct context *context, leg_set_t legs, uint64_t for_ns)
{
	leg_set_t stuck = 0;

	for (; legs != 0; legs &= legs - 1) {
		uint64_t since_ns = disk_io_stuck_since_ns(context, leg_set_first(legs));

		if (since_ns != NEVER_NS && context_is_due(context, since_ns + for_ns))
			stuck |= leg_bit(leg_set_first(legs));
	}
	return stuck;
}

leg_set_t disk_io_slot_write_suspects(const struct context *context)
{
	leg_set_t writing = disk_io_legs(context, FOR_SLOT_WRITE), closed = writing & ~disks_present(context);

	return closed != 0 ? closed : writing;
}

bool disk_io_is_probing(const struct context *context, unsigned leg)
{
	REQUEST_FOREACH (request, context->disk_io)
		if (is_probe(request) && waits_for_disk(context, request, leg) &&
		    !context_is_due(context, request->begun_ns + DISK_SLOW_NS))
			return true;
	return false;
}

/* --- invariants --- */

void disk_io_check_invariants(const struct context *context)
{
	REQUEST_FOREACH (request, context->disk_io) {
		INVARIANT(IMPLIES(request->type == EFFECT_READ, (request->legs & request->closed) == 0));
		INVARIANT(IMPLIES(TOKEN_PURPOSE(request->token) == FOR_HEARTBEAT,
				  (request->legs & request->replaced) == 0));
	}
}
