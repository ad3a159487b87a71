/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/system/kernel_defects.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/utsname.h>

#define VERSION(major, minor) (((major)*1000U + (minor)) * 1000U)
#define SEE_MANUAL	      ". See KNOWN LIMITS in mirrorlogd(8)"

/* Linux 6.18.50, 7.2.4 and 7.3 changed dm-io by the commits 62dc37a819a5 and 47a5e62f3987, which end one defect and begin another. */
#define DM_IO_6_18 (VERSION(6, 18) + 50)
#define DM_IO_7_2  (VERSION(7, 2) + 4)

static const struct {
	unsigned first, fixed;
	const char *warning;
	unsigned gap_first, gap_end; /* versions in between that lack the defect */
} defects[] = {
    [DEFECT_MISALIGNED_IO] =
	{VERSION(6, 18), DM_IO_7_2,
	 .warning = "on this kernel, dm-mirror can crash on direct I/O from a misaligned buffer, "
		    "and QEMU makes such a read whenever it opens a disk with cache=none. Managed "
		    "mirrors avoid that by not retrying failed reads on another leg" SEE_MANUAL,
	 .gap_first = DM_IO_6_18, .gap_end = VERSION(6, 19)},
    [DEFECT_IGNORED_ERRORS] =
	{DM_IO_6_18, UINT_MAX,
	 .warning = "on this kernel, a leg that rejects I/O as invalid or unsupported may stay in "
		    "the mirror, and the legs may then differ" SEE_MANUAL,
	 .gap_first = VERSION(6, 19), .gap_end = DM_IO_7_2},
    [DEFECT_OPEN_GROUP] =
	{VERSION(6, 6), UINT_MAX,
	 .warning = "on this kernel, any local user may be able to subscribe to dm-mirror's log "
		    "requests and make them fail, which forces a full resync" SEE_MANUAL},
    [DEFECT_HUNG_TASK] = {VERSION(6, 7), VERSION(6, 9) + 3,
			  .warning = "on this kernel, dm-delay may be reported as a hung task, so do not set "
				     "kernel.hung_task_panic" SEE_MANUAL},
    [DEFECT_LARGE_SECTORS] =
	{0, VERSION(6, 12),
	 .warning = "on this kernel, direct I/O from a buffer that is not page-aligned may fail on "
		    "a leg with sectors of more than 512 bytes" SEE_MANUAL},
    [DEFECT_SPLIT_STATISTICS] =
	{0, VERSION(5, 18),
	 .warning = "on this kernel, routes for busy regions are rebuilt about once a minute" SEE_MANUAL},
    [DEFECT_TOO_OLD] =
	{0, VERSION(5, 10),
	 .warning = "mirrorlogd needs Linux 5.10 or later. On this kernel, its helpers may keep disks "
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

static bool version_has(enum kernel_defect defect, const char *release)
{
	unsigned major, minor, patch = 0, version;

	if (sscanf(release, "%3u.%3u.%3u", &major, &minor, &patch) < 2)
		return false;
	version = VERSION(major, minor) + patch;
	return version >= defects[defect].first && version < defects[defect].fixed &&
	       (version < defects[defect].gap_first || version >= defects[defect].gap_end);
}

/* Vendors backport both defects and fixes, so the symbols overrule the version where they tell. */
static bool running_kernel_has(enum kernel_defect defect, struct symbols symbols)
{
	struct utsname host;
	const bool by_version = uname(&host) == 0 && version_has(defect, host.release);

	if (defect == DEFECT_OPEN_GROUP)
		return by_version || symbols.cn_bind;
	if (defect == DEFECT_IGNORED_ERRORS && symbols.list_next_page)
		return by_version || !symbols.bio_next_page;
	if (defect == DEFECT_MISALIGNED_IO && symbols.list_next_page)
		return symbols.bio_next_page && (by_version || symbols.bio_split_io_at);
	return by_version;
}

const char *kernel_defect_warning(enum kernel_defect defect, const char *release)
{
	if (release != NULL)
		return version_has(defect, release) ? defects[defect].warning : NULL;
	return running_kernel_has(defect, defect <= DEFECT_OPEN_GROUP ? read_symbols() : (struct symbols){})
		   ? defects[defect].warning
		   : NULL;
}

struct kernel_defects kernel_defects_find(void)
{
	const struct symbols symbols = read_symbols();
	struct kernel_defects found = {};

	for (enum kernel_defect defect = 0; defect < KERNEL_DEFECTS; defect++)
		if (running_kernel_has(defect, symbols))
			found.warnings[defect] = defects[defect].warning;
	return found;
}
