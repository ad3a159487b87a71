/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Buffers for reads of the superblock area. Most of it is blank, so they are reused, and only their used part is cleared. */
#ifndef TESTS_SIM_AREAS_H
#define TESTS_SIM_AREAS_H

#include "protocol/disk/superblock.h"

struct area {
	struct area *next;
	size_t used_bytes; /* the rest must stay zero */
	uint8_t *bytes;	   /* SUPERBLOCK_AREA_BYTES */
};

/* Puts a zeroed area at the head of the list, and returns its bytes. */
uint8_t *areas_add(struct area **list, size_t used_bytes);
void areas_release(struct area *list);

#endif
