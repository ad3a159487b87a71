/* SPDX-License-Identifier: GPL-2.0-or-later */
/* mirrorlogctl set-source: another leg in sync serves the reads, and is the one that a repair keeps. */
#include <inttypes.h>
#include <stdio.h>

#include "daemon/ctl/client/connection.h"
#include "daemon/ctl/online/legs.h"
#include "protocol/disk/ranking.h"
#include "protocol/timeouts.h"

/* Nothing shows whether a queue is the cause of long heartbeats, which would end with the pause. */
static bool pause_is_acceptable(const struct arguments *arguments, const struct legs *legs)
{
	for (const struct leg *leg = legs->items; leg < legs->items + legs->count; leg++) {
		uint64_t pause_s = leg->heartbeat_ms * BALLOT_HEARTBEATS / 1000;

		if (pause_s < IO_OUTAGE_S || arguments->force)
			continue;
		(void)
		    complain("leg %u of %s is so slow that I/O could pause for %" PRIu64
			     " s on all nodes, unless its load is the cause. Use --force to accept that. To "
			     "do without the leg: mirrorlogctl fail %s %s",
			     leg->number, arguments->words[0], pause_s, arguments->words[0], leg->word.text);
		return false;
	}
	return true;
}

static void print_consequences(const char *name, const struct legs *legs, const struct leg *leg)
{
	const struct superblock before = legs_superblock(legs);

	printf("leg %u (%s) is the source of %s\n", leg->number, leg->device, name);
	if (legs->count == LEGS_MIN && ranking_source_is_irreplaceable(&before))
		printf(
		    "The legs differ, and a repair keeps this one. Next: mirrorlogctl verify %s --repair\n",
		    name);
	if (leg->lags && before.upkeep.settings.values[SETTING_KEEP_SOURCE] == 0)
		printf(
		    "This leg lags, so the daemons may choose another. To prevent that: mirrorlogctl set %s "
		    "--keep-source on\n",
		    name);
}

static enum exit_status set_source(const struct arguments *arguments, const struct found_disks *found)
{
	struct control_request request = {.type = CONTROL_SET_SOURCE};
	const struct leg *leg;
	struct legs legs;
	enum exit_status status = leg_find(arguments, found, &legs, &request.change.leg);

	if (status != STATUS_GOOD)
		return status;
	leg = &legs.items[request.change.leg];
	if (leg->state != LEG_GOOD)
		return complain("leg %u of %s is %s: only a leg in sync can be the source", leg->number,
				arguments->words[0], leg_state_name(leg->state));
	if (!leg->is_source && !pause_is_acceptable(arguments, &legs))
		return STATUS_FAILED;
	(void)snprintf(request.name, sizeof(request.name), "%s", arguments->words[0]);
	request.change.disk = leg->disk;
	json_object_put(daemon_ask_or_complain(arguments->run_dir, &request, &status));
	if (status == STATUS_GOOD)
		print_consequences(arguments->words[0], &legs, leg);
	return status;
}

enum exit_status command_set_source(const struct arguments *arguments)
{
	return legs_with_disks(arguments, set_source);
}
