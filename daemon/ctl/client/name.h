/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The argument NAME: a name, the path of the mirror's device, or a UUID. */
#ifndef DAEMON_CTL_NAME_H
#define DAEMON_CTL_NAME_H

#include "daemon/ctl/commands.h"

/* What a command's first argument refers to. */
enum name_kind {
	NAME_NONE,     /* no existing mirror */
	NAME_ON_DISKS, /* a mirror that a search finds. A UUID is kept, because the name may be ambiguous */
	NAME_ACTIVE,   /* a mirror of the daemon. A UUID becomes the name */
	NAME_LEGS,     /* the same, and the command also searches for that mirror's disks */
	NAME_WATCHED,  /* as NAME_ACTIVE, or an external table, whose name and UUID can be any text */
	NAME_EXTERNAL, /* only an external table */
};

#define NAME_BYTES 128 /* of a device-mapper device, with the NUL */

#define DEVICE_UUID_PREFIX "mirrorlogd-" /* of a mirror's top device; the mirror's UUID follows */

struct resolved_name {
	char word[NAME_BYTES];
	char uuid[UUID_TEXT_BYTES];
};

/*
 * Replace arguments->words[0] by what the command needs, and set arguments->identity. Both may then point into `storage`.
 * Complains and returns STATUS_USAGE if the word cannot refer to a mirror.
 */
enum exit_status name_resolve(enum name_kind kind, struct arguments *arguments,
			      struct resolved_name *storage);

/* For a word that mirror_name_is_valid() refuses. Returns STATUS_USAGE. */
enum exit_status name_complain_invalid(const char *word);

/* This node has a record or a disk of a mirror with the command's NAME, even if that is not active or has ended. */
bool name_is_known(const struct arguments *arguments);

/* False, with a complaint, if no mirror with this name could be activated. */
bool name_is_usable(const char *name);

/* Warn of devices that keep a mirror with this name from being activated. */
void name_warn_of_clashes(const char *name);

#endif
