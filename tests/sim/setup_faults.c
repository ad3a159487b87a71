/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "tests/sim/setup_faults.h"

#include <stdio.h>
#include <string.h>

#include "daemon/core/managed/node/internal.h"
#include "protocol/cluster/frame.h"

void setup_faults_describe(const struct sim *sim, unsigned node, struct found_disk *found)
{
	const struct setup_faults *faults = &sim->nodes[node].setup;
	const struct superblock *created = &sim->mirrors[sim->disks[found->minor].mirror].label;

	found->traits.read_only = faults->read_only_disk == found->minor;
	if (faults->short_disk == found->minor)
		found->traits.size_bytes = created->data_offset_bytes + created->size_bytes;
	if (faults->has_multipath)
		found->path = "/dev/mapper/disk";
}

static enum damage_kind inspected; /* an inspect_fn gets no context */

static struct device_damage inspect(const struct table_plan *plan)
{
	struct device_damage damage = {.kind = inspected};

	(void)snprintf(damage.device, sizeof(damage.device), "%s", plan->name);
	return damage;
}

/* The kernel model keeps the device, so only the daemon sees the damage. New tables end it, unless the name is taken. */
void setup_faults_inspect(struct sim *sim, unsigned node, const struct event *event)
{
	struct setup_faults *faults = &sim->nodes[node].setup;

	if (!faults->is_inspected)
		return;
	if (event != NULL && event->type == EVENT_TABLES && faults->damage == DAMAGE_REMOVED)
		faults->damage = DAMAGE_NONE;
	if (faults->damage != DAMAGE_NONE)
		sim->nodes[node].table_error_ns = sim->now_ns;
	inspected = faults->damage;
	core_inspect_devices(sim->nodes[node].core, event, inspect);
}

static void damage_device(struct sim *sim, unsigned node, enum damage_kind kind)
{
	sim->nodes[node].setup.damage = kind;
	sim->nodes[node].setup.is_inspected = true;
	setup_faults_inspect(sim, node, NULL);
}

/* The daemon sends a checkpoint without a feature of the oldest supported release, and then stands still. */
static void become_too_old(struct sim *sim, unsigned node)
{
	struct record complete = {.type = RECORD_COMPLETE};
	struct bytes_writer writer;

	replica_members(&sim->nodes[node].core->host.replica, &complete.complete);
	bytes_writer_init(&writer);
	frame_begin(&writer);
	frame_put(&writer, &(struct record){.type = RECORD_FEATURES,
					    .features.compatible = FEATURES_REQUIRED &
								   ~FEATURE_SETTING(SETTING_ONE_WRITER)});
	frame_put(&writer, &complete);
	corosync_send(&sim->corosync, node, sim->nodes[node].core_view, writer.bytes,
		      bytes_writer_size(&writer));
	bytes_writer_fini(&writer);
	sim->nodes[node].paused_until_ns = sim->now_ns + SETTLE_NS;
}

bool setup_faults_run(struct sim *sim, const char *verb, unsigned node, unsigned argument)
{
	struct setup_faults *faults = &sim->nodes[node].setup;

	if (strcmp(verb, "sees-read-only") == 0) {
		faults->read_only_disk = argument;
		sim->disks[argument].troubled = true;
	} else if (strcmp(verb, "sees-first-size") == 0) {
		faults->short_disk = argument;
	} else if (strcmp(verb, "lacks-key") == 0) {
		faults->reserved_disk = argument;
		fault_disk(sim, argument, sim->disks[argument].broken | mask_of(node));
	} else if (strcmp(verb, "has-multipath") == 0) {
		faults->has_multipath = true;
	} else if (strcmp(verb, "lacks-module") == 0) {
		faults->lacks_module = true;
	} else if (strcmp(verb, "cannot-record") == 0) {
		faults->cannot_record = true;
	} else if (strcmp(verb, "device-is-removed") == 0) {
		damage_device(sim, node, DAMAGE_REMOVED);
	} else if (strcmp(verb, "name-is-taken") == 0) {
		damage_device(sim, node, DAMAGE_DISPLACED);
	} else if (strcmp(verb, "file-in-place") == 0) {
		damage_device(sim, node,
			      sim->nodes[node].devices[0].number >= 0 ? DAMAGE_FILE : OBSTACLE_FILE);
	} else if (strcmp(verb, "internal-is-held") == 0) {
		damage_device(sim, node, OBSTACLE_HELD);
	} else if (strcmp(verb, "device-is-open") == 0) {
		damage_device(sim, node, OBSTACLE_OPEN);
	} else if (strcmp(verb, "requests-fail") == 0) {
		host_post(sim, node, host_input(EVENT_DISTRUST, 0, 0), NULL, 0);
		for (unsigned i = 1; i <= sim_disk_count(sim); i++)
			sim->disks[i].causes.is_accused = true;
	} else if (strcmp(verb, "is-too-old") == 0) {
		become_too_old(sim, node);
	} else {
		return false;
	}
	return true;
}
