/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/disks/other_nodes.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "daemon/ctl/client/connection.h"
#include "daemon/ctl/client/members.h"
#include "daemon/port/disk/survey.h"
#include "daemon/port/system/block_device.h"

/* Zero if the disk cannot be read. */
static struct uuid fingerprint_of(const struct disk *disk)
{
	uint8_t *bytes = disk_buffer(SUPERBLOCK_AREA_BYTES);
	int fd = open(disk->path, O_RDONLY | O_DIRECT | O_CLOEXEC);
	struct uuid fingerprint = {};

	if (fd >= 0 && block_device_read_metadata(fd, bytes, SUPERBLOCK_AREA_BYTES, 0, NULL) == 0)
		fingerprint = survey_fingerprint(disk->wwid, find_hash_start(bytes));
	if (fd >= 0)
		close(fd);
	free(bytes);
	return fingerprint;
}

struct objection other_nodes_ask(const struct arguments *arguments, const struct disk *disk,
				 const struct uuid *mirror)
{
	struct control_request request = {.type = CONTROL_CHECK_FREE, .change.disk = fingerprint_of(disk)};
	struct objection objection = {};
	struct answer answer;
	struct uuid later;

	if (uuid_is_zero(&request.change.disk))
		return objection;
	if (mirror != NULL)
		uuid_format(mirror, request.uuid);
	answer = daemon_ask(arguments->run_dir, &request);
	later = fingerprint_of(disk);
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
