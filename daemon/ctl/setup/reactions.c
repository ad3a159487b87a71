/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/setup/reactions.h"

#include "daemon/ctl/client/members.h"
#include "daemon/ctl/setup/advice.h"
#include "daemon/ctl/setup/cib.h"
#include "daemon/ctl/setup/scheduler.h"

/* Operations and their results. Pacemaker restarts the resource after the first, and bans it from the node after the second. */
#define FAILED_PROBE  "--op-inject=%s_monitor_0@%s=1"
#define NOT_INSTALLED "--op-inject=%s_start_0@%s=5"

/* In a pair, unlike in an attribute, Pacemaker accepts any case, and "nothing" for "ignore". */
#define IGNORING_PAIR                                                                                        \
	"nvpair[@name = 'on-fail'][translate(@value, 'EGHINORT', 'eghinort') = 'ignore' or "                 \
	"translate(@value, 'EGHINORT', 'eghinort') = 'nothing']"
#define IGNORED_STOP "operations/op[@name = 'stop'][@on-fail = 'ignore' or .//" IGNORING_PAIR "]"

static bool has_action(struct json_object *plan, xmlNode *resource, const char *verb, const char *node)
{
	return member(plan, plan_action(resource, verb, node)) != NULL;
}

/* A node on which the cluster's start has that action, if possible the preferred one. NULL, and not checked, if there is none. */
static const char *node_of(struct setup *setup, xmlNode *resource, const char *verb, const char *preferred)
{
	struct json_object *start = scheduler_start(setup);
	const char *node = has_action(start, resource, verb, preferred)
			       ? preferred
			       : plan_node(setup, start, resource, verb, "");

	if (node == NULL && start != NULL)
		report_unchecked("resource-order", "Pacemaker's scheduler %ss %s on no simulated node", verb,
				 xml_get(resource, "id"));
	return node;
}

/* The action after which `needed` is of use to the follower. */
static const char *awaited_verb(xmlNode *follower, xmlNode *needed)
{
	return cib_needs_promotion(follower, needed) ? "promote" : "start";
}

bool starts_after(struct setup *setup, xmlNode *follower, xmlNode *needed)
{
	const char *node = plan_node(setup, scheduler_start(setup), follower, "start", ""),
		   *verb = awaited_verb(follower, needed);
	const char *other = node != NULL ? node_of(setup, needed, verb, node) : NULL;

	return other != NULL && plan_orders(scheduler_start(setup), plan_action(needed, verb, other),
					    plan_action(follower, "start", node));
}

/* Banned from its node, the follower would start on one where `needed` is not promoted. */
static bool leaves_role_behind(struct setup *setup, xmlNode *follower, xmlNode *needed, const char *node)
{
	struct json_object *ban;
	const char *next;

	if (!cib_needs_promotion(follower, needed))
		return false;
	ban = scheduler_react(setup, report_format(NOT_INSTALLED, xml_get(follower, "id"), node));
	next = plan_node(setup, ban, follower, "start", node);
	return next != NULL && !has_action(ban, needed, "promote", next) &&
	       !has_action(scheduler_start(setup), needed, "promote", next);
}

static void report_order(struct setup *setup, xmlNode *follower, xmlNode *needed, bool is_only_recovery)
{
	const char *id = xml_get(follower, "id"), *needed_id = xml_get(needed, "id");

	report_add("resource-order", is_only_recovery ? HEALTH_WARNING : HEALTH_CRITICAL,
		   report_format("%s/%s", needed_id, id),
		   is_only_recovery
		       ? report_format("Pacemaker would restart %s without stopping %s before", needed_id, id)
		       : report_format("Pacemaker need not start %s after %s%s, and stop it before", id,
				       cib_needs_promotion(follower, needed) ? "the promotion of " : "",
				       needed_id),
		   "a start can fail, and so can a stop, for which the node is fenced",
		   advise_order(setup, follower, needed));
}

static void report_colocation(struct setup *setup, xmlNode *follower, xmlNode *needed)
{
	const char *id = xml_get(follower, "id"), *needed_id = xml_get(needed, "id");

	report_add("resource-colocation", HEALTH_WARNING, report_format("%s/%s", needed_id, id),
		   report_format("Pacemaker may run %s on a node without %s%s", id,
				 cib_needs_promotion(follower, needed) ? "the promoted role of " : "",
				 needed_id),
		   "a failover can choose a node on which the start fails",
		   advise_colocation(setup, follower, needed));
}

static void report_interleave(const char *clone, xmlNode *needed)
{
	report_add("resource-interleave", HEALTH_WARNING, clone,
		   report_format("the clone %s is not interleaved", clone),
		   report_format("a restart of %s on one node restarts it on all nodes",
				 xml_get(needed, "id")),
		   advise_meta(clone, "interleave", "true"));
}

void check_follows(struct setup *setup, xmlNode *follower, xmlNode *needed)
{
	const char *node = node_of(setup, follower, "start", ""),
		   *other = node != NULL ? node_of(setup, needed, awaited_verb(follower, needed), node)
					 : NULL;
	struct json_object *restart, *ban;
	const char *first, *then;

	if (other == NULL)
		return;
	restart = scheduler_react(setup, report_format(FAILED_PROBE, xml_get(needed, "id"), other));
	ban = scheduler_react(setup, report_format(NOT_INSTALLED, xml_get(needed, "id"), other));
	if (restart == NULL || ban == NULL)
		return;
	first = plan_action(follower, "stop", node);
	then = plan_action(needed, "stop", other);
	if (!starts_after(setup, follower, needed))
		report_order(setup, follower, needed, false);
	else if (!plan_orders(restart, first, then))
		report_order(setup, follower, needed, plan_orders(ban, first, then));
	if (other != node || member(ban, first) == NULL || has_action(ban, follower, "start", node) ||
	    leaves_role_behind(setup, follower, needed, node))
		report_colocation(setup, follower, needed);
	if (cib_clone_of(needed) != NULL && plan_node(setup, restart, follower, "stop", node) != NULL &&
	    plan_node(setup, restart, needed, "stop", node) == NULL)
		report_interleave(cib_outer_id(follower), needed);
}

static void report_early_start(xmlNode *resource, const char *when, const char *help)
{
	const char *id = xml_get(resource, "id");

	report_add("unfenced-start", HEALTH_CRITICAL, id,
		   report_format("Pacemaker would start %s without fencing the node %s", id, when),
		   "it can run on two nodes at once, which corrupts data", help);
}

/* Whatever stonith-action says, the scheduler uses one of these two names. */
static bool follows_fencing(struct json_object *plan, const char *node, const char *action)
{
	return plan_orders(plan, report_format("stonith 'reboot' %s", node), action) ||
	       plan_orders(plan, report_format("stonith 'off' %s", node), action);
}

void check_failover(struct setup *setup, xmlNode *resource)
{
	const char *node = cib_clone_of(resource) == NULL && setup->node_count > 1
			       ? node_of(setup, resource, "start", "")
			       : NULL;
	struct json_object *plan = node != NULL
				       ? scheduler_react(setup, report_format("--node-fail=%s", node))
				       : NULL;
	const char *next = plan != NULL ? plan_node(setup, plan, resource, "start", node) : NULL,
		   *id = xml_get(resource, "id");

	if (plan == NULL)
		return;
	if (next == NULL && setup->node_count <= SCHEDULER_NODES_MAX) {
		report_add("no-failover", HEALTH_WARNING, cib_outer_id(resource),
			   report_format("if %s failed, Pacemaker would start %s on no other node", node, id),
			   "the service stays down",
			   report_format("correct its location constraints. After a move: %s %s",
					 advise("pcs resource clear", "crm resource clear"),
					 cib_outer_id(resource)));
		/* A rule may test an attribute that a node lacks while it is off. */
		if (xml_select(setup->cib, "constraints/rsc_location/rule") != NULL)
			report_mark_passing();
	} else if (next != NULL && !follows_fencing(plan, node, plan_action(resource, "start", next))) {
		report_early_start(resource, "that was lost", advise_meta(id, "requires", "fencing"));
	}
	if (xml_select(resource, IGNORED_STOP) != NULL ||
	    xml_select(cib_template(setup->cib, resource), IGNORED_STOP) != NULL ||
	    xml_select(setup->cib, "op_defaults//" IGNORING_PAIR) != NULL)
		report_early_start(resource, "on which its stop has failed",
				   "remove on-fail=ignore from its stop operation, and from the defaults");
}
