/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/core.h"
#include "daemon/core/managed/metadata/disk_health.h"
#include "tests/unit/runner.h"

#define SECONDS(count) ((count) * CORE_NS_PER_S)

static struct disk_health open_disk(void)
{
	struct disk_health health = {0};

	disk_health_found(&health, false);
	disk_health_open(&health);
	return health;
}

static void reopen(struct disk_health *health, bool is_same)
{
	disk_health_close(health);
	disk_health_found(health, is_same);
	disk_health_open(health);
}

TEST(error_outlasts_reopening_and_then_expires)
{
	struct disk_health health = open_disk();

	disk_health_fail(&health, ACCESS_FAILED, SECONDS(1));
	reopen(&health, true);
	assert_int_equal(disk_health_access(&health, SECONDS(10)), ACCESS_FAILED);
	disk_health_prolong_error(&health, SECONDS(11));
	assert_int_equal(disk_health_access(&health, SECONDS(11)), ACCESS_WORKING);
}

TEST(error_outweighs_an_unreadable_block)
{
	struct disk_health health = open_disk();

	disk_health_fail(&health, ACCESS_GIVEN_UP, SECONDS(1));
	assert_int_equal(disk_health_access(&health, SECONDS(1)), ACCESS_GIVEN_UP);
	disk_health_fail(&health, ACCESS_FAILED, SECONDS(2));
	disk_health_fail(&health, ACCESS_GIVEN_UP, SECONDS(3));
	assert_int_equal(disk_health_access(&health, SECONDS(3)), ACCESS_FAILED);
}

TEST(rejection_does_not_expire)
{
	struct disk_health health = open_disk();

	disk_health_reject(&health, DISK_STALE);
	disk_health_fail(&health, ACCESS_FAILED, SECONDS(1));
	disk_health_close(&health);
	disk_health_forget_error(&health);
	assert_int_equal(disk_health_access(&health, SECONDS(100)), ACCESS_REJECTED);
	assert_int_equal(disk_health_rejection(&health), DISK_STALE);
}

TEST(later_read_shows_a_lost_cache_until_the_disk_is_replaced)
{
	struct disk_health health = open_disk();

	disk_health_suspect_cache(&health, SECONDS(2));
	disk_health_note_read(&health, SECONDS(1));
	assert_int_equal(disk_health_cache(&health), CACHE_SUSPECT);
	disk_health_note_read(&health, SECONDS(2));
	disk_health_suspect_cache(&health, SECONDS(3));
	reopen(&health, true);
	assert_int_equal(disk_health_cache(&health), CACHE_LOST);
	reopen(&health, false);
	assert_int_equal(disk_health_cache(&health), CACHE_TRUSTED);
}
