/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/disks/inventory.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "common/memory.h"
#include "daemon/ctl/disks/disk_faults.h"
#include "daemon/ctl/disks/probe.h"
#include "daemon/port/disk/called.h"
#include "daemon/port/system/sysfs.h"
#include "protocol/disk/selection.h"

/* --- what a disk records about itself --- */

bool is_leg(const struct labelled_disk *disk)
{
	return disk != NULL && disk->error == 0 && disk->verdict == SUPERBLOCK_GOOD;
}

bool is_spare(const struct labelled_disk *disk)
{
	return is_leg(disk) && disk->label.upkeep.is_spare;
}

bool is_in_transit(const struct labelled_disk *disk)
{
	return disk != NULL && disk->error == 0 && disk->verdict == SUPERBLOCK_NEWER &&
	       disk->label.in_transit;
}

bool leg_has_uuid(const struct labelled_disk *disk, const struct uuid *uuid)
{
	return is_leg(disk) && uuid_equal(leg_uuid(disk), uuid);
}

const struct uuid *leg_uuid(const struct labelled_disk *disk)
{
	return &disk->label.legs[disk->label.self].disk;
}

unsigned leg_number(const struct labelled_disk *disk)
{
	return superblock_number_of(&disk->label, disk->label.self);
}

struct disk_name name_of_disk(const struct labelled_disk *disk)
{
	return (struct disk_name){disk->path, disk->wwid};
}

/* --- disks --- */

const struct labelled_disk *inventory_disk(const struct found_disks *found, const char *path)
{
	struct stat info;
	dev_t device = stat(path, &info) == 0 && S_ISBLK(info.st_mode) ? info.st_rdev : 0;
	dev_t holder = device == 0 ? 0 : sysfs_holder(device);

	for (size_t i = 0; i < found->searched_count; i++) {
		dev_t number = makedev(found->searched[i].major, found->searched[i].minor);

		if (device == 0 ? strcmp(found->searched[i].path, path) == 0
				: number == device || number == holder)
			return &found->searched[i];
	}
	return NULL;
}

const struct labelled_disk *inventory_disk_by_uuid(const struct found_disks *found, const struct uuid *uuid,
						   const struct labelled_disk *except)
{
	for (size_t i = 0; i < found->searched_count; i++)
		if (&found->searched[i] != except && leg_has_uuid(&found->searched[i], uuid))
			return &found->searched[i];
	return NULL;
}

bool inventory_is_unique(const struct found_disks *found, const struct labelled_disk *disk)
{
	const struct labelled_disk *duplicate = inventory_disk_by_uuid(found, leg_uuid(disk), disk);
	char advice[DISK_ADVICE_BYTES];

	if (duplicate != NULL)
		(void)complain("%s",
			       disk_duplicate_advice(name_of_disk(disk), name_of_disk(duplicate), advice));
	return duplicate == NULL;
}

/* A spare that has just joined may not have got its next superblock yet. Its own superblock names it as a leg from the start. */
enum disk_role inventory_role(const struct found_mirror *mirror, const struct labelled_disk *disk)
{
	const struct superblock *current = &mirror->current->label;

	if (is_spare(disk) && current->upkeep.is_spare)
		return ROLE_SPARE;
	if (leg_has_uuid(disk, &current->legs[disk->label.self].disk))
		return current->legs[disk->label.self].state == LEG_OUT ? ROLE_FAILED : ROLE_MEMBER;
	if (current->proposal.wanted && leg_has_uuid(disk, &current->proposal.disk))
		return ROLE_JOINING;
	return is_spare(disk) ? ROLE_SPARE : ROLE_FORMER;
}

bool inventory_has_left(const struct found_mirror *mirror, const struct labelled_disk *disk)
{
	return inventory_role(mirror, disk) == ROLE_FAILED || inventory_role(mirror, disk) == ROLE_FORMER;
}

bool is_leg_number(const char *word)
{
	return word[0] >= '0' && word[0] <= '9' && word[1] == '\0';
}

static const struct labelled_disk *numbered_disk(const struct found_mirror *mirror, unsigned number)
{
	const struct superblock *current = &mirror->current->label;

	if (number >= leg_set_count(current->listed))
		(void)complain("%s has no leg %u. Next: mirrorlogctl scan", mirror->word, number);
	else if (mirror->legs[superblock_leg_of(current, number)] == NULL)
		(void)complain("this node sees no disk of leg %u of %s. Next: mirrorlogctl scan", number,
			       mirror->word);
	else
		return mirror->legs[superblock_leg_of(current, number)];
	return NULL;
}

const struct labelled_disk *inventory_named_disk(const struct found_disks *found, const char *name,
						 const char *word)
{
	const struct labelled_disk *disk = inventory_disk(found, word);
	struct uuid uuid;

	if (disk == NULL && is_leg_number(word)) {
		const struct found_mirror *mirror = inventory_mirror(found, name);

		return mirror == NULL ? NULL : numbered_disk(mirror, (unsigned)(word[0] - '0'));
	}
	if (disk == NULL && uuid_from_text(word, &uuid)) {
		disk = inventory_disk_by_uuid(found, &uuid, NULL);
		if (disk != NULL && !inventory_is_unique(found, disk))
			return NULL;
	}
	if (is_leg(disk) && inventory_selects(found, disk, name))
		return disk;
	if (inventory_is_supported(found, name))
		(void)complain("%s has no readable superblock of the mirror %s. Next: mirrorlogctl scan",
			       word, name);
	return NULL;
}

/* --- mirrors --- */

/* `mirror_count` if there is none. */
static size_t mirror_index(const struct found_disks *found, const struct uuid *uuid)
{
	size_t index = 0;

	while (index < found->mirror_count && !uuid_equal(&found->mirrors[index].newest->label.mirror, uuid))
		index++;
	return index;
}

const struct found_mirror *inventory_mirror_of(const struct found_disks *found,
					       const struct labelled_disk *disk)
{
	return is_leg(disk) ? &found->mirrors[mirror_index(found, &disk->label.mirror)] : NULL;
}

bool inventory_selects(const struct found_disks *found, const struct labelled_disk *disk, const char *name)
{
	return called_selects(&(struct find_wanted){.name = name}, disk, found->searched,
			      found->searched_count);
}

/* Most mirrors have no disk with the name, which is cheaper to find out. */
static bool is_called(const struct found_disks *found, const struct found_mirror *mirror, const char *name)
{
	FOR_DISKS (disk, mirror->disks)
		if (find_matches(&(struct find_wanted){.name = name}, disk))
			return inventory_selects(found, disk, name);
	return false;
}

const struct found_mirror *inventory_called(const struct found_disks *found, const char *name,
					    const struct found_mirror *except)
{
	FOR_FOUND_MIRRORS (mirror, found)
		if (mirror != except && is_called(found, mirror, name))
			return mirror;
	return NULL;
}

bool inventory_is_supported(const struct found_disks *found, const char *name)
{
	FOR_DISKS (disk, found->others)
		if (inventory_selects(found, disk, name)) {
			(void)complain(is_in_transit(disk) ? SUPERBLOCK_TRANSIT_TEXT : SUPERBLOCK_NEWER_TEXT,
				       disk->path);
			return false;
		}
	return true;
}

const struct found_mirror *inventory_mirror(const struct found_disks *found, const char *name)
{
	const struct found_mirror *mirror = inventory_called(found, name, NULL);
	const struct found_mirror *other = inventory_called(found, name, mirror);

	if (!inventory_is_supported(found, name))
		return NULL;
	if (mirror == NULL) {
		(void)complain("no disk of this node belongs to a mirror %s. Next: mirrorlogctl scan", name);
		return NULL;
	}
	if (other != NULL) {
		(void)complain("two mirrors are called %s: %s is on %s, and %s on %s. Give the UUID "
			       "instead of the name. Next, to see all their disks: mirrorlogctl scan",
			       name, mirror->uuid, mirror->current->path, other->uuid, other->current->path);
		return NULL;
	}
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (mirror->legs[leg] != NULL && !inventory_is_unique(found, mirror->legs[leg]))
			return NULL;
	return mirror;
}

/* --- grouping --- */

static struct disk_list list_new(size_t most)
{
	return (struct disk_list){.items = memory_new((most + 1) * sizeof(const struct labelled_disk *))};
}

static void list_add(struct disk_list *list, const struct labelled_disk *disk)
{
	list->items[list->count++] = disk;
}

static void add_to_mirror(struct found_disks *found, const struct labelled_disk *disk)
{
	size_t index = mirror_index(found, &disk->label.mirror);
	struct found_mirror *mirror = &found->mirrors[index];

	if (index == found->mirror_count) {
		found->mirror_count++;
		*mirror = (struct found_mirror){.newest = disk, .disks = list_new(found->searched_count)};
		uuid_format(&disk->label.mirror, mirror->uuid);
	}
	list_add(&mirror->disks, disk);
	mirror->is_mapped |= disk->in_mirror;
	if (disk->label.generation > mirror->newest->label.generation)
		mirror->newest = disk;
}

static const struct labelled_disk *select_current(const struct found_mirror *mirror, bool reads_heartbeats)
{
	struct superblock_candidate *candidates = memory_new(mirror->disks.count * sizeof(*candidates));
	size_t count = 0, best;

	FOR_DISKS (disk, mirror->disks) {
		struct disk_verdict verdict;
		bool has_fault = reads_heartbeats && (!disk_faults_judge(mirror, disk, &verdict) ||
						      verdict.fault.kind != DISK_INTACT);

		candidates[count++] = (struct superblock_candidate){&disk->label, has_fault};
	}
	best = superblock_select(candidates, count);
	free(candidates);
	return mirror->disks.items[best];
}

static void assign_roles(struct found_mirror *mirror)
{
	/* A fault cannot disqualify the highest generation, so the disks are read again only if that loses. */
	mirror->current = select_current(mirror, false);
	if (mirror->current != mirror->newest)
		mirror->current = select_current(mirror, true);
	mirror->spares = list_new(mirror->disks.count);
	FOR_DISKS (disk, mirror->disks) {
		enum disk_role role = inventory_role(mirror, disk);

		if (role == ROLE_SPARE)
			list_add(&mirror->spares, disk);
		if ((role == ROLE_MEMBER || role == ROLE_FAILED) && mirror->legs[disk->label.self] == NULL)
			mirror->legs[disk->label.self] = disk;
	}
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (mirror->legs[leg] == NULL && !uuid_is_zero(&mirror->current->label.legs[leg].disk))
			mirror->missing |= leg_bit(leg);
}

static void choose_word(const struct found_disks *found, struct found_mirror *mirror)
{
	const char *name = mirror->current->label.name;
	bool is_unique = is_called(found, mirror, name) && inventory_called(found, name, mirror) == NULL;

	FOR_DISKS (disk, found->others)
		is_unique &= uuid_equal(&disk->label.mirror, &mirror->current->label.mirror) ||
			     !inventory_selects(found, disk, name);
	if (is_unique)
		memcpy(mirror->word, name, sizeof(mirror->word));
	else
		memcpy(mirror->word, mirror->uuid, sizeof(mirror->uuid));
}

static void group(struct found_disks *found)
{
	found->mirrors = memory_new((found->searched_count + 1) * sizeof(*found->mirrors));
	found->others = list_new(found->searched_count);
	found->md_members = list_new(found->searched_count);
	for (size_t i = 0; i < found->searched_count; i++) {
		const struct labelled_disk *disk = &found->searched[i];

		if (is_leg(disk))
			add_to_mirror(found, disk);
		else
			list_add(&found->others, disk);
		if (disk->has_md_magic)
			list_add(&found->md_members, disk);
	}
	for (size_t i = 0; i < found->mirror_count; i++) {
		assign_roles(&found->mirrors[i]);
		choose_word(found, &found->mirrors[i]);
	}
}

bool inventory_take_quietly(const struct arguments *arguments, struct found_disks *ret_found)
{
	int error;

	*ret_found = (struct found_disks){.mirror_count = 0};
	if (geteuid() != 0) {
		(void)complain("only root can look for disks");
		return false;
	}
	error = probe_labels(arguments, &ret_found->searched, &ret_found->searched_count);
	if (error != 0) {
		(void)complain("cannot look for disks: %s", strerror(-error));
		return false;
	}
	group(ret_found);
	return true;
}

bool inventory_take(const struct arguments *arguments, struct found_disks *ret_found)
{
	if (!inventory_take_quietly(arguments, ret_found))
		return false;
	FOR_DISKS (disk, ret_found->others)
		if (disk->error == -ETIMEDOUT)
			(void)complain("warning: %s " INVENTORY_NO_ANSWER, disk->path);
	return true;
}

void inventory_free(struct found_disks *found)
{
	FOR_FOUND_MIRRORS (mirror, found) {
		free(mirror->disks.items);
		free(mirror->spares.items);
	}
	free(found->mirrors);
	free(found->others.items);
	free(found->md_members.items);
	find_free(found->searched, found->searched_count);
}
