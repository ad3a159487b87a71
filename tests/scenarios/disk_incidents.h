/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Steps and assertions that the scenario tests of protocol/HEARTBEAT share. */
#ifndef TESTS_UNIT_DISK_INCIDENTS_H
#define TESTS_UNIT_DISK_INCIDENTS_H

#include "protocol/disk/heartbeat.h"
#include "tests/scenarios/small_cluster.h"

#define INTERVAL_MS (UINT64_C(1000) * HEARTBEAT_INTERVAL_S)

extern const struct control_request ACTIVATION, DEGRADED_ACTIVATION, FORCED_ACTIVATION;

/* A mirror in sync, active on nodes 1 to `nodes`. Its last superblock was written several heartbeats ago. */
struct small_cluster *cluster_active_on(node_id_t nodes);

/* The node loses power and boots again. */
void node_crashes(struct small_cluster *cluster, node_id_t node);

/* As the commands of mirrorlogctl, on node 1. `replace` reuses the leg's device. */
void fail_leg(struct small_cluster *cluster, unsigned leg);
void re_add_leg(struct small_cluster *cluster, unsigned leg);
void replace_leg(struct small_cluster *cluster, unsigned leg);
void begin_replacement(struct small_cluster *cluster, unsigned leg); /* returns once the disk has joined */

struct heartbeats heartbeats_on_disk(struct small_cluster *cluster, unsigned leg);

/* Another host writes the node's next heartbeat. */
void twin_writes_heartbeat(struct small_cluster *cluster, unsigned leg, node_id_t node);

void assert_contains(const char *text, const char *words);
void assert_activation_refused(struct small_cluster *cluster, node_id_t node, const char *words);

/* The node has logged that it rejects the leg's disk, and the leg has failed. */
void assert_leg_rejected(struct small_cluster *cluster, node_id_t node, unsigned leg,
			 enum disk_fault_kind kind);
void assert_both_legs_in_sync(struct small_cluster *cluster);

#endif
