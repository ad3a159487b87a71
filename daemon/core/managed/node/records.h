/* SPDX-License-Identifier: GPL-2.0-or-later */
/* This node's records, also of inactive mirrors. Each change is stored and broadcast in the background (protocol/RECORDS). */
#ifndef DAEMON_CORE_MANAGED_NODE_RECORDS_H
#define DAEMON_CORE_MANAGED_NODE_RECORDS_H

#include "daemon/core/managed/node/host.h"
#include "protocol/namesake.h"

void records_fini(struct host *host);

/* Returns false if the file does not decode. */
bool records_load(struct host *host, const uint8_t sector[SECTOR_BYTES], const struct last_names *names);

/* The record of that mirror, which is added if necessary. It lives as long as the host. */
struct own_record *records_open(struct host *host, const struct uuid *mirror);
const struct node_record *records_read(const struct own_record *own);
struct node_record *records_change(struct host *host, struct own_record *own);

/* The record of this node, or of another member; NULL if it has none. */
const struct node_record *records_of(const struct host *host, node_id_t node, const struct uuid *mirror);

/* --- the horizon --- */

/* A record of release 0.5 has none, so its own epoch counts. */
struct horizon records_horizon(const struct node_record *record);

/* The node has just stamped this record, so it uses the mirror. Ask before the replica has the record. */
bool records_is_renewal(const struct host *host, node_id_t node, const struct node_record *record);

/* Keeps what another node knows, in case that node is removed. */
void records_learn(struct host *host, const struct node_record *other, bool is_renewal);

/* The mirror is being destroyed or released. Returns true once that is stored. */
bool records_end(struct host *host, const struct uuid *mirror);

/* --- names --- */

/* This node uses that mirror under the name, so every other mirror loses it. */
void records_take_name(struct host *host, struct own_record *own, const char *name, uint32_t disks);

/* The mirror that this node has last used under that name, unless it has ended; otherwise NULL. */
const struct node_record *records_named(const struct host *host, const char *name);

/* It is stored with the next change of the record. The result is empty if this node has not used that disk. */
void records_name_disk(struct own_record *own, unsigned leg, struct last_name name);
const char *records_disk_name(const struct host *host, const struct uuid *mirror, const struct uuid *disk);

/* A record of this node that conflicts with that mirror, or NULL. */
const struct node_record *records_conflict(const struct host *host, const struct namesake *found);

/* --- storing --- */

bool records_is_stored(const struct own_record *own);

/* From when it counts as unwritable, because a store has failed or hangs; NEVER_NS while it is stored. */
uint64_t records_unwritable_ns(const struct own_record *own);
bool records_any_is_unwritable(const struct host *host, uint64_t now_ns);

/* Call it after each event. Returns when to call it again at the latest. */
uint64_t records_advance(struct host *host);

/* EVENT_STORED. Returns the mirror. */
const struct uuid *records_stored(struct host *host, const struct event *event);

/* --- broadcasting --- */

void records_send_again(struct host *host);
bool records_are_sent(const struct host *host);

/* The next one to send, which then counts as sent. There must be one. */
struct record_remembered records_take_unsent(struct host *host);

void records_check_invariants(const struct host *host);

#endif
