/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A copy inherits the buffer of the previous one, because faulting in its pages can cost more than the copy. For the loop only. */
#ifndef DAEMON_PORT_DISK_COPY_BUFFER_H
#define DAEMON_PORT_DISK_COPY_BUFFER_H

#include "daemon/port/port.h"

/* It is freed after a second without a copy. All zero: none. */
struct spare_buffer {
	uint8_t *bytes;
	qb_loop_t *loop;
	qb_loop_timer_handle timer;
};

/* Of COPY_BUFFER_BYTES. */
uint8_t *copy_buffer_take(struct spare_buffer *spare);
void copy_buffer_give(struct spare_buffer *spare, qb_loop_t *loop, uint8_t *buffer);

void copy_buffer_free(uint8_t *buffer); /* NULL is allowed */
void copy_buffer_free_spare(struct spare_buffer *spare);

#endif
