/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/discovery/unreadable.h"

#include <syslog.h>

#include "daemon/core/managed/metadata/disk_io.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/heartbeat.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "protocol/disk/salvage.h"
#include "daemon/core/timers.h"

void unreadable_fini(struct unreadable *unreadable)
{
	bitmaps_fini(&unreadable->own);
}

/* --- salvaged reads, in which a substitute has replaced an unreadable block --- */

/*
 * True if each unreadable block in this read of the superblock area belongs to a node that uses the mirror.
 * That node's heartbeats will rewrite the block.
 */
static bool heartbeats_will_repair(const struct context *context, const struct event *event)
{
	for (size_t block = 0; block < event->io.size / BLOCK_BYTES; block++) {
		const struct report *owner = context_report(context,
							    (node_id_t)(block / BLOCKS_PER_NODE + 1));

		if (owner == NULL &&
		    salvage_is_marker(event->io.bytes + block * BLOCK_BYTES + HEARTBEAT_OFFSET))
			return false;
	}
	return true;
}

void unreadable_note_failed(const struct context *context, leg_set_t legs)
{
	context->unreadable->failed = legs;
}

/*
 * True if this leg may be failed for an unreadable metadata block, because another leg can take over. A leg
 * whose disk hangs cannot take over. The daemon ends a hang by making the disk's I/O fail, but only while
 * another leg still counts as working (faults/hang.c).
 */
static bool can_give_up(const struct context *context, unsigned leg)
{
	leg_set_t others = disks_serving(context) & ~disks_suspects(context) & ~leg_bit(leg);

	others &= ~context->unreadable->failed;
	for (unsigned other = 0; other < LEGS; other++)
		if (leg_set_has(others, other) && !disk_io_is_silent(context, other, DISK_SILENT_NS))
			return disks_is_dispensable(context, leg);
	return false;
}

/*
 * If a metadata read has met an unreadable block, an active node fails the leg, provided that another leg can
 * serve. `re-add` then rewrites all metadata of the disk.
 *
 * A node that is not active may be unable to fail a leg. If the block is in a slot, that node reads the slots
 * from another leg instead. If it is in the superblock area, the node uses the rest of that area.
 */
const uint8_t *unreadable_filter(const struct context *context, const struct event *event)
{
	enum purpose purpose = TOKEN_PURPOSE(event->token);
	bool is_slot = purpose != FOR_HEARTBEATS && purpose != FOR_SUPERBLOCKS;
	unsigned leg = TOKEN_LEG(event->token);

	if (event->io.errors[0] == 0 && !event->io.salvaged)
		return event->io.bytes;
	if (!disks_token_is_current(context, event->token))
		return NULL;
	if (event->io.errors[0] == 0 && !context_is_active(context))
		return is_slot && disks_avoid_slots(context, leg) ? NULL : event->io.bytes;
	if (event->io.errors[0] == 0 &&
	    (!can_give_up(context, leg) || (!is_slot && heartbeats_will_repair(context, event))))
		return event->io.bytes;
	(event->io.errors[0] == 0 ? disks_give_up : disks_fail)(context, leg,
								"its metadata could not be read");
	/*
	 * Still return the heartbeats that were readable. The kernel uses the disk until its leg has failed,
	 * so the check for a rollback must continue.
	 */
	return event->io.errors[0] == 0 && purpose == FOR_HEARTBEATS ? event->io.bytes : NULL;
}

/*
 * Readers replace an unreadable slot header by a substitute, which they derive from the last heartbeats of
 * the slot's node (protocol/disk/salvage.c). A node that takes over the slot's bitmaps records that
 * substitute. So write new heartbeats before the header is rewritten. If it becomes unreadable again, it then
 * gets a different substitute, and the old record does not make the slot count as taken over.
 */
bool unreadable_awaits_heartbeats(const struct context *context)
{
	return peers_is_salvaged(context->peers, context->node) && !heartbeat_is_settled(context);
}

/*
 * With the old superblock format, version 1, a read of the superblock area tolerates an unreadable block only
 * if the node that owns the block has never used its slot. If this node wrote its slot header while its own
 * block is unreadable, all reads of that disk's superblock area would fail.
 */
leg_set_t unreadable_withholds_slot(const struct context *context)
{
	leg_set_t legs = 0;

	for (unsigned leg = 0; leg < LEGS; leg++) {
		const struct heartbeats *disk = heartbeat_disk(context, leg);

		if (disk != NULL && disk->nodes[context->node - 1].has_marker && !disk->rebuilding &&
		    !generation_has_epoch(disk->generation))
			legs |= leg_bit(leg);
	}
	return legs;
}

/* --- slot headers --- */

node_id_t unreadable_node(const struct context *context)
{
	return node_set_first(peers_all_unreadable(context->peers) & peers_in_use(context->peers) &
			      nodes_others(context));
}

/*
 * This node's own unreadable slot header is always left to the activation's check for heartbeats of another
 * host. Another node's header is left to it only if there is no cluster, and that node's last heartbeat does
 * not show it as active. If that node has crashed while active, the administrator must run `confirm-dead`, as
 * with a readable header.
 */
bool unreadable_is_left_to_admission(const struct context *context, node_id_t node)
{
	return peers_is_salvaged(context->peers, node) &&
	       (node == context->node ||
		(context->host->config.alone && !heartbeat_shows_active(context, node)));
}

void unreadable_reclaim(const struct context *context)
{
	const struct core_config *config = &context->host->config;

	if (!peers_unreadable(context->peers, config->node))
		return;
	/*
	 * Put this node's boot ID into its damaged slot header again. Readers substitute another ID for such
	 * a header, and may conclude from it that the node is dead. But the device-mapper devices that a
	 * previous daemon has left on this node may still write.
	 */
	(void)slot_reclaim(context->slot, context->host);
	if (!peers_is_recovered(context->peers, config->node))
		slot_resync_all(context->slot, context_regions(context));
}

/*
 * Reads the slot headers at least every POLL_HEADER_NS, so that even an idle node notices if its own has
 * become unreadable. The writes of the other nodes wait until it has rewritten that header.
 */
static void read_own_header(const struct context *context)
{
	struct unreadable *unreadable = context->unreadable;

	if (!context_is_active(context) || !nodes_others_are_present(context))
		return;
	if (unreadable->headers_read != peers_reads_begun(context->peers)) {
		unreadable->headers_read = peers_reads_begun(context->peers);
		unreadable->headers_ns = context->host->now_ns;
	}
	if (context_is_due(context, unreadable->headers_ns + POLL_HEADER_NS))
		(void)peers_ask(context->peers);
}

/*
 * Rewrites this node's unreadable header, and repeats that only if a later read fails too. On a slow disk, a
 * needless rewrite would hold up the marks.
 */
static void rewrite_own_header(const struct context *context)
{
	struct unreadable *unreadable = context->unreadable;

	if (!slot_is_durable(context->slot, unreadable->rewrite_version))
		return;
	if (unreadable->rewrite_version != 0 && unreadable->rewrite_ticket == 0)
		unreadable->rewrite_ticket = peers_ask(context->peers);
	if (!peers_answered(context->peers, unreadable->rewrite_ticket))
		return;
	log_mirror(context, LOG_WARNING, "this node's slot header is unreadable, and is rewritten");
	unreadable->rewrite_version = slot_rewrite_header(context->slot);
	unreadable->rewrite_ticket = 0;
}

static void watch_headers(const struct context *context)
{
	struct host *host = context->host;
	bool own;

	if (!peers_unreadable(context->peers, context->node))
		context->unreadable->rewrite_version = 0;
	if (peers_all_unreadable(context->peers) == 0)
		return;
	for (node_id_t node = 1; node <= context->superblock.slots && context_is_in_use(context); node++)
		if (node != context->node && unreadable_is_left_to_admission(context, node))
			standing_note_ended(context, node);
	own = peers_unreadable(context->peers, host->config.node) && context_is_active(context);
	if (!own && unreadable_node(context) == NODE_NONE)
		return;
	if (host->now_ns >= context->unreadable->reread_ns) {
		context->unreadable->reread_ns = host->now_ns + RETRY_LATER_NS;
		nodes_poll_headers(context);
		if (own)
			rewrite_own_header(context);
	}
	context_wake(context, context->unreadable->reread_ns);
}

/*
 * Rewrites this node's slot if the header on disk has another boot ID. A host with the same node ID can write
 * the slot before it notices the conflict. Its deactivation or death would then void this node's marks.
 */
static void restore_own_slot(const struct context *context)
{
	const struct slot_header *header = peers_header(context->peers, context->node);

	if (!context_is_active(context) || header->boot == 0 || header->boot == context->host->config.boot ||
	    peers_unreadable(context->peers, context->node) ||
	    !context_is_due(context, context->unreadable->reread_ns))
		return;
	context->unreadable->reread_ns = context->host->now_ns + RETRY_LATER_NS;
	(void)slot_rewrite(context->slot, context_regions(context));
	nodes_poll_headers(context);
}

/* --- bitmaps --- */

static void plan_bitmap_check(const struct context *context)
{
	bitmaps_begin(&context->unreadable->own, context->node);
	context->unreadable->check_ns = context->host->now_ns + POLL_IDLE_NS;
}

/*
 * Reads this node's own bitmaps periodically while a leg is rebuilding, to find unreadable blocks. Other
 * nodes take such a block as having all regions set, so the rebuild would never complete. Only the block's
 * owner can rewrite it.
 */
static void check_bitmaps(const struct context *context)
{
	struct unreadable *unreadable = context->unreadable;
	const struct superblock *superblock = &context->superblock;

	if (unreadable->own.reading)
		return;
	if (!context_is_active(context) || superblock_members(superblock) == superblock_in_sync(superblock)) {
		unreadable->check_ns = 0;
		return;
	}
	if (unreadable->check_ns == 0 || (context_is_due(context, unreadable->check_ns) &&
					  bitmaps_advance(&unreadable->own, context, FOR_BITMAP_CHECK)))
		plan_bitmap_check(context);
	context_wake(context, unreadable->check_ns);
	context_wake(context, unreadable->own.retry_ns);
}

void unreadable_bitmaps_read(const struct context *context, const struct event *event)
{
	const uint8_t *bytes = unreadable_filter(context, event);

	bitmaps_take(&context->unreadable->own, context->host, &context->superblock, bytes, event->io.size);
	/*
	 * After an error, wait for the next periodic check instead of retrying. No I/O waits for this check
	 * of the node's own bitmaps, so a failing disk can be spared the retries.
	 */
	if (bytes == NULL)
		plan_bitmap_check(context);
	if (bytes == NULL || !event->io.salvaged || !context_is_active(context))
		return;
	log_mirror(context, LOG_WARNING, "a block of this node's bitmaps is unreadable, and is rewritten");
	(void)slot_rewrite(context->slot, context_regions(context));
}

void unreadable_advance(const struct context *context)
{
	read_own_header(context);
	restore_own_slot(context);
	watch_headers(context);
	check_bitmaps(context);
}
