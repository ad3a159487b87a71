/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/cluster/fencing_files.h"

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "daemon/port/system/file.h"
#include "daemon/port/system/log.h"

static const char *const PIN_FILES[FENCE_LOCKS] = {[FENCE_LOCK_MANAGED] = "fencing.managed",
						   [FENCE_LOCK_EXTERNAL] = "fencing.external"};

/* An empty set removes the file. */
static void store(const char *run_dir, const char *name, fencing_set_t modes)
{
	char path[PATH_MAX];
	int error = 0;

	(void)snprintf(path, sizeof(path), "%s/%s", run_dir, name);
	if (modes == 0)
		(void)unlink(path);
	else
		error = file_write(path, O_CREAT, &modes, sizeof(modes));
	if (error != 0)
		log_write(LOG_WARNING, "%s: %s", path, strerror(-error));
}

static fencing_set_t load(const char *dir, const char *name)
{
	char path[PATH_MAX];
	fencing_set_t modes;

	(void)snprintf(path, sizeof(path), "%s/%s", dir, name);
	return file_read(path, &modes, sizeof(modes)) == sizeof(modes) ? modes : 0;
}

void fencing_pin(const char *run_dir, enum fence_lock lock, enum fencing mode)
{
	store(run_dir, PIN_FILES[lock], fencing_bit(mode));
}

void fencing_unpin(const char *run_dir, enum fence_lock lock)
{
	store(run_dir, PIN_FILES[lock], 0);
}

bool fencing_is_pinned(const char *run_dir, enum fence_lock lock, enum fencing *ret_mode)
{
	fencing_set_t modes = load(run_dir, PIN_FILES[lock]);

	for (enum fencing mode = 0; mode < FENCING_MODES; mode++)
		if (modes == fencing_bit(mode)) {
			*ret_mode = mode;
			return true;
		}
	return false;
}

size_t fencing_recall_nodes(const char *state_dir, struct node_fencing ret_nodes[EXTERNAL_NODES_MAX])
{
	DIR *directory = opendir(state_dir);
	const struct dirent *entry;
	size_t count = 0;
	node_id_t node;

	if (directory == NULL)
		return 0;
	while (count < EXTERNAL_NODES_MAX && (entry = readdir(directory)) != NULL)
		if (sscanf(entry->d_name, FENCING_NODE_FILE, &node) == 1 && node != NODE_NONE)
			ret_nodes[count++] = (struct node_fencing){.node = node,
								   .modes = load(state_dir, entry->d_name)};
	(void)closedir(directory);
	return count;
}
