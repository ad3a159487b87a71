/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Lets only one of several simultaneous `create` commands write to their disks, without a daemon.
 *
 * The commands compete on their first disk, with Lamport's splitter: each writes its ticket to the block ARRIVED, checks that
 * ENTERED is unchanged, writes the ticket there too, and has the turn if ARRIVED still has its ticket. At most one gets that far,
 * and it notes so in WORKING. The new superblock area replaces all three. The others wait for that, and begin their checks again.
 * If nobody has got the turn, or its holder has crashed, they try again after a timeout (protocol/model/turn.pml).
 */
#ifndef DAEMON_CTL_TURN_H
#define DAEMON_CTL_TURN_H

#include "daemon/ctl/commands.h"
#include "daemon/ctl/disks/disk.h"

#define TURN_TITLE "mirrorlogd turn "

enum turn_block { TURN_ARRIVED, TURN_ENTERED, TURN_WORKING, TURN_BLOCKS };

struct turn_ticket {
	uint64_t owner;	 /* the same for all commands of one boot for one name, which exclude each other */
	uint64_t number; /* random; 0: no ticket */
};

struct turn_state {
	struct turn_ticket tickets[TURN_BLOCKS];
	struct uuid mirror; /* of the disk's superblock; zero: none */
};

struct turn {
	const char *path; /* of the first disk; borrowed */
	struct turn_ticket own;
	struct turn_state found; /* by turn_await() */
	uint64_t abandoned;	 /* the number of a ticket in WORKING that has timed out */
	bool is_lost;		 /* another command has interfered since turn_await() */
};

/* Excludes the other commands of this node for that name. Complains if it fails. */
bool turn_init(struct turn *turn, const struct arguments *arguments, const char *path);

/* Returns when no other command is at work. It writes nothing. */
void turn_await(struct turn *turn);

/* Sets and returns `is_lost`. What was read since turn_await() may then be half-written. NULL is never lost. */
bool turn_is_lost(struct turn *turn);

/* Returns false after a complaint, or with `is_lost`. */
bool turn_take(struct turn *turn, const struct disk *disk);

/* Like metadata_clear_label(), but keeps the tickets. */
bool turn_clear_label(const struct disk *disk);

#endif
