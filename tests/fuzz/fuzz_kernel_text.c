/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Texts of the kernel: a record of "kmsg", the counts in "inflight", and in "control" a line "TYPE TEXT" for each target of a device. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/dm-ioctl.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <unistd.h>

#include "daemon/port/kernel/send_failures.h"
#include "daemon/port/system/device.h"
#include "daemon/port/system/dm_status.h"
#include "daemon/port/system/leg_letters.h"
#include "daemon/port/system/multipath_map.h"
#include "daemon/tables/in_flight.h"
#include "tests/fuzz/files.h"

#define TARGETS_MAX 512

int __wrap_ioctl(int fd, unsigned long command, struct dm_ioctl *request);

static struct {
	const char *type, *text;
} targets[TARGETS_MAX];
static unsigned target_count;

/* Each target has one sector. The product trusts the kernel's offsets, so they are right. */
int __wrap_ioctl(int fd, unsigned long command, struct dm_ioctl *request)
{
	struct dm_target_spec target = {.length = 1};

	(void)fd;
	request->version[1] = UINT8_MAX;
	request->target_count = command == DM_TABLE_STATUS ? target_count : 0;
	for (unsigned i = 0; i < request->target_count; i++) {
		char *at = (char *)request + request->data_start + target.next;
		size_t size = strlen(targets[i].text) + 1;

		target.sector_start = i;
		target.next += (uint32_t)roundup(sizeof(target) + size, 8);
		(void)snprintf(target.target_type, sizeof(target.target_type), "%s", targets[i].type);
		if (request->data_start + target.next > request->data_size) {
			request->flags |= DM_BUFFER_FULL_FLAG;
			break;
		}
		memcpy(mempcpy(at, &target, sizeof(target)), targets[i].text, size);
	}
	return 0;
}

static bool is_last_text(const char *text)
{
	return strcmp(text, targets[target_count - 1].text) == 0;
}

/* The last target has the letters of its own line, or none. */
static void check_letters(const char *type, const char *text)
{
	const struct target_layout target = {.start_sector = target_count - 1,
					     .legs = {{.device = {8, 16}}, {.device = {8, 32}}},
					     .leg_count = 2};
	struct leg_letters letters, expected;
	int error = device_read_letters(&(struct port_config){0}, &target, &letters);

	FUZZ_CHECK(strlen(letters.text) == (error == 0 ? target.leg_count : 0));
	if (strcmp(type, "mirror") != 0)
		FUZZ_CHECK(error == -ESTALE);
	else if (strlen(text) < MIRROR_LINE_BYTES)
		FUZZ_CHECK(error == leg_letters_parse(text, &target, &expected) &&
			   strcmp(letters.text, expected.text) == 0);
}

/* The last target is found, and not confused with another. */
static void check_targets(char *lines)
{
	const char *type = "";
	char *text = lines;

	for (target_count = 0; lines != NULL && target_count < TARGETS_MAX; target_count++) {
		text = strsep(&lines, "\n");
		targets[target_count].type = type = strchr(text, ' ') != NULL ? strsep(&text, " ") : "";
		targets[target_count].text = text;
	}
	FUZZ_CHECK(text != NULL);
	FUZZ_CHECK(dm_table_contains(0, type, is_last_text) == (strlen(type) < DM_MAX_TYPE_NAME));
	check_letters(type, text);
	if (multipath_map_queues(0) || multipath_map_has_no_path(0))
		FUZZ_CHECK(target_count == 1 && strcmp(type, "multipath") == 0);
}

static void check_kernel_log(int fd)
{
	struct send_failures *failures = send_failures_new(fd, "", 1);
	const struct send_failures_found found = send_failures_read(failures);

	FUZZ_CHECK(found.requests > 0 || !(found.harmful || found.undelivered));
	send_failures_free(failures);
}

static void check_in_flight(int fd)
{
	FUZZ_CHECK(in_flight_count(fd) == UINT_MAX || strpbrk(files_text("inflight"), "0123456789") != NULL);
	close(fd);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	files_load(data, size);
	if (*files_text("control") != '\0')
		check_targets(files_text("control"));
	if (*files_text("kmsg") != '\0')
		check_kernel_log(open("kmsg", O_RDONLY));
	if (*files_text("inflight") != '\0')
		check_in_flight(open("inflight", O_RDONLY));
	return 0;
}
