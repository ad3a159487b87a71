/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/client/ending.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "daemon/ctl/client/connection.h"
#include "daemon/port/system/defaults_file.h"
#include "daemon/port/system/state_file.h"
#include "protocol/node_record.h"

#define STORE_POLLS    100
#define STORE_PAUSE_US 50000

static struct answer tell_daemon(const char *run_dir, const struct control_request *request)
{
	struct answer answer = daemon_ask(run_dir, request);

	for (unsigned i = 0;
	     i < STORE_POLLS && answer.status == STATUS_FAILED && answer.result.code == RESULT_NONE; i++) {
		(void)usleep(STORE_PAUSE_US);
		answer = daemon_ask(run_dir, request);
	}
	if (answer.status == STATUS_GOOD)
		json_object_put(answer.object);
	answer.object = NULL;
	return answer;
}

static int change_file(const char *dir, const char *name, const struct uuid *mirror)
{
	char path[PATH_MAX + MIRROR_NAME_BYTES];
	uint8_t sector[SECTOR_BYTES];
	int fd;

	(void)snprintf(path, sizeof(path), "%s/%s", dir, name);
	fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
	if (fd < 0 || read(fd, sector, sizeof(sector)) != SECTOR_BYTES)
		memset(sector, 0, sizeof(sector));
	if (fd >= 0)
		close(fd);
	node_record_end(sector, mirror);
	return state_file_write(dir, name, sector, sizeof(sector));
}

void ending_record(const struct arguments *arguments, const struct uuid *mirror)
{
	struct control_request request = {.type = CONTROL_ENDED};
	struct answer answer;
	char dir[PATH_MAX];
	int error;

	uuid_format(mirror, request.name);
	answer = tell_daemon(arguments->run_dir, &request);
	if (answer.status == STATUS_GOOD)
		return;
	if (arguments->disks_dir != NULL)
		(void)snprintf(dir, sizeof(dir), "%s", arguments->run_dir);
	else
		defaults_file_directory(DEFAULTS_FILE, "--state-dir", STATE_DIR_DEFAULT, dir);
	error = change_file(dir, request.name, mirror);
	/* A daemon that has started meanwhile may have read the old file. */
	if (answer.is_absent)
		answer = tell_daemon(arguments->run_dir, &request);
	if (answer.status == STATUS_GOOD)
		return;
	if (error != 0)
		(void)complain("warning: cannot write to %s: %s. With --start-after, a remaining disk of "
			       "this mirror may start by itself",
			       dir, strerror(-error));
	else if (!answer.is_absent)
		(void)complain("warning: with --start-after, a remaining disk of this mirror may start by "
			       "itself until mirrorlogd is restarted here");
}
