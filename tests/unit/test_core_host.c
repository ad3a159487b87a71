/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a managed core does apart from its mirrors: verdicts of death, probes, drains, stores, and events that find no mirror. */
#include "tests/unit/runner.h"

#include <errno.h>

#include "daemon/core/managed/node/internal.h"
#include "daemon/core/managed/node/probes.h"
#include "daemon/core/managed/node/records.h"
#include "daemon/core/managed/status.h"
#include "protocol/cluster/frame_extension.h"

enum { SELF = 1, MEMBER, ABSENT };

#define BOOT 7 /* that MEMBER has reported */

static struct core *core;
static struct host *host;

static struct effects step(struct event event)
{
	struct effects effects;

	event.now_ns = host->now_ns;
	core_step(core, &event, &effects);
	return effects;
}

/* Counts those of that type, and forgets all. */
static unsigned take_effects(enum effect_type type)
{
	unsigned count = 0;

	for (size_t i = 0; i < host->effects.count; i++)
		count += host->effects.items[i].type == type;
	effects_clear(&host->effects);
	return count;
}

static int begin(void **state)
{
	const node_id_t members[] = {SELF, MEMBER};

	(void)state;
	core = core_new(&(struct core_config){.node = SELF, .boot = 1, .fence_program = "/sbin/fence"});
	host = &core->host;
	host->now_ns = CORE_NS_PER_S;
	(void)step((struct event){.type = EVENT_STANDING});
	(void)step((struct event){.type = EVENT_VIEW, .view = {members, 2, true}});
	replica_apply(&host->replica, MEMBER, &(struct record){.type = RECORD_NODE, .node.boot = BOOT});
	return 0;
}

static int end(void **state)
{
	(void)state;
	core_free(core);
	return 0;
}

TEST_SETUP(begin);
TEST_TEARDOWN(end);

TEST(only_a_verdict_that_was_asked_for_counts)
{
	struct fence_watch *watch;

	host_take_verdict(host, ABSENT, BOOT);
	watch = host_suspect(host, ABSENT, 0, BOOT);
	host_take_verdict(host, ABSENT, BOOT);
	assert_int_equal(watch->state, WATCH_SUSPECTED);
	host_watch(host, watch, 0);
	host_take_verdict(host, ABSENT, BOOT);
	assert_int_equal(watch->state, WATCH_ANSWERED);
}

TEST(only_a_watch_that_awaits_its_verdict_is_cancelled)
{
	struct fence_watch *watch = host_suspect(host, ABSENT, 0, BOOT);

	host_unwatch(host, watch);
	assert_int_equal(take_effects(EFFECT_FENCE_UNWATCH), 0);
	for (unsigned is_answered = 0; is_answered <= 1; is_answered++) {
		host_watch(host, watch, 0);
		if (is_answered)
			host_take_verdict(host, ABSENT, BOOT);
		host_unwatch(host, watch);
		assert_int_equal(take_effects(EFFECT_FENCE_UNWATCH), !is_answered);
		assert_int_equal(watch->state, WATCH_SUSPECTED);
	}
}

TEST(a_boot_that_reports_is_never_declared_dead)
{
	(void)host_suspect(host, MEMBER, 0, BOOT);
	host_set_dead(host, MEMBER, BOOT);
	assert_false(host_confirm_dead(host, MEMBER, false));
	assert_int_equal(host_watch_state(host, MEMBER, BOOT), WATCH_SUSPECTED);
}

TEST(the_oldest_watch_makes_room)
{
	for (uint64_t boot = 1; boot <= FENCE_WATCHES_MAX + 1; boot++)
		host_watch(host, host_suspect(host, ABSENT, 0, boot), 0);
	assert_int_equal(take_effects(EFFECT_FENCE_UNWATCH), 1);
	assert_int_equal(host->watch_count, FENCE_WATCHES_MAX);
	for (uint64_t boot = 1; boot <= FENCE_WATCHES_MAX + 1; boot++)
		assert_int_equal(host_watch_state(host, ABSENT, boot),
				 boot == 1 ? WATCH_SUSPECTED : WATCH_ASKED);
}

TEST(a_probe_ends_with_its_own_answer)
{
	const struct probe_state *probe = &host->probes[ABSENT - 1];

	probes_start(host, MEMBER);
	probes_answer(host, ABSENT, 0);
	probes_start(host, ABSENT);
	probes_answer(host, ABSENT, probe->serial + 1);
	assert_false(probe->idle);
	probes_answer(host, ABSENT, probe->serial);
	assert_true(probe->idle);
	probes_start(host, ABSENT);
	assert_int_equal(take_effects(EFFECT_FENCE_WATCH), 1);
}

TEST(nodes_without_a_slot_leave_no_trace)
{
	const node_id_t nodes[] = {NODE_NONE, SLOTS_MAX + 1, INT32_MAX};
	static struct host before;

	memcpy(&before, host, sizeof(before));
	for (size_t i = 0; i < sizeof(nodes) / sizeof(nodes[0]); i++) {
		core_recall_modes(core, nodes[i], fencing_bit(FENCING_NONE));
		probes_confirm(host, nodes[i]);
		assert_false(probes_is_pending(host, nodes[i]));
	}
	assert_memory_equal(host, &before, sizeof(before));
}

TEST(options_and_recalled_modes_take_effect)
{
	assert_string_equal(core_options(core).values.fence_program, "/sbin/fence");
	assert_int_equal(host_with_other_mode(host, ALL_NODES), 0);
	core_recall_modes(core, ABSENT, fencing_bit(FENCING_NONE));
	assert_int_equal(host_with_other_mode(host, ALL_NODES), node_bit(ABSENT));
	for (enum fencing mode = 0; mode < FENCING_MODES; mode++) {
		struct core *lone = core_new(&(struct core_config){.node = SELF,
								   .alone = true,
								   .fencing = mode});

		assert_int_equal(core_options(lone).fencing,
				 fencing_bit(mode == FENCING_ASSUME ? mode : FENCING_NONE));
		core_free(lone);
	}
}

TEST(results_for_a_mirror_that_has_ended_are_ignored)
{
	const struct event events[] = {{.type = EVENT_TABLES},
				       {.type = EVENT_HEALED},
				       {.type = EVENT_COMMAND_ENDED, .token = 1},
				       {.type = EVENT_IDLE_CHECKED},
				       {.type = EVENT_FOUND},
				       {.type = EVENT_HEALTH, .health.name = "data"}};

	for (size_t i = 0; i < sizeof(events) / sizeof(events[0]); i++) {
		core_inspect_devices(core, &events[i], NULL);
		assert_int_equal(step(events[i]).count, 0);
	}
}

/* Returns what was logged. */
static const char *deliver(node_id_t sender, const struct bytes_writer *frame, size_t missing_bytes)
{
	struct effects effects = step((struct event){.type = EVENT_DELIVER,
						     .deliver = {sender, frame->bytes,
								 frame->size - missing_bytes}});

	return effects.count > 0 && effects.items[0].type == EFFECT_LOG ? effects.items[0].log.text : "";
}

TEST(frames_that_cannot_be_read_are_logged)
{
	struct bytes_writer frame;

	bytes_writer_init(&frame);
	frame_begin(&frame);
	frame_put(&frame, &(struct record){.type = RECORD_COPYING, .copying = {.stamp = 1, .paused = true}});
	assert_string_equal(deliver(SLOTS_MAX + 1, &frame, 0), "");
	assert_non_null(strstr(deliver(MEMBER, &frame, 1), "malformed"));
	frame.bytes[0]++;
	assert_non_null(strstr(deliver(MEMBER, &frame, 0), "was refused"));
	assert_false(host->copying.paused);

	frame_begin(&frame);
	frame_extension_write(&frame,
			      &(struct frame_extension){.type = 0x7fff, .flags = FRAME_EXTENSION_REQUIRED});
	assert_string_equal(deliver(ABSENT, &frame, 0), "");
	assert_non_null(strstr(deliver(MEMBER, &frame, 0), "node 2 requires a newer release"));
	assert_string_equal(deliver(MEMBER, &frame, 0), "");
	bytes_writer_fini(&frame);
}

static void member_drains(uint8_t mirror, uint64_t drain)
{
	const struct uuid id = {{mirror}};

	replica_apply(&host->replica, MEMBER, &(struct record){.type = RECORD_MIRROR, .mirror.mirror = id});
	replica_apply(&host->replica, MEMBER,
		      &(struct record){.type = RECORD_RESERVATION,
				       .reservation = {.mirror = id, .request = 1, .drain = drain}});
	(void)step((struct event){.type = EVENT_TIMER});
}

TEST(each_drain_of_each_mirror_gets_its_own_check)
{
	for (unsigned i = 0; i < 4; i++) {
		member_drains(1 + i % 2, 1 + i / 2);
		assert_int_equal(take_effects(EFFECT_CHECK_IDLE), 1);
	}
	assert_null(replica_drain_holder(&host->replica,
					 &(struct record_drained){.mirror = {{3}}, .drain = 2}));
}

TEST(a_drain_fails_no_queued_io_without_a_hang_timeout)
{
	member_drains(1, 1);
	for (unsigned has_timeout = 0; has_timeout <= 1; has_timeout++) {
		host->config.hang_timeout_ns = has_timeout ? CORE_NS_PER_S : NEVER_NS;
		(void)step((struct event){.type = EVENT_IDLE_CHECKED,
					  .token = core->drains.last_token,
					  .idle = {.has_io = true, .disk.major = 253}});
		host->now_ns = core_deadline_ns(core);
		(void)step((struct event){.type = EVENT_TIMER});
		if (has_timeout)
			assert_string_equal(host->effects.items[0].queued.name,
					    "01000000-0000-0000-0000-000000000000");
		assert_int_equal(take_effects(EFFECT_FAIL_QUEUED), has_timeout);
	}
}

TEST(failed_stores_are_reported_and_each_is_retried_in_its_time)
{
	(void)records_change(host, records_open(host, &(struct uuid){{1}}));
	(void)records_change(host, records_open(host, &(struct uuid){{2}}));
	(void)step((struct event){.type = EVENT_TIMER});
	assert_false(records_any_is_unwritable(host, host->now_ns));
	for (uint64_t token = 1; token <= 2; token++, host->now_ns += NS_PER_MS)
		(void)step((struct event){.type = EVENT_STORED, .token = token, .store_error = -EIO});
	assert_true(records_any_is_unwritable(host, host->now_ns));
	for (unsigned i = 0; i < 2; i++) {
		host->now_ns = core_deadline_ns(core);
		(void)step((struct event){.type = EVENT_TIMER});
		assert_int_equal(take_effects(EFFECT_STORE), 1);
	}
}

TEST(what_does_not_fit_into_a_frame_goes_into_the_next)
{
	unsigned total = 0;

	host->config.frame_bytes = 1;
	for (uint8_t i = 1; i <= 3; i++) {
		(void)records_open(host, &(struct uuid){{i}});
		host_set_dead(host, ABSENT, i);
		member_drains(i, 1);
		(void)step((struct event){.type = EVENT_IDLE_CHECKED, .token = core->drains.last_token});
	}
	records_send_again(host);
	for (unsigned frames = 0; frames < 20 && core->reporter.under_way; frames++) {
		const struct bytes_writer *frame = &core->reporter.frame;
		struct frame_reader reader;
		struct record record;
		unsigned count = 0;

		assert_int_equal(frame_open(&reader, frame->bytes, frame->size), 0);
		while (frame_next(&reader, &record) == 1)
			count += record.type == RECORD_REMEMBERED || record.type == RECORD_DEAD ||
				 record.type == RECORD_DRAINED;
		assert_in_range(count, 0, 1);
		total += count;
		(void)deliver(SELF, frame, 0);
	}
	assert_int_equal(total, 9);
}

/* A slot header that was never written names boot 0, and so does the blank report of an absent node. */
TEST(an_absent_node_is_no_member_under_any_boot)
{
	assert_true(host_has_member(host, MEMBER, BOOT));
	assert_false(host_has_member(host, MEMBER, 0));
	assert_false(host_has_member(host, ABSENT, BOOT));
	assert_false(host_has_member(host, ABSENT, 0));
}

/* The machine ID can change while the machine runs. */
TEST(a_node_is_replaced_only_by_another_boot_of_another_machine)
{
	enum { MACHINE = 5 };

	host->owners[ABSENT - 1] = (struct id_owner){.machine = MACHINE, .boot = BOOT};
	assert_true(host_is_replaced(host, ABSENT, MACHINE + 1, BOOT + 1));
	assert_false(host_is_replaced(host, ABSENT, MACHINE + 1, BOOT));
	assert_false(host_is_replaced(host, ABSENT, MACHINE, BOOT + 1));
	assert_false(host_is_replaced(host, ABSENT, 0, BOOT + 1));
}
