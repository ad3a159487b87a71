/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Linked into the installed programs, which check INVARIANT() only with MIRRORLOGD_CHECK_INVARIANTS=1. */
#include <stdlib.h>
#include <string.h>

#include "common/invariant.h"

static bool is_on;

__attribute__((constructor)) static void read_environment(void)
{
	const char *value = getenv("MIRRORLOGD_CHECK_INVARIANTS");

	is_on = value != NULL && strcmp(value, "1") == 0;
}

bool invariants_are_checked(void)
{
	return is_on;
}
