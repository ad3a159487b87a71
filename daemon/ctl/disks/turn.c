/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/disks/turn.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <xxhash.h>

#include "daemon/ctl/client/progress.h"
#include "daemon/ctl/disks/metadata.h"
#include "daemon/ctl/disks/probe.h"
#include "daemon/port/system/file.h"
#include "daemon/port/system/tool_lock.h"
#include "protocol/fields.h"

/* A ticket that arrives late does no harm: the mirror ignores that sector, and only nodes 30 and 31 use those blocks. */
#define FIRST_OFFSET  ((size_t)59 * BLOCK_BYTES)
#define END_OFFSET    (FIRST_OFFSET + (size_t)TURN_BLOCKS * BLOCK_BYTES)
#define TICKET_OFFSET ((size_t)3 * SECTOR_BYTES)

#define POLL_MS	   50
#define ENTRY_MS   2000	 /* for the two requests between ENTERED and WORKING */
#define WORKING_MS 60000 /* to clear the metadata of all disks */

static size_t offset_of(enum turn_block block)
{
	return FIRST_OFFSET + (size_t)block * BLOCK_BYTES;
}

/* Empty if the disk cannot be read, which a later check reports. */
static struct turn_state read_state(const struct turn *turn)
{
	uint8_t *bytes = disk_buffer(SUPERBLOCK_AREA_BYTES);
	struct labelled_disk disk = {};
	struct turn_state state = {};
	struct superblock label;
	struct stat info = {};

	if (stat(turn->path, &info) == 0 && S_ISBLK(info.st_mode)) {
		disk.major = major(info.st_rdev);
		disk.minor = minor(info.st_rdev);
	}
	(void)snprintf(disk.path, sizeof(disk.path), "%s", turn->path);
	if (S_ISBLK(info.st_mode) || S_ISREG(info.st_mode))
		(void)probe_read(&disk, bytes, SUPERBLOCK_AREA_BYTES);
	for (enum turn_block block = 0; block < TURN_BLOCKS; block++) {
		struct bytes_reader reader;

		if (!sector_open(&reader, bytes + offset_of(block) + TICKET_OFFSET, TURN_TITLE))
			continue;
		state.tickets[block].owner = bytes_read_u64(&reader);
		state.tickets[block].number = bytes_read_u64(&reader);
	}
	if (superblock_decode(bytes, &label) == SUPERBLOCK_GOOD)
		state.mirror = label.mirror;
	free(bytes);
	return state;
}

static bool write_ticket(const struct turn *turn, const struct disk *disk, enum turn_block block)
{
	uint8_t *bytes = disk_buffer(BLOCK_BYTES), sealed[BLOCK_BYTES];
	struct bytes_writer writer;
	bool good;

	sector_begin(&writer, sealed, TURN_TITLE);
	bytes_write_u64(&writer, turn->own.owner);
	bytes_write_u64(&writer, turn->own.number);
	sector_seal(sealed);
	memcpy(bytes + TICKET_OFFSET, sealed, SECTOR_BYTES);
	good = disk_write(disk, bytes, BLOCK_BYTES, offset_of(block)) && disk_flush(disk);
	free(bytes);
	return good;
}

bool turn_init(struct turn *turn, const struct arguments *arguments, const char *path)
{
	const struct uuid name = disk_key(arguments->words[0]);
	int64_t end_ms = progress_clock_ms() + WORKING_MS;
	char boot[UUID_TEXT_BYTES];
	uint64_t owner;
	int error;

	(void)file_read_line("/proc/sys/kernel/random/boot_id", boot, sizeof(boot));
	owner = XXH3_64bits_withSeed(boot, strlen(boot), XXH3_64bits(&name, sizeof(name)));
	owner = XXH3_64bits_withSeed(arguments->run_dir, strlen(arguments->run_dir), owner);
	*turn = (struct turn){.path = path, .own.owner = owner};
	(void)mkdir(arguments->run_dir, 0700);
	while ((error = tool_lock_take(arguments->run_dir, &name)) == -EAGAIN && progress_clock_ms() < end_ms)
		(void)poll(NULL, 0, POLL_MS);
	if (error == -EAGAIN)
		(void)complain(
		    "another mirrorlogctl on this node is still creating %s. Next: ps -fC mirrorlogctl",
		    arguments->words[0]);
	else if (error != 0)
		random_bytes(&turn->own.owner, sizeof(turn->own.owner)); /* nothing excludes the others */
	return error != -EAGAIN;
}

/* A ticket in ARRIVED alone gives nobody the turn. */
static bool has_advanced(const struct turn_state *before, const struct turn_state *now)
{
	return before->tickets[TURN_ENTERED].number != now->tickets[TURN_ENTERED].number ||
	       before->tickets[TURN_WORKING].number != now->tickets[TURN_WORKING].number ||
	       !uuid_equal(&before->mirror, &now->mirror);
}

/* How long the state that was found must last before it counts as abandoned. */
static int64_t patience_ms(const struct turn *turn)
{
	const struct turn_ticket *entered = &turn->found.tickets[TURN_ENTERED];
	const struct turn_ticket *working = &turn->found.tickets[TURN_WORKING];

	if (working->number != 0 && working->owner != turn->own.owner && working->number != turn->abandoned)
		return WORKING_MS;
	if (entered->number == 0 || entered->number == working->number)
		return 0;
	return ENTRY_MS + (int64_t)(turn->own.number % ENTRY_MS); /* so that they do not collide again */
}

void turn_await(struct turn *turn)
{
	int64_t since_ms = progress_clock_ms();
	bool has_told = false;

	random_bytes(&turn->own.number, sizeof(turn->own.number));
	turn->own.number |= 1;
	turn->is_lost = false;
	turn->found = read_state(turn);
	while (progress_clock_ms() - since_ms < patience_ms(turn)) {
		struct turn_state state;

		if (!has_told && progress_clock_ms() - since_ms > 2 * ENTRY_MS) {
			(void)complain("waiting for another `create` that has begun to write to %s",
				       turn->path);
			has_told = true;
		}
		(void)poll(NULL, 0, POLL_MS);
		state = read_state(turn);
		if (has_advanced(&turn->found, &state))
			since_ms = progress_clock_ms();
		turn->found = state;
	}
	turn->abandoned = turn->found.tickets[TURN_WORKING].number;
}

bool turn_is_lost(struct turn *turn)
{
	struct turn_state state;
	uint64_t working;

	if (turn == NULL)
		return false;
	state = read_state(turn);
	working = state.tickets[TURN_WORKING].number;
	/* Others may still enter after this command has got the turn. It clears its own ticket if two legs are one disk. */
	if (turn->found.tickets[TURN_WORKING].number == turn->own.number)
		turn->is_lost |= working != turn->own.number &&
				 (working != 0 || !uuid_is_zero(&state.mirror));
	else
		turn->is_lost |= has_advanced(&turn->found, &state);
	return turn->is_lost;
}

bool turn_take(struct turn *turn, const struct disk *disk)
{
	struct turn_state state;

	if (turn_is_lost(turn) || !write_ticket(turn, disk, TURN_ARRIVED) || turn_is_lost(turn) ||
	    !write_ticket(turn, disk, TURN_ENTERED))
		return false;
	state = read_state(turn);
	turn->is_lost = state.tickets[TURN_ARRIVED].number != turn->own.number;
	turn->found.tickets[TURN_WORKING] = turn->own;
	return !turn->is_lost && write_ticket(turn, disk, TURN_WORKING);
}

bool turn_clear_label(const struct disk *disk)
{
	return disk_write_zeroes(disk, 0, FIRST_OFFSET) &&
	       disk_write_zeroes(disk, END_OFFSET, SUPERBLOCK_AREA_BYTES - END_OFFSET) && disk_flush(disk);
}
