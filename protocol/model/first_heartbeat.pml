/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A node's first heartbeats on a disk (../HEARTBEAT), while another program zeroes that disk at any moment.
 *
 * A write carries the superblock that its block had when it was read, and so can bring it back. Release 0.2 or mirrorlogctl may
 * have left one in either block of the node, or elsewhere. The node crashes, and `re-add` replaces the superblocks while it keeps
 * the heartbeat sectors.
 *
 * 1. A disk that was not zeroed is never rejected.
 * 2. No check passes after the disk was zeroed.
 *
 * rule NAMES_SUPERBLOCK  a first heartbeat that names the superblock beside it is a fault if the other block is blank
 * rule PLACEHOLDER       before such a heartbeat, a blank other block gets a placeholder
 * rule SAME_SUPERBLOCK   it is no fault once another superblock has replaced the one that it names
 */
#define FIRST	    1
#define SECOND	    2
#define HOLDS_PLACE 3
#define PREPARED    3 /* the superblock that `re-add` writes */

#define EVEN_IS_BLANK (superblock[0] == 0 && sector[0] == 0)

byte superblock[2], sector[2], named; /* on the disk; 0: none */
bool elsewhere;			      /* another node's block has a superblock */
bool zeroed, prepared;

bool writing;
byte block, new_superblock, new_sector, new_named;

inline begin_write(to, content)
{
	writing = true;
	block = to;
	new_superblock = superblock[to];
	new_sector = content;
	new_named = (content == FIRST && (!PLACEHOLDER || !EVEN_IS_BLANK) -> superblock[1] : 0)
}

#define IS_MISSING  (superblock[0] == 0 && superblock[1] == 0 && !elsewhere)
#define LONE_SECOND (sector[0] == SECOND && sector[1] == 0)
#define LONE_FIRST  (sector[1] == FIRST && named != 0 && (named == superblock[1] || !SAME_SUPERBLOCK) && EVEN_IS_BLANK)

active proctype node()
{
	if :: superblock[0] = 1 :: skip fi;
	if :: superblock[1] = 2 :: skip fi;
	if :: elsewhere = true :: !IS_MISSING fi;
end:	do
	:: d_step {
		!writing ->
		if
		:: IS_MISSING || LONE_SECOND || (NAMES_SUPERBLOCK && LONE_FIRST) -> assert(zeroed)
		:: else ->
			assert(!zeroed);
			if
			:: sector[1] == FIRST -> begin_write(0, SECOND)
			:: sector[1] != FIRST && PLACEHOLDER && superblock[1] != 0 && EVEN_IS_BLANK -> begin_write(0, HOLDS_PLACE)
			:: else -> begin_write(1, FIRST)
			fi
		fi
	}
	:: d_step {
		writing ->
		printf("disk: block %d gets sector %d and superblock %d\n", block, new_sector, new_superblock);
		superblock[block] = new_superblock;
		sector[block] = new_sector;
		named = (block == 1 -> new_named : named);
		writing = false
	}
	:: d_step { writing -> printf("node crashes\n"); writing = false }
	:: d_step {
		!zeroed ->
		printf("disk: zeroed\n");
		zeroed = true;
		elsewhere = false;
		superblock[0] = 0; superblock[1] = 0; sector[0] = 0; sector[1] = 0; named = 0
	}
	/* Only an intact disk is added again, after all I/O to it has ended. */
	:: d_step {
		!writing && !zeroed && !prepared ->
		printf("disk: re-add\n");
		prepared = true;
		elsewhere = false;
		superblock[0] = 0;
		superblock[1] = PREPARED
	}
	od
}
