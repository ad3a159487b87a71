/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/disk/survey.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <xxhash.h>

#include "common/bytes.h"
#include "daemon/port/system/sysfs.h"

/* A search for disks, udev and mirrorlogctl open a disk exclusively for a moment. */
#define OPEN_TRIES    20
#define OPEN_PAUSE_US 100000

/* The parts of a fingerprint. */
enum { WWID_OFFSET = 0, START_OFFSET = 8 };

struct uuid survey_fingerprint(const char *wwid, uint64_t start_hash)
{
	struct uuid fingerprint;

	bytes_put_u64(fingerprint.bytes + WWID_OFFSET, *wwid == '\0' ? 0 : XXH3_64bits(wwid, strlen(wwid)));
	bytes_put_u64(fingerprint.bytes + START_OFFSET, start_hash);
	return fingerprint;
}

static bool is_in_use(const struct labelled_disk *disk, const char *scratch_dir)
{
	for (unsigned tries = 0; tries < OPEN_TRIES; tries++) {
		int fd, error = find_open(disk, O_RDONLY | O_EXCL, scratch_dir, &fd);

		if (error == 0)
			close(fd);
		if (error != -EBUSY)
			return false;
		(void)usleep(OPEN_PAUSE_US);
	}
	return true;
}

static bool has_part(const struct labelled_disk *disk, const struct uuid *fingerprint, size_t offset)
{
	uint64_t wanted = bytes_get_u64(fingerprint->bytes + offset);
	const struct uuid own = survey_fingerprint(disk->wwid, disk->start_hash);

	return wanted != 0 && bytes_get_u64(own.bytes + offset) == wanted;
}

struct survey survey_run(const struct uuid *fingerprint, const char *disks_dir, const char *scratch_dir)
{
	const struct find_request request = {.disks_dir = disks_dir,
					     .scratch_dir = scratch_dir,
					     .with_all = true};
	struct survey survey = {.misfit = MISFIT_MISSING};
	size_t count = 0, offset = START_OFFSET;
	struct labelled_disk *disks = NULL;

	if (find_labels(&request, &disks, &count) != 0)
		return (struct survey){.misfit = MISFIT_MISSING, .is_in_use = true}; /* it may be */
	for (size_t i = 0; i < count; i++) {
		/* A disk that does not answer may be mounted all the same. */
		if (disks[i].error != 0 && disks[i].major != 0)
			sysfs_wwid(makedev(disks[i].major, disks[i].minor), disks[i].wwid);
		if (has_part(&disks[i], fingerprint, WWID_OFFSET))
			offset = WWID_OFFSET;
	}
	for (size_t i = 0; i < count; i++) {
		if (!has_part(&disks[i], fingerprint, offset))
			continue;
		survey.is_in_use = survey.is_in_use || is_in_use(&disks[i], scratch_dir);
		if (disks[i].error != 0)
			continue;
		/* Disks with equal starts may be clones, which differ once one of them is written. */
		survey.misfit = survey.misfit != MISFIT_MISSING && offset == WWID_OFFSET ? MISFIT_DUPLICATE
											 : MISFIT_NONE;
		if (disks[i].traits.size_bytes > survey.traits.size_bytes)
			survey.traits = disks[i].traits;
	}
	/* A blank disk may have another WWID here, or none. It has nothing to lose. */
	if (survey.misfit == MISFIT_MISSING && bytes_get_u64(fingerprint->bytes + START_OFFSET) == 0)
		survey.misfit = MISFIT_NONE;
	find_free(disks, count);
	return survey;
}
