/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Prints the answers to PERSISTENT RESERVE IN. Usage: sgutils STATE DISK, where the disk is in that state. */
#include "tests/fakes/sgutils.h"

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <scsi/sg_cmds_extra.h>
#include <scsi/sg_lib.h>
#include <scsi/sg_unaligned.h>
#include <stdio.h>
#include <string.h>

#include "tests/contracts/contract.h"

static uint8_t answer[8192];

static bool ask(int fd, int action)
{
	int error = sg_ll_persistent_reserve_in(fd, action, answer, sizeof(answer), false, 0);

	printf("action %d: error %d\n", action, error);
	return error == 0;
}

int main(int argc, char **argv)
{
	const struct {
		const char *name;
		struct lun lun;
	} states[] = {
	    {"unsupported", {.error = SG_LIB_CAT_INVALID_OP}},
	    {"not-scsi", {.error = sg_convert_errno(ENOTTY)}},
	    {"forbidden", {.error = sg_convert_errno(EPERM)}},
	    {"registered", {.keys = {0xa, 0xb}}},
	    {"reserved", {.is_reserved = true, .keys = {0xa, 0xb}}},
	    {"preempted", {.is_reserved = true, .keys = {0xa}, .unit_attentions = 1}},
	    {"persistent", {.is_reserved = true, .is_persistent = true, .keys = {0xa, 0xa}}},
	};
	int fd = argc == 3 ? open(argv[2], O_RDONLY | O_CLOEXEC) : -1;

	if (fd < 0)
		errx(2, "needs a state and a disk");
	for (size_t i = 0; i < sizeof(states) / sizeof(states[0]); i++)
		if (strcmp(argv[1], states[i].name) == 0)
			TELL_FAKE(joining = states[i].lun);
	if (ask(fd, READ_RESERVATION))
		printf("length %u\n", sg_get_unaligned_be32(answer + 4));
	if (ask(fd, READ_KEYS))
		for (uint32_t at = 0; at < sg_get_unaligned_be32(answer + 4); at += 8)
			printf("key %" PRIx64 "\n", sg_get_unaligned_be64(answer + 8 + at));
	if (ask(fd, REPORT_CAPABILITIES))
		printf("capabilities %016" PRIx64 "\n", sg_get_unaligned_be64(answer));
	return 0;
}
