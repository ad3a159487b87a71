/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the daemon concludes from the devices of a mirror, and the rounds of its I/O sampler. The kernel and the cores are fakes. */
#include <errno.h>
#include <fcntl.h>
#include <linux/dm-ioctl.h>
#include <sys/ioctl.h>
#include <sys/sysmacros.h>

#include "daemon/core/external/status.h"
#include "daemon/core/managed/status.h"
#include "daemon/port/disk/io_stats.h"
#include "daemon/port/system/sysfs.h"
#include "daemon/sampling/device_inspector.h"
#include "daemon/sampling/device_node.h"
#include "daemon/sampling/io_sampler.h"
#include "daemon/tables/table_lines.h"
#include "daemon/writeback/writeback_watch.h"
#include "tests/unit/call_list.h"

/* --- the devices --- */

/* Each device has the number 253:INDEX. */
enum { DEVICE_LEG0, DEVICE_LEG1, DEVICE_LEG2, DEVICE_FOREIGN = DEVICES, DEVICE_DISK0, DEVICE_DISK1, INDEXES };

#define BIT(device) (1u << DEVICE_##device)
#define DM(device)  dm[DEVICE_##device]

static struct fake {
	char name[DEVICE_NAME_BYTES]; /* empty: it does not exist */
	unsigned maps, inactive;      /* the devices in its tables */
	int users[2];		      /* other than devices, at a query by UUID and at one by name */
	bool is_writable, is_mounted, lacks_sysfs;
} dm[INDEXES];
static struct table_plan plan;
static enum damage_kind node_damage;
static unsigned queries, good_queries; /* by UUID */
static bool lacks_control;

static bool holds(unsigned holder, unsigned index)
{
	return dm[holder].name[0] != '\0' && ((dm[holder].maps | dm[holder].inactive) >> index & 1) != 0;
}

/* As table_deps() of dm-ioctl.c. */
WRAP(int, ioctl, int fd, unsigned long request, struct dm_ioctl *head)
{
	struct dm_target_deps *deps = (struct dm_target_deps *)(head + 1);
	const bool by_name = head->name[0] != '\0';
	char uuid[DEVICE_UUID_BYTES] = "";

	assert_true(fd >= 0 && request == DM_TABLE_DEPS && by_name == (head->uuid[0] == '\0'));
	errno = !by_name && queries++ >= good_queries ? ENOMEM : ENXIO;
	for (unsigned index = 0; index <= DEVICE_FOREIGN && errno == ENXIO; index++) {
		if (index < DEVICES)
			device_uuid(&plan.mirror, index, uuid);
		if (dm[index].name[0] == '\0' ||
		    (by_name ? strcmp(head->name, dm[index].name) != 0
			     : index == DEVICES || strcmp(head->uuid, uuid) != 0))
			continue;
		memcpy(head->name, dm[index].name, sizeof(head->name));
		head->dev = makedev(253, index);
		head->flags = dm[index].inactive != 0 ? DM_INACTIVE_PRESENT_FLAG : 0;
		head->open_count = dm[index].users[by_name];
		for (unsigned other = 0; other < INDEXES; other++) {
			head->open_count += holds(other, index);
			if (dm[index].maps >> other & 1)
				deps->dev[deps->count++] = makedev(253, other);
		}
		return 0;
	}
	return -1;
}

WRAP(int, open64, const char *path, int flags, mode_t mode)
{
	if (strcmp(path, "/dev/mapper/control") != 0)
		return __real_open64(path, flags, mode);
	return lacks_control ? -1 : __real_open64("/dev/null", flags, mode);
}

void sysfs_visit(dev_t device, const char *directory, sysfs_visit_fn *visit, void *context)
{
	assert_true(major(device) == 253 && strcmp(directory, "holders") == 0);
	for (unsigned other = 0; other < INDEXES; other++)
		if (holds(other, minor(device)))
			visit(context, makedev(253, other));
}

void device_node_inspect(const char *dir, const char *name, dev_t number, struct device_damage *damage)
{
	assert_true(strcmp(dir, "/dev/mapper") == 0 && strcmp(name, "m") == 0);
	assert_int_equal(number, plan.standby ? 0 : makedev(253, DEVICE_MIRROR));
	damage->kind = node_damage;
}

/* clang-format off */
void sysfs_describe_holder(dev_t holder, char *ret_text, size_t size)
{ (void)snprintf(ret_text, size, "below %s", dm[minor(holder)].name); }
bool sysfs_user(dev_t device, char *ret_text, size_t size)
{ return dm[minor(device)].is_mounted && snprintf(ret_text, size, "mounted") > 0; }
bool sysfs_read_number(dev_t device, const char *name, uint64_t *ret_number)
{ *ret_number = !dm[minor(device)].is_writable; return strcmp(name, "ro") == 0 && !dm[minor(device)].lacks_sysfs; }
int io_stats_open(void) { return open("/dev/mapper/control", O_RDONLY | O_CLOEXEC); }
uint32_t io_stats_read_discards(dev_t device) { return 100 + minor(device); }
/* clang-format on */

static void add(unsigned index, unsigned maps)
{
	device_name("m", index, dm[index].name);
	dm[index].maps = maps;
}

static void activate(void)
{
	memset(dm, 0, sizeof(dm));
	node_damage = DAMAGE_NONE;
	plan = (struct table_plan){.name = "m", .mirror = {{1}}, .listed = 3, .size_bytes = 1 << 20};
	for (unsigned leg = 0; leg < LEGS; leg++)
		plan.legs[leg] = (typeof(plan.legs[0])){.major = 253,
							.minor = DEVICE_DISK0 + leg,
							.state = leg < 2 ? LEG_GOOD : LEG_OUT};
	add(DEVICE_LEG0, BIT(DISK0) | BIT(ANCHOR));
	add(DEVICE_LEG1, BIT(DISK1) | BIT(ANCHOR));
	add(DEVICE_ANCHOR, 0);
	add(DEVICE_LOGGED, BIT(LEG0) | BIT(LEG1) | BIT(ANCHOR));
	add(DEVICE_FLUSH, BIT(LEG0) | BIT(LEG1));
	add(DEVICE_READER, BIT(LEG0) | BIT(LOGGED));
	add(DEVICE_DIRECT, BIT(LEG0) | BIT(LEG1));
	add(DEVICE_ROUTE, BIT(DIRECT));
	add(DEVICE_MIRROR, BIT(READER) | BIT(ROUTE) | BIT(FLUSH));
}

static void stand_by(void)
{
	plan.standby = true;
	add(DEVICE_STANDBY, 0);
	DM(STANDBY).inactive = DM(MIRROR).maps;
	DM(MIRROR) = (struct fake){};
}

static void use(unsigned index)
{
	dm[index].users[0] = dm[index].users[1] = 1;
}

/* `expected` is the device and the text. Nothing may be found if device-mapper stops answering at any point. */
static void expect(enum damage_kind kind, const char *expected, int line)
{
	struct device_damage found;

	queries = 0;
	good_queries = UINT_MAX;
	found = inspect_devices(&plan);
	note("%s%s%s", found.device, found.text[0] != '\0' ? " " : "", found.text);
	if (found.kind != kind || strcmp(calls, expected) != 0)
		fail_msg("line %d: found %d, \"%s\"", line, found.kind, calls);
	assert_calls(expected);
	for (unsigned good = 0, all = queries; good < all; good++) {
		queries = 0;
		good_queries = good;
		assert_int_equal(inspect_devices(&plan).kind, DAMAGE_NONE);
	}
}

/* The further arguments change an active mirror with two legs. */
#define FINDS(kind, expected, ...) (activate(), __VA_ARGS__, expect(kind, expected, __LINE__))
#define ACCEPTS(...)		   FINDS(DAMAGE_NONE, "", __VA_ARGS__)

TEST(missing_and_renamed_devices_are_found)
{
	ACCEPTS(plan.source = 1);
	ACCEPTS(strcpy(DM(LEG1).name, "m:leg1"));
	FINDS(DAMAGE_REMOVED, "m", DM(MIRROR) = (struct fake){});
	FINDS(DAMAGE_RENAMED, "m", DM(MIRROR).name[0] = 'n');
	FINDS(DAMAGE_RENAMED, "m-leg1", DM(LEG1).name[0] = 'n');
	FINDS(DAMAGE_DISPLACED, "m", DM(FOREIGN) = DM(MIRROR), DM(MIRROR).name[0] = 'n');
	FINDS(DAMAGE_FILE, "m", node_damage = DAMAGE_FILE);
	FINDS(DAMAGE_REMOVED, "m:read", stand_by(), DM(READER) = (struct fake){});
	FINDS(DAMAGE_REMOVED, "m:flush", stand_by(), DM(FLUSH) = (struct fake){});
	FINDS(DAMAGE_REMOVED, "m:logged", stand_by(), DM(LOGGED) = (struct fake){});
	ACCEPTS(stand_by(), strcpy(DM(MIRROR).name, "n"));
	ACCEPTS(add(DEVICE_LEG2, 0)); /* it is not listed */
	ACCEPTS(plan.size_bytes = 0, DM(LEG1).name[0] = 'n', node_damage = DAMAGE_NODE);
	ACCEPTS(plan.size_bytes = 0, stand_by(), DM(STANDBY).inactive = 0);
	FINDS(DAMAGE_REMOVED, "m", plan.size_bytes = 0, DM(MIRROR) = (struct fake){});
	ACCEPTS(DM(MIRROR) = (struct fake){}, lacks_control = true);
	assert_int_equal(inspect_discards(&plan.mirror), 0);
	lacks_control = false;
	good_queries = UINT_MAX;
	assert_int_equal(inspect_discards(&plan.mirror), 100 + DEVICE_LOGGED);
	assert_int_equal(inspect_discards(&(struct uuid){{2}}), 0);
}

TEST(a_sound_mirror_costs_one_query_for_each_device)
{
	for (unsigned size = 0; size < 2; size++) {
		activate();
		plan.size_bytes *= size;
		queries = 0;
		good_queries = UINT_MAX;
		assert_int_equal(inspect_devices(&plan).kind, DAMAGE_NONE);
		assert_int_equal(queries, 1 + (size == 0 ? 1 : DEVICES - LEGS + 2));
	}
}

TEST(foreign_tables_are_told_from_all_that_the_helper_loads)
{
	FINDS(DAMAGE_TABLE, "m", DM(MIRROR).maps = BIT(FLUSH));
	FINDS(DAMAGE_TABLE, "m", DM(MIRROR).maps = BIT(READER));
	ACCEPTS(DM(MIRROR).maps = BIT(READER) | BIT(LOGGED));
	FINDS(DAMAGE_TABLE, "m:read", DM(READER).maps = BIT(LOGGED));
	ACCEPTS(add(DEVICE_SPREAD, BIT(LEG0) | BIT(LEG1)), DM(READER).maps = BIT(SPREAD));
	ACCEPTS(add(DEVICE_SPREAD, 0));
	FINDS(DAMAGE_TABLE, "m:spread", add(DEVICE_SPREAD, BIT(DISK0)), DM(READER).maps = BIT(SPREAD));
	FINDS(DAMAGE_TABLE, "m:flush", DM(FLUSH).maps = BIT(LEG0), plan.legs[1].state = LEG_OUT);
	FINDS(DAMAGE_TABLE, "m:logged", DM(LOGGED).maps = BIT(LEG0));
	FINDS(DAMAGE_TABLE, "m:flush", plan.legs[2].state = LEG_GOOD);
	ACCEPTS(plan.legs[2].state = LEG_GOOD, plan.legs[2].suspended = true);
	ACCEPTS(plan.listed = 5, plan.legs[1].state = LEG_OUT, DM(LEG1).maps = BIT(DISK0));
	ACCEPTS(DM(DIRECT).maps = 0);
	ACCEPTS(DM(DIRECT).maps = BIT(LOGGED), DM(ROUTE).maps = BIT(LOGGED));
	FINDS(DAMAGE_TABLE, "m:direct", DM(DIRECT).maps = BIT(DISK0));
	FINDS(DAMAGE_TABLE, "m:route", DM(ROUTE).maps = BIT(LEG0));
	FINDS(DAMAGE_TABLE, "m-leg1", DM(LEG1).maps = BIT(DISK0));
	ACCEPTS(DM(LEG1).maps = BIT(DISK0), plan.legs[1].suspended = true);
	ACCEPTS(DM(LEG1).maps = 0, plan.suspended = true, plan.legs[1].major = 0);
}

TEST(obstacles_of_a_removal_promotion_or_creation_are_named)
{
	ACCEPTS(plan.remove = true);
	ACCEPTS(use(DEVICE_MIRROR), use(DEVICE_LEG0));
	FINDS(OBSTACLE_OPEN, "m is open in another program", plan.remove = true, use(DEVICE_MIRROR));
	FINDS(OBSTACLE_OPEN, "m mounted", plan.remove = true, use(DEVICE_MIRROR),
	      DM(MIRROR).is_mounted = true);
	FINDS(OBSTACLE_OPEN, "m-leg0 is open in another program", plan.remove = true, use(DEVICE_LEG0),
	      DM(LEG0).is_mounted = true);
	FINDS(OBSTACLE_OPEN, "m-leg1 below lv", plan.remove = true,
	      DM(FOREIGN) = ((struct fake){.name = "lv", .maps = BIT(LEG1)}));
	ACCEPTS(plan.remove = true, DM(LEG0).users[0] = 1);
	ACCEPTS(plan.remove = true, DM(LEG0).users[1] = 1);
	ACCEPTS(plan.remove = plan.standby = true, use(DEVICE_LEG0));
	ACCEPTS(stand_by(), use(DEVICE_STANDBY), node_damage = DAMAGE_NODE, DM(ANCHOR).is_writable = true);
	ACCEPTS(plan.standby = true);
	FINDS(OBSTACLE_HELD, "m:read is open in another program", stand_by(), use(DEVICE_READER));
	FINDS(OBSTACLE_UNPROTECTED, "m:read", stand_by(), DM(STANDBY).inactive = 0);
	FINDS(OBSTACLE_UNPROTECTED, "m-leg1", stand_by(), DM(LEG1).is_writable = true);
	ACCEPTS(stand_by(), DM(LEG1).is_writable = DM(LEG1).lacks_sysfs = true);
	FINDS(OBSTACLE_FILE, "m", stand_by(), node_damage = DAMAGE_FILE);
	FINDS(OBSTACLE_HELD, "m:read is open in another program", plan.size_bytes = 0, DM(MIRROR).maps = 0,
	      use(DEVICE_READER));
	ACCEPTS(plan.size_bytes = 0, stand_by(), use(DEVICE_READER));
}

/* --- the sampler --- */

static size_t mirrors, tables;
static int hub_error, crew_error;
static bool crew_hangs;
static struct io_counters busy; /* of every device */
static struct job *submitted;
static qb_loop_timer_dispatch_fn on_timer;

/* The samples show which device was read. */
static struct io_counters counters(int control_fd, unsigned device)
{
	struct io_counters result = busy;

	assert_true(fcntl(control_fd, F_GETFD) >= 0);
	result.queues[IO_READS].requests = device;
	return result;
}

struct io_counters io_stats_read_mapped(int control_fd, const char *uuid)
{
	char known[DEVICE_UUID_BYTES];

	for (unsigned device = 0; device < DEVICES; device++) {
		device_uuid(&(struct uuid){{1}}, device, known);
		if (strcmp(uuid, known) == 0)
			return counters(control_fd, 100 + device);
	}
	return (struct io_counters){};
}

static void note_sample(const char *kind, uint64_t now_ns, uint64_t id, const struct io_sample *sample)
{
	assert_true(now_ns > 0);
	note("%s%d=%u", kind, (int)id, sample->mirror.queues[IO_READS].requests);
	for (unsigned leg = 0; leg < 3; leg++)
		note("%c%u", leg == 0 ? ':' : ',', sample->legs[leg].queues[IO_READS].requests);
	note(" ");
}

size_t external_list_sampled(const struct external *, struct external_sampled *ret_tables, size_t room)
{
	if (room > 0)
		*ret_tables = (struct external_sampled){9,
							{.device = {253, 7},
							 .legs = {{{8, 1}, 0}, {{8, 2}, 0}, {{8, 3}, 0}},
							 .leg_count = 2}};
	return tables;
}

/* clang-format off */
struct io_counters io_stats_read(int control_fd, struct device_id device) { return counters(control_fd, device.minor); }
size_t core_list_sampled(const struct core *, struct uuid *ret_mirrors, size_t room)
{ if (room > 0) *ret_mirrors = (struct uuid){{1}}; return mirrors; }
leg_set_t core_sampled_legs(const struct core *, const struct uuid *) { return 5; }
size_t external_table_count(const struct external *) { return tables; }
void core_take_sample(struct core *, uint64_t now_ns, const struct uuid *id, const struct io_sample *sample)
{ note_sample("mirror", now_ns, id->bytes[0], sample); }
void external_take_sample(struct external *, uint64_t now_ns, uint64_t table, const struct io_sample *sample)
{ note_sample("table", now_ns, table, sample); }
void core_count_discards(struct core *, const struct event *next, discards_fn *count)
{ note("discards=%d ", next == NULL && count == inspect_discards); }
struct writeback_watch *writeback_watch_open(qb_loop_t *, struct crew *, const struct options *) { note("watch "); return NULL; }
void writeback_watch_poll(struct writeback_watch *, const struct external_sampled *, size_t count) { note("poll=%zu ", count); }
void writeback_watch_end(struct writeback_watch *, bool has_external) { note("end=%d ", has_external); }
void writeback_watch_close(struct writeback_watch *) { note("unwatch"); }
int worker_hub_open(qb_loop_t *, struct worker_hub **) { return hub_error; }
void worker_hub_close(struct worker_hub *, void (*discard_fn)(struct job *job))
{ note("close "); discard_fn(&(struct job){}); if (submitted != NULL) discard_fn(submitted); }
int crew_start(struct worker_hub *, const char *, unsigned, struct crew **) { return crew_error; }
void crew_submit(struct crew *, struct job *job) { submitted = job; }
bool crew_stop(struct crew *, unsigned) { return note("stop ") && !crew_hangs; }
int32_t qb_loop_timer_add(qb_loop_t *, enum qb_loop_priority, uint64_t, void *, qb_loop_timer_dispatch_fn dispatch_fn, qb_loop_timer_handle *)
{ on_timer = dispatch_fn; return !note("timer"); }
int32_t qb_loop_timer_del(qb_loop_t *, qb_loop_timer_handle) { return !note("untimer "); }
/* clang-format on */

static void expect_round(struct io_sampler *sampler, const char *expected)
{
	on_timer(sampler);
	if (submitted != NULL) {
		submitted->run_fn(submitted);
		submitted->finish_fn(submitted);
	}
	submitted = NULL;
	assert_calls(expected);
}

TEST(the_legs_are_sampled_only_while_their_mirror_has_io)
{
	struct io_sampler *sampler = NULL;

	hub_error = -EMFILE;
	assert_int_equal(io_sampler_open(NULL, NULL, NULL, NULL, &sampler), -EMFILE);
	hub_error = 0;
	crew_error = -EAGAIN;
	assert_int_equal(io_sampler_open(NULL, NULL, NULL, NULL, &sampler), -EAGAIN);
	io_sampler_close(sampler);
	assert_calls("close ");
	crew_error = 0;
	assert_int_equal(io_sampler_open(NULL, NULL, NULL, NULL, &sampler), 0);
	assert_calls("watch timer");
	expect_round(sampler, "poll=0 timer");
	mirrors = tables = 1;
	expect_round(sampler, "mirror1=113:0,0,0 discards=1 table9=7:0,0,0 poll=1 timer");
	for (unsigned direction = 0; direction < IO_DIRECTIONS; direction++) {
		busy = (struct io_counters){};
		busy.queues[direction].in_flight = 1;
		expect_round(sampler, "mirror1=113:100,0,102 discards=1 table9=7:1,2,0 poll=1 timer");
	}
	on_timer(sampler);
	crew_hangs = true;
	io_sampler_close(sampler);
	assert_calls("untimer end=1 stop ");
	crew_hangs = false;
	io_sampler_close(sampler);
	assert_calls("untimer end=1 stop close unwatch");
}
