/* SPDX-License-Identifier: GPL-2.0-or-later */
/* mirrorlogctl fail, re-add, replace, add: the disk is prepared here, the daemons do the rest. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <time.h>
#include <unistd.h>

#include "daemon/ctl/commands.h"
#include "daemon/ctl/connection.h"
#include "daemon/ctl/disk_faults.h"
#include "daemon/ctl/external.h"
#include "daemon/ctl/members.h"
#include "daemon/ctl/metadata.h"
#include "daemon/port/disk/holders.h"
#include "daemon/port/system/sysfs.h"

/* --- legs as the daemon knows them --- */

struct leg {
	unsigned number;
	struct uuid disk;
	enum leg_state state;
	const struct labelled_disk
	    *in_use; /* the disk that the daemon uses; NULL if it is out or not found */
};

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

static bool has_uuid(const struct labelled_disk *disk, const struct uuid *uuid)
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
		if (has_uuid(&found->items[i], &leg.disk) && is_used_as(&found->items[i], object))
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
	return has_uuid(disk, &leg->disk) && !is_copy(disk, leg);
}

/* Both legs of an active mirror, as they are now. */
static enum exit_status legs_ask(const struct arguments *arguments, const struct found_disks *found,
				 struct leg ret_legs[LEGS], struct json_object **ret_mirror)
{
	const char *name = arguments->words[0];
	struct answer answer = daemon_status(arguments->run_dir);
	bool external = complain_if_external(answer.object, name);

	*ret_mirror = json_object_get(status_mirror(answer.object, name));
	json_object_put(answer.object);
	if (answer.status != STATUS_GOOD) {
		(void)complain("%s", answer.error);
		return answer.status;
	}
	if (external)
		return STATUS_FAILED;
	if (*ret_mirror == NULL)
		return complain(
		    "%s is not active on this node. Do this on a node where it is, or first: mirrorlogctl "
		    "activate %s",
		    name, name);
	for (unsigned leg = 0; leg < LEGS; leg++)
		ret_legs[leg] = leg_take(*ret_mirror, found, leg);
	return STATUS_GOOD;
}

static enum exit_status complain_no_leg(const struct arguments *arguments, const struct labelled_disk *disk,
					const struct leg legs[LEGS])
{
	const char *name = arguments->words[0], *word = arguments->words[1];
	const struct leg *leg = NULL;

	if (disk != NULL && is_leg(disk) && strcmp(disk->label.name, name) == 0)
		leg = &legs[disk->label.self];
	if (leg != NULL && leg->in_use != NULL && has_uuid(disk, &leg->disk))
		return complain("%s is a copy of leg %u of %s, or another path to it. The mirror uses %s",
				word, leg->number, name, leg->in_use->path);
	if (leg != NULL && leg->state == LEG_OUT)
		return complain("%s no longer belongs to %s, and needs a full rebuild. If its data is not "
				"needed: mirrorlogctl replace %s %u %s --wipe",
				word, name, name, leg->number, word);
	return complain("%s is not a disk of %s, as far as this node sees. A leg can also be given as 0 or "
			"1. Next: mirrorlogctl status",
			word, name);
}

/* The leg that the administrator names, `ret_legs[*ret_leg]`. */
static enum exit_status leg_find(const struct arguments *arguments, const struct found_disks *found,
				 struct leg ret_legs[LEGS], unsigned *ret_leg)
{
	struct json_object *mirror;
	enum exit_status status = legs_ask(arguments, found, ret_legs, &mirror);

	for (*ret_leg = 0; status == STATUS_GOOD && *ret_leg < LEGS; ++*ret_leg)
		if (is_called(mirror, &ret_legs[*ret_leg], found, arguments->words[1]))
			break;
	json_object_put(mirror);
	if (status == STATUS_GOOD && *ret_leg == LEGS)
		return complain_no_leg(arguments, metadata_disk(found, arguments->words[1]), ret_legs);
	return status;
}

/* --- changes --- */

/* The daemon answers when the change is done, or was given up. */
static enum exit_status leg_change(const struct arguments *arguments, unsigned leg, enum leg_state state,
				   const struct uuid *disk)
{
	struct control_request request = {
	    .type = CONTROL_CHANGE_LEG,
	    .change = {.wanted = true, .leg = leg, .state = state, .disk = *disk},
	};
	enum exit_status status;

	(void)strcpy(request.name, arguments->words[0]); /* a valid name fits */
	json_object_put(daemon_ask_or_complain(arguments->run_dir, &request, &status));
	return status;
}

/* Ask whether all nodes that use the mirror can open the disk. Otherwise a leg change would stall writes, and then fail. */
static enum exit_status check_visibility(const struct arguments *arguments, struct disk_name disk,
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

/* --- fail --- */

static enum exit_status fail(const struct arguments *arguments, const struct found_disks *found)
{
	struct leg legs[LEGS];
	unsigned leg;
	enum exit_status status = leg_find(arguments, found, legs, &leg);

	return status == STATUS_GOOD ? leg_change(arguments, leg, LEG_OUT, &legs[leg].disk) : status;
}

/* Give the leg this disk. */
static enum exit_status leg_build(const struct arguments *arguments, unsigned leg, const struct uuid *disk)
{
	enum exit_status status = leg_change(arguments, leg, LEG_BUILDING, disk);

	if (status == STATUS_GOOD)
		printf("leg %u of %s is being rebuilt. Next: mirrorlogctl status\n", leg,
		       arguments->words[0]);
	return status;
}

/* The label of a disk that joins the mirror says that it is not complete: if the other disk is lost, nobody takes it for
 * a good one. */
static struct label joining_label(const struct label *mirror, uint64_t generation, unsigned leg,
				  const struct uuid *uuid)
{
	struct label label = *mirror;

	label.generation = generation;
	label.self = leg;
	label.source = 1 - leg;
	label.note = (struct leg_change){.wanted = false};
	label.legs[1 - leg].state = LEG_GOOD;
	label.legs[leg].state = LEG_BUILDING;
	label.legs[leg].disk = *uuid;
	label.legs[leg].since_s = (uint64_t)time(NULL);
	return label;
}

/* True if the disk has a write cache, and a device on top of the mirror on this node drops flushes. */
static bool would_miss_flushes(dev_t disk, const char *name)
{
	char path[16 + MIRROR_NAME_BYTES];
	struct stat mirror;

	(void)snprintf(path, sizeof(path), "/dev/mapper/%s", name);
	return has_write_cache(disk) && stat(path, &mirror) == 0 &&
	       holders_find_write_through(mirror.st_rdev) != 0;
}

/* --- re-add --- */

/* Refuses a disk that is visible together with its copy: one node might use the disk, and another the copy. */
static const struct labelled_disk *find_returning(const struct arguments *arguments,
						  const struct found_disks *found, const struct leg *leg)
{
	const char *name = arguments->words[0], *word = arguments->words[1];
	const struct labelled_disk *returning = NULL, *named;

	for (const struct labelled_disk *disk = found->items; disk < found->items + found->count; disk++) {
		if (!has_uuid(disk, &leg->disk))
			continue;
		if (returning != NULL) {
			char advice[DISK_ADVICE_BYTES];

			(void)complain("%s", disk_duplicate_advice(name_of_disk(returning),
								   name_of_disk(disk), advice));
			return NULL;
		}
		returning = disk;
	}
	if (returning != NULL)
		return returning;
	named = metadata_disk(found, word);
	if (strchr(word, '/') != NULL && access(word, F_OK) == 0 && (named == NULL || named->error == 0))
		(void)complain("%s does not have the superblock of leg %u, and needs a full rebuild. If its "
			       "data is not needed: mirrorlogctl replace %s %u %s --wipe",
			       word, leg->number, name, leg->number, word);
	else
		(void)complain("no disk of this node has the superblock of %s. If it is lost: mirrorlogctl "
			       "replace %s %u NEWDISK",
			       word, name, leg->number);
	return NULL;
}

/* Re-add copies only what was written since the disk failed. So neither disk may have lost anything older. */
static bool may_return(const struct labelled_disk *disk, const struct labelled_disk *source)
{
	const char *name = source->label.name;
	unsigned leg = disk->label.self;
	struct disk_verdict verdict;

	if (labels_contradict(&disk->label, &source->label)) {
		(void)complain("split brain: %s was modified without the other disk. If its data is not "
			       "needed: mirrorlogctl replace %s %u %s --wipe",
			       disk->path, name, leg, disk->path);
		return false;
	}
	if (!disk_faults_judge_returning(disk, source, &verdict))
		return false;
	if (verdict.ahead_of_source)
		(void)complain("%s has writes that %s lost in a rollback. To return to them, see `keep` in "
			       "mirrorlogctl(8). To discard them: mirrorlogctl replace %s %u %s --wipe",
			       disk->path, source->path, name, leg, disk->path);
	else if (verdict.fault.kind != DISK_INTACT)
		(void)complain("%s: %s. It needs a full rebuild. If its data is not needed: mirrorlogctl "
			       "replace %s %u %s --wipe",
			       disk->path, disk_fault_text(verdict.fault.kind), name, leg, disk->path);
	return verdict.fault.kind == DISK_INTACT;
}

/* The heartbeats stay, or the disk would look stale. The slots are cleared last, when no superblock calls the disk good. */
static bool write_returning(const struct disk *disk, const struct label *label)
{
	uint8_t *before = disk_buffer(LABEL_BYTES);
	bool good = disk_read(disk, before, LABEL_BYTES, 0) && metadata_reset_label(disk, label, before) &&
		    metadata_clear_areas(disk, label);

	free(before);
	return good;
}

static bool disk_renew(const struct arguments *arguments, const struct labelled_disk *labelled,
		       const struct label *mirror)
{
	/* Still older than the good disk, and newer than a disk that had left the mirror before this one. */
	struct label label = joining_label(mirror, labelled->label.generation, labelled->label.self,
					   leg_uuid(labelled));
	struct disk disk;
	bool good = disk_look(&disk, labelled->path, arguments->disks_dir != NULL) && disk_claim(&disk);

	if (good && disk.reused) {
		(void)complain("%s holds %s: it was used for something else after it left the mirror",
			       disk.path, disk.content);
		good = false;
	}
	if (good && would_miss_flushes(disk.number, mirror->name))
		(void)
		    complain("warning: %s has a write cache, and a device on top of %s drops flushes. Next, "
			     "on each node: mirrorlogctl status",
			     disk.path, mirror->name);
	good = good && write_returning(&disk, &label);
	disk_close(&disk);
	return good;
}

static enum exit_status re_add(const struct arguments *arguments, const struct found_disks *found)
{
	const struct labelled_disk *disk, *source;
	struct leg legs[LEGS];
	unsigned leg;
	enum exit_status status = leg_find(arguments, found, legs, &leg);

	if (status != STATUS_GOOD)
		return status;
	if (legs[leg].state != LEG_OUT)
		return complain("leg %u is %s: only a disk that is out can be added again", leg,
				leg_state_name(legs[leg].state));
	if (uuid_is_zero(&legs[leg].disk))
		return complain("leg %u has never had a disk. Next: mirrorlogctl add %s DISK", leg,
				arguments->words[0]);
	source = legs[1 - leg].in_use;
	if (source == NULL)
		return complain(
		    "this node cannot read leg %u of %s, which is the source. Next: mirrorlogctl status",
		    1 - leg, arguments->words[0]);
	disk = find_returning(arguments, found, &legs[leg]);
	if (disk == NULL || !may_return(disk, source))
		return STATUS_FAILED;
	status = check_visibility(arguments, name_of_disk(disk), &legs[leg].disk);
	if (status != STATUS_GOOD)
		return status;
	if (!disk_renew(arguments, disk, &source->label))
		return STATUS_FAILED;
	return leg_build(arguments, leg, &legs[leg].disk);
}

/* --- replace --- */

static bool is_large_enough(const struct disk *disk, const struct label *label)
{
	uint64_t needed = label->data_offset_bytes + label->size_bytes;
	char size[SIZE_TEXT_BYTES], needed_size[SIZE_TEXT_BYTES];

	if (disk->size_bytes < needed)
		(void)complain("%s is too small: it has %s (%llu bytes), and %s needs %s (%llu bytes)",
			       disk->path, size_text(disk->size_bytes, size),
			       (unsigned long long)disk->size_bytes, label->name,
			       size_text(needed, needed_size), (unsigned long long)needed);
	return disk->size_bytes >= needed;
}

/* Two legs on one disk would be lost together. A label tells it where two paths lead to the disk. */
static bool is_another_disk(const struct arguments *arguments, const struct found_disks *found,
			    const struct disk *disk, const struct labelled_disk *good)
{
	const struct labelled_disk *labelled = metadata_disk(found, disk->path);
	struct disk other;
	bool another = disk_look(&other, good->path, arguments->disks_dir != NULL) &&
		       !disks_are_one(disk, &other);

	disk_close(&other);
	if (labelled != NULL && is_leg(labelled))
		another = another && !uuid_equal(leg_uuid(labelled), leg_uuid(good));
	if (!another)
		(void)complain("%s and the good leg, %s, are one disk", disk->path, good->path);
	return another;
}

/* Programs and devices on top of the mirror count on the sector size and the write cache that they found. */
static bool is_like_the_good_one(const struct disk *disk, const struct labelled_disk *good, const char *name)
{
	unsigned long sector = sysfs_sector_bytes(disk->number);
	unsigned long needed = sysfs_sector_bytes(makedev(good->major, good->minor));

	if (needed != 0 && sector > needed) {
		(void)complain(
		    "%s has sectors of %lu bytes, but users of %s may depend on sectors of %lu bytes",
		    disk->path, sector, name, needed);
		return false;
	}
	/* If the good leg has a cache too, this disk makes nothing worse, and the daemon warns. */
	if (!has_write_cache(makedev(good->major, good->minor)) && would_miss_flushes(disk->number, name)) {
		(void)complain(
		    "%s has a write cache, and the devices on top of %s would never flush it. Turn it "
		    "off, as with: sdparm --clear WCE --save %s",
		    disk->path, name, disk->path);
		return false;
	}
	return true;
}

/* A replacement that never joined the mirror has only the superblock that disk_prepare() wrote, and no data. */
static bool is_unused_replacement(const struct labelled_disk *disk, const struct label *mirror)
{
	return disk != NULL && is_leg(disk) && uuid_equal(&disk->label.mirror, &mirror->mirror) &&
	       disk->label.generation == 1 && disk->label.legs[disk->label.self].state == LEG_BUILDING &&
	       !uuid_equal(leg_uuid(disk), &mirror->legs[disk->label.self].disk) &&
	       !(mirror->note.wanted && uuid_equal(leg_uuid(disk), &mirror->note.disk));
}

static bool disk_prepare(const struct arguments *arguments, const struct found_disks *found,
			 const struct labelled_disk *good, const char *path, const struct uuid *uuid)
{
	unsigned leg = 1 - good->label.self;
	bool retry = is_unused_replacement(metadata_disk(found, path), &good->label);
	struct label label = joining_label(&good->label, 1, leg, uuid);
	struct disk disk;
	bool prepared = disk_look(&disk, path, arguments->disks_dir != NULL) &&
			is_another_disk(arguments, found, &disk, good) && disk_claim(&disk) &&
			disk_may_go(&disk, arguments->wipe || (retry && !disk.reused)) &&
			metadata_disk_is_free(found, disk.path) && is_large_enough(&disk, &good->label) &&
			is_like_the_good_one(&disk, good, good->label.name) && disk_wipe(&disk);

	/* mirrorlogctl of release 938b367 takes the signature for foreign data, so its mirrors stay without one. */
	disk.has_signature = good->has_signature;
	prepared = prepared && metadata_clear_label(&disk) && metadata_clear_areas(&disk, &label) &&
		   metadata_write_label(&disk, &label);
	disk_close(&disk);
	return prepared;
}

static bool has_superblock_of(const struct disk *disk, const struct uuid *uuid)
{
	uint8_t *bytes = disk_buffer(LABEL_BYTES);
	struct label label;
	bool has = disk_read(disk, bytes, LABEL_BYTES, 0) && label_decode(bytes, &label) == LABEL_GOOD &&
		   uuid_equal(&label.legs[label.self].disk, uuid);

	free(bytes);
	return has;
}

/* Other nodes recognize the new disk by its superblock. After a refusal that is erased, which leaves the disk blank. */
static enum exit_status check_replacement(const struct arguments *arguments, const char *path,
					  const struct uuid *uuid)
{
	enum exit_status status = STATUS_FAILED;
	struct disk disk;

	if (disk_look(&disk, path, arguments->disks_dir != NULL)) {
		status = check_visibility(arguments, (struct disk_name){disk.path, disk.wwid}, uuid);
		if (status != STATUS_GOOD && disk_claim(&disk) && has_superblock_of(&disk, uuid))
			(void)metadata_clear_label(&disk);
	}
	disk_close(&disk);
	return status;
}

static enum exit_status rebuild_on(const struct arguments *arguments, const struct found_disks *found,
				   const struct leg legs[LEGS], unsigned leg, const char *path)
{
	const struct labelled_disk *good = legs[1 - leg].in_use;
	enum exit_status status;
	struct uuid uuid;

	if (good == NULL || legs[1 - leg].state != LEG_GOOD)
		return complain("leg %u of %s is %s: leg %u has the only complete data", 1 - leg,
				arguments->words[0],
				good == NULL ? "missing" : leg_state_name(legs[1 - leg].state), leg);
	uuid = random_uuid();
	if (!disk_prepare(arguments, found, good, path, &uuid))
		return STATUS_FAILED;
	status = check_replacement(arguments, path, &uuid);
	if (status == STATUS_GOOD && legs[leg].state != LEG_OUT)
		status = leg_change(arguments, leg, LEG_OUT, &legs[leg].disk);
	if (status != STATUS_GOOD)
		return status;
	status = leg_build(arguments, leg, &uuid);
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
			arguments->words[0], arguments->words[0], arguments->words[1]);
}

/* --- commands --- */

static enum exit_status with_disks(const struct arguments *arguments,
				   enum exit_status (*run_fn)(const struct arguments *arguments,
							      const struct found_disks *found))
{
	struct found_disks found;
	enum exit_status status;

	if (!metadata_find(arguments, &found))
		return STATUS_FAILED;
	status = metadata_is_supported(&found, arguments->words[0]) ? run_fn(arguments, &found)
								    : STATUS_FAILED;
	find_free(found.items, found.count);
	return status;
}

enum exit_status command_fail(const struct arguments *arguments)
{
	return with_disks(arguments, fail);
}

enum exit_status command_re_add(const struct arguments *arguments)
{
	return with_disks(arguments, re_add);
}

enum exit_status command_replace(const struct arguments *arguments)
{
	return with_disks(arguments, replace);
}

enum exit_status command_add(const struct arguments *arguments)
{
	return with_disks(arguments, add);
}
