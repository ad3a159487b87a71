/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/upkeep/heal.h"

#include <stdio.h>
#include <stdlib.h>
#include <syslog.h>

#include "common/invariant.h"
#include "common/memory.h"
#include "daemon/core/backoff.h"
#include "daemon/core/managed/metadata/change.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/managed/metadata/progress.h"
#include "daemon/core/managed/upkeep/claim.h"
#include "daemon/core/timers.h"

/*
 * How often all nodes are asked to look for a failed disk within the delay of `re-add-after`. These probes
 * are few, because each one reads the start of all disks on all nodes.
 */
#define PROBES_PER_DELAY 8

enum heal_state { HEAL_IDLE, HEAL_CLAIMING, HEAL_RUNNING, HEAL_STOPPING };

static const struct machine_state STATES[] = {
    [HEAL_IDLE] = {"idle", TO(HEAL_CLAIMING)},
    [HEAL_CLAIMING] = {"claiming", TO(HEAL_RUNNING) | TO(HEAL_IDLE)},
    [HEAL_RUNNING] = {"running", TO(HEAL_STOPPING) | TO(HEAL_IDLE)},
    [HEAL_STOPPING] = {"stopping", TO(HEAL_IDLE)},
};

/*
 * The state of the automatic re-add or replacement (healing) of one leg, from its failure by an error until
 * it has a disk again.
 */
struct outage {
	uint64_t since_s; /* when the leg failed, as the superblock records it */
	/* When this daemon learnt that the leg has failed by an error; 0: no such failure. */
	uint64_t begun_ns;
	/* Since when every search (probe) has found the failed disk on all nodes; 0: the last one has not. */
	uint64_t seen_ns;
	uint64_t probe_ns; /* when all nodes are next asked to look for the failed disk */
	/*
	 * All nodes have seen the failed disk throughout the delay of `re-add-after`
	 * (upkeep_re_add_delay_s()).
	 */
	bool is_steady;
	node_set_t running;
	uint64_t retry_ns[HEAL_METHODS_END], pause_ns[HEAL_METHODS_END];
	unsigned failures[HEAL_METHODS_END];
	char last_failure[HEAL_METHODS_END][OUTAGE_HEALING_BYTES];
};

struct heal {
	const struct context *context;
	struct visibility *visibility;
	struct machine state;
	enum heal_method method;
	uint64_t token, begun_ns, headers_ticket;
	struct outage outages[LEGS];
	/* The failed leg whose disk is being looked for, re-added or replaced; the legs take turns. */
	unsigned leg;
	/* The state of the automatic re-add or replacement of `leg`, which is an entry of `outages`. */
	struct outage *outage;
	bool is_probing; /* the nodes are looking for the disk of `leg` */
};

struct heal *heal_new(const struct context *context, struct visibility *visibility)
{
	struct heal *heal = memory_new(sizeof(*heal));

	*heal = (struct heal){.context = context,
			      .visibility = visibility,
			      .state.states = STATES,
			      .outage = heal->outages};
	return heal;
}

void heal_free(struct heal *heal)
{
	free(heal);
}

bool heal_claims(const struct heal *heal)
{
	return heal->state.now != HEAL_IDLE;
}

static bool move(struct heal *heal, enum heal_state next)
{
	context_move(heal->context, &heal->state, "healing", next);
	return true;
}

static void follow_outage(struct heal *heal, unsigned leg)
{
	const struct superblock *superblock = &heal->context->superblock;
	struct outage *outage = &heal->outages[leg];

	if (!leg_set_has(superblock_failed(superblock) & superblock->upkeep.failed_by_error, leg))
		outage->begun_ns = 0;
	else if (outage->begun_ns == 0 || outage->since_s != superblock->legs[leg].since_s)
		*outage = (struct outage){.since_s = superblock->legs[leg].since_s,
					  .begun_ns = heal->context->host->now_ns};
}

/*
 * When the set of running nodes changes, reset the pauses between attempts to re-add or replace a failed leg.
 * An attempt often fails because of one node, which may now have stopped, left or returned.
 */
static void follow_nodes(const struct context *context, struct outage *outage)
{
	node_set_t running = nodes_running(context);

	if (running == outage->running)
		return;
	outage->running = running;
	for (enum heal_method method = HEAL_RE_ADD; method < HEAL_METHODS_END; method++) {
		outage->pause_ns[method] = 0;
		if (outage->retry_ns[method] > context->host->now_ns + COMMAND_NS)
			outage->retry_ns[method] = context->host->now_ns + COMMAND_NS;
	}
}

/*
 * True if this node may automatically re-add or replace (heal) the leg `heal->leg`. Only the leader heals,
 * and not while a node is unreachable, because that node may still be healing.
 */
static bool may_heal(const struct heal *heal)
{
	const struct context *context = heal->context;

	return heal->outage->begun_ns != 0 && upkeep_heals(&context->superblock.upkeep) &&
	       claim_refusal(context) == NULL && nodes_leader(context) == context->node &&
	       standing_nodes(context, STANDING_ABSENT) == 0 && !context_superblock_is_old(context) &&
	       !context->superblock.proposal.wanted && !change_request(context)->wanted &&
	       disks_all_work(context);
}

/* --- when to heal --- */

static void forget_probes(struct heal *heal)
{
	heal->outage->seen_ns = 0;
	heal->outage->is_steady = false;
	heal->is_probing = visibility_take_probe(heal->visibility) == PROBE_PENDING;
}

static void take_probe(struct heal *heal, bool is_seen, uint64_t delay_ns)
{
	struct outage *outage = heal->outage;
	uint64_t now_ns = heal->context->host->now_ns, pause_ns = delay_ns / PROBES_PER_DELAY;

	if (!is_seen || outage->seen_ns == 0)
		outage->seen_ns = is_seen ? now_ns : 0;
	outage->is_steady = is_seen && now_ns >= outage->seen_ns + delay_ns;
	if (pause_ns < RETRY_LATER_NS)
		pause_ns = RETRY_LATER_NS;
	outage->probe_ns = now_ns + (pause_ns < POLL_IDLE_NS ? pause_ns : POLL_IDLE_NS);
}

/*
 * Take the result of the last probe, which asks all nodes whether they see the failed disk, and begin the
 * next probe if it is due. Returns true if a probe has begun.
 */
static bool probe(struct heal *heal)
{
	const struct context *context = heal->context;
	uint64_t delay_ns = upkeep_re_add_delay_s(&context->superblock.upkeep) * CORE_NS_PER_S;
	enum visibility_probe result = visibility_take_probe(heal->visibility);

	heal->is_probing = result == PROBE_PENDING;
	if (delay_ns == 0) {
		forget_probes(heal);
		return false;
	}
	if (result == PROBE_SEEN || result == PROBE_NOT_SEEN)
		take_probe(heal, result == PROBE_SEEN, delay_ns);
	return context_is_due(context, heal->outage->probe_ns) &&
	       context_is_due(context, heal->outage->retry_ns[HEAL_RE_ADD]) &&
	       visibility_probe(heal->visibility, &context->superblock.legs[heal->leg].disk);
}

static bool is_due(const struct heal *heal, enum heal_method method)
{
	const struct context *context = heal->context;
	const struct upkeep_settings *settings = &context->superblock.upkeep.settings;

	if (method == HEAL_RE_ADD)
		return settings->values[SETTING_RE_ADD_AFTER] != 0 && heal->outage->is_steady;
	return settings->values[SETTING_SPARE_AFTER] != 0 &&
	       context_is_due(context, heal->outage->begun_ns +
					   settings->values[SETTING_SPARE_AFTER] * CORE_NS_PER_S) &&
	       context_is_due(context, heal->outage->retry_ns[HEAL_SPARE]);
}

static bool watch_leg(struct heal *heal)
{
	const struct context *context = heal->context;

	if (!may_heal(heal)) {
		forget_probes(heal);
		return false;
	}
	if (claim_other_node(context, TASK_HEAL) != NODE_NONE || claim_is_delivered(context, TASK_HEAL))
		return false;
	if (probe(heal)) {
		heal->is_probing = true;
		return true;
	}
	for (heal->method = HEAL_RE_ADD; heal->method < HEAL_METHODS_END; heal->method++)
		if (is_due(heal, heal->method)) {
			heal->headers_ticket = peers_ask(context->peers);
			return move(heal, HEAL_CLAIMING);
		}
	return false;
}

/*
 * For each failed leg in turn, start what is due: a search for its disk on all nodes (a probe), or an attempt
 * to re-add or replace it. A leg keeps its turn until its probe has ended.
 */
static bool watch(struct heal *heal)
{
	for (unsigned turn = 0; turn < LEGS; turn++) {
		if (watch_leg(heal))
			return true;
		if (heal->is_probing || superblock_failed(&heal->context->superblock) == 0)
			break;
		heal->leg = (heal->leg + 1) % LEGS;
		heal->outage = &heal->outages[heal->leg];
	}
	return false;
}

/* --- one attempt --- */

/*
 * Assert that no other node is re-adding or replacing a leg automatically, that the settings allow this
 * method (re-add or spare), and that the leg has failed by an error and not by a command.
 */
static void check_attempt(const struct heal *heal)
{
	const struct context *context = heal->context;
	const struct superblock *superblock = &context->superblock;
	bool re_adds = heal->method == HEAL_RE_ADD;

	INVARIANT(leg_set_has(superblock_failed(superblock) & superblock->upkeep.failed_by_error, heal->leg));
	INVARIANT(superblock->upkeep.settings.values[re_adds ? SETTING_RE_ADD_AFTER : SETTING_SPARE_AFTER] !=
		  0);
	INVARIANT(context->host->now_ns >= heal->outage->retry_ns[heal->method] &&
		  IMPLIES(re_adds, heal->outage->is_steady));
	INVARIANT(context_is_active(context) && context->host->quorate &&
		  nodes_leader(context) == context->node);
	INVARIANT(claim_is_delivered(context, TASK_HEAL) &&
		  claim_other_node(context, TASK_HEAL) == NODE_NONE);
	INVARIANT(peers_answered(context->peers, heal->headers_ticket) &&
		  standing_nodes(context, STANDING_ABSENT) == 0);
	INVARIANT(!superblock->proposal.wanted && !change_request(context)->wanted);
	INVARIANT(!context_superblock_is_old(context) && disks_all_work(context));
}

static bool start(struct heal *heal)
{
	const struct context *context = heal->context;
	enum claim_verdict verdict = claim_judge(context, TASK_HEAL);
	struct effect *effect;

	if (verdict == CLAIM_LOST || !may_heal(heal) || !is_due(heal, heal->method))
		return move(heal, HEAL_IDLE);
	/*
	 * Wait until CPG has delivered this node's claim to be the only one that restores a leg. Also wait
	 * for a new read of the slot headers, because older ones may not show a node that has activated the
	 * mirror and is unreachable now.
	 */
	if (verdict == CLAIM_PENDING || !peers_answered(context->peers, heal->headers_ticket))
		return false;
	check_attempt(heal);
	log_mirror(context, LOG_NOTICE,
		   heal->method == HEAL_RE_ADD ? "all nodes reach the disk of leg %u again: re-adding it"
					       : "leg %u is still out: replacing it with a spare",
		   context_number(context, heal->leg));
	heal->token = disks_token(context, FOR_HEAL);
	heal->begun_ns = context->host->now_ns;
	effect = effect_add(&context->host->effects, EFFECT_HEAL, heal->token);
	effect->heal.name = context->name;
	effect->heal.leg = context_number(context, heal->leg);
	effect->heal.method = heal->method;
	return move(heal, HEAL_RUNNING);
}

/*
 * Stop the automatic re-add or replacement if it has stalled, or if this node has lost quorum or the mirror
 * is no longer active here. In the last two cases, the other nodes may soon ignore this node's claim to that
 * task, and start an attempt of their own.
 */
static bool stop_if_needed(struct heal *heal)
{
	const struct context *context = heal->context;

	if (context_is_active(context) && context->host->quorate &&
	    !progress_has_timed_out(context, heal->begun_ns, STALL_NS))
		return false;
	(void)effect_add(&context->host->effects, EFFECT_HEAL_STOP, heal->token);
	return move(heal, HEAL_STOPPING);
}

static void note_failure(const struct heal *heal, const char *text)
{
	const char *what = heal->method == HEAL_RE_ADD ? "re-add" : "replacement";
	const struct context *context = heal->context;
	struct outage *outage = heal->outage;

	outage->failures[heal->method]++;
	(void)snprintf(outage->last_failure[heal->method], OUTAGE_HEALING_BYTES,
		       "the automatic %s of leg %u has failed (attempt %u, node %u): %s", what,
		       context_number(context, heal->leg), outage->failures[heal->method], context->node,
		       text);
	log_mirror(context, LOG_WARNING, "the automatic %s has failed, and is not repeated for %llu s: %s",
		   what, (unsigned long long)(outage->pause_ns[heal->method] / CORE_NS_PER_S), text);
}

const char *heal_failure(const struct heal *heal, enum heal_method method)
{
	unsigned setting = method == HEAL_RE_ADD ? SETTING_RE_ADD_AFTER : SETTING_SPARE_AFTER;

	if (heal->context->superblock.upkeep.settings.values[setting] == 0)
		return NULL;
	for (const struct outage *outage = heal->outages; outage < heal->outages + LEGS; outage++)
		if (outage->begun_ns != 0 && outage->failures[method] > 0)
			return outage->last_failure[method];
	return NULL;
}

void heal_ended(struct heal *heal, int error, const char *text)
{
	uint64_t *pause_ns = &heal->outage->pause_ns[heal->method];

	INVARIANT(heal->state.now == HEAL_RUNNING || heal->state.now == HEAL_STOPPING);
	*pause_ns = backoff_double(*pause_ns, COMMAND_NS, 2 * STALL_NS);
	heal->outage->retry_ns[heal->method] = heal->context->host->now_ns + *pause_ns;
	if (heal->method == HEAL_RE_ADD)
		forget_probes(heal);
	if (error != 0)
		note_failure(heal, text);
	else
		heal->outage->failures[heal->method] = 0;
	(void)move(heal, HEAL_IDLE);
}

bool heal_advance(struct heal *heal)
{
	for (unsigned leg = 0; leg < LEGS; leg++) {
		follow_outage(heal, leg);
		if (heal->outages[leg].begun_ns != 0 && replica_is_complete(&heal->context->host->replica))
			follow_nodes(heal->context, &heal->outages[leg]);
	}
	switch (heal->state.now) {
	case HEAL_IDLE: return watch(heal);
	case HEAL_CLAIMING: return start(heal);
	case HEAL_RUNNING: return stop_if_needed(heal);
	default: return false;
	}
}

/* --- invariants --- */

void heal_check_waits(const struct heal *heal)
{
	INVARIANT(heal->outage == &heal->outages[heal->leg]);
	INVARIANT(IMPLIES(heal->state.now == HEAL_CLAIMING || heal->state.now == HEAL_RUNNING,
			  context_is_active(heal->context) && heal->context->host->quorate));
}
