/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Extension records of frame format 2 (protocol/FORMATS), as later releases send them and as release 0.2 reads them. */
#include "tests/unit/runner.h"

#include <errno.h>

#include "daemon/core/managed/node/replica.h"
#include "protocol/cluster/frame.h"
#include "protocol/cluster/frame_extension.h"
#include "tests/unit/frame_samples.h"

/* Type numbers on the wire. */
#define TYPE_FEATURES  1
#define TYPE_MORE_LEGS 10
#define TYPE_UNKNOWN   0x7fff

#define FRAME_HEADER_BYTES 8
#define GONE_BYTES	   17
#define CHUNK_BYTES	   15

static const struct uuid MIRROR = {
    {0x11, 0x22, 0x33, 0x44, 0x55, 0x66, 0x47, 0x88, 0x99, 0xaa, 0xbb, 0xcc, 0xdd, 0xee, 0x0f, 0x10}};
static const node_id_t MEMBERS[] = {1, 2};
static const struct record NODE = {.type = RECORD_NODE, .node = {.machine = 5, .boot = 6}};
static const struct record COMPLETE = {.type = RECORD_COMPLETE, .complete = {.members = {1, 2}, .count = 2}};

static struct bytes_writer frame;
static struct replica replica;

static int set_up(void **state)
{
	(void)state;
	bytes_writer_init(&frame);
	frame_begin(&frame);
	memset(&replica, 0, sizeof(replica));
	return replica_view(&replica, MEMBERS, 2) ? 0 : -1;
}

static int tear_down(void **state)
{
	(void)state;
	replica_fini(&replica);
	bytes_writer_fini(&frame);
	return 0;
}

TEST_SETUP(set_up);
TEST_TEARDOWN(tear_down);

static struct frame_reader open_frame(void)
{
	struct frame_reader reader;

	assert_int_equal(frame_open(&reader, frame.bytes, frame.size), 0);
	return reader;
}

static struct record expect_record(struct frame_reader *reader, enum record_type type)
{
	struct record record;

	assert_int_equal(frame_next(reader, &record), 1);
	assert_int_equal(record.type, type);
	return record;
}

static void expect_end(struct frame_reader *reader)
{
	struct record record;

	assert_int_equal(frame_next(reader, &record), 0);
}

/* Applies the frame to the replica, and begins the next one. */
static void deliver(node_id_t sender)
{
	struct frame_reader reader = open_frame();
	struct record record;
	int result;

	while ((result = frame_next(&reader, &record)) == 1) {
		replica_apply(&replica, sender, &record);
		record_fini(&record);
	}
	assert_int_equal(result, 0);
	frame_begin(&frame);
}

static void put_extension(uint16_t type, uint16_t flags, size_t size_bytes)
{
	struct frame_extension extension = {.type = type, .flags = flags, .size_bytes = size_bytes};

	for (size_t i = 0; i < size_bytes; i++)
		extension.payload[i] = (uint8_t)(i + 1);
	frame_extension_write(&frame, &extension);
}

static void announce(node_id_t sender, struct features features)
{
	frame_put(&frame, &NODE);
	frame_put(&frame, &(struct record){.type = RECORD_FEATURES, .features = features});
	deliver(sender);
}

TEST(unknown_optional_record_is_skipped)
{
	static const size_t sizes[] = {0, 1, CHUNK_BYTES, CHUNK_BYTES + 1, FRAME_EXTENSION_BYTES};

	for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
		frame_begin(&frame);
		put_extension(TYPE_UNKNOWN, 0, sizes[i]);
		frame_put(&frame, &NODE);
		put_extension(TYPE_UNKNOWN, 0, sizes[i]);
		struct frame_reader reader = open_frame();

		assert_int_equal(expect_record(&reader, RECORD_NODE).node.boot, NODE.node.boot);
		expect_end(&reader);
	}
}

TEST(trailing_payload_bytes_are_ignored)
{
	put_extension(TYPE_FEATURES, 0, 100);
	frame_put(&frame, &NODE);
	struct frame_reader reader = open_frame();
	struct features features = expect_record(&reader, RECORD_FEATURES).features;

	assert_int_equal(features.compatible, UINT64_C(0x0807060504030201));
	assert_int_equal(features.incompatible, UINT64_C(0x100f0e0d0c0b0a09));
	assert_int_equal(expect_record(&reader, RECORD_NODE).node.boot, NODE.node.boot);
	expect_end(&reader);
}

TEST(short_payload_is_malformed)
{
	struct record record;

	put_extension(TYPE_FEATURES, 0, 15);
	struct frame_reader reader = open_frame();

	assert_int_equal(frame_next(&reader, &record), -EBADMSG);
}

/* The sizes are those of protocol/FORMATS, with empty texts. A zero field means the same as an absent one. */
TEST(payload_may_end_after_each_optional_group_and_not_before_the_first)
{
	static const struct {
		uint16_t number;
		enum record_type type;
		size_t sizes[4];
	} CASES[] = {{2, RECORD_HEARTBEAT, {73, 121}},
		     {4, RECORD_VISIBILITY, {49, 50, 58}},
		     {5, RECORD_SURVIVOR, {26, 28}},
		     {7, RECORD_ENDED, {32, 48}},
		     {8, RECORD_RESERVATION, {56}},
		     {9, RECORD_DRAINED, {25}},
		     {11, RECORD_PROGRESS, {20, 21, 22, 23}},
		     {14, RECORD_FROZEN, {24}},
		     {15, RECORD_OPTIONS, {18}},
		     {16, RECORD_OUTAGE, {22, 32}},
		     {17, RECORD_LATENCY, {30, 31}},
		     {19, RECORD_ROLE, {17}},
		     {20, RECORD_INQUIRY, {50}}};

	for (auto row = CASES; row < CASES + sizeof(CASES) / sizeof(*CASES); row++)
		for (size_t size = 0, group = 0; group < 4 && row->sizes[group] != 0; size++) {
			const bool is_whole = size == row->sizes[group];
			struct frame_reader reader;
			struct record record;
			int result;

			frame_begin(&frame);
			frame_extension_write(&frame, &(struct frame_extension){.type = row->number,
										.size_bytes = size});
			reader = open_frame();
			result = frame_next(&reader, &record);
			if (is_whole ? result != 1 || record.type != row->type
				     : group == 0 && result != -EBADMSG)
				fail_msg("%s with %zu bytes: %d", record_name(row->type), size, result);
			group += is_whole;
		}
}

TEST(unknown_required_record_keeps_sender_incomplete)
{
	for (node_id_t node = 1; node <= 2; node++) {
		announce(node, FEATURES_SUPPORTED);
		put_extension(TYPE_UNKNOWN, 0, 20);
		frame_put(&frame, &COMPLETE);
		deliver(node);
	}
	assert_true(replica_is_complete(&replica));

	put_extension(TYPE_UNKNOWN, FRAME_EXTENSION_REQUIRED, 20);
	struct frame_reader reader = open_frame();

	assert_int_equal(expect_record(&reader, RECORD_UNSUPPORTED).unsupported, TYPE_UNKNOWN);
	deliver(2);
	assert_false(replica_is_complete(&replica));
	assert_true(replica_node(&replica, 1)->complete);

	frame_put(&frame, &COMPLETE);
	deliver(2);
	assert_false(replica_is_complete(&replica));

	/* NODE discards the sender's state, and the required record with it. */
	announce(2, FEATURES_SUPPORTED);
	frame_put(&frame, &COMPLETE);
	deliver(2);
	assert_true(replica_is_complete(&replica));
}

TEST(a_member_without_the_required_features_is_never_complete)
{
	announce(1, FEATURES_SUPPORTED);
	assert_int_equal(replica_too_old(&replica), 0);
	for (unsigned bit = 0; bit < 64; bit++) {
		announce(2, (struct features){.compatible = ~(UINT64_C(1) << bit)});
		frame_put(&frame, &COMPLETE);
		deliver(2);
		assert_int_equal(node_set_has(replica_too_old(&replica), 2), FEATURES_REQUIRED >> bit & 1);
		assert_int_equal(node_set_has(replica_incomplete(&replica), 2), FEATURES_REQUIRED >> bit & 1);
	}
	frame_put(&frame, &NODE); /* release 0.2 sends no FEATURES */
	deliver(2);
	assert_int_equal(replica_too_old(&replica), node_bit(2));
	assert_true(replica_view(&replica, MEMBERS, 1));
	assert_int_equal(replica_too_old(&replica), 0);
}

TEST(heartbeat_record_survives_round_trip)
{
	const struct record_heartbeat sent = {.mirror = MIRROR,
					      .role = HEARTBEAT_ADMITTED,
					      .challenge = UINT64_C(0xfedcba9876543210),
					      .receipts = {{.disk = {{1, [15] = 2}},
							    .number = UINT64_C(0x1000000000000003)},
							   {.disk = {{4, [15] = 5}},
							    .number = UINT64_C(0x2000000000000006)}}};

	frame_put(&frame, &(struct record){.type = RECORD_HEARTBEAT, .heartbeat = sent});
	/* Type 2, optional, 73 bytes. */
	assert_memory_equal(frame.bytes + FRAME_HEADER_BYTES, "\x03mirrorlogd\x02\0\0\0\x49\0", GONE_BYTES);
	struct frame_reader reader = open_frame();
	struct record_heartbeat received = expect_record(&reader, RECORD_HEARTBEAT).heartbeat;

	assert_true(uuid_equal(&received.mirror, &sent.mirror));
	assert_int_equal(received.role, sent.role);
	assert_int_equal(received.challenge, sent.challenge);
	for (unsigned leg = 0; leg < LEGS; leg++) {
		assert_true(uuid_equal(&received.receipts[leg].disk, &sent.receipts[leg].disk));
		assert_int_equal(received.receipts[leg].number, sent.receipts[leg].number);
	}
	expect_end(&reader);
}

TEST(visibility_record_survives_round_trip)
{
	const struct record_visibility sent = {.mirror = MIRROR,
					       .request = UINT64_C(0xfedcba9876543210),
					       .disk = {{1, [15] = 2}},
					       .reply = UINT64_C(0x1000000000000003),
					       .result = MISFIT_DUPLICATE};

	frame_put(&frame, &(struct record){.type = RECORD_VISIBILITY, .visibility = sent});
	/* Type 4, optional, 49 bytes. */
	assert_memory_equal(frame.bytes + FRAME_HEADER_BYTES, "\x03mirrorlogd\x04\0\0\0\x31\0", GONE_BYTES);
	struct frame_reader reader = open_frame();
	struct record_visibility received = expect_record(&reader, RECORD_VISIBILITY).visibility;

	assert_true(uuid_equal(&received.mirror, &sent.mirror));
	assert_int_equal(received.request, sent.request);
	assert_true(uuid_equal(&received.disk, &sent.disk));
	assert_int_equal(received.reply, sent.reply);
	assert_int_equal(received.result, sent.result);
	expect_end(&reader);
}

TEST(later_visibility_results_read_as_missing_in_the_released_field)
{
	/* The result is byte 48 of the payload: byte 3 of the fourth record of 15 bytes, after its type. */
	const size_t result_at = FRAME_HEADER_BYTES + 4 * GONE_BYTES + 1 + 3;

	frame_put(&frame, &(struct record){.type = RECORD_VISIBILITY,
					   .visibility = {.mirror = MIRROR, .result = MISFIT_READ_ONLY}});
	assert_int_equal(frame.bytes[result_at], MISFIT_MISSING);
	struct frame_reader reader = open_frame();

	assert_int_equal(expect_record(&reader, RECORD_VISIBILITY).visibility.result, MISFIT_READ_ONLY);
	expect_end(&reader);
}

TEST(ended_record_survives_round_trip)
{
	const struct record_ended sent = {.mirror = MIRROR, .lives = {UINT64_C(0x100000041), 7}};

	frame_put(&frame, &(struct record){.type = RECORD_ENDED, .ended = sent});
	/* Type 7, optional, 32 bytes. */
	assert_memory_equal(frame.bytes + FRAME_HEADER_BYTES, "\x03mirrorlogd\x07\0\0\0\x20\0", GONE_BYTES);
	struct frame_reader reader = open_frame();
	struct record_ended received = expect_record(&reader, RECORD_ENDED).ended;

	assert_true(uuid_equal(&received.mirror, &sent.mirror));
	assert_memory_equal(received.lives, sent.lives, sizeof(sent.lives));
	expect_end(&reader);
}

TEST(reservation_record_survives_round_trip)
{
	const struct record_reservation sent = {.mirror = MIRROR,
						.request = 7,
						.drain = 8,
						.generation = GENERATION_FIRST_EPOCH,
						.target = {{9}}};

	frame_put(&frame, &(struct record){.type = RECORD_RESERVATION, .reservation = sent});
	/* Type 8, optional, 56 bytes. */
	assert_memory_equal(frame.bytes + FRAME_HEADER_BYTES, "\x03mirrorlogd\x08\0\0\0\x38\0", GONE_BYTES);
	struct frame_reader reader = open_frame();
	struct record_reservation received = expect_record(&reader, RECORD_RESERVATION).reservation;

	assert_memory_equal(&received, &sent, sizeof(sent));
	expect_end(&reader);
}

TEST(unknown_drain_state_reads_as_no_reply)
{
	struct record record = {.type = RECORD_DRAINED,
				.drained = {.mirror = MIRROR, .drain = 8, .state = DRAIN_DONE}};

	frame_put(&frame, &record);
	/* Type 9, optional, 25 bytes. */
	assert_memory_equal(frame.bytes + FRAME_HEADER_BYTES, "\x03mirrorlogd\x09\0\0\0\x19\0", GONE_BYTES);
	record.drained.state = DRAIN_STATES_END;
	frame_put(&frame, &record);
	struct frame_reader reader = open_frame();
	struct record_drained received = expect_record(&reader, RECORD_DRAINED).drained;

	assert_int_equal(received.drain, 8);
	assert_int_equal(received.state, DRAIN_DONE);
	assert_int_equal(expect_record(&reader, RECORD_DRAINED).drained.state, DRAIN_UNKNOWN);
	expect_end(&reader);
}

TEST(frozen_record_is_optional)
{
	const struct record sent = {.type = RECORD_FROZEN, .frozen = {UINT64_MAX - 1, {{1, 2, 3}}}};

	frame_put(&frame, &sent);
	/* Type 14, optional, 24 bytes. */
	assert_memory_equal(frame.bytes + FRAME_HEADER_BYTES, "\x03mirrorlogd\x0e\0\0\0\x18\0", GONE_BYTES);
	struct frame_reader reader = open_frame();
	const struct record received = expect_record(&reader, RECORD_FROZEN);

	assert_memory_equal(&received.frozen, &sent.frozen, sizeof(sent.frozen));
	expect_end(&reader);
}

TEST(options_record_is_optional)
{
	struct record sent = {.type = RECORD_OPTIONS, .options = {86400, 0, 250, "", 5}};

	memset(sent.options.fence_program, 'x', UINT8_MAX);
	frame_put(&frame, &sent);
	/* Type 15, optional, 273 bytes. */
	assert_memory_equal(frame.bytes + FRAME_HEADER_BYTES, "\x03mirrorlogd\x0f\0\0\0\x11\x01", GONE_BYTES);
	struct frame_reader reader = open_frame();
	const struct record_options received = expect_record(&reader, RECORD_OPTIONS).options;

	assert_int_equal(received.fence_timeout_s, 86400);
	assert_int_equal(received.hang_timeout_s, 0);
	assert_int_equal(received.fence_delay_ms, 250);
	assert_int_equal(received.listed, 5);
	assert_string_equal(received.fence_program, sent.options.fence_program);
	expect_end(&reader);

	/* The path is longer than the payload. */
	frame.bytes[FRAME_HEADER_BYTES + GONE_BYTES - 2] -= 5;
	reader = open_frame();
	assert_int_equal(frame_next(&reader, &sent), -EBADMSG);
}

TEST(survivor_record_survives_round_trip)
{
	const struct record_survivor sent = {.mirror = MIRROR,
					     .generation = UINT64_C(0x100000041),
					     .works = {false, true}};

	frame_put(&frame, &(struct record){.type = RECORD_SURVIVOR, .survivor = sent});
	/* Type 5, optional, 26 bytes. */
	assert_memory_equal(frame.bytes + FRAME_HEADER_BYTES, "\x03mirrorlogd\x05\0\0\0\x1a\0", GONE_BYTES);
	struct frame_reader reader = open_frame();
	struct record_survivor received = expect_record(&reader, RECORD_SURVIVOR).survivor;

	assert_true(uuid_equal(&received.mirror, &sent.mirror));
	assert_int_equal(received.generation, sent.generation);
	assert_false(received.works[0]);
	assert_true(received.works[1]);
	expect_end(&reader);
}

TEST(upkeep_record_survives_round_trip)
{
	const struct record_upkeep sent = {.mirror = MIRROR,
					   .claims[TASK_VERIFY] = true,
					   .causes = {CAUSE_ERROR, CAUSE_ADMINISTRATOR},
					   .generation = UINT64_C(0x100000041),
					   .settings.values = {600, 30},
					   .verify = {VERIFY_CANCELLED, 5, 6, 7, 8, 0}};

	frame_put(&frame, &(struct record){.type = RECORD_UPKEEP, .upkeep = sent});
	/* Type 6, optional, 70 bytes. */
	assert_memory_equal(frame.bytes + FRAME_HEADER_BYTES, "\x03mirrorlogd\x06\0\0\0\x46\0", GONE_BYTES);
	struct frame_reader reader = open_frame();
	struct record_upkeep received = expect_record(&reader, RECORD_UPKEEP).upkeep;

	assert_true(uuid_equal(&received.mirror, &sent.mirror));
	assert_true(received.claims[TASK_VERIFY] && !received.claims[TASK_HEAL] && !received.cancels_verify);
	assert_memory_equal(received.causes, sent.causes, sizeof(sent.causes));
	assert_int_equal(received.generation, sent.generation);
	assert_true(upkeep_settings_are_equal(&received.settings, &sent.settings));
	assert_true(verify_results_are_equal(&received.verify, &sent.verify));
	expect_end(&reader);
}

/* Release 0.2 reads the frame as GONE records. One with the UUID would tell it that the mirror was deactivated. */
TEST(uuid_in_payload_yields_no_gone_record_for_it)
{
	for (size_t offset = 0; offset <= sizeof(MIRROR.bytes); offset++) {
		struct frame_extension extension = {.type = TYPE_UNKNOWN,
						    .size_bytes = offset + sizeof(MIRROR.bytes)};
		size_t records = 1 + (extension.size_bytes + CHUNK_BYTES - 1) / CHUNK_BYTES;

		memcpy(extension.payload + offset, MIRROR.bytes, sizeof(MIRROR.bytes));
		frame_begin(&frame);
		frame_extension_write(&frame, &extension);
		assert_int_equal(frame.size, FRAME_HEADER_BYTES + records * GONE_BYTES);
		for (size_t at = FRAME_HEADER_BYTES; at < frame.size; at += GONE_BYTES) {
			const uint8_t *uuid = frame.bytes + at + 1;

			assert_int_equal(frame.bytes[at], RECORD_GONE);
			assert_memory_not_equal(uuid, MIRROR.bytes, sizeof(MIRROR.bytes));
			assert_int_not_equal(uuid[6] >> 4, 4); /* the UUID version of every mirror */
		}
	}
}

/* --- more than two legs --- */

static struct record round_trip(unsigned sample)
{
	struct frame_reader reader;
	struct record received;

	frame_begin(&frame);
	frame_put(&frame, &MORE_LEGS_RECORDS[sample]);
	reader = open_frame();
	received = expect_record(&reader, MORE_LEGS_RECORDS[sample].type);
	expect_end(&reader);
	return received;
}

static struct frame_extension extension_at(size_t offset)
{
	struct frame_extension extension;
	struct bytes_reader reader;

	bytes_reader_init(&reader, frame.bytes + offset, frame.size - offset);
	frame_extension_read(&reader, &extension);
	assert_false(reader.failed);
	assert_int_equal(bytes_reader_left(&reader), 0);
	assert_int_equal(extension.flags, 0);
	return extension;
}

TEST(further_legs_lengthen_the_payloads)
{
	struct record received = round_trip(SAMPLE_HEARTBEAT);

	assert_memory_equal(received.heartbeat.receipts,
			    MORE_LEGS_RECORDS[SAMPLE_HEARTBEAT].heartbeat.receipts,
			    sizeof(received.heartbeat.receipts));
	assert_int_equal(extension_at(FRAME_HEADER_BYTES).size_bytes, 25 + 4 * 24);
	received = round_trip(SAMPLE_SURVIVOR);
	assert_memory_equal(received.survivor.works, MORE_LEGS_RECORDS[SAMPLE_SURVIVOR].survivor.works,
			    sizeof(received.survivor.works));
	assert_int_equal(extension_at(FRAME_HEADER_BYTES).size_bytes, 24 + 4);
	received = round_trip(SAMPLE_ENDED);
	assert_memory_equal(received.ended.lives, MORE_LEGS_RECORDS[SAMPLE_ENDED].ended.lives,
			    sizeof(received.ended.lives));
	assert_int_equal(extension_at(FRAME_HEADER_BYTES).size_bytes, 16 + 4 * 8);
}

TEST(wide_request_follows_a_mirror_record_without_one)
{
	const struct leg_change request = round_trip(SAMPLE_MIRROR).mirror.request;
	const struct frame_extension extension = extension_at(FRAME_HEADER_BYTES + 1 + 84);
	const uint8_t none[19] = {0}, wide[22] = {1, 3, LEG_OUT, 7, [19] = 6, 1, 0};

	assert_true(request.wanted && request.leg == 3 && request.state == LEG_OUT &&
		    request.disk.bytes[0] == 7);
	assert_true(request.others == 6 && request.removes && request.replaces == 0);
	assert_memory_equal(frame.bytes + FRAME_HEADER_BYTES + 1 + 56, none, sizeof(none));
	assert_int_equal(extension.type, TYPE_MORE_LEGS);
	assert_int_equal(extension.size_bytes, sizeof(wide));
	assert_memory_equal(extension.payload, wide, sizeof(wide));
}

TEST(further_causes_follow_an_upkeep_record)
{
	const struct record_upkeep upkeep = round_trip(SAMPLE_UPKEEP).upkeep;
	const struct frame_extension extension = extension_at(frame.size - (size_t)2 * GONE_BYTES);

	assert_memory_equal(upkeep.causes, MORE_LEGS_RECORDS[SAMPLE_UPKEEP].upkeep.causes,
			    sizeof(upkeep.causes));
	assert_int_equal(extension.type, TYPE_MORE_LEGS);
	assert_int_equal(extension.size_bytes, 2);
	assert_memory_equal(extension.payload, "\1\2", 2);
}

TEST(more_legs_record_elsewhere_is_skipped)
{
	struct frame_reader reader;

	frame_put(&frame, &NODE);
	put_extension(TYPE_MORE_LEGS, 0, 22);
	frame_put(&frame, &COMPLETE);
	reader = open_frame();
	(void)expect_record(&reader, RECORD_NODE);
	(void)expect_record(&reader, RECORD_COMPLETE);
	expect_end(&reader);
}

TEST(invalid_wide_request_is_malformed)
{
	const struct frame_extension invalid[] = {
	    {.size_bytes = 21, .payload = {1, 2, LEG_OUT}},
	    {.size_bytes = 22, .payload = {1, 4, LEG_OUT}},
	    {.size_bytes = 22, .payload = {1, 2, LEG_OUT, [19] = 4}}, /* among its own `others` */
	    {.size_bytes = 22, .payload = {1, 2, LEG_OUT, [19] = 16}},
	    {.size_bytes = 22, .payload = {1, 2, LEG_GOOD, [19] = 1}},
	    {.size_bytes = 22, .payload = {1, 2, LEG_BUILDING, [20] = 1}},
	    {.size_bytes = 22, .payload = {1, 2, LEG_BUILDING, [21] = 3}}, /* replaces two legs */
	    {.size_bytes = 22, .payload = {1, 2, LEG_OUT, [21] = 1}},
	};

	for (size_t i = 0; i < sizeof(invalid) / sizeof(invalid[0]); i++) {
		struct frame_extension extension = invalid[i];
		struct record record = {.type = RECORD_MIRROR};
		struct frame_reader reader;

		extension.type = TYPE_MORE_LEGS;
		frame_begin(&frame);
		frame_put(&frame, &record);
		frame_extension_write(&frame, &extension);
		reader = open_frame();
		assert_int_equal(frame_next(&reader, &record), -EBADMSG);
	}
}

TEST(longest_outage_record_fits_and_stays_text)
{
	struct record sent =
	    {.type = RECORD_OUTAGE,
	     .outage = {.mirror = MIRROR, .rejected = 5, .relayed = 6, .mailed = UINT64_C(1) << 48}};

	for (unsigned leg = 0; leg < LEGS; leg++)
		memset(sent.outage.causes[leg], 'a' + (int)leg, OUTAGE_CAUSE_BYTES - 1);
	memset(sent.outage.re_add_failure, 'r', OUTAGE_HEALING_BYTES - 1);
	memset(sent.outage.spare_failure, '\n', OUTAGE_HEALING_BYTES - 1);
	frame_put(&frame, &sent);
	/* Type 16, optional, 1018 bytes. */
	assert_memory_equal(frame.bytes + FRAME_HEADER_BYTES, "\x03mirrorlogd\x10\0\0\0\xfa\x03", GONE_BYTES);
	struct frame_reader reader = open_frame();
	const struct record received = expect_record(&reader, RECORD_OUTAGE);

	assert_memory_equal(received.outage.causes, sent.outage.causes, sizeof(sent.outage.causes));
	assert_string_equal(received.outage.re_add_failure, sent.outage.re_add_failure);
	assert_int_equal(received.outage.rejected, 5);
	assert_int_equal(received.outage.relayed, 6);
	assert_int_equal(received.outage.mailed, sent.outage.mailed);
	assert_memory_equal(received.outage.spare_failure, "\\x0a\\x0a", 8);
	expect_end(&reader);
}

TEST(latency_record_keeps_only_known_legs)
{
	const struct record sent =
	    {.type = RECORD_LATENCY,
	     .latency = {MIRROR, {2, 4, 8, 1}, 0xf5, 0x16, GENERATION_FIRST_EPOCH, 0x34}};

	frame_put(&frame, &sent);
	/* Type 17, optional, 31 bytes. */
	assert_memory_equal(frame.bytes + FRAME_HEADER_BYTES, "\x03mirrorlogd\x11\0\0\0\x1f\0", GONE_BYTES);
	struct frame_reader reader = open_frame();
	const struct record received = expect_record(&reader, RECORD_LATENCY);

	assert_true(uuid_equal(record_mirror(&received), &sent.latency.mirror));
	assert_memory_equal(received.latency.behind, sent.latency.behind, sizeof(sent.latency.behind));
	assert_int_equal(received.latency.loaded, 5);
	assert_int_equal(received.latency.successors, 6);
	assert_int_equal(received.latency.generation, GENERATION_FIRST_EPOCH);
	assert_int_equal(received.latency.chosen, 4);
	expect_end(&reader);
}

TEST(progress_record_names_hanging_legs)
{
	frame_put(&frame,
		  &(struct record){.type = RECORD_PROGRESS, .draining = {MIRROR, 7, 0xf2, true, false}});
	struct frame_reader reader = open_frame();
	const struct record received = expect_record(&reader, RECORD_PROGRESS);

	assert_int_equal(received.draining.count, 7);
	assert_int_equal(received.draining.hanging, 2);
	assert_true(received.draining.is_stuck);
	assert_false(received.draining.is_well);
	expect_end(&reader);
}

TEST(progress_record_of_release_0_7_reports_no_hang)
{
	const struct frame_extension sent = {.type = 11, .size_bytes = 20, .payload = {[16] = 7}};

	frame_extension_write(&frame, &sent);
	struct frame_reader reader = open_frame();
	const struct record received = expect_record(&reader, RECORD_PROGRESS);

	assert_int_equal(received.draining.count, 7);
	assert_int_equal(received.draining.hanging, 0);
	assert_false(received.draining.is_stuck || received.draining.is_well);
	expect_end(&reader);
}

TEST(latency_record_of_release_0_6_has_no_choice)
{
	const struct frame_extension sent = {.type = 17, .size_bytes = 30, .payload = {[21] = 2, [22] = 1}};

	frame_extension_write(&frame, &sent);
	struct frame_reader reader = open_frame();
	const struct record received = expect_record(&reader, RECORD_LATENCY);

	assert_int_equal(received.latency.successors, 2);
	assert_int_equal(received.latency.chosen, 0);
	expect_end(&reader);
}
