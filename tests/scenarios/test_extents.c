/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Write-intent marks that follow the workload (hazards C1 to C3). */
#include "daemon/core/managed/metadata/slot.h"
#include "daemon/core/widening.h"
#include "tests/scenarios/shared_steps.h"

#define REGIONS 8192
#define EXTENT	(REGIONS / 64)
#define BUSY	40 /* extents that a busy writer touches */
#define LAST	((BUSY - 1) * EXTENT)

static struct small_cluster *cluster_with(uint32_t linger_regions)
{
	struct small_cluster *cluster = cluster_new_of(&(struct cluster_shape){
	    .nodes = 2, .mirrors = 1, .regions = REGIONS, .clean = true, .linger_regions = linger_regions});

	activate(cluster, 1);
	activate(cluster, 2);
	return cluster;
}

static void write_once(struct small_cluster *cluster, region_t region)
{
	writes(cluster, 1, region);
	clears(cluster, 1, region);
}

static void write_extents(struct small_cluster *cluster, uint64_t pause_ms)
{
	for (region_t extent = 0; extent < BUSY; extent++) {
		write_once(cluster, extent * EXTENT + 7);
		pass_ms(cluster, pause_ms);
	}
}

static struct small_cluster *busy_cluster(void)
{
	struct small_cluster *cluster = cluster_with(0);

	write_extents(cluster, 1);
	assert_true(marked_on_disk(cluster, 0, 1, LAST) && marked_on_disk(cluster, 1, 1, LAST + EXTENT - 1));
	return cluster;
}

static uint64_t marked(struct small_cluster *cluster)
{
	return status_on(cluster, 1).own_marked_regions;
}

static uint64_t effects(struct small_cluster *cluster, enum effect_type type)
{
	return work_of(cluster).effects[type];
}

/* --- widening --- */

static void busy_writer_needs_one_mark_for_each_extent(void **state)
{
	struct small_cluster *cluster = busy_cluster();
	uint64_t io = effects(cluster, EFFECT_WRITE) + effects(cluster, EFFECT_READ);

	(void)state;
	for (region_t region = LAST; region < LAST + EXTENT; region++)
		write_once(cluster, region);
	assert_int_equal(effects(cluster, EFFECT_WRITE) + effects(cluster, EFFECT_READ), io);
	assert_false(marked_on_disk(cluster, 0, 1, LAST + EXTENT));
	cluster_free(cluster);
}

static void sparse_writer_keeps_single_marks(void **state)
{
	struct small_cluster *cluster = cluster_with(0);

	(void)state;
	write_extents(cluster, 50);
	assert_int_equal(marked(cluster), BUSY);
	cluster_free(cluster);
}

static void option_limits_the_extents(void **state)
{
	struct small_cluster *cluster = cluster_with(3 * EXTENT);

	(void)state;
	write_extents(cluster, 1);
	assert_in_range(marked(cluster), 2 * EXTENT, 3 * EXTENT + BUSY);
	cluster_free(cluster);
}

static void sparse_writer_on_a_degraded_mirror_keeps_single_marks(void **state)
{
	struct small_cluster *cluster = cluster_with(0);
	const struct superblock label = label_on_disk(cluster, 0);

	(void)state;
	leg_changes(cluster, 1, LEG_OUT, &label.legs[1].disk);
	write_extents(cluster, 100);
	assert_int_equal(marked(cluster), BUSY);
	cluster_free(cluster);
}

static void very_busy_writer_marks_several_extents_at_once(void **state)
{
	struct small_cluster *cluster = cluster_new_of(&(struct cluster_shape){.nodes = 1,
									       .mirrors = 1,
									       .regions = 1 << 20,
									       .clean = true});
	const region_t extent = (64 << 20) / REGION_BYTES, span = 16 * extent;
	uint64_t before;

	(void)state;
	activate(cluster, 1);
	before = effects(cluster, EFFECT_WRITE);
	for (region_t region = 0; region < 64 * span; region += extent)
		write_once(cluster, region);
	assert_in_range(effects(cluster, EFFECT_WRITE) - before, 128, 512);
	cluster_free(cluster);
}

/* --- range locks --- */

/* Node 2 has locked the first regions for a verify, and node 1 is busy. */
static struct small_cluster *cluster_with_a_lock(void)
{
	const struct control_request verify = {.type = CONTROL_VERIFY, .name = MIRROR};
	struct small_cluster *cluster = cluster_with(0);

	copies_wait(cluster, true);
	command_begins(cluster, 2, &verify);
	pass_ms(cluster, 100);
	assert_true(window_contains(header_on_disk(cluster, 0, 2).lock, 1));
	for (region_t extent = 1; extent < BUSY; extent++)
		write_once(cluster, extent * EXTENT + 7);
	return cluster;
}

static void locked_part_of_an_extent_is_not_written(void **state)
{
	struct small_cluster *cluster = cluster_with_a_lock();

	(void)state;
	write_once(cluster, EXTENT - 1);
	assert_true(marked_on_disk(cluster, 0, 1, EXTENT - 2));
	assert_false(marked_on_disk(cluster, 0, 1, 1));
	assert_false(ask(cluster, 1, ULOG_FLUSH, 1).given);
	cluster_free(cluster);
}

/* The lock is on the disks, but its broadcast is late. */
static void extent_with_an_unannounced_lock_is_not_written(void **state)
{
	struct small_cluster *cluster = cluster_with_a_lock();

	(void)state;
	node_hangs(cluster, 2);
	members_are(cluster, 1);
	write_once(cluster, EXTENT - 1);
	assert_true(marked_on_disk(cluster, 0, 1, 1));
	assert_false(ask(cluster, 1, ULOG_FLUSH, 1).given);
	cluster_free(cluster);
}

/* It counts as checked once the write is admitted. */
static void extent_stays_marked_while_its_write_waits(void **state)
{
	struct small_cluster *cluster = cluster_with_a_lock();

	(void)state;
	assert_false(ask(cluster, 1, ULOG_FLUSH, 1).given);
	pass_ms(cluster, 61000);
	assert_int_equal(marked(cluster), EXTENT - header_on_disk(cluster, 0, 2).lock.count + 1);
	cluster_free(cluster);
}

/* --- giving up --- */

static void extent_stays_only_while_it_is_written(void **state)
{
	struct small_cluster *cluster = busy_cluster();

	(void)state;
	for (unsigned i = 0; i < 5; i++) {
		pass_ms(cluster, 20000);
		write_once(cluster, LAST + i);
	}
	assert_in_range(marked(cluster), EXTENT, EXTENT + BUSY);
	pass_ms(cluster, 61000);
	assert_int_equal(marked(cluster), 0);
	cluster_free(cluster);
}

static void single_marks_expire(void **state)
{
	struct small_cluster *cluster = cluster_with(0);

	(void)state;
	write_extents(cluster, 50);
	for (unsigned i = 0; i < 4; i++) {
		pass_ms(cluster, 20000);
		write_once(cluster, 7);
	}
	assert_int_equal(marked(cluster), 1);
	assert_false(marked_on_disk(cluster, 0, 1, LAST + 7));
	cluster_free(cluster);
}

static void slow_disks_make_a_writer_busy(void **state)
{
	struct small_cluster *cluster = cluster_with(0);

	(void)state;
	for (region_t extent = 0; extent < 12; extent++) {
		writes_wait(cluster, true);
		assert_false(ask(cluster, 1, ULOG_FLUSH, extent * EXTENT).given);
		pass_ms(cluster, 50);
		writes_wait(cluster, false);
		pass_ms(cluster, 1);
		clears(cluster, 1, extent * EXTENT);
	}
	assert_true(marked_on_disk(cluster, 0, 1, 12 * EXTENT - 1));
	cluster_free(cluster);
}

static const struct control_request VERIFY = {.type = CONTROL_VERIFY, .name = MIRROR};

static void idle_writer_gives_all_extents_to_a_verify(void **state)
{
	struct small_cluster *cluster = busy_cluster();

	(void)state;
	pass_ms(cluster, 12000);
	assert_int_equal(command(cluster, 2, &VERIFY, NULL), 0);
	write_once(cluster, LAST);
	assert_int_equal(marked(cluster), 1);
	cluster_free(cluster);
}

static void busy_writer_marks_a_yielded_extent_again_at_once(void **state)
{
	struct small_cluster *cluster = busy_cluster();

	(void)state;
	for (unsigned i = 0; i < 30; i++) {
		pass_ms(cluster, 100);
		write_once(cluster, LAST);
	}
	command_begins(cluster, 2, &VERIFY);
	for (unsigned i = 0; i < 200 && marked_on_disk(cluster, 0, 1, LAST + 1); i++) {
		write_once(cluster, LAST);
		pass_ms(cluster, 100);
	}
	assert_int_equal(command_ends(cluster, 2, NULL), 0);
	assert_false(marked_on_disk(cluster, 0, 1, LAST + 1));
	write_once(cluster, LAST);
	assert_true(marked_on_disk(cluster, 0, 1, LAST + EXTENT - 1));
	cluster_free(cluster);
}

static void busy_writer_gets_extents_during_a_rebuild(void **state)
{
	struct small_cluster *cluster = cluster_new_of(&(struct cluster_shape){.nodes = 1,
									       .mirrors = 1,
									       .regions = REGIONS});

	(void)state;
	copies_wait(cluster, true);
	activate(cluster, 1);
	for (region_t extent = 1; extent < BUSY; extent++)
		write_once(cluster, extent * EXTENT + 7);
	assert_true(marked_on_disk(cluster, 0, 1, LAST + EXTENT - 1));
	copies_wait(cluster, false);
	pass_ms(cluster, 10000);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_GOOD);
	cluster_free(cluster);
}

static void read_repair_leaves_out_the_rest_of_the_extents(void **state)
{
	struct small_cluster *cluster = busy_cluster();

	(void)state;
	health_is(cluster, 1, "RA");
	pass_ms(cluster, 60000);
	assert_in_range(effects(cluster, EFFECT_COPY), 1, BUSY);
	cluster_free(cluster);
}

/* --- restarts --- */

static void orderly_restart_resyncs_nothing(void **state)
{
	struct small_cluster *cluster = busy_cluster();

	(void)state;
	writes(cluster, 1, 3);
	node_stop_daemon(cluster, 1);
	node_start(cluster, 1, false);
	pass_ms(cluster, 60000);
	assert_int_equal(effects(cluster, EFFECT_COPY), 0);
	cluster_free(cluster);
}

static void error_during_an_orderly_restart_is_resynced(void **state)
{
	struct small_cluster *cluster = busy_cluster();

	(void)state;
	node_stop_daemon(cluster, 1);
	health_is_unannounced(cluster, 1, "AD");
	node_start(cluster, 1, false);
	pass_ms(cluster, 1000);
	assert_true(dirty_on_disk(cluster, 0, 1, LAST));
	cluster_free(cluster);
}

/* Its failure would be the only sign that the disk has lost its cache. */
static void pending_flush_prevents_the_handover(void **state)
{
	struct small_cluster *cluster = busy_cluster();

	(void)state;
	flushes_wait(cluster, true);
	pass_ms(cluster, 61000);
	node_stop_daemon(cluster, 1);
	flushes_wait(cluster, false);
	node_start(cluster, 1, false);
	pass_ms(cluster, 10000);
	assert_true(effects(cluster, EFFECT_COPY) > 0);
	cluster_free(cluster);
}

static void degraded_mirror_marks_only_written_extents(void **state)
{
	struct small_cluster *cluster = cluster_new_of(&(struct cluster_shape){.nodes = 1,
									       .mirrors = 1,
									       .regions = 1 << 20,
									       .clean = true});
	const struct superblock superblock = label_on_disk(cluster, 0);
	const region_t extent = (64 << 20) / REGION_BYTES, last = 1000 * extent;

	(void)state;
	activate(cluster, 1);
	leg_changes(cluster, 1, LEG_OUT, &superblock.legs[1].disk);
	for (region_t region = 0; region <= last; region += 2 * extent)
		write_once(cluster, region);
	assert_true(marked_on_disk(cluster, 0, 1, last + extent - 1));
	assert_false(marked_on_disk(cluster, 0, 1, last - 1) || marked_on_disk(cluster, 0, 1, last + extent));
	cluster_free(cluster);
}

static void scattered_marks_take_one_request(void **state)
{
	struct host host = {.config = {.node = 1, .round_blocks = 64}};
	struct small_cluster *cluster = cluster_new_of(&(struct cluster_shape){.nodes = 1,
									       .mirrors = 1,
									       .regions = 1 << 20,
									       .clean = true});
	const struct superblock superblock = label_on_disk(cluster, 0);
	struct slot slot = {0};
	struct slot_round round;

	(void)state;
	for (region_t block = 0; block <= 9; block += 3)
		slot_mark(&slot, block * REGIONS_IN_BLOCK);
	slot_mark(&slot, 30 * REGIONS_IN_BLOCK);
	round = slot_begin_round(&slot, &host, &superblock);
	assert_int_equal(round.count, 2);
	assert_int_equal(round.extents[0].size_bytes, 10 * BLOCK_BYTES);
	assert_int_equal(round.extents[1].offset_bytes,
			 round.extents[0].offset_bytes + (uint64_t)30 * BLOCK_BYTES);
	for (size_t block = 0; block <= 10; block++)
		assert_int_equal(round.data[block * BLOCK_BYTES], block % 3 == 0 || block == 10);
	effects_fini(&host.effects);
	slot_fini(&slot);
	cluster_free(cluster);
}

static void burst_reaches_the_widest_marks_sooner(void **state)
{
	struct widening burst = {.busy_misses = WIDENING_MISSES_DEFAULT}, steady = burst;

	(void)state;
	for (uint64_t i = 0; i < 256; i++) {
		widening_note_misses(&burst, CORE_NS_PER_S + i * CORE_NS_PER_S / 2000, 1);
		widening_note_misses(&steady, CORE_NS_PER_S + i * CORE_NS_PER_S / 500, 1);
	}
	assert_int_equal(widening_extents(&burst), 16);
	assert_int_equal(widening_extents(&steady), 4);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(busy_writer_needs_one_mark_for_each_extent),
	    cmocka_unit_test(sparse_writer_keeps_single_marks),
	    cmocka_unit_test(option_limits_the_extents),
	    cmocka_unit_test(sparse_writer_on_a_degraded_mirror_keeps_single_marks),
	    cmocka_unit_test(very_busy_writer_marks_several_extents_at_once),
	    cmocka_unit_test(locked_part_of_an_extent_is_not_written),
	    cmocka_unit_test(extent_stays_marked_while_its_write_waits),
	    cmocka_unit_test(extent_stays_only_while_it_is_written),
	    cmocka_unit_test(extent_with_an_unannounced_lock_is_not_written),
	    cmocka_unit_test(single_marks_expire),
	    cmocka_unit_test(slow_disks_make_a_writer_busy),
	    cmocka_unit_test(idle_writer_gives_all_extents_to_a_verify),
	    cmocka_unit_test(busy_writer_marks_a_yielded_extent_again_at_once),
	    cmocka_unit_test(busy_writer_gets_extents_during_a_rebuild),
	    cmocka_unit_test(read_repair_leaves_out_the_rest_of_the_extents),
	    cmocka_unit_test(orderly_restart_resyncs_nothing),
	    cmocka_unit_test(error_during_an_orderly_restart_is_resynced),
	    cmocka_unit_test(pending_flush_prevents_the_handover),
	    cmocka_unit_test(degraded_mirror_marks_only_written_extents),
	    cmocka_unit_test(scattered_marks_take_one_request),
	    cmocka_unit_test(burst_reaches_the_widest_marks_sooner),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
