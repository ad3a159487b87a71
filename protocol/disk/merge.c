/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "protocol/disk/merge.h"

#include <string.h>

#include "protocol/disk/salvage.h"

/*
 * Legs are compared and repaired in whole blocks, because many disks must read all 4096 bytes to write a part
 * of them, which fails on a bad block.
 */
#define PIECE_BLOCKS (MERGE_PIECE_BYTES / BLOCK_BYTES)

/*
 * Many disks take seconds for each block that they cannot read, and writers wait meanwhile. So a disk counts
 * as failed if reading MERGE_PIECE_BYTES from it exceeds both this time and this number of bad blocks.
 */
#define PATIENCE_S	5
#define PATIENCE_BLOCKS 2

struct piece {
	const struct merge_plan *plan;
	const struct merge_io *io;
	struct merge_result *result;
	struct byte_range bytes;
	unsigned blocks;
	leg_set_t unreadable[PIECE_BLOCKS], to_write[PIECE_BLOCKS];
};

static uint8_t *data_of(const struct piece *piece, unsigned leg, unsigned block)
{
	return piece->io->buffer + leg * MERGE_PIECE_BYTES + (size_t)block * BLOCK_BYTES;
}

/*
 * Returns the disk offset of a block, or the end of the range for the block after the last. The last block of
 * a mirror may be short.
 */
static uint64_t offset_of(const struct piece *piece, unsigned block)
{
	return block < piece->blocks ? piece->bytes.first + (uint64_t)block * BLOCK_BYTES : piece->bytes.end;
}

static size_t size_of(const struct piece *piece, unsigned block, unsigned count)
{
	return (size_t)(offset_of(piece, block + count) - offset_of(piece, block));
}

static enum flaw_certainty known_oddness(const struct piece *piece, unsigned leg, unsigned block)
{
	return flaws_at(&piece->plan->known, leg, FLAW_ODD, offset_of(piece, block));
}

static void note_flaw(const struct piece *piece, unsigned leg, unsigned block, enum flaw_kind kind,
		      enum flaw_certainty certainty)
{
	if (certainty != FLAW_ABSENT && leg_set_has(piece->plan->inputs | piece->plan->targets, leg))
		flaws_add(&piece->result->flaws,
			  (struct flaw){.bytes = {offset_of(piece, block), offset_of(piece, block + 1)},
					.leg = (uint8_t)leg,
					.kind = (uint8_t)kind,
					.certainty = (uint8_t)certainty});
}

/* --- I/O --- */

static int read_blocks(const struct piece *piece, unsigned leg, unsigned block, unsigned count)
{
	return piece->io->read(piece->io->context, leg, data_of(piece, leg, block),
			       size_of(piece, block, count), offset_of(piece, block));
}

static int write_blocks(const struct piece *piece, unsigned leg, unsigned block, unsigned count)
{
	piece->result->written |= leg_bit(leg);
	return piece->io->write(piece->io->context, leg, data_of(piece, leg, block),
				size_of(piece, block, count), offset_of(piece, block));
}

/*
 * True if the read error is due to a bad sector. A dead disk can return the same error, but then neither of
 * its first two blocks is readable.
 */
static bool is_bad_sector(const struct piece *piece, unsigned leg, int error)
{
	for (uint64_t block = 0; block < 2 && error_is_unreadable(error); block++)
		if (piece->io->read(piece->io->context, leg, data_of(piece, LEGS, 0), BLOCK_BYTES,
				    block * BLOCK_BYTES) == 0)
			return true;
	return false;
}

static int read_leg(struct piece *piece, unsigned leg)
{
	uint64_t deadline_s = piece->io->clock_s(piece->io->context) + PATIENCE_S;
	int error = read_blocks(piece, leg, 0, piece->blocks);
	unsigned bad_blocks = 0;

	if (!is_bad_sector(piece, leg, error))
		return error;
	for (unsigned block = 0; block < piece->blocks; block++) {
		error = read_blocks(piece, leg, block, 1);
		if (error == 0)
			continue;
		if (!is_bad_sector(piece, leg, error) ||
		    (++bad_blocks > PATIENCE_BLOCKS && !leg_set_has(piece->plan->needed, leg) &&
		     piece->io->clock_s(piece->io->context) > deadline_s))
			return error;
		piece->unreadable[block] |= leg_bit(leg);
		piece->result->flaws.read_errors |= leg_bit(leg);
	}
	return 0;
}

/*
 * Rewrites an unreadable block, and reads it back. A failed write is tolerated on a leg in sync, provided
 * that the block stays unreadable and so returns no outdated data.
 */
static int repair_block(struct piece *piece, unsigned leg, unsigned block)
{
	int write_error = write_blocks(piece, leg, block, 1), read_error = read_blocks(piece, leg, block, 1);

	if (write_error != 0 && (read_error == 0 || !leg_set_has(piece->plan->inputs, leg)))
		return write_error;
	if (write_error != 0)
		note_flaw(piece, leg, block, FLAW_ODD, known_oddness(piece, leg, block));
	if (read_error != 0)
		return is_bad_sector(piece, leg, read_error) ? 0 : read_error;
	piece->unreadable[block] &= ~leg_bit(leg);
	piece->result->repaired_bytes[leg] += size_of(piece, block, 1);
	return 0;
}

static int write_leg(struct piece *piece, unsigned leg)
{
	int error = 0;

	for (unsigned block = 0, end; block < piece->blocks && error == 0; block = end) {
		end = block;
		while (end < piece->blocks &&
		       leg_set_has(piece->to_write[end] & ~piece->unreadable[end], leg))
			end++;
		if (end > block)
			error = write_blocks(piece, leg, block, end - block);
		else if (leg_set_has(piece->to_write[end++], leg))
			error = repair_block(piece, leg, block);
	}
	return error;
}

static bool transfer(struct piece *piece, int (*transfer_leg)(struct piece *piece, unsigned leg))
{
	for (unsigned leg = 0; leg < LEGS; leg++) {
		if (leg_set_has(piece->plan->inputs | piece->plan->targets, leg))
			piece->result->errors[leg] = transfer_leg(piece, leg);
		if (piece->result->errors[leg] != 0)
			return false;
	}
	return true;
}

/* --- choosing --- */

/* One of the versions of a block's data that the legs hold. */
struct candidate {
	unsigned leg;
	leg_set_t holders;
	/*
	 * How many legs in sync hold this version, indexed by how certain it is that their block was earlier
	 * found to differ from the majority.
	 */
	unsigned inputs[FLAW_CERTAIN + 1];
	bool is_tied;
};

static struct candidate candidate_of(const struct piece *piece, unsigned leg, unsigned block)
{
	leg_set_t readable = (piece->plan->inputs | piece->plan->targets) & ~piece->unreadable[block];
	struct candidate candidate = {.leg = leg};

	for (unsigned other = 0; other < LEGS; other++) {
		if (!leg_set_has(readable, other) ||
		    memcmp(data_of(piece, leg, block), data_of(piece, other, block),
			   size_of(piece, block, 1)) != 0)
			continue;
		candidate.holders |= leg_bit(other);
		candidate.inputs[known_oddness(piece, other, block)] += leg_set_has(piece->plan->inputs,
										    other);
	}
	return candidate;
}

static unsigned votes_for(const struct candidate *candidate)
{
	return candidate->inputs[FLAW_ABSENT] + candidate->inputs[FLAW_POSSIBLE];
}

/*
 * Returns a score by which the best version of a block is chosen. A leg whose block is known to have differed
 * from the majority has no vote. It still breaks a tie, because the block may have been overwritten since.
 */
static unsigned weight_of(const struct candidate *candidate)
{
	return (votes_for(candidate) * (LEGS + 1) + candidate->inputs[FLAW_ABSENT]) * (LEGS + 1) +
	       candidate->inputs[FLAW_CERTAIN];
}

/*
 * For a block that no leg in sync can read, returns the copy on the rebuilding legs, if an administrator has
 * accepted that. Their readable copies must all be equal, which only an overwrite can have made them.
 */
static struct candidate accepted_copy(const struct piece *piece, unsigned block)
{
	leg_set_t readable = piece->plan->targets & ~piece->unreadable[block];

	for (unsigned i = 0; i < MERGE_ACCEPTED_MAX && readable != 0; i++)
		if (piece->plan->accepted.offsets[i] == offset_of(piece, block) &&
		    candidate_of(piece, leg_set_first(readable), block).holders == readable)
			return (struct candidate){.leg = leg_set_first(readable),
						  .holders = readable,
						  .inputs[FLAW_ABSENT] = 1};
	return (struct candidate){.holders = 0};
}

/*
 * Chooses the version of a block that is to be copied. Applications have read the source, so another leg wins
 * only in a vote, or if the source's block is unreadable or known to be wrong (hazard R9). The result has no
 * `holders` if no leg can supply the block.
 */
static struct candidate choose(const struct piece *piece, unsigned block)
{
	const struct merge_plan *plan = piece->plan;
	struct candidate best = {.holders = 0};
	unsigned source = plan->order[0];

	if (!plan->votes && !leg_set_has(piece->unreadable[block], source) &&
	    known_oddness(piece, source, block) == FLAW_ABSENT)
		return candidate_of(piece, source, block);
	for (unsigned i = 0; i < leg_set_count(plan->inputs); i++) {
		struct candidate candidate;

		if (leg_set_has(piece->unreadable[block] | best.holders, plan->order[i]))
			continue;
		candidate = candidate_of(piece, plan->order[i], block);
		best.is_tied |= weight_of(&candidate) == weight_of(&best);
		if (weight_of(&candidate) > weight_of(&best))
			best = candidate;
	}
	return best.holders != 0 ? best : accepted_copy(piece, block);
}

/*
 * Returns how certain it is that the chosen version of a block is one that has differed from the majority.
 * Copies of such a block must be recorded as suspect too, or they would form a majority with their origin.
 * Agreement clears the suspicion only with more than two legs in sync, because two legs alone may be an
 * origin and its copy.
 */
static enum flaw_certainty oddness_of(const struct merge_plan *plan, const struct candidate *winner)
{
	if (winner->inputs[FLAW_ABSENT] > 0 || (votes_for(winner) > 1 && leg_set_count(plan->inputs) > 2))
		return FLAW_ABSENT;
	return votes_for(winner) > 0 ? FLAW_POSSIBLE : FLAW_CERTAIN;
}

/*
 * Handles a block that no leg in sync can read. No leg is better than another here, so the read errors are
 * not added to the list of bad blocks, and its earlier entries stay.
 */
static void lose_block(struct piece *piece, unsigned block)
{
	if (piece->result->lost_bytes == 0)
		piece->result->lost_bytes = offset_of(piece, block);
	piece->unreadable[block] = 0;
	for (unsigned leg = 0; leg < LEGS; leg++)
		for (enum flaw_kind kind = 0; kind < FLAW_KINDS_END; kind++)
			note_flaw(piece, leg, block, kind,
				  flaws_at(&piece->plan->known, leg, kind, offset_of(piece, block)));
}

/*
 * Returns the target legs to which the chosen block must be written. Even a target that already has the data
 * is written, because its copy may stem from another node's write, which this node's flush need not cover
 * (hazard B7). Only blocks of zeroes are skipped, as in a normal resync.
 */
static leg_set_t targets_to_write(const struct piece *piece, unsigned block, const struct candidate *winner)
{
	static const uint8_t zeroes[BLOCK_BYTES];
	leg_set_t targets = piece->plan->targets & ~leg_bit(winner->leg);

	if (memcmp(data_of(piece, winner->leg, block), zeroes, size_of(piece, block, 1)) != 0)
		return targets;
	return targets & (~winner->holders | piece->io->unstable_zeroes);
}

static void spread_block(struct piece *piece, unsigned block, const struct candidate *winner)
{
	const struct merge_plan *plan = piece->plan;
	leg_set_t losers = plan->inputs & ~winner->holders & ~piece->unreadable[block];
	enum flaw_certainty oddness = plan->accepts_equal && losers == 0 ? FLAW_ABSENT
									 : oddness_of(plan, winner);
	bool has_majority = plan->votes && !winner->is_tied &&
			    leg_set_count(winner->holders & plan->inputs) > 1;
	leg_set_t outvoted = has_majority ? losers : 0;
	leg_set_t writes = targets_to_write(piece, block, winner);

	/*
	 * Repair unreadable copies only with data that is neither suspect nor the result of a tied vote. A
	 * read error is better than wrong data, or than a majority that the repair has made up.
	 */
	if (oddness == FLAW_ABSENT && !(plan->votes && winner->is_tied))
		writes |= piece->unreadable[block];
	piece->to_write[block] = writes;
	piece->result->outvoted |= outvoted;
	piece->result->is_different |= (losers & ~writes) != 0;
	for (unsigned leg = 0; leg < LEGS; leg++) {
		enum flaw_certainty own = leg_set_has(outvoted, leg) ? FLAW_CERTAIN
								     : known_oddness(piece, leg, block);

		if (leg_set_has(writes, leg))
			memcpy(data_of(piece, leg, block), data_of(piece, winner->leg, block),
			       size_of(piece, block, 1));
		note_flaw(piece, leg, block, FLAW_ODD,
			  leg_set_has(writes | winner->holders, leg) ? oddness : own);
	}
}

/* --- pieces --- */

static void note_unreadable(const struct piece *piece, unsigned block)
{
	if ((piece->unreadable[block] & piece->plan->inputs) != 0)
		piece->result->is_different = true;
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (leg_set_has(piece->unreadable[block], leg))
			note_flaw(piece, leg, block, FLAW_UNREADABLE, FLAW_CERTAIN);
}

static bool merge_piece(struct piece *piece)
{
	if (!transfer(piece, read_leg))
		return false;
	for (unsigned block = 0; block < piece->blocks; block++) {
		struct candidate winner = choose(piece, block);

		if (winner.holders == 0)
			lose_block(piece, block);
		else
			spread_block(piece, block, &winner);
	}
	if (!transfer(piece, write_leg))
		return false;
	for (unsigned block = 0; block < piece->blocks; block++)
		note_unreadable(piece, block);
	return true;
}

bool merge_range(const struct merge_plan *plan, const struct merge_io *io, struct byte_range bytes,
		 struct merge_result *result)
{
	for (uint64_t at = bytes.first; at < bytes.end; at += MERGE_PIECE_BYTES) {
		uint64_t size_bytes = bytes.end - at < MERGE_PIECE_BYTES ? bytes.end - at : MERGE_PIECE_BYTES;
		struct piece piece = {.plan = plan,
				      .io = io,
				      .result = result,
				      .bytes = {at, at + size_bytes},
				      .blocks = (unsigned)((size_bytes + BLOCK_BYTES - 1) / BLOCK_BYTES)};

		if (!merge_piece(&piece))
			return false;
	}
	return true;
}
