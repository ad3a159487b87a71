/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/disk/external_disks.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/param.h>
#include <time.h>
#include <unistd.h>

#include "daemon/port/disk/copy.h"
#include "daemon/port/disk/copy_buffer.h"
#include "daemon/port/disk/crew.h"
#include "daemon/port/disk/device_facts.h"
#include "daemon/port/disk/inspect.h"
#include "daemon/port/disk/io_lock.h"
#include "daemon/port/disk/leg_hashes.h"
#include "daemon/port/disk/leg_probe.h"
#include "daemon/port/system/block_device.h"
#include "daemon/port/system/device.h"
#include "daemon/port/system/log.h"

#define FIRST_THREADS	  2
#define EXIT_TIMEOUT_S	  3
#define LOCK_POLL_NS	  10000000
#define KEPT_BUFFER_BYTES ((size_t)64 * 1024)
#define FIRST_LOCK_NUMBER UINT32_C(0x80000000) /* managed mirrors count from 1 */
#define PARTS_MAX	  TARGET_LEGS_MAX

/* A leg or a log device. Its descriptors belong to the table's threads; a negative one is an errno. */
struct device {
	struct device_id id;
	uint64_t offset_bytes;
	atomic_int error;  /* of a failed operation; 0: none */
	bool error_logged; /* belongs to the loop */
	struct io_lock lock;
	int lock_fd, read_fd;
	int write_fd; /* only one operation at a time writes, and it opens this before it starts other threads */
	atomic_uint_fast64_t failed_bytes; /* the first piece of the present copy that has failed here */
};

struct operation;

/* The share of an operation that one thread runs. */
struct part {
	struct job job;
	struct operation *operation;
};

struct operation {
	struct job job; /* for the loop, after the last part */
	struct table *table;
	enum external_io kind;
	struct part parts[PARTS_MAX];
	atomic_uint parts_left;
	atomic_int error; /* the first */
	atomic_uint failed_legs;
};

/* The state of EXTERNAL_IO_SAMPLE or EXTERNAL_IO_LABELS, which have a part for each leg. */
struct comparison {
	leg_mask_t legs; /* including the first */
	uint64_t length_bytes;
	struct sample_plan plan;
	char labels[TARGET_LEGS_MAX][INSPECT_CONTENT_BYTES];
	struct sample samples[TARGET_LEGS_MAX];
};

struct table {
	LIST_ENTRY(table) entry;
	struct external_disks *disks;
	uint64_t id;
	struct device_id mirror;
	char uuid[LOG_UUID_BYTES];
	struct crew *crew; /* NULL: no thread could be started, and every operation fails */
	struct device devices[TARGET_LEGS_MAX + 1]; /* the legs, then the log device, if any */
	struct external_device facts[TARGET_LEGS_MAX + 1];
	unsigned leg_count, device_count;
	uint32_t log_block_bytes;
	struct operation operations[EXTERNAL_IO_KINDS];

	uint8_t *read_bytes;
	size_t read_size_bytes;

	/* Usually `kept_buffer`, so that a mark does not wait for memory. The extents follow the data. */
	uint8_t *write_bytes, *kept_buffer;
	struct extent *extents;
	size_t extent_count;

	struct {
		struct copy_buffer buffer; /* a piece for each thread */
		unsigned source;
		leg_mask_t targets;
		bool is_durable;
		uint64_t start_bytes, end_bytes;
		atomic_uint_fast64_t next_bytes; /* the first piece that no thread has taken */
		struct copy_fault fault;
	} copy;

	struct comparison *comparisons[EXTERNAL_IO_KINDS]; /* of the operations in progress */

	struct leg_hashes hash;
};

struct inspect_job {
	struct job job;
	struct external_disks *disks;
	uint64_t table;
	struct device_id device;
	bool read_content;
	struct inspection inspection;
};

struct external_disks {
	struct port_config config;
	uint64_t daemon;
	uint32_t next_lock_number;
	struct worker_hub *hub;
	struct crew *inspectors; /* NULL until it is needed */
	LIST_HEAD(, table) tables;
	struct spare_buffer spare_buffer;
	atomic_bool exiting;
};

static void *buffer_new(size_t size_bytes)
{
	void *buffer = block_device_buffer(size_bytes);

	if (buffer == NULL)
		abort(); /* out of memory, as in port_alloc() */
	return buffer;
}

/* --- devices, in the table's threads --- */

/* Without the lock the next daemon could not wait for this one's I/O, so the device is not used. */
static void device_acquire(const struct external_disks *disks, struct device *device)
{
	const struct timespec pause = {.tv_nsec = LOCK_POLL_NS};

	while (io_lock_is_foreign(&device->lock) && !atomic_load(&disks->exiting))
		(void)nanosleep(&pause, NULL);
	device->lock_fd = io_lock_take(&device->lock);
	device->read_fd = device->lock_fd < 0 ? device->lock_fd
					      : device_open(&disks->config, device->id, O_RDONLY | O_DIRECT);
}

static void device_release(struct device *device)
{
	if (device->write_fd >= 0)
		close(device->write_fd);
	if (device->read_fd >= 0)
		close(device->read_fd);
	if (device->lock_fd >= 0)
		io_lock_give(&device->lock, device->lock_fd);
}

/* udev probes a device whenever a writable descriptor of it is closed, so this is put off until the first write. */
static int device_make_writable(const struct table *table, struct device *device)
{
	if (device->read_fd < 0)
		return device->read_fd;
	if (device->write_fd < 0)
		device->write_fd = device_open(&table->disks->config, device->id, O_RDWR | O_DIRECT);
	return device->write_fd < 0 ? device->write_fd : 0;
}

/* Record an error for the log. Returns `error`. */
static int device_result(struct device *device, int error)
{
	if (error != 0)
		atomic_store(&device->error, error);
	return error;
}

static struct open_leg device_reader(const struct device *device)
{
	return (struct open_leg){device->read_fd, device->offset_bytes};
}

static struct open_leg device_writer(const struct device *device)
{
	return (struct open_leg){device->write_fd, device->offset_bytes};
}

static int device_flush(const struct device *device)
{
	if (device->read_fd < 0)
		return device->read_fd;
	return fdatasync(device->read_fd) == 0 ? 0 : -errno;
}

static struct device *log_device(struct table *table)
{
	assert(table->device_count > table->leg_count);
	return &table->devices[table->leg_count];
}

/* --- operations, in the table's threads --- */

static struct table *part_table(struct job *job)
{
	return ((struct part *)job)->operation->table;
}

static void operation_keep_error(struct operation *operation, int error)
{
	int none = 0;

	(void)atomic_compare_exchange_strong(&operation->error, &none, error);
}

/* Record the result of I/O on a leg. Returns true if it has failed. */
static bool leg_has_failed(struct operation *operation, unsigned leg, int error)
{
	if (device_result(&operation->table->devices[leg], error) == 0)
		return false;
	atomic_fetch_or(&operation->failed_legs, leg_mask_of(leg));
	operation_keep_error(operation, error);
	return true;
}

static void part_end(struct job *job, int error)
{
	struct operation *operation = ((struct part *)job)->operation;

	operation_keep_error(operation, error);
	if (atomic_fetch_sub(&operation->parts_left, 1) == 1)
		worker_hub_post(operation->table->disks->hub, &operation->job);
}

static void part_submit(struct operation *operation, unsigned index, void (*run_fn)(struct job *job))
{
	operation->parts[index] = (struct part){.job.run_fn = run_fn, .operation = operation};
	crew_submit(operation->table->crew, &operation->parts[index].job);
}

static void run_open(struct job *job)
{
	struct table *table = part_table(job);
	uint64_t size_bytes;

	for (unsigned i = 0; i < table->device_count; i++) {
		struct device *device = &table->devices[i];

		device_acquire(table->disks, device);
		table->facts[i] = device_facts(&table->disks->config,
					       (struct target_leg){device->id, device->offset_bytes / 512},
					       device->read_fd, i == table->leg_count ? table->uuid : NULL);
	}
	device_facts_drop_duplicates(table->facts, table->device_count);
	if (table->device_count > table->leg_count && log_device(table)->read_fd >= 0)
		(void)block_device_geometry(log_device(table)->read_fd, &size_bytes, &table->log_block_bytes);
	part_end(job, 0);
}

static void run_close(struct job *job)
{
	struct table *table = part_table(job);

	for (unsigned i = 0; i < table->device_count; i++)
		device_release(&table->devices[i]);
	part_end(job, 0);
}

static void run_read_log(struct job *job)
{
	struct table *table = part_table(job);
	struct device *device = log_device(table);
	int error;

	table->read_bytes = buffer_new(table->read_size_bytes);
	error = open_leg_read(device_reader(device), table->read_bytes, table->read_size_bytes, 0);
	part_end(job, device_result(device, error));
}

static void run_write_log(struct job *job)
{
	struct table *table = part_table(job);
	struct device *device = log_device(table);
	int error = device_make_writable(table, device);

	if (error == 0)
		error = block_device_write_extents(device->write_fd, table->extents, table->extent_count,
						   table->write_bytes);
	part_end(job, device_result(device, error));
}

static void run_flush(struct job *job)
{
	const struct part *part = (struct part *)job;
	unsigned leg = (unsigned)(part - part->operation->parts);

	(void)leg_has_failed(part->operation, leg, device_flush(&part_table(job)->devices[leg]));
	part_end(job, 0);
}

static void compare_leg(struct operation *operation, struct comparison *comparison, unsigned leg)
{
	const struct table *table = operation->table;
	const struct device *device = &table->devices[leg];
	const struct target_leg place = {device->id, device->offset_bytes / 512};
	struct sample *sample = &comparison->samples[leg];

	if (leg_has_failed(operation, leg, leg_probe_start(device_reader(device))))
		return;
	/* An unreadable label is no failure of the leg: libblkid also reads far from its start. */
	(void)inspect_label(&table->disks->config, place, comparison->length_bytes, comparison->labels[leg]);
	if (leg == 0)
		return;
	*sample = leg_probe_sample(device_reader(&table->devices[0]), device_reader(device),
				   &comparison->plan);
	(void)leg_has_failed(operation, 0, sample->first_error);
	(void)leg_has_failed(operation, leg, sample->other_error);
}

static void run_comparison(struct job *job)
{
	const struct part *part = (struct part *)job;
	struct comparison *comparison = part_table(job)->comparisons[part->operation->kind];
	unsigned leg = (unsigned)(part - part->operation->parts);

	if ((comparison->legs & leg_mask_of(leg)) != 0)
		compare_leg(part->operation, comparison, leg);
	part_end(job, 0);
}

static void run_hash(struct job *job)
{
	struct table *table = part_table(job);

	for (unsigned leg = 0; leg < table->leg_count; leg++)
		table->hash.legs[leg] = device_reader(&table->devices[leg]);
	leg_hashes_read(table->crew, &table->hash);
	part_end(job, 0);
}

/* --- copies, in the table's threads --- */

static bool is_target(const struct table *table, unsigned leg)
{
	return (table->copy.targets & leg_mask_of(leg)) != 0;
}

static uint64_t piece_end(const struct table *table, uint64_t offset_bytes)
{
	return MIN(offset_bytes + COPY_PIECE_BYTES, table->copy.end_bytes);
}

static bool copy_has_error(struct table *table)
{
	return atomic_load(&table->operations[EXTERNAL_IO_COPY].error) != 0;
}

/* Record the result of a leg's I/O for the piece at this offset. Returns true if it has failed. */
static bool piece_has_failed(struct table *table, unsigned leg, uint64_t offset_bytes, int error)
{
	atomic_uint_fast64_t *first = &table->devices[leg].failed_bytes;
	uint_fast64_t known;

	if (!leg_has_failed(&table->operations[EXTERNAL_IO_COPY], leg, error))
		return false;
	known = atomic_load(first);
	while (offset_bytes < known && !atomic_compare_exchange_weak(first, &known, offset_bytes))
		;
	return true;
}

static void copy_piece(struct table *table, uint8_t *buffer, uint64_t offset_bytes)
{
	uint64_t size_bytes = piece_end(table, offset_bytes) - offset_bytes;
	int error = open_leg_read(device_reader(&table->devices[table->copy.source]), buffer, size_bytes,
				  offset_bytes);

	if (piece_has_failed(table, table->copy.source, offset_bytes, error))
		return;
	for (unsigned leg = 0; leg < table->leg_count; leg++) {
		if (!is_target(table, leg))
			continue;
		error = open_leg_write(device_writer(&table->devices[leg]), buffer, size_bytes, offset_bytes);
		(void)piece_has_failed(table, leg, offset_bytes, error);
	}
}

/* Pieces are taken in order and always completed, so none before a failed piece is left out. */
static void copy_pieces(void *context, unsigned thread)
{
	struct table *table = context;

	while (!copy_has_error(table)) {
		uint64_t offset_bytes = atomic_fetch_add(&table->copy.next_bytes, COPY_PIECE_BYTES);

		if (offset_bytes >= table->copy.end_bytes)
			break;
		copy_piece(table, table->copy.buffer.bytes + thread * COPY_PIECE_BYTES, offset_bytes);
	}
}

static struct copy_fault find_fault(struct table *table, unsigned leg)
{
	const struct open_leg target = device_writer(&table->devices[leg]);
	const uint64_t offset_bytes = atomic_load(&table->devices[leg].failed_bytes);

	return leg_probe_fault(&(struct failed_copy){
	    .source = device_reader(&table->devices[table->copy.source]),
	    .target = leg == table->copy.source ? NULL : &target,
	    .start_bytes = table->copy.start_bytes,
	    .end_bytes = table->copy.end_bytes,
	    .request_bytes = offset_bytes,
	    .request_end_bytes = piece_end(table, offset_bytes),
	    .buffer = table->copy.buffer.bytes,
	});
}

/* Copy with one thread per piece, up to the depth of the buffer. A failed open or flush counts for the first piece. */
static void run_copy(struct job *job)
{
	struct table *table = part_table(job);
	const uint64_t start_bytes = table->copy.start_bytes;
	const uint64_t pieces = howmany(table->copy.end_bytes - start_bytes, COPY_PIECE_BYTES);
	unsigned failed_legs;

	for (unsigned leg = 0; leg < table->leg_count; leg++) {
		atomic_store(&table->devices[leg].failed_bytes, UINT64_MAX);
		if (is_target(table, leg))
			(void)piece_has_failed(table, leg, start_bytes,
					       device_make_writable(table, &table->devices[leg]));
	}
	crew_run_batch(table->crew, copy_pieces, table, (unsigned)MIN(pieces, table->copy.buffer.depth));
	if (table->copy.is_durable && !copy_has_error(table))
		for (unsigned leg = 0; leg < table->leg_count; leg++)
			if (is_target(table, leg))
				(void)piece_has_failed(table, leg, start_bytes,
						       device_flush(&table->devices[leg]));
	failed_legs = atomic_load(&table->operations[EXTERNAL_IO_COPY].failed_legs);
	if (failed_legs != 0)
		table->copy.fault = find_fault(table, (unsigned)ffs((int)failed_legs) - 1);
	part_end(job, 0);
}

/* --- operations, in the loop --- */

static struct table *table_find(const struct external_disks *disks, uint64_t id)
{
	struct table *table;

	LIST_FOREACH (table, &disks->tables, entry)
		if (table->id == id)
			return table;
	abort(); /* the core uses only tables that it has opened */
}

static void write_buffer_release(struct table *table)
{
	if (table->write_bytes != table->kept_buffer)
		free(table->write_bytes);
	table->write_bytes = NULL;
}

static void table_free(struct table *table)
{
	LIST_REMOVE(table, entry);
	write_buffer_release(table);
	copy_buffer_free(table->copy.buffer);
	copy_buffer_free(table->hash.buffer);
	free(table->hash.hashes);
	free(table->comparisons[EXTERNAL_IO_SAMPLE]);
	free(table->comparisons[EXTERNAL_IO_LABELS]);
	free(table->kept_buffer);
	free(table->read_bytes);
	free(table);
}

static void log_device_errors(struct table *table)
{
	for (struct device *device = table->devices; device < table->devices + table->device_count;
	     device++) {
		int error = atomic_load(&device->error);

		if (error == 0 || device->error_logged)
			continue;
		device->error_logged = true;
		log_write(LOG_ERR, "%s %u:%u of the external table on device %u:%u: %s",
			  device < table->devices + table->leg_count ? "leg" : "log device", device->id.major,
			  device->id.minor, table->mirror.major, table->mirror.minor, strerror(-error));
	}
}

static void end_comparison(struct table *table, struct external_io_result *result)
{
	struct comparison *comparison = table->comparisons[result->kind];

	for (unsigned leg = 1; leg < table->leg_count; leg++) {
		if ((comparison->legs & leg_mask_of(leg)) == 0)
			continue;
		/* A label is empty if it was not read. */
		if (comparison->samples[leg].differs ||
		    (comparison->labels[0][0] != '\0' && comparison->labels[leg][0] != '\0' &&
		     strcmp(comparison->labels[0], comparison->labels[leg]) != 0))
			result->differing_legs |= leg_mask_of(leg);
		if (comparison->samples[leg].is_unrelated)
			result->unrelated_legs |= leg_mask_of(leg);
	}
	free(comparison);
	table->comparisons[result->kind] = NULL;
}

/* The event may start the same operation again, so this one is cleaned up first. */
static void operation_finish(struct job *job)
{
	struct operation *operation = (struct operation *)job;
	struct table *table = operation->table;
	const struct event_sink *sink = &table->disks->config.sink;
	struct external_io_result result = {.kind = operation->kind,
					    .error = atomic_load(&operation->error),
					    .failed_legs = (leg_mask_t)atomic_load(&operation->failed_legs),
					    .block_bytes = 512};
	uint8_t *read_bytes = NULL;
	uint64_t *hashes = NULL;
	uint64_t id = table->id;

	if (result.error != 0)
		log_device_errors(table);
	if (result.kind == EXTERNAL_IO_OPEN) {
		result.block_bytes = table->log_block_bytes;
		result.devices = table->facts;
	} else if (result.kind == EXTERNAL_IO_READ_LOG) {
		read_bytes = table->read_bytes;
		table->read_bytes = NULL;
		result.bytes = result.error == 0 ? read_bytes : NULL;
	} else if (result.kind == EXTERNAL_IO_WRITE_LOG) {
		write_buffer_release(table);
	} else if (result.kind == EXTERNAL_IO_COPY) {
		copy_buffer_give(&table->disks->spare_buffer, table->disks->config.loop, table->copy.buffer);
		table->copy.buffer = (struct copy_buffer){0};
		result.failed_sector = table->copy.fault.sector;
		result.is_dead = table->copy.fault.is_dead;
	} else if (table->comparisons[result.kind] != NULL) {
		end_comparison(table, &result);
	} else if (result.kind == EXTERNAL_IO_HASH) {
		copy_buffer_give(&table->disks->spare_buffer, table->disks->config.loop, table->hash.buffer);
		result.hashes = hashes = table->hash.hashes;
		table->hash = (struct leg_hashes){};
	} else if (result.kind == EXTERNAL_IO_CLOSE) {
		if (table->crew != NULL)
			(void)crew_stop(table->crew, 0);
		table_free(table);
	}
	event_sink_post(sink, &(struct event){.type = EVENT_TABLE_IO, .token = id, .table_io = &result});
	free(read_bytes);
	free(hashes);
}

static void operation_start(struct table *table, enum external_io kind, unsigned parts,
			    void (*run_fn)(struct job *job))
{
	struct operation *operation = &table->operations[kind];

	assert(atomic_load(&operation->parts_left) == 0);
	operation->job = (struct job){.finish_fn = operation_finish};
	operation->table = table;
	operation->kind = kind;
	atomic_store(&operation->error, 0);
	atomic_store(&operation->failed_legs, 0);
	if (table->crew == NULL) {
		if (kind != EXTERNAL_IO_OPEN && kind != EXTERNAL_IO_CLOSE)
			atomic_store(&operation->error, -ENOMEM);
		worker_hub_post(table->disks->hub, &operation->job);
		return;
	}
	atomic_store(&operation->parts_left, parts);
	for (unsigned i = 0; i < parts; i++)
		part_submit(operation, i, run_fn);
}

static void table_add_device(struct table *table, struct device_id id, uint64_t offset_sectors)
{
	struct external_disks *disks = table->disks;

	table->devices[table->device_count++] = (struct device){
	    .id = id,
	    .offset_bytes = offset_sectors * 512,
	    .lock = {.run_dir = disks->config.run_dir,
		     .daemon = disks->daemon,
		     .major = id.major,
		     .minor = id.minor,
		     .number = FIRST_LOCK_NUMBER | disks->next_lock_number++},
	    .write_fd = -EBADF,
	};
}

static void start_open(struct external_disks *disks, uint64_t id, const struct external_io_request *request)
{
	const struct target_layout *target = request->target;
	struct table *table = port_alloc(sizeof(*table));
	int error = crew_start(disks->hub, "external table", FIRST_THREADS, &table->crew);

	assert(target->leg_count > 0 && target->leg_count <= TARGET_LEGS_MAX);
	if (error != 0)
		log_write(LOG_ERR, "cannot start a thread for an external table, which will fail: %s",
			  strerror(-error));
	table->disks = disks;
	table->id = id;
	table->mirror = target->device;
	(void)snprintf(table->uuid, sizeof(table->uuid), "%s", request->uuid != NULL ? request->uuid : "");
	table->leg_count = target->leg_count;
	table->log_block_bytes = 512;
	for (unsigned leg = 0; leg < target->leg_count; leg++)
		table_add_device(table, target->legs[leg].device, target->legs[leg].offset_sectors);
	if (request->log_device != NULL) {
		table_add_device(table, *request->log_device, 0);
		table->kept_buffer = buffer_new(KEPT_BUFFER_BYTES);
	}
	LIST_INSERT_HEAD(&disks->tables, table, entry);
	operation_start(table, EXTERNAL_IO_OPEN, 1, run_open);
}

static void start_write_log(struct table *table, const struct extent *extents, size_t count,
			    const uint8_t *data)
{
	size_t data_bytes = 0, all_bytes;

	for (size_t i = 0; i < count; i++)
		data_bytes += extents[i].size_bytes;
	all_bytes = data_bytes + count * sizeof(*extents);
	table->write_bytes = all_bytes <= KEPT_BUFFER_BYTES ? table->kept_buffer : buffer_new(all_bytes);
	table->extents = (void *)(table->write_bytes + data_bytes);
	table->extent_count = count;
	if (count > 0) {
		memcpy(table->write_bytes, data, data_bytes);
		memcpy(table->extents, extents, count * sizeof(*extents));
	}
	operation_start(table, EXTERNAL_IO_WRITE_LOG, 1, run_write_log);
}

static void start_copy(struct table *table, const struct external_io_request *request)
{
	assert(request->source < table->leg_count && (request->targets & leg_mask_of(request->source)) == 0);
	table->copy.buffer = copy_buffer_take(&table->disks->spare_buffer, COPY_DEPTH_BASIC);
	table->copy.source = request->source;
	table->copy.targets = request->targets;
	table->copy.is_durable = request->is_durable;
	table->copy.start_bytes = request->offset_bytes;
	table->copy.end_bytes = request->offset_bytes + request->size_bytes;
	atomic_store(&table->copy.next_bytes, request->offset_bytes);
	table->copy.fault = (struct copy_fault){.sector = request->offset_bytes / 512};
	operation_start(table, EXTERNAL_IO_COPY, 1, run_copy);
}

static void start_comparison(struct table *table, const struct external_io_request *request)
{
	struct comparison *comparison = table->comparisons[request->kind] = port_alloc(sizeof(*comparison));

	comparison->legs = FIRST_LEG | request->targets;
	comparison->length_bytes = request->size_bytes;
	if (request->kind == EXTERNAL_IO_SAMPLE || request->finds_unrelated)
		leg_probe_plan(request, &comparison->plan);
	operation_start(table, request->kind, table->leg_count, run_comparison);
}

static void start_hash(struct table *table, const struct external_io_request *request)
{
	size_t count = (size_t)howmany(request->size_bytes, request->block_bytes) * table->leg_count;

	table->hash = (struct leg_hashes){.leg_count = table->leg_count,
					  .offset_bytes = request->offset_bytes,
					  .size_bytes = request->size_bytes,
					  .block_bytes = request->block_bytes,
					  .buffer = copy_buffer_take(&table->disks->spare_buffer,
								     COPY_DEPTH_BASIC),
					  .hashes = port_alloc(count * sizeof(uint64_t))};
	operation_start(table, EXTERNAL_IO_HASH, 1, run_hash);
}

static void start_io(struct external_disks *disks, uint64_t id, const struct external_io_request *request)
{
	struct table *table = request->kind == EXTERNAL_IO_OPEN ? NULL : table_find(disks, id);

	switch (request->kind) {
	case EXTERNAL_IO_OPEN: start_open(disks, id, request); break;
	case EXTERNAL_IO_CLOSE: operation_start(table, request->kind, 1, run_close); break;
	case EXTERNAL_IO_READ_LOG:
		table->read_size_bytes = (size_t)request->size_bytes;
		operation_start(table, request->kind, 1, run_read_log);
		break;
	case EXTERNAL_IO_WRITE_LOG:
		start_write_log(table, request->extents, request->extent_count, request->data);
		break;
	case EXTERNAL_IO_COPY: start_copy(table, request); break;
	case EXTERNAL_IO_SAMPLE:
	case EXTERNAL_IO_LABELS: start_comparison(table, request); break;
	case EXTERNAL_IO_HASH: start_hash(table, request); break;
	case EXTERNAL_IO_FLUSH_WRITES:
	case EXTERNAL_IO_FLUSH_COPIES:
		operation_start(table, request->kind, table->leg_count, run_flush);
		break;
	case EXTERNAL_IO_KINDS: abort();
	}
}

/* --- inspection --- */

static void run_inspect(struct job *job)
{
	struct inspect_job *inspect = (struct inspect_job *)job;

	inspect_device(&inspect->disks->config, inspect->device, inspect->read_content, &inspect->inspection);
}

static void inspect_finish(struct job *job)
{
	struct inspect_job *inspect = (struct inspect_job *)job;
	const struct event event = {.type = EVENT_INSPECTED,
				    .token = inspect->table,
				    .inspected = &inspect->inspection.result};

	event_sink_post(&inspect->disks->config.sink, &event);
	free(inspect);
}

static void start_inspect(struct external_disks *disks, const struct effect *effect)
{
	struct inspect_job *inspect = port_alloc(sizeof(*inspect));

	*inspect = (struct inspect_job){.job = {.run_fn = run_inspect, .finish_fn = inspect_finish},
					.disks = disks,
					.table = effect->token,
					.device = {effect->inspect.major, effect->inspect.minor},
					.read_content = effect->inspect.read_content};
	if (disks->inspectors == NULL)
		inspect->inspection.result.error = crew_start(disks->hub, "inspect log", 1,
							      &disks->inspectors);
	if (disks->inspectors != NULL)
		crew_submit(disks->inspectors, &inspect->job);
	else
		worker_hub_post(disks->hub, &inspect->job);
}

void external_disks_perform(struct external_disks *disks, const struct effect *effect)
{
	if (effect->type == EFFECT_INSPECT)
		start_inspect(disks, effect);
	else
		start_io(disks, effect->token, effect->table_io);
}

/* --- start and exit --- */

int external_disks_new(const struct port_config *config, uint64_t daemon, struct external_disks **ret_disks)
{
	struct external_disks *disks = port_alloc(sizeof(*disks));
	int error = worker_hub_open(config->loop, &disks->hub);

	if (error != 0) {
		free(disks);
		return error;
	}
	disks->config = *config;
	disks->daemon = daemon;
	LIST_INIT(&disks->tables);
	*ret_disks = disks;
	return 0;
}

/* Operations are freed with their table. */
static void job_discard(struct job *job)
{
	if (job->finish_fn == inspect_finish)
		free(job);
}

void external_disks_free(struct external_disks *disks)
{
	const struct table *table;
	bool ended = true;

	if (disks == NULL)
		return;
	copy_buffer_free_spare(&disks->spare_buffer);
	atomic_store(&disks->exiting, true);
	if (disks->inspectors != NULL)
		ended = crew_stop(disks->inspectors, EXIT_TIMEOUT_S);
	LIST_FOREACH (table, &disks->tables, entry)
		if (table->crew != NULL)
			ended = crew_stop(table->crew, ended ? EXIT_TIMEOUT_S : 0) && ended;
	if (!ended) {
		/* The threads use this memory until the process ends. */
		log_write(LOG_WARNING,
			  "I/O to a device of an external table hangs. The next daemon will wait for it");
		return;
	}
	/* The descriptors, and with them the I/O locks, ended with the threads. */
	worker_hub_close(disks->hub, job_discard);
	while (!LIST_EMPTY(&disks->tables))
		table_free(LIST_FIRST(&disks->tables));
	free(disks);
}
