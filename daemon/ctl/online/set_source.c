/* SPDX-License-Identifier: GPL-2.0-or-later */
/* mirrorlogctl set-source: another leg in sync serves the reads, and is the one that a repair keeps. */
#include <inttypes.h>
#include <stdio.h>

#include "daemon/ctl/client/connection.h"
#include "daemon/ctl/client/device.h"
#include "daemon/ctl/client/members.h"
#include "daemon/ctl/online/legs.h"
#include "daemon/ctl/outcome.h"
#include "protocol/disk/ranking.h"
#include "protocol/timeouts.h"

#define WOULD_CHANGE "the legs of %s differ, so another source would change the data in /dev/mapper/%s. "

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

/* Only this node's kernel can be asked whether the device is open. */
static bool others_may_have_device(struct json_object *mirror)
{
	bool is_only_writer = !is_standby(mirror) && array_count(member(mirror, "writers")) == 1;

	return array_count(member(mirror, "active_nodes")) != 1 && !is_only_writer;
}

/* Where the legs differ, another source changes what the device returns, and a file system that has cached it would be damaged. */
static bool data_may_change(const struct arguments *arguments, const struct legs *legs)
{
	const struct superblock superblock = legs_superblock(legs);
	const char *name = arguments->words[0];
	char user[DEVICE_USER_BYTES];
	struct json_object *mirror;
	struct answer answer;
	bool is_unused = false;
	dev_t device;

	if (legs->count > LEGS_MIN || !ranking_source_is_irreplaceable(&superblock) || arguments->force)
		return true;
	answer = daemon_status(arguments->run_dir);
	mirror = status_mirror(answer.object, name);
	device = mirror_device(mirror);
	if (answer.status != STATUS_GOOD)
		answer_complain(&answer);
	else if (device != 0 && device_may_be_open(device))
		(void)complain(WOULD_CHANGE "Stop its users and unmount it first: it %s", name, name,
			       device_describe_user(device, user));
	else if (others_may_have_device(mirror))
		(void)
		    complain(WOULD_CHANGE
			     "Another node may have that device. Stop its users and unmount it on all nodes. "
			     "Then repeat the command on the only writer, or add --force",
			     name, name);
	else
		is_unused = true;
	json_object_put(answer.object);
	return is_unused;
}

static void print_consequences(const char *name, const struct legs *legs, const struct leg *leg,
			       bool has_moved)
{
	const struct superblock before = legs_superblock(legs);

	if (has_moved)
		printf("leg %u (%s) is the source of %s\n", leg->number, shown_path(leg->device).text, name);
	else
		(void)unchanged("leg %u (%s) is the source of %s", leg->number, leg->device, name);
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
	struct answer answer;
	struct legs legs;
	enum exit_status status = leg_find(arguments, found, &legs, &request.change.leg);

	if (status != STATUS_GOOD)
		return status;
	leg = &legs.items[request.change.leg];
	if (leg->state != LEG_GOOD)
		return complain("leg %u of %s is %s: only a leg in sync can be the source", leg->number,
				arguments->words[0], leg_state_name(leg->state));
	if (!leg->is_source && (!pause_is_acceptable(arguments, &legs) || !data_may_change(arguments, &legs)))
		return STATUS_FAILED;
	(void)snprintf(request.name, sizeof(request.name), "%s", arguments->words[0]);
	request.change.disk = leg->disk;
	answer = daemon_ask(arguments->run_dir, &request);
	answer_complain(&answer);
	json_object_put(answer.object);
	if (answer.status == STATUS_GOOD)
		print_consequences(arguments->words[0], &legs, leg, answer.result.code != RESULT_UNCHANGED);
	return answer.status;
}

enum exit_status command_set_source(const struct arguments *arguments)
{
	return legs_with_disks(arguments, set_source);
}
