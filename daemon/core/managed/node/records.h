/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * This node keeps a record on its local disk for each mirror that it knows, even an inactive one. The record
 * has the last epoch and the disks that the node has used. When a disk is missing, the records of all nodes
 * show whether starting the mirror without that disk would lose data. Each change of a record is stored and
 * broadcast in the background (protocol/RECORDS).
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
 * Returns the record of the mirror that this node keeps on its local disk, and adds an empty one if there is
 * none. That may displace the record of an ended mirror. So the result stays valid only until the next record is
 * added, or for as long as replica_has_mirror() is true.
 */
struct own_record *records_open(struct host *host, const struct uuid *mirror);
const struct node_record *records_read(const struct own_record *own);
struct node_record *records_change(struct host *host, struct own_record *own);

/*
 * Returns the record of the mirror's last epoch and disks that `node` keeps on its local disk; NULL if it has
 * none. `node` is this node, or another one that has broadcast its record to the CPG group.
 */
const struct node_record *records_of(const struct host *host, node_id_t node, const struct uuid *mirror);

/* --- the horizon: the latest epoch that a node has heard of, with the disks in sync --- */

/*
 * Returns the latest epoch of the mirror that the owner of `record` has heard of, and the disks that are in
 * sync in that epoch. A record of release 0.5 lacks that information, so the function then returns the epoch
 * and disks that the node itself has last used.
 */
struct horizon records_horizon(const struct node_record *record);

/*
 * True if the record of a mirror that `node` has just broadcast shows that the node is using that mirror now.
 * The sign is a new value of `record->stamp`, which a node changes only while it uses the mirror. Call this
 * before `record` replaces the node's previous broadcast in `host->replica`.
 */
bool records_is_renewal(const struct host *host, node_id_t node, const struct node_record *record);

/*
 * Merges what another node's record says about the mirror's latest epoch and its disks in sync into this
 * node's record, so that this knowledge survives if the other node is removed from the cluster.
 */
void records_learn(struct host *host, const struct node_record *other, bool is_renewal);

/*
 * Notes in this node's record of the mirror that the mirror ceases to exist, through the command `destroy` or
 * `release`. Returns true once that is stored on the local disk.
 */
bool records_end(struct host *host, const struct uuid *mirror);

/* --- names --- */

/*
 * Notes in `own`, this node's record of a mirror, that the node uses the mirror under `name`, and removes
 * that name from its records of all other mirrors. `disks` is the hash of the WWIDs of the disks whose legs
 * have not failed.
 */
void records_take_name(struct host *host, struct own_record *own, const char *name, uint32_t disks);

/*
 * Returns this node's record of the mirror that it knows by `name`; NULL if there is none, or if the command
 * `destroy` or `release` has ended that mirror.
 */
const struct node_record *records_named(const struct host *host, const char *name);

/*
 * records_name_disk() notes the path and WWID of a leg's disk in this node's record of the mirror. They reach
 * the local disk with the next change of that record. records_disk_name() returns the path and WWID as a
 * text, which is empty if this node has not used that disk.
 */
void records_name_disk(struct own_record *own, unsigned leg, struct last_name name);
const char *records_disk_name(const struct host *host, const struct uuid *mirror, const struct uuid *disk);

/*
 * Checks whether the mirror that a search of the disks has found by name might be the wrong one. Returns this
 * node's record of a different mirror that may still have the same name; NULL if there is none.
 */
const struct node_record *records_conflict(const struct host *host, const struct namesake *found);

/* --- storing --- */

bool records_is_stored(const struct own_record *own);

/*
 * Returns the time from which this node's record of a mirror counts as unwritable, because its write to the
 * local disk has failed or hangs. Returns NEVER_NS if the record has no unstored change.
 */
uint64_t records_unwritable_ns(const struct own_record *own);
bool records_any_is_unwritable(const struct host *host, uint64_t now_ns);

/*
 * Starts to write those of this node's records of mirrors that have changed to the local disk. Call it after
 * each event. Returns the time by which it must be called again.
 */
uint64_t records_advance(struct host *host);

/*
 * Handles the end of the write of a mirror's record to the local disk (EVENT_STORED). Returns the UUID of
 * that mirror.
 */
const struct uuid *records_stored(struct host *host, const struct event *event);

/* --- broadcasting --- */

void records_send_again(struct host *host);
bool records_are_sent(const struct host *host);

/*
 * Returns the next of this node's records of mirrors that is waiting to be broadcast, and counts it as sent.
 * records_are_sent() must be false.
 */
struct record_remembered records_take_unsent(struct host *host);

void records_check_invariants(const struct host *host);

#endif
