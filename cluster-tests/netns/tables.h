/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Carries out the plans of a daemon's table helper (protocol/local/table_plan.h) on the model of a kernel. */
#ifndef CLUSTER_TESTS_NETNS_TABLES_H
#define CLUSTER_TESTS_NETNS_TABLES_H

#include "protocol/local/table_plan.h"
#include "tests/model/kernel.h"

#define MIRROR_DEVICE LEGS

/* The devices of one mirror: its legs, and itself. */
struct tables {
	struct kernel *kernel;
	int devices[LEGS + 1]; /* numbers in the model; -1: none */
	struct table_plan plan;
	uint64_t data_offset_bytes; /* on the disks */
	bool reloads;		    /* this plan gives the mirror a new table */
	bool is_updated;	    /* the legs and the mirror have the tables of this plan */
	bool loaded, counted;	    /* a table for the mirror, by this plan */
	bool is_open;		    /* users have the mirror open, also between two requests */
};

void tables_init(struct tables *tables, struct kernel *kernel);
void tables_begin(struct tables *tables, const struct table_plan *plan);

/*
 * Take the next step towards the plan, in the order of the real helper (daemon/tables/apply.c). Returns 1: the
 * kernel carries out a command with the id `command`, call again after it; 0: all stands as planned; -EAGAIN:
 * call again soon; or another negative errno.
 */
int tables_step(struct tables *tables, uint64_t command);

/* Returns false when the mirror has no table. */
bool tables_mirror(const struct tables *tables, struct kernel_device *ret_device);

/* The letters of `dmsetup status`, by index; "-" for a leg that the table lacks. */
void tables_health(const struct tables *tables, char ret_letters[LEGS]);

#endif
