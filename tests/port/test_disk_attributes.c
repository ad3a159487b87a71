/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What daemon/port/disk concludes from a fake sysfs and from answers of ioctl(2). A device's file "table" has its target. */
#include "tests/port/observed.h"
#include "tests/port/port_test.h"

#include <errno.h>
#include <linux/dm-ioctl.h>
#include <scsi/sg.h>
#include <sys/ioctl.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "daemon/port/disk/bdi_limit.h"
#include "daemon/port/disk/holders.h"
#include "daemon/port/disk/io_stats.h"
#include "daemon/port/disk/provisioning.h"
#include "daemon/port/disk/scsi_reservation.h"
#include "daemon/port/disk/small_cgroups.h"
#include "daemon/port/disk/traits.h"
#include "daemon/port/disk/write_cache.h"
#include "daemon/port/system/dm_status.h"
#include "daemon/port/system/sysfs.h"
#include "tests/unit/runner.h"

#define DEVICE makedev(8, 1)
// NOLINTNEXTLINE(bugprone-macro-parentheses): `row` is declared here
#define EACH(row, table) for (auto row = (table); row < (table) + sizeof(table) / sizeof(*(table)); row++)

WRAP(bool, dm_status_matches, dev_t device, const char *type, enum dm_line, bool (*match_fn)(const char *))
{
	char line[64];

	return sysfs_read(device, "table", line, sizeof(line)) && strcspn(line, " ") == strlen(type) &&
	       strncmp(line, type, strlen(type)) == 0 && (match_fn == NULL || match_fn(line));
}

WRAP(bool, dm_table_has_only, dev_t device, const char *const *types)
{
	while (*types != NULL && !__wrap_dm_status_matches(device, *types, DM_LINE_TABLE, NULL))
		types++;
	return *types != NULL;
}

#define DROPS(n)       #n "/queue/write_cache=write through,"
#define CACHES(n)      #n "/queue/write_cache=write back,"
#define ZEROES(n)      #n "/device/vpd_pgb2=00000400,"
#define MAP(n, target) #n "/dm/name=map," #n "/table=" target ","

TEST(stacks_of_devices_are_judged)
{
	static const struct {
		const char *files;
		unsigned gap_above, gap_below, map;
		bool keeps_zeroes;
	} stacks[] = {
	    {DROPS(2) "2>1,2/ro=0", .gap_above = 2},
	    {DROPS(2) "2>1,2/ro=1", .gap_above = 0},
	    {DROPS(2) "2>1,2/size=0", .gap_above = 0},
	    {DROPS(2) MAP(2, "thin-pool") "2>1", .gap_above = 0},
	    {DROPS(2) MAP(3, "zero") "2>1,2>3,2>4", .gap_above = 0},
	    {DROPS(3) MAP(4, "zero") "2>1,3>2,3>4", .gap_above = 3},
	    {DROPS(2) MAP(2, "switch") "2>1", .gap_above = 2},
	    {DROPS(3) MAP(3, "switch") "2>1,3>2", .gap_above = 0},
	    {DROPS(1) CACHES(3) "1>2,1>3,1>4", .gap_below = 1},
	    {DROPS(1) DROPS(2) CACHES(3) "1>2,1>3,2>3", .gap_below = 1},
	    {DROPS(1) MAP(1, "thin-pool 1 skip_block_zeroing") CACHES(2) "1>2", .gap_below = 0},
	    {DROPS(1) "1>2", .gap_below = 0},
	    {CACHES(2) "1>2,3>1,3/dm/uuid=LVM-1", .map = 0},
	    {"2>1,2/dm/uuid=mpath-1", .map = 2},
	    {MAP(1, "striped") ZEROES(2) ZEROES(3) "1>2,1>3", .keeps_zeroes = true},
	    {MAP(1, "striped") ZEROES(2) "1>2,1>3", .keeps_zeroes = false},
	    {MAP(1, "thin") MAP(2, "thin-pool 0") "1>2", .keeps_zeroes = true},
	    {MAP(1, "crypt") ZEROES(2) "1>2", .keeps_zeroes = false},
	    {MAP(1, "linear"), .keeps_zeroes = false},
	    {MAP(1, "linear") MAP(2, "linear") "1>2,2>1", .keeps_zeroes = false},
	};

	EACH(stack, stacks)
	{
		sysfs_replace(stack->files);
		print_message("%s\n", stack->files);
		assert_int_equal(minor(write_cache_find_gap_above(DEVICE)), stack->gap_above);
		assert_int_equal(minor(write_cache_find_gap_below(DEVICE)), stack->gap_below);
		assert_int_equal(minor(holders_find_multipath(DEVICE)), stack->map);
		assert_int_equal(provisioning_keeps_zeroes(DEVICE), stack->keeps_zeroes);
	}
}

TEST(traits_keep_what_sysfs_does_not_show)
{
	struct disk_traits traits = {.size_bytes = 1};

	sysfs_replace("1/ro=1,2/size=8");
	traits_refresh(8, 1, &traits);
	assert_true(traits.read_only && traits.size_bytes == 1);
	traits_refresh(8, 2, &traits);
	assert_true(traits.read_only && traits.size_bytes == 4096);
}

/* One letter for each SCSI command; the last one is repeated. */
static const char *replies;

static int reply(struct sg_io_hdr *request)
{
	const char letter = replies[1] != '\0' ? *replies++ : *replies;

	errno = letter == 't' ? ENOTTY : letter == 'v' ? EINVAL : EIO;
	request->info = strchr("ru", letter) != NULL ? SG_INFO_OK : SG_INFO_CHECK;
	request->status = letter == 'b' ? 0x08 : strchr("aid", letter) != NULL ? 0x02 : 0;
	memcpy(request->sbp,
	       letter == 'd'   ? "\x72\x05\x20"
	       : letter == 'i' ? "\x70\x00\x05"
			       : "\x70\x00\x06",
	       3);
	((uint8_t *)request->dxferp)[7] = letter == 'r' ? 16 : 0;
	return strchr("tve", letter) != NULL ? -1 : 0;
}

/* Device-mapper has one device, with the UUID "known". It is open and suspended. */
WRAP(int, ioctl, int, unsigned long command, ...)
{
	struct dm_ioctl *query;
	va_list arguments;

	va_start(arguments, command);
	query = va_arg(arguments, void *);
	va_end(arguments);
	if (command == SG_IO)
		return reply((void *)query);
	assert_int_equal(command, DM_DEV_STATUS);
	if (query->dev != DEVICE && strcmp(query->uuid, "known") != 0)
		return -1;
	*query = (struct dm_ioctl){.dev = DEVICE, .open_count = 1, .flags = DM_SUSPEND_FLAG};
	return 0;
}

/* Reserved, unreserved, unit attention, illegal request in either format, busy, and three errors of the call. */
TEST(reservation_is_unknown_unless_the_disk_replies_or_has_no_such_command)
{
	static const char *const scripts[][6] = {[SCSI_RESERVED] = {"r", "aar"},
						 [SCSI_UNRESERVED] = {"ur", "ir", "dr", "tr", "vr"},
						 [SCSI_UNKNOWN] = {"a", "br", "er"}};

	EACH(row, scripts)
	for (unsigned i = 0; (replies = (*row)[i]) != NULL; i++)
		assert_int_equal(scsi_reservation_read(-1), row - scripts);
}

static void note_counters(struct io_counters counters)
{
	EACH(queue, counters.queues)
	note("%u %u %u", queue->requests, queue->total_ms, queue->in_flight);
	note("%d%d", counters.open, counters.suspended);
}

#define STAT "1/stat=1 2 3 4 5 6 7 8 9 10 11 12 13 14"

TEST(statistics_count_only_if_they_are_complete)
{
	static const struct {
		const char *files, *counters;
		unsigned discards;
	} samples[] = {{STAT " 15,1/inflight=21 22", "1 4 21; 17 23 22; 11", 27},
		       {STAT " 15,1/inflight=21", "0 0 0; 0 0 0; 11", 27},
		       {STAT " 15", "0 0 0; 0 0 0; 11", 27},
		       {STAT ",1/inflight=21 22", "0 0 0; 0 0 0; 11", 0},
		       {"1/inflight=21 22", "0 0 0; 0 0 0; 11", 0}};

	EACH(sample, samples)
	{
		sysfs_replace(sample->files);
		note_counters(io_stats_read(-1, (struct device_id){8, 1}));
		assert_journal(sample->counters);
		note_counters(io_stats_read_mapped(-1, "known"));
		assert_journal(sample->counters);
		assert_int_equal(io_stats_read_discards(DEVICE), sample->discards);
		assert_int_equal(io_stats_read_totals(DEVICE, &(struct io_totals){}), sample->discards != 0);
	}
}

#define GROUP(name, limit, stat) "2/" name "/memory.max=" limit ",2/" name "/memory.stat=" stat ","
#define MIB_4			 "4194304"

TEST(the_smallest_group_that_writes_to_the_device_sets_the_factor)
{
	static const struct {
		const char *files;
		long cache_mib;
	} hosts[] = {{GROUP("a", "8388608", "file_dirty 1") GROUP("b", MIB_4, "file_writeback 1")
			  GROUP("c", "8388608", "file_dirty 1"),
		      4},
		     {GROUP("a", "max", "anon 1048576\nfile_dirty 1") "2/a/memory.high=" MIB_4
								      ",2/a/io.stat=8:1 w",
		      3},
		     {GROUP("a", MIB_4, "file_dirty 1") "2/a/io.stat=8:10 w", 0},
		     {GROUP("a", MIB_4, "file_dirty 0") GROUP("b", "max", "file_dirty 1")
			  GROUP("c/d", MIB_4, "file_dirty 1"),
		      0},
		     {GROUP(".", MIB_4, "file_dirty 1"), 0},
		     {"", 0}};
	const long host_mib = sysconf(_SC_PHYS_PAGES) * sysconf(_SC_PAGESIZE) >> 20;
	struct small_cgroups groups = {.root = "/sys/dev/block/8:2"};

	EACH(host, hosts)
	{
		sysfs_replace(host->files);
		for (int reads = 0; reads < 2; reads++) {
			assert_int_equal(small_cgroups_factor(&groups, DEVICE),
					 host->cache_mib == 0 ? 1 : host_mib / host->cache_mib);
			sysfs_replace(GROUP("a", "1", "file_dirty 1"));
		}
		small_cgroups_forget(&groups);
	}
}

#define BDI                                                                                                  \
	"1/bdi/strict_limit=0,1/bdi/min_ratio_fine=0,1/bdi/max_ratio_fine=1000000,1/bdi/"                    \
	"max_bytes=1000000,1/diskseq=1"
#define LIMITED "max_ratio_fine 5001; min_ratio_fine 5001; strict_limit 1"
#define CLEARED "min_ratio_fine 0; max_ratio_fine 1000000; strict_limit 0"

/* A daemon may be killed before or after a write. */
WRAP(int, sysfs_write_number, dev_t device, const char *name, uint64_t number)
{
	assert_int_equal(access("/sys/dev/block/8:1/killed", F_OK), -1);
	if (!call_fails("before")) {
		note("%s %u", name + strlen("bdi/"), (unsigned)number);
		if (__real_sysfs_write_number(device, name, number) == 0 && !call_fails("after"))
			return 0;
	}
	assert_int_equal(symlink(".", "/sys/dev/block/8:1/killed"), 0);
	return -EIO;
}

TEST_WITH(the_next_daemon_clears_a_limit_after_any_step, port_test_setup, port_test_teardown)
{
	static const char *const names[] = {"bdi/min_ratio_fine", "bdi/max_ratio_fine", "bdi/strict_limit"};
	const char *dir = ((struct port_test *)*state)->dir,
		   *note_path = port_test_path(*state, "writeback.8:1");
	uint64_t number;

	for (int step = 0; step <= 12; step++) {
		sysfs_replace(BDI);
		fail_call(step % 2 == 0 ? "before" : "after", step / 2, EIO);
		assert_int_equal(bdi_limit_set(dir, DEVICE, 5000, 1), step < 6 ? -EIO : 0);
		if (step >= 6)
			bdi_limit_clear(dir, DEVICE);
		assert_int_equal(unlink("/sys/dev/block/8:1/killed") == 0, step < 12);
		assert_int_equal(access(note_path, F_OK) == 0, step < 12);
		bdi_limit_clear(dir, DEVICE);
		assert_int_equal(access(note_path, F_OK), -1);
		EACH(name, names)
		assert_true(sysfs_read_number(DEVICE, *name, &number) &&
			    number == (name == names + 1 ? 1000000 : 0));
		assert_true(strcmp(journal_take(), LIMITED "; " CLEARED) == 0 || step < 12);
	}
}

TEST_WITH(a_limit_needs_its_note_and_all_attributes, port_test_setup, port_test_teardown)
{
	static const char *const damaged[] = {BDI ",1/diskseq=x", BDI ",1/bdi/min_ratio_fine=x",
					      BDI ",1/bdi/max_ratio_fine=x", BDI ",1/bdi/max_bytes=x", ""};
	const char *dir = ((struct port_test *)*state)->dir,
		   *note_path = port_test_path(*state, "writeback.8:1");

	fail_call(NULL, 0, 0);
	EACH(files, damaged)
	{
		sysfs_replace(*files);
		assert_int_equal(bdi_limit_set(dir, DEVICE, 5000, 1), -ENODEV);
	}
	sysfs_replace(BDI);
	assert_int_equal(bdi_limit_set(note_path, DEVICE, 5000, 1), -ENOENT);
	assert_journal("");
	for (int again = 0; again < 2; again++)
		assert_int_equal(bdi_limit_set(dir, DEVICE, again ? 1000000 : 5000, 1), 0);
	assert_journal(LIMITED "; max_ratio_fine 5002; min_ratio_fine 5002");
	sysfs_replace(BDI ",1/bdi/max_ratio_fine=5002"); /* the administrator has ended the strict limit */
	bdi_limit_clear(dir, DEVICE);
	assert_int_equal(access(note_path, F_OK), 0);
	sysfs_replace("");
	bdi_limit_clear(dir, DEVICE);
	assert_int_equal(access(note_path, F_OK), -1);
	assert_journal("");
}
