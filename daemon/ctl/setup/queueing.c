/* SPDX-License-Identifier: GPL-2.0-or-later */
/* check-setup: disks that can queue I/O for ever, or starve writes. */
#include <ctype.h>
#include <string.h>
#include <sys/sysmacros.h>

#include "daemon/ctl/client/name.h"
#include "daemon/ctl/setup/query.h"
#include "daemon/ctl/setup/setup.h"
#include "daemon/port/system/disk_queue.h"
#include "daemon/port/system/multipath_map.h"
#include "daemon/port/system/sysfs.h"

#define CONSEQUENCE "when this disk is lost, its leg is not failed, and the writes of all nodes wait"

struct walk {
	struct setup *setup;
	const struct labelled_disk *disk;
	unsigned depth;
	struct query maps; /* `output` is NULL until multipathd has been asked */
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
		report_unchecked(walk->setup->report, "endless-queueing", "%s: %s", map, walk->maps.why);
		return false;
	}
	queueing = line_after_prefix(walk->maps.output, report_format(walk->setup->report, "%s/", map));
	return queueing == NULL ||
	       (!isdigit((unsigned char)*queueing) && after_prefix(queueing, "off") == NULL);
}

static void check_stack(void *context, dev_t device)
{
	struct walk *walk = context;
	struct report *report = walk->setup->report;
	char map[NAME_BYTES];

	if (multipath_map_queues(device) && sysfs_read(device, "dm/name", map, sizeof(map)) &&
	    has_no_limit(walk, map))
		report_add(
		    report,
		    (struct finding){
			.code = "endless-queueing",
			.severity = HEALTH_CRITICAL,
			.subject = walk->disk->path,
			.text = report_format(
			    report,
			    "%s of %s queues for ever when the map %s has no path, and --hang-timeout %s",
			    walk->disk->path, walk->disk->label.name, map,
			    walk->setup->hang_timeout_s == 0 ? "is 0"
							     : "applies only to a whole map of multipathd"),
			.consequence = CONSEQUENCE,
			.help = "set no_path_retry to a number in multipath.conf; see \"Timeouts\" in "
				"mirrorlog-sites(7)",
		    });
	if (++walk->depth < STACK_DEPTH_MAX)
		sysfs_visit(sysfs_whole_disk(device), "slaves", check_stack, walk);
	walk->depth--;
}

static void check_scheduler(void *context, const char *queue)
{
	const struct walk *walk = context;
	struct report *report = walk->setup->report;

	if (disk_queue_has_bfq(queue))
		report_add(report,
			   (struct finding){
			       .code = "io-scheduler",
			       .severity = HEALTH_WARNING,
			       .subject = queue,
			       .text = report_format(
				   report, "the writes to %s of %s pass through the I/O scheduler bfq of %s",
				   walk->disk->path, walk->disk->label.name, queue),
			       .consequence = QUEUE_BFQ_CONSEQUENCE,
			       .help = report_format(report, QUEUE_BFQ_HELP, queue),
			   });
}

static void check_disk(struct walk *walk, const struct labelled_disk *disk)
{
	struct report *report = walk->setup->report;
	dev_t device = makedev(disk->major, disk->minor);
	char uuid[2 * NAME_BYTES];

	walk->disk = disk;
	if (walk->setup->hang_timeout_s == 0 || !sysfs_read(device, "dm/uuid", uuid, sizeof(uuid)) ||
	    !multipath_is_map_uuid(uuid))
		check_stack(walk, device);
	disk_queues_visit(device, check_scheduler, walk);
	if (sysfs_is_nvme_multipath(device))
		report_add(report,
			   (struct finding){
			       .code = "nvme-multipath",
			       .severity = HEALTH_WARNING,
			       .subject = disk->path,
			       .text = report_format(report,
						     "%s of %s has native NVMe multipathing, which queues "
						     "for ever while all paths are inaccessible",
						     disk->path, disk->label.name),
			       .consequence = CONSEQUENCE,
			       .help = "boot with nvme_core.multipath=N, and use dm-multipath",
			   });
}

void check_queueing(struct setup *setup)
{
	struct walk walk = {.setup = setup};

	FOR_FOUND_MIRRORS (mirror, &setup->found)
		FOR_DISKS (disk, mirror->disks)
			if (disk->major != 0 && inventory_role(mirror, disk) != ROLE_FORMER)
				check_disk(&walk, disk);
	query_free(&walk.maps);
}
