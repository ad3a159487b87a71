/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the table helper prints about the health of a mirror. The devices are fakes. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "daemon/tables/device.h"
#include "daemon/tables/query.h"
#include "tests/unit/runner.h"

#define NAME "data"

/* --- fakes --- */

static struct {
	struct device_identity identity;
	struct table_line status;
} devices[DEVICES];
static int lookup_error;

static unsigned find(const char *name_or_uuid)
{
	for (unsigned i = 0; i < DEVICES; i++) {
		const struct device_identity *device = &devices[i].identity;

		if (device->exists &&
		    (strcmp(device->name, name_or_uuid) == 0 || strcmp(device->uuid, name_or_uuid) == 0))
			return i;
	}
	return DEVICES;
}

int device_identify(const char *name, const char *uuid, struct device_identity *ret_identity)
{
	unsigned index = lookup_error == 0 ? find(name != NULL ? name : uuid) : DEVICES;

	*ret_identity = index < DEVICES ? devices[index].identity : (struct device_identity){};
	return lookup_error;
}

int device_read_status(const char *name, struct table_line *ret_status)
{
	unsigned index = find(name);

	*ret_status = index < DEVICES ? devices[index].status : (struct table_line){};
	return index < DEVICES ? 0 : -ENXIO;
}

/* --- tests --- */

static void add_device(unsigned index, struct table_line status)
{
	struct device_identity *device = &devices[index].identity;

	*device = (struct device_identity){.exists = true, .number = {253, index}};
	device_name(NAME, index, device->name);
	device_uuid(&(struct uuid){{1}}, index, device->uuid);
	devices[index].status = status;
}

/* A mirror with two legs, of which the second has failed a write. */
static int create_mirror([[maybe_unused]] void **state)
{
	lookup_error = 0;
	for (unsigned leg = 0; leg < LEGS_MIN; leg++)
		add_device(leg, (struct table_line){.type = "linear"});
	add_device(DEVICE_LOGGED,
		   (struct table_line){.type = "mirror",
				       .parameters = "2 253:0 253:1 64/64 1 AD 1 clustered-core"});
	return 0;
}

TEST_SETUP(create_mirror);

static void assert_answer(const char *name, int error, const char *text)
{
	char printed[64] = "";
	FILE *usual = stdout, *memory = fmemopen(printed, sizeof(printed), "w");
	int result;

	assert_non_null(memory);
	stdout = memory;
	result = query_health(name);
	stdout = usual;
	assert_int_equal(fclose(memory), 0);
	assert_int_equal(result, error);
	assert_string_equal(printed, text);
}

TEST(each_leg_has_its_letter)
{
	assert_answer(NAME, 0, "AD\n");
}

TEST(an_unknown_mirror_has_an_empty_answer)
{
	assert_answer("other", 0, "");
}

TEST(a_foreign_device_with_the_same_name_has_an_empty_answer)
{
	(void)snprintf(devices[DEVICE_LOGGED].identity.uuid, DEVICE_UUID_BYTES, "foreign");
	assert_answer(NAME, 0, "");
}

TEST(a_failed_lookup_is_an_error)
{
	lookup_error = -EIO;
	assert_answer(NAME, -EIO, "");
}
