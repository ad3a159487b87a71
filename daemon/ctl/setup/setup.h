/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What check-setup knows of this node, and its subjects. Each subject has a file. */
#ifndef DAEMON_CTL_SETUP_SETUP_H
#define DAEMON_CTL_SETUP_SETUP_H

#include "daemon/ctl/disks/inventory.h"
#include "daemon/ctl/setup/report.h"
#include "daemon/ctl/setup/xml.h"
#include "daemon/options.h"
#include "daemon/port/cluster/node_list.h"

#define ACCEPT_VARIABLE "MIRRORLOGD_ACCEPT"

#define UNFENCED_CONSEQUENCE                                                                                 \
	"after a node has failed, resync waits for an administrator, and so do all writes if a disk fails "  \
	"too"
#define FALSE_DEATH_CONSEQUENCE                                                                              \
	"a node that is only cut off counts as dead while it still writes, which corrupts data"

struct setup_node {
	node_id_t id;
	const char *name;
};

/* Texts belong to the report or the status. */
struct setup {
	struct report *report;
	struct json_object *status; /* of the daemon; NULL: it does not answer */
	struct found_disks found;
	bool has_all_disks; /* each one has answered the search */

	/* From check_options(): those of the running daemon, or else of its next start. A timeout of 0 means never. */
	bool has_options, is_alone;
	enum fencing fencing;
	const char *fence_program;
	uint64_t hang_timeout_s, fence_timeout_s;

	/* From check_corosync(). Without a node list, `own.name` is NULL. */
	struct setup_node own, peers[NODE_LIST_MAX];
	size_t peer_count;
	bool has_two_node;

	/* From check_pacemaker(). If it is unknown whether Pacemaker runs, neither is set. */
	xmlNode *cib;
	bool lacks_pacemaker;

	/* From check_lvm(): for the name of each mirror, an array with the names of its volume groups. */
	struct json_object *volume_groups;
};

#define FOR_PEERS(peer, setup)                                                                               \
	for (const struct setup_node *(peer) = (setup)->peers;                                               \
	     (peer) < (setup)->peers + (setup)->peer_count; (peer)++)

typedef void setup_check_fn(struct setup *setup);

setup_check_fn check_options, check_kernel, check_queueing, check_start_after, check_notifications;

/* Only in a cluster. */
setup_check_fn check_corosync, check_fencing, check_pacemaker, check_dlm, check_fence_program, check_lvm,
    check_resources;

#endif
