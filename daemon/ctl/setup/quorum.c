/* SPDX-License-Identifier: GPL-2.0-or-later */
/* check-setup: whether quorum survives the loss of a node or a site, and goes to one side only. votequorum has the numbers. */
#include <stdlib.h>
#include <string.h>

#include "daemon/ctl/setup/corosync.h"
#include "daemon/ctl/setup/query.h"

#define HELP		 "see \"Quorum\" in mirrorlog-sites(7)"
#define LOSS_CONSEQUENCE "the loss of one node can leave the rest unable to fence or to fail a disk"

#define SYNC_TIMEOUT_DEFAULT_MS 30000

struct votes {
	unsigned long expected, needed;
};

static unsigned long number_after(const char *text, const char *label)
{
	const char *number = line_after_prefix(text, label);

	return number != NULL ? strtoul(number, NULL, 10) : 0;
}

/* The line of this node shows "A,V" while the device is alive and votes. */
static void check_device(struct setup *setup, char *status)
{
	setup->quorum_device_sync_s = corosync_number(setup, "quorum.device.sync_timeout",
						      SYNC_TIMEOUT_DEFAULT_MS) /
				      1000;
	FOR_LINES (line, status)
		if (strstr(line, "(local)") != NULL && strstr(line, " A,V,") != NULL)
			return;
	report_add("quorum", HEALTH_WARNING, "device", "the quorum device does not vote for this node",
		   "the loss of one node or site can leave the others without quorum",
		   "systemctl enable --now corosync-qdevice. If it runs: corosync-qdevice-tool -s");
}

/* With last_man_standing, votequorum lowers the number itself. Returns false if there is a finding. */
static bool check_expected(struct setup *setup, struct votes votes)
{
	unsigned long all = 0;

	FOR_NODES (node, setup)
		all += node->votes;
	if (corosync_number(setup, "quorum.expected_votes", UINT32_MAX) >= all &&
	    (votes.expected >= all || corosync_number(setup, "quorum.last_man_standing", 0) != 0))
		return true;
	report_add("quorum", HEALTH_CRITICAL, "expected_votes",
		   report_format("the nodes have %lu votes, but expected_votes is lower", all),
		   "two parts of the cluster can have quorum at once, and fence each other",
		   "remove expected_votes from corosync.conf, then: corosync-cfgtool -R");
	return false;
}

static void check_node(struct setup *setup, const struct setup_node *node, struct votes votes)
{
	if (setup->has_two_node || votes.expected >= votes.needed + node->votes)
		return;
	if (setup->node_count == 2)
		report_add("quorum", HEALTH_WARNING, "two_node",
			   "the cluster has two nodes, but neither two_node nor the vote of a quorum device",
			   LOSS_CONSEQUENCE, HELP);
	else
		report_add("quorum", HEALTH_WARNING, node->name,
			   report_format("the others have too few votes for quorum without %s", node->name),
			   LOSS_CONSEQUENCE, HELP);
}

/* --- sites --- */

static const uint32_t *settings_of(const struct found_mirror *mirror)
{
	return mirror->current->label.upkeep.settings.values;
}

static bool has_site(const struct found_mirror *mirror, uint32_t nodes)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (settings_of(mirror)[SETTING_LEG0_NODES + leg] == nodes)
			return true;
	return false;
}

static uint32_t tie_site(const struct found_mirror *mirror)
{
	uint32_t leg = settings_of(mirror)[SETTING_TIE_LEG];

	return leg != 0 && leg <= LEGS ? settings_of(mirror)[SETTING_LEG0_NODES + leg - 1] : 0;
}

static void report_sites(const struct found_mirror *mirror, const char *text)
{
	report_add("sites", HEALTH_WARNING, mirror->word, report_format("%s %s", mirror->word, text),
		   "when a site or the link between them is lost, the mirror can stop at both",
		   "see TWO NODES AND TWO SITES in mirrorlog-sites(7)");
}

static void check_site(struct setup *setup, const struct found_mirror *mirror, uint32_t site,
		       struct votes votes)
{
	const struct found_mirror *first = setup->found.mirrors;
	const char *mode = corosync_text(setup, "quorum.device.heuristics.mode");
	unsigned long lost = 0;

	FOR_NODES (node, setup)
		lost += node->id != NODE_NONE && node->id <= SLOTS_MAX && (site >> (node->id - 1) & 1) != 0
			    ? node->votes
			    : 0;
	if (setup->has_two_node || votes.expected < votes.needed + lost)
		report_sites(mirror, "has sites, but no quorum device outweighs the loss of one");
	else if (*corosync_text(setup, "quorum.device.model") != '\0' &&
		 (strstr(setup->corosync_keys, "check-site") == NULL ||
		  (strcmp(mode, "sync") != 0 && strcmp(mode, "on") != 0)))
		report_sites(mirror, "has sites, but the quorum device lacks the heuristic check-site");
	else if (!has_site(first, site) || tie_site(first) != tie_site(mirror))
		report_sites(mirror, report_format("and %s differ in their sites or --tie-leg", first->word));
}

static void check_mirror(struct setup *setup, const struct found_mirror *mirror, struct votes votes)
{
	const uint32_t *settings = settings_of(mirror);
	bool has_sites = false;

	for (const uint32_t *site = settings + SETTING_LEG0_NODES;
	     site < settings + SETTING_LEG0_NODES + LEGS; site++) {
		has_sites = has_sites || *site != 0;
		if (*site != 0)
			check_site(setup, mirror, *site, votes);
	}
	if (!has_sites && strstr(setup->corosync_keys, "check-site") != NULL)
		report_sites(mirror, "has no sites, so the heuristic check-site ignores it");
}

void check_quorum(struct setup *setup)
{
	struct query status;
	struct votes votes;

	if (setup->node_count < 2)
		return;
	status = QUERY("corosync-quorumtool", "-s", "-i");
	votes = (struct votes){number_after(status.output, "Expected votes:"),
			       number_after(status.output, "Quorum:")};
	if (votes.needed == 0)
		report_gap(GAP_NO_ANSWER, "quorum",
			   report_format("votequorum does not answer: %s", status.why));
	else if (*corosync_text(setup, "quorum.device.model") != '\0')
		check_device(setup, status.output);
	query_free(&status);
	if (votes.needed == 0 || !check_expected(setup, votes))
		return;
	FOR_NODES (node, setup)
		check_node(setup, node, votes);
	FOR_FOUND_MIRRORS (mirror, &setup->found)
		check_mirror(setup, mirror, votes);
}
