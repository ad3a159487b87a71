/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Searches for the mirror's disks, and opens and closes them. A search reads all disks of the host, so the
 * pause between searches grows.
 */
#ifndef DAEMON_CORE_MANAGED_DISCOVERY_SEARCH_H
#define DAEMON_CORE_MANAGED_DISCOVERY_SEARCH_H

#include "daemon/core/managed/metadata/context.h"
#include "daemon/core/managed/metadata/evidence.h"

struct search {
	struct context *context;
	bool running, rescan;
	/*
	 * True if, when the activation last checked, another node confirmed that this node's superblock has
	 * the newest epoch (selection_is_confirmed()).
	 */
	bool was_confirmed;
	leg_set_t found; /* the legs for which search_choose() found a disk, even a rejected one */
	/*
	 * For each leg, the UUID of the disk that the last search was started to find. It is zero if the leg
	 * needed none, or has stopped needing that disk since.
	 */
	struct uuid sought[LEGS];
	uint64_t next_ns, pause_ns;
};

/*
 * Starts a search for the mirror's disks if the next one is due, and then returns true. It looks for `name`,
 * which may be a UUID, or for the mirror's known UUID if `name` is empty.
 */
bool search_start(const struct context *context, const char *name);

/* Call when a search has ended whose result is no longer needed. The caller closes the disks. */
void search_discard(const struct context *context);

/* Makes the next search for disks due now, and resets the growing pause between searches. */
void search_hurry(const struct context *context);
void search_not_after(const struct context *context, uint64_t at_ns);

/* Requests one more search, to read the current sizes of the disks. */
void search_rescan(const struct context *context);
bool search_rescan_is_pending(const struct context *context);

/*
 * Call when the search of an activation has ended. Chooses the superblock and opens the disks. Returns NULL
 * on success, or else the reason, which is freed with the core's current list of effects.
 */
const char *search_choose(const struct context *context, const struct event *event);

/*
 * Call after search_choose() has succeeded. Returns NULL if the open disks suffice for the activation, or
 * else why they do not.
 */
const char *search_conclude(const struct context *context, struct evidence evidence);

/*
 * True if this node is about to start the mirror on its own, on disks that should no longer be used. The
 * record on some node's local disk shows that the mirror has continued without these disks, or that they are
 * left over from `destroy` or `release`.
 */
bool search_is_refuted(const struct context *context);

/*
 * For a mirror in use: starts a search for disks that are missing, have failed, or may have grown.
 * search_ended() takes the result.
 */
bool search_advance(const struct context *context);
void search_ended(const struct context *context, const struct found_disk *found, size_t count);

/*
 * Call after each search for disks. A previous daemon may have left device-mapper devices for the legs. If
 * the disk below one of them no longer has that leg's superblock, this rejects the disk as overwritten. It
 * must not count as merely missing, because the kernel still reads from it.
 */
void search_check_inherited(const struct context *context, const struct event *event);

/* True if the leg needs a disk that is not open. */
bool search_disk_is_missing(const struct context *context, unsigned leg);

/*
 * True if the leg's disk is not open, but it is too early to call it missing, because the first search for it
 * has not ended. The next search counts as the first again after search_hurry(), and after a search that has
 * found a missing disk fit for use.
 */
bool search_is_first(const struct context *context, unsigned leg);

/*
 * True if a search for disks is running, or if the leg's disk is not open and the first search for it is
 * still to come (search_is_first()).
 */
bool search_is_pending(const struct context *context, unsigned leg);

void search_close_unneeded(const struct context *context);
void search_close_broken(const struct context *context);
void search_close_rejected(const struct context *context);
void search_close_all(const struct context *context);

void search_check_waits(const struct context *context);

#endif
