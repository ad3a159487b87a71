/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A copy inherits the buffer of the previous one, because faulting in its pages can cost more than the copy. For the loop only. */
#ifndef DAEMON_PORT_DISK_COPY_BUFFER_H
#define DAEMON_PORT_DISK_COPY_BUFFER_H

#include "daemon/port/disk/copy.h"
#include "daemon/port/port.h"

/* It is freed after a second without a copy. All zero: none. */
struct spare_buffer {
	struct copy_buffer buffer;
	qb_loop_t *loop;
	qb_loop_timer_handle timer;
};

/* The result has a smaller depth if memory is short, and may have a greater one. */
struct copy_buffer copy_buffer_take(struct spare_buffer *spare, unsigned depth);
void copy_buffer_give(struct spare_buffer *spare, qb_loop_t *loop, struct copy_buffer buffer);

void copy_buffer_free(struct copy_buffer buffer);
void copy_buffer_free_spare(struct spare_buffer *spare);

#endif
