/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Device-mapper for the real steps of the table helper (table_steps_dep), on top of the kernel model. It implements
 * daemon/tables/device.h, and the headers for the anchor, the write counters and sysfs.
 *
 * The program sets `mapper` before a step runs. It provides mapper_command(), and read_hold.h, suspend_thread.h and suspend_timeout.h
 * of daemon/tables. An `index` is one of the DEVICES, and a `number` is that of the kernel model.
 */
#pragma once

#include <sys/types.h>

#include "daemon/tables/table_lines.h"
#include "tests/model/kernel.h"

struct mapping {
	bool exists, is_read_only, has_stable_writes, has_counters;
	bool is_doomed; /* its removal is deferred */
	struct loaded_table {
		bool exists, has_tail, has_error_target;
		unsigned below;		/* a bit for the index of each device that it lists */
		struct table_line line; /* the first */
	} live, inactive;
};

/* The devices of one mirror on one node. */
struct mapper_devices {
	int numbers[DEVICES]; /* -1: none. The program sets them to that at first */
	struct mapping mappings[DEVICES];
	bool exposes_anchor, anchor_allows_discards;
};

/* What the running helper works on. */
extern struct mapper {
	struct kernel *kernel;
	struct mapper_devices *devices;
	const struct table_plan *plan;
	unsigned refused; /* a bit for the index of each device whose tables need a missing module */
	bool lacks_loop;  /* there is no anchor, as with a mirror that release 0.7 has activated */
	dev_t flush_gap;  /* a device below each disk that drops flushes; 0: none */
	bool
	    has_stale_nodes; /* libdevmapper has queued a change of /dev/mapper, which the helper's exit would lose */
} mapper;

/* Of the program: calls mapper_start() until the kernel takes the command, waits for its end, and returns its result. */
int mapper_command(unsigned index, enum kernel_command_type type, const struct kernel_table *table);

/* As kernel_command(). */
int mapper_start(unsigned index, enum kernel_command_type type, const struct kernel_table *table,
		 uint64_t id);

/* Call it when a command has ended: the kernel gives the number of a removed device to the next one at once. */
void mapper_forget_removed(const struct kernel *kernel, struct mapper_devices *devices, unsigned number);

/* A device with the number -1 does not exist. */
struct kernel_device mapper_info(const struct kernel *kernel, int number);

unsigned mapper_index(const char *name);

/* That device as it is now. */
struct mapping *mapper_mapping(unsigned index);
