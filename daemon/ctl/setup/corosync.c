/* SPDX-License-Identifier: GPL-2.0-or-later */
/* check-setup: corosync's node list and quorum. Unlike a call to libcmap, its command can be given up when corosync hangs. */
#include <stdlib.h>
#include <string.h>

#include "daemon/ctl/client/members.h"
#include "daemon/ctl/setup/query.h"
#include "daemon/ctl/setup/setup.h"

/* The lines are "KEY (TYPE) = VALUE". NULL if the key is missing. */
static const char *text_of(struct report *report, const char *keys, const char *key)
{
	const char *type = line_after_prefix(keys, report_format(report, "%s (", key));
	const char *value = type != NULL ? after_prefix(type + strcspn(type, ")\n"), ") = ") : NULL;

	return value != NULL ? report_format(report, "%.*s", (int)strcspn(value, "\n"), value) : NULL;
}

static uint32_t number_of(struct report *report, const char *keys, const char *key)
{
	const char *text = text_of(report, keys, key);

	return text != NULL ? (uint32_t)strtoul(text, NULL, 10) : 0;
}

static void check_node_id(struct setup *setup, struct setup_node node)
{
	uint32_t highest = SLOTS_MAX;

	FOR_FOUND_MIRRORS (mirror, &setup->found)
		if (mirror->current->label.slots < highest)
			highest = mirror->current->label.slots;
	if (node.id != NODE_NONE && node.id <= highest)
		return;
	report_add(setup->report,
		   (struct finding){
		       .code = "node-id",
		       .severity = HEALTH_WARNING,
		       .subject = node.name,
		       .text = report_format(setup->report,
					     "%s has the node ID %u, but only 1 to %u can use all mirrors",
					     node.name, node.id, highest),
		       .consequence = "that node cannot take over",
		       .help = "give it another nodeid; see \"Replacing a node\" in mirrorlog(7)",
		   });
}

static void read_nodes(struct setup *setup, const char *keys)
{
	struct report *report = setup->report;
	uint32_t own_position = number_of(report, keys, "nodelist.local_node_pos");

	for (unsigned position = 0; position < NODE_LIST_MAX; position++) {
		struct setup_node node = {
		    .id = number_of(report, keys, report_format(report, "nodelist.node.%u.nodeid", position)),
		    .name = text_of(report, keys, report_format(report, "nodelist.node.%u.name", position)),
		};

		if (node.name == NULL)
			node.name = text_of(report, keys,
					    report_format(report, "nodelist.node.%u.ring0_addr", position));
		if (node.name == NULL)
			continue;
		if (position == own_position)
			setup->own = node;
		else
			setup->peers[setup->peer_count++] = node;
		check_node_id(setup, node);
	}
}

static void check_quorum(struct setup *setup, const char *keys)
{
	if (setup->peer_count != 1 || text_of(setup->report, keys, "quorum.device.model") != NULL)
		return;
	setup->has_two_node = number_of(setup->report, keys, "quorum.two_node") != 0;
	if (setup->has_two_node)
		return;
	report_add(setup->report,
		   (struct finding){
		       .code = "quorum",
		       .severity = HEALTH_WARNING,
		       .subject = "two_node",
		       .text = "the cluster has two nodes, but neither two_node nor a quorum device",
		       .consequence = "the loss of one node can leave the other without quorum, unable to "
				      "fence or to fail a disk",
		       .help = "see \"Quorum\" in mirrorlog-sites(7)",
		   });
}

/* `own` and `other` are entries of `node_options`. */
static void compare_member(struct report *report, struct json_object *own, struct json_object *other)
{
	const char *node = report_format(report, "%u", (unsigned)member_number(other, "node"));
	struct json_object *here = member(own, "listed_nodes"), *there = member(other, "listed_nodes");

	if (!json_object_equal(here, there))
		report_add(report,
			   (struct finding){
			       .code = "node-list",
			       .severity = HEALTH_WARNING,
			       .subject = node,
			       .text = report_format(report,
						     "corosync's node list is %s here, but %s on node %s",
						     json_object_to_json_string(here),
						     json_object_to_json_string(there), node),
			       .consequence = "a node cannot fence one that it does not list, and may start "
					      "a mirror without asking it",
			       .help = "copy the same corosync.conf to all nodes, then: corosync-cfgtool -R",
			   });
	if (member_flag(other, "same_machine_id"))
		report_add(
		    report,
		    (struct finding){
			.code = "machine-id",
			.severity = HEALTH_WARNING,
			.subject = node,
			.text = report_format(report, "node %s has the same machine ID as this one", node),
			.consequence = "if their node IDs change, one is taken for a new boot of the other",
			.help = "on the clone, deactivate all mirrors, then: rm -f /etc/machine-id "
				"/var/lib/dbus/machine-id; systemd-machine-id-setup; reboot",
		    });
}

void check_corosync(struct setup *setup)
{
	struct query keys = QUERY("corosync-cmapctl", "nodelist.", "quorum.");
	struct json_object *members = member(setup->status, "node_options"); /* this node is the first */

	for (size_t i = 1; i < array_count(members); i++)
		compare_member(setup->report, json_object_array_get_idx(members, 0),
			       json_object_array_get_idx(members, i));
	if (keys.status == 0) {
		read_nodes(setup, keys.output);
		check_quorum(setup, keys.output);
	}
	if (setup->own.name == NULL)
		report_unchecked(setup->report, "corosync",
				 "quorum, and the fencing of each node, need a running corosync: %s",
				 keys.why);
	query_free(&keys);
}
