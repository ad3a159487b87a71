/* SPDX-License-Identifier: GPL-2.0-or-later */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>
#include <time.h>

#include <xxhash.h>

#include "daemon/port/disk/called.h"
#include "daemon/port/disk/disks_private.h"
#include "daemon/port/disk/udev_state.h"
#include "daemon/port/system/clock.h"
#include "daemon/port/system/kernel_defects.h"
#include "daemon/port/system/log.h"
#include "daemon/port/system/sysfs.h"
#include "protocol/fields.h"
#include "protocol/timeouts.h"

/* Between two looks whether the I/O of a former daemon has ended. */
#define FORMER_POLL_NS 20000000
#define UDEV_POLL_NS   50000000
#define UDEV_POLLS     ((int)(UDEV_WAIT_S * NS_PER_S / UDEV_POLL_NS))

/* Where one EFFECT_FIND has come to. */
enum search_stage {
	SEARCH_WAITS,	/* for the next scan */
	SEARCH_SCANNED, /* by the scan that runs */
	SEARCH_OPENS,	/* the disks of its mirror */
};

struct search {
	struct job job;	  /* waits for the I/O of a former daemon */
	struct job waits; /* has the log say so */
	LIST_ENTRY(search) entry;
	struct disks *disks;
	uint64_t token;
	enum search_stage stage;
	char name[MIRROR_NAME_BYTES];
	struct find_wanted wanted;
	struct device_number mapped[LEGS];
	leg_set_t overwritten;
	struct labelled_disk *labelled; /* the disks of the mirror */
	enum udev_state *udev_states;	/* of each of them */
	size_t count;
	struct other_disk *others;
	size_t other_count;
	bool large_sectors;  /* one of them has more than 512 bytes */
	bool checks_fencing; /* as in the effect */
	bool has_two_node;   /* asked only with `checks_fencing` */
	bool waited;
	char waits_for[FIND_PATH_BYTES]; /* a disk; empty: it did not wait */
	struct disk **opened;
	size_t opened_count;
	unsigned opening;
};

static void search_free(struct search *search)
{
	LIST_REMOVE(search, entry);
	free(search->opened);
	free(search->others);
	free(search->udev_states);
	find_free(search->labelled, search->count);
	free(search);
}

void search_free_all(struct disks *disks)
{
	struct search *search;

	while ((search = LIST_FIRST(&disks->searches)) != NULL)
		search_free(search);
	find_free(disks->scan.labelled, disks->scan.count);
	free((void *)disks->scan.request.wanted);
}

/* --- the I/O of a former daemon --- */

static void tell_waits(struct job *job)
{
	const struct search *search = (const struct search *)((const char *)job -
							      offsetof(struct search, waits));

	log_write(LOG_WARNING, "waiting until the previous daemon's I/O to %s has completed",
		  search->waits_for);
}

/* Wait until no former daemon has I/O under way to this disk. Returns false when none had. */
static bool former_wait(struct search *search, const struct labelled_disk *labelled)
{
	const struct timespec pause = {.tv_nsec = FORMER_POLL_NS};
	struct io_lock lock = disk_lock(search->disks, labelled, 0);
	bool waited = false;

	while (!atomic_load(&search->disks->closing) && io_lock_is_foreign(&lock)) {
		waited = true;
		if (search->waits_for[0] == '\0') {
			memcpy(search->waits_for, labelled->path, sizeof(search->waits_for));
			worker_hub_post(search->disks->hub, &search->waits);
		}
		nanosleep(&pause, NULL);
	}
	return waited;
}

/* --- udev (hazard K18, bare paths) --- */

/* Returns true if udev may have yet to process one of the disks. Files, and the disks of an active mirror, are exempt. */
static bool udev_states_read(struct search *search)
{
	bool unprocessed = false;

	for (size_t i = 0; i < search->count; i++) {
		const struct labelled_disk *disk = &search->labelled[i];
		enum udev_state state = disk->major == 0 || disk->in_mirror
					    ? UDEV_READY
					    : udev_state_read(makedev(disk->major, disk->minor));

		search->udev_states[i] = state;
		unprocessed |= state == UDEV_PENDING || state == UDEV_UNSEEN || state == UDEV_UNKNOWN;
	}
	return unprocessed;
}

/* Returns true if udev completed its work during the wait. A map may cover one of the disks by now. */
static bool udev_wait(struct search *search)
{
	const struct timespec pause = {.tv_nsec = UDEV_POLL_NS};

	for (int polls = 0; polls < UDEV_POLLS && !atomic_load(&search->disks->closing); polls++) {
		if (!udev_states_read(search))
			return polls > 0;
		(void)nanosleep(&pause, NULL);
	}
	return false;
}

/* Searches are repeated while a disk is missing, so the same objections are logged only once in a row. */
static void udev_objections_log(const struct search *search)
{
	uint64_t hash = 0;

	for (size_t i = 0; i < search->count; i++) {
		const struct labelled_disk *disk = &search->labelled[i];
		const uint32_t objection[] = {disk->major, disk->minor, search->udev_states[i]};

		if (udev_state_objection(search->udev_states[i]) != NULL)
			hash = XXH3_64bits_withSeed(objection, sizeof(objection), hash);
	}
	for (size_t i = 0; i < search->count && hash != search->disks->udev_told_hash; i++) {
		const char *objection = udev_state_objection(search->udev_states[i]);

		if (objection != NULL)
			log_write(LOG_WARNING, "%s: %s %s", search->labelled[i].label.name,
				  search->labelled[i].path, objection);
	}
	search->disks->udev_told_hash = hash;
}

/* In a thread of the waiters: it reads only sysfs and /run, and may ask corosync. */
static void formers_wait(struct job *job)
{
	struct search *search = (struct search *)job;
	bool (*has_two_node_fn)(void) = search->disks->config.has_two_node_fn;

	search->has_two_node = search->checks_fencing && has_two_node_fn != NULL && has_two_node_fn();
	for (size_t i = 0; i < search->count; i++) {
		const struct labelled_disk *disk = &search->labelled[i];

		search->waited |= former_wait(search, disk);
		search->large_sectors |= disk->major != 0 &&
					 sysfs_sector_bytes(makedev(disk->major, disk->minor)) > SECTOR_BYTES;
	}
	search->waited |= udev_wait(search);
}

/* --- what was left out --- */

static void trouble_log(const struct labelled_disk *disk)
{
	if (disk->error == -ETIMEDOUT)
		log_write(LOG_WARNING, "%s does not answer: it is left out of the search for mirrors",
			  disk->path);
	else if (disk->error != 0)
		log_write(LOG_WARNING, "%s cannot be read: %s", disk->path, strerror(-disk->error));
	else if (disk->verdict == SUPERBLOCK_BROKEN)
		log_write(LOG_WARNING, "%s has a damaged superblock of a mirror", disk->path);
	else if (disk->verdict == SUPERBLOCK_NEWER && !disk->label.in_transit)
		log_write(LOG_WARNING,
			  "%s has a superblock that was written by a newer version of mirrorlogd",
			  disk->path);
}

/* Log which disks were left out, unless the last search has left out the same: while a disk is missing the core searches
 * again and again. */
static void troubles_log(const struct label_scan *scan)
{
	uint64_t hash = 0;

	for (size_t i = 0; i < scan->count; i++) {
		const struct labelled_disk *disk = &scan->labelled[i];
		const uint32_t trouble[] = {disk->major, disk->minor, (uint32_t)disk->error, disk->verdict};

		if (disk->verdict != SUPERBLOCK_GOOD)
			hash = XXH3_64bits_withSeed(trouble, sizeof(trouble), hash);
	}
	for (size_t i = 0; i < scan->count && hash != scan->disks->told_hash; i++)
		trouble_log(&scan->labelled[i]);
	scan->disks->told_hash = hash;
}

/* --- opening, and the answer --- */

static void search_answer(struct search *search)
{
	struct found_disk *found = port_alloc((search->opened_count + 1) * sizeof(*found));
	struct event event = {.type = EVENT_FOUND,
			      .token = search->token,
			      .found = {.disks = found,
					.overwritten = search->overwritten,
					.others = search->others,
					.other_count = search->other_count}};
	struct disks *disks = search->disks;

	for (size_t i = 0; i < search->opened_count; i++) {
		struct disk *disk = search->opened[i];

		found[event.found.count++] = (struct found_disk){
		    .disk = disk->lock.number,
		    .major = disk->labelled.major,
		    .minor = disk->labelled.minor,
		    .traits = disk->labelled.traits,
		    .path = disk->labelled.path,
		    .wwid = disk->labelled.wwid,
		    .label = disk->labelled.bytes,
		    .in_mirror = disk->labelled.in_mirror,
		    .has_unsafe_reservation = search->has_two_node && disk->reservation == SCSI_RESERVED,
		    .reservation = disk->reservation};
		disk->labelled.bytes = NULL; /* it goes with the search */
	}
	event_sink_post(&disks->config.sink, &event);
	free(found);
	search_free(search);
}

static void log_large_sectors(struct disks *disks, const struct labelled_disk *disk)
{
	const char *warning = kernel_defect_warning(DEFECT_LARGE_SECTORS);

	if (warning == NULL || disks->large_sectors_told)
		return;
	disks->large_sectors_told = true;
	log_write(LOG_INFO, "%s: %s", disk->label.name, warning);
}

static void disk_opened(struct job *job)
{
	struct disk *disk = (struct disk *)job;
	struct search *search = disk->search;

	if (disk->error == 0) {
		search->opened[search->opened_count++] = disk;
		if (search->large_sectors)
			log_large_sectors(search->disks, &disk->labelled);
	} else {
		log_write(LOG_ERR, "%s has the superblock of %s, but cannot be opened: %s",
			  disk->labelled.path, disk->labelled.label.name,
			  disk->error == -EBUSY ? "something else uses it" : strerror(-disk->error));
		disk_leave(disk);
	}
	if (--search->opening == 0)
		search_answer(search);
}

static void disks_open_all(struct search *search)
{
	search->opened = port_alloc((search->count + 1) * sizeof(struct disk *));
	udev_objections_log(search);
	for (size_t i = 0; i < search->count; i++) {
		const struct labelled_disk *labelled = &search->labelled[i];

		if (udev_state_objection(search->udev_states[i]) != NULL)
			continue;
		if (disk_open(search->disks, labelled, search, search->checks_fencing, disk_opened) != NULL)
			search->opening++;
		else
			log_write(LOG_ERR, "cannot start a thread for %s", labelled->path);
	}
	if (search->opening == 0)
		search_answer(search);
}

/* --- one scan for all that wait --- */

static void scan_begin(struct disks *disks);

static void scan_run(struct job *job)
{
	struct label_scan *scan = (struct label_scan *)job;
	time_t begin_s = clock_s(CLOCK_MONOTONIC);
	bool hangs = false;

	scan->error = find_labels(&scan->request, &scan->labelled, &scan->count);
	for (size_t i = 0; i < scan->count; i++)
		hangs |= scan->labelled[i].error == -ETIMEDOUT;
	scan->is_short = hangs && clock_s(CLOCK_MONOTONIC) - begin_s < FIND_WAIT_S;
}

/* The scan ended early for the sake of others, and a disk that it has left out may belong to this mirror. */
static bool scan_was_short(const struct search *search, const struct label_scan *scan)
{
	return scan->is_short && !find_is_complete(&search->wanted, scan->labelled, scan->count);
}

/* What a former daemon wrote in the meantime may be a label, so after a wait all are read again. */
static void formers_waited(struct job *job)
{
	struct search *search = (struct search *)job;

	if (!search->waited) {
		disks_open_all(search);
		return;
	}
	find_free(search->labelled, search->count);
	free(search->udev_states);
	search->labelled = NULL;
	search->udev_states = NULL;
	search->count = 0;
	search->waited = false;
	search->stage = SEARCH_WAITS;
	scan_begin(search->disks);
}

static leg_set_t overwritten_legs(const struct search *search, const struct label_scan *scan)
{
	leg_set_t legs = 0;

	for (const struct labelled_disk *disk = scan->labelled; disk < scan->labelled + scan->count; disk++)
		for (unsigned leg = 0; leg < LEGS && disk->in_mirror; leg++)
			if (disk->major == search->mapped[leg].major &&
			    disk->minor == search->mapped[leg].minor &&
			    (disk->is_blank_leg ||
			     (disk->verdict == SUPERBLOCK_GOOD && !find_matches(&search->wanted, disk))))
				legs |= leg_bit(leg);
	return legs;
}

/* Copies, for two searches may look for the same mirror. */
static void matches_take(struct search *search, const struct label_scan *scan)
{
	size_t count = 0;

	for (size_t i = 0; i < scan->count; i++)
		count += called_selects(&search->wanted, &scan->labelled[i], scan->labelled, scan->count);
	search->labelled = port_alloc((count + 1) * sizeof(*search->labelled));
	search->udev_states = port_alloc((count + 1) * sizeof(*search->udev_states));
	for (size_t i = 0; i < scan->count; i++) {
		struct labelled_disk *own = &search->labelled[search->count];

		if (!called_selects(&search->wanted, &scan->labelled[i], scan->labelled, scan->count))
			continue;
		*own = scan->labelled[i];
		own->bytes = port_alloc(SUPERBLOCK_AREA_BYTES);
		memcpy(own->bytes, scan->labelled[i].bytes, SUPERBLOCK_AREA_BYTES);
		search->count++;
	}
	if (search->name[0] != '\0') {
		free(search->others);
		search->others = port_alloc((scan->count + 1) * sizeof(*search->others));
		search->other_count = called_others(&search->wanted, scan->labelled, scan->count,
						    search->others);
	}
	search->overwritten = overwritten_legs(search, scan);
	search->stage = SEARCH_OPENS;
	search->job = (struct job){.run_fn = formers_wait, .finish_fn = formers_waited};
	crew_submit(search->disks->waiters, &search->job);
}

static void scan_done(struct job *job)
{
	struct label_scan *scan = (struct label_scan *)job;
	struct disks *disks = scan->disks;
	struct search *search;

	if (scan->error != 0)
		log_write(LOG_ERR, "cannot look for disks: %s", strerror(-scan->error));
	troubles_log(scan);
	LIST_FOREACH (search, &disks->searches, entry) {
		if (search->stage != SEARCH_SCANNED)
			continue;
		if (scan_was_short(search, scan))
			search->stage = SEARCH_WAITS;
		else
			matches_take(search, scan);
	}
	find_free(scan->labelled, scan->count);
	free((void *)scan->request.wanted);
	*scan = (struct label_scan){.running = false};
	scan_begin(disks);
}

static void scan_begin(struct disks *disks)
{
	struct label_scan *scan = &disks->scan;
	struct find_wanted *wanted;
	struct search *search;
	size_t count = 0;

	if (scan->running)
		return;
	LIST_FOREACH (search, &disks->searches, entry)
		count += search->stage == SEARCH_WAITS;
	if (count == 0)
		return;
	wanted = port_alloc(count * sizeof(*wanted));
	*scan = (struct label_scan){.job = {.run_fn = scan_run, .finish_fn = scan_done},
				    .disks = disks,
				    .running = true,
				    .request = {.disks_dir = disks->config.disks_dir,
						.scratch_dir = disks->config.run_dir,
						.with_blank_legs = true,
						.wanted = wanted,
						.wanted_count = count}};
	LIST_FOREACH (search, &disks->searches, entry) {
		if (search->stage != SEARCH_WAITS)
			continue;
		*wanted++ = search->wanted;
		search->stage = SEARCH_SCANNED;
	}
	crew_submit(disks->searchers, &scan->job);
}

void search_begin(struct disks *disks, const struct effect *effect)
{
	struct search *search = port_alloc(sizeof(*search));

	search->waits = (struct job){.finish_fn = tell_waits};
	search->disks = disks;
	search->token = effect->token;
	search->checks_fencing = effect->find.checks_fencing;
	snprintf(search->name, sizeof(search->name), "%s", effect->find.name);
	search->wanted = (struct find_wanted){.name = search->name,
					      .mirror = effect->find.mirror,
					      .awaited = effect->find.awaited};
	memcpy(search->mapped, effect->find.mapped, sizeof(search->mapped));
	LIST_INSERT_HEAD(&disks->searches, search, entry);
	scan_begin(disks);
}
