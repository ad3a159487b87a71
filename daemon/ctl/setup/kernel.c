/* SPDX-License-Identifier: GPL-2.0-or-later */
/* check-setup: the modules and the known defects of the running kernel. */
#include <fnmatch.h>
#include <string.h>
#include <unistd.h>

#include "daemon/ctl/client/members.h"
#include "daemon/ctl/setup/query.h"
#include "daemon/ctl/setup/setup.h"
#include "daemon/port/system/kernel_defects.h"
#include "daemon/port/system/kernel_modules.h"
#include "daemon/port/system/sysfs.h"

static void report_module(const char *name, const char *cause, const char *help)
{
	bool is_optional = strcmp(name, kernel_module_name(MODULE_SWITCH)) == 0;

	report_add("kernel-module", is_optional ? HEALTH_WARNING : HEALTH_CRITICAL, name,
		   report_format("the kernel module %s %s", name, cause),
		   is_optional ? "--spread-reads has no effect on this node"
			       : "a mirror cannot be activated here, or stops when a disk fails",
		   help);
}

/* For a module that is not loaded. "install NAME /bin/false" is the usual way to forbid one. */
static void check_loadable(const char *name)
{
	struct query plan = QUERY("modprobe", "--dry-run", "--show-depends", name);

	if (plan.status < 0)
		report_unchecked("kernel-module", "%s: %s", name, plan.why);
	else if (plan.status != 0)
		report_module(name, "is missing", KERNEL_MODULE_HELP);
	FOR_LINES (line, plan.output)
		if (fnmatch("install *@(true|false)*( )", line, FNM_EXTMATCH) == 0)
			report_module(name, "is disabled", "remove its `install` line from /etc/modprobe.d");
		else if (after_prefix(line, "insmod ") != NULL &&
			 sysfs_any_reads("/proc/sys/kernel/modules_disabled", "1"))
			report_module(name, "cannot be loaded, because kernel.modules_disabled is set",
				      "list it in /etc/modules-load.d, and reboot");
	query_free(&plan);
}

static void check_module(enum kernel_module module)
{
	const char *name = kernel_module_name(module);

	switch (kernel_module_state("", module)) {
	case MODULE_PRESENT: break;
	case MODULE_INSTALLED: check_loadable(name); break;
	case MODULE_MISSING: report_module(name, "is missing", KERNEL_MODULE_HELP); break;
	case MODULE_UNKNOWN:
		report_unchecked("kernel-module", "%s: the kernel has no module list", name);
		break;
	}
}

static void check_defect(const char *warning, const char *keyword, const char *consequence)
{
	if (warning == NULL)
		return;
	report_add(
	    "kernel-defect", HEALTH_WARNING, keyword, warning, consequence,
	    report_format(
		"boot a kernel with the fix. If this one has it, add kernel-defect:%s to " ACCEPT_VARIABLE,
		keyword));
}

/* For a defect that may not matter here, or that no kernel has fixed, so that a finding could never be cleared. */
static void mention_defect(const char *warning)
{
	if (warning != NULL)
		report_unchecked("kernel-defect", "%s", warning);
}

static bool has_large_sectors(const struct found_disks *found)
{
	FOR_FOUND_MIRRORS (mirror, found)
		FOR_DISKS (disk, mirror->disks)
			if (disk->traits.sector_bytes > SECTOR_BYTES &&
			    inventory_role(mirror, disk) != ROLE_FORMER)
				return true;
	return false;
}

static bool spreads_reads(const struct setup *setup)
{
	FOR_FOUND_MIRRORS (mirror, &setup->found)
		if (mirror->current->label.upkeep.settings.values[SETTING_SPREAD_READS] != 0)
			return true;
	return false;
}

void check_kernel(struct setup *setup)
{
	const struct kernel_defects defects = kernel_defects_find();

	for (unsigned module = 0; module < KERNEL_MODULES; module++)
		if (module != MODULE_SWITCH || spreads_reads(setup))
			check_module((enum kernel_module)module);
	if (setup->has_options && !setup->is_alone && setup->fencing == FENCING_DLM &&
	    access("/sys/kernel/dlm", F_OK) != 0)
		check_loadable("dlm");
	check_defect(defects.warnings[DEFECT_TOO_OLD], "too-old", "mirrors may not start or stop");
	check_defect(defects.warnings[DEFECT_MISALIGNED_IO], "misaligned-io",
		     "applications get the read errors of a failing disk. A misaligned write, or QEMU on an "
		     "external table, hangs that mirror until the node reboots");
	if (sysfs_any_reads("/proc/sys/kernel/hung_task_panic", "1"))
		check_defect(defects.warnings[DEFECT_HUNG_TASK], "hung-task",
			     "a node with an active mirror panics");
	if (has_large_sectors(&setup->found))
		check_defect(defects.warnings[DEFECT_LARGE_SECTORS], "large-sectors",
			     "an application gets errors, or a healthy leg is failed");
	mention_defect(defects.warnings[DEFECT_IGNORED_ERRORS]);
	mention_defect(defects.warnings[DEFECT_OPEN_GROUP]);
	mention_defect(defects.warnings[DEFECT_DROPPED_FLUSH_ERROR]);
}
