/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/client/records.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "daemon/ctl/client/connection.h"
#include "daemon/port/system/defaults_file.h"
#include "daemon/port/system/state_file.h"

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

void records_find_dir(const struct arguments *arguments, char ret_dir[PATH_MAX])
{
	if (arguments->disks_dir != NULL)
		(void)snprintf(ret_dir, PATH_MAX, "%s", arguments->run_dir);
	else
		defaults_file_directory(DEFAULTS_FILE, "--state-dir", STATE_DIR_DEFAULT, ret_dir);
}

/* Zeroes if it cannot be read. */
static void read_file(const char *dir, const char *name, uint8_t ret_sector[SECTOR_BYTES])
{
	char path[PATH_MAX + NAME_MAX + 1];
	int fd;

	(void)snprintf(path, sizeof(path), "%s/%s", dir, name);
	fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
	if (fd < 0 || read(fd, ret_sector, SECTOR_BYTES) != SECTOR_BYTES)
		memset(ret_sector, 0, SECTOR_BYTES);
	if (fd >= 0)
		close(fd);
}

void records_note_end(const struct arguments *arguments, const struct uuid *mirror)
{
	struct control_request request = {.type = CONTROL_ENDED};
	uint8_t sector[SECTOR_BYTES];
	struct answer answer;
	char dir[PATH_MAX];
	int error;

	uuid_format(mirror, request.name);
	answer = tell_daemon(arguments->run_dir, &request);
	if (answer.status == STATUS_GOOD)
		return;
	records_find_dir(arguments, dir);
	read_file(dir, request.name, sector);
	node_record_end(sector, mirror);
	error = state_file_write(dir, request.name, sector, sizeof(sector));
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

void records_note_name(const struct arguments *arguments, const struct uuid *mirror, const char *name)
{
	struct control_request request = {.type = CONTROL_NAMED};
	uint8_t sector[SECTOR_BYTES];
	struct answer answer;
	char dir[PATH_MAX];

	uuid_format(mirror, request.uuid);
	(void)snprintf(request.name, sizeof(request.name), "%s", name);
	answer = daemon_ask(arguments->run_dir, &request);
	json_object_put(answer.object);
	/* A daemon that runs may be writing the file, even if it has not answered. */
	if (!answer.is_absent)
		return;
	records_find_dir(arguments, dir);
	read_file(dir, request.uuid, sector);
	node_record_name(sector, mirror, name);
	(void)state_file_write(dir, request.uuid, sector, sizeof(sector));
}

static bool read_record(const char *dir, const char *name, struct node_record *ret_record)
{
	uint8_t sector[SECTOR_BYTES];

	if (!uuid_from_text(name, &(struct uuid){0}))
		return false;
	read_file(dir, name, sector);
	return node_record_decode_any(sector, ret_record);
}

bool records_know_use(const struct arguments *arguments, const struct uuid *mirror)
{
	char dir[PATH_MAX], id[UUID_TEXT_BYTES];
	struct node_record record;

	records_find_dir(arguments, dir);
	uuid_format(mirror, id);
	return read_record(dir, id, &record) && (record.stamp != 0 || record.horizon.generation != 0);
}

bool records_find_conflict(const struct arguments *arguments, struct namesake found,
			   struct node_record *ret_other)
{
	char dir[PATH_MAX], id[UUID_TEXT_BYTES];
	const struct dirent *entry;
	struct node_record own;
	bool conflicts = false;
	DIR *listing;

	records_find_dir(arguments, dir);
	uuid_format(&found.superblock->mirror, id);
	found.record = read_record(dir, id, &own) ? &own : NULL;
	listing = opendir(dir);
	while (listing != NULL && !conflicts && (entry = readdir(listing)) != NULL)
		conflicts = read_record(dir, entry->d_name, ret_other) &&
			    namesake_conflicts(&found, ret_other);
	if (listing != NULL)
		(void)closedir(listing);
	return conflicts;
}

enum known_name records_look_up(const struct arguments *arguments, const char *name)
{
	enum known_name known = KNOWN_NEVER;
	const struct dirent *entry;
	struct node_record record;
	struct uuid uuid = {};
	char dir[PATH_MAX];
	DIR *listing;

	(void)uuid_from_text(name, &uuid);
	records_find_dir(arguments, dir);
	listing = opendir(dir);
	while (listing != NULL && known != KNOWN_EXISTING && (entry = readdir(listing)) != NULL)
		if (read_record(dir, entry->d_name, &record) &&
		    (record.name.hash == node_record_hash_name(name) || uuid_equal(&record.mirror, &uuid)))
			known = horizon_is_ended(&record.horizon) ? KNOWN_ENDED : KNOWN_EXISTING;
	if (listing != NULL)
		(void)closedir(listing);
	return known;
}
