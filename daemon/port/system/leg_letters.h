/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Extracts the legs' letters from what the kernel prints about a mirror target. */
#ifndef DAEMON_PORT_SYSTEM_LEG_LETTERS_H
#define DAEMON_PORT_SYSTEM_LEG_LETTERS_H

#include "protocol/kernel/mirror_target.h"

/* Enough for the status or the measurement of a mirror with all legs, up to the last letter. */
#define MIRROR_LINE_BYTES 1024

/*
 * `line` is a status or a measurement. Returns 0, or -ESTALE unless it lists exactly the legs of `target`, in their order. After
 * an error the letters are empty.
 */
int leg_letters_parse(const char *line, const struct target_layout *target, struct leg_letters *ret_letters);

#endif
