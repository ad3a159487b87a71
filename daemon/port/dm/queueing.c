/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/dm/queueing.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>
#include <sys/sysmacros.h>

#include "daemon/port/dm/helper.h"
#include "daemon/port/system/log.h"
#include "daemon/port/system/multipath_map.h"
#include "daemon/port/system/sysfs.h"

#define MAP_NAME_BYTES 128

struct map_job {
	LIST_ENTRY(map_job) entry;
	struct helper *helper;
	char mirror[MIRROR_NAME_BYTES], map[MAP_NAME_BYTES];
};

struct queueing {
	struct port_config config;
	LIST_HEAD(, map_job) jobs;
};

struct queueing *queueing_new(const struct port_config *config)
{
	struct queueing *queueing = port_alloc(sizeof(*queueing));

	queueing->config = *config;
	return queueing;
}

static void job_answered(void *context, const char *answer)
{
	struct map_job *job = context;
	const char *text;

	if (helper_error(answer, &text) != 0)
		log_write(LOG_ERR, "%s: cannot change the queueing of %s: %.*s", job->mirror, job->map,
			  (int)strcspn(text, "\n"), text);
	else if (answer[0] != '\0')
		log_write(LOG_WARNING,
			  "%s: %s has no path, so the I/O that it had queued was failed (--hang-timeout)",
			  job->mirror, job->map);
	LIST_REMOVE(job, entry);
	free(job);
}

/* A partition or a logical volume on a map shares it with other users. */
static bool read_map_name(struct device_number disk, char ret_name[MAP_NAME_BYTES])
{
	dev_t device = makedev(disk.major, disk.minor);
	char uuid[MAP_NAME_BYTES];

	return sysfs_read(device, "dm/uuid", uuid, sizeof(uuid)) && multipath_is_map_uuid(uuid) &&
	       sysfs_read(device, "dm/name", ret_name, MAP_NAME_BYTES);
}

void queueing_perform(struct queueing *queueing, const struct effect *effect)
{
	char map[MAP_NAME_BYTES], other[MAP_NAME_BYTES];
	bool has_other = effect->queued.other.major != 0 && read_map_name(effect->queued.other, other);
	struct map_job *job;

	if (!read_map_name(effect->queued.disk, map))
		return;
	LIST_FOREACH (job, &queueing->jobs, entry)
		if (strcmp(job->map, map) == 0)
			return;
	job = port_alloc(sizeof(*job));
	(void)snprintf(job->mirror, sizeof(job->mirror), "%s", effect->queued.name);
	memcpy(job->map, map, sizeof(map));
	LIST_INSERT_HEAD(&queueing->jobs, job, entry);
	job->helper = helper_run(&queueing->config,
				 &(struct helper_request){.arguments = {"fail-queued", job->map,
									has_other ? other : NULL},
							  .lock_fd = -1,
							  .answered_fn = job_answered,
							  .context = job});
}

void queueing_free(struct queueing *queueing)
{
	if (queueing == NULL)
		return;
	for (struct map_job *job = LIST_FIRST(&queueing->jobs), *next; job != NULL; job = next) {
		next = LIST_NEXT(job, entry);
		helper_forget(job->helper);
		free(job);
	}
	free(queueing);
}
