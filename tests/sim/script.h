/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A scripted run: nothing is random, each thing takes its typical time, and what happens is told in the words of the
 * protocol. The golden traces are made of it (golden/).
 */
#ifndef TESTS_SIM_SCRIPT_H
#define TESTS_SIM_SCRIPT_H

#include <stdint.h>

#include "daemon/core/core.h"
#include "protocol/cluster/frame.h"
#include "tests/model/node_mask.h"

#define SCRIPT_LINES 64

struct sim;
struct sim_event;
struct disk_io;

struct script {
	unsigned nodes, spares;
	unsigned legs;		    /* at first, as with --legs; 0: always two */
	bool has_reserve;	    /* as with --reserve */
	uint64_t from_ns, until_ns; /* what is told */
	struct {
		uint64_t at_ns;
		char words[80];
	} lines[SCRIPT_LINES];
	unsigned count;
	/* For measurements. */
	void (*drive)(struct sim *sim); /* takes the place of the lines */
	uint64_t regions;
	uint64_t region_copy_ns;
	bool has_jitter; /* latencies vary by half, so that the nodes do not act in lockstep */
};

/* Read a scenario: lines that begin with "> ". Copies the lines before the trace to stdout. Returns 0 or a negative
 * errno. */
int script_read(struct script *script, const char *path);

/* Print the story of a run. With `trace`, also print each event. Returns the exit status. */
int script_run(const struct script *script, bool trace);

/* "0-3,7", cut off when it is long. Returns `text`. */
const char *script_set_text(const struct region_set *set, char text[64]);

void script_setup(struct sim *sim);
void script_event(struct sim *sim, const struct sim_event *event);

/* What is told; nothing when no script runs. Node 0: nobody's. */
void story(struct sim *sim, unsigned node, const char *format, ...) __attribute__((format(printf, 3, 4)));
void story_request(struct sim *sim, unsigned node, const struct ulog_request *request);
void story_reply(struct sim *sim, unsigned node, const struct ulog_request *request,
		 const struct effect *effect);
void story_ring(struct sim *sim, node_mask_t nodes);
void story_record(struct sim *sim, unsigned node, const struct record *record);
void story_tables(struct sim *sim, unsigned node, const struct table_plan *plan);
void story_io(struct sim *sim, const struct disk_io *io);

#endif
