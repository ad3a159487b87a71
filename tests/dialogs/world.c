/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "tests/dialogs/world.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <glob.h>
#include <linux/dm-ioctl.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "daemon/ctl/client/members.h"
#include "daemon/ctl/disks/copies.h"
#include "daemon/ctl/disks/disk_faults.h"
#include "daemon/ctl/disks/history.h"
#include "daemon/ctl/disks/metadata.h"
#include "daemon/ctl/disks/other_nodes.h"
#include "daemon/ctl/disks/probe.h"
#include "daemon/ctl/disks/reuse.h"
#include "daemon/ctl/disks/scsi_fencing.h"
#include "daemon/ctl/disks/shared_device.h"
#include "daemon/port/disk/udev_state.h"
#include "daemon/port/system/kernel_modules.h"
#include "daemon/port/system/sysfs.h"
#include "daemon/port/system/tool_lock.h"
#include "protocol/node_record.h"

constexpr uint64_t MIB = 1 << 20;
constexpr unsigned DISKS = 5;
constexpr unsigned SOCKETS = 64;

static struct json_object *world, *mirror;
static struct superblock current, written;
static struct steps *steps;
static unsigned failing_step, occurrences;
static char **later_facts;

/* --- facts --- */

struct uuid uuid_of(char letter)
{
	struct uuid uuid;

	memset(&uuid, letter, sizeof(uuid));
	return uuid;
}

static bool holds(const char *fact)
{
	return member(world, fact) != NULL;
}

static bool is(const char *fact, const char *value)
{
	return strcmp(member_text(world, fact), value) == 0;
}

static struct json_object *item(struct json_object *array, size_t index)
{
	return index < array_count(array) ? json_object_array_get_idx(array, index) : NULL;
}

static struct json_object *log_at(size_t index)
{
	struct json_object *logs = member(member(world, "status"), "logs");

	if (item(logs, index) == NULL)
		json_object_array_add(
		    logs, json_tokener_parse("{'name':'ext','uuid':'u','state':'good','known':true,"
					     "'region_count':10,'region_size_sectors':2048,'size_bytes':7}"));
	return item(logs, index);
}

[[gnu::format(printf, 1, 2)]] static void establish(const char *format, ...)
{
	struct json_object *object = world, *parsed;
	char fact[512], *value = fact, *path;
	enum json_tokener_error error;
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(fact, sizeof(fact), format, arguments);
	va_end(arguments);
	path = strsep(&value, "=");
	while (strchr(path, '.') != NULL) {
		const char *key = strsep(&path, ".");

		if (*key == '\0') {
			object = mirror;
		} else if (is_leg_number(key)) {
			object = item(member(object, "legs"), *key - '0');
		} else if (strncmp(key, "log", 3) == 0) {
			object = log_at(key[3] - '0');
		} else {
			if (member(object, key) == NULL)
				json_object_object_add(object, key, json_object_new_object());
			object = member(object, key);
		}
	}
	value = value == NULL ? (char[]){"true"} : value;
	parsed = json_tokener_parse_verbose(value, &error);
	if (error != json_tokener_success || strlen(value) == UUID_TEXT_BYTES - 1 ||
	    strchr(value, ':') == value + 1) {
		json_object_put(parsed);
		parsed = json_object_new_string(value);
	}
	json_object_object_add(object, path, parsed);
}

static void take_facts(char **facts)
{
	for (later_facts = facts; *later_facts != NULL && **later_facts != '@'; later_facts++)
		establish("%s", *later_facts);
	occurrences = 0;
}

static int errno_of(const char *fact)
{
	for (int error = 1; error <= ECONNREFUSED; error++)
		if (strerrorname_np(error) != NULL && is(fact, strerrorname_np(error)))
			return error;
	return 0;
}

static void note(const char *name, const char *details)
{
	const char *awaited = *later_facts == NULL ? "" : *later_facts + 1, *end = strchrnul(awaited, '#');

	assert(steps->count < STEPS_MAX);
	steps->can_fail[steps->count] = false;
	(void)snprintf(steps->texts[steps->count++], sizeof(steps->texts[0]),
		       *details == '\0' ? "%s" : "%s(%s)", name, details);
	if (strlen(name) == (size_t)(end - awaited) && strncmp(awaited, name, strlen(name)) == 0 &&
	    ++occurrences >= (*end == '#' ? strtoul(end + 1, NULL, 10) : 1))
		take_facts(later_facts + 1);
}

static bool fails(const char *name, const char *details)
{
	note(name, details);
	steps->can_fail[steps->count - 1] = true;
	return steps->count - 1 == failing_step || is(name, "true");
}

/* For the functions that complain when they fail. */
static bool works(const char *name, const char *path)
{
	if (!fails(name, basename(path)))
		return true;
	(void)complain("%s fails for %s", name, path);
	return false;
}

/* --- the disks --- */

static void describe_legs(const char *letters)
{
	char uuid[UUID_TEXT_BYTES];

	for (unsigned leg = 0; letters[leg] != '\0'; leg++) {
		const struct uuid disk = uuid_of(letters[leg] == 'n' ? '\0' : (char)('a' + leg));

		json_object_array_add(member(mirror, "legs"), json_object_new_object());
		uuid_format(&disk, uuid);
		establish(".%u.disk=%s", leg, uuid);
		establish(".%u.state=%s", leg,
			  letters[leg] == 'g'	? "good"
			  : letters[leg] == 'b' ? "building"
						: "out");
		establish(".%u.source=%d", leg, letters + leg == strchr(letters, 'g'));
		if (letters[leg] != 'n')
			establish(".%u.device=/d/%c", leg, 'a' + leg);
	}
}

static void make_superblock(void)
{
	struct json_object *legs = member(mirror, "legs"), *each;
	uint32_t *settings = current.upkeep.settings.values;

	current = (struct superblock){.mirror = uuid_of('m'),
				      .name = "data",
				      .slots = 2,
				      .region_bytes = MIB,
				      .bitmap_blocks = 1,
				      .generation = GENERATION_CREATED + 5 * GENERATION_EPOCH,
				      .size_bytes = 6 * MIB,
				      .data_offset_bytes = MIB};
	superblock_list_legs(&current, (unsigned)array_count(legs));
	for (unsigned leg = 0; (each = item(legs, leg)) != NULL; leg++) {
		const char state = *member_text(each, "state");

		(void)uuid_from_text(member_text(each, "disk"), &current.legs[leg].disk);
		current.legs[leg].state = state == 'g' ? LEG_GOOD : state == 'b' ? LEG_BUILDING : LEG_OUT;
		current.legs[leg].since_epoch = state == 'o' ? 4 : holds("late") ? 5 : 2;
		current.source = member_flag(each, "source") ? leg : current.source;
		settings[SETTING_LEG0_NODES + leg] = (uint32_t)member_number(each, "site");
		if (member(each, "bad") != NULL) /* the first block, and the end */
			flaws_add(&current.flaws,
				  (struct flaw){{MIB +
						     BLOCK_BYTES *
							 json_object_get_uint64(item(member(each, "bad"), 0)),
						 MIB + BLOCK_BYTES *
							   json_object_get_uint64(item(member(each, "bad"),
										       1))},
						(uint8_t)leg,
						FLAW_UNREADABLE,
						FLAW_CERTAIN});
	}
	settings[SETTING_TIE_LEG] = (uint32_t)member_number(world, "tie");
	settings[SETTING_KEEP_SOURCE] = holds("keep-source");
	current.upkeep.verify.mismatched_regions = holds("differs");
	current.proposal = (struct leg_change){.wanted = holds("proposed"),
					       .leg = 1,
					       .state = LEG_BUILDING,
					       .disk = uuid_of(*member_text(world, "proposed"))};
}

/* Returns false if the search does not find the disk. A kind that is one letter is a copy of that disk. */
static bool label_of(char letter, struct superblock *ret_label)
{
	const char *kind = member_text(world, (char[]){letter, '\0'});
	const struct uuid uuid = uuid_of(letter);
	unsigned leg = letter - 'a';

	if (strlen(kind) == 1)
		return label_of(*kind, ret_label);
	*ret_label = current;
	ret_label->self = current.source;
	if (strstr(kind, "spare") != NULL || strcmp(kind, "new") == 0) {
		*ret_label = superblock_for_new_disk(ret_label,
						     superblock_has_disk(&current, &uuid)
							 ? leg
							 : current.source == 0,
						     &uuid, 0);
		ret_label->upkeep.is_spare = *kind != 'n';
	} else if (strstr(kind, "former") != NULL || strcmp(kind, "removed") == 0) {
		ret_label->self = *kind == 'r' ? LEGS - 1 : 1;
		ret_label->listed |= leg_bit(ret_label->self);
		ret_label->legs[ret_label->self].disk = uuid;
		ret_label->legs[ret_label->self].state = LEG_GOOD;
		ret_label->generation = GENERATION_CREATED;
	} else if (strcmp(kind, "gone") == 0 || !superblock_has_disk(&current, &uuid)) {
		return false;
	} else {
		ret_label->self = leg;
		if (current.legs[leg].state == LEG_OUT || strcmp(kind, "old") == 0) {
			superblock_list_legs(ret_label, LEGS_MIN + (leg >= LEGS_MIN ? leg - 1 : 0));
			ret_label->generation = GENERATION_CREATED;
			ret_label->legs[leg].state = LEG_GOOD;
			ret_label->source = 0;
		}
	}
	if (strncmp(kind, "other-", 6) == 0 || strncmp(kind, "namesake-", 9) == 0)
		ret_label->mirror = uuid_of('n');
	if (strncmp(kind, "other-", 6) == 0)
		(void)strcpy(ret_label->name, "other");
	return true;
}

static struct disk_traits traits_of(char letter)
{
	const char fact[] = {letter, '-', 'k', 'i', 'b', '\0'};

	return (struct disk_traits){.size_bytes = holds(fact) ? member_number(world, fact) << 10 : 8 * MIB,
				    .sector_bytes = SECTOR_BYTES};
}

void world_begin(char **facts, unsigned failing, struct steps *ret_steps)
{
	const struct uuid id = uuid_of('m');
	char uuid[UUID_TEXT_BYTES];

	steps = ret_steps;
	steps->count = 0;
	steps->elapsed_ms = 0;
	failing_step = failing;
	world = json_tokener_parse(
	    "{'status':{'quorate':true,'logs':[],'mirrors':[{'name':'data','state':'good','active':true,"
	    "'regions':6,'region_bytes':1048576,'size_bytes':6291456,'legs':[]}]}}");
	mirror = json_object_get(item(member(member(world, "status"), "mirrors"), 0));
	uuid_format(&id, uuid);
	establish(".uuid=%s", uuid);
	describe_legs(*facts[0] == '-' ? "gg" : facts[0]);
	if (*facts[0] == '-')
		establish("status.mirrors=[]");
	take_facts(facts + 1);
	make_superblock();
}

void world_end(void)
{
	json_object_put(world);
	json_object_put(mirror);
}

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl*,readability-identifier-naming,readability-non-const-parameter) */
#define FAKE(type, name, ...)                                                                                \
	typeof(name) __wrap_##name;                                                                          \
	type __wrap_##name(__VA_ARGS__)
#define GIVES(type, name, parameters, result)                                                                \
	typeof(name) __wrap_##name;                                                                          \
	type __wrap_##name parameters                                                                        \
	{                                                                                                    \
		return result;                                                                               \
	}                                                                                                    \
	static_assert(true)
#define NOTES(name, parameters, call)                                                                        \
	typeof(name) __wrap_##name;                                                                          \
	void __wrap_##name parameters                                                                        \
	{                                                                                                    \
		call;                                                                                        \
	}                                                                                                    \
	static_assert(true)

FAKE(int, probe_labels, const struct arguments *, struct labelled_disk **ret_disks, size_t *ret_count)
{
	if (fails("search", ""))
		return -EIO;
	*ret_disks = calloc(DISKS, sizeof(**ret_disks));
	*ret_count = 0;
	for (char letter = 'a'; letter < (char)('a' + DISKS); letter++) {
		struct labelled_disk disk = {.major = holds("block") ? 8 : 0,
					     .minor = letter - 'a' + 1U,
					     .path = {'/', 'd', '/', letter},
					     .in_mirror = holds("mapped"),
					     .traits = traits_of(letter)};

		(void)snprintf(disk.wwid, sizeof(disk.wwid), "%s", member_text(world, "wwid"));
		if (is((char[]){letter, '\0'}, "unreadable")) {
			disk.error = -EIO;
			disk.verdict = SUPERBLOCK_NONE;
		} else if (!label_of(letter, &disk.label)) {
			continue;
		}
		(*ret_disks)[(*ret_count)++] = disk;
	}
	return 0;
}

FAKE(bool, disk_look, struct disk *disk, const char *path, bool)
{
	*disk = (struct disk){.path = path, .inode = holds("one-disk") ? 1 : *basename(path), .fd = -1};
	return works("look", path);
}

FAKE(bool, disk_claim, struct disk *disk)
{
	if (!works("claim", disk->path))
		return false;
	disk->fd = dup(STDERR_FILENO);
	disk->traits = traits_of(*basename(disk->path));
	disk->reused = holds("reused");
	(void)snprintf(disk->content, sizeof(disk->content), "%s", member_text(world, "content"));
	return true;
}

FAKE(bool, metadata_reset_label, const struct disk *disk, const struct superblock *label, const uint8_t *)
{
	written = *label;
	return works(label->upkeep.is_spare ? "write-spare" : "write-leg", disk->path);
}

FAKE(enum superblock_verdict, superblock_decode, const uint8_t[SUPERBLOCK_AREA_BYTES],
     struct superblock *ret_label)
{
	*ret_label = holds("overwritten") ? current : written;
	return fails("decode", "") ? SUPERBLOCK_BROKEN : SUPERBLOCK_GOOD;
}

GIVES(bool, disk_read, (const struct disk *disk, void *, size_t, uint64_t), works("read", disk->path));
GIVES(bool, disk_read_metadata, (const struct disk *disk, void *, size_t, uint64_t),
      works("read", disk->path));
GIVES(bool, disk_wipe, (struct disk * disk), works("wipe", disk->path));
GIVES(bool, metadata_clear_label, (const struct disk *disk), works("clear-label", disk->path));
GIVES(bool, metadata_clear_slots, (const struct disk *disk, const struct superblock *),
      works("clear-slots", disk->path));
GIVES(bool, metadata_is_unchanged, (const struct disk *disk, const struct labelled_disk *),
      works("recheck", disk->path));
GIVES(bool, other_nodes_agree, (const struct disk *disk, struct objection), works("ask-nodes", disk->path));
GIVES(bool, reuse_is_free, (const struct found_disks *, const char *path), works("free", path));
GIVES(bool, reuse_is_no_leg, (const struct found_disks *, const char *path, const struct found_mirror *),
      works("no-leg", path));
GIVES(bool, reuse_is_no_spare, (const struct found_disks *, const char *path), works("no-spare", path));
GIVES(bool, scsi_fencing_covers, (const char *, const char *source), works("keys-of", source));

NOTES(shared_device_warn, (const char *, const char *other), note("shares", basename(other)));
NOTES(disk_warn_of_queueing, (const struct disk *), note("queueing", ""));
NOTES(tool_lock_drop, (void), note("unlock", ""));
GIVES(int, tool_lock_take, (const char *, const struct uuid *), fails("lock", "") ? -EIO : -errno_of("lock"));

FAKE(int, probe_contents, const struct labelled_disk *disk, enum content_kind,
     char ret_content[DISK_TEXT_BYTES])
{
	(void)snprintf(ret_content, DISK_TEXT_BYTES, "%s", member_text(world, "content"));
	return fails("probe", basename(disk->path)) ? -EIO : 0;
}

static bool judge(const struct labelled_disk *disk, struct disk_verdict *ret_verdict)
{
	*ret_verdict = (struct disk_verdict){.fault.kind = holds("overwritten") || holds("ahead")
							       ? DISK_OVERWRITTEN
							       : DISK_INTACT,
					     .ahead_of_source = holds("ahead")};
	return works("judge", disk->path);
}

FAKE(bool, disk_faults_judge, const struct found_mirror *, const struct labelled_disk *disk,
     struct disk_verdict *ret)
{
	*ret = (struct disk_verdict){};
	return !is_spare(disk) || judge(disk, ret);
}
GIVES(bool, disk_faults_judge_returning,
      (const struct labelled_disk *, const struct labelled_disk *by, struct disk_verdict *ret),
      judge(by, ret));
GIVES(bool, disk_faults_are_split, (const struct labelled_disk *disk, const struct labelled_disk *),
      is("split", basename(disk->path)));
GIVES(const struct labelled_disk *, copy_rival,
      (const struct found_mirror *, const struct labelled_disk *disk), holds("split") ? disk : NULL);

/* Node 2 is active in its boot 7, or has left. */
FAKE(bool, disk_faults_read_heartbeats, const struct labelled_disk *, struct heartbeats *ret_heartbeats)
{
	*ret_heartbeats = (struct heartbeats){};
	if (holds("heartbeat"))
		ret_heartbeats->nodes[1].newest = (struct heartbeat){.count = is("heartbeat", "stopped")
										  ? 1
										  : 1 + steps->elapsed_ms,
								     .boot = 7,
								     .pace_s = 2,
								     .active = !is("heartbeat", "left")};
	return true;
}

NOTES(history_note,
      (const struct arguments *, enum history_event, const struct superblock *, const struct uuid *,
       const char *word),
      note("left", basename(word)));
NOTES(history_note_found,
      (const struct arguments *, enum history_event, const struct labelled_disk *disk, const char *),
      note("erased", basename(disk->path)));

static enum history_event remembered_event(void)
{
	return is("history", "erased")	    ? HISTORY_ERASED
	       : is("history", "destroyed") ? HISTORY_DESTROYED
	       : is("history", "renamed")   ? HISTORY_RENAMED
					    : HISTORY_EVENTS;
}

GIVES(enum history_event, history_of_cleared_disk, (const struct arguments *, const struct found_disks *),
      remembered_event());
GIVES(bool, history_of_event,
      (const struct arguments *, const char *, enum history_event event, struct history_entry *),
      event == remembered_event());

FAKE(bool, history_of_disk, const struct arguments *, const char *, const char *,
     struct history_entry *ret_entry)
{
	*ret_entry = (struct history_entry){.disk = uuid_of(*member_text(world, "was")),
					    .was_spare = holds("was-spare")};
	return holds("was");
}

/* --- the host. A fact with the name of a file is its contents, or the minor number of a device --- */

static bool read_fact(const char *name, char *ret_text, size_t size)
{
	(void)snprintf(ret_text, size, "%s", member_text(world, name));
	return holds(name);
}

GIVES(bool, sysfs_read, (dev_t, const char *name, char *ret_text, size_t size),
      read_fact(name, ret_text, size));
GIVES(bool, sysfs_read_path, (const char *path, char *ret_text, size_t size),
      read_fact(path, ret_text, size));
GIVES(bool, sysfs_user, (dev_t, char *ret_text, size_t size), read_fact("user", ret_text, size));
GIVES(bool, sysfs_any_reads, (const char *pattern, const char *text), is(strstr(pattern, "dm/"), text));
GIVES(bool, sysfs_find_mount, (const char *path, dev_t, char ret_where[PATH_MAX]),
      read_fact(path, ret_where, PATH_MAX) && *ret_where == '/');
FAKE(void, sysfs_visit_all, sysfs_visit_fn *visit, void *context)
{
	for (dev_t device = 1; device <= member_number(world, "devices"); device++)
		visit(context, device);
}
FAKE(void, sysfs_wwid, dev_t, char ret_wwid[WWID_BYTES])
{
	(void)read_fact("wwid", ret_wwid, WWID_BYTES);
}
GIVES(dev_t, sysfs_whole_disk, (dev_t device), device);
GIVES(dev_t, sysfs_holder, (dev_t device), device == member_number(world, "held") ? 99 : 0);
GIVES(enum udev_state, udev_state_read, (dev_t), UDEV_READY);
GIVES(enum module_state, kernel_module_state, (const char *, enum kernel_module),
      holds("no-module") ? MODULE_MISSING : MODULE_PRESENT);
GIVES(uid_t, geteuid, (void), (uid_t)member_number(world, "uid"));
FAKE(int, memfd_create, const char *name, unsigned flags)
{
	errno = ENOMEM;
	return strcmp(name, "stdout") == 0 && holds("no-memory")
		   ? -1
		   : (int)syscall(SYS_memfd_create, name, flags);
}

GIVES(int, isatty, (int), holds("terminal"));
GIVES(int, access, (const char *path, int), fnmatch("/d/[a-e]", path, 0) == 0 ? 0 : -1);
GIVES(char *, realpath, (const char *path, char *),
      *path != '/' ? NULL : strdup(holds(path) ? member_text(world, path) : path));

FAKE(bool, find_path, dev_t device, char ret_path[FIND_PATH_BYTES])
{
	(void)snprintf(ret_path, FIND_PATH_BYTES, "/d/%c", (char)('a' + device - 1));
	return device != member_number(world, "unnamed");
}

FAKE(bool, sysfs_read_number, dev_t, const char *name, uint64_t *ret_number)
{
	*ret_number = member_number(world, name);
	return holds(name);
}

/* A negative number is a character device. */
FAKE(int, stat64, const char *path, struct stat64 *ret_info)
{
	const char *name = fnmatch("/proc/*/fd/*", path, 0) == 0 ? member_text(world, path) : path;
	int number = json_object_get_int(member(world, name));

	*ret_info = (struct stat64){.st_mode = number > 0 ? S_IFBLK : S_IFCHR, .st_rdev = (dev_t)abs(number)};
	return number == 0 ? -1 : 0;
}

FAKE(ssize_t, readlink, const char *path, char *ret_text, size_t size)
{
	size_t length = strnlen(member_text(world, path), size);

	memcpy(ret_text, member_text(world, path), length);
	return (ssize_t)length;
}

FAKE(int, glob64, const char *pattern, int, int (*)(const char *, int), glob64_t *ret_paths)
{
	char *paths[16];
	size_t count = 0;

	json_object_object_foreach(world, name, value) if (value != NULL && fnmatch(pattern, name, 0) == 0)
	    paths[count++] = strdup(name);
	if (count == 0)
		return GLOB_NOMATCH;
	*ret_paths = (glob64_t){.gl_pathc = count,
				.gl_pathv = memcpy(calloc(count + 1, sizeof(*paths)), (void *)paths,
						   count * sizeof(*paths))};
	return 0;
}

/* Only device-mapper's control device and the node's record of the mirror can be opened. */
FAKE(int, open64, const char *path, int, ...)
{
	const struct node_record record = {.mirror = uuid_of('m'),
					   .stamp = is("record", "stamp"),
					   .horizon.generation = is("record", "horizon")};
	uint8_t sector[SECTOR_BYTES];
	int fd;

	errno = ENOENT;
	if (strcmp(path, "/dev/mapper/control") == 0
		? fails("open-control", "")
		: !holds("record") || !uuid_from_text(basename(path), &(struct uuid){}))
		return -1;
	node_record_encode(&record, 1, 1, sector);
	fd = memfd_create("record", 0);
	return pwrite(fd, sector, sizeof(sector), 0) < 0 ? -1 : fd;
}

FAKE(int, ioctl, int, unsigned long request, ...)
{
	va_list arguments;

	if (request != DM_DEV_STATUS || fails("open-count", ""))
		return -1;
	va_start(arguments, request);
	va_arg(arguments, struct dm_ioctl *)->open_count = holds("open");
	va_end(arguments);
	return 0;
}

FAKE(ssize_t, sendto, int, const void *line, size_t size, int, __CONST_SOCKADDR_ARG, socklen_t)
{
	if (holds("journal"))
		note("journal", strrchr(line, ':') + 2);
	return (ssize_t)size;
}

/* --- the clock and the daemon --- */

static struct client {
	char request[1024], answer[1 << 16];
	size_t sent;
	int64_t due_ms;
	int error;
} clients[SOCKETS];

FAKE(int, clock_gettime, clockid_t, struct timespec *ret_time)
{
	*ret_time = (struct timespec){1 + steps->elapsed_ms / 1000, steps->elapsed_ms % 1000 * 1000000};
	return 0;
}

FAKE(int, usleep, useconds_t microseconds)
{
	steps->elapsed_ms += microseconds / 1000;
	return 0;
}
FAKE(unsigned, sleep, unsigned seconds)
{
	steps->elapsed_ms += seconds * 1000L;
	return 0;
}

/* The declaration of poll() says that it only writes to `fds`. */
int __wrap_poll(struct pollfd *fds, nfds_t count, int timeout_ms);
int __wrap_poll(struct pollfd *fds, nfds_t count, int timeout_ms)
{
	int64_t left_ms = count == 0 ? INT64_MAX : clients[fds->fd].due_ms - steps->elapsed_ms;

	timeout_ms *= count == 0 && holds("sluggish") ? 100 : 1;
	assert(timeout_ms >= 0 && steps->elapsed_ms < 1000000);
	steps->elapsed_ms += left_ms > timeout_ms ? timeout_ms : left_ms > 0 ? left_ms : 0;
	return left_ms <= timeout_ms;
}

FAKE(int, connect, int fd, __CONST_SOCKADDR_ARG, socklen_t)
{
	assert(fd >= 0 && fd < (int)SOCKETS);
	clients[fd].request[0] = '\0';
	if (holds("connect"))
		note("connect", "");
	errno = errno_of("connect");
	return errno == 0 ? 0 : -1;
}

static struct json_object *answer_to(const char *command, bool is_refused)
{
	struct json_object *answer = json_tokener_parse(is_refused
							    ? "{'ok':false,'code':'none','error':'refused'}"
							    : "{'ok':true,'code':'none'}");
	struct json_object *given = member(world, command), *leg;
	int members = 0;

	for (unsigned number = 0; (leg = item(member(mirror, "legs"), number)) != NULL; number++)
		members |= (*member_text(leg, "state") != 'o') << number;
	json_object_object_add(answer, "member_legs", json_object_new_int(members));
	if (is_refused || !json_object_is_type(given, json_type_object))
		return answer;
	if (strcmp(command, "status") == 0)
		json_object_object_add(answer, "status", json_object_get(given));
	json_object_object_foreach(given, key,
				   value) if (member(answer, "status") == NULL || strcmp(key, "delay") == 0)
	    json_object_object_add(answer, key, json_object_get(value));
	return answer;
}

static void serve(struct client *client)
{
	struct json_object *request = json_tokener_parse(client->request), *answer;
	const char *command = member_text(request, "command");
	char details[128] = "";

	json_object_object_foreach(request, key, value)
	{
		const char *text = json_object_get_string(value);
		size_t used = strlen(details);

		if (text != command && strcmp(text, "data") != 0 && strcmp(text, "false") != 0 &&
		    strcmp(text, "-1") != 0)
			(void)snprintf(details + used, sizeof(details) - used, "%s%s=%s",
				       used == 0 ? "" : ",", key, text);
	}
	answer = answer_to(command, fails(command, details));
	(void)snprintf(client->answer, sizeof(client->answer), "%s",
		       is(command, "garbled")
			   ? "}"
			   : json_object_to_json_string_ext(answer, JSON_C_TO_STRING_PLAIN));
	client->sent = 0;
	client->due_ms = steps->elapsed_ms + (int64_t)member_number(answer, "delay");
	client->error = errno_of(command);
	json_object_put(answer);
	json_object_put(request);
}

FAKE(ssize_t, send, int fd, const void *bytes, size_t size, int)
{
	bool is_end = *(const char *)bytes == '\n';

	errno = EPIPE;
	if (is("send", is_end ? "end" : "line"))
		return -1;
	if (is_end)
		serve(&clients[fd]);
	else
		(void)snprintf(clients[fd].request, sizeof(clients[fd].request), "%.*s", (int)size,
			       (const char *)bytes);
	return (ssize_t)size;
}

/* Each answer comes in two parts. */
FAKE(ssize_t, recv, int fd, void *ret_bytes, size_t, int)
{
	struct client *client = &clients[fd];
	size_t size = client->sent == 0 ? 1 : strlen(client->answer + client->sent);

	assert(steps->elapsed_ms >= client->due_ms);
	errno = client->error;
	if (errno != 0)
		return errno == EPIPE ? 0 : -1;
	memcpy(ret_bytes, client->answer + client->sent, size);
	client->sent += size;
	return (ssize_t)size;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl*,readability-identifier-naming,readability-non-const-parameter) */
