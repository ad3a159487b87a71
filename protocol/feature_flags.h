/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Feature flags (protocol/FORMATS). All formats share these bits. Release 0.2 has none.
 */
#ifndef PROTOCOL_FEATURE_FLAGS_H
#define PROTOCOL_FEATURE_FLAGS_H

#include <stdbool.h>
#include <stdint.h>

#include "protocol/settings.h"

struct features {
	uint64_t compatible;   /* a program without the feature may ignore it */
	uint64_t incompatible; /* a program without the feature must not use what has it */
};

/* Compatible: the program reads extensions, and stops at what it does not support. */
#define FEATURE_EXTENSIONS (UINT64_C(1) << 0)
/* Compatible: the daemon replies to VISIBILITY requests. */
#define FEATURE_VISIBILITY (UINT64_C(1) << 1)
/* Compatible: the daemon checks the surviving leg when a failure is requested, and sends SURVIVOR records. */
#define FEATURE_SURVIVOR (UINT64_C(1) << 2)
/* Compatible: the daemon keeps the UPKEEP record of superblocks, and exchanges UPKEEP records. */
#define FEATURE_UPKEEP (UINT64_C(1) << 3)
/* Compatible: both kinds of UPKEEP record keep the number of spares. */
#define FEATURE_SPARE_COUNT (UINT64_C(1) << 4)
/* Compatible: the program reads superblocks of version 2, and the daemon leads and votes by ballots. */
#define FEATURE_BALLOTS (UINT64_C(1) << 5)
/* Compatible: the program keeps the FLAWS record of superblocks, and the daemon records those that a member requests. */
#define FEATURE_FLAWS (UINT64_C(1) << 6)
/* Compatible: the daemon exchanges PROGRESS records, and its timeouts allow for them. */
#define FEATURE_PROGRESS (UINT64_C(1) << 7)
/* Compatible: the daemon can answer a challenge once for all nodes that join together. */
#define FEATURE_ONE_ANSWER (UINT64_C(1) << 8)
/* Compatible, and only in a table file: the table was given the full sync count. */
#define FEATURE_FULL_COUNT (UINT64_C(1) << 9)
/* Compatible: the daemon changes the source without a trial, and also when a LATENCY record names a chosen leg. */
#define FEATURE_CHOSEN_SOURCE (UINT64_C(1) << 10)
/* Compatible, and only in the STATED record of external tables: the daemon applies RESIGN. */
#define FEATURE_RESIGN (UINT64_C(1) << 11)
/* In a FEATURES record, eight bits from this one on are the fencing_set_t of the sender. */
#define FEATURE_FENCING_SHIFT 24
/* Compatible: the daemon acts on the setting with this number, which is SETTINGS_FIXED or higher. */
#define FEATURE_SETTING(number) (UINT64_C(1) << (32 + (number)))
#define FEATURES_OF_SETTINGS	(FEATURE_SETTING(SETTINGS_KNOWN) - FEATURE_SETTING(SETTINGS_FIXED))

/* That setting came with the REMEMBERED records. */
#define FEATURE_NODE_RECORDS FEATURE_SETTING(SETTING_START_AFTER)

/* That one came with the LATENCY records, and the ballot that moves the source. */
#define FEATURE_LATENCY FEATURE_SETTING(SETTING_KEEP_SOURCE)

/* Incompatible, and only in sector 0 of a superblock of version 2: the mirror has `adopted_bytes`. */
#define FEATURE_DISPLACED_HEAD (UINT64_C(1) << 0)

/* Likewise: the superblock is not superblock_is_plain(). */
#define FEATURE_MORE_LEGS (UINT64_C(1) << 1)

/* Incompatible, and only in a table file: the kernel was given a hint beyond regions that are not in sync. */
#define FEATURE_LIFTED_HINT (UINT64_C(1) << 2)

#define FEATURES_COMPATIBLE                                                                                  \
	(FEATURE_EXTENSIONS | FEATURE_VISIBILITY | FEATURE_SURVIVOR | FEATURE_UPKEEP | FEATURE_SPARE_COUNT | \
	 FEATURE_BALLOTS | FEATURE_FLAWS | FEATURE_PROGRESS | FEATURE_ONE_ANSWER | FEATURE_CHOSEN_SOURCE |   \
	 FEATURES_OF_SETTINGS)
#define FEATURES_INCOMPATIBLE UINT64_C(0)
#define FEATURES_SUPPORTED    ((struct features){FEATURES_COMPATIBLE, FEATURES_INCOMPATIBLE})

static inline bool features_include(struct features all, struct features some)
{
	return (some.compatible & ~all.compatible) == 0 && (some.incompatible & ~all.incompatible) == 0;
}

#endif
