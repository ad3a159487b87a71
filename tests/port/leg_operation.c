/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Performs one operation of the ports on real devices, and prints its result. See real_legs.
 *
 *   leg_operation OPERATION WORD WORD LEG OFFSET [LEG OFFSET]...
 *
 *   open LOG_DEVICE LOG_UUID    a line for each device: identity, disk, start, size, read-only, volume of the log
 *   inspect - -                 whether the first leg is read-only
 *   writes - -                  whether the first leg has a write in flight
 *   copy SOURCE TARGETS         of the first 4 MiB, durably: error, failed legs, sector, dead
 *   sample SOURCE -             error, differs
 *   measure MIRROR SECTOR       error, letters
 *   examine MIRROR SECTOR       the same by a status query; $MIRRORLOGD is the table helper
 */
#include <err.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "daemon/port/disk/external_disks.h"
#include "daemon/port/disk/inspect.h"
#include "daemon/port/dm/examiner.h"
#include "daemon/port/system/device.h"

#define LENGTH_BYTES (UINT64_C(4) << 20)

static struct external_disks *disks;
static struct target_layout target;
static struct external_io_request request;

static struct device_id resolve(const char *path)
{
	struct device_id device;

	if (device_resolve(path, &device) != 0)
		errx(2, "%s is no block device", path);
	return device;
}

static uint64_t number(const char *text)
{
	return strtoull(text, NULL, 10);
}

[[noreturn]] static void finish(void)
{
	_exit(fflush(stdout) != 0);
}

static void perform(const struct external_io_request *io)
{
	external_disks_perform(disks, &(struct effect){.type = EFFECT_TABLE_IO, .table_io = io});
}

static void print_result(const struct external_io_result *result)
{
	if (result->kind == EXTERNAL_IO_COPY)
		printf("%d %u %" PRIu64 " %d\n", result->error, result->failed_legs, result->failed_sector,
		       result->is_dead);
	if (result->kind == EXTERNAL_IO_SAMPLE)
		printf("%d %d\n", result->error, result->differing_legs != 0);
	for (unsigned i = 0; result->kind == EXTERNAL_IO_OPEN && i <= target.leg_count; i++) {
		const struct external_device *device = &result->devices[i];

		printf("%" PRIx64 " %" PRIx64 " %" PRIu64 " %" PRIu64 " %d %d\n", device->identity,
		       device->disk, device->start_sector, device->size_sectors, device->is_read_only,
		       device->is_volume_of_log);
	}
}

static void on_event(void *context, const struct event *event)
{
	(void)context;
	if (event->type == EVENT_EXAMINED) {
		printf("%d %s\n", event->examined->error, event->examined->letters.text);
	} else if (event->table_io->kind == request.kind) {
		print_result(event->table_io);
	} else {
		perform(&request);
		return;
	}
	finish();
}

static void read_letters(const struct port_config *config, char *words[])
{
	struct leg_letters letters;
	int error;

	target.device = resolve(words[1]);
	target.start_sector = number(words[2]);
	if (strcmp(words[0], "examine") == 0) {
		examiner_perform(examiner_new(config),
				 &(struct effect){.type = EFFECT_EXAMINE, .examine = &target});
		return;
	}
	error = device_read_letters(config, &target, &letters);
	printf("%d %s\n", error, letters.text);
	finish();
}

static void start_io(const struct port_config *config, char *words[])
{
	static const struct region_set nothing_due;
	struct external_io_request open = {.kind = EXTERNAL_IO_OPEN, .target = &target, .uuid = words[2]};
	struct device_id log;

	request = (struct external_io_request){.kind = strcmp(words[0], "copy") == 0 ? EXTERNAL_IO_COPY
										     : EXTERNAL_IO_SAMPLE,
					       .size_bytes = LENGTH_BYTES,
					       .source = (unsigned)number(words[1]),
					       .targets = (leg_mask_t)number(words[2]),
					       .is_durable = true,
					       .due = &nothing_due,
					       .region_bytes = LENGTH_BYTES,
					       .equal_bytes = LENGTH_BYTES};
	if (request.kind == EXTERNAL_IO_SAMPLE)
		request.targets = leg_mask_of(request.source);
	if (strcmp(words[0], "open") == 0) {
		log = resolve(words[1]);
		open.log_device = &log;
		request.kind = EXTERNAL_IO_OPEN;
	}
	if (external_disks_new(config, 1, &disks) != 0)
		errx(2, "cannot start the port");
	perform(&open);
}

int main(int argc, char *argv[])
{
	const struct port_config config = {.loop = qb_loop_create(),
					   .sink.post = on_event,
					   .run_dir = "/run/leg_operation",
					   .table_helper = getenv("MIRRORLOGD")};
	struct inspection inspection;

	if (argc < 6 || argc % 2 != 0 || argc > 4 + 2 * TARGET_LEGS_MAX)
		errx(2, "usage: leg_operation OPERATION WORD WORD LEG OFFSET [LEG OFFSET]...");
	for (int i = 4; i < argc; i += 2)
		target.legs[target.leg_count++] = (struct target_leg){resolve(argv[i]), number(argv[i + 1])};
	if (strcmp(argv[1], "inspect") == 0) {
		inspect_device(&config, target.legs[0].device, false, &inspection);
		printf("%d\n", inspection.result.is_read_only);
		finish();
	} else if (strcmp(argv[1], "writes") == 0) {
		printf("%d\n", device_has_writes_in_flight(&config, target.legs[0].device));
		finish();
	} else if (strcmp(argv[1], "measure") == 0 || strcmp(argv[1], "examine") == 0) {
		read_letters(&config, argv + 1);
	} else {
		start_io(&config, argv + 1);
	}
	qb_loop_run(config.loop);
	return 2;
}
