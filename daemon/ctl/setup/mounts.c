/* SPDX-License-Identifier: GPL-2.0-or-later */
/* check-setup: the file systems and swap areas on mirrors, whether they are mounted, in /etc/fstab or in the CIB. */
#include <fnmatch.h>
#include <mntent.h>
#include <string.h>

#include "daemon/ctl/setup/cib.h"
#include "daemon/ctl/setup/place.h"
#include "daemon/port/system/defaults_file.h"
#include "daemon/port/system/state_file.h"

#define TWICE_CONSEQUENCE "a second mount destroys it"
#define RECIPE_HELP	  "see \"XFS that fails over\" in mirrorlog(7)"

struct mount {
	const char *source, *directory, *type, *options;
};

static bool has_option(const struct mount *mount, const char *pattern)
{
	char whole[64];

	(void)snprintf(whole, sizeof(whole), "?(*,)%s?(,*)", pattern);
	return fnmatch(whole, mount->options, FNM_EXTMATCH) == 0;
}

/* Only one node may mount it. A bind mount is judged by its source's own entry. */
static bool is_local(struct setup *setup, const struct mount *mount)
{
	if (setup->is_alone || has_option(mount, "?(r)bind"))
		return false;
	if (*mount->type == '\0' || strcmp(mount->type, "auto") == 0) {
		report_unchecked("cloned-mount", "the type of %s is not given", mount->directory);
		return false;
	}
	return fnmatch("@(gfs2|ocfs2)", mount->type, FNM_EXTMATCH) != 0 ||
	       has_option(mount, "lockproto=lock_nolock");
}

/* Remembers the directory if it is on a mirror. */
static struct place locate(struct setup *setup, const struct mount *mount)
{
	struct place place = place_of(setup, mount->source, NULL);
	struct json_object *entry;

	if (place.mirror == NULL || *mount->directory != '/')
		return place;
	entry = json_object_new_object();
	(void)json_object_object_add(entry, "directory", json_object_new_string(mount->directory));
	(void)json_object_object_add(entry, "mirror", json_object_new_string(place.mirror));
	(void)json_object_array_add(setup->mounts, entry);
	return place;
}

/* LVM's system ID does not count, because Pacemaker takes it over from a node that still has the volume mounted. */
static void check_guard(struct setup *setup, const struct mount *mount)
{
	struct place place = locate(setup, mount);
	const struct found_mirror *managed;

	if (place.mirror == NULL || place.is_guarded || !is_local(setup, mount))
		return;
	managed = inventory_called(&setup->found, place.mirror, NULL);
	report_add("unguarded-mount", managed != NULL ? HEALTH_CRITICAL : HEALTH_WARNING, place.mirror,
		   report_format("%s is shared, so another node can also mount the %s on %s", place.mirror,
				 mount->type, mount->source),
		   TWICE_CONSEQUENCE,
		   managed != NULL ? "give the mirror one writer; NEWS has the steps, and " RECIPE_HELP
				   : RECIPE_HELP);
}

static void report_cloned(const struct mount *mount, const char *subject, const char *help)
{
	report_add("cloned-mount", HEALTH_CRITICAL, subject,
		   report_format("each node can mount the %s on %s by itself, but it has no cluster locks",
				 mount->type, mount->source),
		   TWICE_CONSEQUENCE, help);
}

static void check_resource(struct setup *setup, xmlNode *resource)
{
	const struct mount mount = {cib_parameter(setup->cib, resource, "device"),
				    cib_parameter(setup->cib, resource, "directory"),
				    cib_parameter(setup->cib, resource, "fstype"),
				    cib_parameter(setup->cib, resource, "options")};

	if (cib_clone_of(resource) == NULL ||
	    xml_select(cib_clone_of(resource), "*/nvpair[@name = 'clone-max' and @value = '1']") != NULL)
		check_guard(setup, &mount);
	else if (locate(setup, &mount).mirror != NULL && is_local(setup, &mount))
		report_cloned(&mount, xml_get(resource, "id"),
			      report_format("create that resource outside %s, or use GFS2 with lock_dlm",
					    cib_outer_id(resource)));
}

static void check_swap(struct setup *setup, const struct mount *mount)
{
	const char *mirror = place_of(setup, mount->source, NULL).mirror;

	if (mirror != NULL)
		report_add("swap", HEALTH_CRITICAL, mirror,
			   report_format("the swap area %s lies on the mirror %s", mount->source, mirror),
			   "when memory is short, the node can hang",
			   "turn it off with swapoff, and remove it from /etc/fstab");
}

/* Returns true if there is a finding. */
static bool check_started_twice(struct setup *setup, const char *file, const char *name, const char *mirror)
{
	if (mirror == NULL || !cib_manages_mirrors(setup->cib))
		return false;
	report_add("managed-twice", HEALTH_CRITICAL, name,
		   report_format("by %s, systemd opens the mirror %s without Pacemaker", file, mirror),
		   "Pacemaker cannot stop the mirror, and fences the node",
		   report_format("give %s the option noauto there, and a resource of its own", name));
	return true;
}

static void check_fstab(struct setup *setup, const struct mount *mount)
{
	struct place place = locate(setup, mount);

	if (has_option(mount, "noauto") && !has_option(mount, "x-systemd.automount"))
		return;
	if (place.is_unknown)
		report_unchecked("unknown-device", "/etc/fstab names %s, which this node does not have now",
				 mount->source);
	if (place.mirror == NULL)
		return;
	if (strcmp(mount->type, "swap") == 0)
		check_swap(setup, mount);
	else if (!place.is_guarded && is_local(setup, mount))
		report_cloned(mount, mount->directory, "remove it from /etc/fstab; " RECIPE_HELP);
	else if (!check_started_twice(setup, "/etc/fstab", mount->directory, place.mirror) &&
		 !(has_option(mount, "_netdev") && has_option(mount, "nofail")))
		report_add("fstab-options", HEALTH_WARNING, mount->directory,
			   report_format("/etc/fstab mounts %s before the mirror %s can be active",
					 mount->directory, place.mirror),
			   "the boot can fail",
			   "add the options _netdev,nofail,x-systemd.device-timeout=infinity");
}

/* Its fields are the name, the device, the key and the options. */
static void check_crypttab(struct setup *setup, const struct mount *line)
{
	if (!has_option(line, "noauto"))
		(void)check_started_twice(setup, "/etc/crypttab", line->source,
					  place_of(setup, line->directory, NULL).mirror);
}

static void visit_table(struct setup *setup, const char *path,
			void (*check_fn)(struct setup *setup, const struct mount *mount))
{
	FILE *file = fopen(path, "re");

	if (file == NULL)
		return;
	for (const struct mntent *line; (line = getmntent(file)) != NULL;)
		check_fn(setup,
			 &(struct mount){line->mnt_fsname, line->mnt_dir, line->mnt_type, line->mnt_opts});
	(void)fclose(file);
}

static void check_state_directory(struct setup *setup)
{
	char path[PATH_MAX];
	const char *mirror;

	defaults_file_directory(DEFAULTS_FILE, "--state-dir", STATE_DIR_DEFAULT, path);
	mirror = place_of(setup, path, NULL).mirror;
	if (mirror != NULL)
		report_add("state-dir", HEALTH_CRITICAL, mirror,
			   report_format("the daemon's state directory %s lies on the mirror %s", path,
					 mirror),
			   "when a disk fails, all writes wait for ever",
			   "move it to a local disk; see --state-dir in mirrorlogd(8)");
}

void check_mounts(struct setup *setup)
{
	setup->mounts = json_object_new_array();
	visit_table(setup, "/proc/self/mounts", check_guard);
	FOR_PRIMITIVES (resource, setup->cib)
		if (cib_has_agent(setup->cib, resource, "heartbeat", "Filesystem"))
			check_resource(setup, resource);
	visit_table(setup, "/etc/fstab", check_fstab);
	visit_table(setup, "/etc/crypttab", check_crypttab);
	visit_table(setup, "/proc/swaps", check_swap);
	check_state_directory(setup);
}
