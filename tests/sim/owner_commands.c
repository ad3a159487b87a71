/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The commands of mirrorlogctl that the owner runs. The daemon must accept each, and must not advise it again while it waits. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/sim/causes.h"
#include "tests/sim/machines.h"
#include "tests/sim/owner.h"
#include "tests/sim/writers.h"

#define PROGRAM "mirrorlogctl "

static void complain(const struct step *step, const char *what, const char *detail)
{
	if (!step->is_hasty)
		owner_complain(step, what, detail);
}

/* The word of the command at that position, of which the program has 0. */
static const char *word_of(const struct step *step, unsigned position)
{
	const char *word = step->command;

	for (; position > 0 && word[strcspn(word, " ")] != '\0'; position--)
		word += strcspn(word, " ") + 1;
	return word;
}

static bool has_word(const struct step *step, unsigned position, const char *word)
{
	return strncmp(word_of(step, position), word, strlen(word)) == 0;
}

static bool runs(const struct step *step)
{
	const struct sim_node *node = &step->sim->nodes[step->node];

	return !excuse_if(step->sim, EXCUSE_ADVICE_UNTRIED,
			  node->core == NULL || node->paused_until_ns > step->sim->now_ns);
}

static bool is_listed(const struct step *step)
{
	char text[ADVICE_BYTES];

	return owner_read_status(step, text);
}

/* Returns the refusal of the command that was given last; NULL if it succeeds or still waits. */
static const char *await_refusal(const struct step *step)
{
	struct sim *sim = step->sim;
	const struct admin_reply *reply = &sim->nodes[step->node].reply;
	uint64_t end_ns = sim->now_ns + OWNER_ANSWER_NS;

	while (reply->awaited != 0 && sim->now_ns < end_ns)
		sim_step(sim);
	return reply->awaited == 0 && reply->error != 0 ? reply->text : NULL;
}

static void expect_accepted(const struct step *step)
{
	const char *refusal = await_refusal(step);

	if (refusal != NULL)
		complain(step, "is refused", refusal);
}

static void give(const struct step *step, struct control_request command)
{
	(void)admin_command(step->sim, step->node, step->mirror, command);
	expect_accepted(step);
}

/* --- the commands --- */

static bool reaches_all_disks(const struct step *step)
{
	for (unsigned leg = 0; leg < LEGS; leg++) {
		const struct sim_disk *disk = truth_disk(step->sim, step->mirror, leg);

		if (leg_set_has(truth_label(step->sim, step->mirror)->listed, leg) &&
		    (disk == NULL || disk->troubled || disk->wrong || disk->hung != 0))
			return false;
	}
	return true;
}

/* A daemon that only reads a disk cannot know that its flushes would fail, so its advice is for a disk that works. */
static void mend_unknown_faults(struct sim *sim)
{
	for (struct sim_disk *disk = &sim->disks[1]; disk <= &sim->disks[sim_disk_count(sim)]; disk++)
		for (unsigned node = 1; node <= sim->node_count; node++)
			if (!causes_has_fresh_flush_error(sim, disk, node)) {
				disk->unflushable &= ~mask_of(node);
				disk->flush_fails_once &= ~mask_of(node);
			}
}

static bool lacks_disk_of_named_mirror(struct sim *sim, unsigned node, const char *text)
{
	for (struct sim_disk *disk = &sim->disks[1]; disk <= &sim->disks[sim_disk_count(sim)]; disk++)
		if (strstr(text, sim->mirrors[disk->mirror].name) != NULL &&
		    (disk_is_broken(disk, node) || disk_hangs(sim, disk, node) ||
		     causes_has_failed_for(disk, node, sim->now_ns)))
			return true;
	return false;
}

/* A node that has refuted a proof needs readable disks in every mirror, or --force (protocol/FENCING). The refusal must say so. */
static void give_confirmation(const struct step *step, node_id_t node)
{
	const char *refusal;

	(void)admin_command(step->sim, step->node, step->mirror,
			    (struct control_request){.type = CONTROL_CONFIRM_DEAD, .node = node});
	refusal = await_refusal(step);
	if (refusal == NULL)
		return;
	if (strstr(refusal, "restore the paths first. --force") != NULL &&
	    lacks_disk_of_named_mirror(step->sim, step->node, refusal))
		give(step, (struct control_request){.type = CONTROL_CONFIRM_DEAD_FORCED, .node = node});
	else
		complain(step, "is refused", refusal);
}

static node_mask_t nodes_with_devices(const struct step *step)
{
	node_mask_t nodes = 0;

	for (unsigned node = 1; node <= step->sim->node_count; node++)
		nodes |= sim_has_devices(&step->sim->nodes[node].devices[step->mirror]) ||
				 step->sim->nodes[node].devices[step->mirror].helpers != NULL
			     ? mask_of(node)
			     : 0;
	return nodes;
}

static node_mask_t nodes_that_run(const struct sim *sim, node_mask_t nodes)
{
	MASK_FOREACH (node, nodes)
		nodes &= sim->nodes[node].core != NULL ? EVERY_NODE : ~mask_of(node);
	return nodes;
}

/* Advice about a disk need not foresee another machine's slot, the end of a slow activation, or a writer beyond a partition. */
static void give_activation(const struct step *step, bool degraded)
{
	struct sim *sim = step->sim;
	const struct control_request command = {.type = CONTROL_ACTIVATE,
						.degraded = degraded,
						.force = degraded && has_word(step, 4, "--force")};
	node_mask_t active = nodes_with_devices(step) | mask_of(step->node);
	const char *refusal;

	(void)admin_command(sim, step->node, step->mirror, command);
	refusal = await_refusal(step);
	if (refusal == NULL || writers_has_stranger(sim, step->node, NODE_NONE))
		return;
	if ((nodes_with_devices(step) & ~active) != 0 &&
	    (strstr(refusal, "records have changed") != NULL ||
	     strstr(refusal, "other nodes use the disk") != NULL))
		return;
	if (strstr(refusal, "a node outside the group used") != NULL &&
	    (nodes_that_run(sim, active) & ~sim->nodes[step->node].corosync->group) != 0)
		return;
	if (!sim->has_spares || admin_advised_death(refusal) == NODE_NONE) {
		complain(step, "is refused", refusal);
		return;
	}
	give_confirmation(step, admin_advised_death(refusal));
	give(step, command);
}

static bool activate(const struct step *step)
{
	char text[ADVICE_BYTES];

	if (!runs(step))
		return false;
	if (!has_word(step, 3, "--degraded")) {
		if (!step->is_hasty && !reaches_all_disks(step))
			return false;
		give_activation(step, false);
		return true;
	}
	mend_unknown_faults(step->sim);
	give_activation(step, true);
	if (step->sim->nodes[step->node].reply.awaited != 0 && owner_read_status(step, text) &&
	    strstr(text, "--degraded") != NULL)
		complain(step, "waits, and advises itself", text);
	return true;
}

/* For a writer of this cluster, the advice is to reconnect or fence it. Until then, its leg change can lack quorum. */
static bool deactivate_here(const struct step *step)
{
	struct sim_device *device = &step->sim->nodes[step->node].devices[step->mirror];
	const char *refusal;

	device->closed = true;
	if (!runs(step) || device->bios != 0 || !is_listed(step))
		return false;
	(void)admin_command(step->sim, step->node, step->mirror,
			    (struct control_request){.type = has_word(step, 3, "--force")
								 ? CONTROL_DEACTIVATE_FORCED
								 : CONTROL_DEACTIVATE});
	refusal = await_refusal(step);
	if (refusal != NULL && (strstr(step->text, "if it belongs to this cluster") == NULL ||
				strstr(refusal, "a leg change is in progress") == NULL))
		complain(step, "is refused", refusal);
	return true;
}

static bool deactivate(const struct step *step)
{
	struct step other = *step;
	bool is_done = deactivate_here(step);

	for (other.node = 1; other.node <= step->sim->node_count; other.node++)
		if (other.node != step->node && owner_was_told(step, "on every node"))
			(void)deactivate_here(&other);
	return is_done;
}

static bool demote(const struct step *step)
{
	struct sim_device *device = &step->sim->nodes[step->node].devices[step->mirror];

	device->is_unmounted = true;
	if (!runs(step) || device->bios != 0)
		return false;
	give(step, (struct control_request){.type = CONTROL_DEMOTE});
	return true;
}

/* The owner checks no more than the text demands. */
static bool may_confirm(const struct step *step, node_id_t id)
{
	const struct sim_node *node = &step->sim->nodes[machines_owner(step->sim, step->node, id)];
	const struct sim_device *device = &node->devices[step->mirror];

	if (writers_has_stranger(step->sim, step->node, id))
		return owner_was_told(step, "power");
	if (owner_was_told(step,
			   "Once that is off")) /* the former machine, not the one that has the ID now */
		return true;
	if (owner_was_told(step, "has no /dev/mapper/"))
		return !node->up || device->number < 0;
	return !node->up || !(owner_was_told(step, "is off") || owner_was_told(step, "unless node") ||
			      owner_was_told(step, "if no other machine"));
}

static bool confirm_dead(const struct step *step)
{
	node_id_t id = (node_id_t)strtoul(word_of(step, 2), NULL, 10);

	if (!runs(step) || !may_confirm(step, id))
		return false;
	give_confirmation(step, id);
	return true;
}

/* The leg in the word after the name of the mirror. With more than two legs, advice must give the UUID of its disk. */
static unsigned number_of(const struct step *step)
{
	const struct superblock *superblock = truth_label(step->sim, step->mirror);
	const char *word = word_of(step, 3);
	char uuid[UUID_TEXT_BYTES];

	for (unsigned leg = 0; leg < LEGS; leg++) {
		uuid_format(&superblock->legs[leg].disk, uuid);
		if (leg_set_has(superblock->listed, leg) && strncmp(word, uuid, strlen(uuid)) == 0)
			return superblock_number_of(superblock, leg);
	}
	if (strcspn(word, " ,.") == 1 && leg_set_count(superblock->listed) == LEGS_MIN)
		return (unsigned)strtoul(word, NULL, 10);
	complain(step, "names no disk of the mirror", word);
	return LEGS;
}

static bool remove_leg(const struct step *step)
{
	if (!runs(step))
		return false;
	admin_remove(step->sim, step->node, step->mirror, number_of(step));
	expect_accepted(step);
	return true;
}

/* Returns false if the disk was overwritten, rolled back or reused, so that it is not good again. */
static bool begin_rebuild(const struct step *step, unsigned number)
{
	struct sim *sim = step->sim;
	unsigned leg = superblock_leg_of(truth_label(sim, step->mirror), number);
	const struct sim_disk *failed = leg < LEGS ? truth_disk(sim, step->mirror, leg) : NULL;

	if (has_word(step, 1, "add"))
		(void)tool_start(sim, step->node, step->mirror, 0, TOOL_ADD, 0);
	else if (!has_word(step, 1, "re-add"))
		admin_replace(sim, step->node, step->mirror, number);
	else if (failed != NULL && !failed->wrong)
		admin_change(sim, step->node, step->mirror, number, LEG_BUILDING);
	else
		return false;
	return true;
}

static bool is_failing_or_out(const struct step *step, unsigned leg)
{
	const struct superblock *label = truth_label(step->sim, step->mirror);

	return label->legs[leg].state == LEG_OUT || leg_set_has(leg_change_failing(&label->proposal), leg);
}

/*
 * The advice is for a disk that is good again, or for a new one. So all disks but the source are repaired first. That can let a
 * stranded node return and fail the source, which it still lacks. The command must then be accepted after that change.
 */
static bool rebuild(const struct step *step)
{
	struct sim *sim = step->sim;
	unsigned source = truth_label(sim, step->mirror)->source;
	const struct sim_disk *source_disk = truth_disk(sim, step->mirror, source);
	bool was_failing = is_failing_or_out(step, source);
	unsigned number = has_word(step, 1, "add") ? 0 : number_of(step);
	const char *refusal;

	if (!runs(step))
		return false;
	for (unsigned node = 1; node <= sim->node_count; node++)
		sim->nodes[node].setup.read_only_disk = 0;
	wrong_disk_correct_mapping(sim);
	for (unsigned i = 1; i <= sim_disk_count(sim); i++) {
		unsigned mirror = sim->disks[i].mirror;

		if (&sim->disks[i] != truth_disk(sim, mirror, truth_label(sim, mirror)->source)) {
			sim->disks[i].hung = sim->disks[i].flush_fails_once = 0;
			fault_disk(sim, i, 0);
		}
	}
	if (!begin_rebuild(step, number))
		return false;
	refusal = await_refusal(step);
	for (uint64_t end_ns = sim->now_ns + SECOND;
	     refusal != NULL && sim->now_ns < end_ns && !is_failing_or_out(step, source);)
		sim_step(sim);
	if (refusal != NULL && !was_failing && is_failing_or_out(step, source)) {
		for (uint64_t end_ns = sim->now_ns + OWNER_ANSWER_NS; sim->now_ns < end_ns;)
			sim_step(sim);
		fault_disk(sim, source_disk->number, 0); /* it may be chosen as the new disk now */
		refusal = begin_rebuild(step, number) ? await_refusal(step) : NULL;
	}
	if (refusal != NULL)
		complain(step, "is refused", refusal);
	return true;
}

/* Without --force, the command only shows what it would do. */
static bool keep(const struct step *step)
{
	const char *deactivation = strstr(step->text, PROGRAM "deactivate");

	if (is_listed(step) && (deactivation == NULL || deactivation > step->command))
		complain(step, "is refused", "the mirror is active on this node");
	return true;
}

static bool give_if_running(const struct step *step, struct control_request command)
{
	if (!runs(step))
		return false;
	give(step, command);
	return true;
}

static bool accept_block(const struct step *step)
{
	return give_if_running(step, (struct control_request){.type = CONTROL_ACCEPT_BLOCK,
							      .block = strtoull(word_of(step, 3), NULL, 10)});
}

static bool resume(const struct step *step)
{
	return give_if_running(step, (struct control_request){.type = CONTROL_COPY_RESUME});
}

static bool verify(const struct step *step)
{
	return give_if_running(step, (struct control_request){.type = CONTROL_VERIFY,
							      .repair = has_word(step, 3, "--repair")});
}

const struct action OWNER_COMMANDS[] = {
    {PROGRAM "status", NULL},
    {PROGRAM "scan", NULL},
    {PROGRAM "activate ", activate},
    {PROGRAM "deactivate ", deactivate},
    {PROGRAM "re-add ", rebuild},
    {PROGRAM "replace ", rebuild},
    {PROGRAM "add ", rebuild},
    {PROGRAM "keep ", keep},
    {PROGRAM "copy resume", resume},
    {PROGRAM "confirm-dead ", confirm_dead},
    {PROGRAM "remove ", remove_leg},
    {PROGRAM "accept-block ", accept_block},
    {PROGRAM "demote ", demote},
    {PROGRAM "verify ", verify},
    {NULL, NULL},
};

bool owner_follow_refused_activation(const struct step *step)
{
	char text[STATUS_TEXT_BYTES];
	const char *refusal;

	(void)admin_command(step->sim, step->node, step->mirror,
			    (struct control_request){.type = CONTROL_ACTIVATE});
	refusal = await_refusal(step);
	if (refusal != NULL) {
		(void)snprintf(text, sizeof(text), "%s", refusal);
		owner_follow(step, text);
	}
	return true;
}
