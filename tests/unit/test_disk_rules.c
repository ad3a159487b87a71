/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What errors, late requests and superblock reads mean for the disk of a leg. */
#include <errno.h>

#include "protocol/disk/superblock_v1.h"
#include "tests/unit/situation.h"
#include "daemon/core/timers.h"

GROUP_TEARDOWN(situation_end);

TEST(late_errors_of_a_failed_leg_change_nothing)
{
	disks_note_command(given(PHASE_ACTIVE, OUT_1), 1);
	slot_mark(here->slot, 5);
	disks_note_conflict(here, 1);
	disks_fail_write(here, 1, "error");
	disks_note_requester(here, 1, PEER);
	assert_true(says(disks_get(here, 1)->failure, "an administrator"));
	assert_false(disks_has_conflict(here, 1));
	assert_int_equal(count_effects(EFFECT_LOG), 0);
	assert_true(region_set_is_empty(slot_resync_bits(here->slot)));
}

TEST(cache_is_trusted_again_after_a_rebuild_that_this_node_has_missed)
{
	struct superblock next = given(PHASE_STOPPED, THREE_LEGS)->superblock;

	disks_fail_write(here, 1, "error");
	next.generation = epoch(9);
	next.legs[2].state = LEG_OUT;
	disks_follow(here, 2, &next);
	assert_int_equal(disks_suspects(here), leg_bit(1));
	next.legs[1].since_epoch = 8;
	disks_follow(here, 2, &next);
	assert_int_equal(disks_suspects(here), 0);
}

static bool first_is_gone(const char *path, uint32_t major, uint32_t minor, const char *wwid)
{
	(void)major;
	(void)wwid;
	assert_string_not_equal(path, "");
	return minor == devices[0].minor;
}

TEST(closed_disk_keeps_its_path_while_the_device_exists)
{
	search_close_all(given(PHASE_ACTIVE, 0));
	disks_forget_stale_paths(here, first_is_gone);
	assert_string_equal(disks_get(here, 0)->path, "");
	assert_string_equal(disks_get(here, 1)->path, devices[1].path);
}

TEST(requests_to_a_former_disk_do_not_count_against_its_successor)
{
	struct event late = {.token = disks_leg_token(given(PHASE_ACTIVE, 0), FOR_HEADERS, 1),
			     .io.errors = {-EIO}};

	(void)disk_io_write_heartbeat(here, 1);
	(void)disk_io_write_slot(here, leg_bit(1), 1);
	assert_int_equal(disk_io_stuck_since_ns(here, 1), here->host->now_ns);
	here->superblock.legs[1].disk.bytes[1]++;
	assert_true(search_disk_is_missing(here, 1));
	search_close_unneeded(here);
	assert_int_equal(disk_io_stuck_since_ns(here, 1), NEVER_NS);
	device_becomes(2, 1, here->superblock);
	search_finds(leg_bit(2));
	assert_int_equal(disk_io_stuck_since_ns(here, 1), NEVER_NS);
	assert_false(disk_io_is_pending(here, FOR_HEARTBEAT, ALL_LEGS));
	assert_null(unreadable_filter(here, &late));
	assert_true(disks_works(here, 1));
}

TEST(oldest_request_gives_the_age)
{
	uint64_t begun_ns = given(PHASE_ACTIVE, 0)->host->now_ns;

	(void)disk_io_write_heartbeat(here, 0);
	pass_s(1);
	(void)disk_io_write_heartbeat(here, 1);
	(void)disk_io_write_slot(here, leg_bit(0), 0);
	assert_int_equal(disk_io_begun_ns(here, FOR_HEARTBEAT, ALL_LEGS), begun_ns);
	assert_int_equal(disk_io_stuck_since_ns(here, 0), begun_ns);
}

static bool source_outlasts_unreadable_slot(const struct context *context)
{
	(void)unreadable_filter(context, &(struct event){.token = disks_token(context, FOR_HEADERS),
							 .io.salvaged = true});
	return disks_works(context, 0);
}

TEST(unreadable_slot_fails_no_leg_that_has_the_only_copy_of_a_block)
{
	assert_false(source_outlasts_unreadable_slot(given(PHASE_ACTIVE, 0)));
	assert_true(source_outlasts_unreadable_slot(given(PHASE_ACTIVE, LACKS_1)));
	assert_true(source_outlasts_unreadable_slot(given(PHASE_ACTIVE, PEER_RECONNECTS)));
	flaws_add(&given(PHASE_ACTIVE, 0)->superblock.flaws,
		  (struct flaw){{1 << 20, 2 << 20}, 1, FLAW_UNREADABLE, FLAW_CERTAIN});
	assert_true(source_outlasts_unreadable_slot(here));
}

TEST(only_requests_that_a_ballot_needs_make_a_disk_stuck)
{
	static const struct {
		enum purpose purpose;
		bool is_stuck, is_probing, is_silent;
	} CASES[] = {{FOR_HEARTBEATS, true, true, true},
		     {FOR_SUPERBLOCKS, true, true, false},
		     {FOR_HEADERS, true, false, false},
		     {FOR_RECOVERY, false, false, false}};

	for (size_t i = 0; i < sizeof(CASES) / sizeof(*CASES); i++) {
		disk_io_read(given(PHASE_ACTIVE, 0), CASES[i].purpose, 1, &(struct extent){0}, 1);
		assert_int_equal(disk_io_is_probing(here, 1), CASES[i].is_probing);
		assert_false(disk_io_is_probing(here, 0));
		pass_s(DISK_SLOW_NS / NS_PER_S);
		assert_false(disk_io_is_probing(here, 1));
		assert_int_equal(disk_io_stuck_legs(here, FIRST_LEGS, DISK_SLOW_NS),
				 CASES[i].is_stuck ? leg_bit(1) : 0);
		assert_int_equal(disk_io_silence_ns(here, 1) != 0, CASES[i].is_silent);
		assert_int_equal(disk_io_begun_ns(here, CASES[i].purpose, leg_bit(0)), NEVER_NS);
		assert_int_equal(disk_io_begun_ns(here, FOR_HEARTBEAT, ALL_LEGS), NEVER_NS);
	}
}

TEST(series_of_conflicts_is_logged_once_for_its_leg)
{
	given(PHASE_ACTIVE, 0);
	for (unsigned i = 0; i < 2; i++) {
		disk_io_flush(here, FOR_LEG_FLUSH, FIRST_LEGS);
		(void)disk_io_ended(here, &(struct event){.token = disks_token(here, FOR_LEG_FLUSH),
							  .io.errors = {-EIO, -EBADE}});
	}
	assert_int_equal(count_logged("leg 1 (/dev/sdb): reservation conflict"), 1);
	assert_false(disks_has_conflict(here, 0));
}

TEST(first_error_is_the_cause_until_the_leg_returns)
{
	const struct superblock failed = sample_failed(epoch(6), 0, 1),
				returned = sample_superblock(epoch(8));

	disks_note_command(given(PHASE_ACTIVE, 0), 1);
	disks_note_requester(here, 1, SELF);
	disks_note_requester(here, 1, NODE_NONE);
	assert_non_null(disks_get(here, 1)->failure);
	disks_note_requester(here, 1, PEER);
	assert_null(disks_get(here, 1)->failure);
	disks_note_command(here, 1);
	disks_fail(here, 1, "first");
	disks_fail(here, 1, "second");
	disks_follow(here, 1, &failed);
	assert_true(says(disks_get(here, 1)->failure, "first"));
	here->superblock = failed;
	disks_follow(here, 1, &returned);
	assert_null(disks_get(here, 1)->failure);
	assert_false(disks_get(here, 1)->was_in_sync);
	assert_true(disks_works(here, 1));
}

TEST(read_decides_about_the_last_leg_after_a_failed_data_write)
{
	disks_fail_data_write(given(PHASE_ACTIVE, OUT_1), 0, "no space");
	assert_true(disks_works(here, 0) && peers_are_awaited(here->peers));
	assert_int_equal(count_logged("no space"), 1);
	disks_fail_data_write(given(PHASE_ACTIVE, 0), 0, "no space");
	assert_false(disks_works(here, 0));
}

TEST(leg_with_an_unreadable_block_returns_only_if_no_sound_one_is_left)
{
	disks_give_up(given(PHASE_ACTIVE, THREE_LEGS), 0, "unreadable");
	disks_fail_write(here, 1, "error");
	assert_int_equal(disks_working(here), leg_bit(2));
	disks_fail_write(here, 2, "error");
	assert_int_equal(disks_working(here), leg_bit(0));
}

/* --- superblocks --- */

static enum superblock_result read_finds(struct superblock superblock)
{
	uint64_t ticket = superblock_read(here);

	device_becomes(1, 1, superblock);
	io_completes();
	return superblock_read_result(here, ticket, leg_bit(1));
}

TEST(superblock_of_another_mirror_is_not_followed)
{
	struct superblock next = sample_superblock(epoch(6));

	next.mirror.bytes[1]++;
	superblock_learn(given(PHASE_ACTIVE, 0), &next);
	assert_int_equal(read_finds(next), SUPERBLOCK_FAILED);
	assert_null(superblock_newer(here));
	assert_false(superblock_members_are_readable(here));
}

TEST(only_a_larger_size_is_growth)
{
	for (unsigned factor = 1; factor <= 2; factor++) {
		struct superblock next = sample_superblock(epoch(6));

		next.size_bytes *= factor;
		superblock_learn(given(PHASE_ACTIVE, 0), &next);
		assert_int_equal(superblock_has_grown(here), factor == 2);
	}
}

TEST(other_name_is_an_unfinished_rename_only_in_the_same_epoch)
{
	for (unsigned number = 5; number <= 6; number++) {
		struct superblock renamed = given(PHASE_ACTIVE, 0)->superblock;

		renamed.name[0]++;
		renamed.generation = epoch(number);
		assert_int_equal(read_finds(renamed), SUPERBLOCK_KNOWN);
		assert_int_equal(superblock_is_unfinished(here), number == 5);
		renamed.generation = epoch(6);
		here->superblock = renamed;
		assert_false(superblock_is_unfinished(here));
	}
}

TEST(search_notices_that_the_epoch_has_reached_both_blocks)
{
	struct superblock next = sample_superblock(epoch(6));

	given(PHASE_FINDING, 0);
	for (size_t block = 0; block < BLOCKS_PER_NODE; block++) {
		superblock_encode(&next, areas[0] + block * BLOCK_BYTES);
		assert_null(search_finds(FIRST_LEGS));
		assert_int_equal(leg_set_has(superblock_lacking(here), 0), block == 0);
	}
}

TEST(newer_format_is_logged_once_and_outdates_the_superblock)
{
	given(PHASE_ACTIVE, BEHIND);
	assert_false(context_superblock_is_old(here));
	areas[0][SECTOR_TITLE_BYTES] = 99;
	sector_seal(areas[0]);
	search_finds(FIRST_LEGS);
	search_finds(FIRST_LEGS);
	assert_int_equal(count_logged("I/O is suspended: /dev/sda"), 1);
	assert_true(context_superblock_is_old(here));
}

/* Another node may have met the block before the repair. */
TEST(repair_overrides_the_next_superblock_although_the_present_one_never_listed_the_block)
{
	const struct window window = {1, 1};
	struct known_flaws known = {.context = given(PHASE_ACTIVE, 0)};
	struct flaws found = {};

	flaws_add(&found, (struct flaw){window_on_disk(here, window), 1, FLAW_UNREADABLE, FLAW_CERTAIN});
	known_flaws_update(&known, leg_bit(1), window, &found);
	assert_true(known_flaws_meet(&known, window));
	known_flaws_update(&known, leg_bit(1), window, &(struct flaws){});
	known_flaws_follow(&known);
	here->superblock.generation += GENERATION_EPOCH;
	here->superblock.flaws = found;
	known_flaws_follow(&known);
	assert_false(known_flaws_meet(&known, window));
	known_flaws_fini(&known);
}

TEST(spare_that_has_become_a_leg_does_not_count_although_that_leg_is_closed_here)
{
	for (int has_joined = 0; has_joined <= 1; has_joined++) {
		struct spares *spares = spares_new(given(PHASE_ACTIVE, LACKS_1));
		struct superblock label = here->superblock;
		struct status_spares status;

		if (!has_joined)
			label.legs[1].disk.bytes[1]++;
		label = superblock_for_new_disk(&here->superblock, 1, &label.legs[1].disk, 0);
		label.upkeep.is_spare = true;
		device_becomes(1, 1, label);
		spares_found(spares, &(struct event){.found = {.disks = &devices[1], .count = 1}});
		spares_describe(spares, &status);
		assert_int_equal(status.usable + status.unusable, !has_joined);
		spares_free(spares);
	}
}
