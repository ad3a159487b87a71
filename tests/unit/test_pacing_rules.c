/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Background work happens only while it is needed, and each wait arms the timer itself. In a scenario, other timers would hide that. */
#include "daemon/core/managed/mirror/own_standing.h"
#include "daemon/core/managed/node/internal.h"
#include "daemon/core/managed/metadata/progress.h"
#include "daemon/core/managed/metadata/service.h"
#include "daemon/core/timers.h"
#include "tests/unit/situation.h"

GROUP_TEARDOWN(situation_end);

TEST(search_backs_off_less_while_io_or_another_node_may_wait)
{
	static const struct {
		enum phase phase;
		unsigned facts, pause_s;
	} CASES[] = {{PHASE_FINDING, LACKS_1, 30},
		     {PHASE_FINDING, LACKS_1 | INHERITED, 8},
		     {PHASE_FINDING, LACKS_1 | INHERITED | PEER_LEADS, 8},
		     {PHASE_STOPPED, LACKS_1, 8},
		     {PHASE_ACTIVE, LACKS_1, 30},
		     {PHASE_ACTIVE, LACKS_0 | REBUILDING_1, 8}};

	for (size_t i = 0; i < sizeof(CASES) / sizeof(*CASES); i++) {
		given(CASES[i].phase, CASES[i].facts);
		for (unsigned search = 0; search < 7; search++) {
			pass_s(30);
			assert_true(search_start(here, ""));
			assert_true(search_is_pending(here, 1));
			search_discard(here);
		}
		search_not_after(here, NEVER_NS);
		assert_false(search_start(here, ""));
		assert_int_equal(timer_s(), CASES[i].pause_s);
		search_rescan(here);
		assert_true(search_start(here, ""));
	}
}

static bool searches(enum phase phase, unsigned facts, bool source_fails)
{
	search_hurry(given(phase, facts));
	if (source_fails)
		disks_fail(here, 0, "error");
	assert_false(search_is_pending(here, 0));
	return search_advance(here);
}

TEST(disks_are_searched_only_for_a_reason)
{
	assert_false(searches(PHASE_STOPPED, 0, false));
	assert_true(searches(PHASE_STOPPED, 0, true));
	assert_false(searches(PHASE_ACTIVE, 0, true));
	assert_true(searches(PHASE_ACTIVE, OUT_1, true));
	assert_false(searches(PHASE_ACTIVE, BEHIND | PEER_LEADS, false));
	assert_true(searches(PHASE_STOPPED, BEHIND, false));
}

TEST(search_for_a_misfit_keeps_backing_off)
{
	given(PHASE_ACTIVE, LACKS_1);
	devices[1].in_mirror = false;
	devices[1].traits.read_only = true;
	search_finds(FIRST_LEGS);
	assert_false(search_is_pending(here, 1));
	assert_int_equal(count_effects(EFFECT_LOG), 0);
	assert_int_equal(count_effects(EFFECT_CLOSE), 1);
}

static void watch_metadata_for_a_minute(enum phase phase, unsigned facts)
{
	given(phase, facts);
	for (unsigned second = 0; second < 60; second++) {
		pass_s(1);
		unreadable_advance(here);
	}
}

TEST(own_header_is_read_only_if_others_depend_on_it)
{
	watch_metadata_for_a_minute(PHASE_ACTIVE, PEER_LEADS);
	assert_true(peers_are_awaited(here->peers));
	watch_metadata_for_a_minute(PHASE_ACTIVE, 0);
	assert_false(peers_are_awaited(here->peers));
	watch_metadata_for_a_minute(PHASE_STOPPED, PEER_LEADS);
	assert_false(peers_are_awaited(here->peers));
}

TEST(unreadable_header_is_read_each_second_until_it_is_recovered)
{
	unreadable_advance(given(PHASE_ACTIVE, PEER_DAMAGED));
	assert_true(peers_are_awaited(here->peers));
	assert_false(slot_is_awaited(here->slot));
	assert_int_equal(timer_s(), 1);
	header_is(1, (struct slot_header){.adopted[PEER - 1] = peers_header(here->peers, PEER)->life});
	pass_s(1);
	unreadable_advance(here);
	assert_false(peers_are_awaited(here->peers));
}

TEST(own_bitmaps_are_checked_only_during_a_rebuild)
{
	enum { INTACT, SALVAGED, SALVAGED_AFTER_STOP, END };
	static const uint8_t BLANK[2 * BLOCK_BYTES];

	watch_metadata_for_a_minute(PHASE_ACTIVE, 0);
	assert_int_equal(count_effects(EFFECT_READ), 0);
	watch_metadata_for_a_minute(PHASE_STOPPED, REBUILDING_1);
	assert_int_equal(count_effects(EFFECT_READ), 0);
	for (unsigned result = INTACT; result < END; result++) {
		struct event read = {
		    .io = {.bytes = BLANK, .size = sizeof(BLANK), .salvaged = result != INTACT}};

		watch_metadata_for_a_minute(PHASE_ACTIVE, REBUILDING_1);
		read.token = disks_token(here, FOR_BITMAP_CHECK);
		(void)disk_io_ended(here, &read);
		here->phase = result == SALVAGED_AFTER_STOP ? PHASE_STOPPED : PHASE_ACTIVE;
		unreadable_bitmaps_read(here, &read);
		assert_int_equal(slot_is_awaited(here->slot), result == SALVAGED);
		assert_int_equal(count_logged("is rewritten"), result == SALVAGED);
		unreadable_advance(here);
		assert_int_equal(timer_s(), result == SALVAGED_AFTER_STOP ? 0 : 30);
		unreadable_advance(here);
		assert_int_equal(count_effects(EFFECT_READ), 1);
	}
}

TEST(service_note_is_stored_only_when_it_changes)
{
	given(PHASE_ENTERING, HAS_DEVICES);
	for (unsigned count = 1; count <= 2; count++) {
		uint64_t previous = slot_header(here->slot)->life;

		(void)slot_begin_incarnation(here->slot, here->host);
		service_update(here);
		service_update(here);
		assert_int_equal(count_effects(EFFECT_REMEMBER), count);
		assert_int_equal(here->service->incarnations[2], previous);
	}
	given(PHASE_HOLDING, INHERITED | HAS_DEVICES)->service->state = SERVICE_FROZEN;
	service_update(here);
	assert_true(service_is_frozen(here));
}

/* --- drains --- */

static bool reports_progress(uint32_t completed, uint32_t in_flight, bool is_flowing)
{
	uint32_t before = progress_record(here).count;

	progress_sample(here, here->host->now_ns,
			&(struct io_queue_counters){.requests = completed, .in_flight = in_flight},
			is_flowing);
	return progress_record(here).count != before;
}

TEST(only_a_long_drain_of_a_bounded_queue_is_progress)
{
	given(PHASE_ACTIVE, 0);
	assert_false(reports_progress(0, 10, true));
	progress_advance(here, false);
	assert_int_equal(timer_s(), 0);
	progress_advance(here, true);
	assert_int_equal(timer_s(), 1);
	assert_false(reports_progress(1, 10, true));
	pass_s(1);
	progress_advance(here, true);
	assert_false(reports_progress(1, 10, false));
	assert_true(reports_progress(50, 1, true));

	/* Writes that pass an empty queue have bypassed nothing. */
	assert_true(reports_progress(500, 0, true));
	pass_s(1);
	progress_advance(here, true);
	assert_int_equal(timer_s(), 0);
	assert_true(reports_progress(1000, 10, true));
	assert_false(reports_progress(1500, 10, true));
	here->superblock.generation += GENERATION_EPOCH;
	progress_advance(here, true);
	assert_true(progress_is_credible(here));
}

TEST(report_that_a_new_view_repeats_is_no_progress)
{
	uint64_t first_ns = given(PHASE_ACTIVE, PEER_FOLLOWS)->host->now_ns;

	for (uint32_t i = 1; i <= 3; i++, pass_s(1)) {
		node_reports(PEER, (struct record){.type = RECORD_PROGRESS,
						   .draining = {.mirror = here->id, .count = i % 2}});
		progress_advance(here, false);
		assert_int_equal(progress_since_ns(here, ALL_NODES, 0), first_ns);
	}
}

/* --- reports --- */

static struct core *core_of(const struct context *context)
{
	return (void *)((char *)context->host - offsetof(struct core, host));
}

/* The group receives the next frame, if one is due. */
static bool broadcasts(struct core *core)
{
	struct reporter *reporter = &core->reporter;
	struct frame_reader reader;
	struct record record;

	own_standing_update(LIST_FIRST(&core->mirrors));
	(void)reporter_advance(reporter, &core->host, &core->mirrors, &core->drains, &core->inquiry.record);
	if (!reporter->under_way)
		return false;
	assert_in_range(core->host.frames_sent, 1, 20);
	assert_int_equal(frame_open(&reader, reporter->frame.bytes, bytes_writer_size(&reporter->frame)), 0);
	while (frame_next(&reader, &record) == 1) {
		node_reports(SELF, record);
		record_fini(&record);
	}
	reporter->under_way = false;
	reporter_restart(reporter);
	return true;
}

TEST(marks_wait_for_their_pause_but_delay_no_other_report)
{
	struct core *core = core_of(given(PHASE_ACTIVE, 0));

	(void)slot_begin_incarnation(here->slot, here->host);
	while (broadcasts(core))
		continue;
	slot_mark(here->slot, 5);
	reporter_check(&core->reporter, LIST_FIRST(&core->mirrors));
	assert_false(broadcasts(core));

	core->host.copying.stamp++;
	reporter_restart(&core->reporter);
	reporter_check(&core->reporter, LIST_FIRST(&core->mirrors));
	assert_true(broadcasts(core));
}

TEST(report_is_complete_only_with_a_challenge_that_did_not_fit_at_first)
{
	struct core *core = core_of(given(PHASE_FINDING, 0));
	struct node_report *own = &core->host.replica.nodes[SELF - 1];

	own->complete = false;
	core->host.config.frame_bytes = 1;
	core->host.copying.stamp++;
	here->admission->challenge = 7;
	while (!own->complete)
		assert_true(broadcasts(core));
	assert_int_equal(here->reports->heartbeats[SELF - 1].record.challenge, 7);
}

/* --- the write shortcut --- */

/* Returns the pause that follows. */
static uint64_t route_grows(struct traffic *traffic)
{
	struct region_set added = window_regions((struct window){5, 1});

	traffic_note_write(traffic, 5, false);
	assert_true(traffic_justifies(traffic, &added));
	region_set_fini(&added);
	return traffic->next_ns - here->host->now_ns;
}

TEST(pause_between_swaps_doubles_until_the_route_has_rested)
{
	static const unsigned PAUSES_MS[] = {100, 200, 400, 800, 1600, 3200, 4000, 4000};
	struct traffic traffic = {.context = given(PHASE_ACTIVE, 0)};

	for (size_t i = 0; i < sizeof(PAUSES_MS) / sizeof(*PAUSES_MS); i++) {
		assert_int_equal(route_grows(&traffic), PAUSES_MS[i] * NS_PER_MS);
		here->host->now_ns = traffic.next_ns;
	}
	pass_s(4);
	assert_int_equal(route_grows(&traffic), PAUSES_MS[0] * NS_PER_MS);
	traffic_fini(&traffic);
}

/* Progress makes all other nodes wait longer (LEG-CHANGES 6.4). */
TEST(search_is_progress_only_in_a_ballot_that_it_has_delayed_for_a_limited_time)
{
	static const struct {
		uint64_t taken_ns;
		bool is_in_ballot, counts;
	} CASES[] = {{PACE_MIN_NS - 1, true, false},
		     {PACE_MIN_NS, true, true},
		     {LEG_CHANGE_NS - 1, true, true},
		     {LEG_CHANGE_NS, true, false},
		     {PACE_MIN_NS, false, false}};

	for (size_t i = 0; i < sizeof(CASES) / sizeof(*CASES); i++) {
		given(PHASE_ACTIVE, 0);
		progress_note_ballot(here, CASES[i].is_in_ballot, 0);
		here->host->now_ns += CASES[i].taken_ns;
		progress_note_search(here);
		assert_int_equal(progress_record(here).count, CASES[i].counts);
	}
}
