/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The transit record on a disk, and the writes of an adoption. Each function can be repeated after a power cut at any point, because
 * sector 0 has a transit record (protocol/disk/transit.h) for as long as any other part of the disk is incomplete.
 *
 * The disk is claimed. All functions complain about what goes wrong, and return false then.
 */
#ifndef DAEMON_CTL_RELOCATION_H
#define DAEMON_CTL_RELOCATION_H

#include "daemon/ctl/disks/disk.h"
#include "protocol/disk/transit.h"

/* Sets `ret_found` if the disk has a transit record. */
bool relocation_read(const struct disk *disk, struct transit *ret_transit, bool *ret_found);

/* Writes the record, and nothing but its sector. */
bool relocation_record(const struct disk *disk, const struct transit *transit);

/* Puts back the sector that the first record has replaced. */
bool relocation_withdraw(const struct disk *disk, const uint8_t before[BLOCK_BYTES]);

/* Refuses a head with unreadable sectors. */
bool relocation_check_head(const struct disk *disk, const struct transit *transit);

/* Sets `ret_is_vacant` if the place for the copy of the head has only zeroes and parts of that copy. */
bool relocation_check_place(const struct disk *disk, const struct transit *transit, bool *ret_is_vacant);

/* Copies the head, and records the adoption. */
bool relocation_begin(const struct disk *disk, const struct transit *transit);

/* Before a command is resumed: refuses a disk whose contents were changed meanwhile, since their signatures may be visible. */
bool relocation_is_undisturbed(const struct disk *disk, const struct transit *transit);

/* Replaces the head by metadata with this superblock. */
bool relocation_finish_adoption(const struct disk *disk, const struct transit *transit,
				const struct superblock *superblock);

/* Replaces the record by this sector. All else must be durable. */
bool relocation_end(const struct disk *disk, const uint8_t *sector);

#endif
