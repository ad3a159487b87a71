/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/metadata/superblock.h"

#include <stdio.h>
#include <syslog.h>

#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/heartbeat.h"
#include "daemon/core/managed/metadata/superblock_write.h"
#include "protocol/selection.h"
#include "protocol/superblock_v1.h"

#define BLOCKED_NS (10 * CORE_NS_PER_S)
#define HANG_NS	   (2 * CORE_NS_PER_S) /* a read that takes longer counts as failed */

enum write_state {
	SUPERBLOCK_IDLE,
	SUPERBLOCK_READING,
	SUPERBLOCK_WRITING_SURVIVOR,
	SUPERBLOCK_WRITING_OTHER
};

/* The surviving leg comes first, so the newest superblock is never only on the leg that nodes stop reading. */
static const struct machine_state STATES[] = {
    [SUPERBLOCK_IDLE] = {"idle", TO(SUPERBLOCK_READING)},
    [SUPERBLOCK_READING] = {"reading", TO(SUPERBLOCK_IDLE) | TO(SUPERBLOCK_WRITING_SURVIVOR)},
    [SUPERBLOCK_WRITING_SURVIVOR] = {"writing the surviving leg",
				     TO(SUPERBLOCK_IDLE) | TO(SUPERBLOCK_WRITING_OTHER)},
    [SUPERBLOCK_WRITING_OTHER] = {"writing the other leg", TO(SUPERBLOCK_IDLE)},
};

void superblock_init(struct superblock_reader *superblock, struct context *context)
{
	superblock->context = context;
	superblock->state.states = STATES;
}

/* --- reading --- */

/* A read that overlaps the write of a superblock can lack its extension, which records that a leg has failed with an error. */
static bool completes(const struct superblock *label, const struct superblock *copy)
{
	return label->generation == copy->generation && label->upkeep.failed_by_error &&
	       !copy->upkeep.failed_by_error;
}

/* Two disks can show one generation with different sizes (superblock_decode()), and the larger one counts. */
static bool is_newer(const struct superblock *label, const struct superblock *than)
{
	return label->generation > than->generation || completes(label, than) ||
	       (label->generation == than->generation && label->size_bytes > than->size_bytes);
}

static void keep_if_newest(struct superblock_reader *superblock, const struct superblock *label)
{
	const struct superblock *current = &superblock->context->superblock;
	struct superblock *newest = &superblock->newest;
	const struct superblock previous = *newest;

	if (label->generation > newest->generation || completes(label, newest))
		*newest = *label;
	(void)superblock_v1_amend(newest, &previous);
	(void)superblock_v1_amend(newest, label);
	(void)superblock_v1_amend(newest, current);
}

/* The next superblock that this node writes gets a higher generation. */
static void supersede(struct superblock_reader *superblock, uint64_t generation)
{
	if (generation > superblock->highest_generation)
		superblock->highest_generation = generation;
}

/* A failed disk may have the highest generation, which would take precedence again after a re-add. */
void superblock_learn(const struct context *context, const struct superblock *label)
{
	if (!uuid_equal(&label->mirror, &context->id))
		return;
	supersede(context->reader, label->generation);
	if (superblock_counts_more(label, &context->superblock) ||
	    (label->generation == context->superblock.generation && is_newer(label, &context->superblock)))
		keep_if_newest(context->reader, label);
}

void superblock_outrank(const struct context *context, const uint8_t *bytes)
{
	struct superblock label;

	if (superblock_decode(bytes, &label) == SUPERBLOCK_GOOD && uuid_equal(&label.mirror, &context->id))
		supersede(context->reader, label.generation);
}

const struct superblock *superblock_newer(const struct context *context)
{
	const struct superblock_reader *superblock = context->reader;

	/* One that is older than the superblock being written must wait for the outcome of that write. */
	if (superblock_is_writing(context) && superblock->newest.generation <= superblock->next.generation)
		return NULL;
	return is_newer(&superblock->newest, &context->superblock) ? &superblock->newest : NULL;
}

bool superblock_has_grown(const struct context *context)
{
	const struct superblock *newest = &context->reader->newest;

	return is_newer(newest, &context->superblock) && newest->size_bytes > context->superblock.size_bytes;
}

bool superblock_detect_newer_format(const struct context *context, const char *path, const uint8_t *bytes,
				    size_t size)
{
	struct superblock label;

	for (size_t at = 0; at + BLOCK_BYTES <= size; at += BLOCK_BYTES) {
		if (superblock_decode_block(bytes + at, &label) != SUPERBLOCK_NEWER ||
		    !uuid_equal(&label.mirror, &context->id))
			continue;
		if (!context_needs_upgrade(context))
			log_mirror(context, LOG_ERR, "I/O is suspended: " SUPERBLOCK_NEWER_TEXT, path);
		(void)snprintf(context->reader->context->newer_disk, sizeof(context->newer_disk), "%s", path);
		return true;
	}
	return false;
}

bool superblock_read_is_pending(const struct context *context, unsigned leg, uint64_t *ret_begun_ns)
{
	const struct leg_read *read = &context->reader->reads[leg];

	*ret_begun_ns = read->begun_ns;
	return read->begun > read->ended;
}

static void begin_reads(const struct context *context)
{
	struct superblock_reader *superblock = context->reader;

	for (unsigned leg = 0; leg < LEGS; leg++) {
		struct leg_read *read = &superblock->reads[leg];
		struct extent *extent;
		struct effect *effect;

		if (disks_get(context, leg)->handle == 0 || read->begun == superblock->last_ticket ||
		    read->begun > read->ended)
			continue;
		read->begun = superblock->last_ticket;
		read->begun_ns = context->host->now_ns;
		extent = effect_memory(&context->host->effects, sizeof(*extent));
		extent->size_bytes = SUPERBLOCK_AREA_BYTES;
		effect = effect_add(&context->host->effects, EFFECT_READ,
				    disks_leg_token(context, FOR_SUPERBLOCKS, leg));
		effect->disks[0] = disks_get(context, leg)->handle;
		effect->io.extents = extent;
		effect->io.count = 1;
	}
}

uint64_t superblock_read(const struct context *context)
{
	context->reader->last_ticket++;
	begin_reads(context);
	return context->reader->last_ticket;
}

void superblock_forget_read(const struct context *context, unsigned leg)
{
	struct leg_read *read = &context->reader->reads[leg];

	read->begun = read->ended;
	read->begun_ns = context->host->now_ns;
}

enum superblock_result superblock_read_result(const struct context *context, uint64_t ticket)
{
	enum superblock_result result = SUPERBLOCK_KNOWN;

	for (unsigned leg = 0; leg < LEGS && ticket > 0; leg++) {
		const struct leg_read *read = &context->reader->reads[leg];
		bool ended = read->ended >= ticket;

		if (disks_get(context, leg)->handle == 0)
			continue;
		if (!ended && !context_is_due(context, read->begun_ns + HANG_NS))
			return SUPERBLOCK_PENDING;
		if ((!ended || read->failed) && context->superblock.legs[leg].state != LEG_OUT)
			result = SUPERBLOCK_UNKNOWN;
	}
	return result;
}

void superblock_read_ended(const struct context *context, unsigned leg, const uint8_t *bytes, size_t size)
{
	struct leg_read *read = &context->reader->reads[leg];
	struct superblock label;

	read->ended = read->begun;
	read->failed = bytes == NULL || size < (size_t)SUPERBLOCK_AREA_BYTES;
	if (!read->failed && superblock_decode(bytes, &label) == SUPERBLOCK_GOOD)
		superblock_learn(context, &label);
}

/* --- writing --- */

static void move(const struct context *context, enum write_state next)
{
	context_move(context, &context->reader->state, "superblock write", next);
}

bool superblock_is_writing(const struct context *context)
{
	return context->reader->state.now != SUPERBLOCK_IDLE;
}

bool superblock_may_appear(const struct context *context)
{
	unsigned state = context->reader->state.now;

	return state == SUPERBLOCK_READING || state == SUPERBLOCK_WRITING_SURVIVOR;
}

bool superblock_cancel(const struct context *context)
{
	const struct superblock_reader *superblock = context->reader;

	if (!superblock_may_appear(context) || (superblock->state.now == SUPERBLOCK_WRITING_SURVIVOR &&
						!superblock_write_cancel(context, superblock->survivor)))
		return false;
	move(context, SUPERBLOCK_IDLE);
	return true;
}

bool superblock_newest_is_half_written(const struct context *context)
{
	const struct superblock_reader *superblock = context->reader;

	return superblock->state.now == SUPERBLOCK_WRITING_OTHER && !context_needs_upgrade(context) &&
	       context->said->generation == superblock->next.generation;
}

bool superblock_is_own(const struct context *context)
{
	return context->reader->own_generation == context->superblock.generation;
}

uint64_t superblock_blocked_until_ns(const struct context *context)
{
	return context->reader->blocked_until_ns;
}

void superblock_supersede_lost(const struct context *context)
{
	if (!context_superblock_is_old(context))
		return;
	supersede(context->reader, context->said->generation);
	context->said->generation = context->superblock.generation;
}

/* The leg that the change leaves alone, which is in sync. */
static unsigned surviving_leg(const struct superblock *current, const struct superblock *next)
{
	if (!next->proposal.wanted && !current->proposal.wanted)
		return current->source;
	return 1 - (next->proposal.wanted ? next->proposal.leg : current->proposal.leg);
}

void superblock_write(const struct context *context, const struct superblock *next)
{
	struct superblock_reader *superblock = context->reader;
	uint64_t wall_s = superblock->highest_generation / GENERATION_NODES + BLOCKS_PER_NODE;

	if (wall_s < context->host->wall_s)
		wall_s = context->host->wall_s;
	superblock->next = *next;
	superblock->survivor = surviving_leg(&context->superblock, next);
	superblock->next.generation = superblock_generation_after(context->superblock.generation, wall_s,
								  context->node);
	superblock->ticket = superblock_read(context);
	move(context, SUPERBLOCK_READING);
}

/* Returns false unless the leg's open disk is the one that the new superblock names. A new disk gets the commit first. */
static bool write_leg(const struct context *context, unsigned leg)
{
	const struct leg_disk *disk = disks_get(context, leg);
	struct superblock *next = &context->reader->next;
	uint8_t block[BLOCK_BYTES];

	if (disk->handle == 0 || !uuid_equal(&disk->id, &next->legs[leg].disk))
		return false;
	next->self = leg;
	superblock_encode(next, block);
	assert(heartbeat_disk(context, leg) != NULL);
	superblock_write_queue(context, leg, (uint64_t)superblock_block(next->generation) * BLOCK_BYTES,
			       block);
	return true;
}

static void let_others_lead(const struct context *context)
{
	context->reader->blocked_until_ns = context->host->now_ns + BLOCKED_NS;
}

/*
 * An active node may skip a disk that it cannot read. Its slot header is on that disk, so no leg change was committed there
 * without it. A node that is still activating the mirror has no such assurance.
 */
static bool reads_ended(const struct context *context)
{
	struct superblock_reader *superblock = context->reader;
	enum superblock_result result = superblock_read_result(context, superblock->ticket);
	bool is_current = !is_newer(&superblock->newest, &context->superblock);

	if (result == SUPERBLOCK_PENDING)
		return false;
	if (is_current && !context_needs_upgrade(context) &&
	    (result == SUPERBLOCK_KNOWN || context_phase(context) >= PHASE_ACTIVE) &&
	    write_leg(context, superblock->survivor)) {
		move(context, SUPERBLOCK_WRITING_SURVIVOR);
		return true;
	}
	if (is_current)
		let_others_lead(context);
	move(context, SUPERBLOCK_IDLE);
	return true;
}

static void write_ended(const struct context *context, unsigned leg, int error)
{
	struct superblock_reader *superblock = context->reader;
	bool is_survivor = superblock->state.now == SUPERBLOCK_WRITING_SURVIVOR;

	if (error != 0)
		disks_fail(context, leg, "the superblock could not be written");
	if (is_survivor && error != 0) {
		/* The write may have landed all the same, so its generation is never used again. */
		supersede(superblock, superblock->next.generation);
		/* Without a leg change either leg could have been the survivor, and this node now fails this one. */
		if (superblock->next.proposal.wanted || context->superblock.proposal.wanted)
			let_others_lead(context);
		move(context, SUPERBLOCK_IDLE);
		return;
	}
	/* A failed leg may hang, and its superblock is never used: the last one there proposes to fail it. */
	if (is_survivor && superblock->next.legs[1 - leg].state != LEG_OUT && write_leg(context, 1 - leg)) {
		move(context, SUPERBLOCK_WRITING_OTHER);
		return;
	}
	keep_if_newest(superblock, &superblock->next);
	superblock->own_generation = superblock->next.generation;
	move(context, SUPERBLOCK_IDLE);
}

bool superblock_advance(const struct context *context)
{
	const struct leg_change *proposal = &context->reader->next.proposal;
	int error;

	/* A disk that hangs must not delay the proposal to fail it. */
	if (proposal->wanted && proposal->state == LEG_OUT)
		superblock_write_withdraw(context, proposal->leg,
					  heartbeat_pending_ns(context, proposal->leg));
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (superblock_write_take_result(context, leg, &error)) {
			write_ended(context, leg, error);
			return true;
		}
	begin_reads(context);
	return context->reader->state.now == SUPERBLOCK_READING && reads_ended(context);
}
