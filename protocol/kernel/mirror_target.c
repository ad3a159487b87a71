/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "protocol/kernel/mirror_target.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define SECTORS_MAX ((uint64_t)INT64_MAX / 512)

static const char hex_digits[] = "0123456789abcdef";

/*
 * Copies the text, and escapes backslashes, spaces and unprintable bytes as \xHH. It writes up to four bytes
 * for each byte of the text, and returns the end of what it wrote.
 */
static char *put_escaped(char *to, const char *text)
{
	for (const unsigned char *at = (const unsigned char *)text; *at != '\0'; at++) {
		if (*at > ' ' && *at <= '~' && *at != '\\') {
			*to++ = (char)*at;
			continue;
		}
		*to++ = '\\';
		*to++ = 'x';
		*to++ = hex_digits[*at / 16];
		*to++ = hex_digits[*at % 16];
	}
	return to;
}

bool mirror_target_format(const struct mirror_target_row *row, char ret_line[TARGET_LINE_BYTES])
{
	char *to = ret_line;

	if (strlen(row->name) >= TARGET_NAME_BYTES || strlen(row->parameters) >= TARGET_PARAMETERS_BYTES)
		return false;
	to += snprintf(to, TARGET_LINE_BYTES, "target %" PRIu32 ":%" PRIu32 " %" PRIu64 " %" PRIu64 " %s %s ",
		       row->device.major, row->device.minor, row->start_sector, row->length_sectors,
		       row->inactive ? "inactive" : "active", row->suspended ? "suspended" : "running");
	to = put_escaped(to, row->name);
	*to++ = ' ';
	to = put_escaped(to, row->parameters);
	*to++ = '\n';
	*to = '\0';
	return true;
}

/* Each take_ function advances *at past what it recognises, and returns false if that is not there. */

static bool take_text(const char **at, const char *text)
{
	size_t length = strlen(text);

	if (strncmp(*at, text, length) != 0)
		return false;
	*at += length;
	return true;
}

static bool take_number(const char **at, uint64_t max, uint64_t *ret_number)
{
	const char *start = *at;

	for (*ret_number = 0; **at >= '0' && **at <= '9'; ++*at) {
		*ret_number = *ret_number * 10 + (uint64_t)(**at - '0');
		/* No caller's `max` is so large that the next digit could overflow. */
		if (*ret_number > max)
			return false;
	}
	return *at != start;
}

static bool take_device(const char **at, struct device_id *ret_device)
{
	uint64_t major, minor;

	if (!take_number(at, UINT32_MAX, &major) || !take_text(at, ":") ||
	    !take_number(at, UINT32_MAX, &minor))
		return false;
	*ret_device = (struct device_id){(uint32_t)major, (uint32_t)minor};
	return true;
}

static bool take_flag(const char **at, const char *if_false, const char *if_true, bool *ret_flag)
{
	*ret_flag = take_text(at, if_true);
	return *ret_flag || take_text(at, if_false);
}

static int take_hex_digit(const char **at)
{
	const char *digit = strchr(hex_digits, **at);

	if (digit == NULL || *digit == '\0')
		return -1;
	++*at;
	return (int)(digit - hex_digits);
}

/* Reads one word, and undoes the \xHH escapes of put_escaped(). */
static bool take_escaped(const char **at, char *ret_text, size_t room)
{
	size_t length = 0;

	while (**at != ' ' && **at != '\n' && **at != '\0') {
		int byte;

		if (take_text(at, "\\x")) {
			int high = take_hex_digit(at), low = take_hex_digit(at);

			byte = high < 0 || low < 0 ? 0 : high * 16 + low;
		} else {
			byte = (unsigned char)*(*at)++;
		}
		if (byte == 0 || length + 1 == room)
			return false;
		ret_text[length++] = (char)byte;
	}
	ret_text[length] = '\0';
	return length > 0;
}

/* --- the parameters of a mirror target --- */

/*
 * Parses the legs and features of a mirror target, " COUNT DEVICE OFFSET ... [FEATURE_COUNT FEATURE ...]",
 * which must extend to the end of the text.
 */
static bool parse_legs(const char *at, struct target_layout *layout)
{
	uint64_t count, features;

	memset(layout->legs, 0, sizeof(layout->legs));
	if (!take_text(&at, " ") || !take_number(&at, TARGET_LEGS_MAX, &count) || count < 2)
		return false;
	for (struct target_leg *leg = layout->legs; leg < layout->legs + count; leg++)
		if (!take_text(&at, " ") || !take_device(&at, &leg->device) || !take_text(&at, " ") ||
		    !take_number(&at, SECTORS_MAX, &leg->offset_sectors))
			return false;
	if (*at != '\0' && !(take_text(&at, " ") && take_number(&at, UINT32_MAX, &features)))
		return false;
	layout->leg_count = (uint32_t)count;
	layout->handle_errors = strstr(at, " handle_errors") != NULL;
	return true;
}

static const char *find_last(const char *text, const char *part)
{
	const char *last = NULL;

	for (const char *at = text; (at = strstr(at, part)) != NULL; at++)
		last = at;
	return last;
}

static bool set_uuid(struct mirror_target *target, const char *uuid, size_t length)
{
	static const char flag[] = " integrated_flush";
	const size_t flag_length = sizeof(flag) - 1;

	if (length > flag_length && memcmp(uuid + length - flag_length, flag, flag_length) == 0)
		length -= flag_length;
	if (length == 0 || length >= sizeof(target->uuid))
		return false;
	memcpy(target->uuid, uuid, length);
	return true;
}

/*
 * "userspace WORDS UUID [integrated_flush] clustered-TYPE ARGUMENT... LEGS", as userspace_status() and
 * mirror_status() of the kernel print it. A word of a table can contain escaped spaces, and the kernel prints
 * them without the escape. WORDS is therefore unreliable, and the fields are delimited by their content.
 */
static bool parse_parameters(const char *at, uint64_t length_sectors, struct mirror_target *target)
{
	const char *type, *legs;
	uint64_t words;
	int size;

	if (!take_text(&at, "userspace ") || !take_number(&at, UINT32_MAX, &words) || !take_text(&at, " "))
		return false;
	type = find_last(at, " clustered");
	if (type == NULL || !set_uuid(target, at, (size_t)(type - at)))
		return false;
	for (legs = strchr(type + 1, ' '); legs != NULL; legs = strchr(legs + 1, ' '))
		if (parse_legs(legs, &target->layout))
			break;
	if (legs == NULL)
		return false;
	target->keep_log = strstr(legs, " keep_log") != NULL;
	size = snprintf(target->constructor, sizeof(target->constructor), "%" PRIu64 "%.*s", length_sectors,
			(int)(legs - type), type);
	return (size_t)size < sizeof(target->constructor);
}

bool mirror_target_parse(const char *line, struct mirror_target *ret_target)
{
	struct target_layout *layout = &ret_target->layout;
	char parameters[TARGET_PARAMETERS_BYTES];
	uint64_t length_sectors;
	const char *at = line;

	memset(ret_target, 0, sizeof(*ret_target));
	return take_text(&at, "target ") && take_device(&at, &layout->device) && take_text(&at, " ") &&
	       take_number(&at, SECTORS_MAX, &layout->start_sector) && take_text(&at, " ") &&
	       take_number(&at, SECTORS_MAX, &length_sectors) &&
	       take_flag(&at, " active", " inactive", &ret_target->inactive) &&
	       take_flag(&at, " running ", " suspended ", &ret_target->suspended) &&
	       take_escaped(&at, layout->name, sizeof(layout->name)) && take_text(&at, " ") &&
	       take_escaped(&at, parameters, sizeof(parameters)) && *at != ' ' &&
	       parse_parameters(parameters, length_sectors, ret_target);
}
