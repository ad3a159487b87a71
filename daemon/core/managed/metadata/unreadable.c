/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/metadata/unreadable.h"

#include <syslog.h>

#define REREAD_NS CORE_NS_PER_S

node_id_t unreadable_node(const struct context *context)
{
	const struct peers *peers = context->peers;

	for (node_id_t node = 1; node <= context->superblock.areas; node++)
		if (node != context->node && peers_unreadable(peers, node) && peers_bar(peers, node))
			return node;
	return NODE_NONE;
}

void unreadable_reclaim(const struct context *context)
{
	const struct core_config *config = &context->host->config;

	if (!peers_unreadable(context->peers, config->node))
		return;
	/* The boot that stands for the damage may count as dead, while inherited devices still write. */
	context->area->header.machine = config->machine;
	context->area->header.boot = config->boot;
	if (!peers_adopted(context->peers, config->node))
		area_add_all_dirt(context->area, context_regions(context));
}

void unreadable_advance(const struct context *context)
{
	struct host *host = context->host;
	bool own;

	if (context->peers->unreadable == 0)
		return;
	own = peers_unreadable(context->peers, host->config.node) && context_is_active(context);
	if (!own && unreadable_node(context) == NODE_NONE)
		return;
	if (host->now_ns >= context->unreadable->reread_ns) {
		context->unreadable->reread_ns = host->now_ns + REREAD_NS;
		(void)peers_ask(context->peers);
		if (own) {
			effect_log(&host->effects, LOG_WARNING,
				   "%s: this node's slot header is unreadable, and is rewritten",
				   context->name);
			area_header_changed(context->area);
		}
	}
	context_wake(context, context->unreadable->reread_ns);
}
