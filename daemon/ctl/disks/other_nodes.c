/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/disks/other_nodes.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "daemon/ctl/client/connection.h"
#include "daemon/ctl/client/members.h"
#include "daemon/port/disk/survey.h"
#include "daemon/port/system/block_device.h"

/* Returns false, and objects, if the disk cannot be read. One that is too small for a leg has no fingerprint, and fits no mirror. */
static bool read_fingerprint(const struct disk *disk, struct uuid *ret_fingerprint,
			     struct objection *objection)
{
	uint8_t *bytes = disk_buffer(SUPERBLOCK_AREA_BYTES);
	int fd = open(disk->path, O_RDONLY | O_DIRECT | O_CLOEXEC);
	int error = fd < 0 ? -errno : 0;

	*ret_fingerprint = (struct uuid){};
	if (error == 0 && (uint64_t)lseek(fd, 0, SEEK_END) >= SUPERBLOCK_AREA_BYTES) {
		error = block_device_read_metadata(fd, bytes, SUPERBLOCK_AREA_BYTES, 0, NULL);
		*ret_fingerprint = survey_fingerprint(disk->wwid, find_hash_start(bytes));
	}
	if (error != 0)
		(void)snprintf(
		    objection->text, sizeof(objection->text),
		    "it cannot be read (%s), so it is unknown whether another node uses it. Next: dmesg",
		    strerror(-error));
	if (fd >= 0)
		close(fd);
	free(bytes);
	return error == 0;
}

struct objection other_nodes_ask(const struct arguments *arguments, const struct disk *disk,
				 const struct uuid *mirror)
{
	struct control_request request = {.type = CONTROL_CHECK_FREE};
	struct objection objection = {};
	struct answer answer;
	struct uuid later;

	/* Nothing identifies a blank disk without a WWID. */
	if (!read_fingerprint(disk, &request.change.disk, &objection) || uuid_is_zero(&request.change.disk))
		return objection;
	if (mirror != NULL)
		uuid_format(mirror, request.uuid);
	answer = daemon_ask(arguments->run_dir, &request);
	if (!read_fingerprint(disk, &later, &objection)) {
		json_object_put(answer.object);
		return objection;
	}
	/* A node that writes to the disk may not have recognized it. */
	if (!uuid_equal(&later, &request.change.disk))
		(void)
		    snprintf(objection.text, sizeof(objection.text),
			     "another node is writing to it. Next, on each node: lsblk -o +WWN,FSTYPE,LABEL");
	else if (answer.status != STATUS_GOOD && !answer.is_absent &&
		 answer.result.code != RESULT_UNKNOWN_COMMAND)
		(void)snprintf(objection.text, sizeof(objection.text), "%s", answer.error);
	else if (*member_text(answer.object, "text") != '\0')
		(void)complain("warning: it is unknown whether %s is in use on %s", disk->path,
			       member_text(answer.object, "text"));
	json_object_put(answer.object);
	return objection;
}

bool other_nodes_agree(const struct disk *disk, struct objection objection)
{
	char name[DISK_NAME_BYTES];

	if (objection.text[0] != '\0')
		(void)complain("%s is left as it is: %s",
			       disk_name_text((struct disk_name){disk->path, disk->wwid}, name),
			       objection.text);
	return objection.text[0] == '\0';
}
