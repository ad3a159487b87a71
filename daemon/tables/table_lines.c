/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/tables/table_lines.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SECTOR_BYTES 512

/* A mirror splits requests at region boundaries. Those of NAME:read and NAME:direct have no other purpose. */
#define CORE_REGION_SECTORS (UINT64_C(1) << 21)

#define CHUNK_SECTORS_MAX 2048 /* of a striped target */

/*
 * The legs of NAME:spread take turns in chunks of 1 MiB, which splits few requests. dm-switch stores one or two bits for each chunk,
 * and sets them in a loop that does not yield the CPU. So the chunks grow beyond 16 TiB, which keeps that table within 4 MiB.
 */
#define SPREAD_CHUNK_SECTORS 2048
#define SPREAD_CHUNKS_MAX    (UINT64_C(1) << 24)

#define INTERNAL_UUID_PREFIX "LVM-"
#define MIRROR_UUID_PREFIX   "mirrorlogd-"

/* --- names --- */

static const char *device_suffix(unsigned device)
{
	static const char *const suffixes[DEVICES] = {
	    "-leg0",
	    "-leg1",
	    "-leg2",
	    "-leg3",
	    [DEVICE_ZERO] = "-zero",
	    [DEVICE_ANCHOR] = ":anchor",
	    [DEVICE_LOGGED] = LOGGED_SUFFIX,
	    [DEVICE_FLUSH] = FLUSH_SUFFIX,
	    [DEVICE_SPREAD] = ":spread",
	    [DEVICE_READER] = READER_SUFFIX,
	    [DEVICE_DIRECT] = DIRECT_SUFFIX,
	    [DEVICE_ROUTE] = ":route",
	    [DEVICE_STANDBY] = ":standby",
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

static bool uuid_is_of(const char *text, unsigned device)
{
	size_t at = strlen(INTERNAL_UUID_PREFIX) + 4 * sizeof(struct uuid);

	return strlen(text) > at && strncmp(text, INTERNAL_UUID_PREFIX, strlen(INTERNAL_UUID_PREFIX)) == 0 &&
	       text[at] == '-' && strcmp(text + at + 1, device_suffix(device) + 1) == 0;
}

bool device_uuid_is_of_leg(const char *text)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (uuid_is_of(text, leg))
			return true;
	return false;
}

bool device_uuid_is_of_anchor(const char *text)
{
	return uuid_is_of(text, DEVICE_ANCHOR);
}

bool device_uuid_is_of_flush(const char *text)
{
	return uuid_is_of(text, DEVICE_FLUSH);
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
	if (table_plan_fails_io(plan, leg)) {
		strcpy(ret_line->type, "error");
		return;
	}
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

/* The devices of a mirror target, in the order in which the kernel tries them for a read. */
struct sides {
	unsigned count;
	struct device_number devices[SIDES_MAX];
};

static struct sides listed_legs(const struct table_plan *plan, const struct device_number legs[LEGS])
{
	struct sides sides = {.count = 1, .devices = {legs[plan->source]}};
	struct leg_order order = table_plan_fallbacks(plan, plan->source);

	for (unsigned i = 0; i < order.count; i++)
		sides.devices[sides.count++] = legs[order.legs[i]];
	return sides;
}

/* Complete a mirror target whose parameters have the log so far. */
static void append_sides(struct sides sides, struct table_line *line)
{
	size_t room = sizeof(line->parameters), length = strlen(line->parameters);

	length += (size_t)snprintf(line->parameters + length, room - length, " %u", sides.count);
	for (unsigned i = 0; i < sides.count; i++)
		length += (size_t)snprintf(line->parameters + length, room - length,
					   " %" PRIu32 ":%" PRIu32 " 0", sides.devices[i].major,
					   sides.devices[i].minor);
	(void)snprintf(line->parameters + length, room - length, " 1 handle_errors");
}

void table_line_logged(const struct table_plan *plan, const struct device_number legs[LEGS],
		       struct table_line *ret_line)
{
	char uuid[UUID_TEXT_BYTES];

	*ret_line = (struct table_line){.sectors = plan->size_bytes / SECTOR_BYTES, .type = "mirror"};
	uuid_format(&plan->mirror, uuid);
	/* 4 words belong to the log: from the UUID to the size of a region. */
	snprintf(ret_line->parameters, sizeof(ret_line->parameters),
		 "userspace 4 %s integrated_flush clustered-core %" PRIu32, uuid,
		 plan->region_bytes / SECTOR_BYTES);
	append_sides(listed_legs(plan, legs), ret_line);
}

void table_line_linear(struct device_number device, uint64_t offset_sectors, uint64_t sectors,
		       struct table_line *ret_line)
{
	*ret_line = (struct table_line){.sectors = sectors, .type = "linear"};
	snprintf(ret_line->parameters, sizeof(ret_line->parameters), "%" PRIu32 ":%" PRIu32 " %" PRIu64,
		 device.major, device.minor, offset_sectors);
}

void table_line_reservation_stop(struct device_number logged, struct table_line *ret_line)
{
	table_line_linear(logged, 0, BLOCK_BYTES / SECTOR_BYTES, ret_line);
}

static void core_mirror(const struct table_plan *plan, struct sides sides, struct table_line *ret_line)
{
	uint64_t region_sectors = CORE_REGION_SECTORS;

	*ret_line = (struct table_line){.sectors = plan->size_bytes / SECTOR_BYTES, .type = "mirror"};
	while (region_sectors > ret_line->sectors)
		region_sectors /= 2;
	snprintf(ret_line->parameters, sizeof(ret_line->parameters), "core 2 %" PRIu64 " nosync",
		 region_sectors);
	append_sides(sides, ret_line);
}

/*
 * With one good leg, a second failed attempt would make the kernel fail all reads (hazard S2). With more than two legs,
 * NAME:logged can fail a read that a good one would serve (hazard S9).
 */
void table_line_reader(const struct table_plan *plan, const struct device_number legs[LEGS],
		       struct device_number logged, struct table_line *ret_line)
{
	unsigned first = table_plan_read_leg(plan), others = 0;
	struct sides sides = {.count = 2};
	struct leg_order order;

	/* A plan without `replace` repeats the preference of the last reload. */
	if (!leg_set_has(plan->listed, first))
		first = plan->source;
	sides.devices[0] = legs[first];
	sides.devices[1] = logged;
	order = table_plan_fallbacks(plan, first);
	for (unsigned i = 0; i < order.count; i++)
		if (plan->legs[order.legs[i]].state == LEG_GOOD)
			sides.devices[sides.count++] = legs[order.legs[i]];
	for (unsigned leg = 0; leg < LEGS; leg++)
		others += leg != plan->source && plan->legs[leg].state == LEG_GOOD;
	if (listed_legs(plan, legs).count == LEGS_MIN)
		sides.count = 2;
	if (others > 0 && !plan->no_retries)
		core_mirror(plan, sides, ret_line);
	else
		table_line_linear(legs[others > 0 ? first : plan->source], 0, plan->size_bytes / SECTOR_BYTES,
				  ret_line);
}

void table_line_spread(const struct table_plan *plan, const struct device_number legs[LEGS],
		       struct table_line *ret_line)
{
	leg_set_t spread = table_plan_spread_legs(plan);
	size_t room = sizeof(ret_line->parameters), length;
	uint64_t chunk = SPREAD_CHUNK_SECTORS;

	*ret_line = (struct table_line){.sectors = plan->size_bytes / SECTOR_BYTES, .type = "switch"};
	while (ret_line->sectors > chunk * SPREAD_CHUNKS_MAX)
		chunk *= 2;
	length = (size_t)snprintf(ret_line->parameters, room, "%u %" PRIu64 " 0", leg_set_count(spread),
				  chunk);
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (leg_set_has(spread, leg))
			length += (size_t)snprintf(ret_line->parameters + length, room - length,
						   " %" PRIu32 ":%" PRIu32 " 0", legs[leg].major,
						   legs[leg].minor);
}

/* The kernel warns about the alignment of a segment of NAME:route unless a chunk divides a region (hazard W7). */
static void single_stripe(const struct table_plan *plan, struct device_number leg,
			  struct table_line *ret_line)
{
	uint64_t sectors = plan->size_bytes / SECTOR_BYTES, chunk = plan->region_bytes / SECTOR_BYTES;

	while (chunk > 1 && (chunk > CHUNK_SECTORS_MAX || chunk > sectors))
		chunk /= 2;
	*ret_line = (struct table_line){.sectors = sectors - sectors % chunk, .type = "striped"};
	snprintf(ret_line->parameters, sizeof(ret_line->parameters),
		 "1 %" PRIu64 " %" PRIu32 ":%" PRIu32 " 0", chunk, leg.major, leg.minor);
}

void table_line_direct(const struct table_plan *plan, const struct device_number legs[LEGS],
		       struct table_line *ret_line)
{
	struct table_plan members = *plan;

	members.listed = table_plan_members(plan);
	if (leg_set_count(members.listed) < LEGS_MIN)
		single_stripe(plan, legs[plan->source], ret_line);
	else
		core_mirror(plan, listed_legs(&members, legs), ret_line);
}

unsigned table_lines_top(const struct table_plan *plan, struct device_number reader,
			 struct device_number writer, struct device_number flush,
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
			 reader.major, reader.minor, offset, writer.major, writer.minor, offset, flush.major,
			 flush.minor, offset);
	}
	return segments.count;
}

bool table_line_is_mirror(const struct table_line *line)
{
	return strcmp(line->type, "mirror") == 0;
}

bool table_line_is_stripe(const struct table_line *line)
{
	return strcmp(line->type, "striped") == 0;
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

/* 2 253:0 253:1 64/64 1 AA 1 clustered-core */
bool mirror_status_parse(const char *text, struct mirror_status *ret_status)
{
	int length = 0;

	*ret_status = (struct mirror_status){.count = (unsigned)(text[0] - '0')};
	if (ret_status->count < LEGS_MIN || ret_status->count > SIDES_MAX || *++text != ' ')
		return false;
	for (unsigned i = 0; i < ret_status->count; i++, text += length)
		if (sscanf(text, " %" SCNu32 ":%" SCNu32 "%n", &ret_status->devices[i].major,
			   &ret_status->devices[i].minor, &length) != 2)
			return false;
	length = 0;
	if (sscanf(text, " %*u/%*u 1 %n", &length) != 0 || length == 0 ||
	    strspn(text + length, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") != ret_status->count)
		return false;
	memcpy(ret_status->letters, text + length, ret_status->count);
	return true;
}

/* Of a stripe: 1 253:0 1 A */
bool legs_status_parse(const struct table_line *line, struct mirror_status *ret_status)
{
	if (!table_line_is_stripe(line))
		return table_line_is_mirror(line) && mirror_status_parse(line->parameters, ret_status);
	*ret_status = (struct mirror_status){.count = 1};
	return sscanf(line->parameters, "1 %" SCNu32 ":%" SCNu32 " 1 %1[A-Z]", &ret_status->devices[0].major,
		      &ret_status->devices[0].minor, ret_status->letters) == 3;
}

char mirror_status_letter(const struct mirror_status *status, struct device_number device)
{
	for (unsigned i = 0; i < status->count; i++)
		if (status->devices[i].major == device.major && status->devices[i].minor == device.minor)
			return status->letters[i];
	return 0;
}
