/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/invariants.h"

#include "common/invariant.h"
#include "daemon/core/managed/private.h"

static void check_data_path(const struct mirror *mirror)
{
	INVARIANT(IMPLIES(context_is_active(&mirror->context), context_has_superblock(&mirror->context)));
}

static void check_data_path_waits(const struct mirror *mirror)
{
	INVARIANT(context_phase(&mirror->context) != PHASE_ENDED);
}

/* --- the whole mirror --- */

void mirror_check_invariants(const struct mirror *mirror)
{
	if (context_phase(&mirror->context) == PHASE_ENDED)
		return;
	check_data_path(mirror);
}

void mirror_check_waits(const struct mirror *mirror)
{
	check_data_path_waits(mirror);
}
