/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Owns the modules that maintain a mirror: settings, comparison of the legs, automatic re-add and
 * replacement, spares, and the causes of leg failures. It also makes the record (UPKEEP) with which this node
 * broadcasts the tasks that it runs, and the values that it wants stored in the superblock.
 */
#ifndef DAEMON_CORE_MANAGED_UPKEEP_UPKEEP_H
#define DAEMON_CORE_MANAGED_UPKEEP_UPKEEP_H

#include "daemon/core/managed/legs/ballot.h"
#include "daemon/core/managed/upkeep/heal.h"
#include "daemon/core/managed/upkeep/outage.h"
#include "daemon/core/managed/upkeep/scrub.h"
#include "daemon/core/managed/upkeep/settings.h"
#include "daemon/core/managed/upkeep/spares.h"

struct upkeep_parts {
	const struct context *context;
	const struct ballot *ballot;
	struct settings *settings;
	struct scrub *scrub;
	struct heal *heal;
	struct spares *spares;
	struct outage_memory *outage;
};

void upkeep_init(struct upkeep_parts *parts, const struct context *context, struct verify *verify,
		 struct visibility *visibility, const struct ballot *ballot);
void upkeep_fini(struct upkeep_parts *parts);

bool upkeep_advance(const struct upkeep_parts *parts);

struct record_upkeep upkeep_record(const struct upkeep_parts *parts);

#endif
