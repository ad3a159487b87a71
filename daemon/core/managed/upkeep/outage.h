/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Lets every node show what only one has seen: why a leg is out, why its healing fails, and whether that was mailed. The others keep
 * a cause when its witness leaves. No decision depends on it.
 */
#ifndef DAEMON_CORE_MANAGED_UPKEEP_OUTAGE_H
#define DAEMON_CORE_MANAGED_UPKEEP_OUTAGE_H

#include "daemon/core/managed/upkeep/heal.h"

struct hearsay {
	char text[OUTAGE_CAUSE_BYTES]; /* "node 2 reports: ..."; empty: nothing was heard */
	bool is_rejected;
	uint64_t since_s; /* of the leg, once it is out */
};

struct outage_memory;

struct outage_memory *outage_new(void);
void outage_free(struct outage_memory *memory);

void outage_advance(struct outage_memory *memory, const struct context *context);
void outage_record(const struct outage_memory *memory, const struct context *context, const struct heal *heal,
		   struct record_outage *ret_record);

const struct hearsay *outage_hearsay(const struct outage_memory *memory, unsigned leg);

/* The greatest mark that a notifier has left on any node. Only they know its meaning. */
uint64_t outage_mail_mark(const struct outage_memory *memory);
void outage_note_mail(struct outage_memory *memory, uint64_t mark);

/* What heal_failure() gives on any node; empty if nothing. */
const char *outage_healing_failure(const struct context *context, enum heal_method method);

#endif
