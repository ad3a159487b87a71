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

	if (error != 0 || !table_line_is_mirror(ret_status))
		*ret_status = (struct table_line){.sectors = 0};
	return error == -ENXIO ? 0 : error;
}

/* Until NAME is converted, it is the one whose table gets the writes (hazard S7). */
static int read_logged_status(const char *name, struct uuid *ret_mirror, struct table_line *ret_status)
{
	char logged[DEVICE_NAME_BYTES];
	struct device_identity device;
	int error = device_identify(name, NULL, &device);

	*ret_status = (struct table_line){.sectors = 0};
	if (error == 0 && device_uuid_parse(device.uuid, ret_mirror))
		error = read_mirror_status(name, ret_status);
	if (error != 0 || table_line_is_mirror(ret_status))
		return error;
	device_name(name, DEVICE_LOGGED, logged);
	error = device_identify(logged, NULL, &device);
	if (error == 0 && device_logged_uuid_parse(device.uuid, ret_mirror))
		error = read_mirror_status(logged, ret_status);
	return error;
}

/* The daemon handles a write error in the same way, whichever of the two mirrors has had it. */
static int add_direct_errors(const struct uuid *mirror, struct device_number leg0, char letters[LEGS])
{
	char uuid[DEVICE_UUID_BYTES], direct_letters[LEGS];
	struct device_identity direct;
	struct table_line status;
	int error;

	device_uuid(mirror, DEVICE_DIRECT, uuid);
	error = device_identify(NULL, uuid, &direct);
	if (error != 0 || !direct.exists)
		return error;
	error = read_mirror_status(direct.name, &status);
	if (error != 0 || !mirror_status_letters(status.parameters, leg0, direct_letters))
		return error;
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (direct_letters[leg] != 'A')
			letters[leg] = direct_letters[leg];
	return 0;
}

int query_health(const char *name)
{
	char uuid[DEVICE_UUID_BYTES], reader[DEVICE_NAME_BYTES], letters[LEGS], reader_letters[LEGS];
	struct device_identity leg0;
	struct device_number first;
	struct table_line status;
	struct uuid mirror;
	int error = read_logged_status(name, &mirror, &status);

	/* An empty answer means that there is no such mirror. */
	if (error != 0 || !table_line_is_mirror(&status))
		return error;
	device_uuid(&mirror, 0, uuid);
	error = device_identify(NULL, uuid, &leg0);
	if (error != 0 || !leg0.exists || !mirror_status_letters(status.parameters, leg0.number, letters))
		return error;
	device_name(name, DEVICE_READER, reader);
	error = add_direct_errors(&mirror, leg0.number, letters);
	if (error == 0)
		error = read_mirror_status(reader, &status);
	if (error != 0)
		return error;
	if (mirror_status_parse(status.parameters, &first, reader_letters))
		printf("%.*s %.*s\n", LEGS, letters, LEGS, reader_letters);
	else
		printf("%.*s\n", LEGS, letters);
	return 0;
}
