/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Lets the status on every node show what only one node has seen: why a leg has failed, why its automatic
 * re-add or replacement fails, and whether mirrorlog-notify has mailed that. The other nodes keep and relay
 * the cause of a failure when the node that saw it leaves. No decision depends on any of this.
 */
#ifndef DAEMON_CORE_MANAGED_UPKEEP_OUTAGE_H
#define DAEMON_CORE_MANAGED_UPKEEP_OUTAGE_H

#include "daemon/core/managed/upkeep/heal.h"

struct hearsay {
	/*
	 * The cause of the leg's failure as another node has reported it ("node 2 reports: ..."); empty if
	 * none has.
	 */
	char text[OUTAGE_CAUSE_BYTES];
	bool is_rejected;
	uint64_t since_s; /* when the leg failed, as the superblock records it; 0: it has not failed yet */
};

struct outage_memory;

struct outage_memory *outage_new(void);
void outage_free(struct outage_memory *memory);

void outage_advance(struct outage_memory *memory, const struct context *context);
void outage_record(const struct outage_memory *memory, const struct context *context, const struct heal *heal,
		   struct record_outage *ret_record);

const struct hearsay *outage_hearsay(const struct outage_memory *memory, unsigned leg);

/*
 * Returns the greatest number that mirrorlog-notify has left on any node to record what it has mailed. The
 * daemon only distributes that number, and does not interpret it.
 */
uint64_t outage_mail_mark(const struct outage_memory *memory);
void outage_note_mail(struct outage_memory *memory, uint64_t mark);

/*
 * Returns why some node's last automatic attempt to restore a leg by `method` (re-add or spare) has failed,
 * if it will retry; otherwise an empty string.
 */
const char *outage_healing_failure(const struct context *context, enum heal_method method);

#endif
