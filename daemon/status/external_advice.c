/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/status/external_advice.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/shell_word.h"
#include "daemon/core/managed/status.h"
#include "daemon/status/external_sentences.h"

/* The suffix of the layer that holds a mirror's former table while lvconvert adds a leg. */
#define LVM_LAYER_SUFFIX "_mimagetmp"

#define MANUAL "; see mirrorlog-external(7)"
/* The steps that follow a load, if the legs or the log change. */
#define SWITCH                                                                                               \
	"Then, on each node: dmsetup suspend --noflush --nolockfs {name}. When that has returned "           \
	"everywhere, on each node: dmsetup resume {name}"

/* A name in braces stands for another row (choose_row()) or for a value (write_value()). */
static const char *const ADVICE[NEXT_END] = {
    [NEXT_STATUS_THERE] = "on {node}: mirrorlogctl status",
    [NEXT_STATUS_IF_LASTING] = "if this lasts, on {node}: mirrorlogctl status",
    [NEXT_STATUS_ON_LEADER] = "if the resync makes no progress, on the leader: mirrorlogctl status",
    [NEXT_FIND_HANG] = "look for a device that hangs or is suspended: dmsetup info -c; dmesg",
    [NEXT_FIND_HANG_THERE] = "on {node}, {hang}",
    [NEXT_FIND_HANG_OR_RELOAD] = "{hang}. If there is none: {keep}",
    [NEXT_CHECK_LOG_PATHS] = "check the paths to the log device: dmsetup info -c; dmesg",
    [NEXT_FIND_TARGET] = "check that one mirror target has this UUID: dmsetup table --target mirror",
    [NEXT_CHECK_COROSYNC] = "systemctl status corosync",
    [NEXT_CHECK_QUORUM] = "corosync-quorumtool -s",
    [NEXT_QUORUM_OR_SHUT_DOWN] =
	"corosync-quorumtool -s. To shut down without quorum: mirrorlogctl fail-kept",
    [NEXT_CHECK_DLM] = "dlm_tool status; dlm_tool ls",
    [NEXT_CHECK_NODE_LIST] = "corosync-cmapctl nodelist",
    [NEXT_SAME_MODE] = FENCING_MODE_HELP ". Only if {node} is off: mirrorlogctl confirm-dead {number}",
    [NEXT_START_OR_FENCE] =
	"if {node} runs, there: systemctl start mirrorlogd. Otherwise it must be fenced: dlm_tool status",
    [NEXT_START_OR_CONFIRM] = "if {node} runs, start or upgrade mirrorlogd there. If it is off, or has no "
			      "mirror of any kind: mirrorlogctl confirm-dead {number}",
    [NEXT_START_OR_POWER_OFF] = "on {node}: systemctl start mirrorlogd, or power that node off",
    [NEXT_RESUME_REPAIR] = "mirrorlogctl repair resume",
    [NEXT_PAUSE_WRITERS] = "the writes to a region do not end. On each node that writes: dmsetup suspend "
			   "--nolockfs {device}, and 10 seconds later dmsetup resume {device}",
    [NEXT_END_MISMATCH] =
	"if this table is wrong: mirrorlogctl fail-kept {device}. If it is right, {rivals}: dmsetup suspend "
	"--noflush --nolockfs {rival}. Then load it there, and resume. If it has a new leg, and a disk has "
	"no WWID or LVM UUID, read mirrorlog-external(7) first",
    [NEXT_END_LVM_MISMATCH] = "if this lasts: mirrorlogctl fail-kept {device}. Then: {reload}",

    [NEXT_RELOAD] = "dmsetup load {name} --table TABLE && dmsetup resume --noflush --nolockfs {name}, where "
		    "TABLE lacks nosync",
    [NEXT_REACTIVATE] = "stop the volume's users, and run lvchange -an {name} && lvchange -ay {name}",
    [NEXT_ABORT_MOVE] = "pvmove --abort (if LVM refuses that because a disk is missing: lvm lvpoll "
			"--polloperation pvmove --abort --handlemissingpvs {name})",
    [NEXT_RELOAD_ALL] = "on each node, {reload}",
    [NEXT_KEEP_LVM_FIRST_LEG] = "lvconvert --mirrors 0 {name}, and add the other legs again",
    [NEXT_GO_LINEAR] =
	"on each node, with that node's name for the disk of leg {kept}, and with any other lines that "
	"dmsetup table shows for the device: dmsetup load {name} --table {linear}. " SWITCH
	". To add a spare disk or the failed one later, load the mirror in the same way, with {disk} as its "
	"first leg and with `sync`",
    [NEXT_DROP_LEG] = "on each node, load a table that has leg {kept} first and lacks leg {number}: dmsetup "
		      "load {name} --table TABLE. " SWITCH,
    [NEXT_DROP_LEG_AND_LOG] = "on each node, load a table that has leg {kept} first and lacks leg {number}, "
			      "with an erased log device: dmsetup load {name} --table TABLE. " SWITCH,
    [NEXT_REPAIR_LVM_FIRST_LEG] = "on this node: lvconvert --repair {name}. Do NOT run lvchange --resync, "
				  "which would overwrite the other legs from leg 0",
    [NEXT_REPAIR_LVM_LEG] =
	"on this node: lvconvert --repair {name}. If that finds nothing to repair: lvconvert --mirrors -1 "
	"{name} PV, with the disk that lvs -a -o +devices shows for leg {number}",
    [NEXT_DROP_LVM_LEG] = "run lvconvert --mirrors -1 {name} PV, with the disk that lvs -a -o +devices shows "
			  "for leg {number}. Do NOT use --repair, which would drop leg 0 for its error",
    [NEXT_REPLACE_LOG] = "on each node, load a table with an erased log device and without nosync: dmsetup "
			 "load {name} --table TABLE. " SWITCH,
    [NEXT_REPAIR_LVM_LOG] =
	"run lvconvert --repair {name}. If that finds nothing to repair: lvconvert --mirrorlog core {name}",
    [NEXT_DROP_LVM_LOG] = "run lvconvert --mirrorlog core {name}",

    [NEXT_SPARE_FIRST_LEG] = "do NOT drop leg 0, because no other leg is complete",
    [NEXT_SPARE_LVM_FIRST_LEG] =
	"do NOT drop leg 0, as lvconvert --repair would, because no other leg is complete",
    [NEXT_SPARE_SOURCE] = "do NOT remove the source, which has the only complete copy",

    [NEXT_CHECK_AND_DROP] =
	"check with mirrorlogctl status that leg {kept} has failed on no node. Then, {drop}" MANUAL,
    [NEXT_MEND_FIRST_LEG] = "{spare}. Make sure that it works. Then: {keep}" MANUAL,
    [NEXT_MEND_SECTOR] = "{spare}. Restore its paths, or rewrite the bad sector through the volume (its "
			 "content is lost){place}. Then: {keep}" MANUAL,
    [NEXT_FIND_FAILED_LEG] = "find the disk with dmesg, and read mirrorlog-external(7) before you drop a "
			     "leg. If leg 0 works: {keep}",
    [NEXT_ASK_LEADER] = "do NOT drop leg 0. On {node}, mirrorlogctl status names the disk, the sector and "
			"the repair. If this table stays failed after that: {reload}",
    [NEXT_MOVE_ELSEWHERE] = "{reload}, then move the data to a disk that works",
    [NEXT_SAVE_MOVE] =
	"stop the volume's users, and save its data from both disks, which dmsetup table {device} shows. "
	"pvmove --abort returns to the source, and loses the writes that it has missed" MANUAL,
    [NEXT_CHECK_AND_REPLACE_LOG] =
	"check that each leg can be read. If one has failed too, drop it instead. Otherwise, {log}" MANUAL,
    [NEXT_MEND_AND_REPLACE_LOG] = "{spare}. Make sure that it works. Then, {log}" MANUAL,
    [NEXT_END_HELD_WRITES] = "dmsetup suspend --nolockfs {device} ends them with an I/O error. Then shut "
			     "down, or when quorum is back: {reload}",
    [NEXT_DROP_KEEP_LOG] = "load the table with the features `1 handle_errors`: {reload}",

    [NEXT_REBOOT] =
	"do NOT drop a leg yet. Reboot this node, which loses no acknowledged write: systemctl reboot" MANUAL,
    [NEXT_STOP_AND_MEND] = "{spare}. Stop the programs that use the mirror, because a suspend can give them "
			   "old data. Repair or replace the disk. Then: {keep}" MANUAL,
    [NEXT_SUSPEND_OTHERS] = "on each other node where the table still runs: dmsetup suspend --noflush "
			    "{device}, and resume it when all suspends have ended. If they do not, ",
    [NEXT_MEND_DESTINATION] =
	"restore the paths to that disk. mirrorlogctl fail-kept {device} overrides the wait, but if LVM then "
	"switches to that disk, the writes that it has missed are lost" MANUAL,
    [NEXT_RESTORE_PATHS] = "restore the paths to that disk. If that is impossible, ",
    [NEXT_DETACH_AND_DROP] = "detach that disk from all nodes. Then, {drop}" MANUAL,
    [NEXT_GIVE_UP_FIRST_LEG] =
	"detach it from all nodes, and override the wait: mirrorlogctl fail-kept {device}. Data can then be "
	"lost, because no other leg is known to be complete" MANUAL,
    [NEXT_GIVE_UP_SOURCE] =
	"detach it from all nodes, and override the wait: mirrorlogctl fail-kept {device}. pvmove --abort "
	"then loses the writes that only the destination has" MANUAL,

    [NEXT_CHECK_DISK] = "check that disk and its paths: dmesg",
    [NEXT_KEEP_OR_RELOAD] = ". Do NOT drop it, because no other leg is complete. If it works, a new table "
			    "ends this warning: {reload}",
    [NEXT_REPLACE_OR_RELOAD] = ". If it is faulty, replace the leg as in mirrorlog-external(7). If it works, "
			       "a new table ends this warning: {reload}",
    [NEXT_CHOOSE_LEG] = "find the leg with your data: blkid -p on each. Then suspend all nodes, and load a "
			"table that has that leg first, with `sync`" MANUAL,
    [NEXT_CHOOSE_LVM_LEG] = "find the leg with your data: blkid -p on each. Then remove the other one with "
			    "lvconvert --mirrors -1, and add it again" MANUAL,

    [NEXT_RECREATE] =
	"dmsetup remove --force --retry {device}, then create it again with {correction}" MANUAL,
    [NEXT_REMOVE_OR_CORRECT] = "dmsetup remove --force --retry {device}. Or give it {correction}: {reload}",
    [NEXT_CORRECT_VOLUME] =
	"lvchange -an {name}, and give it {correction} before you activate it again" MANUAL,
    [NEXT_DETACH_LVM_FIRST_LEG] =
	"do NOT run lvchange --resync, and do not activate the volume exclusively: both overwrite the other "
	"legs from leg 0. Detach the disk of leg 0, which lvs -a -o +devices shows, from all nodes. Then: "
	"lvconvert --repair {name}" MANUAL,
    [NEXT_IGNORE_NAMES] = ". If the table is right and only the names mislead, load it with "
			  "`ignore_identities` after the region size",
    [NEXT_END_WAIT_AND_IGNORE_NAMES] = ". If the table is right and only the names mislead, run fail-kept, "
				       "and load it with `ignore_identities` after the region size",
    [NEXT_OWN_LEGS] = "legs of its own",
    [NEXT_OWN_LOG] = "a log device of its own",
    [NEXT_WRITABLE_LOG] = "a log device that this node can write to",
    [NEXT_OWN_UUID] = "a UUID of its own for each mirror target",
    [NEXT_RUNNING_TABLE] = "the table that the other nodes have, or else the same one",
    [NEXT_MATCHING_TABLE] = "the legs, size and log of the running tables",
    [NEXT_HANDLE_ERRORS] = "the features `1 handle_errors`",
    [NEXT_COMPLETE_LEG] = "a complete leg first. Only if the present first leg has the data that you want, "
			  "add `sync` instead, which overwrites the other legs",
    [NEXT_READABLE_LOG] = "its log device restored. Only if the first leg has the data that you want, give "
			  "it a new log device instead, which overwrites the other legs",

    [NEXT_FIND_LISTENER] = "ss -ap -f netlink, to find the program that uses the connector",
    [NEXT_FIND_LISTENING_UNIT] =
	"systemctl show '*' -p Id,Listen,NFileDescriptorStore, to find the unit that owns the socket",
    [NEXT_END_LISTENER] = "ps -fp {number}, and end that process",
    [NEXT_READ_FAILED_REQUESTS] = "journalctl -k -g dm-log-userspace",
    [NEXT_ENLARGE_KERNEL_LOG] = "dmesg. If this recurs, boot with a larger log_buf_len",
};

/* --- the owner of the table --- */

/* LVM names a device "VG-LV", and doubles each hyphen within those two names. Returns false for any other name. */
static bool parse_lvm_name(const char *name, char ret_volume[TARGET_NAME_BYTES])
{
	unsigned separators = 0;
	size_t length = 0;
	char *layer;

	for (const char *next = name; *next != '\0'; next++) {
		if (*next != '-') {
			ret_volume[length++] = *next;
		} else if (next[1] == '-') {
			ret_volume[length++] = *next++;
		} else {
			ret_volume[length++] = '/';
			separators++;
		}
	}
	ret_volume[length] = '\0';
	layer = strstr(ret_volume, LVM_LAYER_SUFFIX);
	if (layer != NULL)
		*layer = '\0';
	return separators == 1;
}

static bool find_volume(const struct diagnosis *diagnosis, char ret_volume[TARGET_NAME_BYTES])
{
	return log_uuid_is_of_lvm(diagnosis->log->uuid) && parse_lvm_name(diagnosis->table->name, ret_volume);
}

bool advice_is_for_lvm(const struct diagnosis *diagnosis)
{
	char volume[TARGET_NAME_BYTES];

	return find_volume(diagnosis, volume);
}

static enum external_advice by_owner(const struct diagnosis *diagnosis, enum external_advice dmsetup,
				     enum external_advice lvm, enum external_advice pvmove)
{
	if (diagnosis->table->is_pvmove)
		return pvmove;
	return advice_is_for_lvm(diagnosis) ? lvm : dmsetup;
}

/* LVM cannot reload the table of a pvmove, and skips the reload of an equal table. */
enum external_advice advice_reload(const struct diagnosis *diagnosis)
{
	return by_owner(diagnosis, NEXT_RELOAD, NEXT_REACTIVATE, NEXT_ABORT_MOVE);
}

/* lvconvert --repair removes the legs whose disks are missing, and those on which the kernel of this node shows any
 * error, even a failed read. The kernel does not see the errors of the daemon's copies. */
static enum external_advice drop_leg(const struct diagnosis *diagnosis, unsigned dropped)
{
	const struct external_table_status *table = diagnosis->table;

	if (advice_is_for_lvm(diagnosis) && dropped == 0)
		return NEXT_REPAIR_LVM_FIRST_LEG;
	if (advice_is_for_lvm(diagnosis))
		return table->legs[0].errors != 0 ? NEXT_DROP_LVM_LEG : NEXT_REPAIR_LVM_LEG;
	if (table->leg_count <= 2)
		return NEXT_GO_LINEAR;
	return diagnosis->log->device_failed || (table->failures & EXTERNAL_FAILED_LOG_DEVICE) != 0
		   ? NEXT_DROP_LEG_AND_LOG
		   : NEXT_DROP_LEG;
}

/* LVM does not read the health of a clustered log, so --repair notices only a missing disk. */
static enum external_advice replace_log(const struct diagnosis *diagnosis)
{
	if (!advice_is_for_lvm(diagnosis))
		return NEXT_REPLACE_LOG;
	return diagnosis->table->legs[0].errors != 0 ? NEXT_DROP_LVM_LOG : NEXT_REPAIR_LVM_LOG;
}

static enum external_advice correction(enum table_refusal refusal)
{
	switch (refusal) {
	case REFUSAL_LEGS_OVERLAP:
	case REFUSAL_LEG_IN_USE: return NEXT_OWN_LEGS;
	case REFUSAL_LOG_OVERLAPS_LEG:
	case REFUSAL_LOG_IN_USE: return NEXT_OWN_LOG;
	case REFUSAL_LOG_READ_ONLY: return NEXT_WRITABLE_LOG;
	case REFUSAL_UUID_IN_USE: return NEXT_OWN_UUID;
	case REFUSAL_MISMATCH: return NEXT_MATCHING_TABLE;
	case REFUSAL_FIRST_LEG_OUTDATED:
	case REFUSAL_FIRST_LEG_FOREIGN:
	case REFUSAL_FIRST_LEG_FAILED: return NEXT_COMPLETE_LEG;
	case REFUSAL_LOG_UNREADABLE: return NEXT_READABLE_LOG;
	case REFUSAL_KEEP_LOG: return NEXT_HANDLE_ERRORS;
	case REFUSAL_STALE_KERNEL:
	case REFUSAL_NONE:
	case REFUSALS_END: break;
	}
	return NEXT_RUNNING_TABLE;
}

/* --- the names in braces --- */

static bool is(const char *text, const char *name)
{
	return strncmp(text, name, strlen(name)) == 0;
}

/* NEXT_END if `name` stands for a value. */
static enum external_advice choose_row(const struct diagnosis *diagnosis, const char *name, unsigned number)
{
	if (is(name, "{hang}"))
		return NEXT_FIND_HANG;
	if (is(name, "{reload}"))
		return advice_reload(diagnosis);
	if (is(name, "{keep}")) /* the first leg stays, even while writes wait */
		return by_owner(diagnosis, NEXT_RELOAD_ALL, NEXT_KEEP_LVM_FIRST_LEG, NEXT_ABORT_MOVE);
	if (is(name, "{spare}"))
		return by_owner(diagnosis, NEXT_SPARE_FIRST_LEG, NEXT_SPARE_LVM_FIRST_LEG, NEXT_SPARE_SOURCE);
	if (is(name, "{drop}"))
		return drop_leg(diagnosis, number);
	if (is(name, "{log}"))
		return replace_log(diagnosis);
	return is(name, "{correction}") ? correction(diagnosis->table->refusal) : NEXT_END;
}

#define WRITE(diagnosis, ...) append((diagnosis)->help, sizeof((diagnosis)->help), __VA_ARGS__)

static void write_device(struct diagnosis *diagnosis, const char *name)
{
	char shown[DIAGNOSIS_NAME_BYTES];

	WRITE(diagnosis, "%s",
	      shell_word(name[0] != '\0' ? printable(name, shown, sizeof(shown)) : diagnosis->name, "NAME")
		  .text);
}

/* The values that describe the leg which stays when `dropped` goes. */
static void write_kept_leg(struct diagnosis *diagnosis, const char *name, unsigned dropped)
{
	const struct external_table_status *table = diagnosis->table;
	const unsigned kept = dropped == 0 ? leg_find_complete(table) : 0;
	const struct leg_text disk = leg_path(diagnosis->namer, table->legs[kept].device);
	char line[LEG_TEXT_BYTES + 80];

	(void)snprintf(line, sizeof(line), "%" PRIu64 " %" PRIu64 " linear %s %" PRIu64, table->start_sector,
		       diagnosis->log->length_sectors, disk.text, table->legs[kept].offset_sectors);
	if (is(name, "{kept}"))
		WRITE(diagnosis, "%u", kept);
	else if (is(name, "{disk}"))
		WRITE(diagnosis, "%s", disk.text);
	else if (is(name, "{linear}"))
		WRITE(diagnosis, "%s", shell_word(line, "TABLE").text);
	else
		abort();
}

static void write_value(struct diagnosis *diagnosis, const char *name, unsigned number)
{
	const struct external_table_status *table = diagnosis->table;
	char volume[TARGET_NAME_BYTES];

	if (is(name, "{number}"))
		WRITE(diagnosis, "%u", number);
	else if (is(name, "{node}"))
		WRITE(diagnosis, diagnosis->node != NODE_NONE ? "node %u" : "the other nodes",
		      diagnosis->node);
	else if (is(name, "{device}"))
		write_device(diagnosis, table->name);
	else if (is(name, "{name}")) /* as the owner knows the device: "m", or "vg/lv" */
		write_device(diagnosis, find_volume(diagnosis, volume) ? volume : table->name);
	else if (is(name, "{rival}"))
		write_device(diagnosis, table->rival.name[0] != '\0' ? table->rival.name : table->name);
	else if (is(name, "{rivals}"))
		WRITE(diagnosis, "%son every other node", table->rival.name[0] != '\0' ? "here and " : "");
	else if (is(name, "{place}")) /* the volume lies above the device of its pvmove */
		WRITE(diagnosis, table->is_pvmove ? "" : ", where it is sector %" PRIu64,
		      table->legs[0].mirror_sector);
	else
		write_kept_leg(diagnosis, name, number);
}

void advise_on(struct diagnosis *diagnosis, enum external_advice advice, unsigned number)
{
	const char *text = ADVICE[advice];

	diagnosis->has_advice[advice] = true;
	for (const char *name; (name = strchr(text, '{')) != NULL; text = strchr(name, '}') + 1) {
		const enum external_advice row = choose_row(diagnosis, name, number);

		WRITE(diagnosis, "%.*s", (int)(name - text), text);
		if (row != NEXT_END)
			advise_on(diagnosis, row, number);
		else
			write_value(diagnosis, name, number);
	}
	WRITE(diagnosis, "%s", text);
}

void advise(struct diagnosis *diagnosis, enum external_advice advice)
{
	advise_on(diagnosis, advice, 0);
}

void advise_node(struct status_trouble *trouble, enum external_advice advice, unsigned number)
{
	struct diagnosis diagnosis = {};

	advise_on(&diagnosis, advice, number);
	status_help(trouble, "%s", diagnosis.help);
}
