/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "cluster-tests/netns/disk_io.h"

#include <dirent.h>
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/queue.h>
#include <unistd.h>

#include "common/memory.h"

#define DISKS_MAX    8
#define BLOCK_VALUES (IO_BLOCK_BYTES / sizeof(uint64_t))

struct request {
	TAILQ_ENTRY(request) entry;
	enum kernel_output_type type;
	struct kernel_leg leg;
	uint64_t offset_bytes, due_ns;
};

struct disk_io {
	int fds[DISKS_MAX + 1]; /* by number, from 1 */
	bool fails[DISKS_MAX + 1];
	uint64_t delay_max_ns;
	unsigned short random[3];		     /* of nrand48(3) */
	TAILQ_HEAD(request_list, request) under_way; /* the next one first */
};

static int is_visible(const struct dirent *entry)
{
	return entry->d_name[0] != '.';
}

struct disk_io *disk_io_open(const char *dir, uint64_t seed, uint64_t delay_max_ns)
{
	struct disk_io *io = memory_new(sizeof(*io));
	struct dirent **names;
	int count = scandir(dir, &names, is_visible, alphasort);

	if (count < 0 || count > DISKS_MAX || chdir(dir) != 0)
		errx(EXIT_FAILURE, "%s: no directory with 1 to %d disks", dir, DISKS_MAX);
	for (int i = 0; i < count; i++) {
		io->fds[i + 1] = open(names[i]->d_name, O_RDWR | O_CLOEXEC);
		if (io->fds[i + 1] < 0)
			err(EXIT_FAILURE, "%s", names[i]->d_name);
		free(names[i]);
	}
	free(names);
	io->delay_max_ns = delay_max_ns;
	io->random[0] = (unsigned short)seed;
	io->random[1] = (unsigned short)(seed >> 16);
	TAILQ_INIT(&io->under_way);
	return io;
}

void disk_io_fail(struct disk_io *io, uint64_t disk, bool fails)
{
	if (disk <= DISKS_MAX)
		io->fails[disk] = fails;
}

void disk_io_add(struct disk_io *io, const struct kernel_output *output, uint64_t offset_bytes,
		 uint64_t now_ns)
{
	uint64_t delay_ns = io->delay_max_ns == 0 ? 0 : (uint64_t)nrand48(io->random) % io->delay_max_ns;
	struct request *request = memory_new(sizeof(*request)), *later;

	*request = (struct request){.type = output->type,
				    .leg = output->leg,
				    .offset_bytes = offset_bytes,
				    .due_ns = now_ns + delay_ns};
	TAILQ_FOREACH (later, &io->under_way, entry) {
		if (later->due_ns > request->due_ns) {
			TAILQ_INSERT_BEFORE(later, request, entry);
			return;
		}
	}
	TAILQ_INSERT_TAIL(&io->under_way, request, entry);
}

static int block_read(int fd, uint64_t offset_bytes, uint64_t *ret_value)
{
	uint64_t values[BLOCK_VALUES];

	if (pread(fd, values, sizeof(values), (off_t)offset_bytes) != sizeof(values))
		return -EIO;
	*ret_value = values[0];
	for (size_t i = 1; i < BLOCK_VALUES; i++) {
		if (values[i] != values[0])
			*ret_value = VALUE_TORN;
	}
	return 0;
}

static int block_write(int fd, uint64_t offset_bytes, uint64_t value)
{
	uint64_t values[BLOCK_VALUES];

	for (size_t i = 0; i < BLOCK_VALUES; i++)
		values[i] = value;
	return pwrite(fd, values, sizeof(values), (off_t)offset_bytes) == sizeof(values) ? 0 : -EIO;
}

static int request_run(const struct disk_io *io, const struct request *request, uint64_t *ret_value)
{
	if (request->leg.disk == 0)
		return request->leg.fails ? -EIO : 0;
	if (io->fails[request->leg.disk])
		return -EIO;
	if (request->type == KERNEL_LEG_READ)
		return block_read(io->fds[request->leg.disk], request->offset_bytes, ret_value);
	if (request->type == KERNEL_LEG_WRITE)
		return block_write(io->fds[request->leg.disk], request->offset_bytes, request->leg.tag);
	return 0; /* the page cache that all nodes share needs no flush */
}

void disk_io_run(struct disk_io *io, struct kernel *kernel, uint64_t now_ns)
{
	struct request *request;

	while ((request = TAILQ_FIRST(&io->under_way)) != NULL && request->due_ns <= now_ns) {
		uint64_t value = 0;
		int error = request_run(io, request, &value);

		TAILQ_REMOVE(&io->under_way, request, entry);
		kernel_leg_done(kernel, request->leg.op, error, value);
		free(request);
	}
}

uint64_t disk_io_deadline_ns(const struct disk_io *io)
{
	const struct request *first = TAILQ_FIRST(&io->under_way);

	return first == NULL ? KERNEL_NEVER : first->due_ns;
}
