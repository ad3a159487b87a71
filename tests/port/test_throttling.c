/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Writeback throttling, on a tmpfs in place of sysfs. The benchmark's group `throttling` uses a real kernel. */
#include "tests/port/port_test.h"

#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "daemon/port/disk/throttling.h"
#include "tests/unit/runner.h"

#define IDLE "9 0 0 0 9 0 0 0 0 0 0"
#define HUNG "9 0 0 0 9 0 0 0 1 0 0"

/* The leg 0:1 lies on a volume, and that on the partition sda1 and the map dm-2. The path sdb is below that map. */
#define STACK                                                                                                \
	"cd /sys && mkdir -p run dev/block block/sda/sda1 block/sda/device && n=0 && "                       \
	"for d in dm-0 dm-1 dm-2 sda sdb sda/sda1; do n=$((n + 1)); mkdir -p block/$d/slaves "               \
	"block/$d/queue; "                                                                                   \
	"echo 0:$n >block/$d/dev; ln -s ../../block/$d dev/block/0:$n; done && cd block && "                 \
	"echo 1 >sda/sda1/partition && ln -s ../../dm-1 dm-0/slaves && "                                     \
	"ln -s ../../sda/sda1 ../../dm-2 dm-1/slaves && ln -s ../../sdb dm-2/slaves && "                     \
	"for d in dm-2 sda sdb; do mkdir $d/mq; echo 2000 >$d/queue/wbt_lat_usec; done"

static struct throttling throttling;
static dev_t map_without_path;

bool __wrap_multipath_map_has_no_path(dev_t map);
bool __wrap_multipath_map_has_no_path(dev_t map)
{
	return map == map_without_path;
}

static void put(const char *queue, const char *name, const char *text)
{
	char path[128];
	FILE *file;

	(void)snprintf(path, sizeof(path), "/sys/block/%s/%s", queue, name);
	file = fopen(path, "we");
	assert_non_null(file);
	assert_true(fprintf(file, "%s\n", text) > 0);
	assert_int_equal(fclose(file), 0);
}

static const char *next_stat; /* of sda, after a pause */

typeof(usleep) __wrap_usleep;
int __wrap_usleep(useconds_t)
{
	if (next_stat != NULL)
		put("sda", "stat", next_stat);
	next_stat = NULL;
	return 0;
}

static void assert_latency(const char *queue, const char *expected)
{
	char text[32];

	assert_true(disk_queue_read(queue, "queue/wbt_lat_usec", text, sizeof(text)));
	assert_string_equal(text, expected);
}

static void daemon_starts(bool turns_off)
{
	throttling_fini(&throttling);
	throttling = (struct throttling){.run_dir = "/sys/run", .turns_off = turns_off};
}

static bool mirror_is_active(void)
{
	throttling_note_device(&throttling, makedev(0, 1));
	return throttling_apply(&throttling);
}

static enum queue_state state_of(const char *name)
{
	const struct mirror_queue *queue;

	LIST_FOREACH (queue, &throttling.queues, entry)
		if (strcmp(queue->name, name) == 0)
			return queue->state;
	fail();
	return QUEUE_UNTHROTTLED;
}

static int set_up(void **state)
{
	(void)state;
	daemon_starts(true);
	return mount("none", "/sys", "tmpfs", 0, NULL) != 0 ? -1 : system(STACK);
}

static int tear_down(void **state)
{
	(void)state;
	daemon_starts(true);
	return umount("/sys");
}

TEST_SETUP(set_up);
TEST_TEARDOWN(tear_down);

TEST(only_the_first_queues_change_and_the_next_daemon_restores_them)
{
	assert_true(mirror_is_active());
	assert_latency("sda", "0");
	assert_latency("dm-2", "0");
	assert_latency("sdb", "2000");
	daemon_starts(true);
	assert_true(throttling_apply(&throttling));
	assert_latency("sda", "2000");
	assert_latency("dm-2", "2000");
	assert_true(LIST_EMPTY(&throttling.queues));
}

TEST(the_option_restores_the_default_of_an_active_mirror)
{
	assert_true(mirror_is_active());
	daemon_starts(false);
	assert_true(mirror_is_active());
	assert_latency("sda", "2000");
}

TEST(values_of_the_administrator_stay)
{
	put("sda", "queue/wbt_lat_usec", "9000");
	put("dm-2", "queue/wbt_lat_usec", "0");
	assert_true(mirror_is_active());
	assert_int_equal(state_of("sda"), QUEUE_OWN_VALUE);
	assert_true(throttling_apply(&throttling));
	assert_latency("sda", "9000");
	assert_latency("dm-2", "0");

	put("sda", "queue/wbt_lat_usec", "75000");
	assert_true(mirror_is_active());
	assert_latency("sda", "0");
	put("sda", "queue/wbt_lat_usec", "75000");
	assert_true(mirror_is_active());
	assert_latency("sda", "75000");
	put("sda", "diskseq", "2"); /* another disk has got the name */
	assert_true(mirror_is_active());
	assert_latency("sda", "0");
	assert_true(throttling_apply(&throttling));
	assert_latency("sda", "75000");
	assert_true(mirror_is_active());
	put("sda", "queue/wbt_lat_usec", "9000");
	assert_true(throttling_apply(&throttling));
	assert_latency("sda", "9000");
}

TEST(a_value_is_changed_only_after_it_was_noted)
{
	throttling.run_dir = "/sys/missing";
	assert_true(mirror_is_active());
	assert_int_equal(state_of("sda"), QUEUE_UNCHANGEABLE);
	assert_latency("sda", "2000");
}

TEST(a_hanging_disk_is_changed_only_when_it_answers)
{
	put("sda", "stat", HUNG);
	assert_false(mirror_is_active());
	assert_latency("sda", "2000");
	assert_latency("dm-2", "0");
	next_stat = IDLE;
	assert_true(mirror_is_active());
	put("sda", "stat", HUNG);
	next_stat = "9 0 0 0 10 0 0 0 1 0 0";
	assert_true(throttling_apply(&throttling));
	next_stat = HUNG;
	assert_true(mirror_is_active());
	assert_false(throttling_apply(&throttling));
	put("sda", "stat", IDLE);
	put("sda", "device/state", "blocked");
	assert_false(throttling_apply(&throttling));
	assert_latency("sda", "0");
	put("sda", "device/state", "running");
	assert_true(throttling_apply(&throttling));
	assert_latency("sda", "2000");
}

TEST(the_working_state_of_each_driver_is_no_hang)
{
	static const char *const STATES[][2] = {{"blocked", "running"},
						{"connecting", "live"},
						{"Initialised", "Connected"}};

	for (size_t i = 0; i < sizeof(STATES) / sizeof(STATES[0]); i++) {
		put("sda", "device/state", STATES[i][0]);
		assert_false(mirror_is_active());
		assert_latency("sda", "2000");
		put("sda", "device/state", STATES[i][1]);
		assert_true(mirror_is_active());
		assert_latency("sda", "0");
		assert_true(throttling_apply(&throttling));
	}
}

/* The requests that such a map holds do not count as in flight. */
TEST(a_map_is_changed_only_when_it_has_a_path)
{
	map_without_path = makedev(0, 3);
	assert_false(mirror_is_active());
	assert_latency("dm-2", "2000");
	assert_latency("sda", "0");
	map_without_path = 0;
	assert_true(mirror_is_active());
	assert_latency("dm-2", "0");
}

TEST(bfq_is_reported_where_it_schedules)
{
	put("sda", "queue/scheduler", "none [bfq]");
	put("dm-2", "queue/scheduler", "[none] bfq");
	put("sdb", "queue/scheduler", "none [bfq]");
	assert_true(mirror_is_active());
	assert_int_equal(state_of("sda"), QUEUE_BFQ);
	assert_int_equal(state_of("dm-2"), QUEUE_UNTHROTTLED);
	assert_latency("sda", "2000");

	put("dm-2", "queue/scheduler", "none [bfq]");
	assert_false(throttling_apply(&throttling));
	put("dm-2", "queue/scheduler", "[none] bfq");
	assert_true(throttling_apply(&throttling));
	assert_latency("dm-2", "2000");
}

int main(void)
{
	if (unshare(CLONE_NEWNS) != 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0)
		return EXIT_SKIPPED;
	return run_registered_tests();
}
