/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Searches for the mirror's disks, and opens and closes them. A search reads all disks of the host, so it backs off. */
#ifndef DAEMON_CORE_MANAGED_METADATA_SEARCH_H
#define DAEMON_CORE_MANAGED_METADATA_SEARCH_H

#include "daemon/core/managed/metadata/context.h"
#include "daemon/core/managed/metadata/evidence.h"

struct search {
	struct context *context;
	bool running, rescan;
	bool was_confirmed; /* selection_is_confirmed(), before the disks were chosen */
	leg_set_t found;    /* the members for which search_choose() had a disk, perhaps a rejected one */
	struct uuid sought[LEGS]; /* the disks that have been needed since the last search began */
	uint64_t next_ns, pause_ns;
};

/* Search by `name`, which may be a UUID, or by the mirror's known UUID if that is empty, when the next search is due. */
bool search_start(const struct context *context, const char *name);

/* A search has ended whose result is no longer needed. The caller closes the disks. */
void search_discard(const struct context *context);

/* Something has changed, so the next search is due now. */
void search_hurry(const struct context *context);
void search_not_after(const struct context *context, uint64_t at_ns);

/* Search once more, to read the sizes of the disks. */
void search_rescan(const struct context *context);
bool search_rescan_is_pending(const struct context *context);

/*
 * A search for an activation has ended. Choose the superblock and open the disks. Returns NULL, or why not; that text lives as
 * long as the effects of this step.
 */
const char *search_choose(const struct context *context, const struct event *event);

/* After that has succeeded: NULL, or why the open disks do not suffice. */
const char *search_conclude(const struct context *context, struct evidence evidence);

/* A node record shows that this node would start the mirror on former disks, or on its remains. */
bool search_is_refuted(const struct context *context);

/* For a mirror in use: search for disks that are missing, have failed, or may have grown. */
bool search_advance(const struct context *context);
void search_ended(const struct context *context, const struct found_disk *found, size_t count);

/* Call after either. A disk that has lost its superblock is not merely missing if the kernel reads from it: it is rejected. */
void search_check_inherited(const struct context *context, const struct event *event);

/* The leg needs a disk that is not open. */
bool search_disk_is_missing(const struct context *context, unsigned leg);

/* The leg's disk is not open, and no search has ended since the last change. */
bool search_is_first(const struct context *context, unsigned leg);

/* That, or any search runs. */
bool search_is_pending(const struct context *context, unsigned leg);

void search_close_unneeded(const struct context *context);
void search_close_broken(const struct context *context);
void search_close_rejected(const struct context *context);
void search_close_all(const struct context *context);

void search_check_waits(const struct context *context);

#endif
