/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "common/duration.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Below this many seconds they are told one by one. */
#define MINUTES_FROM 120

const char *duration_text(uint64_t seconds, char ret_text[DURATION_TEXT_BYTES])
{
	uint64_t minutes = seconds / 60, hours = minutes / 60, days = hours / 24;

	if (seconds < MINUTES_FROM)
		(void)snprintf(ret_text, DURATION_TEXT_BYTES, "%" PRIu64 " s", seconds);
	else if (hours == 0)
		(void)snprintf(ret_text, DURATION_TEXT_BYTES, "%" PRIu64 " min", minutes);
	else if (days < 2)
		(void)snprintf(ret_text, DURATION_TEXT_BYTES, "%" PRIu64 " h %" PRIu64 " min", hours,
			       minutes % 60);
	else
		(void)snprintf(ret_text, DURATION_TEXT_BYTES, "%" PRIu64 " days %" PRIu64 " h", days,
			       hours % 24);
	return ret_text;
}

bool duration_parse(const char *text, uint64_t *ret_seconds)
{
	static const struct {
		const char *name;
		uint64_t seconds;
	} units[] = {{"", 1}, {"s", 1}, {"m", 60}, {"min", 60}, {"h", 3600}, {"d", 86400}};
	size_t digits = strspn(text, "0123456789");

	for (size_t i = 0; i < sizeof(units) / sizeof(units[0]) && digits > 0 && digits <= 9; i++)
		if (strcmp(text + digits, units[i].name) == 0) {
			*ret_seconds = strtoull(text, NULL, 10) * units[i].seconds;
			return true;
		}
	return false;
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
