/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which disks may join a mirror whose source is under SCSI reservations. The answers of the disks are made up here. */
#include "tests/unit/unit.h"

#include <errno.h>
#include <scsi/sg_lib.h>
#include <scsi/sg_unaligned.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "daemon/ctl/say.h"
#include "daemon/ctl/disks/scsi_fencing.h"

#define SOURCE		    "/dev/null"
#define JOINING		    "/dev/zero"
#define READ_RESERVATION    1
#define REPORT_CAPABILITIES 2

struct lun {
	int error, capabilities_error, unit_attentions;
	bool is_reserved, is_persistent;
	uint32_t claimed_length; /* of the list of keys; 0: the true one */
	uint64_t keys[6];	 /* ends with 0 */
};

static const struct lun reserved = {.is_reserved = true, .keys = {0xa, 0xb, 0xc}};
static struct lun source, joining;
static char said[1024];

enum exit_status complain(const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(said, sizeof(said), format, arguments);
	va_end(arguments);
	return STATUS_FAILED;
}

/* Takes the place of the function in libsgutils. */
int sg_ll_persistent_reserve_in(int fd, int action, void *answer, int size, bool noisy, int verbose);

int sg_ll_persistent_reserve_in(int fd, int action, void *answer, int size, bool noisy, int verbose)
{
	struct stat opened, of_source;
	uint8_t *bytes = answer;
	uint32_t length = 0;
	struct lun *lun;

	(void)size, (void)noisy, (void)verbose;
	assert_int_equal(fstat(fd, &opened), 0);
	assert_int_equal(stat(SOURCE, &of_source), 0);
	lun = opened.st_rdev == of_source.st_rdev ? &source : &joining;
	if (lun->unit_attentions-- > 0)
		return SG_LIB_CAT_UNIT_ATTENTION;
	if (action == REPORT_CAPABILITIES) {
		/* PTPL_C is always set. The mask of types stands where the other answers have their length. */
		memcpy(bytes, (uint8_t[]){0, 8, 0x1d, lun->is_persistent ? 0x91 : 0x90, 0xea, 0x01, 0, 0}, 8);
		return lun->capabilities_error;
	}
	if (action == READ_RESERVATION) {
		sg_put_unaligned_be32(lun->is_reserved ? 16 : 0, bytes + 4);
		return lun->error;
	}
	for (const uint64_t *key = lun->keys; *key != 0; key++, length += 8)
		sg_put_unaligned_be64(*key, bytes + 8 + length);
	sg_put_unaligned_be32(lun->claimed_length != 0 ? lun->claimed_length : length, bytes + 4);
	return lun->error;
}

/* `words` are a part of the complaint; NULL if there must be none. */
static void expect(struct lun of_source, struct lun of_joining, bool may_join, const char *words)
{
	source = of_source;
	joining = of_joining;
	said[0] = '\0';
	assert_int_equal(scsi_fencing_covers(JOINING, SOURCE), may_join);
	if (words == NULL)
		assert_string_equal(said, "");
	else
		assert_non_null(strstr(said, words));
}

static void source_without_reservation_takes_any_disk(void **state)
{
	const struct lun plain = {0};

	(void)state;
	expect(plain, plain, true, NULL);
	expect((struct lun){.keys = {0xa}}, reserved, true, NULL);
	expect((struct lun){.error = SG_LIB_CAT_INVALID_OP}, plain, true, NULL);
	expect((struct lun){.error = sg_convert_errno(ENOTTY)}, plain, true, NULL);
	expect((struct lun){.error = sg_convert_errno(EPERM)}, plain, true, "warning: cannot read");
}

static void order_and_paths_do_not_matter(void **state)
{
	(void)state;
	expect(reserved,
	       (struct lun){.is_reserved = true, .keys = {0xc, 0xc, 0xa, 0xb, 0xa}, .unit_attentions = 2},
	       true, NULL);
}

static void disk_without_reservation_is_refused(void **state)
{
	(void)state;
	expect(reserved, (struct lun){.keys = {0xa, 0xb, 0xc}}, false, JOINING " has no SCSI reservation");
	expect(reserved, (struct lun){.error = SG_LIB_CAT_INVALID_OP}, false,
	       JOINING " has no SCSI reservation");
}

static void key_of_a_fenced_node_is_refused(void **state)
{
	(void)state;
	expect((struct lun){.is_reserved = true, .keys = {0xa, 0xc}}, reserved, false, "key 0xb");
}

static void missing_key_is_a_warning(void **state)
{
	(void)state;
	expect(reserved, (struct lun){.is_reserved = true, .keys = {0xa, 0xb}}, true,
	       "lacks the SCSI reservation key 0xc");
}

static void reservation_that_a_power_cut_ends_is_a_warning(void **state)
{
	struct lun persistent = reserved, unknown;

	(void)state;
	persistent.is_persistent = true;
	unknown = persistent;
	unknown.capabilities_error = SG_LIB_CAT_ILLEGAL_REQ;
	expect(persistent, reserved, true, JOINING " may lose its SCSI reservation");
	expect(persistent, unknown, true, JOINING " may lose its SCSI reservation");
	expect(persistent, persistent, true, NULL);
	expect(reserved, persistent, true, NULL);
	expect(unknown, reserved, true, NULL);
	expect(unknown, (struct lun){0}, false, "has no SCSI reservation");
}

static void unknown_reservation_is_refused(void **state)
{
	struct lun lun = reserved;

	(void)state;
	expect(reserved, (struct lun){.error = SG_LIB_CAT_NOT_READY}, false, "cannot be read");
	lun.unit_attentions = 1000;
	expect(reserved, lun, false, "cannot be read");
	lun = reserved;
	lun.claimed_length = UINT32_MAX;
	expect(reserved, lun, false, "cannot be read");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(source_without_reservation_takes_any_disk),
	    cmocka_unit_test(order_and_paths_do_not_matter),
	    cmocka_unit_test(disk_without_reservation_is_refused),
	    cmocka_unit_test(key_of_a_fenced_node_is_refused),
	    cmocka_unit_test(missing_key_is_a_warning),
	    cmocka_unit_test(reservation_that_a_power_cut_ends_is_a_warning),
	    cmocka_unit_test(unknown_reservation_is_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
