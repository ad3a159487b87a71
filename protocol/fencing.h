/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The fencing modes, which say how the other nodes learn that a node is dead (protocol/FENCING). */
#ifndef PROTOCOL_FENCING_H
#define PROTOCOL_FENCING_H

#include <stdint.h>

/* How a node is known to be dead. The values are bit numbers on the disks and in CPG messages. */
enum fencing {
	FENCING_DLM,	 /* the node's DLM lock becomes free */
	FENCING_NONE,	 /* an administrator confirms the death */
	FENCING_ASSUME,	 /* the node leaves corosync's membership; only for tests */
	FENCING_PROGRAM, /* the fence program succeeds */
};
#define FENCING_MODES 4

/*
 * The fencing modes that a node may have, with one bit for each enum fencing. The set is empty if the mode is
 * unknown, as for release 0.4. Other bits are modes of a later release.
 */
typedef uint8_t fencing_set_t;

static inline fencing_set_t fencing_bit(enum fencing mode)
{
	return (fencing_set_t)(1u << mode);
}

static inline fencing_set_t fencing_others(enum fencing own, fencing_set_t modes)
{
	return modes & (fencing_set_t)~fencing_bit(own);
}

#define FENCING_MODE_HELP "give all nodes the same --fencing, as under \"Changing the mode\" in mirrorlogd(8)"

/* The values of --fencing. */
extern const char *const FENCING_NAMES[FENCING_MODES];

/* Returns the --fencing value for a set with exactly one known mode, and otherwise "unknown". */
const char *fencing_set_name(fencing_set_t modes);

/*
 * Returns how a node in mode `own` can learn that a node with `modes` is idle. That node may merely have no
 * mirror, so the fence program must not kill it. If the modes differ, only an administrator can tell.
 */
enum fencing fencing_idle_proof(enum fencing own, fencing_set_t modes);

#endif
