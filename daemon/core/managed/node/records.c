/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/node/records.h"

#include <assert.h>
#include <stdlib.h>

#include "common/invariant.h"
#include "common/memory.h"
#include "daemon/core/timers.h"

struct own_record {
	LIST_ENTRY(own_record) entry;
	struct node_record record;
	struct last_names names;
	/*
	 * This node's record of the mirror must be written to the local disk: it has changed since its last
	 * write began, or that write has failed.
	 */
	bool is_changed;
	bool was_written; /* this daemon has begun at least one write of the record to the local disk */
	bool is_unsent;
	/* The ID of the write of this record to the local disk that is in progress; 0: none. */
	uint64_t token;
	uint64_t retry_ns, unwritable_ns;
};

void records_fini(struct host *host)
{
	for (struct own_record *own = LIST_FIRST(&host->records.list), *next; own != NULL; own = next) {
		next = LIST_NEXT(own, entry);
		free(own);
	}
}

static struct own_record *find(const struct host *host, const struct uuid *mirror)
{
	struct own_record *own;

	LIST_FOREACH (own, &host->records.list, entry)
		if (uuid_equal(&own->record.mirror, mirror))
			break;
	return own;
}

static void send_soon(struct host *host, struct own_record *own)
{
	host->records.unsent += !own->is_unsent;
	own->is_unsent = true;
}

/* Forgets the record of one ended mirror, if there is one that nothing needs. Its file stays. */
static void make_room(struct host *host)
{
	struct own_record *own, *victim = NULL;

	LIST_FOREACH (own, &host->records.list, entry)
		if (node_record_yields(&own->record, victim != NULL ? &victim->record : NULL) &&
		    records_is_stored(own) && !own->is_unsent &&
		    !replica_has_mirror(&host->replica, &own->record.mirror))
			victim = own;
	if (victim == NULL)
		return;
	LIST_REMOVE(victim, entry);
	free(victim);
	host->records.count--;
}

struct own_record *records_open(struct host *host, const struct uuid *mirror)
{
	struct own_record *own = find(host, mirror);

	if (own == NULL) {
		if (host->records.count++ >= NODE_RECORDS_MAX)
			make_room(host);
		own = memory_new(sizeof(*own));
		own->record.mirror = *mirror;
		own->unwritable_ns = NEVER_NS;
		LIST_INSERT_HEAD(&host->records.list, own, entry);
	}
	return own;
}

bool records_load(struct host *host, const uint8_t sector[SECTOR_BYTES], const struct last_names *names)
{
	struct node_record record;
	struct own_record *own;

	if (!node_record_decode(sector, host->config.node, host->config.machine, &record))
		return false;
	own = records_open(host, &record.mirror);
	own->record = record;
	own->names = *names;
	for (struct last_name *name = own->names.legs; name < own->names.legs + LEGS; name++)
		name->text[sizeof(name->text) - 1] = '\0';
	return true;
}

const struct node_record *records_read(const struct own_record *own)
{
	return &own->record;
}

struct node_record *records_change(struct host *host, struct own_record *own)
{
	if (records_is_stored(own))
		own->unwritable_ns = host->now_ns + DISK_SILENT_NS;
	own->is_changed = true;
	host->records.due_ns = 0;
	send_soon(host, own);
	return &own->record;
}

const struct node_record *records_of(const struct host *host, node_id_t node, const struct uuid *mirror)
{
	const struct record_remembered *report;

	if (node == host->config.node) {
		const struct own_record *own = find(host, mirror);

		return own != NULL ? &own->record : NULL;
	}
	report = replica_remembered(&host->replica, node, mirror);
	return report != NULL ? &report->record : NULL;
}

/* --- the horizon: the latest epoch that a node has heard of, with the disks in sync --- */

struct horizon records_horizon(const struct node_record *record)
{
	return record->horizon.generation != 0 ? record->horizon : node_record_own_horizon(record);
}

static void set_horizon(struct host *host, struct own_record *own, struct horizon horizon)
{
	if (!horizon_equal(&own->record.horizon, &horizon))
		records_change(host, own)->horizon = horizon;
}

bool records_is_renewal(const struct host *host, node_id_t node, const struct node_record *record)
{
	const struct record_remembered *last = replica_remembered(&host->replica, node, &record->mirror);

	return (host->replica.members & ~replica_incomplete(&host->replica) & node_bit(node)) != 0 &&
	       record->stamp != (last != NULL ? last->record.stamp : 0);
}

void records_learn(struct host *host, const struct node_record *other, bool is_renewal)
{
	struct horizon heard = records_horizon(other);
	struct own_record *own;

	if (heard.generation == 0)
		return;
	/* Nodes that have forgotten different ended mirrors would otherwise teach them to each other for ever. */
	if (horizon_is_ended(&heard) && host->records.count >= NODE_RECORDS_MAX &&
	    find(host, &other->mirror) == NULL)
		return;
	own = records_open(host, &other->mirror);
	/*
	 * If the other node is using the mirror (`is_renewal`), it knows the current epoch and the disks that
	 * are in sync. So adopt its values even if this node has heard of a later epoch. That later epoch may
	 * be obsolete, because a start without a disk was abandoned, or an administrator has gone back to
	 * older disks.
	 */
	set_horizon(host, own, is_renewal ? heard : horizon_merge(&own->record.horizon, &heard));
}

bool records_end(struct host *host, const struct uuid *mirror)
{
	struct own_record *own = records_open(host, mirror);

	set_horizon(host, own, HORIZON_ENDED);
	return records_is_stored(own);
}

/* --- names --- */

void records_take_name(struct host *host, struct own_record *own, const char *name, uint32_t disks)
{
	struct recorded_name *known = &records_change(host, own)->name;
	uint32_t hash = node_record_hash_name(name);
	struct own_record *other;

	*known = (struct recorded_name){hash, known->is_given && known->hash == hash, disks};
	LIST_FOREACH (other, &host->records.list, entry)
		if (other != own && other->record.name.hash == hash)
			records_change(host, other)->name = (struct recorded_name){.hash = NAME_LOST};
}

const struct node_record *records_named(const struct host *host, const char *name)
{
	const struct own_record *own;

	LIST_FOREACH (own, &host->records.list, entry)
		if (own->record.name.hash == node_record_hash_name(name) &&
		    !horizon_is_ended(&own->record.horizon))
			return &own->record;
	return NULL;
}

void records_name_disk(struct own_record *own, unsigned leg, struct last_name name)
{
	own->names.legs[leg] = name;
}

const char *records_disk_name(const struct host *host, const struct uuid *mirror, const struct uuid *disk)
{
	const struct own_record *own = find(host, mirror);

	for (unsigned leg = 0; own != NULL && leg < LEGS; leg++)
		if (uuid_equal(&own->names.legs[leg].disk, disk))
			return own->names.legs[leg].text;
	return "";
}

const struct node_record *records_conflict(const struct host *host, const struct namesake *found)
{
	const struct node_record *conflict = NULL;
	const struct own_record *own;

	LIST_FOREACH (own, &host->records.list, entry)
		if (namesake_conflicts(found, &own->record) &&
		    (conflict == NULL || conflict->name.hash == NAME_UNRECORDED))
			conflict = &own->record;
	return conflict;
}

/* --- storing --- */

bool records_is_stored(const struct own_record *own)
{
	return !own->is_changed && own->token == 0;
}

uint64_t records_unwritable_ns(const struct own_record *own)
{
	return own->unwritable_ns;
}

bool records_any_is_unwritable(const struct host *host, uint64_t now_ns)
{
	const struct own_record *own;

	LIST_FOREACH (own, &host->records.list, entry)
		if (now_ns >= own->unwritable_ns)
			return true;
	return false;
}

static void store(struct host *host, struct own_record *own)
{
	uint8_t *sector = effect_memory(&host->effects, SECTOR_BYTES);
	struct effect *effect;

	/* Only one write of a record may be in flight, because two could land in either order. */
	assert(own->token == 0);
	INVARIANT(own->is_changed && host->now_ns >= own->retry_ns);
	node_record_encode(&own->record, host->config.node, host->config.machine, sector);
	own->is_changed = false;
	own->was_written = true;
	own->token = ++host->records.last_token;
	effect = effect_add(&host->effects, EFFECT_STORE, own->token);
	effect->store.mirror = own->record.mirror;
	effect->store.sector = sector;
	effect->store.names = &own->names;
}

uint64_t records_advance(struct host *host)
{
	struct records *records = &host->records;
	struct own_record *own;

	if (host->now_ns < records->due_ns)
		return records->due_ns;
	records->due_ns = NEVER_NS;
	LIST_FOREACH (own, &records->list, entry) {
		if (!own->is_changed || own->token != 0)
			continue;
		if (host->now_ns >= own->retry_ns)
			store(host, own);
		else if (own->retry_ns < records->due_ns)
			records->due_ns = own->retry_ns;
	}
	return records->due_ns;
}

const struct uuid *records_stored(struct host *host, const struct event *event)
{
	struct own_record *own;

	LIST_FOREACH (own, &host->records.list, entry)
		if (own->token == event->token)
			break;
	assert(own != NULL);
	own->token = 0;
	host->records.due_ns = 0;
	if (event->store_error != 0) {
		own->is_changed = true;
		own->unwritable_ns = host->now_ns;
		own->retry_ns = host->now_ns + HEARTBEAT_NS;
	} else {
		own->unwritable_ns = own->is_changed ? host->now_ns + DISK_SILENT_NS : NEVER_NS;
	}
	if (records_is_stored(own) && own->record.decision != 0)
		send_soon(host, own);
	return &own->record.mirror;
}

/* --- broadcasting --- */

void records_send_again(struct host *host)
{
	struct own_record *own;

	LIST_FOREACH (own, &host->records.list, entry)
		send_soon(host, own);
}

bool records_are_sent(const struct host *host)
{
	return host->records.unsent == 0;
}

struct record_remembered records_take_unsent(struct host *host)
{
	struct own_record *own = LIST_FIRST(&host->records.list);

	while (!own->is_unsent)
		own = LIST_NEXT(own, entry);
	own->is_unsent = false;
	host->records.unsent--;
	/*
	 * Tell the other nodes that this node's record of the mirror is durable only if this daemon has
	 * written it. A record that was only read from its file may not be durable, because the previous
	 * daemon may have died before it flushed the file.
	 */
	return (struct record_remembered){.is_stored = records_is_stored(own) && own->was_written,
					  .record = own->record};
}

/* --- invariants --- */

void records_check_invariants(const struct host *host)
{
	const struct own_record *own;
	unsigned unsent = 0;

	LIST_FOREACH (own, &host->records.list, entry) {
		unsent += own->is_unsent;
		INVARIANT((own->unwritable_ns != NEVER_NS) == (own->is_changed || own->token != 0));
		INVARIANT(IMPLIES(own->is_changed && own->token == 0,
				  host->now_ns < own->retry_ns && host->records.due_ns <= own->retry_ns));
	}
	INVARIANT(unsent == host->records.unsent);
}
