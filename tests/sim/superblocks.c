/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Which of the superblocks on one disk counts, by the simulator's own reading of "Selection" in protocol/FORMATS. Only the codec of
 * single blocks is the product's. No check uses the settings or the flaws, so those are not selected.
 */
#include "protocol/disk/selection.h"
#include "tests/sim/sim.h"

struct records {
	struct superblock superblocks[SUPERBLOCKS_MAX];
	unsigned count;
};

static void follow_ballot(struct sim_disk *disk, uint64_t ballot, const struct leg_change *change)
{
	if (generation_epoch(ballot) != generation_epoch(disk->label.generation) ||
	    generation_round(ballot) == 0)
		return;
	disk->kept &= generation_kept(ballot);
	if (change->wanted && ballot > disk->label.generation) {
		disk->label.generation = ballot;
		disk->label.proposal = *change;
	}
}

static void follow_ballots(struct sim_disk *disk, const struct records *records)
{
	struct accept_record accepted;

	disk->label.generation = generation_decided(disk->label.generation);
	disk->label.proposal = (struct leg_change){.wanted = false};
	for (unsigned i = 0; i < records->count; i++)
		follow_ballot(disk, records->superblocks[i].generation, &records->superblocks[i].proposal);
	for (size_t at = 0; at < disk->owned_bytes; at += BLOCK_BYTES)
		if (accept_decode(disk->metadata + at, &accepted))
			follow_ballot(disk, accepted.ballot, &accepted.next.proposal);
}

static void follow_version_1(struct sim_disk *disk, const struct records *records)
{
	for (unsigned i = 0; i < records->count; i++)
		if (records->superblocks[i].size_bytes > disk->label.size_bytes)
			disk->label.size_bytes = records->superblocks[i].size_bytes;
	if (disk->label.proposal.wanted)
		disk->kept = superblock_kept(&disk->label, &disk->label.proposal);
}

static bool select_within(struct sim_disk *disk)
{
	struct records records;
	const struct superblock *newest = records.superblocks;

	records.count = 0;
	for (size_t at = 0; at < disk->owned_bytes; at += BLOCK_BYTES)
		if (superblock_decode_block(disk->metadata + at, &records.superblocks[records.count]) ==
		    SUPERBLOCK_GOOD)
			records.count++;
	disk->kept = ALL_LEGS;
	if (records.count == 0)
		return false;
	for (unsigned i = 1; i < records.count; i++)
		if (records.superblocks[i].generation > newest->generation)
			newest = &records.superblocks[i];
	disk->label = *newest;
	if (!generation_has_epoch(newest->generation))
		follow_version_1(disk, &records);
	else if (generation_round(newest->generation) > 0)
		follow_ballots(disk, &records);
	return true;
}

const struct superblock *disk_label(struct sim_disk *disk)
{
	if (!disk->label_known) {
		disk->has_label = select_within(disk);
		disk->label_known = true;
		disk->label_judged = disk->label_ranked = false;
	}
	return disk->has_label && uuid_equal(&disk->label.legs[disk->label.self].disk, &disk->uuid)
		   ? &disk->label
		   : NULL;
}

bool superblocks_hide_epoch(struct sim_disk *disk)
{
	struct superblock stored;

	if (!disk->has_bad_block || disk_label(disk) == NULL)
		return false;
	for (size_t at = 0; at < disk->owned_bytes; at += BLOCK_BYTES)
		if (at != disk->bad_bytes &&
		    superblock_decode_block(disk->metadata + at, &stored) == SUPERBLOCK_GOOD &&
		    stored.generation >= generation_decided(disk->label.generation))
			return false;
	return true;
}

static bool say_the_same(const struct superblock *a, const struct superblock *b)
{
	return a->generation == b->generation && a->size_bytes == b->size_bytes && a->source == b->source &&
	       superblock_in_sync(a) == superblock_in_sync(b) &&
	       superblock_members(a) == superblock_members(b) && a->proposal.wanted == b->proposal.wanted &&
	       leg_change_failing(&a->proposal) == leg_change_failing(&b->proposal);
}

void superblocks_compare_selection(struct sim *sim, struct sim_disk *disk)
{
	struct superblock chosen;
	struct ballots ballots;

	if (disk_label(disk) != NULL &&
	    (superblock_decode_ballots(disk->metadata, &chosen, &ballots) != SUPERBLOCK_GOOD ||
	     !say_the_same(&chosen, &disk->label) || ballots.kept != disk->kept))
		sim_fail(sim, 3,
			 "superblock_decode_ballots() misreads disk %u, which has generation %llu and keeps "
			 "legs %#x",
			 disk->number, (unsigned long long)disk->label.generation, disk->kept);
}
