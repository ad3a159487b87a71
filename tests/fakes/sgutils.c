/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "tests/fakes/sgutils.h"

#include <scsi/sg_cmds_extra.h>
#include <scsi/sg_lib.h>
#include <scsi/sg_unaligned.h>
#include <string.h>
#include <sys/stat.h>

#include "tests/unit/unit.h"

struct lun source, joining;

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
	if (lun->error != 0)
		return lun->error;
	if (action == REPORT_CAPABILITIES) {
		/* PTPL_C is always set. The mask of types stands where the other answers have their length. */
		memcpy(bytes, (uint8_t[]){0, 8, 0x1d, lun->is_persistent ? 0x91 : 0x90, 0xea, 0x01, 0, 0}, 8);
		return lun->capabilities_error;
	}
	if (action == READ_RESERVATION) {
		sg_put_unaligned_be32(lun->is_reserved ? 16 : 0, bytes + 4);
		return 0;
	}
	for (const uint64_t *key = lun->keys; *key != 0; key++, length += 8)
		sg_put_unaligned_be64(*key, bytes + 8 + length);
	sg_put_unaligned_be32(lun->claimed_length != 0 ? lun->claimed_length : length, bytes + 4);
	return 0;
}
