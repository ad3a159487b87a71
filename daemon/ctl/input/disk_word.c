/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/input/disk_word.h"

#include <string.h>
#include <unistd.h>

#include "daemon/ctl/disks/inventory.h"
#include "daemon/port/system/multipath_map.h"
#include "daemon/port/system/sysfs.h"

struct search {
	const char *word;
	unsigned count;
	char paths[2][FIND_PATH_BYTES];
};

/* A path of a multipath map, or a partition of such a path. */
static bool is_path_of_map(dev_t device)
{
	dev_t holder = sysfs_holder(sysfs_whole_disk(device));
	char uuid[sizeof("mpath-")];

	return holder != 0 && sysfs_read(holder, "dm/uuid", uuid, sizeof(uuid)) &&
	       multipath_is_map_uuid(uuid);
}

static void consider(void *context, dev_t device)
{
	struct search *search = context;
	char wwid[WWID_BYTES];

	sysfs_wwid(device, wwid);
	if (search->count < 2 && wwid_matches(wwid, search->word) && !is_path_of_map(device) &&
	    find_path(device, search->paths[search->count]))
		search->count++;
}

static bool resolve(const char **word, char storage[FIND_PATH_BYTES])
{
	struct search search = {.word = *word};

	if (*word == NULL || **word == '/' || is_leg_number(*word) || access(*word, F_OK) == 0)
		return true;
	sysfs_visit_all(consider, &search);
	if (search.count > 1) {
		(void)complain("%s and %s both have the WWID %s. Give a path instead. If they are paths to "
			       "one disk, join them with multipath",
			       search.paths[0], search.paths[1], *word);
		return false;
	}
	if (search.count == 1)
		*word = memcpy(storage, search.paths[0], FIND_PATH_BYTES);
	return true;
}

bool disk_words_resolve(const struct command *command, struct arguments *arguments,
			struct resolved_disks *storage)
{
	arguments->typed_leg = arguments->words[1];
	for (int i = 0; i < WORDS_MAX; i++)
		if (command->words[i].kind == WORD_DISK && !resolve(&arguments->words[i], storage->words[i]))
			return false;
	for (unsigned leg = 0; leg < arguments->leg_count; leg++)
		if (!resolve(&arguments->legs[leg], storage->legs[leg]))
			return false;
	return resolve(&arguments->adopted, storage->adopted);
}
