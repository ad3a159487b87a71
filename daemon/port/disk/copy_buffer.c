/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/disk/copy_buffer.h"

#include <stdlib.h>
#include <sys/mman.h>

#include "common/duration.h"

/* Each fork of a table helper would write-protect the pages, and the copy would fault on all of them again. */
static struct copy_buffer copy_buffer_new(unsigned depth)
{
	for (; depth > 0; depth /= 2) {
		void *bytes = mmap(NULL, depth * COPY_THREAD_BYTES, PROT_READ | PROT_WRITE,
				   MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

		if (bytes == MAP_FAILED)
			continue;
		(void)madvise(bytes, depth * COPY_THREAD_BYTES, MADV_DONTFORK);
		return (struct copy_buffer){.bytes = bytes, .depth = depth};
	}
	abort(); /* as port_alloc() */
}

void copy_buffer_free(struct copy_buffer buffer)
{
	if (buffer.bytes != NULL)
		(void)munmap(buffer.bytes, buffer.depth * COPY_THREAD_BYTES);
}

static struct copy_buffer take_spare(struct spare_buffer *spare)
{
	struct copy_buffer buffer = spare->buffer;

	if (buffer.bytes != NULL)
		(void)qb_loop_timer_del(spare->loop, spare->timer);
	spare->buffer = (struct copy_buffer){0};
	return buffer;
}

struct copy_buffer copy_buffer_take(struct spare_buffer *spare, unsigned depth)
{
	if (spare->buffer.depth >= depth)
		return take_spare(spare);
	copy_buffer_free_spare(spare);
	return copy_buffer_new(depth);
}

void copy_buffer_free_spare(struct spare_buffer *spare)
{
	copy_buffer_free(take_spare(spare));
}

static void expire(void *context)
{
	struct spare_buffer *spare = context;

	copy_buffer_free(spare->buffer);
	spare->buffer = (struct copy_buffer){0};
}

void copy_buffer_give(struct spare_buffer *spare, qb_loop_t *loop, struct copy_buffer buffer)
{
	copy_buffer_free_spare(spare);
	*spare = (struct spare_buffer){.buffer = buffer, .loop = loop};
	if (qb_loop_timer_add(loop, QB_LOOP_LOW, NS_PER_S, spare, expire, &spare->timer) != 0)
		expire(spare);
}
