/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The options that a daemon broadcasts because they concern other nodes. Only the status uses them. The
 * fencing mode is broadcast separately, with the feature flags.
 */
#ifndef PROTOCOL_RECORD_OPTIONS_H
#define PROTOCOL_RECORD_OPTIONS_H

#include <stdint.h>

#include "protocol/node_set.h"

struct record_options {
	uint32_t fence_timeout_s, hang_timeout_s; /* --fence-timeout and --hang-timeout; 0: never */
	uint32_t fence_delay_ms;
	char fence_program[UINT8_MAX + 1];
	node_set_t listed; /* the nodes in corosync's node list; all nodes while that list is not known */
};

#endif
