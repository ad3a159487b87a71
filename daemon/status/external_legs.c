/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/status/external_legs.h"

#include <inttypes.h>
#include <stdio.h>

#include "common/printable.h"

struct leg_text leg_path(const struct leg_namer *namer, struct device_id device)
{
	const char *path = namer->path_fn != NULL ? namer->path_fn(namer->context, device) : NULL;
	struct leg_text result;

	if (path != NULL)
		(void)printable(path, result.text, LEG_PATH_BYTES);
	else
		(void)snprintf(result.text, sizeof(result.text), "%u:%u", device.major, device.minor);
	return result;
}

struct leg_text leg_title(const struct leg_namer *namer, const struct external_leg_status *leg,
			  unsigned position)
{
	struct leg_text result;

	(void)snprintf(result.text, sizeof(result.text), "leg %u (%.*s)", position, LEG_PATH_BYTES,
		       leg_path(namer, leg->device).text);
	return result;
}

/* A resync reads the first leg. That leg is the target of a copy only after a write to it has failed. */
static const char *failed_operation(unsigned errors, unsigned position)
{
	if ((errors & LEG_ERROR_COPY) == 0)
		return (errors & LEG_ERROR_WRITE) != 0 ? "a write or flush to" : "a read from";
	if ((errors & LEG_ERROR_WRITE) != 0)
		return "a write and a copy on";
	return position == 0 ? "a copy from" : "a copy to";
}

struct leg_text leg_error_text(const struct leg_namer *namer, const struct external_leg_status *leg,
			       unsigned position)
{
	struct leg_text result;
	char place[64] = "";

	if ((leg->errors & LEG_ERROR_COPY) != 0)
		(void)snprintf(place, sizeof(place), " %s sector %" PRIu64,
			       leg->is_sector_exact ? "at" : "in the region that begins at", leg->sector);
	(void)snprintf(result.text, sizeof(result.text), "%s %.*s failed%s",
		       failed_operation(leg->errors, position), LEG_PATH_BYTES + 16,
		       leg_title(namer, leg, position).text, place);
	return result;
}

unsigned leg_find_error(const struct external_table_status *table, unsigned errors)
{
	unsigned position = 0;

	while (position < table->leg_count && (table->legs[position].errors & errors) == 0)
		position++;
	return position;
}

/* A table that has lost its state does not know for which legs the regions are not in sync. */
unsigned leg_find_complete(const struct external_log_status *log, const struct external_table_status *table)
{
	bool is_any_incomplete = false;

	for (unsigned position = 0; position < table->leg_count; position++)
		is_any_incomplete |= table->legs[position].is_incomplete;
	if (log->unsynced_regions > 0 && !is_any_incomplete)
		return 0;
	for (unsigned position = 1; position < table->leg_count; position++)
		if (!table->legs[position].is_incomplete &&
		    (table->legs[position].errors & LEG_ERROR_LOST) == 0)
			return position;
	return 0;
}
