/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Where cache.c excuses the loss of an acknowledged write, it must not stay silent: at the end of the run, every node reports it.
 * No administrator clears the alarm here, so it has to survive all later restarts, reactivations and leg changes.
 * An alarm without a loss needs an error that the daemon cannot tell from one (protocol/LEG-CHANGES 3.3).
 */
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/status.h"
#include "tests/sim/machines.h"
#include "tests/sim/sim.h"

/* The witness needs one read and one write. While another leg is in sync, it first tries for 10 s to have this one failed. */
#define LAST_LEG_S 3
#define ANY_LEG_S  15
#define PROMPT_S   5

static bool is_held_up(const struct sim *sim, const struct sim_node *node)
{
	const struct disk_io *io;

	TAILQ_FOREACH (io, &sim->ios, link)
		if (io->node == node->id && io->begun_ns + SECOND < sim->now_ns)
			return true;
	return node->core == NULL || node->paused_until_ns > sim->now_ns;
}

/* A witness that has had its leg failed cannot know that a kept leg has lost the same write. That leg's witness owes the alarm. */
static bool pass_to_kept_legs(struct sim *sim, const struct sim_disk *failed)
{
	bool has_passed = false;

	for (leg_set_t legs = superblock_in_sync(truth_label(sim, failed->mirror)); legs != 0;
	     legs &= legs - 1) {
		struct sim_disk *kept = truth_disk(sim, failed->mirror, leg_set_first(legs));

		if (kept != NULL && kept->loss.at_ns > kept->out_ns &&
		    (failed->loss.shared_with >> kept->number & 1) != 0) {
			kept->loss.is_final = true;
			kept->loss.shared_with |= failed->loss.shared_with;
			has_passed = true;
		}
	}
	return has_passed;
}

static void follow_loss(struct sim *sim, struct sim_disk *disk)
{
	struct cache_loss *loss = &disk->loss;
	const struct sim_node *witness = &sim->nodes[loss->witness];
	struct alarm_record *alarm = &sim->mirrors[disk->mirror].alarm;
	leg_set_t in_sync = superblock_in_sync(truth_label(sim, disk->mirror));
	bool is_in_sync = false;

	for (unsigned leg = 0; leg < LEGS; leg++)
		is_in_sync |= leg_set_has(in_sync, leg) && truth_disk(sim, disk->mirror, leg) == disk;
	loss->calm_s = loss->told_ns == 0 || is_held_up(sim, witness) ? 0 : loss->calm_s + 1;
	if (loss->is_interrupted || witness->daemon > loss->daemon)
		alarm->was_interrupted = true;
	else if (loss->was_copied && !is_in_sync)
		alarm->was_copied = true;
	else if (loss->is_masked && loss->has_failed_flush)
		alarm->was_masked = true;
	else if ((!is_in_sync || disk->out_ns >= loss->at_ns) && pass_to_kept_legs(sim, disk))
		sim_trace(sim, 0, "the alarm for disk %u is up to the witness of a kept leg", disk->number);
	else if (!loss->is_masked && loss->calm_s >= (leg_set_count(in_sync) == 1 ? LAST_LEG_S : ANY_LEG_S))
		alarm->is_due = true;
	else
		return;
	loss->is_final = false;
	loss->shared_with = 0;
}

/* No node has the mirror in use, and no disk in sync has the alarm outside an unreadable or torn block. */
static bool is_only_in_bad_blocks(struct sim *sim, unsigned mirror)
{
	bool is_stored = false;

	for (node_id_t node = 1; node <= sim->node_count; node++) {
		if (sim->nodes[node].core != NULL && sim->nodes[node].devices[mirror].remembered)
			return false;
		for (leg_set_t legs = superblock_in_sync(truth_label(sim, mirror)); legs != 0;
		     legs &= legs - 1) {
			struct sim_disk *disk = truth_disk(sim, mirror, leg_set_first(legs));

			is_stored |= disk != NULL && sim->mirrors[mirror].alarm.is_due &&
				     node_set_has(disk->torn_headers, node);
			if (disk == NULL || disk_header(disk, node)->alarm.raised_s == 0)
				continue;
			if (!disk->has_bad_block || disk->bad_bytes != superblock_header_offset(node))
				return false;
			is_stored = true;
		}
	}
	return is_stored;
}

/* An error justifies no alarm if its leg is failed promptly, and one without errors remains. */
void alarm_judge_errors(struct sim *sim, unsigned mirror)
{
	const struct superblock *truth = truth_label(sim, mirror);
	bool has_sound_leg = false, has_stayed = false;

	for (unsigned leg = 0; leg < LEGS; leg++) {
		struct sim_disk *disk = truth_disk(sim, mirror, leg);
		bool had_error = false;

		if (disk != NULL && truth->legs[leg].state == LEG_OUT)
			disk->out_ns = sim->now_ns;
		if (disk == NULL || truth->legs[leg].state != LEG_GOOD)
			continue;
		for (unsigned node = 1; node <= sim->node_count; node++)
			had_error |= disk->error_ns[node] > disk->out_ns;
		if (!had_error || disk->sound_ns <= disk->out_ns)
			disk->sound_ns = sim->now_ns;
		has_sound_leg |= !had_error;
		has_stayed |= sim->now_ns >= disk->sound_ns + PROMPT_S * SECOND;
	}
	sim->mirrors[mirror].alarm.is_allowed |= has_stayed || !has_sound_leg;
}

/* A disk with a cache has failed a write or flush, and answers when the node examines that error. */
void alarm_read_succeeded(struct sim *sim, const struct disk_io *io)
{
	const struct sim_disk *disk = io->disks[0];

	if (TOKEN_PURPOSE(io->token) == FOR_LOSS_PROBE && disk->cache &&
	    (disk->failed_writers & mask_of(io->node)) != 0)
		sim->mirrors[io->mirror].alarm.has_cause = true;
}

void alarm_look(struct sim *sim)
{
	for (unsigned i = 1; i <= sim_disk_count(sim); i++)
		if (sim->disks[i].loss.is_final)
			follow_loss(sim, &sim->disks[i]);
	for (unsigned mirror = 0; mirror < sim->mirror_count; mirror++) {
		sim->mirrors[mirror].alarm.was_unreadable |= is_only_in_bad_blocks(sim, mirror);
		alarm_judge_errors(sim, mirror);
	}
}

static unsigned count_reporting_nodes(const struct sim *sim, unsigned mirror)
{
	unsigned count = 0;

	MASK_FOREACH (node, machines_of(sim, CLUSTER_HOME)) {
		struct core_status *status = core_status_new(sim->nodes[node].core, sim->now_ns);

		for (size_t i = 0; i < status->mirror_count; i++)
			count += uuid_equal(&status->mirrors[i].mirror, &sim->mirrors[mirror].label.mirror) &&
				 status->mirrors[i].lost_writes_s != 0;
		core_status_free(status);
	}
	return count;
}

bool alarm_is_missing(struct sim *sim, unsigned mirror)
{
	bool is_due = sim->mirrors[mirror].alarm.is_due;

	for (unsigned i = sim_first_disk(sim, mirror); i < sim_first_disk(sim, mirror + 1); i++)
		is_due |= sim->disks[i].loss.is_final;
	return is_due && count_reporting_nodes(sim, mirror) < node_set_count(sim->node_lists[CLUSTER_HOME]) &&
	       !excuse_if(sim, EXCUSE_SILENT_UNREADABLE,
			  sim->mirrors[mirror].alarm.was_unreadable &&
			      (sim->options.faults >> FAULT_RECORD & 1) != 0);
}

void alarm_run_ends(struct sim *sim)
{
	for (unsigned mirror = 0; mirror < sim->mirror_count; mirror++) {
		const struct alarm_record *alarm = &sim->mirrors[mirror].alarm;

		if (count_reporting_nodes(sim, mirror) == 0) {
			(void)excuse_if(sim, EXCUSE_SILENT_INTERRUPTED, alarm->was_interrupted);
			(void)excuse_if(sim, EXCUSE_SILENT_COPIED, alarm->was_copied);
			(void)excuse_if(sim, EXCUSE_SILENT_MASKED, alarm->was_masked);
		} else if (!(alarm->has_cause && alarm->is_allowed) && excuse_mistake(sim)) {
			sim->ends_with_alarm = true;
		} else if (!alarm->has_cause) {
			sim_fail(sim, 8,
				 "%s reports lost writes, although no error has looked like a lost cache",
				 sim->mirrors[mirror].name);
		} else if (alarm->is_allowed) {
			sim->ends_with_alarm = true;
			sim->ends_with_needless_alarm |= !alarm->has_loss;
		} else {
			sim_fail(sim, 8,
				 "%s reports lost writes, although no disk has stayed in sync after an error",
				 sim->mirrors[mirror].name);
		}
	}
}

void alarm_expect(struct sim *sim, unsigned node_count)
{
	unsigned count = count_reporting_nodes(sim, 0);

	alarm_run_ends(sim);
	if (count != node_count)
		sim_fail(sim, 8, "%u nodes report lost writes", count);
}
