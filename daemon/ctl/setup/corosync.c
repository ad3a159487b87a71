/* SPDX-License-Identifier: GPL-2.0-or-later */
/* check-setup: corosync's node list. Unlike a call to libcmap, its command can be given up when corosync hangs. */
#include "daemon/ctl/setup/corosync.h"

#include <stdlib.h>
#include <string.h>

#include "daemon/ctl/client/members.h"
#include "daemon/ctl/setup/query.h"

/* The lines are "KEY (TYPE) = VALUE". */
const char *corosync_text(struct setup *setup, const char *key)
{
	const char *type = line_after_prefix(setup->corosync_keys, report_format("%s (", key));
	const char *value = type != NULL ? after_prefix(type + strcspn(type, ")\n"), ") = ") : NULL;

	return value != NULL ? report_format("%.*s", (int)strcspn(value, "\n"), value) : "";
}

uint32_t corosync_number(struct setup *setup, const char *key, uint32_t fallback)
{
	const char *text = corosync_text(setup, key);

	return *text != '\0' ? (uint32_t)strtoul(text, NULL, 10) : fallback;
}

static void check_node_id(struct setup *setup, struct setup_node node)
{
	uint32_t highest = SLOTS_MAX;

	FOR_FOUND_MIRRORS (mirror, &setup->found)
		if (mirror->current->label.slots < highest)
			highest = mirror->current->label.slots;
	if (node.id != NODE_NONE && node.id <= highest)
		return;
	report_add("node-id", HEALTH_WARNING, node.name,
		   report_format("%s has the node ID %u, but only 1 to %u can use all mirrors", node.name,
				 node.id, highest),
		   "that node cannot take over",
		   "give it another nodeid; see \"Replacing a node\" in mirrorlog(7)");
}

static void read_node(struct setup *setup, unsigned position)
{
	struct setup_node node = {
	    .id = corosync_number(setup, report_format("nodelist.node.%u.nodeid", position), NODE_NONE),
	    .name = corosync_text(setup, report_format("nodelist.node.%u.name", position)),
	    .votes = corosync_number(setup, report_format("nodelist.node.%u.quorum_votes", position), 1),
	};

	if (*node.name == '\0')
		node.name = corosync_text(setup, report_format("nodelist.node.%u.ring0_addr", position));
	if (*node.name == '\0')
		return;
	node.pacemaker_name = node.name;
	if (position == corosync_number(setup, "nodelist.local_node_pos", 0))
		setup->own = &setup->nodes[setup->node_count];
	setup->nodes[setup->node_count++] = node;
	check_node_id(setup, node);
}

/* `own` and `other` are entries of `node_options`. */
static void compare_member(struct json_object *own, struct json_object *other)
{
	const char *node = report_format("%u", (unsigned)member_number(other, "node"));
	struct json_object *here = member(own, "listed_nodes"), *there = member(other, "listed_nodes");

	if (!json_object_equal(here, there))
		report_add(
		    "node-list", HEALTH_WARNING, node,
		    report_format("corosync's node list is %s here, but %s on node %s",
				  json_object_to_json_string(here), json_object_to_json_string(there), node),
		    "a node cannot fence one that it does not list, and may start a mirror without asking it",
		    "copy the same corosync.conf to all nodes, then: corosync-cfgtool -R");
	if (member_flag(other, "same_machine_id"))
		report_add("machine-id", HEALTH_WARNING, node,
			   report_format("node %s has the same machine ID as this one", node),
			   "if their node IDs change, one is taken for a new boot of the other",
			   "on the clone, deactivate all mirrors, then: rm -f /etc/machine-id "
			   "/var/lib/dbus/machine-id; systemd-machine-id-setup; reboot");
}

void check_corosync(struct setup *setup)
{
	struct query keys = QUERY("corosync-cmapctl", "nodelist.", "quorum.", "runtime.config.totem.",
				  "totem.");
	struct json_object *members = member(setup->status, "node_options"); /* this node is the first */

	for (size_t i = 1; i < array_count(members); i++)
		compare_member(json_object_array_get_idx(members, 0), json_object_array_get_idx(members, i));
	setup->corosync_keys = keys.output;
	keys.output = NULL;
	for (unsigned position = 0; keys.status == 0 && position < NODE_LIST_MAX; position++)
		read_node(setup, position);
	setup->has_two_node = setup->node_count == 2 && corosync_number(setup, "quorum.two_node", 0) != 0 &&
			      *corosync_text(setup, "quorum.device.model") == '\0';
	if (setup->own == NULL)
		report_gap(keys.status > 0 ? GAP_STOPPED : GAP_NO_ANSWER, "corosync",
			   report_format("quorum, fencing and resources need a running corosync: %s",
					 keys.why));
	else if (strstr(corosync_text(setup, "totem.crypto_cipher"), "aes") == NULL &&
		 strcmp(corosync_text(setup, "totem.secauth"), "on") != 0)
		report_unchecked("corosync", "whether its network is private, since it does not encrypt");
	query_free(&keys);
}
