/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/kept_identity.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/port/system/log.h"
#include "daemon/port/system/open_mirrors.h"

/* The content of the file, which only daemons of the same boot read. */
struct identity {
	uint64_t boot, machine, node;
};

static void store(const char *path, const struct identity *identity)
{
	FILE *file = fopen(path, "we");

	if (file == NULL || fwrite(identity, sizeof(*identity), 1, file) != 1 || fflush(file) != 0)
		log_write(LOG_WARNING, "%s: %s", path, strerror(errno));
	if (file != NULL)
		(void)fclose(file);
}

static bool load(const char *path, struct identity *ret_identity)
{
	FILE *file = fopen(path, "re");
	bool is_complete = file != NULL && fread(ret_identity, sizeof(*ret_identity), 1, file) == 1;

	if (file != NULL)
		(void)fclose(file);
	return is_complete;
}

static bool has_mirrors(const char *run_dir)
{
	struct open_mirror *mirrors;
	size_t count = open_mirrors_read(run_dir, &mirrors);

	free(mirrors);
	return count > 0;
}

int kept_identity_apply(const char *run_dir, struct core_config *config)
{
	char path[PATH_MAX];
	struct identity kept;

	(void)snprintf(path, sizeof(path), "%s/identity", run_dir);
	if (!has_mirrors(run_dir) || !load(path, &kept) || kept.boot != config->boot) {
		store(path, &(struct identity){config->boot, config->machine, config->node});
		return 0;
	}
	if (config->alone && kept.node != config->node) {
		log_write(LOG_ERR,
			  "--cluster=none changes the node ID from %u to %u, but mirrors are active. Next: "
			  "start without that option, and deactivate them",
			  (node_id_t)kept.node, config->node);
		return -EBUSY;
	}
	if (kept.machine != config->machine)
		log_write(LOG_WARNING,
			  "the machine ID has changed, but active mirrors keep the former one in "
			  "effect. Next: deactivate them, and restart mirrorlogd");
	config->node = (node_id_t)kept.node;
	config->machine = kept.machine;
	return 0;
}
