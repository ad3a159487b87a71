/* SPDX-License-Identifier: GPL-2.0-or-later */
/* mirrorlogctl replace and add: a leg is rebuilt in full on a new disk. */
#include <stddef.h>

#include "common/shell_word.h"
#include "daemon/ctl/new_disk.h"
#include "daemon/ctl/reserve.h"

static enum exit_status rebuild_on(const struct arguments *arguments, const struct found_disks *found,
				   const struct leg legs[LEGS], unsigned leg, const char *path)
{
	const struct labelled_disk *good = leg_source_for(arguments->words[0], legs, leg);
	enum exit_status status;
	struct uuid uuid;

	if (good == NULL || !new_disk_prepare(arguments, found, good, path, false, &uuid))
		return STATUS_FAILED;
	status = new_disk_check(arguments, found, path, &uuid);
	if (status == STATUS_GOOD && legs[leg].state != LEG_OUT)
		status = leg_request(arguments, leg, LEG_OUT, &legs[leg].disk);
	if (status != STATUS_GOOD)
		return status;
	/* A late error of the previous disk would fail the new one. */
	if (legs[leg].state != LEG_OUT)
		status = reserve_again(arguments, path);
	if (status == STATUS_GOOD)
		status = new_disk_build(arguments, metadata_disk(found, path), leg, &uuid);
	if (status != STATUS_GOOD && legs[leg].state != LEG_OUT)
		(void)complain(
		    "leg %u is out now. To continue with its previous disk: mirrorlogctl re-add %s %u", leg,
		    arguments->words[0], leg);
	return status;
}

static enum exit_status replace(const struct arguments *arguments, const struct found_disks *found)
{
	struct leg legs[LEGS];
	unsigned leg;
	enum exit_status status = leg_find(arguments, found, legs, &leg);

	return status == STATUS_GOOD ? rebuild_on(arguments, found, legs, leg, arguments->words[2]) : status;
}

static enum exit_status add(const struct arguments *arguments, const struct found_disks *found)
{
	struct json_object *mirror;
	struct leg legs[LEGS];
	enum exit_status status = legs_ask(arguments, found, legs, &mirror);

	json_object_put(mirror);
	if (status != STATUS_GOOD)
		return status;
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (legs[leg].state == LEG_OUT && uuid_is_zero(&legs[leg].disk))
			return rebuild_on(arguments, found, legs, leg, arguments->words[1]);
	return complain("%s has no missing leg. To exchange a disk: mirrorlogctl replace %s OLD %s",
			arguments->words[0], arguments->words[0],
			shell_word(arguments->words[1], "DISK").text);
}

enum exit_status command_replace(const struct arguments *arguments)
{
	return legs_with_reservation(arguments, arguments->words[2], replace);
}

enum exit_status command_add(const struct arguments *arguments)
{
	return legs_with_reservation(arguments, arguments->words[1], add);
}
