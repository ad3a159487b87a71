/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/system/deferred.h"

#include <stdlib.h>

static void on_expired(void *data)
{
	struct deferred *deferred = data;
	const struct deferred call = *deferred;

	/* The callee may free `deferred` or schedule it again. */
	*deferred = (struct deferred){0};
	call.call_fn(call.context);
}

void deferred_schedule(struct deferred *deferred, qb_loop_t *loop, enum qb_loop_priority priority,
		       void (*call_fn)(void *context), void *context)
{
	deferred_cancel(deferred);
	*deferred = (struct deferred){.loop = loop, .call_fn = call_fn, .context = context};
	if (qb_loop_timer_add(loop, priority, 0, deferred, on_expired, &deferred->timer) != 0)
		abort();
}

void deferred_cancel(struct deferred *deferred)
{
	if (deferred->loop != NULL)
		(void)qb_loop_timer_del(deferred->loop, deferred->timer);
	*deferred = (struct deferred){0};
}
