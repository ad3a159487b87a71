/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the offline commands see of the system. The linker redirects their calls; see meson.build. */
#include <blkid/blkid.h>
#include <corosync/cpg.h>
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include "daemon/ctl/client/members.h"
#include "daemon/ctl/client/records.h"
#include "daemon/ctl/disks/probe.h"
#include "daemon/port/disk/traits.h"
#include "daemon/port/system/block_device.h"
#include "daemon/port/system/kernel_defects.h"
#include "tests/offline/offline.h"

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl*,readability-identifier-naming,bugprone-macro-parentheses) */
#define FAKE(type, name, ...)                                                                                \
	type __real_##name(__VA_ARGS__);                                                                     \
	type __wrap_##name(__VA_ARGS__);                                                                     \
	type __wrap_##name(__VA_ARGS__)
#define FALLIBLE(type, name, failure, arguments, ...)                                                        \
	FAKE(type, name, __VA_ARGS__)                                                                        \
	{                                                                                                    \
		return fails() ? failure : __real_##name arguments;                                          \
	}

constexpr unsigned CALLS_MAX = 5000;

struct host host;
struct run run;
thread_local bool counts_calls;

struct path disk_path(char disk)
{
	return isupper(disk) ? (struct path){{'d', '/', '.', disk}} : (struct path){{'d', '/', disk}};
}

struct uuid numbered_uuid(unsigned number)
{
	return (struct uuid){{[0] = (uint8_t)number, [6] = 0x40, [8] = 0x80}};
}

static void note(const char *name)
{
	unsigned i = 0;

	while (i < run.effect_count && strcmp(run.effects[i].name, name) != 0)
		i++;
	run.effect_count += i == run.effect_count;
	(void)snprintf(run.effects[i].name, sizeof(run.effects[i].name), "%s", name);
	run.effects[i].count++;
}

/* The error does not mean a bad sector, so no command tries again. */
static bool read_fails(void)
{
	if (counts_calls && ++run.calls > CALLS_MAX)
		abort();
	if (!counts_calls || run.calls != run.hooked || !run.hook_fn())
		return false;
	errno = ENOLINK;
	return true;
}

static bool fails(void)
{
	return !run.counts_only_reads && read_fails();
}

/* --- disks --- */

static char disk_of(int fd)
{
	struct stat file, disk;

	for (char name = 'a'; name <= 'd' && fstat(fd, &file) == 0; name++)
		if (stat(disk_path(name).text, &disk) == 0 && disk.st_ino == file.st_ino)
			return name;
	return '\0';
}

static bool transfer_fails(int fd, bool is_write, uint64_t offset, uint64_t size)
{
	static thread_local uint64_t last_end;
	bool is_retry = host.fault_count > 0 && size <= BLOCK_BYTES &&
			offset == last_end; /* there are hundreds */

	last_end = offset + size;
	if (!is_retry && (is_write ? fails() : read_fails()))
		return true;
	for (struct fault *fault = host.faults; fault < host.faults + host.fault_count; fault++) {
		if (offset >= fault->offset + fault->size || offset + size <= fault->offset ||
		    fault->disk != disk_of(fd))
			continue;
		errno = (int)fault->error;
		if (is_write == (fault->kind == FAULT_WRITES))
			return true;
		if (fault->kind == FAULT_READS_UNTIL_WRITTEN && offset <= fault->offset &&
		    offset + size >= fault->offset + fault->size)
			fault->disk = '-';
	}
	return false;
}

FAKE(ssize_t, preadv64v2, int fd, const struct iovec *part, int count, off_t offset, int flags)
{
	return transfer_fails(fd, false, (uint64_t)offset, part->iov_len)
		   ? -1
		   : __real_preadv64v2(fd, part, count, offset, flags);
}

/* Holes keep the files cheap to copy. */
FAKE(ssize_t, pwritev64v2, int fd, const struct iovec *part, int count, off_t offset, int flags)
{
	if (transfer_fails(fd, true, (uint64_t)offset, part->iov_len))
		return -1;
	if (disk_bytes_are_zero(part->iov_base, part->iov_len) &&
	    block_device_zero(fd, part->iov_len, (uint64_t)offset))
		return (ssize_t)part->iov_len;
	return __real_pwritev64v2(fd, part, count, offset, flags);
}

FAKE(int, open64, const char *path, int flags, mode_t mode)
{
	return fails() ? -1 : __real_open64(path, flags & ~O_DIRECT, mode);
}
FAKE(int, __open64_2, const char *path, int flags)
{
	return __wrap_open64(path, flags, 0);
}
FALLIBLE(int, fdatasync, -1, (fd), int fd)
FALLIBLE(blkid_probe, blkid_new_probe, nullptr, (), void)
FALLIBLE(blkid_probe, blkid_new_probe_from_filename, nullptr, (path), const char *path)
FALLIBLE(int, blkid_probe_set_device, -1, (probe, fd, at, size), blkid_probe probe, int fd, blkid_loff_t at,
	 blkid_loff_t size)
FALLIBLE(int, blkid_probe_enable_superblocks, -1, (probe, value), blkid_probe probe, int value)
FALLIBLE(int, blkid_probe_enable_partitions, -1, (probe, value), blkid_probe probe, int value)
FALLIBLE(int, blkid_probe_set_superblocks_flags, -1, (probe, value), blkid_probe probe, int value)
FALLIBLE(int, blkid_probe_set_partitions_flags, -1, (probe, value), blkid_probe probe, int value)
FALLIBLE(int, blkid_probe_filter_superblocks_type, -1, (probe, flag, names), blkid_probe probe, int flag,
	 char *names[])
FALLIBLE(int, blkid_do_probe, -1, (probe), blkid_probe probe)
FALLIBLE(int, blkid_do_safeprobe, -1, (probe), blkid_probe probe)
FALLIBLE(int, blkid_do_wipe, -1, (probe, is_dry), blkid_probe probe, int is_dry)

FAKE(int, ioctl, int fd, unsigned long request, void *argument)
{
	if (request == BLKFLSBUF || request == BLKRRPART)
		note(request == BLKFLSBUF ? "BLKFLSBUF" : "BLKRRPART");
	return __real_ioctl(fd, request, argument);
}

FAKE(int, traits_read, int fd, struct disk_traits *traits)
{
	int error = fails() ? -errno : __real_traits_read(fd, traits);

	if ((host.large_sectors | host.read_only) != 0) {
		unsigned bit = 1U << (unsigned)(disk_of(fd) - 'a') % LEGS;

		traits->sector_bytes = (host.large_sectors & bit) != 0 ? BLOCK_BYTES : SECTOR_BYTES;
		traits->read_only = (host.read_only & bit) != 0;
	}
	return error;
}

/* The next three do the work of probe.c without its processes. */
FAKE(int, probe_labels, const struct arguments *arguments, struct labelled_disk **ret_disks,
     size_t *ret_count)
{
	const struct find_request request = {.disks_dir = arguments->disks_dir,
					     .with_md_members = arguments->adopted != nullptr};

	return read_fails() ? -errno : find_labels(&request, ret_disks, ret_count);
}

FAKE(int, probe_read, const struct labelled_disk *disk, uint8_t *ret_bytes, size_t size)
{
	int fd = __real_open64(disk->path, O_RDONLY | O_CLOEXEC, 0);
	int error = block_device_read_metadata(fd, ret_bytes, size, 0, nullptr);

	close(fd);
	return error;
}

FAKE(int, probe_contents, const struct labelled_disk *disk, enum content_kind kind, char *ret_content)
{
	return disk_describe_mirror(disk->path, &disk->label, kind, ret_content);
}

/* --- time, chance and facts --- */

FAKE(int64_t, progress_clock_ms, void)
{
	return run.waited_ms;
}
FAKE(time_t, time, time_t *)
{
	return 1700000000;
}
FAKE(unsigned, sleep, unsigned seconds)
{
	run.waited_ms += seconds * INT64_C(1000);
	return 0;
}
FAKE(int, usleep, useconds_t microseconds)
{
	run.waited_ms += microseconds / 1000;
	return 0;
}

FAKE(int, poll, struct pollfd *fds, nfds_t count, int timeout_ms)
{
	run.waited_ms += count == 0 ? timeout_ms : 0;
	return count == 0 ? 0 : __real_poll(fds, count, timeout_ms);
}

FAKE(ssize_t, getrandom, uint8_t *bytes, size_t size, unsigned)
{
	memset(bytes, 0, size);
	bytes[0] = (uint8_t)(size == sizeof(struct uuid) ? ++host.uuids : 2 * ++host.numbers);
	return (ssize_t)size;
}

FAKE(uid_t, geteuid, void)
{
	return host.user;
}
FAKE(bool, sysfs_any_reads, const char *pattern, const char *)
{
	return host.md_runs != 0 && strstr(pattern, "/md/") != nullptr;
}
FAKE(bool, sysfs_is_nvme_multipath, dev_t)
{
	return host.nvme != 0;
}
FAKE(const char *, kernel_defect_warning, enum kernel_defect)
{
	return host.defect != 0 ? "a defect" : nullptr;
}

FAKE(bool, records_find_conflict, const struct arguments *, struct namesake, struct node_record *ret_other)
{
	*ret_other = (struct node_record){.mirror = numbered_uuid(20), .name.hash = 7};
	return host.namesake != 0;
}

/* --- the daemon, which runs if it has an answer, and agrees to all other requests --- */

FAKE(int, connect, int, const struct sockaddr *, socklen_t)
{
	errno = ENOENT;
	return host.answer_count == 0 || read_fails() ? -1 : 0;
}

FAKE(ssize_t, send, int fd, const char *line, size_t size, int)
{
	struct json_object *request = json_tokener_parse(line);
	const char *command = member_text(request, "command"), *answer = "{'ok':true,'code':'none'}";
	int ends[2];

	for (unsigned i = 0; i < host.answer_count; i++)
		if (strncmp(host.answers[i], command, strlen(command)) == 0 &&
		    host.answers[i][strlen(command)] == ' ')
			answer = host.answers[i] + strlen(command);
	if (request != nullptr) {
		note(command);
		if (socketpair(AF_UNIX, SOCK_STREAM, 0, ends) != 0 ||
		    write(ends[1], answer, strlen(answer)) < 0 || dup2(ends[0], fd) < 0)
			abort();
		close(ends[0]);
		close(ends[1]);
	}
	json_object_put(request);
	return (ssize_t)size;
}

/* --- corosync, which runs if it has a group --- */

static const char *next_group;

FAKE(cs_error_t, cpg_initialize, cpg_handle_t *, cpg_callbacks_t *)
{
	return host.groups[0] == '\0' || fails() ? CS_ERR_LIBRARY : CS_OK;
}
FAKE(cs_error_t, cpg_finalize, cpg_handle_t)
{
	note("cpg_finalize");
	return CS_OK;
}

FAKE(cs_error_t, cpg_iteration_initialize, cpg_handle_t, cpg_iteration_type_t, const struct cpg_name *,
     cpg_iteration_handle_t *)
{
	next_group = host.groups;
	return fails() ? CS_ERR_LIBRARY : CS_OK;
}

FAKE(cs_error_t, cpg_iteration_next, cpg_iteration_handle_t, struct cpg_iteration_description_t *ret_member)
{
	if (fails() || *next_group == '\0')
		return run.calls == run.hooked ? CS_ERR_LIBRARY : CS_ERR_NO_SECTIONS;
	*ret_member = (struct cpg_iteration_description_t){
	    .group.length = (uint32_t)strcspn(next_group, " ")};
	memcpy(ret_member->group.value, next_group, ret_member->group.length);
	next_group += ret_member->group.length + 1;
	for (const char *at = host.groups; at < next_group; at++)
		ret_member->nodeid += *at == ' ';
	return CS_OK;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl*,readability-identifier-naming,bugprone-macro-parentheses) */
