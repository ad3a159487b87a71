/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/metadata/context.h"

#include <stdarg.h>
#include <stdio.h>
#include <syslog.h>

/*
 * A window, the run of regions that is resynced at a time, covers at most 1/WINDOWS_MIN of the mirror, so
 * that a write seldom meets it. A write that waits for the window delays all other writes of its node (hazard
 * R10).
 */
#define WINDOWS_MIN 256

#define LOG_LINE_BYTES 1024

void context_identify(struct context *context, const struct uuid *id)
{
	const struct mirror_reports *previous = context->reports;

	/*
	 * Take a reference to the nodes' reports for the new UUID before dropping the old reference, so that
	 * the reports survive if the UUID is unchanged.
	 */
	context->reports = replica_mirror(&context->host->replica, id);
	peers_set_reports(context->peers, context->reports);
	if (previous != NULL)
		replica_mirror_end(previous);
	context->id = *id;
	uuid_format(id, context->id_text);
}

void log_mirror(const struct context *context, int priority, const char *format, ...)
{
	char text[LOG_LINE_BYTES];
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(text, sizeof(text), format, arguments);
	va_end(arguments);
	effect_log(&context->host->effects, priority, "%s: %s", context->name, text);
}

void context_move(const struct context *context, struct machine *machine, const char *title, unsigned next)
{
	if (machine->now == next)
		return;
	machine_move(machine, next);
	log_mirror(context, LOG_DEBUG, "%s -> %s", title, machine_name(machine));
}

bool context_devices_are_known(const struct context *context)
{
	return context->devices.now == DEVICES_LIVE || context->devices.now == DEVICES_SUSPENDED ||
	       context->devices.now == DEVICES_REMOVED;
}

bool context_devices_are_halted(const struct context *context)
{
	return context->devices.now == DEVICES_SUSPENDED || context->devices.now == DEVICES_FROZEN;
}

uint64_t context_newest_epoch(const struct context *context)
{
	uint64_t newest = context->superblock.generation;

	if (context->discarded == 0 || context->reports->generation > context->discarded)
		return context->reports->generation;
	NODE_FOREACH (node, replica_running(context->reports))
		if (context_report(context, node)->record.generation > newest)
			newest = context_report(context, node)->record.generation;
	return generation_decided(newest);
}

bool context_superblock_is_old(const struct context *context)
{
	uint64_t own = context->superblock.generation;

	if (context_newest_epoch(context) <= own || context_needs_upgrade(context))
		return context_needs_upgrade(context);
	NODE_FOREACH (node, context->reports->users)
		if (generation_decided(context_report(context, node)->record.generation) > own)
			return true;
	return !context_participates(context);
}

bool context_legs_are_in_sync(const struct context *context)
{
	return superblock_in_sync(&context->superblock) == context->superblock.listed;
}

uint64_t context_regions(const struct context *context)
{
	return superblock_regions(&context->superblock);
}

uint32_t context_window_regions(const struct context *context)
{
	uint64_t regions = context->host->config.window_bytes / context->superblock.region_bytes;

	if (regions > context_regions(context) / WINDOWS_MIN)
		regions = context_regions(context) / WINDOWS_MIN;
	/*
	 * Limit the regions that are resynced together, so that their write-intent bits lie in at most two
	 * blocks of the bitmap.
	 */
	if (regions > (uint64_t)REGIONS_IN_BLOCK)
		regions = (uint64_t)REGIONS_IN_BLOCK;
	return regions == 0 ? 1 : (uint32_t)regions;
}

struct byte_range window_on_disk(const struct context *context, struct window window)
{
	const struct superblock *superblock = &context->superblock;
	uint64_t first = (uint64_t)window.first * superblock->region_bytes;
	uint64_t end = window_limit(window) * superblock->region_bytes;

	return (struct byte_range){superblock->data_offset_bytes + first,
				   superblock->data_offset_bytes +
				       (end < superblock->size_bytes ? end : superblock->size_bytes)};
}

struct region_set window_regions(struct window window)
{
	struct region_set regions = REGION_SET_EMPTY;

	region_set_add_range(&regions, window.first, window_limit(window));
	return regions;
}

bool window_meets(struct window window, const struct region_set *set)
{
	region_t region;

	return window.count > 0 && region_set_next(set, window.first, &region) &&
	       window_contains(window, region);
}
