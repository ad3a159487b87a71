/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Check 21: a mirror that is not shared has one writer. It is judged by the kernels' devices, the disks and the commands. */
#include "tests/sim/roles.h"

#define DEPOSED_NS (20 * SECOND) /* for a deposed writer that nothing disturbs */

static struct role_record *record_of(struct sim *sim, unsigned node, unsigned mirror)
{
	return &sim->nodes[node].devices[mirror].role;
}

bool roles_has_one_writer(struct sim *sim, unsigned mirror)
{
	return truth_label(sim, mirror)->upkeep.settings.values[SETTING_ONE_WRITER] != 0;
}

node_mask_t roles_writers(const struct sim *sim, unsigned mirror)
{
	node_mask_t nodes = 0;

	for (unsigned node = 1; node <= sim->node_count; node++)
		if (sim->nodes[node].up && sim->nodes[node].devices[mirror].role.has_top)
			nodes |= mask_of(node);
	return nodes;
}

bool roles_may_stand_by(struct sim *sim, const struct sim_node *node, unsigned mirror)
{
	const struct sim_device *device = &node->devices[mirror];

	return device->stands_by && (device->role.demoted_by == node->daemon ||
				     (roles_has_one_writer(sim, mirror) && !sim->alone));
}

/* --- at most one writer --- */

/* Two machines with one node ID share a slot, so its header cannot keep them apart. */
static bool are_excused(struct sim *sim, unsigned first, unsigned second, unsigned mirror)
{
	const struct role_record *a = record_of(sim, first, mirror), *b = record_of(sim, second, mirror);

	return excuse_if(sim, EXCUSE_WRITER_DEPOSED, a->deposed_life != 0 || b->deposed_life != 0) ||
	       excuse_if(sim, EXCUSE_WRITER_TWIN, sim->nodes[first].node_id == sim->nodes[second].node_id) ||
	       excuse_if(sim, EXCUSE_WRITER_LATE_BALLOT, a->precedes_late_ballot || b->precedes_late_ballot);
}

static void check_writers(struct sim *sim, unsigned mirror)
{
	node_mask_t writers = roles_writers(sim, mirror);

	if (mask_count(writers) < 2 || !roles_has_one_writer(sim, mirror))
		return;
	MASK_FOREACH (first, writers)
		MASK_FOREACH (second, writers)
			if (first < second && !are_excused(sim, first, second, mirror))
				sim_fail(sim, 21, "%s has one writer, but nodes %u and %u have its device",
					 sim->mirrors[mirror].name, first, second);
}

void roles_write_begins(struct sim *sim, unsigned mirror, const uint8_t block[BLOCK_BYTES])
{
	struct accept_record accepted;

	if (accept_decode(block, &accepted) && accepted.ballot >= truth_label(sim, mirror)->generation &&
	    accepted.next.upkeep.settings.values[SETTING_ONE_WRITER] != 0)
		sim->mirrors[mirror].mode.is_accepted = true;
}

/* By a `set` that its daemon has received, and that began before the accept record. */
static bool knows_request(const struct sim *sim, unsigned node, unsigned mirror)
{
	MASK_FOREACH (member, sim->nodes[node].corosync->group)
		for (unsigned i = 0; i < SIM_COMMANDS; i++) {
			const struct sim_command *command = &sim->nodes[member].commands[i];

			if (command->token != 0 && command->mirror == mirror && command->ends_sharing)
				return true;
		}
	return false;
}

void roles_note_plan(struct sim *sim, unsigned node, unsigned mirror, struct helper *helper)
{
	struct role_record *record = record_of(sim, node, mirror);

	helper->follows_verdict = record->told_ns != 0;
	if (!record->has_top && !helper->plan.standby && !roles_has_one_writer(sim, mirror))
		record->precedes_late_ballot |= sim->mirrors[mirror].mode.is_accepted &&
						!knows_request(sim, node, mirror);
}

/* --- commands --- */

static bool is_bound(const struct sim *sim, unsigned node, unsigned mirror, enum owed_role role)
{
	const struct role_record *record = &sim->nodes[node].devices[mirror].role;

	return sim->nodes[node].up && record->owed == role && record->owed_by == sim->nodes[node].daemon;
}

static bool is_role_command(enum control_request_type type)
{
	return type == CONTROL_PROMOTE || type == CONTROL_DEMOTE;
}

static void note_command(struct sim *sim, unsigned node, struct sim_command *command,
			 const struct control_request *request)
{
	struct role_record *record = record_of(sim, node, command->mirror);

	command->had_top = record->has_top;
	command->arrived_ns = sim->now_ns;
	command->ends_sharing = command->type == CONTROL_SET && request->settings.given[SETTING_ONE_WRITER] &&
				request->settings.values[SETTING_ONE_WRITER] != 0 &&
				!sim->mirrors[command->mirror].mode.is_accepted;
	if (is_role_command(command->type) || command->type == CONTROL_DEACTIVATE)
		record->owed = OWES_NOTHING;
	if (is_role_command(command->type))
		record->command_ns = sim->now_ns;
}

void roles_note_input(struct sim *sim, unsigned node, const struct input *input)
{
	MASK_FOREACH (mirror, input->verdicts)
		if (record_of(sim, node, mirror)->told_ns == 0 &&
		    record_of(sim, node, mirror)->deposed_life != 0)
			record_of(sim, node, mirror)->told_ns = sim->now_ns;
	for (unsigned i = 0; i < SIM_COMMANDS && input->event.type == EVENT_COMMAND; i++)
		if (sim->nodes[node].commands[i].token == input->event.token)
			note_command(sim, node, &sim->nodes[node].commands[i], &input->event.command);
}

static bool has_other_command(const struct sim_node *node, const struct sim_command *command)
{
	for (const struct sim_command *other = node->commands; other < node->commands + SIM_COMMANDS; other++)
		if (other != command && other->token != 0 && other->mirror == command->mirror &&
		    (is_role_command(other->type) || other->type == CONTROL_DEACTIVATE))
			return true;
	return false;
}

/*
 * A helper of an earlier daemon may still create or remove NAME, until one of this daemon has ended. A node without devices has no
 * role that a refusal could leave it.
 */
static enum owed_role role_after(struct sim *sim, const struct sim_node *node,
				 const struct sim_command *command, int error)
{
	const struct sim_device *device = &node->devices[command->mirror];

	if (sim->alone || !roles_has_one_writer(sim, command->mirror) ||
	    sim->mirrors[command->mirror].mode.shared_ns >= command->arrived_ns ||
	    has_other_command(node, command) || device->role.command_ns != command->arrived_ns)
		return OWES_NOTHING;
	if (error == 0)
		return command->type == CONTROL_PROMOTE ? OWES_WRITER : OWES_STANDBY;
	if (device->built_by != node->daemon || !sim_has_devices(device))
		return OWES_NOTHING;
	return command->had_top ? OWES_WRITER : OWES_STANDBY;
}

void roles_note_answer(struct sim *sim, unsigned node, const struct sim_command *command, int error)
{
	struct role_record *record = record_of(sim, node, command->mirror);
	bool promotes = command->type == CONTROL_PROMOTE;

	if (!is_role_command(command->type))
		return;
	if (error == 0 && record->has_top != promotes)
		sim_fail(sim, 21, "node %u: `%s` succeeds, although the device %s", node,
			 promotes ? "promote" : "demote", promotes ? "is missing" : "exists");
	record->owed = role_after(sim, &sim->nodes[node], command, error);
	record->owed_by = sim->nodes[node].daemon;
	if (record->owed == OWES_STANDBY && record->has_top)
		sim_fail(sim, 21, "node %u: a command fails, although it has created the device", node);
	if (promotes == (error != 0) && !record->has_top)
		record->demoted_by = sim->nodes[node].daemon;
}

/* After a `demote` that has failed, NAME may be missing for a moment, but no other node may take the role. */
static void check_new_writer(struct sim *sim, unsigned node, unsigned mirror)
{
	if (is_bound(sim, node, mirror, OWES_STANDBY))
		sim_fail(sim, 21, "node %u creates %s, although its last command has left it a standby", node,
			 sim->mirrors[mirror].name);
	for (unsigned other = 1; other <= sim->node_count; other++)
		if (other != node && is_bound(sim, other, mirror, OWES_WRITER) &&
		    !are_excused(sim, node, other, mirror))
			sim_fail(sim, 21, "node %u creates %s, although node %u was left the writer", node,
				 sim->mirrors[mirror].name, other);
}

void roles_note_top(struct sim *sim, unsigned node, unsigned mirror, bool exists)
{
	struct role_record *record = record_of(sim, node, mirror);

	if (record->has_top == exists)
		return;
	sim_trace(sim, node, "%s the device %s", exists ? "has" : "no longer has", sim->mirrors[mirror].name);
	record->has_top = exists;
	roles_judge(sim, mirror);
	if (exists) {
		record->demoted_by = 0;
		check_new_writer(sim, node, mirror);
	} else {
		record->precedes_late_ballot = false;
	}
}

/* --- a false verdict --- */

static bool may_be_misjudged(const struct sim *sim, const struct sim_node *node)
{
	return (sim->options.faults >> FAULT_MISTAKE & 1) != 0 || node->cut_off_ns != 0 ||
	       (sim->changes.exposed & mask_of(node->id)) != 0;
}

/* The incarnation of the running boot that another slot shows as recovered; 0: none. */
static uint64_t recovered_life(struct sim *sim, const struct sim_node *node, unsigned mirror)
{
	const struct superblock *label = truth_label(sim, mirror);

	for (leg_set_t legs = superblock_members(label); legs != 0; legs &= legs - 1) {
		struct sim_disk *disk = truth_disk(sim, mirror, leg_set_first(legs));
		const struct slot_header *own = disk == NULL ? NULL : disk_header(disk, node->node_id);

		if (own == NULL || own->state != SLOT_IN_USE || own->boot != node->boot)
			continue;
		for (node_id_t other = 1; other <= label->slots; other++)
			if (other != node->node_id &&
			    disk_header(disk, other)->adopted[node->node_id - 1] == own->life)
				return own->life;
	}
	return 0;
}

static void track_verdict(struct sim *sim, struct sim_node *node, unsigned mirror)
{
	struct role_record *record = &node->devices[mirror].role;

	if (!record->has_top || !roles_has_one_writer(sim, mirror))
		record->deposed_life = record->told_ns = record->halted_ns = 0;
	if (record->deposed_life == 0 && roles_has_one_writer(sim, mirror) && may_be_misjudged(sim, node))
		record->deposed_life = recovered_life(sim, node, mirror);
	if (record->deposed_life != 0)
		record->owed = OWES_NOTHING;
	record->was_misjudged |= record->deposed_life != 0;
}

void roles_read_ends(struct sim *sim, const struct disk_io *io, struct input *input)
{
	const struct sim_node *node = &sim->nodes[io->node];
	const struct role_record *record = &node->devices[io->mirror].role;
	const uint8_t *bytes = io->bytes;
	struct slot_header header;

	if (record->deposed_life == 0 || !record->has_top)
		return;
	for (size_t i = 0; i < io->extent_count; bytes += io->extents[i++].size_bytes)
		for (node_id_t other = 1; other <= sim->node_count; other++) {
			uint64_t at = superblock_header_offset(other) - io->extents[i].offset_bytes;

			if (at >= io->extents[i].size_bytes || other == node->node_id)
				continue;
			(void)slot_header_decode(bytes + at, other, &header);
			if (header.adopted[node->node_id - 1] == record->deposed_life)
				input->verdicts |= 1U << io->mirror;
		}
}

void roles_plan_succeeded(struct sim *sim, unsigned node, unsigned mirror, const struct helper *helper)
{
	struct role_record *record = record_of(sim, node, mirror);

	if (helper->follows_verdict && record->told_ns != 0 && record->halted_ns == 0 &&
	    (helper->plan.suspended || helper->plan.stop))
		record->halted_ns = sim->now_ns;
}

void roles_bio_succeeded(struct sim *sim, unsigned node, const struct user_bio *bio)
{
	const struct role_record *record = record_of(sim, node, bio->mirror);

	if (record->halted_ns != 0 && bio->begun_ns > record->halted_ns)
		sim_fail(sim, 21, "node %u completes I/O on %s after it has read that its slot was recovered",
			 node, sim->mirrors[bio->mirror].name);
}

/* --- the course of a run --- */

void roles_judge(struct sim *sim, unsigned mirror)
{
	struct mode_record *mode = &sim->mirrors[mirror].mode;
	bool has_one_writer = roles_has_one_writer(sim, mirror);

	if (!has_one_writer || !mode->has_one_writer)
		mode->shared_ns = sim->now_ns;
	mode->is_accepted &= !has_one_writer && !mode->has_one_writer;
	for (struct sim_node *node = &sim->nodes[1]; node <= &sim->nodes[sim->node_count]; node++) {
		if (!has_one_writer)
			node->devices[mirror].role.owed = OWES_NOTHING;
		if (mode->has_one_writer && !has_one_writer)
			node->devices[mirror].role.precedes_late_ballot = false;
		if (node->up)
			track_verdict(sim, node, mirror);
	}
	mode->has_one_writer = has_one_writer;
	check_writers(sim, mirror);
}

void roles_look(struct sim *sim, unsigned mirror)
{
	uint64_t since_ns = sim_before(sim->now_ns, DEPOSED_NS);

	for (struct sim_node *node = &sim->nodes[1]; node <= &sim->nodes[sim->node_count]; node++) {
		struct role_record *record = &node->devices[mirror].role;

		if (node->up && record->told_ns != 0 && record->told_ns < since_ns &&
		    record->halted_ns == 0 && !disturbance_of_node(sim, node->id, since_ns))
			record->halted_ns = sim->now_ns;
	}
}
