/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Users of the mirrors. As a cluster file system does, they write a block from one node at a time. */
#include <string.h>

#include "tests/sim/causes.h"
#include "tests/sim/damage.h"
#include "tests/sim/model.h"
#include "tests/sim/roles.h"
#include "tests/sim/script.h"
#include "tests/sim/sim.h"

#define SLOTS (SIM_WATCHED * SIM_BLOCKS)

#define ROUTED_STEPS_MIN 1500
#define CHANGE_PACE_NS	 (500 * MS) /* so that the events last until the nodes change */
#define LULL_PACE_NS (100 * MS) /* slower writers earn no route, and faster ones use up the events first */

static const char *const TYPE_NAMES[] = {"read", "write", "flush", "discard"};

uint64_t users_value(unsigned watched, unsigned block, uint64_t number)
{
	return number * SLOTS + watched * SIM_BLOCKS + block;
}

static struct user_bio *bio_find(struct sim_node *node, uint64_t id)
{
	for (size_t i = 0; i < SIM_BIOS; i++)
		if (node->bios[i].id == id)
			return &node->bios[i];
	return NULL;
}

static struct expected *bio_expected(struct sim *sim, const struct user_bio *bio)
{
	return &sim->mirrors[bio->mirror].expected[bio->watched][bio->block];
}

static bool changes(enum kernel_bio_type type)
{
	return type == KERNEL_WRITE || type == KERNEL_DISCARD;
}

static bool has_content(const struct user_bio *bio)
{
	return bio->type != KERNEL_FLUSH && !bio->is_unwatched;
}

/* --- requests --- */

static void expect_begin(struct expected *expected, const struct user_bio *bio)
{
	expected->misread &= expected->readers > 0;
	if (bio->type == KERNEL_READ)
		expected->readers++;
	expected->locked |= changes(bio->type);
	if (bio->type == KERNEL_DISCARD) {
		expected->discarded = true;
		expected->flushed = 0;
	}
	if (bio->type == KERNEL_WRITE)
		expected->last = bio->id;
}

static bool begin_io(struct sim *sim, unsigned number, unsigned mirror, region_t region,
		     enum kernel_bio_type type)
{
	struct sim_node *node = &sim->nodes[number];
	struct sim_device *device = &node->devices[mirror];
	struct user_bio *bio = bio_find(node, 0);
	int found = disk_watched(&sim->mirrors[mirror], region);
	unsigned watched = found < 0 ? 0 : (unsigned)found;
	unsigned block = sim->options.script ? node->script_block : (unsigned)sim_below(sim, SIM_BLOCKS);
	struct expected *expected = &sim->mirrors[mirror].expected[watched][block];
	struct kernel_bio submit = {.region = region, .block = block, .type = type};

	if (!bio || device->number < 0 || !tables_have_region(sim, number, mirror, submit.region) ||
	    (type != KERNEL_FLUSH && found >= 0 &&
	     (expected->locked ||
	      (changes(type) && (expected->readers || damage_is_left_alone(sim, mirror, watched, block))))))
		return false;
	submit.id = submit.tag = users_value(watched, block, sim_number(sim));
	submit.fua = type == KERNEL_WRITE && sim_chance(sim, 10);
	kernel_set_stats_clock(node->kernel, sim->now_ns);
	if (kernel_submit(node->kernel, (unsigned)device->number, &submit))
		return false;
	device->bios++;
	if (changes(type))
		request_rate_note_change(sim, number);
	*bio = (struct user_bio){.id = submit.id,
				 .type = type,
				 .mirror = mirror,
				 .watched = watched,
				 .block = block,
				 .fua = submit.fua,
				 .is_unwatched = found < 0,
				 .visible_ns = sim->now_ns,
				 .served_ns = device->served_ns,
				 .begun_ns = sim->now_ns};
	if (has_content(bio))
		expect_begin(expected, bio);
	sim_trace(sim, number, "user: %s %llu of %s region %u block %u", TYPE_NAMES[type],
		  (unsigned long long)submit.id, sim->mirrors[mirror].name, submit.region, block);
	host_kernel_soon(sim, number);
	return true;
}

bool users_io(struct sim *sim, unsigned node, unsigned mirror, unsigned watched, enum kernel_bio_type type)
{
	return begin_io(sim, node, mirror, sim->mirrors[mirror].watched[watched], type);
}

bool users_write(struct sim *sim, unsigned node, unsigned mirror, region_t region)
{
	return begin_io(sim, node, mirror, region, KERNEL_WRITE);
}

static enum kernel_bio_type choose_type(struct sim *sim)
{
	uint64_t percent = sim_below(sim, 100);

	if (percent < 3)
		return KERNEL_DISCARD;
	if (percent < 8)
		return KERNEL_FLUSH;
	return percent < 70 ? KERNEL_WRITE : KERNEL_READ;
}

static uint64_t pace_ns(const struct sim *sim, const struct sim_node *node)
{
	if (sim->settling)
		return sim->now_ns > sim->lasting.begun_ns + 2 * SECOND ? 3 * SECOND : node->pace_ns;
	if (sim_is_holding(sim) && sim->now_ns > sim->hold_from_ns + 2 * SECOND)
		return 3 * SECOND;
	if (model_is_marking_time(sim))
		return CHANGE_PACE_NS;
	return sim_is_in_lull(sim) ? LULL_PACE_NS
				   : node->pace_ns + (sim->options.changes != 0 ? CHANGE_PACE_NS : 0);
}

void users_event(struct sim *sim, unsigned number)
{
	struct sim_node *node = &sim->nodes[number];

	if (sim->settling && sim->now_ns >= sim->users_until_ns && sim->changes.remaining == 0)
		return;
	sim_plan(sim, SIM_USER, number, sim_latency(sim, pace_ns(sim, node)));
	for (unsigned mirror = 0; mirror < sim->mirror_count; mirror++) {
		const struct sim_device *device = &node->devices[mirror];
		unsigned count = sim->mirrors[mirror].watched_count;

		for (uint64_t i = sim_below(sim, 4); i && sim_is_mounted(device) && device->bios < 8; i--)
			(void)users_io(sim, number, mirror,
				       (unsigned)sim_below(sim,
							   sim_chance(sim, 50) ? (count + 3) / 4 : count),
				       choose_type(sim));
	}
}

/* --- results --- */

static void bio_unlock(struct sim *sim, const struct user_bio *bio)
{
	struct expected *expected = bio_expected(sim, bio);

	expected->readers -= bio->type == KERNEL_READ;
	if (!changes(bio->type))
		return;
	expected->locked = false;
	expected->ended_ns = sim->now_ns;
}

static void written(struct sim *sim, unsigned node, const struct user_bio *bio)
{
	struct expected *expected = bio_expected(sim, bio);

	sim->nodes[node].devices[bio->mirror].served_ns = sim->now_ns;
	if (sim->now_ns - bio->begun_ns > sim->nodes[node].longest_write_ns)
		sim->nodes[node].longest_write_ns = sim->now_ns - bio->begun_ns;
	if (bio->is_unwatched)
		return;
	expected->acknowledged = expected->seen = bio->id;
	expected->writer = node;
	expected->written_ns = sim->now_ns;
	expected->discarded = expected->forfeit;
	if (bio->fua)
		expected->flushed = bio->id;
	sim->mirrors[bio->mirror].touched = true;
}

/* A flush covers what this node had written when it began. */
static void flushed(struct sim *sim, unsigned node, const struct user_bio *bio)
{
	for (unsigned i = 0; i < SLOTS; i++) {
		struct expected *expected = &sim->mirrors[bio->mirror]
						 .expected[i / SIM_BLOCKS][i % SIM_BLOCKS];

		if (expected->writer == node && expected->written_ns < bio->begun_ns && !expected->discarded)
			expected->flushed = expected->acknowledged;
	}
	sim->mirrors[bio->mirror].touched = true;
}

/* A read error has moved this table from the source to the other leg. There it may see the state before a write that was
 * never acknowledged (guarantee 4). */
static bool is_stray(const struct sim_node *node, const struct kernel_output *out)
{
	struct kernel_device info;
	bool is_gone = kernel_device_info(node->kernel, out->device, &info) != 0;

	/* After an error of its first leg, what NAME:read serves without NAME:logged is from a further leg (hazard S9). */
	if (out->luid == 0)
		return !is_gone && info.is_route && info.leg_status[0] == 'R';
	return is_gone || info.live_luid != out->luid || info.default_leg || info.leg_status[0] != 'A';
}

/* What was never acknowledged may also be lost with the source that has it. */
static void was_read(struct sim *sim, unsigned node, const struct user_bio *bio,
		     const struct kernel_output *out)
{
	struct expected *expected = bio_expected(sim, bio);
	const struct sim_disk *disk = truth_disk(sim, bio->mirror, truth_label(sim, bio->mirror)->source);
	bool from_source = disk && !bio->is_excused_local && !is_stray(&sim->nodes[node], out);
	uint32_t source = from_source ? disk->number : 0;
	uint64_t value = out->bio.tag, oldest = expected->acknowledged;

	/* The kernel may have written to the source alone (hazard K2). */
	if (excuse_if(sim, EXCUSE_READ_UNDEFINED, expected->discarded) ||
	    excuse_if(sim, EXCUSE_READ_BAD_DISK, expected->misread) ||
	    excuse_if(sim, EXCUSE_RECONNECT,
		      bio->is_excused_local && check_reconnect_is_open(sim, bio->mirror)))
		return;
	if (source && source == expected->seen_on && expected->seen > oldest)
		oldest = expected->seen;
	/* In a part that the mirror has gained and nobody has written, a new disk is blank. */
	if (value < oldest || value > expected->last ||
	    (value != 0 && value % SLOTS != expected->last % SLOTS))
		sim_fail(sim, 4,
			 "node %u reads %llu in %s region %u, where %llu was written, and %llu was read",
			 node, (unsigned long long)value, sim->mirrors[bio->mirror].name,
			 sim->mirrors[bio->mirror].watched[bio->watched],
			 (unsigned long long)expected->acknowledged, (unsigned long long)expected->seen);
	if (value < expected->seen)
		excuse_count(sim, EXCUSE_READ_OTHER_LEG);
	if (!source)
		return;
	expected->seen = value;
	expected->seen_on = source;
}

/* The end of a rebuild, or of a proposal to fail the leg, may have reached only a disk that the node has lost. */
static bool shows_itself_in_sync(struct sim_disk *disk, unsigned leg)
{
	return disk_label(disk) == NULL ||
	       leg_set_has(superblock_kept(&disk->label, &disk->label.proposal), leg);
}

/* The failure of another leg has begun first, and no reload is possible while any leg is suspended. */
static bool reload_is_put_off(const struct sim_device *device, unsigned rebuilt)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (device->leg_suspended_ns[leg] != 0)
			return leg_set_has(device->unread_legs, rebuilt);
	return false;
}

/* The rebuild has just ended, and the node has yet to load the tables that read this leg. */
static bool is_joining(const struct sim *sim, const struct sim_node *node, const struct sim_disk *disk,
		       unsigned leg)
{
	const struct sim_device *device = &node->devices[disk->mirror];

	/* The reload needs a daemon (protocol/ACTIVATION 3). */
	if (device->built_by != node->daemon && leg_set_has(device->unread_legs, leg))
		return true;
	return disk->behind_ns >= sim_before(sim->mirrors[disk->mirror].causes.rest_ns, 0) &&
	       (device->leg_suspended_ns[leg] != 0 || device->helpers != NULL ||
		node->table_error_ns >= disk->behind_ns || reload_is_put_off(device, leg));
}

/* A request may fail only if every leg in sync has failed for this node; a discard, if any disk has. */
static void check_error(struct sim *sim, unsigned node, const struct user_bio *bio)
{
	bool any = false, all = true;

	for (unsigned i = sim_first_disk(sim, bio->mirror); i < sim_first_disk(sim, bio->mirror + 1); i++)
		any |= causes_has_failed_for(&sim->disks[i], node, bio->begun_ns);
	for (unsigned leg = 0; leg < LEGS; leg++) {
		struct sim_disk *disk = truth_disk(sim, bio->mirror, leg);

		if (leg_set_has(truth_kept(sim, bio->mirror), leg) && shows_itself_in_sync(disk, leg))
			all &= causes_has_failed_for(disk, node, bio->begun_ns) ||
			       excuse_if(sim, EXCUSE_JOINING_LEG,
					 bio->type == KERNEL_READ &&
					     is_joining(sim, &sim->nodes[node], disk, leg));
	}
	if (!any || (!all && bio->type != KERNEL_DISCARD))
		sim_fail(sim, 9, "node %u: request %llu fails, although %s has failed for this node", node,
			 (unsigned long long)bio->id, any ? "not every leg in sync" : "no disk");
}

static void count_write(struct sim *sim, unsigned mirror, bool is_routed)
{
	if (is_routed && sim->routed_writes == 0)
		sim->least_steps = sim->steps + ROUTED_STEPS_MIN;
	sim->writes++;
	sim->routed_writes += is_routed;
	sim->degraded_routed_writes += is_routed && superblock_failed(truth_label(sim, mirror)) != 0;
}

void users_bio_done(struct sim *sim, unsigned number, const struct kernel_output *out)
{
	struct sim_node *node = &sim->nodes[number];
	struct user_bio *bio = bio_find(node, out->bio.id), ended;

	if (!bio)
		sim_fail(sim, 0, "node %u: an unknown request has ended", number);
	ended = *bio;
	bio->id = 0;
	node->devices[ended.mirror].bios--;
	sim_trace(sim, number, "user: %llu is done: %d", (unsigned long long)ended.id, out->bio.error);
	story(sim, number, "the %s%s", TYPE_NAMES[ended.type], out->bio.error ? " fails" : " is done");
	if (has_content(&ended))
		bio_unlock(sim, &ended);
	monitoring_bio_done(sim, node, &ended, out);
	lasting_bio_done(sim, number, &ended, out->bio.error);
	if (out->bio.error) {
		if (ended.type == KERNEL_FLUSH)
			cache_note_failed_flush(sim, number, ended.mirror);
		check_error(sim, number, &ended);
		return;
	}
	roles_bio_succeeded(sim, number, &ended);
	node->reads += ended.type == KERNEL_READ;
	node->flushes += ended.type == KERNEL_FLUSH;
	if (ended.type == KERNEL_WRITE) {
		request_rate_note_change(sim, number);
		count_write(sim, ended.mirror, (int)out->device == node->devices[ended.mirror].direct);
	}
	switch (ended.type) {
	case KERNEL_WRITE: written(sim, number, &ended); break;
	case KERNEL_FLUSH: flushed(sim, number, &ended); break;
	case KERNEL_READ: was_read(sim, number, &ended, out); break;
	case KERNEL_DISCARD: node->devices[ended.mirror].discards++; break;
	}
}

/* --- power --- */

void users_node_dies(struct sim *sim, unsigned number)
{
	for (size_t i = 0; i < SIM_BIOS; i++) {
		struct user_bio *bio = &sim->nodes[number].bios[i];

		if (bio->id && has_content(bio))
			bio_unlock(sim, bio);
		bio->id = 0;
	}
}

/* What was not flushed may be lost, on each leg for itself. */
void users_power_cut(struct sim *sim)
{
	for (unsigned i = 0; i < sim->mirror_count * SLOTS; i++) {
		unsigned mirror = i / SLOTS, watched = i % SLOTS / SIM_BLOCKS, block = i % SIM_BLOCKS;
		struct expected *expected = &sim->mirrors[mirror].expected[watched][block];

		for (unsigned leg = 0; leg < LEGS; leg++) {
			const struct sim_disk *disk = truth_disk(sim, mirror, leg);
			uint64_t value = disk ? disk->blocks[watched][block].value : 0;

			if (disk && disk->wrong)
				continue;
			expected->discarded |= (value & SIM_DISCARDED) != 0;
			if (truth_label(sim, mirror)->legs[leg].state != LEG_OUT &&
			    value < expected->acknowledged && value >= expected->flushed)
				expected->acknowledged = value;
		}
		expected->seen = expected->acknowledged;
	}
}
