/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Explains the state of an external log to the administrator. The result depends only on the arguments. */
#ifndef DAEMON_STATUS_EXTERNAL_DIAGNOSIS_H
#define DAEMON_STATUS_EXTERNAL_DIAGNOSIS_H

#include "common/printable.h"
#include "daemon/core/external/status.h"
#include "daemon/status/external_advice.h"
#include "daemon/status/external_legs.h"
#include "protocol/fencing.h"

/* Waits that occur in normal operation are reported only once they have lasted this long. */
#define DIAGNOSIS_STALL_NS (5 * CORE_NS_PER_S)

#define DIAGNOSIS_NAME_BYTES PRINTABLE_BYTES(LOG_UUID_BYTES)
#define DIAGNOSIS_TEXT_BYTES (DIAGNOSIS_NAME_BYTES + 400 + (TARGET_LEGS_MAX + 1) * EXTERNAL_DEVICE_NAME_BYTES)
#define DIAGNOSIS_HELP_BYTES (3 * DIAGNOSIS_NAME_BYTES + 2 * LEG_PATH_BYTES + 896)

/* What the diagnosis needs to know about this node. */
struct diagnosis_node {
	node_id_t node;
	enum fencing fencing;
	bool connected, repair_paused;
	const struct external_status *external;
	struct leg_namer namer;
};

/* `state` and `reason` are static keywords that mirrorlog-status(7) lists. Only the sentences may change. */
struct diagnosis {
	char name[DIAGNOSIS_NAME_BYTES]; /* of the device, printable; empty before its first resume */
	const char *state;
	const char *reason;
	node_id_t node;				   /* that is waited for, or has the failed table */
	char text[DIAGNOSIS_TEXT_BYTES];	   /* empty if the reason is "none" */
	char help[DIAGNOSIS_HELP_BYTES];	   /* empty if no action is needed */
	uint64_t wait_ns;			   /* of the oldest waiting request or I/O */
	const struct external_table_status *table; /* whose legs are reported; borrowed from the log */
	bool is_failure;			   /* the reason is a failed table, on any node */
	bool has_advice[NEXT_END];		   /* the rows of which the help consists */
	const struct external_log_status *log;	   /* borrowed */
	const struct leg_namer *namer;		   /* borrowed */
	/* Filled in by history_update_external(). */
	uint64_t since_s, copy_bytes_per_s;
};

/* The log must have a table on this node. A refused table hides the others, unless the log is an entry of external_entries.h. */
void diagnose(const struct diagnosis_node *node, const struct external_log_status *log,
	      struct diagnosis *ret_diagnosis);

static inline bool table_refusal_blames_first_leg(enum table_refusal refusal)
{
	return refusal == REFUSAL_FIRST_LEG_OUTDATED || refusal == REFUSAL_FIRST_LEG_FOREIGN ||
	       refusal == REFUSAL_FIRST_LEG_FAILED;
}

const char *diagnosis_wait_name(enum external_wait wait);
const char *diagnosis_failure_name(enum external_failure failure); /* of a single bit */

#endif
