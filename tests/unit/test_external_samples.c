/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The waits that the status of an external table derives from the kernel's I/O statistics. */
#include "tests/unit/lone_core.h"

#include "daemon/core/external/io_samples.h"
#include "daemon/core/timers.h"

GROUP_TEARDOWN(lone_end);

/* For the first table. */
static void take(const struct io_sample *sample)
{
	struct external_sampled first;

	pass_ms(500);
	assert_true(external_list_sampled(lone.core, &first, 1) > 0);
	external_take_sample(lone.core, lone.now_ns, first.table, sample);
}

TEST(tables_may_come_and_go_during_a_round)
{
	struct external_sampled listed[2] = {{.table = 0}};

	lone_begin(NULL);
	activate(1, SYNCED);
	activate(2 | OTHER_LOG, SYNCED);
	load(3, SYNCED);
	assert_int_equal(external_list_sampled(lone.core, listed, 1), 2);
	assert_int_equal(listed[1].table, 0);
	ask(1, ULOG_DTR);
	external_take_sample(lone.core, lone.now_ns, listed[0].table,
			     &(struct io_sample){.mirror = {.open = true, .suspended = true}});
	assert_false(table_status(2)->io_blocked);
}

TEST(a_read_is_excused_only_behind_writes_of_the_mirror_and_while_the_leg_reads)
{
	static const struct row {
		uint32_t queued_writes, leg_reads;
		bool is_outage;
	} rows[] = {{1000, 10, false}, {1000, 0, true}, {0, 10, true}};

	for (const struct row *row = rows; row < END_OF(rows); row++) {
		lone_begin(NULL);
		activate(1, SYNCED);
		for (uint32_t i = 0; i < 30; i++)
			take(&(struct io_sample){.mirror.queues = {[IO_READS] = {1, 0, 0},
								   [IO_WRITES] = {row->queued_writes, 10 * i,
										  500 * i}},
						 .legs[0].queues = {[IO_READS] = {1, row->leg_reads * i,
										  50 * row->leg_reads * i},
								    [IO_WRITES] = {1, 10 * i, 500 * i}}});
		assert_int_equal(table_status(1)->io_wait_ns >= IO_OUTAGE_NS, row->is_outage);
	}
}

static void expect_blocked(const char *phase, bool is_blocked)
{
	take(&(struct io_sample){.mirror.open = true});
	assert_string_equal(table_status(1)->state, phase);
	assert_int_equal(table_status(1)->io_blocked, is_blocked);
}

TEST(io_is_blocked_throughout_a_suspend_that_the_kernel_does_not_show_yet)
{
	lone_begin(NULL);
	activate(1, UNSYNCED);
	expect_blocked("resumed", false);
	ask(1, ULOG_PRESUSPEND);
	expect_blocked("suspending", true);
	hold(IO(CLOSE));
	ask(1, ULOG_POSTSUSPEND);
	expect_blocked("suspended", true);
	hold(0);
	expect_blocked("suspended", false);
}

TEST(only_the_successor_of_a_table_inherits_its_wait)
{
	static const struct row {
		unsigned table, minor, held;
		bool resumes, inherits;
	} rows[] = {
	    {2, 1, 0, true, true},
	    {2, 2, 0, true, false},
	    {2, 1, LISTINGS, true, true},
	    {2, 1, 0, false, false},
	    {2 | OTHER_LOG, 2, LISTINGS, true, false},
	};

	for (const struct row *row = rows; row < END_OF(rows); row++) {
		lone_begin(NULL);
		activate(1, SYNCED);
		for (unsigned i = 0; i < 3; i++)
			take(&(struct io_sample){.mirror.queues[IO_WRITES].in_flight = 1});
		ask(1, ULOG_POSTSUSPEND);
		construct(row->table, SYNCED);
		list_target(row->table, SYNCED, row->minor);
		hold(row->held);
		if (row->resumes)
			ask(row->table, ULOG_RESUME);
		ask(1, ULOG_DTR);
		hold(0);
		assert_int_equal(table_status(2)->io_wait_ns, row->inherits ? CORE_NS_PER_S : 0);
	}
}

TEST(a_wait_that_ends_between_two_tables_is_not_inherited)
{
	lone_begin(NULL);
	activate(1, SYNCED);
	for (unsigned i = 0; i < 3; i++)
		take(&(struct io_sample){.mirror.queues[IO_WRITES].in_flight = 1});
	ask(1, ULOG_POSTSUSPEND);
	construct(2, SYNCED);
	list_target(2, SYNCED, 1);
	hold(LISTINGS);
	ask(2, ULOG_RESUME);
	ask(1, ULOG_DTR);
	take(&(struct io_sample){.mirror.open = true});
	assert_int_equal(external_list_sampled(lone.core, NULL, 0), 0);
	hold(0);
	assert_int_equal(table_status(2)->io_wait_ns, 0);
}

TEST(only_a_failed_table_passes_a_wait_through_its_suspend)
{
	const struct io_sample busy = {.mirror.queues[IO_WRITES].in_flight = 1};

	for (unsigned is_failed = 0; is_failed < 2; is_failed++) {
		lone_begin(NULL);
		activate(1, SYNCED);
		if (is_failed)
			post((struct event){.type = EVENT_DISTRUST});
		for (unsigned i = 0; i < 30; i++)
			take(&busy);
		ask(1, ULOG_PRESUSPEND);
		ask(1, ULOG_POSTSUSPEND);
		ask(1, ULOG_RESUME);
		take(&busy);
		assert_int_equal(table_status(1)->io_wait_ns,
				 is_failed ? 15 * CORE_NS_PER_S : CORE_NS_PER_S / 2);
	}
}

TEST(a_wait_is_kept_while_a_copy_delays_presuspend)
{
	for (unsigned runs_on = 0; runs_on < 2; runs_on++) {
		lone_begin(NULL);
		activate(1, UNSYNCED);
		assert_int_equal(ask(1, ULOG_GET_RESYNC_WORK), 1);
		post((struct event){.type = EVENT_DISTRUST});
		for (unsigned i = 0; i < 30; i++)
			take(&(struct io_sample){.mirror.queues[IO_WRITES].in_flight = i < 20});
		if (runs_on)
			ask(1, ULOG_GET_RESYNC_WORK);
		ask(1, ULOG_PRESUSPEND);
		take(&(struct io_sample){.mirror.open = true});
		assert_int_equal(table_status(1)->io_wait_ns, runs_on ? 0 : 15 * CORE_NS_PER_S);
	}
}

TEST(an_outage_stays_visible_while_a_copy_delays_presuspend)
{
	for (unsigned has_error = 0; has_error < 2; has_error++) {
		lone_begin(NULL);
		activate(1, UNSYNCED);
		assert_int_equal(ask(1, ULOG_GET_RESYNC_WORK), 1);
		for (unsigned i = 0; i < 30; i++)
			take(&(struct io_sample){.mirror = {.open = true, .queues[IO_WRITES].in_flight = 1}});
		lone.has_write_error = has_error;
		take(&(struct io_sample){.mirror.open = true});
		assert_int_equal(table_status(1)->io_wait_ns, has_error ? 15 * CORE_NS_PER_S : 0);
	}
}

TEST(a_suspend_revives_no_wait_that_has_ended_without_an_error)
{
	lone_begin(NULL);
	activate(1, UNSYNCED);
	assert_int_equal(ask(1, ULOG_GET_RESYNC_WORK), 1);
	for (unsigned i = 0; i < 30; i++)
		take(&(struct io_sample){.mirror.queues[IO_WRITES].in_flight = i < 20});
	ask(1, ULOG_PRESUSPEND);
	take(&(struct io_sample){.mirror.open = true});
	assert_int_equal(table_status(1)->io_wait_ns, 0);
}

TEST(an_unseen_suspend_has_blocked_nobody_before_the_last_open)
{
	lone_begin(NULL);
	activate(1, SYNCED);
	post((struct event){.type = EVENT_DISTRUST});
	for (unsigned i = 0; i < 30; i++)
		take(&(struct io_sample){.mirror.open = i != 26});
	ask(1, ULOG_POSTSUSPEND);
	take(&(struct io_sample){.mirror = {.open = true, .suspended = true}});
	assert_int_equal(table_status(1)->io_wait_ns, 3 * CORE_NS_PER_S / 2);
}

static void failed_table_holds_a_write(void)
{
	lone_begin(NULL);
	activate(1, SYNCED);
	post((struct event){.type = EVENT_DISTRUST});
	for (unsigned i = 0; i < 30; i++)
		take(&(struct io_sample){.mirror.queues[IO_WRITES].in_flight = 1});
}

/* The statistics count it as completed, and as a new one. */
static const struct io_sample REQUEUED = {.mirror.queues[IO_WRITES] = {1, 1, 15000}};

TEST(a_requeued_write_keeps_its_wait_if_presuspend_was_lost)
{
	failed_table_holds_a_write();
	ask(1, ULOG_POSTSUSPEND);
	ask(1, ULOG_RESUME);
	take(&REQUEUED);
	assert_int_equal(table_status(1)->io_wait_ns, 15 * CORE_NS_PER_S);
}

TEST(a_requeued_write_keeps_its_wait_through_a_second_suspend_before_the_next_sample)
{
	failed_table_holds_a_write();
	ask(1, ULOG_PRESUSPEND);
	ask(1, ULOG_POSTSUSPEND);
	construct(2, SYNCED);
	list_target(2, SYNCED, 1);
	ask(2, ULOG_RESUME);
	ask(1, ULOG_DTR);
	ask(2, ULOG_PRESUSPEND);
	ask(2, ULOG_POSTSUSPEND);
	ask(2, ULOG_RESUME);
	take(&REQUEUED);
	assert_int_equal(table_status(2)->io_wait_ns, 15 * CORE_NS_PER_S);
}
