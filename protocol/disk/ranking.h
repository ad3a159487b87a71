/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The order of a mirror's legs from best to worst. The daemon and mirrorlogctl use it wherever they choose a
 * leg for its data.
 *
 * The first of these criteria that differs decides: fewer bytes that differ from the majority, fewer
 * unreadable bytes, no past read errors (all in flaws.h), being at the preferred site, being the source, and
 * the lower index. To choose a leg for a single block, ask flaws_at() first.
 */
#ifndef PROTOCOL_RANKING_H
#define PROTOCOL_RANKING_H

#include "protocol/disk/superblock.h"

#define RANKING_ANY_SITE 0

/*
 * Returns the best of `legs`, or LEGS if the set is empty. Among legs with equally good data, it prefers one
 * at the site of a node in `near`, which has bit (node ID - 1) for each node.
 */
unsigned ranking_best(const struct superblock *superblock, leg_set_t legs, uint32_t near);

/*
 * True if `leg` has more bytes that differ from the majority than `other`, or as many and more unreadable
 * bytes.
 */
bool ranking_has_worse_data(const struct superblock *superblock, unsigned leg, unsigned other);

/*
 * True if the mirror could lose data without the legs `leaving`: one of them is in sync, and may have a good
 * copy of a block that is known to be bad on all other legs in sync.
 */
bool ranking_are_needed(const struct superblock *superblock, leg_set_t leaving);

/*
 * True if the leg's disk may have a good copy of a block that is known to be bad on all other legs in sync.
 * The leg may be in any state, because a disk that has failed, or is being re-added, still has its older
 * blocks.
 */
bool ranking_disk_is_needed(const struct superblock *superblock, unsigned leg);

/*
 * True if the legs in sync are known to differ, and no recorded bad block explains that. The source may then
 * have the only good copy of a block.
 */
bool ranking_source_is_irreplaceable(const struct superblock *superblock);

/*
 * Returns the legs that have a replacement and that the daemons should now remove. While the replacement is
 * rebuilding, that applies to a failed leg. Once it is in sync, it applies to any leg that does not have the
 * only good copy of a block.
 */
leg_set_t ranking_due_for_removal(const struct superblock *superblock);

#endif
