/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Steps and assertions for mirrors with more than two legs. A leg is named by its index; the commands get its number. */
#ifndef TESTS_SCENARIOS_MORE_LEGS_H
#define TESTS_SCENARIOS_MORE_LEGS_H

#include "tests/scenarios/disk_incidents.h"

/* That many legs in sync, active on all three nodes, with superblocks of version 2. */
struct small_cluster *cluster_with_legs(unsigned legs);

/* The superblock with the highest generation on any disk. */
struct superblock newest_label(struct small_cluster *cluster);

/* As mirrorlogctl: `fail` or `re-add`; `remove`; and `add` or `replace` after they have prepared the disk for `leg`. */
struct control_request change_of(struct small_cluster *cluster, unsigned leg, enum leg_state state);
struct control_request removal_of(struct small_cluster *cluster, unsigned leg);
struct control_request addition_of(struct small_cluster *cluster, unsigned leg);
struct control_request replacement_of(struct small_cluster *cluster, unsigned old_leg, unsigned new_leg);

/* As `set-source`. */
struct control_request choice_of(struct small_cluster *cluster, unsigned leg);

/* As `set`, on node 1. */
void set_setting(struct small_cluster *cluster, unsigned setting, uint32_t value);

/* The other nodes have learnt of it on return. */
void succeeds(struct small_cluster *cluster, node_id_t node, struct control_request wanted);

/* For all nodes. */
void only_these_disks_work(struct small_cluster *cluster, leg_set_t legs);

/* The open proposal fails exactly these legs. */
void assert_failure_proposed(struct small_cluster *cluster, leg_set_t legs);

/* These disks fail for node 1, which proposes their failure. No node can vote until votes_resume(), because flushes wait. */
void failure_awaits_votes(struct small_cluster *cluster, leg_set_t legs);
void votes_resume(struct small_cluster *cluster);

/* The node writes that byte to the legs that its tables write to. */
void writes_byte(struct small_cluster *cluster, node_id_t node, region_t region, uint8_t byte);

/* One letter for each index up to the last listed one: g for good, b for building, o for out, - if it is not listed. */
void assert_legs(struct small_cluster *cluster, const char *letters);
void await_legs(struct small_cluster *cluster, const char *letters); /* for a minute at most */

void assert_byte_on(struct small_cluster *cluster, leg_set_t legs, region_t region, uint8_t byte);
uint64_t regions_copied_to(const struct small_cluster *cluster, unsigned leg); /* since the cluster began */

#endif
