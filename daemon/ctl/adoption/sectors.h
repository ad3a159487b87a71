/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * I/O that continues past bad sectors. An error counts as a bad sector only if it repeats while the disk still answers. For any
 * other error, such as a full thin pool or a lost path, the functions complain and return false.
 */
#ifndef DAEMON_CTL_SECTORS_H
#define DAEMON_CTL_SECTORS_H

#include "daemon/ctl/disks/disk.h"

/* The most that one call transfers. */
#define PIECE_BYTES ((size_t)1 << 20)

/* Some of the sectors of a piece, in units of SECTOR_BYTES. */
struct sector_set {
	size_t count;
	bool has[PIECE_BYTES / SECTOR_BYTES];
};

/* `at`, `*first` and `*end` are byte offsets in the piece. */
void sector_set_add(struct sector_set *set, size_t at);

/* for (size_t first, end = 0; sector_set_next_run(set, &first, &end);) visits all runs. */
bool sector_set_next_run(const struct sector_set *set, size_t *first, size_t *end);

/* The size of the piece that begins at `at`. Pieces are aligned on the disk. */
size_t piece_bytes(uint64_t at, uint64_t end);

/* Unreadable sectors are returned as zeroes. */
bool sectors_read(const struct disk *disk, uint8_t *ret_bytes, size_t size, uint64_t offset,
		  struct sector_set *ret_bad);

bool sectors_write(const struct disk *disk, const uint8_t *bytes, size_t size, uint64_t offset,
		   struct sector_set *ret_bad);

/* Sets `ret_are_zero` if the range, of any size, is readable and zero. */
bool sectors_are_zero(const struct disk *disk, struct disk_range range, bool *ret_are_zero);

#endif
