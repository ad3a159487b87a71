/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Gives the core samples of the kernel's I/O statistics. They change the status only, so they have no effects. */
#ifndef DAEMON_CORE_IO_SAMPLES_H
#define DAEMON_CORE_IO_SAMPLES_H

#include "daemon/core/core.h"
#include "daemon/core/io_wait.h"

/* Stores up to `room` of the mirrors on this node, and returns how many there are. */
size_t core_list_sampled(const struct core *core, struct uuid *ret_mirrors, size_t room);

/* The legs of the sample are the leg devices. A mirror that the core does not have is ignored. */
void core_take_sample(struct core *core, uint64_t now_ns, const struct uuid *id,
		      const struct io_sample *sample);

#endif
