/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Composes a line of the trace. What does not fit is cut off. */
#ifndef DAEMON_TRACE_LINE_H
#define DAEMON_TRACE_LINE_H

#include "daemon/core/managed/outline.h"

/* Begins as zeroes. */
struct line {
	char text[400];
};

void line_add(struct line *line, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* How a line begins. A mirror that this node does not use goes by its UUID. */
void line_add_mirror(struct line *line, const struct core *core, const struct uuid *id);
void line_add_external(struct line *line, const char *uuid);

/* `label` and a list like " 3 7-9", of which a long one is abridged. These two add nothing if there is no region. */
void line_add_regions(struct line *line, const char *label, const struct region_set *regions);
void line_add_window(struct line *line, const char *label, struct window window);

void line_add_nodes(struct line *line, const char *label, node_set_t nodes);

/* "leg 1", "legs 0 1"; "leg 1 goes out". */
void line_add_legs(struct line *line, const struct outline *mirror, leg_set_t legs);
void line_add_change(struct line *line, const struct outline *mirror, const struct leg_change *change);

void line_add_generation(struct line *line, uint64_t generation);

#endif
