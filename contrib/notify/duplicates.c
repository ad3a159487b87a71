/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "contrib/notify/duplicates.h"

#include <string.h>

#include "contrib/notify/problems.h"
#include "daemon/ctl/client/connection.h"
#include "daemon/ctl/client/members.h"
#include "protocol/node_record.h"

/* A mark has the time of the loss, then this bit, and then a hash of the address. So later marks are greater. */
#define ENDED (UINT64_C(1) << 16)

/* 0 if there is no loss, or if the receiver may be this node's own: a hook, or a local mailbox. */
static uint64_t mark_of_loss(struct json_object *problem, const struct channel *channel)
{
	uint64_t loss_s = member(problem, "mailed") != NULL ? member_number(problem, "event_s") : 0;

	if (loss_s == 0 || *channel->hook != '\0' || strchr(channel->address, '@') == NULL ||
	    strstr(channel->address, "@localhost") != NULL)
		return 0;
	return loss_s * 2 * ENDED + (node_record_hash_name(channel->address) >> 16);
}

bool duplicates_drop(struct json_object *problems, const struct channel *channel)
{
	struct json_object_iter each;
	bool was_news = false;

	json_object_object_foreachC(problems, each)
	{
		uint64_t mark = mark_of_loss(each.val, channel), mailed = member_number(each.val, "mailed");

		if (mark == 0 || (mailed & ~ENDED) != mark || member_flag(each.val, "is_local"))
			continue;
		was_news |= member_flag(each.val, "is_worse") ||
			    (mailed != mark && problem_has_ended(each.val));
		problem_mark_reported(each.val, mailed != mark);
	}
	return was_news;
}

void duplicates_prevent(struct json_object *problems, const struct channel *channel, const char *run_dir)
{
	struct json_object_iter each;

	json_object_object_foreachC(problems, each)
	{
		struct control_request request = {.type = CONTROL_MAILED,
						  .mark = mark_of_loss(each.val, channel)};

		if (request.mark == 0)
			continue;
		request.mark |= problem_has_ended(each.val) ? ENDED : 0;
		(void)snprintf(request.name, sizeof(request.name), "%s", each.key);
		json_object_put(daemon_ask(run_dir, &request).object);
	}
}
