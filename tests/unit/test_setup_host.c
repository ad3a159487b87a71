/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What check-setup finds on a made-up host with one disk: kernel defects, endless queueing, and autoactivation. */
#include <fcntl.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/utsname.h>

#include "daemon/ctl/client/members.h"
#include "daemon/ctl/setup/place.h"
#include "daemon/ctl/setup/query.h"
#include "daemon/ctl/setup/setup.h"
#include "daemon/port/system/disk_queue.h"
#include "daemon/port/system/kernel_modules.h"
#include "daemon/port/system/multipath_map.h"
#include "daemon/port/system/sysfs.h"
#include "tests/unit/runner.h"

static const struct host {
	const char *findings, *release;
	const char *multipathd; /* a shell command in its place; NULL: the disk does not queue */
	const char *path_timeout;
	bool panics, has_large_sectors, is_nvme, lacks_switch, spreads_reads, has_bfq;
	const char *symbols; /* NULL: the kernel does not list them */
} HOSTS[] = {
    {"", .release = "6.8.0"},
    {"kernel-defect:hung-task ", "6.8.0", .panics = true},
    {"kernel-defect:large-sectors ", "6.8.0", .has_large_sectors = true},
    {"", "6.12.0", .panics = true, .has_large_sectors = true},
    {"kernel-defect:misaligned-io ", .release = "6.18.1"},
    {"kernel-defect:misaligned-io ", "6.12.0-264.el10",
     .symbols = "0 T bio_split_io_at\n0 t list_next_page\t[dm_mod]\n0 t bio_next_page\t[dm_mod]\n"},
    {"", .release = "7.2.6"},
    {"", .release = "7.3.0"},
    {"", .release = "5.17.15"},
    {"", "6.1", .lacks_switch = true},
    {"", "6.1", .spreads_reads = true},
    {"kernel-module:module ", "6.1", .lacks_switch = true, .spreads_reads = true},
    {"nvme-multipath:disk ", "6.1", .is_nvme = true},
    {"path-timeout:disk ", "6.1", .path_timeout = "20"},
    {"", "6.1", .path_timeout = "19"},
    {"", "6.1", .path_timeout = "off"},
    {"io-scheduler:sda ", "6.1", .has_bfq = true},
    {"endless-queueing:disk ", "6.1", .multipathd = "echo map2/5 chk; echo map/on"},
    {"endless-queueing:disk ", "6.1", .multipathd = "echo map/-"},
    {"endless-queueing:disk ", "6.1", .multipathd = "exit 1"},
    {"", "6.1", .multipathd = "echo map2/on; echo map/5 chk"},
    {"", "6.1", .multipathd = "echo map/9 sec"},
    {"", "6.1", .multipathd = "echo map/off"},
    {"", "6.1", .multipathd = "echo timeout"},
    {"", "6.1", .multipathd = "echo error -104 receiving packet; exit 1"},
};

static const struct host *host;
static char findings[256], programs[] = "/tmp/setup-host-XXXXXX";

int uname(struct utsname *name)
{
	(void)snprintf(name->release, sizeof(name->release), "%s", host->release);
	return 0;
}

FILE *fopen(const char *path, const char *mode)
{
	int fd;

	if (strcmp(path, "/proc/kallsyms") == 0)
		return host->symbols == NULL ? NULL
					     : fmemopen((char *)host->symbols, strlen(host->symbols), "r");
	fd = open(path, mode[0] == 'r' ? O_RDONLY : O_WRONLY | O_CREAT | O_TRUNC, 0600);
	return fd < 0 ? NULL : fdopen(fd, mode);
}

const char *kernel_module_name(enum kernel_module module)
{
	(void)module;
	return "module";
}

enum module_state kernel_module_state(const char *root, enum kernel_module module)
{
	(void)root;
	return module == MODULE_SWITCH && host->lacks_switch ? MODULE_MISSING : MODULE_PRESENT;
}

bool sysfs_any_reads(const char *pattern, const char *text)
{
	return host->panics && strcmp(pattern, "/proc/sys/kernel/hung_task_panic") == 0 &&
	       strcmp(text, "1") == 0;
}

bool sysfs_read(dev_t device, const char *name, char *ret_text, size_t size)
{
	(void)device;
	return snprintf(ret_text, size, "%s", strcmp(name, "dm/uuid") == 0 ? "mirrorlogd-1" : "map") > 0;
}

bool sysfs_read_number(dev_t device, const char *name, uint64_t *ret_number)
{
	(void)device, (void)name, (void)ret_number;
	return false;
}

bool sysfs_stack_matches(dev_t device, bool (*match_fn)(dev_t disk))
{
	return match_fn(device);
}

void sysfs_visit_all(sysfs_visit_fn *visit, void *context)
{
	visit(context, 0);
}

void sysfs_visit(dev_t device, const char *directory, sysfs_visit_fn *visit, void *context)
{
	(void)device, (void)directory, (void)visit, (void)context;
}

void sysfs_visit_stack(dev_t device, sysfs_visit_fn *visit, void *context)
{
	visit(context, device);
}

bool sysfs_read_path(const char *path, char *ret_text, size_t size)
{
	(void)path;
	return snprintf(ret_text, size, "%s", host->path_timeout) > 0;
}

int __wrap_glob64(const char *pattern, int flags, void *error_fn, glob_t *ret_paths);
int __real_glob64(const char *pattern, int flags, void *error_fn, glob_t *ret_paths);

int __wrap_glob64(const char *pattern, int flags, void *error_fn, glob_t *ret_paths)
{
	return __real_glob64(host->path_timeout != NULL && strstr(pattern, "iscsi") != NULL ? "/" : pattern,
			     flags, error_fn, ret_paths);
}

bool sysfs_is_nvme_multipath(dev_t device)
{
	(void)device;
	return host->is_nvme;
}

void disk_queues_visit(dev_t device, queue_visit_fn *visit, void *context)
{
	(void)device;
	visit(context, "sda");
}

bool disk_queue_has_bfq(const char *queue)
{
	(void)queue;
	return host->has_bfq;
}

bool multipath_is_map_uuid(const char *uuid)
{
	(void)uuid;
	return false;
}

bool multipath_map_has_no_path(dev_t device)
{
	(void)device;
	return false;
}

bool multipath_map_queues(dev_t device)
{
	(void)device;
	return host->multipathd != NULL;
}

enum disk_role inventory_role(const struct found_mirror *mirror, const struct labelled_disk *disk)
{
	(void)mirror, (void)disk;
	return ROLE_MEMBER;
}

const struct found_mirror *inventory_called(const struct found_disks *found, const char *name,
					    const struct found_mirror *except)
{
	(void)found, (void)name, (void)except;
	return NULL;
}

bool has_one_writer(const struct found_mirror *mirror)
{
	(void)mirror;
	return false;
}

const char *report_format(const char *format, ...)
{
	static char text[512];
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(text, sizeof(text), format, arguments);
	va_end(arguments);
	return text;
}

void report_add(const char *code, enum health severity, const char *subject, const char *text,
		const char *consequence, const char *help)
{
	size_t used = strlen(findings);

	(void)severity, (void)text, (void)consequence, (void)help;
	(void)snprintf(findings + used, sizeof(findings) - used, "%s:%s ", code, subject);
}

void report_unchecked(const char *code, const char *format, ...)
{
	(void)code, (void)format;
}

static int make_programs(void **state)
{
	(void)state;
	if (mkdtemp(programs) == NULL || setenv("PROGRAMS", programs, 1) != 0 ||
	    setenv("PATH", programs, 1) != 0)
		return -1;
	queries_begin();
	return system(
	    "cd \"$PROGRAMS\" && printf '#!/bin/sh\\neval \"$ANSWER\"' >multipathd && chmod +x multipathd && "
	    "ln multipathd lvm");
}

static int remove_programs(void **state)
{
	(void)state;
	return system("rm -r \"$PROGRAMS\"");
}

GROUP_SETUP(make_programs);
GROUP_TEARDOWN(remove_programs);

TEST(each_host_has_its_findings)
{
	static struct labelled_disk disk = {.major = 1, .path = "disk"};
	const struct labelled_disk *disks[] = {&disk, NULL};
	struct found_mirror mirror = {.disks = {disks, 1}, .current = &disk};
	struct setup setup = {.found = {.mirrors = &mirror, .mirror_count = 1}, .fence_timeout_s = 60};

	for (host = HOSTS; host < HOSTS + sizeof(HOSTS) / sizeof(HOSTS[0]); host++) {
		findings[0] = '\0';
		disk.traits.sector_bytes = host->has_large_sectors ? 4096 : 512;
		disk.label.upkeep.settings.values[SETTING_SPREAD_READS] = host->spreads_reads;
		assert_int_equal(setenv("ANSWER", host->multipathd != NULL ? host->multipathd : "", 1), 0);
		check_kernel(&setup);
		check_queueing(&setup);
		assert_string_equal(findings, host->findings);
	}
}

TEST(null_in_a_list_of_lvm_is_skipped)
{
	static const char LVM[] = "test $1 = config && echo 'list=[null,\"vg\"]' || "
				  "echo '{\"report\": [{\"lv\": [{\"vg_name\": \"vg\", "
				  "\"vg_autoactivation\": \"1\", \"lv_autoactivation\": \"1\"}]}]}'";
	struct setup setup = {.status = NULL};

	findings[0] = '\0';
	assert_int_equal(setenv("ANSWER", LVM, 1), 0);
	check_lvm(&setup);
	json_object_put(setup.volume_groups);
	assert_string_equal(findings, "autoactivation:vg ");
}
