/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The identity of a leg or log device of an external table: a hash of a name that is the same on all nodes, and of the offset
 * at which the table uses the device. Log devices and frames store it (protocol/FORMATS).
 */
#ifndef PROTOCOL_DEVICE_IDENTITY_H
#define PROTOCOL_DEVICE_IDENTITY_H

#include "common/bytes.h"
#include "protocol/kernel/mirror_target.h"

/* 0: the device has no such name. The two lowest bits are the kind. */
typedef uint64_t device_identity_t;

enum identity_kind {
	IDENTITY_NONE,
	IDENTITY_WWID, /* an NAA or EUI identifier, also of a multipath map or with a partition number */
	IDENTITY_VOLUME, /* the second half of an LVM volume's UUID, which stays when the volume changes its group */
};

/* The identities of one table's devices. */
struct table_identities {
	device_identity_t legs[TARGET_LEGS_MAX], log;
};

/* `name` must have one spelling for all the ways in which a node can see the device. */
device_identity_t device_identity(enum identity_kind kind, const char *name, uint64_t offset_sectors);

/* True if the two devices are known to be the same if their identities are equal, and different otherwise. */
static inline bool identities_are_comparable(device_identity_t a, device_identity_t b)
{
	return a != 0 && (a & 3) == (b & 3);
}

void table_identities_write(struct bytes_writer *writer, const struct table_identities *identities);
void table_identities_read(struct bytes_reader *reader, struct table_identities *ret_identities);

#endif
