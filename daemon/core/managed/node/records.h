/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The records that this node keeps on its local disk, one for each mirror that it knows, even an inactive
 * one. Such a node record has the last epoch and the disks that the node has used, and so shows whether a
 * start without a disk would lose data. Each change is stored and broadcast in the background
 * (protocol/RECORDS).
 */
#ifndef DAEMON_CORE_MANAGED_NODE_RECORDS_H
#define DAEMON_CORE_MANAGED_NODE_RECORDS_H

#include "daemon/core/managed/node/host.h"
#include "protocol/namesake.h"

void records_fini(struct host *host);

/*
 * Loads the record of a mirror that an earlier daemon has stored on the local disk. Returns false if it is
 * damaged, or belongs to another node or machine.
 */
bool records_load(struct host *host, const uint8_t sector[SECTOR_BYTES], const struct last_names *names);

/*
 * Returns this node's record of the mirror, and adds an empty one if there is none. The record lives as long
 * as `host`.
 */
struct own_record *records_open(struct host *host, const struct uuid *mirror);
const struct node_record *records_read(const struct own_record *own);
struct node_record *records_change(struct host *host, struct own_record *own);

/*
 * Returns the record of the mirror that `node` has, which is this node or another one in the CPG group; NULL
 * if it has none.
 */
const struct node_record *records_of(const struct host *host, node_id_t node, const struct uuid *mirror);

/* --- the horizon: the latest epoch that a node has heard of, with the disks in sync --- */

/*
 * Returns the record's horizon: the latest epoch that its node has heard of, and the disks in sync in that
 * epoch. A record of release 0.5 has no horizon, so its own epoch and disks are used instead.
 */
struct horizon records_horizon(const struct node_record *record);

/*
 * True if `node` has just given its record of a mirror a new stamp, a number that changes only while the node
 * is using that mirror. Call this before the delivered record replaces the previous one in `host->replica`.
 */
bool records_is_renewal(const struct host *host, node_id_t node, const struct node_record *record);

/*
 * Merges what another node's record says about the mirror's latest epoch and its disks in sync into this
 * node's record, so that this knowledge survives if the other node is removed from the cluster.
 */
void records_learn(struct host *host, const struct node_record *other, bool is_renewal);

/* Records that the mirror is being destroyed or released. Returns true once that is stored. */
bool records_end(struct host *host, const struct uuid *mirror);

/* --- names --- */

/*
 * Records that this node uses the mirror of `own` under `name`, and takes that name from all other records.
 * `disks` is the hash of the WWIDs of the disks whose legs have not failed.
 */
void records_take_name(struct host *host, struct own_record *own, const char *name, uint32_t disks);

/*
 * Returns the record of the mirror that has `name` on this node; NULL if there is none, or if that mirror was
 * destroyed or released.
 */
const struct node_record *records_named(const struct host *host, const char *name);

/*
 * records_name_disk() notes the path and WWID of a leg's disk, which are stored with the next change of the
 * record. records_disk_name() returns them as a text, which is empty if this node has not used that disk.
 */
void records_name_disk(struct own_record *own, unsigned leg, struct last_name name);
const char *records_disk_name(const struct host *host, const struct uuid *mirror, const struct uuid *disk);

/*
 * Call this when a search by name has found a mirror. Returns this node's record of a different mirror that
 * may still own that name; NULL if there is none.
 */
const struct node_record *records_conflict(const struct host *host, const struct namesake *found);

/* --- storing --- */

bool records_is_stored(const struct own_record *own);

/*
 * Returns the time from which the record counts as unwritable, because its write to the local disk has failed
 * or hangs; NEVER_NS while the record is stored.
 */
uint64_t records_unwritable_ns(const struct own_record *own);
bool records_any_is_unwritable(const struct host *host, uint64_t now_ns);

/*
 * Starts to store the records that have changed. Call it after each event. Returns the time by which it must
 * be called again.
 */
uint64_t records_advance(struct host *host);

/* Handles EVENT_STORED. Returns the UUID of the mirror whose record the event concerns. */
const struct uuid *records_stored(struct host *host, const struct event *event);

/* --- broadcasting --- */

void records_send_again(struct host *host);
bool records_are_sent(const struct host *host);

/* Returns the next record to broadcast, which then counts as sent. records_are_sent() must be false. */
struct record_remembered records_take_unsent(struct host *host);

void records_check_invariants(const struct host *host);

#endif
