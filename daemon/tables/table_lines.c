/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/tables/table_lines.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SECTOR_BYTES 512

/* A mirror splits requests at region boundaries. Those of NAME:read and NAME:direct have no other purpose. */
#define CORE_REGION_SECTORS (UINT64_C(1) << 21)

#define INTERNAL_UUID_PREFIX "LVM-"
#define MIRROR_UUID_PREFIX   "mirrorlogd-"

/* --- names --- */

static const char *device_suffix(unsigned device)
{
	static const char *const suffixes[DEVICES] = {
	    "-leg0",
	    "-leg1",
	    [DEVICE_ZERO] = "-zero",
	    [DEVICE_ANCHOR] = ":anchor",
	    [DEVICE_LOGGED] = LOGGED_SUFFIX,
	    [DEVICE_READER] = READER_SUFFIX,
	    [DEVICE_DIRECT] = DIRECT_SUFFIX,
	    [DEVICE_ROUTE] = ":route",
	    [DEVICE_MIRROR] = "",
	};

	return suffixes[device];
}

void device_name(const char *mirror, unsigned device, char ret_name[DEVICE_NAME_BYTES])
{
	snprintf(ret_name, DEVICE_NAME_BYTES, "%s%s", mirror, device_suffix(device));
}

void device_fallback_name(const char *mirror, unsigned device, char ret_name[DEVICE_NAME_BYTES])
{
	snprintf(ret_name, DEVICE_NAME_BYTES, "%s:%s", mirror, device_suffix(device) + 1);
}

bool device_name_is_usual(const char *mirror, unsigned device, const char *name)
{
	char usual[DEVICE_NAME_BYTES];

	device_name(mirror, device, usual);
	if (strcmp(name, usual) != 0 && device != DEVICE_MIRROR)
		device_fallback_name(mirror, device, usual);
	return strcmp(name, usual) == 0;
}

/* LVM takes a device for internal when its uuid is "LVM-", 64 characters, and then more. */
static void internal_uuid(const struct uuid *mirror, const char *suffix, char ret_uuid[DEVICE_UUID_BYTES])
{
	char digits[2 * sizeof(mirror->bytes) + 1];

	for (size_t i = 0; i < sizeof(mirror->bytes); i++)
		snprintf(digits + 2 * i, 3, "%02x", mirror->bytes[i]);
	snprintf(ret_uuid, DEVICE_UUID_BYTES, INTERNAL_UUID_PREFIX "%s%s-%s", digits, digits, suffix + 1);
}

void device_uuid(const struct uuid *mirror, unsigned device, char ret_uuid[DEVICE_UUID_BYTES])
{
	char text[UUID_TEXT_BYTES];

	if (device != DEVICE_MIRROR) {
		internal_uuid(mirror, device_suffix(device), ret_uuid);
		return;
	}
	uuid_format(mirror, text);
	snprintf(ret_uuid, DEVICE_UUID_BYTES, MIRROR_UUID_PREFIX "%s", text);
}

bool device_uuid_parse(const char *text, struct uuid *ret_mirror)
{
	size_t length = strlen(MIRROR_UUID_PREFIX);

	return strncmp(text, MIRROR_UUID_PREFIX, length) == 0 && uuid_from_text(text + length, ret_mirror);
}

bool device_logged_uuid_parse(const char *text, struct uuid *ret_mirror)
{
	char expected[DEVICE_UUID_BYTES];
	size_t at = strlen(INTERNAL_UUID_PREFIX);

	if (strlen(text) < at + 2 * sizeof(ret_mirror->bytes))
		return false;
	for (size_t i = 0; i < sizeof(ret_mirror->bytes); i++, at += 2)
		ret_mirror->bytes[i] = (uint8_t)strtoul((char[]){text[at], text[at + 1], '\0'}, NULL, 16);
	device_uuid(ret_mirror, DEVICE_LOGGED, expected);
	return strcmp(text, expected) == 0;
}

/* --- tables --- */

void table_line_zero(const struct table_plan *plan, struct table_line *ret_line)
{
	*ret_line = (struct table_line){.sectors = plan->size_bytes / SECTOR_BYTES, .type = "zero"};
}

void table_line_leg(const struct table_plan *plan, unsigned leg, struct device_number zero,
		    struct table_line *ret_line)
{
	uint64_t offset = plan->data_offset_bytes / SECTOR_BYTES, write_offset = offset;
	uint32_t source_major = plan->legs[plan->source].major, source_minor = plan->legs[plan->source].minor;
	struct device_number target = {plan->legs[leg].major, plan->legs[leg].minor};

	*ret_line = (struct table_line){.sectors = plan->size_bytes / SECTOR_BYTES};
	if (plan->legs[leg].state == LEG_GOOD) {
		strcpy(ret_line->type, "linear");
		snprintf(ret_line->parameters, sizeof(ret_line->parameters),
			 "%" PRIu32 ":%" PRIu32 " %" PRIu64, target.major, target.minor, offset);
		return;
	}
	if (plan->legs[leg].state == LEG_OUT) {
		target = zero;
		write_offset = 0;
	}
	strcpy(ret_line->type, "delay");
	snprintf(ret_line->parameters, sizeof(ret_line->parameters),
		 "%" PRIu32 ":%" PRIu32 " %" PRIu64 " 0 %" PRIu32 ":%" PRIu32 " %" PRIu64 " 0", source_major,
		 source_minor, offset, target.major, target.minor, write_offset);
}

void table_line_logged(const struct table_plan *plan, const struct device_number legs[LEGS],
		       struct table_line *ret_line)
{
	const struct device_number *source = &legs[plan->source], *other = &legs[1 - plan->source];
	char uuid[UUID_TEXT_BYTES];

	*ret_line = (struct table_line){.sectors = plan->size_bytes / SECTOR_BYTES, .type = "mirror"};
	uuid_format(&plan->mirror, uuid);
	/* 4 words belong to the log: from the UUID to the size of a region. */
	snprintf(ret_line->parameters, sizeof(ret_line->parameters),
		 "userspace 4 %s integrated_flush clustered-core %" PRIu32 " 2 %" PRIu32 ":%" PRIu32
		 " 0 %" PRIu32 ":%" PRIu32 " 0 1 handle_errors",
		 uuid, plan->region_bytes / SECTOR_BYTES, source->major, source->minor, other->major,
		 other->minor);
}

void table_line_linear(struct device_number device, uint64_t offset_sectors, uint64_t sectors,
		       struct table_line *ret_line)
{
	*ret_line = (struct table_line){.sectors = sectors, .type = "linear"};
	snprintf(ret_line->parameters, sizeof(ret_line->parameters), "%" PRIu32 ":%" PRIu32 " %" PRIu64,
		 device.major, device.minor, offset_sectors);
}

static void core_mirror(const struct table_plan *plan, struct device_number first,
			struct device_number second, struct table_line *ret_line)
{
	uint64_t region_sectors = CORE_REGION_SECTORS;

	*ret_line = (struct table_line){.sectors = plan->size_bytes / SECTOR_BYTES, .type = "mirror"};
	while (region_sectors > ret_line->sectors)
		region_sectors /= 2;
	snprintf(ret_line->parameters, sizeof(ret_line->parameters),
		 "core 2 %" PRIu64 " nosync 2 %" PRIu32 ":%" PRIu32 " 0 %" PRIu32 ":%" PRIu32
		 " 0 1 handle_errors",
		 region_sectors, first.major, first.minor, second.major, second.minor);
}

/* With one good leg, a second failed attempt would make the kernel fail all reads (hazard S2). */
void table_line_reader(const struct table_plan *plan, const struct device_number legs[LEGS],
		       struct device_number logged, struct table_line *ret_line)
{
	if (plan->legs[1 - plan->source].state == LEG_GOOD)
		core_mirror(plan, legs[table_plan_read_leg(plan)], logged, ret_line);
	else
		table_line_linear(legs[plan->source], 0, plan->size_bytes / SECTOR_BYTES, ret_line);
}

void table_line_direct(const struct table_plan *plan, const struct device_number legs[LEGS],
		       struct table_line *ret_line)
{
	core_mirror(plan, legs[plan->source], legs[1 - plan->source], ret_line);
}

/* A flush that failed in NAME:direct would leave no trace (hazard W2). */
unsigned table_lines_top(const struct table_plan *plan, struct device_number reader,
			 struct device_number writer, struct device_number logged,
			 struct table_line ret_lines[SEGMENTS_MAX])
{
	struct segments segments = segments_of(plan->data_offset_bytes, plan->adopted_bytes,
					       plan->size_bytes);

	for (unsigned i = 0; i < segments.count; i++) {
		uint64_t offset = segments.items[i].inner_bytes / SECTOR_BYTES;

		ret_lines[i] = (struct table_line){.sectors = segments.items[i].size_bytes / SECTOR_BYTES,
						   .type = "delay"};
		snprintf(ret_lines[i].parameters, sizeof(ret_lines[i].parameters),
			 "%" PRIu32 ":%" PRIu32 " %" PRIu64 " 0 %" PRIu32 ":%" PRIu32 " %" PRIu64
			 " 0 %" PRIu32 ":%" PRIu32 " %" PRIu64 " 0",
			 reader.major, reader.minor, offset, writer.major, writer.minor, offset, logged.major,
			 logged.minor, offset);
	}
	return segments.count;
}

bool table_line_is_mirror(const struct table_line *line)
{
	return strcmp(line->type, "mirror") == 0;
}

static size_t length_without_spaces(const char *text)
{
	size_t length = strlen(text);

	while (length > 0 && text[length - 1] == ' ')
		length--;
	return length;
}

bool table_line_equal(const struct table_line *a, const struct table_line *b)
{
	size_t length = length_without_spaces(a->parameters);

	return a->sectors == b->sectors && strcmp(a->type, b->type) == 0 &&
	       length == length_without_spaces(b->parameters) &&
	       memcmp(a->parameters, b->parameters, length) == 0;
}

/* --- status --- */

bool mirror_status_parse(const char *status, struct device_number *ret_first, char ret_letters[LEGS])
{
	char letters[LEGS + 1];

	/* 2 253:0 253:1 64/64 1 AA 1 clustered-core */
	if (sscanf(status, "2 %" SCNu32 ":%" SCNu32 " %*u:%*u %*u/%*u 1 %2[A-Z]", &ret_first->major,
		   &ret_first->minor, letters) != 3 ||
	    strlen(letters) != LEGS)
		return false;
	memcpy(ret_letters, letters, LEGS);
	return true;
}

bool mirror_status_letters(const char *status, struct device_number leg0, char ret_letters[LEGS])
{
	struct device_number first;
	char letters[LEGS];

	if (!mirror_status_parse(status, &first, letters))
		return false;
	bool leg0_first = first.major == leg0.major && first.minor == leg0.minor;

	ret_letters[0] = letters[leg0_first ? 0 : 1];
	ret_letters[1] = letters[leg0_first ? 1 : 0];
	return true;
}
