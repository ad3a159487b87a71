/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The made-up node on which play.c runs the offline commands. The file `transcript` explains the notation. */
#ifndef TESTS_OFFLINE_OFFLINE_H
#define TESTS_OFFLINE_OFFLINE_H

#include <stdint.h>

#include "common/uuid.h"

enum fault_kind { FAULT_READS = 1, FAULT_READS_UNTIL_WRITTEN, FAULT_WRITES };

/* Everything but the files. */
extern struct host {
	unsigned uuids, numbers; /* how many were drawn */
	unsigned user, md_runs, defect, nvme, namesake;
	unsigned large_sectors, read_only; /* one bit for each disk */
	unsigned fault_count, answer_count;
	struct fault {
		char disk;
		uint64_t kind, offset, size, error;
	} faults[8];
	char answers[4][400]; /* a command, a space and JSON */
	char groups[200];     /* of CPG, each followed by a space. The nth has node n as its member */
} host;

/* The command that runs. */
extern struct run {
	int64_t waited_ms;
	unsigned calls; /* those that can fail */
	bool counts_only_reads;
	unsigned hooked;       /* the number of the call before which hook_fn() runs */
	bool (*hook_fn)(void); /* returns whether the call fails */
	unsigned effect_count;
	struct effect {
		char name[32];
		unsigned count;
	} effects[16];
} run;

extern thread_local bool counts_calls;

struct path {
	char text[8];
};

struct path disk_path(char disk);
struct uuid numbered_uuid(unsigned number);

/* Returns false if the first word names no edit. The words end with NULL. */
bool edit(char *words[]);

#endif
