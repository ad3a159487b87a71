/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The regions in which a verify has found a fault that is not repaired yet.
 *
 * The superblock records only how many there are. The daemon that ran the verify also knows where they are, and so notices when
 * one of them is repaired.
 */
#ifndef DAEMON_CORE_MANAGED_RESYNC_FINDINGS_H
#define DAEMON_CORE_MANAGED_RESYNC_FINDINGS_H

#include "daemon/core/managed/metadata/context.h"

/* Begins as zeroes. */
struct findings {
	struct region_set located;
	struct region_set resyncing; /* seen in a resync bitmap since the last resync has ended */
	uint64_t
	    recorded; /* by a verify whose regions this daemon does not know; they may be among `located` */
	bool is_newer_than_run; /* that count has risen during this daemon's verify */
	bool bits_are_for_all;	/* the resync bitmaps have been empty since all legs are in sync */
};

void findings_fini(struct findings *findings);
uint64_t findings_count(const struct findings *findings);

/* The window was compared. */
void findings_update(struct findings *findings, struct window window, bool is_faulty);

/* This daemon begins to compare all regions, and has done so. Only a repair can end what another node has found in between. */
void findings_begin(struct findings *findings);
void findings_complete(struct findings *findings, bool has_repaired);

/* Take the count from the superblock. A verify that is running here needs `keep_located`. */
void findings_adopt(struct findings *findings, uint64_t count, bool keep_located);

/* Forget the regions that a resync has overwritten, once it has ended. Until then the other copy may still be needed. */
void findings_drop_resynced(struct findings *findings, const struct context *context);

#endif
