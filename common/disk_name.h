/* SPDX-License-Identifier: GPL-2.0-or-later */
/* How messages name a disk. A path differs between nodes and boots, so the WWID is given too. */
#ifndef COMMON_DISK_NAME_H
#define COMMON_DISK_NAME_H

#include "common/uuid.h"

#define WWID_BYTES	  160
#define DISK_NAME_BYTES	  (256 + WWID_BYTES + 16)
#define DISK_ADVICE_BYTES (4 * DISK_NAME_BYTES)

/* `wwid` is empty or NULL if the disk has none. Both texts are borrowed. */
struct disk_name {
	const char *path, *wwid;
};

/* "/dev/sda (WWID naa.6001405...)", or only the path. Returns `ret_text`. */
const char *disk_name_text(struct disk_name disk, char ret_text[DISK_NAME_BYTES]);

struct last_name {
	struct uuid disk;
	char text[112];
};

/* "/dev/sda, WWID naa.6001405...", without the path if both do not fit. */
struct last_name last_name_of(const struct uuid *id, struct disk_name disk);

/* The reverse. It cuts the text of `name`, into which the result points. A part that the text lacks is empty. */
struct disk_name last_name_split(struct last_name *name);

/* The explanation and next step for two devices that show the same superblock. Returns `ret_text`. */
const char *disk_duplicate_advice(struct disk_name first, struct disk_name second,
				  char ret_text[DISK_ADVICE_BYTES]);

/* True if `word` is this WWID as the kernel prints it. That of SCSI can also be spelled as by multipath, lsblk or udev. */
bool wwid_matches(const char *wwid, const char *word);

/* The same on all nodes, and for all partitions of a disk. Zero if `wwid` is empty. */
struct uuid disk_key(const char *wwid);

/* False only if the keys are known and differ. */
bool disk_keys_may_match(const struct uuid *a, const struct uuid *b);

#endif
