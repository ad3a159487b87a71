/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Traces the daemon's own I/O: slots and log devices, flushes, copies and status queries. */
#include <inttypes.h>
#include <string.h>

#include "daemon/core/external/external.h"
#include "daemon/trace/internal.h"

/* --- managed mirrors --- */

static leg_set_t legs_of(const struct effect *effect)
{
	leg_set_t legs = 0;

	for (unsigned leg = 0; leg < LEGS; leg++)
		if (effect->disks[leg] != 0)
			legs |= leg_bit(leg);
	return legs;
}

static void add_header(struct line *line, const struct outline *mirror, const uint8_t *block)
{
	struct slot_header header;

	line_add(line, ", header");
	if (slot_header_decode(block, mirror->node, &header) != 0)
		return;
	line_add_window(line, " with resync lock", header.lock);
	if (mirror->superblock->proposal.wanted && header.vote == mirror->superblock->generation)
		line_add(line, " with acknowledgement");
}

/* The bits of those blocks of a bitmap that are written. */
struct written_bits {
	bool has_block;
	struct region_set regions;
};

static void take_block(struct written_bits *bits, const uint8_t *block, uint64_t offset_bytes)
{
	bits->has_block = true;
	slot_bits_decode(block, offset_bytes / BLOCK_BYTES, LOG_REGIONS_MAX, &bits->regions);
}

static void finish_bits(struct line *line, const char *label, struct written_bits *bits)
{
	if (bits->has_block && region_set_is_empty(&bits->regions))
		line_add(line, "%s cleared", label);
	line_add_regions(line, label, &bits->regions);
	region_set_fini(&bits->regions);
}

static void add_slot(struct line *line, const struct outline *mirror, const struct effect *effect)
{
	uint64_t marks_at = superblock_marks_offset(mirror->superblock, mirror->node);
	uint64_t resync_at = superblock_resync_offset(mirror->superblock, mirror->node);
	struct written_bits marks = {0}, resync = {0};
	const uint8_t *block = effect->io.data;

	for (size_t i = 0; i < effect->io.count; i++) {
		uint64_t at = effect->io.extents[i].offset_bytes, end = at + effect->io.extents[i].size_bytes;

		for (; at < end; at += BLOCK_BYTES, block += BLOCK_BYTES)
			if (at >= resync_at)
				take_block(&resync, block, at - resync_at);
			else if (at >= marks_at)
				take_block(&marks, block, at - marks_at);
			else
				add_header(line, mirror, block);
	}
	finish_bits(line, ", marks", &marks);
	finish_bits(line, ", resync bits", &resync);
}

static void add_copy(struct line *line, const struct outline *mirror, const struct effect *effect)
{
	const struct superblock *superblock = mirror->superblock;
	uint64_t at = effect->copy.offset_bytes - superblock->data_offset_bytes;
	uint64_t first = at / superblock->region_bytes,
		 last = (at + effect->copy.size_bytes - 1) / superblock->region_bytes;

	line_add_window(line, effect->copy.kind == COPY_ALL ? "copy regions" : "compare regions",
			(struct window){(region_t)first, (uint32_t)(last - first + 1)});
}

void trace_managed_io(struct trace *trace, const struct effect *effect)
{
	static const enum topic topics[] = {[IO_FOR_WRITES] = TOPIC_WRITES,
					    [IO_FOR_RESYNC] = TOPIC_RESYNC,
					    [IO_FOR_CHANGE] = TOPIC_STATE};
	const struct outline mirror = outline_by_token(trace->core, effect->token);
	enum io_role role = outline_io_role(trace->core, effect);
	struct line line = {0};

	if (role == IO_OTHER || !budget_take(&trace->budget, topics[role]))
		return;
	line_add(&line, "%s: ", mirror.name);
	if (effect->type == EFFECT_READ) {
		line_add(&line, "read slot headers");
	} else if (effect->type == EFFECT_COPY) {
		add_copy(&line, &mirror, effect);
	} else {
		line_add(&line, "%s ", effect->type == EFFECT_WRITE ? "write slot to" : "flush");
		line_add_legs(&line, &mirror, legs_of(effect));
	}
	pending_add(&trace->managed_io, effect->token, effect->type, &line);
	if (effect->type == EFFECT_WRITE)
		add_slot(&line, &mirror, effect);
	log_trace(line.text);
}

/* Returns false if there is none. Only writes and flushes have their errors by leg. */
static bool add_errors(struct operation *io, const struct outline *mirror, const int errors[LEGS])
{
	bool has_failed = false;

	for (unsigned leg = 0; leg < LEGS; leg++) {
		if (errors[leg] == 0)
			continue;
		line_add(&io->line, "%s %s", has_failed ? "," : ":", strerror(-errors[leg]));
		if (mirror->name != NULL && (io->type == EFFECT_WRITE || io->type == EFFECT_FLUSH))
			line_add(&io->line, " on leg %u", mirror->leg_numbers[leg]);
		has_failed = true;
	}
	return has_failed;
}

void trace_managed_result(struct trace *trace, const struct event *event)
{
	const struct outline mirror = outline_by_token(trace->core, event->token);
	struct operation io;

	if (!pending_take(&trace->managed_io, event->token, &io))
		return;
	if (!add_errors(&io, &mirror, event->io.errors))
		line_add(&io.line, ": %s", io.type == EFFECT_WRITE ? "durable" : "done");
	if (io.type == EFFECT_WRITE && event->io.bytes != NULL)
		line_add(&io.line, ", resync locks read");
	operation_finish(&io);
}

/* --- external tables --- */

static const struct {
	const char *name;
	enum topic topic;
} EXTERNAL_IO[EXTERNAL_IO_KINDS] = {
    [EXTERNAL_IO_OPEN] = {"open devices", TOPIC_STATE},
    [EXTERNAL_IO_CLOSE] = {"close devices", TOPIC_STATE},
    [EXTERNAL_IO_READ_LOG] = {"read log device", TOPIC_STATE},
    [EXTERNAL_IO_WRITE_LOG] = {"write log device", TOPIC_WRITES},
    [EXTERNAL_IO_COPY] = {"copy", TOPIC_RESYNC},
    [EXTERNAL_IO_FLUSH_WRITES] = {"flush writes", TOPIC_WRITES},
    [EXTERNAL_IO_FLUSH_COPIES] = {"flush copies", TOPIC_RESYNC},
    [EXTERNAL_IO_SAMPLE] = {"compare a sample", TOPIC_STATE},
    [EXTERNAL_IO_LABELS] = {"compare the labels", TOPIC_STATE},
    [EXTERNAL_IO_HASH] = {"read for verify", TOPIC_RESYNC},
};

static uint64_t external_key(uint64_t table, enum external_io kind)
{
	return table * EXTERNAL_IO_KINDS + kind;
}

static void add_positions(struct line *line, const char *label, leg_mask_t legs)
{
	if (legs != 0)
		line_add(line, "%s leg%s", label, (legs & (legs - 1)) != 0 ? "s" : "");
	for (unsigned leg = 0; leg < TARGET_LEGS_MAX; leg++)
		if ((legs & leg_mask_of(leg)) != 0)
			line_add(line, " %u", leg);
}

static void add_external_copy(struct line *line, const struct external_io_request *io)
{
	line_add(line, " %" PRIu64 " bytes at %" PRIu64 " from leg %u", io->size_bytes, io->offset_bytes,
		 io->source);
	add_positions(line, " to", io->targets);
	if (io->targets == 0)
		line_add(line, ", read only");
	else if (io->is_durable)
		line_add(line, ", with flush");
}

static void add_external_error(struct line *line, const struct external_io_result *result)
{
	line_add(line, ": %s", strerror(-result->error));
	add_positions(line, " on", result->failed_legs);
	if (result->kind == EXTERNAL_IO_COPY && result->failed_legs != 0)
		line_add(line, ", sector %" PRIu64 "%s", result->failed_sector,
			 result->is_dead ? ", dead" : "");
}

void trace_external_io(struct trace *trace, const struct effect *effect)
{
	const struct external_io_request *io = effect->table_io;
	struct line line = {0};

	if (!budget_take(&trace->budget, EXTERNAL_IO[io->kind].topic))
		return;
	line_add_external(&line, io->uuid);
	line_add(&line, "%s", EXTERNAL_IO[io->kind].name);
	if (io->kind == EXTERNAL_IO_COPY)
		add_external_copy(&line, io);
	else if (io->kind == EXTERNAL_IO_SAMPLE)
		add_positions(&line, " of", FIRST_LEG | io->targets);
	pending_add(&trace->external_io, external_key(effect->token, io->kind), io->kind, &line);
	log_trace(line.text);
}

void trace_external_result(struct trace *trace, const struct event *event)
{
	const struct external_io_result *result = event->table_io;
	struct operation io;

	if (!pending_take(&trace->external_io, external_key(event->token, result->kind), &io))
		return;
	if (result->error != 0)
		add_external_error(&io.line, result);
	else if (result->kind == EXTERNAL_IO_SAMPLE || result->kind == EXTERNAL_IO_LABELS)
		line_add(&io.line, ": %s",
			 (result->differing_legs | result->unrelated_legs) != 0 ? "different"
										: "not different");
	else
		line_add(&io.line, ": %s", result->kind == EXTERNAL_IO_WRITE_LOG ? "durable" : "done");
	operation_finish(&io);
}

void trace_examine(struct trace *trace, const struct effect *effect)
{
	const struct target_layout *target = effect->examine;
	struct line line = {0};

	if (!budget_take(&trace->budget, TOPIC_WRITES))
		return;
	line_add(&line, "device %" PRIu32 ":%" PRIu32 ": query status at sector %" PRIu64,
		 target->device.major, target->device.minor, target->start_sector);
	pending_add(&trace->examinations, effect->token, effect->type, &line);
	log_trace(line.text);
}

void trace_examined(struct trace *trace, const struct event *event)
{
	const struct external_examination *result = event->examined;
	struct operation query;

	if (!pending_take(&trace->examinations, event->token, &query))
		return;
	line_add(&query.line, ": %s", result->error != 0 ? strerror(-result->error) : result->letters.text);
	operation_finish(&query);
}
