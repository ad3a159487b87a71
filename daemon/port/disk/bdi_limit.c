/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/disk/bdi_limit.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "daemon/port/system/sysfs.h"

#define UNLIMITED 1000000 /* ratios are in millionths of the host's dirty threshold */

struct setting {
	uint64_t ratio, strict;
};

/* The two settings differ during a change, so that the successor of a killed daemon recognizes each step of it. */
struct note {
	uint64_t diskseq; /* unlike a device number, it is never reused */
	struct setting from, to;
};

static const struct setting DEFAULTS = {.ratio = UNLIMITED};

static const char *note_path(const char *run_dir, dev_t device, char ret_path[PATH_MAX])
{
	(void)snprintf(ret_path, PATH_MAX, "%s/writeback.%u:%u", run_dir, major(device), minor(device));
	return ret_path;
}

static bool note_read(const char *path, struct note *ret_note)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
	bool is_read = fd >= 0 && read(fd, ret_note, sizeof(*ret_note)) == sizeof(*ret_note);

	if (fd >= 0)
		close(fd);
	return is_read;
}

static int note_write(const char *path, struct note note)
{
	int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
	int error = fd < 0 || write(fd, &note, sizeof(note)) < 0 ? -errno : 0;

	if (fd >= 0)
		close(fd);
	return error;
}

/* Fills in `diskseq` and `from`. Returns 0 if the daemon may change that setting. */
static int read_own_setting(const char *path, dev_t device, struct note *ret_change)
{
	struct setting *now = &ret_change->from;
	struct note note;

	if (!sysfs_read_number(device, "bdi/strict_limit", &now->strict))
		return sysfs_read_number(device, "bdi/max_ratio", &now->ratio) ? -EOPNOTSUPP : -ENODEV;
	if (!sysfs_read_number(device, "diskseq", &ret_change->diskseq) ||
	    !sysfs_read_number(device, "bdi/max_ratio_fine", &now->ratio))
		return -ENODEV;
	if (!note_read(path, &note) || note.diskseq != ret_change->diskseq)
		note.from = note.to = DEFAULTS;
	if (now->ratio != note.from.ratio && now->ratio != note.to.ratio)
		return -EEXIST;
	return now->strict == note.from.strict || now->strict == note.to.strict ? 0 : -EEXIST;
}

static int apply(const char *path, dev_t device, struct note change)
{
	int error = note_write(path, change);
	uint64_t ratio;

	if (error != 0)
		return error;
	/* Sysfs has no compare-and-swap, and a udev rule may be reacting to the same event. */
	if (sysfs_read_number(device, "bdi/max_ratio_fine", &ratio) && ratio != change.from.ratio)
		return -EEXIST;
	error = sysfs_write_number(device, "bdi/max_ratio_fine", change.to.ratio);
	if (error == 0 && change.to.strict != change.from.strict)
		error = sysfs_write_number(device, "bdi/strict_limit", change.to.strict);
	change.from = change.to;
	return error != 0 ? error : note_write(path, change);
}

/* The kernel stores only the ratio. It would convert max_bytes itself, but the note needs the result in advance. */
static int choose_ratio(dev_t device, uint64_t bytes, struct note *change)
{
	uint64_t present_bytes, min_ratio, ratio;

	if (!sysfs_read_number(device, "bdi/max_bytes", &present_bytes) ||
	    !sysfs_read_number(device, "bdi/min_ratio_fine", &min_ratio))
		return -ENODEV;
	ratio = (present_bytes == 0 ? 2 * change->from.ratio : bytes * change->from.ratio / present_bytes) +
		1;
	if (ratio < min_ratio)
		ratio = min_ratio;
	/* One less, so that it shows when the administrator lifts the limit. */
	change->to.ratio = ratio < UNLIMITED ? ratio : UNLIMITED - 1;
	return 0;
}

int bdi_limit_set(const char *run_dir, dev_t device, uint64_t bytes)
{
	struct note change = {.to.strict = 1};
	char path[PATH_MAX];
	int error = read_own_setting(note_path(run_dir, device, path), device, &change);

	if (error == 0)
		error = choose_ratio(device, bytes, &change);
	return error != 0 ? error : apply(path, device, change);
}

void bdi_limit_clear(const char *run_dir, dev_t device)
{
	struct note change = {.to = DEFAULTS};
	char path[PATH_MAX];
	int error;

	if (access(note_path(run_dir, device, path), F_OK) != 0)
		return;
	error = read_own_setting(path, device, &change);
	if (error == -ENODEV || (error == 0 && apply(path, device, change) == 0))
		(void)unlink(path);
}
