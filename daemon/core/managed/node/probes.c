/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/node/probes.h"

#include "common/invariant.h"

static void add_effect(struct host *host, enum effect_type type, node_id_t node)
{
	struct effect *effect = effect_add(&host->effects, type, 0);

	effect->fence.node = node;
	effect->fence.boot = host->probes[node - 1].serial;
	effect->fence.probe = true;
	effect->fence.lacks_proof = fencing_idle_proof(host->config.fencing, host->other_modes[node - 1]) ==
				    FENCING_NONE;
}

static bool has_slot(node_id_t node)
{
	return node != NODE_NONE && node <= SLOTS_MAX;
}

bool probes_is_pending(const struct host *host, node_id_t node)
{
	return has_slot(node) && host->probes[node - 1].serial != 0;
}

static void finish(struct host *host, node_id_t node, bool idle)
{
	if (probes_is_pending(host, node))
		add_effect(host, EFFECT_FENCE_UNWATCH, node);
	host->probes[node - 1].serial = 0;
	host->probes[node - 1].idle = idle;
}

void probes_start(struct host *host, node_id_t node)
{
	struct probe_state *probe = &host->probes[node - 1];

	if (!host->quorate || replica_is_member(&host->replica, node) || probe->idle || probe->serial != 0)
		return;
	INVARIANT(probe->serial == 0);
	probe->serial = host_random(host);
	probe->started_ns = host->now_ns;
	add_effect(host, EFFECT_FENCE_WATCH, node);
}

void probes_answer(struct host *host, node_id_t node, uint64_t serial)
{
	if (probes_is_pending(host, node) && host->probes[node - 1].serial == serial)
		finish(host, node, true);
}

void probes_confirm(struct host *host, node_id_t node)
{
	if (has_slot(node) && !replica_is_member(&host->replica, node))
		finish(host, node, true);
}

void probes_invalidate(struct host *host)
{
	for (node_id_t node = 1; node <= SLOTS_MAX; node++) {
		if (replica_is_member(&host->replica, node) || !host->quorate)
			finish(host, node, false);
	}
}

void probes_check_invariants(const struct host *host)
{
	for (node_id_t node = 1; node <= SLOTS_MAX; node++) {
		const struct probe_state *probe = &host->probes[node - 1];
		bool is_member = node_set_has(host->replica.members, node);

		INVARIANT(IMPLIES(is_member, !probe->idle && probe->serial == 0));
		INVARIANT(IMPLIES(probe->serial != 0, host->quorate && !probe->idle));
	}
}
