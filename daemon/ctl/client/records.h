/* SPDX-License-Identifier: GPL-2.0-or-later */
/* This node's records of mirrors (protocol/RECORDS), with or without a daemon. */
#ifndef DAEMON_CTL_RECORDS_H
#define DAEMON_CTL_RECORDS_H

#include <limits.h>

#include "daemon/ctl/commands.h"
#include "protocol/namesake.h"

/* The state directory. */
void records_find_dir(const struct arguments *arguments, char ret_dir[PATH_MAX]);

/* Keeps the remaining disks of a destroyed or released mirror from starting by themselves. A failure is only a warning. */
void records_note_end(const struct arguments *arguments, const struct uuid *mirror);

/* Lets the mirror start under the name that a command has given it. After a failure it may need an activation by its UUID. */
void records_note_name(const struct arguments *arguments, const struct uuid *mirror, const char *name);

/* This node has used that mirror, or has heard of its use from a node of its cluster. */
bool records_know_use(const struct arguments *arguments, const struct uuid *mirror);

/* Returns true if a record conflicts with that mirror, whose `record` is ignored. */
bool records_find_conflict(const struct arguments *arguments, struct namesake found,
			   struct node_record *ret_other);

enum known_name {
	KNOWN_NEVER,
	KNOWN_ENDED, /* each such mirror was destroyed or released, or a command has begun to do that */
	KNOWN_EXISTING,
};

/* What the records say of the mirrors with this name or UUID. */
enum known_name records_look_up(const struct arguments *arguments, const char *name);

#endif
