/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/diagnosis.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "common/shell_word.h"
#include "daemon/core/managed/discovery/degraded.h"
#include "daemon/core/managed/discovery/unreadable.h"
#include "daemon/core/managed/legs/rules.h"
#include "daemon/core/managed/metadata/change.h"
#include "daemon/core/managed/metadata/disk_io.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/managed/metadata/superblock.h"
#include "protocol/disk/proposal_text.h"
#include "protocol/disk/ranking.h"
#include "protocol/disk/selection.h"
#include "protocol/leg_word.h"

/* Metadata I/O that takes longer is worth a sentence. */
#define LONG_NS CORE_NS_PER_S

void status_explain(struct status_trouble *trouble, enum status_reason reason, const char *format, ...)
{
	va_list arguments;

	trouble->reason = reason;
	va_start(arguments, format);
	(void)vsnprintf(trouble->text, sizeof(trouble->text), format, arguments);
	va_end(arguments);
}

void status_help(struct status_trouble *trouble, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(trouble->help, sizeof(trouble->help), format, arguments);
	va_end(arguments);
}

static void append(char *text, size_t size, const char *format, ...) __attribute__((format(printf, 3, 4)));

static void append(char *text, size_t size, const char *format, ...)
{
	size_t used = strlen(text);
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(text + used, size - used, format, arguments);
	va_end(arguments);
}

#define LEG_NAME_BYTES (128 + WWID_BYTES + 32)

/* "leg 1 (/dev/sdc, WWID naa.6001405...)", without what is not known. */
static const char *leg_name(const struct mirror *mirror, unsigned leg, char ret_name[LEG_NAME_BYTES])
{
	const struct context *context = mirror_context(mirror);
	const char *path = disks_get(context, leg)->path, *wwid = disks_get(context, leg)->wwid;
	unsigned number = context_number(context, leg);

	if (*wwid == '\0')
		(void)snprintf(ret_name, LEG_NAME_BYTES, *path == '\0' ? "leg %u" : "leg %u (%s)", number,
			       path);
	else
		(void)snprintf(ret_name, LEG_NAME_BYTES, "leg %u (%s%sWWID %s)", number, path,
			       *path == '\0' ? "" : ", ", wwid);
	return ret_name;
}

static bool explain_tables(const struct mirror *mirror, struct status_trouble *trouble)
{
	if (devices_error(mirror_devices(mirror)) == 0)
		return false;
	status_explain(trouble, REASON_TABLES, "the devices in /dev/mapper could not be changed: %s",
		       devices_error_text(mirror_devices(mirror)));
	status_help(trouble, "dmsetup info");
	return true;
}

/* A suspended leg must drain before the mirror can be suspended, and that takes a new table for it. */
static bool explain_undrained_leg(const struct mirror *mirror, struct status_trouble *trouble)
{
	const struct context *context = mirror_context(mirror);
	leg_set_t missing = superblock_members(&context->superblock) & ~disks_present(context);
	char name[LEG_NAME_BYTES];

	if (context_phase(context) != PHASE_HOLDING || missing == 0 ||
	    devices_applying(mirror_devices(mirror)) != NULL || devices_are_quiesced(mirror_devices(mirror)))
		return false;
	status_explain(trouble, REASON_DISK, "I/O waits, and cannot be suspended while %s is missing",
		       leg_name(mirror, leg_set_first(missing), name));
	status_help(trouble, "mirrorlogctl scan. If the disk does not come back: reboot this node");
	return true;
}

static bool explain_start(const struct mirror *mirror, struct status_trouble *trouble)
{
	const struct context *context = mirror_context(mirror);

	if (context_is_active(context))
		return false;
	if (mirror_wait(mirror).code != CONDITION_NONE)
		condition_describe(context, mirror_wait(mirror), trouble);
	else if (explain_tables(mirror, trouble) || explain_undrained_leg(mirror, trouble))
		return true;
	else
		status_explain(trouble, REASON_JOINING, "%s", PHASES[context_phase(context)].name);
	if (phase_has(context, TRAIT_PAST_REMOVAL) && context_is_in_use(context) && disks_lack_data(context))
		status_help(
		    trouble,
		    "bring back a disk that is in sync. If all are lost: mirrorlogctl deactivate %s --force",
		    context->name);
	return true;
}

/* confirm-dead of a member concerns only the unreadable header: the boot that the member has reported stays alive. */
static bool explain_unreadable_header(const struct mirror *mirror, struct status_trouble *trouble)
{
	const struct context *context = mirror_context(mirror);
	node_id_t node = unreadable_node(context);

	if (node == NODE_NONE || !context->host->quorate)
		return false;
	trouble->node = node;
	status_explain(trouble, REASON_FENCING,
		       "the slot header of node %u is damaged or needs a newer release. %s", node,
		       nodes_may_be_copying(context, node) ? "Writes and resync wait" : "Leg changes wait");
	if (peers_awaits_rewrite(context->peers, node) &&
	    context_report(context, node)->record.role <= MEMBER_STOPPED_CAN_LEAD)
		status_help(
		    trouble,
		    "node %u has stopped, and rewrites it once it has the disk. There: mirrorlogctl status",
		    node);
	else if (peers_awaits_rewrite(context->peers, node))
		status_help(trouble,
			    "wait 10 s for node %u to rewrite it. Then there: mirrorlogctl deactivate %s",
			    node, context->name);
	else if (node_set_has(peers_departed(context->peers), node))
		status_help(trouble,
			    "wait until an active node has recovered the slot, then: mirrorlogctl status");
	else if (replica_is_member(&context->host->replica, node))
		status_help(trouble, "if node %u has no /dev/mapper/%s: mirrorlogctl confirm-dead %u", node,
			    context->name, node);
	else
		status_help(
		    trouble,
		    "if node %u runs, there: systemctl start mirrorlogd. If it is off or does not exist: "
		    "mirrorlogctl confirm-dead %u",
		    node, node);
	return true;
}

static bool leg_change_is_due(const struct mirror *mirror)
{
	const struct context *context = mirror_context(mirror);

	return context->superblock.proposal.wanted || context_superblock_is_old(context) ||
	       !disks_all_work(context) || change_failure_is_pending(context);
}

/* A node that is cut off cannot tell whether the others are: then its own state is the trouble, not theirs. */
static bool explain_group(const struct mirror *mirror, struct status_trouble *trouble)
{
	const struct context *context = mirror_context(mirror);
	const struct host *host = context->host;
	node_id_t node = node_set_first(nodes_unreachable(context));
	char change[PROPOSAL_TEXT_BYTES];

	if (node == NODE_NONE)
		return false;
	if (!replica_is_member(&host->replica, host->config.node)) {
		status_explain(trouble, REASON_COROSYNC, "%s until this node has reconnected to the cluster",
			       leg_change_is_due(mirror) ? "writes and a leg change wait" : "resync waits");
		return true;
	}
	if (!host->quorate) {
		status_explain(trouble, REASON_QUORUM, "%s for quorum",
			       leg_change_is_due(mirror) ? "writes and a leg change wait" : "resync waits");
		return true;
	}
	trouble->node = node;
	if (context->superblock.proposal.wanted)
		status_explain(trouble, REASON_FENCING,
			       "node %u is unreachable and may still be writing. Writes and a leg change "
			       "(%s) wait until it is back or fenced",
			       node, proposal_text(&context->superblock, change));
	else
		status_explain(trouble, REASON_FENCING,
			       "node %u is unreachable and may still be writing. The regions that it was "
			       "writing are resynced when it is back or fenced",
			       node);
	status_help(
	    trouble,
	    "if node %u runs, there: systemctl start mirrorlogd. If it is off and no fence device has "
	    "confirmed that: pcs stonith confirm NAME, or without DLM: mirrorlogctl confirm-dead %u",
	    node, node);
	return true;
}

static bool explain_conflict(const struct mirror *mirror, struct status_trouble *trouble)
{
	const struct context *context = mirror_context(mirror);
	char name[LEG_NAME_BYTES];

	for (unsigned leg = 0; leg < LEGS; leg++) {
		if (context->superblock.legs[leg].state == LEG_OUT || !disks_has_conflict(context, leg))
			continue;
		status_explain(trouble, REASON_FENCING,
			       "this node is fenced, or its key is not registered: %s reports a reservation "
			       "conflict. The disk has not failed",
			       leg_name(mirror, leg, name));
		status_help(trouble, "if this node was fenced, reboot it. Otherwise list the disk in the "
				     "fence device's configuration");
		return true;
	}
	return false;
}

static bool explain_isolation(const struct mirror *mirror, struct status_trouble *trouble)
{
	const struct context *context = mirror_context(mirror);
	const struct leg_change *proposal = &context->superblock.proposal;
	leg_set_t missing = superblock_members(&context->superblock) & ~leg_change_legs(proposal) &
			    ~disks_working(context);
	char name[LEG_NAME_BYTES];

	if (!mirror_is_isolated(mirror) || missing == 0 || nodes_others_can_serve(context))
		return false;
	status_explain(trouble, REASON_DISK,
		       "a leg change needs %s, which no node can reach. Writes wait until it is back",
		       leg_name(mirror, leg_set_first(missing), name));
	if (context->host->quorate &&
	    (superblock_in_sync(&context->superblock) & disks_working(context)) != 0)
		status_help(trouble,
			    "check its paths, and the status on the other nodes. If it is lost: mirrorlogctl "
			    "activate %s --degraded, which "
			    "continues with the "
			    "leg that was being failed and discards any writes that it lacks",
			    context->name);
	else
		status_help(trouble, "check its cables and paths, then: mirrorlogctl scan");
	return true;
}

static bool explain_doubt(const struct mirror *mirror, struct status_trouble *trouble)
{
	const struct context *context = mirror_context(mirror);
	char name[LEG_NAME_BYTES];

	if (!degraded_is_needed(context) || !context->host->quorate)
		return false;
	status_explain(trouble, REASON_DISK,
		       "%s is missing, and may have newer data. No node can fail it, so writes wait",
		       leg_name(mirror,
				leg_set_first(superblock_members(&context->superblock) &
					      ~disks_working(context)),
				name));
	if (!degraded_is_possible(context))
		status_help(trouble, "mirrorlogctl scan. If this lasts: reboot this node");
	else
		status_help(
		    trouble,
		    "mirrorlogctl scan. If it is lost: mirrorlogctl activate %s --degraded, which discards "
		    "any writes that only the missing disk has",
		    context->name);
	return true;
}

/* `activate` needs the disks, and waits for a leg change. So these are explained first. */
static bool explain_damage(const struct mirror *mirror, struct status_trouble *trouble)
{
	const struct context *context = mirror_context(mirror);
	const struct devices *devices = mirror_devices(mirror);
	const struct device_damage *damage = devices_damage(devices);

	if (damage == NULL || context->superblock.proposal.wanted || !disks_all_work(context) ||
	    (devices_error(devices) != 0 && damage->kind != DAMAGE_DISPLACED))
		return false;
	status_explain(trouble, REASON_DEVICES, "%s %s", damage->device, devices_damage_text(devices));
	status_help(trouble, "%smirrorlogctl activate %s",
		    damage->kind == DAMAGE_DISPLACED ? "rename or remove that device, then: " : "",
		    context->name);
	return true;
}

static bool explain_leg_change(const struct mirror *mirror, struct status_trouble *trouble)
{
	const struct context *context = mirror_context(mirror);
	const struct leg_change *proposal = &context->superblock.proposal;
	char change[PROPOSAL_TEXT_BYTES];

	/* The disk that this node lacks explains more than the acknowledgement that it cannot give. */
	if (!proposal->wanted ||
	    (superblock_kept(&context->superblock, proposal) & ~disks_working(context)) != 0)
		return false;
	trouble->node = rules_late_node(context);
	if (trouble->node == NODE_NONE)
		status_explain(trouble, REASON_LEG_CHANGE,
			       "a leg change (%s) waits for all nodes to acknowledge it",
			       proposal_text(&context->superblock, change));
	else
		status_explain(trouble, REASON_LEG_CHANGE,
			       "a leg change (%s) waits for node %u to acknowledge it",
			       proposal_text(&context->superblock, change), trouble->node);
	if (trouble->node != NODE_NONE)
		status_help(
		    trouble,
		    "on node %u: mirrorlogctl status. If %s is not active there: mirrorlogctl activate %s. "
		    "If a disk is missing there and does not come back: reboot that node",
		    trouble->node, context->name, context->name);
	return true;
}

/* Failing the queued I/O helps only if another leg can take over. Otherwise applications would get the errors. */
static void help_hanging_disk(const struct mirror *mirror, unsigned leg, leg_set_t hanging,
			      struct status_trouble *trouble)
{
	static const char MAPPER[] = "/dev/mapper/";
	const struct context *context = mirror_context(mirror);
	const char *path = disks_get(context, leg)->path;
	struct shell_word map;

	if ((superblock_in_sync(&context->superblock) & disks_working(context) & ~hanging) == 0 ||
	    strncmp(path, MAPPER, strlen(MAPPER)) != 0) {
		status_help(trouble, "dmesg, and restore the paths to the disk");
		return;
	}
	map = shell_word(path + strlen(MAPPER), "MAP");
	status_help(trouble,
		    "dmesg. If this is a multipath map whose disk is gone: multipathd disablequeueing map "
		    "%s, and once "
		    "the leg is out: multipathd restorequeueing map %s",
		    map.text, map.text);
}

static bool explain_hung_leg(const struct mirror *mirror, struct status_mirror *status)
{
	const struct status_leg *slowest = status->legs;
	const char *others = status->leg_count == LEGS_MIN ? ", and the other leg hangs, too"
							   : ", and another leg hangs, too";
	leg_set_t hanging = 0;
	char name[LEG_NAME_BYTES];

	for (const struct status_leg *leg = status->legs; leg < status->legs + status->leg_count; leg++) {
		hanging |= leg->wait_ns >= IO_SLOW_NS ? leg_bit(leg->index) : 0;
		if (leg->wait_ns > slowest->wait_ns)
			slowest = leg;
	}
	if (hanging == 0)
		return false;
	status_explain(&status->trouble, REASON_DISK, "%s has not answered for %llu s%s",
		       leg_name(mirror, slowest->index, name),
		       (unsigned long long)(slowest->wait_ns / CORE_NS_PER_S),
		       hanging == leg_bit(slowest->index) ? "" : others);
	help_hanging_disk(mirror, slowest->index, hanging, &status->trouble);
	return true;
}

/* The kernel's writes may wait for that disk, too, and it tells nobody. Labels are read now and then. */
static bool explain_hanging_read(const struct mirror *mirror, uint64_t now_ns, struct status_trouble *trouble)
{
	const struct context *context = mirror_context(mirror);
	char name[LEG_NAME_BYTES];
	leg_set_t reading = disk_io_legs(context, FOR_SUPERBLOCKS);

	for (unsigned leg = 0; leg < LEGS; leg++) {
		uint64_t begun_ns = disk_io_begun_ns(context, FOR_SUPERBLOCKS, leg_bit(leg));

		if (context->superblock.legs[leg].state == LEG_OUT || !leg_set_has(reading, leg) ||
		    now_ns < begun_ns + LONG_NS)
			continue;
		status_explain(trouble, REASON_DISK, "%s has not answered a read for %llu s",
			       leg_name(mirror, leg, name),
			       (unsigned long long)((now_ns - begun_ns) / CORE_NS_PER_S));
		help_hanging_disk(mirror, leg, reading, trouble);
		return true;
	}
	return false;
}

/* Neither done nor failed: nobody can tell what a disk will make of it. */
static bool explain_hanging_disk(const struct mirror *mirror, uint64_t now_ns, struct status_trouble *trouble)
{
	const struct context *context = mirror_context(mirror);
	uint64_t begun_ns = disk_io_begun_ns(context, FOR_SLOT_WRITE, ALL_LEGS);
	char name[LEG_NAME_BYTES], names[STATUS_TEXT_BYTES] = "";
	leg_set_t writing = disk_io_legs(context, FOR_SLOT_WRITE);

	if (writing == 0 || now_ns < begun_ns + LONG_NS)
		return explain_hanging_read(mirror, now_ns, trouble);
	if (leg_set_count(writing) > 1 && explain_hanging_read(mirror, now_ns, trouble))
		return true; /* that names one of them */
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (leg_set_has(writing, leg))
			append(names, sizeof(names), "%s%s", *names == '\0' ? "" : " or ",
			       leg_name(mirror, leg, name));
	status_explain(trouble, REASON_DISK, "%s has not answered a write for %llu s", names,
		       (unsigned long long)((now_ns - begun_ns) / CORE_NS_PER_S));
	help_hanging_disk(mirror, leg_set_first(writing), writing, trouble);
	return true;
}

/* Nothing but an administrator's decision ends this, so it comes before all other reasons. */
static bool explain_rejected_data(const struct mirror *mirror, struct status_trouble *trouble)
{
	const struct context *context = mirror_context(mirror);
	const struct leg_disk *disk = disks_get(context, context->superblock.source);
	char name[LEG_NAME_BYTES];

	if (!disks_data_is_rejected(context))
		return false;
	status_explain(trouble, REASON_DISK, "%s is rejected: %s. No usable leg is left, so I/O has stopped",
		       leg_name(mirror, context->superblock.source, name),
		       disk_fault_text(disk_health_rejection(&disk->health)));
	if (disk_health_rejection(&disk->health) == DISK_CONTENDED)
		status_help(trouble, "reboot this node, and keep the other host off these disks");
	else
		status_help(
		    trouble,
		    "on every node: mirrorlogctl deactivate %s. Then bring back the right disk, or to "
		    "accept the data of this one: mirrorlogctl keep %s %s",
		    context->name, context->name, shell_word(disk->path, "DISK").text);
	return true;
}

/* `re-add` would copy only the marked regions, and is refused. */
static void help_rejected_leg(const struct mirror *mirror, unsigned leg, struct status_trouble *trouble)
{
	const struct context *context = mirror_context(mirror);

	status_help(trouble,
		    "find out what changed the disk. Then rebuild it, or another one, in full: "
		    "mirrorlogctl replace %s %s DISK --wipe",
		    context->name, superblock_leg_word(&context->superblock, leg).text);
}

static bool explain_rejected_leg(const struct mirror *mirror, struct status_trouble *trouble)
{
	const struct context *context = mirror_context(mirror);
	char name[LEG_NAME_BYTES];

	for (unsigned leg = 0; leg < LEGS; leg++) {
		if (!disks_is_rejected(context, leg))
			continue;
		status_explain(trouble, REASON_DISK, "%s is rejected: %s. I/O waits until the leg is out",
			       leg_name(mirror, leg, name), disk_fault_text(disks_rejection(context, leg)));
		if (context->host->quorate)
			help_rejected_leg(mirror, leg, trouble);
		else
			status_help(trouble, "that needs quorum: corosync-quorumtool -s");
		return true;
	}
	return false;
}

static bool explain_misfit(const struct mirror *mirror, struct status_trouble *trouble)
{
	const struct context *context = mirror_context(mirror);
	char name[LEG_NAME_BYTES], text[FIT_TEXT_BYTES];

	for (unsigned leg = 0; leg < LEGS; leg++) {
		const struct leg_disk *disk = disks_get(context, leg);

		if (context->superblock.legs[leg].state == LEG_OUT || disk->fit.misfit == MISFIT_NONE)
			continue;
		status_explain(trouble, REASON_DISK, "%s %s", leg_name(mirror, leg, name),
			       fit_text(disk->fit, &context->superblock, &disk->traits, text));
		status_help(trouble, "%s", misfit_remedy(disk->fit.misfit));
		return true;
	}
	return false;
}

static bool explain_lost_source(const struct mirror *mirror, struct status_trouble *trouble)
{
	const struct context *context = mirror_context(mirror);
	const struct leg_disk *demoted = disks_last_resort(context);
	char name[LEG_NAME_BYTES];

	if (demoted == NULL || context->superblock.proposal.wanted || nodes_others_can_serve(context))
		return false;
	status_explain(trouble, REASON_DISK,
		       "this node cannot reach %s. %s was in sync until its rebuild began, and lacks at most "
		       "the writes that reached only the source",
		       leg_name(mirror, context->superblock.source, name), demoted->path);
	status_help(trouble,
		    "check the source's cables and paths. If it is lost, on every node: mirrorlogctl "
		    "deactivate %s --force. Then: mirrorlogctl keep %s %s",
		    context->name, context->name, shell_word(demoted->path, "DISK").text);
	return true;
}

static bool explain_disk(const struct mirror *mirror, struct status_trouble *trouble)
{
	const struct context *context = mirror_context(mirror);
	char name[LEG_NAME_BYTES];

	for (unsigned leg = 0; leg < LEGS; leg++) {
		if (context->superblock.legs[leg].state == LEG_OUT || disks_works(context, leg))
			continue;
		status_explain(trouble, REASON_DISK, "this node cannot reach %s",
			       leg_name(mirror, leg, name));
		status_help(trouble, "check its cables and paths, then: mirrorlogctl scan");
		return true;
	}
	return false;
}

/* The node that has seen the disk fail knows why. */
static void why_out(const struct mirror *mirror, unsigned leg, char ret_why[160])
{
	const struct context *context = mirror_context(mirror);
	const struct leg_disk *disk = disks_get(context, leg);

	ret_why[0] = '\0';
	if (uuid_is_zero(&context->superblock.legs[leg].disk))
		(void)snprintf(ret_why, 160, ": it has no disk yet");
	else if (*mirror_diverged_disk(mirror, leg) != '\0')
		(void)snprintf(ret_why, 160, ": split brain, its disk was modified independently");
	else if (disk->failure != NULL)
		(void)snprintf(ret_why, 160, ": %s", disk->failure);
	else if (disk->failed_by != NODE_NONE && disk->failed_by != context->node)
		(void)snprintf(ret_why, 160, ": `mirrorlogctl status` on node %u shows the cause",
			       disk->failed_by);
}

/* A node whose acknowledgement a joining disk needs, and which cannot give it; NODE_NONE if there is none. */
static node_id_t unready_node(const struct context *context)
{
	for (node_id_t node = 1; node <= context->superblock.slots; node++) {
		const struct report *report = context_report(context, node);

		if (node != context->node && peers_bar(context->peers, node) &&
		    !nodes_is_finished(context, node) &&
		    (report == NULL || report->record.role == MEMBER_FOLLOWS))
			return node;
	}
	return NODE_NONE;
}

static bool may_be_re_added(const struct superblock *superblock, unsigned leg)
{
	struct superblock of_source = *superblock;

	of_source.self = superblock->source;
	return superblock_source_saw_failure(&of_source, leg);
}

/* Only the node that took the leg out may know that its disk was rejected. */
static void help_out(const struct mirror *mirror, unsigned leg, struct status_trouble *trouble)
{
	const struct context *context = mirror_context(mirror);
	const struct leg_disk *disk = disks_get(context, leg);
	const struct leg_word word = superblock_leg_word(&context->superblock, leg);

	if (!context->host->quorate)
		status_help(trouble, "a rebuild needs quorum: corosync-quorumtool -s");
	else if (unready_node(context) != NODE_NONE)
		status_help(trouble,
			    "a rebuild needs node %u, which is not serving the mirror. On node %u: "
			    "mirrorlogctl status",
			    unready_node(context), unready_node(context));
	else if (uuid_is_zero(&context->superblock.legs[leg].disk))
		status_help(trouble, "mirrorlogctl add %s NEWDISK", context->name);
	else if (leg_set_has(ranking_due_for_removal(&context->superblock), leg))
		status_help(trouble, "it has a replacement, and is about to be removed. If this lasts, on "
				     "each node: mirrorlogctl status");
	else if (*mirror_diverged_disk(mirror, leg) != '\0')
		status_help(trouble,
			    "save what only that disk has (RESCUE in mirrorlog(7)). Then, to discard it: "
			    "mirrorlogctl "
			    "replace %s %s %s --wipe",
			    context->name, word.text,
			    shell_word(mirror_diverged_disk(mirror, leg), "DISK").text);
	else if (disk_health_rejection(&disk->health) != DISK_INTACT)
		help_rejected_leg(mirror, leg, trouble);
	else if (!may_be_re_added(&context->superblock, leg))
		status_help(trouble,
			    "mirrorlogctl replace %s %s NEWDISK. Its own disk needs that full rebuild too, "
			    "with --wipe",
			    context->name, word.text);
	else if (ranking_disk_is_needed(&context->superblock, leg))
		status_help(
		    trouble,
		    "its disk may have blocks that are bad on the other legs. If it works again: "
		    "mirrorlogctl re-add %s %s. If it is lost: mirrorlogctl replace %s %s NEWDISK --force",
		    context->name, word.text, context->name, word.text);
	else if (context->superblock.legs[leg].replaces != 0)
		status_help(
		    trouble,
		    "mirrorlogctl remove %s %s, or if the disk is good again: mirrorlogctl re-add %s %s",
		    context->name, word.text, context->name, word.text);
	else if (disk->failure == NULL && disk->failed_by != NODE_NONE && disk->failed_by != context->node)
		status_help(trouble,
			    "mirrorlogctl replace %s %s NEWDISK, or to use the same disk again, on node %u: "
			    "mirrorlogctl status",
			    context->name, word.text, disk->failed_by);
	else
		status_help(
		    trouble,
		    "mirrorlogctl replace %s %s NEWDISK, or if the disk is good again: mirrorlogctl re-add "
		    "%s %s",
		    context->name, word.text, context->name, word.text);
}

static bool explain_out(const struct mirror *mirror, struct status_mirror *status)
{
	const struct status_leg *end = status->legs + status->leg_count, *out = status->legs;
	struct status_trouble *trouble = &status->trouble;
	const char *separator = ". I/O continues on ";
	char name[LEG_NAME_BYTES], why[160];

	while (out < end && out->state != LEG_OUT)
		out++;
	if (out == end)
		return false;
	why_out(mirror, out->index, why);
	trouble->since_s = out->since_s;
	status_explain(trouble, REASON_LEG_OUT, "%s is out%s", leg_name(mirror, out->index, name), why);
	if (out->replaces != 0)
		append(trouble->text, sizeof(trouble->text), ". It was to replace leg %u",
		       leg_set_first(out->replaces));
	for (const struct status_leg *leg = out + 1; leg < end; leg++)
		if (leg->state == LEG_OUT)
			append(trouble->text, sizeof(trouble->text), ". Leg %u is out, too",
			       (unsigned)(leg - status->legs));
	for (const struct status_leg *leg = status->legs; leg < end; leg++) {
		if (leg->state != LEG_GOOD)
			continue;
		append(trouble->text, sizeof(trouble->text), "%s%s", separator, leg->path);
		separator = " and ";
	}
	help_out(mirror, out->index, trouble);
	return true;
}

/* A new disk is complete when each node has copied what it had marked. A node that has stopped cannot do that. */
static bool explain_stopped_node(const struct mirror *mirror, struct status_trouble *trouble)
{
	const struct context *context = mirror_context(mirror);

	for (node_id_t node = 1; node <= SLOTS_MAX; node++) {
		if (node == context->node || !nodes_has_stopped(context, node))
			continue;
		trouble->node = node;
		status_explain(trouble, REASON_DISK,
			       "node %u cannot reach a disk, and has stopped writing to the mirror. The "
			       "regions that it was writing are resynced when it is back or fenced",
			       node);
		status_help(trouble, "on node %u: mirrorlogctl status", node);
		return true;
	}
	return false;
}

/* New regions are copied by the nodes that see all of them. */
static bool explain_small_disk(const struct mirror *mirror, struct status_trouble *trouble)
{
	const struct context *context = mirror_context(mirror);
	char name[LEG_NAME_BYTES];

	for (unsigned leg = 0; leg < LEGS; leg++) {
		if (!disks_is_too_small(context, leg))
			continue;
		status_explain(
		    trouble, REASON_DISK,
		    "the mirror has grown, but this node still sees %s as too small, so it does not resync",
		    leg_name(mirror, leg, name));
		status_help(trouble, "echo 1 >/sys/block/DISK/device/rescan, or: multipathd resize map MAP");
		return true;
	}
	return false;
}

static bool explain_copying(const struct mirror *mirror, uint64_t dirty_regions,
			    struct status_trouble *trouble)
{
	const struct context *context = mirror_context(mirror);
	const struct copier *copier = mirror_copier(mirror);

	if (dirty_regions == 0)
		return false;
	if (!replica_is_complete(&context->host->replica)) {
		status_explain(trouble, REASON_COROSYNC, "resync waits until all daemons have joined");
	} else if (range_lock_is_incoherent(&copier->lock)) {
		status_explain(trouble, REASON_INCOHERENT,
			       "this node does not read from the disks what other nodes have written to "
			       "them. Resync has stopped");
		status_help(
		    trouble,
		    "make sure that all nodes access the same disks, with no node-local cache in between");
	} else if (context->host->copying.paused) {
		status_explain(trouble, REASON_PAUSED, "an administrator has paused resync");
		status_help(trouble, "mirrorlogctl copy resume");
	} else if (copier_is_idle(mirror_copier(mirror)) &&
		   schedule_yield_request(&copier->schedule).count > 0) {
		status_explain(
		    trouble, REASON_WRITERS,
		    "resync waits for a pause in the writes to the window that starts at region %u",
		    schedule_yield_request(&copier->schedule).first);
	} else {
		status_explain(trouble, REASON_COPYING, "%llu of %llu regions remain to be resynced",
			       (unsigned long long)dirty_regions,
			       (unsigned long long)context_regions(context));
	}
	return true;
}

static bool explain_unreadable(const struct mirror *mirror, struct status_trouble *trouble)
{
	const struct context *context = mirror_context(mirror);
	unsigned long long block;
	uint64_t offset_bytes;
	char name[LEG_NAME_BYTES];

	if (!bad_blocks_lost(&mirror_copier(mirror)->bad, &offset_bytes))
		return false;
	block = segments_outer(superblock_segments(&context->superblock), offset_bytes) / BLOCK_BYTES;
	status_explain(
	    trouble, REASON_DISK,
	    "%s cannot read block %llu of the mirror (%u bytes each), and no other leg in sync has it. "
	    "Resync continues with the other blocks",
	    leg_name(mirror, context->superblock.source, name), block, BLOCK_BYTES);
	status_help(
	    trouble,
	    "a disk that was in sync earlier may still have it; see \"Resync does not complete\" in "
	    "mirrorlog(7). Otherwise "
	    "restore the file that is there, or write zeroes: dd if=/dev/zero of=/dev/mapper/%s bs=%u "
	    "count=1 seek=%llu oflag=direct",
	    context->name, BLOCK_BYTES, block);
	if (superblock_rebuilding(&context->superblock) != 0)
		append(trouble->text, sizeof(trouble->text),
		       ". If it stays unreadable after a write, `mirrorlogctl accept-block %s %llu` ends the "
		       "wait",
		       context->name, block);
	return true;
}

static bool explain_errors(const struct mirror *mirror, struct status_mirror *status)
{
	const struct context *context = mirror_context(mirror);
	unsigned leg = context->superblock.source;
	char name[LEG_NAME_BYTES];

	if (!status->io_errors)
		return false;
	if (explain_unreadable(mirror, &status->trouble))
		return true;
	status_explain(&status->trouble, REASON_DISK, "I/O fails on %s, and no other leg can take over",
		       leg_name(mirror, leg, name));
	status_help(&status->trouble,
		    "dmesg. Check the disk's paths, its reservations, and the free space of a thin pool");
	return true;
}

static bool explain_stall(const struct mirror *mirror, struct status_mirror *status)
{
	node_id_t blocked_by = mirror_requests(mirror).blocked_by;
	struct status_trouble *trouble = &status->trouble;

	if (status->oldest_wait_ns < IO_OUTAGE_NS)
		return false;
	if (blocked_by != NODE_NONE) {
		trouble->node = blocked_by;
		status_explain(trouble, REASON_STALLED,
			       "a write waits for a region that node %u is resyncing", trouble->node);
		status_help(trouble, "on node %u: mirrorlogctl status", trouble->node);
	} else {
		status_explain(trouble, REASON_STALLED, "%s",
			       io_health_is_suspended(mirror_io_health(mirror))
				   ? "the mirror's device is suspended"
				   : "I/O in the kernel does not complete");
		status_help(trouble, "dmsetup info -c; dmesg");
	}
	return true;
}

/* Everything is copied, and the daemons check that before the leg counts as good. */
static bool explain_building(const struct mirror *mirror, struct status_trouble *trouble)
{
	const struct context *context = mirror_context(mirror);

	for (unsigned leg = 0; leg < LEGS; leg++) {
		if (context->superblock.legs[leg].state != LEG_BUILDING)
			continue;
		status_explain(trouble, REASON_LEG_CHANGE, "leg %u is rebuilt, and is about to become good",
			       context_number(context, leg));
		status_help(trouble,
			    "if this lasts, a node cannot acknowledge it. On each node: mirrorlogctl status");
		return true;
	}
	return false;
}

/* Adds to the explanation of the rebuild, if there is one. */
static void explain_replacement(const struct superblock *superblock, struct status_mirror *status)
{
	struct status_trouble *trouble = &status->trouble;

	for (unsigned number = 0; number < status->leg_count; number++) {
		leg_set_t old = status->legs[number].replaces;

		if (old == 0)
			continue;
		if (trouble->reason != REASON_NONE) {
			append(trouble->text, sizeof(trouble->text),
			       ". Leg %u replaces leg %u, which is removed afterwards", number,
			       leg_set_first(old));
			continue;
		}
		if (ranking_are_needed(superblock, leg_bit(status->legs[leg_set_first(old)].index))) {
			status_explain(
			    trouble, REASON_LEG_CHANGE,
			    "leg %u is not removed, because it has a block that is flawed on all other legs",
			    leg_set_first(old));
			status_help(trouble,
				    "mirrorlogctl verify %s --repair. If that does not help: mirrorlogctl "
				    "remove %s %s",
				    status->name, status->name,
				    superblock_leg_word(superblock, status->legs[number].index).text);
			continue;
		}
		status_explain(trouble, REASON_LEG_CHANGE,
			       "leg %u is in sync and replaces leg %u, which is about to be removed", number,
			       leg_set_first(old));
		status_help(trouble,
			    "if this lasts, a node cannot acknowledge it. On each node: mirrorlogctl status");
	}
}

void diagnose_mirror(const struct mirror *mirror, uint64_t now_ns, struct status_mirror *status)
{
	struct status_trouble *trouble = &status->trouble;
	bool is_rebuilding = superblock_rebuilding(&mirror_context(mirror)->superblock) != 0;

	if (explain_conflict(mirror, trouble) || explain_start(mirror, trouble) ||
	    explain_rejected_data(mirror, trouble) || explain_hung_leg(mirror, status) ||
	    explain_damage(mirror, trouble) || explain_unreadable_header(mirror, trouble) ||
	    explain_group(mirror, trouble) || explain_isolation(mirror, trouble) ||
	    explain_doubt(mirror, trouble) || explain_lost_source(mirror, trouble) ||
	    explain_tables(mirror, trouble) || explain_hanging_disk(mirror, now_ns, trouble) ||
	    explain_leg_change(mirror, trouble) || explain_misfit(mirror, trouble) ||
	    explain_rejected_leg(mirror, trouble) || explain_disk(mirror, trouble) ||
	    explain_errors(mirror, status) || explain_stall(mirror, status) ||
	    (is_rebuilding && explain_unreadable(mirror, trouble)) || explain_out(mirror, status) ||
	    explain_unreadable(mirror, trouble) || explain_stopped_node(mirror, trouble) ||
	    explain_small_disk(mirror, trouble))
		return;
	(void)(explain_copying(mirror, status->dirty_regions, trouble) || explain_building(mirror, trouble));
	explain_replacement(&mirror_context(mirror)->superblock, status);
}

void diagnose_node(const struct host *host, struct core_status *status)
{
	struct status_trouble *trouble = &status->trouble;

	if (!status->connected) {
		status_explain(trouble, REASON_COROSYNC,
			       "not connected to the other daemons. Resync and leg changes wait");
		status_help(trouble, "systemctl status corosync");
	} else if (!host->quorate) {
		status_explain(
		    trouble, REASON_QUORUM,
		    "too few nodes see each other. No mirror can be activated, no leg changed, and no node "
		    "declared dead. Writes continue only while all disks work");
		status_help(trouble, "corosync-quorumtool -s");
	}
}
