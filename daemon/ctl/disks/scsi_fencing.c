/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/disks/scsi_fencing.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <scsi/sg_cmds_extra.h>
#include <scsi/sg_lib.h>
#include <stddef.h>
#include <string.h>
#include <unistd.h>

#include "daemon/ctl/say.h"

/* PERSISTENT RESERVE IN (SPC-4, 6.15). The first two answers have a header, which ends with the length of the rest. */
enum service_action { READ_KEYS = 0, READ_RESERVATION = 1, REPORT_CAPABILITIES = 2 };
#define HEADER_BYTES  8
#define LENGTH_OFFSET 4
#define KEY_BYTES     8
/* In the capabilities: "persist through power loss" is activated. The last registration of any node decides. */
#define PTPL_A_OFFSET 3
#define PTPL_A	      0x01
/* A key is listed once for each path of each node. */
#define ANSWER_BYTES 8192
/* Each change of the registrations leaves a unit attention, which the next command gets instead of its answer. */
#define ATTEMPTS 16

#define GUIDE  "\"Fencing with SCSI reservations\" in mirrorlog-sites(7)"
#define ADVICE "List it in the fence device again; see " GUIDE

struct reservation {
	int error; /* SG_LIB_CAT_*; 0 if the rest is known */
	bool exists;
	bool survives_power_loss; /* false if the disk does not tell */
	size_t key_count;
	uint8_t keys_answer[ANSWER_BYTES];
};

static int ask(int fd, enum service_action action, uint8_t ret_answer[ANSWER_BYTES])
{
	int error = SG_LIB_CAT_UNIT_ATTENTION;

	memset(ret_answer, 0, ANSWER_BYTES);
	for (int attempt = 0; attempt < ATTEMPTS && error == SG_LIB_CAT_UNIT_ATTENTION; attempt++)
		error = sg_ll_persistent_reserve_in(fd, (int)action, ret_answer, ANSWER_BYTES, false, 0);
	return error;
}

static int read_list(int fd, enum service_action action, uint8_t ret_answer[ANSWER_BYTES], size_t *ret_length)
{
	int error = ask(fd, action, ret_answer);
	uint32_t length;

	memcpy(&length, ret_answer + LENGTH_OFFSET, sizeof(length));
	*ret_length = be32toh(length);
	return error == 0 && *ret_length > ANSWER_BYTES - HEADER_BYTES ? SG_LIB_CAT_MALFORMED : error;
}

static bool reports_persistence(int fd)
{
	uint8_t answer[ANSWER_BYTES];

	return ask(fd, REPORT_CAPABILITIES, answer) == 0 && (answer[PTPL_A_OFFSET] & PTPL_A) != 0;
}

static bool means_unsupported(int error)
{
	return error == SG_LIB_CAT_INVALID_OP || error == SG_LIB_CAT_ILLEGAL_REQ ||
	       error == sg_convert_errno(ENOTTY) || error == sg_convert_errno(EINVAL) ||
	       error == sg_convert_errno(ENOSYS);
}

static void reservation_read(const char *path, struct reservation *ret)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	size_t length = 0;

	ret->error = fd < 0 ? sg_convert_errno(errno)
			    : read_list(fd, READ_RESERVATION, ret->keys_answer, &length);
	ret->exists = ret->error == 0 && length > 0;
	if (ret->exists)
		ret->error = read_list(fd, READ_KEYS, ret->keys_answer, &length);
	else if (means_unsupported(ret->error))
		ret->error = 0;
	ret->key_count = ret->exists && ret->error == 0 ? length / KEY_BYTES : 0;
	ret->survives_power_loss = ret->exists && ret->error == 0 && reports_persistence(fd);
	if (fd >= 0)
		(void)close(fd);
}

static uint64_t key_at(const struct reservation *reservation, size_t index)
{
	uint64_t key;

	memcpy(&key, reservation->keys_answer + HEADER_BYTES + index * KEY_BYTES, sizeof(key));
	return be64toh(key);
}

/* A key that is registered with `one` but not with `other`. 0, which is no valid key, if there is none. */
static uint64_t surplus_key(const struct reservation *one, const struct reservation *other)
{
	for (size_t i = 0; i < one->key_count; i++) {
		bool is_shared = false;

		for (size_t j = 0; j < other->key_count; j++)
			is_shared = is_shared || key_at(one, i) == key_at(other, j);
		if (!is_shared)
			return key_at(one, i);
	}
	return 0;
}

bool scsi_fencing_covers(const char *joining, const char *source)
{
	struct reservation wanted, found;
	char reason[128];
	uint64_t key;

	reservation_read(source, &wanted);
	if (wanted.error != 0)
		(void)complain(
		    "warning: cannot read the SCSI reservation of %s, so that of %s is not checked: %s",
		    source, joining, sg_get_category_sense_str(wanted.error, sizeof(reason), reason, 0));
	if (wanted.error != 0 || !wanted.exists)
		return true;
	reservation_read(joining, &found);
	if (found.error != 0) {
		(void)complain("%s has a SCSI reservation, and that of %s cannot be read: %s", source,
			       joining, sg_get_category_sense_str(found.error, sizeof(reason), reason, 0));
		return false;
	}
	if (!found.exists) {
		(void)complain(
		    "%s has no SCSI reservation, unlike %s, so a fenced node could write to it. " ADVICE,
		    joining, source);
		return false;
	}
	key = surplus_key(&found, &wanted);
	if (key != 0) {
		(void)complain("%s has the SCSI reservation key 0x%" PRIx64
			       ", unlike %s, so a fenced node could write to "
			       "it. " ADVICE,
			       joining, key, source);
		return false;
	}
	/* Not refused, because a node that is off has its key only on the disks that were listed when it last started. */
	key = surplus_key(&wanted, &found);
	if (key != 0)
		(void)complain("warning: %s lacks the SCSI reservation key 0x%" PRIx64
			       ". The leg fails if that node writes "
			       "before it has been unfenced",
			       joining, key);
	/* Not refused, because the disk is safe until its array loses power, and can be corrected while it is in use. */
	if (wanted.survives_power_loss && !found.survives_power_loss)
		(void)complain(
		    "warning: unlike %s, %s may lose its SCSI reservation in a power cut, and a fenced "
		    "node could then write to it. Next: sg_persist --param-aptpl, as under " GUIDE,
		    source, joining);
	return true;
}
