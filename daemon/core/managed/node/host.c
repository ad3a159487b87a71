/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/node/host.h"

#include <stdio.h>
#include <string.h>

#include "common/duration.h"
#include "common/invariant.h"

/* The generator "splitmix64". */
uint64_t host_random(struct host *host)
{
	uint64_t value;

	do {
		value = host->random += UINT64_C(0x9e3779b97f4a7c15);
		value = (value ^ value >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
		value = (value ^ value >> 27) * UINT64_C(0x94d049bb133111eb);
		value ^= value >> 31;
	} while (value == 0);
	return value;
}

static struct fence_watch *watch_find(const struct host *host, node_id_t node, uint64_t boot)
{
	for (unsigned i = 0; i < host->watch_count; i++)
		if (host->watches[i].node == node && host->watches[i].boot == boot)
			return (struct fence_watch *)&host->watches[i];
	return NULL;
}

bool host_has_member(const struct host *host, node_id_t node, uint64_t boot)
{
	return replica_is_member(&host->replica, node) && host->replica.nodes[node - 1].boot == boot;
}

bool host_knows_dead(const struct host *host, node_id_t node, uint64_t boot)
{
	const struct fence_watch *watch = watch_find(host, node, boot);

	return !host_has_member(host, node, boot) && watch != NULL && watch->state == WATCH_DEAD &&
	       !watch->is_unchecked;
}

bool host_hears_dead(const struct host *host, node_id_t node, uint64_t machine, uint64_t boot)
{
	const struct fence_watch *watch = watch_find(host, node, boot);
	const struct node_report *report = &host->replica.nodes[node - 1];

	if (host_has_member(host, node, boot))
		return false;
	if (watch != NULL && watch->state == WATCH_DEAD)
		return true;
	if (report->boot != 0 && report->machine == machine &&
	    (watch == NULL || watch->void_boot != report->boot))
		return true;
	return replica_says_dead(&host->replica, node, boot) && (watch == NULL || !watch->void_records);
}

void host_refute(struct host *host, struct fence_watch *watch)
{
	host_unwatch(host, watch);
	watch->state = WATCH_REFUTED;
	watch->void_boot = host->owners[watch->node - 1].boot;
	watch->void_records = replica_says_dead(&host->replica, watch->node, watch->boot);
	host->deaths_version++;
}

/* An unreadable header names no machine. */
bool host_is_replaced(const struct host *host, node_id_t node, uint64_t machine, uint64_t boot)
{
	const struct id_owner *owner = &host->owners[node - 1];

	return machine != 0 && owner->boot != 0 && owner->machine != machine && owner->boot != boot;
}

static void watch_remove(struct host *host, unsigned index)
{
	struct fence_watch *watch = &host->watches[index];

	host_unwatch(host, watch);
	memmove(watch, watch + 1, (--host->watch_count - index) * sizeof(*watch));
	host->deaths_version++;
}

/* The oldest one makes room: it is asked for again if it still matters. */
static struct fence_watch *watch_add(struct host *host, node_id_t node, uint64_t machine, uint64_t boot)
{
	struct fence_watch *watch;

	if (host->watch_count == FENCE_WATCHES_MAX)
		watch_remove(host, 0);
	watch = &host->watches[host->watch_count++];
	*watch = (struct fence_watch){.node = node, .machine = machine, .boot = boot};
	return watch;
}

static void declare_dead(struct host *host, struct fence_watch *watch, bool is_unchecked)
{
	assert(!host_has_member(host, watch->node, watch->boot));
	host_unwatch(host, watch);
	host->has_new_death |= watch->state != WATCH_DEAD;
	host->deaths_version++;
	watch->is_unchecked = is_unchecked && !host_knows_dead(host, watch->node, watch->boot);
	watch->state = WATCH_DEAD;
}

void host_set_dead(struct host *host, node_id_t node, uint64_t boot)
{
	if (host_has_member(host, node, boot))
		return;
	declare_dead(host, host_suspect(host, node, 0, boot), false);
}

struct fence_watch *host_suspect(struct host *host, node_id_t node, uint64_t machine, uint64_t boot)
{
	struct fence_watch *watch = watch_find(host, node, boot);

	return watch != NULL ? watch : watch_add(host, node, machine, boot);
}

bool host_suspects_node(const struct host *host, node_id_t node)
{
	for (const struct fence_watch *watch = host->watches; watch < host->watches + host->watch_count;
	     watch++)
		if (watch->node == node && watch->state != WATCH_DEAD &&
		    !host_has_member(host, node, watch->boot))
			return true;
	return false;
}

bool host_confirm_dead(struct host *host, node_id_t node, bool is_unchecked)
{
	bool found = false;

	for (unsigned i = 0; i < host->watch_count; i++) {
		struct fence_watch *watch = &host->watches[i];

		if (watch->node != node || host_has_member(host, node, watch->boot))
			continue;
		/* The command then names a live member, and is refused. The proof for its former boot still needs the check of life. */
		if (replica_is_member(&host->replica, node) &&
		    host_hears_dead(host, node, watch->machine, watch->boot))
			continue;
		found = true;
		declare_dead(host, watch, is_unchecked);
	}
	return found;
}

static struct effect *add_effect(struct host *host, enum effect_type type, const struct fence_watch *watch)
{
	struct effect *effect = effect_add(&host->effects, type, 0);

	effect->fence.node = watch->node;
	effect->fence.boot = watch->boot;
	return effect;
}

void host_watch(struct host *host, struct fence_watch *watch, unsigned rank)
{
	if (watch->state != WATCH_SUSPECTED)
		return;
	INVARIANT(watch->node != host->config.node && host->config.fencing != FENCING_NONE);
	INVARIANT(!host_has_member(host, watch->node, watch->boot) &&
		  !replica_says_dead(&host->replica, watch->node, watch->boot));
	watch->state = WATCH_ASKED;
	add_effect(host, EFFECT_FENCE_WATCH, watch)->fence.rank = rank;
}

void host_unwatch(struct host *host, struct fence_watch *watch)
{
	if (watch->state == WATCH_ASKED)
		(void)add_effect(host, EFFECT_FENCE_UNWATCH, watch);
	if (watch->state == WATCH_ASKED || watch->state == WATCH_ANSWERED)
		watch->state = WATCH_SUSPECTED;
}

void host_take_verdict(struct host *host, node_id_t node, uint64_t boot)
{
	struct fence_watch *watch = watch_find(host, node, boot);

	if (watch == NULL || watch->state != WATCH_ASKED)
		return;
	watch->state = WATCH_ANSWERED;
	watch->verdict_ns = host->now_ns;
}

enum watch_state host_watch_state(const struct host *host, node_id_t node, uint64_t boot)
{
	const struct fence_watch *watch = watch_find(host, node, boot);

	return watch != NULL ? watch->state : WATCH_SUSPECTED;
}

void host_set_mode(struct host *host, node_id_t node, fencing_set_t mode)
{
	if (node_bit(node) != 0)
		host->other_modes[node - 1] = fencing_others(host->config.fencing, mode);
}

node_set_t host_with_other_mode(const struct host *host, node_set_t nodes)
{
	NODE_FOREACH (node, nodes)
		node_set_put(&nodes, node, host->other_modes[node - 1] != 0);
	return nodes;
}

static void set_owner(struct host *host, node_id_t node, struct id_owner owner)
{
	struct id_owner *known = &host->owners[node - 1];
	struct effect *effect;

	if (known->machine == owner.machine && known->boot == owner.boot)
		return;
	*known = owner;
	effect = effect_add(&host->effects, EFFECT_REMEMBER_OWNER, 0);
	effect->id.node = node;
	effect->id.owner = owner;
}

bool host_node_reports(struct host *host, node_id_t node)
{
	const struct node_report *report = replica_node(&host->replica, node);

	if (report != NULL && report->boot != 0)
		set_owner(host, node, (struct id_owner){.machine = report->machine, .boot = report->boot});
	for (unsigned i = 0; i < host->watch_count; i++) {
		struct fence_watch *watch = &host->watches[i];

		if (watch->node != node || !host_has_member(host, node, watch->boot))
			continue;
		watch_remove(host, i);
		return true;
	}
	return false;
}

static uint32_t timeout_s(uint64_t timeout_ns)
{
	return timeout_ns == NEVER_NS ? 0 : (uint32_t)(timeout_ns / CORE_NS_PER_S);
}

const char *host_old_member_text(struct host *host)
{
	node_id_t node = node_set_first(replica_too_old(&host->replica));

	if (node == NODE_NONE)
		return NULL;
	return effect_text(&host->effects,
			   "the daemon of node %u is older than " OLDEST_RELEASE
			   ", so activation, resync and leg changes wait. Next: " UPGRADE_HELP,
			   node);
}

struct record_options host_options(const struct host *host)
{
	const struct core_config *config = &host->config;
	struct record_options options = {.fence_timeout_s = timeout_s(config->fence_timeout_ns),
					 .hang_timeout_s = timeout_s(config->hang_timeout_ns),
					 .fence_delay_ms = (uint32_t)(config->fence_delay_ns / NS_PER_MS),
					 .listed = host->configured};

	if (config->fence_program != NULL)
		(void)snprintf(options.fence_program, sizeof(options.fence_program), "%s",
			       config->fence_program);
	return options;
}

void host_check_invariants(const struct host *host)
{
	for (unsigned i = 0; i < host->watch_count; i++) {
		const struct fence_watch *watch = &host->watches[i];

		INVARIANT(watch_find(host, watch->node, watch->boot) == watch);
		INVARIANT(IMPLIES(watch->state != WATCH_SUSPECTED,
				  !host_has_member(host, watch->node, watch->boot)));
	}
}
