/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/client/name.h"

#include <fnmatch.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "daemon/ctl/client/connection.h"
#include "daemon/ctl/client/members.h"
#include "daemon/ctl/client/records.h"
#include "daemon/ctl/disks/history.h"
#include "daemon/port/system/sysfs.h"

#define MAPPER_DIR "/dev/mapper/"

enum exit_status name_complain_invalid(const char *word)
{
	return complain_usage("%s cannot be the name of a mirror: that has 1 to %d letters, digits and "
			      "characters of +-._, and does not begin with a hyphen or a dot",
			      *word == '\0' ? "an empty word" : word, MIRROR_NAME_BYTES - 1);
}

/* --- an existing mirror --- */

/* Returns the word itself unless it is the path of a device-mapper device. That of an inactive mirror does not exist. */
static const char *from_path(enum name_kind kind, const char *word, char ret_name[NAME_BYTES])
{
	char uuid[2 * NAME_BYTES];
	struct stat info;

	if (strchr(word, '/') == NULL)
		return word;
	if (stat(word, &info) != 0 || !S_ISBLK(info.st_mode) ||
	    !sysfs_read(info.st_rdev, "dm/name", ret_name, NAME_BYTES))
		return strncmp(word, MAPPER_DIR, strlen(MAPPER_DIR)) == 0 && word[strlen(MAPPER_DIR)] != '\0'
			   ? word + strlen(MAPPER_DIR)
			   : word;
	if (kind == NAME_ON_DISKS && sysfs_read(info.st_rdev, "dm/uuid", uuid, sizeof(uuid)) &&
	    strncmp(uuid, DEVICE_UUID_PREFIX, strlen(DEVICE_UUID_PREFIX)) == 0)
		(void)snprintf(ret_name, NAME_BYTES, "%.*s", UUID_TEXT_BYTES - 1,
			       uuid + strlen(DEVICE_UUID_PREFIX));
	return ret_name;
}

/* Without an answer nothing changes, and the command reports that when it asks the daemon itself. */
static void from_daemon(struct arguments *arguments, struct resolved_name *storage)
{
	struct answer answer = daemon_status(arguments->run_dir);
	struct json_object *mirror = status_mirror(answer.object, arguments->words[0]);
	struct uuid uuid;

	if (uuid_from_text(member_text(mirror, "uuid"), &uuid) && !uuid_is_zero(&uuid)) {
		uuid_format(&uuid, storage->uuid);
		(void)snprintf(storage->word, sizeof(storage->word), "%s", member_text(mirror, "name"));
		arguments->words[0] = storage->word;
		arguments->identity = storage->uuid;
	}
	json_object_put(answer.object);
}

enum exit_status name_resolve(enum name_kind kind, struct arguments *arguments, struct resolved_name *storage)
{
	const char *given = arguments->words[0], *word;

	if (kind == NAME_NONE || given == NULL)
		return STATUS_GOOD;
	word = from_path(kind, given, storage->word);
	if (kind != NAME_WATCHED && kind != NAME_EXTERNAL && !mirror_name_is_valid(word))
		return name_complain_invalid(given);
	arguments->words[0] = arguments->identity = word;
	if (kind == NAME_LEGS ||
	    ((kind == NAME_ACTIVE || kind == NAME_WATCHED) && uuid_from_text(word, &(struct uuid){0})))
		from_daemon(arguments, storage);
	return STATUS_GOOD;
}

bool name_is_known(const struct arguments *arguments)
{
	const char *name = arguments->words[0];
	struct history_entry entry;
	struct found_disks found;
	bool is_known;

	/* A search comes last, because a disk that hangs delays it. */
	if (records_look_up(arguments, name) != KNOWN_NEVER ||
	    history_of_event(arguments, name, HISTORY_DESTROYED, &entry) ||
	    history_of_event(arguments, name, HISTORY_RENAMED, &entry))
		return true;
	if (!inventory_take(arguments, &found))
		return false;
	is_known = inventory_called(&found, name, NULL) != NULL;
	inventory_free(&found);
	return is_known;
}

/* --- a new name --- */

bool name_is_usable(const char *name)
{
	if (strcmp(name, "control") != 0)
		return true;
	(void)complain("/dev/mapper/control belongs to device-mapper itself. Choose another name");
	return false;
}

/* The kernel is asked, because /dev/mapper lags behind it. */
static bool device_exists(const char *name)
{
	return sysfs_any_reads("/sys/block/dm-*/dm/name", name);
}

void name_warn_of_clashes(const char *name)
{
	const char *suffix = strrchr(name, '-');

	if (suffix != NULL && (fnmatch("-leg[0-3]", suffix, 0) == 0 || strcmp(suffix, "-zero") == 0))
		(void)complain("warning: a mirror %.*s would use the name %s for an internal device. This "
			       "mirror cannot be activated while that device exists",
			       (int)(suffix - name), name, name);
	if (device_exists(name))
		(void)complain("warning: this node has another device-mapper device called %s, and cannot "
			       "activate the mirror while that exists. To change the mirror's name: "
			       "mirrorlogctl rename %s NEWNAME",
			       name, name);
}
