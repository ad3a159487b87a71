/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/disks/slots.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/memory.h"
#include "daemon/ctl/disks/disk.h"
#include "daemon/ctl/disks/disk_faults.h"

/* --- one disk --- */

size_t slots_end_bytes(const struct superblock *superblock)
{
	return (size_t)superblock_header_offset(superblock->slots) + BLOCK_BYTES;
}

void slots_decode(const struct superblock *superblock, const uint8_t *bytes, struct slots *ret_slots)
{
	memset(ret_slots, 0, sizeof(*ret_slots));
	for (node_id_t node = 1; node <= superblock->slots; node++)
		ret_slots->is_damaged[node - 1] = slot_header_decode(bytes + superblock_header_offset(node),
								     node, &ret_slots->nodes[node - 1]) != 0;
}

bool slots_read(const struct labelled_disk *disk, struct slots *ret_slots)
{
	uint8_t *bytes = disk_buffer(slots_end_bytes(&disk->label));
	bool good = disk_faults_read(disk, bytes, slots_end_bytes(&disk->label));

	slots_decode(&disk->label, bytes, ret_slots);
	free(bytes);
	return good;
}

bool slot_is_recovered(const struct slot_header headers[SLOTS_MAX], node_id_t node)
{
	for (unsigned i = 0; i < SLOTS_MAX; i++)
		if (headers[node - 1].life != 0 && headers[i].adopted[node - 1] == headers[node - 1].life)
			return true;
	return false;
}

bool slot_is_in_use(const struct slot_header headers[SLOTS_MAX], node_id_t node)
{
	return headers[node - 1].state == SLOT_IN_USE && !slot_is_recovered(headers, node);
}

/* --- a mirror --- */

/* One of the disks shows that this incarnation has left, or was recovered. */
static bool has_ended(const struct slots *disks, size_t count, node_id_t node, uint64_t incarnation)
{
	for (size_t i = 0; i < count; i++)
		if (incarnation != 0 && disks[i].nodes[node - 1].life == incarnation &&
		    !slot_is_in_use(disks[i].nodes, node))
			return true;
	return false;
}

static bool is_overwritten(const struct found_mirror *mirror, const struct labelled_disk *disk)
{
	struct disk_verdict verdict;

	return disk_faults_judge(mirror, disk, &verdict) && verdict.fault.kind == DISK_OVERWRITTEN;
}

/*
 * The disks with the same epoch as `deciding` count, or with its generation of version 1. If another program has overwritten
 * `deciding`, all members do. Otherwise the headers that such a program has damaged on another disk are ignored.
 */
static bool read_evidence(const struct found_mirror *mirror, const struct labelled_disk *deciding,
			  struct slots *ret_disks)
{
	bool is_intact = !is_overwritten(mirror, deciding);

	FOR_DISKS (disk, mirror->disks) {
		struct slots *slots = ret_disks++;

		if (generation_decided(disk->label.generation) !=
			generation_decided(deciding->label.generation) &&
		    (is_intact || inventory_role(mirror, disk) != ROLE_MEMBER))
			continue;
		if (!slots_read(disk, slots))
			return false;
		for (unsigned i = 0; i < SLOTS_MAX && is_intact; i++)
			if (slots->is_damaged[i] && is_overwritten(mirror, disk))
				slots->nodes[i].state = SLOT_EMPTY;
	}
	return true;
}

/* A snapshot can be among the disks, so an earlier incarnation that has ended there proves nothing. */
static bool add_users(const struct found_mirror *mirror, const struct labelled_disk *deciding,
		      bool is_user[SLOTS_MAX])
{
	struct slots *disks = memory_new(mirror->disks.count * sizeof(*disks));
	size_t count = mirror->disks.count;
	bool good = read_evidence(mirror, deciding, disks);

	for (size_t i = 0; i < count; i++)
		for (node_id_t node = 1; node <= SLOTS_MAX; node++)
			is_user[node - 1] |= slot_is_in_use(disks[i].nodes, node) &&
					     !has_ended(disks, count, node, disks[i].nodes[node - 1].life);
	free(disks);
	return good;
}

static void name_users(const bool is_user[SLOTS_MAX], struct slot_users *ret_users)
{
	char *text = ret_users->text;

	text[0] = '\0';
	for (node_id_t node = 1; node <= SLOTS_MAX; node++)
		if (is_user[node - 1])
			(void)snprintf(text + strlen(text), sizeof(ret_users->text) - strlen(text), " %u",
				       node);
}

static bool has_member(const struct labelled_disk *deciding, const struct labelled_disk *disk)
{
	return disk == NULL || (deciding->label.legs[disk->label.self].state != LEG_OUT &&
				leg_has_uuid(disk, &deciding->label.legs[disk->label.self].disk));
}

/* A snapshot without heartbeats can take precedence over the disks in use, so the newest superblock must agree. */
bool slots_find_users(const struct found_mirror *mirror, const struct labelled_disk *disk,
		      struct slot_users *ret_users)
{
	bool is_user[SLOTS_MAX] = {false};

	if (has_member(mirror->current, disk) && !add_users(mirror, mirror->current, is_user))
		return false;
	if (mirror->newest != mirror->current && has_member(mirror->newest, disk) &&
	    !add_users(mirror, mirror->newest, is_user))
		return false;
	name_users(is_user, ret_users);
	return true;
}

bool slots_find_branch_users(const struct found_mirror *mirror, const struct labelled_disk *disk,
			     struct slot_users *ret_users)
{
	bool is_user[SLOTS_MAX] = {false};
	bool good = add_users(mirror, disk, is_user);

	name_users(is_user, ret_users);
	return good;
}
