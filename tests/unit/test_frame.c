/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "tests/unit/unit.h"

#include <errno.h>

#include "protocol/cluster/frame.h"

#define HEAD_BYTES 8

static struct uuid uuid_of(uint8_t byte)
{
	struct uuid uuid;

	memset(uuid.bytes, byte, sizeof(uuid.bytes));
	return uuid;
}

/* --- a frame that is sent and received --- */

static struct bytes_writer sent;
static struct frame_reader received;

static int begin(void **state)
{
	(void)state;
	bytes_writer_init(&sent);
	frame_begin(&sent);
	return 0;
}

static int end(void **state)
{
	(void)state;
	bytes_writer_fini(&sent);
	return 0;
}

static void receive(void)
{
	assert_int_equal(frame_open(&received, sent.bytes, sent.size), 0);
}

static struct record next_record(enum record_type type)
{
	struct record record;

	assert_int_equal(frame_next(&received, &record), 1);
	assert_int_equal(record.type, type);
	return record;
}

static void assert_end_of_frame(void)
{
	struct record record;

	assert_int_equal(frame_next(&received, &record), 0);
	assert_int_equal(frame_next(&received, &record), 0);
}

/* A frame of one record, whose bytes after the type are given. */
static int receive_bytes(enum record_type type, const void *bytes, size_t size)
{
	struct record record;

	frame_begin(&sent);
	bytes_write_u8(&sent, (uint8_t)type);
	bytes_write_span(&sent, bytes, size);
	receive();
	int result = frame_next(&received, &record);
	if (result > 0)
		record_fini(&record);
	else
		assert_int_equal(frame_next(&received, &record), result); /* and so for good */
	return result;
}

/* --- records --- */

/* A node begins to use a mirror, copies there, and has said everything. */
static void test_node_says_everything(void **state)
{
	(void)state;
	struct record node = {.type = RECORD_NODE, .node = {.machine = 5, .boot = 6}};
	struct record mirror =
	    {.type = RECORD_MIRROR,
	     .mirror = {
		 .mirror = uuid_of(0xaa),
		 .life = 7,
		 .regions = LOG_REGIONS_MAX,
		 .generation = UINT64_MAX,
		 .lock = {.first = 10, .count = 2},
		 .wanted = {.first = 20, .count = 3},
		 .request = {.wanted = true, .leg = 1, .state = LEG_OUT, .disk = uuid_of(0x11)},
		 .role = MEMBER_CAN_LEAD,
		 .stamp = 8,
	     }};
	struct record copying = {.type = RECORD_COPYING,
				 .copying = {.stamp = 1, .paused = true, .rate_bytes = 9}};
	struct record complete = {.type = RECORD_COMPLETE,
				  .complete = {.members = {1, 2, UINT32_MAX}, .count = 3}};

	frame_put(&sent, &node);
	frame_put(&sent, &mirror);
	frame_put(&sent, &copying);
	frame_put(&sent, &complete);
	receive();

	struct record record = next_record(RECORD_NODE);
	assert_true(record.node.machine == 5 && record.node.boot == 6);

	record = next_record(RECORD_MIRROR);
	assert_true(uuid_equal(&record.mirror.mirror, &mirror.mirror.mirror));
	assert_true(record.mirror.life == 7);
	assert_true(record.mirror.regions == LOG_REGIONS_MAX);
	assert_true(record.mirror.generation == UINT64_MAX);
	assert_true(record.mirror.lock.first == 10 && record.mirror.lock.count == 2);
	assert_true(record.mirror.wanted.first == 20 && record.mirror.wanted.count == 3);
	assert_true(record.mirror.request.wanted && record.mirror.request.leg == 1);
	assert_int_equal(record.mirror.request.state, LEG_OUT);
	assert_true(uuid_equal(&record.mirror.request.disk, &mirror.mirror.request.disk));
	assert_int_equal(record.mirror.role, MEMBER_CAN_LEAD);
	assert_true(record.mirror.stamp == 8);

	record = next_record(RECORD_COPYING);
	assert_true(record.copying.stamp == 1 && record.copying.paused && record.copying.rate_bytes == 9);

	record = next_record(RECORD_COMPLETE);
	assert_int_equal(record.complete.count, 3);
	assert_memory_equal(record.complete.members, complete.complete.members, 3 * sizeof(uint32_t));
	assert_end_of_frame();
}

static void test_node_is_dead_and_mirror_gone(void **state)
{
	(void)state;
	struct record dead = {.type = RECORD_DEAD, .dead = {.node = 2, .boot = 77}};
	struct record gone = {.type = RECORD_GONE, .gone = uuid_of(0xbb)};

	frame_put(&sent, &dead);
	frame_put(&sent, &gone);
	receive();
	struct record record = next_record(RECORD_DEAD);
	assert_true(record.dead.node == 2 && record.dead.boot == 77);
	record = next_record(RECORD_GONE);
	assert_true(uuid_equal(&record.gone, &gone.gone));
	assert_end_of_frame();
}

static void test_marks_and_dirt(void **state)
{
	(void)state;
	static const enum record_type types[] = {RECORD_MARKS, RECORD_RESYNC};

	for (size_t i = 0; i < 2; i++) {
		struct record said = {.type = types[i], .regions = {.mirror = uuid_of(0xaa)}};
		region_set_add(&said.regions.added, 0);
		region_set_add_range(&said.regions.added, 1000, 900000);
		region_set_add(&said.regions.removed, (region_t)LOG_REGIONS_MAX - 1);
		frame_begin(&sent);
		frame_put(&sent, &said);
		receive();
		struct record record = next_record(types[i]);
		assert_true(uuid_equal(&record.regions.mirror, &said.regions.mirror));
		assert_true(region_set_equal(&record.regions.added, &said.regions.added));
		assert_true(region_set_equal(&record.regions.removed, &said.regions.removed));
		assert_end_of_frame();
		record_fini(&record);
		record_fini(&said);
	}
}

/* Equal records have equal bytes, whatever is in the fields that mean nothing. */
static void test_equal_records_have_equal_bytes(void **state)
{
	(void)state;
	struct record record = {.type = RECORD_MIRROR, .mirror = {.mirror = uuid_of(1)}}, same = record;
	struct bytes_writer other;

	same.mirror.lock.first = 5;
	same.mirror.request = (struct leg_change){.wanted = false,
						  .leg = 1,
						  .state = LEG_OUT,
						  .disk = uuid_of(2)};
	frame_put(&sent, &record);
	bytes_writer_init(&other);
	frame_begin(&other);
	frame_put(&other, &same);
	assert_int_equal(sent.size, other.size);
	assert_memory_equal(sent.bytes, other.bytes, sent.size);
	bytes_writer_fini(&other);
}

/* --- what is refused --- */

static void test_frames_of_others(void **state)
{
	(void)state;
	struct record node = {.type = RECORD_NODE};

	frame_put(&sent, &node);
	for (size_t size = 0; size < HEAD_BYTES; size++)
		assert_int_equal(frame_open(&received, sent.bytes, size), -EBADMSG);
	assert_int_equal(frame_open(&received, sent.bytes, HEAD_BYTES), 0); /* no record: nothing said */
	assert_end_of_frame();
	sent.bytes[4] = FRAME_VERSION + 1;
	assert_int_equal(frame_open(&received, sent.bytes, sent.size), -EPROTONOSUPPORT);
	sent.bytes[0] ^= 1;
	assert_int_equal(frame_open(&received, sent.bytes, sent.size), -EBADMSG);
}

static void test_largest_frame(void **state)
{
	(void)state;
	bytes_write_zeroes(&sent, FRAME_BYTES_MAX - HEAD_BYTES);
	assert_int_equal(frame_open(&received, sent.bytes, sent.size), 0);
	bytes_write_u8(&sent, 0);
	assert_int_equal(frame_open(&received, sent.bytes, sent.size), -EBADMSG);
}

/* A frame that was cut anywhere within its last record. */
static void test_cut_frames(void **state)
{
	(void)state;
	struct record records[] = {
	    {.type = RECORD_NODE},    {.type = RECORD_MIRROR, .mirror = {.lock = {.count = 1}}},
	    {.type = RECORD_GONE},    {.type = RECORD_MARKS},
	    {.type = RECORD_RESYNC},  {.type = RECORD_DEAD, .dead = {.node = 1}},
	    {.type = RECORD_COPYING}, {.type = RECORD_COMPLETE, .complete = {.members = {1, 2}, .count = 2}},
	};

	region_set_add(&records[3].regions.added, 300);
	region_set_add_range(&records[4].regions.removed, 5, 500000);
	for (size_t i = 0; i < sizeof(records) / sizeof(records[0]); i++) {
		struct record record;
		frame_begin(&sent);
		frame_put(&sent, &records[i]);
		for (size_t size = HEAD_BYTES + 1; size < sent.size; size++) {
			assert_int_equal(frame_open(&received, sent.bytes, size), 0);
			assert_int_equal(frame_next(&received, &record), -EBADMSG);
		}
		receive();
		record = next_record(records[i].type);
		record_fini(&record);
		record_fini(&records[i]);
	}
}

static void test_fields_out_of_range(void **state)
{
	(void)state;
	struct record mirror = {.type = RECORD_MIRROR};
	uint8_t bytes[128];
	static const struct {
		size_t offset;
		uint64_t value;
	} bad[] = {
	    {24, LOG_REGIONS_MAX + 1},		  /* regions */
	    {40, 1},				  /* lock: empty, but begins somewhere */
	    {48, UINT64_C(1) << 32 | UINT32_MAX}, /* wanted: ends beyond LOG_REGIONS_MAX */
	    {56, 2},				  /* wish: wanted */
	    {56, 1 | LEGS_MIN << 8},		  /* wish: leg */
	    {56, 1 | LEG_STATES_END << 16},	  /* wish: state */
	    {56, UINT64_C(1) << 8},		  /* wish: a leg, but no change wanted */
	    {56, UINT64_C(1) << 16},		  /* wish: a state, but no change wanted */
	    {59, 1},				  /* wish: a disk, but no change wanted */
	    {75, MEMBER_ROLES_END},		  /* role */
	};

	frame_put(&sent, &mirror);
	size_t size = sent.size - HEAD_BYTES - 1;
	assert_in_range(size, 1, sizeof(bytes) - 8);
	memset(bytes, 0, sizeof(bytes));
	assert_int_equal(receive_bytes(RECORD_MIRROR, bytes, size), 1);
	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
		memset(bytes, 0, sizeof(bytes));
		bytes_put_u64(bytes + bad[i].offset, bad[i].value);
		assert_int_equal(receive_bytes(RECORD_MIRROR, bytes, size), -EBADMSG);
	}

	memset(bytes, 0, sizeof(bytes));
	assert_int_equal(receive_bytes(RECORD_DEAD, bytes, 12), -EBADMSG); /* no node */
	bytes[8] = 2;
	assert_int_equal(receive_bytes(RECORD_COPYING, bytes, 17), -EBADMSG); /* paused */
	assert_int_equal(receive_bytes(0, bytes, 17), -EBADMSG);
	assert_int_equal(receive_bytes(RECORD_END, bytes, 17), -EBADMSG);
}

static void test_members_out_of_order(void **state)
{
	(void)state;
	uint8_t bytes[1 + 4 * (SLOTS_MAX + 1)] = {2, 1, 0, 0, 0, 2, 0, 0, 0};

	assert_int_equal(receive_bytes(RECORD_COMPLETE, bytes, 9), 1);
	bytes[5] = 1;
	assert_int_equal(receive_bytes(RECORD_COMPLETE, bytes, 9), -EBADMSG);
	bytes[1] = 0;
	assert_int_equal(receive_bytes(RECORD_COMPLETE, bytes, 9), -EBADMSG);
	for (unsigned i = 0; i <= SLOTS_MAX; i++)
		bytes_put_u32(bytes + 1 + 4 * i, i + 1);
	bytes[0] = SLOTS_MAX;
	assert_int_equal(receive_bytes(RECORD_COMPLETE, bytes, 1 + 4 * SLOTS_MAX), 1);
	bytes[0] = SLOTS_MAX + 1;
	assert_int_equal(receive_bytes(RECORD_COMPLETE, bytes, sizeof(bytes)), -EBADMSG);
}

/* --- hostile senders --- */

/* The most regions that a frame can hold: each record names all regions that a mirror can have. The audit
 * of the first version found 97 s for such a frame. */
static void test_frame_of_most_regions(void **state)
{
	(void)state;
	struct record said = {.type = RECORD_MARKS}, record;
	size_t record_bytes, count = 0;

	region_set_add_range(&said.regions.added, 0, LOG_REGIONS_MAX);
	frame_put(&sent, &said);
	record_bytes = sent.size - HEAD_BYTES;
	assert_true(record_bytes > FRAME_BYTES_MAX / 10);
	while (sent.size + record_bytes <= FRAME_BYTES_MAX)
		frame_put(&sent, &said);
	receive();
	for (; frame_next(&received, &record) > 0; count++)
		record_fini(&record);
	assert_in_range(count, 1, 9);
	record_fini(&said);
}

static void test_names(void **state)
{
	(void)state;
	assert_string_equal(record_name(RECORD_NODE), "NODE");
	assert_string_equal(record_name(RECORD_COMPLETE), "COMPLETE");
	assert_string_equal(record_name(RECORD_END), "unknown");
}

static void test_node_record_of_release_0_6(void **state)
{
	const struct node_record record = {.horizon.generation = 7, .name = {6, true, 5}};
	const size_t name_bytes = 9;
	uint8_t bytes[SECTOR_BYTES];
	struct bytes_writer writer;
	struct bytes_reader reader;
	struct node_record read;

	(void)state;
	bytes_writer_init_borrowed(&writer, bytes, sizeof(bytes));
	write_node_record(&writer, &record);
	for (size_t cut = 0; cut <= name_bytes; cut += name_bytes) {
		bytes_reader_init(&reader, bytes, writer.size - cut);
		read_node_record(&reader, &read);
		assert_false(reader.failed);
		assert_int_equal(read.horizon.generation, 7);
		assert_int_equal(read.name.hash, cut == 0 ? 6 : NAME_UNRECORDED);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(test_node_says_everything, begin, end),
	    cmocka_unit_test_setup_teardown(test_node_is_dead_and_mirror_gone, begin, end),
	    cmocka_unit_test_setup_teardown(test_marks_and_dirt, begin, end),
	    cmocka_unit_test_setup_teardown(test_equal_records_have_equal_bytes, begin, end),
	    cmocka_unit_test_setup_teardown(test_frames_of_others, begin, end),
	    cmocka_unit_test_setup_teardown(test_largest_frame, begin, end),
	    cmocka_unit_test_setup_teardown(test_cut_frames, begin, end),
	    cmocka_unit_test_setup_teardown(test_fields_out_of_range, begin, end),
	    cmocka_unit_test_setup_teardown(test_members_out_of_order, begin, end),
	    cmocka_unit_test_setup_teardown(test_frame_of_most_regions, begin, end),
	    cmocka_unit_test(test_names),
	    cmocka_unit_test(test_node_record_of_release_0_6),
	};

	return cmocka_run_group_tests_name("frame", tests, NULL, NULL);
}
