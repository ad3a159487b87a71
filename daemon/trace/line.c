/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/trace/line.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "protocol/disk/generation.h"

#define RUNS_MAX 8

void line_add(struct line *line, const char *format, ...)
{
	size_t used = strlen(line->text);
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(line->text + used, sizeof(line->text) - used, format, arguments);
	va_end(arguments);
}

void line_add_mirror(struct line *line, const struct core *core, const struct uuid *id)
{
	const char *name = outline_by_id(core, id).name;
	char text[UUID_TEXT_BYTES];

	uuid_format(id, text);
	line_add(line, "%s: ", name != NULL ? name : text);
}

void line_add_external(struct line *line, const char *uuid)
{
	line_add(line, "external log %s: ", uuid);
}

static void add_run(struct line *line, const char *label, uint64_t first, uint64_t end)
{
	line_add(line, "%s %" PRIu64, label, first);
	if (end - first > 1)
		line_add(line, "-%" PRIu64, end - 1);
}

void line_add_regions(struct line *line, const char *label, const struct region_set *regions)
{
	uint64_t first = 0, end = 0;

	for (unsigned runs = 0; region_set_next_run(regions, end, &first, &end); runs++) {
		if (runs == RUNS_MAX) {
			line_add(line, " ... (%" PRIu64 " in all)", region_set_count(regions));
			return;
		}
		add_run(line, runs == 0 ? label : "", first, end);
	}
}

void line_add_window(struct line *line, const char *label, struct window window)
{
	if (window.count > 0)
		add_run(line, label, window.first, (uint64_t)window.first + window.count);
}

void line_add_nodes(struct line *line, const char *label, node_set_t nodes)
{
	line_add(line, "%s%s", label, nodes == 0 ? " none" : "");
	NODE_FOREACH (node, nodes)
		line_add(line, " %u", node);
}

void line_add_legs(struct line *line, const struct outline *mirror, leg_set_t legs)
{
	line_add(line, "%s", leg_set_count(legs) == 1 ? "leg" : "legs");
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (leg_set_has(legs, leg))
			line_add(line, " %u", mirror->leg_numbers[leg]);
}

void line_add_change(struct line *line, const struct outline *mirror, const struct leg_change *change)
{
	line_add_legs(line, mirror, leg_bit(change->leg));
	line_add(line, " %s", leg_change_text(change));
	if (change->others != 0) {
		line_add(line, " with ");
		line_add_legs(line, mirror, change->others);
	}
}

void line_add_generation(struct line *line, uint64_t generation)
{
	line_add(line, "epoch %" PRIu64, generation_epoch(generation));
	if (generation_round(generation) != 0)
		line_add(line, " round %" PRIu64, generation_round(generation));
}
