/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A condition says why a mirror waits, or why it is not healthy. A module reports a condition as a code and
 * its values. The table in condition.c gives each code its mirror state, keyword, sentence and advice.
 */
#ifndef DAEMON_CORE_MANAGED_CONDITION_H
#define DAEMON_CORE_MANAGED_CONDITION_H

#include "daemon/core/managed/metadata/context.h"
#include "daemon/core/managed/status.h"

enum condition_code {
	CONDITION_NONE,

	/* Routine waits of an activation. */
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

	/* Waits that block an activation. */
	WAIT_QUORUM,
	WAIT_OLD_DAEMON,
	WAIT_REFUSED,
	WAIT_UNREACHABLE_NODE,
	WAIT_UNFENCED_NODE,
	WAIT_OUTSIDE_WRITER,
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

/* Advice that replaces the default advice of a condition, where the situation calls for another command. */
enum advice {
	ADVICE_DEFAULT,
	ADVICE_DEGRADED,
	ADVICE_DEGRADED_DISCARDS,
	ADVICE_FORCE_DEACTIVATION,
	ADVICE_FREE_DEVICE_NAME,
	ADVICE_OTHER_FENCING,
	ADVICE_FORMER_MACHINE,
	ADVICE_CLONED,
	ADVICE_RENUMBERED,
	ADVICE_UNLISTED,
	ADVICE_UNREAD_HEARTBEATS,
	ADVICE_HEADER_OF_STOPPED,
	ADVICE_HEADER_OF_RUNNING,
	ADVICE_HEADER_OF_DEPARTED,
	ADVICE_HEADER_OF_MEMBER,
	ADVICE_REVERSE_FAILURE,
	ADVICE_SCAN_OR_DEGRADED,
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
	node_id_t node;		     /* the node that the condition concerns; NODE_NONE: none */
	unsigned leg;		     /* the index of the leg, if the condition's message names one */
	uint64_t count;		     /* the number for {count} in the condition's message */
	const char *detail, *remedy; /* borrowed texts for {detail} and {remedy} in the message */
};

/* Builds a condition from its code and values, for example CONDITION(WAIT_RIVAL, .node = 2). */
#define CONDITION(...) ((struct condition){.code = __VA_ARGS__})

#define LEG_NAME_BYTES (128 + WWID_BYTES + 32)

/*
 * Writes a name such as "leg 1 (/dev/sdc, WWID naa.6001405...)" to `ret_name`, and returns it. A path or WWID
 * that is not known is omitted.
 */
const char *condition_leg_name(const struct context *context, unsigned leg, char ret_name[LEG_NAME_BYTES]);

/* Returns the best state that the status can show for a mirror while the condition holds. */
enum mirror_state condition_state(enum condition_code code);

/* True if the condition tells the administrator what to do, in its advice or in its sentence. */
bool condition_has_advice(struct condition condition);

/* Sets the keyword, node, sentence and advice of `trouble`. */
void condition_describe(const struct context *context, struct condition condition,
			struct status_trouble *trouble);

/*
 * Returns the condition's sentence and advice as one text, for the answer to a command. The text is valid
 * until the next call of core_step().
 */
const char *condition_text(const struct context *context, struct condition condition);

#endif
