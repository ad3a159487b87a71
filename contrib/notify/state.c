/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "contrib/notify/state.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <syslog.h>
#include <unistd.h>

#include "daemon/ctl/client/members.h"
#include "daemon/port/system/state_file.h"

#define RUN_DIR	    "/run/mirrorlog-notify"
#define DURABLE_DIR "/var/lib/mirrorlog-notify"
#define SPARE_DIR   "/dev/shm/mirrorlog-notify"
#define PATH_BYTES  64

bool state_lock(void)
{
	const char *directory = mkdir(RUN_DIR, 0700) == 0 || errno == EEXIST ? RUN_DIR : DURABLE_DIR;
	int fd;

	(void)mkdir(directory, 0700);
	fd = open(directory, O_RDONLY | O_CLOEXEC);
	if (fd >= 0 && flock(fd, LOCK_EX) == 0)
		return true;
	syslog(LOG_ERR, "cannot lock %s: %s", directory, strerror(errno));
	return false;
}

static struct json_object *load(const char *directory, const char *topic)
{
	struct json_object *state;
	char path[PATH_BYTES];

	(void)snprintf(path, sizeof(path), "%s/%s", directory, topic);
	state = json_object_from_file(path);
	if (json_object_is_type(member(state, "told"), json_type_object))
		return state;
	json_object_put(state);
	return NULL;
}

/* Any user can create files in /dev/shm. */
static bool has_spare_dir(void)
{
	struct stat status;

	return lstat(SPARE_DIR, &status) == 0 && status.st_mode == (S_IFDIR | 0700) &&
	       status.st_uid == geteuid();
}

struct json_object *state_load(const char *topic)
{
	struct json_object *state = load(RUN_DIR, topic);

	if (state == NULL && has_spare_dir())
		state = load(SPARE_DIR, topic);
	if (state == NULL)
		state = load(DURABLE_DIR, topic);
	return state != NULL ? state : json_tokener_parse("{\"told\": {}}");
}

static bool save(const char *directory, const char *topic, struct json_object *state)
{
	const char *text = json_object_to_json_string(state);
	int error = state_file_replace(directory, topic, text, strlen(text));

	if (error != 0)
		syslog(LOG_WARNING, "cannot write %s/%s: %s", directory, topic, strerror(-error));
	return error == 0;
}

static bool save_spare(const char *topic, struct json_object *state)
{
	(void)mkdir(SPARE_DIR, 0700);
	return has_spare_dir() && save(SPARE_DIR, topic, state);
}

/* An older copy must not stay in a directory that state_load() reads earlier. */
void state_save(const char *topic, struct json_object *state, bool is_durable)
{
	const bool is_in_run = save(RUN_DIR, topic, state);
	const bool is_on_disk = (is_durable || !is_in_run) && save(DURABLE_DIR, topic, state);

	if ((is_in_run || is_on_disk) && has_spare_dir())
		(void)state_file_erase(SPARE_DIR, topic);
	if (!is_in_run && (is_on_disk || save_spare(topic, state)))
		(void)state_file_erase(RUN_DIR, topic);
}
