/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * How a command that the status suggests names a leg. Normally it uses the leg's number. But with more than
 * two legs, a removal can give that number to another leg before the command is typed. The UUID of the disk
 * is then used: unlike a path, it is the same on all nodes, and is accepted when the disk is gone.
 */
#ifndef PROTOCOL_LEG_WORD_H
#define PROTOCOL_LEG_WORD_H

#include "protocol/disk/superblock.h"

/*
 * A leg's number or disk UUID, as an argument for a suggested command. It is returned by value, for use as in
 * printf("mirrorlogctl remove data %s", leg_word(...).text).
 */
struct leg_word {
	char text[UUID_TEXT_BYTES];
};

static inline struct leg_word leg_word(unsigned leg_count, unsigned number, const struct uuid *disk)
{
	struct leg_word word = {{(char)('0' + number)}};

	if (leg_count > LEGS_MIN && !uuid_is_zero(disk))
		uuid_format(disk, word.text);
	return word;
}

static inline struct leg_word superblock_leg_word(const struct superblock *superblock, unsigned leg)
{
	return leg_word(leg_set_count(superblock->listed), superblock_number_of(superblock, leg),
			&superblock->legs[leg].disk);
}

#endif
