/* SPDX-License-Identifier: GPL-2.0-or-later */
/* mirrorlogctl keep: the administrator declares the data of one disk to be the mirror's. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "daemon/ctl/commands.h"
#include "daemon/ctl/connection.h"
#include "daemon/ctl/disk_faults.h"
#include "daemon/ctl/members.h"

#define SECTOR_PREFIX "mirrorlogd" /* of superblocks, heartbeats and slot headers */

static bool is_same_mirror(const struct labelled_disk *disk, const struct labelled_disk *kept)
{
	return is_leg(disk) && uuid_equal(&disk->label.mirror, &kept->label.mirror);
}

/* --- the disk --- */

static bool is_complete(const struct labelled_disk *disk)
{
	const struct label *label = &disk->label;
	const struct leg_change *note = &label->note;

	if (is_spare(disk))
		(void)complain("%s is a spare, and has no data. Next: mirrorlogctl scan", disk->path);
	else if (label->legs[label->self].state != LEG_GOOD ||
		 (note->wanted && note->leg == label->self && note->state == LEG_BUILDING))
		(void)complain("%s was being rebuilt, so it has only a part of the data. Next, to find the "
			       "other disk: mirrorlogctl scan",
			       disk->path);
	else
		return disk_fits(disk->path, &disk->traits, label, FIT_MEMBER, 0);
	return false;
}

static const struct labelled_disk *find_kept(const struct arguments *arguments,
					     const struct found_disks *found)
{
	const char *name = arguments->words[0], *path = arguments->words[1];
	const struct labelled_disk *disk = metadata_disk(found, path);

	if (!metadata_is_supported(found, name))
		return NULL;
	if (disk == NULL || !is_leg(disk) || !metadata_is_called(&disk->label, name)) {
		(void)complain("%s has no readable superblock of the mirror %s. Next: mirrorlogctl scan",
			       path, name);
		return NULL;
	}
	return is_complete(disk) ? disk : NULL;
}

/* --- proof that the mirror is inactive --- */

static bool is_inactive_here(const struct arguments *arguments, const char *name)
{
	struct answer answer = daemon_status(arguments->run_dir);
	bool inactive = status_mirror(answer.object, name) == NULL;

	json_object_put(answer.object);
	if (!inactive)
		(void)complain("%s is active on this node. Next, on each node: mirrorlogctl deactivate %s",
			       name, name);
	return inactive;
}

/* The superblock area and the slot headers. */
static size_t watched_bytes(const struct labelled_disk *disk)
{
	return (size_t)label_header_offset(disk->label.areas) + BLOCK_BYTES;
}

/* Sectors of other programs are ignored: a file system that has overwritten the other leg may still be mounted. */
static bool is_unchanged(const struct labelled_disk *disk, const uint8_t *before)
{
	size_t size = watched_bytes(disk);
	uint8_t *after = disk_buffer(size);
	bool good = disk_faults_read(disk, after, size);

	for (size_t at = 0; at < size && good; at += SECTOR_BYTES) {
		good = memcmp(after + at, SECTOR_PREFIX, strlen(SECTOR_PREFIX)) != 0 ||
		       memcmp(after + at, before + at, SECTOR_BYTES) == 0;
		if (!good)
			(void)complain("%s is active: a node is writing to %s. Next, on each node: "
				       "mirrorlogctl deactivate %s",
				       disk->label.name, disk->path, disk->label.name);
	}
	free(after);
	return good;
}

/* Watch all disks of the mirror: a node that has rejected the kept disk writes heartbeats only to the other one. */
static bool nobody_writes(const struct found_disks *found, const struct labelled_disk *kept)
{
	uint8_t **before = calloc(found->count, sizeof(*before));
	bool good = true;

	if (before == NULL)
		abort();
	for (size_t i = 0; i < found->count && good; i++) {
		if (!is_same_mirror(&found->items[i], kept))
			continue;
		before[i] = disk_buffer(watched_bytes(&found->items[i]));
		good = disk_faults_read(&found->items[i], before[i], watched_bytes(&found->items[i]));
	}
	for (unsigned left_s = HEARTBEAT_WATCH_S; good && left_s > 0;)
		left_s = sleep(left_s);
	for (size_t i = 0; i < found->count; i++) {
		good = good && (before[i] == NULL || is_unchanged(&found->items[i], before[i]));
		free(before[i]);
	}
	free(before);
	return good;
}

/* Adds bit NODE - 1 to `users` if that slot is in use or damaged, and to `gone` if the node has left or was recovered. */
static bool add_users(const struct labelled_disk *disk, uint32_t *users, uint32_t *gone)
{
	struct area_header headers[AREAS_MAX] = {{.state = AREA_EMPTY}};
	uint8_t *bytes = disk_buffer(watched_bytes(disk));
	bool good = disk_faults_read(disk, bytes, watched_bytes(disk));

	for (node_id_t node = 1; node <= disk->label.areas && good; node++)
		(void)area_header_decode(bytes + label_header_offset(node), node, &headers[node - 1]);
	free(bytes);
	for (node_id_t node = 1; node <= disk->label.areas; node++)
		if (metadata_in_use(headers, node))
			*users |= UINT32_C(1) << (node - 1);
		else if (headers[node - 1].life != 0)
			*gone |= UINT32_C(1) << (node - 1);
	return good;
}

/*
 * A node can use the mirror without writing heartbeats: it runs release 938b367, its daemon has died, or it has rejected its
 * disks. Then only its slot shows it. The slots of a snapshot are out of date, so the disks with the newest superblock decide.
 * Each activation of an inactive mirror writes a superblock, so if all users have left one such disk, the mirror is inactive.
 */
static bool slots_are_free(const struct found_disks *found, const struct labelled_disk *kept)
{
	uint64_t generation = metadata_newest(found, &kept->label.mirror)->label.generation;
	char nodes[AREAS_MAX * 4] = "";
	uint32_t users = 0, gone = 0;

	for (const struct labelled_disk *disk = found->items; disk < found->items + found->count; disk++) {
		if (!is_same_mirror(disk, kept) || disk->label.generation != generation)
			continue;
		if (!add_users(disk, &users, &gone))
			return false;
	}
	users &= ~gone;
	if (users == 0)
		return true;
	for (node_id_t node = 1; node <= AREAS_MAX; node++)
		if ((users >> (node - 1) & 1) != 0)
			(void)snprintf(nodes + strlen(nodes), sizeof(nodes) - strlen(nodes), " %u", node);
	(void)complain(
	    "%s may be active on node%s. The disks say so, though a snapshot, a crash or damage can leave "
	    "the same trace. Next, on each node: mirrorlogctl deactivate %s. If no running node has "
	    "/dev/mapper/%s, add --assume-inactive",
	    kept->label.name, nodes, kept->label.name, kept->label.name);
	return false;
}

/* --- the change --- */

static bool print_consequences(const struct found_disks *found, const struct labelled_disk *kept)
{
	struct disk_verdict verdict;

	if (!disk_faults_judge(found, kept, &verdict))
		return false;
	printf("%s will have the data of %s (leg %u). Every write that this disk lacks will be lost.\n",
	       kept->label.name, kept->path, kept->label.self);
	if (verdict.fault.kind != DISK_INTACT)
		printf("%s: %s.\n", kept->path, disk_fault_text(verdict.fault.kind));
	if (verdict.fault.kind == DISK_OVERWRITTEN)
		printf("Its data may be damaged, too. Check the file system before it is mounted.\n");
	for (const struct labelled_disk *disk = found->items; disk < found->items + found->count; disk++)
		if (disk != kept && is_same_mirror(disk, kept) && !is_spare(disk))
			printf("%s (leg %u) will no longer belong to the mirror.\n", disk->path,
			       disk->label.self);
	return true;
}

/*
 * Both legs get new UUIDs. All other disks, with their superblocks and receipts, then count as replaced, even if they record
 * the kept disk as failed. The generation follows the clock, which also puts it above those of disks that are not visible.
 */
static struct label next_label(const struct found_disks *found, const struct labelled_disk *kept)
{
	struct label label = kept->label;
	uint64_t now_s = (uint64_t)time(NULL);

	label.generation = metadata_newest(found, &label.mirror)->label.generation;
	/* A torn write must not destroy the superblock that this one replaces. */
	do {
		label.generation = label_generation_after(label.generation, now_s, 1);
	} while (label_block(label.generation) == label_block(kept->label.generation));
	label.source = label.self;
	label.upkeep.failed_by_error = false;
	label.note = (struct leg_change){.wanted = false};
	for (unsigned leg = 0; leg < LEGS; leg++) {
		label.legs[leg].disk = random_uuid();
		label.legs[leg].state = leg == label.self ? LEG_GOOD : LEG_OUT;
		label.legs[leg].since_s = now_s;
	}
	return label;
}

/*
 * The superblock is written first: the evidence against the disk must not vanish while the other leg counts as in sync. After a
 * power cut, remaining heartbeats name the old UUID, so the disk is rejected until the command is repeated. The bitmaps are not
 * needed, because the other leg can only be rebuilt in full.
 */
static bool write_metadata(const struct disk *disk, const struct label *label)
{
	return metadata_write_label(disk, label) && metadata_clear_areas(disk, label) &&
	       metadata_reset_label(disk, label, NULL);
}

static bool keep_claimed(const struct arguments *arguments, const struct found_disks *found,
			 const struct labelled_disk *kept, const struct disk *disk)
{
	struct label label;

	if (!print_consequences(found, kept))
		return false;
	if (!arguments->force) {
		(void)complain("nothing was changed. To accept this, repeat the command with --force");
		return false;
	}
	if (!nobody_writes(found, kept) || (!arguments->assume_inactive && !slots_are_free(found, kept)))
		return false;
	label = next_label(found, kept);
	if (!write_metadata(disk, &label))
		return false;
	printf("Next, on each node: mirrorlogctl activate %s. Then on one: mirrorlogctl replace %s %u DISK "
	       "--wipe\n",
	       label.name, label.name, 1 - label.self);
	return true;
}

enum exit_status command_keep(const struct arguments *arguments)
{
	const struct labelled_disk *kept;
	struct disk disk = {.fd = -1};
	struct found_disks found;
	bool good;

	if (!metadata_find(arguments, &found))
		return STATUS_FAILED;
	kept = find_kept(arguments, &found);
	good = kept != NULL && is_inactive_here(arguments, kept->label.name) &&
	       disk_look(&disk, kept->path, arguments->disks_dir != NULL) && disk_claim(&disk) &&
	       keep_claimed(arguments, &found, kept, &disk);
	disk_close(&disk);
	find_free(found.items, found.count);
	return good ? STATUS_GOOD : STATUS_FAILED;
}
