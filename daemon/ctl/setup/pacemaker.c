/* SPDX-License-Identifier: GPL-2.0-or-later */
/* check-setup: Pacemaker's CIB and its properties. */
#include <string.h>

#include "daemon/ctl/setup/advice.h"
#include "daemon/ctl/setup/cib.h"
#include "daemon/ctl/setup/query.h"
#include "daemon/ctl/setup/units.h"

#define EXIT_NOT_CONNECTED 102

static void check_enabled(struct setup *setup, const char *property)
{
	const char *name = cib_property_name(setup->cib, property);

	if (!cib_is_false(cib_property(setup->cib, name)))
		return;
	report_add("pacemaker-fencing", HEALTH_CRITICAL, property,
		   report_format("Pacemaker has %s=false", name), FALSE_DEATH_CONSEQUENCE,
		   advise_property(name, "true"));
}

static void check_quorum_policy(struct setup *setup)
{
	const char *given = cib_property(setup->cib, "no-quorum-policy"),
		   *policy = *given != '\0' ? given : "stop";
	bool ignores = strcasecmp(policy, "ignore") == 0;
	bool stops = strcasecmp(policy, "stop") == 0 || strcasecmp(policy, "demote") == 0;

	if (!ignores && !(stops && cib_manages_mirrors(setup->cib)))
		return;
	report_add(
	    "quorum-policy", ignores ? HEALTH_CRITICAL : HEALTH_WARNING, "no-quorum-policy",
	    report_format("Pacemaker has no-quorum-policy=%s", policy),
	    ignores
		? "a node without quorum can fence the others, and then cannot activate a mirror"
		: "without quorum Pacemaker stops the mirror's users, which can hang and get the node fenced",
	    advise_property("no-quorum-policy", "freeze"));
}

/* If corosync has only an address, Pacemaker uses the host name. */
static void read_names(struct setup *setup)
{
	FOR_NODES (node, setup)
		FOR_ELEMENTS (entry, cib_section(setup->cib, "nodes"), "node")
			if (xml_has(entry, "id", report_format("%u", node->id)) &&
			    !xml_has(entry, "uname", ""))
				node->pacemaker_name = xml_get(entry, "uname");
}

/* The scheduler understands these, but the checks that read a value do not. */
static void note_unknown_forms(struct setup *setup)
{
	static const char *const FORMS[] = {
	    "crm_config/*[@score or rule or @id-ref or nvpair/@id-ref]",
	    "resources//*[instance_attributes[@score or rule or @id-ref or nvpair/@id-ref]]",
	    "resources/bundle",
	};

	for (size_t i = 0; i < sizeof(FORMS) / sizeof(FORMS[0]); i++) {
		xmlNode *element;

		for (unsigned n = 1;
		     (element = xml_select(setup->cib, report_format("(%s)[%u]", FORMS[i], n))) != NULL; n++)
			report_unchecked("pacemaker",
					 "the settings of the %s %s have a form that is not evaluated",
					 (const char *)element->name, xml_get(element, "id"));
	}
}

/* A cluster without Pacemaker may still have its package. */
static void note_no_cib(struct setup *setup, const struct query *cib)
{
	if (!setup->lacks_pacemaker)
		report_gap(GAP_NO_ANSWER, "pacemaker", cib->why);
	else if (cib->status != QUERY_NOT_RUN && unit_is("is-enabled", "pacemaker.service", "enabled", true))
		report_gap(GAP_STOPPED, "pacemaker", "Pacemaker does not run");
	else if (cib->status != QUERY_NOT_RUN)
		report_unchecked("pacemaker", "Pacemaker does not run");
}

static void check_left_running(struct setup *setup)
{
	FOR_FOUND_MIRRORS (mirror, &setup->found)
		if (mirror->is_mapped && unit_is("is-active", "sbd.service", "active", false))
			report_add(
			    "pacemaker-fencing", HEALTH_CRITICAL, "sbd",
			    report_format("%s is active, but without Pacemaker SBD does not reset this node",
					  mirror->word),
			    FALSE_DEATH_CONSEQUENCE, "systemctl start pacemaker");
}

static void read_cib(struct setup *setup)
{
	struct query cib = QUERY("cibadmin", "--query");
	xmlNode *root = cib.status == 0 ? xml_parse(cib.output) : NULL;

	setup->cib = xml_find(root, NULL, "configuration");
	setup->lacks_pacemaker = cib.status == QUERY_NOT_RUN || cib.status == EXIT_NOT_CONNECTED;
	if (setup->cib == NULL) {
		note_no_cib(setup, &cib);
		xml_free(root);
	}
	query_free(&cib);
}

void check_pacemaker(struct setup *setup)
{
	read_cib(setup);
	if (setup->lacks_pacemaker)
		check_left_running(setup);
	if (setup->cib == NULL)
		return;
	read_names(setup);
	note_unknown_forms(setup);
	check_enabled(setup, "stonith-enabled");
	check_enabled(setup, "startup-fencing");
	check_quorum_policy(setup);
}
