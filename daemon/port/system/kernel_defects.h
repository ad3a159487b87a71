/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Kernel defects; see KNOWN LIMITS in mirrorlogd(8). */
#ifndef DAEMON_PORT_KERNEL_DEFECTS_H
#define DAEMON_PORT_KERNEL_DEFECTS_H

enum kernel_defect {
	DEFECT_MISALIGNED_IO, /* avoided for the reads of managed mirrors, at a cost */
	DEFECT_IGNORED_ERRORS,
	DEFECT_OPEN_GROUP,
	DEFECT_HUNG_TASK,
	DEFECT_LARGE_SECTORS,	 /* matters only with sectors of more than 512 bytes */
	DEFECT_SPLIT_STATISTICS, /* avoided at a cost */
	DEFECT_TOO_OLD,
	KERNEL_DEFECTS
};

/*
 * A warning if a kernel of this release (`uname -r`; NULL: the running one) may have the defect, otherwise NULL. The
 * version number decides. For the first three defects, all symbols of the running kernel are read too, to detect backports.
 */
const char *kernel_defect_warning(enum kernel_defect defect, const char *release);

struct kernel_defects {
	const char *warnings[KERNEL_DEFECTS];
};

/* The result of kernel_defect_warning() for every defect of the running kernel, from one reading of its symbols. */
struct kernel_defects kernel_defects_find(void);

#endif
