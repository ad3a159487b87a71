/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/setup/reactions.h"

#include "daemon/ctl/client/members.h"
#include "daemon/ctl/setup/advice.h"
#include "daemon/ctl/setup/cib.h"
#include "daemon/ctl/setup/scheduler.h"

/* Results of a start. Pacemaker repeats it after the first, and bans the resource from the node after the second. */
#define OCF_ERR_GENERIC	  1
#define OCF_ERR_INSTALLED 5

#define IGNORED_STOP                                                                                         \
	"operations/op[@name = 'stop'][@on-fail = 'ignore' or .//nvpair[@name = 'on-fail' and @value = "     \
	"'ignore']]"

static bool has_action(struct setup *setup, struct json_object *plan, xmlNode *resource, const char *verb,
		       const char *node)
{
	return member(plan, plan_action(setup, resource, verb, node)) != NULL;
}

/* A node on which it would run, if possible the preferred one. NULL, and not checked, if there is none. */
static const char *node_of(struct setup *setup, xmlNode *resource, const char *preferred)
{
	struct json_object *start = scheduler_start(setup);
	const char *node = has_action(setup, start, resource, "start", preferred)
			       ? preferred
			       : plan_node(setup, start, resource, "start", "");

	if (node == NULL && start != NULL)
		report_unchecked(setup->report, "resource-order",
				 "Pacemaker's scheduler starts %s on no cluster node",
				 xml_get(resource, "id"));
	return node;
}

bool starts_after(struct setup *setup, xmlNode *follower, xmlNode *needed)
{
	const char *node = plan_node(setup, scheduler_start(setup), follower, "start", "");
	const char *other = node != NULL ? node_of(setup, needed, node) : NULL;

	return other != NULL &&
	       plan_orders(scheduler_start(setup), plan_action(setup, needed, "start", other),
			   plan_action(setup, follower, "start", node));
}

static struct json_object *after_failure(struct setup *setup, xmlNode *resource, const char *node, int result)
{
	return scheduler_react(setup, report_format(setup->report, "--op-inject=%s_start_0@%s=%d",
						    xml_get(resource, "id"), node, result));
}

static void report_order(struct setup *setup, xmlNode *follower, xmlNode *needed, bool is_only_recovery)
{
	struct report *report = setup->report;
	const char *id = xml_get(follower, "id"), *needed_id = xml_get(needed, "id");

	report_add(report,
		   (struct finding){
		       .code = "resource-order",
		       .severity = is_only_recovery ? HEALTH_WARNING : HEALTH_CRITICAL,
		       .subject = report_format(report, "%s/%s", needed_id, id),
		       .text = is_only_recovery
				   ? report_format(report,
						   "Pacemaker would restart %s without stopping %s before",
						   needed_id, id)
				   : report_format(report,
						   "Pacemaker need not start %s after %s, and stop it before",
						   id, needed_id),
		       .consequence = "a start can fail, and so can a stop, for which the node is fenced",
		       .help = advise_order(setup, follower, needed),
		   });
}

static void report_colocation(struct setup *setup, xmlNode *follower, xmlNode *needed)
{
	struct report *report = setup->report;
	const char *id = xml_get(follower, "id"), *needed_id = xml_get(needed, "id");

	report_add(report, (struct finding){
			       .code = "resource-colocation",
			       .severity = HEALTH_WARNING,
			       .subject = report_format(report, "%s/%s", needed_id, id),
			       .text = report_format(report, "Pacemaker may run %s on a node without %s", id,
						     needed_id),
			       .consequence = "a failover can choose a node on which the start fails",
			       .help = advise_colocation(setup, follower, needed),
			   });
}

static void report_interleave(struct report *report, const char *clone, xmlNode *needed)
{
	report_add(report,
		   (struct finding){
		       .code = "resource-interleave",
		       .severity = HEALTH_WARNING,
		       .subject = clone,
		       .text = report_format(report, "the clone %s is not interleaved", clone),
		       .consequence = report_format(report,
						    "a restart of %s on one node restarts it on all nodes",
						    xml_get(needed, "id")),
		       .help = advise_meta(report, clone, "interleave", "true"),
		   });
}

void check_follows(struct setup *setup, xmlNode *follower, xmlNode *needed)
{
	const char *node = node_of(setup, follower, ""),
		   *other = node != NULL ? node_of(setup, needed, node) : NULL;
	struct json_object *restart = other != NULL ? after_failure(setup, needed, other, OCF_ERR_GENERIC)
						    : NULL;
	struct json_object *ban = restart != NULL ? after_failure(setup, needed, other, OCF_ERR_INSTALLED)
						  : NULL;
	const char *first, *then;

	if (ban == NULL)
		return;
	first = plan_action(setup, follower, "stop", node);
	then = plan_action(setup, needed, "stop", other);
	if (!starts_after(setup, follower, needed))
		report_order(setup, follower, needed, false);
	else if (!plan_orders(restart, first, then))
		report_order(setup, follower, needed, plan_orders(ban, first, then));
	if (other != node || member(ban, first) == NULL || has_action(setup, ban, follower, "start", node))
		report_colocation(setup, follower, needed);
	if (cib_clone_of(needed) != NULL && plan_node(setup, restart, follower, "stop", node) != NULL &&
	    plan_node(setup, restart, needed, "stop", node) == NULL)
		report_interleave(setup->report, cib_outer_id(follower), needed);
}

static void report_early_start(struct report *report, xmlNode *resource, const char *when, const char *help)
{
	const char *id = xml_get(resource, "id");

	report_add(report,
		   (struct finding){
		       .code = "unfenced-start",
		       .severity = HEALTH_CRITICAL,
		       .subject = id,
		       .text = report_format(report, "Pacemaker would start %s without fencing the node %s",
					     id, when),
		       .consequence = "it can run on two nodes at once, which corrupts data",
		       .help = help,
		   });
}

void check_failover(struct setup *setup, xmlNode *resource)
{
	struct report *report = setup->report;
	const char *node = cib_clone_of(resource) == NULL && setup->node_count > 1
			       ? node_of(setup, resource, "")
			       : NULL;
	struct json_object *plan = node != NULL
				       ? scheduler_react(setup, report_format(report, "--node-fail=%s", node))
				       : NULL;
	const char *next = plan != NULL ? plan_node(setup, plan, resource, "start", node) : NULL,
		   *id = xml_get(resource, "id");
	const char *action = cib_property(setup->cib, "stonith-action");

	if (plan == NULL)
		return;
	if (next == NULL)
		report_add(
		    report,
		    (struct finding){
			.code = "no-failover",
			.severity = HEALTH_WARNING,
			.subject = cib_outer_id(resource),
			.text = report_format(report,
					      "if %s failed, Pacemaker would start %s on no other node", node,
					      id),
			.consequence = "the service stays down",
			.help = report_format(report, "correct its location constraints. After a move: %s %s",
					      advise("pcs resource clear", "crm resource clear"),
					      cib_outer_id(resource)),
			.is_passing = xml_select(setup->cib, "constraints/rsc_location/rule") != NULL,
		    });
	else if (!plan_orders(plan,
			      report_format(report, "stonith '%s' %s", *action != '\0' ? action : "reboot",
					    node),
			      plan_action(setup, resource, "start", next)))
		report_early_start(report, resource, "that was lost",
				   advise_meta(report, id, "requires", "fencing"));
	if (xml_select(resource, IGNORED_STOP) != NULL ||
	    xml_select(cib_template(setup->cib, resource), IGNORED_STOP) != NULL ||
	    xml_select(setup->cib, "op_defaults//nvpair[@name = 'on-fail' and @value = 'ignore']") != NULL)
		report_early_start(report, resource, "on which its stop has failed",
				   "remove on-fail=ignore from its stop operation, and from the defaults");
}
