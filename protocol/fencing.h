/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The proof that a node offers of its death, and who can obtain it (protocol/FENCING). */
#ifndef PROTOCOL_FENCING_H
#define PROTOCOL_FENCING_H

#include <stdint.h>

/* The values are bit numbers on the disks and in frames. */
enum fencing {
	FENCING_DLM,	 /* its DLM lock becomes free */
	FENCING_NONE,	 /* an administrator confirms it */
	FENCING_ASSUME,	 /* it leaves corosync's ring; for tests */
	FENCING_PROGRAM, /* the fence program succeeds */
};
#define FENCING_MODES 4

/*
 * The modes that a node may have. Empty: unknown, as for release 0.4. Other bits are modes of a later
 * release.
 */
typedef uint8_t fencing_set_t;

static inline fencing_set_t fencing_bit(enum fencing mode)
{
	return (fencing_set_t)(1u << mode);
}

/* The values of --fencing. */
extern const char *const FENCING_NAMES[FENCING_MODES];

/* One of those, or "unknown". */
const char *fencing_set_name(fencing_set_t modes);

/* How a node in mode `own` learns that one with these modes is dead. */
enum fencing fencing_proof(enum fencing own, fencing_set_t offered);

/* The same for a node that may be merely idle, and so must not be fenced. */
enum fencing fencing_idle_proof(enum fencing own, fencing_set_t offered);

#endif
