/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/disks/inactive.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/memory.h"
#include "daemon/ctl/client/connection.h"
#include "daemon/ctl/disks/disk_faults.h"
#include "daemon/ctl/client/members.h"
#include "protocol/fields.h"

bool is_same_mirror(const struct labelled_disk *disk, const struct labelled_disk *kept)
{
	return is_leg(disk) && uuid_equal(&disk->label.mirror, &kept->label.mirror);
}

bool is_inactive_here(const struct arguments *arguments, const struct found_disks *found,
		      const struct labelled_disk *kept)
{
	struct answer answer = daemon_status(arguments->run_dir);
	const struct mirror_word word = metadata_word(found, kept);
	char uuid[UUID_TEXT_BYTES];
	bool inactive;

	uuid_format(&kept->label.mirror, uuid);
	/* An activation that has not found its disks yet has no UUID. */
	inactive = status_mirror(answer.object, uuid) == NULL &&
		   status_mirror(answer.object, word.text) == NULL;
	json_object_put(answer.object);
	if (!inactive)
		(void)complain("%s is active on this node. Next, on each node: mirrorlogctl deactivate %s",
			       word.text, word.text);
	return inactive;
}

bool is_unused_in_cluster(const struct arguments *arguments, const struct found_disks *found,
			  const struct labelled_disk *kept)
{
	struct control_request request = {.type = CONTROL_CHECK_UNUSED};
	const struct mirror_word word = metadata_word(found, kept);
	struct answer answer;
	const char *in_use;

	uuid_format(&kept->label.mirror, request.name);
	answer = daemon_ask(arguments->run_dir, &request);
	json_object_put(answer.object);
	in_use = answer.status == STATUS_GOOD ? NULL : strstr(answer.error, CONTROL_IN_USE);
	if (in_use != NULL)
		(void)complain("%s may be %s. Next, on each node: mirrorlogctl deactivate %s", word.text,
			       in_use, word.text);
	return in_use == NULL;
}

/* The superblock area and the slot headers. */
static size_t watched_bytes(const struct labelled_disk *disk)
{
	return (size_t)superblock_header_offset(disk->label.slots) + BLOCK_BYTES;
}

/* Sectors of other programs are ignored: a file system that has overwritten the other leg may still be mounted. */
static bool is_unchanged(const struct labelled_disk *disk, const uint8_t *before, const char *mirror)
{
	size_t size = watched_bytes(disk);
	uint8_t *after = disk_buffer(size);
	bool good = disk_faults_read(disk, after, size);

	for (size_t at = 0; at < size && good; at += SECTOR_BYTES) {
		good = !sector_is_own(after + at) || memcmp(after + at, before + at, SECTOR_BYTES) == 0;
		if (!good)
			(void)complain("%s is active: a node is writing to %s. Next, on each node: "
				       "mirrorlogctl deactivate %s",
				       mirror, disk->path, mirror);
	}
	free(after);
	return good;
}

/* Watch all disks of the mirror: a node that has rejected the kept disk writes heartbeats only to the other one. */
bool nobody_writes(const struct found_disks *found, const struct labelled_disk *kept)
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
		good = good && (before[i] == NULL ||
				is_unchanged(&found->items[i], before[i], metadata_word(found, kept).text));
		free(before[i]);
	}
	free(before);
	return good;
}

static bool read_headers(const struct labelled_disk *disk, struct area_header ret_headers[AREAS_MAX])
{
	uint8_t *bytes = disk_buffer(watched_bytes(disk));
	bool good = disk_faults_read(disk, bytes, watched_bytes(disk));

	for (node_id_t node = 1; node <= disk->label.slots && good; node++)
		(void)area_header_decode(bytes + superblock_header_offset(node), node,
					 &ret_headers[node - 1]);
	free(bytes);
	return good;
}

struct slot_headers {
	struct area_header nodes[AREAS_MAX];
};

/* One of the disks shows that this incarnation has left, or was recovered. */
static bool has_ended(const struct slot_headers *disks, size_t count, node_id_t node, uint64_t incarnation)
{
	for (size_t i = 0; i < count; i++)
		if (incarnation != 0 && disks[i].nodes[node - 1].life == incarnation &&
		    !metadata_in_use(disks[i].nodes, node))
			return true;
	return false;
}

/* Sets bit NODE - 1 if that slot is in use or damaged on a disk with this epoch, or with this generation of version 1. */
static bool find_users(const struct found_disks *found, const struct labelled_disk *kept, uint64_t decided,
		       uint32_t *ret_users)
{
	struct slot_headers *disks = memory_new(found->count * sizeof(*disks));
	bool good = true;

	*ret_users = 0;
	for (size_t i = 0; i < found->count && good; i++)
		if (is_same_mirror(&found->items[i], kept) &&
		    generation_decided(found->items[i].label.generation) == decided)
			good = read_headers(&found->items[i], disks[i].nodes);
	for (size_t i = 0; i < found->count; i++)
		for (node_id_t node = 1; node <= AREAS_MAX; node++)
			if (metadata_in_use(disks[i].nodes, node) &&
			    !has_ended(disks, found->count, node, disks[i].nodes[node - 1].life))
				*ret_users |= UINT32_C(1) << (node - 1);
	free(disks);
	return good;
}

/*
 * A node can use the mirror without writing heartbeats: it runs release 0.2, its daemon has died, or it has rejected its
 * disks. Then only its slot shows it. The disks with the current superblock decide. A snapshot can be among them, so an
 * earlier incarnation that has ended there proves nothing.
 */
static bool slots_are_free_under(const struct found_disks *found, const struct labelled_disk *kept,
				 uint64_t generation)
{
	const struct mirror_word word = metadata_word(found, kept);
	char nodes[AREAS_MAX * 4] = "";
	uint32_t users;

	if (!find_users(found, kept, generation_decided(generation), &users))
		return false;
	if (users == 0)
		return true;
	for (node_id_t node = 1; node <= AREAS_MAX; node++)
		if ((users >> (node - 1) & 1) != 0)
			(void)snprintf(nodes + strlen(nodes), sizeof(nodes) - strlen(nodes), " %u", node);
	(void)complain(
	    "%s may be active on node%s. The disks say so, though a snapshot, a crash or damage can leave "
	    "the same trace. Next, on each node: mirrorlogctl deactivate %s. If no running node has "
	    "%s active, add --assume-inactive",
	    word.text, nodes, word.text, word.text);
	return false;
}

/* A snapshot without heartbeats can take precedence over the disks in use, so the newest superblock must agree. */
bool slots_are_free(const struct found_disks *found, const struct labelled_disk *kept)
{
	uint64_t current = metadata_current(found, &kept->label.mirror)->label.generation;
	uint64_t newest = metadata_newest(found, &kept->label.mirror)->label.generation;

	return slots_are_free_under(found, kept, current) &&
	       (newest == current || slots_are_free_under(found, kept, newest));
}
