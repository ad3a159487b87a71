/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Check 16: a forced ballot stores its accept record only while `activate --degraded` runs on that node. */
#include <string.h>

#include "tests/sim/sim.h"

static bool has_consent(const struct sim_node *node, unsigned mirror)
{
	for (const struct sim_command *command = node->commands; command < node->commands + SIM_COMMANDS;
	     command++)
		if (command->token != 0 && command->mirror == mirror && command->degraded &&
		    !command->has_ended)
			return true;
	return false;
}

/* The record is written after the next heartbeat read, so only the log shows when it was stored. */
void consent_note_log(struct sim *sim, unsigned node, const char *text)
{
	for (unsigned mirror = 0; mirror < sim->mirror_count; mirror++) {
		const char *name = sim->mirrors[mirror].name;

		if (strncmp(text, name, strlen(name)) == 0 &&
		    strcmp(text + strlen(name), ": ballot -> accepting") == 0)
			sim->mirrors[mirror].accepts[sim->nodes[node].node_id].had_consent =
			    has_consent(&sim->nodes[node], mirror);
	}
}

/* Later writes repeat the record. A safe start needs no consent, and check 3 allows it no loss. */
void consent_write_begins(struct sim *sim, unsigned node, unsigned mirror, const uint8_t block[BLOCK_BYTES])
{
	struct last_accept *last = &sim->mirrors[mirror].accepts[sim->nodes[node].node_id];
	struct accept_record accepted;
	struct superblock proposal;

	if (!accept_decode(block, &accepted) || accepted.ballot <= last->forced_ballot ||
	    !generation_round_is_forced(generation_round(accepted.ballot)))
		return;
	last->forced_ballot = accepted.ballot;
	if (!last->had_consent && (superblock_decode_block(block, &proposal) != SUPERBLOCK_GOOD ||
				   proposal.upkeep.settings.values[SETTING_START_AFTER] == 0))
		sim_fail(sim, 16, "%s: node %u gives up a disk, although no `activate --degraded` runs there",
			 sim->mirrors[mirror].name, node);
}
