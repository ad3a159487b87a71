/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Decides whether a mirror serves I/O. The daemon ends an outage by this rule, and `check` reports by it. */
#ifndef PROTOCOL_LOCAL_USABLE_H
#define PROTOCOL_LOCAL_USABLE_H

#include <string.h>

/*
 * `state` is the state of either kind of mirror, as the status names it (protocol/JSON). `lacks_writer` is true
 * on a standby node of a managed mirror if no other node has the mirror's device.
 */
static inline bool mirror_state_is_usable(const char *state, bool lacks_writer)
{
	return strcmp(state, "failed") != 0 && strcmp(state, "joining") != 0 &&
	       strcmp(state, "suspended") != 0 && !lacks_writer;
}

#endif
