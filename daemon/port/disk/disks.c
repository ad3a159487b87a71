/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/disk/disks.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "daemon/port/disk/copy.h"
#include "daemon/port/disk/disks_private.h"
#include "daemon/port/disk/survey.h"
#include "daemon/port/disk/traits.h"
#include "daemon/port/system/block_device.h"
#include "daemon/port/system/clock.h"
#include "daemon/port/system/log.h"
#include "daemon/port/system/tool_lock.h"

/* A mirror gets memory for so many requests at a time. The first ones come with its activation: later a mark that waits
 * for its write must not wait for memory. */
#define REQUESTS_AT_ONCE 4

#define CLOSE_WAIT_S 3

struct part {
	struct job job;
	struct request *request;
	struct disk *disk; /* that of the effect with the same index; NULL: none */
	int error;
};

/* One effect of I/O. Its parts run side by side: one for each disk. A copy runs as the first. */
struct request {
	struct job job; /* for the loop, after the last part */
	struct disks *disks;
	enum effect_type type;
	uint64_t token;
	struct part parts[LEGS];
	atomic_uint parts_left;
	struct copy copy;
	struct merge_plan plan; /* these two: COPY_MERGE */
	struct merge_result merged;
	size_t size_bytes;   /* of the data */
	struct extent after; /* is read when all is written; its bytes follow the data */
	struct disk *after_disk;
	int after_error;
	bool salvaged, checks_cache, is_write_through;
	uint64_t read_ns; /* EFFECT_READ: for all extents */
	size_t extent_count;
	struct extent *extents; /* at the end */
	size_t room_bytes;	/* for all of this */
	uint8_t *bytes;		/* the data: aligned, in one piece with this struct */
};

/* --- memory --- */

/* Touches all pages, so that they are there when they are used. */
static struct request *request_new(size_t room_bytes)
{
	struct request *request = block_device_buffer(BLOCK_BYTES + room_bytes);

	static_assert(sizeof(*request) <= BLOCK_BYTES, "the data begins there");
	if (request == NULL)
		abort(); /* as port_alloc() */
	memset(request, 0, BLOCK_BYTES + room_bytes);
	request->room_bytes = room_bytes;
	request->bytes = (uint8_t *)request + BLOCK_BYTES;
	return request;
}

/* Room for the usual write: a mark, then the headers of all nodes, and the extent. */
static size_t usual_bytes(const struct disk_set *set)
{
	return ((size_t)set->slots + 2) * BLOCK_BYTES;
}

static void requests_add(struct disk_set *set)
{
	for (unsigned i = 0; i < REQUESTS_AT_ONCE; i++) {
		struct request *request = request_new(usual_bytes(set));

		STAILQ_INSERT_HEAD(&set->idle, &request->job, entry);
	}
}

/* `set` is NULL when the effect has no disk. */
static struct request *request_take(struct disk_set *set, size_t bytes)
{
	struct request *request;

	if (set == NULL || bytes > usual_bytes(set))
		return request_new(bytes);
	if (STAILQ_EMPTY(&set->idle))
		requests_add(set);
	request = (struct request *)STAILQ_FIRST(&set->idle);
	STAILQ_REMOVE_HEAD(&set->idle, entry);
	return request;
}

static void request_give(struct disk_set *set, struct request *request)
{
	if (set == NULL || request->room_bytes != usual_bytes(set))
		free(request);
	else
		STAILQ_INSERT_HEAD(&set->idle, &request->job, entry);
}

/* --- I/O, in threads of a crew --- */

static int extents_read(struct request *request, const struct disk *disk)
{
	uint64_t begin_ns = clock_ns(CLOCK_MONOTONIC);
	uint8_t *at = request->bytes;
	int error = 0;

	for (size_t i = 0; error == 0 && i < request->extent_count; i++) {
		const struct extent *extent = &request->extents[i];

		error = block_device_read_metadata(disk->read_fd, at, extent->size_bytes,
						   extent->offset_bytes, &request->salvaged);
		at += extent->size_bytes;
	}
	request->read_ns = clock_ns(CLOCK_MONOTONIC) - begin_ns;
	request->is_write_through = request->checks_cache && traits_is_write_through(disk->read_fd);
	return error;
}

static int extents_write(const struct request *request, struct disk *disk)
{
	int fd = disk_write_fd(disk);

	return fd < 0
		   ? fd
		   : block_device_write_extents(fd, request->extents, request->extent_count, request->bytes);
}

static void part_end(struct request *request)
{
	if (atomic_fetch_sub(&request->parts_left, 1) > 1)
		return;
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (request->parts[leg].error != 0)
			request->after_disk = NULL; /* an error is told at once */
	if (request->after_disk != NULL)
		request->after_error = block_device_read(request->after_disk->read_fd,
							 request->bytes + request->size_bytes,
							 request->after.size_bytes,
							 request->after.offset_bytes);
	worker_hub_post(request->disks->hub, &request->job);
}

static void io_run(struct job *job)
{
	struct part *part = (struct part *)job;
	struct request *request = part->request;

	switch (request->type) {
	case EFFECT_READ: part->error = extents_read(request, part->disk); break;
	case EFFECT_WRITE: part->error = extents_write(request, part->disk); break;
	default: part->error = fdatasync(part->disk->read_fd) != 0 ? -errno : 0; break;
	}
	part_end(request);
}

static void copy_part_run(struct job *job)
{
	struct request *request = ((struct part *)job)->request;
	int fd = disk_write_fd(request->parts[COPY_TARGET].disk);

	request->copy.fds[COPY_TARGET] = fd;
	if (fd < 0)
		request->copy.errors[COPY_TARGET] = fd;
	else
		copy_run(&request->copy);
	part_end(request);
}

static int merge_read(void *request, unsigned leg, uint8_t *ret_bytes, size_t size_bytes,
		      uint64_t offset_bytes)
{
	return block_device_read(((struct request *)request)->parts[leg].disk->read_fd, ret_bytes, size_bytes,
				 offset_bytes);
}

static int merge_write(void *request, unsigned leg, const uint8_t *bytes, size_t size_bytes,
		       uint64_t offset_bytes)
{
	struct disk *disk = ((struct request *)request)->parts[leg].disk;
	int fd = disk_write_fd(disk);

	static_assert(MERGE_PIECE_BYTES <= COPY_PIECE_BYTES, "copy_write_thinly() takes one piece");
	if (fd < 0)
		return fd;
	return (disk->keeps_zeroes ? block_device_write : copy_write_thinly)(fd, bytes, size_bytes,
									     offset_bytes);
}

static uint64_t merge_clock_s(void *request)
{
	(void)request;
	return (uint64_t)clock_s(CLOCK_MONOTONIC);
}

static void merge_run(struct job *job)
{
	struct request *request = ((struct part *)job)->request;
	uint64_t offset_bytes = request->copy.offset_bytes;
	struct merge_io io = {.read = merge_read,
			      .write = merge_write,
			      .clock_s = merge_clock_s,
			      .context = request,
			      .buffer = block_device_buffer(MERGE_BUFFER_BYTES)};

	if (io.buffer == NULL)
		abort(); /* as port_alloc() */
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (request->parts[leg].disk != NULL && !request->parts[leg].disk->keeps_zeroes)
			io.unstable_zeroes |= leg_bit(leg);
	(void)merge_range(&request->plan, &io,
			  (struct byte_range){offset_bytes, offset_bytes + request->copy.size_bytes},
			  &request->merged);
	free(io.buffer);
	part_end(request);
}

/* --- effects and events --- */

static struct disk_set *request_set(const struct request *request)
{
	for (unsigned leg = 0; leg < LEGS; leg++) {
		if (request->parts[leg].disk != NULL)
			return request->parts[leg].disk->set;
	}
	return NULL;
}

static void request_count(const struct request *request, int change)
{
	for (unsigned leg = 0; leg < LEGS; leg++) {
		struct disk *disk = request->parts[leg].disk;

		if (disk != NULL && (request->type == EFFECT_WRITE || request->type == EFFECT_COPY))
			disk->writes += change;
		if (disk != NULL && (request->type == EFFECT_FLUSH || request->type == EFFECT_COPY))
			disk->flushes += change;
	}
}

static void note_latency(const struct request *request, struct disk *disk)
{
	for (size_t i = 0; i < request->extent_count; i++)
		idle_latency_add_read(&disk->latency, request->size_bytes / request->extent_count,
				      request->read_ns / request->extent_count);
}

static void copy_end(struct request *request)
{
	struct disks *disks = request->disks;
	struct disk *target = request->parts[COPY_TARGET].disk;
	struct copy_timing timing = request->copy.timing;

	timing.idle_ns = request->parts[COPY_SOURCE].disk->latency.ns + target->latency.ns;
	if (timing.depth >= COPY_DEPTH_BASIC)
		copy_depth_adapt(&target->copy_depth, timing);
	disks->copies--;
	copy_buffer_give(&disks->spare_buffer, disks->config.loop, request->copy.buffer);
}

static void request_done(struct job *job)
{
	struct request *request = (struct request *)job;
	struct disk *used[LEGS];
	struct event event = {.type = EVENT_IO, .token = request->token};
	bool copied = request->type == EFFECT_COPY;

	for (unsigned leg = 0; leg < LEGS; leg++) {
		used[leg] = request->parts[leg].disk;
		event.io.errors[leg] = copied && leg < COPY_SIDES ? request->copy.errors[leg]
								  : request->parts[leg].error;
	}
	if (request->type == EFFECT_READ && event.io.errors[0] == 0) {
		event.io.bytes = request->bytes;
		event.io.size = request->size_bytes;
		event.io.salvaged = request->salvaged;
		event.io.is_write_through = request->is_write_through;
		if (used[0] != NULL && !request->salvaged)
			note_latency(request, used[0]);
	}
	if (request->after_disk != NULL && request->after_error == 0) {
		event.io.bytes = request->bytes + request->size_bytes;
		event.io.size = request->after.size_bytes;
	}
	if (copied) {
		event.io.different_bytes = request->copy.different_bytes;
		event.io.skipped_bytes = request->copy.skipped_bytes;
		event.io.unreadable_bytes = request->copy.unreadable_bytes;
		if (request->copy.kind == COPY_MERGE)
			event.io.merge = &request->merged;
		else
			copy_end(request);
	}
	request_count(request, -1);
	event_sink_post(&request->disks->config.sink, &event);
	request_give(request_set(request), request);
	for (unsigned leg = 0; leg < LEGS; leg++) {
		if (used[leg] != NULL)
			disk_leave(used[leg]);
	}
}

/* Make the request of an effect, with copies of all that it points to. */
static struct request *request_begin(struct disks *disks, const struct effect *effect)
{
	bool has_extents = effect->type == EFFECT_READ || effect->type == EFFECT_WRITE;
	struct extent after = effect->type == EFFECT_WRITE ? effect->io.after : (struct extent){0};
	size_t count = has_extents ? effect->io.count : 0, size_bytes = 0;
	struct disk *used[LEGS] = {NULL};
	struct disk_set *set = NULL;
	struct request *request;

	for (unsigned leg = 0; leg < LEGS; leg++) {
		if (effect->disks[leg] == 0)
			continue;
		used[leg] = disk_find(disks, effect->disks[leg]);
		used[leg]->users++;
		set = used[leg]->set;
	}
	for (size_t i = 0; i < count; i++)
		size_bytes += effect->io.extents[i].size_bytes;
	request = request_take(set, size_bytes + after.size_bytes + count * sizeof(struct extent));
	request->job = (struct job){.finish_fn = request_done};
	request->disks = disks;
	request->type = effect->type;
	request->token = effect->token;
	for (unsigned leg = 0; leg < LEGS; leg++)
		request->parts[leg] = (struct part){.request = request, .disk = used[leg]};
	request_count(request, 1);
	request->size_bytes = size_bytes;
	request->salvaged = false;
	request->checks_cache = effect->type == EFFECT_READ && effect->io.checks_cache;
	request->after = after;
	request->after_disk = after.size_bytes > 0 ? used[effect->io.after_disk] : NULL;
	request->extents = (void *)(request->bytes + size_bytes + after.size_bytes);
	request->extent_count = count;
	if (count > 0)
		memcpy(request->extents, effect->io.extents, count * sizeof(struct extent));
	if (effect->type == EFFECT_WRITE)
		memcpy(request->bytes, effect->io.data, size_bytes);
	return request;
}

static void io_begin(struct disks *disks, const struct effect *effect)
{
	struct request *request = request_begin(disks, effect);
	struct part *parts = request->parts;
	unsigned count = 0;

	for (unsigned leg = 0; leg < LEGS; leg++)
		count += parts[leg].disk != NULL;
	atomic_store(&request->parts_left, count);
	for (unsigned leg = 0; leg < LEGS; leg++) {
		parts[leg].job = (struct job){.run_fn = io_run};
		if (parts[leg].disk != NULL)
			crew_submit(parts[leg].disk->set->crew, &parts[leg].job);
	}
	if (count == 0) {
		for (unsigned leg = 0; leg < LEGS; leg++)
			parts[leg].error = -ENODEV;
		worker_hub_post(disks->hub, &request->job);
	}
}

static void copy_begin(struct disks *disks, const struct effect *effect)
{
	struct request *request = request_begin(disks, effect);
	const struct disk *source = request->parts[COPY_SOURCE].disk,
			  *target = request->parts[COPY_TARGET].disk;
	unsigned depth;

	/* The threads of a mirror have no other disks open. */
	assert(source != NULL && target != NULL && source->set == target->set);
	depth = copy_depth_share(&target->copy_depth, disks->copies++);
	request->copy = (struct copy){.crew = source->set->crew,
				      .buffer = copy_buffer_take(&disks->spare_buffer, depth),
				      .depth = depth,
				      .fds = {[COPY_SOURCE] = source->read_fd},
				      .kind = effect->copy.kind,
				      .keeps_zeroes = target->keeps_zeroes,
				      .offset_bytes = effect->copy.offset_bytes,
				      .size_bytes = effect->copy.size_bytes};
	atomic_store(&request->parts_left, 1);
	request->parts[0].job = (struct job){.run_fn = copy_part_run};
	crew_submit(source->set->crew, &request->parts[0].job);
}

static void merge_begin(struct disks *disks, const struct effect *effect)
{
	struct request *request = request_begin(disks, effect);

	request->copy = (struct copy){.kind = COPY_MERGE,
				      .offset_bytes = effect->copy.offset_bytes,
				      .size_bytes = effect->copy.size_bytes};
	request->plan = *effect->copy.plan;
	request->merged = (struct merge_result){.written = 0};
	atomic_store(&request->parts_left, 1);
	request->parts[0].job = (struct job){.run_fn = merge_run};
	crew_submit(request_set(request)->crew, &request->parts[0].job);
}

static void remember(const struct disks *disks, const struct effect *effect)
{
	struct open_mirror mirror = {.id = effect->remember.mirror};

	(void)snprintf(mirror.name, sizeof(mirror.name), "%s", effect->remember.name);
	mirror.generation = effect->remember.generation;
	mirror.service = effect->remember.service;
	memcpy(mirror.receipts, effect->remember.receipts, sizeof(mirror.receipts));
	if (effect->remember.in_use)
		open_mirror_note(disks->config.run_dir, &mirror);
	else
		open_mirror_forget(disks->config.run_dir, &mirror);
}

struct idle_check {
	struct job job;
	struct disks *disks;
	struct event event;
};

static void idle_check_done(struct job *job)
{
	struct idle_check *check = (struct idle_check *)job;

	event_sink_post(&check->disks->config.sink, &check->event);
	free(check);
}

/* The late error of a flush would fail its leg again after a re-add. */
static bool can_do_harm(const struct disk *disk, const struct uuid *target)
{
	struct uuid key = disk_key(disk->labelled.wwid);

	return disk->flushes > 0 || (disk->writes > 0 && disk_keys_may_match(&key, target));
}

static void check_idle(struct disks *disks, const struct effect *effect)
{
	const struct io_lock lock = {.run_dir = disks->config.run_dir,
				     .daemon = disks->daemon,
				     .mirror = effect->idle.mirror};
	struct idle_check *check = port_alloc(sizeof(*check));
	const struct disk *disk;

	check->job.finish_fn = idle_check_done;
	check->disks = disks;
	check->event = (struct event){.type = EVENT_IDLE_CHECKED,
				      .token = effect->token,
				      .idle = {.has_io = io_lock_mirror_is_foreign(&lock),
					       .tool_runs = tool_lock_is_held(lock.run_dir, &lock.mirror)}};
	LIST_FOREACH (disk, &disks->list, entry)
		if (disk->closed && can_do_harm(disk, &effect->idle.target) &&
		    uuid_equal(&disk->set->mirror, &lock.mirror)) {
			check->event.idle.has_io = true;
			check->event.idle.disk = (struct device_number){disk->labelled.major,
									disk->labelled.minor};
		}
	worker_hub_post(disks->hub, &check->job);
}

struct survey_job {
	struct job job;
	struct disks *disks;
	uint64_t token;
	struct uuid fingerprint;
	struct survey result;
};

static void survey_job_run(struct job *job)
{
	struct survey_job *survey = (struct survey_job *)job;
	const struct port_config *config = &survey->disks->config;

	survey->result = survey_run(&survey->fingerprint, config->disks_dir, config->run_dir);
}

static void survey_done(struct job *job)
{
	struct survey_job *survey = (struct survey_job *)job;
	const struct event event = {.type = EVENT_SURVEYED,
				    .token = survey->token,
				    .surveyed = {.misfit = survey->result.misfit,
						 .traits = &survey->result.traits,
						 .is_in_use = survey->result.is_in_use}};

	event_sink_post(&survey->disks->config.sink, &event);
	free(survey);
}

static void survey_begin(struct disks *disks, const struct effect *effect)
{
	struct survey_job *survey = port_alloc(sizeof(*survey));

	*survey = (struct survey_job){.job = {.run_fn = survey_job_run, .finish_fn = survey_done},
				      .disks = disks,
				      .token = effect->token,
				      .fingerprint = effect->survey};
	crew_submit(disks->searchers, &survey->job);
}

void disks_perform(struct disks *disks, const struct effect *effect)
{
	switch (effect->type) {
	case EFFECT_FIND: search_begin(disks, effect); break;
	case EFFECT_REMEMBER: remember(disks, effect); break;
	case EFFECT_CHECK_IDLE: check_idle(disks, effect); break;
	case EFFECT_SURVEY: survey_begin(disks, effect); break;
	case EFFECT_CLOSE: disk_close(disk_find(disks, effect->disks[0])); break;
	case EFFECT_READ:
	case EFFECT_WRITE:
	case EFFECT_FLUSH: io_begin(disks, effect); break;
	case EFFECT_COPY: (effect->copy.kind == COPY_MERGE ? merge_begin : copy_begin)(disks, effect); break;
	default: assert(false && "an effect of another port"); break;
	}
}

/* --- opening and closing --- */

int disks_open(const struct port_config *config, struct disks **ret_disks)
{
	struct disks *disks = port_alloc(sizeof(*disks));
	int error = getrandom(&disks->daemon, sizeof(disks->daemon), 0) < 0 ? -errno : 0;

	disks->config = *config;
	if (error == 0)
		error = worker_hub_open(config->loop, &disks->hub);
	if (error == 0)
		error = crew_start(disks->hub, "find disks", 1, &disks->searchers);
	if (error == 0)
		error = crew_start_shared(disks->hub, "wait for disks", &disks->waiters);
	if (error != 0) {
		if (disks->searchers != NULL)
			(void)crew_stop(disks->searchers, CLOSE_WAIT_S);
		if (disks->hub != NULL)
			worker_hub_close(disks->hub, NULL);
		free(disks);
		return error;
	}
	*ret_disks = disks;
	return 0;
}

uint64_t disks_daemon(const struct disks *disks)
{
	return disks->daemon;
}

/* Of what the loop has not finished only requests and checks are in no list. */
static void job_discard(struct job *job)
{
	const struct request *request = (struct request *)job;

	if (job->finish_fn == request_done && request->type == EFFECT_COPY)
		copy_buffer_free(request->copy.buffer);
	if (job->finish_fn == request_done || job->finish_fn == idle_check_done ||
	    job->finish_fn == survey_done)
		free(job);
}

void disks_close(struct disks *disks)
{
	const struct disk_set *set;
	bool ended;

	if (disks == NULL)
		return;
	copy_buffer_free_spare(&disks->spare_buffer);
	atomic_store(&disks->closing, true);
	ended = crew_stop(disks->searchers, CLOSE_WAIT_S);
	/* After the first one that hangs there is no time left for others. */
	ended = crew_stop(disks->waiters, ended ? CLOSE_WAIT_S : 0) && ended;
	LIST_FOREACH (set, &disks->sets, entry)
		ended = crew_stop(set->crew, ended ? CLOSE_WAIT_S : 0) && ended;
	if (!ended) {
		/* The threads use everything until the process ends. */
		log_write(LOG_WARNING, "I/O to a disk hangs. The next daemon will wait for it");
		return;
	}
	/* The threads took their descriptors with them. */
	worker_hub_close(disks->hub, job_discard);
	search_free_all(disks);
	disk_free_all(disks);
	free(disks);
}
