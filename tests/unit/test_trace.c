/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Each line of the trace, and the budget that it takes. The log and the outline of the core are fakes. */
#include <errno.h>

#include "daemon/core/managed/outline.h"
#include "daemon/port/system/log.h"
#include "daemon/trace/pending.h"
#include "daemon/trace/trace.h"
#include "protocol/cluster/external_frame.h"
#include "protocol/cluster/frame.h"
#include "protocol/disk/generation.h"
#include "tests/unit/call_list.h"

#define M	 TRACE_MANAGED
#define X	 TRACE_EXTERNAL
#define KNOWN	 "01000000-0000-4000-0000-000000000000"
#define UNKNOWN	 "02000000-0000-4000-0000-000000000000"
#define ID(byte) {{byte, [6] = 0x40}}
#define BALLOT	 (GENERATION_CREATED + GENERATION_ROUND + 2)
#define SECOND	 CORE_NS_PER_S

static struct trace *trace;
static unsigned backlog;
static enum io_role role;
static struct superblock superblock;
static struct tally tallies[2];
static size_t tally_count;

/* Durations vary, so they become "(ms)". */
void log_trace(const char *line)
{
	const char *duration = strstr(line, " ms)") != NULL ? strrchr(line, '(') : NULL;

	note("%s%.*s%s", calls[0] != '\0' ? "|" : "", duration != NULL ? (int)(duration - line) : 999, line,
	     duration != NULL ? "(ms)" : "");
}

/* The mirror "m" has the token 1. Its legs have other numbers than indexes. */
struct outline outline_by_token(const struct core *, uint64_t token)
{
	return token == 1 ? (struct outline){"m", &superblock, 1, {1, 0, 2, 3}} : (struct outline){};
}

size_t outline_tallies(const struct core *, struct tally *ret_tallies, size_t room)
{
	for (size_t i = 0; i < room; i++)
		ret_tallies[i] = tallies[i];
	return tally_count;
}

/* clang-format off */
unsigned log_backlog_percent(void) { return backlog; }
struct outline outline_by_id(const struct core *core, const struct uuid *id) { return outline_by_token(core, id->bytes[0]); }
enum io_role outline_io_role(const struct core *, const struct effect *) { return role; }
/* clang-format on */

static void begin(unsigned percent)
{
	trace = trace_new(NULL, 1);
	backlog = percent;
	role = IO_FOR_WRITES;
	tally_count = 0;
	superblock = (struct superblock){.slots = 2,
					 .bitmap_blocks = 1,
					 .region_bytes = 8192,
					 .data_offset_bytes = 65536,
					 .generation = BALLOT,
					 .proposal = {.wanted = true, .state = LEG_OUT, .others = 12}};
}

static void end(void)
{
	backlog = 0;
	trace_free(trace);
}

/* The steps give these lines, separated by "|". While the reader of the log lags, they are only counted as `omitted`. */
#define SHOWS(lines, omitted, ...)                                                                           \
	(begin(0), __VA_ARGS__, end(), assert_calls(lines), begin(100), __VA_ARGS__, end(),                  \
	 assert_calls("steps omitted: " omitted))
#define HIDES(...) (begin(0), __VA_ARGS__, end(), assert_calls(""))

#define EFFECT(core, ...) trace_effect(trace, core, &(struct effect){.type = __VA_ARGS__})
#define EVENT(core, ...)  trace_event(trace, core, &(struct event){.type = __VA_ARGS__})

/* --- the kernel --- */

#define DATA(...)                                                                                            \
	.data = (const uint8_t *)(uint64_t[]){__VA_ARGS__}, .data_bytes = sizeof((uint64_t[]){__VA_ARGS__})
#define TEXT(text) .data = (const uint8_t *)(text), .data_bytes = sizeof(text) - 1
#define ASK(...) EVENT(M, EVENT_KERNEL, .kernel = {.seq = 7, .luid = 10, .uuid = KNOWN, .type = __VA_ARGS__})
#define REPLY(...) EFFECT(M, EFFECT_REPLY, .reply = {.seq = 7, .luid = 10, __VA_ARGS__})
#define EXCHANGE(type, arguments, answer)                                                                    \
	"m: request #7 " type arguments ", LUID a|m: reply #7 " type ": " answer " (ms)"

TEST(requests_have_their_arguments_and_replies)
{
	SHOWS(EXCHANGE("CTR", " \"8 core\"", "\"8:1\""), "1 of state changes", ASK(ULOG_CTR, TEXT("8 core")),
	      REPLY(TEXT("8:1")));
	SHOWS(EXCHANGE("FLUSH", "", "ok"), "1 of writes", ASK(ULOG_FLUSH), REPLY(TEXT("")), REPLY());
	SHOWS(EXCHANGE("MARK_REGION", " regions 1 2 3 4 5 6 7 8 ... (9 in all)", "ok"), "1 of writes",
	      ASK(ULOG_MARK_REGION, DATA(1, 2, 3, 4, 5, 6, 7, 8, 9)), REPLY(.data_bytes = 8));
	SHOWS(EXCHANGE("IN_SYNC", " region 4", "yes"), "1 of reads and status", ASK(ULOG_IN_SYNC, DATA(4)),
	      REPLY(DATA(1)));
	SHOWS(EXCHANGE("IS_REMOTE_RECOVERING", " region 4", "no, in-sync hint 0"),
	      "1 of is_remote_recovering", ASK(ULOG_IS_REMOTE_RECOVERING, DATA(4)), REPLY(DATA(0, 5) - 8));
	SHOWS(EXCHANGE("GET_REGION_SIZE", "", "8 sectors"), "1 of state changes", ASK(ULOG_GET_REGION_SIZE),
	      REPLY(DATA(8)));
	SHOWS(EXCHANGE("GET_SYNC_COUNT", "", "8 regions"), "1 of reads and status", ASK(ULOG_GET_SYNC_COUNT),
	      REPLY(DATA(8)));
	SHOWS(EXCHANGE("GET_RESYNC_WORK", "", "region 3"), "1 of resync", ASK(ULOG_GET_RESYNC_WORK),
	      REPLY(DATA(1, 3)));
	SHOWS(EXCHANGE("GET_RESYNC_WORK", "", "none"), "1 of resync", ASK(ULOG_GET_RESYNC_WORK),
	      REPLY(.data_bytes = 16));
	SHOWS(EXCHANGE("SET_REGION_SYNC", " region 3 in sync", "ask again"), "1 of resync, 1 of errors",
	      ASK(ULOG_SET_REGION_SYNC, DATA(3, 1)), REPLY(.error = -EAGAIN));
	SHOWS(
	    "reply #7, LUID a: defer the write to the next table|reply #7, LUID a: unknown table, reconnect|"
	    "reply #0, LUID 0: Input/output error",
	    "3 of errors", REPLY(.error = -EIO), REPLY(.error = -ESRCH),
	    EFFECT(X, EFFECT_REPLY, .reply.error = -EIO));
	SHOWS("external log " KNOWN ": request #0 DTR, LUID 0|external log id: request #0 DTR, LUID 0",
	      "2 of state changes", EVENT(X, EVENT_KERNEL, .kernel = {.uuid = KNOWN, .type = ULOG_DTR}),
	      EVENT(M, EVENT_KERNEL, .kernel = {.uuid = "id", .type = ULOG_DTR}));
}

TEST(the_oldest_unanswered_request_is_forgotten)
{
	begin(0);
	for (uint32_t seq = 6; seq <= 6 + PENDING_MAX; seq++) {
		trace_tick(trace, NULL, NULL);
		EVENT(M, EVENT_KERNEL, .kernel = {.seq = seq, .uuid = KNOWN, .type = ULOG_FLUSH});
		calls[0] = '\0';
	}
	EFFECT(M, EFFECT_REPLY, .reply.seq = 6);
	REPLY();
	end();
	assert_calls("m: reply #7 FLUSH: ok (ms)");
}

/* --- the groups --- */

/* Every other region from `first` on. */
static struct region_set scattered(region_t first, unsigned count)
{
	struct region_set regions = {};

	for (unsigned i = 0; i < count; i++)
		(void)region_set_add(&regions, first + 2 * i);
	return regions;
}

static uint8_t version_flip;

static void pass(enum traced_core core, node_id_t sender, struct bytes_writer *frame)
{
	frame->bytes[0] ^= version_flip;
	if (sender == NODE_NONE)
		EFFECT(core, EFFECT_SEND, .send = {frame->bytes, frame->size});
	else
		EVENT(core, EVENT_DELIVER, .deliver = {sender, frame->bytes, frame->size});
	bytes_writer_fini(frame);
}

static void pass_managed(node_id_t sender, struct record record)
{
	struct bytes_writer frame = {};

	frame_begin(&frame);
	frame_put(&frame, &record);
	record_fini(&record);
	pass(M, sender, &frame);
}

static void pass_external(node_id_t sender, struct external_record record)
{
	struct bytes_writer frame = {};

	external_frame_begin(&frame);
	external_frame_put(&frame, &record, &record.regions);
	region_set_fini(&record.regions);
	pass(X, sender, &frame);
}

#define RECORD(sender, ...) pass_managed(sender, (struct record){.type = __VA_ARGS__})
#define STATE(id, ...)                                                                                       \
	RECORD(0, RECORD_MIRROR, .mirror = {.mirror = ID(id), .life = 1, .regions = 64, __VA_ARGS__})
#define LEADER		      .role = MEMBER_CAN_LEAD, .generation = GENERATION_CREATED
#define REQUEST		      .request = {.wanted = true, .leg = 1, .state = LEG_OUT, .disk = ID(7)}
#define EXTERNAL(sender, ...) pass_external(sender, (struct external_record){.type = __VA_ARGS__})

TEST(views_and_records_are_shown)
{
	SHOWS("managed group: view with quorum: nodes 1 3|external group: view without quorum: no nodes",
	      "2 of views and votes", EVENT(M, EVENT_VIEW, .view = {(node_id_t[]){1, 3}, 2, true}),
	      EVENT(X, EVENT_VIEW));
	SHOWS("managed group: broadcast NODE, checkpoint begins|managed group: delivered from node 2: DEAD "
	      "node 3|"
	      "managed group: broadcast COMPLETE, checkpoint ends for nodes 1 2",
	      "3 of views and votes", RECORD(0, RECORD_NODE, .node = {1, 1}),
	      RECORD(2, RECORD_DEAD, .dead = {3, 1}), RECORD(0, RECORD_COMPLETE, .complete = {{1, 2}, 2}));
	SHOWS("m: broadcast MARKS set 0 2 4 6 8 10 12 14 ... (10 in all) clear 1|m: delivered from node 1: "
	      "MARKS|"
	      "m: delivered from node 2: MARKS",
	      "2 of writes, 1 of remote writes",
	      RECORD(0, RECORD_MARKS, .regions = {ID(1), scattered(0, 10), scattered(1, 1)}),
	      RECORD(1, RECORD_MARKS, .regions.mirror = ID(1)),
	      RECORD(2, RECORD_MARKS, .regions.mirror = ID(1)));
	SHOWS("m: broadcast MIRROR epoch 2, slot version 5", "1 of writes", STATE(1, LEADER, .stamp = 5));
	SHOWS("m: broadcast MIRROR epoch 2, resync lock 4-5|m: broadcast MIRROR epoch 2, wants to resync 6",
	      "2 of resync", STATE(1, LEADER, .lock = {4, 2}), STATE(1, LEADER, .wanted = {6, 1}));
	SHOWS("m: broadcast MIRROR epoch 2 round 1, cannot lead", "1 of state changes",
	      STATE(1, .role = MEMBER_FOLLOWS, .generation = BALLOT));
	SHOWS("m: broadcast MIRROR epoch 0, stopped, requests that leg 0 goes out|" UNKNOWN
	      ": broadcast MIRROR epoch 0, stopped",
	      "2 of state changes", STATE(1, REQUEST), STATE(2, REQUEST, .role = MEMBER_STOPPED_CAN_LEAD));
	SHOWS("external group: broadcast CONFIRM node 3|external log id: delivered from node 2: MARK 1 3",
	      "1 of remote writes, 1 of views and votes", EXTERNAL(0, XR_CONFIRM, .value = 3),
	      EXTERNAL(2, XR_MARK, .uuid = "id", .table = 1, .regions = scattered(1, 2)));
	SHOWS("external group: broadcast STATED, checkpoint has all its tables", "1 of views and votes",
	      EXTERNAL(0, XR_STATED));
	HIDES(version_flip = 0x80, RECORD(2, RECORD_NODE, .node = {1, 1}), EXTERNAL(2, XR_EXIT),
	      version_flip = 0);
}

static void vote(size_t index, struct tally tally)
{
	tallies[index] = tally;
	tally_count = index + 1;
	trace_votes(trace);
}

#define VOTE(...) vote(0, (struct tally){ID(1), __VA_ARGS__})
#define PROPOSAL(node, votes)                                                                                \
	"m: node " #node " proposes that leg 1 goes out with legs 2 3 (epoch 2 round 1): votes from " votes

TEST(each_change_of_the_votes_is_shown_once)
{
	SHOWS(PROPOSAL(2, "none, awaiting 1") "|" PROPOSAL(2, "2, awaiting 1") "|" PROPOSAL(
		  2, "2, awaiting none") "|" PROPOSAL(3, "2, awaiting none") "|" PROPOSAL(3,
											  "2, awaiting none"),
	      "5 of views and votes", VOTE(BALLOT, 0, node_bit(1)), VOTE(BALLOT, 0, node_bit(1)),
	      VOTE(BALLOT, node_bit(2), node_bit(1)), VOTE(BALLOT, node_bit(2), 0),
	      VOTE(BALLOT + 1, node_bit(2), 0), vote(1, (struct tally){{{1}}, BALLOT + 1, node_bit(2), 0}));
}

/* --- the daemon's own I/O --- */

#define RESULT_OF(...) EVENT(M, EVENT_IO, .token = 1, .io = {__VA_ARGS__})

/* Writes the first `count` of these: a header with a vote and a lock, the marks, and the resync bits. */
static void write_slot(uint64_t voted, bool is_marked, size_t count)
{
	const struct extent extents[] = {{HEADERS_BLOCK * BLOCK_BYTES, BLOCK_BYTES},
					 {superblock_marks_offset(&superblock, 1), BLOCK_BYTES},
					 {superblock_resync_offset(&superblock, 1), BLOCK_BYTES}};
	uint8_t blocks[3][BLOCK_BYTES] = {[1] = {is_marked << 3}, [2] = {is_marked << 4}};

	slot_header_encode(&(struct slot_header){.life = 1, .lock = {2, 1}, .vote = voted}, 1, blocks[0]);
	EFFECT(M, EFFECT_WRITE, .token = 1, .disks = {5, 6}, .io = {extents, count, (const uint8_t *)blocks});
}

#define WRITTEN "m: write slot to legs 1 0"
#define HEADER	WRITTEN ", header with resync lock 2"

TEST(managed_io_has_its_content_and_result)
{
	SHOWS(HEADER " with acknowledgement, marks 3, resync bits 4|" WRITTEN
		     ": durable, resync locks read (ms)",
	      "1 of writes", write_slot(BALLOT, true, 3), RESULT_OF(.bytes = &version_flip));
	SHOWS(HEADER ", marks cleared|" WRITTEN ": durable (ms)", "1 of writes", write_slot(0, false, 2),
	      RESULT_OF());
	SHOWS(HEADER "|" WRITTEN ": Input/output error on leg 1, No such device on leg 0 (ms)", "1 of writes",
	      superblock.proposal.wanted = false, write_slot(BALLOT, false, 1),
	      RESULT_OF(.errors = {-EIO, -ENODEV}));
	SHOWS("m: flush leg 0|m: flush leg 0: Input/output error on leg 0 (ms)", "1 of state changes",
	      role = IO_FOR_CHANGE, EFFECT(M, EFFECT_FLUSH, .token = 1, .disks = {0, 6}),
	      RESULT_OF(.errors = {0, -EIO}));
	SHOWS("m: read slot headers|m: read slot headers: done (ms)", "1 of writes",
	      EFFECT(M, EFFECT_READ, .token = 1), RESULT_OF(.bytes = &version_flip));
	SHOWS("m: copy regions 1-2|m: copy regions 1-2: Input/output error (ms)", "1 of resync",
	      role = IO_FOR_RESYNC,
	      EFFECT(M, EFFECT_COPY, .token = 1, .copy = {COPY_ALL, 65536 + 8192, 16384}),
	      RESULT_OF(.errors = {-EIO}));
	HIDES(role = IO_OTHER, EFFECT(M, EFFECT_READ, .token = 1), RESULT_OF());
}

#define START(io, ...)                                                                                       \
	EFFECT(X, EFFECT_TABLE_IO,                                                                           \
	       .table_io = &(struct external_io_request){.kind = EXTERNAL_IO_##io, "id", __VA_ARGS__})
#define END(io, ...)                                                                                         \
	EVENT(X, EVENT_TABLE_IO,                                                                             \
	      .table_io = &(struct external_io_result){.kind = EXTERNAL_IO_##io, __VA_ARGS__})
#define BOTH(operation, result)                                                                              \
	"external log id: " operation "|external log id: " operation ": " result " (ms)"

TEST(external_io_has_its_legs_and_result)
{
	SHOWS(BOTH("copy 512 bytes at 0 from leg 1, read only", "done"), "1 of resync",
	      START(COPY, .size_bytes = 512, .source = 1), END(COPY));
	SHOWS(BOTH("copy 0 bytes at 0 from leg 1 to legs 0 2, with flush",
		   "Input/output error on leg 2, sector 7, dead"),
	      "1 of resync", START(COPY, .source = 1, .targets = 5, .is_durable = true),
	      END(COPY, -EIO, .failed_legs = 4, .failed_sector = 7, .is_dead = true));
	SHOWS(BOTH("copy 0 bytes at 0 from leg 0 to leg 1", "Input/output error"), "1 of resync",
	      START(COPY, .targets = 2), END(COPY, -EIO));
	SHOWS(BOTH("flush writes", "Input/output error on leg 0"), "1 of writes", START(FLUSH_WRITES),
	      END(FLUSH_WRITES, -EIO, .failed_legs = 1));
	SHOWS(BOTH("compare a sample of legs 0 2", "different"), "1 of state changes",
	      START(SAMPLE, .targets = 4), END(SAMPLE, .differing_legs = 4));
	SHOWS(BOTH("compare the labels", "not different"), "1 of state changes", START(LABELS), END(COPY),
	      END(LABELS));
	SHOWS("device 253:7: query status at sector 64|device 253:7: query status at sector 64: AD (ms)",
	      "1 of writes",
	      EFFECT(X, EFFECT_EXAMINE,
		     .examine = &(struct target_layout){.device = {253, 7}, .start_sector = 64}),
	      EVENT(X, EVENT_EXAMINED, .examined = &(struct external_examination){.letters = {"AD"}}));
}

/* --- waits --- */

#define MIRROR_WAITS(...)                                                                                    \
	trace_tick(trace,                                                                                    \
		   &(struct core_status){.mirrors = &(struct status_mirror){.name = "m",                     \
									    .leg_count = 2,                  \
									    __VA_ARGS__},                    \
					 .mirror_count = 1},                                                 \
		   NULL)
#define TABLE_WAITS(has_disk, ...)                                                                           \
	trace_tick(trace, NULL,                                                                              \
		   &(struct external_status){.log_count = 1,                                                 \
					     .logs = &(struct external_log_status){                          \
						 "id",                                                       \
						 has_disk,                                                   \
						 {8, 9},                                                     \
						 .table_count = 1,                                           \
						 .tables = &(struct external_table_status){.leg_count = 2,   \
											   __VA_ARGS__}}})
#define WAITED "external log id: I/O has waited 2.0 s, for "

TEST(long_waits_name_their_cause)
{
	HIDES(MIRROR_WAITS(.oldest_wait_ns = SECOND - 1), TABLE_WAITS(true, .wait_ns = SECOND - 1));
	SHOWS(PROPOSAL(2, "none, awaiting 3") "|m: I/O has waited 1.0 s, for leg 1 (/dev/b), for the resync "
					      "of node 2, for the vote of "
					      "node 3; status: slow|m: I/O has waited 1.0 s",
	      "2 of state changes, 1 of views and votes", VOTE(BALLOT, 0, node_bit(3)),
	      MIRROR_WAITS(.mirror = ID(1), .oldest_wait_ns = SECOND, .blocked_by = 2, .trouble.text = "slow",
			   .legs[1] = {.path = "/dev/b", .wait_ns = SECOND / 2}),
	      MIRROR_WAITS(.oldest_wait_ns = SECOND));
	SHOWS(PROPOSAL(2, "none, awaiting none") "|m: I/O has waited 1.0 s",
	      "1 of state changes, 1 of views and votes", VOTE(BALLOT, 0, 0),
	      MIRROR_WAITS(.mirror = ID(1), .oldest_wait_ns = SECOND));
	SHOWS(WAITED "leg 1 (8:2)", "1 of state changes",
	      TABLE_WAITS(true, .io_wait_ns = 2 * SECOND, .legs[1] = {{8, 2}, .wait_ns = SECOND}));
	SHOWS(WAITED "the log device (8:9)|" WAITED "node 1|" WAITED "node 2|" WAITED "node 1",
	      "4 of state changes",
	      TABLE_WAITS(true, .wait_ns = 2 * SECOND, .wait = EXTERNAL_WAIT_LEADER, .wait_node = 1),
	      TABLE_WAITS(false, .wait_ns = 2 * SECOND, .wait = EXTERNAL_WAIT_LEADER, .wait_node = 1),
	      TABLE_WAITS(true, .wait_ns = 2 * SECOND, .wait = EXTERNAL_WAIT_LEADER, .wait_node = 2),
	      TABLE_WAITS(true, .wait_ns = 2 * SECOND, .wait = EXTERNAL_WAIT_COPY, .wait_node = 1));
}
