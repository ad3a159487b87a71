/* SPDX-License-Identifier: GPL-2.0-or-later */
/* check-setup: Pacemaker's resources for the daemon, the mirrors and their users. */
#include <inttypes.h>
#include <string.h>

#include "daemon/ctl/setup/advice.h"
#include "daemon/ctl/setup/cib.h"
#include "daemon/ctl/setup/place.h"
#include "daemon/ctl/setup/reactions.h"
#include "daemon/ctl/setup/units.h"

#define START_MARGIN_S 60
#define PAUSE_MARGIN_S 20 /* for corosync to notice a loss, and for the operation itself */

#define PROMOTED_MONITOR "operations/op[@name = 'monitor'][@role = 'Promoted' or @role = 'Master']"

/* The primitive with that OCF agent, or else with that unit of systemd. */
static xmlNode *find_service(struct setup *setup, const char *provider, const char *type, const char *unit)
{
	xmlNode *cib = setup->cib;
	const char *full_name = report_format("%s.service", unit);

	FOR_PRIMITIVES (resource, cib)
		if (cib_has_agent(cib, resource, provider, type) || cib_has_agent(cib, resource, "", unit) ||
		    cib_has_agent(cib, resource, "", full_name))
			return resource;
	return NULL;
}

static bool has_value_on(struct setup *setup, xmlNode *owner, const char *mirror)
{
	FOR_ELEMENTS (pair, owner, "nvpair")
		if (place_of(setup, xml_get(pair, "value"), mirror).mirror != NULL)
			return true;
	return false;
}

/* `mirror` is NULL for any. */
static bool uses_mirror(struct setup *setup, xmlNode *resource, const char *mirror)
{
	const char *group = report_format("/dev/%s/", cib_volume_group(setup->cib, resource));

	return !cib_is_fence_device(setup->cib, resource) &&
	       (place_of(setup, group, mirror).mirror != NULL || has_value_on(setup, resource, mirror) ||
		has_value_on(setup, cib_template(setup->cib, resource), mirror));
}

/* `why` names what needs `needed_s`. */
static void check_timeout(struct setup *setup, xmlNode *resource, const char *operation, uint64_t needed_s,
			  const char *why)
{
	const char *timeout = cib_timeout(setup->cib, resource, operation), *id = xml_get(resource, "id");

	if (cib_seconds(timeout, needed_s) < needed_s)
		report_add(report_format("%s-timeout", operation), HEALTH_WARNING, id,
			   report_format("%s has a %s timeout of %s, but %s needs %" PRIu64 " s", id,
					 operation, timeout, why, needed_s),
			   "Pacemaker can give up while the mirror waits for a disk or for fencing",
			   advise_timeout(resource, operation, needed_s));
}

/* The advice moves the daemon, and what precedes it in its group, in one change of the CIB. That restarts nothing. */
static void check_daemon_stays(xmlNode *daemon, xmlNode *resource)
{
	const char *clone = cib_outer_id(resource), *moved = "";

	if (daemon == NULL || cib_clone_of(daemon) == NULL || daemon->parent != resource->parent)
		return;
	FOR_ELEMENTS (each, daemon->parent, "primitive") {
		if (each == resource)
			return; /* resource-order comes first */
		moved = report_format("%s %s", moved, xml_get(each, "id"));
		if (each == daemon)
			break;
	}
	report_add(
	    "daemon-group", HEALTH_WARNING, clone,
	    report_format("a failed start of a mirror in %s also stops the daemon", clone),
	    "with a disk missing, --start-after can wait for ever for a stopped daemon",
	    advise(report_format("f=$(mktemp) && pcs cluster cib $f && pcs -f $f resource group add "
				 "daemons%s && pcs -f $f resource clone daemons meta interleave=true && pcs "
				 "-f $f constraint order daemons-clone then %s && pcs -f $f constraint "
				 "colocation add %s with daemons-clone && pcs cluster cib-push $f --config",
				 moved, clone, clone),
		   "with `crm configure edit`, give the daemon a clone of its own; see NEWS"));
}

static void check_file_system(struct setup *setup, xmlNode *files)
{
	const char *directory = cib_parameter(setup->cib, files, "directory");

	if (setup->watchdog_wait_s != 0)
		check_timeout(setup, files, "stop", setup->watchdog_wait_s + PAUSE_MARGIN_S,
			      "fencing by the watchdog");
	FOR_PRIMITIVES (user, setup->cib)
		FOR_ELEMENTS (pair, user, "nvpair")
			if (user != files && is_within(xml_get(pair, "value"), directory))
				check_follows(setup, user, files);
}

static void check_promotion(struct setup *setup, xmlNode *resource, const struct found_mirror *mirror)
{
	const char *id = xml_get(resource, "id");

	if (!cib_is_promotable(resource) && has_one_writer(mirror))
		report_add("no-promotion", HEALTH_CRITICAL, id,
			   report_format("the mirror %s has one writer, but %s is not in a promotable clone",
					 mirror->word, id),
			   "its next start fails, and no node takes over",
			   "see \"XFS that fails over\" or \"GFS2 on all nodes\" in mirrorlog(7)");
	if (cib_is_promotable(resource) && xml_select(resource, PROMOTED_MONITOR) == NULL &&
	    xml_select(cib_template(setup->cib, resource), PROMOTED_MONITOR) == NULL)
		report_add("promoted-monitor", HEALTH_WARNING, id,
			   report_format("%s has no monitor for the promoted role", id),
			   "a writer whose I/O hangs keeps the service",
			   report_format("%s monitor interval=9s timeout=30s role=Promoted",
					 advise(report_format("pcs resource op add %s", id),
						report_format("with `crm configure edit %s`, add: op", id))));
}

static void check_mirror(struct setup *setup, xmlNode *resource, xmlNode *daemon)
{
	const char *name = cib_parameter(setup->cib, resource, "name"), *id = xml_get(resource, "id");
	const struct found_mirror *mirror = inventory_called(&setup->found, name, NULL);

	if (mirror != NULL) {
		uint64_t delay_s = mirror->current->label.upkeep.settings.values[SETTING_START_AFTER];

		name = mirror->current->label.name;
		check_mirror_units(name, mirror->uuid);
		if (delay_s != 0) {
			check_timeout(setup, resource, "start", delay_s + START_MARGIN_S, "--start-after");
			check_daemon_stays(daemon, resource);
		}
	} else if (setup->has_all_disks) {
		report_add(
		    "unknown-mirror", HEALTH_WARNING, id,
		    report_format("the resource %s names the mirror %s, of which this node sees no disk", id,
				  name),
		    "this node cannot take over",
		    "correct the name, or present the disks to this node: mirrorlogctl scan");
	}
	check_mirror_units(name, name);
	check_promotion(setup, resource, mirror);
	FOR_PRIMITIVES (user, setup->cib) {
		if (user == resource || !uses_mirror(setup, user, name))
			continue;
		check_follows(setup, user, resource);
		check_failover(setup, user);
		if (cib_has_agent(setup->cib, user, "heartbeat", "Filesystem"))
			check_file_system(setup, user);
	}
}

static void check_daemon(struct setup *setup, xmlNode *daemon)
{
	xmlNode *dlm = find_service(setup, "pacemaker", "controld", "dlm");

	if (daemon != NULL && dlm != NULL && setup->fencing == FENCING_DLM)
		check_follows(setup, daemon, dlm);
	if (daemon != NULL ? cib_clone_of(daemon) != NULL
			   : unit_is("is-enabled", "mirrorlogd.service", "enabled", true))
		return;
	report_add("daemon-resource", HEALTH_CRITICAL, "mirrorlogd",
		   "Pacemaker has no clone of ocf:mirrorlog:daemon",
		   "a node without the daemon cannot activate a mirror", "see SETUP in mirrorlog(7)");
}

static bool follows_a_mirror(struct setup *setup, xmlNode *resource)
{
	FOR_PRIMITIVES (mirror, setup->cib)
		if (cib_has_agent(setup->cib, mirror, "mirrorlog", "mirror") &&
		    starts_after(setup, resource, mirror))
			return true;
	return false;
}

static void report_unknown_device(const char *id, const char *device)
{
	report_add("unknown-device", HEALTH_WARNING, id,
		   report_format(
		       "%s follows no mirror, and names its device as %s, which this node does not have now",
		       id, device),
		   "if that lies on a mirror, its start can fail, and so can the mirror's stop",
		   "name the device as /dev/mapper/NAME or /dev/VG/LV");
}

/* For a resource that names nothing on a mirror. Returns false if it might use one nevertheless. */
static bool check_other(struct setup *setup, xmlNode *resource)
{
	const char *device = cib_parameter(setup->cib, resource, "device"),
		   *type = cib_attribute(setup->cib, resource, "type");
	struct place place = place_of(setup, device, NULL);
	bool follows = follows_a_mirror(setup, resource);

	if (follows && strcmp(cib_attribute(setup->cib, resource, "class"), "systemd") == 0)
		check_service_unit(type);
	if (!follows && place.is_unknown && place.is_tag)
		report_unknown_device(xml_get(resource, "id"), device);
	return !place.is_unknown && (follows || *device != '\0');
}

static void check_others(struct setup *setup, xmlNode *daemon)
{
	xmlNode *dlm = find_service(setup, "pacemaker", "controld", "dlm");
	const char *unknown = "";

	FOR_PRIMITIVES (resource, setup->cib)
		if (resource != daemon && resource != dlm &&
		    !cib_has_agent(setup->cib, resource, "mirrorlog", "mirror") &&
		    !cib_is_fence_device(setup->cib, resource) && !uses_mirror(setup, resource, NULL) &&
		    !check_other(setup, resource))
			unknown = report_format("%s %s", unknown, xml_get(resource, "id"));
	if (*unknown != '\0')
		report_unchecked("resource-order", "whether these resources use a mirror:%s", unknown);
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
	if (has_mirror)
		check_others(setup, daemon);
}
