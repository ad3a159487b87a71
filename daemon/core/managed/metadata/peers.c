/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/metadata/peers.h"

#include <string.h>

#include "common/invariant.h"
#include "daemon/core/backoff.h"
#include "protocol/disk/salvage.h"

void peers_set_reports(struct peers *peers, const struct mirror_reports *reports)
{
	peers->reports = reports;
	peers->version++;
}

uint64_t peers_ask(struct peers *peers)
{
	peers->wanted = peers->begun + 1;
	return peers->wanted;
}

bool peers_answered(const struct peers *peers, uint64_t ticket)
{
	return peers->finished >= ticket;
}

struct extent peers_extent(uint32_t slots)
{
	return (struct extent){.offset_bytes = superblock_header_offset(1),
			       .size_bytes = slots * BLOCK_BYTES};
}

void peers_begin_read(struct peers *peers, unsigned leg)
{
	peers->reading[leg] = ++peers->begun;
}

static void check_node_sets(const struct peers *peers)
{
	for (node_id_t node = 1; node <= peers->count; node++) {
		const struct slot_header *header = &peers->headers[node - 1];

		INVARIANT(node_set_has(peers->in_use, node) == (header->state == SLOT_IN_USE));
		INVARIANT(node_set_has(peers->released, node) == (header->state == SLOT_LEFT));
		INVARIANT(node_set_has(peers->reconnecting, node) == header->reconnect_open);
		INVARIANT(IMPLIES(node_set_has(peers->recovered, node), header->life != 0));
	}
}

void peers_update(struct peers *peers, const struct host *host, unsigned leg, const uint8_t *bytes,
		  size_t size)
{
	node_id_t slots = (node_id_t)(size / BLOCK_BYTES);
	bool changed = false;

	peers->leg = leg;
	if (slots > peers->count)
		peers->count = slots;
	for (node_id_t node = 1; node <= slots; node++, bytes += BLOCK_BYTES) {
		struct slot_header *header = &peers->headers[node - 1];

		if (memcmp(peers->sectors[node - 1], bytes, sizeof(peers->sectors[0])) == 0)
			continue;
		memcpy(peers->sectors[node - 1], bytes, sizeof(peers->sectors[0]));
		node_set_put(&peers->unreadable, node, slot_header_decode(bytes, node, header) != 0);
		node_set_put(&peers->in_use, node, header->state == SLOT_IN_USE);
		node_set_put(&peers->released, node, header->state == SLOT_LEFT);
		node_set_put(&peers->reconnecting, node, header->reconnect_open);
		(void)loss_alarm_merge(&peers->alarm, header->alarm);
		peers->changed_ns[node - 1] = host->now_ns;
		peers->version++;
		changed = true;
	}
	for (node_id_t node = 1; changed && node <= peers->count; node++)
		node_set_put(&peers->recovered, node,
			     peers_recovered_incarnation(peers, node, peers->headers[node - 1].life));
	if (changed && invariants_are_checked())
		check_node_sets(peers);
}

void peers_take(struct peers *peers, const struct host *host, unsigned leg, const uint8_t *bytes, size_t size)
{
	uint64_t number = peers->reading[leg];

	/* What was read from the other leg meanwhile is newer. */
	if (number <= peers->finished)
		return;
	if (bytes == NULL || size < BLOCK_BYTES) {
		/* The questions stay open: the next read answers them. */
		peers->wanted = peers->begun + 1;
		peers->retry_ns = backoff_retry_ns(&peers->failing_since_ns, host->now_ns);
		return;
	}
	peers_update(peers, host, leg, bytes, size);
	INVARIANT(peers->finished < number && number <= peers->begun);
	peers->finished = number;
	peers->failing_since_ns = 0;
}

void peers_retry_now(struct peers *peers)
{
	peers->retry_ns = 0;
}

bool peers_is_salvaged(const struct peers *peers, node_id_t node)
{
	return salvage_is_marker(peers->sectors[node - 1]);
}

node_set_t peers_all_unreadable(const struct peers *peers)
{
	return peers->unreadable;
}

bool peers_unreadable(const struct peers *peers, node_id_t node)
{
	return node_set_has(peers->unreadable, node);
}

static node_set_t awaiting_rewrite(const struct peers *peers)
{
	return peers->unreadable & peers->reports->users;
}

bool peers_awaits_rewrite(const struct peers *peers, node_id_t node)
{
	return node_set_has(awaiting_rewrite(peers), node);
}

bool peers_recovered_incarnation(const struct peers *peers, node_id_t node, uint64_t life)
{
	for (unsigned i = 0; i < peers->count && life != 0; i++)
		if (i + 1 != node && peers->headers[i].adopted[node - 1] == life)
			return true;
	return false;
}

/* The same damage may have been recovered before. */
static node_set_t recovered(const struct peers *peers)
{
	return peers->recovered & ~awaiting_rewrite(peers);
}

bool peers_is_recovered(const struct peers *peers, node_id_t node)
{
	return node_set_has(recovered(peers), node);
}

node_set_t peers_in_use(const struct peers *peers)
{
	return peers->in_use & ~recovered(peers);
}

node_set_t peers_released(const struct peers *peers)
{
	return peers->released & ~recovered(peers);
}

bool peers_bar(const struct peers *peers, node_id_t node)
{
	return node_set_has(peers_in_use(peers), node);
}

bool peers_reconnect_open(const struct peers *peers)
{
	return (peers->reconnecting & ~peers->recovered) != 0;
}
