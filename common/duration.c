/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "common/duration.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "common/number.h"

/* Below this many seconds they are told one by one. */
#define MINUTES_FROM 120
#define DAYS_FROM    2

const char *duration_text(uint64_t seconds, char ret_text[DURATION_TEXT_BYTES])
{
	uint64_t minutes = seconds / 60, hours = minutes / 60, days = hours / 24;

	if (seconds < MINUTES_FROM)
		(void)snprintf(ret_text, DURATION_TEXT_BYTES, "%" PRIu64 " s", seconds);
	else if (hours == 0)
		(void)snprintf(ret_text, DURATION_TEXT_BYTES, "%" PRIu64 " min", minutes);
	else if (days < DAYS_FROM)
		(void)snprintf(ret_text, DURATION_TEXT_BYTES, "%" PRIu64 " h %" PRIu64 " min", hours,
			       minutes % 60);
	else
		(void)snprintf(ret_text, DURATION_TEXT_BYTES, "%" PRIu64 " days %" PRIu64 " h", days,
			       hours % 24);
	return ret_text;
}

const char *duration_exact_text(uint64_t seconds, char ret_text[DURATION_TEXT_BYTES])
{
	size_t used = strlen(duration_text(seconds, ret_text));

	if (seconds / 86400 >= DAYS_FROM && seconds / 60 % 60 != 0)
		used += (size_t)snprintf(ret_text + used, DURATION_TEXT_BYTES - used, " %" PRIu64 " min",
					 seconds / 60 % 60);
	if (seconds >= MINUTES_FROM && seconds % 60 != 0)
		(void)snprintf(ret_text + used, DURATION_TEXT_BYTES - used, " %" PRIu64 " s", seconds % 60);
	return ret_text;
}

/* Returns 0 if there is no such unit. */
static uint64_t unit_ns(const char *name, size_t length)
{
	static const struct {
		uint64_t ns;
		const char *names[5];
	} units[] = {
	    {NS_PER_MS, {"ms"}},
	    {NS_PER_S, {"s", "sec", "second", "seconds"}},
	    {60 * NS_PER_S, {"m", "min", "minute", "minutes"}},
	    {3600 * NS_PER_S, {"h", "hr", "hour", "hours"}},
	    {86400 * NS_PER_S, {"d", "day", "days"}},
	    {604800 * NS_PER_S, {"w", "week", "weeks"}},
	};

	for (size_t i = 0; i < sizeof(units) / sizeof(units[0]); i++)
		for (const char *const *known = units[i].names; *known != NULL; known++)
			if (strlen(*known) == length && strncmp(*known, name, length) == 0)
				return units[i].ns;
	return 0;
}

bool duration_parse(const char *text, uint64_t *ret_ns)
{
	uint64_t sum = 0, previous_unit = UINT64_MAX;

	do {
		struct decimal number;
		uint64_t unit, part;
		size_t length;

		text = decimal_read(text, &number);
		if (text == NULL)
			return false;
		text += strspn(text, " ");
		length = strcspn(text, " 0123456789");
		/* Only a lone number may lack its unit: "1h30" hardly means 30 seconds. */
		unit = *text == '\0' && previous_unit == UINT64_MAX ? NS_PER_S : unit_ns(text, length);
		if (unit == 0 || unit >= previous_unit || !decimal_scale(number, unit, &part) ||
		    part > UINT64_MAX - sum)
			return false;
		sum += part;
		previous_unit = unit;
		text += length + strspn(text + length, " ");
	} while (*text != '\0');
	*ret_ns = sum;
	return true;
}

bool duration_parse_seconds(const char *text, uint64_t max, uint64_t *ret_seconds)
{
	uint64_t ns;

	if (!duration_parse(text, &ns) || ns % NS_PER_S != 0 || ns / NS_PER_S > max)
		return false;
	*ret_seconds = ns / NS_PER_S;
	return true;
}

static unsigned days_of(unsigned year, unsigned month)
{
	static const unsigned DAYS[] = {31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};

	return DAYS[month] + (month == 1 && year % 4 == 0 && (year % 100 != 0 || year % 400 == 0));
}

/* gmtime_r() may read /etc/localtime, which the daemon's main thread must not wait for. */
void date_text(uint64_t at_s, char text[DATE_TEXT_BYTES])
{
	uint64_t days = at_s / 86400;
	unsigned seconds = (unsigned)(at_s % 86400);

	for (unsigned months = 1970 * 12; months < 10000 * 12; months++) {
		if (days < days_of(months / 12, months % 12)) {
			(void)snprintf(text, DATE_TEXT_BYTES, "%u-%02u-%02u %02u:%02u:%02u UTC", months / 12,
				       months % 12 + 1, (unsigned)days % 32 + 1, seconds / 3600,
				       seconds / 60 % 60, seconds % 60);
			return;
		}
		days -= days_of(months / 12, months % 12);
	}
}
