/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Disks. Metadata are real bytes, written in sectors of 512 bytes, each of which lands or not. Data are one number a
 * block. Data are in a write cache until a flush that comes through the same node (hazard B7).
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/bytes.h"
#include "protocol/disk/salvage.h"
#include "protocol/disk/superblock_v1.h"
#include "tests/sim/causes.h"
#include "tests/sim/areas.h"
#include "tests/sim/damage.h"
#include "tests/sim/model.h"
#include "tests/sim/roles.h"
#include "tests/sim/script.h"
#include "tests/sim/setup_faults.h"
#include "tests/sim/sim.h"
#include "tests/sim/writers.h"

#define SECTOR_BYTES  512
#define REGION_BYTES  4096
#define RECORDS_BYTES (ACCEPT_OFFSET + SECTOR_BYTES) /* a superblock, its extension and an accept record */

/* --- what is on the disks at first: `mirrorlogctl create` --- */

static void random_uuid(struct sim *sim, struct uuid *ret_uuid)
{
	uint64_t number = sim_number(sim);

	memset(ret_uuid, 0, sizeof(*ret_uuid));
	bytes_put_u64(ret_uuid->bytes, number);
}

/* Most blocks are blank already, and a write would copy them after a fork. */
static void clear_blocks(uint8_t *bytes, size_t size_bytes)
{
	static const uint8_t zeroes[BLOCK_BYTES];

	for (uint8_t *block = bytes; block < bytes + size_bytes; block += BLOCK_BYTES)
		if (memcmp(block, zeroes, BLOCK_BYTES) != 0)
			memset(block, 0, BLOCK_BYTES);
}

void disk_write_label(struct sim_disk *disk, const struct superblock *label)
{
	clear_blocks(disk->metadata, SUPERBLOCK_AREA_BYTES);
	if (generation_has_epoch(label->generation))
		for (size_t block = 0; block < BLOCKS_PER_NODE; block++)
			superblock_encode(label, disk->metadata + block * BLOCK_BYTES);
	else
		superblock_encode(label, disk->metadata + superblock_block(label->generation) * BLOCK_BYTES);
	disk->label_known = false;
}

void disk_clear_metadata(struct sim_disk *disk)
{
	clear_blocks(disk->metadata, disk->metadata_bytes);
	disk->label_known = false;
	disk->headers_known = 0;
	disk->has_bad_block = false;
	disk->witnesses = 0;
}

/* A disk that nobody has used: any content, no label. */
void disk_blank(struct sim *sim, struct sim_disk *disk)
{
	disk_clear_metadata(disk);
	disk->wrong = disk->was_listed = disk->was_in_sync = disk->may_leave = false;
	disk->was_damaged = disk->was_outvoted = false;
	disk->replaces = (struct uuid){0};
	random_uuid(sim, &disk->uuid);
	for (unsigned i = 0; i < SIM_WATCHED; i++)
		for (unsigned block = 0; block < SIM_BLOCKS; block++) {
			disk->blocks[i][block] = (struct block){0};
		}
}

/* Everything is dirty in the area of node 1, which nobody uses yet. */
static void write_first_area(struct sim *sim, struct sim_disk *disk, const struct sim_mirror *mirror,
			     uint64_t life)
{
	const struct slot_header header = {.state = SLOT_LEFT, .machine = 1, .boot = 1, .life = life};
	struct region_set all = REGION_SET_EMPTY;

	(void)sim;
	region_set_add_range(&all, 0, superblock_regions(&mirror->label));
	slot_header_encode(&header, 1, disk->metadata + superblock_header_offset(1));
	for (uint64_t i = 0; i * REGIONS_IN_BLOCK < mirror->regions; i++)
		slot_bits_encode(&all, i,
				 disk->metadata + superblock_resync_offset(&mirror->label, 1) +
				     i * BLOCK_BYTES);
	region_set_fini(&all);
}

/* Small mirrors are watched as a whole, of large ones the regions where blocks of the bitmaps meet. */
static void choose_watched(struct sim *sim, struct sim_mirror *mirror)
{
	if (mirror->regions <= SIM_WATCHED) {
		for (mirror->watched_count = 0; mirror->watched_count < mirror->regions;
		     mirror->watched_count++)
			mirror->watched[mirror->watched_count] = mirror->watched_count;
		return;
	}
	uint64_t step = mirror->regions / SIM_WATCHED;
	for (unsigned i = 0; i < SIM_WATCHED; i++)
		mirror->watched[i] = (region_t)(i * step + (i ? sim_below(sim, step) : 0));
	mirror->watched[SIM_WATCHED - 1] = (region_t)mirror->regions - 1;
	if (mirror->regions > REGIONS_IN_BLOCK + 1)
		for (unsigned i = 0; i < SIM_WATCHED; i++)
			if (mirror->watched[i] < REGIONS_IN_BLOCK &&
			    mirror->watched[i + 1] > REGIONS_IN_BLOCK)
				mirror->watched[i] = REGIONS_IN_BLOCK - 1;
	mirror->watched_count = SIM_WATCHED;
}

static unsigned choose_leg_count(struct sim *sim)
{
	if (!sim->options.legs || sim->options.one_leg)
		return LEGS_MIN;
	return sim->options.script ? sim->options.script->legs : (unsigned)sim_between(sim, LEGS_MIN, LEGS);
}

static void lay_out(struct sim *sim, struct sim_mirror *mirror, unsigned number)
{
	struct superblock *label = &mirror->label;

	mirror->regions = sim_between(sim, 2, sim_chance(sim, 80) ? SIM_WATCHED : 200);
	if (sim_chance(sim, 3))
		mirror->regions = sim_between(sim, REGIONS_IN_BLOCK + 2, 2 * REGIONS_IN_BLOCK);
	if (sim->options.small || sim->options.script)
		mirror->regions = sim->options.small ? 2 : sim->options.script->regions;
	snprintf(mirror->name, sizeof(mirror->name), "mirror%u", number);
	*label = (struct superblock){.generation = 1, .region_bytes = REGION_BYTES, .slots = sim->node_count};
	snprintf(label->name, sizeof(label->name), "%s", mirror->name);
	superblock_list_legs(label, choose_leg_count(sim));
	random_uuid(sim, &label->mirror);
	uint64_t data_bytes = mirror->regions * REGION_BYTES;
	if (superblock_lay_out(label, 64 * 1024 * 1024 + data_bytes) ||
	    superblock_resize(label, label->data_offset_bytes + data_bytes) ||
	    superblock_regions(label) != mirror->regions)
		sim_fail(sim, 0, "no room for %llu regions", (unsigned long long)mirror->regions);
	if (sim->options.reserve)
		label->size_bytes = mirror->regions / 2 * REGION_BYTES;
	choose_watched(sim, mirror);
}

/* Release 0.7 has created the mirror. That applies to all stories, and to every other group of eight seeds. */
static bool has_format_1(const struct sim *sim, const struct superblock *label)
{
	return superblock_is_plain(label) && (sim->options.script || sim->options.seed / 8 % 2 == 0);
}

static void begin_in_format_2(struct superblock *label)
{
	*label = superblock_converted(label);
	label->generation = GENERATION_CREATED;
	for (unsigned leg = 0; leg < leg_set_count(label->listed); leg++)
		label->legs[leg].since_epoch = generation_epoch(label->generation);
}

static void mirror_create(struct sim *sim, unsigned number)
{
	struct sim_mirror *mirror = &sim->mirrors[number];
	struct sim_disk *disks = &sim->disks[sim_first_disk(sim, number)];
	bool assume_clean = !sim->options.one_leg && (sim->options.script || sim_chance(sim, 50));
	uint64_t life = sim_number(sim);

	lay_out(sim, mirror, number);
	const unsigned leg_count = leg_set_count(mirror->label.listed);

	for (unsigned i = 0; i < sim->mirror_disks; i++) {
		disks[i].number = sim_first_disk(sim, number) + i;
		disks[i].mirror = number;
		disks[i].cache = sim_chance(sim, 70);
		disks[i].metadata_bytes = superblock_resync_offset(&mirror->label, mirror->label.slots) +
					  (size_t)mirror->label.bitmap_blocks * BLOCK_BYTES;
		disks[i].owned_bytes = mirror->label.slots * HEARTBEAT_NODE_BYTES;
		disks[i].metadata = sim_alloc(disks[i].metadata_bytes);
		disk_blank(sim, &disks[i]);
	}
	for (unsigned leg = 0; leg < leg_count; leg++) {
		mirror->label.legs[leg].disk = disks[leg].uuid;
		mirror->label.legs[leg].state = leg && !assume_clean ? LEG_BUILDING : LEG_GOOD;
	}
	if (!has_format_1(sim, &mirror->label))
		begin_in_format_2(&mirror->label);
	if (sim->options.one_writer && !has_format_1(sim, &mirror->label) && sim->options.seed % 8 != 0)
		mirror->label.upkeep.settings.values[SETTING_ONE_WRITER] = 1;
	if (sim->options.one_leg) {
		mirror->label.legs[1].disk = (struct uuid){0};
		mirror->label.legs[1].state = LEG_OUT;
	}
	for (unsigned leg = 0; leg < LEGS && mirror->label.legs[leg].state != LEG_OUT; leg++) {
		mirror->label.self = leg;
		disk_write_label(&disks[leg], &mirror->label);
		if (mirror->label.legs[1].state == LEG_BUILDING)
			write_first_area(sim, &disks[leg], mirror, life);
	}
	for (unsigned i = 0; i < SIM_WATCHED * SIM_BLOCKS; i++) {
		unsigned watched = i / SIM_BLOCKS, block = i % SIM_BLOCKS;
		uint64_t value = users_value(watched, block, 1);

		disks[0].blocks[watched][block] = (struct block){.value = value, .durable = value};
		for (unsigned leg = 1; leg < leg_count && assume_clean; leg++)
			disks[leg].blocks[watched][block] = disks[0].blocks[watched][block];
		mirror->expected[watched][block] = (struct expected){.acknowledged = value,
								     .seen = value,
								     .flushed = value,
								     .last = value};
		/* Behind the end of the mirror the disks differ, and either content may be read once it has grown. */
		if (watched < mirror->watched_count &&
		    mirror->watched[watched] >= superblock_regions(&mirror->label)) {
			for (unsigned leg = 1; leg < leg_count; leg++)
				disks[leg].blocks[watched][block] = (struct block){0};
			mirror->expected[watched][block] = (struct expected){.last = value};
		}
	}
}

void disk_setup(struct sim *sim)
{
	sim->mirror_disks = (sim->options.legs ? LEGS : LEGS_MIN) + 1;
	sim->mirror_count = sim->options.small || sim->options.script
				? 1
				: (unsigned)sim_between(sim, 1, SIM_MIRRORS);
	for (unsigned i = 0; i < sim->mirror_count; i++) {
		mirror_create(sim, i);
		inherited_setup(sim, i);
		uint64_t least = sim->mirrors[i].regions / 64 * REGION_BYTES;
		/* A large mirror in tiny windows takes for ever. */
		if (sim->limits.window_bytes && sim->limits.window_bytes < least)
			sim->limits.window_bytes = least;
	}
}

static void io_discard(struct sim *sim, struct disk_io *io)
{
	TAILQ_REMOVE(&sim->ios, io, link);
	free(io->extents);
	free(io->plan);
	host_input_free(io->input);
	free(io);
}

void disk_free(struct sim *sim)
{
	while (sim->ios.tqh_last && !TAILQ_EMPTY(&sim->ios))
		io_discard(sim, TAILQ_FIRST(&sim->ios));
	for (unsigned i = 1; i <= SIM_SNAPSHOT; i++)
		free(sim->disks[i].metadata);
}

int disk_watched(const struct sim_mirror *mirror, region_t region)
{
	for (unsigned i = 0; i < mirror->watched_count; i++)
		if (mirror->watched[i] == region)
			return (int)i;
	return -1;
}

bool disk_is_broken(const struct sim_disk *disk, unsigned node)
{
	return (disk->broken | disk->unqueued) >> node & 1;
}

bool disk_has_lost(const struct sim_disk *disk)
{
	for (unsigned i = 0; i < SIM_WATCHED * SIM_BLOCKS; i++)
		if (disk->blocks[i / SIM_BLOCKS][i % SIM_BLOCKS].lost)
			return true;
	return false;
}

/* --- blocks of data --- */

static void block_write(struct sim *sim, struct sim_disk *disk, struct block *block, uint64_t value,
			uint64_t damage, unsigned node, bool durable)
{
	block->value = value;
	block->damage = damage;
	block->unreadable = block->is_worn;
	block->skipped_by_vote = false;
	block->cached = disk->cache && !durable ? block->cached | mask_of(node) : 0;
	if (!block->cached) {
		block->durable = value;
		block->durable_damage = damage;
		block->lost = false;
	}
	sim->mirrors[disk->mirror].touched = true;
}

static int note_error(struct sim *sim, struct sim_disk *disk, unsigned node, int error)
{
	if (error != 0)
		disk->error_ns[node] = sim->now_ns;
	return error;
}

/* Returns 0 or -EIO: what the cache had may be lost then. `daemon` is the one that can learn the result. */
static int disk_flush(struct sim *sim, struct sim_disk *disk, unsigned node, uint64_t daemon)
{
	bool loses = disk->forgetful && !disk_is_broken(disk, node) && disk->unflushable >> node & 1;
	bool fails;

	if (loses && !model_admits_cache_loss(sim, disk)) {
		disk->unflushable &= ~mask_of(node);
		loses = false;
	}
	fails = disk_is_broken(disk, node) || (disk->unflushable | disk->flush_fails_once) >> node & 1;
	disk->flush_fails_once &= ~mask_of(node);
	if (fails)
		disk->flush_error_ns = sim->now_ns;
	if (loses) {
		disk->unflushable &= ~mask_of(node);
		cache_lost(sim, disk, node, daemon);
	}
	for (unsigned i = 0; i < SIM_WATCHED * SIM_BLOCKS; i++) {
		struct block *block = &disk->blocks[i / SIM_BLOCKS][i % SIM_BLOCKS];

		if (!(block->cached >> node & 1))
			continue;
		if (loses) {
			block->lost |= block->value != block->durable;
			block->value = block->durable;
			block->damage = block->durable_damage;
			block->cached = 0;
		}
		if (fails)
			continue;
		block->durable = block->value;
		block->durable_damage = block->damage;
		block->cached = 0;
		block->lost = block->skipped_by_vote = false;
	}
	sim->mirrors[disk->mirror].touched = true;
	return note_error(sim, disk, node, fails ? -EIO : 0);
}

/* --- I/O of the kernel --- */

struct kernel_io {
	enum kernel_output_type type;
	struct kernel_leg leg;
	unsigned mirror;
	int watched; /* -1: a flush, or a region without content */
	bool done;
};

void disk_kernel_io(struct sim *sim, unsigned node, const struct kernel_output *out)
{
	int mirror = tables_mirror(sim, node, out->device);
	struct kernel_io *io = sim_alloc(sizeof(*io));
	uint64_t delay_ns;

	if (mirror < 0)
		sim_fail(sim, 0, "I/O of an unknown device");
	if (out->leg.copy)
		sim_fail(sim, 2, "the kernel of node %u copies region %u", node, out->leg.region);
	io->type = out->type;
	io->leg = out->leg;
	io->mirror = (unsigned)mirror;
	io->watched = out->type == KERNEL_LEG_FLUSH ? -1
						    : disk_watched(&sim->mirrors[mirror], out->leg.region);
	delay_ns = sim_latency(sim, sim_chance(sim, 3) ? 20 * MS : 200 * US) +
		   slow_legs_delay_ns(&sim->disks[out->leg.disk], node);
	sim_plan(sim, SIM_LEG, node, delay_ns)->data = io;
	/* Judged when it is issued: nobody can call back a read that a slow disk holds. */
	if (out->type == KERNEL_LEG_READ && out->leg.disk &&
	    !disk_is_broken(&sim->disks[out->leg.disk], node))
		wrong_disk_used(sim, node, &sim->disks[out->leg.disk], "reads data from");
	if (out->type != KERNEL_LEG_WRITE || !out->leg.disk)
		return;
	if (sim->nodes[node].devices[mirror].is_held)
		sim_fail(sim, 2, "node %u writes region %u, although it has stopped", node, out->leg.region);
	if (io->watched < 0)
		return;
	check_write(sim, node, io->mirror, (unsigned)io->watched);
	sim->mirrors[mirror].writes[io->watched]++;
	if (sim->nodes[node].die_at_write)
		sim_plan(sim, SIM_NODE_DIE, node, sim_below(sim, 300 * US));
	sim->nodes[node].die_at_write = false;
}

static int kernel_io_do(struct sim *sim, unsigned node, const struct kernel_io *io, uint64_t *ret_value)
{
	struct sim_disk *disk = &sim->disks[io->leg.disk];
	struct block *block;

	if (!io->leg.disk)
		return io->leg.fails ? -EIO : 0; /* `error` or `zero` */
	if (io->type == KERNEL_LEG_FLUSH) {
		int error = disk_flush(sim, disk, node,
				       sim->nodes[node].daemon + (sim->nodes[node].core == NULL));

		cache_lost_in_kernel_flush(sim, disk, node);
		return error;
	}
	if (io->watched < 0)
		return note_error(sim, disk, node, disk_is_broken(disk, node) ? -EIO : 0);
	block = &disk->blocks[io->watched][io->leg.block];
	if (disk_is_broken(disk, node) || (io->type == KERNEL_LEG_READ && block->unreadable))
		return note_error(sim, disk, node, -EIO);
	if (io->type != KERNEL_LEG_READ)
		differences_block_written(sim, io->mirror,
					  (unsigned)io->watched * SIM_BLOCKS + io->leg.block);
	switch (io->type) {
	case KERNEL_LEG_READ:
		sim->mirrors[io->mirror].expected[io->watched][io->leg.block].misread |= disk->wrong ||
											 block->lost;
		if (sim->options.sites || sim->options.spread)
			sites_read_lands(sim, node, disk, (unsigned)io->watched, io->leg.block);
		*ret_value = block->value;
		break;
	case KERNEL_LEG_WRITE:
		wrong_disk_data_written(sim, node, disk);
		block_write(sim, disk, block, io->leg.tag, 0, node, io->leg.fua);
		break;
	/* Each leg may read differently afterwards (hazard B15). */
	case KERNEL_LEG_DISCARD:
		block_write(sim, disk, block, sim_number(sim) | SIM_DISCARDED, 0, node, false);
		break;
	default: break;
	}
	return 0;
}

static void kernel_io_end(struct sim *sim, const struct kernel_io *io)
{
	if (io->type == KERNEL_LEG_WRITE && io->leg.disk && io->watched >= 0)
		sim->mirrors[io->mirror].writes[io->watched]--;
}

bool disk_hangs(const struct sim *sim, const struct sim_disk *disk, unsigned node)
{
	return (disk->hung & ~disk->unqueued) >> node & 1 && disk->hung_until_ns > sim->now_ns;
}

static struct sim_disk *first_hanging_disk(struct sim *sim, const struct disk_io *io)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (io->disks[leg] && disk_hangs(sim, io->disks[leg], io->node))
			return io->disks[leg];
	return NULL;
}

/* The disk whose answer ends the event; NULL if there is none. */
static struct sim_disk *awaited_disk(struct sim *sim, const struct sim_event *event)
{
	const struct disk_io *io = (const struct disk_io *)(uintptr_t)event->a;

	if (event->type == SIM_LEG)
		return &sim->disks[((const struct kernel_io *)event->data)->leg.disk];
	if (event->type != SIM_IO)
		return NULL;
	return io->plan ? first_hanging_disk(sim, io)
			: io->disks[io->type == EFFECT_COPY ? io->has_value : event->b];
}

/* The hang may end early, by EFFECT_FAIL_QUEUED. */
uint64_t disk_hangs_until_ns(struct sim *sim, const struct sim_event *event)
{
	const struct disk_io *io = (const struct disk_io *)(uintptr_t)event->a;
	struct sim_disk *disk = awaited_disk(sim, event);
	uint64_t look_ns = sim->now_ns - sim->now_ns % (250 * MS) + 250 * MS;

	/* The hang has ended, but an earlier part of this request has not seen that yet. */
	if (event->type == SIM_IO && event->c && io->early_parts[event->b] > 0)
		return look_ns;
	if (!disk || !disk_hangs(sim, disk, event->node))
		return 0;
	disk->hang_ns[event->node] = disk->hung_until_ns < look_ns ? disk->hung_until_ns : look_ns;
	if (disk->hang_ns[event->node] == disk->hung_until_ns)
		request_rate_note_change(sim, 0);
	return disk->hang_ns[event->node];
}

/* A request of the node's kernel waits in a disk of the mirror that hangs. */
bool disk_holds_data_io(struct sim *sim, unsigned node, unsigned mirror)
{
	for (size_t i = 0; i < sim->heap_count; i++) {
		const struct sim_event *event = sim->heap[i];
		const struct sim_disk *disk;

		if (event->type != SIM_LEG || event->node != node || event->life != sim->nodes[node].life)
			continue;
		disk = awaited_disk(sim, event);
		if (disk != NULL && disk->mirror == mirror && disk_hangs(sim, disk, node))
			return true;
	}
	return false;
}

/* As daemon/tables/multipath.c: a multipath map that hangs has no paths. */
static bool has_no_path(const struct sim *sim, const struct sim_disk *disk, unsigned node)
{
	return disk->hung >> node & 1 && disk->hung_until_ns > sim->now_ns && !disk->no_multipath;
}

void disk_fail_queued(struct sim *sim, unsigned node, const struct effect *effect)
{
	unsigned number = effect->queued.disk.minor;
	struct sim_disk *disk = &sim->disks[number];

	if (!disk_hangs(sim, disk, node) || disk->no_multipath ||
	    has_no_path(sim, &sim->disks[effect->queued.other.minor], node))
		return;
	sim_trace(sim, node, "disk %u fails what it has queued", number);
	story(sim, node, "disk %u fails what it has queued", number);
	if (disk->failed_hang_ns[node] != disk->hung_until_ns)
		request_rate_note_change(sim, node);
	disk->failed_hang_ns[node] = disk->hung_until_ns;
	disk->unqueued |= mask_of(node);
	disk->troubled = true;
	disk_cache_left(disk, mask_of(node));
	sim_plan(sim, SIM_DISK_QUEUES, node, SECOND)->a = number;
}

void disk_kernel_land(struct sim *sim, const struct sim_event *event)
{
	struct kernel_io *io = event->data;
	uint64_t value = 0;
	int error = kernel_io_do(sim, event->node, io, &value);

	kernel_io_end(sim, io);
	if (error != 0 && io->leg.disk != 0)
		causes_note_error(sim, &sim->disks[io->leg.disk], event->node);
	if (error != 0 && io->type != KERNEL_LEG_READ)
		sim->disks[io->leg.disk].failed_writers |= mask_of(event->node);
	if (io->type == KERNEL_LEG_WRITE) {
		sim_trace(sim, event->node, "write of region %u block %u, value %llu, on disk %u: %d",
			  io->leg.region, io->leg.block, (unsigned long long)io->leg.tag, io->leg.disk,
			  error);
		story(sim, event->node, "kernel: the write of region %u is on disk %u%s", io->leg.region,
		      io->leg.disk, error ? ": error" : "");
	}
	kernel_set_stats_clock(sim->nodes[event->node].kernel, sim->now_ns);
	kernel_leg_done(sim->nodes[event->node].kernel, io->leg.op, error, value);
	host_kernel_soon(sim, event->node);
}

/* --- I/O of the daemon --- */

static struct open_disk *open_find(struct sim *sim, unsigned node, uint32_t handle)
{
	for (unsigned i = 0; i < SIM_HANDLES; i++)
		if (sim->nodes[node].open[i].handle == handle)
			return &sim->nodes[node].open[i];
	sim_fail(sim, 0, "node %u uses disk %u, which is not open", node, handle);
}

void disk_close(struct sim *sim, unsigned node, uint32_t handle)
{
	struct open_disk *open = open_find(sim, node, handle);

	*open = (struct open_disk){0};
}

bool disk_io_uses(const struct disk_io *io, const struct sim_disk *disk)
{
	for (unsigned i = 0; i < LEGS && disk != NULL; i++)
		if (io->disks[i] == disk)
			return true;
	return false;
}

static bool share_disk(const struct disk_io *a, const struct disk_io *b)
{
	for (unsigned i = 0; i < LEGS; i++)
		if (disk_io_uses(a, b->disks[i]))
			return true;
	return false;
}

static bool has_error(const struct disk_io *io)
{
	for (unsigned i = 0; i < LEGS; i++)
		if (io->errors[i] != 0)
			return true;
	return false;
}

static bool writes_overlap(const struct disk_io *a, const struct disk_io *b)
{
	if (!share_disk(a, b))
		return false;
	for (size_t i = 0; i < a->extent_count; i++)
		for (size_t k = 0; k < b->extent_count; k++)
			if (a->extents[i].offset_bytes <
				b->extents[k].offset_bytes + b->extents[k].size_bytes &&
			    b->extents[k].offset_bytes <
				a->extents[i].offset_bytes + a->extents[i].size_bytes)
				return true;
	return false;
}

static void check_io(struct sim *sim, const struct disk_io *io)
{
	struct disk_io *other;

	for (size_t i = 0; i < io->extent_count; i++) {
		if (io->extents[i].offset_bytes % BLOCK_BYTES || io->extents[i].size_bytes % BLOCK_BYTES ||
		    !io->extents[i].size_bytes ||
		    io->extents[i].offset_bytes + io->extents[i].size_bytes >
			sim->disks[sim_first_disk(sim, io->mirror)].metadata_bytes)
			sim_fail(sim, 0, "node %u: I/O to bytes %llu + %u", io->node,
				 (unsigned long long)io->extents[i].offset_bytes, io->extents[i].size_bytes);
	}
	if (io->type != EFFECT_WRITE)
		return;
	TAILQ_FOREACH (other, &sim->ios, link)
		if (other->type == EFFECT_WRITE && other->node == io->node && other->daemon == io->daemon &&
		    other->mirror == io->mirror && writes_overlap(io, other))
			sim_fail(sim, 0, "node %u writes a block twice at once (R8)", io->node);
}

static uint64_t io_latency(struct sim *sim)
{
	return sim_latency(sim, sim_chance(sim, 2) ? 20 * MS : 200 * US) +
	       (sim_below(sim, 1000) == 1 && !sim->is_trial && model_admits_stray_delay(sim)
		    ? sim_between(sim, MS, 10 * SECOND)
		    : 0);
}

/* A lag lasts, so it would excuse everything for ever if it counted as a hang. */
static void note_delay(struct sim *sim, unsigned node, uint64_t delay_ns, uint64_t lag_ns)
{
	wrong_disk_io_delayed(sim, node, delay_ns);
	if (delay_ns <= SECOND + lag_ns)
		return;
	request_rate_note_slow_io(sim, node, delay_ns);
	if (sim->nodes[node].hung_until_ns < sim->now_ns + delay_ns)
		sim->nodes[node].hung_until_ns = sim->now_ns + delay_ns;
}

/* A copy reads and writes its blocks in parallel, so it meets the lag once. */
static uint64_t lag_of(const struct disk_io *io, unsigned disk)
{
	uint64_t lag_ns = 0;

	for (unsigned i = 0; i < LEGS; i++)
		if (io->disks[i] != NULL && (i == disk || io->type == EFFECT_COPY))
			lag_ns += slow_legs_delay_ns(io->disks[i], io->node);
	return lag_ns;
}

static void io_plan(struct sim *sim, struct disk_io *io, unsigned disk, uint64_t delay_ns, bool last)
{
	struct sim_event *event = sim_plan(sim, SIM_IO, io->node, delay_ns);

	note_delay(sim, io->node, delay_ns, lag_of(io, disk));
	event->a = (uintptr_t)io;
	event->b = disk;
	event->c = last;
	io->early_parts[disk] += !last;
}

static void merge_begin(struct sim *sim, struct disk_io *io, const struct merge_plan *plan)
{
	uint64_t offset_bytes = sim->mirrors[io->mirror].label.data_offset_bytes;

	io->plan = memcpy(sim_alloc(sizeof(*plan)), plan, sizeof(*plan));
	io->input = host_input(EVENT_IO, io->token, sizeof(struct merge_result));
	io->bytes = memset(io->input->more, 0, sizeof(struct merge_result));
	io->input->event.io.merge = (void *)io->bytes;
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (leg_set_has(plan->inputs, leg))
			wrong_disk_copy_begins(sim, io->node, io->disks[leg]);
	sim_trace(sim, io->node, "merge %llu of regions %llu to %llu, legs %#x to %#x%s",
		  (unsigned long long)io->token,
		  (unsigned long long)(io->first_byte - offset_bytes) / REGION_BYTES,
		  (unsigned long long)(io->end_byte - 1 - offset_bytes) / REGION_BYTES, plan->inputs,
		  plan->targets, plan->votes ? ", with votes" : "");
}

static void copy_begin(struct sim *sim, struct disk_io *io, const struct effect *effect)
{
	struct sim_mirror *mirror = &sim->mirrors[io->mirror];
	const struct superblock *label = &mirror->label;

	io->kind = effect->copy.kind;
	io->first_byte = effect->copy.offset_bytes;
	io->end_byte = io->first_byte + effect->copy.size_bytes;
	if (io->first_byte < label->data_offset_bytes || !effect->copy.size_bytes ||
	    io->end_byte > label->data_offset_bytes + mirror->regions * REGION_BYTES)
		sim_fail(sim, 0, "node %u copies bytes %llu + %llu", io->node,
			 (unsigned long long)io->first_byte, (unsigned long long)effect->copy.size_bytes);
	if (io->kind == COPY_MERGE) {
		merge_begin(sim, io, effect->copy.plan);
		return;
	}
	wrong_disk_copy_begins(sim, io->node, io->disks[0]);
	sim_trace(sim, io->node, "copy %llu of regions %llu to %llu, disk %u to %u",
		  (unsigned long long)io->token,
		  (unsigned long long)(io->first_byte - label->data_offset_bytes) / REGION_BYTES,
		  (unsigned long long)(io->end_byte - 1 - label->data_offset_bytes) / REGION_BYTES,
		  io->disks[0]->number, io->disks[1]->number);
}

uint64_t disk_block_offset(const struct sim_mirror *mirror, unsigned watched, unsigned block)
{
	return mirror->label.data_offset_bytes + (uint64_t)mirror->watched[watched] * REGION_BYTES +
	       block * (REGION_BYTES / SIM_BLOCKS);
}

static bool copy_covers(const struct sim *sim, const struct disk_io *io, unsigned watched, unsigned block)
{
	uint64_t byte = disk_block_offset(&sim->mirrors[io->mirror], watched, block);

	return byte >= io->first_byte && byte < io->end_byte;
}

/* A copy takes part in guarantee 2 until it has ended. */
static void copy_count(struct sim *sim, const struct disk_io *io, int change)
{
	struct sim_mirror *mirror = &sim->mirrors[io->mirror];

	for (unsigned i = 0; i < mirror->watched_count && io->kind != COPY_COMPARE; i++) {
		if (!copy_covers(sim, io, i, 0) && !copy_covers(sim, io, i, SIM_BLOCKS - 1))
			continue;
		if (change > 0)
			check_copy(sim, io->node, io->mirror, i);
		mirror->copies[i] += (unsigned)change;
	}
}

static bool changes_records(const uint8_t *block, const struct sim_disk *disk, uint64_t offset_bytes)
{
	return offset_bytes < SUPERBLOCK_AREA_BYTES &&
	       memcmp(block, disk->metadata + offset_bytes, RECORDS_BYTES) != 0;
}

/* A heartbeat shares its block with a superblock and an accept record, and may leave those unchanged. */
static bool writes_superblock(const struct disk_io *io, unsigned which)
{
	return io->type == EFFECT_WRITE &&
	       changes_records(io->bytes, io->disks[which], io->extents[0].offset_bytes);
}

static void trace_records(struct sim *sim, const struct disk_io *io, unsigned which, const char *verb)
{
	struct superblock written = {.generation = 0};
	struct accept_record accepted;
	char legs[64];

	if (!sim->options.trace)
		return;
	(void)superblock_decode_block(io->bytes, &written);
	if (!accept_decode(io->bytes, &accepted))
		accepted = (struct accept_record){.ballot = 0};
	sim_trace(
	    sim, io->node,
	    "superblock %s disk %u block %llu: %llu (epoch %llu round %llu), %s, leg %u %s%s%s; accepted in "
	    "epoch %llu round %llu",
	    verb, io->disks[which]->number, (unsigned long long)io->extents[0].offset_bytes / BLOCK_BYTES,
	    (unsigned long long)written.generation, (unsigned long long)generation_epoch(written.generation),
	    (unsigned long long)generation_round(written.generation), sim_legs_text(&written, legs),
	    written.proposal.leg, written.proposal.wanted ? leg_change_name(written.proposal.state) : "stays",
	    written.proposal.removes ? " for good" : "", written.proposal.others != 0 ? " with others" : "",
	    (unsigned long long)generation_epoch(accepted.ballot),
	    (unsigned long long)generation_round(accepted.ballot));
}

static uint64_t write_begin(struct sim *sim, const struct disk_io *io, unsigned which, uint64_t delay_ns)
{
	bool is_superblock = writes_superblock(io, which);

	writers_write_begins(sim, io, io->disks[which]);
	if (is_superblock) {
		trace_records(sim, io, which, "leaves for");
		truth_write_begins(sim, io->node, io->mirror, io->bytes);
		consent_write_begins(sim, io->node, io->mirror, io->bytes);
		roles_write_begins(sim, io->mirror, io->bytes);
	}
	return fault_aim(sim, io->node, io->disks[which], is_superblock, delay_ns);
}

static void trace_io(struct sim *sim, const struct disk_io *io)
{
	char disks[32] = "";
	size_t used = 0;

	for (unsigned i = 0; i < LEGS && sim->options.trace; i++)
		if (i < LEGS_MIN || sim->options.legs)
			used += (size_t)snprintf(disks + used, sizeof(disks) - used, " %u",
						 io->disks[i] ? io->disks[i]->number : 0);
	sim_trace(sim, io->node, "I/O %llu: %s %llu bytes at %lld, disks%s", (unsigned long long)io->token,
		  io->type == EFFECT_READ    ? "read"
		  : io->type == EFFECT_WRITE ? "write"
					     : "flush",
		  (unsigned long long)io->size,
		  io->extent_count ? (long long)io->extents[0].offset_bytes : -1, disks);
}

static void count_requests(struct sim *sim, unsigned node, size_t count, size_t size_bytes)
{
	sim->nodes[node].costs[COST_REQUESTS] += count;
	sim->nodes[node].costs[COST_BYTES] += size_bytes;
}

static uint64_t transfer_ns(const struct sim *sim, const struct disk_io *copy)
{
	const struct script *script = sim->options.script;

	return script == NULL ? 0
			      : (copy->end_byte - copy->first_byte) / REGION_BYTES * script->region_copy_ns;
}

static void allocate_buffer(struct disk_io *io)
{
	bool is_area = io->type == EFFECT_READ && io->extent_count == 1 && io->extents[0].offset_bytes == 0 &&
		       io->size == SUPERBLOCK_AREA_BYTES;

	io->input = host_input(EVENT_IO, io->token, is_area ? 0 : io->size);
	io->bytes = is_area ? areas_add(&io->input->areas, io->disks[0]->owned_bytes)
			    : (uint8_t *)io->input->more;
}

void disk_daemon_io(struct sim *sim, unsigned node, const struct effect *effect)
{
	struct disk_io *io = sim_alloc(sizeof(*io));

	*io = (struct disk_io){.node = node, .daemon = sim->nodes[node].daemon, .type = effect->type};
	io->token = effect->token;
	io->begun_ns = sim->now_ns;
	TAILQ_INSERT_TAIL(&sim->ios, io, link);
	for (unsigned i = 0; i < LEGS; i++)
		if (effect->disks[i]) {
			io->disks[i] = open_find(sim, node, effect->disks[i])->disk;
			io->handles[i] = effect->disks[i];
			io->mirror = io->disks[i]->mirror;
		}
	if (!share_disk(io, io) ||
	    ((io->type == EFFECT_READ || (io->type == EFFECT_COPY && effect->copy.kind != COPY_MERGE)) &&
	     !io->disks[0]))
		sim_fail(sim, 0, "node %u: I/O %llu to no disk", node, (unsigned long long)io->token);
	request_rate_count(sim, node, io->mirror);
	if (io->type == EFFECT_COPY) {
		copy_begin(sim, io, effect);
		differences_copy_begins(sim, io);
		copy_count(sim, io, 1);
		count_requests(sim, node, 1, 0);
		io_plan(sim, io, 0, io_latency(sim) + transfer_ns(sim, io) + lag_of(io, 0), true);
		return;
	}
	if (io->type == EFFECT_READ || io->type == EFFECT_WRITE) {
		io->checks_cache = effect->io.checks_cache;
		io->extent_count = effect->io.count;
		io->extents = sim_alloc(io->extent_count * sizeof(*io->extents));
		memcpy(io->extents, effect->io.extents, io->extent_count * sizeof(*io->extents));
		for (size_t i = 0; i < io->extent_count; i++)
			io->size += io->extents[i].size_bytes;
		allocate_buffer(io);
		TAILQ_REMOVE(&sim->ios, io, link);
		check_io(sim, io);
		TAILQ_INSERT_TAIL(&sim->ios, io, link);
	}
	if (io->type == EFFECT_WRITE) {
		memcpy(io->bytes, effect->io.data, io->size);
		for (unsigned i = 0; i < LEGS; i++)
			if (io->disks[i])
				wrong_disk_write_begins(sim, io, io->disks[i]);
		io->after = effect->io.after;
		io->after_disk = effect->io.after_disk;
	}
	trace_io(sim, io);
	for (unsigned i = 0; i < LEGS; i++) {
		/* The recorded seeds depend on two draws for each request. */
		uint64_t delay_ns = i < LEGS_MIN || io->disks[i] ? io_latency(sim) : 0;

		if (!io->disks[i] || (i && io->type == EFFECT_READ))
			continue;
		delay_ns += slow_legs_delay_ns(io->disks[i], node);
		if (io->type == EFFECT_WRITE)
			delay_ns = write_begin(sim, io, i, delay_ns);
		io->waiting++;
		count_requests(sim, node, io->type == EFFECT_FLUSH ? 1 : io->extent_count, io->size);
		if (io->type != EFFECT_FLUSH && sim_chance(sim, 20))
			io_plan(sim, io, i, sim_below(sim, delay_ns), false);
		io_plan(sim, io, i, delay_ns, true);
	}
}

/* No node writes this superblock block, so it is blank and only its titles are examined. */
static bool is_unowned(const struct sim_disk *disk, uint64_t offset_bytes)
{
	return offset_bytes >= disk->owned_bytes && offset_bytes < SUPERBLOCK_AREA_BYTES;
}

static void block_read(uint8_t *to, const struct sim_disk *disk, uint64_t offset_bytes)
{
	const uint8_t *from = disk->metadata + offset_bytes;

	if (!is_unowned(disk, offset_bytes)) {
		memcpy(to, from, BLOCK_BYTES);
		return;
	}
	memset(to, 0, SECTOR_TITLE_BYTES);
	memset(to + ACCEPT_OFFSET, 0, SECTOR_TITLE_BYTES);
	memset(to + HEARTBEAT_OFFSET, 0, SECTOR_TITLE_BYTES);
}

/* Superblocks and headers are read all the time, and the sectors between their records and a heartbeat are unused. */
static void heads_read(uint8_t *to, const uint8_t *from)
{
	memcpy(to, from, RECORDS_BYTES);
	memcpy(to + HEARTBEAT_OFFSET, from + HEARTBEAT_OFFSET, SECTOR_BYTES);
}

/* With 32 slots, it may also be a read of the superblocks. */
static bool is_heartbeat_io(const struct sim_disk *disk, const struct extent *extent)
{
	return extent->offset_bytes < SUPERBLOCK_AREA_BYTES && extent->size_bytes <= disk->owned_bytes;
}

/* Move the sectors of one block between the disk and the memory of the daemon, each by chance. */
static void block_tear(struct sim *sim, uint8_t *to, const uint8_t *from)
{
	struct random random = sim->random; /* a copy stays in registers */

	for (uint32_t at = 0; at < BLOCK_BYTES && sim->options.script == NULL; at += SECTOR_BYTES)
		if (to == NULL)
			(void)random_next(&random);
		else if (random_chance(&random, 50))
			memcpy(to + at, from + at, SECTOR_BYTES);
	sim->random = random;
}

static void block_land(struct sim *sim, const struct disk_io *io, unsigned which, const uint8_t *block,
		       uint64_t offset_bytes, bool all)
{
	struct sim_disk *disk = io->disks[which];
	bool changes = changes_records(block, disk, offset_bytes);
	/* A heartbeat repeats the superblock of either block, which may be the one that mirrorlogctl has prepared. */
	bool is_repeated = memcmp(block, disk->metadata + offset_bytes, SECTOR_BYTES) == 0 ||
			   (changes &&
			    memcmp(block, disk->metadata + (offset_bytes ^ BLOCK_BYTES), SECTOR_BYTES) == 0);

	if (is_unowned(disk, offset_bytes))
		sim_fail(sim, 0, "node %u writes to a superblock block that belongs to no slot", io->node);
	if (all)
		memcpy(disk->metadata + offset_bytes, block, BLOCK_BYTES);
	else
		block_tear(sim, disk->metadata + offset_bytes, block);
	writers_block_landed(sim, io->node, disk, block, offset_bytes);
	if (offset_bytes == superblock_header_offset(sim->nodes[io->node].node_id))
		node_set_put(&disk->torn_headers, sim->nodes[io->node].node_id, !all);
	if (!changes)
		return;
	trace_records(sim, io, which, all ? "lands on" : "lands in part on");
	disk->label_known = false;
	disk->unread_by = EVERY_NODE;
	request_rate_note_change(sim, 0);
	if (!is_repeated && memcmp(block, disk->metadata + offset_bytes, SECTOR_BYTES) == 0)
		truth_write_lands(sim, io->node, io->mirror, block);
}

static void blocks_move(struct sim *sim, struct disk_io *io, unsigned which, bool all)
{
	struct sim_disk *disk = io->disks[which];
	uint8_t *bytes = io->bytes;

	for (const struct extent *extent = io->extents; extent < io->extents + io->extent_count; extent++)
		for (uint32_t at = 0; at < extent->size_bytes; at += BLOCK_BYTES, bytes += BLOCK_BYTES) {
			const uint8_t *block = disk->metadata + extent->offset_bytes + at;

			if (io->type == EFFECT_WRITE)
				block_land(sim, io, which, bytes, extent->offset_bytes + at, all);
			else if (all && is_unowned(disk, extent->offset_bytes + at))
				block_read(bytes, disk, extent->offset_bytes + at);
			else if (!all)
				block_tear(sim, is_unowned(disk, extent->offset_bytes + at) ? NULL : bytes,
					   block);
			else if (extent->offset_bytes <= superblock_header_offset(1) &&
				 !is_heartbeat_io(disk, extent))
				heads_read(bytes, block);
			else
				memcpy(bytes, block, BLOCK_BYTES);
		}
}

/* A block that the node knew to be unreadable is no witness of a write, because the node must repair it first. */
static void track_witnesses(const struct sim *sim, const struct disk_io *io, struct sim_disk *disk, bool all)
{
	const struct extent *extent = &io->extents[0];

	for (unsigned i = 0; i < BLOCKS_PER_NODE && is_heartbeat_io(disk, extent); i++) {
		uint64_t offset_bytes = heartbeat_block_offset(sim->nodes[io->node].node_id, i);
		uint64_t bit = UINT64_C(1) << (offset_bytes / BLOCK_BYTES);
		bool is_bad = disk->has_bad_block && disk->bad_bytes == offset_bytes;
		bool is_covered = offset_bytes - extent->offset_bytes < extent->size_bytes;

		if (io->type == EFFECT_WRITE) {
			disk->witnesses &= ~bit;
			if (!is_covered && !(is_bad && disk->bad_seen_ns <= io->begun_ns))
				disk->witnesses |= bit;
		} else if (all && is_covered && !is_bad) {
			disk->witnesses &= ~bit;
		} else if (all && is_covered && disk->bad_seen_ns == NEVER) {
			disk->bad_seen_ns = sim->now_ns;
		}
	}
}

/* Move sectors between the disk and the memory of the daemon: all, or each by chance. */
static void sectors_move(struct sim *sim, struct disk_io *io, unsigned which, bool all)
{
	struct sim_disk *disk = io->disks[which];

	if (all && io->input->areas != NULL)
		memcpy(io->bytes, disk->metadata, disk->owned_bytes);
	else if (all && io->type == EFFECT_READ && io->extent_count == 1 &&
		 io->extents[0].offset_bytes + io->size <= disk->owned_bytes)
		memcpy(io->bytes, disk->metadata + io->extents[0].offset_bytes, io->size);
	else
		blocks_move(sim, io, which, all);
	track_witnesses(sim, io, disk, all);
	if (io->type == EFFECT_WRITE)
		check_written(sim, disk, io);
	else if (all && io->extents[0].offset_bytes == 0 &&
		 io->extents[0].size_bytes >= SUPERBLOCK_AREA_BYTES)
		request_rate_note_read(sim, io->node, disk);
}

static void io_free(struct sim *sim, struct disk_io *io)
{
	if (io->type == EFFECT_COPY)
		copy_count(sim, io, -1);
	io_discard(sim, io);
}

/* The write is durable. Now the daemon wants to read the headers of all nodes, or its other heartbeat. */
static void after_begin(struct sim *sim, struct disk_io *io)
{
	io->reads_after = true;
	io->type = EFFECT_READ;
	io->disks[0] = io->disks[io->after_disk];
	for (unsigned i = 1; i < LEGS; i++)
		io->disks[i] = NULL;
	io->extents[0] = io->after;
	io->extent_count = 1;
	io->size = io->after.size_bytes;
	host_input_free(io->input);
	allocate_buffer(io);
	io->waiting = 1;
	count_requests(sim, io->node, 1, io->size);
	io_plan(sim, io, 0, io_latency(sim) + lag_of(io, 0), true);
}

/* Metadata is written with FUA. To a node that can read the disk again, that error is just like the report of a lost cache. */
static void note_result(struct sim *sim, const struct disk_io *io, struct sim_disk *disk, int error)
{
	(void)note_error(sim, disk, io->node, error);
	if (error != 0 && (io->type == EFFECT_WRITE || io->type == EFFECT_FLUSH))
		disk->failed_writers |= mask_of(io->node);
	if (io->type == EFFECT_WRITE && error != 0)
		disk->write_error_ns[io->node] = sim->now_ns;
	if (io->type == EFFECT_READ && error == 0 && disk->write_error_ns[io->node] > disk->flush_error_ns)
		disk->flush_error_ns = disk->write_error_ns[io->node];
}

static uint32_t bad_disks_of(const struct disk_io *io)
{
	uint32_t disks = 0;

	for (unsigned i = 0; i < LEGS; i++)
		if (io->disks[i] != NULL && (io->errors[i] != 0 || (i == 0 && io->salvaged)))
			disks |= 1U << io->disks[i]->number;
	return disks;
}

static void io_end(struct sim *sim, struct disk_io *io)
{
	story_io(sim, io);
	for (unsigned i = 0; i < LEGS; i++)
		if (io->disks[i])
			note_result(sim, io, io->disks[i], io->errors[i]);
	if (io->salvaged && io->type == EFFECT_READ)
		io->disks[0]->salvaged_ns = sim->now_ns;
	if (io->type == EFFECT_COPY && !has_error(io) &&
	    !(io->plan && io->input->event.io.merge->lost_bytes)) {
		request_rate_note_change(sim, io->node);
		sim->mirrors[io->mirror].copied_ns = sim->now_ns;
	}
	if (io->type == EFFECT_WRITE && io->after.size_bytes && !has_error(io)) {
		after_begin(sim, io);
		return;
	}
	if (io->daemon == sim->nodes[io->node].daemon) {
		struct input *input = io->input ? io->input : host_input(EVENT_IO, io->token, 0);

		io->input = NULL;
		input->bad_disks = bad_disks_of(io);
		if (!io->reads_after)
			memcpy(input->event.io.errors, io->errors, sizeof(io->errors));
		input->event.io.different_bytes = io->different_bytes;
		input->event.io.unreadable_bytes = io->type == EFFECT_COPY && io->errors[0] ? io->first_byte
											    : 0;
		if (io->type == EFFECT_READ && !io->errors[0]) {
			alarm_read_succeeded(sim, io);
			roles_read_ends(sim, io, input);
			input->event.io.bytes = io->bytes;
			input->event.io.size = io->size;
			input->event.io.salvaged = io->salvaged;
			input->event.io.is_write_through = io->checks_cache && !io->disks[0]->cache;
		}
		/* What was read may be old when the daemon sees it. */
		uint64_t delay_ns = io->type == EFFECT_READ && sim_chance(sim, 20)
					? io_latency(sim)
					: sim_latency(sim, 10 * US);

		note_delay(sim, io->node, delay_ns, 0);
		for (unsigned i = 0; i < LEGS && io->type != EFFECT_COPY; i++)
			if (io->disks[i] != NULL && sim->now_ns + delay_ns > io->begun_ns + 2 * MS)
				io->disks[i]->delayed_ns = sim->now_ns + delay_ns;
		host_post(sim, io->node, input, NULL, delay_ns);
	}
	io_free(sim, io);
}

static struct block *current_block(const struct disk_io *io, unsigned which)
{
	return &io->disks[which]->blocks[io->at / SIM_BLOCKS][io->at % SIM_BLOCKS];
}

static void copy_block(struct sim *sim, struct disk_io *io, unsigned from, unsigned to, uint64_t value,
		       uint64_t damage)
{
	struct expected *expected = &sim->mirrors[io->mirror]
					 .expected[io->at / SIM_BLOCKS][io->at % SIM_BLOCKS];

	if (excuse_if(sim, EXCUSE_WRONG_SOURCE, io->disks[from]->wrong))
		expected->forfeit = expected->discarded = true;
	differences_block_copied(sim, io, io->disks[to], damage);
	block_write(sim, io->disks[to], current_block(io, to), value, damage, io->node, false);
}

struct merging {
	struct sim *sim;
	struct disk_io *io;
};

static int merge_read(void *context, unsigned leg, uint8_t *ret_bytes, size_t size, uint64_t offset_bytes)
{
	const struct disk_io *io = ((struct merging *)context)->io;
	const struct block *block = current_block(io, leg);

	if (disk_is_broken(io->disks[leg], io->node) || (block->unreadable && offset_bytes >= io->first_byte))
		return -EIO;
	memcpy(memset(ret_bytes, 0, size), &block->value, sizeof(block->value));
	memcpy(ret_bytes + sizeof(block->value), &block->damage, sizeof(block->damage));
	return 0;
}

/* The origin of the value is the first input that has it. */
static int merge_write(void *context, unsigned leg, const uint8_t *bytes, size_t size, uint64_t offset_bytes)
{
	struct sim *sim = ((struct merging *)context)->sim;
	struct disk_io *io = ((struct merging *)context)->io;

	(void)size;
	(void)offset_bytes;
	for (unsigned i = 0; i < leg_set_count(io->plan->inputs); i++) {
		unsigned from = io->plan->order[i];
		const struct block *origin = current_block(io, from);

		if (origin->unreadable || memcmp(&origin->value, bytes, sizeof(origin->value)) != 0 ||
		    memcmp(&origin->damage, bytes + sizeof(origin->value), sizeof(origin->damage)) != 0)
			continue;
		if (origin->lost)
			cache_lost_block_copied(sim, io->disks[from], io);
		copy_block(sim, io, from, leg, origin->value, origin->damage);
		return 0;
	}
	sim_fail(sim, 3, "node %u merges a value that no leg in sync has", io->node);
	return -EIO;
}

static uint64_t merge_clock_s(void *context)
{
	return ((struct merging *)context)->sim->now_ns / CORE_NS_PER_S;
}

/* The real merge, of one block at a time. */
static bool merge_step(struct sim *sim, struct disk_io *io)
{
	static uint8_t buffer[MERGE_BUFFER_BYTES];
	const struct merge_io disks = {merge_read,    merge_write,
				       merge_clock_s, &(struct merging){sim, io},
				       buffer,	      0};
	uint64_t byte = disk_block_offset(&sim->mirrors[io->mirror], io->at / SIM_BLOCKS,
					  io->at % SIM_BLOCKS);
	struct merge_result *result = (void *)io->bytes;
	bool goes_on = merge_range(io->plan, &disks,
				   (struct byte_range){byte, byte + REGION_BYTES / SIM_BLOCKS}, result);

	memcpy(io->errors, result->errors, sizeof(io->errors));
	if (goes_on)
		differences_block_merged(sim, io);
	io->at++;
	return goes_on;
}

/* Read a block, or write it. Returns false at the end. */
static bool copy_step(struct sim *sim, struct disk_io *io)
{
	const struct sim_mirror *mirror = &sim->mirrors[io->mirror];

	while (io->at < mirror->watched_count * SIM_BLOCKS &&
	       !copy_covers(sim, io, io->at / SIM_BLOCKS, io->at % SIM_BLOCKS))
		io->at++;
	if (io->at >= mirror->watched_count * SIM_BLOCKS)
		return false;
	if (io->plan)
		return merge_step(sim, io);
	struct block *source = current_block(io, 0), *target = current_block(io, 1);
	if (!io->has_value) {
		io->errors[0] = disk_is_broken(io->disks[0], io->node) || source->unreadable ? -EIO : 0;
		io->value = source->value;
		io->damage = source->damage;
		if (source->lost)
			cache_lost_block_copied(sim, io->disks[0], io);
		io->has_value = true;
		return !io->errors[0];
	}
	io->errors[1] = disk_is_broken(io->disks[1], io->node) ? -EIO : 0;
	if (io->errors[1])
		return false;
	if (io->kind == COPY_ALL)
		copy_block(sim, io, 0, 1, io->value, io->damage);
	else if (target->unreadable || target->value != io->value || target->damage != io->damage)
		io->different_bytes += REGION_BYTES / SIM_BLOCKS;
	if (io->kind == COPY_COMPARE && target->damage != io->damage)
		differences_block_differs(sim, io);
	io->has_value = false;
	io->at++;
	return true;
}

void disk_break_block(struct sim_disk *disk, uint64_t block)
{
	disk->has_bad_block = disk->troubled = true;
	disk->bad_bytes = block * BLOCK_BYTES;
	disk->bad_seen_ns = NEVER;
}

static int read_block(void *context, uint64_t offset_bytes, uint8_t *ret_block)
{
	const struct sim_disk *disk = context;

	if (disk->has_bad_block && offset_bytes == disk->bad_bytes)
		return -ENODATA;
	if (offset_bytes < disk->metadata_bytes)
		block_read(ret_block, disk, offset_bytes);
	else
		memset(ret_block, 0, BLOCK_BYTES);
	return 0;
}

static int salvage(struct sim_disk *disk, struct extent extent, struct input *input, uint8_t *ret_bytes)
{
	uint8_t scratch[BLOCK_BYTES];

	if (input->areas != NULL)
		input->areas->used_bytes = SUPERBLOCK_AREA_BYTES;
	return salvage_read(read_block, disk, extent.offset_bytes, extent.size_bytes, ret_bytes, scratch);
}

/* As block_device_read_metadata(). The read that follows a write is not salvaged. */
static int meet_bad_block(struct sim_disk *disk, struct disk_io *io)
{
	uint8_t *bytes = io->bytes;
	int error = 0;

	for (size_t i = 0; i < io->extent_count && !error; bytes += io->extents[i++].size_bytes) {
		if (!disk->has_bad_block ||
		    disk->bad_bytes - io->extents[i].offset_bytes >= io->extents[i].size_bytes)
			continue;
		if (io->type == EFFECT_WRITE) {
			disk->has_bad_block = false;
			break;
		}
		error = io->reads_after ? -ENODATA : salvage(disk, io->extents[i], io->input, bytes);
		io->salvaged = true;
	}
	return error;
}

bool disk_event_reads(const struct sim_event *event)
{
	const struct disk_io *io = (const struct disk_io *)(uintptr_t)event->a;

	if (event->type == SIM_LEG)
		return ((const struct kernel_io *)event->data)->type == KERNEL_LEG_READ;
	return io->type == EFFECT_READ;
}

void disk_io_event(struct sim *sim, const struct sim_event *event)
{
	struct disk_io *io = (struct disk_io *)(uintptr_t)event->a;
	struct sim_disk *disk = io->disks[event->b];

	if (io->type == EFFECT_COPY) {
		/* A killed daemon ends with the I/O that is in flight, and one that stands still copies nothing. */
		if (sim->nodes[io->node].paused_until_ns > sim->now_ns)
			io_plan(sim, io, 0, sim->nodes[io->node].paused_until_ns - sim->now_ns, true);
		else if (copy_step(sim, io) && io->daemon == sim->nodes[io->node].daemon)
			io_plan(sim, io, 0, sim_latency(sim, 100 * US), true);
		else
			io_end(sim, io);
		return;
	}
	io->early_parts[event->b] -= !event->c;
	io->answered[event->b] = event->c;
	if (io->type == EFFECT_FLUSH)
		io->errors[event->b] = disk_flush(sim, disk, io->node, io->daemon);
	else if (!disk_is_broken(disk, io->node))
		sectors_move(sim, io, (unsigned)event->b, event->c);
	else
		io->errors[event->b] = sim->nodes[io->node].setup.reserved_disk == disk->number ? -EBADE
												: -EIO;
	if (event->c && !io->errors[event->b])
		io->errors[event->b] = meet_bad_block(disk, io);
	if (event->c && !--io->waiting)
		io_end(sim, io);
}

/* --- EFFECT_FIND --- */

struct search {
	uint64_t token;
	struct uuid mirror, awaited;
	char name[MIRROR_NAME_BYTES];
	struct device_number mapped[LEGS];
};

void disk_find(struct sim *sim, unsigned node, const struct effect *effect)
{
	struct search *search = sim_alloc(sizeof(*search));

	search->token = effect->token;
	search->mirror = effect->find.mirror;
	search->awaited = effect->find.awaited;
	memcpy(search->mapped, effect->find.mapped, sizeof(search->mapped));
	snprintf(search->name, sizeof(search->name), "%s", effect->find.name ? effect->find.name : "");
	sim_plan(sim, SIM_FIND, node, sim_latency(sim, 2 * MS))->data = search;
}

static bool search_matches(const struct search *search, const struct superblock *label)
{
	return search->name[0] ? strcmp(search->name, label->name) == 0
			       : uuid_equal(&search->mirror, &label->mirror);
}

/* As in daemon/port/disk/crew.h, a killed daemon keeps only the locks of the mirrors for which it has I/O in flight. */
static bool former_io(const struct sim *sim, unsigned node, const struct search *search)
{
	const struct disk_io *io;

	TAILQ_FOREACH (io, &sim->ios, link)
		if (io->node == node && io->daemon != sim->nodes[node].daemon &&
		    search_matches(search, &sim->mirrors[io->mirror].label))
			return true;
	return false;
}

static uint32_t open_disk(struct sim *sim, unsigned node, struct sim_disk *disk,
			  const struct superblock *label)
{
	for (unsigned i = 0; i < SIM_HANDLES / SIM_MIRROR_DISKS * sim->mirror_disks; i++) {
		struct open_disk *open = &sim->nodes[node].open[i];

		if (open->handle)
			continue;
		*open = (struct open_disk){.handle = (uint32_t)sim_number(sim),
					   .uuid = disk->uuid,
					   .leg = label->self,
					   .numbers = leg_bit(superblock_number_of(label, label->self)),
					   .disk = disk};
		return open->handle;
	}
	sim_fail(sim, 0, "node %u never closes its disks", node);
}

/* A leg device of this node has the disk in its table. */
static bool is_mapped(const struct sim_node *node, const struct sim_disk *disk)
{
	for (unsigned leg = 0; leg < LEGS; leg++) {
		int device = node->devices[disk->mirror].legs[leg];
		struct kernel_device info;

		if (device >= 0 && !kernel_device_info(node->kernel, (unsigned)device, &info) && info.live &&
		    (info.linear.reads == disk->number || info.linear.writes == disk->number))
			return true;
	}
	return false;
}

/* As daemon/port/disk/find.c: a search waits only briefly for a disk that is slow or hangs, once it has all legs. */
static uint64_t search_patience_ns(const struct search *search, const struct event *result)
{
	struct superblock superblock, newest = {.listed = ALL_LEGS};
	bool has_awaited = uuid_is_zero(&search->awaited);
	leg_set_t legs = 0;

	for (size_t i = 0; i < 2 * result->found.count; i++) {
		const struct found_disk *disk = &result->found.disks[i % result->found.count];

		if (superblock_decode(disk->label, &superblock) != SUPERBLOCK_GOOD)
			continue;
		has_awaited |= uuid_equal(&superblock.legs[superblock.self].disk, &search->awaited);
		if (superblock.upkeep.is_spare)
			continue;
		if (superblock.generation > newest.generation) {
			newest = superblock;
			legs = 0;
		}
		if (uuid_equal(&superblock.legs[superblock.self].disk, &newest.legs[superblock.self].disk))
			legs |= leg_bit(superblock.self) |
				(disk->in_mirror ? superblock_failed(&superblock) : 0);
	}
	return (newest.listed & ~legs) == 0 && has_awaited ? SECOND : 10 * SECOND;
}

/* Into the newest area of the input, which may still hold that of another disk. */
static int area_read(struct sim_disk *disk, struct input *input)
{
	struct area *area = input->areas;

	if (disk->has_bad_block && disk->bad_bytes < SUPERBLOCK_AREA_BYTES)
		return salvage(disk, (struct extent){.size_bytes = SUPERBLOCK_AREA_BYTES}, input,
			       area->bytes);
	memcpy(area->bytes, disk->metadata, disk->owned_bytes);
	memset(area->bytes + disk->owned_bytes, 0, area->used_bytes - disk->owned_bytes);
	return 0;
}

/* What a search has found so far. */
struct search_result {
	struct input *input;
	uint8_t *labels; /* an area of the input that no found disk uses; NULL: there is none */
};

/* Reads the disk's superblocks, and adds the disk to the result if it belongs to the mirror. */
static void search_read_disk(struct sim *sim, unsigned node, const struct search *search,
			     struct sim_disk *disk, struct search_result *result)
{
	struct input *input = result->input;
	struct found_disk *found = (struct found_disk *)input->more + input->event.found.count;
	enum superblock_verdict verdict;
	struct superblock label;

	if (result->labels == NULL)
		result->labels = areas_add(&input->areas, disk->owned_bytes);
	if (area_read(disk, input) != 0 || disk_is_broken(disk, node))
		return;
	verdict = superblock_decode(result->labels, &label);
	for (unsigned leg = 0; leg < LEGS && verdict == SUPERBLOCK_NONE; leg++)
		if (search->mapped[leg].minor == disk->number && is_mapped(&sim->nodes[node], disk))
			input->event.found.overwritten |= leg_bit(leg);
	if (verdict != SUPERBLOCK_GOOD || !search_matches(search, &label))
		return;
	input->has_wrong_disk |= disk->wrong;
	*found = (struct found_disk){.disk = open_disk(sim, node, disk, &label),
				     .major = 8,
				     .minor = disk->number,
				     .in_mirror = is_mapped(&sim->nodes[node], disk),
				     .traits.size_bytes = label.data_offset_bytes + FIT_TAIL_BYTES +
							  sim->mirrors[disk->mirror].regions * REGION_BYTES,
				     .traits.is_write_through = !disk->cache,
				     .path = "/dev/disk",
				     .label = result->labels};
	setup_faults_describe(sim, node, found);
	result->labels = NULL;
	input->event.found.count++;
}

/* Records the search's request to a disk for the checks. Returns the disk that the node sees in its place. */
static struct sim_disk *search_ask_disk(struct sim *sim, unsigned node, const struct search *search,
					unsigned number, struct input *input)
{
	struct sim_disk *disk = wrong_disk_seen(sim, node, &sim->disks[number],
						!strcmp(search->name, sim->mirrors[0].name));
	bool is_bad;

	count_requests(sim, node, 1, SUPERBLOCK_AREA_BYTES);
	request_rate_note_search(sim, node, disk);
	is_bad = disk->sightings[node] != SEEN_WHOLE || sim->nodes[node].setup.read_only_disk == number;
	(void)note_error(sim, disk, node, is_bad ? -EIO : 0);
	input->bad_disks |= (uint32_t)(is_bad || disk->wrong) << number;
	return disk;
}

/* How long a search takes. */
struct search_time {
	uint64_t delay_ns; /* the longest wait for a disk that does not hang for ever */
	bool hangs;	   /* a disk never answers */
};

/* Adds the wait for a disk to the search's time. Returns false if the search ends without its answer. */
static bool search_await_disk(const struct sim *sim, unsigned node, const struct sim_disk *disk,
			      bool is_given_up, struct search_time *time)
{
	uint64_t wait_ns = is_given_up ? SECOND : slow_legs_delay_ns(disk, node);

	if (disk->hung_until_ns == NEVER && disk_hangs(sim, disk, node)) {
		time->hangs = true;
		return false;
	}
	if (time->delay_ns < wait_ns)
		time->delay_ns = wait_ns;
	return !is_given_up;
}

/* Delivers the result when the search's time is over. */
static void search_end(struct sim *sim, unsigned node, const struct search *search, struct input *input,
		       struct search_time time)
{
	host_post(sim, node, input, NULL,
		  time.hangs ? search_patience_ns(search, &input->event) : time.delay_ns);
}

void disk_find_event(struct sim *sim, struct sim_event *event)
{
	const struct search *search = event->data;
	struct search_time time = {.delay_ns = sim_latency(sim, MS)};
	struct search_result result = {};

	/* I/O of the former daemon may still land (hazard R2). */
	if (former_io(sim, event->node, search)) {
		sim_plan(sim, SIM_FIND, event->node, 5 * MS)->data = event->data;
		event->data = NULL;
		return;
	}
	result.input = host_input(EVENT_FOUND, search->token, SIM_DISKS * sizeof(struct found_disk));
	result.input->event.found.disks = (struct found_disk *)result.input->more;
	/* The disks that take longer than the short wait come in a second pass. */
	for (unsigned step = 0; step < 2 * sim_disk_count(sim); step++) {
		unsigned i = 1 + step % sim_disk_count(sim);
		bool is_late = slow_legs_delay_ns(&sim->disks[i], event->node) > SECOND;
		struct sim_disk *disk;
		bool is_given_up;

		if (is_late != (step >= sim_disk_count(sim)))
			continue;
		disk = search_ask_disk(sim, event->node, search, i, result.input);
		is_given_up = is_late && search_patience_ns(search, &result.input->event) == SECOND;
		if (search_await_disk(sim, event->node, disk, is_given_up, &time))
			search_read_disk(sim, event->node, search, disk, &result);
	}
	search_end(sim, event->node, search, result.input, time);
}

void disk_cache_left(struct sim_disk *disk, node_mask_t nodes)
{
	disk->loss.is_interrupted |= nodes >> disk->loss.witness & 1;
	for (unsigned i = 0; i < SIM_WATCHED * SIM_BLOCKS; i++) {
		struct block *block = &disk->blocks[i / SIM_BLOCKS][i % SIM_BLOCKS];

		if (block->cached & nodes)
			block->cached = EVERY_NODE;
	}
}

/* --- power --- */

/* What the node has in flight lands or not, each piece for itself. */
void disk_node_dies(struct sim *sim, unsigned node)
{
	struct disk_io *io, *next;
	uint64_t value;

	for (size_t i = 0; i < sim->heap_count; i++) {
		const struct sim_event *event = sim->heap[i];

		if (event->type != SIM_LEG || event->node != node || event->life != sim->nodes[node].life)
			continue;
		if (sim_chance(sim, 50) && !disk_hangs_until_ns(sim, event))
			(void)kernel_io_do(sim, node, event->data, &value);
		kernel_io_end(sim, event->data);
	}
	for (io = TAILQ_FIRST(&sim->ios); io; io = next) {
		next = TAILQ_NEXT(io, link);
		if (io->node != node)
			continue;
		for (unsigned i = 0; i < LEGS && io->type == EFFECT_WRITE; i++)
			if (io->disks[i] && !disk_is_broken(io->disks[i], node) &&
			    !disk_hangs(sim, io->disks[i], node) && sim_chance(sim, 70))
				sectors_move(sim, io, i, false);
		io_free(sim, io);
	}
	for (unsigned i = 1; i <= sim_disk_count(sim); i++)
		disk_cache_left(&sim->disks[i], mask_of(node));
}

/* After all nodes have died. */
void disk_power_cut(struct sim *sim)
{
	for (unsigned i = 1; i <= sim_disk_count(sim); i++)
		for (unsigned k = 0; k < SIM_WATCHED * SIM_BLOCKS; k++) {
			struct block *block = &sim->disks[i].blocks[k / SIM_BLOCKS][k % SIM_BLOCKS];

			if (block->cached && sim_chance(sim, 50)) {
				block->value = block->durable;
				block->damage = block->durable_damage;
			}
			block->durable = block->value;
			block->durable_damage = block->damage;
			block->cached = 0;
		}
	for (unsigned i = 0; i < sim->mirror_count; i++)
		sim->mirrors[i].touched = true;
}
