/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/system/kernel_defects.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/utsname.h>

#include "daemon/port/system/dm_status.h"

#define VERSION(major, minor, patch) (((major) * 1000U + (minor)) * 1000U + (patch))
#define SEE_MANUAL		     ". See KNOWN LIMITS in mirrorlogd(8)"
#define RANGES_MAX		     5

/* Linux 6.18.50, 7.2.4 and 7.3 changed dm-io by the commits 62dc37a819a5 and 47a5e62f3987, which end one defect and begin another. */
#define DM_IO_6_18 VERSION(6, 18, 50)
#define DM_IO_7_2  VERSION(7, 2, 4)

static const struct {
	struct {
		unsigned first, fixed;
	} ranges[RANGES_MAX]; /* of the versions of kernel.org that have the defect */
	const char *warning;
} defects[] = {
    [DEFECT_MISALIGNED_IO] = {{{VERSION(6, 18, 0), DM_IO_6_18}, {VERSION(6, 19, 0), DM_IO_7_2}},
			      "on this kernel, dm-mirror can crash on direct I/O from a misaligned buffer, "
			      "and QEMU makes such a read whenever it opens a disk with cache=none. Managed "
			      "mirrors avoid that by not retrying failed reads on another leg" SEE_MANUAL},
    [DEFECT_IGNORED_ERRORS] = {{{DM_IO_6_18, VERSION(6, 19, 0)}, {DM_IO_7_2, UINT_MAX}},
			       "on this kernel, a leg that rejects I/O as invalid or unsupported may stay in "
			       "the mirror, and the legs may then differ" SEE_MANUAL},
    [DEFECT_OPEN_GROUP] = {{{VERSION(6, 6, 0), UINT_MAX}},
			   "on this kernel, any local user may be able to subscribe to dm-mirror's log "
			   "requests and make them fail, which forces a full resync" SEE_MANUAL},
    [DEFECT_SPLIT_STATISTICS] =
	{{{0, VERSION(5, 18, 0)}},
	 "on this kernel, routes for busy regions are rebuilt about once a minute" SEE_MANUAL},
    [DEFECT_DROPPED_FLUSH_ERROR] =
	{{{0, VERSION(6, 1, 194)},
	  {VERSION(6, 2, 0), VERSION(6, 6, 164)},
	  {VERSION(6, 7, 0), VERSION(6, 12, 121)},
	  {VERSION(6, 13, 0), VERSION(6, 18, 66)},
	  {VERSION(6, 19, 0), VERSION(7, 3, 7)}},
	 "on this kernel, fsync may succeed although the flush of its journal commit has failed" SEE_MANUAL},
    [DEFECT_HUNG_TASK] = {{{VERSION(6, 7, 0), VERSION(6, 9, 3)}},
			  "on this kernel, dm-delay may be reported as a hung task, so do not set "
			  "kernel.hung_task_panic" SEE_MANUAL},
    [DEFECT_LARGE_SECTORS] = {{{0, VERSION(6, 12, 0)}},
			      "on this kernel, direct I/O from a buffer that is not page-aligned may fail on "
			      "a leg with sectors of more than 512 bytes" SEE_MANUAL},
    [DEFECT_TOO_OLD] = {{{0, VERSION(5, 10, 0)}},
			"mirrorlogd needs Linux 5.10 or later. On this kernel, its helpers may keep disks "
			"and locks open, or not run at all"},
};

/* All of these are exported or called through pointers, so no compiler inlines them. */
struct symbols {
	bool list_next_page;  /* dm-io is loaded, and its symbols are visible */
	bool bio_next_page;   /* commit 62dc37a819a5 has removed it from dm-io */
	bool bio_split_io_at; /* came with the series that lets misaligned buffers reach device-mapper */
	bool cn_bind;	      /* commit bfdfdc2f3b70, which opens the connector's groups */
};

static bool is_symbol(const char *line, const char *name)
{
	const char *found = strstr(line, name);

	return found != NULL && found > line && found[-1] == ' ' &&
	       strchr("\t\n.", found[strlen(name)]) != NULL;
}

/* All false if the list cannot be read. */
static struct symbols read_symbols(void)
{
	FILE *list = fopen("/proc/kallsyms", "re");
	struct symbols symbols = {};
	char line[1024];

	if (list == NULL)
		return symbols;
	while (fgets(line, sizeof(line), list) != NULL) {
		symbols.list_next_page |= is_symbol(line, "list_next_page");
		symbols.bio_next_page |= is_symbol(line, "bio_next_page");
		symbols.bio_split_io_at |= is_symbol(line, "bio_split_io_at");
		symbols.cn_bind |= is_symbol(line, "cn_bind");
	}
	if (ferror(list))
		symbols = (struct symbols){};
	(void)fclose(list);
	return symbols;
}

static bool version_has(enum kernel_defect defect)
{
	unsigned major, minor, patch = 0;
	struct utsname host;

	if (uname(&host) != 0 || sscanf(host.release, "%3u.%3u.%3u", &major, &minor, &patch) < 2)
		return false;
	for (unsigned i = 0; i < RANGES_MAX; i++)
		if (VERSION(major, minor, patch) >= defects[defect].ranges[i].first &&
		    VERSION(major, minor, patch) < defects[defect].ranges[i].fixed)
			return true;
	return false;
}

struct evidence {
	int mapper_version; /* negative: unknown */
	struct symbols symbols;
};

/* Device-mapper is asked first, because that loads its module, whose symbols are needed. */
static struct evidence gather(bool needs_symbols)
{
	const int mapper_version = dm_interface_version();

	return (struct evidence){mapper_version, needs_symbols ? read_symbols() : (struct symbols){}};
}

/* Vendors backport both defects and fixes, so the version decides only where the evidence does not. */
static bool has_defect(enum kernel_defect defect, struct evidence evidence)
{
	const struct symbols symbols = evidence.symbols;
	const bool by_version = version_has(defect);

	if (defect == DEFECT_OPEN_GROUP)
		return by_version || symbols.cn_bind;
	if (defect == DEFECT_IGNORED_ERRORS && symbols.list_next_page)
		return by_version || !symbols.bio_next_page;
	if (defect == DEFECT_MISALIGNED_IO && symbols.list_next_page)
		return symbols.bio_next_page && (by_version || symbols.bio_split_io_at);
	if (defect == DEFECT_SPLIT_STATISTICS && evidence.mapper_version >= 0)
		return evidence.mapper_version < DM_INTERFACE_OF_5_18;
	return by_version;
}

const char *kernel_defect_warning(enum kernel_defect defect)
{
	return has_defect(defect, gather(defect <= DEFECT_OPEN_GROUP)) ? defects[defect].warning : NULL;
}

struct kernel_defects kernel_defects_find(void)
{
	const struct evidence evidence = gather(true);
	struct kernel_defects found = {};

	for (enum kernel_defect defect = 0; defect < KERNEL_DEFECTS; defect++)
		if (has_defect(defect, evidence))
			found.warnings[defect] = defects[defect].warning;
	return found;
}
