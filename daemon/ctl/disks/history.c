/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/disks/history.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "daemon/ctl/client/members.h"
#include "daemon/ctl/client/records.h"
#include "daemon/port/control/json_add.h"
#include "daemon/port/system/sysfs.h"

/* In the state directory, with one JSON object a line. */
#define HISTORY_FILE "disk-history"

static const char *const EVENTS[HISTORY_EVENTS] = {
    [HISTORY_CREATED] = "created",   [HISTORY_LEFT] = "left",		[HISTORY_ERASED] = "erased",
    [HISTORY_RELEASED] = "released", [HISTORY_DESTROYED] = "destroyed", [HISTORY_RENAMED] = "renamed",
};

static int open_history(const struct arguments *arguments, int flags)
{
	char dir[PATH_MAX], path[PATH_MAX + sizeof(HISTORY_FILE)];

	records_find_dir(arguments, dir);
	if ((flags & O_CREAT) != 0)
		(void)mkdir(dir, 0700);
	(void)snprintf(path, sizeof(path), "%s/" HISTORY_FILE, dir);
	return open(path, flags | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK, 0600);
}

/* Empty unless `word` is the path of a disk that has one. */
static void read_wwid(const char *word, char ret_wwid[WWID_BYTES])
{
	struct stat info;

	ret_wwid[0] = '\0';
	if (stat(word, &info) == 0 && S_ISBLK(info.st_mode))
		sysfs_wwid(info.st_rdev, ret_wwid);
}

/* --- writing --- */

void history_note(const struct arguments *arguments, enum history_event event,
		  const struct superblock *mirror, const struct uuid *disk, const char *word)
{
	char text[UUID_TEXT_BYTES], wwid[WWID_BYTES];
	int fd = open_history(arguments, O_WRONLY | O_CREAT | O_APPEND);
	struct json_object *line;

	if (fd < 0)
		return;
	line = json_object_new_object();
	text_add(line, "event", EVENTS[event]);
	text_add(line, "name", mirror->name);
	uuid_format(&mirror->mirror, text);
	text_add(line, "mirror", text);
	number_add(line, "size_bytes", mirror->size_bytes);
	flag_add(line, "shared", !superblock_has_one_writer(mirror));
	uuid_format(disk, text);
	text_add(line, "disk", text);
	flag_add(line, "spare", mirror->upkeep.is_spare);
	text_add(line, "word", word);
	read_wwid(word, wwid);
	text_add(line, "wwid", wwid);
	/* The newline comes first, so that a line which a crash has cut off does not spoil the next one. */
	(void)dprintf(fd, "\n%s", json_object_to_json_string_ext(line, JSON_C_TO_STRING_NOSLASHESCAPE));
	(void)fdatasync(fd);
	close(fd);
	json_object_put(line);
}

void history_note_found(const struct arguments *arguments, enum history_event event,
			const struct labelled_disk *disk, const char *word)
{
	history_note(arguments, event, &disk->label, leg_uuid(disk), disk->path);
	if (word != NULL && strchr(word, '/') != NULL && strcmp(word, disk->path) != 0)
		history_note(arguments, event, &disk->label, leg_uuid(disk), word);
}

/* --- reading --- */

struct query {
	const char *mirror;
	const char *word; /* NULL: `event` selects instead */
	char wwid[WWID_BYTES];
	enum history_event event;
};

/* A path can lead to another disk after a reboot, so the WWID decides where both have one. */
static bool is_of_disk(struct json_object *line, const struct query *query)
{
	const char *wwid = member_text(line, "wwid");

	if (*wwid != '\0' && *query->wwid != '\0')
		return strcmp(wwid, query->wwid) == 0;
	return *query->word != '\0' &&
	       (strcmp(member_text(line, "word"), query->word) == 0 ||
		strcmp(member_text(line, "disk"), query->word) == 0 || wwid_matches(wwid, query->word));
}

static bool take_if_selected(struct json_object *line, const struct query *query,
			     struct history_entry *ret_entry)
{
	struct history_entry entry = {.size_bytes = member_number(line, "size_bytes"),
				      .is_shared = member_flag(line, "shared"),
				      .was_spare = member_flag(line, "spare")};

	while (entry.event < HISTORY_EVENTS && strcmp(member_text(line, "event"), EVENTS[entry.event]) != 0)
		entry.event++;
	if (entry.event == HISTORY_EVENTS || !uuid_from_text(member_text(line, "mirror"), &entry.mirror) ||
	    !uuid_from_text(member_text(line, "disk"), &entry.disk))
		return false;
	if (strcmp(member_text(line, "name"), query->mirror) != 0 &&
	    strcasecmp(member_text(line, "mirror"), query->mirror) != 0)
		return false;
	if (query->word != NULL ? !is_of_disk(line, query) : entry.event != query->event)
		return false;
	*ret_entry = entry;
	return true;
}

static bool find_last(const struct arguments *arguments, const struct query *query,
		      struct history_entry *ret_entry)
{
	int fd = open_history(arguments, O_RDONLY);
	FILE *file = fd < 0 ? NULL : fdopen(fd, "r");
	bool is_found = false;
	char *text = NULL;
	size_t size = 0;

	while (file != NULL && getline(&text, &size, file) > 0) {
		struct json_object *line = json_tokener_parse(text);

		is_found |= take_if_selected(line, query, ret_entry);
		json_object_put(line);
	}
	free(text);
	if (file != NULL)
		(void)fclose(file);
	else if (fd >= 0)
		close(fd);
	return is_found;
}

bool history_of_disk(const struct arguments *arguments, const char *mirror, const char *word,
		     struct history_entry *ret_entry)
{
	struct query query = {.mirror = mirror, .word = word};

	read_wwid(word, query.wwid);
	return find_last(arguments, &query, ret_entry);
}

bool history_of_event(const struct arguments *arguments, const char *mirror, enum history_event event,
		      struct history_entry *ret_entry)
{
	return find_last(arguments, &(struct query){.mirror = mirror, .event = event}, ret_entry);
}

static bool clears_disk(enum history_event event)
{
	return event == HISTORY_ERASED || event == HISTORY_RELEASED || event == HISTORY_DESTROYED;
}

/* A cleared disk may have joined again, and then be the disk of such a leg. */
static bool has_unexplained_loss(const struct arguments *arguments, const struct found_mirror *mirror)
{
	for (leg_set_t legs = mirror->missing; legs != 0; legs &= legs - 1) {
		char uuid[UUID_TEXT_BYTES];
		struct history_entry entry;

		uuid_format(&mirror->current->label.legs[leg_set_first(legs)].disk, uuid);
		if (!history_of_disk(arguments, mirror->uuid, uuid, &entry) || !clears_disk(entry.event))
			return true;
	}
	return false;
}

/* A cleared disk may have become a spare again, and then be one that is missing. It would then have a new UUID. */
static bool may_be_missing_spare(const struct found_mirror *mirror, const char *word)
{
	return mirror->spares.count < mirror->current->label.upkeep.settings.spares &&
	       !uuid_from_text(word, &(struct uuid){}) && access(word, F_OK) != 0;
}

enum history_event history_of_cleared_disk(const struct arguments *arguments, const struct found_disks *found)
{
	const char *name = arguments->words[0], *word = arguments->words[1];
	const struct found_mirror *mirror = inventory_called(found, name, NULL);
	const struct labelled_disk *disk = inventory_disk(found, word);
	char uuid[UUID_TEXT_BYTES];
	struct history_entry entry;

	if (disk != NULL && (!is_leg(disk) || inventory_selects(found, disk, name)))
		return HISTORY_EVENTS;
	if (mirror != NULL && has_unexplained_loss(arguments, mirror))
		return HISTORY_EVENTS;
	if (disk == NULL && is_leg_number(word) && mirror != NULL) {
		const struct superblock *current = &mirror->current->label;
		unsigned leg = superblock_leg_of(current, (unsigned)(word[0] - '0'));

		if (leg == LEGS)
			return HISTORY_EVENTS;
		uuid_format(&current->legs[leg].disk, uuid);
		word = uuid;
	}
	if (mirror != NULL && may_be_missing_spare(mirror, word))
		return HISTORY_EVENTS;
	if (!history_of_disk(arguments, mirror != NULL ? mirror->uuid : name, word, &entry) ||
	    inventory_disk_by_uuid(found, &entry.disk, NULL) != NULL)
		return HISTORY_EVENTS;
	return clears_disk(entry.event) ? entry.event : HISTORY_EVENTS;
}
