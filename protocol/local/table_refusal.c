/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "protocol/local/table_refusal.h"

const char *table_refusal_text(enum table_refusal refusal)
{
	static const char *const texts[REFUSALS_END] = {
	    [REFUSAL_NONE] = "the cause is not known",
	    [REFUSAL_LEGS_OVERLAP] = "two of its legs overlap",
	    [REFUSAL_LOG_OVERLAPS_LEG] = "its log device overlaps one of its legs",
	    [REFUSAL_LOG_READ_ONLY] = "its log device is write-protected",
	    [REFUSAL_LOG_IN_USE] = "another mirror uses its log device",
	    [REFUSAL_LEG_IN_USE] = "another mirror uses one of its legs",
	    [REFUSAL_UUID_IN_USE] = "a mirror with other legs has its UUID",
	    [REFUSAL_MISMATCH] = "its legs, size or log differ from those of the running tables",
	    [REFUSAL_FIRST_LEG_OUTDATED] = "its first leg lacks data that another of its legs has",
	    [REFUSAL_FIRST_LEG_FOREIGN] =
		"its first leg is new, and is not known to have the data of its other legs",
	    [REFUSAL_FIRST_LEG_FAILED] =
		"its first leg has failed earlier, and is not known to have the latest data",
	    [REFUSAL_LOG_UNREADABLE] =
		"its log device cannot be read, so its first leg is not known to have the latest data",
	    [REFUSAL_STALE_KERNEL] =
		"it was resumed without a reload, and its kernel would use a leg that lacks data",
	    [REFUSAL_KEEP_LOG] = "it has keep_log, which can lose acknowledged writes",
	};

	return texts[refusal];
}
