/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Who uses a mirror, as the headers on its disks tell mirrorlogctl, and the superblocks that it writes. */
#include "tests/unit/unit.h"

#include <sys/mman.h>

#include "daemon/ctl/disks/metadata.h"
#include "daemon/ctl/disks/slots.h"
#include "tests/unit/superblock_samples.h"

#define NODE 3
#define LIFE 77

static void active_and_dead_nodes_use_it(void **state)
{
	struct slot_header headers[SLOTS_MAX] = {[NODE - 1] = {.state = SLOT_IN_USE, .life = LIFE}};

	(void)state;
	assert_true(slot_is_in_use(headers, NODE));
	assert_false(slot_is_in_use(headers, NODE + 1));
	headers[NODE - 1].state = SLOT_LEFT;
	assert_false(slot_is_in_use(headers, NODE));
}

static void adopted_life_uses_it_no_more(void **state)
{
	struct slot_header headers[SLOTS_MAX] = {[NODE - 1] = {.state = SLOT_IN_USE, .life = LIFE}};

	(void)state;
	headers[0].adopted[NODE - 1] = LIFE - 1; /* a former life */
	headers[0].adopted[NODE] = LIFE;	 /* of another node */
	assert_true(slot_is_in_use(headers, NODE));
	headers[SLOTS_MAX - 1].adopted[NODE - 1] = LIFE;
	assert_false(slot_is_in_use(headers, NODE));
}

/* A header that cannot be read has no life, as those that have adopted nobody have 0. */
static void damaged_header_is_in_use(void **state)
{
	const uint8_t block[BLOCK_BYTES] = {1};
	struct slot_header headers[SLOTS_MAX] = {{.state = SLOT_EMPTY}};

	(void)state;
	assert_int_not_equal(slot_header_decode(block, NODE, &headers[NODE - 1]), 0);
	assert_true(slot_is_in_use(headers, NODE));
}

static void reset_label_survives_the_loss_of_either_block(void **state)
{
	const struct superblock label = sample_superblock(epoch(2));
	struct disk disk = {.path = "disk", .fd = memfd_create("disk", MFD_CLOEXEC)};
	static uint8_t area[SUPERBLOCK_AREA_BYTES];

	(void)state;
	assert_true(metadata_reset_label(&disk, &label, NULL));
	for (size_t lost = 0; lost < 2; lost++) {
		struct superblock found;

		assert_true(disk_read(&disk, area, sizeof(area), 0));
		memset(area + lost * BLOCK_BYTES, 0, BLOCK_BYTES);
		assert_int_equal(superblock_decode(area, &found), SUPERBLOCK_GOOD);
		assert_int_equal(found.generation, label.generation);
	}
	disk_close(&disk);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(active_and_dead_nodes_use_it),
	    cmocka_unit_test(adopted_life_uses_it_no_more),
	    cmocka_unit_test(damaged_header_is_in_use),
	    cmocka_unit_test(reset_label_survives_the_loss_of_either_block),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
