/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Stand-ins for daemons of earlier releases, and for the disks that they have left. */
#ifndef TESTS_SCENARIOS_OLD_RELEASES_H
#define TESTS_SCENARIOS_OLD_RELEASES_H

#include "tests/scenarios/small_cluster.h"

/* As cluster_new(), but the mirror has format 1. */
struct small_cluster *cluster_of_format_1(bool clean);

/* Until its daemon is restarted, the node reports as one of release 0.7, and does nothing else. */
void node_is_too_old(struct small_cluster *cluster, node_id_t node);

/* Node 1 leads the mirror with release 0.7, and postpones the conversion. It does nothing else. */
void leader_keeps_format_1(struct small_cluster *cluster);

/* Its daemon exits after a deactivation. */
void that_leader_leaves(struct small_cluster *cluster);

/* The node's slot header is as a daemon without ballots writes it. */
void old_daemon_writes_header(struct small_cluster *cluster, node_id_t node, enum slot_state state);

/* A leader of release 0.2 writes the next superblock to these legs, which erases the heartbeat in that block. */
void old_leader_writes(struct small_cluster *cluster, struct superblock *label, leg_set_t legs);

#endif
