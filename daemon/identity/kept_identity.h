/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A mirror belongs to the node ID and machine ID that activated it: they own its slot, its heartbeats and the receipts in the run
 * directory. So a daemon that inherits mirrors keeps both IDs, whatever corosync and /etc/machine-id say now.
 */
#ifndef DAEMON_IDENTITY_KEPT_IDENTITY_H
#define DAEMON_IDENTITY_KEPT_IDENTITY_H

#include "daemon/core/managed/core.h"

/*
 * Replace the IDs in `config` if there are mirrors to inherit, and otherwise store them for the next daemon. Returns 0, or -EBUSY
 * if --cluster=none cannot have the node ID of those mirrors.
 */
int kept_identity_apply(const char *run_dir, struct core_config *config);

/* EFFECT_REMEMBER_OWNER. The next daemon gets the owners together with the IDs. */
void kept_identity_note_owner(const char *run_dir, node_id_t node, struct id_owner owner);

#endif
