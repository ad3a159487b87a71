/* SPDX-License-Identifier: GPL-2.0-or-later */
/* How the daemon's status and mirrorlogctl describe a leg change that is proposed in a superblock. */
#ifndef PROTOCOL_PROPOSAL_TEXT_H
#define PROTOCOL_PROPOSAL_TEXT_H

#include <stdio.h>

#include "protocol/disk/superblock.h"

#define PROPOSAL_TEXT_BYTES 96

/* Describes the proposed leg change, as in "leg 1 goes out" or "leg 1 is removed, leg 2 goes out". */
static inline const char *proposal_text(const struct superblock *superblock,
					char ret_text[PROPOSAL_TEXT_BYTES])
{
	const struct leg_change *proposal = &superblock->proposal;
	int used = snprintf(ret_text, PROPOSAL_TEXT_BYTES, "leg %u %s",
			    superblock_number_of(superblock, proposal->leg), leg_change_text(proposal));

	for (unsigned leg = 0; leg < LEGS; leg++)
		if (leg_set_has(proposal->others, leg))
			used += snprintf(ret_text + used, PROPOSAL_TEXT_BYTES - (size_t)used, ", leg %u %s",
					 superblock_number_of(superblock, leg), leg_change_name(LEG_OUT));
	return ret_text;
}

#endif
