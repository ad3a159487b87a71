/* SPDX-License-Identifier: GPL-2.0-or-later */
/* check-setup: whether Pacemaker can fence each peer, and whether two nodes would fence each other at once. */
#include "daemon/ctl/setup/fence_devices.h"

#include <fnmatch.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "daemon/ctl/setup/advice.h"
#include "daemon/ctl/setup/fence_levels.h"
#include "daemon/ctl/setup/query.h"
#include "daemon/ctl/setup/scheduler.h"

#define WINNER_DELAY_S 15

/* The value of a node in "node1:1;node2:2", or empty for one in "node1 node2". NULL if it is not listed. */
static const char *entry_of(const char *list, const char *node, const char *separators)
{
	for (size_t length; *list != '\0'; list += length + (list[length] != '\0')) {
		size_t name = strcspn(list, ":=");

		for (length = 0; list[length] != '\0' && strchr(separators, list[length]) == NULL; length++)
			length += list[length] == '\\' && list[length + 1] != '\0';
		if (MIN(name, length) == strlen(node) && strncasecmp(list, node, strlen(node)) == 0)
			return name < length
				   ? report_format("%.*s", (int)(length - name - 1), list + name + 1)
				   : "";
	}
	return NULL;
}

static const char *plug_of(struct setup *setup, xmlNode *device, const char *node)
{
	return entry_of(cib_parameter(setup->cib, device, "pcmk_host_map"), node, "; \t");
}

static bool names_node(struct setup *setup, xmlNode *device, const char *node)
{
	return plug_of(setup, device, node) != NULL ||
	       entry_of(cib_parameter(setup->cib, device, "pcmk_host_list"), node, ",; \t") != NULL;
}

bool fence_device_covers(struct setup *setup, xmlNode *device, const char *node)
{
	return names_node(setup, device, node) ||
	       (*cib_parameter(setup->cib, device, "pcmk_host_map") == '\0' &&
		*cib_parameter(setup->cib, device, "pcmk_host_list") == '\0');
}

/* These only wait for a crash dump, or test a condition. */
static bool is_passive(struct setup *setup, xmlNode *device)
{
	return fnmatch("fence_@(kdump|heuristics_*)", cib_attribute(setup->cib, device, "type"),
		       FNM_EXTMATCH) == 0;
}

unsigned long fence_last_level(struct setup *setup, const char *node, xmlNode *device)
{
	unsigned long last = 0;

	FOR_FENCE_LEVELS (level, setup->cib, node)
		if (device == NULL || entry_of(xml_get(level, "devices"), xml_get(device, "id"), ",") != NULL)
			last = MAX(last, strtoul(xml_get(level, "index"), NULL, 10));
	return last;
}

bool has_watchdog_fencing(struct setup *setup)
{
	return cib_is_true(cib_property(setup->cib, "have-watchdog")) &&
	       strpbrk(cib_property(setup->cib, "stonith-watchdog-timeout"), "123456789") != NULL;
}

/* --- each peer --- */

struct target {
	struct setup *setup;
	const char *name;
	xmlNode *answer; /* the devices that this node's fencer has for it */
};

static xmlNode *device_called(xmlNode *cib, const char *id)
{
	FOR_FENCE_DEVICES (device, cib)
		if (xml_has(device, "id", id))
			return device;
	return NULL;
}

/* A request goes to the fencers of all nodes, but only this one can be asked. */
static bool is_used_by_third_node(const struct target *target, xmlNode *device)
{
	struct setup *setup = target->setup;

	return setup->node_count > 2 && device != NULL && names_node(setup, device, target->name) &&
	       (plan_node(setup, scheduler_start(setup), device, "start", target->name) != NULL ||
		plan_node(setup, scheduler_react(setup, report_format("--node-fail=%s", target->name)),
			  device, "start", target->name) != NULL);
}

static bool is_usable(const struct target *target, const char *id)
{
	FOR_ELEMENTS (item, target->answer, "item")
		if (xml_has(item, "name", "device") && item->children != NULL &&
		    xmlStrEqual(item->children->content, (const xmlChar *)id))
			return true;
	return is_used_by_third_node(target, device_called(target->setup->cib, id));
}

/* All devices of a level must succeed. */
static bool level_works(const struct target *target, const char *devices)
{
	struct setup *setup = target->setup;
	bool fences = false;

	for (size_t length; *devices != '\0'; devices += length + (devices[length] != '\0')) {
		const char *id;

		length = strcspn(devices, ",");
		id = report_format("%.*s", (int)length, devices);
		if (!is_usable(target, id))
			return false;
		fences = fences || !is_passive(setup, device_called(setup->cib, id));
	}
	return fences;
}

static bool can_be_fenced(const struct target *target, bool has_levels)
{
	xmlNode *cib = target->setup->cib;

	FOR_FENCE_LEVELS (level, cib, target->name)
		if (level_works(target, xml_get(level, "devices")))
			return true;
	if (has_levels)
		return false;
	FOR_ELEMENTS (item, target->answer, "item")
		if (xmlNodeIsText(item->children) &&
		    level_works(target, (const char *)item->children->content))
			return true;
	FOR_FENCE_DEVICES (device, cib)
		if (level_works(target, xml_get(device, "id")))
			return true;
	return false;
}

static void check_peer(struct setup *setup, const char *name)
{
	struct query devices = QUERY("stonith_admin", report_format("--list=%s", name), "--output-as=xml");
	const struct target target = {setup, name, devices.status == 0 ? xml_parse(devices.output) : NULL};
	bool has_levels = fence_last_level(setup, name, NULL) != 0;

	if (target.answer == NULL)
		report_gap(GAP_NO_ANSWER, "unfenced-node",
			   report_format("Pacemaker's fencer has not named the devices for %s", name));
	else if (!can_be_fenced(&target, has_levels))
		report_add(
		    "unfenced-node", HEALTH_CRITICAL, name,
		    report_format("Pacemaker has no %s with which this node can fence %s",
				  has_levels ? "fencing level" : "device", name),
		    UNFENCED_CONSEQUENCE,
		    report_format(
			"%s: %s",
			has_levels
			    ? "give it a level whose devices all exist and can fence it"
			    : "create or enable a fence device, and name that node in its pcmk_host_map",
			advise("pcs stonith config", "crm configure show")));
	else if (fence_levels_are_ambiguous(setup->cib, name))
		report_unchecked(
		    "unfenced-node",
		    "the fencing levels of several targets match %s, and Pacemaker uses those of only one",
		    name);
	xml_free(target.answer);
	query_free(&devices);
}

bool watchdog_covers(struct setup *setup, const char *node)
{
	FOR_FENCE_DEVICES (device, setup->cib)
		if (cib_has_agent(setup->cib, device, "", "fence_watchdog") &&
		    !fence_device_covers(setup, device, node))
			return false;
	return has_watchdog_fencing(setup);
}

/* --- each device --- */

static void report_false_success(xmlNode *device, const char *text, const char *help)
{
	report_add("fence-device", HEALTH_CRITICAL, xml_get(device, "id"),
		   report_format("the fence device %s %s", xml_get(device, "id"), text),
		   FALSE_DEATH_CONSEQUENCE, help);
}

static void check_device(struct setup *setup, xmlNode *device)
{
	if (strcmp(cib_parameter(setup->cib, device, "method"), "cycle") == 0 &&
	    !cib_has_agent(setup->cib, device, "", "fence_sbd") && !is_passive(setup, device))
		report_false_success(device, "has method=cycle, which can succeed before the node is off",
				     advise_parameter(device, "method", "onoff"));
	FOR_NODES (node, setup) {
		const char *plug = plug_of(setup, device, node->pacemaker_name);

		for (const struct setup_node *other = setup->nodes; plug != NULL && other < node; other++) {
			const char *same = plug_of(setup, device, other->pacemaker_name);

			if (same != NULL && strcmp(plug, same) == 0)
				report_false_success(device,
						     report_format("has the same port for %s and %s",
								   other->pacemaker_name,
								   node->pacemaker_name),
						     "correct its pcmk_host_map");
		}
	}
}

/* --- two nodes --- */

#define RANDOM_DELAY UINT64_MAX

static uint64_t delay_of_device(struct setup *setup, xmlNode *device, const char *node)
{
	const char *base = cib_parameter(setup->cib, device, "pcmk_delay_base");
	const char *own = strchr(base, ':') != NULL ? entry_of(base, node, "; \t") : base;
	uint64_t base_s = cib_interval_seconds(own != NULL ? own : "", 0);
	uint64_t limit_s = cib_interval_seconds(cib_parameter(setup->cib, device, "pcmk_delay_max"), base_s);

	if (limit_s > base_s)
		return RANDOM_DELAY;
	return (limit_s != 0 ? limit_s : base_s) + cib_seconds(cib_parameter(setup->cib, device, "delay"), 0);
}

static bool is_for(struct setup *setup, xmlNode *device, const char *node)
{
	return fence_device_covers(setup, device, node) && !is_passive(setup, device) &&
	       (fence_last_level(setup, node, NULL) == 0 || fence_last_level(setup, node, device) != 0);
}

/* With levels the devices act in turn; without, any one may be chosen. RANDOM_DELAY also if no device can fence the node. */
static uint64_t delay_of(struct setup *setup, const char *node)
{
	bool has_levels = fence_last_level(setup, node, NULL) != 0, is_first = true;
	uint64_t delay_s = RANDOM_DELAY;

	FOR_FENCE_DEVICES (device, setup->cib) {
		uint64_t own_s = delay_of_device(setup, device, node);

		if (!is_for(setup, device, node))
			continue;
		if (is_first || (has_levels ? own_s > delay_s : own_s < delay_s))
			delay_s = own_s;
		is_first = false;
	}
	return delay_s;
}

/* priority-fencing-delay does not help, because it does not apply to the requests of DLM or a fence program. */
static void check_race(struct setup *setup)
{
	bool is_first = strcmp(setup->nodes[0].pacemaker_name, setup->nodes[1].pacemaker_name) < 0;
	const char *winner = setup->nodes[!is_first].pacemaker_name,
		   *loser = setup->nodes[is_first].pacemaker_name, *help = "", *delays;
	uint64_t delay_s = delay_of(setup, winner);

	if (delay_s == RANDOM_DELAY || delay_s != delay_of(setup, loser))
		return;
	delays = report_format("%s:%" PRIu64 "s;%s:0s", winner, delay_s + WINNER_DELAY_S, loser);
	FOR_FENCE_DEVICES (device, setup->cib)
		if (is_for(setup, device, winner))
			help = report_format("%s%s%s", help, *help != '\0' ? " && " : "",
					     advise_parameter(device, "pcmk_delay_base", delays));
	report_add("fence-race", HEALTH_WARNING, "two_node",
		   report_format("the cluster has two_node, and fences each node after the same delay, "
				 "instead of letting one win, such as %s",
				 winner),
		   "when the network fails, both nodes can switch each other off", help);
}

void check_fence_devices(struct setup *setup)
{
	if (setup->cib == NULL)
		return;
	/* DLM finds Pacemaker's name by the ID; a fence program gets that of corosync. */
	FOR_PEERS (peer, setup)
		if (!watchdog_covers(setup, peer->pacemaker_name))
			check_peer(setup,
				   setup->fencing == FENCING_PROGRAM ? peer->name : peer->pacemaker_name);
	FOR_FENCE_DEVICES (device, setup->cib)
		check_device(setup, device);
	if (setup->has_two_node)
		check_race(setup);
}
