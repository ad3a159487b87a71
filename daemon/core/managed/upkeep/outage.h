/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Lets every node show what only one has seen: why a leg is out, and why its healing fails. No decision depends on it. */
#ifndef DAEMON_CORE_MANAGED_UPKEEP_OUTAGE_H
#define DAEMON_CORE_MANAGED_UPKEEP_OUTAGE_H

#include "daemon/core/managed/upkeep/heal.h"

void outage_record(const struct context *context, const struct heal *heal, struct record_outage *ret_record);

/* The report of another node that has a cause for that leg, preferably of the one that failed it; NULL if there is none. */
const struct report *outage_witness(const struct context *context, unsigned leg);

/* What heal_failure() gives on any node; empty if nothing. */
const char *outage_healing_failure(const struct context *context, enum heal_method method);

#endif
