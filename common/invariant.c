/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "common/invariant.h"

__attribute__((weak)) bool invariants_are_checked(void)
{
	return true;
}
