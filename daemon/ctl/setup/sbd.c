/* SPDX-License-Identifier: GPL-2.0-or-later */
/* check-setup: the rules of "Fencing with SBD" in mirrorlog-sites(7). */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "daemon/ctl/setup/advice.h"
#include "daemon/ctl/setup/fence_devices.h"
#include "daemon/ctl/setup/place.h"
#include "daemon/port/system/defaults_file.h"

#define CODE  "pacemaker-fencing"
#define FAILS "fencing fails before the watchdog has expired, so writes wait for an administrator"
#define HELP  "see \"Fencing with SBD\" and \"Timeouts\" in mirrorlog-sites(7)"

#define WATCHDOG_DEFAULT_S 5
#define REQUEST_DEFAULT_S  60

static const char *sbd_setting(const char *name)
{
	char *value = defaults_file_get(access("/etc/sysconfig/sbd", F_OK) == 0 ? "/etc/sysconfig/sbd"
										: "/etc/default/sbd",
					name);
	const char *kept = report_format("%s", value);

	free(value);
	return kept;
}

static void check_disks(struct setup *setup, const char *subject, const char *devices)
{
	const char *mirror = place_of(setup, devices, NULL).mirror;

	if (mirror != NULL)
		report_add(CODE, HEALTH_CRITICAL, subject,
			   report_format("%s names a disk that lies on the mirror %s", subject, mirror),
			   "the mirror waits for fencing, and fencing for the mirror",
			   "use the disks themselves, or for SBD disks of its own");
}

/* A negative timeout stands for twice that of the watchdog. */
static void check_timeouts(struct setup *setup)
{
	const char *given = cib_property(setup->cib, "stonith-watchdog-timeout"),
		   *request = cib_property_name(setup->cib, "stonith-timeout");
	uint64_t watchdog_s = cib_seconds(sbd_setting("SBD_WATCHDOG_TIMEOUT"), WATCHDOG_DEFAULT_S);
	uint64_t wait_s = cib_seconds(*given == '-' ? "" : given, 2 * watchdog_s);

	setup->watchdog_wait_s = wait_s;
	if (cib_interval_seconds(cib_property(setup->cib, request), REQUEST_DEFAULT_S) <= wait_s)
		report_add(CODE, HEALTH_CRITICAL, "stonith-timeout",
			   report_format("%s is not above the %" PRIu64
					 " s that Pacemaker waits for the watchdog",
					 request, wait_s),
			   FAILS, advise_property(request, report_format("%" PRIu64, 2 * wait_s)));
	if (wait_s < 2 * watchdog_s || watchdog_s <= setup->quorum_device_sync_s)
		report_add(CODE, wait_s <= watchdog_s ? HEALTH_CRITICAL : HEALTH_WARNING,
			   "SBD_WATCHDOG_TIMEOUT",
			   "SBD_WATCHDOG_TIMEOUT does not lie between the quorum device's sync_timeout and "
			   "half of Pacemaker's wait for the watchdog",
			   "a healthy node can be reset, or a running one can count as dead", HELP);
}

static bool is_needless(struct setup *setup, xmlNode *device)
{
	FOR_NODES (node, setup)
		if (fence_device_covers(setup, device, node->pacemaker_name) &&
		    !watchdog_covers(setup, node->pacemaker_name))
			return false;
	return !cib_has_agent(setup->cib, device, "", "fence_watchdog");
}

static void check_watchdog(struct setup *setup)
{
	if (setup->has_two_node)
		report_add(
		    CODE, HEALTH_CRITICAL, "stonith-watchdog-timeout",
		    "Pacemaker relies on the watchdog, which needs real quorum, but the cluster has two_node",
		    "a node that is cut off keeps quorum, so the watchdog cannot decide which one continues",
		    "add a quorum device; " HELP);
	if (strcmp(sbd_setting("SBD_WATCHDOG_DEV"), "/dev/null") == 0)
		report_add(CODE, HEALTH_CRITICAL, "SBD_WATCHDOG_DEV",
			   "Pacemaker relies on the watchdog, but SBD_WATCHDOG_DEV=/dev/null turns it off",
			   FALSE_DEATH_CONSEQUENCE, HELP);
	check_timeouts(setup);
	FOR_FENCE_DEVICES (device, setup->cib)
		if (is_needless(setup, device))
			report_add(CODE, HEALTH_WARNING, xml_get(device, "id"),
				   report_format("Pacemaker tries the fence device %s before the watchdog",
						 xml_get(device, "id")),
				   "if that device is unreachable, " FAILS,
				   report_format("%s %s",
						 advise("pcs stonith delete", "crm --force configure delete"),
						 xml_get(device, "id")));
}

void check_sbd(struct setup *setup)
{
	check_disks(setup, "SBD_DEVICE", sbd_setting("SBD_DEVICE"));
	FOR_FENCE_DEVICES (device, setup->cib) {
		check_disks(setup, xml_get(device, "id"), cib_parameter(setup->cib, device, "devices"));
		check_disks(setup, xml_get(device, "id"), cib_parameter(setup->cib, device, "sbd_device"));
	}
	if (has_watchdog_fencing(setup))
		check_watchdog(setup);
	else if (cib_is_true(cib_property(setup->cib, "have-watchdog")))
		report_unchecked(CODE, "the timeouts and the sites of SBD's disks");
}
