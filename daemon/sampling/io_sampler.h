/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Samples the I/O statistics of all mirrors and external tables in a thread, and gives the results to the cores.
 * The same thread and timer serve the writeback limits.
 */
#ifndef DAEMON_SAMPLING_IO_SAMPLER_H
#define DAEMON_SAMPLING_IO_SAMPLER_H

#include "daemon/core/external/external.h"
#include "daemon/core/managed/core.h"
#include "daemon/options.h"
#include "daemon/port/port.h"

struct io_sampler;

/* The cores and the options must outlive the sampler. Returns 0 or a negative errno. */
int io_sampler_open(qb_loop_t *loop, struct core *core, struct external *external,
		    const struct options *options, struct io_sampler **ret_sampler);

/* NULL is allowed. */
void io_sampler_close(struct io_sampler *sampler);

#endif
