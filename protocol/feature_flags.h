/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Feature flags tell other releases what a program or a piece of data uses (protocol/FORMATS). All disk, file
 * and message formats share these bits.
 */
#ifndef PROTOCOL_FEATURE_FLAGS_H
#define PROTOCOL_FEATURE_FLAGS_H

#include <stdint.h>

#include "protocol/settings.h"

struct features {
	uint64_t compatible;   /* features that a program may ignore if it lacks them */
	uint64_t incompatible; /* features without which a program must not use the data */
};

/*
 * A compatible flag: the program reads superblocks of format version 2. In a slot header, it says that the
 * node takes part in ballots.
 */
#define FEATURE_BALLOTS (UINT64_C(1) << 5)
/* A compatible flag: the program preserves the list of bad blocks when it writes a superblock. */
#define FEATURE_FLAWS (UINT64_C(1) << 6)
/*
 * A compatible flag, only in an external table's state file: the kernel was told that all regions are in
 * sync.
 */
#define FEATURE_FULL_COUNT (UINT64_C(1) << 9)
/*
 * A compatible flag, only in the XR_STATED record of external tables: the daemon understands XR_RESIGN, by
 * which a leader that cannot write the log device passes its role on.
 */
#define FEATURE_RESIGN (UINT64_C(1) << 11)
/*
 * A compatible flag, only in a slot header: the node does not have the device /dev/mapper/NAME, and clears
 * this flag before it creates that device.
 */
#define FEATURE_STANDBY (UINT64_C(1) << 12)
/* A compatible flag, only in the FEATURES record: the daemon replies to INQUIRY. */
#define FEATURE_INQUIRY (UINT64_C(1) << 14)
/* In the feature flags that a daemon broadcasts, the eight bits from this one on are its fencing_set_t. */
#define FEATURE_FENCING_SHIFT 24
/*
 * A compatible flag: the daemon acts on the setting (settings.h) with this number, which must be 2 or higher.
 */
#define FEATURE_SETTING(number) (UINT64_C(1) << (32 + (number)))

/*
 * An incompatible flag, only in sector 0 of a version 2 superblock: the metadata has displaced the start of
 * the data that the disk had before it became a leg (`adopted_bytes`).
 */
#define FEATURE_DISPLACED_HEAD (UINT64_C(1) << 0)

/*
 * An incompatible flag, only in sector 0 of a version 2 superblock: the legs do not fit the two-leg format of
 * older releases (superblock_is_plain()).
 */
#define FEATURE_MORE_LEGS (UINT64_C(1) << 1)

/*
 * An incompatible flag, only in sector 0 of a version 2 superblock: only one node at a time may write
 * (SETTING_ONE_WRITER). A release that ignored the setting would write at the same time as that node.
 */
#define FEATURE_ONE_WRITER (UINT64_C(1) << 3)

/*
 * An incompatible flag, only in an external table's state file: the kernel was told to stop sending
 * IS_REMOTE_RECOVERING, even for regions that are not in sync.
 */
#define FEATURE_LIFTED_HINT (UINT64_C(1) << 2)

/*
 * The oldest release that may be in the CPG group, and its compatible flags: bits 0 to 8 and 10, and those of
 * the settings 2 to 11. That release checks each of them, so this one writes them all.
 */
#define OLDEST_RELEASE	  "0.8"
#define FEATURES_REQUIRED (UINT64_C(0x5ff) | (FEATURE_SETTING(12) - FEATURE_SETTING(2)))

#define FEATURES_COMPATIBLE   FEATURES_REQUIRED
#define FEATURES_INCOMPATIBLE UINT64_C(0)
#define FEATURES_SUPPORTED    ((struct features){FEATURES_COMPATIBLE, FEATURES_INCOMPATIBLE})

static inline bool features_are_too_old(struct features announced)
{
	return (FEATURES_REQUIRED & ~announced.compatible) != 0;
}

#endif
