/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Disks are found by their labels, read, written and copied; one that hangs delays no others. */
#include "protocol/fields.h"
#include "tests/port/port_test.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "daemon/port/disk/disks.h"
#include "daemon/port/disk/find.h"
#include "daemon/port/system/open_mirrors.h"
#include "daemon/port/system/tool_lock.h"
#include "protocol/disk/superblock_v1.h"

#define MIB UINT64_C(1048576)

#define DISK_BYTES (8 * MIB)

/* A mirror "data" on files "a" and "b" of the directory that stands in for the disks. */
struct lab {
	struct port_test *test;
	struct disks *disks;
	char disks_dir[128];
	uint32_t a, b; /* numbers for effects, after open_mirror() */
	uint64_t token;
};

/* --- labels --- */

static struct uuid uuid_of(uint8_t byte)
{
	struct uuid uuid;

	memset(uuid.bytes, byte, sizeof(uuid.bytes));
	return uuid;
}

static struct superblock label_of(const char *name, uint8_t mirror, unsigned leg)
{
	struct superblock label = {.mirror = uuid_of(mirror), .generation = 1, .slots = 4, .self = leg};

	snprintf(label.name, sizeof(label.name), "%s", name);
	superblock_list_legs(&label, 2);
	label.legs[0].disk = uuid_of((uint8_t)(mirror + 1));
	label.legs[1].disk = uuid_of((uint8_t)(mirror + 2));
	assert_int_equal(superblock_lay_out(&label, DISK_BYTES), 0);
	return label;
}

static struct superblock label_with_legs(unsigned count, unsigned leg)
{
	struct superblock label = label_of("data", 0x10, leg);

	label.generation = GENERATION_FIRST_EPOCH;
	superblock_list_legs(&label, count);
	for (unsigned i = 0; i < count; i++) {
		label.legs[i].disk = uuid_of((uint8_t)(0x11 + i));
		label.legs[i].state = LEG_GOOD;
	}
	return label;
}

static void label_write(const char *path, const struct superblock *label)
{
	unsigned place = generation_has_epoch(label->generation) ? 0 : superblock_block(label->generation);
	uint8_t block[BLOCK_BYTES];
	int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);

	assert_true(fd >= 0);
	superblock_encode(label, block);
	assert_int_equal(pwrite(fd, block, sizeof(block), (off_t)place * BLOCK_BYTES), sizeof(block));
	close(fd);
}

static const char *disk_path(const struct lab *lab, const char *name)
{
	static char paths[4][256];
	static unsigned next;
	char *path = paths[next++ % 4];

	snprintf(path, sizeof(paths[0]), "%s/%s", lab->disks_dir, name);
	return path;
}

static void make_disk(const struct lab *lab, const char *name, const char *mirror, uint8_t uuid, unsigned leg)
{
	struct superblock label = label_of(mirror, uuid, leg);

	label_write(disk_path(lab, name), &label);
	assert_int_equal(truncate(disk_path(lab, name), DISK_BYTES), 0);
}

/* --- the lab --- */

static int lab_begin(void **state)
{
	struct lab *lab = calloc(1, sizeof(*lab));
	void *test;

	assert_non_null(lab);
	port_test_setup(&test);
	lab->test = test;
	snprintf(lab->disks_dir, sizeof(lab->disks_dir), "%s/disks", lab->test->dir);
	assert_int_equal(mkdir(lab->disks_dir, 0700), 0);
	lab->test->config.disks_dir = lab->disks_dir;
	make_disk(lab, "a", "data", 0x10, 0);
	make_disk(lab, "b", "data", 0x10, 1);
	assert_int_equal(disks_open(&lab->test->config, &lab->disks), 0);
	*state = lab;
	return 0;
}

static int lab_end(void **state)
{
	struct lab *lab = *state;
	void *test = lab->test;

	disks_close(lab->disks);
	port_test_teardown(&test);
	free(lab);
	return 0;
}

static void ask(struct lab *lab, struct effect effect)
{
	effect.token = ++lab->token;
	disks_perform(lab->disks, &effect);
}

/* The answer to the last effect, which must be the next event. */
static const struct event *answer(struct lab *lab, enum event_type type)
{
	size_t count = lab->test->event_count + 1;
	const struct event *event;

	port_test_run(lab->test, count);
	event = &lab->test->events[count - 1].event;
	assert_int_equal(event->type, type);
	assert_int_equal(event->token, lab->token);
	return event;
}

static const struct event *find(struct lab *lab, const char *name)
{
	ask(lab, (struct effect){.type = EFFECT_FIND, .find = {.name = name}});
	return answer(lab, EVENT_FOUND);
}

static void close_disk(struct lab *lab, uint32_t disk)
{
	disks_perform(lab->disks, &(struct effect){.type = EFFECT_CLOSE, .disks = {disk}});
}

/* The disk that a leg has, of those found. */
static const struct found_disk *leg_of(const struct event *found, unsigned leg)
{
	struct superblock label;

	for (size_t i = 0; i < found->found.count; i++) {
		assert_int_equal(superblock_decode(found->found.disks[i].label, &label), SUPERBLOCK_GOOD);
		if (label.self == leg)
			return &found->found.disks[i];
	}
	fail_msg("leg %u was not found", leg);
	return NULL;
}

static void open_mirror(struct lab *lab)
{
	const struct event *found = find(lab, "data");

	assert_int_equal(found->found.count, 2);
	lab->a = leg_of(found, 0)->disk;
	lab->b = leg_of(found, 1)->disk;
}

/* Descriptors of a file in any thread of this process. */
static unsigned open_count(const char *path)
{
	DIR *tasks = opendir("/proc/self/task");
	const struct dirent *task, *entry;
	unsigned count = 0;

	assert_non_null(tasks);
	while ((task = readdir(tasks)) != NULL) {
		char name[300], link[512];
		DIR *dir;

		snprintf(name, sizeof(name), "/proc/self/task/%s/fd", task->d_name);
		dir = opendir(name);
		while (dir != NULL && (entry = readdir(dir)) != NULL) {
			ssize_t size = readlinkat(dirfd(dir), entry->d_name, link, sizeof(link) - 1);

			link[size > 0 ? size : 0] = '\0';
			count += strcmp(link, path) == 0;
		}
		if (dir != NULL)
			closedir(dir);
	}
	closedir(tasks);
	return count;
}

static void wait_until_closed(const char *path)
{
	uint64_t end_ns = port_test_now_ns() + PORT_TEST_TIMEOUT_NS;

	while (open_count(path) > 0 && port_test_now_ns() < end_ns)
		usleep(1000);
	assert_int_equal(open_count(path), 0);
}

static struct effect write_effect(uint32_t a, uint32_t b, const struct extent *extents, size_t count,
				  const void *data)
{
	return (struct effect){.type = EFFECT_WRITE,
			       .disks = {a, b},
			       .io = {.extents = extents, .count = count, .data = data}};
}

static void fill(uint8_t *bytes, size_t size, uint64_t seed)
{
	for (size_t i = 0; i < size; i += sizeof(seed)) {
		uint64_t number = unit_random(&seed);

		memcpy(bytes + i, &number, sizeof(number));
	}
}

static void read_file(const char *path, uint64_t offset, void *ret_bytes, size_t size)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);

	assert_true(fd >= 0);
	assert_int_equal(pread(fd, ret_bytes, size, (off_t)offset), size);
	close(fd);
}

static void write_file(const char *path, uint64_t offset, const void *bytes, size_t size)
{
	int fd = open(path, O_WRONLY | O_CLOEXEC);

	assert_true(fd >= 0);
	assert_int_equal(pwrite(fd, bytes, size, (off_t)offset), size);
	close(fd);
}

/* --- finding --- */

static void test_find_by_name(void **state)
{
	struct lab *lab = *state;
	const struct event *found;
	const struct found_disk *b;

	make_disk(lab, "c", "other", 0x20, 0);
	port_test_write(lab->test, "disks/blank", "no label", 8);
	found = find(lab, "data");
	assert_int_equal(found->found.count, 2);
	b = leg_of(found, 1);
	assert_int_not_equal(b->disk, 0);
	assert_int_not_equal(b->disk, leg_of(found, 0)->disk);
	assert_int_equal(b->major, 0);
	assert_int_equal(b->minor, 2); /* the second name */
	assert_int_equal(b->traits.size_bytes, DISK_BYTES);
	assert_string_equal(b->path, disk_path(lab, "b"));
	assert_int_equal(find(lab, "nobody")->found.count, 0);
}

static void test_find_by_uuid(void **state)
{
	struct lab *lab = *state;
	const struct event *found;

	make_disk(lab, "c", "data", 0x20, 0); /* another mirror with that name */
	ask(lab, (struct effect){.type = EFFECT_FIND, .find = {.name = "", .mirror = uuid_of(0x20)}});
	found = answer(lab, EVENT_FOUND);
	assert_int_equal(found->found.count, 1);
	assert_string_equal(found->found.disks[0].path, disk_path(lab, "c"));
	assert_int_equal(find(lab, "data")->found.count, 3);
}

/* A clone is for the core to refuse; a damaged label is no label. */
/* The first disk has missed that the third one was added. */
static void test_newest_label_says_which_legs_are_missing(void **state)
{
	struct labelled_disk disks[] = {{.verdict = SUPERBLOCK_GOOD, .label = label_of("data", 0x10, 0)},
					{.verdict = SUPERBLOCK_GOOD, .label = label_with_legs(3, 1)},
					{.verdict = SUPERBLOCK_GOOD, .label = label_with_legs(3, 2)}};
	const struct find_wanted wanted = {.name = "data"};

	(void)state;
	assert_false(find_is_complete(&wanted, disks, 0));
	assert_false(find_is_complete(&wanted, disks, 2));
	assert_true(find_is_complete(&wanted, disks, 3));
	assert_false(find_is_complete(&wanted, disks + 1, 2));
	disks[1].label.listed = disks[2].label.listed = leg_bit(1) | leg_bit(2);
	assert_true(find_is_complete(&wanted, disks + 1, 2));
}

/* The search would leave out a slow disk once it is complete. */
static void test_search_awaits_members_and_a_joining_disk(void **state)
{
	struct labelled_disk disks[] = {{.verdict = SUPERBLOCK_GOOD, .label = label_of("data", 0x10, 1)},
					{.verdict = SUPERBLOCK_GOOD, .label = label_with_legs(2, 0)},
					{.verdict = SUPERBLOCK_GOOD, .label = label_with_legs(2, 1)}};
	struct find_wanted wanted = {.name = "data"};

	(void)state;
	disks[0].label.legs[1].disk = uuid_of(0x30); /* it was replaced */
	assert_false(find_is_complete(&wanted, disks, 2));
	assert_true(find_is_complete(&wanted, disks, 3));
	wanted.awaited = uuid_of(0x30);
	assert_false(find_is_complete(&wanted, disks + 1, 2));
	assert_true(find_is_complete(&wanted, disks, 3));
}

static void test_find_clones(void **state)
{
	struct lab *lab = *state;
	uint8_t byte = 0xff;

	make_disk(lab, "c", "data", 0x10, 1);
	assert_int_equal(find(lab, "data")->found.count, 3);
	write_file(disk_path(lab, "c"), superblock_block(1) * BLOCK_BYTES + 20, &byte, 1);
	assert_int_equal(find(lab, "data")->found.count, 2);
}

/* The core must see such a disk, or it would take the leg for missing and suggest --degraded. */
static void test_find_newer_format(void **state)
{
	struct lab *lab = *state;
	uint64_t offset = (uint64_t)superblock_block(1) * BLOCK_BYTES;
	uint8_t sector[SECTOR_BYTES];

	read_file(disk_path(lab, "b"), offset, sector, sizeof(sector));
	sector[16] = 2; /* the version */
	sector_seal(sector);
	write_file(disk_path(lab, "b"), offset, sector, sizeof(sector));
	assert_int_equal(find(lab, "data")->found.count, 2);
	assert_int_equal(find(lab, "other")->found.count, 0);
}

/* The disks of this host, not files that stand in for them. */
static void test_find_block_devices(void **state)
{
	struct lab *lab = *state;
	static uint8_t data[BLOCK_BYTES], bytes[BLOCK_BYTES];
	const struct extent extent = {MIB, BLOCK_BYTES};
	struct loop_device device;
	const struct event *found;
	char name[32];
	int claim;

	if (!loop_device_possible())
		skip();
	snprintf(name, sizeof(name), "test-%u", arc4random()); /* other tests run at the same time */
	make_disk(lab, "c", name, 0x40, 0);
	assert_int_equal(loop_device_make(lab->test, "disks/c", DISK_BYTES, &device), 0);
	disks_close(lab->disks);
	lab->test->config.disks_dir = NULL;
	assert_int_equal(disks_open(&lab->test->config, &lab->disks), 0);
	found = find(lab, name);
	assert_int_equal(found->found.count, 1);
	assert_string_equal(found->found.disks[0].path, device.path);
	assert_int_equal(found->found.disks[0].minor, device.minor);
	assert_int_equal(found->found.disks[0].traits.size_bytes, DISK_BYTES);
	fill(data, sizeof(data), 1);
	ask(lab, write_effect(found->found.disks[0].disk, 0, &extent, 1, data));
	assert_int_equal(answer(lab, EVENT_IO)->io.errors[0], 0);
	read_file(disk_path(lab, "c"), MIB, bytes, BLOCK_BYTES);
	assert_memory_equal(bytes, data, BLOCK_BYTES);
	/* As a mounted file system holds it. */
	claim = open(device.path, O_RDONLY | O_EXCL | O_CLOEXEC);
	assert_true(claim >= 0);
	assert_int_equal(find(lab, name)->found.count, 0);
	close(claim);
	assert_int_equal(find(lab, name)->found.count, 1);
	loop_device_free(&device);
}

/* Its reader waits until somebody writes to the pipe. The answer does not wait for it, because both legs were found. */
static void test_find_beside_a_disk_that_hangs(void **state)
{
	struct lab *lab = *state;
	uint64_t begin_ns;
	int fd;

	assert_int_equal(mkfifo(disk_path(lab, "hangs"), 0600), 0);
	begin_ns = port_test_now_ns();
	assert_int_equal(find(lab, "data")->found.count, 2);
	assert_true(port_test_now_ns() - begin_ns < UINT64_C(5000000000));
	fd = open(disk_path(lab, "hangs"), O_WRONLY | O_NONBLOCK | O_CLOEXEC);
	assert_true(fd >= 0); /* somebody reads */
	close(fd);
}

/* When a daemon starts, it looks for the disks of all mirrors of the host. */
static void test_find_many_at_once(void **state)
{
	enum { MIRRORS = 20 };
	struct lab *lab = *state;
	char names[MIRRORS][MIRROR_NAME_BYTES];

	for (unsigned i = 0; i < MIRRORS; i++) {
		snprintf(names[i], sizeof(names[i]), "mirror%u", i);
		make_disk(lab, names[i], names[i], (uint8_t)(0x40 + 4 * i), 0);
	}
	for (unsigned i = 0; i < MIRRORS; i++)
		ask(lab, (struct effect){.type = EFFECT_FIND, .find = {.name = names[i]}});
	port_test_run(lab->test, MIRRORS);
	for (unsigned i = 0; i < MIRRORS; i++)
		assert_int_equal(lab->test->events[i].event.found.count, 1);
}

/* The lock of a killed daemon whose I/O is not over. What it has written by then is seen. */
static void test_find_waits_for_a_former_daemon(void **state)
{
	struct lab *lab = *state;
	struct superblock newer = label_of("data", 0x10, 1);
	const char *path = port_test_path(lab->test, "io.0:2.00000000000000aa.7");
	int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	const struct event *found;
	struct superblock label;

	assert_true(fd >= 0);
	assert_int_equal(flock(fd, LOCK_EX), 0);
	make_disk(lab, "c", "other", 0x20, 0);
	ask(lab, (struct effect){.type = EFFECT_FIND, .find = {.name = "data"}});
	port_test_run_for(lab->test, 300);
	assert_int_equal(lab->test->event_count, 0);
	lab->token++;
	disks_perform(lab->disks,
		      &(struct effect){.type = EFFECT_FIND, .token = lab->token, .find = {.name = "other"}});
	assert_int_equal(answer(lab, EVENT_FOUND)->found.count, 1); /* other mirrors do not wait */
	newer.generation = 2;
	label_write(disk_path(lab, "b"), &newer);
	close(fd);
	lab->token--;
	found = answer(lab, EVENT_FOUND);
	assert_int_equal(superblock_decode(leg_of(found, 1)->label, &label), SUPERBLOCK_GOOD);
	assert_int_equal(label.generation, 2);
	assert_int_equal(access(path, F_OK), -1); /* removed */
}

/* Other threads of the daemon do not have them: those may hang in something else. */
static void test_descriptors(void **state)
{
	struct lab *lab = *state;
	char path[256];

	snprintf(path, sizeof(path), "%s", disk_path(lab, "a"));
	open_mirror(lab);
	assert_true(open_count(path) > 0);
	assert_int_equal(port_test_open_count(path), 0);
	close_disk(lab, lab->a);
	close_disk(lab, lab->b);
	wait_until_closed(path);
	open_mirror(lab); /* anew */
}

static size_t open_mirrors(const struct lab *lab, struct open_mirror *ret_first)
{
	struct open_mirror *mirrors;
	size_t count = open_mirrors_read(lab->test->config.run_dir, &mirrors);

	if (count > 0)
		*ret_first = mirrors[0];
	free(mirrors);
	return count;
}

/* The next daemon learns which mirrors this one had in use when it ended. */
static void test_mirrors_in_use_are_remembered(void **state)
{
	struct effect effect = {.type = EFFECT_REMEMBER,
				.remember = {.mirror = uuid_of(0x10), .name = "data", .in_use = true}};
	struct lab *lab = *state;
	struct open_mirror mirror;

	port_test_write(lab->test, "open.data", "", 0); /* somebody else's */
	assert_int_equal(open_mirrors(lab, &mirror), 0);
	disks_perform(lab->disks, &effect);
	disks_close(lab->disks);
	assert_int_equal(open_mirrors(lab, &mirror), 1);
	assert_string_equal(mirror.name, "data");
	assert_true(uuid_equal(&mirror.id, &effect.remember.mirror));
	assert_int_equal(disks_open(&lab->test->config, &lab->disks), 0);
	effect.remember.in_use = false;
	disks_perform(lab->disks, &effect);
	assert_int_equal(open_mirrors(lab, &mirror), 0);
}

/* The sizes are those of release 0.7. */
static void test_damaged_open_file_counts_as_empty(void **state)
{
	enum { WHOLE = 168, WITHOUT_NOTE = 120 };
	const struct effect effect = {.type = EFFECT_REMEMBER,
				      .remember = {.mirror = uuid_of(0x10),
						   .name = "data",
						   .in_use = true,
						   .generation = 7,
						   .service = {SERVICE_RUNNING, {1, 2, 3, 4}}}};
	const struct heartbeat_receipt none[LEGS] = {0};
	struct lab *lab = *state;
	struct open_mirror mirror;
	char path[PATH_MAX], id[UUID_TEXT_BYTES];
	uint8_t good[WHOLE];

	disks_perform(lab->disks, &effect);
	assert_int_equal(open_mirrors(lab, &mirror), 1);
	assert_int_equal(mirror.generation, 7);
	assert_int_equal(mirror.service.state, SERVICE_RUNNING);
	assert_int_equal(mirror.service.incarnations[3], 4);
	uuid_format(&mirror.id, id);
	(void)snprintf(path, sizeof(path), "%s/open.%s.data", lab->test->config.run_dir, id);
	read_file(path, 0, good, WHOLE);
	for (unsigned at = 0; at < WHOLE; at++) {
		write_file(path, 0, good, WHOLE);
		write_file(path, at, &(uint8_t){good[at] ^ 1}, 1);
		assert_int_equal(open_mirrors(lab, &mirror), 1);
		assert_memory_equal(mirror.receipts, none, sizeof(none));
		assert_int_equal(mirror.generation, 0);
		assert_int_equal(mirror.service.state, SERVICE_UNKNOWN);

		write_file(path, 0, good, WHOLE);
		assert_int_equal(truncate(path, at), 0);
		assert_int_equal(open_mirrors(lab, &mirror), 1);
		assert_int_equal(mirror.generation, at == WITHOUT_NOTE ? 7 : 0);
		assert_int_equal(mirror.service.state, SERVICE_UNKNOWN);
	}
}

/* --- reading and writing --- */

static void test_write_and_read(void **state)
{
	struct lab *lab = *state;
	static uint8_t data[3 * BLOCK_BYTES], bytes[BLOCK_BYTES];
	const struct extent extents[] = {{MIB, BLOCK_BYTES}, {3 * MIB, 2 * BLOCK_BYTES}};
	const struct event *event;

	fill(data, sizeof(data), 1);
	open_mirror(lab);
	ask(lab, write_effect(lab->a, lab->b, extents, 2, data));
	event = answer(lab, EVENT_IO);
	assert_int_equal(event->io.errors[0], 0);
	assert_int_equal(event->io.errors[1], 0);
	read_file(disk_path(lab, "a"), MIB, bytes, BLOCK_BYTES);
	assert_memory_equal(bytes, data, BLOCK_BYTES);
	read_file(disk_path(lab, "b"), 3 * MIB + BLOCK_BYTES, bytes, BLOCK_BYTES);
	assert_memory_equal(bytes, data + 2 * BLOCK_BYTES, BLOCK_BYTES);
	ask(lab,
	    (struct effect){.type = EFFECT_READ, .disks = {lab->b}, .io = {.extents = extents, .count = 2}});
	event = answer(lab, EVENT_IO);
	assert_int_equal(event->io.errors[0], 0);
	assert_int_equal(event->io.size, sizeof(data));
	assert_memory_equal(event->io.bytes, data, sizeof(data));
}

static void test_read_after_a_write(void **state)
{
	static uint8_t data[BLOCK_BYTES], old[BLOCK_BYTES];
	const struct extent extent = {MIB, BLOCK_BYTES};
	struct lab *lab = *state;
	struct effect effect;
	const struct event *event;

	fill(data, sizeof(data), 1);
	fill(old, sizeof(old), 2);
	open_mirror(lab);
	write_file(disk_path(lab, "b"), 2 * MIB, old, sizeof(old));
	effect = write_effect(lab->a, lab->b, &extent, 1, data);
	effect.io.after = (struct extent){MIB, 2 * MIB};
	effect.io.after_disk = 1;
	ask(lab, effect);
	event = answer(lab, EVENT_IO);
	assert_int_equal(event->io.errors[0], 0);
	assert_int_equal(event->io.errors[1], 0);
	assert_int_equal(event->io.size, 2 * MIB);
	assert_memory_equal(event->io.bytes, data, BLOCK_BYTES);
	assert_memory_equal(event->io.bytes + MIB, old, BLOCK_BYTES);

	/* Beyond the end of the disk. */
	effect.io.after.offset_bytes = UINT64_C(1) << 40;
	ask(lab, effect);
	event = answer(lab, EVENT_IO);
	assert_int_equal(event->io.errors[0], 0);
	assert_int_equal(event->io.errors[1], 0);
	assert_int_equal(event->io.size, 0);
}

static void test_write_to_one_disk(void **state)
{
	struct lab *lab = *state;
	static uint8_t data[BLOCK_BYTES], bytes[BLOCK_BYTES];
	const struct extent extent = {MIB, BLOCK_BYTES};
	const struct event *event;

	fill(data, sizeof(data), 1);
	open_mirror(lab);
	ask(lab, write_effect(0, lab->b, &extent, 1, data));
	assert_int_equal(answer(lab, EVENT_IO)->io.errors[1], 0);
	read_file(disk_path(lab, "b"), MIB, bytes, BLOCK_BYTES);
	assert_memory_equal(bytes, data, BLOCK_BYTES);
	read_file(disk_path(lab, "a"), MIB, bytes, BLOCK_BYTES);
	assert_memory_not_equal(bytes, data, BLOCK_BYTES);
	ask(lab, write_effect(0, 0, &extent, 1, data));
	event = answer(lab, EVENT_IO);
	assert_int_equal(event->io.errors[0], -ENODEV);
	assert_int_equal(event->io.errors[1], -ENODEV);
}

static void test_write_to_three_of_four_disks(void **state)
{
	static const char *const names[LEGS] = {"a", "b", "c", "d"};
	static uint8_t data[BLOCK_BYTES], bytes[BLOCK_BYTES];
	const struct extent extent = {MIB, BLOCK_BYTES};
	struct effect effect = write_effect(0, 0, &extent, 1, data);
	struct lab *lab = *state;
	const struct event *event;

	for (unsigned leg = 0; leg < LEGS; leg++) {
		struct superblock label = label_with_legs(LEGS, leg);

		assert_true(truncate(disk_path(lab, names[leg]), 0) == 0 || errno == ENOENT);
		label_write(disk_path(lab, names[leg]), &label);
		assert_int_equal(truncate(disk_path(lab, names[leg]), DISK_BYTES), 0);
	}
	event = find(lab, "data");
	for (unsigned leg = 0; leg < LEGS; leg++)
		effect.disks[leg] = leg == 1 ? 0 : leg_of(event, leg)->disk;
	fill(data, sizeof(data), 1);
	effect.io.after = extent;
	effect.io.after_disk = 3;
	ask(lab, effect);
	event = answer(lab, EVENT_IO);
	assert_memory_equal(event->io.bytes, data, BLOCK_BYTES);
	for (unsigned leg = 0; leg < LEGS; leg++) {
		assert_int_equal(event->io.errors[leg], 0);
		read_file(disk_path(lab, names[leg]), MIB, bytes, BLOCK_BYTES);
		assert_int_equal(memcmp(bytes, data, BLOCK_BYTES) == 0, leg != 1);
	}
	close_disk(lab, effect.disks[3]);
	wait_until_closed(disk_path(lab, "d"));
}

/* Reads that are larger than usual, and many at a time. */
static void test_many_effects(void **state)
{
	struct lab *lab = *state;
	static uint8_t data[64][BLOCK_BYTES];
	const struct extent all = {MIB, sizeof(data)};
	const struct event *event;

	open_mirror(lab);
	for (unsigned i = 0; i < 64; i++) {
		const struct extent extent = {MIB + i * BLOCK_BYTES, BLOCK_BYTES};

		fill(data[i], BLOCK_BYTES, i);
		ask(lab, write_effect(lab->a, lab->b, &extent, 1, data[i]));
	}
	port_test_run(lab->test, 1 + 64);
	for (unsigned i = 1; i <= 64; i++)
		assert_int_equal(lab->test->events[i].event.io.errors[0], 0);
	ask(lab,
	    (struct effect){.type = EFFECT_READ, .disks = {lab->a}, .io = {.extents = &all, .count = 1}});
	event = answer(lab, EVENT_IO);
	assert_memory_equal(event->io.bytes, data, sizeof(data));
}

/* The core may close a disk while something is under way there. */
static void test_close_during_writes(void **state)
{
	struct lab *lab = *state;
	static uint8_t data[BLOCK_BYTES], bytes[BLOCK_BYTES];

	fill(data, sizeof(data), 1);
	open_mirror(lab);
	for (unsigned i = 0; i < 20; i++) {
		const struct extent extent = {MIB + i * BLOCK_BYTES, BLOCK_BYTES};

		ask(lab, write_effect(lab->a, lab->b, &extent, 1, data));
	}
	close_disk(lab, lab->a);
	close_disk(lab, lab->b);
	port_test_run(lab->test, 1 + 20);
	for (unsigned i = 0; i < 20; i++) {
		assert_int_equal(lab->test->events[1 + i].event.io.errors[0], 0);
		read_file(disk_path(lab, "b"), MIB + i * BLOCK_BYTES, bytes, BLOCK_BYTES);
		assert_memory_equal(bytes, data, BLOCK_BYTES);
	}
	wait_until_closed(disk_path(lab, "b"));
}

/* --- EFFECT_CHECK_IDLE --- */

static struct effect idle_effect(uint8_t mirror)
{
	return (struct effect){.type = EFFECT_CHECK_IDLE, .idle.mirror = uuid_of(mirror)};
}

static const struct event *check_idle(struct lab *lab, uint8_t mirror)
{
	ask(lab, idle_effect(mirror));
	return answer(lab, EVENT_IDLE_CHECKED);
}

/* A request counts until the loop has answered it. */
static bool is_reported(struct lab *lab, enum effect_type type, bool closes, uint8_t mirror)
{
	static const uint8_t data[BLOCK_BYTES];
	const struct extent extent = {MIB, BLOCK_BYTES};
	size_t count = lab->test->event_count;
	const struct event *event;

	ask(lab, (struct effect){.type = type,
				 .disks = {lab->b},
				 .io = {.extents = &extent, .count = 1, .data = data}});
	if (closes)
		close_disk(lab, lab->b);
	ask(lab, idle_effect(mirror));
	port_test_run(lab->test, count + 2);
	event = &lab->test->events[count + (lab->test->events[count].event.type == EVENT_IO)].event;
	assert_int_equal(event->type, EVENT_IDLE_CHECKED);
	return event->idle.has_io;
}

static void test_idle_check_sees_io_to_closed_disks(void **state)
{
	struct lab *lab = *state;

	open_mirror(lab);
	assert_false(is_reported(lab, EFFECT_FLUSH, false, 0x10));
	assert_true(is_reported(lab, EFFECT_FLUSH, true, 0x10));
	assert_false(check_idle(lab, 0x10)->idle.has_io);
	open_mirror(lab);
	assert_false(is_reported(lab, EFFECT_FLUSH, true, 0x20));
	open_mirror(lab);
	assert_true(is_reported(lab, EFFECT_WRITE, true, 0x10));
	open_mirror(lab);
	assert_false(is_reported(lab, EFFECT_READ, true, 0x10));
}

static void test_idle_check_sees_a_former_daemon(void **state)
{
	struct lab *lab = *state;
	struct disks *former = lab->disks;

	open_mirror(lab);
	assert_int_equal(disks_open(&lab->test->config, &lab->disks), 0);
	assert_true(check_idle(lab, 0x10)->idle.has_io);
	assert_false(check_idle(lab, 0x20)->idle.has_io);
	disks_close(former);
	/* The threads release their descriptors only after they can be joined. */
	for (unsigned i = 0; i < 100 && check_idle(lab, 0x10)->idle.has_io; i++)
		port_test_run_for(lab->test, 20);
	assert_false(check_idle(lab, 0x10)->idle.has_io);
}

static void test_idle_check_sees_a_tool_until_it_exits(void **state)
{
	struct lab *lab = *state;
	const struct uuid mirror = uuid_of(0x10);
	int status;
	pid_t tool;

	assert_false(check_idle(lab, 0x10)->idle.tool_runs);
	tool = fork();
	assert_true(tool >= 0);
	if (tool == 0) {
		(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
		_exit(tool_lock_take(lab->test->config.run_dir, &mirror) == 0 ? raise(SIGSTOP) : 1);
	}
	assert_true(waitpid(tool, &status, WUNTRACED) == tool && WIFSTOPPED(status));
	assert_true(check_idle(lab, 0x10)->idle.tool_runs);
	assert_false(check_idle(lab, 0x20)->idle.tool_runs);
	assert_int_equal(tool_lock_take(lab->test->config.run_dir, &mirror), -EAGAIN);
	assert_int_equal(kill(tool, SIGKILL), 0);
	assert_int_equal(waitpid(tool, &status, 0), tool);
	assert_false(check_idle(lab, 0x10)->idle.tool_runs);
}

/* The caller links the path of disk b to the device, or to one on top of it. */
static void move_b_to_loop_device(struct lab *lab, struct loop_device *device)
{
	if (!loop_device_possible())
		skip();
	assert_int_equal(rename(disk_path(lab, "b"), port_test_path(lab->test, "backing")), 0);
	assert_int_equal(loop_device_make(lab->test, "backing", DISK_BYTES, device), 0);
}

/* A loop device that becomes read-only: an error for each disk. */
static void test_errors_of_one_disk(void **state)
{
	struct lab *lab = *state;
	static uint8_t data[BLOCK_BYTES], bytes[BLOCK_BYTES];
	const struct extent extent = {MIB, BLOCK_BYTES}, outside = {DISK_BYTES, BLOCK_BYTES};
	struct loop_device device;
	const struct event *event;
	int read_only = 1, writable = 0;

	move_b_to_loop_device(lab, &device);
	assert_int_equal(symlink(device.path, disk_path(lab, "b")), 0);
	open_mirror(lab);
	fill(data, sizeof(data), 1);
	ask(lab, write_effect(lab->a, lab->b, &extent, 1, data));
	assert_int_equal(answer(lab, EVENT_IO)->io.errors[1], 0);
	assert_int_equal(ioctl(device.fd, BLKROSET, &read_only), 0);
	fill(data, sizeof(data), 2);
	ask(lab, write_effect(lab->a, lab->b, &extent, 1, data));
	event = answer(lab, EVENT_IO);
	assert_int_equal(event->io.errors[0], 0);
	assert_int_equal(event->io.errors[1], -EPERM);
	read_file(disk_path(lab, "a"), MIB, bytes, BLOCK_BYTES);
	assert_memory_equal(bytes, data, BLOCK_BYTES);
	ask(lab,
	    (struct effect){.type = EFFECT_READ, .disks = {lab->b}, .io = {.extents = &outside, .count = 1}});
	event = answer(lab, EVENT_IO);
	assert_int_equal(event->io.errors[0], -EIO);
	assert_int_equal(event->io.size, 0);
	ask(lab, (struct effect){.type = EFFECT_FLUSH, .disks = {lab->a, lab->b}});
	event = answer(lab, EVENT_IO);
	assert_int_equal(event->io.errors[0], 0);
	assert_int_equal(event->io.errors[1], 0);
	assert_int_equal(ioctl(device.fd, BLKROSET, &writable), 0); /* it stays so for the next user */
	loop_device_free(&device);
}

static bool set_cache(const struct loop_device *device, const char *mode)
{
	char path[64];
	bool is_set;
	int fd;

	(void)snprintf(path, sizeof(path), "/sys/dev/block/%u:%u/queue/write_cache", device->major,
		       device->minor);
	fd = open(path, O_WRONLY | O_CLOEXEC);
	if (fd < 0)
		return false;
	is_set = write(fd, mode, strlen(mode)) > 0;
	close(fd);
	return is_set;
}

static bool read_finds_no_cache(struct lab *lab, bool checks_cache)
{
	const struct extent extent = {MIB, BLOCK_BYTES};

	ask(lab, (struct effect){.type = EFFECT_READ,
				 .disks = {lab->b},
				 .io = {.extents = &extent, .count = 1, .checks_cache = checks_cache}});
	return answer(lab, EVENT_IO)->io.is_write_through;
}

static void test_read_checks_the_cache(void **state)
{
	struct lab *lab = *state;
	struct loop_device device;
	bool if_asked, unasked;

	move_b_to_loop_device(lab, &device);
	assert_int_equal(symlink(device.path, disk_path(lab, "b")), 0);
	open_mirror(lab);
	if (!set_cache(&device, "write through")) {
		loop_device_free(&device);
		skip();
	}
	if_asked = read_finds_no_cache(lab, true);
	unasked = read_finds_no_cache(lab, false);
	assert_true(set_cache(&device, "write back")); /* it stays so for the next user */
	assert_true(if_asked && !unasked);
	assert_false(read_finds_no_cache(lab, true));
	loop_device_free(&device);
}

/* --- copying --- */

/* Not whole pieces, and not even whole blocks at the end. */
#define COPY_OFFSET (MIB + BLOCK_BYTES)
#define COPY_BYTES  (5 * MIB + 3 * BLOCK_BYTES + 512)

static uint8_t source[DISK_BYTES], target[DISK_BYTES], found_bytes[DISK_BYTES];

/* Fill both disks but for their labels, and remember what is there. */
static void fill_disks(struct lab *lab)
{
	fill(source, sizeof(source), 1);
	fill(target, sizeof(target), 2);
	read_file(disk_path(lab, "a"), 0, source, SUPERBLOCK_AREA_BYTES);
	read_file(disk_path(lab, "b"), 0, target, SUPERBLOCK_AREA_BYTES);
	write_file(disk_path(lab, "a"), 0, source, sizeof(source));
	write_file(disk_path(lab, "b"), 0, target, sizeof(target));
}

static const struct event *copy(struct lab *lab, enum copy_kind kind, uint64_t offset_bytes,
				uint64_t size_bytes)
{
	ask(lab,
	    (struct effect){.type = EFFECT_COPY,
			    .disks = {lab->a, lab->b},
			    .copy = {.kind = kind, .offset_bytes = offset_bytes, .size_bytes = size_bytes}});
	return answer(lab, EVENT_IO);
}

/* Returns what was rewritten on b. */
static uint64_t repair(struct lab *lab, uint64_t offset_bytes, uint64_t size_bytes)
{
	const struct merge_plan plan = {.inputs = FIRST_LEGS, .order = {0, 1}};
	const struct merge_result *result;

	ask(lab, (struct effect){.type = EFFECT_COPY,
				 .disks = {lab->a, lab->b},
				 .copy = {COPY_MERGE, offset_bytes, size_bytes, &plan}});
	result = answer(lab, EVENT_IO)->io.merge;
	assert_int_equal(result->errors[0], 0);
	assert_int_equal(result->errors[1], 0);
	return result->repaired_bytes[1];
}

static void assert_disks(struct lab *lab)
{
	read_file(disk_path(lab, "a"), 0, found_bytes, DISK_BYTES);
	assert_memory_equal(found_bytes, source, DISK_BYTES);
	read_file(disk_path(lab, "b"), 0, found_bytes, DISK_BYTES);
	assert_memory_equal(found_bytes, target, DISK_BYTES);
}

static void assert_copied(const struct event *event, uint64_t different_bytes)
{
	assert_int_equal(event->io.errors[0], 0);
	assert_int_equal(event->io.errors[1], 0);
	assert_int_equal(event->io.different_bytes, different_bytes);
}

static void test_copy_all(void **state)
{
	struct lab *lab = *state;

	fill_disks(lab);
	open_mirror(lab);
	assert_copied(copy(lab, COPY_ALL, COPY_OFFSET, COPY_BYTES), 0);
	memcpy(target + COPY_OFFSET, source + COPY_OFFSET, COPY_BYTES);
	assert_disks(lab);
}

static void test_copy_compare(void **state)
{
	struct lab *lab = *state;

	fill_disks(lab);
	open_mirror(lab);
	assert_copied(copy(lab, COPY_COMPARE, COPY_OFFSET, COPY_BYTES), COPY_BYTES);
	assert_disks(lab);
	assert_copied(copy(lab, COPY_ALL, COPY_OFFSET, COPY_BYTES), 0);
	memcpy(target + COPY_OFFSET, source + COPY_OFFSET, COPY_BYTES);
	assert_disks(lab);
	/* A byte in two blocks that lie side by side in different pieces, and in the last half block. */
	target[COPY_OFFSET + MIB - 1] ^= 1;
	target[COPY_OFFSET + MIB] ^= 1;
	target[COPY_OFFSET + COPY_BYTES - 1] ^= 1;
	write_file(disk_path(lab, "b"), 0, target, sizeof(target));
	assert_copied(copy(lab, COPY_COMPARE, COPY_OFFSET, COPY_BYTES), 2 * BLOCK_BYTES + 512);
	assert_disks(lab);
	assert_copied(copy(lab, COPY_ALL, COPY_OFFSET, COPY_BYTES), 0);
	memcpy(target + COPY_OFFSET, source + COPY_OFFSET, COPY_BYTES);
	assert_disks(lab);
	assert_copied(copy(lab, COPY_COMPARE, COPY_OFFSET, COPY_BYTES), 0);
}

/* A file that is shorter than a disk cannot be read at its end, but written. Only the last piece is there: a write makes
 * all before it readable. */
static void test_copy_unreadable(void **state)
{
	struct lab *lab = *state;
	uint64_t readable = 7 * MIB + 5 * BLOCK_BYTES;

	fill_disks(lab);
	open_mirror(lab);
	assert_int_equal(truncate(disk_path(lab, "b"), (off_t)readable), 0);
	assert_int_equal(repair(lab, MIB, 7 * MIB), DISK_BYTES - readable);
	memcpy(target + readable, source + readable, DISK_BYTES - readable);
	assert_disks(lab);
	assert_int_equal(repair(lab, MIB, 7 * MIB), 0);
	assert_disks(lab);
	/* It is different, too. */
	assert_int_equal(truncate(disk_path(lab, "b"), DISK_BYTES - MIB), 0);
	assert_copied(copy(lab, COPY_COMPARE, 7 * MIB, MIB), MIB);
	assert_int_equal(repair(lab, 7 * MIB, MIB), MIB);
	memcpy(target + 7 * MIB, source + 7 * MIB, MIB);
	assert_disks(lab);
}

static bool dmsetup(const char *arguments)
{
	char command[512];

	snprintf(command, sizeof(command), "DM_DISABLE_UDEV=1 dmsetup %s >/dev/null 2>&1", arguments);
	return system(command) == 0;
}

/* dm-dust has sectors that cannot be read until they are written. */
static void test_copy_bad_sectors(void **state)
{
	struct lab *lab = *state;
	struct loop_device device;
	char arguments[256];

	fill_disks(lab);
	move_b_to_loop_device(lab, &device);
	snprintf(arguments, sizeof(arguments), "create mirrorlogd-dust --table '0 %u dust %s 0 512'",
		 (unsigned)(DISK_BYTES / 512), device.path);
	if (!dmsetup(arguments)) {
		loop_device_free(&device);
		skip();
	}
	assert_int_equal(symlink("/dev/mapper/mirrorlogd-dust", disk_path(lab, "b")), 0);
	open_mirror(lab);
	assert_true(dmsetup("message mirrorlogd-dust 0 addbadblock 4100")); /* in two blocks of one piece */
	assert_true(dmsetup("message mirrorlogd-dust 0 addbadblock 4119"));
	assert_true(dmsetup("message mirrorlogd-dust 0 addbadblock 9000"));
	assert_true(dmsetup("message mirrorlogd-dust 0 enable"));
	assert_copied(copy(lab, COPY_COMPARE, MIB, MIB), MIB);
	assert_int_equal(repair(lab, MIB, 7 * MIB), 3 * BLOCK_BYTES);
	memcpy(target + 4096 * 512, source + 4096 * 512, BLOCK_BYTES);
	memcpy(target + 4112 * 512, source + 4112 * 512, BLOCK_BYTES);
	memcpy(target + 9000 * 512, source + 9000 * 512, BLOCK_BYTES);
	assert_disks(lab);
	close_disk(lab, lab->a);
	close_disk(lab, lab->b);
	wait_until_closed("/dev/mapper/mirrorlogd-dust");
	assert_true(dmsetup("remove --retry mirrorlogd-dust"));
	loop_device_free(&device);
}

static void test_copy_errors(void **state)
{
	struct lab *lab = *state;
	const struct event *event;

	fill_disks(lab);
	open_mirror(lab);
	assert_int_equal(truncate(disk_path(lab, "a"), 3 * MIB), 0);
	event = copy(lab, COPY_ALL, 2 * MIB, 4 * MIB);
	assert_int_equal(event->io.errors[0], -EIO);
	assert_int_equal(event->io.errors[1], 0);
}

/* --- a disk that hangs --- */

/* A file system that is frozen: its files can be read, and who writes to one hangs, also when killed. */
struct ice {
	struct loop_device device;
	char dir[128];
	int fd;
	bool frozen;
};

static struct ice ice;

/* Returns false where that is not possible. */
static bool ice_make(const struct lab *lab)
{
	char command[256];

	if (!loop_device_possible())
		return false;
	assert_int_equal(loop_device_make(lab->test, "ice", 32 * MIB, &ice.device), 0);
	snprintf(command, sizeof(command), "mkfs.ext4 -q %s", ice.device.path);
	snprintf(ice.dir, sizeof(ice.dir), "%s/frozen", lab->test->dir);
	assert_int_equal(mkdir(ice.dir, 0700), 0);
	if (system(command) != 0 || mount(ice.device.path, ice.dir, "ext4", 0, NULL) != 0) {
		loop_device_free(&ice.device);
		return false;
	}
	ice.fd = open(ice.dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	assert_true(ice.fd >= 0);
	return true;
}

static void ice_melt(void)
{
	ice.frozen = false;
	assert_int_equal(ioctl(ice.fd, FITHAW, 0), 0);
}

/* After a test that failed: what hangs would do so for ever. */
static int ice_end(void **state)
{
	if (ice.frozen)
		ice_melt();
	return lab_end(state);
}

static void ice_free(void)
{
	close(ice.fd);
	assert_int_equal(umount2(ice.dir, MNT_DETACH), 0);
	loop_device_free(&ice.device);
}

/* A mirror "slow" on a disk that hangs, beside the mirror "data". */
static void freeze_slow(const struct lab *lab)
{
	char path[256];

	snprintf(path, sizeof(path), "%s/slow", ice.dir);
	assert_int_equal(symlink(path, disk_path(lab, "slow")), 0);
	make_disk(lab, "slow", "slow", 0x30, 0);
	assert_int_equal(ioctl(ice.fd, FIFREEZE, 0), 0);
	ice.frozen = true;
}

/* What another process of this program does: it opens both mirrors, writes to the slow one, and says so. */
[[noreturn]] static void former_daemon(const char *run_dir, const char *disks_dir, bool stops)
{
	static uint8_t data[BLOCK_BYTES];
	const struct extent extent = {MIB, BLOCK_BYTES};
	struct lab lab = {.token = 0};
	void *test;

	port_test_setup(&test);
	lab.test = test;
	rmdir(lab.test->dir);
	lab.test->config.run_dir = run_dir;
	lab.test->config.disks_dir = disks_dir;
	assert_int_equal(disks_open(&lab.test->config, &lab.disks), 0);
	open_mirror(&lab);
	lab.b = find(&lab, "slow")->found.disks[0].disk;
	disks_perform(lab.disks, &(struct effect){.type = EFFECT_WRITE,
						  .token = 99,
						  .disks = {lab.b},
						  .io = {.extents = &extent, .count = 1, .data = data}});
	port_test_run_for(lab.test, 200);
	/* Others do not wait for it, not even of the same mirror. */
	ask(&lab, write_effect(lab.a, 0, &extent, 1, data));
	assert_int_equal(answer(&lab, EVENT_IO)->io.errors[0], 0);
	ask(&lab,
	    (struct effect){.type = EFFECT_READ, .disks = {lab.b}, .io = {.extents = &extent, .count = 1}});
	assert_int_equal(answer(&lab, EVENT_IO)->io.errors[0], 0);
	if (stops)
		disks_close(lab.disks);
	assert_int_equal(write(STDOUT_FILENO, "x", 1), 1);
	for (;;)
		pause();
}

static pid_t former_start(const struct lab *lab, bool stops)
{
	int ends[2];
	char byte;
	pid_t pid;

	assert_int_equal(pipe2(ends, O_CLOEXEC), 0);
	pid = fork();
	if (pid == 0) {
		dup2(ends[1], STDOUT_FILENO);
		execl("/proc/self/exe", "test", lab->test->dir, lab->disks_dir, stops ? "stops" : "runs",
		      NULL);
		_exit(1);
	}
	close(ends[1]);
	assert_int_equal(read(ends[0], &byte, 1), 1);
	close(ends[0]);
	return pid;
}

/* A daemon is killed, or ends in order, while a disk hangs. The next one waits for that disk, not for others. */
static void hang(struct lab *lab, bool stops)
{
	pid_t former;

	if (!ice_make(lab))
		skip();
	freeze_slow(lab);
	former = former_start(lab, stops);
	assert_int_equal(kill(former, SIGKILL), 0);
	open_mirror(lab);
	assert_int_equal(waitpid(former, NULL, WNOHANG), 0); /* it cannot end yet */
	ask(lab, (struct effect){.type = EFFECT_FIND, .find = {.name = "slow"}});
	port_test_run_for(lab->test, 300);
	assert_int_equal(lab->test->event_count, 1);
	ice_melt();
	assert_int_equal(answer(lab, EVENT_FOUND)->found.count, 1);
	assert_int_equal(waitpid(former, NULL, 0), former);
	ice_free();
}

static void test_killed_while_a_disk_hangs(void **state)
{
	hang(*state, false);
}

static void test_stopped_while_a_disk_hangs(void **state)
{
	hang(*state, true);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, lab_begin, lab_end)

int main(int argc, char *argv[])
{
	static const struct CMUnitTest tests[] = {
	    TEST(test_find_by_name),
	    TEST(test_find_by_uuid),
	    TEST(test_newest_label_says_which_legs_are_missing),
	    TEST(test_search_awaits_members_and_a_joining_disk),
	    TEST(test_find_clones),
	    TEST(test_find_newer_format),
	    TEST(test_find_block_devices),
	    TEST(test_find_beside_a_disk_that_hangs),
	    TEST(test_find_many_at_once),
	    TEST(test_find_waits_for_a_former_daemon),
	    TEST(test_descriptors),
	    TEST(test_mirrors_in_use_are_remembered),
	    TEST(test_damaged_open_file_counts_as_empty),
	    TEST(test_write_and_read),
	    TEST(test_read_after_a_write),
	    TEST(test_write_to_one_disk),
	    TEST(test_write_to_three_of_four_disks),
	    TEST(test_many_effects),
	    TEST(test_close_during_writes),
	    TEST(test_idle_check_sees_io_to_closed_disks),
	    TEST(test_idle_check_sees_a_former_daemon),
	    TEST(test_idle_check_sees_a_tool_until_it_exits),
	    TEST(test_errors_of_one_disk),
	    TEST(test_read_checks_the_cache),
	    TEST(test_copy_all),
	    TEST(test_copy_compare),
	    TEST(test_copy_unreadable),
	    TEST(test_copy_bad_sectors),
	    TEST(test_copy_errors),
	    cmocka_unit_test_setup_teardown(test_killed_while_a_disk_hangs, lab_begin, ice_end),
	    cmocka_unit_test_setup_teardown(test_stopped_while_a_disk_hangs, lab_begin, ice_end),
	};

	if (argc == 4)
		former_daemon(argv[1], argv[2], strcmp(argv[3], "stops") == 0);
	/* For the mounts; also for all threads that are started later. */
	if (unshare(CLONE_NEWNS) == 0)
		assert_int_equal(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
