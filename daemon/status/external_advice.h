/* SPDX-License-Identifier: GPL-2.0-or-later */
/* All advice that the status gives about external tables. tests/sim/external/advice fails unless its owner has followed each. */
#ifndef DAEMON_STATUS_EXTERNAL_ADVICE_H
#define DAEMON_STATUS_EXTERNAL_ADVICE_H

struct diagnosis;
struct status_trouble;

enum external_advice {
	/* Waits */
	NEXT_STATUS_THERE,
	NEXT_STATUS_IF_LASTING,
	NEXT_STATUS_ON_LEADER,
	NEXT_FIND_HANG,
	NEXT_FIND_HANG_THERE,
	NEXT_FIND_HANG_OR_RELOAD,
	NEXT_CHECK_LOG_PATHS,
	NEXT_FIND_TARGET,
	NEXT_CHECK_COROSYNC,
	NEXT_CHECK_QUORUM,
	NEXT_QUORUM_OR_SHUT_DOWN,
	NEXT_CHECK_DLM,
	NEXT_CHECK_NODE_LIST,
	NEXT_SAME_MODE,
	NEXT_START_OR_FENCE,
	NEXT_START_OR_CONFIRM,
	NEXT_START_OR_POWER_OFF,
	NEXT_RESUME_REPAIR,
	NEXT_PAUSE_WRITERS,
	NEXT_END_MISMATCH,
	NEXT_END_LVM_MISMATCH,
	/* Ways to replace a table, which depend on its owner */
	NEXT_RELOAD,
	NEXT_REACTIVATE,
	NEXT_ABORT_MOVE,
	NEXT_RELOAD_ALL,
	NEXT_KEEP_LVM_FIRST_LEG,
	NEXT_GO_LINEAR,
	NEXT_DROP_LEG,
	NEXT_DROP_LEG_AND_LOG,
	NEXT_REPAIR_LVM_FIRST_LEG,
	NEXT_REPAIR_LVM_LEG,
	NEXT_DROP_LVM_LEG,
	NEXT_REPLACE_LOG,
	NEXT_REPAIR_LVM_LOG,
	NEXT_DROP_LVM_LOG,
	/* Reasons to keep the first leg */
	NEXT_SPARE_FIRST_LEG,
	NEXT_SPARE_LVM_FIRST_LEG,
	NEXT_SPARE_SOURCE,
	/* Failures */
	NEXT_CHECK_AND_DROP,
	NEXT_MEND_FIRST_LEG,
	NEXT_MEND_SECTOR,
	NEXT_FIND_FAILED_LEG,
	NEXT_ASK_LEADER,
	NEXT_MOVE_ELSEWHERE,
	NEXT_SAVE_MOVE,
	NEXT_CHECK_AND_REPLACE_LOG,
	NEXT_MEND_AND_REPLACE_LOG,
	NEXT_END_HELD_WRITES,
	NEXT_DROP_KEEP_LOG,
	/* Waits for a leg */
	NEXT_REBOOT,
	NEXT_STOP_AND_MEND,
	NEXT_SUSPEND_OTHERS,
	NEXT_MEND_DESTINATION,
	NEXT_RESTORE_PATHS,
	NEXT_DETACH_AND_DROP,
	NEXT_GIVE_UP_FIRST_LEG,
	NEXT_GIVE_UP_SOURCE,
	/* Warnings */
	NEXT_CHECK_DISK,
	NEXT_KEEP_OR_RELOAD,
	NEXT_REPLACE_OR_RELOAD,
	NEXT_CHOOSE_LEG,
	NEXT_CHOOSE_LVM_LEG,
	/* Refused tables, and what they need */
	NEXT_RECREATE,
	NEXT_REMOVE_OR_CORRECT,
	NEXT_CORRECT_VOLUME,
	NEXT_DETACH_LVM_FIRST_LEG,
	NEXT_IGNORE_NAMES,
	NEXT_END_WAIT_AND_IGNORE_NAMES,
	NEXT_OWN_LEGS,
	NEXT_OWN_LOG,
	NEXT_WRITABLE_LOG,
	NEXT_OWN_UUID,
	NEXT_RUNNING_TABLE,
	NEXT_MATCHING_TABLE,
	NEXT_HANDLE_ERRORS,
	NEXT_COMPLETE_LEG,
	NEXT_READABLE_LOG,
	/* Other listeners on the netlink group */
	NEXT_FIND_LISTENER,
	NEXT_FIND_LISTENING_UNIT,
	NEXT_END_LISTENER,
	NEXT_READ_FAILED_REQUESTS,
	NEXT_ENLARGE_KERNEL_LOG,
	NEXT_END
};

/* True if LVM has loaded the table of the diagnosis, for a mirrored volume or for a pvmove. */
bool advice_is_for_lvm(const struct diagnosis *diagnosis);

/* How to replace the table by an equal one on this node. A pvmove is aborted. */
enum external_advice advice_reload(const struct diagnosis *diagnosis);

/* These append to the help. `number` is the leg to drop, or the node or process that the text names. */
void advise(struct diagnosis *diagnosis, enum external_advice advice);
void advise_on(struct diagnosis *diagnosis, enum external_advice advice, unsigned number);

/* Sets the help for a problem of the node. */
void advise_node(struct status_trouble *trouble, enum external_advice advice, unsigned number);

#endif
