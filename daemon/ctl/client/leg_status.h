/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The legs in the daemon's status of a mirror. No other file knows their JSON keys. What the daemon omits is empty or 0. */
#ifndef DAEMON_CTL_LEG_STATUS_H
#define DAEMON_CTL_LEG_STATUS_H

#include <json-c/json.h>

#include "protocol/leg_word.h"

#define LEG_TEXT_BYTES 1024 /* a path or a WWID, even if the daemon has escaped each byte */

struct labelled_disk;

struct leg {
	unsigned number, index;
	struct uuid disk;     /* zero: it has none */
	struct leg_word word; /* for advice */
	enum leg_state state;
	bool is_source, is_slow, lags, failed_by_error;
	leg_set_t replaces;
	uint64_t odd_regions, odd_bytes, unreadable_bytes, heartbeat_ms;
	char device[LEG_TEXT_BYTES]; /* empty if it is gone, or the daemon was started after the leg failed */
	char device_number[32];	     /* "8:16", while the daemon has it open */
	char wwid[LEG_TEXT_BYTES];
	char last_name[LEG_TEXT_BYTES / 2]; /* in place of the device */
	char fault[24];			    /* of a leg that is not out, such as "hung"; empty: none */

	/* Set by commands that search the disks: the one that the daemon uses. NULL if it is out or not found. */
	const struct labelled_disk *in_use;
};

/* Everything here goes by the numbers of legs, unless it is called an index. */
struct legs {
	struct leg items[LEGS];
	unsigned count;
};

/* NULL and an external log have no legs. */
struct legs legs_decode(struct json_object *mirror);

leg_set_t legs_in_state(const struct legs *legs, enum leg_state state);
leg_set_t legs_missing(const struct legs *legs); /* on this node, and not out */
leg_set_t legs_in_sync(const struct legs *legs); /* good, and without a fault on this node */

/* The legs that have a fault, or are out although they have a disk. A rebuild is no failure. */
leg_set_t legs_failed(const struct legs *legs);

/* The leg, in whatever state, that was added to replace this one; NULL if there is none. */
const struct leg *legs_replacement_of(const struct legs *legs, unsigned number);

/* NULL if the status has none, as before a superblock is read. */
const struct leg *legs_source(const struct legs *legs);

/* --- for callers that need only one fact --- */

size_t count_legs(struct json_object *mirror);
bool has_leg_out(struct json_object *mirror);
bool can_be_verified(struct json_object *mirror); /* two legs are in sync */

/* For "could read %s": "neither leg" or "no leg". */
const char *no_leg_text(struct json_object *mirror);

#endif
