/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/disk/throttling.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/memory.h"
#include "daemon/port/system/file.h"
#include "daemon/port/system/sysfs.h"

#define LATENCY	    "queue/wbt_lat_usec"
#define NOTE_PREFIX "throttling."

#define ANSWER_POLLS   25
#define ANSWER_POLL_US 20000

/* 0 if there is no such file. */
static uint64_t read_number(const char *queue, const char *name)
{
	char text[32];

	(void)disk_queue_read(queue, name, text, sizeof(text));
	return strtoull(text, NULL, 10);
}

static const char *note_path(const struct throttling *throttling, const char *queue, char ret_path[PATH_MAX])
{
	(void)snprintf(ret_path, PATH_MAX, "%s/" NOTE_PREFIX "%s", throttling->run_dir, queue);
	return ret_path;
}

/* --- the list --- */

static struct mirror_queue *queue_named(struct throttling *throttling, const char *name)
{
	struct mirror_queue *queue;

	LIST_FOREACH (queue, &throttling->queues, entry)
		if (strcmp(queue->name, name) == 0)
			return queue;
	queue = memory_new(sizeof(*queue));
	(void)snprintf(queue->name, sizeof(queue->name), "%s", name);
	LIST_INSERT_HEAD(&throttling->queues, queue, entry);
	return queue;
}

static void note_queue(void *context, const char *name)
{
	queue_named(context, name)->is_used = true;
}

void throttling_note_disk(struct throttling *throttling, dev_t disk)
{
	disk_queues_visit(disk, note_queue, throttling);
}

static void note_disk(void *context, dev_t disk)
{
	throttling_note_disk(context, disk);
}

void throttling_note_device(struct throttling *throttling, dev_t device)
{
	sysfs_visit(device, "slaves", note_disk, throttling);
}

static void read_notes(struct throttling *throttling)
{
	char pattern[PATH_MAX];
	glob_t notes;

	throttling->has_read_notes = true;
	if (glob(note_path(throttling, "*", pattern), GLOB_NOSORT, NULL, &notes) != 0)
		return;
	for (size_t i = 0; i < notes.gl_pathc; i++)
		(void)queue_named(throttling, basename(notes.gl_pathv[i]) + strlen(NOTE_PREFIX));
	globfree(&notes);
}

void throttling_fini(struct throttling *throttling)
{
	for (struct mirror_queue *queue = LIST_FIRST(&throttling->queues), *next; queue != NULL;
	     queue = next) {
		next = LIST_NEXT(queue, entry);
		free(queue);
	}
}

/* --- changing a queue --- */

/* False if requests are in flight. Otherwise `ret_completed` does not matter. */
static bool is_idle(const char *queue, uint64_t *ret_completed)
{
	uint64_t fields[9];
	char text[256], *at = text;

	(void)disk_queue_read(queue, "stat", text, sizeof(text));
	for (unsigned i = 0; i < 9; i++)
		fields[i] = strtoull(at, &at, 10);
	*ret_completed = fields[0] + fields[4];
	return fields[8] == 0;
}

/*
 * Some kernels do not count the requests that wait for a disk's transport as in flight. A working disk has the
 * state "running" with SCSI, "live" with NVMe, and "Connected" with Xen.
 */
static bool is_blocked(const char *queue)
{
	char state[32];

	return disk_queue_read(queue, "device/state", state, sizeof(state)) &&
	       strcmp(state, "running") != 0 && strcmp(state, "live") != 0 && strcmp(state, "Connected") != 0;
}

/* A change waits for all requests of the disk, and meanwhile blocks new ones and the readers of its other settings. */
static bool answers(const char *queue)
{
	uint64_t before, now;

	if (disk_queue_has_no_path(queue) || is_blocked(queue))
		return false;
	if (is_idle(queue, &before))
		return true;
	for (unsigned polls = 0; polls < ANSWER_POLLS; polls++) {
		(void)usleep(ANSWER_POLL_US);
		if (is_idle(queue, &now) || now != before)
			return true;
	}
	return false;
}

/* For flash and for rotating disks. The kernel chooses when the disk appears, and udev may correct that flag later. */
static bool is_default(uint64_t latency_us)
{
	return latency_us == 2000 || latency_us == 75000;
}

/* Each of these returns false if it is to be repeated. */

static bool turn_off(const struct throttling *throttling, struct mirror_queue *queue)
{
	uint64_t latency_us = read_number(queue->name, LATENCY),
		 diskseq = read_number(queue->name, "diskseq");
	char path[PATH_MAX];

	(void)note_path(throttling, queue->name, path);
	queue->was_changed &= queue->diskseq == diskseq;
	queue->diskseq = diskseq;
	if (latency_us == 0) {
		queue->was_changed = access(path, F_OK) == 0;
		return true;
	}
	if (queue->was_changed || !is_default(latency_us)) {
		queue->state = QUEUE_OWN_VALUE;
		(void)unlink(path);
		return true;
	}
	if (!answers(queue->name))
		return false;
	queue->error = file_print(path, O_CREAT | O_TRUNC, "%" PRIu64 "\n", latency_us);
	if (queue->error == 0)
		queue->error = disk_queue_write(queue->name, LATENCY, "0");
	queue->was_changed = queue->error == 0;
	queue->state = queue->error == 0 ? QUEUE_UNTHROTTLED : QUEUE_UNCHANGEABLE;
	return true;
}

static bool restore(const struct throttling *throttling, const char *queue)
{
	char path[PATH_MAX], former[32], now[32];

	/* bfq throttles by itself, and any value would add the kernel's throttling to that. */
	if (file_read_line(note_path(throttling, queue, path), former, sizeof(former)) &&
	    disk_queue_read(queue, LATENCY, now, sizeof(now)) && strcmp(now, "0") == 0 &&
	    (disk_queue_has_bfq(queue) || !answers(queue) || disk_queue_write(queue, LATENCY, former) != 0))
		return false;
	(void)unlink(path);
	return true;
}

bool throttling_apply(struct throttling *throttling)
{
	bool is_done = true;

	if (!throttling->has_read_notes)
		read_notes(throttling);
	for (struct mirror_queue *queue = LIST_FIRST(&throttling->queues), *next; queue != NULL;
	     queue = next) {
		bool is_used = queue->is_used, has_succeeded = true;

		next = LIST_NEXT(queue, entry);
		queue->is_used = false;
		queue->state = is_used && disk_queue_has_bfq(queue->name) ? QUEUE_BFQ : QUEUE_UNTHROTTLED;
		if (!is_used || !throttling->turns_off)
			has_succeeded = restore(throttling, queue->name);
		else if (queue->state != QUEUE_BFQ)
			has_succeeded = turn_off(throttling, queue);
		is_done &= has_succeeded;
		if (!is_used && has_succeeded) {
			LIST_REMOVE(queue, entry);
			free(queue);
		}
	}
	return is_done;
}
