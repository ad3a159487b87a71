/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/legs/hang.h"

#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/heartbeat.h"

#define REPEAT_NS (1250 * NS_PER_MS)
#define ANSWER_NS (3 * CORE_NS_PER_S) /* a disk whose I/O has been pending for longer may hang, too */

static bool can_do_without(const struct context *context, unsigned suspect)
{
	leg_set_t others = superblock_in_sync(&context->superblock) & ~leg_bit(suspect);

	for (unsigned leg = 0; leg < LEGS && context->host->quorate; leg++)
		if (leg_set_has(others, leg) && disks_works(context, leg) &&
		    heartbeat_pending_ns(context, leg) < ANSWER_NS)
			return true;
	return false;
}

/* These writes hold up all later ones of their kind. */
static bool write_is_pending(const struct context *context, unsigned leg)
{
	return (context->area->in_round && context->area->round_disks[leg] != 0) ||
	       heartbeat_is_writing(context, leg);
}

static enum suspicion suspicion_of(const struct context *context, unsigned leg)
{
	const struct leg_change *proposal = &context->superblock.proposal;

	if (context->superblock.legs[leg].state == LEG_OUT)
		return write_is_pending(context, leg) ? SUSPICION_OUT : SUSPICION_NONE;
	if (disks_get(context, leg)->handle == 0 || !can_do_without(context, leg))
		return SUSPICION_NONE;
	if (!disks_works(context, leg) ||
	    (proposal->wanted && proposal->leg == leg && proposal->state == LEG_OUT))
		return SUSPICION_FAILING;
	return heartbeat_pending_ns(context, leg) > 0 ? SUSPICION_PENDING : SUSPICION_NONE;
}

static void fail_queued(const struct context *context, unsigned leg)
{
	effect_fail_queued(&context->host->effects, context->name, disks_get(context, leg)->major,
			   disks_get(context, leg)->minor);
}

static void watch_leg(const struct context *context, unsigned leg, struct suspect *suspect)
{
	enum suspicion suspicion = suspicion_of(context, leg);
	uint64_t now_ns = context->host->now_ns, timeout_ns = context->host->config.hang_timeout_ns;
	uint64_t pending_ns = heartbeat_pending_ns(context, leg);

	if (suspicion != suspect->suspicion) {
		/* Reads that hang on a closed disk would keep the next daemon waiting (hazard R2). */
		if (suspect->suspicion == SUSPICION_FAILING && context->superblock.legs[leg].state == LEG_OUT)
			fail_queued(context, leg);
		suspect->suspicion = suspicion;
		/* If both disks hung, this one gets some time to return after the other. */
		suspect->due_ns = now_ns + (suspicion == SUSPICION_PENDING ? timeout_ns / 3 : REPEAT_NS);
	}
	if (suspicion == SUSPICION_PENDING && now_ns + timeout_ns > suspect->due_ns + pending_ns)
		suspect->due_ns = now_ns + timeout_ns - pending_ns;
	if (suspicion == SUSPICION_NONE || !context_is_due(context, suspect->due_ns))
		return;
	fail_queued(context, leg);
	suspect->due_ns = now_ns + REPEAT_NS;
	context_wake(context, suspect->due_ns);
}

void hang_advance(struct hang *hang)
{
	for (unsigned leg = 0; leg < LEGS && hang->context->host->config.hang_timeout_ns != NEVER_NS; leg++)
		watch_leg(hang->context, leg, &hang->legs[leg]);
}
