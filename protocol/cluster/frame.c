/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "protocol/cluster/frame.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "common/printable.h"
#include "protocol/cluster/frame_extension.h"
#include "protocol/fields.h"

#define FRAME_MAGIC UINT32_C(0x676f6c6d) /* "mlog" */

#define MORE_LEGS_NUMBER 10 /* among those of `extension_types` */

void record_fini(struct record *record)
{
	if (record->type != RECORD_MARKS && record->type != RECORD_RESYNC)
		return;
	region_set_fini(&record->regions.added);
	region_set_fini(&record->regions.removed);
}

/* --- each type, written and read --- */

static void write_node(struct bytes_writer *writer, const struct record_node *node)
{
	bytes_write_u64(writer, node->machine);
	bytes_write_u64(writer, node->boot);
}

static void read_node(struct bytes_reader *reader, struct record_node *ret_node)
{
	ret_node->machine = bytes_read_u64(reader);
	ret_node->boot = bytes_read_u64(reader);
}

static void write_mirror(struct bytes_writer *writer, const struct record_mirror *mirror)
{
	write_uuid(writer, &mirror->mirror);
	bytes_write_u64(writer, mirror->life);
	bytes_write_u64(writer, mirror->regions);
	bytes_write_u64(writer, mirror->generation);
	write_window(writer, mirror->lock);
	write_window(writer, mirror->wanted);
	write_leg_change(writer, &mirror->request);
	bytes_write_u8(writer, (uint8_t)mirror->role);
	bytes_write_u64(writer, mirror->stamp);
}

static void read_mirror(struct bytes_reader *reader, struct record_mirror *ret_mirror)
{
	read_uuid(reader, &ret_mirror->mirror);
	ret_mirror->life = bytes_read_u64(reader);
	ret_mirror->regions = bytes_read_u64(reader);
	if (ret_mirror->regions > LOG_REGIONS_MAX)
		reader->failed = true;
	ret_mirror->generation = bytes_read_u64(reader);
	read_window(reader, &ret_mirror->lock);
	read_window(reader, &ret_mirror->wanted);
	read_leg_change(reader, &ret_mirror->request);
	ret_mirror->role = (enum member_role)read_below(reader, MEMBER_ROLES_END);
	ret_mirror->stamp = bytes_read_u64(reader);
}

static void write_regions(struct bytes_writer *writer, const struct record_regions *regions)
{
	write_uuid(writer, &regions->mirror);
	region_set_serialize(&regions->added, writer);
	region_set_serialize(&regions->removed, writer);
}

static void read_regions(struct bytes_reader *reader, struct record_regions *ret_regions)
{
	read_uuid(reader, &ret_regions->mirror);
	region_set_deserialize(&ret_regions->added, reader, LOG_REGIONS_MAX);
	region_set_deserialize(&ret_regions->removed, reader, LOG_REGIONS_MAX);
}

static void write_dead(struct bytes_writer *writer, const struct record_dead *dead)
{
	bytes_write_u32(writer, dead->node);
	bytes_write_u64(writer, dead->boot);
}

static void read_dead(struct bytes_reader *reader, struct record_dead *ret_dead)
{
	ret_dead->node = bytes_read_u32(reader);
	ret_dead->boot = bytes_read_u64(reader);
	if (ret_dead->node == NODE_NONE)
		reader->failed = true;
}

static void write_copying(struct bytes_writer *writer, const struct record_copying *copying)
{
	bytes_write_u64(writer, copying->stamp);
	write_bool(writer, copying->paused);
	bytes_write_u64(writer, copying->rate_bytes);
}

static void read_copying(struct bytes_reader *reader, struct record_copying *ret_copying)
{
	ret_copying->stamp = bytes_read_u64(reader);
	ret_copying->paused = read_bool(reader);
	ret_copying->rate_bytes = bytes_read_u64(reader);
}

static void write_complete(struct bytes_writer *writer, const struct record_complete *complete)
{
	assert(complete->count <= SLOTS_MAX);
	bytes_write_u8(writer, (uint8_t)complete->count);
	for (unsigned i = 0; i < complete->count; i++)
		bytes_write_u32(writer, complete->members[i]);
}

static void read_complete(struct bytes_reader *reader, struct record_complete *ret_complete)
{
	node_id_t before = NODE_NONE;

	ret_complete->count = read_below(reader, SLOTS_MAX + 1);
	for (unsigned i = 0; i < ret_complete->count; i++) {
		ret_complete->members[i] = bytes_read_u32(reader);
		if (ret_complete->members[i] <= before)
			reader->failed = true;
		before = ret_complete->members[i];
	}
}

/* --- extension records --- */

/* An array by leg ends a payload. The further legs are left out while their items, which have no padding, are zero. */
static unsigned legs_to_send(const void *items, size_t item_bytes)
{
	for (size_t at = LEGS_MIN * item_bytes; at < LEGS * item_bytes; at++)
		if (((const uint8_t *)items)[at] != 0)
			return LEGS;
	return LEGS_MIN;
}

/* The further legs are all there, or none is. */
static bool has_leg(const struct bytes_reader *reader, unsigned leg)
{
	return leg < LEGS && (leg != LEGS_MIN || bytes_reader_left(reader) > 0);
}

static void write_features(struct bytes_writer *writer, const struct record *record)
{
	bytes_write_u64(writer, record->features.compatible);
	bytes_write_u64(writer, record->features.incompatible);
}

static void read_features(struct bytes_reader *reader, struct record *record)
{
	record->features.compatible = bytes_read_u64(reader);
	record->features.incompatible = bytes_read_u64(reader);
}

static void write_heartbeat(struct bytes_writer *writer, const struct record *record)
{
	write_uuid(writer, &record->heartbeat.mirror);
	bytes_write_u8(writer, (uint8_t)record->heartbeat.role);
	bytes_write_u64(writer, record->heartbeat.challenge);
	for (unsigned leg = 0;
	     leg < legs_to_send(record->heartbeat.receipts, sizeof(*record->heartbeat.receipts)); leg++)
		write_receipt(writer, &record->heartbeat.receipts[leg]);
}

static void read_heartbeat(struct bytes_reader *reader, struct record *record)
{
	read_uuid(reader, &record->heartbeat.mirror);
	record->heartbeat.role = (enum heartbeat_role)read_below(reader, HEARTBEAT_ROLES_END);
	record->heartbeat.challenge = bytes_read_u64(reader);
	for (unsigned leg = 0; has_leg(reader, leg); leg++)
		read_receipt(reader, &record->heartbeat.receipts[leg]);
}

static void write_standing(struct bytes_writer *writer, const struct record *record)
{
	const struct record_standing *standing = &record->standing;

	bytes_write_u8(writer, standing->loading);
	bytes_write_u8(writer, (uint8_t)standing->blocked_count);
	for (unsigned i = 0; i < standing->blocked_count && i < STANDING_BLOCKED_MAX; i++)
		write_uuid(writer, &standing->blocked[i]);
}

static void read_standing(struct bytes_reader *reader, struct record *record)
{
	struct record_standing *standing = &record->standing;

	*standing = (struct record_standing){.loading = read_below(reader, 2) != 0};
	standing->blocked_count = (unsigned)read_below(reader, STANDING_BLOCKED_MAX + 2);
	for (unsigned i = 0; i < standing->blocked_count && i < STANDING_BLOCKED_MAX; i++)
		read_uuid(reader, &standing->blocked[i]);
}

/* Release 0.3 rejects results above MISFIT_DUPLICATE, so those follow a "missing" in a byte of their own. */
static void write_visibility(struct bytes_writer *writer, const struct record *record)
{
	enum misfit result = record->visibility.result;

	write_uuid(writer, &record->visibility.mirror);
	bytes_write_u64(writer, record->visibility.request);
	write_uuid(writer, &record->visibility.disk);
	bytes_write_u64(writer, record->visibility.reply);
	bytes_write_u8(writer, (uint8_t)(result > MISFIT_DUPLICATE ? MISFIT_MISSING : result));
	if (result > MISFIT_DUPLICATE || record->visibility.regions != 0)
		bytes_write_u8(writer, (uint8_t)result);
	if (record->visibility.regions != 0)
		bytes_write_u64(writer, record->visibility.regions);
}

static void read_visibility(struct bytes_reader *reader, struct record *record)
{
	read_uuid(reader, &record->visibility.mirror);
	record->visibility.request = bytes_read_u64(reader);
	read_uuid(reader, &record->visibility.disk);
	record->visibility.reply = bytes_read_u64(reader);
	record->visibility.result = (enum misfit)read_below(reader, MISFIT_DUPLICATE + 1);
	if (bytes_reader_left(reader) > 0) {
		uint8_t detail = bytes_read_u8(reader);

		if (record->visibility.result == MISFIT_MISSING && detail > MISFIT_DUPLICATE &&
		    detail < MISFITS_END)
			record->visibility.result = (enum misfit)detail;
	}
	if (bytes_reader_left(reader) >= sizeof(uint64_t))
		record->visibility.regions = bytes_read_u64(reader);
}

static void write_inquiry(struct bytes_writer *writer, const struct record *record)
{
	bytes_write_u64(writer, record->inquiry.request);
	write_uuid(writer, &record->inquiry.fingerprint);
	write_uuid(writer, &record->inquiry.mirror);
	bytes_write_u64(writer, record->inquiry.reply);
	bytes_write_u8(writer, record->inquiry.is_in_use);
	bytes_write_u8(writer, (uint8_t)record->inquiry.result);
}

static void read_inquiry(struct bytes_reader *reader, struct record *record)
{
	uint8_t result;

	record->inquiry.request = bytes_read_u64(reader);
	read_uuid(reader, &record->inquiry.fingerprint);
	read_uuid(reader, &record->inquiry.mirror);
	record->inquiry.reply = bytes_read_u64(reader);
	record->inquiry.is_in_use = read_below(reader, 2) != 0;
	result = bytes_read_u8(reader);
	record->inquiry.result = result < MISFITS_END ? (enum misfit)result : MISFIT_MISSING;
}

static void write_survivor(struct bytes_writer *writer, const struct record *record)
{
	write_uuid(writer, &record->survivor.mirror);
	bytes_write_u64(writer, record->survivor.generation);
	for (unsigned leg = 0; leg < legs_to_send(record->survivor.works, sizeof(bool)); leg++)
		bytes_write_u8(writer, record->survivor.works[leg]);
}

static void read_survivor(struct bytes_reader *reader, struct record *record)
{
	read_uuid(reader, &record->survivor.mirror);
	record->survivor.generation = bytes_read_u64(reader);
	for (unsigned leg = 0; has_leg(reader, leg); leg++)
		record->survivor.works[leg] = read_below(reader, 2) != 0;
}

static void write_upkeep_record(struct bytes_writer *writer, const struct record *record)
{
	const struct record_upkeep *upkeep = &record->upkeep;

	write_uuid(writer, &upkeep->mirror);
	for (unsigned task = 0; task < TASKS_END; task++)
		write_bool(writer, upkeep->claims[task]);
	write_bool(writer, upkeep->cancels_verify);
	for (unsigned leg = 0; leg < LEGS_MIN; leg++)
		bytes_write_u8(writer, (uint8_t)upkeep->causes[leg]);
	bytes_write_u64(writer, upkeep->generation);
	write_upkeep_request(writer, &upkeep->settings, &upkeep->verify);
}

static void read_upkeep_record(struct bytes_reader *reader, struct record *record)
{
	struct record_upkeep *upkeep = &record->upkeep;

	read_uuid(reader, &upkeep->mirror);
	for (unsigned task = 0; task < TASKS_END; task++)
		upkeep->claims[task] = read_bool(reader);
	upkeep->cancels_verify = read_bool(reader);
	for (unsigned leg = 0; leg < LEGS_MIN; leg++)
		upkeep->causes[leg] = (enum failure_cause)read_below(reader, CAUSES_END);
	upkeep->generation = bytes_read_u64(reader);
	read_upkeep_request(reader, &upkeep->settings, &upkeep->verify);
}

static void write_ended(struct bytes_writer *writer, const struct record *record)
{
	write_uuid(writer, &record->ended.mirror);
	for (unsigned leg = 0; leg < legs_to_send(record->ended.lives, sizeof(uint64_t)); leg++)
		bytes_write_u64(writer, record->ended.lives[leg]);
}

static void read_ended(struct bytes_reader *reader, struct record *record)
{
	read_uuid(reader, &record->ended.mirror);
	for (unsigned leg = 0; has_leg(reader, leg); leg++)
		record->ended.lives[leg] = bytes_read_u64(reader);
}

static void write_frozen(struct bytes_writer *writer, const struct record *record)
{
	bytes_write_u64(writer, record->frozen.incarnation);
	write_uuid(writer, &record->frozen.mirror);
}

static void read_frozen(struct bytes_reader *reader, struct record *record)
{
	record->frozen.incarnation = bytes_read_u64(reader);
	read_uuid(reader, &record->frozen.mirror);
}

static void write_reservation(struct bytes_writer *writer, const struct record *record)
{
	write_uuid(writer, &record->reservation.mirror);
	bytes_write_u64(writer, record->reservation.request);
	bytes_write_u64(writer, record->reservation.drain);
	bytes_write_u64(writer, record->reservation.generation);
	write_uuid(writer, &record->reservation.target);
}

static void read_reservation(struct bytes_reader *reader, struct record *record)
{
	read_uuid(reader, &record->reservation.mirror);
	record->reservation.request = bytes_read_u64(reader);
	record->reservation.drain = bytes_read_u64(reader);
	record->reservation.generation = bytes_read_u64(reader);
	read_uuid(reader, &record->reservation.target);
}

static void write_drained(struct bytes_writer *writer, const struct record *record)
{
	write_uuid(writer, &record->drained.mirror);
	bytes_write_u64(writer, record->drained.drain);
	bytes_write_u8(writer, (uint8_t)record->drained.state);
}

/* A later release may have further reasons to wait. */
static void read_drained(struct bytes_reader *reader, struct record *record)
{
	uint8_t state;

	read_uuid(reader, &record->drained.mirror);
	record->drained.drain = bytes_read_u64(reader);
	state = bytes_read_u8(reader);
	record->drained.state = state < DRAIN_STATES_END ? (enum drain_state)state : DRAIN_UNKNOWN;
}

static void write_latency(struct bytes_writer *writer, const struct record *record)
{
	write_uuid(writer, &record->latency.mirror);
	for (unsigned leg = 0; leg < LEGS; leg++)
		bytes_write_u8(writer, (uint8_t)record->latency.behind[leg]);
	bytes_write_u8(writer, (uint8_t)record->latency.loaded);
	bytes_write_u8(writer, (uint8_t)record->latency.successors);
	bytes_write_u64(writer, record->latency.generation);
	bytes_write_u8(writer, (uint8_t)record->latency.chosen);
}

static void read_latency(struct bytes_reader *reader, struct record *record)
{
	read_uuid(reader, &record->latency.mirror);
	for (unsigned leg = 0; leg < LEGS; leg++)
		record->latency.behind[leg] = bytes_read_u8(reader) & ALL_LEGS;
	record->latency.loaded = bytes_read_u8(reader) & ALL_LEGS;
	record->latency.successors = bytes_read_u8(reader) & ALL_LEGS;
	record->latency.generation = bytes_read_u64(reader);
	record->latency.chosen = bytes_reader_left(reader) > 0 ? bytes_read_u8(reader) & ALL_LEGS : 0;
}

static void write_progress(struct bytes_writer *writer, const struct record *record)
{
	write_uuid(writer, &record->draining.mirror);
	bytes_write_u32(writer, record->draining.count);
	bytes_write_u8(writer, (uint8_t)record->draining.hanging);
	bytes_write_u8(writer, record->draining.is_stuck);
	bytes_write_u8(writer, record->draining.is_well);
}

static void read_progress(struct bytes_reader *reader, struct record *record)
{
	read_uuid(reader, &record->draining.mirror);
	record->draining.count = bytes_read_u32(reader);
	record->draining.hanging = bytes_reader_left(reader) > 0 ? bytes_read_u8(reader) & ALL_LEGS : 0;
	record->draining.is_stuck = bytes_reader_left(reader) > 0 && read_bool(reader);
	record->draining.is_well = bytes_reader_left(reader) > 0 && read_bool(reader);
}

static void write_sentence(struct bytes_writer *writer, const char *text)
{
	bytes_write_u8(writer, (uint8_t)strlen(text));
	bytes_write_span(writer, text, strlen(text));
}

static void read_sentence(struct bytes_reader *reader, char *ret_text, size_t size_bytes)
{
	char raw[UINT8_MAX + 1] = "";
	uint8_t length = bytes_read_u8(reader);

	for (unsigned i = 0; i < length; i++)
		raw[i] = (char)bytes_read_u8(reader);
	(void)printable(raw, ret_text, size_bytes);
}

static void write_outage(struct bytes_writer *writer, const struct record *record)
{
	write_uuid(writer, &record->outage.mirror);
	for (unsigned leg = 0; leg < LEGS; leg++)
		write_sentence(writer, record->outage.causes[leg]);
	write_sentence(writer, record->outage.re_add_failure);
	write_sentence(writer, record->outage.spare_failure);
	bytes_write_u8(writer, (uint8_t)record->outage.rejected);
	bytes_write_u8(writer, (uint8_t)record->outage.relayed);
	bytes_write_u64(writer, record->outage.mailed);
}

static void read_outage(struct bytes_reader *reader, struct record *record)
{
	read_uuid(reader, &record->outage.mirror);
	for (unsigned leg = 0; leg < LEGS; leg++)
		read_sentence(reader, record->outage.causes[leg], OUTAGE_CAUSE_BYTES);
	read_sentence(reader, record->outage.re_add_failure, OUTAGE_HEALING_BYTES);
	read_sentence(reader, record->outage.spare_failure, OUTAGE_HEALING_BYTES);
	if (bytes_reader_left(reader) == 0)
		return;
	record->outage.rejected = bytes_read_u8(reader) & ALL_LEGS;
	record->outage.relayed = bytes_read_u8(reader) & ALL_LEGS;
	record->outage.mailed = bytes_read_u64(reader);
}

static void write_remembered(struct bytes_writer *writer, const struct record *record)
{
	write_bool(writer, record->remembered.is_stored);
	write_node_record(writer, &record->remembered.record);
}

static void read_remembered(struct bytes_reader *reader, struct record *record)
{
	record->remembered.is_stored = read_bool(reader);
	read_node_record(reader, &record->remembered.record);
}

static void write_options(struct bytes_writer *writer, const struct record *record)
{
	const struct record_options *options = &record->options;
	size_t length = strnlen(options->fence_program, UINT8_MAX);

	bytes_write_u32(writer, options->fence_timeout_s);
	bytes_write_u32(writer, options->hang_timeout_s);
	bytes_write_u32(writer, options->fence_delay_ms);
	write_bool(writer, false); /* --resync-zeroes=write of release 0.7 */
	bytes_write_u8(writer, (uint8_t)length);
	bytes_write_span(writer, options->fence_program, length);
	bytes_write_u32(writer, options->listed);
}

static void read_options(struct bytes_reader *reader, struct record *record)
{
	struct record_options *options = &record->options;
	const uint8_t *program;
	size_t length;

	*options = (struct record_options){.fence_timeout_s = bytes_read_u32(reader)};
	options->hang_timeout_s = bytes_read_u32(reader);
	options->fence_delay_ms = bytes_read_u32(reader);
	(void)read_bool(reader);
	length = bytes_read_u8(reader);
	program = bytes_read_span(reader, length);
	if (program != NULL)
		memcpy(options->fence_program, program, length);
	options->listed = bytes_read_u32(reader);
}

static void write_role(struct bytes_writer *writer, const struct record *record)
{
	write_uuid(writer, &record->role.mirror);
	bytes_write_u8(writer, (uint8_t)record->role.role);
}

static void read_role(struct bytes_reader *reader, struct record *record)
{
	read_uuid(reader, &record->role.mirror);
	record->role.role = (enum role)read_below(reader, ROLES_END);
}

static void write_nothing(struct bytes_writer *writer, const struct record *record)
{
	(void)writer;
	(void)record;
}

static void read_nothing(struct bytes_reader *reader, struct record *record)
{
	(void)reader;
	(void)record;
}

/* A reader ignores the bytes that `read` leaves, so a later release can append fields. */
static const struct extension_type {
	const char *name;
	uint16_t number; /* on the wire; never reused */
	uint16_t flags;
	void (*write)(struct bytes_writer *writer, const struct record *record);
	void (*read)(struct bytes_reader *reader, struct record *record);
} extension_types[RECORD_END] = {
    [RECORD_FEATURES] = {"FEATURES", 1, 0, write_features, read_features},
    [RECORD_HEARTBEAT] = {"HEARTBEAT", 2, 0, write_heartbeat, read_heartbeat},
    [RECORD_STANDING] = {"STANDING", 3, 0, write_standing, read_standing},
    [RECORD_VISIBILITY] = {"VISIBILITY", 4, 0, write_visibility, read_visibility},
    [RECORD_SURVIVOR] = {"SURVIVOR", 5, 0, write_survivor, read_survivor},
    [RECORD_UPKEEP] = {"UPKEEP", 6, 0, write_upkeep_record, read_upkeep_record},
    [RECORD_ENDED] = {"ENDED", 7, 0, write_ended, read_ended},
    [RECORD_RESERVATION] = {"RESERVATION", 8, 0, write_reservation, read_reservation},
    [RECORD_DRAINED] = {"DRAINED", 9, 0, write_drained, read_drained},
    [RECORD_PROGRESS] = {"PROGRESS", 11, 0, write_progress, read_progress},
    [RECORD_REMEMBERED] = {"REMEMBERED", 12, 0, write_remembered, read_remembered},
    [RECORD_FROZEN] = {"FROZEN", 14, 0, write_frozen, read_frozen},
    [RECORD_OPTIONS] = {"OPTIONS", 15, 0, write_options, read_options},
    [RECORD_OUTAGE] = {"OUTAGE", 16, 0, write_outage, read_outage},
    [RECORD_LATENCY] = {"LATENCY", 17, 0, write_latency, read_latency},
    [RECORD_REFUSAL] = {"REFUSAL", 18, FRAME_EXTENSION_REQUIRED, write_nothing, read_nothing},
    [RECORD_ROLE] = {"ROLE", 19, 0, write_role, read_role},
    [RECORD_INQUIRY] = {"INQUIRY", 20, 0, write_inquiry, read_inquiry},
};

static void write_extension(struct bytes_writer *writer, const struct record *record)
{
	const struct extension_type *type = &extension_types[record->type];
	struct frame_extension extension = {.type = type->number, .flags = type->flags};
	struct bytes_writer payload;

	assert(type->write != NULL);
	bytes_writer_init_borrowed(&payload, extension.payload, sizeof(extension.payload));
	type->write(&payload, record);
	assert(!payload.failed);
	extension.size_bytes = payload.size;
	frame_extension_write(writer, &extension);
}

static enum record_type extension_record_type(const struct frame_extension *extension)
{
	for (enum record_type type = RECORD_NODE; type < RECORD_END; type++)
		if (extension_types[type].read != NULL && extension_types[type].number == extension->type &&
		    (extension->flags & ~FRAME_EXTENSION_REQUIRED) == 0)
			return type;
	return RECORD_UNSUPPORTED;
}

/* Returns false if the record is to be skipped, or is malformed (reader->failed). */
static bool read_extension(struct bytes_reader *reader, struct record *ret_record)
{
	struct frame_extension extension;
	struct bytes_reader payload;

	frame_extension_read(reader, &extension);
	if (reader->failed)
		return false;
	*ret_record = (struct record){.type = extension_record_type(&extension)};
	if (ret_record->type == RECORD_UNSUPPORTED) {
		ret_record->unsupported = extension.type;
		return extension.flags != 0;
	}
	bytes_reader_init(&payload, extension.payload, extension.size_bytes);
	extension_types[ret_record->type].read(&payload, ret_record);
	reader->failed = payload.failed;
	return !reader->failed;
}

/* --- what MIRROR and UPKEEP have no room for: a MORE_LEGS record directly after them --- */

static void write_more_upkeep(struct bytes_writer *payload, const struct record_upkeep *upkeep)
{
	unsigned legs = upkeep->has_flaws ? LEGS : legs_to_send(upkeep->causes, sizeof(enum failure_cause));

	for (unsigned leg = LEGS_MIN; leg < legs; leg++)
		bytes_write_u8(payload, (uint8_t)upkeep->causes[leg]);
	if (upkeep->has_flaws)
		write_flaws(payload, &upkeep->flaws);
}

static void read_more_upkeep(struct bytes_reader *payload, struct record_upkeep *upkeep)
{
	for (unsigned leg = LEGS_MIN; leg < LEGS; leg++)
		upkeep->causes[leg] = (enum failure_cause)read_below(payload, CAUSES_END);
	upkeep->has_flaws = bytes_reader_left(payload) > 0;
	if (upkeep->has_flaws)
		read_flaws(payload, &upkeep->flaws);
}

static void write_more_legs(struct bytes_writer *writer, const struct record *record)
{
	struct frame_extension extension = {.type = MORE_LEGS_NUMBER};
	struct bytes_writer payload;

	bytes_writer_init_borrowed(&payload, extension.payload, sizeof(extension.payload));
	if (record->type == RECORD_MIRROR && !leg_change_is_plain(&record->mirror.request))
		write_wide_change(&payload, &record->mirror.request);
	if (record->type == RECORD_UPKEEP)
		write_more_upkeep(&payload, &record->upkeep);
	extension.size_bytes = payload.size;
	if (payload.size > 0)
		frame_extension_write(writer, &extension);
}

/* Returns false if it is malformed. Any other record is left for the next call. */
static bool read_more_legs(struct bytes_reader *reader, struct record *record)
{
	struct bytes_reader ahead = *reader, payload;
	struct frame_extension extension;

	if ((record->type != RECORD_MIRROR && record->type != RECORD_UPKEEP) ||
	    !frame_extension_is_next(reader))
		return true;
	frame_extension_read(&ahead, &extension);
	if (ahead.failed || extension.type != MORE_LEGS_NUMBER || extension.flags != 0)
		return true;
	*reader = ahead;
	bytes_reader_init(&payload, extension.payload, extension.size_bytes);
	if (record->type == RECORD_MIRROR)
		read_wide_change(&payload, &record->mirror.request);
	else
		read_more_upkeep(&payload, &record->upkeep);
	reader->failed = payload.failed;
	return !reader->failed;
}

/* --- frames --- */

const struct uuid *record_mirror(const struct record *record)
{
	switch (record->type) {
	case RECORD_MIRROR: return &record->mirror.mirror;
	case RECORD_GONE: return &record->gone;
	case RECORD_MARKS:
	case RECORD_RESYNC: return &record->regions.mirror;
	case RECORD_HEARTBEAT: return &record->heartbeat.mirror;
	case RECORD_VISIBILITY: return &record->visibility.mirror;
	case RECORD_SURVIVOR: return &record->survivor.mirror;
	case RECORD_UPKEEP: return &record->upkeep.mirror;
	case RECORD_ENDED: return &record->ended.mirror;
	case RECORD_RESERVATION: return &record->reservation.mirror;
	case RECORD_DRAINED: return &record->drained.mirror;
	case RECORD_PROGRESS: return &record->draining.mirror;
	case RECORD_REMEMBERED: return &record->remembered.record.mirror;
	case RECORD_FROZEN: return &record->frozen.mirror;
	case RECORD_ROLE: return &record->role.mirror;
	case RECORD_LATENCY: return &record->latency.mirror;
	case RECORD_OUTAGE: return &record->outage.mirror;
	default: return NULL;
	}
}

const char *record_name(enum record_type type)
{
	static const char *const names[RECORD_END] = {
	    [RECORD_NODE] = "NODE",
	    [RECORD_MIRROR] = "MIRROR",
	    [RECORD_GONE] = "GONE",
	    [RECORD_MARKS] = "MARKS",
	    [RECORD_RESYNC] = "DIRT",
	    [RECORD_DEAD] = "DEAD",
	    [RECORD_COPYING] = "COPYING",
	    [RECORD_COMPLETE] = "COMPLETE",
	    [RECORD_UNSUPPORTED] = "UNSUPPORTED",
	};

	if (type < RECORD_NODE || type >= RECORD_END)
		return "unknown";
	return names[type] != NULL ? names[type] : extension_types[type].name;
}

void frame_begin(struct bytes_writer *writer)
{
	bytes_writer_clear(writer);
	bytes_write_u32(writer, FRAME_MAGIC);
	bytes_write_u32(writer, FRAME_VERSION);
}

void frame_put(struct bytes_writer *writer, const struct record *record)
{
	assert(record->type >= RECORD_NODE && record->type < RECORD_END);
	if (record->type <= RECORD_COMPLETE)
		bytes_write_u8(writer, (uint8_t)record->type);
	switch (record->type) {
	case RECORD_NODE: write_node(writer, &record->node); break;
	case RECORD_MIRROR: write_mirror(writer, &record->mirror); break;
	case RECORD_GONE: write_uuid(writer, &record->gone); break;
	case RECORD_MARKS:
	case RECORD_RESYNC: write_regions(writer, &record->regions); break;
	case RECORD_DEAD: write_dead(writer, &record->dead); break;
	case RECORD_COPYING: write_copying(writer, &record->copying); break;
	case RECORD_COMPLETE: write_complete(writer, &record->complete); break;
	default: write_extension(writer, record);
	}
	if (record->type == RECORD_MIRROR || record->type == RECORD_UPKEEP)
		write_more_legs(writer, record);
	if (writer->failed)
		abort(); /* out of memory; the frame would lack marks */
	assert(writer->size <= FRAME_BYTES_MAX);
}

int frame_open(struct frame_reader *reader, const uint8_t *bytes, size_t size_bytes)
{
	bytes_reader_init(&reader->bytes, bytes, size_bytes);
	if (bytes_read_u32(&reader->bytes) != FRAME_MAGIC || size_bytes > FRAME_BYTES_MAX)
		return -EBADMSG;
	uint32_t version = bytes_read_u32(&reader->bytes);

	if (reader->bytes.failed)
		return -EBADMSG;
	return version == FRAME_VERSION ? 0 : -EPROTONOSUPPORT;
}

int frame_next(struct frame_reader *reader, struct record *ret_record)
{
	struct bytes_reader *bytes = &reader->bytes;

	while (frame_extension_is_next(bytes))
		if (read_extension(bytes, ret_record))
			return read_more_legs(bytes, ret_record) ? 1 : -EBADMSG;
	if (!bytes->failed && bytes_reader_left(bytes) == 0)
		return 0;
	*ret_record = (struct record){.type = (enum record_type)read_below(bytes, RECORD_END)};
	switch (ret_record->type) {
	case RECORD_NODE: read_node(bytes, &ret_record->node); break;
	case RECORD_MIRROR: read_mirror(bytes, &ret_record->mirror); break;
	case RECORD_GONE: read_uuid(bytes, &ret_record->gone); break;
	case RECORD_MARKS:
	case RECORD_RESYNC: read_regions(bytes, &ret_record->regions); break;
	case RECORD_DEAD: read_dead(bytes, &ret_record->dead); break;
	case RECORD_COPYING: read_copying(bytes, &ret_record->copying); break;
	case RECORD_COMPLETE: read_complete(bytes, &ret_record->complete); break;
	default: bytes->failed = true;
	}
	if (!bytes->failed && read_more_legs(bytes, ret_record))
		return 1;
	record_fini(ret_record);
	return -EBADMSG;
}
