/* SPDX-License-Identifier: GPL-2.0-or-later */
/* check-setup: Pacemaker's resources for the daemon, the mirrors and their users. */
#include <fnmatch.h>
#include <inttypes.h>
#include <string.h>

#include "common/duration.h"
#include "common/shell_word.h"
#include "daemon/ctl/client/members.h"
#include "daemon/ctl/setup/cib.h"
#include "daemon/ctl/setup/constraints.h"
#include "daemon/ctl/setup/query.h"
#include "daemon/ctl/setup/setup.h"

#define START_MARGIN_S 60

/* The group or clone that a constraint should name. */
static const char *outer_id(xmlNode *resource)
{
	while (!xml_is(resource->parent, "resources"))
		resource = resource->parent;
	return xml_get(resource, "id");
}

static void check_follows(struct setup *setup, xmlNode *follower, xmlNode *needed)
{
	struct report *report = setup->report;
	const char *id = xml_get(follower, "id"), *needed_id = xml_get(needed, "id");
	const char *subject = report_format(report, "%s/%s", needed_id, id);
	bool shares_group = follower->parent == needed->parent && xml_is(follower->parent, "group");

	if (!constraints_bind(setup->cib, follower, STARTS_AFTER, needed))
		report_add(
		    report,
		    (struct finding){
			.code = "resource-order",
			.severity = HEALTH_CRITICAL,
			.subject = subject,
			.text = report_format(report,
					      "Pacemaker need not start %s after %s, and stop it before", id,
					      needed_id),
			.consequence = "a start can fail, and so can a stop, for which the node is fenced",
			.help = shares_group
				    ? report_format(report, "pcs resource group add %s %s --after %s",
						    xml_get(follower->parent, "id"), id, needed_id)
				    : report_format(report, "pcs constraint order %s then %s",
						    outer_id(needed), outer_id(follower)),
		    });
	if (!shares_group && !constraints_bind(setup->cib, follower, RUNS_WITH, needed))
		report_add(report,
			   (struct finding){
			       .code = "resource-colocation",
			       .severity = HEALTH_WARNING,
			       .subject = subject,
			       .text = report_format(report, "Pacemaker may run %s on a node without %s", id,
						     needed_id),
			       .consequence = "a failover can choose a node on which the start fails",
			       .help = report_format(report, "pcs constraint colocation add %s with %s",
						     outer_id(follower), outer_id(needed)),
			   });
	if (!shares_group && cib_clone_of(needed) != NULL && cib_clone_of(follower) != NULL &&
	    !cib_is_true(cib_meta(setup->cib, cib_clone_of(follower), "interleave")))
		report_add(report, (struct finding){
				       .code = "resource-interleave",
				       .severity = HEALTH_WARNING,
				       .subject = outer_id(follower),
				       .text = report_format(report, "the clone %s is not interleaved",
							     outer_id(follower)),
				       .consequence = report_format(
					   report, "a restart of %s on one node can restart it on all nodes",
					   needed_id),
				       .help = report_format(report, "pcs resource meta %s interleave=true",
							     outer_id(follower)),
				   });
}

/* The primitive with that OCF agent, or else with that unit of systemd. */
static xmlNode *find_service(struct setup *setup, const char *provider, const char *type, const char *unit)
{
	xmlNode *cib = setup->cib;
	const char *full_name = report_format(setup->report, "%s.service", unit);

	FOR_PRIMITIVES (resource, cib)
		if (cib_has_agent(cib, resource, provider, type) || cib_has_agent(cib, resource, "", unit) ||
		    cib_has_agent(cib, resource, "", full_name))
			return resource;
	return NULL;
}

/* Whether the answer begins like this. The exit status does not tell: in a chroot, it is 0 for is-active. */
static bool unit_is(struct setup *setup, const char *question, const char *unit, const char *beginning,
		    bool if_unknown)
{
	struct query answer = QUERY("systemctl", question, unit);
	bool matches = after_prefix(answer.output, beginning) != NULL;

	if (answer.status == QUERY_NO_ANSWER) {
		report_unchecked(setup->report, "systemd", "%s: %s", unit, answer.why);
		matches = if_unknown;
	}
	query_free(&answer);
	return matches;
}

static void check_unit(struct setup *setup, const char *name, const char *instance)
{
	struct report *report = setup->report;
	const char *unit = report_format(report, "mirrorlog@%s.service", instance), *help;

	if (unit_is(setup, "is-enabled", unit, "enabled", false))
		help = report_format(report, "systemctl disable %s", shell_word(unit, "UNIT").text);
	else if (unit_is(setup, "is-active", unit, "activ", false)) /* also "activating" */
		help = report_format(report,
				     "pcs node standby --wait && systemctl stop %s && pcs node unstandby",
				     shell_word(unit, "UNIT").text);
	else
		return;
	report_add(
	    report,
	    (struct finding){
		.code = "managed-twice",
		.severity = HEALTH_CRITICAL,
		.subject = name,
		.text = report_format(report, "both Pacemaker and systemd manage the mirror %s", name),
		.consequence =
		    "systemd activates and deactivates it without Pacemaker, which can get the node fenced",
		.help = help,
	    });
}

/* A unit works with the plain word and with the escaped one. systemctl escapes all but hyphens itself. */
static void check_units(struct setup *setup, const char *name, const char *word)
{
	struct query escaped;

	check_unit(setup, name, word);
	if (strchr(word, '-') == NULL)
		return;
	escaped = QUERY("systemd-escape", "--", word);
	if (escaped.status == 0)
		check_unit(setup, name, escaped.output);
	query_free(&escaped);
}

/* A volume is /dev/VG/LV or /dev/mapper/VG-LV. In the latter, a hyphen within a name is doubled. */
static bool is_volume_of(const char *path, const char *group)
{
	const char *mapped = after_prefix(path, "/dev/mapper/"),
		   *at = mapped != NULL ? mapped : after_prefix(path, "/dev/");

	if (at == NULL)
		return false;
	for (; *group != '\0'; group++) {
		bool is_doubled = mapped != NULL && *group == '-';

		if (at[0] != *group || (is_doubled && at[1] != '-'))
			return false;
		at += is_doubled ? 2 : 1;
	}
	return mapped != NULL ? at[0] == '-' && at[1] != '-' : at[0] == '/';
}

static bool uses_mirror(const struct setup *setup, xmlNode *resource, const char *name)
{
	struct json_object *groups = member(setup->volume_groups, name);
	const char *device = cib_parameter(setup->cib, resource, "device");

	FOR_ELEMENTS (pair, resource, "nvpair") {
		const char *mapped = after_prefix(xml_get(pair, "value"), "/dev/mapper/");

		if (mapped != NULL && strcmp(mapped, name) == 0)
			return true;
	}
	for (size_t i = 0; i < array_count(groups); i++) {
		const char *group = json_object_get_string(json_object_array_get_idx(groups, i));

		if (strcmp(cib_parameter(setup->cib, resource, "vgname"), group) == 0 ||
		    is_volume_of(device, group))
			return true;
	}
	return false;
}

static void check_single_mount(struct setup *setup, xmlNode *resource)
{
	const char *type = cib_parameter(setup->cib, resource, "fstype"), *id = xml_get(resource, "id");

	if (cib_clone_of(resource) == NULL || fnmatch("@(ext[234]|xfs|btrfs)", type, FNM_EXTMATCH) != 0)
		return;
	report_add(setup->report,
		   (struct finding){
		       .code = "cloned-mount",
		       .severity = HEALTH_CRITICAL,
		       .subject = id,
		       .text = report_format(setup->report,
					     "%s is cloned, but %s is not a cluster file system", id, type),
		       .consequence = "its agent refuses to start it, or else a second mount destroys it",
		       .help = report_format(setup->report, "create that resource outside %s",
					     outer_id(resource)),
		   });
}

static void check_start_timeout(struct setup *setup, xmlNode *resource, uint64_t delay_s)
{
	struct report *report = setup->report;
	const char *timeout = cib_start_timeout(setup->cib, resource), *id = xml_get(resource, "id");
	uint64_t timeout_s;

	if (!duration_parse_seconds(timeout, UINT32_MAX, &timeout_s))
		report_unchecked(report, "start-timeout", "the start timeout of %s has an unknown form: %s",
				 id, timeout);
	else if (timeout_s < delay_s + START_MARGIN_S)
		report_add(report,
			   (struct finding){
			       .code = "start-timeout",
			       .severity = HEALTH_WARNING,
			       .subject = id,
			       .text = report_format(
				   report, "%s has a start timeout of %s, but --start-after is %" PRIu64 " s",
				   id, timeout, delay_s),
			       .consequence =
				   "Pacemaker can give up before the mirror starts without a missing disk",
			       .help = report_format(report,
						     "pcs resource update %s op start timeout=%" PRIu64 "s",
						     id, delay_s + START_MARGIN_S),
			   });
}

/* The advice moves the daemon, and what precedes it in its group, in one change of the CIB. That restarts nothing. */
static void check_daemon_stays(struct report *report, xmlNode *daemon, xmlNode *resource)
{
	const char *clone = outer_id(resource), *moved = "";

	if (daemon == NULL || cib_clone_of(daemon) == NULL || daemon->parent != resource->parent)
		return;
	FOR_ELEMENTS (each, daemon->parent, "primitive") {
		if (each == resource)
			return; /* resource-order comes first */
		moved = report_format(report, "%s %s", moved, xml_get(each, "id"));
		if (each == daemon)
			break;
	}
	report_add(
	    report,
	    (struct finding){
		.code = "daemon-group",
		.severity = HEALTH_WARNING,
		.subject = clone,
		.text = report_format(report, "a failed start of a mirror in %s also stops the daemon",
				      clone),
		.consequence = "with a disk missing, --start-after can wait for ever for a stopped daemon",
		.help = report_format(report,
				      "f=$(mktemp) && pcs cluster cib $f && "
				      "pcs -f $f resource group add daemons%s && "
				      "pcs -f $f resource clone daemons meta interleave=true && "
				      "pcs -f $f constraint order daemons-clone then %s && "
				      "pcs -f $f constraint colocation add %s with daemons-clone && "
				      "pcs cluster cib-push $f --config",
				      moved, clone, clone),
	    });
}

static void check_mirror(struct setup *setup, xmlNode *resource, xmlNode *daemon)
{
	const char *name = cib_parameter(setup->cib, resource, "name"), *id = xml_get(resource, "id");
	const struct found_mirror *mirror = inventory_called(&setup->found, name, NULL);

	if (mirror != NULL) {
		uint64_t delay_s = mirror->current->label.upkeep.settings.values[SETTING_START_AFTER];

		name = mirror->current->label.name;
		check_units(setup, name, mirror->uuid);
		if (delay_s != 0) {
			check_start_timeout(setup, resource, delay_s);
			check_daemon_stays(setup->report, daemon, resource);
		}
	} else if (setup->has_all_disks) {
		report_add(
		    setup->report,
		    (struct finding){
			.code = "unknown-mirror",
			.severity = HEALTH_WARNING,
			.subject = id,
			.text = report_format(
			    setup->report,
			    "the resource %s names the mirror %s, of which this node sees no disk", id, name),
			.consequence = "this node cannot take over",
			.help = "correct the name, or present the disks to this node: mirrorlogctl scan",
		    });
	}
	check_units(setup, name, name);
	FOR_PRIMITIVES (user, setup->cib) {
		if (user == resource || !uses_mirror(setup, user, name))
			continue;
		check_follows(setup, user, resource);
		check_single_mount(setup, user);
	}
}

static void check_daemon(struct setup *setup, xmlNode *daemon)
{
	xmlNode *dlm = find_service(setup, "pacemaker", "controld", "dlm");

	if (daemon != NULL && dlm != NULL && setup->fencing == FENCING_DLM)
		check_follows(setup, daemon, dlm);
	if (daemon != NULL ? cib_clone_of(daemon) != NULL
			   : unit_is(setup, "is-enabled", "mirrorlogd.service", "enabled", true))
		return;
	report_add(setup->report, (struct finding){
				      .code = "daemon-resource",
				      .severity = HEALTH_CRITICAL,
				      .subject = "mirrorlogd",
				      .text = "Pacemaker has no clone of ocf:mirrorlog:daemon",
				      .consequence = "a node without the daemon cannot activate a mirror",
				      .help = "see SETUP in mirrorlog(7)",
				  });
}

void check_resources(struct setup *setup)
{
	xmlNode *daemon = find_service(setup, "mirrorlog", "daemon", "mirrorlogd");
	bool has_mirror = false;

	FOR_PRIMITIVES (resource, setup->cib) {
		if (!cib_has_agent(setup->cib, resource, "mirrorlog", "mirror"))
			continue;
		has_mirror = true;
		if (daemon != NULL)
			check_follows(setup, resource, daemon);
		check_mirror(setup, resource, daemon);
	}
	if (has_mirror || daemon != NULL)
		check_daemon(setup, daemon);
}
