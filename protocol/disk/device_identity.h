/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The identity of a leg or log device of an external table: a hash of a name that is the same on all nodes,
 * and of the offset at which the table uses the device. Identities are stored on log devices and sent in CPG
 * messages (protocol/FORMATS).
 */
#ifndef PROTOCOL_DEVICE_IDENTITY_H
#define PROTOCOL_DEVICE_IDENTITY_H

#include "common/bytes.h"
#include "protocol/kernel/mirror_target.h"

/*
 * The hash of a device's WWID or LVM UUID, or 0 if it has neither. The two lowest bits are an enum
 * identity_kind.
 */
typedef uint64_t device_identity_t;

enum identity_kind {
	IDENTITY_NONE,
	/* An NAA or EUI identifier of a disk or multipath map, with the partition number if there is one. */
	IDENTITY_WWID,
	/* The second half of an LVM volume's UUID, which stays when the volume changes its group. */
	IDENTITY_VOLUME,
};

/* The identities of one table's devices. */
struct table_identities {
	device_identity_t legs[TARGET_LEGS_MAX], log;
};

/*
 * Returns the hash that identifies a device on all nodes. `name` is its WWID or LVM UUID, and must have one
 * spelling for all the ways in which a node can see the device.
 */
device_identity_t device_identity(enum identity_kind kind, const char *name, uint64_t offset_sectors);

/*
 * True if comparing the two identities tells whether the devices are the same. Both must exist, and be of one
 * kind (WWID or LVM UUID).
 */
static inline bool identities_are_comparable(device_identity_t a, device_identity_t b)
{
	return a != 0 && (a & 3) == (b & 3);
}

void table_identities_write(struct bytes_writer *writer, const struct table_identities *identities);
void table_identities_read(struct bytes_reader *reader, struct table_identities *ret_identities);

#endif
