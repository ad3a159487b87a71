/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/condition.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/evidence.h"
#include "protocol/disk/proposal_text.h"
#include "protocol/leg_word.h"

#define CHECK_PATHS	  "check its cables and paths, then: mirrorlogctl scan"
#define STATUS_THERE	  "on node {node}: mirrorlogctl status"
#define STATUS_EVERYWHERE "if this lasts, a node cannot vote for it. On each node: mirrorlogctl status"
#define RESTORE_PATHS	  "dmesg, and restore the paths to the disk"
#define STILL_WRITES                                                                                         \
	"fencing has not worked: node {node} was reported dead, but has written to the disks since"
#define UNRECORDED "a leg change ({change}) waits until a node has stored its record of it"
#define MAKE_WRITABLE                                                                                        \
	"if this lasts, make /var/lib/mirrorlogd writable on any node that uses {mirror}. For the cause: "   \
	"dmesg; journalctl -u mirrorlogd"
#define MOVE_FILE                                                                                            \
	"what was written to that file is not on the mirror, so keep it: mv --backup=numbered "              \
	"/dev/mapper/{mirror} /var/tmp"
#define POWER_OFF "reconnect node {node}. Or power it off, and then: mirrorlogctl confirm-dead {node}"
#define RE_ADD_IF_READABLE                                                                                   \
	"mirrorlogctl re-add {mirror} {word}, which checks that all nodes can read the disk. If it is "      \
	"lost: "
#define START_OR_FENCE                                                                                       \
	"if node {node} runs, there: systemctl start mirrorlogd. If it is off and no fence device has "      \
	"confirmed that: pcs stonith confirm NAME, or without DLM: mirrorlogctl confirm-dead {node}"

/*
 * What the status shows for each problem or wait: the mirror's state, a keyword, a sentence of explanation,
 * and advice. write_value() supplies the values for the names in braces. The state MIRROR_GOOD means that the
 * entry does not affect the mirror's state, which status.c then derives from the legs and from how long I/O
 * has waited.
 */
static const struct {
	enum mirror_state state;
	enum status_reason keyword;
	const char *sentence, *advice; /* the advice is NULL if the sentence includes it */
} CONDITIONS[CONDITIONS_END] = {
    [CONDITION_NONE] = {MIRROR_GOOD, REASON_NONE, "", ""},

    [WAIT_DLM] = {MIRROR_JOINING, REASON_FENCING,
		  "waiting for DLM, which tells the other nodes when this one has been fenced", ""},
    [WAIT_FENCE_PROGRAM] = {MIRROR_JOINING, REASON_FENCING,
			    "waiting for the fence program to confirm that this node can be fenced", ""},
    [WAIT_SILENCE] = {MIRROR_JOINING, REASON_FENCING,
		      "checking for a few seconds that node {node} has stopped writing", ""},
    [WAIT_DAEMONS] = {MIRROR_JOINING, REASON_COROSYNC, "waiting until all daemons have joined", ""},
    [WAIT_CHALLENGE] = {MIRROR_JOINING, REASON_JOINING,
			"waiting for node {node} to confirm that it uses the same disks", ""},
    [WAIT_DUPLICATE_WATCH] =
	{MIRROR_JOINING, REASON_JOINING,
	 "this node did not deactivate the mirror last time: checking for a few seconds that "
	 "no other host uses it under the same identity",
	 ""},
    [WAIT_DISK_RECHECK] = {MIRROR_JOINING, REASON_JOINING, "checking its disks again", ""},
    [WAIT_SLOT_HEADER] = {MIRROR_JOINING, REASON_JOINING,
			  "waiting until this node's slot header is written to each disk", ""},
    [WAIT_RECORD] = {MIRROR_JOINING, REASON_LEG_CHANGE, UNRECORDED, MAKE_WRITABLE},
    [WAIT_DISK_USERS] = {MIRROR_JOINING, REASON_DISK,
			 "checking whether another node is using the missing disk", ""},
    [WAIT_DISK_REACH] = {MIRROR_JOINING, REASON_DISK,
			 "checking whether other nodes can reach the disk that this one cannot reach", ""},

    [WAIT_QUORUM] = {MIRROR_FAILED, REASON_QUORUM, "waiting for quorum", ""},
    [WAIT_OLD_DAEMON] = {MIRROR_FAILED, REASON_COROSYNC,
			 "the daemon of node {node} is older than " OLDEST_RELEASE, UPGRADE_HELP},
    [WAIT_REFUSED] = {MIRROR_FAILED, REASON_DISK, "{detail}", NULL},
    [WAIT_UNREACHABLE_NODE] = {MIRROR_FAILED, REASON_FENCING,
			       "waiting until the daemon of node {node} is back, or that node is dead",
			       "on node {node}: systemctl start mirrorlogd. Only if it is off, here: "
			       "mirrorlogctl confirm-dead {node}"},
    [WAIT_UNFENCED_NODE] = {MIRROR_FAILED, REASON_FENCING, STILL_WRITES, POWER_OFF},
    [WAIT_OUTSIDE_WRITER] = {MIRROR_FAILED, REASON_FENCING,
			     "a host outside this cluster's membership writes to the disks as node {node}",
			     "if it belongs to this cluster, reconnect or fence it. Otherwise power it off, "
			     "or there: mirrorlogctl deactivate {mirror}"},
    [WAIT_OTHER_MODE] = {MIRROR_FAILED, REASON_FENCING,
			 "node {node} has another fencing mode than this node, and may still use the mirror",
			 FENCING_MODE_HELP ". Only if node {node} is off: mirrorlogctl confirm-dead {node}"},
    [WAIT_UNREAD_HEARTBEATS] = {MIRROR_FAILED, REASON_DISK,
				"no disk can be read to check that node {node} has stopped writing",
				RESTORE_PATHS},
    [WAIT_POSSIBLE_USER] = {MIRROR_FAILED, REASON_DISK,
			    "waiting for node {node}, which may be using the missing disk",
			    "on node {node}: systemctl start mirrorlogd. Only if it is off, "
			    "here: mirrorlogctl confirm-dead {node}"},
    [WAIT_TAKEOVER] = {MIRROR_FAILED, REASON_DISK,
		       "waiting until the daemon of node {node} has taken over its mirrors", STATUS_THERE},
    [WAIT_RIVAL] = {MIRROR_FAILED, REASON_DISK,
		    "waiting for node {node}, which has begun to give up a disk of this mirror",
		    STATUS_THERE ". Only if it is off, here: mirrorlogctl confirm-dead {node}"},
    [WAIT_ACKNOWLEDGEMENT] = {MIRROR_FAILED, REASON_LEG_CHANGE,
			      "waiting for node {node} to vote for a leg change (leg {number} {detail})",
			      STATUS_THERE},
    [WAIT_FAILURE] = {MIRROR_FAILED, REASON_LEG_CHANGE,
		      "waiting until the other nodes have failed leg {number}", STATUS_EVERYWHERE},
    [WAIT_MISSING_DISK] = {MIRROR_FAILED, REASON_DISK, "waiting for a disk", CHECK_PATHS},
    [WAIT_START_DELAY] = {MIRROR_FAILED, REASON_DISK,
			  "waiting {count} s for the disk of {leg}. The mirror then starts without it "
			  "if nothing is lost. {detail}",
			  CHECK_PATHS},
    [WAIT_NEWER_DISK] = {MIRROR_FAILED, REASON_DISK, "waiting for a disk that has newer data", CHECK_PATHS},
    [WAIT_DISK_OF_OTHERS] = {MIRROR_FAILED, REASON_DISK,
			     "waiting for a disk that other nodes use and this one cannot reach",
			     CHECK_PATHS},
    [WAIT_FAILING_DISK] = {MIRROR_FAILED, REASON_DISK, "leg {number} ({path}) cannot be read or written",
			   CHECK_PATHS},
    [WAIT_REJECTED_DISK] = {MIRROR_FAILED, REASON_DISK,
			    "leg {number} of {mirror} ({path}) is refused: {detail}", CHECK_PATHS},
    [WAIT_MISFIT] = {MIRROR_FAILED, REASON_DISK, "leg {number} ({path}): {detail}", "{remedy}"},
    [WAIT_ROLE_LOST] = {MIRROR_FAILED, REASON_FENCING,
			"this node was declared dead, so another one may have been the writer since. I/O "
			"stays suspended, because what is cached here may be outdated",
			"reboot this node"},

    [CONDITION_PHASE] = {MIRROR_JOINING, REASON_JOINING, "{detail}", ""},
    [CONDITION_TABLES] = {MIRROR_FAILED, REASON_TABLES,
			  "the devices in /dev/mapper could not be changed: {detail}", "dmsetup info"},
    [CONDITION_MODULE] = {MIRROR_FAILED, REASON_TABLES, "{detail}",
			  "once the module is loaded: mirrorlogctl activate {mirror}"},
    [CONDITION_DEVICE_DAMAGE] = {MIRROR_FAILED, REASON_DEVICES, "{detail}", "mirrorlogctl activate {mirror}"},
    [CONDITION_DEVICE_IN_USE] =
	{MIRROR_GOOD, REASON_DEVICES, "cannot stop, because /dev/mapper/{remedy} {detail}",
	 "unmount it, or stop what uses it; see lsblk /dev/mapper/{remedy}; fuser -v /dev/mapper/{remedy}"},
    [CONDITION_EXPOSED_STANDBY] = {MIRROR_GOOD, REASON_DEVICES,
				   "this node is a standby, but its internal device {remedy} {detail}",
				   "stop whatever uses that device. Then: mirrorlogctl activate {mirror}"},
    [CONDITION_FILE_IN_PLACE] = {MIRROR_GOOD, REASON_DEVICES, "{mirror} {detail}, so a promotion would fail",
				 MOVE_FILE},
    [CONDITION_LOCKED_REGION] = {MIRROR_FAILED, REASON_STALLED,
				 "a write waits for a region that node {node} is resyncing", STATUS_THERE},
    [CONDITION_SUSPENDED] = {MIRROR_FAILED, REASON_STALLED, "the mirror's device is suspended",
			     "dmsetup info -c; dmesg"},
    [CONDITION_STALLED] = {MIRROR_FAILED, REASON_STALLED, "I/O in the kernel does not complete",
			   "dmsetup info -c; dmesg"},

    [CONDITION_SECOND_WRITER] = {MIRROR_FAILED, REASON_DEVICES,
				 "the mirror is no longer shared, but node {node} has its device too",
				 "on all nodes but one: mirrorlogctl demote {mirror}"},
    [CONDITION_DAMAGED_HEADER] =
	{MIRROR_COPYING, REASON_FENCING,
	 "the slot header of node {node} is damaged or needs a newer release. {detail}",
	 "if node {node} runs, there: systemctl start mirrorlogd. If it is off or does not exist: "
	 "mirrorlogctl confirm-dead {node}"},
    [CONDITION_DISCONNECTED] = {MIRROR_GOOD, REASON_COROSYNC,
				"{detail} until this node has reconnected to the cluster", ""},
    [CONDITION_NO_QUORUM] = {MIRROR_GOOD, REASON_QUORUM, "{detail} for quorum", ""},
    [CONDITION_UNREACHABLE_VOTER] = {MIRROR_COPYING, REASON_FENCING,
				     "node {node} is unreachable and may still be writing. Writes and a leg "
				     "change ({change}) wait until it is back or fenced",
				     START_OR_FENCE},
    [CONDITION_UNREACHABLE_NODE] = {MIRROR_COPYING, REASON_FENCING,
				    "node {node} is unreachable and may still be writing. The regions that "
				    "it was writing are resynced when it is back or fenced",
				    START_OR_FENCE},
    [CONDITION_UNFENCED_NODE] = {MIRROR_COPYING, REASON_FENCING,
				 STILL_WRITES ". Its resync and leg changes wait", POWER_OFF},
    [CONDITION_REVIVED_NODE] = {MIRROR_COPYING, REASON_FENCING, STILL_WRITES ". Resync is stopped",
				POWER_OFF},
    [CONDITION_STOPPED_NODE] = {MIRROR_GOOD, REASON_DISK,
				"node {node} cannot reach a disk, and has stopped writing to the mirror. The "
				"regions that it was writing are resynced when it is back or fenced",
				STATUS_THERE},
    [CONDITION_LEG_CHANGE] = {MIRROR_GOOD, REASON_LEG_CHANGE,
			      "a leg change ({change}) waits for all nodes to vote for it", ""},
    [CONDITION_UNRECORDED] = {MIRROR_GOOD, REASON_LEG_CHANGE, UNRECORDED, MAKE_WRITABLE},
    [CONDITION_LATE_VOTER] =
	{MIRROR_GOOD, REASON_LEG_CHANGE, "a leg change ({change}) waits for node {node} to vote for it",
	 "on node {node}: mirrorlogctl status. If {mirror} is not active there: mirrorlogctl activate "
	 "{mirror}. If a disk is missing there and does not come back: reboot that node"},
    [CONDITION_HUNG_VOTER] = {MIRROR_GOOD, REASON_LEG_CHANGE,
			      "a leg change ({change}) waits for node {node}, on which a disk hangs",
			      STATUS_THERE},

    [CONDITION_RESERVATION_CONFLICT] =
	{MIRROR_COPYING, REASON_FENCING,
	 "this node is fenced, or its key is not registered: {leg} reports a reservation conflict. The disk "
	 "has not failed",
	 "if this node was fenced, reboot it. Otherwise list the disk in the fence device's configuration"},
    [CONDITION_ISOLATED] = {MIRROR_GOOD, REASON_DISK,
			    "a leg change needs {leg}, which no node can reach. Writes wait until it is back",
			    CHECK_PATHS},
    [CONDITION_POSSIBLY_NEWER_DISK] =
	{MIRROR_GOOD, REASON_DISK,
	 "{leg} is missing, and may have newer data. No node can fail it, so writes wait",
	 "mirrorlogctl scan. If this lasts: reboot this node"},
    [CONDITION_HUNG_DISK] = {MIRROR_GOOD, REASON_DISK, "{leg} has not answered for {count} s{detail}",
			     RESTORE_PATHS},
    [CONDITION_HUNG_READ] = {MIRROR_GOOD, REASON_DISK, "{leg} has not answered a read for {count} s",
			     RESTORE_PATHS},
    [CONDITION_HUNG_WRITE] = {MIRROR_GOOD, REASON_DISK, "{detail} has not answered a write for {count} s",
			      RESTORE_PATHS},
    [CONDITION_REJECTED_DATA] =
	{MIRROR_GOOD, REASON_DISK, "{leg} is rejected: {detail}. No usable leg is left, so I/O has stopped",
	 "on every node: mirrorlogctl deactivate {mirror}. Then bring back the right disk, or, to accept the "
	 "loss of the writes that this one lacks: mirrorlogctl keep {mirror} {remedy}"},
    [CONDITION_REJECTED_LEG] = {MIRROR_GOOD, REASON_DISK,
				"{leg} is rejected: {detail}. I/O waits until the leg is out",
				"that needs quorum: corosync-quorumtool -s"},
    [CONDITION_MISFIT] = {MIRROR_GOOD, REASON_DISK, "{leg} {detail}", "{remedy}"},
    [CONDITION_SMALL_DISK] =
	{MIRROR_GOOD, REASON_DISK,
	 "the mirror has grown, but this node still sees {leg} as too small, so it does not resync",
	 "echo 1 >/sys/block/DISK/device/rescan, or: multipathd resize map MAP"},
    [CONDITION_LOST_SOURCE] =
	{MIRROR_GOOD, REASON_DISK,
	 "this node cannot reach {leg}. {detail} was in sync until its rebuild began, and lacks at most the "
	 "writes that reached only the source",
	 "check the source's cables and paths. If it is lost, on every node: mirrorlogctl deactivate "
	 "{mirror} --force. Then, to accept the loss of those writes: mirrorlogctl keep {mirror} {remedy}"},
    [CONDITION_MISSING_DISK] = {MIRROR_GOOD, REASON_DISK, "this node cannot reach {leg}", CHECK_PATHS},
    [CONDITION_IO_ERRORS] =
	{MIRROR_FAILED, REASON_DISK, "I/O fails on {leg}, and no other leg can take over",
	 "dmesg. Check the disk's paths, its reservations, and the free space of a thin pool"},
    [CONDITION_LOST_BLOCK] =
	{MIRROR_GOOD, REASON_DISK,
	 "{leg} cannot read block {count} of the mirror ({block_bytes} bytes each), and no other leg in sync "
	 "has it. Resync continues with the other blocks",
	 "a disk that was in sync earlier may still have it; see \"No leg can read a block\" in "
	 "mirrorlog-rescue(7). Otherwise restore the file that is there. Or, to accept the loss of the "
	 "block, on a writer: dd if=/dev/zero "
	 "of=/dev/mapper/{mirror} bs={block_bytes} count=1 seek={count} oflag=direct conv=nocreat"},

    [CONDITION_LEG_OUT] = {MIRROR_DEGRADED, REASON_LEG_OUT, "{leg} is out{detail}",
			   RE_ADD_IF_READABLE "mirrorlogctl replace {mirror} {word} NEWDISK"},
    [CONDITION_RESYNC_AWAITS_DAEMONS] = {MIRROR_COPYING, REASON_COROSYNC,
					 "resync waits until all daemons have joined", ""},
    [CONDITION_INCOHERENT] =
	{MIRROR_COPYING, REASON_INCOHERENT,
	 "this node does not read from the disks what other nodes have written to them. Resync has stopped",
	 "make sure that all nodes access the same disks, with no node-local cache in between. On each "
	 "node: lsblk -o +WWN"},
    [CONDITION_PAUSED] = {MIRROR_COPYING, REASON_PAUSED, "an administrator has paused resync",
			  "mirrorlogctl copy resume"},
    [CONDITION_WRITERS] =
	{MIRROR_COPYING, REASON_WRITERS,
	 "resync waits for a pause in the writes to the window that starts at region {count}", ""},
    [CONDITION_RESYNC] = {MIRROR_COPYING, REASON_COPYING,
			  "{count} of {regions} regions remain to be resynced", ""},
    [CONDITION_UNREPORTED_SLOT] = {MIRROR_COPYING, REASON_COPYING,
				   "it is not known yet whether node {node} has left regions to resync", ""},
    [CONDITION_REBUILT] = {MIRROR_COPYING, REASON_LEG_CHANGE,
			   "leg {number} is rebuilt, and is about to become good", ""},
    [CONDITION_REPLACED] = {MIRROR_COPYING, REASON_LEG_CHANGE,
			    "leg {number} is in sync and replaces leg {count}, which is about to be removed",
			    ""},
    [CONDITION_REPLACED_BUT_NEEDED] =
	{MIRROR_COPYING, REASON_LEG_CHANGE,
	 "leg {count} is not removed, because it has a block that is flawed on all other legs",
	 "mirrorlogctl verify {mirror} --repair. If that does not help: mirrorlogctl remove {mirror} {word}"},
};

static const char *const ADVICE[ADVICE_END] = {
    [ADVICE_DEGRADED] = CHECK_PATHS ". If it is lost", /* add_evidence() appends the command */
    [ADVICE_FORCE_DEACTIVATION] =
	"bring back a disk that is in sync. If all are lost: mirrorlogctl deactivate {mirror} --force",
    [ADVICE_FREE_DEVICE_NAME] = "rename or remove that device, then: mirrorlogctl activate {mirror}",
    [ADVICE_MOVE_FILE] = MOVE_FILE ". Then: mirrorlogctl activate {mirror}",
    [ADVICE_FORMER_MACHINE] =
	"another machine has that node ID now, or its machine ID has changed, so the former one cannot be "
	"fenced. Once that is off or has rebooted: mirrorlogctl confirm-dead {node}",
    [ADVICE_CLONED] = "a clone with the same machine ID has joined as node {node}. Power off the host that "
		      "is outside the cluster, and then: mirrorlogctl confirm-dead {node}",
    [ADVICE_RENUMBERED] = "its node ID has changed from {node} to {count}. Unless node {count} is a clone "
			  "with the same machine ID: mirrorlogctl confirm-dead {node}",
    [ADVICE_UNLISTED] = "node {node} is not in corosync's node list. List it again, or if it is off: "
			"mirrorlogctl confirm-dead {node}",
    [ADVICE_UNREAD_HEARTBEATS] = "restore the paths to the disks, which show whether node {node} still "
				 "writes. Only if it is off, here: mirrorlogctl confirm-dead {node}",
    [ADVICE_HEADER_OF_STOPPED] = "node {node} has stopped or is joining, and rewrites it once it has the "
				 "disk. There: mirrorlogctl status",
    [ADVICE_HEADER_OF_RUNNING] =
	"wait 10 s for node {node} to rewrite it. Then there: mirrorlogctl deactivate {mirror}",
    [ADVICE_HEADER_OF_DEPARTED] =
	"wait until an active node has recovered the slot, then: mirrorlogctl status",
    [ADVICE_HEADER_OF_MEMBER] =
	"if node {node} has no /dev/mapper/{mirror}: mirrorlogctl confirm-dead {node}",
    [ADVICE_STOP_QUEUEING] =
	"dmesg. If this is a multipath map whose disk is gone: multipathd disablequeueing map {remedy}, and "
	"once the leg is out: multipathd restorequeueing map {remedy}. If it is suspended: dmsetup resume "
	"{remedy}",
    [ADVICE_TAKE_OFFLINE] = RESTORE_PATHS
    ". If it is gone, make its I/O fail. For SCSI: echo offline >/sys/block/DISK/device/state",
    [ADVICE_EVICT_OTHER_HOST] = "reboot this node, and keep the other host off these disks",
    [ADVICE_REBUILD_REJECTED] = "find out what changed the disk. Then rebuild it, or another one, in full: "
				"mirrorlogctl replace {mirror} {word} DISK --wipe",
    [ADVICE_REBUILD_NEEDS_QUORUM] = "a rebuild needs quorum: corosync-quorumtool -s",
    [ADVICE_REBUILD_NEEDS_NODE] =
	"a rebuild needs node {count}, which is not serving the mirror. On node {count}: mirrorlogctl status",
    [ADVICE_ADD] = "mirrorlogctl add {mirror} NEWDISK",
    [ADVICE_AWAIT_REMOVAL] =
	"it has a replacement, and is about to be removed. If this lasts, on each node: mirrorlogctl status",
    [ADVICE_RESCUE] =
	"save what only that disk has (RESCUE in mirrorlog-rescue(7)). Then, to accept the loss of the rest: "
	"mirrorlogctl replace {mirror} {word} {remedy} --wipe",
    [ADVICE_REPLACE] =
	"mirrorlogctl replace {mirror} {word} NEWDISK. Its own disk needs that full rebuild too, with --wipe",
    [ADVICE_RE_ADD_LAST_COPY] =
	"its disk may have blocks that are bad on the other legs. If it works again: mirrorlogctl re-add "
	"{mirror} {word}. If it is lost, to accept the loss of those blocks: mirrorlogctl replace {mirror} "
	"{word} NEWDISK --force",
    [ADVICE_RE_ADD_OR_REMOVE] = RE_ADD_IF_READABLE "mirrorlogctl remove {mirror} {word}",
};

const char *condition_leg_name(const struct context *context, unsigned leg, char ret_name[LEG_NAME_BYTES])
{
	const char *path = disks_get(context, leg)->path, *wwid = disks_get(context, leg)->wwid;
	unsigned number = context_number(context, leg);

	if (*path == '\0' && *disks_last_name(context, leg) != '\0')
		(void)snprintf(ret_name, LEG_NAME_BYTES, "leg %u (last seen as %s)", number,
			       disks_last_name(context, leg));
	else if (*wwid == '\0')
		(void)snprintf(ret_name, LEG_NAME_BYTES, *path == '\0' ? "leg %u" : "leg %u (%s)", number,
			       path);
	else
		(void)snprintf(ret_name, LEG_NAME_BYTES, "leg %u (%s%sWWID %s)", number, path,
			       *path == '\0' ? "" : ", ", wwid);
	return ret_name;
}

static bool begins_with(const char *text, const char *prefix)
{
	return strncmp(text, prefix, strlen(prefix)) == 0;
}

static int write_value(const struct context *context, const struct condition *condition, const char *name,
		       char *out, size_t size)
{
	const char *path = disks_get(context, condition->leg)->path;
	char leg[LEG_NAME_BYTES], change[PROPOSAL_TEXT_BYTES];

	if (begins_with(name, "{mirror}"))
		return snprintf(out, size, "%s", context->name);
	if (begins_with(name, "{node}"))
		return snprintf(out, size, "%u", condition->node);
	if (begins_with(name, "{number}"))
		return snprintf(out, size, "%u", context_number(context, condition->leg));
	if (begins_with(name, "{path}"))
		return snprintf(out, size, "%s", *path == '\0' ? "missing" : path);
	if (begins_with(name, "{leg}"))
		return snprintf(out, size, "%s", condition_leg_name(context, condition->leg, leg));
	if (begins_with(name, "{word}"))
		return snprintf(out, size, "%s",
				superblock_leg_word(&context->superblock, condition->leg).text);
	if (begins_with(name, "{change}"))
		return snprintf(out, size, "%s", proposal_text(&context->superblock, change));
	if (begins_with(name, "{regions}"))
		return snprintf(out, size, "%llu", (unsigned long long)context_regions(context));
	if (begins_with(name, "{block_bytes}"))
		return snprintf(out, size, "%u", BLOCK_BYTES);
	if (begins_with(name, "{count}"))
		return snprintf(out, size, "%llu", (unsigned long long)condition->count);
	if (begins_with(name, "{detail}"))
		return snprintf(out, size, "%s", condition->detail);
	if (begins_with(name, "{remedy}"))
		return snprintf(out, size, "%s", condition->remedy);
	abort();
}

/*
 * Copies `pattern` to `ret_text`, and replaces each {name} with its value. Braces within a value are not
 * expanded.
 */
static void expand(const struct context *context, const struct condition *condition, const char *pattern,
		   char ret_text[STATUS_TEXT_BYTES])
{
	size_t used = 0;

	for (const char *next = pattern; *next != '\0' && used < STATUS_TEXT_BYTES - 1; next++) {
		if (*next != '{') {
			ret_text[used++] = *next;
			continue;
		}
		(void)write_value(context, condition, next, ret_text + used, STATUS_TEXT_BYTES - used);
		used += strlen(ret_text + used);
		next += strcspn(next, "}");
	}
	ret_text[used] = '\0';
}

enum mirror_state condition_state(enum condition_code code)
{
	return CONDITIONS[code].state;
}

static const char *advice_of(struct condition condition)
{
	return condition.advice == ADVICE_DEFAULT ? CONDITIONS[condition.code].advice
						  : ADVICE[condition.advice];
}

bool condition_has_advice(struct condition condition)
{
	const char *advice = advice_of(condition);

	return advice == NULL || *advice != '\0';
}

static void add_evidence(const struct context *context, struct status_trouble *trouble)
{
	const struct evidence evidence = evidence_judge(context, evidence_legs(context), true);
	size_t used = strlen(trouble->text);
	char help[STATUS_TEXT_BYTES];

	(void)snprintf(trouble->text + used, STATUS_TEXT_BYTES - used, ". %s", evidence_text(evidence).text);
	memcpy(help, trouble->help, sizeof(help));
	status_help(trouble, "%s%s%s", evidence_first_step(evidence).text, help,
		    evidence_last_step(context, evidence).text);
}

void condition_describe(const struct context *context, struct condition condition,
			struct status_trouble *trouble)
{
	const char *advice = advice_of(condition);

	trouble->reason = CONDITIONS[condition.code].keyword;
	trouble->node = condition.node;
	expand(context, &condition, CONDITIONS[condition.code].sentence, trouble->text);
	expand(context, &condition, advice != NULL ? advice : "", trouble->help);
	if (condition.advice == ADVICE_DEGRADED)
		add_evidence(context, trouble);
}

const char *condition_text(const struct context *context, struct condition condition)
{
	struct status_trouble trouble;

	condition_describe(context, condition, &trouble);
	return effect_text(&context->host->effects, "%s%s%s", trouble.text,
			   *trouble.help == '\0' ? "" : ". Next: ", trouble.help);
}
