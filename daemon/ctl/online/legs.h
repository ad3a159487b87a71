/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The legs of an active mirror as the daemon knows them, and requests to change them. All failures are complained about. */
#ifndef DAEMON_CTL_LEGS_H
#define DAEMON_CTL_LEGS_H

#include "daemon/ctl/client/leg_status.h"
#include "daemon/ctl/disks/metadata.h"

#define NO_LEG LEGS

/* The refusal of --automatic, with the leg and the mirror's name. */
#define LEG_LEFT_ALONE "leg %u of %s has not failed with an error, so it is left alone"

/* For unchanged(), with the disk and the mirror's name. */
#define LEG_HAS_LEFT "%s is no longer a leg of %s"

/* For unchanged(), with the disk, the leg, the mirror's name and the leg's state. */
#define LEG_IS_IN_USE "%s is leg %u of %s, and is %s"

/* What a command is judged by before it changes anything. */
struct leg_view {
	const struct found_disks *found;
	struct json_object *mirror; /* its status */
	struct legs legs;
};

/* If the command's result holds already, reports that with unchanged(), and returns true. It does not complain. */
typedef bool result_holds_fn(const struct arguments *arguments, const struct leg_view *view);

typedef enum exit_status disks_command_fn(const struct arguments *arguments, const struct found_disks *found);

/* Search the disks, and run the command with them. */
enum exit_status legs_with_disks(const struct arguments *arguments, disks_command_fn *run_fn);

/* The same for a command that writes to a disk, after it has got the reservation. It does neither if its result holds. */
enum exit_status legs_with_reservation(const struct arguments *arguments, const char *path,
				       result_holds_fn *holds_fn, disks_command_fn *run_fn);

/*
 * Asks `holds_fn`, unless the mirror is not active here or the node lacks quorum: its status may then be outdated. If `found` is
 * NULL, the disks are searched.
 */
bool legs_result_holds(const struct arguments *arguments, const struct found_disks *found,
		       result_holds_fn *holds_fn);

/* The leg that the second word names; NULL if there is none, or several. */
const struct leg *leg_named(const struct arguments *arguments, const struct leg_view *view);

/* This node uses the leg without a fault, in sync or rebuilding, and no other leg is about to take its place. */
bool leg_is_staying(const struct leg_view *view, const struct leg *leg);

/* The leg at that path, if leg_is_staying(); otherwise NULL. */
const struct leg *leg_working_at(const struct leg_view *view, const char *path);

/* The second word names a disk that was a leg of this mirror, and is none now. */
bool leg_has_left(const struct arguments *arguments, const struct leg_view *view);

/* Lets leg_has_left() recognize the disk of this leg, which the second word names, even after it is erased or detached. */
void leg_note_departure(const struct arguments *arguments, const struct legs *legs, const struct leg *leg);

/* The legs as they are now. The caller frees the mirror's status with json_object_put(). */
enum exit_status legs_ask(const struct arguments *arguments, const struct found_disks *found,
			  struct legs *ret_legs, struct json_object **ret_mirror);

/* The leg that the administrator names in the second word, `ret_legs->items[*ret_leg]`. */
enum exit_status leg_find(const struct arguments *arguments, const struct found_disks *found,
			  struct legs *ret_legs, unsigned *ret_leg);

/* The newest superblock of the disks in use, with the legs as the daemon has them. It has nothing else if no disk was readable. */
struct superblock legs_superblock(const struct legs *legs);

/* The disk of a leg other than `leg`, which may be NO_LEG, that has all data, and preferably is the source; otherwise NULL. */
const struct labelled_disk *leg_source_for(const char *name, const struct legs *legs, unsigned leg);

/* False if the disk was modified independently of a leg in use. The advice is to wipe it and make it that `leg`. */
bool legs_agree_with(const struct legs *legs, const struct labelled_disk *disk, unsigned leg);

/* scsi_fencing_covers() for each leg in use but `leg`, which may be NO_LEG. */
bool legs_fencing_covers(const struct legs *legs, unsigned leg, const char *path);

/* The daemon answers when the change is done, or was given up. */
enum exit_status leg_request(const struct arguments *arguments, struct leg_change change);

struct leg_change leg_failure(const struct leg *leg);

/* Give the leg this disk. `replaces` is as in struct leg_change. */
enum exit_status leg_build(const struct arguments *arguments, const struct legs *legs, unsigned leg,
			   const struct uuid *disk, leg_set_t replaces);

/* Ask whether all nodes that use the mirror can open the disk. Otherwise a leg change would stall writes, and then fail. */
enum exit_status leg_check_visibility(const struct arguments *arguments, struct disk_name disk,
				      const struct uuid *uuid);

#endif
