/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/disk/io_stats.h"

#include <fcntl.h>
#include <linux/dm-ioctl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/sysmacros.h>

#include "daemon/port/system/sysfs.h"

/* Fields of Documentation/block/stat.rst. The kernel's flushes of a request queue follow, and are not in flight. */
enum {
	STAT_READS = 0,
	STAT_WRITES = 4,
	STAT_DISCARDS = 11,
	STAT_SECTORS = 2,
	STAT_TICKS = 3,
	STAT_FIELDS = 15
};

static bool read_numbers(dev_t device, const char *name, uint32_t *ret_numbers, unsigned count)
{
	char line[256], *text = line;

	(void)sysfs_read(device, name, line, sizeof(line));
	for (unsigned i = 0; i < count; i++) {
		char *end;

		ret_numbers[i] = (uint32_t)strtoull(text, &end, 10);
		if (end == text)
			return false;
		text = end;
	}
	return true;
}

/* These files take no lock of the queue, unlike those in queue/. */
static struct io_counters read_counters(dev_t device)
{
	uint32_t in_flight[IO_DIRECTIONS], fields[STAT_FIELDS];

	if (!read_numbers(device, "inflight", in_flight, IO_DIRECTIONS) ||
	    !read_numbers(device, "stat", fields, STAT_FIELDS))
		return (struct io_counters){};
	return (struct io_counters){.queues[IO_READS] = {.in_flight = in_flight[IO_READS],
							 .requests = fields[STAT_READS],
							 .total_ms = fields[STAT_READS + STAT_TICKS]},
				    .queues[IO_WRITES] = {.in_flight = in_flight[IO_WRITES],
							  .requests = fields[STAT_WRITES] +
								      fields[STAT_DISCARDS],
							  .total_ms = fields[STAT_WRITES + STAT_TICKS] +
								      fields[STAT_DISCARDS + STAT_TICKS]}};
}

static struct request_totals totals_at(const uint32_t *fields)
{
	return (struct request_totals){.requests = fields[0],
				       .sectors = fields[STAT_SECTORS],
				       .total_ms = fields[STAT_TICKS]};
}

bool io_stats_read_totals(dev_t device, struct io_totals *ret_totals)
{
	uint32_t fields[STAT_FIELDS];

	if (!read_numbers(device, "stat", fields, STAT_FIELDS))
		return false;
	*ret_totals = (struct io_totals){.reads = totals_at(fields + STAT_READS),
					 .writes = totals_at(fields + STAT_WRITES)};
	return true;
}

/* Depending on the kernel, a request is counted when it begins or when it ends. Its time is always added at the end. */
uint32_t io_stats_read_discards(dev_t device)
{
	uint32_t fields[STAT_FIELDS];

	return read_numbers(device, "stat", fields, STAT_FIELDS)
		   ? fields[STAT_DISCARDS] + fields[STAT_DISCARDS + STAT_TICKS]
		   : 0;
}

struct in_flight io_stats_in_flight(dev_t device)
{
	uint32_t counts[IO_DIRECTIONS] = {0};

	(void)read_numbers(device, "inflight", counts, IO_DIRECTIONS);
	return (struct in_flight){.has_reads = counts[IO_READS] > 0, .has_writes = counts[IO_WRITES] > 0};
}

/* DM_DEV_STATUS neither calls the target nor waits for a suspend. libdevmapper is not thread-safe. */
static bool query_mapper(int control_fd, struct dm_ioctl *query)
{
	query->version[0] = DM_VERSION_MAJOR;
	query->data_size = sizeof(*query);
	return ioctl(control_fd, DM_DEV_STATUS, query) == 0;
}

static void add_status(const struct dm_ioctl *status, struct io_counters *counters)
{
	counters->open = status->open_count > 0;
	counters->suspended = (status->flags & DM_SUSPEND_FLAG) != 0;
}

int io_stats_open(void)
{
	return open("/dev/mapper/control", O_RDWR | O_CLOEXEC);
}

struct io_counters io_stats_read(int control_fd, struct device_id device)
{
	dev_t number = makedev(device.major, device.minor);
	struct io_counters counters = read_counters(number);
	struct dm_ioctl status = {.dev = number};

	if (query_mapper(control_fd, &status))
		add_status(&status, &counters);
	return counters;
}

struct io_counters io_stats_read_mapped(int control_fd, const char *uuid)
{
	struct io_counters counters = {.open = false};
	struct dm_ioctl status = {.dev = 0};

	(void)snprintf(status.uuid, sizeof(status.uuid), "%s", uuid);
	if (query_mapper(control_fd, &status)) {
		counters = read_counters((dev_t)status.dev);
		add_status(&status, &counters);
	}
	return counters;
}
