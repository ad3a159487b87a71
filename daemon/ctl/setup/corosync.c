/* SPDX-License-Identifier: GPL-2.0-or-later */
/* check-setup: corosync's node list and quorum. Unlike a call to libcmap, its command can be given up when corosync hangs. */
#include <stdlib.h>
#include <string.h>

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
	report_add(
	    setup->report,
	    (struct finding){
		.code = "node-id",
		.severity = HEALTH_WARNING,
		.subject = node.name,
		.text = report_format(setup->report,
				      "%s has the node ID %u, but only 1 to %u can use all mirrors",
				      node.name, node.id, highest),
		.consequence = "that node cannot take over",
		.help =
		    "change its nodeid in corosync.conf, and restart corosync and the daemon on all nodes",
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

void check_corosync(struct setup *setup)
{
	struct query keys = QUERY("corosync-cmapctl", "nodelist.", "quorum.");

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
