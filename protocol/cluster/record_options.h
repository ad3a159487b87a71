/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The options of a daemon that concern other nodes. Only the status uses them. FEATURES has the fencing mode.
 */
#ifndef PROTOCOL_RECORD_OPTIONS_H
#define PROTOCOL_RECORD_OPTIONS_H

#include <stdint.h>

#include "protocol/node_set.h"

struct record_options {
	uint32_t fence_timeout_s, hang_timeout_s; /* 0: never */
	uint32_t fence_delay_ms;
	char fence_program[UINT8_MAX + 1];
	node_set_t listed; /* in corosync's node list; all while that is not known */
};

#endif
