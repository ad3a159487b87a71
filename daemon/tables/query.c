/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/tables/query.h"

#include <stdio.h>
#include <string.h>

#include "daemon/tables/device.h"

int query_health(const char *name)
{
	char uuid[DEVICE_UUID_BYTES], letters[LEGS];
	struct device_identity device, leg0;
	struct table_line status;
	struct uuid mirror;
	int error = device_identify(name, NULL, &device);

	/* An empty answer means that there is no such mirror. */
	if (error != 0 || !device_uuid_parse(device.uuid, &mirror))
		return error;
	device_uuid(&mirror, 0, uuid);
	error = device_identify(NULL, uuid, &leg0);
	if (error != 0 || !leg0.exists)
		return error;
	error = device_read_status(name, &status);
	if (error == 0 && strcmp(status.type, "mirror") == 0 &&
	    mirror_status_letters(status.parameters, leg0.number, letters))
		printf("%.*s\n", LEGS, letters);
	return error;
}
