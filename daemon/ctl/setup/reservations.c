/* SPDX-License-Identifier: GPL-2.0-or-later */
/* check-setup: the rules of "Fencing with SCSI reservations" in mirrorlog-sites(7). */
#include <string.h>

#include "daemon/ctl/setup/fence_devices.h"
#include "daemon/ctl/setup/query.h"

#define UNFENCED_DISK "a fenced node can still write, which corrupts data"

/* Only the first one of a device is shown. */
static void report_fault(xmlNode *device, enum health severity, const char *text, const char *consequence)
{
	report_add("scsi-fencing", severity, xml_get(device, "id"),
		   report_format("the fence device %s %s", xml_get(device, "id"), text), consequence,
		   "see \"Fencing with SCSI reservations\" in mirrorlog-sites(7)");
}

static bool lists_disk(struct setup *setup, const char *list, const struct labelled_disk *disk)
{
	for (size_t length; *list != '\0'; list += length + (list[length] != '\0')) {
		length = strcspn(list, ", ");
		if (leg_has_uuid(inventory_disk(&setup->found, report_format("%.*s", (int)length, list)),
				 leg_uuid(disk)))
			return true;
	}
	return false;
}

static void check_disk(struct setup *setup, xmlNode *device, const struct labelled_disk *disk)
{
	const char *name = report_format("%s of %s", disk->path, disk->label.name);
	struct query held = QUERY("sg_persist", "--no-inquiry", "--readonly", "--in", "--read-reservation",
				  disk->path);

	if (!lists_disk(setup, cib_parameter(setup->cib, device, "devices"), disk))
		report_fault(device, HEALTH_CRITICAL, report_format("does not list %s", name), UNFENCED_DISK);
	else if (held.status != 0)
		report_unchecked("scsi-fencing", "the reservation of %s: %s", name, held.why);
	else if (strstr(held.output, "Reservation follows") == NULL)
		report_fault(device, HEALTH_CRITICAL, report_format("has no reservation on %s", name),
			     UNFENCED_DISK);
	query_free(&held);
}

static void check_settings(struct setup *setup, xmlNode *device)
{
	if (strstr(cib_parameter(setup->cib, device, "sg_persist_path"), "sg_persist-keep-key") == NULL)
		report_fault(
		    device, HEALTH_WARNING, "lacks sg_persist_path with the script sg_persist-keep-key",
		    "the node that fences can lose its own key for a moment, and fail a healthy leg");
	FOR_NODES (node, setup)
		if (fence_device_covers(setup, device, node->pacemaker_name) &&
		    fence_last_level(setup, node->pacemaker_name, NULL) ==
			fence_last_level(setup, node->pacemaker_name, device))
			report_fault(device, HEALTH_WARNING,
				     report_format("is followed by no other fencing level for %s",
						   node->pacemaker_name),
				     "while a listed disk is unreadable, no node can be fenced");
	if (!cib_is_true(cib_parameter(setup->cib, device, "aptpl")))
		report_fault(device, HEALTH_WARNING, "lacks aptpl=1",
			     "after a power cut of an array, " UNFENCED_DISK);
}

static void check_device(struct setup *setup, xmlNode *device)
{
	if (setup->has_two_node)
		report_fault(device, HEALTH_CRITICAL, "uses reservations, and the cluster has two_node",
			     "a fenced node keeps quorum and can register again, which corrupts data");
	FOR_FOUND_MIRRORS (mirror, &setup->found)
		FOR_DISKS (disk, mirror->disks)
			if (!inventory_has_left(mirror, disk))
				check_disk(setup, device, disk);
	if (cib_has_agent(setup->cib, device, "", "fence_mpath"))
		report_fault(device, HEALTH_WARNING, "cannot make its reservations persistent",
			     "after a power cut of an array, " UNFENCED_DISK);
	check_settings(setup, device);
}

void check_reservations(struct setup *setup)
{
	FOR_FENCE_DEVICES (device, setup->cib)
		if (cib_has_agent(setup->cib, device, "", "fence_scsi") ||
		    cib_has_agent(setup->cib, device, "", "fence_mpath"))
			check_device(setup, device);
}
