/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/tables/read_hold.h"

#include <sys/stat.h>

#include "daemon/port/dm/helper.h"

bool read_hold_is_requested(void)
{
	struct stat status;

	return fstat(HELPER_LOCK_FD, &status) == 0 && status.st_size > 0;
}
