/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/disk/scsi_reservation.h"

#include <errno.h>
#include <scsi/sg.h>
#include <stdint.h>
#include <sys/ioctl.h>

/* PERSISTENT RESERVE IN (SPC-4, 6.15). The reply begins with a generation and the length of the rest, which is 0 without one. */
#define PERSISTENT_RESERVE_IN 0x5e
#define READ_RESERVATION      1
#define REPLY_BYTES	      24
#define CHECK_CONDITION	      0x02
#define ILLEGAL_REQUEST	      0x05
#define SENSE_BYTES	      32
#define TIMEOUT_MS	      10000
/* Each change of the registrations leaves a unit attention, which the next command gets instead of its reply. */
#define ATTEMPTS 16

/* The response codes 0x72 and 0x73 have the descriptor format, and the others the fixed one (SPC-4, 4.5). */
static unsigned sense_key(const uint8_t sense[SENSE_BYTES])
{
	return sense[(sense[0] & 0x7e) == 0x72 ? 1 : 2] & 0x0fU;
}

enum scsi_reservation scsi_reservation_read(int fd)
{
	for (int attempt = 0; attempt < ATTEMPTS; attempt++) {
		uint8_t command[10] = {PERSISTENT_RESERVE_IN, READ_RESERVATION, [8] = REPLY_BYTES};
		uint8_t sense[SENSE_BYTES] = {};
		struct {
			uint32_t generation, length;
			uint8_t rest[REPLY_BYTES - 2 * sizeof(uint32_t)];
		} reply = {.length = 0};
		struct sg_io_hdr request = {.interface_id = 'S',
					    .dxfer_direction = SG_DXFER_FROM_DEV,
					    .cmd_len = sizeof(command),
					    .cmdp = command,
					    .dxfer_len = sizeof(reply),
					    .dxferp = &reply,
					    .mx_sb_len = sizeof(sense),
					    .sbp = sense,
					    .timeout = TIMEOUT_MS};

		if (ioctl(fd, SG_IO, &request) != 0)
			return errno == ENOTTY || errno == EINVAL ? SCSI_UNRESERVED : SCSI_UNKNOWN;
		if ((request.info & SG_INFO_OK_MASK) == SG_INFO_OK)
			return reply.length != 0 ? SCSI_RESERVED : SCSI_UNRESERVED;
		if (request.status != CHECK_CONDITION)
			break;
		if (sense_key(sense) == ILLEGAL_REQUEST)
			return SCSI_UNRESERVED;
	}
	return SCSI_UNKNOWN;
}
