/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides when an unreachable node is dead (protocol/FENCING). Its heartbeats show which proof it offers, and can overrule the
 * verdict of fencing.
 */
#ifndef DAEMON_CORE_MANAGED_METADATA_LIVENESS_H
#define DAEMON_CORE_MANAGED_METADATA_LIVENESS_H

#include "daemon/core/managed/condition.h"
#include "daemon/core/managed/metadata/context.h"
#include "daemon/core/managed/metadata/heartbeat.h"

/* It outlasts closing and reopening the disk. */
struct observed_disk {
	struct uuid disk;
	uint64_t since_ns;
	struct heartbeat_reading reading;
	uint32_t counts[SLOTS_MAX]; /* the low bits, by node ID - 1 */
};

struct liveness {
	struct observed_disk legs[LEGS];
	uint64_t advanced_ns[SLOTS_MAX];  /* when a read has last found a new heartbeat */
	node_set_t unreachable;		  /* at the last step */
	node_set_t confirmed;		  /* those whose header was read after they had become so */
	uint64_t lost_ns, headers_ticket; /* of the last such loss */
	uint64_t polled_ns;
};

/* In any phase, because each may have to wait until a node has acknowledged a leg change or is dead. */
void liveness_advance(const struct context *context);

/* This mirror waits for the death of that boot. */
bool liveness_awaits(const struct context *context, const struct fence_watch *watch);

/* Other nodes would test this one's DLM lock if they found its slot header before its heartbeats. */
bool liveness_awaits_own_mode(const struct context *context);

/* Replaces a condition that waits for an unreachable node, if fencing has answered or cannot. */
struct condition liveness_explain(const struct context *context, struct condition wait);

void liveness_check_waits(const struct context *context);

#endif
