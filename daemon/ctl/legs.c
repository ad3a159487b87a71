/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/legs.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <time.h>

#include "common/shell_word.h"
#include "daemon/ctl/connection.h"
#include "daemon/ctl/members.h"
#include "daemon/ctl/reserve.h"
#include "daemon/port/disk/holders.h"
#include "daemon/port/system/sysfs.h"

/* --- legs as the daemon knows them --- */

/* True if the daemon uses this device, or one of its paths. A snapshot has the same superblock, so that cannot tell. */
static bool is_used_as(const struct labelled_disk *disk, struct json_object *leg)
{
	const char *device = member_text(leg, "device"), *slash = strrchr(device, '/');
	char number[32], slave[FIND_PATH_BYTES + 16];

	(void)snprintf(number, sizeof(number), "%u:%u", disk->major, disk->minor);
	if (disk->major == 0 || *member_text(leg, "number") == '\0')
		return strcmp(disk->path, device) == 0;
	if (strcmp(number, member_text(leg, "number")) == 0)
		return true;
	(void)snprintf(slave, sizeof(slave), "slaves%s/dev", slash == NULL ? "" : slash);
	return sysfs_read(makedev(disk->major, disk->minor), slave, number, sizeof(number));
}

bool leg_has_uuid(const struct labelled_disk *disk, const struct uuid *uuid)
{
	return disk != NULL && is_leg(disk) && uuid_equal(leg_uuid(disk), uuid);
}

static struct leg leg_take(struct json_object *mirror, const struct found_disks *found, unsigned number)
{
	struct json_object *object = json_object_array_get_idx(member(mirror, "legs"), number);
	struct leg leg = {.number = number, .state = LEG_GOOD};

	(void)uuid_from_text(member_text(object, "disk"), &leg.disk);
	while (leg.state < LEG_OUT && strcmp(member_text(object, "state"), leg_state_name(leg.state)) != 0)
		leg.state++;
	for (size_t i = 0; i < found->count && leg.state != LEG_OUT; i++)
		if (leg_has_uuid(&found->items[i], &leg.disk) && is_used_as(&found->items[i], object))
			leg.in_use = &found->items[i];
	return leg;
}

/* Two names of one file, as in /dev/disk and /dev. */
static bool is_same_path(const char *path, const char *other)
{
	char *one = realpath(path, NULL), *two = realpath(other, NULL);
	bool same = one != NULL && two != NULL && strcmp(one, two) == 0;

	free(one);
	free(two);
	return same;
}

/* The disk has the leg's superblock, but the daemon uses another one, and nothing shows that they are two paths to one disk. */
static bool is_copy(const struct labelled_disk *disk, const struct leg *leg)
{
	struct disk one, other;

	if (leg->in_use == NULL || leg->in_use == disk)
		return false;
	return !disk_look(&one, disk->path, true) || !disk_look(&other, leg->in_use->path, true) ||
	       !disks_are_one(&one, &other);
}

/* A disk that is gone has no path: then its UUID will do, or the number of the leg, 0 or 1. */
static bool is_called(struct json_object *mirror, const struct leg *leg, const struct found_disks *found,
		      const char *word)
{
	struct json_object *object = json_object_array_get_idx(member(mirror, "legs"), leg->number);
	const struct labelled_disk *disk = metadata_disk(found, word);
	char number[8];

	(void)snprintf(number, sizeof(number), "%u", leg->number);
	if (strcmp(word, number) == 0 || strcmp(word, member_text(object, "disk")) == 0 ||
	    strcmp(word, member_text(object, "number")) == 0 ||
	    strcmp(word, member_text(object, "device")) == 0 ||
	    is_same_path(word, member_text(object, "device")))
		return true;
	return leg_has_uuid(disk, &leg->disk) && !is_copy(disk, leg);
}

enum exit_status legs_ask(const struct arguments *arguments, const struct found_disks *found,
			  struct leg ret_legs[LEGS], struct json_object **ret_mirror)
{
	const char *name = arguments->words[0];
	enum exit_status status = daemon_mirror(arguments->run_dir, name, ret_mirror);

	if (status != STATUS_GOOD)
		return status;
	if (member_number(*ret_mirror, "regions") == 0)
		return complain("%s is not active on this node: %s", name, member_text(*ret_mirror, "text"));
	if (arguments->automatic && !member_flag(*ret_mirror, "failed_by_error"))
		return complain("%s has no leg that has failed with an error, so it is left alone", name);
	for (unsigned leg = 0; leg < LEGS; leg++) {
		ret_legs[leg] = leg_take(*ret_mirror, found, leg);
		if (ret_legs[leg].state == LEG_OUT && leg_set_has(arguments->undrained, leg))
			return complain("leg %u of %s has just failed. Repeat the command", leg, name);
	}
	return STATUS_GOOD;
}

static enum exit_status complain_no_leg(const struct arguments *arguments, const struct found_disks *found,
					const struct leg legs[LEGS])
{
	const char *name = arguments->words[0], *word = arguments->words[1];
	const struct labelled_disk *disk = metadata_disk(found, word);
	const struct leg *leg = NULL;

	if (disk != NULL && is_leg(disk) && metadata_selects(found, disk, arguments->identity))
		leg = &legs[disk->label.self];
	if (leg != NULL && leg->in_use != NULL && leg_has_uuid(disk, &leg->disk))
		return complain("%s is a copy of leg %u of %s, or another path to it. The mirror uses %s",
				word, leg->number, name, leg->in_use->path);
	if (leg != NULL && leg->state == LEG_OUT)
		return complain("%s no longer belongs to %s, and needs a full rebuild. If its data is not "
				"needed: mirrorlogctl replace %s %u %s --wipe",
				word, name, name, leg->number, shell_word(word, "DISK").text);
	return complain("%s is not a disk of %s, as far as this node sees. A leg can also be given as 0 or "
			"1. Next: mirrorlogctl status",
			word, name);
}

enum exit_status leg_find(const struct arguments *arguments, const struct found_disks *found,
			  struct leg ret_legs[LEGS], unsigned *ret_leg)
{
	struct json_object *mirror;
	enum exit_status status = legs_ask(arguments, found, ret_legs, &mirror);

	for (*ret_leg = 0; status == STATUS_GOOD && *ret_leg < LEGS; ++*ret_leg)
		if (is_called(mirror, &ret_legs[*ret_leg], found, arguments->words[1]))
			break;
	json_object_put(mirror);
	if (status == STATUS_GOOD && *ret_leg == LEGS)
		return complain_no_leg(arguments, found, ret_legs);
	return status;
}

const struct labelled_disk *leg_source_for(const char *name, const struct leg legs[LEGS], unsigned leg)
{
	unsigned other = leg_set_first(leg_set_except(leg));

	for (unsigned i = 0; i < LEGS; i++) {
		if (i == leg || legs[i].state != LEG_GOOD)
			continue;
		if (legs[i].in_use != NULL)
			return legs[i].in_use;
		other = i;
	}
	if (legs[other].state == LEG_GOOD)
		(void)complain(
		    "this node cannot read leg %u of %s, which is the source. Next: mirrorlogctl status",
		    other, name);
	else
		(void)complain("leg %u of %s is %s: leg %u has the only complete data", other, name,
			       leg_state_name(legs[other].state), leg);
	return NULL;
}

/* --- changes --- */

enum exit_status leg_request(const struct arguments *arguments, unsigned leg, enum leg_state state,
			     const struct uuid *disk)
{
	struct control_request request = {
	    .type = arguments->automatic ? CONTROL_HEAL_LEG : CONTROL_CHANGE_LEG,
	    .change = {.wanted = true, .leg = leg, .state = state, .disk = *disk},
	};
	enum exit_status status;

	(void)strcpy(request.name, arguments->words[0]); /* a valid name fits */
	json_object_put(daemon_ask_or_complain(arguments->run_dir, &request, &status));
	return status;
}

enum exit_status leg_check_visibility(const struct arguments *arguments, struct disk_name disk,
				      const struct uuid *uuid)
{
	struct control_request request = {.type = CONTROL_CHECK_DISK, .change = {.disk = *uuid}};
	char name[DISK_NAME_BYTES];
	struct answer answer;

	(void)strcpy(request.name, arguments->words[0]); /* a valid name fits */
	answer = daemon_ask(arguments->run_dir, &request);
	/* The running daemon may be older than this program. */
	if (answer.status == STATUS_FAILED && strcmp(answer.error, CONTROL_UNKNOWN_COMMAND) == 0)
		return STATUS_GOOD;
	if (answer.status != STATUS_GOOD)
		(void)complain("%s was not added, and %s is unchanged: %s", disk_name_text(disk, name),
			       request.name, answer.error);
	else if (*member_text(answer.object, "text") != '\0')
		(void)complain("warning: %s", member_text(answer.object, "text"));
	json_object_put(answer.object);
	return answer.status;
}

enum exit_status leg_build(const struct arguments *arguments, unsigned leg, const struct uuid *disk)
{
	enum exit_status status = leg_request(arguments, leg, LEG_BUILDING, disk);

	if (status == STATUS_GOOD)
		printf("leg %u of %s is being rebuilt. Next: mirrorlogctl status\n", leg,
		       arguments->words[0]);
	return status;
}

struct superblock leg_joining_label(const struct superblock *mirror, uint64_t generation, unsigned leg,
				    const struct uuid *uuid)
{
	struct superblock label = *mirror;

	label.generation = generation;
	label.self = leg;
	label.source = 1 - leg;
	label.proposal = (struct leg_change){.wanted = false};
	label.upkeep = (struct upkeep){.is_spare = false};
	label.legs[1 - leg].state = LEG_GOOD;
	label.legs[leg].state = LEG_BUILDING;
	label.legs[leg].disk = *uuid;
	label.legs[leg].since_s = (uint64_t)time(NULL);
	label.legs[leg].since_epoch = generation_epoch(generation);
	label.reservation = 0;
	return label;
}

bool leg_would_miss_flushes(dev_t disk, const char *name)
{
	char path[16 + MIRROR_NAME_BYTES];
	struct stat mirror;

	(void)snprintf(path, sizeof(path), "/dev/mapper/%s", name);
	return has_write_cache(disk) && stat(path, &mirror) == 0 &&
	       holders_find_write_through(mirror.st_rdev) != 0;
}

/* --- commands --- */

enum exit_status legs_with_disks(const struct arguments *arguments, disks_command_fn *run_fn)
{
	struct found_disks found;
	enum exit_status status;

	if (!metadata_find(arguments, &found))
		return STATUS_FAILED;
	status = metadata_is_supported(&found, arguments->identity) ? run_fn(arguments, &found)
								    : STATUS_FAILED;
	find_free(found.items, found.count);
	return status;
}

enum exit_status legs_with_reservation(const struct arguments *arguments, const char *path,
				       disks_command_fn *run_fn)
{
	struct arguments reserved = *arguments;
	enum exit_status status = reserve(&reserved, path);

	return status == STATUS_GOOD ? legs_with_disks(&reserved, run_fn) : status;
}

static enum exit_status fail(const struct arguments *arguments, const struct found_disks *found)
{
	struct leg legs[LEGS];
	unsigned leg;
	enum exit_status status = leg_find(arguments, found, legs, &leg);

	return status == STATUS_GOOD ? leg_request(arguments, leg, LEG_OUT, &legs[leg].disk) : status;
}

enum exit_status command_fail(const struct arguments *arguments)
{
	return legs_with_disks(arguments, fail);
}
