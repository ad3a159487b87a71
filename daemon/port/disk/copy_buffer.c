/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/disk/copy_buffer.h"

#include <stdlib.h>
#include <sys/mman.h>

#include "common/duration.h"
#include "daemon/port/disk/copy.h"

/* Each fork of a table helper would write-protect the pages, and the copy would fault on all of them again. */
static uint8_t *copy_buffer_new(void)
{
	void *buffer = mmap(NULL, COPY_BUFFER_BYTES, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1,
			    0);

	if (buffer == MAP_FAILED)
		abort(); /* as port_alloc() */
	(void)madvise(buffer, COPY_BUFFER_BYTES, MADV_DONTFORK);
	return buffer;
}

void copy_buffer_free(uint8_t *buffer)
{
	if (buffer != NULL)
		(void)munmap(buffer, COPY_BUFFER_BYTES);
}

static uint8_t *take_spare(struct spare_buffer *spare)
{
	uint8_t *buffer = spare->bytes;

	if (buffer != NULL)
		(void)qb_loop_timer_del(spare->loop, spare->timer);
	spare->bytes = NULL;
	return buffer;
}

uint8_t *copy_buffer_take(struct spare_buffer *spare)
{
	return spare->bytes != NULL ? take_spare(spare) : copy_buffer_new();
}

void copy_buffer_free_spare(struct spare_buffer *spare)
{
	copy_buffer_free(take_spare(spare));
}

static void expire(void *context)
{
	struct spare_buffer *spare = context;

	copy_buffer_free(spare->bytes);
	spare->bytes = NULL;
}

void copy_buffer_give(struct spare_buffer *spare, qb_loop_t *loop, uint8_t *buffer)
{
	if (buffer == NULL)
		return;
	copy_buffer_free_spare(spare);
	*spare = (struct spare_buffer){.bytes = buffer, .loop = loop};
	if (qb_loop_timer_add(loop, QB_LOOP_LOW, NS_PER_S, spare, expire, &spare->timer) != 0)
		expire(spare);
}
