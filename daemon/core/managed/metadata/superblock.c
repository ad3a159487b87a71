/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/metadata/superblock.h"

#include <stdio.h>
#include <string.h>
#include <syslog.h>

#include "common/invariant.h"
#include "daemon/core/managed/metadata/disk_io.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/own_blocks.h"
#include "daemon/core/managed/metadata/voted_legs.h"
#include "daemon/core/timers.h"

void superblock_init(struct superblock_reader *reader, struct context *context)
{
	reader->context = context;
}

/* --- the newest superblock --- */

/*
 * True if this node is storing a decision that skips the epoch of `found`, as that of a start without a disk
 * does. The write cannot be recalled, so following `found` would leave two histories on the disks.
 */
static bool is_being_overruled(const struct context *context, const struct superblock *found)
{
	return !context_shares_epoch(context, found->generation) &&
	       generation_decided(own_blocks_pending(context)) > found->generation;
}

void superblock_learn(const struct context *context, const struct superblock *found)
{
	struct superblock_reader *reader = context->reader;
	const struct superblock *current = &context->superblock;
	struct superblock previous;

	if (!uuid_equal(&found->mirror, &context->id) ||
	    !(superblock_counts_more(found, current) || found->generation == current->generation) ||
	    (phase_has(context, TRAIT_JOINED) && !voted_legs_admits(context, found)) ||
	    is_being_overruled(context, found))
		return;
	if (superblock_newer(context) == NULL)
		reader->newest = *current;
	previous = reader->newest;
	if (found->generation > previous.generation)
		reader->newest = *found;
	reader->is_amended |= superblock_amend(&reader->newest, found);
	(void)superblock_amend(&reader->newest, &previous);
}

const struct superblock *superblock_newer(const struct context *context)
{
	const struct superblock_reader *reader = context->reader;

	return reader->newest.generation > context->superblock.generation ||
		       (reader->is_amended && reader->newest.generation == context->superblock.generation)
		   ? &reader->newest
		   : NULL;
}

void superblock_followed(const struct context *context)
{
	context->reader->is_amended = false;
}

bool superblock_has_grown(const struct context *context)
{
	const struct superblock *newer = superblock_newer(context);

	return newer != NULL && newer->size_bytes > context->superblock.size_bytes;
}

uint64_t superblock_smallest_bytes(const struct context *context)
{
	leg_set_t legs = superblock_in_sync(&context->superblock) & disks_present(context);
	uint64_t bytes = context->superblock.size_bytes;

	for (unsigned leg = 0; leg < LEGS; leg++)
		if (leg_set_has(legs, leg) && context->reader->reads[leg].size_bytes < bytes)
			bytes = context->reader->reads[leg].size_bytes;
	return bytes;
}

struct ballots superblock_ballots(const struct context *context, leg_set_t legs)
{
	struct ballots all = {.kept = ALL_LEGS};

	for (unsigned leg = 0; leg < LEGS; leg++) {
		const struct ballots *ballots = &context->reader->reads[leg].ballots;

		if (!leg_set_has(legs, leg) ||
		    ballots->highest < generation_decided(context->superblock.generation))
			continue;
		all.kept &= ballots->kept;
		if (ballots->highest > all.highest)
			all.highest = ballots->highest;
		if (ballots->accepted.ballot > all.accepted.ballot)
			all.accepted = ballots->accepted;
	}
	return all;
}

uint64_t superblock_next_generation(const struct context *context, uint64_t ballot)
{
	uint64_t forced = generation_base(ballot) + DEGRADED_EPOCHS * GENERATION_EPOCH;
	struct accept_record accepted;

	if (!generation_round_is_forced(generation_round(ballot)))
		return generation_base(ballot) + GENERATION_EPOCH;
	accepted = superblock_ballots(context, generation_kept(ballot)).accepted;
	if (generation_decided(accepted.ballot) != generation_decided(ballot) ||
	    accepted.next.generation < forced)
		return forced;
	if (superblock_in_sync(&accepted.next) == generation_kept(ballot))
		return accepted.next.generation;
	/*
	 * An earlier ballot of `activate --degraded` has kept other legs in sync, and may have published its
	 * result on a disk that is missing now. Take the epoch after that result, so that this ballot
	 * supersedes it.
	 */
	return accepted.next.generation + GENERATION_EPOCH;
}

bool superblock_is_unfinished(const struct context *context)
{
	for (unsigned leg = 0; leg < LEGS; leg++) {
		const struct leg_read *read = &context->reader->reads[leg];

		if (context->superblock.legs[leg].state == LEG_GOOD &&
		    (context_shares_epoch(context, read->ballots.accepted.ballot) ||
		     (generation_has_epoch(read->misnamed) && context_shares_epoch(context, read->misnamed))))
			return true;
	}
	return false;
}

node_set_t superblock_forcers(const struct context *context)
{
	node_set_t nodes = 0;

	for (unsigned leg = 0; leg < LEGS; leg++)
		if (context->superblock.legs[leg].state != LEG_OUT && disks_get(context, leg)->handle != 0)
			nodes |= context->reader->reads[leg].ballots.forcers;
	return nodes;
}

leg_set_t superblock_lacking(const struct context *context)
{
	uint64_t generation = generation_decided(context->superblock.generation);
	leg_set_t legs = 0;

	for (unsigned leg = 0; leg < LEGS && generation_has_epoch(generation); leg++)
		if (context->reader->reads[leg].ballots.stored < generation &&
		    own_blocks_stored(context, leg) < generation)
			legs |= leg_bit(leg);
	return legs;
}

bool superblock_is_spread(const struct context *context)
{
	return (superblock_lacking(context) & superblock_in_sync(&context->superblock)) == 0;
}

/* --- reads --- */

bool superblock_detect_newer_format(const struct context *context, const char *path, const uint8_t *bytes,
				    size_t size)
{
	struct superblock superblock;

	for (size_t at = 0; at + BLOCK_BYTES <= size; at += BLOCK_BYTES) {
		if (superblock_decode_block(bytes + at, &superblock) != SUPERBLOCK_NEWER ||
		    !uuid_equal(&superblock.mirror, &context->id))
			continue;
		if (!context_needs_upgrade(context))
			log_mirror(context, LOG_ERR, "I/O is suspended: " SUPERBLOCK_NEWER_TEXT, path);
		(void)snprintf(context->reader->context->newer_disk, sizeof(context->newer_disk), "%s", path);
		return true;
	}
	return false;
}

void superblock_advance(const struct context *context)
{
	struct superblock_reader *reader = context->reader;

	for (unsigned leg = 0; leg < LEGS; leg++) {
		struct leg_read *read = &reader->reads[leg];

		if (disks_get(context, leg)->handle == 0 || read->begun == reader->last_ticket ||
		    read->begun > read->ended)
			continue;
		read->begun = reader->last_ticket;
		disk_io_read(context, FOR_SUPERBLOCKS, leg,
			     &(struct extent){.size_bytes = SUPERBLOCK_AREA_BYTES}, 1);
	}
}

uint64_t superblock_read(const struct context *context)
{
	context->reader->last_ticket++;
	superblock_advance(context);
	return context->reader->last_ticket;
}

void superblock_forget_read(const struct context *context, unsigned leg)
{
	struct leg_read *read = &context->reader->reads[leg];

	read->begun = read->ended;
}

/*
 * The time from which a read of the leg's superblocks has taken so long that the disk seems to hang. If no
 * read is in flight, the next one is about to begin, so the time allowed is counted from now.
 */
static uint64_t late_from_ns(const struct context *context, unsigned leg)
{
	uint64_t begun_ns = disk_io_begun_ns(context, FOR_SUPERBLOCKS, leg_bit(leg));

	return (begun_ns == NEVER_NS ? context->host->now_ns : begun_ns) + DISK_SLOW_NS +
	       disk_io_pace_ns(context, leg_bit(leg));
}

static enum superblock_result leg_result(const struct context *context, uint64_t ticket, unsigned leg)
{
	const struct leg_read *read = &context->reader->reads[leg];

	if (disks_get(context, leg)->handle == 0)
		return SUPERBLOCK_FAILED;
	if (read->ended >= ticket)
		return read->failed ? SUPERBLOCK_FAILED : SUPERBLOCK_KNOWN;
	return context_is_due(context, late_from_ns(context, leg)) ? SUPERBLOCK_LATE : SUPERBLOCK_PENDING;
}

enum superblock_result superblock_read_result(const struct context *context, uint64_t ticket, leg_set_t legs)
{
	enum superblock_result worst = SUPERBLOCK_KNOWN;

	for (unsigned leg = 0; leg < LEGS && ticket > 0; leg++) {
		enum superblock_result result = leg_set_has(legs, leg) ? leg_result(context, ticket, leg)
								       : SUPERBLOCK_KNOWN;

		worst = result > worst ? result : worst;
	}
	return worst;
}

bool superblock_members_are_readable(const struct context *context)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (leg_set_has(superblock_members(&context->superblock), leg) &&
		    (disks_get(context, leg)->handle == 0 || context->reader->reads[leg].failed))
			return false;
	return true;
}

void superblock_read_ended(const struct context *context, const struct disk_request *request,
			   const uint8_t *bytes, size_t size)
{
	unsigned leg = leg_set_first(request->legs);
	struct leg_read *read = &context->reader->reads[leg];
	struct superblock found;
	struct ballots ballots;

	INVARIANT(read->begun > read->ended);
	read->ended = read->begun;
	read->failed = bytes == NULL || size < (size_t)SUPERBLOCK_AREA_BYTES ||
		       superblock_decode_ballots(bytes, &found, &ballots) != SUPERBLOCK_GOOD ||
		       !uuid_equal(&found.mirror, &context->id);
	if (read->failed)
		return;
	read->ballots = ballots;
	read->size_bytes = found.size_bytes;
	read->misnamed = strcmp(found.name, context->superblock.name) != 0 &&
				 found.generation == context->superblock.generation
			     ? found.generation
			     : 0;
	disks_note_read(context, leg, request->begun_ns);
	superblock_learn(context, &found);
}

void superblock_overtake_read(const struct context *context, unsigned leg, const uint8_t *bytes, size_t size)
{
	bool is_waiting = (context_phase(context) == PHASE_SETTLING ||
			   context_phase(context) == PHASE_STOPPED) &&
			  !context_superblock_is_old(context);
	struct superblock found;

	if (!is_waiting &&
	    (!context_is_active(context) || context->host->now_ns < late_from_ns(context, leg)))
		return;
	for (size_t at = 0; at + BLOCK_BYTES <= size; at += BLOCK_BYTES)
		if (superblock_decode_block(bytes + at, &found) == SUPERBLOCK_GOOD &&
		    generation_has_epoch(found.generation) &&
		    found.generation == generation_decided(found.generation))
			superblock_learn(context, &found);
}

void superblock_disk_opened(const struct context *context, unsigned leg, const uint8_t *bytes)
{
	struct leg_read *read = &context->reader->reads[leg];
	struct superblock found;
	struct ballots ballots;

	/*
	 * If the leg still has the same disk, keep the known ballots unless `bytes` has newer ones. The
	 * search for the disks may have read `bytes` before this module's last read.
	 */
	if (superblock_decode_ballots(bytes, &found, &ballots) == SUPERBLOCK_GOOD &&
	    (ballots.highest > read->ballots.highest || ballots.stored > read->ballots.stored ||
	     !uuid_equal(&found.legs[leg].disk, &read->disk))) {
		read->ballots = ballots;
		read->size_bytes = found.size_bytes;
	}
	read->disk = disks_get(context, leg)->id;
}

/* --- invariants --- */

void superblock_check_waits(const struct context *context)
{
	const struct superblock_reader *reader = context->reader;
	leg_set_t reading = disk_io_legs(context, FOR_SUPERBLOCKS);

	for (unsigned leg = 0; leg < LEGS; leg++) {
		const struct leg_read *read = &reader->reads[leg];

		INVARIANT(read->ended <= read->begun && read->begun <= reader->last_ticket);
		INVARIANT((read->begun > read->ended) == leg_set_has(reading, leg));
		INVARIANT(IMPLIES(read->ended < reader->last_ticket && context_is_in_use(context),
				  leg_set_has(reading, leg) == (disks_get(context, leg)->handle != 0)));
	}
}
