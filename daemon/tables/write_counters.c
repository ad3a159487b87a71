/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/tables/write_counters.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/port/system/kernel_defects.h"
#include "daemon/tables/device.h"

#define SECTOR_BYTES 512

/* A line is "START+LENGTH", then the counters of /proc/diskstats: four for reads, and then the completed writes. */
#define NUMBERS 7

void write_counters_create(const char *name, const struct table_plan *plan)
{
	uint64_t regions = (plan->size_bytes + plan->region_bytes - 1) / plan->region_bytes;
	uint64_t area_regions = (regions + ROUTE_AREAS_MAX - 1) / ROUTE_AREAS_MAX;
	char message[64];

	if (kernel_defect_warning(DEFECT_SPLIT_STATISTICS) != NULL)
		return;
	(void)snprintf(message, sizeof(message), "@stats_create - %" PRIu64 " mirrorlogd",
		       area_regions * (plan->region_bytes / SECTOR_BYTES));
	(void)device_message(name, message, NULL);
}

/* They are the first statistics of a new device, and so have the number 0. */
void write_counters_take(const char *name, const struct table_plan *plan, struct route_runs *written)
{
	uint64_t region_sectors = plan->region_bytes / SECTOR_BYTES;
	char *text = NULL, *rest;

	(void)device_message(name, "@stats_print_clear 0", &text);
	for (char *line = text == NULL ? NULL : strtok_r(text, "\n", &rest); line != NULL;
	     line = strtok_r(NULL, "\n", &rest)) {
		uint64_t numbers[NUMBERS];

		for (unsigned i = 0; i < NUMBERS; i++)
			numbers[i] = strtoull(line, &line, 10);
		if (numbers[NUMBERS - 1] > 0)
			route_runs_append(written,
					  (struct window){(region_t)(numbers[0] / region_sectors),
							  (uint32_t)((numbers[1] + region_sectors - 1) /
								     region_sectors)});
	}
	free(text);
}

void write_counters_delete(const char *name)
{
	if (kernel_defect_warning(DEFECT_SPLIT_STATISTICS) == NULL)
		(void)device_message(name, "@stats_delete 0", NULL);
}
