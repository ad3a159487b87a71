/* SPDX-License-Identifier: GPL-2.0-or-later */
/* check-setup: volume groups on a mirror that activate by themselves, or that this node could not activate. */
#include <string.h>

#include <libudev.h>

#include "common/shell_word.h"
#include "daemon/ctl/client/members.h"
#include "daemon/ctl/client/name.h"
#include "daemon/ctl/setup/cib.h"
#include "daemon/ctl/setup/lvm_settings.h"
#include "daemon/ctl/setup/place.h"
#include "daemon/ctl/setup/query.h"
#include "daemon/ctl/setup/setup.h"
#include "daemon/port/system/multipath_map.h"
#include "daemon/port/system/sysfs.h"

#define CODE "autoactivation"

static const char FIELDS[] = "vg_name,vg_tags,vg_shared,vg_systemid,vg_autoactivation,lv_name,lv_tags,lv_"
			     "autoactivation,lv_skip_activation";

struct walk {
	struct setup *setup;
	struct udev *udev;
	char mirror[NAME_BYTES];
	unsigned depth;
	bool is_hidden; /* the current device, by LVM's filter or devices file */
	bool has_settings;
	struct lvm_settings settings;
};

static bool is_set(struct json_object *volume, const char *field)
{
	return strcmp(member_text(volume, field), "1") == 0;
}

/* A shared volume group needs its locks first. */
static bool activates_itself(struct walk *walk, struct json_object *volume)
{
	if (walk->is_hidden || is_set(volume, "vg_shared") || !is_set(volume, "vg_autoactivation") ||
	    !is_set(volume, "lv_autoactivation") || is_set(volume, "lv_skip_activation"))
		return false;
	return lvm_settings_autoactivate(&walk->settings, volume);
}

/* A guest's volume group is hidden on purpose. It has no resource, and would activate by itself. */
static bool is_for_cluster(struct walk *walk, struct json_object *volume)
{
	FOR_PRIMITIVES (resource, walk->setup->cib)
		if (strcmp(cib_volume_group(walk->setup->cib, resource), member_text(volume, "vg_name")) == 0)
			return true;
	return is_set(volume, "vg_shared") || !is_set(volume, "vg_autoactivation");
}

static void report_unusable(struct walk *walk, const char *group, const char *cause, const char *help)
{
	report_add("volume-group", HEALTH_WARNING, group,
		   report_format("LVM refuses the volume group %s on %s, because %s", group, walk->mirror,
				 cause),
		   "this node cannot take over", help);
}

static void note_group(struct walk *walk, const char *name, bool has_locks)
{
	struct json_object *groups = walk->setup->volume_groups, *group = json_object_new_object();

	(void)json_object_object_add(group, "mirror", json_object_new_string(walk->mirror));
	(void)json_object_object_add(group, "name", json_object_new_string(name));
	(void)json_object_object_add(group, "has_locks", json_object_new_boolean(has_locks));
	if (array_count(groups) > 0 &&
	    json_object_equal(group, json_object_array_get_idx(groups, array_count(groups) - 1)))
		json_object_put(group);
	else
		(void)json_object_array_add(groups, group);
}

static void check_volume(struct walk *walk, const char *path, struct json_object *volume)
{
	const char *group = member_text(volume, "vg_name");
	bool has_owner = *member_text(volume, "vg_systemid") != '\0';
	bool is_on_one_node = has_owner ||
			      has_one_writer(inventory_called(&walk->setup->found, walk->mirror, NULL));

	note_group(walk, group, is_set(volume, "vg_shared"));
	if (walk->is_hidden && is_for_cluster(walk, volume))
		report_unusable(walk, group, "its filter or devices file excludes the mirror",
				report_format("admit it in lvm.conf, or: lvmdevices --adddev %s",
					      shell_word(path, "DEVICE").text));
	else if (!walk->is_hidden && has_owner && !walk->settings.has_system_id)
		report_unusable(walk, group, "this node has no system ID",
				"echo 'global { system_id_source = \"uname\" }' >>/etc/lvm/lvmlocal.conf");
	if (!activates_itself(walk, volume))
		return;
	report_add(
	    CODE, is_on_one_node ? HEALTH_WARNING : HEALTH_CRITICAL, group,
	    report_format("the volume group %s activates by itself with the mirror %s", group, walk->mirror),
	    is_on_one_node
		? "it keeps the mirror from stopping, which gets the node fenced"
		: "it keeps the mirror from stopping, and is active on all nodes, where a second mount "
		  "destroys data",
	    report_format("%svgchange --setautoactivation n %s",
			  has_owner ? "on the node that owns it: " : "", shell_word(group, "VG").text));
}

/* Without --devices, LVM applies its filters. It may then read all disks, so none must hang. */
static bool is_hidden(struct walk *walk, const char *path)
{
	struct query listing;
	bool is_refused;

	if (!walk->setup->has_all_disks)
		return false;
	listing = QUERY("lvm", "pvs", "--readonly", "--nolocking", "--foreign", "--shared", path);
	is_refused = listing.status > 0;
	if (listing.status < 0)
		report_unchecked("volume-group", "%s: %s", path, listing.why);
	query_free(&listing);
	return is_refused;
}

/* LVM takes no lock, and reads only this device. */
static void check_device(struct walk *walk, const char *path)
{
	struct query listing = QUERY("lvm", "lvs", "--readonly", "--nolocking", "--foreign", "--shared",
				     "--devices", path, "--binary", "--reportformat", "json", "--options",
				     FIELDS, LVM_PLAIN_OUTPUT);
	struct json_object *answer = json_tokener_parse(listing.output), *reports = member(answer, "report");
	struct json_object *volumes = array_count(reports) > 0
					  ? member(json_object_array_get_idx(reports, 0), "lv")
					  : NULL;

	if (listing.status != 0 || volumes == NULL)
		report_unchecked(CODE, "%s: %s", path, listing.why);
	if (array_count(volumes) > 0 && !walk->has_settings) {
		walk->settings = lvm_settings_read();
		walk->has_settings = true;
	}
	walk->is_hidden = array_count(volumes) > 0 && is_hidden(walk, path);
	for (size_t i = 0; i < array_count(volumes); i++)
		check_volume(walk, path, json_object_array_get_idx(volumes, i));
	json_object_put(answer);
	query_free(&listing);
}

static bool has_other_content(struct udev *udev, dev_t device)
{
	struct udev_device *entry = udev_device_new_from_devnum(udev, 'b', device);
	const char *type = entry != NULL ? udev_device_get_property_value(entry, "ID_FS_TYPE") : NULL;
	bool is_other = type != NULL && *type != '\0' && strcmp(type, "LVM2_member") != 0;

	udev_device_unref(entry);
	return is_other;
}

/* A physical volume can also be a partition of the mirror, or be encrypted. */
static void check_stack(void *context, dev_t device)
{
	struct walk *walk = context;
	char uuid[2 * NAME_BYTES], name[NAME_BYTES];

	(void)sysfs_read(device, "dm/uuid", uuid, sizeof(uuid));
	if (after_prefix(uuid, "LVM-") != NULL || !sysfs_read(device, "dm/name", name, sizeof(name)))
		return;
	if (!has_other_content(walk->udev, device))
		check_device(walk, report_format("/dev/mapper/%s", name));
	if (++walk->depth < STACK_DEPTH_MAX)
		sysfs_visit(device, "holders", check_stack, walk);
	walk->depth--;
}

static bool may_block(dev_t device)
{
	uint64_t suspended;

	return (sysfs_read_number(device, "dm/suspended", &suspended) && suspended != 0) ||
	       multipath_map_has_no_path(device);
}

/* An LVM that hangs would keep the mirror open. */
static void check_if_mirror(void *context, dev_t device)
{
	struct walk *walk = context;
	char uuid[2 * NAME_BYTES];

	if (!sysfs_read(device, "dm/uuid", uuid, sizeof(uuid)) ||
	    after_prefix(uuid, DEVICE_UUID_PREFIX) == NULL ||
	    !sysfs_read(device, "dm/name", walk->mirror, sizeof(walk->mirror)))
		return;
	if (sysfs_stack_matches(device, may_block) ||
	    strcmp(member_text(status_mirror(walk->setup->status, walk->mirror), "state"), "failed") == 0)
		report_unchecked(CODE, "a read from %s could hang", walk->mirror);
	else
		check_stack(walk, device);
}

void check_lvm(struct setup *setup)
{
	struct walk walk = {.setup = setup};

	if (!program_is_installed("lvm"))
		return;
	walk.udev = udev_new();
	setup->volume_groups = json_object_new_array();
	sysfs_visit_all(check_if_mirror, &walk);
	FOR_FOUND_MIRRORS (mirror, &setup->found)
		if (!mirror->is_mapped)
			report_unchecked(CODE, "%s is not active, so its volume groups are unknown",
					 mirror->word);
	lvm_settings_free(&walk.settings);
	udev_unref(walk.udev);
}
