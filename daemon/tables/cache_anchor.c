/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/tables/cache_anchor.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/loop.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#define LOOP_CONTROL   "/dev/loop-control"
#define LOOP_DRIVER    "/sys/class/misc/loop-control"
#define ANCHOR_SECTORS 8
#define SECTOR_BYTES   512
/* Another process may take a free loop device first. */
#define ATTACH_TRIES 16

void cache_anchor_prepare(void)
{
	int control = open(LOOP_CONTROL, O_RDWR | O_CLOEXEC);

	if (control >= 0)
		close(control);
}

/* Returns a descriptor of the loop device, or a negative errno. */
static int attach(int control, int memory)
{
	const struct loop_config config = {.fd = (unsigned)memory, .info = {.lo_flags = LO_FLAGS_AUTOCLEAR}};
	int index = ioctl(control, LOOP_CTL_GET_FREE), fd, error;
	char path[32];

	if (index < 0)
		return -errno;
	(void)snprintf(path, sizeof(path), "/dev/loop%d", index);
	fd = open(path, O_RDWR | O_CLOEXEC);
	if (fd < 0)
		return -errno;
	if (ioctl(fd, LOOP_CONFIGURE, &config) == 0)
		return fd;
	error = -errno;
	close(fd);
	return error;
}

static int loop_open(void)
{
	int control = open(LOOP_CONTROL, O_RDWR | O_CLOEXEC);
	int memory = memfd_create("mirrorlogd-cache-anchor", MFD_CLOEXEC);
	int fd = -ENODEV;

	if (control >= 0 && memory >= 0 && ftruncate(memory, (off_t)ANCHOR_SECTORS * SECTOR_BYTES) == 0)
		fd = -EBUSY;
	for (int i = 0; i < ATTACH_TRIES && fd == -EBUSY; i++)
		fd = attach(control, memory);
	if (control >= 0)
		close(control);
	if (memory >= 0)
		close(memory);
	return fd;
}

bool cache_anchor_open(struct cache_anchor *ret_anchor)
{
	/* Writes may be held now, so the driver is not loaded here. */
	int fd = access(LOOP_DRIVER, F_OK) == 0 ? loop_open() : -ENODEV;
	struct stat status;

	*ret_anchor = (struct cache_anchor){.fd = -1, .line = {.sectors = ANCHOR_SECTORS, .type = "linear"}};
	if (fd < 0)
		return false;
	if (fstat(fd, &status) != 0) {
		close(fd);
		return false;
	}
	ret_anchor->fd = fd;
	(void)snprintf(ret_anchor->line.parameters, sizeof(ret_anchor->line.parameters), "%u:%u 0",
		       major(status.st_rdev), minor(status.st_rdev));
	return true;
}

void cache_anchor_close(struct cache_anchor *anchor)
{
	if (anchor->fd >= 0)
		close(anchor->fd);
	anchor->fd = -1;
}

void cache_anchor_expose(struct device_number zero, bool exposed)
{
	char path[64];
	FILE *file;

	(void)snprintf(path, sizeof(path), "/sys/dev/block/%u:%u/queue/write_cache", zero.major, zero.minor);
	file = fopen(path, "we");
	if (file == NULL)
		return;
	(void)fputs(exposed ? "write back" : "write through", file);
	(void)fclose(file);
}
