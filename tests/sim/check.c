/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The guarantees of the design, by their numbers, judged after each event from what is on the disks:
 *   1  where legs may differ a region is marked or dirty, also if all power went now
 *   2  no copy and write are in flight to one region
 *   3  an acknowledged write is on every good leg; one that was flushed also after a loss of power
 *   4  reads never go back (users.c)
 *   5  nobody waits for a dead node, or for corosync
 *   6  when faults stop, everything is answered, copied and clean
 *   7  a wrong disk is detected, and no other one is rejected (wrong_disk_check.c)
 *   8  the status shows I/O that waits or fails (monitoring.c)
 *   9  I/O resumes while a fault lasts (availability.c, lasting.c)
 * Number 0 is the contract of daemon/core/core.h.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "protocol/cluster/frame.h"
#include "tests/sim/causes.h"
#include "tests/sim/damage.h"
#include "tests/sim/machines.h"
#include "tests/sim/model.h"
#include "tests/sim/roles.h"
#include "tests/sim/script.h"
#include "tests/sim/sim.h"
#include "tests/sim/writers.h"

/* --- what is on the disks --- */

void check_written(struct sim *sim, struct sim_disk *disk, const struct disk_io *io)
{
	const uint64_t headers = superblock_header_offset(1),
		       headers_end = superblock_header_offset(SLOTS_MAX) + BLOCK_BYTES;

	sim->mirrors[disk->mirror].touched = true;
	for (size_t i = 0; i < io->extent_count; i++) {
		if (io->extents[i].offset_bytes >= headers_end ||
		    io->extents[i].offset_bytes + io->extents[i].size_bytes <= headers)
			continue;
		if (io->extents[i].size_bytes == BLOCK_BYTES &&
		    io->extents[i].offset_bytes == superblock_header_offset(sim->nodes[io->node].node_id))
			disk->headers_known &= ~node_bit(sim->nodes[io->node].node_id);
		else
			disk->headers_known = 0;
		cache_vote_lands(sim, disk, io->node);
	}
}

const struct slot_header *disk_header(struct sim_disk *disk, node_id_t node)
{
	struct slot_header *header = &disk->headers[node - 1];

	if (!(disk->headers_known >> (node - 1) & 1))
		(void)slot_header_decode(disk->metadata + superblock_header_offset(node), node, header);
	disk->headers_known |= UINT32_C(1) << (node - 1);
	return header;
}

void disk_add_bits(const struct sim_disk *disk, uint64_t bitmap, uint64_t regions, struct region_set *set)
{
	for (uint64_t i = 0; i * REGIONS_IN_BLOCK < regions; i++)
		slot_bits_decode(disk->metadata + bitmap + i * BLOCK_BYTES, i, regions, set);
}

/* The disks whose metadata count: of legs that are not out. */
struct truth {
	struct sim *sim;
	struct sim_mirror *mirror;
	const struct superblock *label;
	struct sim_disk *disks[LEGS];
};

static struct truth truth_of(struct sim *sim, unsigned mirror)
{
	struct truth truth = {.sim = sim, .mirror = &sim->mirrors[mirror], .label = truth_label(sim, mirror)};

	for (unsigned leg = 0; leg < LEGS; leg++)
		if (truth.label->legs[leg].state != LEG_OUT)
			truth.disks[leg] = truth_disk(sim, mirror, leg);
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (truth.disks[leg] && truth.disks[leg]->wrong)
			truth.disks[leg] = NULL;
	return truth;
}

static bool is_adopted_on(struct sim_disk *disk, unsigned areas, node_id_t node, uint64_t life)
{
	for (node_id_t other = 1; other <= areas; other++)
		if (other != node && disk_header(disk, other)->adopted[node - 1] == life)
			return true;
	return false;
}

static bool is_adopted(const struct truth *truth, node_id_t node, uint64_t life)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (truth->disks[leg] && is_adopted_on(truth->disks[leg], truth->label->slots, node, life))
			return true;
	return false;
}

/* True when the bit is set, and no write that is under way may clear it. */
static bool bit_stands(const struct sim *sim, const struct sim_disk *disk, uint64_t bitmap, region_t region)
{
	uint64_t at = bitmap + region / 8;
	uint8_t bit = (uint8_t)(1u << region % 8);
	const struct disk_io *io;

	if (!(disk->metadata[at] & bit))
		return false;
	TAILQ_FOREACH (io, &sim->ios, link) {
		const uint8_t *bytes = io->bytes;

		if (io->type != EFFECT_WRITE || !disk_io_uses(io, disk))
			continue;
		for (size_t i = 0; i < io->extent_count; bytes += io->extents[i++].size_bytes)
			if (at >= io->extents[i].offset_bytes &&
			    at < io->extents[i].offset_bytes + io->extents[i].size_bytes &&
			    !(bytes[at - io->extents[i].offset_bytes] & bit))
				return false;
	}
	return true;
}

static bool is_covered_on(const struct truth *truth, struct sim_disk *disk, region_t region)
{
	for (node_id_t node = 1; node <= truth->label->slots; node++) {
		const struct slot_header *header = disk_header(disk, node);

		if (header->state == SLOT_EMPTY ||
		    is_adopted_on(disk, truth->label->slots, node, header->life))
			continue;
		if (header->reconnect_open ||
		    bit_stands(truth->sim, disk, superblock_marks_offset(truth->label, node), region) ||
		    bit_stands(truth->sim, disk, superblock_resync_offset(truth->label, node), region))
			return true;
	}
	return false;
}

/* False if a grow has reached only the other disk. Without that one, the mirror has its previous size. */
static bool has_region(struct sim_disk *disk, region_t region)
{
	return disk_label(disk) == NULL || region < superblock_regions(disk_label(disk));
}

/* The next activation, or an adopter, would find this region and copy it, whichever good leg is lost. */
static bool is_covered(const struct truth *truth, region_t region)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (truth_is_in_sync(truth->label, leg, truth->disks[leg]) &&
		    has_region(truth->disks[leg], region) && !is_covered_on(truth, truth->disks[leg], region))
			return false;
	return true;
}

/* --- guarantees 1 and 3 --- */

/* A kernel may be writing unmarked, to the source alone, and the disks say so (hazard K2): only the source is good then. */
static bool is_reconnect_open(const struct truth *truth)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		for (node_id_t node = 1; truth->disks[leg] && node <= truth->label->slots; node++)
			if (disk_header(truth->disks[leg], node)->reconnect_open)
				return true;
	return false;
}

bool check_reconnect_is_open(struct sim *sim, unsigned mirror)
{
	const struct truth truth = truth_of(sim, mirror);

	return is_reconnect_open(&truth);
}

static bool pair_may_differ(const struct truth *truth, const struct sim_disk *first,
			    const struct sim_disk *second, unsigned watched)
{
	for (unsigned i = 0; i < SIM_BLOCKS; i++) {
		const struct block *a = &first->blocks[watched][i], *b = &second->blocks[watched][i];

		if (!truth->mirror->expected[watched][i].discarded && !a->lost && !b->lost &&
		    (a->value != b->value || a->durable != b->durable || a->value != a->durable))
			return true;
	}
	return false;
}

static bool holds_for_a_pair(const struct truth *truth, unsigned watched,
			     bool (*holds)(const struct truth *, const struct sim_disk *,
					   const struct sim_disk *, unsigned))
{
	for (unsigned a = 0; a < LEGS; a++)
		for (unsigned b = a + 1; b < LEGS && truth->disks[a] != NULL; b++)
			if (truth->disks[b] != NULL &&
			    holds(truth, truth->disks[a], truth->disks[b], watched))
				return true;
	return false;
}

static bool may_lag_behind_source(const struct truth *truth, const struct sim_disk *disk)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (truth->disks[leg] == disk && truth->label->legs[leg].state == LEG_GOOD &&
		    leg != truth->label->source)
			return excuse_mistake(truth->sim) ||
			       excuse_if(truth->sim, EXCUSE_RECONNECT, is_reconnect_open(truth));
	return false;
}

/* cache.c judges the blocks that were lost with a cache. */
static void check_in_sync(const struct truth *truth, const struct sim_disk *disk, unsigned watched,
			  const char *role)
{
	for (unsigned i = 0; i < SIM_BLOCKS; i++) {
		const struct expected *expected = &truth->mirror->expected[watched][i];
		const struct block *block = &disk->blocks[watched][i];

		if (expected->discarded || block->lost ||
		    (block->value >= expected->acknowledged && block->durable >= expected->flushed) ||
		    may_lag_behind_source(truth, disk))
			continue;
		sim_fail(truth->sim, 3,
			 "%s region %u: disk %u, %s, has %llu (durable %llu); acknowledged was %llu, "
			 "flushed %llu",
			 truth->mirror->name, truth->mirror->watched[watched], disk->number, role,
			 (unsigned long long)block->value, (unsigned long long)block->durable,
			 (unsigned long long)expected->acknowledged, (unsigned long long)expected->flushed);
	}
}

[[noreturn]] static void fail_uncovered(const struct truth *truth, unsigned watched)
{
	char text[512] = "";
	size_t used = 0;

	for (unsigned i = 0; i < SIM_BLOCKS * LEGS; i++) {
		if (truth->disks[i % LEGS] == NULL)
			continue;
		const struct block *block = &truth->disks[i % LEGS]->blocks[watched][i / LEGS];

		used += (size_t)snprintf(text + used, sizeof(text) - used, " %llu (%llu durable)",
					 (unsigned long long)block->value,
					 (unsigned long long)block->durable);
	}
	sim_fail(truth->sim, 1, "%s region %u: legs may differ, and no area says so:%s", truth->mirror->name,
		 truth->mirror->watched[watched], text);
}

/* A leg that was erased or rolled back is not in sync, although the superblock may say so for long. */
static bool has_wrong_leg(struct sim *sim, unsigned mirror)
{
	for (leg_set_t legs = truth_label(sim, mirror)->listed; legs != 0; legs &= legs - 1) {
		const struct sim_disk *disk = truth_disk(sim, mirror, leg_set_first(legs));

		if (disk != NULL && disk->wrong)
			return true;
	}
	return false;
}

static void check_mirror(struct sim *sim, unsigned number)
{
	truth_judge(sim, number);
	cache_judge(sim, number);
	alarm_judge_errors(sim, number);
	replacement_judge(sim, number);
	causes_judge(sim, number);
	roles_judge(sim, number);
	if (truth_kept(sim, number) == truth_label(sim, number)->listed && !has_wrong_leg(sim, number))
		sim->mirrors[number].in_sync_ns = sim->now_ns;

	const struct truth truth = truth_of(sim, number);

	for (unsigned leg = 0; leg < LEGS; leg++)
		if (truth.disks[leg] != NULL && (truth.label->legs[leg].state != LEG_GOOD ||
						 (leg != truth.label->source && is_reconnect_open(&truth))))
			truth.disks[leg]->behind_ns = sim->now_ns;
	const uint64_t regions = superblock_regions(truth.label);

	for (unsigned watched = 0; watched < truth.mirror->watched_count; watched++) {
		region_t region = truth.mirror->watched[watched];

		if (region >= regions)
			break;
		for (unsigned leg = 0; leg < LEGS; leg++)
			if (truth_is_in_sync(truth.label, leg, truth.disks[leg]))
				check_in_sync(&truth, truth.disks[leg], watched, "a good leg");
		for (struct sim_disk *disk = &sim->disks[sim_first_disk(sim, number)];
		     disk < &sim->disks[sim_first_disk(sim, number + 1)]; disk++) {
			if (region >= disk->relied_regions)
				continue;
			bool is_good_leg = disk_label(disk) && disk == truth.disks[disk->label.self] &&
					   truth.label->legs[disk->label.self].state == LEG_GOOD;

			if (!is_good_leg)
				check_in_sync(&truth, disk, watched, "in sync for a subset of the disks");
		}
		if (holds_for_a_pair(&truth, watched, pair_may_differ) && !is_covered(&truth, region) &&
		    !excuse_mistake(sim))
			fail_uncovered(&truth, watched);
	}
}

void check_step(struct sim *sim)
{
	for (unsigned i = 0; i < sim->mirror_count; i++) {
		if (!sim->mirrors[i].touched)
			continue;
		sim->mirrors[i].touched = false;
		check_mirror(sim, i);
	}
}

/* Only a reconnect that was cut off lets a kernel do this (hazard K2). */
void check_one_leg(struct sim *sim, unsigned node, unsigned mirror, region_t region)
{
	const struct truth truth = truth_of(sim, mirror);

	for (unsigned leg = 0; leg < LEGS; leg++)
		if (truth.disks[leg] &&
		    disk_header(truth.disks[leg], sim->nodes[node].node_id)->reconnect_open)
			return;
	sim_fail(sim, 1, "node %u writes region %u of %s to one leg, unmarked", node, region,
		 truth.mirror->name);
}

/* --- guarantee 2 --- */

/* Until a wrong disk is detected, nodes may read old marks and locks from it. */
static bool is_misled(struct sim *sim, unsigned mirror)
{
	return excuse_mistake(sim) ||
	       excuse_if(sim, EXCUSE_MISLED_RESYNC, mirror == 0 && sim->incident.stage == INCIDENT_STRUCK);
}

void check_copy(struct sim *sim, unsigned node, unsigned mirror, unsigned watched)
{
	if (sim->mirrors[mirror].writes[watched] && !is_misled(sim, mirror))
		sim_fail(sim, 2, "node %u copies region %u of %s under a write", node,
			 sim->mirrors[mirror].watched[watched], sim->mirrors[mirror].name);
}

void check_write(struct sim *sim, unsigned node, unsigned mirror, unsigned watched)
{
	if (sim->mirrors[mirror].copies[watched] && !is_misled(sim, mirror))
		sim_fail(sim, 2, "node %u writes region %u of %s under a copy", node,
			 sim->mirrors[mirror].watched[watched], sim->mirrors[mirror].name);
}

/* --- guarantee 5 --- */

#define CALM_NS	    (3 * SECOND) /* after a fault of a disk, or the start of a daemon */
#define WAIT_MAX_NS (20 * SECOND)

/* An unreadable slot header locks every region, and only its node can rewrite it. */
static bool awaits_slow_rewrite(const struct sim *sim, const struct sim_disk *disk, unsigned node)
{
	return disk->has_bad_block && disk->bad_bytes == superblock_header_offset(sim->nodes[node].node_id) &&
	       sim->nodes[node].up &&
	       (sim->nodes[node].hung_until_ns >= sim->now_ns ||
		disturbance_of_disk(sim, disk, node, sim->now_ns) ||
		disturbance_of_daemon(&sim->nodes[node], sim->now_ns));
}

static bool is_locked(const struct truth *truth, region_t region)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		for (node_id_t node = 1; truth->disks[leg] && node <= truth->label->slots; node++)
			if (window_contains(disk_header(truth->disks[leg], node)->lock, region) ||
			    awaits_slow_rewrite(truth->sim, truth->disks[leg], node))
				return true;
	return false;
}

/* The kernel has one thread for all writes of a mirror (hazard R10), so they wait with one into a locked window. */
static bool waits_for_lock(const struct truth *truth, const struct sim_node *node, const struct user_bio *bio)
{
	/* A flush has its own worker, so it waits behind a write only while a table helper drains the devices. */
	bool is_queued = bio->type == KERNEL_FLUSH ? node->devices[bio->mirror].helpers != NULL
						   : bio->type != KERNEL_READ;

	for (const struct user_bio *first = node->bios; first < node->bios + SIM_BIOS; first++)
		if (first->type != KERNEL_FLUSH &&
		    (first == bio || (first->id && first->mirror == bio->mirror &&
				      first->type != KERNEL_READ && is_queued)) &&
		    is_locked(truth, truth->mirror->watched[first->watched]))
			return true;
	return false;
}

/* Nodes are missing, or a request of one is slow, so that a leg change that is due may be unable to begin. */
static bool is_cluster_incomplete(const struct sim *sim, const struct sim_node *node)
{
	MASK_FOREACH (i, machines_of(sim, node->cluster))
		if (!(node->corosync->group >> i & 1) || disturbance_of_daemon(&sim->nodes[i], sim->now_ns) ||
		    sim->nodes[i].hung_until_ns > sim->now_ns)
			return true;
	return mask_count(node->corosync->group) < machines_listed_count(sim, node->id);
}

static bool shows_failed_leg(const struct sim_node *node, int device)
{
	struct kernel_device info;

	return device >= 0 && kernel_device_info(node->kernel, (unsigned)device, &info) == 0 &&
	       (memchr(info.leg_status, 'D', LEGS) != NULL || memchr(info.leg_status, 'F', LEGS) != NULL);
}

/* The kernel holds a flush or the writes to some regions from then on, until a leg change has replaced its table. */
static bool kernel_has_failed_leg(const struct sim_node *node, unsigned mirror)
{
	const struct sim_device *device = &node->devices[mirror];

	return shows_failed_leg(node, device->logged) || shows_failed_leg(node, device->flush) ||
	       shows_failed_leg(node, device->direct);
}

/* A leg is failed for an unreadable metadata block, although the read was salvaged. */
static bool has_met_bad_block(const struct truth *truth, uint64_t since_ns)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (truth->disks[leg] != NULL && truth->disks[leg]->salvaged_ns >= since_ns)
			return true;
	return false;
}

/* Such a disk counts as missing ("Unreadable blocks" in protocol/HEARTBEAT), also between the searches that get its error. */
static bool misses_unreadable_disk(const struct truth *truth, const struct sim_node *node)
{
	for (unsigned leg = 0; leg < LEGS; leg++) {
		const struct sim_disk *disk = truth->disks[leg];

		if (disk != NULL && truth->label->legs[leg].state == LEG_GOOD &&
		    fault_hides_disk(disk, node->id))
			return true;
	}
	return false;
}

/* Since the node's last write that succeeded before this one. */
static bool leg_change_may_be_due(const struct truth *truth, const struct sim_node *node,
				  const struct user_bio *bio)
{
	uint64_t since_ns = sim_before(bio->served_ns, CALM_NS);

	return disturbance_of_mirror(truth->sim, bio->mirror, node->id, since_ns) ||
	       truth->mirror->fault_ns >= since_ns || has_met_bad_block(truth, since_ns) ||
	       kernel_has_failed_leg(node, bio->mirror);
}

/* Counts each second by which a request exceeds the limit. */
static bool excuse_wait(struct sim *sim, const struct user_bio *bio, enum excuse which, bool applies)
{
	return sim->now_ns > bio->begun_ns + WAIT_MAX_NS ? excuse_if(sim, which, applies) : applies;
}

static bool is_excused(const struct truth *truth, const struct sim_node *node, const struct user_bio *bio)
{
	struct sim *sim = truth->sim;
	uint64_t lately_ns = sim_before(sim->now_ns, CALM_NS);

	return excuse_wait(sim, bio, EXCUSE_WAIT_DAEMON, disturbance_of_daemon(node, lately_ns)) ||
	       excuse_wait(sim, bio, EXCUSE_WAIT_LEG_CHANGE, truth->mirror->fault_ns >= lately_ns) ||
	       excuse_wait(sim, bio, EXCUSE_WAIT_DISK,
			   disturbance_of_mirror(sim, bio->mirror, node->id, lately_ns) ||
			       misses_unreadable_disk(truth, node)) ||
	       excuse_wait(sim, bio, EXCUSE_WAIT_NODES,
			   (is_cluster_incomplete(sim, node) ||
			    writers_has_orphan(sim, node->id, bio->mirror)) &&
			       leg_change_may_be_due(truth, node, bio)) ||
	       excuse_wait(sim, bio, EXCUSE_WAIT_LOCK, waits_for_lock(truth, node, bio)) ||
	       excuse_wait(sim, bio, EXCUSE_WAIT_DEPOSED, node->devices[bio->mirror].role.deposed_life != 0);
}

static void check_waits(struct sim *sim, unsigned mirror)
{
	struct truth truth = truth_of(sim, mirror);

	/* Guarantee 9 applies instead. Voters wait for the next epoch, even if an abort has overwritten the proposal. */
	if (truth.label->proposal.wanted ||
	    (truth.mirror->proposed != 0 &&
	     generation_decided(truth.mirror->proposed) == generation_decided(truth.label->generation)))
		truth.mirror->fault_ns = sim->now_ns;
	for (unsigned number = 1; number <= sim->node_count; number++)
		for (unsigned i = 0; i < SIM_BIOS; i++) {
			struct user_bio *bio = &sim->nodes[number].bios[i];

			/* With a queue of a few requests, each new daemon can drop one, which the kernel repeats after 15 s. */
			if (sim->limits.waiting_max != 0 &&
			    sim->nodes[number].started_ns + SECOND > sim->now_ns &&
			    excuse_wait(sim, bio, EXCUSE_WAIT_SHORT_QUEUE,
					bio->id != 0 && bio->waited_ns > 0))
				bio->waited_ns = 0;
			if (!bio->id || bio->mirror != mirror || is_excused(&truth, &sim->nodes[number], bio))
				continue;
			bio->waited_ns += SECOND;
			bio->has_met_reconnect |= sim->nodes[number].devices[mirror].reconnects > 0;
			if (bio->waited_ns >
			    WAIT_MAX_NS + slow_legs_wait_ns(sim, bio) + slow_legs_reconnect_ns(sim, bio))
				sim_fail(
				    sim, 5,
				    "node %u: request %llu to region %u of %s waits, and nothing excuses it",
				    number, (unsigned long long)bio->id, truth.mirror->watched[bio->watched],
				    truth.mirror->name);
		}
}

/* --- guarantee 6 --- */

/* In sequence, on a disk that lags. */
#define SETTLE_REQUESTS 600 /* for several leg changes and activations */
#define REGION_REQUESTS 12  /* more for each region, while copies go on */
#define FOLLOW_REQUESTS 12  /* until all disks and nodes have the last superblock */

static const char LEGS_DIFFER[] = "has legs that differ", WRONG_DISK[] = "still uses a wrong disk";
static const char OUTVOTED[] = "still reads a source that is outvoted";
static const char NO_ALARM[] = "has lost writes with a cache, and not every node reports that";

static enum failure_class class_of(const char *trouble)
{
	if (trouble == LEGS_DIFFER || trouble == WRONG_DISK || trouble == OUTVOTED)
		return FAILURE_DATA;
	return trouble == NO_ALARM ? FAILURE_STATUS : FAILURE_HANG;
}

static const char *node_trouble(struct sim *sim, const struct sim_node *node)
{
	if (node->cluster == CLUSTER_SPARE)
		return NULL;
	if (!node->up || !node->core)
		return "is down";
	for (unsigned i = 0; i < sim->mirror_count; i++) {
		if ((node->devices[i].number < 0 && !roles_may_stand_by(sim, node, i)) ||
		    node->devices[i].closed || node->devices[i].helpers)
			return "has a mirror that is not active";
		if (node->devices[i].role.deposed_life != 0)
			return "has lost its role, and still has the device";
		if (node->devices[i].role.owed == OWES_WRITER &&
		    node->devices[i].role.owed_by == node->daemon && !node->devices[i].role.has_top)
			return "was left the writer, but lacks the device";
		if (node->devices[i].bios)
			return "has I/O that does not end";
	}
	return kernel_requests_waiting(node->kernel) ? "has requests that are not answered" : NULL;
}

static bool has_resync_bits(const struct truth *truth, const struct sim_disk *disk, node_id_t node)
{
	const uint8_t *bytes = disk->metadata + superblock_resync_offset(truth->label, node);

	for (uint64_t i = 0; i < (truth->mirror->regions + 7) / 8; i++)
		if (bytes[i])
			return true;
	return false;
}

static bool is_lost_unnoticed(const struct sim_disk *disk, unsigned watched, unsigned block)
{
	return disk->blocks[watched][block].lost && disk->loss.excuse != NULL;
}

static bool pair_differs(const struct truth *truth, const struct sim_disk *a, const struct sim_disk *b,
			 unsigned watched)
{
	for (unsigned i = 0; i < SIM_BLOCKS; i++)
		if (!truth->mirror->expected[watched][i].discarded &&
		    a->blocks[watched][i].value != b->blocks[watched][i].value &&
		    !excuse_if(truth->sim, EXCUSE_CACHE_DIFFERENCE,
			       is_lost_unnoticed(a, watched, i) || is_lost_unnoticed(b, watched, i)))
			return true;
	return false;
}

/*
 * Nobody rewrites the slot of a retired node, so the legs may disagree on it for ever. The daemons recover what the source shows.
 * That suffices, because the source alone records every difference (check 1).
 */
static bool is_in_force(const struct truth *truth, node_id_t node, const struct slot_header *header)
{
	const struct slot_header *on_source = disk_header(truth->disks[truth->label->source], node);

	if (header->state == SLOT_EMPTY || is_adopted(truth, node, header->life))
		return false;
	return machines_running(truth->sim, header->boot) != 0 ||
	       (on_source->state != SLOT_EMPTY && on_source->life == header->life);
}

/* While a leg is out, the resync bitmaps also keep the regions that it lacks. */
static bool has_unclean_slot(const struct truth *truth, bool counts_dead_nodes)
{
	bool counts_bits = superblock_failed(truth->label) == 0;

	for (unsigned leg = 0; leg < LEGS; leg++)
		for (node_id_t node = 1; truth->disks[leg] && node <= truth->label->slots; node++) {
			const struct slot_header *header = disk_header(truth->disks[leg], node);

			if (!is_in_force(truth, node, header))
				continue;
			if (header->reconnect_open || header->lock.count ||
			    (counts_bits && has_resync_bits(truth, truth->disks[leg], node)) ||
			    (counts_dead_nodes && header->state == SLOT_IN_USE &&
			     machines_running(truth->sim, header->boot) == 0))
				return true;
		}
	return false;
}

bool check_needs_resync(struct sim *sim, unsigned mirror)
{
	const struct truth truth = truth_of(sim, mirror);

	return superblock_rebuilding(truth.label) != 0 || truth.disks[truth.label->source] == NULL ||
	       has_unclean_slot(&truth, true);
}

static const char *mirror_trouble(const struct truth *truth)
{
	if (truth->label->proposal.wanted || superblock_in_sync(truth->label) != truth->label->listed)
		return "has a leg that is not good";
	if (replacement_is_open(truth->sim, (unsigned)(truth->mirror - truth->sim->mirrors)))
		return "still has a leg that was replaced";
	if (superblock_regions(truth->label) < truth->mirror->regions)
		return "has not grown to its full size";
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (leg_set_has(truth->label->listed, leg) && truth->disks[leg] == NULL)
			return WRONG_DISK;
	if (has_unclean_slot(truth, false))
		return "is not clean";
	for (unsigned watched = 0; watched < truth->mirror->watched_count; watched++)
		if (holds_for_a_pair(truth, watched, pair_differs))
			return LEGS_DIFFER;
	return NULL;
}

static uint64_t settle_deadline_ns(const struct sim *sim)
{
	uint64_t deadline_ns = sim->settle_until_ns + slow_legs_time_ns(sim, SETTLE_REQUESTS);

	for (unsigned i = 0; i < sim->mirror_count; i++) {
		uint64_t lag_ns = slow_legs_lag_ns(sim, i, sim->now_ns);

		if (sim->now_ns < sim->mirrors[i].copied_ns + SETTLE_REQUESTS * lag_ns)
			deadline_ns += sim->mirrors[i].regions * REGION_REQUESTS * lag_ns;
	}
	return deadline_ns;
}

static void check_well(struct sim *sim)
{
	const char *trouble = NULL, *what = "node";
	unsigned which = 0;

	for (unsigned i = 1; i <= sim->node_count && !trouble; i++)
		trouble = node_trouble(sim, &sim->nodes[which = i]);
	for (unsigned i = 0; i < sim->mirror_count && !trouble; i++) {
		const struct truth truth = truth_of(sim, which = i);

		what = "mirror";
		trouble = mirror_trouble(&truth);
		if (!trouble && (roles_has_one_writer(sim, i) ? mask_count(roles_writers(sim, i)) != 1
							      : roles_writers(sim, i) == 0))
			trouble = "has no writer, or too many";
		if (!trouble && alarm_is_missing(sim, i))
			trouble = NO_ALARM;
		if (!trouble && differences_source_must_move(sim, i))
			trouble = OUTVOTED;
	}
	if (trouble)
		sim->well_since_ns = sim->now_ns;
	if (!trouble && sim->options.lasting && sim->lasting.stage == LASTING_AWAITED) {
		if (sim_has_faults_in_force(sim) || causes_any_blame(sim) || !availability_is_full(sim) ||
		    sim->now_ns < sim->well_since_ns + slow_legs_time_ns(sim, FOLLOW_REQUESTS))
			return;
		if (model_admits_stop(sim, lasting_name(sim->options.lasting), 0, NULL)) {
			lasting_begin(sim);
			return;
		}
	}
	sim->finished = !trouble;
	if (sim->finished)
		alarm_run_ends(sim);
	if (trouble && sim->now_ns > settle_deadline_ns(sim))
		sim_fail_as(sim, class_of(trouble), 6, "%s %u %s", what, which, trouble);
}

void check_look(struct sim *sim)
{
	sim_plan(sim, SIM_LOOK, 0, SECOND);
	for (unsigned i = 0; i < sim->mirror_count; i++) {
		causes_look(sim, i);
		check_waits(sim, i);
		availability_look(sim, i);
		move_pause_look(sim, i);
		roles_look(sim, i);
	}
	model_look(sim);
	alarm_look(sim);
	advice_look(sim);
	if (sim->options.sites || sim->options.spread)
		sites_look(sim);
	slow_legs_look(sim);
	damage_look(sim);
	if (sim->settling && sim->lasting.stage != LASTING_NOW && sim->changes.remaining == 0)
		check_well(sim);
}

/* --- the contract --- */

void check_frame(struct sim *sim, unsigned node, const uint8_t *bytes, size_t size)
{
	struct frame_reader reader;
	struct record record;
	int more;

	if (size > FRAME_BYTES_MAX || frame_open(&reader, bytes, size))
		sim_fail(sim, 0, "node %u sends what is no frame", node);
	while ((more = frame_next(&reader, &record)) > 0) {
		sim_trace(sim, node, "sends %s", record_name(record.type));
		causes_note_record(sim, node, &record);
		story_record(sim, node, &record);
		record_fini(&record);
	}
	if (more < 0)
		sim_fail(sim, 0, "node %u sends a malformed frame", node);
}

/* --- the end of a failed run --- */

static void dump_node(struct sim *sim, const struct sim_node *node)
{
	struct core_status *status = node->core ? core_status_new(node->core, sim->now_ns) : NULL;

	sim_trace(sim, node->id, "%s%s, %u requests wait", node->up ? "up" : "down",
		  node->core ? "" : ", no daemon", node->up ? kernel_requests_waiting(node->kernel) : 0);
	for (size_t i = 0; status && i < status->mirror_count; i++) {
		const struct status_mirror *mirror = &status->mirrors[i];

		sim_trace(sim, node->id, "%s: %s, %s, %s, node %u: %s; dirty %llu, own %llu, marked %llu",
			  mirror->name, mirror_state_name(mirror->state),
			  mirror->active ? "active" : "not active",
			  status_reason_name(mirror->trouble.reason), mirror->trouble.node,
			  mirror->trouble.text, (unsigned long long)mirror->dirty_regions,
			  (unsigned long long)mirror->own_dirty_regions,
			  (unsigned long long)mirror->own_marked_regions);
	}
	core_status_free(status);
}

static const char *bits_text(const struct sim_disk *disk, uint64_t bitmap, uint64_t regions, char text[64])
{
	struct region_set set = REGION_SET_EMPTY;

	disk_add_bits(disk, bitmap, regions, &set);
	script_set_text(&set, text);
	region_set_fini(&set);
	return text;
}

static void dump_disk(struct sim *sim, struct sim_disk *disk)
{
	char marks[64], resync_bits[64], legs[64];
	const struct superblock *label = disk_label(disk);

	if (!label)
		return;
	sim_trace(sim, 0, "disk %u: generation %llu (epoch %llu round %llu), leg %u, source %u, %s%s%s",
		  disk->number, (unsigned long long)label->generation,
		  (unsigned long long)generation_epoch(label->generation),
		  (unsigned long long)generation_round(label->generation), label->self, label->source,
		  sim_legs_text(label, legs), label->proposal.wanted ? ", wanted: " : "",
		  label->proposal.wanted ? leg_state_name(label->proposal.state) : "");
	for (node_id_t node = 1; node <= label->slots; node++) {
		const struct slot_header *header = disk_header(disk, node);

		sim_trace(sim, 0,
			  "disk %u area %u: state %d life %llx lock %u+%u%s replied %llu marks %s dirt %s",
			  disk->number, node, header->state, (unsigned long long)header->life,
			  header->lock.first, header->lock.count,
			  header->reconnect_open ? " reconnect open" : "", (unsigned long long)header->vote,
			  bits_text(disk, superblock_marks_offset(label, node), superblock_regions(label),
				    marks),
			  bits_text(disk, superblock_resync_offset(label, node), superblock_regions(label),
				    resync_bits));
	}
}

void check_dump(struct sim *sim)
{
	for (unsigned i = 1; i <= sim->node_count; i++)
		dump_node(sim, &sim->nodes[i]);
	for (unsigned i = 1; i <= sim_disk_count(sim); i++)
		dump_disk(sim, &sim->disks[i]);
}
