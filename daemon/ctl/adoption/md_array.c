/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/adoption/md_array.h"

#include <inttypes.h>
#include <stdlib.h>

#include "common/memory.h"
#include "daemon/ctl/adoption/lockspace.h"
#include "daemon/ctl/disks/inventory.h"
#include "daemon/ctl/disks/probe.h"
#include "daemon/port/system/sysfs.h"

/* Another member that this node sees. */
struct peer {
	const struct labelled_disk *disk;
	struct md_member member;
};

struct peers {
	struct peer *items;
	size_t count;
};

static struct peers read_peers(const struct found_disks *found, const struct md_candidate *candidate)
{
	struct peers peers = {.items = memory_new((found->md_members.count + 1) * sizeof(struct peer))};
	const struct labelled_disk *self = inventory_disk(found, candidate->disk->path);
	uint8_t start[MD_START_BYTES];

	FOR_DISKS (disk, found->md_members) {
		struct peer *peer = &peers.items[peers.count];

		peer->disk = disk;
		if (disk != self && probe_read(disk, start, sizeof(start)) == 0 &&
		    md_member_decode(start, &peer->member) &&
		    uuid_equal(&peer->member.array, &candidate->member->array))
			peers.count++;
	}
	return peers;
}

/* md reuses the numbers of devices, and tolerates a lag of one event. NULL if the device is missing. */
static const struct peer *find_peer(struct peers peers, const struct md_member *member, unsigned device)
{
	for (const struct peer *peer = peers.items; peer < peers.items + peers.count; peer++)
		if (peer->member.device_count > 0 && peer->member.device == device &&
		    peer->member.events + 1 >= member->events)
			return peer;
	return NULL;
}

/* The array last ran on `survivor` with the position of `absentee` vacant. */
static bool ran_without(const struct md_member *survivor, const struct md_member *absentee)
{
	for (unsigned device = 0; device < survivor->device_count; device++)
		if (survivor->roles[device] == absentee->roles[absentee->device])
			return false;
	return survivor->is_complete;
}

static void compare_with(const struct md_candidate *candidate, const struct peer *peer, struct doubts *doubts)
{
	const struct md_member *member = candidate->member, *other = &peer->member;
	const char *path = candidate->disk->path, *other_path = peer->disk->path;
	/* A stop between two superblock writes can leave a spare one event ahead. */
	unsigned lag = !other->is_complete && md_member_lists(other, member->device);

	if (ran_without(other, member) && !md_member_lists(member, other->device))
		doubt(
		    doubts,
		    "split brain: md has used %s and %s each without the other. Assemble one at a time with "
		    "mdadm "
		    "--assemble --readonly --run, save what you need, and adopt the better one with --force",
		    path, other_path);
	else if (other->events > member->events + lag)
		doubt(doubts,
		      "%s may lack writes: its md event count is %" PRIu64 ", and that of %s is %" PRIu64
		      ". Adopt %s, or give up those writes with --force",
		      path, member->events, other_path, other->events,
		      other->is_complete ? "that member" : "a member in sync that has this count");
	else if (ran_without(other, member))
		doubt(doubts,
		      "%s may lack writes: %s records it as failed or missing. Compare them with mdadm "
		      "--examine, "
		      "and adopt the better one with --force",
		      path, other_path);
	else if (md_member_lists(member, other->device) &&
		 peer->disk->traits.sector_bytes > candidate->disk->traits.sector_bytes)
		doubt(doubts,
		      "%s has smaller sectors than the md array, which had those of %s. Adopt that member, "
		      "or add "
		      "--force if the contents do not depend on the sector size",
		      path, other_path);
}

/* md reads what is left to resync from the first member in this order, and copies it from there. */
static unsigned resync_order(unsigned role, bool is_write_mostly)
{
	return is_write_mostly ? role + UINT16_MAX : role;
}

static void check_resync_source(const struct md_candidate *candidate, struct peers peers,
				struct doubts *doubts)
{
	const struct md_member *member = candidate->member;
	unsigned first = resync_order(member->roles[member->device], member->is_write_mostly);
	const char *source = NULL;

	for (unsigned device = 0; device < member->device_count; device++) {
		const struct peer *peer = find_peer(peers, member, device);
		unsigned order = resync_order(member->roles[device],
					      peer != NULL && peer->member.is_write_mostly);

		if (device != member->device && md_member_lists(member, device) && order < first &&
		    (peer == NULL || peer->member.is_complete)) {
			first = order;
			source = peer == NULL ? "a missing member" : peer->disk->path;
		}
	}
	if (source != NULL)
		doubt(doubts,
		      "%s may lack data: md's bitmaps do not show that the resync from %s has finished. "
		      "Adopt that "
		      "member, or give up the differences with --force",
		      candidate->disk->path, source);
}

static bool is_any_missing(const struct md_member *member, struct peers peers)
{
	for (unsigned device = 0; device < member->device_count; device++)
		if (device != member->device && md_member_lists(member, device) &&
		    find_peer(peers, member, device) == NULL)
			return true;
	return false;
}

/* The members of a running array are hidden from the search. */
static bool is_stopped(const struct md_candidate *candidate)
{
	char uuid[UUID_TEXT_BYTES];

	uuid_format(&candidate->member->array, uuid);
	if (sysfs_any_reads("/sys/block/md*/md/uuid", uuid)) {
		(void)complain("the md array of %s runs on this node. Find it in /proc/mdstat, and stop it "
			       "with mdadm --stop",
			       candidate->disk->path);
		return false;
	}
	return !candidate->member->is_clustered || lockspace_is_unused(uuid, candidate->disk->path);
}

bool md_array_check(const struct arguments *arguments, const struct md_candidate *candidate,
		    struct doubts *doubts)
{
	struct found_disks found;
	struct peers peers;

	if (!is_stopped(candidate) || !inventory_take_quietly(arguments, &found))
		return false;
	peers = read_peers(&found, candidate);
	for (size_t i = 0; i < peers.count; i++)
		compare_with(candidate, &peers.items[i], doubts);
	if (candidate->needs_resync)
		check_resync_source(candidate, peers, doubts);
	if (is_any_missing(candidate->member, peers))
		(void)complain("warning: a member of the md array is missing. If the array has continued on "
			       "it, %s lacks those writes",
			       candidate->disk->path);
	free(peers.items);
	inventory_free(&found);
	return true;
}
