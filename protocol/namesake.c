/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "protocol/namesake.h"

#include <stdio.h>
#include <string.h>
#include <xxhash.h>

uint32_t namesake_hash_disks(const char *const *wwids, unsigned count)
{
	uint32_t sum = 0;

	for (unsigned i = 0; i < count; i++) {
		if (wwids[i] == NULL || wwids[i][0] == '\0')
			return 0;
		sum += (uint32_t)XXH3_64bits(wwids[i], strlen(wwids[i]));
	}
	return sum;
}

static bool is_given_by_uuid(const struct namesake *found)
{
	struct uuid given;

	return uuid_from_text(found->name, &given) && uuid_equal(&given, &found->superblock->mirror);
}

bool namesake_is_expected(const struct node_record *record, const char *name)
{
	if (record == NULL || horizon_is_ended(&record->horizon))
		return false;
	return record->name.hash == NAME_UNRECORDED ? record->stamp != 0
						    : record->name.hash == node_record_hash_name(name);
}

/*
 * True if the search has seen the mirror of `record` under another name. Disks that are older than the record
 * do not count, because a disk that has left the mirror may have missed a rename.
 */
static bool has_another_name(const struct namesake *found, const struct node_record *record)
{
	for (size_t i = 0; i < found->other_count; i++)
		if (uuid_equal(&found->others[i].mirror, &record->mirror) &&
		    found->others[i].generation >= record->generation)
			return true;
	return false;
}

/*
 * True if a ballot has ever been decided for the mirror. The generation alone does not show that, because the
 * conversion from format version 1 ends with the generation of a new mirror. But the conversion leaves the
 * legs' `since_epoch` at 0.
 */
static bool has_had_ballot(const struct superblock *superblock)
{
	return generation_has_epoch(superblock->generation) &&
	       (superblock->generation != GENERATION_CREATED ||
		superblock->legs[superblock->source].since_epoch != generation_epoch(GENERATION_CREATED));
}

/* True if the mirror seems to have been used, but by no node that this one has heard from. */
static bool is_from_outside(const struct namesake *found)
{
	return has_had_ballot(found->superblock) &&
	       (found->record == NULL ||
		(found->record->stamp == 0 && found->record->horizon.generation == 0));
}

bool namesake_conflicts(const struct namesake *found, const struct node_record *other)
{
	if (is_given_by_uuid(found) ||
	    (found->record != NULL && found->record->name.hash == node_record_hash_name(found->name)))
		return false;
	if (other->stamp == 0 || !namesake_is_expected(other, found->name) || has_another_name(found, other))
		return false;
	if (other->name.hash == NAME_UNRECORDED)
		return is_from_outside(found);
	return found->disks == 0 || found->disks != other->name.disks;
}

const char *namesake_describe(const struct namesake *found, const char *path, const struct node_record *other,
			      char ret_text[NAMESAKE_TEXT_BYTES])
{
	char known_id[UUID_TEXT_BYTES], found_id[UUID_TEXT_BYTES];

	uuid_format(&other->mirror, known_id);
	uuid_format(&found->superblock->mirror, found_id);
	(void)snprintf(ret_text, NAMESAKE_TEXT_BYTES,
		       "this node %s %.63s as the mirror %s, but sees only another one of that name: %s, on "
		       "%.100s. Next, to look for the first: mirrorlogctl scan",
		       other->name.hash == NAME_UNRECORDED ? "may have known" : "knows", found->name,
		       known_id, found_id, path);
	return ret_text;
}
