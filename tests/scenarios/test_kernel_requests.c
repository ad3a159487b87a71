/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Replies to the rare, wrong and repeated requests of the kernel. */
#include <errno.h>

#include "daemon/core/managed/node/internal.h"
#include "tests/scenarios/disk_incidents.h"
#include "tests/scenarios/shared_steps.h"
#include "daemon/core/timers.h"

#define TABLE "8192 clustered-core 128"

struct outcome {
	const struct effect *reply; /* NULL: the request waits */
	const char *logged;
};

/* For any data, unlike ask(). Other effects are not carried out. The result is valid until the node's next event. */
static struct outcome submit(struct small_cluster *cluster, node_id_t node, enum ulog_type type,
			     const void *data, size_t size)
{
	const struct uuid id = label_on_disk(cluster, 0).mirror;
	struct event event = {.type = EVENT_KERNEL,
			      .now_ns = cluster_now_ns(cluster),
			      .kernel = {.type = type,
					 .luid = table_of(cluster, node),
					 .data = data,
					 .data_bytes = (uint32_t)size}};
	struct outcome outcome = {.logged = ""};
	struct effects effects;

	uuid_format(&id, event.kernel.uuid);
	core_step(core_of(cluster, node), &event, &effects);
	for (size_t i = 0; i < effects.count; i++)
		if (effects.items[i].type == EFFECT_REPLY)
			outcome.reply = &effects.items[i];
		else if (effects.items[i].type == EFFECT_LOG)
			outcome.logged = effects.items[i].log.text;
	return outcome;
}

static void assert_reply(struct outcome outcome, int error, const void *data, size_t size)
{
	assert_true(outcome.reply != NULL && outcome.reply->reply.error == error &&
		    outcome.reply->reply.data_bytes == size &&
		    memcmp(outcome.reply->reply.data, data, size) == 0);
}

static void assert_table_refused(struct small_cluster *cluster, node_id_t node, const char *table, int error,
				 const char *why)
{
	struct outcome outcome = submit(cluster, node, ULOG_CTR, table, strlen(table));

	assert_reply(outcome, error, "", 0);
	assert_contains(outcome.logged, why);
}

TEST(a_table_of_another_program_is_refused_with_the_reason)
{
	struct small_cluster *cluster = cluster_active_on(1);

	assert_table_refused(cluster, 2, TABLE, -ENODEV, "no such mirror is active");
	assert_table_refused(cluster, 1, TABLE, -ESTALE, "did not load it");
	assert_table_refused(cluster, 1, "4096 clustered-core 128", -EINVAL, "does not match");
	assert_table_refused(cluster, 1, "8192 clustered-core 256", -EINVAL, "does not match");
	assert_table_refused(cluster, 1, "8192 clustered-disk 8:0 128", -EINVAL, "an external table");
	assert_table_refused(cluster, 1, TABLE " nosync", -EINVAL, "an external table");
	assert_table_refused(cluster, 1, TABLE " block_on_error", -EINVAL, "an external table");
	assert_table_refused(cluster, 1, "8192 clustered-core 100", -EINVAL, "region size");
}

TEST(both_sizes_match_on_a_node_that_sees_a_grow_late)
{
	const struct control_request grow = {.type = CONTROL_GROW, .name = MIRROR, .force = true};
	struct small_cluster *cluster = cluster_active_on(2);

	disks_grow(cluster);
	disk_changes(cluster, 1, 2,
		     (struct disk_change){.lost_bytes = CLUSTER_REGIONS * REGION_BYTES + FIT_TAIL_BYTES});
	assert_int_equal(command(cluster, 1, &grow, NULL), 0);
	pass_ms(cluster, 5000);
	assert_table_refused(cluster, 2, TABLE, -ESTALE, "did not load it");
	assert_table_refused(cluster, 2, "16384 clustered-core 128", -ESTALE, "did not load it");
}

/* Hazard A1: the kernel repeats the request with the room that the reply has left. */
TEST(an_unknown_table_can_only_end_or_reconnect)
{
	struct small_cluster *cluster = cluster_new(true);
	static const uint8_t zeroes[ULOG_REPLY_DATA_MAX];

	for (enum ulog_type type = ULOG_DTR; type < ULOG_TYPE_END; type++) {
		bool ends = type == ULOG_DTR || type == ULOG_PRESUSPEND || type == ULOG_POSTSUSPEND;

		assert_reply(submit(cluster, 1, type, "", 0), ends ? 0 : -ESRCH, zeroes,
			     ulog_reply_room(type));
	}
	activate(cluster, 1);
	assert_false(core_serves(core_of(cluster, 1), "another log"));
}

TEST(replies_describe_the_table)
{
	struct small_cluster *cluster = cluster_active_on(1);
	const uint64_t regions[] = {0, CLUSTER_REGIONS}, no_work[] = {0, 0};
	const char arguments[] = "clustered-core 128 ";

	assert_reply(submit(cluster, 1, ULOG_STATUS_TABLE, "", 0), 0, arguments, sizeof(arguments));
	assert_reply(submit(cluster, 1, ULOG_GET_RESYNC_WORK, "", 0), 0, no_work, sizeof(no_work));
	assert_reply(submit(cluster, 1, ULOG_MARK_REGION, regions, sizeof(regions)), -EINVAL, "", 0);
}

TEST(queries_about_regions_cover_all_nodes)
{
	enum { COPIED = 5, WRITTEN = 20 };
	struct small_cluster *cluster = cluster_that_copies(&(region_t){COPIED}, 1);

	writes(cluster, 1, WRITTEN);
	/* node 2 reads that the slot of node 3 is recovered */
	pass_ms(cluster, POLL_IDLE_NS / NS_PER_MS + 1000);
	for (region_t region = 0; region < CLUSTER_REGIONS; region++) {
		assert_int_equal(ask(cluster, 2, ULOG_IS_CLEAN, region).value,
				 region != COPIED && region != WRITTEN);
		assert_int_equal(ask(cluster, 2, ULOG_IS_REMOTE_RECOVERING, region).value, region == COPIED);
	}
}

TEST(no_region_is_clean_until_all_members_have_reported)
{
	struct small_cluster *cluster = cluster_active_on(1);

	assert_int_equal(ask(cluster, 1, ULOG_IS_CLEAN, 5).value, true);
	node_hangs(cluster, 2);
	node_kill_daemon(cluster, 3);
	assert_int_equal(ask(cluster, 1, ULOG_IS_CLEAN, 5).value, false);
}

static unsigned waiting(struct small_cluster *cluster)
{
	return mirror_requests(LIST_FIRST(&core_of(cluster, 1)->mirrors)).count;
}

/* Hazard B12. */
TEST(only_an_equal_request_is_a_repetition_and_the_queue_has_a_limit)
{
	struct small_cluster *cluster = cluster_active_on(1);
	const uint64_t regions[] = {5, 6, 7};

	node_kill_daemon(cluster, 1);
	searches_wait(cluster, true);
	node_start(cluster, 1, false);
	(void)submit(cluster, 1, ULOG_FLUSH, regions, 16);
	pass_ms(cluster, 15000);
	(void)submit(cluster, 1, ULOG_MARK_REGION, regions, 16);
	(void)submit(cluster, 1, ULOG_FLUSH, regions, 8);
	(void)submit(cluster, 1, ULOG_FLUSH, regions + 1, 16);
	assert_int_equal(waiting(cluster), 4);
	(void)submit(cluster, 1, ULOG_FLUSH, regions, 16);
	assert_int_equal(waiting(cluster), 4);
	core_of(cluster, 1)->host.config.waiting_max = 4;
	assert_false(ask(cluster, 1, ULOG_FLUSH, 9).given);
	assert_int_equal(waiting(cluster), 4);
	table_begins_to_reconnect(cluster, 1);
	assert_int_equal(waiting(cluster), 5);
	searches_wait(cluster, false);
	pass_ms(cluster, 1000);
	assert_true(answer_of(cluster, 1).given);
}

/* NAME:flush is suspended and resumed while the worker of NAME:logged waits. */
TEST(a_write_and_a_change_of_a_table_do_not_displace_each_other)
{
	static const enum ulog_type PAIRS[][2] = {{ULOG_FLUSH, ULOG_POSTSUSPEND},
						  {ULOG_POSTSUSPEND, ULOG_FLUSH},
						  {ULOG_FLUSH, ULOG_RESUME},
						  {ULOG_RESUME, ULOG_FLUSH}};

	for (size_t i = 0; i < sizeof(PAIRS) / sizeof(PAIRS[0]); i++) {
		struct small_cluster *cluster = cluster_active_on(1);

		node_kill_daemon(cluster, 1);
		searches_wait(cluster, true);
		node_start(cluster, 1, false);
		core_of(cluster, 1)->host.config.waiting_max = 1;
		assert_false(ask(cluster, 1, PAIRS[i][0], 9).given);
		assert_false(ask(cluster, 1, PAIRS[i][1], 9).given);
		assert_int_equal(waiting(cluster), 2);
		cluster_free(cluster);
	}
}

static void daemon_restarts_without_disks(struct small_cluster *cluster)
{
	node_kill_daemon(cluster, 1);
	leg_fails(cluster, 0, 1, true);
	leg_fails(cluster, 1, 1, true);
	helper_gets_stuck(cluster);
	node_start(cluster, 1, false);
}

TEST(a_daemon_without_disks_fails_no_write_before_its_stop_is_held_up)
{
	struct small_cluster *cluster = cluster_active_on(1);

	daemon_restarts_without_disks(cluster);
	for (unsigned step = 0; step < 20 && !last_plan_of(cluster, 1).stop; step++)
		pass_ms(cluster, 100);
	assert_true(last_plan_of(cluster, 1).stop);
	assert_false(ask(cluster, 1, ULOG_FLUSH, 5).given);
	pass_ms(cluster, 1000);
	assert_int_equal(answer_of(cluster, 1).error, -EIO);
}

/* The stop of the legs waits for the previous daemon's table helper, and that for these replies. */
TEST(a_daemon_without_disks_lets_a_reload_end_but_no_reconnect)
{
	struct small_cluster *cluster = cluster_active_on(1);

	daemon_restarts_without_disks(cluster);
	pass_ms(cluster, 2000);
	assert_true(last_plan_of(cluster, 1).stop);
	assert_int_equal(table_comes_late(cluster, 1).error, -ESTALE);
	assert_int_equal(ask(cluster, 1, ULOG_FLUSH, 5).error, -EIO);
	table_begins_to_reconnect(cluster, 1);
	assert_false(answer_of(cluster, 1).given);
}

TEST(a_reconnect_of_an_ending_table_waits_until_the_slot_is_read)
{
	struct small_cluster *cluster = cluster_active_on(1);
	uint64_t life = header_on_disk(cluster, 0, 1).life;

	daemon_restarts_without_disks(cluster);
	pass_ms(cluster, 2000);
	assert_int_equal(ask(cluster, 1, ULOG_FLUSH, 5).error, -EIO);
	table_begins_to_reconnect(cluster, 1);
	headers_wait(cluster, 1);
	leg_fails(cluster, 0, 1, false);
	leg_fails(cluster, 1, 1, false);
	pass_ms(cluster, 9000);
	assert_false(answer_of(cluster, 1).given);
	assert_int_equal(header_on_disk(cluster, 0, 1).life, life);
	headers_come(cluster);
	pass_ms(cluster, 1000);
	assert_true(answer_of(cluster, 1).given && header_on_disk(cluster, 0, 1).reconnect_open);
}
