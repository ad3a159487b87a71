/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/metadata/phase.h"

#include "daemon/core/machine.h"

#define WITH(state) TO(INCARNATION_##state)

const struct phase_rules PHASES[] = {
    [PHASE_FINDING] = {.name = "looking for its disks",
		       .traits = TRAIT_ACTIVATING,
		       .incarnations = WITH(NONE),
		       .next = TO(PHASE_LOADING) | TO(PHASE_ABANDONING) | TO(PHASE_LEAVING) |
			       TO(PHASE_ENDED)},
    [PHASE_LOADING] = {.name = "reading this node's bitmaps",
		       .traits = TRAIT_ACTIVATING,
		       .incarnations = WITH(NONE),
		       .next = TO(PHASE_FINDING) | TO(PHASE_SETTLING) | TO(PHASE_STOPPED) |
			       TO(PHASE_SURVEYING) | TO(PHASE_HOLDING) | TO(PHASE_ABANDONING) |
			       TO(PHASE_LEAVING) | TO(PHASE_ENDED)},
    [PHASE_SETTLING] = {.name = "recording the regions to resync",
			.traits = TRAIT_ACTIVATING | TRAIT_LOADED,
			.incarnations = WITH(NONE),
			.next = TO(PHASE_STOPPED) | TO(PHASE_ENTERING) | TO(PHASE_LEAVING)},
    [PHASE_STOPPED] = {.name = "recording the regions to resync",
		       .traits = TRAIT_ACTIVATING | TRAIT_IN_USE | TRAIT_LOADED,
		       .incarnations = WITH(ENDED),
		       .next = TO(PHASE_ENTERING) | TO(PHASE_REMOVING)},
    [PHASE_ENTERING] = {.name = "announcing the activation to the other nodes",
			.traits = TRAIT_ACTIVATING | TRAIT_IN_USE | TRAIT_LOADED,
			.incarnations = WITH(NEW),
			.next = TO(PHASE_STOPPED) | TO(PHASE_SURVEYING) | TO(PHASE_REMOVING)},
    [PHASE_SURVEYING] = {.name = "reading the other nodes' bitmaps",
			 .traits = TRAIT_ACTIVATING | TRAIT_IN_USE | TRAIT_LOADED,
			 .incarnations = WITH(NEW) | WITH(CONTINUED),
			 .next = TO(PHASE_ACTIVE) | TO(PHASE_ENTERING) | TO(PHASE_HOLDING) |
				 TO(PHASE_STOPPED) | TO(PHASE_REMOVING)},
    [PHASE_ACTIVE] = {.name = "active",
		      .traits = TRAIT_IN_USE | TRAIT_LOADED | TRAIT_JOINED | TRAIT_CLEARING_MARKS,
		      .incarnations = WITH(VOTING),
		      .next = TO(PHASE_HOLDING) | TO(PHASE_REMOVING)},
    [PHASE_HOLDING] = {.name = "suspending I/O to reactivate the mirror",
		       .traits = TRAIT_IN_USE | TRAIT_LOADED | TRAIT_JOINED | TRAIT_ENDING_WRITES,
		       .incarnations = WITH(ENDED),
		       .next = TO(PHASE_STOPPED) | TO(PHASE_REMOVING)},
    [PHASE_ABANDONING] = {.name = "removing its devices",
			  .traits = TRAIT_DEACTIVATING,
			  .incarnations = WITH(NONE),
			  .next = TO(PHASE_FINDING) | TO(PHASE_LOADING) | TO(PHASE_LEAVING)},
    [PHASE_REMOVING] = {.name = "removing its devices",
			.traits = TRAIT_DEACTIVATING | TRAIT_IN_USE | TRAIT_LOADED | TRAIT_JOINED |
				  TRAIT_ENDING_WRITES,
			.incarnations = WITH(VOTING) | WITH(ENDED),
			.next = TO(PHASE_DROPPING) | TO(PHASE_ACTIVE) | TO(PHASE_HOLDING)},
    [PHASE_DROPPING] = {.name = "clearing its write-intent bitmap",
			.traits = TRAIT_DEACTIVATING | TRAIT_IN_USE | TRAIT_LOADED | TRAIT_JOINED |
				  TRAIT_CLEARING_MARKS | TRAIT_PAST_REMOVAL,
			.incarnations = WITH(VOTING) | WITH(ENDED),
			.next = TO(PHASE_LEAVING)},
    [PHASE_LEAVING] = {.name = "announcing the deactivation to the other nodes",
		       .traits = TRAIT_DEACTIVATING | TRAIT_IN_USE | TRAIT_LOADED | TRAIT_JOINED |
				 TRAIT_PAST_REMOVAL,
		       .incarnations = WITH(NONE) | WITH(ENDED) | WITH(RELEASED),
		       .next = TO(PHASE_FINISHING) | TO(PHASE_DROPPING)},
    [PHASE_FINISHING] = {.name = "writing its last heartbeats",
			 .traits = TRAIT_DEACTIVATING | TRAIT_LOADED | TRAIT_JOINED | TRAIT_PAST_REMOVAL,
			 .incarnations = WITH(NONE) | WITH(ENDED) | WITH(RELEASED),
			 .next = TO(PHASE_ENDED)},
    [PHASE_ENDED] = {.name = "inactive",
		     .traits = TRAIT_DEACTIVATING | TRAIT_LOADED | TRAIT_JOINED | TRAIT_PAST_REMOVAL,
		     .incarnations = WITH(NONE) | WITH(ENDED) | WITH(RELEASED),
		     .next = 0},
};
