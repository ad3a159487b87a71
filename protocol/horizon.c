/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "protocol/horizon.h"

#include <string.h>
#include <xxhash.h>

static uint32_t hash_of(const struct uuid *disk)
{
	return (uint32_t)XXH3_64bits(disk->bytes, sizeof(disk->bytes)) | 1;
}

static bool has(const struct horizon *horizon, uint32_t hash)
{
	for (unsigned i = 0; i < LEGS; i++)
		if (horizon->disks[i] == hash)
			return true;
	return false;
}

static void insert(struct horizon *horizon, uint32_t hash)
{
	for (unsigned i = 0; i < LEGS && horizon->disks[i] != hash; i++) {
		uint32_t present = horizon->disks[i];

		if (present < hash) {
			horizon->disks[i] = hash;
			hash = present;
		}
	}
}

void horizon_add(struct horizon *horizon, const struct uuid *disk)
{
	insert(horizon, hash_of(disk));
}

bool horizon_equal(const struct horizon *a, const struct horizon *b)
{
	return a->generation == b->generation && memcmp(a->disks, b->disks, sizeof(a->disks)) == 0;
}

struct horizon horizon_merge(const struct horizon *a, const struct horizon *b)
{
	struct horizon common = {.generation = a->generation};

	if (a->generation != b->generation)
		return a->generation > b->generation ? *a : *b;
	for (unsigned i = 0; i < LEGS; i++)
		if (has(b, a->disks[i]))
			insert(&common, a->disks[i]);
	return common;
}

bool horizon_excludes(const struct horizon *horizon, const struct superblock *superblock, unsigned leg)
{
	return horizon->generation != 0 &&
	       horizon->generation >= generation_decided(superblock->generation) &&
	       !has(horizon, hash_of(&superblock->legs[leg].disk));
}
