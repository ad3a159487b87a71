/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Feature flags (protocol/FORMATS). All formats share these bits.
 */
#ifndef PROTOCOL_FEATURE_FLAGS_H
#define PROTOCOL_FEATURE_FLAGS_H

#include <stdint.h>

#include "protocol/settings.h"

struct features {
	uint64_t compatible;   /* a program without the feature may ignore it */
	uint64_t incompatible; /* a program without the feature must not use what has it */
};

/*
 * Compatible: the program reads superblocks of version 2. In a slot header, the node takes part in ballots.
 */
#define FEATURE_BALLOTS (UINT64_C(1) << 5)
/* Compatible: the program keeps the FLAWS record of superblocks. */
#define FEATURE_FLAWS (UINT64_C(1) << 6)
/* Compatible, and only in a table file: the table was given the full sync count. */
#define FEATURE_FULL_COUNT (UINT64_C(1) << 9)
/* Compatible, and only in the STATED record of external tables: the daemon applies RESIGN. */
#define FEATURE_RESIGN (UINT64_C(1) << 11)
/*
 * Compatible, and only in a slot header: the node has no device, and creates none without clearing this flag.
 */
#define FEATURE_STANDBY (UINT64_C(1) << 12)
/* In a FEATURES record, eight bits from this one on are the fencing_set_t of the sender. */
#define FEATURE_FENCING_SHIFT 24
/* Compatible: the daemon acts on the setting with this number, which is 2 or higher. */
#define FEATURE_SETTING(number) (UINT64_C(1) << (32 + (number)))

/* Incompatible, and only in sector 0 of a superblock of version 2: the mirror has `adopted_bytes`. */
#define FEATURE_DISPLACED_HEAD (UINT64_C(1) << 0)

/* Likewise: the superblock is not superblock_is_plain(). */
#define FEATURE_MORE_LEGS (UINT64_C(1) << 1)

/*
 * Likewise: the mirror has SETTING_ONE_WRITER. A release that ignored the setting would write beside the
 * writer.
 */
#define FEATURE_ONE_WRITER (UINT64_C(1) << 3)

/* Incompatible, and only in a table file: the kernel was given a hint beyond regions that are not in sync. */
#define FEATURE_LIFTED_HINT (UINT64_C(1) << 2)

/*
 * The compatible flags of the oldest release that may be in the group: bits 0 to 8 and 10, and those of the
 * settings 2 to 10. That release checks each of them, so this one writes them all.
 */
#define OLDEST_RELEASE	  "0.7"
#define FEATURES_REQUIRED (UINT64_C(0x5ff) | (FEATURE_SETTING(11) - FEATURE_SETTING(2)))

#define FEATURES_COMPATIBLE   (FEATURES_REQUIRED | FEATURE_SETTING(SETTING_ONE_WRITER))
#define FEATURES_INCOMPATIBLE UINT64_C(0)
#define FEATURES_SUPPORTED    ((struct features){FEATURES_COMPATIBLE, FEATURES_INCOMPATIBLE})

static inline bool features_are_too_old(struct features announced)
{
	return (FEATURES_REQUIRED & ~announced.compatible) != 0;
}

#endif
