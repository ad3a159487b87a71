/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/system/kernel_defects.h"

#include <limits.h>
#include <stdio.h>
#include <sys/utsname.h>

#define VERSION(major, minor) (((major)*1000U + (minor)) * 1000U)
#define SEE_MANUAL	      ". See KNOWN LIMITS in mirrorlogd(8)"

static const struct {
	unsigned first, fixed;
	const char *warning;
} defects[] = {
    [DEFECT_MISALIGNED_IO] = {VERSION(6, 18), VERSION(7, 3),
			      "on this kernel, direct I/O from a misaligned buffer may crash dm-mirror and "
			      "hang the mirror" SEE_MANUAL},
    [DEFECT_IGNORED_ERRORS] = {VERSION(7, 2), UINT_MAX,
			       "on this kernel, a leg that rejects I/O as invalid or unsupported may stay in "
			       "the mirror, and the legs may then differ" SEE_MANUAL},
    [DEFECT_OPEN_GROUP] = {VERSION(6, 6), UINT_MAX,
			   "on this kernel, any local user may be able to subscribe to dm-mirror's log "
			   "requests and make them fail, which forces a full resync" SEE_MANUAL},
    [DEFECT_HUNG_TASK] = {VERSION(6, 7), VERSION(6, 9) + 3,
			  "on this kernel, dm-delay may be reported as a hung task, so do not set "
			  "kernel.hung_task_panic" SEE_MANUAL},
    [DEFECT_LARGE_SECTORS] = {0, VERSION(6, 12),
			      "on this kernel, direct I/O from a buffer that is not page-aligned may fail on "
			      "a leg with sectors of more than 512 bytes" SEE_MANUAL},
    [DEFECT_SPLIT_STATISTICS] =
	{0, VERSION(5, 18),
	 "on this kernel, routes for busy regions are rebuilt about once a minute" SEE_MANUAL},
    [DEFECT_TOO_OLD] = {0, VERSION(5, 10),
			"mirrorlogd needs Linux 5.10 or later. On this kernel, its helpers may keep disks "
			"and locks open, or not run at all"},
};

const char *kernel_defect_warning(enum kernel_defect defect, const char *release)
{
	struct utsname host;
	unsigned major, minor, patch = 0, version;

	if (release == NULL && uname(&host) != 0)
		return NULL;
	if (sscanf(release != NULL ? release : host.release, "%3u.%3u.%3u", &major, &minor, &patch) < 2)
		return NULL;
	version = VERSION(major, minor) + patch;
	return version >= defects[defect].first && version < defects[defect].fixed ? defects[defect].warning
										   : NULL;
}
