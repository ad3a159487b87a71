/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The legs of an active mirror as the daemon knows them, and requests to change them. All failures are complained about. */
#ifndef DAEMON_CTL_LEGS_H
#define DAEMON_CTL_LEGS_H

#include <json-c/json.h>
#include "daemon/ctl/metadata.h"

struct leg {
	unsigned number;
	struct uuid disk;
	enum leg_state state;
	const struct labelled_disk
	    *in_use; /* the disk that the daemon uses; NULL if it is out or not found */
};

typedef enum exit_status disks_command_fn(const struct arguments *arguments, const struct found_disks *found);

/* Search the disks, and run the command with them. */
enum exit_status legs_with_disks(const struct arguments *arguments, disks_command_fn *run_fn);

/* The same for a command that writes to a disk, after it has got the reservation. */
enum exit_status legs_with_reservation(const struct arguments *arguments, const char *path,
				       disks_command_fn *run_fn);

bool leg_has_uuid(const struct labelled_disk *disk, const struct uuid *uuid);

/* Both legs as they are now. The caller frees the mirror's status with json_object_put(). */
enum exit_status legs_ask(const struct arguments *arguments, const struct found_disks *found,
			  struct leg ret_legs[LEGS], struct json_object **ret_mirror);

/* The leg that the administrator names, `ret_legs[*ret_leg]`. */
enum exit_status leg_find(const struct arguments *arguments, const struct found_disks *found,
			  struct leg ret_legs[LEGS], unsigned *ret_leg);

/* The disk of another leg that has all data; otherwise NULL. */
const struct labelled_disk *leg_source_for(const char *name, const struct leg legs[LEGS], unsigned leg);

/* The daemon answers when the change is done, or was given up. */
enum exit_status leg_request(const struct arguments *arguments, unsigned leg, enum leg_state state,
			     const struct uuid *disk);

/* Give the leg this disk. */
enum exit_status leg_build(const struct arguments *arguments, unsigned leg, const struct uuid *disk);

/* Ask whether all nodes that use the mirror can open the disk. Otherwise a leg change would stall writes, and then fail. */
enum exit_status leg_check_visibility(const struct arguments *arguments, struct disk_name disk,
				      const struct uuid *uuid);

/* The label of a disk that joins the mirror says that it is not complete: if the other disk is lost, nobody takes it for
 * a good one. */
struct superblock leg_joining_label(const struct superblock *mirror, uint64_t generation, unsigned leg,
				    const struct uuid *uuid);

/* True if the disk has a write cache, and a device on top of the mirror on this node drops flushes. */
bool leg_would_miss_flushes(dev_t disk, const char *name);

#endif
