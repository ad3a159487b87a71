/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/disks/copies.h"

#include <stdio.h>
#include <stdlib.h>

#include "daemon/ctl/disks/disk_faults.h"
#include "daemon/ctl/disks/slots.h"
#include "protocol/disk/ranking.h"
#include "protocol/disk/selection.h"

/* --- facts --- */

static bool leg_is_whole(const struct superblock *superblock, unsigned leg)
{
	const struct leg_change *proposal = &superblock->proposal;

	return superblock->legs[leg].state == LEG_GOOD &&
	       !(proposal->wanted && proposal->leg == leg && proposal->state == LEG_BUILDING);
}

const struct superblock *copy_superblock(const struct found_mirror *mirror, const struct labelled_disk *disk)
{
	return inventory_role(mirror, disk) == ROLE_MEMBER ? &mirror->current->label : &disk->label;
}

static bool was_in_sync(const struct labelled_disk *disk)
{
	uint8_t *bytes = disk_buffer(SUPERBLOCK_AREA_BYTES);
	bool was = disk_faults_read(disk, bytes, (size_t)SUPERBLOCK_AREA_BYTES) &&
		   superblock_was_in_sync(bytes, leg_uuid(disk));

	free(bytes);
	return was;
}

/* The disk may have missed the superblock that ends its rebuild. That does not vouch for a snapshot from before then. */
bool copy_is_whole(const struct found_mirror *mirror, const struct labelled_disk *disk)
{
	return leg_is_whole(&disk->label, disk->label.self) || was_in_sync(disk) ||
	       (mirror->current->label.generation > disk->label.generation && copy_is_current(mirror, disk));
}

static bool is_in_sync(const struct found_mirror *mirror, const struct labelled_disk *disk)
{
	const struct superblock *current = &mirror->current->label;

	return inventory_role(mirror, disk) == ROLE_MEMBER &&
	       leg_set_has(superblock_kept(current, &current->proposal), disk->label.self);
}

bool copy_is_current(const struct found_mirror *mirror, const struct labelled_disk *disk)
{
	struct disk_verdict verdict;

	return is_in_sync(mirror, disk) && disk_faults_judge(mirror, disk, &verdict) &&
	       verdict.fault.kind == DISK_INTACT;
}

const struct labelled_disk *copy_rival(const struct found_mirror *mirror, const struct labelled_disk *disk)
{
	FOR_DISKS (other, mirror->disks)
		if (disk_faults_are_split(other, disk))
			return other;
	return NULL;
}

/* In regions that are left to resync, programs have read the source. Unreadable slots may have such regions. */
static bool may_differ_from_source(const struct found_mirror *mirror, const struct labelled_disk *disk)
{
	struct slots slots;

	if (disk->label.self == copy_superblock(mirror, disk)->source)
		return false;
	if (!slots_read(disk, &slots))
		return true;
	for (node_id_t node = 1; node <= SLOTS_MAX; node++)
		if (slots.nodes[node - 1].state != SLOT_EMPTY && !slot_is_recovered(slots.nodes, node))
			return true;
	return false;
}

const struct labelled_disk *copies_best(const struct found_mirror *mirror)
{
	const struct superblock *current = &mirror->current->label;
	const struct labelled_disk *disks[LEGS] = {NULL};
	leg_set_t legs = 0;
	unsigned best;

	FOR_DISKS (disk, mirror->disks)
		if (copy_is_current(mirror, disk)) {
			disks[disk->label.self] = disk;
			legs |= leg_bit(disk->label.self);
		}
	best = ranking_best(current, legs, RANKING_ANY_SITE);
	if (best == LEGS)
		return NULL;
	if (disks[current->source] != NULL && !ranking_has_worse_data(current, current->source, best) &&
	    may_differ_from_source(mirror, disks[best]))
		best = current->source;
	return disks[best];
}

/* --- the review. Each part returns true if it has found a lack --- */

static bool review_missing(const struct found_mirror *mirror, const struct labelled_disk *disk)
{
	const struct superblock *current = &mirror->current->label;
	leg_set_t missing = mirror->missing & superblock_members(current);

	for (unsigned leg = 0; leg < LEGS; leg++)
		if (leg_set_has(missing, leg))
			printf("The disk of leg %u is missing, and may have writes that %s lacks.\n",
			       superblock_number_of(current, leg), shown_path(disk->path).text);
	return missing != 0;
}

static bool review_writes(const struct found_mirror *mirror, const struct labelled_disk *disk)
{
	const struct superblock *own = copy_superblock(mirror, disk);
	char size[SIZE_TEXT_BYTES];

	if (is_in_sync(mirror, disk)) {
		if (!may_differ_from_source(mirror, disk))
			return false;
		printf("%s has regions left to resync, in which programs have read leg %u. An activation "
		       "resyncs them.\n",
		       shown_path(disk->path).text, superblock_number_of(own, own->source));
		return true;
	}
	if (!leg_is_whole(own, disk->label.self)) {
		printf("%s was in sync until its rebuild began. It may lack writes that reached only the "
		       "source shortly before, although it has later ones. Check the file system before it "
		       "is mounted.\n",
		       shown_path(disk->path).text);
		if (!inventory_has_left(mirror, disk))
			return true;
	}
	printf("%s is not a leg in sync of %s. It lacks all writes since it %s. If it was in use then, its "
	       "contents are as "
	       "after a power cut.\n",
	       shown_path(disk->path).text, mirror->word,
	       inventory_role(mirror, disk) == ROLE_FORMER ? "left" : "failed");
	if (own->size_bytes < mirror->current->label.size_bytes)
		printf("It has only the first %s, because the mirror has grown since.\n",
		       size_text(own->size_bytes, size));
	return true;
}

/* A flaw counts as a lack if another disk may have that block. */
static bool review_flaws(const struct found_mirror *mirror, const struct labelled_disk *disk)
{
	static const char *const WHAT[FLAW_KINDS_END] = {
	    [FLAW_UNREADABLE] = "cannot be read",
	    [FLAW_ODD] = "differ from the majority of the legs, as a verify has found",
	};
	const struct superblock *own = copy_superblock(mirror, disk);
	char size[SIZE_TEXT_BYTES];
	bool is_flawed = false;

	for (enum flaw_kind kind = FLAW_UNREADABLE; kind < FLAW_KINDS_END; kind++) {
		uint64_t bytes = flaws_bytes(&own->flaws, disk->label.self, kind);

		if (bytes > 0)
			printf("Up to %s of %s %s.\n", size_text(bytes, size), shown_path(disk->path).text,
			       WHAT[kind]);
		is_flawed |= bytes > 0;
	}
	if (!is_flawed)
		return false;
	FOR_DISKS (other, mirror->disks)
		if (other != disk && !is_in_sync(mirror, other) && copy_is_whole(mirror, other)) {
			printf("%s is outdated, but may have those blocks intact.\n",
			       shown_path(other->path).text);
			return true;
		}
	return ranking_are_needed(own, own->listed & ~leg_bit(disk->label.self));
}

static bool review_fault(const struct labelled_disk *disk, enum disk_fault_kind kind)
{
	if (kind != DISK_INTACT)
		printf("%s: %s. See SNAPSHOTS in mirrorlog-rescue(7).\n", shown_path(disk->path).text,
		       disk_fault_text(kind));
	if (kind == DISK_OVERWRITTEN)
		printf("Its data may be damaged, too. Check the file system before it is mounted.\n");
	return kind != DISK_INTACT;
}

/* Nothing ranks the branches of a split brain, or a current copy with flaws against an outdated one. */
static bool is_better(const struct found_mirror *mirror, const struct labelled_disk *best,
		      const struct labelled_disk *disk, bool is_behind)
{
	const struct superblock *current = &mirror->current->label;

	if (best == disk || disk_faults_are_split(best, disk))
		return false;
	if (is_in_sync(mirror, disk))
		return is_behind || ranking_has_worse_data(current, disk->label.self, best->label.self);
	if (!leg_set_has(flaws_legs(&current->flaws, ALL_BYTES), best->label.self))
		return true;
	printf("%s is current, but has bad blocks.\n", shown_path(best->path).text);
	return false;
}

bool copy_review(const struct found_mirror *mirror, const struct labelled_disk *disk,
		 struct copy_review *ret_review)
{
	const struct labelled_disk *rival = copy_rival(mirror, disk), *best = copies_best(mirror);
	struct disk_verdict verdict;
	bool is_behind;

	if (!disk_faults_judge(mirror, disk, &verdict))
		return false;
	if (rival != NULL)
		printf("split brain: %s and %s were modified independently, and each lacks the other's "
		       "writes.\n",
		       shown_path(disk->path).text, shown_path(rival->path).text);
	is_behind = rival == NULL && review_writes(mirror, disk);
	is_behind |= review_fault(disk, verdict.fault.kind);
	*ret_review = (struct copy_review){.is_lacking = is_behind || rival != NULL};
	ret_review->is_lacking |= review_flaws(mirror, disk);
	ret_review->is_lacking |= review_missing(mirror, disk);
	if (best != NULL && is_better(mirror, best, disk, is_behind)) {
		printf("%s has the better copy.\n", shown_path(best->path).text);
		*ret_review = (struct copy_review){.is_lacking = true, .better = best};
	}
	(void)fflush(stdout);
	return true;
}
