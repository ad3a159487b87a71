/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "tests/sim/changes.h"
#include "tests/sim/damage.h"
#include "tests/sim/machines.h"
#include "tests/sim/roles.h"
#include "tests/sim/script.h"

#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "protocol/disk/selection.h"
#include "tests/sim/setup_faults.h"
#include "tests/sim/sim.h"

/* --- what is told --- */

static bool is_told(const struct sim *sim)
{
	const struct script *script = sim->options.script;

	return script && sim->now_ns >= script->from_ns && sim->now_ns <= script->until_ns;
}

static void begin(const struct sim *sim, unsigned node)
{
	printf("%9.4f  ", (double)sim->now_ns / 1e9);
	if (node)
		printf("node %u  ", node);
	else
		printf("        ");
}

/* What a node does again and again is told once. */
void story(struct sim *sim, unsigned node, const char *format, ...)
{
	char text[sizeof(sim->told[0])];
	va_list arguments;

	if (!is_told(sim))
		return;
	va_start(arguments, format);
	vsnprintf(text, sizeof(text), format, arguments);
	va_end(arguments);
	if (!strcmp(text, sim->told[node]))
		return;
	strcpy(sim->told[node], text);
	begin(sim, node);
	puts(text);
}

const char *script_set_text(const struct region_set *set, char text[64])
{
	size_t used = 0;

	text[0] = '\0';
	for (uint64_t first = 0, end = 0; region_set_next_run(set, end, &first, &end) && used < 48;)
		used += (size_t)snprintf(text + used, 64 - used,
					 end - first > 1 ? "%s%" PRIu64 "-%" PRIu64 : "%s%" PRIu64,
					 used ? "," : "", first, end - 1);
	return used ? text : "none";
}

/* Marks are the protocol; the rest is asked again and again, or belongs to the life of a table. */
static bool is_boring(const struct ulog_request *request)
{
	return request->type != ULOG_MARK_REGION && request->type != ULOG_CLEAR_REGION &&
	       !(request->type == ULOG_FLUSH && ulog_region_count(request));
}

static const char *request_text(const struct ulog_request *request, char text[64])
{
	struct region_set regions = REGION_SET_EMPTY;
	char names[64];

	for (size_t i = 0; i < ulog_region_count(request); i++)
		(void)region_set_add(&regions, (region_t)ulog_region(request, i));
	snprintf(text, 64, "%s %.40s", ulog_type_name(request->type), script_set_text(&regions, names));
	region_set_fini(&regions);
	return text;
}

void story_request(struct sim *sim, unsigned node, const struct ulog_request *request)
{
	char text[64];

	if (is_told(sim) && !is_boring(request))
		story(sim, node, "kernel: %s", request_text(request, text));
}

void story_reply(struct sim *sim, unsigned node, const struct ulog_request *request,
		 const struct effect *effect)
{
	char text[64];

	if (is_told(sim) && !is_boring(request))
		story(sim, node, "reply to %s%s", request_text(request, text),
		      effect->reply.error ? ": an error" : "");
}

void story_ring(struct sim *sim, node_mask_t nodes)
{
	char text[3 * SIM_NODES + 1] = "";
	size_t used = 0;

	for (unsigned node = 1; node <= sim->node_count; node++)
		if (nodes >> node & 1)
			used += (size_t)snprintf(text + used, sizeof(text) - used, " %u", node);
	story(sim, 0, "corosync: nodes%s are together", text);
}

static void window_text(struct window window, const char *what, char text[64])
{
	text[0] = '\0';
	if (window.count)
		snprintf(text, 64, " %s %u-%u", what, window.first, window.first + window.count - 1);
}

static void story_regions(struct sim *sim, unsigned node, const char *what, const struct region_set *regions)
{
	char text[64];

	if (!region_set_is_empty(regions))
		story(sim, node, "broadcasts: %s %s", what, script_set_text(regions, text));
}

void story_record(struct sim *sim, unsigned node, const struct record *record)
{
	bool marks = record->type == RECORD_MARKS;
	char lock[64], wanted[64];

	if (!is_told(sim))
		return;
	switch (record->type) {
	case RECORD_MIRROR:
		window_text(record->mirror.lock, "locked", lock);
		window_text(record->mirror.wanted, "yield", wanted);
		if (lock[0] || wanted[0] || record->mirror.request.wanted)
			story(sim, node, "broadcasts:%s%s%s", lock, wanted,
			      record->mirror.request.wanted ? " a leg is to change" : "");
		break;
	case RECORD_MARKS:
	case RECORD_RESYNC:
		story_regions(sim, node, marks ? "marked" : "to resync", &record->regions.added);
		story_regions(sim, node, marks ? "no longer marked" : "resynced", &record->regions.removed);
		break;
	case RECORD_DEAD: story(sim, node, "broadcasts: node %u is dead", record->dead.node); break;
	default: break;
	}
}

/* Tables and metadata I/O are described for two legs. With more, only --trace shows them. */
void story_tables(struct sim *sim, unsigned node, const struct table_plan *plan)
{
	if (sim->options.legs)
		return;
	if (plan->remove)
		story(sim, node, "tables: the devices are removed");
	else if (plan->restack_s > 0 && plan->standby)
		story(sim, node, "tables: the top device is removed, unless it is open");
	else if (plan->restack_s > 0 && sim->nodes[node].devices[0].number < 0)
		story(sim, node, "tables: the top device is created");
	else if (plan->restack_s > 0)
		story(sim, node, "tables: the top device gets the limits of these legs");
	else if (plan->stop)
		story(sim, node, "tables: both legs are suspended");
	else
		story(sim, node, "tables: leg 0 %s%s, leg 1 %s%s%s", leg_state_name(plan->legs[0].state),
		      plan->legs[0].suspended ? " (suspended)" : "", leg_state_name(plan->legs[1].state),
		      plan->legs[1].suspended ? " (suspended)" : "",
		      plan->replace ? ", a new table for the mirror" : "");
}

/* --- the daemon's I/O --- */

static void header_text(const uint8_t *block, node_id_t node, char text[128])
{
	static const char *const states[] = {"empty", "in use", "released"};
	struct slot_header header;
	char lock[64];
	size_t used;

	(void)slot_header_decode(block, node, &header);
	window_text(header.lock, "lock", lock);
	used = (size_t)snprintf(text, 128, "header: %s%s%s%s%s%s", states[header.state],
				header.is_standby ? ", standby" : "", lock[0] ? "," : "", lock,
				header.reconnect_open ? ", reconnect open" : "",
				header.vote ? ", has voted" : "");
	for (unsigned i = 0; i < SLOTS_MAX && used < 100; i++)
		if (header.adopted[i])
			used += (size_t)snprintf(text + used, 128 - used, ", recovered node %u", i + 1);
}

static void label_text(const uint8_t *block, char text[128])
{
	struct superblock label;
	char note[48] = "";

	if (superblock_decode_block(block, &label) != SUPERBLOCK_GOOD)
		abort();
	if (label.proposal.wanted)
		snprintf(note, sizeof(note), "; proposal: leg %u is to be %s", label.proposal.leg,
			 leg_state_name(label.proposal.state));
	snprintf(text, 128, "superblock %" PRIu64 ": leg 0 %s, leg 1 %s%s", label.generation,
		 leg_state_name(label.legs[0].state), leg_state_name(label.legs[1].state), note);
}

/* What a block of metadata is, and of what it tells. */
static void block_text(const struct superblock *label, uint64_t offset, const uint8_t *block, char text[128])
{
	struct region_set regions = REGION_SET_EMPTY;
	uint64_t headers = superblock_header_offset(1), size = (uint64_t)label->bitmap_blocks * BLOCK_BYTES;
	char names[64];

	if (offset < SUPERBLOCK_AREA_BYTES) {
		label_text(block, text);
		return;
	}
	if (offset < superblock_marks_offset(label, 1)) {
		header_text(block, (node_id_t)((offset - headers) / BLOCK_BYTES + 1), text);
		return;
	}
	for (node_id_t node = 1; node <= label->slots; node++)
		for (unsigned i = 0; i < 2; i++) {
			uint64_t first = i ? superblock_resync_offset(label, node)
					   : superblock_marks_offset(label, node);

			if (offset < first || offset >= first + size)
				continue;
			slot_bits_decode(block, (offset - first) / BLOCK_BYTES, superblock_regions(label),
					 &regions);
			snprintf(text, 128, "%s: %s", i ? "resync bits" : "marks",
				 script_set_text(&regions, names));
		}
	region_set_fini(&regions);
}

/* Heartbeats recur every 2 s and would bury the story. A write that brings a new superblock is not one. */
static bool is_heartbeat(const struct disk_io *io)
{
	struct superblock label;

	if (io->extent_count == 0 || io->extents[0].offset_bytes >= (uint64_t)SUPERBLOCK_AREA_BYTES ||
	    io->size == SUPERBLOCK_AREA_BYTES)
		return false;
	if (io->type == EFFECT_READ || superblock_decode_block(io->bytes, &label) != SUPERBLOCK_GOOD ||
	    label.generation == 1 || label.generation <= io->disks[0]->written_generation)
		return true;
	io->disks[0]->written_generation = label.generation;
	return false;
}

void story_io(struct sim *sim, const struct disk_io *io)
{
	const struct superblock *label = &sim->mirrors[io->mirror].label;
	const uint8_t *bytes = io->bytes;
	char text[128];

	char where[16] = "both disks";

	if (sim->options.script == NULL || sim->options.legs || is_heartbeat(io) || !is_told(sim) ||
	    io->daemon != sim->nodes[io->node].daemon)
		return;
	for (unsigned i = 0; i < LEGS_MIN; i++)
		if (!io->disks[i] || io->errors[i])
			snprintf(where, sizeof(where), "disk %u",
				 io->disks[1 - i] ? io->disks[1 - i]->number : 0);
	if ((!io->disks[0] || io->errors[0]) && (!io->disks[1] || io->errors[1])) {
		story(sim, io->node, "an error of a disk");
		return;
	}
	if (io->type == EFFECT_COPY) {
		uint64_t first = (io->first_byte - label->data_offset_bytes) / label->region_bytes;
		uint64_t last = (io->end_byte - 1 - label->data_offset_bytes) / label->region_bytes;

		if (io->plan)
			story(sim, io->node, "merges regions %" PRIu64 "-%" PRIu64, first, last);
		else
			story(sim, io->node, "copies regions %" PRIu64 "-%" PRIu64 " from disk %u to disk %u",
			      first, last, io->disks[0]->number, io->disks[1]->number);
	} else if (io->type == EFFECT_FLUSH) {
		story(sim, io->node, "flushes %s", where);
	} else if (io->type == EFFECT_READ && io->size == SUPERBLOCK_AREA_BYTES) {
		story(sim, io->node, "reads the superblocks of disk %u", io->disks[0]->number);
	} else if (io->type == EFFECT_READ) {
		story(sim, io->node, "reads %s",
		      io->extents[0].offset_bytes >= superblock_marks_offset(label, 1)
			  ? "bitmaps"
			  : "the headers of all nodes");
	} else {
		for (size_t i = 0; i < io->extent_count; i++)
			for (uint32_t at = 0; at < io->extents[i].size_bytes;
			     at += BLOCK_BYTES, bytes += BLOCK_BYTES) {
				block_text(label, io->extents[i].offset_bytes + at, bytes, text);
				story(sim, io->node, "on %s: %s", where, text);
			}
	}
}

/* --- the script --- */

static int line_read(struct script *script, const char *line)
{
	double seconds, until;
	int at = 0;

	if (sscanf(line, "nodes %u spares %u", &script->nodes, &script->spares) >= 1)
		return 0;
	if (sscanf(line, "legs %u", &script->legs) == 1)
		return script->legs >= LEGS_MIN && script->legs <= LEGS ? 0 : -EINVAL;
	if (strcmp(line, "reserve\n") == 0) {
		script->has_reserve = true;
		return 0;
	}
	if (sscanf(line, "tell %lf %lf", &seconds, &until) == 2) {
		script->from_ns = (uint64_t)(seconds * 1e9);
		script->until_ns = (uint64_t)(until * 1e9);
		return 0;
	}
	if (script->count == SCRIPT_LINES || sscanf(line, "%lf %n", &seconds, &at) != 1 || !at)
		return -EINVAL;
	script->lines[script->count].at_ns = (uint64_t)(seconds * 1e9);
	snprintf(script->lines[script->count].words, sizeof(script->lines[0].words), "%s", line + at);
	script->lines[script->count].words[strcspn(script->lines[script->count].words, "\n")] = '\0';
	script->count++;
	return 0;
}

int script_read(struct script *script, const char *path)
{
	FILE *file = fopen(path, "re");
	char line[256];
	int error = 0;

	*script = (struct script){.nodes = 1, .until_ns = UINT64_MAX, .regions = 4};
	if (!file)
		return -errno;
	while (!error && fgets(line, sizeof(line), file) && (line[0] == '#' || line[0] == '>')) {
		fputs(line, stdout);
		if (line[0] == '>')
			error = line_read(script, line + 1 + strspn(line + 1, " "));
	}
	fclose(file);
	return error ? error : script->count ? 0 : -EINVAL;
}

void script_setup(struct sim *sim)
{
	sim->node_count = sim->options.script->nodes;
	machines_setup(sim, sim->options.script->spares);
	sim->two_node = sim->alone = false;
	sim->fencing = sim->socket_kept = true;
	sim->mode = FENCING_DLM;
	sim->fence_delay_ns = SECOND;
	sim->limits = (struct core_config){.route_runs = KERNEL_RUNS_MAX};
	for (unsigned i = 0; i < sim->options.script->count; i++)
		sim_plan(sim, SIM_SCRIPT, 0, sim->options.script->lines[i].at_ns - sim->now_ns)->a = i;
}

/* 23: nodes 2 and 3. */
static node_mask_t nodes_of(unsigned digits)
{
	node_mask_t nodes = 0;

	for (; digits; digits /= 10)
		nodes |= mask_of(digits % 10);
	return nodes;
}

/* VERB DISK ARGUMENT. Returns false for another verb. */
static bool disk_event(struct sim *sim, const char *verb, unsigned number, unsigned argument)
{
	struct sim_disk *disk = &sim->disks[number <= SIM_DISKS ? number : 0];

	if (!strcmp(verb, "disk-fails")) {
		fault_disk(sim, number, argument ? nodes_of(argument) : EVERY_NODE);
	} else if (!strcmp(verb, "disk-returns")) {
		disk->hung = 0;
		fault_disk(sim, number, 0);
	} else if (!strcmp(verb, "disk-hangs")) {
		fault_hang(sim, number, nodes_of(argument));
	} else if (!strcmp(verb, "disk-lags")) {
		slow_legs_set(sim, disk, EVERY_NODE, argument * MS);
	} else if (!strcmp(verb, "bad-metadata-block")) {
		disk_break_block(disk, argument);
	} else if (!strcmp(verb, "bad-sector")) {
		fault_break_sector(sim, disk, argument);
	} else if (!strcmp(verb, "worn-sector")) {
		fault_break_sector(sim, disk, argument);
		disk->blocks[argument][0].is_worn = true;
	} else if (!strcmp(verb, "has-cache")) {
		disk->cache = true;
	} else if (!strcmp(verb, "has-no-cache")) {
		disk->cache = false;
	} else if (!strcmp(verb, "cannot-flush")) {
		disk->troubled = true;
		disk->unflushable = nodes_of(argument);
	} else if (!strcmp(verb, "loses-cache")) {
		disk->forgetful = disk->troubled = true;
		disk->unflushable = nodes_of(argument);
	} else {
		return false;
	}
	return true;
}

/* The same for verbs that concern the cluster. */
static bool cluster_event(struct sim *sim, const char *verb, unsigned first, unsigned second)
{
	if (!strcmp(verb, "split")) {
		fault_split(sim, nodes_of(first));
	} else if (!strcmp(verb, "slow-cluster")) {
		sim->token_ns = first * SECOND;
		sim->fence_delay_ns = second * SECOND;
	} else if (!strcmp(verb, "two-node")) {
		sim->two_node = true;
	} else if (!strcmp(verb, "socket-dies")) {
		sim->socket_kept = false;
	} else if (!strcmp(verb, "opens-fail")) {
		sim->opens_fail = true;
	} else if (!strcmp(verb, "short-queue")) {
		sim->limits.waiting_max = first;
	} else if (!strcmp(verb, "busy-after")) {
		sim->limits.widening_misses = first;
	} else if (!strcmp(verb, "suspend-direct")) {
		(void)sim_plan(sim, SIM_CYCLE, first, 0);
	} else if (!strcmp(verb, "rollback")) {
		wrong_disk_plan(sim, FAULT_ROLLBACK, first % LEGS, second * SECOND);
	} else if (!strcmp(verb, "erase")) {
		wrong_disk_plan(sim, FAULT_OVERWRITE, first % LEGS, second * SECOND);
	} else if (!strcmp(verb, "erase-now")) {
		wrong_disk_erase_now(sim, first % LEGS);
	} else if (!strcmp(verb, "clone-leg")) {
		wrong_disk_plan(sim, FAULT_CLONE, first % LEGS, 0);
	} else if (!strcmp(verb, "legs-lost")) {
		sim->options.lasting = lasting_find(verb);
		lasting_begin(sim);
	} else if (!strcmp(verb, "hold")) {
		sim->hold_from_ns = sim->now_ns;
		sim->hold_until_ns = sim->now_ns + first * SECOND;
	} else if (!strcmp(verb, "settle")) {
		fault_end(sim);
	} else {
		return false;
	}
	return true;
}

/* The same for verbs that state what must hold. */
static bool expectation(struct sim *sim, const char *verb, unsigned first, unsigned second)
{
	if (!strcmp(verb, "expect-reads")) {
		if (sim->nodes[first].reads != second)
			sim_fail(sim, 9, "%u reads of node %u have succeeded", sim->nodes[first].reads,
				 first);
	} else if (!strcmp(verb, "expect-flushes")) {
		if (sim->nodes[first].flushes != second)
			sim_fail(sim, 9, "%u flushes of node %u have succeeded", sim->nodes[first].flushes,
				 first);
	} else if (!strcmp(verb, "expect-waiting")) {
		if (sim->nodes[first].devices[0].bios != second)
			sim_fail(sim, 9, "%u requests of node %u wait", sim->nodes[first].devices[0].bios,
				 first);
	} else if (!strcmp(verb, "expect-served")) {
		availability_expect(sim, nodes_of(first), 0);
	} else if (!strcmp(verb, "expect-active")) {
		availability_expect_active(sim, nodes_of(first), 0);
	} else if (!strcmp(verb, "expect-stopped")) {
		availability_expect_stopped(sim, nodes_of(first), 0);
	} else if (!strcmp(verb, "expect-one-history")) {
		if (superblocks_diverge(disk_label(&sim->disks[1]), disk_label(&sim->disks[2])))
			sim_fail(sim, 3, "split brain");
	} else if (!strcmp(verb, "expect-split")) {
		if (history_compare(sim, 0, &sim->disks[first].label, &sim->disks[second].label) != KIN_SPLIT)
			sim_fail(sim, 3, "disks %u and %u are no split brain", first, second);
	} else if (!strcmp(verb, "expect-in-sync")) {
		if (truth_label(sim, 0)->legs[first].state != LEG_GOOD)
			sim_fail(sim, 3, "leg %u is not in sync", first);
	} else if (!strcmp(verb, "expect-alarms")) {
		alarm_expect(sim, first);
	} else if (!strcmp(verb, "expect-out")) {
		if (truth_label(sim, 0)->legs[first].state != LEG_OUT)
			sim_fail(sim, 9, "leg %u is not out", first);
	} else {
		return false;
	}
	return true;
}

/* The same for the commands of mirrorlogctl: VERB NODE LEG. */
static bool command_event(struct sim *sim, const char *verb, unsigned node, unsigned number)
{
	if (!strcmp(verb, "activate"))
		admin_command(sim, node, 0, (struct control_request){.type = CONTROL_ACTIVATE});
	else if (!strcmp(verb, "deactivate"))
		sim->nodes[node].devices[0].closed = true,
		admin_command(sim, node, 0, (struct control_request){.type = CONTROL_DEACTIVATE});
	else if (!strcmp(verb, "degraded"))
		admin_command(sim, node, 0,
			      (struct control_request){.type = CONTROL_ACTIVATE, .degraded = true});
	else if (!strcmp(verb, "degraded-force"))
		admin_command(sim, node, 0,
			      (struct control_request){.type = CONTROL_ACTIVATE,
						       .degraded = true,
						       .force = true});
	else if (!strcmp(verb, "grow-force"))
		admin_command(sim, node, 0,
			      (struct control_request){.type = CONTROL_GROW,
						       .force = true,
						       .size_bytes = sim->mirrors[0].regions *
								     sim->mirrors[0].label.region_bytes});
	else if (!strcmp(verb, "interrupt"))
		admin_interrupt(sim, node);
	else if (!strcmp(verb, "fail"))
		admin_change(sim, node, 0, number, LEG_OUT);
	else if (!strcmp(verb, "re-add"))
		admin_change(sim, node, 0, number, LEG_BUILDING);
	else if (!strcmp(verb, "replace"))
		admin_replace(sim, node, 0, number);
	else if (!strcmp(verb, "use-spare")) /* as a healer does, but no daemon waits for the result */
		(void)tool_start(sim, node, 0, number, TOOL_REPLACE, sim_number(sim));
	else if (!strcmp(verb, "remove"))
		admin_remove(sim, node, 0, number);
	else if (!strcmp(verb, "add"))
		(void)tool_start(sim, node, 0, 0, TOOL_ADD, 0);
	else if (!strcmp(verb, "copy-pause"))
		admin_command(sim, node, 0, (struct control_request){.type = CONTROL_COPY_PAUSE});
	else if (!strcmp(verb, "copy-resume"))
		admin_command(sim, node, 0, (struct control_request){.type = CONTROL_COPY_RESUME});
	else
		return false;
	return true;
}

/* VERB NODE ARGUMENT */
void script_event(struct sim *sim, const struct sim_event *event)
{
	const char *words = sim->options.script->lines[event->a].words;
	unsigned node = 0, argument = 0;
	char verb[24] = "";

	if (sim->is_trial)
		return;
	sscanf(words, "%23s %u %u", verb, &node, &argument);
	if (!strcmp(verb, "end")) {
		sim->finished = true;
		return;
	}
	story(sim, 0, "---- %s", words);
	/* As in a random run, a write is a change only once it has succeeded. */
	if (strcmp(verb, "write") != 0)
		request_rate_note_change(sim, 0);
	if (!strcmp(verb, "boot"))
		host_boot(sim, node);
	else if (!strcmp(verb, "write") || !strcmp(verb, "read"))
		(void)users_io(sim, node, 0, argument, verb[0] == 'w' ? KERNEL_WRITE : KERNEL_READ);
	else if (!strcmp(verb, "flush"))
		(void)users_io(sim, node, 0, 0, KERNEL_FLUSH);
	else if (!strcmp(verb, "write-and-die"))
		sim->nodes[node].die_at_write = users_io(sim, node, 0, argument, KERNEL_WRITE);
	else if (!strcmp(verb, "die"))
		host_die(sim, node);
	else if (!strcmp(verb, "kill"))
		host_daemon_kill(sim, node);
	else if (!strcmp(verb, "start"))
		host_daemon_start(sim, node);
	else if (!strcmp(verb, "pause"))
		sim->nodes[node].paused_until_ns = sim->now_ns + argument * SECOND;
	else if (!strcmp(verb, "clock-ahead"))
		sim->nodes[node].clock_skew_s = argument;
	else if (!strcmp(verb, "slow-superblock"))
		sim->nodes[node].slow_superblock_ns = argument * SECOND;
	else if (!strcmp(verb, "slow-metadata"))
		sim->nodes[node].slow_metadata_ns = argument * SECOND;
	else if (!strcmp(verb, "removal-fails"))
		sim->nodes[node].removal_fails = true;
	else if (!strcmp(verb, "load-fails"))
		sim->nodes[node].failing_load = argument;
	else if (!strcmp(verb, "kill-helpers"))
		sim->nodes[node].doomed_helpers = argument;
	else if (!strcmp(verb, "pause-helpers"))
		sim->nodes[node].helpers_paused_until_ns = sim->now_ns + argument * SECOND;
	else if (!strcmp(verb, "pause-searches"))
		sim->nodes[node].searches_paused_until_ns = sim->now_ns + argument * SECOND;
	else if (!strcmp(verb, "slow-tool"))
		sim->nodes[node].slow_tool_ns = argument * SECOND;
	else if (!strcmp(verb, "use-block"))
		sim->nodes[node].script_block = argument % SIM_BLOCKS;
	else if (!command_event(sim, verb, node, argument) && !disk_event(sim, verb, node, argument) &&
		 !cluster_event(sim, verb, node, argument) && !expectation(sim, verb, node, argument) &&
		 !machine_verbs_run(sim, verb, node, argument) &&
		 !setup_faults_run(sim, verb, node, argument) &&
		 !damage_verbs_run(sim, verb, node, argument) &&
		 !promotion_verbs_run(sim, verb, node, argument))
		sim_fail(sim, 0, "script: %s", words);
}

int script_run(const struct script *script, bool trace)
{
	const struct sim_options options = {.seed = 1,
					    .steps = UINT64_MAX,
					    .legs = script->legs != 0,
					    .reserve = script->has_reserve,
					    .trace = trace,
					    .script = script};
	struct sim *sim = sim_alloc(sizeof(*sim));
	bool good = sim_run(&options, sim);

	if (!good)
		printf("GUARANTEE %d BROKEN: %s\n", sim->failure_guarantee, sim->failure_text);
	free(sim);
	return good ? 0 : 1;
}
