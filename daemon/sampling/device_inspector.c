/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/sampling/device_inspector.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/dm-ioctl.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "daemon/port/disk/io_stats.h"
#include "daemon/port/system/sysfs.h"
#include "daemon/sampling/device_node.h"
#include "daemon/tables/table_lines.h"

#define NODE_DIR   "/dev/mapper"
#define MAPPED_MAX 16 /* more than any of our tables has */

static const struct device_damage NOTHING = {.kind = DAMAGE_NONE};

struct mapping {
	bool exists, has_inactive_table;
	unsigned open_count;
	char name[DM_NAME_LEN];
	dev_t number;
	unsigned count; /* 0 without a live table */
	uint64_t mapped[MAPPED_MAX];
};

/* By UUID or by name. DM_TABLE_DEPS neither calls a target nor waits for a suspend. Returns false after an error. */
static bool read_mapping(int control_fd, const char *uuid, const char *name, struct mapping *ret_mapping)
{
	struct {
		struct dm_ioctl head;
		uint32_t count, padding; /* struct dm_target_deps */
		uint64_t mapped[MAPPED_MAX];
	} query = {.head = {.version = {DM_VERSION_MAJOR, 0, 0}, .data_size = sizeof(query)}};

	*ret_mapping = (struct mapping){.exists = false};
	(void)snprintf(query.head.uuid, sizeof(query.head.uuid), "%s", uuid);
	(void)snprintf(query.head.name, sizeof(query.head.name), "%s", name);
	if (ioctl(control_fd, DM_TABLE_DEPS, &query) != 0)
		return errno == ENXIO;
	ret_mapping->exists = true;
	ret_mapping->has_inactive_table = (query.head.flags & DM_INACTIVE_PRESENT_FLAG) != 0;
	ret_mapping->open_count = (unsigned)query.head.open_count;
	ret_mapping->number = (dev_t)query.head.dev;
	memcpy(ret_mapping->name, query.head.name, sizeof(ret_mapping->name));
	ret_mapping->count = query.count <= MAPPED_MAX ? query.count : 0;
	memcpy(ret_mapping->mapped, query.mapped, sizeof(query.mapped));
	return true;
}

static bool maps(const struct mapping *mapping, dev_t number)
{
	for (unsigned i = 0; i < mapping->count; i++)
		if (mapping->mapped[i] == number)
			return true;
	return false;
}

static leg_set_t mapped_legs(const struct mapping devices[DEVICES], unsigned device)
{
	leg_set_t legs = 0;

	for (unsigned leg = 0; leg < LEGS; leg++)
		if (maps(&devices[device], devices[leg].number))
			legs |= leg_bit(leg);
	return legs;
}

/* Until the next reload, the table may lack a leg that gets no writes, and may have one that is no longer listed. */
static bool mirrors_legs(const struct table_plan *plan, const struct mapping devices[DEVICES],
			 unsigned device)
{
	leg_set_t legs = mapped_legs(devices, device);

	for (unsigned leg = 0; leg < LEGS; leg++)
		if (!leg_set_has(legs, leg) && plan->legs[leg].state != LEG_OUT && !plan->legs[leg].suspended)
			return false;
	return leg_set_count(legs) >= LEGS_MIN;
}

static bool has_own_table(const struct table_plan *plan, const struct mapping devices[DEVICES],
			  unsigned device)
{
	const struct mapping *own = &devices[device];
	unsigned leg;

	switch (device) {
	case DEVICE_MIRROR: /* a table that release 0.7 has loaded sends flushes to NAME:logged */
		return maps(own, devices[DEVICE_READER].number) &&
		       (maps(own, devices[DEVICE_FLUSH].number) || maps(own, devices[DEVICE_LOGGED].number));
	case DEVICE_READER:
		return mapped_legs(devices, device) != 0 || maps(own, devices[DEVICE_SPREAD].number);
	case DEVICE_SPREAD:
		return mapped_legs(devices, device) != 0 || !maps(&devices[DEVICE_READER], own->number);
	case DEVICE_LOGGED:
	case DEVICE_FLUSH: return mirrors_legs(plan, devices, device);
	case DEVICE_DIRECT: /* it has no table while a helper creates it, and may lack a leg (hazard W6) */
		return own->count == 0 || mapped_legs(devices, device) != 0 ||
		       maps(own, devices[DEVICE_LOGGED].number);
	case DEVICE_ROUTE:
		return maps(own, devices[DEVICE_DIRECT].number) || maps(own, devices[DEVICE_LOGGED].number);
	case DEVICE_STANDBY:
	case DEVICE_ANCHOR:
	case DEVICE_ZERO: return true;
	default:
		/* A suspended leg keeps the table of an earlier plan. */
		leg = plan->legs[device].state == LEG_OUT ? plan->source : device;
		return plan->legs[device].suspended || table_plan_fails_io(plan, device) ||
		       maps(own, makedev(plan->legs[leg].major, plan->legs[leg].minor));
	}
}

/* The kernel removes no device that another one maps. So only the topmost ones must exist, which on a standby lie below NAME. */
static bool must_exist(const struct table_plan *plan, unsigned device)
{
	return plan->standby ? device == DEVICE_READER || device == DEVICE_LOGGED || device == DEVICE_FLUSH
			     : device == DEVICE_MIRROR;
}

static struct device_damage finding(const struct table_plan *plan, enum damage_kind kind, unsigned device)
{
	struct device_damage damage = {.kind = kind};
	char name[DEVICE_NAME_BYTES];

	device_name(plan->name, device, name);
	(void)snprintf(damage.device, sizeof(damage.device), "%.*s", (int)sizeof(damage.device) - 1, name);
	return damage;
}

static struct device_damage damage_of(int control_fd, const struct table_plan *plan,
				      const struct mapping devices[DEVICES], unsigned device)
{
	struct device_damage damage = finding(plan, DAMAGE_NONE, device);
	const struct mapping *own = &devices[device];
	char name[DEVICE_NAME_BYTES];
	struct mapping other;

	if (!must_exist(plan, device) && (device == DEVICE_MIRROR || !own->exists))
		return damage;
	if (!own->exists || !device_name_is_usual(plan->name, device, own->name)) {
		device_name(plan->name, device, name);
		if (read_mapping(control_fd, "", name, &other) && other.exists)
			return finding(plan, DAMAGE_DISPLACED, device);
		return finding(plan, own->exists ? DAMAGE_RENAMED : DAMAGE_REMOVED, device);
	}
	if (plan->size_bytes == 0)
		return damage;
	if (!has_own_table(plan, devices, device))
		return finding(plan, DAMAGE_TABLE, device);
	if (device == DEVICE_MIRROR)
		device_node_inspect(NODE_DIR, own->name, own->number, &damage);
	return damage;
}

/* Those below `lowest`, and other legs than `legs`, count as absent. */
static bool read_mappings(int control_fd, const struct table_plan *plan, unsigned lowest, leg_set_t legs,
			  struct mapping ret_devices[DEVICES])
{
	char uuid[DEVICE_UUID_BYTES];

	for (unsigned device = 0; device < DEVICES; device++) {
		ret_devices[device] = (struct mapping){.exists = false};
		if (device < lowest || (device < LEGS && !leg_set_has(legs, device)))
			continue;
		device_uuid(&plan->mirror, device, uuid);
		if (!read_mapping(control_fd, uuid, "", &ret_devices[device]))
			return false;
	}
	return true;
}

static struct device_damage find_damage(int control_fd, const struct table_plan *plan, leg_set_t legs)
{
	unsigned lowest = plan->size_bytes == 0 ? DEVICE_MIRROR : 0;
	struct mapping devices[DEVICES];

	if (!read_mappings(control_fd, plan, lowest, legs, devices))
		return NOTHING;
	for (unsigned device = DEVICES; device-- > lowest;) {
		struct device_damage found = damage_of(control_fd, plan, devices, device);

		if (found.kind != DAMAGE_NONE)
			return found;
	}
	return NOTHING;
}

/* --- obstacles --- */

struct holders {
	const struct mapping *devices;
	unsigned own;
	dev_t foreign;
};

static void count_holder(void *context, dev_t holder)
{
	struct holders *holders = context;

	for (unsigned device = 0; device < DEVICES; device++)
		if (holders->devices[device].number == holder) {
			holders->own++;
			return;
		}
	holders->foreign = holder;
}

/* Each of the mirror's devices that maps this one has opened it once. A table helper may be removing such a device meanwhile. */
static bool find_user(int control_fd, const struct mapping devices[DEVICES], unsigned device, char *ret_text,
		      size_t size)
{
	const struct mapping *own = &devices[device];
	struct holders holders = {.devices = devices};
	struct mapping again;

	if (own->open_count == 0)
		return false;
	sysfs_visit(own->number, "holders", count_holder, &holders);
	if (own->open_count <= holders.own || !read_mapping(control_fd, "", own->name, &again) ||
	    again.open_count <= holders.own)
		return false;
	if (holders.foreign != 0)
		sysfs_describe_holder(holders.foreign, ret_text, size);
	else if (holders.own != 0 || !sysfs_user(own->number, ret_text, size))
		(void)snprintf(ret_text, size, "is open in another program");
	return true;
}

static struct device_damage find_used(int control_fd, const struct table_plan *plan,
				      const struct mapping devices[DEVICES], enum damage_kind kind)
{
	for (unsigned device = DEVICES; device-- > 0;) {
		struct device_damage used = finding(plan, kind, device);

		if (device != DEVICE_STANDBY &&
		    find_user(control_fd, devices, device, used.text, sizeof(used.text)))
			return used;
	}
	return NOTHING;
}

/* See daemon/tables/standby.h. */
static struct device_damage find_unprotected(const struct table_plan *plan,
					     const struct mapping devices[DEVICES])
{
	uint64_t is_read_only;

	if (!devices[DEVICE_STANDBY].has_inactive_table)
		return finding(plan, OBSTACLE_UNPROTECTED, DEVICE_READER);
	for (unsigned device = 0; device < DEVICE_STANDBY; device++)
		if (devices[device].count > 0 &&
		    sysfs_read_number(devices[device].number, "ro", &is_read_only) && !is_read_only)
			return finding(plan, OBSTACLE_UNPROTECTED, device);
	return NOTHING;
}

static struct device_damage inspect_standby(int control_fd, const struct table_plan *plan)
{
	struct mapping devices[DEVICES];
	struct device_damage found;

	if (!read_mappings(control_fd, plan, 0, ALL_LEGS, devices) || devices[DEVICE_MIRROR].count > 0)
		return NOTHING;
	found = find_used(control_fd, plan, devices, OBSTACLE_HELD);
	if (found.kind == DAMAGE_NONE)
		found = find_unprotected(plan, devices);
	if (found.kind != DAMAGE_NONE)
		return found;
	device_node_inspect(NODE_DIR, plan->name, 0, &found);
	return found.kind == DAMAGE_FILE ? finding(plan, OBSTACLE_FILE, DEVICE_MIRROR) : NOTHING;
}

/* NAME exists without a table if the kernel has refused that, as it does while another program has claimed a device below. */
static struct device_damage inspect_creation(int control_fd, const struct table_plan *plan)
{
	struct mapping devices[DEVICES];

	if (!read_mappings(control_fd, plan, DEVICE_MIRROR, 0, devices) || !devices[DEVICE_MIRROR].exists ||
	    devices[DEVICE_MIRROR].count > 0 || !read_mappings(control_fd, plan, 0, ALL_LEGS, devices))
		return NOTHING;
	return find_used(control_fd, plan, devices, OBSTACLE_HELD);
}

static struct device_damage inspect(int control_fd, const struct table_plan *plan)
{
	struct mapping devices[DEVICES];
	struct device_damage damage;

	if (plan->remove)
		return read_mappings(control_fd, plan, plan->standby ? DEVICE_MIRROR : 0, ALL_LEGS, devices)
			   ? find_used(control_fd, plan, devices, OBSTACLE_OPEN)
			   : NOTHING;
	damage = find_damage(control_fd, plan, plan->listed);
	if (damage.kind == DAMAGE_TABLE)
		damage = find_damage(control_fd, plan, ALL_LEGS);
	if (damage.kind != DAMAGE_NONE)
		return damage;
	return plan->standby && plan->size_bytes != 0 ? inspect_standby(control_fd, plan)
						      : inspect_creation(control_fd, plan);
}

struct device_damage inspect_devices(const struct table_plan *plan)
{
	int control_fd = open("/dev/mapper/control", O_RDWR | O_CLOEXEC);
	struct device_damage damage = NOTHING;

	if (control_fd >= 0) {
		damage = inspect(control_fd, plan);
		close(control_fd);
	}
	return damage;
}

uint32_t inspect_discards(const struct uuid *mirror)
{
	int control_fd = io_stats_open();
	char uuid[DEVICE_UUID_BYTES];
	struct mapping logged;

	if (control_fd < 0)
		return 0;
	device_uuid(mirror, DEVICE_LOGGED, uuid);
	(void)read_mapping(control_fd, uuid, "", &logged);
	close(control_fd);
	return logged.exists ? io_stats_read_discards(logged.number) : 0;
}
