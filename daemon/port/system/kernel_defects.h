/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Kernel defects; see KNOWN LIMITS in mirrorlogd(8). */
#ifndef DAEMON_PORT_KERNEL_DEFECTS_H
#define DAEMON_PORT_KERNEL_DEFECTS_H

enum kernel_defect {
	/* The kernel's symbols show these, also where a vendor has backported them. */
	DEFECT_MISALIGNED_IO, /* avoided for the reads of managed mirrors, at a cost */
	DEFECT_IGNORED_ERRORS,
	DEFECT_OPEN_GROUP,
	/* The version of device-mapper's interface shows this one. */
	DEFECT_SPLIT_STATISTICS, /* avoided at a cost */
	/* Only the release shows these. It can mislead, so nothing but messages may depend on them. */
	DEFECT_DROPPED_FLUSH_ERROR,
	DEFECT_HUNG_TASK,
	DEFECT_LARGE_SECTORS, /* matters only with sectors of more than 512 bytes */
	DEFECT_TOO_OLD,
	KERNEL_DEFECTS
};

/* A warning if the running kernel may have the defect, otherwise NULL. For the first three, this reads all its symbols. */
const char *kernel_defect_warning(enum kernel_defect defect);

struct kernel_defects {
	const char *warnings[KERNEL_DEFECTS];
};

/* The result of kernel_defect_warning() for every defect of the running kernel, from one reading of its symbols. */
struct kernel_defects kernel_defects_find(void);

#endif
