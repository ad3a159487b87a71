/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/node/replica.h"

#include <stdlib.h>
#include <string.h>

#include "common/invariant.h"
#include "common/memory.h"

void replica_mirror_end(const struct mirror_reports *reports)
{
	struct mirror_reports *all = (struct mirror_reports *)reports;

	if (--all->references > 0)
		return;
	LIST_REMOVE(all, entry);
	free(all);
}

static void report_free(struct node_report *node, struct report *mirror)
{
	struct mirror_reports *all = mirror->all;

	LIST_REMOVE(mirror, entry);
	node->mirror_count--;
	if (mirror->reservation.drain != 0)
		LIST_REMOVE(mirror, draining_entry);
	all->nodes[mirror->node - 1] = NULL;
	node_set_put(&all->users, mirror->node, false);
	node_set_put(&all->by_role[mirror->record.role], mirror->node, false);
	node_set_put(&all->leg_requests, mirror->node, false);
	node_set_put(&all->visibility_requests, mirror->node, false);
	replica_mirror_end(all);
	region_set_fini(&mirror->marks);
	region_set_fini(&mirror->resync_bits);
	free(mirror);
}

static void heartbeat_forget(struct node_report *node, node_id_t id, struct mirror_reports *all)
{
	if (all == NULL || all->heartbeats[id - 1].record.role == HEARTBEAT_INACTIVE)
		return;
	all->heartbeats[id - 1] = (struct heartbeat_report){0};
	node_set_put(&all->joining, id, false);
	node_set_put(&all->admitted, id, false);
	node->heartbeat_count--;
	replica_mirror_end(all);
}

static void node_forget(struct replica *replica, node_id_t id)
{
	struct node_report *node = &replica->nodes[id - 1];

	for (struct mirror_reports *all = LIST_FIRST(&replica->mirrors), *next; all != NULL; all = next) {
		next = LIST_NEXT(all, entry);
		heartbeat_forget(node, id, all);
	}
	while (!LIST_EMPTY(&node->mirrors))
		report_free(node, LIST_FIRST(&node->mirrors));
	while (!LIST_EMPTY(&node->dead)) {
		struct dead_boot *dead = LIST_FIRST(&node->dead);

		LIST_REMOVE(dead, entry);
		free(dead);
	}
	for (struct remembered *one = LIST_FIRST(&node->remembered), *next; one != NULL; one = next) {
		next = LIST_NEXT(one, entry);
		free(one);
	}
	LIST_INIT(&node->remembered);
	while (!LIST_EMPTY(&node->frozen)) {
		struct frozen_incarnation *frozen = LIST_FIRST(&node->frozen);

		LIST_REMOVE(frozen, entry);
		free(frozen);
	}
	node->dead_count = node->remembered_count = node->frozen_count = 0;
	memset(&node->copying, 0, sizeof(node->copying));
	node->standing = (struct record_standing){0};
	node->has_options = false;
	node->machine = node->boot = 0;
	node->features = (struct features){0};
	node->complete = node->unsupported = node->has_refused = false;
}

void replica_fini(struct replica *replica)
{
	for (unsigned i = 0; i < SLOTS_MAX; i++)
		node_forget(replica, i + 1);
}

bool replica_view(struct replica *replica, const node_id_t *members, size_t count)
{
	node_set_t view = 0;

	replica->version++;
	for (size_t i = 0; i < count; i++)
		view |= node_bit(members[i]);
	if (view == replica->members)
		return false;
	NODE_FOREACH (node, replica->members)
		node_forget(replica, node);
	replica->members = view;
	return true;
}

struct node_report *replica_node(struct replica *replica, node_id_t node)
{
	return node == NODE_NONE || node > SLOTS_MAX ? NULL : &replica->nodes[node - 1];
}

static struct mirror_reports *mirror_find(const struct replica *replica, const struct uuid *mirror)
{
	struct mirror_reports *all;

	LIST_FOREACH (all, &replica->mirrors, entry)
		if (uuid_equal(&all->mirror, mirror))
			return all;
	return NULL;
}

bool replica_has_mirror(const struct replica *replica, const struct uuid *mirror)
{
	return mirror_find(replica, mirror) != NULL;
}

struct mirror_reports *replica_mirror(struct replica *replica, const struct uuid *mirror)
{
	struct mirror_reports *all = mirror_find(replica, mirror);

	if (all == NULL) {
		all = memory_new(sizeof(*all));
		all->mirror = *mirror;
		LIST_INSERT_HEAD(&replica->mirrors, all, entry);
	}
	all->references++;
	return all;
}

/* --- records --- */

/* The sender's last report of that mirror; NULL: the mirror is not active there. */
static struct report *report_of(const struct replica *replica, node_id_t sender, const struct uuid *mirror)
{
	const struct mirror_reports *all = mirror_find(replica, mirror);

	return all == NULL ? NULL : all->nodes[sender - 1];
}

static void apply_mirror(struct replica *replica, node_id_t sender, const struct record_mirror *report)
{
	struct node_report *node = replica_node(replica, sender);
	struct report *mirror = report_of(replica, sender, &report->mirror);

	if (mirror == NULL) {
		if (node->mirror_count == REPORTED_MIRRORS_MAX)
			return;
		mirror = memory_new(sizeof(*mirror));
		mirror->node = sender;
		mirror->all = replica_mirror(replica, &report->mirror);
		mirror->all->nodes[sender - 1] = mirror;
		node_set_put(&mirror->all->users, sender, true);
		LIST_INSERT_HEAD(&node->mirrors, mirror, entry);
		node->mirror_count++;
	}
	if (!node_set_has(mirror->all->by_role[report->role], sender))
		mirror->role_arrival = ++mirror->all->arrivals;
	node_set_put(&mirror->all->by_role[mirror->record.role], sender, false);
	node_set_put(&mirror->all->by_role[report->role], sender, true);
	mirror->record = *report;
	node_set_put(&mirror->all->leg_requests, sender, report->request.wanted);
	if (generation_decided(report->generation) > mirror->all->generation)
		mirror->all->generation = generation_decided(report->generation);
	region_set_truncate(&mirror->marks, report->regions);
	region_set_truncate(&mirror->resync_bits, report->regions);
}

static void apply_regions(struct replica *replica, node_id_t sender, const struct record *record)
{
	struct report *mirror = report_of(replica, sender, &record->regions.mirror);
	struct region_set *set;

	if (mirror == NULL)
		return;
	set = record->type == RECORD_MARKS ? &mirror->marks : &mirror->resync_bits;
	region_set_union_with(set, &record->regions.added);
	region_set_subtract(set, &record->regions.removed);
	region_set_truncate(set, mirror->record.regions);
}

node_id_t replica_first_to_lead(const struct mirror_reports *all)
{
	node_id_t first = NODE_NONE;

	NODE_FOREACH (node, all->by_role[MEMBER_STOPPED_CAN_LEAD])
		if (first == NODE_NONE ||
		    all->nodes[node - 1]->role_arrival < all->nodes[first - 1]->role_arrival)
			first = node;
	return first;
}

static uint64_t open_challenges(const struct mirror_reports *all)
{
	uint64_t sum = 0;

	NODE_FOREACH (node, all->joining)
		sum ^= all->heartbeats[node - 1].record.challenge;
	return sum;
}

static void apply_heartbeat(struct replica *replica, node_id_t sender, const struct record_heartbeat *report)
{
	struct node_report *node = replica_node(replica, sender);
	struct mirror_reports *all = mirror_find(replica, &report->mirror);

	if (report->role == HEARTBEAT_INACTIVE) {
		heartbeat_forget(node, sender, all);
		return;
	}
	if (all == NULL || all->heartbeats[sender - 1].record.role == HEARTBEAT_INACTIVE) {
		if (node->heartbeat_count == REPORTED_MIRRORS_MAX)
			return;
		all = replica_mirror(replica, &report->mirror);
		node->heartbeat_count++;
	}
	all->heartbeats[sender - 1] = (struct heartbeat_report){.record = *report,
								.arrival = ++all->arrivals};
	node_set_put(&all->joining, sender, report->role == HEARTBEAT_JOINING);
	node_set_put(&all->admitted, sender, report->role == HEARTBEAT_ADMITTED);
	all->heartbeats[sender - 1].challenges = open_challenges(all);
}

static void apply_visibility(struct replica *replica, node_id_t sender,
			     const struct record_visibility *report)
{
	struct report *mirror = report_of(replica, sender, &report->mirror);

	if (mirror == NULL)
		return;
	mirror->visibility = *report;
	node_set_put(&mirror->all->visibility_requests, sender, report->request != 0);
}

static void apply_survivor(struct replica *replica, node_id_t sender, const struct record_survivor *report)
{
	struct report *mirror = report_of(replica, sender, &report->mirror);

	if (mirror != NULL)
		mirror->survivor = *report;
}

static void apply_ended(struct replica *replica, node_id_t sender, const struct record_ended *report)
{
	struct report *mirror = report_of(replica, sender, &report->mirror);

	if (mirror != NULL)
		mirror->ended = *report;
}

static void apply_latency(struct replica *replica, node_id_t sender, const struct record_latency *report)
{
	struct report *mirror = report_of(replica, sender, &report->mirror);

	if (mirror != NULL)
		mirror->latency = *report;
}

static void apply_role(struct replica *replica, node_id_t sender, const struct record_role *report)
{
	struct report *mirror = report_of(replica, sender, &report->mirror);

	if (mirror != NULL)
		mirror->role = report->role;
}

static void apply_progress(struct replica *replica, node_id_t sender, const struct record_progress *report)
{
	struct report *mirror = report_of(replica, sender, &report->mirror);

	if (mirror != NULL)
		mirror->draining = *report;
}

static void apply_outage(struct replica *replica, node_id_t sender, const struct record_outage *report)
{
	struct report *mirror = report_of(replica, sender, &report->mirror);

	if (mirror != NULL)
		mirror->outage = *report;
}

static void apply_upkeep(struct replica *replica, node_id_t sender, const struct record_upkeep *report)
{
	struct report *mirror = report_of(replica, sender, &report->mirror);

	if (mirror != NULL)
		mirror->upkeep = *report;
}

static void apply_reservation(struct replica *replica, node_id_t sender,
			      const struct record_reservation *report)
{
	struct report *mirror = report_of(replica, sender, &report->mirror);

	if (mirror == NULL)
		return;
	if (mirror->reservation.drain != 0)
		LIST_REMOVE(mirror, draining_entry);
	if (report->drain != 0)
		LIST_INSERT_HEAD(&replica->draining, mirror, draining_entry);
	if (report->drain != mirror->reservation.drain)
		memset(mirror->drained, 0, sizeof(mirror->drained));
	mirror->reservation = *report;
}

struct report *replica_drain_holder(const struct replica *replica, const struct record_drained *reply)
{
	struct report *mirror;

	LIST_FOREACH (mirror, &replica->draining, draining_entry)
		if (mirror->reservation.drain == reply->drain &&
		    uuid_equal(&mirror->reservation.mirror, &reply->mirror))
			break;
	return mirror;
}

static void apply_drained(struct replica *replica, node_id_t sender, const struct record_drained *report)
{
	struct report *holder = replica_drain_holder(replica, report);

	if (holder != NULL)
		holder->drained[sender - 1] = report->state;
}

static struct record_remembered *find_remembered(const struct node_report *node, const struct uuid *mirror)
{
	struct remembered *one;

	LIST_FOREACH (one, &node->remembered, entry)
		if (uuid_equal(&one->report.record.mirror, mirror))
			return &one->report;
	return NULL;
}

/* A member does not say which records it forgets, so its rule is repeated here. */
static struct record_remembered *find_forgotten(const struct node_report *node)
{
	struct record_remembered *victim = NULL;
	struct remembered *one;

	LIST_FOREACH (one, &node->remembered, entry)
		if (node_record_yields(&one->report.record, victim != NULL ? &victim->record : NULL))
			victim = &one->report;
	return victim;
}

static void apply_remembered(struct node_report *node, const struct record_remembered *report)
{
	struct record_remembered *known = find_remembered(node, &report->record.mirror);

	if (known == NULL && node->remembered_count >= NODE_RECORDS_MAX)
		known = find_forgotten(node);
	if (known != NULL) {
		*known = *report;
	} else if (node->remembered_count < REPORTED_MIRRORS_MAX) {
		struct remembered *one = memory_new(sizeof(*one));

		one->report = *report;
		LIST_INSERT_HEAD(&node->remembered, one, entry);
		node->remembered_count++;
	}
}

static bool node_says_dead(const struct node_report *report, node_id_t node, uint64_t boot)
{
	const struct dead_boot *dead;

	LIST_FOREACH (dead, &report->dead, entry)
		if (dead->node == node && dead->boot == boot)
			return true;
	return false;
}

static void apply_dead(struct node_report *report, const struct record_dead *record)
{
	struct dead_boot *dead;

	if (report->dead_count == REPORTED_DEAD_MAX || node_says_dead(report, record->node, record->boot))
		return;
	dead = memory_new(sizeof(*dead));
	dead->node = record->node;
	dead->boot = record->boot;
	LIST_INSERT_HEAD(&report->dead, dead, entry);
	report->dead_count++;
}

bool replica_is_frozen(const struct replica *replica, node_id_t node, uint64_t incarnation)
{
	const struct frozen_incarnation *frozen;

	LIST_FOREACH (frozen, &replica->nodes[node - 1].frozen, entry)
		if (frozen->record.incarnation == incarnation)
			return true;
	return false;
}

static void apply_frozen(struct replica *replica, node_id_t sender, const struct record_frozen *record)
{
	struct node_report *report = replica_node(replica, sender);
	struct frozen_incarnation *frozen;

	if (record->incarnation == 0 || report->frozen_count == REPORTED_FROZEN_MAX ||
	    replica_is_frozen(replica, sender, record->incarnation))
		return;
	frozen = memory_new(sizeof(*frozen));
	frozen->record = *record;
	LIST_INSERT_HEAD(&report->frozen, frozen, entry);
	report->frozen_count++;
}

/* A frame that was sent in a former view names former members, and completes nothing. */
static void apply_complete(struct replica *replica, node_id_t sender, const struct record_complete *report)
{
	struct record_complete members;

	replica_node(replica, sender)->unsupported |= node_set_has(replica_too_old(replica), sender);
	replica_members(replica, &members);
	if (report->count == members.count &&
	    memcmp(report->members, members.members, members.count * sizeof(members.members[0])) == 0)
		replica_node(replica, sender)->complete = true;
}

void replica_apply(struct replica *replica, node_id_t sender, const struct record *record)
{
	struct node_report *node = replica_node(replica, sender);
	struct report *gone;

	if (!replica_is_member(replica, sender))
		return;
	replica->version++;
	switch (record->type) {
	case RECORD_NODE:
		node_forget(replica, sender);
		node->machine = record->node.machine;
		node->boot = record->node.boot;
		break;
	case RECORD_MIRROR: apply_mirror(replica, sender, &record->mirror); break;
	case RECORD_GONE:
		gone = report_of(replica, sender, &record->gone);
		if (gone != NULL)
			report_free(node, gone);
		break;
	case RECORD_MARKS:
	case RECORD_RESYNC: apply_regions(replica, sender, record); break;
	case RECORD_DEAD: apply_dead(node, &record->dead); break;
	case RECORD_COPYING: node->copying = record->copying; break;
	case RECORD_COMPLETE: apply_complete(replica, sender, &record->complete); break;
	case RECORD_FEATURES: node->features = record->features; break;
	case RECORD_HEARTBEAT: apply_heartbeat(replica, sender, &record->heartbeat); break;
	case RECORD_STANDING: node->standing = record->standing; break;
	case RECORD_VISIBILITY: apply_visibility(replica, sender, &record->visibility); break;
	case RECORD_SURVIVOR: apply_survivor(replica, sender, &record->survivor); break;
	case RECORD_UPKEEP: apply_upkeep(replica, sender, &record->upkeep); break;
	case RECORD_ENDED: apply_ended(replica, sender, &record->ended); break;
	case RECORD_RESERVATION: apply_reservation(replica, sender, &record->reservation); break;
	case RECORD_DRAINED: apply_drained(replica, sender, &record->drained); break;
	case RECORD_OUTAGE: apply_outage(replica, sender, &record->outage); break;
	case RECORD_ROLE: apply_role(replica, sender, &record->role); break;
	case RECORD_LATENCY: apply_latency(replica, sender, &record->latency); break;
	case RECORD_PROGRESS: apply_progress(replica, sender, &record->draining); break;
	case RECORD_REMEMBERED: apply_remembered(node, &record->remembered); break;
	case RECORD_FROZEN: apply_frozen(replica, sender, &record->frozen); break;
	case RECORD_OPTIONS:
		node->has_options = true;
		node->options = record->options;
		break;
	case RECORD_INQUIRY: node->inquiry = record->inquiry; break;
	case RECORD_REFUSAL: node->has_refused = true; break;
	case RECORD_UNSUPPORTED: node->unsupported = true; break;
	case RECORD_END: break;
	}
	if (node->unsupported)
		node->complete = false;
}

/* --- questions --- */

bool replica_is_member(const struct replica *replica, node_id_t node)
{
	return node_set_has(replica->members, node);
}

node_set_t replica_incomplete(const struct replica *replica)
{
	node_set_t nodes = 0;

	NODE_FOREACH (node, replica->members)
		if (!replica->nodes[node - 1].complete)
			nodes |= node_bit(node);
	return nodes;
}

bool replica_has_reported(const struct replica *replica, node_id_t node)
{
	return replica->nodes[node - 1].boot != 0;
}

node_set_t replica_too_old(const struct replica *replica)
{
	node_set_t nodes = 0;

	NODE_FOREACH (node, replica->members)
		if (replica_has_reported(replica, node) &&
		    features_are_too_old(replica->nodes[node - 1].features))
			nodes |= node_bit(node);
	return nodes;
}

bool replica_is_complete(const struct replica *replica)
{
	return replica->members != 0 && replica_incomplete(replica) == 0;
}

void replica_members(const struct replica *replica, struct record_complete *ret_members)
{
	memset(ret_members, 0, sizeof(*ret_members));
	NODE_FOREACH (node, replica->members)
		ret_members->members[ret_members->count++] = node;
}

node_id_t replica_reserving_node(const struct replica *replica, const struct uuid *mirror)
{
	const struct mirror_reports *all = mirror_find(replica, mirror);

	NODE_FOREACH (node, all == NULL ? 0 : all->users)
		if (all->nodes[node - 1]->reservation.request != 0)
			return node;
	return NODE_NONE;
}

node_id_t replica_using_node(const struct replica *replica, const struct uuid *mirror)
{
	const struct mirror_reports *all = mirror_find(replica, mirror);

	return all == NULL ? NODE_NONE : node_set_first(replica_announced(all));
}

node_id_t replica_running_node(const struct replica *replica, const struct uuid *mirror, node_set_t nodes)
{
	const struct mirror_reports *all = mirror_find(replica, mirror);

	return all == NULL ? NODE_NONE : node_set_first(replica_running(all) & nodes);
}

bool replica_says_dead(const struct replica *replica, node_id_t node, uint64_t boot)
{
	NODE_FOREACH (member, replica->members)
		if (node_says_dead(&replica->nodes[member - 1], node, boot))
			return true;
	return false;
}

const struct record_remembered *replica_remembered(const struct replica *replica, node_id_t node,
						   const struct uuid *mirror)
{
	return find_remembered(&replica->nodes[node - 1], mirror);
}

/* --- invariants --- */

static void check_report(const struct mirror_reports *all, node_id_t node)
{
	const struct report *report = all->nodes[node - 1];
	const struct record_visibility *visibility = &report->visibility;

	INVARIANT(report->all == all && report->node == node);
	INVARIANT(node_set_has(all->leg_requests, node) == report->record.request.wanted);
	INVARIANT(node_set_has(all->visibility_requests, node) == (visibility->request != 0));
	for (enum member_role role = 0; role < MEMBER_ROLES_END; role++)
		INVARIANT(node_set_has(all->by_role[role], node) == (role == report->record.role));
}

/* The sets and the count are derived from the reports. */
static void check_mirror(const struct replica *replica, const struct mirror_reports *all)
{
	unsigned references = node_set_count(all->users) + node_set_count(all->joining | all->admitted);

	INVARIANT(all->references > 0 && all->references >= references);
	/* This daemon has each mirror once, except that all searching activations share the zero UUID. */
	INVARIANT(all->references <= references + 1 || uuid_is_zero(&all->mirror));
	INVARIANT((replica_announced(all) & ~replica->members) == 0);
	INVARIANT(((all->leg_requests | all->visibility_requests) & ~all->users) == 0);
	for (enum member_role role = 0; role < MEMBER_ROLES_END; role++)
		INVARIANT((all->by_role[role] & ~all->users) == 0);
	NODE_FOREACH (node, replica->members) {
		enum heartbeat_role role = all->heartbeats[node - 1].record.role;

		INVARIANT(node_set_has(all->joining, node) == (role == HEARTBEAT_JOINING));
		INVARIANT(node_set_has(all->admitted, node) == (role == HEARTBEAT_ADMITTED));
		INVARIANT(node_set_has(all->users, node) == (all->nodes[node - 1] != NULL));
		if (all->nodes[node - 1] != NULL)
			check_report(all, node);
	}
}

void replica_check_invariants(const struct replica *replica)
{
	const struct mirror_reports *all;
	const struct report *draining;
	unsigned reports = 0, heartbeats = 0;

	LIST_FOREACH (all, &replica->mirrors, entry) {
		check_mirror(replica, all);
		reports += node_set_count(all->users);
		heartbeats += node_set_count(all->joining | all->admitted);
	}
	NODE_FOREACH (id, replica->members) {
		const struct node_report *node = &replica->nodes[id - 1];

		INVARIANT(!node->unsupported || !node->complete);
		INVARIANT(LIST_EMPTY(&node->dead) == (node->dead_count == 0));
		INVARIANT(LIST_EMPTY(&node->remembered) == (node->remembered_count == 0));
		INVARIANT(LIST_EMPTY(&node->frozen) == (node->frozen_count == 0));
		reports -= node->mirror_count;
		heartbeats -= node->heartbeat_count;
	}
	INVARIANT(reports == 0 && heartbeats == 0);
	LIST_FOREACH (draining, &replica->draining, draining_entry)
		INVARIANT(draining->reservation.drain != 0);
}
