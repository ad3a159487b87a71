/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "tests/unit/lone_core.h"

#include <stdio.h>
#include <stdlib.h>
#include <syslog.h>

#include "common/memory.h"
#include "daemon/core/timers.h"
#include "tests/model/corosync.h"
#include "tests/model/transcript.h"

#define QUEUE_MAX 16
#define FILES_MAX 4
#define NODES_MAX 256 /* in the node list */
#define GROUP_MAX 3

struct completion {
	unsigned kind;
	struct event event;
	struct external_io_result result;
};

struct lone_core lone;

static struct {
	struct external_config config;
	struct completion queue[QUEUE_MAX];
	struct external_file files[FILES_MAX];
	size_t queued, file_count;
	struct corosync corosync;
	uint64_t view; /* the last one that the core has seen; 0: none */
	unsigned held;
	node_id_t nodes[NODES_MAX];
	struct external_status *status;
	uint64_t *hashes;
} port;

/* --- effects --- */

static struct completion *enqueue(unsigned kind, enum event_type type, uint64_t token)
{
	assert_true(port.queued < QUEUE_MAX);
	port.queue[port.queued] = (struct completion){.kind = kind, .event = {.type = type, .token = token}};
	return &port.queue[port.queued++];
}

static struct completion dequeue(size_t index)
{
	struct completion taken = port.queue[index];

	memmove(&port.queue[index], &port.queue[index + 1], (--port.queued - index) * sizeof(taken));
	return taken;
}

static void *create_file(void *context, uint64_t table, size_t size_bytes)
{
	(void)context;
	if (lone.has_no_space)
		return NULL;
	assert_true(port.file_count < FILES_MAX);
	port.files[port.file_count] = (struct external_file){table, memory_new(size_bytes), size_bytes};
	return port.files[port.file_count++].memory;
}

static void remove_file(uint64_t table)
{
	for (size_t i = 0; i < port.file_count; i++) {
		if (port.files[i].table == table) {
			free(port.files[i].memory);
			port.files[i] = port.files[--port.file_count];
			return;
		}
	}
	fail_msg("the table has no file");
}

static bool has_reads(void *context, struct device_id device)
{
	(void)context;
	(void)device;
	return lone.has_reads;
}

static bool has_writes(void *context, struct device_id device)
{
	(void)context;
	(void)device;
	return lone.has_writes;
}

static void send_frame(const uint8_t *bytes, size_t size_bytes)
{
	struct external_record record;
	struct bytes_reader reader;

	assert_true(port.view != 0 && size_bytes <= 1024);
	corosync_send(&port.corosync, 0, port.view, bytes, size_bytes);
	(void)enqueue(FRAMES, EVENT_DELIVER, 0);
	if (size_bytes > lone.largest_frame_bytes)
		lone.largest_frame_bytes = size_bytes;
	assert_int_equal(external_frame_open(&reader, bytes, size_bytes), 0);
	while (external_frame_next(&reader, &record) == 1) {
		assert_int_equal(external_record_unwrap(&record), 0);
		lone.sent[record.type]++;
		region_set_fini(&record.regions);
	}
}

static const uint64_t *hash_blocks(const struct external_io_request *request)
{
	const unsigned legs = lone.targets[0].layout.leg_count;
	const uint64_t blocks = (request->size_bytes - 1) / request->block_bytes + 1;

	free(port.hashes);
	port.hashes = memory_new(blocks * legs * sizeof(*port.hashes));
	for (uint64_t i = 0; i < blocks * legs; i++)
		port.hashes[i] = lone.hash_fn((unsigned)(i % legs),
					      request->offset_bytes + i / legs * request->block_bytes);
	lone.hashed_bytes += request->size_bytes;
	return port.hashes;
}

static void start_io(uint64_t table, const struct external_io_request *request)
{
	unsigned kind = 1u << request->kind;
	const struct external_io_result result = {.kind = request->kind,
						  .error = lone.failing & kind ? -EIO : 0,
						  .block_bytes = 512,
						  .bytes = lone.log_device,
						  .devices = lone.devices,
						  .hashes = request->kind == EXTERNAL_IO_HASH
								? hash_blocks(request)
								: NULL};
	const uint8_t *data = request->data;

	lone.io[request->kind]++;
	for (size_t i = 0; result.error == 0 && i < request->extent_count;
	     data += request->extents[i++].size_bytes)
		memcpy(lone.log_device + request->extents[i].offset_bytes, data,
		       request->extents[i].size_bytes);
	enqueue(kind, EVENT_TABLE_IO, table)->result = result;
}

static void take_reply(const struct effect *effect)
{
	int64_t *reply = &lone.replies[effect->reply.seq];

	assert_int_equal(*reply, WAITS);
	*reply = effect->reply.error;
	if (*reply == 0 && effect->reply.data_bytes >= sizeof(*reply))
		memcpy(reply, effect->reply.data, sizeof(*reply));
	if (effect->reply.error == 0 && effect->reply.data_bytes == 2 * sizeof(*reply))
		memcpy(&lone.second_number, effect->reply.data + sizeof(*reply), sizeof(*reply));
}

static void perform(void *context, const struct effect *effect)
{
	(void)context;
	transcribe_effect(effect);
	lone.effects[effect->type]++;
	switch (effect->type) {
	case EFFECT_REPLY:
		lone.request_follows = effect->reply.request_follows;
		take_reply(effect);
		break;
	case EFFECT_SEND: send_frame(effect->send.bytes, effect->send.size); break;
	case EFFECT_TABLE_IO: start_io(effect->token, effect->table_io); break;
	case EFFECT_FILE_REMOVE: remove_file(effect->token); break;
	case EFFECT_FENCE_HOLD: (void)enqueue(LOCKS, EVENT_FENCE_HELD, 0); break;
	case EFFECT_DEBT: (void)enqueue(DEBTS, EVENT_DEBT, effect->token); break;
	case EFFECT_EXAMINE: (void)enqueue(QUERIES, EVENT_EXAMINED, effect->token); break;
	case EFFECT_LIST_TARGETS: (void)enqueue(LISTINGS, EVENT_TARGETS, 0); break;
	case EFFECT_WAKE: lone.woken_region = (region_t)(effect->wake->start_sector / REGION_SECTORS); break;
	case EFFECT_INSPECT:
		lone.has_read_content = effect->inspect.read_content;
		enqueue(INSPECTIONS, EVENT_INSPECTED, effect->token)->event.inspected = &lone.inspection;
		break;
	case EFFECT_LOG:
		if (effect->log.priority == LOG_NOTICE)
			(void)snprintf(lone.last_notice, sizeof(lone.last_notice), "%s", effect->log.text);
		if (effect->log.priority != LOG_ERR)
			break;
		lone.errors++;
		(void)snprintf(lone.last_error, sizeof(lone.last_error), "%s", effect->log.text);
		break;
	default: break;
	}
}

/* --- events --- */

static void step(struct event event)
{
	event.now_ns = lone.now_ns;
	external_step(lone.core, &event);
	transcribe_external_step(lone.core, port.config.node, lone.now_ns);
}

static struct leg_letters letters_of(unsigned leg_count)
{
	struct leg_letters letters = {""};

	memset(letters.text, 'A', leg_count);
	if (lone.has_read_error)
		letters.text[0] = 'R';
	if (lone.has_write_error)
		letters.text[1] = 'D';
	return letters;
}

static void complete(struct completion completion)
{
	const struct external_examination examination = {.letters = letters_of(2)};
	struct event event = completion.event;

	if (event.type == EVENT_TABLE_IO)
		event.table_io = &completion.result;
	else if (event.type == EVENT_EXAMINED)
		event.examined = &examination;
	else if (event.type == EVENT_TARGETS)
		event = (struct event){.type = EVENT_TARGETS, .targets = {lone.targets, lone.target_count}};
	if (event.type == EVENT_DELIVER)
		corosync_settle(&port.corosync);
	else
		step(event);
}

void pass_ms(uint64_t ms)
{
	uint64_t end_ns = lone.now_ns + ms * NS_PER_MS;

	for (unsigned steps = 0; steps < 10000; steps++) {
		uint64_t deadline_ns = external_deadline_ns(lone.core);
		size_t next = 0;

		while (next < port.queued && (port.queue[next].kind & port.held))
			next++;
		if (next < port.queued) {
			complete(dequeue(next));
		} else if (deadline_ns <= end_ns) {
			lone.now_ns = deadline_ns > lone.now_ns ? deadline_ns : lone.now_ns;
			step((struct event){.type = EVENT_TIMER});
		} else {
			lone.now_ns = end_ns;
			return;
		}
	}
	fail_msg("the core never becomes idle");
}

void post(struct event event)
{
	step(event);
	if (event.type != EVENT_EXIT)
		pass_ms(0);
}

void hold(unsigned kinds)
{
	port.held = kinds;
	pass_ms(0);
}

/* --- corosync, which numbers the nodes from 0 --- */

static void tell_view(void *, unsigned index, struct corosync_view view)
{
	if (index != 0)
		return;
	port.view = view.id;
	step((struct event){.type = EVENT_VIEW,
			    .view = {port.nodes, mask_count(view.members), view.quorate}});
}

static void tell_frame(void *, unsigned index, struct corosync_frame frame)
{
	if (index == 0)
		step((struct event){.type = EVENT_DELIVER, .deliver = {1, frame.bytes, frame.size_bytes}});
}

/* All daemons but the core's own join the group. */
static void restart_corosync(void)
{
	corosync_fini(&port.corosync);
	corosync_init(&port.corosync, &(struct corosync_user){.nodes = mask_of(GROUP_MAX) - 1,
							      .now_ns = &lone.now_ns,
							      .view = tell_view,
							      .frame = tell_frame});
	for (unsigned index = 0; index < GROUP_MAX; index++) {
		corosync_start(&port.corosync, index);
		if (index != 0)
			corosync_join(&port.corosync, index);
	}
	corosync_reform(&port.corosync, 0);
	corosync_settle(&port.corosync);
}

/* --- the daemon --- */

static leg_mask_t preloaded_legs(void *context, const struct target_layout *target)
{
	(void)context, (void)target;
	return 0;
}

static int read_letters(void *context, const struct target_layout *target, struct leg_letters *ret_letters)
{
	(void)context;
	if (lone.has_old_kernel)
		return -EOPNOTSUPP;
	*ret_letters = letters_of(target->leg_count);
	return 0;
}

static void verify_ended(void *context, const struct verify_report *report)
{
	(void)context;
	lone.verify_ended_fn(report);
}

static void replace_core(void)
{
	static const struct external_host host = {.perform = perform,
						  .verify_ended = verify_ended,
						  .file_create = create_file,
						  .reads_in_flight = has_reads,
						  .writes_in_flight = has_writes,
						  .read_letters = read_letters,
						  .preloaded_legs = preloaded_legs};

	external_free(lone.core);
	port.queued = port.view = 0;
	restart_corosync();
	port.config.seed++;
	lone.core = external_new(&port.config, &host);
}

int lone_end(void **state)
{
	(void)state;
	external_free(lone.core);
	external_status_free(port.status);
	corosync_fini(&port.corosync);
	free(port.hashes);
	for (size_t i = 0; i < port.file_count; i++)
		free(port.files[i].memory);
	memset(&lone, 0, sizeof(lone));
	memset(&port, 0, sizeof(port));
	return 0;
}

void lone_create(const struct external_config *config)
{
	(void)lone_end(NULL);
	lone.now_ns = CORE_NS_PER_S;
	lone.inspection = (struct external_inspection){.size_bytes = sizeof(lone.log_device),
						       .block_bytes = 512};
	port.config = config != NULL ? *config
				     : (struct external_config){.fencing = FENCING_DLM,
								.linger_ns = LINGER_DEFAULT_S * NS_PER_S};
	port.config.node = 1;
	for (node_id_t node = 1; node <= NODES_MAX; node++)
		port.nodes[node - 1] = node;
	replace_core();
}

struct table_file *lone_table_file(void)
{
	assert_int_equal(port.file_count, 1);
	return port.files[0].memory;
}

void lone_restart(void)
{
	struct external_file files[FILES_MAX];
	const struct external_start start = {.files = files,
					     .file_count = port.file_count,
					     .targets = lone.targets,
					     .target_count = lone.target_count,
					     .requests_lost = true};

	memcpy(files, port.files, sizeof(files));
	replace_core();
	post((struct event){.type = EVENT_START, .start = &start});
	nodes_are_listed(1);
	view_begins(1, true);
}

void lone_begin(const struct external_config *config)
{
	lone_create(config);
	lone_restart();
}

/* --- the kernel --- */

struct ulog_request request_for(unsigned table, enum ulog_type type)
{
	struct ulog_request request = {.type = type, .version = ULOG_VERSION_MAX, .luid = table & ~OTHER_LOG};

	(void)snprintf(request.uuid, sizeof(request.uuid), "%s", table & OTHER_LOG ? "other" : "log");
	return request;
}

int64_t last_reply(void)
{
	return lone.replies[lone.last_request];
}

static int64_t ask_with(unsigned table, enum ulog_type type, const void *data, size_t data_bytes)
{
	struct ulog_request request = request_for(table, type);

	request.seq = ++lone.last_request;
	request.data = data;
	request.data_bytes = (uint32_t)data_bytes;
	assert_true(request.seq < sizeof(lone.replies) / sizeof(*lone.replies));
	lone.replies[request.seq] = WAITS;
	post((struct event){.type = EVENT_KERNEL, .kernel = request});
	return last_reply();
}

int64_t construct(unsigned table, const char *constructor)
{
	return ask_with(table, ULOG_CTR, constructor, strlen(constructor));
}

int64_t reconnect(unsigned table, const char *constructor)
{
	return ask_with(table, ULOG_CTR, constructor, strlen(constructor) + 1);
}

int64_t ask(unsigned table, enum ulog_type type)
{
	return ask_with(table, type, NULL, 0);
}

int64_t ask_about(unsigned table, enum ulog_type type, region_t region)
{
	return ask_with(table, type, &(uint64_t){region}, sizeof(uint64_t));
}

int64_t ask_about_two(unsigned table, enum ulog_type type, uint64_t first, uint64_t second)
{
	const uint64_t data[] = {first, second};

	return ask_with(table, type, data, sizeof(data));
}

struct mirror_target *list_target(unsigned table, const char *constructor, uint32_t minor)
{
	const struct ulog_request request = request_for(table, ULOG_CTR);
	struct mirror_target *target = &lone.targets[lone.target_count++];

	assert_true(lone.target_count <= sizeof(lone.targets) / sizeof(*target));
	*target = (struct mirror_target){
	    .layout = {.device = {253, minor}, .leg_count = 2, .handle_errors = 1}};
	memcpy(target->uuid, request.uuid, sizeof(target->uuid));
	(void)snprintf(target->constructor, sizeof(target->constructor), "%s", constructor);
	return target;
}

void load(unsigned table, const char *constructor)
{
	assert_int_equal(construct(table, constructor), 0);
	(void)list_target(table, constructor, table & ~OTHER_LOG);
}

void activate(unsigned table, const char *constructor)
{
	load(table, constructor);
	assert_int_equal(ask(table, ULOG_RESUME), 0);
}

/* --- the other nodes --- */

void nodes_are_listed(size_t count)
{
	post((struct event){.type = EVENT_NODE_LIST, .node_list = {.nodes = port.nodes, .count = count}});
}

void view_begins(size_t count, bool quorate)
{
	assert_true(count <= GROUP_MAX);
	if (count == 0)
		corosync_stop(&port.corosync, 0);
	for (unsigned index = 0; index < GROUP_MAX; index++) {
		port.corosync.nodes[index].side = index < count;
		port.corosync.nodes[index].expected_votes = quorate ? 1 : 2 * GROUP_MAX;
	}
	corosync_lose_token(&port.corosync);
	corosync_run(&port.corosync, (struct corosync_step){.kind = COROSYNC_REFORM});
	if (port.view == 0) {
		corosync_join(&port.corosync, 0);
		corosync_settle(&port.corosync);
	}
	pass_ms(0);
}

void view_is_restated(size_t count)
{
	view_begins(count, true);
	for (node_id_t node = 2; node <= count; node++)
		node_sends(node, (struct external_record){.type = XR_STATED,
							  .modes = fencing_bit(port.config.fencing)});
	for (node_id_t node = 2; node <= count; node++)
		node_sends(node, (struct external_record){.type = XR_COMPLETE});
}

void deliver(node_id_t sender, const uint8_t *bytes, size_t size_bytes)
{
	post((struct event){.type = EVENT_DELIVER, .deliver = {sender, bytes, size_bytes}});
}

void node_sends(node_id_t sender, struct external_record record)
{
	struct bytes_writer frame;

	(void)snprintf(record.uuid, sizeof(record.uuid), "log");
	record.table = sender;
	bytes_writer_init(&frame);
	external_frame_begin(&frame);
	external_frame_put(&frame, &record, &record.regions);
	deliver(sender, frame.bytes, frame.size);
	bytes_writer_fini(&frame);
}

void peer_sends(enum external_record_type type, region_t region)
{
	struct external_record record = {.type = type};

	(void)region_set_add(&record.regions, region);
	node_sends(2, record);
	region_set_fini(&record.regions);
}

void peer_joins(unsigned legs)
{
	node_sends(2, (struct external_record){.type = XR_JOIN,
					       .geometry = {REGIONS * REGION_SECTORS, REGION_SECTORS, false,
							    legs},
					       .value = 1});
}

/* --- the status --- */

const struct external_status *node_status(void)
{
	external_status_free(port.status);
	port.status = external_status_new(lone.core, lone.now_ns);
	return port.status;
}

const struct external_table_status *table_status(unsigned table)
{
	const struct external_status *status = node_status();

	for (size_t log = 0; log < status->log_count; log++)
		for (size_t i = 0; i < status->logs[log].table_count; i++)
			if (status->logs[log].tables[i].luid == (table & ~OTHER_LOG))
				return &status->logs[log].tables[i];
	return NULL;
}
