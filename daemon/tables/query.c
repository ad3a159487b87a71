/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/tables/query.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "daemon/tables/device.h"

/* The status has no type if the device is gone, or has another target than a mirror. */
static int read_mirror_status(const char *name, struct table_line *ret_status)
{
	int error = device_read_status(name, ret_status);

	if (!table_line_is_mirror(ret_status))
		*ret_status = (struct table_line){.sectors = 0};
	return error == -ENXIO ? 0 : error;
}

/* The table has no names, and its legs may be any of the four. A leg that was removed just now gets no letter. */
static int find_letters(const struct uuid *mirror, const struct mirror_status *status,
			struct device_number ret_legs[LEGS], char ret_letters[LEGS])
{
	char uuid[DEVICE_UUID_BYTES];
	int error = 0;

	for (unsigned leg = 0, found = 0; leg < LEGS && found < status->count && error == 0; leg++) {
		struct device_identity device;

		device_uuid(mirror, leg, uuid);
		error = device_identify(NULL, uuid, &device);
		ret_legs[leg] = device.number;
		ret_letters[leg] = mirror_status_letter(status, device.number);
		found += ret_letters[leg] != 0;
	}
	return error;
}

/* The daemon handles a failed write or flush in the same way, whichever of the mirrors has had it. */
static int add_errors(const struct uuid *mirror, unsigned which, const struct device_number legs[LEGS],
		      char letters[LEGS])
{
	char uuid[DEVICE_UUID_BYTES];
	struct device_identity device;
	struct mirror_status status;
	struct table_line line;
	int error;

	device_uuid(mirror, which, uuid);
	error = device_identify(NULL, uuid, &device);
	if (!device.exists)
		return error;
	error = device_read_status(device.name, &line);
	if (!legs_status_parse(&line, &status))
		return error == -ENXIO ? 0 : error;
	for (unsigned leg = 0; leg < LEGS; leg++) {
		char letter = mirror_status_letter(&status, legs[leg]);

		if (letters[leg] != 0 && letter != 0 && letter != 'A')
			letters[leg] = letter;
	}
	return 0;
}

static void print_letters(const char letters[LEGS])
{
	unsigned count = LEGS;

	while (count > LEGS_MIN && letters[count - 1] == 0)
		count--;
	for (unsigned leg = 0; leg < count; leg++)
		putchar(letters[leg] != 0 ? letters[leg] : '-');
}

int query_health(const char *name)
{
	char logged[DEVICE_NAME_BYTES], reader[DEVICE_NAME_BYTES], letters[LEGS] = {0};
	struct device_number legs[LEGS] = {{0}};
	struct mirror_status status;
	struct device_identity device;
	struct table_line line;
	struct uuid mirror;
	int error;

	device_name(name, DEVICE_LOGGED, logged);
	error = device_identify(logged, NULL, &device);
	/* An empty answer means that there is no such mirror. */
	if (!device_logged_uuid_parse(device.uuid, &mirror))
		return error;
	error = read_mirror_status(logged, &line);
	if (!mirror_status_parse(line.parameters, &status))
		return error;
	device_name(name, DEVICE_READER, reader);
	error = find_letters(&mirror, &status, legs, letters);
	if (error == 0)
		error = add_errors(&mirror, DEVICE_DIRECT, legs, letters);
	if (error == 0)
		error = add_errors(&mirror, DEVICE_FLUSH, legs, letters);
	if (error == 0)
		error = read_mirror_status(reader, &line);
	if (error != 0)
		return error;
	print_letters(letters);
	if (mirror_status_parse(line.parameters, &status))
		printf(" %c%c", status.letters[0], strchr(status.letters + 1, 'A') != NULL ? 'A' : 'R');
	putchar('\n');
	return 0;
}
