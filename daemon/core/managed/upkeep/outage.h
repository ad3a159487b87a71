/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Lets every node show what only one has seen: why a leg is out, why its healing fails, and whether that was mailed. The others keep
 * a cause when its witness leaves. No decision depends on it.
 */
#ifndef DAEMON_CORE_MANAGED_UPKEEP_OUTAGE_H
#define DAEMON_CORE_MANAGED_UPKEEP_OUTAGE_H

#include "daemon/core/managed/upkeep/heal.h"

/* Begins as zeroes. */
struct outage_memory {
	struct hearsay {
		char text[OUTAGE_CAUSE_BYTES]; /* "node 2 reports: ..."; empty: nothing was heard */
		bool is_rejected;
		uint64_t since_s; /* of the leg, once it is out */
	} legs[LEGS];
	uint64_t
	    mailed; /* the greatest mark that a notifier has left on any node; only they know its meaning */
};

void outage_advance(struct outage_memory *memory, const struct context *context);
void outage_note_mail(struct outage_memory *memory, uint64_t mark);
void outage_record(const struct outage_memory *memory, const struct context *context, const struct heal *heal,
		   struct record_outage *ret_record);

/* What heal_failure() gives on any node; empty if nothing. */
const char *outage_healing_failure(const struct context *context, enum heal_method method);

#endif
