/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What this node's commands have done to disks. A disk that was erased or detached no longer shows that it belonged to a mirror,
 * so only this history tells a repeated command from one with a mistyped disk or name. It never permits a write: if an entry is
 * lost, the repeated command fails.
 */
#ifndef DAEMON_CTL_DISKS_HISTORY_H
#define DAEMON_CTL_DISKS_HISTORY_H

#include "daemon/ctl/disks/inventory.h"

enum history_event {
	HISTORY_CREATED,
	HISTORY_LEFT,
	HISTORY_ERASED,
	HISTORY_RELEASED,
	HISTORY_DESTROYED,
	HISTORY_RENAMED,
	HISTORY_EVENTS
};

struct history_entry {
	enum history_event event;
	struct uuid mirror, disk;
	uint64_t size_bytes; /* of the mirror at that time */
	bool is_shared;
	bool was_spare; /* the disk was no leg */
};

/* `word` is the path or WWID of the disk with that UUID. `mirror` has the name from before the event. */
void history_note(const struct arguments *arguments, enum history_event event,
		  const struct superblock *mirror, const struct uuid *disk, const char *word);

/* history_note() for a disk that a search has found. It is noted under its path, and under `word` unless that is NULL. */
void history_note_found(const struct arguments *arguments, enum history_event event,
			const struct labelled_disk *disk, const char *word);

/* The last entry for a disk, which `word` gives by path, WWID or UUID. `mirror` is a name or a UUID. False if there is none. */
bool history_of_disk(const struct arguments *arguments, const char *mirror, const char *word,
		     struct history_entry *ret_entry);

/* The last entry with that event for the mirror with this name or UUID. False if there is none. */
bool history_of_event(const struct arguments *arguments, const char *mirror, enum history_event event,
		      struct history_entry *ret_entry);

/*
 * For the NAME and DISK of a command: the event by which this node has taken the disk's superblock away, if the search confirms
 * that it is gone. Otherwise HISTORY_EVENTS.
 */
enum history_event history_of_cleared_disk(const struct arguments *arguments,
					   const struct found_disks *found);

#endif
