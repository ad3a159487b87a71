/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * An excuse is a case in which a check declines to judge. Each is counted, so that a run shows what it has not verified. Test an
 * excuse last, when the check would fail without it.
 */
#ifndef TESTS_SIM_EXCUSE_H
#define TESTS_SIM_EXCUSE_H

#include <stdbool.h>

#include "tests/sim/seeds.h"

struct sim;

enum excuse {
	EXCUSE_MISTAKE,
	EXCUSE_MISLED_RESYNC,
	EXCUSE_WRONG_SOURCE,
	EXCUSE_EPOCH_REUSED,
	EXCUSE_RECONNECT,
	EXCUSE_CACHE_LOSS,
	EXCUSE_CACHE_DIFFERENCE,
	EXCUSE_CACHE_FLUSHED,
	EXCUSE_SILENT_INTERRUPTED,
	EXCUSE_SILENT_UNREADABLE,
	EXCUSE_SILENT_COPIED,
	EXCUSE_SILENT_MASKED,
	EXCUSE_READ_UNDEFINED,
	EXCUSE_READ_BAD_DISK,
	EXCUSE_READ_OTHER_LEG,
	EXCUSE_READ_LOCAL,
	EXCUSE_WAIT_DAEMON,
	EXCUSE_WAIT_LEG_CHANGE,
	EXCUSE_WAIT_DISK,
	EXCUSE_WAIT_NODES,
	EXCUSE_WAIT_LOCK,
	EXCUSE_WAIT_SHORT_QUEUE,
	EXCUSE_LATE_DETECTION,
	EXCUSE_FORMER_DISK,
	EXCUSE_INHERITED_ERROR,
	EXCUSE_UNREPORTED_ERROR,
	EXCUSE_UNREPORTED_READ,
	EXCUSE_BUSY_LEG,
	EXCUSE_JOINING_LEG,
	EXCUSE_STALL_NO_DAEMON,
	EXCUSE_STALL_NO_QUORUM,
	EXCUSE_STALL_NO_LEG,
	EXCUSE_STALL_BLOCKER,
	EXCUSE_STALL_NO_PROOF,
	EXCUSE_STALL_UNFENCED,
	EXCUSE_STALL_REBUILD,
	EXCUSE_STALL_EPOCH,
	EXCUSE_STALL_RECONNECT,
	EXCUSE_LATE_WRITE,
	EXCUSE_ADVICE_UNTRIED,
	EXCUSE_REPLACED_FAULTY,
	EXCUSE_CHANCE_LAG,
	EXCUSE_DIFFERENCE_READ,
	EXCUSE_DIFFERENCE_UNRECORDED,
	EXCUSE_DIFFERENCE_BAD_DISK,
	EXCUSE_DIFFERENCE_LEG_LOST,
	EXCUSE_DIFFERENCE_RESYNCED,
	EXCUSE_DIFFERENCE_VOTE,
	EXCUSE_DIFFERENCE_OUTVOTED,
	EXCUSE_DIFFERENCE_HIDDEN_TIE,
	EXCUSE_DIFFERENCE_REPLACEMENT,
	EXCUSE_END_NO_LEG,
	EXCUSE_END_HIDDEN,
	EXCUSE_END_UNPROVEN,
	EXCUSE_END_CLONE,
	EXCUSE_END_FORMER_DISKS,
	EXCUSE_END_DEGRADED,
	EXCUSES
};

extern const struct seed_excuse EXCUSE_TABLE[EXCUSES];

const struct seed_excuse *excuse_find(const char *name); /* NULL: unknown */
void excuse_count(struct sim *sim, enum excuse which);
/* Counts the excuse if it applies, and returns `applies`. */
bool excuse_if(struct sim *sim, enum excuse which, bool applies);
/* For runs with the fault `mistake`, in which only the final state counts. */
bool excuse_mistake(struct sim *sim);
/* Nothing is promised from here on. */
void excuse_rest_of_run(struct sim *sim, enum excuse which);

#endif
