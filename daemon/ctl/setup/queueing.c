/* SPDX-License-Identifier: GPL-2.0-or-later */
/* check-setup: disks that can queue I/O for ever, or starve writes. */
#include <ctype.h>
#include <glob.h>
#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "daemon/ctl/client/members.h"
#include "daemon/ctl/client/name.h"
#include "daemon/ctl/setup/query.h"
#include "daemon/ctl/setup/setup.h"
#include "daemon/port/system/disk_queue.h"
#include "daemon/port/system/multipath_map.h"
#include "daemon/port/system/sysfs.h"

#define CONSEQUENCE "when this disk is lost, its leg is not failed, and the writes of all nodes wait"

struct walk {
	struct setup *setup;
	const char *path, *mirror; /* of the disk or external table */
	bool has_map;		   /* the walk has passed a multipath map */
	struct query maps;	   /* `output` is NULL until multipathd has been asked */
};

/* A busy multipathd prints a complaint such as "timeout", with status 0 or 1. */
static bool is_busy(const struct query *maps)
{
	return maps->status == QUERY_NO_ANSWER ||
	       (strchr(maps->output, '/') == NULL &&
		(strstr(maps->output, "timeout") != NULL || strstr(maps->output, "packet") != NULL));
}

/* The table is the same for any no_path_retry. If that is a number, multipathd shows it, the time that is left, or "off". */
static bool has_no_limit(struct walk *walk, const char *map)
{
	const char *queueing;

	if (walk->maps.output == NULL)
		walk->maps = QUERY("multipathd", "show", "maps", "raw", "format", "%n/%Q");
	if (is_busy(&walk->maps)) {
		report_unchecked("endless-queueing", "%s: %s", map, walk->maps.why);
		return false;
	}
	queueing = line_after_prefix(walk->maps.output, report_format("%s/", map));
	return queueing == NULL ||
	       (!isdigit((unsigned char)*queueing) && after_prefix(queueing, "off") == NULL);
}

static void check_map(void *context, dev_t device)
{
	struct walk *walk = context;
	char map[NAME_BYTES];

	if (multipath_map_queues(device) && sysfs_read(device, "dm/name", map, sizeof(map)) &&
	    has_no_limit(walk, map))
		report_add("endless-queueing", HEALTH_CRITICAL, walk->path,
			   report_format(
			       "%s of %s queues for ever when the map %s has no path, and --hang-timeout %s",
			       walk->path, walk->mirror, map,
			       walk->setup->hang_timeout_s == 0
				   ? "is 0"
				   : "applies only to a managed leg that is a whole map"),
			   CONSEQUENCE,
			   "set no_path_retry to a number in multipath.conf; see \"Timeouts\" in "
			   "mirrorlog-sites(7)");
}

/* How long a path that is lost holds I/O: the first of these that is a number. FC, iSCSI and NVMe over fabrics. */
static bool read_path_timeout(dev_t disk, uint64_t *ret_s)
{
	static const char *const FILES[] = {"../../fc_remote_ports/*/fast_io_fail_tmo",
					    "../../fc_remote_ports/*/dev_loss_tmo",
					    "../../iscsi_session/*/recovery_tmo", "fast_io_fail_tmo",
					    "ctrl_loss_tmo"};
	bool is_read = false;

	for (size_t i = 0; i < sizeof(FILES) / sizeof(FILES[0]) && !is_read; i++) {
		char pattern[PATH_MAX], text[32];
		glob_t paths;

		(void)snprintf(pattern, sizeof(pattern), "/sys/dev/block/%u:%u/device/%s", major(disk),
			       minor(disk), FILES[i]);
		is_read = glob(pattern, 0, NULL, &paths) == 0 &&
			  sysfs_read_path(paths.gl_pathv[0], text, sizeof(text)) &&
			  isdigit((unsigned char)*text);
		*ret_s = is_read ? strtoull(text, NULL, 10) : 0;
		globfree(&paths);
	}
	return is_read;
}

/* Without a map, a failed read of metadata is followed by two more. */
static void check_path(void *context, dev_t disk)
{
	struct walk *walk = context;
	uint64_t timeout_s,
	    limit_s = walk->setup->is_alone ? 0 : walk->setup->fence_timeout_s / (walk->has_map ? 1 : 3);
	char uuid[2 * NAME_BYTES];

	walk->has_map = walk->has_map ||
			(sysfs_read(disk, "dm/uuid", uuid, sizeof(uuid)) && multipath_is_map_uuid(uuid));
	if (limit_s != 0 && read_path_timeout(disk, &timeout_s) && timeout_s >= limit_s)
		report_add("path-timeout", HEALTH_WARNING, walk->path,
			   report_format("a lost path to %s of %s holds I/O for %" PRIu64
					 " s, but with this --fence-timeout it must be less than %" PRIu64
					 " s",
					 walk->path, walk->mirror, timeout_s, limit_s),
			   "when this disk is lost, a healthy node can be fenced",
			   "lower replacement_timeout of iSCSI, or fast_io_fail_tmo; see \"Timeouts\" in "
			   "mirrorlog-sites(7)");
}

static void check_scheduler(void *context, const char *queue)
{
	const struct walk *walk = context;

	if (disk_queue_has_bfq(queue))
		report_add("io-scheduler", HEALTH_WARNING, queue,
			   report_format("the writes to %s of %s pass through the I/O scheduler bfq of %s",
					 walk->path, walk->mirror, queue),
			   QUEUE_BFQ_CONSEQUENCE, report_format(QUEUE_BFQ_HELP, queue));
}

static void check_disk(struct walk *walk, const struct labelled_disk *disk)
{
	dev_t device = makedev(disk->major, disk->minor);
	char uuid[2 * NAME_BYTES];

	walk->path = disk->path;
	walk->mirror = disk->label.name;
	walk->has_map = false;
	sysfs_visit_stack(device, check_path, walk);
	if (walk->setup->hang_timeout_s == 0 || !sysfs_read(device, "dm/uuid", uuid, sizeof(uuid)) ||
	    !multipath_is_map_uuid(uuid))
		sysfs_visit_stack(device, check_map, walk);
	disk_queues_visit(device, check_scheduler, walk);
	if (sysfs_is_nvme_multipath(device))
		report_add("nvme-multipath", HEALTH_WARNING, disk->path,
			   report_format("%s of %s has native NVMe multipathing, which queues for ever while "
					 "all paths are inaccessible",
					 disk->path, disk->label.name),
			   CONSEQUENCE,
			   "boot with nvme_core.multipath=N, and use dm-multipath. If the kernel lacks that "
			   "parameter, add nvme-multipath to " ACCEPT_VARIABLE);
}

static void check_tables(struct walk *walk, struct json_object *tables)
{
	struct stat info;

	for (size_t i = 0; i < array_count(tables); i++) {
		walk->mirror = member_text(json_object_array_get_idx(tables, i), "name");
		walk->path = report_format("/dev/mapper/%s", walk->mirror);
		if (stat(walk->path, &info) == 0 && S_ISBLK(info.st_mode))
			sysfs_visit_stack(info.st_rdev, check_map, walk);
	}
}

void check_queueing(struct setup *setup)
{
	struct json_object *logs = member(setup->status, "logs");
	struct walk walk = {.setup = setup};

	FOR_FOUND_MIRRORS (mirror, &setup->found)
		FOR_DISKS (disk, mirror->disks)
			if (disk->major != 0 && inventory_role(mirror, disk) != ROLE_FORMER)
				check_disk(&walk, disk);
	for (size_t i = 0; i < array_count(logs); i++)
		if (!member_flag(json_object_array_get_idx(logs, i), "pvmove"))
			check_tables(&walk, member(json_object_array_get_idx(logs, i), "tables"));
	query_free(&walk.maps);
}
