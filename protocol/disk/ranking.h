/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The order of a mirror's legs from best to worst. The daemon and mirrorlogctl use it wherever they choose a leg for its data.
 *
 * It is decided by the first of these that differs: the odd bytes, the unreadable bytes, past read errors (all in flaws.h), the
 * site, being the source, and the index. For a single block, ask flaws_at() first.
 */
#ifndef PROTOCOL_RANKING_H
#define PROTOCOL_RANKING_H

#include "protocol/disk/superblock.h"

#define RANKING_ANY_SITE 0

/* The best of `legs`, or LEGS if there is none. A leg at the site of one of the nodes `near`, bit (node ID - 1), is preferred. */
unsigned ranking_best(const struct superblock *superblock, leg_set_t legs, uint32_t near);

/* By its odd and unreadable bytes alone. */
bool ranking_has_worse_data(const struct superblock *superblock, unsigned leg, unsigned other);

/* One of these legs is in sync, and may have a block that is known to be flawed on all other legs in sync. */
bool ranking_are_needed(const struct superblock *superblock, leg_set_t leaving);

/* The same for the disk of a leg in any state. One that has failed, or is being re-added, still has its older blocks. */
bool ranking_disk_is_needed(const struct superblock *superblock, unsigned leg);

/* The legs in sync are known to differ, and no flaw explains that. So the source may have the only good copy of a block. */
bool ranking_source_is_irreplaceable(const struct superblock *superblock);

/* The replaced legs that the daemons remove: those that have failed, and those whose replacement is in sync, unless they are needed. */
leg_set_t ranking_due_for_removal(const struct superblock *superblock);

#endif
