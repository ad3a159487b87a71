/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/adoption/claim.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "daemon/ctl/say.h"
#include "daemon/port/disk/traits.h"
#include "daemon/port/system/sysfs.h"

/* Programs that udev runs hold a disk for a moment. */
#define BUSY_RETRIES  30
#define BUSY_PAUSE_US 100000

bool claim_disk(struct disk *disk, enum claim claim)
{
	int flags = (claim == CLAIM_WRITING ? O_RDWR : O_RDONLY) | (claim == CLAIM_NOTHING ? 0 : O_EXCL);
	unsigned retries = 0;
	char user[DISK_TEXT_BYTES];
	int error;

	disk_close(disk);
	while ((disk->fd = open(disk->path, flags | O_DIRECT | O_CLOEXEC)) < 0 && errno == EBUSY &&
	       retries++ < BUSY_RETRIES)
		(void)usleep(BUSY_PAUSE_US);
	error = disk->fd < 0 ? -errno : traits_read(disk->fd, &disk->traits);
	if (error == 0 && claim != CLAIM_NOTHING && disk->traits.read_only)
		error = -EROFS;
	if (error == -EBUSY)
		(void)complain("%s %s", disk->path,
			       sysfs_user(disk->number, user, sizeof(user)) ? user : "is in use");
	else if (error == -EROFS)
		(void)complain("%s is write-protected. Next: %s", disk->path,
			       misfit_remedy(MISFIT_READ_ONLY));
	else if (error != 0)
		(void)complain("%s: %s", disk->path, strerror(-error));
	return error == 0;
}
