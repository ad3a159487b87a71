/* SPDX-License-Identifier: GPL-2.0-or-later */
/* check-setup: Pacemaker's properties and fence devices. */
#include <string.h>

#include "daemon/ctl/setup/cib.h"
#include "daemon/ctl/setup/query.h"
#include "daemon/ctl/setup/setup.h"

#define EXIT_NOT_CONNECTED 102

static void check_enabled(struct setup *setup, const char *property)
{
	if (!cib_is_false(cib_property(setup->cib, property)))
		return;
	report_add(setup->report,
		   (struct finding){
		       .code = "pacemaker-fencing",
		       .severity = HEALTH_CRITICAL,
		       .subject = property,
		       .text = report_format(setup->report, "Pacemaker has %s=false", property),
		       .consequence = FALSE_DEATH_CONSEQUENCE,
		       .help = report_format(setup->report, "pcs property set %s=true", property),
		   });
}

static bool manages_mirrors(xmlNode *cib)
{
	FOR_PRIMITIVES (resource, cib)
		if (strcmp(cib_attribute(cib, resource, "provider"), "mirrorlog") == 0)
			return true;
	return false;
}

static void check_quorum_policy(struct setup *setup)
{
	const char *given = cib_property(setup->cib, "no-quorum-policy"),
		   *policy = *given != '\0' ? given : "stop";
	bool ignores = strcasecmp(policy, "ignore") == 0;
	bool stops = strcasecmp(policy, "stop") == 0 || strcasecmp(policy, "demote") == 0;

	if (!ignores && !(stops && manages_mirrors(setup->cib)))
		return;
	report_add(
	    setup->report,
	    (struct finding){
		.code = "quorum-policy",
		.severity = ignores ? HEALTH_CRITICAL : HEALTH_WARNING,
		.subject = "no-quorum-policy",
		.text = report_format(setup->report, "Pacemaker has no-quorum-policy=%s", policy),
		.consequence =
		    ignores ? "a node without quorum can fence the others, and then cannot activate a mirror"
			    : "without quorum Pacemaker stops the mirror's users, which can hang and get the "
			      "node fenced",
		.help = "pcs property set no-quorum-policy=freeze",
	    });
}

/* A duration, or a map such as "node1:0s;node2:15s". */
static bool has_nonzero_time(const char *value)
{
	while (*value != '\0') {
		size_t length = strcspn(value, ":; \t");

		if (value[length] != ':' && strcspn(value, "123456789") < length)
			return true;
		value += length + (value[length] != '\0');
	}
	return false;
}

static bool has_watchdog_fencing(xmlNode *cib)
{
	return cib_is_true(cib_property(cib, "have-watchdog")) &&
	       has_nonzero_time(cib_property(cib, "stonith-watchdog-timeout"));
}

static void check_watchdog(struct setup *setup)
{
	if (!setup->has_two_node)
		return;
	report_add(
	    setup->report,
	    (struct finding){
		.code = "pacemaker-fencing",
		.severity = HEALTH_CRITICAL,
		.subject = "stonith-watchdog-timeout",
		.text =
		    "Pacemaker relies on the watchdog, which needs real quorum, but the cluster has two_node",
		.consequence =
		    "a node that is cut off keeps quorum, so the watchdog cannot decide which one continues",
		.help = "add a quorum device; see \"Fencing with SBD\" in mirrorlog-sites(7)",
	    });
}

static bool lists_device(xmlNode *answer)
{
	FOR_ELEMENTS (item, answer, "item")
		if (xml_has(item, "name", "device"))
			return true;
	return false;
}

/* If corosync has only an address, Pacemaker uses the host name. DLM finds that by the ID; a fence program gets corosync's name. */
static const char *target_name(struct setup *setup, const struct setup_node *peer)
{
	const char *id = report_format(setup->report, "%u", peer->id);

	FOR_ELEMENTS (node, cib_section(setup->cib, "nodes"), "node")
		if (setup->fencing != FENCING_PROGRAM && xml_has(node, "id", id) &&
		    !xml_has(node, "uname", ""))
			return xml_get(node, "uname");
	return peer->name;
}

static void check_peer(struct setup *setup, const char *name)
{
	struct report *report = setup->report;
	struct query devices = QUERY("stonith_admin", report_format(report, "--list=%s", name),
				     "--output-as=xml");
	xmlNode *answer = devices.status == 0 ? xml_parse(devices.output) : NULL;

	if (answer == NULL)
		report_unchecked(report, "unfenced-node",
				 "Pacemaker's fencer has not named the devices for %s", name);
	else if (!lists_device(answer))
		report_add(report,
			   (struct finding){
			       .code = "unfenced-node",
			       .severity = HEALTH_CRITICAL,
			       .subject = name,
			       .text = report_format(
				   report, "Pacemaker has no device with which this node can fence %s", name),
			       .consequence = UNFENCED_CONSEQUENCE,
			       .help = "create or enable a fence device, and name that node in its "
				       "pcmk_host_map: pcs stonith config",
			   });
	xml_free(answer);
	query_free(&devices);
}

static void check_fence_race(struct setup *setup)
{
	xmlNode *cib = setup->cib;
	/* That property does not apply to the requests of a fence program. */
	bool has_delay = setup->fencing != FENCING_PROGRAM &&
			 has_nonzero_time(cib_property(cib, "priority-fencing-delay"));
	const char *device = NULL;

	FOR_PRIMITIVES (resource, cib) {
		if (strcmp(cib_attribute(cib, resource, "class"), "stonith") != 0)
			continue;
		device = xml_get(resource, "id");
		has_delay = has_delay || has_nonzero_time(cib_parameter(cib, resource, "pcmk_delay_base")) ||
			    has_nonzero_time(cib_parameter(cib, resource, "pcmk_delay_max")) ||
			    has_nonzero_time(cib_parameter(cib, resource, "delay"));
	}
	if (!setup->has_two_node || device == NULL || has_delay)
		return;
	report_add(setup->report,
		   (struct finding){
		       .code = "fence-race",
		       .severity = HEALTH_WARNING,
		       .subject = "two_node",
		       .text = "the cluster has two_node, and no fence device has a delay",
		       .consequence = "when the network fails, both nodes can switch each other off",
		       .help = report_format(
			   setup->report,
			   "for the node that should win: pcs stonith update %s pcmk_delay_base=NODE:15s",
			   device),
		   });
}

static void check_reservations(struct setup *setup, xmlNode *device)
{
	const char *id = xml_get(device, "id"),
		   *help = "see \"Fencing with SCSI reservations\" in mirrorlog-sites(7)";
	bool is_scsi = cib_has_agent(setup->cib, device, "", "fence_scsi");

	if (setup->has_two_node && (is_scsi || cib_has_agent(setup->cib, device, "", "fence_mpath")))
		report_add(setup->report,
			   (struct finding){
			       .code = "scsi-fencing",
			       .severity = HEALTH_CRITICAL,
			       .subject = id,
			       .text = report_format(
				   setup->report, "%s fences with reservations, and the cluster has two_node",
				   id),
			       .consequence =
				   "a fenced node keeps quorum and can register again, which corrupts data",
			       .help = help,
			   });
	else if (is_scsi && *cib_parameter(setup->cib, device, "sg_persist_path") == '\0')
		report_add(
		    setup->report,
		    (struct finding){
			.code = "scsi-fencing",
			.severity = HEALTH_WARNING,
			.subject = id,
			.text = report_format(setup->report, "the fence device %s has no sg_persist_path",
					      id),
			.consequence =
			    "the node that fences can lose its own key for a moment, and fail a healthy leg",
			.help = help,
		    });
}

static void read_cib(struct setup *setup)
{
	struct query cib = QUERY("cibadmin", "--query", "--scope=configuration");

	setup->cib = cib.status == 0 ? xml_parse(cib.output) : NULL;
	setup->lacks_pacemaker = cib.status == QUERY_NOT_RUN || cib.status == EXIT_NOT_CONNECTED;
	if (setup->cib == NULL && cib.status != QUERY_NOT_RUN)
		report_unchecked(setup->report, "pacemaker", "%s",
				 setup->lacks_pacemaker ? "Pacemaker does not run" : cib.why);
	query_free(&cib);
}

void check_pacemaker(struct setup *setup)
{
	read_cib(setup);
	if (setup->cib == NULL)
		return;
	check_enabled(setup, "stonith-enabled");
	check_enabled(setup, "startup-fencing");
	check_quorum_policy(setup);
	check_fence_race(setup);
	FOR_PRIMITIVES (resource, setup->cib)
		check_reservations(setup, resource);
	if (has_watchdog_fencing(setup->cib))
		check_watchdog(setup);
	else
		FOR_PEERS (peer, setup)
			check_peer(setup, target_name(setup, peer));
}
