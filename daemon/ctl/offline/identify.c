/* SPDX-License-Identifier: GPL-2.0-or-later */
/* mirrorlogctl identify: the udev properties of a member disk. It runs in udev workers, so it reads only the superblocks. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "daemon/ctl/commands.h"
#include "daemon/port/system/block_device.h"

/* Reads past the page cache, which does not know what other nodes have written. */
static int read_label(const char *path, struct superblock *ret_label, enum superblock_verdict *ret_verdict)
{
	int fd = open(path, O_RDONLY | O_DIRECT | O_NONBLOCK | O_CLOEXEC);
	uint8_t *bytes;
	int error;

	if (fd < 0)
		return -errno;
	bytes = block_device_buffer(SUPERBLOCK_AREA_BYTES);
	error = bytes == NULL ? -ENOMEM
			      : block_device_read_metadata(fd, bytes, SUPERBLOCK_AREA_BYTES, 0, NULL);
	if (error == 0)
		*ret_verdict = superblock_decode(bytes, ret_label);
	free(bytes);
	close(fd);
	return error;
}

enum exit_status command_identify(const struct arguments *arguments)
{
	char mirror[UUID_TEXT_BYTES], disk[UUID_TEXT_BYTES];
	enum superblock_verdict verdict = SUPERBLOCK_NONE;
	struct superblock label;
	int error = read_label(arguments->words[0], &label, &verdict);

	if (error != 0)
		return complain("%s: %s", arguments->words[0], strerror(-error));
	if (verdict == SUPERBLOCK_NONE)
		return STATUS_FAILED;
	puts("MIRRORLOG_MEMBER=1");
	if (verdict != SUPERBLOCK_GOOD)
		return STATUS_GOOD;
	uuid_format(&label.mirror, mirror);
	uuid_format(&label.legs[label.self].disk, disk);
	printf("MIRRORLOG_NAME=%s\nMIRRORLOG_UUID=%s\nMIRRORLOG_DISK_UUID=%s\nMIRRORLOG_LEG=%u\n", label.name,
	       mirror, disk, superblock_number_of(&label, label.self));
	if (label.upkeep.is_spare)
		puts("MIRRORLOG_SPARE=1");
	return STATUS_GOOD;
}
