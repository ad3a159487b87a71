/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/diagnosis/start_forecast.h"

#include <stdio.h>

#include "daemon/core/managed/metadata/evidence.h"

/*
 * The status texts for each obstacle that would keep the mirror from starting by itself while a disk is
 * missing (--start-after). The list of the nodes concerned is appended to `text`. If `help_end` is set, the
 * advice consists of `help`, the mirror's name and `help_end`.
 */
static const struct wording {
	const char *name, *text, *help, *help_end;
} WORDINGS[] = {
    [OBSTACLE_NONE] = {"none", "", "", NULL},
    [OBSTACLE_OFF] = {"off", "--start-after is off", "mirrorlogctl set ", " --start-after 30s"},
    [OBSTACLE_LEGS] = {"legs", "fewer than two legs are known to have all data", "mirrorlogctl status ", ""},
    [OBSTACLE_NO_ANSWER] =
	{"no-answer", "there is no answer from ",
	 "run mirrorlogd on every node in corosync.conf, or remove a retired node from that file", NULL},
    [OBSTACLE_NO_RECORD] = {"no-record", "there is no current record on ", "there: mirrorlogctl activate ",
			    ""},
    [OBSTACLE_RECORD_BEHIND] = {"record-behind", "the record may be behind on ",
				"there, check that the state directory is writable: mirrorlogctl status",
				NULL},
};

struct verdict {
	enum start_obstacle obstacle;
	node_set_t nodes;
};

const char *start_obstacle_name(enum start_obstacle obstacle)
{
	return WORDINGS[obstacle].name;
}

static struct verdict judge_survivors(const struct context *context, leg_set_t survivors)
{
	struct evidence evidence = evidence_judge(context, survivors, true);

	switch (evidence.kind) {
	case EVIDENCE_CURRENT: return (struct verdict){OBSTACLE_NONE, 0};
	case EVIDENCE_OUTSIDER: return (struct verdict){OBSTACLE_RECORD_BEHIND, node_bit(context->node)};
	case EVIDENCE_NO_ANSWER: return (struct verdict){OBSTACLE_NO_ANSWER, evidence.nodes};
	case EVIDENCE_NO_RECORD: return (struct verdict){OBSTACLE_NO_RECORD, evidence.nodes};
	case EVIDENCE_INCOMPLETE: return (struct verdict){OBSTACLE_RECORD_BEHIND, evidence.nodes};
	default: return (struct verdict){OBSTACLE_LEGS, 0};
	}
}

static struct verdict judge(const struct context *context)
{
	const leg_set_t all = evidence_legs(context);
	struct verdict verdict = {leg_set_count(all) < 2 ? OBSTACLE_LEGS : OBSTACLE_NONE, 0};

	if (context->superblock.upkeep.settings.values[SETTING_START_AFTER] == 0)
		return (struct verdict){OBSTACLE_OFF, 0};
	for (leg_set_t legs = all; legs != 0 && verdict.obstacle == OBSTACLE_NONE; legs &= legs - 1)
		verdict = judge_survivors(context, all & ~leg_bit(leg_set_first(legs)));
	return verdict;
}

void start_forecast(const struct context *context, struct status_forecast *ret_forecast)
{
	const struct verdict verdict = judge(context);
	const struct wording *wording = &WORDINGS[verdict.obstacle];
	bool has_name = wording->help_end != NULL;

	*ret_forecast = (struct status_forecast){.obstacle = verdict.obstacle};
	NODE_FOREACH (node, verdict.nodes)
		ret_forecast->nodes[ret_forecast->node_count++] = node;
	(void)snprintf(ret_forecast->text, sizeof(ret_forecast->text), "%s%s", wording->text,
		       verdict.nodes != 0 ? evidence_nodes_text(verdict.nodes).text : "");
	(void)snprintf(ret_forecast->help, sizeof(ret_forecast->help), "%s%s%s", wording->help,
		       has_name ? context->name : "", has_name ? wording->help_end : "");
}
