/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Which fencing levels Pacemaker's fencer uses for a node. The levels with the same target (a name, a pattern
 * or an attribute) form one sequence, and the fencer never combines two sequences. It prefers the one whose
 * target is the node's exact name, and otherwise takes any one that matches.
 */
#ifndef DAEMON_CTL_SETUP_FENCE_LEVELS_H
#define DAEMON_CTL_SETUP_FENCE_LEVELS_H

#include "daemon/ctl/setup/xml.h"

/* True if the level belongs to a sequence that the fencer may use for the node. */
bool fence_level_applies(xmlNode *cib, xmlNode *level, const char *node);

/* True if several sequences apply to the node, so that the fencer's choice cannot be predicted. */
bool fence_levels_are_ambiguous(xmlNode *cib, const char *node);

#define FOR_FENCE_LEVELS(each, cib, node)                                                                    \
	FOR_ELEMENTS (each, cib, "fencing-level")                                                            \
		if (fence_level_applies(cib, each, node))

#endif
