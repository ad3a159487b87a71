/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The mirrors that a daemon of this boot has in use, or had when it ended.
 *
 * A daemon that ends while it activates or deactivates a mirror leaves a header that says "in use", and perhaps no device. The
 * next one learns of that mirror here. Files of the run directory, "open.UUID.NAME", are all there is to it. Each holds
 * the daemon's heartbeat receipts, which the next one needs to notice a disk that was rolled back meanwhile, and its service note.
 */
#ifndef DAEMON_PORT_OPEN_MIRRORS_H
#define DAEMON_PORT_OPEN_MIRRORS_H

#include <stddef.h>

#include "daemon/core/core.h"

struct open_mirror {
	struct uuid id;
	char name[MIRROR_NAME_BYTES];
	struct heartbeat_receipt receipts[LEGS]; /* zero: none */
	uint64_t generation;			 /* likewise */
	struct service_note service;		 /* likewise */
};

void open_mirror_note(const char *run_dir, const struct open_mirror *mirror);
void open_mirror_forget(const char *run_dir, const struct open_mirror *mirror);

/* Leave the file "handover.UUID" for the next daemon; see core_hand_over(). */
void open_mirror_hand_over(const char *run_dir, const struct uuid *id, struct handover_note note);

/* Returns true if that file was there, and is gone now. Only then `ret_note` has its content; the caller frees it in any case. */
bool open_mirror_take_over(const char *run_dir, const struct uuid *id, struct bytes_writer *ret_note);

/* Returns how many there are; the caller frees *ret_mirrors with free(3). Logs which files make no sense. */
size_t open_mirrors_read(const char *run_dir, struct open_mirror **ret_mirrors);
bool open_mirrors_exist(const char *run_dir);

#endif
