/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/kernel/outstanding.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "daemon/port/port.h"

#define FILE_NAME "in-requests"

/* A number has its place in one bucket. A full bucket gives up its oldest number. */
#define WAYS	8u
#define BUCKETS (OUTSTANDING_MAX / WAYS)

/* 0 is an empty place, because the kernel uses the number 0 too. */
#define ENTRY(seq) ((uint64_t)(seq) + 1)

struct content {
	uint64_t newest; /* ENTRY() of the last request that was noted; 0: none */
	uint64_t entries[BUCKETS][WAYS];
};

struct outstanding {
	struct content *content;
};

static int content_map(int fd, struct content **ret_content)
{
	void *map;
	/* Allocate now, because a full file system would later end the daemon by SIGBUS. */
	int error = -posix_fallocate(fd, 0, sizeof(struct content));

	if (error != 0)
		return error;
	map = mmap(NULL, sizeof(struct content), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	if (map == MAP_FAILED)
		return -errno;
	*ret_content = map;
	return 0;
}

int outstanding_open(const char *run_dir, struct outstanding **ret_requests)
{
	struct content *content = NULL;
	char path[PATH_MAX];
	int fd, error;

	if (snprintf(path, sizeof(path), "%s/" FILE_NAME, run_dir) >= (int)sizeof(path))
		return -ENAMETOOLONG;
	fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
	if (fd < 0)
		return -errno;
	error = content_map(fd, &content);
	close(fd);
	if (error != 0)
		return error;
	*ret_requests = port_alloc(sizeof(**ret_requests));
	(*ret_requests)->content = content;
	return 0;
}

void outstanding_taken(struct outstanding *requests, uint32_t seq)
{
	uint64_t *bucket, *place;

	if (requests == NULL)
		return;
	bucket = requests->content->entries[seq % BUCKETS];
	place = bucket;
	for (unsigned i = 0; i < WAYS; i++) {
		if (bucket[i] == 0) {
			place = &bucket[i];
			break;
		}
		/* Numbers wrap around, so compare distances. */
		if (seq - (uint32_t)(bucket[i] - 1) > seq - (uint32_t)(*place - 1))
			place = &bucket[i];
	}
	*place = ENTRY(seq);
	requests->content->newest = ENTRY(seq);
}

void outstanding_answered(struct outstanding *requests, uint32_t seq)
{
	uint64_t *bucket;

	if (requests == NULL)
		return;
	bucket = requests->content->entries[seq % BUCKETS];
	for (unsigned i = 0; i < WAYS; i++) {
		if (bucket[i] == ENTRY(seq))
			bucket[i] = 0;
	}
}

/* The numbers that may have been read and not noted, from the highest down: a request that is repeated gets a
 * higher number, which must not be told to repeat again. */
static void former_not_noted(const struct content *content, const uint32_t *next,
			     void (*each_fn)(void *context, uint32_t seq), void *context)
{
	uint32_t newest = (uint32_t)(content->newest - 1), count = OUTSTANDING_READ_MAX;

	if (content->newest == 0)
		return;
	if (next != NULL && *next - newest - 1 < count)
		count = *next - newest - 1;
	for (; count > 0; count--)
		each_fn(context, newest + count);
}

void outstanding_former(struct outstanding *requests, const uint32_t *next,
			void (*each_fn)(void *context, uint32_t seq), void *context)
{
	if (requests == NULL)
		return;
	former_not_noted(requests->content, next, each_fn, context);
	for (unsigned i = 0; i < BUCKETS; i++) {
		for (unsigned k = 0; k < WAYS; k++) {
			if (requests->content->entries[i][k] != 0)
				each_fn(context, (uint32_t)(requests->content->entries[i][k] - 1));
		}
	}
	memset(requests->content->entries, 0, sizeof(requests->content->entries));
	/* This daemon too may be killed before it has noted its first request. */
	if (next != NULL)
		requests->content->newest = ENTRY(*next - 1);
}

void outstanding_close(struct outstanding *requests)
{
	if (requests == NULL)
		return;
	munmap(requests->content, sizeof(*requests->content));
	free(requests);
}
