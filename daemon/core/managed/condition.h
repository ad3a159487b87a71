/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A condition is a reason why a mirror waits or is not healthy. A module reports one as a code, with values
 * such as the node or leg concerned. For each code, the table in condition.c has what `mirrorlogctl status`
 * shows: the mirror's state, a keyword such as leg-out, a sentence that explains the problem, and advice on
 * what to do next.
 */
#ifndef DAEMON_CORE_MANAGED_CONDITION_H
#define DAEMON_CORE_MANAGED_CONDITION_H

#include "daemon/core/managed/metadata/context.h"
#include "daemon/core/managed/status.h"

enum condition_code {
	CONDITION_NONE,

	/* What the activation of a mirror waits for in the normal course of events. */
	WAIT_DLM,
	WAIT_FENCE_PROGRAM,
	WAIT_SILENCE,
	WAIT_DAEMONS,
	WAIT_CHALLENGE,
	WAIT_DUPLICATE_WATCH,
	WAIT_DISK_RECHECK,
	WAIT_SLOT_HEADER,
	WAIT_RECORD,
	WAIT_DISK_USERS,
	WAIT_DISK_REACH,

	/* Obstacles that block the activation of a mirror. */
	WAIT_QUORUM,
	WAIT_OLD_DAEMON,
	WAIT_REFUSED,
	WAIT_UNREACHABLE_NODE,
	WAIT_UNFENCED_NODE,
	WAIT_OUTSIDE_WRITER,
	WAIT_OTHER_MODE,
	WAIT_UNREAD_HEARTBEATS,
	WAIT_POSSIBLE_USER,
	WAIT_TAKEOVER,
	WAIT_RIVAL,
	WAIT_ACKNOWLEDGEMENT,
	WAIT_FAILURE,
	WAIT_MISSING_DISK,
	WAIT_START_DELAY,
	WAIT_NEWER_DISK,
	WAIT_DISK_OF_OTHERS,
	WAIT_FAILING_DISK,
	WAIT_REJECTED_DISK,
	WAIT_MISFIT,
	WAIT_ROLE_LOST,

	/* Problems with this node's devices and I/O. */
	CONDITION_PHASE,
	CONDITION_TABLES,
	CONDITION_MODULE,
	CONDITION_DEVICE_DAMAGE,
	CONDITION_DEVICE_IN_USE,
	CONDITION_EXPOSED_STANDBY,
	CONDITION_FILE_IN_PLACE,
	CONDITION_LOCKED_REGION,
	CONDITION_SUSPENDED,
	CONDITION_STALLED,

	/* Waits for the cluster, and problems with other nodes. */
	CONDITION_SECOND_WRITER,
	CONDITION_DAMAGED_HEADER,
	CONDITION_DISCONNECTED,
	CONDITION_NO_QUORUM,
	CONDITION_UNREACHABLE_VOTER,
	CONDITION_UNREACHABLE_NODE,
	CONDITION_UNFENCED_NODE,
	CONDITION_REVIVED_NODE,
	CONDITION_STOPPED_NODE,
	CONDITION_LEG_CHANGE,
	CONDITION_UNRECORDED,
	CONDITION_LATE_VOTER,
	CONDITION_HUNG_VOTER,

	/* Problems with the disks of legs that have not failed. */
	CONDITION_RESERVATION_CONFLICT,
	CONDITION_ISOLATED,
	CONDITION_POSSIBLY_NEWER_DISK,
	CONDITION_HUNG_DISK,
	CONDITION_HUNG_READ,
	CONDITION_HUNG_WRITE,
	CONDITION_REJECTED_DATA,
	CONDITION_REJECTED_LEG,
	CONDITION_MISFIT,
	CONDITION_SMALL_DISK,
	CONDITION_LOST_SOURCE,
	CONDITION_MISSING_DISK,
	CONDITION_IO_ERRORS,
	CONDITION_LOST_BLOCK,

	/* Failed legs, resync and replacement. */
	CONDITION_LEG_OUT,
	CONDITION_RESYNC_AWAITS_DAEMONS,
	CONDITION_INCOHERENT,
	CONDITION_PAUSED,
	CONDITION_WRITERS,
	CONDITION_RESYNC,
	CONDITION_UNREPORTED_SLOT,
	CONDITION_REBUILT,
	CONDITION_REPLACED,
	CONDITION_REPLACED_BUT_NEEDED,

	CONDITIONS_END
};

/*
 * Alternatives to the default advice that the status prints after "Next:" for a problem. They are used where
 * the situation calls for another command.
 */
enum advice {
	ADVICE_DEFAULT,
	ADVICE_DEGRADED,
	ADVICE_FORCE_DEACTIVATION,
	ADVICE_FREE_DEVICE_NAME,
	ADVICE_MOVE_FILE,
	ADVICE_FORMER_MACHINE,
	ADVICE_CLONED,
	ADVICE_RENUMBERED,
	ADVICE_UNLISTED,
	ADVICE_UNREAD_HEARTBEATS,
	ADVICE_HEADER_OF_STOPPED,
	ADVICE_HEADER_OF_RUNNING,
	ADVICE_HEADER_OF_DEPARTED,
	ADVICE_HEADER_OF_MEMBER,
	ADVICE_STOP_QUEUEING,
	ADVICE_TAKE_OFFLINE,
	ADVICE_EVICT_OTHER_HOST,
	ADVICE_REBUILD_REJECTED,
	ADVICE_REBUILD_NEEDS_QUORUM,
	ADVICE_REBUILD_NEEDS_NODE,
	ADVICE_ADD,
	ADVICE_AWAIT_REMOVAL,
	ADVICE_RESCUE,
	ADVICE_REPLACE,
	ADVICE_RE_ADD_LAST_COPY,
	ADVICE_RE_ADD_OR_REMOVE,
	ADVICE_END
};

struct condition {
	enum condition_code code;
	enum advice advice;
	node_id_t node; /* the node that the problem or wait concerns; NODE_NONE: none */
	unsigned leg;	/* the index of the leg that the status message names, if any */
	uint64_t count; /* the number that replaces {count} in the status message */
	/* Borrowed texts that replace {detail} and {remedy} in the status message. */
	const char *detail, *remedy;
};

/*
 * Builds the description of a problem or wait from its code and values, for example
 * CONDITION(WAIT_RIVAL, .node = 2).
 */
#define CONDITION(...) ((struct condition){.code = __VA_ARGS__})

#define LEG_NAME_BYTES (128 + WWID_BYTES + 32)

/*
 * Writes a name such as "leg 1 (/dev/sdc, WWID naa.6001405...)" to `ret_name`, and returns it. A path or WWID
 * that is not known is omitted.
 */
const char *condition_leg_name(const struct context *context, unsigned leg, char ret_name[LEG_NAME_BYTES]);

/* Returns the healthiest state that the status can show for a mirror that has this problem or wait. */
enum mirror_state condition_state(enum condition_code code);

/*
 * True if the status message for this problem or wait tells the administrator what to do, either as separate
 * advice or within the explanation.
 */
bool condition_has_advice(struct condition condition);

/*
 * Fills in `trouble` with what the status shows for the problem or wait `condition`: its keyword, the node
 * concerned, the explanation and the advice.
 */
void condition_describe(const struct context *context, struct condition condition,
			struct status_trouble *trouble);

/*
 * Returns the explanation of a problem or wait, and the advice for it, as one text for the answer to a
 * command. The text is valid until the next call of core_step().
 */
const char *condition_text(const struct context *context, struct condition condition);

#endif
