/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A status:       2 8:16 8:32 64/64 1 AD 1 clustered-core
 * A measurement:  ...,nr_mirrors=2,mirror_device_0=8:16,mirror_device_0_status=A,mirror_device_1=8:32,...
 */
#include "daemon/port/system/leg_letters.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define MEASURED_COUNT ",nr_mirrors="

/* Parse one leg's device, and its letter if this is a measurement. Returns the length of that text, or 0. */
static int scan_leg(const char *at, bool is_measurement, struct device_id *ret_device, char *ret_letter)
{
	int length = 0;

	if (is_measurement)
		(void)sscanf(at, ",mirror_device_%*u=%" SCNu32 ":%" SCNu32 ",mirror_device_%*u_status=%c%n",
			     &ret_device->major, &ret_device->minor, ret_letter, &length);
	else
		(void)sscanf(at, " %" SCNu32 ":%" SCNu32 "%n", &ret_device->major, &ret_device->minor,
			     &length);
	return length;
}

int leg_letters_parse(const char *line, const struct target_layout *target, struct leg_letters *ret_letters)
{
	const char *measurement = strstr(line, MEASURED_COUNT);
	const char *at = measurement != NULL ? measurement + strlen(MEASURED_COUNT) : line;
	struct leg_letters letters = {""};

	*ret_letters = letters;
	if (*at++ != (char)('0' + target->leg_count))
		return -ESTALE;
	for (unsigned leg = 0; leg < target->leg_count; leg++) {
		struct device_id device;
		int length = scan_leg(at, measurement != NULL, &device, &letters.text[leg]);

		if (length == 0 || !device_id_equal(device, target->legs[leg].device))
			return -ESTALE;
		at += length;
	}
	static_assert(sizeof(letters.text) == 9 + 1, "the width in the format");
	if (measurement == NULL)
		(void)sscanf(at, " %*u/%*u 1 %9[A-Z]", letters.text);
	if (strspn(letters.text, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") != target->leg_count)
		return -ESTALE;
	*ret_letters = letters;
	return 0;
}
