/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/tables/in_flight.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

int in_flight_open(struct device_number device)
{
	char path[64];

	(void)snprintf(path, sizeof(path), "/sys/dev/block/%u:%u/inflight", device.major, device.minor);
	return open(path, O_RDONLY | O_CLOEXEC);
}

unsigned in_flight_count(int fd)
{
	char text[64] = "";
	unsigned reads, writes;

	return pread(fd, text, sizeof(text) - 1, 0) > 0 && sscanf(text, "%u %u", &reads, &writes) == 2
		   ? reads + writes
		   : UINT_MAX;
}
