/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Flushes of the disks' write caches. */
#ifndef DAEMON_CORE_MIRROR_METADATA_FLUSH_H
#define DAEMON_CORE_MIRROR_METADATA_FLUSH_H

#include "daemon/core/managed/metadata/disks.h"

struct flush {
	uint32_t pending; /* one bit for each purpose */
};

/* Flush every leg that is not out. At most one flush for each purpose is in flight. */
void flush_begin(const struct context *context, enum purpose purpose);

/* The same for one leg, whose disk must be open. */
void flush_begin_leg(const struct context *context, enum purpose purpose, unsigned leg);

/* Records the failures. Returns true if there was none. */
bool flush_ended(const struct context *context, enum purpose purpose, const int errors[LEGS]);

bool flush_is_pending(const struct context *context, enum purpose purpose);

/*
 * A disk reports a lost cache only once, perhaps to a flush that has not completed yet. So no bit is cleared while any flush is
 * pending, even after another one has succeeded.
 */
bool flush_any_is_pending(const struct context *context);

#endif
