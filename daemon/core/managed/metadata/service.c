/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/metadata/service.h"

#include <string.h>

#include "common/invariant.h"
#include "daemon/core/managed/metadata/heartbeat.h"

bool service_is_frozen(const struct context *context)
{
	return context->service->state == SERVICE_FROZEN;
}

static enum service_state current_state(const struct context *context)
{
	if (!context_devices_exist(context))
		return SERVICE_UNKNOWN;
	if (context->devices.now == DEVICES_FROZEN)
		return SERVICE_FROZEN;
	if (context->devices.now == DEVICES_LIVE)
		return context_is_active(context) ? SERVICE_RUNNING : SERVICE_UNKNOWN;
	if (phase_has(context, TRAIT_ENDING_WRITES) && !service_is_frozen(context))
		return SERVICE_UNKNOWN;
	return context->service->state;
}

/*
 * Update the list of activation IDs (incarnations) that this node's slot headers may show. Once an activation
 * is complete, its ID is on all legs in use, and so replaces the list. The ID of a later, incomplete
 * activation may have reached only some legs, so it is added.
 */
static void note_incarnation(const struct context *context, uint64_t incarnations[SERVICE_INCARNATIONS])
{
	uint64_t current = slot_header(context->slot)->life;

	if (context_participates(context)) {
		memset(incarnations, 0, SERVICE_INCARNATIONS * sizeof(*incarnations));
		incarnations[0] = current;
	} else if (context_is_in_use(context) && current != incarnations[0] && current != incarnations[1]) {
		memmove(incarnations + 2, incarnations + 1,
			(SERVICE_INCARNATIONS - 2) * sizeof(*incarnations));
		incarnations[1] = current;
	}
}

void service_update(const struct context *context)
{
	struct service_note *stored = context->service, note = *stored;

	note.state = current_state(context);
	note_incarnation(context, note.incarnations);
	if (note.state == stored->state &&
	    memcmp(note.incarnations, stored->incarnations, sizeof(note.incarnations)) == 0)
		return;
	*stored = note;
	heartbeat_remember(context, true);
}

/*
 * Assert that the note in the run directory about the mirror's devices is up to date. It must be so whenever
 * this daemon waits for events, because the next daemon relies on it.
 */
void service_check_waits(const struct context *context)
{
	const struct service_note *note = context->service;
	unsigned devices = context->devices.now;
	uint64_t life = slot_header(context->slot)->life;

	INVARIANT(IMPLIES(devices == DEVICES_NONE || devices == DEVICES_REMOVED,
			  note->state == SERVICE_UNKNOWN));
	INVARIANT(IMPLIES(devices == DEVICES_FROZEN, note->state == SERVICE_FROZEN));
	INVARIANT(IMPLIES(devices == DEVICES_LIVE,
			  note->state == (context_is_active(context) ? SERVICE_RUNNING : SERVICE_UNKNOWN)));
	INVARIANT(IMPLIES(phase_has(context, TRAIT_ENDING_WRITES), note->state != SERVICE_RUNNING));
	INVARIANT(IMPLIES(context_participates(context),
			  note->incarnations[0] == life && note->incarnations[1] == 0));
	INVARIANT(IMPLIES(context_is_in_use(context),
			  note->incarnations[0] == life || note->incarnations[1] == life));
}
