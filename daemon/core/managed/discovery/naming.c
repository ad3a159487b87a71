/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/discovery/naming.h"

#include <stdio.h>
#include <string.h>

#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/managed/node/records.h"

/*
 * True if `create` or `rename` on a member of the group has given `mirror` the name that is being activated.
 * That no longer counts once this node has used another mirror under the name.
 */
static bool was_named_in_cluster(const struct context *context, const struct uuid *mirror)
{
	const struct node_record *own = records_of(context->host, context->node, mirror);

	if (own != NULL && own->name.hash == NAME_LOST)
		return false;
	NODE_FOREACH (node, nodes_members(context)) {
		const struct node_record *record = records_of(context->host, node, mirror);

		if (namesake_is_expected(record, context->name) && record->name.is_given)
			return true;
	}
	return false;
}

static bool is_expected(const struct context *context, const struct screened_disk *disk)
{
	const struct uuid *mirror = &disk->superblock.mirror;

	return namesake_is_expected(records_of(context->host, context->node, mirror), context->name) ||
	       was_named_in_cluster(context, mirror);
}

/*
 * True if the records that the nodes keep on their local disks show that `mirror` has the name that is being
 * activated. A record of release 0.6 or earlier has no name, and so does not suffice to choose between
 * mirrors.
 */
static bool has_name(const struct context *context, const struct uuid *mirror)
{
	const struct node_record *own = records_of(context->host, context->node, mirror);

	return (namesake_is_expected(own, context->name) && own->name.hash != NAME_UNRECORDED) ||
	       was_named_in_cluster(context, mirror);
}

/* Returns the UUID of the disk's mirror, or zero if the superblock cannot be decoded. */
static struct uuid mirror_of(const struct found_disk *disk)
{
	struct superblock superblock;
	enum superblock_verdict verdict = superblock_decode(disk->label, &superblock);

	return verdict == SUPERBLOCK_GOOD || verdict == SUPERBLOCK_NEWER ? superblock.mirror
									 : (struct uuid){0};
}

/*
 * Among the mirrors on these disks, returns the UUID of the one to which the records on the nodes' local
 * disks give the name that is being activated. Returns zero if there is none, or more than one.
 */
static struct uuid known_mirror(const struct context *context, const struct found_disk *disks, size_t count)
{
	struct uuid known = {0};

	for (size_t i = 0; i < count && !context_is_identified(context); i++) {
		const struct uuid mirror = mirror_of(&disks[i]);

		if (!has_name(context, &mirror))
			continue;
		if (!uuid_is_zero(&known) && !uuid_equal(&known, &mirror))
			return (struct uuid){0};
		known = mirror;
	}
	return known;
}

size_t naming_select(const struct context *context, const struct found_disk *disks, size_t count,
		     struct found_disk *ret_disks)
{
	const struct uuid known = known_mirror(context, disks, count);
	size_t selected = 0;

	for (size_t i = 0; i < count; i++) {
		const struct uuid mirror = uuid_is_zero(&known) ? known : mirror_of(&disks[i]);

		if (uuid_equal(&mirror, &known))
			ret_disks[selected++] = disks[i];
	}
	return selected;
}

/*
 * Scores how incomplete a mirror is, according to the superblock of `disk`: 2 for each member disk that is
 * not among `disks`, and 1 for each leg that is out.
 */
static unsigned deficit(const struct screened_disk *disk, const struct screened_disk *disks, unsigned count)
{
	unsigned sum = 0;

	for (unsigned leg = 0; leg < LEGS; leg++) {
		bool is_present = false;

		for (unsigned i = 0; i < count; i++)
			is_present |= uuid_equal(&disks[i].superblock.legs[disks[i].superblock.self].disk,
						 &disk->superblock.legs[leg].disk);
		if (leg_set_has(disk->superblock.listed, leg))
			sum += disk->superblock.legs[leg].state == LEG_OUT ? 1 : is_present ? 0 : 2;
	}
	return sum;
}

/*
 * If disks of several mirrors have the name, returns a disk of the one that the administrator most likely
 * means. That is the mirror that this node has recorded under the name, or else the one with the most
 * complete set of disks, because a single stray disk could not be activated.
 */
static const struct screened_disk *likeliest(const struct context *context, const struct screened_disk *disks,
					     unsigned count)
{
	const struct screened_disk *best = disks;

	for (const struct screened_disk *disk = disks + 1; disk < disks + count; disk++)
		if (is_expected(context, disk) == is_expected(context, best)
			? deficit(disk, disks, count) < deficit(best, disks, count)
			: is_expected(context, disk))
			best = disk;
	return best;
}

static const char *ambiguity(const struct context *context, const struct screened_disk *best,
			     const struct screened_disk *disks, unsigned count)
{
	const struct screened_disk *other = NULL;
	char best_id[UUID_TEXT_BYTES], other_id[UUID_TEXT_BYTES];

	for (unsigned i = 0; i < count && other == NULL; i++)
		if (!uuid_equal(&disks[i].superblock.mirror, &best->superblock.mirror))
			other = &disks[i];
	if (other == NULL)
		return NULL;
	uuid_format(&best->superblock.mirror, best_id);
	uuid_format(&other->superblock.mirror, other_id);
	return effect_text(
	    &context->host->effects,
	    "two mirrors have the name %s: %s is on %s, and %s on %s. To change one name, see "
	    "`rename` in mirrorlogctl(8). Next, if you mean the first: mirrorlogctl activate %s",
	    context->name, best_id, best->disk->path, other_id, other->disk->path, best_id);
}

static const char *conflict(const struct context *context, const struct screened_disk *best,
			    const struct screened_disk *disks, unsigned count, const struct event *event)
{
	const struct uuid *mirror = &best->superblock.mirror;
	struct namesake found = {.name = context->name,
				 .superblock = &best->superblock,
				 .record = records_of(context->host, context->node, mirror),
				 .others = event->found.others,
				 .other_count = event->found.other_count};
	char text[NAMESAKE_TEXT_BYTES], id[UUID_TEXT_BYTES];
	const struct node_record *known;
	const char *wwids[FOUND_MAX];

	for (unsigned i = 0; i < count; i++)
		wwids[i] = disks[i].disk->wwid;
	found.disks = namesake_hash_disks(wwids, count);
	known = records_conflict(context->host, &found);
	if (known == NULL || was_named_in_cluster(context, mirror))
		return NULL;
	uuid_format(mirror, id);
	return effect_text(&context->host->effects,
			   "%s. To use the second under that name from now on: mirrorlogctl activate %s",
			   namesake_describe(&found, best->disk->path, known, text), id);
}

const char *naming_check(const struct context *context, const struct screened_disk *disks, unsigned count,
			 const struct event *event)
{
	const struct screened_disk *best;
	const char *why;

	if (count == 0 || context_is_identified(context))
		return NULL;
	best = likeliest(context, disks, count);
	why = ambiguity(context, best, disks, count);
	return why != NULL ? why : conflict(context, best, disks, count, event);
}

const char *naming_choose(const struct context *context, const struct superblock *chosen,
			  const struct screened_disk *disks, unsigned count)
{
	const char *name = chosen->name;

	for (unsigned i = 0; i < count; i++) {
		const struct superblock *superblock = &disks[i].superblock;

		if (generation_decided(superblock->generation) != generation_decided(chosen->generation))
			continue;
		if (strcmp(superblock->name, context->name) == 0)
			return superblock->name;
		if (superblock->self == chosen->source)
			name = superblock->name;
	}
	return name;
}
